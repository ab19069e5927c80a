//! Makes a new cluster of one replica's data, for `recover` and for a restore.
//!
//! It ends what that would revive: invitations, reset links, maintenance, acknowledgements and snoozes. The entries that ended them may be
//! lost. Integration keys stay, because revoking them would silence all monitors just after a disaster. After a restore,
//! it also makes rooms private again.

use std::collections::BTreeSet;
use std::time::SystemTime;

use chat::pager::LeaderEntry;
use chat::{AccountChange, Command, Key, Millis, Name};
use plainsong_command::{Exit, Failure};
use plainsong_consensus::{Batch, Body, Boot, ClusterId, Entry, Incarnation, Member, Recovered, refound};
use plainsong_replica::machine::payload::{self, Origin};
use plainsong_replica::machine::{FLOOR, Formats, MachineStorage as _};
use plainsong_storage::Opened;

/// What the operator must know before confirming a recovery.
pub const RECOVERY_EFFECTS: &str = "All invitations and reset links will be revoked. Admins can create new ones.
All maintenance that has begun, and all acknowledgements and snoozes, will end. Set those that you still need again.
Tickets and integration keys that were revoked in lost entries will work again. Revoke them once more.";

/// The founding of a new cluster, before it is written.
#[derive(Debug)]
pub struct Refounding {
    /// The id of the new cluster.
    pub cluster: ClusterId,
    /// It is written in one transaction, so after a crash the replica is either unchanged or fully recovered.
    pub batch: Batch,
}

impl Refounding {
    /// Decides it for a stopped replica.
    pub fn of(opened: &Opened) -> Result<Self, Failure> {
        Self::with_private_rooms(opened, &BTreeSet::new())
    }

    /// Like [`Self::of`], and makes these rooms private.
    pub(super) fn with_private_rooms(opened: &Opened, rooms: &BTreeSet<String>) -> Result<Self, Failure> {
        let random = getrandom::u64().map_err(|_| Failure::new(Exit::Failed, "no random numbers are available"))?;
        let (cluster, now) = (ClusterId(random), Millis::from_system_time(SystemTime::now()));
        let disk = &opened.recovered;
        let mut batch = refound(disk, now.0, cluster).map_err(|error| Failure::of(Exit::Failed, &error))?;
        // The proposals have a sequence of their own, so they cannot collide with those of any run of the replica.
        let member = Member { id: disk.me.id, incarnation: Incarnation(cluster.0) };
        let mut commands = vec![Command::RevokeLinks, Command::Paging(LeaderEntry::RECOVERED)];
        for (n, room) in rooms.iter().enumerate() {
            let name = Name::from_stored(room);
            let key = Key::from_stored(&format!("restore-{random:x}-{n}"));
            commands.push(Command::Operator { key, name, change: AccountChange::MakePrivate });
        }
        let format = commands.iter().map(Formats::RELEASED.needs).fold(FLOOR, Ord::max);
        let allow = (opened.state.format() < format).then_some(Body::Allow(format));
        let commands = commands.iter().zip(1..).map(|(command, n)| {
            Body::Command(payload::encode(Origin { member, boot: Boot(1), n }, &command.to_string()).freeze())
        });
        append(&mut batch, disk, now, allow.into_iter().chain(commands));
        Ok(Self { cluster, batch })
    }
}

/// Adds entries to the batch that founds the new cluster, so that they precede every request of a client.
fn append(batch: &mut Batch, disk: &Recovered, now: Millis, bodies: impl Iterator<Item = Body>) {
    let log_term = disk.term_starts.last().map(|(term, _)| *term).unwrap_or_default();
    for body in bodies {
        let (index, term) = batch.append.last().map_or((disk.last, log_term), |last| (last.index, last.term));
        batch.append.push(Entry { index: index.next(), term, time: now.0, body });
    }
}
