//! The parameters of a seed's world: its size, its speed and its kinds of faults. Each world gets only some of the faults, because
//! a world in which everything fails exercises little else.
//!
//! In some worlds all disks are slow, or there is no quorum for ten minutes: other systems elect no leader then, or never recover.

use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use plainsong_consensus::{Mode, ReplicaId};
use plainsong_replica::replica::maintenance::log_retention::LogRetentionLimits;

use super::faults::{ALL, Fault};
use super::oncall::{OnCall, STEADY_CLOCK_SPREAD};
use super::sites::Sites;
use super::world::{MS, SECOND, Time};

/// The duration of an fsync on a fast disk.
const FAST_DISK: Range<Time> = 100..MS;
const FAIR_DISK: Range<Time> = 100..12 * MS;
/// The duration of an fsync on a slow disk, with which a vote takes longer than an election timeout.
const SLOW_DISK: Range<Time> = 100 * MS..450 * MS;

/// The parameters of one world.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub hosts: usize,
    pub clients: usize,
    pub faults: Vec<Fault>,
    /// Whether lines between replicas are encoded and decoded.
    pub encodes_lines: bool,
    pub turn_delay_max: Time,
    pub fsync: Range<Time>,
    pub apply_max: Time,
    pub think_max: Time,
    pub fault_pause_max: Time,
    /// The time within which all hosts start. A replica may therefore be alone at first.
    pub start_max: Time,
    /// If set, the delay before the last host starts, while the others already try to found the cluster.
    pub late_host: Option<Time>,
    /// How long faults are injected.
    pub fault_duration: Time,
    /// Whether a majority is down for ten minutes.
    pub long_outage: bool,
    /// The error of the first host's clock in milliseconds, in addition to the usual one.
    pub clock_off: i64,
    /// How much of their logs the hosts keep.
    pub keep: LogRetentionLimits,
    /// Whether replicas are removed and join again.
    pub changes: bool,
    /// Whether all replicas sometimes move to new addresses, with corrected config files.
    pub moves: bool,
    /// Whether replicas are upgraded and downgraded.
    pub upgrades: bool,
    /// Whether the cluster is founded with format 0, like the data of the first release.
    pub has_old_data: bool,
    /// Whether fsyncs fail, followed by power loss.
    pub bad_disks: bool,
    /// Whether terminals use many rooms, and switch accounts on one connection.
    pub restless_terminals: bool,
    /// Whether the state is larger than memory, so that reads wait for the disk and a full disk delays its commits.
    pub large_state: bool,
    /// Whether clients send files, which disks sometimes corrupt.
    pub files: bool,
    /// Whether clients subscribe to Web Push.
    pub pushes: bool,
    /// The parameters of on-call paging, if terminals use it.
    pub on_call: Option<OnCall>,
    /// Whether terminals use profiles, pins, admins and links, while an operator manages accounts, erases and imports.
    pub team: bool,
    /// Whether an operator sometimes runs `plainsong forget`.
    pub forgets: bool,
    /// The value of `log.forget_days`.
    pub forget_interval: Option<Duration>,
    /// Whether an operator sometimes moves the leader.
    pub leader_moves: bool,
    /// The value of `avoid_as_leader`.
    pub avoided: Vec<ReplicaId>,
    /// The network between distant hosts. `None`: they are on one LAN.
    pub sites: Option<Sites>,
    /// The cluster's replication mode.
    pub mode: Mode,
}

/// The worlds of the multiples of this number have a team.
pub const TEAM_INTERVAL: u64 = 3;

/// The first seed whose world has `plainsong forget`. The range ends at [`PRIMARY_BACKUP_FROM`].
pub const FORGET_FROM: u64 = 1 << 40;

/// The first seed whose world is in the mode `primary-backup`.
pub const PRIMARY_BACKUP_FROM: u64 = 1 << 41;

/// The first seed whose world has on-call paging. Adding [`PRIMARY_BACKUP_FROM`] to it selects the other mode.
pub const ON_CALL_FROM: u64 = 1_000_000_000_000_000;

/// The faults that primary-backup mode does not promise to survive.
const QUORUM_ONLY_FAULTS: [Fault; 3] = [Fault::Wipe, Fault::Snapshot, Fault::Restore];

impl Scenario {
    pub fn draw(rng: &mut Rng) -> Self {
        let share = rng.u8(30..255);
        let faults = if rng.u8(..) < 170 {
            ALL.into_iter().filter(|_| rng.u8(..) < share).collect()
        } else {
            // A few kinds of faults, each frequent, produce combinations that are rare otherwise.
            (0..rng.usize(2..5)).map(|_| ALL[rng.usize(0..ALL.len())]).collect()
        };
        let hosts = if rng.u8(..) < 190 { 3 } else { 5 };
        Self {
            hosts,
            clients: rng.usize(3..8),
            faults,
            encodes_lines: rng.u8(..) < 40,
            turn_delay_max: if rng.bool() { 100 } else { 3 * MS },
            fsync: draw_fsync_time(rng),
            apply_max: if rng.bool() { 500 } else { 20 * MS },
            think_max: rng.u64(10 * MS..150 * MS),
            fault_pause_max: rng.u64(100 * MS..2_000 * MS),
            start_max: rng.u64(10 * MS..800 * MS),
            late_host: (rng.u8(..) < 30).then(|| rng.u64(SECOND..3 * SECOND)),
            fault_duration: rng.u64(3 * SECOND..15 * SECOND),
            long_outage: rng.u8(..) < 3,
            clock_off: 0,
            keep: draw_log_retention(&mut rng.clone()),
            changes: false,
            moves: false,
            upgrades: false,
            has_old_data: false,
            bad_disks: false,
            restless_terminals: false,
            large_state: false,
            files: false,
            pushes: false,
            on_call: None,
            team: false,
            forgets: false,
            forget_interval: None,
            leader_moves: false,
            avoided: Vec::new(),
            sites: None,
            mode: Mode::Quorum,
        }
    }

    /// Adds on-call paging if the seed is in that range. Timers last seconds, so the world lasts longer, and its users are slower.
    pub fn with_on_call_of(self, seed: u64) -> Self {
        if seed < ON_CALL_FROM {
            return self;
        }
        let mut rng = Rng::with_seed(seed.rotate_left(32));
        let (has_command, has_phones) = [(true, false), (true, true), (false, true)][(seed % 3) as usize];
        // Rule 1 treats a monitor's clock differently after two minutes.
        let is_long = has_senders(seed) && seed.is_multiple_of(11);
        let slowness = if is_long { 5 } else { 1 };
        let on_call = OnCall {
            has_command,
            has_phones,
            has_senders: has_senders(seed),
            delivery_time: MS..[20 * MS, 500 * MS, 3 * SECOND][rng.usize(..3)],
            is_unreliable: rng.bool(),
            // The closer the clocks are, the more exactly the checker knows what is due.
            clock_spread: if rng.u8(..4) == 0 { 5_000 } else { STEADY_CLOCK_SPREAD },
            has_faults: rng.u8(..4) > 0,
            unconfigured: if rng.u8(..4) == 0 { vec![rng.usize(..self.hosts)] } else { Vec::new() },
            without_contact: (rng.u8(..4) == 0).then_some("pim"),
        };
        Self {
            on_call: Some(on_call),
            clients: 2,
            think_max: rng.u64(100 * MS..400 * MS) * slowness,
            fault_pause_max: 2 * self.fault_pause_max * slowness,
            fault_duration: rng.u64(15 * SECOND..30 * SECOND) + if is_long { 135 * SECOND } else { 0 },
            pushes: self.pushes || rng.bool(),
            leader_moves: rng.u8(..8) == 0,
            ..self
        }
    }

    /// Adds a team to every third world without on-call paging.
    pub fn with_team_of(self, seed: u64) -> Self {
        if seed >= ON_CALL_FROM || !seed.is_multiple_of(TEAM_INTERVAL) {
            return self;
        }
        Self { team: true, ..self }
    }

    /// Adds `plainsong forget` if the seed is in that range. A round of turns takes some seconds, so the world lasts longer.
    pub fn with_forgetting_of(self, seed: u64) -> Self {
        if !(FORGET_FROM..PRIMARY_BACKUP_FROM).contains(&seed) {
            return self;
        }
        Self { forgets: true, fault_duration: self.fault_duration + 10 * SECOND, ..self }
    }

    /// Switches to primary-backup mode if the seed is in that mode's range.
    pub fn in_mode_of(mut self, seed: u64) -> Self {
        if seed % ON_CALL_FROM >= PRIMARY_BACKUP_FROM {
            self.mode = Mode::PrimaryBackup;
            self.faults.retain(|fault| !QUORUM_ONLY_FAULTS.contains(fault));
            self.keep = LogRetentionLimits::default();
            self.changes = false;
        }
        self
    }

    /// Returns a scenario with three replicas, fifty requests a second and no faults.
    pub fn plain(fault_duration: Time) -> Self {
        Self {
            hosts: 3,
            clients: 5,
            faults: Vec::new(),
            encodes_lines: false,
            turn_delay_max: 100,
            fsync: FAST_DISK,
            apply_max: 500,
            think_max: 180 * MS,
            fault_pause_max: SECOND,
            start_max: 10 * MS,
            late_host: None,
            fault_duration,
            long_outage: false,
            clock_off: 0,
            keep: LogRetentionLimits::default(),
            changes: false,
            moves: false,
            upgrades: false,
            has_old_data: false,
            bad_disks: false,
            restless_terminals: false,
            large_state: false,
            files: false,
            pushes: false,
            on_call: None,
            team: false,
            forgets: false,
            forget_interval: None,
            leader_moves: false,
            avoided: Vec::new(),
            sites: None,
            mode: Mode::Quorum,
        }
    }
}

/// Returns whether a world with on-call paging has monitors that post to the web ports. No other feature is chosen by this divisor.
pub fn has_senders(seed: u64) -> bool {
    seed % 7 < 3
}

/// Draws the log retention limits. The caller passes a clone of its generator, so that recorded seeds keep their other parameters.
fn draw_log_retention(rng: &mut Rng) -> LogRetentionLimits {
    let entries = rng.bool().then(|| rng.u64(1..120));
    let margin = rng.u64(0..20);
    let step = if rng.bool() { 1 } else { rng.u64(1..40) };
    LogRetentionLimits { entries, time: None, step, margin, ..LogRetentionLimits::default() }
}

fn draw_fsync_time(rng: &mut Rng) -> Range<Time> {
    match rng.u8(..) {
        0..20 => SLOW_DISK,
        20..136 => FAST_DISK,
        _ => FAIR_DISK,
    }
}
