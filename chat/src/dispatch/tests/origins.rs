//! Tests that one account cannot use up another's limits, force it into rooms, or pass for it.
//!
//! Holds: One client cannot stop the others.

use super::*;
use crate::dispatch::reads;
use crate::limits::{ADDED_ROOMS_MAX, LEAVE_BATCH_ROOMS_MAX};
use crate::{Feature, HistoryLines, HistoryPosition};

/// Accounts eve#2, ann#3, bob#4 and cyd#5, in a state that has taken the step.
fn world() -> World {
    let mut world = World::default();
    world.state.set_format(Feature::RoomOrigins.format());
    world.say("|expire|0|0");
    for name in ["eve", "ann", "bob", "cyd"] {
        world.say(&format!("|1|{name}|$hash"));
    }
    world
}

fn play(world: &mut World, lines: &[(&str, &str)]) {
    for (line, outcome) in lines {
        assert_eq!(world.say(line), *outcome, "{line}");
    }
}

/// A command while an account may be in so many rooms.
fn with_rooms(world: &mut World, account_rooms: u64, line: &str) -> String {
    world.index += 1;
    let quota = Quota { account_rooms: Some(account_rooms), ..Quota::NONE };
    let command = Command::parse(line).expect("a command");
    let time = time_of(world.index);
    let Ok(outcome) = apply(&mut world.state, world.index, time, true, &quota, &command, &mut Vec::new());
    outcome.to_string()
}

#[test]
fn being_added_to_junk_rooms_does_not_keep_an_account_out_of_other_rooms() {
    let mut world = world();
    for n in 0..ADDED_ROOMS_MAX {
        world.say(&format!("eve#2|14|#junk{n}"));
        assert_eq!(world.say(&format!("eve#2|14|#junk{n}|ann")), "ok|joined|2", "{n}");
    }
    let more = ("eve#2|14|#more", "ok|joined|1");
    let team = ("bob#4|14|#team", "ok|joined|1");
    play(&mut world, &[more, team, ("bob#4|20|#team|access|closed", "ok|set")]);
    play(&mut world, &[("eve#2|14|#more|ann", "err|TOO_MANY"), ("bob#4|14|#team|ann", "ok|joined|2")]);
    // What others do does not count among the rooms that she joins herself, either.
    assert_eq!(with_rooms(&mut world, 1, "ann#3|14|#own"), "ok|joined|1");
    assert_eq!(with_rooms(&mut world, 1, "ann#3|14|#second"), "err|TOO_MANY");
}

#[test]
fn an_account_that_has_left_is_not_added_again_by_the_same_one() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("eve#2|14|#junk", "ok|joined|1"),
            ("bob#4|14|#junk", "ok|joined|2"),
            ("eve#2|14|#junk|ann", "ok|joined|3"),
            ("ann#3|15|#junk", "ok|left"),
            ("eve#2|14|#junk|ann", "err|FORBIDDEN"),
            ("bob#4|14|#junk|ann", "ok|joined|3"),
            ("ann#3|15|#junk", "ok|left"),
            ("bob#4|14|#junk|ann", "err|FORBIDDEN"),
            ("ann#3|14|#junk", "ok|joined|3"),
        ],
    );
}

#[test]
fn only_the_owner_can_add_a_removed_member_to_a_private_room_again() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#3|14|#board", "ok|joined|1"),
            ("ann#3|20|#board|access|closed", "ok|set"),
            ("ann#3|14|#board|bob", "ok|joined|2"),
            ("bob#4|14|#board|cyd", "ok|joined|3"),
            ("ann#3|15|#board|cyd", "ok|left"),
            ("bob#4|14|#board|cyd", "err|FORBIDDEN"),
            ("ann#3|14|#board|cyd", "ok|joined|3"),
            // It is as before, and what is forgotten does not come back.
            ("cyd#5|15|#board", "ok|left"),
            ("bob#4|14|#board|cyd", "ok|joined|3"),
            ("ann#3|15|#board|cyd", "ok|left"),
            ("ann#3|20|#board|access|open", "ok|set"),
            ("bob#4|14|#board|cyd", "ok|joined|3"),
        ],
    );
}

#[test]
fn an_abandoned_room_counts_for_its_creator() {
    let mut world = world();
    let rooms = |world: &World| world.state.rooms_count().unwrap_or_default();
    for n in 0..9 {
        let made = with_rooms(&mut world, 4, &format!("eve#2|14|#r{n}"));
        assert_eq!(made, if n < 4 { "ok|joined|1" } else { "err|TOO_MANY" }, "{n}");
        world.say(&format!("eve#2|5|#r{n}|x"));
        world.say(&format!("eve#2|15|#r{n}"));
    }
    assert_eq!(rooms(&world), 4);
    // While others are in it, it is theirs. When they have left, it counts for its maker again, not for them.
    assert_eq!(with_rooms(&mut world, 1, "ann#3|14|#r0"), "ok|joined|1");
    assert_eq!(with_rooms(&mut world, 4, "eve#2|14|#new"), "ok|joined|1");
    world.say("ann#3|15|#r0");
    assert_eq!(with_rooms(&mut world, 1, "ann#3|14|#own"), "ok|joined|1");
    assert_eq!(with_rooms(&mut world, 5, "eve#2|14|#newer"), "err|TOO_MANY");
}

#[test]
fn empty_rooms_are_deleted_with_their_creator() {
    let mut world = world();
    for n in 0..=LEAVE_BATCH_ROOMS_MAX {
        for line in ["14|#r{}", "5|#r{}|x", "15|#r{}"] {
            world.say(&format!("eve#2|{}", line.replace("{}", &n.to_string())));
        }
    }
    play(
        &mut world,
        &[("eve#2|14|#team", "ok|joined|1"), ("ann#3|14|#team", "ok|joined|2"), ("ann#3|5|#team|x", "ok|sent|203")],
    );
    play(&mut world, &[("eve#2|4", "ok|parting"), ("eve#2|4", "ok|deleted")]);
    assert_eq!(world.state.rooms_count(), Ok(1), "others are in this one");
    // Its maker is gone, so it counts for the last member.
    world.say("ann#3|15|#team");
    assert_eq!(world.state.empty_rooms_of(AccountId(3), 9).map(|rooms| rooms.len()), Ok(1));
}

#[test]
fn a_room_whose_creator_is_gone_counts_for_its_last_member_and_not_for_an_earlier_owner() {
    let mut world = world();
    for line in ["eve#2|14|#team", "ann#3|14|#team", "bob#4|14|#team", "ann#3|5|#team|x"] {
        world.say(line);
    }
    play(&mut world, &[("eve#2|4", "ok|deleted"), ("ann#3|15|#team", "ok|left"), ("bob#4|15|#team", "ok|left")]);
    let empty_rooms = |id| world.state.empty_rooms_of(AccountId(id), 9).map(|rooms| rooms.len());
    assert_eq!([3, 4].map(empty_rooms), [Ok(0), Ok(1)]);
}

#[test]
fn the_name_of_a_closed_account_stays_taken_until_the_operator_creates_it_again() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("operator|@1|4|ann", "ok|deleted"),
            ("|1|ann|$eves", "err|NAME_TAKEN"),
            ("bob#4|5|ann|the password is …", "err|NO_SUCH_USER"),
            ("operator|@2|1|ann|$new", "ok|created|9"),
            ("ann#9|4", "ok|deleted"),
            ("|1|ann|$hash", "ok|created|11"),
        ],
    );
}

#[test]
fn an_operator_can_delete_any_room() {
    let mut world = world();
    play(&mut world, &[("eve#2|14|#junk", "ok|joined|1"), ("operator|@1|21|#junk", "ok|ended")]);
    let [Effect::Ended(event)] = &world.effects[..] else { panic!("{:?}", world.effects) };
    assert_eq!((event.by.as_str(), event.chat.as_str()), ("@operator", "#junk"));
    play(&mut world, &[("operator|@1|21|#junk", "ok|ended"), ("operator|@2|21|#junk", "err|NO_SUCH_ROOM")]);
}

/// What an account is told of new accounts: the lines of `history`, then of the last command.
fn told(world: &World, reader: u64, page: HistoryPage) -> (Vec<String>, Vec<String>) {
    let account = AccountId(reader);
    let with = Some(Name::from_stored("ann"));
    let page = HistoryPage::<HistoryPosition>::from(page);
    let answer = world.state.read(reads::ReadHistory { account, with, page, limit: 2, bytes_max: 1 << 16 });
    let Ok(Some(HistoryLines { about, .. })) = answer else { panic!("{answer:?}") };
    let line = |event: &crate::ConversationEvent| String::from_utf8_lossy(&event.line()).trim_end().to_owned();
    let pushed = world.effects.iter().filter_map(|effect| match effect {
        Effect::NameReused { reader: of, event } if of.0 == reader => Some(line(event)),
        _ => None,
    });
    (String::from_utf8_lossy(&about).lines().map(str::to_owned).collect(), pushed.collect())
}

#[test]
fn a_conversation_says_where_a_new_account_of_the_name_begins() {
    const NEWEST: HistoryPage = HistoryPage::Before(MessageId(u64::MAX));
    let mut world = world();
    world.say("bob#4|5|ann|hi");
    assert_eq!(told(&world, 4, NEWEST), (vec![], vec![]));
    play(&mut world, &[("ann#3|4", "ok|deleted"), ("|1|ann|$eves", "ok|created|8")]);
    let said = "event|ann|2026-01-02T03:04:05.006Z|created|ann|8".to_owned();
    assert_eq!(told(&world, 4, NEWEST), (vec![said.clone()], vec![]), "before anything is written to it");
    world.say("bob#4|5|ann|the password is …");
    assert_eq!(told(&world, 4, NEWEST), (vec![said.clone()], vec![said.clone()]));
    assert_eq!(told(&world, 8, NEWEST), (vec![], vec![]), "the new account knows nothing of the earlier one");
    for _ in 0..2 {
        world.say("ann#8|5|bob|thank you");
        assert_eq!(told(&world, 4, HistoryPage::After(MessageId(6))), (vec![said.clone()], vec![]), "it is said once");
    }
    assert_eq!(told(&world, 4, NEWEST).0, [""; 0], "in the page where it belongs");
    assert_eq!(told(&world, 4, HistoryPage::Before(MessageId(10))).0, vec![said.clone()]);
    assert_eq!(told(&world, 5, HistoryPage::After(MessageId(0))).0, [""; 0], "cyd knew none of them");
    // Nothing was exchanged with the third one.
    play(&mut world, &[("ann#8|4", "ok|deleted"), ("|1|ann", "ok|created|13"), ("ann#13|4", "ok|deleted")]);
    play(&mut world, &[("|1|ann", "ok|created|15")]);
    assert_eq!(told(&world, 4, NEWEST).0, ["event|ann|2026-01-02T03:04:05.011Z|created|ann|15"]);
}

#[test]
fn pending_commands_of_a_stolen_session_are_refused_after_a_password_change() {
    let mut world = world();
    let password_fingerprint = |password: &str| PasswordFingerprint::of(Some(&PasswordHash::from_stored(password)));
    let old = password_fingerprint("$hash");
    let new = password_fingerprint("$new");
    let mut say = |line: &str| world.say(line);
    assert_eq!(say(&format!("ann#3|?{old}|13|$new")), "ok|passwd");
    for request in ["13|$stolen", &format!("22|{:064x}", 7), "4"] {
        assert_eq!(say(&format!("ann#3|?{old}|{request}")), "err|NOT_LOGGED_IN", "{request}");
    }
    assert_eq!(say(&format!("ann#3|?{new}|22|{:064x}", 7)), "ok|ticket");
    assert_eq!(say(&format!("ann#3|?{new}|4")), "ok|deleted");
    assert_eq!(say(&format!("ann#3|?{new}|4")), "err|NO_SUCH_USER");
}
