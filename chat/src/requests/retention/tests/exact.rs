//! From format 9 on, the retention removes only what was delivered, or sent to a room, while it was in force.

use super::*;
use crate::{Feature, protect_earlier_history};

const ROOM: u64 = 3;
const HOUR_MS: u64 = 60 * 60 * 1_000;

impl World {
    /// Ann, bob and the room #ops, in format 8.
    fn with_room() -> Self {
        let mut world = Self::new();
        world.state.set_format(Feature::ExactRetention.format() - 1);
        world.says("ann#1|14|#ops");
        world
    }

    fn upgraded(mut self) -> Self {
        self.index += 1;
        self.state.set_format(Feature::ExactRetention.format());
        let Ok(()) =
            protect_earlier_history(&mut self.state, Feature::ExactRetention.format() - 1, MessageId(self.index));
        self
    }

    /// Ann sends a message. Returns its id.
    fn send(&mut self, quota: &Quota, to: &str) -> u64 {
        assert!(self.says_under(quota, &format!("ann#1|5|{to}|x")).starts_with("ok|sent|"));
        self.index
    }

    /// Days pass under the retention, with steps each hour.
    fn run_for(&mut self, days: u64) {
        for hour in self.day * 24..(self.day + days) * 24 {
            let step = format!("|expire|{}|{}", hour * HOUR_MS, self.index);
            assert!((0..100).any(|_| !self.says(&step).ends_with("|more")), "the steps do not end");
        }
        self.day += days;
    }
}

#[test]
fn room_messages_sent_without_a_retention_are_kept_also_between_two_retentions() {
    let mut world = World::with_room().upgraded();
    let [before, _, between, _] = [Quota::NONE, MONTH, Quota::NONE, MONTH].map(|quota| world.send(&quota, "#ops"));
    world.run_for(29);
    assert_eq!(world.history(ROOM).len(), 4);
    world.run_for(3);
    assert_eq!(world.history(ROOM), [before, between]);
    assert_eq!(world.state.room(AccountId(ROOM)).map(|room| room.map(|room| room.newest.0)), Ok(Some(between)));
    assert_eq!(world.state.oldest_delivery(), Ok(None));
}

#[test]
fn nothing_is_recorded_without_a_retention() {
    let mut world = World::with_room().upgraded();
    world.send(&Quota::NONE, "#ops");
    world.send(&Quota::NONE, "bob");
    world.says_under(&Quota::NONE, "|mark|2:1-99");
    assert_eq!((world.state.oldest_delivery(), world.state.oldest_room()), (Ok(None), Ok(None)));
}

#[test]
fn a_room_without_members_is_deleted_only_with_its_last_message() {
    for (first, rooms) in [(Quota::NONE, 1), (MONTH, 0)] {
        let mut world = World::with_room().upgraded();
        world.send(&first, "#ops");
        world.send(&MONTH, "#ops");
        world.says("ann#1|15|#ops");
        world.run_for(32);
        assert_eq!(world.state.rooms_count(), Ok(rooms));
    }
}

#[test]
fn deliveries_of_erased_messages_and_deleted_rooms_remove_nothing_else() {
    let mut world = World::with_room().upgraded();
    let erased = world.send(&MONTH, "#ops");
    let kept = world.send(&Quota::NONE, "#ops");
    assert_eq!(world.says(&format!("ann#1|8|{erased}")), "ok|erased|1");
    world.says("ann#1|14|#dev");
    world.send(&MONTH, "#dev");
    world.says("ann#1|21|#dev");
    assert_eq!(world.state.rooms_count(), Ok(1));
    world.run_for(32);
    assert_eq!((world.history(ROOM), world.state.oldest_delivery()), (vec![kept], Ok(None)));
}

#[test]
fn a_step_removes_a_bounded_number_of_room_messages() {
    let mut world = World::with_room().upgraded();
    for _ in 0..=EXPIRE_MESSAGES_MAX {
        world.send(&MONTH, "#ops");
    }
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    assert_eq!(world.expires(), format!("ok|expired|{EXPIRE_MESSAGES_MAX}|more"));
    assert_eq!(world.expires(), "ok|expired|1");
}

#[test]
fn a_receipt_does_not_expire_messages_in_its_range_that_were_delivered_without_a_retention() {
    for receipt in ["|mark|2:1-99", "bob#2|9|99|1-99"] {
        let mut world = World::with_room().upgraded();
        let [first, _, _, between, _] = [(); 5].map(|()| world.send(&Quota::NONE, "bob"));
        world.says_under(&Quota::NONE, &format!("|mark|2:{first}-{first},{between}-{between}"));
        world.says(receipt);
        world.run_for(32);
        assert_eq!([1, 2].map(|account| world.history(account)), [[first, between]; 2], "{receipt}");
    }
}

#[test]
fn an_upgrade_keeps_the_history_from_before_a_recent_retention_and_expires_the_rest() {
    let mut world = World::with_room();
    let [in_room, direct] = ["#ops", "bob"].map(|to| world.send(&Quota::NONE, to));
    world.says_under(&Quota::NONE, "|mark|2:1-99");
    world.run_for(2);
    for _ in 0..2 * EXPIRE_MESSAGES_MAX {
        world.send(&MONTH, "#ops");
        world.send(&MONTH, "bob");
    }
    world.says("|mark|2:1-9999");
    world.run_for(2);
    let after_the_last_step = world.send(&Quota::NONE, "#ops");
    let mut world = world.upgraded();
    world.send(&MONTH, "#ops");
    let without_retention = world.send(&Quota::NONE, "#ops");
    world.run_for(27);
    assert_eq!(world.history(ROOM).len(), 2 * EXPIRE_MESSAGES_MAX + 4, "nothing is 30 days old yet");
    world.run_for(5);
    assert_eq!(world.history(ROOM), [in_room, after_the_last_step, without_retention]);
    assert_eq!(world.history(2), [direct]);
    assert_eq!(world.state.oldest_room(), Ok(None));
}

#[test]
fn an_upgrade_keeps_what_was_sent_while_the_retention_was_switched_off() {
    let mut world = World::with_room();
    let mut kept = Vec::new();
    for _ in 0..2 {
        kept.push(world.send(&Quota::NONE, "#ops"));
        world.day += 5;
        world.run_for(2);
        world.send(&MONTH, "#ops");
        world.run_for(2);
    }
    let mut world = world.upgraded();
    world.run_for(32);
    assert_eq!(world.history(ROOM), kept);
}

#[test]
fn an_upgrade_without_any_earlier_step_keeps_all_history() {
    let mut world = World::with_room();
    let kept = world.send(&Quota::NONE, "#ops");
    let mut world = world.upgraded();
    world.send(&MONTH, "#ops");
    world.run_for(32);
    assert_eq!(world.history(ROOM), [kept]);
}

#[test]
fn a_step_before_format_9_still_removes_all_old_room_messages() {
    let mut world = World::with_room();
    world.send(&Quota::NONE, "#ops");
    world.run_for(32);
    assert_eq!(world.history(ROOM), [0; 0]);
}
