//! Threads with a job queue. Those for disks run one job at a time, and those for programs and other hosts run many concurrently.

use std::io;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{Builder, JoinHandle};
use std::time::Instant;

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::{LocalSet, spawn_local};

/// The Unix nice value of the lowest scheduling priority.
pub const LOWEST: i32 = 19;

/// A thread with a job queue. The thread ends when all senders are dropped and the queue is empty.
pub struct Worker<Job> {
    pub jobs: Sender<Job>,
    pub thread: JoinHandle<()>,
}

impl<Job: Send + 'static> Worker<Job> {
    pub fn start(name: &str, work: impl FnOnce(Receiver<Job>) + Send + 'static) -> io::Result<Self> {
        let (jobs, queue) = channel();
        let thread = Builder::new().name(name.to_owned()).spawn(move || work(queue))?;
        Ok(Self { jobs, thread })
    }
}

/// Waits for the next job, at most until the deadline.
pub fn next_job<Job>(queue: &Receiver<Job>, deadline: Option<Instant>) -> Result<Job, RecvTimeoutError> {
    match deadline {
        Some(at) => queue.recv_timeout(at.saturating_duration_since(Instant::now())),
        None => Ok(queue.recv()?),
    }
}

/// Adds to the niceness of the calling thread. `work` names what it does, for a warning.
pub fn lower_priority(niceness: i32, work: &str) {
    if let Err(error) = plainsong_platform::threads::lower_priority(niceness) {
        log::warn!("a thread cannot get a low priority, so {work} will delay clients: {error}");
    }
}

/// Starts a thread that spawns an async task for each job, and returns its queue. The tasks share the value that `shared` creates on that
/// thread, and end when the queue is dropped.
pub fn start_tasks<Job: Send + 'static, Shared: 'static>(
    name: &str,
    shared: impl FnOnce() -> Shared + Send + 'static,
    task: impl AsyncFnOnce(Rc<Shared>, Job) + Copy + Send + 'static,
) -> io::Result<UnboundedSender<Job>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (jobs, mut queue) = unbounded_channel();
    let work = async move || {
        let shared = Rc::new(shared());
        while let Some(job) = queue.recv().await {
            spawn_local(task(Rc::clone(&shared), job));
        }
    };
    Builder::new().name(name.to_owned()).spawn(move || LocalSet::new().block_on(&runtime, work()))?;
    Ok(jobs)
}
