//! Keeps in memory the facts about messages: replies, mentions, files, edits and reactions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::{AccountId, Fact, FactStorage, Facts, FileHash, HistoryPage, IdRange, MessageId};

use super::{MapResult, MapStorage};

/// The facts about all messages, ordered by message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AllFacts(BTreeSet<(MessageId, Fact)>);

impl AllFacts {
    fn of(&self, id: MessageId) -> Arc<Facts> {
        let from = (id, Fact::Replied(MessageId(0)));
        Arc::new(self.0.range(from..).take_while(|(of, _)| *of == id).map(|(_, fact)| fact.clone()).collect())
    }

    /// Stores or removes a fact. It replaces an equivalent one: an earlier edit, or the same reaction of the same account.
    fn set(&mut self, id: MessageId, fact: &Fact, exists: bool) {
        let is_same = |other: &Fact| match (fact, other) {
            (Fact::Edited(_), Fact::Edited(_)) => true,
            (Fact::Reacted { by, reaction, .. }, Fact::Reacted { by: other, reaction: so, .. }) => {
                by == other && reaction == so
            }
            _ => fact == other,
        };
        self.0.retain(|(of, other)| *of != id || !is_same(other));
        if exists {
            self.0.insert((id, fact.clone()));
        }
    }

    pub(super) fn forget(&mut self, id: MessageId) {
        self.0.retain(|(of, _)| *of != id);
    }

    /// Returns the messages in `range` that mention the account, newest first.
    fn mentions(&self, account: AccountId, range: IdRange) -> impl Iterator<Item = MessageId> {
        let newer =
            self.0.iter().rev().filter(move |(id, fact)| range.contains(*id) && fact.mentioned() == Some(account));
        newer.map(|(id, _)| *id)
    }

    fn files(&self, after: Option<FileHash>) -> impl Iterator<Item = (FileHash, u64)> {
        let file = |fact: &Fact| if let Fact::File(file) = fact { Some((file.hash, file.bytes)) } else { None };
        let all: BTreeMap<FileHash, u64> = self.0.iter().filter_map(|(_, fact)| file(fact)).collect();
        all.into_iter().filter(move |(hash, _)| Some(*hash) > after)
    }

    pub(super) fn edited(&self) -> impl Iterator<Item = MessageId> {
        self.0.iter().filter(|(_, fact)| matches!(fact, Fact::Edited(_))).map(|(id, _)| *id)
    }
}

impl FactStorage for MapStorage {
    fn facts(&self, id: MessageId) -> MapResult<Arc<Facts>> {
        Ok(self.facts.of(id))
    }

    fn facts_of(&self, ids: &[MessageId], facts_max: usize) -> MapResult<Vec<Arc<Facts>>> {
        let mut count = 0;
        let all = ids.iter().map(|id| self.facts.of(*id));
        let has_room = |facts: &Arc<Facts>| {
            count += facts.count();
            count - facts.count() < facts_max
        };
        Ok(all.take_while(has_room).collect())
    }

    fn set_fact(&mut self, id: MessageId, fact: &Fact, exists: bool) -> MapResult<()> {
        self.facts.set(id, fact, exists);
        Ok(())
    }

    fn mentions(&self, account: AccountId, range: IdRange, limit: usize) -> MapResult<Vec<MessageId>> {
        Ok(self.facts.mentions(account, range).take(limit).collect())
    }

    fn mention_recipients(
        &self,
        account: AccountId,
        range: IdRange,
        limit: usize,
    ) -> MapResult<Vec<(MessageId, AccountId)>> {
        let mentions = self.facts.mentions(account, range).take(limit);
        Ok(mentions.filter_map(|id| Some((id, self.parties.get(&id)?.1))).collect())
    }

    fn original(&self, reply: MessageId) -> MapResult<Option<MessageId>> {
        let original = |fact: &Fact| if let Fact::Replied(to) = fact { Some(*to) } else { None };
        Ok(self.facts.of(reply).non_reactions().iter().find_map(original))
    }

    fn originals(&self, ids: &[MessageId]) -> MapResult<Vec<Option<MessageId>>> {
        ids.iter().map(|id| self.original(*id)).collect()
    }

    fn broadcasts(&self, ids: &[MessageId]) -> MapResult<Vec<MessageId>> {
        Ok(ids.iter().copied().filter(|id| self.facts.0.contains(&(*id, Fact::Broadcast))).collect())
    }

    fn replies(&self, to: MessageId, page: HistoryPage<MessageId>, limit: usize) -> MapResult<Vec<MessageId>> {
        let all = self.facts.0.iter().filter(|(_, fact)| *fact == Fact::Replied(to)).map(|(id, _)| *id);
        let mut found: Vec<MessageId> = match page {
            HistoryPage::Before(before) => all.rev().filter(|id| *id < before).take(limit).collect(),
            HistoryPage::After(after) => all.filter(|id| *id > after).take(limit).collect(),
        };
        found.sort_unstable();
        Ok(found)
    }

    fn pins(&self, room: AccountId) -> MapResult<Vec<MessageId>> {
        let is_pin = |fact: &Fact| matches!(fact, Fact::Pinned { room: pinned_in, .. } if *pinned_in == room);
        Ok(self.facts.0.iter().filter(|(_, fact)| is_pin(fact)).map(|(id, _)| *id).collect())
    }

    fn files(&self, after: Option<FileHash>, limit: usize) -> MapResult<Vec<(FileHash, u64)>> {
        Ok(self.facts.files(after).take(limit).collect())
    }

    fn is_purging(&self) -> bool {
        false
    }
}
