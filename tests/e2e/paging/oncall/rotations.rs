//! Who is on call: settings, handoffs, daylight saving time, overrides, and accounts that are skipped.

use super::team::{Team, assert_lines, field, millis, shared_cluster};
use crate::access::accounts::{done, operator};

/// A rotation that begins on a Monday, and so far in the future that overrides in its first weeks are accepted.
const WEEKLY: &str = "rotation|anna,bob,carol|1w|2055-01-04T09:00[Europe/Berlin]";

#[test]
fn settings_are_printed_as_they_were_set_and_announced_to_members() {
    let mut team = Team::new(&[]);
    assert_lines(&team.by("bob").request("oncall|#ops"), &["rotation||||5m|1h", "ok|oncall|#ops|-"]);
    for (setting, printed) in [
        ("escalate|300s", "rotation||||300s|1h"),
        ("ack_timeout|0", "rotation||||300s|0"),
        ("ack_timeout|366d", "rotation||||300s|366d"),
        (
            "rotation|bob,anna|168h|2055-01-04T09:00:30[UTC]",
            "rotation|bob,anna|168h|2055-01-04T09:00:30[UTC]|300s|366d",
        ),
        ("rotation|carol,anna", "rotation|carol,anna|||300s|366d"),
        ("rotation|", "rotation||||300s|366d"),
    ] {
        team.set(setting);
        team.expect_event("oncall|anna", "");
        assert_eq!(team.by("bob").request("33|#ops")[0], printed);
    }
    team.assert_order("", "", "-");
    team.set("rotation|carol,anna");
    team.assert_order("", "carol,anna", "-");
    team.assert_order("2099-01-01", "carol,anna", "-");
}

#[test]
fn each_handoff_moves_the_first_name_to_the_end() {
    let mut team = Team::new(&[WEEKLY]);
    for (time, order, next_change) in [
        ("2001-01-01", "anna,bob,carol", "2055-01-11T08:00:00.000Z"),
        ("2055-01-04T08:00:00Z", "anna,bob,carol", "2055-01-11T08:00:00.000Z"),
        ("2055-01-11T07:59:59.999Z", "anna,bob,carol", "2055-01-11T08:00:00.000Z"),
        ("2055-01-11T08:00:00Z", "bob,carol,anna", "2055-01-18T08:00:00.000Z"),
        ("2055-01-11T08:30:00+01:00", "anna,bob,carol", "2055-01-11T08:00:00.000Z"),
        ("2055-01-11T08:30:00", "bob,carol,anna", "2055-01-18T08:00:00.000Z"),
        ("2055-01-19", "carol,anna,bob", "2055-01-25T08:00:00.000Z"),
        ("2055-01-26", "anna,bob,carol", "2055-02-01T08:00:00.000Z"),
    ] {
        team.assert_order(time, order, next_change);
    }
}

/// In Berlin, the clocks went forward at 01:00 UTC on 30 March 2025, and back at 01:00 UTC on 26 October.
#[test]
fn shifts_of_whole_hours_keep_their_local_time_and_others_their_length() {
    let mut team = Team::new(&[]);
    // The shift, its local start, and the first handoffs in UTC.
    for (shift, start, handoffs) in [
        ("1w", "03-17T09:00", ["03-24T08:00", "03-31T07:00", "04-07T07:00"]),
        ("1w", "10-13T09:00", ["10-20T07:00", "10-27T08:00", "11-03T08:00"]),
        ("1d", "03-28T02:30", ["03-29T01:30", "03-30T01:30", "03-31T00:30"]),
        ("1d", "10-24T02:30", ["10-25T00:30", "10-26T00:30", "10-27T01:30"]),
        ("1d", "03-30T02:30", ["03-31T00:30", "04-01T00:30", "04-02T00:30"]),
        ("8h", "03-29T14:00", ["03-29T21:00", "03-30T04:00", "03-30T12:00"]),
        ("120m", "03-29T23:00", ["03-30T00:00", "03-30T01:00", "03-30T03:00"]),
        ("1h", "10-26T00:00", ["10-25T23:00", "10-26T00:00", "10-26T02:00"]),
        ("90m", "03-30T00:00", ["03-30T00:30", "03-30T02:00", "03-30T03:30"]),
        ("90m", "10-26T02:30", ["10-26T02:00", "10-26T03:30", "10-26T05:00"]),
    ] {
        team.set(&format!("rotation|anna,bob,carol|{shift}|2025-{start}[Europe/Berlin]"));
        let mut time = "2025-01-01".to_owned();
        for (order, handoff) in ["anna,bob,carol", "bob,carol,anna", "carol,anna,bob"].into_iter().zip(handoffs) {
            let handoff = format!("2025-{handoff}:00.000Z");
            team.assert_order(&time, order, &handoff);
            let just_before = jiff::Timestamp::from_millisecond(millis(&handoff) - 1).expect("it is in range");
            team.assert_order(&just_before.to_string(), order, &handoff);
            time = handoff;
        }
    }
    // The handoffs at 02:00, which was skipped, and at 03:00 fall on the same instant.
    team.set("rotation|anna,bob,carol,dave|1h|2025-03-30T00:00[Europe/Berlin]");
    team.assert_order("2025-03-30T00:59:59Z", "bob,carol,dave,anna", "2025-03-30T01:00:00.000Z");
    team.assert_order("2025-03-30T01:00:00Z", "dave,anna,bob,carol", "2025-03-30T02:00:00.000Z");
}

#[test]
fn an_account_that_left_or_is_suspended_moves_no_other_shift() {
    let mut team = Team::new(&[WEEKLY]);
    let assert_weeks = |team: &mut Team, orders: [&str; 3]| {
        for (time, order) in ["2055-01-05", "2055-01-12", "2055-01-19"].into_iter().zip(orders) {
            team.assert_order(time, order, "*");
        }
    };
    team.by("bob").expect("leave|#ops", "ok|leave|#ops");
    assert_weeks(&mut team, ["anna,carol", "carol,anna", "carol,anna"]);
    assert_eq!(field(&team.by("anna").request("oncall|#ops")[0], 1), "anna,bob,carol");
    team.by("bob").expect("join|#ops", "ok|join|#ops|5");
    done(&operator(shared_cluster(), &["suspend", &team.real_name("carol")], ""));
    assert_weeks(&mut team, ["anna,bob", "bob,anna", "anna,bob"]);
    done(&operator(shared_cluster(), &["resume", &team.real_name("carol")], ""));
    assert_weeks(&mut team, ["anna,bob,carol", "bob,carol,anna", "carol,anna,bob"]);
}

#[test]
fn an_override_covers_one_night_for_an_account_outside_the_rotation() {
    let mut team = Team::new(&[WEEKLY]);
    // The keys are those of the example in RFC 8291. The room gets no message, so nothing is pushed.
    let keys = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4|BTBZMqHH6r4Tts7J_aSIgg";
    for (device, name) in ["dave", "carol", "carol"].into_iter().enumerate() {
        let mut phone = team.log_in(shared_cluster(), 1, name);
        phone.expect("ticket", "ok|ticket|*");
        phone.expect(&format!("push|{keys}|https://localhost:1/{name}/{device}"), "ok|push|*");
    }
    team.by("bob").expect("override|#ops|dave|2055-01-12T22:00:00Z|8h", "ok|override|#ops");
    team.expect_event("oncall|bob", "");
    assert_lines(
        &team.by("bob").request("oncall|#ops|2055-01-13"),
        &[
            "rotation|anna,bob,carol|1w|2055-01-04T09:00[Europe/Berlin]|5m|1h",
            "override|dave|2055-01-12T22:00:00.000Z|2055-01-13T06:00:00.000Z",
            "oncall|dave|1",
            "oncall|carol|2",
            "oncall|anna|0",
            "oncall|bob|0",
            "ok|oncall|#ops|2055-01-13T06:00:00.000Z",
        ],
    );
    team.assert_order("2055-01-12T21:59:59.999Z", "bob,carol,anna", "2055-01-12T22:00:00.000Z");
    team.assert_order("2055-01-12T22:00:00Z", "dave,carol,anna,bob", "2055-01-13T06:00:00.000Z");
    team.assert_order("2055-01-13T06:00:00Z", "bob,carol,anna", "2055-01-18T08:00:00.000Z");
    let after = team.by("bob").request("oncall|#ops|2055-01-13T06:00:00Z");
    assert!(!after.iter().any(|line| line.starts_with("override|")), "{after:?}");
}

#[test]
fn only_the_newest_of_overlapping_overrides_applies() {
    let mut team = Team::new(&["rotation|anna,bob,carol"]);
    for period in
        ["dave|2055-01-03|2055-01-05", "carol|2055-01-01|2055-01-04", "dave|2055-02-01|1d", "anna|2055-03-01|1d"]
    {
        team.by("alerts").expect(&format!("34|#ops|{period}"), "ok|override|#ops");
        team.expect_event("oncall|alerts", "");
    }
    team.assert_order("2055-01-02", "carol,bob,anna", "2055-01-03T00:00:00.000Z");
    team.assert_order("2055-01-03", "carol,bob,anna", "2055-01-04T00:00:00.000Z");
    team.assert_order("2055-01-04", "dave,bob,carol,anna", "2055-01-05T00:00:00.000Z");
    team.assert_order("2055-03-01", "anna,bob,carol", "2055-03-02T00:00:00.000Z");

    team.by("bob").expect("override|#ops|dave", "ok|override|#ops");
    team.expect_event("oncall|bob", "");
    team.assert_order("2055-01-04", "anna,bob,carol", "2055-03-01T00:00:00.000Z");
    team.by("carol").expect("leave|#ops", "ok|leave|#ops");
    team.assert_order("2055-01-02", "anna,bob", "*");
}

#[test]
fn an_override_without_a_start_begins_now_and_needs_no_rotation() {
    let mut team = Team::new(&["escalate|1h"]);
    team.by("bob").expect("override|#ops|dave||8h", "ok|override|#ops");
    let now = team.expect_event("oncall|bob", "");
    let reply = team.by("bob").request("oncall|#ops");
    assert_lines(&reply, &["rotation||||1h|1h", "override|dave|*|*", "oncall|dave|0", "ok|oncall|#ops|*"]);
    assert_eq!(millis(field(&reply[1], 2)), now);
    assert_eq!(millis(field(&reply[1], 3)), now + 8 * 3_600_000);
    assert_eq!(field(&reply[3], 3), field(&reply[1], 3));
    let id = team.trigger("||disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|dave", &id);
}

#[test]
fn a_lead_and_a_manager_follow_the_person_on_call_on_working_days() {
    let mut team = Team::new(&["rotation|anna,bob|1d mon-fri|2055-01-04T09:00[Europe/Berlin]"]);
    team.add_account(shared_cluster(), "erin").expect("join|#dev", "ok|join|#dev|1");
    let lines = ["join|#dev|carol", "set|#dev|rotation|carol,erin|1w|2055-01-04T12:00[UTC]"];
    team.by("erin").request_all(lines.map(str::to_owned));
    team.set("then|1|#dev,dave");
    team.set("hours|mon-fri 9-17[UTC]");
    team.assert_order("2055-01-07T12:00:00Z", "bob,carol,dave,anna", "2055-01-08T08:00:00.000Z");
    team.assert_order("2055-01-10", "anna,carol,dave,bob", "2055-01-11T08:00:00.000Z");
    team.assert_order("2055-01-11T09:00:00Z", "bob,carol,dave,anna", "2055-01-11T12:00:00.000Z");
    team.assert_order("2055-01-11T12:00:00Z", "bob,dave,anna", "2055-01-12T08:00:00.000Z");
    let reply = team.by("bob").request("oncall|#ops");
    for line in [
        "rotation|anna,bob|1d mon-fri|2055-01-04T09:00[Europe/Berlin]|5m|1h",
        "then|1|#dev,dave",
        "skipped|#dev|erin|no_member",
    ] {
        assert!(reply.iter().any(|shown| shown == line), "{line} is not in {reply:#?}");
    }
    let duties = team.by("bob").request("schedule|#ops");
    assert_lines(&duties[..2], &["duty|anna|carol|*|2055-01-05T08:00:00.000Z", "held|*|*"]);
    assert_lines(&team.by("carol").request("schedule")[..1], &["own_duty|#ops|backup|*|*"]);
    assert_lines(&team.by("erin").request("schedule|rooms"), &["paging_room|#dev", "ok|schedule||1"]);
}
