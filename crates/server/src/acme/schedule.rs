//! Decides when a replica orders a certificate. Pure: times are arguments, in Unix seconds.
//!
//! The replicas do not take turns, because that would need agreement just when a host is down. But they share the rate limits of one
//! account. Those of Let's Encrypt are:
//! - five failed validations of a name at once, and then one every twelve minutes. So each of N replicas waits N times as long;
//! - 1,152 failed validations of a name in a row, after which the account is paused. So the wait doubles, up to half a day;
//! - 300 orders in three hours, and five certificates for the same names in a week.

use serde::{Deserialize, Serialize};

use crate::config::Validity;

/// The wait after a failed validation doubles after this many failures. While one of three hosts is down, a few attempts usually suffice.
const FAILURES_PER_DOUBLING: u32 = 4;
/// The longest wait after a failed validation.
const VALIDATION_WAIT_MAX: u64 = 12 * 60 * 60;
/// The first wait after a failure that is not one of a validation. It doubles each time.
const OUTAGE_WAIT_MIN: u64 = 5;
/// The longest wait after such a failure.
const OUTAGE_WAIT_MAX: u64 = 60 * 60;
/// The longest `Retry-After` that is honoured. It is the longest period of any of the rate limits.
const RETRY_AFTER_MAX: u64 = 7 * 24 * 60 * 60;

/// Returns when a certificate is renewed: after half of its lifetime, which leaves the other half for retries. The authority's
/// own suggestion (ARI) is not requested.
pub(super) fn renewal_time(validity: Validity) -> u64 {
    validity.end.saturating_sub(validity.lifetime / 2)
}

/// The orders that have failed since the last success. They are stored, so that restarts do not use up the rate limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Failures {
    /// The time of the last failure.
    last: u64,
    /// The number of orders in which a validation failed, or whose certificate was unusable.
    validations: u32,
    /// The number of orders since then that failed otherwise, for example because the authority did not answer.
    outages: u32,
    /// Whether all hosts answered challenges just before the last failed validation.
    hosts_answered: bool,
    /// The time before which the authority has asked for no further order.
    not_before: u64,
}

impl Failures {
    /// Returns the time before which the authority wants no request. Not even the operator overrides it.
    pub fn not_before(&self) -> u64 {
        self.not_before
    }

    /// Returns the number of failures of both kinds.
    pub fn count(&self) -> u32 {
        self.validations.saturating_add(self.outages)
    }

    /// Adds a failed validation. `hosts_answered` says whether all hosts passed this replica's own test of the challenge.
    pub fn with_validation(self, now: u64, hosts_answered: bool) -> Self {
        Self { last: now, validations: self.validations.saturating_add(1), outages: 0, hosts_answered, ..self }
    }

    /// Adds a failure that is not one of a validation.
    pub fn with_outage(self, now: u64) -> Self {
        Self { last: now, outages: self.outages.saturating_add(1), ..self }
    }

    /// Adds the wait that the authority has asked for in a `Retry-After` header. The wait is capped.
    pub fn with_retry_after(self, now: u64, seconds: u64) -> Self {
        Self { not_before: now + seconds.min(RETRY_AFTER_MAX), ..self }
    }

    /// Moves the times back if the clock has been set back to before the last failure. Otherwise the next order would wait too long.
    pub fn as_of(self, now: u64) -> Self {
        let jump = self.last.saturating_sub(now);
        Self { last: self.last - jump, not_before: self.not_before.saturating_sub(jump), ..self }
    }
}

/// The pace of one replica's orders.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    /// The value of `acme.retry_seconds`.
    pub retry_seconds: u64,
    /// The number of replicas that share the account.
    pub replicas: u64,
}

impl Schedule {
    /// Returns the earliest time for an order that has been due since `due_since`. `hosts_answer` says whether all hosts behind the
    /// certificate's names answer challenges at the moment.
    pub fn next_order(&self, failures: &Failures, due_since: u64, hosts_answer: bool) -> u64 {
        // A host that is starting, or a DNS record that is new, costs no failed validation. A host that stays down must not stop renewals.
        let patience = if hosts_answer { 0 } else { self.retry_seconds };
        let retry = failures.last + self.wait(failures, hosts_answer);
        (due_since + patience).max(retry).max(failures.not_before)
    }

    fn wait(&self, failures: &Failures, hosts_answer: bool) -> u64 {
        if failures.outages > 0 {
            return doubled(OUTAGE_WAIT_MIN, failures.outages - 1, OUTAGE_WAIT_MAX);
        }
        if failures.validations == 0 {
            return 0;
        }
        let share = self.retry_seconds * self.replicas;
        let is_repaired = hosts_answer && !failures.hosts_answered;
        let doublings = if is_repaired { 0 } else { (failures.validations - 1) / FAILURES_PER_DOUBLING };
        doubled(share, doublings, VALIDATION_WAIT_MAX.max(share))
    }
}

fn doubled(seconds: u64, times: u32, limit: u64) -> u64 {
    seconds.saturating_mul(2_u64.saturating_pow(times)).min(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 24 * 60 * 60;
    const NOW: u64 = 1_800_000_000;
    const THREE: Schedule = Schedule { retry_seconds: 720, replicas: 3 };

    /// Returns the times of one replica's orders within `days`, if each fails as `fail` says.
    fn orders(schedule: Schedule, days: u64, fail: impl Fn(Failures, u64) -> Failures) -> Vec<u64> {
        let mut failures = Failures::default();
        let mut times = Vec::new();
        for _ in 0..10_000 {
            let time = schedule.next_order(&failures, NOW, false);
            if time > NOW + days * DAY {
                return times;
            }
            times.push(time);
            failures = fail(failures, time);
        }
        panic!("more than 10,000 orders");
    }

    /// Whether a token bucket of this size, which gains a token every `refill` seconds, admits all requests.
    fn is_admitted(times: &[u64], size: u64, refill: u64) -> bool {
        let mut full_at = 0;
        times.iter().all(|&time| {
            full_at = time.max(full_at) + refill;
            full_at <= time + size * refill
        })
    }

    #[test]
    fn replicas_whose_validations_always_fail_stay_within_the_limits_of_lets_encrypt() {
        for replicas in 1..=5 {
            let one = orders(Schedule { replicas, ..THREE }, 90, |failures, now| failures.with_validation(now, false));
            // At worst, all replicas order at the same moments.
            let all: Vec<u64> = one.iter().flat_map(|&time| std::iter::repeat_n(time, replicas as usize)).collect();
            assert!(is_admitted(&all, 5, 720), "failed validations per hour, with {replicas} replicas");
            assert!(is_admitted(&all, 1152, DAY), "failed validations in a row, with {replicas} replicas");
            assert!(one.iter().filter(|&&time| time < NOW + DAY).count() >= 10, "it tries often on the first day");
            assert!(one.windows(2).all(|two| two[1] - two[0] <= DAY / 2), "it never gives up");
        }
    }

    #[test]
    fn an_authority_that_is_down_is_asked_soon_and_then_hourly() {
        let times = orders(THREE, 2, Failures::with_outage);
        let waits: Vec<u64> = times.windows(2).map(|two| two[1] - two[0]).collect();
        assert_eq!((&waits[..3], waits.last()), (&[5, 10, 20][..], Some(&3600)));
        let five: Vec<u64> = times.iter().flat_map(|&time| [time; 5]).collect();
        assert!(is_admitted(&five, 300, 36), "orders per account");
    }

    #[test]
    fn a_host_that_does_not_answer_delays_the_first_order_only_for_a_while() {
        let none = Failures::default();
        assert_eq!(THREE.next_order(&none, NOW, true), NOW);
        assert_eq!(THREE.next_order(&none, NOW, false), NOW + 720);
    }

    #[test]
    fn the_wait_shrinks_when_the_missing_host_is_back() {
        let failed =
            |hosts_answered| (0..40).fold(Failures::default(), |so_far, _| so_far.with_validation(NOW, hosts_answered));
        assert_eq!(THREE.next_order(&failed(false), 0, false), NOW + DAY / 2);
        assert_eq!(THREE.next_order(&failed(false), 0, true), NOW + 3 * 720);
        assert_eq!(THREE.next_order(&failed(true), 0, true), NOW + DAY / 2, "the cause is elsewhere");
    }

    #[test]
    fn retry_after_is_honoured_up_to_a_week() {
        let after =
            |seconds| THREE.next_order(&Failures::default().with_outage(NOW).with_retry_after(NOW, seconds), 0, true);
        assert_eq!([1, DAY, u64::MAX].map(after), [NOW + 5, NOW + DAY, NOW + 7 * DAY]);
    }

    #[test]
    fn a_failure_under_a_clock_that_was_a_year_ahead_does_not_block_renewals() {
        let ahead = NOW + 365 * DAY;
        let failures = Failures::default().with_validation(ahead, true).with_retry_after(ahead, 3600);
        assert_eq!(THREE.next_order(&failures.as_of(NOW), 0, true), NOW + 3600);
        assert_eq!(failures.as_of(ahead + 1), failures);
    }

    #[test]
    fn a_certificate_is_renewed_after_half_of_its_lifetime() {
        assert_eq!(renewal_time(Validity { end: NOW + 90 * DAY, lifetime: 90 * DAY }), NOW + 45 * DAY);
    }
}
