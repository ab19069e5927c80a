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
    let mut world = with_incidents(300, Feature::ShortSteps);
    for (outcome, left) in [(Outcome::Unfinished, 200), (Outcome::Unfinished, 100), (Outcome::Counted(300), 0)] {
        assert_eq!(world.say("ann#1|@k|36|#ops"), outcome.to_string());
        assert_eq!(world.state.triggered_incidents(ROOM, usize::MAX).map(|all| all.len()), Ok(left));
    }
    world.open("trigger|#ops|||later");
    assert_eq!(world.say("ann#1|@k|36|#ops"), Outcome::Counted(300).to_string());
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(1).to_string());
}

#[test]
fn an_abandoned_acknowledgement_counts_neither_for_another_member_nor_much_later() {
    let mut world = with_incidents(130, Feature::ShortSteps);
    world.say("ann#1|36|#ops");
    assert_eq!(world.say("bob#2|36|#ops"), Outcome::Counted(30).to_string());
    world.wait(60);
    assert_eq!(world.say("ann#1|36|#ops"), Outcome::Counted(0).to_string());
}

#[test]
fn an_entry_of_format_17_still_acknowledges_a_whole_room() {
    assert_eq!(with_incidents(130, Feature::Schedules).say("ann#1|36|#ops"), Outcome::Counted(130).to_string());
}
