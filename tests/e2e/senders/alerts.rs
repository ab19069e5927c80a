//! What programs post: notifications of a real Alertmanager, the forms of other programs, and long reports.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};

use drill::{Cluster, Msg, free_ports, wait_until};

use crate::messaging::web::{basic, get, post, web};
use crate::paging::http::Team;
use crate::support::harness::{Killed, PATIENCE, run, said, says, shared, together, with_web_ports};
use crate::support::person::Person;

const BREAK: char = '\u{2028}';

/// Debian 13's Alertmanager, which `.ci/alertmanager` unpacks.
const ALERTMANAGER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/alertmanager");
/// Debian's builds read their default templates from this file, which the system's own package of Alertmanager installs.
const TEMPLATES: &str = "/usr/share/prometheus/alertmanager/default.tmpl";

/// As many as in a large outage, each as large as those of the usual rules for Kubernetes.
const ALERTS: usize = 120;

/// An account that posts, a room, and a member that reads it.
fn room(cluster: &Cluster, name: &str) -> (Person, String) {
    let mut reader = Person::new(cluster, 2, &format!("{name}-reader"));
    reader.expect(&format!("join|#{name}"), &format!("ok|join|#{name}|1"));
    let mut poster = Person::new(cluster, 2, name);
    poster.expect("passwd|secret", &format!("ok|passwd|{name}"));
    poster.expect(&format!("join|#{name}"), &format!("ok|join|#{name}|2"));
    poster.expect("quit", "ok|quit");
    (reader, basic(&format!("{name}:secret")))
}

fn alert(at: usize) -> String {
    let pod = format!("payments-api-{at}-6c9f7d8b5d-x2x{at}");
    let expression =
        "kube_pod_container_status_waiting_reason%7Breason%3D%22CrashLoopBackOff%22%7D+%3E%3D+1&".repeat(5);
    format!(
        r##"{{"labels":{{"alertname":"KubePodCrashLooping","container":"api","endpoint":"http","instance":"10.244.{at}.7:8080",
        "job":"kube-state-metrics","namespace":"payments","pod":"{pod}","prometheus":"monitoring/k8s","service":"kube-state-metrics",
        "severity":"warning","uid":"0b1f0c1e-{at}"}},"annotations":{{"description":"Pod payments/{pod} (api) is in waiting state (reason: \"CrashLoopBackOff\") on cluster eu1.",
        "runbook_url":"https://runbooks.example/runbooks/kubernetes/kubepodcrashlooping","summary":"Pod is crash looping."}},
        "generatorURL":"http://prometheus.example:9090/graph?g0.expr={expression}g0.tab=1"}}"##
    )
}

/// A running Alertmanager. It ends with this value.
pub struct Alertmanager {
    pub address: SocketAddr,
    _program: Killed,
    _folder: tempfile::TempDir,
}

impl Alertmanager {
    /// Starts Alertmanager with this config, and waits until it listens.
    pub fn start(config: &str) -> Self {
        for file in [ALERTMANAGER, TEMPLATES] {
            assert!(Path::new(file).exists(), "{file} is missing; run .ci/packages");
        }
        let folder = tempfile::tempdir().expect("a temporary folder");
        std::fs::write(folder.path().join("alertmanager.yml"), config).expect("written");
        let address = SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a free port")[0]));
        let program = Command::new(ALERTMANAGER)
            .args(["--config.file=alertmanager.yml", "--storage.path=data", "--cluster.listen-address="])
            .arg(format!("--web.listen-address={address}"))
            .current_dir(folder.path())
            .stderr(Stdio::null())
            .spawn()
            .expect("it starts");
        let alertmanager = Self { address, _program: Killed(program), _folder: folder };
        wait_until("Alertmanager is up", PATIENCE, || TcpStream::connect(address).ok()).expect("its config is good");
        alertmanager
    }

    /// Hands over a JSON list of alerts, as Prometheus does.
    pub fn receive(&self, alerts: &str) {
        assert_eq!(post(self.address, "/api/v2/alerts", "Content-Type: application/json\r\n", alerts).0, 200);
    }

    /// Adds up all series of one of Alertmanager's counters.
    pub fn count(&self, name: &str) -> u64 {
        let metrics = get(self.address, "/metrics", "").2;
        let series = metrics.lines().filter(|line| line.starts_with(name));
        series.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    }
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_current_alertmanager_fires_and_resolves_with_one_message_each_in_both_forms() {
    let cluster = shared();
    let (mut webhook_reader, _) = room(&cluster, "webhook");
    let (mut slack_reader, _) = room(&cluster, "slack");
    let at = web(&cluster, 1);
    let alertmanager = Alertmanager::start(&format!(
        "route: {{ receiver: ops, group_by: [alertname], group_wait: 0s, group_interval: 1s }}
receivers:
  - name: ops
    webhook_configs:
      - url: http://{at}/rooms/webhook?alertmanager
        http_config: {{ basic_auth: {{ username: webhook, password: secret }} }}
    slack_configs:
      - api_url: http://{at}/rooms/slack?slack
        http_config: {{ basic_auth: {{ username: slack, password: secret }} }}
        send_resolved: true
        title_link: http://am.example
        text: <!channel> {{{{ .CommonAnnotations.summary }}}}
"
    ));
    let alert =
        r#""labels":{"alertname":"DiskFull"},"annotations":{"summary":"disk 3"},"startsAt":"2020-01-01T00:00:00Z""#;
    for (ends, webhook, slack) in [("2100", "FIRING", "[FIRING:1]"), ("2021", "RESOLVED", "[RESOLVED]")] {
        alertmanager.receive(&format!(r#"[{{{alert},"endsAt":"{ends}-01-01T00:00:00Z"}}]"#));
        assert_eq!(webhook_reader.hears().text, format!("{webhook} DiskFull: disk 3"));
        assert_eq!(slack_reader.hears().text, format!("{slack} DiskFull http://am.example{BREAK}@all disk 3"));
    }
    // Alertmanager repeats only what it counts as failed.
    let has_ended = || (alertmanager.count("alertmanager_notification_latency_seconds_count") >= 4).then_some(());
    wait_until("Alertmanager has read all answers", PATIENCE, has_ended).expect("it has four");
    assert_eq!(alertmanager.count("alertmanager_notification_requests_failed_total"), 0);
    webhook_reader.has_heard_nothing();
    slack_reader.has_heard_nothing();
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_real_alertmanager_triggers_and_resolves_an_incident_by_webhook_and_as_pagerduty() {
    let cluster = shared();
    let mut webhook = Team::new(&cluster, "am-webhook");
    let mut pagerduty = Team::new(&cluster, "am-pagerduty");
    let at = web(&cluster, 1);
    // The matcher puts a `|` into the group's key.
    let alertmanager = Alertmanager::start(&format!(
        "route:
  receiver: ops
  group_by: [alertname]
  group_wait: 0s
  group_interval: 1s
  routes: [{{ matchers: ['severity =~ \"page|critical\"'] }}]
receivers:
  - name: ops
    webhook_configs:
      - url: http://{at}/rooms/am-webhook/incidents?alertmanager
        http_config: {{ basic_auth: {{ username: am-webhook, password: {} }} }}
    pagerduty_configs:
      - url: http://{at}/v2/enqueue
        routing_key: '{}'
",
        webhook.ticket,
        pagerduty.routing_key()
    ));
    let send = |ends: &str| {
        let alert = r#""labels":{"alertname":"DiskFull","severity":"page"},"annotations":{"summary":"disk 3"}"#;
        alertmanager
            .receive(&format!(r#"[{{{alert},"startsAt":"2020-01-01T00:00:00Z","endsAt":"{ends}-01-01T00:00:00Z"}}]"#));
    };

    send("2100");
    let message = webhook.owner.hears();
    assert_eq!(message.text, "FIRING DiskFull: disk 3 (severity=page)");
    assert_eq!(webhook.incidents(), [format!("{} triggered", message.id)]);
    let message = pagerduty.owner.hears();
    let start = format!("[FIRING:1] DiskFull (page){BREAK}source: Alertmanager{BREAK}firing: ");
    assert!(message.text.starts_with(&start) && message.text.contains("disk 3"), "{message:?}");
    assert_eq!(pagerduty.incidents(), [format!("{} triggered", message.id)]);

    send("2021");
    assert_eq!(webhook.owner.hears().text, "RESOLVED DiskFull: disk 3 (severity=page)");
    let has_ended = || (alertmanager.count("alertmanager_notification_latency_seconds_count") >= 4).then_some(());
    wait_until("Alertmanager has read all answers", PATIENCE, has_ended).expect("it has four");
    assert_eq!(alertmanager.count("alertmanager_notifications_failed_total"), 0);
    for team in [&mut webhook, &mut pagerduty] {
        wait_until("the incident is resolved", PATIENCE, || team.incidents().is_empty().then_some(())).expect("it is");
        team.assert_no_new_message(&cluster);
    }
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_real_alertmanager_reports_each_firing_alert_once_although_its_replica_dies() {
    let _turn = together();
    let mut cluster = with_web_ports("");
    let (mut reader, _) = room(&cluster, "outage");
    let alertmanager = Alertmanager::start(&format!(
        "route: {{ receiver: ops, group_wait: 1s }}\nreceivers:\n  - name: ops\n    webhook_configs:\n      - url: http://{}/rooms/outage?alertmanager\n        \
         http_config: {{ basic_auth: {{ username: outage, password: secret }} }}\n",
        web(&cluster, 1)
    ));
    let alerts: Vec<String> = (0..ALERTS).map(alert).collect();
    let body = format!("[{}]", alerts.join(","));
    assert!(body.len() > 128 << 10, "{}", body.len());
    alertmanager.receive(&body);

    let mut heard: Vec<Msg> = vec![reader.hears()];
    cluster.kill(1).expect("it ran");
    cluster.restart(1).expect("it starts again");
    let named = |heard: &[Msg]| {
        let mut named = BTreeMap::new();
        let lines =
            heard.iter().flat_map(|message| message.text.split(BREAK)).filter(|line| line.starts_with("FIRING "));
        for line in lines {
            let name =
                line.split("payments-api-").nth(1).and_then(|rest| rest.split('-').next()).expect("it has a pod");
            *named.entry(name.to_owned()).or_insert(0) += 1;
        }
        named
    };
    while named(&heard).len() < ALERTS {
        heard.push(reader.hears());
    }
    // A repeat would come through the same replica before this.
    let (_, _, line) = post(web(&cluster, 1), "/rooms/outage", &basic("outage:secret"), "the end");
    assert!(line.starts_with("ok|sent|"), "{line}");
    assert_eq!(reader.hears().text, "the end");
    assert!(named(&heard).values().all(|count| *count == 1), "{heard:?}");
}

#[test]
fn a_notification_is_stored_once_whichever_replica_receives_it() {
    let cluster = shared();
    let (mut reader, account) = room(&cluster, "repeats");
    let body =
        format!(r##"{{"receiver":"ops","alerts":[{}]}}"##, alert(7).replacen('{', r##"{"status":"firing","##, 1));
    let first = post(web(&cluster, 1), "/rooms/repeats?alertmanager=true&x", &account, &body);
    assert!(first.0 == 200 && first.2.starts_with("ok|sent|#repeats|"), "{first:?}");
    for (id, query) in [(1, "?alertmanager"), (2, "?alertmanager="), (3, "")] {
        let again = post(web(&cluster, id), &format!("/rooms/repeats{query}"), &account, &body);
        assert_eq!((again.0, &again.2), (200, &first.2), "{query}");
    }
    let other = body.replace("eu1", "eu2");
    assert_ne!(post(web(&cluster, 2), "/rooms/repeats", &account, &other).2, first.2);
    let heard = [reader.hears().text, reader.hears().text];
    assert!(
        heard[0].starts_with("FIRING KubePodCrashLooping: Pod is crash looping; Pod payments/payments-api-7"),
        "{heard:?}"
    );
    assert!(heard[1].contains("eu2"), "{heard:?}");
    reader.has_heard_nothing();
}

/// The payloads follow the programs' public documentation.
#[test]
fn webhooks_of_other_programs_become_messages() {
    let cluster = shared();
    let (mut reader, _) = room(&cluster, "others");
    let ticket = says(&cluster, 0, &["account", "password", "others", "--ticket"]);
    let ticket = ticket.lines().find(|line| line.starts_with("ticket-")).expect("it is printed").to_owned();
    let at = web(&cluster, 1);
    for (program, query, body, text) in [
        (
            "Grafana",
            "alertmanager",
            r##"{"receiver":"ops","status":"firing","orgId":1,"alerts":[{"status":"firing","labels":{"alertname":"High CPU","zone":"eu-1"},
                "annotations":{"summary":"zone eu-1 is busy"},"startsAt":"2026-12-12T09:51:03.157076+02:00","endsAt":"0001-01-01T00:00:00Z",
                "generatorURL":"https://grafana.example/alerting/1afz/edit","fingerprint":"c6ea","silenceURL":"https://grafana.example/s",
                "dashboardURL":"","panelURL":"","values":{"B":44.2,"C":1}}],"groupLabels":{},"commonLabels":{},"commonAnnotations":{},
                "externalURL":"https://grafana.example/","version":"1","groupKey":"{}:{}","truncatedAlerts":0,"title":"[FIRING:1]  (High CPU eu-1)",
                "state":"alerting","message":"Add a host."}"##,
            "Add a host.|FIRING High CPU: zone eu-1 is busy (zone=eu-1) [B=44.2, C=1] https://grafana.example/alerting/1afz/edit",
        ),
        (
            "Uptime Kuma",
            "slack",
            r##"{"text":"[site] [Down] connect ECONNREFUSED","channel":null,"username":"Uptime Kuma","icon_emoji":null,"attachments":[
                {"color":"#e01e5a","blocks":[{"type":"header","text":{"type":"plain_text","text":"Uptime Kuma Alert"}},{"type":"section",
                "fields":[{"type":"mrkdwn","text":"*Message*\n[Down] connect ECONNREFUSED"},{"type":"mrkdwn","text":"*Time*\n12:00"}]}]}]}"##,
            "[site] [Down] connect ECONNREFUSED|Uptime Kuma Alert|*Message*|[Down] connect ECONNREFUSED|*Time*|12:00",
        ),
        (
            "Gatus",
            "slack",
            r##"{"text":"","attachments":[{"title":":helmet_with_white_cross: Gatus","text":"An alert for *site* has been triggered","short":false,
                "color":"#DD0000","fields":[{"title":"Condition results","value":":x: - `[STATUS] == 200`\n","short":false}]}]}"##,
            ":helmet_with_white_cross: Gatus|An alert for *site* has been triggered|Condition results: :x: - `[STATUS] == 200`",
        ),
        (
            "healthchecks.io",
            "slack",
            r##"{"username":"healthchecks.io","icon_url":"https://hc.example/logo.png","attachments":[{"color":"danger","fallback":"backup is DOWN",
                "mrkdwn_in":["fields"],"title":"“backup” is DOWN.","title_link":"https://hc.example/checks/1","fields":[
                {"title":"Last Ping","value":"2 hours ago","short":true},{"title":"Total Pings","value":7,"short":true}]}]}"##,
            "“backup” is DOWN. https://hc.example/checks/1|Last Ping: 2 hours ago|Total Pings: 7",
        ),
        (
            "GitLab",
            "slack",
            "payload=%7B%22text%22%3A%22ann+pushed+to+branch+%3Chttps%3A%2F%2Fgitlab.example%2Fa%2Ftree%2Fmain%7Cmain%3E%22%2C%22attachments%22%3A\
             %5B%7B%22text%22%3A%22fix+%26amp%3B+test%22%2C%22color%22%3A%22%23345%22%7D%5D%7D",
            "ann pushed to branch main https://gitlab.example/a/tree/main|fix & test",
        ),
    ] {
        let answer = post(at, &format!("/rooms/others?{query}&as=others&ticket={ticket}"), "", body);
        assert_eq!(answer.0, 200, "{program}: {answer:?}");
        if query == "slack" {
            assert!(
                answer.2 == "ok" && answer.1.contains("plainsong-reply: ok|sent|#others|"),
                "{program}: {answer:?}"
            );
        }
        assert_eq!(reader.hears().text.replace(BREAK, "|"), text, "{program}");
    }
    assert!(!cluster.log_tails().contains(&ticket));
    let (status, _, line) = post(at, "/rooms/others?slack&as=others&ticket=secret", "", "{}");
    assert!(status == 401 && line.contains("takes a ticket"), "{line}");
}

#[test]
#[ignore = "slow"]
fn a_long_report_arrives_in_parts_and_a_repeat_continues() {
    let cluster = shared();
    let (mut reader, account) = room(&cluster, "reports");
    let report: Vec<String> = (0..900).map(|at| format!("/dev/sda{at}  100G  94G  94%  /srv")).collect();
    let report = report.join("\n");
    let keyed = format!("{account}Idempotency-Key: report\r\n");
    let first = post(web(&cluster, 1), "/rooms/reports", &keyed, &report);
    assert_eq!(first.0, 200, "{first:?}");
    assert_eq!(post(web(&cluster, 3), "/rooms/reports", &keyed, &report).2, first.2);
    // The program makes the same parts.
    let folder = tempfile::tempdir().expect("a temporary folder");
    let password = folder.path().join("password");
    std::fs::write(&password, "secret\n").expect("written");
    let password = password.to_str().expect("UTF-8");
    let sent = run(
        &cluster,
        &["send", "--as", "reports", "--password-file", password, "--key", "report", "#reports", &report],
    );
    assert_eq!(sent.status.code(), Some(0), "{}", said(&sent));
    let mut heard = Vec::new();
    while heard.join("\n").len() < report.len() {
        heard.push(reader.hears().text.replace(BREAK, "\n"));
    }
    assert_eq!((heard.len(), heard.join("\n")), (4, report));
    reader.has_heard_nothing();

    let (status, _, line) = post(web(&cluster, 1), "/rooms/reports", &account, &"x".repeat((1 << 20) + 1));
    assert!(status == 413 && line.starts_with("err|TOO_LONG|a body has at most"), "{line}");
    let (status, _, line) = post(web(&cluster, 1), "/rooms/reports", &account, "a\0b");
    assert!(status == 400 && line.starts_with("err|NOT_UTF8|this is binary data"), "{line}");
}
