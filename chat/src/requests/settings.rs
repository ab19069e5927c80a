//! The request `set`, which changes a setting of a room or of its paging.

use super::arguments::{BadArguments, pair};
use super::paging::schedule;
use super::{Op, OpKind, ReplyShape, rooms};
use crate::core::rights::Deed;
use crate::grammar::split_field;

pub(super) const SET: Op = Op {
    name: "set",
    deeds: &[Deed::SetTopic, Deed::ChangeRoom, Deed::GiveUp, Deed::SetSchedule],
    kind: |_| OpKind::Keyed,
    help: "set|#room|setting|value: only for its owner: topic, owner, access (open or closed), notify (all, mentioned or nothing), \
           topic_by (owner or members), rotation, then, callers (members or anyone), hours, hours_for, escalate and ack_timeout. \
           set|#room|inherit|no: you never inherit it",
    examples: &[
        "set|#ops|access|open",
        "set|#ops|owner|bob",
        "set|#ops|owner|*",
        "set|#ops|inherit|no",
        "set|#ops|topic|disks",
        "set|#ops|rotation|bob|1w|2027-01-04T09:00[UTC]",
        "set|#ops|then|1|bob",
        "set|#ops|callers|anyone",
        "set|#ops|escalate|5m",
        "set|#ops|hours|9-17[UTC]",
        "set|#ops|hours_for|warnings",
    ],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (room, setting) = pair(args, "room", "setting")?;
        let (typed, value) = match split_field(setting) {
            Some((typed, value)) => (typed, Ok(value)),
            None => (setting, Err(BadArguments::Missing("value"))),
        };
        let what = typed.to_ascii_lowercase();
        if rooms::SETTINGS.contains(&what.as_str()) {
            rooms::parse_setting(room, &what, value?)
        } else if schedule::SETTINGS.contains(&what.as_str()) {
            schedule::parse_setting(room, &what, value?)
        } else {
            Err(BadArguments::unknown("setting", typed, rooms::SETTINGS.iter().chain(&schedule::SETTINGS)))
        }
    },
};
