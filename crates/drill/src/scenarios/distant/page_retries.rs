//! `oncall.command` fails on the leader, and another site sends the page.

use std::time::{Duration, Instant};

use super::scenario::Scenario;
use crate::load::ACK_WAIT;
use crate::page_command::{await_call, count_failures, fail_at, read_calls};
use crate::stage::{DrillRun, create_accounts};
use crate::{DrillError, LineClient, wait_until};

/// The config lines of the drill, with a room for each of its cases. Without `avoid_as_leader`, a cut link would move the leader.
pub const CONFIG: &str = "avoid_as_leader: [3]
oncall: { command: ./page.sh, rooms: ['#leader', '#two_hosts', '#cut_1_2', '#dark_2', '#dark_3'] }";
/// The page starts within this time after the trigger, also in the short form.
const PAGE_LIMIT: Duration = Duration::from_secs(30);
const ON_CALL: &str = "anna";

struct Case {
    name: &'static str,
    /// The replicas whose command fails. Replica 1 leads.
    failing: &'static [u16],
    /// The links that are cut just before the trigger, so that the leader has not noticed it yet.
    cuts: &'static [[u16; 2]],
}

const CASES: [Case; 5] = [
    Case { name: "leader", failing: &[1], cuts: &[] },
    Case { name: "two_hosts", failing: &[1, 2], cuts: &[] },
    Case { name: "cut_1_2", failing: &[1], cuts: &[[1, 2]] },
    Case { name: "dark_2", failing: &[1], cuts: &[[1, 2], [2, 3]] },
    Case { name: "dark_3", failing: &[1], cuts: &[[1, 3], [2, 3]] },
];

/// Triggers an incident in each case. Its page must go out once, in time, and without an election.
pub fn page_from_other_sites(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        create_accounts(&scenario.stage.cluster, 1, &[ON_CALL])?;
        // A listed room that is missing would fail `status --check`.
        let mut client = scenario.stage.cluster.connect(1, ACK_WAIT)?;
        client.request_with_retries(&format!("login|{ON_CALL}"))?;
        for case in &CASES {
            client.request_with_retries(&format!("join|#{}", case.name))?;
        }
        drop(client);
        scenario.stage.route(&[1]);
        let incidents: Vec<String> = CASES.iter().map(|case| check_case(scenario, case)).collect::<Result<_, _>>()?;
        // This also finds a site that sends an old page when its link is back.
        let paged = Vec::from_iter(read_calls(&scenario.stage.cluster)?.into_iter().map(|call| call.incident));
        scenario.stage.check(paged == incidents, &format!("the incidents {incidents:?} made the pages {paged:?}"));
        Ok(())
    })
}

/// Returns the id of the case's incident.
fn check_case(scenario: &mut Scenario, &Case { name, failing, cuts }: &Case) -> Result<String, DrillError> {
    let mut client = scenario.stage.cluster.connect(1, ACK_WAIT)?;
    client.request_with_retries(&format!("login|{ON_CALL}"))?;
    client.request_with_retries(&format!("set|#{name}|rotation|{ON_CALL}"))?;
    let term = scenario.term()?;
    let failures = count_failures(&scenario.stage.cluster)?;
    fail_at(scenario.stage.mark_fault(name), failing)?;
    for &[one, other] in cuts {
        scenario.sites().cut(one, &[other]);
    }

    let triggered = Instant::now();
    let reply = client.request_with_retries(&format!("@{name}|trigger|#{name}|||disk 3 is full"))?;
    let incident = reply.last.split('|').nth(2).unwrap_or_default().to_owned();
    await_call(&scenario.stage.cluster, &incident, PAGE_LIMIT.saturating_sub(triggered.elapsed()))?;
    scenario.report_times(&format!("{name}_ms"), &[triggered.elapsed()]);
    let has_failed = count_failures(&scenario.stage.cluster)? > failures;
    scenario.stage.check(has_failed, &format!("no command failed in #{name}"));
    let result = await_result(&mut client, name)?;
    scenario.stage.check(result.ends_with(&format!("|{ON_CALL}|{incident}|accepted|")), &format!("got {result}"));
    client.request_with_retries(&format!("resolve|{incident}"))?;

    scenario.stage.heal("all links work");
    scenario.sites().set_loss(0.0);
    scenario.await_healthy(1)?;
    scenario.check_no_election(term, &format!("the page in #{name}"))?;
    Ok(incident)
}

/// Waits for the next `page_result` event of a room, which is named without its `#`.
fn await_result(client: &mut LineClient, room: &str) -> Result<String, DrillError> {
    let is_result = |event: &str| event.starts_with(&format!("event|#{room}|")) && event.contains("|page_result|");
    wait_until("the room shows the page's result", ACK_WAIT, || match client.event() {
        Ok(event) if !is_result(&event) => None,
        other => Some(other),
    })?
}
