//! How much space a replica takes and has left.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// The unit of `MetadataExt::blocks`.
const BLOCK_BYTES: u64 = 512;

/// A disk has little space left when less than this percentage is free, unless that is at least [`LOW_BYTES_MAX`].
const LOW_PERCENT: u64 = 15;
const LOW_BYTES_MAX: u64 = 4 << 30;

/// Returns whether the disk that holds `dir` has little space left. If it `was_low`, it needs a fifth more than the limit, so that
/// temporary files do not make the answer flap.
pub(crate) fn is_low_on_space(dir: &Path, was_low: bool) -> bool {
    rustix::fs::statvfs(dir).is_ok_and(|disk| {
        is_low(disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize), was_low)
    })
}

fn is_low(free: u64, size: u64, was_low: bool) -> bool {
    let limit = (size / 100 * LOW_PERCENT).min(LOW_BYTES_MAX);
    free < if was_low { limit + limit / 5 } else { limit }
}

/// The disk usage of a data directory, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// The bytes that the directory's files occupy on the disk.
    pub taken: u64,
    /// The bytes that an unprivileged user can still write to that disk.
    pub free: u64,
}

impl DiskUsage {
    /// Measures the directory by visiting all its files, which takes about a second for a million of them.
    pub fn of(dir: &Path) -> Self {
        let free = rustix::fs::statvfs(dir).map_or(0, |disk| disk.f_bavail * disk.f_frsize);
        Self { taken: taken(dir), free }
    }
}

/// Sums the disk usage of all files under `dir`. Files that are deleted meanwhile do not count.
fn taken(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let sizes = entries.filter_map(|entry| {
        let found = entry.metadata().ok()?;
        Some(if found.is_dir() { taken(&entry.path()) } else { found.blocks() * BLOCK_BYTES })
    });
    sizes.sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_low_by_its_share_of_a_small_disk_and_by_its_bytes_on_a_large_one() {
        for (free_mib, size_mib, was_low, expected) in [
            (1_400, 10_000, false, true),
            (1_600, 10_000, false, false),
            (1_600, 10_000, true, true),
            (1_900, 10_000, true, false),
            (5_000, 4_000_000, false, false),
            (4_000, 4_000_000, false, true),
            (0, 0, false, false),
        ] {
            assert_eq!(is_low(free_mib << 20, size_mib << 20, was_low), expected, "{free_mib} of {size_mib}");
        }
    }

    #[test]
    fn files_in_folders_count_and_a_missing_directory_takes_nothing() {
        let dir = tempfile::tempdir().expect("a folder");
        fs::create_dir(dir.path().join("files")).expect("it is ours");
        for file in ["log.db", "files/one"] {
            fs::write(dir.path().join(file), [1; 10_000]).expect("it is ours");
        }
        let space = DiskUsage::of(dir.path());
        assert!((20_000..100_000).contains(&space.taken) && space.free > 0, "{space:?}");
        assert_eq!(DiskUsage::of(&dir.path().join("missing")), DiskUsage::default());
    }
}
