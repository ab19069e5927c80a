//! A `create` or a `login` that does not end with `ok` leaves the connection logged out.

use std::num::NonZeroU32;
use std::time::{Duration, Instant};

use chat::RetryCode;

use crate::session::SessionConfig;
use crate::session::messages::SessionId;
use crate::session::testkit::{World, config};

/// The codes of the final lines, in order.
fn codes(heard: &str) -> Vec<&str> {
    let finals = heard.lines().filter(|line| !line.starts_with("msg|"));
    finals.map(|line| line.trim_start_matches("@k|").split('|').nth(1).expect("a code")).collect()
}

/// One write pipelines `1|uN|pwN` and `5|boss|I am uN` 400 times. Every fourth account already exists.
#[test]
fn a_send_after_a_failed_create_is_sent_under_no_account() {
    let mut world = World::new(2);
    world.say(0, "1|boss|x");
    for n in (0..400).step_by(4) {
        world.say(0, &format!("1|u{n}|other"));
    }
    world.say(0, "2|boss|x");
    let lines: Vec<String> = (0..400).map(|n| format!("1|u{n}|pw{n}\n5|boss|I am u{n}")).collect();
    let heard = world.say(1, &lines.join("\n"));
    for (n, two) in codes(&heard).chunks(2).enumerate() {
        let want = if n % 4 == 0 { ["NAME_TAKEN", "NOT_LOGGED_IN"] } else { ["create", "sent"] };
        assert_eq!(two, want, "{n}");
    }
    let mail = world.conns[0].hear();
    assert_eq!(mail.lines().count(), 300);
    for line in mail.lines() {
        let fields: Vec<_> = line.splitn(6, '|').collect();
        assert_eq!(fields[5], format!("I am {}", fields[2]));
    }
}

/// Bob is logged in, and sends a message to himself after each failed login.
#[test]
fn every_failed_login_logs_the_connection_out() {
    let long = "x".repeat(9_000);
    let cases: Vec<(Vec<u8>, &str)> = vec![
        (b"2|eve".to_vec(), "NO_SUCH_USER"),
        (b"@k|2|bob|wrong".to_vec(), "WRONG_PASSWORD"),
        (b"1|bob".to_vec(), "NAME_TAKEN"),
        (b"CREATE|a b".to_vec(), "BAD_NAME"),
        (b"login".to_vec(), "BAD_REQUEST"),
        (b"@a b|2|bob".to_vec(), "BAD_REQUEST"),
        (format!("1|bob|{long}").into_bytes(), "TOO_LONG"),
        (format!("@k|Login|bob|{long}").into_bytes(), "TOO_LONG"),
        (b"2|bob|\xff".to_vec(), "NOT_UTF8"),
    ];
    for (line, code) in cases {
        let mut world = World::new(1);
        world.say(0, "1|bob");
        world.conns[0].send(&[b"5|bob|before\n", &line[..], b"\n5|bob|behind\n2|bob\n"].concat());
        world.run();
        let heard = world.conns[0].hear();
        assert_eq!(codes(&heard), ["sent", code, "NOT_LOGGED_IN", "login"], "{}", String::from_utf8_lossy(&line));
    }
}

#[test]
fn other_bad_lines_and_a_refusal_for_lack_of_a_login_change_nothing() {
    let mut world = World::new(1);
    world.say(0, "1|bob");
    let long = "x".repeat(9_000);
    world.conns[0].send(&[b"12|\xff\n5|bob|", long.as_bytes(), b"\nnonsense|1|bob\n5|bob|still bob\n"].concat());
    world.run();
    assert_eq!(codes(&world.conns[0].hear()), ["NOT_UTF8", "TOO_LONG", "BAD_REQUEST", "sent"]);
}

#[test]
fn a_login_refused_temporarily_or_by_a_rate_limit_or_rule_also_logs_out() {
    for (refused, code) in [("read", RetryCode::NoLeader), ("enter", RetryCode::NoQuorum)] {
        let mut world = World::new(1);
        world.say(0, "1|bob\n1|eve");
        world.replica.refuse = Some((refused, code));
        assert_eq!(codes(&world.say(0, "2|bob\n5|bob|x")), [code.as_str(), "NOT_LOGGED_IN"]);
    }
    let mut world = World::new(0);
    world.connect(SessionConfig { require_password: true, ..config() });
    assert_eq!(codes(&world.say(0, "1|bob|x\n1|eve\n5|bob|x")), ["create", "FORBIDDEN", "NOT_LOGGED_IN"]);

    let n = world.connect(SessionConfig { requests_per_second: NonZeroU32::new(2), ..config() });
    world.conns[n].core.at(Instant::now());
    world.conns[n].send(&b"2|bob|x\n".repeat(10));
    let mut heard = String::new();
    loop {
        world.run();
        heard += &world.conns[n].hear();
        let Some(at) = world.conns[n].core.next_deadline() else { break };
        world.conns[n].wait_until(at);
    }
    let codes = codes(&heard);
    assert_eq!((codes.len(), codes[0], codes[9]), (10, "login", "SLOW_DOWN"));
    assert!(!world.replica.speaks(SessionId(n as u64)));
}

#[test]
fn pushes_and_presence_end_before_the_final_line() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "1|eve");
    world.conns[0].send(b"2|nobody\n12|after\n");
    while world.replica.speaks(SessionId(0)) {
        assert_eq!(world.conns[0].hear(), "", "the Replicator does not know yet");
        assert!(world.serve(0) || world.tell(0));
    }
    world.conns[1].send(b"5|bob|x\n");
    world.run();
    assert_eq!(codes(&world.conns[0].hear()), ["NO_SUCH_USER", "ping"]);
    assert!(world.conns[1].hear().starts_with("ok|queued|bob|"));
}

/// A request that has waited behind others still gets its full time.
#[test]
fn the_timeout_of_a_request_excludes_its_time_in_the_queue() {
    let mut world = World::new(1);
    let start = Instant::now();
    world.conns[0].core.at(start);
    world.say(0, "1|bob");
    world.conns[0].send(b"5|bob|1\n2|bob\n5|bob|2\n");
    let later = start + Duration::from_secs(60);
    world.conns[0].core.at(later);
    assert_eq!(world.conns[0].requests.front().expect("the send").arrived, start);
    while !world.conns[0].requests.is_empty() || !world.conns[0].updates.is_empty() {
        assert!(world.serve(0) || world.tell(0));
        assert!(world.conns[0].requests.iter().all(|ask| ask.arrived == later));
    }
    assert_eq!(codes(&world.conns[0].hear()), ["sent", "login", "sent"]);
}
