//! Who has made each *entry* of a schedule: an override, a swap or an absence. The two overrides of a swap share their id.
//!
//! Whom an override replaces depends on the time zone database, which no rule may use. So its *origin* keeps the rotation for which it was
//! made, and a reader works that out.

use std::collections::{BTreeMap, BTreeSet};

use super::room_schedule::{Schedule, add_names, schedule_with};
use crate::core::context::OrRefused;
use crate::core::rights::{Deed, room_for};
use crate::features::Feature;
use crate::grammar::Millis;
use crate::limits::SHIFTS_MAX;
use crate::pager::arguments::DraftRotation;
use crate::pager::incidents::events::named_member;
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row, Storage};
use crate::types::pager::{Absence, Override, RoomPaging, Shifts};
use crate::types::{AccountId, Name};

/// How an entry came about. It belongs to the room, or for an absence to the absent account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EntryOrigin {
    /// Who has made it, unless that was before [`Feature::ScheduleEntries`].
    pub author: Option<AccountId>,
    /// The room's rotation at that time.
    pub rotation: Vec<AccountId>,
    /// The timing of that rotation.
    pub shifts: Option<Shifts>,
}

encode_fields! { EntryOrigin { author, rotation, shifts } }

impl Row for EntryOrigin {
    const TABLE: &'static str = "entry_origins";
    type Owner = AccountId;
    type Key = u64;
}

impl Encoding for Shifts {
    fn encode(&self, out: &mut String) {
        *out += &format!("{} {} ", self.shift().replace(' ', "/"), self.start);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let mut words = rest.splitn(3, ' ');
        let shifts = Self::parse(&words.next()?.replace('/', " "), words.next()?)?;
        *rest = words.next()?;
        Some(shifts)
    }
}

impl EntryOrigin {
    fn new(author: Option<AccountId>, paging: &RoomPaging) -> Self {
        Self { author, rotation: paging.rotation.clone(), shifts: paging.shifts.clone() }
    }
}

impl Override {
    /// Returns the id of its entry. An override of release 0.6.0 has no log index, and gets a number that follows from its content.
    pub fn entry_id(&self) -> u64 {
        /// No index is this large, and twice as much is still exact in JavaScript.
        const FIRST: u64 = 1 << 52;
        let mix = |sum: u64, part: &u64| sum.wrapping_mul(1_000_003).wrapping_add(*part);
        if self.id > 0 {
            self.id
        } else {
            FIRST + [self.account.0, self.from.0, self.until.0].iter().fold(0, mix) % FIRST
        }
    }
}

/// Keeps one origin for each of a room's entries. Call it before the log entry `index` stores the settings `after`.
pub(super) fn update_origins<S: Storage>(
    storage: &mut S,
    index: u64,
    author: AccountId,
    room: AccountId,
    after: &RoomPaging,
) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::ScheduleEntries) {
        return Ok(());
    }
    let before = storage.room_paging(room)?.unwrap_or_default();
    let [old, new] =
        [&before, after].map(|paging| BTreeSet::from_iter(paging.overrides.iter().map(Override::entry_id)));
    for id in old.difference(&new) {
        storage.remove_row::<EntryOrigin>(room, id)?;
    }
    let edits_rotation = before.rotation != after.rotation || before.shifts != after.shifts;
    for id in new {
        if id == index || edits_rotation && storage.row::<EntryOrigin>(room, &id)?.is_none() {
            storage.set_row(room, &id, index, &EntryOrigin::new((id == index).then_some(author), &before))?;
        }
    }
    Ok(())
}

/// A room's schedule, with what a list of its entries needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduleEntries {
    /// It also has the names of all accounts in the origins.
    pub schedule: Schedule,
    /// The origin of each override and listed absence that has not ended, by its id.
    pub origins: BTreeMap<u64, EntryOrigin>,
}

impl Schedule {
    /// Returns the first absences that have not ended, of the people who are scheduled.
    pub fn coming_absences(&self, now: Millis) -> Vec<(AccountId, Absence)> {
        let scheduled = self.absences.iter().filter(|(account, _)| self.paging.schedules(**account, now));
        let mut absences =
            Vec::from_iter(scheduled.flat_map(|(account, all)| all.iter().map(|absence| (*account, *absence))));
        absences.retain(|(_, absence)| absence.until > now);
        absences.sort_by_key(|(_, absence)| absence.from);
        absences.truncate(SHIFTS_MAX);
        absences
    }
}

/// Reads a room's entries for a member. A `draft` takes the place of the rotation.
pub(crate) fn read<S: Storage>(
    storage: &S,
    account: AccountId,
    room: &Name,
    draft: Option<&DraftRotation>,
    now: Millis,
) -> OrRefused<ScheduleEntries, S> {
    let room = room_for(storage, account, Deed::ReadSchedule, room)?;
    let mut paging = storage.room_paging(room.id)?.unwrap_or_default();
    let mut origins = BTreeMap::new();
    for id in paging.overrides.iter().filter(|one| one.until > now).map(Override::entry_id) {
        origins.insert(id, storage.row(room.id, &id)?.unwrap_or_else(|| EntryOrigin::new(None, &paging)));
    }
    if let Some(DraftRotation { names, shifts }) = draft {
        paging.rotation = names.iter().map(|name| named_member(storage, &room, name)).collect::<Result<_, _>>()?;
        paging.shifts.clone_from(shifts);
    }
    let mut schedule = schedule_with(storage, room.id, paging)?;
    for (absent, Absence { id, .. }) in schedule.coming_absences(now) {
        origins.insert(
            id,
            storage.row(absent, &id)?.unwrap_or(EntryOrigin { author: Some(absent), ..EntryOrigin::default() }),
        );
    }
    let accounts = origins.values().flat_map(|origin| origin.rotation.iter().copied().chain(origin.author));
    add_names(storage, &mut schedule.names, accounts)?;
    Ok(ScheduleEntries { schedule, origins })
}
