//! What replicas tell each other, and an operator, about forgetting. [`crate::replica::forgetting`] explains the exchange.

use plainsong_consensus::{Index, ReplicaId};

use super::fields::{PeerField, PeerFields, put};

/// The reason why a cluster in the mode `primary-backup` cannot forget.
pub const NO_CUT_IN_PRIMARY_BACKUP: &str =
    "a cluster with `replication: primary-backup` keeps its whole log, so it cannot forget";

/// A message between replicas about forgetting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForgetLine {
    /// The progress of the sender, or of a replica that the sender has heard from.
    Report(ForgetReport),
    /// Asks the leader for a turn. The number identifies the request.
    Ask(u64),
    /// Allows the receiver to begin the turn that it asked for with this number.
    Grant(u64),
}

/// How far one replica has come with forgetting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForgetReport {
    pub id: ReplicaId,
    /// The index of the newest `forget` entry that the replica has carried out, or 0.
    pub done: Index,
    pub phase: ForgetPhase,
}

/// What a replica is doing about its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForgetPhase {
    /// The replica serves, and takes a turn when it has to and is allowed to.
    Serving,
    /// The replica cannot take a turn, because it lacks disk space or is pausing after a failure. The others do not wait for it.
    Blocked,
    /// The replica has begun its turn.
    InTurn,
}

/// A replica's answer to `plainsong forget` about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForgetStatus {
    pub id: ReplicaId,
    /// The index of the newest `forget` entry that the replica has carried out, or 0.
    pub done: Index,
    /// The disk space that a turn needs, and the space that is free.
    pub space: FreeSpace,
    /// Why the replica's last turn failed. It is empty if none failed, or the pause after it is over.
    pub failure: String,
}

/// The disk space for a turn, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FreeSpace {
    pub needed: u64,
    pub free: u64,
}

impl FreeSpace {
    /// Describes the lack of space for an operator, or returns `None` if there is enough.
    pub fn shortage(self) -> Option<String> {
        let needed = self.needed.div_ceil(1 << 20);
        let free = self.free >> 20;
        (self.free < self.needed)
            .then(|| format!("rewriting its files needs {needed} MiB of disk space, but only {free} MiB are free"))
    }
}

variants!(ForgetLine {
    "report" Report(report),
    "ask" Ask(number),
    "grant" Grant(number),
});

variants!(ForgetPhase {
    "serving" Serving {},
    "blocked" Blocked {},
    "turn" InTurn {},
});

records! {
    ForgetReport { id, done, phase }
    FreeSpace { needed, free }
}

/// The failure is the last field, so it may contain `|`.
impl PeerField for ForgetStatus {
    fn write(&self, out: &mut bytes::BytesMut) {
        self.id.write(out);
        self.done.write(out);
        self.space.write(out);
        put(out, &self.failure.replace(['\r', '\n'], " "));
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Some(Self { id: from.read()?, done: from.read()?, space: from.read()?, failure: from.rest()?.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{parse, print};

    #[test]
    fn lines_and_statuses_are_read_back() {
        let report = ForgetReport { id: ReplicaId(2), done: Index(41), phase: ForgetPhase::InTurn };
        assert_eq!(print("", &ForgetLine::Report(report)), "report|2|41|turn");
        for line in [ForgetLine::Report(report), ForgetLine::Ask(7), ForgetLine::Grant(7)] {
            assert_eq!(parse(&print("", &line)), Some(line));
        }
        for failure in ["", "cannot write a|b"] {
            let space = FreeSpace { needed: 5, free: 9 };
            let status = ForgetStatus { id: ReplicaId(2), done: Index(0), space, failure: failure.to_owned() };
            assert_eq!(parse(&print("", &status)), Some(status));
        }
    }
}
