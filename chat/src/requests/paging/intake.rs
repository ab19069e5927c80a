//! Parses `trigger` and `heartbeat`.

use super::fields::parse_room;
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::grammar::split_field;
use crate::pager::{AlertText, JobAction, PagingRequest};
use crate::requests::arguments::{BadArguments, required};
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::types::pager::{Dedup, JobName, TimeSpan};
use crate::types::{Name, Text};

pub(crate) const TRIGGER: Op = Op {
    name: "trigger",
    deeds: &[Deed::Page, Deed::Call],
    kind: |_| OpKind::Keyed,
    help: "trigger|#room|[name]|[dedup]|text: sends a message that pages who is on call, or the name, until a member acknowledges it",
    examples: &["trigger|#ops|||hello", "trigger|#ops|bob|db1|down"],
    reply: ReplyShape::FinalLine,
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
        Ok(Request::from(PagingRequest::Trigger { room, only, dedup, alert: AlertText::new(Text::new(text)?) }))
    },
};

pub(crate) const HEARTBEAT: Op = Op {
    name: "heartbeat",
    deeds: &[Deed::Page],
    kind: |args| match split_field(args) {
        None | Some((_, "")) => OpKind::Read,
        Some(_) => OpKind::Keyed,
    },
    help: "heartbeat|#room|name[|timeout]: a job ran, and pages if it stays silent; as the timeout, fail[|text] pages now, and 0 removes \
           it; heartbeat|#room: all jobs",
    examples: &["heartbeat|#ops", "heartbeat|#ops|backup|1h", "heartbeat|#ops|backup|fail"],
    reply: ReplyShape::Pages(&["heartbeat"]),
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
        Ok(Request::from(PagingRequest::Heartbeat { room: parse_room(room)?, name, action }))
    },
};
