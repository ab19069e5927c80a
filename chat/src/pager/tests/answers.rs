//! Taps on large pages, late answers, snoozes across flaps, and handing an incident over.

use super::alerts::in_format_17;
use crate::pager::{PageRecord, PhoneEntry, PhonePage};

use super::*;

fn in_format_18() -> World {
    let mut world = rotation();
    world.state.set_format(Feature::ThreeRules.format());
    world
}

impl World {
    /// Lets the alert resolve itself and fire again, and the leader look for a snooze. Returns the new incident.
    fn flap_with(&mut self, hosts: &[u64]) -> u64 {
        self.request("bob", "resolve|#ops|k");
        let id = self.hosts_down(hosts);
        self.say(&format!("|snoozed|3|{id}:{id}"));
        id
    }
}

#[test]
fn a_tap_on_a_large_page_needs_its_record() {
    let mut world = in_format_17();
    world.change_phone("add");
    let mut ids = Vec::from_iter((0..41).map(|_| world.open("trigger|#ops|||disk")));
    let between = ids.remove(20);
    let range = world.phone_page(&ids);
    let record = PageRecord::of_incidents(ROOM, ids.into_iter().map(MessageId).collect(), range.expires);
    let page = PhonePage { record: Some(record.digest), ..range.clone() };
    assert_eq!([world.tap(&range), world.tap(&page)], ["ok|counted|0"; 2]);
    world.say(&Command::Phone(Box::new(PhoneEntry::Covers(record))).to_string());
    assert_eq!(world.tap(&page), "ok|counted|40");
    assert!(!world.is_acknowledged(between));
}

#[test]
fn a_tap_is_used_up_even_if_it_had_no_effect() {
    let mut world = in_format_17();
    world.change_phone("add");
    let id = world.hosts_down(&[1]);
    let page = world.phone_page(&[id]);
    world.request("bob", &format!("escalate|{id}|ann"));
    assert_eq!(world.tap(&page), "ok|counted|0");
    world.log_result(id, "1|accepted|listed|");
    assert_eq!(world.tap(&page), "ok|counted|0");
}

#[test]
fn a_late_answer_takes_back_the_round_of_the_next_flap_without_acknowledging_it() {
    let mut world = in_format_17();
    let mut previous = 0;
    for _ in 0..2 {
        previous = world.flap_with(&[1]);
        world.log_result(previous, "1|accepted|listed|");
        world.wait(200);
    }
    let id = world.flap_with(&[1]);
    assert_eq!(world.incident(id).round, [AccountId(1)]);
    assert_eq!(world.request("ann", &format!("acknowledge|{previous}")), "ok|counted|0");
    assert!(world.incident(id).round.is_empty() && !world.is_acknowledged(id));
}

#[test]
fn a_snooze_acknowledges_later_flaps_until_something_ends_it() {
    let endings: [fn(&mut World, u64); 7] = [
        |world, _| world.wait(4 * 3_600),
        |world, id| _ = world.request("bob", &format!("acknowledge|{id}|0|flaps")),
        |world, id| _ = world.request("bob", &format!("escalate|{id}")),
        |world, _| _ = world.hosts_down(&[1, 2]),
        |world, _| _ = world.say("cy#5|15|#ops"),
        |world, _| _ = world.say("cy#5|4"),
        |world, _| _ = world.say("operator|@k|suspend|cy"),
    ];
    for (at, end) in endings.iter().enumerate() {
        let mut world = in_format_17();
        let first = world.hosts_down(&[1]);
        world.request("bob", "resolve|#ops|k");
        assert_eq!(world.say(&format!("cy#5|36|{first}|4h|flaps")), "ok|counted|1");
        let until = Millis(time_of(world.index).0 + 4 * 3_600_000);
        assert!(world.notice().starts_with(&format!("cy snoozed the alert of incident {first} across flaps")));
        world.wait(2 * 3_600);
        world.flap_with(&[1]);
        let id = world.flap_with(&[1]);
        assert_eq!(
            (world.incident(id).acknowledged_by, world.incident(id).timer.map(Timer::due)),
            (Some(AccountId(5)), Some(until))
        );
        end(&mut world, id);
        let id = world.flap_with(&[1]);
        assert!(!world.is_acknowledged(id), "ending {at}");
    }
}

#[test]
fn only_a_member_snoozes_across_flaps() {
    let mut world = in_format_18();
    let first = world.hosts_down(&[1]);
    world.say("cy#5|15|#ops");
    assert_eq!(world.say(&format!("cy#5|36|{first}|4h|flaps")), "err|NOT_A_MEMBER");
    assert_eq!(world.say(&format!("cy#5|36|{first},999|4h|flaps")), "ok|counted|0");
    assert!(!world.is_acknowledged(first));
}

#[test]
fn an_expired_snooze_does_not_make_the_alerts_of_the_next_flap_look_new() {
    let summaries = ["1h", "1h|flaps"].map(|snooze| {
        let mut world = in_format_18();
        let first = world.hosts_down(&[1]);
        world.request("ann", &format!("acknowledge|{first}|{snooze}"));
        world.wait(2 * 3_600);
        world.flap_with(&[1, 2]);
        world.summary().lines[0].title.clone()
    });
    assert_eq!(summaries[0], summaries[1]);
}

#[test]
fn a_snooze_covers_no_other_alert_and_no_more_than_a_day() {
    let mut world = in_format_17();
    let first = world.hosts_down(&[1]);
    let snooze = format!("acknowledge|{first}|1d|flaps");
    world.request("ann", &snooze);
    let id = world.flap_with(&[1, 2]);
    assert!(world.notice().ends_with(&format!("Incident {id} has a new alert, so its snooze across flaps has ended.")));
    assert_eq!(world.request("ann", &snooze), "ok|counted|0");
    assert_eq!(world.summary().lines[0].title, "HostDown (h2)");
    assert!(requests::parse("acknowledge|7|25h|flaps", true).request.is_err());
}

#[test]
fn an_alert_that_was_handed_over_returns_to_the_order_but_a_personal_page_does_not() {
    for (name, afterwards) in [("", None), ("ann", Some(AccountId(5)))] {
        let mut world = in_format_17();
        let id = world.open(&format!("trigger|#ops|{name}||disk"));
        world.request("ann", &format!("acknowledge|{id}"));
        assert_eq!(world.request("ann", &format!("escalate|{id}|cy")), "ok|counted|1");
        assert_eq!((world.incident(id).only, world.is_acknowledged(id)), (Some(AccountId(5)), false));
        world.log_result(id, "5|accepted|listed|");
        assert_eq!(world.incident(id).only, afterwards);
        world.say("operator|@k|suspend|cy");
        assert_eq!(world.request("ann", &format!("escalate|{id}|cy")), "err|FORBIDDEN");
    }
}

#[test]
fn a_snooze_covers_what_the_named_incident_had_and_only_its_cards_show_it() {
    let mut world = in_format_18();
    let first = world.hosts_down(&[1]);
    let second = world.flap_with(&[2]);
    assert_eq!(world.request("bob", &format!("acknowledge|{first}|4h|flaps")), "ok|counted|1");
    assert!(!world.is_acknowledged(second));
    assert_eq!([first, second].map(|id| world.card(1, id).contains("card_snooze|bob|")), [true, false]);
    let third = world.flap_with(&[1]);
    assert!(world.is_acknowledged(third));
}

#[test]
fn the_person_on_call_is_told_of_a_snooze_by_somebody_else() {
    for (name, is_told) in [("bob", true), ("ann", false)] {
        let mut world = in_format_18();
        let Ok(duty) = world.state.duty(ROOM);
        let Ok(()) = world.state.set_duty(ROOM, &Duty { on_call: Some(AccountId(1)), ..duty });
        let id = world.hosts_down(&[1]);
        world.request(name, &format!("acknowledge|{id}|4h|flaps"));
        assert!(world.notice().starts_with(&format!("{name} snoozed")));
        let Ok(facts) = world.state.facts(MessageId(world.index));
        assert_eq!(facts.non_reactions().contains(&Fact::Mentioned(AccountId(1))), is_told, "{name}");
    }
}

#[test]
fn an_incident_that_two_snoozes_cover_together_is_quiet_until_the_first_ends() {
    let mut world = in_format_18();
    let [first, second] = [world.hosts_down(&[1]), world.flap_with(&[2])];
    world.request("bob", &format!("acknowledge|{first}|1h|flaps"));
    let until = time_of(world.index + 3_600_000);
    let both = world.flap_with(&[1, 2]);
    world.request("bob", &format!("acknowledge|{second}|4h|flaps"));
    assert_eq!((world.is_acknowledged(both), world.incident(both).timer.map(Timer::due)), (true, Some(until)));
}
