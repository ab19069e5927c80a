//! `/ack` and `/resolve`, which cover only what the user has seen.
//!
//! An incident counts as *seen* if it was on the screen before the user began to type the command, with the severity and the alerts that it had
//! then. The client library hands back an answer that has had to wait, and its incidents are then read again before it is repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::limits::{INCIDENT_IDS_MAX, INCIDENTS_MAX};
use chat::{DataLine, ErrCode, MessageId, RetryCode};
use jiff::{SignedDuration, Timestamp};
use plainsong_client::{Reply, Verdict};

use super::{Console, PendingRequest};
use crate::client::oncall::{describe_incident, describe_severity, may_be_worse};
use crate::client::render::{counted, refusal};

const SHOWN_MAX: usize = 10 * INCIDENTS_MAX;

/// An answer is not sent after this time, because its user may be gone.
const WAIT_MAX: SignedDuration = SignedDuration::from_hours(1);

/// The incidents that have been on the screen.
#[derive(Debug, Default)]
pub(super) struct ShownIncidents {
    /// For each incident, the value of `lines_begun` when it was first shown.
    shown: BTreeMap<MessageId, u64>,
    lines_begun: u64,
    /// The severity with which each incident was last shown. It is empty for one that has none.
    severities: BTreeMap<MessageId, String>,
    /// The severities that have been replaced since the line was begun.
    replaced: BTreeMap<MessageId, String>,
    /// The id at which each incident last got a new alert, as far as replies have said so.
    grown: BTreeMap<MessageId, MessageId>,
    /// The newest id that this client knows of, and the one that it knew of when the line was begun.
    newest: MessageId,
    seen_until: MessageId,
}

impl ShownIncidents {
    pub(super) fn add(&mut self, id: MessageId) {
        if self.shown.len() >= SHOWN_MAX && !self.shown.contains_key(&id) {
            let earliest = self.shown.values().min().copied();
            self.shown.retain(|_, at| Some(*at) != earliest);
        }
        self.shown.entry(id).or_insert(self.lines_begun);
    }

    /// Records a severity that is being shown. Returns whether the incident had one before.
    pub(super) fn set_severity(&mut self, id: MessageId, severity: &str) -> bool {
        if self.severities.len() >= SHOWN_MAX && !self.severities.contains_key(&id) {
            self.severities.pop_first();
        }
        let Some(old) = self.severities.insert(id, severity.to_owned()) else { return false };
        if self.replaced.len() < SHOWN_MAX {
            self.replaced.entry(id).or_insert(old);
        }
        true
    }

    /// Records the severities and the new alerts in a reply to `incidents` with `details` or `cards`.
    pub(super) fn update(&mut self, reply: &Reply) {
        for (id, severity) in severities_in(reply) {
            self.set_severity(id, &severity);
        }
        self.set_growth(reply);
    }

    fn set_growth(&mut self, reply: &Reply) {
        for line in reply.data_lines() {
            if let DataLine::IncidentGrown { id, at } = line {
                if self.grown.len() >= SHOWN_MAX && !self.grown.contains_key(&id) {
                    self.grown.pop_first();
                }
                self.grown.insert(id, at);
                self.advance_to(at);
            }
        }
    }

    /// Records that the user can know of everything up to this id. A new alert comes as a message.
    pub(super) fn advance_to(&mut self, id: MessageId) {
        self.newest = self.newest.max(id);
    }

    pub(super) fn begin_line(&mut self) {
        self.lines_begun += 1;
        self.replaced.clear();
        self.seen_until = self.newest;
    }

    fn seen(&self) -> BTreeSet<MessageId> {
        self.shown.iter().filter(|(_, at)| **at < self.lines_begun).map(|(id, _)| *id).collect()
    }

    fn seen_severities(&self) -> BTreeMap<MessageId, String> {
        self.severities.iter().chain(&self.replaced).map(|(id, severity)| (*id, severity.clone())).collect()
    }
}

fn severities_in(reply: &Reply) -> BTreeMap<MessageId, String> {
    let has_details = reply.data_lines().any(|line| matches!(line, DataLine::IncidentDetails { .. }));
    let listed = reply.incidents_with_details().filter(|_| has_details);
    let cards = reply.data_lines().filter_map(|line| match line {
        DataLine::Card { id, severity, .. } => Some((id, severity.to_owned())),
        _ => None,
    });
    listed.map(|(incident, details)| (incident.id, details.severity)).chain(cards).collect()
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Acknowledges for this duration, or else for the room's default.
    Acknowledge(Option<String>),
    /// Snoozes across flaps for this duration.
    Snooze(String),
    EndSnooze,
    Resolve,
}

/// The incidents that a command names.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Target {
    Ids(Vec<MessageId>),
    /// Those of this room that the user has seen.
    Room(String),
}

/// What an answer is waiting for.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// The incidents of its room, of which the user has seen these.
    List(BTreeSet<MessageId>),
    /// The present severities of its next incidents.
    ReadAgain,
    Send,
}

/// An action on incidents. Its requests are sent one at a time, so that no rate limit refuses them.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Answer {
    action: Action,
    target: Target,
    typed_at: Timestamp,
    step: Step,
    /// The incidents of the present request, and those after them.
    current: Vec<MessageId>,
    waiting: Vec<MessageId>,
    ids_per_request: usize,
    /// The idempotency key of the present request, once it has been handed back.
    key: Option<String>,
    /// Whether any request has been handed back. Changes of severities may then have been missed.
    is_delayed: bool,
    seen_severities: BTreeMap<MessageId, String>,
    /// An alert that has come after this id is not answered. It is `None` if the action silences nothing.
    seen_until: Option<MessageId>,
    matched: u64,
    has_left_out: bool,
}

impl Answer {
    fn request(&self) -> String {
        let ids = Vec::from_iter(self.current.iter().map(ToString::to_string)).join(",");
        let key = self.key.as_ref().map(|key| format!("@{key}|")).unwrap_or_default();
        match (&self.step, &self.target, &self.action) {
            (Step::List(_), Target::Room(room), _) => format!("incidents|{room}|details"),
            (Step::ReadAgain, ..) => format!("incidents|{ids}|cards"),
            (.., Action::Acknowledge(None)) => format!("{key}acknowledge|{ids}"),
            (.., Action::Acknowledge(Some(duration))) => format!("{key}acknowledge|{ids}|{duration}"),
            (.., Action::Snooze(duration)) => format!("{key}acknowledge|{ids}|{duration}|flaps"),
            (.., Action::EndSnooze) => format!("{key}acknowledge|{ids}|0|flaps"),
            (.., Action::Resolve) => format!("{key}resolve|{ids}"),
        }
    }

    /// Returns the incident, if the command has named only one.
    fn single(&self) -> Option<MessageId> {
        match &self.target {
            Target::Ids(ids) if ids.len() == 1 => Some(ids[0]),
            _ => None,
        }
    }

    fn describe(&self) -> String {
        let what = if self.action == Action::Resolve { "resolved" } else { "acknowledged" };
        match (&self.action, &self.target, self.single()) {
            (Action::Snooze(_), ..) => format!("you snoozed {}", counted(self.matched, "alert")),
            (Action::EndSnooze, ..) => format!("you ended the snooze of {}", counted(self.matched, "alert")),
            (.., Some(id)) if self.matched == 0 => format!("incident {id} is already resolved"),
            (.., Some(id)) => format!("you {what} incident {id}"),
            (_, Target::Room(room), _) => format!("you {what} {} in {room}", counted(self.matched, "incident")),
            (_, Target::Ids(_), _) => format!("you {what} {}", counted(self.matched, "incident")),
        }
    }
}

impl Console {
    /// Shows the incidents in a `list` that have got worse while events were lost.
    pub(super) fn report_worsened(&mut self, list: &Reply) {
        for (id, severity) in severities_in(list) {
            if self.shown_incidents.severities.get(&id).is_some_and(|shown| may_be_worse(&severity, shown)) {
                self.shown_incidents.set_severity(id, &severity);
                self.print_alert(&describe_severity(id, &severity));
            }
        }
    }

    pub(super) fn begin_answer(&mut self, action: Action, target: Target, now: Instant) {
        let (step, waiting) = match &target {
            Target::Ids(ids) => (Step::Send, ids.clone()),
            Target::Room(_) => (Step::List(self.shown_incidents.seen()), Vec::new()),
        };
        let is_silencing = action != Action::EndSnooze;
        let answer = Answer {
            action,
            target,
            typed_at: self.wall_clock,
            step,
            current: Vec::new(),
            waiting,
            ids_per_request: INCIDENT_IDS_MAX,
            key: None,
            is_delayed: false,
            seen_severities: if is_silencing { self.shown_incidents.seen_severities() } else { BTreeMap::new() },
            seen_until: is_silencing.then_some(self.shown_incidents.seen_until),
            matched: 0,
            has_left_out: false,
        };
        if answer.step == Step::Send { self.continue_answer(answer, now) } else { self.submit_answer(answer, now) }
    }

    pub(super) fn on_answer_reply(&mut self, mut answer: Answer, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        let step = std::mem::replace(&mut answer.step, Step::Send);
        let has_to_send = step != Step::Send || matches!(last.verdict(), Verdict::Retry(_));
        if has_to_send && self.wall_clock.duration_since(answer.typed_at) > WAIT_MAX {
            return self.print_alert(
                "your answer has waited for more than an hour, and was given up; /incidents shows what is still open",
            );
        }
        match (step, last.verdict(), answer.single()) {
            (Step::List(seen), Verdict::Ok, _) => return self.answer_seen(answer, &seen, reply, now),
            (Step::ReadAgain, Verdict::Ok, _) => self.shown_incidents.update(reply),
            (Step::Send, Verdict::Retry(code), _) if code != Some(RetryCode::Upgrading) => {
                let key = reply.key.clone();
                return self.submit_answer(Answer { step: Step::ReadAgain, key, is_delayed: true, ..answer }, now);
            }
            (Step::Send, Verdict::Err(Some(ErrCode::NoSuchMessage)), Some(id)) => {
                return self
                    .print_notice(&format!("error: there is no incident {id}; /incidents lists the unresolved ones"));
            }
            (Step::Send, Verdict::Err(Some(ErrCode::NotAMember)), Some(id)) => {
                return self.print_notice(&format!("error: you are not a member of the room of incident {id}"));
            }
            (Step::Send, Verdict::Ok | Verdict::Err(Some(ErrCode::NoSuchMessage | ErrCode::NotAMember)), _) => {
                self.count_answered(&mut answer, last.incidents_matched().unwrap_or(0));
            }
            // An earlier attempt, with more incidents, has taken effect.
            (Step::Send, Verdict::Err(Some(ErrCode::KeyReused)), _) => {
                let count = answer.current.len() as u64;
                self.count_answered(&mut answer, count);
            }
            (_, Verdict::Err(Some(ErrCode::TooLong)), _) if answer.current.len() > 1 => {
                answer.waiting.splice(..0, answer.current.drain(..));
                answer.ids_per_request = 1;
            }
            _ if answer.matched == 0 => return self.print_notice(&format!("error: {}", refusal(last))),
            _ => return self.print_notice(&format!("error: {}; {}", refusal(last), answer.describe())),
        }
        self.continue_answer(answer, now);
    }

    fn count_answered(&mut self, answer: &mut Answer, matched: u64) {
        answer.matched += matched;
        for id in answer.current.drain(..) {
            if matched > 0 && matches!(answer.action, Action::Acknowledge(_)) {
                self.wanted_expiries.add_incident(id);
            }
        }
    }

    /// Acts on the `seen` incidents in a room's `list`, and shows the others.
    fn answer_seen(&mut self, mut answer: Answer, seen: &BTreeSet<MessageId>, list: &Reply, now: Instant) {
        let is_resolve = answer.action == Action::Resolve;
        let mut unseen = 0;
        self.shown_incidents.set_growth(list);
        for (incident, details) in list.incidents_with_details() {
            if incident.is_acknowledged && !is_resolve {
                continue;
            }
            self.shown_incidents.set_severity(incident.id, &details.severity);
            if seen.contains(&incident.id) {
                answer.waiting.push(incident.id);
            } else {
                unseen += 1;
                self.shown_incidents.add(incident.id);
                self.print_alert(&describe_incident(&incident, &details.severity));
            }
        }
        if unseen > 0 {
            let count = counted(unseen, "incident");
            self.print_alert(&format!(
                "left out {count} that you had not seen; repeat the command to include the above"
            ));
        } else if let (Target::Room(room), []) = (&answer.target, &answer.waiting[..]) {
            let state = if is_resolve { "unresolved" } else { "triggered" };
            self.print_notice(&format!("no incident in {room} is {state}; /incidents lists those of all your rooms"));
        }
        if !answer.waiting.is_empty() {
            self.continue_answer(answer, now);
        }
    }

    /// Sends the next request, without the incidents that have got worse, or reports the result.
    fn continue_answer(&mut self, mut answer: Answer, now: Instant) {
        self.leave_out_worsened(&mut answer);
        while answer.current.is_empty() && !answer.waiting.is_empty() {
            answer.current = answer.waiting.drain(..answer.waiting.len().min(answer.ids_per_request)).collect();
            answer.key = None;
            if answer.is_delayed {
                return self.submit_answer(Answer { step: Step::ReadAgain, ..answer }, now);
            }
            self.leave_out_worsened(&mut answer);
        }
        if !answer.current.is_empty() {
            self.submit_answer(answer, now);
        } else if answer.matched > 0 || !answer.has_left_out {
            self.print_notice(&answer.describe());
        }
    }

    fn leave_out_worsened(&mut self, answer: &mut Answer) {
        for id in std::mem::take(&mut answer.current) {
            let ShownIncidents { severities, grown, .. } = &self.shown_incidents;
            let change = match answer.seen_severities.get(&id).zip(severities.get(&id)) {
                Some((seen, severity)) if may_be_worse(severity, seen) => {
                    format!("become {}", if severity.is_empty() { "unrated" } else { severity })
                }
                _ if answer.seen_until.zip(grown.get(&id)).is_some_and(|(seen, at)| *at > seen) => {
                    "got a new alert".to_owned()
                }
                _ => {
                    answer.current.push(id);
                    continue;
                }
            };
            self.print_alert(&format!(
                "left out incident {id}, which has {change} since you saw it; repeat the command to include it"
            ));
            answer.has_left_out = true;
        }
    }

    fn submit_answer(&mut self, answer: Answer, now: Instant) {
        self.submit_as(answer.request(), PendingRequest::Answer(Box::new(answer)), now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_record_forgets_only_the_oldest_incidents() {
        let ids = || (1..=SHOWN_MAX as u64 + 1).map(MessageId);
        let mut incidents = ShownIncidents::default();
        for id in ids() {
            incidents.add(id);
            incidents.begin_line();
        }
        assert_eq!(incidents.seen(), ids().skip(1).collect());
        for id in ids() {
            assert_eq!(["info", "error"].map(|severity| incidents.set_severity(id, severity)), [false, true]);
        }
        assert!(incidents.severities.keys().copied().eq(ids().skip(1)));
        assert_eq!(incidents.replaced.len(), SHOWN_MAX);
    }
}
