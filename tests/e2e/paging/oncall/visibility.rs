//! A page that fails is sent from another replica, or shows in the room, in `status --check` and at the watchdog.
//!
//! Holds: An accepted alert reaches a service that can wake a person, or its failure is visible.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use drill::enclosure::{fill_disk, mount_small_disk};
use drill::{Cluster, ClusterOptions, Host, wait_until};

use super::team::{Team, assert_lines, field, recorder, start_cluster, start_cluster_with};
use crate::messaging::web::{get, web};
use crate::paging::relay::enclose;
use crate::support::harness::{
    PATIENCE, await_log, binary, last_follower, passes_check, run, said, says, start, together,
};
use crate::support::person::Person;

const ROTATION: [&str; 2] = ["rotation|bob,carol", "escalate|1h"];

/// Makes the command of one replica run a line of shell first.
fn rig(cluster: &Cluster, id: u16, line: &str) {
    let pid = cluster.pid(id).expect("it runs").as_raw_nonzero();
    fs::write(recorder(cluster).with_extension(pid.to_string()), line).expect("the directory is ours");
}

fn rig_all(cluster: &Cluster, line: &str) {
    for id in cluster.running() {
        rig(cluster, id, line);
    }
}

/// Waits until `status --check` exits with this code, and prints these words.
#[track_caller]
pub fn await_check(cluster: &Cluster, code: i32, words: &str) {
    let mut last = String::new();
    let found = wait_until("the status changes", PATIENCE, || {
        let output = run(cluster, &["status", "--check"]);
        last = said(&output);
        (output.status.code() == Some(code) && last.contains(words)).then_some(())
    });
    assert!(found.is_ok(), "expected {code} and {words:?}: {last}");
}

#[test]
fn a_page_goes_out_while_one_replica_can_send_it() {
    let _turn = together();
    let cluster = start_cluster(3);
    let mut team = Team::on(&cluster, &ROTATION);
    let leader = cluster.await_leader().expect("a leader");
    rig_all(&cluster, "exit 7");
    rig(&cluster, last_follower(&cluster, leader), "");
    let id = team.trigger("||disk");
    team.await_pushed(&format!("event|#ops|*|page_result|bob|{id}|accepted|"));
    assert_lines(&team.pages(), &[format!("bob|#ops|{id}|1|*|disk")]);
    assert_eq!(cluster.await_leader().ok(), Some(leader));
    await_check(&cluster, 0, "");
}

#[test]
fn a_failure_everywhere_passes_on_and_is_reported_until_a_test_page_succeeds() {
    let _turn = together();
    let cluster = start_cluster(3);
    let mut team = Team::on(&cluster, &ROTATION);
    rig_all(&cluster, "exit 7");
    let named = team.trigger("dave||call me");
    team.await_pushed(&format!(
        "msg|*|@pager|#ops|*|The page to dave for incident {named} failed: the command exited with status 7."
    ));
    await_check(&cluster, 0, "");

    let id = team.trigger("||disk");
    let failure = "failed|the command exited with status 7";
    let results =
        ["bob", "carol"].map(|name| team.await_pushed(&format!("event|#ops|*|page_result|{name}|{id}|{failure}")));
    let history = team.log_in(&cluster, 2, "dave").pushed_by("history|#ops");
    assert!(results.iter().all(|result| history.contains(result)), "{history:#?}");
    await_check(&cluster, 1, "has had a whole round of failed pages");
    passes_check(&cluster, &["--ignore-paging"]);
    let leader = web(&cluster, cluster.await_leader().expect("a leader"));
    assert_eq!(["/health", "/health/paging"].map(|path| get(leader, path, "").0), [200, 503]);
    assert!(get(leader, "/metrics", "").2.contains("\nplainsong_paging_problems 2\n"));

    team.by("bob").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    let details = team.by("bob").request(&format!("incidents|{id}|details"));
    assert_lines(
        &details,
        &[
            "incident|*|#ops|acknowledged|bob|disk",
            &format!("incident_details|{id}|*|carol|{failure}"),
            "ok|incidents|1",
        ],
    );
    let outsider = team.add_account(&cluster, "erin").request(&format!("incidents|{id}|details"));
    assert_eq!(outsider, ["ok|incidents|0"]);
    await_check(&cluster, 1, "the command exited with status 7");
    rig_all(&cluster, "");
    team.trigger("anna||a test");
    await_check(&cluster, 0, "");
}

#[test]
fn whoever_cannot_see_a_room_learns_only_counts() {
    let _turn = together();
    let cluster = start_cluster(3);
    let mut team = Team::on(&cluster, &ROTATION);
    rig_all(&cluster, "exit 7");
    team.trigger("||disk");
    await_check(&cluster, 1, "the last page in #ops");
    team.by("anna").expect("maintenance|#ops|2h", "ok|*");
    await_check(&cluster, 1, &format!("hold: {} is in maintenance", team.real_name("#ops")));
    team.add_account(&cluster, "erin");
    let await_named = |request: &mut dyn FnMut() -> Vec<String>, is_named: bool| {
        let found = wait_until("the status follows", PATIENCE, || {
            let status = request().join("\n");
            let named =
                ["the last page in #ops failed", "#ops is in maintenance"].iter().all(|text| status.contains(text));
            let counted =
                ["cannot page", "held in 1 room"].iter().all(|text| status.contains(text)) && !status.contains('#');
            if is_named { named } else { counted }.then_some(())
        });
        assert!(found.is_ok(), "{:#?}", request());
    };
    let mut stranger = Person::at(&cluster, 2);
    await_named(&mut || stranger.reply_to("status").data, false);
    await_named(&mut || team.by("erin").request("status"), true);
    team.set("access|closed");
    await_named(&mut || team.by("erin").request("status"), false);
    await_named(&mut || team.by("bob").request("status"), true);
    let (code, _, body) = get(web(&cluster, 2), "/health/paging", "");
    assert!(code == 503 && !body.contains('#'), "{body}");
}

#[test]
#[ignore = "slow"]
fn a_missing_command_is_reported_before_any_page_needs_it() {
    let _turn = together();
    let cluster = start_cluster(3);
    Team::on(&cluster, &ROTATION);
    let aside = cluster.dir().join("aside");
    fs::rename(recorder(&cluster), &aside).expect("it is ours");
    await_check(&cluster, 1, "paging: replica 3 cannot run `oncall.command`, which does not exist");
    fs::rename(aside, recorder(&cluster)).expect("it is ours");
    await_check(&cluster, 0, "");
}

#[test]
#[ignore = "slow"]
fn a_page_whose_command_is_stopped_with_the_leader_is_sent_again() {
    let _turn = together();
    for replicas in [1, 3] {
        let mut cluster = start_cluster(replicas);
        let mut team = Team::on(&cluster, &ROTATION);
        let leader = cluster.await_leader().expect("a leader");
        rig(&cluster, leader, "echo $$ $PPID > \"$0.pids\"; exec sleep 25");
        team.trigger("||disk");
        let read_pids =
            || fs::read_to_string(recorder(&cluster).with_extension("pids")).ok().filter(|pids| pids.ends_with('\n'));
        let pids = wait_until("the command runs", PATIENCE, read_pids).expect("it starts");
        assert!(Command::new("sh").args(["-c", &format!("kill {pids}")]).status().expect("it runs").success());
        cluster.await_end(leader, PATIENCE).expect("it stops");
        cluster.restart(leader).expect("it starts");
        let first =
            wait_until("a page goes out", PATIENCE, || team.pages().into_iter().next()).expect("it is not lost");
        assert_eq!(field(&first, 0), "bob");
    }
}

#[test]
fn a_page_to_a_suspended_member_goes_to_the_rotation() {
    let _turn = together();
    let cluster = start_cluster(1);
    let mut team = Team::on(&cluster, &ROTATION);
    says(&cluster, 0, &["account", "suspend", &team.real_name("dave")]);
    team.by("bob").expect("override|#ops|dave||1h", "err|FORBIDDEN|*");
    let id = team.trigger("dave||disk");
    team.await_pushed(&format!("event|#ops|*|page_result|bob|{id}|accepted|"));
    assert_eq!(team.messages()[1..], [format!("@pager|dave is suspended, so incident {id} pages whoever is on call.")]);
}

/// Starts a service that always gives this answer. Returns its port and the request lines.
fn start_watchdog(status: &'static str, body: &'static str) -> (u16, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("it is bound").port();
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head: Vec<String> =
                BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let _ = write!(stream, "HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            if sender.send(head.into_iter().next().unwrap_or_default()).is_err() {
                return;
            }
        }
    });
    (port, requests)
}

#[test]
#[ignore = "slow"]
fn the_watchdog_is_requested_only_while_paging_works_and_its_url_is_never_shown() {
    const SECRET: &str = "5f0c-secret-path";
    let _turn = together();
    let (port, requests) = start_watchdog("404 Not Found", "");
    let await_request = || assert_eq!(requests.recv_timeout(PATIENCE), Ok(format!("GET /{SECRET}?a=1 HTTP/1.1")));
    let await_silence = || {
        wait_until("the requests stop", PATIENCE, || requests.recv_timeout(Duration::from_secs(4)).err())
            .expect("they stop")
    };
    let mut cluster =
        start_cluster_with(3, &format!("watchdog_url: 'http://127.0.0.1:{port}/{SECRET}?a=1', watchdog_seconds: 1"));
    let mut team = Team::on(&cluster, &ROTATION);
    let leader = cluster.await_leader().expect("a leader");
    await_request();
    await_log(&cluster, leader, "the service answers 404");
    await_check(&cluster, 1, "the watchdog refuses its URL");

    team.trigger("||the command fails");
    await_log(&cluster, leader, "`oncall.watchdog_url` is not requested: incident");
    await_silence();
    team.by("bob").expect("acknowledge|#ops", "ok|acknowledge|1");
    await_request();

    let outputs = [&["check-config"][..], &["check-config", "--print"], &["status"], &["report"]]
        .map(|words| says(&cluster, 0, words));
    let log = fs::read_to_string(cluster.log_file(leader)).expect("it has logged");
    assert!(!(outputs.concat() + &log).contains(SECRET));

    let followers: Vec<u16> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
    cluster.kill_all(&followers).expect("they run");
    await_silence();
    cluster.restart(followers[0]).expect("it starts");
    await_request();
}

#[test]
fn a_watchdog_that_does_not_know_its_check_is_a_problem() {
    let _turn = together();
    let (port, _requests) = start_watchdog("200 OK", "OK (not found)");
    let cluster = start_cluster_with(1, &format!("watchdog_url: 'http://127.0.0.1:{port}/a'"));
    await_check(&cluster, 1, "the watchdog refuses its URL, or does not know it; copy the URL");
}

#[test]
#[ignore = "needs root"]
fn full_disks_withhold_the_watchdogs_request() {
    enclose(|| {
        assert!(Command::new("ip").args(["link", "set", "lo", "up"]).status().is_ok_and(|end| end.success()));
        let (port, requests) = start_watchdog("200 OK", "OK");
        let extra = format!("oncall: {{ watchdog_url: 'http://127.0.0.1:{port}/a', watchdog_seconds: 1 }}");
        let mount = |cluster: &Cluster| (1..=3).try_for_each(|id| mount_small_disk(&cluster.data_dir(id), 128));
        let cluster = Cluster::start_on(binary(), &ClusterOptions { replicas: 3, extra }, &Host::loopback(3), mount)?;
        requests.recv_timeout(PATIENCE).expect("all is well");
        let leader = cluster.await_leader()?;
        let mut client = cluster.connect(leader, PATIENCE)?;
        client.request_ok("create|anna")?;
        let ballast = [leader % 3 + 1, (leader + 1) % 3 + 1].map(|id| cluster.data_dir(id).join("ballast"));
        for file in &ballast {
            fill_disk(file, 0)?;
        }
        let message = format!("send|anna|{}", "full ".repeat(1_000));
        wait_until("writes are refused", PATIENCE, || {
            client.request(&message).ok().filter(|reply| reply.last.contains("DISK_FULL"))
        })?;
        await_log(&cluster, leader, "`oncall.watchdog_url` is not requested: too many disks are full");
        wait_until("the requests stop", PATIENCE, || requests.recv_timeout(Duration::from_secs(4)).err())?;
        for file in &ballast {
            fs::remove_file(file).expect("it is ours");
        }
        requests.recv_timeout(PATIENCE).expect("the disks have room again");
        // A mount point would keep the cluster's directory from being removed.
        let disks = (1..=3).map(|id| cluster.data_dir(id));
        assert!(Command::new("umount").arg("--lazy").args(disks).status().is_ok_and(|end| end.success()));
        Ok(())
    });
}

#[test]
#[ignore = "slow"]
fn only_the_operator_learns_that_a_listed_room_is_missing() {
    let _turn = together();
    let cluster = start_cluster(3);
    let finding = "#ops_t00 cannot page: this room does not exist; create it";
    await_check(&cluster, 1, finding);
    assert!(says(&cluster, 1, &["check-config", "--online"]).contains(&format!("problem: {finding}")));
    passes_check(&cluster, &["--ignore-paging"]);
    let leader = cluster.await_leader().expect("a leader");
    let (status, _, health) = get(web(&cluster, leader), "/health/paging", "");
    assert_eq!((status, health.trim()), (503, "a room cannot page"));
    let metrics = get(web(&cluster, leader), "/metrics", "").2;
    let lines =
        cluster.connect(leader, PATIENCE).and_then(|mut client| client.request("status")).expect("it answers").data;
    assert!(metrics.contains("\nplainsong_paging_problems 1\n") && !(metrics + &lines.concat()).contains("#ops"));

    let mut team = Team::on(&cluster, &ROTATION);
    await_check(&cluster, 0, "");
    team.add_account(&cluster, "erin").expect("contact|#ops|verdict", "err|NOT_A_MEMBER|*");
    team.by("erin").expect("join|#dev", "ok|join|*");
    team.by("erin").expect("contact|#dev|verdict", "ok|contact|verdict|#dev|unlisted");
}

#[test]
fn the_status_of_another_cluster_names_no_room_of_the_config() {
    let _turn = together();
    let [own, other] = ["#own", "#other"].map(|room| {
        let cluster = start(1, "");
        let mut ann = Person::new(&cluster, 1, "ann");
        ann.expect(&format!("join|{room}"), "ok|*");
        ann.expect(&format!("maintenance|{room}|1h"), "ok|*");
        let is_named = || said(&run(&cluster, &["status"])).contains(&format!("hold: {room} ")).then_some(());
        wait_until("the hold is shown", PATIENCE, is_named).expect("the config has the secret");
        cluster
    });
    let status = said(&run(&own, &["status", "--server", &other.address(1).to_string()]));
    assert!(status.contains("hold: pages are held in 1 room") && !status.contains('#'), "{status}");
}
