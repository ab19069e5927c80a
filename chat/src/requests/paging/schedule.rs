//! Parses the requests about schedules and holds.

use std::ops::Range;

use super::fields::{fields, parse_period, parse_room, parse_time};
use crate::core::callers::Callers;
use crate::core::rights::Deed;
use crate::grammar::control::Quoted;
use crate::grammar::field::given;
use crate::grammar::{ErrCode, Millis, Refusal, split_field};
use crate::limits::{ROTATION_NAMES_MAX, SHIFTS_DEFAULT, SHIFTS_MAX, TARGETS_MAX};
use crate::pager::{
    DraftRotation, HoldChange, HoldRequest, HoursFor, NamedTargets, PagingRequest, PagingSetting, Period,
    ScheduleChange, ShiftsRequest,
};
use crate::requests::arguments::{BadArguments, id, pair, required};
use crate::requests::change::Change;
use crate::requests::profiles::account_names;
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::types::Name;
use crate::types::pager::{LocalStart, PagingHours, RoomPaging, Shifts, TimeSpan, Weekdays};

const ABSENCE_FORM: &str = "absence|[from]|until";
const SWAP_FORM: &str = "swap|#room|name|[from]|until|name|[from]|until";

/// A form of `absence`, `schedule` or `oncall` that has its own handler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduleRequest {
    /// Lists the account's absences that have not ended.
    OwnAbsences,
    /// Lists the absences of these accounts that are in progress.
    AbsencesOf(Vec<Name>),
    /// Lists who would cover the account's shifts during an absence.
    Preview(Option<Name>, Period),
    /// Lists the coming duties of a room.
    Room(Name),
    /// Lists the entries of a room's schedule, as they are or as they would be with this rotation.
    Entries(Name, Option<DraftRotation>),
    /// Lists the account's coming duties in all its rooms.
    Own,
    /// Lists the recorded duties of a room in a period.
    Past(Name, Range<Millis>),
    /// Becomes [`ScheduleChange::FeedKey`] once a key has been drawn.
    NewKey,
    /// Lists those of the account's rooms that use paging.
    PagingRooms,
    /// Lists the rooms that take callers.
    Callable,
}

pub(crate) const ABSENCE: Op = Op {
    name: "absence",
    deeds: &[Deed::ManageOwnAccount, Deed::Administer],
    kind: |args| match split_field(args).unwrap_or((args, "")) {
        ("preview" | "of", _) => OpKind::Read,
        ("for", rest) if rest.split('|').nth(1) == Some("preview") => OpKind::Read,
        _ if args.is_empty() => OpKind::Read,
        _ => OpKind::Keyed,
    },
    help: "absence|[from]|until: puts you last in every on-call order; absence: lists yours; absence|remove|id: ends one; \
           absence|preview|[from]|until: who would cover; absence|of|name…: who is absent now; \
           absence|for|name|…: an admin adds, previews or removes one for another person",
    examples: &["absence||1h", "absence|for|bob||1h", "absence|remove|7", "absence|preview||1h", "absence|of|bob"],
    reply: ReplyShape::Pages(&["absence", "cover"]),
    read: |args| {
        let period = |args| -> Result<Period, BadArguments> {
            let [from, until] = fields(args)?;
            Ok(parse_period(from, until, "an absence", ABSENCE_FORM)?)
        };
        let (name, args) = match split_field(args).unwrap_or((args, "")) {
            _ if args.is_empty() => return Ok(request(ScheduleRequest::OwnAbsences)),
            ("of", names) => return Ok(request(ScheduleRequest::AbsencesOf(account_names(names)?))),
            ("for", rest) => {
                let (name, rest) = pair(rest, "name", "period")?;
                (Some(Name::fold(name)?), rest)
            }
            _ => (None, args),
        };
        Ok(match split_field(args).unwrap_or((args, "")) {
            ("preview", args) => request(ScheduleRequest::Preview(name, period(args)?)),
            ("remove", digits) => change(ScheduleChange::RemoveAbsence(name, id(digits)?.0)),
            _ => change(ScheduleChange::AddAbsence(name, period(args)?)),
        })
    },
};

pub(crate) const SWAP: Op = Op {
    name: "swap",
    deeds: &[Deed::Cover],
    kind: |_| OpKind::Keyed,
    help: "swap|#room|name|[from]|until|name|[from]|until: adds these two overrides, or neither",
    examples: &["swap|#ops|ann||1h|bob|2100-01-01|1h"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let [room, first, first_from, first_until, second, second_from, second_until] = fields(args)?;
        required(room, "room")?;
        let (first, second) = (required(first, "name")?, required(second, "second name")?);
        let first_period = parse_period(first_from, first_until, "a shift", SWAP_FORM)?;
        let second_period = parse_period(second_from, second_until, "a shift", SWAP_FORM)?;
        let room = parse_room(room)?;
        let shifts = [(Name::fold(first)?, first_period), (Name::fold(second)?, second_period)];
        Ok(change(ScheduleChange::Swap(room, shifts)))
    },
};

pub(crate) const SCHEDULE: Op = Op {
    name: "schedule",
    deeds: &[Deed::ReadSchedule],
    kind: |args| match args {
        "key" => OpKind::Unkeyed,
        "key|remove" => OpKind::Keyed,
        _ if args.split('|').nth(1) == Some("remove") => OpKind::Keyed,
        _ => OpKind::Read,
    },
    help: "schedule|#room: who will be on call; schedule: your duties; schedule|rooms: your rooms that page; \
           schedule|#room|past|from|until: who was on call; schedule|key[|remove]: a key for your calendar; \
           schedule|#room|entries: overrides, swaps and absences; schedule|#room|remove|id: removes one",
    examples: &[
        "schedule|#ops",
        "schedule|#ops|entries|bob",
        "schedule|#ops|remove|7",
        "schedule|#ops|past|1970-01-01|2100-01-01",
    ],
    reply: ReplyShape::Pages(&["duty", "own_duty", "planned", "held", "pages", "absence", "entry", "paging_room"]),
    read: parse_schedule,
};

fn parse_schedule(args: &str) -> Result<Request, BadArguments> {
    if let [room, "entries", draft @ ..] = &args.splitn(3, '|').collect::<Vec<_>>()[..] {
        let draft = draft.first().copied().map(parse_rotation).transpose()?;
        return Ok(request(ScheduleRequest::Entries(parse_room(room)?, draft)));
    }
    match (args, fields(args)?) {
        ("", _) => Ok(request(ScheduleRequest::Own)),
        ("rooms", _) => Ok(request(ScheduleRequest::PagingRooms)),
        ("key", _) => Ok(request(ScheduleRequest::NewKey)),
        ("key|remove", _) => Ok(change(ScheduleChange::FeedKey(None))),
        (_, [room, "", "", ""]) => Ok(request(ScheduleRequest::Room(parse_room(room)?))),
        (_, [room, "remove", digits, ""]) => Ok(change(ScheduleChange::RemoveEntry(parse_room(room)?, id(digits)?.0))),
        (_, [room, "past", from, until]) => {
            let from = parse_time(required(from, "start of the period")?)?;
            let until = parse_time(required(until, "end of the period")?)?;
            if until < from {
                return Err(Refusal::bad_request("a period must end after it begins").into());
            }
            Ok(request(ScheduleRequest::Past(parse_room(room)?, from..until)))
        }
        (_, [_, other, ..]) => Err(BadArguments::invalid(other, "the word past, entries or remove")),
    }
}

fn request(request: ScheduleRequest) -> Request {
    Request::Schedule(Box::new(request))
}

fn change(change: ScheduleChange) -> Request {
    Request::Change(Change::Schedule(Box::new(change)))
}

/// The settings of `set` that belong to paging.
pub(crate) const SETTINGS: [&str; 7] = ["rotation", "then", "escalate", "ack_timeout", "hours", "hours_for", "callers"];

pub(crate) const ONCALL: Op = Op {
    name: "oncall",
    deeds: &[Deed::Call, Deed::ReadSchedule],
    kind: |_| OpKind::Read,
    help: "oncall|#room[|time]: who is on call; the owner sets that with set|#room|rotation|anna,bob|1w|2027-01-04T09:00[UTC]; \
           oncall: the rooms that anyone can page",
    examples: &["oncall|#ops", "oncall"],
    reply: ReplyShape::Pages(&[
        "rotation",
        "then",
        "override",
        "override_voided",
        "oncall",
        "skipped",
        "callers",
        "maintenance",
        "hours",
        "hours_for",
        "hold",
        "callable",
    ]),
    read: |args| {
        if args.is_empty() {
            return Ok(request(ScheduleRequest::Callable));
        }
        let [room, time] = fields(args)?;
        let at = given(time).map(parse_time).transpose()?;
        Ok(Request::OnCall { room: parse_room(room)?, at })
    },
};

pub(crate) const OVERRIDE: Op = Op {
    name: "override",
    deeds: &[Deed::Cover],
    kind: |_| OpKind::Keyed,
    help: "override|#room|name|[from]|until: puts a member on call until a time, or for a duration; override|#room|name: undoes that",
    examples: &["override|#ops|bob||1h", "override|#ops|bob"],
    reply: ReplyShape::FinalLine,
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
        Ok(Request::from(PagingRequest::Override { room: parse_room(room)?, name: Name::fold(name)?, period }))
    },
};

pub(crate) const SHIFTS: Op = Op {
    name: "shifts",
    deeds: &[Deed::ReadCalendar],
    kind: |_| OpKind::Read,
    help: "shifts|#room[|count]: the coming shifts; shifts|#room|count|names[|shift|start]: previews a rotation in today's order",
    examples: &["shifts|#ops", "shifts|#ops|3|ann,bob"],
    reply: ReplyShape::Pages(&["rotation", "turns", "shift"]),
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

pub(crate) const MAINTENANCE: Op = Op {
    name: "maintenance",
    deeds: &[Deed::Cover, Deed::HoldLong],
    kind: |_| OpKind::Keyed,
    help: "maintenance|#room|duration: holds the room's pages back for that long, and 0 ends that; \
           maintenance|#room|from|until: plans that for later, and 0 as the end cancels it",
    examples: &["maintenance|#ops|1h", "maintenance|#ops|0", "maintenance|#ops|2100-01-01|1h"],
    reply: ReplyShape::FinalLine,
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

/// Parses a `set` of one of [`SETTINGS`].
pub(crate) fn parse_setting(room: &str, what: &str, value: &str) -> Result<Request, BadArguments> {
    let setting = match what {
        "rotation" => {
            let DraftRotation { names, shifts } = parse_rotation(value)?;
            PagingSetting::Rotation { names, shifts }
        }
        "then" => {
            let targets = given(value).map(parse_targets).transpose()?;
            return Ok(Request::from(PagingRequest::SetTargets { room: Name::fold_room(room)?, targets }));
        }
        "callers" => {
            let callers = Callers::from_token(&value.to_ascii_lowercase());
            let callers = callers.ok_or_else(|| Refusal::bad_request("callers is members or anyone"))?;
            return Ok(Request::from(PagingRequest::SetCallers { room: Name::fold_room(room)?, callers }));
        }
        "hours" => return hold(room, HoldChange::Hours(given(value).map(PagingHours::new).transpose()?)),
        "hours_for" => {
            let hours_for = HoursFor::from_token(&value.to_ascii_lowercase());
            let hours_for = hours_for.ok_or_else(|| Refusal::bad_request("hours_for is all or warnings"))?;
            return hold(room, HoldChange::HoursFor(hours_for));
        }
        "escalate" => PagingSetting::Escalate(TimeSpan::new(value)?),
        _ if value == RoomPaging::NEVER => PagingSetting::AckTimeout(None),
        _ => PagingSetting::AckTimeout(Some(TimeSpan::new(value)?)),
    };
    Ok(Request::from(PagingRequest::Set { room: Name::fold_room(room)?, setting }))
}

/// Parses `names[|shift|start]`.
fn parse_rotation(value: &str) -> Result<DraftRotation, Refusal> {
    let wrong_form =
        || Refusal::bad_request("malformed rotation; write anna,bob|1w|2027-01-04T09:00[Europe/Berlin] or anna,bob");
    let (typed_names, shifts) = match fields(value).map_err(|_| wrong_form())? {
        ["", "", ""] => return Ok(DraftRotation { names: Vec::new(), shifts: None }),
        [names, "", ""] => (names, None),
        parts if parts.contains(&"") => return Err(wrong_form()),
        [names, shift, start] => (names, Some(parse_shifts(shift, start)?)),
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

/// Parses `count|names`.
fn parse_targets(value: &str) -> Result<NamedTargets, Refusal> {
    let wrong_form = || {
        Refusal::bad_request(format!(
            "write how many people come first, from 1 to {ROTATION_NAMES_MAX}, and then the targets, as in 1|#leads,max"
        ))
    };
    let [after, list] = fields(value).map_err(|_| wrong_form())?;
    let after = after.parse().ok().filter(|after| (1..=ROTATION_NAMES_MAX as u64).contains(after));
    let after = after.ok_or_else(wrong_form)?;
    if list.split(',').count() > TARGETS_MAX {
        return Err(Refusal::new(ErrCode::TooMany, format!("a room has at most {TARGETS_MAX} targets")));
    }
    let mut names = Vec::new();
    for typed in list.split(',') {
        let typed = given(typed.trim()).ok_or_else(wrong_form)?;
        let name = if typed.starts_with('#') { Name::fold_room(typed)? } else { Name::fold(typed)? };
        if names.contains(&name) {
            return Err(Refusal::bad_request(format!("{name} is a target twice")));
        }
        names.push(name);
    }
    Ok(NamedTargets { after, names })
}

fn parse_shifts(shift: &str, start: &str) -> Result<Shifts, Refusal> {
    let (length, days) = match shift.split_once(' ') {
        Some((Shifts::DAILY, days)) => {
            let wrong = || Refusal::bad_request(format!("{} are not days; write mon-fri or mon,wed", Quoted(days)));
            (Shifts::DAILY, Some(Weekdays::parse(days.trim()).ok_or_else(wrong)?))
        }
        Some((_, days)) if Weekdays::parse(days.trim()).is_some() => {
            return Err(Refusal::bad_request("days go only with shifts of 1d, as in 1d mon-fri"));
        }
        _ => (shift, None),
    };
    Ok(Shifts { length: TimeSpan::new(length)?, start: parse_start(start)?, days })
}

fn parse_start(typed: &str) -> Result<LocalStart, Refusal> {
    LocalStart::parse(typed).ok_or_else(|| {
        let example = "2027-01-04T09:00[Europe/Berlin]";
        Refusal::bad_request(format!("{} is not a local time with a time zone, such as {example}", Quoted(typed)))
    })
}

fn hold(room: &str, change: HoldChange) -> Result<Request, BadArguments> {
    Ok(Request::Change(Change::Hold(Box::new(HoldRequest { room: parse_room(room)?, change }))))
}
