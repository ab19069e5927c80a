//! A second linearizability checker, which does not use log indexes. It records when a few requests on one mailbox began and ended,
//! and searches for an order that explains their results (Wing and Gong, 1993).
//!
//! The mailbox is modelled as a list that supports only appending and reading the whole.
//!
//! Holds: Reads are current on every replica (linearizable).

use std::collections::HashSet;

use super::ensure;
use crate::world::Time;

/// The maximum number of operations in one history. The search is exponential in the number that overlap.
const OPS_MAX: usize = 14;

/// An operation on the list.
#[derive(Clone, Debug)]
enum Operation {
    Append(usize),
    Read(Vec<usize>),
}

/// One operation. `end` is `None` while its outcome is unknown.
#[derive(Clone, Debug)]
struct Step {
    begin: Time,
    end: Option<Time>,
    what: Option<Operation>,
}

/// The mailbox under observation.
#[derive(Clone, Debug)]
struct Witness {
    name: String,
    account: u64,
    steps: Vec<Step>,
}

/// Records operations on one mailbox at a time, and checks that they are linearizable.
#[derive(Default)]
pub struct History {
    open: Option<Witness>,
    /// Histories that are full, but may still have unfinished operations.
    closing: Vec<(u64, Witness)>,
    generation: u64,
    pub checked_count: u64,
}

/// Identifies one operation in one history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token {
    generation: u64,
    step: usize,
}

impl History {
    /// Starts a history on a new, empty mailbox, unless one is being recorded.
    pub fn observe(&mut self, name: &str, account: u64) {
        if self.open.is_none() {
            self.generation += 1;
            self.open = Some(Witness { name: name.to_owned(), account, steps: Vec::new() });
        }
    }

    /// Returns the name and id of the account whose mailbox is being recorded.
    pub fn witness(&self) -> Option<(&str, u64)> {
        self.open.as_ref().map(|w| (w.name.as_str(), w.account))
    }

    /// Records the start of an append by request `op`.
    pub fn begin_append(&mut self, op: usize, now: Time) -> Option<Token> {
        self.begin(now, Some(Operation::Append(op)))
    }

    /// Records the start of a read.
    pub fn begin_read(&mut self, now: Time) -> Option<Token> {
        self.begin(now, None)
    }

    fn begin(&mut self, begin: Time, what: Option<Operation>) -> Option<Token> {
        let witness = self.open.as_mut()?;
        witness.steps.push(Step { begin, end: None, what });
        let token = Token { generation: self.generation, step: witness.steps.len() - 1 };
        if witness.steps.len() >= OPS_MAX {
            self.closing.extend(self.open.take().map(|w| (self.generation, w)));
        }
        Some(token)
    }

    fn step(&mut self, token: Token) -> Option<&mut Step> {
        if token.generation == self.generation
            && let Some(open) = &mut self.open
        {
            return open.steps.get_mut(token.step);
        }
        let closing = self.closing.iter_mut().find(|(generation, _)| *generation == token.generation);
        closing.and_then(|(_, witness)| witness.steps.get_mut(token.step))
    }

    /// Records that an append was acknowledged.
    pub fn finish_append(&mut self, token: Token, now: Time) {
        if let Some(step) = self.step(token) {
            step.end = Some(now);
        }
    }

    /// Records the result of a read, as the numbers of the requests whose texts it returned.
    pub fn finish_read(&mut self, token: Token, now: Time, seen: Vec<usize>) {
        if let Some(step) = self.step(token) {
            step.end = Some(now);
            step.what = Some(Operation::Read(seen));
        }
    }

    /// Records that an operation certainly had no effect.
    pub fn cancel(&mut self, token: Token, now: Time) {
        if let Some(step) = self.step(token) {
            step.end = Some(now);
            step.what = None;
        }
    }

    /// Checks all recorded histories at the end of a run.
    pub fn close(&mut self) {
        self.closing.extend(self.open.take().map(|w| (self.generation, w)));
        for (_, witness) in std::mem::take(&mut self.closing) {
            self.check(&witness);
        }
    }

    fn check(&mut self, witness: &Witness) {
        // Unanswered reads and cancelled operations do not constrain the order.
        let steps: Vec<&Step> = witness.steps.iter().filter(|s| s.what.is_some()).collect();
        let explained = Search { steps: &steps, seen: HashSet::new() }.can_linearize(0, &mut Vec::new());
        ensure!(Linearizable, explained, "no order explains what was seen of {}: {:#?}", witness.name, witness.steps);
        self.checked_count += 1;
    }
}

struct Search<'a> {
    steps: &'a [&'a Step],
    seen: HashSet<(u32, Vec<usize>)>,
}

impl Search<'_> {
    /// Returns whether the operations outside the bit set `done` can be ordered, starting from `list`.
    fn can_linearize(&mut self, done: u32, list: &mut Vec<usize>) -> bool {
        let left = || (0..self.steps.len()).filter(|at| done & (1 << at) == 0);
        // An operation that has not ended need not have happened.
        if left().all(|at| self.steps[at].end.is_none()) {
            return true;
        }
        // A list only grows: what some read saw begins with it. Without a read nothing contradicts the appends.
        let mut reads = left().filter_map(|at| match &self.steps[at].what {
            Some(Operation::Read(seen)) => Some(seen),
            Some(Operation::Append(_)) | None => None,
        });
        let Some(first) = reads.next() else { return true };
        if !first.starts_with(list) || reads.any(|seen| !seen.starts_with(list)) {
            return false;
        }
        if !self.seen.insert((done, list.clone())) {
            return false;
        }
        let first_end = left().filter_map(|at| self.steps[at].end).min().unwrap_or(Time::MAX);
        for at in left().filter(|at| self.steps[*at].begin <= first_end).collect::<Vec<_>>() {
            match &self.steps[at].what {
                Some(Operation::Append(op)) => {
                    list.push(*op);
                    if self.can_linearize(done | 1 << at, list) {
                        return true;
                    }
                    list.pop();
                }
                Some(Operation::Read(seen)) if seen == list => {
                    if self.can_linearize(done | 1 << at, list) {
                        return true;
                    }
                }
                Some(Operation::Read(_)) | None => {}
            }
        }
        false
    }
}
