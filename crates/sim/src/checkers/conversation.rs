//! Checks what a connection receives, line by line, and which messages are marked as delivered.
//!
//! The rules are those of docs/reference/protocol.md:
//! - each request has one final line, in order, with its data directly before it;
//! - a connection receives only messages of its account, each pushed once, in the order of ids;
//! - a `deliver` shows everything that was acknowledged to any client before, and marks it when it is answered;
//! - a message is marked only after the client's kernel has acknowledged it, or, in manual mode, after the client's `ack`.
//!
//! Holds: A message is shown once on a connection.
//! Holds: A message counts as delivered only after the recipient's kernel has acknowledged it.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use chat::requests::data_lines;
use plainsong_consensus::Index;

use super::changes::check_change;
use super::listings::check_listing;
use super::model::{Asker, Chat, OVERFLOW, calendar};
use super::paging::check_incident_list;
use super::revocations::ConnectionTickets;
use super::{Invariant, Model, Paging, ensure, fail};
use crate::world::Time;

/// The first fields of the data lines that are compared with the model.
const PREDICTED_LINES: &str = "override_voided reach_tested \
    activity alert callers card card_snooze chat contact device group hold hours hours_for incident \
    incident_event incident_summary integration later link maintenance member oncall override past person picture picture_part profile \
    reach reading reset room rotation service shift star status then thread traits turns unmatched user version";

/// Stands for the recipient of messages after a login whose name has belonged to several accounts meanwhile.
const UNKNOWN_ACCOUNT: u64 = 0;

/// The arguments that select a form of a request, which is counted on its own.
const FORMS: [&str; 25] = [
    "setup",
    "status",
    "qr",
    "reading",
    "readings",
    "ntfy",
    "pushover",
    "remove",
    "confirm",
    "test",
    "tested",
    "create",
    "revoke",
    "hours",
    "hours_for",
    "then",
    "callers",
    "resolved",
    "timeline",
    "cards",
    "flaps",
    "seen",
    "newcomers",
    "welcome",
    "accept",
];

/// A request line that a terminal has typed.
#[derive(Clone, Debug)]
pub struct TypedRequest {
    /// The text of the request.
    pub line: String,
    /// The newest entry that was acknowledged to any client before the request.
    pub floor: Index,
    pub at: Time,
}

impl TypedRequest {
    fn key(&self) -> Option<&str> {
        Some(self.line.strip_prefix('@')?.split_once('|')?.0)
    }

    /// Returns the name of the request, and that of its form if it has one.
    fn forms(&self) -> Vec<String> {
        let op = self.words()[0];
        let word = self.line.split('|').skip(1).find(|word| FORMS.contains(word));
        let form = word.or(self.line.contains(',').then_some("several"));
        form.map(|form| format!("{op}_{form}")).into_iter().chain([op.to_owned()]).collect()
    }

    fn words(&self) -> Vec<&str> {
        let line =
            self.line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')).map_or(&self.line[..], |it| it.1);
        let line = line.strip_prefix("monitor|").and_then(|rest| rest.splitn(4, '|').last()).unwrap_or(line);
        let line = line.strip_prefix("hook|").unwrap_or(line);
        let line = line.strip_prefix("new|").unwrap_or(line);
        let line = line.strip_prefix("keyed|").unwrap_or(line);
        let line = line.strip_prefix("severity=").and_then(|rest| rest.split_once('|')).map_or(line, |(_, rest)| rest);
        let line = line.strip_prefix("arrival=").and_then(|rest| rest.split_once('|')).map_or(line, |(_, rest)| rest);
        let line = line.strip_prefix("alerts=").and_then(|rest| rest.split_once('|')).map_or(line, |(_, rest)| rest);
        line.splitn(3, '|').collect()
    }
}

/// The account of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Principal {
    Nobody,
    Account(u64),
    /// The connection uses one of several accounts that had the same name.
    Unsure,
}

/// How the messages that the connection receives are marked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Automatic,
    Manual,
    /// An `ack` was refused, and it is unknown whether the mode had already changed.
    Unsure,
}

/// The checker for one connection. It matches the received lines with the typed requests and the model.
#[derive(Debug)]
pub struct Conversation {
    number: u64,
    /// Whether this is a session of the web port, which receives no messages.
    pub is_monitor: bool,
    /// The ways to page that the replica has in its config.
    channels: Vec<&'static str>,
    greeted: bool,
    asked: VecDeque<TypedRequest>,
    pub principal: Principal,
    /// Whether the last `create` or `login` was refused.
    login_failed: bool,
    /// The last `login` was with a ticket.
    by_ticket: bool,
    tickets: ConnectionTickets,
    mode: Mode,
    /// The newest push, by account.
    pushed: BTreeMap<u64, u64>,
    /// The account and id of every message that the connection has received.
    shown: BTreeSet<(u64, u64)>,
    /// The messages since the last final line. It is not yet known whether they are pushes or the output of a `deliver`.
    unclassified: Vec<(u64, u64)>,
    /// The newest id of a message that this connection has sent.
    sent: u64,
    /// The newest direct message that the connection has received.
    pub newest: u64,
    /// The room and id of the last room message that the connection received.
    pub newest_room_message: Option<(u64, u64)>,
    /// The ids of the messages that this connection sent and got acknowledged.
    own: BTreeSet<u64>,
    /// The texts of this connection's triggers and failed heartbeats. Their answers do not always name the message that they store.
    alerts: BTreeSet<String>,
    /// The rooms that the account has left, each with the highest id that existed before.
    left: BTreeMap<String, u64>,
    /// The newest id at the last login. All newer messages must be pushed.
    since: u64,
    /// The data lines of the answer that is being received.
    data: Vec<String>,
    /// The newest read mark that the connection has received, by chat.
    marks: BTreeMap<String, u64>,
    is_closed: bool,
}

/// The outcomes of sending one text.
#[derive(Clone, Copy, Debug, Default)]
struct Sent {
    granted: Option<u64>,
    attempts: u32,
    /// An attempt ended without a certain answer, or has not ended.
    open: bool,
}

/// Tracks sends, deliveries and acknowledgements across all connections.
#[derive(Debug, Default)]
pub struct DeliveryTracker {
    /// The messages that a recipient's kernel acknowledged while its connection was not in manual mode.
    acknowledged: HashSet<u64>,
    /// The connections, by number, that each message was written to.
    written: HashMap<u64, Vec<u64>>,
    /// The highest id that each connection has acknowledged with `ack`.
    acked_to: HashMap<u64, u64>,
    sent: HashMap<String, Sent>,
    /// What the last `deliver` printed.
    delivered: Vec<u64>,
    pub shown: u64,
    /// How often each kind of request was answered with `ok`.
    pub succeeded: BTreeMap<String, u64>,
}

impl DeliveryTracker {
    /// Checks that a message that was marked as delivered had reached its recipient. This applies only to the accounts of
    /// terminals.
    pub fn check_mark(&self, model: &Model, id: u64) {
        let Some((account, _)) = model.mail(id).filter(|_| !model.is_imported(id)) else { return };
        let name = model.name_of(account);
        let acked = |number: &u64| self.acked_to.get(number).is_some_and(|to| *to >= id);
        let is_correct =
            self.acknowledged.contains(&id) || self.written.get(&id).is_some_and(|all| all.iter().any(acked));
        ensure!(Delivery, !name.starts_with('p') || is_correct, "{id}, to {name}, is marked, and nobody has it");
    }

    /// Records an attempt to send a text.
    pub fn record_send(&mut self, text: &str) {
        let sent = self.sent.entry(text.to_owned()).or_default();
        sent.open = true;
        sent.attempts += 1;
    }

    /// Records the messages in the output that a replica has written to a connection.
    pub fn record_output(&mut self, connection: u64, output: &[u8]) {
        for line in output.split(|byte| *byte == b'\n').filter(|line| line.starts_with(b"msg|")) {
            let id = std::str::from_utf8(line).ok().and_then(|line| line.split('|').nth(1)?.parse().ok());
            self.written.entry(id.expect("an id")).or_default().push(connection);
        }
    }

    /// Takes the ids that the last answered `deliver` printed.
    pub fn take_delivered(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.delivered)
    }

    /// Checks at the end of a run that each text is stored at most once: exactly once if it was acknowledged, and never if it was
    /// refused.
    pub fn close(&self, model: &Model) {
        let mut found: HashMap<&str, Vec<u64>> = HashMap::new();
        let in_rooms = model.rooms.all().map(|message| (&message.text[..], message.id));
        for (text, id) in model.all_mail().map(|mail| (&mail.text[..], mail.id)).chain(in_rooms) {
            found.entry(text).or_default().push(id);
        }
        for (text, sent) in &self.sent {
            let ids = found.get(&text[..]).cloned().unwrap_or_default();
            ensure!(ExactlyOnce, ids.len() <= 1, "{text} is there as {ids:?}");
            ensure!(ExactlyOnce, sent.granted.is_none_or(|id| ids == [id]), "{text} is {sent:?}, and there as {ids:?}");
            let refused = sent.granted.is_none() && !sent.open;
            ensure!(Refusals, !refused || ids.is_empty(), "{text} was refused, and is there as {ids:?}");
        }
    }
}

/// Returns whether a ticket was valid for the named account at some time since the request, and whether it was valid all that time.
fn ticket_validity(model: &Model, name: &str, ticket: &str, asked: &TypedRequest, committed: Index) -> (bool, bool) {
    let accounts = model.accounts_between(name, asked.floor, committed);
    model.tickets.validity(&accounts, ticket, (model.id_at(asked.floor), model.id_at(committed)))
}

impl Conversation {
    /// Creates the checker for the connection with this number.
    pub fn new(number: u64, is_monitor: bool, channels: Vec<&'static str>) -> Self {
        Self {
            number,
            is_monitor,
            channels,
            greeted: false,
            asked: VecDeque::new(),
            principal: Principal::Nobody,
            login_failed: false,
            by_ticket: false,
            tickets: ConnectionTickets::default(),
            mode: Mode::Automatic,
            pushed: BTreeMap::new(),
            shown: BTreeSet::new(),
            unclassified: Vec::new(),
            sent: 0,
            newest: 0,
            newest_room_message: None,
            own: BTreeSet::new(),
            alerts: BTreeSet::new(),
            left: BTreeMap::new(),
            since: 0,
            data: Vec::new(),
            marks: BTreeMap::new(),
            is_closed: false,
        }
    }

    /// Records a line that the terminal has typed.
    pub fn on_request(&mut self, asked: TypedRequest, deliveries: &mut DeliveryTracker) {
        self.tickets.on_request(&asked.words());
        match asked.words()[..] {
            ["send" | "reply" | "broadcast", _, text] => deliveries.record_send(text),
            ["trigger", _, rest] => self.alerts.extend(rest.rsplit('|').next().map(str::to_owned)),
            ["heartbeat", _, rest] => {
                let failure = rest.split_once("|fail|");
                self.alerts.extend(failure.map(|(job, text)| format!("heartbeat {job} failed: {text}")));
            }
            ["ack", id, ..] => {
                let to = deliveries.acked_to.entry(self.number).or_default();
                *to = (*to).max(id.parse().expect("a number"));
            }
            _ => {}
        }
        self.asked.push_back(asked);
    }

    /// Returns the number of unanswered requests.
    pub fn pending_count(&self) -> usize {
        self.asked.len()
    }

    /// Checks a line that the terminal's kernel has received. Returns the index of the entry that the line acknowledges, if any.
    pub fn on_line(
        &mut self,
        line: &str,
        (model, paging): (&Model, &Paging),
        committed: Index,
        deliveries: &mut DeliveryTracker,
    ) -> Option<Index> {
        ensure!(Order, !self.is_closed, "after the end comes {line:?}");
        if !self.greeted {
            self.greeted = true;
            ensure!(Order, line.starts_with("hello|1|"), "the first line is {line:?}");
            return None;
        }
        if let ["msg" | "past", id, ..] = line.splitn(3, '|').collect::<Vec<_>>()[..] {
            self.tickets.check_message(id.parse().expect("an id"), line, model);
        }
        match line.split('|').next().unwrap_or_default() {
            "msg" => self.on_message(line, model, deliveries),
            "note" => {
                if line.starts_with("note|EVENTS_MISSED|") {
                    self.marks.clear();
                }
                if line.starts_with("note|LOGGED_OUT|") {
                    let stays = |account| {
                        !model.is_deleted(account)
                            && !model.has_new_password(account)
                            && !self.tickets.explains_logout(model)
                            && !model.rooms.was_suspended(account, 0..u64::MAX)
                    };
                    let is_right = !matches!(self.principal, Principal::Account(account) if stays(account));
                    ensure!(
                        Delivery,
                        is_right,
                        "{:?} lives, has its first password and its ticket, and is logged out",
                        self.principal
                    );
                    self.settle_pushes(model);
                    self.principal = Principal::Nobody;
                }
            }
            "event" => self.on_event(line, model, committed),
            "bye" => self.is_closed = true,
            word if matches!(word, "ok" | "err" | "retry") || word.starts_with('@') => {
                return self.on_final_line(line, (model, paging), committed, deliveries);
            }
            word => self.on_data_line(word, line),
        }
        None
    }

    /// Checks that the request declares such a line, and keeps it if the model predicts it.
    fn on_data_line(&mut self, word: &str, line: &str) {
        // The web port's own requests, such as `calendar`, are not ops.
        let declares =
            |asked: &TypedRequest| data_lines(asked.words()[0]).map_or(self.is_monitor, |lines| lines.contains(&word));
        ensure!(Order, self.asked.front().is_some_and(declares), "{:?} is answered with {line:?}", self.asked.front());
        if PREDICTED_LINES.split_whitespace().any(|predicted| predicted == word) {
            self.data.push(line.to_owned());
        }
    }

    /// Returns whether the request that is being answered may show the facts of a room's messages without a membership.
    fn is_reading_public_room(&self, room: &str, model: &Model, committed: Index) -> bool {
        self.asked.front().is_some_and(|asked| {
            let is_public = |at| model.rooms.named_at(room, at).is_some_and(|id| model.rooms.is_open(id, at));
            let mut moments = (asked.floor.0..=committed.0).map(|index| model.id_at(Index(index)));
            matches!(asked.words()[0], "thread" | "toplevel" | "find") && moments.any(is_public)
        })
    }

    /// Checks an `event` line, which must concern a room that the account has joined or is reading, or a read mark from another device.
    fn on_event(&mut self, line: &str, model: &Model, committed: Index) {
        let Principal::Account(account) = self.principal else { return };
        let fields: Vec<&str> = line.splitn(6, '|').collect();
        let &["event", chat, _time, what, _by, value] = &fields[..] else {
            fail(Invariant::Rooms, format!("{line:?}"))
        };
        let is_correct = !chat.starts_with('#')
            || model.rooms.was_in(account, chat)
            || self.is_reading_public_room(chat, model, committed);
        ensure!(Rooms, is_correct, "{account} was never in {chat}, and hears {line:?}");
        if let ("edited", Some((id, text))) = (what, value.split_once('|')) {
            let is_correct = model.has_had_text(id.parse().expect("an id"), text);
            ensure!(Rooms, is_correct, "{line:?} never had this text");
        }
        if let "reacted" | "unreacted" = what {
            let count = value.rsplit('|').next().and_then(|count| count.parse::<usize>().ok()).expect("a count");
            ensure!(Rooms, count <= model.reaction_count_max(), "{line:?} counts accounts twice");
        }
        if what == "read" {
            let mark: u64 = value.parse().expect("an id");
            let before = self.marks.insert(chat.to_owned(), mark);
            ensure!(Rooms, before < Some(mark), "the mark of {account} moves back from {before:?}: {line:?}");
        } else if what == "left" || what == "joined" {
            // The member may be this account, whose read mark then starts over.
            self.marks.remove(chat);
        }
    }

    /// Checks a `msg` line.
    fn on_message(&mut self, line: &str, model: &Model, deliveries: &mut DeliveryTracker) {
        let fields: Vec<&str> = line.splitn(6, '|').collect();
        let &["msg", id, _from, _to, _time, text] = &fields[..] else { fail(Invariant::Delivery, format!("{line:?}")) };
        let id: u64 = id.parse().expect("an id");
        let (account, principal) = match self.principal {
            Principal::Nobody => fail(Invariant::Delivery, format!("{line:?}, and the connection is not logged in")),
            Principal::Account(account) => (account, Some(account)),
            Principal::Unsure => (UNKNOWN_ACCOUNT, None),
        };
        let Some((_, is_marked)) = model.visible_message(id, principal) else {
            let invariant = if model.rooms.message(id).is_some() { Invariant::Rooms } else { Invariant::Delivery };
            fail(invariant, format!("{line:?} is not for {:?}", self.principal));
        };
        ensure!(Delivery, model.has_had_text(id, text), "{line:?} never had this text");
        if let Some(message) = model.rooms.message(id)
            && let Some(left) = self.left.get(model.rooms.name(message.room))
        {
            let is_back = principal.is_none_or(|account| model.rooms.joined_since(account, message, *left));
            ensure!(Rooms, is_back, "{line:?} comes after the answer to who left");
        }
        self.unclassified.push((account, id));
        if let Some(message) = model.rooms.message(id) {
            self.newest_room_message = Some((message.room, id));
        } else {
            self.newest = self.newest.max(id);
        }
        deliveries.shown += 1;
        if self.mode != Mode::Manual && is_marked {
            deliveries.acknowledged.insert(id);
        }
    }

    /// Checks that the connection has received or sent every message in the account's rooms between the previous push and `id`.
    fn check_no_gap(&self, account: u64, id: u64, model: &Model) {
        let after = self.pushed.get(&account).copied().unwrap_or(0).max(self.since);
        // What came before a `deliver` that was refused was shown, though it does not count as the newest push.
        let has = |id: u64| self.needs_no_push(id, model) || self.shown.contains(&(account, id));
        let missed = model.rooms.between(account, after, id).find(|message| !has(message.id));
        ensure!(Rooms, missed.is_none(), "{missed:?} is not pushed to {account} before {id}");
    }

    /// Treats the unclassified messages as pushes, and checks that each came once and in order.
    fn settle_pushes(&mut self, model: &Model) {
        for (account, id) in std::mem::take(&mut self.unclassified) {
            self.check_no_gap(account, id, model);
            let before = self.pushed.insert(account, id);
            ensure!(Delivery, before.is_none_or(|before| before < id), "{id} is pushed after {before:?}");
            ensure!(Delivery, self.shown.insert((account, id)), "{id} is pushed, and was shown before");
        }
    }

    /// Accepts the unclassified messages in any order. After a refused `deliver`, they may be pushes or part of its output.
    fn forget_order(&mut self) {
        self.shown.extend(std::mem::take(&mut self.unclassified));
    }

    /// Returns the first message since the login that this connection should have received and has not.
    pub fn first_missing(&self, model: &Model, committed: Index) -> Option<u64> {
        let Principal::Account(account) = self.principal else { return None };
        if model.is_deleted(account) || self.is_monitor {
            return None;
        }
        let has = |id: &u64| {
            self.needs_no_push(*id, model) || self.shown.contains(&(account, *id)) || self.is_unclassified(*id)
        };
        let in_rooms = model.rooms.between(account, self.since, u64::MAX).map(|message| message.id);
        let direct = model.past(account, committed).map(|past| past.id).filter(|id| *id > self.since);
        in_rooms.chain(direct).find(|id| !has(id))
    }

    /// Returns whether a message is not pushed, because it was imported, or a request of this connection may have stored it.
    fn needs_no_push(&self, id: u64, model: &Model) -> bool {
        self.own.contains(&id)
            || model.is_imported(id)
            || model
                .rooms
                .message(id)
                .is_some_and(|message| self.alerts.contains(message.text.trim_start_matches(OVERFLOW)))
    }

    fn is_unclassified(&self, id: u64) -> bool {
        self.unclassified.iter().any(|(_, unclassified)| *unclassified == id)
    }

    /// Checks the final line of the oldest pending request. Returns the index of the entry that it acknowledges, if any.
    fn on_final_line(
        &mut self,
        line: &str,
        (model, paging): (&Model, &Paging),
        committed: Index,
        deliveries: &mut DeliveryTracker,
    ) -> Option<Index> {
        let Some(asked) = self.asked.pop_front() else {
            fail(Invariant::Order, format!("nothing was asked, and answered with {line:?}"));
        };
        let (key, answer) = match line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')) {
            Some((key, answer)) => (Some(key), answer),
            None => (None, line),
        };
        ensure!(Order, asked.key() == key, "{asked:?} is answered with {line:?}");
        let mut words = answer.splitn(4, '|');
        let first = words.next().unwrap_or_default();
        let second = words.next().unwrap_or_default();
        let rest: Vec<&str> = words.collect();
        let request = asked.words();
        self.tickets.on_reply(&request, answer, model);
        if first == "ok" {
            for form in asked.forms() {
                *deliveries.succeeded.entry(form).or_default() += 1;
            }
        }
        if (first, second, request[0]) == ("ok", "deliver", "deliver") {
            self.on_deliver_done(&asked, &rest, model, deliveries);
            return None;
        }
        if request[0] == "deliver" {
            self.forget_order();
        }
        self.settle_pushes(model);
        self.check_listing(&asked, answer, (model, paging), committed);
        let changed_at = if first == "ok" { check_change(model, &asked, answer) } else { None };
        match (first, second, &request[..]) {
            ("ok", "sent" | "queued", ["send", to, text]) => {
                return Some(self.on_sent(to, text, &rest, model, deliveries));
            }
            ("ok", "sent" | "queued", ["reply" | "broadcast", _, text]) => {
                return Some(self.on_sent(rest[0], text, &rest, model, deliveries));
            }
            ("err" | "retry", code, ["send" | "reply" | "broadcast", _, text]) => {
                let sent = deliveries.sent.get_mut(*text).expect("it was typed");
                // With a key, the outcome of an earlier attempt may stay unknown forever.
                sent.open = code == "UNKNOWN" || asked.key().is_some();
            }
            ("ok", "chats", ["chats"]) => self.check_chats(&asked, model, committed),
            ("ok", "login", ["login", name, password]) => {
                self.by_ticket = password.starts_with("ticket-");
                if self.by_ticket {
                    let (ever, _) = ticket_validity(model, name, password, &asked, committed);
                    ensure!(Linearizable, ever, "{name} is logged in to with {password}, which was not valid");
                }
                self.on_login(name, &rest, &asked, model, committed);
            }
            ("err", "WRONG_PASSWORD", ["login", name, ticket]) if ticket.starts_with("ticket-") => {
                let (_, always) = ticket_validity(model, name, ticket, &asked, committed);
                ensure!(Linearizable, !always, "{name} is refused with {ticket}, which was valid all the time");
                self.principal = Principal::Nobody;
                self.login_failed = true;
            }
            ("ok", "delete" | "passwd", _)
            | ("ok", "admin", [_, "invite" | "reset" | "welcome", ..])
            | ("ok", "contact", [_, "ntfy" | "pushover" | "remove" | "confirm" | "qr", ..])
                if self.by_ticket =>
            {
                fail(Invariant::Refusals, format!("{asked:?} is done for a ticket"));
            }
            ("ok", "integration", [_, _, args]) if args.starts_with("create|") => {
                ensure!(Refusals, !self.by_ticket, "{asked:?} is done for a ticket")
            }
            ("ok", "key", ["key", ..]) => {
                let key = asked.line.rsplit('|').next().and_then(|secret| model.key_of(secret));
                self.set_principal(Vec::from_iter(key.map(|key| key.program)));
            }
            ("ok", "history", ["history", room]) if room.starts_with('#') => {
                self.check_room_history(room, &asked, model, committed);
            }
            ("ok", "incidents", ["incidents", room]) => {
                check_incident_list(model, room, &self.answer_ids(), asked.floor..=committed);
            }
            ("ok", "find", ["find", words]) => self.check_find(words, &asked, model, committed),
            ("ok", "read", ["read", chat, id]) => self.check_read_mark(chat, id, &rest, &asked, model, committed),
            ("ok", "join" | "leave", [op, room]) => {
                self.marks.remove(*room);
                if *op == "leave" {
                    self.left.insert((*room).to_owned(), model.id_at(asked.floor));
                }
            }
            ("ok", "login", ["redeem", ..]) => {
                self.by_ticket = false;
                self.on_login(rest[0], &rest, &asked, model, committed);
            }
            ("ok", "create", ["create" | "redeem", ..]) => {
                let name = rest[0];
                ensure!(Order, asked.line.contains(&format!("|{name}|")), "{asked:?} is answered with {line:?}");
                self.by_ticket = false;
                let found = model.accounts_between(name, asked.floor, committed);
                ensure!(Linearizable, !found.is_empty(), "{name} is created, and nobody committed it");
                self.set_principal(found);
                self.since = model.id_at(committed);
            }
            ("ok", "logout", ["logout"]) | ("ok", "delete", ["delete"]) => self.principal = Principal::Nobody,
            ("ok", "ack", ["ack", ..]) => self.mode = Mode::Manual,
            ("retry", _, ["ack", ..]) => self.mode = Mode::Manual,
            ("err", _, ["ack", ..]) if self.mode == Mode::Automatic => self.mode = Mode::Unsure,
            ("ok", word, [op, ..]) => ensure!(Order, word == *op, "{asked:?} is answered with {line:?}"),
            ("err" | "retry", _, ["login" | "create" | "redeem", ..]) => {
                self.principal = Principal::Nobody;
                self.login_failed = true;
            }
            ("err" | "retry", ..) => {}
            _ => fail(Invariant::Order, format!("{asked:?} is answered with {line:?}")),
        }
        self.data.clear();
        changed_at
    }

    fn check_listing(&self, asked: &TypedRequest, answer: &str, (model, paging): (&Model, &Paging), committed: Index) {
        let account = match self.principal {
            Principal::Account(account) if !model.is_deleted(account) => account,
            Principal::Nobody if asked.line.starts_with("key|") => 0,
            _ if asked.line.starts_with("link|") => 0,
            _ => return,
        };
        let lines = [&self.data[..], &[answer.to_owned()]].concat();
        let actual = match answer.splitn(3, '|').collect::<Vec<_>>()[..] {
            ["ok", ..] => Ok(&lines[..]),
            ["err", code, ..] if code != "NOT_LOGGED_IN" => Err(code),
            _ => return,
        };
        let first_shift = lines
            .iter()
            .find_map(|line| line.strip_prefix("shift|")?.split('|').nth(1))
            .map_or(0, calendar::parse_time);
        let asker = Asker {
            account,
            by_ticket: self.by_ticket,
            channels: &self.channels,
            clocks: paging.clocks_since(asked.at),
            first_shift,
        };
        check_listing(model, &asker, &asked.line, actual, asked.floor.0..=committed.0);
    }

    fn on_sent(
        &mut self,
        to: &str,
        text: &str,
        rest: &[&str],
        model: &Model,
        deliveries: &mut DeliveryTracker,
    ) -> Index {
        ensure!(Refusals, !self.login_failed, "{text:?} is sent after a login that failed");
        let id: u64 = rest.last().and_then(|rest| rest.split('|').next()?.parse().ok()).expect("an id");
        let is_correct = match model.rooms.message(id) {
            Some(message) => message.text == text && model.rooms.name(message.room) == to,
            None => model.mail(id).is_some_and(|(account, mail)| mail.text == text && model.name_of(account) == to),
        };
        ensure!(ExactlyOnce, is_correct, "{text:?} to {to} is acknowledged as {id}, which is {:?}", model.mail(id));
        let sent = deliveries.sent.get_mut(text).expect("it was typed");
        let again = sent.granted.replace(id);
        ensure!(ExactlyOnce, again.is_none_or(|first| first == id), "{text:?} is {again:?}, and {id}");
        // A repeat under a key gets its first id again.
        ensure!(Order, again.is_some() || sent.open, "{text:?} is acknowledged unasked");
        if sent.attempts == 1
            && let Principal::Account(account) = self.principal
        {
            let newest = self.pushed.get(&account).copied().unwrap_or(0);
            ensure!(Order, newest <= id, "{newest} is pushed, and then {text:?} is answered with {id}");
            let is_to_me = model.name_of(account) == to;
            let is_shown = self.shown.contains(&(account, id));
            ensure!(Delivery, is_to_me || !is_shown, "{id} is pushed to the connection that sent it");
        }
        self.sent = self.sent.max(id);
        self.own.insert(id);
        Model::index_of(id)
    }

    fn on_login(&mut self, name: &str, rest: &[&str], asked: &TypedRequest, model: &Model, committed: Index) {
        let found = model.accounts_between(name, asked.floor, committed);
        ensure!(Linearizable, !found.is_empty(), "{name} is logged in to, and did not live");
        let waiting: usize = rest.last().and_then(|count| count.parse().ok()).expect("a count");
        if let [account] = found[..]
            && !self.is_monitor
        {
            let ever = model.undelivered_counts(account, asked.floor, committed).contains(&waiting);
            ensure!(
                Linearizable,
                ever,
                "{name} is told of {waiting} messages, from {} to {committed} never",
                asked.floor
            );
        }
        if self.principal != Principal::Account(found[0]) {
            self.since = model.id_at(committed);
        }
        self.set_principal(found);
    }

    /// Checks that the answer to `chats` was correct at some moment since the request.
    fn check_chats(&mut self, asked: &TypedRequest, model: &Model, committed: Index) {
        let Principal::Account(account) = self.principal else { return };
        let chat = |line: &String| {
            let fields: Vec<&str> = line.split('|').collect();
            let number = |at: usize| fields[at].parse().expect("a number");
            Chat { newest: number(2), name: fields[1].to_owned(), read: number(4), unread: number(5) }
        };
        let actual: Vec<Chat> = self.data.iter().map(chat).collect();
        let was = |index| model.chats(account, Index(index)) == actual;
        ensure!(
            Rooms,
            (asked.floor.0..=committed.0).rev().any(was),
            "{account} is told {actual:?}, which was never so from {} to {committed}: {:?}",
            asked.floor,
            model.chats(account, committed)
        );
    }

    /// The ids of the messages in an answer.
    fn answer_ids(&self) -> Vec<u64> {
        let id = |line: &String| line.split('|').nth(1).and_then(|id| id.parse().ok()).expect("an id");
        self.data.iter().map(id).collect()
    }

    /// Checks that a search by sender returned that sender's newest messages as of some moment since the request.
    fn check_find(&self, words: &str, asked: &TypedRequest, model: &Model, committed: Index) {
        let (Principal::Account(account), Some((scope, from))) = (self.principal, words.split_once("from:")) else {
            return;
        };
        let searcher = super::model::Searcher { account, in_all_rooms: scope == "in:all " };
        let actual = self.answer_ids();
        let found = |at| model.search_results(searcher, from, Index(at), (asked.floor, &actual));
        // A search takes the newest 50. It is read in parts, so it leaves out a message that is erased meanwhile, or whose room the
        // account leaves meanwhile, even if it joins again.
        let last = found(committed.0);
        let interrupted = model.in_rooms_left_between(searcher, asked.floor, committed);
        let is_required = |id: &u64| last.contains(id) && !interrupted.contains(id);
        let was = |at| {
            let all = found(at);
            let left: Vec<u64> = all.iter().copied().filter(|id| actual.contains(id) || is_required(id)).collect();
            let older = left.len().saturating_sub(actual.len());
            let is_cut_rightly = older == 0 || all.iter().filter(|id| **id > left[older - 1]).count() >= 50;
            actual.len() <= 50 && left.ends_with(&actual) && is_cut_rightly
        };
        ensure!(
            Linearizable,
            (asked.floor.0..=committed.0).rev().any(was),
            "{account} never had just {actual:?} of {from}: first {:?}, and then {last:?}",
            found(asked.floor.0)
        );
    }

    /// Checks that `history` returned a room's newest messages as of some moment since the request.
    fn check_room_history(&self, room: &str, asked: &TypedRequest, model: &Model, committed: Index) {
        let actual = self.answer_ids();
        let was = |index| {
            let newest = model.rooms.past(room, model.id_at(Index(index))).rev().map(|message| message.id).take(20);
            newest.eq(actual.iter().rev().copied())
        };
        ensure!(Rooms, (asked.floor.0..=committed.0).rev().any(was), "the past of {room} was never {actual:?}");
    }

    /// Checks that `read` returned the current read mark, which never moves back.
    fn check_read_mark(
        &self,
        chat: &str,
        id: &str,
        rest: &[&str],
        asked: &TypedRequest,
        model: &Model,
        committed: Index,
    ) {
        let Principal::Account(account) = self.principal else { return };
        let actual: u64 = rest.last().and_then(|id| id.parse().ok()).expect("an id");
        let wanted: u64 = id.parse::<u64>().expect("a number").min(model.id_at(asked.floor));
        let mark = |at| model.read_mark(account, chat, at);
        if let (Some((stay, before)), Some((same, now))) = (mark(asked.floor), mark(committed))
            && stay == same
        {
            ensure!(
                Rooms,
                before.max(wanted) <= actual,
                "{chat} was read up to {before}, {id} is asked, and {actual} stands"
            );
            ensure!(Rooms, actual <= now, "{account} has read {chat} up to {now}, and is told {actual}");
        }
    }

    fn set_principal(&mut self, found: Vec<u64>) {
        self.login_failed = false;
        self.left = BTreeMap::new();
        self.marks = BTreeMap::new();
        self.principal = match found[..] {
            [account] => Principal::Account(account),
            _ => Principal::Unsure,
        };
    }

    fn on_deliver_done(
        &mut self,
        asked: &TypedRequest,
        rest: &[&str],
        model: &Model,
        deliveries: &mut DeliveryTracker,
    ) {
        let numbers: Vec<usize> = rest.iter().filter_map(|number| number.parse().ok()).collect();
        let &[count, left] = &numbers[..] else { fail(Invariant::Order, format!("{rest:?} are no counts")) };
        ensure!(Order, count <= self.unclassified.len(), "{count} were delivered, and {:?} came", self.unclassified);
        let data = self.unclassified.split_off(self.unclassified.len() - count);
        self.settle_pushes(model);
        ensure!(Delivery, data.is_sorted_by(|one, next| one < next), "{data:?} are delivered in this order");
        deliveries.delivered = data.iter().map(|(_, id)| *id).collect();
        for (account, id) in data {
            let new = self.shown.insert((account, id));
            ensure!(Delivery, new || self.mode != Mode::Automatic, "{id} is delivered, and was shown before");
            let waits = model.mail(id).is_some_and(|(_, mail)| mail.is_waiting()) && !model.is_deleted(account);
            ensure!(Delivery, !waits || self.mode != Mode::Automatic, "{id} is delivered, and not marked");
        }
        let Principal::Account(account) = self.principal else { return };
        if left == 0 && asked.words().len() == 1 && !model.is_deleted(account) {
            let was_shown = |id| [account, UNKNOWN_ACCOUNT].iter().any(|to| self.shown.contains(&(*to, id)));
            let missing = |mail: &&super::model::InboxMessage| mail.is_waiting() && !was_shown(mail.id);
            let missed = model.received(account, asked.floor).find(missing);
            ensure!(
                Delivery,
                missed.is_none(),
                "{missed:?} waits for {account}, and this connection is told of nothing more"
            );
        }
    }
}
