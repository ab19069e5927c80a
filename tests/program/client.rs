//! The client against replicas that die, refuse and repeat at the worst moment, each a script over a real socket.
//!
//! That messages are stored and shown once, in order, is tested at random in `crates/client/src/session/tests.rs`.

mod command;
mod fake;
mod oncall;
mod partitions;
mod rooms;
mod sending;
mod tickets;

use std::time::Duration;

use chat::{ErrCode, OkLine, RetryCode};
use fake::{Fake, Peer, connect, next, options};
use plainsong_client::{Client, ConnectError, End, Event, Reply, RequestError, Verdict};
use tokio::task::JoinHandle;

/// A request of its own task, so that the script can go on.
fn ask(client: &Client, line: &str) -> JoinHandle<Result<Reply, RequestError>> {
    let client = client.clone();
    let line = line.to_owned();
    tokio::spawn(async move { client.request(line).await })
}

async fn reply(asked: JoinHandle<Result<Reply, RequestError>>) -> String {
    let reply = tokio::time::timeout(fake::PATIENCE, asked).await.expect("a reply in time").expect("no panic");
    reply.expect("the client lives").final_line.to_string()
}

/// Logs alice in.
async fn log_in(client: &Client, peer: &mut Peer) {
    let asked = ask(client, "2|alice");
    peer.answer("2|alice", "ok|login|alice|0").await;
    assert_eq!(reply(asked).await, "ok|login|alice|0");
}

#[tokio::test]
async fn order_is_kept_across_a_failover_and_newer_sends_wait() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (client, mut events, mut peer) = connect(&one, options(&[&one, &two])).await;
    for text in ["a", "b", "c"] {
        client.submit(format!("5|bob|{text}")).await.expect("taken");
    }
    let keys = [peer.hear_keyed("5|bob|a").await, peer.hear_keyed("5|bob|b").await, peer.hear_keyed("5|bob|c").await];
    peer.say(&format!("@{}|ok|sent|bob|1|2026-11-21T14:40:00.000Z", keys[0])).await;
    let Event::Reply(first) = next(&mut events).await else { panic!("the first reply") };
    assert_eq!((first.key, first.final_line.to_string().as_str()), (None, "ok|sent|bob|1|2026-11-21T14:40:00.000Z"));
    drop(peer);

    client.submit("5|bob|d").await.expect("taken");
    let mut peer = two.greet().await;
    assert_eq!(peer.hear_keyed("5|bob|b").await, keys[1], "what was on its way goes first, and alone");
    peer.say(&format!("@{}|ok|sent|bob|2|2026-11-21T14:40:00.000Z", keys[1])).await;
    assert_eq!(peer.hear_keyed("5|bob|c").await, keys[2]);
    let newest = peer.hear_keyed("5|bob|d").await;
    peer.say(&format!(
        "@{}|ok|sent|bob|3|2026-11-21T14:40:00.000Z\n@{newest}|ok|sent|bob|4|2026-11-21T14:40:00.000Z",
        keys[2]
    ))
    .await;
    let mut replies = Vec::new();
    while replies.len() < 3 {
        if let Event::Reply(reply) = next(&mut events).await {
            replies.push(reply.final_line.to_string());
        }
    }
    assert_eq!(
        replies,
        [
            "ok|sent|bob|2|2026-11-21T14:40:00.000Z",
            "ok|sent|bob|3|2026-11-21T14:40:00.000Z",
            "ok|sent|bob|4|2026-11-21T14:40:00.000Z"
        ]
    );
}

#[tokio::test]
async fn a_replica_without_quorum_is_left_for_another() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (client, _events, mut peer) = connect(&one, options(&[&one, &two])).await;
    let asked = ask(&client, "0|");
    peer.answer("0|", "retry|NO_QUORUM|cut off").await;
    peer.hear_end().await;
    let mut peer = two.greet().await;
    peer.expect("0|").await;
    peer.say("user|bob\nok|list|1|1").await;
    assert_eq!(reply(asked).await, "ok|list|1|1");
}

#[tokio::test]
async fn a_bye_is_reported_and_followed_by_a_failover() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (_client, mut events, mut peer) = connect(&one, options(&[&one, &two])).await;
    peer.say("bye|DRAINING|back in a minute").await;
    let Event::Bye(remark) = next(&mut events).await else { panic!("the bye") };
    assert_eq!(remark.code, "DRAINING");
    assert!(matches!(next(&mut events).await, Event::Disconnected { .. }));
    peer.hear_end().await;
    let _peer = two.greet().await;
    assert!(matches!(next(&mut events).await, Event::Connected { replica: 2, again: true, .. }));
}

#[tokio::test]
async fn the_outcome_of_an_unkeyed_create_is_checked_by_logging_in() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (client, _events, mut peer) = connect(&one, options(&[&one, &two])).await;
    let asked = ask(&client, "1|Alice|pass|word");
    peer.expect("1|Alice|pass|word").await;
    drop(peer);
    let mut peer = two.greet().await;
    peer.answer("2|Alice|pass|word", "retry|NO_LEADER|wait").await;
    peer.answer("2|Alice|pass|word", "ok|login|alice|0").await;
    assert_eq!(reply(asked).await, "ok|create|alice");
    drop(peer);
    let mut peer = one.greet().await;
    peer.expect("2|alice|pass|word").await;
}

#[tokio::test]
async fn a_create_that_was_not_done_is_sent_again() {
    let one = Fake::listen(1).await;
    let (client, _events, mut peer) = connect(&one, options(&[&one])).await;
    let asked = ask(&client, "1|alice");
    peer.answer("1|alice", "retry|UNKNOWN|contact lost").await;
    peer.answer("2|alice", "err|NO_SUCH_USER|no").await;
    peer.answer("1|alice", "ok|create|alice").await;
    assert_eq!(reply(asked).await, "ok|create|alice");
}

#[tokio::test]
async fn an_unanswered_delete_succeeds_if_the_account_is_gone() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (client, _events, mut peer) = connect(&one, options(&[&one, &two])).await;
    log_in(&client, &mut peer).await;
    let asked = ask(&client, "4");
    peer.expect("4").await;
    drop(peer);
    let mut peer = two.greet().await;
    peer.answer("2|alice", "err|NO_SUCH_USER|no").await;
    peer.answer("2|alice", "err|NO_SUCH_USER|no").await;
    assert_eq!(reply(asked).await, "ok|delete|alice");
}

/// A refused login leaves the connection logged out at the replica.
#[tokio::test]
async fn after_a_refused_login_the_previous_account_is_logged_in_again() {
    let one = Fake::listen(1).await;
    let (client, mut events, mut peer) = connect(&one, options(&[&one])).await;
    log_in(&client, &mut peer).await;
    for line in ["2|eve|guess", "5|bob|from alice"] {
        client.submit(line).await.expect("taken");
    }
    peer.answer("2|eve|guess", "err|WRONG_PASSWORD|no").await;
    peer.answer("2|alice", "retry|NO_LEADER|wait").await;
    peer.answer("2|alice", "ok|login|alice|1").await;
    peer.answer("6|100", "msg|7|bob|al|2026-11-21T14:40:00.000Z|meanwhile\nok|deliver|1|0").await;
    let key = peer.hear_keyed("5|bob|from alice").await;
    peer.say(&format!("@{key}|ok|sent|bob|8|2026-11-21T14:40:00.000Z")).await;
    let Event::Reply(refused) = next(&mut events).await else { panic!("the reply comes first") };
    assert_eq!(refused.final_line.verdict(), Verdict::Err(Some(ErrCode::WrongPassword)));
    assert!(matches!(next(&mut events).await, Event::LoginKept(_)));
    assert!(matches!(next(&mut events).await, Event::Message(message) if message.id.0 == 7));
    assert!(matches!(next(&mut events).await, Event::Reply(_)));
}

#[tokio::test]
async fn a_login_refused_after_a_reconnect_is_reported() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (client, mut events, mut peer) = connect(&one, options(&[&one, &two])).await;
    log_in(&client, &mut peer).await;
    let asked = ask(&client, "5|bob|hi");
    peer.hear_keyed("5|bob|hi").await;
    drop(peer);
    let mut peer = two.greet().await;
    peer.answer("2|alice", "err|WRONG_PASSWORD|changed").await;
    assert!(reply(asked).await.starts_with("retry|UNKNOWN|"), "nobody can ask any more whether it was done");
    assert!(matches!(next(&mut events).await, Event::Disconnected { .. }));
    let Event::LoginLost(last) = next(&mut events).await else { panic!("it is told") };
    assert_eq!(last.verdict(), Verdict::Err(Some(ErrCode::WrongPassword)));
}

#[tokio::test]
async fn the_client_leaves_a_silent_replica() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let mut options = options(&[&one, &two]);
    // The script must answer within it, also on a busy machine.
    options.answer_timeout = Duration::from_secs(1);
    let (client, _events, mut peer) = connect(&one, options).await;
    let asked = ask(&client, "0|");
    peer.expect("0|").await;
    let mut other = two.greet().await;
    other.answer("0|", "ok|list|0|0").await;
    assert_eq!(reply(asked).await, "ok|list|0|0");
    peer.hear_end().await;
}

#[tokio::test]
async fn the_client_probes_an_idle_connection() {
    let one = Fake::listen(1).await;
    let mut options = options(&[&one]);
    options.ping_after = Duration::from_millis(20);
    let (_client, _events, mut peer) = connect(&one, options).await;
    peer.answer("12|", "ok|ping|").await;
    peer.answer("12|", "ok|ping|").await;
}

#[tokio::test]
async fn a_replica_of_another_cluster_gets_no_requests() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let (_client, mut events, peer) = connect(&one, options(&[&one, &two])).await;
    drop(peer);
    let mut stranger = two.accept().await;
    stranger.say("hello|1|2|test|decade").await;
    stranger.hear_end().await;
    let _peer = one.greet().await;
    while !matches!(next(&mut events).await, Event::Connected { replica: 1, again: true, .. }) {}
}

#[tokio::test]
async fn a_client_with_one_address_discovers_the_other_replicas() {
    let one = Fake::listen(1).await;
    let two = Fake::listen(2).await;
    let mut options = options(&[&one]);
    options.learn_servers = true;
    let script = async {
        let mut peer = one.greet().await;
        let row = |id: u32, address: String| format!("replica|{id}|follower|{address}|up|1|0");
        let rows = [row(1, one.address()), row(2, two.address())].join("\n");
        peer.answer("11|", &format!("{rows}\nok|status|1|0|1|0")).await;
        peer
    };
    let (client, mut peer) = tokio::join!(Client::connect(options), script);
    let (client, mut events) = client.expect("a greeted client is connected");
    assert!(matches!(next(&mut events).await, Event::Connected { replica: 1, .. }));
    log_in(&client, &mut peer).await;
    drop((peer, one));
    let mut peer = two.greet().await;
    peer.answer("11|", "err|BAD_REQUEST|an older replica may not know").await;
    peer.answer("2|alice", "ok|login|alice|0").await;
    while !matches!(next(&mut events).await, Event::Connected { replica: 2, again: true, .. }) {}
}

#[tokio::test]
async fn if_no_replica_answers_the_error_names_their_addresses() {
    let gone = Fake::listen(1).await;
    let mut options = options(&[&gone]);
    options.connect_give_up = Duration::from_millis(100);
    let address = gone.address();
    drop(gone);
    let Err(ConnectError::NoReplica { servers, .. }) = Client::connect(options).await else {
        panic!("nobody is there")
    };
    assert_eq!(servers, address);
}

#[tokio::test]
async fn giving_up_reports_the_known_outcome_of_each_request() {
    let one = Fake::listen(1).await;
    let mut options = options(&[&one]);
    options.give_up = Duration::from_millis(100);
    let (client, mut events, mut peer) = connect(&one, options).await;
    for line in ["5|bob|hi", "0|"] {
        client.submit(line).await.expect("taken");
    }
    peer.hear_keyed("5|bob|hi").await;
    drop((peer, one));
    let mut told = Vec::new();
    loop {
        match next(&mut events).await {
            Event::Reply(reply) => told.push(reply.final_line.verdict()),
            Event::Ended(end) => break assert_eq!(end, End::GaveUp),
            _ => {}
        }
    }
    let retry = |code| Verdict::Retry(Some(code));
    assert_eq!(told, [retry(RetryCode::Unknown), retry(RetryCode::NoQuorum)]);
    assert_eq!(client.request("0|").await, Err(RequestError::Ended));
}

#[tokio::test]
async fn requests_fail_one_by_one_if_the_cluster_keeps_refusing() {
    let one = Fake::listen(1).await;
    let mut options = options(&[&one]);
    options.give_up = Duration::from_millis(20);
    let (client, _events, mut peer) = connect(&one, options).await;
    let asked = ask(&client, "0|");
    let script = tokio::spawn(async move {
        loop {
            match peer.hear().await.as_str() {
                "0|" => peer.say("retry|NO_QUORUM|cut off").await,
                "12|still here" => break peer.say("ok|ping|still here").await,
                other => panic!("not in the script: {other}"),
            }
        }
    });
    assert_eq!(reply(asked).await, "retry|NO_QUORUM|cut off");
    let pong = client.request("12|still here").await.expect("the client lives");
    assert_eq!(pong.final_line.ok_line(), Some(OkLine::Ping { text: "still here" }));
    script.await.expect("no panic");
}

#[tokio::test]
async fn a_request_that_is_not_one_line_is_not_sent() {
    let one = Fake::listen(1).await;
    let (client, _events, _peer) = connect(&one, options(&[&one])).await;
    assert_eq!(client.request("").await, Err(RequestError::Empty));
    assert_eq!(client.request("5|bob|hi\n4").await, Err(RequestError::LineFeed));
}
