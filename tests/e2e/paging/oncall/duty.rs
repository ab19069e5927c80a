//! Handoffs, previews of rotations, and holds.
//!
//! Holds: Each change of the person on call is announced once.

use drill::wait_until;
use jiff::{SignedDuration, Timestamp};

use super::team::{Team, assert_lines, field, shared_cluster, start_cluster};
use super::visibility::await_check;
use crate::support::harness::{PATIENCE, says, together};

/// Returns the names that the room's history has announced as being on call, after the first.
fn announced(team: &mut Team) -> Vec<String> {
    let messages = team.messages();
    let lines =
        messages.iter().filter_map(|message| message.strip_prefix("@pager|")).flat_map(|text| text.split('\u{2028}'));
    lines.filter_map(|line| Some(line.split_once(" is now on call")?.0.to_owned())).collect()
}

#[track_caller]
fn await_announced(team: &mut Team, names: &[&str]) {
    let found = wait_until("the handoff is announced", PATIENCE, || {
        Some(announced(team)).filter(|all| all.len() >= names.len())
    });
    assert_eq!(found.expect("it is announced"), names);
}

/// Returns the local time in UTC that is this many hours from now.
fn in_hours(hours: i64, format: &str) -> String {
    (Timestamp::now() + SignedDuration::from_hours(hours)).strftime(format).to_string()
}

#[test]
fn each_cause_of_a_handoff_is_announced() {
    let mut team = Team::new(&["rotation|bob,carol"]);
    let mut names = Vec::new();
    for (by, request, next) in [
        ("carol", "override|#ops|dave||1h30m", "dave"),
        ("carol", "override|#ops|dave", "bob"),
        ("bob", "leave|#ops", "carol"),
        ("bob", "join|#ops", "bob"),
    ] {
        team.by(by).expect(request, "ok|*");
        names.push(next);
        await_announced(&mut team, &names);
    }
    for (command, next) in [("suspend", "carol"), ("resume", "bob")] {
        says(shared_cluster(), 0, &["account", command, &team.real_name("bob")]);
        names.push(next);
        await_announced(&mut team, &names);
    }
    let told = team.messages().concat();
    for change in ["carol added an override for dave", "carol removed the overrides of dave"] {
        assert!(told.contains(change), "{told}");
    }
}

#[test]
#[ignore = "slow"]
fn a_new_leader_ends_a_hold_and_an_override_once() {
    let _turn = together();
    let mut cluster = start_cluster(3);
    let mut team = Team::on(&cluster, &["rotation|bob,carol", "escalate|1h"]);
    team.by("dave").expect("maintenance|#ops|1h", "ok|maintenance|#ops");
    let first = team.trigger("||disk");
    team.trigger("||memory");
    team.by("dave").expect("override|#ops|dave||5s", "ok|override|#ops");
    await_announced(&mut team, &["dave"]);
    team.by("dave").expect("maintenance|#ops|5s", "ok|maintenance|#ops");
    let leader = cluster.await_leader().expect("a leader");
    cluster.kill(leader).expect("it runs");
    team.reconnect(&cluster, cluster.await_leader().expect("a new leader"));
    let page = wait_until("the hold ends", PATIENCE, || team.pages().into_iter().next()).expect("a page");
    assert_lines(&[page], &[format!("bob|#ops|{first}|2|*|disk")]);
    await_announced(&mut team, &["dave", "bob"]);
}

#[test]
fn both_kinds_of_hold_show_in_status_and_end_with_one_page() {
    let _turn = together();
    let later = format!("set|#ops|hours|{}-{}[UTC]", in_hours(2, "%H"), in_hours(3, "%H"));
    for (start, end, reason, status) in [
        ("maintenance|#ops|2h", "maintenance|#ops|0", "maintenance", "is in maintenance"),
        (&later, "set|#ops|hours|", "hours", "is outside its paging hours"),
    ] {
        let cluster = start_cluster(3);
        let mut team = Team::on(&cluster, &["rotation|bob,carol", "escalate|1h"]);
        team.by("anna").expect(start, "ok|*");
        team.await_pushed("event|#ops|*|oncall|anna|");
        let ids = ["||disk", "||memory", "||brief"].map(|alert| team.trigger(alert));
        team.by("dave").expect(&format!("resolve|{}", ids[2]), "ok|resolve|1");
        let named = team.trigger("dave||call me");
        team.await_pushed(&format!("event|#ops|*|paged|dave|{named}"));
        await_check(&cluster, 0, status);
        assert!(team.by("bob").request("oncall|#ops").iter().any(|line| line.starts_with(&format!("hold|{reason}|"))));
        assert_eq!(team.pages().len(), 1);

        team.by("anna").expect(end, "ok|*");
        team.await_pushed(&format!("event|#ops|*|paged|bob|{}", ids[1]));
        assert_lines(&team.pages()[1..], &[format!("bob|#ops|{}|2|*|disk", ids[0])]);
    }
}

#[test]
fn holds_are_refused_without_the_right_or_a_known_zone() {
    let mut team = Team::new(&[]);
    team.by("bob").expect("maintenance|#ops|25h", "err|FORBIDDEN|*");
    team.by("bob").expect("set|#ops|hours|mon-fri 9-17[UTC]", "err|FORBIDDEN|*");
    team.by("anna").expect("set|#ops|hours|mon-fri 9-17[Mars/Olympus]", "err|BAD_REQUEST|*");
    team.by("anna").expect("maintenance|#ops|", "err|BAD_REQUEST|*");
    let outsider = team.add_account(shared_cluster(), "erin");
    for request in ["maintenance|#ops|1h", "shifts|#ops"] {
        outsider.expect(request, "err|NOT_A_MEMBER|*");
    }
}

#[test]
fn saving_a_preview_keeps_the_current_shift() {
    // The seventh week is in progress.
    let timing = format!("1w|{}[Europe/Berlin]", in_hours(-44 * 24, "%Y-%m-%dT%H:%M"));
    let mut team = Team::new(&[&format!("rotation|anna,bob,carol|{timing}")]);
    let before = team.by("bob").request("shifts|#ops|4");
    let preview = team.by("bob").request(&format!("shifts|#ops|4|{},dave|{timing}", field(&before[1], 1)));
    assert_eq!([field(&preview[0], 1), field(&preview[1], 1)], ["carol,dave,anna,bob", "anna,bob,carol,dave"]);
    assert_eq!((&preview[2..5], field(&preview[5], 1)), (&before[2..5], "dave"));
    team.set(&format!("rotation|{}|{timing}", field(&preview[0], 1)));
    assert_eq!(team.by("bob").request("shifts|#ops|4"), preview);
}

#[test]
#[ignore = "slow"]
fn each_of_many_rooms_is_told_of_an_absence_although_the_leader_is_killed() {
    const ROOMS: usize = 160;
    let mut cluster = start_cluster(3);
    let mut team = Team::on(&cluster, &[]);
    team.by("bob").request_all((0..ROOMS).flat_map(|n| [format!("join|#r{n}"), format!("set|#r{n}|rotation|bob")]));
    let leader = cluster.await_leader().expect("a leader");
    team.by("bob").expect("absence||1d", "ok|absence|*");
    cluster.kill(leader).expect("it runs");
    let mut bob = team.log_in(&cluster, cluster.running()[0], "bob");
    for n in 0..ROOMS {
        let count = || {
            let count = bob.request(&format!("history|#r{n}")).concat().matches("is absent from").count();
            (count > 0).then_some(count)
        };
        assert_eq!(wait_until("the room is told", PATIENCE, count).expect("it is"), 1);
    }
}
