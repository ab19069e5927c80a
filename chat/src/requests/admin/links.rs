//! How links are created and revoked. In the log, a new link looks like this:
//!
//! ```text
//! ann#2|48|invite|7d|5|#ops #general|<password fingerprint>|<SHA-256 of the token>
//! ann#2|48|reset|bob|<password fingerprint>|<SHA-256 of the token>
//! ann#2|48|welcome|bob|<password fingerprint>|<SHA-256 of the token>
//! ```
//!
//! A link is revoked as soon as it could no longer be created. So its use needs no check of the admin's present role.

use std::fmt::{self, Write};

use super::{ONLY_ADMINS, is_newcomer, managed_account};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, refuse_program, require_admin, room_for_admin};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::numbers::ADMIN;
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, number, split_field};
use crate::limits::{
    LINK_ROOMS_MAX, RESET_LINK_MILLIS, STORED_LINKS_MAX, VALID_LINKS_MAX, WELCOME_LINK_MILLIS, WELCOME_LINKS_MAX,
};
use crate::storage::Storage;
use crate::types::pager::TimeSpan;
use crate::types::{AccountId, Link, LinkId, LinkPurpose, LinkState, Name, PasswordFingerprint, Principal, TicketHash};

/// The link that an admin asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkRequest {
    /// `admin|invite`: an invitation.
    Invitation {
        /// How long it is valid.
        lifetime: TimeSpan,
        /// How many people can use it.
        uses: u32,
        /// The rooms to which it adds them.
        rooms: Vec<Name>,
    },
    /// `admin|reset`: a link that sets the password of this account once.
    Reset(Name),
    /// `admin|welcome`: a link with which a person who has never logged in chooses a password.
    Welcome(Name),
}

impl LinkRequest {
    /// Describes the link for the diagnostic log.
    pub fn describe(&self) -> String {
        match self {
            Self::Invitation { lifetime, uses, rooms } => {
                format!("an invitation (uses: {uses}, lifetime: {lifetime}, rooms: [{}])", joined(rooms))
            }
            Self::Welcome(name) => format!("a welcome for {name}"),
            Self::Reset(name) => format!("a reset of the password of {name}"),
        }
    }
}

fn joined(rooms: &[Name]) -> String {
    rooms.iter().map(Name::as_str).collect::<Vec<_>>().join(" ")
}

/// The creation of a link, as the log stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewLink {
    /// What the admin has asked for.
    pub request: LinkRequest,
    /// Identifies the password with which the admin logged in. The link is not created if that has been replaced meanwhile.
    pub password_fingerprint: PasswordFingerprint,
    /// The SHA-256 of the link's token.
    pub hash: TicketHash,
}

impl NewLink {
    /// Validates the request, and resolves its names.
    fn purpose<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<LinkPurpose, S> {
        let password = storage.account(&me.name)?.and_then(|account| account.password);
        if PasswordFingerprint::of(password.as_ref()) != self.password_fingerprint {
            return Err(Refused(ErrCode::NotLoggedIn));
        }
        require_admin(storage, me.id)?;
        match &self.request {
            LinkRequest::Invitation { rooms, .. } => {
                let ids =
                    rooms.iter().map(|name| room_for_admin(storage, me.id, Deed::Moderate, name).map(|room| room.id));
                ids.collect::<Result<_, _>>().map(LinkPurpose::Invitation)
            }
            LinkRequest::Reset(name) => {
                let account = managed_account(storage, name)?.id;
                refuse_program(storage, name)?;
                if storage.is_suspended(account)? {
                    return Err(Refused(ErrCode::Forbidden));
                }
                Ok(LinkPurpose::Reset(account))
            }
            LinkRequest::Welcome(name) => {
                let account = managed_account(storage, name)?.id;
                refuse_program(storage, name)?;
                if !is_newcomer(storage, account)? {
                    return Err(Refused(ErrCode::Forbidden));
                }
                Ok(LinkPurpose::Welcome(account))
            }
        }
    }
}

impl Rule for Box<NewLink> {
    const KIND: ChangeKind = ChangeKind::Admin;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (kind, args) = split_field(args).filter(|_| op == ADMIN)?;
        let fields: Vec<&str> = args.split('|').collect();
        let (request, password_fingerprint, hash) = match (kind, &fields[..]) {
            ("invite", [lifetime, uses, rooms, password_fingerprint, hash]) => {
                let room = |name| Name::either_from_log(name).ok().filter(Name::is_room);
                let rooms: Vec<Name> = rooms.split_terminator(' ').map(room).collect::<Option<_>>()?;
                if rooms.len() > LINK_ROOMS_MAX {
                    return None;
                }
                let uses = number::parse(uses)?.try_into().ok()?;
                (
                    LinkRequest::Invitation { lifetime: TimeSpan::parse(lifetime)?, uses, rooms },
                    password_fingerprint,
                    hash,
                )
            }
            ("reset", [name, password_fingerprint, hash]) => {
                (LinkRequest::Reset(Name::from_log(name).ok()?), password_fingerprint, hash)
            }
            ("welcome", [name, password_fingerprint, hash]) => {
                (LinkRequest::Welcome(Name::from_log(name).ok()?), password_fingerprint, hash)
            }
            _ => return None,
        };
        let password_fingerprint = PasswordFingerprint::parse(password_fingerprint)?;
        Some(Box::new(NewLink { request, password_fingerprint, hash: TicketHash::parse(hash)? }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match &self.request {
            LinkRequest::Invitation { lifetime, uses, rooms } => {
                write!(out, "{ADMIN}|invite|{lifetime}|{uses}|{}", joined(rooms))?
            }
            LinkRequest::Reset(name) => write!(out, "{ADMIN}|reset|{name}")?,
            LinkRequest::Welcome(name) => write!(out, "{ADMIN}|welcome|{name}")?,
        }
        write!(out, "|{}|{}", self.password_fingerprint, self.hash)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.purpose(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let purpose = self.purpose(storage, me)?;
        let stored = storage.links()?;
        let (valid, ended): (Vec<_>, Vec<_>) =
            stored.iter().partition(|link| link.state(entry.time) == LinkState::Valid);
        let is_replaced = |link: &Link| purpose.account().is_some() && link.purpose.account() == purpose.account();
        let is_welcome = |purpose: &LinkPurpose| matches!(purpose, LinkPurpose::Welcome(_));
        let limit = if is_welcome(&purpose) { WELCOME_LINKS_MAX } else { VALID_LINKS_MAX };
        let counted = valid.iter().filter(|link| is_welcome(&link.purpose) == is_welcome(&purpose));
        if counted.filter(|link| !is_replaced(link)).count() >= limit {
            return Err(Refused(ErrCode::TooMany));
        }
        entry.revoke_links(storage, is_replaced)?;
        if let Some(oldest) = ended.first().filter(|_| stored.len() >= STORED_LINKS_MAX) {
            storage.remove_link(oldest.id)?;
        }
        let (lifetime, uses_left) = match &self.request {
            LinkRequest::Invitation { lifetime, uses, .. } => (lifetime.millis(), u64::from(*uses)),
            LinkRequest::Reset(_) => (RESET_LINK_MILLIS, 1),
            LinkRequest::Welcome(_) => (WELCOME_LINK_MILLIS, 1),
        };
        let id = LinkId(entry.index);
        let expires = Millis(entry.time.0.saturating_add(lifetime));
        storage.set_link(&Link {
            id,
            hash: self.hash,
            creator: me.id,
            expires,
            uses_left,
            is_revoked: false,
            purpose,
        })?;
        entry.record_new_link(storage, id)?;
        Ok(Outcome::LinkCreated(id))
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &self.request) {
            (ErrCode::Forbidden, LinkRequest::Invitation { .. }) => ONLY_ADMINS.to_owned(),
            (ErrCode::Forbidden, LinkRequest::Reset(_)) => {
                format!(
                    "{ONLY_ADMINS}; only the operator can reset an admin, and a suspended account must be resumed first"
                )
            }
            (ErrCode::Forbidden, LinkRequest::Welcome(_)) => {
                format!("{ONLY_ADMINS}, and only for an active person who is no admin and has never logged in")
            }
            (ErrCode::TooMany, LinkRequest::Welcome(_)) => {
                format!("{WELCOME_LINKS_MAX} welcome links are valid already; wait until some are used, or revoke one")
            }
            (ErrCode::NoSuchRoom, _) => "one of these rooms does not exist, or is closed to you".to_owned(),
            (ErrCode::TooMany, _) => format!("{VALID_LINKS_MAX} links are valid already; revoke one first"),
            _ => return Refusal::of(code),
        };
        Refusal::new(code, text)
    }

    /// Returns the answer without the token, which only the connection knows, and appends.
    fn answer(&self, _: &Outcome) -> Option<OkLine<'_>> {
        // The line has the token, which only the handler knows.
        None
    }

    fn concerns(&self, name: &Name) -> bool {
        match &self.request {
            LinkRequest::Invitation { rooms, .. } => rooms.contains(name),
            LinkRequest::Reset(account) | LinkRequest::Welcome(account) => account == name,
        }
    }

    fn cost(&self) -> Cost {
        Cost::Flat(2 * STORED_LINKS_MAX.max(VALID_LINKS_MAX + WELCOME_LINKS_MAX))
    }
}

impl ApplyContext<'_> {
    /// Revokes a link, unless it is used up or revoked already. An expired link is not spared, because the clock may be set back.
    pub(super) fn revoke_link<S: Storage>(&self, storage: &mut S, link: Link) -> Result<(), S::Error> {
        match link.state(self.time) {
            LinkState::Valid | LinkState::Expired => storage.set_link(&Link { is_revoked: true, ..link }),
            LinkState::Used | LinkState::Revoked => Ok(()),
        }
    }

    pub(crate) fn revoke_links<S: Storage>(
        &self,
        storage: &mut S,
        is_affected: impl Fn(&Link) -> bool,
    ) -> Result<(), S::Error> {
        for link in storage.links()?.into_iter().filter(is_affected) {
            self.revoke_link(storage, link)?;
        }
        Ok(())
    }

    /// Revokes the links that would reset the account's password.
    pub(crate) fn revoke_resets_of<S: Storage>(&self, storage: &mut S, account: AccountId) -> Result<(), S::Error> {
        self.revoke_links(storage, |link| link.purpose.account() == Some(account))
    }

    /// Revokes the links that the account has created, and those that would reset its password.
    pub(crate) fn revoke_links_of<S: Storage>(&self, storage: &mut S, account: AccountId) -> Result<(), S::Error> {
        self.revoke_links(storage, |link| link.creator == account || link.purpose.account() == Some(account))
    }
}
