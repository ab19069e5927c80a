//! Sends the records of an import to the cluster in batches, with their files.
//!
//! A file is on a majority before its message is sent. Once the message is applied, the majority confirms the file again, because a replica
//! deletes one that has had no message for a minute.

use std::iter::Peekable;

use chat::{ImportRecord, ImportStep};
use futures_util::future::{join_all, try_join_all};
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Exit, Failure, block_on};
use plainsong_migration::import::{Destination as _, Inventory, Plan, PlannedFile, Records};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;

use super::cluster::Cluster;
use super::passwords::Passwords;
use super::pipeline::Pipeline;

/// A batch ends with the record that brings its texts to this size.
const BATCH_TEXT_BYTES: usize = 256 << 10;
/// The most files whose messages are sent and that are not confirmed yet. A run that continues an import confirms this many again.
const UNCONFIRMED_FILES_MAX: usize = 32;
/// A batch ends with this many files, or with the one that brings them to `BATCH_FILE_BYTES`.
const BATCH_FILES_MAX: usize = UNCONFIRMED_FILES_MAX / 2;
const BATCH_FILE_BYTES: u64 = 32 << 20;
/// A batch has at most this many accounts, because each may need a password hash.
const BATCH_ACCOUNTS_MAX: usize = 50;
/// How many files are sent at the same time. A member serves eight operators at once.
const UPLOADS_MAX: usize = 4;

/// Sends the import's remaining records to the cluster. `inventory` is the one for which the plan was made.
pub(super) fn send(
    cluster: &Cluster,
    plan: &mut Plan,
    inventory: &Inventory,
    passwords: &Passwords,
) -> Result<(), Failure> {
    let applied = plan.progress.applied;
    let mut records = plan.records_after(applied).peekable();
    let progress = ProgressLine::of("importing", plan.record_count(), "records").starting_at(applied);
    let mut sender = Sender { cluster, plan, pipeline: Pipeline::new(cluster, applied), finished: applied, progress };
    if applied == 0 {
        sender.begin(records.next().expect("an import has a first record")?)?;
    }
    // This follows the first record, so that of two commands that begin together, at least one notices the other.
    if !inventory.is_current(cluster, sender.plan.id)? {
        return Err(Failure::new(Exit::Temporary, "another import is running: repeat this command when it has ended"));
    }
    block_on(async {
        // An earlier run may have ended before it confirmed the files of its last batches.
        let stored = sender.files_between(0, applied);
        let unconfirmed = stored[stored.len().saturating_sub(UNCONFIRMED_FILES_MAX)..].to_vec();
        sender.confirm_files(&unconfirmed).await?;
        while records.peek().is_some() {
            let mut batch = next_batch(&mut records, sender.pipeline.batch_rows())?;
            for record in &mut batch {
                if let ImportStep::Account { name, password, .. } = &mut record.step {
                    *password = passwords.hash_for(name)?;
                }
            }
            sender.send_batch(batch).await?;
        }
        while !sender.pipeline.is_empty() {
            sender.finish_oldest().await?;
        }
        Ok(())
    })?
}

/// Takes the next batch. The clean-up begins a new one, so an import is never finished before its last files are confirmed.
fn next_batch(records: &mut Peekable<Records>, rows_max: u32) -> Result<Vec<ImportRecord>, Failure> {
    let mut batch = Vec::new();
    let mut rows = 0;
    let mut text_bytes = 0;
    let mut files = 0;
    let mut file_bytes = 0;
    let mut accounts = 0;
    while rows < rows_max
        && text_bytes < BATCH_TEXT_BYTES
        && files < BATCH_FILES_MAX
        && file_bytes < BATCH_FILE_BYTES
        && accounts < BATCH_ACCOUNTS_MAX
        && let Some(record) = records.next_if(|next| files == 0 || !next.as_ref().is_ok_and(is_clean_up))
    {
        let record = record?;
        rows += record.step.rows();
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

fn distinct(files: &[PlannedFile]) -> Vec<PlannedFile> {
    let mut files = files.to_vec();
    files.sort_unstable_by_key(|file| file.hash);
    files.dedup_by_key(|file| file.hash);
    files
}

struct Sender<'a> {
    cluster: &'a Cluster,
    plan: &'a mut Plan,
    pipeline: Pipeline<'a>,
    /// The number of the last record up to which all are applied, and all files confirmed.
    finished: u64,
    progress: ProgressLine,
}

impl Sender<'_> {
    /// Sends the first record, and makes sure that no concurrent run has begun the import with other settings.
    fn begin(&mut self, first: ImportRecord) -> Result<(), Failure> {
        block_on(self.pipeline.send_until_applied(&[first]))??;
        if self.cluster.progress(self.plan.id)?.settings != self.plan.settings {
            return Err(Failure::new(Exit::Temporary, "another command has just begun this import: repeat this one"));
        }
        Ok(())
    }

    async fn send_batch(&mut self, batch: Vec<ImportRecord>) -> Result<(), Failure> {
        let [first, last] = [batch.first(), batch.last()].map(|record| record.expect("no batch is empty").number);
        let unconfirmed_max = if batch.iter().any(is_clean_up) { 0 } else { UNCONFIRMED_FILES_MAX };
        while self.pipeline.is_full() || self.files_between(self.finished, last).len() > unconfirmed_max {
            self.finish_oldest().await?;
        }
        self.upload_files(&distinct(self.files_between(first - 1, last))).await?;
        self.pipeline.send(batch).await;
        Ok(())
    }

    async fn finish_oldest(&mut self) -> Result<(), Failure> {
        let last = self.pipeline.finish_oldest().await?;
        self.confirm_files(&distinct(self.files_between(self.finished, last))).await?;
        self.finished = last;
        self.progress.at(last);
        Ok(())
    }

    /// Returns the files of the records that follow the number `after`, up to `last`.
    fn files_between(&self, after: u64, last: u64) -> &[PlannedFile] {
        let [from, to] = [after, last].map(|number| self.plan.files.partition_point(|file| file.record <= number));
        &self.plan.files[from..to]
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
