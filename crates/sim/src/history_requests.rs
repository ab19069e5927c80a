//! Client requests about stored data: reading the history, erasing messages and changing the password.

use chat::{
    AccountId, Answer, Command, HistoryLines, HistoryPage, Key, MessageId, MessageIds, PasswordHash, Principal, reads,
};
use plainsong_consensus::Index;
use plainsong_replica::session::messages::SessionOp;

use super::checkers::{HistoryMessage, Invariant, ensure, fail};
use super::clients::{ALL, KeyedOp, KeyedRequest, Kind, name};
use super::world::World;

/// The maximum number of messages in a small page. It is low, so that histories have several pages.
const PAGE_MAX: usize = 12;
/// The byte limit that some history requests use.
const PAGE_BYTES: usize = 150;

impl World {
    pub fn read_history(&mut self, client: usize, account: AccountId) {
        let with = self.rng.bool().then(|| name(self.random_name()));
        let seen = self.clients[client].seen.clone();
        let somewhere = MessageId(if seen.is_empty() { 0 } else { seen[self.rng.usize(0..seen.len())] });
        let page = match self.rng.u8(0..4) {
            0 => HistoryPage::Before(somewhere),
            1 => HistoryPage::After(somewhere),
            2 => HistoryPage::After(MessageId(0)),
            _ => HistoryPage::Before(MessageId(u64::MAX)),
        };
        let limit = if self.rng.bool() { ALL } else { self.rng.usize(1..PAGE_MAX) };
        let bytes_max = if self.rng.bool() { usize::MAX } else { PAGE_BYTES };
        let kind = Kind::History { account, with: with.clone(), page, limit };
        self.submit(
            client,
            vec![(
                SessionOp::Read(reads::ReadHistory { account, with, page: page.into(), limit, bytes_max }.into()),
                kind,
            )],
        );
    }

    /// Erases some messages that the client has seen, and sometimes one that may not exist.
    pub fn erase(&mut self, client: usize, principal: Principal) {
        let count = self.rng.usize(1..4);
        let seen = &self.clients[client].seen;
        let mut ids: Vec<MessageId> = seen.iter().rev().take(count).copied().map(MessageId).collect();
        if ids.is_empty() {
            self.read_history(client, principal.id);
            return;
        }
        if self.rng.u8(0..10) == 0 {
            ids.push(MessageId(self.rng.u64(0..200)));
        }
        let ids = MessageIds::new(ids).expect("at least one");
        let op = self.checkers.requests.register();
        self.erase_keyed(client, KeyedRequest { op, principal, operation: KeyedOp::Erase(ids) });
    }

    /// Sends or retries an `erase` with an idempotency key.
    pub fn erase_keyed(&mut self, client: usize, keyed: KeyedRequest) {
        let KeyedOp::Erase(ids) = &keyed.operation else { panic!("it is an erase") };
        let op = keyed.op;
        let ids = ids.clone();
        let principal = keyed.principal.clone();
        self.checkers.requests.attempt(op);
        let key = Some(Key::new(&format!("e{op}")).expect("a good key"));
        self.submit(
            client,
            vec![(SessionOp::Write(Command::Erase { principal, key, ids }), Kind::Erase { op, keyed })],
        );
    }

    pub fn change_password(&mut self, client: usize, principal: Principal) {
        let op = self.checkers.requests.register();
        self.checkers.requests.attempt(op);
        let password = PasswordHash::new(&format!("$sim${op}")).expect("short");
        self.submit(
            client,
            vec![(
                SessionOp::Write(Command::Passwd { principal, password_fingerprint: None, password }),
                Kind::Passwd { op },
            )],
        );
    }

    /// Checks that a page of history matches the model at the index at which it was read.
    pub fn check_history(&mut self, client: usize, kind: Kind, answer: Answer, at: Index) {
        let (
            Kind::History { account, with, page, limit },
            Answer::ReadHistory(Some(HistoryLines { messages, rest, .. })),
        ) = (kind, answer)
        else {
            fail(Invariant::Mailbox, "a history is answered with something else");
        };
        let with = with.as_ref().map(|name| name.as_str());
        let past: Vec<&HistoryMessage> =
            self.checkers.model.past(account.0, at).filter(|p| with.is_none_or(|w| w == p.with)).collect();
        let wanted = match page {
            HistoryPage::Before(id) => {
                let older = &past[..past.partition_point(|p| p.id < id.0)];
                &older[older.len().saturating_sub(limit)..]
            }
            HistoryPage::After(id) => {
                let newer = &past[past.partition_point(|p| p.id <= id.0)..];
                &newer[..newer.len().min(limit)]
            }
        };
        let actual: Vec<u64> = messages.iter().map(|m| m.id).chain(rest.iter().copied()).map(|id| id.0).collect();
        let expected: Vec<u64> = wanted.iter().map(|p| p.id).collect();
        ensure!(
            Linearizable,
            actual == expected,
            "{account} with {with:?}, {page:?}: {actual:?} at {at}, and it is {expected:?}"
        );
        for (message, past) in messages.iter().zip(wanted) {
            let line = String::from_utf8_lossy(&message.line);
            let ends = line.ends_with(&format!("|{}\n", past.text)) && line.starts_with(&format!("past|{}|", past.id));
            ensure!(Mailbox, ends, "{line:?} stands for {past:?}");
        }
        self.clients[client].seen = actual;
    }
}
