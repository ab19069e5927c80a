//! The sessions that a web port opens for a monitor's request. They are real session cores, each of which logs in and asks once.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::Recoveries;
use plainsong_replica::session::SessionConfig;
use plainsong_replica::session::core::SessionCore;
use plainsong_replica::session::delivery::backlog::Backlog;
use plainsong_replica::session::messages::{SessionId, SessionUpdate};

use crate::terminals::{run_job, session_config};
use crate::world::World;

/// The first id of these sessions. Those of terminals are lower.
const SESSIONS_FROM: u64 = 1 << 50;

/// How a session has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    Ok,
    /// A `retry` that promises that nothing was done.
    Refused,
    /// `NO_QUORUM`, which promises the same.
    NoQuorum,
    /// The request may have taken effect, or been kept.
    Unknown,
}

struct Pipe {
    host: usize,
    life: u64,
    core: Box<SessionCore>,
    backlog: Backlog,
    /// The lines that are yet to be answered. The first one has been sent.
    lines: VecDeque<String>,
    written: u64,
    reply: Option<Reply>,
}

#[derive(Default)]
pub struct Pipes(BTreeMap<SessionId, Pipe>);

impl World {
    /// Opens a session at a running host, and sends it each of `lines` once the one before has succeeded.
    pub(super) fn open_pipe(&mut self, host: usize, keeps_alerts: Option<Recoveries>, lines: Vec<String>) -> SessionId {
        self.sessions += 1;
        let (session, life) = (SessionId(SESSIONS_FROM + self.sessions), self.hosts[host].life);
        let config = SessionConfig { send_only: true, keeps_alerts, ..session_config() };
        let mut core = Box::new(SessionCore::new(Arc::new(config), self.instant()));
        core.on_input(format!("{}\n", lines[0]).as_bytes());
        let backlog = Backlog::default();
        self.post(host, life, ReplicaEvent::Opened { session, address: User::Replica, backlog: backlog.clone() });
        self.pipes.0.insert(session, Pipe { host, life, core, backlog, lines: lines.into(), written: 0, reply: None });
        self.run_pipe(session, Vec::new());
        session
    }

    /// Lets a session handle its updates and deadlines, unless it is no open pipe.
    pub fn run_pipe(&mut self, session: SessionId, updates: Vec<SessionUpdate>) {
        let Some(mut pipe) = self.pipes.0.remove(&session) else { return };
        pipe.core.at(self.instant());
        pipe.backlog.handled(updates.len());
        pipe.core.on_updates(updates);
        pipe.core.handle_deadlines();
        loop {
            let turn = pipe.core.take_actions();
            let is_idle = turn.output.is_empty() && turn.jobs.is_empty();
            if !turn.requests.is_empty() {
                self.post(pipe.host, pipe.life, ReplicaEvent::Submit(session, turn.requests));
            }
            for (slot, job) in turn.jobs {
                pipe.core.job_done(slot, run_job(&job, &mut self.rng));
            }
            pipe.written += turn.output.len() as u64;
            pipe.core.progress(pipe.written, pipe.written);
            for line in str::from_utf8(&turn.output).expect("UTF-8").lines() {
                self.note(|| format!("{session:?} at host {} says {line}", pipe.host));
                pipe.on_line(line);
            }
            if is_idle {
                break;
            }
        }
        self.pipes.0.insert(session, pipe);
    }

    /// Returns the reply to the session's last request, or to the first one that has failed.
    pub(super) fn poll_pipe(&mut self, session: SessionId) -> Option<Reply> {
        self.run_pipe(session, Vec::new());
        let pipe = &self.pipes.0[&session];
        pipe.reply.or((self.hosts[pipe.host].life != pipe.life).then_some(Reply::Unknown))
    }

    pub(super) fn close_pipe(&mut self, session: SessionId) {
        let pipe = self.pipes.0.remove(&session).expect("it is open");
        self.post(pipe.host, pipe.life, ReplicaEvent::Closed(session));
    }
}

impl Pipe {
    fn on_line(&mut self, line: &str) {
        let reply = match Vec::from_iter(line.split('|').skip_while(|field| field.starts_with('@')))[..] {
            _ if self.reply.is_some() => return,
            ["ok", ..] => Reply::Ok,
            ["retry", "UNKNOWN", ..] => Reply::Unknown,
            ["retry", "NO_QUORUM", ..] => Reply::NoQuorum,
            ["retry" | "bye", ..] => Reply::Refused,
            ["err", ..] => panic!("{:?} is answered with {line}", self.lines[0]),
            _ => return,
        };
        self.lines.pop_front();
        match self.lines.front() {
            Some(next) if reply == Reply::Ok => self.core.on_input(format!("{next}\n").as_bytes()),
            _ => self.reply = Some(reply),
        }
    }
}
