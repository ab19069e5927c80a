//! What format 17 adds to the answering of incidents: new alerts in a group, late answers, snoozes across flaps, and handing over.

use std::collections::{BTreeMap, BTreeSet};

use super::alerts::{FLAPPING_FROM, Flapping};
use super::calendar::format_minute;
use super::paging::Applying;
use super::roster::parse_duration;
use super::{Expected, Model, NEVER, OrRefused, number};

/// The alerts of an incident.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// The alerts that it has contained.
    known: BTreeSet<u64>,
    /// The id of the last entry that brought a new alert.
    pub grown: u64,
    /// When a new alert last ended an acknowledgement.
    interrupted: Option<u64>,
    is_pending: bool,
    /// Who has snoozed it across flaps, and until when.
    pub snooze: Option<(u64, u64)>,
    /// The step that the leader took for snoozed after the snooze had ended, by the id since which it is awaited.
    pub unsnoozed_step: Option<u64>,
}

impl Group {
    /// Returns the group with which the next incident of the same key begins.
    pub fn inherited(&self, time: u64) -> Self {
        let snooze = self.snooze.filter(|(_, until)| time < *until);
        Self { snooze, known: snooze.map(|_| self.known.clone()).unwrap_or_default(), ..Self::default() }
    }

    pub fn end_silence(&mut self, time: u64) {
        self.snooze = None;
        if std::mem::take(&mut self.is_pending) {
            self.interrupted = Some(time);
        }
    }
}

impl Model {
    /// Takes the alerts of a monitor's trigger, as the log has them.
    pub(super) fn receive_alerts(&mut self, entry: Applying, id: u64, list: &str) {
        let firing =
            BTreeSet::from_iter(list.split('\t').filter_map(|field| field.strip_prefix("firing=")).map(number));
        let incident = self.incident_mut(id);
        let can_grow =
            std::mem::replace(&mut incident.has_alerts, true) || id == entry.id && incident.group.snooze.is_some();
        let known = &mut incident.group.known;
        let has_grown = can_grow && !firing.is_subset(known);
        known.extend(firing);
        if has_grown {
            incident.group.grown = entry.id;
            self.interrupt(entry, id);
        }
    }

    /// Ends or shortens a new acknowledgement if its person cannot have seen all alerts, which they have up to the id `seen`.
    pub(super) fn limit_acknowledgement(&mut self, entry: Applying, id: u64, seen: u64) {
        let group = &self.incident_mut(id).group;
        if group.is_pending || seen < group.grown {
            self.interrupt(entry, id);
        }
    }

    fn interrupt(&mut self, entry: Applying, id: u64) {
        let super::Incident { room, sender, .. } = self.paging.incidents[&id];
        let was_snoozed = self.incident_mut(id).group.snooze.take().is_some_and(|(_, until)| entry.time < until);
        if was_snoozed {
            self.tell_room(
                entry,
                room,
                format!("Incident {id} has a new alert, so its snooze across flaps has ended."),
            );
        }
        let escalate = self.paging.roster(room).escalate;
        let incident = self.incident_mut(id);
        let wait = incident.group.interrupted.map_or(0, |time| escalate.saturating_sub(entry.time.abs_diff(time)));
        if incident.awaited_step().is_some() {
            incident.group.interrupted = was_snoozed.then_some(entry.time).or(incident.group.interrupted);
        } else if let Some(acknowledgement) = incident.acknowledgement.as_mut().filter(|_| wait > 0) {
            if acknowledgement.duration == 0 || entry.time + wait < acknowledgement.stamp + acknowledgement.duration {
                acknowledgement.stamp = entry.time;
                acknowledgement.duration = wait;
            }
            incident.group.is_pending = true;
            self.count("pending_alerts");
        } else {
            incident.group.is_pending = false;
            incident.group.interrupted = Some(entry.time);
            incident.restart(entry.id, entry.time);
            self.record_event(entry, "escalated", sender, id);
            self.count("interrupted_acknowledgements");
        }
    }

    /// Resets the escalation of a flapping alert, if the incident has resolved itself.
    pub(super) fn answer_late(&mut self, entry: Applying, me: u64, id: u64) {
        let Some(incident) = self.paging.incident(id).filter(|one| self.paging.has_answers && one.resolved != NEVER)
        else {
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
            incident.begin_step(entry.id, entry.time, waits);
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
            let applies = if duration > 0 {
                latest.group.known.is_subset(&named.group.known)
            } else {
                latest.group.snooze.is_some()
            };
            let is_member = self.rooms.member_ids(latest.room).any(|member| member == me);
            if !(applies && is_member && self.rooms.has_message(latest.id) && changed.insert(latest.id)) {
                continue;
            }
            if duration > 0 && latest.resolved == NEVER {
                self.acknowledge(entry, me, latest.id, Some(duration), NEVER);
            }
            if latest.alert.is_some() && !latest.group.is_pending {
                self.incident_mut(latest.id).group.snooze = (duration > 0).then_some((me, entry.time + duration));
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
            incident.restart(entry.id, entry.time);
            self.record_event(entry, "escalated", me, id);
            self.count("handed_incidents");
        }
        Ok(Expected::Counted(unresolved.len() as u64))
    }
}
