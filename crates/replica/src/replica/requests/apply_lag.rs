//! Notices when the leader's state falls behind a flood of writes.
//!
//! Each replica paces its writes by its own state. The leader's state also answers the queries for notifications and pages, so without a
//! brake, the followers write faster than it applies, and its own clients wait ever longer.

use std::time::{Duration, Instant};

use plainsong_consensus::Index;

const LAG_MAX: Duration = Duration::from_millis(40);
/// Fewer waiting entries are no flood, so holding others back would not help.
const ENTRIES_MIN: u64 = 64;

/// Times one entry after another on its way through the state.
#[derive(Debug, Default)]
pub struct ApplyLag(Option<(Index, Instant)>);

impl ApplyLag {
    /// Returns whether the state is behind, given the last entries that it has received and applied. Call it in every turn.
    pub fn observe(&mut self, submitted: Index, applied: Index, now: Instant) -> bool {
        self.0.take_if(|(timed, _)| *timed <= applied);
        submitted.0 >= applied.0 + ENTRIES_MIN && self.0.get_or_insert((submitted, now)).1 + LAG_MAX <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_behind_while_many_entries_have_waited_for_long() {
        let start = Instant::now();
        let mut lag = ApplyLag::default();
        let steps =
            [(0, 9, 0, false), (99, 9, 0, false), (100, 200, 0, false), (140, 400, 199, true), (141, 400, 200, false)];
        for (millis, submitted, applied, is_behind) in steps {
            let now = start + Duration::from_millis(millis);
            assert_eq!(lag.observe(Index(submitted), Index(applied), now), is_behind, "after {millis} ms");
        }
    }
}
