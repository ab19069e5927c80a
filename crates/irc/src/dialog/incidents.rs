//! On-call paging: the commands `PAGE`, `ACK`, `RESOLVE` and `INCIDENTS`, and a `NOTICE` from the server for each event.
//!
//! A replica sends no event to the connection that caused it, so the gateway writes the same notice itself as the confirmation. Replayed
//! history has only one kind of notice: the result of the last page of an incident that is still triggered.

use chat::{DataLine, ErrCode, MessageId, Millis, OkLine, Refusal};
use plainsong_client::{AckExpiry, ChatEvent, FinalLine, Incident, IncidentDetails, Message, PageResult};

use super::messages::message_id;
use super::render::MessageMetadata;
use super::{Dialog, ReplyResult, code, refusal_text, room_name};
use crate::numerics::*;
use crate::text::{LINE_BREAK, without_colours};
use crate::writer::Author;

/// With more waiting pushes than this, the expiry of an acknowledgement is not looked up.
const LOOKUP_BACKLOG_MAX: usize = 16;

/// Returns the text of the notice for an event. A page for the reader `me` begins with that name, which makes IRC clients highlight it.
fn describe(what: &str, by: &str, id: &str, me: &str) -> String {
    match what {
        "oncall" => format!("{by} changed the on-call schedule"),
        "paged" if by == me => format!("{me}: incident {id} paged you; /quote ACK {id} acknowledges it"),
        "paged" if by == "@all" => format!("{me}: incident {id} paged @all; /quote ACK {id} acknowledges it"),
        "paged" => format!("incident {id} paged {by}"),
        "expired" => format!("the acknowledgement of incident {id} by {by} expired"),
        _ => format!("{by} {what} incident {id}"),
    }
}

/// Says when something ends. The gateway does not know the user's time zone.
pub(super) fn until_in_utc(time: Millis) -> String {
    let time = time.to_string();
    let minute = time.rsplit_once(':').map_or(time.as_str(), |(minute, _)| minute);
    format!("until {} UTC", minute.replace('T', " "))
}

/// Says how long an acknowledgement lasts.
fn describe_expiry(expiry: AckExpiry) -> String {
    match expiry {
        AckExpiry::At(time) => until_in_utc(time),
        AckExpiry::Never => "until it is resolved".to_owned(),
    }
}

/// Returns an incident's line in a list. Its text comes last, because a long line is cut.
fn describe_listed(incident: &Incident, details: &IncidentDetails, me: &str) -> String {
    let Incident { id, room, is_acknowledged, account, text, .. } = incident;
    let state = match (is_acknowledged, details.ack_expiry) {
        (true, Some(expiry)) => format!("acknowledged by {account} {}", describe_expiry(expiry)),
        (true, None) => format!("acknowledged by {account}"),
        (false, _) if account.is_empty() => "triggered".to_owned(),
        (false, _) => format!("triggered, paged {account}"),
    };
    let result = details.last_page.as_ref().map(|result| format!(" ({})", result.describe(me))).unwrap_or_default();
    let severity = if details.severity.is_empty() { String::new() } else { format!(" [{}]", details.severity) };
    format!("incident {id}{severity} in {room}, {state}{result}: {}", text.replace(LINE_BREAK, " / "))
}

impl Dialog {
    /// Shows an event of an incident, or a change of a room's schedule.
    pub(super) async fn on_paging_event(&mut self, event: &ChatEvent) {
        let ChatEvent { chat, time, what, by, value } = event;
        if self.is_unknown_room(chat) {
            let _ = Box::pin(self.find_room(chat, false)).await;
        }
        if let Some(result) = event.page_result() {
            self.send_page_result(chat, *time, &result);
            return;
        }
        self.send_paging_notice(chat, *time, &describe(what, by, value, &self.me));
        if let Some(id) = event.incident() {
            self.note_shown_event(chat, what, id);
        }
        if let Some(id) = event.incident().filter(|_| what == "acknowledged") {
            let is_first = self.last_acknowledged.replace(*time) != Some(*time);
            // While a reply is awaited, a backlog of events can overflow the queue, and one of them may be a page.
            let has_backlog = self.exchange.borrow().pushes.len() > LOOKUP_BACKLOG_MAX;
            if is_first && !has_backlog {
                Box::pin(self.show_ack_expiry(id, *time)).await;
            }
        }
    }

    pub(super) fn send_page_result(&mut self, room: &str, time: Millis, result: &PageResult) {
        self.shown_incidents.add(result.incident, room, self.now());
        self.send_paging_notice(room, time, &format!("incident {}: {}", result.incident, result.describe(&self.me)));
    }

    fn note_shown_event(&mut self, room: &str, what: &str, id: MessageId) {
        match what {
            "acknowledged" | "resolved" => self.shown_incidents.remove(id),
            _ => self.shown_incidents.add(id, room, self.now()),
        }
    }

    pub(super) async fn show_listed(&mut self, target: &str, incident: &Incident, details: &IncidentDetails) {
        self.wait_for_room().await;
        self.send_paging_notice(target, self.date(), &describe_listed(incident, details, &self.me));
        if !incident.is_acknowledged {
            self.shown_incidents.add(incident.id, &incident.room, self.now());
        }
    }

    /// Says how long an incident stays acknowledged, if it still is.
    pub(super) async fn show_ack_expiry(&mut self, id: MessageId, time: Millis) {
        let Ok(reply) = self.ask(format!("incidents|{id}|details")).await else { return };
        if let Some((incident, IncidentDetails { ack_expiry: Some(expiry), .. })) =
            reply.incidents_with_details().next()
        {
            let text = format!("incident {id} stays acknowledged {}", describe_expiry(expiry));
            self.send_paging_notice(&incident.room, time, &text);
        }
    }

    /// Handles `INCIDENTS`, which lists the unresolved incidents of the room `typed`, or of all rooms if that is empty.
    pub(super) async fn list_incidents(&mut self, typed: &str) {
        if let Err(last) = self.try_list_incidents(typed).await {
            self.refuse_paging("INCIDENTS", typed, &last);
        }
    }

    async fn try_list_incidents(&mut self, typed: &str) -> ReplyResult<()> {
        let room = if typed.is_empty() { String::new() } else { room_name(typed)?.to_string() };
        let reply = self.ask(format!("incidents|{room}|details")).await?;
        let mut shown = 0_u64;
        for (incident, details) in reply.incidents_with_details() {
            self.show_listed(&room, &incident, &details).await;
            shown += 1;
        }
        let all = match reply.final_line.ok_line() {
            Some(OkLine::Incidents { count }) => count,
            _ => shown,
        };
        let summary = match all {
            1 => "1 unresolved incident".to_owned(),
            all if all > shown => format!("{all} unresolved incidents; the list ends after the oldest {shown}"),
            all => format!("{all} unresolved incidents"),
        };
        self.wait_for_room().await;
        self.send_paging_notice(&room, self.date(), &summary);
        Ok(())
    }

    /// Returns whether the user is known to be in the on-call order of the room `typed`, or to have an override there.
    pub(super) async fn is_in_schedule(&mut self, typed: &str) -> bool {
        let Ok(room) = room_name(typed) else { return false };
        let Ok(reply) = self.ask(format!("oncall|{room}")).await else { return false };
        reply.data_lines().any(|line| match line {
            DataLine::OnCall { name, .. } | DataLine::Override { name, .. } => name == self.me,
            _ => false,
        })
    }

    /// Warns a user who has left a room in whose schedule they are, perhaps just by closing its window.
    pub(super) fn warn_about_leaving(&mut self, room: &str) {
        let text = format!(
            "{}: you are in the on-call schedule of {room}, but have left the room on all your devices; it will not page you until you \
             join it again",
            self.me
        );
        self.send_paging_notice(room, self.date(), &text);
    }

    /// Writes a notice to a room, or to the user if the client does not know the room.
    pub(super) fn send_paging_notice(&mut self, room: &str, time: Millis, text: &str) {
        let target = if self.rooms.contains_key(room) { room } else { &self.me };
        self.out.line(Author::at("", time), &["NOTICE", target], Some(text));
    }

    /// Confirms the user's own change with the notice that the other members get.
    pub(super) fn confirm(&mut self, room: &str, time: Millis, what: &str, id: MessageId) {
        self.note_shown_event(room, what, id);
        self.send_paging_notice(room, time, &describe(what, &self.me, &id.to_string(), &self.me));
    }

    /// Handles `PAGE`, which triggers an incident. Its message is always echoed, because a client does not display a raw command.
    pub(super) async fn page(&mut self, typed: &str, text: &str) {
        let text = without_colours(text);
        if text.is_empty() {
            self.out.numeric(ERR_NOTEXTTOSEND, &[], "No text to send");
            return;
        }
        let paged = async {
            let room = room_name(typed)?;
            let last = self.change(format!("trigger|{room}|||{text}")).await?.final_line;
            last.triggered().map(|triggered| (room, triggered)).ok_or(last)
        };
        match paged.await {
            Ok((room, triggered)) => {
                let (id, time) = (triggered.id, triggered.time);
                self.confirm(room.as_str(), time, "triggered", id);
                let message = Message { id, from: self.me.clone(), to: room.to_string(), time, text };
                self.show(&message, &MessageMetadata::default()).await;
                self.note_own_id(id);
                self.record_interaction(room.as_str(), id);
            }
            Err(last) => self.refuse_paging("PAGE", typed, &last),
        }
    }

    /// Handles `ACK #room`, which acknowledges the triggered incidents that the user has seen.
    pub(super) async fn acknowledge_room(&mut self, typed: &str) {
        if let Err(last) = self.try_acknowledge_room(typed).await {
            self.refuse_paging("ACK", typed, &last);
        }
    }

    /// Handles `ACK` or `RESOLVE` with the id of an incident.
    pub(super) async fn change_incident(&mut self, command: &str, typed: &str) {
        if let Err(last) = self.try_change_incident(command, typed).await {
            self.refuse_paging(command, typed, &last);
        }
    }

    async fn try_change_incident(&mut self, command: &str, typed: &str) -> ReplyResult<()> {
        let (request, what, usage) = match command {
            "ACK" => ("acknowledge", "acknowledged", "name a room or the id of an incident: ACK #ops, or ACK 52"),
            _ => ("resolve", "resolved", "name the id of an incident: RESOLVE 52"),
        };
        let id = message_id(typed).ok_or_else(|| FinalLine::new(Refusal::new(ErrCode::BadRequest, usage)))?;
        // The reply to the change does not name the room. If the list is truncated before the incident, the notice goes to the user.
        let listed = self.ask("incidents").await?.incidents().find(|incident| incident.id == id);
        let room = listed.map(|incident| incident.room).unwrap_or_default();
        let last = self.change(format!("{request}|{id}")).await?.final_line;
        match last.incidents_matched().ok_or(last)? {
            0 => self.send_paging_notice(&room, self.date(), &format!("incident {id} is already resolved")),
            _ => {
                self.confirm(&room, self.date(), what, id);
                if command == "ACK" {
                    self.show_ack_expiry(id, self.date()).await;
                }
            }
        }
        Ok(())
    }

    /// Refuses one of these commands. `typed` is its room or its id, as the client wrote it.
    pub(super) fn refuse_paging(&mut self, command: &str, typed: &str, last: &FinalLine) {
        let text = match code(last) {
            Some(ErrCode::NoSuchMessage) => format!("there is no incident {typed}"),
            Some(ErrCode::NotAMember) if !typed.starts_with('#') => {
                format!("you are not in the room of incident {typed}")
            }
            Some(ErrCode::Forbidden) if command == "MAINTENANCE" => refusal_text(last),
            // The numeric for this code would say that the user is in too many rooms.
            Some(ErrCode::TooMany) => refusal_text(last),
            _ => {
                self.refuse(command, typed, "", last);
                return;
            }
        };
        self.out.numeric(ERR_UNKNOWNERROR, &[command], &text);
    }
}
