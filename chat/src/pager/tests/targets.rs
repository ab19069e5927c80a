//! The setting `then`: what it accepts, when its rooms are reviewed, and which targets are skipped.

use super::*;
use crate::limits::TARGETED_BY_MAX;

/// Returns a [`rotation`] with today's rules. Bob owns `#leads`, in which he and lea take turns. Lea and max are not in `#ops`.
pub(super) fn company() -> World {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    for name in ["lea", "max"] {
        world.say(&format!("|1|{name}"));
    }
    for (name, line) in [("bob", "join|#leads"), ("lea", "join|#leads"), ("bob", "set|#leads|rotation|bob,lea")] {
        world.succeed(name, line);
    }
    world
}

impl World {
    #[track_caller]
    pub(super) fn succeed(&mut self, name: &str, line: &str) {
        let outcome = self.request(name, line);
        assert!(outcome.starts_with("ok|"), "{line}: {outcome}");
    }

    fn schedule_of_ops(&self) -> Schedule {
        self.due_at(self.index).schedule
    }

    /// Returns `target person cause` for each skip.
    fn describe_skips(&self, skips: &[Skip]) -> Vec<String> {
        let names = self.schedule_of_ops().names;
        let describe = |Skip { target, person, cause }: &Skip| {
            format!("{} {} {cause}", names[target], person.map_or("-", |person| names[&person].as_str()))
        };
        skips.iter().map(describe).collect()
    }

    fn skips(&self) -> Vec<String> {
        self.describe_skips(&self.schedule_of_ops().skips(time_of(self.index)))
    }

    fn has_reviewed_ops(&self) -> bool {
        self.schedule_of_ops().duty.handoff_version == self.index
    }
}

#[test]
fn a_malformed_setting_is_refused_with_its_cause() {
    for (setting, cause) in [
        ("then|0|max", "from 1 to 100"),
        ("then|101|max", "from 1 to 100"),
        ("then|#leads,max", "as in 1|#leads,max"),
        ("then|1|", "as in 1|#leads,max"),
        ("then|1|max,Max", "max is a target twice"),
        ("then|1|a,b,c,d,e,f", "at most 5 targets"),
        ("callers|all", "members or anyone"),
        ("rotation|ann|1w mon-fri|2027-01-04T09:00[UTC]", "only with shifts of 1d"),
        ("rotation|ann|1d mo-fr|2027-01-04T09:00[UTC]", "are not days"),
        ("rotation|ann|1 week|2027-01-04T09:00[UTC]", "duration"),
    ] {
        let refusal = requests::parse(&format!("set|#ops|{setting}"), true).request.expect_err(setting);
        assert!(format!("{refusal:?}").contains(cause), "{setting}: {refusal:?}");
    }
}

#[test]
fn only_the_owner_sets_targets_and_each_must_exist() {
    let mut world = company();
    for (name, setting, outcome) in [
        ("bob", "then|1|max", "err|FORBIDDEN"),
        ("bob", "then|", "err|FORBIDDEN"),
        ("bob", "callers|anyone", "err|FORBIDDEN"),
        ("max", "then|1|max", "err|NOT_A_MEMBER"),
        ("ann", "then|1|leads", "err|NO_SUCH_USER"),
        ("ann", "then|1|#max", "err|NO_SUCH_ROOM"),
        ("ann", "then|1|#ops", "err|BAD_REQUEST"),
    ] {
        assert_eq!(world.request(name, &format!("set|#ops|{setting}")), outcome, "{name} {setting}");
    }
    world.succeed("ann", "set|#ops|then|1|#leads, max");
    assert_eq!(world.notice(), "ann set who is paged after the first person: #leads, max.");
    world.succeed("ann", "set|#ops|then|");
    assert_eq!(world.schedule_of_ops().targets, Targets::default());
}

#[test]
fn the_new_settings_wait_for_their_format() {
    let mut world = rotation();
    world.state.set_format(Feature::Targets.format() - 1);
    for setting in ["then|1|cy", "callers|anyone", "rotation|ann|1d mon-fri|2027-01-04T09:00[UTC]"] {
        assert_eq!(world.request("ann", &format!("set|#ops|{setting}")), "err|BAD_REQUEST", "{setting}");
    }
}

#[test]
fn a_setting_that_is_repeated_changes_and_announces_nothing_since_format_20() {
    let settings = [
        "access|closed",
        "topic|disks",
        "topic_by|members",
        "escalate|2m",
        "rotation|ann,bob|1d Monday-fri|2027-01-04T09:00[UTC]",
        "then|2|#leads,max",
        "callers|anyone",
    ];
    let before = Feature::UnchangedSettings.format() - 1;
    for (format, settings) in [(NEWEST_FORMAT, &settings[..]), (before, &settings[..4])] {
        let mut world = company();
        world.state.set_format(format);
        for setting in settings {
            let effects = [(); 2].map(|()| {
                world.succeed("ann", &format!("set|#ops|{setting}"));
                !world.effects.is_empty()
            });
            assert_eq!(effects, [true, format == before], "{setting}");
        }
    }
}

#[test]
fn a_private_room_is_a_target_only_for_its_owner_or_while_it_takes_callers() {
    let mut world = company();
    world.succeed("ann", "join|#leads");
    world.succeed("bob", "set|#leads|access|closed");
    assert_eq!(world.request("ann", "set|#ops|then|1|#leads"), "err|FORBIDDEN");
    world.succeed("bob", "set|#leads|callers|anyone");
    world.succeed("ann", "set|#ops|then|1|#leads");
    for (name, change, skip) in [
        ("bob", "set|#leads|callers|members", "#leads - private"),
        ("bob", "set|#leads|callers|anyone", "#leads - no_member"),
        ("bob", "set|#leads|access|open", "#leads lea no_member"),
        ("bob", "set|#leads|access|closed", "#leads - no_member"),
        ("bob", "set|#leads|callers|members", "#leads - private"),
        ("bob", "set|#leads|owner|ann", "#leads lea no_member"),
        // The author still owns it.
        ("ann", "set|#ops|owner|bob", "#leads lea no_member"),
        // Both rooms have passed to bob.
        ("ann", "leave|#leads", "#leads lea no_member"),
        ("bob", "set|#ops|owner|cy", "#leads - private"),
    ] {
        world.succeed(name, change);
        assert_eq!((world.skips(), world.has_reviewed_ops()), (vec![skip.to_owned()], true), "{change}");
        let has_people = !world.schedule_of_ops().targets.list[0].roster.available.is_empty();
        assert_eq!(has_people, !skip.ends_with("private"), "{change}");
    }
}

#[test]
fn every_change_of_a_target_has_its_rooms_reviewed() {
    let mut world = company();
    world.succeed("ann", "set|#ops|then|1|#leads,max");
    for (name, change, skips) in [
        ("max", "join|#ops", &["#leads lea no_member"][..]),
        ("lea", "join|#ops", &[]),
        ("max", "absence||1h", &[]),
        ("lea", "absence||1h", &[]),
        ("lea", "override|#leads|lea||1h", &[]),
        ("max", "leave|#ops", &["max max no_member"]),
        ("bob", "override|#leads|lea", &["max max no_member"]),
        ("bob", "set|#leads|rotation|", &["#leads - empty", "max max no_member"]),
        ("bob", "end|#leads", &["#leads - gone", "max max no_member"]),
    ] {
        world.succeed(name, change);
        assert!(world.has_reviewed_ops(), "{change}");
        assert_eq!(world.skips(), skips, "{change}");
    }
    world.succeed("max", "join|#ops");
    world.say("operator|@a|suspend|max");
    assert_eq!((world.skips().pop(), world.has_reviewed_ops()), (Some("max max suspended".to_owned()), true));
    assert!(!world.schedule_of_ops().available.contains(&world.id_of("max")));
}

#[test]
fn a_newcomer_does_not_take_the_place_of_a_deleted_target_of_the_same_name() {
    let mut world = company();
    world.succeed("ann", "set|#ops|then|1|#leads,max");
    world.succeed("bob", "end|#leads");
    world.say(&format!("max#{}|4", world.id_of("max")));
    world.say("|1|max");
    for line in ["join|#ops", "join|#leads", "set|#leads|rotation|max"] {
        world.succeed("max", line);
    }
    assert_eq!(world.skips(), ["#leads - gone", "max - gone"]);
}

#[test]
fn a_room_is_told_of_each_skip_once_while_it_lasts() {
    let mut world = company();
    let mut announce = |name, change| {
        world.succeed(name, change);
        let new = world.describe_skips(&world.due_at(world.index).new_skips);
        world.say(&format!("|announce|3|2|||{}|1||", world.schedule_of_ops().duty.handoff_version));
        new
    };
    assert_eq!(announce("ann", "set|#ops|then|1|#leads,max"), ["#leads lea no_member", "max max no_member"]);
    assert_eq!(announce("max", "join|#ops"), [""; 0]);
    assert_eq!(announce("max", "leave|#ops"), ["max max no_member"]);
}

#[test]
fn a_room_is_told_of_a_skip_that_comes_without_any_change() {
    let mut world = company();
    for (name, line) in
        [("bob", "set|#leads|rotation|"), ("bob", "override|#leads|bob||1h"), ("ann", "set|#ops|then|1|#leads")]
    {
        world.succeed(name, line);
    }
    world.say(&format!("|announce|3|2|||{}|1||", world.schedule_of_ops().duty.handoff_version));
    let new_skips = |world: &World| world.describe_skips(&world.due_at(world.index).new_skips);
    assert_eq!(new_skips(&world), [""; 0]);
    world.wait(3_601);
    assert_eq!(new_skips(&world), ["#leads - empty"]);
}

#[test]
fn a_room_is_the_target_of_few_rooms_that_exist() {
    let mut world = company();
    for room in 0..TARGETED_BY_MAX {
        world.succeed("ann", &format!("join|#r{room}"));
        world.succeed("ann", &format!("set|#r{room}|then|1|#leads"));
    }
    world.succeed("ann", "set|#r0|then|2|#leads");
    for release in ["set|#r0|then|1|max", "end|#r1"] {
        assert_eq!(world.request("ann", "set|#ops|then|1|#leads"), "err|TOO_MANY");
        world.succeed("ann", release);
        world.succeed("ann", "set|#ops|then|1|#leads");
        world.succeed("ann", "set|#ops|then|");
        world.succeed("ann", "set|#r0|then|1|#leads");
    }
}

#[test]
fn a_target_has_duties_in_the_room_which_is_told_of_its_absence() {
    let mut world = company();
    for (name, line) in [("lea", "join|#ops"), ("max", "join|#ops"), ("ann", "set|#ops|then|1|#leads,max")] {
        world.succeed(name, line);
    }
    for (name, expected) in [("lea", &["#ops", "#leads"][..]), ("max", &["#ops"])] {
        let principal = Principal { name: Name::from_stored(name), id: world.id_of(name) };
        let (_, rooms) = world.read(reads::ListScheduledRooms { principal, name: None, now: time_of(world.index) });
        assert_eq!(Vec::from_iter(rooms.iter().map(Name::as_str)), expected);
    }
    world.notice();
    world.succeed("max", "absence||1h");
    assert!(world.notice().starts_with("max is absent from"));
}

#[test]
fn only_the_own_rooms_that_use_paging_are_listed() {
    let mut world = company();
    for line in ["join|#chat", "join|#jobs", "heartbeat|#jobs|backup", "join|#listed"] {
        world.succeed("ann", line);
    }
    world.say(&format!("|listed|{}", world.id_of("#listed")));
    let rooms = world.read(reads::ListOwnPagingRooms { account: AccountId(1) });
    assert_eq!(Vec::from_iter(rooms.iter().map(Name::as_str)), ["#ops", "#jobs", "#listed"]);
}

#[test]
fn only_a_change_that_can_alter_its_order_has_a_room_reviewed() {
    let mut world = company();
    world.say("|1|zoe");
    world.succeed("ann", "set|#ops|then|1|#leads,max");
    for (name, change) in [("zoe", "join|#ops"), ("bob", "set|#leads|topic|budgets"), ("zoe", "join|#leads")] {
        world.succeed(name, change);
        assert!(!world.has_reviewed_ops(), "{change}");
    }
    world.succeed("ann", "set|#ops|then|");
    world.succeed("ann", "set|#ops|access|closed");
    assert!(!world.has_reviewed_ops());
}

#[test]
fn a_target_room_has_no_skip_for_an_override_that_is_over_or_when_all_its_people_are_members() {
    for access in ["open", "closed"] {
        let mut world = company();
        for (name, line) in [
            ("lea", "join|#ops"),
            ("max", "join|#leads"),
            ("bob", "set|#leads|callers|anyone"),
            ("bob", &format!("set|#leads|access|{access}")),
            ("ann", "set|#ops|then|1|#leads"),
            ("bob", "override|#leads|max||1h"),
        ] {
            world.succeed(name, line);
        }
        assert_eq!(world.skips().len(), 1, "{access}");
        world.wait(3_601);
        assert_eq!(world.skips(), [""; 0], "{access}");
    }
}

#[test]
fn a_room_and_the_operator_are_warned_of_losing_a_target() {
    let mut world = company();
    world.succeed("ann", "set|#ops|then|2|max");
    assert_eq!(world.notice(), "ann set who is paged after the first 2 people: max.");
    for (name, is_target) in [("max", true), ("lea", false)] {
        let principal = format!("{name}#{}", world.id_of(name));
        world.succeed(name, "join|#ops");
        let removal = PlannedRemoval::Deletion(Name::from_stored(name));
        let found = world.read(reads::PredictPagingImpact { search: ImpactSearch { removal, after: AccountId(0) } });
        assert_eq!(found.impacts.iter().any(|impact| impact.room == "#ops"), is_target, "{name}");

        world.add_phone(&principal, 1);
        world.say(&format!("{principal}|22|end|{:064}", 1));
        let Ok(condition) = world.state.paging_condition(ROOM);
        assert_eq!(condition.notice.lines.iter().any(|line| line.starts_with(name)), is_target, "{name}");
        world.notice();
        world.succeed(name, "leave|#ops");
        assert_eq!(world.notice(), "", "the leader announces the skip");
    }
}

#[test]
fn a_setting_concerns_its_targets() {
    let Ok(Request::Change(change)) = requests::parse("set|#ops|then|1|#leads,max", true).request else {
        panic!("a change")
    };
    assert_eq!(["#leads", "max", "lea"].map(|name| change.concerns(&Name::from_stored(name))), [true, true, false]);
}

#[test]
fn neither_a_person_nor_a_deleted_room_records_whose_target_it_is() {
    let mut world = company();
    world.succeed("ann", "set|#ops|then|1|#leads,max");
    assert_eq!(world.state.count_rows("targeted_by"), 1);
    world.succeed("bob", "end|#leads");
    world.succeed("ann", "set|#ops|then|");
    assert_eq!(world.state.count_rows("targeted_by"), 0);
}
