//! Drills for `replication: primary-backup`: serving with the last of three replicas, and restarting after all have stopped.

use super::crash::ORDERS;
use crate::DrillError;
use crate::stage::{BETWEEN, DrillRun};

/// Tests `primary-backup` mode. For each order of three replicas, kills the first two, so that the third alone must acknowledge messages.
/// Then kills that one too. The others restart first, and have to wait for it.
pub fn two_of_three(stage: &mut DrillRun) -> Result<(), DrillError> {
    for order in ORDERS {
        let [first, second, last] = order;
        stage.route(&[last, second, first]);
        for id in order {
            stage.await_acks(BETWEEN)?;
            stage.kill(&[id])?;
        }
        stage.restart_and_recover(&order)?;
    }
    stage.await_acks(BETWEEN)
}

/// Tests restarts in `primary-backup` mode after all three replicas were killed, for every choice of the last one killed and every restart
/// order. Replicas that restart before that one must wait for it, and once it is back, it must lead. `recovered_ms` is the time until all
/// three are in one view again.
pub fn cold_start_orders(stage: &mut DrillRun) -> Result<(), DrillError> {
    for order in ORDERS {
        for last in order {
            let mut deaths = order.to_vec();
            deaths.sort_by_key(|&id| id == last);
            stage.route(&[last, deaths[0], deaths[1]]);
            for id in deaths {
                stage.await_acks(BETWEEN)?;
                stage.kill(&[id])?;
            }
            let acked = stage.acked();
            let (before, from_last) = order.split_at(order.iter().take_while(|&&id| id != last).count());
            before.iter().try_for_each(|&id| stage.start(&[id]))?;
            stage.check(stage.acked() == acked, "a message was acknowledged before the last to fail was back");
            stage.start(&[last])?;
            let (leader, _) = stage.roles()?;
            stage.check(leader == last, "another than the last to fail led first");
            from_last[1..].iter().try_for_each(|&id| stage.start(&[id]))?;
            stage.recover()?;
        }
    }
    stage.await_acks(BETWEEN)
}
