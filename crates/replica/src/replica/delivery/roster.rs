//! The members of each room that have a connection to this replica. What happens in the room is pushed to them.

use std::collections::BTreeSet;

use chat::{AccountId, Name};
use foldhash::HashMap;

#[derive(Debug, Default)]
pub struct Roster {
    members: HashMap<Name, BTreeSet<AccountId>>,
    rooms: HashMap<AccountId, BTreeSet<Name>>,
}

impl Roster {
    pub fn add(&mut self, room: Name, account: AccountId) {
        self.members.entry(room.clone()).or_default().insert(account);
        self.rooms.entry(account).or_default().insert(room);
    }

    pub fn remove(&mut self, room: &Name, account: AccountId) {
        if let Some(members) = self.members.get_mut(room) {
            members.remove(&account);
            if members.is_empty() {
                self.members.remove(room);
            }
        }
        if let Some(rooms) = self.rooms.get_mut(&account) {
            rooms.remove(room);
            if rooms.is_empty() {
                self.rooms.remove(&account);
            }
        }
    }

    /// Removes an account from all rooms, because it has no connection here any more or was deleted.
    pub fn forget(&mut self, account: AccountId) {
        for room in self.rooms.remove(&account).unwrap_or_default() {
            self.remove(&room, account);
        }
    }

    pub fn members(&self, room: &Name) -> Vec<AccountId> {
        self.members.get(room).into_iter().flatten().copied().collect()
    }

    pub fn has(&self, room: &Name, account: AccountId) -> bool {
        self.members.get(room).is_some_and(|members| members.contains(&account))
    }

    pub fn count(&self, room: &Name) -> u32 {
        self.members.get(room).map_or(0, |members| u32::try_from(members.len()).unwrap_or(u32::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: AccountId = AccountId(1);
    const BOB: AccountId = AccountId(2);

    #[test]
    fn removing_an_account_leaves_nothing_in_the_roster() {
        let ops = Name::from_stored("#ops");
        let dev = Name::from_stored("#dev");
        let mut roster = Roster::default();
        for (room, account) in [(&ops, BOB), (&ops, ANN), (&dev, ANN), (&ops, ANN)] {
            roster.add(room.clone(), account);
        }
        assert_eq!((roster.members(&ops), roster.count(&ops)), (vec![ANN, BOB], 2));
        roster.forget(ANN);
        assert_eq!((roster.members(&ops), roster.members(&dev)), (vec![BOB], vec![]));
        roster.remove(&ops, BOB);
        assert!(roster.members.is_empty() && roster.rooms.is_empty());
    }
}
