//! `/review`, `/timeline`, and the alerts that `/hours warnings` lets wait, which each need several requests.

use std::time::Instant;

use chat::pager::TimeSpan;
use chat::{MessageId, Millis, Name, OkLine};
use jiff::civil::Date;
use plainsong_client::{Message, Reply};
use plainsong_command::escape::escape_for_terminal;

use super::{Console, PendingRequest};
use crate::client::look_back::{Review, WaitingAlerts, describe_timeline};
use crate::client::render::refusal;
use crate::client::rooms::is_room;

const COUNTED_MAX: usize = 20_000;
const REPLIES_MAX: usize = 200;
const DAY_MILLIS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum LookBackRequest {
    /// A page of resolved incidents. `request` lacks the end of the period.
    Review {
        request: String,
        review: Box<Review>,
    },
    /// The unresolved incidents of a room, and then each page of the resolved ones. `request` lacks the end of the period.
    Waiting {
        request: String,
        until: Millis,
        alerts: WaitingAlerts,
    },
    Timeline(MessageId),
    /// The replies for this timeline.
    Replies(Box<Reply>),
}

impl Console {
    pub(super) fn review(&mut self, rest: &str, now: Instant) {
        let (rooms, period): (Vec<_>, Vec<_>) = rest.split_whitespace().partition(|word| is_room(word));
        let Some(room) = rooms.first().copied().or(self.to.as_deref().filter(|chat| is_room(chat))) else {
            return self.print_notice("open a room first with /to #ROOM, or name one: /review #ROOM");
        };
        let (Ok(room), Some((from, until)), ..=1) = (Name::fold_room(room), self.parse_period(&period), rooms.len())
        else {
            return self.print_notice(
                "usage: /review for the last 7 days, /review #ROOM 30d, or /review 2027-01-04 2027-01-10",
            );
        };
        let request = format!("incidents|{room}|resolved|{from}");
        self.look_back(format!("{request}|{until}"), LookBackRequest::Review { request, review: Box::default() }, now);
    }

    /// Lists the alerts of the last 30 days that paging hours would have held as warnings.
    pub(super) fn list_waiting_alerts(&mut self, room: &str, now: Instant) {
        let Some((from, until)) = self.parse_period(&["30d"]) else { return };
        let request = format!("incidents|{room}|resolved|{from}");
        let purpose = LookBackRequest::Waiting { request, until, alerts: WaitingAlerts::default() };
        self.look_back(format!("incidents|{room}|details"), purpose, now);
    }

    /// Parses a duration that ends now, one day, or the first and the last day.
    fn parse_period(&self, words: &[&str]) -> Option<(Millis, Millis)> {
        let now = u64::try_from(self.wall_clock.as_millisecond()).ok()?;
        let (first, last) = match *words {
            [] => ("7d", None),
            [first] => (first, None),
            [first, last] => (first, Some(last)),
            _ => return None,
        };
        if let (Some(duration), None) = (TimeSpan::parse_typed(first), last) {
            // The cluster's clock may be ahead of this one.
            return Some((Millis(now.saturating_sub(duration.millis())), Millis(now + DAY_MILLIS)));
        }
        let zone = self.formatter.local_time(self.wall_clock).time_zone().clone();
        let start = |day: Date| u64::try_from(zone.to_timestamp(day.into()).ok()?.as_millisecond()).ok().map(Millis);
        start(first.parse().ok()?)
            .zip(start(last.unwrap_or(first).parse::<Date>().ok()?.tomorrow().ok()?))
            .filter(|(from, until)| from < until)
    }

    pub(super) fn show_timeline(&mut self, rest: &str, now: Instant) {
        match rest.trim().trim_start_matches('#').parse().map(MessageId) {
            Ok(id) => self.look_back(format!("incidents|{id}|timeline"), LookBackRequest::Timeline(id), now),
            Err(_) => self.print_notice("usage: /timeline ID; /incidents and /review list the ids"),
        }
    }

    fn look_back(&mut self, line: String, request: LookBackRequest, now: Instant) {
        self.submit_as(line, PendingRequest::LookBack(request), now);
    }

    pub(super) fn on_look_back_reply(&mut self, request: LookBackRequest, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        match (request, last.ok_line()) {
            (LookBackRequest::Review { request, mut review }, Some(OkLine::ResolvedIncidents { next, .. })) => {
                review.add(reply, &self.formatter);
                if let Some(next) = next.filter(|_| review.count() < COUNTED_MAX) {
                    return self.look_back(
                        format!("{request}|{next}"),
                        LookBackRequest::Review { request, review },
                        now,
                    );
                }
                self.print_escaped(&review.into_lines());
                if next.is_some() {
                    self.print_alert("older incidents were not counted; choose a shorter period");
                }
            }
            (LookBackRequest::Waiting { request, until, mut alerts }, Some(done)) => {
                alerts.add(reply);
                let next = if let OkLine::ResolvedIncidents { next, .. } = done {
                    next.map(str::to_owned)
                } else {
                    Some(until.to_string())
                };
                if let Some(next) = next.as_ref().filter(|_| alerts.read < COUNTED_MAX) {
                    let line = format!("{request}|{next}");
                    return self.look_back(line, LookBackRequest::Waiting { request, until, alerts }, now);
                }
                self.print_escaped(&alerts.into_lines(next.is_some()));
            }
            (LookBackRequest::Timeline(id), Some(_)) => {
                self.look_back(
                    format!("thread|{id}|>{id}|{REPLIES_MAX}"),
                    LookBackRequest::Replies(Box::new(reply.clone())),
                    now,
                );
            }
            (LookBackRequest::Replies(timeline), Some(OkLine::Thread { next, .. })) => {
                let replies = Vec::from_iter(reply.data.iter().filter_map(|line| Message::parse(line)));
                self.print_escaped(&describe_timeline(&timeline, &replies, &self.formatter));
                if next.is_some() {
                    self.print_notice(&format!("only the first {REPLIES_MAX} replies are shown"));
                }
            }
            _ => self.print_notice(&format!("error: {}", refusal(last))),
        }
    }

    fn print_escaped(&mut self, lines: &[String]) {
        for line in lines {
            self.screen.print(&escape_for_terminal(line));
        }
    }
}
