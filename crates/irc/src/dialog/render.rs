//! Writes the lines of messages, edits, reactions and erasures. A message can have thousands of lines, so each line waits for room.

use std::borrow::Cow;
use std::collections::BTreeMap;

use chat::{EventDetail, MessageEvent, MessageId, Millis};
use plainsong_client::{ChatEvent, Message, PageResult};

use super::Dialog;
use crate::caps::Caps;
use crate::name_set::NameSet;
use crate::text::{CTCP, LINE_BREAK, has_name, pieces, size, without_mention_sign};
use crate::writer::Author;

/// Separates the id of a message from the number of a continuation line in a `msgid`, as in `64-2`.
pub(super) const LINE_NUMBER_SIGN: char = '-';
const ACTION: &str = "\x01ACTION ";
/// The prefix of each line of an edited message. It also keeps bots from taking the line for a command.
const EDIT_SIGN: &str = "* ";

/// What is known about a message besides its text: what it replies to, whether it mentions this account, and its
/// attached file.
#[derive(Debug, Default)]
pub(super) struct MessageMetadata {
    pub(super) replies_to: Option<String>,
    mentions_me: bool,
    /// What follows the text to say who was on call, such as ` (@oncall is anna)`.
    on_call: String,
    /// The size in bytes and the name of the attached file, if any.
    file: Option<(u64, String)>,
    /// For an incident in a history that nobody has answered, the result of its last page.
    pub(super) unanswered_page: Option<Box<PageResult>>,
    /// Whether the message is an incident that is acknowledged or resolved.
    is_answered: bool,
}

/// Records what an event says about its message. Events without metadata are ignored.
pub(super) fn record_metadata(metadata: &mut BTreeMap<MessageId, MessageMetadata>, event: &ChatEvent) {
    if let ("acknowledged" | "resolved", Some(id)) = (event.what.as_str(), event.incident()) {
        let incident = metadata.entry(id).or_default();
        incident.is_answered = true;
        incident.unanswered_page = None;
    }
    let Some(MessageEvent { id, detail }) = event.about_message() else { return };
    match detail {
        EventDetail::Replied { to } => metadata.entry(id).or_default().replies_to = Some(to.to_string()),
        EventDetail::Mentioned => metadata.entry(id).or_default().mentions_me = true,
        EventDetail::OnCallMention { name, person } => {
            let note = format!(" (@{name} is {person})");
            let notes = &mut metadata.entry(id).or_default().on_call;
            // A reconnection can repeat an event.
            if !notes.contains(&note) {
                notes.push_str(&note);
            }
        }
        EventDetail::File { bytes, name, .. } => metadata.entry(id).or_default().file = Some((bytes, name.to_owned())),
        EventDetail::PageResult(_) => {
            let incident = metadata.entry(id).or_default();
            incident.unanswered_page = event.page_result().filter(|_| !incident.is_answered).map(Box::new);
        }
        _ => {}
    }
}

/// Returns the `msgid` of a message's line. Lines count from 1.
fn line_id(id: MessageId, number: usize) -> String {
    if number == 1 { id.to_string() } else { format!("{id}{LINE_NUMBER_SIGN}{number}") }
}

/// Splits a stored text into the IRC command that carries it, whether it is an action (`/me`), and the text without its prefix.
fn unprefixed(text: &str) -> (&'static str, bool, &str) {
    match (text.strip_prefix("/me "), text.strip_prefix("/notice ")) {
        (Some(action), _) => ("PRIVMSG", true, action),
        (_, Some(notice)) => ("NOTICE", false, notice),
        _ => ("PRIVMSG", false, text),
    }
}

/// Splits a text into at least one line of at most `bytes_max`. A leading `@` before the name of one of `members` is dropped.
fn lines_of<'a>(text: &'a str, members: &NameSet, bytes_max: usize) -> impl Iterator<Item = &'a str> {
    let text = if text.trim_start_matches(LINE_BREAK).is_empty() { " " } else { text };
    text.split(LINE_BREAK)
        .flat_map(move |line| pieces(without_mention_sign(line, |name| members.contains(name)), bytes_max))
}

impl Dialog {
    /// Returns the members of `chat` that `text` could mention. The set is empty if the text has no `@`.
    fn mentionable_members(&self, chat: &str, text: &str) -> NameSet {
        let joined = self.rooms.get(chat).filter(|_| text.contains('@'));
        joined.map(|joined| joined.members.clone()).unwrap_or_default()
    }

    /// Sends a message to the IRC client, split into as many lines as it needs, and returns the number of lines.
    pub(super) async fn show(&mut self, message: &Message, metadata: &MessageMetadata) -> usize {
        let Message { id, from, to, time, text } = message;
        let (command, is_action, text) = unprefixed(text);
        // IRC clients highlight the name. At the beginning of the line, it would command a bot.
        let is_named = || has_name(text, &self.me) || metadata.on_call.contains(&format!(" is {})", self.me));
        let is_mention = metadata.mentions_me && to.starts_with('#') && !is_named();
        let mut text = match (&metadata.file, &self.web) {
            (None, Some(web)) if message.is_from_pager() && chat::reminder_link(text).is_some() => {
                text.replacen("/#", &format!("{}/#", web.trim_end_matches('/')), 1).into()
            }
            (None, _) => Cow::Borrowed(text),
            (Some(_), Some(web)) => format!("{text} {}/files/{id}", web.trim_end_matches('/')).into(),
            (Some((bytes, name)), None) => {
                let before = if text == name { String::new() } else { format!("{text} ") };
                format!("{before}{name} (a file, {}; open the page)", size(*bytes)).into()
            }
        };
        if !metadata.on_call.is_empty() {
            text.to_mut().push_str(&metadata.on_call);
        }
        if is_mention {
            text.to_mut().extend([" (", &self.me, ")"]);
        }
        let members = if is_action { NameSet::default() } else { self.mentionable_members(to, &text) };
        let room = self.out.room(from, &[command, to]) - if is_action { ACTION.len() + CTCP.len_utf8() } else { 0 };
        let original = metadata.replies_to.as_deref().unwrap_or_default();
        let mut count = 0;
        for piece in lines_of(&text, &members, room) {
            self.wait_for_room().await;
            count += 1;
            if count > 1 && self.has(Caps::TAGS) {
                self.gateway_state.borrow_mut().note_line_count(*id, count);
            }
            let msgid = line_id(*id, count);
            let tags = [("msgid", msgid.as_str()), ("+reply", original), ("+draft/reply", original)];
            let tags = if count == 1 && !original.is_empty() { &tags } else { &tags[..1] };
            let piece = if is_action { format!("{ACTION}{piece}{CTCP}").into() } else { Cow::Borrowed(piece) };
            self.out.line(Author { tags, ..Author::at(from, *time) }, &[command, to], Some(&piece));
        }
        count
    }

    /// Sends the IRC client the new text of an edited message. The lines have no `msgid`, because clients would drop
    /// them as duplicates.
    pub(super) async fn show_edit(&mut self, author: Author<'_>, target: &str, id: &str, text: &str) {
        let (command, is_action, text) = unprefixed(text);
        let text = if is_action { format!("{} {text}", author.name).into() } else { Cow::Borrowed(text) };
        let members = self.mentionable_members(target, &text);
        let room = self.out.room(author.name, &[command, target]) - EDIT_SIGN.len();
        let tags = [("+reply", id), ("+draft/reply", id)];
        for piece in lines_of(&text, &members, room) {
            self.wait_for_room().await;
            self.out.line(Author { tags: &tags, ..author }, &[command, target], Some(&format!("{EDIT_SIGN}{piece}")));
        }
    }

    /// Tells the IRC client that a message was erased, with a `REDACT` for each of its lines.
    pub(super) async fn show_erasure(&mut self, author: Author<'_>, target: &str, id: MessageId) {
        let count = self.gateway_state.borrow().line_count(id);
        for number in 1..=count {
            self.wait_for_room().await;
            self.out.line(author, &["REDACT", target, &line_id(id, number)], None);
        }
    }

    pub(super) fn send_new_account_notice(&mut self, name: &str, time: Millis) {
        let text = format!("{name} is a new account; earlier messages are from another one");
        self.out.line(Author::at("", time), &["NOTICE", &self.me], Some(&text));
    }

    /// Sends a reaction as a `TAGMSG`, if the client supports tags. `what` is `+draft/react` or `+draft/unreact`.
    pub(super) fn send_reaction(&mut self, author: Author<'_>, target: &str, id: &str, what: &str, reaction: &str) {
        if self.has(Caps::TAGS) {
            let tags = [("+reply", id), ("+draft/reply", id), (what, reaction)];
            self.out.line(Author { tags: &tags, ..author }, &["TAGMSG", target], None);
        }
    }
}
