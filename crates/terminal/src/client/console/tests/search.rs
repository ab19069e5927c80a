//! Tests of `/find` and `/more`.

use std::ops::Range;

use super::*;

impl TestUser {
    /// Answers a search with the messages that have these ids.
    fn finds(&mut self, ids: Range<u64>) -> String {
        let lines: Vec<String> =
            ids.map(|id| format!("past|{id}|bob|#ops|2026-12-17T12:00:00.000Z|disk {id}")).collect();
        let data: Vec<&str> = lines.iter().map(String::as_str).collect();
        self.receives_reply(&data, OkLine::Later(&format!("find|{}", data.len())))
    }
}

#[test]
fn a_search_is_translated_with_the_account_its_rooms_and_the_current_date() {
    let mut alice = TestUser::logged_in();
    alice.console.set_wall_clock("2026-12-19T08:00:00Z".parse().expect("a time"));
    let requests = alice.types("/find from:me in:ops after:yesterday\r");
    assert_eq!(requests, ["find|from:alice in:#ops after:2026-12-18T00:00:00Z"]);
    assert!(alice.finds(0..0).contains("No results for \"from:me in:ops after:yesterday\"\n"));
    assert_eq!(alice.types("find|from:me in:ops\r"), ["find|from:me in:ops"], "a protocol line is sent as it is");
}

#[test]
fn a_full_page_of_results_says_how_to_get_the_next_one() {
    let mut alice = TestUser::logged_in();
    alice.types("/find disk in:ops\r");
    let shown = alice.finds(200..250);
    assert!(shown.contains("disk 249") && shown.contains("/more shows older ones"), "{shown:?}");
    assert_eq!(alice.types("/more\r"), ["find|disk in:#ops before:200"]);
    alice.finds(150..200);
    assert_eq!(alice.types("/more\r"), ["find|disk in:#ops before:150"]);
    let shown = alice.finds(148..150);
    assert!(shown.contains("2 results\n") && !shown.contains("/more shows"), "{shown:?}");
    assert_eq!(alice.types("/more\r"), [""; 0]);
    assert!(alice.console.text().contains("there are no more results"));
}

#[test]
fn an_empty_next_page_does_not_deny_the_earlier_results() {
    let mut alice = TestUser::logged_in();
    alice.types("find|disk\r");
    alice.finds(200..250);
    assert_eq!(alice.types("/more\r"), ["find|disk before:200"]);
    assert!(alice.finds(0..0).contains("No more results for \"disk\"\n"));
}

#[test]
fn another_account_does_not_continue_the_search() {
    let mut alice = TestUser::logged_in();
    alice.types("/find disk\r");
    alice.finds(200..250);
    alice.types("/login carol\r");
    alice.is_answered(OkLine::Login { name: "carol", undelivered: 0 });
    assert_eq!(alice.types("/more\r"), [""; 0]);
}
