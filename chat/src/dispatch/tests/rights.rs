//! Compares the rights with what requests do, and with the table in the manual.

use super::script::{OPS, command, play, resume};
use super::*;
use crate::core::rights::{Deed, may};
use crate::requests::ops_for;

/// The columns of the table, each with an account that has this role after the steps.
const ROLES: [(&str, &str, &str); 5] = [
    ("others", "dan", "accounts 9"),
    ("member", "dan", "bob join|#ops|dan"),
    ("owner", "bob", "accounts 9"),
    ("admin", "ann", "accounts 9"),
    ("admin and member", "ann", "bob join|#ops|ann"),
];

/// Message 8 is cyd's, and 9 is an incident.
const ROOM: &str = "cyd#3|5|#ops|hello, cyd trigger|#ops|||down, bob set|#ops|rotation|cyd, |1|eve|$pw";

/// The rows of the table: a deed, its words, and changes that need no other right.
const DEEDS: [(Deed, &str, &[&str]); 22] = [
    (Deed::Join, "join", &["join|#ops"]),
    (Deed::LookInto, "search, and see members and linked messages", &[]),
    (Deed::Read, "read, and keep marks", &["later|8", "star|#ops", "notify|#ops|all"]),
    (Deed::Write, "write, react and pin", &["react|8|x", "pin|8"]),
    (Deed::AddMember, "add a person", &["join|#ops|eve"]),
    (Deed::SetTopic, "set the topic, unless `topic_by` is `members`", &["set|#ops|topic|x"]),
    (
        Deed::ChangeRoom,
        "change the other settings",
        &["set|#ops|notify|all", "set|#ops|topic_by|members", "set|#ops|access|open"],
    ),
    (Deed::RemoveMember, "remove a member", &["leave|#ops|cyd"]),
    (Deed::EraseOthers, "erase other people's messages", &[]),
    (Deed::GiveUp, "hand the room over, or delete it", &["set|#ops|owner|cyd", "end|#ops"]),
    (Deed::Archive, "archive", &["unarchive|#ops"]),
    (Deed::ManageKeys, "manage integration keys", &[]),
    (Deed::Page, "page, and report for a job", &["trigger|#ops||key|down", "heartbeat|#ops|backup|1h"]),
    (Deed::Call, "page from outside, unless `callers` is `anyone`", &[]),
    (Deed::Answer, "list and answer incidents", &["acknowledge|9", "escalate|9", "resolve|9"]),
    (Deed::ReadSchedule, "read the schedule", &[]),
    (Deed::ReadCalendar, "read the calendar", &[]),
    (Deed::Cover, "override, swap, and hold pages for a day", &["override|#ops|cyd||1h", "maintenance|#ops|1h"]),
    (Deed::HoldLong, "hold pages for longer", &["maintenance|#ops|2d"]),
    (Deed::SetSchedule, "set the rotation, targets and hours", &["set|#ops|escalate|5m", "set|#ops|hours|9-17[UTC]"]),
    (Deed::Moderate, "erase a message, or appoint an owner", &["admin|erase|8", "admin|owner|#ops|cyd"]),
    (Deed::Administer, "invite, reset and suspend", &["admin|suspend|eve"]),
];

/// Returns a public and a private room in which an account has a role, and whether it may do a deed there.
fn worlds(deed: Deed, (_, name, steps): (&str, &str, &str)) -> [(World, bool); 2] {
    ["open", "closed"].map(|access| {
        let mut world = play(ROOM);
        resume(&mut world, &format!("{steps}, bob set|#ops|access|{access}"));
        let (Ok(Some(account)), Ok(Some(room))) =
            (world.state.account_id(&Name::from_stored(name)), world.state.room(OPS))
        else {
            panic!("both exist")
        };
        let Ok(is_allowed) = may(&world.state, account, deed, &room);
        (world, is_allowed)
    })
}

#[test]
fn a_change_succeeds_for_exactly_those_who_have_the_right() {
    for (deed, _, requests) in DEEDS {
        for role @ (_, name, _) in ROLES {
            for (world, is_allowed) in worlds(deed, role) {
                for request in requests {
                    let mut world = world.clone();
                    let outcome = world.apply(true, &command(&world, &format!("{name} {request}")));
                    assert_eq!(!matches!(outcome, Outcome::Refused(_)), is_allowed, "{role:?}: {request}: {outcome}");
                }
            }
        }
    }
}

#[test]
fn a_read_succeeds_for_exactly_those_who_have_the_right() {
    for role @ (_, name, _) in ROLES {
        let check = |deed, is_answered: &dyn Fn(&World, AccountId, Name) -> bool| {
            for (world, is_allowed) in worlds(deed, role) {
                let Ok(account) = world.state.account_id(&Name::from_stored(name));
                let answered = is_answered(&world, account.expect("it exists"), Name::from_stored("#ops"));
                assert_eq!(answered, is_allowed, "{role:?}: {deed:?}");
            }
        };
        check(Deed::LookInto, &|world, account, room| {
            world.state.read(reads::ListMembers { account, room, after: None, limit: 1 }).is_ok()
        });
        check(Deed::Read, &|world, account, room| world.state.read(reads::SelectPins { account, room }).is_ok());
    }
}

#[test]
fn the_manual_has_the_table() {
    let mut table = format!(
        "| in a room | {} | requests |\n|{}\n",
        ROLES.map(|(role, ..)| role).join(" | "),
        "---|".repeat(ROLES.len() + 2)
    );
    for (deed, words, _) in DEEDS {
        let cells = ROLES.map(|role| match worlds(deed, role).map(|(_, is_allowed)| is_allowed) {
            [true, true] => "yes",
            [true, false] => "if public",
            _ => "no",
        });
        let ops = Vec::from_iter(ops_for(deed).map(|op| format!("`{op}`")));
        table += &format!("| {words} | {} | {} |\n", cells.join(" | "), ops.join(", "));
    }
    assert!(include_str!("../../../../docs/reference/security.md").contains(&table), "it must have:\n{table}");
}
