//! Reads an archive and the log that continues it as one history.

use std::cell::RefCell;
use std::fs::File;
use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use flate2::read::GzDecoder;
use plainsong_consensus::{ClusterId, Entry, Index};

use super::{ArchiveRange, END, HEAD, list_ranges};
use crate::error::StorageError;
use crate::log::{LogReader, LogRow};

/// An upper bound for the line in a row. A greater length means damage, and no memory is allocated for it.
const LINE_BYTES_MAX: u64 = 64 << 20;
/// An upper bound for the length of each field that precedes the line in a row.
const FIELD_BYTES_MAX: u64 = 64;

/// A replica's log, preceded by the entries that were removed from it and archived.
#[derive(Debug)]
pub struct History {
    log: LogReader,
    archive: Option<PathBuf>,
    /// The archive file at the position where the last read ended, so that sequential reads need not scan it again.
    rows: RefCell<Option<ArchiveRows>>,
}

impl History {
    /// Opens the log in the data directory `data`. `archive` is the archive's folder, if there is one.
    pub fn open(data: &Path, archive: Option<&Path>) -> Result<Self, StorageError> {
        Ok(Self { log: LogReader::open(data)?, archive: archive.map(Path::to_owned), rows: RefCell::default() })
    }

    /// Returns the reader of the log, without the archive.
    pub fn log(&self) -> &LogReader {
        &self.log
    }

    /// Opens the log again if its file was replaced, like [`LogReader::reopen_if_replaced`].
    pub fn reopen_if_replaced(&mut self) -> Result<(), StorageError> {
        self.log.reopen_if_replaced()
    }

    /// Returns the first index from which all later entries can currently be read, from the archive or the log.
    pub fn first(&self) -> Result<Index, StorageError> {
        let mut first = self.log.first()?;
        let files = self.list_ranges()?;
        while let Some(before) = files.iter().find(|range| range.holds(first.prev())) {
            first = before.first;
        }
        Ok(first)
    }

    /// Returns the index of the log's current last entry.
    pub fn last(&self) -> Result<Index, StorageError> {
        self.log.last()
    }

    /// Returns the last entry up to `upto` whose time is at most `time`, like [`LogReader::last_at`]. An archive has no index, so its files
    /// are scanned from the newest back to that entry.
    pub fn last_at(&self, time: u64, upto: Index) -> Result<Option<Index>, StorageError> {
        let found = self.log.last_at(time, upto)?;
        let (Some(dir), None) = (&self.archive, found) else { return Ok(found) };
        let first = self.first()?;
        for range in self.list_ranges()?.into_iter().rev().filter(|range| first <= range.first && range.first <= upto) {
            let mut rows = ArchiveRows::open(dir, range)?;
            let mut found = None;
            while let Some(entry) = rows.next()?.filter(|entry| entry.index <= upto) {
                found = if entry.time <= time { Some(entry.index) } else { found };
            }
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Reads the entries `from..=to`, like [`LogReader::read`]: as many as fit in `bytes_max`, and at least one if there is any. The result
    /// begins after `from` only if neither the archive nor the log has that entry.
    pub fn read(&self, from: Index, to: Index, bytes_max: usize) -> Result<Vec<Entry>, StorageError> {
        let Some(dir) = &self.archive else { return self.log.read(from, to, bytes_max) };
        if from >= self.log.first()? {
            let entries = self.log.read(from, to, bytes_max)?;
            // Otherwise a running replica has just moved the entry to the archive.
            if from >= self.log.first()? {
                return Ok(entries);
            }
        }
        let entries = self.read_archive(dir, from, to, bytes_max)?;
        if entries.is_empty() { self.log.read(from, to, bytes_max) } else { Ok(entries) }
    }

    fn read_archive(&self, dir: &Path, from: Index, to: Index, bytes_max: usize) -> Result<Vec<Entry>, StorageError> {
        let mut entries: Vec<Entry> = Vec::new();
        let mut next = from;
        let mut bytes = 0;
        while next <= to && (entries.is_empty() || bytes < bytes_max) {
            let mut kept = self.rows.borrow_mut();
            let mut rows = match kept.take().filter(|rows| rows.next == next) {
                Some(rows) => rows,
                None => match self.list_ranges()?.into_iter().rev().find(|range| range.holds(next)) {
                    Some(range) => ArchiveRows::open_at(dir, range, next)?,
                    None => break,
                },
            };
            while next <= to && (entries.is_empty() || bytes < bytes_max) {
                let Some(entry) = rows.next()? else { break };
                bytes += entry.size();
                next = entry.index.next();
                entries.push(entry);
            }
            if !rows.is_at_end() {
                *kept = Some(rows);
            }
        }
        Ok(entries)
    }

    fn list_ranges(&self) -> Result<Vec<ArchiveRange>, StorageError> {
        self.archive.as_deref().map_or(Ok(Vec::new()), list_ranges)
    }
}

/// A sequential reader of the rows of one archive file.
#[derive(Debug)]
pub(super) struct ArchiveRows {
    path: PathBuf,
    from: BufReader<GzDecoder<File>>,
    /// The cluster id from the log's first entry, which created the cluster.
    pub cluster: ClusterId,
    next: Index,
    last: Index,
}

impl ArchiveRows {
    pub fn open(dir: &Path, range: ArchiveRange) -> Result<Self, StorageError> {
        let path = range.path(dir);
        let from = BufReader::new(GzDecoder::new(File::open(&path).map_err(StorageError::io("read", &path))?));
        let mut rows = Self { path, from, cluster: ClusterId(0), next: range.first, last: range.last };
        let head = rows.line()?;
        let cluster = head.strip_prefix(HEAD).and_then(|rest| {
            let (cluster, rest) = rest.split_once('|')?;
            let cluster = ClusterId(u64::from_str_radix(cluster, 16).ok()?);
            (rest == format!("{}|{}", range.first, range.last)).then_some(cluster)
        });
        rows.cluster = cluster.ok_or_else(|| rows.damaged("its header does not match its name"))?;
        Ok(rows)
    }

    /// Opens an archive file and skips to the entry `from`.
    pub fn open_at(dir: &Path, range: ArchiveRange, from: Index) -> Result<Self, StorageError> {
        let mut rows = Self::open(dir, range)?;
        while rows.next < from && rows.next()?.is_some() {}
        Ok(rows)
    }

    fn is_at_end(&self) -> bool {
        self.next > self.last
    }

    /// Returns the next entry, or `None` at the end. With the last entry it also reads the trailer, which verifies gzip's checksum.
    pub fn next(&mut self) -> Result<Option<Entry>, StorageError> {
        if self.is_at_end() {
            return Ok(None);
        }
        let index = self.number()?;
        if index != self.next.0 {
            return Err(self.damaged("a row is missing"));
        }
        let term = self.number()?;
        let time = self.number()?;
        let kind = self.number()?;
        let crc = self.number()?;
        let len = self.number()?;
        if len > LINE_BYTES_MAX {
            return Err(self.damaged("a row is too long"));
        }
        let mut line = vec![0; usize::try_from(len + 1).map_err(|_| self.damaged("a row is too long"))?];
        let read = self.from.read_exact(&mut line);
        read.map_err(|error| self.failed(error))?;
        if line.pop() != Some(b'\n') {
            return Err(self.damaged("a row does not end where it says"));
        }
        let entry = LogRow { term, time, kind, line: Bytes::from(line), crc }.entry(Index(index));
        let entry = entry.map_err(|_| self.damaged("the checksum of a row does not match"))?;
        self.next = entry.index.next();
        if self.is_at_end() {
            self.end()?;
        }
        Ok(Some(entry))
    }

    fn end(&mut self) -> Result<(), StorageError> {
        let end = self.line()?;
        let mut trailing = [0; 1];
        let read = self.from.read(&mut trailing);
        let is_end = end.starts_with(END) && read.map_err(|error| self.failed(error))? == 0;
        if is_end { Ok(()) } else { Err(self.damaged("it does not end after its last row")) }
    }

    fn number(&mut self) -> Result<u64, StorageError> {
        let field = self.until(b'|')?;
        field.parse().map_err(|_| self.damaged("a number in it cannot be read"))
    }

    fn line(&mut self) -> Result<String, StorageError> {
        self.until(b'\n')
    }

    fn until(&mut self, end: u8) -> Result<String, StorageError> {
        let mut bytes = Vec::new();
        let read = self.from.by_ref().take(2 * FIELD_BYTES_MAX).read_until(end, &mut bytes);
        read.map_err(|error| self.failed(error))?;
        if bytes.pop() != Some(end) {
            return Err(self.damaged("it ends in the middle of a row"));
        }
        String::from_utf8(bytes).map_err(|_| self.damaged("a number in it cannot be read"))
    }

    fn damaged(&self, what: &'static str) -> StorageError {
        StorageError::ArchiveDamaged { path: self.path.clone(), what }
    }

    /// Classifies a read error: data that cannot be decompressed is damage, while an error of the operating system is not.
    fn failed(&self, error: std::io::Error) -> StorageError {
        match error.kind() {
            ErrorKind::UnexpectedEof => self.damaged("it ends in the middle of a row"),
            ErrorKind::Other | ErrorKind::InvalidData | ErrorKind::InvalidInput => {
                self.damaged("it cannot be decompressed")
            }
            _ => StorageError::io("read", &self.path)(error),
        }
    }
}
