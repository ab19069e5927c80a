//! Checks the attempts: the leader's requests that another replica send a page, and the commands and calls that follow from them.

use chat::pager::PageResult;
use plainsong_replica::replica::paging::{Page, PageId};
use plainsong_replica::wire::paging::{self as wire, AttemptEnd, AttemptId, PageRequest, PagingLine};

use super::phones::is_final_refusal;
use super::{COMMANDS_MAX, Channel, Pager, Paging};
use crate::checkers::ensure;
use crate::checkers::model::{Model, Step};
use crate::world::{MS, Time};

/// The number of other replicas that may try one channel of a page.
pub const ATTEMPTS_MAX: usize = 2;
/// The shortest time after which a leader takes a peer for silent.
const SILENCE_MIN: Time = 200 * MS;
/// How long a line waits in the mailbox of a running replica.
const MAILBOX_MAX: Time = 5 * MS;

/// A request to send a page, and what has become of it.
#[derive(Clone, Debug)]
pub struct Attempt {
    pub leader: Pager,
    pub id: AttemptId,
    pub request: PageRequest,
    pub asked_at: Time,
    /// The host that was asked.
    pub host: usize,
    /// Each process that has received the request, and when. It is repeated on each new link.
    receipts: Vec<(Pager, Time)>,
    /// The outcomes of the commands that can have run for it.
    pub outcomes: Vec<PageResult>,
    pub answers: Vec<AttemptEnd>,
    pub has_answer_arrived: bool,
    /// When the answer arrived, if the leader can have stopped waiting for it by then.
    late_answer_at: Option<Time>,
}

/// A command or a call that is running for a leader.
#[derive(Debug)]
pub struct AttemptRun {
    pub pager: Pager,
    pub page: PageId,
    channel: Channel,
    /// The positions of the attempts that it can belong to. Two leaders can ask for the same page.
    pub attempts: Vec<usize>,
}

pub fn channel_of(id: AttemptId) -> Channel {
    match id.channel {
        wire::Channel::Command => Channel::Command,
        wire::Channel::Phone(method) => Channel::Phone(method),
    }
}

impl Attempt {
    pub fn is_for(&self, incident: u64, step: &Step) -> bool {
        self.request.steps.iter().any(|one| (one.incident.0, one.version) == (incident, step.since))
    }

    pub fn was_declined(&self) -> bool {
        self.answers.contains(&AttemptEnd::Declined)
    }
}

impl Paging {
    /// Checks a line that a process sends to another host.
    pub fn check_sent_line(&mut self, now: Time, from: Pager, to: usize, line: &PagingLine) {
        match line {
            PagingLine::Setup(_)
            | PagingLine::Health(_)
            | PagingLine::Outage(..)
            | PagingLine::PollTaps
            | PagingLine::Kept(_) => {}
            PagingLine::Try(id, _) if self.attempts.iter().any(|one| (one.id, one.host) == (*id, to)) => {
                self.count("repeated_attempts")
            }
            PagingLine::Try(id, request) => {
                let earlier = self.attempts.iter().filter(|one| one.id == *id && !one.was_declined()).count();
                ensure!(Attempts, earlier < ATTEMPTS_MAX, "{earlier} replicas were asked for {request:?} already");
                self.count(if earlier == 0 { "attempts" } else { "second_attempts" });
                let channel = channel_of(*id);
                let own = self.find_page(from, PageId(id.page)).and_then(|page| page.outcome(channel));
                // The leader can give up on a replica just before it reads the answer in its mailbox.
                let is_read = |one: &Attempt| {
                    one.has_answer_arrived && one.late_answer_at.is_none_or(|at| at + MAILBOX_MAX < now)
                };
                let answered = self.attempts.iter().filter(|one| one.id == *id && is_read(one));
                let refusal =
                    answered.flat_map(|one| &one.outcomes).chain(&own).find(|outcome| is_final_refusal(outcome));
                ensure!(Services, refusal.is_none(), "{from:?} passes on {request:?} after {refusal:?}");
                let since = self.commits[&request.steps[0].version].at;
                let has_failed = own
                    .map_or(!from.is_configured || self.may_have_skipped(from, channel, since), |outcome| {
                        outcome != PageResult::Accepted
                    });
                ensure!(Attempts, has_failed, "{from:?} passes on {request:?}, and its own {channel:?} has not failed");
                self.attempts.push(Attempt {
                    leader: from,
                    id: *id,
                    request: request.clone(),
                    asked_at: now,
                    host: to,
                    receipts: Vec::new(),
                    outcomes: Vec::new(),
                    answers: Vec::new(),
                    has_answer_arrived: false,
                    late_answer_at: None,
                });
            }
            PagingLine::Tried(id, end) => self.attempt_mut(*id, from.host).answers.push(*end),
        }
    }

    pub fn record_received_line(&mut self, now: Time, from: usize, to: Pager, line: &PagingLine) {
        match line {
            PagingLine::Setup(setup) if !setup.rooms.is_empty() => {
                self.knows_rooms_since.entry(to.origin()).or_insert(now);
            }
            PagingLine::Setup(_)
            | PagingLine::Health(_)
            | PagingLine::Outage(..)
            | PagingLine::PollTaps
            | PagingLine::Kept(_) => {}
            PagingLine::Try(id, _) => self.attempt_mut(*id, to.host).receipts.push((to, now)),
            PagingLine::Tried(id, _) => {
                let attempt = self.attempt_mut(*id, from);
                attempt.has_answer_arrived = true;
                attempt.late_answer_at = (attempt.asked_at + SILENCE_MIN < now).then_some(now);
            }
        }
    }

    fn attempt_mut(&mut self, id: AttemptId, host: usize) -> &mut Attempt {
        self.attempts.iter_mut().rfind(|one| (one.id, one.host) == (id, host)).expect("it was requested")
    }

    /// Checks that a command or a call which begins for a leader was requested, and that a majority can have confirmed it since.
    pub fn check_attempt(&mut self, model: &Model, pager: Pager, page: &Page, channel: Channel) {
        let incident = Self::check_description(model, page);
        let justifies = |attempt: &Attempt| {
            let Some(&(_, received)) = attempt.receipts.iter().find(|(by, _)| *by == pager) else { return false };
            let was_awaited = |step: &Step| step.stopped_by().is_none_or(|id| received <= self.commits[&id].at);
            attempt.answers.len() < attempt.receipts.len()
                && channel_of(attempt.id) == channel
                && model.name_of(attempt.request.account.0) == page.account.as_str()
                && incident.steps.iter().any(|step| attempt.is_for(incident.id, step) && was_awaited(step))
        };
        let attempts: Vec<usize> = (0..self.attempts.len()).filter(|at| justifies(&self.attempts[*at])).collect();
        ensure!(Attempts, !attempts.is_empty(), "{pager:?} sends {page:?}, which no majority can have confirmed");
        self.attempt_runs.push(AttemptRun { pager, page: page.id, channel, attempts });
        if channel == Channel::Command { self.check_command(pager, page) } else { self.check_phone_page(page) }
    }

    /// Returns whether a process can be at its limit on commands, which includes those that it is confirming for a leader.
    pub(super) fn are_commands_full(&self, pager: Pager) -> bool {
        let is_open = |one: &&Attempt| one.answers.is_empty() && one.receipts.iter().any(|(by, _)| *by == pager);
        self.running_commands(pager).len() + self.attempts.iter().filter(is_open).count() >= COMMANDS_MAX
    }

    /// Returns the pages whose command a process is running, for itself or for a leader.
    pub fn running_commands(&self, pager: Pager) -> Vec<PageId> {
        let own = self.pages.iter().filter(|page| page.pager == pager && page.running.contains(&Channel::Command));
        own.map(|page| page.id)
            .chain(
                self.attempt_runs
                    .iter()
                    .filter(|run| run.pager == pager && run.channel == Channel::Command)
                    .map(|run| run.page),
            )
            .collect()
    }
}
