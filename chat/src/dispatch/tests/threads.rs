//! Which messages form a thread, and who may read and count them.

use super::*;
use crate::dispatch::reads;
use crate::limits::THREAD_WALK_MAX;
use crate::{ErrCode, Fact, Feature, HistoryPage, ThreadPage};

const ANN: u64 = 1;
const BOB: u64 = 2;
const OUTSIDER: u64 = 3;
const OLDEST: HistoryPage<MessageId> = HistoryPage::After(MessageId(0));
const NEWEST: HistoryPage<MessageId> = HistoryPage::Before(MessageId::MAX);

/// Returns a state in which ann has sent message 6 to `chat`, and then one reply to each of `originals`.
fn world(chat: &str, originals: &[u64]) -> World {
    let mut world = World::default();
    world.state.set_format(Feature::Profiles.format());
    let send = format!("ann#1|5|{chat}|x");
    for line in ["|1|ann", "|1|bob", "|1|cyd", "ann#1|14|#ops", "bob#2|14|#ops", &send] {
        world.say(line);
    }
    for original in originals {
        world.say(&send);
        let Ok(()) = world.state.set_fact(MessageId(world.index), &Fact::Replied(MessageId(*original)), true);
    }
    world
}

/// The root, the messages, and the position of the next page.
type Page = (u64, Vec<u64>, Option<u64>);

fn read(world: &World, account: u64, id: u64, page: HistoryPage<MessageId>, limit: usize) -> Option<Page> {
    match world.state.read(reads::SelectThread { account: AccountId(account), id: MessageId(id), page, limit }) {
        Ok(ThreadPage { root, ids, next, .. }) => {
            Some((root.0, ids.iter().map(|id| id.0).collect(), next.map(|id| id.0)))
        }
        Err(ErrCode::NoSuchMessage) => None,
        other => panic!("{other:?}"),
    }
}

fn count(world: &World, account: u64, ids: &[u64]) -> Vec<(u64, u64)> {
    let query = reads::CountReplies {
        account: AccountId(account),
        ids: ids.iter().copied().map(MessageId).collect(),
        with_details: false,
    };
    let (counts, _) = world.state.read(query).expect("it is allowed");
    counts.into_iter().map(|thread| (thread.root.0, thread.replies)).collect()
}

#[test]
fn a_thread_has_replies_of_any_depth_in_order() {
    let world = world("#ops", &[6, 7, 6, 8]);
    assert_eq!(read(&world, BOB, 10, OLDEST, 5), Some((6, vec![6, 7, 8, 9, 10], None)));
    assert_eq!(read(&world, BOB, 6, OLDEST, 2), Some((6, vec![6, 7], Some(7))));
    assert_eq!(read(&world, BOB, 6, NEWEST, 3), Some((6, vec![8, 9, 10], Some(8))));
    assert_eq!(read(&world, BOB, 6, HistoryPage::Before(MessageId(8)), 3), Some((6, vec![6, 7], None)));
    assert_eq!(count(&world, BOB, &[10, 7, 6, 99]), [(6, 4)]);
}

#[test]
fn an_outsider_reads_only_the_threads_of_public_rooms() {
    for (chat, is_public) in [("#ops", true), ("#ops", false), ("bob", false)] {
        let mut world = world(chat, &[6]);
        if !is_public {
            assert!(world.say("ann#1|20|#ops|access|closed").starts_with("ok|"));
        }
        assert_eq!(read(&world, OUTSIDER, 6, OLDEST, 5), is_public.then(|| (6, vec![6, 7], None)));
        assert_eq!(count(&world, OUTSIDER, &[6, 7]), []);
    }
}

#[test]
fn a_walk_finds_more_direct_replies_than_it_reads_at_a_time() {
    let originals = Vec::from_iter((7..47).map(|id| if id % 5 == 0 { id - 1 } else { 6 }));
    assert_eq!(count(&world("#ops", &originals), BOB, &[6]), [(6, 40)]);
}

#[test]
fn a_thread_outlives_its_root() {
    let mut world = world("#ops", &[6, 6]);
    world.say("ann#1|8|6");
    assert_eq!(read(&world, BOB, 6, OLDEST, 5), Some((6, vec![7, 8], None)));
}

#[test]
fn a_direct_thread_leaves_out_what_the_reader_has_erased() {
    let mut world = world("bob", &[6, 6]);
    world.say("bob#2|8|7");
    assert_eq!(read(&world, BOB, 6, OLDEST, 2), Some((6, vec![6], Some(7))));
    assert_eq!((count(&world, ANN, &[6]), count(&world, BOB, &[6])), (vec![(6, 2)], vec![(6, 1)]));
}

#[test]
fn a_long_thread_is_counted_up_to_the_limit_and_read_to_its_end() {
    let world = world("#ops", &[6; THREAD_WALK_MAX + 5]);
    assert_eq!(count(&world, BOB, &[6]), [(6, THREAD_WALK_MAX as u64)]);
    assert_eq!(read(&world, BOB, 6, NEWEST, 1), Some((6, vec![world.index], Some(world.index))));
}

#[test]
fn the_details_of_a_thread_name_no_reply_that_the_reader_has_erased() {
    let mut world = super::script::play("ann#1|5|bob|root, bob#2|26|ann|8|mine, ann#1|26|bob|8|hers, bob#2|8|10");
    super::script::resume(&mut world, "bob#2|5|#ops|root, cyd#3|26|#ops|12|x, cyd unfollow|12");
    let details = |account, root| {
        let query = reads::CountReplies { account: AccountId(account), ids: vec![MessageId(root)], with_details: true };
        let details = world.state.read(query).expect("it is allowed").0.remove(0).details.expect("they were asked for");
        (Vec::from_iter(details.names.iter().map(Name::to_string)).join(" "), details.is_following)
    };
    assert_eq!([details(ANN, 8), details(BOB, 8)], [("ann bob".to_owned(), false), ("bob".to_owned(), false)]);
    assert_eq!([details(BOB, 12).1, details(3, 12).1], [true, false]);
}

#[test]
fn the_details_of_a_long_thread_have_the_newest_reply_that_the_reader_has_not_erased() {
    let mut world = world("bob", &[6; THREAD_WALK_MAX + 5]);
    let last = world.index;
    world.say(&format!("bob#2|8|{last}"));
    let query = reads::CountReplies { account: AccountId(BOB), ids: vec![MessageId(6)], with_details: true };
    let details = world.state.read(query).expect("it is allowed").0.remove(0).details.expect("they were asked for");
    assert_eq!(details.newest.map(|(id, _)| id.0), Some(last - 1));
}

fn top_level(world: &World, page: HistoryPage<MessageId>, limit: usize) -> (Vec<u64>, Option<u64>) {
    let query = reads::SelectTopLevel { account: AccountId(BOB), room: Name::from_stored("#ops"), page, limit };
    let (_, ids, next) = world.state.read(query).expect("it is allowed");
    (ids.iter().map(|id| id.0).collect(), next.map(|id| id.0))
}

#[test]
fn a_page_of_top_level_messages_continues_after_the_last_one_that_it_has_or_has_skipped() {
    let mut world = world("#ops", &[6, 6]);
    for _ in 9..=11 {
        world.say("ann#1|5|#ops|x");
    }
    assert_eq!(top_level(&world, NEWEST, 2), (vec![11, 10], Some(10)));
    assert_eq!(top_level(&world, HistoryPage::Before(MessageId(10)), 9), (vec![9, 6], None));
    assert_eq!(top_level(&self::world("#ops", &[6; 600]), OLDEST, 9), (vec![6], Some(505)));
}

#[test]
fn the_oldest_reply_is_top_level_only_if_its_root_is_gone() {
    let mut world = world("#ops", &[6, 6]);
    let after_root = HistoryPage::After(MessageId(6));
    assert_eq!(top_level(&world, after_root, 9), (vec![], None));
    world.say("ann#1|8|6");
    assert_eq!(top_level(&world, after_root, 9), (vec![7], None));
}
