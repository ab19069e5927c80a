//! What a writer learns when an account keeps the name of a person on call for itself.

use super::*;

fn shadowed(world: &World, asker: &str, id: u64) -> Vec<String> {
    let query = reads::CheckMentions { account: world.principal(asker).id, id: MessageId(id) };
    let found = world.state.read(query).expect("it is visible");
    found.shadowed.iter().map(|one| format!("{} {}", one.name, one.room)).collect()
}

#[test]
fn each_name_that_an_account_has_kept_is_listed_once_with_its_room() {
    let mut world = company("|1|oncall, |1|oncall-ops, |1|oncall-nowhere, |1|ops, oncall join|#hq");
    let id = world.write("ann", "#hq", None, "@oncall @OnCall, @oncall-ops @oncall-hq @oncall-nowhere @ops @bob");
    assert_eq!(shadowed(&world, "ann", id), ["oncall #hq", "oncall-ops #ops"]);
    assert_eq!(world.unmatched("ann", id), "oncall-ops outside, oncall-nowhere outside, ops outside");
}

#[test]
fn a_name_that_would_have_meant_nobody_on_call_is_not_listed() {
    let mut world = company(
        "|1|oncall, |1|oncall-ops, |1|oncall-hq!, bob set|#ops|access|closed, ann#1|53|#hq|create|post|ci|SECRETS",
    );
    for (from, to, text) in [
        ("ann", "bob", "@oncall"),
        ("ann", "#hq", "@oncall/x"),
        ("ann", "#hq", "@oncall-ops"),
        ("ann", "#hq", "@oncall-hq!"),
        ("ci", "#hq", "@oncall"),
    ] {
        let id = world.write(from, to, None, text);
        assert_eq!(shadowed(&world, "ann", id), [""; 0], "{from} to {to}: {text}");
    }
}

#[test]
fn a_mention_that_has_reached_the_person_on_call_is_not_listed() {
    let mut world = shift();
    let earlier = world.write("bob", "#ops", None, "@oncall");
    resume(&mut world, "|1|oncall, oncall join|#ops");
    let later = world.write("bob", "#ops", None, "@oncall");
    assert_eq!([earlier, later].map(|id| shadowed(&world, "bob", id).len()), [0, 1]);
    world.hand_off_to(world.principal("oncall").id);
    assert_eq!(shadowed(&world, "bob", later), [""; 0], "the account is on call");

    resume(&mut world, "ann admin|suspend|oncall");
    let id = world.write("bob", "#ops", None, "@oncall");
    assert_eq!(shadowed(&world, "bob", id), [""; 0], "a suspended account keeps nothing");
}
