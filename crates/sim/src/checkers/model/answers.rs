//! What interrupts an answer, and the answers besides an acknowledgement: late ones, snoozes across flaps, and handing over.

use std::collections::{BTreeMap, BTreeSet};

use chat::pager::{
    Addition, Coverage, ECHO_WAIT_MILLIS, Firing, FlapSnooze, Novelty, Observation, Rating, Severity, Snooze, Timer,
};
use chat::{AccountId, Millis};

use super::alerts::{FLAPPING_FROM, Flapping};
use super::calendar::format_minute;
use super::incidents::Acknowledgement;
use super::paging::Applying;
use super::roster::parse_duration;
use super::{Expected, Model, NEVER, OrRefused, number};

/// The alerts of an incident.
#[derive(Clone, Debug, Default)]
pub struct Group {
    pub coverage: Coverage,
    /// The id of the last entry that brought a new alert.
    pub grown: u64,
    /// When a new alert last ended an acknowledgement.
    interrupted: Option<u64>,
    pub is_pending: bool,
    /// Who has snoozed it across flaps, and until when.
    pub snooze: Option<(u64, u64)>,
    /// The step that the leader took for snoozed after the snooze had ended, by the id since which it is awaited.
    pub unsnoozed_step: Option<u64>,
}

fn covering_snooze(coverage: &Coverage, time: u64) -> Option<(u64, u64)> {
    coverage.snooze_for(&coverage.firing, Millis(time)).map(|snooze| (snooze.by.0, snooze.until.0))
}

impl Group {
    /// Returns the group with which the next incident of the same key begins.
    pub fn inherited(&self, time: u64) -> Self {
        let coverage = self.coverage.clone().inherited(Millis(time));
        Self { snooze: covering_snooze(&coverage, time), coverage, ..Self::default() }
    }

    pub fn end_silence(&mut self, time: u64) {
        self.snooze = None;
        if std::mem::take(&mut self.is_pending) {
            self.interrupted = Some(time);
        }
    }
}

impl Model {
    /// Takes the severity and the alerts of a monitor's trigger.
    pub(super) fn observe(&mut self, entry: Applying, id: u64, seen: Observation) {
        let limit = self.rest_of_limit(entry, id);
        let room = self.paging.incidents[&id].room;
        let held = Vec::from_iter(self.held_incidents(room).into_iter().filter(|held| *held == id && id != entry.id));
        let super::Incident { group, acknowledgement, severity, steps, .. } = self.incident_mut(id);
        let before = group.coverage.firing.clone();
        let (addition, _) =
            group.coverage.observe(seen, acknowledgement.map(|one| one.since), entry.id, Millis(entry.time));
        let is_said = seen.severity.is_some() || group.coverage.firing.rating == Rating::of(None);
        if is_said && (!seen.is_copy || group.coverage.firing != before) {
            seen.severity.map_or("", Severity::as_str).clone_into(severity.change(entry.id));
        }
        match (addition, acknowledgement) {
            _ if id == entry.id => match covering_snooze(&group.coverage, entry.time) {
                None => {
                    steps[0].is_echo = seen.novelty == Novelty::Echo;
                    steps[0].waits = steps[0].is_echo;
                    self.leave_snooze(entry, id);
                }
                snooze => group.snooze = snooze,
            },
            (Addition::Nothing, _) | (Addition::EchoEnded, None) => {}
            (Addition::Snoozed(Snooze { by, until }), _) => {
                group.snooze = group.snooze.map(|own| std::cmp::min_by_key(own, (by.0, until.0), |(_, until)| *until));
                self.expire_within(entry, id, until.0 - entry.time);
            }
            (Addition::Echo, Some(answer)) => {
                if !std::mem::replace(&mut group.is_pending, true) {
                    group.coverage.before_echo =
                        Some(Some(Timer { since: Millis(answer.stamp), millis: answer.duration }));
                }
                self.expire_within(entry, id, limit.max(ECHO_WAIT_MILLIS));
            }
            (Addition::Echo, None) => group.snooze = None,
            (Addition::EchoEnded, Some(answer)) => {
                let timer = group.coverage.before_echo.take().flatten().expect("an echo has shortened it");
                (answer.stamp, answer.duration) = (timer.since.0, timer.millis);
                group.is_pending = false;
            }
            (Addition::New | Addition::Worse, _) => {
                group.grown = entry.id;
                self.interrupt(entry, id, addition == Addition::Worse);
            }
        }
        self.release(entry, room, held);
        self.ring_if_risen(entry, id);
    }

    /// Ends or shortens a new acknowledgement if its person cannot have seen all alerts, which they have up to the id `seen`.
    pub(super) fn limit_acknowledgement(&mut self, entry: Applying, id: u64, seen: u64) {
        let group = &mut self.incident_mut(id).group;
        if std::mem::take(&mut group.is_pending) && seen != NEVER || seen < group.grown {
            let is_worse = seen < group.coverage.worsened;
            self.interrupt(entry, id, is_worse);
        }
    }

    fn leave_snooze(&mut self, entry: Applying, id: u64) {
        let incident = self.incident_mut(id);
        if incident.group.snooze.take().is_some_and(|(_, until)| entry.time < until) {
            if incident.acknowledgement.is_none() {
                incident.group.interrupted = Some(entry.time);
            }
            let room = incident.room;
            let line = format!(
                "Incident {id} has a new alert or a higher severity, which its snooze across flaps does not cover."
            );
            self.tell_room(entry, room, line);
        }
    }

    fn rest_of_limit(&self, entry: Applying, id: u64) -> u64 {
        let incident = &self.paging.incidents[&id];
        let escalate = self.paging.roster(incident.room).escalate;
        incident.group.interrupted.map_or(0, |time| escalate.saturating_sub(entry.time.abs_diff(time)))
    }

    fn expire_within(&mut self, entry: Applying, id: u64, wait: u64) {
        if let Some(answer) = &mut self.incident_mut(id).acknowledgement
            && (answer.duration == 0 || entry.time + wait < answer.stamp + answer.duration)
        {
            (answer.stamp, answer.duration) = (entry.time, wait);
        }
    }

    fn interrupt(&mut self, entry: Applying, id: u64, is_worse: bool) {
        self.leave_snooze(entry, id);
        let wait = if is_worse { 0 } else { self.rest_of_limit(entry, id) };
        let incident = self.incident_mut(id);
        if let Some(step) = incident.awaited_step() {
            step.waits &= !step.is_echo;
        } else if incident.acknowledgement.is_some() && wait > 0 {
            incident.group.is_pending = true;
            self.expire_within(entry, id, wait);
            self.count("pending_alerts");
        } else {
            incident.group.is_pending = false;
            incident.group.interrupted = Some(entry.time);
            incident.restart(entry.id, entry.time);
            let sender = incident.sender;
            self.record_event(entry, "escalated", sender, id);
            self.count("interrupted_acknowledgements");
        }
    }

    /// Ends the snoozes and the maintenance of a member who leaves or is suspended.
    pub(super) fn depart(&mut self, entry: Applying, room: u64, account: u64) {
        self.paging.departures.insert((room, account), entry.id);
        for incident in self.paging.incidents.values_mut().filter(|incident| incident.room == room) {
            incident.group.coverage.snoozes.retain(|one| one.snooze.by.0 != account);
        }
        self.end_maintenance_of(entry, room, account);
    }

    pub(super) fn departure_after(&self, room: u64, account: u64, id: u64) -> Option<u64> {
        self.paging.departures.get(&(room, account)).copied().filter(|at| *at > id)
    }

    pub(super) fn withdraw(&mut self, entry: Applying, room: u64) {
        let answers =
            Vec::from_iter(self.paging.unresolved(room).filter_map(|one| Some((one.id, one.acknowledgement?))));
        for (id, answer) in answers {
            if self.departure_after(room, answer.by, answer.since).is_some() {
                self.incident_mut(id).acknowledgement =
                    Some(Acknowledgement { since: entry.id, stamp: entry.time, duration: 1, ..answer });
                self.count("withdrawn_acknowledgements");
            }
        }
    }

    /// Resets the escalation of a flapping alert, if the incident has resolved itself.
    pub(super) fn answer_late(&mut self, entry: Applying, me: u64, id: u64) {
        let Some(incident) = self.paging.incident(id).filter(|one| one.resolved != NEVER) else {
            return;
        };
        let record = incident.record.as_ref().filter(|record| record.is_recently_resolved(entry.time));
        let counts = record.is_some_and(|record| record.flapping.incidents > 0)
            && self.rooms.member_ids(incident.room).any(|member| member == me);
        let latest = incident.alert.as_ref().and_then(|alert| self.latest_incident(incident.room, alert));
        let Some(latest) = latest.filter(|_| counts).map(|latest| latest.id) else { return };
        self.count("late_answers");
        self.record_of(id).expect("it has one").flapping = Flapping::default();
        let incident = self.incident_mut(latest);
        let flapping = &mut incident.record.as_mut().expect("it is newer").flapping;
        let flaps = std::mem::take(flapping).incidents;
        flapping.incidents = u64::from(flaps > 0 && incident.resolved == NEVER);
        let Some(waits) = incident.awaited_step().map(|step| step.waits) else { return };
        let is_unpaged = incident.steps_in_a_row == 0 && incident.last_paged.is_none() && !incident.round.is_empty();
        let has_paged_one = incident.steps_in_a_row == 1 && incident.last_paged.is_some() && waits;
        if flaps >= FLAPPING_FROM && !incident.is_escalated && (is_unpaged || has_paged_one) {
            incident.round = Vec::from_iter(incident.last_paged);
            let echo = incident.awaited_step().filter(|step| step.is_echo).map(|step| step.stamp);
            incident.begin_step(entry.id, echo.unwrap_or(entry.time), waits);
            incident.awaited_step().expect("it has begun").is_echo = echo.is_some();
        }
    }

    pub(super) fn snooze(&mut self, entry: Applying, me: u64, [ids, duration]: [&str; 2]) -> OrRefused<Expected> {
        self.select_incidents(me, &[ids])?;
        let duration = parse_duration(duration);
        let mut changed = BTreeSet::new();
        let mut announced = BTreeMap::<u64, Vec<String>>::new();
        for id in ids.split(',').map(number) {
            let is_known =
                |one: &&super::Incident| one.resolved == NEVER || one.alert.is_some() && one.record.is_some();
            let Some(named) = self.paging.incident(id).filter(is_known) else { continue };
            let latest =
                named.alert.as_ref().and_then(|alert| self.latest_incident(named.room, alert)).unwrap_or(named).clone();
            let is_member = self.rooms.member_ids(latest.room).any(|member| member == me);
            if !is_member
                || !self.rooms.has_message(latest.id)
                || duration == 0 && latest.group.coverage.snoozes.is_empty()
            {
                continue;
            }
            changed.insert(latest.id);
            let mut coverage = latest.group.coverage;
            if duration == 0 {
                coverage.snoozes.clear();
            } else {
                let snooze = Snooze { by: AccountId(me), until: Millis(entry.time + duration) };
                let mut firing = named.group.coverage.firing.clone();
                if !self.rooms.has_message(id) {
                    firing = Firing::default();
                    firing.rating = Rating::of(None);
                }
                coverage.add_snooze(FlapSnooze { snooze, index: entry.id, firing });
            }
            let covering = covering_snooze(&coverage, entry.time);
            if let Some((_, until)) =
                covering.filter(|_| latest.resolved == NEVER && latest.last_acknowledged != entry.id)
            {
                self.acknowledge(entry, me, latest.id, Some(duration.min(until - entry.time)), NEVER);
            }
            if latest.alert.is_some() {
                let group = &mut self.incident_mut(latest.id).group;
                group.snooze = covering;
                group.coverage = coverage;
                announced.entry(latest.room).or_default().push(id.to_string());
            }
        }
        for (room, ids) in announced {
            let subject = format!(
                "{} {}",
                if ids.len() == 1 { "alert of incident" } else { "alerts of incidents" },
                ids.join(", ")
            );
            let deed = match duration {
                0 => format!("ended the snooze across flaps for the {subject}"),
                _ => format!("snoozed the {subject} across flaps, until {}", format_minute(entry.time + duration)),
            };
            self.tell_of_change(entry, room, format!("{} {deed}.", self.name_of(me)));
        }
        Ok(Expected::Counted(changed.len() as u64))
    }

    /// Applies the leader's finding that the step which is awaited since the id `since` is snoozed.
    pub(super) fn acknowledge_flap(&mut self, entry: Applying, id: u64, since: u64) {
        let incident = self.incident_mut(id);
        let room = incident.room;
        let is_awaited = incident.awaited_step().is_some_and(|step| step.since == since);
        let Some((by, until)) = incident.group.snooze.filter(|_| is_awaited) else { return };
        if entry.time < until && self.rooms.member_ids(room).any(|member| member == by) && !self.rooms.is_suspended(by)
        {
            self.acknowledge(entry, by, id, Some(until - entry.time), NEVER);
            self.resolve_if_over(entry, id);
            self.count("snoozed_flaps");
        } else {
            let group = &mut self.incident_mut(id).group;
            group.snooze = None;
            group.unsnoozed_step = Some(since);
        }
    }

    pub(super) fn hand_over(&mut self, entry: Applying, me: u64, [id, name]: [&str; 2]) -> OrRefused<Expected> {
        let unresolved = self.select_incidents(me, &[id])?;
        let account = self.named_member(self.rooms.name(self.paging.incidents[&number(id)].room), name)?;
        if self.rooms.is_suspended(account) {
            return Err("FORBIDDEN");
        }
        for &id in &unresolved {
            self.record_answer(id);
            let incident = self.incident_mut(id);
            incident.is_handed_over |= incident.named.replace(account).is_none();
            incident.is_escalated = false;
            incident.group.end_silence(entry.time);
            incident.group.coverage.snoozes.clear();
            incident.restart(entry.id, entry.time);
            self.record_event(entry, "escalated", me, id);
            self.count("handed_incidents");
        }
        Ok(Expected::Counted(unresolved.len() as u64))
    }
}
