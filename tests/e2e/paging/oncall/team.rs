//! A room with its members, on a cluster whose paging command records its calls.
//!
//! Many teams share one cluster. Each adds its own suffix to the names in its requests and removes it from the replies, so that every test
//! can speak of anna, bob and `#ops`.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock, RwLockReadGuard};

use drill::{Cluster, ClusterOptions, DrillError, Host, LineClient, wait_until};

use crate::support::harness::{PATIENCE, UNHURRIED, binary, together};
use crate::support::person::matches;

/// The members of `#ops`, in the order in which they join. The first owns the room.
pub const MEMBERS: [&str; 5] = ["anna", "bob", "carol", "dave", "alerts"];
/// The other names that get the team's suffix. The command runs for `#ops`, but not for `#dev`.
const OTHER_NAMES: [&str; 4] = ["erin", "extra", "#ops", "#dev"];
/// The number of teams on the shared cluster. Any other lists one room, because a missing one would fail `status --check`.
const TEAMS_MAX: usize = 100;
/// The number of requests that are sent before their replies are read.
const BATCH: usize = 100;
/// The kinds of event that belong to paging.
const PAGING_EVENTS: [&str; 7] = ["oncall", "triggered", "paged", "acknowledged", "escalated", "resolved", "expired"];

/// Appends one line for each page to a file for its room. It fails if the incident's text says so. A test can add lines for one
/// replica, in a file that is named after its process.
const RECORDER: &str = r#"#!/bin/sh
text=$(cat)
[ ! -e "$0.$PPID" ] || . "$0.$PPID"
printf '%s|%s|%s|%s|%s|%s\n' "$1" "$2" "$3" "$4" "$5" "$text" >> "$0.$2"
[ "$text" != 'the command fails' ]
"#;
const RECORDER_FILE: &str = "record-page";

/// Starts replicas that accept durations from one second on, and record their pages.
///
/// A test with hundreds of requests starts a single replica, which answers them sooner, and delays no other test.
pub fn start_cluster(replicas: u16) -> Cluster {
    start_cluster_with(replicas, "")
}

/// Starts replicas with further settings in the section `oncall`.
pub fn start_cluster_with(replicas: u16, oncall: &str) -> Cluster {
    start(&cluster_options(replicas, 1, oncall))
}

fn start(options: &ClusterOptions) -> Cluster {
    Cluster::start_on(binary(), options, &Host::loopback(options.replicas), install_recorder)
        .expect("a new cluster elects a leader")
}

pub fn cluster_options(replicas: u16, teams: usize, oncall: &str) -> ClusterOptions {
    let rooms: Vec<String> = (0..teams).map(|team| format!("'#ops{}'", suffix(team))).collect();
    let extra = format!(
        "{UNHURRIED}\nrequest_timeout_ms: 30000\npush: {{ hosts: ['localhost:1'] }}\n\
         oncall: {{ command: ./{RECORDER_FILE}, rooms: [{}], min_seconds: 1, {oncall} }}",
        rooms.join(", ")
    );
    ClusterOptions { replicas, extra }
}

pub fn recorder(cluster: &Cluster) -> PathBuf {
    cluster.config().with_file_name(RECORDER_FILE)
}

/// Writes the command, and adds the web ports to which its links lead.
pub fn install_recorder(cluster: &Cluster) -> Result<(), DrillError> {
    fs::write(recorder(cluster), RECORDER).expect("the cluster's directory is writable");
    fs::set_permissions(recorder(cluster), fs::Permissions::from_mode(0o755)).expect("the file is ours");
    cluster.add_ports("web_port")
}

/// Returns the cluster of the tests that stop no replica.
pub fn shared_cluster() -> &'static Cluster {
    static CLUSTER: OnceLock<Cluster> = OnceLock::new();
    CLUSTER.get_or_init(|| start(&cluster_options(3, TEAMS_MAX, "")))
}

fn suffix(team: usize) -> String {
    format!("_t{team:02}")
}

/// Converts a time of the protocol to milliseconds.
pub fn millis(time: &str) -> i64 {
    time.parse::<jiff::Timestamp>().unwrap_or_else(|error| panic!("{time:?}: {error}")).as_millisecond()
}

/// Returns a field of a line, counted from 0.
pub fn field(line: &str, index: usize) -> &str {
    line.split('|').nth(index).unwrap_or_else(|| panic!("{line:?} has no field {index}"))
}

/// Asserts that there is one line for each pattern, and that it matches.
#[track_caller]
pub fn assert_lines(lines: &[String], patterns: &[impl AsRef<str>]) {
    let patterns: Vec<&str> = patterns.iter().map(AsRef::as_ref).collect();
    let all_match = patterns.iter().zip(lines).all(|(pattern, line)| matches(pattern, line));
    assert!(lines.len() == patterns.len() && all_match, "expected {patterns:#?}, got {lines:#?}");
}

/// One client connection of a team.
pub struct Connection {
    client: LineClient,
    suffix: String,
    /// The `event` and `msg` lines that have arrived, and that the test has not taken yet.
    pub pushed: VecDeque<String>,
}

impl Connection {
    fn open(cluster: &Cluster, replica: u16, suffix: &str) -> Self {
        let client = cluster.connect(replica, PATIENCE).expect("a running replica greets");
        Self { client, suffix: suffix.to_owned(), pushed: VecDeque::new() }
    }

    fn send(&mut self, request: &str) {
        let mut request = request.to_owned();
        for name in MEMBERS.iter().chain(&OTHER_NAMES) {
            request = request.replace(name, &format!("{name}{}", self.suffix));
        }
        self.client.send(&request).expect("the connection is open");
    }

    fn read_line(&mut self) -> String {
        let line = self.client.line().unwrap_or_else(|error| panic!("{error}, after {:#?}", self.pushed));
        line.replace(&self.suffix, "")
    }

    /// Reads the data lines and the final line of one reply.
    fn read_reply(&mut self) -> Vec<String> {
        let mut reply = Vec::new();
        loop {
            let line = self.read_line();
            match field(&line, usize::from(line.starts_with('@'))) {
                "event" | "msg" => self.pushed.push_back(line),
                "note" => {}
                "ok" | "err" | "retry" => {
                    reply.push(line);
                    return reply;
                }
                _ => reply.push(line),
            }
        }
    }

    /// Returns the whole reply to a request. A request that was refused for now, and so not done, is repeated.
    pub fn request(&mut self, request: &str) -> Vec<String> {
        let reply = wait_until("the cluster serves", PATIENCE, || {
            self.send(request);
            let reply = self.read_reply();
            let last = reply.last()?;
            (!last.contains("retry|") || last.contains("retry|UNKNOWN|")).then_some(reply)
        });
        reply.unwrap_or_else(|error| panic!("{request:?}: {error}"))
    }

    /// Asserts that the final line of the reply matches the pattern, and returns that line.
    #[track_caller]
    pub fn expect(&mut self, request: &str, pattern: &str) -> String {
        let last = self.request(request).pop().expect("a reply has a final line");
        assert!(matches(pattern, &last), "{request:?} should be answered {pattern:?}, not {last:?}");
        last
    }

    /// Sends many requests without waiting for each reply, and returns their final lines, which must be `ok`.
    #[track_caller]
    pub fn request_all(&mut self, requests: impl IntoIterator<Item = String>) -> Vec<String> {
        let mut final_lines = Vec::new();
        for batch in Vec::from_iter(requests).chunks(BATCH) {
            self.send(&batch.join("\n"));
            for request in batch {
                let last = self.read_reply().pop().expect("a reply has a final line");
                assert!(last.starts_with("ok|"), "{request:?} was answered {last:?}");
                final_lines.push(last);
            }
        }
        final_lines
    }

    /// Returns the `event` and `msg` lines that have arrived by the end of the reply to a request.
    pub fn pushed_by(mut self, request: &str) -> VecDeque<String> {
        self.request(request);
        self.pushed
    }

    /// Returns the next `event` or `msg` line, and waits for one if necessary.
    pub fn next_pushed(&mut self) -> String {
        self.pushed.pop_front().unwrap_or_else(|| self.read_line())
    }
}

/// The room `#ops`, with a connection for each member.
pub struct Team {
    suffix: String,
    connections: BTreeMap<&'static str, Connection>,
    /// A second connection of anna. It changes nothing, so it gets every event.
    watcher: Connection,
    /// The file in which the command records the pages of `#ops`.
    page_file: PathBuf,
    _turn: Option<RwLockReadGuard<'static, ()>>,
}

impl Team {
    /// Creates a team on the shared cluster, and applies these settings, such as `escalate|1h`, to its room.
    pub fn new(settings: &[&str]) -> Self {
        let turn = together();
        Self { _turn: Some(turn), ..Self::on(shared_cluster(), settings) }
    }

    /// Creates a team on the given cluster. Its members connect to different replicas.
    pub fn on(cluster: &Cluster, settings: &[&str]) -> Self {
        static TEAMS: Mutex<BTreeMap<PathBuf, usize>> = Mutex::new(BTreeMap::new());
        let number =
            *TEAMS.lock().expect("nothing panics").entry(cluster.config()).and_modify(|last| *last += 1).or_default();
        assert!(number < TEAMS_MAX, "the config lists too few rooms");
        let suffix = suffix(number);
        let mut team = Self {
            connections: BTreeMap::new(),
            watcher: Connection::open(cluster, 1, &suffix),
            page_file: cluster.config().with_file_name(format!("{RECORDER_FILE}.#ops{suffix}")),
            suffix,
            _turn: None,
        };
        for name in MEMBERS {
            team.add_account(cluster, name).expect("join|#ops", "ok|join|#ops|*");
        }
        for setting in settings {
            team.set(setting);
        }
        if settings.iter().any(|setting| setting.starts_with("rotation|")) {
            let find =
                || team.by("anna").request("history|#ops").into_iter().find(|line| line.contains(" is now on call"));
            let notice = wait_until("the rotation is announced", PATIENCE, find).expect("it is announced");
            // Each test begins without messages and mentions.
            team.by("anna").expect(&format!("erase|{}", field(&notice, 1)), "ok|erase|1");
        }
        team.watcher.expect("login|anna", "ok|login|anna|*");
        team
    }

    /// Creates an account that is not in any room yet.
    pub fn add_account(&mut self, cluster: &Cluster, name: &'static str) -> &mut Connection {
        let replicas = cluster.running();
        let mut connection = Connection::open(cluster, replicas[self.connections.len() % replicas.len()], &self.suffix);
        connection.expect(&format!("create|{name}"), &format!("ok|create|{name}"));
        self.connections.entry(name).or_insert(connection)
    }

    /// Opens another connection of an account.
    pub fn log_in(&self, cluster: &Cluster, replica: u16, name: &str) -> Connection {
        let mut connection = Connection::open(cluster, replica, &self.suffix);
        connection.expect(&format!("login|{name}"), &format!("ok|login|{name}|*"));
        connection
    }

    /// Replaces all connections with new ones to this replica.
    pub fn reconnect(&mut self, cluster: &Cluster, replica: u16) {
        self.watcher = self.log_in(cluster, replica, "anna");
        self.connections = MEMBERS.into_iter().map(|name| (name, self.log_in(cluster, replica, name))).collect();
    }

    /// Returns the name that an account or a room has in the cluster.
    pub fn real_name(&self, name: &str) -> String {
        format!("{name}{}", self.suffix)
    }

    /// Returns the connection of an account.
    pub fn by(&mut self, name: &str) -> &mut Connection {
        self.connections.get_mut(name).unwrap_or_else(|| panic!("{name} has no connection"))
    }

    /// Changes a setting of `#ops` as its owner.
    #[track_caller]
    pub fn set(&mut self, setting: &str) {
        self.by("anna").expect(&format!("set|#ops|{setting}"), "ok|set|#ops");
    }

    /// Opens an incident in `#ops` as the account `alerts`, and returns its id. `fields` is `[name]|[dedup]|text`.
    #[track_caller]
    pub fn trigger(&mut self, fields: &str) -> String {
        let reply = self.by("alerts").expect(&format!("trigger|#ops|{fields}"), "ok|trigger|*|new|*");
        field(&reply, 2).to_owned()
    }

    /// Asserts the on-call order at a time, as names with commas, and the time of the next change.
    #[track_caller]
    pub fn assert_order(&mut self, time: &str, order: &str, next_change: &str) {
        let reply = self.by("anna").request(&format!("oncall|#ops|{time}"));
        let names: Vec<&str> = reply.iter().filter(|line| line.starts_with("oncall|")).map(|it| field(it, 1)).collect();
        let last = reply.last().expect("a reply has a final line");
        let is_right = names.join(",") == order && matches(&format!("ok|oncall|#ops|{next_change}"), last);
        assert!(is_right, "at {time:?}, expected {order} until {next_change}, got {reply:#?}");
    }

    /// Skips the `event` and `msg` lines up to one that matches the pattern, and returns that.
    pub fn await_pushed(&mut self, pattern: &str) -> String {
        let mut lines = std::iter::repeat_with(|| self.watcher.next_pushed()).take(BATCH);
        lines.find(|line| matches(pattern, line)).unwrap_or_else(|| panic!("no line matches {pattern}"))
    }

    /// Waits for the next event of paging, and returns its whole line.
    pub fn next_event(&mut self) -> String {
        loop {
            let line = self.watcher.next_pushed();
            if is_paging_event(&line) {
                return line;
            }
        }
    }

    /// Asserts that the next event of paging in `#ops` is `<what>|<name>` for this incident, and returns its time in milliseconds.
    #[track_caller]
    pub fn expect_event(&mut self, what_and_name: &str, id: &str) -> i64 {
        let line = self.next_event();
        assert!(matches(&format!("event|#ops|*|{what_and_name}|{id}"), &line), "expected {what_and_name}|{id}: {line}");
        millis(field(&line, 2))
    }

    /// Like [`Team::expect_event`], but skips the pages before it, whose number depends on the speed of the machine.
    #[track_caller]
    pub fn expect_event_after_pages(&mut self, what_and_name: &str, id: &str) -> i64 {
        let mut line = self.next_event();
        while field(&line, 3) == "paged" {
            line = self.next_event();
        }
        self.watcher.pushed.push_front(line);
        self.expect_event(what_and_name, id)
    }

    /// Takes all lines that anna has been sent up to now. A change of the topic marks that point.
    pub fn take_pushed(&mut self) -> Vec<String> {
        self.set("topic|marker");
        self.set("topic|");
        let mut lines = Vec::new();
        loop {
            let line = self.watcher.next_pushed();
            if line.ends_with("|topic|anna|") {
                return lines;
            }
            if !line.ends_with("|topic|anna|marker") {
                lines.push(line);
            }
        }
    }

    /// Asserts that no further event of paging has happened up to now.
    #[track_caller]
    pub fn assert_no_event(&mut self) {
        let events: Vec<String> = self.take_pushed().into_iter().filter(|line| is_paging_event(line)).collect();
        assert_eq!(events, [""; 0]);
    }

    /// Returns the calls of the command for `#ops`, each as its five arguments and its input. A call precedes its `paged` event.
    pub fn pages(&self) -> Vec<String> {
        let recorded = fs::read_to_string(&self.page_file).unwrap_or_default();
        recorded.lines().map(|line| line.replace(&self.suffix, "")).collect()
    }

    /// Returns the messages of `#ops` as `<from>|<text>`.
    pub fn messages(&mut self) -> Vec<String> {
        let reply = self.by("anna").request("history|#ops||1000");
        let messages = reply.iter().filter(|line| line.starts_with("past|"));
        messages.map(|line| format!("{}|{}", field(line, 2), line.splitn(6, '|').last().unwrap_or_default())).collect()
    }
}

fn is_paging_event(line: &str) -> bool {
    line.starts_with("event|") && PAGING_EVENTS.contains(&field(line, 3))
}
