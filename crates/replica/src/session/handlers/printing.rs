//! Writes listings as fast as the socket takes them: the answers to `list`, `rooms`, `members`, `chats`, `notify` and `block`. Pushes and
//! notes wait, so that nothing comes between the lines.

use chat::{Reply, RetryCode};

use super::lines::{ListingKind, PendingLines, whole_lines};
use crate::session::barrier::Step;
use crate::session::core::SessionCore;

impl SessionCore {
    /// Prints as much of a listing as there is room for, and leaves the rest in the replica's pool.
    pub(super) fn begin_listing(&mut self, lines: &[u8], kind: ListingKind) {
        let (first, shown) = whole_lines(lines, self.memory.names(&self.held()));
        self.output.bytes.extend_from_slice(first);
        self.output.replied();
        if first.len() == lines.len() {
            self.end_listing(&kind, shown);
        } else {
            let rest = self.config.listings.insert(self.account(), &lines[first.len()..]);
            self.barrier().step = Step::PrintLines(PendingLines { rest, offset: 0, shown, kind, since: self.now });
        }
    }

    /// Continues the listing that is being printed, if there is one.
    pub(crate) fn print_lines(&mut self) {
        if !matches!(self.step(), Some(Step::PrintLines(_))) {
            return;
        }
        let room = self.memory.names(&self.held());
        let Step::PrintLines(mut pending) = std::mem::replace(&mut self.barrier().step, Step::Next) else { return };
        let Some(rest) = pending.rest.get() else {
            return self.end_dropped_listing(&pending);
        };
        let (lines, count) = whole_lines(&rest[pending.offset..], room);
        self.output.bytes.extend_from_slice(lines);
        self.output.replied();
        if count > 0 {
            pending.offset += lines.len();
            pending.shown += count;
            pending.since = self.now;
        }
        if pending.offset == rest.len() || pending.deadline().is_some_and(|at| at <= self.now) {
            self.end_listing(&pending.kind, pending.shown);
        } else {
            self.barrier().step = Step::PrintLines(pending);
        }
    }

    fn end_dropped_listing(&mut self, pending: &PendingLines) {
        if pending.kind.has_total() {
            self.end_listing(&pending.kind, pending.shown);
        } else {
            self.finish(&Reply::retry(RetryCode::Busy, "too many long replies are waiting to be read; ask again"));
        }
    }

    fn end_listing(&mut self, kind: &ListingKind, shown: u64) {
        let key = self.barrier().key.take();
        Reply::Ok(kind.final_line(shown)).write(key.as_ref(), &mut self.output.bytes);
        self.close_barrier();
    }
}
