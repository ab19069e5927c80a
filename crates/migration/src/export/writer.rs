//! Packs an export into a ZIP: `import.jsonl`, and the attached files and the pictures of accounts under `data/`, without their previews.

use std::fs::File;
use std::io::{self, BufWriter, Seek as _, Write as _};

use chat::{FileHash, Millis, Picture, Storage, picture_parts};
use plainsong_server::http::preview::{copy_content, without_previews};
use plainsong_storage::StateStore;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::bulk::{BulkWriter, Written};
use super::survey::{Selection, Survey};
use crate::OnProgress;
use crate::archive::zip::expands_too_much;
use crate::error::{MigrationError, Result};

/// Opens the attached file with this hash, or returns `None` if it is missing or damaged.
pub type OpenFile<'a> = &'a mut dyn FnMut(FileHash) -> Result<Option<File>>;

/// What a finished export contains, and which files could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportSummary {
    /// The number of accounts, including deleted ones that a message refers to.
    pub accounts: usize,
    /// The number of rooms.
    pub rooms: usize,
    /// The number of messages.
    pub messages: u64,
    /// The number of attached files.
    pub files: usize,
    /// The attached files that could not be read. Their messages are exported without them.
    pub missing: Vec<FileHash>,
    /// The number of texts that are too long for Mattermost, which gets only their beginning.
    pub cut_texts: u64,
}

/// Writes an export in Mattermost's bulk format to the empty file `out`. `now` is the time at which suspended accounts count as
/// deactivated. `on_progress` first counts messages, and then attached files.
pub fn write_zip(
    state: &StateStore,
    selection: &Selection,
    now: Millis,
    open_file: OpenFile<'_>,
    out: &File,
    on_progress: OnProgress<'_>,
) -> Result<ExportSummary> {
    // This function is not generic, so that the work is compiled in this crate, with its optimisation.
    write_zip_of(state, selection, now, open_file, out, on_progress)
}

pub(super) fn write_zip_of<S: Storage>(
    state: &S,
    selection: &Selection,
    now: Millis,
    open_file: OpenFile<'_>,
    mut out: &File,
    on_progress: OnProgress<'_>,
) -> Result<ExportSummary>
where
    MigrationError: From<S::Error>,
{
    let survey = Survey::of(state, selection)?;
    let mut zip = ZipWriter::new(BufWriter::new(out));
    let Written { files, pictures, bytes, cut_texts } =
        write_lines(&survey, now, &mut zip, CompressionMethod::Deflated, on_progress)?;
    // An import would take very repetitive texts for an attack. The length of the file lacks what is still buffered, which errs safely.
    if expands_too_much(out.metadata()?.len().saturating_sub(HEADER_BYTES_MAX), bytes) {
        drop(zip);
        out.set_len(0)?;
        out.rewind()?;
        zip = ZipWriter::new(BufWriter::new(out));
        write_lines(&survey, now, &mut zip, CompressionMethod::Stored, on_progress)?;
    }

    let mut summary = ExportSummary {
        accounts: survey.users.len(),
        rooms: survey.rooms.len(),
        messages: survey.messages,
        cut_texts,
        ..ExportSummary::default()
    };
    zip.add_directory("data", SimpleFileOptions::default().unix_permissions(0o700)).map_err(io::Error::from)?;
    for (path, account) in pictures {
        let Some(picture) = Picture::parse(&picture_parts(state, account)?.concat()) else { continue };
        zip.start_file(format!("data/{path}"), options(CompressionMethod::Stored)).map_err(io::Error::from)?;
        zip.write_all(&without_previews(picture.as_bytes()))?;
    }
    for ((path, hash), done) in files.iter().zip(1..) {
        match open_file(*hash)? {
            Some(file) => {
                zip.start_file(format!("data/{path}"), options(CompressionMethod::Stored)).map_err(io::Error::from)?;
                copy_content(file, &mut zip)?;
                summary.files += 1;
            }
            None => summary.missing.push(*hash),
        }
        on_progress(survey.messages + done, survey.messages + files.len() as u64);
    }
    zip.finish().map_err(io::Error::from)?.into_inner().map_err(|error| error.into_error())?;
    Ok(summary)
}

/// The header of the first entry has at most this length.
const HEADER_BYTES_MAX: u64 = 256;

/// Writes `import.jsonl`.
fn write_lines<S: Storage>(
    survey: &Survey<'_, S>,
    now: Millis,
    zip: &mut ZipWriter<BufWriter<&File>>,
    method: CompressionMethod,
    on_progress: OnProgress<'_>,
) -> Result<Written>
where
    MigrationError: From<S::Error>,
{
    zip.start_file("import.jsonl", options(method)).map_err(io::Error::from)?;
    let mut buffered = BufWriter::with_capacity(64 << 10, zip);
    BulkWriter::new(survey, now, &mut buffered).write_all(on_progress)
}

fn options(method: CompressionMethod) -> SimpleFileOptions {
    SimpleFileOptions::default().compression_method(method).large_file(true).unix_permissions(0o600)
}
