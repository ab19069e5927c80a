//! Compares each logged result with what the simulated commands and pushes really did.
//!
//! This is one link in a chain. Every step is logged in time (`oncall/ending.rs`), its result is true (here), the room is shown it
//! ([`super::check_incident_events`]), and `status` and the watchdog follow it (`oncall/monitoring.rs`).
//!
//! Holds: An accepted alert reaches a service that can wake a person, or its failure is visible.

use std::collections::BTreeSet;

use chat::pager::{PageResult, ServiceFailure};
use plainsong_replica::wire::paging::AttemptEnd;

use super::attempts::{ATTEMPTS_MAX, Attempt, channel_of};
use super::phones::is_final_refusal;
use super::{Channel, Pager, Paging, SentPage};
use crate::checkers::ensure;
use crate::checkers::model::{Incident, LoggedStep, Model, Report, Step, Target};
use crate::oncall::{COMMAND_ROOMS, SERVICES};
use crate::world::{SECOND, Time};

/// The time within which a process acts on a line that it has received, even if it is paused.
pub const HANDLED_MAX: Time = 5 * SECOND;
/// How long a page waits for a connection to a service.
pub const CONNECTION_WAIT_MAX: Time = 9 * SECOND;

/// A failure that was logged without the answers of some hosts. That is right only if the leader could not reach them, or has
/// spent its attempts on those that it could not.
#[derive(Debug)]
pub struct Untried {
    pub incident: u64,
    pub leader: usize,
    pub hosts: Vec<usize>,
    /// The number of attempts that were left for them.
    pub attempts: usize,
    /// Since when the step was awaited.
    pub since: Time,
}

/// A result that a process has logged for a step.
struct Claim<'a> {
    pager: Pager,
    incident: &'a Incident,
    step: &'a Step,
    report: &'a Report,
    is_late: bool,
}

impl Paging {
    pub(super) fn check_result(&mut self, model: &Model, logged: &LoggedStep, report: &Report) {
        let incident = model.paging.incident(logged.incident).expect("it was logged");
        let step = &incident.steps[logged.step];
        let claim = Claim { pager: self.pagers[&logged.origin], incident, step, report, is_late: logged.is_late };
        self.check_listing(model, &claim);
        let since = self.commits[&step.since].at;
        let [has_spared_logins, has_spared_quota] = [ServiceFailure::InvalidToken, ServiceFailure::Reserved]
            .map(|cause| self.reasons.has_skipped(None, Some(cause), since));
        let (possible, certain) = match logged.target {
            Target::Account(account) => (BTreeSet::from([account]), vec![account]),
            Target::All if logged.is_late || step.held < step.until => {
                (model.rooms.members_ever(incident.room), Vec::new())
            }
            Target::All => (
                model.rooms.members_ever(incident.room),
                model.rooms.available_throughout(incident.room, step.since, step.until),
            ),
            Target::Nobody => return,
        };
        let is_reached = |account: &u64| self.outcomes(&claim, *account).contains(&PageResult::Accepted);
        let reached = possible.iter().copied().filter(is_reached).count();
        let outcomes: Vec<PageResult> = possible.iter().flat_map(|account| self.outcomes(&claim, *account)).collect();
        let has_device = |account: &u64| self.has_pushes && model.tickets.is_subscribed_since(*account, step.since);
        let is_part_true = |part: &str| match part.split(':').collect::<Vec<_>>()[..] {
            ["accepted"] => reached > 0 && certain.iter().all(is_reached),
            ["partly", count, _] => (1..=reached).contains(&count.parse().expect("a number")),
            ["no-phone"] => {
                report.is_listed && possible.iter().any(|account| self.may_lack_phone(model, &claim, *account))
            }
            // An accepted page waits neither for a slow service, nor to learn whether its replica is being stopped.
            [_, "no-answer"] | ["killed"] if report.is_accepted() => report.is_listed,
            [method, "no-answer"] if self.may_have_waited(method, step) => report.is_listed,
            ["ntfy", "invalid-token"] if has_spared_logins => true,
            ["ntfy", "reserved" | "quota"] if has_spared_quota => true,
            ["no-command"] | [_, "not-set-up"] => report.is_listed && !claim.pager.is_configured,
            ["no-device"] => !report.is_listed && !certain.iter().any(has_device),
            _ => outcomes.iter().any(|outcome| outcome.to_string() == part),
        };
        let is_true = report.result.split('+').all(is_part_true);
        ensure!(Results, is_true, "the pages have ended with {outcomes:?}, and the log has {logged:?}");
        self.count(if logged.is_late { "late_results" } else { "results" });
        if report.is_accepted() {
            return;
        }
        self.count("failures");
        if logged.target != Target::All {
            let orders = model.possible_orders(incident.room, step, self.times_of(step, self.now()));
            ensure!(Results, orders.contains(&report.order), "{logged:?} has none of the orders {orders:?}");
        }
        if report.is_listed && !logged.is_late {
            for account in certain {
                let was_refused = self.outcomes(&claim, account).iter().any(is_final_refusal);
                for channel in self.channels_for(model, account, step) {
                    let is_final = match channel {
                        Channel::Phone(chat::pager::ContactMethod::Pushover) => was_refused,
                        Channel::Phone(_) => has_spared_quota,
                        Channel::Command | Channel::Push(_) => false,
                    };
                    if !is_final {
                        self.record_untried(&claim, account, channel);
                    }
                }
            }
        }
    }

    /// Returns whether the account can have had no channel, or has lost a phone before another replica could try it.
    fn may_lack_phone(&self, model: &Model, claim: &Claim, account: u64) -> bool {
        let channels = self.channels_for(model, account, claim.step);
        channels.is_empty()
            || self.attempts_for(claim, account).any(|attempt| !channels.contains(&channel_of(attempt.id)))
    }

    /// Returns whether a page can have waited in vain for a connection to a service, on any replica.
    fn may_have_waited(&self, method: &str, step: &Step) -> bool {
        let channel = Channel::Phone(SERVICES.into_iter().find(|one| one.as_str() == method).expect("a service"));
        self.pagers
            .values()
            .any(|pager| self.was_busy(*pager, channel, self.commits[&step.since].at + CONNECTION_WAIT_MAX))
    }

    /// Checks that a room counts as listed if the leader's config or any of its peers says so.
    fn check_listing(&self, model: &Model, Claim { pager, incident, step, report, .. }: &Claim) {
        let is_listed = COMMAND_ROOMS.contains(&model.rooms.name(incident.room));
        let told = self.knows_rooms_since.get(&pager.origin());
        let must_know = pager.is_configured || told.is_some_and(|at| at + HANDLED_MAX < self.commits[&step.since].at);
        let is_right = report.is_listed == is_listed || is_listed && !must_know;
        ensure!(Results, is_right, "{pager:?} logs {report:?} in {}", model.rooms.name(incident.room));
    }

    /// Returns the outcomes on which a claim about an account can rest.
    fn outcomes(&self, claim: &Claim, account: u64) -> Vec<PageResult> {
        let Claim { pager, incident, step, report, is_late } = *claim;
        // A step for `@all` that ends while its bundle is being confirmed is left out of the page, and still gets the bundle's result.
        let can_include = |page: &&SentPage| {
            (page.pager, page.room, page.account) == (pager, incident.room, account)
                && page.committed >= step.since
                && (is_late || page.incident == incident.id || page.incident < incident.id && page.count > 1)
        };
        let own = self.pages.iter().chain(&self.retries).filter(can_include).flat_map(|page| &page.outcomes);
        // Only a stop of its replica kills a command here, and the page is then the next leader's.
        own.filter(|(channel, outcome)| channel.is_push() != report.is_listed && *outcome != PageResult::Killed)
            .map(|(_, outcome)| *outcome)
            .chain(self.attempts_for(claim, account).flat_map(|attempt| attempt.outcomes.clone()))
            .collect()
    }

    fn attempts_for(&self, claim: &Claim, account: u64) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().filter(move |attempt| {
            (attempt.leader, attempt.request.account.0) == (claim.pager, account)
                && attempt.is_for(claim.incident.id, claim.step)
        })
    }

    /// Records the hosts that might still have sent a page which is logged as failed.
    fn record_untried(&mut self, claim: &Claim, account: u64, channel: Channel) {
        let is_retry =
            |one: &Attempt| self.retries.iter().any(|page| (page.pager, page.id.0) == (one.leader, one.id.page));
        let attempts: Vec<Attempt> = self
            .attempts_for(claim, account)
            .filter(|one| channel_of(one.id) == channel && !is_retry(one))
            .cloned()
            .collect();
        let leader = claim.pager.host;
        let since = self.commits[&claim.step.since].at;
        let untried = |hosts, attempts| Untried { incident: claim.incident.id, leader, hosts, attempts, since };
        let (asked, others): (Vec<usize>, Vec<usize>) = (0..self.turns.len())
            .filter(|host| *host != leader)
            .partition(|host| attempts.iter().any(|one| one.host == *host));
        // A re-elected leader sends the page again, and ignores the attempts of its previous term.
        let term = attempts.iter().map(|one| one.id.term).max();
        let is_awaited = |host: &usize| attempts.iter().any(|one| one.host == *host && Some(one.id.term) == term);
        for host in asked.into_iter().filter(is_awaited) {
            let mut answers = attempts.iter().filter(|one| one.host == host).flat_map(|one| &one.answers);
            if answers.all(|answer| *answer == AttemptEnd::Ran(PageResult::Accepted)) {
                self.untried.push(untried(vec![host], 1));
            }
        }
        if !attempts.iter().any(|one| one.answers.contains(&AttemptEnd::Obsolete)) {
            let spent = attempts.iter().filter(|one| !(one.was_declined() && one.has_answer_arrived)).count();
            self.untried.push(untried(others, ATTEMPTS_MAX.saturating_sub(spent)));
        }
    }
}
