//! Conformance checks for rooms, members and read marks.

use chat::prelude::*;
use chat::{
    Account, AccountId, Departure, MailboxItem, MemberRecord, MessageId, Millis, Name, Room, RoomMember, Storage, Text,
};

use super::{ALL, Check, NEWEST, OLDEST, XorShift, enter, ids, name, numbers, ok, range, say};
use crate::MapStorage;

pub(super) fn checks<S: Storage>() -> Vec<(&'static str, Check<S>)> {
    vec![
        ("a room lives under its name, and is no account", a_room_is_no_account),
        ("what is said in a room is in one mailbox", what_is_said_is_in_one_mailbox),
        ("members are found by name, by age and by account", members_are_found),
        ("a room that ended leaves nothing", a_room_that_ended_leaves_nothing),
        ("a room keeps what it is given, and the oldest one is found", a_room_keeps_what_it_is_given),
        ("a room without members counts for its maker", a_deserted_room_counts_for_its_maker),
        ("a departure is known as long as its room", departures_go_with_their_room),
        ("member records choose the heir, and last as long as their room", member_records_choose_the_heir),
        ("a mailbox is walked from its newest message on", a_mailbox_is_walked_from_its_newest),
        ("a read mark belongs to an account and a name", read_marks_are_kept),
        ("a random walk through rooms agrees with the map", a_walk_through_rooms_agrees_with_the_map),
    ]
}

fn found<S: Storage>(storage: &mut S, id: u64, word: &str) -> Room {
    let newest = MessageId(0);
    let oldest = MessageId(0);
    let topic = None;
    let owner = None;
    let creator = None;
    let room =
        Room { id: AccountId(id), name: name(word), topic, open: true, owner, creator, members: 0, newest, oldest };
    ok(storage.insert_room(&room));
    room
}

fn place(account: &Account, joined: u64) -> RoomMember {
    let added_by = (joined % 2 == 1).then_some(AccountId(joined / 2));
    RoomMember { account: account.id, name: account.name.clone(), joined, added_by, read: MessageId(0) }
}

fn tell<S: Storage>(storage: &mut S, id: u64, from: &Account, room: &Room, text: &str) {
    ok(storage.insert_message(MessageId(id), from.id, room.id, Millis(1_000 + id), &Text::from_stored(text)));
}

fn room_names<S: Storage>(storage: &S, after: Option<&Name>, stop_after: usize) -> Vec<String> {
    let mut seen = Vec::new();
    ok(storage.rooms(after, &mut |room| {
        seen.push(room.name.to_string());
        seen.len() < stop_after
    }));
    seen
}

fn a_room_is_no_account<S: Storage>(storage: &mut S) {
    enter(storage, 1, "ann");
    let ops = found(storage, 2, "#ops");
    let dev = found(storage, 3, "#dev");
    assert_eq!(ok(storage.account_id(&ops.name)), Some(ops.id));
    assert_eq!(ok(storage.room(ops.id)), Some(ops.clone()));
    assert_eq!((ok(storage.room(AccountId(1))), ok(storage.room(AccountId(9)))), (None, None));
    assert_eq!(ok(storage.account(&ops.name)), None);
    assert_eq!((ok(storage.accounts_count()), ok(storage.rooms_count())), (1, 2));
    let mut accounts = Vec::new();
    ok(storage.names(None, &mut |name| {
        accounts.push(name.to_string());
        true
    }));
    assert_eq!(accounts, ["ann"]);
    assert_eq!(room_names(storage, None, ALL), ["#dev", "#ops"]);
    assert_eq!(room_names(storage, None, 1), ["#dev"]);
    assert_eq!(room_names(storage, Some(&dev.name), ALL), ["#ops"], "greater than the given one only");
    ok(storage.remove_room(&ops));
    assert_eq!((ok(storage.account_id(&ops.name)), ok(storage.room(ops.id))), (None, None));
    assert_eq!(ok(storage.name_of(ops.id)), Some(ops.name.clone()), "the name of what was there is known");
    let again = found(storage, 4, "#ops");
    assert_eq!(ok(storage.account_id(&ops.name)), Some(again.id), "the name is free again");
    assert_eq!(ok(storage.first_account_named(&ops.name)), Some(ops.id));
}

fn what_is_said_is_in_one_mailbox<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let ops = found(storage, 3, "#ops");
    tell(storage, 4, &ann, &ops, "one");
    say(storage, 5, &ann, &bob, "direct");
    tell(storage, 6, &bob, &ops, "two");
    assert_eq!(numbers(&ok(storage.history(ops.id, None, NEWEST, ALL))), [4, 6]);
    assert_eq!(numbers(&ok(storage.history(ann.id, None, OLDEST, ALL))), [5], "not among the sender's own");
    assert_eq!(ok(storage.undelivered_count(ops.id)), 0);
    let message = ok(storage.message_in_mailbox(ops.id, MessageId(6))).expect("it is there");
    assert_eq!((message.from.as_str(), message.to.as_str(), message.text.as_str()), ("bob", "#ops", "two"));
    assert_eq!(ok(storage.message_in_mailbox(bob.id, MessageId(6))), None);
    assert_eq!(ids(&ok(storage.received(ops.id, MessageId(4), ALL)).messages), [6]);
    assert_eq!(ok(storage.room_and_sender(MessageId(6))), Some((ops.id, bob.id)));
    assert_eq!((ok(storage.room_and_sender(MessageId(5))), ok(storage.room_and_sender(MessageId(99)))), (None, None));
    ok(storage.remove_account(&bob));
    assert!(ok(storage.message_in_mailbox(ops.id, MessageId(6))).is_some(), "it stays when its sender is gone");
    assert_eq!(ok(storage.room_and_sender(MessageId(6))), Some((ops.id, bob.id)));
    ok(storage.erase_room_messages(ops.id, &[MessageId(4)]));
    assert_eq!(numbers(&ok(storage.history(ops.id, None, NEWEST, ALL))), [6]);
    assert_eq!(ok(storage.room_and_sender(MessageId(4))), None);
}

fn members_are_found<S: Storage>(storage: &mut S) {
    let people: Vec<Account> =
        ["dan", "ann", "cyd", "bob"].into_iter().zip(1..).map(|(word, id)| enter(storage, id, word)).collect();
    let ops = found(storage, 5, "#ops");
    let dev = found(storage, 6, "#dev");
    for (account, joined) in people.iter().zip([40, 30, 20, 21]) {
        ok(storage.set_member(ops.id, &place(account, joined)));
    }
    ok(storage.set_member(dev.id, &place(&people[0], 50)));
    let by_name = |storage: &S, after: Option<&str>, limit| {
        let members = ok(storage.members(ops.id, after.map(name).as_ref(), limit));
        members.iter().map(|member| member.name.to_string()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(by_name(storage, None, ALL), "ann bob cyd dan");
    assert_eq!(by_name(storage, Some("bob"), 1), "cyd");
    assert_eq!(ok(storage.first_member(ops.id)), Some(place(&people[2], 20)));
    assert_eq!(ok(storage.member(ops.id, people[3].id)), Some(place(&people[3], 21)));
    assert_eq!((ok(storage.member(dev.id, people[3].id)), ok(storage.member(ops.id, AccountId(99)))), (None, None));
    let dans = [(ops.id, place(&people[0], 40)), (dev.id, place(&people[0], 50))];
    assert_eq!(ok(storage.rooms_of(people[0].id, ALL)), dans);
    assert_eq!(ok(storage.rooms_of(people[0].id, 1)), dans[..1]);
    let read = RoomMember { read: MessageId(77), ..place(&people[2], 20) };
    ok(storage.set_member(ops.id, &read));
    assert_eq!(ok(storage.member(ops.id, people[2].id)), Some(read.clone()), "in place of what was there");
    ok(storage.remove_member(ops.id, &read));
    assert_eq!(
        (by_name(storage, None, ALL), ok(storage.member(ops.id, people[2].id))),
        ("ann bob dan".to_owned(), None)
    );
    assert_eq!(ok(storage.first_member(ops.id)), Some(place(&people[3], 21)));
    assert_eq!(ok(storage.rooms_of(people[2].id, ALL)), []);
}

fn a_room_that_ended_leaves_nothing<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let ops = found(storage, 2, "#ops");
    ok(storage.set_member(ops.id, &place(&ann, 3)));
    tell(storage, 4, &ann, &ops, "x");
    ok(storage.remove_room(&ops));
    let second = found(storage, 5, "#ops");
    for room in [&ops, &second] {
        assert_eq!(ok(storage.history(room.id, None, NEWEST, ALL)), []);
        assert_eq!(ok(storage.member(room.id, ann.id)), None);
        assert_eq!(ok(storage.members(room.id, None, ALL)), []);
        assert_eq!(ok(storage.first_member(room.id)), None);
    }
    assert_eq!((ok(storage.rooms_of(ann.id, ALL)), ok(storage.room_and_sender(MessageId(4)))), (vec![], None));
    assert_eq!(ok(storage.message_in_mailbox(ops.id, MessageId(4))), None);
}

fn a_room_keeps_what_it_is_given<S: Storage>(storage: &mut S) {
    let ops = found(storage, 2, "#ops");
    let dev = found(storage, 3, "#dev");
    assert_eq!(ok(storage.oldest_room()), None);
    let topic = Some(Text::from_stored("a|b\tc é"));
    let newest = MessageId(i64::MAX as u64);
    let oldest = MessageId(8);
    let owner = Some(AccountId(1));
    let creator = Some(AccountId(i64::MAX as u64));
    let ops = Room { topic, open: false, owner, creator, members: 3, newest, oldest, ..ops };
    ok(storage.set_room(&ops));
    assert_eq!(ok(storage.room(ops.id)), Some(ops.clone()));
    ok(storage.set_room(&Room { oldest: MessageId(7), ..dev.clone() }));
    assert_eq!(ok(storage.oldest_room()).map(|room| room.id), Some(dev.id));
    ok(storage.set_room(&dev));
    assert_eq!(ok(storage.oldest_room()), Some(ops.clone()));
    ok(storage.remove_room(&ops));
    assert_eq!(ok(storage.oldest_room()), None);
}

fn a_deserted_room_counts_for_its_maker<S: Storage>(storage: &mut S) {
    let ann = AccountId(1);
    let bob = AccountId(2);
    let empty_rooms_of = |storage: &S, creator, limit| {
        ok(storage.empty_rooms_of(creator, limit)).iter().map(|id| id.0).collect::<Vec<_>>()
    };
    let rooms: Vec<Room> = ["#c", "#b", "#a"].into_iter().zip(3..).map(|(word, id)| found(storage, id, word)).collect();
    assert_eq!(empty_rooms_of(storage, ann, ALL), [0; 0], "nothing is known of their maker");
    for room in &rooms {
        ok(storage.set_room(&Room { creator: Some(ann), ..room.clone() }));
    }
    assert_eq!((empty_rooms_of(storage, ann, ALL), empty_rooms_of(storage, ann, 2)), (vec![3, 4, 5], vec![3, 4]));
    assert_eq!(empty_rooms_of(storage, bob, ALL), [0; 0]);
    ok(storage.set_room(&Room { creator: Some(ann), members: 1, ..rooms[0].clone() }));
    ok(storage.remove_room(&rooms[1]));
    assert_eq!(empty_rooms_of(storage, ann, ALL), [5]);
}

fn departures_go_with_their_room<S: Storage>(storage: &mut S) {
    let ops = found(storage, 2, "#ops");
    let dev = found(storage, 3, "#dev");
    let departure = |room: &Room, added_by| Departure { room: room.id, account: AccountId(7), added_by };
    let all =
        [(&ops, None), (&ops, Some(AccountId(8))), (&dev, None)].map(|(room, added_by)| departure(room, added_by));
    let known = |storage: &S| all.map(|one| ok(storage.has_departure(&one)));
    for one in &all {
        ok(storage.set_departure(one, true));
        ok(storage.set_departure(one, true));
    }
    assert_eq!(known(storage), [true; 3]);
    assert!(!ok(storage.has_departure(&departure(&ops, Some(AccountId(9))))));
    ok(storage.set_departure(&all[0], false));
    assert_eq!(known(storage), [false, true, true]);
    ok(storage.remove_room(&ops));
    assert_eq!(known(storage), [false, false, true]);
}

fn member_records_choose_the_heir<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 2, "ann");
    let bob = enter(storage, 3, "bob");
    let ops = found(storage, 4, "#ops");
    let dev = found(storage, 5, "#dev");
    for room in [&ops, &dev] {
        ok(storage.set_member(room.id, &place(&ann, 6)));
        ok(storage.set_member(room.id, &place(&bob, 8)));
    }
    let heir = |storage: &S, room: &Room| ok(storage.first_heir(room.id)).map(|member| member.account);
    let declines = MemberRecord { declines: true, readded: None };
    let readded = MemberRecord { declines: false, readded: Some(Millis(0)) };
    ok(storage.set_member_record(ops.id, ann.id, &declines));
    ok(storage.set_member_record(ops.id, bob.id, &readded));
    assert_eq!([ann.id, bob.id].map(|account| ok(storage.member_record(ops.id, account))), [declines, readded]);
    assert_eq!((heir(storage, &ops), heir(storage, &dev)), (Some(bob.id), Some(ann.id)));
    ok(storage.set_member_record(ops.id, bob.id, &declines));
    assert_eq!(heir(storage, &ops), None);
    ok(storage.set_member_record(ops.id, ann.id, &MemberRecord::default()));
    assert_eq!(heir(storage, &ops), Some(ann.id));
    ok(storage.remove_room(&ops));
    assert_eq!(ok(storage.member_record(ops.id, bob.id)), MemberRecord::default());
}

fn entries<S: Storage>(storage: &S, mailbox: AccountId, stop_after: usize) -> Vec<MailboxItem> {
    entries_with(storage, mailbox, None, stop_after)
}

fn entries_with<S: Storage>(
    storage: &S,
    mailbox: AccountId,
    with: Option<AccountId>,
    stop_after: usize,
) -> Vec<MailboxItem> {
    let mut seen = Vec::new();
    ok(storage.entries(mailbox, with, &mut |entry| {
        seen.push(entry);
        seen.len() < stop_after
    }));
    seen
}

fn a_mailbox_is_walked_from_its_newest<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let ops = found(storage, 3, "#ops");
    say(storage, 4, &ann, &bob, "x");
    say(storage, 5, &bob, &bob, "x");
    ok(storage.remove_account(&ann));
    let second = enter(storage, 6, "ann");
    say(storage, 7, &bob, &second, "x");
    tell(storage, 8, &second, &ops, "x");
    let entry = |id, received, other: &Account| MailboxItem { id: MessageId(id), received, other: other.id };
    let all = [entry(7, false, &ann), entry(5, true, &bob), entry(4, true, &ann)];
    assert_eq!(entries(storage, bob.id, ALL), all, "a name is given by the first who had it");
    assert_eq!(entries(storage, bob.id, 2), all[..2]);
    assert_eq!(entries_with(storage, bob.id, Some(ann.id), ALL), [all[0], all[2]]);
    assert_eq!(entries_with(storage, bob.id, Some(second.id), ALL), []);
    assert_eq!(
        (ok(storage.partners(bob.id, ALL)), ok(storage.partners(bob.id, 1))),
        (vec![ann.id, bob.id], vec![ann.id])
    );
    assert_eq!(ok(storage.partners(ann.id, ALL)), []);
    assert_eq!(entries(storage, ops.id, ALL), [entry(8, true, &ann)]);
    assert_eq!((entries(storage, ann.id, ALL), entries(storage, AccountId(99), ALL)), (vec![], vec![]));
}

fn read_marks_are_kept<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    assert_eq!(ok(storage.read_up_to(ann.id, bob.id)), MessageId(0));
    ok(storage.set_read(ann.id, bob.id, MessageId(5)));
    ok(storage.set_read(ann.id, bob.id, MessageId(7)));
    assert_eq!(ok(storage.read_up_to(ann.id, bob.id)), MessageId(7));
    assert_eq!(ok(storage.read_up_to(bob.id, ann.id)), MessageId(0));
    ok(storage.remove_account(&ann));
    let second = enter(storage, 8, "ann");
    assert_eq!(ok(storage.read_up_to(second.id, bob.id)), MessageId(0), "a successor begins again");
}

/// The number of random operations: enough to delete and re-create each room many times.
const STEPS: u64 = 3_000;

fn a_walk_through_rooms_agrees_with_the_map<S: Storage>(storage: &mut S) {
    let mut map = MapStorage::new();
    let mut random = XorShift(0x2545_f491_4f6c_dd1d);
    let people: Vec<Account> = ["ann", "bob", "cyd"]
        .into_iter()
        .zip(1..)
        .map(|(word, id)| {
            enter(&mut map, id, word);
            enter(storage, id, word)
        })
        .collect();
    for index in 10..STEPS {
        let word = ["#a", "#b"][random.below(2)];
        let person = &people[random.below(3)];
        let Some(room) = ok(map.account_id(&name(word))).and_then(|id| ok(map.room(id))) else {
            assert_eq!(found(&mut map, index, word), found(storage, index, word));
            continue;
        };
        assert_eq!(ok(storage.account_id(&room.name)), Some(room.id), "at step {index}");
        match random.below(40) {
            0 => {
                ok(map.remove_room(&room));
                ok(storage.remove_room(&room));
            }
            1..=4 => {
                let member = RoomMember { read: MessageId(index / 2), ..place(person, index) };
                ok(map.set_member(room.id, &member));
                ok(storage.set_member(room.id, &member));
            }
            5 | 6 => {
                if let Some(member) = ok(map.member(room.id, person.id)) {
                    ok(map.remove_member(room.id, &member));
                    ok(storage.remove_member(room.id, &member));
                }
            }
            7 | 8 => {
                let members = index % 3;
                let creator = (index % 5 > 0).then_some(person.id);
                let room =
                    Room { members, creator, oldest: MessageId(index % 7), open: index % 2 == 0, ..room.clone() };
                ok(map.set_room(&room));
                ok(storage.set_room(&room));
            }
            9..=12 => {
                for id in ok(map.history(room.id, None, OLDEST, random.below(4))) {
                    ok(map.erase_room_messages(room.id, &[id]));
                    ok(storage.erase_room_messages(room.id, &[id]));
                }
            }
            13..=20 => {
                say(&mut map, index, person, &people[0], "x");
                say(storage, index, person, &people[0], "x");
                let marked = range(index.saturating_sub(9), index);
                assert_eq!(
                    ok(map.mark_delivered(people[0].id, marked)),
                    ok(storage.mark_delivered(people[0].id, marked))
                );
            }
            _ => {
                tell(&mut map, index, person, &room, "many words");
                tell(storage, index, person, &room, "many words");
            }
        }
        compare(&map, storage, &room, index);
        for person in &people {
            assert!(ok(storage.rooms_bound(person.id)) >= ok(map.rooms_of(person.id, ALL)).len() as u64);
            assert_eq!(ok(storage.rooms_of(person.id, ALL)), ok(map.rooms_of(person.id, ALL)), "at step {index}");
            assert_eq!(entries(storage, person.id, 9), entries(&map, person.id, 9), "at step {index}");
            assert_eq!(
                ok(storage.empty_rooms_of(person.id, ALL)),
                ok(map.empty_rooms_of(person.id, ALL)),
                "at step {index}"
            );
        }
        let said = MessageId(index.saturating_sub(random.below(60) as u64));
        assert_eq!(ok(storage.room_and_sender(said)), ok(map.room_and_sender(said)), "message {said} at step {index}");
    }
}

fn compare<S: Storage>(map: &MapStorage, storage: &S, room: &Room, index: u64) {
    let id = room.id;
    assert_eq!(ok(storage.room(id)), ok(map.room(id)), "at step {index}");
    assert_eq!(ok(storage.rooms_count()), ok(map.rooms_count()), "at step {index}");
    assert_eq!(ok(storage.oldest_room()), ok(map.oldest_room()), "at step {index}");
    assert_eq!(ok(storage.members(id, None, ALL)), ok(map.members(id, None, ALL)), "at step {index}");
    assert_eq!(ok(storage.first_member(id)), ok(map.first_member(id)), "at step {index}");
    assert_eq!(entries(storage, id, 200), entries(map, id, 200), "at step {index}");
    for page in [NEWEST, OLDEST] {
        let found = ok(storage.history(id, None, page, 9));
        let right = ok(map.history(id, None, page, 9));
        assert_eq!(found, right, "{page:?} at step {index}");
        for message in right {
            assert_eq!(
                ok(storage.message_in_mailbox(id, message)),
                ok(map.message_in_mailbox(id, message)),
                "at step {index}"
            );
        }
    }
}
