//! Decides, from the disks of the hosts that answer, which replica is recovered and which are refilled. Pure.

use std::cmp::Reverse;

use chat::comma_separated;
use plainsong_consensus::majority::majority;
use plainsong_server::config::Replication;

use super::disk::Disk;

/// Why no replica is recovered.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NoSurvivor {
    NoVoter,
    TwoClusters,
    /// These replicas are enough to serve.
    NotLost(Vec<u16>),
}

/// Returns whether another of `all` disks is of a cluster that succeeds that of `disk`.
fn has_successor(disk: &Disk, all: &[Disk]) -> bool {
    all.iter().any(|other| other.predecessors.contains(&disk.end.cluster))
}

fn is_one_cluster(disks: &[&Disk]) -> bool {
    disks.iter().all(|disk| disk.end.cluster == disks[0].end.cluster)
}

/// Returns the one with the highest last term, and then index.
fn furthest<'a>(disks: &[&'a Disk]) -> Option<&'a Disk> {
    disks.iter().copied().max_by_key(|disk| (disk.reach(), Reverse(disk.id)))
}

/// Chooses the replica that becomes the new cluster. One that a recovery has stopped counts only if no other cluster has data: choosing it
/// reverses that recovery. `replicas` is the number of those in the config.
pub(crate) fn survivor(all: &[Disk], replication: Replication, replicas: usize) -> Result<&Disk, NoSurvivor> {
    let mut disks = Vec::from_iter(all.iter().filter(|disk| !has_successor(disk, all)));
    let is_replaced = |disk: &Disk| !disk.known_successions(all).is_empty();
    if !disks.iter().all(|disk| is_replaced(disk)) {
        disks.retain(|disk| !is_replaced(disk));
    }
    if !is_one_cluster(&disks) {
        return Err(NoSurvivor::TwoClusters);
    }
    disks.retain(|disk| disk.is_voter);
    let best = furthest(&disks).ok_or(NoSurvivor::NoVoter)?;
    let present = Vec::from_iter(disks.iter().map(|disk| disk.id).filter(|id| best.voters.contains(id)));
    let needed = match replication {
        Replication::Quorum => majority(best.voters.len()),
        // A replica that is silent may have served later, without the others. One that was recovered waits for nobody.
        Replication::PrimaryBackup if best.voters == [best.id] && !best.predecessors.is_empty() => 1,
        Replication::PrimaryBackup => replicas,
    };
    if present.len() >= needed && !is_replaced(best) { Err(NoSurvivor::NotLost(present)) } else { Ok(best) }
}

/// The replicas of succeeded clusters, and the one with which they are compared.
#[derive(Debug)]
pub(crate) struct Refills<'a> {
    pub succeeded: Vec<&'a Disk>,
    pub source: &'a Disk,
}

/// Finds the replicas that must be refilled, also those that have not been told yet. Fails unless one other cluster can fill them.
pub(crate) fn refills(all: &[Disk]) -> Result<Option<Refills<'_>>, String> {
    let (succeeded, mut others): (Vec<_>, Vec<_>) =
        all.iter().partition(|disk| disk.is_stopped() || has_successor(disk, all));
    if succeeded.is_empty() {
        return Ok(None);
    }
    others.retain(|disk| succeeded.iter().all(|old| old.end.cluster != disk.end.cluster));
    let ids = |disks: &[&Disk]| comma_separated(disks.iter().map(|disk| disk.id));
    let replaced = format!("a recovery has replaced the cluster of replica {}", ids(&succeeded));
    match furthest(&others) {
        None => Err(format!(
            "{replaced}, and no host that was asked has the data of the new one\n\
             if those hosts are lost too, or the recovery was a mistake, `plainsong apply --recover` goes on from the old data"
        )),
        Some(_) if !is_one_cluster(&others) => Err(format!(
            "{replaced}, but replica {} have the data of different clusters: leave out those of one with --skip",
            ids(&others)
        )),
        Some(source) => Ok(Some(Refills { succeeded, source })),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::restore::inventory::LogEnd;

    /// A voter of cluster 7, which has five.
    fn disk(id: u16, term: u64, last: u64) -> Disk {
        let end = LogEnd { origin: 7, cluster: 7, last, term, time: 0 };
        Disk { id, end, is_voter: true, voters: vec![1, 2, 3, 4, 5], ..Disk::default() }
    }

    fn stopped(id: u16) -> Disk {
        Disk { replaced_by: vec!["8:7".to_owned()], ..disk(id, 9, 99) }
    }

    /// A voter of `cluster`, which succeeds 7 and has three.
    fn recovered(id: u16, cluster: u64) -> Disk {
        let old = disk(id, 2, 10);
        Disk { end: LogEnd { cluster, ..old.end }, predecessors: vec![7], voters: vec![1, 2, 3], ..old }
    }

    fn chosen(disks: &[Disk]) -> Result<u16, NoSurvivor> {
        survivor(disks, Replication::Quorum, 5).map(|disk| disk.id)
    }

    #[test]
    fn the_voter_with_the_highest_last_term_and_then_index_is_recovered() {
        assert_eq!(chosen(&[disk(1, 2, 90), disk(2, 3, 40)]), Ok(2));
        assert_eq!(chosen(&[disk(1, 3, 40), disk(2, 3, 41)]), Ok(2));
        let learner = Disk { is_voter: false, ..disk(3, 4, 99) };
        assert_eq!(chosen(&[disk(1, 3, 40), disk(2, 2, 40), learner.clone()]), Ok(1));
        assert_eq!(chosen(&[learner]), Err(NoSurvivor::NoVoter));
    }

    #[test]
    fn nothing_is_recovered_while_enough_disks_are_there_or_two_clusters() {
        let three = [disk(1, 3, 40), disk(2, 3, 40), disk(5, 1, 4)];
        assert_eq!(chosen(&three), Err(NoSurvivor::NotLost(vec![1, 2, 5])));
        assert_eq!(survivor(&three, Replication::PrimaryBackup, 5).map(|disk| disk.id), Ok(1));
        let interrupted = [Disk { voters: vec![1], ..recovered(1, 8) }, disk(2, 3, 40)];
        for mode in [Replication::Quorum, Replication::PrimaryBackup] {
            assert_eq!(survivor(&interrupted, mode, 5).err(), Some(NoSurvivor::NotLost(vec![1])));
        }
        assert_eq!(chosen(&[recovered(1, 8), recovered(2, 9)]), Err(NoSurvivor::TwoClusters));
    }

    #[test]
    fn a_succeeded_replica_is_recovered_only_if_nothing_newer_is_there() {
        assert_eq!(chosen(&[recovered(1, 8), disk(4, 9, 99)]), Ok(1));
        assert_eq!(chosen(&[Disk { predecessors: Vec::new(), ..recovered(1, 8) }, stopped(4), disk(5, 9, 99)]), Ok(1));
        assert_eq!(chosen(&[stopped(2), stopped(3), disk(4, 9, 100)]), Ok(4));
    }

    #[test]
    fn only_succeeded_replicas_are_refilled_and_only_from_one_other_cluster() {
        let decide = |disks: &[Disk]| {
            let ids = |found: Refills<'_>| (Vec::from_iter(found.succeeded.iter().map(|it| it.id)), found.source.id);
            refills(disks).map(|found| found.map(ids))
        };
        assert_eq!(decide(&[recovered(1, 8), stopped(2), disk(3, 9, 99)]), Ok(Some((vec![2, 3], 1))));
        let restored = Disk { predecessors: Vec::new(), ..recovered(1, 8) };
        assert_eq!(decide(&[restored, disk(2, 9, 99)]), Ok(None));
        assert!(decide(&[stopped(2), disk(3, 9, 99)]).is_err_and(|why| why.contains("apply --recover")));
        assert!(decide(&[recovered(1, 8), recovered(2, 9), stopped(3)]).is_err_and(|why| why.contains("--skip")));
    }
}
