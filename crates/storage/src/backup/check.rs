//! Says whether a folder is a sound backup, of which cluster, and how far it reaches. No command trusts a backup in any other way.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{self, Path, PathBuf};

use plainsong_consensus::{Checkpoint, Index, ReplicaId};
use plainsong_replica::machine::MachineStorage as _;

use super::manifest::{MANIFEST, Manifest};
use super::{FILES, OnCopied};
use crate::db;
use crate::error::StorageError;
use crate::log::{LogOwner, LogReader, Salvage};
use crate::replay::{ReplaySources, ReplayTarget, replay};
use crate::scratch::ScratchDir;
use crate::series::Extent;
use crate::state::{self, StateStore, StateView};

/// A backup that was read completely, and can be restored. Its attached files are not checked, because a restore does without them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Backup {
    /// Its folder.
    pub path: PathBuf,
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// The replica from which it was taken.
    pub replica: ReplicaId,
    /// Its cluster's ids, and the last entry that a restore brings back.
    pub extent: Extent,
    /// The last entry that its state has applied.
    pub applied: Index,
    /// The total size of the databases and the attached files, in bytes.
    pub bytes: u64,
    /// The number of files attached to messages, and their total size in bytes.
    pub files: (u64, u64),
    /// Whether its log was cut when it was taken, because the replica's was damaged.
    pub is_cut: bool,
    /// What a restore has to repair. Releases up to 0.10.0 have copied damage unseen.
    pub damage: Option<Damage>,
}

/// Damage in one of the two databases, which the other one makes up for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The repair keeps the state, and of the log only the sound entries that follow the state.
    Log {
        /// What is wrong.
        what: String,
        /// The entries before this one may be sound.
        from: Index,
        /// The log's last entry, if the repair loses it.
        lost: Option<Index>,
    },
    /// The repair derives the state from the log, which begins with its first entry.
    State {
        /// What is wrong.
        what: String,
    },
}

/// Reads all of the log and the state in the folder `dir`. Fails unless a replica could serve from them, at least after a repair.
/// `on_read` counts entries.
pub fn check_backup(dir: &Path, on_read: OnCopied<'_>) -> Result<Backup, StorageError> {
    let manifest = Manifest::read(dir)?;
    manifest.compare(dir)?;
    Ok(Backup::new(dir, &manifest, Databases::check(dir, on_read)?))
}

impl Backup {
    pub(super) fn new(dir: &Path, manifest: &Manifest, databases: Databases) -> Self {
        let Databases { owner, applied, extent, damage } = databases;
        Self {
            path: dir.to_owned(),
            cluster: owner.cluster,
            replica: owner.member.id,
            extent,
            applied,
            bytes: manifest.bytes(),
            files: manifest.files,
            is_cut: manifest.is_cut,
            damage,
        }
    }

    /// Returns whether its log has all that its replica's had, and it needs no repair.
    pub fn is_whole(&self) -> bool {
        !self.is_cut && self.damage.is_none()
    }

    /// Lets `read` look at a folder with what a restore brings back. That is a temporary one if a repair is needed.
    pub fn read_repaired<T>(&self, read: impl FnOnce(&Path) -> Result<T, StorageError>) -> Result<T, StorageError> {
        if self.damage.is_none() {
            return read(&self.path);
        }
        let copy = ScratchDir::new_in(Path::new(&std::env::var_os("TMPDIR").unwrap_or_else(|| "/var/tmp".into())))?;
        self.copy_databases(copy.path())?;
        for name in [MANIFEST, "files"] {
            let linked = path::absolute(self.path.join(name)).and_then(|from| symlink(from, copy.path().join(name)));
            linked.map_err(StorageError::io("link", copy.path().join(name)))?;
        }
        read(copy.path())
    }

    /// Copies the log and the state into the folder `to`, and repairs them there.
    pub(super) fn copy_databases(&self, to: &Path) -> Result<(), StorageError> {
        for name in FILES {
            let from = self.path.join(name);
            fs::copy(&from, to.join(name)).map_err(StorageError::io("copy", from))?;
        }
        self.damage.as_ref().map_or(Ok(()), |damage| damage.repair(to))
    }
}

/// What a log and a state hold that no replica writes.
pub(super) struct Databases {
    pub owner: LogOwner,
    pub applied: Index,
    pub extent: Extent,
    pub damage: Option<Damage>,
}

impl Databases {
    pub fn check(dir: &Path, on_read: OnCopied<'_>) -> Result<Self, StorageError> {
        let log = LogReader::open(dir)?;
        let owner = log.owner()?;
        let not_founded = || StorageError::NotFounded;
        if !log.is_sealed()? {
            return Err(not_founded());
        }
        let at = position(dir, &owner)?;
        let (base, applied) = (log.base()?.index, at.index);
        if applied < base {
            return Err(StorageError::StateLost { base, applied });
        }
        let (entries, rows) = std::thread::scope(|scope| {
            let rows = scope.spawn(|| StateView::open(dir)?.map_or(Ok(()), |view| view.check_whole()));
            (log.check_whole(on_read), rows.join().expect("the check does not panic"))
        });
        let damage = match (entries, rows) {
            (Ok(()), Ok(())) => None,
            (Ok(()), Err(error)) if error.is_damage() && base == Index(0) => {
                Some(Damage::State { what: error.without_advice() })
            }
            (Err(error), Ok(())) if error.is_damage() => {
                let Ok(extent) = Salvage::plan(&log, at).map(|salvage| salvage.extent) else { return Err(error) };
                let from = if let StorageError::Damaged { index, .. } = error { index } else { base.next() };
                let lost = log.last().ok().filter(|last| *last > extent.last);
                let damage = Some(Damage::Log { what: error.without_advice(), from, lost });
                return Ok(Self { owner, applied, extent, damage });
            }
            (Err(error), _) | (_, Err(error)) => return Err(error),
        };
        let extent = Extent::of(dir)?.ok_or_else(not_founded)?;
        if applied > extent.last {
            return Err(StorageError::LogBehindState { last: extent.last, applied });
        }
        Ok(Self { owner, applied, extent, damage })
    }
}

impl Damage {
    /// Repairs the copies of the databases in `dir`.
    pub(super) fn repair(&self, dir: &Path) -> Result<(), StorageError> {
        let log = LogReader::open(dir)?;
        let owner = log.owner()?;
        let at = position(dir, &owner)?;
        match self {
            Self::Log { .. } => Salvage::plan(&log, at)?.replace(log, dir),
            Self::State { .. } => {
                db::remove(&dir.join(state::FILE))?;
                let mut derived = StateStore::create_scratch(dir, &owner)?;
                replay(
                    ReplaySources { log: dir, archive: None },
                    &mut derived,
                    ReplayTarget::index(at.index),
                    &mut |_| {},
                )?;
                if derived.digest() != at.digest {
                    return Err(StorageError::ForeignState);
                }
                derived.finish(dir).map(drop)
            }
        }
    }
}

/// Returns the last entry that the state in `dir` has applied, and its digest.
fn position(dir: &Path, owner: &LogOwner) -> Result<Checkpoint, StorageError> {
    let read = db::open_reader(&dir.join(state::FILE)).and_then(|conn| state::position_for(&conn, owner));
    read.map(|(index, digest)| Checkpoint { index, digest }).map_err(StorageError::of_state)
}
