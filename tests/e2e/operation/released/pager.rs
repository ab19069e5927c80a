//! Records a dense log of the pager with the real program of a release, and fingerprints of its state. A test of `plainsong-storage`
//! replays it with each later build.
//!
//! People and monitors act at random on a few alerts, so that their requests meet. A preloaded library moves the replicas' clocks on by seconds to
//! days, followers are frozen while alerts wait for them, and pages fail. The previous release begins the log, so it includes an upgrade.

mod actions;
#[path = "../../../released/pager/fingerprint.rs"]
mod fingerprint;

use std::collections::BTreeSet;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use drill::{Cluster, ClusterOptions, Host, free_ports, page_command, pass, wait_until};
use fastrand::Rng;
use tempfile::TempDir;

use super::{PROGRAM, folder, output};
use crate::messaging::web::http;
use crate::released_programs::released_program;
use crate::support::harness::{Killed, PATIENCE};
use fingerprint::Fingerprint;

/// The rounds that the previous release and the recorded one run. Each has a few requests, and moves the clock.
const ROUNDS: [u32; 2] = [100, 700];
/// The real time in which the leader acts on a round.
const ROUND_TIME: Duration = Duration::from_millis(120);
/// The clocks begin this far back, so that they never pass that of ntfy.
const START_SECONDS: i64 = -90 * 86_400;

/// Adds the seconds in a file to the wall clock. libfaketime crashes the replicas' allocator.
const FALSE_CLOCK: &str = r#"
#include <fcntl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) {
        long long offset;
        int file = open("OFFSET_FILE", O_RDONLY | O_CLOEXEC);
        if (read(file, &offset, sizeof offset) == sizeof offset) time->tv_sec += offset;
        close(file);
    }
    return result;
}
"#;

/// Not a test: records the pager's log of a release.
#[test]
#[ignore = "helper: scripts/record_release.sh runs it"]
fn record() {
    let program = PathBuf::from(std::env::var_os(PROGRAM).expect("the script names the program"));
    let version = output(&program, &["--version"], None).trim().replace("plainsong ", "");
    let [fingerprints, packed] = ["txt", "db.gz"].map(|end| folder().join(format!("pager/{version}.{end}")));
    assert!(!fingerprints.exists(), "a release is recorded once");
    let previous = previous_with_pager(&version).map_or_else(|| program.clone(), |version| released_program(&version));
    let mut world = World::start(&previous);
    let mut lines = String::new();
    let mut before = Fingerprint::default();
    for (program, rounds) in [previous, program.clone()].iter().zip(ROUNDS) {
        world.install(program);
        world.prepare_team();
        for _ in 0..rounds {
            world.play_round();
            pass(ROUND_TIME);
            let read = Fingerprint::read(&world.cluster.data_dir(1)).expect("the state is readable");
            if let Some(now) = read.filter(|now| now.applied > before.applied) {
                lines += &format!("{}\n", now.line(&before));
                before = now;
            }
        }
    }
    let log = world.cluster.data_dir(1).join("log.db");
    let copy = world.folder.path().join("log.db");
    let conn = rusqlite::Connection::open(log).expect("it opens");
    conn.execute("VACUUM INTO ?1", [copy.to_str()]).expect("it is copied");
    let gzip =
        Command::new("gzip").args(["-9", "--no-name", "--stdout"]).arg(copy).output().expect("gzip is installed");
    assert!(gzip.status.success());
    fs::write(packed, gzip.stdout).and_then(|()| fs::write(fingerprints, lines)).expect("written");
}

/// Returns the release before `version`, if a log of its pager is recorded.
fn previous_with_pager(version: &str) -> Option<String> {
    let releases = fs::read_to_string(folder().join("commits.txt")).expect("it is there");
    let earlier = releases.lines().filter_map(|line| line.split(' ').next()).take_while(|other| *other != version);
    earlier.last().filter(|previous| folder().join(format!("pager/{previous}.txt")).exists()).map(str::to_owned)
}

/// Three replicas with a common false clock, and a real ntfy.
struct World {
    cluster: Cluster,
    /// The script that starts a replica, and the files that it reads.
    folder: TempDir,
    /// How far the replicas' clocks are ahead, in seconds.
    clock_offset: i64,
    ntfy: SocketAddr,
    ntfy_process: Option<Killed>,
    rng: Rng,
    team: actions::Team,
    /// The buttons that were already tapped.
    tapped: BTreeSet<String>,
}

impl World {
    fn start(program: &Path) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name).display().to_string();
        fs::write(path("clock.c"), FALSE_CLOCK.replace("OFFSET_FILE", &path("clock"))).expect("written");
        let built = Command::new("cc").args(["-shared", "-fPIC", "-o", &path("clock.so"), &path("clock.c")]).status();
        assert!(built.expect("a C compiler is installed").success());
        let script =
            format!("#!/bin/sh\nLD_PRELOAD='{}' exec \"$(cat '{}')\" \"$@\"\n", path("clock.so"), path("program"));
        fs::write(path("start"), script)
            .and_then(|()| fs::set_permissions(path("start"), fs::Permissions::from_mode(0o700)))
            .and_then(|()| fs::write(path("clock"), START_SECONDS.to_ne_bytes()))
            .and_then(|()| fs::write(path("program"), program.display().to_string()))
            .expect("written");
        let extra = "oncall: { command: ./page.sh, min_seconds: 1, rooms: ['#ops', '#db'] }".to_owned();
        let prepare =
            |cluster: &Cluster| cluster.add_ports("web_port").and_then(|()| page_command::install_command(cluster));
        let cluster = Cluster::start_on(
            path("start").as_ref(),
            &ClusterOptions { replicas: 3, extra },
            &Host::loopback(3),
            prepare,
        );
        let mut world = Self {
            cluster: cluster.expect("a fresh cluster"),
            folder,
            clock_offset: START_SECONDS,
            ntfy: (Ipv4Addr::LOCALHOST, free_ports(1).expect("a free port")[0]).into(),
            ntfy_process: None,
            rng: Rng::with_seed(1),
            team: actions::Team::default(),
            tapped: BTreeSet::new(),
        };
        world.set_channels_working(true);
        world
    }

    /// Restarts all replicas with this program, and with ntfy if it knows that setting.
    fn install(&mut self, program: &Path) {
        let config = self.cluster.config();
        let text = fs::read_to_string(&config).expect("it is there");
        let with_ntfy = text.replace("{ command:", &format!("{{ ntfy: {{ url: 'http://{}' }}, command:", self.ntfy));
        fs::write(&config, with_ntfy).expect("written");
        let check = Command::new(program).args(["check-config", "--config"]).arg(&config).output().expect("it runs");
        if !check.status.success() {
            fs::write(&config, text).expect("written");
        }
        fs::write(self.folder.path().join("program"), program.display().to_string()).expect("written");
        for id in self.cluster.ids() {
            self.cluster.terminate(id).and_then(|_| self.cluster.restart(id)).expect("it restarts");
            self.cluster.await_whole().expect("it returns");
        }
    }

    /// Returns the replicas' time in Unix milliseconds.
    fn now(&self) -> u64 {
        chat::Millis::from_system_time(SystemTime::now()).0.saturating_add_signed(self.clock_offset * 1_000)
    }

    fn advance_clock(&mut self, seconds: i64) {
        self.clock_offset += seconds;
        let [new, clock] = ["clock.new", "clock"].map(|name| self.folder.path().join(name));
        fs::write(&new, self.clock_offset.to_ne_bytes()).and_then(|()| fs::rename(new, clock)).expect("written");
    }

    /// Breaks or repairs ntfy and the paging command.
    fn set_channels_working(&mut self, are_working: bool) {
        page_command::fail_at(&self.cluster, if are_working { &[] } else { &[1, 2, 3] }).expect("written");
        if !are_working {
            self.ntfy_process = None;
        } else if self.ntfy_process.is_none() {
            let mut ntfy = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/target/tmp/ntfy/bin/ntfy"));
            ntfy.args([
                "serve",
                "--visitor-request-limit-exempt-hosts=127.0.0.1",
                "--visitor-message-daily-limit=100000",
            ]);
            ntfy.arg(format!("--listen-http={}", self.ntfy)).stdout(Stdio::null()).stderr(Stdio::null());
            self.ntfy_process = Some(Killed(ntfy.spawn().expect(".ci/packages installs ntfy")));
            wait_until("ntfy serves", PATIENCE, || http::try_send(self.ntfy, "GET /v1/health", "", b"").ok())
                .expect("it starts");
        }
    }

    /// Taps the button of one of the newest pages on a random phone.
    fn tap(&mut self) {
        let Some(topic) = self.rng.choice(&self.team.topics) else { return };
        let poll = format!("GET /{topic}/json?poll=1&since=5s");
        let Ok((_, _, body)) = http::try_send(self.ntfy, &poll, "", b"") else { return };
        let button = |line: &str| {
            let action = &serde_json::from_str::<serde_json::Value>(line).ok()?["actions"][0];
            Some((action["url"].as_str()?.rsplit('/').next()?.to_owned(), action["body"].as_str()?.to_owned()))
        };
        let mut buttons = Vec::from_iter(String::from_utf8_lossy(&body).lines().filter_map(button));
        buttons.retain(|(_, token)| !self.tapped.contains(token));
        if let Some((topic, token)) = self.rng.choice(buttons.into_iter().rev().take(2)) {
            http::post(self.ntfy, &format!("/{topic}"), "", &token);
            self.tapped.insert(token);
        }
    }
}
