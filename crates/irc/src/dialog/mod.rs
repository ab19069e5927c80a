//! The dialog with one IRC client, as one `async` function. It waits only for the [`IrcExchange`], so it is pure.
//!
//! Promises
//! - Commands take effect in their order: the next one is read when this one is answered.
//! - Pushes wait while a request is under way. So the lines of a room come after its `JOIN`, and no push is a part of a labelled answer.
//! - A name from the client reaches a request only in its folded form, and any other text only as the last field.
//! - Output is produced lazily. Every request and every loop that writes lines waits for room in the output and in the budget of the turn.
//! - Every command makes at least one request, so the replica's `requests_per_second` limits all of them.

mod history;
mod incidents;
mod login;
mod members;
mod messages;
mod missed;
mod modes;
mod paging;
mod people;
mod presence;
mod pushes;
mod real_names;
mod render;
mod rooms;
mod schedule;
mod storms;
mod typing;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;
use std::time::{Duration, Instant};

use chat::{ErrCode, MessageId, Millis, Name, RetryCode};
use plainsong_client::{FinalLine, Reply, Verdict};

use self::login::Registration;
use self::missed::UndeliveredMail;
use self::presence::ReportedPresence;
use self::render::MessageMetadata;
use self::rooms::JoinedRoom;
use crate::caps::Caps;
use crate::exchange::{DriverAction, IrcExchange, ReplyPart};
use crate::line::{IrcFault, IrcLine};
use crate::numerics::*;
use crate::shared::GatewayShared;
use crate::writer::{Author, IrcWriter};

/// How long the gateway retries a request to the cluster, or a login, before it gives up.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of pages that are fetched for one list of chats, members or rooms. The rest is left out.
const PAGES_MAX: usize = 1000;
/// The minimum time between two comparisons of a client's rooms with the replica's, for a client that keeps losing events.
const COMPARE_PAUSE: Duration = Duration::from_secs(1);
/// The request that is sent to the replica for an IRC command that needs no other, so that every command counts against
/// the replica's rate limit.
pub(crate) const COUNTING_REQUEST: &str = "ping|command";

/// The result of a request to the replica. The error is the final line that says why it failed.
type ReplyResult<T = Reply> = Result<T, FinalLine>;

/// The commands that need a login.
const ACCOUNT_COMMANDS: &str = "PRIVMSG NOTICE TAGMSG REDACT MARKREAD CHATHISTORY JOIN PART KICK INVITE TOPIC MODE NAMES LIST \
                                    WHO WHOIS ISON USERHOST MONITOR LUSERS AWAY MOTD VERSION TIME PAGE ACK RESOLVE INCIDENTS \
                                    ONCALL MAINTENANCE";

/// Advice in a replica's refusals that names requests of the line protocol, and the same advice for IRC.
const ADVICE: [(&str, &str); 8] = [
    ("join|#room|name", "/invite name #room"),
    ("open it, or end it", "open it with /mode #room -i, or delete it in the web client"),
    (": 1|name|password", "; send REGISTER * * password before the registration ends"),
    (": login|name|password, or create an account: create|name|password", ""),
    ("; 'history' shows the newest", ""),
    ("; 'help' lists all requests", ""),
    ("; under the same @key it is safe to send again", ""),
    ("; repeat the request", "; repeat the command"),
];

/// Returns the reason for a refusal, reworded for the user of an IRC client.
pub(crate) fn refusal_text(last: &FinalLine) -> String {
    let text = match (code(last), last.reply()) {
        (Some(ErrCode::NoSuchUser), _) => "no account has this name".into(),
        (Some(ErrCode::NoSuchRoom), _) => "no room has this name".into(),
        (Some(ErrCode::NotAMember), _) => "you are not in this room".into(),
        (_, chat::Reply::Retry { text, .. } | chat::Reply::Err { text, .. }) => text,
        (_, chat::Reply::Ok(_)) => "this gateway does not understand the replica's answer".into(),
    };
    ADVICE.iter().fold(text.into_owned(), |text, (plain, irc)| text.replace(plain, irc))
}

/// Returns the error code of a permanent refusal (`err`), or `None` for any other line, such as `retry`.
fn code(last: &FinalLine) -> Option<ErrCode> {
    if let Verdict::Err(code) = last.verdict() { code } else { None }
}

/// Whether a change may have been done, although the cluster has not confirmed it.
fn is_outcome_unknown(last: &FinalLine) -> bool {
    last.verdict() == Verdict::Retry(Some(RetryCode::Unknown))
}

/// Builds the final line of a refusal that the gateway decides without asking the replica.
fn refusal(code: ErrCode) -> FinalLine {
    FinalLine::new(chat::Reply::err(code))
}

/// Case-folds the name of an account or a room. An invalid name is refused as if no such account or room existed.
fn chat_name(typed: &str) -> ReplyResult<Name> {
    let code = if typed.starts_with('#') { ErrCode::NoSuchRoom } else { ErrCode::NoSuchUser };
    Name::fold_either(typed).map_err(|_| refusal(code))
}

fn room_name(typed: &str) -> ReplyResult<Name> {
    Name::fold_room(typed).map_err(|bad| FinalLine::new(chat::Refusal::from(bad)))
}

fn account_name(typed: &str) -> ReplyResult<Name> {
    Name::fold(typed).map_err(|_| refusal(ErrCode::NoSuchUser))
}

pub(crate) struct Dialog {
    exchange: Rc<RefCell<IrcExchange>>,
    gateway_state: Rc<RefCell<GatewayShared>>,
    out: IrcWriter,
    /// The state of the connection's registration, or `None` once the client has been welcomed (001).
    registration: Option<Registration>,
    /// The name of the logged-in account, or an empty string before the login.
    me: String,
    has_password: bool,
    /// The web address of the replica.
    web: Option<String>,
    /// Whether the present command has made a request.
    has_asked: bool,
    /// Whether the present replica was asked for typing notices.
    watches_typing: bool,

    /// The rooms as the client knows them.
    rooms: BTreeMap<String, JoinedRoom>,
    /// Whether events were lost, so that the client's rooms have to be compared with the replica's.
    is_stale: bool,
    /// The time of the last `acknowledged` event. The events of one request share it, and need only one lookup of their expiry.
    last_acknowledged: Option<Millis>,
    shown_incidents: storms::ShownIncidents,
    compared_at: Option<Instant>,
    /// When the lists of members that were taken on trust are compared with exact ones.
    verifies_at: Option<Instant>,
    presence: ReportedPresence,

    /// The number of queued pushes that arrived before the last reply.
    pushes_ahead: usize,
    /// Replies, mentions and files that were announced for messages that are about to arrive, by message id.
    metadata: BTreeMap<MessageId, MessageMetadata>,
    /// The newest message of each chat that the client has, or could fetch at its login.
    newest: BTreeMap<String, MessageId>,
    /// The ids of the messages that this client has sent since the last push.
    own_ids: VecDeque<MessageId>,
    undelivered: UndeliveredMail,
    /// The read marks to move: for each chat in which the user has acted, the id up to which it counts as read.
    acted_in: BTreeMap<String, MessageId>,
}

impl Dialog {
    pub(crate) fn new(exchange: Rc<RefCell<IrcExchange>>, gateway_state: Rc<RefCell<GatewayShared>>) -> Self {
        Self {
            out: IrcWriter::new(Rc::clone(&exchange)),
            exchange,
            gateway_state,
            registration: Some(Registration::default()),
            me: String::new(),
            has_password: false,
            web: None,
            has_asked: false,
            watches_typing: false,
            rooms: BTreeMap::new(),
            is_stale: false,
            last_acknowledged: None,
            shown_incidents: storms::ShownIncidents::default(),
            compared_at: None,
            verifies_at: None,
            presence: ReportedPresence::default(),
            pushes_ahead: 0,
            metadata: BTreeMap::new(),
            newest: BTreeMap::new(),
            own_ids: VecDeque::new(),
            undelivered: UndeliveredMail::default(),
            acted_in: BTreeMap::new(),
        }
    }

    pub(crate) async fn run(mut self) {
        let cluster = self.until(|exchange| exchange.cluster.clone()).await;
        self.out.server = if cluster.contains('.') { cluster } else { format!("{cluster}.irc") };
        loop {
            self.exchange.borrow_mut().wakes_at = None;
            self.take_step().await;
            // The steps that are rare are boxed: their state would be a part of every connection.
            if self.registration.is_none() {
                if self.may_fetch_undelivered() {
                    Box::pin(self.fetch_undelivered()).await;
                }
                self.pushes_ahead = self.exchange.borrow().pushes.len();
                self.show_pushes().await;
                if !self.watches_typing && self.has(Caps::TAGS) {
                    Box::pin(self.watch_typing()).await;
                }
                if self.next_timer_at(self.now()).is_some_and(|at| at <= self.now()) {
                    Box::pin(self.run_timers()).await;
                }
                if self.has_new_round() {
                    Box::pin(self.send_presence_changes()).await;
                }
            }
            let line = self.exchange.borrow_mut().input.next_line();
            // The lines of a paste move the read mark once.
            if line.as_ref().is_none_or(|line| line.command != "PRIVMSG") && !self.acted_in.is_empty() {
                Box::pin(self.move_read_marks()).await;
            }
            match line {
                Some(line) => Box::pin(self.command(&line)).await,
                None if self.is_at_end() => return,
                None => self.rest().await,
            }
            if self.exchange.borrow().ending.is_some() {
                return;
            }
        }
    }

    /// Returns when [`Dialog::run_timers`] is next due, or `None` if no timer is set.
    fn next_timer_at(&self, now: Instant) -> Option<Instant> {
        [self.who_at(now), self.compares_at(now), self.verifies_at].into_iter().flatten().min()
    }

    fn compares_at(&self, now: Instant) -> Option<Instant> {
        self.is_stale.then(|| self.compared_at.map_or(now, |at| at + COMPARE_PAUSE))
    }

    /// Does what is due without a command or a push.
    async fn run_timers(&mut self) {
        let now = self.now();
        if self.who_at(now).is_some() {
            self.refresh_presence().await;
        }
        if self.compares_at(now).is_some_and(|at| at <= now) {
            self.compare_rooms().await;
        }
        if self.verifies_at.is_some_and(|at| at <= now) {
            self.verify_members().await;
        }
    }

    fn is_at_end(&self) -> bool {
        let exchange = self.exchange.borrow();
        exchange.is_input_over && exchange.input.waiting() == 0
    }

    /// Waits until there is something to do.
    async fn rest(&self) {
        let is_welcome = self.registration.is_none();
        let mut has_rested = false;
        self.until(|exchange| {
            exchange.wakes_at = self.next_timer_at(exchange.now).filter(|_| is_welcome);
            let has_work =
                exchange.input.waiting() > 0 || is_welcome && (exchange.pushes.has_pending() || self.has_new_round());
            let is_over = has_work || has_rested;
            has_rested = true;
            is_over.then_some(())
        })
        .await;
    }

    async fn command(&mut self, line: &IrcLine) {
        self.has_asked = false;
        self.out.begin_answer(line.tag("label"));
        let command = line.command.as_str();
        let params_min = match command {
            "KICK" | "INVITE" | "REDACT" | "PAGE" => 2,
            "ACK" | "RESOLVE" => 1,
            "JOIN" | "PART" | "TOPIC" | "MODE" | "MONITOR" | "ISON" | "USERHOST" | "CAP" | "AUTHENTICATE" | "PASS" => 1,
            _ => 0,
        };
        // A `NOTICE` gets no refusal, so it is stored as well as possible.
        match (line.fault.filter(|_| command != "NOTICE"), command) {
            (Some(IrcFault::TooLong), _) => self.out.numeric(ERR_INPUTTOOLONG, &[], "a line has at most 512 bytes"),
            (Some(IrcFault::NotUtf8), _) => self.out.fail(&[command, "INVALID_UTF8"], "set your client to UTF-8"),
            // A page in a browser can send a form to any port.
            (_, "POST" | "GET" | "PUT") if self.registration.is_some() => self.end("this port speaks IRC, not HTTP"),
            (_, "QUIT") => self.end("goodbye"),
            (_, "PONG") => {}
            (_, "PING") => self.ping(line).await,
            (_, "CAP" | "AUTHENTICATE" | "PASS") if line.params.len() < params_min => self.needs_more(command),
            (_, "CAP") => self.cap(line),
            (_, "AUTHENTICATE") => self.authenticate(line.param(0)).await,
            (_, "PASS" | "NICK" | "USER") => self.on_registration_command(line),
            (_, "REGISTER") => self.register(line).await,
            _ if !ACCOUNT_COMMANDS.split(' ').any(|known| known == command) => self.refuse_unknown(command),
            _ if self.registration.is_some() => {
                self.out.numeric(ERR_NOTREGISTERED, &[], "log in first: send NICK and USER")
            }
            (_, "INVITE") if line.params.is_empty() => {
                self.out.numeric(RPL_ENDOFINVITELIST, &[], "there are no pending invitations")
            }
            _ if line.params.len() < params_min => self.needs_more(command),
            _ => self.account_command(line).await,
        }
        self.out.end_answer();
        Box::pin(self.complete_registration()).await;
        if !self.has_asked && self.exchange.borrow().ending.is_none() {
            let _ = self.ask(COUNTING_REQUEST).await;
        }
    }

    async fn account_command(&mut self, line: &IrcLine) {
        let list = line.param(0).split(',');
        match line.command.as_str() {
            "PRIVMSG" | "NOTICE" | "TAGMSG" => self.message(line).await,
            "REDACT" => self.redact(line.param(0), line.param(1)).await,
            "PAGE" => self.page(line.param(0), &line.params[1..].join(" ")).await,
            "ACK" if line.param(0).starts_with('#') => self.acknowledge_room(line.param(0)).await,
            "ACK" | "RESOLVE" => self.change_incident(&line.command, line.param(0)).await,
            "ONCALL" => Box::pin(self.show_schedule("ONCALL", line.param(0), "")).await,
            "MAINTENANCE" => Box::pin(self.show_schedule("MAINTENANCE", line.param(0), line.param(1))).await,
            "INCIDENTS" => self.list_incidents(line.param(0)).await,
            "MARKREAD" => self.markread(line).await,
            "CHATHISTORY" => self.chathistory(line).await,
            "JOIN" => {
                for room in list {
                    self.take_step().await;
                    self.join(room).await;
                }
            }
            "PART" => {
                for room in list {
                    self.take_step().await;
                    self.part(room).await;
                }
            }
            "KICK" => self.kick(line.param(0), line.param(1)).await,
            "INVITE" => self.invite(line.param(0), line.param(1)).await,
            "TOPIC" => self.topic(line).await,
            "MODE" => self.mode(line).await,
            "NAMES" => self.names(line.param(0)).await,
            "LIST" => self.list(line.param(0)).await,
            "WHO" => self.who(line).await,
            "WHOIS" => self.whois(line.params.last().map_or("", String::as_str)).await,
            "ISON" => self.ison(line).await,
            "USERHOST" => self.userhost(line).await,
            "MONITOR" => self.monitor(line).await,
            "LUSERS" => self.lusers().await,
            "AWAY" if line.param(0).is_empty() => self.out.numeric(RPL_UNAWAY, &[], "you are no longer marked as away"),
            "AWAY" => self.out.numeric(RPL_NOWAWAY, &[], "others see you as away only while you are offline"),
            "MOTD" => self.motd(),
            "VERSION" => self.version(),
            "TIME" => {
                let server = self.out.server.clone();
                let date = self.date();
                self.out.numeric(RPL_TIME, &[&server], &date.to_string());
            }
            other => self.refuse_unknown(other),
        }
    }

    /// Handles `PING`. The `PONG` is sent after everything that had happened at the replica before.
    async fn ping(&mut self, line: &IrcLine) {
        let Some(token) = line.params.first() else {
            self.out.numeric(ERR_NOORIGIN, &[], "PING needs a token");
            return;
        };
        if self.ask("ping").await.is_ok() && self.registration.is_none() {
            self.show_pushes().await;
            let answer = self.out.answer.take();
            if self.is_stale {
                self.compare_rooms().await;
            }
            self.check_monitored().await;
            self.out.answer = answer;
        }
        let server = self.out.server.clone();
        self.out.server_line(&["PONG", &server], Some(token));
    }

    // ---- what all commands use

    async fn until<T>(&self, mut poll: impl FnMut(&mut IrcExchange) -> Option<T>) -> T {
        poll_fn(|_| poll(&mut self.exchange.borrow_mut()).map_or(Poll::Pending, Poll::Ready)).await
    }

    /// Waits until a few more lines fit the output and the budget of the turn.
    async fn wait_for_room(&self) {
        self.until(|exchange| exchange.may_continue().then_some(())).await;
    }

    /// Waits like [`Dialog::wait_for_room`], and charges the turn's budget. Use it for work that takes time even if it writes nothing.
    async fn take_step(&self) {
        self.wait_for_room().await;
        self.exchange.borrow_mut().budget.spend(0);
    }

    /// Waits for this long, or until the condition holds.
    async fn pause(&self, time: Duration, is_over: impl Fn(&IrcExchange) -> bool) {
        let end = self.now() + time;
        self.exchange.borrow_mut().wakes_at = Some(end);
        self.until(|exchange| (exchange.now >= end || is_over(exchange)).then_some(())).await;
        self.exchange.borrow_mut().wakes_at = None;
    }

    /// Sends a request to the replica, and waits for its reply. The client library adds an idempotency key to a change, and retries it. A
    /// long reply is truncated.
    async fn ask(&mut self, request: impl Into<String>) -> ReplyResult {
        self.ask_for(request.into(), ReplyPart::Page).await
    }

    async fn ask_for(&mut self, request: String, part: ReplyPart) -> ReplyResult {
        self.take_step().await;
        self.request_action(DriverAction::Ask(request, part));
        self.exchange.borrow_mut().awaits_reply = true;
        self.has_asked = true;
        let (reply, pushes_ahead) = self.until(|exchange| exchange.reply.take()).await;
        self.pushes_ahead = pushes_ahead;
        if reply.final_line.verdict() == Verdict::Ok { Ok(reply) } else { Err(reply.final_line) }
    }

    /// Sends a request that changes something. Pushes that arrived before its reply are shown first.
    async fn change(&mut self, request: String) -> ReplyResult {
        let changed = self.ask(request).await;
        self.show_pushes().await;
        changed
    }

    /// Writes as many numerics as a list needs, and none for an empty one. Each item is the concatenation of its parts.
    async fn send_list<'a>(
        &mut self,
        number: &str,
        words: &[&str],
        items: impl Iterator<Item = [&'a str; 3]>,
        gap: &str,
    ) {
        let room = self.out.room("", &[&[number, &self.out.nick], words].concat());
        let mut text = String::new();
        let mut items = items.peekable();
        while let Some(first) = items.next() {
            text.extend(first);
            while let Some(item) =
                items.next_if(|item| text.len() + gap.len() + item.map(str::len).iter().sum::<usize>() <= room)
            {
                text.push_str(gap);
                text.extend(item);
            }
            self.wait_for_room().await;
            self.out.numeric(number, words, &text);
            text.clear();
        }
    }

    fn request_action(&self, request_action: DriverAction) {
        self.exchange.borrow_mut().actions.push_back(request_action);
    }

    fn end(&self, why: &str) {
        self.exchange.borrow_mut().end(why);
    }

    fn now(&self) -> Instant {
        self.exchange.borrow().now
    }

    fn date(&self) -> Millis {
        self.exchange.borrow().date
    }

    fn has(&self, any: Caps) -> bool {
        self.out.caps.has(any)
    }

    /// Writes a line whose source is this account, about something that it has just done.
    fn own_line(&mut self, words: &[&str], text: Option<&str>) {
        self.out.line(Author::at(&self.me, self.date()), words, text);
    }

    fn refuse_unknown(&mut self, command: &str) {
        self.out.numeric(ERR_UNKNOWNCOMMAND, &[command], "this gateway has no such command");
    }

    fn needs_more(&mut self, command: &str) {
        self.out.numeric(ERR_NEEDMOREPARAMS, &[command], "this command needs more parameters");
    }

    /// Sends `FAIL` to say that a change may or may not have taken effect. `words` are the command and what it concerns.
    fn send_unknown_outcome(&mut self, words: &[&str]) {
        let text =
            "the cluster has not confirmed this in time, but may have done it; look at the chat before you repeat it";
        self.out.fail(&[&words[..1], &["OUTCOME_UNKNOWN"], &words[1..]].concat(), text);
    }

    /// Refuses a command. `room` and `account` are the names that it has, as the client wrote them.
    fn refuse(&mut self, command: &str, room: &str, account: &str, last: &FinalLine) {
        if is_outcome_unknown(last) {
            self.send_unknown_outcome(&[command, room]);
            return;
        }
        let (number, about) = match code(last) {
            Some(ErrCode::NoSuchUser) => (ERR_NOSUCHNICK, account),
            Some(ErrCode::NoSuchRoom | ErrCode::BadName) => (ERR_NOSUCHCHANNEL, room),
            Some(ErrCode::NotAMember) => (ERR_NOTONCHANNEL, room),
            Some(ErrCode::Forbidden) => {
                (if command == "JOIN" { ERR_INVITEONLYCHAN } else { ERR_CHANOPRIVSNEEDED }, room)
            }
            Some(ErrCode::TooMany) => (ERR_TOOMANYCHANNELS, room),
            _ => (ERR_UNKNOWNERROR, command),
        };
        self.out.numeric(number, &[about], &refusal_text(last));
    }
}
