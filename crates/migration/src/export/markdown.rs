//! Writes one room as Markdown, with a heading for each day and a list item for each message.

use std::io::Write;

use chat::{Fact, HistoryPage, Message, MessageId, Millis, Name, Storage};

use super::incidents::{describe_event, with_archive};
use super::literal::{after_label, inline};
use crate::error::{MigrationError, Result};

/// How many messages are read at a time.
const PAGE_MESSAGES: usize = 1_000;

/// The period whose messages are written. Both ends are included, and `None` means no limit.
#[derive(Clone, Copy, Debug, Default)]
pub struct Period {
    /// The earliest time.
    pub since: Option<Millis>,
    /// The latest time.
    pub until: Option<Millis>,
}

/// Writes the messages of a room that lie in `period`. Dates and times are in UTC.
pub fn write_markdown<S: Storage>(state: &S, room: &Name, period: Period, out: &mut dyn Write) -> Result<()>
where
    MigrationError: From<S::Error>,
{
    let id = state.account_id(room)?.ok_or_else(|| MigrationError::Refused(format!("there is no room {room}")))?;
    writeln!(out, "# {}", inline(room.as_str()))?;
    if let Some(topic) = state.room(id)?.and_then(|room| room.topic) {
        write!(out, "\nTopic:{}", after_label(topic.as_str(), ""))?;
    }
    let is_wanted = |message: &Message| {
        period.since.is_none_or(|since| since <= message.time) && period.until.is_none_or(|until| message.time <= until)
    };
    let mut day = String::new();
    let mut after = MessageId(0);
    loop {
        let page = state.history(id, None, HistoryPage::After(after), PAGE_MESSAGES)?;
        let Some(last) = page.last() else { return Ok(out.flush()?) };
        after = *last;
        for message in page {
            let Some(message) = state.message_in_mailbox(id, message)?.filter(is_wanted) else { continue };
            let time = message.time.to_string();
            let (date, clock) = time.split_once('T').expect("RFC 3339 has a T");
            if day != date {
                writeln!(out, "\n## {date}\n")?;
                day = date.to_owned();
            }
            let clock = &clock[.."09:50:05".len()];
            let author = inline(message.from.as_str());
            write!(out, "- {clock} **{author}** ({}):{}", message.id, after_label(message.text.as_str(), "  "))?;
            for detail in details(state, message.id)? {
                writeln!(out, "  ({detail})")?;
            }
        }
    }
}

/// Describes the facts of a message, in one line of Markdown each.
fn details<S: Storage>(state: &S, id: MessageId) -> std::result::Result<Vec<String>, S::Error> {
    let name = |account| state.paged_name(account).map(|name| name.map(|name| inline(name.as_str())));
    let facts = state.facts(id)?;
    let (all_facts, mut lines) = with_archive(state, id, &facts)?;
    for fact in &all_facts {
        match fact {
            Fact::Replied(original) => lines.push(format!("reply to {original}")),
            Fact::File(file) => lines.push(format!("file: {}", inline(file.name.as_str()))),
            Fact::Incident { what, by, time, result, .. } => {
                lines.extend(name(*by)?.map(|who| describe_event(*what, &who, *time, *result)));
            }
            Fact::Pinned { by, time, .. } => lines.extend(name(*by)?.map(|who| format!("pinned by {who} at {time}"))),
            Fact::OnCall { name, person } => {
                lines.extend(
                    person.iter().map(|who| format!("@{} was {}", inline(name.as_str()), inline(who.as_str()))),
                );
            }
            Fact::Broadcast
            | Fact::Mentioned(_)
            | Fact::MentionedAsMember(_)
            | Fact::Edited(_)
            | Fact::Reacted { .. } => {}
        }
    }
    for (reaction, accounts) in facts.reactions() {
        let mut names = Vec::new();
        for account in accounts {
            names.extend(name(account)?);
        }
        lines.push(format!("{} {}", inline(reaction.as_str()), names.join(", ")));
    }
    Ok(lines)
}
