//! Tests of the console that need neither a terminal nor a replica.

mod accounts;
mod integrations;
mod late_commands;
mod later;
mod look_back;
mod message_actions;
mod oncall;
mod passwords;
mod people;
mod rooms;
mod schedule;
mod search;

use chat::{ErrCode, MessageId, Millis, NoteCode, OkLine};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use plainsong_client::{Chat, ChatEvent, Event, FinalLine, Remark, Reply};

use super::*;
use crate::client::keys::KeyDecoder;

struct TestUser {
    console: Console,
    now: Instant,
}

impl TestUser {
    /// Creates a user at a terminal whose client is connected to replica 1.
    fn connected() -> TestUser {
        let now = Instant::now();
        let day = "2026-12-17T12:00:00Z".parse::<Timestamp>().expect("a time");
        let formatter = MessageFormatter::new(false, TimeZone::UTC, day);
        let mut person =
            TestUser { console: Console::new(false, Screen::new(200, 24), formatter, Vec::new(), now), now };
        person.receives(&Event::Connected { replica: 1, server: "a:1".to_owned(), again: false });
        person
    }

    /// Types these bytes, and returns the requests that result.
    fn types(&mut self, bytes: &str) -> Vec<String> {
        for key in KeyDecoder::default().read(bytes.as_bytes()) {
            self.console.press(key, self.now);
        }
        let mut requests = Vec::new();
        while let Some(request) = self.console.request() {
            requests.push(request.to_owned());
            self.console.requested();
        }
        requests
    }

    fn receives(&mut self, event: &Event) -> String {
        self.console.on_event(event, self.now);
        self.console.text()
    }

    fn receives_reply(&mut self, data: &[&str], done: OkLine<'_>) -> String {
        let data = data.iter().map(|line| (*line).to_owned()).collect();
        self.receives(&Event::Reply(Reply { data, key: None, final_line: FinalLine::new(done) }))
    }

    /// Delivers a message from Bob in a room.
    fn receives_in_room(&mut self, room: &str, id: u64, text: &str) -> String {
        let from = "bob".to_owned();
        let to = room.to_owned();
        let text = text.to_owned();
        self.receives(&Event::Message(Message { id: MessageId(id), from, to, time: noon(), text }))
    }

    /// Delivers a live event, such as `paged|alice|52`.
    fn sees_event(&mut self, room: &str, event: &str) -> String {
        let event = ChatEvent::parse(&format!("event|{room}|{}|{event}", noon())).expect("an event");
        self.receives(&Event::Happened(event))
    }

    /// Like `receives_in_room`, for a message of which the replica reports that it mentions Alice.
    fn is_mentioned(&mut self, room: &str, id: u64, text: &str) -> String {
        let [chat, what, by, value] = [room, "mentioned", "bob", &id.to_string()].map(str::to_owned);
        self.receives(&Event::Happened(ChatEvent { chat, time: noon(), what, by, value }));
        self.receives_in_room(room, id, text)
    }

    /// Creates Alice, who is logged in and has three unread messages in #ops. Her profile could not be read, so no
    /// lookups come between her requests.
    fn logged_in() -> TestUser {
        let mut alice = TestUser::connected();
        alice.types("/login alice\r");
        alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
        let notice = alice.receives(&Event::Chats(vec![listed("#lunch", 20, 20, 0), listed("#ops", 50, 40, 3)]));
        assert!(notice.contains("unread: #ops 3; /to #ops opens it\n"), "{notice:?}");
        assert_eq!(alice.types(""), ["notify", "profile"]);
        alice.is_answered(OkLine::Later("notify|0"));
        alice.is_answered(chat::Reply::err(ErrCode::BadRequest));
        alice
    }

    /// Opens a conversation without messages.
    fn opens_chat(&mut self, name: &str) -> String {
        assert_eq!(self.types(&format!("/to {name}\r")), [format!("list|^{name}$"), format!("history|{name}||8")]);
        self.receives_reply(&[&format!("user|{name}")], OkLine::List { shown: 1, matching: 1 });
        self.receives_reply(&[], OkLine::History { count: 0 })
    }

    /// Opens #ops, which has been read up to message 41.
    fn opens_ops(&mut self) -> String {
        assert_eq!(self.types("/to #ops\r"), ["history|#ops||11", "members|#ops"]);
        self.sees_ops()
    }

    fn sees_ops(&mut self) -> String {
        let past =
            ["past|40|alice|#ops|2026-12-17T12:00:00.000Z|disk 3", "past|50|bob|#ops|2026-12-17T12:01:00.000Z|on it"];
        let shown = self.receives_reply(&past, OkLine::History { count: 2 });
        let members = ["member|alice|owner|online", "member|bob|member|online"];
        shown + &self.receives_reply(&members, OkLine::Members { room: "#ops", shown: 2, all: 2 })
    }

    fn is_answered<'a>(&mut self, reply: impl Into<chat::Reply<'a>>) -> String {
        self.receives(&Event::Reply(Reply { data: Vec::new(), key: None, final_line: FinalLine::new(reply) }))
    }

    fn waits(&mut self, seconds: u64) -> String {
        self.now += Duration::from_secs(seconds);
        self.console.tick(self.now);
        self.console.text()
    }
}

fn noon() -> Millis {
    Millis::parse("2026-12-17T12:00:00.000Z").expect("a time")
}

fn listed(name: &str, newest: u64, read: u64, unread: u64) -> Chat {
    let name = name.to_owned();
    let topic = String::new();
    Chat { name, newest: Some((MessageId(newest), noon())), read: MessageId(read), unread, topic }
}

fn sent(to: &str, online: bool) -> OkLine<'_> {
    OkLine::Sent { to, id: MessageId(7), online, time: chat::Millis(0) }
}

#[test]
fn pasted_log_lines_do_not_change_the_password() {
    let mut alice = TestUser::connected();
    alice.types("/to bob\r");
    let log = "13|worker|restarted\n\n\tat main (a.rs:4)\n/quit\ndelete\n";
    let message = "5|bob|log: 13|worker|restarted\u{2028}\u{2028}\tat main (a.rs:4)\u{2028}/quit\u{2028}delete";
    assert_eq!(alice.types(&log.replace('\n', "\r")), [""; 0], "without marks: it could be a new password");
    assert!(alice.console.text().contains("put a word in front"));
    assert_eq!(alice.types("\x01log: \r"), [message]);
    assert_eq!(alice.types(&format!("log: \x1b[200~{log}\x1b[201~")), [""; 0], "marked, it waits for Enter");
    assert_eq!(alice.types("\r"), [message]);
}

#[test]
fn a_text_that_looks_like_a_login_is_sent_after_a_question() {
    let mut alice = TestUser::connected();
    alice.types("/to bob\r");
    for (answer, requests) in [("\r", &[][..]), ("y\r", &["5|bob|2|3 replicas up"])] {
        for keys in ["2|3 replicas up\r", "\r"] {
            assert_eq!(alice.types(keys), [""; 0]);
        }
        assert!(alice.console.text().contains("Send it to bob?"));
        assert_eq!(alice.types(answer), requests);
    }
    assert_eq!(alice.types("//login is broken\r"), ["5|bob|/login is broken"]);
}

#[test]
fn spreadsheet_cells_pasted_into_a_conversation_are_sent_as_text() {
    let mut alice = TestUser::connected();
    alice.types("/to bob\r");
    for text in
        ["21|apples|3.20", "pa\t4", "delete\t", "4", "quit", "3|carol|x", "@k|8|7", "\x1b[200~/etc/passwd\x1b[201~"]
    {
        let response = text.replace("\x1b[200~", "").replace("\x1b[201~", "");
        alice.types(text);
        let requests = alice.types("\r");
        assert_eq!(requests, [format!("5|bob|{response}")]);
    }
    assert_eq!(alice.types("//etc is a folder\r"), ["5|bob|/etc is a folder"]);
    assert_eq!(alice.types("/who\r"), ["who|"]);
    alice.types("/to\r");
    assert_eq!(alice.types("5|carol|hi\r"), ["5|carol|hi"], "the conversation is over");
}

#[test]
fn deletions_ask_for_confirmation_which_a_paste_cannot_give() {
    let mut alice = TestUser::connected();
    for (delete, question) in [
        ("4", "Delete your account"),
        ("delete|", "Delete your account"),
        ("@k|4", "Delete your account"),
        ("/delete", "Delete your account"),
        ("8|7", "Delete these messages"),
        ("@k|erase|7", "Delete these messages"),
        ("/erase 7 9", "Delete these messages"),
        ("/deleteroom #ops", "Delete room #ops and all its messages"),
    ] {
        assert_eq!(alice.types(&format!("{delete}\r")), [""; 0]);
        assert!(alice.console.text().contains(question), "{delete}");
        assert_eq!(alice.types("n\r"), [""; 0]);
    }
    assert_eq!(alice.types("4\ry\r0|\r"), [""; 0], "the lines behind the question wait");
    assert_eq!(
        alice.types("y\r"),
        ["4", "0|"].map(str::to_owned).into_iter().filter(|line| line != "y").collect::<Vec<_>>()
    );
}

#[test]
fn pasted_lines_of_the_protocol_go_out_one_by_one_until_one_opens_a_conversation() {
    let mut alice = TestUser::connected();
    assert_eq!(alice.types("7|bob\r5|bob|a\r\r5|bob|b\r"), ["7|bob", "5|bob|a", "5|bob|b"]);
    assert_eq!(alice.types("/to bob\r4\r13|x\r"), ["list|^bob$", "history|bob||8", "5|bob|4\u{2028}13|x"]);
}

#[test]
fn control_c_clears_the_line_and_does_not_quit() {
    let mut alice = TestUser::connected();
    alice.types("half a sen");
    alice.types("\x03");
    assert_eq!(alice.console.editor.text(), "");
    alice.types("\x03");
    assert!(!alice.console.is_quitting() && alice.console.text().contains("/quit"));
    alice.types("/login bob\r");
    alice.types("\x04");
    assert!(alice.console.is_quitting() && !alice.console.is_over(alice.now), "an answer is due");
}

#[test]
fn quitting_during_an_outage_is_immediate_and_lists_unsent_messages() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    alice.receives(&Event::Disconnected { server: "a:1".to_owned(), why: "gone".to_owned() });
    alice.types("are you there?\r");
    alice.waits(1);
    alice.types("/quit\r");
    assert!(alice.console.is_over(alice.now));
    assert!(alice.console.exit_text().contains("may not have been sent to bob: are you there?"));
}

#[test]
fn an_outage_is_reported_in_two_lines() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    alice.console.text();
    let mut shown = String::new();
    for _ in 0..60 {
        shown += &alice.receives(&Event::Note(Remark { code: "NO_QUORUM".to_owned(), text: "no majority".to_owned() }));
        shown += &alice.receives(&Event::Disconnected { server: "a:1".to_owned(), why: "gone".to_owned() });
        shown += &alice.waits(1);
    }
    shown += &alice.receives(&Event::Connected { replica: 2, server: "b:1".to_owned(), again: true });
    assert_eq!((shown.matches('\n').count(), shown.matches("Still trying").count()), (2, 1), "{shown:?}");
    assert!(shown.contains("back online with replica 2 after 60 s"), "{shown:?}");
}

#[test]
fn a_text_without_an_open_chat_gets_a_hint() {
    let mut alice = TestUser::connected();
    assert!(alice.types("hello\r").is_empty());
    assert!(alice.console.text().contains("log in first with /login NAME"));
    alice.types("/login alice\r");
    alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    alice.opens_chat("bob");
    assert_eq!(alice.types("\r"), [""; 0], "what was typed before the login is no message");
    alice.types("/to\r");
    assert!(alice.types("hello\r").is_empty());
    assert!(alice.console.text().contains("no chat is open"));
    alice.opens_chat("bob");
    assert_eq!(alice.types("\r"), ["5|bob|hello"], "the text is not lost");
}

#[test]
fn a_late_reply_is_reported() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    alice.types("hi\r");
    assert!(!alice.waits(2).contains("Still trying"));
    assert!(alice.waits(2).contains("Still trying"));
    assert!(alice.is_answered(sent("bob", true)).contains("back online"));
}

#[test]
fn a_refused_message_is_restored_to_the_input_line() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bbo");
    alice.types("a\rb\r");
    assert!(alice.is_answered(chat::Reply::err(ErrCode::NoSuchUser)).contains("not sent to bbo"));
    alice.opens_chat("bob");
    assert_eq!(alice.types("\r"), ["5|bob|a\u{2028}b"], "the text was in the line");
    alice.is_answered(chat::Reply::err(ErrCode::MailboxFull));
    assert_eq!(alice.types("\r"), ["5|bob|a\u{2028}b"]);
}

#[test]
fn a_text_that_is_too_long_for_this_cluster_is_split_into_smaller_parts() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    let line = "x".repeat(TEXT_BYTES_MAX - 100);
    assert_eq!(alice.types(&format!("{line}\r{line}\r")).len(), 2, "at the line end");
    alice.is_answered(chat::Reply::err(ErrCode::TooLong));
    assert_eq!(alice.types("\r").len(), 2);
}

#[test]
fn a_password_is_asked_for_and_not_shown() {
    let mut carol = TestUser::connected();
    assert_eq!(carol.types("/login carol\r"), ["login|carol"]);
    let pending_requests = carol.is_answered(chat::Reply::err(ErrCode::WrongPassword));
    assert!(pending_requests.contains("Password for carol: "), "{pending_requests:?}");
    carol.types("geheim");
    assert!(carol.console.text().ends_with("Password for carol: ******"));
    assert_eq!(carol.types("\r"), ["login|carol|geheim"]);
    carol.types("2|carol|geheim");
    assert!(!carol.console.text().contains("geheim"));
    carol.types("\r");
    carol.types("\x1b[A");
    assert!(!carol.console.editor.text().contains("geheim"), "nor can it be called up again");
    assert!(carol.console.take_history_lines().iter().all(|line| !line.contains("geheim")));
}

#[test]
fn a_prompt_does_not_take_a_half_typed_line_as_its_answer() {
    let mut carol = TestUser::connected();
    carol.types("/login carol\r");
    carol.types("/to bo");
    assert!(carol.is_answered(chat::Reply::err(ErrCode::WrongPassword)).ends_with("Password for carol: "));
    assert_eq!(carol.types("geheim\r"), ["login|carol|geheim"]);
    assert_eq!(carol.console.editor.text(), "/to bo");
}

#[test]
fn a_new_password_is_typed_twice() {
    let mut carol = TestUser::connected();
    carol.types("/create carol\r");
    carol.types("geheim\r");
    assert_eq!(carol.types("gehiem\r"), [""; 0]);
    carol.types("/create carol\r");
    carol.types("geheim\r");
    assert_eq!(carol.types("geheim\r"), ["create|carol|geheim"]);
    carol.is_answered(OkLine::Create { name: "carol" });
    carol.types("/create dave\r");
    assert_eq!(carol.types("\r"), ["create|dave"]);
}

#[test]
fn an_offline_recipient_is_reported_once() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    alice.console.text();
    let mut response = Vec::new();
    for online in [true, false, false, true] {
        alice.types("hi\r");
        alice.console.text();
        response.push(alice.is_answered(sent("bob", online)).contains("is offline"));
    }
    assert_eq!(response, [false, true, false, false]);
}

#[test]
fn incoming_messages_are_printed_above_the_input_line() {
    let mut alice = TestUser::connected();
    alice.types("half");
    alice.console.text();
    let message = Message {
        id: MessageId(7),
        from: "bob".to_owned(),
        to: "alice".to_owned(),
        time: noon(),
        text: "hi\x1b[2J".to_owned(),
    };
    assert_eq!(alice.receives(&Event::Message(message)), "\x07\r\x1b[J12:00 bob: hi\\u{1b}[2J\n[1]> half");
}

#[test]
fn switching_accounts_closes_the_open_chat() {
    let mut alice = TestUser::connected();
    alice.types("/login alice\r");
    alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    alice.opens_chat("bob");
    assert_eq!(alice.types("hi\r"), ["5|bob|hi"]);
    alice.types("/login carol\r");
    alice.is_answered(sent("bob", true));
    let prompt = alice.is_answered(OkLine::Login { name: "carol", undelivered: 0 });
    assert!(prompt.ends_with("carol> "), "{prompt:?}");
}

#[test]
fn a_request_that_waited_for_others_is_not_late() {
    let mut alice = TestUser::connected();
    alice.opens_chat("bob");
    for _ in 0..2 {
        alice.types("hi\r");
    }
    alice.receives(&Event::Disconnected { server: "a:1".to_owned(), why: "gone".to_owned() });
    assert!(alice.waits(10).contains("Still trying"));
    alice.receives(&Event::Connected { replica: 2, server: "b:1".to_owned(), again: true });
    assert!(alice.is_answered(sent("bob", true)).contains("back online"));
    assert!(!alice.waits(2).contains("Still trying"));
}

#[test]
fn unread_messages_are_reported_at_login_and_shown_when_the_room_is_opened() {
    let mut alice = TestUser::logged_in();
    let shown = alice.opens_ops();
    let lines: Vec<&str> = shown.lines().map(|line| line.rsplit("\x1b[J").next().unwrap_or_default()).collect();
    assert!(lines.contains(&"12:00 alice: disk 3") && lines.contains(&"-- new --"), "{shown:?}");
    assert!(lines.contains(&"12:01 bob: on it") && shown.contains("2 members; online"), "{shown:?}");
    assert!(shown.ends_with("[1] alice to #ops> "), "{shown:?}");
    alice.waits(1);
    assert_eq!(alice.types(""), ["read|#ops|50"], "what was on the screen is read");
}

#[test]
fn the_open_room_shows_its_messages_and_other_rooms_show_a_count() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    assert!(alice.receives_in_room("#ops", 60, "done").contains("12:00 bob: done\n"));
    let first = alice.receives_in_room("#lunch", 61, "pizza?");
    assert!(first.contains("new messages in #lunch") && !first.contains("pizza"), "{first:?}");
    assert!(first.ends_with("alice to #ops (#lunch 1)> "), "{first:?}");
    let second = alice.receives_in_room("#lunch", 62, "or soup?");
    assert!(!second.contains('\n') && second.ends_with("(#lunch 2)> "), "only the prompt changes: {second:?}");
    assert!(alice.is_mentioned("#lunch", 63, "@alice?").contains("bob mentioned you in #lunch"));
    let direct = Message {
        from: "bob".to_owned(),
        to: "alice".to_owned(),
        text: "psst".to_owned(),
        id: MessageId(64),
        time: noon(),
    };
    assert!(alice.receives(&Event::Message(direct)).contains("12:00 bob (to you): psst\n"));
}

#[test]
fn messages_that_arrive_while_a_room_opens_keep_their_order() {
    let mut alice = TestUser::logged_in();
    alice.types("/to #ops\r");
    for (id, text) in [(50, "on it"), (51, "done")] {
        assert!(!alice.receives_in_room("#ops", id, text).contains(text));
    }
    let past = ["past|50|bob|#ops|2026-12-17T12:00:00.000Z|on it"];
    let shown = alice.receives_reply(&past, OkLine::History { count: 1 });
    assert!(shown.contains("bob: on it\n12:00 bob: done\n"), "{shown:?}");
}

#[test]
fn a_room_cannot_be_opened_without_joining_it() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/to #dev\rhi\r").len(), 4);
    alice.receives_reply(&[], OkLine::Chats { count: 0 });
    assert!(alice.is_answered(chat::Reply::err(ErrCode::NotAMember)).contains("/join #dev joins it"));
    alice.is_answered(chat::Reply::err(ErrCode::NotAMember));
    assert!(alice.is_answered(chat::Reply::err(ErrCode::NotAMember)).ends_with("[1] alice (#ops 3)> "));
    assert_eq!(alice.types("/join #dev\r"), ["join|#dev", "chats|1000", "history|#dev||8", "members|#dev"]);
    assert_eq!(alice.types("\r"), ["5|#dev|hi"], "the text was in the line");
}

#[test]
fn events_are_quiet_unless_they_are_about_the_open_room_or_this_person() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    let mut happens = |chat: &str, what: &str, by: &str, value: &str| {
        let chat = chat.to_owned();
        let what = what.to_owned();
        let by = by.to_owned();
        let value = value.to_owned();
        alice.receives(&Event::Happened(ChatEvent { chat, time: noon(), what, by, value }))
    };
    assert!(happens("#ops", "joined", "carol", "").contains("carol joined\n"));
    assert_eq!(happens("#lunch", "joined", "carol", ""), "");
    assert!(happens("#dev", "joined", "carol", "alice").contains("#dev: carol added you\n"));
    let removed = happens("#ops", "removed", "bob", "alice");
    assert!(removed.contains("bob removed you\n") && removed.ends_with("[1] alice> "), "{removed:?}");
}

#[test]
fn messages_read_on_another_device_are_not_unread() {
    let mut alice = TestUser::logged_in();
    let chat = "#ops".to_owned();
    let by = "alice".to_owned();
    let value = "50".to_owned();
    let read = ChatEvent { chat, time: noon(), what: "read".to_owned(), by, value };
    assert!(alice.receives(&Event::Happened(read)).ends_with("[1] alice> "));
    let missed = Remark { code: NoteCode::EventsMissed.to_string(), text: "ask again".to_owned() };
    assert!(!alice.receives(&Event::Note(missed)).contains("ask again"));
    assert_eq!(alice.types(""), ["chats|1000", "incidents||details"]);
}

#[test]
fn opening_a_direct_chat_shows_its_history_and_needs_an_existing_account() {
    let mut alice = TestUser::logged_in();
    alice.types("/to bob\r");
    alice.receives_reply(&["user|bob"], OkLine::List { shown: 1, matching: 1 });
    let past = ["past|7|bob|alice|2026-12-17T12:00:00.000Z|lunch?"];
    assert!(alice.receives_reply(&past, OkLine::History { count: 1 }).contains("12:00 bob: lunch?\n"));
    assert_eq!(alice.types("/to b.b\r"), ["read|bob|7", "list|^b\\.b$", "history|b.b||8"]);
    alice.is_answered(OkLine::Read { chat: "bob", up_to: MessageId(7) });
    let notice = alice.receives_reply(&[], OkLine::List { shown: 0, matching: 0 });
    assert!(notice.contains("there is no account b.b") && notice.ends_with("alice (#ops 3)> "), "{notice:?}");
    assert!(!alice.receives_reply(&[], OkLine::History { count: 0 }).contains('\n'));
}

#[test]
fn each_slash_command_sends_its_request() {
    let mut alice = TestUser::logged_in();
    for (line, request) in [
        ("/who", "who|"),
        ("/who ^b", "who|^b"),
        ("/list", "list|"),
        ("/status", "status|"),
        ("/logout", "logout"),
        ("/chats", "chats"),
        ("/rooms ^o", "rooms|^o"),
        ("/history", "history|#ops"),
        ("/search disk* from:bob", "find|disk* from:bob in:all"),
        ("/history 316 200", "history|#ops|316|200"),
        ("/history carol", "history|carol"),
        ("/HISTORY #ops 12", "history|#ops|12"),
        ("/create carol geheim", "create|carol|geheim"),
        ("/passwd ge heim", "passwd|ge heim"),
        ("/members", "members|#ops"),
        ("/names #lunch", "members|#lunch"),
        ("/me waves", "5|#ops|/me waves"),
        ("/invite bob", "join|#ops|bob"),
        ("/invite bob #lunch", "join|#lunch|bob"),
        ("/invite #lunch bob", "join|#lunch|bob"),
        ("/remove bob", "leave|#ops|bob"),
        ("/owner bob", "set|#ops|owner|bob"),
        ("/private", "set|#ops|access|closed"),
        ("/topic disks", "set|#ops|topic|disks"),
        ("/topicby members", "set|#ops|topic_by|members"),
        ("/pins #lunch", "pins|#lunch"),
        ("/leave", "leave|#ops"),
    ] {
        alice.console.to = Some("#ops".to_owned());
        assert_eq!(alice.types(&format!("{line}\r")), [request], "{line}");
        if alice.console.is_checking_password() {
            // No earlier request is without a reply.
            alice.console.pending_requests.clear();
        }
    }
    for (line, response) in [
        ("/leave bob", "/remove NAME"),
        ("/invite 4 | x", "cannot contain |"),
        ("/remove a b", "one name"),
        ("/join a b", "name"),
        ("/lgoin", "/login?"),
    ] {
        assert_eq!(alice.types(&format!("{line}\r")), [""; 0]);
        assert!(alice.console.text().contains(response), "{line}");
    }
    alice.console.to = Some("bob".to_owned());
    assert_eq!(alice.types("/topic x\r"), [""; 0], "bob is no room");
    for (word, ..) in crate::client::commands::SLASH_COMMANDS.iter().filter(|(word, ..)| *word != "/quit") {
        alice.types(&format!("{word}\r"));
        assert!(!alice.console.text().contains("unknown command"), "{word}");
        alice.types("\x03");
    }
    for typed in ["#dev", "dev", "#Dev"] {
        assert_eq!(alice.types(&format!("/join {typed}\r"))[0], "join|#dev");
    }
}

#[test]
fn only_protocol_lines_are_sent_verbatim() {
    let mut alice = TestUser::connected();
    for line in ["5|bob|hi", "who", "@k|5|bob|hi", "6", "5|bob", "7|x|y|z", "13", "9|0", "1|carol"] {
        assert_eq!(alice.types(&format!("{line}\r")), [line]);
    }
    alice.console.pending_requests.clear();
    for (line, hint) in [("hello", "log in first"), ("login alice geheim", "/login?"), ("send bob hi", "/to?")] {
        assert_eq!(alice.types(&format!("{line}\r")), [""; 0]);
        assert!(alice.console.text().contains(hint), "{line}");
    }
}

#[test]
fn the_users_own_change_of_a_room_is_shown_like_an_event() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    for (line, done, response) in [
        ("/topic disks", OkLine::Set { room: "#ops" }, "you set the topic: disks\n"),
        ("/remove bob", OkLine::Leave { room: "#ops" }, "you removed bob\n"),
        ("/invite bob", OkLine::Join { room: "#ops", members: 3 }, "you added bob\n"),
        ("/owner bob", OkLine::Set { room: "#ops" }, "bob now owns the room\n"),
        ("/remove bob #dev", OkLine::Leave { room: "#dev" }, "#dev: you removed bob\n"),
    ] {
        alice.types(&format!("{line}\r"));
        let notice = alice.is_answered(done);
        assert!(notice.contains(response), "{notice:?}");
    }
    assert_eq!(alice.types("/topic\r"), [""; 0]);
    assert!(alice.console.text().contains("#ops: disks\n"));
    alice.types("/remove carol\r");
    assert!(alice.is_answered(chat::Reply::err(ErrCode::Forbidden)).contains("only the owner"));
    alice.types("/leave\r");
    assert!(alice.is_answered(OkLine::Leave { room: "#ops" }).ends_with("[1] alice> "));
}
