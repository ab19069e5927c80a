//! The built-in config, for a program that finds no config file: the shipped one, with its data in the user's data folder.
//!
//! An empty path stands for it. No command line can contain one.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::ConfigError;
use super::paths::data_home;

/// The text of the shipped config file. It is included through a symbolic link, because a published package has only the files in its
/// folder.
pub(super) const TEXT: &str = include_str!("built_in.yaml");

/// The config file that is looked for in the current folder if none is named.
const DEFAULT_FILE: &str = "config.yaml";
/// The config file of the Debian package.
pub const PACKAGED_FILE: &str = "/etc/plainsong/config.yaml";

/// Returns the path of the config to use if none is named: `config.yaml` in the current folder, else the package's file, else the empty
/// path, which stands for the built-in config.
#[must_use]
pub fn default_config_path() -> PathBuf {
    let missing = |file, also| match fs::symlink_metadata(file) {
        Err(error) => error.kind() == io::ErrorKind::NotFound || Some(error.kind()) == also,
        // A link that leads nowhere is a mistake, which the reader reports.
        Ok(_) => false,
    };
    // A folder such as root's may be closed to the user of the replicas.
    if !missing(DEFAULT_FILE, Some(io::ErrorKind::PermissionDenied)) {
        DEFAULT_FILE.into()
    } else if !missing(PACKAGED_FILE, None) {
        PACKAGED_FILE.into()
    } else {
        PathBuf::new()
    }
}

/// Returns whether `path` is empty, and so stands for the built-in config.
#[must_use]
pub fn is_built_in(path: &Path) -> bool {
    path.as_os_str().is_empty()
}

/// Returns the data directory that the replicas use with the built-in config.
pub(super) fn data_dir() -> Result<PathBuf, ConfigError> {
    Ok(data_home().ok_or(ConfigError::NoHome)?.join("plainsong"))
}
