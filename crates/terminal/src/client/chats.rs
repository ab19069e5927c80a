//! Counts the unread messages of each chat, decides which of them alert the user, and advances the read marks. This module is pure.
//!
//! A message is counted once, even if it is both included in the list of chats and pushed. A read mark advances only to messages that were
//! shown, and at most once a second.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{DataLine, Level, MessageId};
use plainsong_client::Chat;

use super::rooms::is_room;

const MARK_EVERY: Duration = Duration::from_secs(1);

/// How many chats with unread messages the prompt names. For the rest, it shows only their number.
const PROMPT_CHATS_MAX: usize = 2;

/// The maximum number of unread messages that are counted for one chat. Replicas have the same limit.
const UNREAD_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct ChatStates {
    chats: BTreeMap<String, ChatState>,
    marked_at: Option<Instant>,
    /// When the next read marks are due.
    due: Option<Instant>,
}

#[derive(Debug, Default)]
struct ChatState {
    /// The room's topic, or `None` until the replica has reported it.
    topic: Option<String>,
    /// The newest message in the list of chats, and the number of unread ones up to there.
    listed_to: MessageId,
    listed: u64,
    /// The ids of the unread messages that are newer than `listed_to`.
    later: BTreeSet<MessageId>,
    shown_to: MessageId,
    read_to: MessageId,
    reported: Option<ChatAlert>,
    /// The chat's notification level, or `None` for the default.
    level: Option<Level>,
    /// In a direct chat, the id at which the current account of that name begins, if an earlier one was deleted; otherwise 0.
    began: MessageId,
    is_new_account_reported: bool,
}

/// A notice about a chat that is not open. Each kind is reported once, until the chat is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ChatAlert {
    /// The chat has a new message.
    NewMessage,
    /// A new message mentions the user.
    Mention,
}

impl ChatState {
    fn unread(&self) -> u64 {
        self.listed + self.later.len() as u64
    }

    /// Marks the messages up to `up_to` as read.
    fn seen(&mut self, up_to: MessageId) {
        self.later = self.later.split_off(&MessageId(up_to.0.saturating_add(1)));
        if up_to >= self.listed_to {
            self.listed = 0;
        }
        if self.unread() == 0 {
            self.reported = None;
        }
    }
}

impl ChatStates {
    fn chat(&mut self, name: &str) -> &mut ChatState {
        self.chats.entry(name.to_owned()).or_default()
    }

    /// Updates topics, unread counts and read marks from the replica's list of chats.
    pub(super) fn listed(&mut self, chats: &[Chat]) {
        for listed in chats {
            let chat = self.chat(&listed.name);
            chat.topic = Some(listed.topic.clone());
            chat.listed = listed.unread;
            chat.listed_to = listed.newest_id();
            chat.later = chat.later.split_off(&MessageId(chat.listed_to.0.saturating_add(1)));
            chat.read_to = chat.read_to.max(listed.read);
            chat.reported = (chat.unread() > 0).then_some(ChatAlert::NewMessage).max(chat.reported);
            chat.seen(chat.shown_to);
        }
    }

    /// Handles the reply to `notify` without arguments, which lists all levels that differ from the default.
    pub(super) fn replace_levels<'a>(&mut self, lines: impl Iterator<Item = DataLine<'a>>) {
        for chat in self.chats.values_mut() {
            chat.level = None;
        }
        for line in lines {
            if let DataLine::Level { chat, level, .. } = line {
                self.set_level(chat, Some(level));
            }
        }
    }

    pub(super) fn set_level(&mut self, name: &str, level: Option<Level>) {
        self.chat(name).level = level;
    }

    /// Returns whether a message in this chat alerts the user. `is_mention` says whether it mentions them.
    pub(super) fn alerts(&self, name: &str, is_mention: bool) -> bool {
        match self.chats.get(name).and_then(|chat| chat.level) {
            Some(Level::All) => true,
            Some(Level::Mentioned) => is_mention,
            Some(Level::Nothing) => false,
            None => is_mention || !is_room(name),
        }
    }

    /// Counts a message in a chat that is not open. Returns the notice to show, if there is a new one.
    pub(super) fn on_background_message(&mut self, name: &str, id: MessageId, is_mention: bool) -> Option<ChatAlert> {
        let chat = self.chat(name);
        if id > chat.listed_to.max(chat.read_to) {
            chat.later.insert(id);
            if chat.later.len() > UNREAD_MAX {
                chat.later.pop_first();
            }
        }
        let alert = if is_mention { ChatAlert::Mention } else { ChatAlert::NewMessage };
        if Some(alert) <= chat.reported || chat.level == Some(Level::Nothing) {
            return None;
        }
        chat.reported = Some(alert);
        Some(alert)
    }

    /// Records that message `id` of the chat `name` was shown, and schedules a request that marks it as read.
    pub(super) fn shown(&mut self, name: &str, id: MessageId, now: Instant) {
        let chat = self.chat(name);
        chat.shown_to = chat.shown_to.max(id);
        chat.seen(id);
        if chat.shown_to > chat.read_to {
            let at = self.marked_at.map_or(now, |at| now.max(at + MARK_EVERY));
            self.due.get_or_insert(at);
        }
    }

    /// Records that another device has read the chat `name` up to the message `up_to`.
    pub(super) fn read(&mut self, name: &str, up_to: MessageId) {
        let chat = self.chat(name);
        chat.read_to = chat.read_to.max(up_to);
        chat.seen(up_to);
    }

    /// Records that the current account called `name` was created at the message id `at`. Older messages belong to an
    /// earlier account with the same name.
    pub(super) fn began(&mut self, name: &str, at: MessageId) {
        let chat = self.chat(name);
        if at > chat.began {
            chat.began = at;
            chat.is_new_account_reported = false;
        }
    }

    /// Returns whether to tell the user, ahead of the message `before`, that `name` belongs to a new account. It
    /// returns `true` only once for each new account.
    pub(super) fn take_new_account_notice(&mut self, name: &str, before: MessageId) -> bool {
        let chat = self.chats.get_mut(name).filter(|chat| chat.began > MessageId(0) && chat.began < before);
        let Some(chat) = chat else { return false };
        let is_due = !chat.is_new_account_reported;
        chat.is_new_account_reported = true;
        is_due
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.due
    }

    /// Returns the `read` requests that mark the shown messages as read, and records those messages as read.
    pub(super) fn marks(&mut self, now: Instant) -> Vec<String> {
        if self.due.take().is_none() {
            return Vec::new();
        }
        self.marked_at = Some(now);
        let due = self.chats.iter_mut().filter(|(_, chat)| chat.shown_to > chat.read_to);
        let mark = |(name, chat): (&String, &mut ChatState)| {
            chat.read_to = chat.shown_to;
            format!("read|{name}|{}", chat.read_to)
        };
        due.map(mark).collect()
    }

    pub(super) fn left(&mut self, room: &str) {
        self.chats.remove(room);
    }

    pub(super) fn rooms(&self) -> impl Iterator<Item = &str> {
        self.chats.keys().map(String::as_str).filter(|name| name.starts_with('#'))
    }

    pub(super) fn set_topic(&mut self, room: &str, topic: &str) {
        self.chat(room).topic = Some(topic.to_owned());
    }

    /// Returns a room's topic, which is empty if it has none, or `None` if the replica has not reported it yet.
    pub(super) fn topic(&self, room: &str) -> Option<&str> {
        self.chats.get(room)?.topic.as_deref()
    }

    /// Returns whether the account is known to have a chat with this name.
    pub(super) fn contains(&self, name: &str) -> bool {
        self.chats.contains_key(name)
    }

    /// Returns a chat's number of unread messages, and its read mark.
    pub(super) fn unread(&self, name: &str) -> (u64, MessageId) {
        self.chats.get(name).map_or((0, MessageId(0)), |chat| (chat.unread(), chat.read_to))
    }

    /// Returns the name and unread count of each chat that has unread messages, except the open one.
    pub(super) fn unread_chats(&self, open: Option<&str>) -> Vec<String> {
        let entries = self.chats.iter().filter(|(name, chat)| chat.unread() > 0 && open != Some(name.as_str()));
        entries.map(|(name, chat)| format!("{name} {}", chat.unread())).collect()
    }

    /// Formats the chats with unread messages for the prompt, as in ` (#lunch 3, #ops 12, +4)`.
    pub(super) fn unread_summary(&self, open: Option<&str>) -> String {
        let mut entries = self.unread_chats(open);
        let more = entries.len().saturating_sub(PROMPT_CHATS_MAX);
        entries.truncate(PROMPT_CHATS_MAX);
        if more > 0 {
            entries.push(format!("+{more}"));
        }
        if entries.is_empty() { String::new() } else { format!(" ({})", entries.join(", ")) }
    }
}

#[cfg(test)]
mod tests {
    use chat::Millis;

    use super::*;

    fn listed(name: &str, newest: u64, read: u64, unread: u64) -> Chat {
        let newest = Some((MessageId(newest), Millis(0)));
        Chat { name: name.to_owned(), newest, read: MessageId(read), unread, topic: String::new() }
    }

    #[test]
    fn a_message_that_is_both_listed_and_pushed_counts_once() {
        let mut chats = ChatStates::default();
        chats.listed(&[listed("#ops", 50, 40, 3)]);
        assert_eq!(chats.on_background_message("#ops", MessageId(50), false), None, "it is one of the three");
        assert_eq!(chats.on_background_message("#ops", MessageId(51), false), None, "that there is news is known");
        assert_eq!(chats.unread_summary(None), " (#ops 4)");
        assert_eq!(chats.unread_summary(Some("#ops")), "");
        chats.listed(&[listed("#ops", 51, 40, 4)]);
        assert_eq!(chats.unread_summary(None), " (#ops 4)");
        chats.read("#ops", MessageId(50));
        assert_eq!(chats.unread_summary(None), " (#ops 4)", "how many of the listed ones are left is not known");
        chats.read("#ops", MessageId(51));
        assert_eq!(chats.unread_summary(None), "");
    }

    #[test]
    fn a_background_chat_is_reported_once_and_again_for_a_mention() {
        let mut chats = ChatStates::default();
        let now = Instant::now();
        let mut reported = Vec::new();
        for (id, is_mention) in [(1, false), (2, false), (3, true), (4, true), (5, false)] {
            reported.extend(chats.on_background_message("#ops", MessageId(id), is_mention));
        }
        assert_eq!(reported, [ChatAlert::NewMessage, ChatAlert::Mention]);
        chats.shown("#ops", MessageId(5), now);
        assert_eq!(chats.on_background_message("#ops", MessageId(6), false), Some(ChatAlert::NewMessage));
        for room in ["#a", "#b", "#c"] {
            chats.on_background_message(room, MessageId(7), false);
        }
        assert_eq!(chats.unread_summary(None), " (#a 1, #b 1, +2)");
    }

    #[test]
    fn read_marks_are_sent_at_most_once_a_second() {
        let mut chats = ChatStates::default();
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        assert_eq!(chats.deadline(), None);
        chats.shown("#ops", MessageId(5), start);
        chats.shown("#ops", MessageId(6), start);
        assert_eq!(chats.deadline(), Some(start));
        assert_eq!(chats.marks(start), ["read|#ops|6"]);
        chats.shown("#ops", MessageId(7), at(10));
        chats.shown("bob", MessageId(8), at(20));
        assert_eq!(chats.deadline(), Some(at(1000)));
        assert_eq!(chats.marks(at(1000)), ["read|#ops|7", "read|bob|8"]);
        assert_eq!((chats.deadline(), chats.marks(at(2000))), (None, Vec::new()));
        chats.shown("#ops", MessageId(6), at(3000));
        assert_eq!(chats.deadline(), None, "a mark never moves back");
    }
}
