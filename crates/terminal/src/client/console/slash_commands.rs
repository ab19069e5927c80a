//! Carries out slash commands and, while no chat is open, lines of the protocol.

use std::time::Instant;

use chat::{BadName, Change, Level, Name, Password, Request, RoomChange, RoomRequest, find_password_command, requests};

use super::{Console, OpenPrompt, PendingRequest};
use crate::client::commands::{KEYS, help_screens, nearest, resolve_alias, starts_with_request};
use crate::client::editor::TypedLine;
use crate::client::render::LOG_IN_FIRST;
use crate::client::rooms::is_room;

impl Console {
    /// Carries out a line that begins with a slash.
    pub(super) fn run_command(&mut self, line: &str, now: Instant) {
        let (typed, rest) = line.split_once(' ').unwrap_or((line, ""));
        let rest = rest.trim();
        let (name, text) = rest.split_once(' ').unwrap_or((rest, ""));
        let lower = typed.to_lowercase();
        let word = resolve_alias(&lower);
        match word {
            "/create" | "/login" if rest.is_empty() => self.print_notice(&format!("usage: {word} NAME")),
            "/create" | "/login" if name.contains('|') => self.print_notice("a name cannot contain |"),
            "/create" if text.is_empty() => {
                self.question = Some(OpenPrompt::NewPassword { request: format!("create|{name}"), is_optional: true });
            }
            "/create" => self.submit(format!("create|{name}|{text}"), now),
            "/login" => self.log_in(name, Some(text).filter(|text| !text.is_empty()), now),
            "/passwd" if rest.is_empty() => {
                self.question = Some(OpenPrompt::NewPassword { request: "passwd".to_owned(), is_optional: false });
            }
            "/passwd" => self.submit(format!("passwd|{rest}"), now),
            "/to" if rest.is_empty() => self.close(now),
            "/to" => match typed_chat(name) {
                Ok(name) => {
                    self.open(name.as_str(), now);
                    self.send_unless_secret(name.as_str(), text.trim_start(), now);
                }
                Err(bad) => self.print_notice(&bad.to_string()),
            },
            "/join" if rest.is_empty() => {
                self.print_notice("usage: /join #ROOM joins or creates a room; /rooms lists the existing ones");
            }
            "/join" => match Name::fold_room(&format!("#{}", rest.trim_start_matches('#'))) {
                Ok(room) => {
                    self.submit_as(format!("join|{room}"), PendingRequest::Join(room.to_string()), now);
                    self.open(room.as_str(), now);
                }
                Err(bad) => self.print_notice(&bad.to_string()),
            },
            "/me" if rest.is_empty() => self.print_notice("usage: /me TEXT, as in /me waves"),
            "/me" => match self.to.clone() {
                Some(to) => self.send_unless_secret(&to, &format!("/me {rest}"), now),
                None => self.print_notice("open a chat first, with /to #ROOM or /to NAME"),
            },
            "/members" | "/add" | "/topic" | "/leave" | "/remove" | "/private" | "/public" | "/owner"
            | "/deleteroom" | "/integration" | "/pins" | "/topicby" => match split_room(word, rest, self.to.clone()) {
                Some((room, rest)) => match Name::fold_room(&room) {
                    Ok(room) => self.run_room_command(word, room.as_str(), rest.trim(), now),
                    Err(bad) => self.print_notice(&bad.to_string()),
                },
                None => {
                    self.print_notice(&format!("open a room first with /to #ROOM, or name one: {word} #ROOM"));
                }
            },
            "/history" => {
                let mut fields: Vec<&str> = rest.split_whitespace().collect();
                // If no chat is named, the command applies to the open chat.
                if fields.first().is_none_or(|first| first.trim_start_matches('>').parse::<u64>().is_ok()) {
                    fields.insert(0, self.to.as_deref().unwrap_or_default());
                }
                self.submit(format!("history|{}", fields.join("|")), now);
            }
            "/find" => self.find(rest, now),
            "/thread" => self.show_thread(rest, now),
            "/follow" | "/unfollow" => self.change_following(word, rest, now),
            "/activity" => self.list_activity(rest, now),
            "/more" => self.find_more(now),
            "/erase" if rest.is_empty() => {
                self.print_notice("usage: /erase ID…; /history shows the id after each message");
            }
            "/erase" => {
                let ids: Vec<&str> = rest.split([' ', ',']).filter(|id| !id.is_empty()).collect();
                self.run_protocol_line(&format!("erase|{}", ids.join(",")), now);
            }
            "/edit" | "/unsend" | "/react" | "/unreact" | "/reply" => self.run_message_command(word, rest, now),
            "/devices" => self.run_devices_command(rest, now),
            "/phone" => self.run_phone_command(rest, now),
            "/page" | "/ack" | "/escalate" | "/resolve" | "/oncall" | "/incidents" => {
                self.run_oncall_command(word, rest, now);
            }
            "/shifts" | "/rotation" | "/then" | "/callers" | "/override" | "/maintenance" | "/hours" | "/schedule"
            | "/absence" => self.run_schedule_command(word, rest, now),
            "/name" | "/pause" | "/resume" | "/quiet" => self.run_profile_command(word, rest, now),
            "/mystatus" => self.run_status_command(rest, now),
            "/review" => self.review(rest, now),
            "/timeline" => self.show_timeline(rest, now),
            "/people" => self.search_people(rest, now),
            "/pin" | "/unpin" => self.change_pin(word, rest, now),
            "/star" => self.change_star(rest, now),
            "/later" => self.run_later_command(rest, now),
            "/remind" => self.remind(rest, now),
            "/file" => self.send_file(rest, now),
            "/save" => self.save_file(rest, now),
            "/notify" if rest.is_empty() => self.submit("notify".to_owned(), now),
            "/notify" => match (name, text.trim(), self.to.clone()) {
                (level, "", Some(chat)) if is_level(level) => self.submit(format!("notify|{chat}|{level}"), now),
                (level, "", None) if is_level(level) => {
                    self.print_notice("open a chat first, or name one: /notify #ROOM LEVEL")
                }
                (chat, level, _) if is_level(level) => self.submit(format!("notify|{chat}|{level}"), now),
                _ => self.print_notice(
                    "notify me about: /notify all, /notify mentioned or /notify nothing; /notify default resets it",
                ),
            },
            // These commands map to the protocol requests of the same names.
            "/block" | "/unblock" | "/rooms" | "/who" | "/list" => self.submit(format!("{}|{rest}", &word[1..]), now),
            "/logout" | "/chats" => self.submit(word[1..].to_owned(), now),
            "/delete" if rest.is_empty() => self.run_protocol_line("delete", now),
            "/delete" => self.print_notice(
                "/unsend deletes your last message, /deleteroom deletes a room, and /delete alone deletes your account",
            ),
            "/status" => match self.outages.outage(now) {
                // During an outage, there is no replica that could answer the request.
                Some(why) => self.print_notice(&format!("{why}. `plainsong status` shows each replica")),
                None => self.submit("status|".to_owned(), now),
            },
            "/quit" => self.leave(now),
            "/help" => self.print_help(rest),
            _ => {
                let meant = nearest(&lower).map_or(String::new(), |word| format!(" Did you mean {word}?"));
                let next = "/help lists the commands; to send a text that starts with /, type //";
                self.print_notice(&format!("unknown command: {typed}.{meant} {next}"));
            }
        }
    }

    fn run_room_command(&mut self, word: &str, room: &str, rest: &str, now: Instant) {
        match (word, rest) {
            ("/integration", _) => self.run_integration_command(room, rest, now),
            ("/members", _) => self.submit(format!("members|{room}"), now),
            ("/deleteroom", _) => self.run_protocol_line(&format!("end|{room}"), now),
            ("/topic", "") if self.chats.topic(room).is_some() => self.print_topic(room),
            ("/topic", "") => self.request_chats(PendingRequest::Topic(room.to_owned()), now),
            ("/topic", _) => self.request_room_change(room, "topic", rest, now),
            ("/topicby", "members" | "owner") => self.request_room_change(room, "topic_by", rest, now),
            ("/topicby", _) => {
                self.print_notice(
                    "usage: /topicby members lets all members set the topic, and /topicby owner only the owner",
                );
            }
            ("/pins", _) => self.list_pins(room, now),
            ("/leave", "") => self.request_room_change(room, "left", "", now),
            ("/leave", _) => self.print_notice("/leave alone leaves the room; /remove NAME removes someone else"),
            ("/private", "") => self.request_room_change(room, "access", "closed", now),
            ("/public", "") => self.request_room_change(room, "access", "open", now),
            ("/private" | "/public", _) => self
                .print_notice("/private: only members can add people; /public: anyone can join and read the history"),
            (_, "") => self.print_notice(&format!("usage: {word} NAME")),
            (_, names) if names.contains('|') => self.print_notice("a name cannot contain |"),
            ("/add", names) => {
                for name in names.split([' ', ',']).map(without_at_sign).filter(|name| !name.is_empty()) {
                    self.request_room_change(room, "joined", name, now);
                }
            }
            (_, name) if name.contains(' ') => self.print_notice(&format!("{word} takes one name at a time")),
            ("/remove", name) => self.request_room_change(room, "removed", without_at_sign(name), now),
            (_, name) => self.request_room_change(room, "owner", without_at_sign(name), now),
        }
    }

    /// Requests a change of a room. `what` is the name of the event that tells the other members.
    fn request_room_change(&mut self, room: &str, what: &'static str, value: &str, now: Instant) {
        let request = match what {
            "joined" => format!("join|{room}|{value}"),
            "removed" => format!("leave|{room}|{value}"),
            "left" => format!("leave|{room}"),
            _ => format!("set|{room}|{what}|{value}"),
        };
        self.submit_as(request, PendingRequest::Change { room: room.to_owned(), what, value: value.to_owned() }, now);
    }

    /// Carries out a line that the user typed as a raw request of the chat protocol.
    pub(super) fn run_protocol_line(&mut self, line: &str, now: Instant) {
        let parsed = requests::parse(line, true);
        let deletes = match parsed.request {
            Ok(Request::Quit) => {
                self.leave(now);
                return;
            }
            Ok(Request::Login { name, password }) if parsed.key.is_none() => {
                self.log_in(name.as_str(), password.as_ref().map(Password::as_str), now);
                return;
            }
            Ok(Request::Send { text, .. }) if find_password_command(text.as_str()).is_some() => {
                self.refuse(TypedLine { text: line.to_owned(), is_pasted: true });
                return;
            }
            Ok(Request::Delete) => "Delete your account and all messages that it received?".to_owned(),
            Ok(Request::Erase { .. }) => {
                "Delete these messages from your history, or from the room for everyone?".to_owned()
            }
            Ok(Request::Change(Change::Room(RoomRequest { room, change: RoomChange::End }))) => {
                format!("Delete room {room} and all its messages for everyone?")
            }
            Ok(_) => {
                self.submit(line.to_owned(), now);
                return;
            }
            // Send the malformed request anyway, so that the replica explains the error.
            Err(_) if starts_with_request(line) => {
                self.submit(line.to_owned(), now);
                return;
            }
            Err(_) => {
                let first = line.split([' ', '|']).next().unwrap_or_default().to_lowercase();
                if let Some(word) = nearest(&format!("/{first}")) {
                    self.print_notice(&format!("did you mean {word}? /help lists the commands"));
                    return;
                }
                if self.account.is_none() {
                    // The line may be a name or a password, so it must not be sent as a message.
                    self.print_notice(LOG_IN_FIRST);
                    return;
                }
                self.returned = Some(TypedLine { text: line.to_owned(), is_pasted: true });
                self.print_notice(
                    "not sent: no chat is open. Open one with /to NAME or /join #ROOM to get your text back",
                );
                return;
            }
        };
        let question = format!("{deletes} This cannot be undone.");
        self.question = Some(OpenPrompt::Confirm { request: line.to_owned(), question });
    }

    /// Prints one screen of help as a table. `topic` is the argument of `/help`.
    fn print_help(&mut self, topic: &str) {
        let [first_screen, second_screen, people_screen, oncall_screen] = help_screens();
        let (heading, rows, footer) = match topic {
            "" => (
                "COMMAND",
                first_screen,
                "Tab completes commands and names. To send a text that starts with /, type //",
            ),
            "oncall" => ("COMMAND", oncall_screen, "The bell rings when you are paged, whatever /notify says."),
            "people" => ("COMMAND", people_screen, "On-call pages ring the bell even while notifications are paused."),
            "keys" => ("KEY", KEYS, "Pasted text is sent as one message."),
            _ => (
                "COMMAND",
                second_screen,
                "While no chat is open, you can also type protocol requests; help| lists them.",
            ),
        };
        self.print_notice(&format!("  {heading:<22}WHAT IT DOES"));
        for (word, arguments, help) in rows {
            self.screen.print(&format!("  {:<22}{help}", format!("{word} {arguments}")));
        }
        if !["keys", "people", "oncall"].contains(&topic) {
            let words: Vec<&str> = oncall_screen.iter().map(|(word, ..)| *word).collect();
            self.print_notice("/help people explains display names, pauses, threads, pins, stars and reminders");
            self.print_notice(&format!("/help oncall explains {}", words.join(" ")));
        }
        self.print_notice(footer);
    }
}

/// Strips the `@` from a name that is written like a mention. A lone `@` is kept, so that it is refused as a name.
pub(super) fn without_at_sign(name: &str) -> &str {
    name.strip_prefix('@').filter(|name| !name.is_empty()).unwrap_or(name)
}

/// Parses the name of a chat. That of an account may be written like a mention, but `@pager` is not the account `pager`.
pub(super) fn typed_chat(typed: &str) -> Result<Name, BadName> {
    Name::fold_chat(typed).or_else(|_| Name::fold_either(without_at_sign(typed)))
}

fn is_level(word: &str) -> bool {
    word == "default" || Level::from_token(word).is_some()
}

/// Returns the room that a command means, and its other arguments: `#ops bob`, `bob #ops`, or just `bob` while `#ops` is open.
fn split_room<'a>(command: &str, rest: &'a str, to: Option<String>) -> Option<(String, &'a str)> {
    let (first, others) = rest.split_once(' ').unwrap_or((rest, ""));
    if command == "/add"
        && !is_room(first)
        && let Some((names, room)) = rest.rsplit_once(' ')
        && is_room(room)
    {
        return Some((room.to_owned(), names));
    }
    match others {
        _ if is_room(first) => Some((first.to_owned(), others)),
        room if is_room(room) && !room.contains(' ') => Some((room.to_owned(), first)),
        _ => Some((to.filter(|to| is_room(to))?, rest)),
    }
}
