//! Which direct messages were shown, so that each is shown once, whatever happens to the connection.
//!
//! The client uses the manual mode of the protocol: a message counts as delivered when the client acknowledges it, which it does when
//! the program has *handled* the message. Other messages come again, with the same id.
//!
//! Promises
//! - Each message is shown once.
//! - An `ack` never covers a message that the program has not handled. `9|id` covers all messages up to `id` *on this connection*. So the
//!   client sends no `ack` during a `deliver`, whose messages have smaller ids than earlier pushes.
//! - After a lost connection, all undelivered messages are fetched in pages ([`CatchUp`]). Pushes that come earlier are left to their
//!   page, so ids ascend.

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::MessageId;

use super::line::Message;

/// The number of undelivered messages that one `deliver` request fetches. It is small in unit tests, so that they cover
/// many pages.
pub(crate) const PAGE_MESSAGES: u64 = if cfg!(test) { 3 } else { 100 };

/// The era of a message from a history, which no connection has delivered.
const NO_ERA: u64 = u64::MAX;

/// The progress of fetching the undelivered messages, page by page, after a reconnect.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum CatchUp {
    #[default]
    Done,
    /// The next page of undelivered messages must be requested. Pushed messages are dropped meanwhile: they get no
    /// `ack`, so a page will contain them.
    Wanted,
    /// A page of undelivered messages was requested. They cannot be told from pushed messages until the reply's final
    /// line gives their count.
    Asked(DeliverPage),
}

/// The messages that have arrived since a page of undelivered messages was requested with `deliver`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DeliverPage {
    messages: Vec<Message>,
    bytes: usize,
    /// The id of the last message that came.
    last: MessageId,
    /// The smallest id of a message that did not fit.
    cut_at: Option<MessageId>,
}

impl DeliverPage {
    /// Adds a message. Beyond `bytes_max`, only those with the smallest ids are kept, and at least one.
    pub(crate) fn add(&mut self, message: Message, bytes_max: usize) {
        self.last = message.id;
        if self.cut_at.is_some_and(|cut_at| message.id >= cut_at) {
            return;
        }
        self.bytes += message.memory();
        self.messages.push(message);
        if self.bytes > bytes_max {
            self.messages.sort_by_key(|message| message.id);
            while self.bytes > bytes_max
                && self.messages.len() > 1
                && let Some(dropped) = self.messages.pop()
            {
                self.bytes -= dropped.memory();
                self.cut_at = Some(dropped.id);
            }
        }
    }
}

#[derive(Debug)]
struct ShownMessage {
    /// The message's position among all messages that were shown, counted from 1.
    position: u64,
    /// The era in which a replica last sent the message.
    era: u64,
    owner: Arc<str>,
}

#[derive(Debug, Default)]
pub(crate) struct Inbox {
    /// The messages that were shown, and are not known to be acknowledged.
    handed: BTreeMap<MessageId, ShownMessage>,
    /// The number of messages that were shown.
    shown_count: u64,
    /// The number of shown messages that need an `ack`.
    received: u64,
    /// The position up to which the program has handled the shown messages.
    done_to: u64,
    /// Counts connections and changes of the account: an `ack` covers only messages of the current era.
    era: u64,
    owner: Arc<str>,
    pub(crate) catch_up: CatchUp,
    /// The id and era of the `ack` that is still unanswered, if any.
    ack: Option<(MessageId, u64)>,
    /// The smallest id in `handed` that may be from a history.
    oldest_past: Option<MessageId>,
}

impl Inbox {
    /// Starts a new *era*, a period with one connection and one account. Call it when either changes, because the messages of an earlier
    /// era cannot be acknowledged any more.
    pub(crate) fn new_era(&mut self, owner: &str) {
        self.era += 1;
        self.ack = None;
        self.catch_up = CatchUp::Done;
        if *self.owner != *owner {
            self.owner = Arc::from(owner);
        }
    }

    /// Records a direct message that a replica has sent. Returns its position, counted from 1, among the messages shown
    /// to the program, and whether it is new rather than a repeat.
    pub(crate) fn hand_out(&mut self, id: MessageId) -> (u64, bool) {
        if let Some(handed) = self.handed.get_mut(&id) {
            handed.era = self.era;
            return (handed.position, false);
        }
        self.shown_count += 1;
        self.received += 1;
        self.handed
            .insert(id, ShownMessage { position: self.shown_count, era: self.era, owner: Arc::clone(&self.owner) });
        (self.shown_count, true)
    }

    pub(crate) fn shown_count(&self) -> u64 {
        self.shown_count
    }

    /// Records a direct message that came in the reply to a `history`, and returns whether it is new. It can be
    /// acknowledged only once the replica has also pushed it, which happens unless another device has acknowledged it.
    pub(crate) fn record_from_history(&mut self, id: MessageId) -> bool {
        let is_new = !self.handed.contains_key(&id);
        if is_new {
            self.hand_out(id);
            self.handed.entry(id).and_modify(|handed| handed.era = NO_ERA);
            self.oldest_past = Some(self.oldest_past.map_or(id, |oldest| oldest.min(id)));
        }
        is_new
    }

    /// Records the push of `id`, and forgets older messages that came only in a history, because they will not be pushed any more.
    pub(crate) fn pushed(&mut self, id: MessageId) {
        if self.oldest_past.is_some_and(|oldest| oldest < id) {
            self.handed.retain(|&handed_id, handed| handed_id >= id || handed.era != NO_ERA);
            self.oldest_past = self.handed.iter().find(|(_, handed)| handed.era == NO_ERA).map(|(id, _)| *id);
        }
    }

    /// Counts a shown message that needs no `ack`.
    pub(crate) fn pass(&mut self) {
        self.shown_count += 1;
    }

    pub(crate) fn received(&self) -> u64 {
        self.received
    }

    /// Records that the program has handled the first `position` of the messages that it was shown.
    pub(crate) fn done(&mut self, position: u64) {
        self.done_to = self.done_to.max(position);
    }

    /// Whether all messages are known to be acknowledged.
    pub(crate) fn is_empty(&self) -> bool {
        self.handed.is_empty()
    }

    /// Returns whether there is nothing to fetch, and nothing to acknowledge in this era.
    pub(crate) fn is_quiescent(&self) -> bool {
        self.catch_up == CatchUp::Done && self.is_clear()
    }

    /// Returns the id for the next `ack` if one is due, and records that `ack` as pending.
    pub(crate) fn take_ack(&mut self) -> Option<MessageId> {
        if self.ack.is_some() {
            return None;
        }
        let this_era = self.handed.iter().filter(|(_, handed)| handed.era == self.era);
        let id = *this_era.take_while(|(_, handed)| handed.position <= self.done_to).last()?.0;
        self.ack = Some((id, self.era));
        Some(id)
    }

    /// Records that the pending `ack` took effect.
    pub(crate) fn acked(&mut self) {
        if let Some((id, era)) = self.ack.take() {
            self.handed.retain(|&handed_id, handed| handed_id > id || handed.era != era);
        }
    }

    /// Records that the pending `ack` was refused. With `for_good`, nothing more can be acknowledged in this era.
    pub(crate) fn ack_failed(&mut self, for_good: bool) {
        self.ack = None;
        if for_good {
            self.era += 1;
        }
    }

    /// Returns whether all messages of this era are acknowledged. The next page then begins after them.
    pub(crate) fn is_clear(&self) -> bool {
        self.ack.is_none() && !self.handed.values().any(|handed| handed.era == self.era)
    }

    /// Handles the end of a `deliver` reply, and returns the messages to show. Of the messages that have arrived since
    /// the request, the last `count` are its page, and the others were pushed.
    pub(crate) fn page(&mut self, count: u64) -> Vec<Message> {
        let CatchUp::Asked(DeliverPage { messages: mut page, last, cut_at, .. }) = std::mem::take(&mut self.catch_up)
        else {
            return Vec::new();
        };
        if cut_at.is_some() {
            // The replica repeats what gets no `ack`. Pushes after the end of the page are left to the next one.
            self.catch_up = CatchUp::Wanted;
            page.sort_by_key(|message| message.id);
            page.retain(|message| count > 0 && message.id <= last && self.hand_out(message.id).1);
            return page;
        }
        let pushed_len = page.len().saturating_sub(usize::try_from(count).unwrap_or(usize::MAX));
        let pushed: Vec<Message> = page.drain(..pushed_len).collect();
        if count >= PAGE_MESSAGES {
            // The next page may contain messages with smaller ids than these pushes, and will contain the pushes, too.
            self.catch_up = CatchUp::Wanted;
        } else {
            // This was the last page, so the other pushes are newer.
            page.extend(pushed);
        }
        page.retain(|message| self.hand_out(message.id).1);
        if self.catch_up == CatchUp::Done {
            self.forget_marked();
        }
        page
    }

    /// Forgets the account's messages from earlier eras, once all undelivered ones were sent again in this era. Their `ack` must have taken
    /// effect, although its reply was lost.
    pub(crate) fn forget_marked(&mut self) {
        let era = self.era;
        let owner = Arc::clone(&self.owner);
        self.handed.retain(|_, handed| handed.era == era || handed.owner != owner);
    }
}

#[cfg(test)]
mod tests {
    use chat::Millis;

    use super::*;

    fn message(id: u64) -> Message {
        Message { id: MessageId(id), from: "a".to_owned(), to: "b".to_owned(), time: Millis(0), text: "x".to_owned() }
    }

    fn asked(ids: impl IntoIterator<Item = u64>, bytes_max: usize) -> CatchUp {
        let mut page = DeliverPage::default();
        for id in ids {
            page.add(message(id), bytes_max);
        }
        CatchUp::Asked(page)
    }

    fn ids(messages: &[Message]) -> Vec<u64> {
        messages.iter().map(|message| message.id.0).collect()
    }

    #[test]
    fn a_short_page_ends_the_catch_up_with_the_pushes_in_order() {
        let mut mailbox = Inbox::default();
        mailbox.hand_out(MessageId(4));
        mailbox.new_era("");
        mailbox.catch_up = asked([6, 12, 4, 6], usize::MAX);
        assert_eq!(ids(&mailbox.page(2)), [6, 12]);
        assert_eq!(mailbox.catch_up, CatchUp::Done);
    }

    #[test]
    fn a_page_that_is_too_large_keeps_its_oldest_messages_and_another_one_follows() {
        let mut mailbox =
            Inbox { catch_up: asked([900, 901, 902, 1, 2, 3], 2 * message(1).memory()), ..Inbox::default() };
        assert_eq!(ids(&mailbox.page(3)), [1, 2]);
        assert_eq!(mailbox.catch_up, CatchUp::Wanted);
    }

    #[test]
    fn a_full_page_leaves_the_pushes_to_the_next() {
        let catch_up = asked([900, 901].into_iter().chain(1..=PAGE_MESSAGES), usize::MAX);
        let mut mailbox = Inbox { catch_up, ..Inbox::default() };
        assert_eq!(ids(&mailbox.page(PAGE_MESSAGES)), (1..=PAGE_MESSAGES).collect::<Vec<_>>());
        assert_eq!(mailbox.catch_up, CatchUp::Wanted);
        assert!(!mailbox.is_clear(), "the next page waits until the user is done with this one");
    }
}
