//! `plainsong client` on a pipe, as a script would use it.

use std::process::{Output, Stdio};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::fake::{Fake, PATIENCE, Peer, msg};

/// The command, connected to these replicas and with both ends piped.
fn start(replicas: &[&Fake], args: &[&str]) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    command.arg("client").args(args).env_remove("RUST_LOG");
    for replica in replicas {
        replica.is_asked_for_status();
        command.args(["--server", &replica.address()]);
    }
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command.spawn().expect("the program starts")
}

async fn type_in(child: &mut Child, lines: &str) {
    child.stdin.as_mut().expect("piped").write_all(lines.as_bytes()).await.expect("the client reads");
}

/// Takes exactly these lines from the pipe.
async fn take(child: &mut Child, lines: &[&str]) {
    let expected = lines.join("\n") + "\n";
    let mut taken = vec![0; expected.len()];
    let reading = child.stdout.as_mut().expect("piped").read_exact(&mut taken);
    timeout(PATIENCE, reading).await.expect("they come").expect("the pipe is open");
    assert_eq!(String::from_utf8_lossy(&taken), expected);
}

/// Ends the input and waits for the rest.
async fn finish(mut child: Child) -> (Option<i32>, String, String) {
    drop(child.stdin.take());
    let Output { status, stdout, stderr } =
        timeout(PATIENCE, child.wait_with_output()).await.expect("it ends").expect("it ran");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    (status.code(), text(stdout), text(stderr))
}

#[tokio::test]
async fn the_client_prints_every_reply_in_order_and_exits_at_the_end_of_input() {
    let one = Fake::listen(1).await;
    let mut child = start(&[&one], &[]);
    type_in(&mut child, "\u{feff}2|alice\r\n\n5|bob|hi\n@mine|5|bob|ho\n0|\nwhat\n6").await;
    let ended = tokio::spawn(finish(child));
    let mut peer = one.greet().await;
    peer.answer("2|alice", "ok|login|alice|1").await;
    let key = peer.hear_keyed("5|bob|hi").await;
    peer.expect("@mine|5|bob|ho").await;
    peer.say(&format!("@{key}|ok|sent|bob|5|2026-11-21T14:40:00.000Z\n@mine|ok|queued|bob|6|2026-11-21T14:40:00.000Z"))
        .await;
    peer.expect("0|").await;
    peer.expect("what").await;
    peer.say("user|alice\nuser|bob\nok|list|2|2\nerr|BAD_REQUEST|what?").await;
    peer.expect("6").await;
    peer.say(&msg(4, "\u{1b}[31m as it came")).await;
    peer.say("ok|deliver|1|0").await;
    peer.answer("9|4", "ok|ack|4").await;
    let (code, stdout, stderr) = ended.await.expect("no panic");
    let expected = [
        "ok|login|alice|1",
        "ok|sent|bob|5|2026-11-21T14:40:00.000Z",
        "@mine|ok|queued|bob|6|2026-11-21T14:40:00.000Z",
        "user|alice",
        "user|bob",
        "ok|list|2|2",
        "err|BAD_REQUEST|what?",
        &msg(4, "\u{1b}[31m as it came"),
        "ok|deliver|1|0",
    ];
    assert_eq!(stdout.lines().collect::<Vec<_>>(), expected);
    assert_eq!(code, Some(1), "one request was refused: {stderr}");
}

#[tokio::test]
async fn a_refused_request_gives_exit_code_1_and_later_requests_still_run() {
    let one = Fake::listen(1).await;
    let mut child = start(&[&one], &["--login", "cron"]);
    type_in(&mut child, "send|bbo|the disk is full\n0|\n").await;
    let ended = tokio::spawn(finish(child));
    let mut peer = one.greet().await;
    peer.answer("2|cron", "ok|login|cron|0").await;
    let key = peer.hear_keyed("send|bbo|the disk is full").await;
    peer.say(&format!("@{key}|err|NO_SUCH_USER|there is no account of this name")).await;
    peer.answer("0|", "ok|list|0|0").await;
    let (code, stdout, stderr) = ended.await.expect("no panic");
    assert_eq!(stdout.lines().count(), 3, "a refusal does not stop the requests behind it: {stdout}");
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.starts_with("plainsong: ") && stderr.contains("refused"), "{stderr}");
}

#[tokio::test]
async fn a_failover_is_reported_on_standard_error_and_shows_nothing_twice() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let mut child = start(&[&one, &two], &["--login", "alice"]);
    let mut peer = one.greet().await;
    peer.answer("2|alice", "ok|login|alice|0").await;
    peer.say(&msg(7, "once")).await;
    take(&mut child, &["ok|login|alice|0", &msg(7, "once")]).await;
    peer.expect("9|7").await;
    type_in(&mut child, "5|bob|hi\n").await;
    let key = peer.hear_keyed("5|bob|hi").await;
    peer.say("bye|DRAINING|\u{1b}[2Jbye").await;
    let ended = tokio::spawn(finish(child));

    let mut peer = two.welcome_back("alice", 1).await;
    // The page, and the first of what has to be repeated.
    peer.expect("6|100").await;
    assert_eq!(peer.hear_keyed("5|bob|hi").await, key);
    peer.say(&format!("{}\nok|deliver|1|0\n@{key}|ok|sent|bob|8|2026-11-21T14:40:00.000Z", msg(7, "once"))).await;
    peer.answer("9|7", "ok|ack|7").await;
    let (code, stdout, stderr) = ended.await.expect("no panic");
    assert_eq!(stdout.lines().collect::<Vec<_>>(), ["ok|sent|bob|8|2026-11-21T14:40:00.000Z"]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stderr.lines().count() >= 3, "goodbye, loss and arrival are told: {stderr}");
    assert!(stderr.lines().all(|line| line.starts_with("plainsong: ")), "{stderr}");
    assert!(!stderr.contains('\u{1b}'), "a replica's words may reach a terminal: {stderr}");
}

/// Starts a client whose reader has taken the message 7, while 8 is still in the pipe.
async fn with_a_message_in_the_pipe(replica: &Fake) -> (Child, Peer) {
    let mut child = start(&[replica], &["--login", "alice"]);
    let mut peer = replica.greet().await;
    peer.answer("2|alice", "ok|login|alice|0").await;
    peer.say(&format!("{}\n{}", msg(7, "taken"), msg(8, "left"))).await;
    take(&mut child, &["ok|login|alice|0", &msg(7, "taken")]).await;
    peer.answer("9|7", "ok|ack|7").await;
    (child, peer)
}

#[tokio::test]
async fn a_message_is_acknowledged_when_it_is_taken_from_the_pipe_and_before_a_quit() {
    let one = Fake::listen(1).await;
    let (mut child, mut peer) = with_a_message_in_the_pipe(&one).await;
    type_in(&mut child, "0|\nquit\n").await;
    peer.answer("0|", "ok|list|0|0").await;
    take(&mut child, &[&msg(8, "left")]).await;
    peer.answer("9|8", "ok|ack|8").await;
    peer.answer("quit", "ok|quit").await;
    assert_eq!(finish(child).await.0, Some(0));
}

#[tokio::test]
async fn the_client_of_a_killed_bot_exits_and_leaves_the_unread_message_undelivered() {
    let one = Fake::listen(1).await;
    let (mut child, mut peer) = with_a_message_in_the_pipe(&one).await;
    drop(child.stdout.take());
    assert_eq!(finish(child).await.0, Some(0));
    peer.hear_end().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_client_exits_although_its_parent_reads_only_afterwards() {
    let one = Fake::listen(1).await;
    let (mut child, mut peer) = with_a_message_in_the_pipe(&one).await;
    assert!(timeout(PATIENCE, child.wait()).await.expect("it ends").expect("it ran").success());
    peer.hear_end().await;
    take(&mut child, &[&msg(8, "left")]).await;
}

#[tokio::test]
async fn quit_exits_although_more_input_follows() {
    let one = Fake::listen(1).await;
    let mut child = start(&[&one], &[]);
    type_in(&mut child, "quit\n").await;
    let mut peer = one.greet().await;
    peer.answer("quit", "ok|quit").await;
    let mut out = BufReader::new(child.stdout.take().expect("piped")).lines();
    assert_eq!(out.next_line().await.expect("UTF-8").as_deref(), Some("ok|quit"));
    let status = timeout(PATIENCE, child.wait()).await.expect("it ends").expect("it ran");
    assert_eq!(status.code(), Some(0));
}

#[tokio::test]
async fn a_closed_output_pipe_is_not_a_failure() {
    let one = Fake::listen(1).await;
    let mut child = start(&[&one], &[]);
    drop(child.stdout.take());
    type_in(&mut child, "0|\n").await;
    let mut peer = one.greet().await;
    peer.answer("0|", "ok|list|0|0").await;
    let (code, _, stderr) = finish(child).await;
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
}

#[tokio::test]
#[ignore = "slow"]
async fn the_exit_code_is_69_if_no_replica_answers() {
    let gone = Fake::listen(1).await;
    let address = gone.address();
    drop(gone);
    let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    let output = command.args(["client", "--server", &address]).stdin(Stdio::null()).output();
    let output = timeout(PATIENCE, output).await.expect("it ends").expect("it ran");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(69), "{stderr}");
    assert!(stderr.starts_with("plainsong: ") && stderr.contains(&address), "{stderr}");
}
