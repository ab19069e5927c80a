//! Conformance checks for the facts about messages, and for the choices of accounts.

use std::collections::BTreeMap;

use chat::prelude::*;
use chat::{
    AccountId, ActivityRecord, Choice, Fact, File, FileHash, FileKind, FileName, HistoryPage, IdRange, Level,
    MessageId, Millis, PasswordHash, Reaction, Room, Storage, Text,
};

use super::{Check, XorShift, enter, name, ok};
use crate::MapStorage;

pub(super) fn checks<S: Storage>() -> Vec<(&'static str, Check<S>)> {
    vec![
        ("what is known about a message goes with its last copy", facts_go_with_their_message),
        ("replies are paged in both directions, and outlive their original", replies_are_paged),
        ("many accounts react to one message", many_react_to_one_message),
        ("a text is replaced in both mailboxes, and counted where it waits", a_text_is_replaced),
        ("files are listed once, as long as a message has them", files_go_with_their_messages),
        ("choices go with their account, and with the room", choices_go_with_account_and_room),
        ("notices go with their account", notices_go_with_their_account),
        ("an account is suspended until its password is set again", an_account_is_suspended),
        ("a random walk with notes agrees with the map", a_walk_with_facts_agrees_with_the_map),
    ]
}

fn reacted(at: u64, by: AccountId, reaction: &str) -> Fact {
    Fact::Reacted { at: MessageId(at), by, reaction: Reaction::from_stored(reaction) }
}

pub(super) fn send<S: Storage>(storage: &mut S, id: u64, from: AccountId, to: AccountId, text: &str) {
    ok(storage.insert_message(MessageId(id), from, to, Millis(id), &Text::from_stored(text)));
}

pub(super) fn found_room<S: Storage>(storage: &mut S, id: u64, word: &str) -> Room {
    let nothing = MessageId(0);
    let topic = None;
    let owner = None;
    let creator = None;
    let room = Room {
        id: AccountId(id),
        name: name(word),
        topic,
        open: true,
        owner,
        creator,
        members: 0,
        newest: nothing,
        oldest: nothing,
    };
    ok(storage.insert_room(&room));
    room
}

fn facts_go_with_their_message<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    send(storage, 5, ann.id, bob.id, "x");
    let facts = [
        Fact::Replied(MessageId(3)),
        Fact::Mentioned(ann.id),
        Fact::MentionedAsMember(bob.id),
        Fact::Edited(Millis(9)),
        reacted(7, bob.id, "b"),
        reacted(8, ann.id, "a"),
        Fact::OnCall { name: name("oncall"), person: Some(bob.name.clone()) },
        Fact::OnCall { name: name("oncall-db"), person: None },
    ];
    for fact in facts.iter().rev() {
        ok(storage.set_fact(MessageId(5), fact, true));
    }
    assert_eq!(*ok(storage.facts(MessageId(5))), facts.iter().cloned().collect());
    ok(storage.set_fact(MessageId(5), &Fact::Edited(Millis(11)), true));
    ok(storage.set_fact(MessageId(5), &reacted(99, bob.id, "b"), false));
    let left = [&facts[..3], &[Fact::Edited(Millis(11))], &facts[5..]].concat().into_iter().collect();
    assert_eq!(*ok(storage.facts(MessageId(5))), left, "one edit; and a reaction is found by its account");
    assert_eq!(ok(storage.facts(MessageId(6))).count(), 0);
    assert_eq!(
        (
            ok(storage.mentions(bob.id, IdRange::after(MessageId(4)), 9)),
            ok(storage.mentions(bob.id, IdRange::after(MessageId(5)), 9))
        ),
        (vec![MessageId(5)], vec![])
    );
    ok(storage.erase(ann.id, MessageId(5)));
    assert_eq!(*ok(storage.facts(MessageId(5))), left, "the other mailbox has it");
    ok(storage.erase(bob.id, MessageId(5)));
    assert!(
        ok(storage.facts(MessageId(5))).count() == 0
            && ok(storage.mentions(bob.id, IdRange::after(MessageId(0)), 9)).is_empty()
    );
}

fn replies_are_paged<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    send(storage, 5, ann.id, ann.id, "x");
    for (id, original) in [(6, 5), (7, 6), (8, 5), (9, 5), (10, 5)] {
        send(storage, id, ann.id, ann.id, "x");
        ok(storage.set_fact(MessageId(id), &Fact::Replied(MessageId(original)), true));
    }
    ok(storage.set_fact(MessageId(7), &Fact::Edited(Millis(5)), true));
    ok(storage.erase(ann.id, MessageId(5)));
    ok(storage.erase(ann.id, MessageId(9)));
    for (page, expected) in [
        (HistoryPage::After(MessageId(0)), [6, 8]),
        (HistoryPage::After(MessageId(6)), [8, 10]),
        (HistoryPage::Before(MessageId::MAX), [8, 10]),
        (HistoryPage::Before(MessageId(10)), [6, 8]),
    ] {
        assert_eq!(ok(storage.replies(MessageId(5), page, 2)), expected.map(MessageId), "{page:?}");
    }
    assert_eq!([7, 9].map(|id| ok(storage.original(MessageId(id)))), [Some(MessageId(6)), None]);
}

fn files_go_with_their_messages<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let file = |byte: u8, name| {
        let hash = FileHash([byte; 32]);
        let name = FileName::new(name).expect("a name");
        Fact::File(File { hash, bytes: byte.into(), kind: FileKind::Png, name })
    };
    for (id, fact) in [(5, file(9, "a|b.png")), (6, file(7, "c")), (7, file(9, "d e")), (8, file(8, "f"))] {
        send(storage, id, ann.id, bob.id, "x");
        ok(storage.set_fact(MessageId(id), &fact, true));
        assert_eq!(*ok(storage.facts(MessageId(id))), [fact].into_iter().collect());
    }
    let listed = |storage: &S, after: Option<u8>, limit| {
        let found = ok(storage.files(after.map(|byte| FileHash([byte; 32])), limit));
        found.into_iter().map(|(hash, bytes)| (hash.0[0], bytes)).collect::<Vec<_>>()
    };
    assert_eq!(listed(storage, None, 9), [(7, 7), (8, 8), (9, 9)]);
    assert_eq!((listed(storage, None, 2), listed(storage, Some(8), 9)), (vec![(7, 7), (8, 8)], vec![(9, 9)]));
    for (id, left) in [(5, vec![7, 8, 9]), (7, vec![7, 8]), (6, vec![8])] {
        ok(storage.erase(ann.id, MessageId(id)));
        ok(storage.erase(bob.id, MessageId(id)));
        assert_eq!(listed(storage, None, 9).into_iter().map(|(byte, _)| byte).collect::<Vec<_>>(), left);
    }
}

fn a_text_is_replaced<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    send(storage, 5, ann.id, bob.id, "hello");
    send(storage, 6, ann.id, bob.id, "x");
    ok(storage.set_text(MessageId(5), &Text::from_stored("hi")));
    assert_eq!(ok(storage.undelivered_bytes(bob.id)), 3);
    for account in [ann.id, bob.id] {
        assert_eq!(
            ok(storage.message_in_mailbox(account, MessageId(5))).map(|message| message.text),
            Some(Text::from_stored("hi"))
        );
    }
    ok(storage.mark_delivered(bob.id, IdRange::new(MessageId(5), MessageId(5))));
    ok(storage.set_text(MessageId(5), &Text::from_stored("hello again")));
    assert_eq!(ok(storage.undelivered_bytes(bob.id)), 1, "it does not wait any more");
}

fn choices_go_with_account_and_room<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let ops = found_room(storage, 3, "#ops");
    let level = Choice::Level;
    for (account, about, choice) in [
        (ann.id, ops.id, level(Level::All)),
        (ann.id, ops.id, level(Level::Nothing)),
        (ann.id, bob.id, Choice::Blocked),
        (ann.id, bob.id, level(Level::Mentioned)),
        (bob.id, ops.id, level(Level::All)),
        (ops.id, ops.id, level(Level::All)),
        (ops.id, ops.id, Choice::Offered),
    ] {
        ok(storage.set_choice(account, about, choice, true));
    }
    let of_ann = vec![(bob.id, level(Level::Mentioned)), (bob.id, Choice::Blocked), (ops.id, level(Level::Nothing))];
    assert_eq!(ok(storage.choices(ann.id)), of_ann, "one level for each chat");
    assert_eq!(ok(storage.choices_about(ann.id, bob.id)), [level(Level::Mentioned), Choice::Blocked]);
    assert_eq!(ok(storage.accounts_with_level(ops.id)), [ann.id, bob.id, ops.id]);
    assert_eq!(ok(storage.choices_about(ops.id, ops.id)), [level(Level::All), Choice::Offered]);
    ok(storage.remove_account(&bob));
    assert_eq!((ok(storage.choices(bob.id)), ok(storage.accounts_with_level(ops.id))), (vec![], vec![ann.id, ops.id]));
    ok(storage.remove_room(&ops));
    assert_eq!(ok(storage.choices(ann.id)), of_ann[..2]);
    ok(storage.set_choice(ann.id, bob.id, Choice::Blocked, false));
    assert_eq!(ok(storage.choices(ann.id)), of_ann[..1]);
}

fn notices_go_with_their_account<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    for (account, what, value) in [
        (ann.id, ActivityRecord::Login, u64::MAX),
        (bob.id, ActivityRecord::Login, 7),
        (ann.id, ActivityRecord::Away, 5),
    ] {
        ok(storage.set_activity_record(account, what, Some(value)));
    }
    ok(storage.set_activity_record(bob.id, ActivityRecord::Login, Some(9)));
    assert_eq!(ok(storage.activity_record(ann.id, ActivityRecord::Login)), Some(u64::MAX));
    assert_eq!(ok(storage.activity_record(bob.id, ActivityRecord::Login)), Some(9), "the last one");
    assert_eq!(ok(storage.activity_record(bob.id, ActivityRecord::Away)), None);
    assert_eq!(ok(storage.accounts_with_activity(ActivityRecord::Login)), [ann.id, bob.id]);
    ok(storage.remove_account(&ann));
    assert_eq!(
        (
            ok(storage.activity_record(ann.id, ActivityRecord::Login)),
            ok(storage.accounts_with_activity(ActivityRecord::Away))
        ),
        (None, vec![])
    );
    ok(storage.set_activity_record(bob.id, ActivityRecord::Login, None));
    assert_eq!(ok(storage.accounts_with_activity(ActivityRecord::Login)), []);
}

fn an_account_is_suspended<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let suspended = |storage: &S| [ann.id, bob.id, AccountId(3)].map(|id| ok(storage.is_suspended(id)));
    ok(storage.set_password(ann.id, Some(&PasswordHash::suspended(None))));
    assert_eq!(suspended(storage), [true, false, false]);
    ok(storage.set_password(ann.id, None));
    assert_eq!((suspended(storage), ok(storage.account(&ann.name))), ([false; 3], Some(ann.clone())));
    ok(storage.set_password(ann.id, Some(&PasswordHash::suspended(None))));
    ok(storage.remove_account(&ann));
    assert_eq!(suspended(storage), [false; 3]);
}

fn a_walk_with_facts_agrees_with_the_map<S: Storage>(storage: &mut S) {
    let mut map = MapStorage::new();
    let mut random = XorShift(11);
    map.set_format(2);
    let accounts = [(1, "ann"), (2, "bob"), (3, "cyd")].map(|(id, word)| {
        enter(&mut map, id, word);
        enter(storage, id, word).id
    });
    for index in 10..500 {
        let one = accounts[random.below(3)];
        let other = accounts[random.below(3)];
        let id = MessageId(index - random.below(12).min(9) as u64);
        let has = [one, other].into_iter().find(|account| ok(map.message_in_mailbox(*account, id)).is_some());
        match (random.below(9), has) {
            (0..3, _) | (_, None) => {
                send(&mut map, index, one, other, "text");
                send(storage, index, one, other, "text");
            }
            (3, Some(_)) => {
                let text = Text::from_stored(&"x".repeat(1 + random.below(9)));
                ok(map.set_text(id, &text));
                ok(storage.set_text(id, &text));
            }
            (4, Some(owner)) => {
                ok(map.erase(owner, id));
                ok(storage.erase(owner, id));
            }
            (5, Some(owner)) => {
                let range = IdRange::new(MessageId(id.0.saturating_sub(4)), id);
                assert_eq!(ok(storage.mark_delivered(owner, range)), ok(map.mark_delivered(owner, range)));
            }
            (kind, Some(_)) => {
                let fact =
                    if kind == 6 { Fact::Mentioned(one) } else { reacted(index, one, ["a", "b"][random.below(2)]) };
                let exists = random.below(3) > 0;
                ok(map.set_fact(id, &fact, exists));
                ok(storage.set_fact(id, &fact, exists));
            }
        }
        for account in accounts {
            assert_eq!(ok(storage.undelivered_bytes(account)), ok(map.undelivered_bytes(account)), "at step {index}");
            assert_eq!(
                ok(storage.message_in_mailbox(account, id)),
                ok(map.message_in_mailbox(account, id)),
                "at step {index}"
            );
            let after = MessageId(index.saturating_sub(30));
            assert_eq!(
                ok(storage.mention_recipients(account, IdRange::after(after), 5)),
                ok(map.mention_recipients(account, IdRange::after(after), 5)),
                "at step {index}"
            );
            assert_eq!(
                ok(storage.mentions(account, IdRange::after(after), 5)),
                ok(map.mentions(account, IdRange::after(after), 5)),
                "at step {index}"
            );
        }
        assert_eq!(ok(storage.facts(id)), ok(map.facts(id)), "message {id} at step {index}");
        if index % 50 == 49 {
            batches_agree(storage, &map, index);
        }
    }
    ok(map.remove_account(&ok(map.account(&chat::Name::from_stored("bob"))).expect("bob exists")));
    ok(storage.remove_account(&ok(storage.account(&chat::Name::from_stored("bob"))).expect("bob exists")));
    assert_eq!(records(storage, 500, usize::MAX), records(&map, 500, usize::MAX), "after a deletion");
}

fn batches_agree<S: Storage>(storage: &S, map: &MapStorage, newest: u64) {
    let ids = Vec::from_iter((0..=newest).rev().map(MessageId));
    for limit in [1, 7, 70, usize::MAX] {
        assert_eq!(records(storage, newest, limit), records(map, newest, limit), "{limit} up to {newest}");
        assert_eq!(ok(storage.facts_of(&ids, limit)), ok(map.facts_of(&ids, limit)), "{limit} up to {newest}");
    }
}

/// Visits up to `limit` ids, from `newest` downwards.
fn records<S: Storage>(storage: &S, newest: u64, limit: usize) -> Vec<(MessageId, Option<chat::MessageRecord>)> {
    let mut found = Vec::new();
    ok(storage.visit_records(&Vec::from_iter((0..=newest).rev().map(MessageId)), &mut |id, record| {
        found.push((id, record));
        Ok(found.len() < limit)
    }));
    found
}

/// A storage may keep the facts of such a message in memory.
fn many_react_to_one_message<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let id = MessageId(2);
    let mut random = XorShift(7);
    send(storage, id.0, ann.id, ann.id, "x");
    let mut all = BTreeMap::new();
    for at in 3..600 {
        let by = AccountId(random.below(30) as u64);
        let reaction = ["a", "b", "c"][random.below(3)];
        let exists = at % 4 > 0;
        ok(storage.set_fact(id, &reacted(at, by, reaction), exists));
        all.insert((by, reaction), exists.then(|| reacted(at, by, reaction)));
        assert_eq!(*ok(storage.facts(id)), all.values().flatten().cloned().collect(), "at {at}");
        assert_eq!(
            ok(storage.facts_of(&[MessageId(1), id], 1)),
            [Default::default(), ok(storage.facts(id))],
            "at {at}"
        );
    }
    ok(storage.erase(ann.id, id));
    assert_eq!(ok(storage.facts(id)).count(), 0);
}
