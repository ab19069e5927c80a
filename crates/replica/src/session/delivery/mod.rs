//! How messages reach a connection: pushed, fed from the mailbox to a slow reader, or printed by `deliver`. And how they are marked
//! as delivered.
//!
//! A connection was shown two ranges of ids, because both grow in the order of ids ([`chat::ShownRanges`]). A push that does not fit is
//! dropped, and the connection is *behind*: `SessionMailbox::missed_to` is past `shown.pushed_to`. From then on every push is dropped. Once
//! there is room, the connection reads the messages after `pushed_to` from the mailbox, page by page. So a slow reader costs one
//! number, and nothing comes twice or out of order.
//!
//! Messages in rooms, and those that the account sent on its other connections, are pushed and fed in the same order, and need no delivery
//! receipt. If this connection is behind, it remembers the messages that it sends, so that the feed leaves them out.
//!
//! The reply to a `send` is written before any newer message. A client shows its own message with the id from that reply, and would
//! otherwise have to insert it above one that it already shows.
//!
//! **`deliver`** has five steps:
//! 1. *Settle*: the messages that were shown before the last login are marked. So the mailbox knows which messages not to show again, for
//!    all accounts that the connection was logged in to.
//! 2. *Sync*: a linearizable read of the messages after the last push. After it, each message that was acknowledged to its sender
//!    before this request was pushed here, or is in the backlog. Without it, a message whose push is still on its way would be
//!    printed now, and pushed again. The first page says up to which id the others go, so that new mail does not make the request
//!    longer.
//! 3. *Page*: the backlog is printed, page by page as the socket takes it. Pushes wait. Messages newer than the sync are not printed,
//!    because they come as pushes.
//! 4. *Acknowledge* (automatic mode): the peer's kernel acknowledges the lines, then the marks take effect.
//! 5. The final line. Then the missed pushes are fed.

pub(super) mod acks;
#[cfg(test)]
pub(super) mod acks_tests;
pub mod backlog;
pub(super) mod mailbox;
pub(super) mod marks;
#[cfg(test)]
pub(super) mod tests;
pub(super) mod unacked;

use bytes::Bytes;
use chat::{
    AccountId, Answer, IdRange, MessageId, NoteCode, OkLine, Query, RenderedMessage, Reply, Undelivered, reads,
};

use super::barrier::{Deliver, DeliverStep, Step};
use super::core::{SessionCore, SessionPhase};
use super::limits::PAGE_MESSAGES;
use super::messages::{PushKind, RetryLater, SessionOp, SessionResponse};
use mailbox::{ReceiptsInFlight, Refetch};

/// After this many tries, [`super::limits::RETRY_PAUSE`] apart, a missed message that is not in the mailbox counts as removed.
const FAILED_REFETCHES_MAX: u8 = 8;

impl SessionCore {
    // ---- pushes

    pub(super) fn push(&mut self, account: AccountId, id: MessageId, line: &Bytes, kind: PushKind) {
        if self.principal.as_ref().is_none_or(|principal| principal.id != account) {
            return;
        }
        let is_late = id <= self.mailbox.shown.pushed_to;
        let is_behind = self.mailbox.is_behind();
        match kind {
            PushKind::Event if id <= self.mailbox.shown.pushes_after => {}
            _ if is_late && kind != PushKind::Event => {}
            PushKind::Own if is_behind => self.mailbox.own.push(id),
            PushKind::Own => self.mailbox.shown.pushed_to = id,
            _ => {
                let has_room = self.mailbox.marks.has_room() && self.memory.may_push(&self.held(), line.len());
                let is_shown = !is_behind && !self.is_printing() && !self.owes_reply() && has_room;
                match kind {
                    PushKind::Event if is_shown && !is_late => self.output.bytes.extend_from_slice(line),
                    PushKind::Event => self.miss_events(account),
                    _ if !is_shown => self.mailbox.miss(id),
                    PushKind::Received => self.show_push(id, line),
                    _ => self.show_without_receipt(id, line),
                }
            }
        }
    }

    /// Shows a typing notice if the connection is idle, so that it never takes the room of a message.
    pub(super) fn show_typing(&mut self, account: AccountId, line: &[u8]) {
        let is_idle = !self.mailbox.is_behind() && !self.is_printing() && !self.owes_reply() && self.output.is_taken();
        if self.account() == Some(account) && is_idle && self.memory.may_push(&self.held(), line.len()) {
            self.output.bytes.extend_from_slice(line);
        }
    }

    /// Tells the client, once in a turn, that it has missed events. Events are not stored, so a connection that is behind loses them.
    pub(super) fn miss_events(&mut self, account: AccountId) {
        if self.principal.as_ref().is_some_and(|principal| principal.id == account) {
            self.queue_note(
                NoteCode::EventsMissed,
                "events of rooms or read marks were left out; fetch your chats and their histories again",
            );
        }
    }

    /// Records that the replica has dropped this connection's pushes up to the id `to`.
    pub(super) fn missed(&mut self, account: AccountId, to: MessageId) {
        if self.principal.as_ref().is_some_and(|principal| principal.id == account) {
            self.mailbox.miss(to);
        }
    }

    /// Whether a known reply waits for room. No push may come before it, because it could be newer than the message that is
    /// acknowledged.
    fn owes_reply(&self) -> bool {
        self.replies.next_bytes().is_some()
    }

    /// Writes a message that needs no delivery receipt: one in a room, or one that the account sent itself.
    fn show_without_receipt(&mut self, id: MessageId, line: &Bytes) {
        self.output.bytes.extend_from_slice(line);
        self.mailbox.pushed(id);
    }

    fn show_push(&mut self, id: MessageId, line: &Bytes) {
        self.show_without_receipt(id, line);
        let after = std::mem::replace(&mut self.mailbox.marked_to, id);
        self.mailbox.mark_later(self.output.end(), after, id);
    }

    // ---- feeding

    /// Reads missed messages from the mailbox, when there is room for them.
    pub(super) fn continue_feed(&mut self) {
        let wanted = self.principal.is_some() && self.mailbox.is_behind() && self.mailbox.feed.is_none();
        // While a reply waits for room, a page would be dropped, and asked for again at once.
        if !wanted || self.paused || self.is_printing() || self.owes_reply() {
            return;
        }
        let Some(bytes_max) = self.memory.page(&self.held()) else {
            self.is_behind = true;
            return;
        };
        if self.mailbox.marks.room() >= PAGE_MESSAGES {
            let query = self.received(bytes_max);
            let slot = self.ask(self.now, SessionOp::ReadLocal(query));
            let expected = self.memory.page_cost(bytes_max);
            self.mailbox.feed = Some(Refetch { slot, missed_to: self.mailbox.missed_to, expected });
        }
    }

    fn received(&self, bytes_max: usize) -> Query {
        let account = self.mailbox.account;
        let after = self.mailbox.shown.pushed_to;
        reads::ReadFeed { account, after, limit: PAGE_MESSAGES, bytes_max }.into()
    }

    pub(super) fn on_refetch_answered(&mut self, result: Result<SessionResponse, RetryLater>) {
        let Some(feed) = self.mailbox.feed.take() else { return };
        match result {
            Ok(SessionResponse::Answer(Answer::ReadFeed((messages, rest)))) => {
                self.take_received(&messages, rest, feed.missed_to);
            }
            Ok(other) => debug_assert!(false, "{other:?} is no feed"),
            Err(later) => {
                self.paused = true;
                if self.deliver().is_some_and(|deliver| matches!(deliver.step, DeliverStep::Feed { .. })) {
                    self.finish(&later.into());
                }
            }
        }
    }

    /// Pushes messages that came after the last push, unless they would come between the lines of a reply.
    fn take_received(&mut self, messages: &[RenderedMessage], rest: Option<IdRange>, missed_to: MessageId) {
        // The room that was reserved for them is free now. Replies come first.
        self.write_replies();
        if self.is_printing() || self.owes_reply() {
            if let Some(last) = messages.last() {
                self.mailbox.miss(last.id);
            }
            return;
        }
        for RenderedMessage { id, line, received } in messages {
            if self.mailbox.own.binary_search(id).is_ok() {
                self.mailbox.pushed(*id);
            } else if *id > self.mailbox.shown.pushed_to {
                if *received { self.show_push(*id, line) } else { self.show_without_receipt(*id, line) }
            }
        }
        self.mailbox.has_more = rest.is_some();
        if let Some(rest) = rest {
            self.mailbox.pushed(MessageId(rest.from.0 - 1));
        } else {
            self.settle_missed(missed_to);
        }
        let pushed_to = self.mailbox.shown.pushed_to;
        if let Some(deliver) = self.deliver()
            && let DeliverStep::Feed { to } = deliver.step
            && (rest.is_none() || pushed_to >= to)
        {
            // Only after the sync: the state that answers a feed may be older than the request.
            deliver.step = DeliverStep::Page;
        }
    }

    /// Handles a feed that has reached the end of the mailbox. If a message that is known to be missed was not there, either reads do not
    /// show it yet, and a later try will, or it was removed. So it is given up after `FAILED_REFETCHES_MAX` tries.
    fn settle_missed(&mut self, missed_to: MessageId) {
        if missed_to <= self.mailbox.shown.pushed_to {
            self.mailbox.failed_refetches = 0;
            return;
        }
        self.mailbox.failed_refetches += 1;
        if self.mailbox.failed_refetches < FAILED_REFETCHES_MAX {
            self.paused = true;
        } else {
            self.mailbox.failed_refetches = 0;
            self.mailbox.pushed(missed_to);
            self.mailbox.marked_to = missed_to;
        }
    }

    // ---- deliver

    /// Starts the sync phase of a `deliver`: a linearizable read of the messages after the last push.
    fn ask_sync(&mut self) {
        let bytes_max = self.expect_page();
        let query = self.received(bytes_max);
        self.ask_page(SessionOp::Read(query));
        if let Some(deliver) = self.deliver() {
            deliver.step = DeliverStep::Sync;
        }
    }

    pub(super) fn deliver_answered(&mut self, answer: Answer) {
        let Some(deliver) = self.deliver() else { return };
        match (&deliver.step, answer) {
            (DeliverStep::Sync, Answer::ReadFeed((messages, rest))) => {
                deliver.step = DeliverStep::Feed { to: rest.map_or(MessageId(0), |rest| rest.to) };
                self.take_received(&messages, rest, MessageId(0));
            }
            (DeliverStep::Asked { limit }, Answer::ReadUndelivered(Undelivered { messages, left, cut })) => {
                let more = cut || messages.len() >= *limit;
                self.print_page(&messages, left, more);
            }
            (step, answer) => debug_assert!(false, "{answer:?} is no answer to {step:?}"),
        }
    }

    fn deliver(&mut self) -> Option<&mut Deliver> {
        match self.step() {
            Some(Step::Deliver(deliver)) => Some(deliver),
            _ => None,
        }
    }

    /// Advances the `deliver` in progress, if there is one. Returns whether it has finished.
    pub(super) fn continue_deliver(&mut self) -> bool {
        match self.deliver().map(|deliver| &deliver.step) {
            Some(DeliverStep::Settle) => {
                self.mailbox.is_unsettled &= !self.mailbox.is_all_marked();
                if self.mailbox.is_unsettled {
                    // The request waits for the marks, so retry them without a pause.
                    self.paused = false;
                } else if self.has_room_for_page() {
                    self.ask_sync();
                }
                false
            }
            Some(DeliverStep::Page) => {
                if self.has_room_for_page() {
                    self.ask_backlog();
                }
                false
            }
            Some(DeliverStep::Acknowledge { end, left }) => {
                let end = *end;
                let left = *left;
                let done = self.output.acknowledged >= end && !self.mailbox.is_marking();
                if done {
                    self.finish_deliver(left);
                } else if self.output.acknowledged >= end {
                    // The final line waits for the marks, so retry them without a pause.
                    self.paused = false;
                }
                done
            }
            _ => false,
        }
    }

    /// Requests the next page of undelivered messages for a `deliver`. A local read is enough, because the sync has shown that this
    /// replica's state is recent enough.
    fn ask_backlog(&mut self) {
        let bytes_max = self.expect_page();
        let account = self.mailbox.account;
        let shown = self.mailbox.shown;
        let manual = self.mailbox.manual;
        let Some(deliver) = self.deliver() else { return };
        let limit = usize::try_from(deliver.room).unwrap_or(usize::MAX).min(PAGE_MESSAGES);
        let again_after = manual.then_some(deliver.printed_to);
        deliver.step = DeliverStep::Asked { limit };
        // The number of messages left is only needed if the request's own limit ends it.
        let counts_left = limit as u64 == deliver.room;
        let query = reads::ReadUndelivered { account, shown, again_after, counts_left, limit, bytes_max };
        self.ask_page(SessionOp::ReadLocal(query.into()));
    }

    fn print_page(&mut self, messages: &[RenderedMessage], left: u64, more: bool) {
        let pushed_to = self.mailbox.shown.pushed_to;
        // Ids ascend, so all that came after the sync are at the end.
        let of_the_backlog = messages.partition_point(|message| message.id <= pushed_to);
        for RenderedMessage { id, line, .. } in &messages[..of_the_backlog] {
            self.output.bytes.extend_from_slice(line);
            self.printed(*id);
        }
        self.output.replied();
        let printed = of_the_backlog as u64;
        let newer = of_the_backlog < messages.len();
        let end = self.output.end();
        let manual = self.mailbox.manual;
        let Some(deliver) = self.deliver() else { return };
        deliver.count += printed;
        deliver.room -= printed;
        if more && !newer && deliver.room > 0 {
            deliver.step = DeliverStep::Page;
            return;
        }
        // Messages newer than the sync are pushed after this request.
        let left = if newer { 0 } else { left };
        deliver.step = DeliverStep::Acknowledge { end, left };
        if manual || deliver.count == 0 {
            self.finish_deliver(left);
        }
    }

    /// Records that `deliver` has written the message `id` to the output, and with it every undelivered message before it.
    fn printed(&mut self, id: MessageId) {
        let shown = &mut self.mailbox.shown;
        let after = shown.backlog_to;
        shown.backlog_to = after.max(id.min(shown.pushes_after));
        self.mailbox.mark_later(self.output.end(), after, id);
        if let Some(deliver) = self.deliver() {
            deliver.printed_to = id;
        }
    }

    fn finish_deliver(&mut self, left: u64) {
        if let Some(Deliver { count, .. }) = self.deliver() {
            let count = *count;
            self.finish(&Reply::Ok(OkLine::Deliver { count, left }));
        }
    }

    // ---- marks

    /// Submits the marks that are ready. Unless the connection is closing, only one submission is in flight at a time, for one account.
    pub(super) fn submit_receipts(&mut self) {
        if self.phase == SessionPhase::Ending {
            self.submit_last_receipts();
        } else if self.mailbox.marking.is_none()
            && !self.paused
            && let Some(marks) = self.mailbox.marks.take_ready()
        {
            let slot = self.ask(self.now, marks.clone().submission(self.barrier.is_some()));
            self.mailbox.marking = Some(Box::new(ReceiptsInFlight { slot, marks }));
        }
    }

    /// Submits all marks that are ready, because the connection is closing. Nothing waits for the answers.
    pub(super) fn submit_last_receipts(&mut self) {
        while let Some(marks) = self.mailbox.marks.take_ready() {
            self.ask(self.now, marks.submission(false));
        }
    }

    pub(super) fn marked(&mut self, result: Result<SessionResponse, RetryLater>) {
        let Some(marking) = self.mailbox.marking.take() else { return };
        let Err(later) = result else { return };
        if self.mailbox.manual {
            return;
        }
        self.mailbox.marks.give_back(marking.marks);
        self.paused = true;
        let awaits_marks =
            |deliver: &mut Deliver| matches!(deliver.step, DeliverStep::Settle | DeliverStep::Acknowledge { .. });
        if self.deliver().is_some_and(awaits_marks) {
            // The marks are tried again, and this connection is not shown the messages again.
            self.finish(&later.into());
        }
    }
}
