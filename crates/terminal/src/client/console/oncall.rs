//! On-call paging: `/page`, `/ack` and the related commands.

use std::time::Instant;

use chat::{ErrCode, MessageId, Name};
use plainsong_client::{FinalLine, Message, Reply, Verdict};
use plainsong_server::text::one_line;

use super::answers::{Action, Target};
use super::slash_commands::without_at_sign;
use super::{Console, PendingRequest};
use crate::client::cards::{severity_label, title_of_text};
use crate::client::editor::TypedLine;
use crate::client::oncall::{is_page_for, sort_by_severity};
use crate::client::passwords::login_at;
use crate::client::quiet_hours::parse_duration;
use crate::client::render::{refusal, server_error_text};
use crate::client::rooms::is_room;

/// An on-call request, such as for `/page` or `/ack`, that is waiting for its reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum OnCallRequest {
    /// `/page`, with the account that it names, if any.
    Page {
        room: String,
        account: Option<Name>,
        text: String,
    },
    /// `/page` to a room of which the user is no member.
    Call(String),
    Escalate(MessageId),
    /// `/incidents severity`.
    ListBySeverity,
    /// `/incidents` with an id.
    Card,
    /// `/oncall`, or `/incidents`. The reply is printed.
    List,
    /// A request for the list of incidents, sent after events may have been lost. Only the incidents that have paged
    /// the user, or have got worse, are reported.
    MissedPages,
}

/// A request line with its purpose, or the notice that explains why there is none.
type Translation = Result<(String, OnCallRequest), String>;

fn split_word(text: &str) -> (&str, &str) {
    text.split_once(' ').map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}

/// Puts the keywords among a command's arguments into lower case. Times and time zones keep their case.
pub(super) fn fold_keywords(rest: &str) -> String {
    const KEYWORDS: [&str; 10] =
        ["all", "anyone", "every", "flaps", "members", "now", "off", "severity", "shift", "warnings"];
    let words = rest
        .split(' ')
        .map(|word| KEYWORDS.into_iter().find(|keyword| keyword.eq_ignore_ascii_case(word)).unwrap_or(word));
    Vec::from_iter(words).join(" ")
}

fn parse_id(word: &str) -> Option<MessageId> {
    word.strip_prefix('#').unwrap_or(word).parse().ok().map(MessageId)
}

pub(super) fn account_name(typed: &str) -> Result<Name, String> {
    Name::fold(without_at_sign(typed)).map_err(|bad| bad.to_string())
}

/// Returns the first of a command's arguments if it looks like a room, without a comma or a colon after it.
pub(super) fn leading_room(rest: &str) -> Option<&str> {
    Some(split_word(rest).0.trim_end_matches([':', ','])).filter(|word| is_room(word))
}

/// Returns the room that a command names in its first argument, or else the open one, and the other arguments.
pub(super) fn room_and_rest<'a>(command: &str, rest: &'a str, open: Option<&str>) -> Result<(String, &'a str), String> {
    match (leading_room(rest), open) {
        (Some(room), _) => Ok((Name::fold_room(room).map_err(|bad| bad.to_string())?.to_string(), split_word(rest).1)),
        (None, Some(open)) => Ok((open.to_owned(), rest)),
        _ => Err(format!("open a room first with /to #ROOM, or name one: {command} #ROOM")),
    }
}

fn usage(command: &str) -> String {
    let forms = match command {
        "/page" => {
            "/page TEXT pages whoever is on call, /page #ROOM TEXT in another room, and /page @NAME TEXT one member"
        }
        "/ack" => {
            "/ack acknowledges the room's incidents that you have seen, /ack ID… those incidents, and /ack ID… 2h for that long; \
             /ack ID 2h flaps also snoozes later incidents of its alert, and /ack ID off flaps ends that"
        }
        "/escalate" => "/escalate ID pages the next person, and /escalate ID NAME that one; /incidents lists the ids",
        "/resolve" => {
            "/resolve ID…, or /resolve all for the room's incidents that you have seen; /incidents lists the ids"
        }
        "/oncall" => "/oncall, or /oncall #ROOM",
        _ => {
            "/incidents, or /incidents #ROOM; /incidents severity puts the most serious first, and /incidents ID shows one"
        }
    };
    format!("usage: {forms}")
}

/// Translates a command into a request. `open` is the open room.
fn translate(command: &str, rest: &str, open: Option<&str>) -> Translation {
    let rest = &if command == "/page" { rest.to_owned() } else { fold_keywords(rest) };
    match (command, rest.as_str()) {
        ("/escalate", _) => {
            let (id, name) = split_word(rest.trim_end());
            let id = parse_id(id).filter(|_| parse_id(name).is_none()).ok_or_else(|| usage(command))?;
            let name = if name.is_empty() { String::new() } else { format!("|{}", account_name(name)?) };
            Ok((format!("escalate|{id}{name}"), OnCallRequest::Escalate(id)))
        }
        ("/incidents", id) if id.parse::<u64>().is_ok() => Ok((format!("incidents|{id}|cards"), OnCallRequest::Card)),
        ("/incidents", "") => Ok(("incidents||details".to_owned(), OnCallRequest::List)),
        ("/incidents", "severity") => Ok(("incidents||details".to_owned(), OnCallRequest::ListBySeverity)),
        _ => {
            let (room, rest) = room_and_rest(command, rest, open)?;
            translate_in_room(command, room, rest)
        }
    }
}

/// Translates `/ack` or `/resolve`.
fn translate_answer(command: &str, rest: &str, open: Option<&str>) -> Result<(Action, Target), String> {
    let rest = &fold_keywords(rest);
    let words = Vec::from_iter(rest.split([' ', ',']).filter(|word| !word.is_empty()));
    // A room can have a number as its name.
    let names_room =
        words.first().is_some_and(|first| Some(*first) == open || is_room(first) && words.contains(&"all"));
    let ids = Vec::from_iter(words.iter().map_while(|word| parse_id(word).filter(|_| !names_room)));
    if let ("/ack", [_, ..], [typed, "flaps"]) = (command, &ids[..], &words[ids.len()..]) {
        let action = match *typed {
            "off" => Action::EndSnooze,
            _ => Action::Snooze(parse_duration(typed).ok_or_else(|| usage(command))?.to_string()),
        };
        return Ok((action, Target::Ids(ids)));
    }
    let parse_action = |words: &[&str]| match (command, words) {
        ("/resolve", []) => Ok(Action::Resolve),
        ("/ack", []) => Ok(Action::Acknowledge(None)),
        ("/ack", [typed]) => {
            Ok(Action::Acknowledge(Some(parse_duration(typed).ok_or_else(|| usage(command))?.to_string())))
        }
        _ => Err(usage(command)),
    };
    if ids.is_empty() {
        if command == "/resolve" && !words.contains(&"all") {
            return Err(usage(command));
        }
        let (room, rest) = room_and_rest(command, rest, open)?;
        let action = parse_action(&Vec::from_iter(rest.split_whitespace().filter(|word| *word != "all")))?;
        return Ok((action, Target::Room(room)));
    }
    Ok((parse_action(&words[ids.len()..])?, Target::Ids(ids)))
}

fn translate_in_room(command: &str, room: String, rest: &str) -> Translation {
    let (first, others) = split_word(rest);
    match (command, rest) {
        ("/oncall", "") => Ok((format!("oncall|{room}"), OnCallRequest::List)),
        ("/incidents", "") => Ok((format!("incidents|{room}|details"), OnCallRequest::List)),
        ("/incidents", "severity") => Ok((format!("incidents|{room}|details"), OnCallRequest::ListBySeverity)),
        ("/page", _) if first.starts_with('@') && !others.is_empty() => {
            let account = account_name(first.trim_end_matches([':', ',']))?;
            let text = one_line(others);
            Ok((
                format!("trigger|{room}|{account}||{text}"),
                OnCallRequest::Page { room, account: Some(account), text },
            ))
        }
        ("/page", _) if !first.starts_with('@') && !rest.is_empty() => {
            let text = one_line(rest);
            Ok((format!("trigger|{room}|||{text}"), OnCallRequest::Page { room, account: None, text }))
        }
        _ => Err(usage(command)),
    }
}

/// Explains why a request was refused.
fn explain_refusal(request: &OnCallRequest, last: &FinalLine) -> String {
    match (last.verdict(), request) {
        (Verdict::Err(Some(ErrCode::NoSuchMessage)), OnCallRequest::Escalate(id)) => {
            format!("there is no incident {id}; /incidents lists the unresolved ones")
        }
        (Verdict::Err(Some(ErrCode::NotAMember)), OnCallRequest::Escalate(_)) => server_error_text(last),
        (Verdict::Err(Some(ErrCode::NotAMember)), OnCallRequest::Page { room, account: Some(account), .. }) => {
            format!("both you and {account} must be members of {room}; /members lists them")
        }
        _ => refusal(last),
    }
}

impl Console {
    /// Carries out `/page`, `/ack`, `/escalate`, `/resolve`, `/oncall` or `/incidents`.
    pub(super) fn run_oncall_command(&mut self, command: &str, rest: &str, now: Instant) {
        let open = self.to.clone().filter(|chat| is_room(chat));
        let is_own = |word| Name::fold_room(word).is_ok_and(|room| self.chats.contains(room.as_str()));
        match open {
            _ if command == "/page" && login_at(rest).is_some() => {
                self.refuse(TypedLine { text: one_line(rest), is_pasted: true });
            }
            Some(open) if command == "/page" && leading_room(rest).is_some_and(|word| !is_own(word)) => {
                self.check_page_room(open, rest, now);
            }
            _ => self.run_oncall_command_in(open.as_deref(), command, rest, now),
        }
    }

    pub(super) fn run_oncall_command_in(&mut self, open: Option<&str>, command: &str, rest: &str, now: Instant) {
        if let "/ack" | "/resolve" = command {
            match translate_answer(command, rest, open) {
                Ok((action, target)) => self.begin_answer(action, target, now),
                Err(notice) => return self.print_notice(&notice),
            }
        } else {
            match translate(command, rest, open) {
                Ok((_, OnCallRequest::Page { text, .. })) if login_at(&text).is_some() => {
                    return self.refuse(TypedLine { text, is_pasted: true });
                }
                Ok((_, OnCallRequest::Page { room, account: None, text })) => return self.page_room(room, text, now),
                Ok((line, request)) => self.submit_as(line, PendingRequest::OnCall(request), now),
                Err(notice) => return self.print_notice(&notice),
            }
        }
        if !self.outages.has_no_reported_outage() {
            self.print_notice("not sent yet: waiting for a connection");
        }
    }

    /// Requests the unresolved incidents, because an event that pages this user may have been lost.
    pub(super) fn check_for_missed_pages(&mut self, now: Instant) {
        let check = PendingRequest::OnCall(OnCallRequest::MissedPages);
        let is_pending = self.pending_requests.iter().any(|(request, _)| *request == check);
        if self.account.is_some() && !self.is_raw && !is_pending && self.quit_deadline.is_none() {
            self.submit_as("incidents||details".to_owned(), check, now);
        }
    }

    pub(super) fn on_oncall_reply(&mut self, request: OnCallRequest, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        let is_unmatched = last.incidents_matched() == Some(0);
        let notice = match request {
            OnCallRequest::MissedPages => return self.report_missed_pages(reply),
            OnCallRequest::Page { .. } | OnCallRequest::Call(_) if matches!(last.verdict(), Verdict::Err(_)) => {
                format!("nobody was paged: {}", explain_refusal(&request, last))
            }
            _ if last.verdict() != Verdict::Ok => format!("error: {}", explain_refusal(&request, last)),
            OnCallRequest::ListBySeverity => return self.print_reply(&sort_by_severity(reply)),
            OnCallRequest::Card if reply.data.is_empty() => {
                "there is no such incident; /incidents lists the unresolved ones".to_owned()
            }
            OnCallRequest::Card | OnCallRequest::List => {
                self.print_reply(reply);
                return self.request_reach(reply, now);
            }
            OnCallRequest::Call(room) => {
                format!("you paged {room}; @pager tells you who answers")
            }
            OnCallRequest::Page { room, text, .. } => {
                let Some(triggered) = last.triggered() else { return self.print_reply(reply) };
                let from = self.account.clone().unwrap_or_default();
                let message = Message { id: triggered.id, from, to: room, time: triggered.time, text };
                self.known_incidents.add(&message);
                self.shown_incidents.add(message.id);
                self.remember_message(&message);
                format!("you triggered incident {} in {}", message.id, message.to)
            }
            OnCallRequest::Escalate(id) if is_unmatched => format!("incident {id} is already resolved"),
            OnCallRequest::Escalate(id) => format!("you escalated incident {id}"),
        };
        self.print_notice(&notice);
    }

    fn report_missed_pages(&mut self, reply: &Reply) {
        self.report_worsened(reply);
        let me = self.account.clone().unwrap_or_default();
        let mut waiting = reply
            .incidents_with_details()
            .filter(|(incident, _)| !incident.is_acknowledged && is_page_for(&incident.account, &me));
        let Some((oldest, details)) = waiting.next() else { return };
        let (room, id, text) =
            (&oldest.room, oldest.id, severity_label(&details.severity) + &title_of_text(&oldest.text));
        self.shown_incidents.add(id);
        self.shown_incidents.set_severity(id, &details.severity);
        self.screen.ring();
        self.print_alert(&format!("{room}: incident {id} is waiting for you: {text}; /ack {id} acknowledges it"));
        let more = waiting.count();
        if more > 0 {
            self.print_notice(&format!("and {more} more; /incidents lists them"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_may_be_in_upper_case() {
        for command in ["/ack", "/resolve"] {
            assert_eq!(translate_answer(command, "#db ALL", None).expect(command).1, Target::Room("#db".to_owned()));
        }
    }
}
