//! Tests that a password is never sent as a message, shown or saved, whenever and however it is typed.

use super::*;

impl TestUser {
    /// Alice, logged in and talking in #ops.
    fn talks_in_ops() -> TestUser {
        let mut alice = TestUser::logged_in();
        alice.opens_ops();
        alice
    }

    fn keeps(&mut self, secret: &str) -> bool {
        let in_file = self.console.take_history_lines().iter().any(|line| line.contains(secret));
        let mut in_recall = false;
        for _ in 0..9 {
            self.types("\x1b[A");
            in_recall |= self.console.editor.text().contains(secret);
        }
        self.types("\x03");
        in_file || in_recall
    }
}

fn wrong() -> chat::Reply<'static> {
    chat::Reply::err(ErrCode::WrongPassword)
}

#[test]
fn a_pasted_or_mistyped_login_is_not_posted() {
    for typed in [
        "\x1b[200~/login alice\rgeheim\x1b[201~\r",
        "/login alice\rgeheim\r",
        " /login alice geheim\r",
        "passwd|geheim\r",
        "//login|alice|geheim\r",
        "/to #ops 2|alice|geheim\r",
        "one moment\r/login alice\rgeheim\r",
    ] {
        let mut alice = TestUser::talks_in_ops();
        let sent = alice.types(typed);
        assert!(sent.iter().all(|request| !request.contains("geheim")), "{typed:?}: {sent:?}");
        assert!(alice.console.text().contains("may contain a password"), "{typed:?}");
        assert!(alice.types("\r").iter().all(|request| !request.contains("geheim")), "{typed:?}, again");
        alice.types("\x03");
        assert!(!alice.keeps("geheim"), "{typed:?}");
    }
    let mut alice = TestUser::talks_in_ops();
    alice.types(" /login alice geheim");
    assert!(!alice.console.text().contains("geheim"), "nor is it shown");
    assert_eq!(alice.types("\r"), [""; 0]);
    assert_eq!(alice.types("\x01\x1b[3~\r"), ["login|alice|geheim"], "without the space it is a command");
}

#[test]
fn a_text_about_logins_is_sent() {
    let mut alice = TestUser::talks_in_ops();
    for text in ["login works again", "create a backup, please", "the passwd file"] {
        assert_eq!(alice.types(&format!("{text}\r")), [format!("5|#ops|{text}")]);
    }
    assert_eq!(alice.types("//login NAME logs in\r"), ["5|#ops|/login NAME logs in"]);
}

#[test]
fn a_password_that_was_typed_before_the_prompt_asked_for_it_logs_in() {
    for (before, after) in [("geheim\r", ""), ("gehe", "im\r"), ("", "geheim\r")] {
        let mut alice = TestUser::talks_in_ops();
        assert_eq!(alice.types("/login carol\r"), ["login|carol"]);
        assert!(alice.console.text().contains("] checking the password> "));
        assert_eq!(alice.types(before), [""; 0]);
        assert!(!alice.console.text().contains("gehe"));
        alice.is_answered(wrong());
        assert_eq!(alice.types(after), ["login|carol|geheim"], "{before:?}, {after:?}");
        assert!(alice.is_answered(OkLine::Login { name: "carol", undelivered: 0 }).ends_with("[1] carol> "));
        assert!(!alice.keeps("geheim"));
    }
}

#[test]
fn lines_that_a_slow_connection_delivers_together_answer_one_question_after_the_other() {
    let mut carol = TestUser::connected();
    assert_eq!(carol.types("/create carol\rgeheim\rgeheim\r/to bob\r"), ["create|carol|geheim"]);
    assert_eq!(carol.types(""), [""; 0], "the rest waits");
    carol.is_answered(OkLine::Create { name: "carol" });
    assert_eq!(carol.types(""), ["list|^bob$", "history|bob||8"]);
    carol.types("/passwd\r");
    assert_eq!(carol.types("neu\rneu\r"), ["passwd|neu"]);
}

#[test]
fn a_password_that_is_retyped_during_an_outage_is_not_posted() {
    let mut alice = TestUser::talks_in_ops();
    alice.types("/login alice geheim\r");
    assert!(alice.waits(4).contains("Still trying"));
    assert_eq!(alice.types("geheim\r"), ["read|#ops|50"], "only the read mark");
    let notice = alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    assert!(notice.contains("is hidden and was not sent") && notice.ends_with("alice to #ops> ******"), "{notice:?}");
    assert!(!alice.keeps("geheim"));
    alice.is_answered(OkLine::Read { chat: "#ops", up_to: MessageId(50) });
    // A text is not lost.
    alice.types("/login alice geheim\r");
    alice.types("hello\r");
    alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    assert_eq!(alice.types("\r"), [""; 0]);
    let shown = alice.console.text();
    assert!(shown.ends_with("alice to #ops> hello"), "{shown:?}");
    assert_eq!(alice.types("\r"), ["5|#ops|hello"]);
}

#[test]
fn lines_after_a_login_run_only_if_it_succeeds() {
    let lines = "2|carol|geheim\r5|bob|a\r5|bob|b\r";
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types(lines), ["login|carol|geheim"]);
    alice.is_answered(OkLine::Login { name: "carol", undelivered: 0 });
    assert_eq!(alice.types(""), ["5|bob|a", "5|bob|b"]);
    let mut alice = TestUser::logged_in();
    alice.types(lines);
    alice.is_answered(chat::Reply::err(ErrCode::NoSuchUser));
    assert_eq!(alice.types(""), [""; 0]);
    assert_eq!(alice.console.editor.text(), "5|bob|a\n5|bob|b", "it would go out under the wrong name");
    let mut alice = TestUser::logged_in();
    alice.types(lines);
    alice.is_answered(wrong());
    assert_eq!(alice.types("\r"), [""; 0], "no other password is tried");
    assert_eq!(alice.console.editor.text(), "5|bob|a\n5|bob|b");
}

#[test]
fn a_paste_during_a_login_does_not_run_as_a_command() {
    for paste in ["\x1b[200~/leave\x1b[201~\r", "/leave\r/deleteroom\r"] {
        let mut alice = TestUser::talks_in_ops();
        alice.types("/login alice\r");
        assert_eq!(alice.types(paste), [""; 0]);
        alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
        assert_eq!(alice.types(""), [""; 0], "{paste:?}");
        assert!(alice.console.editor.text().starts_with("/leave"));
    }
    let mut alice = TestUser::talks_in_ops();
    alice.types("/login alice\r");
    alice.types("/leave\r");
    alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    assert_eq!(alice.types(""), ["leave|#ops"], "typed, it is one");
}

#[test]
fn the_user_can_quit_while_a_login_is_pending() {
    for quit in ["/quit\r", "quit\r", "\x04"] {
        let mut alice = TestUser::connected();
        alice.types("/login alice\r");
        alice.types(quit);
        assert!(alice.console.is_quitting(), "{quit:?}");
    }
}

#[test]
fn a_password_that_was_deleted_in_its_question_does_not_come_back_in_a_conversation() {
    let mut alice = TestUser::talks_in_ops();
    alice.types("/passwd\r");
    alice.types("geheim\x15");
    alice.types("\x03");
    alice.types("\x19");
    assert_eq!(alice.console.editor.text(), "");
}

#[test]
fn a_password_that_is_typed_after_a_forced_logout_is_not_posted() {
    let mut alice = TestUser::talks_in_ops();
    alice.types("half a sen");
    let text = "the password was changed; you are logged out".to_owned();
    let notice = alice.receives(&Event::Note(Remark { code: NoteCode::LoggedOut.to_string(), text }));
    assert!(notice.contains("the password was changed; you are logged out. /login alice logs in again"), "{notice:?}");
    assert!(notice.ends_with("[1]> "), "{notice:?}");
    assert_eq!(alice.types("geheim\r"), [""; 0]);
    alice.types("/login alice\r");
    alice.is_answered(wrong());
    alice.types("geheim\r");
    alice.is_answered(OkLine::Login { name: "alice", undelivered: 0 });
    alice.types("/to #ops\r");
    assert_eq!(alice.console.editor.text(), "half a sen");
    assert!(!alice.keeps("geheim"));
}
