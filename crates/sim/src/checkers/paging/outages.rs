//! Verifies what the manual promises for notifications that are late, repeated or out of order.
//!
//! It knows what each sender meant, and when each post really arrived. Where that leaves a doubt, it demands nothing. Arrivals are dated by
//! the hosts' clocks, so it needs steady ones.
//!
//! Holds: Every outage that still lasts pages, and a recovery ends only what began before it.
//! Holds: A monitor's request that has waited through a stall does not undo what its sender has said since.
//! Holds: A monitor's clock that is set back silences no critical alert.
//! Holds: A hook's repeated event is no copy.

use std::collections::{BTreeMap, BTreeSet};

use chat::limits::RESOLVE_COPIES_MAX;
use chat::pager::{Arrival, Says, SenderKind, Urgency};

use super::Paging;
use crate::checkers::ensure;
use crate::checkers::model::{Incident, Model, NEVER, Notified};
use crate::world::{MS, SECOND, Time, true_clock_at};

/// Two arrivals that are further apart are in a certain order, in spite of the errors of clocks and kernels.
const ARRIVAL_MARGIN: Time = 50 * MS;
/// For how long the manual promises that copies and echoes are recognised.
const COPIES_WITHIN: Time = 120 * SECOND;

/// The time that a sender gives to the beginning or the end of an outage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SenderTime {
    #[default]
    None,
    Right(Time),
    /// It lies in the future.
    Fast(Time),
    /// The true time, and how far the clock has been set back by then.
    SetBack(Time, Time),
}

/// The truth about one copy of a notification.
#[derive(Clone, Copy, Debug)]
pub struct Post {
    pub sender: SenderKind,
    pub says: Says,
    /// The number of the outage that it reports or ends.
    pub outage: u64,
    /// When the notification was sent. Its copies have the same time.
    pub sent: Time,
    pub time: SenderTime,
    /// A measured value in its text.
    pub value: u64,
    pub is_critical: bool,
    pub has_own_key: bool,
    /// The earliest time at which its host believes that it can have arrived.
    pub earliest: Time,
    pub arrived: Time,
}

/// A post that was committed.
#[derive(Clone, Copy, Debug)]
struct Logged {
    id: u64,
    post: Post,
    arrival: Arrival,
    /// The unresolved incident of its key before and after it.
    before: Option<u64>,
    after: Option<u64>,
    has_opened: bool,
}

#[derive(Default)]
pub struct Outages {
    /// The submitted posts, by receiver, position and sender's key.
    posts: BTreeMap<(u64, u64, String), Post>,
    /// The committed posts, by room, account and key.
    logged: BTreeMap<(u64, (u64, String)), Vec<Logged>>,
}

impl Logged {
    fn arrived_before(&self, other: &Self) -> bool {
        self.post.arrived + ARRIVAL_MARGIN < other.post.earliest
    }

    /// Returns whether the times that the manual goes by show that this was sent first. One of the two is a recovery.
    fn is_known_to_precede(&self, other: &Self) -> bool {
        let place = |one: &Self| (one.post.outage, one.post.says == Says::Recovered);
        place(self) < place(other)
            && match (self.post.time, other.post.time) {
                (SenderTime::Right(_), SenderTime::Right(_)) => true,
                (SenderTime::SetBack(_, own), SenderTime::SetBack(_, later)) if own == later => true,
                (_, SenderTime::SetBack(..)) => {
                    self.post.says == Says::Recovered
                        && self.post.arrived + COPIES_WITHIN + ARRIVAL_MARGIN < other.post.sent
                }
                (SenderTime::Fast(_), SenderTime::Right(time)) => self.post.arrived + ARRIVAL_MARGIN < time,
                (SenderTime::None, SenderTime::None) => self.arrived_before(other),
                _ => false,
            }
    }

    fn has_same_host(&self, other: &Self) -> bool {
        self.arrival.receiver != 0 && self.arrival.receiver == other.arrival.receiver
    }

    /// Returns whether its time is that of a change of state, so that its arrival does not matter.
    fn is_dated_hook(&self) -> bool {
        self.post.sender == SenderKind::Hook && self.post.time != SenderTime::None
    }

    fn has_fast_time(&self) -> bool {
        matches!(self.post.time, SenderTime::Fast(_))
    }

    fn set_back(&self) -> Time {
        if let SenderTime::SetBack(_, by) = self.post.time { by } else { 0 }
    }

    fn has_ended_incident(&self) -> bool {
        self.before.is_some() && self.after.is_none()
    }
}

/// A post that has just been committed, with the earlier ones of its key. Each check returns the name of the case that it has verified.
struct Story<'a> {
    new: Logged,
    earlier: &'a [Logged],
    /// The key's newest incident before the post, and the incident that the post has opened.
    previous: Option<&'a Incident>,
    opened: Option<&'a Incident>,
    is_held: bool,
}

impl Story<'_> {
    fn triggers(&self) -> impl Iterator<Item = &Logged> {
        self.earlier.iter().filter(|one| matches!(one.post.says, Says::Firing | Says::Began))
    }

    fn recoveries(&self) -> impl Iterator<Item = &Logged> {
        self.earlier.iter().filter(|one| one.post.says == Says::Recovered)
    }

    /// Returns the trigger that has opened the unresolved incident. That of a missed heartbeat has none.
    fn opener(&self) -> Option<&Logged> {
        self.triggers().find(|trigger| Some(trigger.id) == self.new.before)
    }

    /// Returns whether no earlier recovery can be the end of a trigger's outage.
    fn lasts(&self, trigger: &Logged) -> bool {
        self.recoveries().all(|recovery| recovery.is_known_to_precede(trigger))
    }

    fn is_recent(&self) -> bool {
        self.earlier.iter().all(|one| self.new.post.arrived < one.post.sent + COPIES_WITHIN)
    }

    /// Returns whether a recovery can pass for another host's copy of an earlier one.
    fn can_be_copy(&self, recovery: &Logged) -> bool {
        let hosts = BTreeSet::from_iter(self.triggers().map(|trigger| trigger.arrival.receiver));
        let makes_copies = match recovery.post.sender {
            SenderKind::Job => false,
            SenderKind::Plain => !recovery.post.has_own_key && hosts.len() > 1,
            SenderKind::Group | SenderKind::Hook => recovery.post.time == SenderTime::None,
        };
        makes_copies && self.recoveries().any(|other| other.id < recovery.id && !other.has_same_host(recovery))
    }

    #[track_caller]
    fn demand(&self, holds: bool, case: &'static str) -> Option<&'static str> {
        ensure!(Outages, holds, "the promise for {case} is broken by {:?} after {:?}", self.new, self.earlier);
        Some(case)
    }

    /// An outage that still lasts has an incident, unless a person has ended it.
    fn check_lasting_outage(&self) -> Option<&'static str> {
        let is_ended_by_person = self.previous.is_some_and(|incident| {
            self.new.before.is_none()
                && !incident.ends_after_page
                && self.earlier.iter().all(|one| one.id != incident.resolved)
        });
        if !self.lasts(&self.new) || is_ended_by_person {
            return None;
        }
        let stays_open =
            self.new.after.is_some() && self.opened.or(self.previous).is_some_and(|one| !one.ends_after_page);
        let case = if self.recoveries().last().is_some_and(Logged::has_fast_time) {
            "outages_after_a_fast_clock"
        } else if self.recoveries().last().is_some_and(|last| last.set_back() < self.new.set_back()) {
            "outages_after_a_set_back"
        } else if self.new.arrival.is_late {
            "late_triggers_of_lasting_outages"
        } else {
            "lasting_outages"
        };
        self.demand(stays_open, case)
    }

    /// The first copy of a critical trigger makes the open incident critical, whatever its time.
    fn check_worse_trigger(&self) -> Option<&'static str> {
        let new = &self.new;
        let opener = self.opener().filter(|_| new.post.is_critical)?;
        if self.triggers().any(|one| one.post.time == new.post.time) {
            return None;
        }
        let case =
            if opener.set_back() < new.set_back() { "worse_triggers_after_a_set_back" } else { "worse_triggers" };
        self.demand(self.previous.is_some_and(|incident| incident.urgency() == Urgency::Critical), case)
    }

    /// After a person's resolve, a hook's new undated event pages, and the further copies of an earlier one do not.
    fn check_repeated_event(&self) -> Option<&'static str> {
        let new = &self.new;
        let resolved = self.previous?.record.as_ref()?.resolved_at?;
        let is_undated_hook = new.post.sender == SenderKind::Hook && new.post.time == SenderTime::None;
        if !is_undated_hook || !self.is_recent() || !self.lasts(new) || new.arrival.receiver == 0 {
            return None;
        }
        // The manual relies on the hosts' counts. Those are right if a host has got each event, while that was among the last ones.
        let equal = || self.triggers().filter(|one| one.post.value == new.post.value);
        let first_copy = |post: &Logged| self.triggers().position(|one| one.post.sent == post.post.sent);
        let is_timely =
            |(at, copy): (usize, &Logged)| first_copy(copy).is_none_or(|first| at < first + RESOLVE_COPIES_MAX / 2);
        let has_got = |host: &Logged, event: &Logged| {
            equal().any(|one| one.post.sent == event.post.sent && one.has_same_host(host))
        };
        let has_got_all = |host: &Logged| equal().all(|event| has_got(host, event));
        if !self.triggers().chain([new]).enumerate().all(is_timely) {
            return None;
        }
        if first_copy(new).is_some() {
            let is_copy = self.recoveries().next().is_none() && equal().any(has_got_all);
            return is_copy.then(|| self.demand(self.opened.is_none(), "copied_events"))?;
        }
        let follows_resolve =
            true_clock_at(new.post.earliest.saturating_sub(ARRIVAL_MARGIN)).cast_unsigned() > resolved;
        (follows_resolve && equal().next().is_some() && has_got_all(new))
            .then(|| self.demand(self.opened.is_some(), "repeated_events"))?
    }

    /// A hook's trigger that follows its dated recovery pages nobody. Its outage gets a resolved incident, unless it has had one.
    fn check_outdated_trigger(&self) -> Option<&'static str> {
        let new = &self.new;
        let is_decided = new.is_dated_hook() && !new.has_fast_time() && new.before.is_none();
        let recovery = self.recoveries().find(|recovery| is_decided && new.is_known_to_precede(recovery))?;
        if self.triggers().any(|one| one.has_opened && one.post.outage == new.post.outage) {
            return self.demand(self.opened.is_none(), "triggers_of_recorded_outages");
        }
        // Its recovery is the first that was heard of this outage, and came when all was known to be well.
        let (older, newer): (Vec<&Logged>, _) = self.earlier.iter().partition(|one| one.id < recovery.id);
        let is_only_missing = older.last().is_none_or(|last| last.has_ended_incident())
            && older.iter().all(|one| one.post.outage < new.post.outage && !one.has_fast_time())
            && older.iter().all(|one| one.set_back() == new.set_back())
            && newer.iter().all(|one| one.post.sent == recovery.post.sent);
        if is_only_missing {
            return self.demand(self.opened.is_some() && new.after.is_none(), "recorded_outages");
        }
        self.demand(new.after.is_none(), "triggers_after_dated_recoveries")
    }

    /// A trigger that has waited while its recovery was logged pages once, unless that has waited too.
    fn check_overtaken_trigger(&self) -> Option<&'static str> {
        let new = &self.new;
        let recovery = self.recoveries().last()?;
        let is_newest = |other: &Logged| other.arrived_before(recovery) && other.post.outage <= recovery.post.outage;
        let is_overtaken = new.arrival.is_late
            && !new.is_dated_hook()
            && is_newest(new)
            && self.recoveries().all(|other| other.id == recovery.id || is_newest(other))
            && !self.can_be_copy(recovery);
        if !is_overtaken || new.before.is_some() {
            return None;
        }
        let resolved = self.previous.and_then(|incident| incident.record.as_ref()?.resolved_at);
        let stall = true_clock_at(new.post.earliest.saturating_sub(ARRIVAL_MARGIN)).cast_unsigned();
        if resolved.is_some_and(|time| time >= stall) {
            // That incident may or may not have been the one of this outage.
            return self.demand(
                self.opened.is_none_or(|one| one.ends_after_page || one.resolved != NEVER),
                "overtaken_triggers",
            );
        }
        if recovery.arrival.is_late || self.is_held {
            return self.demand(self.opened.is_some() && new.after.is_none(), "outages_within_a_stall");
        }
        self.demand(self.opened.is_some_and(|one| one.ends_after_page), "outages_that_page_once")
    }

    /// A peer's trigger for an outage that has just recovered opens an incident whose page waits.
    fn check_echo(&self) -> Option<&'static str> {
        let new = &self.new;
        let end = self.recoveries().find(|recovery| self.previous.is_some_and(|one| one.resolved == recovery.id))?;
        let is_echo = new.post.sender == SenderKind::Group
            && new.post.time != SenderTime::None
            && !new.arrival.is_late
            && new.is_known_to_precede(end);
        if !is_echo || !self.is_recent() {
            return None;
        }
        self.demand(self.opened.is_some_and(|one| one.steps[0].is_echo || one.group.snooze.is_some()), "echoes")
    }

    /// A recovery does not end an outage that began after it.
    fn check_outdated_recovery(&self) -> Option<&'static str> {
        let new = &self.new;
        let is_dated = matches!(new.post.time, SenderTime::Right(_) | SenderTime::SetBack(..));
        let is_newer = |trigger: &&Logged| {
            new.before.is_some()
                && trigger.after == new.before
                && new.is_known_to_precede(trigger)
                && self.lasts(trigger)
        };
        self.triggers().find(is_newer).filter(|_| is_dated || new.arrival.is_late)?;
        self.demand(new.after.is_some(), if is_dated { "outdated_dated_recoveries" } else { "overtaken_recoveries" })
    }

    /// The copy of an undated recovery does not end an incident that the host of its original has opened since.
    fn check_copied_recovery(&self) -> Option<&'static str> {
        let new = &self.new;
        let opener = self.opener().filter(|opener| opener.post.outage > new.post.outage)?;
        let has_original =
            |copy: &Logged| self.recoveries().any(|one| one.post.sent == copy.post.sent && one.has_same_host(opener));
        let prompt = || self.triggers().filter(|trigger| !trigger.arrival.is_late);
        let has_shown_copies =
            prompt().any(|one| prompt().any(|other| one.after == other.after && !one.has_same_host(other)));
        // A host that has joined in later loses its count when the oldest recoveries are forgotten.
        let first = self.recoveries().next()?;
        let has_got_first =
            |host: &Logged| self.recoveries().any(|one| one.post.sent == first.post.sent && one.has_same_host(host));
        let is_counted = self.recoveries().count() <= RESOLVE_COPIES_MAX || has_got_first(opener) && has_got_first(new);
        let is_copy = new.post.time == SenderTime::None
            && is_counted
            && new.arrival.receiver != 0
            && !new.has_same_host(opener)
            && has_original(new)
            // A host that has missed a recovery cannot be known to be ahead.
            && self.recoveries().filter(|one| one.has_same_host(new)).all(has_original)
            && (matches!(new.post.sender, SenderKind::Group | SenderKind::Hook) || has_shown_copies);
        if !is_copy || !self.is_recent() {
            return None;
        }
        self.demand(new.after.is_some(), "copied_recoveries")
    }

    /// A recovery whose sender has hung up ends only an incident whose trigger has waited with it.
    fn check_abandoned_recovery(&self) -> Option<&'static str> {
        let new = &self.new;
        if !new.arrival.is_abandoned || new.is_dated_hook() || new.before.is_none() {
            return None;
        }
        if !new.has_ended_incident() {
            return Some("abandoned_recoveries");
        }
        let has_waited = |trigger: &Logged| trigger.arrival.is_late && trigger.has_same_host(new);
        let is_right = self.opener().map_or_else(|| self.triggers().any(has_waited), has_waited);
        self.demand(is_right, "abandoned_recoveries_with_their_triggers")
    }

    /// Any other recovery that follows all triggers resolves the incident.
    fn check_current_recovery(&self) -> Option<&'static str> {
        let new = &self.new;
        let is_late = new.arrival.is_late;
        let follows = |trigger: &Logged| trigger.is_known_to_precede(new) && (!is_late || trigger.arrived_before(new));
        // A job's late report may be older than its timeout.
        let is_doubtful =
            new.arrival.is_abandoned || is_late && new.post.sender == SenderKind::Job || self.can_be_copy(new);
        // What a clock has shown before it was set back counts only for the incident of that time.
        let counts = |trigger: &&Logged| trigger.set_back() >= new.set_back() || trigger.after == new.before;
        if new.before.is_none() || is_doubtful || !self.triggers().filter(counts).all(follows) {
            return None;
        }
        let case = if self.opener().is_some_and(Logged::has_fast_time) {
            "recoveries_after_a_fast_clock"
        } else if self.recoveries().any(|one| one.set_back() < new.set_back()) {
            "recoveries_after_a_set_back"
        } else if new.post.has_own_key {
            "keyed_recoveries"
        } else if is_late {
            "late_recoveries"
        } else {
            "recoveries"
        };
        self.demand(new.has_ended_incident(), case)
    }

    /// An acknowledgement that has waited does not silence an incident that began after it.
    fn check_overtaken_acknowledgement(&self) -> Option<&'static str> {
        let new = &self.new;
        self.opener().filter(|opener| new.arrival.is_late && new.arrived_before(opener))?;
        self.demand(self.previous.is_some_and(|one| one.last_acknowledged != new.id), "overtaken_acknowledgements")
    }
}

impl Paging {
    /// Records what a post for this key means.
    pub fn record_post(&mut self, key: &str, arrival: Arrival, post: Post) {
        self.outages.posts.insert((arrival.receiver, arrival.position, key.to_owned()), post);
    }

    /// Checks the effect of the post that the entry `id` has logged.
    pub(super) fn check_notification(&mut self, model: &Model, id: u64, notified: Notified) {
        let Notified { room, alert, arrival, previous, before, after } = notified;
        let post = self.outages.posts[&(arrival.receiver, arrival.position, alert.1.clone())];
        let opened = model.paging.incident(id);
        let new = Logged { id, post, arrival, before, after, has_opened: opened.is_some() };
        let earlier = self.outages.logged.entry((room, alert)).or_default();
        let story = Story {
            new,
            earlier,
            previous: previous.and_then(|id| model.paging.incident(id)),
            opened,
            is_held: opened.is_some_and(|incident| model.is_hold_for(incident)),
        };
        let cases = match post.says {
            Says::Firing | Says::Began => vec![
                story.check_lasting_outage(),
                story.check_worse_trigger(),
                story.check_repeated_event(),
                story.check_outdated_trigger(),
                story.check_overtaken_trigger(),
                story.check_echo(),
            ],
            Says::Recovered => vec![
                story.check_outdated_recovery(),
                story.check_copied_recovery(),
                story.check_abandoned_recovery(),
                story.check_current_recovery(),
            ],
            Says::Acknowledged => vec![story.check_overtaken_acknowledgement()],
        };
        earlier.push(new);
        for case in cases.into_iter().flatten() {
            self.count(case);
        }
    }
}
