//! `plainsong upgrade` restarts the replicas of a cluster, each of which a supervisor starts again, as systemd does.
//!
//! Holds: A new release can be installed on one replica at a time.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};

use drill::{Cluster, ClusterOptions, LineClient, wait_until};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::harness::{PATIENCE, binary, last_follower, said, says, together};
use crate::support::load::Crew;
use crate::support::person::Person;
use crate::support::scripted::start_behind;

/// Runs a replica, and starts it again whenever it ends. Once this script is killed, the replica's standard input ends, and so it
/// ends, too.
const SUPERVISE: &str = r#"
pid=$0.$1
shift
mkfifo "$pid.in"
exec 3<>"$pid.in"
while :; do
  "$@" --supervised <"$pid.in" 3>&- &
  echo $! >"$pid.new" && mv "$pid.new" "$pid"
  wait $!
done
"#;

/// Ends the process of a replica by its id, and waits until it runs again: `systemctl restart`.
const RESTART: &str = r#"
file=${0%/*}/replica.$1
pid=$(cat "$file")
echo "replica $1 is process $pid"
kill "$pid"
while [ "$(cat "$file")" = "$pid" ]; do sleep 0.02; done
"#;

/// The exit code for "not now, perhaps later".
const EXIT_NOT_NOW: i32 = 75;

/// Three replicas, each below its supervisor.
struct Supervised {
    cluster: Cluster,
    folder: tempfile::TempDir,
}

impl Supervised {
    /// With this further line in the config.
    fn start(extra: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join("restart"), RESTART).expect("written");
        let options = ClusterOptions { replicas: 3, extra: extra.to_owned() };
        let cluster = start_behind(&folder.path().join("replica"), SUPERVISE, binary(), &options, |_| {});
        Self { cluster, folder }
    }

    fn pid_file(&self, id: u16) -> PathBuf {
        self.folder.path().join(format!("replica.{id}"))
    }

    fn pid(&self, id: u16) -> Option<i32> {
        fs::read_to_string(self.pid_file(id)).ok()?.trim().parse().ok()
    }

    /// The command that restarts a replica.
    fn restart(&self, id: &str) -> String {
        format!("sh {} {id}", self.folder.path().join("restart").display())
    }

    fn upgrade(&self, run: &str, options: &[&str]) -> Child {
        let mut command = Command::new(binary());
        command.args(["upgrade", "--run", run]).args(options).arg("--config").arg(self.cluster.config());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs")
    }

    /// What a failed upgrade says.
    #[track_caller]
    fn fails(&self, run: &str, options: &[&str]) -> String {
        let output = ended(self.upgrade(run, &[&["--pause", "0.2"], options].concat()));
        assert_eq!(output.status.code(), Some(1), "{run}: {}", said(&output));
        said(&output)
    }
}

impl Drop for Supervised {
    fn drop(&mut self) {
        for id in self.cluster.ids() {
            // The supervisor first, or it would start another one.
            let _ = self.cluster.kill(id);
            if let Some(pid) = self.pid(id).and_then(Pid::from_raw) {
                let _ = kill_process(pid, Signal::KILL);
            }
        }
    }
}

fn ended(upgrade: Child) -> Output {
    upgrade.wait_with_output().expect("our own child")
}

/// Looks all the time which replicas accept connections.
struct Watch {
    most_down: Arc<AtomicUsize>,
    is_done: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Watch {
    fn start(cluster: &Cluster) -> Self {
        let most_down = Arc::new(AtomicUsize::new(0));
        let is_done = Arc::new(AtomicBool::new(false));
        let down = Arc::new(AtomicU16::new(0));
        let watch = |id: u16| {
            let address = cluster.address(id);
            let down = Arc::clone(&down);
            let most_down = Arc::clone(&most_down);
            let is_done = Arc::clone(&is_done);
            thread::spawn(move || {
                let looked = wait_until("the test ends", PATIENCE * 4, || {
                    let bit = 1 << id;
                    if LineClient::connect(address, PATIENCE).is_ok() {
                        down.fetch_and(!bit, Ordering::AcqRel);
                    } else {
                        let all = down.fetch_or(bit, Ordering::AcqRel) | bit;
                        most_down.fetch_max(all.count_ones() as usize, Ordering::AcqRel);
                    }
                    is_done.load(Ordering::Acquire).then_some(())
                });
                looked.expect("the test ends");
            })
        };
        let threads = cluster.ids().into_iter().map(watch).collect();
        Self { most_down, is_done, threads }
    }

    /// How many replicas were down at the same time.
    fn finish(self) -> usize {
        self.is_done.store(true, Ordering::Release);
        for thread in self.threads {
            thread.join().expect("it only looks");
        }
        self.most_down.load(Ordering::Acquire)
    }
}

#[test]
fn a_cluster_is_restarted_while_a_client_writes_and_a_second_upgrade_stops() {
    let _turn = together();
    let supervised = Supervised::start("");
    let crew = Crew::start(&supervised.cluster, &[("writer", &[3, 2, 1])]);
    let watch = Watch::start(&supervised.cluster);
    let before = [1, 2, 3].map(|id| supervised.pid(id));
    let run = supervised.restart("{id}");
    let mut first = supervised.upgrade(&run, &["--pause", "1"]);
    let mut told = BufReader::new(first.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    told.find(|line| line.contains("restarting replica")).expect("it begins");
    let second = thread::spawn({
        let second = supervised.upgrade(&run, &["--pause", "1"]);
        move || ended(second)
    });
    let told: Vec<String> = told.collect();
    let first = ended(first);
    let second = second.join().expect("it only waits");
    let printed = String::from_utf8_lossy(&first.stdout);
    assert!(first.status.success(), "{printed}{told:?}");
    assert!([1, 2, 3].into_iter().zip(before).all(|(id, before)| supervised.pid(id) != before), "{printed}");
    let is_done = |line: &str| line.contains(" (127.0.0.1): restarted") && line.contains(", caught up after ");
    assert!(printed.lines().count() == 3 && printed.lines().all(is_done), "{printed}");
    assert!(
        told.iter().any(|line| line.starts_with('[') && line.contains("] replica ")),
        "its output is shown: {told:?}"
    );
    let text = said(&second);
    assert_eq!(second.status.code(), Some(EXIT_NOT_NOW), "{text}");
    assert!(text.contains("went down") && text.contains("but this upgrade did not restart it"), "{text}");
    assert_eq!(watch.finish(), 1, "so many replicas were down at the same time: {printed}{text}");
    crew.finish();
}

#[test]
#[ignore = "slow"]
fn an_upgrade_stops_at_the_first_problem_and_continues_with_the_rest() {
    let _turn = together();
    let supervised = Supervised::start("replication: primary-backup");
    let leader = supervised.cluster.await_leader().expect("it serves");
    let wrong = last_follower(&supervised.cluster, leader);
    let first = (1..=3).find(|id| *id != leader).expect("there are three");
    let before = [1, 2, 3].map(|id| supervised.pid(id));
    let text = supervised.fails("echo no unit {id} >&2; exit 3", &[]);
    assert!(text.contains(&format!("failed: exit status: 3; its last line was: no unit {first}")), "{text}");
    let text = supervised.fails("echo {id}; sleep 600", &["--timeout", "0.5"]);
    assert!(text.contains(&format!("replica {first} did not finish within 0.5 s")), "{text}");
    let text = supervised.fails("true {id}", &["--timeout", "0.5"]);
    assert!(text.contains(&format!("replica {first} succeeded, but did not restart it")), "{text}");
    assert_eq!(before, [1, 2, 3].map(|id| supervised.pid(id)), "nothing was restarted");
    let text = supervised.fails(&format!("true {{id}}; {}", supervised.restart(&wrong.to_string())), &[]);
    assert!(text.contains(&format!("replica {wrong} went down")), "{text}");
    assert!(text.contains(&format!("replica {first} was being restarted")), "{text}");
    let only = format!("{first},{leader}");
    let output = ended(supervised.upgrade(&supervised.restart("{id}"), &["--pause", "0.2", "--only", &only]));
    let printed = String::from_utf8_lossy(&output.stdout);
    let order: Vec<&str> = printed.lines().filter_map(|line| line.split(' ').nth(1)).collect();
    assert_eq!(order, [first, leader].map(|id| id.to_string()), "{}", said(&output));
}

#[test]
#[ignore = "slow"]
fn status_and_upgrade_see_replicas_that_have_not_opened_a_new_tls_port() {
    let _turn = together();
    // On a busy machine, no disk must count as slow.
    let supervised = Supervised::start("election_timeout_max_ms: 3000");
    let cluster = &supervised.cluster;
    let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    fs::write(cluster.dir().join("both.pem"), pair.cert.pem() + &pair.signing_key.serialize_pem()).expect("written");
    let config =
        fs::read_to_string(cluster.config()).expect("it is there") + "tls: { cert: both.pem, key: both.pem }\n";
    fs::write(cluster.config(), config).expect("written");
    cluster.add_ports("tls_port").expect("written");
    let before = says(cluster, 0, &["status"]);
    assert!(before.contains("`tls_port` is not open yet on replica 1, 2, 3"), "{before}");
    let output = ended(supervised.upgrade(&supervised.restart("{id}"), &["--pause", "0.2"]));
    assert!(output.status.success() && !said(&output).contains("warning"), "{}", said(&output));
    let after = says(cluster, 0, &["status"]);
    assert!(!after.contains("tls_port"), "{after}");
}

#[test]
#[ignore = "slow"]
fn paging_faults_stop_neither_an_upgrade_nor_the_start_of_a_replica() {
    let _turn = together();
    let supervised = Supervised::start("oncall: { command: missing.sh, rooms: ['#ops'] }");
    let cluster = &supervised.cluster;
    assert!(says(cluster, 0, &["check-config"]).contains("does not exist"));
    let mut anna = Person::new(cluster, 1, "anna");
    for request in ["join|#ops", "set|#ops|rotation|anna", "trigger|#ops|||disk 3 is full"] {
        assert!(anna.insists(request).starts_with("ok|"), "{request}");
    }
    let has_failed = || anna.reply_to("incidents||details").data.concat().contains("|anna|failed|").then_some(());
    wait_until("the page fails", PATIENCE, has_failed).expect("no replica has the command");

    // The restarted replicas have other settings than the rest, and a command that is not executable.
    fs::write(cluster.config().with_file_name("plain.sh"), "#!/bin/sh\n").expect("written");
    let config = fs::read_to_string(cluster.config()).expect("it is there");
    fs::write(cluster.config(), config.replace("missing.sh, rooms: [", "plain.sh, rooms: ['#db', ")).expect("written");
    assert!(says(cluster, 0, &["check-config"]).contains("is not executable"));
    let before = [1, 2, 3].map(|id| supervised.pid(id));
    let output = ended(supervised.upgrade(&supervised.restart("{id}"), &["--pause", "0.2"]));
    assert!(output.status.success(), "{}", said(&output));
    assert!([1, 2, 3].into_iter().zip(before).all(|(id, before)| supervised.pid(id) != before));
    assert!(says(cluster, 1, &["status", "--check"]).contains("oncall.command"));
}
