//! The pager: the leader's task that pages for incidents, ends acknowledgements, and notices job heartbeats that are missed.
//!
//! ```text
//!  a room is due  ->  read its due timers  ->  plan  ->  a majority confirms  ->  the channels run    ->  log the result
//!  (wakeups)          (a local read)             |       (dispatcher)             (sending, channels)     (journal)
//!                                                +-->  log an expired acknowledgement, a missed heartbeat, a notice, a handoff or a hold
//! ```
//!
//! A channel that fails here is tried on other replicas (`failover`), and a page that has reached nobody is tried again (`retries`).
//!
//! A replica that pages [alone](super::alone) runs the same task, on a draft in place of the log and the majority.
//!
//! Every timer is in the replicated state, and stays due until an entry ends it. So whatever is lost here, by a crash or a change of leader,
//! is found again: a page can be repeated, but not skipped. A new leader looks at every room once. After that, a room costs nothing until
//! one of its timers is due.

pub mod channels;
pub(super) mod cluster_watch;
mod context;
pub(super) mod direct_messages;
mod dispatcher;
mod duty;
mod failover;
mod grace;
mod journal;
mod lane;
mod last_poll;
mod notice_budget;
pub(super) mod page;
mod phone_tests;
mod plan;
pub(super) mod reasons;
mod retries;
mod retry_plan;
mod sending;
mod standby;
#[cfg(test)]
mod tests;
mod trouble;
pub(super) mod verdict;
mod wakeups;
pub(super) mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::pager::{Due, DueWork, Handoff, Incident, LeaderEntry, Step, Timer};
use chat::{AccountId, Command, Effect, Millis, reads};
use plainsong_consensus::Term;

use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskReply};
use crate::wire::paging::{Channel, PageRequest};
use channels::Channels;
pub use channels::command::COMMANDS_MAX;
pub(crate) use context::Cx;
use context::{Tag, now};
pub use dispatcher::PAGES_MAX;
use dispatcher::{AwaitedPoll, Dispatcher, PageEnd};
use failover::Failovers;
use grace::LastOutage;
use journal::Journal;
use lane::Lane;
use notice_budget::NoticeBudget;
pub use page::{Page, PageCounts, PageId, PagePush, logged_id};
use plan::{CLOCK_TOLERANCE_MILLIS, Plan, is_in_future};
pub use reasons::PageReason;
use retry_plan::{Retries, RetryKey};
use standby::Standby;

/// The number of rooms that a new leader lists with one query.
const SCAN_ROOMS: usize = 1_000;
/// The maximum number of unlisted rooms whose timers are being read. Listed rooms may add as many.
const READS_MAX: usize = 8;
/// No further unlisted room is read while this many rooms have entries that are not applied yet.
const WRITING_ROOMS_MAX: usize = 256;
/// The pager asks for frequent ticks if a room is due within this many milliseconds, which is the interval of an idle replica's ticks.
const SOON_MILLIS: u64 = 250;

/// The leader's task that acts on the timers of incidents and job heartbeats.
#[derive(Debug, Default)]
pub(crate) struct Pager {
    /// What only the leader keeps, or `None` while this replica does not lead.
    leading: Option<Leading>,
    /// Pages in flight, and their entries, outlast the leadership. So a planned handover repeats as few pages as possible.
    dispatcher: Dispatcher,
    journal: Journal,
    failovers: Failovers,
    standby: Standby,
    last_outage: LastOutage,
    awaited_polls: Vec<AwaitedPoll>,
    pub channels: Channels,
    is_busy: bool,
}

/// The pager's state for one term.
#[derive(Debug)]
struct Leading {
    term: Term,
    since: Instant,
    /// The room after which the search for rooms with timers continues. `None` while a query is in flight, and when the search is over.
    scan_after: Option<AccountId>,
    /// The earliest timer that entries have started in each room since the last tick.
    announced: BTreeMap<AccountId, Timer>,
    /// The rooms that have just become due for the first time since the last tick. They are read at once. Later entries wait for the
    /// next tick, so a storm causes two reads for each tick.
    newly_due: Vec<AccountId>,
    /// The unlisted rooms, and the listed ones.
    lanes: [Lane; 2],
    /// The ids of the listed rooms, as far as they are known.
    listed_rooms: BTreeSet<AccountId>,
    /// The rooms whose timers are being read, each with whether it became due again meanwhile.
    reading: BTreeMap<AccountId, bool>,
    /// The monotonic and the agreed time of the last tick.
    last_tick: (Instant, Millis),
    /// The notices that each room in `oncall.rooms` may send to phones.
    notice_budgets: BTreeMap<AccountId, NoticeBudget>,
    /// The handoffs that wait for the verdicts of their rooms.
    handoffs: BTreeMap<AccountId, Handoff>,
    retries: BTreeMap<RetryKey, Retries>,
}

impl Leading {
    /// Ensures that the room is looked at by `time`.
    fn wake(&mut self, room: AccountId, time: Millis) {
        self.lanes[usize::from(self.listed_rooms.contains(&room))].wakeups.add(room, time);
    }

    /// Gives up the slot that may be kept for a room which cannot take its turn now.
    fn skip_turn(&mut self, room: AccountId) {
        for lane in &mut self.lanes {
            lane.take_turn(room, 0);
        }
    }
}

impl Pager {
    /// Returns whether work is due before an idle replica's next tick.
    #[inline]
    pub fn is_busy(&self) -> bool {
        self.is_busy
    }

    /// Returns how many pages this process has sent, and how many have failed.
    pub fn counts(&self) -> PageCounts {
        self.dispatcher.counts
    }

    /// Reads the rooms that the last batch of entries has made due, so that their pages do not wait for a tick.
    #[inline]
    pub fn read_newly_due(&mut self, cx: &mut Cx<'_>) {
        let Some(leading) = self.leading.as_mut().filter(|leading| !leading.newly_due.is_empty()) else { return };
        for room in std::mem::take(&mut leading.newly_due) {
            leading.wake(room, now(cx));
        }
        self.follow_leadership(cx);
        self.advance(cx);
    }

    /// Starts afresh in each term that this replica leads.
    fn follow_leadership(&mut self, cx: &Cx<'_>) {
        self.last_outage.update(cx);
        let term = cx.paging_term();
        if term == self.leading.as_ref().map(|leading| leading.term) {
            return;
        }
        self.dispatcher.abandon_broadcasts(None);
        self.leading = term.map(|term| Leading {
            term,
            since: cx.now.at,
            scan_after: Some(AccountId(0)),
            announced: BTreeMap::new(),
            newly_due: Vec::new(),
            lanes: Default::default(),
            listed_rooms: BTreeSet::new(),
            reading: BTreeMap::new(),
            last_tick: (cx.now.at, now(cx)),
            notice_budgets: BTreeMap::new(),
            handoffs: BTreeMap::new(),
            retries: BTreeMap::new(),
        });
        self.abandon_waiting_commands(cx);
    }

    /// Returns the leader's state if this replica still leads the term in which a request was made.
    fn leading_in(&mut self, term: Term) -> Option<&mut Leading> {
        self.leading.as_mut().filter(|leading| leading.term == term)
    }

    /// Looks at a room again after the next tick.
    fn retry_room(&mut self, room: AccountId) {
        if let Some(leading) = &mut self.leading {
            leading.announced.insert(room, Timer { since: Millis(0), millis: 0 });
        }
    }

    fn wake_room(&mut self, room: AccountId, time: Millis) {
        if let Some(leading) = &mut self.leading {
            leading.wake(room, time);
        }
    }

    /// Writes the entries and starts the reads that are due.
    pub fn advance(&mut self, cx: &mut Cx<'_>) {
        self.collect_results(cx);
        self.confirm_waiting_commands(cx);
        self.confirm_polled_pages(cx);
        self.advance_retries(cx);
        for entry in self.journal.take() {
            cx.write(Tag::Write(entry.clone()), &Command::Paging(entry));
        }
        self.is_busy = self.journal.rooms() > 0 || !self.awaited_polls.is_empty();
        let Some(leading) = &mut self.leading else { return };
        if cx.draft.holds_up_leader(leading.since, cx.now.at) {
            self.is_busy = true;
            return;
        }
        let now = now(cx);
        for is_listed in [true, false] {
            let lane = usize::from(is_listed);
            let reads_max = if is_listed { 2 * READS_MAX } else { READS_MAX };
            leading.lanes[lane].invite(self.dispatcher.free_slots(is_listed));
            while leading.reading.len() < reads_max
                && (is_listed || self.journal.rooms() < WRITING_ROOMS_MAX)
                && let Some(room) = leading.lanes[lane].wakeups.pop_due(now)
            {
                if let Some(is_due_again) = leading.reading.get_mut(&room) {
                    *is_due_again = true;
                } else if self.journal.is_writing(room) {
                    leading.skip_turn(room);
                } else {
                    leading.reading.insert(room, false);
                    let query = reads::FindDueWork { room, now };
                    cx.read(Tag::DueWork(leading.term, room), query, Consistency::Local, fair_share_of(is_listed));
                }
            }
        }
        let soon = Millis(now.0.saturating_add(SOON_MILLIS));
        self.is_busy |= !leading.announced.is_empty() || leading.lanes.iter().any(|lane| lane.has_work_by(soon));
    }

    fn on_rooms(&mut self, term: Term, after: AccountId, rooms: Option<Vec<AccountId>>, now: Millis) {
        let Some(leading) = self.leading_in(term) else { return };
        let next = match &rooms {
            Some(rooms) => rooms.last().copied().filter(|_| rooms.len() == SCAN_ROOMS),
            None => Some(after),
        };
        // The search may have been started again meanwhile.
        leading.scan_after = leading.scan_after.into_iter().chain(next).min();
        for room in rooms.into_iter().flatten() {
            leading.wake(room, now);
        }
    }

    fn on_due_work(&mut self, cx: &mut Cx<'_>, term: Term, room: AccountId, due: Option<Due>) {
        let now = now(cx);
        let Some(leading) = self.leading_in(term) else { return };
        if leading.reading.remove(&room) == Some(true) {
            leading.wake(room, now);
        }
        match due {
            // The answer does not show the room's newest entries. The room is read again when they are applied.
            Some(Due::Work(_)) if self.journal.is_writing(room) => {}
            Some(Due::Work(work)) if cx.draft.is_open() && !cx.paging_setups.is_listed(&work.room) => {}
            Some(Due::Work(mut work)) => {
                if cx.draft.is_open() {
                    plan::limit_rounds(&mut work, now);
                } else if self.channels.is_logging_tap(cx, room) {
                    // The tap may cover any incident that has paged. If the disks hang or are full, a draft soon has it.
                    work.incidents.retain(|incident| incident.steps == 0);
                    self.retry_room(room);
                }
                self.review_duty(cx, room, &mut work);
                self.act_on(cx, term, room, &work);
            }
            Some(Due::Backlog) => self.journal.push(LeaderEntry::BACKLOG, false),
            Some(Due::NoRoom) => self.dispatcher.abandon_broadcasts(Some(room)),
            None => self.retry_room(room),
        }
        if let Some(leading) = &mut self.leading {
            leading.skip_turn(room);
        }
    }

    /// Begins the pages and queues the entries that a room's due timers call for.
    fn act_on(&mut self, cx: &mut Cx<'_>, term: Term, room: AccountId, work: &DueWork) {
        let now = now(cx);
        let Some(leading) = &mut self.leading else { return };
        let setups = &cx.paging_setups;
        let is_listed = setups.has_command_for(cx.id(), &work.room) || setups.is_listed(&work.room);
        if is_listed {
            leading.listed_rooms.insert(room);
        }
        let mut plan = Plan::new(room, work, &self.dispatcher.begun_steps(room), is_listed, now);
        plan.records.extend(work.missed.iter().map(|job| self.last_outage.judge(job)));
        for record in plan.records.drain(..) {
            self.journal.push(LeaderEntry { room, record }, is_listed);
        }
        let lane = &mut leading.lanes[usize::from(is_listed)];
        let slots = lane.take_turn(room, self.dispatcher.free_slots(is_listed));
        let dispatch = self.dispatcher.begin_pages(room, work, plan, is_listed, slots, now);
        for reason in dispatch.reasons {
            cx.act(Action::ExplainPage(Box::new(reason)));
        }
        if dispatch.needs_slot {
            lane.wait_for_slot(room);
        }
        let unanswered = work.incidents.iter().filter(|incident| incident.timer.is_some_and(|timer| timer.millis > 0));
        let unanswered: BTreeSet<Step> = unanswered.map(Incident::step).collect();
        for (id, request) in dispatch.pages {
            if is_listed && request.steps.iter().any(|step| unanswered.contains(step)) && self.channels.poll_taps(cx) {
                self.awaited_polls.push(AwaitedPoll { term, id, request, since: cx.now.at, has_asked_peers: false });
            } else {
                confirm(cx, Tag::Confirm(term, id), request, is_listed);
            }
        }
        for channel in cx.paging_setups.channels(&work.room).into_iter().filter(|_| work.has_failures) {
            if let Channel::Phone(method) = channel {
                self.ensure_retries(cx, (room, method));
            }
        }
        for time in work.next_due.into_iter().chain(dispatch.paused_until) {
            self.wake_room(room, time);
        }
    }
}

impl LeaderTask for Pager {
    type Tag = Tag;

    const WORKS_ON_DRAFT: bool = true;

    #[inline]
    fn on_applied(&mut self, effect: &Effect, _: Instant) {
        if let Effect::PagingTimer { room, timer, .. } = effect
            && let Some(leading) = &mut self.leading
        {
            if timer.millis == 0 && leading.announced.get(room).is_none_or(|earlier| earlier.millis > 0) {
                leading.newly_due.push(*room);
            }
            let earliest = leading.announced.entry(*room).or_insert(*timer);
            *earliest = std::cmp::min_by_key(*earliest, *timer, |timer| timer.due());
            self.is_busy = true;
        }
    }

    fn tick(&mut self, cx: &mut Cx<'_>) {
        self.follow_leadership(cx);
        self.channels.tick(cx);
        self.journal.resume();
        if let Some(leading) = &mut self.leading {
            let now = now(cx);
            let (then_at, then) = std::mem::replace(&mut leading.last_tick, (cx.now.at, now));
            let elapsed = u64::try_from(cx.now.at.duration_since(then_at).as_millis()).unwrap_or(u64::MAX);
            if then.0.saturating_add(elapsed) > now.0.saturating_add(CLOCK_TOLERANCE_MILLIS) {
                // The clocks were set back, so any room can have timers that start in the future.
                leading.scan_after = Some(AccountId(0));
            }
            if let Some(after) = leading.scan_after.take() {
                let query = reads::ListPagingRooms { after, limit: SCAN_ROOMS, names: cx.paging_setups.rooms() };
                cx.read(Tag::Scan(leading.term, after), query, Consistency::Local, User::Replica);
            }
            for (room, timer) in std::mem::take(&mut leading.announced) {
                leading.wake(room, if is_in_future(timer.since, now) { now } else { timer.due().max(now) });
            }
        }
        self.advance(cx);
    }

    fn on_reply(&mut self, cx: &mut Cx<'_>, tag: Tag, reply: TaskReply) {
        self.follow_leadership(cx);
        match tag {
            Tag::Phone(tag) => {
                self.channels.on_reply(cx, tag, reply);
                return self.confirm_polled_pages(cx);
            }
            Tag::Scan(term, after) => {
                let (rooms, listed_rooms) = reply.answer::<reads::ListPagingRooms>().unzip();
                if let Some((leading, listed_rooms)) = self.leading_in(term).zip(listed_rooms) {
                    leading.listed_rooms = listed_rooms.into_iter().collect();
                }
                self.on_rooms(term, after, rooms, now(cx))
            }
            Tag::DueWork(term, room) => self.on_due_work(cx, term, room, reply.answer::<reads::FindDueWork>()),
            Tag::Confirm(term, id) => match self.leading_in(term).and(reply.answer::<reads::ConfirmPage>()) {
                Some(Some(page)) => self.send_page(cx, id, *page),
                Some(None) => self.end_page(cx, id, PageEnd::Obsolete),
                None => self.end_page(cx, id, PageEnd::Abandoned),
            },
            Tag::Handoff(room) => self.log_handoff(cx, room, reply),
            Tag::Unreached(term, key) => self.on_unreached(cx, term, key, reply),
            Tag::ConfirmAttempt(id) => self.on_attempt_confirmed(cx, id, reply),
            Tag::ConfirmCommand(page) => self.on_command_confirmed(cx, &page, reply),
            Tag::Write(entry) => {
                let room = entry.room;
                self.journal.on_reply(entry, matches!(reply, TaskReply::Refused) && self.leading.is_some());
                if !self.journal.is_writing(room) {
                    self.wake_room(room, now(cx));
                }
            }
        }
        self.advance(cx);
    }
}

/// Asks a majority whether a page is still needed. A replica that is cut off must not page for an incident that has been acknowledged.
fn confirm(cx: &mut Cx<'_>, tag: Tag, request: PageRequest, is_listed: bool) {
    let PageRequest { room, account, steps, .. } = request;
    let may_be_logged = matches!(tag, Tag::ConfirmCommand(_));
    let query = reads::ConfirmPage { room, account, steps, may_be_logged };
    cx.read(tag, query, Consistency::Linearizable, fair_share_of(is_listed));
}

/// Returns the user whose share of the replica's time the queries for a room use.
fn fair_share_of(is_listed: bool) -> User {
    if is_listed { User::Replica } else { User::Pages }
}
