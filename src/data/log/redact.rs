//! Formats an entry for `plainsong log`: as it is stored, but without the hashes of passwords, tickets and links, or the keys and
//! endpoints of Web Push. A copy of the output must not help anyone to guess a password or to send a notification to a phone. This module
//! is pure.

use std::borrow::Cow;

use chat::pager::{ContactAction, PhoneEntry, ScheduleChange};
use chat::{AccountChange, Change, Command, ImportStep, IntegrationAction, PushChange, TicketHash};
use plainsong_consensus::Body;
use plainsong_replica::machine::body;

use super::filter::command;

/// The placeholder for a hidden field, so that a line keeps its number of fields.
const HIDDEN: &[u8] = b"(hidden)";

/// Formats an entry's body as one line, without a line feed and with its secrets hidden.
pub fn line(of: &Body) -> Cow<'_, [u8]> {
    let stored = body::line(of);
    match (of, command(of)) {
        (Body::Command(_), Some(command)) if ends_with_secret(&command) => {
            let hash = stored.iter().rposition(|byte| *byte == b'|').map_or(0, |at| at + 1);
            Cow::Owned([&stored[..hash], HIDDEN].concat())
        }
        (Body::Command(_), Some(Command::Change { change: Change::Push(change), .. })) => {
            let (secret, shown): (String, &[&[u8]]) = match change {
                PushChange::Key(key) => (key.as_str().to_owned(), &[HIDDEN; 2]),
                PushChange::Login(ticket, None) => (format!("{ticket}|end"), &[HIDDEN, b"end"]),
                PushChange::Login(ticket, Some(device)) => (format!("{ticket}|{}", device.as_str()), &[HIDDEN; 4]),
            };
            Cow::Owned([&stored[..stored.len() - secret.len()], &shown.join(&b'|')].concat())
        }
        (Body::Command(_), None) => Cow::Owned(without_hashes(&stored)),
        _ => stored,
    }
}

/// Whether the last field is a hash, the address of a phone, a receipt or a picture. None of them contains a `|`.
fn ends_with_secret(command: &Command) -> bool {
    match command {
        Command::Create { password, .. } => password.is_some(),
        Command::Operator { change, .. } => match change {
            AccountChange::Create(_) | AccountChange::Password(_) => true,
            AccountChange::Close
            | AccountChange::CloseById(_)
            | AccountChange::Owner(_)
            | AccountChange::EndRoom
            | AccountChange::MakePrivate
            | AccountChange::Suspend
            | AccountChange::Admin(_)
            | AccountChange::Resume => false,
        },
        Command::Passwd { .. }
        | Command::Ticket { .. }
        | Command::Redeem(_)
        | Command::Company(_)
        | Command::FirstAdminLink(_)
        | Command::Change { change: Change::NewLink(_), .. } => true,
        Command::Change { change: Change::Integration(change), .. } => {
            matches!(change.action, IntegrationAction::Create(_))
        }
        Command::Change { change: Change::Picture(change), .. } => change.picture.is_some(),
        Command::Change { change: Change::Contact(change), .. } => matches!(change.action, ContactAction::Add(..)),
        Command::Change { change: Change::Schedule(change), .. } => {
            matches!(**change, ScheduleChange::FeedKey(Some(_)))
        }
        Command::Phone(entry) => {
            !matches!(**entry, PhoneEntry::Acknowledged(_) | PhoneEntry::Covers(_) | PhoneEntry::Server(..))
        }
        Command::Kept(kept) => kept.command().is_some_and(ends_with_secret),
        Command::Import(record) => matches!(record.step, ImportStep::Account { .. }),
        Command::Delete { .. }
        | Command::Send { .. }
        | Command::Erase { .. }
        | Command::OperatorErase(_)
        | Command::Ack { .. }
        | Command::Change { .. }
        | Command::Mark { .. }
        | Command::ActivityRecord { .. }
        | Command::Pushed(_)
        | Command::ShownPushes(_)
        | Command::Forget
        | Command::RevokeLinks
        | Command::Paging(_)
        | Command::Tell(_)
        | Command::Expire(_) => false,
    }
}

/// Hides every field that looks like a hash. This is for a command of a later release, which may have one in any field.
fn without_hashes(stored: &[u8]) -> Vec<u8> {
    let is_hash = |field: &[u8]| {
        field.starts_with(b"$") || std::str::from_utf8(field).is_ok_and(|field| TicketHash::parse(field).is_some())
    };
    let shown = stored.split(|byte| *byte == b'|').map(|field| if is_hash(field) { HIDDEN } else { field });
    shown.collect::<Vec<_>>().join(&b'|')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(command: &str) -> String {
        let body = Body::Command(format!("+1.a0.7.41;a9|{command}").into());
        let line = String::from_utf8(line(&body).into_owned()).expect("text");
        line.strip_prefix("+1.a0.7.41;a9|").expect("the origin is shown").to_owned()
    }

    /// The output of `plainsong log` gets shared with others, so it must not contain password hashes.
    #[test]
    fn no_hash_is_printed_and_each_line_keeps_its_fields() {
        let phc = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA";
        let ticket = "ab".repeat(32);
        for command in [
            format!("|1|bob|{phc}"),
            format!("bob#12|13|{phc}"),
            format!("operator|@k|1|bob|{phc}"),
            format!("operator|@k|13|bob|{phc}"),
            format!("bob#12|22|{ticket}"),
            format!("bob#12|22|end|{ticket}"),
            format!("ann#2|48|invite|7d|5|#ops|0000000000000001|{ticket}"),
            format!("ann#2|48|reset|bob|0000000000000001|{ticket}"),
            format!("bob#12|54|add|ntfy|0000000000000001|{:032}:topic", 7),
            "|phone|ringing|12.pushover.20.7.52.1000.52|1|receipt".to_owned(),
            "|phone|silenced|12.pushover.20.7.52.1000.52|1|receipt".to_owned(),
            "bob#12|43|picture|bob|/9j/".to_owned(),
            format!("|50|90|zoe|{phc}"),
        ] {
            let (before, _) = command.rsplit_once('|').expect("fields");
            assert_eq!(shown(&command), format!("{before}|(hidden)"));
        }
        assert_eq!(shown(&format!("bob#12|99|{phc}|{ticket}|x")), "bob#12|99|(hidden)|(hidden)|x", "a later release");
    }

    #[test]
    fn no_key_and_no_endpoint_of_web_push_is_printed() {
        let ticket = "ab".repeat(32);
        let point = "B".repeat(87);
        let auth = "A".repeat(22);
        for (args, hidden) in [
            (format!("key|{point}|private"), "key|(hidden)|(hidden)"),
            (format!("{ticket}|end"), "(hidden)|end"),
            (format!("{ticket}|{point}|{auth}|https://a/b|c"), "(hidden)|(hidden)|(hidden)|(hidden)"),
        ] {
            assert_eq!(shown(&format!("bob#12|31|{args}")), format!("bob#12|31|{hidden}"));
        }
    }

    #[test]
    fn the_text_and_the_deduplication_key_of_an_incident_are_not_taken_for_hashes() {
        let key = "ab".repeat(32);
        for command in [format!("bob#12|35|#ops||{key}||$HOME is full"), format!("bob#12|38|#ops|{key}")] {
            assert_eq!(shown(&command), command);
        }
    }

    #[test]
    fn entries_without_secrets_are_printed_unchanged() {
        for command in
            ["|1|bob", "operator|@k|4|bob", "bob#12|5|alice|$argon2id$x", "bob#12|5|alice|a|$b", "bob#12|99|a||b", ""]
        {
            assert_eq!(shown(command), command);
        }
        for change in ["@k|8|52,57", "erase|#ops|52,53", "@k|4|bob|12", "@k|20|#ops|owner|$carol"] {
            let command = format!("operator|{change}");
            assert_eq!(shown(&command), command);
        }
        assert_eq!(&*line(&Body::Noop), b"noop");
        assert_eq!(&*line(&Body::Command(b"\xff|$x"[..].into())), b"\xff|(hidden)");
    }
}
