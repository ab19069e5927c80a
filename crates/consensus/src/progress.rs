//! The leader's record of how far each follower is, and the flow control of the appends to it. Both modes use it.
//!
//! A connection loses nothing while it stands, and a new connection gets a new [`Progress`]. So entries are sent again only over a new
//! connection, or when the follower refuses an append. A follower that is merely slow never gets a second copy.

use std::collections::VecDeque;

use super::common::CommonState;
use super::contract::{Output, Reader};
use super::frame::Frame;
use super::limits;
use super::types::{Entry, Index, Member, Round, Run, Term};

/// The leader's replication state for one follower.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub(crate) member: Member,
    pub(crate) run: Run,
    /// The index up to which the follower's log matches the leader's, on the follower's stable storage.
    pub(crate) matched: Index,
    /// The next entry to send.
    pub(crate) next: Index,
    pub(super) flow: Flow,
    window: SendWindow,
    from_disk: ReadAhead,
    /// The commit index that was sent last.
    commit_sent: Index,
    /// The newest round of heartbeats that the follower has answered.
    pub(crate) round: Round,
    /// The number of heartbeats that have been due since the follower last answered one.
    pub(super) unanswered: u32,
    /// The index that the follower had received at its last heartbeat reply. `stuck` counts the replies in a row without progress.
    received: Index,
    stuck: u32,
}

#[derive(Clone, Debug)]
pub(super) enum Flow {
    /// The index at which the logs match is not known. The leader sends one append at a time to find it.
    Probe { sent: bool },
    /// The logs match, so appends are pipelined.
    Stream(Inflight),
    /// Compaction has removed the next entry, so a snapshot is being created or has been offered. This state ends when
    /// the link closes (the follower restarts from the snapshot), or when the follower acknowledges the last compacted
    /// entry.
    Snapshot,
}

/// The unacknowledged appends to a follower: the last index and size of each, and their total size in bytes.
#[derive(Clone, Debug, Default)]
pub(super) struct Inflight {
    appends: VecDeque<(Index, usize)>,
    bytes: usize,
}

impl Inflight {
    fn has_room(&self, window: &SendWindow) -> bool {
        self.appends.len() < limits::INFLIGHT_APPENDS_MAX && self.bytes < window.bytes()
    }

    fn sent(&mut self, last: Index, bytes: usize) {
        self.appends.push_back((last, bytes));
        self.bytes += bytes;
    }

    /// Removes the appends that the follower has acknowledged, and returns their bytes.
    fn arrived(&mut self, matched: Index) -> usize {
        let before = self.bytes;
        while let Some((_, bytes)) = self.appends.pop_front_if(|(last, _)| *last <= matched) {
            self.bytes -= bytes;
        }
        before - self.bytes
    }
}

/// Limits the bytes in flight to what the follower has acknowledged in the current and the previous period of heartbeats.
///
/// On a fast link the window doubles with each round trip. On a thin link it stays small, so that answers to reads and other lines on the
/// same connection wait for a second or two of entries, not for minutes of them.
#[derive(Clone, Debug, Default)]
struct SendWindow {
    current: usize,
    previous: usize,
    heartbeats: u32,
}

impl SendWindow {
    fn bytes(&self) -> usize {
        (limits::INFLIGHT_BYTES_MIN + self.current + self.previous).min(limits::INFLIGHT_BYTES_MAX)
    }

    /// The size of one append. A follower stores and acknowledges only whole appends, so several must fit into the window.
    fn append_bytes(&self) -> usize {
        (self.bytes() / 4).min(limits::APPEND_BYTES_MAX)
    }

    fn on_acknowledged(&mut self, bytes: usize) {
        self.current = (self.current + bytes).min(limits::INFLIGHT_BYTES_MAX);
    }

    fn on_heartbeat(&mut self) {
        self.heartbeats += 1;
        if self.heartbeats == limits::WINDOW_PERIOD_HEARTBEATS {
            *self = Self { previous: self.current, ..Self::default() };
        }
    }
}

/// Entries that the log no longer has in memory, and that were read from the disk for this follower. It holds one read at most.
#[derive(Clone, Debug, Default)]
struct ReadAhead {
    entries: VecDeque<Entry>,
    is_loading: bool,
}

impl ReadAhead {
    /// Takes the entries from `next` to `last` that fit into `bytes_max`, and at least one. Returns `None` if `next` is not here.
    fn take(&mut self, next: Index, last: Index, bytes_max: usize) -> Option<Vec<Entry>> {
        while self.entries.pop_front_if(|entry| entry.index < next).is_some() {}
        if self.entries.front().is_none_or(|entry| entry.index != next) {
            self.entries = VecDeque::new();
            return None;
        }
        let mut taken = Vec::new();
        let mut bytes = 0;
        while let Some(entry) =
            self.entries.pop_front_if(|entry| entry.index <= last && (bytes == 0 || bytes + entry.size() <= bytes_max))
        {
            bytes += entry.size();
            taken.push(entry);
        }
        Some(taken)
    }
}

impl Progress {
    pub(super) fn new(member: Member, run: Run, last: Index) -> Self {
        Self {
            member,
            run,
            matched: Index(0),
            next: last.next(),
            flow: Flow::Probe { sent: false },
            window: SendWindow::default(),
            from_disk: ReadAhead::default(),
            commit_sent: Index(0),
            round: Round(0),
            unanswered: 0,
            received: Index(0),
            stuck: 0,
        }
    }

    pub(crate) fn probe_from(&mut self, next: Index) {
        self.next = next.max(self.matched.next());
        self.flow = Flow::Probe { sent: false };
    }

    fn matched_to(&mut self, matched: Index) {
        self.matched = self.matched.max(matched);
        match &mut self.flow {
            Flow::Stream(inflight) => self.window.on_acknowledged(inflight.arrived(matched)),
            Flow::Probe { .. } | Flow::Snapshot => {
                self.next = self.matched.next();
                self.flow = Flow::Stream(Inflight::default());
            }
        }
        self.next = self.next.max(self.matched.next());
    }

    /// Whether there is something to send to this follower, and it may be sent now.
    fn is_due(&self, last: Index, commit: Index) -> bool {
        let has_update = self.next <= last || self.commit_sent < commit;
        self.may_send() && (has_update || matches!(self.flow, Flow::Probe { .. }))
    }

    fn may_send(&self) -> bool {
        let has_room = match &self.flow {
            Flow::Probe { sent } => !sent,
            Flow::Stream(inflight) => inflight.has_room(&self.window),
            Flow::Snapshot => false,
        };
        has_room && !self.from_disk.is_loading
    }

    fn sent(&mut self, last: Index, bytes: usize, commit: Index) {
        self.commit_sent = commit;
        match &mut self.flow {
            Flow::Probe { sent } => *sent = true,
            Flow::Stream(inflight) => {
                if bytes > 0 {
                    inflight.sent(last, bytes);
                }
                self.next = last.next();
            }
            Flow::Snapshot => {}
        }
    }

    /// Records that another heartbeat interval has passed, and counts its heartbeat as unanswered until the follower
    /// replies.
    pub(super) fn on_heartbeat_due(&mut self) {
        self.unanswered = self.unanswered.saturating_add(1);
        self.window.on_heartbeat();
    }

    /// Asks for an empty append while the follower answers no heartbeats. A lost packet holds up all later heartbeats, but
    /// appends have another connection, so the follower hears of its leader before its election timeout.
    pub(super) fn bypass_stalled_heartbeats(&mut self) {
        if limits::BYPASSED_HEARTBEATS.contains(&self.unanswered) && matches!(self.flow, Flow::Stream(_)) {
            self.stuck = limits::HEARTBEATS_WITHOUT_PROGRESS_MAX;
        }
    }

    /// Records how far the follower has received the log, according to its answer to a heartbeat.
    pub(super) fn record_received(&mut self, received: Index) {
        if received >= self.next && matches!(self.flow, Flow::Probe { sent: true }) {
            // The probe fitted; its answer waits for the follower's disk, but what follows need not.
            self.next = received.next();
            self.flow = Flow::Stream(Inflight::default());
        }
        let lacks = received < self.next.prev() || matches!(self.flow, Flow::Probe { sent: true });
        self.stuck = if lacks && received == self.received { self.stuck.saturating_add(1) } else { 0 };
        self.received = received;
    }

    /// Whether the follower reports no progress although entries were sent to it.
    ///
    /// Usually they are still on their way. But a follower that has campaigned in between has forgotten how far its log matches, and
    /// acknowledges nothing until the next append. An empty append serves both cases: it arrives after everything that was sent, and
    /// the follower acknowledges or refuses it.
    fn needs_empty_append(&self) -> bool {
        let awaits_answer = matches!(self.flow, Flow::Probe { sent: true } | Flow::Stream(_));
        awaits_answer && self.stuck >= limits::HEARTBEATS_WITHOUT_PROGRESS_MAX
    }

    /// Sends one append, if one is due. Returns whether there may be more to send.
    pub(super) fn send(&mut self, own: &mut CommonState, term: Term, last: Index) -> bool {
        let is_due = self.is_due(last, own.commit);
        if !is_due && !self.needs_empty_append() {
            return false;
        }
        let next = self.next;
        let base = own.log.base();
        let bytes_max = self.window.append_bytes();
        if next.prev() < base {
            self.flow = Flow::Snapshot;
            self.from_disk = ReadAhead::default();
            own.outputs.push(Output::MakeSnapshot(base));
            return false;
        }
        let entries = if is_due && next <= last {
            self.from_disk.take(next, last, bytes_max).or_else(|| own.log.entries(next, last, bytes_max))
        } else {
            Some(Vec::new())
        };
        let Some(entries) = entries else {
            self.from_disk.is_loading = true;
            own.outputs.push(Output::Load(Reader::Peer(self.member.id), next, last));
            return false;
        };
        self.send_entries(own, term, entries);
        true
    }

    fn send_entries(&mut self, own: &mut CommonState, term: Term, entries: Vec<Entry>) {
        let prev = self.next.prev();
        let commit = own.commit;
        let prev_term = own.log.term_at(prev).expect("entries before `next` are in the log");
        let end = entries.last().map_or(prev, |e| e.index);
        self.stuck = 0;
        self.sent(end, entries.iter().map(Entry::size).sum(), commit);
        own.send_frame(self.member.id, Frame::Append { term, prev, prev_term, commit, entries });
    }

    /// Takes the entries that were read from the disk for this follower. The next broadcast sends them.
    pub(super) fn loaded(&mut self, own: &CommonState, entries: Vec<Entry>) {
        if !self.from_disk.is_loading {
            // They were requested for an earlier link.
            return;
        }
        self.from_disk.is_loading = false;
        // They may have been read when this replica led an earlier term, and been truncated since: then its disk gave
        // what its log no longer says. One entry that is in the log vouches for all before it.
        // And they may have been cut away since.
        let kept = entries.first().is_some_and(|e| e.index == self.next && e.index > own.log.base());
        let current = entries.last().is_some_and(|e| own.log.term_at(e.index) == Some(e.term));
        if kept && current {
            self.from_disk.entries = entries.into();
        }
    }

    /// Records that the follower holds the log up to `matched`.
    pub(super) fn acknowledged(&mut self, own: &mut CommonState, matched: Index) {
        if matched >= own.log.base() || !matches!(self.flow, Flow::Snapshot) {
            self.matched_to(matched);
        } else {
            // The acknowledged entry is compacted away. The follower either sent this before the snapshot was offered, or is answering a
            // snapshot that is older than its log, and more was compacted while the answer was under way:
            //   1. 2 holds 507; 3 leads, has cut up to 400, and offers a copy up to 431;
            //   2. 2 answers that it holds 507; the link is slow, and 3 cuts up to 700;
            //   3. 3 can send nothing after 507: without a newer copy it would never send 2 anything again.
            own.outputs.push(Output::MakeSnapshot(own.log.base()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Boot, Incarnation, ReplicaId};
    use super::*;

    const KIB: usize = 1 << 10;

    /// A follower whose log is known to match up to entry 1.
    fn streaming() -> Progress {
        let member = Member { id: ReplicaId(3), incarnation: Incarnation(3) };
        let mut follower = Progress::new(member, Run { boot: Boot(1), nonce: 0 }, Index(0));
        follower.sent(Index(1), 100, Index(0));
        assert!(!follower.may_send(), "one append at a time, until it is known where the logs meet");
        follower.matched_to(Index(1));
        follower
    }

    /// Sends appends of so many bytes until nothing more may be sent. Returns how many went out.
    fn fill(follower: &mut Progress, bytes: usize) -> usize {
        let before = follower.next;
        while follower.is_due(Index(u64::MAX), Index(0)) {
            follower.sent(follower.next, bytes, Index(0));
        }
        (follower.next.0 - before.0) as usize
    }

    #[test]
    fn a_follower_that_does_not_acknowledge_is_sent_no_more_than_the_window() {
        let mut follower = streaming();
        assert_eq!(fill(&mut follower, 1), limits::INFLIGHT_APPENDS_MAX, "many small ones");
        follower.matched_to(Index(11));
        assert_eq!(fill(&mut follower, 1), 10, "as many as it acknowledged");
    }

    #[test]
    fn the_window_doubles_with_each_round_trip_and_shrinks_when_little_is_acknowledged() {
        let mut follower = streaming();
        let round_trip = |follower: &mut Progress| {
            let kib = 64 * fill(follower, 64 * KIB);
            follower.matched_to(follower.next.prev());
            kib
        };
        assert_eq!([(); 6].map(|()| round_trip(&mut follower)), [256, 512, 1024, 2048, 4096, 4096]);
        for _ in 0..2 * limits::WINDOW_PERIOD_HEARTBEATS {
            follower.on_heartbeat_due();
        }
        assert_eq!(round_trip(&mut follower), 256);
    }

    #[test]
    fn a_follower_without_progress_gets_an_empty_append_and_no_second_copy() {
        let mut follower = streaming();
        fill(&mut follower, 64 * KIB);
        let next = follower.next;
        for _ in 0..100 {
            follower.record_received(Index(1));
        }
        assert!(follower.needs_empty_append());
        assert_eq!((follower.next, fill(&mut follower, 64 * KIB)), (next, 0));
    }

    #[test]
    fn entries_from_the_disk_are_sent_as_many_at_a_time_as_fit_and_at_least_one() {
        let entries = (1..=9).map(|index| crate::quorum::paper::entry(index, 1)).collect();
        let mut read = ReadAhead { entries, is_loading: false };
        let mut take = |next, bytes_max| read.take(Index(next), Index(9), bytes_max).map(|taken| taken.len());
        assert_eq!(take(1, 3 * Entry::OVERHEAD_BYTES), Some(3));
        assert_eq!(take(4, 1), Some(1));
    }
}
