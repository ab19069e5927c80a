//! A draft changes nothing in the state, and writes nothing to the disk.

use chat::pager::{Due, FIRST_DRAFT_INDEX};
use chat::{DraftChange, DraftEntry, DraftScope, KeptEntry, Outcome, reads};

use super::*;

#[test]
fn a_draft_builds_on_uncommitted_entries_and_leaves_the_state_and_its_files_as_they_were() {
    let dir = dir();
    let (_, mut model, mut state) = lived(dir.path(), 4, 100, 20);
    let body = Body::Allow(plainsong_replica::machine::FLOOR);
    let index = model.applied().next();
    state.begin().expect("it begins");
    apply_both(&mut model, &mut state, &Entry { index, term: Term(50), time: 1_800_000_000_000, body });
    state.commit().expect("it commits");
    let mut draft = state.connect_for_drafts().expect("it connects");
    let member = Member { id: ReplicaId(9), incarnation: Incarnation(9) };
    let next = model.applied().0 + 1;
    let entries =
        Vec::from_iter((0..).zip(["|1|bot".to_owned(), format!("bot#{next}|14|#lone")]).map(|(n, command)| {
            let payload = payload::encode(Origin { member, boot: Boot(1), n: n + 1 }, &command).freeze();
            Entry { index: Index(next + n), term: Term(50), time: 1_800_000_000_000, body: Body::Command(payload) }
        }));
    let files = || ["state.db", "state.db-wal"].map(|file| std::fs::read(dir.path().join(file)).expect("it exists"));
    let before = files();

    // More than the cache holds, twice over.
    for _ in 0..2 {
        draft.open(&state, std::slice::from_ref(&entries)).expect("it opens");
        for n in 0..400 {
            let line = format!("1|bot#{next}|@{n}|monitor||||35|#lone||{n}||{}", "x".repeat(60_000));
            let change = DraftChange::Kept(KeptEntry::parse(&line).expect("an entry"));
            let entry = DraftEntry { index: FIRST_DRAFT_INDEX + n, time: Millis(1), quota: Quota::NONE, change };
            std::assert_matches!(draft.apply(&entry).expect("it is applied").outcome, Outcome::Triggered { .. });
        }
        let query = reads::FindDueWork { room: AccountId(next + 1), now: Millis(1) }.into();
        let answer = draft.answer(&query, DraftScope { pages_kept: true, ..DraftScope::default() });
        let due = reads::FindDueWork::unpack(answer.expect("it is answered"));
        assert!(matches!(due, Ok(Due::Work(work)) if work.incidents.len() == 400));
        compare(&model, &state);
        assert!(files() == before);
        draft.close().expect("it closes");
    }

    state.begin().expect("the lock is free");
    for entry in &entries {
        apply_both(&mut model, &mut state, entry);
    }
    state.commit().expect("it commits");
    compare(&model, &state);
}
