//! Plays a short story about one deduplication key, with a leader that ends its timers.
//!
//! | step | meaning |
//! |---|---|
//! | `fire`, `ok` | a trigger and a recovery. The words after them add details |
//! | `@20`, `h2` | the sender's time, in seconds since the story began, and the receiving host |
//! | `A`, `-B` | a firing and a resolved alert of a group |
//! | `?`, `+3` | an alert without an identity, and three that are only counted |
//! | `new`, `keyed`, `reminder`, `numbered`, `v2` | the flags, and another value in the text |
//! | `warning` or another word | a severity |
//! | `ack`, `flaps`, `resolve` | cy acknowledges the newest incident for eight hours, snoozes its flaps for four, or resolves it |
//! | `paged 1`, `failed 1`, `exhaust` | a page to this account ends the step, or the incident takes all its steps |
//! | `hold` | maintenance begins |
//! | `wait 60`, `upgrade` | seconds pass, and the newest format begins |
//! | `pages`, `waits`, `quiet`, `none` | the incident must be due, an echo, acknowledged, or absent |
//!
//! Any other step is a log entry.

use super::*;
use crate::pager::incidents::archives;
use crate::pager::incidents::records::hash_text;

pub(super) struct Story {
    pub world: World,
    sender: SenderKind,
    pub newest: u64,
}

impl World {
    /// Begins maintenance without an end.
    pub(super) fn hold(&mut self) {
        let Ok(duty) = self.state.duty(ROOM);
        self.say(&format!("|hold|3|{}|maintenance|{}", duty.hold_version, i64::MAX));
    }
}

impl Story {
    pub fn new(sender: SenderKind, rules: Feature) -> Self {
        let mut world = rotation();
        world.state.set_format(rules.format());
        Self { world, sender, newest: 0 }
    }

    #[track_caller]
    pub fn play(&mut self, steps: &str) {
        for (at, step) in steps.split(", ").enumerate() {
            let Self { world, newest, .. } = self;
            match Vec::from_iter(step.split(' '))[..] {
                ["fire" | "ok", ..] => self.notify(step, None),
                ["ack"] => _ = world.say(&format!("cy#5|36|{newest}|8h")),
                ["flaps"] => _ = world.say(&format!("cy#5|36|{newest}|4h|flaps")),
                ["resolve"] => _ = world.say(&format!("cy#5|38|{newest}")),
                ["paged", account] => self.end_step(account, "accepted"),
                ["failed", account] => self.end_step(account, "exited:1"),
                ["exhaust"] => (0..INCIDENT_STEPS_MAX).for_each(|_| world.page(*newest, 1)),
                ["hold"] => world.hold(),
                ["wait", seconds] => world.wait(seconds.parse().expect("a number")),
                ["upgrade"] => world.state.set_format(NEWEST_FORMAT),
                ["pages" | "waits" | "quiet" | "none"] => assert_eq!(self.state(), step, "step {at} of: {steps}"),
                _ => assert!(world.say(&step.replace("ID", &newest.to_string())).starts_with("ok|"), "{step}"),
            }
            self.lead();
        }
    }

    /// Plays a story under the newest rules.
    #[track_caller]
    pub fn after(sender: SenderKind, steps: &str) -> Self {
        let mut story = Self::new(sender, Feature::UnseenTriggers);
        story.play(steps);
        story
    }

    fn end_step(&mut self, account: &str, result: &str) {
        let Incident { id, version, .. } = self.world.incident(self.newest);
        let Ok(urgency) = archives::urgency(&self.world.state, id);
        self.world.say(&format!("|page-result|3|{account}|{result}|listed||1,2,5|{urgency}|{id}:{version}"));
    }

    /// Applies a notification. If it has waited in a frozen host, `arrived` is the index at which it got there.
    pub fn notify(&mut self, step: &str, arrived: Option<u64>) {
        let words = Vec::from_iter(step.split(' '));
        let number = |prefix| words.iter().find_map(|word| word.strip_prefix(prefix)?.parse::<u64>().ok());
        let text = Vec::from_iter(words.iter().copied().filter(|word| !word.starts_with('h'))).join(" ");
        let has_fingerprint = matches!(self.sender, SenderKind::Group | SenderKind::Hook);
        let fingerprint = if has_fingerprint { hash_text(&text).to_string() } else { String::new() };
        let time = number('@').map(|seconds| time_of(seconds * 1_000).0.to_string()).unwrap_or_default();
        let mut line =
            format!("monitor|{fingerprint}|{time}||{}", if self.sender == SenderKind::Hook { "hook|" } else { "" });
        let mut alerts = String::new();
        for word in &words[1..] {
            match (*word, word.as_bytes()) {
                ("new" | "keyed" | "reminder" | "numbered", _) => line += &format!("{word}|"),
                ("?", _) => alerts += "firing=\ttitle=?\t",
                (_, [b'+', ..]) => alerts += &format!("unlisted={}\t", &word[1..]),
                (_, [name]) => alerts += &format!("firing={name}\ttitle={word}\t"),
                (_, [b'-', name]) => alerts += &format!("resolved={name}\ttitle={word}\t"),
                (_, [_, b'a'..=b'z', ..]) => line += &format!("severity={word}|"),
                _ => {}
            }
        }
        let time = time_of(arrived.unwrap_or(self.world.index));
        let receiver = number('h').unwrap_or(1);
        let arrival = Arrival {
            receiver,
            position: time.0,
            earliest: time,
            latest: time,
            is_late: arrived.is_some(),
            is_abandoned: false,
        };
        let request = match (words[0], self.sender) {
            ("ok", SenderKind::Job) => "heartbeat|#ops|backup".to_owned(),
            ("ok", _) => "resolve|#ops|k".to_owned(),
            (_, SenderKind::Job) => "heartbeat|#ops|backup|fail".to_owned(),
            _ => format!("alerts={}:{alerts}|trigger|#ops||k|{text}", alerts.len()),
        };
        assert!(self.world.request("bob", &format!("{line}arrival={arrival}|{request}")).starts_with("ok|"), "{step}");
        self.newest = self.open().map_or(self.newest, |incident| incident.id.0);
    }

    pub fn open(&self) -> Option<Incident> {
        let Ok(mut incidents) = self.world.state.incidents(ROOM);
        incidents.pop()
    }

    pub fn work(&self) -> DueWork {
        self.world.due_at(self.world.index + 1)
    }

    fn lead(&mut self) {
        if self.work().has_departures {
            self.world.say("|withdraw|3");
        }
        let work = self.work();
        for Incident { id, version, acknowledged_by, .. } in work.incidents {
            if acknowledged_by.is_some() {
                self.world.say(&format!("|ack-expired|3|{id}:{version}"));
            } else if work.snoozed.contains(&id) {
                self.world.say(&format!("|snoozed|3|{id}:{version}"));
            }
        }
        for JobHeartbeat { name, version, .. } in work.missed {
            self.world.say(&format!("|missed|3|{name}|{version}"));
            self.newest = self.open().map_or(self.newest, |incident| incident.id.0);
        }
    }

    pub fn state(&self) -> &'static str {
        match self.open() {
            None => "none",
            Some(incident) if incident.acknowledged_by.is_some() => "quiet",
            Some(_) if self.work().incidents.is_empty() => "waits",
            Some(_) => "pages",
        }
    }
}
