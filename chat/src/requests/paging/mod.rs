//! On-call paging: rotations, incidents and job heartbeats. This file parses the requests.
//!
//! ```text
//!              trigger, or a missed heartbeat
//!                          v
//!    paged (a step) <- triggered -- acknowledge --> acknowledged
//!                          |     <-- escalate, or the acknowledgement expires
//!                          v
//!                       resolved (from both states)
//! ```
//!
//! The rules only store deadlines. The leader watches them, pages, and then logs what it did ([`leader_entries`]). It also works out who is
//! on call, because that needs a time zone database, in which replicas may differ.

pub(crate) mod actions;
mod alert_groups;
pub(crate) mod answers;
mod archives;
mod arrival_order;
pub(crate) mod contacts;
pub(crate) mod duty_records;
pub(crate) mod events;
mod fields;
pub(crate) mod handoffs;
pub(crate) mod holds;
mod hook_order;
pub(crate) mod incidents;
mod job_heartbeats;
pub(crate) mod leader_entries;
pub(crate) mod monitors;
pub(crate) mod notices;
pub(crate) mod phone_entries;
pub(crate) mod records;
pub(crate) mod request;
pub(crate) mod rosters;
pub(crate) mod schedule_changes;
pub(crate) mod schedule_requests;
mod schedules;
mod snoozes;
pub(crate) mod steps;
pub(crate) mod taps;

use actions::{
    AlertText, DraftRotation, IncidentScope, IncidentSelector, JobAction, LookBack, PagingSetting, ShiftsRequest,
};
use answers::IncidentAnswer;
use fields::{fields, parse_period, parse_room, parse_time};
use holds::{HoldChange, HoldRequest};
use request::PagingRequest;

use super::arguments::{BadArguments, given, id, required};
use super::change::Change;
use super::{Op, OpKind, Request};
use crate::grammar::control::Quoted;
use crate::limits::{INCIDENT_IDS_MAX, ROTATION_NAMES_MAX, SHIFTS_DEFAULT, SHIFTS_MAX, SNOOZE_MILLIS_MAX};
use crate::{
    Dedup, ErrCode, IncidentPosition, JobName, LocalStart, MessageId, MessageIds, Name, PagingHours, Refusal,
    RoomPaging, Shifts, Text, TimeSpan, split_field,
};

/// The settings of `set` that belong to paging.
pub(crate) const SETTINGS: [&str; 4] = ["rotation", "escalate", "ack_timeout", "hours"];

pub(super) const ONCALL: Op = Op {
    name: "oncall",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "oncall|#room[|time]: who is on call; the owner sets that with set|#room|rotation|anna,bob|1w|2027-01-04T09:00[UTC]",
    read: |args| {
        let [room, time] = fields(args)?;
        let at = given(time).map(parse_time).transpose()?;
        Ok(Request::OnCall { room: parse_room(room)?, at })
    },
};

pub(super) const OVERRIDE: Op = Op {
    name: "override",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "override|#room|name|[from]|until: puts a member on call until a time, or for a duration; override|#room|name: undoes that",
    read: |args| {
        let [room, name, from, until] = fields(args)?;
        // `override|#room|name||` does not remove anything, because a script with an empty variable sends it.
        let has_period = !from.is_empty() || args.split('|').count() == 4;
        let period = if has_period {
            Some(parse_period(from, until, "an override", "override|#room|name|[from]|until")?)
        } else {
            None
        };
        required(room, "room")?;
        let name = required(name, "name")?;
        Ok(change(PagingRequest::Override { room: parse_room(room)?, name: Name::fold(name)?, period }))
    },
};

pub(super) const SHIFTS: Op = Op {
    name: "shifts",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "shifts|#room[|count]: the coming shifts; shifts|#room|count|names[|shift|start]: previews a rotation in today's order",
    read: |args| {
        let mut parts = args.splitn(3, '|');
        let room = parts.next().unwrap_or_default();
        let count = match parts.next().and_then(given) {
            Some(typed) => (typed.parse().ok().filter(|count| (1..=SHIFTS_MAX).contains(count)))
                .ok_or_else(|| BadArguments::invalid(typed, &format!("a count from 1 to {SHIFTS_MAX}")))?,
            None => SHIFTS_DEFAULT,
        };
        let draft = parts.next().map(parse_rotation).transpose()?;
        Ok(Request::Shifts(Box::new(ShiftsRequest { room: parse_room(room)?, count, draft })))
    },
};

pub(super) const MAINTENANCE: Op = Op {
    name: "maintenance",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "maintenance|#room|duration: holds the room's pages back for that long, and 0 ends that; \
           maintenance|#room|from|until: plans that for later, and 0 as the end cancels it",
    read: |args| {
        let [room, duration, until] = fields(args)?;
        required(room, "room")?;
        if args.split('|').count() == 3 {
            let from = required(duration, "start")?;
            let change = match until {
                "0" => HoldChange::Cancel(parse_time(from)?),
                _ => HoldChange::Plan(parse_period(from, until, "maintenance", "maintenance|#room|from|until")?),
            };
            return hold(room, change);
        }
        let duration = match required(duration, "duration")? {
            "0" => None,
            typed => Some(TimeSpan::new(typed)?),
        };
        hold(room, HoldChange::Maintenance(duration))
    },
};

pub(super) const TRIGGER: Op = Op {
    name: "trigger",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "trigger|#room|[name]|[dedup]|text: sends a message that pages who is on call, or the name, until a member acknowledges it",
    read: |args| {
        let [room, name, dedup, text] = required(args, "room")?.splitn(4, '|').collect::<Vec<_>>()[..] else {
            return Err(BadArguments::Malformed(
                "too few fields (name and dedup may be empty, but need their '|')".to_owned(),
            ));
        };
        let text = required(text, "text")?;
        let dedup = given(dedup).map(Dedup::new).transpose()?;
        let room = parse_room(room)?;
        let only = given(name).map(Name::fold).transpose()?;
        Ok(change(PagingRequest::Trigger { room, only, dedup, alert: AlertText::new(Text::new(text)?) }))
    },
};

pub(super) const ACKNOWLEDGE: Op = Op {
    name: "acknowledge",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "acknowledge|id[,id...][|duration] or acknowledge|#room[|dedup]: stops the paging for a while; \
           with |flaps after the duration, also if the alert resolves and fires again",
    read: |args| {
        match fields(args) {
            Ok([ids, duration, "flaps"]) => {
                return Ok(answer(IncidentAnswer::Snooze(parse_id_list(ids)?, parse_snooze(duration)?)));
            }
            Ok([ids, index, "seen"]) => return Ok(answer(IncidentAnswer::Seen(parse_id_list(ids)?, id(index)?.0))),
            _ => {}
        }
        let [first, second] = fields(args)?;
        if first.split(',').next().is_some_and(|first| id(first).is_ok()) {
            let duration = given(second).map(TimeSpan::new).transpose()?;
            return Ok(change(PagingRequest::Acknowledge { which: parse_ids(first)?, duration }));
        }
        let dedup = given(second).map(Dedup::new).transpose()?;
        let room = parse_room_in_place_of_id(first, "an id or a room")?;
        let which = match dedup {
            Some(dedup) => IncidentSelector::Dedup(room, dedup),
            None => IncidentSelector::Triggered(room),
        };
        Ok(change(PagingRequest::Acknowledge { which, duration: None }))
    },
};

pub(super) const ESCALATE: Op = Op {
    name: "escalate",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "escalate|id[|name]: pages the next account now, or else that member",
    read: |args| match split_field(args) {
        Some((first, name)) => Ok(answer(IncidentAnswer::HandOver(id(first)?, Name::fold(required(name, "name")?)?))),
        None => Ok(change(PagingRequest::Escalate(id(args)?))),
    },
};

pub(super) const RESOLVE: Op = Op {
    name: "resolve",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "resolve|id[,id...] or resolve|#room|dedup: ends the incidents",
    read: |args| {
        let which = match fields(args)? {
            [room, ""] if room.starts_with('#') => return Err(BadArguments::Missing("deduplication key")),
            [first, ""] => parse_ids(first)?,
            [room, dedup] => {
                let dedup = Dedup::new(dedup)?;
                IncidentSelector::Dedup(parse_room_in_place_of_id(room, "a room")?, dedup)
            }
        };
        Ok(change(PagingRequest::Resolve(which)))
    },
};

pub(super) const INCIDENTS: Op = Op {
    name: "incidents",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "incidents[|#room]: the unresolved incidents; incidents|[#room or id]|details: with their last page; \
           incidents|#room|resolved|from|until: past ones; incidents|id|timeline: its events; incidents|id[,id...]|cards: their alerts",
    read: |args| {
        match args.split('|').nth(1) {
            Some("cards") => return Ok(Request::Cards(parse_id_list(fields::<2>(args)?[0])?)),
            Some("resolved") => return parse_resolved(args),
            Some("timeline") => return Ok(Request::LookBack(LookBack::Timeline(id(fields::<2>(args)?[0])?))),
            _ => {}
        }
        let (first, with_details) = args.strip_suffix("|details").map_or((args, false), |first| (first, true));
        let [first] = fields(first)?;
        let scope = match id(first) {
            Ok(id) if with_details => IncidentScope::One(id),
            _ if first.is_empty() => IncidentScope::All,
            _ => IncidentScope::Room(Name::fold_room(first)?),
        };
        Ok(Request::Incidents { scope, with_details })
    },
};

pub(super) const HEARTBEAT: Op = Op {
    name: "heartbeat",
    needs_login: true,
    kind: |args| match split_field(args) {
        None | Some((_, "")) => OpKind::Read,
        Some(_) => OpKind::Keyed,
    },
    help: "heartbeat|#room|name[|timeout]: a job ran, and pages if it stays silent; as the timeout, fail[|text] pages now, and 0 removes \
           it; heartbeat|#room: all jobs",
    read: |args| {
        let (room, args) = split_field(args).unwrap_or((args, ""));
        if args.is_empty() {
            return Ok(Request::JobHeartbeats(parse_room(room)?));
        }
        let (name, args) = split_field(args).unwrap_or((args, ""));
        let name = JobName::new(name)?;
        let action = match split_field(args).unwrap_or((args, "")) {
            ("fail", "") => JobAction::Fail(AlertText::new(Text::new(&format!("heartbeat {name} failed"))?)),
            ("fail", text) => JobAction::Fail(AlertText::new(Text::new(&format!("heartbeat {name} failed: {text}"))?)),
            ("0", "") => JobAction::Remove,
            (timeout, "") => JobAction::Report(given(timeout).map(TimeSpan::new).transpose()?),
            _ => return Err(BadArguments::TooMany),
        };
        Ok(change(PagingRequest::Heartbeat { room: parse_room(room)?, name, action }))
    },
};

/// Parses a `set` of one of [`SETTINGS`].
pub(super) fn parse_setting(room: &str, what: &str, value: &str) -> Result<Request, BadArguments> {
    let setting = match what {
        "rotation" => {
            let DraftRotation { names, shifts } = parse_rotation(value)?;
            PagingSetting::Rotation { names, shifts }
        }
        "hours" => return hold(room, HoldChange::Hours(given(value).map(PagingHours::new).transpose()?)),
        "escalate" => PagingSetting::Escalate(TimeSpan::new(value)?),
        _ if value == RoomPaging::NEVER => PagingSetting::AckTimeout(None),
        _ => PagingSetting::AckTimeout(Some(TimeSpan::new(value)?)),
    };
    Ok(change(PagingRequest::Set { room: Name::fold_room(room)?, setting }))
}

/// Parses one id, or several with commas between them.
fn parse_id_list(typed: &str) -> Result<MessageIds, BadArguments> {
    let ids = typed.split(',').map(id).collect::<Result<_, _>>()?;
    let ids = MessageIds::new(ids).expect("a split has at least one part");
    if ids.as_slice().len() > INCIDENT_IDS_MAX {
        return Err(
            Refusal::new(ErrCode::TooMany, format!("a request names at most {INCIDENT_IDS_MAX} incidents")).into()
        );
    }
    Ok(ids)
}

fn parse_ids(typed: &str) -> Result<IncidentSelector, BadArguments> {
    let ids = parse_id_list(typed)?;
    Ok(if let [id] = ids.as_slice() { IncidentSelector::Id(*id) } else { IncidentSelector::Ids(ids) })
}

fn parse_snooze(typed: &str) -> Result<Option<TimeSpan>, BadArguments> {
    if required(typed, "duration")? == "0" {
        return Ok(None);
    }
    let duration = TimeSpan::new(typed)?;
    if duration.millis() > SNOOZE_MILLIS_MAX {
        return Err(Refusal::bad_request(
            "a snooze across flaps lasts at most 24h; for longer, silence the alert in its monitor",
        )
        .into());
    }
    Ok(Some(duration))
}

/// Parses `#room|resolved|from|until[,id]`.
fn parse_resolved(args: &str) -> Result<Request, BadArguments> {
    let [room, _, from, until] = fields(args)?;
    let from = parse_time(required(from, "start of the period")?)?;
    let before = match required(until, "end of the period")?.split_once(',') {
        Some((time, last)) => IncidentPosition { time: parse_time(time)?, id: id(last)? },
        None => IncidentPosition { time: parse_time(until)?, id: MessageId(0) },
    };
    if before.time < from {
        return Err(Refusal::bad_request("a period must end after it begins").into());
    }
    Ok(Request::LookBack(LookBack::Resolved { room: parse_room(room)?, from, before }))
}

/// Parses `names[|shift|start]`.
fn parse_rotation(value: &str) -> Result<DraftRotation, Refusal> {
    let wrong_form =
        || Refusal::bad_request("malformed rotation; write anna,bob|1w|2027-01-04T09:00[Europe/Berlin] or anna,bob");
    let (typed_names, shifts) = match fields(value).map_err(|_| wrong_form())? {
        ["", "", ""] => return Ok(DraftRotation { names: Vec::new(), shifts: None }),
        [names, "", ""] => (names, None),
        parts if parts.contains(&"") => return Err(wrong_form()),
        [names, length, start] => (names, Some(Shifts { length: TimeSpan::new(length)?, start: parse_start(start)? })),
    };
    if typed_names.split(',').count() > ROTATION_NAMES_MAX {
        return Err(Refusal::new(ErrCode::TooMany, format!("a rotation has at most {ROTATION_NAMES_MAX} names")));
    }
    let mut names = Vec::new();
    for typed in typed_names.split(',') {
        let name = Name::fold(given(typed.trim()).ok_or_else(wrong_form)?)?;
        if names.contains(&name) {
            return Err(Refusal::bad_request(format!("{name} is in the rotation twice")));
        }
        names.push(name);
    }
    Ok(DraftRotation { names, shifts })
}

fn parse_start(typed: &str) -> Result<LocalStart, Refusal> {
    LocalStart::parse(typed).ok_or_else(|| {
        let example = "2027-01-04T09:00[Europe/Berlin]";
        Refusal::bad_request(format!("{} is not a local time with a time zone, such as {example}", Quoted(typed)))
    })
}

/// Parses a field that may be an id or a room. Without a `#` it is neither, so the reply shows both forms.
fn parse_room_in_place_of_id(typed: &str, expected: &str) -> Result<Name, BadArguments> {
    match Name::fold_room(required(typed, "id or room")?) {
        Err(_) if !typed.starts_with('#') => Err(BadArguments::invalid(typed, expected)),
        room => Ok(room?),
    }
}

fn change(request: PagingRequest) -> Request {
    Request::Change(Change::Paging(Box::new(request)))
}

fn answer(answer: IncidentAnswer) -> Request {
    Request::Change(Change::Answer(Box::new(answer)))
}

fn hold(room: &str, change: HoldChange) -> Result<Request, BadArguments> {
    Ok(Request::Change(Change::Hold(Box::new(HoldRequest { room: parse_room(room)?, change }))))
}
