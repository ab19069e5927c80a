//! Stars, saved messages, and the direct messages from `@pager`.

use super::script::{play, resume};
use crate::dispatch::reads;
use crate::limits::{SAVED_MAX, STARS_MAX};
use crate::{HistoryPosition, requests, saved_messages, starred_chats};

use super::*;

const CYD: AccountId = AccountId(3);

/// Returns the saved messages of cyd, as `<id> <chat>`, with a `!` if a reminder is to come.
fn saved(world: &World) -> Vec<String> {
    let Ok(items) = saved_messages(&world.state, CYD);
    items
        .iter()
        .map(|(item, chat)| format!("{} {chat}{}", item.id, if item.due.is_some() { "!" } else { "" }))
        .collect()
}

fn stars(world: &World) -> Vec<String> {
    let Ok(chats) = starred_chats(&world.state, CYD);
    chats.iter().map(Name::to_string).collect()
}

fn due_times(world: &World) -> Vec<(AccountId, Millis)> {
    world.state.read(reads::ListPagerMessageTimes {}).expect("it is allowed")
}

/// Applies `tell` for cyd, whose mailbox counts as full, and returns the text that it has sent.
fn tell(world: &mut World) -> Option<String> {
    resume(world, "mailbox_bytes 0, |tell|3");
    world.effects.iter().find_map(|effect| match effect {
        Effect::Push { to: CYD, message, .. } if message.from.is_pager() => Some(message.text.to_string()),
        _ => None,
    })
}

fn queue(world: &mut World, account: AccountId, text: &str) {
    let World { state, index, effects } = world;
    let mut entry =
        ApplyContext { index: *index, time: Millis(0), online: false, quota: &Quota::NONE, deliveries: 0, effects };
    let Ok(()) = entry.tell_person(state, account, text.to_owned());
}

#[test]
fn a_star_keeps_its_place_and_ends_with_the_membership() {
    let mut world = play("cyd star|#ops, cyd star|ann, cyd star|dan, cyd star|#ops, cyd star|dan|off");
    assert_eq!(stars(&world), ["#ops", "ann"]);
    resume(&mut world, "cyd leave|#ops, cyd star|#ops -> err|NOT_A_MEMBER, cyd star|eve -> err|NO_SUCH_USER");
    assert_eq!(stars(&world), ["ann"]);
    let world = play("cyd star|#ops, cyd leave|#ops, cyd join|#ops");
    assert_eq!(stars(&world), [""; 0]);
}

#[test]
fn the_stars_are_limited() {
    let mut world = play("cyd star|#ops");
    for n in 1..STARS_MAX {
        assert_eq!(world.say(&format!("|1|p{n}")), format!("ok|created|{}", world.index));
        assert_eq!(world.say(&format!("cyd#3|76|p{n}")), "ok|noted");
    }
    resume(&mut world, "cyd star|ann -> err|TOO_MANY, cyd star|p1, cyd leave|#ops, cyd star|ann");
}

#[test]
fn a_reminder_is_sent_once_and_not_before_its_time() {
    let mut world = play("bob#2|5|#ops|secret, cyd later|8|1s");
    assert_eq!(due_times(&world), [(CYD, Millis(time_of(9).0 + 1_000))]);
    world.index += 998;
    assert_eq!((tell(&mut world), saved(&world)), (None, vec!["8 #ops!".to_owned()]));
    assert_eq!(tell(&mut world).as_deref(), Some("Reminder: /#ops/8"));
    assert_eq!(world.waiting(3), [world.index]);
    assert_eq!((tell(&mut world), saved(&world), due_times(&world)), (None, vec!["8 #ops".to_owned()], vec![]));
}

#[test]
fn a_later_request_replaces_the_reminder() {
    for (change, left) in [("later|8", &["8 #ops"][..]), ("later|8|1d", &["8 #ops!"]), ("later|8|done", &[])] {
        let mut world = play(&format!("bob#2|5|#ops|x, cyd later|8|2000-01-01, cyd {change}"));
        assert_eq!(tell(&mut world), None, "{change}");
        assert_eq!(saved(&world), left);
    }
}

#[test]
fn reminders_come_in_the_order_of_their_times_and_name_the_chat_as_the_reader_does() {
    let mut world = play(
        "cyd#3|5|ann|x, dan#4|5|cyd|y, cyd#3|5|cyd|z, cyd later|8|2000-01-03, cyd later|9|2000-01-01, cyd later|10|2000-01-02",
    );
    let texts = [(); 3].map(|()| tell(&mut world).expect("one is due"));
    assert_eq!(texts, ["Reminder: /#@dan/9", "Reminder: /#@cyd/10", "Reminder: /#@ann/8"]);
}

#[test]
fn nobody_saves_a_message_that_they_cannot_read() {
    // An admin, a stranger and a former member get the same answer as for an id that no message has.
    let mut world = play("bob set|#ops|access|closed, bob#2|5|#ops|x, bob#2|5|bob|y, bob leave|#ops|cyd");
    for name in ["ann", "dan", "cyd"] {
        for id in [9, 10, 999] {
            resume(&mut world, &format!("{name} later|{id}|1s -> err|NO_SUCH_MESSAGE, {name} later|{id}|done"));
            let [Effect::NotifyAccount { event, .. }] = &world.effects[..] else { panic!("{:?}", world.effects) };
            assert_eq!((event.chat.as_str(), &*event.value), (name, &*format!("{id}|done")));
        }
    }
}

#[test]
fn an_item_that_can_no_longer_be_read_shows_nothing_and_reminds_nobody() {
    for (message, loss) in [
        ("bob#2|5|#ops|x", "cyd leave|#ops"),
        ("bob#2|5|#ops|x", "bob set|#ops|access|closed, bob leave|#ops|cyd"),
        ("bob#2|5|#ops|x", "bob end|#ops"),
        ("bob#2|5|#ops|x", "bob#2|8|8"),
        ("bob#2|5|#ops|x", "operator|@k|8|8"),
        ("bob#2|5|cyd|x", "bob unsend|8"),
        ("bob#2|5|cyd|x", "cyd#3|8|8"),
        ("bob#2|5|cyd|x", "cyd#3|4, |1|cyd|$pw"),
    ] {
        let mut world = play(&format!("{message}, cyd later|8|2000-01-01, {loss}"));
        assert_eq!((saved(&world), tell(&mut world)), (vec![], None), "{loss}");
        assert_eq!((due_times(&world), &world.effects), (vec![], &vec![]), "{loss}");
    }
}

#[test]
fn an_unreadable_item_does_not_delay_the_next_reminder() {
    let mut world =
        play("bob#2|5|#ops|x, bob#2|5|cyd|y, cyd later|8|2000-01-01, cyd later|9|2000-01-02, cyd leave|#ops");
    assert_eq!(tell(&mut world).as_deref(), Some("Reminder: /#@bob/9"));
}

#[test]
fn a_suspended_account_is_not_reminded_and_a_deleted_one_leaves_nothing() {
    let mut world = play("bob#2|5|#ops|x, cyd later|8|2000-01-01, ann admin|suspend|cyd");
    assert_eq!((tell(&mut world), due_times(&world)), (None, vec![]));
    resume(&mut world, "ann admin|resume|cyd");
    assert_eq!(saved(&world), ["8 #ops"]);
    resume(&mut world, "cyd later|8|1d, cyd star|ann, cyd#3|4");
    assert_eq!((stars(&world), due_times(&world)), (vec![], vec![]));
}

#[test]
fn a_full_list_drops_only_what_cannot_be_read() {
    let mut world = play("bob#2|5|#ops|x, cyd later|8, cyd#3|5|cyd|spare");
    for _ in 1..SAVED_MAX {
        world.say("cyd#3|5|cyd|x");
        assert_eq!(world.say(&format!("cyd#3|77|{}", world.index)), "ok|noted");
    }
    resume(&mut world, "cyd later|10 -> err|TOO_MANY, cyd later|8|1d, cyd leave|#ops, cyd later|10");
    assert_eq!(saved(&world).len(), SAVED_MAX);
}

#[test]
fn queued_texts_are_sent_in_order_and_before_reminders() {
    let mut world = play("bob#2|5|#ops|x, cyd later|8|2000-01-01");
    for (account, text) in
        [(CYD, "one | 1"), (CYD, "two\u{2028}2"), (AccountId(5), "to a room"), (AccountId(99), "to nobody")]
    {
        queue(&mut world, account, text);
    }
    assert_eq!(due_times(&world), [(CYD, Millis(0))]);
    let texts = Vec::from_iter(std::iter::from_fn(|| tell(&mut world)));
    assert_eq!(texts, ["one | 1", "two\u{2028}2", "Reminder: /#ops/8"]);
}

#[test]
fn nothing_is_queued_before_the_format_or_beyond_the_limit() {
    let mut world = play("format 19");
    queue(&mut world, CYD, "early");
    resume(&mut world, "format 20");
    for _ in 0..101 {
        queue(&mut world, CYD, "x");
    }
    assert_eq!(Vec::from_iter(std::iter::from_fn(|| tell(&mut world))), ["x"; 100]);
}

#[test]
fn the_chat_with_the_pager_is_listed_and_read_but_takes_no_message() {
    let mut world = play("bob#2|5|#ops|x, cyd later|8|2000-01-01");
    let read = |world: &World| {
        let query =
            reads::FindReadPosition { account: CYD, chat: Name::pager(), up_to: HistoryPosition::Id(MessageId(10)) };
        world.state.read(query).expect("it is allowed").up_to
    };
    assert_eq!(read(&world), MessageId(0));
    tell(&mut world);
    assert_eq!(read(&world), MessageId(10));
    let principal = Principal { name: Name::from_stored("cyd"), id: CYD };
    let chats = world.state.read(reads::ListChats { principal, after: None, limit: 1 }).expect("it is allowed");
    assert_eq!((chats[0].name.as_str(), chats[0].unread), ("@pager", 1));
    assert_eq!(
        world.state.read(reads::FindPartner { account: CYD, id: MessageId(10), key: None }),
        Err(ErrCode::NoSuchUser)
    );
    resume(&mut world, "cyd star|@pager, cyd notify|@pager|nothing, cyd unread|@pager|10, cyd later|10, cyd#3|8|10");

    for line in ["history|@Pager", "read|@pager|10", "chats|>@pager|5"] {
        assert!(requests::parse(line, true).request.is_ok(), "{line}");
    }
    for line in ["send|@pager|x", "block|@pager", "history|@operator"] {
        assert_eq!(
            requests::parse(line, true).request.map_err(|refusal| refusal.code),
            Err(ErrCode::BadName),
            "{line}"
        );
    }
}

#[test]
fn only_the_pager_replies_to_its_messages_without_seeing_them() {
    let mut world =
        play("bob#2|5|#ops|x, cyd later|8|2000-01-01, dan join|#own, dan#4|5|#own|y, cyd join|#own, dan leave|#own");
    assert!(tell(&mut world).is_some());
    let reminder = world.index;
    let Ok(Some(pager)) = world.state.first_account_named(&Name::pager()) else { panic!("it has written") };
    let may_reply = |me, id| crate::core::visible::replied_message(&world.state, me, MessageId(id)).is_ok();
    assert_eq!([may_reply(pager, reminder), may_reply(pager, 8), may_reply(AccountId(4), 11)], [true, false, false]);
}

#[test]
fn no_text_waits_after_the_last_one_nor_for_a_deleted_account_and_a_program_gets_none() {
    let mut world = play("bob#2|53|#ops|create|post|ci|SECRETS, dan#4|4");
    for account in [CYD, AccountId(4), AccountId(8)] {
        queue(&mut world, account, "x");
    }
    assert_eq!(due_times(&world), [(CYD, Millis(0)), (AccountId(8), Millis(0))]);
    assert!(tell(&mut world).is_some());
    assert_eq!((world.say("|tell|8").as_str(), due_times(&world)), ("ok|counted|0", vec![]));
}

#[test]
fn an_entry_that_finds_nothing_due_changes_nothing() {
    let mut world = play("format 20");
    let before = world.state.clone();
    assert_eq!(tell(&mut world), None);
    assert!(world.state == before);
}

#[test]
fn an_item_is_back_when_its_room_is_joined_again() {
    let world = play("bob#2|5|#ops|x, bob#2|5|cyd|y, cyd later|8, cyd leave|#ops, cyd later|9, cyd join|#ops");
    assert_eq!(saved(&world), ["8 #ops", "9 bob"]);
}

#[test]
fn only_a_page_that_is_not_the_last_names_the_next() {
    let mut world = play("format 20");
    for _ in 0..101 {
        world.say("cyd#3|5|cyd|x");
        world.say(&format!("cyd#3|77|{}", world.index));
    }
    let page =
        |after| world.state.read(reads::ListSaved { account: CYD, after }).map(|(items, next)| (items.len(), next));
    let last_of_first = world.index - 2;
    assert_eq!([page(0), page(last_of_first)], [Ok((100, Some(last_of_first))), Ok((1, None))]);
}
