//! The use of a link. The log orders all uses, so of two people who take the last one at the same moment, the second is refused.
//!
//! A welcome link is recorded like a reset, because an admin could open it, and read the person's imported direct messages.

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, may};
use crate::grammar::numbers::REDEEM;
use crate::grammar::{ErrCode, number, split_field};
use crate::pager::chat_changes;
use crate::requests::accounts::{check_new_account, create, set_password};
use crate::storage::{Account, Storage};
use crate::types::{AccountId, Link, LinkId, LinkPurpose, LinkState, MessageId, Name, PasswordHash, Principal};

/// The use of a link, as the log stores it. The replica that proposes it has checked the token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redemption {
    /// The link.
    pub link: LinkId,
    /// The name of the new account, or of the account whose password is reset.
    pub name: Name,
    /// The account's new password.
    pub password: PasswordHash,
}

impl Redemption {
    /// Parses the arguments that [`Redemption::write`] writes after the op.
    pub(crate) fn parse(args: &str) -> Option<Self> {
        let (link, login) = split_field(args)?;
        let (name, password) = split_field(login)?;
        let password = PasswordHash::new(password).filter(|hash| !hash.is_suspended())?;
        Some(Self { link: LinkId(number::parse(link)?), name: Name::from_log(name).ok()?, password })
    }

    pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{REDEEM}|{}|{}|{}", self.link, self.name, self.password.as_str())
    }

    /// Makes the checks that need no time, and returns the link.
    pub(crate) fn check<S: Storage>(&self, storage: &S, quota: &Quota) -> OrRefused<Link, S> {
        let link = storage.link(self.link)?.filter(|link| !link.is_revoked && link.uses_left > 0);
        let link = link.ok_or(Refused(ErrCode::Forbidden))?;
        match link.purpose {
            // A limit of zero stands for `signup: closed`, which an invitation overrides.
            LinkPurpose::Invitation(_) => {
                check_new_account(storage, &self.name, quota.accounts.filter(|max| *max > 0))?
            }
            // Like an account that the operator creates, it does not count towards a limit.
            LinkPurpose::FirstAdmin => check_new_account(storage, &self.name, None)?,
            LinkPurpose::Reset(account) | LinkPurpose::Welcome(account)
                if storage.account_id(&self.name)? == Some(account) => {}
            LinkPurpose::Reset(_) | LinkPurpose::Welcome(_) => return Err(Refused(ErrCode::NoSuchUser)),
        }
        Ok(link)
    }

    /// Creates the account or sets its password, and counts one use of the link. A refusal does not count.
    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let mut link = self.check(storage, entry.quota)?;
        if link.state(entry.time) != LinkState::Valid {
            return Err(Refused(ErrCode::Forbidden));
        }
        link.uses_left -= 1;
        storage.set_link(&link)?;
        let id = AccountId(entry.index);
        let newcomer = Account { id, name: self.name.clone(), password: Some(self.password.clone()) };
        match link.purpose {
            LinkPurpose::FirstAdmin => {
                let outcome = create(storage, newcomer.clone())?;
                entry.set_admin(storage, newcomer, true)?;
                Ok(outcome)
            }
            LinkPurpose::Invitation(rooms) => {
                let outcome = create(storage, newcomer)?;
                entry.record_invitation_use(storage, id, link.id)?;
                enter_rooms(storage, entry, link.creator, &Principal { name: self.name.clone(), id }, &rooms)?;
                Ok(outcome)
            }
            LinkPurpose::Reset(account) | LinkPurpose::Welcome(account) => {
                entry.effects.push(Effect::Gone { at: MessageId(entry.index), account });
                chat_changes::before_password_reset(storage, entry, account)?;
                entry.record_reset(storage, account, link.creator)?;
                Ok(set_password(storage, entry, account, &self.password)?)
            }
        }
    }
}

/// Adds a new account to the rooms of its invitation. Skips those that are gone or full, and those that the admin can no longer see.
fn enter_rooms<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    admin: AccountId,
    newcomer: &Principal,
    rooms: &[AccountId],
) -> Result<(), S::Error> {
    let mut rooms_left = entry.quota.account_rooms.unwrap_or(u64::MAX);
    for id in rooms {
        let Some(room) = storage.room(*id)? else { continue };
        let is_full = entry.quota.room_members.is_some_and(|max| room.members >= max);
        let is_member = storage.member(room.id, newcomer.id)?.is_some();
        if rooms_left > 0 && !is_full && !is_member && may(storage, admin, Deed::LookInto, &room)? {
            entry.enter(storage, newcomer, room, newcomer)?;
            rooms_left -= 1;
        }
    }
    Ok(())
}
