//! Decides what a tap on a phone acknowledges: those incidents of its page that nobody has acknowledged since.
//!
//! Every new leader reads the taps of the last hour again, so the state records which are used.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::features::Feature;
use crate::grammar::{ErrCode, Millis};
use crate::limits::{ARCHIVED_EVENTS_MAX, INCIDENT_EVENTS_MAX, INCIDENTS_MAX, PAGE_RECORDS_MAX};
use crate::pager::alone;
use crate::pager::arguments::IncidentSelector;
use crate::pager::incidents::{lifecycle, records};
use crate::storage::Storage;
use crate::types::pager::{Contact, ContactState, Incident, IncidentEvent, PageRecord, PhonePage};
use crate::types::{AccountId, Fact, MessageId, Principal};

pub(crate) fn remember<S: Storage>(storage: &mut S, mut record: PageRecord, now: Millis) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::PageRecords) || storage.room(record.room)?.is_none() {
        return Ok(());
    }
    if let Some(known) = storage.page_record(record.room, record.digest)? {
        record.expires = record.expires.max(known.expires);
    }
    storage.set_page_record(&record)?;
    storage.trim_page_records(record.room, now, PAGE_RECORDS_MAX)
}

/// Returns the incidents of a page in ascending order, or `None` if it is a large one without a record.
pub(crate) fn covered_incidents<S: Storage>(storage: &S, page: &PhonePage) -> Result<Option<Vec<MessageId>>, S::Error> {
    Ok(match page.room.zip(page.record) {
        Some((room, digest)) => storage.page_record(room, digest)?.map(|record| record.incidents),
        None => (!page.is_large()).then(|| page.incidents.iter().map(|ids| ids.from).collect()),
    })
}

pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    page: &PhonePage,
) -> OrRefused<Outcome, S> {
    let is_valid = |contact: &Contact| contact.state == ContactState::Active && entry.time < page.expires;
    let contact = recipient(storage, page)?.filter(is_valid).ok_or(Refused(ErrCode::Forbidden))?;
    if awaits_test(&contact, page) {
        record_test(storage, page.account, contact, (entry.index, entry.time))?;
        return Ok(Outcome::Counted(1));
    }
    // A real page proves the phone as of its own time, and so does not answer a test page that was sent later.
    let proven_at = page.as_of.max(contact.version);
    if storage.has_feature(Feature::Schedules) && contact.tested.is_none_or(|(index, _)| index < proven_at) {
        record_test(storage, page.account, contact, (proven_at, entry.time))?;
    }
    let me = Principal { name: storage.name_of(page.account)?.ok_or(Refused(ErrCode::Forbidden))?, id: page.account };
    if page.names_alerts() && storage.has_feature(Feature::PagingAlone) {
        return alone::taps::apply(storage, entry, &me, page);
    }
    let mut covered = None;
    let ids = match page.room.filter(|_| storage.has_feature(Feature::PageRecords)) {
        Some(room) => {
            covered = use_tap(storage, entry, room, page)?;
            answer_ended(storage, entry, page, covered.as_deref().unwrap_or_default())?
        }
        None => waiting_incidents(storage, page, &mut BTreeMap::new(), |_| true, INCIDENTS_MAX + 1)?,
    };
    for id in &ids {
        lifecycle::acknowledge(storage, entry, &me, &IncidentSelector::Id(*id), None, Some(page.as_of))?;
    }
    match covered.filter(|_| storage.has_feature(Feature::TapResults)) {
        Some(covered) => Ok(count_results(storage, entry.index, &covered)?),
        None => Ok(Outcome::Counted(ids.len() as u64)),
    }
}

/// Returns what the tap in the entry `index` has left of its page's incidents.
pub(crate) fn count_results<S: Storage>(storage: &S, index: u64, covered: &[MessageId]) -> Result<Outcome, S::Error> {
    let (mut acknowledged, mut paging) = (0, 0);
    for &id in covered {
        let Some(incident) = storage.incident(id)? else { continue };
        if incident.acknowledged_by.is_none() || storage.alert_tracking(id)?.is_pending {
            paging += 1;
        } else if incident.version == index {
            acknowledged += 1;
        }
    }
    Ok(Outcome::Tapped { acknowledged, paging })
}

fn record_test<S: Storage>(
    storage: &mut S,
    account: AccountId,
    contact: Contact,
    test: (u64, Millis),
) -> Result<(), S::Error> {
    let mut contacts = storage.contacts(account)?;
    contacts.set(Contact { tested: Some(test), ..contact });
    storage.set_contacts(account, &contacts)
}

/// Records that a tap is used, and returns the incidents of its page. Returns `None` if it was used before, or they are unknown.
fn use_tap<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    page: &PhonePage,
) -> Result<Option<Vec<MessageId>>, S::Error> {
    let tap = PageRecord::of_tap(room, page);
    let is_unused = storage.page_record(room, tap.digest)?.is_none();
    let Some(covered) = covered_incidents(storage, page)?.filter(|_| is_unused) else { return Ok(None) };
    remember(storage, tap, entry.time)?;
    Ok(Some(covered))
}

/// Lets a tap count for those of its incidents that have ended, and returns the others that await it.
fn answer_ended<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    page: &PhonePage,
    covered: &[MessageId],
) -> Result<Vec<MessageId>, S::Error> {
    let mut waiting = Vec::new();
    for &id in covered {
        match storage.incident(id)? {
            Some(incident) => waiting.extend(awaits(storage, &incident, page)?.then_some(id)),
            None => records::answer_late(storage, entry, page.account, id)?,
        }
    }
    Ok(waiting)
}

/// Returns the contact to which a page went, if that still rings and its account is an active member of the room.
pub(crate) fn recipient<S: Storage>(storage: &S, page: &PhonePage) -> Result<Option<Contact>, S::Error> {
    let contacts = storage.contacts(page.account)?;
    let Some(contact) = contacts.get(page.method).filter(|contact| contact.rings() && contact.version == page.contact)
    else {
        return Ok(None);
    };
    let is_member = match page.room {
        Some(room) => storage.room(room)?.is_some() && storage.member(room, page.account)?.is_some(),
        None => true,
    };
    Ok((is_member && !storage.is_suspended(page.account)?).then(|| contact.clone()))
}

/// Returns whether the page is a test, and none has been acknowledged since.
pub(crate) fn awaits_test(contact: &Contact, page: &PhonePage) -> bool {
    page.room.is_none() && contact.tested.is_none_or(|(index, _)| index < page.as_of)
}

/// Returns up to `limit` wanted incidents in the page's ranges that await an answer. `rooms` caches those of rooms with large pages.
pub(crate) fn waiting_incidents<S: Storage>(
    storage: &S,
    page: &PhonePage,
    rooms: &mut BTreeMap<AccountId, Vec<Incident>>,
    is_wanted: impl Fn(&Incident) -> bool,
    limit: usize,
) -> Result<Vec<MessageId>, S::Error> {
    let mut waiting = Vec::new();
    let Some(room) = page.room else { return Ok(waiting) };
    for ids in &page.incidents {
        let single;
        let candidates = match rooms.entry(room) {
            Entry::Occupied(known) => known.into_mut().as_slice(),
            Entry::Vacant(vacant) if ids.from != ids.to => vacant.insert(storage.incidents(room)?).as_slice(),
            Entry::Vacant(_) => {
                single = storage.incident(ids.from)?;
                single.as_slice()
            }
        };
        for incident in candidates.iter().filter(|incident| (ids.from..=ids.to).contains(&incident.id)) {
            if is_wanted(incident) && awaits(storage, incident, page)? {
                waiting.push(incident.id);
            }
            if waiting.len() >= limit {
                return Ok(waiting);
            }
        }
    }
    Ok(waiting)
}

fn awaits<S: Storage>(storage: &S, incident: &Incident, page: &PhonePage) -> Result<bool, S::Error> {
    let is_for_another = incident.only.is_some_and(|only| only != page.account);
    if Some(incident.room) != page.room || incident.acknowledged_by.is_some() || is_for_another {
        return Ok(false);
    }
    let is_later = |fact: &&Fact| matches!(fact, Fact::Incident { at, .. } if at.0 > page.as_of);
    let is_answer = |fact: &Fact| matches!(fact, Fact::Incident { what, .. } if *what == IncidentEvent::Acknowledged);
    let facts = storage.facts(incident.id)?;
    if facts.incident_events().filter(is_later).any(is_answer) {
        return Ok(false);
    }
    if facts.incident_events().filter(is_later).count() < INCIDENT_EVENTS_MAX {
        return Ok(true);
    }
    let archive = storage.incident_archive(incident.id)?;
    if archive.acknowledged.is_none() {
        return Ok(true);
    }
    // A full archive may have omitted an acknowledgement.
    Ok(archive.events < ARCHIVED_EVENTS_MAX
        && !storage.archived_events(incident.id)?.iter().filter(is_later).any(is_answer))
}
