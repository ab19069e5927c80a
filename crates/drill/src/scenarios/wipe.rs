//! Replicas that lost their disk.
//!
//! Holds: A replica with a wiped disk founds no other cluster, and is refilled before it votes.

use std::time::Duration;

use crate::stage::{BETWEEN, DrillRun};
use crate::{Cluster, DrillError};

/// How long an emptied replica runs alone. It exceeds any election, so the replica would have founded a cluster by then if it could.
const ALONE: Duration = Duration::from_secs(2);
/// The time limit for an answer to a request, even if that is `retry`.
const ANSWER_WAIT: Duration = Duration::from_secs(10);

/// Deletes a replica's data. Once it votes again, kills two others, so that the remaining replicas are a majority only if it counts.
pub fn wipe_one(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (_, followers) = stage.route_through_followers()?;
    let wiped = followers[0];
    stage.await_acks(stage.options.messages / 4)?;
    stage.wipe(wiped)?;
    stage.await_acks(BETWEEN)?;
    stage.restart_and_recover(&[wiped])?;
    stage.await_acks(BETWEEN)?;
    let (leader, followers) = stage.roles()?;
    let others: Vec<u16> = [leader].into_iter().chain(followers).filter(|&id| id != wiped).collect();
    stage.kill(&others[..2])?;
    stage.await_acks(stage.options.messages / 4)
}

/// Stops all replicas, deletes the data of replica 1, and starts it alone. It must not create a new cluster, although it has the lowest id.
/// It must answer `retry` while it is alone, and every greeting must have the old cluster id.
pub fn wipe_first(stage: &mut DrillRun) -> Result<(), DrillError> {
    let before = cluster_id(&stage.cluster, 2)?;
    stage.await_acks(stage.options.messages / 4)?;
    stage.kill(&stage.cluster.ids())?;
    stage.cluster.empty(1)?;
    stage.start(&[1])?;
    stage.last(ALONE);
    let answer = stage.cluster.connect(1, ANSWER_WAIT)?.request("1|intruder")?.last;
    stage.check(answer.starts_with("retry|"), &format!("an emptied replica alone answered {answer:?}"));
    stage.restart_and_recover(&stage.cluster.ids()[1..])?;
    stage.await_acks(BETWEEN)?;
    for id in stage.cluster.ids() {
        let after = cluster_id(&stage.cluster, id)?;
        stage.check(after == before, &format!("replica {id} is of cluster {after:?}, not {before:?}"));
    }
    Ok(())
}

/// Returns the cluster id from the greeting of replica `id`.
fn cluster_id(cluster: &Cluster, id: u16) -> Result<String, DrillError> {
    let client = cluster.connect(id, ANSWER_WAIT)?;
    Ok(client.hello().split('|').nth(4).unwrap_or_default().to_owned())
}
