//! Checks the answers to the clients' write requests against their effects.
//!
//! A request has an effect at most once. If every attempt was refused (`err`, or `retry` other than `UNKNOWN`), it has none. If it
//! was acknowledged, it has its effect at the index of the acknowledgement, which is greater than all that was acknowledged to any
//! client before the request.
//!
//! Holds: An acknowledged message is never lost, doubled or reordered.
//! Holds: A refused request has no effect.

use plainsong_consensus::Index;

use super::ensure;
use super::model::Model;

/// A client's request that changes state.
#[derive(Clone, Debug)]
pub struct Op {
    /// The newest entry that was acknowledged to any client before the first attempt.
    pub floor: Index,
    effect: Option<Index>,
    /// Attempts that were not answered yet.
    open: u32,
    /// An attempt was left without a certain answer.
    lost: bool,
    acknowledged: bool,
}

/// Tracks every write request of the clients, with its attempts and its effect.
#[derive(Default)]
pub struct Requests {
    ops: Vec<Op>,
    /// The newest index that any client has seen. A new read must include it, and a new write must come after it.
    pub floor: Index,
    pub acknowledged: u64,
    pub reads: u64,
    pub refused: u64,
    pub unknown: u64,
}

impl Requests {
    /// Registers a new request, and returns its number.
    pub fn register(&mut self) -> usize {
        let floor = self.floor;
        self.ops.push(Op { floor, effect: None, open: 0, lost: false, acknowledged: false });
        self.ops.len() - 1
    }

    /// Records that a request is sent or retried.
    pub fn attempt(&mut self, op: usize) {
        self.ops[op].open += 1;
    }

    /// Records that a request took effect at an index.
    pub fn record_effect(&mut self, op: usize, index: Index) {
        let Some(request) = self.ops.get_mut(op) else { return };
        ensure!(
            ExactlyOnce,
            request.effect.is_none(),
            "request {op} takes effect at {:?} and at {index}",
            request.effect
        );
        ensure!(Refusals, request.open > 0 || request.lost, "request {op} was refused, and takes effect at {index}");
        ensure!(
            Linearizable,
            index > request.floor,
            "request {op} takes effect at {index}, but {} was seen before",
            request.floor
        );
        request.effect = Some(index);
    }

    /// Records that an attempt was answered with `ok` by the entry at `index`. `id` is the id in the answer, if it has one.
    pub fn record_success(&mut self, op: usize, index: Index, id: Option<u64>) {
        let request = &mut self.ops[op];
        request.open -= 1;
        request.acknowledged = true;
        self.acknowledged += 1;
        let effect = request.effect;
        ensure!(ExactlyOnce, effect.is_some(), "request {op} is acknowledged at {index}, and had no effect");
        let effect = effect.unwrap_or_default();
        let named = id.is_none_or(|id| Model::index_of(id) == effect);
        ensure!(ExactlyOnce, named, "request {op} took effect at {effect}, and is acknowledged as {id:?}");
        ensure!(
            Linearizable,
            index >= effect,
            "request {op} is acknowledged by {index}, before its effect at {effect}"
        );
    }

    /// Records that an attempt was refused, and checks that it had no effect.
    pub fn record_refusal(&mut self, op: usize, why: &str) {
        let request = &mut self.ops[op];
        request.open -= 1;
        self.refused += 1;
        let none = request.effect.is_none() || request.open > 0 || request.lost || request.acknowledged;
        ensure!(Refusals, none, "request {op} is refused ({why}), but took effect at {:?}", request.effect);
    }

    /// Records that the outcome of an attempt will never be known.
    pub fn record_unknown(&mut self, op: usize) {
        let request = &mut self.ops[op];
        request.open -= 1;
        request.lost = true;
        self.unknown += 1;
    }
}
