//! Tries the daily backup, so that a problem shows during `plainsong apply` and not at night.

use std::path::Path;
use std::time::Instant;
use std::{fs, io};

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, output, owner};
use plainsong_server::config::BACKUP_FILE;

use super::bundle::Bundle;
use super::plan::DATA_DIR;
use super::review::files_in_force;
use super::target::Target;
use crate::status::backups;

/// The folders that `plainsong-backup@.service` sees as read-only.
const PROTECTED: [&str; 4] = ["/usr", "/boot", "/efi", "/etc"];

pub(super) fn unit(id: u16) -> String {
    format!("plainsong-backup@{id}")
}

/// Fails unless the service could write its backups to `folder` on this machine. It leaves nothing behind.
pub(super) fn check_folder(folder: &Path) -> Result<(), String> {
    let next = format!("correct that, or set FOLDER in {BACKUP_FILE}");
    try_folder(folder).map_err(|why| format!("backups cannot be written to {}: {why}; {next}", folder.display()))
}

fn try_folder(folder: &Path) -> io::Result<()> {
    let existing = folder.ancestors().find(|path| path.exists()).filter(|_| folder.is_absolute());
    let existing = fs::canonicalize(existing.ok_or_else(|| io::Error::other("it is not an absolute path"))?)?;
    // The operator may have lifted that restriction.
    let is_in_use = || {
        fs::read_dir(folder).into_iter().flatten().flatten().any(|entry| plainsong_storage::is_backup(&entry.path()))
    };
    if let Some(protected) = PROTECTED.iter().find(|protected| existing.starts_with(protected) && !is_in_use()) {
        return Err(io::Error::other(format!("{protected} is read-only for the service")));
    }
    let is_missing = !folder.exists();
    if is_missing {
        // Root creates the folder for the service, which only has to get there.
        tempfile::tempfile_in(&existing)?;
    }
    let attempt = || {
        if is_missing { fs::metadata(existing.join(".")).map(drop) } else { tempfile::tempfile_in(&existing).map(drop) }
    };
    owner::as_owner(Path::new(DATA_DIR), attempt).map_err(|error| match error.kind() {
        io::ErrorKind::PermissionDenied => io::Error::other("the user plainsong may not write there"),
        _ => error,
    })
}

/// Runs the service that the timer will run, on each host where it is not known to work with these settings. The replicas have answered
/// `status` with `before` and `now`. Returns the replicas of those hosts.
pub(super) fn take_unproven(targets: &[Target<'_>], before: &[Report], now: &[Report]) -> Result<Vec<u64>, Failure> {
    let folder = |files: &Bundle| files.backup_plan().filter(|plan| plan.is_daily).map(|plan| plan.folder);
    let is_proven = |target: &Target<'_>| {
        files_in_force(target, targets, before).as_ref().and_then(folder) == folder(&target.bundle)
            && !target.found.has_failed_backup
            && now.iter().any(|report| report.answered_by == target.id() && backups::is_recent(report))
    };
    // A failure does not end the loop, because the next apply would take the other hosts' folders for proven.
    let mut failures = Vec::new();
    let unproven = Vec::from_iter(targets.iter().filter(|target| target.takes_backups() && !is_proven(target)));
    if !unproven.is_empty() {
        let hosts = comma_separated(unproven.iter().map(|target| &target.replica.host));
        output::print_stderr(&format!("waiting for a backup on {hosts}"));
    }
    for target in &unproven {
        let (unit, began) = (unit(target.replica.id), Instant::now());
        if !target.systemctl("start", &unit)? {
            failures.push(target.quote_error(&unit, began));
        }
    }
    if failures.is_empty() {
        return Ok(unproven.iter().map(|target| target.id()).collect());
    }
    let why = format!(
        "the config is applied, but a backup has failed\n{}\ncorrect the cause, and repeat the command",
        failures.join("\n")
    );
    Err(Failure::new(Exit::Failed, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_the_service_cannot_use_is_refused() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        for (folder, why) in [
            (Path::new("backups"), "not an absolute path"),
            (Path::new("/usr/local/no/such/folder"), "/usr is read-only"),
            (&file.path().join("below"), "Not a directory"),
        ] {
            let problem = check_folder(folder).expect_err(why);
            assert!(problem.contains(why), "{problem}");
        }
    }
}
