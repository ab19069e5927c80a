//! A rolling upgrade from a release without on-call paging, while a client writes. Paging is refused until the last replica has been
//! upgraded, and works afterwards.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use drill::{Cluster, ClusterOptions, wait_until};

use crate::messaging::web::{basic, get, post, web};
use crate::released_programs::released_program;
use crate::support::harness::{EXIT_CONFIG, PATIENCE, binary, run, said, together};
use crate::support::load::Crew;
use crate::support::person::{Person, matches};
use crate::support::scripted::Installed;

/// One request of each kind that changes the state, except `escalate`, which needs an existing incident.
const CHANGES: [&str; 8] = [
    "set|#ops|rotation|anna,bob",
    "set|#ops|escalate|10m",
    "set|#ops|ack_timeout|2h",
    "override|#ops|bob||8h",
    "trigger|#ops||disk|too early",
    "acknowledge|#ops",
    "resolve|#ops|disk",
    "heartbeat|#ops|backup",
];
/// Each request that only reads, with its final line in a room that has never used paging.
const READS: [(&str, &str); 3] =
    [("oncall|#ops", "ok|oncall|#ops|-"), ("incidents", "ok|incidents|0"), ("heartbeat|#ops", "ok|heartbeat|#ops|0")];

#[test]
#[ignore = "nightly: it builds release 0.4.0"]
fn paging_begins_when_the_last_replica_is_upgraded() {
    let _turn = together();
    let released = released_program("0.4.0");
    let this_build = format!("exec {} \"$@\"", binary().display());
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    let add_web_ports = |cluster: &Cluster| cluster.add_ports("web_port").expect("free ports");
    let mut installed = Installed::start(&released, &this_build, &options, add_web_ports);
    let ticket = create_team(&installed.cluster);
    let crew = Crew::start(&installed.cluster, &[("writer", &[3, 2, 1])]);

    for upgraded in [1, 2] {
        installed.install(upgraded, true);
        for leader in [1, 3] {
            move_leader(&installed.cluster, leader);
            assert_new_replica_waits(&installed.cluster, upgraded, &ticket);
            assert_old_replica_refuses(&installed.cluster, 3, &ticket);
            crew.gets_on();
        }
    }
    // The refused requests have enabled nothing, so the earlier release still opens the files.
    installed.install(1, false);
    for id in [3, 1] {
        installed.install(id, true);
        crew.gets_on();
    }

    add_command_to_config(&installed.cluster);
    assert_config_is_refused(&released, &installed.cluster);
    for id in [1, 2, 3] {
        installed.install(id, true);
    }
    assert_pages(&installed.cluster);
    crew.gets_on();
    crew.finish();
}

/// Creates the room `#ops` with its owner `alerts` and the members anna and bob. Returns a ticket of `alerts`.
fn create_team(cluster: &Cluster) -> String {
    for name in ["alerts", "anna", "bob"] {
        Person::new(cluster, 1, name).expect("@join|join|#ops", "@join|ok|join|*");
    }
    let answer = as_alerts(cluster, 1).insists("ticket");
    answer.strip_prefix("ok|ticket|").unwrap_or_else(|| panic!("{answer} has no ticket")).to_owned()
}

/// Makes a replica the leader. One that has just started is refused until it has caught up.
fn move_leader(cluster: &Cluster, to: u16) {
    let moves = || run(cluster, &["leader", "--to", &to.to_string()]).status.success().then_some(());
    wait_until("the leader hands over", PATIENCE, moves).expect("the replica takes over");
}

fn as_alerts(cluster: &Cluster, id: u16) -> Person {
    Person::back(cluster, id, "alerts").0
}

/// Posts to each HTTP endpoint that changes the state, and returns the status and body of each response.
fn post_to_each_endpoint(cluster: &Cluster, id: u16, ticket: &str) -> [(u16, String); 3] {
    let key = format!("ops:alerts:{ticket}");
    let event = format!(r#"{{"routing_key":"{key}","event_action":"trigger","payload":{{"summary":"too early"}}}}"#);
    let responses = [
        post(web(cluster, id), "/rooms/ops/incidents", &basic(&format!("alerts:{ticket}")), "too early"),
        post(web(cluster, id), "/v2/enqueue", "", &event),
        post(web(cluster, id), &format!("/ping/{key}/backup"), "", ""),
    ];
    responses.map(|(status, _, body)| (status, body))
}

/// Checks that an upgraded replica answers reads, and tells clients to retry changes because replica 3 has not been upgraded.
fn assert_new_replica_waits(cluster: &Cluster, id: u16, ticket: &str) {
    let mut alerts = as_alerts(cluster, id);
    for (request, answer) in READS {
        alerts.expect(request, answer);
    }
    // On a busy machine, a request may first get another kind of `retry`.
    for request in CHANGES {
        let is_upgrading = || {
            let answer = alerts.asks(request);
            assert!(answer.starts_with("retry|"), "{request} was answered {answer}");
            answer.starts_with("retry|UPGRADING|").then_some(())
        };
        wait_until(request, PATIENCE, is_upgrading).expect("it is answered with UPGRADING");
    }
    let are_upgrading = || {
        let responses = post_to_each_endpoint(cluster, id, ticket);
        assert!(responses.iter().all(|(_, body)| body.contains("retry|")), "{responses:?}");
        responses.iter().all(|(status, body)| *status == 503 && body.contains("retry|UPGRADING|")).then_some(())
    };
    wait_until("the HTTP endpoints", PATIENCE, are_upgrading).expect("they answer 503 with UPGRADING");
}

/// Checks that a replica of the earlier release refuses everything, so that no sender believes that someone was paged.
fn assert_old_replica_refuses(cluster: &Cluster, id: u16, ticket: &str) {
    let mut alerts = as_alerts(cluster, id);
    for request in CHANGES.into_iter().chain(["escalate|1"]).chain(READS.map(|(request, _)| request)) {
        alerts.expect(request, "err|BAD_REQUEST|*");
    }
    for (status, body) in post_to_each_endpoint(cluster, id, ticket) {
        assert_eq!(status, 404, "{body}");
    }
    let (status, _, body) = get(web(cluster, id), "/rooms/ops/oncall.ics", &basic(&format!("alerts:{ticket}")));
    assert_eq!(status, 404, "{body}");
}

/// Configures a command that appends the paged account to the file `paged`.
fn add_command_to_config(cluster: &Cluster) {
    let script = cluster.dir().join("page.sh");
    fs::write(&script, "#!/bin/sh\necho \"$1\" >>\"${0%/*}/paged\"\n").expect("written");
    fs::set_permissions(script, fs::Permissions::from_mode(0o700)).expect("our own file");
    let config = fs::read_to_string(cluster.config()).expect("the cluster has a config");
    fs::write(cluster.config(), config + "oncall: { command: ./page.sh, rooms: ['#ops'] }\n").expect("written");
}

fn assert_config_is_refused(released: &Path, cluster: &Cluster) {
    let output = Command::new(released).args(["check-config", "--config"]).arg(cluster.config()).output();
    let output = output.expect("the earlier release runs");
    assert!(output.status.code() == Some(EXIT_CONFIG) && said(&output).contains("oncall"), "{}", said(&output));
}

/// Checks that the refused requests have left nothing behind, and that an incident pages the rotation.
fn assert_pages(cluster: &Cluster) {
    let mut alerts = as_alerts(cluster, 3);
    assert_eq!(alerts.reply_to("oncall|#ops").data, ["rotation||||5m|1h"]);
    for (request, answer) in READS {
        alerts.expect(request, answer);
    }
    alerts.expect("history|#ops", "ok|history|0");
    alerts.expect("set|#ops|rotation|anna,bob", "ok|set|#ops");
    let answer = alerts.insists("@trigger|trigger|#ops||disk|disk 3 is full");
    assert!(matches("@trigger|ok|trigger|*|new|*", &answer), "{answer}");
    let id = answer.split('|').nth(3).expect("the incident's id");
    await_page(&mut alerts, "anna", id);
    alerts.expect(&format!("@escalate|escalate|{id}"), "@escalate|ok|escalate|1");
    await_page(&mut alerts, "bob", id);
    let calls = fs::read_to_string(cluster.dir().join("paged")).expect("the command has run");
    let mut paged = Vec::from_iter(calls.lines());
    // A change of leader may repeat a page.
    paged.dedup();
    assert_eq!(paged, ["anna", "bob"]);
    Person::back(cluster, 1, "bob").0.expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
}

fn await_page(member: &mut Person, account: &str, id: &str) {
    let page = format!("event|#ops|*|paged|{account}|{id}");
    let is_paged = || matches(&page, &member.client().event().expect("the room has another event")).then_some(());
    wait_until(&page, PATIENCE, is_paged).expect("the account is paged");
}
