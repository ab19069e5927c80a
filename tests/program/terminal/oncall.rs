//! On-call paging in a terminal: an incident that escalates, and the bell.

use std::io::{Read, Write};
use std::net::TcpStream;

use drill::Cluster;

use super::{ask, client_at, cluster, cluster_with};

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

/// Posts an alert to #ops as bob, and returns the id of its incident.
fn alert(cluster: &Cluster, name: &str, severity: &str) -> String {
    let address = cluster.port(3, "web_port").expect("it has one");
    let mut stream = TcpStream::connect(address).expect("it listens");
    let path = format!("/rooms/ops/incidents?dedup={name}&severity={severity}");
    let headers = format!("Host: {address}\r\nAuthorization: Basic Ym9iOg==\r\nConnection: close");
    write!(stream, "POST {path} HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{name}", name.len()).expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    answer.split_once("ok|trigger|").and_then(|(_, rest)| rest.split('|').next()).expect(&answer).to_owned()
}

#[test]
#[ignore = "slow"]
fn ordinary_slips_silence_no_outage_and_wake_no_other_team() {
    let mut cluster = cluster();
    let mut owner = super::bob(&cluster);
    for request in ["join|#ops", "join|#ops|alice", "set|#ops|rotation|bob", "join|#sales"] {
        ask(&mut owner, request);
    }
    let mut alice = client_at(&cluster, 1, "alice");
    alice.type_in("/to #ops\r");
    alice.expect("2 members");
    alice.type_in("/page #sales help\r");
    alice.expect("nobody was paged: you are not a member of #sales");
    alice.type_in("/page #4711 is down\r");
    alice.expect("Page #ops with this text?");
    alice.type_in("\r");
    alice.expect("nobody was paged");

    let day = jiff::Timestamp::now().checked_add(jiff::SignedDuration::from_hours(240)).expect("a time");
    alice.type_in(&format!("/absence {}[UTC]\r", day.strftime("%Y-%m-%d")));
    alice.expect("you are absent for all of ");

    let [disk, queue] = ["disk", "queue"].map(|name| alert(&cluster, name, "warning"));
    alice.expect(&format!("incident {queue}: [warning] queue"));
    alice.type_in("/resolve al");
    alice.expect("/resolve al");
    alert(&cluster, "queue", "critical");
    alice.expect(&format!("incident {queue} has the severity critical"));
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    alice.expect("Still trying");
    for line in ["l\r".to_owned(), format!("/ack {queue}\r")] {
        alice.type_in(&line);
        alice.expect("not sent yet");
    }
    for id in [1, 2, 3] {
        cluster.spawn(id).expect("it starts again");
    }
    alice.expect(&format!("left out incident {queue}, which has become critical"));
    alice.expect("you resolved 1 incident in #ops");
    // The event of a severity has no id, so the client cannot tell that it has shown the alert which caused it.
    alice.expect(&format!("left out incident {queue}, which has got a new alert"));
    alice.type_in(&format!("/ack {queue}\r"));
    alice.expect(&format!("you acknowledged incident {queue}"));
    let listed = super::bob(&cluster).request_with_retries("incidents").expect("it is answered").data;
    assert_eq!(listed, [format!("incident|{queue}|#ops|acknowledged|alice|queue")], "{disk} is resolved");
}
