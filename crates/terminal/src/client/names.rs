//! Completion with the Tab key: slash commands, protocol requests, emoji, and names that were seen. Pure.

use std::collections::BTreeSet;

use chat::{DataLine, ON_CALL, ON_CALL_PREFIX, OkLine, requests};
use plainsong_client::Event;
use plainsong_command::escape::escape_for_terminal;
use plainsong_server::text::emoji;

use super::commands::SLASH_COMMANDS;

const NAMES_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub(super) struct Names(BTreeSet<String>);

impl Names {
    pub(super) fn learn(&mut self, event: &Event) {
        match event {
            Event::Message(message) => {
                self.add(&message.from);
                self.add(&message.to);
            }
            Event::Happened(event) => self.add(&event.by),
            Event::Chats(chats) => {
                for chat in chats {
                    self.add(&chat.name);
                }
            }
            Event::Reply(reply) => {
                for line in reply.data_lines() {
                    match line {
                        DataLine::User(name)
                        | DataLine::Room { name, .. }
                        | DataLine::Member { name, .. }
                        | DataLine::Chat { name, .. } => self.add(name),
                        DataLine::Past { from, to, .. } => {
                            self.add(from);
                            self.add(to);
                        }
                        _ => {}
                    }
                }
                if let Some(OkLine::Login { name, .. } | OkLine::Create { name } | OkLine::Sent { to: name, .. }) =
                    reply.final_line.ok_line()
                {
                    self.add(name);
                }
            }
            _ => {}
        }
    }

    pub(super) fn add(&mut self, name: &str) {
        let is_safe = escape_for_terminal(name) == name && !name.contains(['|', ' ']);
        if is_safe && self.0.len() < NAMES_MAX {
            self.0.insert(name.to_owned());
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Returns the names that mention the known rooms, and whoever is on call in them.
    fn teams(&self) -> impl Iterator<Item = String> {
        let rooms = self.0.iter().filter_map(|name| name.strip_prefix('#'));
        rooms.flat_map(|room| [room.to_owned(), format!("{ON_CALL_PREFIX}{room}")]).chain([ON_CALL.to_owned()])
    }

    /// Returns where the last word of `line` starts, and its completions. With `is_chat_open`, protocol requests are left out.
    pub(super) fn complete(&self, line: &str, is_chat_open: bool) -> (usize, Vec<String>) {
        let start = line.rfind([' ', '|']).map_or(0, |at| at + 1);
        // In a mention such as `@bob`, the name starts after the `@`.
        let is_mention = line[start..].starts_with('@');
        let start = start + usize::from(is_mention);
        let begun = &line[start..];
        if begun.is_empty() {
            return (start, Vec::new());
        }
        let begins = |word: &String| word.starts_with(begun);
        if start == 0 && line.starts_with('/') {
            return (0, SLASH_COMMANDS.iter().map(|(word, ..)| format!("{word} ")).filter(begins).collect());
        }
        if let Some(begun) = begun.strip_prefix(':') {
            return (start, emoji::complete_name(begun));
        }
        let names = self.0.range(begun.to_owned()..).take_while(|name| name.starts_with(begun)).cloned();
        let ops = requests::op_names().map(|name| format!("{name}|"));
        let ops = ops.filter(|op| start == 0 && !is_chat_open && begins(op));
        let teams = self.teams().filter(|team| is_mention && begins(team) && !self.has(team));
        (start, names.chain(teams).chain(ops).collect())
    }
}

pub(super) fn common_prefix(words: &[String]) -> &str {
    let Some((first, others)) = words.split_first() else { return "" };
    let same = |word: &String| first.char_indices().zip(word.chars()).find(|((_, a), b)| a != b).map(|((at, _), _)| at);
    let end = others.iter().map(|word| same(word).unwrap_or(first.len().min(word.len()))).min();
    &first[..end.unwrap_or(first.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Names {
        let mut known = Names::default();
        for name in names.iter() {
            known.add(name);
        }
        known
    }

    #[test]
    fn commands_requests_and_names_are_completed_where_they_belong() {
        let names = names(&["alice", "alan", "bob", "#ops"]);
        for (line, start, found) in [
            ("sen", 0, &["send|"][..]),
            ("/stat", 0, &["/status "]),
            ("/to al", 4, &["alan", "alice"]),
            ("5|b", 2, &["bob"]),
            ("ask bo", 4, &["bob"]),
            ("hello ", 6, &[]),
            ("/to #o", 4, &["#ops"]),
            ("is @al", 4, &["alan", "alice"]),
            ("is @o", 4, &["ops", "oncall-ops", "oncall"]),
            ("/to o", 4, &[]),
        ] {
            let found: Vec<String> = found.iter().map(|&word| word.to_owned()).collect();
            assert_eq!(names.complete(line, false), (start, found), "{line}");
        }
        assert_eq!(names.complete("se", true), (0, Vec::new()));
    }

    #[test]
    fn a_name_that_could_control_the_terminal_is_not_offered() {
        assert!(names(&["\u{1b}[2J", "a|b", "a b", "\u{202e}x"]).0.is_empty());
    }

    #[test]
    fn the_common_prefix_of_several_words_is_found() {
        let common =
            |words: &[&str]| common_prefix(&words.iter().map(|&word| word.to_owned()).collect::<Vec<_>>()).to_owned();
        assert_eq!(common(&["alan", "alice"]), "al");
        assert_eq!(common(&["é", "è"]), "");
        assert_eq!(common(&["bob", "bobby"]), "bob");
        assert_eq!(common(&["bob"]), "bob");
    }
}
