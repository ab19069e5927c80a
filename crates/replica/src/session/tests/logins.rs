//! Which logins are refused, and what a stranger learns from that.

use crate::session::SessionConfig;
use crate::session::testkit::{World, config};

fn refused<'a>(heard: &'a str, code: &str) -> &'a str {
    assert!(heard.starts_with(&format!("err|{code}|")), "{heard}");
    heard
}

/// Bob has a password, and eve has none. Returns a ticket that somebody created for hers.
fn people() -> (World, String) {
    let mut world = World::new(1);
    world.say(0, "1|bob|right\n1|eve");
    let ticket = world.say(0, "22").trim_end().replace("ok|ticket|", "");
    world.say(0, "3");
    (world, ticket)
}

/// Eve created her account before `accounts.require_password` was set.
#[test]
fn an_account_without_a_password_cannot_log_in_where_passwords_are_required() {
    let (mut world, ticket) = people();
    let n = world.connect(SessionConfig { require_password: true, ..config() });
    for line in ["2|eve", "2|eve|guess", &format!("2|eve|{ticket}")] {
        assert!(refused(&world.say(n, line), "FORBIDDEN").contains("plainsong account password NAME"), "{line}");
        refused(&world.say(n, "5|bob|I am eve"), "NOT_LOGGED_IN");
    }
    refused(&world.say(n, "2|bob"), "WRONG_PASSWORD");
    assert_eq!(world.say(n, "2|bob|right"), "ok|login|bob|0\n");
    let bobs = world.say(n, "22").trim_end().replace("ok|ticket|", "");
    assert_eq!(world.say(n, &format!("2|bob|{bobs}")), "ok|login|bob|0\n", "a ticket serves as before");
    for line in ["2|eve", &format!("2|eve|{ticket}")] {
        assert_eq!(world.say(0, line), "ok|login|eve|0\n", "where no account needs one");
    }
}

#[test]
fn hidden_names_are_listed_only_after_a_login() {
    let (mut world, _) = people();
    let n = world.connect(SessionConfig { hides_names: true, ..config() });
    for line in ["0", "0|b", "0|>a", "10", "10|b"] {
        refused(&world.say(n, line), "NOT_LOGGED_IN");
    }
    assert_eq!(world.say(n, "0|^$"), "ok|list|0|0\n", "programs ask this to find a replica that answers reads");
    assert_eq!(world.say(n, "2|eve\n0\n10"), "ok|login|eve|0\nuser|bob\nuser|eve\nok|list|2|2\nuser|eve\nok|who|1\n");
    assert_eq!(world.say(0, "0"), "user|bob\nuser|eve\nok|list|2|2\n", "where everybody may");
}

/// Neither the error code nor the response time may reveal which names exist.
#[test]
fn a_failed_login_does_not_reveal_whether_the_account_exists() {
    let (mut world, ticket) = people();
    for require_password in [false, true] {
        let n = world.connect(SessionConfig { hides_names: true, require_password, ..config() });
        let mut fails = |line: &str| {
            world.replica.asked.clear();
            let jobs = world.conns[n].jobs;
            let heard = refused(&world.say(n, line), "WRONG_PASSWORD").to_owned();
            (heard, world.replica.asked.clone(), world.conns[n].jobs - jobs)
        };
        let nobody = fails("2|nobody|guess");
        assert!(nobody.0.contains("plainsong account password NAME") && nobody.2 == 1, "{nobody:?}");
        for line in ["2|bob|guess", "2|eve|guess", "2|bob", "2|nobody", "2|bob|ticket-1", "2|nobody|ticket-1"] {
            assert_eq!(fails(line), nobody, "{line}");
        }
        // It is compared in two forms, which takes twice as long.
        let nobody_in_two_forms = fails("2|nobody|gu\u{a0}ess");
        assert_eq!(nobody_in_two_forms.2, 2);
        for line in ["2|bob|gu\u{a0}ess", "2|eve|gu\u{a0}ess"] {
            assert_eq!(fails(line), nobody_in_two_forms, "{line}");
        }
        if require_password {
            assert_eq!(fails("2|eve"), nobody);
            assert_eq!(fails(&format!("2|eve|{ticket}")).0, nobody.0);
        }
        assert_eq!(world.say(n, "2|bob|right"), "ok|login|bob|0\n");
    }
}

/// Otherwise a thief who logs in continuously would keep access after every change of the password.
#[test]
fn a_login_that_was_being_checked_while_the_password_changed_is_refused() {
    let (mut world, _) = people();
    world.say(0, "2|bob|right");
    let ticket = world.say(0, "22").trim_end().replace("ok|ticket|", "");
    for (given, password) in [("right", "new"), (&*ticket, "newer")] {
        let n = world.connect(config());
        world.conns[n].send(format!("2|bob|{given}\n").as_bytes());
        assert!(world.serve(n) && world.tell(n), "it is looked up and checked");
        assert_eq!(world.say(0, &format!("13|{password}")), "ok|passwd|bob\n");
        refused(&world.conns[n].hear(), "WRONG_PASSWORD");
        refused(&world.say(n, "22"), "NOT_LOGGED_IN");
    }
    assert!(world.say(0, "22\n13|newest\n4").ends_with("ok|passwd|bob\nok|delete|bob\n"), "the owner goes on");
}

#[test]
fn a_login_to_an_account_that_was_deleted_meanwhile_says_so_unless_names_are_hidden() {
    for (hides_names, code) in [(false, "NO_SUCH_USER"), (true, "WRONG_PASSWORD")] {
        let (mut world, _) = people();
        let n = world.connect(SessionConfig { hides_names, ..config() });
        world.conns[n].send(b"2|bob|right\n");
        assert!(world.serve(n) && world.tell(n), "it is looked up and checked");
        let enter = world.conns[n].requests.pop_front().expect("it asks to log in");
        assert!(world.say(0, "2|bob|right\n4").ends_with("ok|delete|bob\n"));
        world.conns[n].requests.push_back(enter);
        world.run();
        refused(&world.conns[n].hear(), code);
    }
}

#[test]
fn an_account_cannot_block_itself() {
    let (mut world, _) = people();
    world.say(0, "2|bob|right");
    refused(&world.say(0, "29|Bob"), "BAD_REQUEST");
    assert_eq!(world.say(0, "29|eve"), "ok|block|eve\n");
}
