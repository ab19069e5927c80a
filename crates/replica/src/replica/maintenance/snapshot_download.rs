//! Decides whether an offer of a snapshot starts a download. Pure: the time is an argument.

use std::time::{Duration, Instant};

use plainsong_consensus::ReplicaId;

/// A download that has made no progress for this long starts again at the next offer.
const STALLED_AFTER: Duration = Duration::from_secs(15);

/// The snapshot that this replica downloads over the current link.
///
/// A leader repeats its offer for many reasons. If each offer restarted the download, all chunks in flight would be sent twice.
#[derive(Debug, Default)]
pub(crate) struct SnapshotDownload {
    /// The sender, the snapshot's checksum, and the time of the last progress.
    current: Option<(ReplicaId, u64, Instant)>,
}

impl SnapshotDownload {
    /// Handles the offer of a snapshot by the replica `from`. Returns `true` if the download must be started, and
    /// `false` if that download is already running and has not stalled.
    pub(crate) fn on_offer(&mut self, from: ReplicaId, checksum: u64, now: Instant) -> bool {
        let is_running =
            self.current.is_some_and(|(id, sum, at)| (id, sum) == (from, checksum) && now < at + STALLED_AFTER);
        if !is_running {
            self.current = Some((from, checksum, now));
        }
        !is_running
    }

    /// Records that a chunk has arrived.
    pub(crate) fn on_chunk(&mut self, from: ReplicaId, checksum: u64, now: Instant) {
        if let Some((_, _, at)) = self.current.as_mut().filter(|(id, sum, _)| (*id, *sum) == (from, checksum)) {
            *at = now;
        }
    }

    /// Forgets the download from a replica whose link has ended, because the requested chunks are lost.
    pub(crate) fn on_link_down(&mut self, id: ReplicaId) {
        self.current.take_if(|(from, ..)| *from == id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_offer_restarts_a_download_only_after_a_stall_or_a_new_link() {
        let mut download = SnapshotDownload::default();
        let leader = ReplicaId(1);
        let start = Instant::now();
        assert!(download.on_offer(leader, 7, start));
        download.on_chunk(leader, 7, start + STALLED_AFTER);
        assert!(!download.on_offer(leader, 7, start + STALLED_AFTER), "its chunks are still arriving");
        let later = start + 2 * STALLED_AFTER;
        assert!(download.on_offer(leader, 7, later), "it has stalled");
        download.on_link_down(leader);
        assert!(download.on_offer(leader, 7, later), "the link was replaced");
        assert!(download.on_offer(leader, 8, later), "it is another snapshot");
    }
}
