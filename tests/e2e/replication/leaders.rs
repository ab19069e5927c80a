//! An operator moves the leader, keeps it off a replica, asks who has led, and makes a report.

use std::fs;

use drill::{Cluster, wait_until};

use crate::support::harness::{PATIENCE, binary, last_follower, run, says, start, together};
use crate::support::load::Crew;

/// On a busy machine, late heartbeats must cause no election.
const UNHURRIED: &str = "election_timeout_min_ms: 1500\nelection_timeout_max_ms: 2000\nmax_missed_heartbeats: 30";

/// Waits until the newest change of the leader has this reason.
#[track_caller]
fn await_reason(cluster: &Cluster, why: &str) {
    let table = || String::from_utf8_lossy(&run(cluster, &["leader"]).stdout).into_owned();
    let shown = wait_until(why, PATIENCE, || table().trim_end().ends_with(why).then_some(()));
    shown.unwrap_or_else(|late| panic!("{late}\n{}", table()));
}

#[test]
#[ignore = "slow"]
fn the_leader_moves_while_clients_write_and_each_change_has_its_reason() {
    let _turn = together();
    let mut cluster = start(3, UNHURRIED);
    let crew = Crew::start(&cluster, &[("ann", &[1, 2, 3]), ("bob", &[3, 2, 1])]);
    let first = cluster.await_leader().expect("it serves");
    let second = last_follower(&cluster, first);
    for (to, code, words) in [(first, 0, "leads already"), (9, 1, "replica 9 is no member"), (second, 0, "leads, term")]
    {
        cluster.await_whole().expect("all are up");
        crew.gets_on();
        let said = says(&cluster, code, &["leader", "--to", &to.to_string()]);
        assert!(said.contains(words), "{said}");
    }
    assert_eq!(cluster.await_leader().expect("it serves"), second);
    await_reason(&cluster, &format!("replica {first} handed over, because an operator asked for it"));

    cluster.terminate(second).expect("it ran");
    await_reason(&cluster, &format!("replica {second} handed over, and stopped"));
    let said = says(&cluster, 1, &["leader", "--to", &second.to_string()]);
    assert!(said.contains(&format!("replica {second} is down")), "{said}");
    cluster.restart(second).expect("it starts");
    cluster.await_whole().expect("all are up");

    let third = cluster.await_leader().expect("it serves");
    cluster.kill(third).expect("it ran");
    await_reason(&cluster, &format!("replica {third} ended, or its connection did"));
    crew.gets_on();
    crew.finish();
}

#[test]
#[ignore = "slow"]
fn an_avoided_replica_does_not_lead_and_a_report_shows_the_config_that_differs() {
    let _turn = together();
    let mut cluster = start(3, &format!("{UNHURRIED}\navoid_as_leader: [1, 2]"));
    let await_third = |cluster: &Cluster| {
        wait_until("replica 3 leads", PATIENCE, || cluster.await_leader().ok().filter(|id| *id == 3)).expect("it does");
    };
    await_third(&cluster);
    assert!(says(&cluster, 1, &["leader", "--to", "1"]).contains("`avoid_as_leader`"));
    cluster.kill(3).expect("it ran");
    let stand_in = cluster.await_leader().expect("an avoided replica leads if it must");
    cluster.restart(3).expect("it starts");
    await_third(&cluster);
    await_reason(&cluster, &format!("replica {stand_in} handed over, because `avoid_as_leader` names it"));

    // Each folder plays a host. Replica 2 is down, and its host does not answer.
    cluster.kill(2).expect("it ran");
    let config = fs::read_to_string(cluster.config()).expect("it is there");
    for (id, more) in [(1, "secret: 9f86d081884c7d659a2f"), (3, "limits: { list: 7 }")] {
        let host = cluster.dir().join(format!("host-{id}"));
        fs::create_dir(&host).expect("made");
        fs::write(host.join("config.yaml"), config.replace("data_dir: data", &format!("data_dir: /d\n{more}")))
            .expect("written");
        fs::write(host.join("journalctl"), "echo \"log of $5\"").expect("written");
    }
    let hosts = cluster.dir().display();
    let programs = binary().parent().expect("a folder").display();
    let via = format!("cd {hosts}/host-{{id}} && journalctl() {{ sh journalctl \"$@\"; }} && PATH={programs}:$PATH");
    let report = says(&cluster, 0, &["report", "--via", &via]);
    for part in [
        "replica 3 leads, term",
        // Only the replica that handed over knows why, and it may be the one that is down.
        &format!("replica {stand_in} handed over"),
        "== Configs\nlimits.list: 1000 on 1; 7 on 3\nnot read on 2\n",
        concat!("plainsong --version\nplainsong ", env!("CARGO_PKG_VERSION")),
        "log of plainsong@3",
        "cannot read the config of replica 2",
    ] {
        assert!(report.contains(part), "{part}: {report}");
    }
    assert!(!report.contains("9f86d081884c7d659a2f"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_move_to_a_replica_that_hangs_fails_and_the_cluster_goes_on_serving() {
    let _turn = together();
    let mut cluster = start(3, UNHURRIED);
    cluster.await_whole().expect("all are up");
    let leader = cluster.await_leader().expect("it serves");
    let target = last_follower(&cluster, leader);
    cluster.pause(target).expect("it runs");
    let output = run(&cluster, &["leader", "--to", &target.to_string()]);
    // The leader refuses (1) if it has noticed the silence. Otherwise it tries in vain (75).
    assert!(matches!(output.status.code(), Some(1 | 75)), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains(&format!("replica {target}")), "{output:?}");
    assert_ne!(cluster.await_leader().expect("it serves"), target);
}
