//! A replica keeps the alerts that nobody can store. `tests/push/alone.mjs` has the cases with phones.

use std::fs;
use std::process::Command;

use drill::enclosure::{fill_disk, mount_small_disk};
use drill::network::Network;
use drill::page_command::{Call, install_command, read_calls};
use drill::{Cluster, ClusterOptions, DrillError, Host, wait_until};

use crate::messaging::web::{get, post, web};
use crate::paging::command::pages;
use crate::paging::http::{Team, triggered};
use crate::paging::relay::enclose;
use crate::storage::slow_disks;
use crate::support::harness::{PATIENCE, binary, run, says, together};
use crate::support::person::Person;

const INCIDENTS: &str = "/rooms/ops/incidents";

/// Starts three replicas that page through a command. Replica 1 leads, and the owner of `#ops` is on call.
fn start(
    hosts: &[Host],
    extra: &str,
    prepare: impl Fn(&Cluster) -> Result<(), DrillError>,
) -> Result<(Cluster, Team), DrillError> {
    let oncall = "oncall: { command: page.sh, rooms: ['#ops'], cluster_room: '', min_seconds: 1 }";
    let options = ClusterOptions { replicas: 3, extra: format!("{oncall}\nsecret: known-to-the-test\n{extra}") };
    let cluster = Cluster::start_on(binary(), &options, hosts, |cluster| {
        prepare(cluster).and_then(|()| install_command(cluster)).and_then(|()| cluster.add_ports("web_port"))
    })?;
    wait_until("replica 1 leads", PATIENCE, || run(&cluster, &["leader", "--to", "1"]).status.success().then_some(()))?;
    let mut team = Team::new(&cluster, "ops");
    team.owner.expect("set|#ops|rotation|ops-owner", "ok|set|#ops");
    // A read makes each replica apply all of that.
    for id in cluster.ids() {
        cluster.connect(id, PATIENCE)?.request_with_retries("list")?;
    }
    Ok((cluster, team))
}

fn send_to_be_kept(cluster: &Cluster, id: u16, team: &Team, text: &str) {
    let (status, _, line) = post(web(cluster, id), INCIDENTS, &team.login(), text);
    assert!(matches!(status, 503 | 504) && line.contains("this one keeps it"), "{status} {line}");
}

fn await_calls(cluster: &Cluster, count: usize) -> Result<Vec<Call>, DrillError> {
    let has_all = |calls: &Vec<Call>| calls.len() >= count;
    wait_until("the command runs", 2 * PATIENCE, || read_calls(cluster).ok().filter(has_all))
}

/// Waits until a page of this replica has ended. One that is still in flight when the outage ends may be repeated.
fn await_page(cluster: &Cluster, id: u16) -> Result<(), DrillError> {
    wait_until("the page has ended", 2 * PATIENCE, || (pages(cluster, id, "done") == 1).then_some(()))
}

/// Waits until the room is told of the gap, and checks that one incident has had the only page.
fn assert_logged_once(cluster: &Cluster, id: u16) -> Result<(), DrillError> {
    let ask = |request: &str| {
        let mut client = drill::LineClient::visit(cluster.address(id), "ops-owner", PATIENCE).ok()?;
        client.request_ok(request).ok().map(|reply| reply.data)
    };
    let is_told = |lines: &Vec<String>| lines.iter().any(|line| line.ends_with("Meanwhile it paged ops-owner."));
    wait_until("the room is told", PATIENCE, || ask("history|#ops").filter(is_told))?;
    let is_empty = || fs::read_dir(cluster.data_dir(id).join("kept")).map_or(true, |mut files| files.next().is_none());
    wait_until("the copies are deleted", PATIENCE, || is_empty().then_some(()))?;
    assert_eq!(ask("incidents|#ops").map(|lines| lines.len()), Some(1));
    assert_eq!(Vec::from_iter(read_calls(cluster)?.into_iter().map(|call| call.incident)), ["0"]);
    Ok(())
}

#[test]
#[ignore = "needs root"]
fn a_replica_without_internal_links_hands_its_alerts_over_and_pages_nobody() {
    enclose(|| {
        let mut network = Network::make(3)?;
        let (cluster, mut team) = start(&network.hosts(), "", |_| Ok(()))?;
        team.owner.expect("set|#ops|escalate|40s", "ok|set|#ops");
        let (status, _, line) = post(web(&cluster, 3), INCIDENTS, &team.login(), "open before");
        let open = triggered(&(status, line), "new").to_string();
        await_calls(&cluster, 1)?;
        for id in cluster.ids() {
            network.cut_port(3, &[1, 2], cluster.internal_address(id).port())?;
        }
        send_to_be_kept(&cluster, 3, &team, "handed over");
        wait_until("the others have it", PATIENCE, || (team.incidents().len() == 2).then_some(()))?;
        assert_eq!(post(web(&cluster, 1), "/cluster/kept", "Plainsong-Offer: offer|1|1|0|0\r\n", "").0, 403);

        // The leader's second step comes after replica 3 would have begun to page.
        let calls = await_calls(&cluster, 3)?;
        assert!(calls[0].incident == open && calls[1].incident != "0" && calls[2].incident == open, "{calls:?}");
        assert!(!fs::read_to_string(cluster.log_file(3)).expect("it has a log").contains("pages alone"));
        Ok(())
    });
}

#[test]
#[ignore = "needs root"]
fn an_alert_pages_while_all_disks_are_full() {
    enclose(|| {
        let network = Network::make(3)?;
        let mount = |cluster: &Cluster| (1..=3).try_for_each(|id| mount_small_disk(&cluster.data_dir(id), 128));
        let (cluster, team) = start(&network.hosts(), "web: { metrics: [10.77.0.254] }", mount)?;
        let ballast = |id| cluster.data_dir(id).join("ballast");
        cluster.ids().into_iter().try_for_each(|id| fill_disk(&ballast(id), 0))?;
        wait_until("the disks are known to be full", PATIENCE, || {
            post(web(&cluster, 1), "/rooms/ops", &team.login(), &"filler ".repeat(1_000));
            get(web(&cluster, 1), "/health", "").2.contains("full").then_some(())
        })?;
        // The replicas have freed their reserves.
        cluster.ids().into_iter().try_for_each(|id| fill_disk(&ballast(id).with_extension("more"), 0))?;
        send_to_be_kept(&cluster, 2, &team, "down");
        await_page(&cluster, 2)?;
        for id in cluster.ids() {
            fs::remove_file(ballast(id)).expect("it is there");
        }
        assert_logged_once(&cluster, 2)?;
        // A mount point would keep the cluster's directory from being removed.
        for id in cluster.ids() {
            let unmounted = Command::new("umount").arg("--lazy").arg(cluster.data_dir(id)).status();
            assert!(unmounted.is_ok_and(|end| end.success()));
        }
        Ok(())
    });
}

#[test]
#[ignore = "slow"]
fn an_alert_pages_while_all_disks_hang() -> Result<(), DrillError> {
    let (_turn, dir) = (together(), tempfile::tempdir().expect("a folder"));
    let (cluster, team) = start(&slow_disks::hosts(dir.path()), "", |_| Ok(()))?;
    let flags = Vec::from_iter(cluster.ids().into_iter().map(|id| dir.path().join(format!("{id}.hangs"))));
    flags.iter().try_for_each(|flag| fs::write(flag, "")).expect("written");
    // The leader has the alert too, and commits it as soon as it can.
    send_to_be_kept(&cluster, 2, &team, "down");
    await_page(&cluster, 2)?;
    flags.iter().try_for_each(fs::remove_file).expect("removed");
    assert_logged_once(&cluster, 2)
}

#[test]
#[ignore = "slow"]
fn in_primary_backup_an_alert_pages_while_a_replica_is_frozen() -> Result<(), DrillError> {
    let _turn = together();
    let (mut cluster, team) = start(&Host::loopback(3), "replication: primary-backup", |_| Ok(()))?;
    cluster.pause(3)?;
    send_to_be_kept(&cluster, 1, &team, "down");
    await_page(&cluster, 1)?;
    cluster.resume(3)?;
    assert_logged_once(&cluster, 1)
}

#[test]
#[ignore = "slow"]
fn kept_alerts_are_in_no_backup_and_enter_the_log_after_recover() -> Result<(), DrillError> {
    let _turn = together();
    let (mut cluster, team) = start(&Host::loopback(3), "", |_| Ok(()))?;
    Person::new(&cluster, 3, "reader");
    cluster.kill_all(&[1, 2])?;
    send_to_be_kept(&cluster, 3, &team, "NEEDLE");
    await_calls(&cluster, 1)?;
    let is_kept = || fs::read_dir(cluster.data_dir(3).join("kept")).is_ok_and(|files| files.count() == 2);
    wait_until("the page is kept too", PATIENCE, || is_kept().then_some(()))?;
    cluster.terminate(3)?;

    let backup = cluster.dir().join("backup").display().to_string();
    says(&cluster, 0, &["backup", &cluster.data_dir(3).display().to_string(), "--to", &backup]);
    let found = Command::new("grep").args(["-r", "NEEDLE", &backup]).status().expect("grep runs");
    assert_eq!(found.code(), Some(1));
    says(&cluster, 0, &["recover", "-i", "3", "--force", "--lost", "1,2", "--yes"]);
    cluster.restart(3)?;
    assert_logged_once(&cluster, 3)
}

/// Alertmanager says nothing if the alert fires again before it has delivered the recovery.
#[test]
#[ignore = "slow"]
fn a_kept_recovery_resolves_its_incident_unless_it_is_from_alertmanager() -> Result<(), DrillError> {
    let _turn = together();
    let (mut cluster, team) = start(&Host::loopback(3), "", |_| Ok(()))?;
    let port = web(&cluster, 3);
    let send = |agent: &str, status: &str| {
        let alert = format!(r#"{{"status":"{status}","labels":{{"alertname":"{agent}"}}}}"#);
        let body = format!(r#"{{"groupKey":"{agent}","status":"{status}","alerts":[{alert}]}}"#);
        let headers = format!("{}User-Agent: {agent}\r\n", team.login());
        post(port, &format!("{INCIDENTS}?alertmanager"), &headers, &body).0
    };
    let agents = ["Alertmanager/0.28", "script"];
    assert_eq!(agents.map(|agent| send(agent, "firing")), [200; 2]);
    cluster.kill_all(&[1, 2])?;
    assert!(agents.iter().all(|agent| send(agent, "resolved") >= 503));
    cluster.restart(2)?;
    let list = || {
        let mut client = drill::LineClient::visit(cluster.address(3), "ops-owner", PATIENCE).ok()?;
        client.request_ok("incidents|#ops").ok().map(|reply| reply.data)
    };
    let open = wait_until("the recoveries are logged", PATIENCE, || list().filter(|open| open.len() < 2))?;
    assert!(matches!(&open[..], [one] if one.contains(agents[0])), "{open:?}");
    assert_eq!((send(agents[0], "resolved"), list()), (200, Some(Vec::new())));
    Ok(())
}
