//! An operator who appoints admins, manages accounts and rooms, erases messages and runs [`imports`], each time through any replica.

mod imports;

use std::collections::{BTreeMap, BTreeSet};

use plainsong_consensus::{ChangeVerdict, Index};
use plainsong_replica::replica::cluster::operator_changes::OperatorAnswer;
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;

use self::imports::RunningImport;
use super::checkers::{EntryResult, Expected, ensure, sha256};
use super::world::{Event, MS, World};

/// A time, in Unix milliseconds, that no simulated clock reaches.
const END_OF_TIME: u64 = 1 << 47;
/// The number of messages from which the operator does not close an account, because the model does not know a closing in several steps.
const CLOSING_MESSAGES_MAX: usize = 800;

/// What the operator does with an answer.
enum Purpose {
    Change,
    /// Erase the messages that were found in this room, or from this sender.
    Erase(String),
    /// Continue the import with this id.
    Import(u64),
}

/// The operator's unanswered requests, and the import in progress.
#[derive(Default)]
pub struct Operator {
    /// Each request by its number, with the newest entry that was acknowledged before it.
    pending: BTreeMap<u64, (Purpose, Index)>,
    import: Option<RunningImport>,
    imports_begun: u64,
}

impl World {
    /// Sends a random request, and schedules the next one.
    pub fn run_operator(&mut self) {
        if self.faults_stopped {
            return;
        }
        let pause = self.rng.u64(MS..200 * MS);
        self.after(pause, Event::Operator);
        let name = self.draw_account();
        let guest = self.draw_guest();
        let room = self.draw_room();
        let model = &self.checkers.model;
        let has_admin = model.has_admin();
        match self.rng.u8(..40) {
            0..20 if !has_admin && self.link_tokens.is_empty() => self.offer_first_admin(),
            // Terminals get some time to use the link.
            0..20 if !has_admin && self.rng.u8(..5) < 3 => {}
            0..20 if !has_admin => self.change(&format!("role|{name}|admin")),
            39 if self.rng.u8(..4) == 0 => self.offer_first_admin(),
            0 | 1 => self.change(&format!("role|{name}|admin")),
            2 | 3 => self.change(&format!("role|{name}|member")),
            4 => self.change(&format!("suspend|{name}")),
            5 => self.change(&format!("13|{name}|$sim$x")),
            6 if model.rooms.all().count() < CLOSING_MESSAGES_MAX => self.change(&format!("4|{guest}")),
            7 | 8 => self.change(&format!("20|{room}|owner|{name}")),
            9 if self.rng.u8(..3) == 0 => self.change(&format!("21|{room}")),
            10..13 => {
                let ids = BTreeSet::from([self.draw_message(&room), self.draw_message(&room)]);
                self.change(&format!("8|{}", join_ids(ids)));
            }
            13 => self.send_operator_line(&format!("erasable|0:0|sender|{name}"), Purpose::Erase(name)),
            14 => self.send_operator_line(&format!("erasable|0:0|room|{room}|{END_OF_TIME}"), Purpose::Erase(room)),
            15..23 => {
                let contact = self.rng.usize(..self.scenario.hosts);
                self.resume_accounts(contact);
            }
            _ => self.continue_import(),
        }
    }

    /// Asks for the link that creates the first admin, and sometimes repeats that.
    fn offer_first_admin(&mut self) {
        let token = format!("link-{:032x}", self.rng.u128(..));
        for _ in 0..self.rng.u8(1..3) {
            self.send_operator_line(&format!("account||first-admin|{}", sha256(&token)), Purpose::Change);
        }
        self.link_tokens.push(token);
    }

    /// Requests a change, and sometimes repeats it with the same key.
    pub fn change(&mut self, request: &str) {
        self.sessions += 1;
        let line = format!("account|operator|@o{}|{request}", self.sessions);
        self.send_operator_line(&line, Purpose::Change);
        if self.rng.u8(..4) == 0 {
            self.send_operator_line(&line, Purpose::Change);
        }
    }

    fn send_operator_line(&mut self, line: &str, purpose: Purpose) {
        let request = OperatorRequest::parse(line).unwrap_or_else(|| panic!("{line} is no request"));
        self.send_operator_request(request, purpose);
    }

    fn send_operator_request(&mut self, request: OperatorRequest, purpose: Purpose) {
        self.sessions += 1;
        self.operator.pending.insert(self.sessions, (purpose, self.checkers.requests.floor));
        let contact = self.rng.usize(..self.scenario.hosts);
        self.post_to_current(contact, ReplicaEvent::OperatorRequest(self.sessions, request));
    }

    /// Checks the answer to one of the operator's requests, and acts on it.
    pub fn on_operator_answer(&mut self, number: u64, answer: &OperatorAnswer) {
        let Some((purpose, floor)) = self.operator.pending.remove(&number).filter(|_| self.checkers.has_model()) else {
            return;
        };
        let (ChangeVerdict::Done(at), Some(reply)) = (answer.verdict, &answer.reply) else { return };
        self.note(|| format!("the operator hears {reply:?} as of {at}"));
        ensure!(Linearizable, at >= floor, "the operator is answered as of {at}, but {floor} was seen before");
        match purpose {
            Purpose::Change => self.check_operator_write(reply, at),
            Purpose::Erase(of) => self.erase_found(&of, reply, at),
            Purpose::Import(import) => {
                self.check_operator_write(reply, at);
                self.on_import_answer(import, reply);
            }
        }
    }

    fn check_operator_write(&mut self, reply: &OperatorReply, at: Index) {
        let result = self.checkers.model.result_at(at);
        let is_correct = match result {
            Some(EntryResult::Done(expected)) => match (expected, reply) {
                (Expected::Refused(expected), OperatorReply::Refused { code, .. }) => expected == code,
                (Expected::Counted(expected), OperatorReply::Imported(applied)) => expected == applied,
                (Expected::Erased(count), OperatorReply::Changed(line)) => *line == format!("ok|erase|{count}"),
                (Expected::Refused(_) | Expected::Counted(_), _) => false,
                _ => matches!(reply, OperatorReply::Changed(_)),
            },
            _ => false,
        };
        ensure!(ExactlyOnce, is_correct, "the operator is told {reply:?}, but entry {at} came to {result:?}");
        self.checkers.on_acknowledged(&self.hosts, at);
    }

    /// Checks the first page of a search, and erases it. The batch also names a random message, which must stay unless it belongs there.
    fn erase_found(&mut self, of: &str, reply: &OperatorReply, at: Index) {
        let mut expected = self.checkers.model.erasable(of, at);
        let mut found = Vec::new();
        if let OperatorReply::Erasable(page) = reply {
            expected.retain(|id| page.is_last || *id <= page.cursor.after.0);
            found.extend(page.ids.iter().map(|id| id.0));
        }
        ensure!(Listings, found == expected, "{found:?} are found to erase for {of} at {at}, instead of {expected:?}");
        if !self.faults_stopped {
            let room = self.draw_room();
            let ids = found.into_iter().take(100).chain([self.draw_message(&room)]).collect();
            self.send_operator_line(&format!("account|operator|erase|{of}|{}", join_ids(ids)), Purpose::Change);
        }
    }
}

fn join_ids(ids: BTreeSet<u64>) -> String {
    ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",")
}
