//! Keeps the verdicts of the listed rooms up to date, asks their people for tests, and decides when `oncall.watchdog_url` is requested.
//!
//! It reads the replicated state itself, and not through the pager. So it also notices a pager that is stuck.

use std::time::{Duration, Instant};

use chat::pager::{HeldRooms, LeaderEntry, LeaderRecord, PagingProblem, RoomReadiness, ServiceFailure};
use chat::{Command, Effect, EventKind, Feature, Millis, Name, reads};

use super::phone_tests;
use super::verdict::{Verdict, cluster_findings};
use crate::machine::format_of;
use crate::on_call::finding::Finding;
use crate::replica::context::Context;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};

/// How often the listed rooms are looked at while nothing happens in them, and while the watchdog's request is withheld.
const INTERVAL: Duration = Duration::from_secs(1);
/// How often holds are looked for while no room is listed or held. A snapshot can bring one without any effect.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);
/// The watchdog's request is withheld when every channel has failed for this long.
const OUTAGE_MAX: Duration = Duration::from_secs(5 * 60);
/// The longest pause after a request to the watchdog has failed.
const FAILING_WATCHDOG_INTERVAL: Duration = Duration::from_secs(15);

/// The task that watches the rooms in `oncall.rooms`, and the holds of all rooms. Every replica does so for its own `status`.
#[derive(Debug)]
pub(crate) struct PagingWatch {
    rooms: Vec<Name>,
    pub verdicts: Vec<Verdict>,
    /// Why the last request to the watchdog has failed, while this replica leads.
    pub watchdog_failure: Option<ServiceFailure>,
    pub holds: HeldRooms,
    /// Whether one of the rooms has had an event since the last read began.
    has_news: bool,
    /// When the next read for `status` is due, or `None` while one is in flight.
    status_due: Option<Instant>,
    /// When the next read for the watchdog is due, or `None` while one is in flight.
    watchdog_due: Option<Instant>,
    /// Until then, no read for `status` is needed unless a room is listed or held.
    idle_until: Instant,
    is_withholding: bool,
    is_writing: bool,
}

#[derive(Debug)]
pub(crate) enum Purpose {
    Status,
    /// The read began at this time.
    Watchdog(Instant),
    Write,
}

impl PagingWatch {
    pub fn new(now: Instant) -> Self {
        Self {
            rooms: Vec::new(),
            verdicts: Vec::new(),
            watchdog_failure: None,
            holds: HeldRooms::default(),
            has_news: false,
            status_due: Some(now),
            watchdog_due: Some(now),
            idle_until: now,
            is_withholding: false,
            is_writing: false,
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
        let query = reads::ReadReadiness { rooms: self.rooms.clone(), now: Millis(cx.agreed_time()) };
        cx.read(purpose, query, consistency, User::Replica);
    }

    /// Returns the findings for one listed room or for all, with the problems first.
    pub fn findings(&self, cx: &Context, room: Option<&Name>) -> Vec<Finding> {
        let verdicts = self.verdicts.iter().filter(|verdict| room.is_none_or(|room| verdict.room == *room));
        let mut findings = Vec::from_iter(verdicts.flat_map(Verdict::findings).cloned());
        if room.is_none_or(|room| cx.paging_setups.is_listed(room)) {
            findings.extend(cluster_findings(cx, cx.now.at));
        }
        findings.sort_by_key(|finding| finding.level);
        findings
    }

    pub fn on_watchdog_answered(&mut self, failure: Option<ServiceFailure>, now: Instant) {
        self.watchdog_failure = failure;
        if failure.is_some() {
            self.watchdog_due = self.watchdog_due.map(|due| due.min(now + FAILING_WATCHDOG_INTERVAL));
        }
    }

    fn judge(&mut self, cx: &Context, rooms: &[RoomReadiness]) {
        // A replica that is being refilled would miss rooms and phones.
        let is_informed = cx.cluster.was_in_contact && !cx.readiness().is_behind(cx.node.applied());
        self.verdicts = rooms.iter().map(|room| Verdict::of(cx, room)).collect();
        for verdict in self.verdicts.iter_mut().filter(|_| !is_informed) {
            verdict.private.clear();
        }
    }

    /// Logs that a room is listed.
    fn record_listed(&mut self, cx: &mut TaskContext<'_, Purpose>, rooms: &[RoomReadiness]) {
        let mut teams = rooms.iter().filter(|room| cx.paging_setups.is_listed(&room.name)).flat_map(|room| &room.team);
        if let Some(team) = teams.find(|team| !team.was_listed)
            && !self.is_writing
            && cx.is_active_leader()
        {
            self.is_writing = true;
            cx.write(Purpose::Write, &Command::Paging(LeaderEntry { room: team.room, record: LeaderRecord::Listed }));
        }
    }

    /// Asks one person to test their phone. The next read finds any other.
    fn ask_for_test(&mut self, cx: &mut TaskContext<'_, Purpose>, rooms: &[RoomReadiness]) {
        if self.is_writing || !cx.is_active_leader() || cx.formats.allowed < format_of(Feature::TestRequests) {
            return;
        }
        let entry = rooms.iter().find_map(|RoomReadiness { name, team, .. }| {
            let team = team.as_ref().filter(|_| cx.paging_setups.is_listed(name))?;
            let due = phone_tests::find_due(team, &cx.paging_setups.channels(name), Millis(cx.agreed_time()))?;
            Some(LeaderEntry { room: team.room, record: LeaderRecord::AskForTest(due) })
        });
        if let Some(entry) = entry {
            self.is_writing = true;
            cx.write(Purpose::Write, &Command::Paging(entry));
        }
    }

    fn request_watchdog(&mut self, cx: &mut TaskContext<'_, Purpose>, began: Instant, rooms: &[RoomReadiness]) {
        // After one failed page, the next person can still be woken.
        let problem = rooms
            .iter()
            .flat_map(|room| &room.problems)
            .find(|problem| !matches!(problem, PagingProblem::LastPageFailed(..)));
        let is_cut_off =
            cx.paging_health.total_outage(&cx.paging_setups).is_some_and(|since| since + OUTAGE_MAX <= cx.now.at);
        let other = cx
            .cluster
            .disk_full_refusal()
            .or(is_cut_off.then_some("every way to page has been failing for five minutes"));
        let obstacle = problem.map(ToString::to_string).or(other.map(str::to_owned));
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

        self.watchdog_failure.take_if(|_| !cx.is_leader());
        let may_have_holds = !self.holds.is_empty() || self.idle_until <= now;
        if (may_have_holds || !self.rooms.is_empty() || !self.verdicts.is_empty())
            && self.status_due.take_if(|due| *due <= now).is_some()
        {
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
            Purpose::Write => self.is_writing = false,
        }
        let Some((rooms, holds)) = reply.answer::<reads::ReadReadiness>() else { return };
        match purpose {
            Purpose::Status => {
                self.judge(cx, &rooms);
                self.holds = holds;
                self.record_listed(cx, &rooms);
                self.ask_for_test(cx, &rooms);
            }
            Purpose::Watchdog(began) if cx.is_active_leader() => self.request_watchdog(cx, began, &rooms),
            Purpose::Watchdog(_) | Purpose::Write => {}
        }
        self.read_news(cx);
    }
}

#[cfg(test)]
mod tests {
    use chat::{Answer, Quota};
    use plainsong_consensus::Index;
    use plainsong_testkit::MapStorage;

    use super::*;
    use crate::replica::testkit::leader_with_ntfy;

    fn holds(is_held: bool) -> HeldRooms {
        let mut state = MapStorage::new();
        state.set_format(chat::NEWEST_FORMAT);
        let lines = ["|1|ann", "ann#1|14|#ops"].into_iter().chain(is_held.then_some("ann#1|57|#ops|1h"));
        for (index, line) in (1..).zip(lines) {
            let command = Command::parse(line).expect("a command");
            let Ok(_) = chat::apply(&mut state, index, Millis(0), false, &Quota::NONE, &command, &mut Vec::new());
        }
        state.read(reads::ReadReadiness { rooms: Vec::new(), now: Millis(0) }).expect("it is never refused").1
    }

    #[test]
    fn without_a_listed_room_the_state_is_read_every_second_only_while_one_is_held() {
        for (is_held, expected) in [(true, [1, 1, 1]), (false, [1, 0, 1])] {
            let (mut replica, start) = leader_with_ntfy(&[]);
            let mut watch = PagingWatch::new(start.at);
            let reads = [Duration::ZERO, INTERVAL, IDLE_INTERVAL].map(|elapsed| {
                replica.cx.now.at = start.at + elapsed;
                let reads = replica.requests_of(|cx| watch.tick(cx)).len();
                let answer = TaskReply::Answer(Answer::ReadReadiness((Vec::new(), holds(is_held))), Index(1));
                replica.requests_of(|cx| watch.on_reply(cx, Purpose::Status, answer));
                reads
            });
            assert_eq!(reads, expected);
        }
    }
}
