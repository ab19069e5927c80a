//! What a backup leaves in the data directory, so that the running replica can report it. If that is read-only, nothing is recorded.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use plainsong_consensus::Index;

/// Names the newest backup. Its modification time is the time of that backup.
const MARK: &str = "backed-up";
/// Names an entry of the log that a backup has found damaged.
const SUSPECT: &str = "suspect";

fn write(path: &Path, content: &[u8]) {
    let _ = fs::remove_file(path);
    let _ = File::create_new(path).and_then(|mut mark| mark.write_all(content));
}

/// Records in the data directory `data` that its newest backup is at `backup`.
pub fn record_backup(data: &Path, backup: &Path) {
    write(&data.join(MARK), backup.canonicalize().unwrap_or_default().as_os_str().as_encoded_bytes());
}

/// Returns the age of the newest backup of this data directory, or `None` if no backup is recorded.
pub fn backup_age(data: &Path) -> Option<Duration> {
    Some(fs::metadata(data.join(MARK)).and_then(|mark| mark.modified()).ok()?.elapsed().unwrap_or_default())
}

/// Returns where the newest backup of this data directory was written. Release 0.7.0 has not recorded that.
pub fn backup_place(data: &Path) -> Option<PathBuf> {
    fs::read_to_string(data.join(MARK)).ok().filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// Asks the replica of `data` to check its log from this entry on.
pub(super) fn record_suspect_entry(data: &Path, index: Index) {
    write(&data.join(SUSPECT), format!("{index}\n").as_bytes());
}

/// Returns the entry from which a backup has asked to check the log, and removes that request.
pub fn take_suspect_entry(data: &Path) -> Option<Index> {
    let index = fs::read_to_string(data.join(SUSPECT)).ok()?.strip_suffix('\n')?.parse().ok()?;
    fs::remove_file(data.join(SUSPECT)).ok().map(|()| Index(index))
}
