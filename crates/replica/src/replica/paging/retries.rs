//! Tries ntfy and Pushover again while an incident's last page has reached nobody, and the cause can pass.
//!
//! ```text
//!  a pause ends  ->  read the unreached incidents  ->  page the first person  ->  failed: a longer pause
//!                                                                             ->  accepted: page any others, and log it
//! ```
//!
//! A *retry* uses one service and no step, and is logged only if it succeeds. Each room and service has its own pauses. The failures are in
//! the state, so a new leader continues. The command is never retried, because a call costs money.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::limits::STEPS_PER_ENTRY_MAX;
use chat::{
    AccountId, ContactMethod, Feature, LeaderEntry, LeaderRecord, Millis, PageResult, PagingAnswer, PagingQuery, Query,
    ServiceFailure, Step, Unreached, UnreachedIncident,
};
use plainsong_consensus::Term;

use super::channels::PUSHOVER_PAUSE;
use super::dispatcher::OpenPage;
use super::page::PageId;
use super::{Cx, Pager, Tag, confirm, now};
use crate::replica::fair_use::user::User;
use crate::replica::tasks::Consistency;
use crate::rotation::Rotation;
use crate::wire::paging::{Channel, PageRequest};

/// The seconds before each retry. They stay short for 45 seconds, and start over when a probe finds that the service is back.
const PAUSES: [u64; 12] = [1, 2, 4, 8, 10, 10, 10, 15, 30, 60, 120, 300];
/// The maximum number of retries in flight for one room and service.
const OPEN_MAX: usize = 4;

/// A listed room, and a service.
pub(super) type RetryKey = (AccountId, ContactMethod);

/// The retries of one room through one service.
#[derive(Debug)]
pub(super) struct Retries {
    method: ContactMethod,
    /// When the next pass begins, or `None` if that depends on the one in progress.
    due: Option<Instant>,
    passes: usize,
    pass: Option<Pass>,
    /// The latest failure for each account, or `None` if the service has recovered from it.
    failures: BTreeMap<AccountId, Option<ServiceFailure>>,
    working_since: Option<Instant>,
}

/// One attempt to reach somebody for each unreached incident. It is empty while they are being read.
#[derive(Debug, Default)]
struct Pass {
    waiting: VecDeque<PageRequest>,
    open: BTreeSet<PageId>,
    escalate: Duration,
    /// Until the service has answered for the first person, it gets no further request.
    is_service_back: bool,
    /// The steps of the incidents that page one person.
    steps: BTreeSet<Step>,
    /// The steps of those that page `@all`, each with the number of members that it has reached.
    steps_for_all: BTreeMap<Step, u8>,
    members: u8,
}

fn can_pass(failure: ServiceFailure) -> bool {
    use ServiceFailure::{Broken, Certificate, NoAnswer, NotSetUp, RateLimit};
    matches!(failure, NoAnswer | Broken | RateLimit | Certificate | NotSetUp)
}

impl Retries {
    fn new(cx: &Cx<'_>, method: ContactMethod) -> Self {
        let working_since = cx.paging_health.working_since.get(&method).copied();
        let mut retries = Self { method, due: None, passes: 0, pass: None, failures: BTreeMap::new(), working_since };
        retries.start_over(cx.now.at);
        retries
    }

    fn start_over(&mut self, now: Instant) {
        self.passes = 0;
        self.pause(now);
    }

    fn pause(&mut self, now: Instant) {
        let pause = Duration::from_secs(PAUSES[self.passes.min(PAUSES.len() - 1)]);
        self.due = Some(now + if self.method == ContactMethod::Pushover { pause.max(PUSHOVER_PAUSE) } else { pause });
    }

    fn notice_recovery(&mut self, cx: &Cx<'_>) {
        let since = cx.paging_health.working_since.get(&self.method).copied();
        if since <= self.working_since {
            return;
        }
        self.working_since = since;
        let due = self.due;
        self.start_over(cx.now.at);
        self.due = self.due.into_iter().chain(due).min();
        for failure in self.failures.values_mut() {
            // Only ntfy's probe sees the quota.
            let is_over = |failure: &mut ServiceFailure| {
                *failure == ServiceFailure::InvalidToken
                    || *failure == ServiceFailure::Quota && self.method == ContactMethod::Ntfy
            };
            failure.take_if(is_over);
        }
    }

    fn is_worth_trying(&self, account: AccountId) -> bool {
        self.failures.get(&account).copied().flatten().is_none_or(can_pass)
    }

    /// Chooses whom to page. `stalled` are the pages that have failed at this service, and still wait for another channel.
    fn plan(&mut self, room: AccountId, unreached: &Unreached, stalled: Vec<PageRequest>, now: Millis) -> Pass {
        let schedule = &unreached.schedule;
        let order = Rotation::new(schedule).order(schedule.duty.time_at(now));
        let mut pass = Pass {
            escalate: Duration::from_millis(schedule.paging.escalate.millis()),
            members: u8::try_from(unreached.everyone.len()).expect("`@all` pages at most 100 members"),
            ..Pass::default()
        };
        let mut steps = BTreeMap::<AccountId, Vec<Step>>::new();
        let mut covered = BTreeSet::new();
        for incident in unreached
            .incidents
            .iter()
            .filter(|incident| incident.failed.iter().any(|(_, result)| !result.is_unreachable()))
        {
            self.learn_logged_failures(room, incident, &unreached.everyone);
            let can_ring =
                |account: &AccountId| unreached.has_phone.get(account) == Some(&true) && self.is_worth_trying(*account);
            let accounts = if incident.only.is_none() && order.is_empty() {
                pass.steps_for_all.insert(incident.step, 0);
                unreached.everyone.iter().copied().filter(can_ring).collect()
            } else {
                let first = candidates(incident, &order).into_iter().find(can_ring);
                pass.steps.extend(first.map(|_| incident.step));
                Vec::from_iter(first)
            };
            for account in accounts {
                covered.insert(incident.step);
                steps.entry(account).or_default().push(incident.step);
            }
        }
        for request in stalled.into_iter().filter(|request| self.is_worth_trying(request.account)) {
            for step in request.steps.into_iter().filter(|step| !covered.contains(step)) {
                steps.entry(request.account).or_default().push(step);
            }
        }
        pass.waiting.extend(steps.into_iter().map(|(account, steps)| PageRequest {
            room,
            room_name: unreached.room.clone(),
            account,
            steps,
        }));
        pass.waiting
            .make_contiguous()
            .sort_by_key(|request| order.iter().position(|account| *account == request.account).unwrap_or(usize::MAX));
        pass
    }

    /// Keeps a new leader from repeating a request that was refused.
    fn learn_logged_failures(&mut self, room: AccountId, incident: &UnreachedIncident, everyone: &[AccountId]) {
        for (account, result) in &incident.failed {
            if let PageResult::Service(method, failure) = *result
                && method == self.method
            {
                for account in if *account == room { everyone } else { std::slice::from_ref(account) } {
                    self.failures.entry(*account).or_insert(Some(failure));
                }
            }
        }
    }
}

/// Returns whom a retry may page, in on-call order. Somebody who was reached, and has not answered, waits for the next round.
fn candidates(incident: &UnreachedIncident, order: &[AccountId]) -> Vec<AccountId> {
    let has_failed =
        |account: &AccountId| incident.has_more || incident.failed.iter().any(|(failed, _)| failed == account);
    match incident.only {
        Some(account) => vec![account],
        None if order.iter().any(has_failed) => order.iter().copied().filter(has_failed).collect(),
        None => order.to_vec(),
    }
}

impl Pass {
    fn records_for_all(&self, room: AccountId) -> Vec<LeaderRecord> {
        let mut by_result = BTreeMap::<PageResult, Vec<Step>>::new();
        for (step, &reached) in self.steps_for_all.iter().filter(|(_, reached)| **reached > 0) {
            let result = if reached >= self.members {
                PageResult::Accepted
            } else {
                PageResult::Partly { reached, of: self.members }
            };
            by_result.entry(result).or_default().push(*step);
        }
        by_result.iter().flat_map(|(result, steps)| retry_records(room, *result, steps)).collect()
    }
}

fn retry_records(account: AccountId, result: PageResult, steps: &[Step]) -> impl Iterator<Item = LeaderRecord> {
    steps.chunks(STEPS_PER_ENTRY_MAX / 2).map(move |steps| LeaderRecord::Retried(account, result, steps.to_vec()))
}

impl Pager {
    /// Returns the retries of a room through a service, and schedules the first if there were none.
    pub(super) fn ensure_retries(&mut self, cx: &Cx<'_>, key: RetryKey) -> Option<&mut Retries> {
        let leading = self.leading.as_mut().filter(|_| cx.formats.allows(Feature::PageRetries))?;
        Some(leading.retries.entry(key).or_insert_with(|| Retries::new(cx, key.1)))
    }

    /// Handles a page of a step that a service has failed to take on all replicas.
    pub(super) fn on_service_failed(
        &mut self,
        cx: &Cx<'_>,
        key: RetryKey,
        account: AccountId,
        failure: ServiceFailure,
    ) {
        if let Some(retries) = self.ensure_retries(cx, key) {
            retries.failures.insert(account, Some(failure));
            retries.start_over(cx.now.at);
        }
    }

    /// Begins the passes that are due, and the pages that they may send.
    pub(super) fn advance_retries(&mut self, cx: &mut Cx<'_>) {
        let Some(leading) = &mut self.leading else { return };
        for (&(room, method), retries) in &mut leading.retries {
            retries.notice_recovery(cx);
            if let Some(pass) = &mut retries.pass {
                while pass.open.len() < if pass.is_service_back { OPEN_MAX } else { 1 }
                    && let Some(request) = pass.waiting.pop_front()
                {
                    let id = self.dispatcher.begin_retry(request.clone(), method, pass.escalate);
                    pass.open.insert(id);
                    confirm(cx, Tag::Confirm(leading.term, id), request, true);
                }
            } else if !self.journal.is_writing(room) && retries.due.take_if(|due| *due <= cx.now.at).is_some() {
                retries.pass = Some(Pass::default());
                retries.passes += 1;
                let query = Query::Paging(PagingQuery::Unreached { room, method });
                cx.read(Tag::Unreached(leading.term, (room, method)), query, Consistency::Local, User::Replica);
            }
        }
    }

    pub(super) fn on_unreached(
        &mut self,
        cx: &Cx<'_>,
        term: Term,
        key @ (room, method): RetryKey,
        answer: Option<PagingAnswer>,
    ) {
        let Some(leading) = self.leading.as_mut().filter(|leading| leading.term == term) else { return };
        let retries = leading.retries.get_mut(&key).expect("they are kept during a pass");
        if let Some(PagingAnswer::Unreached(unreached)) = answer {
            let may_get_failures =
                self.dispatcher.is_paging(room) || self.journal.is_writing(room) || retries.due.is_some();
            let Some(unreached) = unreached.filter(|unreached| may_get_failures || !unreached.incidents.is_empty())
            else {
                leading.retries.remove(&key);
                return;
            };
            let stalled = self.dispatcher.stalled_pages(room, method).map(|(_, page)| page.request.clone()).collect();
            retries.pass = Some(retries.plan(room, &unreached, stalled, now(cx)));
        }
        self.end_pass_if_done(cx, key);
    }

    pub(super) fn on_retry_ended(&mut self, cx: &Cx<'_>, id: PageId, method: ContactMethod, page: &OpenPage) {
        let PageRequest { room, account, .. } = page.request;
        let Some(retries) = self.leading.as_mut().and_then(|leading| leading.retries.get_mut(&(room, method))) else {
            return;
        };
        let Some(pass) = retries.pass.as_mut().filter(|pass| pass.open.contains(&id)) else { return };
        pass.open.remove(&id);
        match page.report.result {
            PageResult::Service(_, failure) => {
                retries.failures.insert(account, Some(failure));
                if can_pass(failure) && !pass.is_service_back {
                    pass.waiting.clear();
                }
            }
            result if result.is_accepted() => {
                pass.is_service_back = true;
                for step in &page.steps {
                    pass.steps_for_all.entry(*step).and_modify(|reached| *reached += 1);
                }
                let own = Vec::from_iter(page.steps.iter().copied().filter(|step| pass.steps.contains(step)));
                for record in retry_records(account, result, &own) {
                    self.journal.push(LeaderEntry { room, record }, true);
                }
                self.accept_stalled_page(cx, method, page);
            }
            _ => {}
        }
        self.end_pass_if_done(cx, (room, method));
    }

    /// Lets a retry count for the page that still waits for another channel, if it had all of that page's incidents.
    fn accept_stalled_page(&mut self, cx: &Cx<'_>, method: ContactMethod, retry: &OpenPage) {
        let PageRequest { room, account, steps, .. } = &retry.request;
        let steps = BTreeSet::from_iter(steps);
        let is_covered = |page: &OpenPage| {
            page.request.account == *account && page.request.steps.iter().all(|step| steps.contains(step))
        };
        let stalled = self.dispatcher.stalled_pages(*room, method).find(|(_, page)| is_covered(page)).map(|(id, _)| id);
        if let Some(id) = stalled {
            self.end_channel(cx, id, Channel::Phone(method), Some(PageResult::Accepted));
        }
    }

    fn end_pass_if_done(&mut self, cx: &Cx<'_>, key @ (room, _): RetryKey) {
        let Some(retries) = self.leading.as_mut().and_then(|leading| leading.retries.get_mut(&key)) else { return };
        let Some(pass) = retries.pass.take_if(|pass| pass.waiting.is_empty() && pass.open.is_empty()) else { return };
        retries.pause(cx.now.at);
        for record in pass.records_for_all(room) {
            self.journal.push(LeaderEntry { room, record }, true);
        }
    }
}
