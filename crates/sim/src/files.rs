//! Simulates attached files. A client uploads a file to its replica, and sends the message once enough replicas have the file.
//! Disks sometimes corrupt a file.
//!
//! Holds: An acknowledged file is whole on a majority of the replicas.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chat::prelude::*;
use chat::{Command, File, FileHash, FileKind, FileName, MessageExtras, Principal, Text};
use plainsong_consensus::Mode;
use plainsong_replica::machine::{self, MachineStorage as _};
use plainsong_replica::replica::events::{Event as ReplicaEvent, FileEvent, FileJob};
use plainsong_replica::session::messages::{FileDurability, SessionOp};

use super::checkers::ensure;
use super::clients::{Kind, name};
use super::hosts::Host;
use super::world::{Event, MS, SECOND, Time, World, id};

/// The size of a chunk in a file transfer.
const CHUNK_BYTES: u64 = 3;
const CHUNKS_MAX: u64 = 4;
/// The time within which files that belong to no message must be deleted.
const CLEANED_MAX: Time = 90 * SECOND;

/// The attached files on one host's disk.
#[derive(Default)]
pub struct FilesOnDisk {
    whole: BTreeMap<FileHash, u64>,
    damaged: BTreeSet<FileHash>,
    /// When each file was stored.
    stored: BTreeMap<FileHash, Time>,
    /// The bytes received so far of each file that is being fetched. They are lost when the process ends.
    pub arriving: BTreeMap<FileHash, u64>,
    /// When the writing and the reading thread finish their last job.
    busy_until: [Time; 2],
}

impl World {
    // --- clients -----------------------------------------------------------------------------------------------

    /// Puts a file on the disk of the client's replica, and asks the replica to replicate it.
    pub fn upload(&mut self, client: usize, principal: Principal) {
        let Some(host) = self.clients[client].at.map(|at| at.host) else { return };
        let op = self.checkers.requests.register();
        let mut hash = [0; 32];
        // Some clients upload a file that others have already uploaded.
        hash[..8].copy_from_slice(&(if self.rng.bool() { op as u64 } else { self.rng.u64(..9) }).to_be_bytes());
        let bytes = 1 + u64::from(hash[7]) % (CHUNK_BYTES * CHUNKS_MAX);
        let hash = FileHash(hash);
        let name = FileName::new("a.png").expect("a name");
        let file = File { hash, bytes, kind: FileKind::Png, name };
        let now = self.now;
        let files = &mut self.hosts[host].files;
        files.whole.insert(hash, bytes);
        files.stored.insert(hash, now);
        files.damaged.remove(&hash);
        self.post_to_current(host, ReplicaEvent::File(FileEvent::Stored(hash, bytes)));
        let keep = SessionOp::KeepFile(hash, bytes, FileDurability::Quorum);
        self.submit(client, vec![(keep, Kind::Keep { op, file, sent: false })]);
        // The message that follows must come from the same account.
        self.clients[client].uploader = Some(principal);
    }

    /// Continues an upload after its file was replicated: sends the message, or checks durability if that was already sent.
    pub fn on_file_replicated(&mut self, client: usize, op: usize, file: File, sent: bool) {
        if sent {
            self.check_file_is_durable(&file);
            return;
        }
        let principal = self.clients[client].uploader.take();
        let Some(principal) = principal.filter(|principal| self.clients[client].principal.as_ref() == Some(principal))
        else {
            return;
        };
        self.checkers.requests.attempt(op);
        let to = name(self.random_name());
        let text = Text::new(&format!("m{op}")).expect("a good text");
        let context = MessageExtras { file: Some(Box::new(file.clone())), ..MessageExtras::default() };
        let command = Command::Send { principal, key: None, to, text, context };
        self.submit(client, vec![(SessionOp::Write(command), Kind::SendFile { op, file })]);
    }

    /// Checks that enough voters have a file that is about to be acknowledged.
    fn check_file_is_durable(&mut self, file: &File) {
        let voters = self.checkers.ledger.voters().to_vec();
        let has = |host: &usize| {
            voters.contains(&self.hosts[*host].disk.me) && self.hosts[*host].files.whole.contains_key(&file.hash)
        };
        let count = (0..self.scenario.hosts).filter(has).count();
        let enough = self.scenario.mode == Mode::PrimaryBackup || count * 2 > voters.len();
        ensure!(Files, enough && count > 0, "{} is acknowledged, and only {count} disks have it", file.hash);
        self.checkers.files += 1;
    }

    // --- disks -------------------------------------------------------------------------------------------------

    pub fn list_files(&mut self, host: usize, life: u64) {
        let here = self.hosts[host].files.whole.iter().map(|(hash, bytes)| (*hash, *bytes)).collect();
        let mail = Box::new(ReplicaEvent::File(FileEvent::Listed(here)));
        let latency = self.rng.u64(20..30 * MS);
        self.after(latency, Event::Post { host, life, mail });
        for hash in self.hosts[host].files.damaged.clone() {
            self.schedule_file_check(host, hash);
        }
    }

    /// Schedules the background check that reads a file and detects corruption.
    fn schedule_file_check(&mut self, host: usize, hash: FileHash) {
        let life = self.hosts[host].life;
        let after = self.rng.u64(0..SECOND);
        let job = Box::new(FileJob::Read { to: id(host), hash, offset: 0 });
        self.after(after, Event::FileJob { host, life, job });
    }

    pub fn submit_file_job(&mut self, host: usize, life: u64, job: FileJob) {
        // One thread reads and one writes, each in the order of its jobs.
        let earliest = self.now + self.rng.u64(20..20 * MS);
        let busy_until = &mut self.hosts[host].files.busy_until[usize::from(matches!(job, FileJob::Read { .. }))];
        *busy_until = earliest.max(*busy_until);
        let at = *busy_until;
        self.at(at, Event::FileJob { host, life, job: Box::new(job) });
    }

    pub fn file_job_done(&mut self, host: usize, life: u64, job: FileJob) {
        if self.replica(host, life).is_none() {
            return;
        }
        let is_full = self.hosts[host].full_disk_until > self.now;
        let files = &mut self.hosts[host].files;
        let event = match job {
            FileJob::Write { hash, .. } if is_full => FileEvent::WriteFailed { hash, is_full },
            FileJob::Write { hash, whole, offset, bytes } => {
                let before = if offset == 0 { 0 } else { files.arriving.remove(&hash).unwrap_or(u64::MAX) };
                let arrived = offset + bytes.len() as u64;
                if files.whole.get(&hash) == Some(&whole) {
                    // A client has sent it meanwhile.
                    FileEvent::Stored(hash, whole)
                } else if before != offset {
                    FileEvent::WriteFailed { hash, is_full: false }
                } else if arrived < whole {
                    files.arriving.insert(hash, arrived);
                    FileEvent::Written(hash)
                } else {
                    files.whole.insert(hash, whole);
                    files.stored.insert(hash, self.now);
                    files.damaged.remove(&hash);
                    FileEvent::Stored(hash, whole)
                }
            }
            FileJob::Read { to, hash, offset } => {
                // Before the first part is read, the whole is checked.
                let is_damaged = offset == 0 && files.damaged.remove(&hash);
                let whole =
                    if is_damaged { files.whole.remove(&hash).map(|_| 0) } else { files.whole.get(&hash).copied() };
                let left = whole.unwrap_or(0).saturating_sub(offset).min(CHUNK_BYTES);
                let bytes = Bytes::from(vec![b'\n'; usize::try_from(left).expect("a few")]);
                if is_damaged {
                    self.post(host, life, ReplicaEvent::File(FileEvent::Damaged(hash)));
                }
                FileEvent::Read { to, hash, offset, bytes }
            }
            FileJob::Remove(hash) => {
                // Like the real thread, this keeps a recently stored file, which the replica may not have known of.
                if files.stored.get(&hash).is_some_and(|at| self.now - at < 30 * SECOND) {
                    return;
                }
                files.whole.remove(&hash);
                files.damaged.remove(&hash);
                return;
            }
        };
        self.post(host, life, ReplicaEvent::File(event));
    }

    /// Deletes the files of a stopped replica that neither its state nor an entry after that refers to.
    pub fn delete_unused_files(&mut self, host: usize) {
        let Host { disk, saved, files, .. } = &mut self.hosts[host];
        let mut state = saved.clone();
        let mut used = BTreeSet::new();
        loop {
            let Ok(wanted) = state.chat().files(None, usize::MAX);
            used.extend(wanted.into_iter().map(|(hash, _)| hash));
            let Some(entry) = disk.entry(state.applied().next()) else { break };
            let Ok(_) = machine::apply(&mut state, entry, &mut Vec::new());
        }
        files.whole.retain(|hash, _| used.contains(hash));
        files.damaged.retain(|hash| used.contains(hash));
    }

    /// Corrupts one file, provided that all disks have all files intact. The replica detects it later.
    pub fn corrupt_random_file(&mut self) {
        let host = self.rng.usize(0..self.scenario.hosts);
        let files: Vec<FileHash> = self.hosts[host].files.whole.keys().copied().collect();
        if files.is_empty() || !self.files_are_everywhere() {
            return;
        }
        let hash = files[self.rng.usize(0..files.len())];
        self.note(|| format!("{} loses bits of {hash}", id(host)));
        self.hosts[host].files.damaged.insert(hash);
        self.schedule_file_check(host, hash);
    }

    /// Returns whether all disks have the same intact files, so that losing one disk loses no file.
    pub fn files_are_everywhere(&self) -> bool {
        let first = &self.hosts[0].files;
        self.hosts.iter().all(|host| host.files.damaged.is_empty() && host.files.whole == first.whole)
    }

    // --- the end -----------------------------------------------------------------------------------------------

    /// Returns a description of a host that lacks the file of some message, if there is one.
    pub fn find_missing_file(&self) -> Option<String> {
        let lacks = |host: usize| {
            let machine = &self.hosts[host];
            let Ok(wanted) = machine.stores.state.chat().files(None, usize::MAX);
            let is_here =
                |hash: &FileHash| machine.files.whole.contains_key(hash) && !machine.files.damaged.contains(hash);
            wanted
                .into_iter()
                .find(|(hash, _)| !is_here(hash))
                .map(|(hash, _)| format!("{} lacks the file {hash}", id(host)))
        };
        (0..self.scenario.hosts).find_map(lacks)
    }

    /// Runs until all files that belong to no message are deleted.
    pub fn await_orphan_files_deleted(&mut self) {
        let deadline = self.now + CLEANED_MAX;
        loop {
            let left = (0..self.scenario.hosts).find_map(|host| {
                let machine = &self.hosts[host];
                let Ok(wanted) = machine.stores.state.chat().files(None, usize::MAX);
                let is_wanted = |hash: &FileHash| wanted.iter().any(|(wanted, _)| wanted == hash);
                machine.files.whole.keys().find(|hash| !is_wanted(hash)).map(|hash| (host, *hash))
            });
            let Some((host, hash)) = left else { return };
            ensure!(Files, self.now < deadline, "{} still has the file {hash}, which no message has", id(host));
            self.run_until(self.now + 500 * MS);
        }
    }
}
