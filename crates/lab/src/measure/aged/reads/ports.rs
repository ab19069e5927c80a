//! Clients that repeat one read at each kind of port.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;

use anyhow::{Context as _, bail, ensure};
use base64ct::{Base64, Encoding as _};
use drill::Cluster;

use super::cases::{Case, Port};
use crate::ANSWER_WAIT;

/// Sends a request on an open connection, and returns the bytes of its answer.
pub type Ask = Box<dyn FnMut() -> anyhow::Result<usize> + Send>;

/// Connects and logs in.
pub fn connect(cluster: &Cluster, replica: u16, case: &Case) -> anyhow::Result<Ask> {
    let address = match case.port {
        Port::Lines => Some(cluster.address(replica)),
        Port::WebSocket | Port::Http => cluster.port(replica, "web_port"),
        Port::Irc => cluster.port(replica, "irc_port"),
    };
    let address = address.context("the replica has all ports")?;
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    stream.set_nodelay(true)?;
    let Case { request, login: (name, ticket), .. } = case;
    let login = format!("login|{name}|{ticket}");
    Ok(match case.port {
        Port::Lines => {
            let mut stream = BufReader::new(stream);
            exchange(&mut stream, &format!("{login}\n"), is_final)?;
            let request = format!("{request}\n");
            Box::new(move || exchange(&mut stream, &request, is_final))
        }
        Port::WebSocket => {
            let (mut socket, _) = tungstenite::client(format!("ws://{address}/lines"), stream)?;
            let mut ask = move |request: &str| {
                socket.send(request.into())?;
                read_until(|| Ok(socket.read()?.into_text()?.as_str().to_owned()), is_final)
            };
            ask(&login)?;
            let request = request.clone();
            Box::new(move || ask(&request))
        }
        Port::Http => {
            let basic = Base64::encode_string(format!("{name}:{ticket}").as_bytes());
            let needs_login = request.matches('/').count() > 1;
            let login = if needs_login { format!("Authorization: Basic {basic}\r\n") } else { String::new() };
            let head = format!("GET {request} HTTP/1.1\r\nHost: {address}\r\nAccept-Encoding: gzip\r\n{login}\r\n");
            let mut stream = BufReader::new(stream);
            Box::new(move || get(&mut stream, &head))
        }
        Port::Irc => {
            let is_pong = |line: &str| Ok(line.contains(" PONG "));
            let mut stream = BufReader::new(stream);
            let capabilities = "CAP REQ :batch server-time message-tags draft/chathistory";
            let login = format!(
                "{capabilities}\r\nPASS :{name}:{ticket}\r\nNICK {name}\r\nUSER u 0 * :u\r\nCAP END\r\nPING :x\r\n"
            );
            exchange(&mut stream, &login, is_pong)?;
            let request = format!("{request}\r\nPING :x\r\n");
            Box::new(move || exchange(&mut stream, &request, is_pong))
        }
    })
}

fn is_final(line: &str) -> anyhow::Result<bool> {
    if line.starts_with("err|") || line.starts_with("retry|") {
        bail!("it is refused: {line}");
    }
    Ok(line.starts_with("ok|"))
}

/// Reads lines up to the last one, and returns their bytes.
fn read_until(
    mut next_line: impl FnMut() -> anyhow::Result<String>,
    mut is_last: impl FnMut(&str) -> anyhow::Result<bool>,
) -> anyhow::Result<usize> {
    let mut bytes = 0;
    loop {
        let line = next_line()?;
        bytes += line.len();
        if is_last(&line)? {
            return Ok(bytes);
        }
    }
}

fn exchange(
    stream: &mut BufReader<TcpStream>,
    request: &str,
    is_last: impl FnMut(&str) -> anyhow::Result<bool>,
) -> anyhow::Result<usize> {
    stream.get_mut().write_all(request.as_bytes())?;
    let next_line = || {
        let mut line = String::new();
        ensure!(stream.read_line(&mut line)? > 0, "the replica has closed the connection");
        Ok(line)
    };
    read_until(next_line, is_last)
}

fn get(stream: &mut BufReader<TcpStream>, head: &str) -> anyhow::Result<usize> {
    let mut length = 0;
    exchange(stream, head, |line| {
        ensure!(!line.starts_with("HTTP/") || line.starts_with("HTTP/1.1 2"), "it is refused: {line}");
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse()?;
        }
        Ok(line == "\r\n")
    })?;
    stream.read_exact(&mut vec![0; length])?;
    Ok(length)
}
