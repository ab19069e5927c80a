//! The logic of the interactive client. It is pure: it takes keystrokes, events and the time, and produces terminal output and requests.
//!
//! Promises
//! - In a conversation, only a typed `/command` is a command. Everything else is a message, and so is every paste.
//! - Deletions ask for confirmation. Only a line that was entered after the question answers it.
//! - If a message was not sent, the prompt says so, and offers the text again.
//! - No password is shown, even if it is typed in a wrong place.
//! - No login becomes a message, and nothing that was typed while a password is being checked: see [`password_check`].

mod acknowledgements;
mod activity;
mod answers;
mod devices;
mod files;
mod incident_lines;
mod integrations;
mod later;
mod look_back;
mod message_actions;
mod oncall;
mod originals;
mod own_status;
mod page_target;
mod password_check;
mod people;
mod phones;
mod pins;
mod profile;
mod replies;
mod rooms;
mod schedule;
mod search;
mod slash_commands;
mod stars;
mod team_mentions;
mod threads;

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chat::requests::numbers::SEND;
use chat::{Request, find_password_command, requests};
use jiff::Timestamp;
use plainsong_client::{Message, Reply};
use plainsong_command::escape::escape_for_terminal;
use plainsong_server::text::{LINE_SEPARATOR, one_line, split_message};

use super::chats::ChatStates;
use super::commands::{login_line, request_name};
use super::editor::{Editor, TypedLine};
use super::keys::Keystroke;
use super::names::{Names, common_prefix};
use super::outages::OutageTracker;
use super::passwords::{login_at, password_start};
use super::people::Directory;
use super::render::MessageFormatter;
use super::rooms::list;
use super::screen::{Prompt, Screen};
use super::search::Search;
use acknowledgements::WantedExpiries;
use answers::{Answer, ShownIncidents};
pub(super) use files::FileTransfer;
use files::PendingTransfer;
use incident_lines::KnownIncidents;
use look_back::LookBackRequest;
use message_actions::ShownMessages;
use oncall::OnCallRequest;
use page_target::UnsentPage;
use people::PeopleRequest;
use pins::PinRequest;
use profile::{OwnProfile, ProfileRequest};
use team_mentions::{HeldMessages, Outgoing, OutgoingForm};

/// How long to wait for each outstanding reply when the user quits.
const QUIT_WAIT_MAX: Duration = Duration::from_secs(2);

/// The length above which a text is sent in parts. With key and name, this fits the default of `limits.line_bytes`.
const TEXT_BYTES_MAX: usize = 8000;

/// The smallest part size. If the server's limit is lower than expected, the part size is halved after each refusal, down to this.
const TEXT_BYTES_MIN: usize = 64;

const CANDIDATES_MAX: usize = 50;

/// The kind of a request that awaits its reply. It decides how the reply is handled.
#[derive(Debug, PartialEq, Eq)]
enum PendingRequest {
    /// A message of a conversation.
    Message { to: String, text: String },
    /// A login.
    Login { name: String, has_password: bool },
    /// A new account, or a new password. The reply is printed.
    Password,
    /// Joining a room.
    Join(String),
    /// A change of a room, with the fields of the event that the other members get.
    Change { room: String, what: &'static str, value: String },
    /// The newest messages of a chat that is being opened.
    HistoryPage(String),
    /// The titles of the incidents in this history of a chat that is being opened.
    Titles(String, Box<Reply>),
    /// The members of a room that is being opened.
    Members(String),
    /// A check that the other account exists, when a conversation is being opened. `history` answers alike for an unknown name and for a
    /// silent account, so a mistyped name would look real.
    Account(String),
    /// A ticket, with which a file is then sent or saved over HTTP.
    Ticket(PendingTransfer),
    /// A reaction, an edit or an unsend. Only a refusal is printed.
    MessageAction,
    /// A read mark, or another request that was not typed. No reply is printed.
    Mark,
    /// A `history` request for earlier messages. The reply is printed.
    Messages,
    /// A page of search results.
    Search(Search),
    /// The list of chats, which is needed to show the topic of this room.
    Topic(String),
    /// A request of on-call paging.
    OnCall(OnCallRequest),
    /// A step of `/ack` or `/resolve`.
    Answer(Box<Answer>),
    /// A check whether the word with which these arguments of `/page` begin is a room. `open` is the room in which they were typed.
    PageRoom { open: String, typed: String, typed_at: Timestamp },
    /// A lookup of who is on call, before this page is sent.
    PageTarget(UnsentPage),
    /// A request about a room's schedule or holds.
    Schedule(schedule::ScheduleRequest),
    /// A request for `/review` or `/timeline`.
    LookBack(LookBackRequest),
    /// A lookup of how long acknowledgements last.
    Expiries(WantedExpiries),
    /// A request about other accounts.
    People(PeopleRequest),
    /// A form of `/integration`.
    Integration,
    /// A form of `/devices`.
    Devices,
    /// A form of `/phone`.
    Phone,
    /// The list of phones, before `/phone ntfy` replaces a topic.
    NewTopic,
    /// The request that follows `/oncall`, for who has a tested method.
    Reach,
    /// A request that reads or changes the account's own settings.
    Profile(ProfileRequest),
    /// A request that lists or changes pins.
    Pin(PinRequest),
    /// A step of `/later` or `/remind`.
    Later(later::LaterStep),
    /// A step of `/star`.
    Star,
    /// A list of mentions and replies.
    Activity(activity::ActivityPurpose),
    /// The message with this id, to which a reply, a reminder or a saved item refers.
    Original(chat::MessageId, originals::AfterOriginal),
    /// A count of the people whom the first held message would reach.
    MentionReach,
    /// A message that was sent from here, for the events that say who was on call.
    OwnMessage(chat::MessageId),
    /// Any other request. The reply is printed.
    Other,
}

/// A chat that is being opened, and whose newest messages have been requested.
#[derive(Debug)]
struct OpeningChat {
    chat: String,
    /// The messages that have arrived while waiting for the history.
    waiting: Vec<Message>,
}

/// A question that the next line answers.
#[derive(Debug)]
enum OpenPrompt {
    /// Asks for the password of an account.
    Password { name: String },
    /// Asks for a new password, which becomes the last field of `request`.
    NewPassword { request: String, is_optional: bool },
    /// Asks for the new password again, because a typo would lock the user out.
    Again { request: String, password: String },
    /// Asks whether to send `request`.
    Confirm { request: String, question: String },
    /// Whether to replace a tested ntfy topic.
    ReplaceTopic,
    /// Asks to which room a page should go.
    PageTarget(UnsentPage),
    /// Whether to page the open room with a text that begins like the name of another.
    PageHere { room: String, text: String },
    /// Whether to send a text that looks like a login.
    SendAnyway { to: String, text: String },
    /// Whether to send the first held message, which reaches many people.
    Reach(String),
}

#[derive(Debug, Default)]
pub(super) struct Console {
    is_raw: bool,
    screen: Screen,
    formatter: MessageFormatter,
    editor: Editor,
    names: Names,
    directory: Directory,
    profile: OwnProfile,
    outages: OutageTracker,
    account: Option<String>,
    /// The open room or conversation.
    to: Option<String>,
    opening: Option<OpeningChat>,
    chats: ChatStates,
    recent: ShownMessages,
    known_incidents: KnownIncidents,
    shown_incidents: ShownIncidents,
    wanted_expiries: WantedExpiries,
    /// Set after a login until the unread messages have been reported. `true` includes direct chats, whose messages are not about to be
    /// shown anyway.
    unread_report_due: Option<bool>,
    question: Option<OpenPrompt>,
    /// The unfinished line that a question has interrupted.
    interrupted_line: TypedLine,
    /// Whether the current line was begun while a password was being checked.
    was_begun_during_check: bool,
    /// Lines that wait for the answer to a question, or for the check of a password.
    entered: VecDeque<String>,
    /// Whether a password was checked while the lines in `entered` waited.
    has_waited: bool,
    /// Whether some of the lines in `entered` were pasted into a conversation, where only a typed line is a command.
    are_pasted: bool,
    /// Requests that the client has not taken yet.
    requests: VecDeque<String>,
    pending_requests: VecDeque<(PendingRequest, Instant)>,
    held: HeldMessages,
    text_bytes_max: usize,
    /// Files that are to be sent or saved.
    transfers: VecDeque<FileTransfer>,
    /// The ticket with which this account sends and saves files.
    ticket: Option<String>,
    /// A text that was not sent because its recipient does not exist. It is offered again in the next conversation.
    returned: Option<TypedLine>,
    /// The text that was put back into the input line, because it looks like a login.
    refused: Option<String>,
    /// The recipient that was last reported as offline.
    reported_offline: Option<String>,
    /// New lines for the history file.
    history_lines: Vec<String>,
    /// Set when the user quits: the time until which outstanding replies are awaited.
    quit_deadline: Option<Instant>,
    is_suspended: bool,
    /// The search that `/more` continues.
    next_results: Option<Search>,
    /// The date and time at the latest keystroke or event. It decides what `yesterday` means, and whether a pause has ended.
    wall_clock: Timestamp,
}

fn is_yes(answer: &str) -> bool {
    ["y", "yes"].contains(&answer.trim().to_lowercase().as_str())
}

impl Console {
    /// Creates the console. With `is_raw`, only protocol lines are typed and shown. `past` holds the lines of the history file.
    pub(super) fn new(
        is_raw: bool,
        screen: Screen,
        formatter: MessageFormatter,
        past: Vec<String>,
        now: Instant,
    ) -> Console {
        let mut editor = Editor::default();
        for text in past {
            editor.remember(TypedLine { text, is_pasted: false });
        }
        let outages = OutageTracker::new(now);
        let text_bytes_max = TEXT_BYTES_MAX;
        Console { is_raw, screen, formatter, editor, outages, text_bytes_max, ..Console::default() }
    }

    // ---- output for the terminal loop ---------------------------------------------------------------------------

    /// Returns the text to write to the terminal: the pending output, followed by the prompt.
    pub(super) fn text(&mut self) -> String {
        let prompt = self.prompt();
        if self.quit_deadline.is_none() && !self.is_suspended {
            self.screen.draw(Prompt { password_start: self.password_start(), ..draft(&prompt, &self.editor) });
        }
        self.screen.take()
    }

    /// Returns the next request for the client to send. [`Console::requested`] removes it.
    pub(super) fn request(&self) -> Option<&str> {
        self.requests.front().map(String::as_str)
    }

    pub(super) fn requested(&mut self) {
        self.requests.pop_front();
    }

    pub(super) fn take_history_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.history_lines)
    }

    /// Removes and returns the next file transfer to start.
    pub(super) fn take_transfer(&mut self) -> Option<FileTransfer> {
        self.transfers.pop_front()
    }

    /// Returns whether Ctrl-Z was pressed since the last call. If so, the prompt is erased until the next key.
    pub(super) fn take_suspended(&mut self) -> bool {
        std::mem::take(&mut self.is_suspended)
    }

    pub(super) fn is_quitting(&self) -> bool {
        self.quit_deadline.is_some() && self.requests.is_empty()
    }

    pub(super) fn is_over(&self, now: Instant) -> bool {
        self.quit_deadline.is_some_and(|until| until <= now || !self.outages.has_no_reported_outage())
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        [self.outages.deadline(self.oldest()), self.chats.deadline(), self.quit_deadline].into_iter().flatten().min()
    }

    pub(super) fn tick(&mut self, now: Instant) {
        if self.chats.deadline().is_some_and(|at| at <= now) {
            self.mark_as_read(now);
        }
        if let Some(line) = self.outages.tick(self.oldest(), now).filter(|_| self.quit_deadline.is_none()) {
            self.print_notice(&line);
        }
    }

    fn oldest(&self) -> Option<Instant> {
        self.pending_requests.front().map(|(_, at)| *at)
    }

    pub(super) fn resize(&mut self, columns: usize, rows: usize) {
        self.screen.resize(columns, rows);
    }

    /// Returns the final output before exiting, which lists the messages that got no reply.
    pub(super) fn exit_text(&mut self) -> String {
        for (what, _) in std::mem::take(&mut self.pending_requests) {
            if let PendingRequest::Message { to, text } = what {
                self.print_notice(&format!("may not have been sent to {to}: {}", text.replace(LINE_SEPARATOR, " / ")));
            }
        }
        if !self.entered.is_empty() {
            self.print_notice("the lines that you entered during the password check were discarded");
        }
        self.screen.erase();
        self.screen.take()
    }

    // ---- keys -----------------------------------------------------------------------------------------------------

    /// Sets the date and time for the keystrokes and events that follow.
    pub(super) fn set_wall_clock(&mut self, time: Timestamp) {
        self.wall_clock = time;
    }

    pub(super) fn press(&mut self, key: Keystroke, now: Instant) {
        if self.editor.text().is_empty() {
            self.shown_incidents.begin_line();
        }
        match key {
            // Exit at once, without waiting for outstanding replies.
            Keystroke::Interrupt | Keystroke::EndOfInput if self.quit_deadline.is_some() => {
                self.quit_deadline = Some(now)
            }
            _ if self.quit_deadline.is_some() => {}
            Keystroke::Enter => self.enter(now),
            Keystroke::Interrupt => self.interrupt(now),
            Keystroke::EndOfInput if self.editor.text().is_empty() => self.leave(now),
            Keystroke::EndOfInput => self.editor.press(Keystroke::Delete),
            Keystroke::Tab => self.complete(),
            Keystroke::ClearScreen => self.screen.clear(),
            Keystroke::Suspend => {
                self.screen.erase();
                self.is_suspended = true;
            }
            // An earlier line must not be recalled as a password.
            Keystroke::Up | Keystroke::Down if self.question.is_some() => {}
            key => {
                let cuts = matches!(key, Keystroke::DeleteWord | Keystroke::DeleteToStart | Keystroke::DeleteToEnd);
                let is_secret = cuts && self.password_start().is_some();
                self.editor.press(key);
                if is_secret {
                    self.editor.forget_cut();
                }
                self.was_begun_during_check =
                    !self.editor.text().is_empty() && (self.was_begun_during_check || self.is_checking_password());
            }
        }
    }

    /// Begins to quit: after Ctrl-D or `/quit`, or when the terminal is closed.
    pub(super) fn leave(&mut self, now: Instant) {
        self.screen.erase();
        self.send_unsent_pages(now);
        self.drop_held_messages();
        self.close(now);
        self.quit_deadline = Some(now + QUIT_WAIT_MAX);
    }

    fn interrupt(&mut self, now: Instant) {
        self.keep_line_on_screen();
        let had_text = !self.editor.take().text.is_empty();
        let had_question = self.question.is_some();
        if let Some(OpenPrompt::Reach(_)) = self.question.take() {
            self.answer_reach(false, now);
        }
        self.entered.clear();
        self.was_begun_during_check = false;
        self.has_waited = false;
        self.are_pasted = false;
        self.restore_unfinished_line();
        if !had_text && !had_question {
            self.print_notice("to exit, type /quit or press Ctrl-D");
        }
    }

    fn keep_line_on_screen(&mut self) {
        let prompt = self.prompt();
        self.screen.leave(Prompt { password_start: self.password_start(), ..draft(&prompt, &self.editor) });
    }

    fn enter(&mut self, now: Instant) {
        self.keep_line_on_screen();
        let is_input_hidden = self.is_input_hidden();
        let line = self.editor.take();
        self.was_begun_during_check = false;
        if let Some(question) = self.question.take() {
            self.on_answer(question, &line.text, now);
            self.run_queued_lines(now);
            return;
        }
        if self.is_checking_password() {
            self.on_line_during_check(&line, now);
            return;
        }
        if is_input_hidden {
            self.editor.put(line);
            self.print_notice("not sent yet: Enter sends it, Ctrl-C discards it");
            return;
        }
        self.remember(&line);
        let is_typed = !line.is_pasted && !line.text.contains('\n');
        let was_refused = self.refused.take().as_ref() == Some(&line.text);
        match self.to.clone() {
            Some(to) if !self.is_raw => match line.text.strip_prefix('/').filter(|_| is_typed) {
                Some(word) if !word.starts_with('/') => self.run_command(&line.text, now),
                _ if was_refused => self.question = Some(OpenPrompt::SendAnyway { to, text: line.text }),
                _ if login_at(&line.text).is_some() => self.refuse(line),
                text => {
                    self.send(&to, text.unwrap_or(&line.text), now);
                    if !self.outages.has_no_reported_outage() {
                        self.print_notice("not sent yet: waiting for a connection");
                    }
                }
            },
            _ => self.entered.extend(line.text.lines().map(str::to_owned)),
        }
        self.run_queued_lines(now);
    }

    /// After the last question, restores the unfinished line.
    fn restore_unfinished_line(&mut self) {
        if self.question.is_none() && !self.interrupted_line.text.is_empty() {
            self.editor.put(std::mem::take(&mut self.interrupted_line));
        }
    }

    fn remember(&mut self, line: &TypedLine) {
        let is_secret = password_start(&line.text).is_some() || login_at(&line.text).is_some();
        // While no account is logged in, the line may be a password that was typed too late.
        let is_known =
            self.account.is_some() || self.to.is_some() || line.text.lines().all(|line| self.is_command(line));
        if !is_secret && is_known {
            self.editor.remember(line.clone());
            // Messages are private, and not written to the file.
            if self.to.is_none() || !line.is_pasted && line.text.starts_with('/') {
                self.history_lines.extend(line.text.lines().map(str::to_owned));
            }
        }
    }

    /// Runs the queued lines, and stops at a question or a password check.
    fn run_queued_lines(&mut self, now: Instant) {
        while self.quit_deadline.is_none()
            && !self.is_checking_password()
            && let Some(line) = self.entered.pop_front()
        {
            let is_command = !self.are_pasted && self.is_command(&line);
            match self.question.take() {
                Some(question) if question.takes_password() && !is_command => self.on_answer(question, &line, now),
                Some(question) => {
                    self.question = Some(question);
                    self.entered.push_front(line);
                    return;
                }
                None if self.has_waited && !is_command => {
                    self.entered.push_front(line);
                    self.restore_queued_lines();
                    return;
                }
                None => self.execute(line, now),
            }
        }
        self.has_waited = !self.entered.is_empty() && (self.has_waited || self.is_checking_password());
        self.are_pasted &= !self.entered.is_empty();
    }

    fn execute(&mut self, line: String, now: Instant) {
        if let Some(to) = self.to.clone().filter(|_| !self.has_waited) {
            // An earlier line opened a conversation, so the rest is one message.
            let rest: Vec<String> = std::iter::once(line).chain(self.entered.drain(..)).collect();
            self.send_unless_secret(&to, &rest.join("\n"), now);
        } else if self.is_raw && !line.eq_ignore_ascii_case("quit") {
            self.submit(line, now);
        } else if line.starts_with('/') {
            self.run_command(&line, now);
        } else if !line.is_empty() {
            self.run_protocol_line(&line, now);
        }
    }

    // ---- requests -------------------------------------------------------------------------------------------------

    pub(super) fn log_in(&mut self, name: &str, password: Option<&str>, now: Instant) {
        let what = PendingRequest::Login { name: name.to_owned(), has_password: password.is_some() };
        self.submit_as(login_line(name, password), what, now);
    }

    /// Handles the answer to a question. On a slow connection, several typed lines may arrive together.
    fn on_answer(&mut self, question: OpenPrompt, answer: &str, now: Instant) {
        let mut lines = answer.lines();
        let answer = lines.next().unwrap_or_default();
        let takes_password = question.takes_password();
        self.answer(question, answer, now);
        self.restore_unfinished_line();
        if takes_password {
            let is_alone = self.entered.is_empty();
            for line in lines.rev() {
                self.entered.push_front(line.to_owned());
            }
            self.are_pasted |= is_alone && !self.entered.is_empty() && self.to.is_some();
            self.has_waited = true;
            if self.question.is_none() && !self.is_checking_password() {
                self.restore_queued_lines();
            }
        }
    }

    fn answer(&mut self, question: OpenPrompt, answer: &str, now: Instant) {
        match question {
            OpenPrompt::Password { .. } if answer.is_empty() => {
                let history_lines = self.account.as_ref().map(|name| format!("still logged in as {name}"));
                self.print_notice(history_lines.as_deref().unwrap_or("not logged in"));
            }
            OpenPrompt::Password { name } => self.log_in(&name, Some(answer), now),
            OpenPrompt::NewPassword { request, is_optional: true } if answer.is_empty() => self.submit(request, now),
            OpenPrompt::NewPassword { .. } if answer.is_empty() => self.print_notice("nothing was changed"),
            OpenPrompt::NewPassword { request, .. } => {
                self.question = Some(OpenPrompt::Again { request, password: answer.to_owned() });
            }
            OpenPrompt::Again { request, password } if password == answer => {
                self.submit(format!("{request}|{password}"), now)
            }
            OpenPrompt::Again { .. } => self.print_notice("the passwords do not match; nothing was changed, try again"),
            OpenPrompt::ReplaceTopic if is_yes(answer) => self.request_topic(now),
            OpenPrompt::ReplaceTopic => self.print_notice("you keep your topic, which /phone shows"),
            OpenPrompt::Confirm { request, .. } if is_yes(answer) => {
                self.submit(request, now);
            }
            OpenPrompt::PageTarget(page) => self.answer_page_target(page, answer, now),
            OpenPrompt::PageHere { room, text } if is_yes(answer) => self.page_room(room, text, now),
            OpenPrompt::PageHere { .. } => self.print_alert("nobody was paged"),
            OpenPrompt::SendAnyway { to, text } if is_yes(answer) => self.send(&to, &text, now),
            OpenPrompt::Reach(_) => self.answer_reach(is_yes(answer), now),
            OpenPrompt::SendAnyway { .. } => self.print_notice("nothing was sent"),
            OpenPrompt::Confirm { .. } => self.print_notice("nothing was deleted"),
        }
    }

    fn submit(&mut self, request: String, now: Instant) {
        // The client refuses an empty line.
        if !request.is_empty() {
            let what = match requests::parse(&request, true).request {
                _ if find_password_command(&request).is_some() => PendingRequest::Password,
                _ if request_name(&request) == Some("pins") => PendingRequest::Pin(PinRequest::List),
                Ok(Request::History { .. } | Request::Thread { .. } | Request::TopLevel { .. }) => {
                    PendingRequest::Messages
                }
                Ok(Request::Find(_)) => {
                    let fields_before = if request.starts_with('@') { 2 } else { 1 };
                    let query = request.splitn(fields_before + 1, '|').last().unwrap_or_default();
                    PendingRequest::Search(Search::verbatim(query))
                }
                _ => PendingRequest::Other,
            };
            self.submit_as(request, what, now);
        }
    }

    fn submit_as(&mut self, request: String, what: PendingRequest, now: Instant) {
        self.requests.push_back(request);
        self.pending_requests.push_back((what, now));
    }

    /// Sends a text, unless it may hold a password.
    fn send_unless_secret(&mut self, to: &str, text: &str, now: Instant) {
        match login_at(text) {
            Some(_) => self.refuse(TypedLine { text: text.to_owned(), is_pasted: true }),
            None => self.send(to, text, now),
        }
    }

    /// Refuses to send a text that may hold a password. It stays in the input line, and is removed from the history.
    fn refuse(&mut self, line: TypedLine) {
        self.editor.forget(&line.text);
        self.history_lines.retain(|history_lines| !history_lines.contains(&line.text));
        self.refused = Some(line.text.clone());
        self.editor.put(line);
        let choices = if self.to.is_some() { "Enter to send it anyway, or put" } else { "or put" };
        self.print_notice(&format!(
            "not sent: this looks like a login and may contain a password. Press Ctrl-C to discard it, {choices} a word in front"
        ));
    }

    fn send(&mut self, to: &str, text: &str, now: Instant) {
        for text in split_message(&one_line(text), self.text_bytes_max) {
            let form = OutgoingForm::Request(format!("{SEND}|{to}|{text}"));
            self.send_outgoing(Outgoing { to: to.to_owned(), text, form }, now);
        }
    }

    fn complete(&mut self) {
        if self.question.is_some() {
            return;
        }
        let line = &self.editor.text()[..self.editor.cursor()];
        let (start, mut found) = self.names.complete(line, self.to.is_some());
        let begun = &line[start..];
        if !begun.starts_with(['/', ':', '#']) {
            let mut by_display_name = self.directory.matching(begun);
            by_display_name.retain(|account| !account.starts_with(begun));
            found.append(&mut by_display_name);
        }
        let common = common_prefix(&found);
        if found.len() == 1 || common.len() > begun.len() && common.starts_with(begun) {
            self.editor.complete(start, common);
        } else if found.len() > 1 {
            let labels: Vec<String> = found.iter().map(|word| self.directory.label(word)).collect();
            self.print_notice(&list(&labels, " ", CANDIDATES_MAX));
        }
    }

    // ---- what is shown --------------------------------------------------------------------------------------------

    pub(super) fn print_notice(&mut self, text: &str) {
        let line = self.formatter.format_notice(text);
        self.screen.print(&line);
    }

    fn print_alert(&mut self, text: &str) {
        let line = self.formatter.format_alert(text);
        self.screen.print(&line);
    }

    /// Returns the position from which the input line is hidden because it may be a password.
    fn password_start(&self) -> Option<usize> {
        let text = self.editor.text();
        match &self.question {
            Some(question) => question.takes_password().then_some(0),
            None if self.is_input_hidden() => Some(0),
            None if self.to.is_some() && !text.starts_with('/') && login_at(text).is_none() => None,
            None => password_start(text),
        }
    }

    /// Returns the prompt: the open question, or else the replica, the account and the open chat.
    fn prompt(&self) -> String {
        let prompt = match &self.question {
            Some(OpenPrompt::Password { name }) => format!("Password for {name}: "),
            Some(OpenPrompt::NewPassword { is_optional: true, .. }) => "New password (empty for none): ".to_owned(),
            Some(OpenPrompt::NewPassword { .. }) => "New password: ".to_owned(),
            Some(OpenPrompt::Again { .. }) => "Repeat the password: ".to_owned(),
            Some(OpenPrompt::PageTarget(page)) => page.prompt(),
            Some(OpenPrompt::SendAnyway { to, .. }) => format!("It may contain a password. Send it to {to}? [y/N] "),
            Some(OpenPrompt::PageHere { room, .. }) => format!("Page {room} with this text? [y/N] "),
            Some(OpenPrompt::ReplaceTopic) => {
                "Replace your tested topic? Your phone gets no pages until it subscribes again. [y/N] ".to_owned()
            }
            Some(OpenPrompt::Confirm { question, .. } | OpenPrompt::Reach(question)) => format!("{question} [y/N] "),
            None => {
                let replica = self.outages.replica().map_or("-".to_owned(), |id| id.to_string());
                if self.is_checking_password() {
                    return format!("[{replica}] checking the password> ");
                }
                let account = self.account.as_ref().map_or(String::new(), |name| format!(" {name}"));
                let to = self.to.as_ref().map_or(String::new(), |name| format!(" to {name}"));
                let unread = self.chats.unread_summary(self.to.as_deref());
                format!("[{replica}]{account}{to}{unread}> ")
            }
        };
        escape_for_terminal(&prompt).into_owned()
    }
}

fn draft<'a>(prompt: &'a str, editor: &'a Editor) -> Prompt<'a> {
    Prompt { prompt, text: editor.text(), cursor: editor.cursor(), password_start: None }
}

#[cfg(test)]
mod tests;
