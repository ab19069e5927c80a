//! The login of a person who has missed a sixth of the history, in each client.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::thread;

use anyhow::{Context as _, bail, ensure};

use super::Aged;
use super::history::{ABSENT, PASSWORD};
use crate::{ANSWER_WAIT, binary};

/// How many IRC clients log in at once, as after a restart.
const IRC_CLIENTS: usize = 20;

/// Asks what a client needs for its first screen, and searches.
pub fn by_lines(aged: &mut Aged) -> anyhow::Result<()> {
    let mut client = aged.cluster.connect(1, ANSWER_WAIT)?;
    for request in ["ack|0", &format!("login|{ABSENT}|{PASSWORD}"), "chats", "activity", "deliver", "history|#r00"] {
        client.request_ok(request)?;
    }
    for filter in ["", " after:2022-03-01 before:2022-03-02", " before:2022-02-01 from:p07"] {
        let found = client.request_ok(&format!("find|w0{filter}"))?;
        ensure!(!found.data.is_empty(), "nothing is found with{filter}");
    }
    Ok(())
}

pub fn by_irc(aged: &mut Aged) -> anyhow::Result<()> {
    let address = aged.cluster.port(1, "irc_port").context("it has an IRC port")?;
    let clients = Vec::from_iter((0..IRC_CLIENTS).map(|number| thread::spawn(move || irc_client(address, number))));
    clients.into_iter().try_for_each(|client| client.join().expect("a client does not panic"))
}

/// Logs in without `CHATHISTORY`, so that the gateway replays the missed messages, and reads them all.
fn irc_client(address: SocketAddr, number: usize) -> anyhow::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    let login = format!("PASS :{ABSENT}:{PASSWORD}\r\nNICK {ABSENT}\r\nUSER client{number} 0 * :u");
    write!(stream, "CAP REQ :server-time\r\n{login}\r\nCAP END\r\nPING :replayed\r\n")?;
    let mut has_notice = false;
    for line in BufReader::new(stream).lines() {
        let line = line?;
        has_notice |= line.contains("are left out in #r00");
        if line.contains(" PONG ") {
            ensure!(has_notice, "no notice counts the missed messages");
            return Ok(());
        }
    }
    bail!("the gateway has closed the connection")
}

/// Runs `plainsong client` on a terminal, and opens the largest room.
pub fn by_terminal(aged: &mut Aged) -> anyhow::Result<()> {
    let program = format!("'{}' client --login {ABSENT} --server {}", binary()?.display(), aged.cluster.address(1));
    let limit = ANSWER_WAIT.as_secs().to_string();
    let mut command = Command::new("timeout");
    command.args([
        &limit,
        "script",
        "--quiet",
        "--command",
        &format!("stty cols 200 rows 50; exec {program}"),
        "/dev/null",
    ]);
    command.env("PLAINSONG_PASSWORD", PASSWORD).env("TERM", "xterm").env("XDG_STATE_HOME", aged.cluster.dir());
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let (mut input, mut output) = child.stdin.take().zip(child.stdout.take()).context("both are piped")?;
    for (awaited, typed) in [("#r00", "/to #r00\r"), (&format!("{ABSENT} to #r00"), "/quit\r")] {
        let mut shown = String::new();
        while !shown.contains(awaited) {
            let mut bytes = [0; 4096];
            let read = output.read(&mut bytes)?;
            ensure!(read > 0, "the client has ended without {awaited:?}: {shown}");
            shown += &String::from_utf8_lossy(&bytes[..read]);
        }
        input.write_all(typed.as_bytes())?;
    }
    std::io::copy(&mut output, &mut std::io::sink())?;
    ensure!(child.wait()?.success(), "the client does not quit");
    Ok(())
}

/// Signs in with Chromium. The browser's own processor time is not counted.
pub fn by_browser(aged: &mut Aged) -> anyhow::Result<()> {
    let address = aged.cluster.port(1, "web_port").context("it has a web port")?;
    let mut command = Command::new("node");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/browser/tools/long-absence.mjs"));
    command.args([&format!("http://{address}/"), ABSENT, PASSWORD, "#r00"]);
    aged.run_to_end(command)
}
