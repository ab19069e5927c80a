//! Passes the replicas' answers to clients on to the checkers.

use chat::{Answer, MessageId, NoteCode, Outcome, Principal, RetryCode, Undelivered};
use plainsong_consensus::Index;
use plainsong_replica::session::messages::{
    AsOf, FileDurability, PushKind, SessionId, SessionOp, SessionResponse, SessionUpdate,
};

use super::checkers::{EntryResult, Invariant, ensure, fail};
use super::clients::{ALL, Kind, Pending};
use super::world::World;

impl World {
    pub fn on_client_updates(&mut self, client: usize, session: SessionId, updates: Vec<SessionUpdate>) {
        for update in updates {
            if self.clients[client].at.is_some_and(|at| at.session == session) {
                self.on_client_update(client, update);
            }
        }
    }

    fn on_client_update(&mut self, client: usize, update: SessionUpdate) {
        let now = self.now;
        self.trace.note(now, || format!("client {client} hears {update:?}"));
        match update {
            SessionUpdate::Answered(slot, result, AsOf(at)) => {
                let requests = &mut self.clients[client].pending;
                let Some(position) = requests.iter().position(|p| p.slot == slot) else {
                    fail(Invariant::ExactlyOnce, format!("client {client} is answered {slot:?} once more"));
                };
                let pending = requests.remove(position).expect("found");
                match result {
                    Ok(done) => self.on_response(client, pending, done, Index(at)),
                    Err(later) if later.code == RetryCode::Unknown => self.on_outcome_unknown(client, &pending),
                    Err(later) => self.on_refused(client, pending, &later.code.to_string()),
                }
                self.disconnect_if_drained(client);
            }
            SessionUpdate::Push { kind: PushKind::Seen | PushKind::Own | PushKind::Event, .. }
            | SessionUpdate::Typing(..)
            | SessionUpdate::PasswordRetired(_)
            | SessionUpdate::EventsMissed(_) => {}
            SessionUpdate::Push { account, id, line, kind: PushKind::Received } => {
                let is_logged_in = self.clients[client].principal.as_ref().is_some_and(|s| s.id == account);
                if is_logged_in {
                    self.on_push(client, account.0, id, &line);
                }
            }
            SessionUpdate::Missed { .. } => unreachable!("a simulated client handles its updates at once"),
            SessionUpdate::LoggedOut(account) | SessionUpdate::TicketRevoked(account) => {
                let this_client = &mut self.clients[client];
                this_client.principal = this_client.principal.take().filter(|s| s.id != account);
            }
            SessionUpdate::Note(NoteCode::NoLeader | NoteCode::NoQuorum, _) => {
                self.clients[client].was_told_to_move = true
            }
            SessionUpdate::Note(..) => {}
            SessionUpdate::Drain(_) | SessionUpdate::DiskIsSlow => {
                self.clients[client].is_draining = true;
                self.disconnect_if_drained(client);
            }
        }
    }

    /// Disconnects a client that was asked to leave, once all its requests are answered.
    fn disconnect_if_drained(&mut self, client: usize) {
        let this_client = &self.clients[client];
        if this_client.is_draining && this_client.pending.is_empty() && this_client.at.is_some() {
            self.hang_up(client);
        }
    }

    /// Checks that pushes arrive in order, exactly once and without gaps.
    fn on_push(&mut self, client: usize, account: u64, id: MessageId, line: &[u8]) {
        let last = self.clients[client].pushed;
        let Some(next) = self.checkers.model.after(account, last) else {
            fail(Invariant::Mailbox, format!("{id} is pushed to client {client}, and is no message to it"));
        };
        ensure!(Mailbox, next.id == id.0, "client {client} is pushed {id}, but {} comes after {last}", next.id);
        let ends = line.strip_suffix(b"\n").is_some_and(|line| line.ends_with(format!("|{}", next.text).as_bytes()));
        ensure!(Mailbox, ends, "{id} is pushed as {:?}, and is {:?}", String::from_utf8_lossy(line), next.text);
        self.clients[client].pushed = id.0;
    }

    /// Records that the outcome of a request will never be known, and queues it for a retry if it has a key.
    pub fn on_outcome_unknown(&mut self, client: usize, pending: &Pending) {
        match &pending.kind {
            Kind::Send { op, keyed, .. } => {
                self.checkers.requests.record_unknown(*op);
                self.clients[client].retry.extend(keyed.clone());
            }
            Kind::Erase { op, keyed } => {
                self.checkers.requests.record_unknown(*op);
                self.clients[client].retry.push_back(keyed.clone());
            }
            Kind::Create { op, .. } | Kind::Passwd { op } | Kind::Ack { op, .. } | Kind::SendFile { op, .. } => {
                self.checkers.requests.record_unknown(*op);
            }
            Kind::LookUp { .. }
            | Kind::Enter { .. }
            | Kind::Undelivered { .. }
            | Kind::Received { .. }
            | Kind::History { .. }
            | Kind::Keep { .. }
            | Kind::Mark
            | Kind::Subscribe
            | Kind::List
            | Kind::Delete { .. }
            | Kind::Leave => {}
        }
    }

    /// Records a request that was answered with a `retry` other than `UNKNOWN`, which means that it had no effect.
    fn on_refused(&mut self, client: usize, pending: Pending, why: &str) {
        let now = self.now;
        match pending.kind {
            Kind::Send { op, keyed, token } => {
                self.checkers.requests.record_refusal(op, why);
                match (keyed, token) {
                    // An earlier attempt with this key may still have an unknown outcome.
                    (Some(keyed), _) => self.clients[client].retry.push_back(keyed),
                    (None, Some(token)) => self.checkers.history.cancel(token, now),
                    (None, None) => {}
                }
            }
            Kind::Erase { op, keyed } => {
                self.checkers.requests.record_refusal(op, why);
                self.clients[client].retry.push_back(keyed);
            }
            Kind::Create { op, .. } | Kind::Passwd { op } | Kind::Ack { op, .. } | Kind::SendFile { op, .. } => {
                self.checkers.requests.record_refusal(op, why);
            }
            Kind::LookUp { .. }
            | Kind::Enter { .. }
            | Kind::Undelivered { .. }
            | Kind::Received { .. }
            | Kind::History { .. }
            | Kind::Keep { .. }
            | Kind::Mark
            | Kind::Subscribe
            | Kind::List
            | Kind::Delete { .. }
            | Kind::Leave => {}
        }
        if self.rng.bool() {
            self.hang_up(client);
        }
    }

    fn on_response(&mut self, client: usize, pending: Pending, done: SessionResponse, at: Index) {
        self.clients[client].served += 1;
        match done {
            SessionResponse::Outcome(outcome) => self.on_write_outcome(client, pending, &outcome, at),
            SessionResponse::Answer(answer) => {
                self.check_read_is_current(&pending, at);
                self.on_read_answer(client, pending.kind, answer, at);
            }
            SessionResponse::LoginConfirmed(entered) => {
                self.check_read_is_current(&pending, at);
                let Kind::Enter { name, account } = pending.kind else { panic!("asked to enter") };
                let exists = self.checkers.model.account(name.as_str(), at) == Some(account.0);
                ensure!(Linearizable, entered.is_ok() == exists, "{name} logs in: {entered:?}; it exists: {exists}");
                let Ok(entered) = entered else { return };
                let count = self.checkers.model.undelivered(account.0, at).count() as u64;
                let actual = entered.undelivered;
                ensure!(Linearizable, actual == count, "{name} is told of {actual} messages at {at}, and has {count}");
                self.clients[client].pushed = entered.pushes_after.0;
                self.clients[client].principal = Some(Principal { name, id: account });
            }
            SessionResponse::Kept => {
                let Kind::Keep { op, file, sent } = pending.kind else { panic!("asked to keep a file") };
                self.on_file_replicated(client, op, file, sent);
            }
            SessionResponse::Left => self.clients[client].principal = None,
            SessionResponse::Time(_)
            | SessionResponse::Status(_)
            | SessionResponse::Who(_)
            | SessionResponse::PushTested(_)
            | SessionResponse::PhoneTested(_)
            | SessionResponse::PagingVerdict(_)
            | SessionResponse::PagingServices(_) => {
                panic!("{done:?} is no answer to {pending:?}")
            }
        }
    }

    /// Checks that a read includes everything that was acknowledged to any client before it was sent.
    fn check_read_is_current(&mut self, pending: &Pending, at: Index) {
        self.checkers.requests.reads += 1;
        let floor = pending.floor;
        ensure!(Linearizable, at >= floor, "{:?} is answered as of {at}, but {floor} was seen before", pending.kind);
        self.checkers.requests.floor = self.checkers.requests.floor.max(at);
    }

    fn on_read_answer(&mut self, client: usize, kind: Kind, answer: Answer, at: Index) {
        let now = self.now;
        let model = &self.checkers.model;
        match (kind, answer) {
            (Kind::LookUp { name }, Answer::FindAccount(account)) => {
                let found = account.as_ref().map(|a| a.id.0);
                let expected_account = model.account(name.as_str(), at);
                ensure!(
                    Linearizable,
                    found == expected_account,
                    "{name} is found as {found:?} at {at}, and is {expected_account:?}"
                );
                if let Some(account) = &account {
                    let found = &account.password;
                    let set = model.password(account.id.0, at);
                    let same = found.as_ref().map(|p| p.as_str()) == set.map(|tag| format!("$sim${tag}")).as_deref();
                    ensure!(Linearizable, same, "{name} has the password {set:?} at {at}");
                }
                match account {
                    Some(account) => self.log_in(client, name, account.id),
                    None => self.create(client, name, false),
                }
            }
            (Kind::Undelivered { account }, Answer::ReadUndelivered(Undelivered { messages, left, .. })) => {
                let all: Vec<u64> = model.undelivered(account.0, at).map(|m| m.id).collect();
                let actual: Vec<u64> = messages.iter().map(|m| m.id.0).collect();
                let is_correct = all.starts_with(&actual) && actual.len() as u64 + left == all.len() as u64;
                ensure!(Mailbox, is_correct, "{account} is shown {actual:?} and {left} at {at}, and has {all:?}");
                if let Some(last) = messages.last() {
                    self.clients[client].read_to = last.id;
                }
            }
            (Kind::Received { account, token }, Answer::ReadFeed((messages, _))) => {
                let all: Vec<u64> = model.received(account, at).map(|m| m.id).collect();
                let messages: Vec<_> = messages.iter().filter(|m| m.received).collect();
                let actual: Vec<u64> = messages.iter().map(|m| m.id.0).collect();
                ensure!(Mailbox, actual == all, "{account} is shown {actual:?} at {at}, and has {all:?}");
                if let Some(token) = token {
                    let number = |line: &[u8]| {
                        let text = std::str::from_utf8(line).expect("text").trim_end();
                        text.rsplit_once("|m").and_then(|(_, op)| op.parse().ok()).expect("a request's number")
                    };
                    let seen = messages.iter().map(|m| number(&m.line)).collect();
                    self.checkers.history.finish_read(token, now, seen);
                }
            }
            (kind @ Kind::History { .. }, answer) => self.check_history(client, kind, answer, at),
            (Kind::List, Answer::ListNames((names, matching))) => {
                let actual: Vec<&str> = names.iter().map(|n| n.as_str()).collect();
                let all = model.names(at);
                let is_correct = actual == all[..all.len().min(ALL)] && matching == all.len() as u64;
                ensure!(Linearizable, is_correct, "{matching}, {actual:?} are listed at {at}, and there are {all:?}");
            }
            (kind, answer) => panic!("{answer:?} is no answer to {kind:?}"),
        }
    }

    /// Checks the outcome of a write. It must match the committed log, be durable, and come after everything that was acknowledged
    /// before the request.
    fn on_write_outcome(&mut self, client: usize, pending: Pending, outcome: &Outcome, index: Index) {
        let expected = self.checkers.model.result_at(index);
        let same = matches!(expected, Some(EntryResult::Done(res)) if res.matches(outcome));
        ensure!(ExactlyOnce, same, "client {client} is told {outcome:?}, but entry {index} came to {expected:?}");
        ensure!(Linearizable, index > pending.floor, "{pending:?} has its turn at {index}");
        self.checkers.on_acknowledged(&self.hosts, index);
        let now = self.now;
        if let Outcome::Refused(refusal) = outcome {
            let code = refusal.code.to_string();
            if let Kind::Send { op, token, .. } = pending.kind {
                self.checkers.requests.record_refusal(op, &code);
                if let Some(token) = token.filter(|_| code == "NO_SUCH_USER") {
                    self.checkers.history.cancel(token, now);
                }
            } else if let Kind::Create { op, .. }
            | Kind::Erase { op, .. }
            | Kind::Passwd { op }
            | Kind::SendFile { op, .. }
            | Kind::Ack { op, .. } = pending.kind
            {
                self.checkers.requests.record_refusal(op, &code);
            }
            if code == "NOT_LOGGED_IN" {
                self.clients[client].principal = None;
            }
            return;
        }
        match (pending.kind, outcome) {
            (Kind::Create { op, name, witness }, Outcome::Created(id)) => {
                self.checkers.requests.record_success(op, index, Some(id.0));
                if witness {
                    self.checkers.history.observe(name.as_str(), id.0);
                } else {
                    self.log_in(client, name, *id);
                }
            }
            (Kind::Send { op, token, .. }, Outcome::Sent { id, .. }) => {
                self.checkers.requests.record_success(op, index, Some(id.0));
                if let Some(token) = token {
                    self.checkers.history.finish_append(token, now);
                }
            }
            (Kind::SendFile { op, file }, Outcome::Sent { id, .. }) => {
                self.checkers.requests.record_success(op, index, Some(id.0));
                let keep = SessionOp::KeepFile(file.hash, file.bytes, FileDurability::Quorum);
                self.submit(client, vec![(keep, Kind::Keep { op, file, sent: true })]);
            }
            (Kind::Erase { op, .. }, Outcome::Erased(_)) | (Kind::Passwd { op }, Outcome::PasswordSet) => {
                self.checkers.requests.record_success(op, index, None);
            }
            (Kind::Ack { op, .. }, Outcome::Acked(_)) => self.checkers.requests.record_success(op, index, None),
            (Kind::Mark, Outcome::Marked) | (Kind::Subscribe, Outcome::Noted | Outcome::Ticket) => {}
            (Kind::Delete { principal }, Outcome::Deleted) => {
                let this_client = &mut self.clients[client];
                this_client.principal = this_client.principal.take().filter(|s| s.id != principal.id);
            }
            (kind, outcome) => panic!("{outcome:?} is no answer to {kind:?}"),
        }
    }
}
