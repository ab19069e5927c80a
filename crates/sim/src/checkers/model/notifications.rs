//! Carries out the requests about a deduplication key or a job.
//!
//! The decisions come from the product's own [`KeyHistory`] and [`chat::pager::Coverage`], because a copy would share their mistakes.
//! Property tests and `checkers/paging/outages.rs` check those against what the senders meant. The model checks that replicas feed them,
//! store them and act on them rightly.

use chat::Millis;
use chat::pager::{
    Alert, AlertList, Arrival, Decision, KeyHistory, Latest, Notification, Novelty, Observation, Rating, Says,
    SenderKind, Severity, Statement, TriggerResult,
};

use super::incidents::Transition;
use super::paging::Applying;
use super::{Expected, Model, NEVER};
use crate::checkers::tickets::sha256;

/// A request is late if its entry is this many milliseconds newer than its arrival.
const LATE_MILLIS: u64 = 2_500;

/// What the web port adds to a request.
#[derive(Default)]
pub(super) struct Details {
    fingerprint: Option<u64>,
    time: Option<u64>,
    is_hook: bool,
    is_new: bool,
    has_own_key: bool,
    severity: Option<Severity>,
    arrival: Option<Arrival>,
    alerts: Option<AlertList>,
}

/// What a request that has an arrival has done.
#[derive(Debug)]
pub struct Notified {
    pub room: u64,
    pub alert: (u64, String),
    pub arrival: Arrival,
    /// The alert's newest incident before the request.
    pub previous: Option<u64>,
    /// Its unresolved incident before and after the request.
    pub before: Option<u64>,
    pub after: Option<u64>,
}

impl Model {
    /// Applies `fingerprint|time||[hook|][new|][keyed|][severity=word|][arrival=word|][alerts=bytes:list|]request`.
    pub(super) fn monitor_request(&mut self, entry: Applying, me: u64, args: &str) -> Expected {
        let fields = Vec::from_iter(args.split('|'));
        let room_at = fields.iter().position(|field| field.starts_with('#')).expect("monitors name a room");
        let value = |name| fields[..room_at].iter().find_map(|field| field.strip_prefix(name));
        let details = Details {
            fingerprint: fields[0].parse().ok(),
            time: fields[1].parse().ok(),
            is_hook: value("hook").is_some(),
            is_new: value("new").is_some(),
            has_own_key: value("keyed").is_some(),
            severity: value("severity=").and_then(Severity::parse),
            arrival: value("arrival=").and_then(Arrival::parse),
            alerts: value("alerts=").and_then(|field| AlertList::parse(field.split_once(':')?.1)),
        };
        if let Ok(room) = self.room_of_monitor(me, fields[room_at]) {
            self.register_monitor(room, me);
        }
        self.ordered_request(entry, me, fields[room_at - 1], &fields[room_at..].join("|"), &details)
    }

    /// Applies any on-call request. Only those about a key or a job can be outdated.
    pub(super) fn ordered_request(
        &mut self,
        entry: Applying,
        me: u64,
        op: &str,
        args: &str,
        details: &Details,
    ) -> Expected {
        let fields = Vec::from_iter(args.split('|'));
        let (says, name, text) = match (op, &fields[..]) {
            ("35", [_, _, dedup, _, text]) => (if details.is_new { Says::Began } else { Says::Firing }, *dedup, *text),
            ("36", [_, dedup]) => (Says::Acknowledged, *dedup, ""),
            ("38", [_, dedup]) => (Says::Recovered, *dedup, ""),
            ("40", [_, job, "fail", _, text]) => (Says::Firing, *job, *text),
            ("40", [_, job, ..]) => (Says::Recovered, *job, ""),
            _ => (Says::Firing, "", ""),
        };
        let Some(room) = self.room_of_monitor(me, fields[0]).ok().filter(|_| !name.is_empty()) else {
            return self.paging_request(entry, me, op, args);
        };
        let is_job = op == "40";
        let alert = (if is_job { room } else { me }, name.to_owned());
        let previous = self.latest_incident(room, &alert);
        let latest = previous.map_or(Latest::None, |incident| {
            let resolved_at = incident.record.as_ref().and_then(|record| record.resolved_at);
            resolved_at.map_or(Latest::Open, |at| Latest::Resolved(Millis(at)))
        });
        let previous = previous.map(|incident| incident.id);
        let before = self.find_by_dedup(room, alert.0, name);
        let timeout = self.paging.heartbeats.get(&alert).map(|heartbeat| heartbeat.timeout);
        let mut notification = details.notification(says, text, is_job, timeout, entry.time);
        let rating = Rating::of(details.severity.as_ref());
        notification.is_worse =
            before.is_some_and(|id| !self.paging.incidents[&id].group.coverage.firing.rating.covers(rating));
        let arrival = notification.statement.arrival;
        let key = (room, alert.clone());
        let history: KeyHistory = self.paging.keys.get(&key).cloned().unwrap_or_default();
        history.correct_overtaken(&mut notification.statement);
        let (decision, mut history) = history.decide(notification, latest);
        let reply = match decision {
            Decision::Ignore if is_job => {
                self.count(if notification.has_expired { "expired_reports" } else { "outdated_reports" });
                Expected::Counted(self.paging.jobs(room).count() as u64)
            }
            Decision::Ignore if op == "35" => {
                self.count("outdated_hooks");
                Expected::Triggered(previous.unwrap_or(0), "same")
            }
            Decision::Ignore => {
                self.count("outdated_resolves");
                Expected::Counted(0)
            }
            Decision::Copy(_, original) => {
                self.count("copies");
                Expected::Triggered(previous.unwrap_or(0), original.result.as_str())
            }
            _ => self.paging_request(entry, me, op, args),
        };
        if matches!(reply, Expected::Refused(_)) {
            return reply;
        }
        if let Some(id) = self.find_by_dedup(room, alert.0, name) {
            if let (Decision::Fire(_), Expected::Triggered(_, word)) = (decision, &reply) {
                history.remember_reply(&notification, TriggerResult::from_token(word).expect("a result"));
            }
            self.act_on_trigger(entry, me, id, decision, details);
        }
        if decision == Decision::Accept
            && arrival.is_late
            && let Some(heartbeat) = self.paging.heartbeats.get_mut(&alert)
        {
            heartbeat.stamp = arrival.latest.0.min(entry.time);
            self.count("late_reports");
        }
        self.paging.keys.insert(key, history);
        if details.arrival.is_some() {
            let after = self.find_by_dedup(room, alert.0, name);
            let notified = Notified { room, alert, arrival, previous, before, after };
            self.paging.transitions.push(Transition::Notified(notified));
        }
        reply
    }

    /// Applies the decision about a trigger to the incident that it has opened or joined.
    fn act_on_trigger(&mut self, entry: Applying, me: u64, id: u64, decision: Decision, details: &Details) {
        let seen = match decision {
            Decision::Fire(novelty) => details.observation(novelty, false),
            Decision::Copy(novelty, _) => details.observation(novelty, true),
            Decision::Record | Decision::PageOnce => details.observation(Novelty::Ordinary, false),
            Decision::Ignore | Decision::Accept => return,
        };
        self.observe(entry, id, seen);
        let pages_once = decision == Decision::PageOnce && !self.is_hold_for(&self.paging.incidents[&id]);
        self.incident_mut(id).ends_after_page = pages_once;
        if matches!(decision, Decision::Record | Decision::PageOnce) && !pages_once {
            self.resolve(entry, me, id);
        }
    }

    /// Resolves an incident that has just paged or was snoozed, if its outage was over when it was opened.
    pub(super) fn resolve_if_over(&mut self, entry: Applying, id: u64) {
        let incident = &self.paging.incidents[&id];
        if incident.ends_after_page && incident.resolved == NEVER {
            self.resolve(entry, incident.sender, id);
            self.count("incidents_ended_by_their_page");
        }
    }
}

impl Details {
    pub(super) fn of_report(severity: &str, text: &str) -> Self {
        let alerts = Some(AlertList::new([Alert::from_text(text)], 0));
        Self { severity: Severity::new(severity), alerts, ..Self::default() }
    }

    /// Returns the arrival as an entry with the time `logged` shows it.
    fn arrival_at(&self, logged: u64) -> Arrival {
        let Some(arrival) = self.arrival else {
            return Arrival { earliest: Millis(logged), latest: Millis(logged), ..Arrival::default() };
        };
        let [earliest, latest] = [arrival.earliest, arrival.latest].map(|time| time.min(Millis(logged + LATE_MILLIS)));
        Arrival { earliest, latest, is_late: arrival.is_late || latest.0 + LATE_MILLIS < logged, ..arrival }
    }

    /// `timeout` is that of the job's heartbeat, if it has one.
    fn notification(&self, says: Says, text: &str, is_job: bool, timeout: Option<u64>, logged: u64) -> Notification {
        let sender = match self.fingerprint {
            _ if is_job => SenderKind::Job,
            None => SenderKind::Plain,
            Some(_) if self.is_hook => SenderKind::Hook,
            Some(_) => SenderKind::Group,
        };
        let arrival = self.arrival_at(logged);
        let hash_of_text = || u64::from_str_radix(&sha256(text)[..16], 16).expect("it is hexadecimal");
        let statement = Statement {
            fingerprint: self.fingerprint.unwrap_or_else(hash_of_text),
            alerts: self.alerts.as_ref().map_or(0, AlertList::hash_of_firing),
            time: self.time.map(Millis),
            arrival,
        };
        let has_expired = arrival.is_late && timeout.is_some_and(|timeout| arrival.latest.0 + timeout <= logged);
        Notification {
            sender,
            says,
            statement,
            has_own_key: self.has_own_key,
            has_expired,
            is_numbered: false,
            is_worse: false,
            counts_if_unseen: true,
            logged: Millis(logged),
        }
    }

    pub(super) fn observation(&self, novelty: Novelty, is_copy: bool) -> Observation<'_> {
        let severity = self.severity.as_ref();
        Observation { alerts: self.alerts.as_ref(), severity, rating: Some(Rating::of(severity)), novelty, is_copy }
    }
}
