//! Suspended accounts, the list of accounts, and people who are away.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use drill::wait_until;

use crate::access::accounts::{done, operator};
use crate::support::harness::{PATIENCE, said, says, start, three, together};
use crate::support::person::Person;

#[test]
#[ignore = "slow"]
fn a_suspended_account_is_locked_out_and_keeps_its_data() {
    let _turn = together();
    let cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut bob = Person::at(&cluster, 2);
    bob.expect("1|bob|right", "ok|create|bob");
    let ticket = bob.asks("22").replace("ok|ticket|", "");
    bob.expect("14|#ops", "ok|join|#ops|1");
    ann.sends("bob", "before");
    done(&operator(&cluster, &["suspend", "bob"], ""));
    let last = bob.sees_the_end().pop().unwrap_or_default();
    assert!(last.starts_with("bye|FORBIDDEN|this account is suspended"), "{last}");
    for login in ["2|bob|right".to_owned(), format!("2|bob|{ticket}")] {
        Person::at(&cluster, 3)
            .expect(&login, "err|FORBIDDEN|this account is suspended; ask the operator of this server");
    }
    Person::at(&cluster, 3).expect("2|bob|wrong", "err|WRONG_PASSWORD|*");
    ann.expect("5|bob|are you there?", "err|FORBIDDEN|*");
    let listed = done(&operator(&cluster, &["list"], ""));
    let row = |name: &str| listed.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("{listed}"));
    let bobs: Vec<&str> = row("bob\t").split('\t').collect();
    assert_eq!((bobs[2], bobs[3]), ("suspended", "#ops"), "{listed}");
    assert_eq!(row("ann\t").split('\t').nth(2), Some("active"));
    done(&operator(&cluster, &["resume", "bob"], ""));
    let mut bob = Person::at(&cluster, 3);
    bob.expect(&format!("2|bob|{ticket}"), "ok|login|bob|*");
    bob.expect("5|#ops|here again", "ok|sent|#ops|*");
    // The last login is known soon: with the first list, logins began to be noted.
    let noted = || {
        let listed = done(&operator(&cluster, &["list"], ""));
        listed.lines().any(|line| line.starts_with("bob\t20")).then_some(())
    };
    wait_until("the login is noted", PATIENCE, noted).expect("bob has logged in");
    let refused = operator(&cluster, &["suspend", "eve"], "");
    assert!(refused.status.code() == Some(1) && said(&refused).contains("NO_SUCH_USER"), "{}", said(&refused));
}

/// A program that appends its arguments to this file.
fn program(folder: &Path) -> String {
    let path = folder.join("call");
    fs::write(&path, "#!/bin/sh\necho \"$@\" >> \"$0.log\"\n").expect("written");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("it is ours");
    path.display().to_string()
}

fn calls(folder: &Path) -> Vec<String> {
    fs::read_to_string(folder.join("call.log")).unwrap_or_default().lines().map(str::to_owned).collect()
}

fn await_calls(folder: &Path, expected: &[&str]) {
    wait_until("the program is run", PATIENCE, || (calls(folder).len() >= expected.len()).then_some(()))
        .unwrap_or_else(|error| panic!("{error}: {:?}", calls(folder)));
    assert_eq!(calls(folder), expected);
}

#[test]
#[ignore = "slow"]
fn the_away_command_runs_once_for_each_absence_even_if_the_leader_dies() {
    let _turn = together();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let away = format!("away: {{ command: {}, after_minutes: 0 }}\n", program(folder.path()));
    let mut cluster = start(3, &away);
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut bob = Person::new(&cluster, 2, "bob");
    let (_, first) = ann.sends("bob", "one");
    await_calls(folder.path(), &["bob 1 ann"]);
    // The next leader rightly repeats a command whose end is not in the log. The message after that entry proves that it is committed.
    let is_logged = || says(&cluster, 0, &["log", "-i", "1", "--kind", "notice"]).contains("called|").then_some(());
    wait_until("the end of the command is logged", PATIENCE, is_logged).expect("it has run");
    ann.sends("bob", "two");
    let leader = cluster.await_leader().expect("a leader");
    cluster.kill(leader).expect("it ran");
    let [one, other] = cluster.running()[..] else { panic!("two are left") };
    let (mut ann, _) = Person::back(&cluster, one, "ann");
    ann.sends("bob", "three");
    // Messages to another account come after those to bob, and are heard of.
    let mut cyd = Person::new(&cluster, one, "cyd");
    ann.sends("cyd", "hello");
    await_calls(folder.path(), &["bob 1 ann", "cyd 1 ann"]);
    drop(bob);
    (bob, _) = Person::back(&cluster, other, "bob");
    bob.expect(&format!("19|ann|{first}"), "ok|read|ann|*");
    cyd.sends("bob", "four");
    await_calls(folder.path(), &["bob 1 ann", "cyd 1 ann", "bob 3 ann cyd"]);
}

#[test]
fn a_missing_away_command_is_logged_once_and_blocks_nothing() {
    let _turn = together();
    let cluster = start(1, "away: { command: /none/of/these, after_minutes: 0 }\n");
    let mut ann = Person::new(&cluster, 1, "ann");
    for name in ["bob", "cyd", "eve"] {
        drop(Person::new(&cluster, 1, name));
        ann.sends(name, "hello");
    }
    let log = || fs::read_to_string(cluster.log_file(1)).expect("its log");
    let told = || log().contains("`away.command`: /none/of/these cannot be started: No such file").then_some(());
    wait_until("the log says it", PATIENCE, told).expect("it is missing");
    ann.sends("bob", "still here");
    assert_eq!(log().matches("/none/of/these").count(), 1, "{}", log());
}

#[test]
#[ignore = "slow"]
fn a_room_that_a_program_creates_alerts_its_members_and_belongs_to_the_first_person() {
    let _turn = together();
    let cluster = three();
    for program in ["alerts", "cron"] {
        done(&operator(&cluster, &["create", program, "--ticket", "--join", "#ops"], ""));
    }
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut bob = Person::new(&cluster, 2, "bob");
    ann.expect("14|#ops", "ok|join|#ops|3");
    bob.expect("14|#ops", "ok|join|#ops|4");
    bob.expect("20|#ops|topic|mine", "err|FORBIDDEN|*");
    ann.expect("20|#ops|topic|on call", "ok|set|#ops");
    bob.expect("28|#ops|nothing", "ok|notify|#ops|nothing");
    bob.expect("notify|#ops", "ok|notify|#ops|nothing|all");
    bob.expect("28|#ops|default", "ok|notify|#ops|all");
    bob.expect("notify|#ops", "ok|notify|#ops|all|all");
    bob.expect("notify|#nowhere", "err|NO_SUCH_ROOM|*");
    bob.expect("notify|ann", "err|BAD_REQUEST|*");
}
