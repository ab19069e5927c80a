//! What a restore does to links, and what the manual's check shows of the changes that it undoes.

use std::fs;

use super::{PASSWORD, create_admin, create_link, log_in};
use crate::support::harness::{says, start, together};
use crate::support::person::Person;

/// Returns the options of the manual's `plainsong log` command that select the kinds of entries.
fn kinds_in_the_manual() -> Vec<String> {
    let pages = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/hosting")).expect("the manual exists");
    let text: String = pages.flatten().filter_map(|page| fs::read_to_string(page.path()).ok()).collect();
    let text = text.replace("\\\n", "");
    let options = text.lines().find_map(|line| line.strip_prefix("plainsong log OLD/1 --since TIME "));
    options.expect("the manual has the check").split_whitespace().map(str::to_owned).collect()
}

#[test]
#[ignore = "slow"]
fn no_link_works_after_a_recovery() {
    let _turn = together();
    for mode in ["quorum", "primary-backup"] {
        let mut cluster = start(2, &format!("replication: {mode}"));
        let mut ann = create_admin(&cluster, "ann");
        drop(Person::new(&cluster, 1, "bob"));
        let (_, reset) = create_link(&mut ann, "admin|reset|bob");
        let (id, invitation) = create_link(&mut ann, "admin|invite|1d|1|");
        let backup = cluster.dir().join("monday").display().to_string();
        says(&cluster, 0, &["backup", "-i", "1", "--to", &backup]);
        Person::at(&cluster, 1).expect(&format!("redeem|{reset}|bob|{PASSWORD}"), "ok|login|*");
        ann.expect(&format!("admin|revoke|{id}"), "ok|admin|*");
        ann.expect("admin|suspend|bob", "ok|admin|*");
        cluster.kill_all(&[1, 2]).expect("they ran");

        let kinds = kinds_in_the_manual();
        let check: Vec<&str> = ["log", "-i", "1"].into_iter().chain(kinds.iter().map(String::as_str)).collect();
        let changes = says(&cluster, 0, &check);
        assert!(["|50|", "|48|revoke|", "|48|suspend|bob"].iter().all(|entry| changes.contains(entry)), "{changes}");

        for id in [1, 2] {
            cluster.empty(id).expect("it had a directory");
        }
        says(&cluster, 0, &["restore", "--from", &backup, "-i", "1"]);
        let said = says(&cluster, 0, &["recover", "--force", "-i", "1", "--lost", "2", "--yes"]);
        assert!(said.contains("links will be revoked"), "{said}");
        for id in [1, 2] {
            cluster.restart(id).expect("it starts");
        }
        cluster.await_whole().expect("both vote");
        for (token, name) in [(reset, "bob"), (invitation, "eve")] {
            let answer = Person::at(&cluster, 2).insists(&format!("redeem|{token}|{name}|{PASSWORD}"));
            assert!(answer.starts_with("err|FORBIDDEN|") && answer.contains("revoked"), "{mode}: {answer}");
        }
        let (_, fresh) = create_link(&mut log_in(&cluster, "ann", PASSWORD), "admin|invite|1d|1|");
        Person::at(&cluster, 2).expect(&format!("redeem|{fresh}|zoe|{PASSWORD}"), "ok|create|*");
        says(&cluster, 0, &["verify", "-i", "1"]);
    }
}
