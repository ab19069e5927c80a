//! The HTTP client of the tests. Each request has its own connection, and nothing is validated, so that tests can send invalid requests.
//!
//! A `request` is a method and a path, such as `GET /health`. `headers` are complete lines, each with its CRLF.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};

use base64ct::{Base64, Encoding as _};

use crate::support::harness::PATIENCE;

/// The status, the head in lower case, and the body.
pub type Response<Body = String> = (u16, String, Body);

pub fn get(at: SocketAddr, path: &str, headers: &str) -> Response {
    send(at, &format!("GET {path}"), headers, b"")
}

pub fn post(at: SocketAddr, path: &str, headers: &str, body: &str) -> Response {
    send(at, &format!("POST {path}"), headers, body.as_bytes())
}

/// Sends a request that must be answered with text.
pub fn send(at: SocketAddr, request: &str, headers: &str, body: &[u8]) -> Response {
    expect_text(try_send(at, request, headers, body))
}

/// Sends a request to a server that may be down, or whose response may be binary.
pub fn try_send(at: SocketAddr, request: &str, headers: &str, body: &[u8]) -> io::Result<Response<Vec<u8>>> {
    try_finish(connect(at)?, &[head(at, request, headers, body.len()).as_bytes(), body].concat())
}

/// Sends only the head of a request whose body has `length` bytes.
pub fn begin(at: SocketAddr, request: &str, headers: &str, length: usize) -> io::Result<TcpStream> {
    let mut stream = connect(at)?;
    stream.write_all(head(at, request, headers, length).as_bytes())?;
    Ok(stream)
}

fn connect(at: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&at, PATIENCE)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    Ok(stream)
}

/// Builds the head of a request. `headers` may replace the defaults for `Host` and `Connection`.
pub fn head(at: SocketAddr, request: &str, headers: &str, length: usize) -> String {
    let mut head = format!("{request} HTTP/1.1\r\n");
    for (name, value) in [("Host:", at.to_string().as_str()), ("Connection:", "close")] {
        if !headers.lines().any(|line| line.starts_with(name)) {
            head += &format!("{name} {value}\r\n");
        }
    }
    format!("{head}{headers}Content-Length: {length}\r\n\r\n")
}

/// Sends the rest of the body after [`begin`], and reads the response.
pub fn finish(stream: TcpStream, rest: &[u8]) -> Response {
    expect_text(try_finish(stream, rest))
}

fn try_finish(mut stream: TcpStream, rest: &[u8]) -> io::Result<Response<Vec<u8>>> {
    // The server may refuse the request before it has read the whole body.
    let _ = stream.write_all(rest);
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes)?;
    parse(&bytes).ok_or_else(|| io::Error::other(format!("invalid response {:?}", String::from_utf8_lossy(&bytes))))
}

fn parse(bytes: &[u8]) -> Option<Response<Vec<u8>>> {
    let end = memchr::memmem::find(bytes, b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(&bytes[..end]).to_lowercase();
    Some((head.split(' ').nth(1)?.parse().ok()?, head, bytes[end + 4..].to_vec()))
}

fn expect_text(response: io::Result<Response<Vec<u8>>>) -> Response {
    let (status, head, body) = response.expect("the server answers");
    (status, head, String::from_utf8(body).expect("the body is text"))
}

/// Returns the header that logs in with `user:password`.
pub fn basic(pair: &str) -> String {
    format!("Authorization: Basic {}\r\n", Base64::encode_string(pair.as_bytes()))
}
