//! Restarts in good order, as for an upgrade.

use crate::DrillError;
use crate::stage::{BETWEEN, DrillRun};

/// Restarts each replica with SIGTERM and waits until it has caught up, the leader last. The client that sends messages meanwhile is never
/// connected to the replica that stops, so any refused request fails the drill.
pub fn rolling_restart(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, mut order) = stage.roles()?;
    order.push(leader);
    for id in order {
        let others: Vec<u16> = stage.cluster.ids().into_iter().filter(|other| *other != id).collect();
        stage.route(&others);
        stage.await_acks(BETWEEN)?;
        let status = stage.mark_fault(&format!("SIGTERM {id}")).terminate(id)?;
        stage.check(status.success(), "a replica did not shut down cleanly");
        stage.await_acks(BETWEEN)?;
        stage.restart_and_recover(&[id])?;
        stage.await_acks(BETWEEN)?;
    }
    let refused = stage.refusals();
    stage.add_fact("refused", refused);
    stage.check(refused == 0, "a request at a replica that was not restarted was refused");
    Ok(())
}
