//! What happens in a world that loses its majority. All times count from the end of its setup.

use std::ops::Range;

use chat::pager::ContactMethod;
use fastrand::Rng;
use plainsong_consensus::Mode;
use plainsong_replica::session::Recoveries;

use crate::oncall::SERVICES;
use crate::world::{MS, SECOND, Time};

/// The members of both rooms, in on-call order.
pub const TEAM: [&str; 3] = ["anna", "bob", "carol"];
/// The value of `oncall.cluster_room`.
pub const CLUSTER_ROOM: &str = "#ops";
/// The room of the monitors.
pub const ALERT_ROOM: &str = "#dev";
/// The time within which the hosts fail one after the other, and within which they return.
pub const SPREAD_MAX: Time = 2 * SECOND;

/// How the cluster fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The processes of all but the minority are killed.
    Kill,
    /// Their hosts vanish, so that nothing refuses a connection.
    PowerOff,
    /// The minority is cut off, and no two of the others reach each other.
    Split,
    /// The minority is cut off from the others.
    Isolate,
    /// The same, but the web ports still reach each other.
    CutLinks,
    /// All replicas stop, and start again.
    RestartAll,
    /// The disks of all but the minority are full.
    FullDisks,
    /// The disks of all but the minority hang.
    HungDisks,
}

/// By what a monitor's retry can be recognised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keying {
    /// By nothing, so each copy is an alert of its own.
    None,
    Idempotency,
    Dedup,
    /// By its group key and its fingerprint, as from Alertmanager.
    Group,
}

/// A monitor, which has one alert.
#[derive(Clone, Debug)]
pub struct Monitor {
    pub keying: Keying,
    /// The host to which it sends first.
    pub host: usize,
    /// The pause before it repeats a request that has failed. Without one, it sends once.
    pub retry_pause: Option<Time>,
    /// Whether it sends each retry to the next host.
    pub roams: bool,
    pub fires: Time,
    /// When the alert becomes critical.
    pub worsens: Option<Time>,
    pub recovers: Option<Time>,
}

impl Monitor {
    /// Returns whether all its requests belong to one incident.
    pub fn has_one_incident(&self) -> bool {
        self.keying != Keying::None || self.retry_pause.is_none()
    }

    /// Alertmanager repeats a failed request at the same host.
    pub fn recoveries(&self) -> Recoveries {
        let is_alertmanager = self.keying == Keying::Group && self.retry_pause.is_some() && !self.roams;
        if is_alertmanager { Recoveries::Revocable } else { Recoveries::Final }
    }
}

/// The parameters of one world.
#[derive(Clone, Debug)]
pub struct Plan {
    pub hosts: usize,
    pub mode: Mode,
    /// The hosts that the loss spares, or cuts off. The first one is the *survivor*.
    pub minority: Vec<usize>,
    pub loss: Loss,
    /// From the first failure to the last repair.
    pub outage: Range<Time>,
    /// Whether the disks of the minority fail like the others.
    pub fails_all_disks: bool,
    /// Whether a full disk also delays the commits of the state.
    pub large_state: bool,
    /// The time for which the survivor is down.
    pub restart: Option<Range<Time>>,
    /// The time in which ntfy and Pushover fail.
    pub service_outage: Option<Range<Time>>,
    /// A room that is in maintenance from the start, and until when.
    pub hold: Option<(&'static str, Time)>,
    /// The time between two steps.
    pub escalate: Time,
    /// The phone of each member.
    pub phones: [ContactMethod; TEAM.len()],
    /// How many of 100 pages are tapped.
    pub tap_percent: u8,
    pub monitors: Vec<Monitor>,
}

impl Plan {
    /// Returns a world in which two of three replicas are killed, and nothing else happens.
    pub fn plain(outage: Range<Time>) -> Self {
        Self {
            hosts: 3,
            mode: Mode::Quorum,
            minority: vec![0],
            loss: Loss::Kill,
            outage,
            fails_all_disks: false,
            large_state: false,
            restart: None,
            service_outage: None,
            hold: None,
            escalate: 20 * SECOND,
            phones: [ContactMethod::Ntfy; TEAM.len()],
            tap_percent: 0,
            monitors: Vec::new(),
        }
    }

    pub fn draw(rng: &mut Rng) -> Self {
        use Loss::{CutLinks, FullDisks, HungDisks, Isolate, Kill, PowerOff, RestartAll, Split};
        let losses = [Kill, Kill, Kill, PowerOff, PowerOff, Split, Isolate, CutLinks, RestartAll, FullDisks, HungDisks];
        let loss = losses[rng.usize(..losses.len())];
        let hosts = if rng.u8(..4) == 0 { 5 } else { 3 };
        let mut minority = Vec::from_iter(0..hosts);
        rng.shuffle(&mut minority);
        minority.truncate(rng.usize(1..=hosts / 2));
        let begins = rng.u64(SECOND..8 * SECOND);
        let ends =
            begins + rng.u64(if loss == RestartAll { 6 * SECOND..28 * SECOND } else { 25 * SECOND..95 * SECOND });
        let period = |rng: &mut Rng, longest: Time| {
            let from = rng.u64(begins + SPREAD_MAX..ends - SPREAD_MAX);
            from..(from + rng.u64(100 * MS..longest)).min(ends)
        };
        let mut plan = Self {
            hosts,
            mode: if rng.u8(..4) == 0 { Mode::PrimaryBackup } else { Mode::Quorum },
            minority,
            loss,
            fails_all_disks: rng.bool(),
            large_state: loss == FullDisks && rng.bool(),
            // No process can start on a disk that hangs.
            restart: (rng.u8(..4) == 0 && !matches!(loss, RestartAll | HungDisks)).then(|| period(rng, 8 * SECOND)),
            service_outage: (rng.u8(..8) == 0).then(|| period(rng, 30 * SECOND)),
            hold: (rng.u8(..5) == 0).then(|| {
                let room = if rng.u8(..3) == 0 { CLUSTER_ROOM } else { ALERT_ROOM };
                (room, rng.u64(5..=ends / SECOND) * SECOND)
            }),
            escalate: [3, 5, 20, 60][rng.usize(..4)] * SECOND,
            phones: [(); TEAM.len()].map(|()| SERVICES[rng.usize(..SERVICES.len())]),
            tap_percent: [0, 15, 60, 100][rng.usize(..4)],
            ..Self::plain(begins..ends)
        };
        plan.monitors = (0..rng.usize(1..5)).map(|_| plan.draw_monitor(rng)).collect();
        plan
    }

    fn draw_monitor(&self, rng: &mut Rng) -> Monitor {
        let Range { start, end } = self.outage;
        let keying = [Keying::None, Keying::Idempotency, Keying::Dedup, Keying::Group][rng.usize(..4)];
        let period = match rng.u8(..8) {
            0 => 0..start,
            1 => start - 200 * MS..start + SPREAD_MAX,
            2 | 3 => start..end,
            _ => start..start + (end - start) / 3,
        };
        let fires = rng.u64(period);
        let has_key = matches!(keying, Keying::Dedup | Keying::Group);
        let later =
            |rng: &mut Rng, time: Time| (has_key && rng.u8(..3) == 0).then(|| rng.u64(time..=end.max(time)) + SECOND);
        let worsens = later(rng, fires);
        Monitor {
            keying,
            host: if rng.u8(..5) == 0 {
                rng.usize(..self.hosts)
            } else {
                self.minority[rng.usize(..self.minority.len())]
            },
            retry_pause: rng.bool().then(|| rng.u64(2 * SECOND..20 * SECOND)),
            roams: rng.u8(..3) == 0,
            fires,
            worsens,
            recovers: later(rng, worsens.unwrap_or(fires)),
        }
    }

    /// Returns whether nobody may be paged alone. With views, a cut stops the cluster.
    pub fn is_harmless(&self) -> bool {
        self.loss == Loss::RestartAll || self.loss == Loss::CutLinks && self.mode == Mode::Quorum
    }

    /// Returns whether no replica can have a majority during the outage.
    pub fn loses_majority(&self) -> bool {
        self.mode == Mode::Quorum && matches!(self.loss, Loss::Kill | Loss::PowerOff | Loss::Split)
    }

    /// Returns whether a host's disk fails during the outage.
    pub fn fails_disk(&self, host: usize) -> bool {
        matches!(self.loss, Loss::FullDisks | Loss::HungDisks)
            && (self.fails_all_disks || !self.minority.contains(&host))
    }

    /// Returns until when maintenance holds a room.
    pub fn held_until(&self, room: &str) -> Time {
        self.hold.filter(|(held, _)| *held == room).map_or(0, |(_, until)| until)
    }
}
