//! Interprets the entries that end the steps of incidents, and derives the problems that `status` must show.

use std::collections::BTreeSet;

use chat::pager::Urgency;

use super::incidents::{LoggedStep, Target, Transition, advance_round};
use super::paging::Applying;
use super::{Model, NEVER};

const STEPS_IN_A_ROW_MAX: u64 = 300;

/// What a `page-result` entry says about a page.
#[derive(Clone, Debug)]
pub struct Report {
    /// The result as the log spells it, such as `exited:1`.
    pub result: String,
    pub is_listed: bool,
    is_online: bool,
    pub order: Vec<u64>,
    pub urgency: Option<Urgency>,
}

impl Report {
    /// Returns whether the person cannot have learnt of the page.
    fn is_unnoticed(&self) -> bool {
        match self.describe().0 {
            "unreachable" => !self.is_online,
            word => word == "failed",
        }
    }

    /// Parses `result|listed|online|order`, and the urgency if it follows.
    pub fn parse(fields: &[&str]) -> Self {
        Self {
            result: fields[0].to_owned(),
            is_listed: fields[1] == "listed",
            is_online: fields[2] == "online",
            order: fields[3].split_terminator(',').map(|id| id.parse().expect("a number")).collect(),
            urgency: fields.get(4).and_then(|word| Urgency::from_token(word)),
        }
    }

    pub fn is_accepted(&self) -> bool {
        self.describe().0 == "accepted"
    }

    /// Returns the word and the reason that the room is shown.
    fn describe(&self) -> (&'static str, String) {
        let Some((acceptance, failures)) = self.result.split_once('+') else {
            return Self::describe_part(&self.result);
        };
        let (word, members) = Self::describe_part(acceptance);
        let causes = Vec::from_iter(failures.split('+').map(|failure| Self::describe_part(failure).1)).join("; ");
        let comma = if members.is_empty() { "" } else { ", " };
        (word, format!("{members}{comma}not by every method ({causes})"))
    }

    fn describe_part(part: &str) -> (&'static str, String) {
        match part.split(':').collect::<Vec<_>>()[..] {
            ["accepted"] => ("accepted", String::new()),
            ["partly", reached, of] => ("accepted", format!("{reached} of {of} members")),
            ["exited", status] => ("failed", format!("the command exited with status {status}")),
            ["killed"] => ("failed", "the command was killed".into()),
            ["timed-out"] => ("failed", "the command timed out".into()),
            ["not-started"] => ("failed", "the command could not be started".into()),
            ["no-command"] => ("failed", "oncall.command is not set".into()),
            ["push-failed"] => ("failed", "no push service accepted the page".into()),
            ["no-contact"] => ("unreachable", "the command has no contact for this person".into()),
            ["no-device"] => ("unreachable", "no device has notifications turned on".into()),
            ["no-phone"] => ("unreachable", "no phone is set up for this person".into()),
            [method @ ("ntfy" | "pushover"), failure] => ("failed", describe_failure(method, failure)),
            ["nobody"] => ("unreachable", "the room has nobody to page".into()),
            _ => panic!("{part} is no result"),
        }
    }
}

fn describe_failure(method: &str, failure: &str) -> String {
    let service = if method == "ntfy" { method } else { "Pushover" };
    match failure {
        "no-answer" => format!("{service} did not answer"),
        "broken" => format!("{service} answered with an error"),
        "not-set-up" => format!("oncall.{method} is not set, or its token cannot be read"),
        "rate-limit" => format!("the {service} rate limit is reached"),
        "quota" => format!("the {service} message quota is exhausted"),
        "invalid-key" => format!("the {service} user key is invalid, or has no device"),
        "invalid-token" => format!("the operator's {service} token is missing or invalid"),
        "certificate" => format!("the {service} certificate is not trusted"),
        "reserved" => format!("the rest of today's {service} quota is kept for new incidents"),
        "terms" => format!("the operator's {service} account has not accepted the new terms of service"),
        _ => panic!("no simulated service fails with {failure}"),
    }
}

/// Something that `status` must say about the listed room with this name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    LastPageFailed(String),
    RoundFailed(String),
}

impl Model {
    /// Logs the step of incident `id` that is awaited since the entry `since`.
    pub(super) fn log_step(&mut self, entry: Applying, (id, since): (u64, u64), target: Target, report: &Report) {
        let incident = self.incident_mut(id);
        let step = incident.steps.iter().rposition(|step| step.since == since).expect("only steps are logged");
        let is_late = incident.steps[step].is_over();
        let lacks_result = incident.record.as_ref().is_some_and(|record| record.last_step < since);
        if is_late {
            self.count("outdated_steps");
            if !lacks_result {
                return;
            }
            self.count_late_turn(entry, id, target);
        } else {
            self.end_step(entry, id, target, report);
        }
        self.record_of(id).expect("it exists").last_step = since;
        self.show_result(entry, id, target, report);
        if report.is_accepted() || !report.is_listed {
            self.resolve_if_over(entry, id);
        }
        let origin = entry.origin.to_owned();
        let logged = LoggedStep { incident: id, step, target, origin, report: report.clone(), is_late };
        self.paging.transitions.push(Transition::Logged(logged));
    }

    /// Applies a retry that has succeeded while incident `id` waited for the step since the entry `since`.
    pub(super) fn log_retry(&mut self, entry: Applying, (id, since): (u64, u64), target: Target, report: &Report) {
        self.paging.transitions.push(Transition::Retried { incident: id, target });
        let incident = self.incident_mut(id);
        let is_awaited = incident.awaited_step().is_some_and(|step| step.since == since);
        let record = incident.record.as_mut().expect("a page has failed");
        if is_awaited && incident.steps_in_a_row > 0 {
            record.failures = 0;
            record.has_failed_round = false;
            record.flapping.take_turn(target, false, entry.time);
            incident.last_paged = Some(target);
            if !incident.round.contains(&target) {
                incident.round.push(target);
            }
            while incident.round.pop_if(|last| *last != target).is_some() {
                incident.steps_in_a_row = (incident.steps_in_a_row - 1).max(1);
            }
            incident.begin_step(entry.id, entry.time, true);
        } else if !is_awaited && record.last_step < since {
            record.last_step = since;
            self.count_late_turn(entry, id, target);
        } else {
            return;
        }
        self.show_result(entry, id, target, report);
        if is_awaited {
            self.resolve_if_over(entry, id);
        }
    }

    fn paged_name(&self, target: Target) -> &str {
        if let Target::Account(account) = target { self.name_of(account) } else { "@all" }
    }

    fn end_step(&mut self, entry: Applying, id: u64, target: Target, report: &Report) {
        let stamp = self.count_result(entry, id, target, report);
        let incident = self.incident_mut(id);
        let is_same = incident.last_paged == Some(target);
        let stamp = incident.awaited_step().and_then(|step| step.resumes).filter(|_| is_same).unwrap_or(stamp);
        let urgency = report.urgency.filter(|_| incident.alert.is_some());
        incident.paged_for = incident.paged_for.max(urgency.min(Some(incident.urgency())));
        if std::mem::take(&mut incident.is_handed_over) {
            incident.named = None;
        }
        let passes_on = self.passes_on(id, target, report);
        if passes_on {
            self.count("steps_after_a_failure");
        }
        let escalate = self.paging.roster(self.paging.incidents[&id].room).escalate;
        self.report_unreached(entry, id, if passes_on || !report.is_unnoticed() { escalate } else { 0 });
        if target != Target::Nobody {
            self.paging.events.push((entry.id, format!("paged|{}|{id}", self.paged_name(target))));
            advance_round(&mut self.incident_mut(id).round, target);
            self.incident_mut(id).last_paged = Some(target);
        }
        let incident = self.incident_mut(id);
        let waits = !std::mem::take(&mut incident.is_escalated) && !passes_on;
        incident.end_step(entry.id);
        incident.steps_in_a_row += 1;
        if incident.steps_in_a_row < STEPS_IN_A_ROW_MAX {
            incident.begin_step(entry.id, stamp, waits);
        } else {
            let room = incident.room;
            let line = format!("Incident {id} has stopped paging after 300 steps. Escalate it to page again.");
            self.tell_room(entry, room, line);
        }
        self.ring_if_risen(entry, id);
    }

    /// Takes the last step back if the incident has become more urgent than its pages.
    pub(super) fn ring_if_risen(&mut self, entry: Applying, id: u64) {
        let escalate = self.paging.roster(self.paging.incidents[&id].room).escalate;
        let incident = self.incident_mut(id);
        let has_risen = incident.paged_for.is_some_and(|paged_for| paged_for < incident.urgency());
        let Some(step) = incident.awaited_step().filter(|step| has_risen && step.waits).cloned() else { return };
        if entry.time < step.stamp + escalate {
            incident.round.pop();
            incident.steps_in_a_row = incident.steps_in_a_row.saturating_sub(1);
            incident.begin_step(entry.id, entry.time, false);
            incident.awaited_step().expect("it has begun").resumes = Some(step.stamp);
            self.count("repeated_steps");
        }
    }

    /// Returns whether the next person is paged at once, because this page of the first round has failed.
    fn passes_on(&self, id: u64, target: Target, report: &Report) -> bool {
        let incident = &self.paging.incidents[&id];
        let mut round = BTreeSet::from_iter(incident.round.iter().copied());
        let is_first_round = round.insert(target) && incident.steps_in_a_row < round.len() as u64;
        let has_next = report.order.iter().any(|account| !round.contains(&Target::of(*account, incident.room)));
        report.is_unnoticed() && is_first_round && has_next && incident.named.is_none()
    }

    /// Counts a result towards the incident's failures and its alert's escalation. Returns when the wait for the next step begins.
    fn count_result(&mut self, entry: Applying, id: u64, target: Target, report: &Report) -> u64 {
        let super::Incident { room, named, last_paged, is_handed_over, .. } = self.paging.incidents[&id];
        let record = self.record_of(id).expect("it exists");
        record.failures = if report.is_accepted() { 0 } else { record.failures + 1 };
        record.has_failed_round = report.is_listed && named.is_none() && record.failures >= report.order.len().max(1);
        let stamp = record.flapping.take_turn(turn_of(target), last_paged.is_none(), entry.time);
        if record.has_failed_round {
            self.count("failed_rounds");
        } else if named.is_some() && !is_handed_over && record.failures == 1 {
            let (_, reason) = report.describe();
            let line = format!("The page to {} for incident {id} failed: {reason}.", self.paged_name(target));
            self.tell_room(entry, room, line);
        }
        stamp
    }

    /// Lets a page count for a flapping alert although its incident has ended first.
    fn count_late_turn(&mut self, entry: Applying, id: u64, target: Target) {
        let incident = &self.paging.incidents[&id];
        if incident.record.as_ref().is_some_and(|record| record.flapping.incidents > 0)
            && let Some(latest) = incident.alert.as_ref().and_then(|alert| self.latest_incident(incident.room, alert))
            && let Some(record) = self.record_of(latest.id)
        {
            record.flapping.take_turn(turn_of(target), true, entry.time);
            advance_round(&mut record.flapping.round, turn_of(target));
        }
    }

    fn show_result(&mut self, entry: Applying, id: u64, target: Target, report: &Report) {
        if self.rooms.has_message(id) {
            let (word, reason) = report.describe();
            let event = format!("page_result|{}|{id}|{word}|{reason}", self.paged_name(target));
            self.paging.events.push((entry.id, event));
        }
        let incident = &self.paging.incidents[&id];
        if report.is_listed && report.is_accepted() {
            self.paging.failed_rooms.remove(&incident.room);
        } else if report.is_listed && (incident.named.is_none() || incident.is_handed_over) {
            self.paging.failed_rooms.insert(incident.room);
        }
    }

    /// Hands an incident to the rotation if its named person cannot be paged.
    pub(super) fn reroute(&mut self, entry: Applying, id: u64, since: u64) {
        let incident = self.incident_mut(id);
        let room = incident.room;
        let Some(account) = incident.awaited_step().filter(|step| step.since == since).and_then(|step| step.named)
        else {
            return;
        };
        let is_member = self.rooms.member_ids(room).any(|member| member == account);
        if is_member && !self.rooms.is_suspended(account) {
            return;
        }
        let incident = self.incident_mut(id);
        incident.is_handed_over = false;
        incident.named = None;
        incident.restart(entry.id, entry.time);
        self.record_of(id).expect("it exists").failures = 0;
        let cause = if is_member { "is suspended" } else { "has left the room" };
        let wait = if self.held_incidents(room).contains(&id) { "waits until the hold ends, and then " } else { "" };
        let line = format!("{} {cause}, so incident {id} {wait}pages whoever is on call.", self.name_of(account));
        self.tell_room(entry, room, line);
        self.count("rerouted_incidents");
    }

    /// Records the problems as of the entry `id`.
    pub(super) fn record_problems(&mut self, id: u64) {
        let name = |room: u64| self.rooms.name(room).to_owned();
        let mut problems: BTreeSet<Problem> =
            self.paging.failed_rooms.iter().map(|room| Problem::LastPageFailed(name(*room))).collect();
        for incident in self.paging.incidents.values().filter(|incident| incident.resolved == NEVER) {
            if incident.record.as_ref().is_some_and(|record| record.has_failed_round)
                && !self.held_incidents(incident.room).contains(&incident.id)
            {
                problems.insert(Problem::RoundFailed(name(incident.room)));
            }
        }
        if self.paging.problems.last_key_value().is_none_or(|(_, last)| *last != problems) {
            self.paging.problems.insert(id, problems);
        }
    }

    /// Returns each set of problems that there has been from one id to another.
    pub fn problems_between(&self, first: u64, last: u64) -> impl Iterator<Item = &BTreeSet<Problem>> {
        static NONE: BTreeSet<Problem> = BTreeSet::new();
        let before = self.paging.problems.range(..=first).next_back().map_or(&NONE, |(_, problems)| problems);
        self.paging.problems.range(first..=last).map(|(_, problems)| problems).chain([before])
    }
}

/// A step without anybody to page takes the turn of `@all`.
fn turn_of(target: Target) -> Target {
    if target == Target::Nobody { Target::All } else { target }
}
