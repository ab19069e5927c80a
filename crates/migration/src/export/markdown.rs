//! Writes one room as Markdown, with a heading for each day and a list item for each message.

use std::io::Write;

use chat::{Fact, HistoryPage, Message, MessageId, Millis, Name, Storage};
use plainsong_server::text::LINE_SEPARATOR;
use plainsong_server::text::code::rewrite_outside_code;

use crate::error::{MigrationError, Result};

/// How many messages are read at a time.
const PAGE_MESSAGES: usize = 1_000;

/// The period whose messages are written when a room is exported as Markdown. Both ends are included, and `None` means
/// no limit.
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
    writeln!(out, "# {}", as_text(room.as_str()))?;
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
            let mut lines = message.text.as_str().replace([LINE_SEPARATOR, '\u{2029}'], "\n");
            for detail in details(state, message.id)? {
                lines.extend(["\n", &detail.replace(LINE_SEPARATOR, " ")]);
            }
            let clock = &clock[.."09:50:05".len()];
            let author = as_text(message.from.as_str());
            writeln!(out, "- {clock} **{author}** ({}): {}", message.id, as_text(&lines).replace('\n', "\n  "))?;
        }
    }
}

/// Describes what a message replies to, its file and its reactions, in one line each.
fn details<S: Storage>(state: &S, id: MessageId) -> std::result::Result<Vec<String>, S::Error> {
    let facts = state.facts(id)?;
    let mut lines = Vec::new();
    for fact in facts.non_reactions() {
        match fact {
            Fact::Replied(original) => lines.push(format!("(reply to {original})")),
            Fact::File(file) => lines.push(format!("(file: {})", file.name.as_str())),
            _ => {}
        }
    }
    for (reaction, accounts) in facts.reactions() {
        let mut names = Vec::new();
        for account in accounts {
            names.extend(state.name_of(account)?);
        }
        lines.push(format!("({reaction} {})", names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")));
    }
    Ok(lines)
}

/// Escapes whatever a Markdown viewer would take for HTML. Code stays as it is, because viewers show it literally.
fn as_text(text: &str) -> String {
    rewrite_outside_code(text, |prose| {
        let mut pieces = prose.split('<');
        let mut escaped = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let is_tag = piece.starts_with(|next: char| next.is_ascii_alphabetic() || matches!(next, '/' | '!' | '?'));
            let backslashes = escaped.len() - escaped.trim_end_matches('\\').len();
            escaped.extend([if is_tag && backslashes % 2 == 0 { "\\<" } else { "<" }, piece]);
        }
        escaped
    })
}
