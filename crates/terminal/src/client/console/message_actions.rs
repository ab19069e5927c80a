//! Edits, reactions and replies: which message a command refers to, and how they are shown.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use chat::{EventDetail, Mentions, MessageEvent, MessageId};
use plainsong_client::Message;
use plainsong_server::text::{LINE_SEPARATOR, one_line, size};

use super::pins::PinRequest;
use super::team_mentions::{Outgoing, OutgoingForm};
use super::{Console, PendingRequest};
use crate::client::render::{INDENT, without_notice_prefix};
use crate::client::rooms::chat_of;

/// How many recent messages, over all chats, a command can refer to.
const RECENT_MAX: usize = 200;
/// How many characters of a message are quoted to identify it.
const QUOTE_CHARS: usize = 60;

/// The most recent messages that were shown or sent, which commands such as `/reply` can refer to.
#[derive(Debug, Default)]
pub(super) struct ShownMessages {
    messages: VecDeque<(String, Message)>,
    /// Details about messages, such as what they reply to, that arrived before the messages themselves, by message id.
    pub ahead: BTreeMap<MessageId, EarlyFacts>,
    /// The quotes of older messages to which replies refer.
    quotes: VecDeque<(MessageId, String)>,
}

#[derive(Debug, Default)]
pub(super) struct EarlyFacts {
    /// The message to which this one replies.
    replies_to: Option<MessageId>,
    /// The name and size of the attached file.
    file: Option<String>,
    /// Whether the message mentions this account.
    is_mention: bool,
    /// Who was on call, as in `@oncall is anna`.
    on_call: BTreeSet<String>,
    /// Whether the message is a reply in a thread that this account follows.
    is_followed: bool,
    /// The reactions, each with the text that shows it and who reacted.
    reactions: BTreeMap<String, String>,
    /// Who has pinned the message, if it is pinned.
    pinned_by: Option<String>,
}

impl ShownMessages {
    pub(super) fn find(&self, id: MessageId) -> Option<&Message> {
        self.messages.iter().map(|(_, message)| message).find(|message| message.id == id)
    }

    pub(super) fn is_mention(&self, id: MessageId) -> bool {
        self.ahead.get(&id).is_some_and(|ahead| ahead.is_mention)
    }

    pub(super) fn is_followed(&self, id: MessageId) -> bool {
        self.ahead.get(&id).is_some_and(|ahead| ahead.is_followed)
    }

    /// Removes the details collected about a message, and returns those that say who was on call.
    pub(super) fn take_on_call(&mut self, id: MessageId) -> BTreeSet<String> {
        self.ahead.remove(&id).unwrap_or_default().on_call
    }

    pub(super) fn quote_of(&self, id: MessageId) -> Option<String> {
        self.find(id)
            .map(quote)
            .or_else(|| self.quotes.iter().rfind(|(of, _)| *of == id).map(|(_, quote)| quote.clone()))
    }

    /// Returns the message to which `reply` refers, if that cannot be quoted yet.
    pub(super) fn unknown_original(&self, reply: MessageId) -> Option<MessageId> {
        self.ahead.get(&reply)?.replies_to.filter(|original| self.quote_of(*original).is_none())
    }

    pub(super) fn remember_quote(&mut self, id: MessageId, quote: String) {
        self.quotes.push_back((id, quote));
        if self.quotes.len() > RECENT_MAX {
            self.quotes.pop_front();
        }
    }

    /// Records who has pinned a message that is about to arrive, or that it is not pinned.
    pub(super) fn set_pinned_by(&mut self, id: MessageId, by: Option<String>) {
        self.ahead.entry(id).or_default().pinned_by = by;
        if self.ahead.len() > RECENT_MAX {
            self.ahead.pop_first();
        }
    }

    /// Removes the details collected about message `id` (what it replies to, its file, its reactions and its pin), and
    /// returns them as lines to show below it.
    pub(super) fn facts(&mut self, id: MessageId) -> Vec<String> {
        let EarlyFacts { replies_to, on_call, file, reactions, pinned_by, .. } =
            self.ahead.remove(&id).unwrap_or_default();
        let reactions = reactions.into_values().collect::<Vec<_>>().join("  ");
        let facts = [
            replies_to.map(|original| format!("in reply to {original}")),
            file.map(|file| format!("file: {file}")),
            Some(reactions).filter(|reactions| !reactions.is_empty()),
            pinned_by.map(|by| format!("pinned by {by}")),
        ];
        on_call.into_iter().chain(facts.into_iter().flatten()).map(|fact| format!("{INDENT}{fact}")).collect()
    }

    /// Returns the `back`-th newest message of a chat for which `matches_filter` holds. 1 is the newest.
    pub(super) fn nth(&self, chat: &str, back: usize, matches_filter: impl Fn(&Message) -> bool) -> Option<&Message> {
        let of_chat = self.messages.iter().rev().filter(|(of, message)| of == chat && matches_filter(message));
        of_chat.map(|(_, message)| message).nth(back.checked_sub(1)?)
    }
}

/// Returns the sender and the beginning of a message, to identify it.
pub(super) fn quote(message: &Message) -> String {
    let whole = without_notice_prefix(&message.text);
    let text: String = whole.replace(LINE_SEPARATOR, " / ").chars().take(QUOTE_CHARS).collect();
    let more = if whole.chars().count() > QUOTE_CHARS { "…" } else { "" };
    format!("{}: {}{more}", message.from, text)
}

/// Formats a reaction with the accounts `by` that are known to have it, of `count` in all. With `is_back`, the named account has withdrawn
/// it, and only the count is shown.
fn format_reaction(by: &str, how: &str, count: u64, is_back: bool) -> String {
    let names: Vec<&str> = if is_back { Vec::new() } else { by.split(',').collect() };
    match (&names[..], count.saturating_sub(names.len() as u64)) {
        ([], more) => format!("{how} {more}"),
        (names, 0) => format!("{how} {}", names.join(", ")),
        (names, more) => format!("{how} {} and {more} more", names.join(", ")),
    }
}

/// Splits an optional `^N` from the rest of a command: `^3 text` means the third newest message. The default is 1.
pub(super) fn split_back_reference(rest: &str) -> (usize, &str) {
    let Some(marked) = rest.strip_prefix('^') else { return (1, rest) };
    let (count, text) = marked.split_once(' ').unwrap_or((marked, ""));
    count.parse().map_or((1, rest), |count| (count, text.trim_start()))
}

impl Console {
    /// Remembers a message that was shown or sent from here, so that commands can refer to it.
    pub(super) fn remember_message(&mut self, message: &Message) {
        let chat = chat_of(message, self.account.as_deref().unwrap_or_default()).to_owned();
        self.recent.messages.push_back((chat, message.clone()));
        if self.recent.messages.len() > RECENT_MAX {
            self.recent.messages.pop_front();
        }
    }

    /// Forgets erased messages. `ids` is a comma-separated list.
    pub(super) fn forget_messages(&mut self, ids: &str) {
        let ids: Vec<MessageId> = ids.split(',').filter_map(|id| id.parse().ok().map(MessageId)).collect();
        self.recent.messages.retain(|(_, message)| !ids.contains(&message.id));
        self.recent.quotes.retain(|(id, _)| !ids.contains(id));
    }

    /// Carries out `/edit`, `/unsend`, `/react`, `/unreact` or `/reply`. Unless a `^N` argument picks a message, it
    /// applies to the newest suitable one.
    pub(super) fn run_message_command(&mut self, word: &str, rest: &str, now: Instant) {
        let (Some(chat), Some(me)) = (self.to.clone(), self.account.clone()) else {
            self.print_notice("open a chat first, with /to #ROOM or /to NAME");
            return;
        };
        let (back, value) = split_back_reference(rest);
        if word == "/unsend" && !value.is_empty() {
            self.print_notice("/unsend deletes your last message, and /unsend ^3 your third newest");
            return;
        }
        if word != "/unsend" && value.is_empty() {
            let what = if word.ends_with("react") { "an emoji or a short word" } else { "a text" };
            self.print_notice(&format!("{word} needs {what}; {word} ^3 … means the third newest message"));
            return;
        }
        let edits = matches!(word, "/edit" | "/unsend");
        let Some(meant) = self.recent.nth(&chat, back, |message| (message.from == me) == edits) else {
            let whose = if edits { "from you" } else { "from anyone else" };
            self.print_notice(&format!("no such message {whose} has been shown in this chat"));
            return;
        };
        let id = meant.id;
        let line = quote(meant);
        let text = one_line(value);
        let adds_mention = Mentions::of(&text).has_new_since(&Mentions::of(&meant.text));
        match word {
            "/edit" => {
                self.print_notice(&format!("editing {line}"));
                if adds_mention {
                    self.print_notice("a mention in an edit alerts no one; send a new message to alert them");
                }
                self.submit_as(format!("edit|{id}|{text}"), PendingRequest::MessageAction, now);
            }
            "/unsend" => {
                self.print_notice(&format!("deleting {line} (the text remains in the servers' log)"));
                self.submit_as(format!("unsend|{id}"), PendingRequest::MessageAction, now);
                self.forget_messages(&id.to_string());
            }
            "/react" | "/unreact" => {
                let action = if word == "/react" {
                    format!("reacting with {value} to")
                } else {
                    format!("removing {value} from")
                };
                self.print_notice(&format!("{action} {line}"));
                self.submit_as(format!("{}|{id}|{value}", &word[1..]), PendingRequest::MessageAction, now);
            }
            _ => {
                self.print_notice(&format!("replying to {line}"));
                let form = OutgoingForm::Request(format!("reply|{id}|{text}"));
                self.send_outgoing(Outgoing { to: chat, text, form }, now);
            }
        }
    }

    /// Returns whether old messages of `chat` may be about to arrive, so that events about messages describe those.
    pub(super) fn is_history_due(&self, chat: &str) -> bool {
        let is_opening = self.opening.as_ref().is_some_and(|opening| opening.chat == chat);
        is_opening
            || matches!(
                self.pending_requests.front(),
                Some((
                    PendingRequest::Messages
                        | PendingRequest::Original(..)
                        | PendingRequest::OwnMessage(_)
                        | PendingRequest::Search(_)
                        | PendingRequest::Pin(PinRequest::List),
                    _
                ))
            )
    }

    /// Handles an event about a message, such as an edit, a reaction or a mention.
    pub(super) fn on_message_event(&mut self, chat: &str, by: &str, MessageEvent { id, detail }: MessageEvent<'_>) {
        let is_fixed = matches!(
            detail,
            EventDetail::Replied { .. }
                | EventDetail::Mentioned
                | EventDetail::OnCallMention { .. }
                | EventDetail::File { .. }
        );
        let is_change = !is_fixed && !self.is_history_due(chat);
        let Some(message) = self.recent.find(id).map(quote).filter(|_| is_change) else {
            let ahead = self.recent.ahead.entry(id).or_default();
            match detail {
                EventDetail::Replied { to } => ahead.replies_to = Some(to),
                EventDetail::File { bytes, name, .. } => ahead.file = Some(format!("{name}, {}", size(bytes))),
                EventDetail::Mentioned => ahead.is_mention = true,
                EventDetail::OnCallMention { name, person } => ahead.on_call.extend([format!("@{name} is {person}")]),
                EventDetail::Followed => ahead.is_followed = true,
                EventDetail::Edited { text: Some(_) } => self.recent.quotes.retain(|(of, _)| *of != id),
                EventDetail::Unreacted { reaction, count: 0 } => drop(ahead.reactions.remove(reaction)),
                EventDetail::Reacted { reaction, count } | EventDetail::Unreacted { reaction, count } => {
                    let is_back = matches!(detail, EventDetail::Unreacted { .. });
                    ahead.reactions.insert(reaction.to_owned(), format_reaction(by, reaction, count, is_back));
                }
                _ => {}
            }
            if self.recent.ahead.len() > RECENT_MAX {
                self.recent.ahead.pop_first();
            }
            return;
        };
        if self.to.as_deref() != Some(chat) {
            return;
        }
        match detail {
            EventDetail::Edited { text: Some(text) } => {
                self.print_notice(&format!("{by} edited a message: {}", text.replace(LINE_SEPARATOR, " / ")));
            }
            EventDetail::Reacted { reaction, .. } => {
                self.print_notice(&format!("{by} reacted with {reaction} to {message}"))
            }
            EventDetail::Unreacted { reaction, .. } => {
                self.print_notice(&format!("{by} removed {reaction} from {message}"))
            }
            _ => {}
        }
    }

    /// Shows a message by calling `show`, with the message that it replies to above it, and its file, reactions and pin below it.
    pub(super) fn show_with(&mut self, message: MessageId, show: impl FnOnce(&mut Self)) {
        let EarlyFacts { replies_to, on_call, file, reactions, pinned_by, .. } =
            self.recent.ahead.remove(&message).unwrap_or_default();
        if let Some(original) = replies_to.and_then(|to| self.recent.quote_of(to)) {
            self.print_notice(&format!("in reply to {original}"));
        }
        show(self);
        for note in on_call {
            self.print_notice(&format!("  {note}"));
        }
        if let Some(file) = file {
            self.print_notice(&format!("  file {message}: {file}"));
        }
        if !reactions.is_empty() {
            self.print_notice(&format!("  {}", reactions.into_values().collect::<Vec<_>>().join("  ")));
        }
        if let Some(by) = pinned_by {
            self.print_notice(&format!("  pinned by {by}"));
        }
    }
}
