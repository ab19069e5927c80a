//! The requests `archive` and `unarchive`.
//!
//! An *archived* room takes no new messages, and is otherwise unchanged. An alert is never refused for that: its incident reopens the room.

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, room_for_admin};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, numbers};
use crate::requests::arguments::required;
use crate::requests::change::Change;
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::storage::{IntegrationFilter, Storage};
use crate::types::{AccountId, KeyPurpose, Name, Principal, Room};

pub(crate) const ARCHIVE: Op = Op {
    name: "archive",
    deeds: &[Deed::Archive],
    kind: |args| if is_listing(args) { OpKind::Read } else { OpKind::Keyed },
    help: "archive|#room: it takes no new messages; only for its owner or an admin; archive or archive|>after: the archived rooms",
    examples: &["archive", "archive|#ops"],
    reply: ReplyShape::Pages(&["archived"]),
    read: |args| {
        if is_listing(args) {
            return Ok(Request::ArchivedRooms { after: args.strip_prefix('>').map(Name::fold_room).transpose()? });
        }
        Ok(Request::Change(Change::Archive(ArchiveRequest { room: Name::fold_room(args)?, archives: true })))
    },
};

pub(crate) const UNARCHIVE: Op = Op {
    name: "unarchive",
    deeds: &[Deed::Archive],
    kind: |_| OpKind::Keyed,
    help: "unarchive|#room: reopens an archived room",
    examples: &["unarchive|#ops"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let room = Name::fold_room(required(args, "room")?)?;
        Ok(Request::Change(Change::Archive(ArchiveRequest { room, archives: false })))
    },
};

fn is_listing(args: &str) -> bool {
    args.is_empty() || args.starts_with('>')
}

/// Returns whether a room is set up for paging, or has an unresolved incident.
pub(crate) fn is_paging<S: Storage>(storage: &S, room: AccountId) -> Result<bool, S::Error> {
    Ok(storage.room_paging(room)?.is_some_and(|paging| !paging.rotation.is_empty())
        || storage.incidents_count(room)? > 0
        || storage.job_heartbeats_count(room)? > 0
        || storage.integrations(IntegrationFilter::Room(room))?.iter().any(|key| key.purpose == KeyPurpose::Page))
}

/// A request to archive or reopen a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveRequest {
    room: Name,
    archives: bool,
}

impl ArchiveRequest {
    fn plan<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<Room, S> {
        let room = room_for_admin(storage, me.id, Deed::Archive, &self.room)?;
        if self.archives && is_paging(storage, room.id)? { Err(Refused(ErrCode::BadRequest)) } else { Ok(room) }
    }
}

impl Rule for ArchiveRequest {
    const KIND: ChangeKind = ChangeKind::Room;

    fn read(op: &str, args: &str) -> Option<Self> {
        let archives = match op {
            numbers::ARCHIVE => true,
            numbers::UNARCHIVE => false,
            _ => return None,
        };
        Some(Self { room: Name::either_from_log(args).ok().filter(Name::is_room)?, archives })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}", if self.archives { numbers::ARCHIVE } else { numbers::UNARCHIVE }, self.room)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.plan(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let room = self.plan(storage, me)?;
        entry.set_archived(storage, &me.name, &room, self.archives)?;
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match code {
            ErrCode::Forbidden => "only the owner of the room or an admin may do that",
            ErrCode::BadRequest => {
                "this room pages; resolve its incidents, and remove its rotation, heartbeats and paging keys"
            }
            _ => return Refusal::about(code, self.room.as_str()),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let room = self.room.as_str();
        let line = if self.archives { OkLine::Archive { room } } else { OkLine::Unarchive { room } };
        (*outcome == Outcome::Noted).then_some(line)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.room == *name
    }

    fn cost(&self) -> Cost {
        Cost::Flat(super::changes::ROWS_MAX)
    }
}
