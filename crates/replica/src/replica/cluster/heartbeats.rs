//! The messages to the heartbeat thread at the end of a turn. Heartbeat and Election share that thread, which sleeps most of
//! the time. Messages that are sent together wake it once.
//!
//! If the leader was heard before it was time to campaign, this order is kept. Otherwise:
//!   1. A view is installed. Its leader says so, and dies. This replica learns at once that there is a leader, and that
//!      it is dead.
//!   2. Election is told to campaign soon. At the end of the turn it is told that a leader was heard, which restarts
//!      its timers.
//!   3. No replica campaigns for a whole election timeout.

use std::time::{Duration, Instant};

use plainsong_consensus::mode::Core;
use plainsong_consensus::{Member, ReplicaId, Run};

use crate::replica::events::{Action, ToElection, ToHeartbeat};
use crate::wire::PeerLine;

/// The minimum interval between two reports to the election timers that the leader was heard. It saves wake-ups.
const HEARD_INTERVAL: Duration = Duration::from_millis(10);
/// An order to campaign that arrives this soon after a vote request was issued before the election timers knew of that request.
const STALE_CAMPAIGN_WINDOW: Duration = Duration::from_millis(30);

#[derive(Debug, Default)]
pub struct Heartbeats {
    /// The lines to send over each heartbeat link.
    pub lines: Vec<(ReplicaId, Vec<PeerLine>)>,
    /// Whether the thread that sends heartbeats waits for confirmation that its last timer event was handled, before it asks for the next
    /// round of heartbeats.
    pub tick_waits: bool,
    /// Whether the leader was heard from, and the election timers have not been told yet.
    pub heard_leader: bool,
    heard_reported_at: Option<Instant>,
    /// When a candidate last asked for this replica's vote in a new term.
    pub vote_requested_at: Option<Instant>,
    /// The runs that the heartbeat thread was last told to try to prove dead.
    watched: Vec<(Member, Run)>,
}

impl Heartbeats {
    pub fn flush(&mut self, node: &Core, now: Instant, actions: &mut Vec<Action>) {
        let lines = std::mem::take(&mut self.lines);
        let ticked = std::mem::take(&mut self.tick_waits);
        if ticked || !lines.is_empty() {
            let awaited = node.awaits_heartbeat_round();
            actions.push(Action::Heartbeat(ToHeartbeat::Heartbeats { lines, ticked, awaited }));
        }
        let watched = node.watched();
        if watched != self.watched {
            actions.push(Action::Heartbeat(ToHeartbeat::Watch(watched.clone())));
            self.watched = watched;
        }
        self.report_leader_heard(now, actions);
    }

    /// Returns whether an order to campaign is outdated, because another candidate has just asked for this replica's vote. The election
    /// timers run on another thread, so this could happen:
    ///   1. Replica 5 votes for 2. Its timer has fired a moment before, so it asks for pre-votes right afterwards.
    ///   2. The others have not heard from the winner yet, and grant them. Replica 5 begins a new term, which deposes 2.
    ///   3. It lacks the first entry of 2, and loses. The next election waits for a timeout.
    pub fn is_campaign_outdated(&self, now: Instant) -> bool {
        self.vote_requested_at.is_some_and(|at| now < at + STALE_CAMPAIGN_WINDOW)
    }

    /// Tells the election timers to campaign soon. A pending report that the leader was heard goes first, because it resets them.
    pub fn campaign_soon(&mut self, now: Instant, actions: &mut Vec<Action>) {
        self.vote_requested_at = None;
        self.report_leader_heard(now, actions);
        actions.push(Action::Election(ToElection::CampaignSoon));
    }

    fn report_leader_heard(&mut self, now: Instant, actions: &mut Vec<Action>) {
        let recently = self.heard_reported_at.is_some_and(|at| now.duration_since(at) < HEARD_INTERVAL);
        let heard_leader = std::mem::take(&mut self.heard_leader);
        if heard_leader && !recently {
            self.heard_reported_at = Some(now);
            actions.push(Action::Election(ToElection::LeaderHeard));
        }
    }
}
