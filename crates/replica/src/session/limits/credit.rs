//! Keeps refused writes out of the replicated log.
//!
//! A `send` to an account that does not exist is refused only when its entry is applied, so it costs every replica an entry on its disk.
//! The state could be asked first ([`chat::predict_outcome`]), but then each write takes one more round trip, and none are pipelined. So a
//! connection has a *credit* of bytes that may be in flight unchecked. Accepted writes raise it, as in the slow start of TCP. A refusal
//! takes all of it: from then on, each write is checked first, until one is accepted. So refused entries take at most twice the bytes of
//! accepted ones, and [`FIRST_BYTES`] for each login.

use super::window::IN_FLIGHT_BYTES_MAX;

/// The credit of a new connection, in bytes: enough for its first lines.
const FIRST_BYTES: u64 = 1024;
/// The approximate size of a log entry without its request line.
pub const ENTRY_BYTES: usize = 128;
/// The bytes of credit that each accepted byte earns.
const GROWTH: u64 = 2;

#[derive(Clone, Copy, Debug)]
pub struct WriteCredit(u64);

/// Whether the next write is submitted at once, waits for earlier answers, or is checked first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CreditDecision {
    Go,
    /// Wait until the writes in flight are answered.
    Wait,
    /// Check against the state whether the write would be refused, before submitting it.
    CheckFirst,
}

impl Default for WriteCredit {
    fn default() -> Self {
        Self(FIRST_BYTES)
    }
}

impl WriteCredit {
    pub fn verdict(&self, in_flight_bytes: u64, entry_bytes: u64) -> CreditDecision {
        if in_flight_bytes + entry_bytes <= self.0 {
            CreditDecision::Go
        } else if in_flight_bytes > 0 {
            CreditDecision::Wait
        } else {
            CreditDecision::CheckFirst
        }
    }

    pub fn accepted(&mut self, entry_bytes: u64) {
        self.0 = IN_FLIGHT_BYTES_MAX.min(self.0 + GROWTH * entry_bytes);
    }

    /// Halves the credit, because the replica is overloaded.
    pub fn slowed(&mut self) {
        self.0 /= 2;
    }

    pub fn refused(&mut self) {
        self.0 = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends lines of so many bytes for some rounds, each answered at once. Returns the bytes that went unexamined.
    fn rounds(credit: &mut WriteCredit, line: u64, rounds: u32, is_accepted: bool) -> u64 {
        let mut sum = 0;
        for _ in 0..rounds {
            let mut under_way = 0;
            while credit.verdict(under_way, line) == CreditDecision::Go && under_way < IN_FLIGHT_BYTES_MAX {
                under_way += line;
            }
            sum += under_way;
            let lines = (under_way / line).max(1);
            for _ in 0..lines {
                if is_accepted {
                    credit.accepted(line)
                } else {
                    credit.refused()
                };
            }
        }
        sum
    }

    #[test]
    fn accepted_writes_enable_pipelining_and_one_refusal_disables_it() {
        let mut credit = WriteCredit::default();
        rounds(&mut credit, 60, 7, true);
        assert_eq!(credit.verdict(200 * 1024, 60), CreditDecision::Go);
        credit.refused();
        assert_eq!(credit.verdict(0, 60), CreditDecision::CheckFirst);
        assert_eq!(credit.verdict(60, 60), CreditDecision::Wait);
    }

    #[test]
    fn refused_bytes_are_bounded_by_accepted_ones() {
        let mut credit = WriteCredit::default();
        let mut accepted = 0;
        let mut refused = rounds(&mut credit, 100, 50, false);
        for _ in 0..200 {
            accepted += 100;
            credit.accepted(100);
            refused += rounds(&mut credit, 100, 50, false);
        }
        assert!(refused <= GROWTH * accepted + FIRST_BYTES, "{refused} of {accepted}");
    }
}
