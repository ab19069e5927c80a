//! The query behind the `device` request.

use crate::requests::tickets::lingering::FormerTicket;
use crate::storage::{Storage, Subscribed};
use crate::types::pager::Contact;
use crate::types::{AccountId, PasswordFingerprint, TicketDetails, TicketHash, TicketId};

/// The devices of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Devices {
    /// Its tickets, the oldest first.
    pub tickets: Vec<ListedTicket>,
    /// The tickets of its lingering connections, each with whether the one that asks is among those. The replica adds them.
    pub lingering: Vec<(FormerTicket, bool)>,
    /// Its phones that get pages.
    pub phones: Vec<Contact>,
    /// Whether its calendar has a key that works.
    pub has_calendar_key: bool,
}

/// A ticket, with what is known about its device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedTicket {
    /// The id that people see.
    pub id: TicketId,
    /// The hash, which is never shown, because anybody could revoke the ticket with it.
    pub hash: TicketHash,
    /// Its label and last use.
    pub details: TicketDetails,
    /// Whether it has a Web Push subscription.
    pub is_subscribed: bool,
}

pub(crate) fn list<S: Storage>(storage: &S, account: AccountId) -> Result<Devices, S::Error> {
    let subscriptions = storage.subscriptions(Subscribed::Account(account))?;
    let mut tickets = Vec::new();
    for (id, hash) in storage.tickets(account)? {
        let details = storage.ticket_details(account, id)?.unwrap_or_default();
        let is_subscribed = subscriptions.iter().any(|subscription| subscription.ticket == hash);
        tickets.push(ListedTicket { id, hash, details, is_subscribed });
    }
    let mut phones = crate::pager::phones::queries::current(storage, account)?;
    phones.retain(Contact::rings);
    let password =
        storage.name_of(account)?.map_or(Ok(None), |name| storage.account(&name))?.and_then(|account| account.password);
    let has_calendar_key = storage
        .feed_key(account)?
        .is_some_and(|key| key.password_fingerprint == PasswordFingerprint::of(password.as_ref()));
    Ok(Devices { has_calendar_key, tickets, lingering: Vec::new(), phones })
}
