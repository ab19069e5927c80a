//! The operator's commands move the leader between distant sites, and answer while a site is dark.

use std::time::Duration;

use super::host::{self, account};
use super::scenario::Scenario;
use crate::sites::SITES;
use crate::stage::DrillRun;
use crate::{DrillError, STATUS_WAIT};

/// A command answers within this time while a site is dark.
const ANSWER_LIMIT: Duration = Duration::from_secs(3);

/// Moves leadership to the replica of each site. Then runs operator commands while all packets to and from one site are dropped: the
/// leader's site, or, without `--short`, also each of the others.
pub fn operator_commands(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        let mut times = Vec::new();
        for (site, to) in SITES.into_iter().cycle().zip([3, 1, 2, 3, 2, 1].repeat(scenario.by_form(1, 4))) {
            times.push(check_move(scenario, site, to)?);
        }
        scenario.report_times("leader_to_ms", &times);
        let outcome = host::run(&scenario.stage.cluster, 3, "leader --to 1")?;
        let is_right = outcome.code == Some(0) && outcome.output.starts_with("replica 1 leads already");
        scenario.stage.check(is_right, &format!("replica 1 led already, but {outcome}"));
        for &(dark, site) in scenario.by_form(&[(1, 3)][..], &[(1, 3), (1, 2), (2, 3), (3, 1)]) {
            check_while_dark(scenario, dark, site)?;
        }
        Ok(())
    })
}

/// Runs `leader --to` at a site, for a replica that does not lead. Returns the time that it took.
fn check_move(scenario: &mut Scenario, site: u16, to: u16) -> Result<Duration, DrillError> {
    let outcome = host::run(&scenario.stage.cluster, site, &format!("leader --to {to}"))?;
    let leader = scenario.stage.cluster.await_leader()?;
    let is_right = outcome.code == Some(0) && outcome.output.starts_with(&format!("replica {to} leads, term "));
    scenario.stage.check(is_right && leader == to, &format!("replica {leader} leads now, and {outcome}"));
    scenario.move_leader(to)?;
    Ok(outcome.took)
}

fn check_while_dark(scenario: &mut Scenario, dark: u16, site: u16) -> Result<(), DrillError> {
    let others: Vec<u16> = SITES.into_iter().filter(|&other| other != dark).collect();
    scenario.move_leader(1)?;
    scenario.stage.route(&others);
    scenario.stage.await_acks(2)?;
    scenario.stage.mark_fault(&format!("site {dark} goes dark"));
    scenario.sites().cut(dark, &others);
    scenario.await_leader(&others, &others, STATUS_WAIT)?;
    let name = account(dark);
    let commands = [
        ("suspend", format!("account suspend {name}")),
        ("resume", format!("account resume {name}")),
        ("leader", "leader".to_owned()),
        ("status", "status".to_owned()),
    ];
    for (command, arguments) in commands {
        let outcome = host::run(&scenario.stage.cluster, site, &arguments)?;
        scenario.check_commands(&format!("dark_{dark}_at_{site}_{command}_ms"), &[outcome], ANSWER_LIMIT);
    }
    scenario.stage.heal(&format!("site {dark} is back"));
    scenario.sites().set_loss(0.0);
    scenario.stage.recover()
}
