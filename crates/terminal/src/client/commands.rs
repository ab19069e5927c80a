//! The slash commands with their help, and suggestions for mistyped ones. This module is pure.

use chat::requests;
use strsim::osa_distance;

/// Each slash command with its arguments and its help. `/help` prints them in this order.
pub(super) const SLASH_COMMANDS: &[(&str, &str, &str)] = &[
    ("/create", "NAME", "create an account; asks for a password"),
    ("/login", "NAME", "log in to your account"),
    ("/join", "#ROOM", "join or create a room, and open it"),
    ("/to", "#ROOM or NAME", "open a chat; /to alone closes it"),
    ("/chats", "", "list your chats, with unread counts"),
    ("/activity", "", "list your mentions, and replies in your threads"),
    ("/rooms", "[REGEX]", "browse rooms"),
    ("/members", "", "list the members of the room"),
    ("/add", "NAME…", "add people to the room"),
    ("/topic", "[TEXT]", "show or set the topic of the room"),
    ("/me", "TEXT", "send an action, as in /me waves"),
    ("/reply", "[^N] TEXT", "reply to the newest message, or the Nth newest"),
    ("/react", "[^N] EMOJI", "add a reaction to that message"),
    ("/edit", "TEXT", "edit your last message"),
    ("/history", "[NAME ID N]", "show the latest messages, or N before ID"),
    ("/find", "WORDS", "search messages; /find alone lists the filters"),
    ("/leave", "", "leave the room"),
    ("/quit", "", "exit (or press Ctrl-D)"),
    ("/help", "more|keys", "list the other commands, or the keys"),
    ("/list", "[REGEX]", "list accounts"),
    ("/more", "", "show older results of the last search"),
    ("/unreact", "[^N] EMOJI", "remove your reaction"),
    ("/unsend", "[^N]", "delete your last message for everyone"),
    ("/erase", "ID…", "delete messages from your history or a room"),
    ("/file", "PATH [TEXT]", "send a picture or any other file"),
    ("/save", "ID", "save a message's file in the current directory"),
    ("/notify", "[LEVEL]", "notify me about: all, mentioned or nothing"),
    ("/block", "[NAME]", "block an account, or list the blocked ones"),
    ("/unblock", "NAME", "unblock an account"),
    ("/passwd", "", "change your password"),
    ("/logout", "", "log out"),
    ("/delete", "", "delete your account"),
    ("/status", "", "show the status of the cluster"),
    ("/remove", "NAME", "remove someone from the room"),
    ("/private", "", "make the room private: only members can add people"),
    ("/public", "", "make the room public: anyone can join"),
    ("/owner", "NAME", "make another member the owner of the room"),
    ("/deleteroom", "", "delete the room and all its messages"),
    ("/name", "[TEXT|off]", "show, set or remove your display name"),
    ("/mystatus", "[2h] TEXT", "set your status; /mystatus off removes it"),
    ("/devices", "", "list your logins and phones, or sign one out"),
    ("/who", "", "list who is online"),
    ("/people", "[TEXT]", "find people by either name, and see who is paused"),
    ("/pause", "[2h|tomorrow]", "pause notifications for a while, or until 09:00"),
    ("/resume", "", "end the pause"),
    ("/quiet", "[22-7 [ZONE]]", "show or set daily quiet hours; /quiet off removes them"),
    ("/thread", "[^N|ID]", "show the thread of the newest message, or of another"),
    ("/follow", "[^N|ID]", "notify me of the replies in that thread"),
    ("/unfollow", "[^N|ID]", "stop following that thread"),
    ("/pin", "[^N|ID]", "pin the newest message of the room, or another one"),
    ("/unpin", "[^N|ID]", "remove that pin"),
    ("/pins", "[#ROOM]", "list the pinned messages of the room"),
    ("/topicby", "members", "let all members set the topic, or: /topicby owner"),
    ("/star", "[CHAT] [off]", "star the chat or another one, and list your stars"),
    ("/later", "[^N|ID] [2h]", "save a message, or end with done; alone, list them"),
    ("/remind", "2h TEXT", "have @pager remind you of a note to yourself"),
    ("/page", "[@NAME] TEXT", "page whoever is on call in the room, or one member"),
    ("/ack", "[ID…] [2h]", "acknowledge incidents, or all that you have seen here"),
    ("/escalate", "ID [NAME]", "page the next person now, or NAME"),
    ("/resolve", "ID…|all", "end incidents, or those of the room that you have seen"),
    ("/phone", "", "list, add or test the phones that get your pages"),
    ("/oncall", "[#ROOM]", "show who is on call, the rotation and the overrides"),
    ("/incidents", "[#ROOM]", "list open incidents; add severity to sort, or an ID"),
    ("/review", "[#ROOM] [7d]", "look back at resolved incidents, with figures"),
    ("/timeline", "ID", "show the pages, answers and replies of an incident"),
    ("/shifts", "[#ROOM]", "list the coming shifts"),
    ("/rotation", "NAME…", "set who takes turns; add: every 1w 2027-01-04T09:00"),
    ("/then", "1 #ROOM NAME", "page these after the first person, or: /then off"),
    ("/callers", "[anyone]", "list the rooms that anyone can page, or allow that here"),
    ("/override", "NAME 8h|off", "put someone on call; /override lists other forms"),
    ("/schedule", "[#ROOM]", "list your duties, or a room's with its backups"),
    ("/absence", "FIRST LAST", "be paged last on these days; /absence lists yours"),
    ("/maintenance", "2h|off", "hold the room's pages back for a while"),
    ("/hours", "mon-fri 9-17", "set paging hours; also /hours warnings, all or off"),
    ("/integration", "", "list, create or revoke the keys of programs"),
];

/// The keys that `/help keys` lists, in the same form as [`SLASH_COMMANDS`].
pub(super) const KEYS: &[(&str, &str, &str)] = &[
    ("Enter", "", "send the message, or run the command"),
    ("Tab", "", "complete a command, a name or an :emoji:"),
    ("Up, Down", "", "recall earlier lines"),
    ("Ctrl-Left, Ctrl-Right", "", "move by one word"),
    ("Ctrl-A, Ctrl-E", "", "move to the start or the end of the line"),
    ("Ctrl-W", "", "cut the word before the cursor"),
    ("Ctrl-U, Ctrl-K", "", "cut to the start or the end of the line"),
    ("Ctrl-Y", "", "paste the text that was cut"),
    ("Ctrl-C", "", "clear the line, or cancel a question"),
    ("Ctrl-L", "", "clear the screen"),
    ("Ctrl-Z", "", "suspend the client"),
    ("Ctrl-D", "", "exit, if the line is empty"),
];

/// The last command on the first screen of `/help`.
const LAST_ON_FIRST_HELP_SCREEN: &str = "/help";

/// The first command on the screen of `/help people`.
const FIRST_ON_PEOPLE_HELP_SCREEN: &str = "/name";

/// The first command on the screen of `/help oncall`, which lists all commands from this one on.
const FIRST_ON_ONCALL_HELP_SCREEN: &str = "/page";

/// Returns the commands that `/help`, `/help more`, `/help people` and `/help oncall` list.
pub(super) fn help_screens() -> [&'static [(&'static str, &'static str, &'static str)]; 4] {
    let position = |wanted| SLASH_COMMANDS.iter().position(|(word, ..)| *word == wanted).expect("it is in the table");
    let (general, oncall) = SLASH_COMMANDS.split_at(position(FIRST_ON_ONCALL_HELP_SCREEN));
    let (general, people) = general.split_at(position(FIRST_ON_PEOPLE_HELP_SCREEN));
    let (first, more) = general.split_at(position(LAST_ON_FIRST_HELP_SCREEN) + 1);
    [first, more, people, oncall]
}

/// Command names that other chat programs use, each with its equivalent here.
const ALIASES: &[(&str, &str)] = &[
    ("/invite", "/add"),
    ("/register", "/create"),
    ("/msg", "/to"),
    ("/query", "/to"),
    ("/send", "/to"),
    ("/j", "/join"),
    ("/part", "/leave"),
    ("/kick", "/remove"),
    ("/unread", "/chats"),
    ("/channels", "/rooms"),
    ("/exit", "/quit"),
    ("/bye", "/quit"),
    ("/names", "/members"),
    ("/search", "/find"),
    ("/acknowledge", "/ack"),
    ("/integrations", "/integration"),
    ("/whois", "/people"),
    ("/nick", "/name"),
    ("/dnd", "/pause"),
];

/// The maximum number of wrong, missing, extra or swapped letters for which a command is suggested.
const MISTAKES_MAX: usize = 2;

/// How much of the input is compared with the commands. A longer text is close to none, and a paste may be very long.
const COMPARED_BYTES_MAX: usize = 64;

/// Returns the command for which `typed` is an alias, or else `typed` itself.
pub(super) fn resolve_alias(typed: &str) -> &str {
    ALIASES.iter().find(|(alias, _)| *alias == typed).map_or(typed, |(_, word)| *word)
}

/// Returns whether `word` is a command that `/help` lists, or `/invite`.
pub(super) fn is_known_command(word: &str) -> bool {
    SLASH_COMMANDS.iter().any(|(known, ..)| *known == word) || word == "/invite"
}

/// Returns the command that was probably meant by a mistyped one.
pub(super) fn nearest(typed: &str) -> Option<&'static str> {
    let known = |word: &&'static str| *word == resolve_alias(typed) || typed.len() > 3 && word.starts_with(typed);
    let words = SLASH_COMMANDS.iter().map(|(word, ..)| *word);
    let begun = &typed[..typed.floor_char_boundary(COMPARED_BYTES_MAX)];
    // Two mistakes would turn a three-letter word into a different word.
    let near = words.clone().map(|word| (osa_distance(begun, word), word)).min();
    let near = near.filter(|&(mistakes, word)| mistakes <= MISTAKES_MAX.min(word.len() / 3));
    words.clone().find(known).or(near.map(|(_, word)| word))
}

/// Builds the request that logs in.
pub(super) fn login_line(name: &str, password: Option<&str>) -> String {
    password.map_or_else(|| format!("login|{name}"), |password| format!("login|{name}|{password}"))
}

/// Returns the first field of a line, after an optional key.
fn first_field(line: &str) -> &str {
    let line = line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')).map_or(line, |(_, rest)| rest);
    line.split('|').next().unwrap_or_default()
}

/// Returns the name of the protocol request with which the line begins, if any.
pub(super) fn request_name(line: &str) -> Option<&'static str> {
    requests::name_of(first_field(line))
}

/// Returns whether the line begins with the name or number of a protocol request, after an optional key.
pub(super) fn starts_with_request(line: &str) -> bool {
    request_name(line).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_of_the_help_fits_one_screen() {
        assert!(help_screens().iter().all(|rows| rows.len() <= 19), "with the lines around them at most 24");
        assert!(SLASH_COMMANDS.iter().all(|(word, fields, help)| word.len() + fields.len() < 21 && help.len() < 56));
    }

    #[test]
    fn a_mistyped_command_gets_a_suggestion() {
        for (typed, meant) in [
            ("/lgoin", "/login"),
            ("/hist", "/history"),
            ("/hlep", "/help"),
            ("/statsu", "/status"),
            ("/send", "/to"),
            ("/crate", "/create"),
        ] {
            assert_eq!(nearest(typed), Some(meant));
        }
        assert_eq!(["/etc", "/var/log", "/hello", "/hi"].map(nearest), [None; 4]);
    }
}
