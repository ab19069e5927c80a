//! Bodies with a list of events.

use super::*;
use crate::http::hooks::event_lists::EVENTS_MAX;

fn read_all(query: &str, body: &Value, purpose: KeyPurpose) -> Result<Vec<Notification>, Refusal> {
    hook(&format!("json?{query}")).read(body.to_string().as_bytes(), purpose)
}

/// Returns the reading, the id and the title of each event.
fn describe(query: &str, body: &Value) -> Vec<String> {
    let events = read_all(query, body, KeyPurpose::Page).expect("a page key refuses nothing");
    let describe = |event: &Notification| match event.reading {
        Reading::Unreadable => "unreadable".to_owned(),
        reading => format!("{reading:?} {} {}", event.id.as_deref().unwrap_or("-"), event.alert.title),
    };
    events.iter().map(describe).collect()
}

#[test]
fn each_item_is_an_event_whether_or_not_the_pointers_name_the_first() {
    let items = json!([{ "id": "a", "is": "ok", "name": "shop" }, { "id": "b", "is": "down", "name": "pay" }]);
    let expected = ["Recovery json:a shop", "Alert json:b pay"];
    assert_eq!(describe("id=/0/id&state=/0/is&title=/0/name", &items), expected);
    assert_eq!(describe("id=id&state=is&title=/name", &items), expected);
    let nested = json!({ "all": items, "site": "eu" });
    assert_eq!(describe("id=/all/0/id&state=/all/0/is&title=/all/0/name", &nested), expected);
    assert_eq!(describe("id=/all/0/id&title=site", &nested), ["Alert json:a eu", "Alert json:b eu"]);
    let events = read_all("id=id&severity=warning", &items, KeyPurpose::Page).expect("it pages");
    assert!(events.iter().all(|event| event.alert.severity == chat::pager::Severity::new("warning")));
}

#[test]
fn a_list_that_holds_the_parts_of_one_event_is_one_event() {
    let body = json!({ "id": "db", "tags": ["x", "y"], "notes": [{ "text": "full" }, { "text": "slow" }] });
    assert_eq!(describe("id=id&title=/notes/0/text", &body), ["Alert json:db full"]);
    assert_eq!(describe("id=/tags/0", &body), ["Alert json:x x"]);
    assert_eq!(describe("id=/notes/0/text&title=/notes/1/text", &body), ["Alert json:full slow"]);
    assert_eq!(describe("id=/0&state=/1", &json!(["db", "ok"])), ["Recovery json:db db"]);
    assert_eq!(describe("id=/notes/0/text&title=id", &json!({ "id": "db", "notes": [] })), ["Alert - db"]);
}

#[test]
fn the_events_that_cannot_be_read_page_once_and_cost_no_other() {
    let body = json!([{ "cause": "fire" }, { "alert_uid": "a" }, { "cause": "flood" }]);
    assert_eq!(describe("", &body), ["Alert json:a a", "unreadable"]);
    let events = read_all("", &body, KeyPurpose::Post).expect("one is readable");
    assert!(events[1].messages(KeyPurpose::Post, 8_000)[0].contains("fire"), "{events:?}");
    for body in [json!([]), json!([{ "cause": "fire" }, { "cause": "flood" }])] {
        assert_eq!(describe("", &body), ["unreadable"]);
        assert!(read_all("", &body, KeyPurpose::Post).is_err());
    }
}

#[test]
fn the_events_beyond_the_limits_page_once() {
    let items = Vec::from_iter((0..EVENTS_MAX + 5).map(|id| json!({ "id": id })));
    for (title, count) in [("short".to_owned(), EVENTS_MAX), ("long ".repeat(150_000), 3)] {
        let events = read_all("id=/all/0/id", &json!({ "all": items, "title": title }), KeyPurpose::Page);
        let events = events.expect("it pages");
        assert_eq!((events.len(), events[count].reading), (count + 1, Reading::Unreadable));
        assert!(events[count].alert.description.contains(&format!("only the first {count} of its events")));
    }
}
