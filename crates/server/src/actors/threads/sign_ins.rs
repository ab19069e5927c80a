//! The thread that asks the provider of the company login.
//!
//! Anybody can send a code. So each request takes one of a few slots, and one that fails keeps it for a moment, which bounds what a
//! stranger can make this replica send to the provider.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use actix::Recipient;
use chat::Grant;
use plainsong_replica::replica::fair_use::user::ClientAddress;
use plainsong_replica::session::jobs::{JobResult, ProviderAnswer};
use plainsong_replica::session::messages::Slot;
use tokio::sync::mpsc::UnboundedSender;

use super::worker::start_tasks;
use crate::actors::messages::JobEnded;
use crate::company_login::{Provider, ProviderError};

const SLOTS: usize = 32;
const SLOTS_PER_ADDRESS: usize = 5;
const FAILURE_PAUSE: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// A session's question. Each session has at most one at a time.
pub struct SignInJob {
    pub slot: Slot,
    pub origin: ClientAddress,
    pub grant: Option<Box<Grant>>,
    pub to: Recipient<JobEnded>,
}

struct SignIns {
    provider: Provider,
    /// Who has each of the slots that are taken.
    in_progress: RefCell<Vec<ClientAddress>>,
    warned: Cell<Option<Instant>>,
}

/// Starts the thread, and returns its queue.
pub fn start(provider: Provider) -> io::Result<UnboundedSender<SignInJob>> {
    let shared = || SignIns { provider, in_progress: RefCell::default(), warned: Cell::default() };
    start_tasks("sign-ins", shared, async |sign_ins: Rc<SignIns>, job| sign_ins.run(job).await)
}

impl SignIns {
    async fn run(&self, SignInJob { slot, origin, grant, to }: SignInJob) {
        let of_address = self.in_progress.borrow().iter().filter(|other| **other == origin).count();
        if of_address >= SLOTS_PER_ADDRESS || self.in_progress.borrow().len() >= SLOTS {
            return to.do_send(JobEnded { slot, done: JobResult::Busy });
        }
        self.in_progress.borrow_mut().push(origin);
        let result = match grant {
            Some(grant) => self.provider.identify(&grant).await.map(ProviderAnswer::Identity),
            None => self.provider.page().await.map(ProviderAnswer::Page),
        };
        let has_failed = result.is_err();
        to.do_send(JobEnded { slot, done: JobResult::Provider(result.unwrap_or_else(|error| self.report(&error))) });
        if has_failed {
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
        let mut in_progress = self.in_progress.borrow_mut();
        let at = in_progress.iter().position(|other| *other == origin).expect("it has taken a slot");
        in_progress.swap_remove(at);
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
