//! Revokes the invitations and reset links of a recovered cluster. The entries that used or revoked them may be among the lost ones.
//!
//! Integration keys stay, because revoking them would silence all monitors just after a disaster.

use chat::{Change, Command, Feature, LinkStorage as _, Millis};
use plainsong_consensus::{Batch, Body, Boot, ClusterId, Entry, Incarnation, Member, Recovered};
use plainsong_replica::machine::format_of;
use plainsong_replica::machine::payload::{self, Origin};
use plainsong_storage::{Opened, StorageError};

/// How much of the log is read at a time.
const READ_BYTES_MAX: usize = 1 << 20;

/// Returns whether the state has a link that may be usable, or an entry that is not yet applied creates one.
pub(super) fn exist(opened: &Opened) -> Result<bool, StorageError> {
    if opened.state.links()?.iter().any(|link| !link.is_revoked && link.uses_left > 0) {
        return Ok(true);
    }
    let Recovered { mut applied, last, .. } = opened.recovered;
    while applied < last {
        let entries = opened.log.read(applied.next(), last, READ_BYTES_MAX)?;
        if entries.iter().any(creates_link) {
            return Ok(true);
        }
        applied = entries.last().map_or(last, |entry| entry.index);
    }
    Ok(false)
}

fn creates_link(entry: &Entry) -> bool {
    let Body::Command(bytes) = &entry.body else { return false };
    let command = payload::decode(bytes).ok().and_then(|proposal| Command::parse(proposal.command));
    matches!(command, Some(Command::Change { change: Change::NewLink(_), .. } | Command::FirstAdminLink(_)))
}

/// Adds the revocation to the batch that founds the new cluster, so that it precedes every request of a client.
pub(super) fn append_revocation(batch: &mut Batch, disk: &Recovered, cluster: ClusterId, now: Millis) {
    // The proposal has a sequence of its own, so it cannot collide with those of any run of the replica.
    let member = Member { id: disk.me.id, incarnation: Incarnation(cluster.0) };
    let revocation = payload::encode(Origin { member, boot: Boot(1), n: 1 }, &Command::RevokeLinks.to_string());
    let log_term = disk.term_starts.last().map(|(term, _)| *term).unwrap_or_default();
    // This replica is the only voter, so it can allow the format alone.
    for body in [Body::Allow(format_of(Feature::Safeguards)), Body::Command(revocation.freeze())] {
        let (index, term) = batch.append.last().map_or((disk.last, log_term), |last| (last.index, last.term));
        batch.append.push(Entry { index: index.next(), term, time: now.0, body });
    }
}
