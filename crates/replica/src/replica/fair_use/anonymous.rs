//! Keeps connections that have not logged in from taking the processor time that logins need.
//!
//! Each connection has an allowance, which is ample for logging in. While passwords are being hashed, all connections beyond their
//! allowance share a tenth of the time: after each turn, a connection pauses until that turn and all earlier ones are paid for. Only
//! hashing needs this, because it has a lower priority than serving. At other times, a script may use the idle processor.

use std::time::{Duration, Instant};

const ALLOWANCE: Duration = Duration::from_millis(2);
/// A connection that has been idle for this long gets a new allowance, as it would by reconnecting.
const RENEWED_AFTER: Duration = Duration::from_secs(2);
/// The least that a turn costs. Its system calls and its queries of the state are not in its measured time.
const TURN_MIN: Duration = Duration::from_micros(100);
/// The inverse of the share.
const PAUSE_PER_WORK: u32 = 10;
/// A pause stays well below the timeouts of clients, however many connections flood.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What one connection has used without a login.
#[derive(Debug, Default)]
pub struct AnonymousUse {
    worked: Duration,
    worked_at: Option<Instant>,
    paused_until: Option<Instant>,
}

impl AnonymousUse {
    /// Returns when the connection may work again, or `None` if it may now.
    pub fn paused_until(&self, now: Instant) -> Option<Instant> {
        self.paused_until.filter(|until| *until > now)
    }
}

/// The share of all connections that have not logged in.
#[derive(Debug, Default)]
pub struct AnonymousShare {
    is_hashing: bool,
    paid_at: Option<Instant>,
}

impl AnonymousShare {
    /// Records whether any password is being hashed.
    pub fn set_hashing(&mut self, is_hashing: bool) {
        self.is_hashing = is_hashing;
    }

    /// Records a turn that took `time`, and pauses its connection if necessary.
    pub fn charge(&mut self, connection: &mut AnonymousUse, time: Duration, now: Instant) {
        let time = time.max(TURN_MIN);
        if connection.worked_at.replace(now).is_some_and(|at| at + RENEWED_AFTER <= now) {
            connection.worked = Duration::ZERO;
        }
        connection.worked += time;
        if self.is_hashing && connection.worked > ALLOWANCE {
            let start = self.paid_at.map_or(now, |at| at.max(now));
            self.paid_at = Some((start + time * PAUSE_PER_WORK).min(now + PAUSE_MAX));
            connection.paused_until = self.paid_at;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TURN: Duration = Duration::from_millis(1);

    /// Lets connections work whenever they may, and returns how many of 10,000 possible turns they took, and the time after that.
    fn flood(share: &mut AnonymousShare, connections: usize) -> (usize, Instant) {
        let mut now = Instant::now();
        let mut all =
            Vec::from_iter((0..connections).map(|_| AnonymousUse { worked: ALLOWANCE, ..AnonymousUse::default() }));
        let mut turns = 0;
        for _ in 0..10_000 {
            now += TURN;
            if let Some(connection) = all.iter_mut().find(|connection| connection.paused_until(now).is_none()) {
                share.charge(connection, TURN, now);
                turns += 1;
            }
        }
        (turns, now)
    }

    #[test]
    fn a_flood_gets_a_tenth_of_the_time_during_hashing_and_a_newcomer_does_not_wait() {
        for connections in [1, 50] {
            let mut share = AnonymousShare::default();
            share.set_hashing(true);
            let (turns, now) = flood(&mut share, connections);
            assert!((1_000..=1_000 + connections).contains(&turns), "{turns}");
            let mut newcomer = AnonymousUse::default();
            share.charge(&mut newcomer, TURN, now);
            assert_eq!(newcomer.paused_until(now), None);
        }
    }

    #[test]
    fn nobody_pauses_without_hashing() {
        assert_eq!(flood(&mut AnonymousShare::default(), 1).0, 10_000);
    }

    #[test]
    fn short_turns_use_up_the_allowance_and_an_idle_time_renews_it() {
        let now = Instant::now();
        let mut share = AnonymousShare::default();
        let mut connection = AnonymousUse::default();
        share.set_hashing(true);
        for _ in 0..21 {
            assert_eq!(connection.paused_until(now), None);
            share.charge(&mut connection, Duration::from_micros(1), now);
        }
        assert_eq!(connection.paused_until(now), Some(now + Duration::from_millis(1)));
        share.charge(&mut connection, TURN, now + RENEWED_AFTER);
        assert_eq!(connection.paused_until(now + RENEWED_AFTER), None);
    }
}
