//! Parses `absence`, `swap` and `schedule`.

use std::ops::Range;

use super::actions::Period;
use super::fields::{fields, parse_period, parse_room, parse_time};
use super::schedule_changes::ScheduleChange;
use crate::requests::arguments::{BadArguments, id, required};
use crate::requests::profiles::account_names;
use crate::requests::{Op, OpKind, Request};
use crate::{Change, Millis, Name, Refusal, split_field};

const ABSENCE_FORM: &str = "absence|[from]|until";
const SWAP_FORM: &str = "swap|#room|name|[from]|until|name|[from]|until";

/// A form of `absence` or `schedule` that has its own handler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduleRequest {
    /// Lists the account's absences that have not ended.
    OwnAbsences,
    /// Lists the absences of these accounts that are in progress.
    AbsencesOf(Vec<Name>),
    /// Lists who would cover the account's shifts during an absence.
    Preview(Period),
    /// Lists the coming duties of a room.
    Room(Name),
    /// Lists the account's coming duties in all its rooms.
    Own,
    /// Lists the recorded duties of a room in a period.
    Past(Name, Range<Millis>),
    /// Becomes [`ScheduleChange::FeedKey`] once a key has been drawn.
    NewKey,
}

pub(in crate::requests) const ABSENCE: Op = Op {
    name: "absence",
    needs_login: true,
    kind: |args| match split_field(args).unwrap_or((args, "")) {
        ("preview" | "of", _) => OpKind::Read,
        _ if args.is_empty() => OpKind::Read,
        _ => OpKind::Keyed,
    },
    help: "absence|[from]|until: puts you last in every on-call order; absence: lists yours; absence|remove|id: ends one; \
           absence|preview|[from]|until: who would cover; absence|of|name…: who is absent now",
    read: |args| {
        let period = |args| -> Result<Period, BadArguments> {
            let [from, until] = fields(args)?;
            Ok(parse_period(from, until, "an absence", ABSENCE_FORM)?)
        };
        Ok(match split_field(args).unwrap_or((args, "")) {
            _ if args.is_empty() => request(ScheduleRequest::OwnAbsences),
            ("of", names) => request(ScheduleRequest::AbsencesOf(account_names(names)?)),
            ("preview", args) => request(ScheduleRequest::Preview(period(args)?)),
            ("remove", digits) => change(ScheduleChange::RemoveAbsence(id(digits)?.0)),
            _ => change(ScheduleChange::AddAbsence(period(args)?)),
        })
    },
};

pub(in crate::requests) const SWAP: Op = Op {
    name: "swap",
    needs_login: true,
    kind: |_| OpKind::Keyed,
    help: "swap|#room|name|[from]|until|name|[from]|until: adds these two overrides, or neither",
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

pub(in crate::requests) const SCHEDULE: Op = Op {
    name: "schedule",
    needs_login: true,
    kind: |args| match args {
        "key" => OpKind::Unkeyed,
        "key|remove" => OpKind::Keyed,
        _ => OpKind::Read,
    },
    help: "schedule|#room: who will be on call, and the backup; schedule: your duties in all rooms; \
           schedule|#room|past|from|until: who was; schedule|key[|remove]: a key for your calendar",
    read: |args| match (args, fields(args)?) {
        ("", _) => Ok(request(ScheduleRequest::Own)),
        ("key", _) => Ok(request(ScheduleRequest::NewKey)),
        ("key|remove", _) => Ok(change(ScheduleChange::FeedKey(None))),
        (_, [room, "", "", ""]) => Ok(request(ScheduleRequest::Room(parse_room(room)?))),
        (_, [room, "past", from, until]) => {
            let from = parse_time(required(from, "start of the period")?)?;
            let until = parse_time(required(until, "end of the period")?)?;
            if until < from {
                return Err(Refusal::bad_request("a period must end after it begins").into());
            }
            Ok(request(ScheduleRequest::Past(parse_room(room)?, from..until)))
        }
        (_, [_, other, ..]) => Err(BadArguments::invalid(other, "the word past")),
    },
};

fn request(request: ScheduleRequest) -> Request {
    Request::Schedule(Box::new(request))
}

fn change(change: ScheduleChange) -> Request {
    Request::Change(Change::Schedule(Box::new(change)))
}
