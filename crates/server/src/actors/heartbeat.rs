//! The actor around [`Liveness`], which detects which replicas are alive. It owns the heartbeat links, runs probes and drives the timers.
//! The heartbeats themselves come from the Replicator. A tokio socket delivers its events to the thread that accepted it, so this thread
//! takes over each heartbeat link after it was accepted.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, WrapFuture};
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::cluster::liveness::{Liveness, LivenessAction};
use plainsong_replica::replica::events::{Event, ToElection, ToHeartbeat};

use super::links::Identity;
use super::messages::AttachLink;
use super::timer::Timer;
use crate::actors::envelope::{ActorSender, Envelope};
use crate::actors::links::open_link::{LinkMessage, OpenLink};

pub struct Heartbeat {
    liveness: Liveness,
    interval: Duration,
    identity: Identity,
    replicator: ActorSender<Event>,
    election: ActorSender<ToElection>,
    links: BTreeMap<ReplicaId, OpenLink>,
    timer: Timer,
    ping_timer: Timer,
}

impl Heartbeat {
    /// Creates the actor that detects which replicas are alive. `interval` is the time between two heartbeats of the leader.
    pub fn new(
        liveness: Liveness,
        interval: Duration,
        identity: Identity,
        replicator: ActorSender<Event>,
        election: ActorSender<ToElection>,
    ) -> Self {
        Self {
            liveness,
            interval,
            identity,
            replicator,
            election,
            links: BTreeMap::new(),
            timer: Timer::default(),
            ping_timer: Timer::default(),
        }
    }

    fn carry_out(&mut self, ctx: &mut Context<Self>) {
        for finding in self.liveness.take_actions() {
            match finding {
                LivenessAction::Replica(event) => self.replicator.do_send(event),
                LivenessAction::Election(message) => self.election.do_send(message),
                LivenessAction::Send(id, lines) => {
                    if let Some(link) = self.links.get(&id) {
                        link.outbox.put(&lines);
                    }
                }
                LivenessAction::Probe(member, run, reason) => {
                    let identity = self.identity.clone();
                    let probe = async move { identity.probe(member.id, run, reason.timeout()).await };
                    ctx.spawn(probe.into_actor(self).map(move |result, heartbeat, ctx| {
                        heartbeat.liveness.on_probe_result(member, run, reason, result);
                        heartbeat.carry_out(ctx);
                    }));
                }
            }
        }
        if self.liveness.needs_ticks() {
            self.timer.set(Instant::now() + self.interval, ctx, Self::tick);
        }
        if let Some(at) = self.liveness.next_link_check() {
            self.ping_timer.set(at, ctx, Self::check_links);
        }
    }

    fn check_links(&mut self, ctx: &mut Context<Self>) {
        self.ping_timer.mark_fired();
        self.liveness.check_links(Instant::now());
        self.carry_out(ctx);
    }

    fn tick(&mut self, ctx: &mut Context<Self>) {
        self.timer.mark_fired();
        if self.liveness.tick(Instant::now()) {
            self.identity.shared.round_is_due.store(true, Ordering::Release);
        }
        self.carry_out(ctx);
    }
}

impl Actor for Heartbeat {
    type Context = Context<Self>;
}

impl Handler<AttachLink> for Heartbeat {
    type Result = ();

    fn handle(&mut self, mut attach: AttachLink, ctx: &mut Self::Context) {
        let member = attach.hello.who.member;
        let run = attach.hello.who.run;
        // An accepted connection belongs to the reactor of the serving thread. If it stayed there:
        //   1. Clients keep that thread busy.
        //   2. A heartbeat arrives. This thread does not notice it until the other one polls its sockets again.
        //   3. A healthy replica counts as silent.
        if let Err(error) = attach.stream.move_to_current_thread() {
            log::warn!("cannot move the heartbeat link of replica {} to its thread: {error}", member.id);
            return;
        }
        self.links.insert(member.id, OpenLink::start(attach, ctx.address().recipient()));
        self.identity.shared.links.change(member.id, |link| link.has_heartbeat_link = true);
        self.liveness.link_up(member, run, Instant::now());
        self.carry_out(ctx);
    }
}

impl Handler<LinkMessage> for Heartbeat {
    type Result = ();

    fn handle(&mut self, message: LinkMessage, ctx: &mut Self::Context) {
        let id = message.member.id;
        if !self.links.get(&id).is_some_and(|link| link.is_source_of(&message)) {
            return;
        }
        if let Some(lines) = message.lines {
            self.liveness.on_lines(message.member, lines, Instant::now());
        } else {
            self.links.remove(&id);
            self.identity.shared.links.change(id, |link| link.has_heartbeat_link = false);
            self.liveness.link_down(id, Instant::now());
        }
        self.carry_out(ctx);
    }
}

impl Handler<Envelope<ToHeartbeat>> for Heartbeat {
    type Result = ();

    fn handle(&mut self, Envelope(message): Envelope<ToHeartbeat>, ctx: &mut Self::Context) {
        self.liveness.handle(Instant::now(), message);
        self.carry_out(ctx);
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use actix::Arbiter;
    use tokio::net::TcpListener;
    use tokio::sync::oneshot;

    use super::*;
    use crate::actors::directory::MemberDirectory;
    use crate::actors::links::peer_stream::PeerStream;
    use crate::actors::testkit::{identity, listener};
    use crate::config::Config;
    use plainsong_replica::wire::handshake::{Hello, LinkKind};
    use plainsong_testkit::wire::hello;

    /// Longer than a line takes on a busy machine.
    const LINE_WAIT: Duration = Duration::from_secs(10);

    #[actix_macros::test]
    async fn a_heartbeat_is_received_while_the_thread_that_accepted_its_link_is_busy() {
        let heartbeat_arbiter = Arbiter::new();
        let (replicator, mut heard) = listener(&heartbeat_arbiter.handle());
        let (election, _heard) = listener(&heartbeat_arbiter.handle());
        let identity = identity(1, &Config::default(), "not asked for", MemberDirectory::default());
        let liveness = Liveness::new(ReplicaId(1), LINE_WAIT);
        let heartbeat = Heartbeat::start_in_arbiter(&heartbeat_arbiter.handle(), |_| {
            Heartbeat::new(liveness, LINE_WAIT, identity, replicator, election)
        });

        // A link to replica 2, accepted on this thread.
        let acceptor = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
        let mut far = std::net::TcpStream::connect(acceptor.local_addr().expect("bound")).expect("it listens");
        let (stream, _) = acceptor.accept().await.expect("a connection waits");
        let hello = Hello { kind: LinkKind::Heartbeat, ..hello(2, 1) };
        let attach = AttachLink { hello, stream: PeerStream::Plain(stream), alive: oneshot::channel().0 };
        heartbeat.send(attach).await.expect("it lives");

        // Without an `await`, the reactor of this thread polls no socket. The first read of a socket may need no reactor.
        let give_up = Instant::now() + LINE_WAIT;
        let is_line = |event: &Event| matches!(event, Event::Lines(from, _) if from.id.0 == 2);
        for _ in 0..3 {
            far.write_all(b"clock|5\n").expect("it reads");
            while !heard.try_recv().is_ok_and(|event| is_line(&event)) {
                assert!(Instant::now() < give_up, "no line came");
                std::thread::yield_now();
            }
        }
        heartbeat_arbiter.stop();
    }
}
