//! The path of a write: it is held until there is a leader, sent to it as the next proposal of this run, and answered when this replica's
//! own state has applied it.

use std::fmt::Write as _;
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use chat::{Command, Outcome, RetryCode};
use plainsong_consensus::{Frame, Index, Input, ReplicaId, Term};

use super::Requests;
use super::refusals::{self, Refusal, retry};
use super::urgent;
use super::write_queue::{HeldWrite, WriteRequest, WriteWaiter};
use crate::machine;
use crate::replica::context::Context;
use crate::replica::delivery::presence::Online;
use crate::replica::events::ProposalResult;
use crate::replica::fair_use::cost;
use crate::replica::fair_use::fair_queue::micros;
use crate::replica::fair_use::user::User;
use crate::wire::PeerLine;

/// Room for a printed command, so that most are printed without growing.
const COMMAND_BYTES_USUAL: usize = 256;
/// The maximum size of the proposals in one frame to the leader, in bytes.
const FORWARD_BYTES_MAX: usize = 1 << 20;

impl Requests {
    /// Holds a write until it can be sent, or refuses it.
    pub fn write(&mut self, cx: &mut Context, command: &Command, request: WriteRequest) {
        let WriteRequest { waiter, arrived, user, readers } = request;
        if let Some(why) = refusals::of_write(cx).or_else(|| refusals::of_new_request(cx, command)) {
            self.refuse(cx, Refusal::Write(waiter, why));
            return;
        }
        let mut line = String::with_capacity(COMMAND_BYTES_USUAL);
        write!(line, "{command}").expect("a String takes any text");
        let cost = cost::estimate(command, line.len(), readers);
        let mut write = HeldWrite { waiter, arrived, command: line, user, cost };
        if urgent::is_urgent(command) {
            if user == User::Replica {
                // Otherwise the pager's entries would queue behind the delivery receipts of a flood.
                write.user = User::Pages;
            }
            let is_delayed = self.writes.is_window_full() && cx.destination().is_some();
            if is_delayed && self.window_passes.try_take(cx.now.at) && self.writes.may_overtake(write.user) {
                self.writes.overtake(write, cx.now.at);
                return;
            }
        }
        for waiter in self.writes.hold(write) {
            let text = "too many requests are waiting on this replica; nothing was done";
            self.refuse(cx, Refusal::Write(waiter, retry(RetryCode::Busy, text)));
        }
    }

    /// Sends held writes to the leader: to another replica as a frame, and to this one's own node as a proposal.
    pub fn send_writes(&mut self, cx: &mut Context, (term, leader): (Term, ReplicaId)) {
        while !cx.formats.is_below_floor() {
            let payloads = self.writes.send(FORWARD_BYTES_MAX, cx.now.at);
            if payloads.is_empty() {
                return;
            }
            if leader == cx.id() {
                self.batcher.add(term, payloads, cx.now.at);
            } else {
                cx.send_to_peer(leader, PeerLine::Frame(Frame::Forward { term, payloads }));
            }
        }
    }

    /// Handles proposals that a follower has forwarded to the leader of `term`.
    pub fn on_forwarded(&mut self, cx: &Context, from: ReplicaId, term: Term, payloads: Vec<Bytes>) {
        self.idle_followers.forwarded.insert(from, cx.now.at);
        // Proposals for another leader are dropped: their sender has sent, or will send, everything to that one.
        if cx.is_leader() && cx.node.status().term == term {
            self.batcher.add(term, payloads, cx.now.at);
        }
    }

    /// Checks whether the state keeps up with the entries up to `submitted`. A follower tells its leader if it does not.
    pub fn watch_state(&mut self, cx: &mut Context, submitted: Index, leader: Option<ReplicaId>) {
        self.backpressure.observe(submitted, cx.node.applied(), cx.now.at);
        if let Some(leader) = leader.filter(|leader| *leader != cx.id())
            && let Some(is_behind) = self.backpressure.take_report(!self.is_idle(), cx.now.at)
        {
            cx.send_to_peer(leader, PeerLine::Behind(is_behind));
        }
    }

    /// Appends the proposals that have gathered at the leader, unless they wait for more, or for a state that is behind.
    pub fn propose_batch(&mut self, cx: &mut Context, online: &Online) {
        if self.backpressure.should_hold(cx.now.at) && self.batcher.try_hold(cx.now.at) {
            // Each replica's proposals must keep their order, so an urgent one takes the others with it.
            let has_urgent = self.batcher.take_unexamined().iter().any(|payload| urgent::is_urgent_payload(payload));
            if !(has_urgent && self.hold_passes.try_take(cx.now.at)) {
                return;
            }
        }
        // The entry that opens a term has not been sent until the election is announced.
        let is_in_round = cx.node.commit() < cx.node.last() && cx.cluster.reachable_leader().is_some();
        if let Some(payloads) = self.batcher.take(cx.node.status().term, is_in_round, cx.now.at) {
            cx.step(Input::Propose(stamp(cx, online, payloads)));
            self.idle_followers.proposed = Some(cx.node.last());
        }
    }

    /// Records that the state has applied a write that this process proposed. If someone waits for it, returns that waiter, the time at
    /// which its request arrived, and the outcome.
    pub fn on_applied(
        &mut self,
        cx: &Context,
        ProposalResult { n, outcome, took, readers, is_room_message, .. }: ProposalResult,
        online: &Online,
    ) -> Option<(WriteWaiter, Instant, Outcome)> {
        let outcome = match outcome {
            Ok(outcome) => outcome,
            Err(expected) => {
                self.writes.on_gap(n, expected);
                return None;
            }
        };
        let online_readers = if readers > 1 { readers.min(online.count() as u64) as usize } else { 0 };
        let pushes =
            if is_room_message { cost::message_pushes(online_readers) } else { cost::event_pushes(online_readers) };
        let pushes = u32::try_from(pushes).unwrap_or(u32::MAX);
        let (waiter, arrived) = self.writes.resolve(n, micros(took), pushes, cx.now.at)?;
        Some((waiter, arrived, outcome))
    }
}

/// Stamps proposals with what only the leader knows: the limits in force, and whether a recipient is online.
fn stamp(cx: &Context, online: &Online, payloads: Vec<Bytes>) -> Vec<Bytes> {
    let quota = cx.settings.quota;
    let bytes = payloads.iter().map(|payload| payload.len() + quota.text_bytes()).sum();
    // All proposals share one allocation, because they are stored, sent, applied and dropped together.
    let mut block = BytesMut::with_capacity(bytes);
    let is_online = |name: &str| online.is_online(name, |id| cx.cluster.is_silent(id));
    let stamp_one = |payload: Bytes| {
        machine::payload::stamp_into(&mut block, &payload, quota, is_online);
        block.split().freeze()
    };
    payloads.into_iter().map(stamp_one).collect()
}
