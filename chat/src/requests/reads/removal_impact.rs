//! Predicts what an operator's deletion or erasure does to incidents, job heartbeats and rotations, a few rooms at a time.
//!
//! Searches and impacts are printed as fields of a line, in which they travel between the operator's command and a replica.

use std::fmt;

use super::erasable::{ErasureSearch, ErasureTarget};
use crate::grammar::{number, split_field};
use crate::pager::schedule::target_setting::is_target;
use crate::requests::rooms::abandoned;
use crate::storage::Storage;
use crate::types::pager::Incident;
use crate::types::{AccountId, Name, Room};

/// The maximum number of rooms that one query examines.
const ROOMS_MAX: usize = 128;
/// A query ends with the room that brings the examined incidents, heartbeats and messages to this number.
const EXAMINED_MAX: usize = 500;
/// How many characters of an incident's text identify it.
const TEXT_CHARS_MAX: usize = 80;

/// What an operator is about to remove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedRemoval {
    /// The room or the account with this name.
    Deletion(Name),
    /// The messages that this finished search has found. If it was by sender, that account is deleted too.
    Erasure(ErasureSearch),
}

/// A request for the impacts of a removal on the next few rooms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImpactSearch {
    /// What is to be removed.
    pub removal: PlannedRemoval,
    /// The id of the room after which the search continues, or 0 at the start.
    pub after: AccountId,
}

/// What a removal does to a part of a room's paging.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImpactKind {
    /// An unresolved incident ends, because its message or its room is removed.
    IncidentEnds,
    /// A heartbeat is deleted with its room.
    HeartbeatEnds,
    /// An incident stays unresolved, and its sender can no longer resolve it.
    IncidentLosesSender,
    /// A heartbeat stays, and the account that reported it last is deleted.
    HeartbeatLosesReporter,
    /// The deleted account is in the room's rotation, or is one of its targets.
    RotationLosesMember,
    /// The room stays, but has no members left to page.
    RoomLosesLastMember,
}

const KIND_WORDS: [(ImpactKind, &str); 6] = [
    (ImpactKind::IncidentEnds, "incident"),
    (ImpactKind::HeartbeatEnds, "heartbeat"),
    (ImpactKind::IncidentLosesSender, "sender"),
    (ImpactKind::HeartbeatLosesReporter, "reporter"),
    (ImpactKind::RotationLosesMember, "rotation"),
    (ImpactKind::RoomLosesLastMember, "empty"),
];

/// One consequence of a removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagingImpact {
    /// What happens.
    pub kind: ImpactKind,
    /// The name of the room in which it happens.
    pub room: String,
    /// An incident's id and the beginning of its text, or a heartbeat's name. It is empty if the whole room is meant.
    pub subject: String,
}

/// The answer to an [`ImpactSearch`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PagingImpacts {
    /// The impacts on the examined rooms. There can be none although the search is not finished.
    pub impacts: Vec<PagingImpact>,
    /// The room after which to continue, or `None` at the end.
    pub next: Option<AccountId>,
}

pub(crate) fn search<S: Storage>(storage: &S, search: &ImpactSearch) -> Result<PagingImpacts, S::Error> {
    let (deleted, erasure) = match &search.removal {
        PlannedRemoval::Deletion(name) => (storage.account_id(name)?, None),
        PlannedRemoval::Erasure(erasure) => {
            let sender = matches!(erasure.target, ErasureTarget::SentBy(_)).then_some(erasure.cursor.subject);
            (sender, Some(erasure))
        }
    };
    let mut impacts = Vec::new();
    let mut examined = 0;
    for (id, rooms) in storage.paging_rooms(search.after, ROOMS_MAX)?.into_iter().zip(1..) {
        if let Some(room) = storage.room(id)? {
            impacts.extend(impacts_on(storage, &room, deleted, erasure, &mut examined)?);
            examined += (storage.incidents_count(id)? + storage.job_heartbeats_count(id)?) as usize;
        }
        if examined >= EXAMINED_MAX || rooms == ROOMS_MAX {
            return Ok(PagingImpacts { impacts, next: Some(id) });
        }
    }
    Ok(PagingImpacts { impacts, next: None })
}

/// Lists the impacts on one room. `deleted` is the account or the room that is deleted, if any.
fn impacts_on<S: Storage>(
    storage: &S,
    room: &Room,
    deleted: Option<AccountId>,
    erasure: Option<&ErasureSearch>,
    examined: &mut usize,
) -> Result<Vec<PagingImpact>, S::Error> {
    let mut impacts = Vec::new();
    let mut add = |kind, subject| impacts.push(PagingImpact { kind, room: room.name.to_string(), subject });
    let room_ends = match deleted {
        Some(deleted) => deleted == room.id || abandoned::ends_with(storage, room, deleted, examined)?,
        None => false,
    };
    for incident in storage.incidents(room.id)? {
        if room_ends || erasure.map_or(Ok(false), |erasure| is_erased(storage, &incident, erasure))? {
            add(ImpactKind::IncidentEnds, describe(storage, &incident)?);
        } else if Some(incident.sender) == deleted {
            add(ImpactKind::IncidentLosesSender, describe(storage, &incident)?);
        }
    }
    for heartbeat in storage.job_heartbeats(room.id)? {
        if room_ends {
            add(ImpactKind::HeartbeatEnds, heartbeat.name.to_string());
        } else if Some(heartbeat.reporter) == deleted {
            add(ImpactKind::HeartbeatLosesReporter, heartbeat.name.to_string());
        }
    }
    if let Some(account) = deleted.filter(|_| !room_ends)
        && storage.member(room.id, account)?.is_some()
    {
        if room.members == 1 {
            add(ImpactKind::RoomLosesLastMember, String::new());
        } else if storage.room_paging(room.id)?.is_some_and(|paging| paging.rotation.contains(&account))
            || is_target(storage, room.id, account)?
        {
            add(ImpactKind::RotationLosesMember, String::new());
        }
    }
    Ok(impacts)
}

fn is_erased<S: Storage>(storage: &S, incident: &Incident, erasure: &ErasureSearch) -> Result<bool, S::Error> {
    let ErasureSearch { target, cursor } = erasure;
    Ok(match target {
        ErasureTarget::Ids(ids) => ids.as_slice().contains(&incident.id),
        ErasureTarget::SentBy(_) => incident.sender == cursor.subject,
        ErasureTarget::RoomBefore(_, before) => {
            incident.room == cursor.subject
                && incident.id <= cursor.after
                && storage.message_in_mailbox(incident.room, incident.id)?.is_some_and(|message| message.time < *before)
        }
    })
}

fn describe<S: Storage>(storage: &S, incident: &Incident) -> Result<String, S::Error> {
    let mut subject = format!("{}: ", incident.id);
    if let Some(message) = storage.message_in_mailbox(incident.room, incident.id)? {
        subject.extend(message.text.as_str().chars().take(TEXT_CHARS_MAX));
    }
    Ok(subject)
}

impl fmt::Display for ImpactSearch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.removal {
            PlannedRemoval::Deletion(name) => write!(f, "{}|delete|{name}", self.after),
            PlannedRemoval::Erasure(search) => write!(f, "{}|erase|{search}", self.after),
        }
    }
}

impl ImpactSearch {
    /// Parses what `Display` prints.
    pub fn parse(fields: &str) -> Option<Self> {
        let (after, removal) = split_field(fields)?;
        let removal = match split_field(removal)? {
            ("delete", name) => PlannedRemoval::Deletion(Name::either_from_log(name).ok()?),
            ("erase", search) => PlannedRemoval::Erasure(ErasureSearch::parse(search)?),
            _ => return None,
        };
        Some(Self { removal, after: AccountId(number::parse(after)?) })
    }
}

impl fmt::Display for PagingImpact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (_, word) = KIND_WORDS.iter().find(|(kind, _)| *kind == self.kind).expect("every kind has a word");
        write!(f, "impact|{word}|{}|{}", self.room, self.subject)
    }
}

impl PagingImpact {
    /// Parses the `impact|…` line that `Display` prints.
    pub fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix("impact|")?.splitn(3, '|');
        let word = fields.next()?;
        let (kind, _) = KIND_WORDS.into_iter().find(|(_, known)| *known == word)?;
        Some(Self { kind, room: fields.next()?.to_owned(), subject: fields.next()?.to_owned() })
    }
}
