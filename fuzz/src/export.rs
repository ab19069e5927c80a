//! Fuzzes the readers of exports: any bytes are refused as damaged, or give records that the rules of the chat apply from first to last.

use std::fs;

use chat::{Command, Feature, ImportSettings, Millis, Outcome, Quota};
use plainsong_migration::MigrationError;
use plainsong_migration::import::{Plan, Source};
use plainsong_testkit::MapStorage;

/// The files of the Slack export that an input stands for if it begins with `[`. NUL bytes separate their contents.
const SLACK_FILES: [&str; 7] =
    ["ops/1.json", "users.json", "channels.json", "dms.json", "D1/1.json", "mpims.json", "__uploads/F1/a"];
const SETTINGS: ImportSettings = ImportSettings { oldest: Millis(1_000), text_bytes: 256, file_bytes: 1 << 20 };

/// Runs this target on one input, and panics if an invariant is broken. Any input that is not a Slack export is one ZIP or JSONL file.
pub fn run(input: &[u8]) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut path = folder.path().join("export");
    if input.starts_with(b"[") {
        for (file, bytes) in SLACK_FILES.map(|file| path.join(file)).iter().zip(input.split(|byte| *byte == 0)) {
            fs::create_dir_all(file.parent().expect("it is in the export")).expect("created");
            fs::write(file, bytes).expect("written");
        }
    } else {
        path.set_extension("jsonl");
        fs::write(&path, input).expect("written");
    }
    match Source::read(&path, &[], &mut |_, _| {}).and_then(|source| source.plan(SETTINGS, &mut |_, _| {})) {
        Ok(plan) => check_records(&plan),
        Err(MigrationError::Damaged(why)) => assert!(!why.is_empty() && !why.contains(char::is_control), "{why:?}"),
        Err(other) => panic!("{other:?}"),
    }
}

fn check_records(plan: &Plan) {
    let mut state = MapStorage::new();
    state.set_format(Feature::Import.format());
    let mut applied = 0;
    for record in plan.records_after(0) {
        let command = Command::Import(Box::new(record.expect("a record")));
        assert_eq!(Command::parse(&command.to_string()).as_ref(), Some(&command));
        applied += 1;
        let outcome = chat::apply(&mut state, applied + 1, Millis(1), false, &Quota::NONE, &command, &mut Vec::new());
        assert_eq!(outcome, Ok(Outcome::Counted(applied)), "{command}");
    }
    assert_eq!(applied, plan.record_count());
    let stored = chat::MessageStorage::envelopes(&state, chat::MessageId(0), usize::MAX);
    assert_eq!(stored.map(|all| all.len() as u64), Ok(plan.report.messages));
    for line in plan.report.to_string().lines() {
        let has_three_fields = line.starts_with("renamed\t") || line.starts_with("left-out\t");
        assert_eq!(line.split('\t').count(), if has_three_fields { 3 } else { 2 }, "{line:?}");
    }
}
