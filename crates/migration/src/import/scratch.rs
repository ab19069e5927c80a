//! Large temporary files that do not stall the disk.
//!
//! The command usually runs on a replica's host. If the kernel wrote hundreds of megabytes at once, or freed them, that replica's `fsync`
//! would wait for most of a second. So these files are written to the disk, and later freed, a few megabytes at a time.

use std::env;
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

/// The bytes after which a file is flushed to the disk.
const WRITE_STEP_BYTES: u64 = 4 << 20;
/// The bytes that are freed at a time.
const FREE_STEP_BYTES: u64 = 16 << 20;

/// Creates a file without a name, which the system deletes even if the process is killed. Like SQLite, it tries `$TMPDIR`, `/var/tmp`, `/tmp`
/// and the current directory. `/tmp` comes late because it may be in memory, and the container image has none.
pub(super) fn temporary_file() -> io::Result<File> {
    let folders = env::var_os("TMPDIR").into_iter().chain(["/var/tmp".into(), "/tmp".into()]);
    folders.map(tempfile::tempfile_in).find(Result::is_ok).unwrap_or_else(|| tempfile::tempfile_in("."))
}

/// Writes a large temporary file, and flushes it to the disk in steps.
pub(super) struct ScratchWriter {
    out: BufWriter<File>,
    file: Arc<ScratchFile>,
    length: u64,
    flushed: u64,
}

impl ScratchWriter {
    pub fn new() -> io::Result<Self> {
        let file = temporary_file()?;
        Ok(Self { out: BufWriter::new(file.try_clone()?), file: Arc::new(ScratchFile(file)), length: 0, flushed: 0 })
    }

    /// Returns the number of bytes written so far.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Flushes the file, and returns it for reading.
    pub fn share(&mut self) -> io::Result<Arc<ScratchFile>> {
        self.flush()?;
        Ok(Arc::clone(&self.file))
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
    /// Fills `buffer` with the bytes at `offset`.
    pub fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(buffer, offset)
    }

    /// Returns a reader that starts at the beginning of the file.
    pub fn reader(self: &Arc<Self>) -> impl Read + use<> {
        ScratchReader { file: Arc::clone(self), offset: 0 }
    }
}

impl Drop for ScratchFile {
    fn drop(&mut self) {
        let length = self.0.metadata().map_or(0, |found| found.len());
        // After an error, closing the file frees the rest.
        let _ = (1..=length / FREE_STEP_BYTES)
            .rev()
            .try_for_each(|steps| self.0.set_len(steps * FREE_STEP_BYTES).and_then(|()| self.0.sync_data()));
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
        let readers = [file.reader(), file.reader()];
        drop(file);
        for mut reader in readers {
            let mut read = Vec::new();
            reader.read_to_end(&mut read).expect("read");
            assert!(read == written);
        }
    }
}
