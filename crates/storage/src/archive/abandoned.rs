//! Sets aside the files of a history that the log no longer continues, because a restore or a recovery has abandoned it.

use std::path::{Path, PathBuf};

use plainsong_consensus::Index;

use super::reader::ArchiveRows;
use super::{ArchiveRange, list_ranges};
use crate::error::StorageError;
use crate::log::LogReader;
use crate::series::Extent;
use crate::set_aside;

/// Sets aside the files in the archive `dir` that are of another cluster than the log with the extent `kept`, or reach beyond it. `data`
/// is the data directory of the archive's replica. Returns their folder, if there are any.
pub fn set_aside_beyond(data: &Path, dir: &Path, kept: Extent) -> Result<Option<PathBuf>, StorageError> {
    let is_foreign = |range| ArchiveRows::open(dir, range).is_ok_and(|rows| rows.cluster != kept.origin);
    let mut ranges = list_ranges(dir)?;
    ranges.retain(|range| range.last > kept.last || is_foreign(*range));
    move_away(data, dir, &ranges)
}

/// Sets aside the files in the archive `dir` from the first one that has other entries than the log in `data`. That finds the abandoned
/// history of a replica that has started empty after a recovery. The archive of another cluster is left alone, because it may be in use.
pub fn set_aside_contradicting(data: &Path, dir: &Path) -> Result<Option<PathBuf>, StorageError> {
    let log = LogReader::open(data)?;
    let (base, last) = (log.base()?.index, log.last()?);
    let ranges = list_ranges(dir)?;
    let mut first_abandoned = ranges.len();
    for (position, range) in ranges.iter().enumerate().rev().filter(|(_, range)| range.first <= last) {
        // A history that has the same entry has the same earlier ones.
        if range.last < base || !contradicts(&log, dir, *range, range.last.min(last))? {
            break;
        }
        first_abandoned = position;
    }
    move_away(data, dir, &ranges[first_abandoned..])
}

/// Returns whether the file is of the log's cluster, and has another entry at `index`, which is the log's base or later.
fn contradicts(log: &LogReader, dir: &Path, range: ArchiveRange, index: Index) -> Result<bool, StorageError> {
    let mut rows = ArchiveRows::open_at(dir, range, index)?;
    let Some(archived) = rows.next()? else { return Ok(false) };
    Ok(Some(rows.cluster) == log.original_cluster_id()? && log.has(index, archived.term, archived.time)? == Some(false))
}

fn move_away(data: &Path, dir: &Path, ranges: &[ArchiveRange]) -> Result<Option<PathBuf>, StorageError> {
    if ranges.is_empty() {
        return Ok(None);
    }
    // If this is interrupted, the oldest one still shows that the others are abandoned.
    let names = Vec::from_iter(ranges.iter().rev().map(|range| range.file_name()));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    set_aside::move_away(dir, &names, "abandoned", set_aside::now_for(data)).map(Some)
}
