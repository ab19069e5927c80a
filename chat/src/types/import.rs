//! The records into which `plainsong import` turns an export, and their form in the log.
//!
//! ```text
//! operator|import|<import>|1|begin|5234|0|8192|10485760            the number of records, and the settings
//! operator|import|<import>|2|account|bob|active|new|$argon2id$…     or `suspended`, or `merge`
//! operator|import|<import>|2|account|bob|active|new|Bob Ek|$argon2id$…   the same with a display name
//! operator|import|<import>|3|room|#ops|the topic                   private, and without members
//! operator|import|<import>|4|message|bob|#ops|<time>|<thread>|<replies to>|<edited>|<file>|the text
//! operator|import|<import>|5|react|bob|#ops|👍                     to the message before it
//! operator|import|<import>|6|member|#ops|bob                       the first one owns the room
//! operator|import|<import>|7|open|#ops
//! operator|import|<import>|8|clean                                 drops some of the ids that the import has remembered
//! ```
//!
//! Log format 16 adds these steps, with which one import builds on another:
//!
//! ```text
//! begin-traced|5234|0|8192|10485760
//! identify|bob|<origin>|<id, if an earlier import created it>      followed by `|bot` for a bot
//! thread|<thread>|#ops|<id of its first message>
//! ```
//!
//! Log format 18 adds `archived-room` and `broadcast`, which have the fields of `room` and `message`.

use std::fmt;

use super::{AccountId, DisplayName, File, ImportOrigin, MessageId, Name, PasswordHash, Reaction, Text};
use crate::grammar::{Millis, number, split_field};
use crate::limits::{IMPORT_CLEAN_IDS_MAX, TOPIC_BYTES_MAX};

/// A hash of an export and of the names chosen for it. It identifies an import when the command is repeated. It covers the content and not
/// the ZIP, because people unpack an export and zip it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImportId(pub u64);

impl ImportId {
    /// Parses the 16 hexadecimal digits that `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_printed = printed.len() == 16 && printed.bytes().all(is_digit);
        u64::from_str_radix(printed, 16).ok().filter(|_| is_printed).map(Self)
    }
}

impl fmt::Display for ImportId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The limits under which an export was turned into records. The state keeps them, so that a later run numbers its records in the same way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportSettings {
    /// Messages from before this time are left out.
    pub oldest: Millis,
    /// The maximum length of a message text in bytes. Longer texts are split.
    pub text_bytes: u64,
    /// The maximum size of an attached file in bytes. Larger files are left out.
    pub file_bytes: u64,
}

/// How far an import has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportProgress {
    /// The number of the last record that was applied, or 0 if the import has not begun.
    pub applied: u64,
    /// The number of all records of the import.
    pub records: u64,
    /// The limits of the run that began the import.
    pub settings: ImportSettings,
}

/// One numbered step of an import. It is applied only directly after the record with the previous number, so that an interrupted import can
/// resume without duplicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportRecord {
    /// The import to which the record belongs.
    pub import: ImportId,
    /// The record's position in the import, counted from 1.
    pub number: u64,
    /// The change that the record makes.
    pub step: ImportStep,
}

/// The change that one record of an import makes. A name means the account or room that this import created or merged under that name.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportStep {
    /// Begins an import of this many `records`.
    Begin { records: u64, settings: ImportSettings },
    /// Like `Begin`, for an import whose records each leave an [`ImportTrace`](crate::ImportTrace).
    BeginTraced { records: u64, settings: ImportSettings },
    /// Records the `origin` of an account or a room, and whether it `is_bot`. With `earlier`, the name stands for that existing one.
    Identify { name: Name, origin: ImportOrigin, earlier: Option<AccountId>, is_bot: bool },
    /// Lets the number `thread` stand for a `message` of an earlier import, if the account or room `to` still has it.
    Thread { thread: u64, to: Name, message: MessageId },
    /// Creates an account. If the name is taken, `may_merge` says whether to use the existing account, unchanged, or to refuse.
    /// A `display_name` requires log format 15.
    Account {
        name: Name,
        is_suspended: bool,
        may_merge: bool,
        display_name: Option<DisplayName>,
        password: PasswordHash,
    },
    /// Creates a private room without members.
    Room { name: Name, topic: Option<Text>, is_archived: bool },
    /// Stores a message as delivered and read.
    Message(Box<ImportedMessage>),
    /// Adds the reaction of the account `by` to the last imported message, whose recipient is `to`.
    React { by: Name, to: Name, reaction: Reaction },
    /// Adds a member to a room. The first member owns the room.
    Member { room: Name, account: Name },
    /// Lets anybody join the room.
    Open(Name),
    /// Deletes up to [`IMPORT_CLEAN_IDS_MAX`] of the temporary mappings from names
    /// and thread numbers to ids, which the import has stored for its later records.
    Clean,
}

/// A message from an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportedMessage {
    /// The author, who need not be a member of the room.
    pub from: Name,
    /// The account or room that received the message.
    pub to: Name,
    /// When the message was originally sent.
    pub time: Millis,
    /// The number by which later records of the import refer to this message, if it has replies.
    pub thread: Option<u64>,
    /// The `thread` number of the message to which this one replies.
    pub replies_to: Option<u64>,
    /// Whether this reply is also meant for the whole room.
    pub is_broadcast: bool,
    /// When the message was last edited.
    pub edited: Option<Millis>,
    /// The attached file.
    pub file: Option<File>,
    /// The text.
    pub text: Text,
}

/// The op of an import's records in the log.
pub(crate) const IMPORT: &str = "import";
/// The printed states of an account, indexed by whether it is suspended.
const STATES: [&str; 2] = ["active", "suspended"];
/// The printed choices for a name that is taken, indexed by whether to merge.
const ORIGINS: [&str; 2] = ["new", "merge"];

impl ImportRecord {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let [import, number, step] = fields(printed)?;
        Some(Self { import: ImportId::parse(import)?, number: number::parse(number)?, step: ImportStep::parse(step)? })
    }
}

impl fmt::Display for ImportRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}|{}|{}", self.import, self.number, self.step)
    }
}

impl ImportStep {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        if printed == "clean" {
            return Some(Self::Clean);
        }
        let account = |word| Name::from_log(word).ok();
        let room = |word| Name::either_from_log(word).ok().filter(Name::is_room);
        let flag = |words: [&str; 2], word| words.iter().position(|known| *known == word).map(|at| at == 1);
        let (kind, args) = split_field(printed)?;
        Some(match kind {
            "begin" | "begin-traced" => {
                let [records, oldest, text_bytes, file_bytes] = fields(args)?.map(number::parse);
                let settings =
                    ImportSettings { oldest: Millis(oldest?), text_bytes: text_bytes?, file_bytes: file_bytes? };
                let records = records?;
                if kind == "begin" {
                    Self::Begin { records, settings }
                } else {
                    Self::BeginTraced { records, settings }
                }
            }
            "identify" => {
                let of_bot = args.strip_suffix("|bot");
                let [name, origin, earlier] = fields(of_bot.unwrap_or(args))?;
                Self::Identify {
                    is_bot: of_bot.is_some(),
                    name: Name::either_from_log(name).ok()?,
                    origin: ImportOrigin(number::parse(origin)?),
                    earlier: optional(earlier, number::parse)?.map(AccountId),
                }
            }
            "thread" => {
                let [thread, to, message] = fields(args)?;
                Self::Thread {
                    thread: number::parse(thread)?,
                    to: Name::either_from_log(to).ok()?,
                    message: MessageId(number::parse(message)?),
                }
            }
            "account" => {
                let [name, state, origin, rest] = fields(args)?;
                let (display_name, password) = match rest.rsplit_once('|') {
                    Some((display_name, password)) => (Some(DisplayName::parse(display_name)?), password),
                    None => (None, rest),
                };
                Self::Account {
                    display_name,
                    name: account(name)?,
                    is_suspended: flag(STATES, state)?,
                    may_merge: flag(ORIGINS, origin)?,
                    password: PasswordHash::new(password).filter(|hash| !hash.is_suspended())?,
                }
            }
            "room" | "archived-room" => {
                let [name, topic] = fields(args).filter(|[_, topic]| topic.len() <= TOPIC_BYTES_MAX)?;
                Self::Room {
                    name: room(name)?,
                    topic: optional(topic, |topic| Text::new(topic).ok())?,
                    is_archived: kind != "room",
                }
            }
            "message" | "broadcast" => Self::Message(Box::new(ImportedMessage::parse(args, kind == "broadcast")?)),
            "react" => {
                let [by, to, reaction] = fields(args)?;
                let reaction = Reaction::new(reaction).ok()?;
                Self::React { by: account(by)?, to: Name::either_from_log(to).ok()?, reaction }
            }
            "member" => {
                let [name, member] = fields(args)?;
                Self::Member { room: room(name)?, account: account(member)? }
            }
            "open" => Self::Open(room(args)?),
            _ => return None,
        })
    }

    /// Returns the file that this step attaches to a message.
    pub fn file(&self) -> Option<&File> {
        if let Self::Message(message) = self { message.file.as_ref() } else { None }
    }

    /// Returns whether this step requires log format 16.
    pub fn needs_traces(&self) -> bool {
        matches!(self, Self::BeginTraced { .. } | Self::Identify { .. } | Self::Thread { .. })
    }

    /// Returns an estimate of the rows that this step reads or writes.
    pub fn rows(&self) -> u32 {
        match self {
            Self::Clean => IMPORT_CLEAN_IDS_MAX as u32,
            // Every member gets an event.
            Self::Member { .. } => 50,
            _ => 2,
        }
    }

    /// Returns whether this step names the account or room `name`.
    pub fn concerns(&self, name: &Name) -> bool {
        match self {
            Self::Begin { .. } | Self::BeginTraced { .. } | Self::Clean => false,
            Self::Identify { name: one, .. } | Self::Thread { to: one, .. } => one == name,
            Self::Account { name: one, .. } | Self::Room { name: one, .. } | Self::Open(one) => one == name,
            Self::Message(message) => message.from == *name || message.to == *name,
            Self::React { by: one, to: other, .. } | Self::Member { room: one, account: other } => {
                one == name || other == name
            }
        }
    }
}

impl fmt::Display for ImportStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Begin { records, settings } | Self::BeginTraced { records, settings } => {
                let ImportSettings { oldest, text_bytes, file_bytes } = settings;
                let kind = if self.needs_traces() { "begin-traced" } else { "begin" };
                write!(f, "{kind}|{records}|{}|{text_bytes}|{file_bytes}", oldest.0)
            }
            Self::Identify { name, origin, earlier, is_bot } => {
                let mark = if *is_bot { "|bot" } else { "" };
                write!(f, "identify|{name}|{}|{}{mark}", origin.0, OrEmpty(&earlier.map(|id| id.0)))
            }
            Self::Thread { thread, to, message } => write!(f, "thread|{thread}|{to}|{}", message.0),
            Self::Account { name, is_suspended, may_merge, display_name, password } => {
                let state = STATES[usize::from(*is_suspended)];
                let origin = ORIGINS[usize::from(*may_merge)];
                write!(f, "account|{name}|{state}|{origin}|")?;
                if let Some(display_name) = display_name {
                    write!(f, "{display_name}|")?;
                }
                f.write_str(password.as_str())
            }
            Self::Room { name, topic, is_archived } => {
                let kind = if *is_archived { "archived-room" } else { "room" };
                write!(f, "{kind}|{name}|{}", OrEmpty(topic))
            }
            Self::Message(message) => {
                let ImportedMessage { from, to, time, thread, replies_to, is_broadcast, edited, file, text } =
                    &**message;
                let kind = if *is_broadcast { "broadcast" } else { "message" };
                write!(f, "{kind}|{from}|{to}|{time}|{}|{}|", OrEmpty(thread), OrEmpty(replies_to))?;
                write!(f, "{}|{}|{text}", OrEmpty(edited), OrEmpty(file))
            }
            Self::React { by, to, reaction } => write!(f, "react|{by}|{to}|{reaction}"),
            Self::Member { room, account } => write!(f, "member|{room}|{account}"),
            Self::Open(room) => write!(f, "open|{room}"),
            Self::Clean => f.write_str("clean"),
        }
    }
}

impl ImportedMessage {
    fn parse(printed: &str, is_broadcast: bool) -> Option<Self> {
        let [from, to, time, thread, replies_to, edited, file, text] = fields(printed)?;
        Some(Self {
            from: Name::from_log(from).ok()?,
            to: Name::either_from_log(to).ok()?,
            time: Millis::parse(time)?,
            thread: optional(thread, number::parse)?,
            replies_to: optional(replies_to, number::parse)?,
            is_broadcast,
            edited: optional(edited, Millis::parse)?,
            file: optional(file, File::parse)?,
            text: Text::new(text).ok()?,
        })
    }
}

/// Splits a line into exactly `COUNT` fields. The last one may contain `|`.
fn fields<const COUNT: usize>(mut line: &str) -> Option<[&str; COUNT]> {
    let mut fields = [""; COUNT];
    for field in &mut fields[..COUNT - 1] {
        (*field, line) = split_field(line)?;
    }
    fields[COUNT - 1] = line;
    Some(fields)
}

/// Parses a field that may be empty. The outer `None` means that it is malformed.
fn optional<T>(field: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<Option<T>> {
    if field.is_empty() { Some(None) } else { parse(field).map(Some) }
}

/// Prints a missing value as an empty field.
struct OrEmpty<'a, T>(&'a Option<T>);

impl<T: fmt::Display> fmt::Display for OrEmpty<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.as_ref().map_or(Ok(()), |value| value.fmt(f))
    }
}
