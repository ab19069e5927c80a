//! The queries about imports: what the command asks before it begins, and which imported messages do not count as unread.

use std::fmt;

use crate::grammar::{Millis, number};
use crate::limits::QUIET_RANGES_MAX;
use crate::storage::{MailboxItem, Storage};
use crate::types::{AccountId, IdRange, ImportId, ImportProgress, ImportSettings, MessageId, Name};

/// Asks how far an import has come, and whether some names are taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportInquiry {
    /// The import whose progress is wanted.
    pub import: ImportId,
    /// The names of accounts and rooms to look up, at most [`ImportInquiry::NAMES_MAX`].
    pub names: Vec<Name>,
}

impl ImportInquiry {
    /// The maximum number of names in one inquiry.
    pub const NAMES_MAX: usize = 256;

    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut fields = printed.split('|');
        let import = ImportId::parse(fields.next()?)?;
        let names: Vec<Name> = fields.map(|name| Name::either_from_log(name).ok()).collect::<Option<_>>()?;
        (names.len() <= Self::NAMES_MAX).then_some(Self { import, names })
    }

    pub(crate) fn answer<S: Storage>(&self, storage: &S) -> Result<ImportStatus, S::Error> {
        let taken = self.names.iter().map(|name| Ok(storage.account_id(name)?.is_some()));
        Ok(ImportStatus { progress: storage.import_progress(self.import)?.0, taken: taken.collect::<Result<_, _>>()? })
    }
}

impl fmt::Display for ImportInquiry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.import)?;
        self.names.iter().try_for_each(|name| write!(f, "|{name}"))
    }
}

/// The answer to an [`ImportInquiry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportStatus {
    /// How far the import has come.
    pub progress: ImportProgress,
    /// For each name of the inquiry, whether an account or a room has it.
    pub taken: Vec<bool>,
}

impl ImportStatus {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut fields = printed.split('|');
        let mut number = || number::parse(fields.next()?);
        let progress = ImportProgress {
            applied: number()?,
            records: number()?,
            settings: ImportSettings { oldest: Millis(number()?), text_bytes: number()?, file_bytes: number()? },
        };
        Some(Self { progress, taken: fields.next()?.bytes().map(|digit| digit == b'1').collect() })
    }
}

impl fmt::Display for ImportStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ImportProgress { applied, records, settings } = self.progress;
        write!(f, "{applied}|{records}|{}|{}|{}|", settings.oldest.0, settings.text_bytes, settings.file_bytes)?;
        self.taken.iter().try_for_each(|is_taken| write!(f, "{}", u8::from(*is_taken)))
    }
}

/// The imported direct messages of an account that follow its read marks, and still do not count as unread. Most accounts have none.
/// A room has such messages if a later import has added to it, and is then its own partner.
#[derive(Default)]
pub(super) struct QuietMessages(Vec<(AccountId, IdRange)>);

impl QuietMessages {
    pub fn of<S: Storage>(storage: &S, account: AccountId) -> Result<Self, S::Error> {
        storage.quiet_ranges(account, QUIET_RANGES_MAX).map(Self)
    }

    /// Returns whether the direct message `id` was imported. `partner` is the first account that had the sender's name.
    pub fn contains(&self, partner: AccountId, id: MessageId) -> bool {
        self.range_with(partner, id).is_some()
    }

    /// Returns the ranges of such messages from `partner`.
    pub fn ranges_from(&self, partner: AccountId) -> Vec<IdRange> {
        self.0.iter().filter(|(with, _)| *with == partner).map(|(_, range)| *range).collect()
    }

    /// Returns the range of such messages that contains `id`.
    pub fn range_with(&self, partner: AccountId, id: MessageId) -> Option<IdRange> {
        self.0.iter().find(|(with, range)| *with == partner && range.contains(id)).map(|(_, range)| *range)
    }

    /// Visits the other messages of a room, or of the direct chat `with`, like [`crate::MailboxStorage::entries`]. Each range is passed in
    /// one step, however many messages it has.
    pub fn visit_others<S: Storage>(
        &self,
        storage: &S,
        (mailbox, with): (AccountId, Option<AccountId>),
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> Result<(), S::Error> {
        let mut next = Some(MessageId(u64::MAX));
        while let Some(before) = next.take() {
            storage.entries_before(mailbox, with, before, &mut |entry| {
                next = self.range_with(with.unwrap_or(mailbox), entry.id).map(|range| range.from);
                next.is_none() && visit(entry)
            })?;
        }
        Ok(())
    }
}
