//! Replays what a client missed before its login, after each `JOIN`, and decides which old direct messages count as delivered.
//!
//! The client gets old direct messages as history, which marks nothing. An `ack` covers them only after a `deliver`, which begins with the
//! oldest undelivered message and can leave none out. So the gateway fetches them once more, and acknowledges them up to the first that
//! the client was not sent. That one and the later ones stay undelivered.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::MessageId;
use chat::limits::UNREAD_MAX;
use plainsong_client::{Chat, Message};

use super::paging::{Anchor, PageDirection, SELECTED_PAGE_MAX};
use super::rooms::AccountChat;
use super::{Dialog, ReplyResult, code};
use crate::caps::Caps;
use crate::exchange::DriverAction;
use crate::push_queue::MessageSpan;
use crate::writer::Author;

/// The maximum number of missed messages per chat that are replayed to a client without `CHATHISTORY`.
const MISSED_MAX: usize = 100;
/// The maximum number of history pages that are read to find them among the account's own messages.
const SEARCHED_PAGES_MAX: usize = 5;
/// The maximum number of old direct messages that are remembered as sent to the client. Further ones stay undelivered.
const SENT_MAX: usize = 4096;
/// How long the last `ack` of old direct messages waits for the client's kernel.
const KERNEL_ACK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum UndeliveredState {
    /// The client may not have been sent all undelivered messages yet.
    #[default]
    Waiting,
    /// The client library has been told to fetch the undelivered messages, so that they can be acknowledged.
    Fetched,
    /// The remaining messages stay undelivered.
    Left,
}

/// The direct messages that were undelivered at the login.
#[derive(Debug, Default)]
pub(super) struct UndeliveredMail {
    /// The number of undelivered messages, from the reply to `login`.
    pub(super) count: u64,
    state: UndeliveredState,
    /// The old direct messages that the client was sent, in ascending order.
    sent: Vec<MessageId>,
    /// The people whose newest unread message the client has not asked for yet.
    unfetched: BTreeSet<String>,
}

impl UndeliveredMail {
    pub(super) fn note_sent(&mut self, id: MessageId) {
        if self.state != UndeliveredState::Left
            && self.sent.len() < SENT_MAX
            && let Err(at) = self.sent.binary_search(&id)
        {
            self.sent.insert(at, id);
        }
    }

    /// Records that the IRC client has fetched the history of `chat` up to its newest message.
    pub(super) fn note_fetched(&mut self, chat: &str) {
        self.unfetched.remove(chat);
    }
}

/// The messages of one chat that a client has missed.
#[derive(Debug, Default)]
struct MissedMessages {
    /// The newest missed messages, which are replayed.
    shown: MessageSpan,
    left_out: usize,
    /// Whether there may be older missed messages that were not counted.
    has_more: bool,
}

impl Dialog {
    /// Returns whether the gateway replays missed messages to this client unasked: it supports `server-time`, but cannot fetch history
    /// itself.
    pub(super) fn gets_missed(&self) -> bool {
        self.has(Caps::TIME) && !self.has(Caps::HISTORY)
    }

    /// After the login, joins the IRC client to the account's rooms, and replays the messages that it has missed if it
    /// cannot fetch them itself. `user` is its `USER` name, which identifies where it left off.
    pub(super) async fn resume(&mut self, chats: Vec<AccountChat>, user: &str) -> ReplyResult<()> {
        let bookmark = self.gateway_state.borrow().bookmark(&self.me, user, self.now());
        let newest = chats.iter().map(|listed| listed.chat.newest_id()).max().unwrap_or_default();
        if self.has(Caps::TIME) || self.has(Caps::HISTORY) {
            self.exchange.borrow_mut().pushes.history_to = newest;
        }
        for shows_rooms in [true, false] {
            for listed in chats.iter().rev().filter(|listed| listed.chat.is_room() == shows_rooms) {
                let chat = &listed.chat;
                self.take_step().await;
                self.mark_seen(&chat.name, chat.newest_id());
                if (!chat.is_room() || self.show_room(listed, false).await?) && self.gets_missed() {
                    self.show_missed(chat, bookmark).await?;
                }
                if !chat.is_room() && chat.unread > 0 && self.has(Caps::HISTORY) && self.undelivered.count > 0 {
                    self.undelivered.unfetched.insert(chat.name.clone());
                }
            }
        }
        if self.gets_missed() {
            self.exchange.borrow_mut().add_ack_point(Some(newest), None);
        }
        Ok(())
    }

    async fn show_missed(&mut self, chat: &Chat, bookmark: Option<MessageId>) -> ReplyResult<()> {
        // If the read mark is later, the client gets what is unread.
        let bookmark = bookmark.filter(|bookmark| *bookmark >= chat.read);
        let after = bookmark.unwrap_or(chat.read);
        if chat.newest_id() <= after || bookmark.is_none() && chat.unread == 0 {
            return Ok(());
        }
        // The account's own messages are never unread.
        let is_missed = |dialog: &Self, message: &Message| {
            dialog.is_for_client(message) && (bookmark.is_some() || message.from != dialog.me)
        };
        let shown = async {
            let mut missed = self.find_missed(chat, after, bookmark.is_none(), is_missed).await?;
            self.send_omitted_notice(&chat.name, &missed);
            if missed.shown.count == 0 {
                return Ok(());
            }
            self.out.open_batch(&["chathistory", &chat.name]);
            let shown = self.show_span(&chat.name, &mut missed.shown, is_missed).await;
            self.out.close_batch();
            shown
        };
        // A refusal means that the account has just left the room.
        shown.await.or_else(|last| if code(&last).is_some() { Ok(()) } else { Err(last) })
    }

    /// Selects the newest missed messages after the id `after`. If these are the `unread` ones, the replica has already counted them.
    /// Otherwise, one further page is read to count those that are left out.
    async fn find_missed(
        &mut self,
        chat: &Chat,
        after: MessageId,
        are_unread: bool,
        is_missed: impl Fn(&Self, &Message) -> bool,
    ) -> ReplyResult<MissedMessages> {
        let mut missed = MissedMessages::default();
        let mut before = MessageId(chat.newest_id().0 + 1);
        let mut count = MISSED_MAX + 1;
        for pages in 1..=SEARCHED_PAGES_MAX {
            let mut page = self.neighbours(&chat.name, Anchor::Id(before), PageDirection::Older, count).await?;
            page.retain(|message| message.id > after);
            for message in page.iter().filter(|message| is_missed(self, message)) {
                if missed.shown.count < MISSED_MAX { missed.shown.add(message.id) } else { missed.left_out += 1 }
            }
            let Some(oldest) = page.last().filter(|_| page.len() == count) else { return Ok(missed) };
            if missed.left_out > 0 && (are_unread || pages > 1) {
                break;
            }
            before = oldest.id;
            count = SELECTED_PAGE_MAX;
        }
        let unread_left = if are_unread { (chat.unread as usize).saturating_sub(missed.shown.count) } else { 0 };
        let is_exact = are_unread && unread_left >= missed.left_out && chat.unread < UNREAD_MAX;
        Ok(MissedMessages { left_out: missed.left_out.max(unread_left), has_more: !is_exact, ..missed })
    }

    fn send_omitted_notice(&mut self, chat: &str, missed: &MissedMessages) {
        let number = match (missed.left_out, missed.has_more) {
            (0, _) => return,
            (1, false) => "1 earlier message is".to_owned(),
            (1, true) => "earlier messages are".to_owned(),
            (count, false) => format!("{count} earlier messages are"),
            (count, true) => format!("at least {count} earlier messages are"),
        };
        let place = if chat.starts_with('#') { "in" } else { "with" };
        let text = format!("{number} left out {place} {chat} - the web client shows all");
        self.out.line(Author::at("", self.date()), &["NOTICE", &self.me], Some(&text));
    }

    /// Returns whether it is time to fetch the direct messages that were undelivered at the login, in order to
    /// acknowledge them. They are fetched only once, so this waits until the IRC client has been sent as many as it
    /// will get.
    pub(super) fn may_fetch_undelivered(&self) -> bool {
        let UndeliveredMail { count, state, sent, unfetched } = &self.undelivered;
        let needed = if self.gets_missed() { 1 } else { (*count).min(SENT_MAX as u64) };
        *count > 0 && *state == UndeliveredState::Waiting && unfetched.is_empty() && sent.len() as u64 >= needed
    }

    pub(super) async fn fetch_undelivered(&mut self) {
        self.undelivered.state = UndeliveredState::Fetched;
        self.request_action(DriverAction::FetchUndelivered);
        // The first of them come before this reply, and so before a `QUIT` is read.
        let _ = self.ask("ping").await;
    }

    /// Handles a direct message that was undelivered at the login, and is the `number`th message from the client
    /// library. It will be acknowledged if it was sent to the IRC client. Otherwise it stays undelivered, like all
    /// later messages from before the login.
    pub(super) async fn settle_undelivered(&mut self, id: MessageId, number: u64) {
        if self.undelivered.sent.binary_search(&id).is_ok() {
            self.exchange.borrow_mut().add_ack_point(None, Some(number));
        } else {
            self.leave_undelivered().await;
        }
    }

    /// Leaves the unacknowledged direct messages from before the login undelivered, so that acknowledging newer
    /// messages does not cover them.
    pub(super) async fn leave_undelivered(&mut self) {
        if self.undelivered.state == UndeliveredState::Left {
            return;
        }
        self.undelivered = UndeliveredMail { state: UndeliveredState::Left, ..UndeliveredMail::default() };
        self.pause(KERNEL_ACK_TIMEOUT, |exchange| exchange.direct_in_transit == 0).await;
        // An `ack` that is under way is answered before this, and so the next one is sent before the action.
        let _ = self.ask("ping").await;
        self.request_action(DriverAction::LeaveUndelivered);
        // The library has carried out the action when this is answered.
        let _ = self.ask("ping").await;
    }
}
