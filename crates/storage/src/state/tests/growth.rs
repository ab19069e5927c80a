//! A replica's internal queries stay fast as its state grows.

use std::time::{Duration, Instant};

use super::*;
use crate::state::tables::catalog::NOTES;

/// A state with all formats, in a transaction.
fn state(dir: &TempDir) -> StateStore {
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    state.allow(Formats::RELEASED.newest).expect("it knows all steps");
    state
}

/// The fastest of some: other tests use the processors, too.
fn fastest(mut look: impl FnMut()) -> Duration {
    let time = |_| {
        let begun = Instant::now();
        look();
        begun.elapsed()
    };
    (0..5).map(time).min().expect("five")
}

#[test]
fn a_file_shared_by_many_messages_is_listed_quickly() {
    let dir = dir();
    let state = state(&dir);
    let file = |byte| File {
        hash: FileHash([byte; 32]),
        bytes: u64::from(byte),
        kind: FileKind::Png,
        name: FileName::new("load.png").expect("a name"),
    };
    let files = (1..=3).map(file).collect::<Vec<_>>();
    for message in 1..=30_000 {
        let file = &files[usize::from(message > 10) + usize::from(message > 29_000)];
        NOTES.put(&state.conn, [message, 5, 0, file.bytes], [&file.to_string()]).expect("it is written");
    }
    let all: Vec<_> = files.iter().map(|file| (file.hash, file.bytes)).collect();
    for (after, limit) in [(None, 9), (None, 2), (Some(0), 9), (Some(1), 1), (Some(2), 9)] {
        let from = after.map_or(0, |after| after + 1);
        let expected = &all[from..all.len().min(from + limit)];
        let after = after.map(|after| all[after].0);
        assert_eq!(state.files(after, limit).expect("it answers"), expected, "{limit} after {after:?}");
    }
    let time = fastest(|| drop(state.files(None, 9).expect("it answers")));
    assert!(time < Duration::from_millis(5), "{time:?}");
}

#[test]
fn a_room_stops_indexing_names_with_format_16_and_can_erase_messages_from_before_and_after() {
    let dir = dir();
    let mut state = open(dir.path());
    let mut index = 0;
    let mut rows_after = |format, lines: &[&str]| {
        state.begin().expect("it begins");
        state.allow(Format(format)).expect("it knows all steps");
        for line in lines {
            index += 1;
            let command = Command::parse(line).expect("a command");
            chat::apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::<Effect>::new())
                .expect("the state takes it");
        }
        state.commit().expect("it commits");
        settle(&mut state);
        assert_tidy(&state);
        crate::number::number(&state.conn, "SELECT count(*) FROM conversations", []).expect("it counts")
    };
    assert_eq!(rows_after(15, &["|1|ann", "ann#1|14|#ops", "ann#1|5|#ops|before"]), Some(1));
    assert_eq!(rows_after(16, &["ann#1|5|#ops|after", "ann#1|5|#ops|later"]), Some(1));
    assert_eq!(rows_after(16, &["operator|@k|8|3,4,5"]), Some(0));
    assert_eq!(state.messages_count().expect("it counts"), 0);
}
