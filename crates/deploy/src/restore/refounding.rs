//! Makes a new cluster of one replica's data, for `recover` and for a restore.
//!
//! It ends what that would revive: invitations, reset links, maintenance, acknowledgements and snoozes. The entries that ended them may be
//! lost. Integration keys stay, because revoking them would silence all monitors just after a disaster.

use std::time::SystemTime;

use chat::{
    AccountId, Change, Command, Feature, LeaderEntry, LinkStorage as _, Millis, PagingStorage as _, StorageBase as _,
};
use plainsong_command::{Exit, Failure};
use plainsong_consensus::{Batch, Body, Boot, ClusterId, Entry, Incarnation, Member, Recovered, refound};
use plainsong_replica::machine::format_of;
use plainsong_replica::machine::payload::{self, Origin};
use plainsong_storage::{Opened, StorageError};

/// How much of the log is read at a time.
const READ_BYTES_MAX: usize = 1 << 20;

/// The founding of a new cluster, before it is written.
#[derive(Debug)]
pub struct Refounding {
    /// The id of the new cluster.
    pub cluster: ClusterId,
    /// What the operator must know about its effects.
    pub notes: String,
    /// It is written in one transaction, so after a crash the replica is either unchanged or fully recovered.
    pub batch: Batch,
}

impl Refounding {
    /// Decides it for a stopped replica.
    pub fn of(opened: &Opened) -> Result<Self, Failure> {
        let random = getrandom::u64().map_err(|_| Failure::new(Exit::Failed, "no random numbers are available"))?;
        let (cluster, now) = (ClusterId(random), Millis::from_system_time(SystemTime::now()));
        let mut batch =
            refound(&opened.recovered, now.0, cluster).map_err(|error| Failure::of(Exit::Failed, &error))?;
        let mut notes = String::new();
        let mut commands = Vec::new();
        if has_links(opened)? {
            notes += "All invitations and reset links will be revoked. Admins can create new ones.\n";
            commands.push((Feature::Safeguards, Command::RevokeLinks));
        }
        if has_paging(opened)? {
            notes += if opened.state.has_feature(Feature::NarrowAnswers) {
                "All maintenance that has begun, and all acknowledgements and snoozes, will end. Set those that you still need again.\n"
            } else {
                "All maintenance that has begun, and all snoozes, will end. Set those that you still need again.\n\
                 This data is from 0.8.0 or earlier, so acknowledged incidents stay acknowledged. Resolve those that are over, or the next \
                 outage of the same alert will not page.\n"
            };
            commands.push((Feature::ThreeRules, Command::Paging(LeaderEntry::RECOVERED)));
        }
        append(&mut batch, &opened.recovered, cluster, now, &commands);
        notes +=
            "Tickets and integration keys that were revoked in lost entries will work again. Revoke them once more.\n";
        Ok(Self { cluster, notes, batch })
    }
}

/// Returns whether the state has a link that may be usable, or an entry that is not yet applied creates one.
fn has_links(opened: &Opened) -> Result<bool, StorageError> {
    if opened.state.links()?.iter().any(|link| !link.is_revoked && link.uses_left > 0) {
        return Ok(true);
    }
    has_unapplied(opened, |command| {
        matches!(command, Command::Change { change: Change::NewLink(_), .. } | Command::FirstAdminLink(_))
    })
}

/// Returns whether any room uses the pager.
fn has_paging(opened: &Opened) -> Result<bool, StorageError> {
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
fn append(batch: &mut Batch, disk: &Recovered, cluster: ClusterId, now: Millis, commands: &[(Feature, Command)]) {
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
