//! The queries of a login: its credential, its rooms, and its Web Push subscription.

use crate::rules::context::{OrRefused, Refused};
use crate::{
    Account, AccountId, Answer, Credential, ErrCode, LoggedIn, Name, PasswordFingerprint, Principal, Storage,
    Subscribed, TicketHash, TicketId,
};

/// Returns whether the credential with which a login was checked is still valid.
pub(super) fn is_credential_valid<S: Storage>(
    storage: &S,
    account: &Account,
    credential: Option<&Credential>,
) -> Result<bool, S::Error> {
    match credential {
        None => Ok(true),
        Some(Credential::Password(mark)) => Ok(PasswordFingerprint::of(account.password.as_ref()) == *mark),
        Some(Credential::Ticket(ticket)) => storage.has_ticket(account.id, ticket),
    }
}

/// Returns what a session needs to know about an account that logs in.
pub(super) fn logged_in<S: Storage>(
    storage: &S,
    account: AccountId,
    credential: Option<&Credential>,
) -> Result<LoggedIn, S::Error> {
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
pub(super) fn by_ticket<S: Storage>(storage: &S, name: &Name, ticket: &TicketHash) -> OrRefused<Answer, S> {
    let Account { id, name, .. } = storage.account(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    let ticket = ticket_id(storage, id, ticket)?.ok_or(Refused(ErrCode::WrongPassword))?;
    Ok(Answer::Ticket(Principal { name, id }, ticket))
}

/// Answers with the cluster's push key and, if `login` is given, the subscription of that login.
pub(super) fn subscription<S: Storage>(
    storage: &S,
    login: Option<(AccountId, TicketHash)>,
) -> Result<Answer, S::Error> {
    let found = login.map(|(account, ticket)| storage.subscriptions(Subscribed::Login(account, ticket))).transpose()?;
    let subscription = found.into_iter().flatten().next().map(Box::new);
    Ok(Answer::Subscription { key: storage.push_key()?, subscription })
}
