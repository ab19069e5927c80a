//! Drills that kill one, two or all replicas.

use crate::DrillError;
use crate::stage::{BETWEEN, DrillRun};

/// How many leaders die in `kill_leader`: as many as five replicas survive.
const LEADERS: usize = 2;
/// All permutations of the replica ids 1, 2 and 3.
pub(super) const ORDERS: [[u16; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];

/// Kills the leader, and then the next leader. The background writer connects to followers, so it sees the failover and not a broken
/// connection.
pub fn kill_leader(stage: &mut DrillRun) -> Result<(), DrillError> {
    let share = stage.options.messages / (LEADERS * 2 + 1);
    for _ in 0..LEADERS {
        let (leader, _) = stage.route_through_followers()?;
        stage.await_acks(share)?;
        stage.kill(&[leader])?;
        stage.await_acks(share)?;
    }
    Ok(())
}

/// Kills a follower while a client writes. The client repeats its open request at another replica, under the same key. The follower is
/// started again, and must vote.
pub fn kill_follower(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (_, followers) = stage.route_through_followers()?;
    kill_and_restart(stage, &followers[..1])
}

/// Kills two replicas at the same time, while a client continues through the other three. Both are started again, and must vote.
pub fn kill_two(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.route_through_followers()?;
    kill_and_restart(stage, &[leader, followers[0]])
}

fn kill_and_restart(stage: &mut DrillRun, victims: &[u16]) -> Result<(), DrillError> {
    stage.await_acks(stage.options.messages / 4)?;
    stage.kill(victims)?;
    stage.await_acks(stage.options.messages / 4)?;
    stage.restart_and_recover(victims)?;
    stage.await_acks(BETWEEN)
}

/// Kills all three replicas while a client writes, and starts them in each of the six orders. All must vote again each time.
pub fn kill_all(stage: &mut DrillRun) -> Result<(), DrillError> {
    for order in ORDERS {
        stage.await_acks(BETWEEN)?;
        stage.kill(&stage.cluster.ids())?;
        stage.restart_and_recover(&order)?;
    }
    stage.await_acks(BETWEEN)
}
