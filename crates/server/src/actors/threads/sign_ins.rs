//! The thread that asks the provider of the company login.
//!
//! Anybody can send a code. So requests wait in the fair queue that password checks have, only a few run at a time, and one that fails
//! keeps its place for a moment. That bounds what strangers can make this replica send to the provider.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use actix::Recipient;
use chat::Grant;
use plainsong_replica::replica::fair_use::hash_queue::{HashQueue, HashRequest};
use plainsong_replica::session::jobs::{JobResult, ProviderAnswer};
use plainsong_replica::session::messages::Slot;
use tokio::sync::mpsc::UnboundedSender;

use super::worker::start_tasks;
use crate::actors::messages::JobEnded;
use crate::company_login::{Provider, ProviderError};

const RUNNING_MAX: usize = 32;
const FAILURE_PAUSE: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// A session's question. Each session has at most one at a time.
pub struct SignInJob {
    pub slot: Slot,
    pub request: HashRequest,
    pub grant: Option<Box<Grant>>,
    pub to: Recipient<JobEnded>,
}

impl SignInJob {
    fn answer(&self, done: JobResult) {
        self.to.do_send(JobEnded { slot: self.slot, done });
    }
}

struct SignIns {
    provider: Provider,
    queue: RefCell<HashQueue<SignInJob>>,
    /// The number of tasks that take jobs from the queue.
    running: Cell<usize>,
    warned: Cell<Option<Instant>>,
}

/// Starts the thread, and returns its queue.
pub fn start(provider: Provider) -> io::Result<UnboundedSender<SignInJob>> {
    let shared = || {
        let queue = HashQueue::new(|job: &SignInJob| job.to.connected()).into();
        SignIns { provider, queue, running: Cell::default(), warned: Cell::default() }
    };
    start_tasks("sign-ins", shared, async |sign_ins: Rc<SignIns>, job| sign_ins.enqueue(job).await)
}

impl SignIns {
    /// Queues a job, and works on the queue unless enough other tasks do.
    async fn enqueue(&self, job: SignInJob) {
        if job.grant.is_none()
            && let Some(page) = self.provider.known_page()
        {
            return job.answer(JobResult::Provider(ProviderAnswer::Page(page)));
        }
        if let Some(given_up) = self.queue.borrow_mut().push(job.request, job, Instant::now()) {
            given_up.answer(JobResult::Busy);
        }
        if self.running.get() < RUNNING_MAX {
            self.running.update(|running| running + 1);
            while let Some(job) = self.next() {
                self.run(job).await;
            }
            self.running.update(|running| running - 1);
        }
    }

    fn next(&self) -> Option<SignInJob> {
        let (mut queue, now) = (self.queue.borrow_mut(), Instant::now());
        for (refusal, job) in queue.tick(now) {
            job.answer(refusal);
        }
        queue.next(now).map(|(_, job)| job)
    }

    async fn run(&self, job: SignInJob) {
        let result = match &job.grant {
            Some(grant) => self.provider.identify(grant).await.map(ProviderAnswer::Identity),
            None => self.provider.page().await.map(ProviderAnswer::Page),
        };
        let has_failed = result.is_err();
        self.queue.borrow_mut().end(job.request, job.grant.is_some().then_some(!has_failed), Instant::now());
        job.answer(JobResult::Provider(result.unwrap_or_else(|error| self.report(&error))));
        if has_failed {
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
    }

    fn report(&self, error: &ProviderError) -> ProviderAnswer {
        if self.warned.get().is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            self.warned.set(Some(Instant::now()));
            log::warn!("a company login has failed: {error}");
        }
        match error {
            ProviderError::Unavailable(_) => ProviderAnswer::Unavailable,
            ProviderError::Refused(_) | ProviderError::Invalid(_) => ProviderAnswer::Refused(error.to_string()),
        }
    }
}
