//! A real Prometheus and a real Alertmanager with the manual's recipe: an alert that fires has an incident.

pub mod programs;

use drill::{Cluster, recipes, wait_until};
use rustix::process::Signal;

use self::programs::{Endpoint, Prometheus};
use crate::messaging::web::{post, web};
use crate::paging::http::Team;
use crate::senders::alerts::Alertmanager;
use crate::support::harness::{PATIENCE, together, with_web_ports};

/// A cluster in which the owner of `#ops` is on call.
struct Pager {
    team: Team,
    cluster: Cluster,
}

impl Pager {
    fn start() -> Self {
        let cluster = with_web_ports("oncall: { command: /bin/true, rooms: ['#ops'], min_seconds: 1 }");
        let mut team = Team::new(&cluster, "ops");
        for request in ["set|#ops|rotation|ops-owner", "set|#ops|escalate|5s"] {
            team.owner.client().request_with_retries(request).expect("the owner may");
        }
        Self { team, cluster }
    }

    /// Returns the recipe for this cluster and a new key of `program`, with a shorter interval.
    fn recipe(&mut self, program: &str) -> String {
        let mut config = recipes::ALERTMANAGER.text().replace("10s", "1s");
        for id in self.cluster.ids() {
            config = config
                .replace(&format!("https://host{id}.chat.example"), &format!("http://{}", web(&self.cluster, id)));
        }
        config.replace("PAGE_KEY", &self.team.create_page_key(program))
    }

    /// Waits until all three replicas have accepted `count` notifications of this Alertmanager. Returns the unresolved incidents.
    fn incidents_after(&mut self, alertmanager: &Alertmanager, count: u64) -> Vec<String> {
        wait_until(&format!("notification {count} is accepted"), PATIENCE, || {
            let ended = alertmanager.count("alertmanager_notification_latency_seconds_count");
            (ended >= 3 * count + alertmanager.count("alertmanager_notification_requests_failed_total")).then_some(())
        })
        .expect("Alertmanager posts it");
        self.team.incidents()
    }

    /// Checks that there is exactly one incident, and waits for its page.
    #[track_caller]
    fn assert_one_pages(&mut self, incidents: &[String]) {
        assert_eq!(incidents.len(), 1, "{incidents:?}");
        let end = format!("|paged|ops-owner|{}", incidents[0].trim_end_matches(" triggered"));
        let is_paged = || self.team.owner.client().event().expect("an event comes").ends_with(&end).then_some(());
        wait_until("the incident pages", PATIENCE, is_paged).expect("it does");
    }
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn an_alert_that_fires_again_after_a_gap_pages_again() {
    let _turn = together();
    let mut pager = Pager::start();
    let alertmanager = Alertmanager::start(&pager.recipe("alertmanager"));
    let prometheus = Prometheus::start(&[&alertmanager], "2s");
    prometheus.set_firing(&["db1"]);
    let first = pager.incidents_after(&alertmanager, 1);
    pager.assert_one_pages(&first);

    // The alert expires in Alertmanager. Prometheus keeps its start time, so the third notification equals the first.
    prometheus.signal(Signal::STOP);
    assert_eq!(pager.incidents_after(&alertmanager, 2), [""; 0]);
    prometheus.signal(Signal::CONT);
    let second = pager.incidents_after(&alertmanager, 3);
    pager.assert_one_pages(&second);
    assert_ne!(first, second);

    prometheus.set_firing(&[]);
    assert_eq!(pager.incidents_after(&alertmanager, 4), [""; 0]);
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn an_incident_stays_open_when_max_alerts_hides_the_firing_alert() {
    let _turn = together();
    let mut pager = Pager::start();
    let grouped = pager.recipe("alertmanager").replace("['...']", "[alertname]");
    let config = grouped.replace("- url:", "- max_alerts: 1\n        url:");
    let alertmanager = Alertmanager::start(&config);
    let prometheus = Prometheus::start(&[&alertmanager], "1m");
    prometheus.set_firing(&["db1", "db2"]);
    let incidents = pager.incidents_after(&alertmanager, 1);
    pager.assert_one_pages(&incidents);

    // Alerts are sorted by instance, so the notification lists only the resolved one. Even its `status` is `resolved`.
    prometheus.set_firing(&["db2"]);
    assert_eq!(pager.incidents_after(&alertmanager, 2), incidents);
    prometheus.set_firing(&[]);
    assert_eq!(pager.incidents_after(&alertmanager, 3), [""; 0]);
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn a_peers_late_resolve_does_not_close_the_next_outage() {
    let _turn = together();
    let mut pager = Pager::start();
    let config = pager.recipe("alertmanager");
    let alertmanager = Alertmanager::start(&config);
    // The test holds back the notifications of a second Alertmanager, as a slow network would.
    let held = Endpoint::start();
    let redirect = |config: String, id| config.replace(&web(&pager.cluster, id).to_string(), &held.address.to_string());
    let peer = Alertmanager::start(&pager.cluster.ids().into_iter().fold(config, redirect));
    let prometheus = Prometheus::start(&[&alertmanager, &peer], "1m");
    prometheus.set_firing(&["db1"]);
    assert_eq!(pager.incidents_after(&alertmanager, 1).len(), 1);
    held.await_body(r#""status":"firing""#);
    prometheus.set_firing(&[]);
    assert_eq!(pager.incidents_after(&alertmanager, 2), [""; 0]);
    let late_resolve = held.await_body(r#""status":"resolved""#);
    prometheus.set_firing(&["db1"]);
    let incidents = pager.incidents_after(&alertmanager, 3);
    pager.assert_one_pages(&incidents);

    let login = format!("Authorization: Bearer {}\r\n", pager.team.create_page_key("alertmanager"));
    let response = post(web(&pager.cluster, 1), "/rooms/ops/incidents?alertmanager", &login, &late_resolve);
    assert_eq!(response.0, 200, "{response:?}");
    assert_eq!(pager.team.incidents(), incidents);
}

#[test]
#[ignore = "needs Prometheus and Alertmanager"]
fn two_installations_with_their_own_accounts_keep_their_own_incidents() {
    let _turn = together();
    let mut pager = Pager::start();
    let [eu, us] = ["alertmanager-eu", "alertmanager-us"].map(|program| Alertmanager::start(&pager.recipe(program)));
    let [prometheus_eu, prometheus_us] = [&eu, &us].map(|alertmanager| Prometheus::start(&[alertmanager], "1m"));
    prometheus_us.set_firing(&["db1"]);
    let incidents_us = pager.incidents_after(&us, 1);
    prometheus_eu.set_firing(&["db1"]);
    assert_eq!(pager.incidents_after(&eu, 1).len(), 2);
    prometheus_eu.set_firing(&[]);
    assert_eq!(pager.incidents_after(&eu, 2), incidents_us);
}
