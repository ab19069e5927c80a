//! Progress reports for long tasks: a row that is overwritten if standard error is a terminal, and otherwise a line every few seconds.

use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::output;

/// How often the progress row on a terminal is updated. `LINE_INTERVAL` is how often a line is printed elsewhere.
const ROW_INTERVAL: Duration = Duration::from_millis(100);
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// Shows a long task's progress on standard error: as a row that is overwritten on a terminal, and otherwise as a line every few seconds.
pub struct ProgressLine {
    what: &'static str,
    /// What is counted.
    unit: &'static str,
    entries: u64,
    /// The units that were done before this task began.
    skipped: u64,
    began: Instant,
    interval: Duration,
    next: Instant,
}

impl ProgressLine {
    /// Begins a task that processes this number of log entries.
    pub fn new(what: &'static str, entries: u64) -> Self {
        Self::of(what, entries, "entries")
    }

    /// Begins a task whose total, `entries`, is counted in `unit`.
    pub fn of(what: &'static str, entries: u64, unit: &'static str) -> Self {
        let began = Instant::now();
        let interval = if io::stderr().is_terminal() { ROW_INTERVAL } else { LINE_INTERVAL };
        Self { what, unit, entries, skipped: 0, began, interval, next: began + interval }
    }

    /// Sets the number of units that were done before this run, so that they do not count towards the task's speed.
    pub fn starting_at(mut self, done: u64) -> Self {
        self.skipped = done;
        self
    }

    /// Returns a callback that shows a task's progress, given the amount done and the total. Both are shifted right by
    /// `shift` bits, for example by 20 to show bytes as MiB.
    pub fn callback(what: &'static str, unit: &'static str, shift: u32) -> impl FnMut(u64, u64) {
        // The task begins with its first report, which may come long after this call.
        let mut line = None;
        move |done, all| {
            let line = line.get_or_insert_with(|| Self::of(what, 0, unit));
            line.entries = all >> shift;
            line.at(done >> shift);
        }
    }

    /// Reports how many units are done, unless the last report was too recent.
    pub fn at(&mut self, entries: u64) {
        if !self.try_begin_report() {
            return;
        }
        let rest = self.entries.saturating_sub(entries) as f64 / entries.saturating_sub(self.skipped).max(1) as f64;
        let left = self.began.elapsed().as_secs_f64() * rest;
        self.show(&format!("{}: {entries} of {} {}, {left:.0} s left", self.what, self.entries, self.unit));
    }

    /// Reports how many units are done, for a task whose total is unknown. Does nothing if the last report was too
    /// recent.
    pub fn so_far(&mut self, entries: u64) {
        if self.try_begin_report() {
            self.show(&format!("{}: {entries} {} so far", self.what, self.unit));
        }
    }

    /// Returns whether a report is due, and can be written. If it is due, the next interval begins.
    fn try_begin_report(&mut self) -> bool {
        let now = Instant::now();
        let is_due = now >= self.next;
        if is_due {
            self.next = now + self.interval;
        }
        is_due && is_writable(io::stderr())
    }

    fn show(&self, message: &str) {
        if self.interval == ROW_INTERVAL { output::overwrite(message) } else { output::print_stderr(message) }
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if is_writable(io::stderr()) {
            output::overwrite("");
        }
    }
}

/// Returns whether a short write would not wait. A task may hold a view of a replica's state, so neither a full pipe nor Ctrl-S may stop it.
fn is_writable(stream: impl AsFd) -> bool {
    let mut fds = [PollFd::new(&stream, PollFlags::OUT)];
    poll(&mut fds, Some(&Timespec::default())) != Ok(0)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn a_stream_that_nobody_reads_stops_being_writable() {
        let (mut stream, _reader) = UnixStream::pair().expect("a pair of sockets");
        assert!(is_writable(&stream));
        stream.set_nonblocking(true).expect("it is open");
        assert!(stream.write_all(&vec![0; 16 << 20]).is_err());
        assert!(!is_writable(&stream));
    }
}
