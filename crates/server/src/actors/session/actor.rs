//! The actor around [`SessionCore`]: carries its turns out. Its future [`Io`] moves the bytes.

use std::cell::Cell;
use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::{Actor, ActorContext, Addr, AsyncContext, Context, Handler};
use chat::requests::Ops;
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::fair_use::anonymous::AnonymousUse;
use plainsong_replica::replica::fair_use::hash_queue::HashHistory;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::SessionConfig;
use plainsong_replica::session::core::{SessionActions, SessionCore};
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::limits::window::MemoryBudget;
use plainsong_replica::session::messages::{SessionId, SessionUpdate, are_only_answers};
use tokio::io::{AsyncRead, AsyncWrite};

use super::io::Io;
use super::writer::{Outgoing, Writer};
use super::{SessionRecipients, turns};
use crate::actors::clients::connection_limits::{ConnectionLimit, ConnectionRefusal, Permit};
use crate::actors::clients::kernel::Kernel;
use crate::actors::messages::{JobEnded, SessionOpened, SessionUpdates};
use crate::actors::stopwatch::Stopwatch;

/// What the end of a connection costs its user. It is an estimate, because the socket is closed after the session's last turn. Without it,
/// thousands of connections that hang up together would all be handled before any other work.
const CLOSE_COST: Duration = Duration::from_micros(20);

/// The client at the other end of a connection, with its session id and its share of the connection limits.
#[derive(Debug)]
pub struct Peer {
    pub session: SessionId,
    pub address: IpAddr,
    /// Keeps the connection counted against the connection limits until it is dropped.
    pub permit: Option<Permit>,
    /// If the peer is a proxy in `web.proxies`, the connection limit for the client that its first line may name.
    pub proxy: Option<ConnectionLimit>,
}

pub struct Session {
    pub(super) core: SessionCore,
    pub(super) outgoing: Outgoing,
    /// Updates that the core has not processed yet. The output of earlier ones is offered to the kernel first.
    updates: std::vec::IntoIter<SessionUpdate>,
    backlog: Backlog,
    pub(super) links: SessionRecipients,
    pub(super) peer: Peer,
    /// For a gateway in front of this session: the user that pays for the gateway's time.
    gateway_user: Option<Rc<Cell<User>>>,
    pub(super) hashed: HashHistory,
    anonymous: AnonymousUse,
    /// Whether the Replicator has been told that this session is closed.
    closed: bool,
}

impl Session {
    /// Starts the session actor for a client connection, and the future that reads and writes its socket.
    pub(super) fn start_with<R, W>(
        peer: Peer,
        reader: R,
        writer: W,
        config: Arc<SessionConfig>,
        links: SessionRecipients,
        gateway_user: Option<Rc<Cell<User>>>,
    ) -> Addr<Self>
    where
        R: AsyncRead + Unpin + 'static,
        W: AsyncWrite + Kernel + Unpin + 'static,
    {
        Self::create(|ctx| {
            ctx.spawn(Io::new(reader, Writer::new(writer)));
            let outgoing = Outgoing::new(MemoryBudget::new(config.line_bytes));
            let mut core = SessionCore::new(config, Instant::now());
            if peer.proxy.is_some() {
                core.trust_proxy(peer.address);
            }
            Self {
                core,
                outgoing,
                updates: Vec::new().into_iter(),
                backlog: Backlog::default(),
                links,
                peer,
                gateway_user,
                hashed: HashHistory::default(),
                anonymous: AnonymousUse::default(),
                closed: false,
            }
        })
    }

    /// Gives the core the time, the progress of the output and one `input`, and carries out the resulting actions. The user is charged for
    /// the processor time of its requests, but not for that of pushes.
    pub(super) fn turn(&mut self, ctx: &mut Context<Self>, input: impl FnOnce(&mut SessionCore)) {
        self.paid_turn(ctx, false, input);
    }

    /// Passes bytes from the peer to the core. The user is charged for the time even if they contain no request.
    pub(super) fn on_input(&mut self, ctx: &mut Context<Self>, bytes: &[u8]) {
        self.paid_turn(ctx, true, |core| core.on_input(bytes));
    }

    fn paid_turn(&mut self, ctx: &mut Context<Self>, has_input: bool, input: impl FnOnce(&mut SessionCore)) {
        let mut stopwatch = Stopwatch::start(Instant::now());
        self.core.at(stopwatch.now());
        self.core.progress(self.outgoing.written(), self.outgoing.acknowledged());
        input(&mut self.core);
        self.carry_out(ctx);
        if let Some(user) = &self.gateway_user {
            user.set(self.user());
        }
        let ops = self.core.take_ops();
        if has_input || ops != Ops::default() {
            let time = stopwatch.lap(|| format!("a turn of a connection ({ops})"));
            turns::record_work(self.user(), time);
            if self.core.account().is_none() {
                turns::record_anonymous_work(&mut self.anonymous, time, stopwatch.now());
            }
        }
    }

    /// Returns when the connection may work again, if it has not logged in and must leave the processor to others.
    pub(super) fn paused_until(&self, now: Instant) -> Option<Instant> {
        self.anonymous.paused_until(now).filter(|_| self.core.account().is_none())
    }

    fn carry_out(&mut self, ctx: &mut Context<Self>) {
        loop {
            let SessionActions { output, requests, jobs, closed, over, client } = self.core.take_actions();
            self.outgoing.put(output);
            if !requests.is_empty() {
                self.links.replicator.do_send(Event::Submit(self.peer.session, requests));
            }
            if closed {
                self.notify_closed();
                self.outgoing.complete();
            }
            if over {
                ctx.stop();
            }
            if jobs.is_empty() && client.is_none() {
                break;
            }
            if let Some(client) = client {
                self.count_for(client, ctx);
            }
            for (slot, job) in jobs {
                self.start_job(slot, job, ctx);
            }
        }
    }

    /// Returns the user that is charged for this connection's processor time.
    pub(super) fn user(&self) -> User {
        let address = User::from(self.peer.address);
        self.core.account().map_or(address, |account| address.logged_in(account))
    }

    /// Returns whether updates are waiting for the core.
    pub(super) fn has_updates(&self) -> bool {
        !self.updates.as_slice().is_empty()
    }

    /// Returns whether updates are waiting, and all of them are answers to queries.
    pub(super) fn has_only_answers(&self) -> bool {
        are_only_answers(self.updates.as_slice())
    }

    /// Lets the core process some of the waiting updates, in one turn.
    pub(super) fn process_next_update(&mut self, ctx: &mut Context<Self>) {
        let mut updates = std::mem::take(&mut self.updates);
        self.turn(ctx, |core| core.on_some_updates(&mut updates));
        // An exhausted iterator still holds the memory of the whole batch.
        if !updates.as_slice().is_empty() {
            self.updates = updates;
        }
    }

    /// Assigns the connection to `client`, the address that a proxy has named or the proxy's own, and applies that address's limit.
    fn count_for(&mut self, client: IpAddr, ctx: &mut Context<Self>) {
        self.peer.address = client;
        self.notify_opened(ctx);
        let counted = self.peer.permit.as_mut().zip(self.peer.proxy);
        let verdict = counted.map_or(Ok(()), |(permit, limit)| permit.pass_to(client.into(), limit));
        self.core.admitted(verdict.map_err(ConnectionRefusal::text));
    }

    fn notify_opened(&self, ctx: &mut Context<Self>) {
        let to = ctx.address().recipient();
        let session = self.peer.session;
        let user = self.peer.address.into();
        self.links.opened.do_send(SessionOpened { session, to, user, backlog: self.backlog.clone() });
    }

    fn notify_closed(&mut self) {
        if !self.closed {
            self.closed = true;
            turns::record_work(self.user(), CLOSE_COST);
            self.links.replicator.do_send(Event::Closed(self.peer.session));
        }
    }

    /// Stops the session because its connection has failed, and nothing more can be read or written.
    pub(super) fn broken(&mut self, why: &io::Error, ctx: &mut Context<Self>) {
        log::debug!("session {}: the connection broke: {}", self.peer.session.0, why.kind());
        if !self.closed {
            self.turn(ctx, SessionCore::on_disconnected);
        }
        ctx.stop();
    }
}

impl Actor for Session {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.notify_opened(ctx);
        self.carry_out(ctx);
    }

    fn stopped(&mut self, _: &mut Self::Context) {
        self.notify_closed();
    }
}

impl Handler<SessionUpdates> for Session {
    type Result = ();

    fn handle(&mut self, SessionUpdates(mut updates): SessionUpdates, ctx: &mut Self::Context) {
        self.backlog.handled(updates.len());
        if self.has_only_answers() {
            updates.splice(..0, std::mem::take(&mut self.updates));
        } else if self.has_updates() {
            let earlier = std::mem::take(&mut self.updates);
            self.turn(ctx, |core| core.on_updates(earlier.collect()));
        }
        self.updates = updates.into_iter();
        // `Io` passes answers on when it is their user's turn.
        if !self.has_only_answers() {
            self.process_next_update(ctx);
        }
    }
}

impl Handler<JobEnded> for Session {
    type Result = ();

    fn handle(&mut self, JobEnded { slot, done }: JobEnded, ctx: &mut Self::Context) {
        self.hashed.add(&done);
        self.turn(ctx, |core| core.job_done(slot, done));
    }
}
