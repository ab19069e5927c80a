//! Disks that are slow, full, or fail.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::load::ACK_WAIT;
use crate::stage::{BETWEEN, DrillRun, Probe, WRITER, create_accounts};
use crate::thin_disk::ThinDisk;
use crate::throttle::Throttle;
use crate::{DrillError, LineClient, wait_until};

/// The write rate of a slow disk. An fsync then takes tens of milliseconds, which is still less than the election timeout.
const SLOW_WRITES_PER_SECOND: u32 = 40;
/// The number of messages that are timed while a follower's disk is slow.
const BESIDE_A_SLOW_FOLLOWER: usize = 100;
/// The time limit for the messages beside a slow follower. A cluster that waits for the slow disk needs ten times as long.
const SLOW_FOLLOWER_MAX: Duration = Duration::from_secs(10);
/// The number of messages that are timed while a majority's disks are slow.
const WITH_A_SLOW_MAJORITY: usize = 10;
/// The minimum time for the messages with a slow majority, because an fsync is at least one write.
const SLOW_MAJORITY_MIN: Duration = Duration::from_millis(500);
/// How long a full disk may take to show, because the store may reuse its old pages for a while.
const FULL_WAIT: Duration = Duration::from_secs(40);
/// How long most replicas may take to hit a failing fsync and exit.
const FAILED_FSYNC_WAIT: Duration = Duration::from_secs(30);
/// The recipient of messages that only fill disks.
const BIN: &str = "bin";
/// The length of a filler message, which is enough to use up the store's spare space.
const FILLER_BYTES: usize = 4000;

/// Limits the block writes of a follower, then of the leader, and then of three replicas, with a cgroup. While a follower is slow, 100
/// messages may take 10 s. With a slow majority, messages must be slow, which proves that the limit works.
pub fn slow_disk(stage: &mut DrillRun) -> Result<(), DrillError> {
    let throttle = Throttle::make(stage.cluster.dir(), SLOW_WRITES_PER_SECOND)?;
    let (leader, followers) = stage.roles()?;
    let slow = followers[0];
    let rest = &followers[1..];
    stage.route(rest);
    stage.await_acks(stage.options.messages / 4)?;
    throttle.slow(stage.mark_fault(&format!("slow disk of follower {slow}")), &[slow])?;
    let took = timed_flow(stage, BESIDE_A_SLOW_FOLLOWER, "beside_slow_follower_ms")?;
    stage.check(took <= SLOW_FOLLOWER_MAX, "the cluster waits for the slowest disk");
    throttle.release(stage.heal("fast again"), &[slow])?;
    stage.await_acks(BETWEEN)?;
    throttle.slow(stage.mark_fault(&format!("slow disk of leader {leader}")), &[leader])?;
    timed_flow(stage, BETWEEN * 2, "with_slow_leader_ms")?;
    let successor = stage.cluster.await_leader()?;
    stage.add_fact("handed_over", if successor == leader { "no" } else { "yes" });
    // Now the cluster has to wait for a slow disk. If it does not, the disks were not slow before, either.
    throttle.slow(stage.mark_fault("slow disks of three"), &followers[..2])?;
    let took = timed_flow(stage, WITH_A_SLOW_MAJORITY, "with_slow_majority_ms")?;
    stage.check(took >= SLOW_MAJORITY_MIN, "the disks were not slow: this drill has shown nothing");
    throttle.release(stage.heal("fast again"), &[leader, followers[0], followers[1]])?;
    stage.recover()?;
    stage.await_acks(BETWEEN)
}

/// Waits for `count` acknowledgements, and reports the time that they took under the name `fact`.
fn timed_flow(stage: &mut DrillRun, count: usize, fact: &str) -> Result<Duration, DrillError> {
    let began = Instant::now();
    stage.await_acks(count)?;
    let took = began.elapsed();
    stage.add_fact(fact, took.as_millis());
    Ok(took)
}

/// Fills one replica's disk, which the cluster tolerates, and then the disks of a majority, so that it must refuse writes with `DISK_FULL`.
/// Replicas with free space must answer reads, and no read may be stale.
pub fn disk_full(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.route_through_followers()?;
    create_accounts(&stage.cluster, leader, &[BIN])?;
    stage.await_acks(BETWEEN)?;
    let (mut filler, mut probe) = clients_at(stage, leader)?;
    stage.mark_fault(&format!("disk of leader {leader} full"));
    stage.fill(leader)?;
    let cluster = &stage.cluster;
    let refused = write_until_full(&mut filler, || cluster.await_leader().is_ok_and(|now| now != leader))?;
    stage.add_fact("leader_full", if refused { "DISK_FULL" } else { "handed-over" });
    stage.await_acks(BETWEEN)?;
    // It cannot store what it would have to apply first, and so may refuse; a replica that has room must not.
    probe.ask(stage)?;
    probe.answer(stage, "read_at_full")?;
    let others = [followers[0], followers[1]];
    let spared = followers[2];
    let (mut filler, mut probe) = clients_at(stage, spared)?;
    must_serve(stage, &mut probe, "read_beside_full")?;
    stage.mark_fault("disks of three full");
    others.iter().try_for_each(|&id| stage.fill(id))?;
    write_until_full(&mut filler, || false)?;
    stage.add_fact("majority_full", "DISK_FULL");
    must_serve(stage, &mut probe, "majority_full_read")?;

    stage.free(&[leader, others[0], others[1]])?;
    stage.await_acks(BETWEEN)?;
    stage.recover()
}

/// Briefly fills the thin-provisioned storage under the replicas' disk, so that fsyncs fail and the replicas exit. They restart, and
/// acknowledge more messages. Then a power cut is simulated.
pub fn thin_disk(stage: &mut DrillRun) -> Result<(), DrillError> {
    let disk = ThinDisk::of(stage.cluster.dir());
    let ids = stage.cluster.ids();
    let all: Vec<PathBuf> = ids.iter().map(|&id| stage.cluster.data_dir(id).join("log.db-wal")).collect();
    stage.await_acks(BETWEEN)?;
    stage.mark_fault("fsyncs fail");
    disk.fill_storage(&all)?;
    let cluster = &mut stage.cluster;
    wait_until("most replicas end", FAILED_FSYNC_WAIT, || {
        let running = cluster.running();
        let ended = running.iter().map(|&id| cluster.ended(id)).collect::<Result<Vec<_>, _>>();
        ended.map(|_| (cluster.running().len() <= ids.len() / 2).then_some(())).transpose()
    })??;
    // Alone, a replica stores nothing, so that its disk does not fail.
    for id in cluster.running() {
        match cluster.kill(id) {
            // It was about to end.
            Ok(()) | Err(DrillError::Ended { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    stage.heal("space again");
    disk.free_storage()?;
    stage.restart_and_recover(&ids)?;
    stage.await_acks(BETWEEN)?;
    stage.mark_fault("power cut").kill_all(&ids)?;
    disk.cut_power()?;
    stage.restart_and_recover(&ids)?;
    stage.await_acks(BETWEEN)
}

/// Connects before a disk is full: a client that writes to an account that is not judged, and a reader.
fn clients_at(stage: &DrillRun, id: u16) -> Result<(LineClient, Probe), DrillError> {
    Ok((LineClient::visit(stage.cluster.address(id), WRITER, ACK_WAIT)?, Probe::open(&stage.cluster, id)?))
}

/// Writes until it is refused with `DISK_FULL` and returns `true`, or until `enough` holds and returns `false`. A message that was on its
/// way to the full disk has an unknown outcome, and only later ones get that code.
fn write_until_full(filler: &mut LineClient, enough: impl Fn() -> bool) -> Result<bool, DrillError> {
    let request = format!("5|{BIN}|{}", "f".repeat(FILLER_BYTES));
    wait_until("a full disk shows", FULL_WAIT, || match filler.request(&request) {
        Ok(answer) if answer.last.starts_with("retry|DISK_FULL|") => Some(Ok(true)),
        Ok(_) => enough().then_some(Ok(false)),
        Err(error) => Some(Err(error)),
    })?
}

/// Fails the drill unless the probe's replica, which has disk space, answers a read.
fn must_serve(stage: &mut DrillRun, probe: &mut Probe, fact: &str) -> Result<(), DrillError> {
    probe.ask(stage)?;
    let is_served = probe.answer(stage, fact)?;
    stage.check(is_served, &format!("{fact}: a read was refused"));
    Ok(())
}
