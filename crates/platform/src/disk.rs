//! Mounts, named pipes, syncs, and what a file system that copies on write needs when it is full.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::is_linux;

/// A mounted file system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// Where it is mounted.
    pub point: PathBuf,
    /// Its type, such as `tmpfs`.
    pub kind: String,
}

/// Returns the file systems that this process sees. Only containers need them, so other systems than Linux report none.
pub fn mounts() -> Vec<Mount> {
    let table = is_linux().then(|| fs::read_to_string("/proc/self/mounts").ok()).flatten();
    parse_mounts(&table.unwrap_or_default())
}

fn parse_mounts(table: &str) -> Vec<Mount> {
    let parse = |line: &str| {
        let mut fields = line.split(' ');
        Some(Mount { point: fields.nth(1)?.replace("\\040", " ").into(), kind: fields.next()?.to_owned() })
    };
    table.lines().filter_map(parse).collect()
}

/// Syncs a file or a folder. On macOS that flushes the drive's cache too, except on file systems that cannot, such as network shares.
pub fn sync(file: &File) -> io::Result<()> {
    sync_with(|| file.sync_all(), || Ok(rustix::fs::fsync(file)?))
}

/// Only a refusal leads to the `plain` sync. After a failed write, a second sync would succeed although the data is lost.
fn sync_with(full: impl FnOnce() -> io::Result<()>, plain: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    const REFUSALS: [i32; 4] = [libc::ENOTSUP, libc::EOPNOTSUPP, libc::ENOTTY, libc::EINVAL];
    match full() {
        Err(error) if error.raw_os_error().is_some_and(|code| REFUSALS.contains(&code)) => plain(),
        result => result,
    }
}

/// Creates a named pipe that only this user can open.
#[allow(unsafe_code, reason = "rustix has this call only for Linux")]
pub fn create_named_pipe(path: &Path) -> io::Result<()> {
    let path = CString::new(path.as_os_str().as_encoded_bytes())?;
    // SAFETY: the string is valid for the call.
    if unsafe { libc::mkfifo(path.as_ptr(), 0o600) } < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Makes the blocks of deleted files in the open `folder` usable again. Only btrfs needs more for that than a sync of the folder.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
pub fn reclaim_freed_space(folder: &File) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if is_linux() && rustix::fs::fstatfs(folder).is_ok_and(|disk| disk.f_type == libc::BTRFS_SUPER_MAGIC) {
        rustix::fs::syncfs(folder)?;
    }
    Ok(())
}

/// On Linux, deletes the file `reserve` when a store into mapped memory finds no disk space, and repeats the store. Elsewhere such a store
/// ends the process.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
pub fn delete_on_sigbus(reserve: &Path) {
    #[cfg(target_os = "linux")]
    if is_linux() {
        crate::sigbus::install_sigbus_handler(reserve);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_sync_replaces_a_refused_one_but_not_a_failed_one() {
        for (code, succeeds) in [(libc::ENOTSUP, true), (libc::ENOTTY, true), (libc::EIO, false), (libc::ENOSPC, false)]
        {
            assert_eq!(sync_with(|| Err(io::Error::from_raw_os_error(code)), || Ok(())).is_ok(), succeeds, "{code}");
        }
    }

    #[test]
    fn a_mount_point_may_contain_spaces() {
        let mount = Mount { point: "/my backups".into(), kind: "ext4".to_owned() };
        assert_eq!(parse_mounts("/dev/a /my\\040backups ext4 rw 0 0\n"), [mount]);
    }
}
