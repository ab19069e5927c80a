//! Finds the rooms that a replica has as private, so that a restore does not make them public.
//!
//! The replica that gets the backup's data comes last, and its own data may be old or lost. By then the others are set aside, perhaps by a
//! run that was interrupted. So their set-aside folders are read too. `restore --whole-cluster` cannot read those of another container or
//! host, and there the names travel in a *note* in the backup's folder.
//!
//! Rooms are matched by name, because people who have made a new `#ops` private will go on writing to `#ops`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use plainsong_platform::disk;
use plainsong_storage::series::Extent;
use plainsong_storage::{CurrentState, StateView, list_set_aside};
use serde::{Deserialize, Serialize};

use super::history::History;
use super::inventory::{Inventory, LogEnd, Room, WRITTEN_WITHIN, read_rooms};

/// The name of the note, which has a room on each line.
const NOTE: &str = "private-rooms";

/// The private rooms of one state.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct PrivateRooms {
    /// The state's log, if that can be read. A log that the backup covers proves that the rooms were made public later.
    pub history: Option<History>,
    pub names: BTreeSet<String>,
}

impl PrivateRooms {
    fn new<'a>(history: Option<History>, rooms: impl Iterator<Item = &'a Room>) -> Self {
        Self { history, names: rooms.filter(|room| room.is_private).map(|room| room.name.clone()).collect() }
    }

    /// Returns those of a data directory, and of what it has had before it was emptied. `inventory` is its own, if that is read already.
    pub fn in_directory(dir: &Path, inventory: Option<&Inventory>, backup: LogEnd) -> Vec<Self> {
        let own = match inventory {
            Some(inventory) => Some(Self::new(Some(inventory.history), inventory.rooms.values())),
            None => Self::read(dir, WRITTEN_WITHIN, backup),
        };
        let earlier = newer_folders(dir).into_iter().filter_map(|folder| Self::read(&folder, Duration::ZERO, backup));
        own.into_iter().chain(earlier).collect()
    }

    /// Damage is a reason for a restore, so a state is read even without its log.
    fn read(dir: &Path, patience: Duration, backup: LogEnd) -> Option<Self> {
        let history = History::of(dir, backup).ok().flatten();
        let current = history.and_then(|_| read_rooms(CurrentState::open(dir, patience).ok()?.store()).ok());
        let rooms = current.or_else(|| read_rooms(StateView::open(dir).ok()??.store()).ok())?;
        Some(Self::new(history, rooms.values()))
    }

    /// Returns those that the runs for other replicas have noted in the folder of a `backup`.
    pub fn noted_in(backup: &Path) -> Self {
        let note = fs::read_to_string(note_path(backup)).unwrap_or_default();
        Self { history: None, names: note.split_whitespace().map(str::to_owned).collect() }
    }
}

pub(super) fn note_path(backup: &Path) -> PathBuf {
    backup.join(NOTE)
}

/// Durably replaces the note in the folder of a `backup`.
pub(super) fn write_note(backup: &Path, names: &BTreeSet<String>) -> io::Result<()> {
    let path = note_path(backup);
    fs::write(&path, String::from_iter(names.iter().flat_map(|name| [name, "\n"])))?;
    [&*path, backup].into_iter().try_for_each(|written| disk::sync(&fs::File::open(written)?))
}

/// Returns the folders in `dir` that may have its newest data, if it does not have that itself: the one whose log ends last, and, if it has
/// no log, those whose logs cannot be read.
fn newer_folders(dir: &Path) -> Vec<PathBuf> {
    let recency = |path: &Path| Extent::of(path).ok().flatten().map(|extent| (extent.time, extent.last));
    let own = recency(dir);
    let folders =
        Vec::from_iter(list_set_aside(dir).unwrap_or_default().into_iter().map(|path| (recency(&path), path)));
    let newest = folders.iter().map(|(recency, _)| *recency).max().filter(|newest| *newest > own);
    let is_wanted = |recency: Option<_>| if recency.is_none() { own.is_none() } else { Some(recency) == newest };
    folders.into_iter().filter(|(recency, _)| is_wanted(*recency)).map(|(_, path)| path).collect()
}

#[cfg(test)]
mod tests {
    use super::super::replica::set_aside;
    use super::*;
    use crate::testkit::{append, store};

    const START: [&str; 3] = ["|1|ann", "ann#2|14|#ops", "ann#2|14|#public"];
    const CLOSE: &str = "ann#2|20|#ops|access|closed";

    fn found(dir: &Path) -> Vec<String> {
        let all = PrivateRooms::in_directory(dir, None, LogEnd::default());
        BTreeSet::from_iter(all.into_iter().flat_map(|rooms| rooms.names)).into_iter().collect()
    }

    fn empty(dir: &Path) {
        set_aside(dir, None, 1, LogEnd::default()).expect("it is set aside");
    }

    #[test]
    fn what_was_set_aside_counts_until_the_directory_has_newer_data() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let dir = root.path();
        assert_eq!(found(dir), [""; 0]);
        store(dir, 7, &START);
        append(dir, CLOSE);
        empty(dir);
        assert_eq!(found(dir), ["#ops"]);
        // A restore is interrupted when it has copied the backup, and again when it has set that copy aside.
        store(dir, 7, &START);
        assert_eq!(found(dir), ["#ops"]);
        empty(dir);
        assert_eq!(found(dir), ["#ops"]);
        store(dir, 7, &[&START[..], &[CLOSE, "ann#2|20|#ops|access|open"]].concat());
        assert_eq!(found(dir), [""; 0]);
        empty(dir);
        assert_eq!(found(dir), [""; 0]);
    }

    #[test]
    fn a_state_is_read_although_its_log_is_destroyed() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let dir = root.path();
        store(dir, 7, &[&START[..], &[CLOSE]].concat());
        fs::write(dir.join("log.db"), "damaged".repeat(1_000)).expect("it is written");
        assert_eq!(found(dir), ["#ops"]);
        empty(dir);
        assert_eq!(found(dir), ["#ops"]);
    }
}
