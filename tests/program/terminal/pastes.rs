//! Pasted lines are sent as text. They count as requests only when no conversation is open.

use super::pty::Terminal;
use super::{PATIENCE, ask, bob, client, cluster};

const LOG: &str = "log: 13|worker|restarted\n\n\tat main (a.rs:4)\n/quit\ndelete\n";
const LOG_AS_MESSAGE: &str = "log: 13|worker|restarted\u{2028}\u{2028}\tat main (a.rs:4)\u{2028}/quit\u{2028}delete";

fn open_conversation(alice: &mut Terminal) {
    alice.expect("[1] alice> ");
    alice.type_in("/to bob\r");
    alice.expect("alice to bob> ");
}

#[test]
#[ignore = "slow"]
fn pasted_log_lines_do_not_change_the_password() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("\x1b[?2004h");
    open_conversation(&mut alice);
    alice.type_in(&format!("\x1b[200~{LOG}\x1b[201~"));
    alice.expect("delete");
    alice.type_in("\r");
    assert_eq!(bob.push().expect("a push").text, LOG_AS_MESSAGE);
    // A terminal that does not mark pastes.
    alice.type_in(&LOG.replace('\n', "\r"));
    assert_eq!(bob.push().expect("a push").text, LOG_AS_MESSAGE);
    ask(&mut bob, "5|alice|first\u{2028}second");
    alice.expect("bob: first\r\n      second\r\n");
    alice.type_in("\x04");
    assert_eq!(alice.end(), 0);
    assert!(alice.everything().contains("\x1b[?2004l"), "the next program gets its pastes as before");
    ask(&mut cluster.connect(2, PATIENCE).expect("a greeting"), "2|alice");
}

#[test]
#[ignore = "slow"]
fn pasted_spreadsheet_cells_neither_delete_nor_create_an_account() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    open_conversation(&mut alice);
    for cells in ["21|apples|3.20", "pa\t4", "delete\t", "4", "quit"] {
        alice.type_in(cells);
        alice.type_in("\r");
        assert_eq!(bob.push().expect("a push").text, cells);
    }
    alice.type_in("/delete\r");
    alice.expect("Delete your account");
    alice.type_in("\r");
    alice.expect("nothing was deleted");
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
    assert_eq!(ask(&mut bob, "0|"), "ok|list|2|2");
}

#[test]
#[ignore = "slow"]
fn two_hundred_pasted_lines_go_out_once_and_in_order_while_others_talk() {
    const LINES: usize = 200;
    const TALK: usize = 40;
    let cluster = cluster();
    let mut listener = bob(&cluster);
    let mut talker = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    let paste: String = (1..=LINES).map(|n| format!("5|bob|line {n}\r")).collect();
    let talking = std::thread::spawn(move || {
        for n in 1..=TALK {
            ask(&mut talker, &format!("5|alice|talk {n}."));
        }
    });
    alice.type_in(&paste);
    // What the account says on its other connection comes here, too.
    let mut from_alice = || loop {
        let push = listener.push().expect("a push");
        if push.from == "alice" {
            return push.text;
        }
    };
    for n in 1..=LINES {
        assert_eq!(from_alice(), format!("line {n}"));
    }
    talking.join().expect("every talk is accepted");
    alice.expect(&format!("bob: talk {TALK}."));
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
    for n in 1..=TALK {
        assert_eq!(alice.everything().matches(&format!("bob: talk {n}.")).count(), 1, "talk {n} is shown once");
    }
    let sent = ask(&mut listener, "12|the end");
    assert_eq!(sent, "ok|ping|the end");
    assert!(listener.pushes_so_far().iter().all(|push| push.from == "bob"), "nothing was sent twice");
}

#[test]
#[ignore = "slow"]
fn messages_that_arrive_during_a_paste_ending_in_quit_are_shown_or_stay_undelivered() {
    const TALK: usize = 60;
    let cluster = cluster();
    let mut talker = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    let talking = std::thread::spawn(move || {
        for n in 1..=TALK {
            ask(&mut talker, &format!("5|alice|talk {n}."));
        }
    });
    alice.expect("bob: talk 1.");
    let paste: String = (1..=20).map(|n| format!("12|ping {n}\r")).chain(["quit\r".to_owned()]).collect();
    alice.type_in(&paste);
    assert_eq!(alice.end(), 0);
    talking.join().expect("every talk is accepted");
    let mut successor = cluster.connect(2, PATIENCE).expect("a greeting");
    for request in ["9|0", "2|alice"] {
        ask(&mut successor, request);
    }
    let left = successor.request("6|").expect("an answer").messages().expect("messages");
    let shown = alice.everything();
    for n in 1..=TALK {
        let text = format!("talk {n}.");
        let is_left = left.iter().any(|message| message.text == text);
        assert!(is_left || shown.contains(&format!("bob: {text}")), "{text} is neither shown nor left: {shown:?}");
    }
}
