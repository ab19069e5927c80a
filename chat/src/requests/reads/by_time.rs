//! Finds messages by their time.
//!
//! Times usually ascend with ids, which allows a binary search. They go back at two kinds of places: at a clock regression, which concerns
//! all mailboxes, and where an import has put an old message after newer ones. The latter divide a mailbox into *segments*.

use std::ops::Range;

use crate::grammar::Millis;
use crate::limits::BACKDATED_MESSAGES_MAX;
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, MessageId, Name};

/// The messages of an account or a room, or only those exchanged with one name.
pub(super) struct Timeline<'a, S> {
    pub storage: &'a S,
    pub mailbox: AccountId,
    pub with: Option<&'a Name>,
}

impl<S: Storage> Timeline<'_, S> {
    /// Returns the id of the last message that was sent at or before `time`, or 0 if there is none.
    pub fn last_until(&self, time: Millis) -> Result<MessageId, S::Error> {
        for segment in self.segments()?.into_iter().rev() {
            if let Some(found) = self.last_in_segment(time, segment)? {
                return Ok(found);
            }
        }
        Ok(MessageId(0))
    }

    /// Returns `page` expressed by a message id, and up to `limit` ids of its messages, in ascending order. The page by id has the same
    /// messages unless the mailbox has several segments.
    pub fn page(&self, page: HistoryPage<Millis>, limit: usize) -> Result<(HistoryPage, Vec<MessageId>), S::Error> {
        let mut ids = Vec::new();
        let mut by_id = None;
        match page {
            HistoryPage::After(time) => {
                for segment in self.segments()? {
                    let start = MessageId(segment.start).previous();
                    let page = HistoryPage::After(self.last_in_segment(time, segment.clone())?.unwrap_or(start));
                    by_id.get_or_insert(page);
                    ids.extend(self.ids(page, limit - ids.len())?.into_iter().filter(|id| id.0 < segment.end));
                    if ids.len() == limit {
                        break;
                    }
                }
            }
            HistoryPage::Before(time) => {
                let Some(until) = time.0.checked_sub(1) else { return Ok((HistoryPage::Before(MessageId(0)), ids)) };
                for segment in self.segments()?.into_iter().rev() {
                    let Some(last) = self.last_in_segment(Millis(until), segment.clone())? else { continue };
                    let page = HistoryPage::Before(last.next());
                    by_id.get_or_insert(page);
                    ids.splice(..0, self.ids(page, limit - ids.len())?.into_iter().filter(|id| id.0 >= segment.start));
                    if ids.len() == limit {
                        break;
                    }
                }
            }
        }
        Ok((by_id.unwrap_or(HistoryPage::Before(MessageId(0))), ids))
    }

    fn ids(&self, page: HistoryPage, limit: usize) -> Result<Vec<MessageId>, S::Error> {
        self.storage.history(self.mailbox, self.with, page, limit)
    }

    /// Returns the ranges of ids into which imports have divided the mailbox, in ascending order. Most mailboxes have only one.
    fn segments(&self) -> Result<Vec<Range<u64>>, S::Error> {
        let mut borders = vec![0];
        borders.extend(self.storage.backdated_messages(self.mailbox, BACKDATED_MESSAGES_MAX)?.iter().map(|id| id.0));
        borders.push(u64::MAX);
        Ok(borders.windows(2).map(|pair| pair[0]..pair[1]).collect())
    }

    /// Finds the last message at or before `time` in a segment. Between two clock regressions times ascend, so each such span gets its own
    /// binary search, the newest span first.
    fn last_in_segment(&self, time: Millis, segment: Range<u64>) -> Result<Option<MessageId>, S::Error> {
        let mut end = segment.end;
        while end > segment.start {
            // A span that begins later than `time` contains no such message.
            let regression = self.storage.last_clock_regression(MessageId(end), time)?;
            let begin = regression.unwrap_or_default().0.max(segment.start);
            if let Some(found) = self.last_in_span(time, begin..end)? {
                return Ok(Some(found));
            }
            end = begin;
        }
        Ok(None)
    }

    /// Finds the last message at or before `time` within `span`, a range of ids whose times ascend.
    fn last_in_span(&self, time: Millis, span: Range<u64>) -> Result<Option<MessageId>, S::Error> {
        // The newest message of the span up to an id, and whether it is early enough.
        let probe = |up_to: u64| -> Result<Option<(u64, bool)>, S::Error> {
            let page = HistoryPage::Before(MessageId(up_to.saturating_add(1)));
            let Some(id) = self.ids(page, 1)?.pop().filter(|id| id.0 >= span.start) else { return Ok(None) };
            Ok(self.storage.message_in_mailbox(self.mailbox, id)?.map(|message| (id.0, message.time <= time)))
        };
        // In doubling steps from the newest message: most requests are for recent ones.
        let mut late = span.end;
        let mut step = 1_u64;
        let mut early = loop {
            match probe(late.saturating_sub(step))? {
                Some((id, false)) => {
                    late = id;
                    step = step.saturating_mul(2);
                }
                early => break early.map(|(id, _)| id),
            }
        };
        // Everything up to `from` has been searched, and the message `late` is too late.
        let mut from = early.unwrap_or(span.start.saturating_sub(1)).max(late.saturating_sub(step));
        while late - from > 1 {
            let middle = from.midpoint(late);
            match probe(middle)?.filter(|(id, _)| *id > from) {
                Some((id, true)) => {
                    early = Some(id);
                    from = middle;
                }
                Some((id, false)) => late = id,
                None => from = middle,
            }
        }
        Ok(early.map(MessageId))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::prelude::*;
    use crate::{Account, MapStorage, Text};

    /// Each step is the distance to the next id, the time that has passed, the sender and the recipient.
    fn check_against_a_scan(steps: Vec<(u64, i64, u64, u64)>, asked: Vec<(u64, bool)>) {
        let mut storage = MapStorage::new();
        let names = ["ann", "bob", "cyd"].map(Name::from_stored);
        for (name, id) in names.iter().zip(1..) {
            let Ok(()) = storage.insert_account(&Account { id: AccountId(id), name: name.clone(), password: None });
        }
        let mut id = 10;
        let mut time = 50_u64;
        let mut all = Vec::new();
        for (step, passed, from, to) in steps {
            id += step;
            time = time.saturating_add_signed(passed);
            let text = Text::from_stored("x");
            let Ok(()) = storage.insert_message(MessageId(id), AccountId(from), AccountId(to), Millis(time), &text);
            all.push((id, time, [from, to]));
        }
        for (until, with_bob) in asked {
            let is_in = |ends: &[u64; 2]| ends.contains(&1) && (!with_bob || ends.contains(&2));
            let right = all.iter().rfind(|(_, time, ends)| *time <= until && is_in(ends)).map_or(0, |(id, ..)| *id);
            let timeline = Timeline { storage: &storage, mailbox: AccountId(1), with: with_bob.then_some(&names[1]) };
            let Ok(found) = timeline.last_until(Millis(until));
            assert_eq!(found.0, right, "until {until} in {all:?}");
        }
    }

    proptest! {
        #[test]
        fn a_search_by_time_finds_the_last_message_despite_clock_regressions(
            steps in vec((1..9_u64, prop_oneof![6 => 0..9_i64, 1 => -300..0_i64], 1..4_u64, 1..4_u64), 0..60),
            asked in vec((0..300_u64, any::<bool>()), 1..30),
        ) {
            check_against_a_scan(steps, asked);
        }
    }
}
