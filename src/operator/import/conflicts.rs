//! Tells the operator how to resolve the conflicts of an import.

use plainsong_command::{Exit, Failure};
use plainsong_migration::import::{Conflict, ConflictKind};

use crate::operator::quoted;

/// How many conflicts an error lists.
const CONFLICTS_SHOWN: usize = 20;

/// Refuses the import if it has conflicts. `has_begun` says that an earlier run has sent some of its records.
pub(super) fn check(conflicts: &[Conflict], has_begun: bool) -> Result<(), Failure> {
    if conflicts.is_empty() {
        return Ok(());
    }
    let mut message = "the export conflicts with accounts or rooms that the cluster already has:\n".to_owned();
    let (shown, others) = conflicts.split_at(conflicts.len().min(CONFLICTS_SHOWN));
    for conflict in shown {
        let what = if conflict.name.is_room() { "room" } else { "account" };
        message += &format!("  the {what} {}: {}\n", conflict.name, advice(conflict));
    }
    if !others.is_empty() {
        let rooms = others.iter().filter(|conflict| conflict.name.is_room()).count();
        message += &format!("  and {} more accounts and {rooms} more rooms\n", others.len() - rooms);
    }
    message += if has_begun {
        "the import has begun, and --rename would begin another: to continue it, use --merge, and end the rooms whose names are taken"
    } else {
        "nothing was imported"
    };
    Err(Failure::new(Exit::Failed, message))
}

fn advice(Conflict { name, in_export, kind }: &Conflict) -> String {
    let rename = format!("--rename {}", quoted(&format!("{in_export}={name}-imported")));
    let word = quoted(name.as_str());
    let for_account = format!("use {rename}, or --merge {word} if it is the same person");
    let for_room =
        format!("use {rename} to put the new messages into a new room, or --merge {word} to add them anyway");
    match kind {
        ConflictKind::Taken if name.is_room() => format!(
            "only a public channel can fill a room, which must be public and have no messages and no paging; if you do not need the \
            room, delete it with `plainsong room end {word}`, and otherwise use {rename}"
        ),
        ConflictKind::Taken => format!("use {rename}, or --merge-accounts if it is the same person"),
        ConflictKind::Reserved => format!("it was deleted, and an import does not reuse its name; use {rename}"),
        ConflictKind::Reused => {
            format!("the name may have passed to someone else since the earlier import; {for_account}")
        }
        ConflictKind::NoPassword => format!(
            "it has no password, so anybody could read its history; if it is the same person, run `plainsong account password {word}` \
            or use --merge {word}, and otherwise use {rename}"
        ),
        ConflictKind::InactiveNamesake => {
            format!("in the export, this is a bot, a guest or a former member; {for_account}")
        }
        ConflictKind::Deactivated => format!(
            "it is active here, but not in the export; run `plainsong account suspend {word}`, or use --merge {word} to keep it active"
        ),
        ConflictKind::Missing => format!(
            "it was imported earlier, but is not found in this export; use --rename OLD={word} if the person is called OLD there, \
            run `plainsong account suspend {word}`, or use --merge {word} to keep it active"
        ),
        ConflictKind::OpenRoom => {
            format!("it is public here, but private in the export; have its owner make it private, {for_room}")
        }
        ConflictKind::Outsiders(names) => {
            let names = names.iter().map(chat::Name::as_str).collect::<Vec<_>>().join(", ");
            format!("it has members that it lacks in the export ({names}); have its owner remove them, {for_room}")
        }
    }
}
