//! Requests with a list of events.

use serde_json::{Value, json};

use super::*;

const FIELDS: &str = "id=/0/check&state=/0/event&ok=up";

/// Returns the list of events that `words` such as `shop:down` describe.
fn list_of(words: &str) -> String {
    let events = words.split(' ').filter_map(|word| word.split_once(':'));
    Value::from_iter(events.map(|(check, event)| json!({ "check": check, "event": event }))).to_string()
}

/// Returns those of the checks that have an unresolved incident, once for each.
fn failing(team: &mut Team) -> Vec<&'static str> {
    let ids = Vec::from_iter(team.list("incidents").into_iter().map(|fields| fields[1].clone()));
    let opened = team.list("history").into_iter().filter(|fields| fields[0] == "past" && ids.contains(&fields[1]));
    let messages = Vec::from_iter(opened.map(|fields| fields[5].clone()));
    messages
        .iter()
        .filter_map(|text| ["shop", "pay", "mail"].into_iter().find(|check| text.starts_with(check)))
        .collect()
}

#[test]
fn every_event_of_a_list_counts_in_its_order_and_its_copies_change_nothing() {
    let cluster = shared();
    for hosts in [&[1][..], &[1, 2, 3]] {
        let mut team = Team::new(&cluster, &format!("hook-lists{}", hosts.len()));
        let path = format!("/hooks/json/{}?{FIELDS}", team.create_page_key("list-pager"));
        for (events, expected) in [
            ("shop:down", &["shop"][..]),
            ("shop:up pay:down", &["pay"]),
            ("mail:down mail:up", &["pay"]),
            ("pay:up pay:down", &["pay"]),
        ] {
            post_to(&cluster, hosts, &path, &list_of(events));
            assert_eq!(failing(&mut team), expected, "{events} at {hosts:?}");
        }
    }
}

#[test]
fn a_list_that_is_repeated_with_its_idempotency_key_posts_each_event_once() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-keyed-list");
    let path = format!("/hooks/json/{}?{FIELDS}", team.create_key("post", "list-poster"));
    for host in [1, 1, 2] {
        let (status, line) =
            post(web(&cluster, host), &path, "Idempotency-Key: 7\r\n", list_of("shop:down pay:down shop:up"));
        assert_eq!(status, 200, "{line}");
    }
    assert_eq!(texts_of(&mut team, "list-poster"), ["FIRING shop", "FIRING pay", "RESOLVED shop"]);
}
