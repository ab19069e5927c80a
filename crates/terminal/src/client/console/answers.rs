//! `/ack` and `/resolve` for several incidents: those with the given ids, or those of a room that the user has seen.
//!
//! An incident counts as *seen* if it was on the screen before the user began to type the command.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::limits::{INCIDENT_IDS_MAX, INCIDENTS_MAX};
use chat::{ErrCode, MessageId};
use plainsong_client::{Reply, Verdict};

use super::oncall::OnCallRequest;
use super::{Console, PendingRequest};
use crate::client::oncall::describe_incident;
use crate::client::render::{counted, refusal};

const SHOWN_MAX: usize = 10 * INCIDENTS_MAX;

/// The incidents that have been on the screen.
#[derive(Debug, Default)]
pub(super) struct ShownIncidents {
    /// For each incident, the value of `lines_begun` when it was first shown.
    shown: BTreeMap<MessageId, u64>,
    lines_begun: u64,
}

impl ShownIncidents {
    pub(super) fn add(&mut self, id: MessageId) {
        if self.shown.len() >= SHOWN_MAX && !self.shown.contains_key(&id) {
            let earliest = self.shown.values().min().copied();
            self.shown.retain(|_, at| Some(*at) != earliest);
        }
        self.shown.entry(id).or_insert(self.lines_begun);
    }

    pub(super) fn begin_line(&mut self) {
        self.lines_begun += 1;
    }

    pub(super) fn seen(&self) -> BTreeSet<MessageId> {
        self.shown.iter().filter(|(_, at)| **at < self.lines_begun).map(|(id, _)| *id).collect()
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Acknowledges for this duration, or else for the room's default.
    Acknowledge(Option<String>),
    Resolve,
}

/// An action on several incidents. Its requests are sent one at a time, so that no rate limit refuses them.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Batch {
    action: Action,
    /// The room, if the command has named no ids.
    room: Option<String>,
    waiting: Vec<MessageId>,
    ids_per_request: usize,
    matched: u64,
}

impl Batch {
    pub(super) fn new(action: Action, ids: Vec<MessageId>) -> Self {
        Self { action, room: None, waiting: ids, ids_per_request: INCIDENT_IDS_MAX, matched: 0 }
    }

    pub(super) fn request(&self) -> String {
        let ids = Vec::from_iter(self.waiting.iter().take(self.ids_per_request).map(ToString::to_string)).join(",");
        match &self.action {
            Action::Acknowledge(None) => format!("acknowledge|{ids}"),
            Action::Acknowledge(Some(duration)) => format!("acknowledge|{ids}|{duration}"),
            Action::Resolve => format!("resolve|{ids}"),
        }
    }

    fn describe(&self) -> String {
        let what = if self.action == Action::Resolve { "resolved" } else { "acknowledged" };
        let place = self.room.as_ref().map(|room| format!(" in {room}")).unwrap_or_default();
        format!("you {what} {}{place}", counted(self.matched, "incident"))
    }
}

impl Console {
    /// Acts on the `seen` incidents in a room's `list`, and shows the others.
    pub(super) fn act_on_seen(
        &mut self,
        action: Action,
        room: String,
        seen: &BTreeSet<MessageId>,
        list: &Reply,
        now: Instant,
    ) {
        let (chosen, unseen): (Vec<_>, Vec<_>) = list
            .incidents()
            .filter(|incident| action == Action::Resolve || !incident.is_acknowledged)
            .partition(|incident| seen.contains(&incident.id));
        for incident in &unseen {
            self.shown_incidents.add(incident.id);
            self.print_alert(&describe_incident(incident, ""));
        }
        if !unseen.is_empty() {
            let count = counted(unseen.len() as u64, "incident");
            self.print_alert(&format!(
                "left out {count} that you had not seen; repeat the command to include the above"
            ));
        } else if chosen.is_empty() {
            let state = if action == Action::Resolve { "unresolved" } else { "triggered" };
            self.print_notice(&format!("no incident in {room} is {state}; /incidents lists those of all your rooms"));
        }
        if !chosen.is_empty() {
            let ids = chosen.iter().map(|incident| incident.id).collect();
            self.continue_batch(Batch { room: Some(room), ..Batch::new(action, ids) }, now);
        }
    }

    pub(super) fn on_batch_reply(&mut self, mut batch: Batch, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        let sent = batch.waiting.len().min(batch.ids_per_request);
        match last.verdict() {
            Verdict::Ok | Verdict::Err(Some(ErrCode::NoSuchMessage | ErrCode::NotAMember)) => {
                batch.matched += last.incidents_matched().unwrap_or(0);
                for id in batch.waiting.drain(..sent).filter(|_| batch.action != Action::Resolve) {
                    self.wanted_expiries.add_incident(id);
                }
            }
            Verdict::Err(Some(ErrCode::TooLong)) if sent > 1 => batch.ids_per_request = 1,
            _ => return self.print_notice(&format!("error: {}; {}", refusal(last), batch.describe())),
        }
        self.continue_batch(batch, now);
    }

    fn continue_batch(&mut self, batch: Batch, now: Instant) {
        if batch.waiting.is_empty() {
            self.print_notice(&batch.describe());
        } else {
            self.submit_as(batch.request(), PendingRequest::OnCall(OnCallRequest::Batch(batch)), now);
        }
    }
}
