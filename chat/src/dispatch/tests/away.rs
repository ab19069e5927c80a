//! Suspended accounts, logins, and what waits for accounts that are away.

use super::*;
use crate::dispatch::reads;
use crate::{ActivityRecord, Credential, Feature, PasswordFingerprint, UnreadSummary};

/// Accounts ann#1, bob#2, cyd#3, and the room #ops#4 with all of them.
fn team() -> World {
    let mut world = two();
    world.state.set_format(Feature::Activity.format());
    for line in ["|1|cyd", "ann#1|14|#ops", "ann#1|14|#ops|bob", "ann#1|14|#ops|cyd"] {
        assert!(world.say(line).starts_with("ok|"), "{line}");
    }
    world
}

/// `bob 3 ann,cyd`
fn waits(world: &World, account: u64) -> String {
    match world.state.read(reads::SummarizeUnread { account: AccountId(account) }) {
        Ok(Some(UnreadSummary { name, messages, from, .. })) => {
            format!("{name} {messages} {}", from.iter().map(Name::as_str).collect::<Vec<_>>().join(","))
        }
        _ => String::new(),
    }
}

#[test]
fn a_suspended_account_keeps_its_data_but_cannot_take_part() {
    let mut world = team();
    let before = world.state.clone();
    assert_eq!(world.say("operator|@1|suspend|bob"), "ok|noted");
    assert_eq!(world.effects, [Effect::Suspended { at: MessageId(world.index), account: AccountId(2) }]);
    assert_eq!(world.say("operator|@2|suspend|bob"), "ok|noted");
    assert_eq!(world.effects, [], "it is already");
    for line in ["bob#2|5|ann|hi", "bob#2|5|#ops|hi", "bob#2|15|#ops", "bob#2|8|7"] {
        assert_eq!(world.say(line), "err|NOT_LOGGED_IN", "what was under way: {line}");
    }
    assert_eq!(world.say("ann#1|5|bob|hi"), "err|FORBIDDEN");
    assert_eq!(world.say(&format!("bob#2|22|end|{:064x}", 1)), "ok|ticket", "a browser that signs out");
    let login = |world: &World, hash: &str| {
        let hash = PasswordHash::from_stored(hash);
        let credential = Some(Credential::Password(PasswordFingerprint::of(Some(&hash))));
        world.state.read(reads::FinishLogin { name: Name::from_stored("bob"), account: AccountId(2), credential })
    };
    assert_eq!(login(&world, "$hash"), Err(ErrCode::Forbidden));
    assert_eq!(world.say("operator|@3|13|bob|$new"), "ok|passwd");
    assert_eq!(login(&world, "$new"), Err(ErrCode::Forbidden), "a new password does not resume it");
    assert_eq!(world.say("operator|@4|resume|bob"), "ok|noted");
    assert!(login(&world, "$new").is_ok());
    assert_eq!(world.say("bob#2|5|#ops|hi"), format!("ok|sent|{}", world.index), "it is in its rooms");
    assert_eq!(world.say("operator|@5|suspend|eve"), "err|NO_SUCH_USER");
    // Without a password, it comes back without one.
    for line in ["operator|@6|suspend|cyd", "operator|@7|resume|cyd"] {
        assert_eq!(world.say(line), "ok|noted");
    }
    let cyd = Name::from_stored("cyd");
    assert_eq!(world.state.account(&cyd), before.account(&cyd));
}

#[test]
fn direct_messages_and_mentions_wait_until_they_are_read_or_answered() {
    let mut world = team();
    assert_eq!(waits(&world, 2), "");
    world.say("ann#1|5|bob|one");
    world.say("cyd#3|5|bob|two");
    world.say("ann#1|5|#ops|for all to see");
    world.say("cyd#3|&bob|5|#ops|@bob look");
    assert_eq!(waits(&world, 2), "bob 3 ann,cyd");
    assert_eq!(waits(&world, 1), "", "nothing was said to ann");
    world.say("bob#2|5|cyd|yes?");
    assert_eq!(waits(&world, 2), "bob 2 ann,cyd", "an answer shows that it was read");
    world.say("bob#2|5|#ops|I see");
    assert_eq!(waits(&world, 2), "bob 1 ann");
    world.say(&format!("|mark||2:1:{}", world.index));
    assert_eq!(waits(&world, 2), "");
    world.say("ann#1|&all|5|#ops|@all lunch");
    assert_eq!((waits(&world, 2), waits(&world, 3)), ("bob 1 ann".to_owned(), "cyd 2 ann,bob".to_owned()));
    world.say("bob#2|28|#ops|nothing");
    assert_eq!(waits(&world, 2), "", "as it has chosen");
}

#[test]
fn the_away_command_runs_once_until_the_account_is_active_again() {
    let mut world = team();
    world.say("ann#1|5|bob|one");
    assert_eq!(world.say(&format!("|called|2:{},99:1", world.index)), "ok|noted");
    world.say("ann#1|5|bob|two");
    assert_eq!(waits(&world, 2), "", "it is called already");
    assert_eq!(world.state.read(reads::ListAccountsWith { record: ActivityRecord::Away }), Ok(vec![AccountId(2)]));
    assert_eq!(world.say("|back|2:0"), "ok|noted");
    assert_eq!(waits(&world, 2), "bob 1 ann", "the first one was told");
    let ids = [world.index, world.index - 1].map(MessageId).to_vec();
    let Ok(recent) = world.state.read(reads::FindRecent { ids }) else { panic!("messages") };
    assert_eq!(recent.iter().map(|one| (one.from.0, one.to.clone())).collect::<Vec<_>>(), [(1, vec![AccountId(2)])]);
}

#[test]
fn an_operator_sees_all_accounts_with_logins_and_rooms() {
    let mut world = team();
    world.say("ann#1|14|#dev");
    world.say("operator|@1|suspend|cyd");
    world.say("|login|1:1795185601123,2:1795185601123");
    world.say("|login|1:7");
    let time = Millis(1_795_185_601_123);
    let list = |after: Option<&str>, limit| {
        let Ok(listed) = world.state.read(reads::ListAllAccounts { after: after.map(Name::from_stored), limit }) else {
            panic!("accounts")
        };
        for one in &listed {
            assert_eq!(crate::AccountOverview::parse_all(one.to_string().lines()), std::slice::from_ref(one));
        }
        listed.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    let ann = format!("account|ann|{time}|active|#dev #ops");
    assert_eq!(list(None, 1), [ann]);
    assert_eq!(
        list(Some("ann"), 9),
        [format!("account|bob|{time}|active|#ops"), "account|cyd|-|suspended|#ops".into()]
    );
}

#[test]
fn a_recent_room_message_concerns_the_accounts_that_it_mentions() {
    let mut world = team();
    for (line, expected) in [
        ("ann#1|5|#ops|plain", &[][..]),
        ("ann#1|&bob|5|#ops|@bob look", &[2]),
        ("ann#1|&all|5|#ops|@all lunch", &[1, 2, 3]),
    ] {
        world.say(line);
        let query = reads::FindRecent { ids: vec![MessageId(world.index)] };
        let Ok(recent) = world.state.read(query) else { panic!("{line}") };
        assert_eq!(recent[0].to.iter().map(|account| account.0).collect::<Vec<_>>(), expected, "{line}");
    }
}

#[test]
fn the_owner_of_a_room_that_cannot_be_read_is_not_given_to_the_room_before_it() {
    let rooms = crate::RoomOverview::parse_all(["room|#a|1|open|-|-|", "room|#b|?", "room|#b|owner|ann"]);
    assert_eq!(Vec::from_iter(rooms.into_iter().map(|room| room.owner)), [None]);
}
