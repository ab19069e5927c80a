//! Which unread marks are listed, and who may see that somebody types.

use super::followers::{say_all, team};
use crate::dispatch::reads;
use crate::{AccountId, Audience, MessageId, NEWEST_FORMAT, Name};

#[test]
fn a_mark_replaces_the_last_one_of_its_chat_and_ends_with_the_membership() {
    let mut world = team(NEWEST_FORMAT);
    say_all(
        &mut world,
        &["bob#2|71|#ops|7", "bob#2|71|ann|3", "bob#2|71|ann|4", "bob#2|71|cyd|4", "bob#2|71|cyd|off", "bob#2|15|#ops"],
    );
    let marks = world.state.read(reads::ListUnreadMarks { account: AccountId(2) }).expect("it is allowed");
    assert_eq!(marks, [(Name::from_stored("ann"), MessageId(4))]);
}

#[test]
fn a_block_hides_typing_in_both_directions_and_a_stranger_reaches_no_room() {
    let mut world = team(NEWEST_FORMAT);
    say_all(&mut world, &["ann#1|29|bob", "dan#4|15|#ops"]);
    let room = |except: [u64; 2]| Some(Audience::Room(Name::from_stored("#ops"), except.map(AccountId).into()));
    for (account, chat, expected) in [
        (1, "bob", None),
        (2, "ann", None),
        (3, "ann", Some(Audience::Partner(AccountId(1)))),
        (1, "#ops", room([2, 1])),
        (2, "#ops", room([1, 2])),
        (4, "#ops", None),
    ] {
        let found =
            world.state.read(reads::FindAudience { account: AccountId(account), chat: Name::from_stored(chat) });
        let audience = found.unwrap_or_default();
        assert_eq!(audience, expected, "{account} in {chat}");
    }
}
