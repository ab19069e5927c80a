//! The invariants that must hold in every run. The checkers share no code with the product.
//!
//! - [`ledger`]: the committed entries, the leaders, and what is on the disks;
//! - [`frames`]: whether a replica's frames claim only what its disk holds;
//! - [`model`]: an independent interpreter of the committed log;
//! - [`requests`]: the answers to clients, compared with the model;
//! - [`conversation`]: what a connection is sent, line by line, and what is marked because of it;
//! - [`history`]: a search for a linearization of a few requests at a time;
//! - [`rooms`]: the members of a room, and what they see;
//! - [`listings`]: the replies that list something;
//! - [`changes`]: that a change which was answered has been committed;
//! - [`notifications`]: the events that announce pins, profiles and erasures, and the direct messages from `@pager`;
//! - [`state_jobs`]: the commits and queries of the state's thread;
//! - [`tickets`]: which login tickets are valid;
//! - [`revocations`]: that a revoked ticket's connections get nothing new;
//! - [`retention`]: that no message is deleted too early;
//! - [`paging`]: who is paged for an incident, when, and with which result;
//! - [`alone`]: that an alert rings without a majority, and not too often;
//! - [`service`]: that a healthy majority makes progress.
//!
//! A failed check panics with the violated invariant and the details.

mod alone;
mod changes;
mod conversation;
mod frames;
mod history;
mod ledger;
mod listings;
mod model;
mod notifications;
mod paging;
mod requests;
mod retention;
mod revocations;
mod rooms;
mod service;
mod state_jobs;
mod tickets;
mod timeline;

use std::collections::BTreeMap;
use std::fmt;

use plainsong_consensus::{Body, Index, Mode, NodeRole, NodeStatus, Round, Term};
use plainsong_replica::machine::Applied;

pub use alone::{Alone, Fate, News, Ring, alert_in_entry, alert_name};
pub use conversation::{Conversation, DeliveryTracker, Principal, TypedRequest};
pub use history::{History, Token};
pub use ledger::Ledger;
pub use model::{EntryResult, Expected, HistoryMessage, Model, Problem, Timer, calendar};
pub use notifications::check_notifications;
pub use paging::{Channel, Pager, Paging, Post, SenderTime, Untried, check_incident_events};
pub use requests::Requests;
pub use retention::Retention;
pub use service::Service;
pub use state_jobs::StateJobs;
pub use tickets::sha256;

use super::hosts::Host;

/// A property that must hold in every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invariant {
    OneLeader,
    LogsAgree,
    CommittedForever,
    MajorityHolds,
    Taps,
    Ringing,
    Retries,
    Services,
    OwnTerm,
    NoFalseClaims,
    OneFounding,
    OneVoter,
    SameState,
    ExactlyOnce,
    Order,
    Refusals,
    Linearizable,
    Mailbox,
    Delivery,
    Rooms,
    Listings,
    Notifications,
    Commits,
    StateJobs,
    Presence,
    Retention,
    Formats,
    Files,
    Forgetting,
    Pushes,
    Reminders,
    Incidents,
    Outages,
    NoSkips,
    Acknowledgements,
    Heartbeats,
    Bundling,
    Holds,
    Handoffs,
    PagedInTime,
    Results,
    Attempts,
    Status,
    Watchdog,
    Kept,
    RingsAlone,
    ExtraPages,
    Serves,
    Stops,
    NoFalseAlarm,
}

impl fmt::Display for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Invariant::OneLeader => "one leader a term",
            Invariant::LogsAgree => "logs agree up to commit",
            Invariant::CommittedForever => "committed never changes",
            Invariant::MajorityHolds => "a majority's disks hold what is committed",
            Invariant::OwnTerm => "a leader commits by entries of its own term",
            Invariant::NoFalseClaims => "no frame claims what the disk does not hold",
            Invariant::OneFounding => "a cluster is founded once",
            Invariant::OneVoter => "members change by one voter at a time, and as was answered",
            Invariant::SameState => "equal states at equal indexes",
            Invariant::ExactlyOnce => "exactly once",
            Invariant::Order => "requests of a connection take effect in order",
            Invariant::Refusals => "what is refused never takes effect",
            Invariant::Linearizable => "linearizable",
            Invariant::Mailbox => "mailboxes hold what was acknowledged",
            Invariant::Delivery => "what a connection is shown, and what is marked because of it",
            Invariant::Rooms => "a room's messages reach each member once and in order, and no other account",
            Invariant::Listings => "a list shows what was true during its request",
            Invariant::Notifications => "pins, profiles and erasures are announced, and imported messages are not",
            Invariant::Commits => "the state is committed in time, and a rollback loses nothing that was reported",
            Invariant::StateJobs => "the state answers each job once, and the queries of a user in turn",
            Invariant::Presence => "each replica lists the accounts that are online, and no others",
            Invariant::Retention => "no message goes before its retention is over",
            Invariant::Formats => "newer entries follow what allows them, and no replica gets one that it cannot read",
            Invariant::Files => "a file that was acknowledged is on enough disks, and others are not kept",
            Invariant::Forgetting => "each replica forgets, and only when the cluster can spare it",
            Invariant::Pushes => "each message that alerts is pushed to each subscription that is older",
            Invariant::Reminders => {
                "each reminder and each other direct message from @pager is sent exactly once, at its time"
            }
            Invariant::Incidents => "incidents and their pages are what the requests made them",
            Invariant::Outages => "every outage that still lasts pages, and a recovery ends only what began before it",
            Invariant::NoSkips => "no account in the on-call order is skipped",
            Invariant::Acknowledgements => "only a page that was on its way follows an acknowledgement",
            Invariant::Heartbeats => "a missed heartbeat makes one incident, and not before its timeout",
            Invariant::Bundling => "a room pages an account at most once in a fifth of the time between steps",
            Invariant::Holds => "a hold keeps back every page without a name, and ends with one bundle",
            Invariant::Handoffs => "a room is told once of each change of the person on call",
            Invariant::Taps => {
                "a tap acknowledges the incidents of its page once, and nothing else does so in its name"
            }
            Invariant::Retries => "a retry follows a failed page, and is logged only if it has succeeded",
            Invariant::Ringing => "Pushover stops ringing once a page is answered",
            Invariant::Services => "replicas keep the rules of ntfy and Pushover, and neither delays another channel",
            Invariant::PagedInTime => "after the faults, each step, expiry and missed heartbeat comes in time",
            Invariant::Results => "the result of a page is what its commands and pushes did",
            Invariant::Attempts => "a failed page is tried on up to two other replicas, each confirmed by a majority",
            Invariant::Status => "status shows exactly the failures of paging in the listed rooms",
            Invariant::Watchdog => "the watchdog is requested while paging works, and only then",
            Invariant::Kept => "what a replica keeps enters the log once, and is then deleted",
            Invariant::RingsAlone => "an alert at a running replica rings at most 45 seconds later than under a leader",
            Invariant::ExtraPages => "paging alone causes few extra pages, and none after a tap or a recovery",
            Invariant::Serves => "a healthy majority serves",
            Invariant::Stops => "a replica that stops lets its sessions finish, and tells them to leave",
            Invariant::NoFalseAlarm => "no healthy replica is told to start again",
        })
    }
}

/// Panics with a violated invariant and the details.
#[track_caller]
pub fn fail(invariant: Invariant, what: impl fmt::Display) -> ! {
    panic!("[{invariant}] {what}")
}

/// Fails the run unless a condition holds: `ensure!(Invariant, condition, "details {}", …)`.
macro_rules! ensure {
    ($invariant:ident, $holds:expr, $($what:tt)+) => {
        if !$holds {
            $crate::checkers::fail($crate::checkers::Invariant::$invariant, format!($($what)+));
        }
    };
}
pub(crate) use ensure;

/// All checkers, and the state that they share.
#[derive(Default)]
pub struct Checkers {
    pub ledger: Ledger,
    pub model: Model,
    pub requests: Requests,
    pub history: History,
    pub service: Service,
    pub retention: Retention,
    pub paging: Paging,
    pub alone: Alone,
    pub deliveries: DeliveryTracker,
    /// The number of files that were acknowledged.
    pub files: u64,
    /// The cluster's replication mode.
    pub mode: Mode,
    /// Whether the model has stopped following the log. It does not know the rules for paging alone.
    pub has_model_stopped: bool,
    /// Which term each host led at the end of its last turn.
    led: Vec<Option<Term>>,
    /// The newest round that was begun in each term.
    rounds: BTreeMap<Term, Round>,
    /// The digest after each entry, from the first replica that applied it.
    digests: Vec<u64>,
}

impl Checkers {
    /// Returns whether the model has applied every committed entry, so that the checks which rest on it can be made.
    pub fn has_model(&self) -> bool {
        !self.has_model_stopped
    }

    /// Checks a replica after a turn. `before` is its commit index before that turn.
    pub fn on_turn(&mut self, hosts: &[Host], host: usize, before: Index) {
        let Some(replica) = &hosts[host].replica else { return };
        let node = replica.node();
        let status = node.status();
        self.led.resize(hosts.len(), None);
        let leads = (status.role == NodeRole::Leader).then_some(status.term);
        let led = std::mem::replace(&mut self.led[host], leads);
        if node.commit() == before {
            return;
        }
        if leads.is_some() && leads == led {
            let me = node.me();
            let term = node.log().term_at(node.commit());
            ensure!(OwnTerm, term == leads, "{me} leads {leads:?}, and commits {} of {term:?}", node.commit());
        }
        for entry in self.ledger.on_commit_advanced(node, &hosts[host].disk, before) {
            if self.has_model_stopped {
                break;
            }
            let effect = self.model.apply_committed(&entry);
            if let Some((op, index)) = effect {
                self.requests.record_effect(op, index);
            }
            if let Body::Membership(_) = entry.body {
                self.paging.record_membership_change();
            }
            let transitions = self.model.paging.take_transitions();
            self.paging.check_commit(&self.model, self.model.id_at(entry.index), transitions);
            for id in self.model.take_marked() {
                self.retention.record_delivery(id);
                self.deliveries.check_mark(&self.model, id);
            }
            for (id, seconds) in self.model.take_expired() {
                self.retention.check_expiry(id, seconds);
            }
        }
        if status.role == NodeRole::Leader {
            self.ledger.check_commit_is_durable(node, hosts);
        }
    }

    /// Checks a replica whose role, term or leader has changed.
    pub fn on_status_change(&mut self, hosts: &[Host], host: usize, status: NodeStatus) {
        self.service.record_term(status.term);
        if status.role == NodeRole::Leader
            && let Some(replica) = &hosts[host].replica
            && replica.node().status().role == NodeRole::Leader
        {
            self.ledger.check_leader(replica.node(), replica.run.boot, hosts);
        }
    }

    /// Checks the result and the state digest of an entry that a replica has applied.
    pub fn on_applied(&mut self, host: usize, index: Index, applied: &Applied, digest: u64) {
        let at = usize::try_from(index.0 - 1).expect("fits");
        ensure!(LogsAgree, index <= self.ledger.committed(), "host {host} applies {index}, which nobody committed");
        if let Some(expected_result) = self.model.result_at(index) {
            let same = match (expected_result, applied) {
                (EntryResult::Nothing, Applied::Nothing) | (EntryResult::Skipped, Applied::Skipped { .. }) => true,
                (EntryResult::Done(expected), Applied::Done { outcome, .. }) => expected.matches(outcome),
                _ => false,
            };
            ensure!(SameState, same, "entry {index}: {applied:?} on host {host}, but {expected_result:?} was expected");
        }
        match self.digests.get(at) {
            Some(known) => ensure!(SameState, *known == digest, "host {host} has another state after {index}"),
            None => {
                // A restored state may start at an earlier index than the others, but never at a later one.
                ensure!(SameState, at == self.digests.len(), "{index} is applied before what is in front of it");
                self.digests.push(digest);
            }
        }
    }

    /// Checks that a snapshot equals the state that the other replicas had at its index.
    pub fn check_snapshot(&self, host: usize, index: Index, digest: u64) {
        let known = usize::try_from(index.0).expect("fits").checked_sub(1).and_then(|at| self.digests.get(at));
        ensure!(
            SameState,
            known.is_none_or(|known| *known == digest),
            "host {host} copies another state than {index}'s"
        );
    }

    /// Checks that an entry that was acknowledged to a client is durable, and requires later reads to include it.
    pub fn on_acknowledged(&mut self, hosts: &[Host], index: Index) {
        match self.mode {
            Mode::Quorum => self.ledger.check_held_by_majority(hosts, index),
            Mode::PrimaryBackup => self.ledger.check_held_by_leader(hosts, index),
        }
        self.requests.floor = self.requests.floor.max(index);
    }
}
