//! Lists and opens the files of a ZIP, and refuses one that is encrypted, or built to expand without bound.

use std::fs::File;
use std::io::{self, BufReader, Read};

use zip::{CompressionMethod, ZipArchive};

use super::{Entry, Index, Location, paths};
use crate::error::{MigrationError, Result};

/// An entry is refused if it expands this many times, and also beyond [`EXPANDED_BYTES_MAX`].
const EXPANSION_MAX: u64 = 200;
const EXPANDED_BYTES_MAX: u64 = 64 << 20;

/// Returns whether an entry of these sizes is refused, because it could fill a disk.
pub(crate) fn expands_too_much(compressed: u64, expanded: u64) -> bool {
    expanded > EXPANDED_BYTES_MAX && expanded >= compressed.saturating_mul(EXPANSION_MAX)
}

/// Adds the regular files of a ZIP to the index. It reads only their headers. `shown` names the ZIP in errors.
pub(super) fn list(file: File, shown: &str, index: &mut Index) -> Result<ZipArchive<BufReader<File>>> {
    let broken = |error| MigrationError::in_file(shown, format!("the ZIP is broken or truncated ({error})"));
    let mut archive = ZipArchive::new(BufReader::new(file)).map_err(broken)?;
    let mut extents = Vec::with_capacity(archive.len());
    for number in 0..archive.len() {
        let entry = archive.by_index_raw(number).map_err(broken)?;
        let path = paths::decode(entry.name_raw());
        let refuse = |why: String| Err(MigrationError::in_file(&path, why));
        if entry.encrypted() {
            return refuse("the ZIP is encrypted; unpack it, and import the directory".to_owned());
        }
        if !matches!(entry.compression(), CompressionMethod::Stored | CompressionMethod::Deflated) {
            return refuse("the ZIP uses an unsupported compression; unpack it, and import the directory".to_owned());
        }
        if expands_too_much(entry.compressed_size(), entry.size()) {
            let mib = entry.size() >> 20;
            return refuse(format!("this entry of the ZIP expands more than {EXPANSION_MAX}-fold, to {mib} MiB"));
        }
        let data_start = entry.data_start().unwrap_or_else(|| entry.header_start());
        extents.push((entry.header_start(), data_start.saturating_add(entry.compressed_size()), number));
        if entry.is_symlink() {
            index.links += 1;
        } else if !path.ends_with(['/', '\\']) {
            index.add(&path, Entry { location: Location::InZip(number), bytes: entry.size() });
        }
    }
    // The crate's own check takes quadratic time, and an export can have 100,000 files.
    extents.sort_unstable();
    if let Some([_, (.., number)]) = extents.array_windows().find(|[(_, end, _), (start, ..)]| start < end) {
        let entry = archive.by_index_raw(*number).map_err(broken)?;
        return Err(MigrationError::in_file(
            &paths::decode(entry.name_raw()),
            "this entry of the ZIP overlaps another",
        ));
    }
    Ok(archive)
}

pub(super) fn open<'a>(
    archive: &'a mut ZipArchive<BufReader<File>>,
    number: usize,
    path: &str,
) -> Result<Box<dyn Read + 'a>> {
    let entry = archive.by_index(number).map_err(|error| MigrationError::in_file(path, error))?;
    Ok(Box::new(StatedSize { left: entry.size(), entry }))
}

/// Reads an entry, and fails as soon as it proves longer or shorter than its header says.
struct StatedSize<R> {
    entry: R,
    left: u64,
}

impl<R: Read> Read for StatedSize<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let damaged =
            |what: String| io::Error::new(io::ErrorKind::InvalidData, format!("this entry of the ZIP {what}"));
        let read = self.entry.read(into).map_err(|error| damaged(format!("is damaged ({error})")))?;
        if read == 0 && !into.is_empty() && self.left > 0 {
            return Err(damaged("is shorter than its stated size".to_owned()));
        }
        self.left = self.left.checked_sub(read as u64).ok_or_else(|| damaged("exceeds its stated size".to_owned()))?;
        Ok(read)
    }
}
