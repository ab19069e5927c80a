//! Whole exports, converted and applied to a state in memory.

mod archives;
mod later;
mod mattermost;
mod periods;
mod slack;

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use chat::prelude::*;
use chat::{Command, Fact, Feature, ImportSettings, MessageId, Millis, Name, Outcome, Quota};
use plainsong_testkit::MapStorage;
use serde_json::Value;
use tempfile::TempDir;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{Plan, Rename, Source};
use crate::error::Result;

pub(crate) const SETTINGS: ImportSettings = ImportSettings { oldest: Millis(0), text_bytes: 8192, file_bytes: 1 << 20 };

/// The files of an export, by their paths.
type Files = Vec<(String, Vec<u8>)>;

fn json_file(path: &str, value: &Value) -> (String, Vec<u8>) {
    (path.to_owned(), serde_json::to_vec_pretty(value).expect("JSON"))
}

fn unpacked(files: &Files) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (path, bytes) in files {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().expect("it is in the folder")).expect("created");
        fs::write(path, bytes).expect("written");
    }
    folder
}

fn zipped(files: &Files, folder: &TempDir) -> PathBuf {
    let path = folder.path().join("export.zip");
    let mut zip = ZipWriter::new(File::create(&path).expect("created"));
    for (name, bytes) in files {
        zip.start_file(name, SimpleFileOptions::default()).expect("a new name");
        zip.write_all(bytes).expect("written");
    }
    zip.finish().expect("written");
    path
}

pub(crate) fn plan(path: &Path, settings: ImportSettings, renames: &[&str]) -> Result<Plan> {
    let renames: Vec<Rename> = renames.iter().map(|rename| rename.parse().expect("OLD=NEW")).collect();
    Source::read(path, &renames, &mut |_, _| {})?.plan(settings, &mut |_, _| {})
}

/// Applies all records of a plan, each as it is printed in the log, to a new state.
pub(crate) fn apply(plan: &Plan) -> MapStorage {
    let mut state = MapStorage::new();
    state.set_format(Feature::Import.format());
    let mut applied = 0;
    for record in plan.records_after(0) {
        let line = Command::Import(Box::new(record.expect("a record"))).to_string();
        let command = Command::parse(&line).unwrap_or_else(|| panic!("{line}"));
        applied += 1;
        let outcome = chat::apply(&mut state, applied + 1, Millis(1), false, &Quota::NONE, &command, &mut Vec::new());
        assert_eq!(outcome, Ok(Outcome::Counted(applied)), "{line}");
    }
    assert_eq!(applied, plan.record_count());
    assert!(plan.names().all(|(_, name)| state.imported_id(plan.id, name.as_str()) == Ok(None)));
    state
}

/// A state as lines of text, without any ids.
#[derive(Debug, PartialEq)]
pub(crate) struct Described {
    /// Each name, with `!` if the account is suspended.
    pub accounts: Vec<String>,
    /// `#name open [owner, other members by name] topic`
    pub rooms: Vec<String>,
    /// `time from>to: text`, with the position of the original, the time of the edit, the file and the reactions.
    pub messages: Vec<String>,
}

impl Described {
    fn texts(&self) -> Vec<&str> {
        self.messages.iter().map(|message| message.split_once(": ").expect("it has a text").1).collect()
    }
}

/// Returns the `left-out` lines of a report as `kind|count`, separated by spaces.
fn left_out(report: &str) -> String {
    report.lines().filter_map(|line| line.strip_prefix("left-out|")).collect::<Vec<_>>().join(" ")
}

pub(crate) fn describe(state: &MapStorage) -> Described {
    let name = |id| state.name_of(id).ok().flatten().expect("it has a name").to_string();
    let mut accounts = Vec::new();
    let Ok(()) = state.names(None, &mut |name: &Name| {
        let id = state.account_id(name).ok().flatten().expect("it exists");
        accounts.push(format!("{name}{}", if state.is_suspended(id) == Ok(true) { "!" } else { "" }));
        true
    });
    let mut rooms = Vec::new();
    let Ok(()) = state.rooms(None, &mut |room| {
        let Ok(mut members) = state.members(room.id, None, usize::MAX);
        members.sort_by_key(|member| Some(member.account) != room.owner);
        let members: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        let access = if room.open { "open" } else { "closed" };
        let topic = room.topic.map(|topic| format!(" {topic}")).unwrap_or_default();
        rooms.push(format!("{} {access} [{}]{topic}", room.name, members.join(" ")));
        true
    });
    let Ok(envelopes) = state.envelopes(MessageId(0), usize::MAX);
    let mut messages = Vec::new();
    for envelope in &envelopes {
        let message = state.message_in_mailbox(envelope.to, envelope.id).ok().flatten().expect("it is stored");
        let mut line = format!("{} {}>{}: {}", message.time.0, message.from, message.to, message.text);
        let Ok(facts) = state.facts(envelope.id);
        for fact in facts.non_reactions() {
            match fact {
                Fact::Replied(id) => {
                    line.extend(envelopes.iter().position(|it| it.id == *id).map(|at| format!(" ^{at}")))
                }
                Fact::Edited(time) => line += &format!(" edited@{}", time.0),
                Fact::File(file) => line += &format!(" <{} {}>", file.name.as_str(), file.bytes),
                _ => {}
            }
        }
        for (reaction, by) in facts.reactions() {
            line += &format!(" {reaction}={}", by.map(name).collect::<Vec<_>>().join(","));
        }
        messages.push(line.replace('\u{2028}', "⏎"));
    }
    Described { accounts, rooms, messages }
}

/// Imports an unpacked export, and returns the result and the report.
fn import(files: &Files, settings: ImportSettings) -> (Described, String) {
    let plan = plan(unpacked(files).path(), settings, &[]).expect("the export is readable");
    (describe(&apply(&plan)), plan.report.to_string().replace('\t', "|"))
}
