//! The webhooks of hosted monitors, at `/hooks/<sender>/<key>`.
//!
//! Holds: The copies of a hosted monitor's alert make one incident, and its newest state wins.

mod lists;
mod programs;

use std::fs;
use std::io::Write as _;

use drill::{Cluster, pass, wait_until};

use crate::messaging::web::{http, web};
use crate::paging::http::{Team, post, triggered};
use crate::paging::stalls::{PAUSE, abandon};
use crate::support::harness::{PATIENCE, alone_if_timed, shared, with_web_ports};

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/server/src/http/hooks/samples");

/// Returns the firing and the recovered body of a sample.
fn sample(name: &str) -> [String; 2] {
    let text = fs::read_to_string(format!("{SAMPLES}/{name}.txt")).expect("it exists");
    Vec::from_iter(text.lines().map(str::to_owned)).try_into().expect("it has two lines")
}

/// Returns the sender and the bodies of each sample. Each has an alert of its own.
fn samples() -> Vec<(String, [String; 2])> {
    let files = fs::read_dir(SAMPLES).expect("it exists").map(|entry| entry.expect("a file").file_name());
    let read = |(at, file): (usize, std::ffi::OsString)| {
        let name = file.to_string_lossy().replace(".txt", "");
        let bodies = sample(&name).map(|body| body.replace("4711", &format!("47{at}")));
        (name.split('-').next().expect("a name").to_owned(), bodies)
    };
    files.enumerate().map(read).collect()
}

/// Posts a body to these hosts, each of which has a subscription of its own.
fn post_to(cluster: &Cluster, hosts: &[u16], path: &str, body: &str) {
    for host in hosts {
        let (status, line) = post(web(cluster, *host), path, "", body.replace("HOST", &host.to_string()));
        assert_eq!(status, 200, "{line}");
    }
}

/// Returns the texts that `program` has stored in the room.
fn texts_of(team: &mut Team, program: &str) -> Vec<String> {
    let lines = team.list("history").into_iter().filter(|fields| fields[0] == "past" && fields[2] == program);
    lines.map(|fields| fields[5..].join("|").replace('\u{2028}', "\n")).collect()
}

#[test]
#[ignore = "slow"]
fn the_copies_of_each_senders_alert_make_one_incident_or_one_message() {
    let cluster = shared();
    for (at, (sender, [firing, recovered])) in samples().iter().enumerate() {
        let mut team = Team::new(&cluster, &format!("hook-pair{at}"));
        let page = format!("/hooks/{sender}/{}", team.create_page_key("hook-pager"));
        let message = format!("/hooks/{sender}/{}", team.create_key("post", "hook-poster"));
        for (body, unresolved) in [(firing, 1), (recovered, 0)] {
            post_to(&cluster, &[1, 2, 3], &page, body);
            post_to(&cluster, &[1, 2, 3], &message, body);
            assert_eq!(team.incidents().len(), unresolved, "{body}");
        }
        assert_eq!(texts_of(&mut team, "hook-pager").len(), if sender == "slack" { 2 } else { 1 }, "{firing}");
        assert_eq!(texts_of(&mut team, "hook-poster").len(), 2, "{firing}");
    }
}

#[test]
fn an_undated_event_that_is_repeated_pages_again_and_is_posted_again() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-repeats");
    let message = format!("/hooks/json/{}", team.create_key("post", "repeat-poster"));
    for state in ["alerting", "ok", "alerting"] {
        post_to(&cluster, &[1, 2, 3], &message, &format!(r#"{{"alert_uid":"db1","state":"{state}"}}"#));
    }
    assert_eq!(texts_of(&mut team, "repeat-poster"), ["FIRING db1", "RESOLVED db1", "FIRING db1"]);

    let key = team.create_page_key("repeat-pager");
    let apprise = r#"{"version":"1.0","title":"Backup failed","type":"failure"}"#;
    let numbered = r#"{"Type":"Notification","MessageId":"7","TopicArn":"arn:aws:sns:eu:1:ops","Message":"disk"}"#;
    for (sender, body, repeats) in [("sns", numbered, 0), ("json", apprise, 1)] {
        let path = format!("/hooks/{sender}/{key}");
        let id = triggered(&post(web(&cluster, 1), &path, "", body), "new");
        team.owner.expect(&format!("resolve|{id}"), "ok|resolve|1");
        post_to(&cluster, &[2, 3], &path, body);
        assert_eq!(team.incidents().len(), 0, "these are copies");
        post_to(&cluster, &[1, 2, 3], &path, body);
        assert_eq!(team.incidents().len(), repeats, "{body}");
    }
}

#[test]
fn a_critical_alert_ends_a_snooze_although_its_clock_was_set_back() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-set-back");
    let path = format!("/hooks/json/{}", team.create_page_key("set-back-pager"));
    let alert = |severity, time| {
        format!(r#"{{"alert_uid":"db1","title":"{severity}","severity":"{severity}","time":"{time}"}}"#)
    };
    let id = triggered(&post(web(&cluster, 1), &path, "", alert("warning", "2025-01-04T03:10:00Z")), "new");
    team.owner.expect(&format!("acknowledge|{id}|8h"), "ok|acknowledge|1");
    assert_eq!(triggered(&post(web(&cluster, 2), &path, "", alert("critical", "2025-01-04T03:00:00Z")), "changed"), id);
    assert_eq!(team.list("incidents")[0][3], "triggered");
}

#[test]
#[ignore = "slow"]
fn the_copies_at_a_frozen_host_change_nothing() {
    let _turn = alone_if_timed();
    let mut cluster = with_web_ports("");
    let samples = samples();
    // In the first room each alert ends, and in the second it fires again.
    let mut teams = ["ended", "again"].map(|room| Team::new(&cluster, room));
    let keys = teams.each_mut().map(|team| team.create_page_key("monitor"));
    cluster.pause(3).expect("it runs");
    let mut waiting = Vec::new();
    for turn in 0..3 {
        for (sender, [firing, recovered]) in &samples {
            let next_day = firing.replace("-15T", "-16T").replace("1800000", "1800086").replace("outage1", "outage2");
            let body = [firing, recovered, &next_day][turn];
            for key in &keys[turn / 2..] {
                let path = format!("/hooks/{sender}/{key}");
                waiting.push(abandon(web(&cluster, 3), &path, "", body));
                post_to(&cluster, &[1, 2], &path, body);
            }
        }
        pass(PAUSE);
    }
    let before = teams.each_mut().map(Team::incidents);
    assert_eq!(before.each_ref().map(Vec::len), [0, samples.len()]);
    cluster.resume(3).expect("it is paused");
    for stream in waiting {
        let (status, _, body) = http::finish(stream, b"");
        assert_eq!(status, 200, "{body}");
    }
    assert_eq!(teams.each_mut().map(Team::incidents), before);

    // Sentry waits for only a second.
    cluster.pause(3).expect("it runs");
    let [firing, _] = sample("sentry");
    let path = format!("POST /hooks/sentry/{}", keys[0]);
    let sending = http::begin(web(&cluster, 3), &path, "", firing.len());
    sending.and_then(|mut stream| stream.write_all(firing.as_bytes())).expect("the kernel takes it");
    cluster.resume(3).expect("it is paused");
    wait_until("a sender that has hung up pages", PATIENCE, || teams[0].incidents().pop()).expect("it does");
}

#[test]
#[ignore = "slow"]
fn a_body_that_cannot_be_read_or_received_pages_and_says_so() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-unreadable");
    let path = format!("/hooks/azure/{}", team.create_page_key("hook-azure"));
    post_to(&cluster, &[1, 2, 3], &path, "<p>down</p>");
    triggered(&post(web(&cluster, 1), &path, "", " ".repeat(2 << 20)), "new");
    let texts = texts_of(&mut team, "hook-azure");
    assert!(texts.iter().all(|text| text.starts_with("A request from Azure Monitor could not be read\n")), "{texts:?}");
    assert!(
        texts[0].contains("\n<p>down</p>\nEnable the common alert schema") && texts[1].contains("it is too long"),
        "{texts:?}"
    );
    assert_eq!(team.incidents().len(), 2);
}

#[test]
#[ignore = "slow"]
fn a_hook_mentions_nobody() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-mention");
    let text = "@all @hook-mention-owner";
    let keys = ["page", "post"].map(|purpose| team.create_key(purpose, "hook-shouter"));
    for key in &keys {
        post_to(&cluster, &[1], &format!("/hooks/json/{key}"), &format!(r#"{{"title":"{text}"}}"#));
        post_to(&cluster, &[1], &format!("/hooks/slack/{key}"), r#"{"text":"<!channel>"}"#);
    }
    assert_eq!(texts_of(&mut team, "hook-shouter"), [text, "@all", text, "@all"]);
    team.owner.expect("activity", "ok|activity|0||ready");
    post_to(&cluster, &[1], &format!("/rooms/hook-mention?key={}", keys[1]), text);
    team.owner.expect("activity", "ok|activity|1||ready");
}

#[test]
#[ignore = "slow"]
fn github_posts_one_line_for_the_copies_of_an_event() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-github");
    let path = format!("/hooks/github/{}", team.create_key("post", "hook-octocat"));
    let issue = r#""issue":{"number":7,"title":"@all help","html_url":"https://git.example/7"}"#;
    for (host, action, answer) in [(1, "opened", "ok|sent|"), (2, "opened", "ok|sent|"), (3, "labeled", "ok|ignored")] {
        let body =
            format!(r#"{{"action":"{action}",{issue},"repository":{{"full_name":"a/b"}},"sender":{{"login":"eve"}}}}"#);
        let (status, line) = post(web(&cluster, host), &path, "X-GitHub-Event: issues\r\n", body);
        assert!(status == 200 && line.starts_with(answer), "{line}");
    }
    assert_eq!(texts_of(&mut team, "hook-octocat"), ["a/b: eve opened issue #7: @all help https://git.example/7"]);
    team.owner.expect("activity", "ok|activity|0||ready");
}

#[test]
#[ignore = "slow"]
fn a_key_shows_its_first_reading_and_its_first_recovery() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "hook-readings");
    let path = format!("/hooks/pingdom/{}", team.create_page_key("hook-pingdom"));
    let mut readings = || {
        let reply = team.owner.reply_to("integration|#hook-readings|readings");
        let fields = reply.data.iter().find_map(|line| line.strip_prefix("reading|")?.split_once('|'));
        fields.map(|(_, readings)| readings.to_owned())
    };
    assert_eq!(readings(), None);
    let [firing, recovered] = sample("pingdom");
    let id = triggered(&post(web(&cluster, 1), &path, "", &firing), "new");
    // A busy replica may answer before it has recorded the reading.
    let mut await_readings = |start: &str| {
        wait_until(start, PATIENCE, || readings().filter(|found| found.starts_with(start))).expect("it is recorded")
    };
    await_readings(&format!("alert|{id}|-"));
    post_to(&cluster, &[2, 3], &path, &recovered);
    await_readings(&format!("alert|{id}|2"));
    assert_eq!(team.list("integration").len(), 1, "the released form has no new lines");
}
