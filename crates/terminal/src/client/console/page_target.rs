//! Asks before `/page` addresses all members of a room, because the person on call is usually in another one, and before it
//! takes a word such as `#4711` for a part of the text.

use std::time::Instant;

use chat::{DataLine, ErrCode, Name};
use jiff::{SignedDuration, Timestamp};
use plainsong_client::{Reply, Verdict};
use plainsong_server::text::one_line;

use super::oncall::{OnCallRequest, leading_room};
use super::{Console, OpenPrompt, PendingRequest};
use crate::client::oncall::is_for_caller;

/// The number of other rooms that are asked who is on call.
const OTHER_ROOMS_MAX: usize = 100;

/// A page is not sent if its lookups have taken longer than this.
const LOOKUP_MAX: SignedDuration = SignedDuration::from_mins(15);

/// A page that waits to learn where somebody is on call.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct UnsentPage {
    room: String,
    text: String,
    typed_at: Timestamp,
    /// The room whose schedule is awaited, and those to ask next.
    asked: String,
    unasked: Vec<String>,
    /// The other rooms in which somebody is on call, with that person.
    offers: Vec<(String, String)>,
}

impl UnsentPage {
    pub(super) fn prompt(&self) -> String {
        let offers = if self.offers.is_empty() { "" } else { "a number, " };
        format!("Page? [{offers}y for everyone in {}, Enter to cancel] ", self.room)
    }
}

impl Console {
    /// Finds out whether the first word of `typed`, which is none of the user's rooms, is a room at all.
    pub(super) fn check_page_room(&mut self, open: String, typed: &str, now: Instant) {
        match leading_room(typed).and_then(|word| Name::fold_room(word).ok()) {
            Some(room) if self.outages.has_no_reported_outage() => {
                self.submit_as(
                    format!("oncall|{room}"),
                    PendingRequest::PageRoom { open, typed: typed.to_owned(), typed_at: self.wall_clock },
                    now,
                );
            }
            _ => self.ask_to_page_here(open, typed),
        }
    }

    fn is_page_late(&self, typed_at: Timestamp) -> bool {
        self.wall_clock.duration_since(typed_at) > LOOKUP_MAX
    }

    fn report_late_page(&mut self, typed: &str) {
        self.print_alert(&format!("not sent, because it has waited for more than 15 minutes: /page {typed}"));
    }

    pub(super) fn on_page_room(&mut self, open: String, typed: &str, typed_at: Timestamp, reply: &Reply, now: Instant) {
        if self.is_page_late(typed_at) {
            return self.report_late_page(typed);
        }
        let room = leading_room(typed).unwrap_or_default();
        match reply.final_line.verdict() {
            Verdict::Ok => self.run_oncall_command_in(None, "/page", typed, now),
            Verdict::Err(Some(ErrCode::NotAMember)) => {
                self.print_alert(&format!("nobody was paged: you are not a member of {room}"));
            }
            _ => self.ask_to_page_here(open, typed),
        }
    }

    fn ask_to_page_here(&mut self, room: String, typed: &str) {
        if self.question.is_some() {
            return self.print_alert(&format!("not sent, because another question is open: /page {typed}"));
        }
        let word = leading_room(typed).unwrap_or_default();
        self.print_alert(&format!("{word} is none of your rooms, so it would be a part of the text"));
        self.interrupted_line = self.editor.take();
        self.question = Some(OpenPrompt::PageHere { room, text: one_line(typed) });
    }

    /// Pages whoever is on call in a room. During an outage it does not ask, because the user may be gone when the answer comes.
    pub(super) fn page_room(&mut self, room: String, text: String, now: Instant) {
        if !self.outages.has_no_reported_outage() {
            self.send_page(room, text, now);
            return self.print_notice("not sent yet: waiting for a connection");
        }
        let unasked =
            self.chats.rooms().filter(|other| *other != room).take(OTHER_ROOMS_MAX).map(str::to_owned).collect();
        let typed_at = self.wall_clock;
        self.ask_who_is_on_call(
            UnsentPage { asked: room.clone(), room, text, typed_at, unasked, offers: Vec::new() },
            now,
        );
    }

    fn ask_who_is_on_call(&mut self, page: UnsentPage, now: Instant) {
        self.submit_as(format!("oncall|{}", page.asked), PendingRequest::PageTarget(page), now);
    }

    fn send_page(&mut self, room: String, text: String, now: Instant) {
        let request = format!("trigger|{room}|||{text}");
        self.submit_as(request, PendingRequest::OnCall(OnCallRequest::Page { room, account: None, text }), now);
    }

    /// Sends the pages that are still waiting, because the user quits.
    pub(super) fn send_unsent_pages(&mut self, now: Instant) {
        let mut pages = Vec::new();
        for (request, _) in &mut self.pending_requests {
            if let PendingRequest::PageTarget(page) = request {
                pages.push(std::mem::take(page));
                *request = PendingRequest::Mark;
            }
        }
        for UnsentPage { room, text, .. } in pages {
            self.send_page(room, text, now);
        }
    }

    pub(super) fn on_page_target(&mut self, mut page: UnsentPage, reply: &Reply, now: Instant) {
        if self.is_page_late(page.typed_at) {
            return self.report_late_page(&page.text);
        }
        let on_call = reply
            .data_lines()
            .find_map(|line| if let DataLine::OnCall { name, .. } = line { Some(name) } else { None });
        if page.asked == page.room && is_for_caller(reply) {
            let request = format!("trigger|{}|||{}", page.room, page.text);
            return self.submit_as(request, PendingRequest::OnCall(OnCallRequest::Call(page.room)), now);
        }
        if page.asked == page.room && (on_call.is_some() || reply.final_line.verdict() != Verdict::Ok) {
            return self.send_page(page.room, page.text, now);
        }
        page.offers.splice(..0, on_call.map(|name| (page.asked.clone(), name.to_owned())));
        if let Some(asked) = page.unasked.pop() {
            return self.ask_who_is_on_call(UnsentPage { asked, ..page }, now);
        }
        self.print_alert(&format!(
            "nobody is on call in {}, so a page there goes to all members, and may ring no phone",
            page.room
        ));
        if self.question.is_some() {
            return self.print_alert(&format!("not sent, because another question is open: /page {}", page.text));
        }
        for (number, (room, name)) in (1..).zip(&page.offers) {
            self.print_alert(&format!("  {number}  {room}: {name} is on call"));
        }
        self.interrupted_line = self.editor.take();
        self.question = Some(OpenPrompt::PageTarget(page));
    }

    pub(super) fn answer_page_target(&mut self, page: UnsentPage, answer: &str, now: Instant) {
        let answer = answer.trim().to_lowercase();
        let offer =
            (1..).zip(&page.offers).find(|(number, (room, _))| answer.parse() == Ok(*number) || answer == *room);
        match (answer.as_str(), offer) {
            (_, Some((_, (room, _)))) => self.send_page(room.clone(), page.text, now),
            ("y" | "yes", _) => self.send_page(page.room, page.text, now),
            ("" | "n" | "no", _) => self.print_alert("nobody was paged"),
            _ => self.question = Some(OpenPrompt::PageTarget(page)),
        }
    }
}
