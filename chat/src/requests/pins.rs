//! Pinned messages: `pin` and `unpin` change them, and `pins` lists those of a room.

use std::fmt::{self, Write};

use super::arguments::{id, required};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::core::visible::{VisibleMessage, visible_message};
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers};
use crate::limits::PINS_MAX;
use crate::storage::Storage;
use crate::types::{EventKind, Fact, MessageId, Name, Principal};

pub(super) const PIN: Op = Op {
    name: "pin",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "pin|id: pins the message in its room",
    examples: &["pin|7"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Change(Change::Pin(PinRequest { id: id(args)?, is_pinned: true }))),
};

pub(super) const UNPIN: Op = Op {
    name: "unpin",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "unpin|id: removes the pin of the message",
    examples: &["unpin|7"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Change(Change::Pin(PinRequest { id: id(args)?, is_pinned: false }))),
};

pub(super) const PINS: Op = Op {
    name: "pins",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "pins|#room: the pinned messages of the room, oldest first",
    examples: &["pins|#ops"],
    reply: ReplyShape::Pages(&["past"]),
    read: |args| Ok(Request::Pins(Name::fold_room(required(args, "room")?)?)),
};

/// A request to pin a message of a room, or to remove its pin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinRequest {
    /// The message.
    pub id: MessageId,
    /// Whether the message is to be pinned afterwards.
    pub is_pinned: bool,
}

impl PinRequest {
    /// Validates the request. Returns the message, and its present pin.
    fn plan<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<(VisibleMessage, Option<Fact>), S> {
        let visible = visible_message(storage, me.id, self.id)?;
        if !visible.message.to.is_room() {
            return Err(Refused(ErrCode::Forbidden));
        }
        let pin = storage.facts(self.id)?.pin().cloned();
        if self.is_pinned && pin.is_none() && storage.pins(visible.to)?.len() >= PINS_MAX {
            return Err(Refused(ErrCode::TooMany));
        }
        Ok((visible, pin))
    }
}

impl Rule for PinRequest {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        let is_pinned = match op {
            numbers::PIN => true,
            numbers::UNPIN => false,
            _ => return None,
        };
        Some(Self { id: MessageId(number::parse(args)?), is_pinned })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}", if self.is_pinned { numbers::PIN } else { numbers::UNPIN }, self.id)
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
        let (visible, pin) = self.plan(storage, me)?;
        let (pin, what) = match (pin, self.is_pinned) {
            (None, true) => (Fact::Pinned { room: visible.to, by: me.id, time: entry.time }, EventKind::Pinned),
            (Some(pin), false) => (pin, EventKind::Unpinned),
            (Some(_), true) | (None, false) => return Ok(Outcome::Noted),
        };
        storage.set_fact(self.id, &pin, self.is_pinned)?;
        entry.notify_readers(storage, &visible, &me.name, what, &self.id.to_string())?;
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::Forbidden => Refusal::new(code, "only the messages of a room can be pinned"),
            ErrCode::TooMany => Refusal::new(code, format!("a room has at most {PINS_MAX} pins; remove one first")),
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let line = if self.is_pinned { OkLine::Pin { id: self.id } } else { OkLine::Unpin { id: self.id } };
        (*outcome == Outcome::Noted).then_some(line)
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(PINS_MAX)
    }
}
