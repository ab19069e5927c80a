//! The link that a person on call gets to a public room which they have not joined.

use super::*;

/// Returns a [`company`] in which only ann is in the public room #help.
fn support(more: &str) -> World {
    company(&format!("ann join|#help, {more}"))
}

/// Returns the texts that `@pager` sends to an account until none is left.
fn told(world: &mut World, account: AccountId) -> Vec<String> {
    let next = || {
        world.say(&format!("|tell|{account}"));
        world.effects.iter().find_map(|effect| match effect {
            Effect::Push { to, message, .. } if *to == account => Some(message.text.to_string()),
            _ => None,
        })
    };
    std::iter::from_fn(next).collect()
}

#[test]
fn a_person_on_call_gets_one_link_to_a_message_or_a_reply_and_its_readers_see_who() {
    let mut world = support("dan join|#help");
    let root = world.write("ann", "#help", None, "@oncall-ops @oncall-hq the shop is slow");
    let reply = world.write("dan", "#help", Some(root), "@oncall-hq too");
    let expected = [
        format!("ann mentioned you as @oncall-ops in #help: /#help/{root}"),
        format!("dan mentioned you as @oncall-hq in #help: /#help/{reply}"),
    ];
    assert_eq!(told(&mut world, CYD), expected);
    assert_eq!(world.events_for("dan", root)[0], format!("oncall_mention {root}|oncall-hq|cyd"));
    assert_eq!(world.unmatched("ann", root), "");
    let Ok(facts) = world.state.facts(MessageId(root));
    assert_eq!(facts.non_reactions().iter().find_map(Fact::mentioned), None, "only a member has an item of activity");
}

#[test]
fn no_link_goes_to_a_member_or_leads_into_a_private_chat() {
    let mut world = support("ann set|#help|access|closed");
    for (chat, unmatched) in [("#hq", ""), ("#help", "oncall-ops outside"), ("dan", "oncall-ops outside")] {
        let id = world.write("ann", chat, None, "@oncall-ops");
        assert_eq!((told(&mut world, CYD), world.unmatched("ann", id).as_str()), (vec![], unmatched), "{chat}");
    }
}

#[test]
fn a_block_stops_the_link_without_showing_and_a_suspended_person_loses_it() {
    for change in ["cyd block|ann", "ann admin|suspend|cyd"] {
        let mut world = support(change);
        let id = world.write("ann", "#help", None, "@oncall-ops");
        assert_eq!((told(&mut world, CYD), world.unmatched("ann", id).as_str()), (vec![], ""), "{change}");
    }
}

#[test]
fn a_person_who_was_deleted_just_before_the_entry_is_not_reached() {
    let mut world = support("cyd#3|4");
    let id = world.write("ann", "#help", None, "@oncall-ops");
    assert_eq!((told(&mut world, CYD), world.unmatched("ann", id).as_str()), (vec![], "oncall-ops outside"));
}

#[test]
fn an_entry_of_the_format_before_sends_no_link() {
    let mut world = support("dan join|#help");
    world.state.set_format(Feature::OnCallLinks.format() - 1);
    let id = world.write("ann", "#help", None, "@oncall-ops");
    assert_eq!(world.events_for("dan", id), [""; 0]);
    assert_eq!((told(&mut world, CYD), world.unmatched("ann", id).as_str()), (vec![], "oncall-ops outside"));
}
