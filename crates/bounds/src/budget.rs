//! The work that one connection may do before the others get their turn.

/// The work that one connection may do in one poll of its task (a "turn"), before it must yield to other tasks.
///
/// Work is counted in bytes and not in time, so code without a clock can count it, and tests are deterministic.
#[derive(Debug)]
pub struct TurnBudget {
    left: usize,
}

impl TurnBudget {
    /// The number of bytes that a connection may handle in one poll of its task.
    pub const BYTES: usize = 64 * 1024;
    /// The least that one step, such as a read or a write, takes from the budget. So one poll of a task has at most 256 steps, even if they
    /// produce nothing.
    pub const STEP_BYTES_MIN: usize = 256;

    /// Creates a full budget, for a new poll of the connection's task.
    pub const fn new() -> Self {
        Self { left: Self::BYTES }
    }

    /// Subtracts one step (a read, a write, a command or a line) that has handled `bytes` bytes. It counts as at least `STEP_BYTES_MIN`.
    #[inline]
    pub fn spend(&mut self, bytes: usize) {
        self.left = self.left.saturating_sub(bytes.max(Self::STEP_BYTES_MIN));
    }

    /// Whether the budget is used up. The connection must then wake its own task, and return `Poll::Pending`.
    #[inline]
    pub fn is_spent(&self) -> bool {
        self.left == 0
    }
}

impl Default for TurnBudget {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_steps(bytes: usize) -> usize {
        let mut budget = TurnBudget::new();
        let mut steps = 0;
        while !budget.is_spent() {
            budget.spend(bytes);
            steps += 1;
        }
        steps
    }

    #[test]
    fn a_turn_ends_after_its_bytes_or_after_256_empty_steps() {
        assert_eq!([0, 1, 4096, usize::MAX].map(count_steps), [256, 256, 16, 1]);
    }
}
