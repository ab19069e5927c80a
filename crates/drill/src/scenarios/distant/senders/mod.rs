//! Real senders follow the manual's recipes, with its host names and HTTPS, while each site is dark in turn.

mod deliveries;
mod machine;

use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use self::deliveries::{Delivery, alertmanagers, plan};
use self::machine::Machine;
pub use self::machine::configure_https;
use super::host::SAMPLE_INTERVAL;
use super::scenario::Scenario;
use crate::load::ACK_WAIT;
use crate::sites::SITES;
use crate::stage::DrillRun;
use crate::{DrillError, LineClient, pass, wait_until};

/// Every recipe delivers within this time.
const DELIVERY_LIMIT: Duration = Duration::from_secs(15);
/// The account that reads the room.
const READER: &str = "anna";

/// Uses every recipe at the moment when a site goes dark. That site has the leader, and the first address of the common name.
pub fn send_past_dark_sites(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        let mut owner = scenario.stage.cluster.connect(1, ACK_WAIT)?;
        owner.request_all([format!("create|{READER}"), "join|#ops".to_owned()])?;
        let mut machine = Machine::create(scenario.stage, &mut owner)?;
        drop(owner);
        for (port, config) in alertmanagers() {
            machine.start_alertmanager(port, &config)?;
        }
        machine.start_proxy()?;
        for dark in SITES {
            send_while_dark(scenario, &machine, dark)?;
        }
        // By now, Alertmanager has also posted the earlier rounds to the hosts that had missed them.
        let mut reader = LineClient::visit(scenario.stage.cluster.address(1), READER, ACK_WAIT)?;
        for delivery in SITES.into_iter().flat_map(plan).flatten() {
            let copies = count_copies(&mut reader, &delivery)?;
            scenario
                .stage
                .check(copies == 1, &format!("`{}` has {} {copies} times", delivery.listing, delivery.marker));
        }
        Ok(())
    })
}

fn send_while_dark(scenario: &mut Scenario, machine: &Machine, dark: u16) -> Result<(), DrillError> {
    let others: Vec<u16> = SITES.into_iter().filter(|&site| site != dark).collect();
    scenario.move_leader(dark)?;
    scenario.stage.route(&others);
    scenario.stage.await_acks(2)?;
    let lists = plan(dark);
    let address = scenario.stage.cluster.address(others[0]);
    let guest = scenario.stage.network().guest();
    scenario.sites().list_first(dark);
    scenario.stage.cut(&format!("site {dark} goes dark"), &[(&[guest], &[dark]), (&[dark], &[guest])])?;
    scenario.sites().cut(dark, &others);

    let limit = scenario.allowed(DELIVERY_LIMIT);
    let times: Vec<_> = thread::scope(|scope| {
        let run =
            |list: &[Delivery]| Vec::from_iter(list.iter().map(|delivery| deliver(machine, delivery, address, limit)));
        let threads = Vec::from_iter(lists.iter().map(|list| scope.spawn(move || run(list))));
        threads.into_iter().flat_map(|thread| thread.join().expect("a delivery does not panic")).collect()
    });
    scenario.stage.join()?;
    scenario.sites().set_loss(0.0);
    for (delivery, took) in lists.iter().flatten().zip(times) {
        let took = took?;
        scenario.report_times(&format!("{}_ms", delivery.marker), &[took]);
        scenario.check_time(&delivery.marker, took, DELIVERY_LIMIT);
    }
    scenario.stage.recover()
}

/// Starts a delivery, and returns the time until the replica at `address` shows it.
fn deliver(
    machine: &Machine,
    delivery: &Delivery,
    address: SocketAddr,
    limit: Duration,
) -> Result<Duration, DrillError> {
    let started = Instant::now();
    machine.run(&delivery.script)?;
    wait_until(&format!("{} arrives", delivery.marker), limit, || {
        // A replica can refuse the login during the election.
        let copies =
            LineClient::visit(address, READER, limit).and_then(|mut reader| count_copies(&mut reader, delivery));
        if copies.is_ok_and(|copies| copies > 0) {
            return Some(started.elapsed());
        }
        pass(SAMPLE_INTERVAL);
        None
    })
}

fn count_copies(reader: &mut LineClient, delivery: &Delivery) -> Result<usize, DrillError> {
    let lines = reader.request_with_retries(delivery.listing)?.data;
    Ok(lines.iter().filter(|line| line.contains(&delivery.marker)).count())
}
