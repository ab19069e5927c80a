//! Ends what a recovery would revive: invitations, reset links, maintenance, acknowledgements and snoozes. The entries that ended them may be lost.
//!
//! Integration keys stay, because revoking them would silence all monitors just after a disaster.

use chat::{AccountId, Change, Command, Feature, LinkStorage as _, Millis, PagingStorage as _};
use plainsong_consensus::{Batch, Body, Boot, ClusterId, Entry, Incarnation, Member, Recovered};
use plainsong_replica::machine::format_of;
use plainsong_replica::machine::payload::{self, Origin};
use plainsong_storage::{Opened, StorageError};

/// How much of the log is read at a time.
const READ_BYTES_MAX: usize = 1 << 20;

/// Returns whether the state has a link that may be usable, or an entry that is not yet applied creates one.
pub(super) fn has_links(opened: &Opened) -> Result<bool, StorageError> {
    if opened.state.links()?.iter().any(|link| !link.is_revoked && link.uses_left > 0) {
        return Ok(true);
    }
    has_unapplied(opened, |command| {
        matches!(command, Command::Change { change: Change::NewLink(_), .. } | Command::FirstAdminLink(_))
    })
}

/// Returns whether any room uses the pager.
pub(super) fn has_paging(opened: &Opened) -> Result<bool, StorageError> {
    Ok(!opened.state.paging_rooms(AccountId(0), 1)?.is_empty()
        || has_unapplied(opened, |command| matches!(command, Command::Paging(_)))?)
}

fn has_unapplied(opened: &Opened, is_wanted: fn(Command) -> bool) -> Result<bool, StorageError> {
    let Recovered { mut applied, last, .. } = opened.recovered;
    while applied < last {
        let entries = opened.log.read(applied.next(), last, READ_BYTES_MAX)?;
        if entries.iter().filter_map(command_of).any(is_wanted) {
            return Ok(true);
        }
        applied = entries.last().map_or(last, |entry| entry.index);
    }
    Ok(false)
}

fn command_of(entry: &Entry) -> Option<Command> {
    let Body::Command(bytes) = &entry.body else { return None };
    Command::parse(payload::decode(bytes).ok()?.command)
}

/// Adds commands to the batch that founds the new cluster, so that they precede every request of a client.
pub(super) fn append(
    batch: &mut Batch,
    disk: &Recovered,
    cluster: ClusterId,
    now: Millis,
    commands: &[(Feature, Command)],
) {
    // The proposals have a sequence of their own, so they cannot collide with those of any run of the replica.
    let member = Member { id: disk.me.id, incarnation: Incarnation(cluster.0) };
    let log_term = disk.term_starts.last().map(|(term, _)| *term).unwrap_or_default();
    for ((feature, command), n) in commands.iter().zip(1..) {
        let payload = payload::encode(Origin { member, boot: Boot(1), n }, &command.to_string());
        // This replica is the only voter, so it can allow the format alone.
        for body in [Body::Allow(format_of(*feature)), Body::Command(payload.freeze())] {
            let (index, term) = batch.append.last().map_or((disk.last, log_term), |last| (last.index, last.term));
            batch.append.push(Entry { index: index.next(), term, time: now.0, body });
        }
    }
}
