//! The alerts beside incidents: cards, the content of pages, and new alerts in an acknowledged group in format 17.

use super::*;
use crate::pager::{Alert, AlertIdentity, AlertList, PageSummary};

pub(super) fn in_format_17() -> World {
    let mut world = rotation();
    world.state.set_format(Feature::Alerts.format());
    world
}

impl World {
    /// Applies a notification with one alert for each host, and returns its incident. Each has another value.
    pub(super) fn fire(&mut self, name: &str, severity: &str, key: &str, hosts: &[u64]) -> u64 {
        let alert = |host: &u64| Alert {
            identity: Some(AlertIdentity(*host)),
            name: name.to_owned(),
            title: format!("{name} (h{host})"),
            labels: vec![("instance".to_owned(), format!("h{host}"))],
            ..Alert::default()
        };
        let list = AlertList::new(hosts.iter().map(alert), 0).to_string();
        let line = format!(
            "monitor||||severity={severity}|alerts={}:{list}|trigger|#ops||{key}|value {}",
            list.len(),
            self.index
        );
        self.request("bob", &line).split('|').nth(2).and_then(|id| id.parse().ok()).expect("an id")
    }

    pub(super) fn hosts_down(&mut self, hosts: &[u64]) -> u64 {
        self.fire("HostDown", "critical", "k", hosts)
    }

    pub(super) fn is_acknowledged(&self, id: u64) -> bool {
        self.incident(id).acknowledged_by.is_some()
    }

    /// Returns what a page for all triggered incidents says.
    pub(super) fn summary(&self) -> PageSummary {
        let Ok(incidents) = self.state.triggered_incidents(ROOM, usize::MAX);
        let steps = incidents.iter().map(Incident::step).collect();
        self.read(reads::ConfirmPage { room: ROOM, account: AccountId(1), steps, may_be_logged: false })
            .expect("a page")
            .summary
    }

    pub(super) fn card(&self, account: u64, id: u64) -> String {
        let (lines, ..) =
            self.read(reads::PrintCards { account: AccountId(account), ids: vec![MessageId(id)], bytes_max: 1 });
        String::from_utf8_lossy(&lines).into_owned()
    }
}

#[test]
fn a_page_lists_people_and_the_most_severe_first_and_counts_the_rest() {
    let mut world = in_format_17();
    for host in 0..38 {
        world.fire("DiskFilling", "warning", &format!("d{host}"), &[host]);
        world.fire(&format!("Rule{host}"), if host < 30 { "warning" } else { "info" }, &format!("r{host}"), &[host]);
    }
    let critical = world.fire("DatabaseDown", "critical", "db", &[1]);
    assert_eq!(world.summary().lead.0, critical);
    world.open("trigger|#ops|||please look");
    let PageSummary { lines, counted, .. } = world.summary();
    let first = Vec::from_iter(lines.iter().take(3).map(|line| (line.count, line.name.as_str())));
    assert_eq!(first, [(1, "please look"), (1, "DatabaseDown"), (38, "DiskFilling")]);
    let counted = Vec::from_iter(
        counted.iter().map(|(severity, count)| (severity.as_ref().expect("each has one").as_str(), *count)),
    );
    assert_eq!(counted, [("warning", 33 - lines.len()), ("info", 8)]);

    for n in 0..50 {
        world.open(&format!("trigger|#ops|||from a script {n}"));
    }
    assert!(world.summary().lines.iter().any(|line| line.name == "DatabaseDown"));
}

#[test]
fn a_new_alert_ends_the_acknowledgement_once_in_each_escalate() {
    let mut world = in_format_17();
    let id = world.hosts_down(&[1, 2]);
    let snooze = format!("acknowledge|{id}|8h");
    world.request("ann", &snooze);
    for known in [&[1, 2][..], &[2], &[2, 1]] {
        world.hosts_down(known);
        world.request("bob", "trigger|#ops||k|another text");
        assert!(world.is_acknowledged(id));
    }
    world.hosts_down(&[1, 2, 3]);
    let due = Millis(time_of(world.index).0 + 300_000);
    assert!(
        matches!(&world.effects[0], Effect::Event(event) if event.what == crate::EventKind::Escalated),
        "it precedes the reply"
    );
    world.hosts_down(&[1, 2]);
    assert_eq!(world.summary().lines[0].title, "HostDown (h3)", "a late copy does not hide it");

    world.request("ann", &snooze);
    world.hosts_down(&Vec::from_iter(1..=4));
    world.request("ann", &snooze);
    assert!(world.is_acknowledged(id));
    assert_eq!(world.incident(id).timer.map(Timer::due), Some(due));
    world.wait(300);
    world.say(&format!("|ack-expired|3|{id}:{}", world.incident(id).version));
    assert_eq!(world.summary().lines[0].title, "HostDown (h4)");

    world.request("ann", &snooze);
    assert_eq!(world.incident(id).timer.map(|timer| timer.millis), Some(8 * 3_600_000));
    world.hosts_down(&[5]);
    assert!(world.is_acknowledged(id), "the limit counts from the last page");
}

#[test]
fn a_new_alert_is_found_in_a_large_group() {
    for (known, is_named) in [(300, true), (1_100, false)] {
        let mut world = in_format_17();
        let id = world.hosts_down(&Vec::from_iter(0..known));
        world.request("ann", &format!("acknowledge|{id}"));
        world.hosts_down(&Vec::from_iter(0..known));
        assert!(world.is_acknowledged(id));
        world.hosts_down(&Vec::from_iter(0..=known));
        assert_eq!(world.summary().lines[0].title == format!("HostDown (h{known})"), is_named);
    }
}

#[test]
fn a_group_from_before_the_upgrade_pages_only_for_an_alert_that_its_text_lacks() {
    for (hosts, pages) in [(&[10][..], false), (&[10, 1], true)] {
        let mut world = rotation();
        let id = world.open("trigger|#ops||k|FIRING HostDown: 94 % loss (instance=h10)");
        world.request("ann", &format!("acknowledge|{id}"));
        world.state.set_format(Feature::Alerts.format());
        assert!(world.card(1, id).contains("|HostDown|HostDown: 94 % loss (h10)\n"));
        world.hosts_down(hosts);
        assert_eq!(world.is_acknowledged(id), !pages);
    }
}

#[test]
fn a_tap_does_not_silence_an_alert_that_came_after_its_page() {
    let mut world = in_format_17();
    world.change_phone("add");
    let id = world.hosts_down(&[1]);
    world.hosts_down(&[1, 2]);
    let page = crate::pager::PhonePage { as_of: world.summary().as_of, ..world.phone_page(&[id]) };
    world.tap(&page);
    assert!(world.is_acknowledged(id));

    world.request("ann", &format!("escalate|{id}"));
    let page = world.phone_page(&[id]);
    world.hosts_down(&[1, 2, 3]);
    world.tap(&page);
    assert_eq!(world.summary().lines[0].title, "HostDown (h3)");
    assert_eq!(world.tap(&page), "ok|counted|0");
}

#[test]
fn alerts_are_for_members_and_go_with_their_message() {
    let mut world = in_format_17();
    let id = world.hosts_down(&[1]);
    world.hosts_down(&[2]);
    let reply = world.index;
    assert!(world.card(1, id).contains("alert|new||HostDown|HostDown (h2)\nalert_label|instance|h2\n"));
    assert_eq!([world.card(99, id), world.card(1, reply)], [""; 2]);
    world.request("bob", &format!("unsend|{reply}"));
    assert!(world.card(1, id).contains("(h1)"));
    world.request("bob", &format!("edit|{id}|redacted"));
    assert!(world.card(1, id).ends_with("|redacted\n"));
    assert!(!format!("{:?}", world.state).contains("HostDown"));
}

#[test]
fn a_critical_alert_leads_even_from_the_overflow() {
    let mut world = in_format_17();
    for host in 0..=INCIDENTS_MAX as u64 {
        world.fire("DiskFilling", "warning", &format!("d{host}"), &[host]);
    }
    let id = world.hosts_down(&[1]);
    world.fire("DiskFilling", "warning", "later", &[1]);
    let summary = world.summary();
    assert_eq!(
        (summary.lead.0, summary.lines[0].title.as_str(), summary.lines[1].count),
        (id, "Overflow: HostDown (h1)", INCIDENTS_MAX)
    );
    world.fire("HostDown", "critical", "newer", &[2]);
    assert_eq!(world.summary().lines[0].title, "Overflow: HostDown (h2)", "among equals, the newest leads");
}
