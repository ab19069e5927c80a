//! The inputs and actions that concern kept entries.

use chat::{KeptEntry, Millis};
use plainsong_consensus::ReplicaId;

/// The name of an entry's file. Names are unique among all replicas, and sort in the order of the entries.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeptId(pub String);

/// An input that concerns kept entries.
#[derive(Debug)]
pub enum KeptEvent {
    /// What this replica has found at its start.
    Loaded {
        /// The files of kept entries, each with its content.
        files: Vec<(KeptId, String)>,
        /// The time of the log's last entry.
        last_entry: Millis,
    },
    /// [`KeptAction::Write`] has ended, whether or not the disk took it.
    Written(KeptId),
    /// [`KeptAction::Offer`] has ended, with or without a proven `ok` from this cluster.
    OfferEnded(bool),
    /// A peer has offered these entries. [`KeptAction::Answer`] has the same number.
    Offered(u64, Vec<KeptEntry>),
}

/// An action that concerns kept entries.
#[derive(Debug)]
pub enum KeptAction {
    /// Create or replace this file, and report [`KeptEvent::Written`] if the disk gets to it.
    Write(KeptId, String),
    /// Delete these files.
    Delete(Vec<KeptId>),
    /// Offer these entries at a peer's web port, and report exactly one [`KeptEvent::OfferEnded`]. Without any, it asks whether the peer
    /// serves.
    Offer(ReplicaId, Vec<KeptEntry>),
    /// Tell the peer whether this replica serves, and has logged all that was offered.
    Answer(u64, bool),
}
