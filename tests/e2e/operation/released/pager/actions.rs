//! What people and monitors do while the pager's log is recorded. A release refuses what it does not know, which changes nothing.

use std::io::Write as _;
use std::time::Duration;

use chat::Millis;
use drill::{Reply, pass};
use serde_json::{Value, json};

use super::World;
use crate::messaging::web::{basic, http, web};
use crate::support::harness::PATIENCE;

/// The first owns the rooms, and is never suspended.
const PEOPLE: [&str; 5] = ["ann", "bob", "cyd", "dan", "eve"];
/// The last has no rotation, and is not in `oncall.rooms`.
const ROOMS: [&str; 3] = ["ops", "db", "lab"];
const SEVERITIES: [&str; 7] = ["", "info", "warning", "warning", "error", "critical", "urgent"];
/// The seconds by which a round moves the clock. They lie on both sides of the rules' limits, such as two minutes and an hour.
const CLOCK_STEPS: [i64; 20] = [0, 0, 0, 1, 2, 5, 10, 15, 20, 30, 45, 55, 65, 110, 130, 250, 320, 700, 3_400, 3_800];
/// How long a follower is frozen, which makes a request late.
const STALL: Duration = Duration::from_millis(650);

/// What the actors remember.
#[derive(Default)]
pub struct Team {
    /// The ticket of the account `bot`, which sends the alerts.
    ticket: String,
    /// The ntfy topics of the phones.
    pub topics: Vec<String>,
    /// The newest notifications of the monitors, for copies and echoes.
    sent: Vec<Post>,
    /// The newest incidents, some of which are resolved by now.
    incidents: Vec<String>,
}

#[derive(Clone)]
struct Post {
    path: String,
    body: String,
}

impl World {
    fn ask(&mut self, who: &str, request: &str) -> Option<Reply> {
        let running = self.cluster.running();
        let mut client = self.cluster.connect(running[self.rng.usize(..running.len())], PATIENCE).ok()?;
        client
            .request(&format!("create|{who}"))
            .and_then(|_| client.request_with_retries(&format!("login|{who}")))
            .ok()?;
        client.request_with_retries(request).ok()
    }

    fn run(&self, words: &[&str]) -> String {
        let output = self.cluster.command_at(1).args(words).arg("--config").arg(self.cluster.config()).output();
        String::from_utf8(output.expect("the program runs").stdout).expect("text")
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.rng.usize(..all.len())]
    }

    /// Creates what is missing of the rooms, their rotations, the monitors' account and the phones.
    pub fn prepare_team(&mut self) {
        for person in PEOPLE {
            for room in ROOMS {
                self.ask(person, &format!("join|#{room}"));
            }
        }
        for setting in [
            "#ops|rotation|ann,bob,cyd|8h|2026-01-05T09:00[Europe/Berlin]",
            "#db|rotation|dan,eve,bob",
            "#db|escalate|1m",
            "#db|ack_timeout|10m",
        ] {
            self.ask("ann", &format!("set|{setting}")).expect("every release has these settings");
        }
        if self.team.ticket.is_empty() {
            let printed = self
                .run(&["account", "create", "bot", "--ticket", "--join", "#ops", "--join", "#db", "--join", "#lab"]);
            self.team.ticket = printed.lines().find(|line| line.starts_with("ticket-")).expect("a ticket").to_owned();
        }
        if self.team.topics.is_empty() {
            for person in &PEOPLE[..3] {
                let topic =
                    self.ask(person, "contact|ntfy").and_then(|reply| Some(reply.last.rsplit('|').next()?.to_owned()));
                self.team.topics.extend(topic);
            }
        }
    }

    pub fn play_round(&mut self) {
        for _ in 0..self.rng.u8(1..7) {
            match self.rng.u16(..1_000) {
                0..480 => {
                    let post = self.notification();
                    self.post(&post);
                }
                480..560 => self.repeat_notification(),
                560..575 => self.stall(),
                575..760 => self.answer(),
                760..860 => self.tap(),
                860..900 => self.page_by_hand(),
                900..965 => self.change_room(),
                965..975 => self.change_people(),
                975..980 => self.set_channels_working(false),
                _ => self.set_channels_working(true),
            }
        }
        let seconds = if self.rng.u8(..100) == 0 { 30 * 3_600 } else { self.pick(&CLOCK_STEPS) };
        self.advance_clock(seconds);
    }

    fn notification(&mut self) -> Post {
        let room = self.pick(&["ops", "ops", "ops", "db", "db", "lab"]);
        let key = format!("{room}:bot:{}", self.team.ticket);
        let is_firing = self.rng.u8(..100) < 60;
        let severity = self.pick(&SEVERITIES);
        // A monitor's time can be old, or in the future.
        let time = self.now().saturating_add_signed(self.pick(&[0, 0, 0, 0, -5_000, -200_000, -4_000_000, 90_000]));
        let text = format!("load is {}", self.rng.u8(..2));
        let (path, body) = match self.rng.u8(..10) {
            0..4 => (format!("/rooms/{room}/incidents?alertmanager"), self.group(is_firing, time)),
            4..6 => {
                let action =
                    if is_firing { self.pick(&["trigger", "trigger", "trigger", "acknowledge"]) } else { "resolve" };
                let payload = json!({ "summary": text, "severity": severity, "source": "web1" });
                (
                    "/v2/enqueue".to_owned(),
                    json!({ "routing_key": key, "event_action": action, "dedup_key": "load", "payload": payload }),
                )
            }
            6..9 => {
                let state = if is_firing { self.pick(&["alerting", "alerting", "Warn", "Triggered"]) } else { "ok" };
                let mut body =
                    json!({ "alert_uid": "dated", "state": state, "title": text, "severity": severity, "time": time });
                if self.rng.bool() {
                    body = json!({ "alert_uid": "undated", "state": state, "title": text });
                }
                (format!("/hooks/json/{key}"), body)
            }
            _ => {
                let status = if self.rng.u8(..3) == 0 { "/fail" } else { "" };
                (format!("/ping/{key}/{}{status}?timeout=20m", self.pick(&["backup", "cleanup"])), json!(text))
            }
        };
        let post = Post { path, body: body.to_string() };
        self.team.sent.insert(0, post.clone());
        self.team.sent.truncate(8);
        post
    }

    /// Returns a notification of Alertmanager, whose alerts come and go.
    fn group(&mut self, is_firing: bool, time: u64) -> Value {
        let began = if self.rng.bool() { time - time % 1_800_000 } else { time };
        let mut alerts = Vec::new();
        for host in 0..self.pick(&[1, 1, 1, 2, 2, 3, 12]) {
            let fires = is_firing && (host == 0 || self.rng.u8(..4) > 0);
            let severity = self.pick(&["warning", "warning", "warning", "warning", "critical", ""]);
            alerts.push(json!({
                "status": if fires { "firing" } else { "resolved" },
                "labels": { "alertname": "Disk", "instance": format!("db{host}"), "severity": severity },
                "startsAt": Millis(began).to_string(),
                "endsAt": if fires { "0001-01-01T00:00:00Z".to_owned() } else { Millis(time).to_string() },
            }));
        }
        let truncated = if is_firing { self.pick(&[0, 0, 0, 0, 0, 0, 1, 2]) } else { 0 };
        let status = if is_firing { "firing" } else { "resolved" };
        json!({ "receiver": "ops", "groupKey": "disks", "status": status, "truncatedAlerts": truncated, "alerts": alerts })
    }

    /// Sends a notification to a replica, and returns the connection without reading the response.
    fn begin_post(&self, id: u16, Post { path, body }: &Post) -> std::net::TcpStream {
        let headers = basic(&format!("bot:{}", self.team.ticket)) + "Content-Type: application/json\r\n";
        let mut stream =
            http::begin(web(&self.cluster, id), &format!("POST {path}"), &headers, body.len()).expect("it listens");
        stream.write_all(body.as_bytes()).expect("the kernel takes it");
        stream
    }

    fn post(&mut self, post: &Post) {
        let id = self.pick(&self.cluster.running());
        http::finish(self.begin_post(id, post), b"");
    }

    fn repeat_notification(&mut self) {
        if let Some(post) = self.rng.choice(&self.team.sent).cloned() {
            self.post(&post);
        }
    }

    /// Lets notifications wait at a frozen follower, while newer ones reach the others. Some of their senders give up.
    fn stall(&mut self) {
        let frozen = if self.cluster.await_leader().expect("a leader") == 3 { 2 } else { 3 };
        self.cluster.pause(frozen).expect("it runs");
        let mut waiting = Vec::new();
        for _ in 0..8 {
            let post = self.notification();
            let stream = self.begin_post(frozen, &post);
            waiting.extend(self.rng.bool().then_some(stream));
        }
        pass(STALL);
        for _ in 0..8 {
            let post = self.notification();
            self.post(&post);
        }
        self.cluster.resume(frozen).expect("it is paused");
        for stream in waiting {
            http::finish(stream, b"");
        }
    }

    fn answer(&mut self) {
        let open = self.ask("ann", "incidents").map_or(Vec::new(), |reply| reply.data);
        let open = Vec::from_iter(open.iter().filter_map(|line| line.split('|').nth(1)).map(str::to_owned));
        let known = &mut self.team.incidents;
        known.retain(|id| !open.contains(id));
        known.splice(..0, open.iter().cloned());
        known.truncate(open.len() + 5);
        let [Some(id), Some(other)] = [(); 2].map(|()| self.rng.choice(&*known).cloned()) else { return };
        let (who, whom, room) = (self.pick(&PEOPLE), self.pick(&PEOPLE), self.pick(&ROOMS));
        let duration = self.pick(&["2m", "30m", "3h"]);
        let request = match self.rng.u8(..20) {
            0..4 => format!("acknowledge|{id}"),
            4..6 => format!("acknowledge|{id}|{duration}"),
            6..10 => format!("acknowledge|{id}|{duration}|flaps"),
            10 => format!("acknowledge|{id}|0|flaps"),
            11 => format!("acknowledge|{id},{other}"),
            12 => format!("acknowledge|#{room}"),
            13 | 14 => format!("escalate|{id}"),
            15 => format!("escalate|{id}|{whom}"),
            16 => format!("resolve|{id},{other}"),
            17 | 18 => format!("resolve|{id}"),
            _ => return drop(self.run(&["message", "erase", &id])),
        };
        self.ask(who, &request);
    }

    fn page_by_hand(&mut self) {
        let (who, whom, room) = (self.pick(&PEOPLE[..2]), self.pick(&PEOPLE), self.pick(&ROOMS));
        let request = match self.rng.u8(..6) {
            0 => format!("trigger|#{room}|||please look"),
            1 | 2 => format!("trigger|#{room}|{whom}||please call"),
            3 => format!("trigger|#{room}||link|the link is down"),
            4 => format!("resolve|#{room}|link"),
            _ => "contact|test|ntfy".to_owned(),
        };
        self.ask(who, &request);
    }

    fn change_room(&mut self) {
        let (who, whom, room) = (self.pick(&PEOPLE), self.pick(&PEOPLE), self.pick(&ROOMS));
        let soon = Millis(self.now() + 600_000);
        let (who, request) = match self.rng.u8(..15) {
            0 => (who, format!("override|#{room}|{whom}||2h")),
            1 => (who, format!("override|#{room}|{whom}")),
            2 => (who, format!("swap|#{room}|{who}||1h|{whom}|{soon}|2h")),
            3 => (who, "absence||3h".to_owned()),
            4 | 5 => (who, format!("maintenance|#{room}|{}", self.pick(&["10m", "1h", "0"]))),
            6 => (who, format!("maintenance|#{room}|{soon}|20m")),
            7 | 8 => ("ann", format!("set|#db|hours|{}", self.pick(&["08:00-20:00[Europe/Berlin]", ""]))),
            9 => ("ann", format!("set|#{room}|escalate|{}", self.pick(&["1m", "5m", "10m"]))),
            10 => ("ann", format!("set|#{room}|ack_timeout|{}", self.pick(&["0", "10m", "1h"]))),
            11 => ("ann", format!("set|#db|rotation|{}", self.pick(&["dan,eve,bob", "cyd,ann", "eve", ""]))),
            12 => (who, format!("heartbeat|#{room}|backup|0")),
            _ => (who, format!("join|#{room}")),
        };
        self.ask(who, &request);
    }

    fn change_people(&mut self) {
        let (who, room) = (self.pick(&PEOPLE[1..]), self.pick(&ROOMS));
        match self.rng.u8(..6) {
            0 | 1 => drop(self.ask(who, &format!("leave|#{room}"))),
            2 => drop(self.run(&["account", "suspend", who])),
            3 => drop(self.ask("eve", "delete")),
            _ => {
                for person in PEOPLE {
                    self.run(&["account", "resume", person]);
                }
                self.prepare_team();
            }
        }
    }
}
