//! The output of `plainsong cluster`: the replicas' lines, each with its id, and the supervisor's own.
//!
//! Printing happens on separate threads, so a stalled reader (`plainsong cluster | less`) blocks neither supervision nor Ctrl-C. It only
//! applies backpressure to the replicas.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use plainsong_command::follow_up;
use plainsong_server::text::pieces;
use rustix::termios::tcgetwinsize;
use tokio::process::Child;

/// Longer lines are printed in parts of this size.
const LINE_BYTES_MAX: u64 = 64 * 1024;

/// How long the last lines may take to reach the terminal.
const FINISH_WAIT_MAX: Duration = Duration::from_secs(1);

/// Colours that are readable on dark and light backgrounds, used in turn.
const COLOURS: [&str; 5] = ["\x1b[36m", "\x1b[32m", "\x1b[33m", "\x1b[35m", "\x1b[34m"];
const PLAIN: &str = "\x1b[0m";

/// The smallest width to which lines are wrapped. A narrower terminal wraps them itself.
const COLUMNS_MIN: usize = 40;

/// Prints the lines of the supervisor and of the replicas, on separate threads.
pub(super) struct LinePrinter {
    own: Sender<Vec<u8>>,
    /// A sender that each printing thread holds until it ends, so that `finish` can wait for them.
    printing: Sender<()>,
}

/// Starts the thread that prints the supervisor's own lines. Pass the returned receiver to [`finish`].
pub(super) fn start() -> io::Result<(LinePrinter, Receiver<()>)> {
    let (own, lines) = mpsc::channel::<Vec<u8>>();
    let (printing, finished) = mpsc::channel();
    let copy = printing.clone();
    thread::Builder::new().name("printer".to_owned()).spawn(move || {
        let _printing = copy;
        for line in lines {
            // If the terminal is closed, the replicas continue to serve.
            let _ = io::stdout().write_all(&line);
        }
    })?;
    Ok((LinePrinter { own, printing }, finished))
}

/// Waits until all lines are printed, but only for a limited time, because nobody may be reading the output.
pub(super) fn finish(lines: LinePrinter, finished: &Receiver<()>) {
    drop(lines);
    let _ = finished.recv_timeout(FINISH_WAIT_MAX);
}

impl LinePrinter {
    /// Prints a line from the supervisor itself, rather than from a replica.
    pub(super) fn print_line(&self, text: &str) {
        for line in follow_up::complete(text).lines() {
            // The send cannot fail, because the thread runs until this sender is dropped.
            let _ = self.own.send(printed(None, line.as_bytes(), columns(io::stdout())));
        }
    }

    /// Prints a link without wrapping it, so that a click or a copy gets all of it.
    pub(super) fn print_link(&self, link: &str) {
        let _ = self.own.send(printed(None, format!("  {link}").as_bytes(), None));
    }

    /// Starts forwarding the log output of replica `id`, which runs as `child`, until that output ends.
    pub(super) fn forward_lines(&self, id: u16, child: &mut Child) -> io::Result<()> {
        let Some(log) = child.stderr.take() else { return Ok(()) };
        let log = File::from(log.into_owned_fd()?);
        let copy = self.printing.clone();
        thread::Builder::new().name(format!("log-{id}")).spawn(move || {
            let _printing = copy;
            each_line(log, |line| {
                let _ = io::stderr().write_all(&printed(Some(id), line, columns(io::stderr())));
            });
        })?;
        Ok(())
    }
}

fn each_line(source: impl Read, mut print: impl FnMut(&[u8])) {
    let mut source = BufReader::new(source);
    let mut line = Vec::new();
    // A read error is treated as the end of the pipe.
    while let Ok(1..) = (&mut source).take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
        print(line.strip_suffix(b"\n").unwrap_or(&line));
        line.clear();
    }
}

/// Returns the stream's width in columns, or `None` if it is not a terminal.
fn columns(stream: impl AsFd) -> Option<usize> {
    tcgetwinsize(stream).ok().map(|size| if size.ws_col == 0 { 80 } else { size.ws_col.into() })
}

/// Prefixes a line with the replica's id, or with `[cluster]`. For a terminal, whose width is `columns`, it is also wrapped and coloured.
fn printed(id: Option<u16>, line: &[u8], columns: Option<usize>) -> Vec<u8> {
    let name = id.map_or("[cluster]".to_owned(), |id| format!("[{id}]"));
    let Some(columns) = columns else { return [name.as_bytes(), b" ", line, b"\n"].concat() };
    let indent = " ".repeat(name.len() + 1);
    let line = String::from_utf8_lossy(line);
    let line = brief(&line).filter(|_| std::env::var_os("RUST_LOG").is_none()).unwrap_or(line.into_owned());
    let rows =
        pieces(&line, columns.saturating_sub(indent.len()).max(COLUMNS_MIN)).join(format!("\n{indent}").as_str());
    // Colours are off if the variable is set and not empty: see <https://no-color.org>.
    let has_colour = std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let name = match id {
        Some(id) if has_colour => format!("{}{name}{PLAIN}", COLOURS[usize::from(id) % COLOURS.len()]),
        _ => name,
    };
    format!("{name} {rows}\n").into_bytes()
}

/// Strips the time and module from a log line: `[2026-12-20T14:47:32.664Z WARN  plainsong_replica::replica] text` becomes `WARN text`.
fn brief(line: &str) -> Option<String> {
    let (head, text) = line.strip_prefix('[')?.split_once("] ")?;
    Some(format!("{} {text}", head.split_whitespace().nth(1)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_line_is_wrapped_between_words_for_people() {
        let logged =
            "[2026-12-20T14:47:32.664Z WARN  plainsong_replica::replica::maintenance] the next failure [1] stops it";
        assert_eq!(brief(logged).as_deref(), Some("WARN the next failure [1] stops it"));
        assert_eq!((brief("thread panicked"), brief("[odd] line")), (None, None));
        let line =
            "WARN the config holds the secret, and every user of this machine can read it: `chmod o-r` it, or move it";
        let rows = printed(None, line.as_bytes(), Some(80));
        let expected = "[cluster] WARN the config holds the secret, and every user of this machine can\n          \
                        read it: `chmod o-r` it, or move it\n";
        assert_eq!(String::from_utf8_lossy(&rows), expected);
        assert_eq!(
            printed(Some(3), line.as_bytes(), None),
            format!("[3] {line}\n").as_bytes(),
            "a file keeps it whole"
        );
    }

    #[test]
    fn lines_are_split_at_the_limit_without_loss() {
        let long = vec![b'x'; usize::try_from(LINE_BYTES_MAX).expect("fits") + 1];
        let source = [&long[..], b"\n\nlast"].concat();
        let mut lengths = Vec::new();
        each_line(&source[..], |line| lengths.push(line.len()));
        assert_eq!(lengths, [long.len() - 1, 1, 0, 4]);
    }
}
