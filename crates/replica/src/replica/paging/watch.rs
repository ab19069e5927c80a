//! Makes the failures of paging visible outside the room: in `status`, and by withholding the request to `oncall.watchdog_url`.
//!
//! It looks only at the replicated state, and shares nothing with the pager. So it also notices a pager that is stuck.

use std::time::{Duration, Instant};

use chat::{Answer, Effect, EventKind, Feature, Millis, Name, PagingAnswer, PagingProblem, PagingQuery, Query};

use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};

/// How often the listed rooms are looked at while nothing happens in them, and while the watchdog's request is withheld.
const INTERVAL: Duration = Duration::from_secs(1);
/// How often holds are looked for while no room is listed or held. A snapshot can bring one without any effect.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);

/// The task that watches the rooms in `oncall.rooms`, and the holds of all rooms. Every replica does so for its own `status`.
#[derive(Debug)]
pub(crate) struct PagingWatch {
    rooms: Vec<Name>,
    pub problems: Vec<PagingProblem>,
    /// The descriptions of the rooms' holds and paging hours.
    pub holds: Vec<String>,
    /// Whether one of the rooms has had an event since the last read began.
    has_news: bool,
    /// When the next read for `status` is due, or `None` while one is in flight.
    status_due: Option<Instant>,
    /// When the next read for the watchdog is due, or `None` while one is in flight.
    watchdog_due: Option<Instant>,
    /// Until then, no read for `status` is needed unless a room is listed or held.
    idle_until: Instant,
    is_withholding: bool,
}

#[derive(Debug)]
pub(crate) enum Purpose {
    Status,
    /// The read began at this time.
    Watchdog(Instant),
}

impl PagingWatch {
    pub fn new(now: Instant) -> Self {
        Self {
            rooms: Vec::new(),
            problems: Vec::new(),
            holds: Vec::new(),
            has_news: false,
            status_due: Some(now),
            watchdog_due: Some(now),
            idle_until: now,
            is_withholding: false,
        }
    }

    /// Reads the rooms at once after an event, so that `status` agrees with what their members have seen.
    #[inline]
    pub fn read_news(&mut self, cx: &mut TaskContext<'_, Purpose>) {
        if self.has_news && self.status_due.take().is_some() {
            self.has_news = false;
            self.read(cx, Purpose::Status, Consistency::Local);
        }
    }

    fn read(&self, cx: &mut TaskContext<'_, Purpose>, purpose: Purpose, consistency: Consistency) {
        let query = PagingQuery::Problems { rooms: self.rooms.clone(), now: Millis(cx.agreed_time()) };
        cx.read(purpose, Query::Paging(query), consistency, User::Replica);
    }

    fn request_watchdog(&mut self, cx: &mut TaskContext<'_, Purpose>, began: Instant, problems: &[PagingProblem]) {
        // After one failed page, the next person can still be woken.
        let problem = problems.iter().find(|problem| !matches!(problem, PagingProblem::LastPageFailed(..)));
        let obstacle = problem.map(ToString::to_string).or_else(|| cx.cluster.disk_full_refusal().map(str::to_owned));
        match &obstacle {
            Some(obstacle) if !self.is_withholding => log::warn!("`oncall.watchdog_url` is not requested: {obstacle}"),
            Some(_) => {}
            None => {
                self.watchdog_due = cx.settings.watchdog.map(|interval| began + interval);
                cx.act(Action::RequestWatchdog);
            }
        }
        self.is_withholding = obstacle.is_some();
    }
}

impl LeaderTask for PagingWatch {
    type Tag = Purpose;

    #[inline]
    fn on_applied(&mut self, effect: &Effect, now: Instant) {
        if let Effect::Event(event) | Effect::Ended(event) = effect {
            self.has_news |= self.rooms.contains(&event.chat) || event.what == EventKind::OnCall;
        } else if matches!(effect, Effect::PagingTimer { .. }) {
            self.idle_until = now;
        }
    }

    fn tick(&mut self, cx: &mut TaskContext<'_, Purpose>) {
        let now = cx.now.at;
        self.rooms = cx.paging_setups.rooms();
        if self.rooms.is_empty() {
            self.problems.clear();
        }
        let may_have_holds = !self.holds.is_empty() || cx.formats.allows(Feature::Duties) && self.idle_until <= now;
        if (may_have_holds || !self.rooms.is_empty()) && self.status_due.take_if(|due| *due <= now).is_some() {
            self.idle_until = now + IDLE_INTERVAL;
            self.read(cx, Purpose::Status, Consistency::Local);
        }
        if cx.settings.watchdog.is_some()
            && cx.is_active_leader()
            && self.watchdog_due.take_if(|due| *due <= now).is_some()
        {
            self.read(cx, Purpose::Watchdog(now), Consistency::Linearizable);
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, Purpose>, purpose: Purpose, reply: TaskReply) {
        let again = Some(cx.now.at + INTERVAL);
        match purpose {
            Purpose::Status => self.status_due = again,
            Purpose::Watchdog(_) => self.watchdog_due = again,
        }
        let TaskReply::Answer(Answer::Paging(PagingAnswer::Problems(problems, holds)), _) = reply else { return };
        match purpose {
            Purpose::Status => (self.problems, self.holds) = (problems, holds),
            Purpose::Watchdog(began) if cx.is_active_leader() => self.request_watchdog(cx, began, &problems),
            Purpose::Watchdog(_) => {}
        }
        self.read_news(cx);
    }
}
