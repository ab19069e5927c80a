//! Absences, swaps, announcements, planned maintenance, and the record of duties.

use super::*;
use crate::limits::ABSENCES_MAX;
use crate::pager::{LookBack, LookBackAnswer};
use crate::{Fact, Millis, TicketHash};

const HOUR: u64 = 3_600;

/// Returns a [`rotation`] with format 17, in which ann has been announced as on call, and bob as the backup.
fn scheduled() -> World {
    let mut world = rotation();
    world.state.set_format(Feature::Schedules.format());
    world.announce("1", "2||");
    world
}

impl World {
    /// Applies a leader's announcement with `backup|concerned|text`, and returns the text and the mentions of its message.
    fn announce(&mut self, on_call: &str, news: &str) -> Option<(String, Vec<u64>)> {
        let Ok(duty) = self.state.duty(ROOM);
        self.say(&format!("|announce|3|{news}|{}|{on_call}|command|", duty.handoff_version));
        self.effects.iter().find_map(|effect| {
            let Effect::MessagePosted { message, facts, .. } = effect else { return None };
            let mentioned = |fact: &Fact| if let Fact::Mentioned(account) = fact { Some(account.0) } else { None };
            let mut mentions = Vec::from_iter(facts.iter().filter_map(mentioned));
            mentions.sort_unstable();
            Some((message.text.as_str().replace('\u{2028}', " "), mentions))
        })
    }

    /// Returns the recorded lines up to now, with the length of each duty in whole hours in place of its times.
    fn past(&self, from: Millis) -> Vec<String> {
        let query = reads::PrintPastDuties {
            account: AccountId(1),
            room: Name::from_stored("#ops"),
            period: from..time_of(self.index + 1),
        };
        let (lines, ..) = self.read(query);
        let describe = |line| match crate::DataLine::parse(line) {
            Some(crate::DataLine::Duty { on_call, backup, from, until: Some(until) }) => {
                format!("{on_call} {backup} {}", (until.0 - from.0) / 1_000 / HOUR)
            }
            _ => line.to_owned(),
        };
        str::from_utf8(&lines).expect("lines are text").lines().map(describe).collect()
    }

    fn hold_until(&self) -> Option<Millis> {
        let Ok(duty) = self.state.duty(ROOM);
        duty.hold.map(|hold| hold.until)
    }
}

#[test]
fn nobody_is_mentioned_for_their_own_change_of_the_schedule() {
    let mentions = |world: &mut World, on_call, news| world.announce(on_call, news).expect("it is announced").1;
    for (format, of_handoff, of_override) in
        [(18, vec![1, 2], vec![1, 2]), (Feature::OwnChanges.format(), vec![1], vec![2])]
    {
        let mut world = scheduled();
        world.state.set_format(format);
        world.request("bob", "override|#ops|bob|2030-01-01|1d");
        assert_eq!(mentions(&mut world, "2", "1|1,2|bob covers."), of_handoff);
        assert_eq!(mentions(&mut world, "1", "2||"), [1, 2], "the next handoff is nobody's change");
        world.request("ann", "override|#ops|bob|2030-02-01|1d");
        assert_eq!(mentions(&mut world, "1", "2|1,2|bob covers."), of_override);

        world.request("ann", "override|#ops|bob|2030-03-01|1d");
        world.request("bob", "override|#ops|ann|2030-04-01|1d");
        assert_eq!(mentions(&mut world, "1", "2|1,2|They swap."), [1, 2], "each is told of the other's change");
    }
}

#[test]
fn an_announcement_reaches_the_backup_and_those_whose_shifts_change_even_in_a_muted_room() {
    let mut world = scheduled();
    world.add_phone("bob#2", 1);
    world.request("bob", "notify|#ops|nothing");
    let handoff = "cy is now on call, taking over from ann. ann is the backup. No open incidents.";
    assert_eq!(world.announce("5", "1||"), Some((handoff.to_owned(), vec![1, 5])));
    assert_eq!(world.announce("5", "1||"), None, "nothing has changed");
    world.request("ann", "override|#ops|bob|2030-01-01|1d");
    let change = "ann added an override for bob. bob covers.";
    assert_eq!(world.announce("5", "1|2|bob covers."), Some((change.to_owned(), vec![2])));
    let notice = MessageId(world.index);
    let bob = (AccountId(2), &Name::from_stored("bob"));
    let Ok(alerts) = crate::requests::reads::alerts::alerts(&world.state, bob, MessageId(0), MessageId(0));
    assert_eq!(Vec::from_iter(alerts.into_iter().flat_map(|chat| chat.personal)), [notice]);
    assert_eq!(world.announce("5", "2||"), Some(("bob is the backup now.".to_owned(), vec![2])));
}

#[test]
fn a_swap_adds_both_overrides_or_neither() {
    let mut world = scheduled();
    let overrides = |world: &World| world.state.room_paging(ROOM).ok().flatten().map(|paging| paging.overrides.len());
    for (second, outcome) in [("zed||1h", "err|NO_SUCH_USER"), ("cy|2001-01-01|1h", "err|BAD_REQUEST")] {
        assert_eq!(world.request("ann", &format!("swap|#ops|bob||1h|{second}")), outcome);
    }
    assert_eq!((overrides(&world), world.notice()), (Some(0), String::new()));
    for _ in 1..OVERRIDES_MAX {
        world.request("ann", "override|#ops|bob||1h");
    }
    assert_eq!(world.request("ann", "swap|#ops|bob||1h|cy||2h"), "err|TOO_MANY");
    assert_eq!(overrides(&world), Some(OVERRIDES_MAX - 1));
    world.request("ann", "override|#ops|bob");
    world.request("ann", "swap|#ops|bob||1h|cy||2h");
    assert_eq!(overrides(&world), Some(2));
}

#[test]
fn an_absence_is_told_where_it_matters_and_ended_ones_make_room() {
    let mut world = scheduled();
    world.request("bob", "absence|2030-01-01|1w");
    let id = world.index;
    assert_eq!(world.notice(), "bob is absent from 2030-01-01 00:00 UTC until 2030-01-08 00:00 UTC.");
    assert_eq!(world.request("ann", &format!("absence|remove|{id}")), "err|BAD_REQUEST");
    for refused in ["2001-01-01|1w", "2030-01-01|2032-01-01"] {
        assert_eq!(world.request("bob", &format!("absence|{refused}")), "err|BAD_REQUEST");
    }
    for _ in 1..ABSENCES_MAX {
        world.request("bob", "absence||1h");
    }
    assert_eq!(world.request("bob", "absence||1h"), "err|TOO_MANY");
    world.wait(HOUR);
    assert!(world.request("bob", "absence||1h").starts_with("ok|"));
    world.request("ann", "set|#ops|rotation|ann");
    world.notice();
    assert!(world.request("bob", &format!("absence|remove|{id}")).starts_with("ok|"));
    assert_eq!(world.notice(), "");
}

#[test]
fn the_record_of_duties_and_pages_outlasts_a_new_rotation_and_a_deleted_account() {
    let mut world = scheduled();
    world.wait(5 * HOUR);
    let later = time_of(world.index);
    world.wait(HOUR);
    world.announce("5", "1||");
    let id = world.open("trigger|#ops|||disk");
    world.log_result(id, "5|accepted||");
    world.wait(2 * HOUR);
    world.request("ann", "set|#ops|rotation|bob");
    world.say("cy#5|4");
    assert_eq!(world.past(Millis(0)), ["ann bob 6", "cy ann 2", "pages|cy|1"]);
    assert_eq!(world.past(later)[0], "ann bob 1");
}

#[test]
fn the_time_before_an_acknowledgement_names_its_hold_unless_the_page_got_through() {
    let mut world = scheduled();
    world.request("bob", "maintenance|#ops|2h");
    world.wait(HOUR);
    let ids = ["", "cy"].map(|name| world.open(&format!("trigger|#ops|{name}||disk")));
    world.wait(HOUR);
    let Ok(duty) = world.state.duty(ROOM);
    world.say(&format!("|hold|3|{}", duty.hold_version));
    let held = world.index - ids[0];
    world.wait(60);
    world.request("ann", "acknowledge|#ops");
    let lines = ids.map(|id| {
        let wanted = LookBack::Timeline(MessageId(id));
        let answer = world.read(reads::PrintLookBack { account: AccountId(1), wanted, limit: 1, bytes_max: 1 });
        let LookBackAnswer::Timeline { lines, .. } = answer else { panic!("another answer") };
        String::from_utf8_lossy(&lines).lines().find(|line| line.starts_with("incident_held")).map(str::to_owned)
    });
    assert_eq!(lines, [Some(format!("incident_held|{}|{held}", ids[0])), None]);
}

#[test]
fn planned_maintenance_holds_nothing_until_it_begins_and_cannot_evade_the_limit() {
    let mut world = scheduled();
    let [first, second] = [1, 21].map(|hours| time_of(world.index + hours * HOUR * 1_000));
    assert_eq!(world.request("bob", &format!("maintenance|#ops|{first}|25h")), "err|FORBIDDEN");
    for from in [first, second] {
        assert!(world.request("bob", &format!("maintenance|#ops|{from}|20h")).starts_with("ok|"));
    }
    assert_eq!(world.hold_until(), None);
    world.wait(HOUR);
    world.say(&format!("|planned|3|{}", first.0));
    assert_eq!(world.hold_until(), Some(second));
    world.notice();
    world.wait(20 * HOUR);
    world.say(&format!("|planned|3|{}", second.0));
    assert_eq!(world.hold_until(), Some(second));
    assert!(world.notice().starts_with("Planned maintenance has not begun"));
    assert_eq!(world.request("bob", &format!("maintenance|#ops|{second}|0")), "err|BAD_REQUEST");
}

#[test]
fn the_key_of_a_calendar_works_only_while_its_account_is_unchanged() {
    let mut world = scheduled();
    let hash = TicketHash([7; 32]);
    let is_valid =
        |world: &World, name| world.read(reads::CheckFeedKey { name: Name::from_stored(name), hash }).is_some();
    for ending in ["bob#2|68|key|", "operator|@a|13|bob|$new", "operator|@b|suspend|bob"] {
        world.say(&format!("bob#2|68|key|{hash}"));
        assert_eq!([is_valid(&world, "bob"), is_valid(&world, "ann")], [true, false]);
        world.say(ending);
        assert!(!is_valid(&world, "bob"), "{ending}");
    }
}

#[test]
fn only_an_admin_enters_an_absence_for_another_person_who_is_mentioned() {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    let request = "absence|for|bob|2100-01-01|3d";
    assert!(world.request("ann", request).starts_with("err|FORBIDDEN"));
    let Ok(()) = world.state.set_profile(AccountId(1), &Profile { is_admin: true, ..Profile::default() });
    world.request("ann", request);
    let id = world.index;
    assert_eq!(
        world.notice(),
        "bob is absent from 2100-01-01 00:00 UTC until 2100-01-04 00:00 UTC, as entered by ann."
    );
    assert!(
        matches!(&world.effects[..], [Effect::MessagePosted { facts, .. }] if facts[..] == [Fact::Mentioned(AccountId(2))])
    );
    assert!(world.request("bob", &format!("absence|remove|{id}")).starts_with("ok|"));
    assert_eq!(world.state.row::<EntryOrigin>(AccountId(2), &id), Ok(None));
}

#[test]
fn a_list_of_duties_reads_the_present_schedule_before_and_after_each_announcement() {
    let mut world = scheduled();
    let room = Name::from_stored("#ops");
    for change in
        ["bob#2|66||1d", "cy#5|15|#ops", "cy#5|14|#ops", "operator|@a|suspend|bob", "operator|@b|resume|bob", "cy#5|4"]
    {
        assert!(world.say(change).starts_with("ok|"), "{change}");
        for _ in 0..2 {
            let Ok(present) = crate::pager::schedule::room_schedule::schedule(&world.state, ROOM);
            assert_eq!(
                world.read(reads::ReadDuties { account: AccountId(1), room: room.clone() }),
                Box::new(present),
                "{change}"
            );
            world.announce("1", "||");
        }
    }
}

#[test]
fn a_list_goes_by_the_announced_roster_only_while_that_is_current_and_a_page_never_does() {
    use crate::pager::schedule::absence_notices::ROOMS_PER_ENTRY;
    use crate::pager::schedule::rosters::{Source, of_room};

    // The empty roster shows which source is read.
    let sources = |world: &mut World| {
        let Ok(()) = world.state.set_announced_roster(ROOM, &Roster::default());
        [Source::Announcement, Source::Members]
            .map(|source| of_room(&world.state, ROOM, source) == Ok(Roster::default()))
    };
    let mut never_announced = team();
    never_announced.request("ann", "set|#ops|rotation|ann");
    never_announced.state.set_format(NEWEST_FORMAT);
    assert_eq!(sources(&mut never_announced), [false, false]);

    let mut world = scheduled();
    world.state.set_format(NEWEST_FORMAT);
    assert_eq!(sources(&mut world), [true, false]);
    world.succeed("bob", "absence||1h");
    assert_eq!(sources(&mut world), [false, false]);
    world.announce("1", "5||");

    // The rooms of an absent account are reviewed over several entries.
    world.say("|1|zoe");
    for room in 0..=ROOMS_PER_ENTRY {
        world.succeed("zoe", &format!("join|#r{room}"));
    }
    assert_eq!(sources(&mut world), [true, false]);
    world.succeed("zoe", "absence||1h");
    assert_eq!(sources(&mut world), [false, false]);
}
