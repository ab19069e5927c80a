//! The thread that converts long HTTP bodies into message texts. A megabyte of alerts takes tens of milliseconds, for which all clients
//! would otherwise wait. Users share the thread by the time that their bodies take.

use std::io;
use std::sync::mpsc::{Receiver, Sender};
use std::sync::{Arc, Weak};

use plainsong_replica::replica::fair_use::fair_queue::{FairQueue, micros};
use plainsong_replica::replica::fair_use::user::User;
use tokio::sync::oneshot;

use super::worker::{Worker, lower_priority};
use crate::actors::stopwatch::cpu_time;

/// The thread's niceness. Its priority is below serving clients and searching, but above password hashing, for which an alert must not
/// wait.
const NICENESS: i32 = 10;

type BodyJob = Box<dyn FnOnce() + Send>;

/// A handle to the thread that converts long HTTP request bodies into message texts. The thread ends when this is dropped.
pub struct BodyThread(Sender<(User, BodyJob)>);

impl BodyThread {
    pub fn start() -> io::Result<Self> {
        Worker::start("bodies", |queue| run(&queue)).map(|worker| Self(worker.jobs))
    }

    /// Runs `read` on an HTTP body in the background thread, and returns its result. If the future and all other owners of the body are
    /// dropped before then, the body is freed unread.
    pub async fn read<T: Send + 'static>(
        &self,
        user: User,
        body: Arc<Vec<u8>>,
        read: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> T {
        let (answer, answered) = oneshot::channel();
        let lent: Weak<Vec<u8>> = Arc::downgrade(&body);
        let job = move || {
            if let Some(body) = lent.upgrade() {
                // The request may have ended meanwhile.
                let _ = answer.send(read(&body));
            }
        };
        self.0.send((user, Box::new(job))).expect("the thread lives as long as its queue");
        answered.await.expect("the body is still here")
    }
}

fn run(queue: &Receiver<(User, BodyJob)>) {
    lower_priority(NICENESS, "long HTTP bodies");
    let mut jobs = FairQueue::default();
    while let Ok((user, job)) = queue.recv() {
        jobs.push(user, 1, job);
        while let Some((user, job)) = jobs.pop() {
            let begun = cpu_time();
            job();
            jobs.charge(user, micros(cpu_time() - begun));
            for (user, job) in queue.try_iter() {
                jobs.push(user, 1, job);
            }
        }
    }
}
