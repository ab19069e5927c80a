//! The queries about imports: what the command asks before it begins, and which imported messages do not count as unread.

use std::fmt;

use crate::grammar::number;
use crate::limits::QUIET_RANGES_MAX;
use crate::{AccountId, IdRange, ImportId, ImportProgress, ImportSettings, MessageId, Millis, Name, Storage};

/// An operator's query for the progress of a chat history import, and for whether some account or room names are taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportInquiry {
    /// The import whose progress is wanted.
    pub import: ImportId,
    /// The names of accounts and rooms to look up, at most [`ImportInquiry::NAMES_MAX`].
    pub names: Vec<Name>,
}

impl ImportInquiry {
    /// The maximum number of account and room names for which an import of chat history can ask in one query whether
    /// they are taken.
    pub const NAMES_MAX: usize = 256;

    /// Parses an operator's query about a chat history import (the import's id, and the names to check for being taken)
    /// from the text that its `Display` implementation prints. Returns `None` if it is malformed.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut fields = printed.split('|');
        let import = ImportId::parse(fields.next()?)?;
        let names: Vec<Name> = fields.map(|name| Name::either_from_log(name).ok()).collect::<Option<_>>()?;
        (names.len() <= Self::NAMES_MAX).then_some(Self { import, names })
    }

    pub(super) fn answer<S: Storage>(&self, storage: &S) -> Result<ImportStatus, S::Error> {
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

/// The answer to an [`ImportInquiry`]: the progress of an import, and which of the requested names are taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportStatus {
    /// How far the import has come.
    pub progress: ImportProgress,
    /// For each name of the inquiry, whether an account or a room has it.
    pub taken: Vec<bool>,
}

impl ImportStatus {
    /// Parses the status of a chat history import (its progress, and which of the requested names are taken) from the
    /// text that its `Display` implementation prints. Returns `None` if it is malformed.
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
pub(super) struct QuietMessages(Vec<(AccountId, IdRange)>);

impl QuietMessages {
    pub fn of<S: Storage>(storage: &S, account: AccountId) -> Result<Self, S::Error> {
        storage.quiet_ranges(account, QUIET_RANGES_MAX).map(Self)
    }

    /// Returns whether the direct message `id` was imported from another chat system, and must not count as unread.
    /// `partner` identifies its sender. A name can be reused after a deletion, so this is the id of the first account
    /// that ever had the sender's name.
    pub fn contains(&self, partner: AccountId, id: MessageId) -> bool {
        self.0.iter().any(|(with, range)| *with == partner && range.contains(id))
    }
}
