//! Tests of edits, reactions, replies, mentions, blocks and notification levels.

use super::*;
use crate::dispatch::reads;
use crate::{Effect, Fact, Feature, HistoryLines};

/// Accounts ann#2, bob#3 and cyd#4, and #ops with the first two in it. The next entry is 7.
fn world() -> World {
    let mut world = World::default();
    world.state.set_format(2);
    for line in ["|expire|0|0", "|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops"] {
        world.say(line);
    }
    world
}

fn play(world: &mut World, lines: &[(&str, &str)]) {
    for (line, outcome) in lines {
        assert_eq!(world.say(line), *outcome, "{line}");
    }
}

/// The lines of `history` with a chat, without times.
fn past(world: &World, reader: u64, chat: &str) -> Vec<String> {
    let page = HistoryPage::Before(crate::HistoryPosition::Id(MessageId(u64::MAX)));
    let query = reads::ReadHistory {
        account: AccountId(reader),
        with: Some(Name::from_stored(chat)),
        page,
        limit: 9,
        bytes_max: 1 << 16,
    };
    let HistoryLines { about, messages, .. } =
        world.state.read(query).expect("it is allowed").expect("nothing has changed");
    let lines = [about].into_iter().chain(messages.into_iter().map(|message| message.line));
    lines.flat_map(|lines| short(&lines)).collect()
}

fn short(lines: &[u8]) -> Vec<String> {
    let line = |line: &str| line.split('|').filter(|field| !field.starts_with("2026-")).collect::<Vec<_>>().join("|");
    std::str::from_utf8(lines).expect("text").lines().map(line).collect()
}

/// What the last command tells: an account or `members`, and the line.
fn told(world: &World) -> Vec<String> {
    let event = |effect: &Effect| match effect {
        Effect::NotifyAccount { account, event } => format!("{account}: {}", short(&event.line())[0]),
        Effect::Event(event) => format!("members: {}", short(&event.line())[0]),
        Effect::NotifyRoom { event, except } => format!("all but {except:?}: {}", short(&event.line())[0]),
        other => panic!("{other:?}"),
    };
    world.effects.iter().map(event).collect()
}

/// The leader stamps its limits on the entry.
#[test]
fn an_edit_respects_the_byte_limit_of_the_mailbox() {
    let mut world = world();
    play(&mut world, &[("ann#2|5|bob|hi", "ok|sent|7")]);
    let limits = Quota { mailbox_bytes: Some(5), ..Quota::NONE };
    for (line, expected) in
        [("ann#2|23|7|hello", "ok|noted"), ("ann#2|23|7|hello!", "err|MAILBOX_FULL"), ("ann#2|23|7|hey", "ok|noted")]
    {
        let command = Command::parse(line).expect("a command");
        let quota = limits.for_command(line);
        let Ok(outcome) = apply(&mut world.state, 8, time_of(8), true, &quota, &command, &mut Vec::new());
        assert_eq!(outcome.to_string(), expected, "{line}");
    }
}

#[test]
fn an_edit_replaces_the_text_for_everybody_and_only_the_sender_can() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|5|bob|the deploi", "ok|sent|7"),
            ("bob#3|23|7|no", "err|FORBIDDEN"),
            ("cyd#4|23|7|no", "err|NO_SUCH_MESSAGE"),
            ("ann#2|23|7|the deploy", "ok|noted"),
        ],
    );
    assert_eq!(told(&world), ["2: event|bob|edited|ann|7|the deploy", "3: event|ann|edited|ann|7|the deploy"]);
    assert_eq!(past(&world, 3, "ann"), ["event|ann|edited|ann|7", "past|7|ann|bob|the deploy"]);
    let Ok(bytes) = world.state.undelivered_bytes(AccountId(3));
    assert_eq!(bytes, "the deploy".len() as u64);
    play(&mut world, &[("ann#2|23|7|the deploy", "ok|noted")]);
    assert!(world.effects.is_empty(), "what changes nothing tells nobody");
    play(&mut world, &[("bob#3|8|7", "ok|erased|1"), ("ann#2|23|7|it", "ok|noted")]);
    assert_eq!(told(&world), ["2: event|bob|edited|ann|7|it"], "who has erased it does not see it");
}

#[test]
fn a_member_removed_from_a_private_room_during_a_long_history_sees_no_later_edit() {
    let mut world = world();
    play(&mut world, &[("ann#2|5|#ops|one", "ok|sent|7"), ("ann#2|5|#ops|two", "ok|sent|8")]);
    let account = AccountId(3);
    let page = HistoryPage::Before(crate::HistoryPosition::Id(MessageId(u64::MAX)));
    let query = reads::ReadHistory { account, with: Some(Name::from_stored("#ops")), page, limit: 9, bytes_max: 1 };
    let HistoryLines { rest: ids, noted, mailbox, .. } =
        world.state.read(query).expect("it is allowed").expect("nothing has changed");
    let rest = reads::PrintMessages { account, mailbox, ids, noted, bytes_max: 1 };
    assert!(matches!(world.state.read(rest.clone()), Ok(Some(_))));
    play(
        &mut world,
        &[
            ("ann#2|15|#ops|bob", "ok|left"),
            ("ann#2|20|#ops|access|closed", "ok|set"),
            ("ann#2|23|8|secret", "ok|noted"),
        ],
    );
    assert_eq!(world.state.read(rest), Ok(None));
}

#[test]
fn a_reaction_counts_once_for_each_account_and_can_be_taken_back() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|5|#ops|up?", "ok|sent|7"),
            ("cyd#4|24|7|x", "err|NO_SUCH_MESSAGE"),
            ("ann#2|24|7|y", "ok|noted"),
            ("bob#3|24|7|x", "ok|noted"),
            ("ann#2|24|7|x", "ok|noted"),
        ],
    );
    assert_eq!(told(&world), ["members: event|#ops|reacted|ann|7|x|2"]);
    play(&mut world, &[("ann#2|24|7|x", "ok|noted")]);
    assert!(world.effects.is_empty());
    let shown = ["event|#ops|reacted|ann|7|y|1", "event|#ops|reacted|ann,bob|7|x|2", "past|7|ann|#ops|up?"];
    assert_eq!(past(&world, 2, "#ops"), shown, "the reader first");
    assert_eq!(past(&world, 3, "#ops")[1], "event|#ops|reacted|bob,ann|7|x|2");
    play(&mut world, &[("ann#2|4", "ok|deleted"), ("bob#3|25|7|x", "ok|noted")]);
    assert_eq!(told(&world), ["members: event|#ops|unreacted|bob|7|x|1"], "those of a deleted account stay");
}

#[test]
fn there_are_at_most_twenty_kinds_of_reactions() {
    let mut world = world();
    world.say("ann#2|5|#ops|up?");
    for n in 0..20 {
        assert_eq!(world.say(&format!("ann#2|24|7|{n}")), "ok|noted");
    }
    play(&mut world, &[("bob#3|24|7|20", "err|TOO_MANY"), ("bob#3|24|7|3", "ok|noted")]);
}

#[test]
fn a_message_mentions_only_its_readers_and_never_its_sender() {
    let mut world = world();
    let facts = |world: &World| {
        let (Effect::MessagePosted { facts, .. } | Effect::Push { facts, .. }) = &world.effects[0] else {
            panic!("no message")
        };
        facts.clone()
    };
    for (line, mentioned) in [
        ("ann#2|&bob cyd ann nobody|5|#ops|x", &[3][..]),
        ("ann#2|&all|5|#ops|x", &[5]),
        ("ann#2|&bob.>bob|5|#ops|x", &[3]),
        ("ann#2|&all cyd|5|bob|x", &[]),
        ("ann#2|&bob|5|bob|x", &[3]),
    ] {
        world.say(line);
        assert_eq!(
            facts(&world),
            mentioned.iter().map(|id| Fact::Mentioned(AccountId(*id))).collect::<Vec<_>>(),
            "{line}"
        );
    }
    let shown = past(&world, 3, "#ops");
    assert_eq!(shown[..3], ["event|#ops|mentioned|ann|7", "event|#ops|mentioned|ann|8", "event|#ops|mentioned|ann|9"]);
    assert_eq!(past(&world, 2, "#ops")[0], "past|7|ann|#ops|x", "the sender is not mentioned");
}

#[test]
fn a_reply_goes_to_the_chat_of_its_message_and_mentions_its_sender() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|5|#ops|up?", "ok|sent|7"),
            ("bob#3|26|#ops|7|yes", "ok|sent|8"),
            ("cyd#4|26|#ops|7|yes", "err|NOT_A_MEMBER"),
            ("ann#2|5|bob|hi", "ok|sent|10"),
            ("bob#3|26|ann|10|hi", "ok|sent|11"),
            ("bob#3|26|cyd|10|hi", "err|NO_SUCH_USER"),
            ("cyd#4|26|ann|10|hi", "err|NO_SUCH_MESSAGE"),
        ],
    );
    let shown =
        ["event|#ops|replied|bob|8|7", "event|#ops|mentioned|bob|8", "past|7|ann|#ops|up?", "past|8|bob|#ops|yes"];
    assert_eq!(past(&world, 2, "#ops"), shown);
    assert_eq!(past(&world, 3, "#ops")[..2], [shown[0], shown[2]]);
    play(
        &mut world,
        &[("ann#2|4", "ok|deleted"), ("|1|ann", "ok|created|15"), ("bob#3|26|ann|10|you?", "err|NO_SUCH_USER")],
    );
}

#[test]
fn a_retried_reply_gets_its_first_answer_after_the_original_is_erased() {
    let mut world = world();
    let reply = ("bob#3|@k|26|#ops|7|yes", "ok|sent|8");
    play(&mut world, &[("ann#2|5|#ops|up?", "ok|sent|7"), reply, ("ann#2|8|7", "ok|erased|1")]);
    let partner = |key: &str| {
        let query =
            reads::FindPartner { account: AccountId(3), id: MessageId(7), key: Some(Key::new(key).expect("a key")) };
        world.state.read(query)
    };
    assert_eq!(partner("k"), Ok(Name::from_stored("#ops")));
    assert_eq!(partner("other"), Err(ErrCode::NoSuchMessage));
    play(&mut world, &[reply]);
}

fn levels(world: &World, name: &str, id: u64) -> Vec<String> {
    let principal = Principal { name: Name::from_stored(name), id: AccountId(id) };
    let levels = world.state.read(reads::ListLevels { principal }).expect("it is allowed");
    levels.iter().map(ToString::to_string).collect()
}

#[test]
fn a_chosen_level_stays_when_the_default_changes() {
    let mut world = world();
    play(&mut world, &[("bob#3|28|#ops|nothing", "ok|level|nothing"), ("ann#2|20|#ops|notify|all", "ok|set")]);
    assert_eq!(told(&world), ["all but [AccountId(3), AccountId(5)]: event|#ops|notify|ann|all"]);
    assert_eq!(
        (levels(&world, "ann", 2), levels(&world, "bob", 3)),
        (vec!["notify|#ops|all|0|0".to_owned()], vec!["notify|#ops|nothing|0|0".to_owned()])
    );
    play(&mut world, &[("bob#3|28|#ops|default", "ok|level|all")]);
    assert_eq!(told(&world), ["3: event|#ops|notify|bob|all"]);
    play(
        &mut world,
        &[
            ("bob#3|28|#ops|mentioned", "ok|level|mentioned"),
            ("bob#3|15|#ops", "ok|left"),
            ("bob#3|14|#ops", "ok|joined|2"),
        ],
    );
    assert_eq!(levels(&world, "bob", 3), ["notify|#ops|all|0|0"], "`leave` forgets it");
    play(&mut world, &[("cyd#4|28|#ops|all", "err|NOT_A_MEMBER"), ("cyd#4|28|dan|all", "err|NO_SUCH_USER")]);
}

#[test]
fn unread_mentions_are_counted_by_chat() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|&bob|5|#ops|x", "ok|sent|7"),
            ("ann#2|&all bob|5|#ops|x", "ok|sent|8"),
            ("ann#2|&bob|5|bob|x", "ok|sent|9"),
            ("cyd#4|5|bob|x", "ok|sent|10"),
        ],
    );
    assert_eq!(levels(&world, "bob", 3), ["notify|#ops|mentioned|2|8", "notify|ann|all|1|9"]);
    assert!(levels(&world, "ann", 2).is_empty());
    world.say("|mark||3:5:7;3:2:9");
    assert_eq!(levels(&world, "bob", 3), ["notify|#ops|mentioned|1|8"]);
    world.say("ann#2|8|8");
    assert!(levels(&world, "bob", 3).is_empty(), "what is erased mentions nobody");
}

#[test]
fn a_blocked_account_can_neither_message_the_blocker_nor_add_it_to_rooms() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|14|#dev", "ok|joined|1"),
            ("bob#3|29|ann", "ok|noted"),
            ("ann#2|5|bob|hi", "err|FORBIDDEN"),
            ("ann#2|14|#dev|bob", "err|FORBIDDEN"),
            ("ann#2|5|#ops|hi", "ok|sent|11"),
            ("bob#3|5|ann|hi", "ok|sent|12"),
        ],
    );
    let predicted = |line: &str| {
        let command = Command::parse(line).expect("a command");
        let Ok(outcome) = crate::predict_outcome(&world.state, &Quota::NONE, &command);
        outcome.map(|outcome| outcome.to_string())
    };
    assert_eq!(predicted("ann#2|24|12|x").as_deref(), Some("err|FORBIDDEN"), "he would see it");
    assert_eq!(
        (predicted("ann#2|25|12|x"), predicted("ann#2|24|11|x"), predicted("bob#3|24|12|x")),
        (None, None, None)
    );
    let blocked = world.state.read(reads::ListBlocked { account: AccountId(3) });
    assert_eq!(blocked, Ok(vec![Name::from_stored("ann")]));
    play(&mut world, &[("bob#3|30|ann", "ok|noted"), ("ann#2|5|bob|hi", "ok|sent|14")]);
}

#[test]
fn a_file_is_visible_only_to_readers_of_its_message_and_is_erased_with_it() {
    let mut world = world();
    let file = format!("%{} 66 image/png a/b.png", "0a".repeat(32));
    play(
        &mut world,
        &[
            (&format!("ann#2|@k|{file}|5|#ops|the load @bob"), "ok|sent|7"),
            (&format!("ann#2|@k|{file}|5|#ops|the load @bob"), "ok|sent|7"),
            ("ann#2|@k|5|#ops|the load @bob", "err|KEY_REUSED"),
        ],
    );
    assert_eq!(
        past(&world, 3, "#ops"),
        ["event|#ops|file|ann|7|66|image/png|a|b.png", "past|7|ann|#ops|the load @bob"]
    );
    let of = |world: &World, account: u64| {
        world.state.read(reads::FindFile { account: AccountId(account), id: MessageId(7) })
    };
    assert!(matches!(of(&world, 3), Ok(file) if file.name.as_str() == "a|b.png"));
    assert_eq!(of(&world, 4), Err(ErrCode::NoSuchMessage));
    let all = |world: &World| world.state.read(reads::ListFiles { after: None, limit: 9 });
    assert_eq!(all(&world), Ok((vec![(crate::FileHash([10; 32]), 66)], false)));
    play(&mut world, &[("ann#2|23|7|it", "ok|noted"), ("ann#2|8|7", "ok|erased|1")]);
    assert_eq!(all(&world), Ok((vec![], false)));
}

/// Otherwise an account at the limit could not block or mute anyone else.
#[test]
fn blocks_of_deleted_accounts_can_be_removed_to_make_room_for_others() {
    let mut world = world();
    for n in 0..crate::limits::CHOICES_MAX {
        let id = 7 + 3 * n;
        world.say(&format!("|1|spam{n}"));
        play(&mut world, &[(&format!("ann#2|29|spam{n}"), "ok|noted"), (&format!("spam{n}#{id}|4"), "ok|deleted")]);
    }
    play(
        &mut world,
        &[
            ("ann#2|29|bob", "err|TOO_MANY"),
            ("ann#2|30|spam1", "err|NO_SUCH_USER"),
            ("ann#2|tidy|30|spam1", "ok|noted"),
            ("ann#2|tidy|30|spam1", "err|NO_SUCH_USER"),
            ("ann#2|tidy|30|spam2", "ok|noted"),
            ("ann#2|29|bob", "ok|noted"),
            ("ann#2|29|cyd", "ok|noted"),
            ("ann#2|tidy|28|dan|nothing", "err|NO_SUCH_USER"),
            ("ann#2|28|#ops|nothing", "err|TOO_MANY"),
            ("ann#2|tidy|28|#ops|nothing", "ok|level|nothing"),
            ("bob#3|5|ann|still blocked", "err|FORBIDDEN"),
        ],
    );
    let Ok(choices) = world.state.choices(AccountId(2));
    assert_eq!(choices.len(), 3);
}

#[test]
fn a_page_of_messages_with_many_reactions_ends_early_and_says_where_to_go_on() {
    let mut world = world();
    play(&mut world, &[("ann#2|5|#ops|one", "ok|sent|7"), ("ann#2|5|#ops|two", "ok|sent|8")]);
    let reaction = crate::Reaction::new("x").expect("a reaction");
    for by in (100..).take(crate::limits::QUERY_FACTS_MAX).map(AccountId) {
        let fact = crate::Fact::Reacted { at: MessageId(by.0), by, reaction: reaction.clone() };
        let Ok(()) = world.state.set_fact(MessageId(7), &fact, true);
    }
    let account = AccountId(3);
    let ids = vec![MessageId(7), MessageId(8)];
    let bytes_max = usize::MAX;
    let page = world.state.read(reads::PrintMessages { account, mailbox: None, ids, noted: 0, bytes_max });
    assert!(matches!(&page, Ok(Some(HistoryLines { noted: 1, rest, .. })) if rest.len() == 2), "{page:?}");
    let fed = world.state.read(reads::ReadFeed { account, after: MessageId(0), limit: 9, bytes_max });
    assert!(matches!(&fed, Ok((messages, Some(_))) if messages.len() == 1), "{fed:?}");
}

#[test]
fn unsend_removes_an_own_message_from_both_mailboxes_and_tells_both() {
    let mut world = world();
    play(
        &mut world,
        &[
            ("ann#2|5|bob|hunter2", "ok|sent|7"),
            ("bob#3|32|7", "err|FORBIDDEN"),
            ("cyd#4|32|7", "err|NO_SUCH_MESSAGE"),
            ("ann#2|32|7", "ok|noted"),
        ],
    );
    assert_eq!(told(&world), ["2: event|bob|erased|ann|7", "3: event|ann|erased|ann|7"]);
    assert!(past(&world, 2, "bob").is_empty() && past(&world, 3, "ann").is_empty());
    assert_eq!(world.state.undelivered_count(AccountId(3)), Ok(0));
    play(&mut world, &[("ann#2|32|7", "err|NO_SUCH_MESSAGE")]);
}

#[test]
fn unsend_also_works_after_erase_to_oneself_to_a_deleted_account_and_in_a_room() {
    let mut world = world();
    play(&mut world, &[("ann#2|5|bob|a", "ok|sent|7"), ("ann#2|8|7", "ok|erased|1"), ("ann#2|32|7", "ok|noted")]);
    assert_eq!(told(&world), ["3: event|ann|erased|ann|7"]);
    assert!(past(&world, 3, "ann").is_empty());
    play(&mut world, &[("ann#2|5|ann|b", "ok|sent|10"), ("ann#2|32|10", "ok|noted")]);
    play(&mut world, &[("ann#2|5|cyd|c", "ok|sent|12"), ("cyd#4|4", "ok|deleted"), ("ann#2|32|12", "ok|noted")]);
    assert!(past(&world, 2, "ann").is_empty() && past(&world, 2, "cyd").is_empty());
    play(
        &mut world,
        &[("bob#3|5|#ops|d", "ok|sent|15"), ("ann#2|32|15", "err|FORBIDDEN"), ("bob#3|32|15", "ok|noted")],
    );
    assert_eq!(told(&world), ["members: event|#ops|erased|bob|15"]);
}

#[test]
fn an_offered_room_belongs_to_its_next_member_unless_the_owner_names_another_one_first() {
    let owner = |world: &World| world.state.room(AccountId(5)).ok().flatten().and_then(|room| room.owner);
    for (meanwhile, expected) in [("ann#2|20|#ops|topic|x", 4), ("ann#2|20|#ops|owner|bob", 3)] {
        let mut world = world();
        world.state.set_format(Feature::Unsend.format());
        assert_eq!(world.say("bob#3|20|#ops|owner|*"), "err|FORBIDDEN");
        for line in ["ann#2|20|#ops|owner|*", "bob#3|14|#ops", meanwhile, "cyd#4|14|#ops", "|1|dan", "dan#12|14|#ops"] {
            assert!(world.say(line).starts_with("ok|"), "{line}");
        }
        assert_eq!(owner(&world), Some(AccountId(expected)), "{meanwhile}");
    }
}
