//! The queries behind `incidents`.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use bytes::{Bytes, BytesMut};

use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::grammar::{Acknowledgement, DataLine, PageFields};
use crate::limits::{INCIDENTS_DURING_HOLD_MAX, INCIDENTS_MAX, PAGE_TEXT_CHARS_MAX};
use crate::pager::arguments::IncidentScope;
use crate::storage::Storage;
use crate::types::pager::Incident;
use crate::types::{AccountId, Fact, MessageId, Name, Text};

/// Returns the oldest unresolved incidents in a scope, all overflow incidents, and those that name the account during a hold.
pub(crate) fn ids<S: Storage>(storage: &S, account: AccountId, scope: &IncidentScope) -> OrRefused<Vec<MessageId>, S> {
    let rooms = match scope {
        IncidentScope::One(id) => return Ok(vec![*id]),
        IncidentScope::Room(room) => vec![room_for(storage, account, Deed::Answer, room)?.id],
        IncidentScope::All => storage.rooms_of(account, usize::MAX)?.into_iter().map(|(room, _)| room).collect(),
    };
    let mut ids = oldest_incidents(storage, &rooms)?;
    if let Some(&last) = ids.get(INCIDENTS_MAX - 1) {
        let mut lookups_left = INCIDENTS_DURING_HOLD_MAX;
        for room in rooms {
            ids.extend(storage.paging_condition(room)?.overflow.filter(|id| *id > last));
            if storage.duty(room)?.hold.is_none() {
                continue;
            }
            let later = storage.incident_ids(room, last, lookups_left)?;
            lookups_left -= later.len();
            for id in later {
                if storage.incident(id)?.is_some_and(|incident| incident.only == Some(account)) {
                    ids.push(id);
                }
            }
        }
        ids.sort_unstable();
    }
    Ok(ids)
}

/// Merges the incidents of the rooms by id. Each room's ids are read in shares, so the work does not depend on how many the rooms have.
fn oldest_incidents<S: Storage>(storage: &S, rooms: &[AccountId]) -> Result<Vec<MessageId>, S::Error> {
    let share = INCIDENTS_MAX.div_ceil(rooms.len().max(1));
    // The last id of a full share carries its room, whose next share is read when that id is reached.
    let read_share = |room, after| -> Result<_, S::Error> {
        let ids = storage.incident_ids(room, after, share)?.into_iter().zip(1..);
        Ok(ids.map(move |(id, count)| Reverse((id, (count == share).then_some(room)))))
    };
    let mut candidates = BinaryHeap::new();
    for room in rooms {
        candidates.extend(read_share(*room, MessageId(0))?);
    }
    let mut ids = Vec::new();
    while ids.len() < INCIDENTS_MAX
        && let Some(Reverse((id, unfinished_room))) = candidates.pop()
    {
        ids.push(id);
        if let Some(room) = unfinished_room {
            candidates.extend(read_share(room, id)?);
        }
    }
    Ok(ids)
}

/// Prints incidents until the lines reach `bytes_max`. Returns the lines, the number of their incidents, and the ids that did not fit.
pub(crate) fn lines<S: Storage>(
    storage: &S,
    account: AccountId,
    ids: &[MessageId],
    with_details: bool,
    bytes_max: usize,
) -> Result<(Bytes, u64, Vec<MessageId>), S::Error> {
    let mut lines = BytesMut::new();
    let mut count = 0;
    let mut rest = ids.iter().copied();
    while (lines.is_empty() || lines.len() < bytes_max)
        && let Some(id) = rest.next()
    {
        if let Some(incident) = storage.incident(id)?
            && storage.member(incident.room, account)?.is_some()
            && let Some(message) = storage.message_in_mailbox(incident.room, id)?
        {
            let is_acknowledged = incident.acknowledged_by.is_some();
            let name =
                incident.acknowledged_by.or(incident.last_paged).map_or(Ok(None), |id| storage.paged_name(id))?;
            let name = name.as_ref().map_or("", Name::as_str);
            let text = beginning(&message.text);
            DataLine::Incident { id, room: message.to.as_str(), is_acknowledged, account: name, text }
                .write(&mut lines);
            count += 1;
            if with_details {
                write_details(storage, &incident, &mut lines)?;
            }
        }
    }
    Ok((lines.freeze(), count, rest.collect()))
}

/// Returns as much of a text as lists and pages include.
pub(crate) fn beginning(text: &Text) -> &str {
    let text = text.as_str();
    text.char_indices().nth(PAGE_TEXT_CHARS_MAX).map_or(text, |(end, _)| &text[..end])
}

fn write_details<S: Storage>(storage: &S, incident: &Incident, out: &mut BytesMut) -> Result<(), S::Error> {
    let acknowledged = match (incident.acknowledged_by, incident.timer) {
        (None, _) => Acknowledgement::No,
        (Some(_), None) => Acknowledgement::Forever,
        (Some(_), Some(timer)) => Acknowledgement::Until(timer.due()),
    };
    let page = |fact: &Fact| if let Fact::Incident { by, result, .. } = fact { Some((*by, (*result)?)) } else { None };
    let id = incident.id;
    if let Some((account, result)) = storage.facts(incident.id)?.incident_events().filter_map(page).last()
        && let Some(name) = storage.paged_name(account)?
    {
        let reason = result.reason();
        let page = PageFields { outcome: result.outcome(), reason: &reason };
        DataLine::IncidentDetails { id, acknowledged, paged: name.as_str(), page }.write(out);
    } else {
        DataLine::IncidentDetails { id, acknowledged, paged: "", page: PageFields::default() }.write(out);
    }
    if let Some(severity) = storage.incident_archive(id)?.severity {
        DataLine::IncidentSeverity { id, word: severity.as_str(), rank: severity.rank() }.write(out);
    }
    storage.alert_tracking(id)?.write_growth(id, out);
    Ok(())
}
