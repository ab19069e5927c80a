//! Compares the pages that replicas send with the incidents of the model.
//!
//! - **No account is skipped.** A step is logged as `paged` only for the account whose turn it is, and only after the process that
//!   logs it has sent that account a page for this step, and the page has ended. For `@all`, this holds for each member.
//! - **At most one page follows an acknowledgement.** A page may begin for a step that is over only if the leader can have begun to
//!   check it before: the step was due and not held back by bundling, and the process ran at such a moment. So each leader sends at
//!   most the one page that was on its way, which for `@all` is one to each member. A leader that slept through the acknowledgement
//!   sends none.
//! - **A missed heartbeat makes one incident.** The model decides which of the leaders' entries count, and each replica must produce
//!   exactly the model's events. No timer may end before some clock has shown its deadline.
//!
//! Bundling, the limit on commands, and that each subscription gets a push are checked too. `oncall/ending.rs` checks that nothing
//! stays undone. [`attempts`] checks the pages that other replicas send for the leader, [`results`] how pages end, and
//! [`outages`] what a monitor's notifications do.
//!
//! Holds: No account in the on-call order is skipped.
//! Holds: At most one page follows an acknowledgement.
//! Holds: A missed heartbeat opens one incident.

mod attempts;
mod duty;
mod outages;
mod phones;
mod reasons;
mod results;
mod retries;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chat::pager::{ConfirmedPage, ContactMethod, PageResult, Urgency};
use chat::{Effect, Fact, MessageId, Subscription, SubscriptionId};
use plainsong_consensus::{Boot, Index, Member, Term};
use plainsong_replica::replica::paging::{Page, PageId};

use super::model::{Incident, LoggedStep, Model, PAGER, Step, Target, Transition};
use super::{Invariant, ensure, fail};
use crate::oncall::{COMMAND_ROOMS, STEADY_CLOCK_SPREAD};
use crate::run::Summary;
use crate::world::{MS, SECOND, Time, true_clock_at};
use attempts::{Attempt, AttemptRun};
pub use outages::{Post, SenderTime};
pub use results::Untried;
use results::{CONNECTION_WAIT_MAX, HANDLED_MAX};

/// The number of commands that the specification allows at a time.
const COMMANDS_MAX: usize = 8;
/// How long an event can wait for the turn of a process that is not paused.
const TURN_DELAY_MAX: Time = 10 * MS;
/// How long a step may be due, in addition to two pauses for bundling, before the watchdog must learn of it.
const OVERDUE_AFTER: Time = 60 * SECOND;
/// How long a leader waits for the answer of a replica that it cannot reach.
const ANSWER_MAX: Time = 12 * SECOND;
/// The kinds of events that concern an incident.
const INCIDENT_EVENTS: [&str; 7] =
    ["triggered", "paged", "page_result", "acknowledged", "escalated", "resolved", "expired"];

/// The process that sends a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pager {
    pub host: usize,
    pub member: Member,
    pub boot: Boot,
    /// Whether its config has the `oncall` section.
    pub is_configured: bool,
}

impl Pager {
    /// Returns the name of the process in the entries that it proposes.
    fn origin(&self) -> String {
        format!("{}.{}", self.member, self.boot)
    }
}

/// A way in which a page reaches its account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Channel {
    Command,
    Phone(ContactMethod),
    Push(SubscriptionId),
}

impl Channel {
    fn is_push(self) -> bool {
        matches!(self, Self::Push(_))
    }
}

/// A page that has begun.
#[derive(Clone, Debug)]
pub struct SentPage {
    pub pager: Pager,
    term: Term,
    id: PageId,
    room: u64,
    pub account: u64,
    /// The oldest incident in the page.
    pub incident: u64,
    /// The incidents that it is a step of.
    incidents: Vec<u64>,
    pub count: usize,
    pub began: Time,
    urgency: Urgency,
    /// The newest committed id when its process decided on the page.
    committed: u64,
    /// The id since which the step was awaited, if the step was over or held when the page began.
    late_for: Option<u64>,
    /// The channels that the page must use and has not begun to.
    missing: Vec<Channel>,
    running: Vec<Channel>,
    outcomes: Vec<(Channel, PageResult)>,
    /// The incidents for which this page was logged as `paged`.
    logged: Vec<u64>,
}

impl SentPage {
    pub fn outcome(&self, of: Channel) -> Option<PageResult> {
        self.outcomes.iter().find(|(channel, _)| *channel == of).map(|(_, outcome)| *outcome)
    }

    /// Returns whether the page can be the one that was sent for a step of this incident.
    fn can_cover(&self, incident: u64, step: &Step) -> bool {
        self.incidents.contains(&incident) && self.committed >= step.since && !self.logged.contains(&incident)
    }
}

/// The moment at which an entry was committed.
struct Commit {
    at: Time,
    /// When each host last had a turn.
    turns: Vec<Time>,
}

/// The checker of on-call paging.
#[derive(Default)]
pub struct Paging {
    /// When each host last had a turn.
    turns: Vec<Time>,
    /// The lowest and the highest error that any clock has had, in milliseconds.
    clock_errors: Option<(i64, i64)>,
    /// The lowest error of a peer's clock on its arrival at a replica.
    received_clock_error: Option<i64>,
    commits: BTreeMap<u64, Commit>,
    /// Whether the replicas have Web Push.
    pub has_pushes: bool,
    /// Whether the `oncall` section has a command.
    pub has_command: bool,
    reasons: reasons::Reasons,
    outages: outages::Outages,
    phones: phones::Phones,
    /// All processes, by their origin.
    pagers: BTreeMap<String, Pager>,
    /// When a peer first told each process of the listed rooms.
    knows_rooms_since: BTreeMap<String, Time>,
    /// Each step that a read has confirmed for a page: the name of the account, the incident, and the id since which it is awaited.
    confirmed_steps: BTreeSet<(String, u64, u64)>,
    /// The pages that leaders have sent themselves.
    pub pages: Vec<SentPage>,
    pub retries: Vec<SentPage>,
    pub attempts: Vec<Attempt>,
    attempt_runs: Vec<AttemptRun>,
    pub untried: Vec<Untried>,
    /// How often each notable case has occurred.
    pub counts: Summary,
}

impl Paging {
    /// Records that a host has a turn, and by how many milliseconds its clock is wrong.
    pub fn record_turn(&mut self, now: Time, host: usize, clock_error: i64) {
        self.turns.resize(self.turns.len().max(host + 1), 0);
        self.turns[host] = now;
        let (lowest, highest) = self.clock_errors.unwrap_or((clock_error, clock_error));
        self.clock_errors = Some((lowest.min(clock_error), highest.max(clock_error)));
    }

    pub fn record_confirmation(&mut self, page: &ConfirmedPage) {
        let steps = page.steps.iter().map(|step| (page.account.to_string(), step.incident.0, step.version));
        self.confirmed_steps.extend(steps);
    }

    pub fn record_start(&mut self, pager: Pager) {
        self.forget_connections(pager);
        self.pagers.insert(pager.origin(), pager);
    }

    /// A replica forgets the rooms that only a removed peer has listed.
    pub fn record_membership_change(&mut self) {
        self.knows_rooms_since.clear();
    }

    pub fn count(&mut self, case: &str) {
        *self.counts.entry(format!("oncall_{case}")).or_default() += 1;
    }

    /// Returns the time of the latest turn.
    fn now(&self) -> Time {
        self.turns.iter().copied().max().unwrap_or(0)
    }

    /// Returns whether the clocks have been close together so far, and none has jumped.
    fn has_steady_clocks(&self) -> bool {
        self.clock_errors.is_none_or(|(lowest, highest)| highest - lowest <= STEADY_CLOCK_SPREAD)
    }

    /// Returns the earliest and the latest time, in milliseconds, that a clock can have shown at the true time `at`.
    fn clocks_at(&self, at: Time) -> (u64, u64) {
        let (lowest, highest) = self.clock_errors.unwrap_or_default();
        let shown = |error| u64::try_from(true_clock_at(at) + error).unwrap_or(0);
        (shown(lowest), shown(highest) + 1)
    }

    /// Returns whom a step can have paged up to now.
    fn targets(&self, model: &Model, incident: &Incident, step: &Step, now: Time) -> BTreeSet<Target> {
        model.possible_targets(incident, step, self.times_of(step, now))
    }

    /// Returns the times that clocks can have shown since a step has been awaited.
    fn times_of(&self, step: &Step, now: Time) -> RangeInclusive<u64> {
        let (earliest, _) = self.clocks_at(self.commits[&step.since].at);
        earliest.min(step.stamp)..=self.clocks_at(now).1
    }

    /// Returns the newest id that was committed before a time.
    pub fn committed_before(&self, time: Time) -> u64 {
        self.commits.iter().rfind(|(_, commit)| commit.at < time).map_or(0, |(id, _)| *id)
    }

    /// Returns an incident in a listed room whose step has been overdue, by any clock, since `time`.
    pub fn find_overdue(&self, model: &Model, time: Time) -> Option<u64> {
        let (earliest, latest) = self.clocks_at(time);
        let rooms = COMMAND_ROOMS.iter().filter_map(|name| model.rooms.living(name));
        let mut incidents = rooms.flat_map(|room| model.paging.unresolved(room)).filter(|one| !one.is_escalated);
        incidents.find_map(|incident| {
            let step = incident.steps.last().filter(|step| step.stopped_by().is_none() && step.named.is_none())?;
            let escalate = model.paging.roster(incident.room).escalate;
            let wait = step.wait(escalate) + escalate * 2 / 5 + (latest - earliest);
            (self.commits[&step.since].at + wait * MS + OVERDUE_AFTER < time).then_some(incident.id)
        })
    }

    /// Checks what the entry with this id, which has just been committed, has done to incidents.
    pub fn check_commit(&mut self, model: &Model, id: u64, transitions: Vec<Transition>) {
        let now = self.now();
        self.commits.insert(id, Commit { at: now, turns: self.turns.clone() });
        let (_, clock) = self.clocks_at(now);
        for transition in transitions {
            match transition {
                Transition::Logged(logged) => {
                    if !logged.is_late {
                        self.check_logged_step(model, &logged);
                    }
                    self.record_urgency(model, id, &logged, &logged.report);
                    self.check_result(model, &logged, &logged.report);
                }
                Transition::HeartbeatMissed { deadline } => {
                    ensure!(Heartbeats, deadline <= clock, "{id} is stored at {clock}, before its deadline {deadline}");
                    self.count("missed_heartbeats");
                }
                Transition::AcknowledgementExpired { deadline } => {
                    ensure!(Incidents, deadline <= clock, "{id} ends an acknowledgement at {clock}, before {deadline}");
                    self.count("expired_acknowledgements");
                }
                Transition::Retried { incident, target } => self.check_logged_retry(model, incident, target),
                Transition::Hold { room, since } => self.check_hold(model, room, since),
                Transition::Handoff { room, since } => self.check_handoff(model, room, since),
                Transition::Tap { page, acknowledged } => self.check_tap(&page, &acknowledged),
                Transition::Notified(notified) if self.has_steady_clocks() => {
                    self.check_notification(model, id, notified)
                }
                Transition::Notified(_) => {}
                Transition::Other(case) => self.count(case),
            }
        }
    }

    /// Checks that a step that is logged as `paged` has paged the right account, and that the page has ended.
    fn check_logged_step(&mut self, model: &Model, logged: &LoggedStep) {
        let LoggedStep { incident: id, target, .. } = *logged;
        let incident = model.paging.incident(id).expect("it was logged");
        let step = &incident.steps[logged.step];
        let pager = self.pagers[&logged.origin];
        let needs_rerouting = target == Target::Nobody && step.named.is_some();
        ensure!(NoSkips, !needs_rerouting, "{id} pages nobody instead of the rotation");
        let targets = self.targets(model, incident, step, self.now());
        ensure!(NoSkips, targets.contains(&target), "{id} logs {target:?} for {step:?}, and not one of {targets:?}");
        let accounts = match target {
            Target::Account(account) => vec![account],
            // A hold spares the members whose pages have not begun. The result must still rest on a page that was sent.
            Target::All if step.held < step.until => Vec::new(),
            Target::All => model.rooms.available_throughout(incident.room, step.since, step.until),
            Target::Nobody => Vec::new(),
        };
        let since = self.commits[&step.since].at;
        let is_served = pager.is_configured && COMMAND_ROOMS.contains(&model.rooms.name(incident.room));
        for account in accounts {
            let is_meant = |(_, page): &(usize, &SentPage)| {
                (page.room, page.account) == (incident.room, account) && page.can_cover(id, step) && page.pager == pager
            };
            let (ended, running): (Vec<_>, Vec<_>) =
                self.pages.iter().enumerate().filter(is_meant).partition(|(_, page)| self.has_ended(model, page));
            let were_busy =
                |channels: &[Channel]| channels.iter().all(|channel| self.may_have_skipped(pager, *channel, since));
            match ended.into_iter().min_by_key(|(_, page)| page.incident != id) {
                Some((at, page)) => {
                    ensure!(NoSkips, were_busy(&page.missing), "{id} is logged, and {page:?} is incomplete");
                    self.count_check("channels", !page.missing.is_empty());
                    self.pages[at].logged.push(id);
                }
                // Without a command, a phone and a subscription, a page has no effect that can be seen.
                None => {
                    ensure!(
                        NoSkips,
                        (!is_served || were_busy(&self.channels_for(model, account, step)))
                            && running.iter().all(|(_, page)| page.incident != id),
                        "{id} logs {step:?}, and no page to {account} has ended; these are running: {running:?}"
                    );
                    self.count_check("channels", is_served && !self.channels_for(model, account, step).is_empty());
                }
            }
        }
        self.count(match target {
            Target::All => "steps_for_all",
            Target::Nobody => "steps_for_nobody",
            Target::Account(_) if step.named.is_some() => "steps_for_a_name",
            Target::Account(_) if step.round.contains(&target) => "new_rounds",
            Target::Account(_) if step.round.is_empty() => "first_steps",
            Target::Account(_) => "later_steps",
        });
    }

    /// Checks a command or a push that begins. `subscriptions` are those in the state of its replica.
    pub fn check_page(
        &mut self,
        model: &Model,
        now: Time,
        (pager, term): (Pager, Term),
        page: &Page,
        channel: Channel,
        subscriptions: &[Subscription],
    ) {
        if self.find_page(pager, page.id).is_none() {
            let mut sent = self.check_new_page(model, now, (pager, term), page, subscriptions);
            if self.was_busy(pager, channel, now.saturating_sub(HANDLED_MAX)) {
                // A page that has waited for a connection knows nothing of the devices that were added meanwhile.
                let confirmed = self.committed_before(now.saturating_sub(CONNECTION_WAIT_MAX));
                sent.missing.retain(|other| match other {
                    Channel::Command => true,
                    Channel::Phone(method) => model.has_phone_since(sent.account, method.as_str(), confirmed),
                    Channel::Push(id) => id.0 <= confirmed,
                });
            }
            self.pages.push(sent);
        }
        let sent = self.find_page(pager, page.id).expect("it was added");
        ensure!(Incidents, !sent.running.contains(&channel), "{sent:?} uses {channel:?} twice");
        sent.missing.retain(|missing| *missing != channel);
        sent.running.push(channel);
        let began = sent.began;
        match channel {
            Channel::Command => self.check_command(pager, page),
            Channel::Phone(_) => self.check_phone_page(page),
            Channel::Push(_) => self.count("pushes"),
        }
        ensure!(
            Services,
            now == began || self.was_busy(pager, channel, began.saturating_sub(HANDLED_MAX)),
            "{channel:?} of {page:?} begins late"
        );
    }

    fn check_phone_page(&mut self, page: &Page) {
        ensure!(Incidents, COMMAND_ROOMS.contains(&page.room.as_str()), "{page:?} goes to a phone");
        self.count("pages_to_phones");
    }

    fn check_command(&mut self, pager: Pager, page: &Page) {
        let has_command = self.has_command && pager.is_configured && COMMAND_ROOMS.contains(&page.room.as_str());
        ensure!(Incidents, has_command, "{pager:?} runs the command for {page:?}");
        let commands = self.running_commands(pager).len();
        ensure!(Incidents, commands <= COMMANDS_MAX, "{pager:?} runs {commands} commands at a time");
        if commands == COMMANDS_MAX {
            self.count("eighth_commands");
        }
        self.note_if_commands_full(pager);
    }

    /// Records when a process has no command to spare. It frees one only in the turn after its end.
    fn note_if_commands_full(&mut self, pager: Pager) {
        let now = self.now();
        self.phones.ended_commands.retain(|(_, at)| now <= at + TURN_DELAY_MAX);
        let just_ended = self.phones.ended_commands.iter().filter(|(by, _)| *by == pager).count();
        if self.are_commands_full(pager) || self.running_commands(pager).len() + just_ended >= COMMANDS_MAX {
            self.phones.commands_full_at.insert(pager.origin(), now);
        }
    }

    fn find_page(&mut self, pager: Pager, id: PageId) -> Option<&mut SentPage> {
        self.pages.iter_mut().chain(&mut self.retries).rfind(|page| (page.pager, page.id) == (pager, id))
    }

    /// Checks the room and the text of a page, and returns its incident.
    fn check_description<'a>(model: &'a Model, page: &Page) -> &'a Incident {
        let Some(incident) = model.paging.incident(page.incident.0) else {
            fail(Invariant::Incidents, format!("{page:?} is for no incident"));
        };
        let is_overflow = model.paging.overflows.contains(&incident.id);
        let messages = if is_overflow { &incident.messages } else { &incident.messages[..1] };
        // Only the reports of lost replicas are long enough to be cut.
        let is_cut_from = |id| {
            page.from.as_str() == PAGER
                && model.rooms.message(id).is_some_and(|message| message.text.starts_with(&*page.text))
        };
        let is_right = model.rooms.name(incident.room) == page.room.as_str()
            && messages.iter().any(|id| model.has_had_text(*id, &page.text) || is_cut_from(*id));
        ensure!(Incidents, is_right, "{page:?} does not describe {incident:?}");
        let shown = page
            .summary
            .lines
            .iter()
            .map(|line| line.count)
            .chain(page.summary.counted.iter().map(|(_, count)| *count))
            .chain([page.summary.waiting.steps.len()]);
        ensure!(
            Taps,
            shown.sum::<usize>() == page.incidents.len(),
            "{page:?} does not list or count each of its incidents"
        );
        for waiting in &page.summary.waiting.steps {
            let is_lesser = |other: &Incident| {
                other.room == incident.room
                    && reasons::urgencies(other, other.id).iter().any(|own| *own <= page.summary.urgency)
            };
            let other = model.paging.incident(waiting.incident.0);
            ensure!(Taps, other.is_some_and(is_lesser), "{page:?} covers {other:?}, which is more urgent");
        }
        incident
    }

    fn new_page(&self, now: Time, (pager, term): (Pager, Term), page: &Page, room: u64, account: u64) -> SentPage {
        let is_due = |id: &&MessageId| page.summary.waiting.steps.iter().all(|step| step.incident != **id);
        SentPage {
            pager,
            term,
            id: page.id,
            room,
            account,
            incident: page.incident.0,
            incidents: page.incidents.iter().filter(is_due).map(|id| id.0).collect(),
            count: page.count,
            began: now,
            urgency: page.summary.urgency,
            committed: self.committed_before(self.reasons.decided_at(pager, page.id).map_or(Time::MAX, |at| at + 1)),
            late_for: None,
            missing: Vec::new(),
            running: Vec::new(),
            outcomes: Vec::new(),
            logged: Vec::new(),
        }
    }

    fn check_new_page(
        &mut self,
        model: &Model,
        now: Time,
        (pager, term): (Pager, Term),
        page: &Page,
        subscriptions: &[Subscription],
    ) -> SentPage {
        let incident = Self::check_description(model, page);
        let (step, account) = self.find_step(model, now, pager, incident, page);
        let mut missing = Vec::new();
        if pager.is_configured && COMMAND_ROOMS.contains(&page.room.as_str()) {
            missing = self.channels_for(model, account, step);
        }
        let is_due = |subscription: &&Subscription| subscription.account.0 == account && subscription.id.0 < step.since;
        missing.extend(subscriptions.iter().filter(is_due).map(|subscription| Channel::Push(subscription.id)));
        let late_for = step.stopped_by().map(|_| step.since);
        let sent = SentPage { late_for, missing, ..self.new_page(now, (pager, term), page, incident.room, account) };
        self.check_bundling(model, &sent);
        self.check_release(model, incident, step, &sent);
        self.count("pages");
        if sent.late_for.is_some() {
            self.check_late_page(model, incident, step, &sent);
        }
        let is_first_attempt = |earlier: &&SentPage| {
            (earlier.incident, earlier.account) == (incident.id, account) && earlier.committed >= step.since
        };
        if self.pages.iter().filter(is_first_attempt).any(|earlier| earlier.pager != pager) {
            self.count("pages_repeated_by_the_next_leader");
        }
        sent
    }

    /// Returns the step for which a page is sent, and the id of its account. Fails if no step justifies the page.
    fn find_step<'a>(
        &self,
        model: &Model,
        now: Time,
        pager: Pager,
        incident: &'a Incident,
        page: &Page,
    ) -> (&'a Step, u64) {
        let mut accounts = model.accounts_named(page.account.as_str());
        accounts.sort_unstable_by_key(|account| std::cmp::Reverse(*account));
        // A page that has waited for a connection can belong to an earlier step than the newest one that would justify it.
        let mut steps = Vec::from_iter(incident.steps.iter().rev());
        steps.sort_by_cached_key(|step| {
            !self.confirmed_steps.contains(&(page.account.to_string(), incident.id, step.since))
        });
        let mut attempts = steps.into_iter().flat_map(|step| accounts.iter().map(move |id| (step, *id)));
        let found =
            attempts.find(|(step, account)| self.can_page(model, now, (pager, page.id), incident, step, *account));
        found.unwrap_or_else(|| {
            let step = incident.steps.last().expect("each incident has a first step");
            let invariant = if step.is_over() {
                Invariant::Acknowledgements
            } else if model.duty(incident.room).hold.is_some() {
                Invariant::Holds
            } else {
                Invariant::NoSkips
            };
            let targets = self.targets(model, incident, step, now);
            let due = model.earliest_due(incident, step);
            let (_, clock) = self.clocks_at(now);
            fail(
                invariant,
                format!("at {clock}, {pager:?} sends {page:?}, but {step:?} is due at {due} for {targets:?}"),
            )
        })
    }

    /// Returns whether a process can have found, with a read that a majority confirmed, that it must page an account for a step.
    fn can_page(
        &self,
        model: &Model,
        now: Time,
        (pager, page): (Pager, PageId),
        incident: &Incident,
        step: &Step,
        account: u64,
    ) -> bool {
        // A read that begins after the step is over or held must see that.
        let last_turn = |commit: &Commit| commit.turns.get(pager.host).copied().unwrap_or(0);
        let checked = step.stopped_by().map_or(now, |id| last_turn(&self.commits[&id]));
        let awaited = self.commits[&step.since].at..=checked;
        if self.reasons.decided_at(pager, page).is_some_and(|at| !awaited.contains(&at))
            || model.earliest_due(incident, step) > self.clocks_at(checked).1
            || model.was_always_held(incident, step, &self.times_of(step, now))
        {
            return false;
        }
        let targets = self.targets(model, incident, step, now);
        let was_member = || model.rooms.was_member_between(incident.room, account, step.since, step.until);
        targets.contains(&Target::Account(account)) || targets.contains(&Target::All) && was_member()
    }

    /// Returns the page that a process has decided on before the page `id`. One that waits for a connection can begin after a later one.
    fn previous_page(&self, (pager, id): (Pager, PageId), room: u64, account: u64) -> Option<&SentPage> {
        let alike = self.pages.iter().filter(|page| (page.pager, page.room, page.account) == (pager, room, account));
        alike.filter(|page| page.id < id).max_by_key(|page| page.id)
    }

    /// Checks that a page for a step that is over is the only such page of its process, unless the step pages `@all`.
    fn check_late_page(&mut self, model: &Model, incident: &Incident, step: &Step, sent: &SentPage) {
        let is_for_all = self.targets(model, incident, step, sent.began).contains(&Target::All);
        let other = self.pages.iter().find(|other| {
            (other.pager, other.incident, other.late_for) == (sent.pager, sent.incident, sent.late_for)
                && (other.account == sent.account || !is_for_all)
        });
        ensure!(Acknowledgements, other.is_none(), "{step:?} is over, and followed by {other:?} and {sent:?}");
        self.count("pages_on_their_way");
    }

    /// Checks that a leader pauses between two pages of a room to an account, and counts no more incidents than can be waiting.
    fn check_bundling(&mut self, model: &Model, sent: &SentPage) {
        let previous = self.previous_page((sent.pager, sent.id), sent.room, sent.account);
        if let Some(previous) =
            previous.filter(|previous| previous.term == sent.term && self.has_steady_clocks()).cloned()
        {
            self.check_pause(model, &previous, sent);
        }
        if sent.count > 1 {
            let is_waiting = |incident: &&Incident| {
                let mut steps = incident.steps.iter().rev();
                incident.id >= sent.incident
                    && steps.any(|step| {
                        self.can_page(model, sent.began, (sent.pager, sent.id), incident, step, sent.account)
                    })
            };
            let waiting = model.paging.incidents(sent.room).filter(is_waiting).count();
            ensure!(Bundling, sent.count <= waiting, "{sent:?} counts more than the {waiting} that can be waiting");
            self.count("bundles");
        }
    }

    /// Records that a command or a push has ended.
    pub fn record_end(&mut self, pager: Pager, id: PageId, channel: Channel, outcome: PageResult) {
        if channel == Channel::Command {
            self.note_if_commands_full(pager);
            self.phones.ended_commands.push((pager, self.now()));
        }
        if let Some(run) = self.attempt_runs.extract_if(.., |run| (run.pager, run.page) == (pager, id)).next() {
            for at in run.attempts {
                self.attempts[at].outcomes.push(outcome);
            }
            return;
        }
        let page = self.find_page(pager, id).expect("it has begun");
        page.running.retain(|running| *running != channel);
        page.outcomes.push((channel, outcome));
    }

    /// Returns whether a page that this process began before `time` is still running, or can be waiting for a lost answer.
    pub fn has_page_from_before(&self, pager: Pager, time: Time) -> bool {
        let is_awaited =
            |one: &Attempt| one.leader == pager && !one.has_answer_arrived && self.now() < one.asked_at + ANSWER_MAX;
        let mut running = self.attempt_runs.iter().filter(|run| run.pager == pager).flat_map(|run| &run.attempts);
        self.pages.iter().any(|page| page.pager == pager && page.began < time && !page.running.is_empty())
            || self.attempts.iter().any(|one| one.asked_at < time && is_awaited(one))
            || running.any(|at| self.attempts[*at].asked_at < time)
    }
}

/// Checks that the entries with the ids from `first` to `last` have caused exactly the model's notices and events of incidents.
pub fn check_incident_events(model: &Model, first: u64, last: u64, effects: &[Effect]) {
    let mut actual: Vec<(u64, String)> = Vec::new();
    for effect in effects {
        match effect {
            Effect::Event(event) if INCIDENT_EVENTS.contains(&event.what.as_str()) => {
                actual.push((event.at.0, format!("{}|{}|{}", event.what, event.by, event.value)));
            }
            Effect::MessagePosted { message, facts, .. }
                if facts.iter().any(|it| matches!(it, Fact::Incident { .. })) =>
            {
                actual.push((message.id.0, format!("triggered|{}|{}", message.from, message.id)));
            }
            // A reply is a new text of the cluster's own incident.
            Effect::MessagePosted { message, facts, .. }
                if message.from.as_str() == PAGER && !facts.iter().any(|it| matches!(it, Fact::Replied(_))) =>
            {
                actual.push((message.id.0, format!("notice|{}", message.text)));
            }
            _ => {}
        }
    }
    let mut expected: Vec<(u64, String)> = model.paging.events_between(first, last).cloned().collect();
    // The specification does not order the events of one entry.
    actual.sort();
    expected.sort();
    if let Some((id, event)) = actual.iter().find(|event| expected.binary_search(event).is_err()) {
        let invariant = match event.split('|').next() {
            Some("paged") => Invariant::NoSkips,
            Some("triggered") => Invariant::Heartbeats,
            _ => Invariant::Incidents,
        };
        fail(invariant, format!("{id} causes {event}, and the model has only {expected:?}"));
    }
    ensure!(Incidents, actual == expected, "the events are {actual:?}, and the model has {expected:?}");
}

/// Checks an answer to `incidents` that was given while these entries were the newest. It is read in parts, so an incident that is
/// opened or resolved meanwhile may be missing, and so may all if the account has left the room.
pub fn check_incident_list(model: &Model, room: &str, listed: &[u64], during: RangeInclusive<Index>) {
    let first = model.id_at(*during.start());
    let last = model.id_at(*during.end());
    let may_be_listed = |id: &u64| {
        model.paging.incident(*id).is_some_and(|one| model.rooms.name(one.room) == room && one.resolved > first)
    };
    ensure!(Incidents, listed.is_sorted() && listed.iter().all(may_be_listed), "{room} lists {listed:?} after {first}");
    let is_unchanged = |id: &u64| !model.rooms.membership_changes(*id).any(|at| (first..=last).contains(&at));
    if let Some(id) = model.rooms.living(room).filter(is_unchanged) {
        let missing = model.paging.unresolved(id).find(|one| one.id <= first && !listed.contains(&one.id));
        ensure!(Incidents, missing.is_none(), "{room} lists {listed:?}, and not {missing:?}");
    }
}
