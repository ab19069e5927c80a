//! Simulated TCP links between replicas. Each pair has one connection for data and one for heartbeats, and each is ordered in both
//! directions.
//!
//! A break loses what is in flight; a process that ends sends what it had written, then the end. Each end knows for
//! itself which connection it holds: one end may believe in a link that the other has given up.

use std::collections::VecDeque;

use plainsong_consensus::founding::Introduction;
use plainsong_replica::wire::PeerLine;

use super::world::Time;

/// Which of the two connections of a pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Data,
    Heartbeat,
}

/// Identifies a connection by its pair of hosts and its kind. The higher host dials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wire {
    pub kind: Kind,
    pub low: usize,
    pub high: usize,
}

impl Wire {
    pub fn between(kind: Kind, one: usize, other: usize) -> Self {
        Self { kind, low: one.min(other), high: one.max(other) }
    }

    pub fn peer_of(self, host: usize) -> usize {
        if host == self.low { self.high } else { self.low }
    }

    fn end_of(self, host: usize) -> usize {
        usize::from(host == self.high)
    }
}

/// A unit of data on a connection.
#[derive(Debug)]
pub enum Item {
    Lines(Vec<PeerLine>),
    /// The other side has closed.
    End,
}

/// One connection.
pub struct Link {
    pub generation: u64,
    lives: [u64; 2],
    introductions: [Introduction; 2],
    /// The items in flight, by sender.
    queues: [VecDeque<Item>; 2],
    /// The earliest delivery time for each sender, which keeps items in order.
    ready: [Time; 2],
    /// Which end has been told that it is up.
    known: [bool; 2],
    broken: bool,
}

/// The result of an attempt to deliver an item.
pub enum Delivery {
    /// The receiver's process has not been told of the connection yet (it was paused): try again later.
    NotYet,
    /// There is nothing to deliver, or no receiver.
    Nothing,
    /// An item, and its sender.
    Item(Item, Introduction),
}

/// All connections between replicas.
pub struct Net {
    hosts: usize,
    links: Vec<Option<Link>>,
    /// Which generation each end holds; 0 for none.
    held: Vec<[u64; 2]>,
    generation: u64,
}

impl Net {
    pub fn new(hosts: usize) -> Self {
        let slots = 2 * hosts * hosts;
        Self { hosts, links: (0..slots).map(|_| None).collect(), held: vec![[0; 2]; slots], generation: 0 }
    }

    fn slot(&self, wire: Wire) -> usize {
        (wire.low * self.hosts + wire.high) * 2 + usize::from(wire.kind == Kind::Heartbeat)
    }

    /// Every wire of a host.
    pub fn wires_of(&self, host: usize) -> Vec<Wire> {
        let others = (0..self.hosts).filter(|h| *h != host);
        others.flat_map(|h| [Kind::Data, Kind::Heartbeat].map(|kind| Wire::between(kind, host, h))).collect()
    }

    /// Records a successful handshake, and returns the connection's generation. Each array has the low end first; `up` is when each
    /// end sees the connection.
    pub fn connect(&mut self, wire: Wire, lives: [u64; 2], introductions: [Introduction; 2], up: [Time; 2]) -> u64 {
        self.generation += 1;
        let slot = self.slot(wire);
        self.links[slot] = Some(Link {
            generation: self.generation,
            lives,
            introductions,
            queues: Default::default(),
            ready: [up[1], up[0]],
            known: [false; 2],
            broken: false,
        });
        self.generation
    }

    fn link(&mut self, wire: Wire, generation: u64) -> Option<&mut Link> {
        let slot = self.slot(wire);
        self.links[slot].as_mut().filter(|link| link.generation == generation)
    }

    /// Returns the generation of a wire's newest connection, unless it is broken.
    pub fn intact_generation(&self, wire: Wire) -> Option<u64> {
        self.links[self.slot(wire)].as_ref().filter(|l| !l.broken).map(|l| l.generation)
    }

    /// Whether this end holds a connection.
    pub fn holds(&self, wire: Wire, host: usize) -> bool {
        self.held[self.slot(wire)][wire.end_of(host)] != 0
    }

    /// Lets one end accept a connection. Returns the peer, and whether this end held an older connection.
    pub fn accept(&mut self, wire: Wire, host: usize, generation: u64) -> Option<(Introduction, bool)> {
        let end = wire.end_of(host);
        let link = self.link(wire, generation).filter(|link| !link.broken)?;
        link.known[end] = true;
        let peer = link.introductions[1 - end].clone();
        let slot = self.slot(wire);
        let before = std::mem::replace(&mut self.held[slot][end], generation);
        Some((peer, before != 0))
    }

    /// Lets one end give up a connection. Returns whether it held it.
    pub fn release(&mut self, wire: Wire, host: usize, generation: u64) -> bool {
        let slot = self.slot(wire);
        let end = wire.end_of(host);
        let held = self.held[slot][end] == generation;
        if held {
            self.held[slot][end] = 0;
        }
        held
    }

    /// Queues an item. Returns the connection's generation and the earliest delivery time, or `None` if there is no connection.
    pub fn send(&mut self, wire: Wire, from: usize, item: Item, at: Time) -> Option<(u64, Time)> {
        let slot = self.slot(wire);
        let end = wire.end_of(from);
        let held = self.held[slot][end];
        let link = self.links[slot].as_mut().filter(|l| l.generation == held && !l.broken)?;
        link.queues[end].push_back(item);
        link.ready[end] = link.ready[end].max(at);
        Some((held, link.ready[end]))
    }

    /// Takes the oldest item from `from`, with its sender, if the other end holds this connection.
    pub fn deliver(&mut self, wire: Wire, from: usize, generation: u64) -> Delivery {
        let slot = self.slot(wire);
        let end = wire.end_of(from);
        let held = self.held[slot][1 - end] == generation;
        let Some(link) = self.link(wire, generation) else { return Delivery::Nothing };
        if !link.known[1 - end] {
            return Delivery::NotYet;
        }
        match link.queues[end].pop_front().filter(|_| held) {
            Some(item) => Delivery::Item(item, link.introductions[end].clone()),
            None => Delivery::Nothing,
        }
    }

    /// Returns the `life` of the process that owns this end of the connection.
    pub fn life(&mut self, wire: Wire, host: usize, generation: u64) -> Option<u64> {
        let end = wire.end_of(host);
        self.link(wire, generation).map(|link| link.lives[end])
    }

    /// Closes the end of a process that has ended. Its peer still receives what was written, followed by the end of the stream.
    pub fn close_on_exit(&mut self, wire: Wire, host: usize, life: u64, at: Time) -> Option<(u64, Time)> {
        let slot = self.slot(wire);
        let end = wire.end_of(host);
        self.held[slot][end] = 0;
        let link = self.links[slot].as_mut().filter(|l| l.lives[end] == life && !l.broken)?;
        link.queues[1 - end].clear();
        link.queues[end].push_back(Item::End);
        link.ready[end] = link.ready[end].max(at);
        Some((link.generation, link.ready[end]))
    }

    /// Breaks the connection, and discards the items in flight.
    pub fn sever(&mut self, wire: Wire, generation: u64) {
        if let Some(link) = self.link(wire, generation) {
            link.broken = true;
            for queue in &mut link.queues {
                queue.clear();
            }
        }
    }
}
