//! The storage of the present and former members of rooms.

use super::StorageBase;
use crate::types::{AccountId, Departure, MemberRecord, MessageId, Name, RoomMember};

/// Which messages of a room count as unread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum UnreadKind {
    /// Those of others among the newest [`UNREAD_MAX`](crate::limits::UNREAD_MAX).
    Newest,
    /// Those of others that do not stay in a thread.
    TopLevel,
}

/// A count of a member's unread messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnreadTally {
    /// The read mark for which it holds.
    pub read: MessageId,
    /// The newest message that was examined.
    pub up_to: MessageId,
    /// The number of unread messages up to there.
    pub count: u64,
}

/// Stores the present and former members of rooms.
pub trait MemberStorage: StorageBase {
    /// The account's membership in a room, if it has one.
    fn member(&self, room: AccountId, account: AccountId) -> Result<Option<RoomMember>, Self::Error>;

    /// Returns up to `limit` members of a room whose names are greater than `after`, ordered by name.
    fn members(&self, room: AccountId, after: Option<&Name>, limit: usize) -> Result<Vec<RoomMember>, Self::Error>;

    /// The present member that joined the room first.
    fn first_member(&self, room: AccountId) -> Result<Option<RoomMember>, Self::Error>;

    /// Returns the next owner of the room: the member that joined first, of those whose [`MemberRecord`] does not decline to inherit it.
    /// Requires log format 10.
    fn first_heir(&self, room: AccountId) -> Result<Option<RoomMember>, Self::Error>;

    /// Returns what the room records about an account, or the default record. Requires log format 10.
    fn member_record(&self, room: AccountId, account: AccountId) -> Result<MemberRecord, Self::Error>;

    /// Stores what the room records about an account. It is deleted with the room. Requires log format 10.
    fn set_member_record(
        &mut self,
        room: AccountId,
        account: AccountId,
        record: &MemberRecord,
    ) -> Result<(), Self::Error>;

    /// Returns up to `limit` rooms of an account, each with the account's membership, ordered by room id.
    fn rooms_of(&self, account: AccountId, limit: usize) -> Result<Vec<(AccountId, RoomMember)>, Self::Error>;

    /// Returns an upper bound for the number of an account's rooms, without reading them. It may include deleted rooms, and so can differ
    /// between replicas.
    fn rooms_bound(&self, account: AccountId) -> Result<u64, Self::Error>;

    /// Adds a member of a room, or stores its changes. The caller updates [`Room::members`](crate::Room::members).
    fn set_member(&mut self, room: AccountId, member: &RoomMember) -> Result<(), Self::Error>;

    /// Removes a member from a room, together with the record of how far it has read.
    fn remove_member(&mut self, room: AccountId, member: &RoomMember) -> Result<(), Self::Error>;

    /// Returns the tally that was last cached, unless a message of the room has been removed since. A storage need not cache any.
    fn cached_tally(&self, _room: AccountId, _account: AccountId, _kind: UnreadKind) -> Option<UnreadTally> {
        None
    }

    /// Offers a tally for [`Self::cached_tally`].
    fn cache_tally(&self, _room: AccountId, _account: AccountId, _kind: UnreadKind, _tally: UnreadTally) {}

    /// Returns whether this record of an account leaving a room is stored. Requires log format 1.
    fn has_departure(&self, departure: &Departure) -> Result<bool, Self::Error>;

    /// Stores the record that an account left a room or was removed, or removes it if `exists` is false. Such records are deleted with
    /// their room. Requires log format 1.
    fn set_departure(&mut self, departure: &Departure, exists: bool) -> Result<(), Self::Error>;
}
