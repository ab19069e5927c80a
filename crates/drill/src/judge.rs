//! The verdict on a drill, from the clients' view alone: what was sent, what was acknowledged, what was read.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::Msg;

/// Counts of the messages that one or more test clients sent, and of those that were lost, duplicated or reordered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The number of distinct messages that the test client tried to send.
    pub sent: usize,
    /// The number of messages that were answered with `ok`.
    pub acked: usize,
    /// The number of messages that were acknowledged but never read.
    pub lost: usize,
    /// The number of duplicates: each reading of a message after its first.
    pub doubled: usize,
    /// The number of messages that were read after one that was sent later.
    pub reordered: usize,
    /// The number of messages that were read but never sent.
    pub unexpected: usize,
}

impl Verdict {
    /// Returns whether every message was acknowledged, and read exactly once and in order. An unacknowledged message may legally be read or
    /// not, but a test whose sender gave up has not shown what it was meant to, so it fails.
    pub fn passes(&self) -> bool {
        let Self { sent, acked, lost, doubled, reordered, unexpected } = *self;
        sent == acked && [lost, doubled, reordered, unexpected] == [0; 4]
    }

    /// Combines two verdicts on the same sent messages, for example as read back from two replicas, by taking the greater of each count.
    #[must_use]
    pub fn worse(self, other: Self) -> Self {
        self.each(other, usize::max)
    }

    /// Adds up the counts for the messages of two different senders.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        self.each(other, |mine, its| mine + its)
    }

    fn each(self, other: Self, join: impl Fn(usize, usize) -> usize) -> Self {
        Self {
            sent: join(self.sent, other.sent),
            acked: join(self.acked, other.acked),
            lost: join(self.lost, other.lost),
            doubled: join(self.doubled, other.doubled),
            reordered: join(self.reordered, other.reordered),
            unexpected: join(self.unexpected, other.unexpected),
        }
    }
}

/// Compares what one sender sent with what was read back, and counts lost, duplicated and reordered messages. The
/// sender sent `attempted` in this order, each with its own idempotency key, and waited for each reply before sending
/// the next. All texts of `attempted` differ.
pub fn judge(attempted: &[String], acknowledged: &[String], read: &[String]) -> Verdict {
    let place: HashMap<&str, usize> = attempted.iter().enumerate().map(|(n, text)| (text.as_str(), n)).collect();
    let mut seen = vec![0_usize; attempted.len()];
    let mut verdict = Verdict { sent: attempted.len(), acked: acknowledged.len(), ..Verdict::default() };
    let mut latest = None;
    for text in read {
        let Some(&n) = place.get(text.as_str()) else {
            verdict.unexpected += 1;
            continue;
        };
        seen[n] += 1;
        if seen[n] > 1 {
            verdict.doubled += 1;
        } else if Some(n) < latest {
            verdict.reordered += 1;
        }
        latest = latest.max(Some(n));
    }
    let was_read = |text: &&String| place.get(text.as_str()).is_some_and(|&n| seen[n] > 0);
    verdict.lost = acknowledged.iter().filter(|text| !was_read(text)).count();
    verdict
}

/// Compares the messages that one account received with what each of several senders sent, and adds up the counts. A sender is given by its
/// name, the texts that it tried to send, and those that were acknowledged.
pub fn judge_each<'a>(writers: impl IntoIterator<Item = (&'a str, Vec<String>, Vec<String>)>, read: &[Msg]) -> Verdict {
    let mut by_writer: HashMap<&str, Vec<String>> = HashMap::new();
    for message in read {
        by_writer.entry(&message.from).or_default().push(message.text.clone());
    }
    let mut verdict = Verdict::default();
    for (name, attempted, acknowledged) in writers {
        verdict = verdict.plus(judge(&attempted, &acknowledged, &by_writer.remove(name).unwrap_or_default()));
    }
    verdict.unexpected += by_writer.values().map(Vec::len).sum::<usize>();
    verdict
}

/// Returns the longest time between two successive acknowledgements, of which the later came between `from` and `until`. Time before `from`
/// does not count. `acknowledged` must be in ascending order. `None` means that none came in that period.
pub fn longest_gap(acknowledged: &[Instant], from: Instant, until: Instant) -> Option<Duration> {
    let pairs = acknowledged.windows(2).filter(|pair| from < pair[1] && pair[1] <= until);
    pairs.map(|pair| pair[1] - pair[0].max(from)).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(list: &str) -> Vec<String> {
        list.split_whitespace().map(str::to_owned).collect()
    }

    fn verdict(attempted: &str, acknowledged: &str, read: &str) -> Verdict {
        judge(&texts(attempted), &texts(acknowledged), &texts(read))
    }

    #[test]
    fn a_drill_passes_if_all_messages_are_read_once_and_in_order() {
        let all = verdict("a b c", "a b c", "a b c");
        assert_eq!(all, Verdict { sent: 3, acked: 3, ..Verdict::default() });
        assert!(all.passes());
    }

    #[test]
    fn an_acknowledged_message_that_is_not_read_is_lost() {
        let verdict = verdict("a b c", "a b c", "a c");
        assert_eq!((verdict.lost, verdict.reordered), (1, 0));
        assert!(!verdict.passes());
    }

    #[test]
    fn an_acknowledged_message_that_was_never_sent_counts_as_lost() {
        assert_eq!(verdict("a", "a x", "a x").lost, 1);
    }

    #[test]
    fn an_unacknowledged_message_may_be_read_or_not_but_the_drill_does_not_pass() {
        for read in ["a", "a b"] {
            let verdict = verdict("a b", "a", read);
            assert_eq!((verdict.lost, verdict.unexpected), (0, 0));
            assert!(!verdict.passes());
        }
    }

    #[test]
    fn each_repeated_reading_counts_as_a_duplicate() {
        let verdict = verdict("a b", "a b", "a b a a");
        assert_eq!((verdict.doubled, verdict.reordered), (2, 0));
        assert!(!verdict.passes());
    }

    #[test]
    fn a_message_after_a_later_one_is_reordered() {
        let verdict = verdict("a b c d", "a b c d", "b c a d");
        assert_eq!((verdict.reordered, verdict.lost, verdict.doubled), (1, 0, 0));
        assert!(!verdict.passes());
    }

    #[test]
    fn a_message_that_nobody_sent_is_unexpected() {
        let verdict = verdict("a", "a", "ghost a");
        assert_eq!(verdict.unexpected, 1);
        assert!(!verdict.passes());
    }

    #[test]
    fn verdicts_combine_by_worst_case_and_by_sum() {
        let short = verdict("a b", "a b", "a");
        let long = verdict("a b", "a b", "a b b");
        let both = short.worse(long);
        assert_eq!((both.sent, both.lost, both.doubled), (2, 1, 1));
        let sum = short.plus(long);
        assert_eq!((sum.sent, sum.acked, sum.lost, sum.doubled), (4, 4, 1, 1));
    }

    #[test]
    fn each_writer_is_judged_by_its_own_order() {
        let message = |(id, line): (u64, &str)| Msg::parse(&format!("msg|{id}|{}|me|now|{line}", &line[..1]));
        let read =
            |list: &str| (1..).zip(list.split(' ')).map(message).collect::<Result<Vec<_>, _>>().expect("messages");
        let writers = || [("a", texts("a1 a3"), texts("a1 a3")), ("b", texts("b1"), texts("b1"))];
        assert!(judge_each(writers(), &read("a1 b1 a3")).passes());
        let bad = judge_each(writers(), &read("a3 a1 b2 c"));
        assert_eq!((bad.sent, bad.lost, bad.reordered, bad.unexpected), (3, 1, 1, 2));
    }

    #[test]
    fn the_gap_is_the_longest_that_ends_in_the_window() {
        let start = Instant::now();
        let at = |ms: u64| start + Duration::from_millis(ms);
        let acks: Vec<Instant> = [0, 50, 52, 90, 91, 400].map(at).into();
        assert_eq!(longest_gap(&acks, at(51), at(100)), Some(Duration::from_millis(38)));
        assert_eq!(longest_gap(&acks, at(60), at(500)), Some(Duration::from_millis(309)));
        assert_eq!(longest_gap(&acks, at(100), at(500)), Some(Duration::from_millis(300)));
        assert_eq!(longest_gap(&acks, at(400), at(500)), None);
    }
}
