//! What a ticket can do, what it cannot, and how it ends.

use crate::session::testkit::World;

/// The ticket of an answer.
fn ticket(answer: &str) -> String {
    let ticket = answer.trim_end().strip_prefix("ok|ticket|").unwrap_or_else(|| panic!("{answer:?}"));
    assert!(ticket.starts_with("ticket-") && ticket.len() == 39, "{ticket}");
    ticket.to_owned()
}

/// Bob on the first of some connections, with a password, and a ticket of his.
fn bob(conns: usize) -> (World, String) {
    let mut world = World::new(conns);
    world.say(0, "1|bob|right");
    let given = ticket(&world.say(0, "22"));
    (world, given)
}

#[test]
fn a_ticket_logs_in_and_is_looked_up_without_a_hash() {
    let (mut world, given) = bob(2);
    world.replica.asked.clear();
    world.conns[1].jobs = 0;
    assert_eq!(world.say(1, &format!("2|Bob|{given}")), "ok|login|bob|0\n");
    assert_eq!((&world.replica.asked[..], world.conns[1].jobs), (&["read", "enter"][..], 0));
    assert!(world.say(1, "5|bob|hi").contains("ok|sent|bob|"));
    for wrong in ["ticket-", "ticket-00000000000000000000000000000000", &given.to_uppercase(), &format!("{given}0")] {
        assert!(world.say(1, &format!("2|bob|{wrong}")).starts_with("err|WRONG_PASSWORD|"), "{wrong}");
        assert!(world.say(1, "5|bob|hi").starts_with("err|NOT_LOGGED_IN|"), "{wrong}");
    }
    assert!(world.say(1, &format!("2|eve|{given}")).starts_with("err|NO_SUCH_USER|"));
}

#[test]
fn a_login_with_a_ticket_gets_no_credential_that_outlasts_it() {
    let (mut world, given) = bob(2);
    world.say(1, &format!("2|bob|{given}"));
    assert!(world.say(1, "13|new").starts_with("err|FORBIDDEN|"));
    assert!(world.say(1, "4").starts_with("err|FORBIDDEN|"));
    assert_eq!(ticket(&world.say(1, "22")), given, "the same again");
    assert_eq!(world.say(0, "13|new"), "ok|passwd|bob\n");
    let heard = world.say(1, "5|bob|hi");
    assert!(heard.starts_with("note|LOGGED_OUT|") && heard.contains("err|NOT_LOGGED_IN|"), "{heard}");
    assert!(
        world.say(1, &format!("2|bob|{given}")).starts_with("err|WRONG_PASSWORD|"),
        "it has ended with the password"
    );
    assert_eq!(world.say(1, "2|bob|new\n13|newer"), "ok|login|bob|0\nok|passwd|bob\n", "with the password it may");
}

#[test]
fn revoking_a_ticket_leaves_the_others_valid() {
    let (mut world, given) = bob(3);
    let other = ticket(&world.say(0, "22"));
    assert_ne!(given, other);
    world.say(1, &format!("2|bob|{given}"));
    assert_eq!(world.say(1, "22|end\n22|end"), "ok|ticket|\nok|ticket|\n", "again is no harm");
    assert!(world.say(2, &format!("2|bob|{given}")).starts_with("err|WRONG_PASSWORD|"));
    assert_eq!(world.say(2, &format!("2|bob|{other}")), "ok|login|bob|0\n");
    assert_eq!(world.say(0, "22|end"), "ok|ticket|\n", "the last that this connection was given");
    assert!(world.say(1, &format!("2|bob|{other}")).starts_with("err|WRONG_PASSWORD|"));
    assert!(world.say(1, "2|bob|right\n22|end").contains("err|FORBIDDEN|"), "it has none");
    assert!(world.say(1, "3\n22").contains("err|NOT_LOGGED_IN|"));
}

/// A web client that signs out while no replica answers keeps only the hash of its ticket, which cannot be used to log in.
#[test]
fn a_ticket_is_revoked_by_its_hash_without_a_login() {
    let (mut world, given) = bob(2);
    let hash = crate::session::handlers::tickets::hash(&chat::Password::new(&given).expect("not empty"));
    world.replica.asked.clear();
    let entries = world.replica.index;
    for vain in [format!("22|end|eve|{hash}"), format!("22|end|bob|{}", "0".repeat(64))] {
        assert_eq!(world.say(1, &vain), "ok|ticket|\n", "{vain}");
    }
    assert_eq!((&world.replica.asked[..], world.replica.index), (&["read", "read"][..], entries), "it costs no entry");
    assert_eq!(world.say(1, &format!("2|bob|{given}\n3")), "ok|login|bob|0\nok|logout|bob\n");
    for _ in 0..2 {
        assert_eq!(world.say(1, &format!("@k|ticket|end|Bob|{hash}")), "@k|ok|ticket|\n");
    }
    assert_eq!((world.replica.index, world.conns[1].jobs), (entries + 1, 0));
    assert!(world.say(1, &format!("2|bob|{given}")).starts_with("err|WRONG_PASSWORD|"));
    assert!(world.say(0, "5|bob|hi").contains("ok|sent|bob|"), "connections go on");
    assert!(
        world.say(1, &format!("22|end|bob|{given}")).starts_with("err|BAD_REQUEST|"),
        "the ticket itself is no hash"
    );
}

#[test]
fn with_closed_signup_a_create_refers_to_the_operator() {
    let mut world = World::new(0);
    let quota = chat::Quota { accounts: Some(0), ..chat::Quota::NONE };
    let n = world.connect(crate::session::SessionConfig { quota, ..crate::session::testkit::config() });
    let said = world.say(n, "1|bob|x");
    assert!(said.starts_with("err|FORBIDDEN|") && said.contains("ask the operator"), "{said}");
}
