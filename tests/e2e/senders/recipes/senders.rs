//! The senders of the table. Those that cannot be installed are imitated by one request, which is not repeated.

use std::process::{Command, Stdio};

use drill::{Cluster, recipes};

use super::Room;
use crate::messaging::web::{post, web};
use crate::network::proxy::Nginx;
use crate::senders::alerts::Alertmanager;
use crate::senders::prometheus::programs::Prometheus;
use crate::support::harness::said;

/// Is told whether the service is down, and returns whether it reports that. Its programs end with it.
pub type Sender = Box<dyn Fn(bool) -> bool + Send + Sync>;
type Start = fn(&Cluster, &Room) -> Sender;

/// Each sender, with the name of its room.
pub const SENDERS: [(&str, Start); 10] = [
    ("alertmanager", |_, room| prometheus(&room.fill_in(recipes::ALERTMANAGER.text()))),
    ("templates", |_, room| prometheus(&room.fill_in(&recipes::alertmanager_as_pagerduty()))),
    ("alertmanager-proxied", alertmanager_behind_proxy),
    ("cron", |_, room| job(room, recipes::CRON_JOB.command())),
    ("job-output", |_, room| job(room, recipes::JOB_WITH_OUTPUT.text())),
    ("script", |_, room| script(room)),
    ("apprise", |_, room| apprise(room)),
    ("hook-proxied", hook_behind_proxy),
    ("gatus", gatus),
    ("kuma", pagerduty_events),
];

fn prometheus(config: &str) -> Sender {
    let alertmanager = Alertmanager::start(&config.replace("group_interval: 10s", "group_interval: 1s"));
    let prometheus = Prometheus::start(&[&alertmanager], "1m");
    Box::new(move |is_down| {
        let _running = &alertmanager;
        prometheus.set_firing(if is_down { &["db1"] } else { &[] });
        true
    })
}

/// Behind one proxy, a sender gets only one URL.
fn alertmanager_behind_proxy(cluster: &Cluster, room: &Room) -> Sender {
    let nginx = Nginx::in_front_of(cluster);
    let recipe = recipes::ALERTMANAGER.text();
    let config = room.fill_in(recipe.split_once("      - url: https://host2").expect("it has three URLs").0);
    let sender = prometheus(&config.replace(&web(cluster, 1).to_string(), &nginx.address.to_string()));
    Box::new(move |is_down| {
        let _running = &nginx;
        sender(is_down)
    })
}

fn job(room: &Room, recipe: &str) -> Sender {
    let script = room.fill_in(recipe);
    Box::new(move |is_down| run(&script.replace("backup.sh", if is_down { "false" } else { "true" })))
}

fn script(room: &Room) -> Sender {
    let [trigger, resolve] =
        [recipes::SCRIPT_TRIGGER, recipes::SCRIPT_RESOLVE].map(|recipe| room.fill_in(recipe.text()));
    Box::new(move |is_down| run(if is_down { &trigger } else { &resolve }))
}

/// Apprise fails if any of its URLs does.
fn apprise(room: &Room) -> Sender {
    let command = format!("{} || true", room.fill_in(recipes::APPRISE.text()).trim_end());
    Box::new(move |is_down| is_down && run(&command))
}

/// Runs a script without the user's proxy settings. It must succeed.
fn run(script: &str) -> bool {
    let apprise = concat!(env!("CARGO_TARGET_TMPDIR"), "/apprise");
    let path = format!("{apprise}/bin:{}", std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("sh");
    shell.env_clear().envs([("PATH", &*path), ("PYTHONPATH", apprise)]).stdin(Stdio::null()).args(["-c", script]);
    let output = shell.output().expect("sh is installed");
    assert!(output.status.success(), "{script}: {}", said(&output));
    true
}

fn hook_behind_proxy(cluster: &Cluster, room: &Room) -> Sender {
    let alert = recipes::JSON_ALERT.text();
    let bodies = [alert.to_owned(), alert.replace("alerting", "ok")];
    post_once(Nginx::in_front_of(cluster), room.fill_in("/hooks/json/PAGE_KEY"), bodies)
}

/// A condition can quote the endpoint's answer.
fn gatus(cluster: &Cluster, room: &Room) -> Sender {
    let bodies = [
        ("triggered", "#DD0000", r#":x: - `[BODY] ({"db":"down", "cache":"up"}) == {"db":"up"}`"#),
        ("resolved", "#36A64F", r#":white_check_mark: - `[BODY] == {"db":"up"}`"#),
    ];
    let bodies = bodies.map(|(state, color, conditions)| {
        let text = format!("An alert for *shop/api* has been {state}");
        let fields = [serde_json::json!({ "title": "Condition results", "value": conditions })];
        serde_json::json!({ "attachments": [{ "title": "Gatus", "text": text, "color": color, "fields": fields }] })
            .to_string()
    });
    post_once(Nginx::at_sender(cluster), room.fill_in(path_of(recipes::GATUS.url())), bodies)
}

/// Uptime Kuma and Zabbix send these.
fn pagerduty_events(cluster: &Cluster, room: &Room) -> Sender {
    let event =
        r#"{"routing_key":"PAGE_KEY","event_action":"trigger","dedup_key":"7","payload":{"summary":"shop is down"}}"#;
    let bodies = [room.fill_in(event), room.fill_in(&event.replace("trigger", "resolve"))];
    post_once(Nginx::at_sender(cluster), path_of(recipes::pagerduty_url()).to_owned(), bodies)
}

fn path_of(url: &str) -> &str {
    url.strip_prefix("http://127.0.0.1:8480").expect("it leads to the failover proxy")
}

fn post_once(nginx: Nginx, path: String, [firing, recovered]: [String; 2]) -> Sender {
    let at = nginx.address;
    Box::new(move |is_down| {
        let _running = &nginx;
        let (status, _, body) = post(at, &path, "", if is_down { &firing } else { &recovered });
        assert!(status < 300, "{status} {body}");
        true
    })
}
