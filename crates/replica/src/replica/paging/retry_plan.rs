//! Decides when a room tries a service again, and whom it pages then.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::limits::STEPS_PER_ENTRY_MAX;
use chat::pager::{ContactMethod, LeaderRecord, PageResult, ServiceFailure, Step, Unreached, UnreachedIncident};
use chat::{AccountId, Millis};

use super::channels::PUSHOVER_PAUSE;
use super::context::Cx;
use super::page::PageId;
use crate::on_call::order::Order;
use crate::wire::paging::PageRequest;

/// The seconds before each retry. They stay short for 45 seconds, and start over when a probe finds that the service is back.
const PAUSES: [u64; 12] = [1, 2, 4, 8, 10, 10, 10, 15, 30, 60, 120, 300];

/// A listed room, and a service.
pub(super) type RetryKey = (AccountId, ContactMethod);

/// The retries of one room through one service.
#[derive(Debug)]
pub(super) struct Retries {
    method: ContactMethod,
    /// When the next pass begins, or `None` if that depends on the one in progress.
    pub due: Option<Instant>,
    pub passes: usize,
    pub pass: Option<Pass>,
    /// The latest failure for each account, or `None` if the service has recovered from it.
    pub failures: BTreeMap<AccountId, Option<ServiceFailure>>,
    working_since: Option<Instant>,
}

/// One attempt to reach somebody for each unreached incident. It is empty while they are being read.
#[derive(Debug, Default)]
pub(super) struct Pass {
    pub waiting: VecDeque<PageRequest>,
    pub open: BTreeSet<PageId>,
    pub escalate: Duration,
    /// Until the service has answered for the first person, it gets no further request.
    pub is_service_back: bool,
    /// The steps of the incidents that page one person.
    pub steps: BTreeSet<Step>,
    /// The steps of those that page `@all`, each with the number of members that it has reached.
    pub steps_for_all: BTreeMap<Step, u8>,
    members: u8,
}

pub(super) fn can_pass(failure: ServiceFailure) -> bool {
    use ServiceFailure::{Broken, Certificate, NoAnswer, NotSetUp, RateLimit};
    matches!(failure, NoAnswer | Broken | RateLimit | Certificate | NotSetUp)
}

impl Retries {
    pub fn new(cx: &Cx<'_>, method: ContactMethod) -> Self {
        let working_since = cx.paging_health.working_since.get(&method).copied();
        let mut retries = Self { method, due: None, passes: 0, pass: None, failures: BTreeMap::new(), working_since };
        retries.start_over(cx.now.at);
        retries
    }

    pub fn start_over(&mut self, now: Instant) {
        self.passes = 0;
        self.pause(now);
    }

    pub fn pause(&mut self, now: Instant) {
        let pause = Duration::from_secs(PAUSES[self.passes.min(PAUSES.len() - 1)]);
        self.due = Some(now + if self.method == ContactMethod::Pushover { pause.max(PUSHOVER_PAUSE) } else { pause });
    }

    pub fn notice_recovery(&mut self, cx: &Cx<'_>) {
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
                matches!(failure, ServiceFailure::InvalidToken | ServiceFailure::Terms)
                    || *failure == ServiceFailure::Quota && self.method == ContactMethod::Ntfy
            };
            failure.take_if(is_over);
        }
    }

    fn is_worth_trying(&self, account: AccountId) -> bool {
        self.failures.get(&account).copied().flatten().is_none_or(can_pass)
    }

    /// Chooses whom to page. `stalled` are the pages that have failed at this service, and still wait for another channel.
    pub fn plan(&mut self, room: AccountId, unreached: &Unreached, stalled: Vec<PageRequest>, now: Millis) -> Pass {
        let schedule = &unreached.schedule;
        let order = Order::new(schedule).at(schedule.duty.time_at(now));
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
    pub fn records_for_all(&self, room: AccountId) -> Vec<LeaderRecord> {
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

pub(super) fn retry_records(
    account: AccountId,
    result: PageResult,
    steps: &[Step],
) -> impl Iterator<Item = LeaderRecord> {
    steps.chunks(STEPS_PER_ENTRY_MAX / 2).map(move |steps| LeaderRecord::Retried(account, result, steps.to_vec()))
}
