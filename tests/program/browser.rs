//! The page: its logic by itself, and the whole of it in a real browser, against real replicas that are killed and paused.
//!
//! `tests/browser/*.mjs` say what is typed and what must be seen. They need `node`, `npm` and Chromium, which `.ci/run` installs.
//! A machine without them is told so, also when all tests pass.

use std::cell::RefCell;
use std::env;
use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use drill::{Cluster, ClusterOptions, DrillError, Host, free_ports, wait_until};

pub const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser");
pub const BINARY: &str = env!("CARGO_BIN_EXE_plainsong");
const REPLICAS: u16 = 3;
const BROWSERS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
/// A few small packages are fetched within this, or there is no way to them.
const INSTALLED_WITHIN: Duration = Duration::from_secs(120);

pub fn on_path(program: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|folder| folder.join(program)).find(|file| file.is_file())
}

fn node() -> Option<Command> {
    let mut node = Command::new(on_path("node")?);
    node.current_dir(FOLDER);
    Some(node)
}

/// Says so on the terminal itself: what a test that passes prints is not shown.
fn skipped(why: &str) {
    let _ = writeln!(io::stderr(), "\nNOT TESTED: the page in a browser: {why}");
}

/// What drives the browser. Several tests need it, and install it once.
pub static IS_INSTALLED: LazyLock<bool> = LazyLock::new(install);

/// Installs it, unless that was done before.
fn install() -> bool {
    // npm writes this file last. It lists what is installed.
    let installed = fs::read_to_string(Path::new(FOLDER).join("node_modules/.package-lock.json"));
    if installed.is_ok_and(|packages| packages.contains("selenium-webdriver")) {
        return true;
    }
    let mut npm = Command::new("npm");
    npm.arg("ci").current_dir(FOLDER).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let Ok(mut npm) = npm.spawn() else { return false };
    let ended = wait_until("npm ends", INSTALLED_WITHIN, || npm.try_wait().expect("our own child"));
    let _ = npm.kill();
    let _ = npm.wait();
    ended.is_ok_and(|status| status.success())
}

/// `node`, and the browser in its environment.
fn driver() -> Option<Command> {
    let browser = env::var_os("PLAINSONG_BROWSER").map(PathBuf::from);
    let browser = browser.or_else(|| BROWSERS.iter().find_map(|name| on_path(name)));
    let (Some(mut node), Some(browser)) = (node(), browser) else {
        skipped("there is no `node`, or no `chromium`");
        return None;
    };
    if !*IS_INSTALLED {
        skipped("`npm ci` fails in tests/browser");
        return None;
    }
    node.env("PLAINSONG_BROWSER", browser);
    Some(node)
}

#[test]
#[ignore = "slow"]
fn the_logic_of_the_page_holds_by_itself() {
    let Some(mut node) = node() else {
        return skipped("there is no `node`");
    };
    let files = [
        "about", "exposure", "files", "links", "moves", "oncall", "page", "people", "pictures", "pins", "profiles",
        "push", "recovery", "rooms", "search", "text",
    ]
    .map(|name| format!("{name}.test.mjs"));
    let status = node.arg("--test").args(files).status().expect("node runs");
    assert!(status.success(), "see above");
}

/// Runs the tests of a file in a browser, against the cluster in memory or replicas that the file starts.
fn browse(file: &str) {
    let Some(mut node) = driver() else { return };
    node.env("PLAINSONG", BINARY);
    // This reporter ends with the failures. They go into the panic, so that they stand at the end of a long log.
    let output =
        node.args(["--test", "--test-reporter=spec", file]).stderr(Stdio::inherit()).output().expect("node runs");
    let report = String::from_utf8_lossy(&output.stdout);
    let failures = report.rsplit_once("failing tests:").map_or(&*report, |(_, failures)| failures);
    assert!(output.status.success(), "{file}: {failures}");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_and_keeps_an_account_only_while_it_is_signed_in() {
    browse("account.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_serves_a_grown_team() {
    browse("team.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_sends_and_shows_pictures_and_files() {
    browse("files.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_signs_out_at_all_addresses_and_keeps_releases_apart() {
    browse("addresses.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_leaves_a_replica_that_cannot_reach_the_leader() {
    browse("moves.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_keeps_what_pictures_show() {
    browse("pictures.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_keeps_order_and_tells_the_truth_during_outages() {
    browse("outages.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_serves_hundreds_of_chats() {
    browse("chats.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_works_on_slow_phones_and_after_sleep() {
    browse("phones.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_serves_a_team_on_its_first_day() {
    browse("first.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_serves_people_who_come_from_another_chat() {
    browse("newcomers.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_sets_up_a_rotation_and_acknowledges_incidents() {
    browse("oncall.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn every_state_of_the_page_is_accessible_and_fits_its_screen() {
    browse("looks.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_states_of_names_links_admins_and_pins_are_accessible_and_fit_their_screen() {
    browse("people-looks.mjs");
}

/// Replicas with web ports. Pages know these by other ports, on which the test listens, and can lose answers.
struct Stage {
    cluster: Cluster,
    /// The web port of each replica, and the port by which pages know it.
    ports: Vec<(u16, u16)>,
    /// Has the script that starts replicas, and a mark for each that is upgraded.
    folder: tempfile::TempDir,
}

impl Stage {
    /// Replicas run `binary` until they are upgraded. Behind a proxy, pages know them all by one port.
    /// `extra` is added to their config.
    fn start(binary: &Path, is_behind_proxy: bool, extra: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let script = folder.path().join("start");
        let text =
            format!("#!/bin/sh\nmark=$0.$1; shift\n[ -e \"$mark\" ] || exec \"$@\"\nshift\nexec '{BINARY}' \"$@\"\n");
        fs::write(&script, text).expect("written");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o700)).expect("our own");
        let mut hosts = Host::loopback(REPLICAS);
        if binary != Path::new(BINARY) {
            for (host, id) in hosts.iter_mut().zip(1..) {
                host.enter = vec![script.display().to_string(), format!("{id}")];
            }
        }
        let ports = RefCell::new(Vec::new());
        let options = ClusterOptions { replicas: REPLICAS, extra: extra.to_owned() };
        let cluster = Cluster::start_on(binary, &options, &hosts, |cluster| {
            let free = free_ports(usize::from(REPLICAS) * 2)?;
            let door = |pair: &[u16]| if is_behind_proxy { free[1] } else { pair[1] };
            let free: Vec<_> = free.chunks_exact(2).map(|pair| (pair[0], door(pair))).collect();
            let mut text = fs::read_to_string(cluster.config()).map_err(DrillError::io("read config.yaml"))?;
            for (placing, (web, door)) in cluster.placings().iter().zip(&free) {
                let line = placing.line();
                let more = format!(", web_port: {web}, web_url: \"http://127.0.0.1:{door}\" }}");
                text = text.replace(&line, &line.replace(" }", &more));
            }
            fs::write(cluster.config(), text).map_err(DrillError::io("write config.yaml"))?;
            ports.replace(free);
            Ok(())
        });
        Self { cluster: cluster.expect("a fresh cluster elects a leader"), ports: ports.into_inner(), folder }
    }

    /// As JSON.
    fn replicas(&self) -> String {
        let replicas = self.cluster.placings().into_iter().zip(&self.ports).map(|(placing, (web, door))| {
            format!(r#"{{"id":{},"port":{},"web":{web},"door":{door}}}"#, placing.id, placing.port)
        });
        format!("[{}]", replicas.collect::<Vec<_>>().join(","))
    }

    /// Does to a replica what the script asks for.
    fn obey(&mut self, order: &str) -> Result<(), DrillError> {
        let (what, id) = order.split_once(' ').expect("an order names a replica");
        let id = id.parse().expect("by its id");
        match what {
            "kill" => self.cluster.kill(id),
            "restart" => self.cluster.restart(id),
            "pause" => self.cluster.pause(id),
            "resume" => self.cluster.resume(id),
            "upgrade" => {
                self.cluster.terminate(id)?;
                fs::write(self.folder.path().join(format!("start.{id}")), "")
                    .map_err(DrillError::io("write a mark"))?;
                self.cluster.restart(id)?;
                self.cluster.await_whole()
            }
            other => panic!("{other}: no such order"),
        }
    }
}

#[test]
#[ignore = "needs Chromium"]
fn the_page_works_in_a_real_browser_while_replicas_die_and_hang() {
    let Some(node) = driver() else { return };
    play(node, "run.mjs", Stage::start(Path::new(BINARY), false, ""));
}

#[test]
#[ignore = "needs Chromium"]
fn a_team_of_six_is_set_up_with_one_shell_command_and_a_browser() {
    let Some(mut node) = driver() else { return };
    let stage = Stage::start(Path::new(BINARY), false, "accounts: { signup: closed }\n");
    node.env("PLAINSONG_CLUSTER_CONFIG", stage.cluster.config());
    play(node, "onboarding.mjs", stage);
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_the_result_of_each_page() {
    let Some(node) = driver() else { return };
    let rooms = "['#desk', '#desk-test', '#phone', '#phone-test']";
    let config = format!("oncall: {{ command: '{FOLDER}/page-by-initial.sh', rooms: {rooms} }}\n");
    play(node, "page-results.mjs", Stage::start(Path::new(BINARY), false, &config));
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_hands_out_links_to_the_common_name() {
    browse("common-name.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_push_rings_in_a_real_browser_and_a_tap_opens_its_chat() {
    let Some(mut node) = driver() else { return };
    // The script listens there, in place of a push service.
    let service = format!("127.0.0.1:{}", free_ports(1).expect("a free port")[0]);
    let config = format!("push: {{ hosts: [\"{service}\"], after_seconds: 2 }}\n");
    node.env("PLAINSONG_PUSH_SERVICE", service);
    play(node, "push.mjs", Stage::start(Path::new(BINARY), false, &config));
}

#[test]
#[ignore = "PLAINSONG_RELEASED names the program of the release before; it needs nginx"]
fn pages_go_on_behind_nginx_while_the_cluster_is_upgraded() {
    let released = PathBuf::from(env::var_os("PLAINSONG_RELEASED").expect("the program of the release before"));
    let node = driver().expect("PLAINSONG_TIER=ci, and a browser");
    play(node, "upgrade.mjs", Stage::start(&released, true, ""));
}

/// Runs a script, and does to the replicas what it asks for.
fn play(mut node: Command, file: &str, mut stage: Stage) {
    let mut script = node
        .arg(file)
        .env("PLAINSONG_REPLICAS", stage.replicas())
        .env("PLAINSONG", BINARY)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("node runs");
    let mut orders = script.stdin.take().expect("it is piped");
    let output = BufReader::new(script.stdout.take().expect("it is piped"));
    for line in output.lines().map_while(Result::ok) {
        let Some(order) = line.strip_prefix("! ") else {
            eprintln!("{line}");
            continue;
        };
        let answer = stage.obey(order).map_or_else(|error| error.to_string().replace('\n', " "), |()| "ok".to_owned());
        // A script that has ended says why above.
        let _ = writeln!(orders, "{answer}");
    }
    let status = script.wait().expect("its output has ended");
    assert!(status.success(), "see above");
}
