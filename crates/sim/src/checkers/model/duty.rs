//! Holds, and the handoffs that a room is told of.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use chat::pager::Urgency;

use super::absences::parse_period;
use super::calendar::{DAY, HOUR, Hours, format_minute, minutes_after, parse_time};
use super::roster::parse_duration;
use super::{Applying, Expected, Incident, Model, NEVER, OrRefused, PAGER, Step, Transition, number};

/// A clock that is further behind the last change than this many milliseconds was set back.
const CLOCK_LAG_MAX: u64 = 60_000;
const SPENT_MAX: u64 = DAY + 60_000;

/// Why pages are held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    Maintenance,
    Hours,
}

#[derive(Clone, Copy, Debug)]
pub struct Maintenance {
    pub by: u64,
    pub since: u64,
    pub until: u64,
}

/// What the log says about a room's person on call and its hold.
#[derive(Clone, Debug, Default)]
pub struct Duty {
    pub on_call: Option<u64>,
    /// The id of the last handoff or change of the schedule.
    pub handoff_version: u64,
    pub hold: Option<Hold>,
    /// The id of the last change to the hold, the maintenance or the hours.
    pub hold_version: u64,
    pub maintenance: Option<Maintenance>,
    pub hours: Option<Hours>,
    pub holds_only_warnings: bool,
    pub planned: Vec<Maintenance>,
    /// Whether there was an announcement, and the backup as of the last one.
    pub is_announced: bool,
    pub backup: Option<u64>,
    /// The time spent in earlier maintenance, and when that ended.
    spent: (u64, u64),
    changed: u64,
}

impl Duty {
    /// Returns the time that counts when a clock shows `clock`.
    fn time_at(&self, clock: u64) -> u64 {
        if clock + CLOCK_LAG_MAX < self.changed { clock } else { clock.max(self.changed) }
    }

    pub fn times_at(&self, clocks: &RangeInclusive<u64>) -> RangeInclusive<u64> {
        self.time_at(*clocks.start())..=self.time_at(*clocks.end())
    }

    pub fn maintenance_at(&self, time: u64) -> Option<Maintenance> {
        self.maintenance.filter(|one| (one.since..one.until).contains(&time))
    }

    pub fn hold_at(&self, time: u64) -> Option<Hold> {
        let is_outside = self.hours.as_ref().is_some_and(|hours| !hours.contains(time));
        self.maintenance_at(time).map(|_| Hold::Maintenance).or(is_outside.then_some(Hold::Hours))
    }

    /// Returns whether the settings call for this hold, or for none, by any of these clocks.
    pub fn calls_for(&self, hold: Option<Hold>, clocks: &RangeInclusive<u64>) -> bool {
        let times = self.times_at(clocks);
        let edges = self.maintenance.iter().flat_map(|one| [one.since, one.until]).chain([*times.start()]);
        let mut moments = edges
            .filter(|time| times.contains(time))
            .flat_map(|edge| [edge].into_iter().chain(minutes_after(edge)).take_while(|time| times.contains(time)));
        moments.any(|time| self.hold_at(time) == hold)
    }

    /// Starts maintenance. Returns whether only the owner may do that.
    fn start_maintenance(&mut self, maintenance: Maintenance) -> bool {
        let Maintenance { since: now, until, .. } = maintenance;
        let extends = self.maintenance_at(now).is_none_or(|running| running.until < until);
        self.end_maintenance(now);
        self.spent = (self.spent.0.saturating_sub(now.saturating_sub(self.spent.1) / HOUR * HOUR), now);
        self.maintenance = Some(maintenance);
        self.hold = Some(Hold::Maintenance);
        extends && (until - now > DAY || self.spent.0 + until - now > SPENT_MAX)
    }

    fn end_maintenance(&mut self, now: u64) {
        if let Some(Maintenance { since, until, .. }) = self.maintenance.take() {
            self.spent = (SPENT_MAX.min(self.spent.0 + now.clamp(since, until) - since), until.min(now));
        }
    }
}

impl Model {
    pub fn duty(&self, room: u64) -> Duty {
        self.duty_at(room, NEVER)
    }

    pub fn duty_at(&self, room: u64, at: u64) -> Duty {
        self.paging.duties.get(&room).map(|duty| duty.at(at)).unwrap_or_default()
    }

    /// Returns the duty as a leader can have read it for a handoff or a hold that names the entry `since`.
    ///
    /// A later entry from a clock that has jumped outdates neither decision, but lets the leader go by its own clock again.
    pub fn duty_decided_on(&self, room: u64, since: u64) -> Duty {
        let duty = self.duty_at(room, since);
        let mut later = self.paging.duties[&room].replaced_after(since);
        let has_jumped = later.any(|later| later.changed.abs_diff(duty.changed) > CLOCK_LAG_MAX);
        if has_jumped { Duty { changed: 0, ..duty } } else { duty }
    }

    pub(super) fn duty_mut(&mut self, entry: Applying, room: u64) -> &mut Duty {
        self.paging.rosters.entry(room).or_default();
        let duty = self.paging.duties.entry(room).or_default().change(entry.id);
        duty.changed = duty.time_at(entry.time);
        duty
    }

    /// Returns whether a step has been held for as long as it was awaited, by the log or by all of these clocks.
    pub fn was_always_held(&self, incident: &Incident, step: &Step, clocks: &RangeInclusive<u64>) -> bool {
        let room = incident.room;
        let duty = self.duty_at(room, step.until.min(step.held) - 1);
        let is_held_by_clocks = || {
            let then = self.duty_at(room, step.since);
            let may_pass = (then.holds_only_warnings || self.is_cluster_report(incident))
                && then.calls_for(Some(Hold::Hours), clocks);
            duty.hold_version <= step.since && !then.calls_for(None, clocks) && !may_pass
        };
        step.named.is_none() && (step.held == step.since || is_held_by_clocks())
    }

    /// Returns whether the present schedule has this account, or nobody, on call at one of these times.
    pub fn can_be_on_call(&self, room: u64, account: Option<u64>, times: &RangeInclusive<u64>) -> bool {
        let members = self.rooms.available_throughout(room, NEVER - 1, NEVER);
        self.paging.roster(room).orders(times, &members, None).iter().any(|order| order.first().copied() == account)
    }

    /// Returns the orders that a leader can have found at one of these times, for a handoff that names the entry `since`.
    ///
    /// Neither the removal of an override that has ended nor a change of a target's hours outdates a handoff, so the leader can still have
    /// gone by the earlier ones.
    pub fn orders_decided_on(&self, room: u64, since: u64, times: &RangeInclusive<u64>) -> BTreeSet<Vec<u64>> {
        let mut roster = self.paging.roster(room).clone();
        for (at, one) in self.paging.roster_at(room, since).overrides.iter().enumerate() {
            if times.contains(&one.until) && !roster.overrides.contains(one) {
                roster.overrides.insert(at.min(roster.overrides.len()), one.clone());
            }
        }
        let members = self.rooms.available_throughout(room, NEVER - 1, NEVER);
        let mut orders = BTreeSet::new();
        for at in self.paging.roster_changes(room).filter(|at| *at > since).chain([since]) {
            roster.targets.clone_from(&self.paging.roster_at(room, at).targets);
            orders.extend(roster.orders(times, &members, None));
        }
        orders
    }

    pub(super) fn announce_schedule(&mut self, entry: Applying, room: u64, me: u64, deed: &str) {
        self.tell_of_change(entry, room, format!("{} {deed}.", self.name_of(me)));
        self.review(entry, room);
    }

    /// Notes the scheduled accounts whose availability an entry has changed, and the steps that are held from now on.
    pub(super) fn review_duties(&mut self, entry: Applying) {
        for room in Vec::from_iter(self.paging.rosters.keys().copied()) {
            if self.paging.roster(room).accounts().any(|account| self.rooms.has_changed(room, account, entry.id)) {
                self.review(entry, room);
            }
            self.update_targets(entry, room);
            for id in self.held_incidents(room) {
                if let Some(step) = self.incident_mut(id).awaited_step() {
                    step.held = step.held.min(entry.id);
                }
            }
        }
        self.report_held_calls(entry);
    }

    fn is_cluster_report(&self, incident: &Incident) -> bool {
        let has_key = incident.alert.as_ref().is_some_and(|(owner, _)| *owner == incident.sender);
        has_key && self.name_of(incident.sender) == PAGER
    }

    /// Returns the triggered incidents that the room's hold keeps from paging.
    pub fn held_incidents(&self, room: u64) -> Vec<u64> {
        if self.duty(room).hold.is_none() {
            return Vec::new();
        }
        let triggered = self.paging.unresolved(room).filter(|one| one.named.is_none() && one.acknowledgement.is_none());
        triggered.filter(|one| self.is_hold_for(one)).map(|one| one.id).collect()
    }

    /// Returns whether the room has a hold for alerts such as this incident's.
    pub fn is_hold_for(&self, incident: &Incident) -> bool {
        let Duty { hold: Some(hold), holds_only_warnings, .. } = self.duty(incident.room) else { return false };
        let is_too_urgent = holds_only_warnings && incident.urgency() > Urgency::Warning;
        hold != Hold::Hours || !is_too_urgent && !self.is_cluster_report(incident)
    }

    pub(super) fn end_maintenance_of(&mut self, entry: Applying, room: u64, account: u64) {
        let mut duty = self.duty(room);
        let now = duty.time_at(entry.time);
        let had_plans = duty.planned.extract_if(.., |one| one.by == account).count() > 0;
        if duty.maintenance.is_some_and(|one| one.by == account) {
            duty.end_maintenance(now);
        } else if !had_plans {
            return;
        }
        *self.duty_mut(entry, room) = Duty { hold_version: entry.id, changed: now, ..duty };
        let name = self.name_of(account);
        let line = format!(
            "The maintenance that {name} had started or planned is cancelled, because they have left or are suspended."
        );
        self.tell_of_change(entry, room, line);
    }

    pub(super) fn set_maintenance(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.room_of_member(me, fields[0])?;
        let mut duty = self.duty(room);
        let length = parse_duration(fields[1]);
        if length == 0 && duty.maintenance.is_none() {
            return Ok(Expected::RoomSet);
        }
        let now = duty.time_at(entry.time);
        let running = duty.maintenance_at(now);
        let mut deed = "ended maintenance".to_owned();
        if length == 0 {
            duty.end_maintenance(now);
        } else {
            let until = now + length;
            if duty.start_maintenance(Maintenance { by: me, since: now, until }) {
                self.owned_room(me, fields[0])?;
            }
            let verb = if running.is_some() { "set maintenance to end in" } else { "started maintenance for" };
            deed = format!("{verb} {}: pages are held until {}", fields[1], format_minute(until));
        }
        *self.duty_mut(entry, room) = Duty { hold_version: entry.id, changed: now, ..duty };
        self.tell_of_change(entry, room, format!("{} {deed}.", self.name_of(me)));
        Ok(Expected::RoomSet)
    }

    /// Applies `#room|from|duration`. No world plans more than a room allows, because terminals use few different starts.
    pub(super) fn plan_maintenance(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.room_of_member(me, fields[0])?;
        let duty = self.duty(room);
        let since = parse_time(fields[1]);
        let until = parse_period(entry, me, fields[1], fields[2]).until;
        let deed = match fields[2] {
            "0" if duty.planned.iter().any(|one| one.since == since) => {
                format!("cancelled the maintenance that was planned for {}", format_minute(since))
            }
            _ if until <= since.max(duty.time_at(entry.time)) => return Err("BAD_REQUEST"),
            _ => format!("planned maintenance from {} until {}", format_minute(since), format_minute(until)),
        };
        let duty = self.duty_mut(entry, room);
        duty.hold_version = entry.id;
        duty.planned.retain(|one| one.since != since);
        duty.planned.extend((until > since).then_some(Maintenance { by: me, since, until }));
        self.tell_of_change(entry, room, format!("{} {deed}.", self.name_of(me)));
        Ok(Expected::RoomSet)
    }

    pub(super) fn begin_planned(&mut self, entry: Applying, room: u64, since: u64) {
        let mut duty = self.duty(room);
        let Some(planned) = duty.planned.extract_if(.., |one| one.since == since).next() else { return };
        let now = duty.time_at(entry.time).max(since);
        if planned.until > duty.maintenance_at(now).map_or(now, |running| running.until) {
            let mut started = duty.clone();
            let line = if started.start_maintenance(Maintenance { since: now, ..planned })
                && self.rooms.owner(room) != Some(planned.by)
            {
                "Planned maintenance has not begun, because members can hold pages for only 24 hours in all.".to_owned()
            } else {
                duty = started;
                self.count("planned_holds");
                format!("Planned maintenance has begun: pages are held until {}.", format_minute(planned.until))
            };
            self.tell_of_change(entry, room, line);
        }
        *self.duty_mut(entry, room) = Duty { hold_version: entry.id, changed: now, ..duty };
    }

    pub(super) fn set_hours(&mut self, entry: Applying, me: u64, room: u64, text: &str) -> Expected {
        let hours = (!text.is_empty()).then(|| Hours::parse(text));
        if hours != self.duty(room).hours {
            let duty = self.duty_mut(entry, room);
            duty.hours = hours;
            duty.hold_version = entry.id;
            let held = if duty.holds_only_warnings { "warnings" } else { "pages" };
            let name = self.name_of(me);
            let text = &*text.replace('[', " (").replace(']', ")");
            let line = match text {
                "" => format!("{name} removed the paging hours."),
                _ => format!("{name} set the paging hours to {text}. Outside them, {held} are held."),
            };
            self.tell_of_change(entry, room, line);
        }
        Expected::RoomSet
    }

    pub(super) fn set_hours_for(&mut self, entry: Applying, me: u64, room: u64, only_warnings: bool) -> Expected {
        if only_warnings != self.duty(room).holds_only_warnings {
            let held = self.held_incidents(room);
            let duty = self.duty_mut(entry, room);
            duty.holds_only_warnings = only_warnings;
            duty.hold_version = entry.id;
            self.release(entry, room, held);
            let what = if only_warnings { "only warnings" } else { "incidents of any severity" };
            self.tell_of_change(entry, room, format!("{} let paging hours hold {what}.", self.name_of(me)));
        }
        Expected::RoomSet
    }

    /// Applies a leader's `version[|reason|until]`.
    pub(super) fn change_hold(&mut self, entry: Applying, room: u64, fields: &[&str]) {
        let before = self.duty(room);
        if before.hold_version != number(fields[0]) {
            return self.count("outdated_holds");
        }
        let hold = fields.get(1).map(|reason| if *reason == "hours" { Hold::Hours } else { Hold::Maintenance });
        let held = self.held_incidents(room);
        let duty = self.duty_mut(entry, room);
        duty.hold = hold;
        duty.hold_version = entry.id;
        if duty.maintenance.is_some() && hold != Some(Hold::Maintenance) {
            duty.end_maintenance(duty.changed);
            let what = if before.holds_only_warnings { "Warnings" } else { "Pages" };
            let rest = hold.map(|_| format!(" {what} are held until the paging hours begin.")).unwrap_or_default();
            self.tell_of_change(entry, room, format!("Maintenance has ended.{rest}"));
        }
        self.release(entry, room, held);
        self.paging.transitions.push(Transition::Hold { room, since: before.hold_version });
    }

    /// Restarts those of the incidents that were `held` and are not any more.
    pub(super) fn release(&mut self, entry: Applying, room: u64, held: Vec<u64>) {
        let still_held = self.held_incidents(room);
        for id in held.into_iter().filter(|id| !still_held.contains(id)) {
            self.paging.releases.insert(entry.id);
            let incident = self.incident_mut(id);
            incident.is_escalated = false;
            incident.restart(entry.id, entry.time);
            if let Some(record) = incident.record.as_mut().filter(|_| incident.last_paged.is_none()) {
                record.flapping.turn = None;
            }
            self.count("released_incidents");
        }
    }

    /// Applies a leader's `version|account|ways|until[|warning]`. `news` is empty, or has `backup|concerned|text`.
    pub(super) fn hand_off(&mut self, entry: Applying, room: u64, news: &[&str], fields: &[&str]) {
        let before = self.duty(room);
        let account = fields[1].parse().ok();
        let is_same = before.on_call == account && before.handoff_version != 0;
        if before.handoff_version != number(fields[0]) || is_same && news.is_empty() {
            return self.count("outdated_handoffs");
        }
        let backup = news.first().and_then(|backup| backup.parse().ok());
        let duty = self.duty_mut(entry, room);
        duty.on_call = account;
        duty.handoff_version = entry.id;
        if !news.is_empty() {
            (duty.is_announced, duty.backup) = (true, backup);
        }
        self.paging.transitions.push(Transition::Handoff { room, since: before.handoff_version });
        // An upgrade is no handoff.
        if before.handoff_version == 0 {
            return;
        }
        let mut lines = if is_same { Vec::new() } else { self.describe_handoff(room, &before, account, fields) };
        if !is_same && let Some(line) = self.hand_over_questions(entry.id, room, account) {
            lines.insert(lines.len() - usize::from(fields.len() > 4), line);
        }
        match backup.map(|backup| self.name_of(backup)) {
            Some(name) if !is_same => {
                lines[0] = format!("{}, and {name} is the backup.", lines[0].trim_end_matches('.'))
            }
            Some(name) if before.is_announced && before.backup != backup => {
                lines.push(format!("{name} is the backup now."))
            }
            _ => {}
        }
        lines.retain(|line| line != "No open incidents.");
        lines.splice(..0, news.get(2).filter(|text| !text.is_empty()).map(|text| (*text).to_owned()));
        self.post_notice(entry, room, lines);
    }

    fn describe_handoff(&self, room: u64, before: &Duty, account: Option<u64>, fields: &[&str]) -> Vec<String> {
        let mut lines =
            vec!["Nobody is on call now, so incidents page all members.".to_owned(), self.open_incidents(room)];
        if let Some(account) = account {
            let name = self.name_of(account);
            let until = fields[3].trim_end_matches(']').split_once('[');
            let until = until.map(|(time, zone)| format!(" until {} {zone}", time.replace('T', " ")));
            let previous = before.on_call.map(|previous| format!(", taking over from {}", self.name_of(previous)));
            lines[0] = format!("{name} is now on call{}{}.", until.unwrap_or_default(), previous.unwrap_or_default());
            lines.extend(
                before.maintenance.map(|one| format!("Maintenance holds pages until {}.", format_minute(one.until))),
            );
            if !fields[2].split(',').any(|way| self.is_reached_by(account, way)) {
                lines.push(format!(
                    "Warning: {name} cannot be reached, because no phone or device of theirs gets this room's pages."
                ));
            }
        }
        lines.extend(fields.get(4).map(|warning| format!("Warning: {warning}.")));
        lines
    }

    fn open_incidents(&self, room: u64) -> String {
        let mut all = Vec::new();
        let mut open = Vec::from_iter(self.paging.unresolved(room));
        let listed_max = 3;
        open.sort_by_key(|one| match one.alert {
            None if !self.paging.overflows.contains(&one.id) => (None, one.named == Some(one.sender)),
            _ => (Some(Reverse(one.urgency())), false),
        });
        for one in open {
            all.push(format!(
                "{} ({})",
                one.id,
                if one.acknowledgement.is_some() { "acknowledged" } else { "triggered" }
            ));
        }
        if all.len() > listed_max {
            let more = all.split_off(listed_max).len();
            all.push(format!("and {more} more"));
        }
        if all.is_empty() { "No open incidents.".to_owned() } else { format!("Open incidents: {}.", all.join(", ")) }
    }
}
