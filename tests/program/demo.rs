//! `plainsong demo` without a terminal, and with a browser. `terminal/demo.rs` presses its keys.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use drill::{LineClient, wait_until};
use plainsong_server::config::Config;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::node::{find_program, run_tests};

const PATIENCE: Duration = Duration::from_secs(60);

/// A demo whose home, temporary files and working directory are all in one empty folder.
struct Demo {
    child: Child,
    folder: TempDir,
    link: String,
    config: Config,
}

fn command(folder: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
    command.arg("demo").current_dir(folder).env("HOME", folder).env("TMPDIR", folder).env_remove("XDG_CACHE_HOME");
    command.stdin(Stdio::null());
    command
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).expect("it is a folder").map(|entry| entry.expect("it can be read").path()).collect()
}

impl Demo {
    fn start() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut child = command(folder.path()).stdout(Stdio::piped()).spawn().expect("the program starts");
        // The demo gives up by itself if it cannot start.
        let mut lines = BufReader::new(child.stdout.as_mut().expect("piped")).lines().map_while(Result::ok);
        let link = lines.find(|line| line.contains("http://")).expect("it prints a link").trim().to_owned();
        let config = Config::load(&entries(folder.path())[0].join("config.yaml")).expect("the demo has a config");
        Self { child, folder, link, config }
    }

    fn addresses(&self) -> Vec<SocketAddr> {
        self.config.replicas.iter().map(|replica| replica.client_address().parse().expect("an address")).collect()
    }

    /// Opens the replicas' lock files.
    fn locks(&self) -> Vec<File> {
        let locks =
            Vec::from_iter((1..=3).map(|id| File::open(self.config.replica_dir(id).join("lock")).expect("it runs")));
        assert!(locks.iter().all(is_held));
        locks
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it runs");
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A replica holds its lock until it has died.
fn is_held(lock: &File) -> bool {
    lock.try_lock().is_err()
}

#[test]
fn without_a_terminal_the_demo_serves_its_team_until_it_is_signalled() {
    let mut demo = Demo::start();
    let ticket = demo.link.rsplit(':').next().expect("the link has a ticket");
    for address in demo.addresses() {
        assert!(address.ip().is_loopback());
        let mut client = LineClient::connect(address, PATIENCE).expect("each replica serves");
        client.request_with_retries(&format!("login|anna|{ticket}")).expect("the ticket is valid");
        client.request_ok("admin|links").expect("the user is an admin");
        let order = client.request_ok("oncall|#ops").expect("the room has a schedule").data;
        assert_eq!(order.iter().find(|line| line.starts_with("oncall|")).expect("a rotation"), "oncall|anna|0");
        let history = client.request_ok("history|#ops").expect("the room has messages").data;
        assert!(history.iter().any(|line| line.ends_with("Release 4.2 is live.")), "{history:?}");
    }
    let locks = demo.locks();
    demo.signal(Signal::TERM);
    let status = wait_until("the demo ends", PATIENCE, || demo.child.try_wait().expect("our own child"));
    assert!(status.expect("it ends").success());
    assert!(!locks.iter().any(is_held));
    assert_eq!(entries(demo.folder.path()), [] as [PathBuf; 0]);
}

#[test]
#[ignore = "slow"]
fn a_killed_demo_leaves_nothing_behind_and_does_not_disturb_another() {
    let [killed, other] = [Demo::start(), Demo::start()];
    let locks = killed.locks();
    killed.signal(Signal::KILL);
    let is_gone = || entries(killed.folder.path()).is_empty() && !locks.iter().any(is_held);
    wait_until("its files and processes are gone", PATIENCE, || is_gone().then_some(())).expect("nothing is left");
    assert!(other.addresses().into_iter().all(|address| TcpStream::connect(address).is_ok()));
    other.signal(Signal::INT);
    wait_until("the other ends", PATIENCE, || entries(other.folder.path()).is_empty().then_some(())).expect("it ends");
}

#[test]
fn the_demo_names_the_variable_if_it_cannot_create_its_folder() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let output = command(folder.path()).env("TMPDIR", "missing").output().expect("the program starts");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(74) && error.contains("TMPDIR"), "{error}");
}

#[test]
#[ignore = "needs Chromium"]
fn the_link_of_the_demo_signs_in_and_its_alert_pages_the_browser() {
    let browser = std::env::var_os("PLAINSONG_BROWSER").map_or_else(|| find_program(&["chromium"]), PathBuf::from);
    run_tests(Command::new("node").env("PLAINSONG_BROWSER", browser), "browser", &["accounts/demo.mjs"]);
}
