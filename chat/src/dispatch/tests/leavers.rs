//! What becomes of the invitations and keys that a leaver knows. [`super::script`] explains the steps.

use super::script::{OPS, play, resume};
use crate::dispatch::reads;
use crate::{Access, ErrCode, TicketHash};

use super::*;

/// Zoe#11 has joined the private #ops by invitation 10, which has uses left.
const INVITED: &str =
    "bob set|#ops|access|closed, bob join|#ops|ann, ann#1|48|invite|1d|9|#ops|SECRETS, |50|10|zoe|$pw";
/// Bob has created the keys 8, 9 and 10.
const KEYS: &str = "bob#2|53|#ops|create|page|pager|SECRETS, bob#2|53|#ops|create|post|ci|SECRETS, \
    bob#2|53|#ops|create|calendar|shifts|SECRETS";

/// Returns the lines that #ops is about to be told, and whether they mention the account `owner`.
fn notice(world: &World, owner: u64) -> (Vec<String>, bool) {
    let Ok(condition) = world.state.paging_condition(OPS);
    (condition.notice.lines, condition.notice.mentions.contains(&AccountId(owner)))
}

fn access(world: &World, name: &str, admin: Option<u64>) -> Result<Vec<String>, ErrCode> {
    let read =
        reads::ListAccess { name: Name::from_stored(name), admin: admin.map(AccountId), now: time_of(world.index) };
    let Ok(found) = read.run(&world.state);
    Ok(found?.iter().map(|access: &Access| access.line().to_string()).collect())
}

fn working_keys(world: &World) -> [bool; 3] {
    [7, 8, 9].map(|index| {
        let hash = TicketHash::parse(&format!("{index:064}")).expect("a hash");
        matches!(reads::FindIntegration { hash }.run(&world.state), Ok(Ok(Some(_))))
    })
}

#[test]
fn the_invitation_of_a_leaver_is_revoked_and_its_room_is_told() {
    for (step, what) in [
        ("ann admin|suspend|zoe", "is suspended"),
        ("operator|@a|suspend|zoe", "is suspended"),
        ("operator|@a|4|zoe", "was deleted"),
        ("zoe#11|4", "was deleted"),
    ] {
        let world = play(&format!("{INVITED}, {step}, |50|10|zoe2|$pw -> err|FORBIDDEN"));
        let line = format!("zoe {what}, so invitation 10, which they have used, is revoked.");
        assert_eq!(notice(&world, 2), (vec![line], true), "{step}");
    }
}

#[test]
fn only_the_invitations_that_the_account_has_used_are_revoked() {
    play(&format!("{INVITED}, ann admin|suspend|dan, |50|10|yan|$pw"));
    play(&format!("{INVITED}, ann#1|48|invite|1d|9||SECRETS, ann admin|suspend|zoe, |50|12|yan|$pw"));
    // Even an account that had no room to join has shown that it has the link.
    for account in ["dan#4", "cyd#3"] {
        let name = &account[..3];
        play(&format!("{INVITED}, {account}|49|10, ann admin|suspend|{name}, |50|10|yan|$pw -> err|FORBIDDEN"));
    }
    let both = "ann#1|48|invite|1d|9||SECRETS, zoe#11|49|12, ann admin|suspend|zoe, ann admin|resume|zoe";
    play(&format!("{INVITED}, {both}, |50|10|yan|$pw -> err|FORBIDDEN, |50|12|yan|$pw -> err|FORBIDDEN"));
}

#[test]
fn a_room_is_not_told_of_an_invitation_that_has_ended() {
    for step in ["ann admin|suspend|zoe", "bob leave|#ops|zoe"] {
        assert_eq!(notice(&play(&format!("{INVITED}, ann admin|revoke|10, {step}")), 2), (vec![], false));
    }
}

#[test]
fn a_private_room_is_taken_out_of_the_invitation_of_a_removed_member() {
    let world = play(&format!("{INVITED}, bob leave|#ops|zoe, |50|10|zoe2|$pw, zoe2#13|5|#ops|x -> err|NOT_A_MEMBER"));
    let line = "zoe was removed, so invitation 10, which they have used, no longer leads here.";
    assert_eq!(notice(&world, 2), (vec![line.to_owned()], true));
    play(&format!("{INVITED}, zoe leave|#ops, |50|10|yan|$pw, yan#13|5|#ops|x"));
    let elsewhere = "bob set|#ops|access|closed, ann#1|48|invite|1d|9||SECRETS, cyd#3|49|9, bob leave|#ops|cyd";
    assert_eq!(notice(&play(elsewhere), 2), (vec![], false));
    play(&format!("{INVITED}, bob set|#ops|access|open, bob leave|#ops|zoe, |50|10|yan|$pw, yan#14|5|#ops|x"));
}

#[test]
fn of_a_leavers_keys_only_those_for_calendars_stop() {
    let removal = "bob set|#ops|access|closed, bob set|#ops|owner|cyd, cyd leave|#ops|bob";
    for (steps, what, owner) in [
        ("ann admin|suspend|bob", "is suspended", 2),
        ("operator|@a|4|bob", "was deleted", 3),
        (removal, "was removed", 3),
    ] {
        let world = play(&format!("{KEYS}, {steps}"));
        assert_eq!(working_keys(&world), [true, true, false], "{steps}");
        let (lines, mentions_owner) = notice(&world, owner);
        let keeps = "It keeps working, so replace it if they may still have it.";
        let expected = [
            format!("bob {what}, and has created the page key 8 of pager. {keeps}"),
            format!("bob {what}, and has created the post key 9 of ci. {keeps}"),
            format!(
                "bob {what}, and has created the calendar key 10 of shifts. It has stopped working, so create another."
            ),
        ];
        assert_eq!((&lines[3..], mentions_owner), (&expected[..], true));
    }
    for steps in [
        "ann admin|suspend|bob, ann admin|resume|bob",
        "bob set|#ops|access|closed, bob leave|#ops",
        "bob set|#ops|owner|cyd, cyd leave|#ops|bob",
        "bob set|#ops|access|closed, bob leave|#ops|cyd",
        &format!("{removal}, cyd join|#ops|bob"),
    ] {
        assert_eq!(working_keys(&play(&format!("{KEYS}, {steps}"))), [true; 3], "{steps}");
    }
    let world = play(&format!("{KEYS}, bob set|#ops|access|closed, bob leave|#ops|cyd"));
    assert_eq!(notice(&world, 2).0.len(), 3, "cyd has created none");
    // A new account of that name is somebody else.
    assert_eq!(working_keys(&play(&format!("{KEYS}, bob#2|4, |1|bob|$pw"))), [true, true, false]);
}

#[test]
fn the_report_names_only_the_rooms_that_its_reader_can_see() {
    let mut world = play(&format!("{KEYS}, bob set|#ops|access|closed"));
    let keys = ["access|page|8|works|pager|", "access|post|9|works|ci|", "access|calendar|10|stopped|shifts|"];
    assert_eq!(access(&world, "bob", Some(1)), Ok(keys.map(str::to_owned).into()));
    assert_eq!(access(&world, "bob", None), Ok(keys.map(|key| format!("{key}#ops")).into()));
    assert_eq!(access(&world, "bob", Some(3)), Err(ErrCode::Forbidden));
    resume(&mut world, "ann#1|48|invite|1d|9||SECRETS");
    assert_eq!(access(&world, "ann", None), Ok(vec!["access|invite|12|revoked|ann|".to_owned()]));
    assert_eq!(access(&world, "cyd", None), Ok(vec![]));
    world.index += 24 * 60 * 60 * 1_000;
    assert_eq!(access(&world, "ann", None), Ok(vec![]), "it has expired");
}

#[test]
fn an_invitation_from_before_format_20_is_reported_for_the_accounts_that_may_have_used_it() {
    let before =
        "format 19, ann#1|48|invite|1d|9|#ops|SECRETS, |50|8|zoe|$pw, ann#1|48|invite|1d|1||SECRETS, |50|10|yan|$pw";
    let mut world =
        play(&format!("{before}, format 20, ann#1|48|invite|1d|9||SECRETS, |50|12|uma|$pw, ann admin|suspend|zoe"));
    assert_eq!(access(&world, "zoe", Some(1)), Ok(vec!["access|invite|8|unknown|ann|#ops".to_owned()]));
    resume(&mut world, "ann#1|48|invite|1d|9||SECRETS");
    assert_eq!(access(&world, "uma", Some(1)), Ok(vec!["access|invite|12|revoked|ann|".to_owned()]));
    resume(&mut world, "ann admin|revoke|8");
    assert_eq!(access(&world, "zoe", Some(1)), Ok(vec![]));
}

#[test]
fn before_format_20_a_suspension_leaves_invitations_and_tells_nothing_of_keys() {
    let world = play(&format!(
        "format 19, {KEYS}, ann#1|48|invite|1d|9||SECRETS, bob#2|49|11, ann admin|suspend|bob, |50|11|yan|$pw"
    ));
    assert_eq!(notice(&world, 2).0.len(), 3);
}

#[test]
fn an_invitation_that_was_used_twice_is_recorded_once() {
    let world = play(&format!("{INVITED}, dan#4|49|10, dan#4|49|10"));
    let used = crate::requests::admin::leavers::used_invitations(&world.state, AccountId(4));
    assert_eq!(used.map(|links| links.len()), Ok(1));
}
