use proptest::prelude::*;

use super::*;
use crate::limits::GROUP_ALERTS_MAX;

#[test]
fn an_alert_is_named_without_what_varies_between_its_incidents() {
    for (text, name) in [
        ("FIRING DiskFull: 94 % used (instance=db1)", "DiskFull"),
        ("FIRING High load (instance=db1) http://a.example", "High load"),
        ("heartbeat backup failed: exit status 1", "heartbeat backup failed"),
        ("db1: disk at 94.5%\u{2028}source: a", "db1: disk at …%"),
        ("10.0.0.1 | down for 30s", "10.0.0.1 down for …s"),
    ] {
        assert_eq!(recurring_name(text), name);
    }
}

#[test]
fn the_title_of_a_text_is_its_first_line() {
    for (text, title) in [
        ("\u{2028}  disk\tfull \u{2028}on db1", "disk full"),
        ("https://shop.example is down", "https://shop.example is down"),
        ("```\u{2028}panic: out of memory\u{2028}```", "panic: out of memory"),
        ("[FIRING:2] HostDown (eu1)", "HostDown (eu1)"),
        ("FIRING Test", "Test"),
        (" ", "Incident"),
    ] {
        assert_eq!(Alert::from_text(text).title, title);
    }
}

#[test]
fn a_stored_notification_gets_its_parts_back() {
    let text = "FIRING DiskFull: disk 3 is full; 94 % used (instance=db1, job=node) http://p.example/graph?a=%7B \
                runbook: https://w.example/a";
    let alert = Alert::from_text(text);
    assert_eq!(
        [&alert.name, &alert.title, &alert.description],
        ["DiskFull", "DiskFull: disk 3 is full (db1)", "94 % used"]
    );
    let links = Vec::from_iter(alert.links.iter().map(|link| (link.name(), link.url())));
    assert_eq!(links, [("Runbook", "https://w.example/a"), ("Source", "http://p.example/graph?a=%7B")]);
    assert_eq!(alert.labels.len(), 2);
}

#[test]
fn only_whole_web_addresses_are_links() {
    let long = format!("https://a.example/{}", "x".repeat(ALERT_LINK_BYTES_MAX));
    for url in [
        "javascript:alert(1)",
        "javascript://a/%0aalert(1)",
        "data:,http://a",
        "//a.example",
        "http://",
        "http://a/\nb",
        "http://a/b…",
        &long,
    ] {
        assert_eq!(AlertLink::new("Runbook", url), None, "{url}");
    }
    assert_eq!(AlertLink::new("", "https://bank.example@a.example/").expect("a link").name(), "a.example");
}

#[test]
fn a_link_is_whole_or_absent_wherever_the_text_is_cut() {
    let link = "https://w.example/runbooks/DiskFilling";
    let text = format!("ディスク:{link} and {link}\u{2028}the end");
    for bytes in 4..text.len() {
        let short = shorten(&text, bytes);
        assert!(short.len() <= bytes, "{short}");
        assert!(
            short.split_whitespace().filter(|word| word.contains("ht")).all(|word| word.ends_with(link)),
            "{short}"
        );
    }
}

#[test]
fn a_huge_group_keeps_its_identities_and_its_count() {
    let alert = Alert::from_text(&"word ".repeat(1_000));
    let list = AlertList::new(
        (0..1_500).map(|at| Alert { identity: Some(AlertIdentity(u64::MAX / 2 - at)), ..alert.clone() }),
        7,
    );
    assert_eq!((list.alerts.len(), list.firing_count()), (GROUP_ALERTS_MAX, 1_507));
    assert_eq!(AlertList::parse(&list.to_string()), Some(list));
}

proptest! {
    #[test]
    fn any_texts_survive_the_log(text in "(?s)(.|[|=\t\n ]|http://|FIRING ){0,300}") {
        let labelled = Alert { labels: vec![(text.clone(), text.clone())], name: text.clone(), ..Alert::from_text(&text) };
        let linked = Alert { links: Vec::from_iter(AlertLink::new(&text, "http://a/|")), title: text, ..Alert::default() };
        let list = AlertList::new([labelled, linked], 0);
        prop_assert_eq!(AlertList::parse(&list.to_string()), Some(list));
    }
}
