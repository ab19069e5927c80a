//! Writes that a page or its acknowledgement waits for. During a flood, such an *urgent* write passes both places where writes wait: the
//! full window of its replica, and the leader's backpressure.
//!
//! Any member can send urgent writes, so only a few pass each second. The others wait like any write.

use std::time::{Duration, Instant};

use chat::{Change, Command};

use crate::machine::payload;

/// The number of urgent writes that pass one place in [`PERIOD`]. An incident needs three or four.
const PASSES_MAX: u32 = 10;
const PERIOD: Duration = Duration::from_secs(1);

pub fn is_urgent(command: &Command) -> bool {
    matches!(
        command,
        Command::Paging(_)
            | Command::Phone(_)
            | Command::Kept(_)
            | Command::Change { change: Change::Paging(_) | Change::Answer(_) | Change::Monitor(_), .. }
    )
}

pub fn is_urgent_payload(payload: &[u8]) -> bool {
    payload::peek_command(payload).and_then(Command::parse).is_some_and(|command| is_urgent(&command))
}

/// Counts the urgent writes that have passed one place.
#[derive(Debug, Default)]
pub struct Passes {
    left: u32,
    renewed_at: Option<Instant>,
}

impl Passes {
    /// Returns whether another write may pass, and counts it.
    pub fn try_take(&mut self, now: Instant) -> bool {
        if self.renewed_at.is_none_or(|at| now >= at + PERIOD) {
            *self = Self { left: PASSES_MAX, renewed_at: Some(now) };
        }
        let may_pass = self.left > 0;
        self.left = self.left.saturating_sub(1);
        may_pass
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_urgent_writes_gets_only_a_few_passes_in_each_period() {
        let start = Instant::now();
        let mut passes = Passes::default();
        let count = (0..300).filter(|n| passes.try_take(start + PERIOD * *n / 100)).count();
        assert_eq!(count, 3 * PASSES_MAX as usize);
    }
}
