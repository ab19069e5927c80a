//! A cache of the rooms that each account is in. The limit on joining, Web Push and every list of chats need all of them, and an account
//! can be in thousands.

use chat::{AccountId, RoomMember};
use foldhash::HashMap;

/// The maximum total number of cached memberships, a few megabytes. Beyond it, the cache is cleared.
const MEMBERSHIPS_MAX: usize = 1 << 15;

#[derive(Debug, Default)]
pub(crate) struct MembershipCache {
    /// Each list is complete, and sorted by room.
    by_account: HashMap<AccountId, Vec<(AccountId, RoomMember)>>,
    /// How many memberships were added since the cache was last cleared.
    added: usize,
}

impl MembershipCache {
    pub fn get(&self, account: AccountId) -> Option<&[(AccountId, RoomMember)]> {
        self.by_account.get(&account).map(Vec::as_slice)
    }

    /// Caches all memberships of an account, unless there are none or too many.
    pub fn offer(&mut self, account: AccountId, rooms: &[(AccountId, RoomMember)]) {
        if (1..=MEMBERSHIPS_MAX).contains(&rooms.len()) {
            self.record_added(rooms.len());
            self.by_account.insert(account, rooms.to_vec());
        }
    }

    pub fn set(&mut self, room: AccountId, member: &RoomMember) {
        let Some(rooms) = self.by_account.get_mut(&member.account) else { return };
        match rooms.binary_search_by_key(&room, |(id, _)| *id) {
            Ok(at) => rooms[at].1 = member.clone(),
            Err(at) => {
                rooms.insert(at, (room, member.clone()));
                self.record_added(1);
            }
        }
    }

    pub fn remove(&mut self, room: AccountId, account: AccountId) {
        if let Some(rooms) = self.by_account.get_mut(&account) {
            rooms.retain(|(id, _)| *id != room);
        }
    }

    fn record_added(&mut self, memberships: usize) {
        if self.added + memberships > MEMBERSHIPS_MAX {
            *self = Self::default();
        }
        self.added += memberships;
    }
}

#[cfg(test)]
mod tests {
    use chat::{MessageId, Name};

    use super::*;

    #[test]
    fn a_full_cache_drops_whole_lists() {
        let account = AccountId(1);
        let name = Name::from_stored("ann");
        let member = RoomMember { account, name, joined: 2, added_by: None, read: MessageId(0) };
        let rooms = Vec::from_iter((0..=MEMBERSHIPS_MAX as u64).map(|id| (AccountId(id), member.clone())));
        let mut cache = MembershipCache::default();
        cache.offer(account, &rooms);
        assert!(cache.get(account).is_none());

        cache.offer(account, &rooms[2..]);
        cache.set(AccountId(1), &member);
        assert!(cache.get(account) == Some(&rooms[1..]));
        cache.set(AccountId(0), &member);
        assert!(cache.get(account).is_none());
    }
}
