//! Accounts and their passwords, which are never shown and never kept.

use super::{PATIENCE, ask, bob, client, cluster};

#[test]
#[ignore = "slow"]
fn a_password_is_asked_for_and_never_shown() {
    let cluster = cluster();
    let mut carol = client(&cluster, &["--login", "carol"]);
    carol.expect("/create carol creates it");
    carol.type_in("/create carol\r");
    carol.expect("New password (empty for none): ");
    carol.type_in("opensesame\r");
    carol.expect("Repeat the password: ");
    carol.type_in("opensesame\r");
    carol.expect("welcome, carol");
    carol.type_in("/login alice\r");
    carol.expect("logged in as alice");
    carol.type_in("/login carol\r");
    carol.expect("Password for carol: ");
    carol.type_in("wrongwrong\r");
    carol.expect("wrong password");
    carol.expect("Password for carol: ");
    carol.type_in("opensesame\r");
    carol.expect("logged in as carol");
    carol.type_in("/passwd\r");
    for _ in 0..2 {
        carol.expect(": ");
        carol.type_in("newsecret\r");
    }
    carol.expect("changed the password");
    carol.type_in("/quit\r");
    assert_eq!(carol.end(), 0);
    for secret in ["opensesame", "wrongwrong", "newsecret"] {
        assert!(!carol.everything().contains(secret), "{}", carol.everything());
    }
    ask(&mut cluster.connect(2, PATIENCE).expect("a greeting"), "2|carol|newsecret");
}

#[test]
#[ignore = "slow"]
fn a_password_that_was_typed_in_a_wrong_way_is_neither_shown_nor_kept() {
    let cluster = cluster();
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    for line in ["login alice geheim", "02|alice|geheim"] {
        alice.type_in(line);
        alice.type_in("\r");
        alice.expect("******");
        alice.expect("\r\n");
    }
    alice.type_in("/login alice geheim\r");
    alice.expect("Password for alice: ");
    alice.type_in("\x03");
    alice.expect("alice> ");
    alice.type_in("5|bob|hello\r");
    alice.expect("stored for bob");
    alice.type_in("quit\r");
    assert_eq!(alice.end(), 0);
    assert!(!alice.everything().contains("geheim"), "{}", alice.everything());
    assert_eq!(alice.history(), "5|bob|hello\nquit\n");
}

#[test]
#[ignore = "slow"]
fn a_login_that_is_pasted_into_a_conversation_is_not_sent() {
    let cluster = cluster();
    let mut bob = bob(&cluster);
    let mut alice = client(&cluster, &["--login", "alice"]);
    alice.expect("[1] alice> ");
    alice.type_in("/to bob\r");
    alice.expect("alice to bob> ");
    for login in ["\x1b[200~/login alice\rgeheim\x1b[201~\r", " /login alice geheim\r", "13|geheim\r"] {
        alice.type_in(login);
        alice.expect("may contain a password");
        alice.type_in("\x03");
        alice.expect("alice to bob> ");
    }
    alice.type_in("login works again\r");
    assert_eq!(bob.push().expect("a push").text, "login works again");
    alice.type_in("\x1b[A\x1b[A");
    alice.expect("/to bob");
    alice.type_in("\x03");
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
    assert!(!alice.everything().contains("geheim"), "{}", alice.everything());
    assert_eq!(alice.history(), "/to bob\n/quit\n");
}

#[test]
#[ignore = "slow"]
fn a_password_that_was_typed_before_the_prompt_asked_for_it_logs_in() {
    let cluster = cluster();
    ask(&mut cluster.connect(1, PATIENCE).expect("a greeting"), "1|carol|geheim");
    let mut carol = client(&cluster, &["--login", "carol"]);
    carol.type_in("geheim\r");
    carol.expect("logged in as carol");
    carol.expect("] carol> ");
    carol.type_in("/quit\r");
    assert_eq!(carol.end(), 0);
    // The terminal itself shows what is typed before the program has started.
    let everything = carol.everything();
    let (_, of_the_client) = everything.split_once("\u{1b}[?2004h").expect("the client takes the terminal over");
    assert!(!of_the_client.contains("geheim"), "{everything}");
}
