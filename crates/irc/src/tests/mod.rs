//! The translator without sockets, for what depends on the time, on the client's kernel, or on lost events. The stories in `tests/irc`
//! play all commands against real replicas.

mod bounds;
mod incidents;
mod logins;
mod messages;
mod missed;
mod people;
mod replica;
mod rooms;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::{MessageId, Millis};
use plainsong_bounds::TurnBudget;
use plainsong_client::{ChatEvent, Event, FinalLine, Message, Remark, Reply};

use crate::dialog::COUNTING_REQUEST;
use crate::exchange::DriverAction;
use crate::shared::GatewayShared;
use crate::text::{has_name, pieces, without_colours, without_mention_sign};
use crate::translator::Translator;

const TIME: &str = "2026-11-21T14:40:00.000Z";

/// One connection, and its replica.
struct Rig {
    translator: Translator,
    gateway_state: Rc<RefCell<GatewayShared>>,
    now: Instant,
    actions: VecDeque<DriverAction>,
    output: String,
    /// Whether the client takes its output.
    reads: bool,
    /// The most output of one turn.
    turn_bytes_max: u64,
    /// The commands that were counted by a request of their own.
    counted: usize,
}

impl Rig {
    fn new(gateway_state: Rc<RefCell<GatewayShared>>, now: Instant) -> Self {
        let translator = Translator::new(Rc::clone(&gateway_state), now);
        let (actions, output) = Default::default();
        let mut rig =
            Self { translator, gateway_state, now, actions, output, reads: true, turn_bytes_max: 0, counted: 0 };
        rig.event(Event::Connected { replica: 1, server: String::new(), again: false });
        rig
    }

    /// Alice, in `#ops` with bob. Its newest message is 10, and is read.
    fn alice(caps: &str) -> Self {
        let mut rig = Self::new(Rc::default(), Instant::now());
        rig.send(&format!("CAP REQ :{caps}\nNICK alice\nUSER u 0 * :u\nCAP END"));
        rig.answers("login|alice|", "ok|login|alice|0");
        rig.answers("status", "ok|status|1|1|1|0");
        rig.answers("chats|1000", "chat|#ops|10|TIME|10|0|\nok|chats|1");
        rig.answers("members|#ops", "member|bob|owner|online\nmember|alice|member|online\nok|members|#ops|2|2");
        assert!(rig.lines().iter().any(|line| line.contains(" 366 ")));
        rig
    }

    /// Gives the translator turns until it waits for something else than the client, the counting request or `typing|on`.
    fn run(&mut self) {
        let exchange = Rc::clone(self.translator.exchange());
        loop {
            exchange.borrow_mut().budget = TurnBudget::new();
            let start = exchange.borrow().output.end();
            self.translator.at(self.now, Millis(0));
            self.translator.run();
            self.actions.extend(std::iter::from_fn(|| self.translator.next_action()));
            let mut state = exchange.borrow_mut();
            self.turn_bytes_max = self.turn_bytes_max.max(state.output.end() - start);
            let is_spent = state.budget.is_spent();
            let taken = if self.reads { state.output.len() } else { 0 };
            self.output += str::from_utf8(&state.output.unsent()[..taken]).expect("only UTF-8 is sent");
            state.output.consume(taken);
            drop(state);
            let counts = |action: &mut DriverAction| matches!(action, DriverAction::Ask(line, _) if line == COUNTING_REQUEST || line == "typing|on");
            if self.actions.pop_back_if(counts).is_some() {
                self.counted += 1;
                let final_line = FinalLine::new(chat::OkLine::Ping { text: "" });
                self.translator.event(Event::Reply(Reply { data: Vec::new(), key: None, final_line }), None);
            } else if !is_spent && taken == 0 {
                return;
            }
        }
    }

    fn waits(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
        self.run();
    }

    fn send(&mut self, lines: &str) {
        self.translator.received(format!("{lines}\n").as_bytes());
        self.run();
    }

    fn event(&mut self, event: Event) {
        self.translator.event(event, Some("chat"));
        self.run();
    }

    fn pushes(&mut self, line: &str) {
        let line = line.replace("TIME", TIME);
        let event = Message::parse(&line).map(Event::Message).or_else(|| ChatEvent::parse(&line).map(Event::Happened));
        self.event(event.expect("a push"));
    }

    #[track_caller]
    fn answers(&mut self, request: &str, reply: &str) {
        let action = self.actions.pop_front();
        assert!(
            matches!(&action, Some(DriverAction::Ask(asked, _)) if asked == request),
            "{action:?} is not {request:?}"
        );
        self.replies(reply);
    }

    fn replies(&mut self, reply: &str) {
        let mut data: Vec<String> = reply.replace("TIME", TIME).lines().map(str::to_owned).collect();
        let last = data.pop().expect("a final line");
        let final_line = FinalLine::new(chat::Reply::parse(&last).expect("a final line"));
        self.event(Event::Reply(Reply { data, key: None, final_line }));
    }

    /// The output since the last call.
    fn lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.output).lines().map(|line| line.replace("!u@plainsong", "")).collect()
    }

    fn bookmark(&self) -> Option<u64> {
        self.gateway_state.borrow().bookmark("alice", "u", self.now).map(|id| id.0)
    }
}

#[test]
fn an_undecided_login_is_never_reported_as_a_wrong_password() {
    for refusal in [None, Some("retry|SLOW_DOWN|wait")] {
        let mut rig = Rig::new(Rc::default(), Instant::now());
        rig.send("AUTHENTICATE PLAIN\nAUTHENTICATE AGFsaWNlAHdyb25n\nCAP END");
        rig.waits(9);
        assert_eq!(rig.lines(), ["AUTHENTICATE +"]);
        if let Some(refusal) = refusal {
            rig.answers("login|alice|wrong", refusal);
        }
        rig.waits(1);
        let lines = rig.lines();
        assert!(lines.len() == 1 && lines[0].starts_with("ERROR :Closing link: "), "{lines:?}");
        assert!(rig.translator.is_over());
    }
}

#[test]
fn a_silent_client_is_pinged_after_90_seconds_and_disconnected_60_seconds_later() {
    let mut rig = Rig::alice("batch");
    for answers in [true, false] {
        assert_eq!(rig.translator.deadline(), rig.now + Duration::from_secs(90));
        rig.waits(90);
        rig.waits(59);
        assert_eq!(rig.lines(), ["PING :plainsong"]);
        if answers {
            rig.send("PONG :plainsong");
        }
    }
    rig.waits(1);
    assert_eq!(rig.lines(), ["ERROR :Closing link: no answer to PING"]);
}

#[test]
fn ack_and_bookmark_follow_the_kernel_and_the_bookmark_lasts_a_week() {
    let mut rig = Rig::alice("server-time");
    rig.pushes("msg|11|bob|#ops|TIME|one");
    rig.pushes("msg|12|bob|alice|TIME|two");
    rig.translator.on_unacknowledged(Some(1));
    rig.run();
    assert_eq!((rig.actions.pop_front(), rig.bookmark()), (None, Some(11)));
    rig.translator.on_unacknowledged(Some(0));
    rig.run();
    assert_eq!((rig.actions.pop_front(), rig.bookmark()), (Some(DriverAction::Acknowledge(2)), Some(12)));
    rig.now += Duration::from_secs(7 * 24 * 60 * 60 - 1);
    assert_eq!(rig.bookmark(), Some(12));
    rig.now += Duration::from_secs(1);
    assert_eq!(rig.bookmark(), None);
}

#[test]
fn an_account_has_few_bookmarks_and_none_moves_back() {
    let mut gateway_state = GatewayShared::default();
    let now = Instant::now();
    for n in 0..100 {
        gateway_state.set_bookmark("alice", &n.to_string(), MessageId(5), now);
    }
    gateway_state.set_bookmark("alice", "99", MessageId(4), now);
    assert_eq!(["0", "99"].map(|user| gateway_state.bookmark("alice", user, now)), [None, Some(MessageId(5))]);
}

#[test]
fn after_lost_events_only_the_differences_are_shown() {
    let mut rig = Rig::alice("batch");
    rig.event(Event::Note(Remark { code: "EVENTS_MISSED".to_owned(), text: String::new() }));
    rig.answers("chats|1000", "chat|#ops|10|TIME|10|0|new\nok|chats|1");
    rig.answers("members|#ops", "member|carol|owner|online\nmember|alice|member|online\nok|members|#ops|2|2");
    let differences =
        [":bob PART #ops", ":carol JOIN #ops", ":chat.irc MODE #ops +o carol", ":chat.irc TOPIC #ops :new"];
    assert_eq!(rig.lines(), differences);
    rig.pushes("event|#ops|TIME|joined|carol|");
    assert_eq!(rig.lines(), [""; 0], "the list was newer than this event");
}

#[test]
fn no_command_is_read_during_a_change_and_no_push_is_part_of_its_answer() {
    let mut rig = Rig::alice("echo-message labeled-response batch");
    rig.send("@label=a PRIVMSG #ops :one\nPRIVMSG #ops :two");
    rig.pushes("msg|11|bob|#ops|TIME|before");
    assert_eq!(rig.actions.len(), 1);
    rig.answers("send|#ops|one", "ok|sent|#ops|12|TIME");
    assert_eq!(rig.lines(), [":bob PRIVMSG #ops :before", "@label=a :alice PRIVMSG #ops :one"]);
    rig.answers("send|#ops|two", "retry|NO_QUORUM|no majority");
    assert_eq!(rig.lines(), [":chat.irc 404 alice #ops :no majority"]);
    rig.answers("read|#ops|12", "ok|read|#ops|12");
}

#[test]
fn a_page_by_time_has_all_of_its_last_millisecond() {
    let mut rig = Rig::alice("draft/chathistory");
    rig.send("CHATHISTORY AFTER #ops timestamp=2026-01-01T00:00:00.000Z 1");
    rig.answers(
        "history|#ops|>2026-01-01T00:00:00.000Z|2",
        "past|5|bob|#ops|TIME|\npast|6|bob|#ops|TIME|\nok|history|2",
    );
    rig.answers("history|#ops|>6|250", "past|7|bob|#ops|2026-11-21T14:40:00.001Z|\nok|history|1");
    rig.answers("history|#ops|>4|2", "past|5|bob|#ops|TIME|a\npast|6|bob|#ops|TIME|b\nok|history|2");
    assert_eq!(rig.lines(), [":bob PRIVMSG #ops :a", ":bob PRIVMSG #ops :b"]);
}

#[test]
fn connections_share_one_who_request() {
    let mut rig = Rig::alice("away-notify");
    rig.answers("who", "user|alice\nok|who|1");
    assert_eq!(rig.lines(), [":bob AWAY :offline; messages wait"]);
    assert!(!rig.gateway_state.borrow_mut().claim_who(rig.now + Duration::from_secs(4)));
    assert_eq!(rig.actions.pop_front(), Some(DriverAction::WakeAll));
    rig.gateway_state.borrow_mut().publish(["bob"].into_iter().collect(), rig.now);
    rig.run();
    assert_eq!(rig.lines(), [":bob AWAY"]);
}

#[test]
fn a_file_is_shown_as_its_url_or_its_name() {
    let mut rig = Rig::alice("batch");
    let file = |rig: &mut Rig, id: u64, text: &str| {
        rig.pushes(&format!("event|#ops|TIME|file|bob|{id}|48213|image/png|load.png"));
        rig.pushes(&format!("msg|{id}|bob|#ops|TIME|{text}"));
        rig.lines()
    };
    assert_eq!(file(&mut rig, 11, "load.png"), [":bob PRIVMSG #ops :load.png (a file, 48 kB; open the page)"]);
    rig.event(Event::Connected { replica: 2, server: String::new(), again: true });
    rig.answers("status", "door|1|web|http://one\ndoor|2|web|https://two\nok|status|2|1|1|0");
    rig.answers("chats|1000", "chat|#ops|11|TIME|10|0|\nok|chats|1");
    rig.answers("members|#ops", "member|bob|owner|online\nmember|alice|member|online\nok|members|#ops|2|2");
    assert_eq!(file(&mut rig, 12, "since noon"), [":bob PRIVMSG #ops :since noon https://two/files/12"]);
}

#[test]
fn long_output_is_split_and_a_bad_input_line_affects_no_other() {
    let mut rig = Rig::alice("batch");
    let text = "größer als 😀 ".repeat(200) + &"ä".repeat(600);
    rig.pushes(&format!("msg|11|bob|#ops|TIME|/me {text}"));
    rig.send(&format!("{}\nPRIVMSG #ops :{}", "Ä".repeat(250), "x".repeat(497)));
    rig.translator.received(b"PRIVMSG #ops :\xff\n");
    rig.run();
    assert!(rig.output.split_inclusive('\n').all(|line| line.len() <= 512 && line.ends_with("\r\n")));
    let lines = rig.lines();
    let [parts @ .., unknown, long, bad] = &lines[..] else { panic!("{lines:?}") };
    let parts =
        parts.iter().map(|line| line.trim_start_matches(":bob PRIVMSG #ops :\x01ACTION ").trim_end_matches('\x01'));
    assert_eq!(parts.collect::<String>().replace(' ', ""), text.replace(' ', ""));
    assert!(unknown.contains(" 421 ") && long.contains(" 417 "), "{lines:?}");
    assert!(bad.starts_with(":chat.irc FAIL PRIVMSG INVALID_UTF8 :") && rig.actions.is_empty());
}

#[test]
fn texts_are_split_and_their_formatting_and_mentions_are_converted() {
    assert_eq!(pieces("one two three", 7).collect::<Vec<_>>(), ["one two", "three"]);
    assert_eq!(pieces("äää", 3).collect::<Vec<_>>(), ["ä"; 3]);
    assert_eq!(without_colours("\x0304,12red\x03, \x02bold\x0f \x03123 \x04ff00aaz"), "red, bold 3 z");
    for (typed, stored) in [
        ("reboot \x1edb1\x1e db2", "reboot ~~db1~~ db2"),
        ("a\x1e b \x1ec", "a ~~b~~ c"),
        ("\x1e\x02no\x0f yes \x1enever", "~~no~~ yes ~~never~~"),
        ("a\x1e \x1eb\x1e", "a b"),
    ] {
        assert_eq!(without_colours(typed), stored);
    }
    assert!(has_name("hi Alice!", "alice") && !has_name("malice", "alice"));
    for (line, shown) in
        [("@Bob: hi", "Bob: hi"), ("@bob's", "bob's"), ("@bobby hi", "@bobby hi"), ("hi @bob", "hi @bob")]
    {
        assert_eq!(without_mention_sign(line, |name| name == "bob"), shown);
    }
}

#[test]
fn a_message_ends_with_who_was_on_call() {
    let mut rig = Rig::alice("batch");
    rig.pushes("event|#ops|TIME|mentioned|bob|11");
    rig.pushes("event|#ops|TIME|oncall_mention|bob|11|oncall|alice");
    rig.pushes("event|#ops|TIME|oncall_mention|bob|11|oncall-db|cy");
    rig.pushes("msg|11|bob|#ops|TIME|@oncall @oncall-db help");
    assert_eq!(rig.lines(), [":bob PRIVMSG #ops :@oncall @oncall-db help (@oncall is alice) (@oncall-db is cy)"]);
}

#[test]
fn connections_share_the_lines_of_a_message_only_if_they_are_the_same() {
    let mut rig = Rig::alice("batch");
    rig.pushes("msg|11|bob|#ops|TIME|one");
    rig.pushes("msg|11|bob|#ops|TIME|one");
    rig.pushes("msg|11|bob|#ops|TIME|edited");
    assert_eq!(rig.lines(), ["one", "one", "edited"].map(|text| format!(":bob PRIVMSG #ops :{text}")));
    rig.send("CAP REQ message-tags");
    rig.pushes("msg|11|bob|#ops|TIME|edited");
    assert_eq!(rig.lines()[1], "@msgid=11 :bob PRIVMSG #ops :edited");
}
