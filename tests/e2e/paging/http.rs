//! The HTTP endpoints for on-call paging: incidents, PagerDuty events, the pings of jobs, and the calendar.

use std::io::Read as _;
use std::net::SocketAddr;

use drill::{Cluster, wait_until};
use serde_json::{Value, json};

use crate::messaging::web::{basic, get, http, web};
use crate::support::harness::{PATIENCE, says, shared, together, with_web_ports};
use crate::support::person::{Person, matches};

const BREAK: char = '\u{2028}';
const ENQUEUE: &str = "/v2/enqueue";

/// A room with two members: its owner, who reads it, and a monitoring account that has the room's name.
pub struct Team {
    pub owner: Person,
    pub ticket: String,
    name: String,
}

impl Team {
    pub fn new(cluster: &Cluster, name: &str) -> Self {
        let mut owner = Person::new(cluster, 2, &format!("{name}-owner"));
        owner.expect(&format!("join|#{name}"), &format!("ok|join|#{name}|1"));
        let printed = says(cluster, 0, &["account", "create", name, "--ticket", "--join", &format!("#{name}")]);
        let ticket = printed.lines().find(|line| line.starts_with("ticket-")).expect("it is printed").to_owned();
        Self { owner, ticket, name: name.to_owned() }
    }

    pub fn routing_key(&self) -> String {
        format!("{0}:{0}:{1}", self.name, self.ticket)
    }

    /// Creates an integration key with which `program` can page the room.
    pub fn create_page_key(&mut self, program: &str) -> String {
        self.create_key("page", program)
    }

    pub fn create_key(&mut self, purpose: &str, program: &str) -> String {
        let request = format!("integration|#{}|create|{purpose}|{program}", self.name);
        let reply = self.owner.client().request_with_retries(&request).expect("the owner may");
        reply.last.rsplit('|').next().expect("the key is the last field").to_owned()
    }

    pub fn login(&self) -> String {
        basic(&format!("{}:{}", self.name, self.ticket))
    }

    /// Returns the data lines of the reply to `request|#room`, each split into its fields.
    pub fn list(&mut self, request: &str) -> Vec<Vec<String>> {
        let request = format!("{request}|#{}", self.name);
        let reply = self.owner.client().request_with_retries(&request).expect("the replica serves");
        assert!(reply.is_ok(), "{reply:?}");
        reply.data.iter().map(|line| line.split('|').map(str::to_owned).collect()).collect()
    }

    /// Returns the unresolved incidents, each as its id and its state, such as `52 triggered`.
    pub fn incidents(&mut self) -> Vec<String> {
        self.list("incidents").iter().map(|fields| format!("{} {}", fields[1], fields[3])).collect()
    }

    /// Returns the heartbeats, each as its name, its timeout and its state, such as `backup 25h up`.
    pub fn heartbeats(&mut self) -> Vec<String> {
        self.list("heartbeat").iter().map(|fields| format!("{} {} {}", fields[1], fields[2], fields[4])).collect()
    }

    /// Checks that the room has no message that the owner has not heard yet.
    #[track_caller]
    pub fn assert_no_new_message(&mut self, cluster: &Cluster) {
        let (status, line) = post(web(cluster, 1), &format!("/rooms/{}", self.name), &self.login(), "marker");
        assert_eq!(status, 200, "{line}");
        assert_eq!(self.owner.hears().text, "marker");
    }
}

/// Makes a request, and repeats it while a replica on a busy machine refuses it for now.
fn request(at: SocketAddr, method: &str, path: &str, headers: &str, body: &[u8]) -> (u16, String, String) {
    let answered = || {
        Some(http::send(at, &format!("{method} {path}"), headers, body))
            .filter(|(status, ..)| ![429, 503].contains(status))
    };
    wait_until("the request is answered", PATIENCE, answered).expect("the replica serves")
}

pub fn post(at: SocketAddr, path: &str, headers: &str, body: impl AsRef<[u8]>) -> (u16, String) {
    let (status, _, body) = request(at, "POST", path, headers, body.as_ref());
    (status, body)
}

/// Checks that a response is the final line of a trigger with this result, and returns the incident's id.
#[track_caller]
pub fn triggered((status, line): &(u16, String), result: &str) -> u64 {
    assert!(*status == 200 && matches(&format!("ok|trigger|*|{result}|*"), line), "{status} {line}");
    line.split('|').nth(2).and_then(|id| id.parse().ok()).expect("it has an id")
}

/// Returns a notification with one alert. Alerts that began on different days are different occurrences of the same problem.
fn notification(status: &str, day: u8) -> String {
    let [start, end] = ["09:30", "10:00"].map(|time| format!("2026-12-{day}T{time}:00Z"));
    let alert = json!({ "status": status, "labels": { "alertname": "DiskFull" }, "startsAt": start, "endsAt": end });
    json!({ "receiver": "ops", "groupKey": r#"{}/{team=~"db|web"}:{}"#, "alerts": [alert] }).to_string()
}

/// Sends an event that must be accepted, and returns the response's `dedup_key`.
#[track_caller]
fn enqueue(at: SocketAddr, event: &Value) -> String {
    let (status, head, body) = request(at, "POST", ENQUEUE, "", event.to_string().as_bytes());
    assert!(status == 202 && head.contains("content-type: application/json"), "{head}\n{body}");
    let body: Value = serde_json::from_str(&body).expect("it is JSON");
    assert_eq!(body, json!({ "status": "success", "message": "Event processed", "dedup_key": body["dedup_key"] }));
    body["dedup_key"].as_str().expect("it is a string").to_owned()
}

#[track_caller]
fn assert_event_refused((status, _, body): (u16, String, String), expected_status: u16, code: &str) {
    let body: Value = serde_json::from_str(&body).unwrap_or_else(|_| panic!("{status} {body}"));
    let line = body["errors"][0].as_str().unwrap_or_default();
    assert!(status == expected_status && line.starts_with(code), "{status} {body}, not {expected_status} {code}");
    assert_eq!(body, json!({ "status": "invalid event", "message": "Event object is invalid", "errors": [line] }));
}

#[test]
#[ignore = "slow"]
fn a_post_triggers_an_incident_in_every_form_of_body() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-post");
    let (at, login) = (web(&cluster, 1), team.login());
    let path = "/rooms/http-post/incidents?dedup=db1%7Cdisk%0A";
    let id = triggered(&post(at, path, &login, "disk|3\nis full\n"), "new");
    assert_eq!(team.owner.hears().text, format!("disk|3{BREAK}is full"));
    assert_eq!(triggered(&post(web(&cluster, 3), path, &login, "disk|3\nis full"), "same"), id);
    assert_eq!(triggered(&post(at, path, &login, "disk 4, too"), "changed"), id);
    assert_eq!(team.owner.hears().text, "disk 4, too");
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
    // Both endpoints hash a key alike.
    enqueue(at, &json!({ "routing_key": team.routing_key(), "event_action": "resolve", "dedup_key": "db1|disk\n" }));
    assert_eq!(team.incidents(), [""; 0]);

    let path = "/rooms/http-post/incidents";
    let keyed = format!("{login}Idempotency-Key: k1\r\n");
    let first = post(at, path, &keyed, "once");
    assert_eq!(triggered(&first, "new"), team.owner.hears().id);
    assert_eq!(post(web(&cluster, 3), path, &keyed, "once"), first);
    assert_eq!(post(at, path, &keyed, "twice").0, 409);

    let slack = format!("{path}?slack&as=http-post&ticket={}", team.ticket);
    let origin = format!("http://{}", web(&cluster, 2));
    let (status, head, body) = request(at, "POST", &slack, &format!("Origin: {origin}\r\n"), br#"{"text":"down"}"#);
    assert!(status == 200 && body == "ok" && head.contains("plainsong-reply: ok|trigger|"), "{head}");
    assert!(head.contains(&format!("access-control-allow-origin: {origin}")), "{head}");
    assert_eq!(team.owner.hears().text, "down");

    let report = (0..600).map(|disk| format!("/dev/sda{disk}  100G  94G  94%  /srv")).collect::<Vec<_>>().join("\n");
    let path = format!("{path}?dedup={}", "d".repeat(255));
    let id = triggered(&post(at, &path, &login, &report), "new");
    let parts = [team.owner.hears(), team.owner.hears(), team.owner.hears()];
    assert_eq!(parts[0].id, id);
    assert_eq!(parts.map(|part| part.text.replace(BREAK, "\n")).join("\n"), report);
    assert_eq!(triggered(&post(at, &path, &login, &report), "same"), id);
    assert_eq!(team.incidents().len(), 3);
    team.assert_no_new_message(&cluster);
}

#[test]
fn a_late_repeat_of_a_notification_resolves_no_newer_incident() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-repeat");
    let login = team.login();
    let notify = |replica, status, day| {
        post(web(&cluster, replica), "/rooms/http-repeat/incidents?alertmanager", &login, notification(status, day))
    };
    assert_eq!(notify(1, "resolved", 10), (200, "ok|resolve|0\n".to_owned()));
    let first = notify(1, "firing", 11);
    let id = triggered(&first, "new");
    assert_eq!(notify(3, "firing", 11), first);
    assert_eq!(notify(2, "resolved", 10).0, 200);
    assert_eq!(team.incidents(), [format!("{id} triggered")]);
    assert_eq!(notify(2, "resolved", 11), (200, "ok|resolve|1\n".to_owned()));
    assert_eq!(team.incidents(), [""; 0]);
    let id = triggered(&notify(3, "firing", 12), "new");
    assert_eq!(notify(1, "resolved", 11).0, 200);
    assert_eq!(team.incidents(), [format!("{id} triggered")]);

    // A notification that changed nothing is remembered, too.
    assert_eq!(triggered(&notify(1, "firing", 13), "same"), id);
    team.owner.expect(&format!("@r|resolve|{id}"), "@r|ok|resolve|1");
    assert_eq!(notify(2, "firing", 13).0, 200);
    assert_eq!(team.incidents(), [""; 0]);

    // A second webhook may post the same notification as an ordinary message.
    assert_eq!(post(web(&cluster, 1), "/rooms/http-repeat?alertmanager", &login, notification("firing", 13)).0, 200);
    for status in ["RESOLVED", "FIRING", "RESOLVED", "FIRING", "FIRING"] {
        assert_eq!(team.owner.hears().text, format!("{status} DiskFull"));
    }
    team.assert_no_new_message(&cluster);
}

#[test]
#[ignore = "slow"]
fn a_retry_resolves_the_incident_after_a_replica_died_between_the_text_and_the_resolve() {
    let _turn = together();
    // The rate limit puts a second between the two requests.
    let mut cluster = with_web_ports("limits: { requests_per_second: 1 }");
    let mut team = Team::new(&cluster, "ops");
    let (path, login) = ("/rooms/ops/incidents?alertmanager", team.login());
    triggered(&post(web(&cluster, 3), path, &login, notification("firing", 11)), "new");
    assert_eq!(team.owner.hears().text, "FIRING DiskFull");

    let body = notification("resolved", 11);
    let (first_login, first_body) = (login.clone(), body.clone());
    let doomed = web(&cluster, 1);
    let sender = std::thread::spawn(move || {
        // A busy replica may refuse the request for now. A dead one gives no answer.
        let send = || http::try_send(doomed, &format!("POST {path}"), &first_login, first_body.as_bytes());
        wait_until("the request ends", PATIENCE, || (!matches!(send(), Ok((500.., ..)))).then_some(()))
    });
    assert_eq!(team.owner.hears().text, "RESOLVED DiskFull");
    cluster.kill(1).expect("it ran");
    sender.join().expect("it does not panic").expect("the replica is dead");

    let retry = || (post(web(&cluster, 3), path, &login, &body).0 == 200).then_some(());
    wait_until("the retry succeeds", PATIENCE, retry).expect("two of three replicas serve");
    assert_eq!(team.incidents(), [""; 0]);
    team.owner.has_heard_nothing();
}

#[test]
#[ignore = "slow"]
fn pagerduty_events_trigger_acknowledge_and_resolve() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-köln");
    let at = web(&cluster, 1);
    let dedup = "k".repeat(300);
    let mut event = json!({
        "routing_key": team.routing_key(),
        "event_action": "trigger",
        "dedup_key": dedup,
        "client_url": "https://monitor.example/7",
        "links": null,
        "payload": { "summary": "disk|3\nis full", "source": "db1", "custom_details": { "log": "x".repeat(500_000) } },
    });
    assert_eq!(enqueue(at, &event), dedup);
    let message = team.owner.hears();
    let text = message.text.replace(BREAK, "\n");
    assert!(
        text.starts_with("disk|3\nis full\nsource: db1\nlog: xxx") && text.ends_with("x…\nhttps://monitor.example/7")
    );
    event["payload"]["timestamp"] = json!("2027-01-05T03:10:00Z");
    assert_eq!(enqueue(web(&cluster, 3), &event), dedup);
    assert_eq!(team.incidents(), [format!("{} triggered", message.id)]);

    let routing_key = team.routing_key().replace('ö', "%C3%B6");
    let act = |action, dedup: &str| {
        enqueue(at, &json!({ "routing_key": routing_key, "event_action": action, "dedup_key": dedup }))
    };
    assert_eq!(act("acknowledge", "unknown"), "unknown");
    assert_eq!(act("acknowledge", &dedup), dedup);
    assert_eq!(team.incidents(), [format!("{} acknowledged", message.id)]);
    assert_eq!(act("resolve", &dedup), dedup);
    assert_eq!(team.incidents(), [""; 0]);

    let without_key =
        json!({ "routing_key": routing_key, "event_action": "trigger", "payload": { "summary": "down" } });
    let generated = [enqueue(at, &without_key), enqueue(at, &without_key)];
    let ids = [team.owner.hears().id, team.owner.hears().id];
    act("resolve", &generated[0]);
    assert_eq!(team.incidents(), [format!("{} triggered", ids[1])]);
    team.assert_no_new_message(&cluster);
}

#[test]
fn an_event_that_is_still_arriving_counts_against_its_address() {
    let _turn = together();
    let cluster = with_web_ports("limits: { connections_per_address: 1 }\nweb: { proxies: [127.0.0.1] }");
    let at = web(&cluster, 1);
    let from = |client: &str| format!("X-Forwarded-For: {client}\r\n");
    let headers = format!("{}Expect: 100-continue\r\n", from("192.0.2.1"));
    let mut slow = http::begin(at, &format!("POST {ENQUEUE}"), &headers, 100).expect("the port is open");
    let mut answer = [0; 12];
    slow.read_exact(&mut answer).expect("the replica asks for the body");
    assert_eq!(&answer, b"HTTP/1.1 100");
    assert_event_refused(http::post(at, ENQUEUE, &from("192.0.2.1"), ""), 503, "retry|BUSY|");
    assert_event_refused(http::post(at, ENQUEUE, &from("192.0.2.2"), ""), 400, "err|BAD_REQUEST|");
}

#[test]
#[ignore = "slow"]
fn pings_report_a_job_and_its_failures() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-pïng");
    let key = team.routing_key().replacen('ï', "%C3%AF", 1);
    let ping = |method, rest: &str, body: &[u8]| {
        let (status, _, text) = request(web(&cluster, 1), method, &format!("/ping/{key}/{rest}"), "", body);
        assert_eq!((status, text.as_str()), (200, if method == "HEAD" { "" } else { "OK" }), "{rest}");
    };
    ping("GET", "backup/start", b"");
    assert_eq!(team.heartbeats(), [""; 0]);
    ping("HEAD", "backup", b"");
    assert_eq!(team.heartbeats(), ["backup 25h up"]);
    ping("POST", "backup/0?timeout=2h", b"\xff ignored");
    assert_eq!(team.heartbeats(), ["backup 2h up"]);

    for (suffix, output, text) in [
        ("fail", &b""[..], ""),
        ("1", b"\x1b[31mFAILED\x1b[0m a|b\r\nK\xf6ln\n", ": exit status 1\u{2028}FAILED a|b\u{2028}K\u{fffd}ln"),
        ("137/", b"", ": exit status 137"),
        ("-1", b"", ": exit status -1"),
        ("3010", b"", ": exit status 3010"),
        ("?status=down&msg=OK", b"", ""),
        ("?timeout=2h/fail?create=1", b"0", ": 0"),
    ] {
        ping("POST", &format!("backup/{suffix}"), output);
        assert_eq!(team.owner.hears().text, format!("heartbeat backup failed{text}"));
        ping("POST", "backup/log", b"still trying");
        assert_eq!((team.heartbeats(), team.incidents().len()), (vec!["backup 2h down".to_owned()], 1));
        ping("GET", "backup/0", b"");
        assert_eq!((team.heartbeats(), team.incidents().len()), (vec!["backup 2h up".to_owned()], 0));
    }
    ping("POST", "backup/2", format!("begin\n{}no space left\n", "copying a file\n".repeat(200_000)).as_bytes());
    let text = team.owner.hears().text;
    assert!(
        text.starts_with("heartbeat backup failed: exit status 2\u{2028}begin") && text.ends_with("no space left"),
        "{text}"
    );
    ping("GET", "first/1?timeout=10m", b"");
    assert_eq!(team.owner.hears().text, "heartbeat first failed: exit status 1");
    ping("POST", "weekly?timeout=8d/fail", b"");
    assert_eq!(team.owner.hears().text, "heartbeat weekly failed");
    assert_eq!(team.heartbeats(), ["backup 2h down", "first 10m down", "weekly 8d down"]);
    team.assert_no_new_message(&cluster);
    assert!(!cluster.log_tails().contains(&team.ticket));
}

#[test]
fn previews_and_prefetches_of_a_ping_change_nothing() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-preview");
    let key = team.routing_key();
    let ping = |rest: &str, header: &str| {
        request(web(&cluster, 1), "GET", &format!("/ping/{key}/{rest}"), &format!("{header}\r\n"), b"").0
    };
    assert_eq!(ping("backup/fail", "User-Agent: Wget/1.21.3"), 200);
    for header in ["User-Agent: Slackbot-LinkExpanding 1.0", "Sec-Purpose: prefetch"] {
        assert_eq!([ping("backup", header), ping("other/fail", header)], [403, 403]);
    }
    assert_eq!(team.heartbeats(), ["backup 25h down"]);
    assert_eq!(ping("backup/", "User-Agent: curl/8.5.0"), 200);
    assert_eq!(team.heartbeats(), ["backup 25h up"]);
}

#[test]
#[ignore = "slow"]
fn the_calendar_has_an_event_for_each_period() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-ics");
    let url = format!("/rooms/http-ics/oncall.ics?as=http-ics&ticket={}", team.ticket);
    let values = |name: &str| {
        let (status, head, calendar) = request(web(&cluster, 1), "GET", &url, "", b"");
        assert!(status == 200 && head.contains("content-type: text/calendar"), "{head}\n{calendar}");
        assert_eq!(calendar.matches('\n').count(), calendar.matches("\r\n").count());
        calendar.lines().filter_map(|line| line.strip_prefix(name)).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(values("SUMMARY:"), ["Nobody on call in #http-ics"]);

    Person::new(&cluster, 3, "http;ics").expect("join|#http-ics", "ok|join|#http-ics|3");
    team.owner.expect("set|#http-ics|rotation|http-ics-owner,http;ics|30d|2020-01-06T08:00[UTC]", "ok|set|#http-ics");
    let summaries = values("SUMMARY:");
    assert_eq!(summaries.len(), 4);
    assert!(summaries[0] != summaries[1] && summaries[..2] == summaries[2..], "{summaries:?}");
    assert!(summaries.contains(&"http\\;ics on call in #http-ics".to_owned()), "{summaries:?}");

    team.owner.expect("set|#http-ics|rotation|http-ics-owner,http;ics|1h|2020-01-06T08:00[UTC]", "ok|set|#http-ics");
    let ends = values("DTEND:");
    assert!(ends.len() == 200 && ends.is_sorted() && ends.iter().all(|end| end.ends_with("0000Z")), "{ends:?}");
    assert_eq!(values("UID:").into_iter().collect::<std::collections::BTreeSet<_>>().len(), 200);
    assert_eq!(request(web(&cluster, 2), "HEAD", "/rooms/http-ics/oncall.ics", &team.login(), b"").0, 200);
}

#[test]
#[ignore = "slow"]
fn bad_requests_are_refused_and_change_nothing() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "http-bad");
    let stranger = Team::new(&cluster, "http-stranger");
    let (at, login, key) = (web(&cluster, 1), team.login(), team.routing_key());
    let wrong_key = format!("http-bad:http-bad:ticket-{}", "0".repeat(32));
    let strangers_key = format!("http-bad:http-stranger:{}", stranger.ticket);
    let incidents = "/rooms/http-bad/incidents";
    let calendar = "/rooms/http-bad/oncall.ics";
    let id = triggered(&post(at, incidents, &login, "open"), "new");
    assert_eq!(post(at, &format!("/ping/{key}/backup"), "", "").0, 200);
    assert_eq!(team.owner.hears().text, "open");

    for (method, path, headers, body, status, code) in [
        ("POST", incidents, "", "x", 401, "err|NOT_LOGGED_IN|"),
        ("POST", incidents, &stranger.login(), "x", 403, "err|NOT_A_MEMBER|"),
        ("POST", incidents, &login, "", 400, "err|BAD_TEXT|"),
        ("POST", &format!("{incidents}?alertmanager"), &login, "x", 400, "err|BAD_REQUEST|"),
        ("POST", &format!("{incidents}?file=a.txt"), &login, "x", 400, "err|BAD_REQUEST|"),
        ("POST", "/rooms/a%7Cb/incidents", &login, "x", 400, "err|BAD_NAME|"),
        ("GET", incidents, &login, "", 405, "this takes POST"),
        ("GET", calendar, "", "", 401, "err|NOT_LOGGED_IN|"),
        ("GET", calendar, &stranger.login(), "", 403, "err|NOT_A_MEMBER|"),
        ("GET", "/ping/http-bad/backup", "", "", 400, "err|BAD_REQUEST|"),
        ("GET", &format!("/ping/{wrong_key}/backup/fail"), "", "", 401, "err|WRONG_PASSWORD|"),
        ("GET", &format!("/ping/{strangers_key}/backup/fail"), "", "", 403, "err|NOT_A_MEMBER|"),
        ("GET", &format!("/ping/{strangers_key}/backup/start"), "", "", 403, "err|NOT_A_MEMBER|"),
    ] {
        let (got, _, line) = request(at, method, path, headers, body.as_bytes());
        assert!(got == status && line.starts_with(code), "{method} {path}: {got} {line}");
    }
    for rest in ["", "backup/01", "backup%7C0", "backup?timeout=0", "backup?timeout=fail", "backup?timeout=1s"] {
        let (status, line) = post(at, &format!("/ping/{key}/{rest}"), "", "");
        assert!(status == 400 && line.starts_with("err|BAD_REQUEST|"), "{rest}: {status} {line}");
    }

    let event =
        |key: &str, action: &str| json!({ "routing_key": key, "event_action": action, "payload": { "summary": "x" } });
    for (body, status, code) in [
        (json!("no event"), 400, "err|BAD_REQUEST|"),
        (json!({ "event_action": "trigger", "payload": { "summary": "x" } }), 400, "err|BAD_REQUEST|"),
        (json!({ "routing_key": key, "event_action": "trigger", "payload": null }), 400, "err|BAD_REQUEST|"),
        (event(&key, "escalate"), 400, "err|BAD_REQUEST|"),
        (event(&key, "acknowledge"), 400, "err|BAD_REQUEST|"),
        (event(&key, "resolve"), 400, "err|BAD_REQUEST|"),
        (event("0123456789abcdef", "trigger"), 400, "err|BAD_REQUEST|"),
        (event(&wrong_key, "trigger"), 401, "err|WRONG_PASSWORD|"),
        (event(&strangers_key, "trigger"), 403, "err|NOT_A_MEMBER|"),
    ] {
        assert_event_refused(request(at, "POST", ENQUEUE, "", body.to_string().as_bytes()), status, code);
    }
    let valid = event(&key, "trigger").to_string();
    assert_event_refused(request(at, "POST", ENQUEUE, "", &valid.as_bytes()[1..]), 400, "err|BAD_REQUEST|");
    assert_event_refused(request(at, "POST", ENQUEUE, "Origin: null\r\n", valid.as_bytes()), 403, "err|FORBIDDEN|");
    assert_event_refused(get(at, ENQUEUE, ""), 405, "err|BAD_REQUEST|");
    let too_long = http::begin(at, &format!("POST {ENQUEUE}"), "Expect: 100-continue\r\n", (512 << 10) + 1);
    assert_event_refused(http::finish(too_long.expect("the port is open"), b""), 413, "err|TOO_LONG|");

    assert_eq!(team.incidents(), [format!("{id} triggered")]);
    assert_eq!(team.heartbeats(), ["backup 25h up"]);
    team.assert_no_new_message(&cluster);
}
