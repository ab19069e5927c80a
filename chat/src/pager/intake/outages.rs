//! Rule 1: **every outage that still lasts pages, and a recovery ends only what began before it.**
//!
//! [`KeyHistory::decide`] is the whole rule, for every sender. Two notifications are compared by their sender's times. Where those do not
//! tell, the one that is logged later is newer, unless it is [late](Arrival::is_late): then their arrivals are compared. In doubt, a
//! trigger pages, and a recovery closes nothing. A sender's clock can be set back, so its times never fully dismiss a trigger that is
//! *unseen*, which means that no copy of it is remembered.
//!
//! | what happens | effect |
//! |---|---|
//! | A time is in the future. | It counts as that of its arrival, once the sender has given a right one. |
//! | A recovery dated 03:20 arrives, and then its own trigger, dated 03:10. | Nobody is paged. The outage gets a resolved incident, unless it has had one, or the recoveries of several outages have overtaken their triggers. |
//! | The same, but the trigger reaches its first host over two minutes after the recovery. | The clock may have been set back, so it opens an ordinary incident. Only a copy of one of the key's last eight triggers stays silent, for an hour. |
//! | A hook's trigger dated 03:30 arrives, and then a new one dated 03:20. | It counts only if it is more urgent, or follows a recovery by over two minutes. |
//! | A trigger dated 03:30 arrives, and then a recovery dated 03:20. | The incident stays open. |
//! | Alertmanager repeats a trigger within two minutes of its recovery, with the same `startsAt`. | It may be an echo. The incident opens at once, and its page waits. |
//! | A person resolves an incident, and a hook gets an equal trigger that is neither dated nor numbered. | It pages, unless it is a copy: another host has got it more often in the last two minutes, and it has no `Idempotency-Key`. While the incident is open, it interrupts nothing. |
//! | Host 1 gets an undated recovery and a new trigger. Within two minutes, host 2 gets its copy of that recovery. | The new incident stays open. |
//! | The same, but the second recovery has its own `Idempotency-Key`, or is a PagerDuty event from Alertmanager or Grafana, or one whose key has had triggers through only one host. | It is no copy, and resolves the incident. |
//! | A trigger waits in a frozen host, and its recovery reaches another. | If the outage has had no incident, it pages once. |
//! | A trigger and its recovery both wait in a frozen host. | Nobody is paged. |
//! | A recovery waits in a frozen host, and a new trigger reaches another. | The incident stays open. |
//! | A recovery waits in a frozen host, and its sender hangs up. | If a hook has dated it, it counts by that time. Otherwise it ends only an incident whose trigger has waited in the same stall. |
//!
//! Copies of an undated notification are recognised by how many of the last 16 each host has got. A host that restarts or misses a post can
//! lose count. A recovery's copy may then resolve the newer incident, and the copy of the trigger that follows it opens another.

use std::cmp::Ordering;

use crate::grammar::Millis;
use crate::limits::{RESOLVE_COPIES_MAX, SEEN_NOTIFICATIONS_MAX};
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row};
use crate::types::pager::arrival::{LATE_MILLIS, PRECISION_MILLIS, is_in_future};
use crate::types::pager::{AlertId, Arrival, TriggerResult};
use crate::types::{AccountId, MessageId};

/// For how long a repeated trigger is a copy, and a recovery's time outdates triggers.
const MEMORY_MILLIS: u64 = 60 * 60 * 1_000;
/// How far the hosts that receive a notification, and the peers that send it, are expected to lag behind each other.
const LAG_MILLIS: u64 = 2 * 60 * 1_000;

/// How a sender dates and repeats its notifications.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SenderKind {
    /// Alertmanager or Grafana. An alert that fires again can keep its time, and each peer can repeat what another has sent.
    Group,
    /// A hosted monitor. Its time, if it gives one, is that of a change of state.
    Hook,
    /// Anything else with a deduplication key. It gives no times.
    Plain,
    /// A job, whose failure is a trigger, and whose report is a recovery.
    Job,
}

/// What a notification says about its alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Says {
    /// It fires.
    Firing,
    /// It fires, and was well just before.
    Began,
    /// It has recovered.
    Recovered,
    /// Somebody has acknowledged it in the monitor.
    Acknowledged,
}

/// The part of a notification that is remembered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statement {
    /// A number that is equal for all its copies.
    pub fingerprint: u64,
    /// A hash of the identities of its firing alerts.
    pub alerts: u64,
    /// When the newest of its alerts began or ended, by the sender's clock.
    pub time: Option<Millis>,
    /// When and where it reached the cluster.
    pub arrival: Arrival,
}

/// A request about one deduplication key or job.
#[derive(Clone, Copy, Debug)]
pub struct Notification {
    /// Who sends it.
    pub sender: SenderKind,
    /// What it says.
    pub says: Says,
    /// What identifies and dates it.
    pub statement: Statement,
    /// Whether it cannot be a copy that a newer trigger has overtaken, as an `Idempotency-Key` shows.
    pub has_own_key: bool,
    /// Whether it is a job's report that has waited for longer than the job may stay silent.
    pub has_expired: bool,
    /// Whether its fingerprint differs for each event, although it has no time.
    pub is_numbered: bool,
    /// Whether it may be more urgent than the open incident.
    pub is_worse: bool,
    /// Whether `Feature::UnseenTriggers` is enabled.
    pub counts_if_unseen: bool,
    /// The time of its log entry.
    pub logged: Millis,
}

/// The state of a key's newest incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Latest {
    /// None is known.
    None,
    /// It is unresolved.
    Open,
    /// Its sender or a person resolved it at this time.
    Resolved(Millis),
}

/// What a notification does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Nothing, because it is outdated.
    Ignore,
    /// It opens an incident, or joins the open one.
    Fire(Novelty),
    /// It stores no text, and gets the reply of its original.
    Copy(Novelty, Original),
    /// Its outage is over, but has had no incident. It opens one that is resolved at once.
    Record,
    /// The same, but only a stall has kept it from paging. Its incident ends with its first page.
    PageOnce,
    /// It resolves or acknowledges the open incident, if there is one.
    Accept,
}

/// How a trigger relates to earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Novelty {
    /// Nothing special is known.
    Ordinary,
    /// An outage has begun since the previous trigger.
    NewOutage,
    /// It has the alerts and the time of an earlier one. If those have recovered, it may come from a peer that has yet to learn of that.
    Echo,
}

/// A trigger that has taken effect, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Original {
    /// Its [`Statement::fingerprint`].
    pub fingerprint: u64,
    /// The time of its log entry.
    pub time: Millis,
    /// What it has stored.
    pub result: TriggerResult,
}

/// What a sender has said about one key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyHistory {
    /// The last trigger of the newest incident, with the newest time and arrival among all of them.
    pub(crate) trigger: Option<Statement>,
    /// The newest recovery.
    pub(crate) recovery: Option<Statement>,
    /// Whether no recovery has ended that trigger.
    pub(crate) is_firing: bool,
    /// Whether that recovery has ended an outage whose trigger has not arrived.
    pub(crate) lacks_trigger: bool,
    /// Whether one incident has had triggers through several hosts. Until then, a plain sender may choose any one host for each request.
    pub(crate) uses_several_hosts: bool,
    /// The latest distinct triggers that have a time, and a hook's others once for every copy.
    pub(crate) triggers: Vec<Statement>,
    /// The latest recoveries, each once for every copy.
    pub(crate) recoveries: Vec<Statement>,
    /// The latest triggers of the current outage.
    pub(crate) originals: Vec<Original>,
    /// The incident of a [`Decision::PageOnce`].
    pub(crate) ends_after_page: Option<MessageId>,
}

impl KeyHistory {
    /// Returns what a notification does, and the history after it.
    pub fn decide(mut self, notification: Notification, latest: Latest) -> (Decision, Self) {
        let new = self.correct_times(notification, latest);
        let decision = match new.says {
            Says::Firing | Says::Began if new.is_doubted_hook() => match new.statement.time {
                Some(time) => self.on_dated_hook(new, time, latest),
                None => self.on_undated_hook(&new, latest),
            },
            Says::Firing | Says::Began => self.on_trigger(&new, latest, true),
            Says::Recovered => self.on_recovery(&new, latest == Latest::Open),
            Says::Acknowledged if self.arrived_after_trigger(&new) => Decision::Accept,
            Says::Acknowledged => Decision::Ignore,
        };
        (decision, self)
    }

    /// Keeps the reply to a [`Decision::Fire`] for its copies, if its sender makes any.
    pub fn remember_reply(&mut self, trigger: &Notification, result: TriggerResult) {
        if matches!(trigger.sender, SenderKind::Group | SenderKind::Hook) {
            let original = Original { fingerprint: trigger.statement.fingerprint, time: trigger.logged, result };
            push(&mut self.originals, original);
        }
    }

    /// Corrects the time of a notification that has waited while its sender's fast clock was corrected, as [`Self::correct_times`] would
    /// have if the two had been logged in order. From `Feature::OvertakenTimes` on, this precedes [`Self::decide`].
    pub fn correct_overtaken(&self, new: &mut Statement) {
        let shows_correction = |old: &Statement| {
            !old.is_ahead_of(old.arrival.latest) && old.time.is_some() && new.arrival.precedes(old.arrival, 0)
        };
        if self.triggers.iter().chain(&self.recoveries).any(shows_correction) {
            new.correct_future_time();
        }
    }

    /// Deals with a sender's wrong clock. A time that lay in the future counts as its arrival, once the sender gives one that does not.
    fn correct_times(&mut self, mut new: Notification, latest: Latest) -> Notification {
        let now = new.statement.arrival.latest;
        let is_forgotten = |old: &Statement| latest != Latest::Open && !old.is_within(MEMORY_MILLIS, now);
        if let Some(recovery) = self.recovery.as_mut().filter(|old| is_forgotten(old)) {
            recovery.time = None;
        }
        let is_copy = |old: &Statement| old.fingerprint == new.statement.fingerprint;
        let has_plausible_time = new.statement.time.is_some() && !new.statement.is_ahead_of(now);
        if let Some(original) = self.recoveries.iter().find(|old| new.says == Says::Recovered && is_copy(old)) {
            new.statement.time = original.time;
        } else if has_plausible_time && !self.triggers.iter().any(is_copy) {
            // A delayed notification from a fast clock looks right too, so a trigger keeps a time that has come meanwhile.
            let trigger = self.trigger.iter_mut().filter(|trigger| trigger.is_ahead_of(now));
            for old in trigger.chain(&mut self.recovery).chain(&mut self.recoveries) {
                old.correct_future_time();
            }
        }
        new
    }

    /// Lets an unseen trigger count against its time, if it is worse or has arrived long after a recovery.
    fn on_dated_hook(&mut self, mut new: Notification, time: Millis, latest: Latest) -> Decision {
        let said = new.statement;
        if let Some(original) = self.triggers.iter().find(|old| old.fingerprint == said.fingerprint) {
            // Either time may have been corrected, and corrections only move times back.
            new.statement.time = said.time.min(original.time);
            return self.on_trigger(&new, latest, true);
        }
        let is_open = latest == Latest::Open;
        let recoveries = || self.recoveries.iter().chain(&self.recovery);
        let long_past = || recoveries().filter(|old| said.arrived_long_after(old));
        let is_set_back = self.recovery.is_some_and(|newest| newest.time > said.time)
            && recoveries().all(|later| later.time <= said.time || long_past().any(|first| first.time == later.time));
        let has_recovered =
            self.trigger.is_some_and(|trigger| long_past().any(|old| trigger.arrival.latest < old.arrival.latest));
        // An open incident keeps its time, or a delayed recovery of an earlier outage could end it.
        if is_set_back && !is_open {
            self.move_times_before(time);
        }
        match self.on_trigger(&new, latest, true) {
            Decision::Ignore if is_open && (has_recovered || new.is_worse) => {
                self.record_trigger(said, true);
                Decision::Fire(if has_recovered { Novelty::NewOutage } else { Novelty::Ordinary })
            }
            Decision::Ignore => {
                push(&mut self.triggers, said);
                Decision::Ignore
            }
            decision => decision,
        }
    }

    /// Follows a clock that was set back to `time`. The copies of what is remembered get these times too, and so stay outdated.
    fn move_times_before(&mut self, time: Millis) {
        let triggers = self.trigger.iter_mut().chain(&mut self.triggers).map(|old| (old, 2));
        let recoveries = self.recovery.iter_mut().chain(&mut self.recoveries).map(|old| (old, 1));
        for (old, millis) in triggers.chain(recoveries) {
            old.time = old.time.min(Some(Millis(time.0.saturating_sub(millis))));
        }
    }

    /// Equal triggers without a time or a number can be separate events, so only the hosts' counts show a copy. An open incident stands for
    /// all of them.
    fn on_undated_hook(&mut self, new: &Notification, latest: Latest) -> Decision {
        let is_copy = new.is_numbered || count_at_host(&mut self.triggers, new);
        self.on_trigger(new, latest, is_copy || latest == Latest::Open)
    }

    fn on_trigger(&mut self, new: &Notification, latest: Latest, may_be_copy: bool) -> Decision {
        let said = new.statement;
        let is_repeat = self.trigger.is_some_and(|old| old.fingerprint == said.fingerprint);
        let ended_by = self.recovery.filter(|recovery| new.precedes(recovery, is_repeat));
        let is_ordered_by_times = ended_by.is_some_and(|recovery| new.compare_times(&recovery).is_some());
        let is_awaited_trigger = self.lacks_trigger
            && said.time > self.trigger.and_then(|old| old.time)
            && !(new.is_doubted_hook() && said.time < self.end_of_last_outage());
        let is_copy_of_firing = is_repeat && self.is_firing;
        let is_outdated = self.trigger.is_some_and(|old| new.precedes(&old, false));
        let has_had_incident = match (latest, ended_by) {
            (Latest::None, _) => false,
            (Latest::Open, _) => ended_by.is_some() || is_outdated,
            (Latest::Resolved(_), Some(_)) if is_ordered_by_times => !is_awaited_trigger,
            (Latest::Resolved(at), Some(_)) => said.arrived_by(at),
            (Latest::Resolved(at), None) => is_copy_of_firing && new.has_waited_through(at),
        };
        if has_had_incident {
            return Decision::Ignore;
        }
        let decision = match (ended_by, self.original_of(new, latest).filter(|_| may_be_copy)) {
            (Some(recovery), _) if is_ordered_by_times || recovery.arrival.is_late => Decision::Record,
            (Some(_), _) => Decision::PageOnce,
            (None, Some(original)) => Decision::Copy(self.novelty_of(new, latest), original),
            (None, None) => Decision::Fire(self.novelty_of(new, latest)),
        };
        self.record_trigger(said, latest == Latest::Open || matches!(decision, Decision::Copy(..)));
        self.is_firing = ended_by.is_none();
        decision
    }

    /// Returns the time of the recovery that followed the last trigger, if the newest recovery is another one.
    fn end_of_last_outage(&self) -> Option<Millis> {
        let [began, newest] = [self.trigger, self.recovery].map(|old| old.and_then(|old| old.time));
        self.recoveries.iter().map(|old| old.time).filter(|time| began < *time && *time < newest).min()?
    }

    /// After a person's resolve, copies are ignored only while they can still be on their way.
    fn original_of(&self, new: &Notification, latest: Latest) -> Option<Original> {
        let age = |time: Millis| new.logged.0.abs_diff(time.0);
        let is_current = latest == Latest::Open || matches!(latest, Latest::Resolved(at) if age(at) < LAG_MILLIS);
        let is_original =
            |old: &Original| old.fingerprint == new.statement.fingerprint && age(old.time) < MEMORY_MILLIS;
        self.originals.iter().copied().find(is_original).filter(|_| is_current)
    }

    fn novelty_of(&self, new: &Notification, latest: Latest) -> Novelty {
        let said = new.statement;
        let is_group = new.sender == SenderKind::Group;
        let is_known = self.triggers.iter().any(|old| (old.alerts, old.time) == (said.alerts, said.time));
        let recovery = self.recovery.filter(|old| !self.is_firing && old.is_within(LAG_MILLIS, said.arrival.latest));
        // If an outage begins during an echo, the first peer reports only its end.
        let is_over = said.time.is_some()
            && recovery.is_some_and(|old| said.time < old.time)
            && self.trigger.is_some_and(|old| old.alerts == said.alerts);
        let is_newest = self.trigger.is_some_and(|old| new.compare_times(&old) == Some(Ordering::Greater));
        let is_recent_repeat = is_known && (latest == Latest::Open || recovery.is_some());
        let time_is_a_beginning = is_group || new.says == Says::Began;
        if is_group && (is_over || is_recent_repeat) {
            Novelty::Echo
        } else if is_newest && time_is_a_beginning {
            Novelty::NewOutage
        } else {
            Novelty::Ordinary
        }
    }

    fn record_trigger(&mut self, said: Statement, has_same_incident: bool) {
        if !has_same_incident {
            self.trigger = None;
            self.originals.clear();
        }
        self.uses_several_hosts |= self.trigger.is_some_and(|old| old.arrival.receiver != said.arrival.receiver);
        let merge = |old: Statement| Statement {
            time: old.time.max(said.time),
            arrival: old.arrival.merge(said.arrival),
            ..said
        };
        self.trigger = Some(self.trigger.map_or(said, merge));
        self.lacks_trigger = false;
        self.ends_after_page = None;
        if said.time.is_some() {
            self.triggers.retain(|old| old.fingerprint != said.fingerprint);
            push(&mut self.triggers, said);
        }
    }

    fn on_recovery(&mut self, new: &Notification, is_open: bool) -> Decision {
        let said = new.statement;
        let sends_to_all_hosts = self.uses_several_hosts || new.sender != SenderKind::Plain;
        let is_copy = count_at_host(&mut self.recoveries, new) && sends_to_all_hosts;
        // A host that lags behind the others has opened the incident with its own copy of the trigger.
        let is_own = self.trigger.is_some_and(|trigger| trigger.arrival.has_same_receiver(said.arrival));
        let may_end_undated = (!is_copy || is_own) && self.arrived_after_trigger(new) && !new.has_expired;
        // The sender's clock may have been set back while this waited in a stalled host.
        let is_overtaken = new.is_doubted_hook() && self.triggers.iter().any(|old| old.arrived_long_after(&said));
        let ends_outage = match self.trigger.and_then(|trigger| new.compare_times(&trigger)) {
            Some(order) => order.is_gt() && !is_overtaken,
            None => may_end_undated,
        };
        let is_newest = !is_copy && !self.recovery.is_some_and(|old| new.precedes(&old, false));
        let has_newest_time = said.time > self.recovery.and_then(|old| old.time);
        if has_newest_time {
            // Without an incident, a late recovery of an earlier outage also ends `is_firing`.
            let times = self.recovery.and_then(|old| old.time).zip(self.trigger.and_then(|old| old.time));
            let awaits_recovery = new.is_doubted_hook() && times.is_some_and(|(recovery, trigger)| recovery < trigger);
            self.lacks_trigger = !self.is_firing && !is_open && !awaits_recovery;
        }
        let closes_incident = is_open && ends_outage && self.is_firing;
        if is_newest || closes_incident {
            self.recovery = Some(said);
        }
        if ends_outage || !is_open {
            self.is_firing = false;
            self.originals.clear();
        }
        let counts = if is_open { ends_outage } else { is_newest };
        if counts { Decision::Accept } else { Decision::Ignore }
    }

    /// A sender that has given up takes its request for lost, and need not take it back. So that then counts only for an incident which
    /// has come through the same stall.
    fn arrived_after_trigger(&self, new: &Notification) -> bool {
        let arrival = new.statement.arrival;
        match self.trigger.map(|trigger| trigger.arrival) {
            _ if !arrival.is_late => true,
            // The incident of a missed heartbeat has no trigger.
            None => new.sender == SenderKind::Job && !arrival.is_abandoned,
            Some(trigger) => {
                let shares_stall = self.is_firing && trigger.is_late && trigger.has_same_receiver(arrival);
                trigger.precedes(arrival, PRECISION_MILLIS) && (shares_stall || !arrival.is_abandoned)
            }
        }
    }
}

impl Notification {
    /// Returns whether neither its time nor its likeness to an earlier one is taken as proof.
    fn is_doubted_hook(&self) -> bool {
        self.counts_if_unseen && self.sender == SenderKind::Hook
    }

    /// Compares it with `old` by the sender's times, if they tell.
    fn compare_times(&self, old: &Statement) -> Option<Ordering> {
        let order = self.statement.time?.cmp(&old.time?);
        // A group can fire again with its old time, so its times only ever speak for an outage.
        let speaks_for_outage = order.is_lt() == (self.says == Says::Recovered);
        (order.is_ne() && (self.sender == SenderKind::Hook || speaks_for_outage)).then_some(order)
    }

    /// Returns whether it was sent before `old`. If it repeats the last trigger, the doubt is against it: no alert fires again, unchanged,
    /// within a few milliseconds of its recovery.
    fn precedes(&self, old: &Statement, is_repeat: bool) -> bool {
        if let Some(order) = self.compare_times(old) {
            return order.is_lt();
        }
        let mut arrival = self.statement.arrival;
        if is_repeat && self.statement.time.and(old.time).is_some() {
            arrival.latest = arrival.earliest;
        }
        let margin = if is_repeat { -PRECISION_MILLIS } else { PRECISION_MILLIS };
        arrival.is_late && arrival.precedes(old.arrival, margin) && !is_in_future(old.arrival.earliest, self.logged)
    }

    /// Returns whether it was waiting in a stalled host at the time `at`, such as that of a person's resolve.
    fn has_waited_through(&self, at: Millis) -> bool {
        let arrival = self.statement.arrival;
        arrival.is_late && arrival.latest < at && at <= self.logged
    }

    /// Returns whether this may be another host's copy. A group's dated recovery counts however often it comes.
    fn may_have_copies(&self) -> bool {
        let is_exempt =
            self.sender == SenderKind::Job || self.sender == SenderKind::Group && self.statement.time.is_some();
        !is_exempt && !self.has_own_key && self.statement.arrival.receiver != 0
    }
}

impl Statement {
    fn arrived_by(&self, time: Millis) -> bool {
        self.arrival.earliest.0 <= time.0.saturating_add_signed(PRECISION_MILLIS)
    }

    fn arrived_long_after(&self, other: &Self) -> bool {
        self.arrival.latest.0 > other.arrival.latest.0.saturating_add(LAG_MILLIS)
    }

    fn is_ahead_of(&self, now: Millis) -> bool {
        self.time.is_some_and(|time| is_in_future(time, now))
    }

    fn correct_future_time(&mut self) {
        if self.is_ahead_of(self.arrival.latest) {
            // Many senders round their times down to a second.
            self.time = Some(Millis(self.arrival.earliest.0.saturating_sub(LATE_MILLIS)));
        }
    }

    fn is_within(&self, millis: u64, now: Millis) -> bool {
        self.arrival.latest.0.abs_diff(now.0) < millis
    }
}

/// Adds a notification to those that are `received`. Returns whether it is a copy, because another host has lately got it more often.
fn count_at_host(received: &mut Vec<Statement>, new: &Notification) -> bool {
    let mut said = new.statement;
    let is_equal =
        |old: &&Statement| old.fingerprint == said.fingerprint && old.is_within(LAG_MILLIS, said.arrival.latest);
    let at_host = |host| received.iter().filter(is_equal).filter(move |old| old.arrival.receiver == host);
    let count = at_host(said.arrival.receiver).count();
    let original = received.iter().find_map(|old| at_host(old.arrival.receiver).nth(count)).copied();
    // A copy is forgotten together with its original, or the hosts' counts would drift apart.
    said.arrival.latest = original.unwrap_or(said).arrival.latest;
    if said.time.is_some() || new.may_have_copies() {
        received.push(said);
    }
    if received.len() > RESOLVE_COPIES_MAX {
        let oldest = received[0].arrival.latest;
        received.retain(|old| old.arrival.latest != oldest);
    }
    original.is_some() && new.may_have_copies()
}

fn push<T>(latest: &mut Vec<T>, item: T) {
    latest.push(item);
    latest.drain(..latest.len().saturating_sub(SEEN_NOTIFICATIONS_MAX));
}

impl Row for KeyHistory {
    const TABLE: &'static str = "key";
    type Owner = AccountId;
    type Key = AlertId;
}

encode_fields! {
    AlertId { owner, hash }
    Arrival { receiver, position, earliest, latest, is_late, is_abandoned }
    Statement { fingerprint, alerts, time, arrival }
    Original { fingerprint, time, result }
    KeyHistory { trigger, recovery, is_firing, lacks_trigger, uses_several_hosts, triggers, recoveries, originals, ends_after_page }
}

impl Encoding for TriggerResult {
    fn encode(&self, out: &mut String) {
        (*self as u64).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        [Self::New, Self::Changed, Self::Same].get(usize::try_from(u64::decode(rest)?).ok()?).copied()
    }
}
