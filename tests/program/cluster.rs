//! `plainsong cluster` as an operator uses it: it starts a cluster, tells what happens to it, and leaves nothing
//! behind.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use drill::{Cluster, ClusterOptions, wait_until};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};

/// Longer than anything here takes on a busy machine; only a failure ever waits so long.
const WAIT_MAX: Duration = Duration::from_secs(60);

const REPLICAS: u16 = 3;

/// A config with free ports, in a folder of its own.
struct Site(Cluster);

impl Site {
    fn new() -> Self {
        let options = ClusterOptions { replicas: REPLICAS, ..ClusterOptions::default() };
        Self(Cluster::prepare(env!("CARGO_BIN_EXE_plainsong").as_ref(), &options).expect("a folder and ports"))
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_plainsong"));
        command.args(args).current_dir(self.0.dir()).env_remove("RUST_LOG");
        command
    }

    fn run(&self, args: &[&str]) -> Output {
        self.command(args).output().expect("the program starts")
    }

    /// Waits until `status --check` ends with that code and says these words: a death is known after a few heartbeats.
    #[track_caller]
    fn await_health(&self, code: i32, words: &str) {
        let mut last = String::new();
        let told = wait_until("the health of the cluster", WAIT_MAX, || {
            let output = self.run(&["status", "--check"]);
            last = format!("{:?}: {}", output.status.code(), String::from_utf8_lossy(&output.stdout));
            (output.status.code() == Some(code) && last.contains(words)).then_some(())
        });
        told.unwrap_or_else(|error| panic!("{error}: {last}"));
    }

    /// Returns the process ids in the replicas' lock files.
    fn replicas(&self) -> Vec<Pid> {
        let lock = |id| fs::read_to_string(self.0.data_dir(id).join("lock")).expect("it runs");
        (1..=REPLICAS).filter_map(|id| Pid::from_raw(lock(id).split_whitespace().nth(1)?.parse().ok()?)).collect()
    }

    /// Returns a command that runs the program with a hard limit on open files.
    fn limited(&self, files: u32, command: &str) -> Command {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("ulimit -n {files} && exec \"$0\" {command}"), env!("CARGO_BIN_EXE_plainsong")]);
        shell.current_dir(self.0.dir()).env_remove("RUST_LOG");
        shell
    }

    fn start(&self) -> Supervisor {
        Supervisor::start(self.command(&["cluster"]))
    }

    /// Replica 1 alone, with its log.
    fn serve(&self) -> Supervisor {
        let mut child =
            self.command(&["server", "-i", "1"]).stderr(Stdio::piped()).spawn().expect("the program starts");
        let lines = lines_of(child.stderr.take().expect("piped"));
        Supervisor { child, lines, seen: Vec::new() }
    }
}

fn lines_of(stream: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        for line in BufReader::new(stream).lines().map_while(Result::ok) {
            let _ = sender.send(line);
        }
    });
    lines
}

/// A running `plainsong cluster`, or one replica. It is killed when dropped, and its replicas then end by themselves.
struct Supervisor {
    child: Child,
    lines: Receiver<String>,
    seen: Vec<String>,
}

impl Supervisor {
    fn start(mut command: Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the program starts");
        let lines = lines_of(child.stdout.take().expect("piped"));
        Self { child, lines, seen: Vec::new() }
    }

    /// Waits for a line, said already or yet to come.
    #[track_caller]
    fn says(&mut self, words: &str) -> String {
        let deadline = Instant::now() + WAIT_MAX;
        let mut next = 0;
        loop {
            if let Some(line) = self.seen[next..].iter().find(|line| line.contains(words)) {
                return line.clone();
            }
            next = self.seen.len();
            match self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(line) => self.seen.push(line),
                Err(error) => panic!("no line with {words:?} ({error}); it said\n{}", self.seen.join("\n")),
            }
        }
    }

    fn is_whole(&mut self) {
        for id in 1..=REPLICAS {
            self.says(&format!("replica {id} is up: nc 127.0.0.1 "));
        }
        self.says(" leads (term ");
    }

    fn pid(&self) -> Pid {
        Pid::from_child(&self.child)
    }

    #[track_caller]
    fn end(mut self) -> Option<i32> {
        wait_until("the end of the supervisor", WAIT_MAX, || self.child.try_wait().expect("ours")).expect("ends").code()
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[track_caller]
fn assert_ended(replicas: &[Pid]) {
    wait_until("the end of all replicas", WAIT_MAX, || {
        replicas.iter().all(|&pid| test_kill_process(pid).is_err()).then_some(())
    })
    .expect("no replica outlives its supervisor");
}

#[test]
fn a_cluster_starts_survives_a_kill_and_ends_on_request() {
    let site = Site::new();
    let mut supervisor = site.start();
    supervisor.is_whole();
    site.await_health(0, "survives 1 more failure");
    // On a busy machine, a disk can count as slow for a moment.
    let table = wait_until("the table shows a spare", WAIT_MAX, || {
        let status = site.run(&["status"]);
        assert!(status.status.success());
        Some(String::from_utf8_lossy(&status.stdout).into_owned())
            .filter(|table| table.contains("survives 1 more failure"))
    });
    let table = table.expect("all three serve");
    assert_eq!(table.lines().count(), usize::from(REPLICAS) + 2, "{table}");

    let replicas = site.replicas();
    assert_eq!(replicas.len(), usize::from(REPLICAS));
    kill_process(replicas[0], Signal::KILL).expect("it runs");
    supervisor.says("exited: signal 9 (killed); 2 still running");
    site.await_health(1, "serves, but the next failure stops it");
    kill_process(replicas[1], Signal::KILL).expect("it runs");
    supervisor.says("exited: signal 9 (killed); 1 still running");
    site.await_health(2, "does NOT serve: 1 of 3 is up, 2 are needed");
    kill_process(supervisor.pid(), Signal::TERM).expect("it runs");
    supervisor.says("stopping all replicas");
    assert_eq!(supervisor.end(), Some(0));
    assert_ended(&replicas);
}

/// The replicas' logs must not push the addresses off the screen.
#[test]
fn the_startup_output_fits_one_screen_and_shows_how_to_connect() {
    const SCREEN_LINES: usize = 24;
    let site = Site::new();
    let log = site.0.dir().join("log");
    let mut command = site.command(&["cluster"]);
    command.stdout(Stdio::piped()).stderr(fs::File::create(&log).expect("created"));
    let mut child = command.spawn().expect("the program starts");
    let lines = lines_of(child.stdout.take().expect("piped"));
    let mut supervisor = Supervisor { child, lines, seen: Vec::new() };
    for (id, name) in [(1, "alice"), (2, "bob")] {
        supervisor.says(&format!("nc 127.0.0.1 {}   and type   create|{name}", site.0.address(id).port()));
    }
    supervisor.says("RUST_LOG=info");
    let logged = fs::read_to_string(&log).expect("written");
    assert!(supervisor.seen.len() + logged.lines().count() < SCREEN_LINES, "{}\n{logged}", supervisor.seen.join("\n"));
    assert!(!logged.contains("INFO") && !logged.contains("ulimit"), "{logged}");
}

#[test]
fn with_256_open_files_the_cluster_serves_and_warns_once() {
    let site = Site::new();
    let mut supervisor = Supervisor::start(site.limited(256, "cluster"));
    supervisor.is_whole();
    let greet = |_| site.0.connect(1, WAIT_MAX).expect("it greets");
    for (number, mut client) in Vec::from_iter((0..50).map(greet)).into_iter().enumerate() {
        client.request_with_retries(&format!("create|person{number}")).expect("it serves");
    }
    let warnings = supervisor.seen.iter().filter(|line| line.contains("`ulimit -Hn` is 256; raise it to 1024"));
    assert_eq!(warnings.count(), 1, "{:?}", supervisor.seen);
}

#[test]
fn with_256_open_files_the_demo_starts() {
    let site = Site::new();
    let mut command = site.limited(256, "demo");
    command.stdin(Stdio::null());
    Supervisor::start(command).says("http://");
}

#[test]
fn with_too_few_open_files_each_command_says_so() {
    let site = Site::new();
    for command in ["cluster", "demo", "server -i 1"] {
        let output = site.limited(100, command).output().expect("the program starts");
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(78) && error.contains("`ulimit -Hn` is 100"), "{command}: {error}");
    }
}

#[test]
#[ignore = "slow"]
fn no_replica_outlives_a_killed_supervisor() {
    let site = Site::new();
    let mut supervisor = site.start();
    supervisor.is_whole();
    let replicas = site.replicas();
    assert_eq!(replicas.len(), usize::from(REPLICAS));
    kill_process(supervisor.pid(), Signal::KILL).expect("it runs");
    assert_ended(&replicas);
}

#[test]
fn ports_in_use_are_reported_with_exit_code_69() {
    let site = Site::new();
    let taken = [site.0.address(1), site.0.address(2), site.0.internal_address(3)];
    // It may take a moment: what another test's `fork` copied of the search for free ports is closed only by its `exec`.
    let take = |address| wait_until("a free port", WAIT_MAX, || TcpListener::bind(address).ok());
    let _listeners = taken.map(|address| take(address).expect("found free a moment ago"));
    for (words, named) in [(&["cluster"][..], &taken[..]), (&["server", "-i", "1"], &taken[..1])] {
        let output = site.run(words);
        let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
        assert_eq!(output.status.code(), Some(69), "{said}");
        assert!(named.iter().all(|address| said.contains(&format!("{address} is in use"))), "{said}");
    }
}

#[test]
fn a_lone_replica_has_no_leader_and_status_exits_with_75() {
    let site = Site::new();
    let mut replica = site
        .command(&["server", "-i", "1", "--supervised"])
        .stdin(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    let status = wait_until("an answer", WAIT_MAX, || {
        Some(site.run(&["status"])).filter(|output| output.status.code() != Some(69))
    });
    // The end of its input ends it.
    drop(replica.stdin.take());
    let ended = wait_until("its end", WAIT_MAX, || replica.try_wait().expect("ours"));
    let status = status.expect("it answers");
    assert_eq!(status.status.code(), Some(75), "{}", String::from_utf8_lossy(&status.stderr));
    let table = String::from_utf8_lossy(&status.stdout);
    assert!(table.contains("does NOT serve: it is not founded yet; 1 of 3 is up"), "{table}");
    assert_eq!(ended.expect("it ends").code(), Some(0));
}

/// Logrotate sends SIGHUP, SIGUSR1 or SIGUSR2 after it has moved a log.
#[test]
fn a_replica_survives_log_rotation_signals_and_reloads_its_limits() {
    let site = Site::new();
    let mut replica = site.serve();
    replica.says("serving clients on");
    for (signal, name) in [(Signal::USR1, "SIGUSR1 has no effect"), (Signal::USR2, "SIGUSR2 has no effect")] {
        kill_process(replica.pid(), signal).expect("it runs");
        replica.says(name);
    }
    let config = site.0.config();
    let text = fs::read_to_string(&config).expect("written");
    for (limits, said) in [
        ("limits: { connections: 1, accounts: 7 }", "new connections have limits.connections: 1"),
        ("limits: { connections: none }", "the old limits stay in force"),
    ] {
        fs::write(&config, format!("{text}{limits}\n")).expect("written");
        kill_process(replica.pid(), Signal::HUP).expect("it runs");
        replica.says(said);
    }
    replica.says("these changes in the config need a restart: limits.accounts");
    let greeting = |stream: &TcpStream| {
        let mut line = String::new();
        BufReader::new(stream).read_line(&mut line).expect("it speaks first");
        line
    };
    let connect = || TcpStream::connect(site.0.address(1)).expect("it serves");
    let first = connect();
    let second = connect();
    assert!(greeting(&first).starts_with("hello|"));
    assert!(greeting(&second).starts_with("bye|TOO_MANY_CONNECTIONS|"));
    kill_process(replica.pid(), Signal::TERM).expect("it runs");
    assert_eq!(replica.end(), Some(0));
}
