//! Keeps several batches of an import on their way, so that the cluster applies one while the next ones are read and sent.
//!
//! Speed is all that depends on the stream. The cluster applies a record only directly after the previous one, and ignores a repeat. So
//! after any trouble, the batches that are not known to be applied are sent again, in small pieces and to any member.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chat::{ErrCode, ImportRecord};
use plainsong_command::{Exit, Failure};
use plainsong_replica::wire::limits::IMPORT_BATCH_RECORDS_MAX;
use plainsong_replica::wire::operator::{ImportBatch, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::operator::{ImportStream, OperatorAnswer};

use super::cluster::{Cluster, unfinished};

/// The number of batches on their way. The member holds two, and the others cover the round trip to it.
const IN_FLIGHT_MAX: usize = 4;
/// The rows of the first batch, and the fewest to which slow batches are reduced. A batch is measured in [rows](chat::ImportStep::rows),
/// because a member may admit 25 messages for each membership.
const BATCH_ROWS_MIN: u32 = 128;
/// No record has fewer than two rows.
const BATCH_ROWS_MAX: u32 = 2 * IMPORT_BATCH_RECORDS_MAX as u32;
/// A batch that takes longer is followed by smaller ones, so that the two at a member stay within its request timeout.
const BATCH_TIME_MAX: Duration = Duration::from_secs(1);
/// How often a batch is sent while the cluster answers but applies none of it.
const FRUITLESS_TRIES_MAX: u32 = 5;

pub(super) struct Pipeline<'a> {
    cluster: &'a Cluster,
    /// It has carried every batch in flight that is not known to be applied.
    stream: Option<ImportStream>,
    in_flight: VecDeque<SentBatch>,
    /// The number of the last record that the cluster is known to have applied.
    applied: u64,
    batch_rows: u32,
}

struct SentBatch {
    records: Vec<ImportRecord>,
    awaits_answer: bool,
    /// How long it took to send.
    took: Duration,
}

impl<'a> Pipeline<'a> {
    /// Creates the pipeline for the records after the number `applied`.
    pub fn new(cluster: &'a Cluster, applied: u64) -> Self {
        Self { cluster, stream: None, in_flight: VecDeque::new(), applied, batch_rows: BATCH_ROWS_MIN }
    }

    /// Returns the number of rows with which the next batch ends.
    pub fn batch_rows(&self) -> u32 {
        self.batch_rows
    }

    /// Returns whether [`Pipeline::finish_oldest`] must be called before the next batch is sent.
    pub fn is_full(&self) -> bool {
        self.in_flight.len() >= if self.stream.is_some() { IN_FLIGHT_MAX } else { 1 }
    }

    pub fn is_empty(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Puts the next batch on its way. If that fails, [`Pipeline::finish_oldest`] sends it.
    pub async fn send(&mut self, records: Vec<ImportRecord>) {
        let last = last_number(&records);
        let request = OperatorRequest::Import(ImportBatch(records.clone()));
        let began = Instant::now();
        let mut awaits_answer = false;
        if let Some(stream) = &mut self.stream {
            awaits_answer = stream.send(&request).await.is_ok();
            if !awaits_answer {
                self.abandon_stream();
            }
        } else if let Some((answer, stream)) = self.cluster.open_stream(&request).await
            && self.note_answer(&answer, last)
        {
            self.stream = stream;
        }
        self.in_flight.push_back(SentBatch { records, awaits_answer, took: began.elapsed() });
    }

    /// Waits until the oldest batch is applied, and returns the number of its last record.
    pub async fn finish_oldest(&mut self) -> Result<u64, Failure> {
        let SentBatch { records, awaits_answer, took } = self.in_flight.pop_front().expect("a batch is in flight");
        let last = last_number(&records);
        let began = Instant::now();
        if awaits_answer && let Some(stream) = &mut self.stream {
            if stream.receive().await.is_ok_and(|answer| self.note_answer(&answer, last)) {
                self.adjust_batch_size(records.iter().map(|record| record.step.rows()).sum(), took + began.elapsed());
            } else {
                self.abandon_stream();
            }
        }
        self.send_until_applied(&records).await?;
        Ok(last)
    }

    /// Starts again with small batches, because the cause may be that the cluster was too slow for the large ones.
    fn abandon_stream(&mut self) {
        self.stream = None;
        self.batch_rows = BATCH_ROWS_MIN;
    }

    /// Adjusts the size of the next batches, after one with this many rows has taken this long.
    fn adjust_batch_size(&mut self, rows: u32, took: Duration) {
        if took > BATCH_TIME_MAX {
            self.batch_rows = self.batch_rows.min(rows / 2).max(BATCH_ROWS_MIN);
        } else if took < BATCH_TIME_MAX / 2 {
            self.batch_rows = self.batch_rows.max(rows * 2).min(BATCH_ROWS_MAX);
        }
    }

    /// Notes how far the import has come. Returns whether the record `last` is applied.
    fn note_answer(&mut self, answer: &OperatorAnswer, last: u64) -> bool {
        if let Some(OperatorReply::Imported(applied)) = answer.reply {
            self.applied = self.applied.max(applied);
        }
        self.applied >= last
    }

    /// Sends those of the records that the cluster lacks, and waits for each answer.
    pub async fn send_until_applied(&mut self, records: &[ImportRecord]) -> Result<(), Failure> {
        let mut fruitless = 0;
        while self.applied < last_number(records) {
            let mut piece = Vec::new();
            let mut rows = 0;
            let mut lacking = records.iter().filter(|record| record.number > self.applied);
            while rows < self.batch_rows
                && let Some(record) = lacking.next()
            {
                rows += record.step.rows();
                piece.push(record.clone());
            }
            let request = OperatorRequest::Import(ImportBatch(piece));
            let began = Instant::now();
            let applied = match self.cluster.write(&request).await? {
                Some(OperatorReply::Imported(applied)) => applied,
                Some(OperatorReply::Refused { code, .. }) if code == ErrCode::NameTaken.as_str() => self.applied,
                other => return Err(unfinished(other)),
            };
            // Half of the time counts, because this batch was alone at its member.
            self.adjust_batch_size(rows, began.elapsed() / 2);
            fruitless = if applied > self.applied { 0 } else { fruitless + 1 };
            if fruitless == FRUITLESS_TRIES_MAX {
                let why = "the import has stopped, probably because someone has just taken a name that it needs";
                return Err(Failure::new(Exit::Temporary, format!("{why}: repeat the command, which names it")));
            }
            self.applied = self.applied.max(applied);
        }
        Ok(())
    }
}

fn last_number(records: &[ImportRecord]) -> u64 {
    records.last().expect("no batch is empty").number
}
