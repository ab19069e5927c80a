//! Commands: checked requests that change state, in the form in which the replicated log keeps them.
//!
//! A command is printed as one line, so that the replay log reads like the protocol itself:
//!
//! ```text
//! |1|bob|$argon2id$v=19$…            create, with the hash of a password
//! bob#12|4                           delete
//! bob#12|@k1|%9f86d0… 66 image/png a.png|5|#ops|a.png     send with a file: hash, length, type and name
//! bob#12|@k1|5|alice|hi              send, under a key
//! bob#12|&oncall|^oncall>7>9|5|#ops|@oncall hi      send with mentions, while account 9 is on call in room 7
//! bob#12|8|70,77                      erase
//! bob#12|13|$argon2id$v=19$…          passwd, with the hash of the new password
//! bob#12|9|77|70-74,77-77            ack of 77, marking what this connection had been shown
//! |mark|12:70-74,77-77;31:5-5        delivered marks of many accounts, by account id
//! |login|12:1763717400125              account 12 has logged in at this time: see `notices.rs`
//! |expire|1763717400125|812           removes some messages whose retention is over: see `retention.rs`
//! |forget                             each replica rewrites its files without removed content: see `forget.rs`
//! |tell|12                            `@pager` sends account 12 what is due: see `direct_messages.rs`
//! |paged|7|12|52:52                   account 12 was paged for an incident of room 7: see `leader_entries.rs`
//! bob#12|@k2|14|#ops|alice            bob brings alice into a room; 15, 20 and 21 as they are typed
//! |mark|12:70-74|12:7:5000            the same, and how far account 12 has read chat 7
//! bob#12|22|9f86d0…                   bob has a ticket, of which this is the SHA-256; `22|end|9f86d0…` ends it
//! |50|90|zoe|$argon2id$v=19$…         zoe uses link 90: see `requests/admin`
//! |first-admin|9f86d0…                an operator creates the link for the first admin
//! operator|@k|13|bob|$argon2id$v=19$…  an operator gives bob another password; 1 makes an account, 4 closes one
//! operator|@k|4|bob|12                an operator closes bob, unless that is no longer account 12
//! operator|@k|20|#ops|owner|carol     an operator gives a room to carol
//! operator|@k|20|#ops|access|closed   a restore makes a room private again
//! operator|@k|8|52,57                 an operator erases these messages for everybody, all or none
//! operator|erase|#ops|52,53           the same for one batch of the messages of a room or an account: see `erasure.rs`
//! operator|import|9f86d0…|7|open|#ops  record 7 of an import: see `types/import.rs`
//! ```
//!
//! Values that would differ between replicas (time, hashes, folded names, who is online) are decided before a command
//! enters the log. `parse(print(c)) == c` for every command, and `parse` refuses unknown commands without a panic. A
//! name is not folded again when it is read, because the tables of another build could change it.

use std::convert::identity;
use std::fmt::{self, Write};

use super::kept::KeptEntry;
use crate::core::effect::ActivityKind;
use crate::core::message_extras::MessageExtras;
use crate::fnv::Fnv1a;
use crate::grammar::numbers::{ACK, BROADCAST, COMPANY, CREATE, DELETE, ERASE, PASSWD, REDEEM, REPLY, SEND, TICKET};
use crate::grammar::{Millis, number, split_field};
use crate::pager::{LeaderEntry, PhoneEntry};
use crate::requests::admin::redemption::Redemption;
use crate::requests::change::Change;
use crate::requests::company::entry::CompanyEntry;
use crate::requests::erasure::Erasure;
use crate::requests::operator::AccountChange;
use crate::requests::tickets::push::Pushed;
use crate::requests::tickets::shown_pushes::ShownPushes;
use crate::storage::AgreedTime;
use crate::types::import::IMPORT;
use crate::types::message::parse_ids;
use crate::types::{
    AccountId, File, IdRange, ImportRecord, Key, Mentions, MessageId, MessageIds, Name, OnCallMention,
    PasswordFingerprint, PasswordHash, Principal, ReadMark, SubscriptionId, Text, TicketHash,
};

/// Replaces the principal in an operator's command. No principal equals it, because it has no `#`.
const OPERATOR_WORD: &str = "operator";

/// The op of [`Command::Forget`].
const FORGET: &str = "forget";
/// The op of [`Command::Tell`].
const SHOWN: &str = "shown";
const CLEARED: &str = "cleared";
const TELL: &str = "tell";
/// The op of [`Command::RevokeLinks`].
const REVOKE_LINKS: &str = "revoke-links";
/// The op of [`Command::FirstAdminLink`].
const FIRST_ADMIN: &str = "first-admin";

/// The prefix of the field that holds a `PasswordFingerprint` in a printed command.
const FINGERPRINT_PREFIX: char = '?';

/// The prefix of the field that lists the names that a text mentions.
const MENTIONS: char = '&';

/// The prefix of the field that says who is on call for those names.
const ON_CALL: char = '^';

/// The prefix of the field that describes the file of a message.
const FILE: char = '%';

/// A validated request to change the state, as the replicated log stores it.
#[expect(missing_docs, reason = "the fields are those of the request; the others are described")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// `create` (op 1): creates an account.
    Create { name: Name, password: Option<PasswordHash> },
    /// `delete` (op 4): deletes the account that sent the command.
    ///
    /// A command with a `password_fingerprint` takes effect only while the account still has that password, so a connection that a password
    /// change is about to log out cannot make a lasting change. The fingerprint is `None` before log format 1.
    Delete { principal: Principal, password_fingerprint: Option<PasswordFingerprint> },
    /// `send` (op 5), `reply` (op 26) or `broadcast` (op 65): sends a message to an account or a room.
    Send { principal: Principal, key: Option<Key>, to: Name, text: Text, context: MessageExtras },
    /// `erase` (op 8): removes messages from the requesting account's own history, or from rooms.
    Erase { principal: Principal, key: Option<Key>, ids: MessageIds },
    /// `passwd` (op 13): sets a new password, if `password_fingerprint` still identifies the current one.
    Passwd { principal: Principal, password_fingerprint: Option<PasswordFingerprint>, password: PasswordHash },
    /// `ack` (op 9) with an id other than 0. `ranges` are the messages up to `id` that the connection was sent. They are not part of the
    /// digest that is stored with the idempotency key.
    Ack { principal: Principal, key: Option<Key>, id: MessageId, ranges: Vec<IdRange> },
    /// A change to a room, a message, an incident or the account's settings; see [`Change`].
    Change { principal: Principal, key: Option<Key>, change: Change },
    /// `ticket` (op 22): adds a ticket, or revokes it if `ends` is set. Only a revocation by `device|remove` has a fingerprint.
    Ticket { principal: Principal, password_fingerprint: Option<PasswordFingerprint>, ticket: TicketHash, ends: bool },
    /// `redeem` (op 50): creates an account by an invitation, or sets a password by a reset link.
    Redeem(Redemption),
    /// `company` (op 75): gives an account a pass, and may link it first.
    Company(Box<CompanyEntry>),
    /// An operator, authenticated by the cluster's secret, changes the account or room `name`. The idempotency key
    /// ensures that a repeat has no effect.
    Operator { key: Key, name: Name, change: AccountChange },
    /// An operator erases messages for everybody.
    OperatorErase(Erasure),
    /// One record of an export that an operator imports.
    Import(Box<ImportRecord>),
    /// A batch of delivery receipts that a replica collected (`marks`), and of the `read` requests of many accounts (`reads`), at most one
    /// for each account and chat. Items of deleted accounts, and read positions before the current one, have no effect.
    Mark { marks: Vec<(AccountId, Vec<IdRange>)>, reads: Vec<ReadMark> },
    /// Activity that a replica has observed for accounts, such as logins. Deleted accounts are skipped.
    ActivityRecord { activity_kind: ActivityKind, accounts: Vec<(AccountId, u64)> },
    /// Records up to which message the leader has sent Web Push notifications to each subscription.
    Pushed(Pushed),
    /// Records which messages the devices of subscriptions may show.
    ShownPushes(ShownPushes),
    /// Records what the leader's pager has done, such as paging an account.
    Paging(LeaderEntry),
    /// Records what has become of a page to a phone.
    Phone(Box<PhoneEntry>),
    /// An alert, a page or a tap that a replica has kept while it could store nothing.
    Kept(Box<KeptEntry>),
    /// `@pager` sends this account its next direct message, if one is due.
    Tell(AccountId),
    /// Tells every replica to rewrite its files without the content that was removed before this entry.
    Forget,
    /// Revokes all invitations and reset links. `plainsong recover` writes it, because their uses and revocations may have been lost.
    RevokeLinks,
    /// An operator creates the link for the first admin. This is the SHA-256 of its token.
    FirstAdminLink(TicketHash),
    /// Removes a bounded batch of messages whose retention has passed; see `retention.rs`. It carries the time at which it was proposed.
    Expire(AgreedTime),
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Send { principal, key, .. }
            | Command::Erase { principal, key, .. }
            | Command::Change { principal, key, .. }
            | Command::Ack { principal, key, .. } => {
                write!(f, "{principal}|")?;
                if let Some(key) = key {
                    write!(f, "@{key}|")?;
                }
            }
            Command::Delete { principal, password_fingerprint }
            | Command::Passwd { principal, password_fingerprint, .. }
            | Command::Ticket { principal, password_fingerprint, .. } => {
                write!(f, "{principal}|")?;
                if let Some(password_fingerprint) = password_fingerprint {
                    write!(f, "{FINGERPRINT_PREFIX}{password_fingerprint}|")?;
                }
            }
            Command::Operator { key, .. } => write!(f, "{OPERATOR_WORD}|@{key}|")?,
            Command::Import(_) => write!(f, "{OPERATOR_WORD}|")?,
            Command::OperatorErase(erasure) => {
                write!(f, "{OPERATOR_WORD}|")?;
                if let Some(key) = erasure.key() {
                    write!(f, "@{key}|")?;
                }
            }
            Command::Create { .. }
            | Command::Redeem(_)
            | Command::Company(_)
            | Command::Mark { .. }
            | Command::ActivityRecord { .. }
            | Command::Pushed(_)
            | Command::ShownPushes(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_)
            | Command::Paging(_)
            | Command::Phone(_)
            | Command::Kept(_)
            | Command::Tell(_)
            | Command::Expire(_) => {
                f.write_char('|')?;
            }
        }
        if let Command::Send { to, text, context, .. } = self {
            let MessageExtras { mentions, on_call, replies_to, is_broadcast, file } = context;
            if !mentions.is_empty() {
                write!(f, "{MENTIONS}{mentions}|")?;
            }
            if !on_call.is_empty() {
                f.write_char(ON_CALL)?;
                OnCallMention::write_list(on_call, f)?;
                f.write_char('|')?;
            }
            // The leader looks for the recipient, as in a `send`.
            if let Some(id) = replies_to {
                write_file(file.as_deref(), f)?;
                return write!(f, "{}|{to}|{id}|{text}", reply_op(*is_broadcast));
            }
        }
        self.write_request(f)?;
        if let Command::Ack { ranges, .. } = self {
            f.write_char('|')?;
            write_ranges(f, ranges)?;
        }
        Ok(())
    }
}

impl Command {
    /// Parses a command from its text form in the log. A committed line that this version cannot read has no effect, on any replica.
    pub fn parse(line: &str) -> Option<Self> {
        let (principal, request) = split_field(line)?;
        if principal.is_empty() {
            return Self::parse_without_principal(request);
        }
        let (key, request) = marked(request, '@', |key| Key::new(key).ok())?;
        if principal == OPERATOR_WORD {
            if let (None, Some((IMPORT, record))) = (&key, split_field(request)) {
                return Some(Command::Import(Box::new(ImportRecord::parse(record)?)));
            }
            if let Some(erasure) = Erasure::parse(key.as_ref(), request) {
                return Some(Command::OperatorErase(erasure));
            }
            let (name, change) = AccountChange::parse(request)?;
            return Some(Command::Operator { key: key?, name, change });
        }
        let principal = Principal::parse(principal)?;
        let (password_fingerprint, request) = marked(request, FINGERPRINT_PREFIX, PasswordFingerprint::parse)?;
        let (mentions, request) = marked(request, MENTIONS, Mentions::parse)?;
        let (on_call, request) = marked(request, ON_CALL, OnCallMention::parse_list)?;
        let (file, request) = marked(request, FILE, |file| File::parse(file).map(Box::new))?;
        let (op, args) = split_field(request).unwrap_or((request, ""));
        Some(match (op, key) {
            (DELETE, None) if request == op => Command::Delete { principal, password_fingerprint },
            (PASSWD, None) => Command::Passwd { principal, password_fingerprint, password: PasswordHash::new(args)? },
            (TICKET, None) => {
                let (ends, hash) = args.strip_prefix("end|").map_or((false, args), |hash| (true, hash));
                Command::Ticket { principal, password_fingerprint, ticket: TicketHash::parse(hash)?, ends }
            }
            _ if password_fingerprint.is_some() => return None,
            (SEND | REPLY | BROADCAST, key) => {
                let (to, text) = split_field(args)?;
                let (replies_to, text) = match op {
                    REPLY | BROADCAST => {
                        split_field(text).and_then(|(id, text)| Some((Some(MessageId(number::parse(id)?)), text)))?
                    }
                    _ => (None, text),
                };
                let to = Name::either_from_log(to).ok()?;
                let text = Text::new(text).ok()?;
                let context = MessageExtras {
                    mentions: mentions.unwrap_or_default(),
                    on_call: on_call.unwrap_or_default(),
                    replies_to,
                    is_broadcast: op == BROADCAST,
                    file,
                };
                Command::Send { principal, key, to, text, context }
            }
            _ if mentions.is_some() || on_call.is_some() || file.is_some() => return None,
            (ERASE, key) => Command::Erase { principal, key, ids: parse_ids(args)? },
            (ACK, key) => {
                let (id, ranges) = split_field(args)?;
                Command::Ack { principal, key, id: MessageId(number::parse(id)?), ranges: parse_ranges(ranges)? }
            }
            (op, key) => Command::Change { principal, key, change: Change::read(op, args)? },
        })
    }

    /// Parses a command that has no principal, such as `create`, `mark` or `expire`.
    fn parse_without_principal(request: &str) -> Option<Self> {
        match request {
            FORGET => return Some(Command::Forget),
            REVOKE_LINKS => return Some(Command::RevokeLinks),
            _ => {}
        }
        let (op, args) = split_field(request)?;
        let (first, second) = split_field(args).map_or((args, None), |(first, second)| (first, Some(second)));
        Some(match op {
            CREATE => {
                let password = match second {
                    Some(hash) => Some(PasswordHash::new(hash)?),
                    None => None,
                };
                Command::Create { name: Name::from_log(first).ok()?, password }
            }
            REDEEM => Command::Redeem(Redemption::parse(args)?),
            COMPANY => Command::Company(Box::new(CompanyEntry::parse(args)?)),
            TELL => Command::Tell(AccountId(number::parse(args)?)),
            FIRST_ADMIN => Command::FirstAdminLink(TicketHash::parse(args)?),
            "mark" => {
                Command::Mark { marks: parse_marks(first)?, reads: second.map_or(Some(Vec::new()), parse_reads)? }
            }
            "expire" => {
                Command::Expire(AgreedTime { time: Millis(number::parse(first)?), upto: number::parse(second?)? })
            }
            KeptEntry::OP => Command::Kept(Box::new(KeptEntry::parse(args)?)),
            PhoneEntry::OP => Command::Phone(Box::new(PhoneEntry::read(args)?)),
            "pushed" => Command::Pushed(Pushed(parse_pairs(args, SubscriptionId, MessageId)?)),
            SHOWN | CLEARED => {
                let pushes = parse_pairs(args, SubscriptionId, MessageId)?;
                Command::ShownPushes(ShownPushes { is_shown: op == SHOWN, pushes })
            }
            _ => match ActivityKind::from_token(op) {
                Some(activity_kind) => {
                    Command::ActivityRecord { activity_kind, accounts: parse_pairs(args, AccountId, identity)? }
                }
                None => Command::Paging(LeaderEntry::read(op, args)?),
            },
        })
    }

    /// Returns the account that must still exist when the command is applied; otherwise the command is refused like one without a login.
    /// Returns `None` for commands without a principal, and for `delete`, which has its own refusal.
    #[inline]
    pub(crate) fn principal(&self) -> Option<&Principal> {
        match self {
            Command::Send { principal, .. }
            | Command::Erase { principal, .. }
            | Command::Ack { principal, .. }
            | Command::Change { principal, .. }
            | Command::Passwd { principal, .. }
            | Command::Ticket { principal, .. } => Some(principal),
            Command::Create { .. }
            | Command::Redeem(_)
            | Command::Company(_)
            | Command::Delete { .. }
            | Command::Operator { .. }
            | Command::OperatorErase(_)
            | Command::Mark { .. }
            | Command::ActivityRecord { .. }
            | Command::Pushed(_)
            | Command::ShownPushes(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_)
            | Command::Import(_)
            | Command::Paging(_)
            | Command::Phone(_)
            | Command::Kept(_)
            | Command::Tell(_)
            | Command::Expire(_) => None,
        }
    }

    /// Returns a name for an operator to read: that of the request behind this command, `import`, or `upkeep` if no request causes it.
    pub fn name(&self) -> &'static str {
        if matches!(self, Command::Import(_)) {
            return IMPORT;
        }
        let line = match self {
            Command::Kept(kept) if let Some(command) = kept.command() => return command.name(),
            Command::Change { principal, change: Change::Monitor(monitor), .. } => {
                let change = Change::Paging(monitor.request.clone());
                Command::Change { principal: principal.clone(), key: None, change }.to_string()
            }
            _ => self.to_string(),
        };
        op_of(&line).and_then(|(_, op, _)| crate::requests::name_of(op)).unwrap_or("upkeep")
    }

    /// The idempotency key, where the command carries one.
    #[inline]
    pub fn key(&self) -> Option<&Key> {
        match self {
            Command::Send { key, .. }
            | Command::Erase { key, .. }
            | Command::Ack { key, .. }
            | Command::Change { key, .. } => key.as_ref(),
            Command::Operator { key, .. } => Some(key),
            Command::OperatorErase(erasure) => erasure.key(),
            Command::Create { .. }
            | Command::Redeem(_)
            | Command::Company(_)
            | Command::Delete { .. }
            | Command::Passwd { .. }
            | Command::Ticket { .. }
            | Command::Mark { .. }
            | Command::ActivityRecord { .. }
            | Command::Pushed(_)
            | Command::ShownPushes(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_)
            | Command::Import(_)
            | Command::Paging(_)
            | Command::Phone(_)
            | Command::Kept(_)
            | Command::Tell(_)
            | Command::Expire(_) => None,
        }
    }

    /// Returns the file that this command attaches to a message.
    pub fn file(&self) -> Option<&File> {
        match self {
            Command::Send { context, .. } => context.file.as_deref(),
            Command::Import(record) => record.step.file(),
            _ => None,
        }
    }

    /// Returns the principal and the fingerprint of the password that it must still have, if the command has such a condition.
    #[inline]
    pub fn password_fingerprint(&self) -> Option<(&Principal, PasswordFingerprint)> {
        match self {
            Command::Delete { principal, password_fingerprint }
            | Command::Passwd { principal, password_fingerprint, .. }
            | Command::Ticket { principal, password_fingerprint, .. } => {
                password_fingerprint.map(|password_fingerprint| (principal, password_fingerprint))
            }
            _ => None,
        }
    }

    /// Returns a digest of the request's type and arguments, without the account, the idempotency key and the values that the replica
    /// added. A request that repeats a key with another digest is refused with `KEY_REUSED`.
    ///
    /// It is FNV-1a with 64 bits, written out below: it is stored with each key, so it must never change. It does not resist attacks. A
    /// client that constructs a collision only confuses two requests of its own.
    pub fn request_digest(&self) -> u64 {
        let mut digest = Fnv1a::new();
        let written = match self {
            Command::Change { change: Change::Paging(request), .. } => {
                Change::Paging(request.clone().without_mentions()).write(&mut digest)
            }
            Command::Change { change: Change::Monitor(monitor), .. } => {
                Change::Paging(monitor.request.clone().without_mentions()).write(&mut digest)
            }
            _ => self.write_request(&mut digest),
        };
        written.expect("writing to a digest cannot fail");
        digest.0
    }

    /// Writes the op and its arguments as the client could have typed them.
    fn write_request(&self, out: &mut impl Write) -> fmt::Result {
        match self {
            Command::Create { name, password: None } => write!(out, "{CREATE}|{name}"),
            Command::Create { name, password: Some(hash) } => write!(out, "{CREATE}|{name}|{}", hash.as_str()),
            Command::Company(company) => write!(out, "{company}"),
            Command::Redeem(redemption) => redemption.write(out),
            Command::Delete { .. } => out.write_str(DELETE),
            Command::Send { text, context: MessageExtras { replies_to: Some(id), is_broadcast, file, .. }, .. } => {
                write_file(file.as_deref(), out)?;
                write!(out, "{}|{id}|{text}", reply_op(*is_broadcast))
            }
            Command::Send { to, text, context, .. } => {
                write_file(context.file.as_deref(), out)?;
                write!(out, "{SEND}|{to}|{text}")
            }
            Command::Erase { ids, .. } => write!(out, "{ERASE}|{ids}"),
            Command::Passwd { password, .. } => write!(out, "{PASSWD}|{}", password.as_str()),
            Command::Ack { id, .. } => write!(out, "{ACK}|{id}"),
            Command::Ticket { ticket, ends, .. } => write!(out, "{TICKET}|{}{ticket}", if *ends { "end|" } else { "" }),
            Command::Operator { name, change, .. } => change.write(name, out),
            Command::OperatorErase(erasure) => erasure.write(out),
            Command::Mark { marks, reads } => {
                out.write_str("mark|")?;
                for (at, (account, ranges)) in marks.iter().enumerate() {
                    write!(out, "{}{account}:", if at == 0 { "" } else { ";" })?;
                    write_ranges(out, ranges)?;
                }
                for (at, ReadMark { account, chat, up_to }) in reads.iter().enumerate() {
                    write!(out, "{}{account}:{chat}:{up_to}", if at == 0 { "|" } else { ";" })?;
                }
                Ok(())
            }
            Command::Change { change, .. } => change.write(out),
            Command::ActivityRecord { activity_kind, accounts } => {
                write_pairs(out, activity_kind.as_str(), accounts, |(id, value)| (id.0, *value))
            }
            Command::Pushed(pushed) => write_pairs(out, "pushed", &pushed.0, |(id, message)| (id.0, message.0)),
            Command::ShownPushes(ShownPushes { is_shown, pushes }) => {
                write_pairs(out, if *is_shown { SHOWN } else { CLEARED }, pushes, |(id, message)| (id.0, message.0))
            }
            Command::Paging(record) => record.write(out),
            Command::Phone(record) => record.write(out),
            Command::Kept(kept) => write!(out, "{}|{kept}", KeptEntry::OP),
            Command::Tell(account) => write!(out, "{TELL}|{account}"),
            Command::Forget => out.write_str(FORGET),
            Command::RevokeLinks => out.write_str(REVOKE_LINKS),
            Command::FirstAdminLink(hash) => write!(out, "{FIRST_ADMIN}|{hash}"),
            Command::Import(record) => write!(out, "{IMPORT}|{record}"),
            Command::Expire(AgreedTime { time, upto }) => write!(out, "expire|{}|{upto}", time.0),
        }
    }
}

/// Parses an optional first field that begins with `mark`, and returns it with the remaining text. Returns `None` if the field is present
/// but malformed.
fn marked<T>(request: &str, mark: char, read: impl FnOnce(&str) -> Option<T>) -> Option<(Option<T>, &str)> {
    let Some(marked) = request.strip_prefix(mark) else { return Some((None, request)) };
    let (field, rest) = split_field(marked)?;
    Some((Some(read(field)?), rest))
}

fn reply_op(is_broadcast: bool) -> &'static str {
    if is_broadcast { BROADCAST } else { REPLY }
}

fn write_file(file: Option<&File>, out: &mut impl Write) -> fmt::Result {
    file.map_or(Ok(()), |file| write!(out, "{FILE}{file}|"))
}

/// Splits a printed command into whether it has a principal, its op, and its arguments, without validating them.
#[inline]
pub(crate) fn op_of(command_line: &str) -> Option<(bool, &str, &str)> {
    let (principal, mut request) = split_field(command_line)?;
    while request.starts_with(['@', FINGERPRINT_PREFIX, MENTIONS, ON_CALL, FILE]) {
        (_, request) = split_field(request)?;
    }
    let (op, args) = split_field(request).unwrap_or((request, ""));
    Some((!principal.is_empty(), op, args))
}

/// Returns the recipient of a direct message, given the command's text form, so that the leader can record in the log entry whether the
/// recipient is online. Returns `None` for every other command.
#[inline]
pub fn recipient(command_line: &str) -> Option<&str> {
    match op_of(command_line)? {
        (true, SEND | REPLY | BROADCAST, args) => {
            split_field(args).map(|(to, _text)| to).filter(|to| !to.starts_with('#'))
        }
        _ => None,
    }
}

fn write_ranges(out: &mut impl Write, ranges: &[IdRange]) -> fmt::Result {
    for (at, range) in ranges.iter().enumerate() {
        write!(out, "{}{}-{}", if at == 0 { "" } else { "," }, range.from, range.to)?;
    }
    Ok(())
}

fn parse_ranges(words: &str) -> Option<Vec<IdRange>> {
    let range = |word: &str| {
        let (from, to) = word.split_once('-')?;
        Some(IdRange { from: MessageId(number::parse(from)?), to: MessageId(number::parse(to)?) })
    };
    if words.is_empty() { Some(Vec::new()) } else { words.split(',').map(range).collect() }
}

fn write_pairs<T>(out: &mut impl Write, word: &str, pairs: &[T], numbers: fn(&T) -> (u64, u64)) -> fmt::Result {
    write!(out, "{word}|")?;
    let mut pairs = pairs.iter().map(numbers).enumerate();
    pairs.try_for_each(|(at, (id, value))| write!(out, "{}{id}:{value}", if at == 0 { "" } else { "," }))
}

fn parse_pairs<A, B>(words: &str, first: fn(u64) -> A, second: fn(u64) -> B) -> Option<Vec<(A, B)>> {
    let pair = |(id, value)| Some((first(number::parse(id)?), second(number::parse(value)?)));
    words.split(',').map(|word| pair(word.split_once(':')?)).collect()
}

fn parse_marks(words: &str) -> Option<Vec<(AccountId, Vec<IdRange>)>> {
    let mark = |word: &str| {
        let (account, ranges) = word.split_once(':')?;
        Some((AccountId(number::parse(account)?), parse_ranges(ranges)?))
    };
    if words.is_empty() { Some(Vec::new()) } else { words.split(';').map(mark).collect() }
}

fn parse_reads(words: &str) -> Option<Vec<ReadMark>> {
    let mark = |word: &str| {
        let mut numbers = word.split(':').map(number::parse);
        let mut number = || numbers.next().flatten();
        let mark = ReadMark { account: AccountId(number()?), chat: AccountId(number()?), up_to: MessageId(number()?) };
        numbers.next().is_none().then_some(mark)
    };
    words.split(';').map(mark).collect()
}

#[cfg(test)]
mod tests;
