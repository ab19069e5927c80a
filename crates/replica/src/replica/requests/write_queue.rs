//! The writes of this replica, until their outcome is known. Pure: the time is an argument.
//!
//! A write is *held* until there is a leader, and room for it in the log. Users share that room ([`Admission`]). Then the
//! write gets the next number of this run's *stream*, and is *sent*. The state applies `n` only after `n - 1`. So after a
//! change of leader, everything that is unresolved is sent again, and that neither doubles nor reorders:
//!
//! 1. the old leader took 4, 5 and 6, and died; 4 and 5 reached the new leader's log;
//! 2. this replica has seen 4 applied, and sends 5 and 6 to the new leader;
//! 3. the log reads 4 5 | 5 6: the second 5 has no effect, 6 has.
//!
//! What was sent ends only by being applied. It is kept until then, even after its client was told `UNKNOWN`: were 5 given
//! up, 6 could never be applied. A process that ends takes its stream with it. The next boot begins a new one.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::Command;
use plainsong_consensus::{Boot, Member};

use super::admission::Admission;
use super::task_request::TaskRequest;
use super::window::WriteWindow;
use crate::machine::{Origin, payload};
use crate::replica::delivery::receipts::ReceiptRequest;
use crate::replica::fair_use::user::User;
use crate::session::messages::{SessionId, Slot};

/// The maximum cost of this replica's writes that are proposed and not applied yet: 600 sends of 100 bytes. With that many from all
/// replicas, a state has about 10 ms of work, which is longer than an entry takes to arrive. So nothing is idle, and a single client waits
/// no longer.
const WRITES_IN_FLIGHT_MAX: u32 = 3_072;
/// The limit to which [`WriteWindow`] may lower the cost in flight while the cluster is overloaded: 128 sends. Fewer would make batches
/// small, and so each message more expensive.
const WRITES_IN_FLIGHT_MIN: u32 = 640;
/// A client's write is long if it fills the window by itself, and applying it takes this many microseconds. The window cannot limit such
/// writes any further, and a series of them would keep every state busy. So each is followed by a pause of its user.
const LONG_WRITE: u32 = 1_000;
/// That pause is this multiple of the write's time, and at most [`PAUSE_MAX`]. The user may be writing at every replica.
const PAUSE_FACTOR: u64 = 8;
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// The maximum number of bytes of writes that wait to be sent to the leader. Beyond that, the user that has queued the
/// most is refused with `BUSY`.
pub const HELD_BYTES_MAX: usize = 16 << 20;
/// The memory for a held write, besides its command.
const HELD_OVERHEAD_BYTES: usize = 256;
/// Bytes of writes that are sent and unresolved. Beyond that, writes are held.
const SENT_BYTES_MAX: usize = 16 << 20;

/// The receiver of a write's outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteWaiter {
    Session(SessionId, Slot),
    /// The sessions whose receipts share a command.
    Receipts(Vec<ReceiptRequest>),
    /// One of the leader's background tasks, such as notifications or expiry.
    Task(TaskRequest),
    /// Nobody waits for the outcome, and a refusal is ignored. Used for notices of account activity and the progress of Web Push.
    Nobody,
    /// An operator, with the number of the request and its command.
    Operator(u64, Box<Command>),
}

/// The origin of a write, which decides who gets its outcome and whose fair share of the log it uses.
#[derive(Clone, Debug)]
pub struct WriteRequest {
    pub waiter: WriteWaiter,
    pub arrived: Instant,
    /// The client address or account whose fair share of the log's capacity the write uses.
    pub user: User,
    /// The readers that the write's [estimate](crate::replica::fair_use::cost::estimate) allows for.
    pub readers: u32,
}

impl WriteRequest {
    /// Describes a write that the replica makes for itself or for an operator.
    pub fn internal(waiter: WriteWaiter, arrived: Instant) -> Self {
        Self { waiter, arrived, user: User::Replica, readers: 0 }
    }
}

/// A write that is not sent yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldWrite {
    pub waiter: WriteWaiter,
    pub arrived: Instant,
    /// The printed command.
    pub command: String,
    /// The client address or account whose fair share of the log's capacity the write uses.
    pub user: User,
    /// The write's estimated cost in microseconds ([`crate::replica::fair_use::cost`]).
    pub cost: u32,
}

impl HeldWrite {
    fn bytes(&self) -> usize {
        HELD_OVERHEAD_BYTES + self.command.len()
    }
}

#[derive(Debug)]
struct SentWrite {
    payload: Bytes,
    /// The receiver of the outcome and the time when the request arrived, or `None` once it has been answered.
    waiter: Option<(WriteWaiter, Instant)>,
    user: User,
    cost: u32,
    at: Instant,
}

impl SentWrite {
    fn may_be_long(&self) -> bool {
        self.cost >= WRITES_IN_FLIGHT_MAX && self.user.address().is_some()
    }
}

#[derive(Debug)]
pub struct WriteQueue {
    me: Member,
    boot: Boot,
    held: Admission<HeldWrite>,
    held_bytes: usize,
    window: WriteWindow,
    /// The unresolved numbers of the stream, from `first` on.
    sent: VecDeque<SentWrite>,
    sent_bytes: usize,
    first: u64,
    /// The next number to send to the present leader.
    unsent: u64,
    /// Numbers below this were sent before the last [`WriteQueue::send_again`].
    resent_before: u64,
}

impl WriteQueue {
    /// Creates an empty queue for this process, whose writes are numbered from 1.
    pub fn new(me: Member, boot: Boot) -> Self {
        Self {
            me,
            boot,
            held: Admission::new(WRITES_IN_FLIGHT_MAX),
            held_bytes: 0,
            window: WriteWindow::new(WRITES_IN_FLIGHT_MIN, WRITES_IN_FLIGHT_MAX),
            sent: VecDeque::new(),
            sent_bytes: 0,
            first: 1,
            unsent: 1,
            resent_before: 1,
        }
    }

    /// Holds a write. If the queue is then too large, drops writes of the users that have queued the most, and returns their waiters.
    #[must_use]
    pub fn hold(&mut self, held: HeldWrite) -> Vec<WriteWaiter> {
        self.held_bytes += held.bytes();
        self.held.push(held.user, held.cost, held);
        let mut evicted = Vec::new();
        while self.held_bytes > HELD_BYTES_MAX
            && let Some(held) = self.held.evict()
        {
            self.held_bytes -= held.bytes();
            evicted.push(held.waiter);
        }
        evicted
    }

    /// Returns when [`WriteQueue::end_pauses`] must be called next.
    pub fn next_pause_end(&self) -> Option<Instant> {
        self.held.next_pause_end()
    }

    /// Lets the users whose pauses are over write again.
    pub fn end_pauses(&mut self, now: Instant) {
        self.held.end_pauses(now);
    }

    /// Returns the writes that the present leader has not been sent, in order, and marks them as sent. They have about `bytes_max` bytes at
    /// most, but include at least one write if there is any.
    pub fn send(&mut self, bytes_max: usize, now: Instant) -> Vec<Bytes> {
        while self.sent_bytes < SENT_BYTES_MAX
            && let Some((_, held)) = self.held.admit()
        {
            self.held_bytes -= held.bytes();
            self.add_to_stream(held, now);
        }
        let from = usize::try_from(self.unsent - self.first).expect("the queue fits memory");
        let mut bytes = 0;
        let fits = |sent: &&SentWrite| {
            let fits = bytes == 0 || bytes + sent.payload.len() <= bytes_max;
            bytes += sent.payload.len();
            fits
        };
        let payloads: Vec<_> = self.sent.range(from..).take_while(fits).map(|sent| sent.payload.clone()).collect();
        self.unsent += payloads.len() as u64;
        payloads
    }

    #[inline]
    fn add_to_stream(&mut self, HeldWrite { waiter, arrived, command, user, cost }: HeldWrite, now: Instant) {
        let origin = Origin { member: self.me, boot: self.boot, n: self.first + self.sent.len() as u64 };
        let payload = payload::encode(origin, &command).freeze();
        self.sent_bytes += payload.len();
        self.sent.push_back(SentWrite { payload, waiter: Some((waiter, arrived)), user, cost, at: now });
    }

    /// Returns whether a new write has to wait for room in the log.
    pub fn is_window_full(&self) -> bool {
        self.held.is_full()
    }

    /// Returns whether a write of `user` may go before the held ones. The writes of one user keep their order, and a client has at
    /// most one long write in flight.
    pub fn may_overtake(&self, user: User) -> bool {
        self.sent_bytes < SENT_BYTES_MAX
            && !self.held.holds_back(user)
            && !self.sent.iter().any(|sent| sent.user == user && sent.may_be_long())
    }

    /// Lets a write go with the next [`WriteQueue::send`], although the window is full.
    pub fn overtake(&mut self, write: HeldWrite, now: Instant) {
        self.held.admit_at_once(write.cost);
        self.add_to_stream(write, now);
    }

    /// Marks all unresolved writes as unsent, because there is a new leader or a new link to it.
    pub fn send_again(&mut self) {
        self.resent_before = self.unsent;
        self.unsent = self.first;
    }

    /// Handles a gap in the stream: the state got write `n` while it expected `expected`, so the leader lacks those between. Resends from
    /// the gap on, but only once, although each later write that was already sent reveals the same gap.
    pub fn on_gap(&mut self, n: u64, expected: u64) {
        if expected == self.first && n >= self.resent_before && n < self.unsent {
            self.send_again();
        }
    }

    /// Records that write `n` was applied, and all earlier ones too. `applying` and `pushing` are its costs in microseconds. Returns the
    /// receiver of the outcome and when its request arrived, or `None` if it was already told `UNKNOWN`.
    pub fn resolve(&mut self, n: u64, applying: u32, pushing: u32, now: Instant) -> Option<(WriteWaiter, Instant)> {
        let cost = applying.saturating_add(pushing);
        let mut waiter = None;
        while self.first <= n {
            let sent = self.sent.pop_front().expect("what is applied was sent");
            self.first += 1;
            self.sent_bytes -= sent.payload.len();
            self.held.release(sent.cost);
            self.held.charge(sent.user, cost.saturating_sub(sent.cost));
            if applying >= LONG_WRITE && sent.may_be_long() {
                let pause = PAUSE_MAX.min(Duration::from_micros(PAUSE_FACTOR * u64::from(applying)));
                self.held.pause(sent.user, now + pause, |held| held.user == sent.user);
            }
            self.window.record_cost(sent.cost, cost);
            self.window.on_write_done(sent.at, now);
            waiter = sent.waiter;
        }
        self.unsent = self.unsent.max(self.first);
        self.held.set_limit(self.window.size());
        waiter
    }

    /// Removes and returns the requesters that have waited for `timeout` or longer, each with whether its write was
    /// sent. A sent write keeps its sequence number, so that later ones can be applied, but an empty command is resent
    /// in its place. Copies that were already sent may still take effect. A late resend must not, or this could happen:
    /// 1. A request with an idempotency key goes to a replica that is cut off, and is answered with `UNKNOWN`.
    /// 2. It succeeds at another replica, and 1,024 newer keys of the account then evict its key.
    /// 3. The link returns, and the old copy, resent under a forgotten key, takes effect a second time.
    pub fn expire(&mut self, now: Instant, timeout: Duration) -> Vec<(WriteWaiter, bool)> {
        let late = |arrived: Instant| arrived + timeout <= now;
        let mut expired = Vec::new();
        for held in self.held.remove_matching(|held| late(held.arrived)) {
            self.held_bytes -= held.bytes();
            expired.push((held.waiter, false));
        }
        for (n, sent) in (self.first..).zip(&mut self.sent) {
            if let Some((waiter, _)) = sent.waiter.take_if(|(_, arrived)| late(*arrived)) {
                let nothing = Command::Mark { marks: Vec::new(), reads: Vec::new() }.to_string();
                let payload = payload::encode(Origin { member: self.me, boot: self.boot, n }, &nothing).freeze();
                self.sent_bytes = self.sent_bytes - sent.payload.len() + payload.len();
                sent.payload = payload;
                expired.push((waiter, true));
            }
        }
        expired
    }

    /// Returns whether no requester waits for the outcome of a write. Writes that have timed out may still be in
    /// flight.
    pub fn is_idle(&self) -> bool {
        self.held.is_empty() && self.sent.iter().all(|sent| sent.waiter.is_none())
    }

    /// Whether all writes are known to be applied.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty() && self.sent.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::fair_use::user::ClientAddress;
    use plainsong_consensus::{Incarnation, ReplicaId};

    const SECOND: Duration = Duration::from_secs(1);

    fn waiter(slot: u64) -> WriteWaiter {
        WriteWaiter::Session(SessionId(1), Slot(slot))
    }

    fn held(slot: u64, arrived: Instant) -> HeldWrite {
        HeldWrite { waiter: waiter(slot), arrived, command: slot.to_string(), user: User::Replica, cost: 1 }
    }

    /// A queue that holds these writes.
    fn queue(writes: impl IntoIterator<Item = (u64, Instant)>) -> WriteQueue {
        let mut queue = WriteQueue::new(Member { id: ReplicaId(1), incarnation: Incarnation(7) }, Boot(1));
        for (slot, arrived) in writes {
            assert!(queue.hold(held(slot, arrived)).is_empty());
        }
        queue
    }

    /// What is sent now: the commands.
    fn sent(queue: &mut WriteQueue, bytes_max: usize, now: Instant) -> String {
        let command = |payload: &Bytes| String::from_utf8_lossy(payload).rsplit('|').next().map(str::to_owned);
        queue.send(bytes_max, now).iter().filter_map(command).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_write_overtakes_only_those_of_other_users() {
        let now = Instant::now();
        let mut queue = queue([]);
        assert!(queue.hold(HeldWrite { cost: WRITES_IN_FLIGHT_MAX, ..held(1, now) }).is_empty());
        assert_eq!(sent(&mut queue, usize::MAX, now), "1");
        assert!(queue.is_window_full() && queue.may_overtake(User::Replica));
        assert!(queue.hold(held(2, now)).is_empty());
        assert!(!queue.may_overtake(User::Replica), "its write has just arrived");
        assert_eq!(sent(&mut queue, usize::MAX, now), "");
        assert!(!queue.may_overtake(User::Replica) && queue.may_overtake(User::Pages));
        queue.overtake(HeldWrite { user: User::Pages, ..held(3, now) }, now);
        assert_eq!(sent(&mut queue, usize::MAX, now), "3");
        assert_eq!(queue.resolve(2, 0, 0, now), Some((waiter(3), now)));
        assert_eq!(sent(&mut queue, usize::MAX, now), "2");
    }

    #[test]
    fn a_client_does_not_overtake_while_its_own_long_write_is_in_flight() {
        let now = Instant::now();
        let [user, other] = [1, 2].map(|n| User::Address(std::net::IpAddr::from([127, 0, 0, n]).into()));
        let mut queue = queue([]);
        queue.overtake(HeldWrite { user, cost: WRITES_IN_FLIGHT_MAX, ..held(1, now) }, now);
        assert!(!queue.may_overtake(user) && queue.may_overtake(other));
        queue.resolve(1, 0, 0, now);
        assert!(queue.may_overtake(user));
    }

    #[test]
    fn unresolved_writes_are_sent_to_a_new_leader_in_order() {
        let now = Instant::now();
        let mut queue = queue([(1, now), (2, now), (3, now)]);
        assert_eq!(sent(&mut queue, usize::MAX, now), "1 2 3");
        assert_eq!(sent(&mut queue, usize::MAX, now), "");
        assert_eq!(queue.resolve(1, 1, 0, now).map(|(waiter, _)| waiter), Some(waiter(1)));
        queue.send_again();
        assert!(queue.hold(held(4, now)).is_empty());
        assert_eq!(sent(&mut queue, 1, now), "2", "one at least");
        assert_eq!(sent(&mut queue, usize::MAX, now), "3 4");
        assert_eq!(queue.resolve(4, 1, 0, now).map(|(waiter, _)| waiter), Some(waiter(4)));
        assert!(queue.is_empty() && queue.sent_bytes == 0);
    }

    #[test]
    fn writes_after_a_gap_are_resent_once() {
        let now = Instant::now();
        let mut queue = queue([(1, now), (2, now), (3, now), (4, now)]);
        sent(&mut queue, usize::MAX, now);
        queue.resolve(1, 1, 0, now);
        queue.on_gap(3, 2);
        queue.on_gap(4, 2);
        assert_eq!(sent(&mut queue, usize::MAX, now), "2 3 4");
        assert_eq!(sent(&mut queue, usize::MAX, now), "");
    }

    #[test]
    fn an_expired_write_reports_whether_it_was_sent_and_is_resent_as_a_no_op() {
        let start = Instant::now();
        let mut queue = queue([(1, start)]);
        sent(&mut queue, usize::MAX, start);
        assert!(queue.hold(held(2, start + SECOND)).is_empty() && queue.hold(held(3, start)).is_empty());
        let expired = queue.expire(start + SECOND, SECOND);
        assert_eq!(expired, [(waiter(3), false), (waiter(1), true)], "3 is older than 2, which was queued before");
        assert_eq!(queue.expire(start + SECOND, SECOND), [], "each is told once");
        queue.send_again();
        let nothing = Command::Mark { marks: Vec::new(), reads: Vec::new() }.to_string();
        assert!(queue.send(1, start)[0].ends_with(nothing.as_bytes()));
        assert_eq!(queue.resolve(1, 1, 0, start), None, "it was told UNKNOWN before");
        assert_eq!(sent(&mut queue, usize::MAX, start), "2");
        assert_eq!(queue.resolve(2, 1, 0, start).map(|(waiter, _)| waiter), Some(waiter(2)));
        assert!(queue.is_idle());
        assert_eq!((queue.held_bytes, queue.sent_bytes), (0, 0), "expired writes take no room from later ones");
    }

    #[test]
    fn a_full_queue_evicts_a_write_of_the_user_with_the_most() {
        let now = Instant::now();
        let mut queue = queue([]);
        let user = User::from(core::net::IpAddr::from([10, 0, 0, 1]));
        for slot in 1..=4 {
            let command = "x".repeat(HELD_BYTES_MAX / 4 - HELD_OVERHEAD_BYTES);
            assert!(queue.hold(HeldWrite { command, user, ..held(slot, now) }).is_empty(), "just fits");
        }
        assert_eq!(queue.hold(held(5, now)), [waiter(4)]);
        assert_eq!(queue.hold(held(6, now)), []);
    }

    #[test]
    fn a_user_whose_writes_exceed_their_estimates_is_admitted_less_often() {
        let now = Instant::now();
        let mut queue = queue([]);
        let [eve, ann] = [1, 2].map(|host| User::from(core::net::IpAddr::from([10, 0, 0, host])));
        for (user, command) in [(eve, "e"), (ann, "a")].into_iter().cycle().take(4_000) {
            assert!(queue.hold(HeldWrite { user, command: command.to_owned(), cost: 4, ..held(0, now) }).is_empty());
        }
        let mut n = 0;
        let mut order = String::new();
        while order.len() < 1_500 {
            for command in sent(&mut queue, usize::MAX, now).split(' ') {
                n += 1;
                queue.resolve(n, if command == "e" { 400 } else { 4 }, 0, now);
                order += command;
            }
        }
        assert!(order[WRITES_IN_FLIGHT_MAX as usize / 4..].matches('e').count() < 20, "{order}");
    }

    /// A queue in which a client's write 1 has taken 20 ms, while its writes 2 and 3 were waiting. Its write 4 has arrived since.
    fn after_long_write(now: Instant) -> WriteQueue {
        let of_client = |slot, cost| HeldWrite { user: User::Address(ClientAddress::LOCAL), cost, ..held(slot, now) };
        let mut queue = queue([]);
        for write in [of_client(1, WRITES_IN_FLIGHT_MAX), of_client(2, 1), of_client(3, 1)] {
            assert!(queue.hold(write).is_empty());
        }
        assert_eq!(sent(&mut queue, usize::MAX, now), "1");
        queue.resolve(1, 20_000, 0, now);
        assert!(queue.hold(of_client(4, 1)).is_empty());
        queue
    }

    #[test]
    fn a_long_write_pauses_only_its_user_whose_writes_keep_their_order() {
        let now = Instant::now();
        let mut queue = after_long_write(now);
        assert!(queue.hold(held(5, now)).is_empty());
        let end = now + Duration::from_millis(160);
        assert_eq!(queue.next_pause_end(), Some(end));
        queue.end_pauses(now + Duration::from_millis(159));
        assert_eq!(sent(&mut queue, usize::MAX, end), "5");
        queue.end_pauses(end);
        assert_eq!(sent(&mut queue, usize::MAX, end), "2 3 4");
        assert_eq!(queue.next_pause_end(), None);
    }

    #[test]
    fn paused_writes_are_evicted_and_expire_like_others() {
        let now = Instant::now();
        let mut queue = after_long_write(now);
        assert!(!queue.is_idle());
        assert_eq!(queue.held.evict().map(|held| held.waiter), Some(waiter(4)));
        assert_eq!(queue.expire(now + SECOND, SECOND), [(waiter(2), false), (waiter(3), false)]);
        assert!(queue.is_empty());
    }

    #[test]
    fn a_pause_depends_on_the_time_of_applying_and_not_on_the_estimate_or_the_readers() {
        let now = Instant::now();
        let user = User::Address(ClientAddress::LOCAL);
        for (applying, pushing, next) in [(10_000, 0, ""), (10, 40_000, "2")] {
            let mut queue = queue([]);
            for slot in [1, 2] {
                assert!(queue.hold(HeldWrite { user, cost: 20_000, ..held(slot, now) }).is_empty());
            }
            assert_eq!(sent(&mut queue, usize::MAX, now), "1");
            queue.resolve(1, applying, pushing, now);
            assert_eq!(sent(&mut queue, usize::MAX, now), next);
        }
    }
}
