//! Tests of edits, reactions and replies in the interactive client.

use super::*;

fn event(what: &str, by: &str, value: &str) -> Event {
    let [chat, what, by, value] = ["#ops", what, by, value].map(str::to_owned);
    Event::Happened(ChatEvent { chat, time: noon(), what, by, value })
}

/// Creates Alice in #ops, where message 40 is her "disk 3", and message 50 is Bob's "on it".
fn in_ops() -> TestUser {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    alice
}

#[test]
fn a_command_applies_to_the_newest_matching_message_and_quotes_it() {
    let mut alice = in_ops();
    assert_eq!(alice.types("/edit disk 4\r"), ["edit|40|disk 4"]);
    assert!(alice.console.text().contains("editing alice: disk 3"));
    alice.receives_in_room("#ops", 60, "which host?");
    assert_eq!(alice.types("/react 👀\r"), ["react|60|👀"]);
    assert_eq!(alice.types("/unreact 👀\r"), ["unreact|60|👀"]);
    assert_eq!(alice.types("/reply ^2 thanks\r"), ["reply|50|thanks"]);
    assert!(alice.console.text().contains("replying to bob: on it"));
    assert_eq!(alice.types("/reply ^9 thanks\r"), [""; 0]);
    assert_eq!(alice.types("/react\r"), [""; 0]);
    alice.types("/to\r");
    assert_eq!(alice.types("/edit x\r"), [""; 0], "no chat is open");
}

#[test]
fn an_edit_that_adds_a_mention_warns_that_it_alerts_no_one() {
    let mut alice = in_ops();
    alice.types("/edit disk 4, says root@db1\r");
    assert!(!alice.console.text().contains("alerts no one"));
    assert_eq!(alice.types("/edit @bob disk 4\r"), ["edit|40|@bob disk 4"]);
    assert!(alice.console.text().contains("a mention in an edit alerts no one"));
}

#[test]
fn edits_and_reactions_are_shown_with_their_message() {
    let mut alice = in_ops();
    assert!(alice.receives(&event("edited", "bob", "50|on it now")).contains("bob edited a message: on it now"));
    assert!(alice.receives(&event("reacted", "bob", "40|👀|1")).contains("bob reacted with 👀 to alice: disk 3"));
    assert!(!alice.receives(&event("reacted", "bob", "7|👀|1")).contains('👀'), "it was never shown here");
    alice.receives(&event("replied", "bob", "61|40"));
    let shown = alice.receives_in_room("#ops", 61, "done");
    assert!(shown.contains("to alice: disk 3") && shown.contains("bob: done"), "{shown:?}");
    assert!(!alice.receives_in_room("#ops", 62, "and now?").contains("disk 3"));
}

#[test]
fn a_chat_that_is_opened_shows_replies_and_reactions() {
    let mut alice = in_ops();
    let requests = alice.types("/to #ops\r");
    assert_eq!(requests[0], "read|#ops|50");
    alice.is_answered(OkLine::Help);
    for (what, by, value) in [
        ("replied", "bob", "50|40"),
        ("reacted", "bob,carol", "40|👀|2"),
        ("reacted", "alice", "40|✅|3"),
        ("reacted", "carol", "50|👍|1"),
        ("unreacted", "carol", "50|👍|0"),
    ] {
        assert!(!alice.receives(&event(what, by, value)).contains("disk"), "the messages come next");
    }
    let shown = alice.sees_ops();
    let lines: Vec<_> = shown.lines().map(str::trim).collect();
    let reactions = lines.iter().position(|line| line.contains("✅ alice and 2 more")).expect("below the first");
    assert!(lines[reactions].contains("👀 bob, carol") && lines[reactions - 1].contains("disk 3"), "{shown:?}");
    assert!(lines[reactions + 1].contains("to alice: disk 3") && !shown.contains('👍'), "{shown:?}");
}

#[test]
fn a_search_does_not_report_old_reactions_as_new() {
    let mut alice = in_ops();
    assert_eq!(alice.types("/find disk\r"), ["find|disk in:all"]);
    alice.console.text();
    for (what, by, value) in [
        ("replied", "bob", "50|40"),
        ("mentioned", "bob", "50"),
        ("file", "alice", "40|14|image/png|load.png"),
        ("reacted", "bob,carol", "40|👀|2"),
    ] {
        assert_eq!(alice.receives(&event(what, by, value)), "", "it belongs to the answer");
    }
    let past =
        ["past|40|alice|#ops|2026-12-17T12:00:00.000Z|disk 3", "past|50|bob|#ops|2026-12-17T12:01:00.000Z|on it"];
    let shown = alice.receives_reply(&past, OkLine::Later("find|2"));
    for lines in [
        "disk 3 (40)\n      file: load.png, 14 bytes\n      👀 bob, carol\n",
        "on it (50)\n      in reply to 40\n2 results",
    ] {
        assert!(shown.contains(lines), "{shown:?}");
    }
    assert!(
        alice.receives(&event("reacted", "bob", "40|👍|1")).contains("bob reacted with 👍 to alice: disk 3"),
        "this is new"
    );
}

#[test]
fn a_reply_or_a_mention_of_all_in_another_room_is_reported() {
    let mut alice = in_ops();
    alice.types("/to\r");
    alice.receives(&event("mentioned", "bob", "60"));
    assert!(alice.receives_in_room("#ops", 60, "@all the disk is full").contains("bob mentioned you in #ops"));
}

#[test]
fn a_refused_invitation_is_not_blamed_on_ownership() {
    let mut alice = in_ops();
    for (typed, is_for_owners) in [("/invite bob", false), ("/topic disks", true)] {
        alice.types(&format!("{typed}\r"));
        let response = alice.is_answered(chat::Reply::err(ErrCode::Forbidden));
        assert!(response.contains("error: "), "{response:?}");
        assert_eq!(response.contains("only the owner"), is_for_owners, "{response:?}");
    }
}

#[test]
fn notification_levels_are_shown_in_words() {
    let mut alice = in_ops();
    alice.types("/notify\r");
    let shown =
        alice.receives_reply(&["notify|#ops|mentioned|2|64", "notify|bob|nothing|0|0"], OkLine::Later("notify|2"));
    assert!(shown.contains("  #ops  mentions, unread mentions: 2\n  bob  nothing\n"), "{shown:?}");
    for (typed, answer, words) in [
        ("/notify all", "notify|#ops|all", "#ops notifies you about all messages"),
        ("/block bob", "block|bob", "blocked: bob"),
        ("/unblock bob", "unblock|bob", "unblocked: bob"),
    ] {
        alice.types(&format!("{typed}\r"));
        assert!(alice.is_answered(OkLine::Later(answer)).contains(words), "{typed}");
    }
    for wrong in ["/notify loud", "/notify #ops", "/notify #ops loud"] {
        assert_eq!(alice.types(&format!("{wrong}\r")), [""; 0]);
        assert!(alice.console.text().contains("notify me about: /notify all"), "{wrong}");
    }
}

#[test]
fn the_bell_follows_the_notification_level() {
    const BELL: char = '\x07';
    let mut alice = TestUser::logged_in();
    alice.types("/notify\r");
    alice.receives_reply(&["notify|#lunch|nothing|0|0", "notify|#ops|all|0|0"], OkLine::Later("notify|2"));
    assert!(alice.receives_in_room("#ops", 60, "the disk is full").contains(BELL));
    let response = alice.is_mentioned("#lunch", 61, "@alice?");
    assert!(!response.contains(BELL) && !response.contains("mentioned you"), "{response:?}");
    // The level was changed on another device.
    alice.receives(&event("notify", "alice", "mentioned"));
    assert!(!alice.receives_in_room("#ops", 62, "on it, see `@alice`").contains(BELL));
    assert!(alice.is_mentioned("#ops", 63, "thank you, @alice").contains(BELL));
    alice.types("/notify #ops nothing\r");
    alice.is_answered(OkLine::Later("notify|#ops|nothing"));
    assert!(!alice.is_mentioned("#ops", 64, "@alice!").contains(BELL));
}

#[test]
fn asking_for_the_level_of_a_room_keeps_it() {
    let mut alice = TestUser::logged_in();
    alice.receives(&event("notify", "alice", "nothing"));
    assert_eq!(alice.types("notify|#ops\r"), ["notify|#ops"]);
    alice.is_answered(OkLine::Later("notify|#ops|nothing|mentioned"));
    assert!(!alice.is_mentioned("#ops", 64, "@alice!").contains('\x07'));
}

#[test]
fn notify_applies_to_the_open_chat() {
    let mut alice = in_ops();
    assert_eq!(alice.types("/notify all\r"), ["notify|#ops|all"]);
    assert_eq!(alice.types("/notify #lunch nothing\r"), ["notify|#lunch|nothing"]);
    for (typed, request) in [("/notify", "notify"), ("/block bob", "block|bob"), ("/unblock bob", "unblock|bob")] {
        assert_eq!(alice.types(&format!("{typed}\r")), [request]);
    }
}

#[test]
fn a_message_is_unsent_once_and_emoji_names_are_shown_as_emoji() {
    let mut alice = in_ops();
    assert_eq!(alice.types("/unsend 40\r"), [""; 0], "a number could be an id, or a count");
    assert_eq!(alice.types("/unsend\r"), ["unsend|40"]);
    assert!(alice.console.text().contains("deleting alice: disk 3"));
    assert_eq!(alice.types("/unsend\r"), [""; 0]);
    assert!(alice.receives_in_room("#ops", 60, ":fire: db1").contains("bob: 🔥 db1"));
}

#[test]
fn a_thread_is_printed_in_pages() {
    for (line, request) in
        [("/thread", "thread|50|>0|200"), ("/thread ^2", "thread|40|>0|200"), ("/thread 7 9", "thread|7|>9|200")]
    {
        let mut alice = in_ops();
        assert_eq!(alice.types(&format!("{line}\r")), [request]);
        let shown = alice.answers("", &["past|50|bob|#ops|2026-12-17T12:00:00.000Z|on it"], "thread|7|1|50");
        assert!(shown.contains("on it (50)\n1 message of thread 7; /thread 7 50 shows"), "{shown:?}");
    }
    for line in ["/thread it\r", "/thread ^9\r", "/thread 7 x\r"] {
        let mut alice = in_ops();
        assert!(alice.types(line).is_empty());
        assert!(alice.console.text().contains("usage: /thread"), "{line}");
    }
}

const OLD_MESSAGE: &str = "past|7|carol|#ops|2026-12-01T12:00:00.000Z|who has the key?";

#[test]
fn a_reply_to_an_older_message_gets_its_context() {
    let mut alice = in_ops();
    alice.receives(&event("replied", "bob", "61|7"));
    assert!(alice.receives_in_room("#ops", 61, "I do").contains("I do"));
    assert_eq!(alice.types(""), ["history|#ops|8|1"]);
    let shown = alice.receives_reply(&[OLD_MESSAGE], OkLine::History { count: 1 });
    assert!(shown.contains("bob wrote that in reply to carol: who has the key?"), "{shown:?}");
    alice.receives(&event("erased", "carol", "7"));
    alice.receives(&event("replied", "bob", "62|7"));
    assert!(!alice.receives_in_room("#ops", 62, "here").contains("key"));
    assert!(alice.receives_reply(&[], OkLine::History { count: 0 }).contains("in reply to a deleted message"));
}

#[test]
fn an_opened_chat_quotes_an_older_original_above_its_reply() {
    let mut alice = TestUser::logged_in();
    alice.types("/to #ops\r");
    alice.receives(&event("replied", "bob", "50|7"));
    alice.sees_ops();
    let shown = alice.receives_reply(&[OLD_MESSAGE], OkLine::History { count: 1 });
    let (_, below) = shown.split_once("in reply to carol: who has the key?").expect("the quote");
    assert!(below.contains("bob: on it"), "{shown:?}");
}

#[test]
fn activity_lists_a_followed_reply_and_marks_only_whole_texts_as_seen() {
    let mut alice = TestUser::logged_in();
    alice.receives(&event("followed", "bob", "61"));
    assert!(alice.receives_in_room("#ops", 61, "done").contains("bob replied in a thread in #ops"));
    assert_eq!(alice.types("/activity\r"), ["activity||20"]);
    let lines = [
        "activity|61|#ops|reply|new",
        "activity_message|61|40|bob|2026-12-17T12:00:00.000Z|done",
        "activity_root|61|alice|disk 3",
        "activity|55|#ops|mention|new",
        "activity_message|55||bob|2026-12-17T12:00:00.000Z|@alice a long …",
    ];
    let shown = alice.receives_reply(&lines, OkLine::Later("activity|2||ready"));
    assert!(
        shown.contains("bob replied in #ops, under \"disk 3\" (61)")
            && shown.contains("bob mentioned you in #ops (55)"),
        "{shown:?}"
    );
    assert_eq!(alice.types("/unfollow 61\r"), ["seen|61", "unfollow|61"]);
}

#[test]
fn opening_a_busy_room_shows_the_mentions_that_it_skips() {
    let mut alice = TestUser::logged_in();
    for id in 100..300 {
        alice.receives_in_room("#ops", id, "x");
    }
    alice.types("/to #ops\r");
    let past = Vec::from_iter((200..300).map(|id| format!("past|{id}|bob|#ops|2026-12-17T12:00:00.000Z|x")));
    alice.receives_reply(&Vec::from_iter(past.iter().map(String::as_str)), OkLine::History { count: 100 });
    alice.is_answered(OkLine::Help);
    let item = ["activity|155|#ops|mention|new", "activity_message|155||bob|2026-12-17T12:00:00.000Z|@alice look"];
    assert!(alice.answers("activity|200|1000|new", &item, "activity|1||ready").contains("@alice look"));
}
