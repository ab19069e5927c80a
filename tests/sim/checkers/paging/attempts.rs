//! Checks the attempts: the leader's requests that another replica send a page, and the commands that follow from them.

use chat::PageResult;
use plainsong_replica::replica::paging::{Page, PageId};
use plainsong_replica::wire::paging::{AttemptEnd, AttemptId, PageRequest, PagingLine};

use super::{Channel, Pager, Paging};
use crate::sim::checkers::model::{Model, Step};
use crate::sim::checkers::{Invariant, ensure, fail};
use crate::sim::world::Time;

/// The number of other replicas that may run the command for one page.
pub const ATTEMPTS_MAX: usize = 2;

/// A request to send a page, and what has become of it.
#[derive(Clone, Debug)]
pub struct Attempt {
    pub leader: Pager,
    pub id: AttemptId,
    pub request: PageRequest,
    pub asked_at: Time,
    /// The host that was asked.
    pub host: usize,
    /// The process that has received the request, and when.
    received: Option<(Pager, Time)>,
    /// The page for which that process has started its command.
    page: Option<PageId>,
    pub outcome: Option<PageResult>,
    pub answer: Option<AttemptEnd>,
    pub has_answer_arrived: bool,
}

impl Attempt {
    pub fn is_for(&self, incident: u64, step: &Step) -> bool {
        self.request.steps.iter().any(|one| (one.incident.0, one.version) == (incident, step.since))
    }

    /// Returns the page for which a process is running this attempt's command.
    pub fn running_in(&self, pager: Pager) -> Option<PageId> {
        self.page.filter(|_| self.outcome.is_none() && self.received.is_some_and(|(by, _)| by == pager))
    }
}

impl Paging {
    /// Checks a line that a process sends to another host.
    pub fn check_sent_line(&mut self, now: Time, from: Pager, to: usize, line: &PagingLine) {
        match line {
            PagingLine::Setup(_) => {}
            PagingLine::Try(id, request) => {
                let own = self.find_page(from, PageId(id.page)).and_then(|page| page.command_outcome());
                let has_failed = own.map_or(!from.is_configured, |outcome| outcome != PageResult::Accepted);
                ensure!(Attempts, has_failed, "{from:?} passes on {request:?}, and its own command has not failed");
                self.attempts.push(Attempt {
                    leader: from,
                    id: *id,
                    request: request.clone(),
                    asked_at: now,
                    host: to,
                    received: None,
                    page: None,
                    outcome: None,
                    answer: None,
                    has_answer_arrived: false,
                });
            }
            PagingLine::Tried(id, end) => self.attempt_mut(*id, from.host).answer = Some(*end),
        }
    }

    pub fn record_received_line(&mut self, now: Time, from: usize, to: Pager, line: &PagingLine) {
        match line {
            PagingLine::Setup(setup) if !setup.rooms.is_empty() => {
                self.knows_rooms_since.entry(to.origin()).or_insert(now);
            }
            PagingLine::Setup(_) => {}
            PagingLine::Try(id, _) => self.attempt_mut(*id, to.host).received = Some((to, now)),
            PagingLine::Tried(id, _) => self.attempt_mut(*id, from).has_answer_arrived = true,
        }
    }

    fn attempt_mut(&mut self, id: AttemptId, host: usize) -> &mut Attempt {
        self.attempts.iter_mut().rfind(|one| (one.id, one.host) == (id, host)).expect("it was requested")
    }

    /// Checks that a command which begins for a leader was requested, and that a majority can have confirmed it since.
    pub fn check_attempt(&mut self, model: &Model, pager: Pager, page: &Page) {
        let incident = Self::check_description(model, page);
        let justifies = |attempt: &Attempt| {
            let Some((by, received)) = attempt.received else { return false };
            let was_awaited = |step: &Step| !step.is_over() || received <= self.commits[&step.until].at;
            (by, attempt.page, attempt.answer) == (pager, None, None)
                && model.name_of(attempt.request.account.0) == page.account.as_str()
                && incident.steps.iter().any(|step| attempt.is_for(incident.id, step) && was_awaited(step))
        };
        let Some(at) = self.attempts.iter().position(justifies) else {
            fail(Invariant::Attempts, format!("{pager:?} sends {page:?}, which no majority can have confirmed"));
        };
        self.attempts[at].page = Some(page.id);
        let runs =
            self.attempts.iter().filter(|other| other.id == self.attempts[at].id && other.page.is_some()).count();
        ensure!(Attempts, runs <= ATTEMPTS_MAX, "{runs} other replicas send {page:?}");
        self.count(if runs == 1 { "attempts" } else { "second_attempts" });
        self.check_command(pager, page);
    }

    /// Returns the pages whose command a process is running, for itself or for a leader.
    pub fn running_commands(&self, pager: Pager) -> Vec<PageId> {
        let own = self.pages.iter().filter(|page| page.pager == pager && page.running.contains(&Channel::Command));
        own.map(|page| page.id).chain(self.attempts.iter().filter_map(|one| one.running_in(pager))).collect()
    }
}
