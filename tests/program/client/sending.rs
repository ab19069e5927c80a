//! `plainsong send`, as cron would run it.
//!
//! Holds: `plainsong send` exits with 0 only when the message is stored.

use std::os::unix::fs::PermissionsExt as _;
use std::process::{Output, Stdio};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::fake::{Fake, PATIENCE, Peer, msg};

/// Runs the command against these replicas, with this on standard input.
fn send(replicas: &[&Fake], args: &[&str], input: &'static [u8]) -> JoinHandle<(Option<i32>, String, String)> {
    for replica in replicas.iter() {
        replica.is_asked_for_status();
    }
    run(command(&replicas.iter().map(|replica| replica.address()).collect::<Vec<_>>(), args), input)
}

fn command(addresses: &[String], args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    command.arg("send").args(args).env("PLAINSONG_SERVERS", addresses.join(",")).env("LOGNAME", "cron");
    command
}

fn run(mut command: Command, input: &'static [u8]) -> JoinHandle<(Option<i32>, String, String)> {
    command.env_remove("RUST_LOG").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn().expect("the program starts");
    tokio::spawn(async move {
        let mut stdin = child.stdin.take().expect("piped");
        // A text that is an argument leaves standard input unread.
        let _ = stdin.write_all(input).await;
        drop(stdin);
        let ended = timeout(PATIENCE, child.wait_with_output()).await.expect("it ends").expect("it ran");
        let Output { status, stdout, stderr } = ended;
        let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
        (status.code(), text(stdout), text(stderr))
    })
}

/// The next connection, on which cron logs in.
async fn log_in(replica: &Fake) -> Peer {
    let mut peer = replica.greet().await;
    peer.answer("2|cron", "ok|login|cron|1").await;
    peer
}

#[tokio::test]
async fn several_lines_are_one_message_and_the_senders_mail_stays_undelivered() {
    let one = Fake::listen(1).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("password");
    std::fs::write(&file, "\u{feff}a | b\nnot this\n").expect("written");
    // Otherwise there is a warning.
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).expect("our own");
    let args = ["--as", "Alert", "--key", "k1", "--password-file", file.to_str().expect("UTF-8"), "ops"];
    let ended = send(&[&one], &args, b"disk full:\r\n\t/var | 100%\n\n");
    let mut peer = one.greet().await;
    peer.answer("2|alert|a | b", "ok|login|alert|7").await;
    peer.expect("@k1|5|ops|disk full:\u{2028}\t/var | 100%").await;
    peer.say(&msg(4, "to the alert account")).await;
    peer.say("@k1|ok|queued|ops|5|2026-11-21T14:40:00.000Z").await;
    peer.hear_end().await;
    assert_eq!(ended.await.expect("no panic"), (Some(0), String::new(), String::new()));
}

#[tokio::test]
async fn a_message_is_resent_with_the_same_key_when_its_replica_dies() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let ended = send(&[&one, &two], &["ops", "hi"], b"");
    let mut peer = log_in(&one).await;
    let key = peer.hear_keyed("5|ops|hi").await;
    drop(peer);
    let mut peer = log_in(&two).await;
    assert_eq!(peer.hear_keyed("5|ops|hi").await, key, "and no request for the mail that waits");
    peer.say(&format!("@{key}|retry|UNKNOWN|proposed")).await;
    assert_eq!(peer.hear_keyed("5|ops|hi").await, key);
    peer.say(&format!("@{key}|ok|sent|ops|5|2026-11-21T14:40:00.000Z")).await;
    assert_eq!(ended.await.expect("no panic"), (Some(0), String::new(), String::new()));
}

#[tokio::test]
async fn a_refused_message_exits_with_1_and_the_reason() {
    let one = Fake::listen(1).await;
    let ended = send(&[&one], &["bbo", "hi"], b"");
    let mut peer = log_in(&one).await;
    let key = peer.hear_keyed("5|bbo|hi").await;
    peer.say(&format!("@{key}|err|NO_SUCH_USER|there is \u{1b}[2Jno such account")).await;
    let (code, stdout, stderr) = ended.await.expect("no panic");
    assert_eq!((code, stdout.as_str()), (Some(1), ""), "{stderr}");
    assert!(stderr.contains("bbo") && stderr.contains("(NO_SUCH_USER)") && !stderr.contains('\u{1b}'), "{stderr}");

    let ended = send(&[&one], &["ops", "hi"], b"");
    one.greet().await.answer("2|cron", "err|WRONG_PASSWORD|it does not fit").await;
    let (code, _, stderr) = ended.await.expect("no panic");
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("PLAINSONG_PASSWORD"), "{stderr}");
}

/// The address of a replica that lets cron log in and stores nothing.
async fn full_replica() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound").to_string();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let (from, mut to) = stream.split();
            let mut lines = BufReader::new(from).lines();
            let mut answer = "hello|1|1|test|c0ffee";
            while to.write_all(format!("{answer}\n").as_bytes()).await.is_ok()
                && let Ok(Some(line)) = lines.next_line().await
            {
                answer = match line.as_str() {
                    "9|0" => "ok|ack|0",
                    "11|" => "ok|status|1|1|1|0",
                    "2|cron" => "ok|login|cron|0",
                    _ => "@k1|retry|DISK_FULL|no room",
                };
            }
        }
    });
    address
}

#[tokio::test]
#[ignore = "slow"]
async fn send_exits_with_75_and_prints_the_key_if_no_replica_stores_the_message() {
    let replicas = [full_replica().await, full_replica().await];
    let ended = run(command(&replicas, &["--wait", "3", "--key", "k1", "ops", "hi"]), b"");
    let (code, _, stderr) = ended.await.expect("no panic");
    assert_eq!(code, Some(75), "{stderr}");
    assert!(stderr.contains("--key k1"), "{stderr}");
}

#[tokio::test]
async fn send_exits_with_69_and_gives_the_reason_once_without_a_cluster() {
    let nobody = ["127.0.0.1:1".to_owned()];
    let ended = run(command(&nobody, &["--wait", "0.2", "ops", "hi"]), b"");
    let (code, _, stderr) = ended.await.expect("no panic");
    assert_eq!(code, Some(69), "{stderr}");
    assert_eq!(stderr.matches("no replica answers").count(), 1, "{stderr}");
}

#[tokio::test]
async fn send_reads_only_the_replicas_from_the_config() {
    let one = Fake::listen(1).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (host, port) =
        one.address().split_once(':').map(|(host, port)| (host.to_owned(), port.to_owned())).expect("both");
    let text = format!("replicas: [{{host: {host}, port: {port}}}]\nsecret: short\n");
    std::fs::write(folder.path().join("config.yaml"), text).expect("written");
    let command = |folder| {
        let mut command = command(&[], &["ops", "hi"]);
        command.env_remove("PLAINSONG_SERVERS").current_dir(folder);
        command
    };
    let ended = run(command(folder.path()), b"");
    let mut peer = log_in(&one).await;
    let key = peer.hear_keyed("5|ops|hi").await;
    peer.say(&format!("@{key}|ok|sent|ops|5|2026-11-21T14:40:00.000Z")).await;
    assert_eq!(ended.await.expect("no panic").0, Some(0));

    let mut missing = command(folder.path());
    missing.args(["--config", "missing.yaml"]);
    let (code, _, stderr) = run(missing, b"").await.expect("no panic");
    assert_eq!(code, Some(78), "{stderr}");
    assert!(stderr.contains("PLAINSONG_SERVERS"), "{stderr}");
}
