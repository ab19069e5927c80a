//! A simulated disk for the consensus log. After a failed fsync, it also models data that exists only in the page cache.

use std::collections::BTreeMap;

use plainsong_consensus::{
    Base, Batch, Body, Boot, Checkpoint, ClusterId, Entry, FoundingState, HardState, Index, LogStartup, Member,
    Membership, Recovered, Run, Snapshot, Term, Views, start,
};

/// The data of a replica that survives a crash of its process.
#[derive(Clone, Debug)]
pub struct Disk {
    pub me: Member,
    pub boot: Boot,
    pub hard: HardState,
    pub founding: FoundingState,
    /// The cluster id, if it differs from that of the founding record.
    pub cluster: Option<ClusterId>,
    /// The last entry before the start of the log.
    pub base: Base,
    /// The founding and membership entries up to the base.
    named: Vec<Entry>,
    entries: Vec<Entry>,
    pub runs: BTreeMap<Member, Run>,
    pub views: Option<Views>,
    /// The index of the newest `forget` entry that this disk has carried out.
    #[allow(dead_code)] // The tests of the consensus core use this disk too.
    pub forgotten: Index,
    /// After a failed fsync, the data that is really on the disk. The rest is only in the page cache, and is lost with the power.
    durable: Option<Box<Disk>>,
}

impl Disk {
    /// The disk of a new data directory.
    pub fn blank(me: Member) -> Self {
        Self {
            me,
            boot: Boot(0),
            hard: HardState::default(),
            founding: FoundingState::Blank,
            cluster: None,
            base: Base::default(),
            named: Vec::new(),
            entries: Vec::new(),
            runs: BTreeMap::new(),
            views: None,
            forgotten: Index(0),
            durable: None,
        }
    }

    /// Simulates a failed fsync: no later write reaches the disk, although later fsyncs succeed.
    pub fn fail_fsync(&mut self) {
        if self.durable.is_none() {
            self.durable = Some(Box::new(self.clone()));
        }
    }

    /// Discards the data that was only in the page cache.
    pub fn lose_power(&mut self) {
        if let Some(durable) = self.durable.take() {
            *self = *durable;
        }
    }

    /// Applies a batch as one transaction.
    pub fn write(&mut self, batch: &Batch) {
        if let Some(hard) = batch.hard_state {
            assert!(hard.term >= self.hard.term, "the term on the disk of {} falls", self.me);
            self.hard = hard;
        }
        if let Some(founding) = batch.founding {
            self.founding = founding;
        }
        if let Some(views) = &batch.views {
            self.views = Some(views.as_ref().clone());
        }
        self.cluster = batch.cluster.or(self.cluster);
        if let Some(from) = batch.truncate_from {
            assert!(from > self.base.index, "{} truncates from {from}, behind its base", self.me);
            self.entries.truncate(self.position(from));
        }
        for entry in &batch.append {
            assert_eq!(entry.index, self.last().next(), "a gap on the disk of {}", self.me);
            self.entries.push(entry.clone());
        }
        if let Some(mark) = batch.cut {
            self.cut(mark);
        }
        self.runs.extend(batch.peer_runs.iter().copied());
    }

    fn cut(&mut self, mark: Checkpoint) {
        let entry = self.entry(mark.index).expect("a log is cut at an entry that it holds");
        let base = Base { index: mark.index, term: entry.term, time: entry.time, digest: mark.digest };
        let gone: Vec<Entry> = self.entries.drain(..=self.position(mark.index)).collect();
        self.named.extend(gone.into_iter().filter(|e| matches!(e.body, Body::Founding(_) | Body::Membership(_))));
        self.base = base;
    }

    /// Returns the metadata of a snapshot at `at`, which must not be before the base.
    pub fn snapshot(&self, at: Index, digest: u64, checksum: u64) -> Snapshot {
        let base = match self.entry(at) {
            Some(entry) => Base { index: at, term: entry.term, time: entry.time, digest },
            None => self.base,
        };
        assert_eq!((base.index, base.digest), (at, digest), "{} makes a copy of before its log", self.me);
        let mut named: Vec<Entry> = self.membership_entries().filter(|e| e.index <= at).cloned().collect();
        named.drain(1..named.len().saturating_sub(1).max(1));
        Snapshot { base, named, cluster: self.cluster, bytes: 1, checksum }
    }

    /// Makes the log start after a fetched snapshot, unless it already holds the snapshot's last entry. Returns whether it was
    /// reset.
    pub fn reset_to_snapshot(&mut self, snapshot: &Snapshot) -> bool {
        let base = snapshot.base;
        if base.index <= self.base.index || self.term_at(base.index) == Some(base.term) {
            return false;
        }
        self.base = base;
        self.named = snapshot.named.clone();
        self.entries = Vec::new();
        self.founding = FoundingState::Sealed;
        self.cluster = snapshot.cluster;
        true
    }

    fn membership_entries(&self) -> impl Iterator<Item = &Entry> {
        let names = |e: &&Entry| matches!(e.body, Body::Founding(_) | Body::Membership(_));
        self.named.iter().chain(self.entries.iter().filter(names))
    }

    /// Runs the same startup steps as the real log, and returns what the disk holds.
    pub fn recover(&mut self, applied: Index) -> Recovered {
        let Ok(()) = start(self);
        assert!(applied <= self.last(), "the state of {} is ahead of its log", self.me);
        assert!(applied >= self.base.index, "the state of {} is at {applied}, and its log begins later", self.me);
        Recovered {
            me: self.me,
            boot: self.boot,
            hard_state: self.hard,
            founding: self.founding,
            base: self.base,
            term_starts: self.term_starts(),
            last: self.last(),
            memberships: self.memberships(),
            record: self.membership_entries().next().and_then(|e| match &e.body {
                Body::Founding(record) => Some(record.clone()),
                _ => None,
            }),
            applied,
            cluster: self.cluster,
            peer_runs: self.runs.iter().map(|(m, r)| (*m, *r)).collect(),
            views: self.views.clone(),
        }
    }

    fn term_starts(&self) -> Vec<(Term, Index)> {
        let mut starts: Vec<(Term, Index)> = Vec::new();
        for entry in &self.entries {
            if starts.last().is_none_or(|&(term, _)| term < entry.term) {
                starts.push((entry.term, entry.index));
            }
        }
        starts
    }

    /// Every entry that changed the voters.
    pub fn memberships(&self) -> Vec<(Index, Membership)> {
        let change = |e: &Entry| match &e.body {
            Body::Founding(record) => Some(Membership { voters: record.members.clone(), ..Membership::default() }),
            Body::Membership(membership) => Some(membership.clone()),
            Body::Noop | Body::Command(_) | Body::Allow(_) => None,
        };
        self.membership_entries().filter_map(|e| Some((e.index, change(e)?))).collect()
    }

    /// The last entry's index.
    pub fn last(&self) -> Index {
        Index(self.base.index.0 + self.entries.len() as u64)
    }

    /// The entry at an index.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.entries.get(self.position(index)).filter(|e| e.index == index)
    }

    /// The term of the entry at an index; 0 before the first of all, `None` before the base.
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index { Some(self.base.term) } else { self.entry(index).map(|e| e.term) }
    }

    /// Returns at most `count` entries from `from` to `to`.
    pub fn load(&self, from: Index, to: Index, count: usize) -> Vec<Entry> {
        if from <= self.base.index {
            return Vec::new();
        }
        self.entries.iter().skip(self.position(from)).take_while(|e| e.index <= to).take(count).cloned().collect()
    }

    /// Returns the position of an index in `entries`, or `usize::MAX` if it is not after the base.
    fn position(&self, index: Index) -> usize {
        let behind = index.0.checked_sub(self.base.index.0 + 1);
        behind.map_or(usize::MAX, |at| usize::try_from(at).expect("a simulated log fits memory"))
    }
}

impl LogStartup for Disk {
    type Begun = ();
    type Error = std::convert::Infallible;

    fn rewrite_cached_data(&mut self) -> Result<(), Self::Error> {
        self.durable = None;
        Ok(())
    }

    fn count_boot(&mut self) -> Result<(), Self::Error> {
        self.boot = self.boot.next();
        Ok(())
    }
}
