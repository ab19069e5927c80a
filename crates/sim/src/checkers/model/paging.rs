//! Interprets the on-call requests in the log, and the entries in which a leader records that a timer has ended.

use chat::pager::{Novelty, Rating};

use super::incidents::{Acknowledgement, Incident, JobHeartbeat, Target, Transition};
use super::notifications::Details;
use super::roster::{Period, Roster, Shifts, parse_duration};
use super::steps::Report;
use super::{Expected, Model, NEVER, OrRefused, number};

const INCIDENTS_MAX: usize = 1_000;
const INCIDENTS_DURING_HOLD_MAX: usize = 1_200;
/// One entry acknowledges this many incidents of a whole room.
const INCIDENTS_PER_ENTRY: usize = 40;
/// The next entry continues its count within this many milliseconds.
const CONTINUES_WITHIN: u64 = 60_000;
/// What precedes the text of an alert in a full room.
pub const OVERFLOW: &str = "Overflow (too many unresolved incidents): ";
/// The timeout of a heartbeat whose first report names none, in milliseconds.
const TIMEOUT_DEFAULT: u64 = 25 * 60 * 60 * 1_000;
/// The first words of the entries that the leader's pager writes.
pub const LEADER_ENTRIES: [&str; 19] = [
    "ask-test",
    "cluster",
    "listed",
    "grace",
    "announce",
    "told",
    "planned",
    "snoozed",
    "retried",
    "handoff",
    "forwarded",
    "hold",
    "page-result",
    "reroute",
    "withdraw",
    "notice",
    "ack-expired",
    "missed",
    "restart-timers",
];

fn in_words(duration: &str) -> String {
    let (count, unit) = duration.split_at(duration.len() - 1);
    let unit = ["second", "minute", "hour", "day"].into_iter().find(|word| word.starts_with(unit)).expect("a unit");
    format!("{count} {unit}{}", if count == "1" { "" } else { "s" })
}

/// The entry that is being applied.
#[derive(Clone, Copy)]
pub struct Applying<'a> {
    pub id: u64,
    /// The entry's timestamp, in Unix milliseconds.
    pub time: u64,
    /// The limits that the leader has added to it.
    pub limits: &'a str,
    /// The member and the boot of the process that proposed it.
    pub origin: &'a str,
}

impl Model {
    /// Applies an account's request about a room's settings, incidents or job heartbeats.
    pub(super) fn paging_request(&mut self, entry: Applying, me: u64, op: &str, args: &str) -> Expected {
        let fields: Vec<&str> = args.split('|').collect();
        let result = match op {
            "20" => self.set(entry, me, &fields),
            "34" => self.change_overrides(entry, me, &fields),
            "35" => self.trigger(entry, me, &fields),
            "66" => self.change_absences(entry, me, &fields),
            "67" => self.swap(entry, me, &fields),
            "68" if fields[1] == "remove" => self.remove_entry(entry, me, fields[0], number(fields[2])),
            "68" => {
                self.paging.calendar_keys.insert((me, entry.id), fields[1].len() == 64);
                Ok(Expected::Noted)
            }
            "57" if fields.len() > 2 => self.plan_maintenance(entry, me, &fields),
            "57" => self.set_maintenance(entry, me, &fields),
            "40" => self.heartbeat(entry, me, &fields),
            "36" if fields.get(2) == Some(&"flaps") => self.snooze(entry, me, [fields[0], fields[1]]),
            "36" if fields.len() == 1 && args.starts_with('#') => self.acknowledge_room(entry, me, args),
            "37" if fields.len() > 1 => self.hand_over(entry, me, [fields[0], fields[1]]),
            _ => self.select_incidents(me, &fields).map(|ids| {
                for id in &ids {
                    match op {
                        "36" => match fields[..] {
                            [_, seen, "seen"] => self.acknowledge(entry, me, *id, None, number(seen)),
                            [first, duration] if !first.starts_with('#') => {
                                self.acknowledge(entry, me, *id, Some(parse_duration(duration)), NEVER)
                            }
                            _ => self.acknowledge(entry, me, *id, None, NEVER),
                        },
                        "37" => self.escalate(entry, me, *id),
                        _ if fields.len() > 1 => self.resolve(entry, me, *id),
                        _ => {
                            self.record_answer(*id);
                            self.resolve(entry, me, *id);
                        }
                    }
                }
                for id in fields[0].split(',').filter_map(|id| id.parse().ok()).filter(|_| op == "36") {
                    self.answer_late(entry, me, id);
                }
                Expected::Counted(ids.len() as u64)
            }),
        };
        result.unwrap_or_else(Expected::Refused)
    }

    pub(super) fn room_of_member(&self, me: u64, name: &str) -> OrRefused<u64> {
        let room = self.rooms.living(name).ok_or("NO_SUCH_ROOM")?;
        if self.rooms.is_member(me, name) { Ok(room) } else { Err("NOT_A_MEMBER") }
    }

    pub(super) fn named_member(&self, room: &str, name: &str) -> OrRefused<u64> {
        let account = *self.living.get(name).ok_or("NO_SUCH_USER")?;
        self.room_of_member(account, room).map(|_| account)
    }

    pub(super) fn store_roster(&mut self, entry: Applying, room: u64, roster: Roster) -> Expected {
        let roster = Roster { absences: self.paging.absences.clone(), ..roster };
        self.paging.rosters.entry(room).or_default().push((entry.id, roster));
        Expected::RoomSet
    }

    pub(super) fn record_event(&mut self, entry: Applying, what: &str, by: u64, incident: u64) {
        let name = self.name_of(by);
        self.paging.events.push((entry.id, format!("{what}|{name}|{incident}")));
    }

    pub(super) fn count(&mut self, case: &'static str) {
        self.paging.transitions.push(Transition::Other(case));
    }

    pub(super) fn incident_mut(&mut self, id: u64) -> &mut Incident {
        self.paging.incidents.get_mut(&id).expect("it was selected")
    }

    fn set(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.owned_room(me, fields[0])?;
        if let ["access", access] = fields[1..] {
            self.rooms.set_open(entry.id, room, access == "open");
            return Ok(Expected::RoomSet);
        }
        let mut roster = self.paging.roster(room).clone();
        match fields[1..] {
            ["hours", hours] => return Ok(self.set_hours(entry, me, room, hours)),
            ["hours_for", word] => return Ok(self.set_hours_for(entry, me, room, word == "warnings")),
            ["then", ref value @ ..] => return self.set_targets(entry, me, room, value),
            ["callers", who] => return Ok(self.set_callers(entry, me, room, who == "anyone")),
            ["escalate", duration] => roster.escalate = parse_duration(duration),
            ["ack_timeout", duration] => roster.ack_timeout = parse_duration(duration),
            ["rotation", names, ref shifts @ ..] => {
                let accounts = names.split_whitespace().map(|name| self.named_member(fields[0], name));
                roster.rotation = accounts.collect::<OrRefused<_>>()?;
                roster.shifts = Shifts::parse(shifts);
                let before = self.paging.roster(room);
                if before.rotation != roster.rotation || before.shifts != roster.shifts {
                    let names = names.replace(' ', ", ");
                    let deed = match shifts {
                        _ if names.is_empty() => "removed the rotation".to_owned(),
                        ["1d mon-fri", _] => "set the rotation to shifts of 1 day, which begin on mon-fri".to_owned(),
                        [length, _] => {
                            format!("set the rotation to shifts of {}", in_words(length))
                        }
                        _ => format!("set the rotation to {names}, in a fixed order"),
                    };
                    self.announce_schedule(entry, room, me, &deed);
                }
            }
            _ => panic!("terminals do not set {fields:?}"),
        }
        Ok(self.store_roster(entry, room, roster))
    }

    fn change_overrides(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.room_of_member(me, fields[0])?;
        let account = self.named_member(fields[0], fields[1])?;
        let mut roster = self.paging.roster(room).clone();
        if let [from, duration] = fields[2..] {
            if self.rooms.is_suspended(account) {
                return Err("FORBIDDEN");
            }
            let from = if from.is_empty() { entry.time } else { number(from) };
            let until = from + parse_duration(duration);
            if until <= entry.time {
                return Err("BAD_REQUEST");
            }
            roster.overrides.push(Period { id: entry.id, account, from, until });
            let deed = format!("added an override for {}", fields[1]);
            self.announce_schedule(entry, room, me, &deed);
            self.count("overrides");
        } else {
            if roster.overrides.iter().any(|one| one.account == account && one.until > entry.time) {
                self.announce_schedule(entry, room, me, &format!("removed the overrides of {}", fields[1]));
            }
            roster.overrides.retain(|one| one.account != account);
        }
        Ok(self.store_roster(entry, room, roster))
    }

    fn trigger(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let [room_name, name, dedup, _mentions, text] = fields[..] else { panic!("{fields:?} is no trigger") };
        let room = self.room_of_monitor(me, room_name)?;
        let named = (!name.is_empty()).then(|| self.named_member(room_name, name)).transpose()?;
        if let Some(id) = self.find_by_dedup(room, me, dedup) {
            return Ok(Expected::Triggered(id, self.repeat_trigger(entry, me, id, text)));
        }
        let count = self.paging.unresolved(room).count();
        if count >= INCIDENTS_MAX && (named.is_none() || self.duty(room).hold.is_none()) {
            return self.overflow(entry, me, room, text);
        }
        if count >= INCIDENTS_DURING_HOLD_MAX {
            return Err("TOO_MANY");
        }
        let alert = (!dedup.is_empty()).then(|| (me, dedup.to_owned()));
        if alert.is_some() && named.is_none() {
            self.register_monitor(room, me);
        }
        self.open_incident(entry, Incident { room, sender: me, alert, named, ..Incident::default() }, text);
        Ok(Expected::Triggered(entry.id, "new"))
    }

    /// Adds an alert to the overflow incident of a full room.
    fn overflow(&mut self, entry: Applying, me: u64, room: u64, text: &str) -> OrRefused<Expected> {
        let text = format!("{OVERFLOW}{text}");
        let Some(id) = self.paging.unresolved(room).map(|one| one.id).find(|id| self.paging.overflows.contains(id))
        else {
            self.paging.overflows.insert(entry.id);
            self.open_incident(entry, Incident { room, sender: me, ..Incident::default() }, &text);
            return Ok(Expected::Triggered(entry.id, "new"));
        };
        let incident = self.incident_mut(id);
        incident.group.end_silence(entry.time);
        incident.group.grown = entry.id;
        if incident.awaited_step().is_none() {
            incident.restart(entry.id, entry.time);
            self.record_event(entry, "escalated", me, id);
        }
        Ok(Expected::Triggered(id, self.repeat_trigger(entry, me, id, &text)))
    }

    pub(super) fn find_by_dedup(&self, room: u64, sender: u64, dedup: &str) -> Option<u64> {
        let alert = Some((sender, dedup.to_owned()));
        self.paging.unresolved(room).find(|incident| incident.alert == alert).map(|incident| incident.id)
    }

    pub(super) fn post_alert(&mut self, entry: Applying, from: u64, room: u64, text: &str) {
        let send = format!("{}|{text}", self.rooms.name(room));
        self.send((entry.id, from), (true, entry.limits), &send, &mut None);
    }

    /// Opens an incident with the room, the sender, the alert and the named account of `origin`.
    pub(super) fn open_incident(&mut self, entry: Applying, origin: Incident, text: &str) {
        self.rooms.is_archived.remove(&origin.room);
        self.post_alert(entry, origin.sender, origin.room, text);
        self.record_event(entry, "triggered", origin.sender, entry.id);
        self.paging.rosters.entry(origin.room).or_default();
        let mut incident = Incident { id: entry.id, messages: vec![entry.id], resolved: NEVER, ..origin };
        self.inherit(entry, &mut incident);
        incident.group.coverage.firing.rating = Rating::of(None);
        incident.begin_step(entry.id, entry.time, false);
        self.paging.incidents.insert(entry.id, incident);
    }

    /// Stores the text of a repeated trigger if it has changed. Returns the word that the reply has for that.
    fn repeat_trigger(&mut self, entry: Applying, me: u64, id: u64, text: &str) -> &'static str {
        if self.newest_text(id) == Some(text) {
            self.count("repeats_of_the_same_text");
            return "same";
        }
        self.post_alert(entry, me, self.paging.incidents[&id].room, text);
        self.incident_mut(id).messages.push(entry.id);
        self.originals.insert(entry.id, id);
        self.count("changed_texts");
        "changed"
    }

    fn newest_text(&self, incident: u64) -> Option<&str> {
        self.current_room_text(*self.paging.incidents[&incident].messages.last()?)
    }

    /// Returns the unresolved incidents that an `acknowledge`, `escalate` or `resolve` matches.
    pub(super) fn select_incidents(&self, me: u64, fields: &[&str]) -> OrRefused<Vec<u64>> {
        if fields[0].contains(',') {
            let named = fields[0].split(',').filter_map(|id| self.paging.incident(number(id)));
            let open = named.filter(|one| one.resolved == NEVER && self.rooms.is_member(me, self.rooms.name(one.room)));
            return Ok(open.map(|incident| incident.id).collect());
        }
        if let Ok(id) = fields[0].parse() {
            let incident = self.paging.incident(id).filter(|_| self.rooms.has_message(id)).ok_or("NO_SUCH_MESSAGE")?;
            self.room_of_member(me, self.rooms.name(incident.room))?;
            return Ok(if incident.resolved == NEVER { vec![id] } else { Vec::new() });
        }
        let room =
            if fields.len() > 1 { self.room_of_monitor(me, fields[0])? } else { self.room_of_member(me, fields[0])? };
        let triggered = self.paging.unresolved(room).filter(|incident| incident.acknowledgement.is_none());
        Ok(match fields.get(1) {
            Some(dedup) => Vec::from_iter(self.find_by_dedup(room, me, dedup)),
            None => triggered.map(|incident| incident.id).collect(),
        })
    }

    fn acknowledge_room(&mut self, entry: Applying, me: u64, name: &str) -> OrRefused<Expected> {
        let room = self.room_of_member(me, name)?;
        let ids = self.select_incidents(me, &[name])?;
        let earlier = self.paging.room_acknowledgements.remove(&(room, me));
        let earlier = earlier.filter(|(_, time)| entry.time.abs_diff(*time) < CONTINUES_WITHIN);
        let mut count = earlier.map_or(0, |(count, _)| count);
        for id in ids.iter().take(INCIDENTS_PER_ENTRY) {
            self.acknowledge(entry, me, *id, None, NEVER);
            count += 1;
        }
        if ids.len() <= INCIDENTS_PER_ENTRY {
            return Ok(Expected::Counted(count));
        }
        self.paging.room_acknowledgements.insert((room, me), (count, entry.time));
        Ok(Expected::Unfinished)
    }

    pub(super) fn acknowledge(&mut self, entry: Applying, me: u64, id: u64, duration: Option<u64>, seen: u64) {
        let duration = duration.unwrap_or(self.paging.roster(self.paging.incidents[&id].room).ack_timeout);
        let incident = self.incident_mut(id);
        incident.end_step(entry.id);
        incident.is_escalated = false;
        incident.last_acknowledged = entry.id;
        incident.acknowledgement = Some(Acknowledgement { by: me, since: entry.id, stamp: entry.time, duration });
        self.record_event(entry, "acknowledged", me, id);
        self.report_answer(id, &format!("{} has acknowledged it", self.name_of(me)));
        self.record_answer(id);
        self.count("acknowledgements");
        self.limit_acknowledgement(entry, id, seen);
    }

    fn escalate(&mut self, entry: Applying, me: u64, id: u64) {
        let escalate = self.paging.roster(self.paging.incidents[&id].room).escalate;
        let incident = self.incident_mut(id);
        incident.acknowledgement = None;
        incident.steps_in_a_row = 0;
        incident.group.end_silence(entry.time);
        incident.group.coverage.snoozes.clear();
        // A step that is already due still pages its account, and the escalation applies to the following one.
        match incident.awaited_step().filter(|step| !step.waits || step.stamp + step.wait(escalate) <= entry.time) {
            Some(step) => {
                step.waits = false;
                incident.is_escalated = true;
            }
            None => incident.begin_step(entry.id, entry.time, false),
        }
        self.record_event(entry, "escalated", me, id);
        self.count("escalations");
    }

    pub(super) fn resolve(&mut self, entry: Applying, by: u64, id: u64) {
        self.record_event(entry, "resolved", by, id);
        self.report_answer(id, &format!("{} has resolved it", self.name_of(by)));
        if let Incident { room, has_expired: true, .. } = self.paging.incidents[&id] {
            self.deliveries.insert(self.deliveries.partition_point(|delivery| delivery.0 < id), (id, room, id, id));
        }
        self.close_incident(entry, id);
    }

    fn close_incident(&mut self, entry: Applying, id: u64) {
        let incident = self.incident_mut(id);
        let was_echo = incident.awaited_step().is_some_and(|step| step.is_echo && step.waits);
        incident.end_step(entry.id);
        incident.resolved = entry.id;
        let round = incident.round.clone();
        if let Some(record) = self.record_of(id) {
            record.resolved_at = Some(entry.time);
            record.flapping.round = round;
            record.flapping.incidents = record.flapping.incidents.saturating_sub(was_echo.into());
        }
        if let Some(heartbeat) = self.paging.heartbeats.values_mut().find(|one| one.incident == Some(id)) {
            *heartbeat = JobHeartbeat { since: entry.id, stamp: entry.time, incident: None, ..*heartbeat };
        }
    }

    /// Ends the incidents whose message or room an entry has removed. `by` is its account, or `None` for the retention.
    pub(super) fn end_removed_incidents(&mut self, entry: Applying, by: Option<u64>) {
        let is_removed = |incident: &&Incident| incident.resolved == NEVER && !self.rooms.has_message(incident.id);
        let removed: Vec<_> =
            self.paging.incidents.values().filter(is_removed).map(|one| (one.id, one.sender)).collect();
        for (id, sender) in removed {
            if self.rooms.was_erased(id) {
                self.report_answer(id, "it was removed");
                self.resolve(entry, by.unwrap_or(sender), id);
                self.count("removed_messages");
            } else {
                self.close_incident(entry, id);
            }
        }
        self.paging.heartbeats.retain(|(room, _), _| !self.rooms.has_ended(*room));
        self.paging.notices.retain(|room, _| !self.rooms.has_ended(*room));
        self.paging.failed_rooms.retain(|room| !self.rooms.has_ended(*room));
    }

    fn heartbeat(&mut self, entry: Applying, me: u64, fields: &[&str]) -> OrRefused<Expected> {
        let room = self.room_of_monitor(me, fields[0])?;
        let key = (room, fields[1].to_owned());
        let known = self.paging.heartbeats.get(&key).cloned();
        let incident = known.as_ref().and_then(|heartbeat| heartbeat.incident);
        let timeout = known.as_ref().map_or(TIMEOUT_DEFAULT, |heartbeat| heartbeat.timeout);
        let reported = JobHeartbeat { timeout, reporter: me, since: entry.id, stamp: entry.time, incident: None };
        if fields[2..] != ["0"] {
            self.paging.rosters.entry(room).or_default();
            self.register_monitor(room, me);
        } else if known.is_some() {
            let name = self.name_of(me);
            let line = format!("{name} has removed the heartbeat {}, so nobody is paged if that job stops.", key.1);
            self.tell_room(entry, room, line);
        }
        match (&fields[2..], incident) {
            (["fail", _mentions, text], Some(id)) => _ = self.repeat_trigger(entry, me, id, text),
            (["fail", _mentions, text], None) if self.paging.unresolved(room).count() >= INCIDENTS_MAX => {
                self.overflow(entry, me, room, text)?;
                self.paging.heartbeats.entry(key).or_insert(reported);
            }
            (["fail", _mentions, text], None) => {
                let origin = Incident { room, sender: me, alert: Some(key.clone()), ..Incident::default() };
                self.open_incident(entry, origin, text);
                let down = JobHeartbeat { incident: Some(entry.id), ..known.unwrap_or(reported) };
                self.paging.heartbeats.insert(key, down);
            }
            (rest, incident) => {
                if let Some(id) = incident {
                    self.resolve(entry, me, id);
                }
                match rest.first().map_or(timeout, |timeout| parse_duration(timeout)) {
                    0 => self.paging.heartbeats.remove(&key),
                    timeout => self.paging.heartbeats.insert(key, JobHeartbeat { timeout, ..reported }),
                };
            }
        }
        Ok(Expected::Counted(self.paging.jobs(room).count() as u64))
    }

    /// Applies an entry of the leader's pager. It names the entry that started each timer, and counts only if that timer still runs.
    pub(super) fn leader_entry(&mut self, entry: Applying, command: &str) -> OrRefused<Expected> {
        let fields: Vec<&str> = command.split('|').collect();
        let room = number(fields[1]);
        let timers = || {
            let pairs = fields[fields.len() - 1].split(',').map(|pair| pair.split_once(':').expect("id:version"));
            pairs.map(|(incident, since)| (number(incident), number(since)))
        };
        match fields[0] {
            _ if self.rooms.has_ended(room) => {}
            "notice" => self.post_notice(entry, room, Vec::new()),
            "handoff" => self.hand_off(entry, room, &[], &fields[2..]),
            "announce" => self.hand_off(entry, room, &fields[2..5], &fields[5..]),
            "told" => self.count("notices_for_others"),
            "planned" => self.begin_planned(entry, room, number(fields[2])),
            "hold" => self.change_hold(entry, room, &fields[2..]),
            "forwarded" => self.count("forwarded_notices"),
            "snoozed" => timers().for_each(|(id, since)| self.acknowledge_flap(entry, id, since)),
            "reroute" => timers().for_each(|(id, since)| self.reroute(entry, id, since)),
            "retried" => {
                let target = Target::of(number(fields[2]), room);
                let report = Report::parse(&[fields[3], "listed", "", ""]);
                timers().for_each(|step| self.log_retry(entry, step, target, &report));
            }
            "missed" => self.miss_heartbeat(entry, (room, fields[2].to_owned()), number(fields[3])),
            "grace" => {
                let heartbeat = self.paging.heartbeats.get_mut(&(room, fields[2].to_owned()));
                if let Some(one) = heartbeat.filter(|one| one.since == number(fields[3]) && one.incident.is_none()) {
                    one.since = entry.id;
                    one.stamp = entry.time - one.timeout.saturating_sub(5 * 60 * 1_000);
                }
            }
            "listed" => {}
            "ask-test" => self.ask_for_test(entry, room, &fields[2..]),
            "cluster" => self.report_cluster(entry, room, number(fields[2]), fields[3], fields[4])?,
            "withdraw" => self.withdraw(entry, room),
            "restart-timers" => self.restart_timers(entry, room),
            "ack-expired" => timers().for_each(|(id, since)| self.expire_acknowledgement(entry, id, since)),
            _ => {
                let report = Report::parse(&fields[3..]);
                let target = match number(fields[2]) {
                    _ if fields[3] == "nobody" => Target::Nobody,
                    account if account == room => Target::All,
                    account => Target::Account(account),
                };
                timers().for_each(|step| self.log_step(entry, step, target, &report));
            }
        }
        Ok(Expected::Noted)
    }

    fn report_cluster(
        &mut self,
        entry: Applying,
        room: u64,
        version: u64,
        condition: &str,
        text: &str,
    ) -> OrRefused<()> {
        let dedup = if condition.ends_with("-space") { "low-space" } else { "lost-replica" };
        if self.paging.cluster_reports.get(&room).copied().unwrap_or_default() != version {
            return Ok(());
        }
        self.paging.cluster_reports.insert(room, entry.id);
        self.paging.rosters.entry(room).or_default();
        if condition == "reduced" {
            text.split('\u{2028}').for_each(|line| self.tell_room(entry, room, line.to_owned()));
            return Ok(());
        }
        let sender = self.pager_account(entry);
        match (condition, self.find_by_dedup(room, sender, dedup)) {
            ("restored" | "enough-space", open) => open.into_iter().for_each(|id| self.resolve(entry, sender, id)),
            (_, open) => {
                match open {
                    Some(id) => _ = self.repeat_trigger(entry, sender, id, text),
                    None => {
                        let alert = Some((sender, dedup.to_owned()));
                        self.open_incident(entry, Incident { room, sender, alert, ..Incident::default() }, text);
                    }
                }
                let details = Details::of_report(if condition == "low-space" { "error" } else { "critical" }, text);
                self.observe(entry, open.unwrap_or(entry.id), details.observation(Novelty::Ordinary, false));
            }
        }
        Ok(())
    }

    fn expire_acknowledgement(&mut self, entry: Applying, id: u64, since: u64) {
        let incident = self.incident_mut(id);
        let is_unresolved = incident.resolved == NEVER;
        let Some(ended) = incident.acknowledgement.take_if(|one| is_unresolved && one.since == since) else { return };
        incident.restart(entry.id, entry.time);
        incident.group.end_silence(entry.time);
        self.record_event(entry, "expired", ended.by, id);
        let deadline = if ended.duration == 0 { NEVER } else { ended.stamp + ended.duration };
        self.paging.transitions.push(Transition::AcknowledgementExpired { deadline });
    }

    fn miss_heartbeat(&mut self, entry: Applying, key: (u64, String), since: u64) {
        let is_running = |heartbeat: &&mut JobHeartbeat| heartbeat.since == since && heartbeat.incident.is_none();
        let Some(heartbeat) = self.paging.heartbeats.get_mut(&key).filter(is_running) else {
            self.count("outdated_misses");
            return;
        };
        self.paging.transitions.push(Transition::HeartbeatMissed { deadline: heartbeat.stamp + heartbeat.timeout });
        let room = key.0;
        let reporter = Some(heartbeat.reporter).filter(|one| self.room_of_monitor(*one, self.rooms.name(room)).is_ok());
        let member = reporter.or(self.rooms.owner(room));
        let sender = member.unwrap_or_else(|| self.pager_account(entry));
        let heartbeat = self.paging.heartbeats.get_mut(&key).expect("it is running");
        heartbeat.incident = Some(entry.id);
        let text = format!("heartbeat {} missed", key.1);
        self.open_incident(entry, Incident { room, sender, alert: Some(key), ..Incident::default() }, &text);
    }

    /// Lets the room's timers start now if they seem to start in the future.
    fn restart_timers(&mut self, entry: Applying, room: u64) {
        for incident in self.paging.incidents.values_mut().filter(|incident| incident.room == room) {
            if let Some(step) = incident.awaited_step() {
                step.stamp = step.stamp.min(entry.time);
            }
            if let Some(acknowledgement) = &mut incident.acknowledgement {
                acknowledgement.stamp = acknowledgement.stamp.min(entry.time);
            }
        }
        for (_, heartbeat) in self.paging.heartbeats.iter_mut().filter(|((of, _), _)| *of == room) {
            heartbeat.stamp = heartbeat.stamp.min(entry.time);
        }
        self.count("restarted_timers");
    }
}
