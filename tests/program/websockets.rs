//! Autobahn's cases for WebSockets, run by `kosoku` against an echo server on the frames of the product.
//!
//! Left out, because a message is one line of text:
//! - 1.2 and 9.2, 9.4, 9.6, 9.8: binary messages. They are refused as requests.
//! - the rest of 9: it measures the time for messages of up to 16 MiB, and one of more than 1 MiB ends the connection.
//! - 12 and 13: compression, which is not offered.
//!
//! The echo server answers each ping before it reads on. Of pings that arrive together, a replica answers the newest, as RFC 6455 allows.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Command;

use bytes::{Buf as _, BytesMut};
use hyper::header::{HeaderMap, HeaderName};
use plainsong_server::http::frames::{MESSAGE_BYTES_MAX, WebSocketCodec};
use plainsong_server::http::upgrade;

/// Where `.ci/packages` installs it.
const KOSOKU: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/kosoku");
const CASES: [&str; 8] = ["1.1.*", "2.*", "3.*", "4.*", "5.*", "6.*", "7.*", "10.*"];
/// So many they are.
const CASES_MIN: usize = 230;

fn echo(mut stream: TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut heard = BufReader::new(stream.try_clone()?);
    let mut headers = HeaderMap::new();
    for line in heard.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).skip(1) {
        let (name, value) = line.split_once(':').expect("a header");
        headers.append(name.parse::<HeaderName>().expect("a name"), value.trim().parse().expect("a value"));
    }
    let answer = upgrade::answer(&headers);
    let fields = answer.headers().iter().map(|(name, value)| format!("{name}: {}\r\n", value.to_str().expect("ASCII")));
    write!(stream, "HTTP/1.1 {}\r\n{}\r\n", answer.status(), fields.collect::<String>())?;
    let mut frames = WebSocketCodec::new(MESSAGE_BYTES_MAX as usize);
    let mut lines = BytesMut::new();
    let mut wire = BytesMut::new();
    for byte in heard.by_ref().bytes() {
        frames.decode(&[byte?], &mut lines);
        frames.put_control(&mut wire);
        while !(lines.is_empty() && wire.is_empty()) {
            lines.advance(frames.encode(&lines, &mut wire));
            stream.write_all(&wire.split())?;
        }
        if frames.is_over() {
            break;
        }
    }
    frames.put_close(&mut wire);
    stream.write_all(&wire)?;
    stream.shutdown(Shutdown::Write)?;
    // Unread input would reset the connection.
    io::copy(&mut heard, &mut io::sink()).map(drop)
}

#[test]
#[ignore = "needs kosoku"]
fn the_public_cases_for_text_fragments_utf_8_and_closing_pass() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let reports = tempfile::tempdir().expect("a folder");
    let mut kosoku = Command::new(format!("{KOSOKU}/bin/kosoku"));
    kosoku.env("PYTHONPATH", KOSOKU).arg(listener.local_addr().expect("it is bound").to_string());
    kosoku
        .args(CASES.iter().flat_map(|cases| ["--include", cases]))
        .args(["--parallelism", "4", "--outdir"])
        .arg(reports.path());
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            // Some cases end the connection as they like.
            std::thread::spawn(|| echo(stream));
        }
    });
    let output = kosoku.output().expect(".ci/packages has installed kosoku");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let count = said.split_once("wrote reports for ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    assert!(output.status.success() && count >= Some(CASES_MIN), "{said}");
}
