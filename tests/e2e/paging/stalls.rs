//! Alerts and pings that wait in the sockets of a frozen replica.
//!
//! Holds: A monitor's request that has waited through a stall does not undo what its sender has said since.

use std::io::Write as _;
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::time::Duration;

use drill::pass;
use serde_json::json;

use crate::messaging::web::{http, web};
use crate::paging::http::{Team, post};
use crate::support::harness::{alone_if_timed, with_web_ports};

/// The time between two requests about one alert. It is also long enough to count as a stall.
pub const PAUSE: Duration = Duration::from_millis(700);

#[derive(Clone, Copy, Debug)]
enum Step {
    Fire(Receiver),
    Resolve(Receiver),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Receiver {
    Running,
    Frozen,
    Both,
}

/// Returns the path and the body of one request for each route.
fn requests(team: &Team, room: &str, is_firing: bool) -> [(String, String); 3] {
    let (status, action, suffix) = if is_firing { ("firing", "trigger", "/fail") } else { ("resolved", "resolve", "") };
    let key = team.routing_key();
    let notification = json!({ "receiver": "ops", "groupKey": "g", "alerts": [{ "status": status }] });
    let event = json!({ "routing_key": key, "event_action": action, "dedup_key": "e", "payload": { "summary": "x" } });
    [
        (format!("/rooms/{room}/incidents"), notification.to_string()),
        ("/v2/enqueue".to_owned(), event.to_string()),
        (format!("/ping/{key}/backup{suffix}"), String::new()),
    ]
}

/// Sends a request, and closes only the sending half. To the replica, the sender has given up, but the test can still read the response.
pub fn abandon(at: SocketAddr, path: &str, login: &str, body: &str) -> TcpStream {
    let mut stream = http::begin(at, &format!("POST {path}"), login, body.len()).expect("the kernel accepts it");
    stream.write_all(body.as_bytes()).and_then(|()| stream.shutdown(Shutdown::Write)).expect("it is open");
    stream
}

#[test]
#[ignore = "slow"]
fn a_frozen_replica_undoes_nothing_and_loses_no_alert() {
    use Receiver::{Both, Frozen, Running};
    use Step::{Fire, Resolve};
    let cases: [(&[Step], bool); 6] = [
        (&[Fire(Both), Resolve(Running)], false),
        (&[Fire(Running), Resolve(Both), Fire(Running)], true),
        (&[Fire(Frozen)], true),
        (&[Fire(Frozen), Resolve(Frozen)], false),
        (&[Resolve(Frozen), Fire(Frozen)], true),
        (&[Fire(Running), Resolve(Running), Fire(Frozen)], true),
    ];
    let _turn = alone_if_timed();
    let mut cluster = with_web_ports("");
    let rooms = Vec::from_iter((0..cases.len()).map(|case| format!("case{case}")));
    let mut teams = Vec::from_iter(rooms.iter().map(|room| Team::new(&cluster, room)));
    cluster.pause(3).expect("it runs");
    let mut waiting = Vec::new();
    for turn in 0..3 {
        for ((team, room), (steps, _)) in teams.iter().zip(&rooms).zip(cases) {
            let Some(step @ (Fire(to) | Resolve(to))) = steps.get(turn) else { continue };
            for (path, body) in requests(team, room, matches!(step, Fire(_))) {
                if *to != Running {
                    waiting.push(abandon(web(&cluster, 3), &path, &team.login(), &body));
                }
                if *to != Frozen {
                    assert!(post(web(&cluster, 1), &path, &team.login(), &body).0 < 300);
                }
            }
        }
        pass(PAUSE);
    }
    cluster.resume(3).expect("it is paused");
    for stream in waiting {
        let (status, _, body) = http::finish(stream, b"");
        assert!(status < 300, "{body}");
    }
    for (team, (steps, is_open)) in teams.iter_mut().zip(cases) {
        assert_eq!(team.incidents().len(), if is_open { 3 } else { 0 }, "{steps:?}");
    }
    for (path, body) in requests(&teams[2], &rooms[2], false) {
        post(web(&cluster, 3), &path, &teams[2].login(), body);
    }
    assert_eq!(teams[2].incidents(), [""; 0], "a new resolve counts at once");
}
