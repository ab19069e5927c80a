//! Decides what a room's due timers call for: whom each step pages, and which entries need no page.

use std::collections::{BTreeMap, BTreeSet};

use chat::pager::{DueWork, Incident, LeaderRecord, PageReport, PageResult, Step};
use chat::{AccountId, Millis};

use crate::on_call::order::Order;

/// A timer that starts further in the future than this many milliseconds shows that the clocks were set back.
pub(super) const CLOCK_TOLERANCE_MILLIS: u64 = 500;

/// The rounds that a replica makes for an incident while it pages alone.
const ROUNDS_ALONE: u64 = 3;

/// The work that is due in one room.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// The steps for each account, oldest incident first.
    pub steps: BTreeMap<AccountId, Vec<Step>>,
    /// The steps that page `@all`, because nobody is on call.
    pub steps_for_all: Vec<Step>,
    /// The log entries that need no page, such as those for expired acknowledgements.
    pub records: Vec<LeaderRecord>,
    /// The on-call order of this moment. The id of the room stands for `@all`.
    pub order: Vec<AccountId>,
}

impl Plan {
    /// Plans the work of a room, except for the steps in `begun`, whose pages are on their way.
    pub fn new(room: AccountId, work: &DueWork, begun: &BTreeSet<Step>, is_listed: bool, now: Millis) -> Self {
        let order = Order::new(&work.schedule).with_fallback(work.schedule.duty.time_at(now), Some(room));
        let mut plan = Self::default();
        let mut expired = Vec::new();
        let mut rerouted = Vec::new();
        let mut skipped = Vec::new();
        let mut snoozed = Vec::new();
        for incident in work.incidents.iter().filter(|incident| !begun.contains(&incident.step())) {
            let steps = match next_account(incident, &order).filter(|account| *account != room) {
                _ if incident.acknowledged_by.is_some() => &mut expired,
                _ if work.snoozed.contains(&incident.id) => &mut snoozed,
                Some(account) if work.schedule.available.contains(&account) => plan.steps.entry(account).or_default(),
                Some(_) => &mut rerouted,
                None if !work.everyone.is_empty() => &mut plan.steps_for_all,
                None => &mut skipped,
            };
            steps.push(incident.step());
        }
        if work.latest_start.is_some_and(|start| is_in_future(start, now)) {
            plan.records.push(LeaderRecord::RestartTimers);
        }
        plan.records.extend(in_entries(&expired).map(LeaderRecord::AckExpired));
        plan.records.extend(in_entries(&snoozed).map(LeaderRecord::Snoozed));
        plan.records.extend(in_entries(&rerouted).map(LeaderRecord::Reroute));
        let nobody = PageReport {
            account: room,
            result: PageResult::Nobody,
            is_listed,
            is_online: false,
            order: Vec::new(),
            urgency: None,
        };
        plan.records.extend(step_records(&nobody, &skipped));
        plan.records.extend(work.has_departures.then_some(LeaderRecord::Withdraw));
        plan.records.extend(work.has_notice.then_some(LeaderRecord::Notice));
        Self { order, ..plan }
    }
}

/// Drops the incidents of a draft that have had all their rounds. Nothing but a tap could stop them, and a phone may have no route for that.
pub(super) fn limit_rounds(work: &mut DueWork, now: Millis) {
    let people = Order::new(&work.schedule).at(work.schedule.duty.time_at(now)).len().max(1) as u64;
    let steps_max = |incident: &Incident| ROUNDS_ALONE * if incident.only.is_some() { 1 } else { people };
    work.incidents.retain(|incident| incident.acknowledged_by.is_some() || incident.steps < steps_max(incident));
}

/// Returns the account that the incident's next step pages, or `None` if nobody is on call.
fn next_account(incident: &Incident, order: &[AccountId]) -> Option<AccountId> {
    let not_yet_paged = || order.iter().find(|account| !incident.round.contains(account));
    incident.only.or_else(|| not_yet_paged().or(order.first()).copied())
}

/// Returns whether `time` is more than `CLOCK_TOLERANCE_MILLIS` after `now`. For the stored time of a past event, that
/// shows that the clocks were set back.
pub(super) fn is_in_future(time: Millis, now: Millis) -> bool {
    time.0 > now.0.saturating_add(CLOCK_TOLERANCE_MILLIS)
}

/// Returns the entries that end these steps.
pub(super) fn step_records(report: &PageReport, steps: &[Step]) -> Vec<LeaderRecord> {
    // Each step causes two events.
    let groups = steps.chunks(chat::limits::STEPS_PER_ENTRY_MAX / 2);
    groups.map(|steps| LeaderRecord::PageResult(report.clone(), steps.to_vec())).collect()
}

/// Splits steps into groups that each fit one log entry.
fn in_entries(steps: &[Step]) -> impl Iterator<Item = Vec<Step>> {
    steps.chunks(chat::limits::STEPS_PER_ENTRY_MAX).map(<[Step]>::to_vec)
}
