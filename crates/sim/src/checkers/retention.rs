//! Checks that no delivered message is deleted before its retention period ends. It uses the true time, which no simulated clock
//! shows exactly.

use std::collections::HashMap;

use plainsong_replica::replica::maintenance::clocks::AGREE_MS;

use super::ensure;

/// The tolerated error: the difference between clocks that still agree, plus the normal error of a simulated clock.
const OFF_MS_MAX: u64 = AGREE_MS + 5_000;

/// Records when each message was delivered.
#[derive(Default)]
pub struct Retention {
    /// The true time, in milliseconds.
    pub now: u64,
    /// When each message was delivered.
    delivered: HashMap<u64, u64>,
}

impl Retention {
    /// Records that a message was marked as delivered now.
    pub fn record_delivery(&mut self, id: u64) {
        self.delivered.entry(id).or_insert(self.now);
    }

    /// How many messages were delivered.
    pub fn delivered_count(&self) -> usize {
        self.delivered.len()
    }

    /// Checks that a message that is being deleted was delivered at least `seconds` ago.
    pub fn check_expiry(&self, id: u64, seconds: u64) {
        let age = self.delivered.get(&id).map(|at| self.now - at);
        let is_over = age.is_some_and(|age| age + OFF_MS_MAX >= seconds * 1_000);
        ensure!(Retention, is_over, "{id} was delivered {age:?} ms ago, is kept for {seconds} s, and goes");
    }
}
