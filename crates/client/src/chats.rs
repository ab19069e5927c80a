//! Which messages of each chat were shown, so that the client continues without a gap after a lost connection.
//!
//! Messages in rooms, and those that the account sends on other connections, are pushed and need no `ack`. After each login, the client
//! asks for `chats`, and then for the history of each chat with new messages, one at a time.
//!
//! Promises
//! - Each message is shown once, and those of one chat in the order of their ids.
//! - A history begins after the newest id up to which all messages were shown. The reply to a `send` does not move that id, because a
//!   push with a smaller one may follow.
//! - Messages from before the first login are not fetched.
//!
//! Until the history of a chat is asked, its pushes are dropped, because the history contains them. Pushes that come during the request
//! wait for its reply. `mailbox` handles the delivery of direct messages.
//!
//! There is one gap: messages can be missed if the connection breaks between the first login and the reply to its `chats`. To close it, the
//! reply to a login would have to say from which entry on messages are pushed.

use std::collections::{BTreeMap, BTreeSet};

use chat::MessageId;
use chat::limits::{CHATS_MAX, TOPIC_BYTES_MAX};

use super::line::{Chat, Message};
use super::mailbox::PAGE_MESSAGES;

/// The key under which all direct messages count as one chat, because `history` without a name returns them together.
const DIRECT: &str = "";

/// The maximum number of ids in `Position::beyond`. Beyond it the oldest are forgotten, and their messages could be shown again.
const BEYOND_MAX: usize = 4096;

#[derive(Debug, Default)]
struct Position {
    /// The id up to which messages need not be shown, or `None` if the chat has not appeared in an answer to `chats` yet.
    from: Option<MessageId>,
    /// The id up to which all messages after `from` were shown.
    whole_to: MessageId,
    /// The messages after `whole_to` that were shown, or that this client sent.
    beyond: BTreeSet<MessageId>,
}

#[derive(Debug, Default)]
enum ChatList {
    #[default]
    Had,
    Wanted,
    Asked(Vec<Chat>),
}

/// A pending `history` request for the messages that were missed in one chat.
#[derive(Debug)]
struct MissedPage {
    chat: String,
    after: MessageId,
    past: KeptMessages,
    pushed: KeptMessages,
}

/// Collects messages until they reach a limit in bytes, and drops later ones.
#[derive(Debug, Default)]
struct KeptMessages {
    messages: Vec<Message>,
    bytes: usize,
    is_cut: bool,
}

impl KeptMessages {
    fn add(&mut self, message: Message, bytes_max: usize) {
        self.is_cut |= self.bytes >= bytes_max;
        if !self.is_cut {
            self.bytes += message.memory();
            self.messages.push(message);
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fetched {
    Chats(Vec<Chat>),
    Missed(Vec<Message>),
}

/// Tracks which messages of an account's chats were shown, and which gaps must be fetched.
#[derive(Debug, Default)]
pub(crate) struct Chats {
    owner: String,
    positions: BTreeMap<String, Position>,
    list: ChatList,
    /// Whether the account's chats were listed before.
    is_listed: bool,
    /// The chats with a gap, and the id at which it begins.
    missed: BTreeMap<String, MessageId>,
    page: Option<MissedPage>,
    /// Messages that are held back because they come from this account and may be the result of a `send` that is still
    /// unanswered, together with the later messages of the same chats.
    pub(crate) doubtful: Vec<Message>,
}

impl Position {
    /// Returns the id after which messages may be missing, or `otherwise` if nothing is known about the chat.
    fn resume_point(&self, otherwise: MessageId) -> MessageId {
        match self.from {
            None if self.whole_to == MessageId(0) => otherwise,
            from => self.whole_to.max(from.unwrap_or_default()),
        }
    }

    /// Records a message, and returns whether it is new. `is_whole` says that all messages before it were shown.
    fn take(&mut self, id: MessageId, is_whole: bool) -> bool {
        if id <= self.whole_to {
            return false;
        }
        let is_new = !self.beyond.contains(&id);
        if is_whole {
            self.whole_to = id;
            self.beyond = self.beyond.split_off(&MessageId(id.0.saturating_add(1)));
        } else {
            self.beyond.insert(id);
            if self.beyond.len() > BEYOND_MAX {
                self.beyond.pop_first();
            }
        }
        is_new
    }
}

fn chat_of(to: &str) -> &str {
    if to.starts_with('#') { to } else { DIRECT }
}

impl Chats {
    /// Records a login to the account `owner`, after which its chats must be listed.
    pub(crate) fn entered(&mut self, owner: &str) {
        if self.owner != owner {
            *self = Chats { owner: owner.to_owned(), ..Chats::default() };
        }
        self.put_back();
        self.list = ChatList::Wanted;
    }

    /// Requeues the pending `chats` or `history` request, which was not answered.
    pub(crate) fn put_back(&mut self) {
        if let Some(page) = self.page.take() {
            self.missed.insert(page.chat, page.after);
        }
        if let ChatList::Asked(_) = self.list {
            self.list = ChatList::Wanted;
        }
    }

    /// Handles a pushed message that needs no `ack`, and returns it if it is to be shown at once. While its chat's
    /// history is being fetched, up to `bytes_max` of such messages are held back, and the others are fetched later.
    pub(crate) fn pushed(&mut self, message: Message, bytes_max: usize) -> Option<Message> {
        let chat = chat_of(&message.to);
        if let Some(page) = self.page.as_mut().filter(|page| page.chat == chat) {
            page.pushed.add(message, bytes_max);
            return None;
        }
        if !self.follows(chat) {
            self.miss(chat.to_owned(), message.id);
            return None;
        }
        let position = match self.positions.get_mut(chat) {
            Some(position) => position,
            None => self.positions.entry(chat.to_owned()).or_default(),
        };
        position.take(message.id, true).then_some(message)
    }

    /// Records that the direct message `id` was dropped without being shown, so that it is fetched later.
    pub(crate) fn dropped(&mut self, id: MessageId) {
        if self.page.as_ref().is_none_or(|page| page.chat != DIRECT) {
            self.miss(DIRECT.to_owned(), id);
        }
    }

    fn miss(&mut self, chat: String, id: MessageId) {
        let before = MessageId(id.0.saturating_sub(1));
        let after = self.positions.get(&chat).map_or(before, |position| position.resume_point(before));
        self.missed.entry(chat).or_insert(after);
    }

    /// Returns whether the chat has no gap, so that pushes alone keep it complete.
    fn follows(&self, chat: &str) -> bool {
        matches!(self.list, ChatList::Had)
            && !self.missed.contains_key(chat)
            && self.page.as_ref().is_none_or(|page| page.chat != chat)
    }

    /// Records that the direct message `id` was shown. `is_push` says that the replica has pushed all messages before
    /// it.
    pub(crate) fn received(&mut self, id: MessageId, is_push: bool) {
        let is_whole = is_push && self.follows(DIRECT);
        let position = self.positions.entry(DIRECT.to_owned()).or_default();
        if is_whole || Some(id) > position.from {
            position.take(id, is_whole);
        }
    }

    pub(crate) fn sent(&mut self, to: &str, id: MessageId) {
        self.doubtful.retain(|message| message.id != id);
        // Messages to oneself count as received.
        if to != self.owner {
            self.positions.entry(chat_of(to).to_owned()).or_default().take(id, false);
        }
    }

    pub(crate) fn left(&mut self, room: &str) {
        self.positions.remove(room);
        self.missed.remove(room);
    }

    /// Returns the next `chats` or `history` request to send, if any. `is_delivered` says that all undelivered messages were fetched, which
    /// the history of direct messages waits for.
    pub(crate) fn next_request(&mut self, is_delivered: bool) -> Option<String> {
        match self.list {
            ChatList::Asked(_) => return None,
            ChatList::Wanted => {
                self.list = ChatList::Asked(Vec::new());
                return Some(format!("chats|{CHATS_MAX}"));
            }
            ChatList::Had => {}
        }
        if self.page.is_some() {
            return None;
        }
        let chat = self.missed.keys().find(|chat| is_delivered || chat.as_str() != DIRECT)?.clone();
        let after = self.missed.remove(&chat)?;
        let next_request = format!("history|{chat}|>{after}|{PAGE_MESSAGES}");
        self.page = Some(MissedPage { chat, after, past: KeptMessages::default(), pushed: KeptMessages::default() });
        Some(next_request)
    }

    /// Handles a data line of the reply to the pending `chats` or `history` request. Beyond `bytes_max`, messages are
    /// left for the next page, and chats are stored without their topics.
    pub(crate) fn line(&mut self, line: &str, bytes_max: usize) {
        if let (ChatList::Asked(chats), Some(mut chat)) = (&mut self.list, Chat::parse(line)) {
            if chats.len() * TOPIC_BYTES_MAX >= bytes_max {
                chat.topic = String::new();
            }
            chats.push(chat);
        } else if let (Some(page), Some(message)) = (&mut self.page, Message::parse(line)) {
            page.past.add(message, bytes_max);
        }
    }

    /// Returns whether the message `id`, whose line is the next one of the pending history, will be shown.
    pub(crate) fn will_show(&self, id: MessageId, bytes_max: usize) -> bool {
        let Some(page) = self.page.as_ref().filter(|page| page.past.bytes < bytes_max) else { return false };
        self.positions.get(&page.chat).is_none_or(|position| id > position.whole_to && !position.beyond.contains(&id))
    }

    /// Handles the `ok` that ends the pending `chats` or `history` request, and returns what was fetched.
    pub(crate) fn answered(&mut self) -> Fetched {
        match std::mem::take(&mut self.list) {
            ChatList::Asked(chats) => {
                self.listed(&chats);
                Fetched::Chats(chats)
            }
            other => {
                self.list = other;
                Fetched::Missed(self.page_answered())
            }
        }
    }

    /// Handles an `err` reply to the pending `chats` or `history` request, which means that the account has left the
    /// room or the replica does not support rooms. Returns the messages that were held back and can be shown.
    pub(crate) fn refused(&mut self) -> Vec<Message> {
        self.list = ChatList::Had;
        if let Some(page) = &mut self.page {
            page.past = KeptMessages::default();
        }
        self.page_answered()
    }

    fn listed(&mut self, chats: &[Chat]) {
        if !self.is_listed {
            self.is_listed = true;
            // Ids ascend in the whole cluster, so all later messages have greater ones.
            let newest = chats.iter().map(Chat::newest_id).max().unwrap_or_default();
            for chat in chats.iter().map(|chat| chat_of(&chat.name)).chain([DIRECT]) {
                let from = self.missed.get(chat).copied().unwrap_or(newest);
                self.positions.entry(chat.to_owned()).or_default().from = Some(from);
            }
            return;
        }
        for chat in chats {
            let name = chat_of(&chat.name);
            let position = self.positions.entry(name.to_owned()).or_default();
            // The read mark of a room begins when the account joins it.
            let after = position.resume_point(chat.read);
            position.from.get_or_insert(after);
            if chat.newest_id() > after {
                let wanted = self.missed.entry(name.to_owned()).or_insert(after);
                *wanted = after.min(*wanted);
            }
        }
    }

    fn page_answered(&mut self) -> Vec<Message> {
        let Some(MissedPage { chat, after, past, pushed }) = self.page.take() else { return Vec::new() };
        let is_cut = past.is_cut || pushed.is_cut;
        let mut past = past.messages;
        if is_cut || past.len() as u64 >= PAGE_MESSAGES {
            // There may be more, with smaller ids than the pushes.
            self.missed.insert(chat.clone(), past.last().map_or(after, |last| last.id));
        } else {
            past.extend(pushed.messages);
        }
        let position = self.positions.entry(chat).or_default();
        past.retain(|message| position.take(message.id, true));
        past
    }
}

#[cfg(test)]
mod tests {
    use chat::Millis;

    use super::*;

    fn message(id: u64, to: &str) -> Message {
        Message { id: MessageId(id), from: "bob".to_owned(), to: to.to_owned(), time: Millis(0), text: "x".to_owned() }
    }

    fn ids(answer: Fetched) -> Vec<u64> {
        let Fetched::Missed(messages) = answer else { panic!("a history was asked") };
        messages.iter().map(|message| message.id.0).collect()
    }

    /// A login, and the answer to `chats`: names, newest messages and marks.
    fn log_in(chats: &mut Chats, listed: &[(&str, u64, u64)]) {
        chats.entered("alice");
        assert_eq!(chats.next_request(true).as_deref(), Some("chats|1000"));
        for (name, newest, read) in listed {
            chats.line(&format!("chat|{name}|{newest}|2026-11-21T14:40:00.000Z|{read}|0|"), usize::MAX);
        }
        assert!(matches!(chats.answered(), Fetched::Chats(chats) if chats.len() == listed.len()));
    }

    fn past(chats: &mut Chats, ids: &[u64], room: &str) {
        for id in ids.iter() {
            chats.line(&format!("past|{id}|bob|{room}|2026-11-21T14:40:00.000Z|x"), usize::MAX);
        }
    }

    #[test]
    fn messages_from_before_the_first_login_are_not_fetched() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 3), ("bob", 40, 0)]);
        assert_eq!(chats.next_request(true), None);
        // It was on its way already when the list was made.
        assert!(chats.pushed(message(49, "#ops"), usize::MAX).is_some());
        assert!(chats.pushed(message(51, "#ops"), usize::MAX).is_some());
    }

    #[test]
    fn after_a_reconnect_only_changed_chats_are_fetched_from_their_positions() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 3), ("#lunch", 20, 3), ("#quiet", 30, 30)]);
        assert!(chats.pushed(message(60, "#ops"), usize::MAX).is_some());
        chats.sent("#ops", MessageId(63));
        log_in(&mut chats, &[("#ops", 64, 3), ("#lunch", 61, 61), ("#new", 62, 55), ("#quiet", 30, 30)]);
        assert_eq!(
            chats.next_request(true).as_deref(),
            Some("history|#lunch|>50|3"),
            "another device has read it, this one not"
        );
        past(&mut chats, &[61], "#lunch");
        assert_eq!(ids(chats.answered()), [61]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#new|>55|3"), "it was entered elsewhere");
        past(&mut chats, &[62], "#new");
        assert_eq!(ids(chats.answered()), [62]);
        assert_eq!(
            chats.next_request(true).as_deref(),
            Some("history|#ops|>60|3"),
            "the answer to a send does not move it"
        );
        past(&mut chats, &[61, 63, 64], "#ops");
        assert_eq!(ids(chats.answered()), [61, 64], "63 was sent from here");
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>64|3"));
        assert_eq!(ids(chats.answered()), [0; 0]);
        assert_eq!(chats.next_request(true), None);
    }

    #[test]
    fn pushes_that_overtake_the_history_wait_for_it() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 50)]);
        chats.entered("alice");
        assert_eq!(chats.pushed(message(52, "#ops"), usize::MAX), None, "it is not known yet what is missing");
        log_in(&mut chats, &[("#ops", 52, 50)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>50|3"));
        assert_eq!(chats.pushed(message(53, "#ops"), usize::MAX), None);
        assert_eq!(chats.pushed(message(54, "#ops"), usize::MAX), None);
        past(&mut chats, &[51, 52, 53], "#ops");
        assert_eq!(ids(chats.answered()), [51, 52, 53], "there may be more: 54 is left for the next page");
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>53|3"));
        assert_eq!(chats.pushed(message(55, "#ops"), usize::MAX), None);
        past(&mut chats, &[54], "#ops");
        assert_eq!(ids(chats.answered()), [54, 55]);
        assert!(chats.pushed(message(56, "#ops"), usize::MAX).is_some());
    }

    #[test]
    fn messages_beyond_the_byte_limit_are_requested_again() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 50)]);
        log_in(&mut chats, &[("#ops", 52, 50)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>50|3"));
        for id in [51, 52] {
            chats.line(&format!("past|{id}|bob|#ops|2026-11-21T14:40:00.000Z|x"), 1);
        }
        assert_eq!(ids(chats.answered()), [51]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>51|3"));
        past(&mut chats, &[52], "#ops");
        assert_eq!([53, 54].map(|id| chats.pushed(message(id, "#ops"), 1)), [None, None]);
        assert_eq!(ids(chats.answered()), [52]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>52|3"), "a push was dropped");
    }

    #[test]
    fn two_messages_right_after_the_login_are_both_shown() {
        let mut chats = Chats::default();
        chats.entered("alice");
        assert_eq!(chats.pushed(message(51, "#ops"), usize::MAX), None);
        assert_eq!(chats.pushed(message(52, "#ops"), usize::MAX), None);
        log_in(&mut chats, &[("#ops", 52, 3)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>50|3"));
        past(&mut chats, &[51, 52], "#ops");
        assert_eq!(ids(chats.answered()), [51, 52]);
    }

    #[test]
    fn after_a_change_of_account_no_old_lines_are_shown() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 3)]);
        chats.entered("carol");
        assert_eq!(chats.next_request(true).as_deref(), Some("chats|1000"));
        chats.line("chat|#ops|50|2026-11-21T14:40:00.000Z|3|0|", usize::MAX);
        chats.line("chat|#dev|49|2026-11-21T14:40:00.000Z|3|0|", usize::MAX);
        chats.answered();
        assert_eq!(chats.next_request(true), None, "both are from before her login");
    }

    #[test]
    fn a_push_before_the_first_list_is_not_lost_with_the_connection() {
        let mut chats = Chats::default();
        chats.entered("alice");
        assert_eq!(chats.pushed(message(51, "#ops"), usize::MAX), None);
        log_in(&mut chats, &[("#ops", 51, 3)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>50|3"));
        log_in(&mut chats, &[("#ops", 51, 3)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>50|3"));
        past(&mut chats, &[51], "#ops");
        assert_eq!(ids(chats.answered()), [51]);
    }

    #[test]
    fn direct_messages_that_another_device_has_had_are_fetched_after_the_mailbox() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("bob", 40, 0)]);
        chats.received(MessageId(41), true);
        log_in(&mut chats, &[("bob", 44, 0), ("carol", 43, 0)]);
        chats.received(MessageId(43), false);
        assert_eq!(chats.next_request(false), None);
        assert_eq!(chats.next_request(true).as_deref(), Some("history||>41|3"));
        past(&mut chats, &[43, 44], "alice");
        assert_eq!(ids(chats.answered()), [44]);
    }

    #[test]
    fn leaving_a_room_discards_its_state() {
        let mut chats = Chats::default();
        log_in(&mut chats, &[("#ops", 50, 50)]);
        assert!(chats.pushed(message(51, "#ops"), usize::MAX).is_some());
        chats.left("#ops");
        log_in(&mut chats, &[("#ops", 90, 80)]);
        assert_eq!(chats.next_request(true).as_deref(), Some("history|#ops|>80|3"), "it was entered again at 80");
        assert_eq!(chats.pushed(message(91, "#ops"), usize::MAX), None);
        assert_eq!(chats.refused(), [message(91, "#ops")], "and left again: what was pushed counts");
    }
}
