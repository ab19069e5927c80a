//! Tests of topics, and of the commands that manage a room.

use super::*;

const DEV: &str = "chat|#dev|9|2026-12-17T12:00:00.000Z|9|0|release on Friday";

#[test]
fn the_topic_of_a_room_is_known_right_after_joining_it() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/join #dev\r"), ["join|#dev", "chats|1000", "history|#dev||8", "members|#dev"]);
    alice.is_answered(OkLine::Join { room: "#dev", members: 2 });
    alice.receives_reply(&[DEV], OkLine::Chats { count: 1 });
    assert!(alice.receives_reply(&[], OkLine::History { count: 0 }).contains("#dev (release on Friday)"));
    assert_eq!(alice.types("/topic\r"), [""; 0]);
    assert!(alice.console.text().contains("#dev: release on Friday\n"));
}

#[test]
fn an_unknown_topic_is_fetched_instead_of_being_reported_as_missing() {
    let mut alice = TestUser::logged_in();
    // Somebody else has added alice to #dev, so all that she knows of it is a message.
    alice.receives_in_room("#dev", 9, "welcome");
    assert_eq!(alice.types("/topic #Dev\r"), ["chats|1000"]);
    assert!(alice.receives_reply(&[DEV], OkLine::Chats { count: 1 }).contains("#dev: release on Friday\n"));
    assert_eq!(alice.types("/topic #other\r"), ["chats|1000"]);
    let shown = alice.receives_reply(&[DEV], OkLine::Chats { count: 1 });
    assert!(shown.contains("#other is not among your rooms") && !shown.contains("no topic"), "{shown:?}");
    assert_eq!(alice.types("/topic #ops\r"), [""; 0]);
    assert!(alice.console.text().contains("#ops has no topic"));
}

#[test]
fn room_commands_become_requests() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    for (line, request) in [
        ("/private", "set|#ops|access|closed"),
        ("/public #lunch", "set|#lunch|access|open"),
        ("/add @bob", "join|#ops|bob"),
        ("/invite bob", "join|#ops|bob"),
    ] {
        assert_eq!(alice.types(&format!("{line}\r")), [request], "{line}");
    }
    assert_eq!(alice.types("/deleteroom\r"), [""; 0]);
    assert_eq!(alice.types("y\r"), ["end|#ops"]);
}

#[test]
fn several_people_are_added_with_one_command() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    assert_eq!(alice.types("/add bob, @carol dave\r"), ["join|#ops|bob", "join|#ops|carol", "join|#ops|dave"]);
    assert_eq!(alice.types("/add bob carol #lunch\r"), ["join|#lunch|bob", "join|#lunch|carol"]);
}

#[test]
fn deleting_a_room_or_a_message_never_offers_to_delete_the_account() {
    let mut alice = TestUser::logged_in();
    for line in ["/delete #ops\r", "/delete 7\r", "/delete ^2\r"] {
        assert_eq!(alice.types(line), [""; 0]);
        assert!(alice.console.question.is_none() && alice.console.text().contains("/deleteroom"), "{line}");
    }
}

#[test]
fn help_is_a_table_of_commands_or_of_keys() {
    let mut alice = TestUser::logged_in();
    for (line, heading, row) in [
        ("/help\r", "  COMMAND               WHAT IT DOES\n", "  /add NAME…            add people to the room\n"),
        ("/help more\r", "  COMMAND               WHAT IT DOES\n", "  /private              make the room private"),
        ("/help people\r", "  COMMAND               WHAT IT DOES\n", "  /resume               end the pause\n"),
        ("/help keys\r", "  KEY                   WHAT IT DOES\n", "  Ctrl-L                clear the screen\n"),
    ] {
        alice.types(line);
        let shown = alice.console.text();
        assert!(shown.contains(heading) && shown.contains(row), "{shown}");
    }
}

#[test]
fn the_last_member_of_a_private_room_learns_why_leaving_is_refused() {
    let mut alice = TestUser::logged_in();
    alice.types("/leave #ops\r");
    let shown = alice.is_answered(chat::Reply::Err { code: ErrCode::Forbidden.into(), text: "the last member".into() });
    assert!(shown.contains("the last member") && !shown.contains("owner"), "{shown:?}");
}
