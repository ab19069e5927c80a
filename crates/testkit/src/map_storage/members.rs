//! Keeps in memory the present and former members of rooms.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, Departure, MemberRecord, MemberStorage, Name, RoomMember};

use super::{MapResult, MapStorage};

/// The present and former members of all rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Members {
    /// The present members, keyed by room and account.
    present: BTreeMap<(AccountId, AccountId), RoomMember>,
    departures: BTreeSet<Departure>,
    /// The records about present and former members, keyed by room and account.
    records: BTreeMap<(AccountId, AccountId), MemberRecord>,
}

impl Members {
    fn of_room(&self, room: AccountId) -> impl Iterator<Item = &RoomMember> {
        self.present.range((room, AccountId(0))..=(room, AccountId(u64::MAX))).map(|(_, member)| member)
    }

    /// Removes everything about the members of a deleted room.
    pub(super) fn forget_room(&mut self, room: AccountId) {
        self.present.retain(|(of, _), _| *of != room);
        self.departures.retain(|departure| departure.room != room);
        self.records.retain(|(of, _), _| *of != room);
    }
}

impl MemberStorage for MapStorage {
    fn member(&self, room: AccountId, account: AccountId) -> MapResult<Option<RoomMember>> {
        Ok(self.members.present.get(&(room, account)).cloned())
    }

    fn members(&self, room: AccountId, after: Option<&Name>, limit: usize) -> MapResult<Vec<RoomMember>> {
        let mut members: Vec<_> = self
            .members
            .of_room(room)
            .filter(|member| after.is_none_or(|after| member.name > *after))
            .cloned()
            .collect();
        members.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        members.truncate(limit);
        Ok(members)
    }

    fn first_member(&self, room: AccountId) -> MapResult<Option<RoomMember>> {
        Ok(self.members.of_room(room).min_by_key(|member| member.joined).cloned())
    }

    fn first_heir(&self, room: AccountId) -> MapResult<Option<RoomMember>> {
        let declines =
            |member: &RoomMember| self.member_record(room, member.account).is_ok_and(|record| record.declines);
        Ok(self.members.of_room(room).filter(|member| !declines(member)).min_by_key(|member| member.joined).cloned())
    }

    fn member_record(&self, room: AccountId, account: AccountId) -> MapResult<MemberRecord> {
        Ok(self.members.records.get(&(room, account)).copied().unwrap_or_default())
    }

    fn set_member_record(&mut self, room: AccountId, account: AccountId, record: &MemberRecord) -> MapResult<()> {
        self.members.records.insert((room, account), *record);
        Ok(())
    }

    fn rooms_of(&self, account: AccountId, limit: usize) -> MapResult<Vec<(AccountId, RoomMember)>> {
        let rooms = self.members.present.iter().filter(|((_, of), _)| *of == account);
        Ok(rooms.map(|((room, _), member)| (*room, member.clone())).take(limit).collect())
    }

    fn rooms_bound(&self, account: AccountId) -> MapResult<u64> {
        Ok(self.members.present.keys().filter(|(_, of)| *of == account).count() as u64)
    }

    fn set_member(&mut self, room: AccountId, member: &RoomMember) -> MapResult<()> {
        self.members.present.insert((room, member.account), member.clone());
        Ok(())
    }

    fn remove_member(&mut self, room: AccountId, member: &RoomMember) -> MapResult<()> {
        self.members.present.remove(&(room, member.account));
        Ok(())
    }

    fn has_departure(&self, departure: &Departure) -> MapResult<bool> {
        Ok(self.members.departures.contains(departure))
    }

    fn set_departure(&mut self, departure: &Departure, exists: bool) -> MapResult<()> {
        if exists {
            self.members.departures.insert(*departure);
        } else {
            self.members.departures.remove(departure);
        }
        Ok(())
    }
}
