//! A replica that cannot serve passes alerts and pings on to one that can. The senders here try only once.

use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use drill::enclosure::{fill_disk, mount_small_disk};
use drill::network::Network;
use drill::{Cluster, ClusterOptions, DrillError, Host, wait_until};
use serde_json::json;

use crate::messaging::web::{basic, get, http, post, web};
use crate::paging::http::{Team, triggered};
use crate::storage::slow_disks;
use crate::support::harness::{
    PATIENCE, alone_if_timed, await_log, binary, is_timed, run, said, soon, together, with_web_ports,
};

const INCIDENTS: &str = "/rooms/ops/incidents";
/// How long a monitor waits for its response.
const SENDER_TIMEOUT: Duration = Duration::from_secs(10);
/// The variable that tells a test that it runs in namespaces of its own.
const ENCLOSED: &str = "PLAINSONG_TEST_ENCLOSED";

fn post_once(at: SocketAddr, path: &str, headers: &str, body: &str) -> (u16, String) {
    let since = Instant::now();
    let (status, _, body) = post(at, path, headers, body);
    assert!(since.elapsed() < soon(SENDER_TIMEOUT), "{status} {body} took {:?}", since.elapsed());
    (status, body)
}

/// Makes replica 1 the leader, and creates a team that watches from replica 2. The tests hurt replica 3.
fn create_team(cluster: &Cluster) -> Team {
    let moves = || run(cluster, &["leader", "--to", "1"]).status.success().then_some(());
    wait_until("replica 1 leads", PATIENCE, moves).expect("it takes over");
    let team = Team::new(cluster, "ops");
    await_health(web(cluster, 3), 200);
    team
}

fn await_health(at: SocketAddr, status: u16) {
    wait_until("the health changes", PATIENCE, || (get(at, "/health", "").0 == status).then_some(())).expect("it does");
}

/// Sends the head of a trigger, and waits until its login has succeeded. The returned function sends the body, and checks the response.
fn begin_trigger(at: SocketAddr, team: &Team) -> impl FnOnce() -> u64 + use<> {
    let headers = format!("{}Expect: 100-continue\r\n", team.login());
    let mut stream = http::begin(at, &format!("POST {INCIDENTS}"), &headers, 4).expect("the port is open");
    let mut answer = [0; 25];
    stream.read_exact(&mut answer).expect("the replica asks for the body");
    assert_eq!(&answer, b"HTTP/1.1 100 Continue\r\n\r\n");
    move || {
        let since = Instant::now();
        let (status, _, response) = http::finish(stream, b"down");
        println!("the trigger that met the fault took {:?}", since.elapsed());
        assert!(status == 200 && since.elapsed() < soon(SENDER_TIMEOUT), "{response}");
        triggered(&(200, response.lines().last().unwrap_or_default().to_owned()), "new")
    }
}

/// Opens and resolves an incident through each route.
fn assert_all_routes_work(at: SocketAddr, team: &mut Team) {
    let (key, login) = (team.routing_key(), team.login());
    assert_routes_accept(at, team, &key, &login);
}

/// Does the same with an integration key that is created after the fault, so that the replica may not know it.
fn assert_a_new_key_works(at: SocketAddr, team: &mut Team) {
    let key = team.create_page_key("monitor");
    assert_routes_accept(at, team, &key, &format!("Authorization: Bearer {key}\r\n"));
    assert_eq!(post_once(at, &format!("/rooms/other/incidents?key={key}"), "", "down").0, 403);
}

fn assert_routes_accept(at: SocketAddr, team: &mut Team, key: &str, login: &str) {
    let before = team.incidents();
    for (status, action, suffix, opened) in [("firing", "trigger", "/fail", 3), ("resolved", "resolve", "", 0)] {
        let notification = json!({ "receiver": "ops", "groupKey": "g", "alerts": [{ "status": status }] });
        let event =
            json!({ "routing_key": key, "event_action": action, "dedup_key": "e", "payload": { "summary": "x" } });
        let responses = [
            post_once(at, INCIDENTS, login, &notification.to_string()),
            post_once(at, "/v2/enqueue", "", &event.to_string()),
            post_once(at, &format!("/ping/{key}/backup{suffix}"), "", ""),
            post_once(at, &format!("/ping/{key}/backup/start"), "", ""),
        ];
        assert_eq!(responses.each_ref().map(|(status, _)| *status), [200, 202, 200, 200], "{responses:?}");
        assert_eq!(team.incidents().len(), before.len() + opened);
    }
    assert_eq!(post_once(at, INCIDENTS, &basic("ops:ticket-0"), "down").0, 401);
    assert_eq!(team.incidents(), before);
}

/// Runs the calling test again in network and mount namespaces of its own, where it calls `test`.
pub fn enclose(test: impl FnOnce() -> Result<(), DrillError>) {
    let name = thread::current().name().expect("a test's thread has its name").to_owned();
    if std::env::var_os(ENCLOSED).is_some() {
        return test().expect("the cluster and its faults can be set up");
    }
    let _turn = alone_if_timed();
    let mut again = Command::new("unshare");
    // Unlike the path of the program, this still works after a build has replaced it.
    again.args(["--mount", "--net"]).arg(format!("/proc/{}/exe", std::process::id()));
    let output = again
        .args(["--exact", &name, "--include-ignored", "--nocapture"])
        .env(ENCLOSED, "1")
        .output()
        .expect("it runs");
    assert!(output.status.success() && said(&output).contains(" 1 passed"), "{}", said(&output));
    print!("{}", String::from_utf8_lossy(&output.stdout));
    let _ = io::stderr().write_all(&output.stderr);
}

fn start_on(hosts: &[Host], prepare: impl Fn(&Cluster) -> Result<(), DrillError>) -> Result<Cluster, DrillError> {
    // Otherwise the leader would route around a cut link by handing over.
    let options = ClusterOptions { replicas: 3, extra: "avoid_as_leader: [2]\nsecret: known-to-the-test".to_owned() };
    Cluster::start_on(binary(), &options, hosts, |cluster| {
        prepare(cluster).and_then(|()| cluster.add_ports("web_port"))
    })
}

#[test]
#[ignore = "slow"]
fn a_follower_with_a_slow_disk_loses_and_doubles_no_alert() {
    let (_turn, dir) = (alone_if_timed(), tempfile::tempdir().expect("a folder"));
    let cluster = slow_disks::cluster(dir.path());
    let mut team = create_team(&cluster);
    let at = web(&cluster, 3);
    let finish = begin_trigger(at, &team);
    fs::write(dir.path().join("3"), "").expect("written");
    let id = finish();
    await_log(&cluster, 3, "clients are sent to the other replicas");
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
    assert_all_routes_work(at, &mut team);
    assert_a_new_key_works(at, &mut team);

    // An idle machine gets more than a relay link carries at a time.
    let storm = if is_timed() { 300 } else { 20 };
    let login = team.login();
    let since = Instant::now();
    thread::scope(|scope| {
        for _ in 0..storm {
            scope.spawn(|| triggered(&post_once(at, INCIDENTS, &login, "storm"), "new"));
        }
    });
    println!("the storm took {:?}", since.elapsed());
    assert_eq!(team.incidents().len(), 1 + storm);
    assert!(!cluster.log_tails().contains(&team.ticket));
}

#[test]
#[ignore = "needs root"]
fn a_replica_that_is_cut_off_passes_alerts_on_while_it_reaches_any_other() {
    enclose(|| {
        let mut network = Network::make(3)?;
        let cluster = start_on(&network.hosts(), |_| Ok(()))?;
        let mut team = create_team(&cluster);
        let at = web(&cluster, 3);
        let finish = begin_trigger(at, &team);
        network.cut(&[3], &[1])?;
        network.cut(&[1], &[3])?;
        let id = finish();
        assert_all_routes_work(at, &mut team);
        assert_a_new_key_works(at, &mut team);
        await_log(&cluster, 3, "are passed on to replica 2");

        network.cut(&[3], &[2])?;
        network.cut(&[2], &[3])?;
        for limit in [SENDER_TIMEOUT, Duration::from_secs(3)] {
            let since = Instant::now();
            let (status, line) = post_once(at, INCIDENTS, &team.login(), "refused");
            println!("the refusal took {:?}", since.elapsed());
            assert!(status == 503 && line.starts_with("retry|NO_") && since.elapsed() < soon(limit), "{line}");
            await_health(at, 503);
        }
        network.heal()?;
        await_health(at, 200);
        assert_eq!(team.incidents(), [format!("{id} triggered")]);
        Ok(())
    });
}

#[test]
#[ignore = "needs root"]
fn a_follower_with_a_full_disk_passes_alerts_on() {
    enclose(|| {
        let network = Network::make(3)?;
        let cluster = start_on(&network.hosts(), |cluster| mount_small_disk(&cluster.data_dir(3), 128))?;
        let mut team = create_team(&cluster);
        let at = web(&cluster, 3);
        fill_disk(&cluster.data_dir(3).join("ballast"), 0)?;
        let mut sent = 0;
        wait_until("the replica notices its full disk", PATIENCE, || {
            triggered(&post_once(at, INCIDENTS, &team.login(), &"down ".repeat(1_000)), "new");
            sent += 1;
            get(at, "/health", "").2.contains("full").then_some(())
        })?;
        assert_eq!(team.incidents().len(), sent);
        assert_all_routes_work(at, &mut team);
        // A mount point would keep the cluster's directory from being removed.
        assert!(Command::new("umount").arg("--lazy").arg(cluster.data_dir(3)).status().is_ok_and(|end| end.success()));
        Ok(())
    });
}

#[test]
#[ignore = "slow"]
fn a_replica_that_stops_passes_on_the_alert_that_it_is_receiving() {
    let _turn = alone_if_timed();
    let mut cluster = with_web_ports("");
    let mut team = create_team(&cluster);
    let at = web(&cluster, 3);
    let finish = begin_trigger(at, &team);
    cluster.ask_to_end(3).expect("it runs");
    wait_until("the web port closes", PATIENCE, || TcpStream::connect(at).err()).expect("the replica stops");
    let id = finish();
    assert_eq!(cluster.await_end(3, PATIENCE).expect("it ends").code(), Some(0));
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
}

#[test]
#[ignore = "slow"]
fn in_primary_backup_no_replica_is_healthy_while_one_is_frozen() {
    let _turn = together();
    let mut cluster = with_web_ports("replication: primary-backup");
    let leader = cluster.await_leader().expect("a leader");
    let await_all = |cluster: &Cluster, status| {
        for id in cluster.running() {
            await_health(web(cluster, id), status);
        }
    };
    for frozen in [leader % 3 + 1, leader] {
        cluster.pause(frozen).expect("it runs");
        await_all(&cluster, 503);
        cluster.resume(frozen).expect("it is paused");
        await_all(&cluster, 200);
    }
    cluster.kill(leader).expect("it runs");
    cluster.await_leader().expect("the crash is proven");
    await_all(&cluster, 200);
}
