//! Tests of the rules for rooms: membership, ownership, messages and read marks.

use super::*;
use crate::dispatch::reads;
use crate::limits::{ADDED_ROOMS_MAX, CHATS_MESSAGES_MAX, EVENT_IDS_MAX, LEAVE_BATCH_ROOMS_MAX};
use crate::{DataLine, EventKind, HistoryLines, HistoryPosition, ReadPosition, Room};

/// Accounts ann#1, bob#2, cyd#3, and #ops with the first two in it. The next entry is 7.
fn ops() -> World {
    let mut world = two();
    assert_eq!(world.say("|1|cyd"), "ok|created|3");
    assert_eq!(world.say("ann#1|14|#ops"), "ok|joined|1");
    assert_eq!(world.say("bob#2|14|#ops"), "ok|joined|2");
    world.say("|expire|0|0");
    world
}

const OPS: AccountId = AccountId(4);

/// Lines in turn, each with what comes of it.
fn play(world: &mut World, lines: &[(&str, &str)]) {
    for (line, outcome) in lines {
        assert_eq!(world.say(line), *outcome, "{line}");
    }
}

/// What the effects of the last command tell, as `what|by|value`.
fn told(world: &World) -> Vec<String> {
    let event = |effect: &Effect| match effect {
        Effect::Joined { event, .. }
        | Effect::Left { event, .. }
        | Effect::Ended(event)
        | Effect::Event(event)
        | Effect::Read { event, .. } => Some(format!("{}|{}|{}", event.what.as_str(), event.by, event.value)),
        _ => None,
    };
    world.effects.iter().filter_map(event).collect()
}

fn room(world: &World, name: &str) -> Option<Room> {
    crate::core::membership::room(&world.state, &Name::from_stored(name)).ok()
}

fn principal(name: &str, id: u64) -> Principal {
    Principal { name: Name::from_stored(name), id: AccountId(id) }
}

/// The lines of `chats`.
fn chats(world: &World, principal: Principal, limit: usize) -> Vec<String> {
    chats_after(world, principal, None, limit)
}

fn chats_after(world: &World, principal: Principal, after: Option<&str>, limit: usize) -> Vec<String> {
    let after = after.map(Name::from_stored);
    let Ok(chats) = world.state.read(reads::ListChats { principal, after, limit }) else { panic!("another answer") };
    let line = |chat: &crate::ChatSummary| match chat.line() {
        DataLine::Chat { name, newest, read, unread, topic } => {
            format!("{name} {} {read} {unread} {topic}", newest.map_or(0, |(id, _)| id.0))
        }
        other => panic!("{other:?}"),
    };
    chats.iter().map(line).collect()
}

/// The lines of `members`, and how many there are in all.
fn members(world: &World, account: u64, after: Option<&str>, limit: usize) -> Result<(String, u64), ErrCode> {
    let room = Name::from_stored("#ops");
    let after = after.map(Name::from_stored);
    let (members, all) = world.state.read(reads::ListMembers { account: AccountId(account), room, after, limit })?;
    let names = members.iter().map(|member| format!("{}{}", if member.owner { "*" } else { "" }, member.name));
    Ok((names.collect::<Vec<_>>().join(" "), all))
}

#[test]
fn the_first_join_creates_an_open_room_with_an_owner_and_a_second_changes_nothing() {
    let mut world = two();
    assert_eq!(world.say("ann#1|14|#ops"), "ok|joined|1");
    assert_eq!(told(&world), ["joined|ann|"]);
    let made = room(&world, "#ops").expect("it is there");
    assert_eq!((made.open, made.owner, made.members), (true, Some(AccountId(1)), 1));
    let before = world.state.clone();
    assert_eq!(world.say("ann#1|14|#ops"), "ok|joined|1");
    assert_eq!((&world.state, world.effects.len()), (&before, 0));
    for name in ["#a,b", "#a:b", "#a!"] {
        assert_eq!(world.say(&format!("ann#1|14|{name}")), "err|BAD_NAME", "{name} cannot be made");
    }
}

#[test]
fn a_private_room_is_entered_only_by_being_added_by_any_member() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("cyd#3|14|#ops|ann", "err|NOT_A_MEMBER"),
            ("bob#2|14|#none|cyd", "err|NO_SUCH_ROOM"),
            ("bob#2|14|#ops|eve", "err|NO_SUCH_USER"),
            ("ann#1|20|#ops|access|closed", "ok|set"),
            ("cyd#3|14|#ops", "err|FORBIDDEN"),
            ("bob#2|14|#ops|cyd", "ok|joined|3"),
        ],
    );
    assert_eq!(told(&world), ["joined|bob|cyd"]);
    assert!(matches!(world.effects[..], [Effect::Joined { account: AccountId(3), .. }]));
    assert_eq!(world.say("bob#2|14|#ops|cyd"), "ok|joined|3");
    assert_eq!(world.effects, []);
}

#[test]
fn only_members_send_and_a_message_is_one_entry_for_all() {
    let mut world = ops();
    assert_eq!(world.say("cyd#3|5|#ops|x"), "err|NOT_A_MEMBER");
    assert_eq!(world.say("ann#1|5|#none|x"), "err|NO_SUCH_ROOM");
    let sent = world.apply(false, &Command::parse("ann#1|5|#ops|disk 3 is full").expect("a command"));
    assert_eq!(sent.to_string(), "ok|sent|9", "to a room the answer is always `sent`");
    let [Effect::MessagePosted { room: OPS, from: AccountId(1), message, .. }] = &world.effects[..] else {
        panic!("{:?}", world.effects)
    };
    assert_eq!(message.line(), "msg|9|ann|#ops|2026-01-02T03:04:05.009Z|disk 3 is full\n");
    assert_eq!((world.waiting(1), world.waiting(2)), (vec![], vec![]), "undelivered counts are about direct messages");
}

#[test]
fn when_the_owner_leaves_the_member_who_joined_first_owns_the_room() {
    let mut world = ops();
    play(
        &mut world,
        &[("cyd#3|14|#ops", "ok|joined|3"), ("cyd#3|15|#ops|bob", "err|FORBIDDEN"), ("ann#1|15|#ops", "ok|left")],
    );
    assert_eq!(told(&world), ["left|ann|", "owner|ann|bob"]);
    assert_eq!(room(&world, "#ops").and_then(|room| room.owner), Some(AccountId(2)));
    play(
        &mut world,
        &[
            ("ann#1|15|#ops", "err|NOT_A_MEMBER"),
            ("bob#2|15|#ops|ann", "err|NOT_A_MEMBER"),
            ("bob#2|15|#ops|cyd", "ok|left"),
        ],
    );
    assert_eq!(told(&world), ["removed|bob|cyd"]);
    assert_eq!(world.say("cyd#3|14|#ops"), "ok|joined|2", "who can join an open room again");
}

#[test]
fn an_open_room_without_members_is_kept_only_if_it_has_messages() {
    let mut world = two();
    play(&mut world, &[("ann#1|14|#a", "ok|joined|1"), ("ann#1|15|#a", "ok|left")]);
    assert_eq!(room(&world, "#a"), None);
    play(&mut world, &[("ann#1|14|#a", "ok|joined|1"), ("ann#1|5|#a|x", "ok|sent|6"), ("ann#1|15|#a", "ok|left")]);
    assert_eq!(room(&world, "#a").map(|room| (room.members, room.owner)), Some((0, None)));
    assert_eq!(world.say("bob#2|14|#a"), "ok|joined|1");
    assert_eq!(room(&world, "#a").and_then(|room| room.owner), Some(AccountId(2)), "the next who joins owns it");
}

#[test]
fn the_last_member_of_a_private_room_can_delete_it_but_not_leave_it() {
    let mut world = two();
    play(
        &mut world,
        &[
            ("ann#1|14|#a", "ok|joined|1"),
            ("ann#1|20|#a|access|closed", "ok|set"),
            ("ann#1|5|#a|x", "ok|sent|5"),
            ("ann#1|15|#a", "err|FORBIDDEN"),
            ("ann#1|15|#a|ann", "err|FORBIDDEN"),
            ("bob#2|21|#a", "err|NOT_A_MEMBER"),
            ("ann#1|21|#a", "ok|ended"),
        ],
    );
    assert_eq!(told(&world), ["ended|ann|"]);
    assert_eq!((room(&world, "#a"), world.say("ann#1|8|5").as_str()), (None, "err|NO_SUCH_MESSAGE"));
}

#[test]
fn the_owner_sets_topic_access_and_owner() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("bob#2|20|#ops|topic|x", "err|FORBIDDEN"),
            ("ann#1|20|#ops|topic|a|b", "ok|set"),
            ("ann#1|20|#ops|owner|cyd", "err|NOT_A_MEMBER"),
            ("ann#1|20|#ops|owner|eve", "err|NO_SUCH_USER"),
            ("ann#1|20|#ops|owner|bob", "ok|set"),
        ],
    );
    assert_eq!(told(&world), ["owner|ann|bob"]);
    assert_eq!(world.say("ann#1|20|#ops|topic|"), "err|FORBIDDEN");
    assert_eq!(world.say("bob#2|20|#ops|topic|"), "ok|set");
    assert_eq!((told(&world), room(&world, "#ops").expect("it is there").topic), (vec!["topic|bob|".to_owned()], None));
}

#[test]
fn messages_in_a_room_are_erased_for_everybody_by_their_sender_or_the_owner_all_or_none() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("ann#1|5|#ops|x", "ok|sent|7"),
            ("bob#2|5|#ops|x", "ok|sent|8"),
            ("bob#2|5|ann|x", "ok|sent|9"),
            ("cyd#3|8|7", "err|NO_SUCH_MESSAGE"),
            ("bob#2|8|7", "err|FORBIDDEN"),
            ("bob#2|8|7,8", "err|FORBIDDEN"),
            ("bob#2|8|8,9", "ok|erased|2"),
        ],
    );
    assert_eq!(told(&world), ["erased|bob|8"]);
    assert_eq!(room(&world, "#ops").map(|room| room.newest), Some(MessageId(7)));
    play(
        &mut world,
        &[("bob#2|5|#ops|x", "ok|sent|14"), ("ann#1|8|7,14", "ok|erased|2"), ("ann#1|8|9", "ok|erased|1")],
    );
}

#[test]
fn a_deleted_account_leaves_its_rooms_and_an_emptied_private_room_is_deleted() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("ann#1|5|#ops|stays", "ok|sent|7"),
            ("ann#1|14|#own", "ok|joined|1"),
            ("ann#1|20|#own|access|closed", "ok|set"),
            ("ann#1|4", "ok|deleted"),
        ],
    );
    assert_eq!(told(&world), ["left|ann|", "owner|ann|bob", "left|ann|"]);
    assert_eq!(room(&world, "#own"), None);
    assert_eq!(room(&world, "#ops").map(|room| (room.members, room.owner)), Some((1, Some(AccountId(2)))));
    let said = world.state.message_in_mailbox(OPS, MessageId(7)).expect("a map does not fail").expect("it stays");
    assert_eq!(said.from.as_str(), "ann", "under its name");
    assert_eq!(world.say("|1|ann"), "ok|created|11");
    assert_eq!(world.say("ann#11|5|#ops|x"), "err|NOT_A_MEMBER", "a successor of the name is no member");
    assert_eq!(world.say("ann#11|14|#ops"), "ok|joined|2");
    assert_eq!(world.say("ann#11|8|7"), "err|FORBIDDEN", "nor the sender");
}

#[test]
fn an_account_in_a_thousand_rooms_is_deleted_in_steps() {
    let mut world = two();
    for n in 0..2 * LEAVE_BATCH_ROOMS_MAX + 1 {
        world.say(&format!("ann#1|14|#r{n}"));
    }
    play(&mut world, &[("ann#1|4", "ok|parting"), ("ann#1|4", "ok|parting")]);
    assert_eq!(world.state.rooms_count(), Ok(1));
    play(&mut world, &[("ann#1|4", "ok|deleted"), ("ann#1|4", "err|NO_SUCH_USER")]);
    assert_eq!(world.state.rooms_count(), Ok(0));
}

#[test]
fn joins_beyond_the_limits_are_refused() {
    let mut world = ops();
    let limited = |limits| Quota::parse(limits).expect("a quota");
    assert_eq!(within(&mut world, limited("j1"), "ann#1|14|#a"), "err|TOO_MANY");
    assert_eq!(within(&mut world, limited("j1"), "ann#1|14|#ops|cyd"), "ok|joined|3");
    assert_eq!(within(&mut world, limited("h1"), "ann#1|14|#a"), "err|TOO_MANY");
    assert_eq!(world.say("|1|dan"), "ok|created|10");
    assert_eq!(within(&mut world, limited("p3"), "dan#10|14|#ops"), "err|TOO_MANY");
    assert_eq!(within(&mut world, limited("p4"), "dan#10|14|#ops"), "ok|joined|4");
    for n in 0..ADDED_ROOMS_MAX {
        world.say(&format!("ann#1|14|#r{n}"));
        assert_eq!(world.say(&format!("ann#1|14|#r{n}|bob")), "ok|joined|2", "{n}");
    }
    assert_eq!(world.say("ann#1|14|#last"), "ok|joined|1");
    assert_eq!(world.say("ann#1|14|#last|bob"), "err|TOO_MANY", "others have brought him into as many as they may");
    assert_eq!(world.say("bob#2|14|#last"), "ok|joined|2", "and he joins himself");
}

#[test]
fn keys_work_for_rooms_and_repeat_the_first_answer() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("cyd#3|@k|14|#ops", "ok|joined|3"),
            ("cyd#3|15|#ops", "ok|left"),
            ("cyd#3|@k|14|#ops", "ok|joined|3"),
            ("cyd#3|5|#ops|x", "err|NOT_A_MEMBER"),
            ("cyd#3|@k|15|#ops", "err|KEY_REUSED"),
        ],
    );
}

#[test]
fn the_read_mark_starts_at_the_newest_message_on_joining_and_never_moves_back() {
    let mut world = ops();
    play(
        &mut world,
        &[("ann#1|5|#ops|x", "ok|sent|7"), ("cyd#3|14|#ops", "ok|joined|3"), ("ann#1|5|#ops|x", "ok|sent|9")],
    );
    let chat = |world: &World| chats(world, principal("cyd", 3), 9);
    assert_eq!(chat(&world), ["#ops 9 7 1 "]);
    assert_eq!(world.say("|mark||3:4:9"), "ok|marked");
    assert_eq!(told(&world), ["read|cyd|9"]);
    assert_eq!(chat(&world), ["#ops 9 9 0 "]);
    assert_eq!(world.say("|mark||3:4:8;99:4:8;3:99:8;2:3:8"), "ok|marked");
    assert_eq!(told(&world), ["read|bob|8"], "the others are older, or of nobody");
    let read = |up_to| {
        let account = AccountId(3);
        let chat = Name::from_stored("#ops");
        let ReadPosition { current_mark, up_to, .. } =
            world.state.read(reads::FindReadPosition { account, chat, up_to }).expect("it is allowed");
        (up_to.0, up_to > current_mark.up_to)
    };
    assert_eq!(read(HistoryPosition::Id(MessageId(1))), (9, false), "a smaller id answers with the mark that stands");
    assert_eq!(read(HistoryPosition::Id(MessageId(99))), (99, true));
    assert_eq!(read(HistoryPosition::Time(time_of(8))), (9, false));
}

#[test]
fn chats_lists_rooms_and_people_newest_first() {
    let mut world = ops();
    play(
        &mut world,
        &[
            ("ann#1|14|#quiet", "ok|joined|1"),
            ("ann#1|20|#ops|topic|on call", "ok|set"),
            ("bob#2|5|ann|x", "ok|sent|9"),
            ("ann#1|5|cyd|x", "ok|sent|10"),
            ("bob#2|5|#ops|x", "ok|sent|11"),
            ("ann#1|5|#ops|x", "ok|sent|12"),
            ("bob#2|5|ann|x", "ok|sent|13"),
            ("cyd#3|4", "ok|deleted"),
        ],
    );
    let all = ["bob 13 0 2 ", "#ops 12 0 1 on call", "cyd 10 0 0 ", "#quiet 0 0 0 "];
    assert_eq!(chats(&world, principal("ann", 1), 9), all);
    assert_eq!(chats(&world, principal("ann", 1), 2), all[..2]);
    for (after, rest) in [("bob", &all[1..]), ("#ops", &all[2..]), ("cyd", &all[3..]), ("#quiet", &[]), ("#gone", &all)]
    {
        assert_eq!(chats_after(&world, principal("ann", 1), Some(after), 9), rest, "{after}");
    }
    assert_eq!(world.say("|mark||1:2:9"), "ok|marked");
    assert!(matches!(&world.effects[..], [Effect::Read { mark: ReadMark { account: AccountId(1), .. }, event }]
        if event.what == EventKind::Read && event.chat.as_str() == "bob"));
    assert_eq!(chats(&world, principal("ann", 1), 1), ["bob 13 9 1 "]);
}

/// An account that posts alerts may have sent thousands of messages since.
#[test]
fn chats_lists_an_unread_message_that_is_older_than_thousands_of_others() {
    let mut world = ops();
    assert_eq!(world.say("cyd#3|5|ann|please call me"), "ok|sent|7");
    assert_eq!(world.say("ann#1|5|cyd|x"), "ok|sent|8");
    for _ in 0..CHATS_MESSAGES_MAX {
        assert!(world.say("bob#2|5|ann|x").starts_with("ok|"));
    }
    let shown = chats(&world, principal("ann", 1), 9);
    assert_eq!(shown.iter().find(|line| line.starts_with("cyd")).map(String::as_str), Some("cyd 8 0 1 "));
    assert_eq!(world.say("|mark||1:3:7"), "ok|marked");
    assert!(chats(&world, principal("ann", 1), 9).iter().all(|line| !line.starts_with("cyd")));
}

#[test]
fn members_are_listed_owner_first_and_then_by_name() {
    let mut world = ops();
    play(&mut world, &[("cyd#3|14|#ops", "ok|joined|3"), ("ann#1|20|#ops|owner|bob", "ok|set")]);
    assert_eq!(members(&world, 1, None, 9), Ok(("*bob ann cyd".to_owned(), 3)));
    assert_eq!(members(&world, 1, None, 2), Ok(("*bob ann".to_owned(), 3)));
    assert_eq!(members(&world, 1, Some("ann"), 1), Ok(("cyd".to_owned(), 3)), "the owner is on the first page");
    assert_eq!(members(&world, 1, Some("bob"), 9), Ok(("ann cyd".to_owned(), 3)), "all others come after the owner");
    play(&mut world, &[("cyd#3|15|#ops", "ok|left")]);
    assert!(members(&world, 3, None, 9).is_ok(), "an open room is shown to everybody");
    play(&mut world, &[("bob#2|20|#ops|access|closed", "ok|set")]);
    assert_eq!(members(&world, 3, None, 9), Err(ErrCode::NotAMember));
}

#[test]
fn a_member_sees_the_history_from_before_it_joined_by_id_or_time() {
    let mut world = ops();
    for id in 7..=40 {
        assert_eq!(world.say("ann#1|5|#ops|x"), format!("ok|sent|{id}"));
    }
    let history = |world: &World, account, page| {
        let with = Some(Name::from_stored("#ops"));
        let Some(HistoryLines { messages, mailbox: Some(OPS), .. }) = world.state.read(reads::ReadHistory {
            account: AccountId(account),
            with,
            page,
            limit: 3,
            bytes_max: usize::MAX,
        })?
        else {
            panic!("no page of the room")
        };
        Ok(messages.iter().map(|message| message.id.0).collect())
    };
    assert_eq!(history(&world, 3, HistoryPage::After(MessageId(0)).into()), Err(ErrCode::NotAMember));
    world.say("cyd#3|14|#ops");
    assert_eq!(history(&world, 3, HistoryPage::After(MessageId(0)).into()), Ok(vec![7, 8, 9]));
    for (page, ids) in [
        (HistoryPage::After(time_of(20)), &[21, 22, 23][..]),
        (HistoryPage::After(time_of(0)), &[7, 8, 9]),
        (HistoryPage::After(time_of(39)), &[40]),
        (HistoryPage::After(time_of(40)), &[]),
        (HistoryPage::Before(time_of(20)), &[17, 18, 19]),
        (HistoryPage::Before(time_of(7)), &[]),
        (HistoryPage::Before(Millis(0)), &[]),
        (HistoryPage::Before(Millis(u64::MAX)), &[38, 39, 40]),
    ] {
        let page = match page {
            HistoryPage::After(time) => HistoryPage::After(HistoryPosition::Time(time)),
            HistoryPage::Before(time) => HistoryPage::Before(HistoryPosition::Time(time)),
        };
        assert_eq!(history(&world, 3, page).as_deref(), Ok(ids), "{page:?}");
    }
}

#[test]
fn a_read_mark_beyond_the_newest_entry_is_clamped() {
    let mut world = ops();
    assert_eq!(world.say("|mark||1:4:99;1:2:99"), "ok|marked");
    assert_eq!(told(&world), ["read|ann|6", "read|ann|6"]);
}

#[test]
fn one_erase_removes_messages_from_several_rooms_and_its_events_name_each_of_them() {
    let mut world = ops();
    world.say("ann#1|14|#dev");
    let dev = AccountId(world.index);
    let mut ids = Vec::new();
    for _ in 0..EVENT_IDS_MAX + 1 {
        for room in ["#ops", "#dev"] {
            world.say(&format!("ann#1|5|{room}|x"));
            ids.push(world.index.to_string());
        }
    }
    assert_eq!(world.say(&format!("ann#1|8|{}", ids.join(","))), format!("ok|erased|{}", ids.len()));

    let mut expected = Vec::new();
    for (first, room) in [OPS, dev].into_iter().enumerate() {
        let Ok(left) = world.state.history(room, None, HistoryPage::After(MessageId(0)), 99);
        assert_eq!(left, []);
        let in_room: Vec<_> = ids.iter().skip(first).step_by(2).cloned().collect();
        expected.extend(in_room.chunks(EVENT_IDS_MAX).map(|ids| format!("erased|ann|{}", ids.join(","))));
    }
    assert_eq!(told(&world), expected);
}
