//! Which messages of one part have what a search wants.

use chat::{MessageId, Scope, Wanted};

use super::lists::{Word, WordPlace, WordRanges, places};
use crate::storage::error::StorageError;

/// A search in the words of the index. A message must meet all phrases. It meets one if a word of each set follows a word of the set before.
pub(super) struct IndexQuery {
    phrases: Vec<Vec<Vec<WordRanges>>>,
}

impl IndexQuery {
    /// Whole words come first, because one step shows that a part lacks one. Beginnings come last, because they can be most of a part.
    pub fn new(scope: &Scope, wanted: &Wanted) -> Self {
        let set = |(word, is_open)| vec![if is_open { Word::beginning(word) } else { Word::of(word).only() }];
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

    /// The messages of a part, sorted. `lists` reads those of some words there, and they begin at `base`.
    pub fn answer(
        &self,
        base: u64,
        mut lists: impl FnMut(&[WordRanges]) -> Result<Vec<Vec<u8>>, StorageError>,
    ) -> Result<Vec<MessageId>, StorageError> {
        // Nothing is decoded unless the part has all words.
        let mut read = Vec::new();
        for words in self.phrases.iter().flatten() {
            match lists(words)? {
                none if none.is_empty() => return Ok(Vec::new()),
                some => read.push(some),
            }
        }
        let (mut read, mut found) = (read.iter().map(|lists| places(lists, base)), None::<Vec<MessageId>>);
        for phrase in &self.phrases {
            let ends = read.by_ref().take(phrase.len()).reduce(|before, mut next| {
                keep_among(&mut next, before.into_iter().map(WordPlace::next));
                next
            });
            let mut messages: Vec<MessageId> = ends.into_iter().flatten().map(|place| place.message).collect();
            messages.dedup();
            found.into_iter().for_each(|found| keep_among(&mut messages, found.into_iter()));
            if messages.is_empty() {
                return Ok(messages);
            }
            found = Some(messages);
        }
        Ok(found.unwrap_or_default())
    }
}

/// Both are sorted.
fn keep_among<T: Ord>(kept: &mut Vec<T>, others: impl Iterator<Item = T>) {
    let mut others = others.peekable();
    kept.retain(|one| {
        while others.next_if(|other| other < one).is_some() {}
        others.peek() == Some(one)
    });
}
