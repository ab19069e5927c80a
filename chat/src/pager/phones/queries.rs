//! The queries about contacts, for the `contact` request and for the pager.

use std::collections::{BTreeMap, BTreeSet};

use super::taps::{awaits_test, covered_incidents, recipient, waiting_incidents};
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::pager::alone;
use crate::pager::incidents::records::unanswered_flap;
use crate::pager::schedule::room_schedule::{everyone, schedule};
use crate::storage::{Storage, Subscribed};
use crate::types::pager::{
    Contact, ContactMethod, ContactState, HoldReason, Incident, PhoneKey, PhonePage, RingingPage, ServiceId,
};
use crate::types::{AccountId, Name};

/// What is needed to list or to use an account's contacts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnContacts {
    /// The contacts. A suspended account has none.
    pub contacts: Vec<Contact>,
    /// Whether the account is in one of the rooms of the query.
    pub is_member: bool,
    /// The cluster's key.
    pub key: Option<PhoneKey>,
}

/// A ringing page, and whether it should ring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingingStatus {
    /// The index of the entry that recorded it.
    pub id: u64,
    /// The page.
    pub ringing: RingingPage,
    /// The user key whose acknowledgement is awaited, or `None` if the ringing should stop.
    pub awaited: Option<ServiceId>,
    /// The user key whose tap would still count, because an incident has resolved itself and may flap.
    pub late: Option<ServiceId>,
}

pub(crate) fn phone_key<S: Storage>(storage: &S) -> Result<Option<PhoneKey>, S::Error> {
    Ok(storage.phone_ledger()?.map(|ledger| ledger.key))
}

pub(crate) fn own_contacts<S: Storage>(
    storage: &S,
    account: AccountId,
    rooms: &[Name],
) -> Result<OwnContacts, S::Error> {
    let mut own = OwnContacts { contacts: current(storage, account)?, is_member: false, key: phone_key(storage)? };
    for name in rooms {
        if let Some(room) = storage.account_id(name)? {
            own.is_member |= storage.member(room, account)?.is_some();
        }
    }
    Ok(own)
}

pub(crate) fn reach<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
) -> OrRefused<Vec<(Name, Vec<Contact>)>, S> {
    let schedule = schedule(storage, room_for(storage, account, Deed::ReadSchedule, room)?.id)?;
    let mut people = Vec::new();
    for (account, name) in schedule.names.into_iter().filter(|(id, _)| schedule.available.contains(id)) {
        people.push((name, current(storage, account)?));
    }
    Ok(people)
}

/// Returns an account's contacts. They include Web Push while it has a subscription, as tested if the tested one still exists.
pub(crate) fn current<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<Contact>, S::Error> {
    if storage.is_suspended(account)? {
        return Ok(Vec::new());
    }
    let method = ContactMethod::Push;
    let subscriptions = storage.subscriptions(Subscribed::Account(account))?;
    let mut contacts = storage.contacts(account)?;
    contacts
        .list
        .retain(|contact| contact.method != method || subscriptions.iter().any(|one| one.id.0 == contact.version));
    if let (None, Some(first)) = (contacts.get(method), subscriptions.first()) {
        contacts.set(Contact {
            method,
            version: first.id.0,
            state: ContactState::Active,
            tested: None,
            address: ServiceId::default(),
        });
    }
    let servers = storage.ntfy_servers()?;
    for contact in contacts.list.iter_mut().filter(|contact| servers.has_left_behind(contact)) {
        contact.tested = None;
    }
    Ok(contacts.list)
}

pub(crate) fn pushover_users<S: Storage>(storage: &S, rooms: &[Name]) -> Result<Vec<Contact>, S::Error> {
    let mut accounts = BTreeSet::new();
    for name in rooms {
        let Some(room) = storage.account_id(name)? else { continue };
        let schedule = schedule(storage, room)?;
        if !schedule.has_rotation() {
            accounts.extend(everyone(storage, room)?);
        }
        accounts.extend(schedule.available);
    }
    let mut phones = Vec::new();
    for account in accounts {
        phones.extend(storage.contacts(account)?.get(ContactMethod::Pushover).filter(|phone| phone.rings()).cloned());
    }
    Ok(phones)
}

/// Returns whether one of a page's incidents still waits for its tap, and is not held by maintenance.
fn needs_answer<S: Storage>(
    storage: &S,
    page: &PhonePage,
    rooms: &mut BTreeMap<AccountId, Vec<Incident>>,
) -> Result<bool, S::Error> {
    let Some(room) = page.room else { return Ok(false) };
    let is_in_maintenance = storage.duty(room)?.hold.is_some_and(|hold| hold.reason == HoldReason::Maintenance);
    let is_free = |incident: &Incident| !(is_in_maintenance && incident.can_be_held());
    if page.names_alerts() {
        return alone::taps::is_awaited(storage, page, is_free);
    }
    let covered = covered_incidents(storage, page)?;
    let rings = |incident: &Incident| {
        is_free(incident) && covered.as_ref().is_none_or(|ids| ids.binary_search(&incident.id).is_ok())
    };
    Ok(!waiting_incidents(storage, page, rooms, rings, 1)?.is_empty())
}

/// Of a large page, this looks only at the first incident.
fn has_unanswered_flap<S: Storage>(storage: &S, page: &PhonePage) -> Result<bool, S::Error> {
    for ids in &page.incidents {
        if unanswered_flap(storage, ids.from)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn ringing<S: Storage>(
    storage: &S,
    displaced: &[(u64, RingingPage)],
) -> Result<Vec<RingingStatus>, S::Error> {
    let mut rooms = BTreeMap::new();
    let mut pages = Vec::new();
    for (id, ringing) in displaced.iter().cloned().chain(storage.ringing_pages()?) {
        let page = &ringing.page;
        let (awaited, late) = match recipient(storage, page)? {
            Some(contact) if awaits_test(&contact, page) || needs_answer(storage, page, &mut rooms)? => {
                (Some(contact.address), None)
            }
            Some(contact) if has_unanswered_flap(storage, page)? => (None, Some(contact.address)),
            _ => (None, None),
        };
        pages.push(RingingStatus { id, ringing, awaited, late });
    }
    Ok(pages)
}
