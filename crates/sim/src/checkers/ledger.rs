//! All committed entries, the leader of each term, and what is on the disks.
//!
//! Holds: `ok` means that a majority of the replicas has the message on stable storage.

use std::collections::{BTreeMap, BTreeSet};

use plainsong_consensus::mode::Core;
use plainsong_consensus::{
    Body, Boot, ClusterId, Entry, Index, Log, Member, MemberChange, Membership, Mode, NodeRole, Term,
};

use super::ensure;
use crate::disk::Disk;
use crate::hosts::Host;

/// The leader of a term, its boot, and its log at the beginning of the term.
struct Leadership {
    leader: Member,
    boot: Boot,
    log: Log,
}

/// Records the committed entries, memberships and leaders, and checks the safety of consensus against them.
#[derive(Default)]
pub struct Ledger {
    /// Entry `i` is at position `i - 1`, with the lowest term in which a node considered it committed.
    committed: Vec<(Entry, Term)>,
    memberships: Vec<(Index, Membership)>,
    leaderships: BTreeMap<Term, Leadership>,
    /// Members whose disk was wiped or replaced by an old copy, and which may therefore have lost votes and entries.
    pub lost_disks: BTreeSet<Member>,
    boots: BTreeMap<Member, Boot>,
    cluster: Option<ClusterId>,
}

impl Ledger {
    /// The last committed entry.
    pub fn committed(&self) -> Index {
        Index(self.committed.len() as u64)
    }

    /// The committed entry at an index.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        let at = usize::try_from(index.0.checked_sub(1)?).ok()?;
        self.committed.get(at).map(|(entry, _)| entry)
    }

    /// Returns the newest committed membership, and the index of its entry.
    pub fn membership(&self) -> Option<&(Index, Membership)> {
        self.memberships.last()
    }

    pub fn voters(&self) -> &[Member] {
        self.memberships.last().map_or(&[], |(_, membership)| &membership.voters)
    }

    /// Checks that a starting process has a new boot number.
    pub fn on_start(&mut self, host: usize, me: Member, boot: Boot) {
        let before = self.boots.insert(me, boot);
        let forgets = self.lost_disks.contains(&me);
        ensure!(NoFalseClaims, forgets || before < Some(boot), "host {host} starts as boot {boot} of {me} once more");
    }

    /// Checks the entries between `before` and a node's commit index. Returns those that no node had committed before.
    pub fn on_commit_advanced(&mut self, node: &Core, disk: &Disk, before: Index) -> Vec<Entry> {
        let after = node.commit();
        ensure!(CommittedForever, after > before, "the commit index of {} falls from {before} to {after}", node.me());
        let term = node.status().term;
        let mut newly_committed = Vec::new();
        for index in (before.0 + 1..=after.0).map(Index) {
            let in_memory = node.log().entries(index, index, 1).and_then(|mut one| one.pop());
            let on_disk = || disk.entry(index).filter(|e| node.log().term_at(index) == Some(e.term)).cloned();
            let Some(entry) = in_memory.or_else(on_disk) else {
                ensure!(LogsAgree, false, "{} takes {index} for committed, but lacks it", node.me());
                return newly_committed;
            };
            newly_committed.extend(self.record_commit(node.me(), term, entry));
        }
        newly_committed
    }

    fn record_commit(&mut self, who: Member, term: Term, entry: Entry) -> Option<Entry> {
        let at = usize::try_from(entry.index.0 - 1).expect("fits");
        if let Some((known, in_term)) = self.committed.get_mut(at) {
            *in_term = term.min(*in_term);
            ensure!(CommittedForever, *known == entry, "{who} commits {entry:?}, but before it was {known:?}");
            return None;
        }
        ensure!(LogsAgree, at == self.committed.len(), "{who} commits {} before what precedes it", entry.index);
        match &entry.body {
            Body::Founding(record) => {
                ensure!(OneFounding, self.cluster.is_none(), "a second founding record is committed: {record:?}");
                self.cluster = Some(record.cluster);
                let first = Membership { voters: record.members.clone(), ..Membership::default() };
                self.memberships.push((entry.index, first));
            }
            Body::Membership(membership) => {
                self.check_membership_step(membership, entry.index);
                self.memberships.push((entry.index, membership.clone()));
            }
            Body::Noop | Body::Command(_) | Body::Allow(_) => {}
        }
        self.committed.push((entry.clone(), term));
        Some(entry)
    }

    /// Checks that a new membership differs by at most one voter, and readmits no removed member.
    fn check_membership_step(&self, next: &Membership, at: Index) {
        let before = &self.memberships.last().expect("the founding comes first").1;
        let gone = before.voters.iter().filter(|voter| !next.votes(**voter)).count();
        let new = next.voters.iter().filter(|voter| !before.votes(**voter)).count();
        ensure!(OneVoter, gone + new <= 1, "entry {at} changes {} voters", gone + new);
        let back = before.removed.iter().find(|one| next.votes(**one) || !next.removed.contains(one));
        ensure!(OneVoter, back.is_none(), "entry {at} lets {back:?} back in, which was removed");
    }

    /// Checks that a membership change that was reported as done is committed at the reported index.
    pub fn check_change_done(&self, change: &MemberChange, at: Index) {
        let since = self.memberships.partition_point(|(since, _)| *since <= at);
        let now = since.checked_sub(1).map(|last| &self.memberships[last].1);
        let is_done = |now: &Membership| match change {
            MemberChange::Join(member, address) => now.votes(*member) && now.addresses.contains(address),
            MemberChange::Remove(id) => now.voter(*id).is_none(),
        };
        let done = at <= self.committed() && now.is_some_and(is_done);
        ensure!(OneVoter, done, "{change:?} is said to be done by {at}, but the members there are {now:?}");
    }

    /// Checks that enough of a leader's voters have its commit index on their disks.
    pub fn check_commit_is_durable(&self, node: &Core, hosts: &[Host]) {
        let index = node.commit();
        let term = node.log().term_at(index);
        let me = node.me();
        let voters = node.voters();
        let held = self.holders(&voters, hosts, index, term);
        let voters = voters.len();
        // With a change of voters the next one may be appended in the same turn: those before it decided.
        let held_before = self.holders(self.voters(), hosts, index, term) * 2 > self.voters().len();
        let enough = match node.mode() {
            Mode::Quorum => held * 2 > voters || held_before,
            Mode::PrimaryBackup => held == voters,
        };
        ensure!(MajorityHolds, enough, "{me} commits {index}, which {held} of {voters} voters hold");
    }

    /// Checks that an entry that was acknowledged to a client is on a majority of the disks.
    pub fn check_held_by_majority(&self, hosts: &[Host], index: Index) {
        let Some(entry) = self.entry(index) else {
            ensure!(MajorityHolds, false, "a client is told of {index}, which nobody committed");
            return;
        };
        // A membership takes effect when it is appended, so it can also commit earlier entries.
        let first = self.memberships.partition_point(|(at, _)| *at <= index).saturating_sub(1);
        let known = self.memberships[first..].iter().map(|(_, membership)| &membership.voters[..]);
        let in_force = hosts.iter().filter_map(|h| h.replica.as_ref()).map(|r| r.node().voters());
        let held = |voters: &[Member]| self.holders(voters, hosts, index, Some(entry.term)) * 2 > voters.len();
        ensure!(
            MajorityHolds,
            known.map(<[Member]>::to_vec).chain(in_force).any(|voters| held(&voters)),
            "a client is told of {index}, which a minority holds"
        );
    }

    /// Checks in primary-backup mode that the current leader has an acknowledged entry. Later leaders are checked when they begin
    /// to lead.
    pub fn check_held_by_leader(&self, hosts: &[Host], index: Index) {
        let term = self.entry(index).map(|entry| entry.term);
        let nodes = hosts.iter().filter_map(|h| h.replica.as_ref()).map(|r| r.node());
        let leads = |node: &&Core| node.status().role == NodeRole::Leader;
        let newest = nodes.filter(leads).max_by_key(|node| node.status().term).map(Core::me);
        let held = newest.is_none_or(|leader| self.holders(&[leader], hosts, index, term) == 1);
        ensure!(MajorityHolds, term.is_some() && held, "a client is told of {index}, which {newest:?} lacks");
    }

    fn holders(&self, voters: &[Member], hosts: &[Host], index: Index, term: Option<Term>) -> usize {
        let holds = |member: &&Member| {
            let holds = |disk: &Disk| disk.base.index > index || term.is_some() && disk.term_at(index) == term;
            self.lost_disks.contains(member) || hosts.iter().any(|h| h.disk.me == **member && holds(&h.disk))
        };
        voters.iter().filter(holds).count()
    }

    /// Checks that a leader is the only one in its term, has everything that earlier terms committed, and has durable votes.
    pub fn check_leader(&mut self, node: &Core, boot: Boot, hosts: &[Host]) {
        let me = node.me();
        let term = node.status().term;
        if let Some(leadership) = self.leaderships.get(&term) {
            let same = (leadership.leader, leadership.boot) == (me, boot);
            ensure!(OneLeader, same, "{me} and {} both lead term {term}", leadership.leader);
            return;
        }
        self.leaderships.insert(term, Leadership { leader: me, boot, log: node.log().clone() });
        // A leader that is elected late, in an old term, need not have what a later term committed.
        for (entry, _) in self.committed.iter().filter(|(_, in_term)| *in_term < term) {
            let here = node.log().term_at(entry.index);
            ensure!(
                CommittedForever,
                here == Some(entry.term) || entry.index < node.log().base(),
                "{me} leads term {term} without committed {}",
                entry.index
            );
        }
        if let Core::PrimaryBackup(node) = node {
            let view = &node.views().installed;
            let accepted = |m: &Member| {
                let gave = |disk: &Disk| disk.views.as_ref().is_some_and(|views| views.promised.id >= view.id);
                hosts.iter().any(|h| h.disk.me == *m && gave(&h.disk))
            };
            let all = view.members.iter().all(|(m, _)| accepted(m));
            ensure!(OneLeader, all, "{me} leads {view}, which not all its members have accepted durably");
            return;
        }
        let gave = |d: &Disk| d.hard.term > term || d.hard.term == term && d.hard.vote == Some(me);
        let votes =
            |m: &&Member| self.lost_disks.contains(m) || hosts.iter().any(|h| h.disk.me == **m && gave(&h.disk));
        let voters = node.voters();
        let votes = voters.iter().filter(votes).count();
        let voters = voters.len();
        ensure!(OneLeader, votes * 2 > voters, "{me} leads term {term} with {votes} durable votes of {voters}");
    }

    /// Whether a follower's disk may say in `term` that its log is the leader's up to `matched`.
    pub fn is_leaders_log(&self, disk: &Disk, term: Term, matched: Index) -> bool {
        // A leader that crashes in the turn of its election has sent entries, but was never seen leading.
        let Some(leadership) = self.leaderships.get(&term) else { return matched <= disk.last() };
        let expected = if matched <= leadership.log.last() { leadership.log.term_at(matched) } else { Some(term) };
        // What is before the base of either is committed, and in the durable state.
        let gone = matched < disk.base.index || matched < leadership.log.base();
        gone || disk.term_at(matched) == expected
    }

    /// Checks that entries that are about to be applied are committed and on the replica's disk.
    pub fn check_applied(&self, disk: &Disk, entries: &[Entry]) {
        for entry in entries {
            let me = disk.me;
            let index = entry.index;
            ensure!(NoFalseClaims, disk.entry(index) == Some(entry), "{me} applies {index}, which its disk lacks");
            ensure!(LogsAgree, self.entry(index) == Some(entry), "{me} applies {entry:?}, which nobody committed");
        }
    }

    /// Checks that a replica that is refused as an old copy really has one.
    pub fn check_disk_was_restored(&self, me: Member) {
        ensure!(NoFalseAlarm, self.lost_disks.contains(&me), "{me} is told so, and its disk is whole");
    }
}
