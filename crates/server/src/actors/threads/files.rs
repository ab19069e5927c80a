//! The threads that read and write the files attached to messages. There are two, [`reader`] and [`writer`], so that no read waits for an
//! fsync.

mod reader;
mod writer;

use std::io;
use std::path::Path;
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;

use bytes::Bytes;
use chat::{FileHash, FileKind};
use plainsong_replica::replica::events::{Event, FileJob};
use plainsong_replica::wire::limits::CHUNK_BYTES_MAX;
use plainsong_storage::{FileStore, PartialFile, StorageError};
use tokio::sync::oneshot;

use self::reader::FileReader;
use self::writer::FileWriter;
use super::worker::Worker;
use crate::actors::envelope::ActorSender;
use crate::http::preview::FileLayout;

/// The size of the chunks in which an attached file is read for a client or a replica. It is small because log entries
/// queue behind a chunk between replicas, and because an upload may take only 1 MiB of memory in all, while every other
/// replica fetches chunks of it.
pub const PART_BYTES: usize = 48 << 10;
const _: () = assert!(PART_BYTES <= CHUNK_BYTES_MAX);

/// Work for the thread that owns a `T`.
type FileTask<T> = Box<dyn FnOnce(&mut T) + Send>;

/// A handle to the threads that write and read attached files. The threads end when all handles are dropped.
#[derive(Clone)]
pub struct FileThreads {
    writes: Sender<FileTask<FileWriter>>,
    reads: Sender<FileTask<FileReader>>,
}

impl FileThreads {
    /// Starts the two threads that write and read attached files. `data` is the data directory.
    pub fn start(data: &Path, to: ActorSender<Event>) -> io::Result<(Self, [JoinHandle<()>; 2])> {
        let writer = FileWriter::new(FileStore::of(data), to.clone());
        let reader = FileReader::new(FileStore::of(data), to);
        let writes = Worker::start("file-writer", move |queue| writer.run(&queue))?;
        let reads = Worker::start("file-reader", move |queue| reader.run(&queue))?;
        Ok((Self { writes: writes.jobs, reads: reads.jobs }, [writes.thread, reads.thread]))
    }

    /// Queues a job that writes, removes or reads an attached file, on the writing or the reading thread.
    pub fn begin(&self, job: FileJob) {
        match job {
            FileJob::Write { hash, whole, offset, bytes } => {
                submit(&self.writes, move |writer| writer.write(hash, whole, offset, &bytes));
            }
            FileJob::Remove(hash) => submit(&self.writes, move |writer| writer.remove(hash)),
            FileJob::Read { to, hash, offset } => submit(&self.reads, move |reader| reader.read_for(to, hash, offset)),
        }
    }

    /// Starts storing a file that a client uploads.
    pub async fn receive(&self) -> Result<PartialFile, StorageError> {
        ask(&self.writes, |writer| writer.store.begin()).await
    }

    /// Appends bytes to an upload. Returns the file and the buffer once the bytes are written, so that nothing queues up.
    pub async fn add(&self, mut part: PartialFile, bytes: Vec<u8>) -> Result<(PartialFile, Vec<u8>), StorageError> {
        ask(&self.writes, move |_| part.add(&bytes).map(|()| (part, bytes))).await
    }

    /// Completes an upload, and returns its hash, length and type once it is on stable storage and the replica has been told.
    pub async fn finish(&self, part: PartialFile) -> Result<(FileHash, u64, FileKind), StorageError> {
        ask(&self.writes, |writer| writer.finish(part)).await
    }

    /// Finds out which bytes of an attached file may be handed out. Returns `None` if the file is missing or damaged.
    pub async fn layout(&self, hash: FileHash) -> Result<Option<FileLayout>, StorageError> {
        ask(&self.reads, move |reader| reader.layout(hash)).await
    }

    /// Reads one chunk of an attached file, starting at `offset`. The result is empty if the file is missing or
    /// damaged, or ends before `offset`.
    pub async fn show(&self, hash: FileHash, offset: u64) -> Result<Bytes, StorageError> {
        ask(&self.reads, move |reader| reader.read(hash, offset)).await
    }
}

fn submit<T>(queue: &Sender<FileTask<T>>, task: impl FnOnce(&mut T) + Send + 'static) {
    // A thread lives as long as its queue.
    let _ = queue.send(Box::new(task));
}

async fn ask<T, Answer: Send + 'static>(
    queue: &Sender<FileTask<T>>,
    task: impl FnOnce(&mut T) -> Result<Answer, StorageError> + Send + 'static,
) -> Result<Answer, StorageError> {
    let (answer, answered) = oneshot::channel();
    // The request may have ended.
    submit(queue, move |owned| drop(answer.send(task(owned))));
    answered.await.unwrap_or(Err(StorageError::Stopping))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use actix::Arbiter;
    use plainsong_replica::replica::events::FileEvent;

    use super::*;
    use crate::actors::testkit::listener;

    #[actix_macros::test]
    async fn a_file_is_checked_once_for_many_readers_and_again_when_it_has_changed() {
        let dir = tempfile::tempdir().expect("a folder");
        let (to, _heard) = listener(&Arbiter::current());
        let (files, _) = FileThreads::start(dir.path(), to).expect("they start");
        let part = files.receive().await.expect("there is space");
        let (part, _) = files.add(part, vec![7; 8 << 20]).await.expect("there is space");
        let (hash, ..) = files.finish(part).await.expect("there is space");
        let begun = Instant::now();
        assert_eq!(files.show(hash, 0).await.expect("it reads").len(), PART_BYTES);
        let first = begun.elapsed();
        let begun = Instant::now();
        for _ in 0..20 {
            assert_eq!(files.show(hash, 0).await.expect("it reads").len(), PART_BYTES);
        }
        assert!(begun.elapsed() < 10 * first, "{:?} after {first:?}", begun.elapsed());
        assert!(files.layout(hash).await.expect("it reads").is_some());
        std::fs::write(FileStore::of(dir.path()).path(hash), vec![8; 8 << 20]).expect("it is written");
        assert_eq!(files.layout(hash).await.expect("it reads"), None);
        assert!(files.show(hash, 0).await.expect("it reads").is_empty(), "damage is never shown");
    }

    /// Another replica's first part of a file arrives after a client has uploaded the whole file. No further part would be fetched.
    #[actix_macros::test]
    async fn a_file_that_a_client_has_uploaded_is_not_fetched_again_from_a_replica() {
        let dir = tempfile::tempdir().expect("a folder");
        let (to, mut heard) = listener(&Arbiter::current());
        let (files, _) = FileThreads::start(dir.path(), to).expect("they start");
        let bytes = vec![7; 2_000];
        let part = files.receive().await.expect("there is space");
        let (part, _) = files.add(part, bytes.clone()).await.expect("there is space");
        let (hash, whole, _) = files.finish(part).await.expect("there is space");
        files.begin(FileJob::Write { hash, whole, offset: 0, bytes: Bytes::from(bytes).slice(..1_000) });
        assert!(matches!(heard.recv().await, Some(Event::File(FileEvent::Listed(none))) if none.is_empty()));
        for _ in 0..2 {
            let update = heard.recv().await;
            assert!(
                matches!(update, Some(Event::File(FileEvent::Stored(stored, 2_000))) if stored == hash),
                "{update:?}"
            );
        }
    }
}
