//! Clients that have missed much, or ask for much: nothing is lost silently, and only what a client was sent counts as delivered.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use drill::Cluster;

use super::{Raw, alone, cluster, within};
use crate::support::harness::together;

/// Runs a test against `irc_port` and against `plainsong irc`.
fn at_both_gateways(config: &str, test: impl Fn(&Cluster, SocketAddr) + Sync) {
    let _turn = together();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let cluster = cluster(1, config);
            test(&cluster, within(&cluster));
        });
        let cluster = cluster(1, config);
        let (address, _gateway) = alone(&cluster);
        test(&cluster, address);
    });
}

/// Sends these requests to the plain port, and waits until all are done.
fn request_all(cluster: &Cluster, requests: impl IntoIterator<Item = String>) {
    let mut raw = Raw::connect(1, cluster.address(1));
    for request in requests {
        raw.send(&request);
    }
    raw.send("quit");
    while let Some(line) = raw.line() {
        assert!(!line.starts_with("err|") && !line.starts_with("retry|"), "{line}");
    }
}

fn lines(text: &str) -> impl Iterator<Item = String> {
    text.split(' ').map(str::to_owned)
}

/// The texts of the `PRIVMSG` lines before the first line with this part.
fn texts_before(raw: &mut Raw, part: &str) -> Vec<String> {
    let lines = std::iter::from_fn(|| Some(raw.line().expect("the connection goes on")))
        .take_while(|line| !line.contains(part));
    lines.filter_map(|line| Some(line.split_once(" PRIVMSG ")?.1.split_once(" :")?.1.to_owned())).collect()
}

fn quit(mut raw: Raw) {
    raw.send("QUIT");
    while raw.line().is_some() {}
}

/// The texts of alice's undelivered messages. They stay undelivered.
fn undelivered(cluster: &Cluster) -> Vec<String> {
    let mut raw = Raw::connect(1, cluster.address(1));
    raw.send("ack|0\nlogin|alice\ndeliver\nquit");
    let lines = std::iter::from_fn(|| raw.line()).filter(|line| line.starts_with("msg|"));
    lines.filter_map(|line| Some(line.rsplit_once('|')?.1.to_owned())).collect()
}

#[test]
fn direct_messages_that_are_left_out_are_announced_and_stay_undelivered() {
    at_both_gateways("", |cluster, gateway| {
        let of_bob: Vec<String> = (0..130).map(|n| format!("line {n}")).collect();
        let before = lines("create|alice create|carol send|alice|first create|bob");
        request_all(cluster, before.chain(of_bob.iter().map(|text| format!("send|alice|{text}"))));
        let mut alice = Raw::login(gateway, "alice", "server-time");
        assert_eq!(texts_before(&mut alice, " NOTICE alice :30 earlier messages are left out with bob "), ["first"]);
        alice.send("PING settled");
        assert_eq!(texts_before(&mut alice, " PONG "), of_bob[30..]);
        // Its `ack` must not cover the older ones.
        request_all(cluster, lines("login|bob send|alice|live"));
        alice.skip_to(" :live");
        quit(alice);
        assert_eq!(undelivered(cluster)[..130], of_bob, "carol's message is delivered, and none of bob's old ones");

        let mut again = Raw::login(gateway, "alice", "server-time");
        again.send("PING settled");
        assert_eq!(texts_before(&mut again, " PONG "), [""; 0]);
        quit(again);
        assert_eq!(undelivered(cluster)[..130], of_bob);
    });
}

#[test]
#[ignore = "slow"]
fn long_messages_come_once_and_in_order_to_a_client_that_reads_late() {
    at_both_gateways("", |cluster, gateway| {
        let texts: Vec<String> = (0..60).flat_map(|n| (0..20).map(move |line| format!("{n}.{line:0390}"))).collect();
        request_all(cluster, lines("create|alice join|#ops create|bob join|#ops"));
        let mut alice = Raw::login(gateway, "alice", "batch labeled-response");
        alice.skip_to(" 366 ");
        let sends = texts.chunks(20).map(|lines| format!("send|#ops|{}", lines.join("\u{2028}")));
        request_all(cluster, lines("login|bob").chain(sends).chain(lines("send|#ops|end")));
        // The answers to these come after many of the pushes.
        alice.send("VERSION\r\nNAMES #ops\r\nLIST");
        assert_eq!(texts_before(&mut alice, " :end"), texts);
        alice.send("@label=h CHATHISTORY LATEST #ops * 1000");
        alice.skip_to("@label=h ");
        assert_eq!(texts_before(&mut alice, " :end"), texts);
        assert!(alice.line().is_some_and(|line| line.contains(" BATCH -")));
    });
}

#[test]
#[ignore = "slow"]
fn commands_without_a_request_count_against_the_rate() {
    at_both_gateways("limits: { requests_per_second: 20 }", |_, gateway| {
        let mut alice = Raw::login(gateway, "alice", "batch");
        let start = Instant::now();
        alice.send(&format!("{}PING last", "VERSION\r\n".repeat(40)));
        alice.skip_to(" PONG ");
        assert!(start.elapsed() >= Duration::from_millis(900), "only 20 are a burst");
    });
}

#[test]
fn a_missed_message_says_that_its_sender_is_a_new_account() {
    at_both_gateways("", |cluster, gateway| {
        request_all(cluster, lines("create|alice create|bob send|alice|old"));
        let mut alice = Raw::login(gateway, "alice", "server-time");
        alice.skip_to(" :old");
        quit(alice);
        request_all(cluster, lines("login|bob delete create|bob send|alice|new"));
        let mut alice = Raw::login(gateway, "alice", "server-time");
        let before = texts_before(&mut alice, " NOTICE alice :bob is a new account");
        assert!(!before.contains(&"new".to_owned()), "the notice comes first");
        alice.skip_to(" :new");
    });
}
