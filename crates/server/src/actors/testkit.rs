//! Shared code of the actors' tests.

use std::sync::Arc;

use actix::{Actor, ArbiterHandle, Context, Handler, Recipient};
use plainsong_testkit::wire::hello;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::directory::{MemberDirectory, Shared};
use super::envelope::{ActorSender, Envelope};
use super::links::Identity;
use super::messages::JobEnded;
use crate::actors::links::peer_stream::PeerAccess;
use crate::config::Config;

/// Passes on all messages of one type.
struct Listener<M>(UnboundedSender<M>);

impl<M: 'static> Actor for Listener<M> {
    type Context = Context<Self>;
}

impl<M: 'static> Handler<Envelope<M>> for Listener<M> {
    type Result = ();

    fn handle(&mut self, Envelope(message): Envelope<M>, _: &mut Self::Context) {
        // The test may have ended.
        let _ = self.0.send(message);
    }
}

pub fn listener<M: Send + 'static>(arbiter: &ArbiterHandle) -> (ActorSender<M>, UnboundedReceiver<M>) {
    let (told, heard) = unbounded_channel();
    (ActorSender::to(&Listener::start_in_arbiter(arbiter, |_| Listener(told))), heard)
}

impl Handler<JobEnded> for Listener<JobEnded> {
    type Result = ();

    fn handle(&mut self, job: JobEnded, ctx: &mut Self::Context) {
        self.handle(Envelope(job), ctx);
    }
}

/// Like [`listener`], starts a test actor that forwards what it receives to a channel: here the results of hashing and search jobs.
pub fn job_listener(arbiter: &ArbiterHandle) -> (Recipient<JobEnded>, UnboundedReceiver<JobEnded>) {
    let (told, heard) = unbounded_channel();
    (Listener::start_in_arbiter(arbiter, |_| Listener(told)).recipient(), heard)
}

/// Creates, for a test, the handshake identity of replica `id` in a cluster with this config and secret.
pub fn identity(id: u16, config: &Config, secret: &str, directory: MemberDirectory) -> Identity {
    let shared = Arc::new(Shared::new(hello(id, id).who));
    shared.directory.send_replace(directory);
    Identity { access: PeerAccess::new(config, secret), shared, lineage: Default::default() }
}
