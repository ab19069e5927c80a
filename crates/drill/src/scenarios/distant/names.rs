//! The config has host names, and the nameservers fail.

use std::time::{Duration, Instant};

use super::host::{self, at_all_sites};
use super::scenario::Scenario;
use crate::sites::{Dns, SITES};
use crate::stage::DrillRun;
use crate::{DrillError, Status};

/// A restarted replica serves within this time. A lookup at a dead nameserver alone takes five seconds.
const LINK_LIMIT: Duration = Duration::from_secs(5);
/// A command answers within this time, if it has reached the replicas from its host before.
const COMMAND_LIMIT: Duration = Duration::from_secs(5);
const COMMANDS: [&str; 2] = ["status", "leader"];

/// Restarts replicas and runs commands, first while the primary nameserver is down, and then without any DNS.
pub fn dns_outages(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        check_commands(scenario, "working")?;
        for (dns, name, restarted) in [
            (Dns::FirstServerDead, "first_dead", scenario.by_form(&[2][..], &SITES)),
            (Dns::Silent, "silent", scenario.by_form(&[3, 1][..], &SITES)),
        ] {
            scenario.sites().set_dns(dns)?;
            let times: Vec<Duration> = restarted.iter().map(|&id| restart(scenario, id)).collect::<Result<_, _>>()?;
            scenario.report_times(&format!("{name}_restart_ms"), &times);
            check_commands(scenario, name)?;
        }
        Ok(())
    })
}

/// Kills and starts a replica. Returns the time until it has acknowledged a message.
fn restart(scenario: &mut Scenario, id: u16) -> Result<Duration, DrillError> {
    scenario.stage.kill(&[id])?;
    let started = Instant::now();
    scenario.stage.start(&[id])?;
    let what = format!("the restarted replica {id} links");
    let patience = scenario.allowed(LINK_LIMIT) + LINK_LIMIT;
    scenario.stage.cluster.await_state_within(&what, patience, Status::is_whole)?;
    scenario.write_at(id)?;
    let took = started.elapsed();
    scenario.check_time(&format!("the restart of replica {id}"), took, LINK_LIMIT);
    scenario.stage.await_acks(1)?;
    Ok(took)
}

fn check_commands(scenario: &mut Scenario, name: &str) -> Result<(), DrillError> {
    scenario.check_send(&format!("{name}_send_ms"))?;
    for command in COMMANDS {
        let outcomes = at_all_sites(|site| host::run(&scenario.stage.cluster, site, command))?;
        scenario.check_commands(&format!("{name}_{command}_ms"), &outcomes, COMMAND_LIMIT);
    }
    Ok(())
}
