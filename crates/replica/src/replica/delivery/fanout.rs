//! Pushes messages to an account that is logged in on very many connections here, a few connections at a time.
//!
//! Each connection writes to its socket, which takes about 6 µs of the thread that serves all clients. If 2,000
//! connections got a push at once, all other clients waited for all of them, several times during one request. So
//! pushes go out in *waves*: a wave shows all connections the messages that had arrived when it began. Later messages
//! wait for the next wave, so each connection gets everything in order.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::{AccountId, MessageId};

use crate::session::messages::{PushKind, SessionId};

/// An account with at least this many connections to this replica gets new messages in waves.
pub const FANOUT_CONNECTIONS_MIN: usize = 64;
/// The number of socket writes in one step, which is about 0.8 ms of work.
pub const PUSHES_PER_STEP: usize = 128;
/// Passing this many lines to a connection counts as one more write to its socket.
const LINES_PER_WRITE: usize = 16;
/// The pause after sending to one group of an account's many connections. All other clients are served during it.
pub const PAUSE: Duration = Duration::from_millis(2);
/// The maximum number of pushes that wait for an account's next wave. Beyond that, the connections read the messages from the mailbox.
const WAITING_MAX: usize = 256;

/// A message or event line to push to all connections of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Push {
    /// The id of the entry that caused the push. For a message, this is the message's id.
    pub id: MessageId,
    /// The line with its LF; shared by all connections.
    pub line: Bytes,
    pub kind: PushKind,
    /// The connection whose request caused the push. It gets the reply instead of this line.
    pub requester: Option<SessionId>,
}

/// What one wave sends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaveContent {
    Lines(Vec<Push>),
    /// Too many pushes were waiting, and their lines were dropped: messages up to this id, and possibly events.
    Missed(MessageId),
}

impl WaveContent {
    /// Returns how much of [`PUSHES_PER_STEP`] each connection takes.
    fn cost(&self) -> usize {
        match self {
            Self::Lines(lines) => 1 + lines.len() / LINES_PER_WRITE,
            Self::Missed(_) => 1,
        }
    }
}

#[derive(Debug, Default)]
pub struct FanoutScheduler {
    by_account: BTreeMap<AccountId, AccountFanout>,
    /// The accounts with pending pushes, in the order of their turns.
    order: VecDeque<AccountId>,
    /// The end of the pause after the last step.
    paused_until: Option<Instant>,
}

#[derive(Debug, Default)]
struct AccountFanout {
    /// The content of the present wave, if there is one.
    content: Option<WaveContent>,
    /// The number of connections that have received the present wave. They are the first ones in the account's list.
    served: usize,
    /// The content that is collected for the next wave.
    next: Option<WaveContent>,
}

impl FanoutScheduler {
    /// Whether a wave is in progress. Then new lines must wait for the next wave, even if few connections are left.
    pub fn is_in_progress(&self, account: AccountId) -> bool {
        self.by_account.contains_key(&account)
    }

    /// Returns when the next group of connections is due to be sent its waiting lines, or `None` if no lines wait or
    /// they can be sent at once.
    pub fn next_due_at(&self) -> Option<Instant> {
        self.paused_until.filter(|_| !self.order.is_empty())
    }

    /// Queues a line for the next wave, which is the next pass over all connections of `account`.
    pub fn add(&mut self, account: AccountId, push: Push) {
        let order = &mut self.order;
        let fanout = self.by_account.entry(account).or_insert_with(|| {
            order.push_back(account);
            AccountFanout::default()
        });
        match fanout.next.get_or_insert_with(|| WaveContent::Lines(Vec::new())) {
            WaveContent::Lines(lines) if lines.len() < WAITING_MAX => lines.push(push),
            // No message has the id of an event.
            WaveContent::Missed(_) if push.kind == PushKind::Event => {}
            content => {
                let newest =
                    |lines: &[Push]| lines.iter().rfind(|push| push.kind != PushKind::Event).map(|push| push.id);
                let to = match content {
                    WaveContent::Lines(lines) if push.kind == PushKind::Event => newest(lines).unwrap_or_default(),
                    _ => push.id,
                };
                *content = WaveContent::Missed(to);
            }
        }
    }

    /// Records that the connection at `position` in the account's list has ended. The later ones move up, and the wave must not skip any.
    pub fn on_connection_removed(&mut self, account: AccountId, position: usize) {
        if let Some(fanout) = self.by_account.get_mut(&account) {
            fanout.served -= usize::from(position < fanout.served);
        }
    }

    /// Sends waiting lines to as many connections as fit into a step, if the pause is over. `count` returns the number of connections of
    /// an account, and `show` gets the connections and their lines.
    pub fn push_step(
        &mut self,
        now: Instant,
        count: impl Fn(AccountId) -> usize,
        mut show: impl FnMut(AccountId, Range<usize>, &WaveContent),
    ) {
        if self.order.is_empty() || self.paused_until.is_some_and(|until| now < until) {
            return;
        }
        self.paused_until = Some(now + PAUSE);
        let mut budget = PUSHES_PER_STEP;
        while budget > 0
            && let Some(account) = self.order.pop_front()
        {
            let fanout = self.by_account.get_mut(&account).expect("each queued account has an entry");
            let content = fanout.content.get_or_insert_with(|| {
                fanout.served = 0;
                fanout.next.take().expect("a queued account has content")
            });
            let all = count(account);
            // An account that is deleted or suspended loses all its connections at once.
            let from = all.min(fanout.served);
            let to = all.min(from + budget.div_ceil(content.cost()));
            show(account, from..to, content);
            budget = budget.saturating_sub((to - from) * content.cost());
            fanout.served = to;
            if to == all {
                fanout.content = None;
            }
            if fanout.content.is_none() && fanout.next.is_none() {
                self.by_account.remove(&account);
            } else {
                self.order.push_back(account);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOB: AccountId = AccountId(1);

    fn push(id: u64) -> Push {
        Push { id: MessageId(id), line: Bytes::new(), kind: PushKind::Received, requester: None }
    }

    /// Each connection is modelled as the list of pushes that it has received.
    #[test]
    #[ignore = "slow"]
    fn every_connection_gets_all_pushes_in_order_and_steps_are_bounded() {
        for seed in 0..100 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut scheduler = FanoutScheduler::default();
            let mut now = Instant::now();
            // The last push before the connection opened, and the pushes that it has received.
            let mut connections: Vec<(u64, Vec<u64>)> = vec![(0, Vec::new()); 300];
            let mut last = 0;
            for step in 0..2_000 {
                match random.u8(..10) {
                    0..3 if step < 1_000 => {
                        last += 1;
                        scheduler.add(BOB, push(last));
                    }
                    3 => connections.push((last, Vec::new())),
                    4 if connections.len() > 1 => {
                        let position = random.usize(..connections.len());
                        connections.remove(position);
                        scheduler.on_connection_removed(BOB, position);
                    }
                    _ => {
                        let count = connections.len();
                        let mut served = 0;
                        scheduler.push_step(
                            now,
                            |_| count,
                            |_, positions, content| {
                                let WaveContent::Lines(lines) = content else { panic!("few came") };
                                served += positions.len();
                                let ids = || lines.iter().map(|push| push.id.0);
                                for (_, seen) in &mut connections[positions] {
                                    seen.extend(ids());
                                }
                            },
                        );
                        assert!(served <= PUSHES_PER_STEP);
                        scheduler.push_step(
                            now,
                            |_| count,
                            |_, positions, _| panic!("{positions:?} before the pause is over"),
                        );
                        now += PAUSE;
                    }
                }
            }
            assert!(scheduler.next_due_at().is_none() && !scheduler.is_in_progress(BOB), "seed {seed}");
            for (since, seen) in &connections {
                let new: Vec<u64> = seen.iter().copied().filter(|push| push > since).collect();
                assert!(new.into_iter().eq(since + 1..=last) && seen.is_sorted(), "seed {seed}: {since}, {seen:?}");
            }
        }
    }

    #[test]
    fn a_step_serves_fewer_connections_the_more_lines_each_gets() {
        let served = |lines| {
            let mut scheduler = FanoutScheduler::default();
            (1..=lines).for_each(|id| scheduler.add(BOB, push(id)));
            let mut served = 0;
            scheduler.push_step(Instant::now(), |_| 2_000, |_, positions, _| served += positions.len());
            served
        };
        assert_eq!([1, 15, 100, WAITING_MAX as u64].map(served), [128, 128, 19, 8]);
    }

    #[test]
    fn accounts_take_turns_and_waiting_pushes_are_bounded() {
        let mut scheduler = FanoutScheduler::default();
        let mut now = Instant::now();
        for account in 0..3 {
            for id in 1..=WAITING_MAX as u64 + account {
                scheduler.add(AccountId(account), push(id));
            }
        }
        let mut order = Vec::new();
        while (0..3).any(|account| scheduler.is_in_progress(AccountId(account))) {
            scheduler.push_step(
                now,
                |_| 150,
                |account, positions, content| {
                    assert_eq!(
                        matches!(content, WaveContent::Lines(lines) if lines.len() == WAITING_MAX),
                        account.0 == 0
                    );
                    assert!(
                        account.0 == 0 || *content == WaveContent::Missed(MessageId(WAITING_MAX as u64 + account.0))
                    );
                    order.push((account.0, positions.len()));
                },
            );
            now += PAUSE;
        }
        assert_eq!(order[..6], [(0, 8), (1, 128), (2, 128), (0, 8), (1, 22), (2, 22)]);
    }
}
