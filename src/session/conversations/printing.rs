//! Prints answers that were found as a whole, as the socket takes them: `list`, `rooms`, `members` and `chats`. Nothing comes between
//! the lines: pushes and notes wait. What the peer does not take within half a second is dropped, and the final line says that
//! fewer were shown.

use chat::Reply;

use crate::session::barrier::Step;
use crate::session::core::SessionCore;
use crate::session::limits::RETRY_PAUSE;

impl SessionCore {
    /// Prints as many of the lines that are left as there is room for.
    pub(crate) fn print_lines(&mut self) {
        if !matches!(self.step(), Some(Step::PrintLines(_))) {
            return;
        }
        let (room, now) = (self.window.names(&self.held()), self.now);
        let Some(Step::PrintLines(left)) = self.step() else { return };
        let lines = left.take(room);
        if !lines.is_empty() {
            left.since = now;
        }
        let is_over = left.lines.is_empty() || now >= left.since + RETRY_PAUSE;
        self.output.bytes.extend_from_slice(&lines);
        self.output.replied();
        if is_over && let Step::PrintLines(left) = std::mem::replace(&mut self.barrier().step, Step::Next) {
            self.finish(&Reply::Ok(left.done(&mut String::new())));
        }
    }
}
