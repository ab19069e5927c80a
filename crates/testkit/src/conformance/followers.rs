//! Conformance checks for the followers of threads, and for what accounts have seen.

use chat::{Fact, IdRange, ItemCause, ItemRecord, MessageId, Storage, ThreadRecord};

use super::facts::{found_room, send};
use super::{Check, enter, ok};

pub(super) fn checks<S: Storage>() -> Vec<(&'static str, Check<S>)> {
    vec![
        ("followers and seen marks are stored and removed", records_are_stored_and_removed),
        ("the records of items are paged and trimmed", items_are_paged_and_trimmed),
        ("a broadcast keeps its original, but is told from other replies", a_broadcast_is_recognised),
    ]
}

fn records_are_stored_and_removed<S: Storage>(storage: &mut S) {
    let [ann, bob] = [(1, "ann"), (2, "bob")].map(|(id, name)| enter(storage, id, name).id);
    let room = found_room(storage, 3, "#ops").id;
    let root = MessageId(4);
    let record = ThreadRecord { followers: [ann].into(), unfollowers: [bob].into(), replies: 7 };
    for (record, mark) in
        [(Some(record), Some(root)), (Some(ThreadRecord::default()), Some(MessageId(0))), (None, None)]
    {
        ok(storage.set_thread_record(room, root, record.as_ref()));
        ok(storage.set_seen_mark(room, ann, mark));
        assert_eq!(ok(storage.thread_record(room, root)), record);
        assert_eq!([ann, bob].map(|account| ok(storage.seen_mark(room, account))), [mark, None]);
    }
}

fn items_are_paged_and_trimmed<S: Storage>(storage: &mut S) {
    let [ann, bob] = [(1, "ann"), (2, "bob")].map(|(id, name)| enter(storage, id, name).id);
    let causes =
        [(9, ItemCause::Followed), (8, ItemCause::Mention), (7, ItemCause::Unfollowed), (6, ItemCause::Followed)];
    let records = causes.map(|(id, cause)| ItemRecord { id: MessageId(id), to: ann, cause, is_seen: id == 8 });
    for record in &records {
        ok(storage.set_item_record(ann, record));
        ok(storage.set_item_record(bob, record));
    }
    assert_eq!(ok(storage.item_records(ann, IdRange::new(MessageId(7), MessageId(8)), 9)), records[1..3]);
    ok(storage.trim_item_records(ann, 1, 2));
    let all = IdRange::after(MessageId(0));
    assert_eq!(ok(storage.item_records(ann, all, 9)), [records[0], records[3]]);
    assert_eq!(ok(storage.item_records(bob, all, 3)), records[..3]);
    assert_eq!(ok(storage.item_recipients(bob, all, 2)), [0, 1].map(|at| (records[at].id, records[at].to)));
}

fn a_broadcast_is_recognised<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann").id;
    let [original, reply] = [2, 3].map(MessageId);
    send(storage, reply.0, ann, ann, "x");
    ok(storage.set_fact(reply, &Fact::Replied(original), true));
    assert_eq!(ok(storage.broadcasts(&[original, reply])), []);
    ok(storage.set_fact(reply, &Fact::Broadcast, true));
    assert_eq!(ok(storage.broadcasts(&[original, reply])), [reply]);
    assert_eq!(
        ok(storage.originals(&[reply, original, MessageId::MAX, reply])),
        [Some(original), None, None, Some(original)]
    );
}
