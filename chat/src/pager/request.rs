//! The on-call requests that change the state: their form in the log, and their replies.
//!
//! ```text
//! 20|#ops|rotation|anna bob|1w|2027-01-04T09:00[UTC]     a name can contain a comma, but no space
//! 20|#ops|then|1|#leads max
//! 34|#ops|bob|1799791200000|8h                           times are Unix milliseconds
//! 35|#ops|bob|db1|anna|@anna disk 3 is full              the mentions precede the text, as they do after `fail`
//! ```
//!
//! The other requests are logged as they are typed.

use std::fmt::{self, Write};

use super::arguments::{AlertText, IncidentSelector, JobAction, NamedTargets, PagingSetting, Period, Until};
use super::fields::{NO_INCIDENT, OrEmpty, TOO_SHORT, optional, read_room};
use super::frozen::arrival_order;
use super::frozen::arrival_order::Timing;
use super::incidents::lifecycle;
use super::intake::monitors::MonitorDetails;
use super::intake::{job_heartbeats, notifications};
use super::schedule::{rotations, target_setting};
use super::{callers, calls};
use crate::core::callers::Callers;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::field::given;
use crate::grammar::numbers::{ACKNOWLEDGE, ESCALATE, HEARTBEAT, OVERRIDE, RESOLVE, SET, TRIGGER};
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, number, split_field};
use crate::limits::{
    CALLS_PER_HOUR_MAX, INCIDENT_IDS_MAX, INCIDENTS_MAX, JOB_HEARTBEATS_MAX, MENTIONS_MAX, MESSAGE_ID_MAX,
    OVERRIDES_MAX, ROTATION_NAMES_MAX, TARGETED_BY_MAX, TARGETS_MAX, WAITING_CALLS_MAX,
};
use crate::storage::Storage;
use crate::types::message::parse_ids;
use crate::types::pager::{Dedup, JobName, RoomPaging, Shifts, TimeSpan};
use crate::types::{Mentions, MessageId, Name, Principal, Text};

/// A request that changes the on-call state of a room.
#[expect(missing_docs, reason = "the fields are those of the request")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagingRequest {
    /// `set` (op 20): changes one of the room's on-call settings `rotation`, `escalate` and `ack_timeout`.
    Set { room: Name, setting: PagingSetting },
    /// `set|#room|then`: replaces or removes the room's targets.
    SetTargets { room: Name, targets: Option<NamedTargets> },
    /// `set|#room|callers`: says who may page the room.
    SetCallers { room: Name, callers: Callers },
    /// `override` (op 34): puts the member `name` on call for a period, regardless of the rotation. Without a period,
    /// it removes that member's overrides.
    Override { room: Name, name: Name, period: Option<Period> },
    /// `trigger` (op 35): opens an incident, or updates the unresolved one with the same deduplication key `dedup`. If
    /// `only` is set, the incident pages that member instead of whoever is on call.
    Trigger { room: Name, only: Option<Name>, dedup: Option<Dedup>, alert: AlertText },
    /// `acknowledge` (op 36): pauses the paging of incidents for `duration`, or else for the room's `ack_timeout`.
    Acknowledge { which: IncidentSelector, duration: Option<TimeSpan> },
    /// `escalate` (op 37): makes the incident with this id page the next account immediately.
    Escalate(MessageId),
    /// `resolve` (op 38): closes an incident, which stops its paging.
    Resolve(IncidentSelector),
    /// `heartbeat` (op 40) with a job name: reports that a scheduled job ran or failed, or stops monitoring it.
    Heartbeat { room: Name, name: JobName, action: JobAction },
}

impl PagingRequest {
    /// Returns the room that the request names, or `None` if it names an incident by its id.
    pub fn room(&self) -> Option<&Name> {
        match self {
            Self::Set { room, .. }
            | Self::SetTargets { room, .. }
            | Self::SetCallers { room, .. }
            | Self::Override { room, .. }
            | Self::Trigger { room, .. }
            | Self::Heartbeat { room, .. } => Some(room),
            Self::Acknowledge { which, .. } | Self::Resolve(which) => match which {
                IncidentSelector::Id(_) | IncidentSelector::Ids(_) => None,
                IncidentSelector::Dedup(room, _) | IncidentSelector::Triggered(room) => Some(room),
            },
            Self::Escalate(_) => None,
        }
    }

    /// Returns the ids of a request that names several incidents.
    pub fn several_ids(&self) -> Option<&[MessageId]> {
        match self {
            Self::Acknowledge { which: IncidentSelector::Ids(ids), .. } | Self::Resolve(IncidentSelector::Ids(ids)) => {
                Some(ids.as_slice())
            }
            _ => None,
        }
    }

    /// Returns the request without the mentions of its text, which builds with different Unicode tables can find differently.
    pub(crate) fn without_mentions(mut self: Box<Self>) -> Box<Self> {
        if let Self::Trigger { alert, .. } | Self::Heartbeat { action: JobAction::Fail(alert), .. } = &mut *self {
            alert.mentions = Mentions::default();
        }
        self
    }

    /// Returns the members that the request names.
    fn names(&self) -> &[Name] {
        match self {
            Self::Set { setting: PagingSetting::Rotation { names, .. }, .. } => names,
            Self::Override { name, .. } | Self::Trigger { only: Some(name), .. } => std::slice::from_ref(name),
            _ => &[],
        }
    }

    /// Returns the duration that the request contains, which must not be shorter than `oncall.min_seconds`.
    fn duration(&self) -> Option<&TimeSpan> {
        match self {
            Self::Set { setting, .. } => match setting {
                PagingSetting::Rotation { shifts, .. } => shifts.as_ref().map(|shifts| &shifts.length),
                PagingSetting::Escalate(duration) => Some(duration),
                PagingSetting::AckTimeout(duration) => duration.as_ref(),
            },
            Self::Override { period: Some(Period { until: Until::After(duration), .. }), .. } => Some(duration),
            Self::Acknowledge { duration, .. } | Self::Heartbeat { action: JobAction::Report(duration), .. } => {
                duration.as_ref()
            }
            _ => None,
        }
    }

    pub(super) fn check_duration<S: Storage>(&self, entry: &ApplyContext<'_>) -> OrRefused<(), S> {
        let is_allowed = self.duration().is_none_or(|duration| entry.allows_duration(duration));
        if is_allowed { Ok(()) } else { Err(Refused(ErrCode::BadRequest)) }
    }

    /// Carries out a request that has passed [`Self::check_duration`], whenever it has arrived.
    pub(super) fn perform<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        match self {
            Self::Set { room, setting } => rotations::set(storage, entry, me, room, setting),
            Self::SetTargets { room, targets } => target_setting::set(storage, entry, me, room, targets.as_ref()),
            Self::SetCallers { room, callers } => callers::set(storage, entry, me, room, *callers),
            Self::Override { room, name, period } => {
                rotations::change_overrides(storage, entry, me, room, name, period.as_ref())
            }
            Self::Trigger { room, only, dedup, alert } => {
                let plan = lifecycle::check_trigger(storage, me, room, only.as_ref(), dedup.as_ref())?;
                lifecycle::trigger(storage, entry, me, plan, alert)
            }
            Self::Acknowledge { which, duration } => {
                lifecycle::acknowledge(storage, entry, me, which, duration.as_ref(), None)
            }
            Self::Escalate(id) => lifecycle::escalate(storage, entry, me, *id),
            Self::Resolve(which) => lifecycle::resolve(storage, entry, me, which),
            Self::Heartbeat { room, name, action } => job_heartbeats::apply(storage, entry, me, room, name, action),
        }
    }
}

/// Returns the feature before which the rules refuse a setting.
fn feature_of_setting(request: &PagingRequest) -> Option<Feature> {
    match request {
        PagingRequest::Set { setting: PagingSetting::Rotation { shifts: Some(shifts), .. }, .. } => {
            shifts.days.map(|_| Feature::WorkingDays)
        }
        PagingRequest::SetTargets { .. } => Some(Feature::Targets),
        PagingRequest::SetCallers { .. } => Some(Feature::Callers),
        _ => None,
    }
}

impl Rule for Box<PagingRequest> {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (first, rest) = split_field(args).unwrap_or((args, ""));
        let request = match op {
            SET => {
                let room = read_room(first)?;
                match split_field(rest)? {
                    ("then", value) => PagingRequest::SetTargets { room, targets: optional(value, read_targets)? },
                    ("callers", word) => PagingRequest::SetCallers { room, callers: Callers::from_token(word)? },
                    _ => PagingRequest::Set { room, setting: read_setting(rest)? },
                }
            }
            OVERRIDE => {
                let (name, period) = split_field(rest).unwrap_or((rest, ""));
                let period = optional(period, read_period)?;
                PagingRequest::Override { room: read_room(first)?, name: read_name(name)?, period }
            }
            TRIGGER => {
                let (only, rest) = split_field(rest)?;
                let (dedup, alert) = split_field(rest)?;
                let only = optional(only, read_name)?;
                let dedup = optional(dedup, |dedup| Dedup::new(dedup).ok())?;
                PagingRequest::Trigger { room: read_room(first)?, only, dedup, alert: read_alert(alert)? }
            }
            ACKNOWLEDGE => match read_ids(first) {
                Some(which) => {
                    let duration = optional(rest, TimeSpan::parse)?;
                    PagingRequest::Acknowledge { which, duration }
                }
                None => PagingRequest::Acknowledge { which: read_selector(first, rest)?, duration: None },
            },
            ESCALATE => PagingRequest::Escalate(read_id(args)?),
            RESOLVE if rest.is_empty() => PagingRequest::Resolve(read_ids(args)?),
            RESOLVE => PagingRequest::Resolve(read_selector(first, rest)?),
            HEARTBEAT => {
                let (name, rest) = split_field(rest).unwrap_or((rest, ""));
                let action = match rest.strip_prefix("fail|") {
                    Some(alert) => JobAction::Fail(read_alert(alert)?),
                    None if rest == "0" => JobAction::Remove,
                    None => JobAction::Report(optional(rest, TimeSpan::parse)?),
                };
                PagingRequest::Heartbeat { room: read_room(first)?, name: JobName::new(name).ok()?, action }
            }
            _ => return None,
        };
        Some(Box::new(request))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match &**self {
            PagingRequest::Set { room, setting } => {
                write!(out, "{SET}|{room}|")?;
                write_setting(setting, out)
            }
            PagingRequest::SetTargets { room, targets: None } => write!(out, "{SET}|{room}|then|"),
            PagingRequest::SetTargets { room, targets: Some(NamedTargets { after, names }) } => {
                write!(out, "{SET}|{room}|then|{after}|{}", join_names(names))
            }
            PagingRequest::SetCallers { room, callers } => write!(out, "{SET}|{room}|callers|{callers}"),
            PagingRequest::Override { room, name, period: None } => write!(out, "{OVERRIDE}|{room}|{name}"),
            PagingRequest::Override { room, name, period: Some(Period { from, until }) } => {
                write!(out, "{OVERRIDE}|{room}|{name}|{}|", OrEmpty(&from.map(|from| from.0)))?;
                match until {
                    Until::Time(time) => write!(out, "{}", time.0),
                    Until::After(duration) => write!(out, "{duration}"),
                }
            }
            PagingRequest::Trigger { room, only, dedup, alert: AlertText { text, mentions } } => {
                write!(out, "{TRIGGER}|{room}|{}|{}|{mentions}|{text}", OrEmpty(only), OrEmpty(dedup))
            }
            PagingRequest::Acknowledge { which, duration } => {
                write_selector(ACKNOWLEDGE, which, out)?;
                duration.iter().try_for_each(|duration| write!(out, "|{duration}"))
            }
            PagingRequest::Escalate(id) => write!(out, "{ESCALATE}|{id}"),
            PagingRequest::Resolve(which) => write_selector(RESOLVE, which, out),
            PagingRequest::Heartbeat { room, name, action } => {
                write!(out, "{HEARTBEAT}|{room}|{name}")?;
                match action {
                    JobAction::Report(None) => Ok(()),
                    JobAction::Report(Some(timeout)) => write!(out, "|{timeout}"),
                    JobAction::Fail(AlertText { text, mentions }) => write!(out, "|fail|{mentions}|{text}"),
                    JobAction::Remove => out.write_str("|0"),
                }
            }
        }
    }

    /// This does not check what only the leader's stamps decide: the shortest duration, a caller's rate, and whether an override is past.
    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        if calls::room_called(storage, me, self)?.is_some() {
            return Ok(());
        }
        match &**self {
            PagingRequest::Set { room, .. } | PagingRequest::SetCallers { room, .. } => {
                rotations::check_set(storage, me, room, self.names()).map(drop)
            }
            PagingRequest::SetTargets { room, targets } => {
                target_setting::check(storage, me, room, targets.as_ref()).map(drop)
            }
            PagingRequest::Override { room, name, period } => {
                rotations::check_override(storage, me, room, name, period.as_ref()).map(drop)
            }
            PagingRequest::Trigger { room, only, dedup, .. } => {
                lifecycle::check_trigger(storage, me, room, only.as_ref(), dedup.as_ref()).map(drop)
            }
            PagingRequest::Acknowledge { which, .. } | PagingRequest::Resolve(which) => {
                lifecycle::check_selector(storage, me, which)
            }
            PagingRequest::Escalate(id) => lifecycle::room_of_incident(storage, me.id, *id).map(drop),
            PagingRequest::Heartbeat { room, name, action } => {
                job_heartbeats::check(storage, me, room, name, action).map(drop)
            }
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        self.check_duration::<S>(entry)?;
        if feature_of_setting(self).is_some_and(|feature| !storage.has_feature(feature)) {
            return Err(Refused(ErrCode::BadRequest));
        }
        if let Some((room, text)) = calls::room_called(storage, me, self)? {
            return calls::open(storage, entry, me, room, text);
        }
        if storage.has_feature(Feature::ThreeRules) {
            return notifications::apply(storage, entry, me, self, &MonitorDetails::default());
        }
        arrival_order::apply(storage, me, entry, self, Timing::default(), |storage, entry| {
            self.perform(storage, me, entry)
        })
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &**self) {
            (ErrCode::BadRequest, PagingRequest::SetTargets { .. }) => "a room cannot be its own target".to_owned(),
            (ErrCode::Forbidden, PagingRequest::SetTargets { targets: Some(_), .. }) => {
                "only the owner of the room may do that, and a private room is a target only for its own owner, or while it \
                 takes callers"
                    .to_owned()
            }
            (ErrCode::NoSuchRoom, PagingRequest::SetTargets { room, targets: Some(_) }) => {
                format!("{room}, or a room among its targets, does not exist")
            }
            (ErrCode::NoSuchUser, PagingRequest::SetTargets { .. }) => {
                "one of the targets is no account; the name of a room begins with #".to_owned()
            }
            (ErrCode::TooMany, PagingRequest::SetTargets { .. }) => {
                format!("a room is the target of at most {TARGETED_BY_MAX} rooms; name one of its people instead")
            }
            (ErrCode::BadRequest, PagingRequest::Override { .. }) if self.duration().is_some() => {
                format!("the override would end in the past, or {TOO_SHORT}")
            }
            (ErrCode::BadRequest, PagingRequest::Override { .. }) => "the override would end in the past".to_owned(),
            (ErrCode::BadRequest, _) => TOO_SHORT.to_owned(),
            (ErrCode::Forbidden, PagingRequest::Override { name, .. }) => {
                format!("{name} is suspended, and cannot be paged; put another member on call")
            }
            (ErrCode::Forbidden, _) => "only the owner of the room may do that".to_owned(),
            (ErrCode::NoSuchMessage, _) => NO_INCIDENT.to_owned(),
            (ErrCode::NotAMember, _) if !self.names().is_empty() => {
                "you, or an account that you named, are not a member of this room; join|#room|name adds one".to_owned()
            }
            (ErrCode::TooMany, PagingRequest::Override { .. }) => {
                format!("a room has at most {OVERRIDES_MAX} overrides; remove some with override|#room|name")
            }
            // A full room gives a member's plain trigger to its overflow incident.
            (ErrCode::TooMany, PagingRequest::Trigger { only: None, dedup: None, .. }) => format!(
                "a caller can send {CALLS_PER_HOUR_MAX} pages in an hour, and a room can have {WAITING_CALLS_MAX} that are \
                 unanswered; write to the person on call instead"
            ),
            (ErrCode::TooMany, PagingRequest::Trigger { .. }) => {
                format!("a room has at most {INCIDENTS_MAX} unresolved incidents; resolve some")
            }
            (ErrCode::TooMany, _) => {
                format!("a room has at most {JOB_HEARTBEATS_MAX} heartbeats and {INCIDENTS_MAX} unresolved incidents")
            }
            _ => return self.room().map_or_else(|| Refusal::of(code), |room| Refusal::about(code, room.as_str())),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        Some(match (&**self, outcome) {
            (
                PagingRequest::Set { room, .. }
                | PagingRequest::SetTargets { room, .. }
                | PagingRequest::SetCallers { room, .. },
                Outcome::RoomSet,
            ) => OkLine::Set { room: room.as_str() },
            (PagingRequest::Override { room, .. }, Outcome::RoomSet) => OkLine::Override { room: room.as_str() },
            (PagingRequest::Trigger { .. }, Outcome::Triggered { id, result, time }) => {
                OkLine::Trigger { id: *id, result: (*result).into(), time: *time }
            }
            (PagingRequest::Acknowledge { .. }, Outcome::Counted(count)) => OkLine::Acknowledge { matched: *count },
            (PagingRequest::Escalate(_), Outcome::Counted(count)) => OkLine::Escalate { matched: *count },
            (PagingRequest::Resolve(_), Outcome::Counted(count)) => OkLine::Resolve { matched: *count },
            (PagingRequest::Heartbeat { room, .. }, Outcome::Counted(count)) => {
                OkLine::Heartbeat { room: room.as_str(), jobs: *count }
            }
            _ => return None,
        })
    }

    fn concerns(&self, name: &Name) -> bool {
        let is_target =
            matches!(&**self, PagingRequest::SetTargets { targets: Some(all), .. } if all.names.contains(name));
        self.room() == Some(name) || self.names().contains(name) || is_target
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(match &**self {
            PagingRequest::Acknowledge { which: IncidentSelector::Triggered(_), .. }
            | PagingRequest::Set { setting: PagingSetting::Escalate(_), .. } => INCIDENTS_MAX,
            PagingRequest::Set { .. } | PagingRequest::SetCallers { .. } | PagingRequest::Override { .. } => {
                ROTATION_NAMES_MAX
            }
            PagingRequest::SetTargets { .. } => 3 * TARGETS_MAX * TARGETED_BY_MAX,
            _ => self.several_ids().map_or(MENTIONS_MAX, |ids| ids.len() * MENTIONS_MAX),
        })
    }
}

fn write_setting(setting: &PagingSetting, out: &mut impl Write) -> fmt::Result {
    match setting {
        PagingSetting::Rotation { names, shifts } => {
            write!(out, "rotation|{}", join_names(names))?;
            shifts.iter().try_for_each(|shifts| write!(out, "|{}|{}", shifts.shift(), shifts.start))
        }
        PagingSetting::Escalate(duration) => write!(out, "escalate|{duration}"),
        PagingSetting::AckTimeout(None) => write!(out, "ack_timeout|{}", RoomPaging::NEVER),
        PagingSetting::AckTimeout(Some(duration)) => write!(out, "ack_timeout|{duration}"),
    }
}

fn join_names(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(" ")
}

fn write_selector(op: &str, which: &IncidentSelector, out: &mut impl Write) -> fmt::Result {
    match which {
        IncidentSelector::Id(id) => write!(out, "{op}|{id}"),
        IncidentSelector::Ids(ids) => write!(out, "{op}|{ids}"),
        IncidentSelector::Dedup(room, dedup) => write!(out, "{op}|{room}|{dedup}"),
        IncidentSelector::Triggered(room) => write!(out, "{op}|{room}"),
    }
}

fn read_setting(setting: &str) -> Option<PagingSetting> {
    Some(match split_field(setting)? {
        ("rotation", value) => {
            let (names, shifts) = split_field(value).unwrap_or((value, ""));
            let names: Vec<Name> =
                optional(names, |names| names.split(' ').map(read_name).collect())?.unwrap_or_default();
            let shifts = optional(shifts, |shifts| {
                let (shift, start) = split_field(shifts)?;
                Shifts::parse(shift, start)
            })?;
            (names.len() <= ROTATION_NAMES_MAX).then_some(PagingSetting::Rotation { names, shifts })?
        }
        ("escalate", duration) => PagingSetting::Escalate(TimeSpan::parse(duration)?),
        ("ack_timeout", RoomPaging::NEVER) => PagingSetting::AckTimeout(None),
        ("ack_timeout", duration) => PagingSetting::AckTimeout(Some(TimeSpan::parse(duration)?)),
        _ => return None,
    })
}

fn read_targets(value: &str) -> Option<NamedTargets> {
    let (after, names) = split_field(value)?;
    let after = number::parse(after).filter(|after| (1..=ROTATION_NAMES_MAX as u64).contains(after))?;
    let names: Vec<Name> = names.split(' ').map(|name| Name::either_from_log(name).ok()).collect::<Option<_>>()?;
    (names.len() <= TARGETS_MAX).then_some(NamedTargets { after, names })
}

fn read_period(period: &str) -> Option<Period> {
    let (from, until) = split_field(period)?;
    let read_time = |digits: &str| number::parse(digits).map(Millis);
    let until = read_time(until).map(Until::Time).or_else(|| TimeSpan::parse(until).map(Until::After))?;
    Some(Period { from: optional(from, read_time)?, until })
}

fn read_selector(room: &str, dedup: &str) -> Option<IncidentSelector> {
    let room = read_room(room)?;
    Some(match given(dedup) {
        Some(dedup) => IncidentSelector::Dedup(room, Dedup::new(dedup).ok()?),
        None => IncidentSelector::Triggered(room),
    })
}

fn read_alert(alert: &str) -> Option<AlertText> {
    let (mentions, text) = split_field(alert)?;
    Some(AlertText { mentions: optional(mentions, Mentions::parse)?.unwrap_or_default(), text: Text::new(text).ok()? })
}

fn read_ids(list: &str) -> Option<IncidentSelector> {
    if !list.contains(',') {
        return read_id(list).map(IncidentSelector::Id);
    }
    parse_ids(list).filter(|ids| ids.as_slice().len() <= INCIDENT_IDS_MAX).map(IncidentSelector::Ids)
}

fn read_id(digits: &str) -> Option<MessageId> {
    number::parse(digits).filter(|id| *id <= MESSAGE_ID_MAX).map(MessageId)
}

fn read_name(word: &str) -> Option<Name> {
    Name::from_log(word).ok()
}
