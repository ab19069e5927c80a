//! Prints and parses the values of the `event` lines that describe one message. The value of any other event is a single field.

use std::fmt::{self, Formatter};

use super::field::{As, Fields, Plain};
use crate::types::{EventKind, MessageId};

/// What an `event` line says about a message. `Display` prints the line's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageEvent<'a> {
    /// The id of the message.
    pub id: MessageId,
    /// The kind of the event, with the fields after the id.
    pub detail: EventDetail<'a>,
}

/// The kind of a [`MessageEvent`], with its fields.
#[expect(missing_docs, reason = "the protocol page describes the fields")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EventDetail<'a> {
    /// The message is a reply.
    Replied { to: MessageId },
    /// The message mentions the reader.
    Mentioned,
    /// `@name` in the message has meant this person, who was on call.
    OnCallMention { name: &'a str, person: &'a str },
    /// The message is a reply that is also meant for the whole room.
    Broadcast,
    /// The message is a new reply in a thread that the reader follows.
    Followed,
    /// The message has a file.
    File { bytes: u64, media_type: &'a str, name: &'a str },
    /// The message was edited. Only an edit that has just happened has the new text.
    Edited { text: Option<&'a str> },
    /// `count` accounts have reacted in this way.
    Reacted { reaction: &'a str, count: u64 },
    /// A reaction was taken back, and `count` accounts still have it.
    Unreacted { reaction: &'a str, count: u64 },
    /// The message is pinned.
    Pinned,
    /// The message is an incident, for which a page has ended.
    PageResult(PageFields<'a>),
    /// The message is an incident, which has this severity now.
    Severity { word: &'a str, rank: u64 },
}

/// A [`PageResult`](crate::pager::PageResult) as the last two fields of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageFields<'a> {
    /// `accepted`, `failed`, `unreachable`, or a word of a later release.
    pub outcome: &'a str,
    /// An explanation for people, which may be empty.
    pub reason: &'a str,
}

impl<'a> As<'a, PageFields<'a>> for Plain {
    fn write(page: &PageFields<'a>, out: &mut Formatter<'_>) -> fmt::Result {
        write!(out, "{}|{}", page.outcome, page.reason)
    }

    fn read(from: &mut Fields<'a>) -> Option<PageFields<'a>> {
        Some(PageFields { outcome: from.word()?, reason: from.0.take().unwrap_or_default() })
    }
}

impl<'a> MessageEvent<'a> {
    /// Parses the `what` and the `value` of an `event` line. Returns `None` for an event of another kind, or a malformed one.
    pub fn parse(what: &str, value: &'a str) -> Option<Self> {
        let from = &mut Fields(Some(value));
        let id = Plain::read(from)?;
        let detail = match EventKind::from_token(what)? {
            EventKind::Replied => EventDetail::Replied { to: Plain::read(from)? },
            EventKind::Mentioned => EventDetail::Mentioned,
            EventKind::OnCallMention => EventDetail::OnCallMention { name: from.word()?, person: from.word()? },
            EventKind::Broadcast => EventDetail::Broadcast,
            EventKind::Followed => EventDetail::Followed,
            EventKind::File => EventDetail::File { bytes: Plain::read(from)?, media_type: from.word()?, name: from.0? },
            EventKind::Edited => EventDetail::Edited { text: from.0 },
            EventKind::Reacted => EventDetail::Reacted { reaction: from.word()?, count: Plain::read(from)? },
            EventKind::Unreacted => EventDetail::Unreacted { reaction: from.word()?, count: Plain::read(from)? },
            EventKind::Pinned => EventDetail::Pinned,
            EventKind::PageResult => EventDetail::PageResult(Plain::read(from)?),
            EventKind::Severity => EventDetail::Severity { word: from.word()?, rank: Plain::read(from)? },
            _ => return None,
        };
        Some(Self { id, detail })
    }

    /// Returns the `what` of the event's line.
    pub fn kind(&self) -> EventKind {
        match self.detail {
            EventDetail::Replied { .. } => EventKind::Replied,
            EventDetail::Mentioned => EventKind::Mentioned,
            EventDetail::OnCallMention { .. } => EventKind::OnCallMention,
            EventDetail::Broadcast => EventKind::Broadcast,
            EventDetail::Followed => EventKind::Followed,
            EventDetail::File { .. } => EventKind::File,
            EventDetail::Edited { .. } => EventKind::Edited,
            EventDetail::Reacted { .. } => EventKind::Reacted,
            EventDetail::Unreacted { .. } => EventKind::Unreacted,
            EventDetail::Pinned => EventKind::Pinned,
            EventDetail::PageResult(_) => EventKind::PageResult,
            EventDetail::Severity { .. } => EventKind::Severity,
        }
    }
}

impl fmt::Display for MessageEvent<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)?;
        match self.detail {
            EventDetail::Mentioned
            | EventDetail::Pinned
            | EventDetail::Broadcast
            | EventDetail::Followed
            | EventDetail::Edited { text: None } => Ok(()),
            EventDetail::OnCallMention { name, person } => write!(f, "|{name}|{person}"),
            EventDetail::Replied { to } => write!(f, "|{to}"),
            EventDetail::File { bytes, media_type, name } => write!(f, "|{bytes}|{media_type}|{name}"),
            EventDetail::Edited { text: Some(text) } => write!(f, "|{text}"),
            EventDetail::Reacted { reaction, count } | EventDetail::Unreacted { reaction, count } => {
                write!(f, "|{reaction}|{count}")
            }
            EventDetail::Severity { word, rank } => write!(f, "|{word}|{rank}"),
            EventDetail::PageResult(page) => {
                f.write_str("|")?;
                Plain::write(&page, f)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_event_round_trips() {
        for (what, value, detail) in [
            ("replied", "7|5", EventDetail::Replied { to: MessageId(5) }),
            ("mentioned", "7", EventDetail::Mentioned),
            ("oncall_mention", "7|oncall|ann", EventDetail::OnCallMention { name: "oncall", person: "ann" }),
            ("file", "7|9|image/png|a|b", EventDetail::File { bytes: 9, media_type: "image/png", name: "a|b" }),
            ("edited", "7", EventDetail::Edited { text: None }),
            ("edited", "7|a|b", EventDetail::Edited { text: Some("a|b") }),
            ("reacted", "7|+1|2", EventDetail::Reacted { reaction: "+1", count: 2 }),
            ("unreacted", "7|+1|0", EventDetail::Unreacted { reaction: "+1", count: 0 }),
            ("severity", "7|error|3", EventDetail::Severity { word: "error", rank: 3 }),
            ("pinned", "7", EventDetail::Pinned),
            ("page_result", "7|accepted|", EventDetail::PageResult(PageFields { outcome: "accepted", reason: "" })),
        ] {
            let event = MessageEvent { id: MessageId(7), detail };
            assert_eq!((event.kind().as_str(), event.to_string().as_str()), (what, value));
            assert_eq!(MessageEvent::parse(what, value), Some(event));
        }
    }

    #[test]
    fn other_and_malformed_events_are_not_parsed() {
        for (what, value) in [("topic", "7"), ("starred", "7"), ("replied", "7"), ("edited", "x|y"), ("file", "7|9")] {
            assert_eq!(MessageEvent::parse(what, value), None, "{what}");
        }
    }
}
