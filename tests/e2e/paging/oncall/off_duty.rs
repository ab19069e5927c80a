//! Whoever is off duty comes last, so a target can be on call.

use drill::wait_until;

use super::team::{Team, assert_lines, field};
use crate::support::harness::PATIENCE;

/// Waits for a notice of the room that contains this text.
#[track_caller]
fn await_notice(team: &mut Team, text: &str) {
    let find = || team.messages().into_iter().find(|message| message.starts_with("@pager|") && message.contains(text));
    wait_until(text, PATIENCE, find).unwrap_or_else(|error| panic!("{error}: {:#?}", team.messages()));
}

/// Returns the lines of a reply to anna that begin with this word.
fn lines_of(team: &mut Team, request: &str, word: &str) -> Vec<String> {
    team.by("anna").request(request).into_iter().filter(|line| field(line, 0) == word).collect()
}

#[test]
#[ignore = "slow"]
fn a_target_is_on_call_for_everybody_while_the_whole_rotation_is_absent() {
    let mut team = Team::new(&["rotation|bob,carol", "then|2|dave", "callers|anyone", "escalate|1h"]);
    team.by("carol").expect("absence||1h", "ok|absence|*");
    team.assert_order("", "bob,dave,carol", "*");
    team.by("bob").expect("absence||2h", "ok|absence|*");
    team.assert_order("", "dave,bob,carol", "*");

    await_notice(&mut team, "dave is now on call");
    team.by("anna").expect("send|#ops|@oncall help", "ok|sent|#ops|*");
    team.await_pushed("event|#ops|*|oncall_mention|anna|*|oncall|dave");
    assert!(team.by("alerts").request("oncall").contains(&"callable|#ops|dave".to_owned()));
    assert_lines(&lines_of(&mut team, "shifts|#ops|3", "shift"), &["shift|dave|*", "shift|carol|*", "shift|bob|*"]);
    let id = team.trigger("||disk");
    team.await_pushed(&format!("event|#ops|*|paged|dave|{id}"));

    team.set("then|");
    await_notice(&mut team, "Warning: bob is on call while absent from ");
}

#[test]
#[ignore = "slow"]
fn the_person_of_a_target_room_comes_last_outside_its_paging_hours() {
    let mut team = Team::new(&["rotation|anna,bob|1w|2055-01-11T09:00[UTC]"]);
    for name in ["anna", "dave"] {
        team.by(name).expect("join|#dev", "ok|join|#dev|*");
    }
    for setting in ["rotation|dave", "hours|08:00-20:00[Europe/Berlin]"] {
        team.by("anna").expect(&format!("set|#dev|{setting}"), "ok|set|#dev");
    }
    team.set("then|1|#dev");
    team.assert_order("2055-01-12T02:00[Europe/Berlin]", "anna,bob,dave", "2055-01-12T07:00:00.000Z");
    team.assert_order("2055-01-12T12:00[Europe/Berlin]", "anna,dave,bob", "2055-01-12T19:00:00.000Z");
}

#[test]
#[ignore = "slow"]
fn an_absence_marks_the_override_that_it_voids_and_a_later_cover_is_warned_of() {
    let mut team = Team::new(&["rotation|bob,carol"]);
    team.by("dave").expect("override|#ops|dave|2055-01-04|2055-01-08", "ok|override|#ops");
    await_notice(&mut team, "dave added an override");
    team.by("dave").expect("absence|2055-01-06|2055-01-12", "ok|absence|*");
    await_notice(&mut team, "the absence voids the override of dave");
    let voided = lines_of(&mut team, "oncall|#ops", "override_voided");
    assert_lines(&voided, &["override_voided|2055-01-06T00:00:00.000Z|2055-01-08T00:00:00.000Z"]);

    team.by("bob").expect("override|#ops|dave|2055-01-10|2055-01-11", "ok|override|#ops");
    await_notice(&mut team, "Warning: dave is on call while absent from 2055-01-06");
    let entries = lines_of(&mut team, "schedule|#ops|entries", "entry");
    let overrides = entries.iter().filter(|line| field(line, 2) == "override");
    assert_eq!(Vec::from_iter(overrides.map(|line| field(line, 8))), ["voided", "current"]);
}
