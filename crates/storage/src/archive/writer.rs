//! Writes an archive. This runs on its own thread, alongside the replica.

use std::fs;
use std::io::{BufWriter, Write};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use plainsong_consensus::{ClusterId, Entry, Index};

use super::reader::ArchiveRows;
use super::{ArchiveRange, END, FILE_ENTRIES_MAX, HEAD, PART, list_ranges, set_aside_contradicting};
use crate::db;
use crate::dir::{rename, sync_dir};
use crate::error::StorageError;
use crate::log::{LogReader, LogRow};

/// How many bytes of entries are read from the log at a time.
const PAGE_BYTES: usize = 1 << 20;
/// Adds the log's entries up to `to` that the archive in `dir` does not have yet. They are on stable storage when this returns. Entries
/// that the log never had, because it began after a snapshot, stay missing.
pub fn archive(data: &Path, dir: &Path, to: Index) -> Result<(), StorageError> {
    let log = LogReader::open(data)?;
    let Some(cluster) = log.original_cluster_id()? else { return Ok(()) };
    fs::create_dir_all(dir).map_err(StorageError::io("create", dir))?;
    set_aside_contradicting(data, dir)?;
    let part = dir.join(PART);
    let mut next = log.first()?;
    if let Some(newest) = list_ranges(dir)?.into_iter().max_by_key(|range| range.last) {
        if ArchiveRows::open(dir, newest)?.cluster != cluster || newest.last > log.last()? {
            return Err(StorageError::ForeignArchive(dir.to_owned()));
        }
        next = next.max(newest.last.next());
    }
    while next <= to {
        let range = ArchiveRange { first: next, last: to.min(Index(next.0 + FILE_ENTRIES_MAX - 1)) };
        write(&log, &part, range, cluster)?;
        let path = range.path(dir);
        rename(&part, &path)?;
        sync_dir(dir)?;
        next = range.last.next();
    }
    if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        sync_dir(parent)?;
    }
    Ok(())
}

/// Writes one archive file under its temporary name, and syncs it. On failure the file is removed to free its space.
fn write(log: &LogReader, part: &Path, range: ArchiveRange, cluster: ClusterId) -> Result<(), StorageError> {
    let written = try_write(log, part, range, cluster);
    if written.is_err() {
        // What is left of it is overwritten by the next attempt.
        let _ = fs::remove_file(part);
    }
    written
}

fn try_write(log: &LogReader, part: &Path, range: ArchiveRange, cluster: ClusterId) -> Result<(), StorageError> {
    let fail = |error| StorageError::io("write", part)(error);
    let file = db::overwrite(part).map_err(fail)?;
    let mut out = BufWriter::new(GzEncoder::new(file, Compression::default()));
    writeln!(out, "{HEAD}{cluster}|{}|{}", range.first, range.last).map_err(fail)?;
    let mut next = range.first;
    while next <= range.last {
        let entries = log.read(next, range.last, PAGE_BYTES)?;
        if entries.first().is_none_or(|entry| entry.index != next) {
            return Err(StorageError::CompactedMeanwhile(next));
        }
        for entry in &entries {
            write_row(&mut out, entry).map_err(fail)?;
            next = entry.index.next();
        }
    }
    writeln!(out, "{END}{}", range.last.0 + 1 - range.first.0).map_err(fail)?;
    let encoder = out.into_inner().map_err(|error| fail(error.into_error()))?;
    let file = encoder.finish().map_err(fail)?;
    file.sync_all().map_err(fail)
}

fn write_row(out: &mut impl Write, entry: &Entry) -> std::io::Result<()> {
    let LogRow { term, time, kind, line, crc } = LogRow::of(entry);
    write!(out, "{}|{term}|{time}|{kind}|{crc}|{}|", entry.index, line.len())?;
    out.write_all(&line)?;
    out.write_all(b"\n")
}
