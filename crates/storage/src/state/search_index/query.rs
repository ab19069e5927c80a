//! Evaluates a search on one segment of the index.

use std::collections::BTreeSet;

use chat::{HistoryPosition, Millis, SearchQuery, SearchScope};

use super::file::Segment;
use super::id_set::IdSet;
use super::postings::{EncodedLists, Posting, Word, WordRanges};
use crate::error::StorageError;

/// A search, translated into index keys. A message must match all phrases. A phrase is a sequence of sets of words, and matches if a word
/// of each set directly follows a word of the previous set.
pub(super) struct IndexQuery {
    phrases: Vec<Vec<Vec<WordRanges>>>,
    period: Period,
}

/// The first and the last time that a message may have, in Unix milliseconds.
struct Period {
    first: u64,
    last: u64,
}

impl Period {
    fn of(wanted: &SearchQuery) -> Self {
        let time_of = |point| if let Some(HistoryPosition::Time(time)) = point { Some(time.0) } else { None };
        Self {
            first: time_of(wanted.after).map_or(0, |after| after.saturating_add(1)),
            last: time_of(wanted.before).map_or(u64::MAX, |before| before.saturating_sub(1)),
        }
    }

    /// Returns a segment's messages in this period, or `None` if those are all. The arguments are those of [`IndexQuery::answer`].
    fn messages(
        &self,
        segment: &Segment,
        lists: &mut impl FnMut(&[WordRanges]) -> Result<EncodedLists, StorageError>,
    ) -> Result<Option<IdSet>, StorageError> {
        if self.first <= segment.earliest && segment.latest <= self.last {
            return Ok(None);
        }
        let [first, last] = [self.first, self.last].map(|time| Word::time(Millis(time)));
        let (Word(first_hour), Word(last_hour)) = (first.0, last.0);
        let mut found = empty_set(segment);
        if first_hour + 1 < last_hour {
            lists(&[Word(first_hour + 1)..=Word(last_hour - 1)])?
                .visit(segment.after, |posting| found.insert(posting.message));
        }
        for hour in BTreeSet::from([first.0, last.0]) {
            lists(&[hour.only()])?.visit(segment.after, |posting| {
                if (first..=last).contains(&(hour, posting.position as u16)) {
                    found.insert(posting.message);
                }
            });
        }
        Ok(Some(found))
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
        for (is_required, key) in [(wanted.has_file, Word::HAS_FILE), (wanted.has_link, Word::HAS_LINK)] {
            phrases.extend(is_required.then(|| vec![vec![key.only()]]));
        }
        phrases.push(vec![mailboxes]);
        phrases.extend(open.iter().map(|phrase| phrase.parts().map(set).collect()));
        Self { phrases, period: Period::of(wanted) }
    }

    /// Returns whether a segment has messages from the time of the search.
    pub fn may_match(&self, segment: &Segment) -> bool {
        self.period.first <= segment.latest && segment.earliest <= self.period.last
    }

    /// Returns a segment's matching messages, or `None` if it has none. `lists` reads its posting lists for a set of words.
    pub fn answer(
        &self,
        segment: &Segment,
        mut lists: impl FnMut(&[WordRanges]) -> Result<EncodedLists, StorageError>,
    ) -> Result<Option<IdSet>, StorageError> {
        // No list is decoded unless the segment has all words.
        let mut phrases = Vec::new();
        for phrase in &self.phrases {
            let mut read = Vec::new();
            for words in phrase {
                match lists(words)? {
                    none if none.bytes() == 0 => return Ok(None),
                    some => read.push(some),
                }
            }
            phrases.push(read);
        }
        // The short lists come first, because they may leave no message for which the long ones have to be decoded.
        phrases.sort_by_key(|phrase| phrase.iter().map(EncodedLists::bytes).sum::<usize>());
        let mut found = self.period.messages(segment, &mut lists)?;
        for phrase in &phrases {
            if found.as_ref().is_some_and(IdSet::is_empty) {
                return Ok(None);
            }
            found = Some(narrow(segment, found, phrase));
        }
        Ok(found)
    }
}

fn empty_set(segment: &Segment) -> IdSet {
    IdSet::new(segment.after..=segment.upto)
}

/// Returns those of the `candidates`, or of all messages of a segment, that have a phrase.
fn narrow(segment: &Segment, mut candidates: Option<IdSet>, phrase: &[EncodedLists]) -> IdSet {
    for words in phrase {
        let mut with_words = empty_set(segment);
        words.visit(segment.after, |posting| with_words.insert(posting.message));
        if let Some(candidates) = &candidates {
            with_words.intersect(candidates);
        }
        candidates = Some(with_words);
    }
    let candidates = candidates.expect("a phrase has a word");
    if phrase.len() == 1 {
        return candidates;
    }
    let occurrences = |words: &EncodedLists| {
        let mut postings = Vec::new();
        words.visit(segment.after, |posting| postings.extend(candidates.contains(posting.message).then_some(posting)));
        // The stable sort is fast for long runs that are already sorted.
        postings.sort();
        postings
    };
    let ends = phrase.iter().map(occurrences).reduce(|before, mut next| {
        intersect_sorted(&mut next, before.into_iter().map(Posting::next));
        next
    });
    let mut found = empty_set(segment);
    ends.into_iter().flatten().for_each(|posting| found.insert(posting.message));
    found
}

/// Keeps only the items of `kept` that are also in `others`. Both must be sorted.
fn intersect_sorted<T: Ord>(kept: &mut Vec<T>, others: impl Iterator<Item = T>) {
    let mut others = others.peekable();
    kept.retain(|one| {
        while others.next_if(|other| other < one).is_some() {}
        others.peek() == Some(one)
    });
}
