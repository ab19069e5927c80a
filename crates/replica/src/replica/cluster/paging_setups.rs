//! How each replica is set up for paging. Each has its own config and its own copy of the command, and either can be wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::pager::ContactMethod;
use chat::{Name, comma_separated};
use plainsong_consensus::ReplicaId;

use crate::on_call::finding::{Finding, Level};
use crate::wire::paging::{Channel, PagingSetup};

/// Settings may differ for this long, because a change reaches one replica after the other.
const DIFFERENCE_MAX: Duration = Duration::from_secs(10 * 60);
const COPY_FILES: &str = "`plainsong apply` copies the repaired file to all hosts";

/// The setup of this replica, and the last known one of each peer.
#[derive(Debug)]
pub(crate) struct PagingSetups {
    me: ReplicaId,
    setups: BTreeMap<ReplicaId, PagingSetup>,
    /// Since when the settings of a peer have differed from this replica's.
    differing: BTreeMap<ReplicaId, Instant>,
    is_in_container: bool,
}

impl PagingSetups {
    pub fn new(me: ReplicaId, own: PagingSetup, is_in_container: bool) -> Self {
        Self { me, is_in_container, setups: [(me, own)].into(), differing: BTreeMap::new() }
    }

    fn remedy(&self, for_hosts: &'static str) -> &'static str {
        if self.is_in_container { "correct the mounted files, and restart one container at a time" } else { for_hosts }
    }

    pub fn own(&self) -> &PagingSetup {
        &self.setups[&self.me]
    }

    pub fn record(&mut self, id: ReplicaId, setup: PagingSetup, now: Instant) {
        if setup.digest == self.own().digest {
            self.differing.remove(&id);
        } else {
            self.differing.entry(id).or_insert(now);
        }
        self.setups.insert(id, setup);
    }

    /// Forgets the peers for which `keeps` is false.
    pub fn retain(&mut self, keeps: impl Fn(ReplicaId) -> bool) {
        self.setups.retain(|id, _| *id == self.me || keeps(*id));
        self.differing.retain(|id, _| keeps(*id));
    }

    /// Returns the rooms that any replica lists, so that a leader with an outdated config silences none of them.
    pub fn rooms(&self) -> Vec<Name> {
        let rooms: BTreeSet<&Name> = self.setups.values().flat_map(|setup| &setup.rooms).collect();
        rooms.into_iter().cloned().collect()
    }

    pub fn is_listed(&self, room: &Name) -> bool {
        self.setups.values().any(|setup| setup.rooms.contains(room))
    }

    pub fn has_command_for(&self, id: ReplicaId, room: &Name) -> bool {
        self.setups.get(&id).is_some_and(|setup| setup.has_command && setup.rooms.contains(room))
    }

    pub fn has_service(&self, id: ReplicaId, method: ContactMethod) -> bool {
        self.setups.get(&id).is_some_and(|setup| setup.services.contains(&method))
    }

    pub fn has_channel(&self, id: ReplicaId, channel: Channel) -> bool {
        match channel {
            Channel::Command => self.setups.get(&id).is_some_and(|setup| setup.has_command),
            Channel::Phone(method) => self.has_service(id, method),
        }
    }

    /// Returns the replicas whose setup is known.
    pub fn ids(&self) -> impl Iterator<Item = ReplicaId> {
        self.setups.keys().copied()
    }

    pub fn can_send(&self, id: ReplicaId, channel: Channel, room: &Name) -> bool {
        match channel {
            Channel::Command => self.has_command_for(id, room),
            Channel::Phone(method) => self.has_service(id, method) && self.setups[&id].rooms.contains(room),
        }
    }

    /// Returns the channels that any replica has for a room.
    pub fn channels(&self, room: &Name) -> Vec<Channel> {
        Channel::ALL
            .into_iter()
            .filter(|channel| self.setups.keys().any(|id| self.can_send(*id, *channel, room)))
            .collect()
    }

    pub fn has_problem(&self, id: ReplicaId, channel: Channel) -> bool {
        self.setups.get(&id).is_some_and(|setup| match channel {
            Channel::Command => !setup.command_problem.is_empty(),
            Channel::Phone(method) => setup.unreadable_tokens.contains(&method),
        })
    }

    /// Describes what is wrong with the setups of this replica and its linked peers.
    pub fn problems(&self, is_linked: impl Fn(ReplicaId) -> bool, now: Instant) -> Vec<Finding> {
        let present = || self.setups.iter().filter(|(id, _)| **id == self.me || is_linked(**id));
        let mut problems = Vec::new();
        for (id, setup) in present().filter(|(id, _)| self.has_problem(**id, Channel::Command)) {
            let cause = format!("replica {id} cannot run `oncall.command`, which {}", setup.command_problem);
            problems.push(Finding::new(Level::Problem, cause, self.remedy(COPY_FILES)));
        }
        for (id, setup) in present() {
            for method in &setup.unreadable_tokens {
                let cause = format!("replica {id} cannot read a token from `oncall.{method}.token_file`");
                problems.push(Finding::new(Level::Problem, cause, self.remedy(COPY_FILES)));
            }
        }
        if self.differing.iter().any(|(id, since)| is_linked(*id) && now.duration_since(*since) >= DIFFERENCE_MAX) {
            let mut groups = BTreeMap::<u64, Vec<ReplicaId>>::new();
            for (id, setup) in present() {
                groups.entry(setup.digest).or_default().push(*id);
            }
            let mut groups: Vec<String> = groups.into_values().map(comma_separated).collect();
            groups.sort();
            let groups = groups.join(" and replica ");
            let cause =
                format!("the `oncall` settings differ between replica {groups}: give all the same, and restart them");
            problems.push(Finding::new(Level::Problem, cause, self.remedy("`plainsong apply` does both")));
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setup(digest: u64) -> PagingSetup {
        PagingSetup { digest, ..PagingSetup::default() }
    }

    #[test]
    fn different_settings_are_a_problem_after_ten_minutes_even_if_the_peer_reconnects() {
        let start = Instant::now();
        let mut setups = PagingSetups::new(ReplicaId(1), setup(7), false);
        setups.record(ReplicaId(2), setup(7), start);
        setups.record(ReplicaId(3), setup(5), start);
        setups.record(ReplicaId(3), setup(5), start + Duration::from_secs(500));
        assert!(setups.problems(|_| true, start + Duration::from_secs(599)).is_empty());
        let late = start + Duration::from_secs(600);
        assert!(setups.problems(|_| true, late)[0].cause.contains("between replica 1, 2 and replica 3:"));
        assert!(setups.problems(|id| id != ReplicaId(3), late).is_empty(), "it may be corrected while it is down");
        setups.record(ReplicaId(3), setup(7), late);
        assert!(setups.problems(|_| true, late).is_empty());
    }

    #[test]
    fn a_room_is_listed_while_any_member_lists_it() {
        let ops = Name::from_stored("#ops");
        let mut setups = PagingSetups::new(ReplicaId(1), setup(7), false);
        setups.record(
            ReplicaId(2),
            PagingSetup { has_command: true, rooms: vec![ops.clone()], ..setup(5) },
            Instant::now(),
        );
        assert!(setups.is_listed(&ops));
        assert_eq!([1, 2].map(|id| setups.has_command_for(ReplicaId(id), &ops)), [false, true]);
        setups.retain(|_| false);
        assert_eq!(setups.rooms(), []);
    }
}
