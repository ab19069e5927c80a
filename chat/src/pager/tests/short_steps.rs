//! Work that is split over several entries.

use super::*;

fn with_incidents(count: usize, rules: Feature) -> World {
    let mut world = rotation();
    world.state.set_format(rules.format());
    for _ in 0..count {
        world.open("trigger|#ops|||down");
    }
    world
}

#[test]
fn a_room_is_acknowledged_in_steps_and_its_key_remembers_the_whole_count() {
    let mut world = with_incidents(120, Feature::ShortSteps);
    for (outcome, left) in [(Outcome::Unfinished, 80), (Outcome::Unfinished, 40), (Outcome::Counted(120), 0)] {
        assert_eq!(world.say("ann#1|@k|36|#ops"), outcome.to_string());
        assert_eq!(world.state.triggered_incidents(ROOM, usize::MAX).map(|all| all.len()), Ok(left));
    }
    world.open("trigger|#ops|||later");
    assert_eq!(world.say("ann#1|@k|36|#ops"), Outcome::Counted(120).to_string());
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(1).to_string());
}

#[test]
fn a_room_is_acknowledged_as_it_was_at_the_first_step() {
    let mut world = with_incidents(0, Feature::NarrowAnswers);
    let ids = Vec::from_iter((0..50).map(|key| world.fire("Disk", "warning", &format!("k{key}"), &[1])));
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Unfinished.to_string());
    let worse = ["k0", "k49", "new"].map(|key| world.fire("Disk", "critical", key, &[1]));
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(50).to_string());
    let Ok(triggered) = world.state.triggered_incidents(ROOM, usize::MAX);
    assert_eq!(Vec::from_iter(triggered.iter().map(|one| one.id.0)), [ids[0], ids[49], worse[2]]);
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(3).to_string());
}

#[test]
fn an_abandoned_acknowledgement_counts_neither_for_another_member_nor_much_later() {
    let mut world = with_incidents(70, Feature::ShortSteps);
    world.say("ann#1|36|#ops");
    assert_eq!(world.say("bob#2|36|#ops"), Outcome::Counted(30).to_string());
    world.wait(60);
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(0).to_string());
}

#[test]
fn an_entry_of_format_17_still_acknowledges_a_whole_room() {
    assert_eq!(with_incidents(130, Feature::Schedules).say("ann#1|36|#ops"), Outcome::Counted(130).to_string());
}

/// Returns a state in which bob is on call in 120 further rooms, and their ids.
fn with_many_rooms(rules: Feature) -> (World, Vec<AccountId>) {
    let mut world = with_incidents(0, rules);
    let mut rooms = Vec::new();
    for n in 0..120 {
        world.say(&format!("bob#2|14|#r{n}"));
        rooms.push(AccountId(world.index));
        world.request("bob", &format!("set|#r{n}|rotation|bob"));
    }
    (world, rooms)
}

impl World {
    fn count_told(&self, rooms: &[AccountId], start: &str) -> usize {
        let last_lines = rooms.iter().filter_map(|room| self.state.paging_condition(*room).ok()?.notice.lines.pop());
        last_lines.filter(|line| line.starts_with(start)).count()
    }

    /// Looks for the backlog as a new leader does.
    fn finds_backlog(&self) -> bool {
        let scan = reads::ListPagingRooms { after: AccountId(0), limit: 1, names: Vec::new() };
        let (rooms, _) = self.read(scan);
        assert_eq!(rooms.len(), 1);
        self.read(reads::FindDueWork { room: rooms[0], now: time_of(self.index) }) == Due::Backlog
    }
}

#[test]
fn an_absence_counts_at_once_and_the_leader_tells_the_other_rooms() {
    let (mut world, rooms) = with_many_rooms(Feature::ShortSteps);
    assert_eq!(world.request("bob", "absence||1d"), Outcome::Counted(world.index).to_string());
    assert_eq!(world.request("ann", "absence||1d"), Outcome::Counted(world.index).to_string(), "others need not wait");
    for (told, has_backlog) in [(49, true), (99, true), (120, false), (120, false)] {
        assert_eq!((world.count_told(&rooms, "bob is absent"), world.finds_backlog()), (told, has_backlog));
        world.say("|backlog|0");
    }
}

#[test]
fn the_removal_of_an_absence_waits_until_all_rooms_know_of_the_absence() {
    let (mut world, rooms) = with_many_rooms(Feature::ShortSteps);
    world.request("bob", "absence||1d");
    let removal = format!("absence|remove|{}", world.index);
    for (outcome, told) in [(Outcome::Unfinished, 99), (Outcome::Unfinished, 120), (Outcome::Noted, 71)] {
        assert_eq!(world.request("bob", &removal), outcome.to_string());
        assert_eq!(world.count_told(&rooms, "bob is absent"), told);
    }
    world.say("|backlog|0");
    world.say("|backlog|0");
    assert_eq!(world.count_told(&rooms, "bob is no longer absent"), 120);
}

#[test]
fn the_backlog_of_a_deleted_account_ends() {
    let (mut world, _) = with_many_rooms(Feature::ShortSteps);
    world.request("bob", "absence||1d");
    assert!((0..200).any(|_| world.say("bob#2|4") == Outcome::Deleted.to_string()));
    world.say("|backlog|0");
    assert!(!world.finds_backlog());
}

#[test]
fn an_absence_of_format_17_still_tells_all_rooms_at_once() {
    let (mut world, rooms) = with_many_rooms(Feature::Schedules);
    world.request("bob", "absence||1d");
    assert_eq!((world.count_told(&rooms, "bob is absent"), world.finds_backlog()), (120, false));
}
