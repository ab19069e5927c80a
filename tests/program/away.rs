//! Tests the examples for `away.command` against a mock ntfy server. tests/package sends a mail through Exim.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::thread;

fn example(name: &str) -> Command {
    let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name));
    command.args(["bob", "3", "ann", "cyd"]);
    command
}

#[test]
#[ignore = "needs curl"]
fn the_ntfy_example_sends_the_unread_count_and_the_senders() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let topics = folder.path().join("topics");
    fs::write(&topics, "ann topic-1\r\nBob topic-2\r\n").expect("written");
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let at = server.local_addr().expect("it has one");
    let heard = thread::spawn(move || {
        let (mut phone, _) = server.accept().expect("it is called");
        let mut heard = String::new();
        let mut some = [0; 4096];
        while !heard.ends_with("from ann cyd") {
            let count = phone.read(&mut some).expect("it says something");
            assert!(count > 0, "{heard}");
            heard += &String::from_utf8_lossy(&some[..count]);
        }
        phone.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").expect("it listens");
        heard
    });
    let settings = folder.path().join("oncall.env");
    fs::write(&settings, format!("\u{feff}NTFY=http://{at}/\r\nNTFY_TOKEN=tk_1\r\n")).expect("written");
    // If the script ignored its settings, it would fail here instead of using the public server.
    let output =
        example("away-ntfy.sh").env("TOPICS", &topics).env("NTFY", "nothing://").env("ONCALL_ENV", settings).output();
    let output = output.expect("it runs");
    assert!(output.status.success(), "{output:?}");
    let heard = heard.join().expect("it has heard all");
    assert!(heard.contains("\r\nAuthorization: Bearer tk_1\r\n"), "{heard}");
    assert!(heard.starts_with("POST /topic-2 ") && heard.ends_with("\r\n\r\n3 unread, from ann cyd"), "{heard}");
}

/// Anybody can create these accounts.
#[test]
fn a_name_is_not_taken_for_another_one_that_awk_finds_equal() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let list = folder.path().join("list");
    fs::write(&list, "\u{feff}Bob to-bob\n10 to-10\n").expect("written");
    for example in ["away-mail.sh", "away-ntfy.sh"] {
        for (name, is_called) in [("10", true), ("bob", true), ("1e1", false), ("010", false), (r"bo\142", false)] {
            let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(example));
            command.env("ONCALL_ENV", "/dev/null");
            // Both fail if they call.
            command.env("SMTP", "nothing://").env("NTFY", "nothing://").env("MAILS", &list).env("TOPICS", &list);
            let output = command.args([name, "1", "ann"]).output().expect("it runs");
            assert_eq!(!output.status.success(), is_called, "{example} {name}");
        }
    }
}
