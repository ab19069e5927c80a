//! The pages of people who are no members, and what `@pager` tells them.

use super::calendar::HOUR;
use super::incidents::Incident;
use super::roster::Roster;
use super::{Applying, Expected, Model, NEVER, OrRefused};

const CALLS_PER_HOUR_MAX: usize = 10;

/// An incident that a caller has opened.
pub struct Call {
    time: u64,
    is_answered: bool,
    /// Whether the caller knows that nobody was reached yet.
    is_told: bool,
}

impl Model {
    pub(super) fn set_callers(&mut self, entry: Applying, me: u64, room: u64, takes_callers: bool) -> Expected {
        if takes_callers == self.paging.roster(room).takes_callers {
            return Expected::RoomSet;
        }
        self.review_access(entry, room);
        let who =
            if takes_callers { "anyone page this room, and see who is on call" } else { "only members page this room" };
        self.tell_of_change(entry, room, format!("{} let {who}.", self.name_of(me)));
        self.store_roster(entry, room, Roster { takes_callers, ..self.paging.roster(room).clone() })
    }

    /// Returns the room and the text if the arguments of a `trigger` make it a call.
    pub(super) fn room_called<'a>(&self, me: u64, args: &'a str) -> Option<(u64, &'a str)> {
        let [name, "", "", _mentions, text] = args.split('|').collect::<Vec<_>>()[..] else { return None };
        let room = self.rooms.living(name)?;
        let is_call = self.paging.roster(room).takes_callers && !self.rooms.is_member(me, name) && !self.is_program(me);
        is_call.then_some((room, text))
    }

    /// No world has enough callers to reach the limits of a room.
    pub(super) fn call(&mut self, entry: Applying, me: u64, room: u64, text: &str) -> OrRefused<Expected> {
        let recent = self.paging.recent_calls.entry(me).or_default();
        let mut kept = Vec::from_iter(recent.iter().copied().filter(|time| time.abs_diff(entry.time) < HOUR));
        if kept.len() >= CALLS_PER_HOUR_MAX {
            return Err("TOO_MANY");
        }
        kept.push(entry.time);
        *recent = kept;
        self.paging.calls.insert(entry.id, Call { time: entry.time, is_answered: false, is_told: false });
        self.open_incident(entry, Incident { room, sender: me, ..Incident::default() }, text);
        self.count("calls");
        Ok(Expected::Triggered(entry.id, "new"))
    }

    pub(super) fn report_answer(&mut self, id: u64, news: &str) {
        if let Some(call) = self.paging.calls.get_mut(&id).filter(|call| !call.is_answered) {
            call.is_answered = true;
            self.tell_caller(id, news);
        }
    }

    /// Tells the caller that nobody was reached, if the call has lasted for `patience` milliseconds.
    pub(super) fn report_unreached(&mut self, entry: Applying, id: u64, patience: u64) {
        let Some(call) = self.paging.calls.get_mut(&id) else { return };
        if !call.is_answered && !call.is_told && call.time.abs_diff(entry.time) >= patience {
            call.is_told = true;
            self.tell_caller(id, "nobody was reached yet. You get a message when somebody answers");
        }
    }

    pub(super) fn report_held_calls(&mut self, entry: Applying) {
        for id in Vec::from_iter(self.paging.calls.keys().copied()) {
            let incident = &self.paging.incidents[&id];
            if incident.resolved == NEVER && self.is_hold_for(incident) {
                self.report_unreached(entry, id, 0);
            }
        }
    }

    fn tell_caller(&mut self, id: u64, news: &str) {
        let Incident { room, sender, .. } = self.paging.incidents[&id];
        self.tell_person(sender, format!("Your page {id} to {}: {news}.", self.rooms.name(room)));
    }
}
