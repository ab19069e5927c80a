//! The records of an import: each applies once, alerts nobody, and keeps its time.

use proptest::collection::vec;

use super::*;
use crate::dispatch::reads;
use crate::limits::{CHATS_MESSAGES_MAX, UNREAD_MAX};
use crate::{Feature, HistoryLines, HistoryPosition, ImportId, ImportRecord};

const IMPORT: ImportId = ImportId(0xab);

/// Returns the accounts ann#1 and bob#2, and an import that has merged them, and has created cyd#6 and the room #ops.
fn importing() -> World {
    let mut world = two();
    world.state.set_format(Feature::Import.format());
    world.import("begin|99|0|8192|0");
    world.import("account|ann|active|merge|$new");
    world.import("account|bob|suspended|merge|$new");
    world.import("account|cyd|suspended|new|$new");
    world.import("room|#ops|a|b");
    world
}

impl World {
    /// Applies the next record of the import, and returns the index of its entry.
    fn import(&mut self, step: &str) -> u64 {
        let Ok((progress, _)) = self.state.import_progress(IMPORT);
        let number = progress.applied + 1;
        assert_eq!(self.say(&format!("operator|import|{IMPORT}|{number}|{step}")), format!("ok|counted|{number}"));
        self.index
    }

    fn import_message(&mut self, from: &str, to: &str, time: u64) -> u64 {
        self.import(&format!("message|{from}|{to}|{}|||||old", Millis(time)))
    }

    fn unread_of_ann(&self) -> Vec<(String, u64)> {
        let Ok(chats) = self.state.read(reads::ListChats { principal: ann(), after: None, limit: 9 }) else { panic!() };
        chats.into_iter().map(|chat| (chat.name.to_string(), chat.unread)).collect()
    }
}

fn ann() -> Principal {
    Principal { name: Name::from_stored("ann"), id: AccountId(1) }
}

#[test]
fn records_round_trip() {
    let file = format!("{} 3 image/png a/b.png", "ab".repeat(32));
    for step in [
        "begin|9|5|8192|0",
        "account|jürgen|suspended|merge|$x",
        "room|#ops|",
        "room|#ops|a|b",
        "message|ann|#ops|2016-01-15T05:55:52.000Z|||||a|b",
        &format!("message|ann|bob|1970-01-01T00:00:00.000Z|1|2|2016-01-15T05:55:52.001Z|{file}|x"),
        "react|ann|#ops|👍",
        "member|#ops|ann",
        "open|#ops",
        "clean",
        "begin-traced|9|5|8192|0",
        "identify|ann|18446744073709551615|",
        "identify|#ops|0|7",
        "identify|jira|5||bot",
        "thread|1|#ops|9",
    ] {
        let line = format!("operator|import|{IMPORT}|7|{step}");
        assert_eq!(Command::parse(&line).map(|command| command.to_string()), Some(line));
    }
    for step in
        ["", "open|ann", "member|ann|#ops", "message|#ops|ann|1970-01-01T00:00:00Z|||||x", "account|a|active|new|"]
    {
        assert_eq!(ImportRecord::parse(&format!("{IMPORT}|7|{step}")), None, "{step}");
    }
}

#[test]
fn an_imported_message_names_its_file_so_that_a_backup_includes_it() {
    let file = format!("{} 3 image/png b.png", "ab".repeat(32));
    let line = format!("operator|import|{IMPORT}|7|message|ann|bob|1970-01-01T00:00:00.000Z||||{file}|x");
    let command = Command::parse(&line).expect("a command");
    assert_eq!(command.file().map(ToString::to_string), Some(file));
}

#[test]
fn a_step_of_cleaning_is_charged_for_all_ids_that_it_may_remove() {
    assert!(crate::ImportStep::Clean.rows() as usize >= crate::limits::IMPORT_CLEAN_IDS_MAX);
}

#[test]
fn a_repeated_record_and_one_after_a_gap_change_nothing() {
    let mut world = importing();
    let before = world.state.clone();
    for record in ["5|room|#again|", "7|room|#gap|", "6|begin|1|0|0|0"] {
        assert_eq!(world.say(&format!("operator|import|{IMPORT}|{record}")), "ok|counted|5");
    }
    assert_eq!(world.say(&format!("operator|import|{}|1|room|#first|", ImportId(1))), "ok|counted|0");
    assert_eq!(world.state, before);
}

#[test]
fn a_taken_name_stops_the_import_and_a_merged_account_stays_as_it_was() {
    let mut world = importing();
    for step in ["account|ann|active|new|$x", "room|#ops|"] {
        assert_eq!(world.say(&format!("operator|import|{IMPORT}|6|{step}")), "err|NAME_TAKEN");
    }
    let Ok(bob) = world.state.account(&Name::from_stored("bob"));
    assert_eq!(bob.and_then(|bob| bob.password), Some(PasswordHash::from_stored("$hash")));
    assert_eq!([2, 6].map(|id| world.state.is_suspended(AccountId(id))), [Ok(false), Ok(true)]);
}

#[test]
fn a_new_account_with_an_imported_name_gets_nothing_of_the_import() {
    let mut world = importing();
    world.say("bob#2|4");
    world.say("|1|bob");
    let successor = AccountId(world.index);
    world.import_message("ann", "bob", 5);
    world.import("react|ann|bob|x");
    world.import("member|#ops|bob");
    assert_eq!(world.state.history(successor, None, HistoryPage::After(MessageId(0)), 9), Ok(Vec::new()));
    assert_eq!(world.state.rooms_of(successor, 9), Ok(Vec::new()));
}

#[test]
fn a_room_is_private_until_it_has_its_members_and_nothing_in_it_is_unread() {
    let mut world = importing();
    let first = world.import("message|cyd|#ops|2016-01-15T05:55:52.000Z|4||||@ann look");
    world.import("react|bob|#ops|👍");
    let reply = world.import("message|bob|#ops|2016-01-15T05:55:53.000Z||4|2016-01-15T06:00:00.000Z||yes");
    assert_eq!(world.effects, []);
    assert_eq!(world.say("ann#1|14|#ops"), "err|FORBIDDEN");
    for step in ["member|#ops|cyd", "member|#ops|ann", "open|#ops", "clean"] {
        world.import(step);
    }
    let Ok(Some(room)) = world.state.room(AccountId(7)) else { panic!("the room exists") };
    assert_eq!((room.open, room.owner, room.members), (true, Some(AccountId(6)), 2));
    assert_eq!(world.unread_of_ann(), [("#ops".to_owned(), 0)]);
    let facts = |id| world.state.facts(MessageId(id)).map(|facts| facts.non_reactions().to_vec());
    assert_eq!(facts(first), Ok(Vec::new()));
    assert_eq!(facts(reply), Ok(vec![Fact::Replied(MessageId(first)), Fact::Edited(Millis(1_452_837_600_000))]));
    assert_eq!(world.state.facts(MessageId(first)).map(|facts| facts.count()), Ok(1));
    assert_eq!(world.state.imported_id(IMPORT, "ann"), Ok(None));
}

#[test]
fn imported_direct_messages_are_not_unread_and_others_stay_so() {
    let mut world = importing();
    world.import_message("cyd", "ann", 1);
    world.say("bob#2|5|ann|new");
    let live = world.index;
    world.import_message("bob", "ann", 2);
    world.import_message("ann", "bob", 3);
    world.import_message("bob", "ann", 4);
    world.say("bob#2|5|ann|newer");
    let later = world.index;
    world.import_message("bob", "ann", 5);
    assert_eq!(world.effects, []);
    assert_eq!(world.waiting(1), [live, later]);
    assert_eq!(world.unread_of_ann(), [("bob".to_owned(), 2), ("cyd".to_owned(), 0)]);
    assert_eq!(world.state.quiet_ranges(AccountId(1), 9).map(|ranges| ranges.len()), Ok(2));
    let Ok(Some(summary)) = world.state.read(reads::SummarizeUnread { account: AccountId(1) }) else { panic!() };
    assert_eq!(summary.messages, 2);
}

#[test]
fn a_large_later_import_hides_no_unread_message() {
    let mut world = importing();
    world.state.set_format(Feature::ImportTraces.format());
    for line in ["ann#1|14|#new", "bob#2|14|#new", "bob#2|5|#new|one", "bob#2|5|#new|two", "bob#2|5|ann|three"] {
        assert!(world.say(line).starts_with("ok|"), "{line}");
    }
    let room = world.state.account_id(&Name::from_stored("#new")).expect("it answers").expect("it exists");
    // What a later import of this room has recorded when it comes to the messages.
    let Ok(()) = world.state.set_imported_id(IMPORT, "#new", room.0);
    let Ok(()) = world.state.set_imported_id(IMPORT, crate::requests::import::BEGIN_KEY, world.index);
    for (to, count) in [("#new", UNREAD_MAX + 1), ("ann", UNREAD_MAX + 1), ("ann", CHATS_MESSAGES_MAX as u64)] {
        for time in 0..count {
            world.import_message("bob", to, time);
        }
        let mut unread = world.unread_of_ann();
        unread.sort();
        assert_eq!(unread, [("#new".to_owned(), 2), ("bob".to_owned(), 1)], "after {count} to {to}");
        let top_level =
            reads::CountUnread { account: AccountId(1), rooms: vec![Name::from_stored("#new")], begun: None };
        assert_eq!(world.state.read(top_level), Ok((vec![2], None)));
    }
}

#[test]
fn the_retention_of_an_imported_message_begins_at_the_import() {
    let mut world = importing();
    let line = format!("operator|import|{IMPORT}|6|message|bob|#ops|2016-01-15T05:55:52.000Z|||||x");
    let quota = Quota { retention: Some(60), ..Quota::NONE }.for_command(&line);
    let command = Command::parse(&line).expect("a command");
    let Ok(_) = apply(&mut world.state, 20, time_of(20), false, &quota, &command, &mut Vec::new());
    let Ok(delivery) = world.state.oldest_delivery();
    assert_eq!(delivery.map(|it| (it.at, it.time, it.range.to)), Some((20, time_of(20), MessageId(20))));
}

/// Mixes imported and new messages in a room and a direct chat, and compares `history` with a scan.
fn check_reads_by_time(kinds: &[u8], asked: u64, limit: usize) {
    let mut world = importing();
    world.say("ann#1|14|#new");
    let mut direct = Vec::new();
    let mut all = Vec::new();
    for (kind, old) in kinds.iter().zip(1..) {
        match kind {
            0 => drop(world.import_message("bob", "ann", old)),
            1 => drop(world.import_message("bob", "#ops", old)),
            2 => drop(world.say("bob#2|5|ann|x")),
            _ => drop(world.say("ann#1|5|#new|x")),
        }
        let message = (MessageId(world.index), if *kind < 2 { Millis(old) } else { time_of(world.index) });
        all.push(message);
        if kind % 2 == 0 {
            direct.push(message);
        }
    }
    world.import("member|#ops|ann");
    let time = all[asked as usize % all.len()].1;
    let ids = |of: &[(MessageId, Millis)], is_wanted: &dyn Fn(Millis) -> bool| -> Vec<MessageId> {
        of.iter().filter(|(_, time)| is_wanted(*time)).map(|(id, _)| *id).collect()
    };
    let history = |page| {
        let query = reads::ReadHistory { account: AccountId(1), with: None, page, limit, bytes_max: usize::MAX };
        let Ok(Some(HistoryLines { messages, .. })) = world.state.read(query) else { panic!() };
        messages.iter().map(|message| message.id).collect::<Vec<_>>()
    };
    let later = ids(&direct, &|it| it > time);
    assert_eq!(history(HistoryPage::After(HistoryPosition::Time(time))), later[..later.len().min(limit)]);
    let earlier = ids(&direct, &|it| it < time);
    let newest = &earlier[earlier.len().saturating_sub(limit)..];
    assert_eq!(history(HistoryPage::Before(HistoryPosition::Time(time))), newest);
}

proptest! {
    #[test]
    fn history_uses_the_original_time_of_each_message(kinds in vec(0..4_u8, 1..40), asked: u64, limit in 1..9_usize) {
        check_reads_by_time(&kinds, asked, limit);
    }
}

#[test]
fn a_reserved_name_is_refused_from_format_16() {
    for (format, is_created) in [(Feature::Import.format(), true), (Feature::ImportTraces.format(), false)] {
        let mut world = two();
        world.state.set_format(format);
        let Ok(Some(closed)) = world.state.account(&ann().name) else { panic!("ann exists") };
        let Ok(()) = world.state.remove_account(&closed);
        let Ok(()) = world.state.reserve_name(&closed);
        world.import("begin|9|0|8192|0");
        world.say(&format!("operator|import|{IMPORT}|2|account|ann|active|merge|$new"));
        assert_eq!(world.state.account_id(&ann().name).map(|id| id.is_some()), Ok(is_created));
    }
}
