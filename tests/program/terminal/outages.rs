//! Replicas that die or fall silent, as the person at the terminal sees them.
//!
//! Holds: `plainsong client` and the web client send each message once and show it once when their replica dies.

use super::{PATIENCE, ask, bob, client, cluster};

#[test]
fn the_client_continues_at_another_replica_when_its_own_is_killed() {
    let mut cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    ask(&mut bob, "5|alice|before the fall");
    alice.expect("bob: before the fall");
    cluster.kill(1).expect("it ran");
    alice.type_in("5|bob|during the fall\r");
    assert_eq!(bob.push().expect("a push").text, "during the fall");
    ask(&mut bob, "5|alice|after the fall");
    alice.expect("bob: after the fall");
    alice.type_in("5|bob|and on\r");
    assert_eq!(bob.push().expect("a push").text, "and on");
    alice.type_in("\x04");
    assert_eq!(alice.end(), 0);
    for text in ["bob: before the fall", "bob: after the fall"] {
        assert_eq!(alice.everything().matches(text).count(), 1, "{text} is shown once: {}", alice.everything());
    }
}

#[test]
#[ignore = "slow"]
fn a_message_to_a_silent_replica_is_sent_through_another() {
    let mut cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    // Its kernel still takes what is sent.
    cluster.pause(1).expect("it ran");
    alice.type_in("5|bob|is anybody there?\r");
    assert_eq!(bob.push().expect("a push").text, "is anybody there?");
    alice.expect("] alice> ");
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
    cluster.resume(1).expect("it is paused");
}

#[test]
#[ignore = "slow"]
fn an_outage_prints_two_lines_and_messages_written_meanwhile_arrive() {
    let mut cluster = cluster();
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    alice.type_in("/to bob\r");
    alice.expect("alice to bob> ");
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    alice.expect("Still trying");
    alice.type_in("written in the dark\r");
    // Another client starts without a replica, and can be left.
    let mut carol = client(&cluster, &["--login", "bob"]);
    carol.expect("Still trying");
    carol.type_in("/quit\r");
    assert_eq!(carol.end(), 0);
    for id in [1, 2, 3] {
        cluster.spawn(id).expect("it starts again");
    }
    alice.expect("back online");
    alice.expect("alice to bob> ");
    let mut bob = cluster.connect(2, PATIENCE).expect("a greeting");
    ask(&mut bob, "9|0");
    while ask(&mut bob, "2|bob") == "ok|login|bob|0" {}
    let waiting = bob.request("6|").expect("an answer").messages().expect("messages");
    assert_eq!(waiting.iter().map(|message| message.text.as_str()).collect::<Vec<_>>(), ["written in the dark"]);
    alice.type_in("\x04");
    assert_eq!(alice.end(), 0);
    let shown = alice.everything();
    for line in ["Still trying", "back online"] {
        assert_eq!(shown.matches(line).count(), 1, "{shown}");
    }
}
