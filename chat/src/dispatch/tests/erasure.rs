//! An operator finds and erases messages, closes an account by its id, and gives a room to another owner.

use super::*;
use crate::dispatch::reads;
use crate::limits::{ERASE_IDS_MAX, SENDER_SCAN_MAX};
use crate::{ErasureCursor, ErasureSearch, ErasureTarget, Feature};

const ANN: u64 = 1;
const BOB: u64 = 2;
const OPS: u64 = 4;

/// Returns a state with the accounts ann#1, bob#2 and cyd#3, and the room #ops with the first two in it. The next entry is 6.
fn ops() -> World {
    let mut world = World::default();
    world.state.set_format(Feature::Moderation.format());
    play(&mut world, &["|1|ann", "|1|bob", "|1|cyd", "ann#1|14|#ops", "bob#2|14|#ops"]);
    world
}

fn play(world: &mut World, lines: &[&str]) {
    for line in lines {
        let outcome = world.say(line);
        assert!(outcome.starts_with("ok|"), "{line}: {outcome}");
    }
}

fn mailbox(world: &World, id: u64) -> Vec<u64> {
    let Ok(ids) = world.state.history(AccountId(id), None, HistoryPage::After(MessageId(0)), usize::MAX);
    ids.iter().map(|id| id.0).collect()
}

/// Returns the events of the last command as `recipient: chat|what|by|value`.
fn events(world: &World) -> Vec<String> {
    let describe = |effect: &Effect| {
        let (recipient, event) = match effect {
            Effect::Event(event) => ("members".to_owned(), event),
            Effect::NotifyAccount { account, event } => (account.to_string(), event),
            other => panic!("{other:?}"),
        };
        format!("{recipient}: {}|{}|{}|{}", event.chat, event.what.as_str(), event.by, event.value)
    };
    world.effects.iter().map(describe).collect()
}

/// Searches from `cursor` to the newest message, and returns the ids that it found and where it ended.
fn search(world: &World, target: &ErasureTarget, mut cursor: ErasureCursor) -> (Vec<u64>, ErasureCursor) {
    let mut found = Vec::new();
    for _ in 0..10 {
        let query = reads::FindErasable { search: ErasureSearch { target: target.clone(), cursor } };
        let page = world.state.read(query).expect("it is allowed");
        assert!(page.ids.len() <= ERASE_IDS_MAX);
        found.extend(page.ids.iter().map(|id| id.0));
        cursor = page.cursor;
        if page.is_last {
            return (found, cursor);
        }
    }
    panic!("the search does not end");
}

fn sent_by_bob() -> ErasureTarget {
    ErasureTarget::SentBy(Name::from_stored("bob"))
}

#[test]
fn listed_messages_are_erased_for_everyone_with_one_event_for_each_chat() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|#ops|6", "ann#1|5|bob|7", "bob#2|5|ann|8", "bob#2|5|bob|9", "bob#2|5|#ops|10"]);
    assert_eq!(world.say("operator|@k|8|6,7,8,9"), "ok|erased|4");
    let expected = [
        "members: #ops|erased|@operator|6",
        "1: bob|erased|@operator|7,8",
        "2: ann|erased|@operator|7,8",
        "2: bob|erased|@operator|9",
    ];
    assert_eq!(events(&world), expected);
    assert_eq!([ANN, BOB, OPS].map(|id| mailbox(&world, id)), [vec![], vec![], vec![10]]);
    assert_eq!(world.waiting(BOB), []);
    assert_eq!(world.say("operator|@k|8|6,7,8,9"), "ok|erased|4", "a repeat gets the first outcome");
    assert_eq!(world.effects, []);
}

#[test]
fn nothing_is_erased_if_one_listed_message_does_not_exist() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|#ops|6", "ann#1|5|bob|7", "cyd#3|5|cyd|8", "cyd#3|4"]);
    let before = world.state.clone();
    for ids in ["6,7,99", "1,6", "4,7", "6,8", "0"] {
        assert_eq!(world.say(&format!("operator|@k|8|{ids}")), "err|NO_SUCH_MESSAGE", "{ids}");
        assert_eq!((&world.state, &world.effects[..]), (&before, &[][..]), "{ids}");
    }
}

#[test]
fn only_accounts_that_still_have_a_message_are_told() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|bob|6", "cyd#3|5|bob|7", "ann#1|8|6", "cyd#3|4"]);
    assert_eq!(world.say("operator|@k|8|6,7"), "ok|erased|2");
    assert_eq!(events(&world), ["2: ann|erased|@operator|6", "2: cyd|erased|@operator|7"]);
}

#[test]
fn a_batch_skips_missing_messages_and_those_of_others() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|#ops|6", "bob#2|5|#ops|7", "ann#1|5|bob|8", "bob#2|5|ann|9"]);
    assert_eq!(world.say("operator|erase|bob|6,7,8,9,99"), "ok|erased|2");
    assert_eq!(world.say("operator|erase|#ops|6,7,8"), "ok|erased|1");
    assert_eq!(world.say("operator|erase|#ops|6,7,8"), "ok|erased|0");
    assert_eq!([ANN, BOB, OPS].map(|id| mailbox(&world, id)), [vec![8], vec![8], vec![]]);
}

#[test]
fn a_room_without_members_is_deleted_with_its_last_message() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|#ops|6", "ann#1|5|#ops|7", "ann#1|15|#ops", "bob#2|15|#ops", "operator|@k|8|7"]);
    assert!(world.state.room(AccountId(OPS)).is_ok_and(|room| room.is_some()));
    play(&mut world, &["operator|@l|8|6"]);
    assert_eq!(world.state.room(AccountId(OPS)), Ok(None));
}

#[test]
fn closing_by_id_spares_a_later_account_of_the_name() {
    let mut world = ops();
    assert_eq!(world.say("operator|@a|4|bob|1"), "err|NO_SUCH_USER");
    assert_eq!(world.say("operator|@b|4|bob|2"), "ok|deleted");
    assert_eq!(world.say("operator|@c|1|bob|$x"), "ok|created|8");
    assert_eq!(world.say("operator|@d|4|bob|2"), "ok|deleted");
    assert_eq!(world.state.account_id(&Name::from_stored("bob")), Ok(Some(AccountId(8))));
}

#[test]
fn a_room_is_given_only_to_a_member() {
    let mut world = ops();
    assert_eq!(world.say("operator|@k|20|#dev|owner|bob"), "err|NO_SUCH_ROOM");
    assert_eq!(world.say("operator|@k|20|#ops|owner|dan"), "err|NO_SUCH_USER");
    assert_eq!(world.say("operator|@k|20|#ops|owner|cyd"), "err|NOT_A_MEMBER");
    play(&mut world, &["ann#1|20|#ops|owner|*", "operator|@k|20|#ops|owner|bob"]);
    assert_eq!(events(&world), ["members: #ops|owner|@operator|bob"]);
    // The previous owner's offer to the next account that joins has ended.
    play(&mut world, &["cyd#3|14|#ops", "bob#2|20|#ops|topic|x"]);
    assert_eq!(world.say("ann#1|20|#ops|topic|x"), "err|FORBIDDEN");
}

#[test]
fn a_search_of_a_room_finds_exactly_the_messages_before_the_time() {
    let mut world = ops();
    play(&mut world, &["ann#1|5|#ops|x"; ERASE_IDS_MAX + 2]);
    for count in [0, 1, ERASE_IDS_MAX as u64, ERASE_IDS_MAX as u64 + 1] {
        let target = ErasureTarget::RoomBefore(Name::from_stored("#ops"), time_of(6 + count));
        assert_eq!(search(&world, &target, ErasureCursor::default()).0, Vec::from_iter(6..6 + count));
    }
}

#[test]
fn a_search_by_sender_continues_across_full_and_empty_pages() {
    let mut world = ops();
    play(&mut world, &["bob#2|5|#ops|x"; ERASE_IDS_MAX + 1]);
    let mut expected = mailbox(&world, OPS);
    play(&mut world, &vec!["ann#1|5|#ops|x"; 2 * SENDER_SCAN_MAX]);
    play(&mut world, &["bob#2|5|cyd|x"]);
    expected.push(world.index);
    assert_eq!(search(&world, &sent_by_bob(), ErasureCursor::default()).0, expected);
}

#[test]
fn a_search_by_sender_stays_with_the_account_that_it_began_with() {
    let mut world = ops();
    play(&mut world, &["bob#2|5|ann|6"]);
    let (found, cursor) = search(&world, &sent_by_bob(), ErasureCursor::default());
    assert_eq!(found, [6]);
    play(&mut world, &["bob#2|5|ann|7", "bob#2|4", "|1|bob", "bob#9|5|ann|10"]);
    assert_eq!(search(&world, &sent_by_bob(), cursor).0, [7]);
    assert_eq!(search(&world, &sent_by_bob(), ErasureCursor::default()).0, [10]);
}

#[test]
fn malformed_erasures_are_not_read_from_the_log() {
    let too_many: Vec<_> = (0..=ERASE_IDS_MAX).map(|id| id.to_string()).collect();
    let too_many = format!("@k|8|{}", too_many.join(","));
    for request in ["8|6", "@k|8|", "@k|8|7,6", "@k|erase|bob|6", "erase|bob", "@k|20|ann|owner|bob", &too_many] {
        assert_eq!(Command::parse(&format!("operator|{request}")), None, "{request}");
    }
}
