//! A team in a room, each in a terminal of their own and at a replica of their own.

use super::pty::Terminal;
use super::{PATIENCE, ask, client_at, cluster};

/// Sends a message to the open room `#ops`, and waits until it is stored. Its echo does not show that.
fn store_in_ops(terminal: &mut Terminal, text: &str) {
    terminal.type_in(&format!("{text}\r"));
    terminal.expect(&format!("{text}\r\n"));
    terminal.type_in("/history\r");
    terminal.expect(&format!(" to #ops: {text}"));
}

#[test]
#[ignore = "slow"]
fn a_team_creates_joins_uses_and_leaves_a_room() {
    let mut cluster = cluster();
    let mut alice = client_at(&cluster, 1, "alice");
    let mut bob = client_at(&cluster, 2, "bob");

    // One makes the room, the other finds it.
    alice.type_in("/join #ops\r");
    alice.expect("nobody else is here yet");
    store_in_ops(&mut alice, "disk 3 is full");
    bob.type_in("/rooms\r");
    bob.expect("#ops  1 member");
    bob.type_in("/join ops\r");
    bob.expect("alice: disk 3 is full");
    bob.expect("2 members; online: alice (owner), bob");
    alice.expect("bob joined");
    bob.type_in("on it\r");
    alice.expect("bob: on it");
    alice.type_in("/topic disks and pagers\r");
    bob.expect("alice set the topic: disks and pagers");

    // Somebody who joins later sees the topic at once, and can search as in other chat programs.
    ask(&mut cluster.connect(3, PATIENCE).expect("a greeting"), "1|carol");
    let mut carol = client_at(&cluster, 3, "carol");
    carol.type_in("/join ops\r");
    carol.expect("now chatting in #ops (disks and pagers)");
    carol.type_in("/topic\r");
    carol.expect("#ops: disks and pagers");
    carol.type_in("/find from:@alice in:ops after:yesterday\r");
    carol.expect("alice to #ops: disk 3 is full");
    carol.expect("1 result");
    carol.type_in("/find from:me\r");
    carol.expect("No results for \"from:me\"");
    carol.type_in("/leave\r");
    alice.expect("carol left");

    // Alice's replica dies while she types.
    alice.type_in("and I look ");
    alice.expect("and I look ");
    cluster.kill(1).expect("it ran");
    bob.type_in("it was the log\r");
    alice.expect("bob: it was the log");
    alice.expect("and I look ");
    alice.type_in("at the backup\r");
    bob.expect("alice: and I look at the backup");

    // What is said in a room that is not open is a count.
    bob.type_in("/to alice\r");
    bob.expect("bob to alice> ");
    alice.type_in("lunch?\r");
    bob.expect("new messages in #ops; /to #ops opens it");
    bob.expect("(#ops 1)> ");
    bob.type_in("/to #o\t\r");
    bob.expect("-- new --");
    bob.expect("alice: lunch?");
    bob.expect("bob to #ops> ");
    bob.type_in("/me is hungry\r");
    alice.expect("* bob is hungry");

    // Messages that were sent while Bob was away are there when he returns.
    bob.type_in("/quit\r");
    assert_eq!(bob.end(), 0);
    store_in_ops(&mut alice, "see you there");
    let mut bob = client_at(&cluster, 3, "bob");
    bob.expect("unread: #ops 1");
    bob.type_in("/to #ops\r");
    bob.expect("alice: see you there");
    bob.type_in("/leave\r");
    bob.expect("you left");
    alice.expect("bob left");
    for person in [&mut alice, &mut bob] {
        person.type_in("\x04");
        assert_eq!(person.end(), 0);
    }
    let shown = alice.everything();
    for line in ["bob: on it", "bob: it was the log"] {
        assert_eq!(shown.matches(line).count(), 1, "{line} is shown once: {shown}");
    }
}

#[test]
#[ignore = "slow"]
fn a_message_sent_at_one_terminal_is_shown_and_read_at_the_other() {
    let cluster = cluster();
    let mut desk = client_at(&cluster, 1, "alice");
    let mut couch = client_at(&cluster, 2, "alice");
    desk.type_in("/join #ops\r");
    desk.expect("nobody else is here yet");
    couch.type_in("/to #ops\r");
    couch.expect("nobody else is here yet");
    desk.type_in("a note\r");
    couch.expect("alice: a note");
    couch.type_in("/to\r");
    couch.expect("] alice> ");
    let mut bob = super::bob(&cluster);
    ask(&mut bob, "join|#ops");
    ask(&mut bob, "send|#ops|found it");
    couch.expect("(#ops 1)> ");
    desk.expect("bob: found it");
    // It was on the screen at the desk.
    couch.expect("] alice> ");
    for terminal in [&mut desk, &mut couch] {
        terminal.type_in("/quit\r");
        assert_eq!(terminal.end(), 0);
    }
    let mut again = cluster.connect(3, PATIENCE).expect("a greeting");
    ask(&mut again, "login|alice");
    let chats = again.request("chats").expect("an answer");
    assert!(chats.data.iter().any(|line| line.starts_with("chat|#ops|") && line.ends_with("|0|")), "{:?}", chats.data);
}
