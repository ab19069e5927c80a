//! Executes the actions that a replica returns from a turn, and passes them to the checkers.

use bytes::BytesMut;
use plainsong_consensus::ChangeVerdict;
use plainsong_replica::replica::cluster::liveness::LivenessAction;
use plainsong_replica::replica::events::{
    Action, Event as ReplicaEvent, StateEvent, StopReason, ToElection, ToHeartbeat,
};
use plainsong_replica::replica::notifications::away::AwayCommandResult;
use plainsong_replica::session::messages::{SessionId, SessionUpdate};
use plainsong_replica::wire::{Decoder, PeerLine, encode};

use super::checkers::{Invariant, fail};
use super::net::{Item, Kind, Wire};
use super::terminals::is_terminal_session;
use super::world::{Event, MS, Time, World, host_of};

/// The maximum length of a line between replicas.
const LINE_BYTES_MAX: usize = 64 << 10;
/// The latency from a replica to its client.
const CLIENT_LATENCY: Time = 150;

impl World {
    /// Executes one action of a replica. Returns an event if entries were applied at once; the replica must handle it in the same
    /// turn.
    pub fn execute_action(&mut self, host: usize, life: u64, action: Action) -> Option<StateEvent> {
        if self.hosts[host].life != life {
            return None; // An earlier action of this turn ended the process.
        }
        match action {
            Action::Log(job) => self.submit_log_job(host, life, job),
            Action::Transfer(job) => self.submit_transfer_job(host, life, job),
            Action::File(job) => self.submit_file_job(host, life, job),
            Action::State(job) => self.submit_state_job(host, life, job),
            Action::Prefetch(number, _) => {
                let latency = self.rng.u64(20..5 * MS);
                let needed_disk = self.rng.bool();
                let latency = latency + self.state_read_delay(host);
                let mail = Box::new(ReplicaEvent::Prefetched(number, needed_disk));
                self.after(latency, Event::Post { host, life, mail });
            }
            Action::ApplyAtOnce(entries) => return self.apply_at_once(host, life, entries),
            Action::Send(to, lines) => self.send_lines(host, host_of(to), Kind::Data, lines),
            Action::Heartbeat(message) => self.send_to_heartbeat(host, life, message),
            Action::Election(message) => self.send_to_election_timers(host, life, message),
            Action::NotifySessions(all) => {
                for (session, updates) in all {
                    self.notify_session(host, session, updates);
                }
            }
            Action::Answer(number, answer) => {
                self.on_operator_answer(number, &answer);
                let asked = self.admin_requests.extract_if(.., |request| request.number == number).next()?;
                if let ChangeVerdict::Done(at) = answer.verdict {
                    self.checkers.ledger.check_change_done(&asked.change, at);
                }
                if let Some((joiner, life)) = asked.joiner {
                    self.post(joiner, life, ReplicaEvent::Members(answer.members));
                }
            }
            Action::Removed => {
                self.stop(host, chat::ByeCode::Removed);
                self.hosts[host].is_removed = true;
            }
            Action::End(ending) => self.on_replica_stopped(host, ending),
            Action::RunAwayCommand(waiting) => {
                let end = if self.rng.u64(..4) == 0 { AwayCommandResult::Failed } else { AwayCommandResult::Done };
                let latency = self.rng.u64(MS..2_000 * MS);
                self.after(
                    latency,
                    Event::Post { host, life, mail: Box::new(ReplicaEvent::AwayCommandEnded(waiting.account, end)) },
                );
            }
            Action::Kept(action) => self.run_kept_action(host, life, *action),
            Action::ExplainPage(reason) => {
                self.note(|| format!("host {host} decides {reason:?}"));
                if self.checkers.has_model() {
                    let pager = self.pager(host);
                    self.checkers.paging.check_reason(&self.checkers.model, self.now, pager, &reason);
                }
            }
            Action::Phone(action) => self.run_phone_action(host, life, *action),
            Action::RequestWatchdog => self.on_watchdog_requested(host),
            Action::RunPageCommand(page) => self.run_page_command(host, life, &page),
            Action::PushPage(push) => self.push_page(host, life, &push),
            Action::Push(push) => self.push(host, life, *push),
            // Links here follow the ids, and no handshake looks at the cluster's id before it is durable.
            Action::Publish(_) | Action::Founded(_) => {}
            Action::PrepareCut(surplus) => {
                let mark = self.advance_base_state(host, surplus);
                let latency = self.rng.u64(MS..30 * MS);
                self.after(latency, Event::Post { host, life, mail: Box::new(ReplicaEvent::CutPrepared(mark)) });
            }
        }
        None
    }

    fn send_to_heartbeat(&mut self, host: usize, life: u64, message: ToHeartbeat) {
        if let ToHeartbeat::NodeStatus(status) = message {
            self.checkers.on_status_change(&self.hosts, host, status);
        }
        let now = self.instant();
        self.replica(host, life).expect("it runs").liveness.handle(now, message);
        self.execute_liveness_actions(host, life);
    }

    /// Executes the pending actions of a replica's failure detector.
    pub fn execute_liveness_actions(&mut self, host: usize, life: u64) {
        let Some(process) = self.replica(host, life) else { return };
        for action in process.liveness.take_actions() {
            match action {
                LivenessAction::Replica(event) => self.post(host, life, event),
                LivenessAction::Election(message) => self.send_to_election_timers(host, life, message),
                LivenessAction::Send(to, lines) => self.send_lines(host, host_of(to), Kind::Heartbeat, lines),
                LivenessAction::Probe(member, run, reason) => self.begin_probe(host, life, member, run, reason),
            }
        }
    }

    fn send_to_election_timers(&mut self, host: usize, life: u64, message: ToElection) {
        let now = self.instant();
        let random = self.rng.f64();
        self.replica(host, life).expect("it runs").timers.handle(now, message, random);
        self.arm_timers(host, life);
    }

    fn notify_session(&mut self, host: usize, session: SessionId, updates: Vec<SessionUpdate>) {
        if is_terminal_session(session) {
            self.notify_terminal(session, updates);
            return;
        }
        // A simulated client handles its updates at once, so it has no backlog.
        if let Some(backlog) = self.hosts[host].replica.as_ref().and_then(|process| process.sessions.get(&session)) {
            backlog.handled(updates.len());
        }
        let client = self.client_of(session);
        self.after(CLIENT_LATENCY, Event::ClientUpdates { client, session, updates });
    }

    /// Handles a replica that has stopped by itself, and restarts it as its operator would.
    fn on_replica_stopped(&mut self, host: usize, ending: StopReason) {
        self.note(|| format!("host {host} has ended: {ending:?}"));
        let me = self.hosts[host].disk.me;
        match ending {
            StopReason::Stopped => {
                self.check_graceful_stop(host);
                self.end_process_cleanly(host);
                if std::mem::take(&mut self.hosts[host].is_removed) {
                    self.on_removed(host);
                } else {
                    self.start_after(host, 300 * MS);
                }
            }
            StopReason::Install(snapshot) => self.install(host, &snapshot),
            StopReason::Forget => self.take_turn_to_forget(host),
            StopReason::Restored => {
                self.checkers.ledger.check_disk_was_restored(me);
                self.crash(host);
                self.replace_disk(host);
                self.start_after(host, 100 * MS);
            }
            StopReason::StateDamaged => fail(Invariant::SameState, format!("{me} reports a damaged state")),
            StopReason::Outdated => self.on_stopped_outdated(host),
            StopReason::Removed | StopReason::DuplicateId => unreachable!("the links say that"),
        }
    }

    fn send_lines(&mut self, host: usize, peer: usize, kind: Kind, lines: Vec<PeerLine>) {
        self.checkers.check_sent_lines(&self.hosts[host].disk, super::world::id(peer), &lines);
        self.watch_for_turn(host, &lines);
        self.observe_sent_lines(host, peer, &lines);
        let now = self.now;
        let heartbeat = kind == Kind::Heartbeat;
        if heartbeat && self.lossy_heartbeats_until > now && self.rng.u8(..) < 100 {
            return;
        }
        let latency = match (self.slow_net_until > now, kind) {
            (true, _) => self.rng.u64(MS..150 * MS),
            (false, Kind::Data) => self.rng.u64(50..2 * MS),
            (false, Kind::Heartbeat) => self.rng.u64(50..MS),
        };
        let latency = latency + self.transmit(host, peer, kind, &lines);
        let wire = Wire::between(kind, host, peer);
        let lines = if self.scenario.encodes_lines { encode_and_decode(&lines) } else { lines };
        if let Some((generation, ready)) = self.net.send(wire, host, Item::Lines(lines), now + latency) {
            self.at(ready, Event::Deliver { to: peer, wire, generation });
        }
    }
}

/// Encodes the lines in the wire format and decodes them again.
fn encode_and_decode(lines: &[PeerLine]) -> Vec<PeerLine> {
    let mut bytes = BytesMut::new();
    for line in lines {
        encode(line, &mut bytes);
    }
    let mut decoder = Decoder::new(LINE_BYTES_MAX);
    let mut read = Vec::with_capacity(lines.len());
    while let Some(line) = decoder.next(&mut bytes).expect("what we print can be read") {
        read.push(line);
    }
    read
}
