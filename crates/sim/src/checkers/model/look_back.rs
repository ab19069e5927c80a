//! The timelines of incidents, and the list of resolved ones.

use super::calendar::{format_time, parse_time};
use super::{Incident, Model, OrRefused, number};

/// The number of an incident's newest events that stay with its message, besides the first.
pub const KEPT_EVENTS: usize = 20;
/// Of the other events, this many are archived, and then only acknowledgements.
const ARCHIVED_OF_ANY_KIND: usize = 100;
/// The number of resolved incidents in one reply.
const LISTED_MAX: usize = 500;

pub struct Event<'a> {
    /// The id of its entry.
    pub at: u64,
    what: &'a str,
    name: &'a str,
    /// A page's `result|reason`.
    result: &'a str,
}

impl Model {
    pub(super) fn timeline(&self, incident: u64, now: u64) -> Vec<Event<'_>> {
        let id = incident.to_string();
        let mut events: Vec<Event> = Vec::new();
        for (at, event) in self.paging.events_between(incident, now).filter(|(_, event)| event.contains(&id)) {
            let fields: Vec<&str> = event.splitn(4, '|').collect();
            if fields.get(2) == Some(&id.as_str()) {
                let page = events.pop_if(|last| fields[0] == "page_result" && last.at == *at && last.what == "paged");
                let what = page.map_or(fields[0], |page| page.what);
                events.push(Event { at: *at, what, name: fields[1], result: fields.get(3).unwrap_or(&"|") });
            }
        }
        // An entry can log the late result of one step together with the next step.
        events.sort_by_key(|event| (event.at, event.what != "paged"));
        events
    }

    fn summarize(&self, incident: &Incident, now: u64) -> String {
        let id = incident.id;
        let events = self.timeline(id, now);
        let first = |what| match events.iter().find(|event| event.what == what) {
            Some(event) => format!("{}|{}", format_time(self.time_of(event.at)), event.name),
            None => "|".to_owned(),
        };
        let severity = incident.severity.at(now);
        let rank = ["", "info", "warning", "error", "critical"].iter().position(|word| *word == severity).unwrap_or(0);
        let room = self.rooms.name(incident.room);
        let triggered = format_time(self.time_of(id));
        format!(
            "incident_summary|{id}|{room}|{severity}|{rank}|{triggered}|{}|{}|+|+",
            first("acknowledged"),
            first("resolved")
        )
    }

    pub(super) fn list_resolved(&self, me: u64, [room, from, until]: [&str; 3], now: u64) -> OrRefused<Vec<String>> {
        let room = self.room_of_member_at(me, room, now)?;
        let (until, last) = until.split_once(',').unwrap_or((until, "0"));
        let period = (parse_time(from), 0)..(parse_time(until), number(last));
        let position = |incident: &&Incident| (self.time_of(incident.id), incident.id);
        let mut found = Vec::from_iter(self.paging.incidents(room));
        found.retain(|one| {
            one.resolved <= now && self.rooms.had_message(one.id, now) && period.contains(&position(one))
        });
        found.sort_by_key(position);
        let older = found.drain(..found.len().saturating_sub(LISTED_MAX)).count();
        let next =
            found.first().filter(|_| older > 0).map(position).map(|(time, id)| format!("{},{id}", format_time(time)));
        let lines = found.iter().rev().map(|incident| self.summarize(incident, now));
        Ok(lines.chain([format!("ok|incidents|resolved|{}|{}", found.len(), next.unwrap_or_default())]).collect())
    }

    /// Returns `None` for an alert that may be snoozed, whose card has a further line.
    pub(super) fn list_card(&self, me: u64, id: u64, now: u64) -> Option<Vec<String>> {
        let is_visible = |one: &&Incident| {
            self.rooms.had_message(id, now) && self.room_of_member_at(me, self.rooms.name(one.room), now).is_ok()
        };
        let Some(incident) = self.paging.incident(id).filter(is_visible) else {
            return Some(vec!["ok|incidents|0".to_owned()]);
        };
        let (room, from, time) =
            (self.rooms.name(incident.room), self.name_of(incident.sender), format_time(self.time_of(id)));
        let lines = [&format!("card|{id}|{room}|{from}|{time}|*|*|1|*"), "alert|firing||*|+", "ok|incidents|1"];
        incident.alert.is_none().then(|| lines.map(str::to_owned).into())
    }

    pub(super) fn list_timeline(&self, me: u64, id: u64, now: u64) -> OrRefused<Vec<String>> {
        let incident = self.paging.incident(id).filter(|_| self.rooms.had_message(id, now)).ok_or("NO_SUCH_MESSAGE")?;
        self.room_of_member_at(me, self.rooms.name(incident.room), now)?;
        let events = self.timeline(id, now);
        let mut lines = vec![self.summarize(incident, now)];
        for (position, Event { at, what, name, result }) in events.iter().enumerate() {
            if position <= ARCHIVED_OF_ANY_KIND || position + KEPT_EVENTS >= events.len() || *what == "acknowledged" {
                lines.push(format!("incident_event|{}|{what}|{name}|{result}", format_time(self.time_of(*at))));
            }
        }
        let count = lines.len() - 1;
        lines.push(format!("ok|incidents|timeline|{count}|{}|complete", events.len() - count));
        Ok(lines)
    }
}
