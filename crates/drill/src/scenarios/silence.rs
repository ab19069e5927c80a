//! Drills with replicas that are alive but silent: paused processes and cut links.
//!
//! Holds: Reads are current on every replica (linearizable).

use std::time::Instant;

use crate::DrillError;
use crate::stage::{BETWEEN, DrillRun, Probe};

/// The number of messages to send while a replica is cut off that may still hold one of the same writer. It exceeds the number of keys that
/// are remembered per account, so that the key alone cannot stop the late message.
const BEYOND_KEY_MEMORY: usize = 1100;

/// Pauses the leader, and sends it a read after the others have continued without it. When it wakes, it still believes that it leads, but
/// it lacks the newest messages, and must not answer with stale data.
pub fn pause_leader(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, _) = stage.route_through_followers()?;
    stage.await_acks(stage.options.messages / 4)?;
    let mut probe = Probe::open(&stage.cluster, leader)?;
    stage.mark_fault(&format!("SIGSTOP leader {leader}")).pause(leader)?;
    let stopped = Instant::now();
    stage.await_acks(BETWEEN)?;
    stage.last(stage.options.lasting.saturating_sub(stopped.elapsed()));
    probe.ask(stage)?;
    stage.heal("SIGCONT").resume(leader)?;
    probe.answer(stage, "read")?;
    stage.recover()?;
    stage.await_acks(BETWEEN)
}

/// Cuts the leader and one follower off from the majority. The client that sends messages meanwhile is at first connected to that follower.
/// It then writes more messages than keys are remembered, so that a key could not stop a late repeat. A read at the cut-off leader must be
/// refused.
pub fn partition(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.route_through_followers()?;
    let minority = [leader, followers[0]];
    let majority = &followers[1..];
    stage.await_acks(stage.options.messages / 4)?;
    let mut probe = Probe::open(&stage.cluster, leader)?;
    let label = format!("cut leader {leader} and {} off", followers[0]);
    stage.cut(&label, &[(&minority, majority), (majority, &minority)])?;
    let cut = Instant::now();
    stage.await_acks(BETWEEN)?;
    probe.ask(stage)?;
    let is_served = probe.answer(stage, "read")?;
    stage.check(!is_served, "a leader without a majority answered a read with ok");
    stage.await_acks(BEYOND_KEY_MEMORY)?;
    stage.last(stage.options.lasting.saturating_sub(cut.elapsed()));
    stage.join()?;
    stage.recover()?;
    stage.await_acks(BETWEEN)
}

/// Drops packets in one direction only: first to the leader, and then from the next leader. Reads at that leader must be current or
/// refused.
pub fn partition_one_way(stage: &mut DrillRun) -> Result<(), DrillError> {
    for deaf in [true, false] {
        let (leader, followers) = stage.route_through_followers()?;
        stage.await_acks(stage.options.messages / 4)?;
        let mut probe = Probe::open(&stage.cluster, leader)?;
        let cut = Instant::now();
        if deaf {
            stage.cut(&format!("leader {leader} hears nobody"), &[(&followers, &[leader])])?;
        } else {
            stage.cut(&format!("nobody hears leader {leader}"), &[(&[leader], &followers)])?;
        }
        stage.await_acks(BETWEEN)?;
        probe.ask(stage)?;
        probe.answer(stage, "read")?;
        stage.last((stage.options.lasting / 2).saturating_sub(cut.elapsed()));
        stage.join()?;
        stage.recover()?;
    }
    stage.await_acks(BETWEEN)
}
