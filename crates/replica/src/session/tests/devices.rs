//! What the list of devices shows, and who may remove which.

use crate::session::testkit::World;

/// Returns the ids and the words of the listed devices.
fn listed(world: &mut World, connection: usize) -> Vec<(String, String)> {
    let reply = world.say(connection, "device");
    let lines = reply.lines().filter_map(|line| line.strip_prefix("device|"));
    lines
        .map(|line| Vec::from_iter(line.split('|')))
        .map(|fields| (fields[0].to_owned(), fields[2].to_owned()))
        .collect()
}

/// Bob has two tickets. The first connection has logged in with the password and created both, and the second uses the first ticket.
fn bob() -> (World, [String; 2]) {
    let mut world = World::new(3);
    world.replica.storage.set_format(chat::NEWEST_FORMAT);
    world.say(0, "create|bob|right");
    let ticket = world.say(0, "ticket").trim_end().replace("ok|ticket|", "");
    world.say(0, "ticket");
    world.say(1, &format!("login|bob|{ticket}"));
    let ids = listed(&mut world, 0).into_iter().map(|(id, _)| id);
    (world, Vec::from_iter(ids).try_into().expect("two devices"))
}

#[test]
fn the_list_marks_the_own_device_and_shows_no_hash() {
    let (mut world, [first, second]) = bob();
    assert_eq!(world.say(1, "device|label|  Work |  laptop"), "ok|device|label\n");
    let reply = world.say(1, "device");
    assert!(reply.contains("|own|Work | laptop\n") && reply.ends_with("||\nok|device|2\n"), "{reply}");
    assert!(reply.split(['|', '\n']).all(|field| field.len() < 32), "{reply}");
    assert_eq!(listed(&mut world, 0), [(first, String::new()), (second, "own".to_owned())]);
}

#[test]
fn a_suggestion_replaces_no_label() {
    let (mut world, _) = bob();
    for (request, expected) in [("suggest|one", "one"), ("suggest|two", "one"), ("label|three", "three")] {
        assert_eq!(world.say(1, &format!("device|{request}")), "ok|device|label\n");
        assert!(world.say(1, "device").contains(&format!("|own|{expected}\n")), "{request}");
    }
    let entries = world.replica.index;
    world.say(1, "device|suggest|four");
    assert_eq!(world.replica.index, entries, "a client suggests its label at each login");
}

#[test]
fn removing_another_device_needs_the_password() {
    let (mut world, [first, second]) = bob();
    assert!(world.say(1, &format!("device|remove|{second}|anyway")).starts_with("err|FORBIDDEN|"));
    world.say(2, "create|eve");
    assert!(world.say(2, &format!("device|remove|{second}")).starts_with("err|BAD_REQUEST|you have no device"));
    assert_eq!(listed(&mut world, 0).len(), 2);
    assert_eq!(world.say(1, &format!("device|remove|{first}")), format!("ok|device|remove|{first}\n"));
    assert!(world.say(1, "device|label|gone").starts_with("err|FORBIDDEN|the ticket of this connection was revoked"));
    assert_eq!(world.say(0, &format!("device|remove|{second}")), format!("ok|device|remove|{second}\n"));
    assert_eq!(world.say(0, "device"), "ok|device|0\n");
}

#[test]
fn removing_the_calendar_needs_no_password() {
    let (mut world, _) = bob();
    assert!(world.say(0, "schedule|key").starts_with("ok|"));
    assert_eq!(world.say(1, "device|remove|calendar"), "ok|device|remove|calendar\n");
}

#[test]
fn mistakes_are_refused_without_quoting_a_ticket() {
    let (mut world, _) = bob();
    for (request, refusal) in [
        ("device|remove", "BAD_REQUEST|missing id"),
        ("device|remove|push", "BAD_REQUEST|the id is not"),
        ("device|remove|ticket-0123", "BAD_REQUEST|the id is not"),
        ("device|label| ", "BAD_REQUEST|missing label"),
        ("device|label|@ann", "BAD_TEXT|a label has at most"),
    ] {
        let reply = world.say(0, request);
        assert!(reply.starts_with(&format!("err|{refusal}")) && !reply.contains("0123"), "{request}: {reply}");
    }
}
