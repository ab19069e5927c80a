//! The entry that asks a person to test their phone.

use super::*;

/// Returns what `@pager` has to tell cy after these entries, in this format.
fn told(format: u64, entries: &[&str]) -> Vec<String> {
    let mut world = rotation();
    world.state.set_format(format);
    for entry in entries {
        world.say(entry);
    }
    let mut texts = Vec::new();
    for _ in entries {
        world.say("|tell|5");
        texts.extend(world.effects.iter().filter_map(|effect| match effect {
            Effect::Push { message, .. } => Some(message.text.to_string()),
            _ => None,
        }));
    }
    texts
}

#[test]
fn an_available_member_is_asked_once() {
    let ask = "|ask-test|3|5|0|1799139600000";
    assert_eq!(Command::parse(ask).expect("a command").to_string(), ask);
    let expected = "You are on call in #ops from 2027-01-05 09:00 UTC, and your phone has had no tap for 30 days. Please test it: \
                    /#/phone in the web client, or /phone in the terminal.";
    assert_eq!(told(NEWEST_FORMAT, &[ask, ask]), [expected]);
    assert!(told(NEWEST_FORMAT, &["|ask-test|3|5|0|"])[0].starts_with("You are on call in #ops, and"));
    assert_eq!(told(NEWEST_FORMAT, &["cy#5|15|#ops", ask]), [""; 0]);
    assert_eq!(told(Feature::TestRequests.format() - 1, &[ask]), [""; 0]);
}
