//! On-call paging in a terminal: an incident that escalates, and the bell.

use super::{ask, client_at, cluster_with};

const BELL: &str = "\x07";

#[test]
#[ignore = "slow"]
fn an_incident_rings_at_one_terminal_after_the_other_and_not_in_the_history() {
    let cluster = cluster_with("oncall: { min_seconds: 1 }");
    let mut owner = super::bob(&cluster);
    for request in ["join|#ops", "join|#ops|alice"] {
        ask(&mut owner, request);
    }
    let mut alice = client_at(&cluster, 1, "alice");
    let mut bob = client_at(&cluster, 2, "bob");
    alice.type_in("/to #ops\r");
    alice.expect("2 members");
    alice.type_in("/override bob 8h\r");
    alice.expect("bob is on call in #ops for the next 8h");
    bob.expect("#ops: alice changed the on-call schedule");
    for request in ["set|#ops|rotation|bob,alice", "set|#ops|escalate|1s"] {
        assert_eq!(owner.request_with_retries(request).expect("it is answered").last, "ok|set|#ops");
    }
    alice.type_in("/oncall\r");
    alice.expect("on call in #ops: bob, then alice");

    alice.type_in("/page disk 3 is full\r");
    alice.expect("you triggered incident ");
    let listed = owner.request_with_retries("incidents").expect("it is answered").data;
    let id = listed[0].split('|').nth(1).expect("an id");
    bob.expect(&format!("#ops: alice triggered incident {id}"));
    for terminal in [&mut bob, &mut alice] {
        terminal.expect(BELL);
        terminal.expect(&format!("incident {id} paged you: disk 3 is full"));
        terminal.expect(&format!("incident {id}: there is no way to reach you: "));
    }
    alice.type_in("/ack\r");
    alice.expect("you acknowledged 1 incident in #ops");
    bob.expect(&format!("alice acknowledged incident {id}"));
    for terminal in [&mut bob, &mut alice] {
        terminal.expect(&format!("incident {id} stays acknowledged until "));
    }
    bob.type_in("/incidents\r");
    bob.expect(&format!("{id}  #ops  acknowledged by alice: disk 3 is full"));
    bob.expect("stays acknowledged until ");
    bob.type_in(&format!("/escalate {id}\r"));
    alice.expect(&format!("bob escalated incident {id}"));
    bob.type_in(&format!("/resolve {id}\r"));
    alice.expect(&format!("bob resolved incident {id}"));

    let mut later = client_at(&cluster, 1, "alice");
    later.type_in("/to #ops\r");
    later.expect(&format!("triggered incident {id}: disk 3 is full; resolved by bob"));
    later.type_in(&format!("/incidents {id}\r"));
    later.expect(&format!("incident {id} in #ops, from alice"));
    later.type_in("/history\r");
    later.expect(&format!("you triggered incident {id}"));
    later.expect(&format!("incident {id}: there is no way to reach "));
    later.expect(&format!("bob resolved incident {id}"));
    let shown = later.everything();
    assert!(shown.contains("paged you") && !shown.contains(BELL), "{shown:?}");

    ask(&mut owner, "leave|#ops");
    later.expect("@pager: ");
    later.expect("bob has left the room");
}
