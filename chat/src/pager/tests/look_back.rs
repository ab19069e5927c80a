//! Requests for several incidents, severities, and the look back.

use super::*;
use crate::Feature;
use crate::pager::LookBackAnswer;

impl World {
    /// Answers a request of ann, in pages of two incidents.
    fn look_back(&self, line: &str) -> LookBackAnswer {
        let Ok(Request::LookBack(wanted)) = requests::parse(line, true).request else { panic!("{line}") };
        self.read(reads::PrintLookBack { account: AccountId(1), wanted, limit: 2, bytes_max: usize::MAX })
    }

    fn timeline(&self, id: u64) -> (String, (u64, u64, bool)) {
        match self.look_back(&format!("incidents|{id}|timeline")) {
            LookBackAnswer::Timeline { lines, count, omitted, is_complete } => {
                (String::from_utf8_lossy(&lines).into_owned(), (count, omitted, is_complete))
            }
            other => panic!("{other:?}"),
        }
    }

    /// Returns the ids on all pages of a period.
    fn resolved_between(&self, from: u64, until: u64) -> Vec<u64> {
        let mut ids = Vec::new();
        let mut end = Some(Millis(until).to_string());
        while let Some(until) = end {
            let answer = self.look_back(&format!("incidents|#ops|resolved|{}|{until}", Millis(from)));
            let LookBackAnswer::Resolved { lines, next, .. } = answer else { panic!("{answer:?}") };
            ids.extend(
                String::from_utf8_lossy(&lines).lines().filter_map(|line| line.split('|').nth(1)?.parse::<u64>().ok()),
            );
            end = next.map(|next| next.to_string());
        }
        ids
    }

    fn time_of(&self, id: u64) -> u64 {
        let Ok(message) = self.state.message_in_mailbox(ROOM, MessageId(id));
        message.expect("it is stored").time.0
    }
}

#[test]
fn a_list_of_ids_changes_only_those_incidents_that_the_account_may_change() {
    let mut world = rotation();
    world.say("bob#2|14|#db");
    let [one, foreign, two, other] =
        ["#ops", "#db", "#ops", "#ops"].map(|room| world.open(&format!("trigger|{room}|||down")));
    let ids = format!("{two},{foreign},{one},{one},1,999");
    assert_eq!(world.request("ann", &format!("acknowledge|{ids}|2h")), "ok|counted|2");
    assert_eq!(world.room_events(), ["acknowledged ann"; 2]);
    let timers = [one, two, foreign, other].map(|id| world.incident(id).timer.map(|timer| timer.millis));
    assert_eq!(timers, [7_200_000, 7_200_000, 0, 0].map(Some));
    assert_eq!(world.request("bob", &format!("resolve|{ids}")), "ok|counted|3");
    assert_eq!(world.unresolved(), 1);
}

#[test]
fn malformed_lists_and_periods_are_refused() {
    let code = |line: &str| requests::parse(line, true).request.err().map(|refusal| refusal.code);
    let list = |count: u64| format!("resolve|{}", Vec::from_iter((1..=count).map(|id| id.to_string())).join(","));
    assert_eq!([code(&list(100)), code(&list(101))], [None, Some(crate::ErrCode::TooMany)]);
    for line in [
        "resolve|1,",
        "acknowledge|1,x",
        "incidents|#ops|timeline",
        "incidents|#ops|resolved|2027-01-02",
        "incidents|#ops|resolved|2027-01-02|2027-01-01",
    ] {
        assert_eq!(code(line), Some(crate::ErrCode::BadRequest), "{line}");
    }
}

#[test]
fn a_period_lists_its_resolved_incidents_until_they_are_erased() {
    let mut world = rotation();
    let ids = [(); 7].map(|()| world.open("trigger|#ops|||down"));
    for id in ids.iter().filter(|id| **id != ids[3]) {
        world.request("ann", &format!("resolve|{id}"));
    }
    let (from, until) = (world.time_of(ids[1]), world.time_of(ids[6]));
    assert_eq!(world.resolved_between(from, until), [5, 4, 2, 1].map(|at| ids[at]));
    world.request("bob", &format!("unsend|{}", ids[4]));
    assert_eq!(world.resolved_between(from, until), [5, 2, 1].map(|at| ids[at]));
}

#[test]
fn hundreds_of_pages_do_not_displace_an_acknowledgement() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|||down");
    for name in ["ann", "bob"] {
        for _ in 0..250 {
            world.log_result(id, "1|accepted||");
        }
        world.request(name, &format!("acknowledge|{id}"));
        world.request(name, &format!("escalate|{id}"));
    }
    let (lines, counts) = world.timeline(id);
    assert_eq!(counts, (122, 505 - 122, true));
    assert_eq!(lines.split('|').nth(7), Some("ann"), "the summary has the first acknowledgement");
    assert!(lines.contains("|acknowledged|ann|") && lines.contains("|acknowledged|bob|"));
}

#[test]
fn a_timeline_says_when_an_earlier_format_may_have_dropped_events() {
    let mut world = team();
    let [short, long] = [(); 2].map(|()| world.open("trigger|#ops|||down"));
    for _ in 0..30 {
        world.page(long, 1);
    }
    world.state.set_format(Feature::IncidentArchives.format());
    world.request("ann", &format!("resolve|{short},{long}"));
    assert_eq!([short, long].map(|id| world.timeline(id).1), [(2, 0, true), (22, 0, false)]);
}

#[test]
fn a_repeat_changes_the_severity_but_a_late_copy_does_not() {
    let mut world = rotation();
    let first = "monitor|1|||severity=warning|trigger|#ops||k|down";
    let id = world.open(first);
    world.request("bob", "monitor|2|||severity=critical|trigger|#ops||k|down");
    assert_eq!(world.room_events(), ["severity bob"]);
    world.request("bob", first);
    assert!(world.timeline(id).0.contains("|#ops|critical|4|"));
}

#[test]
fn a_room_that_has_never_paged_waits_for_no_upgrade() {
    let empty = LookBackAnswer::Resolved { lines: bytes::Bytes::new(), count: 0, next: None };
    assert_eq!(team().look_back("incidents|#ops|resolved|1970-01-01|2100-01-01"), empty);
}
