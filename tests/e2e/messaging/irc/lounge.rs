//! The Lounge, set up as docs/using/irc.md says. `tests/irc/lounge.mjs` runs it, and uses it as its web page does.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use drill::{Cluster, free_ports};

use super::programs::{FOLDER, await_member, await_words, bob};
use super::{cluster, within};
use crate::support::harness::{Killed, together};
use crate::support::person::Person;

struct Lounge {
    process: Killed,
    log: PathBuf,
}

impl Lounge {
    fn start(cluster: &Cluster, account: &str, password: &str) -> Self {
        let home = cluster.dir().join("lounge");
        let ports = [free_ports(1).expect("a port")[0], within(cluster).port()].map(|port| port.to_string());
        let mut command = Command::new("node");
        command
            .arg("--no-warnings")
            .arg(format!("{FOLDER}/lounge.mjs"))
            .arg(&home)
            .args(ports)
            .args([account, password]);
        let process = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("it runs");
        let lounge = Self { process: Killed(process), log: home.join("shown.log") };
        // The start alone can take most of a wait on a busy machine.
        lounge.shows("Network created");
        lounge
    }

    /// Waits until the page shows these words. Returns all that it shows.
    fn shows(&self, words: &str) -> String {
        await_words(&self.log, words, || ())
    }

    fn types(&mut self, line: &str) {
        writeln!(self.process.0.stdin.as_mut().expect("it is piped"), "{line}").expect("it runs");
    }
}

#[test]
#[ignore = "needs The Lounge"]
fn a_newcomer_with_a_password_is_told_how_to_register_and_gets_no_passwordless_account() {
    let _turn = together();
    let cluster = cluster(1, "");
    let shown = Lounge::start(&cluster, "alice", "a secret").shows("Disconnected from the network");
    assert!(shown.contains("REGISTER"), "{shown}");
    Person::at(&cluster, 1).expect("login|alice", "err|NO_SUCH_USER|*");
}

#[test]
#[ignore = "needs The Lounge"]
fn a_person_with_an_account_logs_in_gets_what_she_missed_and_talks() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = bob(&cluster, 1);
    Person::at(&cluster, 1).expect("create|alice|a secret", "ok|create|alice");
    bob.expect("join|#ops|alice", "ok|join|#ops|2");
    await_member(&mut bob, "member|alice|member|offline");
    bob.sends("#ops", "missed");
    let mut lounge = Lounge::start(&cluster, "alice", "a secret");
    lounge.shows("message|bob|missed");
    lounge.types("hello");
    let heard = bob.hears();
    assert_eq!((heard.from.as_str(), heard.text.as_str()), ("alice", "hello"));
    bob.sends("#ops", "welcome");
    let shown = lounge.shows("message|bob|welcome");
    let messages: Vec<_> = shown.lines().filter_map(|line| line.strip_prefix("message|")).collect();
    assert_eq!(messages.iter().filter(|line| ["bob|missed", "alice|hello"].contains(line)).count(), 2, "{shown}");
    assert!(shown.contains("Logged in as: alice"), "{shown}");
}
