//! Finds the backups of other clusters among those of a replica. After the loss of all data, a reboot founds an empty cluster, and they are
//! the only sign of that.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use plainsong_storage::series;

use crate::config::{BACKUP_FILE, BackupPlan, PACKAGED_FILE, is_in_image};
use crate::mounts::BACKUPS;

/// The detail of `status` with the names of those backups, separated by spaces.
pub const OTHER_BACKUPS_DETAIL: &str = "other_backups";

/// Remembers what it has found until the list of backups changes, because it must open each of them.
#[derive(Debug, Default)]
pub struct OtherBackups {
    backups: Vec<PathBuf>,
    names: Vec<String>,
}

impl OtherBackups {
    /// Returns the name of the newest backup of each other cluster, for the replica with this config `file` and data directory. Returns
    /// `None` if there are backups, and the replica's own cluster is not known yet.
    pub fn find(&mut self, file: &Path, data: &Path) -> Option<&[String]> {
        let backups = Vec::from_iter(folders(file, data).iter().flat_map(|folder| series::list(folder)));
        if backups != self.backups {
            let others = series::of_other_clusters(&backups, data)?;
            self.names = others.iter().filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())).collect();
            self.backups = backups;
        }
        Some(&self.names)
    }
}

/// An empty data directory does not know where backups were written, so the usual places count too.
fn folders(file: &Path, data: &Path) -> BTreeSet<PathBuf> {
    let plan = fs::read_to_string(file.with_file_name(BACKUP_FILE)).ok();
    let plan = plan.or_else(|| (file == Path::new(PACKAGED_FILE)).then(String::new));
    let usual = if is_in_image() { Some(BACKUPS.into()) } else { plan.map(|text| BackupPlan::parse(&text).folder) };
    let used = plainsong_storage::backup_place(data).and_then(|backup| Some(backup.parent()?.to_owned()));
    usual.into_iter().chain(used).collect()
}
