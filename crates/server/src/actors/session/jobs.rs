//! Carries out the background jobs of a [`Session`]: it passes slow ones to their threads, and does quick ones at once.

use actix::{AsyncContext, Context};
use plainsong_replica::replica::fair_use::hash_queue::{HashPurpose, HashRequest};
use plainsong_replica::session::jobs::{Job, JobResult};
use plainsong_replica::session::messages::Slot;

use super::actor::Session;
use crate::actors::links::random_bits;
use crate::actors::push::keys;
use crate::actors::threads::hasher::{HashJob, Work};
use crate::actors::threads::sign_ins::SignInJob;

impl Session {
    pub(super) fn start_job(&mut self, slot: Slot, job: Job, ctx: &mut Context<Self>) {
        match job {
            Job::Search(search) => self.links.matcher.queue(self.user(), slot, search, ctx.address().recipient()),
            Job::AskProvider(grant) => {
                let request = self.queued_request(HashPurpose::SignIn);
                let job = SignInJob { slot, request, grant, to: ctx.address().recipient() };
                let queue =
                    self.links.sign_ins.as_ref().expect("only a cluster with a company login has redirect URIs");
                queue.send(job).expect("a panic aborts the process");
            }
            Job::GenerateTicket => self.core.job_done(slot, JobResult::TicketGenerated(random_bits())),
            Job::ValidatePushKey(device) => {
                self.core.job_done(slot, if keys::is_point(&device) { JobResult::Right } else { JobResult::Wrong });
            }
            Job::GeneratePushKey => self.core.job_done(slot, JobResult::PushKey(keys::generate_key())),
            Job::Hash { account, password } => {
                let purpose = account.map_or(HashPurpose::Create, HashPurpose::Change);
                self.queue_hash(slot, purpose, Work::Hash(password), ctx);
            }
            Job::Check { account, given, stored } => {
                self.queue_hash(slot, HashPurpose::Login(account), Work::Verify(given, stored), ctx);
            }
        }
    }

    fn queue_hash(&self, slot: Slot, purpose: HashPurpose, work: Work, ctx: &Context<Self>) {
        let request = self.queued_request(purpose);
        self.links.hasher.do_send(HashJob { slot, request, work, to: ctx.address().recipient() });
    }

    fn queued_request(&self, purpose: HashPurpose) -> HashRequest {
        HashRequest { origin: self.peer.address.into(), purpose, connection: self.peer.session.0, before: self.hashed }
    }
}
