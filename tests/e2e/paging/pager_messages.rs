//! The commands that read a replica's data cope with messages from `@pager`, which is not an account.

use drill::{Cluster, wait_until};

use crate::support::harness::{PATIENCE, says, start, together};
use crate::support::person::Person;

const NOTICE: &str = "bob has left the room";

/// Waits until a search finds this many notices.
#[track_caller]
fn await_notices(cluster: &Cluster, count: usize) {
    let (mut anna, _) = Person::back(cluster, 1, "anna");
    let is_notice =
        |line: &&String| line.starts_with("past|") && line.contains("|@pager|#ops|") && line.contains(NOTICE);
    let found = || (anna.reply_to("find|skipped").data.iter().filter(is_notice).count() == count).then_some(());
    wait_until("the notices are found", PATIENCE, found).expect("they are indexed");
}

#[test]
#[ignore = "slow"]
fn a_notice_is_found_exported_imported_and_restored() {
    let _turn = together();
    let mut cluster = start(1, "");
    let [mut anna, mut bob] = ["anna", "bob"].map(|name| Person::new(&cluster, 1, name));
    // An export must keep this account apart from the sender of the notice.
    Person::new(&cluster, 1, "pager");
    anna.expect("join|#ops", "ok|join|#ops|1");
    bob.expect("join|#ops", "ok|join|#ops|2");
    anna.expect("set|#ops|rotation|bob,anna", "ok|set|#ops");
    assert!(anna.hears().text.contains("bob is now on call"));
    bob.expect("leave|#ops", "ok|leave|#ops");
    let notice = anna.hears().id;
    assert!(anna.insists(&format!("reply|{notice}|I take over")).starts_with("ok|"));
    await_notices(&cluster, 1);
    assert!(!says(&cluster, 0, &["account", "list"]).contains("@pager"));
    assert!(says(&cluster, 0, &["log", "-i", "1", "--kind", "oncall"]).contains("|announce|"));

    let [zip, backup, replayed] =
        ["team.zip", "backup", "replayed"].map(|name| cluster.dir().join(name).display().to_string());
    for words in
        [&["export", "-i", "1", "--room", "#ops"][..], &["replay", "-i", "1", "--into", &replayed, "--mailbox", "#ops"]]
    {
        let said = says(&cluster, 0, words);
        assert!(said.contains("@pager") && said.contains(NOTICE), "{said}");
    }
    says(&cluster, 0, &["export", "-i", "1", "--to", &zip]);
    let other = start(1, "");
    let report = says(&other, 0, &["import", &zip]);
    assert!(report.contains("accounts\t4\nrooms\t1\nmessages\t3\n"), "{report}");
    let accounts = says(&other, 0, &["account", "list"]);
    assert!(accounts.contains("\npager\t-\tactive") && !accounts.contains('@'), "{accounts}");

    says(&cluster, 0, &["backup", "-i", "1", "--to", &backup]);
    assert!(says(&cluster, 0, &["verify", &backup]).contains("it matches the log"));
    cluster.kill(1).expect("it ran");
    cluster.empty(1).expect("it had a directory");
    says(&cluster, 0, &["restore", "--from", &backup, "-i", "1"]);
    says(&cluster, 0, &["recover", "--force", "-i", "1", "--yes"]);
    cluster.restart(1).expect("it starts");
    await_notices(&cluster, 1);

    says(&cluster, 0, &["message", "erase", &notice.to_string()]);
    await_notices(&cluster, 0);
    cluster.terminate(1).expect("it ran");
    assert!(says(&cluster, 0, &["verify", "-i", "1"]).contains("it matches the log"));
}
