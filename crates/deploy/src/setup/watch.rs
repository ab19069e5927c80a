//! Asks the replicas for their status, and waits for them.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use plainsong_command::access::Servers;
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::Config;

use super::rollout;
use crate::first_admin::{Offer, offer};
use crate::status;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long replicas that are all up may take to found their cluster.
const FOUNDING_MAX: Duration = Duration::from_secs(10);

/// Returns the reports of the replicas that answer, which may be none.
pub(super) fn query(file: &Path) -> Result<Vec<Report>, Failure> {
    let answers = block_on(status::reports(&Servers::of_config(file)?, file))?;
    Ok(answers.unwrap_or_default().into_iter().map(|(_, report)| report).collect())
}

/// Polls `find_obstacle` until there is none, and prints each new one.
pub(super) fn wait_for(
    goal: &str,
    limit: Duration,
    advice: &str,
    mut find_obstacle: impl FnMut() -> Result<Option<String>, Failure>,
) -> Result<(), Failure> {
    let began = Instant::now();
    let mut shown = String::new();
    while let Some(obstacle) = find_obstacle()? {
        if began.elapsed() >= limit {
            let why = format!("gave up waiting for {goal}: {obstacle}\n{advice}; then repeat the command");
            return Err(Failure::new(Exit::Temporary, why));
        }
        if obstacle != shown {
            output::print_stderr(&format!("waiting up to {} s for {goal}: {obstacle}", limit.as_secs()));
            shown = obstacle;
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Offers a link for the first admin if the cluster serves, or is about to, and has no accounts.
pub(super) fn offer_first_admin(file: &Path, config: &Config) -> Result<(), Failure> {
    let deadline = Instant::now() + FOUNDING_MAX;
    loop {
        let reports = query(file).unwrap_or_default();
        if rollout::leading(&reports).is_some() {
            break;
        }
        // The first start needs all replicas.
        if reports.len() < config.replicas.len() || Instant::now() >= deadline {
            return Ok(());
        }
        thread::sleep(POLL_INTERVAL);
    }
    let Some(Offer { text, link }) = offer(config, None) else { return Ok(()) };
    output::print_stderr(&text);
    Ok(link.map_or(Ok(()), |link| output::print(&format!("{link}\n")))?)
}
