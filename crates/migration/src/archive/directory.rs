//! Lists and opens the files of an unpacked export, without following symbolic links.

use std::fs::{self, File, OpenOptions};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use super::{Entry, Index, Location, paths};
use crate::error::{MigrationError, Result};

/// No export is nested more deeply. The limit also ends a loop of bind mounts.
const DEPTH_MAX: usize = 32;

/// Adds the regular files below `top` to the index, with `prefix` before their paths.
pub(super) fn list(top: &Path, prefix: &str, index: &mut Index) -> Result<()> {
    let mut pending = vec![(top.to_owned(), prefix.to_owned(), 0)];
    while let Some((directory, prefix, depth)) = pending.pop() {
        let no_input = |source| MigrationError::NoInput { path: directory.clone(), source };
        for found in fs::read_dir(&directory).map_err(no_input)? {
            let found = found.map_err(no_input)?;
            let path = format!("{prefix}{}", paths::decode(found.file_name().as_bytes()));
            let metadata = found.metadata().map_err(no_input)?;
            if metadata.is_symlink() {
                index.links += 1;
            } else if metadata.is_file() {
                index.add(&path, Entry { location: Location::OnDisk(found.path()), bytes: metadata.len() });
            } else if metadata.is_dir() && depth == DEPTH_MAX {
                return Err(MigrationError::in_file(&path, format!("it lies more than {DEPTH_MAX} directories deep")));
            } else if metadata.is_dir() {
                pending.push((found.path(), path + "/", depth + 1));
            }
        }
    }
    Ok(())
}

pub(super) fn open(path: &Path) -> Result<File> {
    let opened = OpenOptions::new().read(true).custom_flags(libc::O_NOFOLLOW).open(path);
    opened.map_err(|source| MigrationError::NoInput { path: path.to_owned(), source })
}
