//! Loads cached addresses of host names, so that commands work while DNS is down. They come from the user's cache, and from the caches of
//! the replicas on this machine.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use plainsong_client::Resolver;
use plainsong_server::config::{Config, is_built_in};

use super::variable;

/// Loads the user's cache of resolved host names from the XDG cache directory, and has the resolver keep that file up
/// to date.
pub fn use_cache() {
    let folder = |name| variable(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let Some(cache) = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache"))) else { return };
    let file = cache.join("plainsong/addresses");
    Resolver::global().load(&file);
    // `sudo` may preserve `HOME`. If root created a directory there, the user who owns that home could not access it.
    let owner = file.ancestors().find_map(|path| path.metadata().ok()).map(|found| found.uid());
    if owner == Some(rustix::process::geteuid().as_raw()) {
        Resolver::global().save_to(&file);
    }
}

/// Loads the resolved host names that the replicas on this machine have cached, as far as this user may read those
/// files.
pub(crate) fn load_from_replicas(config: &Config) {
    for replica in &config.replicas {
        Resolver::global().load(&config.addresses_file(replica.id));
    }
}

/// Loads the replicas' cached host addresses like [`load_from_replicas`], if the config `file` can be loaded. A failure
/// is ignored, because a client's config need not be complete.
pub(super) fn load_by_config_file(file: &Path) {
    // A pipe cannot be read twice.
    if (file.is_file() || is_built_in(file))
        && let Ok(config) = Config::load(file)
    {
        load_from_replicas(&config);
    }
}
