//! The ways in which exports are packed, and damaged.

use std::os::unix::fs::symlink;

use serde_json::json;
use unicode_normalization::UnicodeNormalization as _;

use super::mattermost::bulk;
use super::slack::with_messages;
use super::*;
use crate::MigrationError;
use crate::archive::paths;

/// Returns an export with a channel and a file whose names are not ASCII.
fn accented() -> Files {
    let messages = json!([{ "ts": "1", "user": "U1", "text": "x", "files": [{ "id": "F1", "name": "é.txt" }] }]);
    let mut files = with_messages(&messages);
    files[1] = json_file("channels.json", &json!([{ "id": "C1", "name": "café" }]));
    files[2].0 = "café/2020-01-01.json".to_owned();
    files.push(("__uploads/F1/é.txt".to_owned(), b"abc".to_vec()));
    files
}

fn refusal(path: &Path) -> String {
    match plan(path, SETTINGS, &[]) {
        Err(MigrationError::Damaged(why)) => why,
        other => panic!("{:?}", other.map(|plan| plan.report)),
    }
}

/// Returns why a ZIP of these files is refused after `damage` has changed its bytes.
fn refusal_of_zip(files: &Files, damage: impl FnOnce(&mut Vec<u8>)) -> String {
    let folder = unpacked(&Vec::new());
    let path = zipped(files, &folder);
    let mut bytes = fs::read(&path).expect("written");
    damage(&mut bytes);
    fs::write(&path, bytes).expect("written");
    refusal(&path)
}

/// Returns the position of the header of entry `number` in the central directory.
fn central_header(zip: &[u8], number: usize) -> usize {
    memchr::memmem::find_iter(zip, b"PK\x01\x02").nth(number).expect("the ZIP has that entry")
}

#[test]
fn an_export_gives_the_same_import_however_it_was_packed() {
    let original = plan(unpacked(&accented()).path(), SETTINGS, &[]).expect("readable");
    assert_eq!(describe(&apply(&original)).messages, ["1000 anna>#café: x <é.txt 3>"]);
    let repacked = |rename: &dyn Fn(&str) -> String| -> Files {
        accented().into_iter().rev().map(|(path, bytes)| (rename(&path), bytes)).collect()
    };
    let mut mac = repacked(&|path| format!("My Export/{path}").nfd().collect());
    for path in [
        "__MACOSX/My Export/._users.json",
        "__MACOSX/users.json",
        "My Export/cafe\u{301}/._2020-01-01.json",
        ".DS_Store",
    ] {
        mac.push((path.to_owned(), vec![0, 5, 22, 7]));
    }
    let mut windows = repacked(&|path| format!("top\\{}", path.replace('/', "\\")));
    for (_, bytes) in windows.iter_mut().filter(|(path, _)| path.ends_with(".json")) {
        *bytes = format!("\u{feff}{}", String::from_utf8_lossy(bytes).replace('\n', "\r\n")).into_bytes();
    }
    let garbled =
        repacked(&|path| if path.starts_with("caf") { paths::from_cp437(path.as_bytes()) } else { path.to_owned() });
    for files in [accented(), mac, windows, garbled] {
        let folder = unpacked(&files);
        let beside = unpacked(&Vec::new());
        for path in [folder.path(), &zipped(&files, &beside)] {
            let plan = plan(path, SETTINGS, &[]).expect("readable");
            assert_eq!((plan.id, &plan.report), (original.id, &original.report), "{}", files[0].0);
        }
    }
}

#[test]
fn a_name_in_a_zip_is_utf8_without_the_flag() {
    let folder = unpacked(&Vec::new());
    let path = zipped(&accented(), &folder);
    let mut bytes = fs::read(&path).expect("written");
    let at = central_header(&bytes, 2);
    bytes[at + 9] &= !0x08;
    fs::write(&path, bytes).expect("written");
    assert_eq!(plan(&path, SETTINGS, &[]).expect("readable").report.messages, 1);
}

#[test]
fn symbolic_links_are_not_followed() {
    let outside = unpacked(&accented());
    let folder = unpacked(&accented()[..3].to_vec());
    symlink(outside.path().join("__uploads"), folder.path().join("__uploads")).expect("linked");
    let report = plan(folder.path(), SETTINGS, &[]).expect("readable").report.to_string();
    assert_eq!(report, "left-out\tfile\t1\nleft-out\tsymbolic-link\t1\naccounts\t2\nrooms\t1\nmessages\t1\nfiles\t0\n");
}

#[test]
fn input_that_is_not_an_export_is_refused_with_the_cause() {
    let file = |path: &str, text: &str| (path.to_owned(), text.as_bytes().to_vec());
    let slack = || with_messages(&json!([]));
    let mut broken_line = bulk(&[("team", json!({}))]);
    broken_line[0].1.extend(b"\n{\"type\":\"post\",");
    for (files, why) in [
        (vec![file("a.txt", "x")], "neither a Slack export"),
        (vec![file("a.jsonl", "{\"type\":\"post\"}")], "a.jsonl, line 1: this is neither"),
        (vec![file("a.jsonl", "{\"type\":\"version\",\"version\":2}")], "only version 1"),
        (broken_line, "import.jsonl, line 4: broken JSON"),
        (slack()[1..].to_vec(), "lacks users.json"),
        ([slack(), vec![file("teams/a/channels.json", "[]")]].concat(), "Enterprise Grid"),
        ([slack(), vec![file("ops/2.json", "[\n{},\n{\"ts\": }]")]].concat(), "ops/2.json, line 3: broken JSON"),
        ([slack(), vec![("ops/2.json".to_owned(), b"\xff\xfe[\0]\0".to_vec())]].concat(), "UTF-16"),
        (vec![file("a/users.json", "[]"), file("b/users.json", "[]")], "several exports"),
    ] {
        let refusal = refusal(unpacked(&files).path());
        assert!(refusal.contains(why), "{refusal}");
    }
}

#[test]
fn a_damaged_or_hostile_zip_is_refused() {
    let set = |number: usize, offset: usize, value: u32| {
        move |zip: &mut Vec<u8>| {
            let at = central_header(zip, number) + offset;
            zip[at..at + 4].copy_from_slice(&value.to_le_bytes());
        }
    };
    let [checksum, size, position] = [16, 24, 42];
    let encrypt = |zip: &mut Vec<u8>| {
        let flags = central_header(zip, 0) + 8;
        zip[flags] |= 1;
    };
    let files = accented();
    for (refusal, why) in [
        (refusal_of_zip(&files, |zip| zip.truncate(zip.len() - 30)), "broken or truncated"),
        (refusal_of_zip(&files, encrypt), "users.json: the ZIP is encrypted"),
        (refusal_of_zip(&files, set(1, position, 0)), "overlaps another"),
        (refusal_of_zip(&files, set(0, size, 5)), "users.json, line 1: this entry of the ZIP"),
        (refusal_of_zip(&files, set(3, size, 65 << 20)), "é.txt: this entry of the ZIP expands more than 200-fold"),
        (refusal_of_zip(&files, set(3, checksum, 0)), "é.txt: this entry of the ZIP is damaged"),
        (refusal_of_zip(&files, set(2, checksum, 0)), "2020-01-01.json, line"),
    ] {
        assert!(refusal.contains(why), "{refusal}");
    }
}
