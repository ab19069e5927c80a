//! Exports of states in memory, and what an import makes of them.

mod markdown;
mod mattermost;

use std::fs::File;

use chat::{Command, Feature, FileHash, ImportSettings, Millis, Name, Outcome, Quota};
use plainsong_testkit::MapStorage;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

use super::writer::write_zip_of;
use super::*;
use crate::import::tests::{Described, SETTINGS, apply, describe, plan};

const CONTENT: &[u8] = b"the bytes of every file";
/// The time at which each [`Chat`] begins.
const START: Millis = Millis(1_795_254_605_000);
const ACCOUNTS: [&str; 5] = ["ann", "j-rgen", "jürgen", "system", "o'b"];
const ROOMS: [&str; 4] = ["#ops", "#v1.2", "#v1-2", "#日本"];

/// A state that commands are applied to, as they are printed in the log.
struct Chat {
    state: MapStorage,
    index: u64,
    time: u64,
    /// The id and the recipient of each message.
    messages: Vec<(u64, String)>,
}

impl Chat {
    /// Creates [`ACCOUNTS`], with the ids 1 to 5.
    fn new() -> Self {
        let mut chat = Self { state: MapStorage::new(), index: 0, time: START.0, messages: Vec::new() };
        chat.state.set_format(Feature::ImportTraces.format());
        for name in ACCOUNTS {
            chat.apply(&format!("|1|{name}"));
        }
        chat
    }

    /// Creates the room 6 with the resolved incident 9, whose responder is then deleted. Also returns the incident's events in words.
    fn with_incident() -> (Self, [String; 4]) {
        let mut chat = Self::new();
        for (who, request) in
            [(0, "14|#ops"), (1, "14|#ops"), (0, "20|#ops|rotation|j-rgen"), (0, "35|#ops||k||disk full")]
        {
            chat.by(who, request);
        }
        chat.apply("|page-result|6|2|exited:1|listed|online|2|9:9");
        for request in ["36|9", "38|9", "4"] {
            chat.by(1, request);
        }
        let events = [
            format!("triggered by ann at {START}"),
            format!("could not page j-rgen at {START}: the command exited with status 1"),
            format!("acknowledged by j-rgen at {START}"),
            format!("resolved by j-rgen at {START}"),
        ];
        (chat, events)
    }

    fn apply(&mut self, line: &str) {
        let command = Command::parse(line).unwrap_or_else(|| panic!("{line}"));
        self.index += 1;
        let time = Millis(self.time);
        let Ok(outcome) = chat::apply(&mut self.state, self.index, time, true, &Quota::NONE, &command, &mut Vec::new());
        if let (Outcome::Sent { id, .. }, Command::Send { to, .. }) = (outcome, command) {
            self.messages.push((id.0, to.to_string()));
        }
    }

    fn by(&mut self, account: usize, request: &str) {
        self.apply(&format!("{}#{}|{request}", ACCOUNTS[account], account + 1));
    }

    fn export(&self, selection: &Selection) -> NamedTempFile {
        self.export_with_summary(selection).0
    }

    fn export_with_summary(&self, selection: &Selection) -> (NamedTempFile, ExportSummary) {
        let zip = NamedTempFile::new().expect("a temporary file");
        let attached = NamedTempFile::new().expect("a temporary file");
        std::fs::write(&attached, CONTENT).expect("written");
        let mut open = |_| Ok(Some(attached.reopen()?));
        let summary = write_zip_of(&self.state, selection, Millis(9), &mut open, zip.as_file(), &mut |_, _| {});
        (zip, summary.expect("written"))
    }

    fn after_round_trip(&self, selection: &Selection) -> Described {
        let settings = ImportSettings { text_bytes: 1 << 20, ..SETTINGS };
        describe(&apply(&plan(self.export(selection).path(), settings, &[]).expect("the export is readable")))
    }
}

fn file_field(name: &str) -> String {
    format!("%{} {} application/octet-stream {name}", FileHash(Sha256::digest(CONTENT).into()), CONTENT.len())
}

fn lines_of(zip: &NamedTempFile) -> Vec<Value> {
    let mut archive = zip::ZipArchive::new(File::open(zip.path()).expect("it exists")).expect("a ZIP");
    let text = std::io::read_to_string(archive.by_name("import.jsonl").expect("it has the lines")).expect("UTF-8");
    assert!(text.starts_with("{\"type\":\"version\",\"version\":1}\n"));
    text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// Carries out one random request, which the rules may refuse.
fn act(chat: &mut Chat, (kind, who, pick, text, word): (u8, usize, Index, String, &str)) {
    let room = pick.get(&ROOMS);
    let other = pick.get(&ACCOUNTS);
    let (id, to) = if chat.messages.is_empty() { (1, (*room).to_owned()) } else { pick.get(&chat.messages).clone() };
    match kind {
        0..3 => chat.by(who, &format!("14|{room}")),
        3..6 => chat.by(who, &format!("5|{room}|{text}")),
        6 => chat.by(who, &format!("5|{other}|{text}")),
        7..10 => chat.by(who, &format!("26|{to}|{id}|{text}")),
        10 => chat.by(who, &format!("{}|5|{room}|{text}", file_field(word))),
        11 => chat.by(who, &format!("23|{id}|{}", text.repeat(200))),
        12..14 => chat.by(who, &format!("24|{id}|{word}")),
        14 => chat.by(who, &format!("32|{id}")),
        15 => chat.by(who, &format!("20|{room}|topic|{text}")),
        16 => chat.by(who, &format!("20|{room}|access|closed")),
        17 => chat.by(who, &format!("20|{room}|owner|{other}")),
        18 => chat.by(who, &format!("15|{room}")),
        19 if pick.index(4) == 0 => chat.apply(&format!("operator|@k{}|suspend|{}", chat.index, ACCOUNTS[who])),
        _ => chat.time += 1,
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn an_import_of_an_export_gives_the_same_chat(actions in vec((
        0..22_u8,
        0..ACCOUNTS.len(),
        any::<Index>(),
        "[a-c <&|@\\\\\"\t😀\u{2028}\u{2029}]{1,8}",
        select(&["👍", "👍🏽", "❤", "tada", "ack", "._a\\b", "e\u{301}"][..]),
    ), 0..150)) {
        let mut chat = Chat::new();
        for action in actions {
            act(&mut chat, action);
        }
        prop_assert_eq!(chat.after_round_trip(&Selection::Everything), describe(&chat.state));
        for line in lines_of(&chat.export(&Selection::Everything)) {
            for name in [&line["user"]["username"], &line["channel"]["name"]].into_iter().filter_map(Value::as_str) {
                prop_assert!(name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-')), "{}", name);
            }
        }
    }
}

#[test]
fn an_integration_comes_back_suspended() {
    let mut chat = Chat::new();
    chat.by(0, "14|#alerts");
    let (op, fingerprint) = (chat::requests::numbers::INTEGRATION, chat::PasswordFingerprint::of(None));
    chat.by(0, &format!("{op}|#alerts|create|post|ci|{fingerprint}|{:064}", 0));
    let accounts = chat.after_round_trip(&Selection::Everything).accounts;
    assert!(accounts.contains(&"ci!".to_owned()), "{accounts:?}");
}

#[test]
fn a_deleted_author_is_suspended_and_leaves_its_name_to_the_successor() {
    let mut chat = Chat::new();
    chat.by(0, "5|system|old");
    chat.by(0, "4");
    chat.apply("|1|ann");
    let imported = chat.after_round_trip(&Selection::Everything);
    assert_eq!(imported.accounts[..2], ["ann", "ann-2!"]);
    assert_eq!(imported.messages, [format!("{} ann-2>system: old", chat.time)]);
}

#[test]
#[ignore = "slow"]
fn a_huge_and_repetitive_thread_can_be_imported_again() {
    let mut chat = Chat::new();
    chat.by(0, "5|ann|first");
    let reply = format!("26|ann|6|{}", "a".repeat(1_000_000));
    for _ in 0..68 {
        chat.by(0, &reply);
    }
    let plan =
        plan(chat.export(&Selection::Everything).path(), ImportSettings { text_bytes: 1 << 20, ..SETTINGS }, &[]);
    assert_eq!(plan.expect("the export is readable").report.messages, 69);
}

#[test]
fn the_export_of_an_account_has_only_what_it_wrote() {
    let mut chat = Chat::new();
    for (who, request) in [(0, "14|#ops"), (1, "14|#ops"), (1, "14|#secret"), (1, "5|#ops|theirs"), (1, "5|ann|to her")]
    {
        chat.by(who, request);
    }
    chat.by(0, &format!("{}|26|#ops|9|hers", file_field("a.txt")));
    chat.by(1, "24|11|👍");
    chat.by(0, "5|system|private");
    let imported = chat.after_round_trip(&Selection::Account(Name::from_stored("ann")));
    assert_eq!(
        (imported.accounts, imported.rooms),
        (vec!["ann".into(), "system".into()], vec!["#ops open [ann]".into()])
    );
    let time = chat.time;
    assert_eq!(imported.messages, [format!("{time} ann>#ops: hers <a.txt 23>"), format!("{time} ann>system: private")]);
}

#[test]
fn an_export_has_the_pictures_and_statuses_of_the_selected_accounts_that_exist() {
    let mut chat = Chat::new();
    chat.state.set_format(Feature::Pictures.format());
    for (who, name) in ACCOUNTS[..2].iter().enumerate() {
        chat.by(who, &format!("43|picture|{name}|/9j/"));
        chat.by(who, "43|status|1s|out");
        chat.by(who, "5|ann|hi");
    }
    let fields_of = |chat: &Chat, selection, name| {
        let lines = lines_of(&chat.export(&selection));
        let user = &lines.iter().find(|line| line["user"]["username"] == name).expect("it is there")["user"];
        [&user["profile_image"], &user["custom_status"]["text"], &user["custom_status"]["expires_at"]].map(Value::clone)
    };
    let own = || Selection::Account(Name::from_stored("j-rgen"));
    let end = Millis(START.0 + 1_000).to_string();
    assert_eq!(fields_of(&chat, own(), "j-rgen"), ["pictures/2.jpeg", "out", &end]);
    assert!(fields_of(&chat, own(), "ann").iter().all(Value::is_null));
    assert_eq!(chat.after_round_trip(&Selection::Everything).messages.len(), 2);
    chat.by(1, "4");
    assert!(fields_of(&chat, Selection::Everything, "j-rgen").iter().all(Value::is_null));
}

#[test]
fn a_picture_that_was_stored_with_a_preview_is_exported_without_it() {
    let mut chat = Chat::new();
    chat.state.set_format(Feature::Pictures.format());
    let picture = chat::Picture::new(b"\xff\xd8\xff\xef\0\x17Plainsong preview\0old\xff\xda face").expect("a picture");
    chat.by(0, &format!("43|picture|ann|{picture}"));
    let mut archive = zip::ZipArchive::new(chat.export(&Selection::Everything)).expect("a ZIP");
    let mut exported = Vec::new();
    std::io::copy(&mut archive.by_name("data/pictures/1.jpeg").expect("it is there"), &mut exported).expect("it reads");
    assert_eq!(exported, b"\xff\xd8\xff\xda face");
}

#[test]
fn a_bot_is_still_one_after_an_export_and_an_import() {
    let mut chat = Chat::new();
    let steps = ["begin-traced|3|0|8192|0", "account|jira|suspended|new|$hash", "identify|jira|5||bot"];
    for (number, step) in (1..).zip(steps) {
        chat.apply(&format!("operator|import|{:016x}|{number}|{step}", 1));
    }
    let plan = plan(chat.export(&Selection::Everything).path(), SETTINGS, &[]).expect("the export is readable");
    let bots = plan.records_after(0).filter_map(|record| match record.expect("a record").step {
        chat::ImportStep::Identify { name, is_bot: true, .. } => Some(name.to_string()),
        _ => None,
    });
    assert_eq!(bots.collect::<Vec<_>>(), ["jira"]);
}

#[test]
fn an_export_has_the_stars_and_saved_messages_of_its_accounts_and_the_messages_of_the_pager() {
    let mut chat = Chat::new();
    chat.state.set_format(Feature::Later.format());
    for (who, request) in
        [(0, "14|#ops"), (0, "5|#ops|x"), (1, "5|ann|y"), (0, "76|#ops"), (0, "77|7|1"), (0, "77|8|1s")]
    {
        chat.by(who, request);
    }
    chat.apply("|tell|1");
    let own_fields_of_ann = |selection| {
        let lines = lines_of(&chat.export(&selection));
        lines.iter().find(|line| line["user"]["username"] == "ann").expect("ann is there")["user"]["plainsong"].clone()
    };
    let later = serde_json::json!([
        { "id": 7, "chat": "#ops", "remind_at": null },
        { "id": 8, "chat": "j-rgen", "remind_at": START.0 + 1_000 },
    ]);
    let account = |name| Selection::Account(Name::from_stored(name));
    assert_eq!(own_fields_of_ann(account("ann")), serde_json::json!({ "stars": ["#ops"], "later": later }));
    assert_eq!(own_fields_of_ann(account("j-rgen")), Value::Null);
    assert!(format!("{:?}", chat.after_round_trip(&Selection::Everything)).contains("Reminder: /#ops/7"));
}
