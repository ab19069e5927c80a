//! Writes results to standard output, and messages for the user to standard error. It is not a failure if the reader closes the pipe early
//! (`… | head`). `println!` would panic in that case, and a panic aborts this program.

use std::borrow::Cow;
use std::io::{self, BufRead as _, IsTerminal as _, Write};
use std::sync::{LazyLock, OnceLock};

use crate::escape::escape_for_terminal;
use crate::{Exit, Failure, follow_up};

/// A remark that is printed only if the command fails.
static DEFERRED_NOTE: OnceLock<&str> = OnceLock::new();

/// Prints the text and flushes it.
pub fn print(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        other => other,
    }
}

/// Escapes text that users wrote for one column of a row, so that it can neither begin another column or row, nor control a terminal.
pub fn column(text: &str) -> String {
    escape_for_terminal(text).replace('\t', r"\u{9}")
}

/// Prepares a stored line, without its LF, for standard output: escaped like a [`column()`] for a terminal, and unchanged for a program.
pub fn stored(line: &[u8]) -> Cow<'_, [u8]> {
    static IS_TERMINAL: LazyLock<bool> = LazyLock::new(|| !cfg!(test) && io::stdout().is_terminal());
    if *IS_TERMINAL { column(&String::from_utf8_lossy(line)).into_bytes().into() } else { line.into() }
}

/// Prints a text that suggests `plainsong` commands to run next, with this run's program path, `--config` and `--data`
/// added to them.
pub fn print_advice(text: &str) -> io::Result<()> {
    print(&follow_up::complete(text))
}

/// Prints a message for the user to standard error. Errors are ignored, because there is nowhere to report them.
pub fn print_stderr(text: &str) {
    for line in follow_up::complete(text).lines() {
        let _ = writeln!(io::stderr(), "plainsong: {line}");
    }
}

/// Prints a remark to standard error if that is a terminal. Otherwise it is printed only if the command fails, because cron mails each
/// line.
pub(crate) fn print_note(text: &'static str) {
    if io::stderr().is_terminal() {
        print_stderr(text);
    } else {
        // There is one remark in a run.
        let _ = DEFERRED_NOTE.set(text);
    }
}

/// Prints why the command failed to standard error, after any remark that was held back.
pub fn print_failure(text: &str) {
    if let Some(remark) = DEFERRED_NOTE.get() {
        print_stderr(remark);
    }
    print_stderr(text);
}

/// Replaces the row that shows progress. Nothing is printed where standard error is no terminal.
pub fn overwrite(row: &str) {
    if io::stderr().is_terminal() {
        let _ = write!(io::stderr(), "\r{row}\x1b[K");
    }
}

/// Prints a question, and reads one line as the answer.
pub fn ask(question: &str) -> io::Result<String> {
    let mut out = io::stderr().lock();
    out.write_all(question.as_bytes()).and_then(|()| out.flush())?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(answer.trim_end_matches(['\r', '\n']).to_owned())
}

/// Asks the operator to type `word`, and fails on any other answer. `is_given` stands for `--yes`, which skips the question and is the only
/// way to confirm without a terminal.
pub fn confirm(word: &str, is_given: bool) -> Result<(), Failure> {
    if is_given {
        return Ok(());
    }
    if !io::stdin().is_terminal() {
        return Err(Failure::new(
            Exit::Failed,
            "nothing was changed: standard input is not a terminal; to confirm, use --yes",
        ));
    }
    match ask(&format!("type {word:?} to continue: "))?.trim() {
        typed if typed == word => Ok(()),
        _ => Err(Failure::new(Exit::Failed, "nothing was changed: the confirmation did not match")),
    }
}
