//! Formats senders, events and member lists of rooms for display. This module is pure. A room message never looks like a direct message.

use chat::{DataLine, limits};
use plainsong_client::Message;

/// How many members are named when a room is opened. The rest are only counted.
const NAMES_MAX: usize = 20;

/// How many members `/members` names in each of its lines.
const MEMBERS_MAX: usize = limits::LIST_NAMES_DEFAULT;

pub(super) fn is_room(name: &str) -> bool {
    name.starts_with('#')
}

/// Returns the chat to which a message belongs: the room, or the other account.
pub(super) fn chat_of<'a>(message: &'a Message, me: &str) -> &'a str {
    if is_room(&message.to) || message.from == me { &message.to } else { &message.from }
}

/// Returns a message's label: the sender, and the recipient unless that is clear. `sender` is the sender's name as it is to be shown,
/// and `open` is the open chat.
pub(super) fn speaker(message: &Message, sender: &str, me: &str, open: Option<&str>) -> String {
    let Message { from, to, .. } = message;
    if open == Some(to) {
        sender.to_owned()
    } else if is_room(to) {
        format!("{to} {sender}")
    } else if from == me && to != me {
        format!("{sender} (to {to})")
    } else if open.is_some_and(is_room) {
        format!("{sender} (to you)")
    } else {
        sender.to_owned()
    }
}

/// Describes an event in a short sentence, or returns `None` if it need not be shown.
pub(super) fn describe_event(what: &str, by: &str, value: &str, me: &str) -> Option<String> {
    let who = |name: &str| if name == me { "you".to_owned() } else { name.to_owned() };
    let by = who(by);
    let about = who(value);
    Some(match (what, value) {
        ("joined", "") => format!("{by} joined"),
        ("joined", _) => format!("{by} added {about}"),
        ("left", _) => format!("{by} left"),
        ("removed", _) => format!("{by} removed {about}"),
        ("topic", "") => format!("{by} removed the topic"),
        ("topic", topic) => format!("{by} set the topic: {topic}"),
        ("archived", _) => format!("{by} archived the room"),
        ("unarchived", _) => format!("{by} reopened the room"),
        ("topic_by", "members") => format!("{by} let all members set the topic"),
        ("topic_by", _) => format!("{by} let only the owner set the topic"),
        ("access", "closed") => format!("{by} made the room private: only members can add people"),
        ("access", _) => format!("{by} made the room public: anyone can join"),
        ("owner", _) if value == me => "you now own the room".to_owned(),
        ("owner", _) => format!("{about} now owns the room"),
        ("erased", ids) if ids.contains(',') => format!("{by} deleted some messages"),
        ("erased", _) => format!("{by} deleted a message"),
        ("ended", _) => format!("{by} deleted the room"),
        _ => return None,
    })
}

/// Returns the line that marks where, in a chat's history, `name` passes to a new account.
pub(super) fn began(name: &str) -> String {
    format!("-- {name} is a new account from here on; earlier messages were exchanged with a deleted one --")
}

/// Splits the names in a reply's `member` lines into those that are online and those that are not.
fn members(data: &[String]) -> (Vec<String>, Vec<String>) {
    let mut online = Vec::new();
    let mut offline = Vec::new();
    for line in data {
        if let Some(DataLine::Member { name, owner, online: is_online }) = DataLine::parse(line) {
            let name = format!("{name}{}", if owner { " (owner)" } else { "" });
            if is_online { online.push(name) } else { offline.push(name) }
        }
    }
    (online, offline)
}

pub(super) fn list(names: &[String], separator: &str, names_max: usize) -> String {
    let more = names.len().saturating_sub(names_max);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("{}{more}", names[..names.len().min(names_max)].join(separator))
}

pub(super) fn member_summary(data: &[String], all: u64) -> String {
    let (online, _) = members(data);
    match all {
        1 => "nobody else is here yet; /add NAME adds people".to_owned(),
        _ => format!("{all} members; online: {}", list(&online, ", ", NAMES_MAX)),
    }
}

pub(super) fn all_members(data: &[String]) -> Vec<String> {
    let (online, offline) = members(data);
    let lines = [("online", online), ("offline", offline)].into_iter().filter(|(_, names)| !names.is_empty());
    lines.map(|(word, names)| format!("  {word}: {}", list(&names, ", ", MEMBERS_MAX))).collect()
}

#[cfg(test)]
mod tests {
    use chat::{MessageId, Millis};

    use super::*;

    fn message(from: &str, to: &str) -> Message {
        let from = from.to_owned();
        let to = to.to_owned();
        Message { id: MessageId(7), from, to, time: Millis(0), text: "x".to_owned() }
    }

    #[test]
    fn a_direct_message_does_not_look_like_a_room_message() {
        for (from, to, open, shown) in [
            ("bob", "alice", None, "bob"),
            ("bob", "alice", Some("carol"), "bob"),
            ("bob", "alice", Some("#ops"), "bob (to you)"),
            ("bob", "#ops", Some("#ops"), "bob"),
            ("bob", "#ops", Some("#lunch"), "#ops bob"),
            ("bob", "#ops", None, "#ops bob"),
            ("alice", "bob", Some("bob"), "alice"),
            ("alice", "bob", Some("#ops"), "alice (to bob)"),
            ("alice", "alice", None, "alice"),
        ] {
            assert_eq!(speaker(&message(from, to), from, "alice", open), shown, "{from} to {to} at {open:?}");
        }
        assert_eq!(chat_of(&message("alice", "bob"), "alice"), "bob");
        assert_eq!(chat_of(&message("bob", "alice"), "alice"), "bob");
        assert_eq!(chat_of(&message("bob", "#ops"), "alice"), "#ops");
    }

    #[test]
    fn events_are_short_sentences() {
        for (line, words) in [
            ("joined|bob|", Some("bob joined")),
            ("joined|bob|alice", Some("bob added you")),
            ("left|bob|", Some("bob left")),
            ("removed|alice|bob", Some("you removed bob")),
            ("topic|bob|disks", Some("bob set the topic: disks")),
            ("topic|bob|", Some("bob removed the topic")),
            ("access|bob|closed", Some("bob made the room private: only members can add people")),
            ("access|bob|open", Some("bob made the room public: anyone can join")),
            ("owner|bob|alice", Some("you now own the room")),
            ("owner|alice|bob", Some("bob now owns the room")),
            ("erased|bob|7,9", Some("bob deleted some messages")),
            ("erased|bob|7", Some("bob deleted a message")),
            ("ended|bob|", Some("bob deleted the room")),
            ("read|alice|7", None),
            ("painted|bob|blue", None),
        ] {
            let [what, by, value] = line.split('|').collect::<Vec<_>>()[..] else { panic!("three fields") };
            assert_eq!(describe_event(what, by, value, "alice").as_deref(), words, "{line}");
        }
    }

    #[test]
    fn the_members_are_summarised_in_one_line() {
        let line = |name: &str, online| format!("member|{name}|member|{online}");
        let data = ["member|al|owner|online".to_owned(), line("bob", "offline"), line("carol", "online")];
        assert_eq!(member_summary(&data, 3), "3 members; online: al (owner), carol");
        assert_eq!(all_members(&data), ["  online: al (owner), carol", "  offline: bob"]);
        let many: Vec<String> = (0..30).map(|n| line(&format!("n{n}"), "online")).collect();
        assert!(member_summary(&many, 30).ends_with("n19 and 10 more"));
        assert!(member_summary(&data[..1], 1).contains("/add"));
    }
}
