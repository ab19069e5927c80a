//! What outlasts a container: only the files in a folder that is mounted into it.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use plainsong_platform::disk::{Mount, mounts};

use crate::config::is_in_image;

/// The folder that the manual mounts for backups.
pub(crate) const BACKUPS: &str = "/backups";

/// Returns the mount point that keeps `path` when this container is replaced, if there is one.
#[must_use]
pub fn lasting_mount(path: &Path) -> Option<PathBuf> {
    find_mount(&mounts(), &path.canonicalize().ok()?)
}

fn find_mount(mounts: &[Mount], path: &Path) -> Option<PathBuf> {
    let above = mounts.iter().filter(|mount| path.starts_with(&mount.point));
    let Mount { point, kind } = above.max_by_key(|mount| mount.point.as_os_str().len())?;
    (point != Path::new("/") && kind != "tmpfs").then(|| point.clone())
}

/// Returns the age of the newest backup of a data directory. In the image, one that is gone does not count. On a host, a script may have
/// moved it to safety, or the service may be unable to see its folder.
pub(crate) fn backup_age(data: &Path) -> Option<Duration> {
    let is_gone = || match fs::read_dir(plainsong_storage::backup_place(data).unwrap_or(BACKUPS.into())) {
        Ok(mut files) => files.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    };
    plainsong_storage::backup_age(data).filter(|_| !(is_in_image() && is_gone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mounted_disk_lasts() {
        let mounts = [("/", "overlay"), ("/my backups", "ext4"), ("/dev/shm", "tmpfs")];
        let mounts = mounts.map(|(point, kind)| Mount { point: point.into(), kind: kind.to_owned() });
        let found = ["/my backups/1", "/my backups2", "/dev/shm/1"].map(|path| find_mount(&mounts, Path::new(path)));
        assert_eq!(found, [Some("/my backups".into()), None, None]);
    }
}
