//! Membership changes: any replica may be removed, and then returns with an empty disk and `--join`.
//!
//! Holds: Replicas join, move, leave and are replaced while the others serve.

use plainsong_consensus::{Address, MemberChange};
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::wire::operator as wire;

use super::checkers::ensure;
use super::world::{Event, MS, SECOND, Time, World, id};

/// How often a replica that is not yet a voter repeats its request to join.
const JOIN_RETRY_INTERVAL: Time = 300 * MS;
/// The longest time until a removed replica asks to join.
const AWAY_MAX: Time = 2 * SECOND;
/// No disk is lost for this long after a request to remove a replica, because the voters that remain may be unable to spare one.
const WIPE_REMOVAL_GAP: Time = 500 * MS;
/// The longest pause between two removals that are asked for.
const PAUSE_MAX: Time = 4 * SECOND;

impl World {
    /// Returns the current address of a host's replica.
    pub fn address(&self, host: usize) -> Address {
        let id = id(host);
        let moved = self.moved;
        Address::new(id, format!("h{id}.{moved}:1"), format!("h{id}.{moved}:2"))
    }

    /// Restarts all processes at new addresses.
    pub fn move_all_hosts(&mut self) {
        self.moved += 1;
        self.note(|| "all move, and all config files are corrected".to_owned());
        for host in 0..self.scenario.hosts {
            self.restart(host, 300 * MS);
        }
    }

    /// Returns whether at least one of two replicas knows the other's current address.
    pub fn can_meet(&self, one: usize, other: usize) -> bool {
        let finds = |host: usize, peer: usize| {
            let process = self.hosts[host].replica.as_ref();
            process.is_some_and(|it| it.replica.directory().internal(id(peer)).contains(&self.address(peer).replicas))
        };
        !self.scenario.moves || finds(one, other) || finds(other, one)
    }

    /// Asks a random replica to remove a random member, and schedules the next such request.
    pub fn request_random_removal(&mut self) {
        if self.faults_stopped {
            return;
        }
        let contact = self.rng.usize(0..self.scenario.hosts);
        let gone = self.rng.usize(0..self.scenario.hosts);

        self.note(|| format!("{} is asked to have {} removed", id(contact), id(gone)));
        self.last_removal_at = self.now;
        request_change(self, contact, MemberChange::Remove(id(gone)), None);
        let pause = self.rng.u64(500 * MS..PAUSE_MAX);
        self.after(pause, Event::Removal);
    }

    /// Returns whether a request to remove a replica can still reach a leader. One that is cut off keeps it for seconds.
    pub fn is_removal_under_way(&self) -> bool {
        let is_pending = |asked: &OperatorRequest| {
            matches!(asked.change, MemberChange::Remove(_)) && self.hosts[asked.host].life == asked.life
        };
        self.last_removal_at > 0 && self.now - self.last_removal_at <= WIPE_REMOVAL_GAP
            || self.admin_requests.iter().any(is_pending)
    }

    /// Forgets the requests of ended processes, and returns whether a process is stopping or a membership change is still pending.
    pub fn poll_pending_changes(&mut self) -> bool {
        let hosts = &self.hosts;
        self.admin_requests.retain(|asked| hosts[asked.host].life == asked.life);
        let stops = hosts.iter().any(|host| host.replica.as_ref().is_some_and(|process| process.stops_since.is_some()));
        stops || !self.admin_requests.is_empty()
    }

    /// Checks that a replica that stopped as removed really was, and restarts it with an empty disk and `--join`.
    pub fn on_removed(&mut self, host: usize) {
        let me = self.hosts[host].disk.me;
        let gone = self.checkers.ledger.membership().is_some_and(|(_, membership)| membership.is_dismissed(me));
        ensure!(NoFalseAlarm, gone, "{me} is told that it was removed, and was not");
        self.replace_disk(host);
        self.hosts[host].joins = true;
        self.start_after(host, AWAY_MAX);
    }

    /// A replica that was wiped, and whose former member was removed, is unknown to the others, so they cannot notify it. Its
    /// operator starts it with `--join`.
    pub fn rejoin_unknown_replicas(&mut self) {
        let Some((_, membership)) = self.checkers.ledger.membership().cloned() else { return };
        for host in 0..self.scenario.hosts {
            if self.scenario.changes && !membership.belongs(id(host)) && !self.hosts[host].joins {
                self.hosts[host].joins = true;
                self.after(MS, Event::AskToJoin { host, life: self.hosts[host].life });
            }
        }
    }

    /// Asks a random replica to admit this one, while it is no voter or the log has an old address for it. The request is repeated,
    /// because a new leader does not know of earlier ones.
    pub fn ask_to_join(&mut self, host: usize, life: u64) {
        let me = self.hosts[host].disk.me;
        let Some(replica) = self.replica(host, life) else { return };
        let needs_address_update = replica.replica.directory().needs_address_update;
        let needs_to_join = !replica.node().voters().contains(&me) || needs_address_update;
        let contact = self.rng.usize(0..self.scenario.hosts);
        if needs_to_join && (contact != host || needs_address_update) {
            request_change(self, contact, MemberChange::Join(me, self.address(host)), Some((host, life)));
        }
        self.after(JOIN_RETRY_INTERVAL, Event::AskToJoin { host, life });
    }
}

/// A membership change that was requested from a process.
#[derive(Clone, Debug)]
pub struct OperatorRequest {
    pub change: MemberChange,
    pub host: usize,
    pub life: u64,
    pub number: u64,
    /// The process that wants to join.
    pub joiner: Option<(usize, u64)>,
}

/// Requests a membership change from the process on the host `contact`, if one runs.
fn request_change(world: &mut World, contact: usize, change: MemberChange, joiner: Option<(usize, u64)>) {
    world.sessions += 1;
    let number = world.sessions;
    if world.hosts[contact].replica.is_some() {
        let life = world.hosts[contact].life;
        let asked = change.clone();
        world.admin_requests.push(OperatorRequest { change: asked, host: contact, life, number, joiner });
        world.post_to_current(contact, ReplicaEvent::OperatorRequest(number, wire::OperatorRequest::Change(change)));
    }
}
