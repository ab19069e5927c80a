//! The one scale of urgency, in everything that depends on it. [`super::story`] explains the steps.

use super::story::Story;
use crate::pager::SenderKind::{Hook, Plain};
use crate::pager::phones::due_notices::text_for_phone;

use super::*;

/// Severities with their places on the scale. The empty word stands for none.
const WORDS: [(&str, u8); 9] = [
    ("info", 1),
    ("low", 1),
    ("warning", 2),
    ("", 3),
    ("urgent", 3),
    ("down", 3),
    ("error", 4),
    ("critical", 5),
    ("fatal", 5),
];
const UNRATED: u8 = 3;
const CRITICAL: u8 = 5;

fn story(steps: &str) -> Story {
    let mut story = Story::new(Plain, Feature::OneScale);
    story.play(steps);
    story
}

fn trigger(word: &str, key: &str) -> String {
    let severity = if word.is_empty() { String::new() } else { format!("severity={word}|") };
    format!("monitor||||{severity}trigger|#ops||{key}|about {key}")
}

fn fire(word: &str) -> String {
    format!("fire {word}").trim_end().to_owned()
}

impl Story {
    /// Logs that the open incident's step has paged this account.
    fn page(&mut self, account: u64) {
        let Incident { id, version, .. } = self.open().expect("an incident");
        let urgency = self.world.summary().urgency;
        self.play(&format!("|page-result|3|{account}|accepted|listed|||{urgency}|{id}:{version}"));
    }

    fn hold(&mut self, reason: &str) {
        let version = self.work().schedule.duty.hold_version;
        let hold = if reason.is_empty() { String::new() } else { format!("|{reason}|{}", i64::MAX) };
        self.play(&format!("|hold|3|{version}{hold}"));
    }

    fn at_night(hours_for: &str) -> Self {
        let mut story = story(&format!("ann#1|20|#ops|hours_for|{hours_for}"));
        story.hold("hours");
        story
    }

    fn problems(&self) -> (Vec<PagingProblem>, Team) {
        let query = reads::ReadReadiness { rooms: vec![Name::from_stored("#ops")], now: time_of(self.world.index) };
        let room = self.world.read(query).0.remove(0);
        (room.problems, room.team.expect("it exists"))
    }
}

#[test]
fn every_pair_of_words_has_the_same_order_in_a_snooze_a_pause_paging_hours_and_a_list() {
    for ((first, before), (second, after)) in WORDS.into_iter().flat_map(|first| WORDS.map(|second| (first, second))) {
        let case = format!("{first:?}, then {second:?}");
        let is_more_urgent = after > before;
        let is_unknown_word = after == UNRATED && !second.is_empty();
        let may_be_worse =
            first != second && (after == UNRATED && before == UNRATED || is_unknown_word && before < CRITICAL);
        let snoozed = if is_more_urgent || may_be_worse { "pages" } else { "quiet" };
        let [one, other] = [first, second].map(fire);
        story(&format!("{one}, ack, {other}, {snoozed}"));
        story(&format!("{one}, flaps, ok, {other}, {snoozed}"));

        let mut paged = story(&one);
        paged.page(1);
        let id = MessageId(paged.world.open(&trigger(second, "other")));
        let DueWork { pauses, urgencies, .. } = paged.work();
        assert_eq!(pauses[0].holds_until(urgencies[&id], 60_000).is_none(), is_more_urgent, "{case}");

        let mut unanswered = story(&one);
        unanswered.page(1);
        unanswered.play(&other);
        assert_eq!(unanswered.state() == "pages", is_more_urgent, "{case}");

        let mut night = Story::at_night("warnings");
        for (step, place) in [(&one, before), (&other, after)] {
            night.play(step);
            assert_eq!(night.state() == "pages", place >= UNRATED, "{case}");
        }

        let mut world = story("wait 0").world;
        let ids = [(first, "a"), (second, "b")].map(|(word, key)| world.open(&trigger(word, key)));
        let lead = ids[usize::from(is_more_urgent)];
        assert_eq!(world.summary().lead.0, lead, "{case}");
        assert!(world.hand_off().contains(&format!("Open incidents: {lead} ")), "{case}");
    }
}

impl World {
    fn hand_off(&mut self) -> String {
        let Ok(duty) = self.state.duty(ROOM);
        self.say(&format!("|handoff|3|{}|2|push|", duty.handoff_version));
        let text = |effect: &Effect| match effect {
            Effect::MessagePosted { message, .. } => Some(message.text.to_string()),
            _ => None,
        };
        self.effects.iter().find_map(text).expect("a message")
    }
}

#[test]
fn a_handoff_names_three_incidents_and_counts_the_rest() {
    let mut story = story("wait 0");
    let warnings = ["a", "b", "c", "d", "e"].map(|key| story.world.open(&trigger("warning", key)));
    let critical = story.world.open(&trigger("critical", "outage"));
    story.world.say(&format!("cy#5|36|{critical}"));
    let list =
        format!("{critical} (acknowledged), {} (triggered), {} (triggered), and 3 more.", warnings[0], warnings[1]);
    assert!(story.world.hand_off().contains(&list));
    let Ok(for_phone) = text_for_phone(&story.world.state, ROOM, MessageId(story.world.index));
    let for_phone = for_phone.expect("a notice").to_string().replace('\u{2028}', "; ");
    let titles = "Acknowledged: about outage; Triggered: about a; Triggered: about b; Further open incidents: 3.";
    assert!(for_phone.contains(titles), "{for_phone}");
}

#[test]
fn a_rise_rings_the_same_person_again_and_neither_restarts_nor_advances_the_round() {
    let mut story = story("fire warning");
    story.page(1);
    story.play("wait 301");
    story.page(2);
    let before = story.open().expect("an incident");
    story.play("wait 100, fire error, pages");
    assert_eq!(story.open().map(|one| one.round), Some(vec![AccountId(1)]));
    let steps = story.work().incidents.iter().map(Incident::step).collect();
    let query = reads::ConfirmPage { room: ROOM, account: AccountId(1), steps, may_be_logged: false };
    assert!(matches!(story.world.read(query), Some(page) if !page.is_repeat));
    story.page(2);
    let after = story.open().expect("an incident");
    assert_eq!((after.round, after.steps, after.timer), (before.round, before.steps, before.timer));
    story.play("fire warning, fire error, waits, fire critical, pages");
    // Somebody who has come on call meanwhile gets a whole turn.
    story.page(5);
    story.play("wait 299, waits, wait 2, pages");
}

#[test]
fn a_rise_during_a_page_rings_after_it_and_one_during_a_due_step_takes_none_back() {
    let mut story = story("fire warning");
    let Incident { id, version, .. } = story.open().expect("an incident");
    story.play(&format!("fire error, |page-result|3|1|accepted|listed|||warning|{id}:{version}, pages"));
    story.page(1);
    story.play("waits, wait 301, fire critical");
    assert_eq!(story.open().map(|one| (one.round, one.steps)), Some((vec![AccountId(1)], 1)));
}

#[test]
fn a_page_for_a_worse_incident_says_nothing_about_the_others_that_it_takes_along() {
    let mut story = story("fire warning");
    let Incident { id, version, .. } = story.open().expect("an incident");
    story.play(&format!("|page-result|3|1|accepted|listed|||critical|{id}:{version}, waits, fire critical, pages"));
}

#[test]
fn a_warning_that_gets_worse_at_night_starts_with_the_first_person() {
    let mut story = story("ann#1|20|#ops|hours_for|warnings, fire warning");
    story.page(1);
    story.hold("hours");
    story.play("wait 9000, waits, fire critical, pages");
    assert_eq!(story.open().map(|one| one.round), Some(Vec::new()));
    story.page(1);
    let paging = story.open();
    story.hold("");
    assert_eq!(story.open(), paging, "the morning restarts only what was held");
}

#[test]
fn maintenance_holds_everything_and_the_setting_counts_at_once() {
    let mut story = Story::at_night("all");
    story.play("fire critical, waits, wait 9000, ann#1|20|#ops|hours_for|warnings, pages");
    assert_eq!(story.problems().0, [], "the step is due only now");
    story.play(
        "ann#1|20|#ops|hours_for|all, waits, ann#1|20|#ops|hours_for|warnings, cy#5|57|#ops|1h, waits, wait 3600",
    );
    story.hold("hours");
    assert!(story.world.notice().contains("Maintenance has ended. Warnings are held until"));
    story.play("pages");
    assert_eq!(story.problems().0, []);
    assert_eq!(story.world.request("bob", "set|#ops|hours_for|all"), "err|FORBIDDEN");
}

#[test]
fn what_passes_paging_hours_counts_for_the_verdict_and_for_the_look_back() {
    for (word, passes) in [("warning", false), ("critical", true)] {
        let mut story = story(&format!("ann#1|20|#ops|hours_for|warnings, fire {word}"));
        let Incident { id, version, .. } = story.open().expect("an incident");
        story.play(&format!("|page-result|3|1|exited:1|listed||1|{word}|{id}:{version}"));
        story.hold("hours");
        story.play("wait 9000");
        let (problems, team) = story.problems();
        assert_eq!(problems.len(), if passes { 3 } else { 1 }, "{problems:?}");
        assert_eq!([team.has_open_failure, team.most_paged.is_some()], [passes; 2]);

        let mut story = Story::at_night("warnings");
        story.play(&fire(word));
        if passes {
            story.page(1);
        }
        story.play("wait 60, ack");
        let id = story.open().expect("an incident").id;
        let query = reads::PrintLookBack {
            account: AccountId(1),
            wanted: LookBack::Timeline(id),
            limit: 1,
            bytes_max: usize::MAX,
        };
        assert_eq!(format!("{:?}", story.world.read(query)).contains("incident_held|"), !passes);
    }
}

#[test]
fn only_the_clusters_own_incidents_pass_hours_that_hold_everything() {
    for condition in ["at-risk", "low-space"] {
        let mut story = Story::at_night("all");
        story.world.open(&trigger("critical", "lost-replica"));
        story.play(&format!("waits, |cluster|3|0|{condition}|text, pages, cy#5|57|#ops|1h, waits"));
    }
}

#[test]
fn the_cluster_updates_the_incident_about_itself_from_format_20_on() {
    for (format, is_updated) in [(19, false), (20, true)] {
        let mut world = rotation();
        world.state.set_format(format);
        world.say("|cluster|3|0|at-risk|replica 2 is lost");
        let id = world.index;
        world.say(&format!("|cluster|3|{id}|at-risk|replica 1 is lost"));
        assert_eq!(world.incident(id).last_message.0 == world.index, is_updated);
    }
}

#[test]
fn a_trigger_without_a_severity_removes_a_lower_one_and_tells_the_room() {
    let mut story = Story::new(Hook, Feature::OneScale);
    story.play("fire warning");
    story.notify("fire v2", None);
    let id = story.open().expect("an incident").id;
    assert!(
        story
            .world
            .effects
            .iter()
            .any(|effect| matches!(effect, Effect::Event(one) if one.value == format!("{id}||0")))
    );
    assert_eq!(story.world.state.incident_archive(id).map(|archive| archive.severity), Ok(None));
}

#[test]
fn the_overflow_incident_passes_hours_for_warnings_and_rings_again_when_it_rises() {
    let mut story = Story::at_night("warnings");
    for key in 0..INCIDENTS_MAX {
        story.world.open(&trigger("warning", &format!("k{key}")));
    }
    story.play("waits, fire warning, pages");
    story.page(1);
    story.play("fire info, waits, fire down, pages");
}

fn timeline_lines(story: &Story, prefixes: &[&str]) -> Vec<String> {
    let wanted = LookBack::Timeline(MessageId(story.newest));
    let answer = story.world.read(reads::PrintLookBack { account: AccountId(1), wanted, limit: 1, bytes_max: 1 });
    let LookBackAnswer::Timeline { lines, .. } = answer else { panic!("another answer") };
    let is_wanted = |line: &&str| prefixes.iter().any(|prefix| line.starts_with(prefix));
    String::from_utf8_lossy(&lines).lines().filter(is_wanted).map(str::to_owned).collect()
}

#[test]
fn maintenance_within_paging_hours_is_no_time_to_acknowledge_for_what_passes_those() {
    let mut story = Story::at_night("warnings");
    story.play("upgrade, hold, fire critical, wait 600");
    story.hold("hours");
    let held = story.world.index - story.newest;
    story.play("wait 5, paged 1, wait 60, ack");
    assert_eq!(timeline_lines(&story, &["incident_held"]), [format!("incident_held|{}|{held}", story.newest)]);
}

#[test]
fn a_timeline_tells_snoozes_and_hand_overs_from_other_answers() {
    for (steps, expected) in [
        ("cy#5|36|ID, ann#1|37|ID", &[][..]),
        ("ack", &["incident_snooze|"]),
        ("flaps", &["incident_snooze|"]),
        ("flaps, ok, fire, quiet", &["incident_snooze|"]),
        ("ack, ann#1|37|ID|cy, cy#5|36|ID", &["incident_snooze|", "incident_hand_over|cy"]),
        ("ann#1|37|ID|cy, cy#5|4", &["incident_hand_over|cy"]),
    ] {
        let steps = format!("fire, {steps}");
        let lines =
            timeline_lines(&Story::after(SenderKind::Plain, &steps), &["incident_snooze", "incident_hand_over"]);
        let without_times =
            lines.iter().map(|line| line.split_once(char::is_numeric).map_or(&**line, |(start, _)| start));
        assert_eq!(Vec::from_iter(without_times), expected, "{steps}");
    }
}

#[test]
fn only_the_page_of_a_hand_over_names_who_has_sent_it() {
    for (steps, expected) in [("ann#1|37|ID|cy", Some("ann")), ("ann#1|37|ID", None), ("ann#1|37|ID|cy, paged 5", None)]
    {
        let story = Story::after(SenderKind::Plain, &format!("fire, {steps}"));
        let Ok(summary) =
            crate::pager::phones::page_summary::read(&story.world.state, ROOM, AccountId(5), story.open().as_slice());
        assert_eq!(summary.lines[0].handed_over_by.as_ref().map(Name::as_str), expected, "{steps}");
    }
}
