//! Distant sites: a latency for each pair of hosts, links with limited bandwidth and a queue, lost packets, and cuts that last.
//!
//! A connection is TCP: nothing is lost, but a lost packet delays everything behind it. Data that the link cannot take waits in the
//! sender's socket, where it delays only its own connection. The router's queue is short, and delays the heartbeats, too.

use bytes::BytesMut;
use fastrand::Rng;
use plainsong_consensus::{Frame, Term};
use plainsong_replica::wire::{PeerLine, encode};

use super::net::Kind;
use super::world::{MS, SECOND, Time, World, id};

/// The longest wait in a router's queue.
const QUEUE_MAX: Time = 100 * MS;
/// Linux sends a lost packet again after this time plus a round trip.
const RETRANSMISSION: Time = 200 * MS;
/// How often in a row a packet can be lost on an unsteady network.
const LOSSES_MAX: u32 = 3;
const PACKET_BYTES: u64 = 1_400;

/// The network between the hosts of a world.
#[derive(Clone, Debug)]
pub struct Sites {
    /// The round-trip time of each pair of hosts.
    pub round_trips: Vec<Vec<Time>>,
    /// The bandwidth of each link, in each direction.
    pub bytes_per_second: u64,
    /// How many of a thousand packets are lost.
    pub lost_per_mille: u64,
    /// Whether delays vary by a fifth, and a packet that is sent again can be lost again.
    pub is_unsteady: bool,
}

impl Sites {
    /// Three hosts with these round trips in milliseconds: between the first two, the last two, and the outer two. 20 Mbit/s, no loss.
    pub fn three([first, last, outer]: [Time; 3]) -> Self {
        let rows = [[0, first, outer], [first, 0, last], [outer, last, 0]];
        let round_trips = rows.map(|row| row.map(|millis| millis * MS).into()).into();
        Self { round_trips, bytes_per_second: 2_500_000, lost_per_mille: 0, is_unsteady: false }
    }

    /// Hosts at random distances of up to 400 ms.
    pub fn draw(hosts: usize, rng: &mut Rng) -> Self {
        let longest = [40, 160, 400][rng.usize(..3)] * MS;
        let mut round_trips = vec![vec![0; hosts]; hosts];
        for (one, other) in (0..hosts).flat_map(|one| (0..one).map(move |other| (one, other))) {
            let round_trip = rng.u64(2 * MS..=longest);
            round_trips[one][other] = round_trip;
            round_trips[other][one] = round_trip;
        }
        let bytes_per_second = [100_000, 2_500_000][rng.usize(..2)];
        Self { round_trips, bytes_per_second, lost_per_mille: [0, 0, 10][rng.usize(..3)], is_unsteady: false }
    }

    /// The longest round trip, including one retransmission if packets are lost.
    pub fn longest_round_trip(&self) -> Time {
        let longest = self.round_trips.iter().flatten().copied().max().unwrap_or(0);
        longest + if self.lost_per_mille > 0 { RETRANSMISSION } else { 0 }
    }
}

/// What has been sent from one host to another.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    /// When the link has sent all the data that it was given.
    pub busy_until: Time,
    /// The entries in all appends.
    pub entries: u64,
    /// The last term that the receiver was asked to begin by a hand-over.
    pub handed_over: Option<Term>,
}

impl World {
    /// The time that a packet needs from one host to another. It is zero in a world without sites.
    pub fn delay(&self, from: usize, to: usize) -> Time {
        self.scenario.sites.as_ref().map_or(0, |sites| sites.round_trips[from][to] / 2)
    }

    /// Returns `count` times the longest round trip.
    pub fn round_trips(&self, count: u64) -> Time {
        count * self.scenario.sites.as_ref().map_or(0, Sites::longest_round_trip)
    }

    /// Puts lines on the link, and returns how long the sites delay them.
    pub fn transmit(&mut self, from: usize, to: usize, kind: Kind, lines: &[PeerLine]) -> Time {
        let Some(sites) = &self.scenario.sites else { return 0 };
        let mut encoded = BytesMut::new();
        let traffic = &mut self.traffic[from][to];
        for line in lines {
            encode(line, &mut encoded);
            match line {
                PeerLine::Frame(Frame::Append { entries, .. }) => traffic.entries += entries.len() as u64,
                PeerLine::Frame(Frame::TimeoutNow { term }) => traffic.handed_over = Some(term.next()),
                _ => {}
            }
        }
        let bytes = encoded.len() as u64;
        let backlog = traffic.busy_until.saturating_sub(self.now);
        let queued = match kind {
            Kind::Heartbeat => backlog.min(QUEUE_MAX),
            Kind::Data => {
                traffic.busy_until = self.now + backlog + bytes * SECOND / sites.bytes_per_second;
                traffic.busy_until - self.now
            }
        };
        let round_trip = sites.round_trips[from][to];
        let mut is_lost = || self.rng.u64(..1_000) < sites.lost_per_mille * bytes.div_ceil(PACKET_BYTES);
        let losses_max = if sites.is_unsteady { LOSSES_MAX } else { 1 };
        // TCP doubles its timeout with each attempt.
        let resending: Time =
            (0..losses_max).take_while(|_| is_lost()).map(|n| (RETRANSMISSION + round_trip) << n).sum();
        let percent = if sites.is_unsteady { self.rng.u64(80..=120) } else { 100 };
        queued + round_trip / 2 * percent / 100 + resending
    }

    /// Cuts one link, in one direction or in both, for long enough that the leader moves.
    pub fn cut_one_link(&mut self) {
        let from = self.rng.usize(0..self.scenario.hosts);
        let to = (from + self.rng.usize(1..self.scenario.hosts)) % self.scenario.hosts;
        let both_ways = self.rng.bool();
        let until = self.now + self.rng.u64(SECOND..12 * SECOND);
        self.note(|| format!("the link from {} to {} is cut; both ways: {both_ways}", id(from), id(to)));
        self.cut(until, |a, b| (a, b) == (from, to) || both_ways && (b, a) == (from, to));
    }
}
