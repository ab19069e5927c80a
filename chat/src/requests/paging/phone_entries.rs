//! The log entries with which replicas record what ntfy and Pushover have told them. `<page>` is a [`PhonePage`].
//!
//! ```text
//! |phone|ringing|<page>|2|<receipt>    replica 2 has sent a page to Pushover; the receipt is empty before the answer
//! |phone|silenced|<page>|2|<receipt>   that page does not ring any more
//! |phone|acknowledged|<page>           the person has tapped the button
//! |phone|server|<hash>                 the leader's `oncall.ntfy.url` has this hash
//! ```
//!
//! No list of used buttons is needed. A tap counts only for incidents that nobody has acknowledged since its page, and so never twice.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt::{self, Write};

use super::actions::IncidentSelector;
use super::incidents;
use crate::grammar::number;
use crate::limits::{ARCHIVED_EVENTS_MAX, INCIDENT_EVENTS_MAX, INCIDENTS_MAX, MESSAGE_ID_MAX, RINGING_PAGES_MAX};
use crate::rules::{ApplyContext, OrRefused, Refused};
use crate::{
    AccountId, Contact, ContactState, ErrCode, Fact, Feature, Incident, IncidentEvent, MessageId, NtfyServer, Outcome,
    PhonePage, Principal, RingingPage, ServiceId, Storage,
};

/// What a replica records about a page to a phone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PhoneEntry {
    /// The page may be ringing. This replaces its record without a receipt.
    Ringing(RingingPage),
    /// The page has stopped ringing.
    Silenced(RingingPage),
    /// The person has acknowledged the page. The outcome counts the incidents, or is 1 for a test page.
    Acknowledged(PhonePage),
    /// Pages go to this ntfy server from now on.
    Server(NtfyServer),
}

impl PhoneEntry {
    pub(crate) const OP: &'static str = "phone";

    pub(crate) fn read(args: &str) -> Option<Self> {
        let ringing = |page, sender, receipt: &str| {
            Some(RingingPage {
                page: PhonePage::parse(page)?,
                sender: number::parse(sender).filter(|id| *id <= MESSAGE_ID_MAX)?,
                receipt: Some(ServiceId::parse(receipt)?).filter(|_| !receipt.is_empty()),
            })
        };
        match args.split('|').collect::<Vec<_>>()[..] {
            ["ringing", page, sender, receipt] => ringing(page, sender, receipt).map(Self::Ringing),
            ["silenced", page, sender, receipt] => ringing(page, sender, receipt).map(Self::Silenced),
            ["acknowledged", page] => PhonePage::parse(page).map(Self::Acknowledged),
            ["server", hash] => number::parse(hash).map(|hash| Self::Server(NtfyServer(hash))),
            _ => None,
        }
    }

    pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
        let (word, RingingPage { page, sender, receipt }) = match self {
            Self::Ringing(ringing) => ("ringing", ringing),
            Self::Silenced(ringing) => ("silenced", ringing),
            Self::Acknowledged(page) => return write!(out, "{}|acknowledged|{page}", Self::OP),
            Self::Server(server) => return write!(out, "{}|server|{}", Self::OP, server.0),
        };
        write!(out, "{}|{word}|{page}|{sender}|{}", Self::OP, receipt.as_ref().map_or("", ServiceId::as_str))
    }

    /// Returns an upper bound on the rows that the entry reads or changes.
    pub fn rows(&self) -> usize {
        match self {
            Self::Ringing(_) | Self::Silenced(_) => RINGING_PAGES_MAX,
            Self::Acknowledged(page) if page.incidents.iter().any(|ids| ids.from != ids.to) => INCIDENTS_MAX,
            Self::Acknowledged(page) => page.incidents.len() + 1,
            Self::Server(_) => 1,
        }
    }

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let ringing = match self {
            Self::Ringing(ringing) | Self::Silenced(ringing) => ringing,
            Self::Acknowledged(page) => return acknowledge(storage, entry, page),
            Self::Server(server) => {
                if storage.has_feature(Feature::Verdicts) {
                    let mut servers = storage.ntfy_servers()?;
                    servers.change_to(*server, entry.index);
                    storage.set_ntfy_servers(&servers)?;
                }
                return Ok(Outcome::Noted);
            }
        };
        let unanswered = RingingPage { receipt: None, ..ringing.clone() };
        let mut kept = Vec::new();
        for (id, stored) in storage.ringing_pages()? {
            if stored == *ringing || stored == unanswered || stored.page.expires <= entry.time {
                storage.set_ringing_page(id, None)?;
            } else {
                kept.push(id);
            }
        }
        if let Self::Ringing(_) = self {
            if kept.len() >= RINGING_PAGES_MAX {
                storage.set_ringing_page(kept[0], None)?;
            }
            storage.set_ringing_page(entry.index, Some(ringing))?;
        }
        Ok(Outcome::Noted)
    }
}

fn acknowledge<S: Storage>(storage: &mut S, entry: &mut ApplyContext<'_>, page: &PhonePage) -> OrRefused<Outcome, S> {
    let is_valid = |contact: &Contact| contact.state == ContactState::Active && entry.time < page.expires;
    let contact = recipient(storage, page)?.filter(is_valid).ok_or(Refused(ErrCode::Forbidden))?;
    if awaits_test(&contact, page) {
        let mut contacts = storage.contacts(page.account)?;
        contacts.set(Contact { tested: Some((entry.index, entry.time)), ..contact });
        storage.set_contacts(page.account, &contacts)?;
        return Ok(Outcome::Counted(1));
    }
    let me = Principal { name: storage.name_of(page.account)?.ok_or(Refused(ErrCode::Forbidden))?, id: page.account };
    let ids = waiting_incidents(storage, page, &mut BTreeMap::new(), |_| true, INCIDENTS_MAX + 1)?;
    for id in &ids {
        incidents::acknowledge(storage, entry, &me, &IncidentSelector::Id(*id), None, Some(page.as_of))?;
    }
    Ok(Outcome::Counted(ids.len() as u64))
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

/// Returns up to `limit` wanted incidents that the page can still acknowledge. `rooms` caches the incidents of rooms with large bundles.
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
