//! Who follows a thread, what `activity` lists, and which messages are top-level.

use super::*;
use crate::core::followers::record_of;
use crate::core::threads::{find_mailbox, find_root};
use crate::core::visible::Reach;
use crate::dispatch::reads;
use crate::grammar::numbers::{BLOCK, UNFOLLOW};
use crate::limits::{FOLLOWERS_MAX, ITEM_RECORDS_KEPT, THREAD_WALK_MAX};
use crate::{ActivityItem, ActivityRequest, ItemCause, ItemRecord};

const ANN: u64 = 1;
const BOB: u64 = 2;
const CYD: u64 = 3;
const DAN: u64 = 4;
const OPS: AccountId = AccountId(5);
const NOTHING: [&str; 0] = [];

/// Returns a state with four members of `#ops`. The next entry is 9.
pub(crate) fn team(format: u64) -> World {
    let mut world = World::default();
    world.state.set_format(format);
    say_all(
        &mut world,
        &["|1|ann", "|1|bob", "|1|cyd", "|1|dan", "ann#1|14|#ops", "bob#2|14|#ops", "cyd#3|14|#ops", "dan#4|14|#ops"],
    );
    world
}

/// Returns a state in which bob's message 10 replies to ann's message 9.
fn thread() -> World {
    let mut world = team(Feature::Followers.format());
    say_all(&mut world, &["ann#1|5|#ops|root", "bob#2|26|#ops|9|x"]);
    world
}

pub(crate) fn say_all(world: &mut World, lines: &[&str]) {
    for line in lines {
        assert!(world.say(line).starts_with("ok|"), "{line}");
    }
}

fn items(world: &World, account: u64) -> Vec<String> {
    let wanted = ActivityRequest { range: IdRange::after(MessageId(0)), limit: 50, only_new: false };
    let query = reads::ListActivity { account: AccountId(account), room: None, wanted };
    let page = world.state.read(query).expect("it is allowed");
    let describe = |ActivityItem { message, is_mention, is_new, .. }| {
        format!("{} {}{}", message.id, if is_mention { "mention" } else { "reply" }, if is_new { "" } else { " seen" })
    };
    page.items.into_iter().map(describe).collect()
}

fn top_level(world: &World) -> Vec<u64> {
    let room = Name::from_stored("#ops");
    let page = HistoryPage::Before(MessageId::MAX);
    let query = reads::SelectTopLevel { account: AccountId(DAN), room, page, limit: 50 };
    let (_, ids, _) = world.state.read(query).expect("it is allowed");
    ids.iter().map(|id| id.0).collect()
}

fn waiting_for_away(world: &World, account: u64) -> u64 {
    let summary = world.state.read(reads::SummarizeUnread { account: AccountId(account) }).expect("it is allowed");
    summary.map_or(0, |summary| summary.messages)
}

#[test]
fn writers_and_named_people_follow_but_not_everyone_after_all() {
    let mut world = thread();
    say_all(&mut world, &["bob#2|&cyd|26|#ops|10|@cyd", "bob#2|&all|26|#ops|9|@all", "ann#1|26|#ops|9|x"]);
    assert_eq!(items(&world, ANN), ["12 mention", "11 reply", "10 reply"]);
    assert_eq!(items(&world, BOB), ["13 reply"]);
    assert_eq!(items(&world, CYD), ["13 reply", "12 mention", "11 mention"]);
    assert_eq!(items(&world, DAN), ["12 mention"]);
    let [Effect::Followed { accounts, .. }, Effect::MessagePosted { facts, .. }] = &world.effects[..] else {
        panic!("{:?}", world.effects)
    };
    assert_eq!(
        (&accounts[..], &facts[..]),
        (&[AccountId(BOB), AccountId(CYD)][..], &[Fact::Replied(MessageId(9))][..])
    );
    assert_eq!(waiting_for_away(&world, BOB), 1);
}

#[test]
fn an_author_who_unfollows_is_still_mentioned_but_not_notified_until_named() {
    let mut world = thread();
    say_all(&mut world, &["|mark||1:5:10", "ann#1|60|10", "bob#2|26|#ops|9|x"]);
    assert_eq!(world.state.mentions(AccountId(ANN), IdRange::after(MessageId(10)), 9), Ok(vec![MessageId(13)]));
    assert_eq!(waiting_for_away(&world, ANN), 0);
    say_all(&mut world, &["bob#2|&ann|26|#ops|9|@ann", "bob#2|26|#ops|9|x"]);
    assert_eq!(items(&world, ANN), ["15 reply", "14 mention", "10 reply seen"]);
}

#[test]
fn an_acknowledgement_follows_in_old_and_new_threads_and_a_repeat_notifies_no_follower() {
    for first_format in [Feature::Followers.format() - 1, Feature::Followers.format()] {
        let mut world = team(first_format);
        say_all(&mut world, &["ann#1|35|#ops||disk||full", "bob#2|26|#ops|9|x", "cyd#3|36|9"]);
        world.state.set_format(Feature::Followers.format());
        say_all(&mut world, &["dan#4|26|#ops|9|do not restart the broker"]);
        assert_eq!(items(&world, CYD), ["12 reply"]);
        say_all(&mut world, &["ann#1|35|#ops||disk||fuller"]);
        assert_eq!(items(&world, BOB), ["12 reply"]);
        assert_eq!(items(&world, DAN), NOTHING);
    }
}

#[test]
fn an_item_outlasts_a_skim_until_it_is_seen_or_read() {
    let mut world = thread();
    say_all(
        &mut world,
        &["bob#2|26|#ops|9|x", "bob#2|&ann|5|#ops|@ann", "ann#1|63|#ops|11", "ann#1|63|#ops|12", "ann#1|62|11,99"],
    );
    assert_eq!(items(&world, ANN), ["12 mention", "11 reply seen", "10 reply"]);
    assert_eq!(waiting_for_away(&world, ANN), 2);
    say_all(&mut world, &["|mark||1:5:10"]);
    assert_eq!(items(&world, ANN), ["12 mention", "11 reply seen", "10 reply seen"]);
    say_all(&mut world, &["|mark||1:5:12"]);
    assert_eq!((waiting_for_away(&world, ANN), world.state.seen_mark(OPS, AccountId(ANN))), (0, Ok(None)));
}

#[test]
fn an_item_ends_with_its_message_its_room_the_membership_or_a_block() {
    for end in ["bob#2|8|10", "ann#1|21|#ops", "ann#1|15|#ops", "ann#1|29|bob"] {
        let mut world = thread();
        say_all(&mut world, &[end]);
        assert_eq!(items(&world, ANN), NOTHING, "{end}");
    }
}

#[test]
fn a_suspended_follower_is_not_notified_and_a_deleted_one_has_no_heir() {
    let mut world = thread();
    say_all(&mut world, &["operator|@k|suspend|ann", "bob#2|4", "|1|bob", "bob#13|14|#ops", "cyd#3|26|#ops|9|x"]);
    assert_eq!(waiting_for_away(&world, ANN), 0);
    assert_eq!(items(&world, 13), NOTHING);
}

#[test]
fn a_thread_without_its_root_stays_in_the_room_and_keeps_its_followers() {
    let mut world = thread();
    say_all(&mut world, &["bob#2|26|#ops|9|x", "bob#2|65|#ops|9|x"]);
    assert_eq!(top_level(&world), [12, 9]);
    say_all(&mut world, &["ann#1|8|9", "bob#2|26|#ops|10|x"]);
    assert_eq!(top_level(&world), [12, 10]);
    assert_eq!(items(&world, ANN)[0], "14 reply");
    say_all(&mut world, &["ann#1|8|10,11,12"]);
    assert_eq!((top_level(&world), world.state.thread_record(OPS, MessageId(9))), (vec![14], Ok(None)));
}

#[test]
fn a_reply_that_a_long_thread_would_leave_out_is_shown_in_the_room() {
    let mut world = thread();
    say_all(&mut world, &["ann#1|26|#ops|9|x"; THREAD_WALK_MAX]);
    say_all(&mut world, &["ann#1|26|#ops|10|x"]);
    assert_eq!(top_level(&world), [world.index]);
}

#[test]
fn a_full_thread_and_a_direct_one_refuse_a_follower() {
    let mut world = thread();
    for n in 2..FOLLOWERS_MAX {
        let id = world.index + 1;
        say_all(&mut world, &[&format!("|1|u{n}"), &format!("u{n}#{id}|14|#ops"), &format!("u{n}#{id}|59|9")]);
    }
    assert_eq!(world.say("cyd#3|59|9"), "err|TOO_MANY");
    say_all(&mut world, &["ann#1|5|bob|x"]);
    let id = world.index;
    assert_eq!(
        [world.say(&format!("bob#2|59|{id}")), world.say(&format!("cyd#3|59|{id}"))],
        ["err|FORBIDDEN", "err|NO_SUCH_MESSAGE"]
    );
}

#[test]
fn the_oldest_records_of_an_account_are_dropped() {
    let mut world = thread();
    for _ in 0..ITEM_RECORDS_KEPT + 300 {
        world.index += 1;
        let record = ItemRecord { id: MessageId(world.index), to: OPS, cause: ItemCause::Followed, is_seen: true };
        let Ok(()) = world.state.set_item_record(AccountId(ANN), &record);
    }
    say_all(&mut world, &["bob#2|26|#ops|9|x"; 200]);
    let Ok(records) = world.state.item_records(AccountId(ANN), IdRange::after(MessageId(0)), usize::MAX);
    assert!((ITEM_RECORDS_KEPT..ITEM_RECORDS_KEPT + 200).contains(&records.len()), "{}", records.len());
}

fn followers(world: &World) -> Vec<u64> {
    let Ok(record) = world.state.thread_record(OPS, MessageId(9));
    record.expect("it has replies").followers.iter().map(|account| account.0).collect()
}

#[test]
fn the_reply_of_a_blocked_sender_is_not_stored_for_a_follower() {
    let mut world = thread();
    say_all(&mut world, &[&format!("bob#2|{BLOCK}|cyd"), "cyd#3|26|#ops|9|x"]);
    let has_item = |account| world.state.item_record(AccountId(account), MessageId(12)) != Ok(None);
    assert_eq!([ANN, BOB].map(has_item), [true, false]);
}

#[test]
fn a_former_member_stops_following() {
    let mut world = thread();
    say_all(&mut world, &["bob#2|15|#ops", "cyd#3|26|#ops|9|x"]);
    assert_eq!(followers(&world), [ANN, CYD]);
}

#[test]
fn the_repeat_of_an_alert_undoes_no_unfollow() {
    let mut world = team(crate::NEWEST_FORMAT);
    say_all(
        &mut world,
        &[
            "ann#1|35|#ops||disk||91 %",
            "bob#2|26|#ops|9|x",
            &format!("ann#1|{UNFOLLOW}|9"),
            "ann#1|35|#ops||disk||99 %",
        ],
    );
    assert_eq!(world.state.original(MessageId(12)), Ok(Some(MessageId(9))));
    assert_eq!(followers(&world), [BOB]);
}

#[test]
fn a_mention_of_the_room_concerns_only_those_who_were_in_it() {
    let mut world = thread();
    say_all(&mut world, &["dan#4|15|#ops", "ann#1|&all|5|#ops|@all", "dan#4|14|#ops", "ann#1|&all|5|#ops|@all"]);
    assert_eq!(items(&world, DAN), ["14 mention"]);
}

#[test]
fn the_repeat_of_an_alert_counts_as_a_reply() {
    let mut world = team(crate::NEWEST_FORMAT);
    say_all(&mut world, &["ann#1|35|#ops||disk||91 %", "bob#2|26|#ops|9|x", "ann#1|35|#ops||disk||99 %"]);
    assert_eq!(world.state.thread_record(OPS, MessageId(9)).map(|record| record.map(|one| one.replies)), Ok(Some(2)));
}

#[test]
fn only_a_follower_is_remembered_as_having_unfollowed() {
    let mut world = thread();
    say_all(&mut world, &["bob#2|60|9", "cyd#3|60|9"]);
    let Ok(record) = world.state.thread_record(OPS, MessageId(9));
    assert_eq!(Vec::from_iter(record.expect("it has replies").unfollowers), [AccountId(BOB)]);
}

#[test]
fn a_read_counts_each_message_of_a_thread_as_work() {
    let mut world = team(Feature::Followers.format() - 1);
    say_all(&mut world, &["ann#1|5|#ops|root", "bob#2|26|#ops|9|x", "bob#2|26|#ops|10|x", "bob#2|26|#ops|11|x"]);
    let [mut root, mut mailbox, mut record] = [0; 3];
    assert_eq!(find_root(&world.state, MessageId(12), &mut root), Ok(MessageId(9)));
    assert_eq!(find_mailbox(&world.state, AccountId(ANN), Reach::Joined, MessageId(12), &mut mailbox), Ok(Some(OPS)));
    assert_eq!(record_of(&world.state, OPS, MessageId(9), &mut record).map(|one| one.replies), Ok(3));
    // The record needs three replies, the link of each, and the mention of ann in the first.
    assert_eq!([root, mailbox, record], [3, 1, 7]);
}
