//! What a room does at its limits of incidents and of keys.

use std::sync::LazyLock;

use super::*;
use crate::limits::ORDERED_ALERTS_MAX;
use crate::pager::incidents::listing;
use crate::pager::incidents::records::alert_id;

/// The first incident of a [`full`] room.
const OLDEST: u64 = 8;

/// Returns a full room. Its oldest incident has the key `k`.
fn full(rules: Feature) -> World {
    static FULL: LazyLock<World> = LazyLock::new(|| {
        let mut world = rotation();
        world.open("trigger|#ops||k|first");
        for _ in 1..INCIDENTS_MAX {
            world.say("bob#2|35|#ops||||disk");
        }
        world
    });
    let mut world = FULL.clone();
    world.state.set_format(rules.format());
    world
}

#[test]
fn an_overflow_incident_that_has_given_up_pages_again_even_for_a_named_person() {
    let mut world = full(Feature::OneScale);
    let id = world.open("trigger|#ops|||more");
    for _ in 0..INCIDENT_STEPS_MAX {
        world.page(id, 1);
    }
    assert_eq!(world.request("bob", "trigger|#ops|ann||for ann"), format!("ok|triggered|{id}|changed"));
    assert_eq!(world.incident(id).timer.map(|timer| timer.millis), Some(0));
}

#[test]
fn the_overflow_incident_shows_its_newest_alert_unless_an_unanswered_one_is_more_severe() {
    let [critical, warning] = ["severity=critical|", "severity=warning|"];
    let alerts = "alerts=18:firing=\ttitle=old\t|";
    let both = &*format!("{critical}{alerts}");
    for (rules, first, is_answered, second, severity, title) in [
        (Feature::OneScale, "", false, "", "", "new"),
        (Feature::OneScale, alerts, false, "", "", "new"),
        (Feature::OneScale, critical, false, critical, "critical", "new"),
        (Feature::OneScale, both, false, warning, "critical", "old"),
        (Feature::OneScale, both, true, "", "", "new"),
        (Feature::OneScale, both, true, warning, "warning", "new"),
        (Feature::OverflowIncidents, critical, false, warning, "warning", "new"),
    ] {
        let mut world = full(rules);
        let id = world.open(&format!("monitor||||{first}trigger|#ops|||old"));
        if is_answered {
            world.request("ann", &format!("acknowledge|{id}"));
        }
        world.request("bob", &format!("monitor||||{second}trigger|#ops|||new"));
        let card = world.card(1, id);
        assert_eq!(card.split('|').nth(5), Some(severity), "{card}");
        assert!(card.ends_with(&format!(": {title}\n")) && !card.contains("person"), "{card}");
    }
}

#[test]
fn the_repeat_of_a_trigger_that_has_overflowed_is_no_copy_for_its_keys_last_incident() {
    let mut world = full(Feature::OneScale);
    world.request("ann", &format!("resolve|{OLDEST}"));
    world.open("trigger|#ops|||disk");
    let trigger = "monitor|7|||hook|trigger|#ops||k|again";
    let id = world.open(trigger);
    assert_eq!(world.request("bob", trigger), format!("ok|triggered|{id}|same"));
}

#[test]
fn a_list_has_the_overflow_incident_once_and_later_pages_to_the_reader_only_from_held_rooms() {
    let mut world = full(Feature::OneScale);
    let overflow = world.open("trigger|#ops|||more");
    world.request("ann", &format!("resolve|{OLDEST}"));
    world.say("bob#2|14|#dev");
    world.open("trigger|#dev|bob||test");
    let ids = listing::ids(&world.state, AccountId(2), &IncidentScope::All).unwrap_or_default();
    assert_eq!((ids.len(), ids.last()), (INCIDENTS_MAX, Some(&MessageId(overflow))));
}

#[test]
fn before_format_16_a_full_room_refuses_only_a_failure_that_needs_a_new_incident() {
    let mut world = full(Feature::Paging);
    world.request("ann", &format!("resolve|{OLDEST}"));
    for request in ["down|fail", "down|fail", "up", "up"] {
        assert!(world.request("bob", &format!("heartbeat|#ops|{request}")).starts_with("ok|"), "{request}");
    }
    let failure = Command::parse("bob#2|40|#ops|up|fail||x").expect("a command");
    assert_eq!(predict_outcome(&world.state, &Quota::NONE, &failure), Ok(Some(Outcome::refused(ErrCode::TooMany))));
}

#[test]
fn format_16_does_not_track_the_growth_of_an_overflow_incident() {
    let mut world = full(Feature::OverflowIncidents);
    let id = world.open("trigger|#ops|||old");
    world.request("bob", "trigger|#ops|||new");
    assert_eq!(world.state.alert_tracking(MessageId(id)), Ok(AlertTracking::default()));
}

#[test]
fn a_room_forgets_its_oldest_key() {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    let [oldest, next] = ["k0", "k1"].map(|key| alert_id(AccountId(2), key));
    for key in 0..ORDERED_ALERTS_MAX {
        world.index += 1;
        let key = alert_id(AccountId(2), &format!("k{key}"));
        let Ok(()) = world.state.set_row(ROOM, &key, world.index, &KeyHistory::default());
    }
    world.open("trigger|#ops||new|disk");
    let is_known = |key| world.state.row::<KeyHistory>(ROOM, &key).is_ok_and(|row| row.is_some());
    assert_eq!([oldest, next].map(is_known), [false, true]);
}
