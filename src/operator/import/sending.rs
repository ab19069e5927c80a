//! Sends the records of an import to the cluster in batches, with their files.
//!
//! A file is on a majority before its message is sent. Once the message is applied, the majority confirms the file again, because a replica
//! deletes one that has had no message for a minute.

use std::iter::Peekable;
use std::time::{Duration, Instant};

use chat::{ErrCode, ImportRecord, ImportStep};
use futures_util::future::{join_all, try_join_all};
use plainsong_migration::import::{Destination as _, Inventory, Plan, PlannedFile, Records};
use plainsong_replica::wire::limits::IMPORT_BATCH_RECORDS_MAX;
use plainsong_replica::wire::operator::{ImportBatch, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;

use super::cluster::{Cluster, unfinished};
use super::passwords::Passwords;
use crate::terminal::progress::ProgressLine;
use crate::{Exit, Failure, block_on};

/// A batch ends with the record that brings its texts to this size.
const BATCH_TEXT_BYTES: usize = 256 << 10;
/// A batch ends with this many files, or with the one that brings them to `BATCH_FILE_BYTES`.
const BATCH_FILES_MAX: usize = 32;
const BATCH_FILE_BYTES: u64 = 32 << 20;
/// A batch has at most this many accounts, because each may need a password hash.
const BATCH_ACCOUNTS_MAX: usize = 50;
/// The number of records in the first batch, and the fewest to which slow batches are reduced.
const BATCH_RECORDS_MIN: usize = 64;
/// A batch that takes longer is followed by a smaller one, so that none comes near the cluster's request timeout.
const BATCH_TIME_MAX: Duration = Duration::from_secs(2);
/// How many files are sent at the same time. A member serves eight operators at once.
const UPLOADS_MAX: usize = 4;
/// How often a batch is sent while the cluster answers but applies none of it.
const FRUITLESS_TRIES_MAX: u32 = 5;

/// Sends the import's remaining records to the cluster. `inventory` is the one for which the plan was made.
pub(super) fn send(
    cluster: &Cluster,
    plan: &mut Plan,
    inventory: &Inventory,
    passwords: &Passwords,
) -> Result<(), Failure> {
    let applied = plan.progress.applied;
    let mut records = plan.records_after(applied).peekable();
    let mut progress = ProgressLine::of("importing", plan.record_count(), "records").starting_at(applied);
    let mut sender = Sender { cluster, plan, applied, batch_records: BATCH_RECORDS_MIN };
    if applied == 0 {
        sender.begin(records.next().expect("an import has a first record")?)?;
    }
    // This follows the first record, so that of two commands that begin together, at least one notices the other.
    if !inventory.is_current(cluster, sender.plan.id)? {
        return Err(Failure::new(Exit::Temporary, "another import is running: repeat this command when it has ended"));
    }
    block_on(async {
        // An earlier run may have ended before it confirmed the files of its last batch.
        let stored = sender.plan.files.partition_point(|file| file.record <= applied);
        let unconfirmed = sender.plan.files[stored.saturating_sub(BATCH_FILES_MAX)..stored].to_vec();
        sender.confirm_files(&unconfirmed).await?;
        while records.peek().is_some() {
            let mut batch = next_batch(&mut records, sender.batch_records)?;
            for record in &mut batch {
                if let ImportStep::Account { name, password, .. } = &mut record.step {
                    *password = passwords.hash_for(name)?;
                }
            }
            sender.send_batch(batch).await?;
            progress.at(sender.applied);
        }
        Ok(())
    })?
}

/// Takes the next batch. The clean-up begins a new one, so an import is never finished before its last files are confirmed.
fn next_batch(records: &mut Peekable<Records>, records_max: usize) -> Result<Vec<ImportRecord>, Failure> {
    let mut batch = Vec::new();
    let mut text_bytes = 0;
    let mut files = 0;
    let mut file_bytes = 0;
    let mut accounts = 0;
    while batch.len() < records_max
        && text_bytes < BATCH_TEXT_BYTES
        && files < BATCH_FILES_MAX
        && file_bytes < BATCH_FILE_BYTES
        && accounts < BATCH_ACCOUNTS_MAX
        && let Some(record) = records.next_if(|next| files == 0 || !next.as_ref().is_ok_and(is_clean_up))
    {
        let record = record?;
        match &record.step {
            ImportStep::Message(message) => {
                text_bytes += message.text.as_str().len();
                files += usize::from(message.file.is_some());
                file_bytes += message.file.as_ref().map_or(0, |file| file.bytes);
            }
            ImportStep::Account { .. } => accounts += 1,
            _ => {}
        }
        batch.push(record);
    }
    Ok(batch)
}

fn is_clean_up(record: &ImportRecord) -> bool {
    matches!(record.step, ImportStep::Clean)
}

struct Sender<'a> {
    cluster: &'a Cluster<'a>,
    plan: &'a mut Plan,
    /// The number of the last record that the cluster is known to have applied.
    applied: u64,
    /// The maximum number of records in the next batch.
    batch_records: usize,
}

impl Sender<'_> {
    /// Sends the first record, and makes sure that no concurrent run has begun the import with other settings.
    fn begin(&mut self, first: ImportRecord) -> Result<(), Failure> {
        block_on(self.send_records(vec![first]))??;
        if self.cluster.progress(self.plan.id)?.settings != self.plan.settings {
            return Err(Failure::new(Exit::Temporary, "another command has just begun this import: repeat this one"));
        }
        Ok(())
    }

    async fn send_batch(&mut self, batch: Vec<ImportRecord>) -> Result<(), Failure> {
        let [first, last] = [batch.first(), batch.last()].map(|record| record.expect("no batch is empty").number);
        let [from, to] = [first - 1, last].map(|number| self.plan.files.partition_point(|file| file.record <= number));
        let mut files = self.plan.files[from..to].to_vec();
        files.sort_unstable_by_key(|file| file.hash);
        files.dedup_by_key(|file| file.hash);
        self.upload_files(&files).await?;
        let began = Instant::now();
        self.send_records(batch).await?;
        let records = if began.elapsed() > BATCH_TIME_MAX { self.batch_records / 2 } else { self.batch_records * 2 };
        self.batch_records = records.clamp(BATCH_RECORDS_MIN, IMPORT_BATCH_RECORDS_MAX);
        self.confirm_files(&files).await
    }

    /// Sends records until all are applied. The cluster ignores those that it has.
    async fn send_records(&mut self, records: Vec<ImportRecord>) -> Result<(), Failure> {
        let last = records.last().map_or(0, |record| record.number);
        let mut request = OperatorRequest::Import(ImportBatch(records));
        let mut fruitless = 0;
        while self.applied < last {
            let applied = match self.cluster.write(&request).await? {
                Some(OperatorReply::Imported(applied)) => applied,
                Some(OperatorReply::Refused { code, .. }) if code == ErrCode::NameTaken.as_str() => self.applied,
                other => return Err(unfinished(other)),
            };
            fruitless = if applied > self.applied { 0 } else { fruitless + 1 };
            if fruitless == FRUITLESS_TRIES_MAX {
                let why = "the import has stopped, probably because someone has just taken a name that it needs";
                return Err(Failure::new(Exit::Temporary, format!("{why}: repeat the command, which names it")));
            }
            self.applied = applied;
            if let OperatorRequest::Import(ImportBatch(records)) = &mut request
                && applied < last
            {
                records.retain(|record| record.number > applied);
            }
        }
        Ok(())
    }

    async fn upload_files(&mut self, files: &[PlannedFile]) -> Result<(), Failure> {
        for some in files.chunks(UPLOADS_MAX) {
            let copies = some.iter().map(|file| self.plan.extract(file)).collect::<Result<Vec<_>, _>>()?;
            let uploads = some.iter().zip(&copies).map(|(file, copy)| self.cluster.upload(copy, file.hash, file.bytes));
            try_join_all(uploads).await?;
        }
        Ok(())
    }

    /// Waits until a majority has these files and their messages, and sends a file again if that fails.
    async fn confirm_files(&mut self, files: &[PlannedFile]) -> Result<(), Failure> {
        for some in files.chunks(UPLOADS_MAX) {
            let is_kept = async |file: &PlannedFile| {
                let reply = self.cluster.write_once(&OperatorRequest::KeepFile(file.hash, file.bytes)).await;
                matches!(reply, Ok(Some(OperatorReply::FileKept)))
            };
            let kept = join_all(some.iter().map(is_kept)).await;
            let lost: Vec<_> =
                some.iter().zip(kept).filter(|(_, is_kept)| !is_kept).map(|(file, _)| file.clone()).collect();
            self.upload_files(&lost).await?;
        }
        Ok(())
    }
}
