//! Checks that a change that was answered with `ok` has been committed since its request, with the outcome that the answer shows.

use plainsong_consensus::Index;

use super::tickets::sha256;
use super::{EntryResult, Expected, Model, TypedRequest, ensure};

/// The requests whose arguments appear unchanged in the log, each with its number.
const LOGGED_AS_TYPED: [(&str, u8); 13] = [
    ("end", 21),
    ("notify", 28),
    ("block", 29),
    ("unblock", 30),
    ("profile", 43),
    ("pin", 44),
    ("unpin", 45),
    ("admin", 48),
    ("integration", 53),
    ("maintenance", 57),
    ("swap", 67),
    ("star", 76),
    ("later", 77),
];

/// Returns the first entry that fits, or `None` for a request that is not checked here.
pub fn check_change(model: &Model, asked: &TypedRequest, answer: &str) -> Option<Index> {
    let (op, args) = asked.line.split_once('|')?;
    let last = answer.rsplit('|').next()?;
    let link = |token| model.link_of(token).map_or(0, |link| link.id);
    let has_logged = |end: &str| model.commands_after(asked.floor).any(|(_, command)| command.ends_with(end));
    // A line feed stands for the end of the command.
    let (part, count) = match (op, &args.split('|').collect::<Vec<_>>()[..]) {
        ("admin", ["links" | "newcomers" | "setup", ..]) | ("integration", [_] | [_, "readings"]) => return None,
        ("admin", ["invite" | "reset" | "welcome", ..]) => (format!("|{}\n", sha256(last)), None),
        ("integration", [_, "create", ..]) => (format!("|{}\n", sha256(last)), answer.split('|').nth(2)),
        ("picture", [_]) => return None,
        ("picture", _) => (format!("|43|picture|{args}\n"), None),
        ("redeem", [token, name, _]) => (format!("|50|{}|{name}|$sim$x\n", link(token)), None),
        ("link", [token, "accept"]) => (format!("|49|{}\n", link(token)), Some(last)),
        ("acknowledge", [ids, ..]) if ids.contains(',') => (format!("|36|{args}\n"), Some(last)),
        ("resolve", [ids]) if ids.contains(',') => (format!("|38|{args}\n"), Some(last)),
        ("set", [_, "hours" | "hours_for", _]) => (format!("|20|{args}\n"), None),
        ("absence", ["preview" | "of", ..]) => return None,
        ("absence", [.., first, _]) => (format!("|66|{args}\n"), (*first != "remove").then_some(last)),
        ("device", ["label", label]) => (format!("|{label}\n"), None),
        ("device", ["remove", method @ ("ntfy" | "pushover"), ..]) => (format!("|54|remove|{method}|"), None),
        ("device", ["remove", id, ..]) if has_logged(&format!("|69|remove|{id}")) => {
            (format!("|69|remove|{id}\n"), None)
        }
        ("device", ["remove", ..]) => ("|22|end|".to_owned(), None),
        ("contact", ["ntfy"]) => (format!(":{last}\n"), None),
        ("contact", ["pushover", key]) => (format!(":{key}\n"), None),
        ("contact", ["remove" | "confirm" | "test" | "tested", ..]) => (format!("|54|{args}|"), None),
        _ => (format!("|{}|{args}\n", LOGGED_AS_TYPED.iter().find(|(name, _)| *name == op)?.1), None),
    };
    let result = count.map(|count| EntryResult::Done(Expected::Counted(count.parse().expect("a number"))));
    let found = model.commands_after(asked.floor).find(|(index, command)| {
        format!("{command}\n").contains(&part) && (result.is_none() || model.result_at(*index) == result.as_ref())
    });
    ensure!(ExactlyOnce, found.is_some(), "{asked:?} is answered with {answer:?}, and had no such effect");
    found.map(|(index, _)| index)
}
