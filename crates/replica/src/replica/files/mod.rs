//! Replicates the files that are attached to messages.
//!
//! The log says which files there must be, and each replica keeps them next to its state. An `ok` means that enough replicas have both,
//! the entry and the file:
//!
//! ```text
//!  the replica of the client                       each other one
//!  has the file on its disk
//!                     keep|<hash>|…  ──────────>   lacks it: fetches it, part by part
//!                     kept|<hash>    <──────────   has it on its disk
//!  a majority has it: appends the message
//!  the message is applied: asks a second time
//!                     keep|<hash>|…  ──────────>
//!                     kept|<hash>    <──────────   has it, and has applied the message
//!  answers `ok`
//! ```
//!
//! In the mode `primary-backup`, all voters are needed instead of a majority.
//!
//! # If the leader dies during an upload
//! - A client at another replica notices only a pause. The file does not pass through the leader, and its message is sent again to the new
//!   one, like every write (`requests/write_queue.rs`).
//! - A client at the leader loses its connection, and must upload again elsewhere; the web client and `plainsong send` do so. Under the
//!   same `Idempotency-Key` there is one message, even if the first one was stored. The part that had arrived is removed when that replica
//!   starts again.
//!
//! # Promises
//! - A replica that has applied a message fetches the file that it lacks, from the nearest one that has it.
//! - A file is deleted when no message refers to it. One that was never in a message is deleted after a minute ([`table::CLAIMED_FOR`]). A
//!   linearizable read says which files messages have. So no entry from before an election can still come, and name a file that is gone.
//! - No promise depends on this minute, because of the second `keep` request:
//!     1. 1 asks 2 and 3 to keep a file, and hangs for an hour.
//!     2. 2 and 3 forget it. 1 goes on, and appends the message.
//!     3. Only 1 has the file. It answers `ok` when a majority has fetched it again.

mod fetching;
mod pipeline;
pub(crate) mod table;

use std::time::{Duration, Instant};

use chat::{Answer, Effect, Fact, FileHash, RetryCode, reads};
use plainsong_consensus::{ChangeVerdict, ReplicaId};

use super::cluster::operators;
use super::context::Context;
use super::delivery::registry::Registry;
use super::events::{Action, FileEvent, FileJob};
use super::fair_use::user::User;
use super::requests::Requests;
use super::requests::read_queue::{QueuedRead, ReadWaiter};
use super::requests::refusals::retry;
use crate::session::messages::{AsOf, FileDurability, RetryLater, SessionId, SessionResponse, Slot};
use crate::wire::operator_reply::OperatorReply;
use crate::wire::{FileLine, PeerLine};
use fetching::MUCH_NEARER;
use pipeline::FileSource;
pub use table::FileStats;
use table::{FileWaiter, Files};

/// The name of the `status` detail that says how many attached files no replica has, as far as the answering replica
/// knows.
pub const LOST_FILES_DETAIL: &str = "lost";

/// Keeps this replica's files in step with the log, and answers those who wait for a file to be stored.
#[derive(Debug, Default)]
pub(crate) struct FileReplication {
    table: Files,
}

impl FileReplication {
    pub fn stats(&self) -> FileStats {
        self.table.stats()
    }

    /// Handles a session's request to be answered once a file is stored, on this replica or on a quorum as `durability` says.
    pub fn store(
        &mut self,
        cx: &mut Context,
        (session, slot): (SessionId, Slot),
        hash: FileHash,
        bytes: u64,
        durability: FileDurability,
    ) {
        self.wait_for(cx, FileWaiter::Session(session, slot, durability), hash, bytes);
    }

    /// Handles an operator's request to be answered once a quorum has stored a file.
    pub fn store_for_operator(&mut self, cx: &mut Context, number: u64, hash: FileHash, bytes: u64) {
        self.wait_for(cx, FileWaiter::Operator(number), hash, bytes);
    }

    /// Tells an operator how many bytes count towards `limits.files_total`.
    pub fn report_usage(&self, cx: &mut Context, number: u64) {
        let verdict = ChangeVerdict::Done(cx.node.applied());
        operators::answer(cx, number, verdict, Some(OperatorReply::FileUsage(self.stats().taken())));
    }

    fn wait_for(&mut self, cx: &mut Context, waiter: FileWaiter, hash: FileHash, bytes: u64) {
        let needs_peers = waiter.needs_quorum();
        let upto = cx.node.applied();
        self.table.add_waiter(hash, bytes, upto, waiter, cx.now.at);
        if needs_peers {
            cx.send_to_all_peers(PeerLine::File(FileLine::Keep { hash, bytes, upto }));
        }
    }

    pub fn on_peer_line(&mut self, cx: &mut Context, from: ReplicaId, line: FileLine) {
        let now = cx.now.at;
        match line {
            FileLine::Keep { hash, bytes, upto } => {
                let gives_way = !self.table.is_lacking(hash) && nearer_replicas_suffice(cx, from);
                self.table.add_waiter(hash, bytes, upto, FileWaiter::Replica(from), now);
                if gives_way {
                    self.table.defer_to_nearer(hash, now + cx.round_trips(4));
                }
            }
            FileLine::Kept { hash, upto } => self.table.on_stored_by(from, hash, upto, now),
            FileLine::Behind(is_behind) => cx.cluster.disks.set_lacks_files(from, is_behind),
            FileLine::Fetch { hash, offset } => {
                self.table.record_progress(hash, now);
                cx.act(Action::File(FileJob::Read { to: from, hash, offset }));
            }
            FileLine::Part { hash, offset, bytes } => {
                if let Some(whole) = self.table.on_part_received(from, hash, offset, bytes.len(), now) {
                    cx.act(Action::File(FileJob::Write { hash, whole, offset, bytes }));
                }
            }
        }
    }

    /// Handles a result from the thread that stores files.
    pub fn on_event(&mut self, cx: &mut Context, event: FileEvent) {
        let now = cx.now.at;
        match event {
            FileEvent::Listed(files) => self.table.on_disk_listed(files, now),
            FileEvent::Stored(hash, bytes) => {
                if self.table.is_lost(hash) {
                    // An operator has put the file back. The others would ask for it only after a long pause, and report it as lost until then.
                    cx.send_to_all_peers(PeerLine::File(FileLine::Kept { hash, upto: cx.node.applied() }));
                }
                self.table.on_stored(hash, bytes, now);
            }
            FileEvent::Written(hash) => self.table.on_part_written(hash, now),
            FileEvent::Read { to, hash, offset, bytes } => {
                cx.send_to_peer(to, PeerLine::File(FileLine::Part { hash, offset, bytes }));
            }
            FileEvent::WriteFailed { hash, is_full } => self.table.on_write_failed(hash, is_full, now),
            FileEvent::Damaged(hash) => self.table.on_damaged(hash, now),
        }
    }

    /// Records the files that newly applied messages refer to, so that this replica fetches those that it lacks.
    pub fn track_references(&mut self, effects: &[Effect], now: Instant) {
        for effect in effects {
            if let Effect::FileImported { hash, bytes, .. } = effect {
                self.table.require(*hash, *bytes, now);
            }
            let (Effect::Push { facts, .. } | Effect::MessagePosted { facts, .. }) = effect else { continue };
            for fact in facts {
                if let Fact::File(file) = fact {
                    self.table.require(file.hash, file.bytes, now);
                }
            }
        }
    }

    pub fn on_link_up(&mut self, cx: &mut Context, id: ReplicaId) {
        self.table.on_link_up(id);
        // The peer's disk may be blank. So it counts as lacking files until it reports that it has all.
        cx.cluster.disks.set_lacks_files(id, self.stats().count > 0);
        if let Some(is_behind) = self.table.reported_behind() {
            cx.send_to_peer(id, PeerLine::File(FileLine::Behind(is_behind)));
        }
        for (hash, bytes, upto) in self.table.open_store_requests() {
            cx.send_to_peer(id, PeerLine::File(FileLine::Keep { hash, bytes, upto }));
        }
    }

    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.table.on_link_down(id);
    }

    /// Answers the requests whose file is stored now, and fetches the files that are lacking.
    pub fn advance_transfers(&mut self, cx: &mut Context, registry: &mut Registry) {
        if self.table.is_idle() {
            return;
        }
        let voters: Vec<ReplicaId> = cx.node.voters().iter().map(|voter| voter.id).collect();
        let needed = cx.cluster.quorum_size(voters.len());
        for (waiter, hash, upto) in self.table.take_satisfied(cx.id(), cx.node.applied(), &voters, needed) {
            match waiter {
                FileWaiter::Session(session, slot, _) => {
                    registry.answer(session, slot, Ok(SessionResponse::Kept), AsOf::default());
                }
                FileWaiter::Operator(number) => {
                    operators::answer(cx, number, ChangeVerdict::Done(upto), Some(OperatorReply::FileKept));
                }
                FileWaiter::Replica(id) => cx.send_to_peer(id, PeerLine::File(FileLine::Kept { hash, upto })),
            }
        }
        let are_all_linked = voters.iter().all(|id| *id == cx.id() || cx.cluster.links.contains(*id));
        let source = |id| FileSource { id, round_trip: cx.cluster.network.round_trip(id) };
        let sources: Vec<FileSource> = cx.cluster.links.ids().into_iter().map(source).collect();
        for (id, hash, offset) in self.table.plan_fetches(&sources, are_all_linked, cx.now.at) {
            cx.send_to_peer(id, PeerLine::File(FileLine::Fetch { hash, offset }));
        }
    }

    /// Refuses requests that have waited too long. From time to time, compares the files on the disk with those of all messages.
    pub fn tick(&mut self, cx: &mut Context, requests: &mut Requests, registry: &mut Registry) {
        let now = cx.now.at;
        for waiter in self.table.expire(now, cx.settings.request_timeout + cx.round_trips(4)) {
            match waiter {
                FileWaiter::Session(session, slot, durability) => {
                    registry.answer(session, slot, Err(file_not_stored(durability)), AsOf::default());
                }
                FileWaiter::Operator(number) => operators::refuse(cx, number, &file_not_stored(FileDurability::Quorum)),
                FileWaiter::Replica(_) => {}
            }
        }
        let change = self.table.take_behind_change(now);
        let lacks_files = self.table.reported_behind() == Some(true) || self.table.is_initial_fetch();
        cx.cluster.disks.set_lacks_files(cx.settings.me.id, lacks_files);
        if let Some(is_behind) = change {
            if is_behind {
                log::info!("fetching {} files of messages from other replicas", self.stats().lacking);
            }
            cx.send_to_all_peers(PeerLine::File(FileLine::Behind(is_behind)));
        }
        if let Some(after) = self.table.begin_sweep_page(cx.node.applied(), now) {
            let query = reads::ListFiles { after, limit: table::PAGE }.into();
            requests.read(cx, QueuedRead { waiter: ReadWaiter::Files, arrived: now, query, user: User::Replica });
        }
    }

    /// Handles a page of the files that messages refer to, and deletes those on the disk that the page shows to be unreferenced.
    pub fn on_listed(&mut self, cx: &mut Context, answer: &Answer) {
        if let Answer::ListFiles((files, is_purging)) = answer {
            for hash in self.table.on_page_listed(files, *is_purging, cx.now.at) {
                cx.act(Action::File(FileJob::Remove(hash)));
            }
        }
    }

    pub fn on_list_failed(&mut self, now: Instant) {
        self.table.on_list_failed(now);
    }
}

/// Returns whether enough replicas to store a file are much nearer to its `holder` than this one is.
///
/// They should have the holder's link to themselves, because the client waits for them. This replica fetches the file when it is asked the
/// second time, and then perhaps from a nearer one.
fn nearer_replicas_suffice(cx: &Context, holder: ReplicaId) -> bool {
    let Some(report) = cx.cluster.network.reports.get(&holder) else { return false };
    let distance = |id| report.round_trip_ms(id).map(Duration::from_millis);
    let Some(own) = distance(cx.id()) else { return false };
    let (storing, voters) = cx.cluster.storing_voters(cx.now.at);
    let is_nearer = |id: &&ReplicaId| **id == holder || distance(**id).is_some_and(|it| it + MUCH_NEARER < own);
    storing.iter().filter(is_nearer).count() >= cx.cluster.quorum_size(voters)
}

fn file_not_stored(by: FileDurability) -> RetryLater {
    match by {
        FileDurability::This => {
            retry(RetryCode::NotReady, "this replica does not have the file yet; try another one, or try again later")
        }
        FileDurability::Quorum => {
            retry(RetryCode::NoQuorum, "too few replicas can store the file now; try again later")
        }
    }
}

/// The disk space that is counted for each file in addition to its length, in bytes: one block.
const BLOCK_BYTES: u64 = 4096;

impl FileStats {
    /// Returns the bytes that a file counts towards `limits.files_total`: its length plus one disk block.
    pub fn taken_by(bytes: u64) -> u64 {
        bytes.saturating_add(BLOCK_BYTES)
    }

    /// Returns the bytes that count towards `limits.files_total`. They include files that are still being fetched, and one block for each
    /// file, because small files take space too.
    pub fn taken(&self) -> u64 {
        self.bytes.saturating_add(self.lacking_bytes).saturating_add((self.count + self.lacking) * BLOCK_BYTES)
    }
}
