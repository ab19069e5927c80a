//! Finds, copies and checks the attached files of a backup.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use chat::{Command, FileHash, FileName, Message};
use plainsong_consensus::{Body, Index};
use plainsong_replica::machine::{MachineStorage as _, payload};

use super::OnCopied;
use crate::current_state::CurrentState;
use crate::error::StorageError;
use crate::files::FileStore;
use crate::log::LogReader;
use crate::state::StateView;

/// How many bytes of entries are read at a time.
const READ_BYTES: usize = 1 << 20;
/// The pause between two checks for attached files that the replica is still fetching.
const FETCH_PAUSE: Duration = Duration::from_millis(500);

/// An attached file that a backup or a replica lacks, and the messages that refer to it. Messages that are not applied yet are not listed.
pub type MissingAttachment = (FileHash, Vec<(Message, FileName)>);

/// Copies the attached files of all messages in the copied state and log. Returns their number and total bytes, and the files that are
/// missing. A file whose message was deleted meanwhile does not count as missing.
pub(super) fn copy_files(
    data: &Path,
    part: &Path,
    positions: (Index, Index),
    patience: Duration,
    on_copied: OnCopied<'_>,
) -> Result<((u64, u64), Vec<FileHash>), StorageError> {
    let from = FileStore::of(data);
    let to = FileStore::of(part);
    // The state may not have applied the newest messages.
    let newest = newest_files(part, positions)?;
    let wanted: BTreeMap<FileHash, u64> = files_of(part)?.into_iter().chain(newest.iter().copied()).collect();
    if wanted.is_empty() {
        return Ok(((0, 0), Vec::new()));
    }
    to.open()?;
    let all = wanted.values().sum();
    let mut copied = (0, 0);
    let mut moved = Instant::now();
    let mut lacking: Vec<FileHash> = wanted.into_keys().collect();
    loop {
        for hash in std::mem::take(&mut lacking) {
            match to.copy(&from, hash) {
                Ok(bytes) => {
                    copied = (copied.0 + 1, copied.1 + bytes);
                    moved = Instant::now();
                }
                Err(StorageError::BadFile) => lacking.push(hash),
                Err(error) => return Err(error),
            }
            on_copied(copied.1, all);
        }
        if !lacking.is_empty() {
            let mut now: BTreeMap<FileHash, u64> = files_of(data)?.into_iter().collect();
            // Messages that the live state has not applied yet may refer to further files.
            if StateView::open(data)?.is_none_or(|view| view.store().applied() < positions.1) {
                now.extend(newest.iter().copied());
            }
            lacking.retain(|hash| now.contains_key(hash));
        }
        if lacking.is_empty() || moved.elapsed() >= patience {
            return Ok((copied, lacking));
        }
        // The replica fetches a damaged file when it is moved aside.
        for hash in lacking.iter() {
            drop(from.check(*hash));
        }
        std::thread::sleep(FETCH_PAUSE);
    }
}

/// Returns the hashes and sizes of the files attached to messages that are in the log in the folder `part`, but not yet
/// applied to the state: those after entry `applied`, up to `last`.
pub(crate) fn newest_files(part: &Path, (applied, last): (Index, Index)) -> Result<Vec<(FileHash, u64)>, StorageError> {
    let log = LogReader::open(part)?;
    let mut next = applied.next();
    let mut found = Vec::new();
    while next <= last {
        let entries = log.read(next, last, READ_BYTES)?;
        next = entries.last().map_or(last, |entry| entry.index).next();
        for entry in entries {
            let Body::Command(bytes) = &entry.body else { continue };
            let command = payload::decode(bytes).ok().and_then(|decoded| Command::parse(decoded.command));
            if let Some(file) = command.as_ref().and_then(Command::file) {
                found.push((file.hash, file.bytes));
            }
        }
    }
    Ok(found)
}

/// Returns the hashes and sizes of the files attached to messages in the state in `dir`.
pub fn files_of(dir: &Path) -> Result<Vec<(FileHash, u64)>, StorageError> {
    StateView::open(dir)?.map_or_else(|| Ok(Vec::new()), |view| view.store().attached_files())
}

/// Returns the hashes and sizes of the files that a restore looks for in the backup in `dir`. They include the files of the newest
/// messages, which are in the backup's log but not yet in its state.
pub fn files_of_backup(dir: &Path) -> Result<Vec<(FileHash, u64)>, StorageError> {
    let applied = StateView::open(dir)?.map_or(Index(0), |view| view.store().applied());
    let newest = newest_files(dir, (applied, LogReader::open(dir)?.last()?))?;
    let wanted: BTreeMap<FileHash, u64> = files_of(dir)?.into_iter().chain(newest).collect();
    Ok(wanted.into_iter().collect())
}

/// Returns each of `files` with the messages that it is attached to in the state in `dir`.
pub fn messages_with_files(dir: &Path, files: &[FileHash]) -> Result<Vec<MissingAttachment>, StorageError> {
    let view = if files.is_empty() { None } else { StateView::open(dir)? };
    let messages = |hash| view.as_ref().map_or(Ok(Vec::new()), |view| view.store().messages_with(hash));
    files.iter().map(|&hash| Ok((hash, messages(hash)?))).collect()
}

/// Like [`messages_with_files`], but for the state that the backup in `dir` has once it is restored. The entries that its state has not
/// applied may send and erase messages.
pub fn uses_of_files_in_backup(dir: &Path, files: &[FileHash]) -> Result<Vec<MissingAttachment>, StorageError> {
    if files.is_empty() {
        return Ok(Vec::new());
    }
    let state = CurrentState::open(dir, Duration::ZERO)?;
    files.iter().map(|&hash| Ok((hash, state.store().messages_with(hash)?))).collect()
}

/// Reads all attached files of the backup in `from`, and returns those that are missing or damaged.
pub fn lost_files_of_backup(from: &Path, on_read: OnCopied<'_>) -> Result<Vec<FileHash>, StorageError> {
    let files = files_of_backup(from)?;
    let total = files.iter().map(|(_, bytes)| bytes).sum();
    let store = FileStore::of(from);
    let mut read = 0;
    let mut lost = Vec::new();
    for (hash, bytes) in files {
        if store.is_intact(hash)? != Some(true) {
            lost.push(hash);
        }
        read += bytes;
        on_read(read, total);
    }
    Ok(lost)
}
