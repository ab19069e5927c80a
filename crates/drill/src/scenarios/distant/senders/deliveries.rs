//! What the drill sends with each recipe, and what must then appear in the room.

use crate::recipes;

// The ports of the three Alertmanagers.
const WEBHOOK: u16 = 9101;
const PAGERDUTY: u16 = 9102;
const MESSAGES: u16 = 9103;

const INCIDENTS: &str = "incidents|#ops";
const HEARTBEATS: &str = "heartbeat|#ops";
const HISTORY: &str = "history|#ops||1000";

/// One use of a recipe.
pub struct Delivery {
    /// A word that the script sends, and no other delivery does.
    pub marker: String,
    /// The shell script that starts the delivery.
    pub script: String,
    /// The request whose reply must then have exactly one line with the marker.
    pub listing: &'static str,
}

impl Delivery {
    /// Creates a delivery whose script has the marker in place of each of `placeholders`.
    fn new(marker: String, listing: &'static str, script: &str, placeholders: &[&str]) -> Self {
        let script =
            placeholders.iter().fold(script.to_owned(), |script, placeholder| script.replace(placeholder, &marker));
        Self { marker, script, listing }
    }
}

/// Returns the port and the config of each Alertmanager.
pub fn alertmanagers() -> [(u16, String); 3] {
    [
        (WEBHOOK, recipes::alertmanager_with_watchdog()),
        (PAGERDUTY, recipes::alertmanager_as_pagerduty()),
        (MESSAGES, recipes::ALERTMANAGER_MESSAGES.text().to_owned()),
    ]
}

/// Returns the deliveries for the time in which site `dark` is dark. The lists run at the same time, and each list in its order.
pub fn plan(dark: u16) -> Vec<Vec<Delivery>> {
    let marker = |name: &str| format!("{name}_{dark}");
    let alert = |name, listing, port| Delivery::new(marker(name), listing, &fire(port, &marker(name)), &[]);
    let change = |name, end| {
        let alerts = format!(r#"[{{{end}"labels":{{"alertname":"Brief{dark}"}},"annotations":{{"summary":"TEXT"}}}}]"#);
        Delivery::new(marker(name), HISTORY, &hand_over(WEBHOOK, &alerts), &["TEXT"])
    };
    let good_job = recipes::CRON_JOB.command().replace("backup.sh", "true");
    let failed_job = recipes::JOB_WITH_OUTPUT.text().replace("backup.sh", "echo 'no space'; false");
    let event =
        r#"{"routing_key":"PAGE_KEY","event_action":"trigger","dedup_key":"TEXT","payload":{"summary":"TEXT"}}"#;
    let mut lists = vec![
        vec![alert("webhook", INCIDENTS, WEBHOOK)],
        // The recovery comes while Alertmanager is still trying to post the alert to the dark host.
        vec![change("outage", ""), change("recovery", r#""endsAt":"'"$(date -u +%FT%T.%3NZ)"'","#)],
        vec![alert("pagerduty", INCIDENTS, PAGERDUTY)],
        vec![alert("warning", HISTORY, MESSAGES)],
        vec![Delivery::new(marker("job_report"), HEARTBEATS, &good_job, &["backup"])],
        vec![Delivery::new(marker("job_status"), INCIDENTS, &failed_job, &["backup"])],
        vec![Delivery::new(marker("trigger"), INCIDENTS, recipes::SCRIPT_TRIGGER.text(), &["disk 3", "db1"])],
        vec![Delivery::new(marker("message"), HISTORY, recipes::SCRIPT_MESSAGE.text(), &["disk 3"])],
        // The proxy uses the hosts in turn, so one of these three begins with the dark one.
        vec![
            Delivery::new(marker("proxy_event"), INCIDENTS, &post(recipes::pagerduty_url(), event), &["TEXT"]),
            Delivery::new(
                marker("proxy_slack"),
                HISTORY,
                &post(recipes::SLACK_WEBHOOK.url(), r#"{"text":"TEXT"}"#),
                &["TEXT"],
            ),
            Delivery::new(
                marker("proxy_ping"),
                INCIDENTS,
                &post(&format!("{}/fail", recipes::BORGMATIC.url()), "no space"),
                &["backup"],
            ),
        ],
    ];
    // The watchdog alert is repeated only after a minute, so it is tried with one dark site.
    if dark == 1 {
        lists.push(vec![Delivery::new("prometheus-eu".to_owned(), HEARTBEATS, &fire(WEBHOOK, "Watchdog"), &[])]);
    }
    lists
}

/// Returns a script that fires an alert.
fn fire(port: u16, name: &str) -> String {
    hand_over(port, &format!(r#"[{{"labels":{{"alertname":"{name}"}}}}]"#))
}

/// Returns a script that hands alerts to an Alertmanager, as Prometheus does.
fn hand_over(port: u16, alerts: &str) -> String {
    post(&format!("http://127.0.0.1:{port}/api/v2/alerts"), alerts)
}

/// Returns a script that posts once, without a retry.
fn post(url: &str, body: &str) -> String {
    format!("curl -fsS -m 60 -H 'Content-Type: application/json' -d '{body}' '{url}'")
}
