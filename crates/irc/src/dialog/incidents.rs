//! On-call paging: the commands `PAGE`, `ACK` and `RESOLVE`, and a `NOTICE` from the server for each event.
//!
//! A replica sends no event to the connection that caused it, so the gateway writes the same notice itself as the confirmation. Replayed
//! history has no notices: there, an incident is a plain message.

use chat::{ErrCode, MessageId, Millis, Refusal};
use plainsong_client::{ChatEvent, FinalLine, Incident, Message};

use super::messages::message_id;
use super::render::MessageMetadata;
use super::{Dialog, ReplyResult, code, refusal_text, room_name};
use crate::numerics::*;
use crate::text::without_colours;
use crate::writer::Author;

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

impl Dialog {
    /// Sends the IRC client a `NOTICE` about an on-call event: a change to an incident, or to a room's on-call
    /// schedule.
    pub(super) async fn on_paging_event(&mut self, ChatEvent { chat, time, what, by, value }: &ChatEvent) {
        if self.is_unknown_room(chat) {
            let _ = Box::pin(self.find_room(chat, false)).await;
        }
        self.send_paging_notice(chat, *time, &describe(what, by, value, &self.me));
    }

    /// Writes a notice to a room, or to the user if the client does not know the room.
    fn send_paging_notice(&mut self, room: &str, time: Millis, text: &str) {
        let target = if self.rooms.contains_key(room) { room } else { &self.me };
        self.out.line(Author::at("", time), &["NOTICE", target], Some(text));
    }

    /// Confirms the user's own change with the notice that the other members get.
    fn confirm(&mut self, room: &str, time: Millis, what: &str, id: MessageId) {
        self.send_paging_notice(room, time, &describe(what, &self.me, &id.to_string(), &self.me));
    }

    /// Handles `PAGE`, which triggers an on-call incident in the room `typed`. The incident's message is always echoed,
    /// because a client does not display a raw command.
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

    /// Handles `ACK #room`, which acknowledges the room's triggered incidents.
    pub(super) async fn acknowledge_room(&mut self, typed: &str) {
        if let Err(last) = self.try_acknowledge_room(typed).await {
            self.refuse_paging("ACK", typed, &last);
        }
    }

    async fn try_acknowledge_room(&mut self, typed: &str) -> ReplyResult<()> {
        let room = room_name(typed)?;
        // The reply to `acknowledge` has only a count, so the ids come from a list.
        let triggered = |incident: Incident| (!incident.is_acknowledged).then_some(incident.id);
        let ids: Vec<MessageId> =
            self.ask(format!("incidents|{room}")).await?.incidents().filter_map(triggered).collect();
        let last = self.change(format!("acknowledge|{room}")).await?.final_line;
        let count = last.incidents_matched().ok_or(last)?;
        if count == 0 {
            self.send_paging_notice(room.as_str(), self.date(), &format!("no incident in {room} is triggered"));
        } else if count == ids.len() as u64 {
            for id in ids {
                self.wait_for_room().await;
                self.confirm(room.as_str(), self.date(), "acknowledged", id);
            }
        } else {
            // The list was truncated, or has changed since.
            let text = format!("{} acknowledged {count} incident{}", self.me, if count == 1 { "" } else { "s" });
            self.send_paging_notice(room.as_str(), self.date(), &text);
        }
        Ok(())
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
            _ => self.confirm(&room, self.date(), what, id),
        }
        Ok(())
    }

    /// Refuses one of the three commands. `typed` is its room or its id, as the client wrote it.
    fn refuse_paging(&mut self, command: &str, typed: &str, last: &FinalLine) {
        let text = match code(last) {
            Some(ErrCode::NoSuchMessage) => format!("there is no incident {typed}"),
            Some(ErrCode::NotAMember) if !typed.starts_with('#') => {
                format!("you are not in the room of incident {typed}")
            }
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
