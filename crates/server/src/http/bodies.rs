//! Shares a memory budget among the HTTP bodies that are being received. When it is used up, a body of the user that holds the most is cut
//! off. So slow uploads hold memory only as long as no other user needs it.

use std::collections::BTreeMap;

use plainsong_replica::replica::fair_use::user::User;

/// The memory budget for all HTTP request bodies that are being received, in bytes.
pub const BYTES_MAX: usize = 32 << 20;

/// Identifies a body that is being received. Later bodies have greater ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct BodyId(u64);

/// Limits the memory of the HTTP bodies that are being received. When a body is aborted to make room, its `Holder` is dropped.
#[derive(Debug)]
pub struct BodyBudget<Holder> {
    held: BTreeMap<BodyId, (User, usize, Holder)>,
    bytes: usize,
    last: BodyId,
}

impl<Holder> Default for BodyBudget<Holder> {
    fn default() -> Self {
        Self { held: BTreeMap::new(), bytes: 0, last: BodyId::default() }
    }
}

impl<Holder> BodyBudget<Holder> {
    /// Registers a new body, which holds no memory yet. `holder` is dropped when the body ends, or is aborted to make room for others.
    pub fn begin(&mut self, user: User, holder: Holder) -> BodyId {
        self.last.0 += 1;
        self.held.insert(self.last, (user, 0, holder));
        self.last
    }

    /// Charges `bytes` more memory to a body. While the total exceeds the budget, it aborts bodies of the user who holds the most. Returns
    /// `false` if this body was aborted.
    pub fn take(&mut self, id: BodyId, bytes: usize) -> bool {
        let Some((_, held, _)) = self.held.get_mut(&id) else { return false };
        *held += bytes;
        self.bytes += bytes;
        while self.bytes > BYTES_MAX {
            let address = self.most(|user, _| Some(user.address()));
            let user = self.most(|user, _| Some(user).filter(|user| user.address() == address));
            self.end(self.most(|of, id| (of == user).then_some(id)));
        }
        self.held.contains_key(&id)
    }

    /// Removes a body, and releases its memory.
    pub fn end(&mut self, id: BodyId) {
        self.bytes -= self.held.remove(&id).map_or(0, |(_, bytes, _)| bytes);
    }

    /// Groups the bodies by `group`, and returns the group that holds the most bytes. On a tie, the group with the newest body wins.
    fn most<Group: Ord>(&self, group: impl Fn(User, BodyId) -> Option<Group>) -> Group {
        let mut groups = BTreeMap::new();
        for (id, (user, bytes, _)) in &self.held {
            if let Some(group) = group(*user, *id) {
                let (sum, newest) = groups.entry(group).or_insert((0, *id));
                *sum += bytes;
                *newest = *id;
            }
        }
        groups.into_iter().max_by_key(|(_, size)| *size).expect("bodies hold the memory").0
    }
}

#[cfg(test)]
mod tests {
    use chat::AccountId;

    use super::*;

    const UPLOAD: usize = BYTES_MAX / 64;

    fn user(account: u64, host: u8) -> User {
        User::from(core::net::IpAddr::from([10, 0, 0, host])).logged_in(AccountId(account))
    }

    fn takes(bodies: &mut BodyBudget<()>, user: User, bytes: usize) -> bool {
        let id = bodies.begin(user, ());
        bodies.take(id, bytes)
    }

    /// Otherwise 64 slow uploads of one account would block every alert.
    #[test]
    fn uploads_that_hold_all_memory_are_evicted_for_other_users_or_smaller_bodies() {
        for (accounts, other, bytes) in [(1, user(99, 1), 1 << 20), (64, user(99, 2), 1 << 20), (1, user(0, 1), 2_000)]
        {
            let mut bodies = BodyBudget::default();
            assert!((0..64).all(|n| takes(&mut bodies, user(n % accounts, 1), UPLOAD)));
            assert!(!takes(&mut bodies, user(64 % accounts, 1), UPLOAD), "one more of the same");
            assert_eq!(bodies.held.len(), 64);
            assert!(takes(&mut bodies, other, bytes), "{accounts} accounts");
            assert_eq!(bodies.held.len(), 65 - bytes.div_ceil(UPLOAD), "no more are cut off than it needs");
            for id in 0..=bodies.last.0 {
                bodies.end(BodyId(id));
            }
            assert_eq!(bodies.bytes, 0);
        }
    }
}
