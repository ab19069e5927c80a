//! Tests of display names, pauses, unmatched mentions and pins.

use chat::RetryCode;

use super::*;

const BELL: char = '\x07';
const PEOPLE: [&str; 2] = ["person|alice|member|active|-|", "person|bob|member|active|-|Robert O'Neil"];

impl TestUser {
    /// Creates Alice at noon, who has logged in and is waiting for her profile.
    fn awaiting_profile() -> TestUser {
        let mut alice = TestUser::connected();
        alice.sets_clock("2026-12-17T12:00:00Z");
        alice.types("/login alice\r");
        alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
        alice.receives(&Event::Chats(vec![listed("#ops", 50, 40, 3)]));
        assert_eq!(alice.types(""), ["notify", "profile"]);
        alice.is_answered(OkLine::Later("notify|0"));
        alice
    }

    /// Creates Alice, who has these lines in her profile, knows Bob's display name, and has opened #ops.
    fn with_profile(profile: &[&str]) -> TestUser {
        let mut alice = TestUser::awaiting_profile();
        alice.answers("", profile, "profile|4");
        alice.answers("people", &PEOPLE, "people|2|");
        alice.opens_ops();
        alice
    }

    fn sets_clock(&mut self, time: &str) {
        self.console.set_wall_clock(time.parse().expect("a time"));
    }

    /// Checks that `request` is the only new request, or that there is none if it is empty, and answers the oldest pending one.
    #[track_caller]
    pub(super) fn answers(&mut self, request: &str, data: &[&str], result: &str) -> String {
        assert_eq!(self.types("").join("\n"), request);
        self.receives_reply(data, OkLine::Later(result))
    }

    #[track_caller]
    fn enters(&mut self, line: &str, request: &str) {
        assert_eq!(self.types(&format!("{line}\r")).join("\n"), request);
    }
}

#[test]
fn a_message_shows_the_display_name_after_the_account_name_once_it_is_known() {
    let mut alice = TestUser::with_profile(&[]);
    assert!(alice.receives_in_room("#ops", 60, "hi").contains("12:00 bob \"Robert O'Neil\": hi\n"));
    let from_eve =
        |id| Event::Message(Message::parse(&format!("msg|{id}|eve|#ops|{}|pay", noon())).expect("a message"));
    assert!(alice.receives(&from_eve(61)).contains("12:00 eve: pay\n"));
    alice.answers("whois|eve", &["person|eve|member|active|-|bob"], "whois|1");
    assert!(alice.receives(&from_eve(62)).contains("12:00 eve \"bob\": pay\n"));
    assert_eq!(alice.types(""), [""; 0]);
}

#[test]
fn tab_completes_a_display_name_to_its_account_name() {
    let mut alice = TestUser::with_profile(&[]);
    for (typed, completed) in [("hi @rob", "hi @bob"), ("/to O'Ne", "/to bob"), ("@b", "@bob"), ("#rob", "#rob")] {
        alice.types(typed);
        alice.types("\t");
        assert_eq!(alice.console.editor.take().text, completed);
    }
    alice.console.directory.set("eve", Some("Roberta".to_owned()), alice.now);
    alice.types("@rob");
    alice.types("\t");
    assert!(alice.console.text().contains("bob \"Robert O'Neil\" eve \"Roberta\"\n"));
    assert_eq!(alice.console.editor.text(), "@rob");
}

#[test]
fn a_changed_setting_is_confirmed_as_the_replica_has_stored_it() {
    let mut alice = TestUser::with_profile(&[]);
    let paused = "profile|pause|2026-12-18T09:00:00.000Z";
    for (line, request, stored, shown) in [
        ("/name A  | B", "profile|name|A  | B", "profile|name|A | B", "others see you as alice \"A | B\""),
        ("/name off", "profile|name|", "profile|name|", "you have no display name"),
        ("/pause tomorrow", "profile|pause|2026-12-18T09:00:00Z", paused, "paused until Fri 2026-12-18 09:00"),
        ("/resume", "profile|pause|", "profile|pause|", "notifications are on"),
        ("/quiet 22-7", "profile|quiet|22:00-07:00[UTC]", "profile|quiet|22:00-07:00[UTC]", "are 22:00-07:00 (UTC)"),
        ("/resume", "profile|pause|", "profile|quiet|11:00-13:00[UTC]", "your quiet hours hold notifications back"),
    ] {
        alice.enters(line, request);
        alice.answers("", &[], "profile|changed");
        let text = alice.answers("profile", &[stored], "profile|4");
        assert!(text.contains(shown), "{line}: {text:?}");
    }
}

#[test]
fn a_pause_or_quiet_hours_hold_back_the_bell_until_they_end_but_never_for_a_page() {
    for setting in ["profile|pause|2026-12-17T13:00:00.000Z", "profile|quiet|12:30-14:00[Europe/Berlin]"] {
        let mut alice = TestUser::with_profile(&[setting]);
        let shown = alice.is_mentioned("#ops", 60, "@alice?");
        assert!(shown.contains("@alice?") && !shown.contains(BELL), "{setting}: {shown:?}");
        assert!(alice.sees_event("#ops", "paged|alice|52").contains(BELL), "{setting}");
        alice.sets_clock("2026-12-17T13:00:00Z");
        assert!(alice.is_mentioned("#ops", 61, "@alice!").contains(BELL), "{setting}");
    }
}

#[test]
fn a_pause_that_was_set_on_another_device_holds_back_the_bell() {
    let mut alice = TestUser::with_profile(&[]);
    alice.sees_event("alice", "profile|alice|pause");
    assert_eq!(alice.answers("profile", &["profile|pause|2026-12-17T13:00:00.000Z"], "profile|4"), "");
    assert!(!alice.is_mentioned("#ops", 60, "@alice?").contains(BELL));
}

#[test]
fn the_bell_for_messages_at_login_waits_for_the_profile() {
    for (pause, rings) in [("profile|pause|", true), ("profile|pause|2026-12-17T13:00:00.000Z", false)] {
        let mut alice = TestUser::awaiting_profile();
        assert!(!alice.is_mentioned("#ops", 60, "@alice?").contains(BELL));
        assert_eq!(alice.answers("", &[pause], "profile|4").contains(BELL), rings, "{pause}");
    }
}

#[test]
fn a_recent_password_reset_is_reported_once() {
    let resets = ["reset|@operator|2026-10-01T08:00:00.000Z", "reset|bob|2026-12-16T08:00:00.000Z"];
    let mut alice = TestUser::awaiting_profile();
    let shown = alice.answers("", &resets, "profile|6");
    assert!(shown.contains("your password was reset on Wed 2026-12-16 08:00 by the admin bob"), "{shown:?}");
    assert_eq!(shown.matches("was reset").count(), 1, "{shown:?}");
    alice.answers("people", &[], "people|0|");
    alice.sees_event("alice", "profile|alice|name");
    assert_eq!(alice.answers("profile", &resets, "profile|6"), "");
}

#[test]
fn people_continues_after_an_empty_page_and_shows_who_is_paused() {
    let mut alice = TestUser::with_profile(&[]);
    alice.enters("/whois @zo", "people|zo");
    alice.answers("", &[], "people|0|max");
    let zoe = "person|zoe|admin|active|2026-12-17T13:00:00.000Z|Zoë";
    let shown = alice.answers("people|>max|zo", &[zoe], "people|1|");
    assert!(shown.contains("  zoe \"Zoë\"  admin, paused until Thu 2026-12-17 13:00\n1 account\n"), "{shown:?}");
}

#[test]
fn a_writer_is_warned_about_mentions_that_alerted_no_one() {
    let mut alice = TestUser::with_profile(&[]);
    alice.enters("mail root@db1", "5|#ops|mail root@db1");
    alice.is_answered(sent("#ops", true));
    alice.enters("@bbo @carol @here", "5|#ops|@bbo @carol @here");
    alice.is_answered(sent("#ops", true));
    let shown = alice.answers("mentions|7", &["unmatched|bbo|unknown", "unmatched|carol|outside"], "mentions|2");
    assert!(shown.contains("@bbo alerted no one: no account has this name"), "{shown:?}");
    assert!(shown.contains("@carol alerted no one: carol is not in #ops; /add carol #ops adds them"), "{shown:?}");
}

#[test]
fn a_writer_is_told_that_an_account_has_kept_the_mention_of_the_person_on_call() {
    let mut alice = TestUser::with_profile(&[]);
    alice.enters("@bob", "5|#ops|@bob");
    alice.is_answered(sent("#ops", true));
    let lines = ["unmatched|oncall|outside", "shadowed|oncall|#ops", "shadowed|oncall-db|#db"];
    let shown = alice.answers("mentions|7", &lines, "mentions|3");
    for warning in [
        "@oncall means the account of that name, and not the person on call in #ops; @oncall-ops mentions them\n",
        "@oncall-db means the account of that name, and not the person on call in #db\n",
    ] {
        assert!(shown.contains(warning), "{shown:?}");
    }
    assert!(!shown.contains("alerted no one"), "{shown:?}");
}

#[test]
fn a_message_for_more_than_ten_people_waits_for_an_answer_and_keeps_its_place() {
    let mut alice = TestUser::with_profile(&[]);
    alice.sees_event("#ops", "joined|eve|");
    alice.enters("@bob @all", "5|#ops|@bob @all");
    alice.is_answered(sent("#ops", true));
    alice.answers("mentions|7", &[], "mentions|0");

    alice.enters("@dev one", "mentions|#ops|@dev one");
    alice.enters("/reply @dev two", "");
    alice.enters("three", "");
    let shown = alice.answers("", &["reaches|#dev|9", "reaches|#db|2"], "mentions|2");
    assert!(shown.contains("Notify 11 people in #dev, #db? [y/N] "), "{shown:?}");
    alice.enters("n", "mentions|#ops|@dev two");
    assert!(alice.console.text().contains("not sent to #ops"));
    alice.answers("", &["reaches|#dev|11"], "mentions|1");
    alice.enters("y", "reply|50|@dev two\n5|#ops|three");
}

#[test]
fn a_message_for_ten_people_is_sent_unasked_and_its_writer_learns_who_is_on_call() {
    let mut alice = TestUser::with_profile(&[]);
    alice.sees_event("#ops", "joined|eve|");
    alice.enters("@dev @oncall", "mentions|#ops|@dev @oncall");
    alice.answers("", &["reaches|#dev|10"], "mentions|1");
    assert_eq!(alice.types(""), ["5|#ops|@dev @oncall"]);
    alice.is_answered(sent("#ops", true));
    alice.sees_event("#ops", "oncall_mention|alice|7|oncall|bob");
    assert!(alice.answers("thread|7|8|1\nmentions|7", &[], "thread|7|1|").contains("@oncall is bob\n"));
    alice.sees_event("#ops", "oncall_mention|bob|60|oncall-db|cy");
    assert!(alice.receives_in_room("#ops", 60, "@oncall-db").contains("@oncall-db is cy\n"));
}

#[test]
fn a_pin_names_its_message_by_position_or_by_id() {
    let mut alice = TestUser::with_profile(&[]);
    for (line, request, shown) in [
        ("/pin", "pin|50", "you pinned bob: on it\n"),
        ("/unpin ^2", "unpin|40", "you unpinned alice: disk 3\n"),
        ("/pin 7", "pin|7", "you pinned message 7"),
    ] {
        alice.enters(line, request);
        assert!(alice.answers("", &[], request).contains(shown), "{line}");
    }
    for (line, shown) in
        [("/pin it", "usage: /pin"), ("/pin ^9", "no such message"), ("/topicby bob", "usage: /topicby")]
    {
        alice.enters(line, "");
        assert!(alice.console.text().contains(shown), "{line}");
    }
}

#[test]
fn a_live_pin_is_announced_and_an_old_one_is_shown_below_its_message() {
    let mut alice = TestUser::with_profile(&[]);
    assert!(alice.sees_event("#ops", "pinned|bob|40").contains("bob pinned alice: disk 3\n"));
    assert!(alice.sees_event("#ops", "unpinned|bob|7").contains("bob unpinned message 7"));
    assert_eq!(alice.sees_event("#lunch", "pinned|bob|8"), "");
    assert_eq!(alice.sees_event("#ops", "pinned|bob|60"), "");
    assert!(alice.receives_in_room("#ops", 60, "missed").contains(": missed\n  pinned by bob\n"));
    alice.enters("/pins", "pins|#ops");
    assert!(alice.console.text().contains("/pins"));
    assert_eq!(alice.sees_event("#ops", "pinned|bob|40") + &alice.sees_event("#ops", "reacted|bob|40|x|1"), "");
    let shown = alice.answers("", &["past|40|alice|#ops|2026-12-17T12:00:00.000Z|disk 3"], "pins|#ops|1|owner");
    assert!(shown.contains("disk 3 (40)\n      x bob\n      pinned by bob\n1 pinned message in #ops"), "{shown:?}");
}

#[test]
fn a_request_that_needs_an_upgrade_is_refused_like_any_other() {
    let mut alice = TestUser::with_profile(&[]);
    for line in ["/name Al\r", "/people\r", "/pin\r", "/oncall\r", "/review\r"] {
        assert_eq!(alice.types(line).len(), 1, "{line}");
        let shown = alice.is_answered(chat::Reply::retry(RetryCode::Upgrading, "missing: 3"));
        assert!(shown.contains("error: missing: 3 (UPGRADING)"), "{line}: {shown}");
    }
}

#[test]
fn the_token_and_the_password_of_a_link_are_neither_shown_nor_remembered() {
    let mut zoe = TestUser::connected();
    let line = format!("redeem|link-{}|zoe|geheim", "ab".repeat(16));
    zoe.types(&line);
    assert_eq!(zoe.types("\r"), [line]);
    let shown = zoe.console.text();
    assert!(!shown.contains("geheim") && !shown.contains("abab") && zoe.console.is_checking_password(), "{shown:?}");
    assert!(zoe.is_answered(OkLine::Create { name: "zoe" }).ends_with("[1] zoe> "));
    assert_eq!(zoe.console.take_history_lines(), [""; 0]);
}

#[test]
fn mystatus_sets_a_status_with_an_optional_end_and_shows_it() {
    let mut alice = TestUser::with_profile(&[]);
    for (typed, value) in [
        ("2h lunch | gym", "2h|lunch | gym"),
        ("2026-12-20 skiing", "2026-12-21T00:00[UTC]|skiing"),
        ("2 meetings", "|2 meetings"),
        ("2h", "|2h"),
        ("OFF", ""),
    ] {
        alice.enters(&format!("/mystatus {typed}"), &format!("profile|status|{value}"));
        alice.answers("", &[], "profile|status");
        assert!(alice.answers("whois|alice", &PEOPLE[..1], "whois|1").contains("you have no status"));
    }
    alice.enters("/mystatus", "whois|alice");
    let shown = alice.answers("", &[PEOPLE[0], "status|alice|2026-12-17T14:00:00.000Z|lunch"], "whois|1");
    assert!(shown.contains("your status is \"lunch\" until") && shown.contains("14:00"), "{shown}");
}
