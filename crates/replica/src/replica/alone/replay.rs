//! Writes kept entries to the log, in their order, a few at a time.

use std::collections::VecDeque;

use chat::pager::PhoneEntry;
use chat::{Command, KeptEntry};

use super::context::{Cx, Source};
use super::messages::KeptId;

/// The most entries in flight. If one of them is refused, all are written again later, which is safe because each counts only once.
const WINDOW: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Waits,
    Done,
    Failed,
}

/// One attempt to log some entries.
#[derive(Debug)]
pub(super) struct Replay {
    pub source: Source,
    /// Each has its id, if it is in this replica's journal.
    waiting: VecDeque<(Option<KeptId>, KeptEntry)>,
    written: Vec<KeptId>,
    in_flight: usize,
    has_failed: bool,
    spares_pages: bool,
}

impl Replay {
    pub fn new(source: Source, entries: VecDeque<(Option<KeptId>, KeptEntry)>) -> Self {
        let spares_pages = entries.iter().any(|(_, entry)| entry.spares_pages());
        Self { source, waiting: entries, written: Vec::new(), in_flight: 0, has_failed: false, spares_pages }
    }

    pub fn spares_pages(&self) -> bool {
        self.spares_pages
    }

    pub fn on_reply(&mut self, is_logged: bool) {
        self.in_flight -= 1;
        self.has_failed |= !is_logged;
    }

    /// Writes the next entries once the earlier ones have ended. Returns those that are newly in the log.
    pub fn advance(&mut self, cx: &mut Cx<'_>) -> (Vec<KeptId>, Progress) {
        if self.in_flight > 0 || self.has_failed {
            return (Vec::new(), if self.in_flight > 0 { Progress::Waits } else { Progress::Failed });
        }
        let mut logged = std::mem::take(&mut self.written);
        // Only a gap would count twice, so it waits until the others are in the log.
        while self.in_flight < WINDOW
            && let Some((id, entry)) =
                self.waiting.pop_front_if(|(_, entry)| entry.command().is_some() || self.in_flight == 0)
        {
            if let Some(command) = loggable(cx, entry) {
                cx.write(self.source, &command);
                self.in_flight += 1;
            }
            self.written.extend(id);
        }
        if self.in_flight > 0 {
            return (logged, Progress::Waits);
        }
        logged.append(&mut self.written);
        (logged, Progress::Done)
    }
}

/// In the middle of an upgrade, the log takes only alerts and taps, as ordinary entries. Pages are then repeated.
fn loggable(cx: &Cx<'_>, entry: KeptEntry) -> Option<Command> {
    let plain = entry.command().filter(|command| match command {
        Command::Phone(phone) => matches!(**phone, PhoneEntry::Acknowledged(_)),
        _ => entry.alert().is_some() && !entry.is_revocable(),
    });
    let plain = plain.cloned();
    Some(Command::Kept(Box::new(entry))).filter(|kept| cx.formats.required_format(kept).is_none()).or(plain)
}
