//! An in-memory state machine, for tests and for the simulator.

use std::collections::BTreeMap;
use std::convert::Infallible;

use plainsong_consensus::{Boot, Format, Index, Member, Mode};
use plainsong_replica::machine::MachineStorage;

use crate::MapStorage;

/// An in-memory storage for the state machine. Two of them are equal exactly when they hold the same state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MapMachine {
    chat: MapStorage,
    streams: BTreeMap<Member, (Boot, u64)>,
    applied: Index,
    digest: u64,
    mode: Mode,
}

impl MapMachine {
    /// Creates an empty state to which no entry has been applied.
    pub fn new() -> Self {
        Self::default()
    }
}

impl MachineStorage for MapMachine {
    type Chat = MapStorage;

    fn chat(&self) -> &MapStorage {
        &self.chat
    }

    fn chat_mut(&mut self) -> &mut MapStorage {
        &mut self.chat
    }

    fn applied(&self) -> Index {
        self.applied
    }

    fn digest(&self) -> u64 {
        self.digest
    }

    fn advance(&mut self, index: Index, digest: u64) {
        self.applied = index;
        self.digest = digest;
    }

    fn stream(&self, member: Member) -> Option<(Boot, u64)> {
        self.streams.get(&member).copied()
    }

    fn set_stream(&mut self, member: Member, boot: Boot, n: u64) {
        self.streams.insert(member, (boot, n));
    }

    fn mode(&self) -> Mode {
        self.mode
    }

    fn set_mode(&mut self, mode: Mode) {
        self.mode = mode;
    }

    fn allow(&mut self, format: Format) -> Result<(), Infallible> {
        self.chat.set_format(format.0);
        Ok(())
    }
}
