//! Keeps in memory the progress of imports, and what they record about accounts.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, IdRange, ImportId, ImportProgress, ImportStorage, ImportTrace, MessageId, Millis, Text};

use super::{MapResult, MapStorage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Imports {
    progress: BTreeMap<ImportId, (ImportProgress, MessageId)>,
    ids: BTreeMap<(ImportId, String), u64>,
    traces: BTreeMap<(ImportId, MessageId), ImportTrace>,
    backdated: BTreeSet<(AccountId, MessageId)>,
    /// The partner and the end of each quiet range, by its account and its first id.
    quiet: BTreeMap<(AccountId, MessageId), (AccountId, MessageId)>,
}

impl ImportStorage for MapStorage {
    fn import_progress(&self, import: ImportId) -> MapResult<(ImportProgress, MessageId)> {
        Ok(self.imports.progress.get(&import).copied().unwrap_or_default())
    }

    fn set_import_progress(&mut self, import: ImportId, progress: &ImportProgress, last: MessageId) -> MapResult<()> {
        self.imports.progress.insert(import, (*progress, last));
        Ok(())
    }

    fn imports(&self) -> MapResult<Vec<ImportId>> {
        Ok(self.imports.progress.keys().copied().collect())
    }

    fn named_ids(&self, after: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        Ok(self.accounts.names.keys().copied().filter(|id| *id > after).take(limit).collect())
    }

    fn import_traces(
        &self,
        import: ImportId,
        after: MessageId,
        limit: usize,
    ) -> MapResult<Vec<(MessageId, ImportTrace)>> {
        let later = self.imports.traces.range((import, after.next())..).take_while(|((of, _), _)| *of == import);
        Ok(later.take(limit).map(|((_, at), trace)| (*at, *trace)).collect())
    }

    fn insert_import_trace(&mut self, import: ImportId, at: MessageId, trace: ImportTrace) -> MapResult<()> {
        self.imports.traces.insert((import, at), trace);
        Ok(())
    }

    fn imported_id(&self, import: ImportId, key: &str) -> MapResult<Option<u64>> {
        Ok(self.imports.ids.get(&(import, key.to_owned())).copied())
    }

    fn set_imported_id(&mut self, import: ImportId, key: &str, id: u64) -> MapResult<()> {
        self.imports.ids.insert((import, key.to_owned()), id);
        Ok(())
    }

    fn remove_imported_ids(&mut self, import: ImportId, limit: usize) -> MapResult<()> {
        self.imports.ids.extract_if(.., |(of, _), _| *of == import).take(limit).for_each(drop);
        Ok(())
    }

    fn insert_imported_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> MapResult<()> {
        self.clock.advance_to(time);
        self.store_message(id, from, to, time, text);
        Ok(())
    }

    fn backdated_messages(&self, account: AccountId, limit: usize) -> MapResult<Vec<MessageId>> {
        let all = self.imports.backdated.range((account, MessageId(0))..=(account, MessageId::MAX));
        let mut newest: Vec<MessageId> = all.rev().take(limit).map(|(_, id)| *id).collect();
        newest.reverse();
        Ok(newest)
    }

    fn insert_backdated_message(&mut self, account: AccountId, id: MessageId) -> MapResult<()> {
        self.imports.backdated.insert((account, id));
        Ok(())
    }

    fn quiet_ranges(&self, account: AccountId, limit: usize) -> MapResult<Vec<(AccountId, IdRange)>> {
        let all = self.imports.quiet.range((account, MessageId(0))..=(account, MessageId::MAX));
        Ok(all.rev().take(limit).map(|((_, from), (partner, to))| (*partner, IdRange::new(*from, *to))).collect())
    }

    fn set_quiet_range(&mut self, account: AccountId, partner: AccountId, range: IdRange) -> MapResult<()> {
        self.imports.quiet.insert((account, range.from), (partner, range.to));
        Ok(())
    }
}
