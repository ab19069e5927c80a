//! Conformance checks for what imports store.

use chat::{
    AccountId, ImportId, ImportOrigin, ImportProgress, ImportSettings, ImportTrace, MessageId, Millis, Storage, Text,
};

use super::{Check, enter, ok, range};

const ONE: ImportId = ImportId(u64::MAX);
const OTHER: ImportId = ImportId(1);

pub(super) fn checks<S: Storage>() -> Vec<(&'static str, Check<S>)> {
    vec![
        ("each import has its own progress and ids", each_import_has_its_own_progress_and_ids),
        ("an imported message is no clock regression", an_imported_message_is_no_clock_regression),
        ("the newest backdated messages and quiet ranges are returned", the_newest_marks_are_returned),
        ("imports, traces and deleted names are listed", imports_traces_and_deleted_names_are_listed),
    ]
}

fn imports_traces_and_deleted_names_are_listed<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann").id;
    let bob = enter(storage, 2, "bob");
    let traces = [
        (MessageId(3), ImportTrace::Begun),
        (MessageId(4), ImportTrace::Identity { origin: ImportOrigin(u64::MAX), id: bob.id }),
        (MessageId(5), ImportTrace::Message { time: Millis(7), from: bob.id, to: ann }),
        (MessageId(6), ImportTrace::Member { room: AccountId(9), account: bob.id }),
    ];
    for (at, trace) in traces {
        ok(storage.insert_import_trace(ONE, at, trace));
    }
    for import in [ONE, OTHER, ONE] {
        ok(storage.set_import_progress(import, &ImportProgress::default(), MessageId(0)));
    }
    ok(storage.remove_account(&bob));
    assert_eq!(ok(storage.imports()), [OTHER, ONE]);
    assert_eq!(ok(storage.import_traces(ONE, MessageId(0), 9)), traces);
    assert_eq!(ok(storage.import_traces(ONE, MessageId(3), 2)), traces[1..3]);
    assert_eq!(ok(storage.import_traces(OTHER, MessageId(0), 9)), []);
    assert_eq!(ok(storage.named_ids(AccountId(0), 1)), [ann]);
    assert_eq!(ok(storage.named_ids(ann, 9)), [bob.id]);
}

fn each_import_has_its_own_progress_and_ids<S: Storage>(storage: &mut S) {
    let settings = ImportSettings { oldest: Millis(3), text_bytes: 4, file_bytes: u64::MAX };
    let progress = ImportProgress { applied: 1, records: 2, settings };
    ok(storage.set_import_progress(ONE, &progress, MessageId(6)));
    assert_eq!(ok(storage.import_progress(ONE)), (progress, MessageId(6)));
    assert_eq!(ok(storage.import_progress(OTHER)), Default::default());
    for (import, key, id) in [(ONE, "é", 1), (ONE, "bob", 2), (ONE, "#ops", 3), (OTHER, "#ops", 4)] {
        ok(storage.set_imported_id(import, key, id));
    }
    ok(storage.remove_imported_ids(ONE, 2));
    let found = [(ONE, "é"), (ONE, "bob"), (ONE, "#ops"), (OTHER, "#ops")];
    assert_eq!(found.map(|(import, key)| ok(storage.imported_id(import, key))), [Some(1), None, None, Some(4)]);
    let further = ImportProgress { applied: 2, ..progress };
    ok(storage.set_import_progress(ONE, &further, MessageId(7)));
    ok(storage.set_import_progress(OTHER, &progress, MessageId(8)));
    let both = [ONE, OTHER].map(|import| ok(storage.import_progress(import)));
    assert_eq!(both, [(further, MessageId(7)), (progress, MessageId(8))]);
}

fn an_imported_message_is_no_clock_regression<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann").id;
    let text = Text::from_stored("x");
    let regression = |storage: &S| ok(storage.last_clock_regression(MessageId(u64::MAX), Millis(u64::MAX)));
    ok(storage.insert_message(MessageId(10), ann, ann, Millis(500), &text));
    ok(storage.insert_imported_message(MessageId(11), ann, ann, Millis(100), &text));
    ok(storage.insert_imported_message(MessageId(12), ann, ann, Millis(900), &text));
    assert_eq!(regression(storage), None);
    assert_eq!(ok(storage.message_in_mailbox(ann, MessageId(11))).map(|message| message.time), Some(Millis(100)));
    ok(storage.insert_message(MessageId(13), ann, ann, Millis(600), &text));
    assert_eq!(regression(storage), Some(MessageId(13)));
}

fn the_newest_marks_are_returned<S: Storage>(storage: &mut S) {
    let [ann, bob] = [AccountId(1), AccountId(2)];
    for (account, id) in [(ann, 10), (ann, 20), (ann, 30), (bob, 40)] {
        ok(storage.insert_backdated_message(account, MessageId(id)));
        ok(storage.set_quiet_range(account, bob, range(id, id)));
    }
    ok(storage.set_quiet_range(ann, bob, range(20, 25)));
    assert_eq!(ok(storage.backdated_messages(ann, 2)), [MessageId(20), MessageId(30)]);
    assert_eq!(ok(storage.quiet_ranges(ann, 2)), [(bob, range(30, 30)), (bob, range(20, 25))]);
}
