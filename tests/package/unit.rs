//! Tests of the systemd unit, and of a replica's notifications to a mock service manager.

use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::process::{Child, Command};

use drill::{Cluster, ClusterOptions, wait_until};
use rustix::process::{Pid, Signal, kill_process};

use crate::program::folder;
use crate::{PATIENCE, run, uninterrupted};

const UNIT: &str = include_str!("../../packaging/plainsong@.service");

#[test]
#[ignore = "needs systemd's tools"]
fn systemd_finds_no_fault_in_the_unit() {
    let file = folder().join("plainsong@3.service");
    let installed = UNIT.replace("/usr/bin/plainsong", env!("CARGO_BIN_EXE_plainsong"));
    assert_ne!(UNIT, installed);
    std::fs::write(&file, installed).expect("written");
    let firewall = folder().join("plainsong-firewall.service");
    // This machine need not have nftables.
    let rules = include_str!("../../packaging/plainsong-firewall.service").replace("/usr/sbin/nft", "/bin/true");
    std::fs::write(&firewall, rules).expect("written");
    let said = run(Command::new("systemd-analyze").args(["verify", "--man=no"]).args([file, firewall]));
    // It also reads the units of this machine.
    let faults: Vec<_> = said.lines().filter(|line| line.contains("plainsong")).collect();
    assert!(faults.is_empty(), "{said}");
}

/// `ExecStart=` of a unit, for a shell.
pub fn start_command(unit: &str, id: u8) -> String {
    let start = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).expect("it starts something");
    format!("exec {}", start.replace("%i", &id.to_string()))
}

/// A replica under a service manager.
struct Service {
    process: Child,
    manager: UnixDatagram,
    socket: PathBuf,
}

impl Service {
    fn start(cluster: &Cluster, id: u16) -> Self {
        let socket = cluster.dir().join(format!("notify-{id}"));
        let manager = UnixDatagram::bind(&socket).expect("a socket");
        manager.set_read_timeout(Some(PATIENCE)).expect("not zero");
        let journal = File::create(cluster.dir().join(format!("journal-{id}"))).expect("made");
        let found = journal.metadata().expect("it is there");
        let process = Command::new(env!("CARGO_BIN_EXE_plainsong"))
            .args(["server", "-i", &id.to_string(), "--config"])
            .arg(cluster.config())
            .env("NOTIFY_SOCKET", &socket)
            .env("JOURNAL_STREAM", format!("{}:{}", found.dev(), found.ino()))
            .stderr(journal)
            .spawn();
        Self { process: process.expect("the program runs"), manager, socket }
    }

    /// Waits for a notification that has this line. Returns the status in it.
    fn await_line(&self, line: &str) -> String {
        let mut packet = [0; 1024];
        loop {
            let length = uninterrupted(|| self.manager.recv(&mut packet)).expect("it is notified");
            let text = String::from_utf8_lossy(&packet[..length]);
            if text.lines().any(|found| found == line) {
                let status = text.lines().find_map(|line| line.strip_prefix("STATUS="));
                return status.expect("it has a status").to_owned();
            }
        }
    }

    /// SIGTERM, and waits for the end.
    fn stop(&mut self) {
        kill_process(Pid::from_child(&self.process), Signal::TERM).expect("it runs");
        self.await_line("STOPPING=1");
        let ended = wait_until("it ends", PATIENCE, || self.process.try_wait().expect("our own child"));
        assert!(ended.expect("it ends").success());
        std::fs::remove_file(&self.socket).expect("it was made");
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// `systemctl start` returns when the replica is ready. On the first host, that must not wait for the others.
#[test]
#[ignore = "slow"]
fn three_replicas_become_ready_one_after_the_other() {
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    let cluster = Cluster::prepare(env!("CARGO_BIN_EXE_plainsong").as_ref(), &options).expect("prepared");
    let mut first = Service::start(&cluster, 1);
    assert_eq!(first.await_line("READY=1"), "the first start of the cluster waits for replica 2, 3");
    let second = Service::start(&cluster, 2);
    assert_eq!(second.await_line("READY=1"), "the first start of the cluster waits for replica 3");
    let third = Service::start(&cluster, 3);
    let status = third.await_line("READY=1");
    assert!(status.starts_with("serves"), "{status}");
    // An upgrade.
    first.stop();
    let first = Service::start(&cluster, 1);
    let status = first.await_line("READY=1");
    assert!(status.starts_with("serves"), "{status}");
    let journal = std::fs::read_to_string(cluster.dir().join("journal-1")).expect("text");
    assert!(journal.contains("<6>[") && journal.lines().all(|line| line.starts_with('<')), "{journal}");
}
