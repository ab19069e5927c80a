//! Stores in SQLite the facts about messages: replies, mentions, files, edits and reactions.

use std::borrow::Cow;
use std::sync::Arc;

use chat::pager::{IncidentEvent, PageResult};
use chat::{
    AccountId, Fact, FactStorage, Facts, Feature, File, FileHash, FileName, HistoryPage, IdRange, Message, MessageId,
    MessageStorage as _, Millis, Name, Reaction, StorageBase as _,
};
use rusqlite::params;

use crate::db;
use crate::error::StorageError;
use crate::number::{Num, numbers};
use crate::state::StateStore;
use crate::state::tables::catalog::NOTES;
use crate::state::tables::rows::{self, damaged};

/// A value of `kind` in `notes`, the table of facts, like the four constants below. Indexes hard-code `REPLIED` and `MENTIONED`.
const REPLIED: u64 = 1;

const MENTIONED: u64 = 2;

const EDITED: u64 = 3;

const REACTED: u64 = 4;

/// The `notes.kind` of an attached file. The index `files` hard-codes this value.
const FILE: u64 = 5;

/// The `notes.kind` of an event of an incident.
const INCIDENT: u64 = 6;

/// The `notes.kind` of a pin, whose `account` is the room. The index `pins` hard-codes this value.
const PINNED: u64 = 7;
/// The `notes.kind` of a reply that was broadcast.
const BROADCAST: u64 = 8;
/// The `notes.kind` of a mention of a person on call.
const ON_CALL: u64 = 9;
/// The `notes.number` of a mention that reaches its account as a member of a room. The index `mentions` has these too.
const AS_MEMBER: u64 = 1;

/// Returns the columns `kind`, `account`, `number` and `word` of a fact's row.
pub(super) fn row(fact: &Fact) -> ([u64; 3], Cow<'_, str>) {
    match fact {
        Fact::Replied(to) => ([REPLIED, 0, to.0], "".into()),
        Fact::Broadcast => ([BROADCAST, 0, 0], "".into()),
        Fact::Mentioned(account) => ([MENTIONED, account.0, 0], "".into()),
        Fact::MentionedAsMember(account) => ([MENTIONED, account.0, AS_MEMBER], "".into()),
        Fact::OnCall { name, person } => {
            ([ON_CALL, 0, 0], format!("{name} {}", person.as_ref().map_or("", Name::as_str)).into())
        }
        // The word begins with the file's hash.
        Fact::File(file) => ([FILE, 0, file.bytes], file.to_string().into()),
        Fact::Edited(time) => ([EDITED, 0, time.0], "".into()),
        Fact::Incident { at, what, by, time, result: Some(result) } => {
            ([INCIDENT, by.0, time.0], format!("{at} {what} {result}").into())
        }
        Fact::Incident { at, what, by, time, result: None } => {
            ([INCIDENT, by.0, time.0], format!("{at} {what}").into())
        }
        Fact::Pinned { room, by, time } => ([PINNED, room.0, time.0], by.to_string().into()),
        Fact::Reacted { at, by, reaction } => ([REACTED, by.0, at.0], reaction.as_str().into()),
    }
}

pub(in crate::state) fn fact([_, kind, account, number]: [u64; 4], [word]: [&str; 1]) -> Option<Fact> {
    match kind {
        REPLIED => Some(Fact::Replied(MessageId(number))),
        BROADCAST => Some(Fact::Broadcast),
        MENTIONED if number == AS_MEMBER => Some(Fact::MentionedAsMember(AccountId(account))),
        MENTIONED => Some(Fact::Mentioned(AccountId(account))),
        ON_CALL => {
            let (name, person) = word.split_once(' ')?;
            let person = (!person.is_empty()).then(|| Name::from_stored(person));
            Some(Fact::OnCall { name: Name::from_stored(name), person })
        }
        FILE => File::parse(word).map(Fact::File),
        EDITED => Some(Fact::Edited(Millis(number))),
        INCIDENT => {
            let (at, what) = word.split_once(' ')?;
            let (what, result) = match what.split_once(' ') {
                Some((what, result)) => (what, Some(PageResult::parse(result)?)),
                None => (what, None),
            };
            let at = MessageId(at.parse().ok()?);
            Some(Fact::Incident {
                at,
                what: IncidentEvent::from_token(what)?,
                by: AccountId(account),
                time: Millis(number),
                result,
            })
        }
        PINNED => {
            Some(Fact::Pinned { room: AccountId(account), by: AccountId(word.parse().ok()?), time: Millis(number) })
        }
        REACTED => {
            Some(Fact::Reacted { at: MessageId(number), by: AccountId(account), reaction: Reaction::from_stored(word) })
        }
        _ => None,
    }
}

impl FactStorage for StateStore {
    fn facts(&self, id: MessageId) -> Result<Arc<Facts>, StorageError> {
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(Arc::default());
        }
        if let Some(facts) = self.facts_cache.borrow().get(id) {
            return Ok(facts);
        }
        let facts = NOTES.all(&self.conn, "WHERE message = ?1", [Num::bound(id.0)], fact)?;
        self.decode_facts(id, facts)
    }

    fn facts_of(&self, ids: &[MessageId], facts_max: usize) -> Result<Vec<Arc<Facts>>, StorageError> {
        let none = Arc::<Facts>::default();
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(vec![none; ids.len()]);
        }
        let cached = Vec::from_iter(ids.iter().map(|id| self.facts_cache.borrow().get(*id)));
        let uncached = ids.iter().zip(&cached).map(|(id, cached)| cached.is_none().then_some(id.0));
        let mut read: Vec<Vec<Option<Fact>>> = Vec::with_capacity(ids.len());
        let mut count = 0;
        NOTES.lookup("message", None).run(&self.conn, uncached, |position, row| {
            if position == read.len() {
                if count >= facts_max {
                    return Ok(false);
                }
                read.push(Vec::new());
                count += cached[position].as_ref().map_or(0, |facts| facts.count());
            }
            if let Some(row) = row {
                let (numbers, word) = NOTES.read(row)?;
                read[position].push(fact(numbers, word));
                count += 1;
            }
            Ok(true)
        })?;
        let facts_of_one = |((id, cached), read): ((&MessageId, Option<_>), Vec<_>)| match cached {
            Some(facts) => Ok(facts),
            None if read.is_empty() => Ok(Arc::clone(&none)),
            None => self.decode_facts(*id, read),
        };
        ids.iter().zip(cached).zip(read).map(facts_of_one).collect()
    }

    fn set_fact(&mut self, id: MessageId, fact: &Fact, exists: bool) -> Result<(), StorageError> {
        self.assert_open();
        self.facts_cache.get_mut().set(id, fact, exists);
        if let Fact::File(file) = fact {
            self.feed.add_file(id, &file.name);
        }
        let ([kind, account, number], word) = row(fact);
        if exists {
            if let Fact::Incident { what: IncidentEvent::Resolved, .. } = fact {
                self.index_resolved_incident(id)?;
            }
            return NOTES.put(&self.conn, [id.0, kind, account, number], [&word]);
        }
        let sql = "DELETE FROM notes WHERE message = ?1 AND kind = ?2 AND account = ?3 AND word = ?4";
        db::execute(&self.conn, sql, params![Num(id.0), Num(kind), Num(account), word])
    }

    fn mentions(&self, account: AccountId, range: IdRange, limit: usize) -> Result<Vec<MessageId>, StorageError> {
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(Vec::new());
        }
        let which = "INDEXED BY mentions WHERE kind = 2 AND account = ?1 AND message BETWEEN ?2 AND ?3 ORDER BY message DESC LIMIT ?4";
        let within = [account.0, range.from.0, range.to.0, limit as u64].map(Num::bound);
        NOTES.all(&self.conn, which, within, |[message, ..], _| MessageId(message))
    }

    fn mention_recipients(
        &self,
        account: AccountId,
        range: IdRange,
        limit: usize,
    ) -> Result<Vec<(MessageId, AccountId)>, StorageError> {
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(Vec::new());
        }
        let sql = "SELECT message FROM notes INDEXED BY mentions WHERE kind = 2 AND account = ?1 AND message BETWEEN ?2 AND ?3
                   ORDER BY message DESC LIMIT ?4";
        let indexed = numbers(&self.conn, sql, [account.0, range.from.0, range.to.0, limit as u64].map(Num::bound))?;
        let cache = &mut *self.facts_cache.borrow_mut();
        let known = |[id]: [u64; 1]| (MessageId(id), cache.recipient_of_mention(account, MessageId(id)));
        let mut found = Vec::from_iter(indexed.into_iter().map(known));
        let mut unknown = found.iter().filter(|(_, to)| to.is_none()).map(|(id, _)| *id);
        if let Some(newest) = unknown.next() {
            // The index has no checksums, so a mention is verified by its row before it is first used.
            let range = IdRange::new(unknown.next_back().unwrap_or(newest), newest);
            self.visit_records(&self.mentions(account, range, limit)?, &mut |id, record| {
                if let (Some(record), Ok(at)) = (record, found.binary_search_by(|(other, _)| id.cmp(other))) {
                    found[at].1 = Some(record.to);
                    cache.add_mention(account, id, record.to);
                }
                Ok(true)
            })?;
        }
        Ok(found.into_iter().map(|(id, to)| (id, to.unwrap_or(AccountId(u64::MAX)))).collect())
    }

    fn original(&self, reply: MessageId) -> Result<Option<MessageId>, StorageError> {
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(None);
        }
        let which = "WHERE message = ?1 AND kind = 1";
        Ok(NOTES.all(&self.conn, which, [Num::bound(reply.0)], |[.., original], _| MessageId(original))?.pop())
    }

    fn originals(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageId>>, StorageError> {
        Ok(self.numbers_of_facts(ids, REPLIED)?.into_iter().map(|original| original.map(MessageId)).collect())
    }

    fn broadcasts(&self, ids: &[MessageId]) -> Result<Vec<MessageId>, StorageError> {
        let found = self.numbers_of_facts(ids, BROADCAST)?;
        Ok(ids.iter().zip(found).filter_map(|(id, found)| found.map(|_| *id)).collect())
    }

    fn replies(
        &self,
        to: MessageId,
        page: HistoryPage<MessageId>,
        limit: usize,
    ) -> Result<Vec<MessageId>, StorageError> {
        let mut found = Vec::new();
        if !self.has_feature(Feature::MessageFacts) || limit == 0 {
            return Ok(found);
        }
        let (which, position) = match page {
            HistoryPage::Before(id) => {
                ("INDEXED BY replies WHERE kind = 1 AND number = ?1 AND message < ?2 ORDER BY message DESC", id)
            }
            HistoryPage::After(id) => {
                ("INDEXED BY replies WHERE kind = 1 AND number = ?1 AND message > ?2 ORDER BY message", id)
            }
        };
        NOTES.visit(&self.conn, which, [to.0, position.0].map(Num::bound), |[message, ..], _| {
            found.push(MessageId(message));
            Ok(found.len() < limit)
        })?;
        found.sort_unstable();
        Ok(found)
    }

    fn pins(&self, room: AccountId) -> Result<Vec<MessageId>, StorageError> {
        if !self.has_feature(Feature::Pins) {
            return Ok(Vec::new());
        }
        let which = "INDEXED BY pins WHERE kind = 7 AND account = ?1 ORDER BY message";
        NOTES.all(&self.conn, which, [Num::bound(room.0)], |[message, ..], _| MessageId(message))
    }

    fn files(&self, after: Option<FileHash>, limit: usize) -> Result<Vec<(FileHash, u64)>, StorageError> {
        let mut found: Vec<(FileHash, u64)> = Vec::new();
        if !self.has_feature(Feature::Files) || limit == 0 {
            return Ok(found);
        }
        let which = "INDEXED BY files WHERE kind = 5 AND word > ?1 ORDER BY word";
        let mut after = after;
        let mut is_known = true;
        while is_known && found.len() < limit {
            is_known = false;
            // The hash is followed by a space, and '!' sorts directly after a space.
            let lower_bound = after.map_or_else(String::new, |hash| format!("{hash}!"));
            NOTES.visit(&self.conn, which, [lower_bound], |[.., bytes], [word]| {
                let hash = word.split(' ').next().and_then(FileHash::parse);
                let hash = hash.ok_or_else(|| damaged("a message has an unknown file"))?;
                // Any number of messages can have the same file. They are passed over.
                is_known = after.replace(hash) == Some(hash);
                if !is_known {
                    found.push((hash, bytes));
                }
                Ok(!is_known && found.len() < limit)
            })?;
        }
        Ok(found)
    }

    fn is_purging(&self) -> bool {
        self.purging
    }
}

impl StateStore {
    /// Collects the decoded rows of a message, and offers them to the cache.
    fn decode_facts(&self, id: MessageId, rows: Vec<Option<Fact>>) -> Result<Arc<Facts>, StorageError> {
        let facts: Option<Facts> = rows.into_iter().collect();
        let facts = Arc::new(facts.ok_or_else(|| damaged(format!("message {id} has unknown metadata")))?);
        self.facts_cache.borrow_mut().offer(id, &facts);
        Ok(facts)
    }

    /// Returns for each message the `number` of its fact of this kind, if it has one.
    fn numbers_of_facts(&self, ids: &[MessageId], kind: u64) -> Result<Vec<Option<u64>>, StorageError> {
        if !self.has_feature(Feature::MessageFacts) {
            return Ok(vec![None; ids.len()]);
        }
        NOTES.last_numbers(&self.conn, ("message", ids.iter().map(|id| id.0)), ("kind", kind))
    }

    /// Returns the hash and size of each file that a message in any mailbox has.
    pub fn attached_files(&self) -> Result<Vec<(FileHash, u64)>, StorageError> {
        let mut attached = Vec::new();
        for (hash, bytes) in self.files(None, usize::MAX)? {
            if !self.purging || !self.messages_with(hash)?.is_empty() {
                attached.push((hash, bytes));
            }
        }
        Ok(attached)
    }

    /// Returns the messages to which a file is attached, each with the file name that it uses. Those that only wait for their purge are
    /// left out.
    pub(crate) fn messages_with(&self, hash: FileHash) -> Result<Vec<(Message, FileName)>, StorageError> {
        // The state of a stopped replica can be of an older format than the file's message in its log.
        if !self.has_feature(Feature::Files) {
            return Ok(Vec::new());
        }
        let which = "INDEXED BY files WHERE kind = 5 AND word > ?1 AND word < ?1 || '!'";
        let mut found = Vec::new();
        for (id, fact) in
            NOTES.all(&self.conn, which, [hash.to_string()], |numbers, word| (numbers[0], fact(numbers, word)))?
        {
            if let (Some(message), Some(Fact::File(file))) = (rows::message_by_id(&self.conn, MessageId(id))?, fact)
                && (self.has_in_mailbox(message.to, message.id)? || self.has_in_mailbox(message.from, message.id)?)
            {
                let name = |id| self.accounts.borrow_mut().name(&self.conn, id);
                let from = name(message.from)?;
                let to = name(message.to)?;
                found.push((message.named(from, to), file.name));
            }
        }
        Ok(found)
    }

    fn has_in_mailbox(&self, account: AccountId, id: MessageId) -> Result<bool, StorageError> {
        Ok(self.account_exists(account)? && self.is_in_mailbox(account, id)?)
    }
}
