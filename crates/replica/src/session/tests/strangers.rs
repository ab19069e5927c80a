//! What a connection from outside may do while `accounts.signup` is not set.

use crate::session::testkit::{World, config};
use crate::session::{SessionConfig, Standing};

fn local() -> SessionConfig {
    SessionConfig { standing: Standing::Local, ..config() }
}

/// Bob has a password, and eve has none. Also returns a stranger's connection, and a ticket of eve.
fn people() -> (World, usize, String) {
    let mut world = World::new(1);
    world.say(0, "create|bob|right\ncreate|eve");
    let ticket = world.say(0, "ticket").trim_end().replace("ok|ticket|", "");
    let stranger = world.connect(local().for_stranger().expect("the setting is not written"));
    (world, stranger, ticket)
}

#[test]
fn a_stranger_is_refused_alike_for_every_name_and_is_told_the_setting() {
    let (mut world, stranger, _) = people();
    for (code, lines) in [
        ("FORBIDDEN", ["create|new|secret", "create|new", "create|bob|secret"]),
        ("WRONG_PASSWORD", ["login|eve", "login|bob|", "login|nobody"]),
        ("NOT_LOGGED_IN", ["list", "list|b", "who"]),
    ] {
        let answers = lines.map(|line| world.say(stranger, line));
        let first = &answers[0];
        assert!(first.starts_with(&format!("err|{code}|")) && first.contains("`accounts.signup`"), "{first}");
        assert!(answers.iter().all(|answer| answer == first), "{answers:?}");
    }
    let guesses = ["bob", "eve", "nobody"].map(|name| world.say(stranger, &format!("login|{name}|guess")));
    assert!(guesses.iter().all(|answer| *answer == guesses[0] && answer.starts_with("err|WRONG_")), "{guesses:?}");
    assert_eq!(world.say(stranger, "list|^$"), "ok|list|0|0\n");
}

#[test]
fn a_stranger_logs_in_with_a_password_or_any_ticket_and_still_creates_no_account() {
    let (mut world, stranger, ticket) = people();
    assert_eq!(world.say(stranger, &format!("login|eve|{ticket}")), "ok|login|eve|0\n");
    assert_eq!(world.say(stranger, "login|bob|right\nlist"), "ok|login|bob|0\nuser|bob\nuser|eve\nok|list|2|2\n");
    assert!(world.say(stranger, "create|new|secret").starts_with("err|FORBIDDEN|"));
    assert!(world.say(stranger, "send|eve|hi").starts_with("err|NOT_LOGGED_IN|"), "a refused create logs out");
}

#[test]
fn a_proxy_line_makes_a_stranger_unless_it_names_loopback_or_the_setting_is_written() {
    for (config, header, is_stranger) in [
        (local(), "TCP4 192.0.2.7 127.0.0.1 4000 6667", true),
        (local(), "TCP4 10.0.0.7 127.0.0.1 4000 6667", true),
        (local(), "UNKNOWN", true),
        (local(), "UNKNOWN 127.0.0.1 127.0.0.1 4000 6667", true),
        (local(), "TCP4 127.0.0.2 127.0.0.1 4000 6667", false),
        (local(), "TCP6 ::ffff:127.0.0.1 ::1 4000 6667", false),
        (config(), "TCP4 192.0.2.7 127.0.0.1 4000 6667", false),
    ] {
        let mut world = World::new(0);
        let n = world.connect(config);
        world.say(n, &format!("PROXY {header}\r\nPROXY TCP4 127.0.0.1 127.0.0.1 4000 6667"));
        let answer = world.say(n, "create|bob");
        assert!(answer.starts_with(if is_stranger { "err|FORBIDDEN|" } else { "ok|create|" }), "{header}: {answer}");
    }
}
