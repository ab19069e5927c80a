//! The use of an invitation by an account that exists already.

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused, catch_refusal};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, may};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::numbers::LINK;
use crate::grammar::{ErrCode, OkLine, Refusal, number};
use crate::limits::LINK_ROOMS_MAX;
use crate::requests::rooms::changes::ROWS_MAX;
use crate::requests::rooms::plan::check_limits;
use crate::storage::Storage;
use crate::types::{Departure, Link, LinkId, LinkPurpose, LinkState, Name, Principal, Room};

/// An account's request to join the rooms of this invitation. The replica that proposes it has checked the token.
///
/// If there is no room to join, it succeeds without counting as a use. So it can be repeated, even after it took the last use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance(pub LinkId);

impl Acceptance {
    /// Makes the checks that need no time. Returns the link, and the rooms that it opens to the account.
    fn examine<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<(Link, Vec<Room>), S> {
        let link = storage.link(self.0)?.filter(|link| !link.is_revoked).ok_or(Refused(ErrCode::Forbidden))?;
        let LinkPurpose::Invitation(ids) = &link.purpose else { return Err(Refused(ErrCode::Forbidden)) };
        let mut rooms = Vec::new();
        for id in ids {
            let Some(room) = storage.room(*id)? else { continue };
            let removal = Departure { room: room.id, account: me.id, added_by: None };
            let is_kept_out = !room.open && storage.has_departure(&removal)?;
            if !is_kept_out
                && !rooms.contains(&room)
                && storage.member(room.id, me.id)?.is_none()
                && may(storage, link.creator, Deed::LookInto, &room)?
            {
                rooms.push(room);
            }
        }
        if link.uses_left == 0 && !rooms.is_empty() { Err(Refused(ErrCode::Forbidden)) } else { Ok((link, rooms)) }
    }
}

impl Rule for Acceptance {
    const KIND: ChangeKind = ChangeKind::Admin;

    fn read(op: &str, args: &str) -> Option<Self> {
        number::parse(args).filter(|_| op == LINK).map(|id| Self(LinkId(id)))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{LINK}|{}", self.0)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.examine(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let (link, rooms) = self.examine(storage, me)?;
        if link.state(entry.time) == LinkState::Expired {
            return Err(Refused(ErrCode::Forbidden));
        }
        entry.record_invitation_use(storage, me.id, link.id)?;
        let mut entered = 0;
        for room in rooms {
            if catch_refusal(check_limits(storage, entry.quota, &room, me.id, None))?.is_ok() {
                entry.enter(storage, me, room, me)?;
                entered += 1;
            }
        }
        if entered > 0 {
            storage.set_link(&Link { uses_left: link.uses_left - 1, ..link })?;
        }
        Ok(Outcome::Counted(entered))
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::Forbidden => Refusal::new(code, "this link is not a valid invitation; ask an admin for a new one"),
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        if let Outcome::Counted(entered) = outcome { Some(OkLine::LinkAccepted { entered: *entered }) } else { None }
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(LINK_ROOMS_MAX * ROWS_MAX)
    }
}
