//! Tracks when each account has read or written something, because a recently active account is not away. Pure: the time is an argument.
//!
//! Each replica sees all of it in the log, so a new leader knows what the last one knew.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chat::{AccountId, Effect, EventKind, MessageId};
use foldhash::HashMap;

/// Everything that an account does within this time is merged into one period of activity.
const ACTIVE_PERIOD: Duration = Duration::from_secs(1);
/// How often accounts without recent activity are forgotten.
const TRIM_INTERVAL: Duration = Duration::from_secs(60);

/// The times at which each account has recently read or written something, as seen in the applied entries.
#[derive(Debug)]
pub struct Activity {
    /// How long an account's last period of activity is kept.
    last_kept: Duration,
    /// How long an account's earlier periods of activity are kept.
    earlier_kept: Duration,
    /// For each account, its last period of activity, which most messages only extend, and its earlier ones.
    periods: HashMap<AccountId, (ActivePeriod, VecDeque<ActivePeriod>)>,
    trimmed: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct ActivePeriod {
    /// The id of the entry with which the period began.
    first: MessageId,
    ends: Instant,
    last: Instant,
}

/// Returns the account whose reading or writing caused `effect`, if any.
pub fn actor(effect: &Effect) -> Option<AccountId> {
    match effect {
        Effect::Push { from, .. } | Effect::MessagePosted { from, .. } => Some(*from),
        Effect::Read { mark, .. } => Some(mark.account),
        Effect::NotifyAccount { account, event } if event.what == EventKind::Seen => Some(*account),
        _ => None,
    }
}

impl Activity {
    /// Creates an empty tracker. The arguments say how far back [`Activity::last`] and [`Activity::last_before`] must see.
    pub fn new(last: Duration, last_before: Duration) -> Self {
        Self { last_kept: last.max(last_before), earlier_kept: last_before, periods: HashMap::default(), trimmed: None }
    }

    /// Records the activity that the effect of an applied entry shows, if any.
    pub fn on_applied(&mut self, effect: &Effect, now: Instant) {
        if let Some(account) = actor(effect) {
            self.add(account, effect.at(), now);
        }
    }

    /// Records that `account` was active in `entry`, at the time `at`. An earlier time does not replace a later one.
    pub fn add(&mut self, account: AccountId, entry: MessageId, at: Instant) {
        let new = || ActivePeriod { first: entry, ends: at + ACTIVE_PERIOD, last: at };
        let (period, earlier) = self.periods.entry(account).or_insert_with(|| (new(), VecDeque::new()));
        if at < period.ends {
            period.last = period.last.max(at);
        } else {
            earlier.push_back(std::mem::replace(period, new()));
            while earlier.pop_front_if(|period| period.last + self.earlier_kept < at).is_some() {}
        }
    }

    /// Returns when the account was last active, or `None` if no recent activity is known.
    pub fn last(&self, account: AccountId) -> Option<Instant> {
        Some(self.periods.get(&account)?.0.last)
    }

    /// Returns when the account was last active before `message`, or `None` if that is unknown. The result is up to a second too late if
    /// the account stayed active after the message.
    pub fn last_before(&self, account: AccountId, message: MessageId) -> Option<Instant> {
        let (last, earlier) = self.periods.get(&account)?;
        Some(earlier.iter().chain([last]).rfind(|period| period.first < message)?.last)
    }

    /// Forgets the accounts whose last activity is too old to matter.
    pub fn trim(&mut self, now: Instant) {
        if self.trimmed.is_none_or(|at| at + TRIM_INTERVAL <= now) {
            self.trimmed = Some(now);
            self.periods.retain(|_, (period, _)| now < period.last + self.last_kept);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn activity_is_remembered_as_long_as_it_matters() {
        let bob = AccountId(2);
        let start = Instant::now();
        let at = |seconds: u64| start + Duration::from_secs(seconds);
        let mut activity = Activity::new(Duration::from_secs(600), Duration::from_secs(30));
        for second in 1..=100 {
            activity.add(bob, MessageId(10 * second), at(second));
        }
        activity.add(bob, MessageId(5), at(0));
        assert_eq!(activity.last(bob), Some(at(100)));
        assert_eq!(activity.last_before(bob, MessageId(805)), Some(at(80)));
        assert_eq!(activity.last_before(bob, MessageId(605)), None);
        activity.trim(at(699));
        assert_eq!(activity.last(bob), Some(at(100)));
        activity.trim(at(760));
        assert_eq!(activity.last(bob), None);
    }
}
