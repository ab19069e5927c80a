//! Carries out the requests about a deduplication key.
//!
//! The decisions come from the product's own [`KeyHistory`] and [`chat::Coverage`], because a copy would share their mistakes. Property
//! tests check those against what the senders meant. The model checks that replicas feed them, store them and act on them rightly.

use chat::{
    AlertList, Arrival, Decision, KeyHistory, Latest, Millis, Notification, Novelty, Observation, Rating, Says,
    SenderKind, Severity, Statement, TriggerResult,
};

use super::paging::Applying;
use super::{Expected, Model, number};

/// What the web port adds to a request.
#[derive(Default)]
pub(super) struct Details {
    /// Monitors use the time as the fingerprint too.
    time: Option<u64>,
    is_hook: bool,
    is_new: bool,
    severity: Option<Severity>,
    alerts: Option<AlertList>,
}

impl Model {
    /// Applies `time|time||[hook|][new|][severity=word|][alerts=bytes:list|]request`.
    pub(super) fn monitor_request(&mut self, entry: Applying, me: u64, args: &str) -> Expected {
        let fields = Vec::from_iter(args.split('|'));
        let room_at = fields.iter().position(|field| field.starts_with('#')).expect("monitors name a room");
        let value = |name| fields[..room_at].iter().find_map(|field| field.strip_prefix(name));
        let details = Details {
            time: Some(number(fields[1])),
            is_hook: value("hook").is_some(),
            is_new: value("new").is_some(),
            severity: value("severity=").and_then(Severity::parse),
            alerts: value("alerts=").and_then(|field| AlertList::parse(field.split_once(':')?.1)),
        };
        if let Ok(room) = self.room_of_monitor(me, fields[room_at]) {
            self.register_monitor(room, me);
        }
        self.ordered_request(entry, me, fields[room_at - 1], &fields[room_at..].join("|"), &details)
    }

    /// Applies any on-call request. None is late, so only those with a key can be outdated.
    pub(super) fn ordered_request(
        &mut self,
        entry: Applying,
        me: u64,
        op: &str,
        args: &str,
        details: &Details,
    ) -> Expected {
        let fields = Vec::from_iter(args.split('|'));
        let (says, dedup) = match (op, &fields[..]) {
            ("35", [_, _, dedup, ..]) => (if details.is_new { Says::Began } else { Says::Firing }, *dedup),
            ("36", [_, dedup]) => (Says::Acknowledged, *dedup),
            ("38", [_, dedup]) => (Says::Recovered, *dedup),
            _ => (Says::Firing, ""),
        };
        let Some(room) =
            self.room_of_monitor(me, fields[0]).ok().filter(|_| self.paging.has_three_rules && !dedup.is_empty())
        else {
            return self.paging_request(entry, me, op, args);
        };
        let key = (room, (me, dedup.to_owned()));
        let (id, latest) = self.latest_incident(room, &key.1).map_or((0, Latest::None), |one| {
            (
                one.id,
                one.record
                    .as_ref()
                    .and_then(|record| record.resolved_at)
                    .map_or(Latest::Open, |at| Latest::Resolved(Millis(at))),
            )
        });
        let notification = details.notification(says, Millis(entry.time));
        let history: KeyHistory = self.paging.keys.get(&key).cloned().unwrap_or_default();
        let (decision, mut history) = history.decide(notification, latest);
        let reply = match decision {
            Decision::Ignore if says == Says::Recovered => {
                self.count("outdated_resolves");
                Expected::Counted(0)
            }
            Decision::Ignore => {
                self.count("outdated_hooks");
                Expected::Triggered(id, "same")
            }
            Decision::Copy(_, original) => {
                self.count("copies");
                Expected::Triggered(id, original.result.as_str())
            }
            _ => self.paging_request(entry, me, op, args),
        };
        if let (Expected::Triggered(_, word), Some(id)) = (&reply, self.find_by_dedup(room, me, dedup)) {
            match decision {
                Decision::Fire(novelty) => {
                    history.remember_reply(&notification, TriggerResult::from_token(word).expect("a result"));
                    self.observe(entry, id, details.observation(novelty, false));
                }
                Decision::Copy(novelty, _) => self.observe(entry, id, details.observation(novelty, true)),
                Decision::Record => {
                    self.observe(entry, id, details.observation(Novelty::Ordinary, false));
                    self.resolve(entry, me, id);
                }
                Decision::Ignore | Decision::PageOnce | Decision::Accept => {}
            }
        }
        if !matches!(reply, Expected::Refused(_)) {
            self.paging.keys.insert(key, history);
        }
        reply
    }
}

impl Details {
    pub(super) fn with_severity(word: &str) -> Self {
        Self { severity: Severity::new(word), ..Self::default() }
    }

    fn notification(&self, says: Says, logged: Millis) -> Notification {
        let sender = match self.time {
            None => SenderKind::Plain,
            Some(_) if self.is_hook => SenderKind::Hook,
            Some(_) => SenderKind::Group,
        };
        let statement = Statement {
            fingerprint: self.time.unwrap_or(u64::MAX),
            alerts: self.alerts.as_ref().map_or(0, AlertList::hash_of_firing),
            time: self.time.map(Millis),
            arrival: Arrival { earliest: logged, latest: logged, ..Arrival::default() },
        };
        Notification { sender, says, statement, has_own_key: false, has_expired: false, logged }
    }

    pub(super) fn observation(&self, novelty: Novelty, is_copy: bool) -> Observation<'_> {
        let severity = self.severity.as_ref();
        Observation { alerts: self.alerts.as_ref(), severity, rating: Some(Rating::of(severity)), novelty, is_copy }
    }
}
