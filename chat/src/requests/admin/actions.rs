//! The actions of an admin that create no link: revoking one, suspending and resuming accounts, erasing messages, and handing over rooms.

use std::fmt::{self, Write};

use super::{ONLY_ADMINS, managed_account};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, may, require_admin, room_for_admin};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::numbers::ADMIN;
use crate::grammar::{ErrCode, OkLine, Refusal, number, split_field};
use crate::limits::STORED_LINKS_MAX;
use crate::requests::accounts::set_suspended;
use crate::requests::rooms::plan::other_member;
use crate::storage::Storage;
use crate::types::{AccountId, Link, LinkId, MessageId, Name, Principal};

/// An action that only an admin may take. Its log entry names the admin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminAction {
    /// `admin|revoke`: revokes a link of any admin.
    Revoke(LinkId),
    /// `admin|suspend`: suspends an account that is not an admin.
    Suspend(Name),
    /// `admin|resume`: lifts the suspension of such an account.
    Resume(Name),
    /// `admin|erase`: removes a message from a room.
    Erase(MessageId),
    /// `admin|owner`: gives a room to one of its members.
    HandOver {
        /// The room.
        room: Name,
        /// The member who becomes the owner of the room.
        owner: Name,
    },
}

/// Prints the arguments of the `admin` request that asks for this action.
impl fmt::Display for AdminAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Revoke(link) => write!(f, "revoke|{link}"),
            Self::Suspend(name) => write!(f, "suspend|{name}"),
            Self::Resume(name) => write!(f, "resume|{name}"),
            Self::Erase(id) => write!(f, "erase|{id}"),
            Self::HandOver { room, owner } => write!(f, "owner|{room}|{owner}"),
        }
    }
}

impl AdminAction {
    /// Describes the finished action for the diagnostic log, as the words after the admin's name.
    pub fn describe(&self) -> String {
        match self {
            Self::Revoke(link) => format!("revoked link {link}"),
            Self::Suspend(name) => format!("suspended the account {name}"),
            Self::Resume(name) => format!("resumed the account {name}"),
            Self::Erase(id) => format!("erased message {id}"),
            Self::HandOver { room, owner } => format!("gave the room {room} to {owner}"),
        }
    }
}

impl Rule for AdminAction {
    const KIND: ChangeKind = ChangeKind::Admin;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (action, args) = split_field(args).filter(|_| op == ADMIN)?;
        let account = |name| Name::from_log(name).ok();
        Some(match action {
            "revoke" => Self::Revoke(LinkId(number::parse(args)?)),
            "suspend" => Self::Suspend(account(args)?),
            "resume" => Self::Resume(account(args)?),
            "erase" => Self::Erase(MessageId(number::parse(args)?)),
            "owner" => {
                let (room, owner) = split_field(args)?;
                Self::HandOver { room: Name::either_from_log(room).ok().filter(Name::is_room)?, owner: account(owner)? }
            }
            _ => return None,
        })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{ADMIN}|{self}")
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        require_admin(storage, me.id)?;
        match self {
            Self::Revoke(id) => link(storage, *id).map(drop),
            Self::Suspend(name) | Self::Resume(name) => managed_account(storage, name).map(drop),
            Self::Erase(id) => room_of_message(storage, me.id, *id).map(drop),
            Self::HandOver { room, owner } => {
                other_member(storage, &room_for_admin(storage, me.id, Deed::Moderate, room)?, owner).map(drop)
            }
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        require_admin(storage, me.id)?;
        match self {
            Self::Revoke(id) => entry.revoke_link(storage, link(storage, *id)?)?,
            Self::Suspend(name) => set_suspended(storage, entry, managed_account(storage, name)?, true)?,
            Self::Resume(name) => set_suspended(storage, entry, managed_account(storage, name)?, false)?,
            Self::Erase(id) => {
                let room = room_of_message(storage, me.id, *id)?;
                entry.erase(storage, &me.name, &[(room, *id)])?;
            }
            Self::HandOver { room, owner } => {
                room_for_admin(storage, me.id, Deed::Moderate, room)?;
                entry.appoint_owner(storage, &me.name, room, owner)?;
            }
        }
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, self) {
            (ErrCode::Forbidden, Self::Suspend(_) | Self::Resume(_)) => {
                format!("{ONLY_ADMINS}, and only the operator can suspend or resume an admin")
            }
            (ErrCode::Forbidden, _) => ONLY_ADMINS.to_owned(),
            (ErrCode::BadRequest, _) => "no link has this id; 'admin|links' lists the valid ones".to_owned(),
            (ErrCode::NoSuchMessage, _) => "no room that you can see has a message with this id".to_owned(),
            (ErrCode::NotAMember, Self::HandOver { room, owner }) => {
                format!("{owner} is not a member of {room}; any member can add the account")
            }
            _ => return Refusal::of(code),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then(|| match self {
            Self::Revoke(id) => OkLine::AdminRevoke { id: *id },
            Self::Suspend(name) => OkLine::AdminSuspend { name: name.as_str() },
            Self::Resume(name) => OkLine::AdminResume { name: name.as_str() },
            Self::Erase(id) => OkLine::AdminErase { id: *id },
            Self::HandOver { room, .. } => OkLine::AdminOwner { room: room.as_str() },
        })
    }

    fn concerns(&self, name: &Name) -> bool {
        match self {
            Self::Revoke(_) | Self::Erase(_) => false,
            Self::Suspend(account) | Self::Resume(account) => account == name,
            Self::HandOver { room, owner } => room == name || owner == name,
        }
    }

    fn cost(&self) -> Cost {
        Cost::Flat(STORED_LINKS_MAX)
    }
}

fn link<S: Storage>(storage: &S, id: LinkId) -> OrRefused<Link, S> {
    storage.link(id)?.ok_or(Refused(ErrCode::BadRequest))
}

/// Returns the room that has this message, and refuses with `NO_SUCH_MESSAGE` unless there is one that the admin can see.
fn room_of_message<S: Storage>(storage: &S, admin: AccountId, id: MessageId) -> OrRefused<AccountId, S> {
    if let Some((_, to)) = storage.sender_and_recipient(id)?
        && let Some(room) = storage.room(to)?
        && may(storage, admin, Deed::LookInto, &room)?
        && storage.message_in_mailbox(room.id, id)?.is_some()
    {
        return Ok(room.id);
    }
    Err(Refused(ErrCode::NoSuchMessage))
}
