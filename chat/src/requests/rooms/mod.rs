//! Rooms: `join`, `leave`, `set` and `end` change them; `rooms` and `members` list them. [`changes`] has the rules.

use super::arguments::{BadArguments, no_args, page, required};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::grammar::{DataLine, ErrCode, Refusal, split_field};
use crate::limits::TOPIC_BYTES_MAX;
use crate::types::room::{parse_access, parse_topic_by, parse_yes_or_no};
use crate::types::{Level, Name, Room, RoomChange, Text};
use changes::RoomRequest;

pub(crate) mod abandoned;
pub(crate) mod archive;
pub(crate) mod changes;
pub(crate) mod groups;
pub(crate) mod messages;
mod ownership;
pub(super) mod plan;

pub(super) const JOIN: Op = Op {
    name: "join",
    deeds: &[Deed::Join, Deed::AddMember],
    kind: |_| OpKind::Keyed,
    help: "join|#room or join|#room|name: enters the room, or adds the account to it; creates the room if there is none",
    examples: &["join|#ops", "join|#ops|bob"],
    reply: ReplyShape::FinalLine,
    read: |args| room_and_name(args).map(|(room, name)| room_request(room, RoomChange::Join(name))),
};

pub(super) const LEAVE: Op = Op {
    name: "leave",
    deeds: &[Deed::Read, Deed::RemoveMember],
    kind: |_| OpKind::Keyed,
    help: "leave|#room or leave|#room|name: leaves the room; its owner can remove another account",
    examples: &["leave|#ops", "leave|#ops|bob"],
    reply: ReplyShape::FinalLine,
    read: |args| room_and_name(args).map(|(room, name)| room_request(room, RoomChange::Leave(name))),
};

pub(super) const ROOMS: Op = Op {
    name: "rooms",
    deeds: &[Deed::LookInto],
    kind: |_| OpKind::Read,
    help: "rooms|regex or rooms|>after|regex: the rooms whose names match, sorted (empty: all)",
    examples: &["rooms"],
    reply: ReplyShape::Pages(&["room"]),
    read: |args| page(args, Name::fold_room).map(|(after, pattern)| Request::Rooms { pattern, after }),
};

pub(super) const MEMBERS: Op = Op {
    name: "members",
    deeds: &[Deed::LookInto],
    kind: |_| OpKind::Read,
    help: "members|#room or members|#room|>after: the members of the room, the owner first, then by name",
    examples: &["members|#ops"],
    reply: ReplyShape::Pages(&["member"]),
    read: |args| {
        let (room, after) = split_field(args).unwrap_or((args, ""));
        let room = required(room, "room")?;
        let wrong = || BadArguments::invalid(after, "a '>' followed by a name");
        let after = given(after).map(|after| after.strip_prefix('>').ok_or_else(wrong)).transpose()?;
        if after.is_some_and(|after| after.contains('|')) {
            return Err(BadArguments::TooMany);
        }
        Ok(Request::Members { room: Name::fold_room(room)?, after: after.map(Name::fold).transpose()? })
    },
};

pub(super) const GROUPS: Op = Op {
    name: "groups",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "groups: your group chats, which are private rooms that are named after their people",
    examples: &["groups"],
    reply: ReplyShape::Pages(&["group"]),
    read: |args| no_args(args, Request::Groups),
};

pub(super) const END: Op = Op {
    name: "end",
    deeds: &[Deed::GiveUp],
    kind: |_| OpKind::Keyed,
    // Not a form of `delete`: `delete|$room` with an empty variable would delete the account.
    help: "end|#room: deletes the room and its messages; only for its owner",
    examples: &["end|#ops"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let room = Name::fold_room(required(args, "room")?)?;
        Ok(room_request(room, RoomChange::End))
    },
};

fn room_request(room: Name, change: RoomChange) -> Request {
    Request::Change(Change::Room(RoomRequest { room, change }))
}

/// Parses the arguments `#room[|name]`.
fn room_and_name(args: &str) -> Result<(Name, Option<Name>), BadArguments> {
    let (room, name) = split_field(args).unwrap_or((args, ""));
    let room = required(room, "room")?;
    if name.contains('|') {
        return Err(BadArguments::TooMany);
    }
    Ok((Name::fold_room(room)?, given(name).map(Name::fold).transpose()?))
}

/// The settings of a room that are not about paging.
pub(super) const SETTINGS: [&str; 6] = ["topic", "topic_by", "access", "notify", "inherit", "owner"];

/// Parses a `set` of one of [`SETTINGS`].
pub(super) fn parse_setting(room: &str, what: &str, value: &str) -> Result<Request, BadArguments> {
    let unknown = |choices: [&str; 2]| BadArguments::unknown("value", value, choices);
    let word = value.to_ascii_lowercase();
    let change = match what {
        "topic" => topic(value).map(RoomChange::Topic),
        "topic_by" => {
            Ok(RoomChange::MembersSetTopic(parse_topic_by(&word).ok_or_else(|| unknown(["owner", "members"]))?))
        }
        "access" => Ok(RoomChange::Open(parse_access(value).ok_or_else(|| unknown(["open", "closed"]))?)),
        "notify" => Ok(RoomChange::Notify(
            Level::from_token(&word).ok_or_else(|| BadArguments::unknown("level", value, Level::ALL))?,
        )),
        "inherit" => Ok(RoomChange::Inherit(parse_yes_or_no(&word).ok_or_else(|| unknown(["yes", "no"]))?)),
        "owner" if value == changes::NEXT_MEMBER => Ok(RoomChange::Offer),
        "owner" => Name::fold(value).map(RoomChange::Owner).map_err(Refusal::from),
        _ => return Err(BadArguments::unknown("setting", what, SETTINGS)),
    };
    Ok(room_request(Name::fold_room(room)?, change?))
}

fn topic(typed: &str) -> Result<Option<Text>, Refusal> {
    if typed.len() > TOPIC_BYTES_MAX {
        return Err(Refusal::new(ErrCode::BadText, format!("a topic has at most {TOPIC_BYTES_MAX} bytes")));
    }
    Ok(given(typed).map(Text::new).transpose()?)
}

/// A member in the answer to `members`. The state does not know who is online: the replica fills it in.
#[expect(missing_docs, reason = "the fields are those of the line")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSummary {
    pub name: Name,
    pub owner: bool,
    pub online: bool,
}

impl Room {
    /// Returns the `room` line that describes this room in the answer to `rooms`.
    pub fn line(&self) -> DataLine<'_> {
        let topic = self.topic.as_ref().map_or("", Text::as_str);
        DataLine::Room { name: self.name.as_str(), members: self.members, open: self.open, topic }
    }
}

impl MemberSummary {
    /// Returns the `member|…` line that describes this member in the reply to a `members` request.
    pub fn line(&self) -> DataLine<'_> {
        DataLine::Member { name: self.name.as_str(), owner: self.owner, online: self.online }
    }
}
