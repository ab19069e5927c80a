//! The settings of a replica, and the time that it is given with each event.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::ForgetRecord;
use plainsong_consensus::{Boot, Format, Index, Member, ReplicaId};

use super::maintenance::log_retention::LogRetentionLimits;
use crate::machine;
use crate::session::HostSetup;
use crate::wire::operator::Addresses;
use crate::wire::paging::PagingSetup;

/// The current time, by both clocks of this machine.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// The monotonic clock, on which all timeouts and intervals are based.
    pub at: Instant,
    /// The wall clock in Unix milliseconds: it stamps entries, and is compared with those of the other replicas.
    pub wall: u64,
}

/// The settings with which a `Replica` is created.
#[derive(Clone, Debug)]
pub struct ReplicaSettings {
    /// This replica's id and incarnation.
    pub me: Member,
    /// How many times this replica has started with its data directory. It tells this process's proposals from those of earlier ones.
    pub boot: Boot,
    /// How long a request may wait for its outcome (`request_timeout_ms`).
    pub request_timeout: Duration,
    /// The longest election timeout (`election_timeout_max_ms`). A disk whose writes take longer counts as slow.
    pub election_timeout_max: Duration,
    /// The limits on accounts and stored messages that this replica writes into log entries while it leads.
    pub quota: chat::Quota,
    /// The delays for deleting expired messages. They are [`ExpiryPace::USUAL`], except in simulations.
    pub expiry_pace: ExpiryPace,
    /// How much of the log is kept.
    pub keep: LogRetentionLimits,
    /// The schedule for forgetting, and how far this replica has come with it.
    pub forgetting: ForgetSettings,
    /// The addresses in the config, or those that a joining replica was told.
    pub given: Addresses,
    /// Whether the replica was started with `--join`.
    pub joins: bool,
    /// The replicas that should not lead (`avoid_as_leader`).
    pub avoided: Vec<ReplicaId>,
    /// How long a message stays unread before the command that notifies absent users runs (`away.after_minutes`), or `None` if there is no
    /// such command.
    pub away: Option<Duration>,
    /// The delay for Web Push notifications (`push.after_seconds`), or `None` if no push service is configured.
    pub push: Option<Duration>,
    /// How this replica is set up for paging when it starts.
    pub paging: PagingSetup,
    /// The address at which this replica reaches ntfy, or an empty text.
    pub ntfy_url: String,
    /// How often the leader requests `oncall.watchdog_url`, or `None` if that is not set.
    pub watchdog: Option<Duration>,
    /// The room in which the cluster reports its margin and its disk space, if any.
    pub cluster_room: Option<chat::Name>,
    /// Whether advice must suit a container.
    pub is_in_container: bool,
    /// The commands that the cluster's pages about itself give to the operator.
    pub host_setup: Arc<HostSetup>,
    /// The log formats that this build can read.
    pub formats: machine::Formats,
    /// The newest log format that is allowed by the entries which the state has applied.
    pub allowed: Format,
}

/// What a replica knows about forgetting when it starts.
#[derive(Clone, Debug, Default)]
pub struct ForgetSettings {
    /// The time after which the leader appends the next `forget` entry (`log.forget_days`), or `None` if it never does.
    pub interval: Option<Duration>,
    /// The newest `forget` entry that the state has applied.
    pub requested: Option<ForgetRecord>,
    /// The index of the newest `forget` entry that this replica's files have carried out, or 0.
    pub done: Index,
    /// When the cluster was last restored or recovered, in Unix milliseconds, or else founded, if the log still shows that.
    pub founded_at: Option<u64>,
    /// The turns that have failed in a row in this process.
    pub failures: Option<FailedTurns>,
}

/// A series of turns that have failed.
#[derive(Clone, Debug)]
pub struct FailedTurns {
    /// How many turns have failed in a row.
    pub count: u32,
    /// Why the last one failed.
    pub reason: String,
}

/// The delays with which the leader deletes expired messages.
#[derive(Clone, Copy, Debug)]
pub struct ExpiryPace {
    /// The pause after a deletion step that found nothing more to delete.
    pub pause: Duration,
    /// How long the clocks must have agreed before the first step.
    pub steady: Duration,
    /// How long the clock must have run without a jump before the first step, if there is only one voter.
    pub steady_alone: Duration,
}

impl ExpiryPace {
    /// The default delays for deleting expired messages. They are short compared with retention periods, which are
    /// counted in days, and long enough that an idle cluster writes few entries for deletion.
    pub const USUAL: Self = Self {
        pause: Duration::from_secs(600),
        steady: Duration::from_secs(600),
        steady_alone: Duration::from_secs(24 * 60 * 60),
    };
}
