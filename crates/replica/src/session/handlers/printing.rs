//! Writes complete answers as fast as the socket takes them: those of `list`, `rooms`, `members` and `chats`. Pushes and notes wait, so
//! that nothing comes between the lines. If the client takes nothing for half a second, the rest is dropped, and the final line says that
//! fewer were shown.

use crate::session::barrier::Step;
use crate::session::core::SessionCore;
use crate::session::limits::RETRY_PAUSE;

impl SessionCore {
    /// Prints as many of the lines that are left as there is room for.
    pub(crate) fn print_lines(&mut self) {
        if !matches!(self.step(), Some(Step::PrintLines(_))) {
            return;
        }
        let room = self.memory.names(&self.held());
        let now = self.now;
        let Some(Step::PrintLines(left)) = self.step() else { return };
        let lines = left.take(room);
        if !lines.is_empty() {
            left.since = now;
        }
        let is_over = left.lines.is_empty() || now >= left.since + RETRY_PAUSE;
        self.output.bytes.extend_from_slice(&lines);
        self.output.replied();
        if is_over && let Step::PrintLines(left) = std::mem::replace(&mut self.barrier().step, Step::Next) {
            let key = self.barrier().key.take();
            left.done().write(key.as_ref(), &mut self.output.bytes);
            self.close_barrier();
        }
    }
}
