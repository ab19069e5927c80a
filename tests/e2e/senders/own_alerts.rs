//! The example files for Prometheus and Alertmanager, with the real programs: a crash is soon a message in the room.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use drill::{free_ports, wait_until};

use crate::messaging::web::{get, web};
use crate::support::harness::{Killed, PATIENCE, alone, is_timed, run, said, soon, together, with_web_ports};
use crate::support::person::Person;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/monitoring");
const PROMETHEUS: &str = "prometheus";
const ALERTMANAGER: &str = "prometheus-alertmanager";
/// What the examples promise.
const TOLD_WITHIN: Duration = Duration::from_secs(10);

fn spawn(program: &str, folder: &Path, words: &[&str], at: SocketAddr) -> Killed {
    let mut command = Command::new(program);
    command.args(words).arg(format!("--web.listen-address={at}")).current_dir(folder);
    Killed(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts"))
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn a_killed_replica_is_soon_reported_in_the_room() {
    let _turns = (is_timed().then(alone), (!is_timed()).then(together));
    let mut cluster = with_web_ports("");
    let leader = cluster.await_leader().expect("three run");
    let other = cluster.ids().into_iter().find(|id| *id != leader).expect("three run");
    let account = run(&cluster, &["account", "create", "alerts", "--generate", "--join", "#ops"]);
    assert!(account.status.success(), "{}", said(&account));
    let mut reader = Person::new(&cluster, other, "reader");
    reader.expect("join|#ops", "ok|join|#ops|*");

    let folder = tempfile::tempdir().expect("a temporary folder");
    let ports = free_ports(2).expect("free ports");
    let [prometheus, alertmanager] = [ports[0], ports[1]].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let mut changes = vec![
        ("https".to_owned(), "http".to_owned()),
        ("127.0.0.1:9093".to_owned(), alertmanager.to_string()),
        ("password: secret".to_owned(), format!("password: {}", String::from_utf8_lossy(&account.stdout).trim())),
    ];
    changes
        .extend(cluster.ids().into_iter().map(|id| (format!("host{id}.chat.example"), web(&cluster, id).to_string())));
    for file in ["prometheus.yml", "alertmanager.yml", "alerts.yml"] {
        let text = fs::read_to_string(Path::new(EXAMPLES).join(file)).expect("it is there");
        let text = changes.iter().fold(text, |text, (from, to)| text.replace(from, to));
        fs::write(folder.path().join(file), text).expect("written");
    }
    let words = ["--config.file=alertmanager.yml", "--storage.path=alertmanager", "--cluster.listen-address="];
    let _alertmanager = spawn(ALERTMANAGER, folder.path(), &words, alertmanager);
    let words = ["--config.file=prometheus.yml", "--storage.tsdb.path=prometheus"];
    let _prometheus = spawn(PROMETHEUS, folder.path(), &words, prometheus);
    for at in [alertmanager, prometheus] {
        let is_open = || std::net::TcpStream::connect(at).ok();
        wait_until("it is up", PATIENCE, is_open).expect("its config is good");
    }
    // Each of three replicas says that three are up.
    let query = "/api/v1/query?query=sum(plainsong_replica_up)";
    let sees_all = || get(prometheus, query, "").2.contains("\"9\"").then_some(());
    wait_until("Prometheus sees all replicas", PATIENCE, sees_all).expect("they answer it");

    let killed = Instant::now();
    cluster.kill(leader).expect("it ran");
    let told = reader.hears();
    let waited = killed.elapsed();
    let begin = format!("FIRING PlainsongReplicaDown: replica {leader} is down, ");
    assert!(told.from == "alerts" && told.text.starts_with(&begin), "{told:?}");
    assert!(waited <= soon(TOLD_WITHIN), "it took {waited:?}");
}
