//! Asks the other replicas whether the cluster is really lost, before one of its replicas becomes a new cluster.
//!
//! They are asked on the port for clients, which needs no secret. An answer alone does not prove that the cluster
//! serves: the rest of a lost majority answers, too. The proof is a leader, or a majority of voters that are up,
//! including this one.
//!
//! Silence proves nothing. With wrong ports in the config:
//!   1. Every connection is refused, although replicas 2 and 3 serve.
//!   2. Replica 1 becomes a new cluster.
//!   3. Clients write to both clusters.
//!
//! The addresses in the log can be outdated, too. So only the operator can say that a silent replica is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use futures_util::future::join_all;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::report::{self, Report};
use plainsong_consensus::Recovered;
use plainsong_consensus::majority::majority;
use plainsong_server::config::{Config, ReplicaConfig};

/// What the disk of the stopped replica says about its cluster.
#[derive(Debug)]
pub(super) struct LocalReplica {
    id: u16,
    /// Whether this replica is a voter.
    votes: bool,
    /// The other voters.
    others: BTreeSet<u16>,
    /// The cluster's id.
    cluster: String,
    /// Whether a recovery has replaced that cluster, so that this replica cannot be started as it is.
    is_succeeded: bool,
}

impl LocalReplica {
    pub(super) fn new(disk: &Recovered, is_succeeded: bool) -> Self {
        let cluster = disk.cluster.or(disk.record.as_ref().map(|record| record.cluster));
        let voters = disk.memberships.last().map(|(_, membership)| &membership.voters[..]).unwrap_or_default();
        Self {
            id: disk.me.id.0,
            votes: voters.contains(&disk.me) && !is_succeeded,
            is_succeeded,
            others: voters.iter().map(|voter| voter.id.0).filter(|id| *id != disk.me.id.0).collect(),
            cluster: cluster.map(|cluster| cluster.to_string()).unwrap_or_default(),
        }
    }

    /// Returns whether this replica's cluster had other members, according to its disk.
    pub(super) fn has_others(&self) -> bool {
        !self.others.is_empty()
    }
}

/// Another replica's answer to a status request, or the error from asking it.
#[derive(Debug)]
pub(super) struct OtherReport {
    id: u16,
    address: String,
    answer: io::Result<Report>,
}

/// Returns the replicas' addresses for clients: from the config, and from the log, which knows replicas that joined later or have moved.
/// This replica's own are included, because the process from which a backup was made may still serve there.
pub(super) fn addresses(disk: &Recovered, config: Option<&Config>) -> Vec<(u16, String)> {
    let by_config = config.iter().flat_map(|config| &config.replicas);
    let by_config = by_config.map(|replica| (replica.id, ReplicaConfig::client_address(replica)));
    let by_log = disk.memberships.last().into_iter().flat_map(|(_, membership)| &membership.addresses);
    let by_log = by_log.map(|address| (address.id.0, address.clients.clone()));
    let mut all: Vec<_> = by_config.chain(by_log).collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// Asks all the replicas for their status at the same time.
pub(super) async fn ask(addresses: Vec<(u16, String)>) -> Vec<OtherReport> {
    join_all(addresses.into_iter().map(async |(id, address)| {
        let answer = async { report::ask(&mut ReplicaConnection::open(&address, None).await?).await }.await;
        OtherReport { id, address, answer }
    }))
    .await
}

/// Decides whether the cluster of the local replica `here` is lost, so that it may be recovered. Returns the lines to
/// print about the other replicas, or as an error the reason why the cluster is not lost, or may not be. `lost` are the
/// replicas that the operator has declared lost.
pub(super) fn judge(here: &LocalReplica, asked: &[OtherReport], lost: &[u16]) -> Result<String, String> {
    let mut notice = String::new();
    for OtherReport { id, address, answer } in asked {
        match answer {
            Ok(_) if *id == here.id => {
                return Err(format!("this replica is still running at {address}: stop it first"));
            }
            Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {
                return Err(format!(
                    "a replica is running at {address}, but is not accepting connections ({error}): try again"
                ));
            }
            // This is the replica that is being recovered, which is expected to be stopped.
            Err(_) if *id == here.id => {}
            Err(error) => notice += &format!("Replica {id} does not answer at {address}: {error}.\n"),
            Ok(Report { leader: Some(_), .. }) if here.is_succeeded => {
                return Err(format!(
                    "replica {id} serves at {address}, and a recovery has replaced this replica's cluster. To join the others, run \
                     `plainsong rebuild --from-others -i {}`. To reverse that recovery, stop them first",
                    here.id
                ));
            }
            Ok(Report { leader: Some(leader), .. }) => {
                return Err(format!(
                    "replica {id} answers at {address}, and says that replica {leader} leads: the cluster is still serving. To copy its \
                     data to this replica, run `plainsong rebuild --from-others`"
                ));
            }
            Ok(report) if report.cluster == here.cluster => {
                notice += &format!(
                    "Replica {id} answers at {address}, but cannot reach a majority. It will not be part of the new cluster until it \
                     is refilled.\n"
                );
            }
            Ok(_) => {
                notice += &format!("Replica {id} answers at {address}, but is empty or belongs to another cluster.\n")
            }
        }
    }
    let reports = asked.iter().filter_map(|asked| asked.answer.as_ref().ok());
    let reports: Vec<&Report> = reports.filter(|report| report.cluster == here.cluster).collect();
    if let Some(why) = reports.iter().find_map(|report| could_serve(here, report, &reports)) {
        return Err(why);
    }
    let is_known = |id: &u16| lost.contains(id) || reports.iter().any(|report| report.answered_by == u64::from(*id));
    // The disk may be an old copy. The config can name replicas that joined later.
    let mut unknown: BTreeSet<u16> = here.others.iter().copied().chain(asked.iter().map(|one| one.id)).collect();
    unknown.retain(|id| *id != here.id && !is_known(id));
    if unknown.is_empty() { Ok(notice) } else { Err(explain_silent_replicas(&notice, &unknown)) }
}

/// Returns the text that explains why silent replicas do not count as lost, and what the operator can do.
fn explain_silent_replicas(notice: &str, silent: &BTreeSet<u16>) -> String {
    let ids: Vec<String> = silent.iter().map(u16::to_string).collect();
    format!(
        "there is no answer from replica {} of this cluster. That does not prove a loss: the addresses may be wrong, or the network may \
         be down. If those replicas are serving, there would be two clusters.\n{notice}If you are certain that their processes have \
         stopped and their disks are lost, add \
         --lost {}",
        ids.join(" or "),
        ids.join(",")
    )
}

/// Returns a reason to refuse if the voters that `report` knows would have a majority once this replica is started.
fn could_serve(here: &LocalReplica, report: &Report, all: &[&Report]) -> Option<String> {
    // A replica that does not answer here may be in reach of another one.
    let mut is_up: BTreeMap<u64, bool> = report.voters().collect();
    for (id, up) in all.iter().flat_map(|report| report.voters()) {
        is_up.entry(id).and_modify(|known| *known |= up);
    }
    is_up.entry(here.id.into()).and_modify(|known| *known = here.votes);
    let up: Vec<String> = is_up.iter().filter(|(_, up)| **up).map(|(id, _)| id.to_string()).collect();
    (up.len() >= majority(is_up.len())).then(|| {
        format!(
            "replicas {} are a majority of {} voters: start this replica, and the cluster will serve again. To abandon the others \
             instead, stop them first",
            up.join(", "),
            is_up.len()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: &str = "00ff";

    fn here() -> LocalReplica {
        LocalReplica {
            id: 1,
            votes: true,
            others: BTreeSet::from([2, 3]),
            cluster: CLUSTER.to_owned(),
            is_succeeded: false,
        }
    }

    /// Builds the status report of replica `id`, given which replicas are up.
    fn says(id: u16, cluster: &str, leader: u16, voters: u16, up: &[u16]) -> OtherReport {
        let row = |of: u16| {
            let role = if of == leader { "leader" } else { "follower" };
            let state = up.contains(&of);
            format!("replica|{of}|{role}|h:{of}|{}|4|0", if state { "up" } else { "down" })
        };
        let mut lines: Vec<String> = (1..=voters).map(row).collect();
        lines.push(format!("ok|status|{id}|{leader}|7|0"));
        let report = Report::parse(cluster, &lines).expect("a status");
        OtherReport { id, address: format!("h:{id}"), answer: Ok(report) }
    }

    fn silent(id: u16, kind: io::ErrorKind) -> OtherReport {
        OtherReport { id, address: format!("h:{id}"), answer: Err(kind.into()) }
    }

    #[test]
    fn recovery_is_refused_while_the_cluster_serves() {
        for (asked, why) in [
            (vec![silent(2, io::ErrorKind::TimedOut), says(3, CLUSTER, 2, 3, &[2, 3])], "replica 2 leads"),
            (vec![says(2, "0bad", 2, 1, &[2])], "replica 2 leads"),
            (vec![silent(2, io::ErrorKind::ResourceBusy)], "is not accepting connections"),
            (vec![says(1, CLUSTER, 1, 1, &[1])], "this replica is still running"),
        ] {
            let refused = judge(&here(), &asked, &[2, 3]).expect_err(why);
            assert!(refused.contains(why), "{refused}");
        }
    }

    /// Two survivors out of five cannot elect a leader, but together with this replica they could.
    #[test]
    fn a_majority_that_only_lacks_this_replica_is_not_lost() {
        let refused = judge(&here(), &[says(2, CLUSTER, 0, 3, &[2])], &[3]).expect_err("two of three");
        assert!(refused.contains("replicas 1, 2 are a majority of 3 voters"), "{refused}");
        assert!(judge(&here(), &[says(2, CLUSTER, 0, 5, &[2, 4])], &[3]).is_err(), "4 is reached by 2 alone");
        assert!(judge(&here(), &[says(2, CLUSTER, 0, 5, &[2]), says(3, CLUSTER, 0, 5, &[3])], &[3]).is_err());
        let wiped = LocalReplica { votes: false, ..here() };
        assert!(judge(&wiped, &[says(2, CLUSTER, 0, 3, &[1, 2])], &[3]).is_ok(), "this disk is not that of the voter");
    }

    #[test]
    fn a_lost_majority_is_reported_replica_by_replica() {
        let refused = io::ErrorKind::ConnectionRefused;
        let asked = [says(2, CLUSTER, 0, 5, &[2]), says(3, "-", 0, 5, &[3]), silent(4, refused), silent(5, refused)];
        let notice = judge(&here(), &asked, &[3, 4, 5]).expect("lost");
        for part in ["Replica 2 answers at h:2, but cannot reach a majority", "Replica 3 answers at h:3, but is empty"]
        {
            assert!(notice.contains(part), "{notice}");
        }
        assert!(notice.contains("Replica 5 does not answer at h:5: connection refused"), "{notice}");
        let alone = LocalReplica { others: BTreeSet::new(), ..here() };
        assert_eq!(judge(&alone, &[], &[]), Ok(String::new()));
    }

    /// If the config has the wrong ports, all connections are refused, or a process of another cluster answers.
    #[test]
    fn a_replica_is_lost_only_if_the_operator_names_it() {
        let refused = io::ErrorKind::ConnectionRefused;
        for (asked, lost, silent) in [
            (vec![silent(2, refused), silent(3, refused)], &[][..], "--lost 2,3"),
            (vec![silent(2, refused), silent(3, refused)], &[3], "--lost 2"),
            (vec![says(2, CLUSTER, 0, 5, &[2]), says(3, "-", 0, 3, &[3])], &[], "--lost 3"),
            (vec![says(2, CLUSTER, 0, 5, &[2]), silent(4, refused)], &[3], "--lost 4"),
            (vec![], &[2], "--lost 3"),
        ] {
            let why = judge(&here(), &asked, lost).expect_err("not proven");
            assert!(why.ends_with(silent), "{why}");
        }
        assert!(judge(&here(), &[silent(2, refused), silent(3, refused)], &[2, 3]).is_ok());
        let elsewhere = OtherReport { id: 3, ..says(2, CLUSTER, 0, 5, &[2]) };
        assert!(judge(&here(), &[elsewhere], &[2]).is_err(), "replica 2 answers where 3 should be");
    }
}
