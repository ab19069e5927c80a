//! What becomes of a client's line: a bot's `NOTICE` is always stored, and 404 means that a message is not stored.

use std::io::Write as _;

use super::{Raw, cluster, within};
use crate::support::harness::together;
use crate::support::person::Person;

#[test]
fn a_notice_with_terminal_colours_latin_1_or_too_many_bytes_reaches_the_room() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = Person::new(&cluster, 1, "bob");
    let mut bot = Raw::login(within(&cluster), "bot", "batch");
    bot.send("JOIN #ops");
    bot.skip_to(" 366 ");
    bob.expect("join|#ops", "ok|join|#ops|2");
    let mut send_notice = |text: &[u8]| {
        bot.0.get_mut().write_all(&[b"NOTICE #ops :", text, b"\r\n"].concat()).expect("the connection is there");
    };
    let long = ["disk"; 130].join(" ");
    for (sent, stored) in
        [(&b"\x1b[31mFAILED\x1b[0m db1"[..], "FAILED db1"), (b"in K\xf6ln", "in Köln"), (long.as_bytes(), &long)]
    {
        send_notice(sent);
        assert_eq!(bob.hears().text, format!("/notice {stored}"));
    }
    // This one is longer than `limits.line_bytes`.
    let half = ["disk"; 1000].join(" ");
    send_notice(format!("{half} {half}").as_bytes());
    for _ in 0..2 {
        assert_eq!(bob.hears().text, format!("/notice {half}"));
    }
}

#[test]
#[ignore = "slow"]
fn a_message_that_was_under_way_when_the_majority_was_lost_gets_404_only_if_it_is_not_stored() {
    let _turn = together();
    let mut cluster = cluster(3, "");
    let leader = cluster.await_leader().expect("there is one");
    let followers: Vec<u16> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
    let mut alice = Raw::login(cluster.port(leader, "irc_port").expect("it was given one"), "alice", "echo-message");
    alice.send("JOIN #ops");
    alice.skip_to(" 366 ");
    for id in followers.iter() {
        cluster.pause(*id).expect("it runs");
    }
    alice.send("PRIVMSG #ops :in doubt");
    let answer = alice.line().expect("the connection goes on");
    // On a slow machine, a follower can stop too late, or the leader can notice the loss before the message comes.
    if answer.contains(" FAIL PRIVMSG OUTCOME_UNKNOWN #ops :") || answer.ends_with(" PRIVMSG #ops :in doubt") {
        return;
    }
    assert!(answer.contains(" 404 alice #ops :"), "{answer}");
    for id in followers.iter() {
        cluster.resume(*id).expect("it runs");
    }
    cluster.await_whole().expect("the majority is back");
    assert_eq!(Person::back(&cluster, leader, "alice").0.insists("history|#ops"), "ok|history|0");
}
