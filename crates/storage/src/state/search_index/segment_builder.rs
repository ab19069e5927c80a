//! A segment of the search index that is being built in memory.

use chat::{contains_link, each_term};

use super::feed::IndexableMessage;
use super::file::Segment;
use super::postings::{PostingLists, Word};

/// The latest time that the file can store.
const TIME_MAX: u64 = i64::MAX as u64;

#[derive(Debug)]
pub(super) struct SegmentBuilder {
    pub segment: Segment,
    pub lists: PostingLists,
    buffer: String,
}

impl SegmentBuilder {
    pub fn new(number: u64, after: u64) -> Self {
        let segment = Segment {
            number,
            after,
            upto: after,
            oldest: after + 1,
            messages: 0,
            size: 0,
            stale: 0,
            earliest: TIME_MAX,
            latest: 0,
            crc: 0,
        };
        Self { segment, lists: PostingLists::new(after), buffer: String::new() }
    }

    pub fn add(&mut self, message: &IndexableMessage) {
        let Self { segment, lists, buffer } = self;
        let &IndexableMessage { id, from: (from, sender), to: (to, recipient), .. } = message;
        let before = lists.bytes();
        let mut position = 0_u16;
        for text in [message.text.as_str()].into_iter().chain(message.file.as_ref().map(|name| name.as_str())) {
            each_term(text, buffer, |word| {
                lists.add(Word::of(word), id, position);
                position = position.saturating_add(1);
            });
            // Leave a gap, so that no phrase continues from the text into the file name.
            position = position.saturating_add(1);
        }
        if message.file.is_some() {
            lists.add(Word::HAS_FILE, id, 0);
        }
        if contains_link(message.text.as_str()) {
            lists.add(Word::HAS_LINK, id, 0);
        }
        lists.add(Word::sender(sender), id, 0);
        let (hour, within_hour) = Word::time(message.time);
        lists.add(hour, id, within_hour);
        lists.add(Word::mailbox(to.0, recipient.map_or(0, |_| sender)), id, 0);
        if let Some(recipient) = recipient {
            lists.add(Word::mailbox(from.0, recipient), id, 0);
        }
        segment.size += (lists.bytes() - before + message.text.as_str().len() / 2) as u64;
        segment.messages += 1;
        segment.earliest = segment.earliest.min(message.time.0);
        segment.latest = segment.latest.max(message.time.0);
        segment.oldest = segment.oldest.min(id.0);
        segment.upto = segment.upto.max(id.0);
    }
}
