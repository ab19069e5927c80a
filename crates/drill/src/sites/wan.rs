//! A model of the wide-area network between the sites. It has no clock and no socket: the caller passes in packets and the time.
//!
//! A packet waits for the uplink of its source, may be lost, travels for half a round trip, and waits for the downlink of its
//! destination. A line whose queue is full drops the packet. Packets between two sites keep their order.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The ids of the sites, which are also those of their replicas.
pub const SITES: [u16; 3] = [1, 2, 3];
/// The speed of each site's line, in each direction.
const BITS_PER_SECOND: f64 = 20e6;
/// A line drops a packet that would have to wait longer.
const QUEUE: Duration = Duration::from_millis(100);
/// The delay of a packet varies by up to this share.
const JITTER: f64 = 0.2;

/// The round-trip times in milliseconds between the sites 1 and 2, 2 and 3, and 1 and 3.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoundTrips(pub [u64; 3]);

impl RoundTrips {
    /// Returns the round-trip time between two sites.
    pub fn between(self, one: u16, other: u16) -> Duration {
        Duration::from_millis(match (one.min(other), one.max(other)) {
            (1, 2) => self.0[0],
            (2, 3) => self.0[1],
            (1, 3) => self.0[2],
            _ => 0,
        })
    }

    /// Returns the round-trip time from a site to its nearest neighbour.
    pub fn to_nearest(self, site: u16) -> Duration {
        let others = SITES.into_iter().filter(|&other| other != site);
        others.map(|other| self.between(site, other)).min().expect("there are other sites")
    }
}

/// One direction of a site's line.
#[derive(Clone, Copy, Debug, Default)]
struct Line {
    busy_until: Option<Instant>,
}

impl Line {
    /// Queues a packet. Returns when it will have passed the line, or `None` if the queue is full.
    fn enqueue(&mut self, now: Instant, bytes: usize) -> Option<Instant> {
        let start = self.busy_until.map_or(now, |busy_until| busy_until.max(now));
        if start - now > QUEUE {
            return None;
        }
        self.busy_until = Some(start + Duration::from_secs_f64(bytes as f64 * 8.0 / BITS_PER_SECOND));
        self.busy_until
    }
}

/// The way from one site to another.
#[derive(Clone, Copy, Debug, Default)]
struct Route {
    loss: f64,
    bytes: u64,
    last_arrival: Option<Instant>,
}

#[derive(Debug)]
enum Packet {
    /// On its way to the downlink of this site.
    Travelling(u16, Vec<u8>),
    /// In the queue of a downlink.
    Arriving(Vec<u8>),
}

/// A model of a wide-area network, with the packets that are in flight. The speed of the uplinks bounds the total size of those packets.
#[derive(Debug)]
pub struct Wan {
    /// The round-trip times between the sites. A change applies to packets that are sent afterwards.
    pub round_trips: RoundTrips,
    uplinks: BTreeMap<u16, Line>,
    downlinks: BTreeMap<u16, Line>,
    routes: BTreeMap<(u16, u16), Route>,
    /// Keyed by the time of the packet's next step, and by a serial number that breaks ties.
    packets: BTreeMap<(Instant, u64), Packet>,
    serial: u64,
    random: fastrand::Rng,
}

impl Wan {
    /// Creates a network without packet loss.
    pub fn new(round_trips: RoundTrips, seed: u64) -> Self {
        Self {
            round_trips,
            uplinks: BTreeMap::new(),
            downlinks: BTreeMap::new(),
            routes: BTreeMap::new(),
            packets: BTreeMap::new(),
            serial: 0,
            random: fastrand::Rng::with_seed(seed),
        }
    }

    /// Sets the share of the packets that are lost in one direction, from 0 to 1.
    pub fn set_loss(&mut self, from: u16, to: u16, share: f64) {
        self.routes.entry((from, to)).or_default().loss = share;
    }

    /// Returns how many bytes a site was sent by the others, including headers and packets that were lost on the way.
    pub fn bytes_to(&self, site: u16) -> u64 {
        self.routes.iter().filter(|((_, to), _)| *to == site).map(|(_, route)| route.bytes).sum()
    }

    /// Puts a packet on its way from one site to another. The model then delays or drops it.
    pub fn send(&mut self, now: Instant, from: u16, to: u16, packet: &[u8]) {
        let Some(departure) = self.uplinks.entry(from).or_default().enqueue(now, packet.len()) else {
            return;
        };
        let route = self.routes.entry((from, to)).or_default();
        route.bytes += packet.len() as u64;
        if self.random.f64() < route.loss {
            return;
        }
        let jitter = 1.0 + JITTER * (2.0 * self.random.f64() - 1.0);
        let arrival = departure + (self.round_trips.between(from, to) / 2).mul_f64(jitter);
        let arrival = route.last_arrival.map_or(arrival, |last| last.max(arrival));
        route.last_arrival = Some(arrival);
        self.schedule(arrival, Packet::Travelling(to, packet.to_vec()));
    }

    /// Removes the next packet that has reached its destination by `now`.
    pub fn take_arrived(&mut self, now: Instant) -> Option<Vec<u8>> {
        while self.next_step()? <= now {
            match self.packets.pop_first()? {
                (_, Packet::Arriving(bytes)) => return Some(bytes),
                ((at, _), Packet::Travelling(to, bytes)) => {
                    if let Some(passed) = self.downlinks.entry(to).or_default().enqueue(at, bytes.len()) {
                        self.schedule(passed, Packet::Arriving(bytes));
                    }
                }
            }
        }
        None
    }

    /// Returns when [`Wan::take_arrived`] must be called next, or `None` if no packet is under way.
    pub fn next_step(&self) -> Option<Instant> {
        self.packets.first_key_value().map(|(&(at, _), _)| at)
    }

    fn schedule(&mut self, at: Instant, packet: Packet) {
        self.serial += 1;
        self.packets.insert((at, self.serial), packet);
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;

    /// A packet of this size takes half a millisecond on a line.
    const PACKET: [u8; 1250] = [0; 1250];

    fn wan() -> (Wan, Instant) {
        (Wan::new(RoundTrips([20, 90, 160]), 1), Instant::now())
    }

    fn arrived(wan: &mut Wan, start: Instant, milliseconds: u64) -> Vec<Vec<u8>> {
        iter::from_fn(|| wan.take_arrived(start + Duration::from_millis(milliseconds))).collect()
    }

    #[test]
    fn packets_take_half_the_round_trip_of_their_pair_and_keep_their_order() {
        let (mut wan, start) = wan();
        let far: Vec<Vec<u8>> = (0..50).map(|number| vec![number]).collect();
        for packet in &far {
            wan.send(start, 1, 3, packet);
        }
        wan.send(start, 1, 2, b"near");
        assert!(arrived(&mut wan, start, 7).is_empty());
        assert_eq!(arrived(&mut wan, start, 63), [b"near"]);
        assert_eq!(arrived(&mut wan, start, 97), far);
        assert_eq!(wan.next_step(), None);
    }

    #[test]
    fn an_uplink_limits_the_rate_and_drops_what_its_queue_cannot_hold() {
        let (mut wan, start) = wan();
        for _ in 0..1000 {
            wan.send(start, 1, 2, &PACKET);
        }
        let early = arrived(&mut wan, start, 60).len();
        assert!((90..=105).contains(&early), "{early}");
        assert_eq!(early + arrived(&mut wan, start, 1000).len(), 201);
    }

    #[test]
    fn two_senders_share_the_downlink_of_their_destination() {
        let (mut wan, start) = wan();
        for number in 0..2000 {
            for from in [1, 3] {
                wan.send(start + Duration::from_micros(500 * number), from, 2, &PACKET);
            }
        }
        let count = arrived(&mut wan, start, 5000).len();
        assert!((2200..2400).contains(&count), "{count}");
    }

    #[test]
    fn loss_applies_to_one_direction_and_lost_bytes_are_counted() {
        let (mut wan, start) = wan();
        wan.set_loss(1, 2, 1.0);
        wan.send(start, 1, 2, b"lost");
        wan.send(start, 2, 1, b"back!");
        assert_eq!(arrived(&mut wan, start, 1000), [b"back!"]);
        assert_eq!(SITES.map(|site| wan.bytes_to(site)), [5, 4, 0]);
    }
}
