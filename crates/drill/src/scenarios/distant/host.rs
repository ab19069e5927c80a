//! What a person or a script does on the host of a site: run `plainsong`, or send an HTTP request to the local replica.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};

use base64ct::{Base64, Encoding};

use crate::network::address;
use crate::sites::{SITES, WEB_PORT};
use crate::{Cluster, DrillError, pass, wait_until};

/// A command that runs for longer is killed, and an HTTP request that is silent for longer fails.
const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// The pause between two attempts of a command or between two samples, which would otherwise keep a core busy.
pub const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// The longest HTTP response that is read.
const RESPONSE_BYTES_MAX: u64 = 16 << 20;

/// The result of running a `plainsong` command on one of the drill's hosts.
#[derive(Debug)]
pub struct Outcome {
    /// The command's arguments and the site where it ran, for error messages.
    pub description: String,
    /// The exit code, or `None` if the command was killed.
    pub code: Option<i32>,
    /// Standard output and standard error.
    pub output: String,
    /// How long the command ran.
    pub took: Duration,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = self.code.map_or("was killed".to_owned(), |code| format!("exited with {code}"));
        write!(f, "{} {end} after {:.1?}: {}", self.description, self.took, self.output)
    }
}

/// Runs `plainsong` on the host of a site. The arguments are separated by spaces. One command at a time may run at each site.
pub fn run(cluster: &Cluster, site: u16, arguments: &str) -> Result<Outcome, DrillError> {
    // Each host has its own home, so that what a command remembers stays on that host, and is removed with the drill.
    let home = cluster.dir().join(format!("home-{site}"));
    fs::create_dir_all(&home).map_err(DrillError::io("create a home folder"))?;
    let path = home.join("output");
    let file = File::create(&path).map_err(DrillError::io("create the output file of a command"))?;
    let mut command = cluster.command_at(site);
    command.args(arguments.split(' ')).arg("--config").arg(cluster.config());
    command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path))).env("HOME", &home);
    command.stdin(Stdio::null()).stdout(file.try_clone().map_err(DrillError::io("share a file"))?).stderr(file);
    let started = Instant::now();
    let mut child = command.spawn().map_err(DrillError::io("run plainsong"))?;
    if wait_until("a command exits", ANSWER_WAIT, || child.try_wait().transpose()).is_err() {
        child.kill().map_err(DrillError::io("kill a command"))?;
    }
    let code = child.wait().map_err(DrillError::io("wait for a command"))?.code();
    let took = started.elapsed();
    let output = fs::read_to_string(path).map_err(DrillError::io("read the output of a command"))?;
    Ok(Outcome { description: format!("`{arguments}` at site {site}"), code, output, took })
}

/// Repeats a command until its outcome is the expected one, or until `timeout` has passed. Returns the last outcome.
pub fn run_until(
    cluster: &Cluster,
    site: u16,
    arguments: &str,
    timeout: Duration,
    is_expected: impl Fn(&Outcome) -> bool,
) -> Result<Outcome, DrillError> {
    let deadline = Instant::now() + timeout;
    loop {
        let outcome = run(cluster, site, arguments)?;
        if is_expected(&outcome) || Instant::now() >= deadline {
            return Ok(outcome);
        }
        pass(SAMPLE_INTERVAL);
    }
}

/// Calls `action` for all sites at the same time. Returns the results in the order of the sites.
pub fn at_all_sites<T: Send>(action: impl Fn(u16) -> Result<T, DrillError> + Sync) -> Result<Vec<T>, DrillError> {
    let action = &action;
    thread::scope(|scope| {
        let threads = SITES.map(|site| scope.spawn(move || action(site)));
        threads.into_iter().map(|thread| thread.join().expect("an action does not panic")).collect()
    })
}

/// Returns the name of the account that sends messages from a site. It has no password.
pub fn account(site: u16) -> String {
    format!("site{site}")
}

/// An HTTP response.
#[derive(Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The body.
    pub body: Vec<u8>,
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:.200}", self.status, String::from_utf8_lossy(&self.body))
    }
}

/// Sends an HTTP request, such as `GET /health`, to the replica at `site`. It authenticates as the [`account`] of the site `user`.
pub fn http(site: u16, user: u16, request: &str, body: &[u8]) -> Result<Response, DrillError> {
    let credentials = Base64::encode_string(format!("{}:", account(user)).as_bytes());
    // With HTTP/1.0, the response is not chunked, and ends with the connection.
    let head = format!(
        "{request} HTTP/1.0\r\nHost: {}:{WEB_PORT}\r\nAuthorization: Basic {credentials}\r\nContent-Length: {}\r\n\r\n",
        address(site),
        body.len()
    );
    let bytes = exchange(site, &[head.as_bytes(), body].concat());
    let bytes = bytes.map_err(DrillError::io(format!("{request} at site {site}")))?;
    parse_response(&bytes).ok_or_else(|| DrillError::Protocol {
        what: "an HTTP response",
        line: format!("{:.200}", String::from_utf8_lossy(&bytes)),
    })
}

fn exchange(site: u16, request: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect_timeout(&(address(site), WEB_PORT).into(), ANSWER_WAIT)?;
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    stream.set_write_timeout(Some(ANSWER_WAIT))?;
    stream.write_all(request)?;
    let mut response = Vec::new();
    stream.take(RESPONSE_BYTES_MAX).read_to_end(&mut response)?;
    Ok(response)
}

fn parse_response(bytes: &[u8]) -> Option<Response> {
    let head_bytes = bytes.windows(4).position(|window| window == b"\r\n\r\n")?;
    let status = str::from_utf8(&bytes[..head_bytes]).ok()?.split(' ').nth(1)?.parse().ok()?;
    Some(Response { status, body: bytes[head_bytes + 4..].to_vec() })
}
