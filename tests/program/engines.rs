//! One day's use of the web client in real Firefox and in WebKit, which stands in for Safari. `tests/browser/story.mjs` tells the story.
//!
//! Each browser runs with its replicas in a network namespace that has only loopback. `.ci/packages` installs the browsers and their
//! WebDriver servers; without them, the tests say that they were skipped.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::Command;

use crate::browser::{BINARY, FOLDER, IS_INSTALLED, on_path};

/// Where `.ci/packages` puts geckodriver, which Debian does not package.
const GECKODRIVER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/geckodriver/bin/geckodriver");

/// Returns a command that runs its arguments in a new network namespace. The namespace for processes ends all that they leave running.
fn isolated() -> Command {
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]);
    unshare.args(["sh", "-c", "ip link set lo up && exec \"$@\"", "sh"]);
    unshare
}

/// Runs the story in one engine, which needs the WebDriver server `driver` and the program `companion`.
fn tell_story(engine: &str, driver: Option<PathBuf>, companion: &str) {
    let skip = |why: &str| {
        let _ = writeln!(io::stderr(), "\nNOT TESTED: the web client in {engine}: {why}");
    };
    let (Some(driver), Some(_), Some(node)) = (driver, on_path(companion), on_path("node")) else {
        return skip(&format!(
            "`node`, `{companion}` or the WebDriver server is missing; `.ci/packages` installs them"
        ));
    };
    if !*IS_INSTALLED {
        return skip("`npm ci` fails in tests/browser");
    }
    if !isolated().arg("true").output().is_ok_and(|output| output.status.success()) {
        return skip("`unshare` and `ip` cannot create a network namespace");
    }
    let output = isolated()
        .arg(node)
        .args(["--test-reporter=spec", "story.mjs"])
        .current_dir(FOLDER)
        .envs([("PLAINSONG", BINARY), ("PLAINSONG_ISOLATED", "1"), ("PLAINSONG_ENGINE", engine)])
        .env("PLAINSONG_DRIVER", driver)
        .output()
        .expect("unshare runs");
    let [report, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(output.status.success(), "{engine}: {report}{errors}");
    println!("{report}");
}

#[test]
#[ignore = "needs Firefox"]
fn the_web_client_serves_a_day_in_firefox() {
    let installed = Some(PathBuf::from(GECKODRIVER)).filter(|path| path.is_file());
    tell_story("firefox", installed.or_else(|| on_path("geckodriver")), "firefox");
}

#[test]
#[ignore = "needs WebKit"]
fn the_web_client_serves_a_day_in_webkit() {
    tell_story("webkit", on_path("WebKitWebDriver"), "Xvfb");
}
