//! The pages of `activity`: what they select, where they end, and what an item shows.

use super::followers::{say_all, team};
use crate::dispatch::reads;
use crate::{ActivityPage, ActivityRequest, EventKind, NEWEST_FORMAT};

use super::*;

const EVERYTHING: ActivityRequest =
    ActivityRequest { range: IdRange { from: MessageId(0), to: MessageId::MAX }, limit: 50, only_new: false };
const NEW: ActivityRequest = ActivityRequest { only_new: true, ..EVERYTHING };

fn after(lines: &[&str]) -> World {
    let mut world = team(NEWEST_FORMAT);
    say_all(&mut world, lines);
    world
}

/// Returns ann's page.
fn page(world: &World, room: Option<u64>, wanted: ActivityRequest) -> ActivityPage {
    let query = reads::ListActivity { account: AccountId(1), room: room.map(AccountId), wanted };
    world.state.read(query).expect("it is allowed")
}

fn ids(page: &ActivityPage) -> Vec<u64> {
    page.items.iter().map(|item| item.message.id.0).collect()
}

#[test]
fn a_page_has_the_newest_items_of_its_range_and_says_whether_more_follow() {
    let world = after(&["bob#2|&all|5|#ops|@all"; 3]);
    for (from, limit, listed, next) in
        [(0, 2, &[11, 10][..], Some(MessageId(10))), (0, 3, &[11, 10, 9], None), (11, 3, &[11], None)]
    {
        let range = IdRange::new(MessageId(from), MessageId::MAX);
        let page = page(&world, None, ActivityRequest { range, limit, only_new: false });
        assert_eq!((&ids(&page)[..], page.next, page.examined), (listed, next, listed.len()));
    }
}

#[test]
fn a_page_ends_early_after_much_work() {
    let mut world = after(&["bob#2|&ann|5|#ops|@ann"; 1_050]);
    let full = page(&world, None, ActivityRequest { limit: 100, ..EVERYTHING });
    assert_eq!((full.items.len(), full.next), (50, Some(MessageId(1_009))));
    say_all(&mut world, &["ann#1|29|bob"]);
    let empty = page(&world, None, EVERYTHING);
    assert_eq!((empty.items.len(), empty.next), (0, Some(MessageId(59))));
}

#[test]
fn only_new_items_or_those_of_one_room_can_be_selected() {
    let mut world = after(&["ann#1|14|#dev", "bob#2|14|#dev", "bob#2|&ann|5|#dev|@ann", "ann#1|&all|5|#ops|@all"]);
    say_all(&mut world, &["bob#2|&ann|5|#ops|@ann"; 3]);
    say_all(&mut world, &["|mark||1:5:13", "ann#1|62|15"]);
    assert_eq!(ids(&page(&world, None, EVERYTHING)), [15, 14, 13, 11]);
    assert_eq!(ids(&page(&world, None, NEW)), [14, 11]);
    assert_eq!(ids(&page(&world, Some(9), EVERYTHING)), [11]);
}

#[test]
fn a_mention_in_a_direct_chat_is_listed_but_not_among_the_new_ones() {
    let mut world = after(&["bob#2|&ann|5|ann|@ann"]);
    let is_new = |world: &World| Vec::from_iter(page(world, None, EVERYTHING).items.iter().map(|item| item.is_new));
    assert_eq!((is_new(&world), ids(&page(&world, None, NEW))), (vec![true], vec![]));
    say_all(&mut world, &["|mark||1:2:9"]);
    assert_eq!(is_new(&world), [false]);
}

#[test]
fn a_reply_is_shown_with_its_root() {
    let world = after(&["bob#2|&ann|5|#ops|@ann, look", "cyd#3|26|#ops|9|done"]);
    let mut lines = bytes::BytesMut::new();
    for item in page(&world, None, EVERYTHING).items {
        item.write(&mut lines);
    }
    let expected = "activity|10|#ops|reply|new\n\
                    activity_message|10|9|cyd|2026-01-02T03:04:05.010Z|done\n\
                    activity_root|10|bob|@ann, look\n\
                    activity|9|#ops|mention|new\n\
                    activity_message|9||bob|2026-01-02T03:04:05.009Z|@ann, look\n";
    assert_eq!(String::from_utf8_lossy(&lines), expected);
}

#[test]
fn the_accounts_devices_learn_only_of_what_is_newly_seen() {
    let mut world = after(&["bob#2|&ann|5|#ops|@ann", "bob#2|&ann|5|#ops|@ann", "ann#1|5|#ops|x", "ann#1|62|9"]);
    say_all(&mut world, &["ann#1|62|9,10,11"]);
    let [Effect::NotifyAccount { account: AccountId(1), event }] = &world.effects[..] else {
        panic!("{:?}", world.effects)
    };
    assert_eq!((event.what, &*event.value), (EventKind::Seen, "10"));
}

#[test]
fn a_skim_moves_the_read_mark_of_a_member_only_forwards() {
    let mut world = after(&["bob#2|5|#ops|x", "bob#2|5|#ops|x", "ann#1|63|#ops|10", "ann#1|63|#ops|9"]);
    let Ok(member) = world.state.member(AccountId(5), AccountId(1));
    assert_eq!(member.map(|member| member.read), Some(MessageId(10)));
    say_all(&mut world, &["ann#1|15|#ops"]);
    assert_eq!(world.say("ann#1|63|#ops|10"), "err|NOT_A_MEMBER");
}

#[test]
fn the_entries_of_threads_and_activity_are_read_back_as_they_were_printed() {
    for line in ["ann#1|59|9", "ann#1|60|9", "ann#1|62|9,10", "ann#1|63|#ops|9"] {
        assert_eq!(Command::parse(line).expect("a command").to_string(), line);
    }
}

#[test]
fn a_new_item_is_found_behind_many_that_were_read_in_another_room() {
    let mut world = after(&["ann#1|14|#dev", "bob#2|14|#dev", "bob#2|&ann|5|#dev|@ann"]);
    say_all(&mut world, &["bob#2|&ann|5|#ops|@ann"; 1_100]);
    say_all(&mut world, &["|mark||1:5:1110"]);
    let new = page(&world, None, NEW);
    assert_eq!((ids(&new), new.next), (vec![1_111, 11], None));
    assert!(new.examined < 150, "{} are examined", new.examined);
}
