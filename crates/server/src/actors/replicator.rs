//! The actor around the one [`Replica`] of this process. It passes events on, and carries actions out.
//!
//! The replica has a *turn* when the mailbox is empty, after [`TURN_INPUTS_MAX`] messages, or at once when a round of heartbeats is due.
//! A flag says that it is due. A message would wait behind thousands of requests, and followers replace a leader that is silent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use actix::{Actor, AsyncContext, Context, Handler, MessageResult, Recipient};
use foldhash::HashMap;
use plainsong_consensus::ReplicaId;
use plainsong_consensus::mode::Core;
use plainsong_replica::replica::alone::{KeptAction, KeptEvent};
use plainsong_replica::replica::cluster::duplicates::DuplicateDetector;
use plainsong_replica::replica::cluster::operator_changes::OperatorAnswer;
use plainsong_replica::replica::events::{Action, Event, StopReason};
use plainsong_replica::replica::{Replica, ReplicaSettings};
use plainsong_replica::session::messages::SessionId;
use tokio::sync::oneshot;

use super::directory::Shared;
use super::messages::{ActionTargets, ConditionRequest, OfferCall, SessionOpened, SessionUpdates, one_way};
use super::stopwatch::Stopwatch;
use super::timer::{Timer, now};
use crate::actors::envelope::Envelope;
use crate::actors::links::open_link::OpenLink;
use crate::actors::links::operator::OperatorCall;

/// The maximum number of messages that the Replicator handles between two turns.
const TURN_INPUTS_MAX: usize = 256;
const LIVES: &str = "a thread lives as long as its queue";

pub struct Replicator {
    replica: Replica,
    action_targets: Option<ActionTargets>,
    sessions: HashMap<SessionId, Recipient<SessionUpdates>>,
    /// The channels for the answers to pending admin requests, by request number.
    asked: BTreeMap<u64, oneshot::Sender<OperatorAnswer>>,
    /// The same for the offers of peers.
    offered: BTreeMap<u64, oneshot::Sender<bool>>,
    last_question: u64,
    /// The open data links, by replica. `links/data_links.rs` manages them.
    pub(super) links: BTreeMap<ReplicaId, OpenLink>,
    pub(super) duplicates: BTreeMap<ReplicaId, DuplicateDetector>,
    pub(super) shared: Arc<Shared>,
    /// Messages since the last turn.
    inputs: usize,
    turn_is_due: bool,
    timer: Timer,
}

impl Replicator {
    /// Creates the actor that drives this process's replica. Its `ActionTargets` arrive later, in a message, because they need the address
    /// of this actor.
    pub fn new(settings: ReplicaSettings, node: Core, shared: Arc<Shared>) -> Self {
        let replica = Replica::new(settings, node, now());
        shared.directory.send_replace(replica.directory().clone());
        Self {
            replica,
            action_targets: None,
            sessions: HashMap::default(),
            asked: BTreeMap::new(),
            offered: BTreeMap::new(),
            last_question: 0,
            links: BTreeMap::new(),
            duplicates: BTreeMap::new(),
            shared,
            inputs: 0,
            turn_is_due: false,
            timer: Timer::default(),
        }
    }

    pub(super) fn handle_event(&mut self, event: Event, ctx: &mut Context<Self>) {
        let begun = now();
        // Time the pushes of applied entries. For other events, the session measures its own time.
        let stopwatch = matches!(event, Event::State(_)).then(|| Stopwatch::start(begun.at));
        self.replica.handle(begun, event);
        if let Some(mut stopwatch) = stopwatch {
            stopwatch.lap(|| "a batch of pushes".to_owned());
        }
        self.inputs += 1;
        let round_is_due = self.shared.round_is_due.swap(false, Ordering::AcqRel);
        if round_is_due {
            self.replica.handle(now(), Event::RoundDue);
        }
        if round_is_due || self.inputs >= TURN_INPUTS_MAX {
            self.turn(ctx);
        } else if !self.turn_is_due {
            self.turn_is_due = true;
            // This relies on actix delivering it after the messages that are already in the mailbox, so that a burst shares one fsync.
            ctx.notify(TakeTurn);
        }
    }

    fn turn(&mut self, ctx: &mut Context<Self>) {
        // Actions stay queued until the `ActionTargets` have arrived.
        if self.action_targets.is_none() {
            return;
        }
        self.inputs = 0;
        let mut time = now();
        let mut stopwatch = Stopwatch::start(time.at);
        loop {
            let actions = self.replica.turn(time);
            let events: Vec<_> = actions.into_iter().filter_map(|action| self.carry_out(action)).collect();
            for event in events {
                self.replica.handle(now(), event);
            }
            if !self.replica.needs_turn() {
                break;
            }
            time = now();
        }
        stopwatch.lap(|| "a turn of the replica".to_owned());
        self.shared.show(&self.replica);
        self.timer.set(self.replica.next_wakeup(), ctx, Self::on_timer);
    }

    fn on_timer(&mut self, ctx: &mut Context<Self>) {
        self.timer.mark_fired();
        self.turn(ctx);
    }

    /// Carries out one action of the replica. Returns the event that results from it at once, if any.
    fn carry_out(&mut self, action: Action) -> Option<Event> {
        // Serving has ended: nothing follows.
        let action_targets = self.action_targets.as_mut()?;
        let shared = &self.shared;
        match action {
            Action::Log(job) => action_targets.log.send(job).expect(LIVES),
            Action::State(job) => action_targets.state.send(job),
            Action::Prefetch(number, query) => action_targets.prefetching.begin(number, query),
            Action::ApplyAtOnce(entries) => {
                return action_targets.state.apply(entries).map(|update| Event::State(vec![update]));
            }
            Action::Transfer(job) => action_targets.transfer.send(job).expect(LIVES),
            Action::File(job) => action_targets.files.begin(job),
            Action::RunAwayCommand(waiting) => {
                if let Some(away_command) = &action_targets.away_command {
                    away_command.begin(waiting);
                }
            }
            Action::Push(push) => action_targets.pusher.as_ref().expect("pushes need hosts").begin(push),
            Action::RunPageCommand(page) => action_targets.paging_command.as_ref().expect("it is set").begin(page),
            Action::Kept(action) => match *action {
                KeptAction::Write(id, text) => action_targets.kept.write(id, text),
                KeptAction::Delete(ids) => action_targets.kept.delete(ids),
                KeptAction::Offer(peer, entries) => action_targets.kept.offer(peer, entries),
                // The peer may have given up.
                KeptAction::Answer(number, is_taken) => drop(self.offered.remove(&number).map(|to| to.send(is_taken))),
            },
            Action::ExplainPage(reason) => log::debug!("paging: {reason:?}"),
            Action::Phone(action) => action_targets.phones.as_ref().expect("a service is set").perform(*action),
            Action::RequestWatchdog => action_targets.watchdog.as_ref().expect("the URL is set").request(),
            Action::PushPage(push) => action_targets.pusher.as_ref().expect("pushes need hosts").begin_page(push),
            Action::PrepareCut(surplus) => {
                let compaction =
                    action_targets.compaction.as_ref().expect("entries leave the log only where there is a limit");
                compaction.send(surplus).expect(LIVES);
            }
            Action::Send(id, lines) => {
                if self.links.get(&id).is_some_and(|link| !link.outbox.put(&lines)) {
                    log::warn!("replica {id} does not read what it is sent: its data link is cut");
                    return self.cut(id);
                }
            }
            Action::Heartbeat(update) => action_targets.heartbeat.do_send(update),
            Action::Election(update) => action_targets.election.do_send(update),
            Action::NotifySessions(all) => {
                for (session, update) in all {
                    if let Some(to) = self.sessions.get(&session) {
                        to.do_send(SessionUpdates(update));
                    }
                }
            }
            Action::Answer(number, answer) => {
                if let Some(to) = self.asked.remove(&number) {
                    // The command that asked may have ended.
                    let _ = to.send(answer);
                }
            }
            Action::Publish(directory) => drop(shared.directory.send_replace(directory)),
            // It may be set already: the replica repeats this in each run.
            Action::Founded(cluster) => drop(shared.cluster.set(cluster.to_string())),
            Action::Removed => shared.shutdown_signal.trigger(StopReason::Removed),
            // The actor keeps running, because it owns the links, and their last lines have yet to be written.
            Action::End(ending) => {
                let action_targets = self.action_targets.take()?;
                // The start-up code is gone only if the process is.
                let _ = action_targets.ending.send(ending);
            }
        }
        None
    }
}

/// The message that the Replicator sends to itself to take a turn once its mailbox is empty.
struct TakeTurn;

one_way!(TakeTurn);

impl Actor for Replicator {
    type Context = Context<Self>;
}

impl Handler<Envelope<Event>> for Replicator {
    type Result = ();

    fn handle(&mut self, Envelope(event): Envelope<Event>, ctx: &mut Self::Context) {
        if let Event::Closed(session) = &event {
            self.sessions.remove(session);
        }
        self.handle_event(event, ctx);
    }
}

impl Handler<SessionOpened> for Replicator {
    type Result = ();

    fn handle(&mut self, opened: SessionOpened, ctx: &mut Self::Context) {
        let SessionOpened { session, to, user: address, backlog } = opened;
        self.sessions.insert(session, to);
        self.handle_event(Event::Opened { session, address, backlog }, ctx);
    }
}

impl Handler<OperatorCall> for Replicator {
    type Result = ();

    fn handle(&mut self, OperatorCall { request, answer }: OperatorCall, ctx: &mut Self::Context) {
        self.last_question += 1;
        self.asked.insert(self.last_question, answer);
        self.handle_event(Event::OperatorRequest(self.last_question, request), ctx);
    }
}

impl Handler<OfferCall> for Replicator {
    type Result = ();

    fn handle(&mut self, OfferCall { entries, answer }: OfferCall, ctx: &mut Self::Context) {
        self.last_question += 1;
        self.offered.insert(self.last_question, answer);
        self.handle_event(Event::Kept(KeptEvent::Offered(self.last_question, entries)), ctx);
    }
}

impl Handler<TakeTurn> for Replicator {
    type Result = ();

    fn handle(&mut self, _: TakeTurn, ctx: &mut Self::Context) {
        self.turn_is_due = false;
        self.turn(ctx);
    }
}

impl Handler<ActionTargets> for Replicator {
    type Result = ();

    fn handle(&mut self, action_targets: ActionTargets, ctx: &mut Self::Context) {
        self.action_targets = Some(action_targets);
        self.turn(ctx);
    }
}

impl Handler<ConditionRequest> for Replicator {
    type Result = MessageResult<ConditionRequest>;

    fn handle(&mut self, _: ConditionRequest, _: &mut Self::Context) -> Self::Result {
        MessageResult(self.replica.health(now().at))
    }
}
