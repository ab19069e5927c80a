//! Large temporary files that do not stall the disk.
//!
//! The command usually runs on a replica's host. If the kernel wrote hundreds of megabytes at once, or freed them, that replica's `fsync`
//! would wait for most of a second. So these files are written to the disk, and later freed, a few megabytes at a time.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{env, thread};

use rusqlite::{CachedStatement, Connection};
use tempfile::NamedTempFile;

use crate::error::Result;

/// The bytes after which a file is flushed to the disk.
const WRITE_STEP_BYTES: u64 = 4 << 20;
/// The bytes that are freed at a time.
const FREE_STEP_BYTES: u64 = 4 << 20;
/// After freeing one step, the disk is left to others for this many times as long as the step took.
const FREE_PAUSE_FACTOR: u32 = 4;
const FREE_PAUSE_MAX: Duration = Duration::from_millis(20);
/// The number of statements after which a database's file is flushed to the disk.
const WRITE_STEP_STATEMENTS: u64 = 1 << 16;

/// Creates a file without a name, which the system deletes even if the process is killed.
pub(super) fn temporary_file() -> io::Result<File> {
    named_file().map(NamedTempFile::into_file)
}

/// Like SQLite, this tries `$TMPDIR`, `/var/tmp`, `/tmp` and the current directory. `/tmp` comes late because it may be in memory, and the
/// container image has none.
fn named_file() -> io::Result<NamedTempFile> {
    let folders = env::var_os("TMPDIR").into_iter().chain(["/var/tmp".into(), "/tmp".into()]);
    folders.map(NamedTempFile::new_in).find(io::Result::is_ok).unwrap_or_else(|| NamedTempFile::new_in("."))
}

/// A database in a temporary file.
pub(super) struct ScratchDb {
    // It is closed before the file is freed.
    conn: Connection,
    file: ScratchFile,
    statements: Cell<u64>,
}

impl ScratchDb {
    pub fn new(schema: &str) -> Result<Self> {
        let file = named_file()?;
        let conn = Connection::open(file.path())?;
        // Within one transaction and without a journal, SQLite does not need the file's name again.
        conn.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -24000; BEGIN")?;
        conn.execute_batch(schema)?;
        Ok(Self { conn, file: ScratchFile(file.into_file()), statements: Cell::new(0) })
    }

    /// Returns a statement for one execution.
    pub fn prepare(&self, sql: &str) -> Result<CachedStatement<'_>> {
        self.statements.set(self.statements.get() + 1);
        if self.statements.get().is_multiple_of(WRITE_STEP_STATEMENTS) {
            self.file.0.sync_data()?;
        }
        Ok(self.conn.prepare_cached(sql)?)
    }
}

/// Writes a large temporary file, and flushes it to the disk in steps.
pub struct ScratchWriter {
    out: BufWriter<File>,
    file: Arc<ScratchFile>,
    length: u64,
    flushed: u64,
}

impl ScratchWriter {
    /// Creates the file. It has no name, so no other user can read it, and it ends with the process.
    pub fn new() -> io::Result<Self> {
        let file = temporary_file()?;
        Ok(Self { out: BufWriter::new(file.try_clone()?), file: Arc::new(ScratchFile(file)), length: 0, flushed: 0 })
    }

    /// Returns the number of bytes written so far.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Flushes the file, and returns it for reading.
    pub(super) fn share(&mut self) -> io::Result<Arc<ScratchFile>> {
        self.flush()?;
        Ok(Arc::clone(&self.file))
    }

    /// Returns a reader of all that was written.
    pub fn into_reader(mut self) -> io::Result<impl Read> {
        Ok(self.share()?.reader(0))
    }
}

impl Write for ScratchWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.length - self.flushed >= WRITE_STEP_BYTES {
            self.out.get_ref().sync_data()?;
            self.flushed = self.length;
        }
        let written = self.out.write(bytes)?;
        self.length += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// A temporary file that has been written.
pub(super) struct ScratchFile(File);

impl ScratchFile {
    /// Returns a reader that starts at `offset`.
    pub fn reader(self: &Arc<Self>, offset: u64) -> impl Read + use<> {
        ScratchReader { file: Arc::clone(self), offset }
    }

    fn shrink_and_pause(&self, length: u64) -> io::Result<()> {
        let began = Instant::now();
        self.0.set_len(length)?;
        self.0.sync_data()?;
        thread::sleep(FREE_PAUSE_MAX.min(FREE_PAUSE_FACTOR * began.elapsed()));
        Ok(())
    }
}

impl Drop for ScratchFile {
    fn drop(&mut self) {
        let length = self.0.metadata().map_or(0, |found| found.len());
        // After an error, closing the file frees the rest.
        let _ =
            (1..=length / FREE_STEP_BYTES).rev().try_for_each(|steps| self.shrink_and_pause(steps * FREE_STEP_BYTES));
    }
}

/// Frees temporary files on another thread, because that is slow on purpose. Dropping it waits for the end.
pub(super) struct Freeing(Option<thread::JoinHandle<()>>);

impl Freeing {
    pub fn start(files: impl Send + 'static) -> Self {
        // Without a thread, they are freed at once.
        Self(thread::Builder::new().name("free-files".to_owned()).spawn(|| drop(files)).ok())
    }
}

impl Drop for Freeing {
    fn drop(&mut self) {
        let _ = self.0.take().map(thread::JoinHandle::join);
    }
}

struct ScratchReader {
    file: Arc<ScratchFile>,
    offset: u64,
}

impl Read for ScratchReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.0.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_several_steps_is_read_whole_by_each_reader() {
        let mut writer = ScratchWriter::new().expect("a temporary file");
        let written: Vec<u8> = (0..=250).collect::<Vec<u8>>().repeat(2 * WRITE_STEP_BYTES as usize / 250);
        written.chunks(100_000).try_for_each(|chunk| writer.write_all(chunk)).expect("written");
        assert_eq!(writer.length(), written.len() as u64);
        let file = writer.share().expect("flushed");
        drop(writer);
        let readers = [file.reader(0), file.reader(0)];
        drop(file);
        for mut reader in readers {
            let mut read = Vec::new();
            reader.read_to_end(&mut read).expect("read");
            assert!(read == written);
        }
    }

    #[test]
    fn a_database_outgrows_its_cache_in_a_file_without_a_name() {
        let db = ScratchDb::new("CREATE TABLE rows (value); PRAGMA cache_size = 10").expect("a temporary file");
        assert!(!std::fs::exists(db.conn.path().expect("it had a name")).expect("its folder is readable"));
        for _ in 0..1_000 {
            db.prepare("INSERT INTO rows VALUES (zeroblob(1000))").expect("valid").execute([]).expect("written");
        }
        assert!(db.file.0.metadata().expect("it is open").len() > 500_000);
        let mut sum = db.prepare("SELECT sum(length(value)) FROM rows").expect("valid");
        assert_eq!(sum.query_row([], |row| row.get::<_, i64>(0)).expect("read"), 1_000_000);
    }
}
