//! Clusters for the tests, the program as an operator runs it, and which tests may run at the same time.

use std::ops::Deref;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::{OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use crate::tier::Tier;
use drill::{Cluster, ClusterOptions, Host, KeyedWriter, wait_until};

/// Every wait for something that must come. Only a failure lasts so long, so it is enough for a slow and busy machine.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// `request_timeout_ms` as shipped: within it every request is answered.
pub const REQUEST_TIMEOUT: Duration = Duration::from_millis(3000);
/// What a two-core machine may add to a promised time, though it has nothing else to do.
const SLACK: Duration = Duration::from_millis(500);
/// `limits.list` of the shared cluster: small, so that a test can go beyond it.
pub const SHARED_LIST_LIMIT: usize = 50;
/// The shared cluster has no faults: on a busy machine, late heartbeats must cause no election, and take no account offline.
pub const UNHURRIED: &str = "election_timeout_min_ms: 3000\nelection_timeout_max_ms: 6000\nmax_missed_heartbeats: 100";

/// The exit codes for "no replica serves, or a port is taken" and for "correct what is installed or configured".
pub const EXIT_UNAVAILABLE: i32 = 69;
pub const EXIT_CONFIG: i32 = 78;

/// Whether times are judged: in the tier `full`, on an idle machine. Elsewhere no test fails because the machine is slow.
pub fn is_timed() -> bool {
    Tier::chosen() == Tier::Full
}

/// How long to wait for what is promised within this time.
pub fn soon(promised: Duration) -> Duration {
    if is_timed() { promised + SLACK } else { PATIENCE }
}

static MACHINE: RwLock<()> = RwLock::new(());

/// The right to run while other tests run.
pub fn together() -> RwLockReadGuard<'static, ()> {
    // A failed test leaves no harm in a unit.
    MACHINE.read().unwrap_or_else(PoisonError::into_inner)
}

/// The right to run while no other test does, for one that floods the machine or cannot bear a late election.
pub fn alone() -> RwLockWriteGuard<'static, ()> {
    MACHINE.write().unwrap_or_else(PoisonError::into_inner)
}

/// For a test that mostly waits: it runs alone only if its times are judged.
pub fn alone_if_timed() -> impl Sized {
    (is_timed().then(alone), (!is_timed()).then(together))
}

/// The binary under test.
pub fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_plainsong"))
}

/// The cluster that most tests share: three replicas with web ports, without faults.
pub struct Shared {
    cluster: &'static Cluster,
    _turn: RwLockReadGuard<'static, ()>,
}

/// Starts the shared cluster at its first use.
pub fn shared() -> Shared {
    static CLUSTER: OnceLock<Cluster> = OnceLock::new();
    let turn = together();
    let cluster =
        CLUSTER.get_or_init(|| with_web_ports(&format!("{UNHURRIED}\nlimits: {{ list: {SHARED_LIST_LIMIT} }}")));
    Shared { cluster, _turn: turn }
}

impl Deref for Shared {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        self.cluster
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.cluster.log_tails());
        }
    }
}

/// So many replicas with these further lines in their config.
pub fn start(replicas: u16, extra: &str) -> Cluster {
    let options = ClusterOptions { replicas, extra: extra.to_owned() };
    Cluster::start(binary(), &options).expect("a fresh cluster elects a leader")
}

/// The shipped cluster: five replicas.
pub fn five() -> Cluster {
    start(5, "")
}

/// Three replicas: enough where nothing hangs on five.
pub fn three() -> Cluster {
    start(3, "")
}

/// Three replicas with web ports.
pub fn with_web_ports(extra: &str) -> Cluster {
    let options = ClusterOptions { replicas: 3, extra: extra.to_owned() };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(3), |cluster| cluster.add_ports("web_port"));
    cluster.expect("a fresh cluster elects a leader")
}

/// A config and ports for three replicas, of which none runs yet.
pub fn prepared() -> Cluster {
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    Cluster::prepare(binary(), &options).expect("prepared")
}

/// A follower that is not likely to lead next: ranks let the lowest id go first.
pub fn last_follower(cluster: &Cluster, leader: u16) -> u16 {
    cluster.running().into_iter().rfind(|&id| id != leader).expect("more than one replica runs")
}

/// A writer through these replicas, in this order.
pub fn writer(cluster: &Cluster, account: &str, to: &str, through: &[u16]) -> KeyedWriter {
    KeyedWriter::new(account, to, cluster.addresses(through))
}

/// Runs the program with the cluster's config.
pub fn run(cluster: &Cluster, words: &[&str]) -> Output {
    let mut command = Command::new(binary());
    command.args(words).arg("--config").arg(cluster.config()).stdin(Stdio::null()).output().expect("the binary runs")
}

/// The same, and gives what it said on both outputs, if it ended as it should.
#[track_caller]
pub fn says(cluster: &Cluster, code: i32, words: &[&str]) -> String {
    let output = run(cluster, words);
    let said = said(&output);
    assert_eq!(output.status.code(), Some(code), "{words:?}: {said}");
    said
}

/// Repeats `status --check` with these options until it passes, and returns what it has said. On a busy machine, a disk can count as slow
/// for a moment.
#[track_caller]
pub fn passes_check(cluster: &Cluster, options: &[&str]) -> String {
    let mut last = String::new();
    let passed = wait_until("the check passes", PATIENCE, || {
        let output = run(cluster, &[&["status", "--check"], options].concat());
        last = said(&output);
        output.status.success().then_some(())
    });
    assert!(passed.is_ok(), "{last}");
    last
}

/// Both outputs of a program that has ended.
pub fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// Waits until a replica's log says so.
#[track_caller]
pub fn await_log(cluster: &Cluster, id: u16, words: &str) {
    let is_said = || std::fs::read_to_string(cluster.log_file(id)).ok()?.contains(words).then_some(());
    wait_until(&format!("replica {id} says {words:?}"), PATIENCE, is_said).expect("it is said");
}

/// A child that does not outlive the test.
pub struct Killed(pub Child);

impl Killed {
    /// Waits for the process to end by itself, and returns its exit code.
    #[track_caller]
    pub fn code(&mut self) -> Option<i32> {
        wait_until("a process ends by itself", PATIENCE, || self.0.try_wait().expect("our own child"))
            .expect("it ends")
            .code()
    }
}

impl Drop for Killed {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
