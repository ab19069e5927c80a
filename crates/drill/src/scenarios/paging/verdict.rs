//! Compares the calls of the command and the `paged` events with the on-call order, and with the times at which the steps were due.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::page_command::Call;

/// How many milliseconds before its due time a page may go out. The cluster's time is not exactly that of the machine's clock.
const EARLY_MS_MAX: i64 = 500;

/// An incident that nobody acknowledges, alone in its room. Times are in milliseconds since the Unix epoch.
#[derive(Debug)]
pub struct Incident {
    pub id: String,
    pub room: String,
    /// The on-call order, which has at least two accounts and never changes.
    pub order: Vec<&'static str>,
    pub triggered_ms: i64,
    /// The incident's `paged` events, oldest first.
    pub steps: BTreeSet<Step>,
}

/// One step of an escalation, as its `paged` event records it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    pub logged_ms: i64,
    pub account: String,
}

/// How the pages that were sent compare with those that were due, for all incidents together.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The number of `paged` events.
    pub steps: usize,
    /// The number of incidents in which an account was not paged in its turn. Their later escalation steps are not
    /// checked.
    pub missed: usize,
    /// The number of calls that repeated the page of a step.
    pub repeated: usize,
    /// For each step, the time from when it was due to the start of its last call. Earlier calls do not count, because a command dies with
    /// its host.
    pub lateness_ms: Vec<i64>,
    /// A description of each violation, other than lateness.
    pub faults: Vec<String>,
}

/// Checks that each step of these incidents paged the right account, and measures how late it was. Steps are due `escalate` apart. `calls`
/// must include the calls of all logged steps, and may include those of later steps.
pub fn judge(incidents: &[Incident], calls: &[Call], escalate: Duration) -> Verdict {
    let mut verdict = Verdict::default();
    for incident in incidents {
        verdict.steps += incident.steps.len();
        let mut own = Vec::from_iter(calls.iter().filter(|call| call.incident == incident.id));
        own.sort_by_key(|call| call.started_ms);
        judge_incident(incident, &own, escalate, &mut verdict);
    }
    verdict
}

fn judge_incident(incident: &Incident, calls: &[&Call], escalate: Duration, verdict: &mut Verdict) {
    // Successive steps page different accounts, so successive calls for one account belong to the same step.
    let mut calls_by_step = calls.chunk_by(|one, next| one.account == next.account);
    let mut due_ms = incident.triggered_ms;
    for (number, (step, &expected)) in (1..).zip(incident.steps.iter().zip(incident.order.iter().cycle())) {
        let what = format!("step {number} in {}", incident.room);
        let calls = calls_by_step.next().unwrap_or_default();
        let called = calls.first().map_or("nobody", |call| &call.account);
        if step.account != expected || called != expected {
            verdict.missed += 1;
            verdict.faults.push(format!("{what} was for {expected}, but called {called} and logged {}", step.account));
            return;
        }
        if calls[0].started_ms < due_ms - EARLY_MS_MAX {
            verdict.faults.push(format!("{what} came {} ms early", due_ms - calls[0].started_ms));
        }
        verdict.repeated += calls.len() - 1;
        verdict.lateness_ms.push(calls[calls.len() - 1].started_ms - due_ms);
        due_ms = step.logged_ms + escalate.as_millis() as i64;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges an incident that was triggered at time 0 and pages anna, bob and carol, two seconds apart.
    fn judge_one(calls: &[(i64, &str)], steps: &[(i64, &str)]) -> Verdict {
        let call = |&(started_ms, account): &(i64, &str)| Call {
            started_ms,
            account: account.to_owned(),
            incident: "52".to_owned(),
        };
        let incident = Incident {
            id: "52".to_owned(),
            room: "#ops".to_owned(),
            order: vec!["anna", "bob", "carol"],
            triggered_ms: 0,
            steps: steps.iter().map(|&(logged_ms, account)| Step { logged_ms, account: account.to_owned() }).collect(),
        };
        judge(&[incident], &Vec::from_iter(calls.iter().map(call)), Duration::from_secs(2))
    }

    #[test]
    fn a_repeated_page_is_counted_and_is_as_late_as_its_last_call() {
        let calls = [(10, "anna"), (2_220, "bob"), (2_900, "bob"), (5_130, "carol")];
        let verdict = judge_one(&calls, &[(200, "anna"), (3_100, "bob")]);
        assert_eq!(verdict, Verdict { steps: 2, repeated: 1, lateness_ms: vec![10, 700], ..Verdict::default() });
    }

    #[test]
    fn an_account_that_is_skipped_or_logged_without_a_call_is_missed() {
        let skipped = judge_one(&[(10, "anna"), (2_220, "carol")], &[(200, "anna"), (2_400, "carol")]);
        let uncalled = judge_one(&[(10, "anna"), (4_420, "carol")], &[(200, "anna"), (2_400, "bob")]);
        let uncalled_at_the_end = judge_one(&[(10, "anna")], &[(200, "anna"), (2_400, "bob")]);
        let logged_twice = judge_one(&[(10, "anna"), (2_220, "bob")], &[(200, "anna"), (300, "anna")]);
        for verdict in [skipped, uncalled, uncalled_at_the_end, logged_twice] {
            assert_eq!(verdict.missed, 1, "{verdict:?}");
            assert!(verdict.faults[0].starts_with("step 2 in #ops was for bob"), "{verdict:?}");
        }
    }

    #[test]
    fn a_page_long_before_its_due_time_is_a_fault() {
        let verdict = judge_one(&[(10, "anna"), (900, "bob")], &[(200, "anna"), (1_100, "bob")]);
        assert_eq!(verdict.faults, ["step 2 in #ops came 1300 ms early"]);
    }
}
