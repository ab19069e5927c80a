//! Reads what is known about a message besides its text, and renders it as the `event` lines that precede the message.

use bytes::{Bytes, BytesMut};

use crate::core::context::{OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::visible::visible_message;
use crate::features::Feature;
use crate::grammar::{ErrCode, EventDetail, MessageEvent, ServerLine};
use crate::limits::REACTORS_NAMED_MAX;
use crate::storage::Storage;
use crate::types::{AccountId, EventKind, Fact, Facts, File, Key, Message, MessageId, Name};

/// The `event` lines that precede a message for one reader. They describe its current facts, such as edits and reactions.
#[derive(Default)]
pub(crate) struct MetadataLines {
    pub(crate) lines: BytesMut,
    /// The number of facts that were read to build the lines. Thousands of reactions result in only a few lines.
    pub(crate) facts: usize,
}

/// Renders the `event` lines that precede `message` for `reader`.
pub(super) fn lines<S: Storage>(storage: &S, reader: AccountId, message: &Message) -> Result<MetadataLines, S::Error> {
    if !storage.has_feature(Feature::MessageFacts) {
        return Ok(MetadataLines::default());
    }
    let facts = storage.facts(message.id)?;
    if facts.count() == 0 { Ok(MetadataLines::default()) } else { render(storage, reader, message, &facts) }
}

/// Renders the `event` lines that precede `message` for `reader`, from its facts.
pub(super) fn render<S: Storage>(
    storage: &S,
    reader: AccountId,
    message: &Message,
    facts: &Facts,
) -> Result<MetadataLines, S::Error> {
    let mut lines = BytesMut::new();
    let me = storage.name_of(reader)?;
    let is_mine = me.as_ref() == Some(&message.from);
    let chat = if message.to.is_room() || is_mine { &message.to } else { &message.from };
    for fact in facts.non_reactions() {
        let is_for_reader = match fact {
            Fact::Mentioned(one) if *one != reader => {
                !is_mine && storage.member(*one, reader)?.is_some_and(|member| member.joined < message.id.0)
            }
            Fact::MentionedAsMember(one) => *one == reader,
            _ => true,
        };
        if is_for_reader {
            let named = if let Fact::Incident { by, .. } | Fact::Pinned { by, .. } = fact {
                storage.paged_name(*by)?
            } else {
                None
            };
            write_fact(message, chat, fact, named.as_ref().unwrap_or(&message.from), &mut lines);
        }
    }
    for (reaction, by) in facts.reactions() {
        let others = by.clone().filter(|by| *by != reader);
        let first = by.clone().find(|by| *by == reader);
        let mut names = String::new();
        for account in first.into_iter().chain(others).take(REACTORS_NAMED_MAX) {
            let name = storage.name_of(account)?;
            let separator = if names.is_empty() { "" } else { "," };
            if let Some(name) = name {
                names.extend([separator, name.as_str()]);
            }
        }
        let detail = EventDetail::Reacted { reaction: reaction.as_str(), count: by.len() as u64 };
        let value = MessageEvent { id: message.id, detail }.to_string();
        let what = EventKind::Reacted.as_str();
        ServerLine::Event { chat: chat.as_str(), time: message.time, what, by: &names, value: &value }
            .write(&mut lines);
    }
    Ok(MetadataLines { lines, facts: facts.count() })
}

impl Message {
    /// Renders `facts` as `event` lines, followed by the `msg` line. `chat` is the name of the chat as the reader sees it. `is_reader` says
    /// whether a mention of an account or room is meant for the reader; other mentions are left out.
    pub fn line_with_facts(&self, chat: &Name, facts: &[Fact], is_reader: impl Fn(AccountId) -> bool) -> Bytes {
        let mut about = BytesMut::new();
        let mut is_mentioned = false;
        for fact in facts {
            let is_for_reader = match fact {
                // A text can mention both `@all` and the reader by name. Only one line is written.
                Fact::Mentioned(account) | Fact::MentionedAsMember(account) => {
                    let is_first_mention = !is_mentioned && is_reader(*account);
                    is_mentioned |= is_first_mention;
                    is_first_mention
                }
                _ => true,
            };
            if is_for_reader {
                write_fact(self, chat, fact, &self.from, &mut about);
            }
        }
        append_message_line(about, self)
    }
}

/// Appends the `event` line of a fact to `out`, in the name of `by`. Writes nothing for a reaction, whose line lists other accounts.
fn write_fact(message: &Message, chat: &Name, fact: &Fact, by: &Name, out: &mut BytesMut) {
    let id = message.id;
    let mut write = |what: EventKind, time, value: &str| {
        ServerLine::Event { chat: chat.as_str(), time, what: what.as_str(), by: by.as_str(), value }.write(out);
    };
    let (time, detail) = match fact {
        Fact::Replied(to) => (message.time, EventDetail::Replied { to: *to }),
        Fact::Broadcast => (message.time, EventDetail::Broadcast),
        Fact::Mentioned(_) | Fact::MentionedAsMember(_) => (message.time, EventDetail::Mentioned),
        Fact::OnCall { name, person: Some(person) } => {
            (message.time, EventDetail::OnCallMention { name: name.as_str(), person: person.as_str() })
        }
        Fact::File(file) => {
            let media_type = file.kind.media_type();
            (message.time, EventDetail::File { bytes: file.bytes, media_type, name: file.name.as_str() })
        }
        Fact::Edited(time) => (*time, EventDetail::Edited { text: None }),
        Fact::Incident { what, time, result, .. } => {
            for (kind, value) in what.lines(id, *result) {
                write(kind, *time, &value);
            }
            return;
        }
        Fact::Pinned { time, .. } => (*time, EventDetail::Pinned),
        Fact::OnCall { person: None, .. } | Fact::Reacted { .. } => return,
    };
    let event = MessageEvent { id, detail };
    write(event.kind(), time, &event.to_string());
}

/// Returns the name of the chat to which a reply to the message `id` goes. If a reply was already sent under `key`, returns the chat of
/// that reply, because the original may be gone, and the account may have left the room.
pub(crate) fn partner<S: Storage>(storage: &S, me: AccountId, id: MessageId, key: Option<&Key>) -> OrRefused<Name, S> {
    let known = key.map(|key| storage.key(me, key)).transpose()?.flatten();
    if let Some(Outcome::Sent { id, .. }) = known.and_then(|known| Outcome::parse(&known.outcome, known.time))
        && let Some((_, to)) = storage.sender_and_recipient(id)?
        && let Some(name) = storage.name_of(to)?
    {
        return Ok(name);
    }
    visible_message(storage, me, id)?.chat_of(storage, me).map(|(_, name)| name)
}

/// Returns the file attached to a message that `me` can see. Refuses with `NO_SUCH_MESSAGE` if there is none.
pub(crate) fn file<S: Storage>(storage: &S, me: AccountId, id: MessageId) -> OrRefused<File, S> {
    visible_message(storage, me, id)?;
    storage.facts(id)?.file().cloned().ok_or(Refused(ErrCode::NoSuchMessage))
}

/// Appends the `msg` line of `message` to `about`, the `event` lines that describe it, and returns all of them.
pub(super) fn append_message_line(mut about: BytesMut, message: &Message) -> Bytes {
    if about.is_empty() {
        return message.line();
    }
    about.extend_from_slice(&message.line());
    about.freeze()
}
