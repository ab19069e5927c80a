//! A second interpreter of the committed log, which shares no code with `machine` and `chat`.
//!
//! It keeps every account and message with the indexes at which it was created and deleted, so it knows what a read at any index
//! must return. Each request of a client carries its number (`m17` as a text, `a17` as an ack's key, `e17` as an erase's key,
//! `$sim$17` as a password's hash), which links each effect to its request.

mod absences;
mod activity;
mod admins;
mod alerts;
mod answers;
pub mod calendar;
mod calls;
mod chats;
mod contacts;
mod duty;
mod edits;
mod imports;
mod incidents;
mod keys;
mod later;
mod links;
mod listings;
mod look_back;
mod notices;
mod notifications;
mod operator;
mod paging;
mod people;
mod pins;
mod profiles;
mod questions;
mod reads;
mod replies;
mod retention;
mod roster;
mod shifts;
mod steps;
mod targets;
mod threads;

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use super::rooms::Rooms;
use super::tickets::{Tickets, password_fingerprint};
use super::timeline::Timeline;

pub use chats::Chat;
pub use contacts::PhonePage;
pub use duty::Hold;
use edits::Edits;
use imports::Import;
pub use incidents::{Incident, Incidents, LoggedStep, Step, Target, Timer, Transition};
use links::Link;
use notices::Loss;
pub use notices::PAGER;
pub use notifications::Notified;
pub use operator::OPERATOR;
pub use paging::OVERFLOW;
use paging::{Applying, LEADER_ENTRIES};
use plainsong_consensus::{Body, Entry, Format, Index, Mode};
use profiles::Profile;
pub use reads::Searcher;
pub use replies::Asker;
pub use steps::{Problem, Report};

/// The expected result of applying an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryResult {
    /// The entry is not a command.
    Nothing,
    /// The command is a duplicate or out of order, and has no effect.
    Skipped,
    /// The command is executed, with this outcome.
    Done(Expected),
}

/// The expected outcome of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expected {
    Created(u64),
    Deleted,
    Sent {
        id: u64,
        online: bool,
    },
    Erased(u64),
    PasswordSet,
    Ticket,
    Acked(u64),
    Marked,
    Noted,
    Joined(u64),
    Left,
    RoomSet,
    RoomEnded,
    Unfinished,
    Level(String),
    LinkCreated(u64),
    Triggered(u64, &'static str),
    Counted(u64),
    /// The numbers of a page's incidents that a tap has silenced, and that go on paging.
    Tapped(u64, u64),
    Expired {
        messages: u64,
        more: bool,
    },
    Refused(&'static str),
}

impl Expected {
    /// Returns whether the product's outcome equals this one.
    pub fn matches(&self, outcome: &chat::Outcome) -> bool {
        match (self, outcome) {
            (Expected::Created(mine), chat::Outcome::Created(id)) => *mine == id.0,
            (Expected::Deleted, chat::Outcome::Deleted) | (Expected::Marked, chat::Outcome::Marked) => true,
            (Expected::Sent { id: mine, online: here }, chat::Outcome::Sent { id, online, .. }) => {
                (*mine, *here) == (id.0, *online)
            }
            (Expected::Erased(mine), chat::Outcome::Erased(count)) => mine == count,
            (Expected::Joined(mine), chat::Outcome::Joined(members)) => mine == members,
            (Expected::Left, chat::Outcome::Left) | (Expected::Noted, chat::Outcome::Noted) => true,
            (Expected::PasswordSet, chat::Outcome::PasswordSet) | (Expected::Ticket, chat::Outcome::Ticket) => true,
            (Expected::Expired { messages: mine, more: on }, chat::Outcome::Expired { messages, more }) => {
                (*mine, *on) == (*messages, *more)
            }
            (Expected::RoomSet, chat::Outcome::RoomSet) | (Expected::RoomEnded, chat::Outcome::RoomEnded) => true,
            (Expected::Unfinished, chat::Outcome::Unfinished) => true,
            (Expected::Level(mine), chat::Outcome::Level(level)) => mine == level.as_str(),
            (Expected::LinkCreated(mine), chat::Outcome::LinkCreated(id)) => *mine == id.0,
            (Expected::Triggered(mine, word), chat::Outcome::Triggered { id, result, .. }) => {
                (*mine, *word) == (id.0, result.as_str())
            }
            (Expected::Tapped(silenced, left), chat::Outcome::Tapped { acknowledged, paging }) => {
                (silenced, left) == (acknowledged, paging)
            }
            (Expected::Counted(mine), chat::Outcome::Counted(count)) => mine == count,
            (Expected::Acked(mine), chat::Outcome::Acked(id)) => *mine == id.0,
            (Expected::Refused(code), chat::Outcome::Refused(refusal)) => refusal.code.to_string() == *code,
            _ => false,
        }
    }
}

/// A direct message in its recipient's mailbox.
#[derive(Clone, Debug)]
pub struct InboxMessage {
    pub id: u64,
    pub text: String,
    /// The sender's account.
    pub from: u64,
    /// The id at which the message was marked as delivered.
    delivered: u64,
    /// The id at which the message was erased for its recipient.
    erased: u64,
}

impl InboxMessage {
    /// Returns whether the message is neither delivered nor erased.
    pub fn is_waiting(&self) -> bool {
        self.delivered == NEVER && self.erased == NEVER
    }
}

/// A direct message in the history of its sender or recipient.
#[derive(Clone, Debug)]
pub struct HistoryMessage {
    pub id: u64,
    pub text: String,
    /// The name of the other account in the chat.
    pub with: String,
    /// The id at which the message was erased from this history.
    erased: u64,
}

/// An account, which the model keeps even after its deletion.
#[derive(Clone, Debug, Default)]
struct Account {
    name: String,
    deleted: u64,
    mail: Vec<InboxMessage>,
    past: Vec<HistoryMessage>,
    /// Each password, as the id from which it applies and the number of the request that set it.
    passwords: Vec<(u64, String)>,
    keys: HashMap<String, (String, Expected)>,
    profile: Timeline<Profile>,
}

pub(super) const NEVER: u64 = u64::MAX;
/// The number of low bits of an id that hold the log index. In primary-backup mode, the higher bits hold the view's number.
const INDEX_BITS: u32 = 40;

/// Returns the number after `letter` in a string of limits such as `m9b100`.
fn limit(stamp: &str, letter: char) -> Option<usize> {
    let digits = stamp.split_once(letter)?.1.split(|c: char| !c.is_ascii_digit()).next();
    Some(digits.and_then(|digits| digits.parse().ok()).expect("a number"))
}

/// A value, or the code of a refusal.
type OrRefused<T> = Result<T, &'static str>;

fn number(text: &str) -> u64 {
    text.parse().expect("a number")
}

/// Returns what follows `$sim$` in a password's hash.
fn tag_of(password: &str) -> &str {
    password.strip_prefix("$sim$").expect("a tag")
}

/// The origin of a proposal: its member, boot and number.
type Origin = (String, u64, u64);

/// The reference model: the accounts, rooms and messages at every committed index.
#[derive(Default)]
pub struct Model {
    results: Vec<EntryResult>,
    /// The id that each entry gives to what it creates.
    ids: Vec<u64>,
    /// The timestamp of each entry.
    times: Vec<u64>,
    /// Whether the cluster is in primary-backup mode, where the high bits of an id hold the view's number.
    has_views: bool,
    by_origin: HashMap<Origin, Index>,
    streams: BTreeMap<String, (u64, u64)>,
    living: BTreeMap<String, u64>,
    accounts: BTreeMap<u64, Account>,
    /// The deliveries that await expiry: the id of the entry, the account or room, and the first and last delivered id.
    deliveries: VecDeque<(u64, u64, u64, u64)>,
    /// Pairs of an id and the time at which it was the newest.
    dates: Vec<(u64, u64)>,
    /// To which account each message went.
    recipients: HashMap<u64, u64>,
    /// Ids that were marked as delivered since the last [`Model::take_marked`].
    marked: Vec<u64>,
    pub rooms: Rooms,
    pub tickets: Tickets,
    pub paging: Incidents,
    pub contacts: contacts::Contacts,
    keys: Vec<keys::Key>,
    /// The message to which each reply refers.
    pub originals: BTreeMap<u64, u64>,
    edits: Edits,
    following: activity::Following,
    questions: questions::Questions,
    /// How far an account has read its conversation with a name, since which id. Keyed by the first account with that name.
    reads: BTreeMap<(u64, u64), Vec<(u64, u64)>>,
    /// The number of messages that the retention has deleted.
    pub expired: u64,
    /// Messages that were removed since the last [`Model::take_expired`], and their retention in seconds.
    gone: Vec<(u64, u64)>,

    // What a team adds.
    /// Whether each message is pinned.
    pins: BTreeMap<u64, Timeline<bool>>,
    pub later: later::Later,
    pub links: Vec<Link>,
    imports: BTreeMap<String, Import>,
    /// The ids of the imported messages.
    imported: BTreeSet<u64>,
    /// The names of the accounts that the operator has closed.
    reserved_names: BTreeSet<String>,
    operator_keys: Vec<(String, Expected)>,

    // For the checkers.
    /// The commands that were not refused.
    commands: BTreeMap<Index, String>,
    /// The events that each entry must cause, as `chat|what|by|value`.
    pub notifications: BTreeMap<u64, Vec<String>>,
    /// Whether a clock may be wrong by more than the lifetime of a link or a pause.
    pub has_wrong_clocks: bool,
    /// How often each case of interest has occurred.
    pub counts: BTreeMap<&'static str, u64>,
}

impl Model {
    /// Returns the expected result of the committed entry at an index.
    pub fn result_at(&self, index: Index) -> Option<&EntryResult> {
        self.results.get(usize::try_from(index.0.checked_sub(1)?).ok()?)
    }

    /// Returns the highest id that exists after the entry at `at`.
    pub fn id_at(&self, at: Index) -> u64 {
        usize::try_from(at.0).expect("fits").checked_sub(1).map_or(0, |at| self.ids[at])
    }

    /// Returns the index of the entry that created an id.
    pub fn index_of(id: u64) -> Index {
        Index(id & ((1 << INDEX_BITS) - 1))
    }

    /// Returns the timestamp of the entry that created an id.
    pub fn time_of(&self, id: u64) -> u64 {
        self.times[Self::index_of(id).0 as usize - 1]
    }

    /// How many commands were refused with that code.
    pub fn refused_with(&self, code: &str) -> u64 {
        self.results
            .iter()
            .filter(|result| matches!(result, EntryResult::Done(Expected::Refused(why)) if *why == code))
            .count() as u64
    }

    /// Returns the commands after an index that were not refused.
    pub fn commands_after(&self, after: Index) -> impl Iterator<Item = (Index, &str)> {
        self.commands.range(after.next()..).map(|(index, command)| (*index, command.as_str()))
    }

    pub fn tally(&mut self, case: &'static str) {
        *self.counts.entry(case).or_default() += 1;
    }

    fn notify(&mut self, id: u64, event: String) {
        self.notifications.entry(id).or_default().push(event);
    }

    /// Applies the next committed entry. Returns the number of the request that took effect through it, and the entry's index.
    pub fn apply_committed(&mut self, entry: &Entry) -> Option<(usize, Index)> {
        let mut effect = None;
        if let Body::Founding(record) = &entry.body {
            self.has_views = record.mode == Mode::PrimaryBackup;
        }
        let view = if self.has_views { entry.term.0 } else { 0 };
        self.ids.push((view << INDEX_BITS) + entry.index.0);
        self.questions.has_links |= entry.body.allows().is_some_and(|format| format >= Format(21));
        self.times.push(entry.time);
        let result = match &entry.body {
            Body::Noop | Body::Founding(_) | Body::Membership(_) | Body::Allow(_) => EntryResult::Nothing,
            Body::Command(bytes) => {
                let line = std::str::from_utf8(bytes).expect("clients of this simulation send text");
                self.command(entry.index, entry.time, line, &mut effect)
            }
        };
        self.results.push(result);
        effect.map(|op| (op, entry.index))
    }

    fn command(&mut self, index: Index, time: u64, line: &str, effect: &mut Option<usize>) -> EntryResult {
        let online = line.starts_with('+');
        let (origin, command) = line[1..].split_once('|').expect("an origin and a command");
        let (origin, limits) = origin.split_once(';').unwrap_or((origin, ""));
        let mut words = origin.rsplitn(3, '.');
        let mut next = || words.next().expect("member.boot.n");
        let n = next();
        let boot = next();
        let member = words.next().expect("a member");
        let n: u64 = n.parse().expect("a number");
        let boot: u64 = boot.parse().expect("a number");
        let (last_boot, last) = self.streams.get(member).copied().unwrap_or((0, 0));
        let expected = if boot > last_boot { 1 } else { last + 1 };
        if boot < last_boot || n != expected {
            return EntryResult::Skipped;
        }
        self.streams.insert(member.to_owned(), (boot, n));
        self.by_origin.insert((member.to_owned(), boot, n), index);
        let entry = Applying { id: self.id_at(index), time, limits, origin: &format!("{member}.{boot}") };
        let expected = self.execute(entry, online, command, effect).unwrap_or_else(Expected::Refused);
        if !matches!(expected, Expected::Refused(_)) {
            self.commands.insert(index, command.to_owned());
        }
        let principal = command.split('|').next().and_then(|principal| principal.rsplit_once('#')?.1.parse().ok());
        for account in self.tickets.take_unsubscribed() {
            self.report_loss(entry, account, Loss::Device);
        }
        self.end_removed_incidents(entry, principal);
        self.review_duties(entry);
        self.tickets.record_subscriptions(entry.id);
        self.record_problems(entry.id);
        EntryResult::Done(expected)
    }

    fn execute(
        &mut self,
        entry: Applying,
        online: bool,
        command: &str,
        effect: &mut Option<usize>,
    ) -> OrRefused<Expected> {
        let Applying { id: index, limits, .. } = entry;
        let stamp = (online, limits);
        if let Some(create) = command.strip_prefix("|1|") {
            let (name, password) = create.split_once('|').expect("a name and a password");
            self.check_new_account(name, limits)?;
            *effect = tag_of(password).parse().ok();
            self.add_account(index, name, password);
            return Ok(Expected::Created(index));
        }
        if let Some(args) = command.strip_prefix("|50|") {
            return self.redeem(entry, args);
        }
        if let Some(hash) = command.strip_prefix("|first-admin|") {
            return self.offer_first_admin(entry, hash);
        }
        if let Some(marks) = command.strip_prefix("|mark|") {
            let (marks, reads) = marks.split_once('|').unwrap_or((marks, ""));
            for read in reads.split(';').filter(|read| !read.is_empty()) {
                let numbers: Vec<u64> = read.split(':').map(|number| number.parse().expect("a number")).collect();
                self.record_read(index, numbers[0], numbers[1], numbers[2]);
            }
            for mark in marks.split(';').filter(|m| !m.is_empty()) {
                let (account, ranges) = mark.split_once(':').expect("an account and ranges");
                self.mark(account.parse().expect("a number"), ranges, index - 1, (index, limits));
            }
            return Ok(Expected::Marked);
        }
        if let Some(pairs) = command.strip_prefix("|pushed|") {
            for gone in pairs.split([',', ';']).filter_map(|pair| pair.strip_suffix(":0")) {
                self.tickets.remove_subscription(gone.parse().expect("a number"));
            }
            return Ok(Expected::Noted);
        }
        if let Some(request) = command.strip_prefix("operator|") {
            return self.operator_request(entry, request);
        }
        if let Some(args) = command.strip_prefix("|phone|") {
            return self.phone_entry(entry, args);
        }
        if let Some(account) = command.strip_prefix("|tell|") {
            return Ok(self.send_from_pager(entry, number(account)));
        }
        if let Some(pairs) = command.strip_prefix("|login|") {
            self.record_logins(index, pairs);
            return Ok(Expected::Noted);
        }
        if ["|called|", "|back|", "|used|", "|forget", "|shown|", "|cleared|"]
            .iter()
            .any(|begin| command.starts_with(begin))
        {
            return Ok(Expected::Noted);
        }
        if let Some(now) = command.strip_prefix("|expire|") {
            return Ok(self.expire(index, limits, now));
        }
        let (principal, request) = command.split_once('|').expect("a principal");
        if principal.is_empty() && LEADER_ENTRIES.iter().any(|op| request.starts_with(op)) {
            return self.leader_entry(entry, request);
        }
        let (name, id) = principal.rsplit_once('#').expect("name#id");
        let id: u64 = id.parse().expect("a number");
        let exists = self.living.get(name) == Some(&id);
        // The password under which the connection logged in.
        let (mark, request) = match request.strip_prefix('?') {
            Some(marked) => marked.split_once('|').map(|(mark, request)| (Some(mark), request)).expect("a mark"),
            None => (None, request),
        };
        if exists && mark.is_some_and(|mark| mark != password_fingerprint(self.accounts[&id].passwords.last())) {
            return Err("NOT_LOGGED_IN");
        }
        // A suspension changes the password's fingerprint, too.
        if self.rooms.is_suspended(id) && (mark.is_some() || !request.starts_with("22|end|")) {
            return Err("NOT_LOGGED_IN");
        }
        if request == "4" {
            return Ok(if exists { self.delete(entry, name, id) } else { Expected::Refused("NO_SUCH_USER") });
        }
        if !exists {
            return Err("NOT_LOGGED_IN");
        }
        let (key, words) = match request.strip_prefix('@') {
            Some(keyed) => keyed.split_once('|').map(|(key, words)| (Some(key), words)).expect("a key"),
            None => (None, request),
        };
        // Skips the list of names that the text mentions.
        let words = words.strip_prefix('&').and_then(|names| names.split_once('|')).map_or(words, |(_, words)| words);
        let (on_call, words) = match words.strip_prefix('^').and_then(|people| people.split_once('|')) {
            Some((people, words)) => (Some(people), words),
            None => (None, words),
        };
        // An attached file is skipped, too.
        let words = words.strip_prefix('%').and_then(|file| file.split_once('|')).map_or(words, |(_, words)| words);
        // The ranges of an ack are no part of the request.
        let same = if words.starts_with("9|") { words.rsplit_once('|').expect("ranges").0 } else { words };
        if let Some((before, res)) = key.and_then(|k| self.accounts[&id].keys.get(k)) {
            return Ok(if before == same { res.clone() } else { Expected::Refused("KEY_REUSED") });
        }
        let res = match words.split_once('|') {
            Some(("5", send)) => self.send((index, id), stamp, send, effect),
            Some(("26", reply)) => self.reply((index, id), stamp, reply, effect),
            Some((op @ ("23" | "24" | "25"), args)) => self.edit_or_react(id, op, args),
            Some(("65", reply)) => {
                self.following.broadcasts.insert(index);
                self.reply((index, id), stamp, reply, effect)
            }
            Some((op @ ("59" | "60"), message)) => self.set_following(index, id, message, op == "59")?,
            Some(("62", ids)) => self.mark_seen(index, id, ids),
            Some(("63", args)) => self.skim(index, id, args)?,
            Some(("71", args)) => {
                self.room_of_member(id, args.split('|').next().expect("a room")).map(|_| Expected::Noted)?
            }
            Some(("76", args)) => self.set_star(index, id, args)?,
            Some(("77", args)) => self.save_for_later(entry, id, args)?,
            Some((op @ ("72" | "73"), room)) => self.set_archived(id, room, op == "72")?,
            Some(("32", message)) => self.unsend(index, id, message),
            Some(("21", room)) => self.rooms.end(index, self.owned_room(id, room)?),
            Some(("28", args)) => self.set_level(id, args)?,
            Some((op @ ("29" | "30"), name)) => self.set_blocked(index, id, name, op == "29")?,
            Some(("tidy", request)) => {
                self.unblock_deleted(index, id, request.strip_prefix("30|").expect("unblock"))?
            }
            Some(("43", args)) if let Some(args) = args.strip_prefix("picture|") => {
                self.set_picture(index, id, args)?
            }
            Some(("43", args)) => self.set_profile(index, id, args),
            Some((op @ ("44" | "45"), message)) => self.set_pinned(index, id, message, op == "44")?,
            Some(("48", args)) => self.admin_request(entry, id, args)?,
            Some(("49", link)) => self.accept_invitation(entry, id, number(link))?,
            Some(("53", args)) => self.integration_request(entry, id, args)?,
            Some(("54", args)) => self.contact_request(entry, id, args)?,
            Some(("14", room)) => self.rooms.join(index, id, room),
            Some(("15", room)) => {
                if let Some(room) = self.rooms.living(room) {
                    self.report_loss_in(entry, room, id, Loss::Membership);
                }
                self.rooms.leave(index, id, room)
            }
            Some(("monitor", args)) => self.monitor_request(entry, id, args),
            Some(("35", args)) if let Some((room, text)) = self.room_called(id, args) => {
                self.call(entry, id, room, text)?
            }
            Some((op @ ("20" | "34" | "35" | "36" | "37" | "38" | "40" | "57" | "66" | "67" | "68"), args)) => {
                self.ordered_request(entry, id, op, args, &notifications::Details::default())
            }
            Some(("8", ids)) => self.erase(index, id, key, ids, effect),
            Some(("13", hash)) => {
                *effect = tag_of(hash).parse().ok();
                self.revoke_links_of(index, id);
                self.set_password(entry, id, hash)
            }
            Some(("22", ticket)) => {
                if self.tickets.change(index, id, ticket, mark.is_some()) {
                    self.report_loss(entry, id, Loss::Ticket);
                }
                Expected::Ticket
            }
            Some(("69", args)) if let Some(ticket) = args.strip_prefix("remove|") => {
                self.tickets.sign_out_lingering(index, number(ticket));
                self.tally("lingering_sign_outs");
                Expected::Noted
            }
            Some(("69", label)) => {
                let (ticket, _) = label.split_once('|').expect("a ticket and a label");
                let exists = self.tickets.ids_at(id, index).contains(&number(ticket));
                if exists { Expected::Noted } else { Expected::Refused("FORBIDDEN") }
            }
            Some(("31", push)) if push.starts_with("key|") => Expected::Noted,
            Some(("31", push)) if self.tickets.is_valid(id, &push[..64]) => {
                self.tickets.subscribe(index, &push[..64], &push[65..]);
                Expected::Noted
            }
            Some(("31", _)) => Expected::Refused("FORBIDDEN"),
            Some(("9", ack)) => self.ack((index, limits), id, key, ack, effect),
            _ => panic!("no such command: {command}"),
        };
        if let (Some(people), Expected::Sent { .. }) = (on_call, &res) {
            self.record_on_call(index, id, people);
        }
        if let (Some(key), false) = (key, matches!(res, Expected::Refused(_) | Expected::Unfinished)) {
            let owner = self.accounts.get_mut(&id).expect("it lives");
            owner.keys.insert(key.to_owned(), (same.to_owned(), res.clone()));
        }
        Ok(res)
    }

    fn living_account(&self, name: &str) -> OrRefused<u64> {
        self.living.get(name).copied().ok_or("NO_SUCH_USER")
    }

    fn check_new_account(&self, name: &str, limits: &str) -> OrRefused<()> {
        if self.living.contains_key(name) || self.reserved_names.contains(name) {
            return Err("NAME_TAKEN");
        }
        if limit(limits, 'a').is_some_and(|max| self.living.len() >= max) { Err("FORBIDDEN") } else { Ok(()) }
    }

    fn add_account(&mut self, id: u64, name: &str, password: &str) {
        self.living.insert(name.to_owned(), id);
        self.reserved_names.remove(name);
        let passwords = vec![(id, tag_of(password).to_owned())];
        self.accounts.insert(id, Account { name: name.to_owned(), deleted: NEVER, passwords, ..Account::default() });
    }

    fn set_password(&mut self, entry: Applying, account: u64, password: &str) -> Expected {
        self.accounts.get_mut(&account).expect("it lives").passwords.push((entry.id, tag_of(password).to_owned()));
        self.tickets.revoke_all(entry.id, account);
        self.unconfirm_phones(entry, account);
        self.report_loss(entry, account, Loss::Password);
        Expected::PasswordSet
    }

    fn delete(&mut self, entry: Applying, name: &str, id: u64) -> Expected {
        let index = entry.id;
        self.revoke_links_of(index, id);
        self.revoke_used_invitations(entry, id, "was deleted");
        self.report_loss(entry, id, Loss::Membership);
        if !self.rooms.remove_account(index, id) {
            return Expected::Unfinished;
        }
        self.revoke_keys_of(entry, id);
        self.tell_of_created_keys(entry, id, "was deleted");
        self.living.remove(name);
        self.tickets.revoke_all(index, id);
        if let Some(owner) = self.accounts.get_mut(&id) {
            owner.deleted = index;
        }
        Expected::Deleted
    }

    fn send(
        &mut self,
        (index, from): (u64, u64),
        stamp: (bool, &str),
        send: &str,
        effect: &mut Option<usize>,
    ) -> Expected {
        let (online, limits) = stamp;
        let (to, text) = send.split_once('|').expect("a name and a text");
        if to.starts_with('#') {
            let has_key = self.has_key(from, to, "page") || self.has_key(from, to, "post");
            let res = self.rooms.post_message(index, from, to, text, has_key || self.paging.calls.contains_key(&index));
            let expires = limit(limits, 'r').is_some();
            if let Some(message) = self.rooms.message(index).filter(|_| expires) {
                self.deliveries.push_back((index, message.room, index, index));
            }
            return res;
        }
        let Some(recipient) = self.living.get(to).copied() else {
            return Expected::Refused("NO_SUCH_USER");
        };
        if !self.accepts_from(recipient, from) {
            return Expected::Refused("FORBIDDEN");
        }
        if self.is_full(recipient, text, limits) {
            return Expected::Refused("MAILBOX_FULL");
        }
        *effect = text.strip_prefix('m').and_then(|n| n.parse().ok());
        self.store_mail(index, from, recipient, text);
        Expected::Sent { id: index, online }
    }

    fn store_mail(&mut self, id: u64, from: u64, to: u64, text: &str) -> &mut InboxMessage {
        for (owner, other) in [(from, to), (to, from)].into_iter().skip(usize::from(from == to)) {
            let past =
                HistoryMessage { id, text: text.to_owned(), with: self.name_of(other).to_owned(), erased: NEVER };
            self.accounts.get_mut(&owner).expect("it lives").past.push(past);
        }
        self.recipients.insert(id, to);
        let mail = &mut self.accounts.get_mut(&to).expect("it lives").mail;
        mail.push(InboxMessage { id, text: text.to_owned(), from, delivered: NEVER, erased: NEVER });
        mail.last_mut().expect("it was just added")
    }

    fn erase(&mut self, index: u64, id: u64, key: Option<&str>, ids: &str, effect: &mut Option<usize>) -> Expected {
        let ids: Vec<u64> = ids.split(',').map(|id| id.parse().expect("a number")).collect();
        let owner = self.accounts.get_mut(&id).expect("it lives");
        let is_seen = |id: &u64| owner.past.iter().any(|past| past.id == *id && past.erased == NEVER);
        let in_rooms: Vec<u64> = ids.iter().copied().filter(|id| !is_seen(id)).collect();
        if let Some(code) = in_rooms.iter().find_map(|message| self.rooms.may_erase(id, *message).err()) {
            return Expected::Refused(code);
        }
        for message in in_rooms.iter() {
            self.rooms.erase(index, *message);
        }
        *effect = key.and_then(|k| k.strip_prefix('e')).and_then(|n| n.parse().ok());
        for past in owner.past.iter_mut().filter(|past| ids.contains(&past.id)) {
            past.erased = index;
        }
        for mail in owner.mail.iter_mut().filter(|mail| ids.contains(&mail.id)) {
            mail.erased = index;
        }
        Expected::Erased(ids.len() as u64)
    }

    fn ack(&mut self, at: (u64, &str), id: u64, key: Option<&str>, ack: &str, effect: &mut Option<usize>) -> Expected {
        let (until, ranges) = ack.split_once('|').expect("an id and ranges");
        let until: u64 = until.parse().expect("a number");
        *effect = key.and_then(|k| k.strip_prefix('a')).and_then(|n| n.parse().ok());
        self.mark(id, ranges, until.min(at.0 - 1), at);
        Expected::Acked(until)
    }

    fn mark(&mut self, account: u64, ranges: &str, newest: u64, (index, limits): (u64, &str)) {
        let Some(owner) = self.accounts.get_mut(&account).filter(|o| o.deleted == NEVER) else { return };
        for range in ranges.split(',').filter(|r| !r.is_empty()) {
            let (from, to) = range.split_once('-').expect("from-to");
            let from: u64 = from.parse().expect("a number");
            let to: u64 = to.parse().expect("a number");
            let ids = from..=to.min(newest);
            let waits = |m: &&mut InboxMessage| m.delivered == NEVER && m.erased == NEVER && ids.contains(&m.id);
            let before = self.marked.len();
            for mail in owner.mail.iter_mut().filter(waits) {
                mail.delivered = index;
                self.marked.push(mail.id);
            }
            let marked = &self.marked[before..];
            if !marked.is_empty() && limit(limits, 'r').is_some() {
                let ranges = owner.runs_of(marked);
                self.deliveries.extend(ranges.into_iter().map(|(from, to)| (index, account, from, to)));
            }
        }
    }
}
