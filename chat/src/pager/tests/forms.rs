//! Which requests and entries about incidents are read, and what earlier formats store of them.

use super::*;
use crate::limits::{INCIDENT_IDS_MAX, MESSAGE_ID_MAX};

#[test]
fn an_entry_with_another_op_or_beyond_a_limit_is_not_read() {
    let ids = |count| Vec::from_iter((1..=count).map(|id| id.to_string())).join(",");
    let [most, too_much] = [MESSAGE_ID_MAX, MESSAGE_ID_MAX + 1].map(|number| number.to_string());
    for (entry, valid, invalid) in [
        ("X||||38|#ops|k", "monitor", "47"),
        ("monitor|X|||38|#ops|k", &most, &too_much),
        ("monitor||||arrival=X.1.1.1.0.0|38|#ops|k", &most, &too_much),
        ("37|X|bob", &most, &too_much),
        ("36|X|1h|flaps", &ids(INCIDENT_IDS_MAX), &ids(INCIDENT_IDS_MAX + 1)),
        ("36|7|X|flaps", "24h", "25h"),
        ("20|#ops|then|X|max", "1", "0"),
        ("20|#ops|then|X|max", "100", "101"),
    ] {
        let is_read = |field| Command::parse(&format!("bob#2|{}", entry.replace('X', field))).is_some();
        assert_eq!([valid, invalid].map(is_read), [true, false], "{entry}");
    }
    assert_eq!(["a|b", "a\u{7}b"].map(Severity::parse), [None, None]);
}

#[test]
fn incidents_takes_an_id_only_for_its_details() {
    for (line, expected) in [
        ("incidents", Some(IncidentScope::All)),
        ("incidents|#ops", Some(IncidentScope::Room(Name::from_stored("#ops")))),
        ("incidents|7|details", Some(IncidentScope::One(MessageId(7)))),
        ("incidents|7", None),
    ] {
        let request = requests::parse(line, true).request;
        assert_eq!(if let Ok(Request::Incidents { scope, .. }) = request { Some(scope) } else { None }, expected);
    }
}

#[test]
fn a_wrong_name_with_a_hash_is_refused_as_a_room() {
    for (line, code) in [("acknowledge|ops", ErrCode::BadRequest), ("acknowledge|#o ps", ErrCode::BadName)] {
        assert_eq!(requests::parse(line, true).request.err().map(|refusal| refusal.code), Some(code), "{line}");
    }
}

#[test]
fn only_an_incident_can_be_answered() {
    let mut world = rotation();
    world.say("bob#2|5|#ops|x");
    assert_eq!(world.request("ann", "acknowledge|8"), "err|NO_SUCH_MESSAGE");
    assert_eq!((world.request("ann", "acknowledge|#ops").as_str(), world.effects.len()), ("ok|counted|0", 0));
}

#[test]
fn format_11_stores_no_record_and_no_severity() {
    let mut world = team();
    let id = world.open("monitor||||severity=critical|trigger|#ops||k|x");
    world.request("ann", &format!("acknowledge|{id}"));
    assert_eq!(world.state.incident_record(MessageId(id)), Ok(None));
    assert_eq!(world.state.incident_archive(MessageId(id)), Ok(IncidentArchive::default()));
}

#[test]
fn format_16_has_no_snooze_across_flaps() {
    let mut world = rotation();
    let id = world.open("trigger|#ops||k|x");
    assert_eq!(world.say(&format!("cy#5|36|{id}|1h|flaps")), "err|BAD_REQUEST");
}

#[test]
fn a_rooms_acknowledgement_leaves_out_later_incidents_since_format_19_and_only_while_it_continues() {
    for (rules, seconds, count) in
        [(Feature::ShortSteps, 0, 42), (Feature::NarrowAnswers, 0, 41), (Feature::NarrowAnswers, 60, 2)]
    {
        let mut world = rotation();
        world.state.set_format(rules.format());
        for _ in 0..41 {
            world.open("trigger|#ops|||disk");
        }
        world.say("ann#1|36|#ops");
        world.open("trigger|#ops|||later");
        world.wait(seconds);
        assert_eq!(world.say("ann#1|36|#ops"), format!("ok|counted|{count}"), "{rules:?}");
    }
}
