//! Errors in a config file: file, line, column, what is wrong, and what to do.

use std::io;
use std::path::{Path, PathBuf};

use super::check::Violation;
use super::locate::{TextPosition, locate, locate_repeated_key};
use super::oncall::QUOTE_ROOMS;
use super::{SECRET_BYTES_MIN, TlsError};
use crate::text::without_mark;

/// Why a config, or a file that it names, could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The config file does not exist.
    #[error("{}: no such file: name one with --config FILE, or start in the folder of config.yaml", path.display())]
    Missing {
        /// The path at which the config file was expected.
        path: PathBuf,
    },
    /// The config file exists, but cannot be read.
    #[error("{}: cannot be read ({cause}): check that it is a file and that you may read it", path.display())]
    Unreadable {
        /// The path of the config file.
        path: PathBuf,
        /// The system's error. It is not the `source` of this error, because it would be printed twice.
        cause: io::Error,
    },
    /// There is no folder for the data of the built-in config.
    #[error("no config.yaml here, and this user has no home folder: name a config with --config FILE, or set HOME")]
    NoHome,
    /// No replica has generated the cluster's secret yet.
    #[error(
        "{}: there is no secret yet: the first replica that starts without --join generates it; if the cluster keeps its own \
         elsewhere, name that file in `secret_file`, or its folder with --data",
        path.display()
    )]
    NoSecret {
        /// The path at which the secret was expected.
        path: PathBuf,
    },
    /// The TLS certificate or its key cannot be used.
    #[error(transparent)]
    Certificate(#[from] TlsError),
    /// The file with the cluster's secret cannot be used.
    #[error("{}: {what}: {advice}", path.display())]
    Secret {
        /// The path of the secret's file.
        path: PathBuf,
        /// What is wrong with the file.
        what: String,
        /// What the operator should do about it.
        advice: &'static str,
    },
    /// A new cluster would begin with a secret that can be guessed.
    #[error("{0}")]
    WeakSecret(String),
    /// An environment variable has a value that cannot be used.
    #[error("{0}")]
    Environment(String),
    /// The content of the config file is invalid.
    #[error("{}", lines(path, problems))]
    Bad {
        /// The path of the config file.
        path: PathBuf,
        /// All problems, by line. Never empty.
        problems: Vec<Problem>,
    },
}

/// Returns advice for a file that could not be read with the error `cause`. Errors of permission and encoding have their own advice; all
/// others get `correction`.
#[must_use]
pub fn read_error_advice(cause: &io::Error, correction: &'static str) -> &'static str {
    match cause.kind() {
        io::ErrorKind::PermissionDenied => {
            "let this user read the file and enter its folder, or run this as a user who may"
        }
        io::ErrorKind::InvalidData => "save the file as UTF-8, not as UTF-16 or in another encoding",
        _ => correction,
    }
}

impl ConfigError {
    pub(super) fn bad(path: &Path, problems: Vec<Problem>) -> Self {
        Self::Bad { path: path.to_owned(), problems }
    }
}

/// One problem in the text of a config.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}:{column}: {what}: {advice}")]
pub struct Problem {
    /// The line of the problem, counted from 1.
    pub line: usize,
    /// The column of the problem, counted in characters from 1.
    pub column: usize,
    /// What is wrong.
    pub what: String,
    /// What the operator should do about the problem.
    pub advice: String,
}

/// Formats one problem per line, each with the file first, so that editors understand it like a compiler's output.
fn lines(path: &Path, problems: &[Problem]) -> String {
    let lines: Vec<_> = problems.iter().map(|problem| format!("{}:{problem}", path.display())).collect();
    lines.join("\n")
}

/// Converts each violated rule into a `Problem`, with its line and column in the config's `text`.
pub(super) fn located(text: &str, violations: Vec<Violation>) -> Vec<Problem> {
    let mut problems: Vec<_> = violations
        .into_iter()
        .map(|Violation { paths, what, advice }| problem(locate(text, &paths), what, &advice))
        .collect();
    problems.sort_by_key(|problem| (problem.line, problem.column));
    problems
}

/// A setting of version 0.1. It is refused, not ignored, because its owner relies on its effect.
const REMOVED: &str = "drop_silent_after_ms";

/// Converts an error of the YAML parser or of serde into a `Problem`. Both provide only a message, so the advice is
/// chosen by its wording.
pub(super) fn from_yaml(text: &str, error: &serde_yaml::Error) -> Problem {
    let location = error.location();
    let mut position = location
        .map_or(TextPosition::TOP, |location| TextPosition { line: location.line(), column: location.column() });
    // The text repeats the position. Ours comes first, where editors look for it.
    let cause = error.to_string();
    let suffix = format!(" at line {} column {}", position.line, position.column);
    let what = without_secrets(cause.strip_suffix(&suffix).unwrap_or(&cause));
    if let Some(odd) = odd_space(text, position) {
        return odd;
    }
    if let Some(unquoted) = unquoted_room(text, position) {
        return unquoted;
    }
    if what.starts_with("invalid type") {
        // It has no path, so the whole file is one value: perhaps a key or a password.
        return problem(
            position,
            "there is no key such as `replicas:` in it".to_owned(),
            "name the file with the config",
        );
    }
    if let Some((mapping, _)) = what.split_once("duplicate field") {
        // Serde gives only the mapping around the key: its position, and its path, as in `replicas[0]: `.
        let path = mapping.trim_end_matches(": ").replace('[', ".").replace(']', "");
        position = locate_repeated_key(text, &path).unwrap_or(position);
    }
    if what.starts_with(&format!("unknown field `{REMOVED}`")) {
        return problem(
            position,
            format!("`{REMOVED}` was removed, because it could lose acknowledged messages"),
            "remove the line; if a replica hangs under `replication: primary-backup`, end its process, and the others continue",
        );
    }
    problem(position, what.clone(), &advice(&what))
}

/// Looks in the line of an error, and in the one before, for a character that looks like a space but is none for YAML.
fn odd_space(text: &str, TextPosition { line, .. }: TextPosition) -> Option<Problem> {
    let before = line.saturating_sub(2);
    text.lines().enumerate().skip(before).take(line - before).find_map(|(at, line)| {
        let line = line.split('#').next().unwrap_or_default();
        let indentation = line.len() - line.trim_start().len();
        let is_odd = |&(at, c): &(usize, char)| c == '\t' && at < indentation || c.is_whitespace() && !c.is_ascii();
        let (column, c) = line.char_indices().find(is_odd)?;
        let position = TextPosition { line: at + 1, column: line[..column].chars().count() + 1 };
        let what = if c == '\t' {
            "a tab before a key".to_owned()
        } else {
            format!("an unusual space, U+{:04X}", u32::from(c))
        };
        Some(problem(position, what, "write normal spaces"))
    })
}

/// Looks for a list such as `rooms: [#ops]` up to the line of an error. YAML reads the rest of that line as a comment, and complains about
/// the missing bracket only in a later line.
fn unquoted_room(text: &str, error: TextPosition) -> Option<Problem> {
    text.lines().take(error.line).enumerate().find_map(|(index, line)| {
        let (before, list) = line.split_once("rooms:").filter(|(before, _)| !before.trim_start().starts_with('#'))?;
        let is_unquoted = |&at: &usize| list[..at].matches(['"', '\'']).count() % 2 == 0;
        let comment = list.match_indices('#').map(|(at, _)| at).find(is_unquoted);
        let at = comment.filter(|&at| list[..at].trim_end().ends_with(['[', ',']) && list[at..].contains(']'))?;
        let column = [before, "rooms:", &list[..at]].concat().chars().count() + 1;
        let what = "a room in `oncall.rooms` has no quotes".to_owned();
        Some(problem(TextPosition { line: index + 1, column }, what, QUOTE_ROOMS))
    })
}

/// Chooses advice on what to write instead, based on the error text of the YAML parser or serde.
fn advice(what: &str) -> String {
    let is_whole = |range| format!("write a whole number{range}, without quotes and unit");
    let advice = match what.rsplit_once(", expected ").map_or("", |(_, expected)| expected) {
        _ if what.contains("unknown field") => "correct its name, or remove it",
        _ if what.contains("missing field") => "a replica needs id, host, port and internal_port: add it",
        _ if what.contains("duplicate field") => "keep one of them",
        _ if what.contains("unknown variant") => "write one of those words",
        expected if expected.starts_with('u') => {
            let range = if expected == "u16" { " from 0 to 65535" } else { ", 0 or greater" };
            return number_in(what).map_or_else(|| is_whole(range), |number| format!("write {number}, without quotes"));
        }
        "a boolean" => "write true or false, without quotes",
        "a sequence" => "write a list, even for one item: with `- ` before each, or all in brackets, as in [a, b]",
        "a string" => "write one text; one that begins with a bracket, a brace or `*` needs quotes",
        expected if expected.starts_with("struct") => "write its keys below it, or in braces, as in { key: value }",
        _ if what.contains("invalid type") || what.contains("invalid value") => "write a value of that kind",
        _ if what.contains("invalid IP address") => "write an address such as 0.0.0.0 or \"::\", or leave `bind` out",
        _ if what.contains("more than one document") => "remove the line `---` between them",
        _ => "this is not YAML: look for a missing space after a colon, a bracket, a quote or a tab just before here",
    };
    advice.to_owned()
}

/// Extracts the number from an error about a quoted string such as `"5001"` or `"20,000"`.
fn number_in(what: &str) -> Option<u64> {
    let (_, quoted) = what.split_once("string \"")?;
    let digits = quoted.split('"').next()?.trim().replace([',', '_', ' ', '\''], "");
    digits.parse().ok()
}

/// Removes long values from an error text, because serde quotes what it found, and a secret may stand in the wrong place. The error still
/// names their position.
fn without_secrets(cause: &str) -> String {
    let Some((found, expected)) = cause.rsplit_once(", expected ") else { return cause.to_owned() };
    let Some((before, quoted)) = found.find(['"', '`']).map(|at| found.split_at(at)) else { return cause.to_owned() };
    // The misspelt name of a key helps. A secret can stand there, too, as in `{secret:0123}`, without a space.
    let is_name = before.ends_with("field ") && quoted.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'_' | b'`'));
    if is_name || quoted.len() < SECRET_BYTES_MIN && !quoted.contains("secret") {
        return cause.to_owned();
    }
    format!("{before}of {} bytes, expected {expected}", quoted.len() - 2)
}

/// Decodes the text of a config file. Refuses bytes that are not UTF-8, and control characters, which YAML also forbids, but reports
/// without a line.
pub(super) fn text(bytes: &[u8]) -> Result<&str, Problem> {
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let before = String::from_utf8_lossy(&bytes[..error.valid_up_to()]);
        problem(TextPosition::after(&before), "not UTF-8".to_owned(), "save the file as UTF-8")
    })?;
    // The YAML parser would take what follows a byte order mark for a second document.
    let text = without_mark(text);
    let is_allowed = |c: char| !c.is_control() || matches!(c, '\t' | '\n' | '\r' | '\u{85}');
    match text.char_indices().find(|&(_, c)| !is_allowed(c)) {
        None => Ok(text),
        Some((position, c)) => Err(problem(
            TextPosition::after(&text[..position]),
            format!("control character U+{:04X}", u32::from(c)),
            "remove it, or write it as an escape in double quotes",
        )),
    }
}

fn problem(TextPosition { line, column }: TextPosition, what: String, advice: &str) -> Problem {
    // It may quote a key with line feeds, or with characters that harm a terminal.
    let escaped = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    let what = what.chars().map(escaped).collect();
    let advice = advice.to_owned();
    Problem { line, column, what, advice }
}
