//! The `device` request, with which people list, label and sign out their devices. A *device* is a ticket or a phone.
//!
//! A removal is logged as `ticket|end` or `contact|remove`, unless it concerns a [lingering](super::lingering) connection.
//!
//! ```text
//! bob#12|69|57|Firefox on Linux      ticket 57 has this label
//! ```

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers, split_field};
use crate::limits::DISPLAY_NAME_BYTES_MAX;
use crate::requests::arguments::{BadArguments, required};
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::storage::Storage;
use crate::types::pager::ContactMethod;
use crate::types::{DisplayName, MessageId, Name, Principal, TicketDetails, TicketId};

pub(in crate::requests) const DEVICE: Op = Op {
    name: "device",
    deeds: &[Deed::ManageOwnAccount],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Unkeyed },
    help: "device: your logins and phones; device|remove|id[|anyway]: signs one out; device|label|text or device|suggest|text: names \
           this one",
    examples: &["device", "device|label|laptop", "device|remove|7"],
    reply: ReplyShape::Pages(&["device"]),
    read: |args| parse(args).map(Request::Device),
};

fn parse(args: &str) -> Result<DeviceRequest, BadArguments> {
    let (action, rest) = split_field(args).unwrap_or((args, ""));
    Ok(match action {
        "" if args.is_empty() => DeviceRequest::List,
        "label" | "suggest" => DeviceRequest::Label { label: label(rest)?, is_suggestion: action == "suggest" },
        "remove" => {
            let (id, is_confirmed) = rest.strip_suffix("|anyway").map_or((rest, false), |id| (id, true));
            DeviceRequest::Remove { id: DeviceId::parse(required(id, "id")?)?, is_confirmed }
        }
        _ => return Err(BadArguments::unknown("action", action, ["remove", "label", "suggest"])),
    })
}

/// A label follows the rules for display names.
fn label(typed: &str) -> Result<DisplayName, BadArguments> {
    let rule = || format!("a label has at most {DISPLAY_NAME_BYTES_MAX} bytes, without '@' or control characters");
    DisplayName::new(typed).map_err(|refusal| Refusal::new(refusal.code, rule()))?.ok_or(BadArguments::Missing("label"))
}

/// The forms of the `device` request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceRequest {
    /// Lists the account's devices.
    List,
    /// Labels the connection's ticket.
    Label {
        /// The new label.
        label: DisplayName,
        /// Whether a client sends it by itself. A suggestion replaces no label, and never enables a new log format.
        is_suggestion: bool,
    },
    /// Revokes a ticket, or removes a phone.
    Remove {
        /// The device.
        id: DeviceId,
        /// Whether it may be the last device that gets pages.
        is_confirmed: bool,
    },
}

/// Identifies a device within its account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceId {
    /// A browser, a terminal or a program.
    Ticket(TicketId),
    /// The phone at this service.
    Phone(ContactMethod),
    /// The key of the account's calendar.
    Calendar,
}

impl DeviceId {
    /// The error does not quote the text, because somebody may paste a ticket in place of its id.
    fn parse(text: &str) -> Result<Self, BadArguments> {
        let phone = ContactMethod::from_token(text).filter(|method| *method != ContactMethod::Push).map(Self::Phone);
        phone
            .or((text == "calendar").then_some(Self::Calendar))
            .or_else(|| number::parse(text).map(|id| Self::Ticket(TicketId(id))))
            .ok_or_else(|| {
                BadArguments::Malformed("the id is not a number, 'ntfy', 'pushover' or 'calendar'".to_owned())
            })
    }
}

impl fmt::Display for DeviceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ticket(id) => id.0.fmt(f),
            Self::Phone(method) => method.fmt(f),
            Self::Calendar => f.write_str("calendar"),
        }
    }
}

/// A new label for a ticket. It also shows that the connection which sets it is that ticket's device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelChange {
    /// The ticket.
    pub ticket: TicketId,
    /// Its label.
    pub label: DisplayName,
}

impl LabelChange {
    fn details<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<TicketDetails, S> {
        storage.ticket_details(me.id, self.ticket)?.ok_or(Refused(ErrCode::Forbidden))
    }
}

impl Rule for LabelChange {
    const KIND: ChangeKind = ChangeKind::Ticket;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (ticket, label) = split_field(args).filter(|_| op == numbers::DEVICE)?;
        Some(Self { ticket: TicketId(number::parse(ticket)?), label: DisplayName::parse(label)? })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}|{}", numbers::DEVICE, self.ticket.0, self.label)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.details(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let details = TicketDetails { label: Some(self.label.clone()), ..self.details(storage, me)? };
        storage.set_ticket_details(me.id, self.ticket, &details)?;
        entry.effects.push(Effect::TicketLabelled { at: MessageId(entry.index), ticket: self.ticket });
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        if code == ErrCode::Forbidden { Refusal::ticket_revoked() } else { Refusal::of(code) }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then_some(OkLine::DeviceLabel)
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(2)
    }
}
