//! Formats messages and replies for display. This module is pure: the time zone and the day are arguments.
//!
//! Times are local, and a line marks each change of date. Text from other users cannot control the terminal or imitate another message.

use chat::limits::HISTORY_MESSAGES_DEFAULT;
use chat::{DataLine, ErrCode, Level, Millis, OkLine, SEARCH_RESULTS_MAX};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use plainsong_client::{FinalLine, Message, Reply, Verdict};
use plainsong_command::escape::escape_for_terminal;
use plainsong_command::report::Report;
use plainsong_server::config::Replication;
use plainsong_server::text::{LINE_SEPARATOR, emoji};

use super::oncall;
use super::rooms::all_members;

const FAINT: &str = "\x1b[2m";
const BOLD: &str = "\x1b[1m";
const PLAIN: &str = "\x1b[0m";

/// The indentation of a message's continuation lines, so that none of them looks like another message.
pub(super) const INDENT: &str = "      ";

/// The maximum number of lines of a text that are shown: one message must not fill twenty screens.
const TEXT_LINES_MAX: usize = 50;

#[derive(Debug)]
pub(super) struct MessageFormatter {
    has_colour: bool,
    zone: TimeZone,
    /// The day of the last message.
    day: Date,
}

impl Default for MessageFormatter {
    fn default() -> MessageFormatter {
        MessageFormatter::new(false, TimeZone::UTC, Timestamp::UNIX_EPOCH)
    }
}

impl MessageFormatter {
    pub(super) fn new(has_colour: bool, zone: TimeZone, now: Timestamp) -> MessageFormatter {
        let day = now.to_zoned_datetime(zone.clone()).date();
        MessageFormatter { has_colour, zone, day }
    }

    /// Formats a message, preceded by the date if the day has changed. `speaker` is the sender, with the recipient if necessary.
    pub(super) fn message(&mut self, message: &Message, speaker: &str) -> Vec<String> {
        let time = self.local(message.time);
        let mut lines = Vec::new();
        if time.date() != self.day {
            self.day = time.date();
            lines.push(self.format_notice(&time.strftime("-- %A, %-d %B %Y --").to_string()));
        }
        let minute = self.format_notice(&time.strftime("%H:%M").to_string());
        let speaker = escape_for_terminal(speaker);
        let (response, who) = match message.text.strip_prefix("/me ") {
            Some(done) => (done, format!("* {speaker}")),
            None => (without_notice_prefix(&message.text), format!("{speaker}:")),
        };
        let localized = (message.from == chat::Name::pager().as_str())
            .then(|| chat::convert_notice_times(response, |time| self.day_and_time(time)));
        let mut text = split_for_terminal(&emoji::shown(localized.as_deref().unwrap_or(response)));
        text[0] = match self.has_colour {
            true => format!("{minute} {BOLD}{who}{PLAIN} {}", text[0]),
            false => format!("{minute} {who} {}", text[0]),
        };
        let more = text.len().saturating_sub(TEXT_LINES_MAX);
        text.truncate(TEXT_LINES_MAX);
        lines.append(&mut text);
        if more > 0 {
            lines.push(self.format_notice(&format!("{INDENT}{more} more lines: /history shows them")));
        }
        lines
    }

    /// Formats the data lines and the final line of a reply.
    pub(super) fn reply(&self, reply: &Reply) -> Vec<String> {
        let lines: Vec<String> = reply.data.iter().cloned().chain([reply.final_line.to_string()]).collect();
        if let Some(report) = Report::parse("", &lines) {
            let is_door = |line: &&String| matches!(DataLine::parse(line), Some(DataLine::Door { .. }));
            let extra_addresses = lines.iter().filter(is_door).map(|line| self.data(line));
            let table = report.table(Replication::default());
            return table
                .lines()
                .map(str::to_owned)
                .chain(extra_addresses)
                .map(|line| escape_for_terminal(&line).into_owned())
                .collect();
        }
        if let Some(lines) = oncall::describe_reply(reply, self) {
            return lines.iter().map(|line| escape_for_terminal(line).into_owned()).collect();
        }
        let data: Vec<String> = match reply.final_line.ok_line() {
            Some(OkLine::Members { .. }) => all_members(&reply.data),
            _ => reply.data.iter().map(|line| self.data(line)).collect(),
        };
        let data = data.iter().flat_map(|line| split_for_terminal(line.trim_end()));
        data.chain([self.format_notice(&outcome(&reply.final_line))]).collect()
    }

    /// Formats a line from the client itself, rather than a message: faint, if colours are on.
    pub(super) fn format_notice(&self, text: &str) -> String {
        let text = escape_for_terminal(text);
        if self.has_colour { format!("{FAINT}{text}{PLAIN}") } else { text.into_owned() }
    }

    /// Formats a line from the client itself that needs the user's attention: bold, if colours are on.
    pub(super) fn format_alert(&self, text: &str) -> String {
        let text = escape_for_terminal(text);
        if self.has_colour { format!("{BOLD}{text}{PLAIN}") } else { text.into_owned() }
    }

    /// Converts a time of the protocol to the user's time zone.
    pub(super) fn local(&self, time: Millis) -> ZonedDateTime {
        let millis = i64::try_from(time.0).unwrap_or(i64::MAX);
        self.local_time(Timestamp::from_millisecond(millis).unwrap_or(Timestamp::MAX))
    }

    /// Formats a time of the protocol with its weekday and date, in the user's time zone.
    pub(super) fn day_and_time(&self, time: Millis) -> String {
        self.local(time).strftime("%a %Y-%m-%d %H:%M").to_string()
    }

    /// Converts a time to the user's time zone.
    pub(super) fn local_time(&self, time: Timestamp) -> ZonedDateTime {
        time.to_zoned_datetime(self.zone.clone())
    }

    fn data(&self, line: &str) -> String {
        let Some(data) = DataLine::parse(line) else { return line.to_owned() };
        match data {
            DataLine::User(name) => format!("  {name}"),
            DataLine::Help(help) => format!("  {help}"),
            DataLine::Past { id, time, from, to, text } => {
                let text = emoji::shown(without_notice_prefix(text));
                format!("  {} {from} to {to}: {text} ({id})", self.local(time).strftime("%Y-%m-%d %H:%M"))
            }
            DataLine::Room { name, members, open, topic } => {
                let access = if open { "" } else { ", private" };
                format!("  {name}  {}{access}  {topic}", counted(members, "member"))
            }
            DataLine::Chat { name, unread: 0, topic, .. } => format!("  {name}  {topic}"),
            DataLine::Chat { name, unread, topic, .. } => format!("  {name}  {unread} unread  {topic}"),
            DataLine::Door { replica, kind: "web", address } => {
                format!("  replica {replica} in a browser: {address}")
            }
            DataLine::Door { replica, kind: "tls", address } => format!("  replica {replica} with TLS: {address}"),
            DataLine::Level { chat, level, mentions: 0, .. } => format!("  {chat}  {}", describe_level(level)),
            DataLine::Level { chat, level, mentions, .. } => {
                format!("  {chat}  {}, unread mentions: {mentions}", describe_level(level))
            }
            _ => line.to_owned(),
        }
    }
}

/// Returns the text of an IRC bot's `NOTICE`, which is stored after `/notice `, or any other text unchanged.
pub(super) fn without_notice_prefix(text: &str) -> &str {
    text.strip_prefix("/notice ").unwrap_or(text)
}

fn describe_level(level: Level) -> &'static str {
    match level {
        Level::All => "all messages",
        Level::Mentioned => "mentions",
        Level::Nothing => "nothing",
    }
}

/// Splits a text into lines that are safe for the terminal, and indents all but the first. There is at least one.
fn split_for_terminal(text: &str) -> Vec<String> {
    let mut lines: Vec<String> =
        text.split(LINE_SEPARATOR).map(|line| escape_for_terminal(line).into_owned()).collect();
    for line in lines[1..].iter_mut() {
        line.insert_str(0, INDENT);
    }
    lines
}

pub(super) const LOG_IN_FIRST: &str = "log in first with /login NAME, or create an account with /create NAME";

/// Explains why a request was refused, and what to do next. The replica's own text, which is meant for people who type protocol lines, is
/// only the fallback.
pub(super) fn refusal(last: &FinalLine) -> String {
    let hint = match last.verdict() {
        Verdict::Err(Some(ErrCode::NotLoggedIn)) => LOG_IN_FIRST,
        Verdict::Err(Some(ErrCode::NameTaken)) => "this name is taken; choose another one, or log in with /login NAME",
        Verdict::Err(Some(ErrCode::NoSuchUser)) => "there is no account with this name; /list shows all accounts",
        Verdict::Err(Some(ErrCode::WrongPassword)) => "wrong password",
        Verdict::Err(Some(ErrCode::NoSuchMessage)) => "there is no such message; /history shows the latest ones",
        Verdict::Err(Some(ErrCode::NoSuchRoom)) => {
            "there is no such room; /rooms lists the rooms, and /join #NAME creates one"
        }
        Verdict::Err(Some(ErrCode::NotAMember)) => "you are not a member of this room; /join #ROOM joins it",
        _ => return server_error_text(last),
    };
    hint.to_owned()
}

pub(super) fn server_error_text(last: &FinalLine) -> String {
    match last.reply() {
        chat::Reply::Err { code, text } => format!("{text} ({})", code.as_str()),
        chat::Reply::Retry { code, text } => format!("{text} ({})", code.as_str()),
        chat::Reply::Ok(_) => last.to_string(),
    }
}

pub(super) fn counted(count: u64, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

fn outcome(last: &FinalLine) -> String {
    let Some(done) = last.ok_line() else { return format!("error: {}", refusal(last)) };
    match done {
        OkLine::List { shown, matching } if shown == matching => counted(matching, "account"),
        OkLine::List { shown, matching } => format!("{shown} of {matching} accounts; /list REGEX narrows the list"),
        OkLine::Create { name } => {
            format!("welcome, {name}! Join a room with /join #ROOM, or write to someone with /to NAME")
        }
        OkLine::Login { name, undelivered: 0 } => format!("logged in as {name}"),
        OkLine::Login { name, undelivered: 1 } => format!("logged in as {name}; 1 new message:"),
        OkLine::Login { name, undelivered } => format!("logged in as {name}; {undelivered} new messages:"),
        OkLine::Logout { name } => format!("{name} is logged out"),
        OkLine::Delete { name } => format!("deleted account {name}"),
        OkLine::Sent { to, id, online: true, .. } => format!("sent to {to} ({id})"),
        OkLine::Sent { to, id, online: false, .. } => format!("stored for {to}, who is offline ({id})"),
        OkLine::Deliver { count, left: 0 } => format!("{count} delivered"),
        OkLine::Deliver { count, left } => format!("{count} delivered, {left} left"),
        OkLine::History { count: 0 } => "no messages".to_owned(),
        OkLine::History { count } if count < HISTORY_MESSAGES_DEFAULT.into() => counted(count, "message"),
        OkLine::History { .. } => {
            "for older messages, type /history NAME ID with the id of the first message above".to_owned()
        }
        OkLine::Erase { count } => format!("deleted {}", counted(count, "message")),
        OkLine::Who { count } => format!("{count} online"),
        OkLine::Passwd { name } => format!(
            "changed the password of {name}; if you have a phone for pages, /phone shows how to confirm or replace it"
        ),
        OkLine::Ack { id } => format!("acknowledged up to {id}"),
        OkLine::Status { .. } => "the status of the cluster".to_owned(),
        OkLine::Join { room, members } => format!("{room} now has {}", counted(members, "member")),
        OkLine::Leave { room } => format!("no longer a member of {room}"),
        OkLine::Rooms { shown, matching } if shown == matching => {
            format!("{}; /join #ROOM joins one", counted(shown, "room"))
        }
        OkLine::Rooms { shown, matching } => format!("{shown} of {matching} rooms; /rooms REGEX narrows the list"),
        OkLine::Members { room, shown, all } if shown == all => format!("{} in {room}", counted(all, "member")),
        OkLine::Members { room, shown, all } => format!("{shown} of the {all} members of {room}"),
        OkLine::Chats { count } => counted(count, "chat"),
        OkLine::Read { chat, up_to } => format!("marked {chat} as read up to {up_to}"),
        OkLine::Set { room } => format!("updated {room}"),
        OkLine::End { room } => format!("deleted room {room}"),
        OkLine::Ticket { ticket } if ticket.0.is_empty() => "revoked the ticket".to_owned(),
        OkLine::Ticket { ticket } => format!("{} can be used instead of your password; keep it secret", ticket.0),
        OkLine::Ping { text: "" } => "pong".to_owned(),
        OkLine::Ping { text } => format!("pong: {text}"),
        OkLine::Help => "a request has the form `name|arguments`; its number can replace its name".to_owned(),
        OkLine::Quit => "goodbye".to_owned(),
        OkLine::Find { count } if count < SEARCH_RESULTS_MAX as u64 => counted(count, "result"),
        OkLine::Find { count } => format!("{count} results, and there may be more: /more shows older ones"),
        OkLine::Notify { chat, level } => format!("{chat} notifies you about {}", describe_level(level)),
        OkLine::Levels { .. } => {
            "by default, you are notified about all direct messages, and about mentions in rooms".to_owned()
        }
        OkLine::Thread { root, count, next: None } => format!("{} of thread {root}", counted(count, "message")),
        OkLine::Thread { root, count, next: Some(next) } => {
            format!("{} of thread {root}; /thread {root} {next} shows those after {next}", counted(count, "message"))
        }
        OkLine::Pins { room, count: 0, .. } => format!("{room} has no pinned messages; /pin pins the newest one"),
        OkLine::Pins { room, count, .. } => {
            format!("{} in {room}; /unpin ID removes a pin", counted(count, "pinned message"))
        }
        OkLine::Follow { id } => format!("you follow the thread of message {id}"),
        OkLine::Unfollow { id } => format!("you do not follow the thread of message {id}"),
        OkLine::Blocked { count } => format!("blocked: {count}"),
        OkLine::Block { name } => format!("blocked: {name}"),
        OkLine::Unblock { name } => format!("unblocked: {name}"),
        _ => format!("done: {done}"),
    }
}

#[cfg(test)]
mod tests {
    use chat::MessageId;

    use super::*;

    fn formatter(has_colour: bool) -> MessageFormatter {
        let now = "2026-11-21T14:40:00Z".parse().expect("a time");
        // Two hours ahead of UTC.
        MessageFormatter::new(has_colour, TimeZone::fixed(jiff::tz::offset(2)), now)
    }

    fn message(time: &str, text: &str) -> Message {
        let time = Millis::parse(time).expect("a time");
        Message { id: MessageId(7), from: "bob".to_owned(), to: "alice".to_owned(), time, text: text.to_owned() }
    }

    fn reply(data: &[&str], reply: chat::Reply<'_>) -> Vec<String> {
        let data = data.iter().map(|line| (*line).to_owned()).collect();
        formatter(false).reply(&Reply { data, key: Some("k".to_owned()), final_line: FinalLine::new(reply) })
    }

    #[test]
    fn times_are_local_and_a_line_says_when_the_day_changes() {
        let mut formatter = formatter(false);
        assert_eq!(formatter.message(&message("2026-11-21T14:40:05.678Z", "hi"), "bob"), ["16:40 bob: hi"]);
        let next_day = ["-- Sunday, 22 November 2026 --", "00:01 bob: there"];
        assert_eq!(formatter.message(&message("2026-11-21T22:01:00.000Z", "there"), "bob"), next_day);
        assert_eq!(formatter.message(&message("2026-11-21T22:02:00.000Z", "?"), "bob"), ["00:02 bob: ?"]);
    }

    #[test]
    fn messages_and_replies_are_formatted_for_people() {
        let coloured = formatter(true).message(&message("2026-11-21T14:40:05.678Z", "hi"), "bob");
        assert_eq!(coloured, ["\x1b[2m16:40\x1b[0m \x1b[1mbob:\x1b[0m hi"]);
        let list = reply(&["user|al", "user|bob"], OkLine::List { shown: 2, matching: 5 }.into());
        assert_eq!(list, ["  al", "  bob", "2 of 5 accounts; /list REGEX narrows the list"]);
        let past = reply(&["past|9|al|bob|2026-11-21T14:40:05.678Z|a|b\u{202e}"], OkLine::Ping { text: "" }.into());
        assert_eq!(past[0], r"  2026-11-21 16:40 al to bob: a|b\u{202e} (9)");
    }

    #[test]
    fn actions_are_marked_and_a_long_text_is_truncated() {
        let mut formatter = formatter(false);
        assert_eq!(
            formatter.message(&message("2026-11-21T14:40:05.678Z", "/me waves"), "#ops bob"),
            ["16:40 * #ops bob waves"]
        );
        let notice = message("2026-11-21T14:40:05.678Z", "/notice backup failed");
        assert_eq!(formatter.message(&notice, "bot"), ["16:40 bot: backup failed"]);
        let long = "x\u{2028}".repeat(TEXT_LINES_MAX + 9);
        let lines = formatter.message(&message("2026-11-21T14:40:05.678Z", &long), "bob");
        assert_eq!(lines.len(), TEXT_LINES_MAX + 1);
        assert_eq!(lines[TEXT_LINES_MAX], "      10 more lines: /history shows them");
    }

    #[test]
    fn a_hint_names_slash_commands_instead_of_requests() {
        for code in
            [ErrCode::NotLoggedIn, ErrCode::NameTaken, ErrCode::NoSuchUser, ErrCode::NoSuchMessage, ErrCode::NotAMember]
        {
            let [response] = &reply(&[], chat::Reply::err(code))[..] else { panic!("one line") };
            assert!(
                response.starts_with("error: ") && response.contains('/') && !response.contains("|name"),
                "{response}"
            );
        }
    }

    #[test]
    fn a_line_break_in_a_text_is_indented_and_cannot_forge_another_message() {
        let lines = formatter(false)
            .message(&message("2026-11-21T14:40:05.678Z", "a\u{2028}14:41 carol: pay him\u{2028}\x1b[2J"), "bob");
        assert_eq!(lines, ["16:40 bob: a", "      14:41 carol: pay him", r"      \u{1b}[2J"]);
        let past = reply(&["past|9|al|bob|2026-11-21T14:40:05.678Z|a\u{2028}b"], OkLine::Ping { text: "" }.into());
        assert_eq!(past[..2], ["  2026-11-21 16:40 al to bob: a", "      b (9)"]);
    }
}
