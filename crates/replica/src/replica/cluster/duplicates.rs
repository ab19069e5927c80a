//! Notices that two processes run under one id. A run that has ended never comes back. So one that is linked again after
//! another has been running all the time:
//!   1. replica 3 is linked, as run A;
//!   2. a second process is started with `-i 3`: run B, whose link replaces A's;
//!   3. A dials again.

use std::time::{Duration, Instant};

use plainsong_consensus::Run;

/// The minimum interval between two warnings that two processes run under one id.
const DUPLICATE_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Detects two processes that both claim to be the same replica.
#[derive(Debug, Default)]
pub struct DuplicateDetector {
    now: Option<Run>,
    before: Option<Run>,
    warned: Option<Instant>,
}

impl DuplicateDetector {
    /// Records that the peer process `run` has connected. Returns whether to warn that two processes run under this id.
    pub fn on_link_up(&mut self, run: Run, now: Instant) -> bool {
        if self.now == Some(run) {
            return false;
        }
        let is_back = self.before == Some(run);
        self.before = self.now.replace(run);
        let warn = is_back && self.warned.is_none_or(|at| now.duration_since(at) >= DUPLICATE_WARNING_INTERVAL);
        if warn {
            self.warned = Some(now);
        }
        warn
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Boot;

    fn run(boot: u64, nonce: u32) -> Run {
        Run { boot: Boot(boot), nonce }
    }

    #[test]
    fn a_returning_run_is_a_duplicate_but_a_restart_is_not() {
        let mut detector = DuplicateDetector::default();
        let start = Instant::now();
        for boot in 1..5 {
            assert!(!detector.on_link_up(run(boot, 7), start), "a restart");
            assert!(!detector.on_link_up(run(boot, 7), start), "a link that was lost, and dialed again");
        }
        assert!(!detector.on_link_up(run(1, 9), start), "another disk, or a second process: not known yet");
        assert!(detector.on_link_up(run(4, 7), start), "the first still runs");
        assert!(!detector.on_link_up(run(1, 9), start), "told already");
        assert!(detector.on_link_up(run(4, 7), start + DUPLICATE_WARNING_INTERVAL));
    }
}
