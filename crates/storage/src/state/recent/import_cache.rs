//! What the running transaction knows of an import. Each record reads and advances the import's progress, and looks up two names. Without
//! this cache, those four statements would cost more than storing the record's message. So would a statement for each trace.

use std::sync::LazyLock;

use chat::{ImportId, ImportProgress, MessageId};
use foldhash::HashMap;
use rusqlite::Connection;

use crate::db::inserts::BatchInserts;
use crate::error::StorageError;
use crate::number::Bits;
use crate::state::tables::catalog::{IMPORT_TRACES, IMPORTS};
use crate::state::tables::rows::crc;

/// The number of cached ids at which they are dropped.
const IDS_MAX: usize = 1 << 14;
/// The number of traces at which they are written.
const TRACES_MAX: usize = 64;

/// What the running transaction has not written yet of its imports.
#[derive(Debug, Default)]
pub(crate) struct ImportCache {
    /// The import whose progress has changed last.
    running: Option<RunningImport>,
    /// Rows of the table `import_traces`, in the order of their log entries.
    traces: Vec<[u64; 6]>,
}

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
    pub fn running_id(&self) -> Option<ImportId> {
        self.running.as_ref().map(|running| running.id)
    }

    /// Returns the cached state of this import, if it is the running one.
    pub fn get(&mut self, import: ImportId) -> Option<&mut RunningImport> {
        self.running.as_mut().filter(|running| running.id == import)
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
        self.running = Some(RunningImport { id, progress, last_message, ids: HashMap::default() });
        Ok(())
    }

    /// Adds a row for the table `import_traces`.
    pub fn add_trace(&mut self, conn: &Connection, row: [u64; 6]) -> Result<(), StorageError> {
        self.traces.push(row);
        if self.traces.len() >= TRACES_MAX { self.write_traces(conn) } else { Ok(()) }
    }

    /// Returns the rows of `import_traces` that are not written yet. They are newer than all that are.
    pub fn unwritten_traces(&self) -> &[[u64; 6]] {
        &self.traces
    }

    fn write_traces(&mut self, conn: &Connection) -> Result<(), StorageError> {
        static INSERTS: LazyLock<BatchInserts<7>> =
            LazyLock::new(|| BatchInserts::into(&format!("import_traces ({}, crc)", IMPORT_TRACES.0.columns)));
        INSERTS.run(conn, self.traces.drain(..), |row, values| {
            let [import, entry, kind, subject, object, value] = row.map(Bits);
            values([&import, &entry, &kind, &subject, &object, &value, &crc(&row, &[])])
        })
    }

    /// Writes the traces and the progress to their tables, and empties the cache.
    pub fn write(&mut self, conn: &Connection) -> Result<(), StorageError> {
        self.write_traces(conn)?;
        let Some(RunningImport { id, progress, last_message, .. }) = self.running.take() else { return Ok(()) };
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
