//! Handles the events that the client library reports, including the replies to requests.

use std::time::Instant;

use chat::{ErrCode, NoteCode, OkLine, RetryCode};
use plainsong_client::{ChatEvent, Event, Message, Reply, Verdict};
use plainsong_command::escape::escape_for_terminal;
use plainsong_server::text::LINE_SEPARATOR;

use super::incident_lines::KnownIncidents;
use super::message_actions::ShownMessages;
use super::profile::OwnProfile;
use super::{Console, PendingRequest, QUIT_WAIT_MAX, TEXT_BYTES_MIN};
use crate::client::cards::titles;
use crate::client::chats::ChatStates;
use crate::client::editor::TypedLine;
use crate::client::raw::{raw_lines, status_line};
use crate::client::render::refusal;
use crate::client::rooms::member_summary;

impl Console {
    pub(in crate::client) fn on_event(&mut self, event: &Event, now: Instant) {
        self.names.learn(event);
        self.quit_deadline = self.quit_deadline.map(|until| until.max(now + QUIT_WAIT_MAX));
        match event {
            Event::Message(_) | Event::Happened(_) | Event::Chats(_) if self.is_raw => self.print_raw(event),
            Event::Message(message) => {
                self.known_incidents.on_message(message);
                self.shown_incidents.advance_to(message.id);
                self.message(message, now);
            }
            Event::Happened(event) if event.what == "oncall" || event.related_incident().is_some() => {
                self.on_paging_event(event)
            }
            Event::Happened(event) if event.what == "severity" => self.on_paging_event(event),
            Event::Happened(event) if event.what == "profile" => self.refresh_profile(now),
            Event::Happened(ChatEvent { chat, what, by, value, .. }) => self.on_room_event(chat, what, by, value),
            Event::Chats(chats) => {
                self.held.small_room = None;
                self.listed(chats);
                self.submit_as("notify".to_owned(), PendingRequest::Mark, now);
                self.refresh_profile(now);
            }
            Event::Reply(reply) => self.reply(reply, now),
            Event::Connected { replica, again, .. } => {
                self.outages.on_connected(*replica, now);
                if self.pending_requests.is_empty() {
                    self.on_cluster_responding(now);
                    if !again && !self.is_raw {
                        self.print_notice(
                            "/create NAME creates an account, /login NAME logs in, /help lists all commands",
                        );
                    }
                }
                if *again {
                    self.check_for_missed_pages(now);
                }
            }
            Event::Disconnected { server, why } => self.outages.on_disconnected(&format!("{server}: {why}"), now),
            Event::Bye(note) => self.outages.on_failure(&note.text, now),
            Event::Note(note) if note.code == NoteCode::NoQuorum.as_str() => self.outages.on_failure(&note.text, now),
            Event::Note(note) if note.code == NoteCode::NoLeader.as_str() => self.outages.on_failure(&note.text, now),
            Event::Note(note) if note.code == NoteCode::QuorumBack.as_str() => self.on_cluster_responding(now),
            Event::Note(note) if note.code == NoteCode::EventsMissed.as_str() && !self.is_raw => {
                self.held.small_room = None;
                self.request_chats(PendingRequest::Mark, now);
                self.check_for_missed_pages(now);
                if self.profile.is_known() {
                    self.refresh_profile(now);
                }
            }
            Event::Note(note) if note.code == NoteCode::LoggedOut.as_str() => self.on_logged_out(&note.text),
            Event::Note(note) => self.print_notice(&note.text),
            Event::LoginLost(last) => self.on_logged_out(&refusal(last)),
            Event::LoginKept(_) if self.question.is_some() || self.is_checking_password() => {}
            Event::LoginKept(_) => self.print_notice(&status_line(event).unwrap_or_default()),
            Event::Other(line) => self.screen.print(&escape_for_terminal(line)),
            Event::Ended(_) => self.quit_deadline = Some(now),
        }
        self.look_up_wanted_expiries(now);
        self.look_up_wanted_names(now);
    }

    fn on_cluster_responding(&mut self, now: Instant) {
        if let Some(line) = self.outages.on_reply(now) {
            self.print_notice(&line);
        }
    }

    fn print_raw(&mut self, event: &Event) {
        for line in raw_lines(event) {
            self.screen.print(&escape_for_terminal(&line));
        }
    }

    /// Handles a logout, which may be due to a password change elsewhere. It closes the open chat, because the user may type the new
    /// password next.
    fn on_logged_out(&mut self, why: &str) {
        let name = self.account.clone().unwrap_or_else(|| "NAME".to_owned());
        if self.to.is_some() && !self.is_command(self.editor.text()) && self.question.is_none() {
            self.returned = Some(self.editor.take()).filter(|line| !line.text.is_empty());
        }
        self.switch_account(None);
        let history_lines = if self.returned.is_some() { ", and /to then restores your text" } else { "" };
        self.print_notice(&format!("{why}. /login {name} logs in again{history_lines}"));
    }

    /// Switches to another account, or to none. Resets the open chat, the unread counts and the ticket, which belong to the previous one.
    fn switch_account(&mut self, name: Option<&str>) {
        // Every login revokes the ticket, even one to the same account.
        self.ticket = None;
        if self.account.as_deref().is_some_and(|account| name != Some(account)) {
            self.to = None;
            self.opening = None;
            self.drop_held_messages();
            self.chats = ChatStates::default();
            self.recent = ShownMessages::default();
            self.known_incidents = KnownIncidents::default();
            self.next_results = None;
        }
        if self.account.as_deref() != name {
            self.profile = OwnProfile::default();
            self.profile.is_awaited = name.is_some();
        }
        self.account = name.map(str::to_owned);
    }

    fn reply(&mut self, reply: &Reply, now: Instant) {
        let was_checking = self.is_checking_password();
        let pending_requests = self.pending_requests.pop_front();
        self.dispatch_reply(pending_requests.map_or(PendingRequest::Other, |(what, _)| what), reply, now);
        if was_checking && !self.is_checking_password() {
            self.on_password_checked(reply.final_line.verdict() == Verdict::Ok, now);
        }
    }

    fn dispatch_reply(&mut self, pending_requests: PendingRequest, reply: &Reply, now: Instant) {
        // Even a replica without a majority answers these requests, so they do not show that an outage is over.
        let is_answered_locally =
            matches!(reply.final_line.ok_line(), Some(OkLine::Status { .. } | OkLine::Ping { .. } | OkLine::Help));
        let is_unavailable =
            matches!(reply.final_line.verdict(), Verdict::Retry(code) if code != Some(RetryCode::Upgrading));
        if !is_answered_locally && !is_unavailable {
            self.on_cluster_responding(now);
        }
        match reply.final_line.ok_line() {
            Some(OkLine::Login { name, undelivered }) => {
                self.switch_account(Some(name));
                self.unread_report_due = Some(undelivered == 0);
            }
            Some(OkLine::Create { name }) => self.switch_account(Some(name)),
            Some(OkLine::Logout { .. } | OkLine::Delete { .. }) => self.switch_account(None),
            Some(OkLine::Chats { .. }) if !self.is_raw => self.chats.listed(&reply.chats().collect::<Vec<_>>()),
            Some(OkLine::Passwd { .. }) => self.ticket = None,
            Some(OkLine::End { room }) => self.drop_chat(room),
            _ => {}
        }
        match reply.final_line.ok_line() {
            Some(OkLine::Levels { .. }) => self.chats.replace_levels(reply.data_lines()),
            Some(OkLine::Notify { chat, level } | OkLine::RoomLevels { room: chat, own: level, .. }) => {
                self.chats.set_level(chat, Some(level))
            }
            _ => {}
        }
        if self.is_raw {
            self.print_raw(&Event::Reply(reply.clone()));
            return;
        }
        self.learn_people(reply, now);
        let last = &reply.final_line;
        match (pending_requests, last.ok_line()) {
            (PendingRequest::Message { to, text }, Some(OkLine::Sent { online, id, time, .. })) => {
                self.check_mentions(&to, id, &text, now);
                let from = self.account.clone().unwrap_or_default();
                self.remember_message(&Message { id, from, to: to.clone(), time, text });
                self.report_new_account(&to, id);
                let was_reported = self.reported_offline.as_ref() == Some(&to);
                self.reported_offline = (!online).then(|| to.clone());
                if !online && !was_reported {
                    self.print_notice(&format!("{to} is offline, and will get this at their next login"));
                }
            }
            (PendingRequest::Message { to, text }, _) => self.report_unsent(&to, &text, reply),
            (PendingRequest::Login { name, has_password }, None) => match last.verdict() {
                Verdict::Err(Some(ErrCode::WrongPassword)) => {
                    if has_password {
                        self.print_notice(&format!("{}; try again, or press Enter to cancel", refusal(last)));
                    }
                    self.ask_password(name);
                }
                Verdict::Err(Some(ErrCode::NoSuchUser)) => {
                    self.print_notice(&format!("there is no account {name}; /create {name} creates it"));
                }
                _ => self.print_notice(&format!("not logged in: {}", refusal(last))),
            },
            (PendingRequest::Join(room), None) => {
                self.drop_chat(&room);
                let why = match last.verdict() {
                    Verdict::Err(Some(ErrCode::Forbidden)) => {
                        "the room is private, so a member has to add you".to_owned()
                    }
                    _ => refusal(last),
                };
                self.print_notice(&format!("cannot join {room}: {why}"));
            }
            // Adding somebody and leaving are refused for other reasons, which the replica explains.
            (PendingRequest::Change { what, .. }, None)
                if !matches!(what, "joined" | "left") && last.verdict() == Verdict::Err(Some(ErrCode::Forbidden)) =>
            {
                self.print_notice("error: only the owner of the room can do that");
            }
            (PendingRequest::Change { what: "topic_by", .. }, None) => {
                self.print_notice(&format!("error: {}", refusal(last)));
            }
            (PendingRequest::Change { room, what, value }, Some(_)) => {
                let me = self.account.clone().unwrap_or_default();
                self.on_room_event(&room, what, &me, &value);
            }
            (PendingRequest::Account(name), Some(OkLine::List { matching: 0, .. }))
                if self.to.as_ref() == Some(&name) =>
            {
                self.drop_chat(&name);
                self.print_notice(&format!(
                    "there is no account {name}; /list shows all accounts, and /join #{name} joins a room"
                ));
            }
            (PendingRequest::HistoryPage(chat), _) => self.request_originals(chat, reply, now),
            (PendingRequest::Original(id, then), _) => self.on_original(id, then, reply, now),
            (PendingRequest::MentionReach, _) => self.on_mention_reach(reply, now),
            (PendingRequest::OwnMessage(id), _) => self.print_on_call(id),
            (PendingRequest::Activity(purpose), _) => self.on_activity_reply(&purpose, reply, now),
            (PendingRequest::Titles(chat, history), _) => {
                self.shown_incidents.update(reply);
                self.on_history_page(&chat, &history, &titles(reply), now);
            }
            (PendingRequest::Answer(answer), _) => self.on_answer_reply(*answer, reply, now),
            (PendingRequest::PageRoom { open, typed, typed_at }, _) => {
                self.on_page_room(open, &typed, typed_at, reply, now)
            }
            (PendingRequest::Members(room), Some(OkLine::Members { all, .. })) if self.to.as_ref() == Some(&room) => {
                self.note_room_size(&room, all);
                self.print_notice(&member_summary(&reply.data, all));
            }
            (PendingRequest::Search(search), Some(_)) => self.on_search_results(search, reply),
            (PendingRequest::Topic(room), Some(_)) => self.print_topic(&room),
            (PendingRequest::Schedule(request), _) => self.on_schedule_reply(request, reply, now),
            (PendingRequest::OnCall(request), _) => self.on_oncall_reply(request, reply, now),
            (PendingRequest::PageTarget(page), _) => self.on_page_target(page, reply, now),
            (PendingRequest::LookBack(request), _) => self.on_look_back_reply(request, reply, now),
            (PendingRequest::Expiries(wanted), _) => self.print_expiries(&wanted, reply),
            (PendingRequest::Devices, _) => self.on_devices_reply(reply),
            (PendingRequest::NewTopic, _) => self.confirm_new_topic(reply, now),
            (PendingRequest::Phone, _) => self.on_phone_reply(reply),
            (PendingRequest::Reach, _) => self.on_reach_reply(reply, now),
            (PendingRequest::Integration, _) => self.on_integration_reply(reply),
            (PendingRequest::People(request), _) => self.on_people_reply(request, reply, now),
            (PendingRequest::Profile(request), _) => self.on_profile_reply(&request, reply, now),
            (PendingRequest::Pin(request), _) => self.on_pin_reply(&request, reply),
            (PendingRequest::Later(step), _) => self.on_later_reply(step, reply, now),
            (PendingRequest::Star, _) => self.on_star_reply(reply, now),
            // The user has changed a setting with a line of the protocol.
            (PendingRequest::Other, _)
                if matches!(last.ok_line(), Some(OkLine::Profile { .. } | OkLine::ProfileSet { .. })) =>
            {
                self.print_reply(reply);
                self.refresh_profile(now);
            }
            (PendingRequest::Ticket(pending), _) => self.on_ticket(pending, reply),
            (PendingRequest::MessageAction, None) => self.print_notice(&format!("error: {}", refusal(last))),
            (
                PendingRequest::MessageAction
                | PendingRequest::Join(_)
                | PendingRequest::Members(_)
                | PendingRequest::Account(_)
                | PendingRequest::Mark,
                _,
            ) => {}
            (
                PendingRequest::Login { .. }
                | PendingRequest::Password
                | PendingRequest::Change { .. }
                | PendingRequest::Messages
                | PendingRequest::Search(_)
                | PendingRequest::Topic(_)
                | PendingRequest::Other,
                _,
            ) => self.print_reply(reply),
        }
    }

    /// Prints the data lines of a reply, and its result in words.
    pub(super) fn print_reply(&mut self, reply: &Reply) {
        for incident in reply.incidents() {
            self.shown_incidents.add(incident.id);
        }
        self.shown_incidents.update(reply);
        let reply = self.with_facts(reply);
        for line in self.formatter.reply(&reply) {
            self.screen.print(&line);
        }
    }

    /// Reports that a message was not sent, and offers its text again.
    fn report_unsent(&mut self, to: &str, text: &str, reply: &Reply) {
        let verdict = reply.final_line.verdict();
        let needs_login = verdict == Verdict::Err(Some(ErrCode::NotLoggedIn));
        let line = TypedLine { text: text.replace(LINE_SEPARATOR, "\n"), is_pasted: true };
        let is_elsewhere = matches!(
            verdict,
            Verdict::Err(Some(ErrCode::NoSuchUser | ErrCode::NoSuchRoom | ErrCode::NotAMember | ErrCode::BadName))
        );
        let next = if is_elsewhere {
            // The next message would be refused, too.
            self.to = self.to.take().filter(|open| open != to);
            self.returned = Some(line);
            "Open a chat with /to NAME or /join #ROOM to get your text back"
        } else if self.editor.text().is_empty()
            && self.question.is_none()
            && !self.is_checking_password()
            && !needs_login
        {
            self.editor.put(line);
            "Press Enter to try again"
        } else {
            self.editor.remember(line);
            "Press Up to get your text back"
        };
        if verdict == Verdict::Err(Some(ErrCode::TooLong)) {
            self.text_bytes_max = (self.text_bytes_max / 2).max(TEXT_BYTES_MIN);
        }
        self.print_notice(&format!("not sent to {to}: {}. {next}", refusal(&reply.final_line)));
    }
}
