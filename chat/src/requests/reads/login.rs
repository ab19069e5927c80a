//! The queries of a login: its credential, its rooms, and its Web Push subscription.

use crate::core::context::{OrRefused, Refused};
use crate::grammar::ErrCode;
use crate::storage::{Account, Storage, Subscribed};
use crate::types::{AccountId, Name, PasswordFingerprint, PasswordHash, Principal, Subscription, TicketHash, TicketId};

/// The credential with which a login was checked. It is checked again at the end, because checking a password takes time, in which it can
/// be replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Credential {
    /// The password with this fingerprint.
    Password(PasswordFingerprint),
    /// The ticket with this hash.
    Ticket(TicketHash),
}

/// What a connection needs to know about an account that has just logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedIn {
    /// The number of undelivered messages.
    pub undelivered: u64,
    /// The rooms of which the account is a member, and whose new messages are therefore sent to the connection.
    pub rooms: Vec<Name>,
    /// The ticket with which it logs in.
    pub ticket: Option<TicketId>,
}

/// Checks once more that the account `name` may log in with this credential, and returns what its session needs to know.
pub(crate) fn finish<S: Storage>(
    storage: &S,
    name: &Name,
    account: AccountId,
    credential: Option<&Credential>,
) -> OrRefused<LoggedIn, S> {
    let password =
        storage.account(name)?.filter(|found| found.id == account).ok_or(Refused(ErrCode::NoSuchUser))?.password;
    if password.as_ref().is_some_and(PasswordHash::is_suspended) {
        return Err(Refused(ErrCode::Forbidden));
    }
    let is_valid = match credential {
        None => true,
        Some(Credential::Password(mark)) => PasswordFingerprint::of(password.as_ref()) == *mark,
        Some(Credential::Ticket(ticket)) => storage.has_ticket(account, ticket)?,
    };
    if !is_valid {
        return Err(Refused(ErrCode::WrongPassword));
    }
    let mut rooms = Vec::new();
    for (room, _) in storage.rooms_of(account, usize::MAX)? {
        rooms.extend(storage.name_of(room)?);
    }
    let ticket = match credential {
        Some(Credential::Ticket(hash)) => ticket_id(storage, account, hash)?,
        Some(Credential::Password(_)) | None => None,
    };
    Ok(LoggedIn { undelivered: storage.undelivered_count(account)?, rooms, ticket })
}

fn ticket_id<S: Storage>(storage: &S, account: AccountId, hash: &TicketHash) -> Result<Option<TicketId>, S::Error> {
    Ok(storage.tickets(account)?.into_iter().find(|(_, known)| known == hash).map(|(id, _)| id))
}

/// Answers with the account of this name if it has this ticket, and refuses otherwise.
pub(crate) fn by_ticket<S: Storage>(
    storage: &S,
    name: &Name,
    ticket: &TicketHash,
) -> OrRefused<(Principal, TicketId), S> {
    let Account { id, name, .. } = storage.account(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    let ticket = ticket_id(storage, id, ticket)?.ok_or(Refused(ErrCode::WrongPassword))?;
    Ok((Principal { name, id }, ticket))
}

/// Returns the Web Push subscription of the login with this ticket, if one is given.
pub(crate) fn subscription<S: Storage>(
    storage: &S,
    login: Option<(AccountId, TicketHash)>,
) -> Result<Option<Subscription>, S::Error> {
    let found = login.map(|(account, ticket)| storage.subscriptions(Subscribed::Login(account, ticket))).transpose()?;
    Ok(found.into_iter().flatten().next())
}
