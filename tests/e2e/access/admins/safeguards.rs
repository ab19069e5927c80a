//! Limits on invitations, and the upgrade to the rules that protect imported rooms, heirs and links.

use std::fs;

use chat::ImportRecord;
use drill::{Cluster, ClusterOptions, wait_until};
use plainsong_replica::wire::operator::{ImportBatch, OperatorRequest};
use plainsong_server::config::Config;
use plainsong_server::{PeerAccess, operator};
use serde_json::json;

use super::{PASSWORD, create_admin, create_link};
use crate::operation::upgrades::shell_line_of;
use crate::support::harness::{PATIENCE, binary, says, start, together};
use crate::support::person::Person;
use crate::support::scripted::Installed;

#[test]
#[ignore = "slow"]
fn invitations_obey_the_limits() {
    let _turn = together();
    for signup in ["closed", "open"] {
        let cluster = start(1, &format!("accounts: {{ signup: {signup} }}\nlimits: {{ accounts: 2 }}"));
        let (_, token) = create_link(&mut create_admin(&cluster, "ann"), "admin|invite|1d|5|");
        for (name, answer) in [("here", "err|BAD_NAME|*"), ("bob", "ok|create|*"), ("cyd", "err|FORBIDDEN|*")] {
            Person::at(&cluster, 1).expect(&format!("redeem|{token}|{name}|{PASSWORD}"), answer);
        }
    }
}

/// Starts a cluster whose other release, which `install(id, true)` chooses, is the earlier one.
fn founded_with_format_15(replicas: u16) -> Installed {
    let earlier = shell_line_of("paging::oncall::upgrade::a_release_with_format_15");
    let options = ClusterOptions { replicas, ..ClusterOptions::default() };
    let mut installed = Installed::start(binary(), &earlier, &options, |_| ());
    let ids = installed.cluster.ids();
    installed.cluster.kill_all(&ids).expect("they ran");
    for id in ids {
        installed.cluster.empty(id).expect("it had a directory");
        installed.choose(id, true);
        installed.cluster.restart(id).expect("it starts");
    }
    installed.cluster.await_whole().expect("all vote");
    installed
}

/// Sends the records that the import of release 0.5.0 would. Those of this release need format 16.
fn import_room_without_traces(cluster: &Cluster) {
    let steps = ["1|begin|3|0|8192|0", "2|room|#old|", "3|open|#old"];
    let records = steps.map(|step| ImportRecord::parse(&format!("{:016}|{step}", 1)).expect("a record"));
    let request = OperatorRequest::Import(ImportBatch(records.into()));
    let access = PeerAccess::of(&Config::load(&cluster.config()).expect("a config")).expect("the secret is readable");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(operator::ask(&cluster.internal_address(1).to_string(), &access, &request)).expect("an answer");
    assert!(says(cluster, 0, &["room", "list"]).contains("#old"));
}

fn import_archived_channel(cluster: &Cluster) {
    let export = cluster.dir().join("slack");
    fs::create_dir_all(export.join("old")).expect("the directory is ours");
    for (path, content) in [
        ("users.json", json!([{ "id": "U1", "name": "anna" }])),
        ("channels.json", json!([{ "id": "C1", "name": "old", "is_archived": true, "members": [] }])),
        ("old/2016-01-15.json", json!([{ "ts": "1452837352.000001", "user": "U1", "text": "how we fixed it" }])),
    ] {
        fs::write(export.join(path), content.to_string()).expect("the directory is ours");
    }
    says(cluster, 0, &["import", &export.display().to_string(), "--yes"]);
}

#[test]
#[ignore = "slow"]
fn closing_the_only_reader_of_an_archived_channel_keeps_its_history() {
    let _turn = together();
    let cluster = start(1, "");
    import_archived_channel(&cluster);
    let mut bob = Person::new(&cluster, 1, "bob");
    bob.expect("join|#old", "ok|join|#old|1");
    bob.expect("end|#old", "err|FORBIDDEN|*");
    bob.expect("leave|#old", "ok|leave|#old");
    let said = says(&cluster, 0, &["account", "close", "bob", "--erase", "--yes"]);
    assert!(said.contains("erased 0 messages") && said.contains("not erased: the reactions of bob"), "{said}");
    let mut cyd = Person::new(&cluster, 1, "cyd");
    cyd.expect("join|#old", "ok|join|#old|1");
    assert!(cyd.reply_to("history|#old").data.iter().any(|line| line.ends_with("|how we fixed it")));
}

#[test]
#[ignore = "slow"]
fn an_upgrade_enables_the_safeguards_for_earlier_data() {
    let _turn = together();
    let preparations: [fn(&Cluster); 3] = [
        import_room_without_traces,
        |cluster| drop(create_admin(cluster, "ann")),
        |cluster| drop(says(cluster, 0, &["account", "suspend", "bob"])),
    ];
    for prepare in preparations {
        let mut installed = founded_with_format_15(1);
        Person::new(&installed.cluster, 1, "bob").expect("join|#ops", "ok|join|#ops|1");

        // Ordinary use leaves the rollback possible.
        installed.install(1, false);
        let mut cyd = Person::new(&installed.cluster, 1, "cyd");
        for request in ["join|#ops", "leave|#ops", "passwd|another password"] {
            cyd.expect(request, "ok|*");
        }
        installed.install(1, true);

        prepare(&installed.cluster);
        let is_enabled =
            |cluster: &Cluster| says(cluster, 0, &["log", "-i", "1", "--kind", "allow"]).contains("allow|16");
        assert!(!is_enabled(&installed.cluster));
        installed.install(1, false);
        wait_until("format 16 is enabled", PATIENCE, || is_enabled(&installed.cluster).then_some(()))
            .expect("no request is needed");
    }
}

#[test]
#[ignore = "slow"]
fn closing_an_account_waits_for_the_format_that_keeps_its_room() {
    let _turn = together();
    let mut installed = founded_with_format_15(2);
    installed.install(1, false);
    let mut people = ["ann", "bob"].map(|name| Person::new(&installed.cluster, 1, name));
    for person in &mut people {
        person.expect("join|#ops", "ok|join|*");
        person.sends("#ops", "hello");
        person.expect("leave|#ops", "ok|leave|#ops");
    }
    assert!(says(&installed.cluster, 75, &["account", "close", "ann", "--yes"]).contains("#ops"));
    says(&installed.cluster, 0, &["account", "close", "bob", "--yes"]);
    installed.install(2, false);
    says(&installed.cluster, 0, &["account", "close", "ann", "--yes"]);
    assert!(says(&installed.cluster, 0, &["room", "list"]).contains("#ops"));
}
