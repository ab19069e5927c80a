//! Conformance checks for reads that continue after an id.

use chat::limits::MAILBOX_SCAN_MAX;
use chat::{Envelope, MessageId, Received, Storage};

use super::{ALL, NONE, enter, ids, ok, range, say};

pub(super) fn pages_go_on_after_an_id<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    for id in [10, 20, 30, 40] {
        say(storage, id, &ann, &bob, "x");
    }
    ok(storage.mark_delivered(bob.id, range(20, 20)));
    assert_eq!(ids(&ok(storage.undelivered(bob.id, NONE, 2))), [10, 30]);
    assert_eq!(ids(&ok(storage.undelivered(bob.id, MessageId(10), ALL))), [30, 40]);
    assert_eq!(ids(&ok(storage.undelivered(bob.id, MessageId(11), 1))), [30]);
    assert_eq!(ids(&ok(storage.undelivered(bob.id, MessageId(40), ALL))), []);
    assert_eq!(ids(&ok(storage.received(bob.id, MessageId(10), 2)).messages), [20, 30], "delivered ones too");
    assert_eq!(ids(&ok(storage.received(bob.id, MessageId(40), ALL)).messages), []);
    assert_eq!(ids(&ok(storage.undelivered(bob.id, MessageId(u64::MAX), ALL))), []);
    assert_eq!(ids(&ok(storage.received(bob.id, NONE, 0)).messages), []);
    assert_eq!(ok(storage.undelivered_ids(bob.id, MessageId(10), 1)), [MessageId(30)]);
    assert_eq!(ok(storage.undelivered_ids(bob.id, MessageId(10), ALL)), [MessageId(30), MessageId(40)]);
}

pub(super) fn a_search_reads_a_part_of_a_view<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let last = 9 + MAILBOX_SCAN_MAX as u64;
    for id in 10..=last {
        say(storage, id, &ann, &bob, "x");
    }
    assert_eq!(ok(storage.received(ann.id, NONE, ALL)), Received::default(), "it was read to its end");
    say(storage, last + 1, &bob, &ann, "y");
    let some = Received { messages: Vec::new(), read_to: Some(MessageId(last)) };
    assert_eq!(ok(storage.received(ann.id, NONE, ALL)), some, "the search ends in front of the answer");
    let rest = ok(storage.received(ann.id, MessageId(last), ALL));
    assert_eq!((ids(&rest.messages), rest.read_to), (vec![last + 1], None));
    let first = ok(storage.received(bob.id, NONE, 1));
    assert_eq!((ids(&first.messages), first.read_to), (vec![10], Some(MessageId(10))));
}

pub(super) fn envelopes_cover_all_mailboxes<S: Storage>(storage: &mut S) {
    assert_eq!(ok(storage.envelopes(NONE, ALL)), []);
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let cyd = enter(storage, 3, "cyd");
    let all = [(10, &ann, &bob), (20, &bob, &cyd), (30, &cyd, &cyd), (40, &ann, &bob)].map(|(id, from, to)| Envelope {
        id: say(storage, id, from, to, "x").id,
        from: from.id,
        to: to.id,
    });
    assert_eq!(ok(storage.envelopes(NONE, ALL)), all);
    assert_eq!(ok(storage.envelopes(MessageId(10), 2)), all[1..3]);
    assert_eq!(ok(storage.envelopes(MessageId(11), 1)), all[1..2]);
    for (after, limit) in [(0, 0), (40, ALL), (u64::MAX, ALL)] {
        assert_eq!(ok(storage.envelopes(MessageId(after), limit)), [], "{limit} after {after}");
    }
    ok(storage.erase(ann.id, MessageId(10)));
    assert_eq!(ok(storage.envelopes(NONE, ALL)), all, "the recipient still has the message");
    ok(storage.erase(bob.id, MessageId(10)));
    // A storage may keep the newest messages in another place than the older ones.
    let newest = Envelope { id: say(storage, 50, &bob, &ann, "x").id, from: bob.id, to: ann.id };
    assert_eq!(ok(storage.envelopes(NONE, ALL)), [all[1], all[2], all[3], newest]);
    assert_eq!(ok(storage.envelopes(NONE, 3)), all[1..]);
}

pub(super) fn envelopes_of_long_texts_are_all_reached<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let text = "x".repeat(4_000);
    let mut sent: Vec<_> = (10..1_000).map(|id| say(storage, id, &ann, &bob, &text).id).collect();
    ok(storage.erase(ann.id, sent[0]));
    sent.push(say(storage, 1_000, &ann, &bob, "x").id);
    let mut found = Vec::new();
    for _ in 0..=sent.len() {
        let page = ok(storage.envelopes(found.last().copied().unwrap_or(NONE), ALL));
        if page.is_empty() {
            break;
        }
        found.extend(page.iter().map(|envelope| envelope.id));
    }
    assert_eq!(found, sent);
}
