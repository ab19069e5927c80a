//! What a web port does with a monitor's request: it tries each replica within its reach, and at last has its own keep the alert.

use std::collections::VecDeque;

use chat::Millis;
use chat::pager::Arrival;
use plainsong_replica::session::Recoveries;
use plainsong_replica::session::messages::SessionId;

use super::pipes::Reply;
use crate::checkers::Fate;
use crate::world::{MS, SECOND, Time, World};

/// These are the times of the server's failover.
const NEXT_AFTER: Time = SECOND;
const AGAIN_PAUSE: Time = 200 * MS;
const FAILOVER_MAX: Time = 8 * SECOND;
const WITHOUT_QUORUM_MAX: Time = 3 * SECOND;
const LATE_AFTER: Time = 500 * MS;
/// Stands for the arrival in a request, until the port submits that.
pub const ARRIVAL: &str = "ARRIVAL";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Login,
    Write,
    Keep,
}

/// A request in progress.
pub struct Post {
    host: usize,
    life: u64,
    arrived: Time,
    login: String,
    request: String,
    recoveries: Recoveries,
    phase: Phase,
    /// The hosts that are yet to be asked, and when the next one is.
    waiting: VecDeque<usize>,
    next_at: Time,
    running: Vec<(usize, SessionId)>,
    failed: Vec<usize>,
    /// Whether an attempt may have had an effect, so that the hosts are asked again.
    is_unknown: bool,
    deadline: Time,
}

impl World {
    /// Lets a request arrive at a running host.
    pub(super) fn begin_post(&mut self, host: usize, login: String, request: String, recoveries: Recoveries) -> Post {
        let mut post = Post {
            host,
            life: self.hosts[host].life,
            arrived: self.now,
            login,
            request,
            recoveries,
            phase: Phase::Login,
            waiting: VecDeque::new(),
            next_at: 0,
            running: Vec::new(),
            failed: Vec::new(),
            is_unknown: false,
            deadline: 0,
        };
        let health = self.hosts[host].replica.as_ref().expect("it runs").replica.health(self.instant());
        let first = if health.unhealthy_reason.is_none() { host } else { (host + 1) % self.scenario.hosts };
        self.begin_phase(&mut post, Phase::Login, first);
        post
    }

    /// Takes the next step of a request. Returns what has become of it, once it has ended.
    pub(super) fn advance_post(&mut self, post: &mut Post) -> Option<Fate> {
        if self.hosts[post.host].life != post.life {
            return Some(self.end_post(post, Fate::Failed));
        }
        for (target, session) in post.running.clone() {
            let Some(reply) = self.poll_pipe(session).filter(|_| !self.is_blocked(post.host, target)) else { continue };
            match (post.phase, reply) {
                (Phase::Keep, Reply::Unknown) => return Some(self.end_post(post, Fate::Kept)),
                (Phase::Keep, _) => return Some(self.end_post(post, Fate::Failed)),
                (Phase::Write, Reply::Ok) => {
                    let stored = Fate::Stored { host: target, life: self.hosts[target].life };
                    return Some(self.end_post(post, stored));
                }
                (Phase::Login, Reply::Ok) => {
                    self.begin_phase(post, Phase::Write, target);
                    break;
                }
                (Phase::Login, Reply::NoQuorum) => post.deadline = post.deadline.min(self.now + WITHOUT_QUORUM_MAX),
                (Phase::Write, Reply::Unknown) => post.is_unknown = true,
                _ => {}
            }
            self.close_pipe(session);
            post.running.retain(|(other, _)| *other != target);
            post.failed.push(target);
            post.next_at = self.now;
        }
        if post.is_unknown && post.waiting.is_empty() && !post.failed.is_empty() {
            post.waiting.extend(post.failed.drain(..));
            post.next_at = self.now + AGAIN_PAUSE;
        }
        if self.now >= post.deadline || post.waiting.is_empty() && post.running.is_empty() {
            if post.phase == Phase::Keep {
                return Some(self.end_post(post, Fate::Failed));
            }
            self.begin_phase(post, Phase::Keep, post.host);
        }
        if self.now >= post.next_at
            && let Some(target) = post.waiting.pop_front()
            && self.hosts[target].replica.is_some()
            && !self.is_blocked(post.host, target)
        {
            let request = (post.phase != Phase::Login).then(|| post.request.clone());
            let lines = [post.login.clone()].into_iter().chain(request).collect();
            post.running
                .push((target, self.open_pipe(target, (post.phase == Phase::Keep).then_some(post.recoveries), lines)));
            post.next_at = self.now + NEXT_AFTER;
        }
        None
    }

    fn begin_phase(&mut self, post: &mut Post, phase: Phase, first: usize) {
        self.close_attempts(post);
        let hosts = self.scenario.hosts;
        let asked = if phase == Phase::Keep { 1 } else { hosts };
        post.phase = phase;
        post.waiting = (first..first + asked).map(|host| host % hosts).collect();
        post.failed.clear();
        post.is_unknown = false;
        post.next_at = self.now;
        post.deadline = self.now + FAILOVER_MAX;
        if phase != Phase::Login {
            post.request = post.request.replace(ARRIVAL, &self.arrival_of(post).to_string());
        }
    }

    fn arrival_of(&self, post: &Post) -> Arrival {
        let waited = self.now - post.arrived;
        let time = Millis(self.wall_clock(post.host) - waited / MS);
        Arrival {
            receiver: post.life * self.scenario.hosts as u64 + post.host as u64 + 1,
            position: post.arrived,
            earliest: time,
            latest: time,
            is_late: waited >= LATE_AFTER,
            is_abandoned: false,
        }
    }

    fn end_post(&mut self, post: &mut Post, fate: Fate) -> Fate {
        self.close_attempts(post);
        fate
    }

    fn close_attempts(&mut self, post: &mut Post) {
        for (_, session) in post.running.drain(..) {
            self.close_pipe(session);
        }
    }
}
