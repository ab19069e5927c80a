//! Evaluates a search on one segment of the index.

use chat::{MessageId, SearchQuery, SearchScope};

use super::postings::{Posting, Word, WordRanges, postings};
use crate::error::StorageError;

/// A search, translated into index keys. A message must match all phrases. A phrase is a sequence of sets of words, and matches if a word
/// of each set directly follows a word of the previous set.
pub(super) struct IndexQuery {
    phrases: Vec<Vec<Vec<WordRanges>>>,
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
        Self { phrases }
    }

    /// Returns the sorted ids of a segment's matching messages. `lists` reads the segment's posting lists for a set of words; their ids are
    /// relative to `base`.
    pub fn answer(
        &self,
        base: u64,
        mut lists: impl FnMut(&[WordRanges]) -> Result<Vec<Vec<u8>>, StorageError>,
    ) -> Result<Vec<MessageId>, StorageError> {
        // Nothing is decoded unless the segment has all words.
        let mut read = Vec::new();
        for words in self.phrases.iter().flatten() {
            match lists(words)? {
                none if none.is_empty() => return Ok(Vec::new()),
                some => read.push(some),
            }
        }
        let mut read = read.iter().map(|lists| postings(lists, base));
        let mut found = None::<Vec<MessageId>>;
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
