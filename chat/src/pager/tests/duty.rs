//! Handoffs, and the holds of maintenance and paging hours.

use super::*;
use crate::pager::{Duty, PagingProblem};
use crate::{Fact, Feature};

const HOUR: u64 = 3_600;

impl World {
    fn duty(&self) -> Duty {
        let Ok(duty) = self.state.duty(ROOM);
        duty
    }

    /// Returns the entry with which a leader would announce this account now.
    fn handoff_to(&self, account: &str) -> String {
        format!("|handoff|3|{}|{account}|push|", self.duty().handoff_version)
    }

    /// Applies an entry, and returns the lines and the facts of its message.
    fn posted_by(&mut self, entry: &str) -> Option<(String, Vec<Fact>)> {
        self.say(entry);
        self.effects.iter().find_map(|effect| match effect {
            Effect::MessagePosted { message, facts, .. } => {
                Some((message.text.as_str().replace('\u{2028}', " "), facts.clone()))
            }
            _ => None,
        })
    }

    fn end_hold(&mut self) {
        self.say(&format!("|hold|3|{}", self.duty().hold_version));
    }

    fn may_hold(&mut self, name: &str, duration: &str) -> bool {
        let outcome = self.request(name, &format!("maintenance|#ops|{duration}"));
        assert!(outcome.starts_with("ok|") || outcome == "err|FORBIDDEN", "{outcome}");
        outcome.starts_with("ok|")
    }

    fn holds_in_status(&self, listed: &[&str]) -> Vec<String> {
        let rooms = listed.iter().map(|name| Name::from_stored(name)).collect();
        self.read(reads::ReadReadiness { rooms, now: time_of(self.index) }).1.lines(|_, is_open| is_open)
    }

    fn due_ids(&self) -> Vec<u64> {
        self.due_at(self.index).incidents.iter().map(|incident| incident.id.0).collect()
    }
}

#[test]
fn a_handoff_is_posted_once_with_the_open_incidents_and_a_warning() {
    let mut world = rotation();
    let first = world.handoff_to("1");
    world.say(&first);
    let id = world.open("trigger|#ops|||disk");
    let second = world.handoff_to("2") + "2027-01-11T09:00[Europe/Berlin]";
    let text = format!(
        "bob is now on call until 2027-01-11 09:00 Europe/Berlin, taking over from ann. Open incidents: {id} (triggered). \
         Warning: bob cannot be reached, because no phone or device of theirs gets this room's pages."
    );
    assert_eq!(world.posted_by(&second), Some((text, vec![Fact::Mentioned(AccountId(2))])));
    assert_eq!([world.posted_by(&second), world.posted_by(&first)], [None, None]);
}

#[test]
fn every_cause_of_a_handoff_wakes_the_leader_and_outdates_its_decision() {
    let mut world = rotation();
    for cause in [
        "bob#2|34|#ops|cy||1h",
        "bob#2|34|#ops|cy",
        "cy#5|15|#ops",
        "cy#5|14|#ops",
        "operator|@a|suspend|cy",
        "operator|@b|resume|cy",
        "cy#5|4",
        "ann#1|20|#ops|rotation|",
    ] {
        let outdated = world.handoff_to("2");
        world.say(cause);
        assert!(world.effects.iter().any(|effect| matches!(effect, Effect::PagingTimer { .. })), "{cause}");
        assert_eq!(world.posted_by(&outdated), None, "{cause}");
    }
}

#[test]
fn an_upgrade_is_no_handoff() {
    let mut world = team();
    world.request("ann", "set|#ops|rotation|ann,bob");
    world.state.set_format(Feature::Duties.format());
    assert_eq!(world.posted_by(&world.handoff_to("1")), None);
    let (text, _) = world.posted_by(&world.handoff_to("2")).expect("a message");
    assert!(text.starts_with("bob is now on call, taking over from ann."), "{text}");
}

#[test]
fn a_handoff_is_pushed_to_a_person_who_has_muted_the_room() {
    let mut world = rotation();
    world.add_phone("bob#2", 1);
    world.request("bob", "notify|#ops|nothing");
    let (text, _) = world.posted_by(&world.handoff_to("2")).expect("a message");
    assert_eq!(text, "bob is now on call. No open incidents.");
    let notice = MessageId(world.index);
    world.request("ann", "trigger|#ops|||@bob this mention stays muted");
    let bob = (AccountId(2), &Name::from_stored("bob"));
    let Ok(alerts) = crate::requests::reads::alerts::alerts(&world.state, bob, MessageId(0), MessageId(0));
    assert_eq!(Vec::from_iter(alerts.into_iter().flat_map(|chat| chat.personal)), [notice]);
}

#[test]
fn members_get_24_hours_of_maintenance_however_they_split_them() {
    let mut world = rotation();
    assert_eq!([world.may_hold("bob", "25h"), world.may_hold("bob", "24h")], [false, true]);
    world.wait(23 * HOUR);
    assert!(!world.may_hold("bob", "2h"), "by extending");
    assert!(world.may_hold("bob", "0"));
    world.end_hold();
    assert!(!world.may_hold("bob", "2h"), "by restarting");
    assert!(world.may_hold("bob", "59m"));
    world.wait(HOUR);
    world.end_hold();
    assert!(!world.may_hold("bob", "5m"), "by letting it run out");
    assert!(world.may_hold("ann", "1w"));
    assert_eq!([world.may_hold("bob", "8d"), world.may_hold("bob", "2d")], [false, true]);
    world.wait(72 * HOUR);
    assert!(world.may_hold("bob", "24h"), "after a day without maintenance");
}

#[test]
fn nightly_maintenance_never_adds_up() {
    let mut world = rotation();
    for _ in 0..30 {
        assert!(world.may_hold("bob", "8h"));
        world.wait(24 * HOUR);
    }
}

#[test]
fn a_hold_lets_only_named_pages_through_and_its_end_starts_one_round_for_all() {
    let mut world = rotation();
    let escalated = world.open("trigger|#ops|||old");
    world.log_result(escalated, "1|accepted||");
    let fresh = world.open("trigger|#ops|||new");
    let planned = reads::ConfirmPage {
        room: ROOM,
        account: AccountId(1),
        steps: vec![world.incident(fresh).step()],
        may_be_logged: false,
    };
    let outdated_end = format!("|hold|3|{}", world.duty().hold_version);
    assert!(world.may_hold("bob", "1m"));
    world.say(&outdated_end);
    assert_eq!(world.read(planned), None);
    let named = world.open("trigger|#ops|cy||wake up");
    assert_eq!(world.due_ids(), [named]);
    world.request("ann", &format!("acknowledge|{named}"));
    world.end_hold();
    assert_eq!((world.due_ids(), world.incident(escalated).round), (vec![escalated, fresh], vec![]));
}

#[test]
fn each_named_page_gets_through_a_hold_in_a_full_room() {
    let mut world = rotation();
    assert!(world.may_hold("bob", "1h"));
    for _ in 0..=INCIDENTS_MAX {
        world.open("trigger|#ops|||storm");
    }
    let overflow = world.index;
    let named = ["cy", "ann"].map(|name| world.open(&format!("trigger|#ops|{name}||wake up")));
    assert_eq!(world.due_ids(), named);
    assert_eq!(named.map(|id| world.incident(id).only), [Some(AccountId(5)), Some(AccountId(1))]);
    let ids = world.read(reads::SelectIncidents { account: AccountId(5), scope: crate::pager::IncidentScope::All });
    assert_eq!(ids[INCIDENTS_MAX..], [overflow, named[0]].map(MessageId));
    for _ in world.unresolved()..1_200 {
        world.open("trigger|#ops|cy||again");
    }
    assert_eq!(world.request("bob", "trigger|#ops|cy||again"), "err|TOO_MANY");
    world.request("ann", &format!("acknowledge|{overflow},{}", named[1]));
    world.end_hold();
    assert_eq!([overflow, named[1]].map(|id| world.incident(id).acknowledged_by), [Some(AccountId(1)); 2]);
}

#[test]
fn held_pages_are_overdue_only_if_the_hold_is_not_ended_in_time() {
    let mut world = rotation();
    assert!(world.may_hold("bob", "2h"));
    world.open("trigger|#ops|||disk");
    world.wait(2 * HOUR);
    assert_eq!(world.problems(), []);
    world.wait(HOUR);
    assert!(matches!(world.problems()[..], [PagingProblem::Overdue(_)]));
    world.end_hold();
    assert_eq!(world.problems(), []);
}

#[test]
fn status_names_the_held_rooms_that_its_reader_can_see_and_counts_the_others() {
    let mut world = rotation();
    assert!(world.may_hold("bob", "1h"));
    let until = time_of(world.index + HOUR * 1_000);
    let named = [format!("#ops is in maintenance, so its pages are held until {until}")];
    assert_eq!(world.holds_in_status(&[]), named);
    assert!(world.request("ann", "set|#ops|access|closed").starts_with("ok|"));
    for listed in [&[][..], &["#ops"]] {
        assert_eq!(world.holds_in_status(listed), ["pages are held in 1 room that is not named here"]);
    }
    world.end_hold();
    assert!(world.holds_in_status(&["#ops"]).is_empty());
    assert!(world.request("ann", "set|#ops|hours|00:00-23:59[UTC]").starts_with("ok|"));
    assert_eq!(world.holds_in_status(&["#ops"]), ["paging hours are set in 1 room that is not named here"]);
    for room in 0..120 {
        let name = ["ann", "bob"][room % 2];
        world.request(name, &format!("join|#r{room}"));
        world.request(name, &format!("maintenance|#r{room}|1h"));
    }
    assert_eq!(world.holds_in_status(&[])[10..], ["pages are held in at least 90 rooms that are not named here"]);
    let listed = Vec::from_iter((0..12).map(|room| format!("#r{room}")));
    let lines = world.holds_in_status(&Vec::from_iter(listed.iter().map(String::as_str)));
    assert!(listed.iter().all(|room| lines.iter().any(|line| line.starts_with(&format!("{room} ")))), "{lines:?}");
}

#[test]
fn the_first_handoff_is_posted_if_nobody_was_on_call_at_the_upgrade() {
    let mut world = team();
    world.request("ann", "override|#ops|bob|2026-01-03T00:00Z|1h");
    world.state.set_format(Feature::Duties.format());
    assert_eq!(world.posted_by(&world.handoff_to("")), None);
    let (text, _) = world.posted_by(&world.handoff_to("2")).expect("a message");
    assert!(text.starts_with("bob is now on call."), "{text}");
}

#[test]
fn the_notice_of_a_rerouted_page_says_that_it_is_held() {
    let mut world = rotation();
    assert!(world.may_hold("bob", "1h"));
    let id = world.open("trigger|#ops|cy||wake up");
    world.say("cy#5|15|#ops");
    world.notice();
    world.say(&format!("|reroute|3|{id}:{id}"));
    let text =
        format!("cy has left the room, so incident {id} waits until the hold ends, and then pages whoever is on call.");
    assert_eq!((world.notice(), world.due_ids()), (text, vec![]));
}

#[test]
fn the_notice_of_a_rotation_ties_its_order_to_the_first_shift() {
    let mut world = rotation();
    world.request("ann", "set|#ops|rotation|bob,ann|1w|2025-12-22T09:00[UTC]");
    assert_eq!(
        world.notice(),
        "ann set the rotation to shifts of 1w, counted from a first shift at 2025-12-22T09:00[UTC] with the order bob, ann."
    );
}

#[test]
fn a_minute_of_maintenance_is_forgiven_only_once() {
    let mut world = rotation();
    assert_eq!([world.may_hold("bob", "1441m"), world.may_hold("bob", "2h")], [false, true]);
    world.wait(40);
    assert!(world.may_hold("bob", "0") && world.may_hold("bob", "24h"));
    world.wait(40);
    assert!(!world.may_hold("bob", "24h"));
    world.wait(24 * HOUR);
    assert!(!world.may_hold("bob", "1m"));
}

#[test]
fn a_handoff_names_the_most_urgent_incident_first_since_format_19() {
    for format in [18, 19] {
        let mut world = rotation();
        world.state.set_format(format);
        let mut ids = ["warning", "critical"]
            .map(|severity| world.open(&format!("monitor||||severity={severity}|trigger|#ops||{severity}|x")));
        let (text, _) = world.posted_by(&world.handoff_to("2")).expect("a message");
        let (_, named) = text.split_once("Open incidents:").expect("they are named");
        if format == 19 {
            ids.reverse();
        }
        assert!(ids.map(|id| named.find(&format!(" {id} ")).expect("it is named")).is_sorted(), "{text}");
    }
}

#[test]
fn each_kind_of_hold_waits_for_its_format() {
    for (request, format) in [
        ("maintenance|#ops|1h", 16),
        ("set|#ops|hours|mon 9-17[UTC]", 16),
        ("set|#ops|hours|mon 9-17; sat 10-12[UTC]", 17),
        ("maintenance|#ops|2030-01-01|1h", 17),
        ("set|#ops|hours_for|warnings", 19),
    ] {
        let mut world = rotation();
        world.state.set_format(format - 1);
        assert_eq!(world.request("ann", request), "err|BAD_REQUEST", "{request}");
        world.state.set_format(format);
        world.succeed("ann", request);
    }
}

#[test]
fn a_change_of_the_schedule_stores_only_what_its_format_has() {
    for (format, is_reviewed, has_roster) in [(15, false, false), (16, true, false), (17, true, true)] {
        let mut world = team();
        world.request("ann", "set|#ops|rotation|ann,bob");
        world.state.set_format(format);
        world.say("operator|@a|suspend|bob");
        let Ok(roster) = world.state.announced_roster(ROOM);
        assert_eq!(
            (world.duty().handoff_version == world.index, roster.is_some()),
            (is_reviewed, has_roster),
            "{format}"
        );
        assert!(roster.is_none_or(|roster| roster.absences.is_empty()));
    }
}
