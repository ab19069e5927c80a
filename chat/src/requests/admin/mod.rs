//! What admins may do: the request `admin`, and the requests `link` and `redeem` with which others use an admin's links.
//!
//! The role gives no view of direct messages or of other people's private rooms. To an admin, those look as if they did not exist. An admin
//! has no power over another admin, so that one stolen password cannot take over the others.

pub(crate) mod acceptance;
pub(crate) mod actions;
pub(crate) mod first_admin;
pub(crate) mod leavers;
pub(crate) mod links;
pub(crate) mod redemption;

use super::arguments::{BadArguments, count, id, no_args, pair, required};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::rights::Deed;
use crate::grammar::field::given;
use crate::grammar::{ErrCode, Refusal, split_field};
use crate::limits::{INVITATION_MILLIS_MAX, LINK_ROOMS_MAX, LINK_USES_MAX};
use crate::storage::{Account, ActivityRecord, Storage};
use crate::types::pager::TimeSpan;
use crate::types::{AccountId, LinkId, LinkToken, Name, Password, Principal};
use actions::AdminAction;
use links::LinkRequest;

pub(super) const ADMIN: Op = Op {
    name: "admin",
    deeds: &[Deed::Moderate, Deed::Administer],
    kind: |args| match split_field(args).map_or(args, |(action, _)| action).to_ascii_lowercase().as_str() {
        "links" | "newcomers" | "setup" => OpKind::Read,
        // A repeat has another token, so it cannot get the first answer. A second link is harmless, because nobody knows its token.
        "invite" | "reset" | "welcome" => OpKind::Unkeyed,
        _ => OpKind::Keyed,
    },
    help: "admin|invite|7d|uses|#room… or admin|reset|name or admin|links or admin|revoke|link or admin|suspend|name or \
           admin|resume|name or admin|erase|id or admin|owner|#room|name or admin|newcomers or admin|welcome|name or admin|setup: only for admins",
    examples: &[
        "admin|invite|1d|3|#ops",
        "admin|reset|bob",
        "admin|welcome|bob",
        "admin|revoke|7",
        "admin|suspend|bob",
        "admin|resume|bob",
        "admin|erase|7",
        "admin|owner|#ops|bob",
        "admin|links",
        "admin|newcomers",
        "admin|setup",
    ],
    reply: ReplyShape::Pages(&["link", "person", "picture", "setup", "access"]),
    read: |args| {
        let (action, args) = split_field(args).unwrap_or((args, ""));
        let name = |typed| Ok::<_, BadArguments>(Name::fold(required(typed, "name")?)?);
        let action = match action.to_ascii_lowercase().as_str() {
            "links" => return no_args(args, Request::Links),
            "setup" => return no_args(args, Request::HostSetup),
            "invite" => return invitation(args).map(Request::CreateLink),
            "reset" => return Ok(Request::CreateLink(LinkRequest::Reset(name(args)?))),
            "welcome" => return Ok(Request::CreateLink(LinkRequest::Welcome(name(args)?))),
            "newcomers" => {
                let wrong = || BadArguments::invalid(args, "a '>' followed by a name");
                let after = given(args).map(|after| after.strip_prefix('>').ok_or_else(wrong)).transpose()?;
                return Ok(Request::Newcomers { after: after.map(name).transpose()? });
            }
            "revoke" => AdminAction::Revoke(LinkId(id(args)?.0)),
            "suspend" => AdminAction::Suspend(name(args)?),
            "resume" => AdminAction::Resume(name(args)?),
            "erase" => AdminAction::Erase(id(args)?),
            "owner" => {
                let (room, owner) = pair(args, "room", "name")?;
                AdminAction::HandOver { owner: name(owner)?, room: Name::fold_room(room)? }
            }
            _ => {
                let actions = [
                    "invite",
                    "reset",
                    "links",
                    "revoke",
                    "suspend",
                    "resume",
                    "erase",
                    "owner",
                    "newcomers",
                    "welcome",
                    "setup",
                ];
                return Err(BadArguments::unknown("action", action, actions));
            }
        };
        Ok(Request::Change(Change::Admin(action)))
    },
};

pub(super) const LINK: Op = Op {
    name: "link",
    deeds: &[Deed::Connect],
    kind: |args| if args.contains('|') { OpKind::Unkeyed } else { OpKind::Read },
    help: "link|token: describes the link with this token; link|token|accept: joins the rooms of an invitation with your account",
    examples: &["link|link-8fca93d98d5dc850aa8cd66303cb6580", "link|link-8fca93d98d5dc850aa8cd66303cb6580|accept"],
    reply: ReplyShape::Pages(&["link"]),
    read: |args| match split_field(args) {
        Some((token, action)) if action.eq_ignore_ascii_case("accept") => Ok(Request::Accept(LinkToken::new(token)?)),
        _ => Ok(Request::Link(LinkToken::new(required(args, "token")?)?)),
    },
};

pub(super) const REDEEM: Op = Op {
    name: "redeem",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Unkeyed,
    help: "redeem|token|name|password: creates the account by an invitation, or sets its password by a reset link, and logs in",
    examples: &["redeem|link-8fca93d98d5dc850aa8cd66303cb6580|bob|password"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (token, login) = pair(args, "token", "name")?;
        let (name, password) = pair(login, "name", "password")?;
        let password = Password::chosen(password)?.ok_or(BadArguments::Missing("password"))?;
        Ok(Request::Redeem { token: LinkToken::new(token)?, name: Name::fold(name)?, password })
    },
};

/// Parses the arguments `lifetime|uses[|#room…]`.
fn invitation(args: &str) -> Result<LinkRequest, BadArguments> {
    let (lifetime, args) = pair(args, "lifetime", "number of uses")?;
    let (uses, typed_rooms) = split_field(args).unwrap_or((args, ""));
    let Some(lifetime) = TimeSpan::parse_typed(lifetime).filter(|lifetime| lifetime.millis() <= INVITATION_MILLIS_MAX)
    else {
        return Err(Refusal::bad_request("invalid lifetime; write one such as 12h or 7d, of at most 30d").into());
    };
    let Ok(Some(uses)) = count(uses, LINK_USES_MAX) else {
        let text = format!("invalid number of uses; an invitation is for 1 to {LINK_USES_MAX} people");
        return Err(Refusal::bad_request(text).into());
    };
    let mut rooms = Vec::new();
    for (number, typed) in typed_rooms.split('|').filter(|typed| !typed.is_empty()).enumerate() {
        if number == LINK_ROOMS_MAX {
            return Err(Refusal::bad_request(format!("an invitation names at most {LINK_ROOMS_MAX} rooms")).into());
        }
        let room = Name::fold_room(typed)?;
        if !rooms.contains(&room) {
            rooms.push(room);
        }
    }
    Ok(LinkRequest::Invitation { lifetime, uses: uses.get(), rooms })
}

/// The error text for an account that is not an admin.
pub const ONLY_ADMINS: &str = "only an admin may do that";

/// Returns whether the account is a *newcomer*: a person who is not suspended, and has never logged in.
pub(crate) fn is_newcomer<S: Storage>(storage: &S, account: AccountId) -> Result<bool, S::Error> {
    // A login is recorded a moment later, and early releases recorded none. A ticket proves one too.
    Ok(storage.activity_record(account, ActivityRecord::Login)?.is_none()
        && storage.activity_record(account, ActivityRecord::Bot)?.is_none()
        && !storage.is_suspended(account)?
        && storage.tickets(account)?.is_empty())
}

/// Returns the account with this name, and refuses if it is an admin, whom only the operator manages.
fn managed_account<S: Storage>(storage: &S, name: &Name) -> OrRefused<Account, S> {
    let account = storage.account(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    if storage.profile(account.id)?.is_admin { Err(Refused(ErrCode::Forbidden)) } else { Ok(account) }
}

impl ApplyContext<'_> {
    /// Makes an account an admin on behalf of the operator, or takes that role away. An account without a password is refused, because
    /// anyone can log in to it.
    pub(super) fn set_admin<S: Storage>(
        &mut self,
        storage: &mut S,
        account: Account,
        is_admin: bool,
    ) -> OrRefused<Outcome, S> {
        if is_admin && account.password.and_then(|password| password.without_suspension()).is_none() {
            return Err(Refused(ErrCode::Forbidden));
        }
        let mut profile = storage.profile(account.id)?;
        if profile.is_admin != is_admin {
            profile.is_admin = is_admin;
            storage.set_profile(account.id, &profile)?;
            self.revoke_links_of(storage, account.id)?;
            self.revoke_first_admin_link(storage)?;
            self.notify_of_profile(&Principal { name: account.name, id: account.id }, &Name::operator(), "role");
        }
        Ok(Outcome::Noted)
    }
}
