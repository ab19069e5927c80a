//! `plainsong import` and `plainsong export` with real processes.
//!
//! Holds: An import stores each message once, however often it is interrupted and repeated.

mod samples;
mod streams;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use chat::Millis;
use drill::{Cluster, wait_until};
use serde_json::{Value, json};

use crate::messaging::web::{basic, get, web};
use crate::released_programs::released_program;
use crate::support::harness::{Killed, PATIENCE, binary, run, said, says, start, three, together, with_web_ports};
use crate::support::person::Person;

/// 2016-01-15T05:55:52Z, in Unix seconds.
const LONG_AGO: u64 = 1_452_837_352;

/// Writes an unpacked Slack export with anna, bob, a bot, the room #ops and a direct chat. Returns its directory.
fn slack_export(cluster: &Cluster, in_ops: &[Value]) -> PathBuf {
    let top = cluster.dir().join("slack");
    let users = json!([
        { "id": "U1", "name": "anna", "profile": { "email": "anna@a.example", "real_name": "Anna O'Brien" } },
        { "id": "U2", "name": "bob" },
        { "id": "U3", "name": "Jira Cloud", "is_bot": true },
    ]);
    let direct = json!([{ "ts": LONG_AGO - 1, "user": "U1", "text": "an old secret" }]);
    for (path, content) in [
        ("users.json", users),
        ("channels.json", json!([{ "id": "C1", "name": "ops", "creator": "U2", "members": ["U1", "U2"] }])),
        ("dms.json", json!([{ "id": "D1", "members": ["U1", "U2"] }])),
        ("ops/2016-01-15.json", json!(in_ops)),
        ("D1/2016-01-15.json", direct),
    ] {
        write(&top.join(path), content.to_string().as_bytes());
    }
    top
}

/// Writes an export with a thread, a reaction and a file.
fn small_export(cluster: &Cluster) -> String {
    let reactions = json!([{ "name": "eyes", "users": ["U2"] }]);
    let files = json!([{ "id": "F1", "name": "df.txt" }]);
    let top = slack_export(
        cluster,
        &[
            json!({ "ts": LONG_AGO, "user": "U3", "text": "<@U2> the disk is full", "reactions": reactions }),
            json!({ "ts": LONG_AGO + 1, "thread_ts": LONG_AGO, "user": "U1", "text": "which disk?", "files": files }),
        ],
    );
    write(&top.join("__uploads/F1/df.txt"), &b"100% ".repeat(40_000));
    text_of(&top)
}

fn write(path: &Path, bytes: &[u8]) {
    fs::create_dir_all(path.parent().expect("it is in a directory")).expect("created");
    fs::write(path, bytes).expect("written");
}

fn text_of(path: &Path) -> String {
    path.to_str().expect("a path").to_owned()
}

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
fn printed(cluster: &Cluster, words: &[&str]) -> String {
    let output = run(cluster, words);
    assert!(output.status.success(), "{words:?}: {}", said(&output));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Returns the password of an account from a passwords file.
fn password_in(file: &str, name: &str) -> String {
    let text = fs::read_to_string(file).expect("the file exists");
    let line = text.lines().find(|line| line.starts_with(&format!("{name}\t"))).expect("the account is listed");
    line.rsplit('\t').next().expect("a password").to_owned()
}

fn log_in(cluster: &Cluster, id: u16, file: &str, name: &str) -> Person {
    let mut person = Person::at(cluster, id);
    assert_eq!(person.insists(&format!("2|{name}|{}", password_in(file, name))), format!("ok|login|{name}|0"));
    person
}

/// Returns the texts of the `past` lines in the answer to a request.
fn texts(person: &mut Person, request: &str) -> Vec<String> {
    let lines = person.reply_to(request).data;
    lines.iter().filter_map(|line| line.strip_prefix("past|")?.splitn(5, '|').nth(4).map(str::to_owned)).collect()
}

/// Returns all lines of a chat's history, including the `event` lines before its first message.
fn history_lines(person: &mut Person, chat: &str) -> Vec<String> {
    let messages = person.reply_to(&format!("history|{chat}||1000")).data;
    [person.client().events_so_far(), messages].concat()
}

/// Returns a room's Markdown with each id replaced by the message's position.
fn markdown(cluster: &Cluster, id: u16, room: &str) -> String {
    let mut text = printed(cluster, &["export", "-i", &id.to_string(), "--room", room]);
    let ids: Vec<String> =
        text.split("** (").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0.to_owned())).collect();
    for (at, id) in ids.iter().enumerate() {
        text = text
            .replace(&format!("({id})"), &format!("(#{at})"))
            .replace(&format!(" to {id})"), &format!(" to #{at})"));
    }
    text
}

#[test]
#[ignore = "slow"]
fn a_team_is_imported_without_notifications_and_exported_again() {
    let _turn = together();
    let cluster = with_web_ports("");
    let export = small_export(&cluster);
    let passwords = text_of(&cluster.dir().join("passwords.tsv"));
    let mut bystander = Person::new(&cluster, 2, "carol");
    bystander.expect("14|#new", "ok|join|*");
    bystander.sends("#new", "a new disk");

    let report = "renamed\tJira Cloud\tjira-cloud\naccounts\t3\nrooms\t1\nmessages\t3\nfiles\t1\n";
    assert_eq!(printed(&cluster, &["import", &export, "--passwords", &passwords, "--dry-run"]), report);
    assert!(!Path::new(&passwords).exists() && !says(&cluster, 0, &["log", "-i", "1"]).contains("import"));
    for _ in 0..2 {
        assert_eq!(printed(&cluster, &["import", &export, "--passwords", &passwords]), report);
    }
    bystander.has_heard_nothing();
    assert_eq!(fs::metadata(&passwords).expect("it exists").mode() & 0o777, 0o600);
    assert!(fs::read_to_string(&passwords).expect("readable").starts_with("anna\tanna@a.example\t"));
    assert!(!says(&cluster, 0, &["log", "-i", "1"]).contains("$argon2"));

    let mut bob = log_in(&cluster, 3, &passwords, "bob");
    let chats = bob.reply_to("chats").data;
    assert!(
        chats.len() == 2 && chats.iter().all(|chat| chat.ends_with("|0|") && chat.contains("|2016-01-15T")),
        "{chats:?}"
    );
    let history = history_lines(&mut bob, "#ops");
    assert!(!history.iter().any(|line| line.contains("|mentioned|")), "{history:?}");
    let with_file = history.last().and_then(|line| line.split('|').nth(1)).expect("a message");
    for id in cluster.ids() {
        let login = basic(&format!("bob:{}", password_in(&passwords, "bob")));
        let (status, _, body) = get(web(&cluster, id), &format!("/files/{with_file}"), &login);
        assert_eq!((status, body.len()), (200, 200_000));
        says(&cluster, 0, &["verify", "-i", &id.to_string()]);
    }
    bob.expect("14|#new", "ok|join|*");
    assert_eq!(texts(&mut bob, "find|disk before:2020-01-01"), ["@bob the disk is full", "which disk?"]);
    assert_eq!(texts(&mut bob, "find|disk after:2020-01-01"), ["a new disk"]);
    Person::at(&cluster, 1).expect("2|jira-cloud", "err|*");

    let expected = "# #ops\n\n## 2016-01-15\n\n- 05:55:52 **jira-cloud** (#0): @bob the disk is full\n  (👀 bob)\n\
        - 05:55:53 **anna** (#1): which disk?\n  (reply to #0)\n  (file: df.txt)\n";
    assert_eq!(markdown(&cluster, 2, "#ops"), expected);
    let zip = text_of(&cluster.dir().join("team.zip"));
    assert!(
        printed(&cluster, &["export", "-i", "2", "--to", &zip])
            .ends_with("accounts: 4, rooms: 2, messages: 4, files: 1\n")
    );
    assert_eq!(fs::metadata(&zip).expect("it exists").mode() & 0o777, 0o600);
    says(&cluster, 1, &["export", "-i", "2", "--to", &zip]);
    let other = start(1, "");
    assert_eq!(printed(&other, &["import", &zip]), "accounts\t4\nrooms\t2\nmessages\t4\nfiles\t1\n");
    assert_eq!(markdown(&other, 1, "#ops"), expected);
    Person::at(&other, 1).expect("2|anna", "err|*");
    let imported = Person::new(&other, 1, "dan").reply_to("whois|anna").data;
    assert_eq!(imported, ["person|anna|member|active|-|Anna O'Brien"]);
}

#[test]
fn taken_names_refuse_the_import_until_they_are_renamed_or_merged() {
    let _turn = together();
    let cluster = start(1, "");
    let export = small_export(&cluster);
    let mut anna = Person::new(&cluster, 1, "anna");
    let mut bob = Person::new(&cluster, 1, "bob");
    bob.expect("14|#ops", "ok|join|*");
    assert!(!says(&cluster, 1, &["import", &export]).contains("the room #ops"), "an empty room is filled");
    bob.sends("#ops", "in use");
    anna.sends("bob", "still unread");
    bob.hears();
    let refusal = says(&cluster, 1, &["import", &export]);
    assert!(refusal.contains("the account anna: it has no password"), "{refusal}");
    anna.expect("passwd|correct horse", "ok|passwd|anna");
    assert!(says(&cluster, 1, &["import", &export]).contains("or --merge-accounts"));
    assert!(says(&cluster, 1, &["import", &export, "--merge-accounts"]).contains("--merge 'bob'"));
    assert!(
        says(&cluster, 1, &["import", &export, "--merge-accounts", "--dry-run"])
            .contains("--rename '#ops=#ops-imported'")
    );
    let foreign = text_of(&cluster.dir().join("notes.txt"));
    fs::write(&foreign, "mine").expect("written");
    let accepted = ["import", &export, "--merge-accounts", "--merge", "bob", "--rename", "#ops=#old"];
    says(&cluster, 1, &[&accepted[..], &["--passwords", &foreign]].concat());
    assert!(!says(&cluster, 0, &["log", "-i", "1"]).contains("import"));

    assert!(printed(&cluster, &[&accepted[..], &["--dry-run"]].concat()).contains("merged\tanna\nmerged\tbob\n"));
    assert!(printed(&cluster, &accepted).contains("renamed\t#ops\t#old\n"));
    let unread =
        |chat: &String| chat.split('|').nth(1).zip(chat.split('|').nth(5)).map(|(name, n)| format!("{name}={n}"));
    let (mut again, _) = Person::back(&cluster, 1, "bob");
    assert_eq!(
        again.reply_to("chats").data.iter().filter_map(unread).collect::<Vec<_>>(),
        ["#old=0", "anna=1", "#ops=0"]
    );
    assert_eq!(texts(&mut again, "history|anna|>2020-01-01"), ["still unread"]);
    assert_eq!(texts(&mut again, "history|anna|2020-01-01"), ["an old secret"]);
    // A connection from before the import gets the new room's messages.
    again.sends("#old", "hello again");
    let heard = (0..9).map(|_| anna.client().line().expect("a line")).find(|line| line.starts_with("msg|"));
    assert!(heard.is_some_and(|line| line.ends_with("|hello again")));
}

#[test]
#[ignore = "slow"]
fn bad_input_and_limits_refuse_the_import_with_their_exit_codes() {
    let _turn = together();
    let mut cluster = start(1, "limits: { file_bytes: 200000, files_total: 200000 }");
    let export = small_export(&cluster);
    assert!(says(&cluster, 1, &["import", &export]).contains("limits.files_total"));
    says(&cluster, 66, &["import", &format!("{export}/nothing")]);
    assert!(says(&cluster, 65, &["import", &format!("{export}/users.json")]).contains("neither a Slack export"));
    write(&Path::new(&export).join("ops/2016-01-15.json"), b"[\n{]");
    assert!(says(&cluster, 65, &["import", &export]).contains("ops/2016-01-15.json, line 2"));
    for directory in ["ops", "D1"] {
        fs::remove_dir_all(Path::new(&export).join(directory)).expect("removed");
    }
    assert!(says(&cluster, 1, &["import", &export]).contains("no messages"));
    assert!(!says(&cluster, 0, &["log", "-i", "1"]).contains("import"));
    says(&cluster, 1, &["export", "-i", "1", "--room", "#none"]);
    says(&cluster, 74, &["export", "-i", "1", "--to", &format!("{export}/none/a.zip")]);
    cluster.kill(1).expect("it ran");
    says(&cluster, 69, &["import", &export]);
}

#[test]
fn a_killed_replica_exports_what_only_its_log_has() {
    let _turn = together();
    let mut cluster = start(1, "");
    let mut anna = Person::new(&cluster, 1, "anna");
    anna.expect("14|#ops", "ok|join|*");
    anna.sends("#ops", "the last words");
    cluster.kill(1).expect("it ran");
    assert!(markdown(&cluster, 1, "#ops").ends_with("the last words\n"));
}

#[test]
#[ignore = "slow"]
fn killing_the_command_and_the_leader_duplicates_nothing() {
    const MESSAGES: u64 = 12_000;
    let _turn = together();
    let mut cluster = three();
    let message = |n: u64| {
        let files = if n % 1_000 == 500 { json!([{ "id": n, "name": "f" }]) } else { json!([]) };
        json!({ "ts": LONG_AGO + n, "thread_ts": LONG_AGO, "user": "U1", "text": format!("text {n}"), "files": files })
    };
    let top = slack_export(&cluster, &(0..MESSAGES).map(message).collect::<Vec<_>>());
    for n in (500..MESSAGES).step_by(1_000) {
        write(&top.join(format!("__uploads/{n}/f")), format!("file {n}").as_bytes());
    }
    let passwords = text_of(&cluster.dir().join("passwords.tsv"));
    let words = ["import", &text_of(&top), "--passwords", &passwords];
    let spawn = |cluster: &Cluster| {
        let mut command = Command::new(binary());
        command.args(words).arg("--config").arg(cluster.config()).stdout(Stdio::null());
        Killed(command.spawn().expect("the binary runs"))
    };
    let await_entry = |cluster: &Cluster, index: u64| {
        let has_it = |id: &u16| {
            cluster.status(*id).is_ok_and(|status| status.replicas.iter().any(|replica| replica.applied >= index))
        };
        wait_until("the import gets on", PATIENCE, || cluster.running().into_iter().find(has_it)).expect("in time");
    };

    let mut first_passwords = None;
    for index in [4, 1_400, 3_000] {
        let _killed = spawn(&cluster);
        await_entry(&cluster, index);
        first_passwords.get_or_insert_with(|| fs::read_to_string(&passwords).expect("it precedes the first record"));
    }
    let mut survivor = spawn(&cluster);
    for index in [5_000, 8_000] {
        await_entry(&cluster, index);
        let leader = cluster.await_leader().expect("a leader");
        cluster.kill(leader).expect("it ran");
        cluster.restart(leader).expect("it starts");
    }
    assert_eq!(survivor.code(), Some(0));
    says(&cluster, 0, &words);

    assert_eq!(fs::read_to_string(&passwords).ok(), first_passwords);
    log_in(&cluster, 1, &passwords, "anna");
    cluster.await_whole().expect("all are up");
    for id in cluster.ids() {
        let text = printed(&cluster, &["export", "-i", &id.to_string(), "--room", "#ops"]);
        let items: Vec<&str> = text.split("\n- ").skip(1).collect();
        assert_eq!(items.len() as u64, MESSAGES);
        let first = items[0].split(['(', ')']).nth(1).expect("an id");
        for (item, n) in items.iter().zip(0..).skip(1) {
            let clock = Millis((LONG_AGO + n) * 1_000).to_string();
            assert!(
                item.starts_with(&clock[11..19]) && item.contains(&format!(": text {n}\n  (reply to {first})")),
                "{item}"
            );
        }
        let zip = text_of(&cluster.dir().join(format!("{id}.zip")));
        assert!(printed(&cluster, &["export", "-i", &id.to_string(), "--to", &zip]).ends_with("files: 12\n"));
        says(&cluster, 0, &["verify", "-i", &id.to_string()]);
    }
}

#[test]
#[ignore = "slow"]
fn a_later_export_adds_only_its_new_messages() {
    const MESSAGES: u64 = 400;
    let _turn = together();
    let cluster = three();
    let message =
        |n: u64| json!({ "ts": LONG_AGO + n, "thread_ts": LONG_AGO, "user": "U1", "text": format!("text {n}") });
    let export = |count| text_of(&slack_export(&cluster, &(0..count).map(message).collect::<Vec<_>>()));
    let passwords = text_of(&cluster.dir().join("passwords.tsv"));
    printed(&cluster, &["import", &export(MESSAGES), "--passwords", &passwords]);
    let mut bob = log_in(&cluster, 2, &passwords, "bob");
    let last = bob.reply_to("history|#ops||1").data.remove(0);
    printed(&cluster, &["message", "erase", last.split('|').nth(1).expect("an id"), "--yes"]);
    bob.sends("#ops", "during the trial");

    let later = export(MESSAGES + 2);
    let report = "left-out\talready-imported\t401\naccounts\t0\nrooms\t0\nmessages\t2\nfiles\t0\n";
    assert!(printed(&cluster, &["import", &later]).ends_with(report));
    assert!(says(&cluster, 0, &["import", &later]).contains("nothing is added"));
    let mut bob = log_in(&cluster, 3, &passwords, "bob");
    assert_eq!(texts(&mut bob, "history|anna"), ["an old secret"]);
    assert_eq!(texts(&mut bob, "history|#ops||4"), ["text 398", "during the trial", "text 400", "text 401"]);
    assert_eq!(texts(&mut bob, "history|#ops|>2020-01-01"), ["during the trial"]);
    assert!(markdown(&cluster, 1, "#ops").trim_end().ends_with("(reply to #0)"));
    says(&cluster, 0, &["verify", "-i", "1"]);
}

#[test]
fn periods_keep_their_threads_and_an_older_one_needs_consent() {
    let _turn = together();
    let cluster = start(1, "");
    let root = json!({ "ts": LONG_AGO + 10, "user": "U1", "text": "when?" });
    let reply = json!({ "ts": LONG_AGO + 20, "thread_ts": LONG_AGO + 10, "user": "U2", "text": "on Friday" });
    let oldest = json!({ "ts": LONG_AGO, "user": "U1", "text": "hello" });
    let export =
        |messages: &[&Value]| text_of(&slack_export(&cluster, &messages.iter().copied().cloned().collect::<Vec<_>>()));
    assert!(says(&cluster, 0, &["import", &export(&[&reply]), "--dry-run"]).contains("must be imported first"));
    printed(&cluster, &["import", &export(&[&root])]);
    assert!(!says(&cluster, 0, &["import", &export(&[&reply])]).contains("warning"));
    let in_order = markdown(&cluster, 1, "#ops");
    assert!(in_order.ends_with("on Friday\n  (reply to #0)\n"), "{in_order}");

    let all = export(&[&oldest, &root, &reply]);
    let passwords = text_of(&cluster.dir().join("passwords.tsv"));
    assert!(says(&cluster, 1, &["import", &all, "--dry-run"]).contains("out-of-order\t#ops\t1\n"));
    let refusal = says(&cluster, 1, &["import", &all, "--passwords", &passwords]);
    assert!(
        refusal.contains("#ops: 1, the first from 2016-01-15T05:55:52") && refusal.contains("--allow-out-of-order")
    );
    assert!(markdown(&cluster, 1, "#ops") == in_order && !Path::new(&passwords).exists());
    assert!(printed(&cluster, &["import", &all, "--allow-out-of-order"]).contains("out-of-order\t#ops\t1\n"));
    assert!(markdown(&cluster, 1, "#ops").ends_with("hello\n"));
    assert!(says(&cluster, 0, &["import", &all]).contains("nothing is added"));
}

#[test]
#[ignore = "nightly: it builds release 0.9.0"]
fn an_export_that_release_0_9_0_has_imported_doubles_nothing_and_can_add_what_it_skipped() {
    let _turn = together();
    let cluster = start(1, "");
    let hidden = json!([{ "id": "F1", "mode": "hidden_by_limit" }]);
    let export = text_of(&slack_export(
        &cluster,
        &[
            json!({ "ts": LONG_AGO, "user": "U1", "text": "", "files": hidden }),
            json!({ "ts": LONG_AGO + 1, "thread_ts": LONG_AGO, "user": "U2", "text": "see <http://a.py|a.py>", "files": hidden }),
        ],
    ));
    let mut earlier = Command::new(released_program("0.9.0"));
    let earlier = earlier.args(["import", &export, "--config"]).arg(cluster.config()).output().expect("it runs");
    assert!(said(&earlier).contains("left-out\tempty-message\t1\n"), "{}", said(&earlier));

    let again = says(&cluster, 0, &["import", &export]);
    for part in ["already-imported\t2\n", "skipped-before\t1\n", "messages\t0\n", "--allow-out-of-order"] {
        assert!(again.contains(part), "{again}");
    }
    for added in [1, 0] {
        let report = printed(&cluster, &["import", &export, "--allow-out-of-order"]);
        assert!(report.contains(&format!("messages\t{added}\n")), "{report}");
    }
    let mut visitor = Person::new(&cluster, 1, "visitor");
    visitor.expect("join|#ops", "ok|join|*");
    assert_eq!(texts(&mut visitor, "history|#ops"), ["see http://a.py", "[file: hidden by Slack's free plan]"]);
}
