//! Decides whether a data directory is that of the cluster which runs at the config's ports. It may be left over from a trial, or be an
//! old copy.

use std::path::Path;

use futures_util::future::join_all;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::{Exit, Failure, block_on, report};
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_storage::LogReader;

use crate::status::BLANK;

/// What the running replicas say about the directory of one of them.
#[derive(Debug, Default)]
struct Running {
    /// The cluster of that replica, or those of the others if it does not answer.
    clusters: Vec<String>,
    /// The last entry that it has applied, if it serves.
    applied: Option<u64>,
}

/// Fails if `dir` cannot be the directory of the running `replica`, or of its cluster. Returns whether that replica serves, and so has
/// applied everything that was acknowledged before.
pub(super) fn check(dir: &Path, config: &Config, replica: &ReplicaConfig) -> Result<bool, Failure> {
    let running = block_on(ask(config, replica))?;
    let log = LogReader::open(dir)?;
    let cluster = log.cluster()?.map(|cluster| cluster.to_string());
    // The check of the copy reports a damaged end.
    let last = log.last().map_or(u64::MAX, |last| last.0);
    let Some(why) = running.contradiction(cluster.as_deref(), last) else { return Ok(running.applied.is_some()) };
    let next = "name the directory of the running replicas with --data; to copy this one nevertheless, give its path in place of -i";
    Err(Failure::new(Exit::Failed, format!("no backup was taken: {} {why}\n{next}", dir.display())))
}

async fn ask(config: &Config, replica: &ReplicaConfig) -> Running {
    if let Some(mut serving) = ReplicaConnection::serving(&replica.client_address()).await {
        let applied = report::ask(&mut serving).await.ok().and_then(|report| report.applied(replica.id.into()));
        return Running { clusters: vec![serving.cluster_id], applied: Some(applied.unwrap_or(0)) };
    }
    let greet = async |one: &ReplicaConfig| {
        let cluster = ReplicaConnection::open(&one.client_address(), None).await.ok()?.cluster_id;
        (!cluster.is_empty() && cluster != BLANK).then_some((one.id, cluster))
    };
    let mut greetings = Vec::from_iter(join_all(config.replicas.iter().map(greet)).await.into_iter().flatten());
    if greetings.iter().any(|(id, _)| *id == replica.id) {
        greetings.retain(|(id, _)| *id == replica.id);
    }
    Running { clusters: greetings.into_iter().map(|(_, cluster)| cluster).collect(), applied: None }
}

impl Running {
    /// Says why a log of this `cluster` that ends at the entry `last` is not theirs.
    fn contradiction(&self, cluster: Option<&str>, last: u64) -> Option<String> {
        if let Some((own, other)) = cluster.zip(self.clusters.first())
            && !self.clusters.iter().any(|running| running == own)
        {
            return Some(format!("has the data of cluster {own}, but cluster {other} runs at the config's ports"));
        }
        let applied = self.applied.filter(|applied| *applied > last)?;
        Some(format!(
            "ends at entry {last}, but the running replica has applied {applied} entries, so it is an old copy"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_must_be_of_a_running_cluster_and_have_what_its_replica_has_applied() {
        for (clusters, applied, expected) in [
            (&[][..], None, None),
            (&["00ff"], Some(9), None),
            (&["0bad", "00ff"], None, None),
            (&["0bad"], None, Some("but cluster 0bad runs")),
            (&["00ff"], Some(10), Some("an old copy")),
        ] {
            let running = Running { clusters: clusters.iter().map(ToString::to_string).collect(), applied };
            let why = running.contradiction(Some("00ff"), 9);
            assert_eq!(why.is_some(), expected.is_some(), "{why:?}");
            assert!(why.unwrap_or_default().contains(expected.unwrap_or_default()));
        }
    }
}
