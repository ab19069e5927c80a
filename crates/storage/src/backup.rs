//! Backups: copies a running replica's files, and restores a data directory from such a copy.
//!
//! ```text
//! backup.txt      the contents, with lengths and checksums
//! state.db        the state after one commit
//! log.db          the log at a later moment: it reaches at least as far as the state
//! files/          the files that go with messages
//! forgotten       the newest `forget` entry that the replica had carried out, which a restored one need not repeat
//! ```
//! SQLite's online backup makes both copies, over separate connections, so the writers continue.
//!
//! # Promises
//! - A backup gets its name only when it is complete, checked and on stable storage.
//! - If the replica lacks a file attached to a message, the backup still succeeds, and reports that file.
//! - A replica that is restored from a backup does not act as the original one. Log and state get a new incarnation when they are copied,
//!   and again when they are restored, because a backup does not know what the replica has promised since. So the restored replica's votes
//!   and acknowledgements do not count until the leader has caught it up and made it a voter.
//!
//! The archive is not part of a backup: its files never change, and can be copied directly.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use chat::{Command, FileHash, FileName, Message};
use plainsong_consensus::{Body, Index, Member, ReplicaId};
use plainsong_replica::machine::{MachineStorage as _, payload};
use plainsong_replica::wire::forget::FreeSpace;
use rusqlite::Connection;

use super::current_state::CurrentState;
use super::dir::{DataDir, LOCK, remove, rename, sync_dir, sync_file};
use super::error::StorageError;
use super::files::FileStore;
use super::forget::{forgotten_up_to, write_marker};
use super::log::{self, LogReader};
use super::scratch::{ScratchDir, UNLOCKED_MAX, remove_abandoned};
use super::snapshot::{checksum, space_for};
use super::state::StateView;
use super::{db, state};

/// The file that makes a folder a backup.
pub const MANIFEST: &str = "backup.txt";
/// A marker file in the data directory. Its modification time is the time of the newest backup.
const MARK: &str = "backed-up";
const HEAD: &str = "plainsong-backup|1|";
/// The database files, in the order in which they are copied and restored. An interrupted restore can only leave a state without a log,
/// which the next start refuses.
const FILES: [&str; 2] = [state::FILE, log::FILE];
/// How often the two databases are copied at most. Both are copied again if the log was compacted past the state in between.
const TRIES_MAX: u32 = 5;
/// How many bytes of entries are read at a time.
const READ_BYTES: usize = 1 << 20;

/// The pause between two checks for attached files that the replica is still fetching.
const FETCH_PAUSE: Duration = Duration::from_millis(500);

/// The contents of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// The replica from which the backup was taken.
    pub replica: ReplicaId,
    /// The last entry of the copied log.
    pub last: Index,
    /// The last entry that the copied state has applied.
    pub applied: Index,
    /// The total size of the databases and the attached files, in bytes.
    pub bytes: u64,
    /// The number of files attached to messages, and their total size in bytes.
    pub files: (u64, u64),
}

/// An attached file that a backup or a replica lacks, and the messages that refer to it. Messages that are not applied yet are not listed.
pub type MissingAttachment = (FileHash, Vec<(Message, FileName)>);

/// A progress callback, called with the bytes copied so far and the total bytes.
pub type OnCopied<'a> = &'a mut dyn FnMut(u64, u64);

/// Backs up a running or stopped replica into the new folder `to`. Waits for attached files that the replica lacks until none has arrived
/// for `patience`, and returns those that are still missing.
pub fn backup(
    data: &Path,
    to: &Path,
    patience: Duration,
    on_copied: OnCopied<'_>,
) -> Result<(Backup, Vec<MissingAttachment>), StorageError> {
    if to.exists() {
        return Err(StorageError::BackupTargetExists(to.to_owned()));
    }
    let parent = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(parent).map_err(StorageError::io("create", parent))?;
    let part = ScratchDir::new_in(parent)?;
    let created = fill(data, part.path(), patience, on_copied)?;
    part.keep_as(to)?;
    Ok(created)
}

/// Records in the data directory `data` that its newest backup is at `backup`. If it is read-only, the backup's age stays unknown.
pub fn record_backup(data: &Path, backup: &Path) {
    let _ = fs::remove_file(data.join(MARK));
    let _ = File::create_new(data.join(MARK))
        .and_then(|mut mark| mark.write_all(backup.canonicalize()?.as_os_str().as_encoded_bytes()));
}

/// Creates `folder`, and fails unless a backup fits there twice. The disk may be the replica's, which needs space to grow and for snapshots.
pub fn require_backup_space(data: &Path, folder: &Path) -> Result<(), StorageError> {
    fs::create_dir_all(folder).map_err(StorageError::io("create", folder))?;
    remove_abandoned(folder, UNLOCKED_MAX);
    let databases: u64 =
        FILES.iter().filter_map(|name| fs::metadata(data.join(name)).ok()).map(|file| file.len()).sum();
    let files: u64 = files_of(data)?.into_iter().map(|(_, bytes)| bytes).sum();
    let FreeSpace { needed, free } = space_for(folder, 2 * (databases + files))?;
    if free < needed {
        return Err(StorageError::NoRoomForBackup {
            folder: folder.to_owned(),
            needed: needed >> 20,
            free: free >> 20,
        });
    }
    Ok(())
}

/// Returns the age of the newest backup of this data directory, or `None` if no backup is recorded.
pub fn backup_age(data: &Path) -> Option<Duration> {
    Some(fs::metadata(data.join(MARK)).and_then(|mark| mark.modified()).ok()?.elapsed().unwrap_or_default())
}

/// Returns where the newest backup of this data directory was written. Release 0.7.0 has not recorded that.
pub fn backup_place(data: &Path) -> Option<PathBuf> {
    fs::read_to_string(data.join(MARK)).ok().filter(|path| !path.is_empty()).map(PathBuf::from)
}

fn fill(
    data: &Path,
    part: &Path,
    patience: Duration,
    on_copied: OnCopied<'_>,
) -> Result<(Backup, Vec<MissingAttachment>), StorageError> {
    // This comes first, because a turn can end during the copy.
    let forgotten = forgotten_in(data)?;
    let (applied, last) = copy_both(data, part)?;
    let owner = LogReader::open(part)?.owner()?;
    write_marker(part, forgotten, assign_new_incarnation(part, owner.member.id)?)?;
    let mut lines = format!("{HEAD}{}|{}|{last}|{applied}\n", owner.cluster, owner.member.id);
    let mut total = 0;
    for name in FILES {
        let path = part.join(name);
        let (bytes, sum) = checksum(&path)?;
        sync_file(&path)?;
        lines += &format!("{name}|{bytes}|{sum:016x}\n");
        total += bytes;
    }
    let (files, lacking) = copy_files(data, part, (applied, last), patience, on_copied)?;
    lines += &format!("files|{}|{}\n", files.0, files.1);
    let path = part.join(MANIFEST);
    let write = || {
        let mut file = File::create(&path)?;
        file.write_all(lines.as_bytes())?;
        file.sync_all()
    };
    write().map_err(StorageError::io("write", &path))?;
    // The replica's state has applied more of the newest messages than the copy.
    let missing = messages_with_files(data, &lacking)?;
    Ok((
        Backup { cluster: owner.cluster, replica: owner.member.id, last, applied, bytes: total + files.1, files },
        missing,
    ))
}

/// Copies the attached files of all messages in the copied state and log. Returns their number and total bytes, and the files that are
/// missing. A file whose message was deleted meanwhile does not count as missing.
fn copy_files(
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
pub(super) fn newest_files(part: &Path, (applied, last): (Index, Index)) -> Result<Vec<(FileHash, u64)>, StorageError> {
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

/// Returns whether `dir` is a backup, rather than the data directory of a replica. A backup in which a replica has run is no longer
/// one, although it still has its manifest.
pub fn is_backup(dir: &Path) -> bool {
    dir.join(MANIFEST).exists() && !dir.join(LOCK).exists()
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

/// Copies the state and then the log, which may have grown or been compacted meanwhile. Returns the copied state's last applied entry and
/// the copied log's last entry.
fn copy_both(data: &Path, part: &Path) -> Result<(Index, Index), StorageError> {
    let mut base = Index(0);
    for _ in 0..TRIES_MAX {
        for name in FILES {
            remove(&part.join(name))?;
        }
        let look = |conn: &Connection| state::position(conn, None);
        let copied = db::copy(&data.join(state::FILE), &part.join(state::FILE), look);
        let (applied, _) = copied.map_err(StorageError::of_state)?;
        db::copy(&data.join(log::FILE), &part.join(log::FILE), |_| Ok(()))?;
        let copy = LogReader::open(part)?;
        let last = copy.last()?;
        base = copy.base()?.index;
        if applied > last {
            return Err(StorageError::LogBehindState { last, applied });
        }
        if base <= applied {
            return Ok((applied, last));
        }
    }
    Err(StorageError::CompactedMeanwhile(base))
}

/// Gives log and state in a folder a new incarnation, which no other replica knows.
fn assign_new_incarnation(folder: &Path, id: ReplicaId) -> Result<Member, StorageError> {
    let member = Member { id, incarnation: log::random_incarnation()? };
    db::change(&folder.join(log::FILE), |log| log::assign_new_incarnation(log, member))?;
    db::change(&folder.join(state::FILE), |state| state::adopt(state, member))?;
    Ok(member)
}

fn forgotten_in(dir: &Path) -> Result<Index, StorageError> {
    Ok(forgotten_up_to(dir, LogReader::open(dir)?.owner()?.member))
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

/// Verifies a backup's databases against the lengths and checksums in its manifest, and returns a description of the backup.
pub fn check_backup(from: &Path) -> Result<Backup, StorageError> {
    let (backup, files) = read_manifest(from)?;
    for (name, bytes, sum) in files {
        let path = from.join(name);
        if !path.exists() || checksum(&path)? != (bytes, sum) {
            return Err(StorageError::BadBackup(path));
        }
    }
    Ok(backup)
}

/// Returns what a backup's manifest says, without verifying it.
pub fn describe_backup(from: &Path) -> Result<Backup, StorageError> {
    read_manifest(from).map(|(backup, _)| backup)
}

fn read_manifest(from: &Path) -> Result<(Backup, Vec<FileChecksum>), StorageError> {
    let path = from.join(MANIFEST);
    let text = fs::read_to_string(&path).map_err(|error| match error.kind() {
        ErrorKind::NotFound => StorageError::NoBackup(from.to_owned()),
        ErrorKind::InvalidData => StorageError::BadBackup(path.clone()),
        _ => StorageError::io("read", &path)(error),
    })?;
    let (mut backup, files) = parse(&text).ok_or_else(|| StorageError::BadBackup(path.clone()))?;
    backup.bytes = files.iter().fold(backup.files.1, |sum, (_, bytes, _)| sum.saturating_add(*bytes));
    Ok((backup, files))
}

/// A file's name, its length, and its checksum.
type FileChecksum = (&'static str, u64, u64);

fn parse(text: &str) -> Option<(Backup, Vec<FileChecksum>)> {
    let mut lines = text.lines();
    let fields: Vec<&str> = lines.next()?.strip_prefix(HEAD)?.split('|').collect();
    let [cluster, replica, last, applied] = fields[..] else { return None };
    let mut backup = Backup {
        cluster: cluster.to_owned(),
        replica: ReplicaId(replica.parse().ok()?),
        last: Index(last.parse().ok()?),
        applied: Index(applied.parse().ok()?),
        bytes: 0,
        files: (0, 0),
    };
    let mut files = FILES.into_iter().map(|expected| {
        let fields: Vec<&str> = lines.next()?.split('|').collect();
        let [name, bytes, sum] = fields[..] else { return None };
        (name == expected).then_some((expected, bytes.parse().ok()?, u64::from_str_radix(sum, 16).ok()?))
    });
    let files = files.by_ref().collect::<Option<_>>()?;
    // Backups of earlier releases have no attached files, and no such line.
    if let Some(line) = lines.next() {
        let (count, bytes) = line.strip_prefix("files|")?.split_once('|')?;
        backup.files = (count.parse().ok()?, bytes.parse().ok()?);
    }
    Some((backup, files))
}

/// Restores a replica's data directory from a backup. The directory must not contain a log or a state. Also returns the attached files that
/// are missing or damaged in the backup: their messages are restored without them.
pub fn restore(
    from: &Path,
    data: &Path,
    id: ReplicaId,
    on_copied: OnCopied<'_>,
) -> Result<(Backup, Vec<FileHash>), StorageError> {
    let backup = check_backup(from)?;
    if let Some(there) = FILES.map(|name| data.join(name)).into_iter().find(|path| path.exists()) {
        return Err(StorageError::Occupied(there));
    }
    let dir = DataDir::open(data, id)?;
    // A search index in this directory belongs to an earlier state.
    state::forget_index(dir.path());
    let part = ScratchDir::new_in(dir.path())?;
    for name in FILES {
        fs::copy(from.join(name), part.path().join(name)).map_err(StorageError::io("copy", from.join(name)))?;
    }
    write_marker(dir.path(), forgotten_in(from)?, assign_new_incarnation(part.path(), id)?)?;
    let source = FileStore::of(from);
    let files = FileStore::of(dir.path());
    files.open()?;
    let mut copied = 0;
    let mut lost = Vec::new();
    for (hash, bytes) in files_of_backup(part.path())? {
        match files.copy(&source, hash) {
            Err(StorageError::BadFile) => lost.push(hash),
            copied => drop(copied?),
        }
        copied += bytes;
        on_copied(copied, backup.files.1);
    }
    for name in FILES {
        let path = part.path().join(name);
        sync_file(&path)?;
        rename(&path, &dir.path().join(name))?;
        sync_dir(dir.path())?;
    }
    Ok((backup, lost))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Opened, open};
    use plainsong_consensus::{Batch, Entry, HardState, Term};
    use plainsong_replica::machine::apply;

    const ME: ReplicaId = ReplicaId(1);

    fn filled(dir: &Path) -> Opened {
        let mut opened = open(dir, ME, "choir").expect("a new folder");
        let entry = |index| Entry { index: Index(index), term: Term(3), time: 7, body: Body::Noop };
        let append: Vec<Entry> = (1..=9).map(entry).collect();
        opened.state.begin().expect("a transaction");
        for entry in &append[..5] {
            apply(&mut opened.state, entry, &mut Vec::new()).expect("it applies");
        }
        opened.state.commit().expect("committed");
        let vote = Some(opened.recovered.me);
        let hard_state = Some(HardState { term: Term(4), vote });
        opened.log.write(&[Batch { hard_state, append, ..Batch::default() }]).expect("written");
        opened
    }

    #[test]
    fn a_restored_replica_has_all_data_and_a_new_incarnation() {
        let data = tempfile::tempdir().expect("a folder");
        let to = tempfile::tempdir().expect("a folder");
        let opened = filled(data.path());
        let folder = to.path().join("monday");
        let (created, _) =
            backup(data.path(), &folder, Duration::ZERO, &mut |_, _| {}).expect("made beside its writer");
        assert_eq!((created.replica, created.last, created.applied), (ME, Index(9), Index(5)));
        assert!(
            matches!(
                backup(data.path(), &folder, Duration::ZERO, &mut |_, _| {}),
                Err(StorageError::BackupTargetExists(_))
            ),
            "never over another"
        );
        assert_eq!(check_backup(&folder).expect("sound"), created);
        let mut incarnations = vec![opened.recovered.me.incarnation];
        for (name, id) in [("1", 1), ("2", 2)] {
            let back = to.path().join(name);
            let index = back.join("search.db");
            fs::create_dir(&back).and_then(|()| fs::write(&index, "of another log")).expect("it is written");
            restore(&folder, &back, ReplicaId(id), &mut |_, _| {}).expect("put back");
            assert!(matches!(restore(&folder, &back, ReplicaId(id), &mut |_, _| {}), Err(StorageError::Occupied(_))));
            assert!(!index.exists());
            let found = open(&back, ReplicaId(id), "choir").expect("it opens");
            let recovered = found.recovered;
            assert_eq!((recovered.last, recovered.applied, recovered.me.id), (Index(9), Index(5), ReplicaId(id)));
            assert_eq!(found.state.digest(), opened.state.digest());
            assert_eq!(recovered.hard_state, HardState { term: Term(4), vote: None }, "it has voted for nobody");
            incarnations.push(recovered.me.incarnation);
        }
        // And one that was copied by hand.
        incarnations.push(LogReader::open(&folder).expect("it opens").owner().expect("one").member.incarnation);
        incarnations.sort_unstable();
        incarnations.dedup();
        assert_eq!(incarnations.len(), 4, "none speaks for another");
    }

    #[test]
    fn a_corrupt_backup_is_refused() {
        let data = tempfile::tempdir().expect("a folder");
        let to = tempfile::tempdir().expect("a folder");
        let _opened = filled(data.path());
        let folder = to.path().join("monday");
        backup(data.path(), &folder, Duration::ZERO, &mut |_, _| {}).expect("made");
        for name in FILES {
            let bytes = fs::read(folder.join(name)).expect("it reads");
            let mut spoilt = bytes.clone();
            spoilt[bytes.len() / 2] ^= 1;
            fs::write(folder.join(name), spoilt).expect("written");
            assert!(matches!(
                restore(&folder, &to.path().join("1"), ME, &mut |_, _| {}),
                Err(StorageError::BadBackup(_))
            ));
            assert!(!to.path().join("1").exists());
            fs::write(folder.join(name), bytes).expect("written");
        }
        fs::write(folder.join(MANIFEST), "plainsong-backup|1|choir|1|9\n").expect("written");
        assert!(matches!(check_backup(&folder), Err(StorageError::BadBackup(_))));
        assert!(matches!(check_backup(to.path()), Err(StorageError::NoBackup(_))));
    }

    #[test]
    fn a_backup_that_could_fill_the_disk_is_refused() {
        let [data, to] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
        drop(filled(data.path()));
        require_backup_space(data.path(), to.path()).expect("it is small");
        let log = File::options().write(true).open(data.path().join(log::FILE)).expect("it exists");
        let free = space_for(to.path(), 0).expect("it is measured").free;
        log.set_len(free).expect("the file system has sparse files");
        assert!(matches!(require_backup_space(data.path(), to.path()), Err(StorageError::NoRoomForBackup { .. })));
    }

    #[test]
    fn a_state_from_before_files_has_no_message_for_a_missing_one() {
        let data = tempfile::tempdir().expect("a folder");
        drop(filled(data.path()));
        let hash = FileHash([1; 32]);
        assert_eq!(messages_with_files(data.path(), &[hash]).expect("it reads"), [(hash, Vec::new())]);
    }
}
