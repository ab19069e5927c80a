//! The limits of job heartbeats, who sends the incident of a miss, and who counts as a monitor.

use super::story::Story;
use crate::limits::JOB_HEARTBEATS_MAX;
use crate::pager::SenderKind::Job;

use super::*;

impl World {
    fn backup(&self) -> JobHeartbeat {
        let Ok(mut heartbeats) = self.state.job_heartbeats(ROOM);
        heartbeats.remove(0)
    }

    /// Logs a miss, and returns the sender of the message that this stores.
    fn miss(&mut self) -> Option<String> {
        self.say(&format!("|missed|3|backup|{}", self.backup().version));
        self.effects.iter().find_map(|effect| match effect {
            Effect::MessagePosted { message, .. } => Some(message.from.to_string()),
            _ => None,
        })
    }

    /// Applies an entry while `oncall.min_seconds` is a minute.
    fn say_with_minimum(&mut self, line: &str) -> String {
        self.index += 1;
        let (quota, command) =
            (Quota { paging_min_seconds: Some(60), ..Quota::NONE }, Command::parse(line).expect(line));
        let Ok(outcome) =
            apply(&mut self.state, self.index, time_of(self.index), true, &quota, &command, &mut Vec::new());
        outcome.to_string()
    }
}

#[test]
fn the_limit_of_heartbeats_refuses_only_a_new_one() {
    let mut world = rotation();
    for job in 0..JOB_HEARTBEATS_MAX {
        world.request("bob", &format!("heartbeat|#ops|job{job}"));
    }
    for (request, outcome) in [("new", "err|TOO_MANY"), ("job0", "ok|counted|100"), ("new|0", "ok|counted|100")] {
        assert_eq!(world.request("bob", &format!("heartbeat|#ops|{request}")), outcome, "{request}");
    }
    assert_eq!(world.notice(), "", "nothing was removed");
}

#[test]
fn only_a_report_or_a_trigger_with_a_key_for_the_rotation_makes_its_sender_a_monitor() {
    for (request, monitors) in [
        ("heartbeat|#ops|backup", 1),
        ("heartbeat|#ops|backup|0", 0),
        ("trigger|#ops||k|x", 1),
        ("trigger|#ops|||x", 0),
        ("trigger|#ops|ann|k|x", 0),
    ] {
        let mut world = rotation();
        world.request("bob", request);
        assert_eq!(world.state.paging_condition(ROOM).map(|room| room.monitors.len()), Ok(monitors), "{request}");
    }
}

#[test]
fn a_job_that_is_down_misses_a_report_only_after_a_warning_and_since_format_19() {
    for (rules, steps, misses) in [
        (Feature::OneScale, "fire warning", true),
        (Feature::OneScale, "fire", false),
        (Feature::ThreeRules, "fire warning", false),
    ] {
        let mut story = Story::new(Job, rules);
        story.play(steps);
        assert_eq!(story.world.miss().is_some(), misses, "{rules:?}: {steps}");
    }
}

#[test]
fn a_miss_comes_from_the_program_that_has_reported() {
    let mut world = rotation();
    world.say(&format!("ann#1|53|#ops|create|page|bot|{}|{:064}", PasswordFingerprint::of(None), 0));
    world.say("bot#8|40|#ops|backup|1h");
    assert_eq!(world.miss().as_deref(), Some("bot"));
}

#[test]
fn a_miss_in_a_room_without_members_comes_from_the_pager_since_format_16() {
    for (rules, sender) in [(Feature::Paging, None), (Feature::PagerNotices, Some("@pager"))] {
        let mut world = team();
        world.state.set_format(rules.format());
        for line in ["bob#2|40|#ops|backup|1h", "bob#2|5|#ops|x", "bob#2|15|#ops", "ann#1|15|#ops"] {
            world.say(line);
        }
        assert_eq!(world.miss().as_deref(), sender);
    }
}

#[test]
fn a_report_that_is_not_late_counts_as_of_its_entry() {
    let mut story = Story::after(Job, "bob#2|40|#ops|backup|1s, wait 2, pages");
    let arrived = time_of(story.world.index - 1_500).0;
    story.world.request("bob", &format!("monitor||||arrival=1.1.{arrived}.{arrived}.0.0|heartbeat|#ops|backup"));
    assert_eq!((story.state(), story.world.backup().reported), ("none", time_of(story.world.index)));
}

#[test]
fn a_failure_with_too_short_a_timeout_pages_and_keeps_the_timeout() {
    for (timeout, kept) in [("1m", "1m"), ("59s", "25h")] {
        let mut world = rotation();
        world.say_with_minimum(&format!("bob#2|monitor|||{timeout}|40|#ops|backup|fail||x"));
        assert_eq!((world.unresolved(), world.backup().timeout.as_str()), (1, kept));
    }
}

#[test]
fn too_short_a_snooze_is_refused() {
    let Story { mut world, newest, .. } = Story::after(Job, "fire");
    let outcomes = ["59s", "1m"].map(|duration| world.say_with_minimum(&format!("cy#5|36|{newest}|{duration}|flaps")));
    assert_eq!(outcomes, ["err|BAD_REQUEST", "ok|counted|1"]);
}
