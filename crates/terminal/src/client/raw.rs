//! Converts events to lines of the protocol for `--raw` and for pipes.

use chat::OkLine;
use plainsong_client::{Event, Reply};
use plainsong_command::escape::escape_for_terminal;

/// Converts an event into the protocol lines that it came from. Events about the connection have none.
pub(super) fn raw_lines(event: &Event) -> Vec<String> {
    match event {
        Event::Message(message) => vec![message.to_string()],
        Event::Happened(event) => vec![event.to_string()],
        Event::Reply(Reply { data, key, final_line }) => {
            let key = key.as_ref().map_or(String::new(), |key| format!("@{key}|"));
            data.iter().cloned().chain([format!("{key}{final_line}")]).collect()
        }
        Event::Note(remark) => vec![format!("note|{remark}")],
        Event::Other(line) => vec![line.clone()],
        Event::Bye(_)
        | Event::Chats(_)
        | Event::Connected { .. }
        | Event::Disconnected { .. }
        | Event::LoginLost(_)
        | Event::LoginKept(_)
        | Event::Ended(_) => Vec::new(),
    }
}

/// Returns the text for an event about the connection or the login, which belongs on standard error. Other events give `None`.
pub(super) fn status_line(event: &Event) -> Option<String> {
    let status_line = match event {
        Event::Connected { replica, server, again: true } => format!("now on replica {replica} ({server})"),
        Event::Disconnected { server, why } => format!("lost {server}: {why}; looking for another replica"),
        Event::Bye(remark) => format!("the replica closed the connection: {} ({})", remark.text, remark.code),
        Event::LoginLost(last) => format!("could not log in again, so no account is logged in: {last}"),
        Event::LoginKept(last) => match last.ok_line() {
            Some(OkLine::Login { name, .. }) => format!("still logged in as {name}"),
            _ => return None,
        },
        _ => return None,
    };
    Some(escape_for_terminal(&status_line).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_client::FinalLine;

    #[test]
    fn text_from_other_users_cannot_control_the_terminal() {
        for (text, safe) in [
            ("hi", "hi"),
            ("a\tb|c", "a\tb|c"),
            ("\x1b]0;owned\x07", r"\u{1b}]0;owned\u{7}"),
            ("\u{9b}2J", r"\u{9b}2J"),
            ("a\rb\nc\x7f", r"a\u{d}b\u{a}c\u{7f}"),
            ("\u{202e}gpj.exe\u{2069}", r"\u{202e}gpj.exe\u{2069}"),
            ("\u{feff}\u{200b}\u{e0041}", r"\u{feff}\u{200b}\u{e0041}"),
            ("👩\u{200d}🚀 क्\u{200d}ष é", "👩\u{200d}🚀 क्\u{200d}ष é"),
        ] {
            assert_eq!(escape_for_terminal(text), safe);
        }
        let why = Event::Disconnected { server: "\x1b[2J".to_owned(), why: "x".to_owned() };
        assert!(!status_line(&why).expect("told").contains('\x1b'), "standard error may be a terminal");
    }

    #[test]
    fn raw_output_uses_the_lines_of_the_protocol() {
        let final_line = FinalLine::new(OkLine::List { shown: 1, matching: 1 });
        let list = Event::Reply(Reply { data: vec!["user|al".to_owned()], key: Some("k".to_owned()), final_line });
        assert_eq!(raw_lines(&list), ["user|al", "@k|ok|list|1|1"]);
    }
}
