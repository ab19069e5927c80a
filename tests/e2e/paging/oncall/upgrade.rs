//! Paging works as in release 0.5.0 until the last replica reads format 16, and incidents from before then continue with results.

use std::fs;

use drill::{Cluster, Host, wait_until};
use plainsong_consensus::Format;
use plainsong_replica::machine::{Formats, MachineStorage as _};

use super::team::{Team, cluster_options, field, install_recorder};
use crate::messaging::web::{basic, post, web};
use crate::operation::upgrades::{run_with_formats, shell_line_of};
use crate::released_programs::released_program;
use crate::replication::snapshots::{MESSAGES, await_committed_state, await_cut, send};
use crate::support::harness::{PATIENCE, binary, run, together};
use crate::support::person::Person;

#[test]
#[ignore = "helper: another test starts it as a replica"]
fn a_release_with_format_15() {
    run_with_formats(Formats { newest: Format(15), ..Formats::RELEASED });
}

fn format_of(cluster: &Cluster, id: u16) -> u64 {
    await_committed_state(cluster, id).store().format().0
}

/// Triggers an incident by HTTP at one replica while it leads, and checks that the page has no result.
fn assert_pages_as_before(cluster: &Cluster, team: &mut Team, id: u16, name: &str) {
    let moves = || run(cluster, &["leader", "--to", &id.to_string()]).status.success().then_some(());
    wait_until("the leader hands over", PATIENCE, moves).expect("the replica takes over");
    team.reconnect(cluster, id);
    team.set(&format!("rotation|{name}"));
    team.expect_event("oncall|anna", "");
    let path = format!("/rooms/{}/incidents?dedup={name}", &team.real_name("#ops")[1..]);
    let (status, _, reply) = post(web(cluster, id), &path, &basic(&format!("{}:", team.real_name("alerts"))), "disk");
    assert_eq!(status, 200, "{reply}");
    team.expect_event("triggered|alerts", field(&reply, 2));
    team.expect_event(&format!("paged|{name}"), field(&reply, 2));
    team.by("alerts").request_all(["heartbeat|#ops|backup", "heartbeat|#ops|backup|0"].map(str::to_owned));
    assert_eq!(team.take_pushed(), [""; 0]);
    assert_eq!(format_of(cluster, id), 15);
}

#[test]
#[ignore = "slow"]
fn results_begin_when_the_last_replica_is_upgraded() {
    upgrade_from(&shell_line_of("paging::oncall::upgrade::a_release_with_format_15"));
}

#[test]
#[ignore = "nightly: it builds release 0.5.0"]
fn results_begin_when_the_last_replica_of_release_0_5_is_upgraded() {
    upgrade_from(&format!("exec '{}' \"$@\"", released_program("0.5.0").display()));
}

/// `earlier` is the line of shell that starts a replica without format 16.
fn upgrade_from(earlier: &str) {
    let _turn = together();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let upgraded = |id: u16| folder.path().join(id.to_string());
    let mut hosts = Host::loopback(3);
    for (id, host) in (1..).zip(&mut hosts) {
        let script = format!("[ ! -e \"$0\" ] || exec \"$@\"; shift; {earlier}");
        host.enter = vec!["sh".to_owned(), "-c".to_owned(), script, upgraded(id).display().to_string()];
    }
    let mut options = cluster_options(3, 1, "");
    options.extra += "\nlog: { keep_entries: 1000 }";
    let mut cluster = Cluster::start_on(binary(), &options, &hosts, install_recorder).expect("a fresh cluster");
    let upgrade = |cluster: &mut Cluster, id| {
        cluster.kill(id).expect("it runs");
        fs::write(upgraded(id), "").expect("the folder is ours");
        cluster.restart(id).expect("it starts");
        cluster.await_whole().expect("it votes again");
    };
    let mut team = Team::on(&cluster, &["escalate|1h"]);
    upgrade(&mut cluster, 1);
    upgrade(&mut cluster, 2);
    assert_pages_as_before(&cluster, &mut team, 1, "anna");
    Person::new(&cluster, 1, "early").expect("activity", "ok|activity|0||upgrading");

    // The old replica continues from a snapshot of a new one, and a new one starts from a compacted log.
    cluster.kill(3).expect("it runs");
    drop(Person::new(&cluster, 1, "ann"));
    send(&mut Person::new(&cluster, 1, "writer"), 0, MESSAGES);
    await_cut(&cluster, &[1, 2], 500);
    cluster.restart(3).expect("it starts");
    await_cut(&cluster, &[3], 500);
    cluster.await_whole().expect("it votes again");
    upgrade(&mut cluster, 2);
    assert_pages_as_before(&cluster, &mut team, 2, "bob");
    assert_pages_as_before(&cluster, &mut team, 3, "carol");

    upgrade(&mut cluster, 3);
    wait_until("format 16 is enabled", PATIENCE, || (format_of(&cluster, 3) >= 16).then_some(()))
        .expect("no request is needed");
    Person::new(&cluster, 3, "late").expect("activity", "ok|activity|0||ready");
    team.reconnect(&cluster, 3);
    team.set("rotation|dave");
    let oldest = team.by("anna").request("incidents").remove(0);
    let id = field(&oldest, 1);
    team.by("anna").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.await_pushed(&format!("event|#ops|*|page_result|dave|{id}|accepted|"));
}
