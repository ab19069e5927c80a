//! A drill that interrupts the transfer of a snapshot to a replica that is too far behind.

use std::fs;
use std::time::{Duration, Instant};

use crate::stage::{BETWEEN, DrillRun};
use crate::{DrillError, wait_until};

/// The config line that makes replicas keep few log entries, so that a replica with an empty data directory needs a snapshot.
pub const CONFIG: &str = "log: { keep_entries: 1000 }";
/// The number of messages before the first fault: more than the log keeps, including its margin.
const WRITTEN: usize = 1_500;
/// How often the replica is killed while it receives a snapshot.
const KILLS: usize = 20;
/// The number of kills after which the replica's disk is emptied again, because the transfer may have completed by then.
const KILLS_A_DISK: usize = 4;
/// The time limit for an undisturbed transfer of a snapshot.
const FILLED_WAIT: Duration = Duration::from_secs(5);
/// How often that transfer is attempted. A busy machine compacts the log late, and until then fills the replica from the log.
const FILLS_MAX: usize = 6;
/// The log message of a replica that has installed a snapshot.
const INSTALLED: &str = "the state is a copy of another replica's";

/// Kills a replica that started without data at twenty random moments while it receives a snapshot, and then lets the transfer finish.
pub fn snapshot_kill(stage: &mut DrillRun) -> Result<(), DrillError> {
    let mut random = fastrand::Rng::with_seed(stage.options.seed);
    let victim = stage.choose_victim()?;
    let usual = time_transfer(stage, victim)?;
    for kill in 0..KILLS {
        stage.kill(&[victim])?;
        if kill % KILLS_A_DISK == 0 {
            stage.cluster.empty(victim)?;
        }
        stage.heal(&format!("start {victim}")).spawn(victim)?;
        stage.last(usual.mul_f64(random.f64() * 1.2));
    }
    stage.recover()?;
    stage.add_fact("kills", KILLS);
    stage.add_fact("copies_installed", self::installed(stage, victim));
    stage.add_fact("seed", stage.options.seed);
    stage.route(&[victim]);
    stage.await_acks(BETWEEN)
}

/// Empties a replica, and returns how long it takes to install a snapshot.
fn time_transfer(stage: &mut DrillRun, id: u16) -> Result<Duration, DrillError> {
    let mut fills = 0;
    loop {
        stage.await_acks(WRITTEN)?;
        stage.wipe(id)?;
        let began = Instant::now();
        stage.heal(&format!("start {id} blank")).spawn(id)?;
        let is_installed = || (installed(stage, id) > 0).then(|| began.elapsed());
        let took = wait_until("an empty replica installs a snapshot", FILLED_WAIT, is_installed);
        stage.recover()?;
        fills += 1;
        if took.is_ok() || fills == FILLS_MAX {
            return took;
        }
    }
}

/// Returns how many snapshots a replica has installed, according to its log file.
fn installed(stage: &DrillRun, id: u16) -> usize {
    let text = fs::read_to_string(stage.cluster.log_file(id)).unwrap_or_default();
    text.lines().filter(|line| line.contains(INSTALLED)).count()
}
