//! The life cycle of links between replicas: dialing with backoff, handshakes, breaks, and probes that detect a dead process.

use plainsong_consensus::{Member, Run};
use plainsong_replica::replica::cluster::liveness::{ProbeResult, Reason};
use plainsong_replica::replica::events::Event as ReplicaEvent;

use super::net::{Delivery, Item, Kind, Wire};
use super::world::{Event, MS, SECOND, Time, World, host_of, id};

const REDIAL_MIN: Time = 10 * MS;
const REDIAL_MAX: Time = 500 * MS;
/// The time after which an unanswered dial fails.
const CONNECT_TIMEOUT: Time = 2 * SECOND;
/// TCP, TLS, the greeting and the proof take a round trip each.
const HANDSHAKE_ROUND_TRIPS: Time = 4;
/// The time after which unacknowledged bytes end a connection, like `TCP_USER_TIMEOUT`.
pub const USER_TIMEOUT: Time = 5 * SECOND;

fn timeout(reason: Reason) -> Time {
    u64::try_from(reason.timeout().as_micros()).unwrap_or(Time::MAX)
}

impl World {
    /// Tries to connect a wire. The host with the higher number dials, and retries until it holds a connection.
    pub fn dial(&mut self, host: usize, life: u64, wire: Wire) {
        if self.replica(host, life).is_none() || self.net.holds(wire, host) {
            return;
        }
        let peer = wire.low;
        let at = usize::from(wire.kind == Kind::Heartbeat);
        let machine = &self.hosts[peer];
        let silent = self.is_blocked(host, peer) || machine.paused_until > self.now;
        if silent || machine.replica.is_none() || !self.can_meet(host, peer) || self.upgrade_outdated_peer(host, peer) {
            let backoff = &mut self.hosts[host].backoff[at][peer];
            *backoff = (*backoff * 2).clamp(REDIAL_MIN, REDIAL_MAX);
            let pause = *backoff / 2 + self.rng.u64(0..REDIAL_MIN);
            let wait = if silent { CONNECT_TIMEOUT } else { 0 };
            self.after(wait + pause, Event::Dial { host, life, wire });
            return;
        }
        self.hosts[host].backoff[at][peer] = 0;
        let leg = if self.slow_net_until > self.now { self.rng.u64(MS..80 * MS) } else { self.rng.u64(30..MS) };
        let introductions =
            [peer, host].map(|h| self.hosts[h].replica.as_ref().expect("both live").replica.introduction());
        for (h, introduction) in [peer, host].into_iter().zip(&introductions) {
            self.checkers.check_introduction(&self.hosts[h].disk, introduction);
        }
        let lives = [self.hosts[peer].life, life];
        let handshake_end = self.now + HANDSHAKE_ROUND_TRIPS * 2 * self.delay(host, peer);
        let up = [handshake_end + 3 * leg, handshake_end + 2 * leg];
        let generation = self.net.connect(wire, lives, introductions, up);
        self.at(up[1], Event::Up { host, wire, generation });
        self.at(up[0], Event::Up { host: peer, wire, generation });
    }

    pub fn link_up(&mut self, host: usize, wire: Wire, generation: u64) {
        let life = self.hosts[host].life;
        if self.net.life(wire, host, generation) != Some(life) || self.hosts[host].replica.is_none() {
            return;
        }
        let Some((peer, replaces)) = self.net.accept(wire, host, generation) else {
            // It broke during the handshake.
            if wire.high == host {
                self.after(REDIAL_MIN, Event::Dial { host, life, wire });
            }
            return;
        };
        let now = self.instant();
        self.hosts[host].observed.linked_at.insert(wire.peer_of(host), self.now);
        match wire.kind {
            Kind::Data => {
                if replaces {
                    self.post(host, life, ReplicaEvent::LinkDown(peer.member.id));
                }
                self.post(host, life, ReplicaEvent::LinkUp(peer));
            }
            Kind::Heartbeat => {
                let liveness = &mut self.replica(host, life).expect("looked at").liveness;
                liveness.link_up(peer.member, peer.run, now);
                self.execute_liveness_actions(host, life);
            }
        }
    }

    /// Notifies one end that its connection is closed.
    pub fn link_lost(&mut self, host: usize, wire: Wire, generation: u64) {
        let life = self.hosts[host].life;
        let peer = wire.peer_of(host);
        if self.net.life(wire, host, generation) != Some(life) || !self.net.release(wire, host, generation) {
            return;
        }
        let now = self.instant();
        let Some(replica) = self.replica(host, life) else { return };
        match wire.kind {
            Kind::Data => self.post(host, life, ReplicaEvent::LinkDown(id(peer))),
            Kind::Heartbeat => {
                replica.liveness.link_down(id(peer), now);
                self.execute_liveness_actions(host, life);
            }
        }
        if wire.high == host {
            self.after(0, Event::Dial { host, life, wire });
        }
    }

    /// Starts a probe of a peer's address, and schedules its result or timeout.
    pub fn begin_probe(&mut self, host: usize, life: u64, member: Member, run: Run, reason: Reason) {
        let peer = host_of(member.id);
        let silent = self.is_blocked(host, peer) || self.hosts[peer].paused_until > self.now;
        let answered = if silent { CONNECT_TIMEOUT } else { self.probe_time(host, peer) + self.rng.u64(100..2 * MS) };
        let wait = answered.min(timeout(reason));
        self.after(wait, Event::Probe { host, life, member, run, reason });
    }

    fn probe_time(&self, host: usize, peer: usize) -> Time {
        let round_trips = if self.hosts[peer].replica.is_some() { HANDSHAKE_ROUND_TRIPS } else { 1 };
        round_trips * 2 * self.delay(host, peer)
    }

    /// Completes a probe. The peer is dead if its host is reachable and runs no process or another one. An unreachable host or a
    /// paused process proves nothing.
    pub fn finish_probe(&mut self, host: usize, life: u64, member: Member, run: Run, reason: Reason) {
        let peer = host_of(member.id);
        let machine = &self.hosts[peer];
        let result = match &machine.replica {
            _ if self.probe_time(host, peer) >= timeout(reason) => ProbeResult::Unknown,
            _ if self.is_blocked(host, peer) || machine.paused_until > self.now => ProbeResult::Unknown,
            Some(process) if (process.me, process.run) == (member, run) => ProbeResult::Alive,
            Some(_) | None => ProbeResult::Dead,
        };
        if let Some(process) = self.replica(host, life) {
            process.liveness.on_probe_result(member, run, reason, result);
            self.execute_liveness_actions(host, life);
        }
    }

    pub fn deliver(&mut self, to: usize, wire: Wire, generation: u64) {
        let life = self.hosts[to].life;
        if self.net.life(wire, to, generation) != Some(life) {
            return;
        }
        let (item, from) = match self.net.deliver(wire, wire.peer_of(to), generation) {
            Delivery::NotYet => {
                self.after(MS, Event::Deliver { to, wire, generation });
                return;
            }
            Delivery::Nothing => return,
            Delivery::Item(item, from) => (item, from),
        };
        let now = self.instant();
        match item {
            Item::End => self.link_lost(to, wire, generation),
            Item::Lines(lines) => {
                self.observe_received_lines(wire.peer_of(to), to, &lines);
                if wire.kind == Kind::Data {
                    self.post(to, life, ReplicaEvent::Lines(from.member, lines));
                } else if let Some(process) = self.replica(to, life) {
                    process.liveness.on_lines(from.member, lines, now);
                    self.execute_liveness_actions(to, life);
                }
            }
        }
    }

    /// Breaks a connection. Both ends notice within a few milliseconds.
    pub fn break_link(&mut self, wire: Wire, generation: u64) {
        if self.net.intact_generation(wire) != Some(generation) {
            return;
        }
        self.note(|| format!("{wire:?} breaks"));
        self.net.sever(wire, generation);
        for host in [wire.low, wire.high] {
            if wire.kind == Kind::Data {
                self.traffic[host][wire.peer_of(host)].busy_until = 0;
            }
            let learns = self.rng.u64(0..5 * MS);
            self.after(learns, Event::Lost { host, wire, generation });
        }
    }
}
