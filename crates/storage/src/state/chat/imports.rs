//! Stores in SQLite the progress of imports, and what they record about accounts.

use chat::{
    AccountId, Feature, IdRange, ImportId, ImportProgress, ImportSettings, ImportStorage, ImportTrace, MessageId,
    Millis, StorageBase as _, Text,
};
use rusqlite::{Params, params};

use crate::db;
use crate::error::StorageError;
use crate::number::{Bits, Num, numbers};
use crate::state::StateStore;
use crate::state::tables::catalog::{BACKDATED, IMPORT_TRACES, IMPORTED_IDS, IMPORTS, QUIET_RANGES, Table};
use crate::state::tables::rows::damaged;

impl StateStore {
    /// Returns the numbers of the selected rows of a table for imports, or none if the state has no such tables yet.
    fn import_rows<const NUMBERS: usize, const TEXTS: usize>(
        &self,
        table: &Table<NUMBERS, TEXTS>,
        which: &str,
        params: impl Params,
    ) -> Result<Vec<[u64; NUMBERS]>, StorageError> {
        if !self.has_feature(Feature::Import) {
            return Ok(Vec::new());
        }
        table.all(&self.conn, which, params, |numbers, _| numbers)
    }
}

impl ImportStorage for StateStore {
    fn import_progress(&self, import: ImportId) -> Result<(ImportProgress, MessageId), StorageError> {
        if let Some(running) = self.import_cache.borrow_mut().get(import) {
            return Ok((running.progress, running.last_message));
        }
        let [_, applied, records, oldest, text_bytes, file_bytes, last_message] =
            self.import_rows(&IMPORTS, "WHERE id = ?1", [Bits(import.0)])?.pop().unwrap_or_default();
        let settings = ImportSettings { oldest: Millis(oldest), text_bytes, file_bytes };
        Ok((ImportProgress { applied, records, settings }, MessageId(last_message)))
    }

    fn set_import_progress(
        &mut self,
        import: ImportId,
        progress: &ImportProgress,
        last_message: MessageId,
    ) -> Result<(), StorageError> {
        self.assert_open();
        self.import_cache.get_mut().set_progress(&self.conn, import, *progress, last_message)
    }

    fn imports(&self) -> Result<Vec<ImportId>, StorageError> {
        let stored = self.import_rows(&IMPORTS, "", [])?.into_iter().map(|[id, ..]| ImportId(id));
        let mut all: Vec<ImportId> = stored.chain(self.import_cache.borrow().running_id()).collect();
        all.sort_unstable();
        all.dedup();
        Ok(all)
    }

    fn named_ids(&self, after: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        let sql = "SELECT id FROM accounts WHERE id > ?1 ORDER BY id LIMIT ?2";
        let found = numbers(&self.conn, sql, [after.0, limit as u64].map(Num::bound))?;
        Ok(found.into_iter().map(|[id]| AccountId(id)).collect())
    }

    fn import_traces(
        &self,
        import: ImportId,
        after: MessageId,
        limit: usize,
    ) -> Result<Vec<(MessageId, ImportTrace)>, StorageError> {
        if !self.has_feature(Feature::ImportTraces) {
            return Ok(Vec::new());
        }
        let which = "WHERE import = ?1 AND entry > ?2 ORDER BY entry LIMIT ?3";
        let mut rows = self.import_rows(
            &IMPORT_TRACES,
            which,
            params![Bits(import.0), Num::bound(after.0), Num::bound(limit as u64)],
        )?;
        let cache = self.import_cache.borrow();
        let unwritten = cache.unwritten_traces().iter().filter(|[of, at, ..]| *of == import.0 && *at > after.0);
        rows.extend(unwritten.take(limit - rows.len()));
        let traces =
            rows.into_iter().map(|[_, at, trace @ ..]| Some((MessageId(at), ImportTrace::from_numbers(trace)?)));
        traces.collect::<Option<_>>().ok_or_else(|| damaged("an import has a trace of an unknown kind"))
    }

    fn insert_import_trace(&mut self, import: ImportId, at: MessageId, trace: ImportTrace) -> Result<(), StorageError> {
        let [kind, subject, object, value] = trace.to_numbers();
        self.assert_open();
        self.import_cache.get_mut().add_trace(&self.conn, [import.0, at.0, kind, subject, object, value])
    }

    fn imported_id(&self, import: ImportId, key: &str) -> Result<Option<u64>, StorageError> {
        let mut cache = self.import_cache.borrow_mut();
        let running = cache.get(import);
        if let Some(id) = running.as_ref().and_then(|running| running.id_for(key)) {
            return Ok(Some(id));
        }
        let mut rows =
            self.import_rows(&IMPORTED_IDS, "WHERE import = ?1 AND key = ?2", params![Bits(import.0), key])?;
        let found = rows.pop().map(|[_, id]| id);
        if let Some((running, id)) = running.zip(found) {
            running.remember(key, id);
        }
        Ok(found)
    }

    fn set_imported_id(&mut self, import: ImportId, key: &str, id: u64) -> Result<(), StorageError> {
        if let Some(running) = self.import_cache.get_mut().get(import) {
            running.remember(key, id);
        }
        IMPORTED_IDS.put(self.writer(), [import.0, id], [key])
    }

    fn remove_imported_ids(&mut self, import: ImportId, limit: usize) -> Result<(), StorageError> {
        if let Some(running) = self.import_cache.get_mut().get(import) {
            running.forget_ids();
        }
        let sql = "DELETE FROM imported_ids WHERE import = ?1 AND key IN
                   (SELECT key FROM imported_ids WHERE import = ?1 ORDER BY key LIMIT ?2)";
        db::execute(self.writer(), sql, params![Bits(import.0), Num::bound(limit as u64)])
    }

    fn insert_imported_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> Result<(), StorageError> {
        self.assert_open();
        self.progress.time = self.progress.time.max(time);
        self.store_message(id, from, to, time, text)
    }

    fn backdated_messages(&self, account: AccountId, limit: usize) -> Result<Vec<MessageId>, StorageError> {
        let which = "WHERE account = ?1 ORDER BY message DESC LIMIT ?2";
        let newest = self.import_rows(&BACKDATED, which, [account.0, limit as u64].map(Num::bound))?;
        Ok(newest.into_iter().rev().map(|[_, id]| MessageId(id)).collect())
    }

    fn insert_backdated_message(&mut self, account: AccountId, id: MessageId) -> Result<(), StorageError> {
        BACKDATED.put(self.writer(), [account.0, id.0], [])
    }

    fn quiet_ranges(&self, account: AccountId, limit: usize) -> Result<Vec<(AccountId, IdRange)>, StorageError> {
        let which = "WHERE account = ?1 ORDER BY first DESC LIMIT ?2";
        let newest = self.import_rows(&QUIET_RANGES, which, [account.0, limit as u64].map(Num::bound))?;
        let range = |first, last| IdRange::new(MessageId(first), MessageId(last));
        Ok(newest.into_iter().map(|[_, first, last, partner]| (AccountId(partner), range(first, last))).collect())
    }

    fn set_quiet_range(&mut self, account: AccountId, partner: AccountId, range: IdRange) -> Result<(), StorageError> {
        QUIET_RANGES.put(self.writer(), [account.0, range.from.0, range.to.0, partner.0], [])
    }
}
