//! Reads what a data directory says about its cluster, so that those of all hosts can be compared on another machine.

use std::collections::BTreeSet;
use std::path::Path;

use plainsong_consensus::{Member, Mode, Recovered};
use plainsong_replica::wire::succession::Succession;
use plainsong_storage::series::Extent;
use plainsong_storage::{LogReader, StorageError, read_lineage, write_lineage};
use serde::{Deserialize, Serialize};

use crate::restore::inventory::LogEnd;

/// The data of one replica.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Disk {
    pub id: u16,
    pub end: LogEnd,
    /// Whether it is that of a voter, as far as it knows.
    pub is_voter: bool,
    /// The ids of the voters.
    pub voters: Vec<u16>,
    /// The clusters that its cluster succeeds.
    pub predecessors: Vec<u64>,
    /// The successions that its replica knows to have replaced its cluster, as they are printed.
    pub replaced_by: Vec<String>,
}

impl Disk {
    /// Reads a data directory whose replica may be running. Returns `None` if it has no cluster's data.
    pub fn read(dir: &Path) -> Result<Option<Self>, StorageError> {
        let extent = match Extent::of(dir) {
            Ok(Some(extent)) => extent,
            Ok(None) | Err(StorageError::NoLog(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let (log, lineage) = (LogReader::open(dir)?.recovered()?, read_lineage(dir)?);
        let voters = voters(&log);
        let predecessors = lineage.of(extent.cluster).into_iter().flat_map(|own| &own.predecessors);
        Ok(Some(Self {
            id: log.me.id.0,
            end: extent.into(),
            is_voter: voters.contains(&log.me),
            voters: voters.iter().map(|voter| voter.id.0).collect(),
            predecessors: predecessors.map(|cluster| cluster.0).collect(),
            replaced_by: lineage.replacing(extent.cluster).map(Succession::to_string).collect(),
        }))
    }

    /// Returns whether its replica has been told that its cluster is succeeded, and so no longer starts.
    pub fn is_stopped(&self) -> bool {
        !self.replaced_by.is_empty()
    }

    /// Returns the successions that have replaced its cluster, by `all` disks of that cluster.
    pub fn known_successions(&self, all: &[Self]) -> BTreeSet<String> {
        let of_cluster = all.iter().filter(|other| other.end.cluster == self.end.cluster);
        of_cluster.flat_map(|other| other.replaced_by.clone()).collect()
    }

    /// Orders the logs of one cluster as an election does.
    pub fn reach(&self) -> (u64, u64) {
        (self.end.term, self.end.last)
    }
}

/// Tells the stopped replica in `dir` of `successions` that another host knows, so that its recovery reverses them.
pub(crate) fn learn(dir: &Path, successions: &BTreeSet<String>) -> Result<(), StorageError> {
    let (own, mut lineage) = (LogReader::open(dir)?.cluster()?, read_lineage(dir)?);
    for succession in successions.iter().filter_map(|text| Succession::parse(text)) {
        lineage.learn(succession, own);
    }
    write_lineage(dir, &lineage)
}

fn voters(log: &Recovered) -> Vec<Member> {
    let is_primary_backup = log.record.as_ref().is_some_and(|record| record.mode == Mode::PrimaryBackup);
    match log.views.as_ref().filter(|_| is_primary_backup) {
        Some(views) => views.installed.members.iter().map(|(member, _)| *member).collect(),
        None => log.memberships.last().map_or_default(|(_, membership)| membership.voters.clone()),
    }
}

/// Returns whether this very data directory has been a voter of its cluster. A backup has not, nor what is restored from one, because
/// each copy gets a new incarnation.
pub fn has_voted(log: &Recovered) -> bool {
    voters(log).contains(&log.me) || log.memberships.iter().any(|(_, membership)| membership.votes(log.me))
}
