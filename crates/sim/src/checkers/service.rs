//! Checks liveness: a healthy majority makes progress, whatever the other replicas do. A leader with a hung disk is replaced, a
//! quorum that returns is used, and a bad link does not make terms rise forever.
//!
//! Holds: Any majority serves.

use plainsong_consensus::{Index, Term};

use super::ensure;
use crate::world::{SECOND, Time};

/// The time within which a leader with a hung disk must be replaced, if another replica can lead.
pub const HANGS_MAX: Time = 3 * SECOND;
/// The time within which a healthy, connected majority must commit a new entry. Clients at an isolated replica need their whole
/// timeout to move on.
const PROGRESS_TIMEOUT: Time = 9 * SECOND;
/// The number of fsyncs that are allowed in addition, because a bad link may lose the votes of slow disks.
const FSYNCS: Time = 20;
/// The number of round trips that are allowed in addition, for handshakes and elections.
const ROUND_TRIPS: Time = 20;
/// The maximum rate of new terms, under any faults.
const TERMS_A_SECOND_MAX: u64 = 12;
const TERMS_FREE: u64 = 40;

/// The liveness checker.
#[derive(Default)]
pub struct Service {
    /// The maximum duration of an fsync in this world.
    pub fsync_max: Time,
    /// The longest round trip between two hosts.
    pub round_trip_max: Time,
    healthy: Option<Vec<usize>>,
    since: Time,
    committed: Index,
    term: Term,
    hangs_since: Time,
    handovers: u64,
}

impl Service {
    /// Records a term that a replica has reached.
    pub fn record_term(&mut self, term: Term) {
        self.term = self.term.max(term);
    }

    /// Records a requested leader handover, which is allowed one additional term.
    pub fn record_handover(&mut self) {
        self.handovers += 1;
    }

    /// Checks the cluster at regular times. `healthy`: the hosts without faults, if they are a connected majority with clients.
    /// `hanging_leader`: the others could commit without it, but its own clients wait.
    pub fn check(
        &mut self,
        now: Time,
        healthy: Option<Vec<usize>>,
        hanging_leader: Option<usize>,
        disturbed_at: Time,
        committed: Index,
    ) {
        let climbs = self.term.0 <= TERMS_FREE + self.handovers + TERMS_A_SECOND_MAX * (now / SECOND);
        ensure!(Serves, climbs, "{} terms in {} s", self.term, now / SECOND);
        let served = committed > self.committed;
        if hanging_leader.is_none() || healthy != self.healthy || healthy.is_none() {
            self.hangs_since = now;
        }
        let hangs = now - self.hangs_since;
        ensure!(
            Serves,
            hangs < HANGS_MAX + 4 * self.round_trip_max,
            "{hanging_leader:?} leads, and its disk hangs; {healthy:?} could"
        );
        if healthy != self.healthy || served || healthy.is_none() || disturbed_at > self.since {
            self.healthy = healthy;
            self.since = now.max(disturbed_at);
            self.committed = committed;
            return;
        }
        let waited = now.saturating_sub(self.since) / 1_000;
        ensure!(
            Serves,
            now.saturating_sub(self.since)
                < PROGRESS_TIMEOUT + FSYNCS * self.fsync_max + ROUND_TRIPS * self.round_trip_max,
            "hosts {:?} are whole and connected, and have committed nothing in {waited} ms",
            self.healthy
        );
    }
}
