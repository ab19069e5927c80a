//! Decides, from the replicas' answers to `status`, which replica joins, which is restarted, and what is still awaited. Pure.

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_server::config::{Config, ReplicaConfig, Replication};

/// Another replica, as the host that is being set up sees it.
pub(super) enum Peer {
    Answers(Report),
    /// It runs, but a firewall keeps this host from its `internal_port`.
    Blocked,
    Down,
}

/// Returns the address through which replica `id` must join, or `None` if it is a member or no cluster serves. Fails if firewalls keep
/// a new replica from finding that out.
pub(super) fn join_contact(
    config: &Config,
    id: u16,
    has_data: bool,
    peers: &[(&ReplicaConfig, Peer)],
) -> Result<Option<String>, String> {
    let blocked = peers.iter().filter(|(_, peer)| matches!(peer, Peer::Blocked));
    let blocked = comma_separated(blocked.map(|(replica, _)| replica.internal_address()));
    if !has_data && !blocked.is_empty() {
        return Err(format!(
            "replica {id} is not started, because a firewall keeps its host from {blocked}\n`plainsong host add` and `plainsong host \
             replace` update firewall.nft on all hosts; the firewalls of the providers and ufw must admit the new address too"
        ));
    }
    let serving = peers.iter().filter_map(|(replica, peer)| match peer {
        Peer::Answers(report) if report.leader.is_some() => Some((replica, report)),
        _ => None,
    });
    let best = serving.max_by_key(|(_, report)| report.rank());
    let contact = best.filter(|(_, report)| config.replication == Replication::Quorum && !report.is_voter(id.into()));
    Ok(contact.map(|(replica, _)| replica.internal_address()))
}

/// Returns the best-informed report, if there is a leader.
pub(super) fn leading(reports: &[Report]) -> Option<&Report> {
    reports.iter().filter(|report| report.leader.is_some()).max_by_key(|report| report.rank())
}

/// Returns a member that the config does not list. Applying that config would leave it behind.
pub(super) fn unlisted_member(config: &Config, reports: &[Report]) -> Option<u64> {
    let is_listed = |id: &u64| config.replicas.iter().any(|replica| u64::from(replica.id) == *id);
    leading(reports)?.voters().map(|(id, _)| id).find(|id| !is_listed(id))
}

/// Returns the replicas that run with other settings than those of `digest`.
pub(super) fn to_restart(reports: &[Report], digest: &str) -> Vec<u64> {
    let outdated = reports.iter().filter(|report| report.runs_with(digest) != Some(true));
    outdated.map(|report| report.answered_by).collect()
}

/// Returns the replicas that get their files only just before their restart. There are none if no restart can follow, because hosts are
/// `skipped` or no cluster serves: the new files may be what repairs it.
pub(super) fn deferred(reports: &[Report], digest: &str, skipped: &[u16]) -> Vec<u64> {
    if skipped.is_empty() && leading(reports).is_some() { to_restart(reports, digest) } else { Vec::new() }
}

/// Returns those of the replicas `ids` that run with other settings `now` than `before`, or that did not run then.
pub(super) fn restarted_since(before: &[Report], now: &[Report], ids: &[u64]) -> Vec<u64> {
    let has_changed = |id: &u64| {
        let [before, now] =
            [before, now].map(|reports| reports.iter().find(|report| report.answered_by == *id).map(Report::settings));
        now.is_some() && now != before
    };
    ids.iter().copied().filter(has_changed).collect()
}

/// Returns whether replicas of a cluster answer, but too few to serve even once the others have joined with empty disks.
pub(super) fn lacks_majority(config: &Config, reports: &[Report]) -> bool {
    let members = reports.iter().filter(|report| report.is_voter(report.answered_by) && report.cluster != "-");
    let voters = members.clone().map(|report| report.voters().count()).max().unwrap_or(0);
    config.replication == Replication::Quorum
        && leading(reports).is_none()
        && voters > 0
        && 2 * members.count() <= voters
}

/// Returns the outdated replicas that the leader serves without. Their settings may be what keeps them from voting.
pub(super) fn isolated(reports: &[Report], digest: &str) -> Vec<u64> {
    let Some(best) = leading(reports) else { return Vec::new() };
    let has_no_leader = |id| reports.iter().any(|own| own.answered_by == id && own.leader.is_none());
    let mut outdated = to_restart(reports, digest);
    outdated.retain(|id| has_no_leader(*id) && best.voters().any(|voter| voter == (*id, false)));
    outdated
}

/// Returns what is missing until all replicas `ids` vote in one cluster.
pub(super) fn obstacle(ids: &[u64], reports: &[Report]) -> Option<String> {
    if let Some(id) = ids.iter().find(|id| reports.iter().all(|report| report.answered_by != **id)) {
        return Some(format!("replica {id} does not answer"));
    }
    let Some(best) = leading(reports) else { return Some("there is no leader".to_owned()) };
    reports.iter().filter(|own| ids.contains(&own.answered_by)).find_map(|own| {
        let id = own.answered_by;
        if own.cluster != best.cluster || own.leader != best.leader {
            return Some(format!("replica {id} is not in contact with the leader"));
        }
        (!best.voters().any(|voter| voter == (id, true)) || !own.is_voter(id))
            .then(|| format!("replica {id} does not vote yet"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let replicas =
            comma_separated((1..=2).map(|id| format!("{{id: {id}, host: h{id}, port: 1, internal_port: 2}}")));
        Config::parse(format!("secret_file: s\nreplicas: [{replicas}]").as_bytes()).expect("it is valid")
    }

    /// The answer of replica `by`. The replicas 1, 2, … have the `roles`.
    fn report(by: u64, roles: &[&str], digest: Option<&str>) -> Report {
        let mut lines: Vec<_> =
            roles.iter().zip(1..).map(|(role, id)| format!("replica|{id}|{role}|h{id}:1|up|9|0")).collect();
        lines.extend(digest.map(|digest| format!("detail|{by}|config|{digest}")));
        lines.push(format!("ok|status|{by}|1|7|0"));
        let mut report = Report::parse("00ff", &lines).expect("well-formed");
        assert_eq!(report.replicas().count(), roles.len());
        report.leader.take_if(|_| !roles.contains(&"leader"));
        report
    }

    #[test]
    fn a_replica_joins_only_a_serving_cluster_in_which_it_does_not_vote() {
        let config = config();
        let contact = |has_data, peer| join_contact(&config, 2, has_data, &[(&config.replicas[0], peer)]);
        let answers = |roles: &[&str]| Peer::Answers(report(1, roles, None));
        assert_eq!(contact(false, answers(&["leader"])), Ok(Some("h1:2".to_owned())));
        assert_eq!(contact(true, answers(&["leader", "learner"])), Ok(Some("h1:2".to_owned())));
        for peer in [answers(&["leader", "follower"]), answers(&["learner", "learner"]), Peer::Down] {
            assert_eq!(contact(false, peer), Ok(None));
        }
        assert!(
            contact(false, Peer::Blocked).expect_err("it cannot know").contains("a firewall keeps its host from h1:2")
        );
        assert_eq!(contact(true, Peer::Blocked), Ok(None), "a member starts in any case");
    }

    #[test]
    fn a_replica_with_the_current_settings_is_not_restarted_again() {
        let reports = [report(1, &[], Some("new")), report(2, &[], Some("old")), report(3, &[], None)];
        assert_eq!(to_restart(&reports, "new"), [2, 3]);
    }

    #[test]
    fn files_wait_for_a_restart_only_if_one_can_follow() {
        let serving =
            [report(1, &["leader", "follower"], Some("old")), report(2, &["leader", "follower"], Some("new"))];
        assert_eq!(deferred(&serving, "new", &[]), [1]);
        assert!(
            deferred(&serving, "new", &[3]).is_empty()
                && deferred(&[report(1, &[], Some("old"))], "new", &[]).is_empty()
        );
        let before = [report(1, &[], Some("old")), report(2, &[], Some("old"))];
        assert_eq!(restarted_since(&before, &serving, &[1, 2, 3]), [2]);
    }

    #[test]
    fn two_lost_hosts_are_a_majority_of_three_but_not_of_five() {
        let answers = |count, voters| Vec::from_iter((1..=count).map(|id| report(id, &vec!["follower"; voters], None)));
        assert!(lacks_majority(&config(), &answers(1, 3)));
        assert!(!lacks_majority(&config(), &answers(3, 5)) && !lacks_majority(&config(), &[]));
    }

    #[test]
    fn a_replica_is_awaited_until_both_it_and_the_leader_know_that_it_votes() {
        let [voting, learning, alone] = [["leader", "follower"], ["leader", "learner"], ["learner", "learner"]];
        for (first, second, expected) in [
            (alone, alone, Some("there is no leader")),
            (voting, alone, Some("replica 2 is not in contact with the leader")),
            (learning, voting, Some("replica 2 does not vote yet")),
            (voting, learning, Some("replica 2 does not vote yet")),
            (voting, voting, None),
        ] {
            assert_eq!(obstacle(&[1, 2], &[report(1, &first, None), report(2, &second, None)]).as_deref(), expected);
        }
        assert_eq!(obstacle(&[1, 2], &[report(1, &voting, None)]).as_deref(), Some("replica 2 does not answer"));
    }

    #[test]
    fn a_member_that_the_config_lacks_is_found() {
        let unlisted = |third| unlisted_member(&config(), &[report(1, &["leader", "follower", third], None)]);
        assert_eq!([unlisted("follower"), unlisted("learner")], [Some(3), None]);
    }

    #[test]
    fn an_outdated_replica_is_restarted_first_only_if_the_leader_serves_without_it() {
        for (health, digest, expected) in [("down", "old", vec![2]), ("up", "old", vec![]), ("down", "new", vec![])] {
            let lines =
                ["replica|1|leader|h1:1|up|9|0", &format!("replica|2|follower|h2:1|{health}|9|0"), "ok|status|1|1|7|0"]
                    .map(str::to_owned);
            let leader = Report::parse("00ff", &lines).expect("well-formed");
            assert_eq!(isolated(&[leader, report(2, &[], Some(digest))], "new"), expected);
        }
    }
}
