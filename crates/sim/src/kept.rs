//! Simulates the threads that store a replica's kept entries, and offer them at the web ports of its peers.

use std::collections::{BTreeMap, BTreeSet};

use chat::{KeptEntry, Millis};
use plainsong_replica::replica::alone::{KeptAction, KeptEvent, KeptId};
use plainsong_replica::replica::events::Event as ReplicaEvent;

use super::checkers::ensure;
use super::stores::HANG_CHECK_INTERVAL;
use super::world::{Event, MS, SECOND, Time, World, host_of};

/// How long the server gives a peer for an offer, and in addition for each of its entries.
const OFFER_TIME: Time = 4 * SECOND;
const ENTRY_TIME: Time = 10 * MS;
/// The latency of a request to a web port, and of its response.
const WEB_LATENCY: Time = 2 * MS;
/// The time within which a healed cluster must have taken everything that was kept.
const DELETED_MAX: Time = 30 * SECOND;

#[derive(Debug)]
pub enum FileJob {
    Write(KeptId, String),
    Delete(Vec<KeptId>),
}

/// The network between the web ports. A cut of the internal links does not affect it.
#[derive(Default)]
pub struct Offers {
    /// The pairs of hosts between which all requests are dropped, in both orders.
    pub blocked: BTreeSet<(usize, usize)>,
    /// The host and the process of each offer that has not ended, by its number.
    open: BTreeMap<u64, (usize, u64)>,
    made: u64,
}

impl World {
    pub fn run_kept_action(&mut self, host: usize, life: u64, action: KeptAction) {
        self.note(|| format!("host {host} asks for {action:?}"));
        match action {
            KeptAction::Write(id, text) => self.submit_kept_file_job(host, life, FileJob::Write(id, text)),
            KeptAction::Delete(ids) => self.submit_kept_file_job(host, life, FileJob::Delete(ids)),
            KeptAction::Offer(peer, entries) => self.begin_offer(host, life, host_of(peer), &entries),
            KeptAction::Answer(number, is_taken) => {
                if self.offers.open.get(&number).is_some_and(|(to, _)| !self.offers.blocked.contains(&(host, *to))) {
                    self.end_offer(number, is_taken);
                }
            }
        }
    }

    /// Tells a process that has just started what its disk has kept.
    pub fn load_kept_files(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        let disk = &machine.disk;
        let last_entry = Millis(disk.entry(disk.last()).map_or(disk.base.time, |entry| entry.time));
        let loaded = KeptEvent::Loaded { files: Vec::from_iter(machine.kept.clone()), last_entry };
        machine.replica.as_mut().expect("it runs").mailbox.push(ReplicaEvent::Kept(loaded));
    }

    fn submit_kept_file_job(&mut self, host: usize, life: u64, job: FileJob) {
        self.hosts[host].stores.kept.push_back(job);
        if self.hosts[host].stores.kept.len() == 1 {
            self.begin_kept_file_job(host, life);
        }
    }

    fn begin_kept_file_job(&mut self, host: usize, life: u64) {
        let latency = self.rng.u64(self.scenario.fsync.clone());
        self.after(latency, Event::KeptFileJob { host, life });
    }

    /// Completes the oldest job, unless the disk hangs. A full disk takes no file.
    pub fn finish_kept_file_job(&mut self, host: usize, life: u64) {
        if self.replica(host, life).is_none() {
            return;
        }
        let machine = &mut self.hosts[host];
        if machine.hung_disk_until > self.now {
            return self.after(HANG_CHECK_INTERVAL, Event::KeptFileJob { host, life });
        }
        match machine.stores.kept.pop_front().expect("one has begun") {
            FileJob::Write(id, text) => {
                if machine.full_disk_until <= self.now {
                    machine.kept.insert(id.clone(), text);
                }
                self.post(host, life, ReplicaEvent::Kept(KeptEvent::Written(id)));
            }
            FileJob::Delete(ids) => machine.kept.retain(|id, _| !ids.contains(id)),
        }
        if !self.hosts[host].stores.kept.is_empty() {
            self.begin_kept_file_job(host, life);
        }
    }

    fn begin_offer(&mut self, host: usize, life: u64, peer: usize, entries: &[KeptEntry]) {
        let is_second = self.offers.open.values().any(|open| *open == (host, life));
        ensure!(Kept, !is_second, "host {host} makes two offers at a time");
        self.offers.made += 1;
        let number = self.offers.made;
        self.offers.open.insert(number, (host, life));
        self.after(OFFER_TIME + ENTRY_TIME * entries.len() as u64, Event::OfferTimeout(number));
        if self.offers.blocked.contains(&(host, peer)) {
            return;
        }
        if self.hosts[peer].replica.is_none() {
            return self.end_offer(number, false);
        }
        let read = entries.iter().map(|entry| KeptEntry::parse(&entry.to_string()).expect("what we print can be read"));
        let mail = Box::new(ReplicaEvent::Kept(KeptEvent::Offered(number, read.collect())));
        self.after(WEB_LATENCY, Event::Post { host: peer, life: self.hosts[peer].life, mail });
    }

    /// Reports the end of an offer, unless it has ended before.
    pub fn end_offer(&mut self, number: u64, is_taken: bool) {
        let Some((host, life)) = self.offers.open.remove(&number) else { return };
        if is_taken {
            self.count("proven_offers");
        }
        let mail = Box::new(ReplicaEvent::Kept(KeptEvent::OfferEnded(is_taken)));
        self.after(WEB_LATENCY, Event::Post { host, life, mail });
    }

    /// Lets the model stop following the log, and disconnects all whose answers it judges.
    pub fn stop_model(&mut self) {
        if std::mem::replace(&mut self.checkers.has_model_stopped, true) {
            return;
        }
        self.note(|| "the model stops".to_owned());
        self.count("stopped_models");
        self.clients_enabled = false;
        for terminal in 0..self.terminals.len() {
            self.reset_connection(terminal);
        }
        for client in 0..self.clients.len() {
            self.hang_up(client);
        }
    }

    /// Runs until no replica has a kept file or a draft.
    pub fn await_nothing_kept(&mut self) {
        let deadline = self.now + DELETED_MAX;
        while let Some(host) =
            self.hosts.iter().position(|host| !host.kept.is_empty() || host.stores.thread.has_draft())
        {
            ensure!(Kept, self.now < deadline, "host {host} keeps its draft, or {:?}", self.hosts[host].kept);
            self.run_for(100 * MS);
        }
    }
}
