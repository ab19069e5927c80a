//! What the running transaction knows of an import. Each record reads and advances the import's progress, and looks up two names. Without
//! this cache, those four statements would cost more than storing the record's message.

use chat::{ImportId, ImportProgress, MessageId};
use foldhash::HashMap;
use rusqlite::Connection;

use crate::error::StorageError;
use crate::state::tables::catalog::IMPORTS;

/// The number of cached ids at which they are dropped.
const IDS_MAX: usize = 1 << 14;

/// The import whose progress the running transaction has changed last, if there is one.
#[derive(Debug, Default)]
pub(crate) struct ImportCache(Option<RunningImport>);

/// An import whose progress is not in the table `imports` yet.
#[derive(Debug)]
pub(crate) struct RunningImport {
    id: ImportId,
    pub progress: ImportProgress,
    pub last_message: MessageId,
    /// Some of the import's rows in the table `imported_ids`, by key.
    ids: HashMap<String, u64>,
}

impl ImportCache {
    /// Returns whether the running transaction has changed no import.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub fn running_id(&self) -> Option<ImportId> {
        self.0.as_ref().map(|running| running.id)
    }

    /// Returns the cached state of this import, if it is the running one.
    pub fn get(&mut self, import: ImportId) -> Option<&mut RunningImport> {
        self.0.as_mut().filter(|running| running.id == import)
    }

    /// Sets the progress of an import. That of another import is written to the table first.
    pub fn set_progress(
        &mut self,
        conn: &Connection,
        id: ImportId,
        progress: ImportProgress,
        last_message: MessageId,
    ) -> Result<(), StorageError> {
        if let Some(running) = self.get(id) {
            running.progress = progress;
            running.last_message = last_message;
            return Ok(());
        }
        self.write(conn)?;
        self.0 = Some(RunningImport { id, progress, last_message, ids: HashMap::default() });
        Ok(())
    }

    /// Writes the progress to the table, and empties the cache.
    pub fn write(&mut self, conn: &Connection) -> Result<(), StorageError> {
        let Some(RunningImport { id, progress, last_message, .. }) = self.0.take() else { return Ok(()) };
        let ImportProgress { applied, records, settings } = progress;
        let row = [id.0, applied, records, settings.oldest.0, settings.text_bytes, settings.file_bytes, last_message.0];
        IMPORTS.put(conn, row, [])
    }
}

impl RunningImport {
    /// Returns the id that the import has stored under `key`, if it is cached.
    pub fn id_for(&self, key: &str) -> Option<u64> {
        self.ids.get(key).copied()
    }

    /// Caches a row of the table `imported_ids`.
    pub fn remember(&mut self, key: &str, id: u64) {
        if self.ids.len() >= IDS_MAX {
            self.ids.clear();
        }
        self.ids.insert(key.to_owned(), id);
    }

    /// Drops the cached ids, because some of their rows are deleted.
    pub fn forget_ids(&mut self) {
        self.ids.clear();
    }
}
