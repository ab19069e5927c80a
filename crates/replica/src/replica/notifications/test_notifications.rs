//! Limits the test notifications that `push|test` asks for, and remembers who waits for each. Pure: the time is an argument.
//!
//! The replica that gets the request sends the notification itself, so these limits hold for each replica.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use chat::{AccountId, RetryCode, Subscription, TicketHash};

use super::pushes::Subscriber;
use crate::session::messages::{RetryLater, SessionId, Slot};

/// The period over which test notifications are counted. Each login may ask for one test in it.
const INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of tests for one account within `INTERVAL`. It is needed because an account can create new logins for free.
const ACCOUNT_TESTS_MAX: usize = 5;
/// The maximum number of tests for all accounts within `INTERVAL`.
const TESTS_MAX: usize = 256;
/// The maximum number of test notifications that wait for a push service.
pub const OPEN_TESTS_MAX: usize = 12;
/// The maximum number of waiting tests at one host, so that a host that hangs leaves room for others.
const HOST_OPEN_TESTS_MAX: usize = 8;
/// The maximum number of waiting tests for one account.
const ACCOUNT_OPEN_TESTS_MAX: usize = 2;

/// The recent and the open test notifications of one replica.
#[derive(Debug, Default)]
pub struct TestNotifications {
    /// The tests of the last [`INTERVAL`], the oldest first.
    recent: VecDeque<(Instant, AccountId, TicketHash)>,
    /// The host of each open test, and the request that waits for it.
    open: BTreeMap<Subscriber, (String, (SessionId, Slot))>,
}

impl TestNotifications {
    /// Records that a test notification is being sent, or says why it must wait.
    pub fn begin(&mut self, to: &Subscription, requester: (SessionId, Slot), now: Instant) -> Result<(), RetryLater> {
        while self.recent.pop_front_if(|(at, ..)| *at + INTERVAL <= now).is_some() {}
        let subscriber = (to.account, to.id);
        let host = to.device.endpoint().authority();
        let own = || self.recent.iter().filter(|(_, account, _)| *account == to.account);
        if own().any(|(.., ticket)| *ticket == to.ticket)
            || own().count() >= ACCOUNT_TESTS_MAX
            || self.open.contains_key(&subscriber)
        {
            let text = "a test notification was just sent; try again in ten seconds".to_owned();
            return Err(RetryLater { code: RetryCode::SlowDown, text });
        }
        if self.recent.len() >= TESTS_MAX
            || self.open.len() >= OPEN_TESTS_MAX
            || self.open.values().filter(|(other, _)| *other == host).count() >= HOST_OPEN_TESTS_MAX
            || self.open.keys().filter(|(account, _)| *account == to.account).count() >= ACCOUNT_OPEN_TESTS_MAX
        {
            let text = "too many test notifications are being sent; try again in ten seconds".to_owned();
            return Err(RetryLater { code: RetryCode::Busy, text });
        }
        self.recent.push_back((now, to.account, to.ticket));
        self.open.insert(subscriber, (host, requester));
        Ok(())
    }

    /// Records that a test notification has ended. Returns the request that waits for it.
    pub fn end(&mut self, subscriber: Subscriber) -> Option<(SessionId, Slot)> {
        self.open.remove(&subscriber).map(|(_, requester)| requester)
    }
}

#[cfg(test)]
mod tests {
    use chat::{Device, MessageId, SubscriptionId};

    use super::*;

    /// Begins a test for a login, and leaves it open.
    fn begin(
        tests: &mut TestNotifications,
        (account, login): (u64, u8),
        host: &str,
        now: Instant,
    ) -> Option<RetryCode> {
        let device = Device::new(&"B".repeat(87), &"A".repeat(22), &format!("https://{host}/")).expect("it is valid");
        let id = SubscriptionId(login.into());
        let ticket = TicketHash(std::array::from_fn(|_| login));
        let to = Subscription { id, account: AccountId(account), ticket, device, pushed: MessageId(0) };
        tests.begin(&to, (SessionId(1), Slot(1)), now).err().map(|refusal| refusal.code)
    }

    #[test]
    fn a_login_gets_one_test_in_ten_seconds_and_an_account_five() {
        let mut tests = TestNotifications::default();
        let start = Instant::now();
        let mut test = |login: u8, millis| {
            let refusal = begin(&mut tests, (1, login), "a", start + Duration::from_millis(millis));
            tests.end((AccountId(1), SubscriptionId(login.into())));
            refusal
        };
        assert_eq!([test(1, 0), test(1, 9_999), test(1, 10_000)], [None, Some(RetryCode::SlowDown), None]);
        assert_eq!(
            [2, 3, 4, 5, 6].map(|login| test(login, 10_000)),
            [None, None, None, None, Some(RetryCode::SlowDown)]
        );
    }

    #[test]
    fn a_host_that_hangs_leaves_room_for_tests_at_others() {
        let mut tests = TestNotifications::default();
        let now = Instant::now();
        let mut begun =
            |first: u64, host| (first..first + 50).filter(|n| begin(&mut tests, (*n, 1), host, now).is_none()).count();
        assert_eq!([begun(100, "a"), begun(200, "b")], [HOST_OPEN_TESTS_MAX, OPEN_TESTS_MAX - HOST_OPEN_TESTS_MAX]);
    }
}
