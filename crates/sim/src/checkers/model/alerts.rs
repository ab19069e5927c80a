//! What links the incidents of one alert from format 16 on: its escalation while it flaps, and the copies of its notifications.

use super::incidents::{Incident, Target, advance_round};
use super::paging::Applying;
use super::{Expected, Model, NEVER};

pub const FLAPPING_FROM: u64 = 3;
const FINGERPRINTS_MAX: usize = 8;
/// For how long copies are ignored after a person's resolve, in milliseconds.
const COPIES_AFTER_RESOLVE: u64 = 120_000;
/// For how long a copy is recognised, and a resolve bears on what follows it. No world lasts that long, but its clocks can jump further.
const MEMORY_MILLIS: u64 = 3_600_000;

/// What is known about an incident in format 16.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The id since which the last step with a result was awaited.
    pub last_step: u64,
    /// The number of pages that have failed in a row.
    pub failures: usize,
    pub has_failed_round: bool,
    pub resolved_at: Option<u64>,
    pub flapping: Flapping,
    /// The fingerprint of each trigger, the time of its entry, and its reply.
    triggers: Vec<(u64, u64, Expected)>,
    resolves: Vec<u64>,
    /// The newest time in any notification.
    newest: u64,
}

/// The escalation of an alert across the incidents that nobody has answered.
#[derive(Clone, Debug, Default)]
pub struct Flapping {
    /// The number of these incidents.
    pub incidents: u64,
    /// Whose turn it is, and since when.
    pub turn: Option<(Target, u64)>,
    pub round: Vec<Target>,
}

/// The times of a hook's notifications about one alert.
#[derive(Clone, Copy, Debug, Default)]
pub struct HookTimes {
    began: Option<u64>,
    ended: Option<u64>,
    /// The time of the entry that has set `ended`.
    logged: u64,
    /// Whether the newest resolve came before any trigger of its outage.
    lacks_trigger: bool,
}

impl Flapping {
    /// Records a page, and returns when the wait for the next step begins. An incident's first page can continue a turn.
    pub fn take_turn(&mut self, target: Target, is_first: bool, time: u64) -> u64 {
        let since = match self.turn {
            Some((last, since)) if is_first && last == target => since.min(time),
            _ => time,
        };
        self.turn = Some((target, since));
        if self.incidents >= FLAPPING_FROM { since } else { time }
    }
}

impl Model {
    /// Returns the record of an incident, or `None` before format 16. An older incident gets one when it is first needed.
    pub(super) fn record_of(&mut self, id: u64) -> Option<&mut Record> {
        let incident = self.paging.incidents.get_mut(&id).filter(|_| self.paging.has_results)?;
        let flapping = Flapping { incidents: u64::from(incident.acknowledgement.is_none()), ..Flapping::default() };
        Some(incident.record.get_or_insert(Record { flapping, ..Record::default() }))
    }

    /// Returns the newest incident of an alert, unless it was resolved before format 16.
    pub(super) fn latest_incident(&self, room: u64, alert: &(u64, String)) -> Option<&Incident> {
        let latest = self.paging.incidents(room).filter(|incident| incident.alert.as_ref() == Some(alert)).last();
        latest.filter(|incident| incident.record.is_some() || incident.resolved == NEVER)
    }

    /// Gives a new incident what it inherits from the previous one of its alert.
    pub(super) fn inherit(&mut self, entry: Applying, incident: &mut Incident) {
        let record = incident.record.insert(Record::default());
        let previous = incident.alert.as_ref().and_then(|alert| self.latest_incident(incident.room, alert));
        if let Some(Incident { id, record: Some(previous), named, group, is_handed_over, .. }) = previous {
            if incident.named.is_none() && self.rooms.has_message(*id) {
                incident.group = group.inherited(entry.time);
            }
            let named = named.filter(|_| !is_handed_over);
            record.resolves.clone_from(&previous.resolves);
            if previous.is_recently_resolved(entry.time) {
                record.newest = previous.newest;
                if previous.flapping.incidents > 0 && named.or(incident.named).is_none() {
                    record.flapping = previous.flapping.clone();
                }
            }
        }
        record.flapping.incidents += 1;
        if record.flapping.incidents < FLAPPING_FROM {
            return;
        }
        incident.round = record.flapping.round.clone();
        if let Some((target, since)) = record.flapping.turn {
            incident.round.retain(|other| *other != target);
            if entry.time.abs_diff(since) >= self.paging.roster(incident.room).escalate {
                advance_round(&mut incident.round, target);
                record.flapping.turn = None;
            }
        }
        self.count("flapping_incidents");
    }

    /// Records that a person has acknowledged or resolved an incident.
    pub(super) fn record_answer(&mut self, id: u64) {
        if let Some(record) = self.record_of(id) {
            record.flapping = Flapping::default();
            record.failures = 0;
            record.has_failed_round = false;
        }
    }

    fn latest_record(&mut self, room: u64, sender: u64, dedup: &str) -> Option<&mut Record> {
        self.record_of(self.latest_incident(room, &(sender, dedup.to_owned()))?.id)
    }

    /// Lets the next trigger with this key count, even if it is identical to an earlier one.
    pub(super) fn forget_triggers(&mut self, room: u64, sender: u64, dedup: &str) {
        if let Some(record) = self.latest_record(room, sender, dedup) {
            record.triggers.clear();
        }
    }

    /// Applies `fingerprint|time||[hook|][severity=word|][alerts=list|]request`, where the request is a `trigger` or a `resolve` with a key.
    pub(super) fn monitor_request(&mut self, entry: Applying, me: u64, args: &str) -> Expected {
        let [fingerprint, time, "", op, args] = args.splitn(5, '|').collect::<Vec<_>>()[..] else {
            panic!("monitors do not send {args}");
        };
        let is_hook = op == "hook";
        let (op, args) = args.split_once('|').filter(|_| is_hook).unwrap_or((op, args));
        let severity = op.strip_prefix("severity=");
        let (op, args) = severity.and(args.split_once('|')).unwrap_or((op, args));
        let alerts = op.strip_prefix("alerts=").and_then(|field| field.split_once(':'));
        let (op, args) = alerts.and(args.split_once('|')).unwrap_or((op, args));
        let [fingerprint, time] = [fingerprint, time].map(|number| number.parse::<u64>().expect("a number"));
        let fields: Vec<&str> = args.split('|').collect();
        let room = match self.room_of_monitor(me, fields[0]) {
            Ok(room) => room,
            Err(code) => return Expected::Refused(code),
        };
        self.register_monitor(room, me);
        if op == "38" && is_hook {
            return self.resolve_by_hook(entry, me, room, time, args);
        }
        if op == "38" {
            let record = self.latest_record(room, me, fields[1]);
            if record.is_some_and(|record| !record.accept_resolve(fingerprint, time)) {
                self.count("outdated_resolves");
                return Expected::Counted(0);
            }
            return self.paging_request(entry, me, op, args);
        }
        let dedup = fields[2];
        let original = self.latest_record(room, me, dedup).and_then(|one| one.original(fingerprint, entry.time));
        let mut has_ended = false;
        if is_hook {
            let times = *self.paging.hooks.entry((room, me)).or_default();
            let latest = self.latest_incident(room, &(me, dedup.to_owned())).map(|one| (one.id, one.resolved == NEVER));
            has_ended = Some(time) < times.ended && entry.time.abs_diff(times.logged) < MEMORY_MILLIS;
            let is_missed = times.lacks_trigger && Some(time) > times.began;
            if let Some((id, is_open)) = latest
                && (has_ended && !is_missed || is_open && Some(time) < times.began.max(times.ended))
            {
                self.count("outdated_hooks");
                return Expected::Triggered(id, "same");
            }
            // An old copy that is ignored after a person's resolve begins no outage.
            let is_ignored = original.is_some() && latest.is_some_and(|(_, is_open)| !is_open);
            if !is_ignored || has_ended || Some(time) > times.began.max(times.ended) {
                let ended = times.ended.filter(|ended| has_ended || *ended <= time);
                self.paging
                    .hooks
                    .insert((room, me), HookTimes { began: Some(time), ended, lacks_trigger: false, ..times });
            }
        }
        if let Some(reply) = original {
            self.count("copies");
            return reply;
        }
        let reply = self.paging_request(entry, me, op, args);
        if let (Expected::Triggered(id, _), Some(severity)) = (&reply, severity) {
            severity.clone_into(self.incident_mut(*id).severity.change(entry.id));
        }
        if let (Expected::Triggered(id, _), Some((_, list))) = (&reply, alerts) {
            self.receive_alerts(entry, *id, list);
        }
        if let Some(record) = self.latest_record(room, me, dedup).filter(|record| record.resolved_at.is_none()) {
            record.triggers.push((fingerprint, entry.time, reply.clone()));
            record.newest = record.newest.max(time);
        }
        if let Some(id) = self.find_by_dedup(room, me, dedup).filter(|_| has_ended) {
            self.resolve(entry, me, id);
        }
        reply
    }

    /// Applies a hook's `resolve|args`, which closes nothing if a trigger has a later time.
    fn resolve_by_hook(&mut self, entry: Applying, me: u64, room: u64, time: u64, args: &str) -> Expected {
        let is_open = args.split_once('|').and_then(|(_, dedup)| self.find_by_dedup(room, me, dedup)).is_some();
        let times = self.paging.hooks.entry((room, me)).or_default();
        if Some(time) > times.ended {
            times.lacks_trigger = !is_open && times.began <= times.ended;
            times.ended = Some(time);
            times.logged = entry.time;
        }
        if Some(time) < times.began {
            self.count("outdated_hooks");
            return Expected::Counted(0);
        }
        self.paging_request(entry, me, "38", args)
    }
}

impl Record {
    pub fn is_recently_resolved(&self, now: u64) -> bool {
        self.resolved_at.is_some_and(|time| now.abs_diff(time) < MEMORY_MILLIS)
    }

    /// Returns the reply to the trigger of which this one is a copy.
    fn original(&self, fingerprint: u64, now: u64) -> Option<Expected> {
        let remembered = &self.triggers[self.triggers.len().saturating_sub(FINGERPRINTS_MAX)..];
        let (.., reply) =
            remembered.iter().find(|(seen, time, _)| *seen == fingerprint && now.abs_diff(*time) < MEMORY_MILLIS)?;
        self.resolved_at.is_none_or(|time| now.abs_diff(time) < COPIES_AFTER_RESOLVE).then(|| reply.clone())
    }

    /// Remembers a resolve. Returns false if it would close a newer incident than the one that it is meant for.
    fn accept_resolve(&mut self, fingerprint: u64, time: u64) -> bool {
        if time < self.newest || self.resolves.iter().rev().take(FINGERPRINTS_MAX).any(|seen| *seen == fingerprint) {
            return self.resolved_at.is_some();
        }
        self.resolves.push(fingerprint);
        self.newest = time;
        true
    }
}
