//! Invitations and reset links on a cluster with closed sign-up.

use std::fs;
use std::path::Path;

use drill::{Cluster, wait_until};

use super::{PASSWORD, create_admin, create_link, create_ticket, log_in};
use crate::access::accounts::{done, operator};
use crate::support::harness::{PATIENCE, UNHURRIED, says, start, together, with_web_ports};
use crate::support::person::{Person, matches};

const USED: &str = "err|FORBIDDEN|this link has already been used; ask an admin for a new one";

fn closed_config() -> String {
    format!("{UNHURRIED}\nrequest_timeout_ms: 30000\naccounts: {{ signup: closed }}")
}

fn closed_cluster(replicas: u16) -> Cluster {
    start(replicas, &closed_config())
}

/// Asserts that no file under this directory has the secret part of the token.
fn assert_not_stored(directory: &Path, token: &str) {
    let secret = token.trim_start_matches("link-").as_bytes();
    for entry in fs::read_dir(directory).expect("the directory is readable") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            assert_not_stored(&path, token);
        } else if let Ok(bytes) = fs::read(&path) {
            assert!(!bytes.windows(secret.len()).any(|window| window == secret), "{} has the token", path.display());
        }
    }
}

#[test]
#[ignore = "slow"]
fn one_of_three_people_becomes_the_first_admin_and_the_link_is_in_no_log() {
    let _turn = together();
    let mut cluster = with_web_ports(&closed_config());
    let new_token = |cluster: &Cluster| {
        let link = done(&operator(cluster, &["first-admin"], ""));
        link.split_once("/#link=").unwrap_or_else(|| panic!("{link} is no link")).1.to_owned()
    };
    let (replaced, token) = (new_token(&cluster), new_token(&cluster));
    let leader = cluster.await_leader().expect("a leader");
    cluster.kill(leader).expect("it runs");
    cluster.restart(leader).expect("it starts again");
    cluster.await_leader().expect("a leader");
    let mut guests = [1, 2, 3].map(|id| Person::at(&cluster, id));
    assert!(guests[0].insists(&format!("link|{replaced}")).starts_with("ok|link|admin|revoked|"));
    for guest in &mut guests {
        assert!(guest.insists(&format!("link|{token}")).starts_with("ok|link|admin|valid|"));
    }
    for (number, guest) in guests.iter_mut().enumerate() {
        guest.client().send(&format!("redeem|{token}|guest{number}|{PASSWORD}")).expect("it is connected");
    }
    let mut answers = guests.map(|mut guest| guest.answer_within(PATIENCE).expect("an answer"));
    answers.sort();
    assert_eq!(answers[..2], [USED, USED]);
    let name = answers[2].strip_prefix("ok|create|").expect("an account");
    let admins = done(&operator(&cluster, &["list", "--admin"], ""));
    assert!(admins.lines().count() == 1 && admins.starts_with(name), "{admins}");
    assert!(says(&cluster, 1, &["account", "first-admin"]).contains("has an admin already"));
    assert_not_stored(cluster.dir(), &token);
    let log = says(&cluster, 0, &["log", "-i", "1", "--kind", "operator"]);
    assert!(log.lines().filter(|line| line.contains("|first-admin|")).all(|line| line.len() < 100), "{log}");
}

#[test]
#[ignore = "slow"]
fn exactly_one_of_three_people_redeems_the_same_link_at_three_replicas() {
    let _turn = together();
    let cluster = closed_cluster(3);
    let mut ann = create_admin(&cluster, "ann");
    ann.expect("join|#ops", "ok|join|#ops|1");
    for round in 0..3 {
        let (_, token) = create_link(&mut ann, "admin|invite|1d|1|#ops");
        let mut guests = [1, 2, 3].map(|id| Person::at(&cluster, id));
        for guest in &mut guests {
            guest.expect(&format!("link|{token}"), "ok|link|invite|valid|ann|*|#ops");
        }
        for (number, guest) in guests.iter_mut().enumerate() {
            guest.client().send(&format!("redeem|{token}|guest{round}{number}|{PASSWORD}")).expect("it is connected");
        }
        let mut answers = guests.map(|mut guest| guest.answer_within(PATIENCE).expect("an answer"));
        answers.sort();
        assert!(answers[..2] == [USED, USED] && matches("ok|create|*", &answers[2]), "{answers:?}");
        assert_not_stored(cluster.dir(), &token);
    }
    assert_eq!(ann.reply_to("people|guest").data.len(), 3);
    ann.expect("join|#ops", "ok|join|#ops|4");
    for id in cluster.ids() {
        says(&cluster, 0, &["verify", "-i", &id.to_string()]);
    }
}

#[test]
#[ignore = "slow"]
fn a_link_that_cannot_be_used_says_why_and_a_refused_name_does_not_use_it_up() {
    let _turn = together();
    let cluster = closed_cluster(1);
    let mut ann = create_admin(&cluster, "ann");
    let (_, expiring) = create_link(&mut ann, "admin|invite|1s|1");
    let (id, revoked) = create_link(&mut ann, "admin|invite|1d|1");
    let (_, valid) = create_link(&mut ann, "admin|invite|1d|1");
    ann.expect(&format!("admin|revoke|{id}"), "ok|admin|revoke|*");

    let mut guest = Person::at(&cluster, 1);
    let redeem = |token: &str, name: &str| format!("redeem|{token}|{name}|{PASSWORD}");
    guest.expect(&format!("create|bob|{PASSWORD}"), "err|FORBIDDEN|*");
    guest.expect(&redeem(&revoked, "bob"), "err|FORBIDDEN|this link was revoked; ask an admin for a new one");
    guest.expect(
        &redeem(&valid[..30], "bob"),
        "err|FORBIDDEN|this link is not known here; check that it is complete, or ask an admin for a new one",
    );
    guest.expect(&redeem(&valid, "ann"), "err|NAME_TAKEN|*");
    guest.expect(&redeem(&valid, "here"), "err|BAD_NAME|*");
    guest.expect(&redeem(&valid, "bob"), "ok|create|bob");
    guest.expect(&redeem(&valid, "cyd"), USED);
    guest.expect("profile", "err|NOT_LOGGED_IN|*");

    let has_expired = || guest.asks(&format!("link|{expiring}")).contains("|expired|").then_some(());
    wait_until("the link expires", PATIENCE, has_expired).expect("it is valid for a second");
    guest.expect(&redeem(&expiring, "cyd"), "err|FORBIDDEN|this link has expired; ask an admin for a new one");
    ann.expect("admin|links", "ok|admin|links|0");
    for token in [expiring, revoked, valid] {
        assert_not_stored(cluster.dir(), &token);
    }
}

#[test]
#[ignore = "slow"]
fn a_reset_ends_all_logins_and_is_shown_to_the_owner_of_the_account() {
    let _turn = together();
    let cluster = closed_cluster(3);
    let mut ann = create_admin(&cluster, "ann");
    done(&operator(&cluster, &["create", "bob"], PASSWORD));
    let mut before = log_in(&cluster, "bob", PASSWORD);
    let ticket = create_ticket(&mut before);

    let (_, token) = create_link(&mut ann, "admin|reset|bob");
    before.expect("profile", "ok|profile|4");
    let mut bob = Person::at(&cluster, 2);
    bob.expect(&format!("redeem|{token}|ann|taken over"), "err|FORBIDDEN|this link sets the password of bob");
    bob.expect(&format!("redeem|{token}|bob|a new one"), "ok|login|bob|0");
    let profile = bob.reply_to("profile").data;
    assert!(profile.last().is_some_and(|line| matches("reset|ann|*", line)), "{profile:?}");

    let is_logged_out = || before.asks("profile").starts_with("err|NOT_LOGGED_IN|").then_some(());
    wait_until("the earlier login ends", PATIENCE, is_logged_out).expect("the reset is applied");
    for old in [PASSWORD, &ticket] {
        Person::at(&cluster, 3).expect(&format!("login|bob|{old}"), "err|WRONG_PASSWORD|*");
    }
    Person::at(&cluster, 3).expect(&format!("redeem|{token}|bob|again"), USED);
    assert_not_stored(cluster.dir(), &token);
}
