//! Limits on invitations, and the rules that protect imported rooms.

use std::fs;

use drill::Cluster;
use serde_json::json;

use super::{PASSWORD, create_admin, create_link};
use crate::support::harness::{says, start, together};
use crate::support::person::Person;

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
