//! Evaluates a search on one segment of the index.

use std::collections::BTreeSet;

use chat::{HistoryPosition, MessageId, Millis, SearchQuery, SearchScope};

use super::postings::{Posting, Word, WordRanges, postings};
use crate::error::StorageError;

/// A search, translated into index keys. A message must match all phrases. A phrase is a sequence of sets of words, and matches if a word
/// of each set directly follows a word of the previous set.
pub(super) struct IndexQuery {
    phrases: Vec<Vec<Vec<WordRanges>>>,
    period: Option<Period>,
}

/// The first and the last time that a message may have, each as [`Word::time`] gives it.
struct Period {
    first: (Word, u16),
    last: (Word, u16),
}

impl Period {
    /// Returns `None` if the search has no bound in time.
    fn of(wanted: &SearchQuery) -> Option<Self> {
        let time_of = |point| if let Some(HistoryPosition::Time(time)) = point { Some(time.0) } else { None };
        let (after, before) = (time_of(wanted.after), time_of(wanted.before));
        after.or(before)?;
        let first = Word::time(Millis(after.map_or(0, |after| after.saturating_add(1))));
        let last = Word::time(Millis(before.map_or(u64::MAX, |before| before.saturating_sub(1))));
        Some(Self { first, last })
    }

    /// Returns the sorted ids of a segment's messages in this period. The arguments are those of [`IndexQuery::answer`].
    fn messages(
        &self,
        base: u64,
        lists: &mut impl FnMut(&[WordRanges]) -> Result<Vec<Vec<u8>>, StorageError>,
    ) -> Result<Vec<MessageId>, StorageError> {
        let (Word(first), Word(last)) = (self.first.0, self.last.0);
        let mut found = Vec::new();
        if first + 1 < last {
            found = postings(&lists(&[Word(first + 1)..=Word(last - 1)])?, base);
        }
        for hour in BTreeSet::from([self.first.0, self.last.0]) {
            let is_in_period = |posting: &Posting| (self.first..=self.last).contains(&(hour, posting.position as u16));
            found.extend(postings(&lists(&[hour.only()])?, base).into_iter().filter(is_in_period));
        }
        found.sort();
        Ok(found.into_iter().map(|posting| posting.message).collect())
    }
}

impl IndexQuery {
    /// Builds the query. Whole words come first, because one lookup shows that a segment lacks one. Prefixes come last, because they can
    /// match most of a segment.
    pub fn new(scope: &SearchScope, wanted: &SearchQuery) -> Self {
        let set = |(word, is_open)| vec![if is_open { Word::prefix_range(word) } else { Word::of(word).only() }];
        let (open, whole): (Vec<_>, Vec<_>) =
            wanted.phrases.iter().partition(|phrase| phrase.parts().any(|(_, is_open)| is_open));
        let (first, last) = scope.with.map_or((0, u64::MAX), |with| (with.0, with.0));
        let mut mailboxes: Vec<WordRanges> =
            scope.mailboxes.iter().map(|of| Word::mailbox(of.0, first)..=Word::mailbox(of.0, last)).collect();
        mailboxes.sort_unstable_by_key(|words| *words.start());
        let mut phrases: Vec<Vec<_>> = whole.iter().map(|phrase| phrase.parts().map(set).collect()).collect();
        phrases.extend(scope.from.map(|from| vec![vec![Word::sender(from.0).only()]]));
        phrases.push(vec![mailboxes]);
        phrases.extend(open.iter().map(|phrase| phrase.parts().map(set).collect()));
        Self { phrases, period: Period::of(wanted) }
    }

    /// Returns the sorted ids of a segment's matching messages. `lists` reads the segment's posting lists for a set of words; their ids are
    /// relative to `base`.
    pub fn answer(
        &self,
        base: u64,
        mut lists: impl FnMut(&[WordRanges]) -> Result<Vec<Vec<u8>>, StorageError>,
    ) -> Result<Vec<MessageId>, StorageError> {
        let mut found = self.period.as_ref().map(|period| period.messages(base, &mut lists)).transpose()?;
        if found.as_ref().is_some_and(Vec::is_empty) {
            return Ok(Vec::new());
        }
        // No word's list is decoded unless the segment has all words.
        let mut read = Vec::new();
        for words in self.phrases.iter().flatten() {
            match lists(words)? {
                none if none.is_empty() => return Ok(Vec::new()),
                some => read.push(some),
            }
        }
        let mut read = read.iter().map(|lists| postings(lists, base));
        for phrase in &self.phrases {
            let ends = read.by_ref().take(phrase.len()).reduce(|before, mut next| {
                intersect_sorted(&mut next, before.into_iter().map(Posting::next));
                next
            });
            let mut messages: Vec<MessageId> = ends.into_iter().flatten().map(|posting| posting.message).collect();
            messages.dedup();
            if let Some(found) = found {
                intersect_sorted(&mut messages, found.into_iter());
            }
            if messages.is_empty() {
                return Ok(messages);
            }
            found = Some(messages);
        }
        Ok(found.unwrap_or_default())
    }
}

/// Keeps only the items of `kept` that are also in `others`. Both must be sorted.
fn intersect_sorted<T: Ord>(kept: &mut Vec<T>, others: impl Iterator<Item = T>) {
    let mut others = others.peekable();
    kept.retain(|one| {
        while others.next_if(|other| other < one).is_some() {}
        others.peek() == Some(one)
    });
}
