//! The client in a terminal: a pseudo-terminal with the real program in it, typed into and read like a person would.
//!
//! Every wait is for something to appear, and bounded by [`PATIENCE`].

mod accounts;
mod demo;
mod files;
mod hostile;
mod oncall;
mod outages;
mod pastes;
mod people;
mod pty;
mod rooms;
mod tickets;

use std::time::Duration;

use drill::{Cluster, ClusterOptions, Host, LineClient};
use pty::Terminal;

/// Nothing here takes this long; what does has failed.
const PATIENCE: Duration = Duration::from_secs(60);

/// Three replicas with the accounts alice and bob.
fn cluster() -> Cluster {
    cluster_with("")
}

/// Like [`cluster`], with additional lines in the config.
fn cluster_with(extra: &str) -> Cluster {
    let options = ClusterOptions { replicas: 3, extra: extra.to_owned() };
    let program = env!("CARGO_BIN_EXE_plainsong").as_ref();
    let cluster = Cluster::start_on(program, &options, &Host::loopback(3), |cluster| cluster.add_ports("web_port"));
    let cluster = cluster.expect("three replicas start");
    let mut client = cluster.connect(1, PATIENCE).expect("a greeting");
    for request in ["1|bob", "1|alice"] {
        ask(&mut client, request);
    }
    cluster
}

fn ask(client: &mut LineClient, request: &str) -> String {
    client.request_ok(request).expect("it is accepted").last
}

/// Bob, at the last replica.
fn bob(cluster: &Cluster) -> LineClient {
    let mut bob = cluster.connect(3, PATIENCE).expect("a greeting");
    ask(&mut bob, "2|bob");
    bob
}

/// The client in a terminal, knowing all replicas from the file.
fn client(cluster: &Cluster, args: &[&str]) -> Terminal {
    let config = cluster.config();
    let mut all = vec!["--config", config.to_str().expect("UTF-8"), "client"];
    all.extend(args);
    Terminal::run(&all)
}

/// The client in a terminal, at this replica as long as it is there.
fn client_at(cluster: &Cluster, id: u16, name: &str) -> Terminal {
    let address = cluster.address(id).to_string();
    let mut client = Terminal::run(&["client", "--server", &address, "--login", name]);
    client.expect(&format!("[{id}] {name}> "));
    client
}

#[test]
#[ignore = "slow"]
fn a_half_typed_line_survives_incoming_messages() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    alice.type_in("5|bob|half");
    alice.expect("5|bob|half");
    ask(&mut bob, "5|alice|are you there?");
    alice.expect("bob: are you there?");
    alice.expect("5|bob|half");
    alice.type_in(" and half\r");
    assert_eq!(bob.push().expect("a push").text, "half and half");
    alice.expect("sent to bob");
    alice.type_in("quit\r");
    assert_eq!(alice.end(), 0);
}

#[test]
fn a_user_chats_and_runs_slash_commands() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    alice.type_in("/list\r");
    alice.expect("2 accounts");
    alice.type_in("/to b");
    alice.type_in("\t");
    alice.expect("/to bob");
    alice.type_in("\r");
    alice.expect("alice to bob> ");
    alice.type_in("good evening | all\r");
    let message = bob.push().expect("a push");
    assert_eq!(message.text, "good evening | all");
    ask(&mut bob, "5|alice|and to you");
    alice.expect("bob: and to you");
    alice.type_in("/history\r");
    alice.expect(&format!("alice to bob: good evening | all ({})", message.id));
    alice.type_in("/who ^b\r");
    alice.expect("1 online");
    alice.type_in("/status\r");
    alice.expect(" leads, term ");
    alice.type_in(&format!("/erase {}\r", message.id));
    alice.expect("[y/N] ");
    alice.type_in("y\r");
    alice.expect("deleted 1 message");
    alice.type_in("/to\r");
    alice.expect("] alice> ");
    alice.type_in("send bob hi\r");
    alice.expect("/to");
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
}

#[test]
#[ignore = "slow"]
fn control_c_clears_a_half_typed_line_and_does_not_quit() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    for text in ["one", "two"] {
        ask(&mut bob, &format!("5|alice|{text}"));
    }
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("2 new messages");
    alice.expect("bob: one");
    alice.expect("bob: two");
    alice.type_in("5|bob|half a sen");
    alice.expect("half a sen");
    alice.type_in("\x03");
    alice.expect("alice> ");
    alice.type_in("5|bob|a whole one");
    alice.type_in("\r");
    assert_eq!(bob.push().expect("a push").text, "a whole one");
    alice.type_in("\x04");
    assert_eq!(alice.end(), 0);
    let left = ask(&mut cluster.connect(2, PATIENCE).expect("a greeting"), "2|alice");
    assert_eq!(left, "ok|login|alice|0", "what was shown is delivered");
}

#[test]
#[ignore = "slow"]
fn the_client_ends_when_its_terminal_is_closed() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    assert_eq!(ask(&mut bob, "10|alice"), "ok|who|1");
    alice.close();
    let deadline = std::time::Instant::now() + PATIENCE;
    while ask(&mut bob, "10|alice") != "ok|who|0" {
        assert!(std::time::Instant::now() < deadline, "it is still logged in");
    }
}

#[test]
#[ignore = "slow"]
fn removing_a_replica_at_a_terminal_needs_confirmation() {
    let mut cluster = cluster();
    let config = cluster.config();
    let words = ["--config", config.to_str().expect("UTF-8"), "remove", "-i", "3"];
    for (answer, code, said, left) in [("n", 1, "nothing was done", 3), ("y", 0, "is no longer a member", 2)] {
        let mut asked = Terminal::run(&words);
        asked.expect("has 3 replicas and survives 1 failure; without replica 3 it has 2, of which 2 must agree");
        asked.expect("survives 0 failures");
        asked.expect("continue? [y/N] ");
        asked.type_in(&format!("{answer}\n"));
        asked.expect(said);
        assert_eq!(asked.end(), code);
        if left == 2 {
            cluster.await_end(3, PATIENCE).expect("it is told so, and ends");
        }
        cluster.await_state("so many are members", |status| status.replicas.len() == left).expect("as it was said");
    }
}
