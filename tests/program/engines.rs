//! One day's use of the web client in real Firefox and in WebKit, which stands in for Safari. `tests/browser/chat/other-engines.mjs` tells the story.
//!
//! Each browser runs with its replicas in a network namespace that has only loopback. `.ci/packages` installs the browsers and their
//! WebDriver servers.

use std::path::PathBuf;
use std::process::Command;

use crate::node::{find_program, run_tests};

/// Where `.ci/packages` puts geckodriver, which Debian does not package.
const GECKODRIVER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/geckodriver/bin/geckodriver");

/// Returns a command that runs its arguments in a new network namespace. The namespace for processes ends all that they leave running.
fn isolated() -> Command {
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]);
    unshare.args(["sh", "-c", "ip link set lo up && exec \"$@\"", "sh"]);
    unshare
}

/// Runs the story in one engine, through the WebDriver server `driver`.
fn tell_story(engine: &str, driver: PathBuf) {
    let mut node = isolated();
    node.arg("node").envs([("PLAINSONG_ISOLATED", "1"), ("PLAINSONG_ENGINE", engine)]).env("PLAINSONG_DRIVER", driver);
    run_tests(&mut node, "browser", &["chat/other-engines.mjs"]);
}

#[test]
#[ignore = "needs Firefox"]
fn the_web_client_handles_everyday_use_in_firefox() {
    let installed = Some(PathBuf::from(GECKODRIVER)).filter(|path| path.is_file());
    tell_story("firefox", installed.unwrap_or_else(|| find_program(&["geckodriver"])));
}

#[test]
#[ignore = "needs WebKit"]
fn the_web_client_handles_everyday_use_in_webkit() {
    tell_story("webkit", find_program(&["WebKitWebDriver"]));
}
