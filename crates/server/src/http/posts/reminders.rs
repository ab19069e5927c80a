//! Decides whether a repeated alert notification is a duplicate, or a reminder that becomes a new message.
//!
//! Alertmanager retries a notification until it gets an answer, perhaps at another replica. So the message's idempotency key is derived
//! from the notification, and every replica computes the same one. Hours later, Alertmanager sends it again as a reminder. That one gets a
//! new key, derived from the previous key and message, so every replica computes the same chain of keys.
//!
//! Equal notifications that neither date nor number their event can be separate events. Each host gives every one of those the next key of
//! the chain, so only the copies at other hosts share a message.

use std::collections::HashMap;
use std::time::Duration;

use chat::{Key, Millis};

use super::reply::Stored;
use crate::text::key_of;

/// How long after a notification was stored an identical one counts as a duplicate, rather than as a reminder. It allows for the retries
/// that a replica receives when it comes back after an outage.
const SAME_FOR: Duration = Duration::from_secs(60 * 60);

/// For how long another host's equal notification is a copy, if nothing in it shows that it reports the same event.
const LOOK_ALIKE_FOR: Duration = Duration::from_secs(2 * 60);

/// What it means that two notifications are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Likeness {
    /// They report the same event, which they date or number.
    SameEvent,
    /// They only have the same text.
    SameText,
}

/// The number of cached keys at which the cache is cleared. A host then walks each chain from its start, and may take a repeat for a copy.
const NOTIFICATIONS_MAX: usize = 1024;

/// Tells retries of a notification from later reminders. Each reminder gets an idempotency key that is derived from the previous one. This
/// caches the newest known key of each such chain, by its first key.
#[derive(Debug, Default)]
pub struct AlertDeduplicator(HashMap<Key, Key>);

impl AlertDeduplicator {
    /// Returns the newest known idempotency key of the notification whose first key was `first`. Each reminder of it has a new key.
    pub fn newest(&self, first: &Key) -> Key {
        self.0.get(first).unwrap_or(first).clone()
    }

    /// Returns the next idempotency key to try if `answer` shows that the message stored under the key `tried` belongs to an earlier
    /// notification. Returns `None` for a retry or a copy. `committed` is the log's commit index when the notification arrived.
    /// A later message counts as recent, whatever the clocks say.
    pub fn next(
        &mut self,
        first: &Key,
        tried: &Key,
        answer: &Stored,
        likeness: Likeness,
        committed: u64,
        now: Millis,
    ) -> Option<Key> {
        let Stored { id, time, .. } = answer;
        let age = Duration::from_millis(now.0.saturating_sub(time.0));
        let same_for = if likeness == Likeness::SameEvent { SAME_FOR } else { LOOK_ALIKE_FOR };
        let is_recent = id.0 > committed || age < same_for;
        if is_recent && likeness == Likeness::SameEvent {
            return None;
        }
        // Another request at this host has taken the key meanwhile.
        if let Some(newer) = self.0.get(first).filter(|newest| *newest != tried) {
            return Some(newer.clone());
        }
        let next = key_of(&[&tried.as_str(), &id.0.to_be_bytes()]);
        if self.0.len() >= NOTIFICATIONS_MAX {
            self.0.clear();
        }
        self.0.insert(first.clone(), next.clone());
        (!is_recent).then_some(next)
    }
}

#[cfg(test)]
mod tests {
    use chat::MessageId;

    use super::*;

    const MINUTE: u64 = 60_000;

    /// The messages of an account, by their keys, as a cluster stores them.
    #[derive(Default)]
    struct Messages(Vec<(Key, u64)>);

    impl Messages {
        /// Posts the same notification at a replica. Gives the number of its message.
        fn post(&mut self, replica: &mut AlertDeduplicator, minute: u64) -> usize {
            self.post_as(Likeness::SameEvent, replica, minute)
        }

        fn post_as(&mut self, likeness: Likeness, replica: &mut AlertDeduplicator, minute: u64) -> usize {
            let first = key_of(&[&"disk full"]);
            let committed = self.0.len() as u64;
            let mut key = replica.newest(&first);
            loop {
                let known = self.0.iter().position(|(stored, _)| *stored == key);
                let at = known.unwrap_or_else(|| {
                    self.0.push((key.clone(), minute * MINUTE));
                    self.0.len() - 1
                });
                let sent = Stored { id: MessageId(at as u64 + 1), time: Millis(self.0[at].1), is_changed: false };
                match replica.next(&first, &key, &sent, likeness, committed, Millis(minute * MINUTE)) {
                    Some(next) => key = next,
                    None => return at,
                }
            }
        }
    }

    #[test]
    fn a_repeat_is_deduplicated_and_a_reminder_is_a_new_message() {
        let mut stored = Messages::default();
        let mut one = AlertDeduplicator::default();
        let mut other = AlertDeduplicator::default();
        assert_eq!([stored.post(&mut one, 100), stored.post(&mut other, 111), stored.post(&mut one, 159)], [0; 3]);
        assert_eq!([stored.post(&mut one, 160), stored.post(&mut other, 161), stored.post(&mut other, 219)], [1; 3]);
        for hours in 1..100 {
            let minute = 100 + hours * 240;
            let found = stored.post(&mut one, minute);
            assert_eq!(
                (found, stored.post(&mut AlertDeduplicator::default(), minute + 1)),
                (stored.0.len() - 1, found)
            );
        }
        assert_eq!(stored.0.len(), 101);
    }

    #[test]
    fn a_hosts_second_equal_text_is_a_new_message_and_its_copies_are_not() {
        let mut stored = Messages::default();
        let mut hosts: [AlertDeduplicator; 3] = Default::default();
        // The host, the minute and the message. The third host misses the second event.
        for (host, minute, expected) in
            [(0, 0, 0), (1, 0, 0), (0, 0, 1), (2, 1, 0), (1, 1, 1), (2, 9, 2), (0, 9, 2), (1, 20, 3)]
        {
            assert_eq!(stored.post_as(Likeness::SameText, &mut hosts[host], minute), expected, "{host}, {minute}");
        }
    }

    #[test]
    fn two_equal_texts_that_a_host_submits_at_once_are_two_messages() {
        let mut host = AlertDeduplicator::default();
        let first = key_of(&[&"disk full"]);
        let sent = Stored { id: MessageId(1), time: Millis(0), is_changed: false };
        let next = [(); 2].map(|()| host.next(&first, &first, &sent, Likeness::SameText, 0, Millis(0)));
        assert_eq!(next, [None, Some(host.newest(&first))]);
    }

    #[test]
    fn a_wrong_clock_does_not_cause_a_chain_of_reminders() {
        let mut stored = Messages::default();
        let mut replica = AlertDeduplicator::default();
        stored.post(&mut replica, 100);
        // The leader's clock is an hour behind that of this replica.
        let late = Stored { id: MessageId(2), time: Millis(40 * MINUTE), is_changed: false };
        let first = key_of(&[&"another"]);
        assert_eq!(replica.next(&first, &first, &late, Likeness::SameEvent, 1, Millis(100 * MINUTE)), None);
    }
}
