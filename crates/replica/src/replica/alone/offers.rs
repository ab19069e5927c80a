//! Decides which peer is offered the kept entries next, at its web port. One is asked at a time, so that only one logs them.

use std::time::{Duration, Instant};

use chat::{KeptEntry, Millis};
use plainsong_consensus::ReplicaId;

use super::messages::KeptId;
use crate::replica::context::Context;

/// The pause after all peers have failed.
const PAUSE: Duration = Duration::from_secs(2);
/// A larger offer goes only to a peer that has just proved that it serves.
const BLIND_BYTES_MAX: usize = 64 << 10;

/// Returns how long a peer gets for an offer of so many entries. Four peers that do not answer take less than the wait before a replica
/// pages alone.
pub fn offer_time(entries: usize) -> Duration {
    Duration::from_secs(4) + Duration::from_millis(10) * u32::try_from(entries).unwrap_or(u32::MAX)
}

/// Drops the gap from an offer that its sender has given up, as it waited in a frozen host. The sender tells of that gap again.
pub(super) fn drop_outdated_gap(entries: &mut Vec<KeptEntry>, now: Millis) {
    let limit = offer_time(entries.len());
    entries.retain(|entry| {
        entry.command().is_some() || Duration::from_millis(now.0.saturating_sub(entry.time().0)) <= limit
    });
}

#[derive(Debug)]
pub(super) struct Offers {
    /// The entries of the offer that is on its way.
    open: Option<Vec<KeptId>>,
    /// The peer that was asked last, and whether it has said `ok`.
    last: Option<(ReplicaId, bool)>,
    /// When the last offer ended.
    ended: Instant,
}

impl Offers {
    pub fn new(now: Instant) -> Self {
        Self { open: None, last: None, ended: now }
    }

    /// Returns the peer to ask, if one may be asked now. One that has said `ok` is asked again.
    pub fn next_peer(&self, cx: &Context) -> Option<ReplicaId> {
        let mut peers = cx.cluster.addresses().keys().copied().filter(|id| *id != cx.id());
        match self.last {
            _ if self.open.is_some() => None,
            None => peers.next(),
            Some((last, true)) => Some(last),
            Some((last, false)) => {
                peers.clone().find(|id| *id > last).or_else(|| peers.next().filter(|_| self.ended + PAUSE <= cx.now.at))
            }
        }
    }

    pub fn may_carry(&self, bytes: usize) -> bool {
        bytes <= BLIND_BYTES_MAX || matches!(self.last, Some((_, true)))
    }

    pub fn begin(&mut self, peer: ReplicaId, entries: Vec<KeptId>) {
        self.open = Some(entries);
        self.last = Some((peer, false));
    }

    /// Returns the entries that the peer has logged, or `None` if it has not said `ok`.
    pub fn end(&mut self, is_taken: bool, now: Instant) -> Option<Vec<KeptId>> {
        self.last = self.last.map(|(peer, _)| (peer, is_taken));
        self.ended = now;
        self.open.take().filter(|_| is_taken)
    }
}
