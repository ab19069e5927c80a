use proptest::prelude::*;

use super::*;
use crate::limits::{ALERT_LIST_BYTES_MAX, GROUP_ALERTS_MAX, MESSAGE_ID_MAX};

#[test]
fn an_alert_is_named_without_what_varies_between_its_incidents() {
    for (text, name) in [
        ("FIRING DiskFull: 94 % used (instance=db1)", "DiskFull"),
        ("FIRING High load (instance=db1) http://a.example", "High load"),
        ("heartbeat backup failed: exit status 1", "heartbeat backup failed"),
        ("db1: disk at 94.5%\u{2028}source: a", "db1: disk at …%"),
        (" \u{2028}disk full", "disk full"),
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
        ("FIRING Slow (twice today)", "Slow (twice today)"),
        ("FIRING db1 is down (instance=db1)", "db1 is down"),
        ("disk\u{a0}is \u{7}full", "disk is full"),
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
        "http://a/\u{7}b",
        "http://a/\u{2028}b",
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

#[test]
fn a_text_is_named_by_its_first_line_or_by_the_rule_that_follows_the_state() {
    for (text, name) in [("disk is full", "disk is full"), ("[FIRING:2] HostDown (eu1)", "HostDown")] {
        assert_eq!(Alert::from_text(text).name, name);
    }
    assert_eq!(Alert { title: "disk full".to_owned(), ..Alert::default() }.bounded().name, "disk full");
}

#[test]
fn the_description_repeats_the_first_line_only_if_the_title_is_cut() {
    let long = "x".repeat(ALERT_TITLE_BYTES_MAX + 1);
    for (text, description) in [("disk full\u{2028}on db1", "on db1"), (&long, &long)] {
        assert_eq!(Alert::from_text(text).description, description);
    }
}

#[test]
fn a_link_in_a_text_ends_before_punctuation_and_is_named_by_its_context() {
    let after_many_words = format!("{}http://a/b", "httpd ".repeat(30));
    for (text, name, url) in [
        ("see <http://a/b>", "a", "http://a/b"),
        ("see http://a/b.", "a", "http://a/b"),
        ("(see http://a/b)", "a", "http://a/b"),
        ("see http://a/b_(c)", "a", "http://a/b_(c)"),
        ("see http://a/runbooks/b", "Runbook", "http://a/runbooks/b"),
        ("source: http://a/b", "Source", "http://a/b"),
        (&after_many_words, "a", "http://a/b"),
    ] {
        let alert = Alert::from_text(text);
        assert_eq!(Vec::from_iter(alert.links.iter().map(|link| (link.name(), link.url()))), [(name, url)], "{text}");
        assert_eq!(alert.runbook(), (name == "Runbook").then_some(url), "{text}");
    }
    assert_eq!(AlertLink::new("The runbook", "http://a/b").expect("a link").name(), "Runbook");
}

#[test]
fn a_link_that_just_fits_is_kept() {
    assert_eq!(shorten("see http://a/b and more", "see http://a/b …".len()), "see http://a/b …");
}

#[test]
fn an_alert_has_four_links_with_different_names_and_the_labels_that_fit() {
    let links = Alert::from_text("http://a/1 http://a/2 http://b http://c http://d http://e").links;
    assert_eq!(Vec::from_iter(links.iter().map(AlertLink::name)), ["a", "b", "c", "d"]);
    // Each takes 100 bytes.
    let labels = vec![("ab".to_owned(), "x".repeat(90)); 20];
    assert_eq!(Alert { labels, ..Alert::default() }.bounded().labels.len(), ALERT_LABELS_BYTES_MAX / 100);
}

#[test]
fn a_long_list_loses_its_details_and_then_its_resolved_alerts() {
    let alert = Alert { is_resolved: true, ..Alert::from_text(&"word ".repeat(1_000)) };
    let list = AlertList::new(vec![alert; 200], 0);
    assert_eq!([0, 10].map(|at| list.alerts[at].description.is_empty()), [false, true]);
    assert_eq!(list.firing_count(), 0);
}

#[test]
fn a_list_is_read_only_within_its_limits() {
    let titled = |bytes| format!("firing=\ttitle={}\t", "x".repeat(bytes - "firing=\ttitle=\t".len()));
    for (valid, invalid) in [
        (titled(ALERT_LIST_BYTES_MAX), titled(ALERT_LIST_BYTES_MAX + 1)),
        ("firing=\ttitle=a b\t".to_owned(), "firing=\ttitle=a\nb\t".to_owned()),
        (format!("firing={MESSAGE_ID_MAX}\t"), format!("firing={}\t", MESSAGE_ID_MAX + 1)),
        (format!("unlisted={}\t", MESSAGE_ID_MAX / 2), format!("unlisted={MESSAGE_ID_MAX}\t")),
        ("firing=\t".repeat(GROUP_ALERTS_MAX), "firing=\t".repeat(GROUP_ALERTS_MAX + 1)),
    ] {
        assert_eq!(AlertList::parse(&valid).map(|list| list.to_string()), Some(valid));
        assert_eq!(AlertList::parse(&invalid), None);
    }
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

#[test]
fn a_title_lacks_only_the_subjects_that_its_summary_has_as_whole_words() {
    for (summary, labels, added) in [
        ("I/O errors on db10", "mountpoint=/, instance=db1", " (/, db1)"),
        ("/var/log and /srv/var fill up on db1-old", "mountpoint=/var, instance=db1", " (/var, db1)"),
        ("db1.example is slow", "instance=db1", " (db1)"),
        ("/ is full on db10 and `db1`.", "mountpoint=/, instance=db1", ""),
        ("db1:9100 has filled /var.", "mountpoint=/var, instance=db1", ""),
    ] {
        let alert = Alert::from_text(&format!("FIRING Disk: {summary} ({labels})"));
        assert_eq!(alert.title, format!("Disk: {summary}{added}"));
    }
}
