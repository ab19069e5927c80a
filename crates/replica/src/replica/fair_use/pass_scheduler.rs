//! Shares the thread that serves all connections among its users.
//!
//! A connection works when its socket has data. One run over all connections with work is a *pass*. In a pass, the
//! time of each user on all its connections is limited, and so is that of all users together. Connections beyond
//! that wait for the next pass, in which a few of them continue. A [`FairQueue`] orders them, and a user pays there
//! for its time. So a client that sends one line at a time is among the first, however much others send, and over
//! however many accounts.

use std::time::Duration;

use foldhash::HashMap;

use super::fair_queue::{FairQueue, micros};
use super::user::User;

/// The time of one user in a pass, and of all together. The last connection exceeds it by one turn.
const USER_MAX: Duration = Duration::from_micros(150);
const ALL_MAX: Duration = Duration::from_millis(1);
/// Waiting connections that continue in one pass.
const RESUMED_MAX: usize = 4;
/// The table of users is emptied at this size, also when no connection waits.
const USERS_MAX: usize = 1024;

/// Limits each user's time in one pass over the connections, and queues the connections that must wait for a later pass. `Connection` is
/// the handle that wakes one.
#[derive(Debug)]
pub struct PassScheduler<Connection> {
    time_by_user: HashMap<User, Duration>,
    /// The users with no time left in this pass. Mostly none.
    exhausted: Vec<User>,
    worked_by_all: Duration,
    waiting: FairQueue<Connection>,
}

impl<Connection> Default for PassScheduler<Connection> {
    fn default() -> Self {
        Self {
            time_by_user: HashMap::default(),
            exhausted: Vec::new(),
            worked_by_all: Duration::ZERO,
            waiting: FairQueue::default(),
        }
    }
}

impl<Connection> PassScheduler<Connection> {
    /// Whether connections of this user may do more work in the current pass over all connections, or have used up their time.
    pub fn may_work(&self, user: User) -> bool {
        self.worked_by_all < ALL_MAX && !self.exhausted.contains(&user)
    }

    /// Counts the time that one of its connections has worked against the time that `user` may use in one pass over all connections.
    pub fn record_work(&mut self, user: User, time: Duration) {
        if self.time_by_user.len() >= USERS_MAX {
            self.time_by_user.clear();
        }
        let total = self.time_by_user.entry(user).or_default();
        *total += time;
        if *total >= USER_MAX && self.may_work(user) {
            self.exhausted.push(user);
        }
        self.worked_by_all += time;
    }

    /// Queues a connection for a later pass. Returns whether it is the only one waiting: the caller must then call
    /// [`PassScheduler::next_pass`] once all connections with work have run.
    pub fn wait(&mut self, user: User, connection: Connection) -> bool {
        self.waiting.push(user, 1, connection);
        self.waiting.len() == 1
    }

    /// Ends the current pass over all connections. Returns the connections to resume, and whether others still wait.
    pub fn next_pass(&mut self) -> (Vec<Connection>, bool) {
        for (user, time) in self.time_by_user.drain() {
            self.waiting.charge(user, micros(time));
        }
        self.exhausted.clear();
        self.worked_by_all = Duration::ZERO;
        let resumed = (0..RESUMED_MAX).map_while(|_| self.waiting.pop()).map(|(_, connection)| connection).collect();
        (resumed, !self.waiting.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use chat::AccountId;

    use super::*;
    use crate::replica::fair_use::user::ClientAddress;

    fn user(account: u64) -> User {
        User::Account(AccountId(account), ClientAddress::LOCAL)
    }

    #[test]
    fn a_user_with_many_connections_does_as_much_in_a_pass_as_one_with_one() {
        let mut passes = PassScheduler::default();
        for connection in 0..300 {
            assert_eq!(passes.may_work(user(1)), connection < 2);
            if connection < 2 {
                passes.record_work(user(1), USER_MAX / 2);
            } else {
                assert_eq!(passes.wait(user(1), connection), connection == 2, "the first calls for the next pass");
            }
        }
        assert!(passes.may_work(user(2)), "others are not held up");
        passes.record_work(user(2), USER_MAX);
        passes.wait(user(2), 1_000);
        let (resumed, more) = passes.next_pass();
        assert!(resumed.len() == RESUMED_MAX && resumed.contains(&1_000) && more, "a few, and users take turns");
        assert!(passes.may_work(user(2)));
        let count = 2 + std::iter::from_fn(|| passes.next_pass().1.then_some(())).count();
        assert_eq!(count, 299_usize.div_ceil(RESUMED_MAX));
    }

    #[test]
    fn a_thousand_accounts_that_flood_hold_up_a_client_elsewhere_for_one_pass() {
        let mut passes = PassScheduler::default();
        let elsewhere = User::from(core::net::IpAddr::from([10, 0, 0, 1]));
        let mut resumed: Vec<u64> = (1..=1_000).collect();
        for pass in 0..2_000 {
            for account in resumed.drain(..).filter(|account| *account > 0) {
                if passes.may_work(user(account)) {
                    passes.record_work(user(account), USER_MAX / 2);
                }
                passes.wait(user(account), account);
            }
            let asks = pass >= 1_000 && pass % 10 == 0;
            if asks {
                passes.wait(elsewhere, 0);
            }
            (resumed, _) = passes.next_pass();
            assert!(!asks || resumed.contains(&0), "pass {pass}");
        }
    }

    #[test]
    fn the_table_of_users_is_bounded() {
        let mut passes = PassScheduler::<()>::default();
        for account in 0..100_000 {
            passes.record_work(user(account), Duration::from_nanos(1));
        }
        assert!(passes.time_by_user.len() <= USERS_MAX);
    }
}
