//! The requests that the web port makes for monitors. They wrap a `trigger`, `resolve` or `heartbeat` with what the line protocol cannot say.
//!
//! ```text
//! monitor|7301|1798513200000||35|#ops||db1||FIRING HostDown     fingerprint, time, timeout, and the request
//! monitor||||severity=critical|35|#ops||db1||down               a severity, if there is one, precedes the request
//! monitor||||arrival=7.90.1500.1500.1.0|38|#ops|db1             and so does an `Arrival`
//! monitor||||alerts=19:firing=→title=down→|35|#ops||db1||down   and an `AlertList`, after its length
//! monitor|7301|1798513200000||hook|38|#ops|db1                  a hook's time is that of a change of state
//! monitor|7301|||hook|keyed|38|#ops|db1                         the flags `new`, `keyed`, `reminder` and `numbered` follow it
//! ```

use std::fmt::{self, Write};

use super::notifications;
use super::outages::Novelty;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, room_for};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, number, split_field};
use crate::limits::MESSAGE_ID_MAX;
use crate::pager::arguments::JobAction;
use crate::pager::fields::{OrEmpty, optional};
use crate::pager::incidents::coverage::{Observation, Rating};
use crate::pager::request::PagingRequest;
use crate::pager::{conversions, notices};
use crate::storage::Storage;
use crate::types::pager::{AlertList, Arrival, Incident, Severity, TimeSpan};
use crate::types::{AccountId, Name, Principal};

/// The op of a [`MonitorRequest`].
pub(crate) const MONITOR: &str = "monitor";

/// A request of a monitor. Before format 16, only the inner request is logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MonitorRequest {
    pub(crate) details: MonitorDetails,
    pub(crate) request: Box<PagingRequest>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MonitorDetails {
    /// A number that is equal for all copies of a notification.
    pub fingerprint: Option<u64>,
    /// When the newest alert began or, in a resolve, ended, by the monitor's clock.
    pub time: Option<Millis>,
    /// The timeout that a job's failure gives to its heartbeat.
    pub timeout: Option<TimeSpan>,
    /// Whether the time is that of a change of state.
    pub is_hook: bool,
    /// Whether the sender says that the alert was well just before.
    pub is_new: bool,
    /// Whether the request came with an `Idempotency-Key`.
    pub has_own_key: bool,
    /// Whether the sender only repeats that the alert fires, without saying how bad it is.
    pub is_reminder: bool,
    /// Whether the fingerprint of a trigger without a time differs for each event.
    pub is_numbered: bool,
    pub severity: Option<Severity>,
    pub arrival: Option<Arrival>,
    pub alerts: Option<AlertList>,
}

fn split_flag<'a>(fields: &'a str, flag: &str) -> (bool, &'a str) {
    fields.strip_prefix(flag).map_or((false, fields), |rest| (true, rest))
}

impl MonitorDetails {
    pub(crate) fn observation<S: Storage>(&self, storage: &S, novelty: Novelty, is_copy: bool) -> Observation<'_> {
        let severity = self.severity.as_ref();
        let rating = conversions::rate(storage, severity).filter(|_| !self.is_reminder);
        Observation { alerts: self.alerts.as_ref(), severity, rating, novelty, is_copy }
    }

    /// Parses the fields after the op. Returns them with the request that follows.
    pub(crate) fn split(args: &str) -> Option<(Self, &str)> {
        let storable = |digits: &str| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let (fingerprint, args) = split_field(args)?;
        let (time, args) = split_field(args)?;
        let (timeout, request) = split_field(args)?;
        let (is_hook, request) = split_flag(request, "hook|");
        let (is_new, request) = split_flag(request, "new|");
        let (has_own_key, request) = split_flag(request, "keyed|");
        let (is_reminder, request) = split_flag(request, "reminder|");
        let (is_numbered, request) = split_flag(request, "numbered|");
        let (severity, request) = request.strip_prefix("severity=").map_or(Some(("", request)), split_field)?;
        let (arrival, request) = request.strip_prefix("arrival=").map_or(Some(("", request)), split_field)?;
        let (alerts, request) = match request.strip_prefix("alerts=") {
            Some(rest) => {
                let (bytes, rest) = rest.split_once(':')?;
                let (list, rest) = rest.split_at_checked(usize::try_from(number::parse(bytes)?).ok()?)?;
                (Some(AlertList::parse(list)?), rest.strip_prefix('|')?)
            }
            None => (None, request),
        };
        let details = Self {
            fingerprint: optional(fingerprint, storable)?,
            time: optional(time, storable)?.map(Millis),
            timeout: optional(timeout, TimeSpan::parse)?,
            is_hook,
            is_new,
            has_own_key,
            is_reminder,
            is_numbered,
            severity: optional(severity, Severity::parse)?,
            arrival: optional(arrival, Arrival::parse)?,
            alerts,
        };
        Some((details, request))
    }

    /// Gives the timeout of a job's failure to its heartbeat.
    pub(crate) fn set_timeout<S: Storage>(
        &self,
        storage: &mut S,
        entry: &ApplyContext<'_>,
        room: AccountId,
        request: &PagingRequest,
    ) -> Result<(), S::Error> {
        // A failure must page even if its timeout is too short, so that is not a reason to refuse it.
        if let PagingRequest::Heartbeat { name, action: JobAction::Fail(_), .. } = request
            && let Some(timeout) = self.timeout.as_ref().filter(|timeout| entry.allows_duration(timeout))
            && let Some(mut heartbeat) = storage.job_heartbeat(room, name)?
        {
            heartbeat.timeout = timeout.clone();
            storage.set_job_heartbeat(&heartbeat)?;
        }
        Ok(())
    }

    /// Returns whether this alert has joined an overflow incident that is still paging for a more severe one.
    pub(crate) fn is_outranked<S: Storage>(
        &self,
        storage: &S,
        entry: &ApplyContext<'_>,
        incident: &Incident,
    ) -> Result<bool, S::Error> {
        let urgency = |severity: &Option<Severity>| conversions::rate(storage, severity.as_ref()).map(Rating::urgency);
        Ok(storage.has_feature(Feature::Alerts)
            && incident.version != entry.index
            && storage.paging_condition(incident.room)?.overflow == Some(incident.id)
            && urgency(&self.severity) < urgency(&storage.incident_archive(incident.id)?.severity))
    }
}

impl Rule for Box<MonitorRequest> {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (details, request) = MonitorDetails::split((op == MONITOR).then_some(args)?)?;
        let (op, args) = split_field(request)?;
        Some(Box::new(MonitorRequest { details, request: Rule::read(op, args)? }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let MonitorDetails { fingerprint, time, timeout, severity, arrival, alerts, .. } = &self.details;
        let MonitorDetails { is_hook, is_new, has_own_key, is_reminder, is_numbered, .. } = self.details;
        write!(out, "{MONITOR}|{}|{}|{}|", OrEmpty(fingerprint), OrEmpty(&time.map(|time| time.0)), OrEmpty(timeout))?;
        for (is_set, flag) in [
            (is_hook, "hook|"),
            (is_new, "new|"),
            (has_own_key, "keyed|"),
            (is_reminder, "reminder|"),
            (is_numbered, "numbered|"),
        ] {
            if is_set {
                out.write_str(flag)?;
            }
        }
        if let Some(severity) = severity {
            write!(out, "severity={severity}|")?;
        }
        if let Some(arrival) = arrival {
            write!(out, "arrival={arrival}|")?;
        }
        if let Some(list) = alerts.as_ref().map(ToString::to_string) {
            write!(out, "alerts={}:{list}|", list.len())?;
        }
        self.request.write(out)
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        // A monitor cannot be a caller.
        if let Some(room) = self.request.room() {
            room_for(storage, me.id, Deed::Page, room)?;
        }
        self.request.check(storage, quota, me)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let Some(room) = self.request.room().filter(|_| storage.has_feature(Feature::IncidentRecords)) else {
            return self.request.apply(storage, me, entry);
        };
        let room = room_for(storage, me.id, Deed::Page, room)?.id;
        self.request.check_duration::<S>(entry)?;
        let outcome = if storage.has_feature(Feature::ThreeRules) {
            notifications::apply(storage, entry, me, &self.request, &self.details)?
        } else {
            self.apply_before_format_18(storage, me, entry, room)?
        };
        notices::register_monitor(storage, room, me.id)?;
        Ok(outcome)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        self.request.refusal(code)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        self.request.answer(outcome)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.request.concerns(name)
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(self.request.cost().rows() + self.details.alerts.as_ref().map_or(0, |list| list.alerts.len() / 8))
    }
}
