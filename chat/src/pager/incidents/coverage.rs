//! Rule 2: **an answer covers what was firing when it was given, at that severity.**
//!
//! [`Coverage::observe`] finds what a trigger adds to that, and [`super::interruptions`] acts on it. An acknowledgement writes nothing
//! here, because one request can acknowledge a thousand large groups. What it covers is what the last trigger before it has left.

use std::collections::BTreeSet;

use super::records::hash_text;
use crate::grammar::Millis;
use crate::limits::KNOWN_ALERTS_MAX;
use crate::pager::intake::outages::Novelty;
use crate::storage::Row;
use crate::storage::encoding::encode_fields;
use crate::types::MessageId;
use crate::types::pager::{AlertIdentity, AlertList, Severity, Snooze, Timer, Urgency};

/// How long the page for an [echo](Novelty::Echo) waits. The third peer of Alertmanager sends 30 seconds after the first, and a dead
/// host adds the recipe's ten.
pub const ECHO_WAIT_MILLIS: u64 = 50_000;
/// The number of snoozes across flaps that one key keeps.
const SNOOZES_MAX: usize = 50;

/// A severity as it is stored for comparing: the [`Severity::rank`] of a known word, or else a larger number that tells unknown words apart.
/// The default is below all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rating(pub(crate) u64);

impl Rating {
    /// That of an alert without a severity.
    pub(crate) const NONE: Self = Self(Urgency::BY_RANK.len() as u64);

    /// Rates the severity of an alert.
    pub fn of(severity: Option<&Severity>) -> Self {
        match severity {
            None => Self::NONE,
            Some(word) if word.urgency() == Urgency::Unrated => Self(Self::NONE.0 + 1 + hash_text(word.as_str()) / 2),
            Some(word) => Self(word.rank()),
        }
    }

    pub(crate) fn urgency(self) -> Option<Urgency> {
        (self.0 > 0).then(|| Urgency::BY_RANK.get(self.0 as usize).copied().unwrap_or(Urgency::Unrated))
    }

    /// Returns whether `other` is known to be no worse. An unknown word can mean anything up to `critical`.
    pub fn covers(self, other: Self) -> bool {
        let worst_case = if other.0 > Self::NONE.0 { Some(Urgency::Error) } else { other.urgency() };
        self == other || worst_case < self.urgency()
    }

    /// The words in a group change only as its alerts come and go, so a recovery must not count as a changed word.
    fn in_group(self) -> Self {
        Self(self.0.min(Self::NONE.0))
    }
}

/// What is firing in an incident, or else what fired last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Firing {
    /// The alerts of a group, in ascending order. Other senders have none.
    pub(crate) alerts: Vec<AlertIdentity>,
    /// The number of alerts that the sender has only counted.
    pub(crate) unlisted: u64,
    /// How bad it is.
    pub rating: Rating,
}

/// A snooze across flaps, with what it is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FlapSnooze {
    /// Who has set it, and when it ends.
    pub snooze: Snooze,
    /// The index of its log entry.
    pub index: u64,
    /// What it covers.
    pub firing: Firing,
}

/// What the answers to an incident with a key cover.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// What the last trigger has left.
    pub firing: Firing,
    /// The snoozes of the key, the oldest first. Its next incident inherits them.
    pub snoozes: Vec<FlapSnooze>,
    /// The index of the last entry that raised the severity, or 0.
    pub worsened: u64,
    /// The timer that the acknowledgement had before an echo shortened it.
    pub before_echo: Option<Option<Timer>>,
    /// The index of the last trigger's entry.
    pub(crate) observed: u64,
    /// The worst that the acknowledgement covers.
    pub(crate) rating: Rating,
    /// The alerts that only an echo has brought back.
    pub(crate) echoed: Vec<AlertIdentity>,
}

/// What a trigger says about its incident.
#[derive(Clone, Copy, Debug)]
pub struct Observation<'a> {
    /// Its alerts, if it has any.
    pub alerts: Option<&'a AlertList>,
    /// Its severity, if it names one.
    pub severity: Option<&'a Severity>,
    /// How bad it says that things are. A reminder does not say.
    pub rating: Option<Rating>,
    /// What rule 1 has found.
    pub novelty: Novelty,
    /// Whether it is a copy. That may be old, so an alert which it lacks need not have recovered.
    pub is_copy: bool,
}

/// What a trigger adds to an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addition {
    /// Nothing: it is a reminder, a changed value, or an improvement.
    Nothing,
    /// A flap that this snooze covers.
    Snoozed(Snooze),
    /// Alerts that have recovered, and may have returned.
    Echo,
    /// Nothing, and the alerts of an echo have recovered again.
    EchoEnded,
    /// An alert that was not firing, or a new outage.
    New,
    /// A severity that is higher, or may be.
    Worse,
}

impl Coverage {
    /// Starts the coverage of a key's next incident.
    #[must_use]
    pub fn inherited(mut self, now: Millis) -> Self {
        self.snoozes.retain(|one| now < one.snooze.until);
        Self { snoozes: self.snoozes, ..Self::default() }
    }

    /// Takes the trigger in the entry `index`. `acknowledged` is the index of the acknowledgement in force. Returns what the trigger adds,
    /// and those of its alerts that are neither known nor snoozed.
    pub fn observe(
        &mut self,
        seen: Observation<'_>,
        acknowledged: Option<u64>,
        index: u64,
        now: Millis,
    ) -> (Addition, Vec<AlertIdentity>) {
        if acknowledged.is_none_or(|answer| answer > self.observed) {
            self.rating = self.firing.rating;
            self.echoed.clear();
            self.before_echo = None;
        }
        self.observed = index;
        let firing = self.firing.after(seen);
        let mut news = Vec::from_iter(firing.alerts.iter().copied().filter(|alert| !self.firing.has(*alert)));
        let is_worse = !self.rating.covers(firing.rating);
        let has_grown = firing.unlisted > self.firing.unlisted;
        let added = Firing {
            alerts: if news.is_empty() { &firing.alerts } else { &news }.clone(),
            unlisted: if has_grown { firing.unlisted } else { 0 },
            rating: if is_worse { firing.rating } else { Rating::default() },
        };
        self.echoed.retain(|alert| firing.has(*alert));
        self.firing = firing;

        if !is_worse && !has_grown && news.is_empty() && seen.novelty != Novelty::NewOutage {
            let has_echo_ended = self.before_echo.is_some() && self.echoed.is_empty();
            return (if has_echo_ended { Addition::EchoEnded } else { Addition::Nothing }, news);
        }
        let addition = match self.snooze_for(&added, now) {
            Some(snooze) => Addition::Snoozed(snooze),
            None if seen.novelty == Novelty::Echo && !(news.is_empty() && self.echoed.is_empty()) => {
                self.echoed.extend(&news);
                return (Addition::Echo, news);
            }
            None if is_worse => {
                self.worsened = index;
                Addition::Worse
            }
            None => Addition::New,
        };
        if is_worse {
            self.rating = self.firing.rating;
        }
        self.before_echo = None;
        news.retain(|alert| self.longest_snooze(now, |covered| covered.has(*alert)).is_none());
        (addition, news)
    }

    /// Returns the first to end among the snoozes that together cover `firing`, or `None` if they do not.
    pub fn snooze_for(&self, firing: &Firing, now: Millis) -> Option<Snooze> {
        let mut first = self.longest_snooze(now, |covered| {
            covered.is_as_bad_as(firing)
                && (firing.alerts.is_empty() || covered.alerts.iter().any(|alert| firing.has(*alert)))
        })?;
        for alert in &firing.alerts {
            let snooze = self.longest_snooze(now, |covered| covered.has(*alert))?;
            first = std::cmp::min_by_key(first, snooze, |snooze| snooze.until);
        }
        Some(first)
    }

    fn longest_snooze(&self, now: Millis, covers: impl Fn(&Firing) -> bool) -> Option<Snooze> {
        let fitting = self.snoozes.iter().filter(|one| now < one.snooze.until && covers(&one.firing));
        fitting.map(|one| one.snooze).max_by_key(|snooze| snooze.until)
    }

    /// Adds a snooze, which replaces those that cover nothing else. Beyond the limits, the oldest ones end.
    pub fn add_snooze(&mut self, new: FlapSnooze) {
        self.snoozes.retain(|old| {
            !(new.firing.is_as_bad_as(&old.firing) && old.firing.alerts.iter().all(|alert| new.firing.has(*alert)))
        });
        self.snoozes.push(new);
        while self.snoozes.len() > SNOOZES_MAX
            || self.snoozes.iter().map(|one| one.firing.alerts.len()).sum::<usize>() > KNOWN_ALERTS_MAX
        {
            self.snoozes.remove(0);
        }
    }
}

impl Firing {
    fn has(&self, alert: AlertIdentity) -> bool {
        self.alerts.binary_search(&alert).is_ok()
    }

    fn is_as_bad_as(&self, other: &Self) -> bool {
        self.rating.covers(other.rating) && self.unlisted >= other.unlisted
    }

    fn after(&self, seen: Observation<'_>) -> Self {
        let mut next = self.clone();
        if let Some(list) = seen.alerts.filter(|list| list.alerts.iter().any(|alert| alert.identity.is_some())) {
            let mut alerts = BTreeSet::from_iter(list.firing().filter_map(|alert| alert.identity));
            if seen.is_copy || list.unlisted > 0 {
                let named = BTreeSet::from_iter(list.alerts.iter().filter_map(|alert| alert.identity));
                let unnamed = self.alerts.iter().filter(|alert| !named.contains(alert));
                alerts.extend(unnamed.take(KNOWN_ALERTS_MAX.saturating_sub(alerts.len())));
            }
            next.alerts = Vec::from_iter(alerts);
            next.unlisted = if seen.is_copy { self.unlisted } else { list.unlisted };
        }
        if let Some(rating) = seen.rating.map(|rating| if next.alerts.is_empty() { rating } else { rating.in_group() })
        {
            let may_be_outdated = seen.is_copy && next.alerts.len() >= self.alerts.len();
            let may_lower = seen.severity.is_some() && !may_be_outdated;
            if may_lower || !self.rating.covers(rating) {
                next.rating = rating;
            }
        }
        next
    }
}

impl Row for Coverage {
    const TABLE: &'static str = "coverage";
    type Owner = MessageId;
    type Key = ();
}

encode_fields! {
    AlertIdentity { 0 }
    Timer { since, millis }
    Snooze { by, until }
    Rating { 0 }
    Firing { alerts, unlisted, rating }
    FlapSnooze { snooze, index, firing }
    Coverage { firing, snoozes, worsened, before_echo, observed, rating, echoed }
}
