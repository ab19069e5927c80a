//! Parses `acknowledge`, `escalate`, `resolve` and `incidents`.

use super::fields::{fields, parse_room, parse_time};
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::grammar::{ErrCode, Refusal, split_field};
use crate::limits::{INCIDENT_IDS_MAX, SNOOZE_MILLIS_MAX};
use crate::pager::{IncidentAnswer, IncidentScope, IncidentSelector, LookBack, PagingRequest};
use crate::requests::arguments::{BadArguments, id, required};
use crate::requests::change::Change;
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::types::pager::{Dedup, IncidentPosition, TimeSpan};
use crate::types::{MessageId, MessageIds, Name};

pub(crate) const ACKNOWLEDGE: Op = Op {
    name: "acknowledge",
    deeds: &[Deed::Answer],
    kind: |_| OpKind::Keyed,
    help: "acknowledge|id[,id...][|duration] or acknowledge|#room[|dedup]: stops the paging for a while; \
           with |flaps after the duration, also if the alert resolves and fires again",
    examples: &["acknowledge|7", "acknowledge|7,8", "acknowledge|7|9|seen", "acknowledge|7|1h|flaps"],
    reply: ReplyShape::FinalLine,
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
            return Ok(Request::from(PagingRequest::Acknowledge { which: parse_ids(first)?, duration }));
        }
        let dedup = given(second).map(Dedup::new).transpose()?;
        let room = parse_room_in_place_of_id(first, "an id or a room")?;
        let which = match dedup {
            Some(dedup) => IncidentSelector::Dedup(room, dedup),
            None => IncidentSelector::Triggered(room),
        };
        Ok(Request::from(PagingRequest::Acknowledge { which, duration: None }))
    },
};

pub(crate) const ESCALATE: Op = Op {
    name: "escalate",
    deeds: &[Deed::Answer],
    kind: |_| OpKind::Keyed,
    help: "escalate|id[|name]: pages the next account now, or else that member",
    examples: &["escalate|7", "escalate|7|bob"],
    reply: ReplyShape::FinalLine,
    read: |args| match split_field(args) {
        Some((first, name)) => Ok(answer(IncidentAnswer::HandOver(id(first)?, Name::fold(required(name, "name")?)?))),
        None => Ok(Request::from(PagingRequest::Escalate(id(args)?))),
    },
};

pub(crate) const RESOLVE: Op = Op {
    name: "resolve",
    deeds: &[Deed::Answer],
    kind: |_| OpKind::Keyed,
    help: "resolve|id[,id...] or resolve|#room|dedup: ends the incidents",
    examples: &["resolve|7", "resolve|7,8", "resolve|#ops|db1"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let which = match fields(args)? {
            [room, ""] if room.starts_with('#') => return Err(BadArguments::Missing("deduplication key")),
            [first, ""] => parse_ids(first)?,
            [room, dedup] => {
                let dedup = Dedup::new(dedup)?;
                IncidentSelector::Dedup(parse_room_in_place_of_id(room, "a room")?, dedup)
            }
        };
        Ok(Request::from(PagingRequest::Resolve(which)))
    },
};

pub(crate) const INCIDENTS: Op = Op {
    name: "incidents",
    deeds: &[Deed::Answer],
    kind: |_| OpKind::Read,
    help: "incidents[|#room]: the unresolved incidents; incidents|[#room or id]|details: with their last page; \
           incidents|#room|resolved|from|until: past ones; incidents|id|timeline: its events; incidents|id[,id...]|cards: their alerts",
    examples: &[
        "incidents",
        "incidents|#ops|details",
        "incidents|7|timeline",
        "incidents|7,8|cards",
        "incidents|#ops|resolved|1970-01-01|2100-01-01",
    ],
    reply: ReplyShape::Pages(&[
        "incident",
        "incident_details",
        "incident_severity",
        "incident_summary",
        "incident_held",
        "incident_grown",
        "incident_event",
        "incident_snooze",
        "incident_hand_over",
        "card",
        "card_snooze",
        "card_due",
        "alert",
        "alert_description",
        "alert_label",
        "alert_link",
    ]),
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

/// Parses a field that may be an id or a room. Without a `#` it is neither, so the reply shows both forms.
fn parse_room_in_place_of_id(typed: &str, expected: &str) -> Result<Name, BadArguments> {
    match Name::fold_room(required(typed, "id or room")?) {
        Err(_) if !typed.starts_with('#') => Err(BadArguments::invalid(typed, expected)),
        room => Ok(room?),
    }
}

fn answer(answer: IncidentAnswer) -> Request {
    Request::Change(Change::Answer(Box::new(answer)))
}
