//! Reads what the state says about whether a room in `oncall.rooms` can page. The replica adds what it knows about the services.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::listed_rooms::ListedRooms;
use super::problems::PagingProblem;
use super::{listed_rooms, problems};
use crate::grammar::Millis;
use crate::pager::phones::test_requests::{TestRequest, last_request};
use crate::pager::schedule::held::Holding;
use crate::pager::schedule::room_schedule::{Schedule, everyone, schedule};
use crate::storage::{IntegrationFilter, Storage};
use crate::types::pager::{ContactMethod, ContactState, Incident};
use crate::types::{AccountId, KeyPurpose, Name, Room};

/// One listed room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomReadiness {
    /// Its name in the config.
    pub name: Name,
    /// What has gone wrong with its pages.
    pub problems: Vec<PagingProblem>,
    /// Whom it pages, or `None` if it does not exist.
    pub team: Option<Team>,
}

/// The people whom a room pages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Team {
    /// The id of the room.
    pub room: AccountId,
    /// Whether the room is public.
    pub is_open: bool,
    /// The room's schedule.
    pub schedule: Schedule,
    /// The available people of the schedule. Without a rotation, also those whom `@all` pages.
    pub people: BTreeMap<AccountId, PagedPerson>,
    /// The incident that has paged them most often without an answer, and is not held.
    pub most_paged: Option<Incident>,
    /// Whether an incident whose last page has failed is unanswered, and not held.
    pub has_open_failure: bool,
    /// Whether the state knows that the room is or was listed.
    pub was_listed: bool,
}

/// A person whom a room pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagedPerson {
    /// The name of the account.
    pub name: Name,
    /// The phones that get pages.
    pub phones: Vec<PagedPhone>,
    /// When they were last asked to test those.
    pub asked: TestRequest,
}

/// A phone, without its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PagedPhone {
    /// Its service.
    pub method: ContactMethod,
    /// Its [`crate::pager::Contact::proven_at`].
    pub proven_at: u64,
    /// Whether it listens at an ntfy server that is not in use any more.
    pub is_left_behind: bool,
    /// When it last acknowledged a page.
    pub tested: Option<Millis>,
    /// Whether it was added or confirmed under the present password.
    pub is_confirmed: bool,
}

/// Reads the `listed` rooms. They are followed by those that were listed once, and still have a rotation or a page key.
pub(crate) fn read_all<S: Storage>(storage: &S, listed: &[Name], now: Millis) -> Result<Vec<RoomReadiness>, S::Error> {
    let known = listed_rooms::read(storage)?;
    let mut rooms = listed.iter().map(|name| read(storage, &known, name, now)).collect::<Result<Vec<_>, _>>()?;
    for &id in &known.all {
        let Some(room) = storage.room(id)?.filter(|room| !listed.contains(&room.name)) else { continue };
        let dropped = read(storage, &known, &room.name, now)?;
        let has_key =
            storage.integrations(IntegrationFilter::Room(id))?.iter().any(|key| key.purpose == KeyPurpose::Page);
        if has_key || dropped.team.as_ref().is_some_and(|team| team.schedule.has_rotation()) {
            rooms.push(RoomReadiness { problems: Vec::new(), ..dropped });
        }
    }
    Ok(rooms)
}

fn read<S: Storage>(storage: &S, known: &ListedRooms, name: &Name, now: Millis) -> Result<RoomReadiness, S::Error> {
    let Some(Room { id: room, open, .. }) = storage.account_id(name)?.map_or(Ok(None), |id| storage.room(id))? else {
        return Ok(RoomReadiness { name: name.clone(), problems: Vec::new(), team: None });
    };
    let schedule = schedule(storage, room)?;
    let everyone = if schedule.has_rotation() { Vec::new() } else { everyone(storage, room)? };
    let servers = storage.ntfy_servers()?;
    let mut people = BTreeMap::new();
    for &account in schedule.available.iter().chain(&everyone) {
        let Some(name) = storage.name_of(account)? else { continue };
        let mut phones = Vec::new();
        for phone in storage.contacts(account)?.phones() {
            phones.push(PagedPhone {
                method: phone.method,
                proven_at: phone.proven_at(),
                is_left_behind: servers.has_left_behind(phone),
                tested: phone.tested.map(|(_, time)| time),
                is_confirmed: phone.state == ContactState::Active,
            });
        }
        people.insert(account, PagedPerson { name, phones, asked: last_request(storage, account)? });
    }
    let holding = Holding::read(storage, room)?;
    let most_paged = match holding.reason {
        None => storage.most_paged_incident(room)?,
        Some(_) => {
            let free = holding.without_held(storage, storage.triggered_incidents(room, usize::MAX)?)?;
            free.into_iter().filter(Incident::can_be_held).min_by_key(|incident| Reverse(incident.steps))
        }
    };
    let has_open_failure = most_paged.is_some() && !problems::open_failures(storage, room, holding)?.is_empty();
    let problems = problems::find(storage, room, name, now)?;
    Ok(RoomReadiness {
        name: name.clone(),
        problems,
        team: Some(Team {
            room,
            is_open: open,
            schedule,
            people,
            most_paged,
            has_open_failure,
            was_listed: known.all.contains(&room),
        }),
    })
}
