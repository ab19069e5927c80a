//! The lists from which `plainsong import` learns what the cluster already has. Each is read in pages.
//!
//! A page is one line. `|` separates its cursor and its rows, and spaces separate the fields of a row.

use std::fmt;

use crate::core::archive::is_archived;
use crate::grammar::{Millis, number};
use crate::requests::rooms::archive::is_paging;
use crate::storage::{Envelope, HistoryPage, Storage};
use crate::types::{AccountId, ImportId, ImportTrace, MessageId, Name};

/// The maximum number of rows in a page, so that it fits a line of the protocol for operators.
const ROWS_MAX: usize = 160;
/// The number of letters and digits that count for a [`Fingerprint`].
const FINGERPRINT_CHARS: usize = 64;

/// A request for one page of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ImportSurvey {
    /// The list.
    pub list: SurveyList,
    /// The `next` of the previous page, or 0 for the first one.
    pub cursor: u64,
}

/// What an [`ImportSurvey`] lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SurveyList {
    /// The imports that have begun.
    Imports,
    /// All accounts and rooms, including deleted ones.
    Names,
    /// The public rooms that have no messages, and neither page nor are archived.
    EmptyRooms,
    /// The members of a room.
    Members(AccountId),
    /// The traces of an import.
    Traces(ImportId),
    /// The stored messages whose ids are above the cursor, up to this one, in the form of traces.
    Messages(MessageId),
}

/// The answer to an [`ImportSurvey`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SurveyPage {
    /// The rows, of which there may be none although the list goes on.
    pub rows: Vec<SurveyRow>,
    /// The cursor for the next page, or 0 at the end.
    pub next: u64,
}

/// One item of a [`SurveyList`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SurveyRow {
    /// An import, and the id of the last message that it stored.
    Import(ImportId, MessageId),
    /// An account or a room.
    Name(NameHolder),
    /// A member of the room.
    Member(AccountId),
    /// What a log entry has imported.
    Trace {
        /// The index of the entry.
        at: MessageId,
        /// What it has imported.
        trace: ImportTrace,
        /// The present text of a message.
        text: Fingerprint,
        /// In [`SurveyList::Messages`], how many of the directly following entries have added a reaction to the message.
        reactions: u64,
    },
}

/// An account or a room that has, or once had, a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameHolder {
    /// Its id.
    pub id: AccountId,
    /// Its name.
    pub name: Name,
    /// What has become of it.
    pub state: HolderState,
    /// An account's display name.
    pub display_name: Fingerprint,
}

/// Whether a [`NameHolder`] exists, and who can get at its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HolderState {
    /// It no longer exists.
    Deleted,
    /// It no longer exists, and its name is reserved.
    Reserved,
    /// An open room, or an account without a password.
    Open,
    /// A private room, or an active account with a password.
    Protected,
    /// A suspended account with a password.
    Suspended,
}

impl HolderState {
    const ALL: [Self; 5] = [Self::Deleted, Self::Reserved, Self::Open, Self::Protected, Self::Suspended];
}

impl NameHolder {
    /// Returns whether it was deleted.
    pub fn is_gone(&self) -> bool {
        matches!(self.state, HolderState::Deleted | HolderState::Reserved)
    }
}

/// A hash of the first words of a text, without mentions and emoji names, which imports convert differently. It is never stored. The
/// default stands for a text that is missing or has no words.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fingerprint(pub u32);

impl Fingerprint {
    /// Computes the fingerprint of a text.
    pub fn of(text: &str) -> Self {
        const FNV_PRIME: u32 = 0x0100_0193;
        let start = &text[..text.floor_char_boundary(16 * FINGERPRINT_CHARS)];
        let words = start.split_whitespace().filter(|word| !word.starts_with(['@', '#', '~', ':']));
        let letters = words.flat_map(str::chars).filter(|char| char.is_alphanumeric()).take(FINGERPRINT_CHARS);
        Self(letters.fold(0, |hash, letter| (hash ^ u32::from(letter)).wrapping_mul(FNV_PRIME)))
    }

    /// Returns whether the texts are alike, or `None` if one has no words.
    pub fn compare(self, other: Self) -> Option<bool> {
        (self.0 != 0 && other.0 != 0).then_some(self == other)
    }
}

impl ImportSurvey {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let (list, rest) = printed.split_once(' ')?;
        let [of, cursor] = numbers(&mut rest.split(' '))?;
        let list = match list {
            "imports" => SurveyList::Imports,
            "names" => SurveyList::Names,
            "empty-rooms" => SurveyList::EmptyRooms,
            "members" => SurveyList::Members(AccountId(of)),
            "traces" => SurveyList::Traces(ImportId(of)),
            "messages" => SurveyList::Messages(MessageId(of)),
            _ => return None,
        };
        Some(Self { list, cursor })
    }

    pub(crate) fn answer<S: Storage>(&self, storage: &S) -> Result<SurveyPage, S::Error> {
        let mut page = SurveyPage::default();
        match self.list {
            SurveyList::Imports => {
                for import in storage.imports()?.into_iter().filter(|import| import.0 >= self.cursor).take(ROWS_MAX) {
                    page.rows.push(SurveyRow::Import(import, storage.import_progress(import)?.1));
                    page.next = import.0.wrapping_add(1);
                }
            }
            SurveyList::Names | SurveyList::EmptyRooms => {
                for id in storage.named_ids(AccountId(self.cursor), ROWS_MAX)? {
                    if self.list == SurveyList::Names || is_empty_room(storage, id)? {
                        page.rows.extend(holder(storage, id)?.map(SurveyRow::Name));
                    }
                    page.next = id.0;
                }
            }
            SurveyList::Members(room) if storage.room(room)?.is_none() => {}
            SurveyList::Members(room) => {
                let after = if self.cursor == 0 { None } else { storage.name_of(AccountId(self.cursor))? };
                for member in storage.members(room, after.as_ref(), ROWS_MAX)? {
                    page.rows.push(SurveyRow::Member(member.account));
                    page.next = member.account.0;
                }
            }
            SurveyList::Traces(import) => {
                for (at, trace) in storage.import_traces(import, MessageId(self.cursor), ROWS_MAX)? {
                    let stored = match trace {
                        ImportTrace::Message { from, to, .. } => time_and_text(storage, Envelope { id: at, from, to })?,
                        _ => None,
                    };
                    page.rows.push(SurveyRow::Trace { at, trace, text: stored.unwrap_or_default().1, reactions: 0 });
                    page.next = at.0;
                }
            }
            SurveyList::Messages(last) => {
                let envelopes = storage.envelopes(MessageId(self.cursor), ROWS_MAX)?;
                for envelope in envelopes.into_iter().take_while(|envelope| envelope.id <= last) {
                    let Envelope { id: at, from, to } = envelope;
                    page.next = at.0;
                    if let Some((time, text)) = time_and_text(storage, envelope)? {
                        let trace = ImportTrace::Message { time, from, to };
                        page.rows.push(SurveyRow::Trace {
                            at,
                            trace,
                            text,
                            reactions: following_reactions(storage, at)?,
                        });
                    }
                }
            }
        }
        Ok(page)
    }
}

fn is_empty_room<S: Storage>(storage: &S, id: AccountId) -> Result<bool, S::Error> {
    Ok(storage.room(id)?.is_some_and(|room| room.open)
        && storage.history(id, None, HistoryPage::Before(MessageId::MAX), 1)?.is_empty()
        && !is_paging(storage, id)?
        && !is_archived(storage, id)?)
}

fn holder<S: Storage>(storage: &S, id: AccountId) -> Result<Option<NameHolder>, S::Error> {
    let Some(name) = storage.name_of(id)?.filter(|name| *name != Name::pager()) else { return Ok(None) };
    let state = if storage.account_id(&name)? != Some(id) {
        if storage.is_name_reserved(&name)? { HolderState::Reserved } else { HolderState::Deleted }
    } else if storage.account(&name)?.is_some_and(|account| account.is_program()) {
        HolderState::Reserved
    } else if let Some(room) = storage.room(id)? {
        if room.open { HolderState::Open } else { HolderState::Protected }
    } else if storage.account(&name)?.and_then(|account| account.password?.without_suspension()).is_none() {
        HolderState::Open
    } else if storage.is_suspended(id)? {
        HolderState::Suspended
    } else {
        HolderState::Protected
    };
    let display_name = storage.profile(id)?.display_name.map(|name| Fingerprint::of(name.as_str())).unwrap_or_default();
    Ok(Some(NameHolder { id, name, state, display_name }))
}

/// Reads a message, if its recipient or its sender still has it.
fn time_and_text<S: Storage>(storage: &S, envelope: Envelope) -> Result<Option<(Millis, Fingerprint)>, S::Error> {
    for mailbox in [envelope.to, envelope.from] {
        if let Some(message) = storage.message_in_mailbox(mailbox, envelope.id)? {
            return Ok(Some((message.time, Fingerprint::of(message.text.as_str()))));
        }
    }
    Ok(None)
}

fn following_reactions<S: Storage>(storage: &S, message: MessageId) -> Result<u64, S::Error> {
    let mut entries: Vec<MessageId> = storage.facts(message)?.reaction_entries().collect();
    entries.sort_unstable();
    Ok(entries.iter().zip(message.0 + 1..).take_while(|(entry, next)| entry.0 == *next).count() as u64)
}

fn numbers<'a, const COUNT: usize>(fields: &mut impl Iterator<Item = &'a str>) -> Option<[u64; COUNT]> {
    fields.take(COUNT).map(number::parse).collect::<Option<Vec<u64>>>()?.try_into().ok()
}

impl fmt::Display for ImportSurvey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (list, of) = match self.list {
            SurveyList::Imports => ("imports", 0),
            SurveyList::Names => ("names", 0),
            SurveyList::EmptyRooms => ("empty-rooms", 0),
            SurveyList::Members(room) => ("members", room.0),
            SurveyList::Traces(import) => ("traces", import.0),
            SurveyList::Messages(last) => ("messages", last.0),
        };
        write!(f, "{list} {of} {}", self.cursor)
    }
}

impl SurveyPage {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut fields = printed.split('|');
        let [next] = numbers(&mut fields)?;
        Some(Self { next, rows: fields.map(SurveyRow::parse).collect::<Option<_>>()? })
    }
}

impl fmt::Display for SurveyPage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.next)?;
        self.rows.iter().try_for_each(|row| match row {
            SurveyRow::Import(import, last) => write!(f, "|import {} {}", import.0, last.0),
            SurveyRow::Name(NameHolder { id, name, state, display_name }) => {
                write!(f, "|name {} {} {} {name}", id.0, *state as u8, display_name.0)
            }
            SurveyRow::Member(account) => write!(f, "|member {}", account.0),
            SurveyRow::Trace { at, trace, text, reactions } => {
                write!(f, "|trace {} {} {reactions}", at.0, text.0)?;
                trace.to_numbers().iter().try_for_each(|number| write!(f, " {number}"))
            }
        })
    }
}

impl SurveyRow {
    fn parse(printed: &str) -> Option<Self> {
        let mut fields = printed.splitn(5, ' ');
        match fields.next()? {
            "import" => numbers(&mut fields).map(|[import, last]| Self::Import(ImportId(import), MessageId(last))),
            "member" => numbers(&mut fields).map(|[account]| Self::Member(AccountId(account))),
            "name" => {
                let [id, state, display_name] = numbers(&mut fields)?;
                Some(Self::Name(NameHolder {
                    id: AccountId(id),
                    name: Name::either_from_log(fields.next()?).ok()?,
                    state: HolderState::ALL.into_iter().find(|known| *known as u64 == state)?,
                    display_name: Fingerprint(display_name.try_into().ok()?),
                }))
            }
            "trace" => {
                let [at, text, reactions] = numbers(&mut fields)?;
                let trace = ImportTrace::from_numbers(numbers(&mut fields.next()?.split(' '))?)?;
                Some(Self::Trace { at: MessageId(at), trace, text: Fingerprint(text.try_into().ok()?), reactions })
            }
            _ => None,
        }
    }
}
