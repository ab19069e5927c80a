//! The settings of `plainsong-backup@.service`, which are in a file beside the config. Pure.

use std::path::PathBuf;

/// The name of that file.
pub const BACKUP_FILE: &str = "backup.env";
/// The detail of `status` that says whether the answering replica's backups are `daily` or `off`, if its host has that file.
pub const BACKUP_PLAN_DETAIL: &str = "backup_plan";
const DEFAULT_FOLDER: &str = "/var/backups/plainsong";

/// Whether and where a host takes daily backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupPlan {
    /// Whether the timer is on.
    pub is_daily: bool,
    /// The folder of the backups.
    pub folder: PathBuf,
}

impl BackupPlan {
    /// Reads the text of [`BACKUP_FILE`]. As for systemd, the last assignment of a variable counts.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let last = |variable| text.lines().rev().find_map(|line| Self::value(line, variable));
        Self { is_daily: last("KEEP") != Some("0"), folder: last("FOLDER").unwrap_or(DEFAULT_FOLDER).into() }
    }

    /// Returns the value that a line assigns to `variable`.
    #[must_use]
    pub fn value<'a>(line: &'a str, variable: &str) -> Option<&'a str> {
        let (name, value) = line.split_once('=')?;
        (name.trim() == variable).then(|| value.trim().trim_matches(['"', '\'']))
    }
}
