//! The manual's recipes for paging, as they are written, through one table of cases. Only their addresses and times are changed.

mod alertmanager;
mod senders;

use std::thread;

use drill::{Cluster, wait_until};

use self::senders::{SENDERS, Sender};
use crate::messaging::web::web;
use crate::paging::http::Team;
use crate::support::harness::{PATIENCE, together, with_web_ports};

/// The first replica in every recipe.
const FROZEN: u16 = 1;

/// The cases in their order, each with whether [`FROZEN`] is frozen, and whether the service is down.
const CASES: [(&str, bool, bool); 8] = [
    ("an outage", false, true),
    ("its recovery", false, false),
    ("a second outage", false, true),
    ("the second recovery", false, false),
    ("an outage with a frozen replica", true, true),
    ("its recovery with a frozen replica", true, false),
    ("a second outage with a frozen replica", true, true),
    ("the second recovery with a frozen replica", true, false),
];

/// A room whose owner is on call, and the keys of its monitor.
struct Room {
    name: &'static str,
    team: Team,
    /// Pairs of a text in the recipes and the one for this room.
    replacements: Vec<(String, String)>,
}

impl Room {
    fn create(cluster: &Cluster, name: &'static str) -> Self {
        let mut team = Team::new(cluster, name);
        for setting in [format!("rotation|{name}-owner"), "escalate|5s".to_owned()] {
            team.owner.client().request_with_retries(&format!("set|#{name}|{setting}")).expect("the owner may");
        }
        let mut replacements = vec![
            ("PAGE_KEY".to_owned(), team.create_page_key(&format!("{name}-pager"))),
            ("POST_KEY".to_owned(), team.create_key("post", &format!("{name}-poster"))),
            ("/rooms/ops".to_owned(), format!("/rooms/{name}")),
            ("https://".to_owned(), "http://".to_owned()),
            ("jsons://".to_owned(), "json://".to_owned()),
            (".chat.example".to_owned(), String::new()),
        ];
        replacements.extend(cluster.ids().into_iter().map(|id| (format!("host{id}"), web(cluster, id).to_string())));
        Self { name, team, replacements }
    }

    /// Returns a recipe with this room's addresses and keys.
    fn fill_in(&self, recipe: &str) -> String {
        self.replacements.iter().fold(recipe.to_owned(), |text, (old, new)| text.replace(old, new))
    }

    /// Waits until the room has `count` unresolved incidents, and returns their ids.
    #[track_caller]
    fn await_incidents(&mut self, count: usize, case: &str) -> Vec<String> {
        let mut found = Vec::new();
        let waited = wait_until(case, PATIENCE, || {
            found = self.team.list("incidents");
            (found.len() == count).then_some(())
        });
        assert!(waited.is_ok(), "{}: {case} leaves {found:?}", self.name);
        found.into_iter().map(|mut fields| fields.swap_remove(1)).collect()
    }

    /// Waits until the room has one unresolved incident, and that has paged.
    #[track_caller]
    fn await_page(&mut self, case: &str) {
        let request = format!("incidents|{}|timeline", self.await_incidents(1, case)[0]);
        let has_paged = || {
            let timeline = self.team.owner.client().request_with_retries(&request).expect("the replica serves");
            timeline.data.iter().any(|event| event.contains("|paged|")).then_some(())
        };
        assert!(wait_until(case, PATIENCE, has_paged).is_ok(), "{}: {case} does not page", self.name);
    }

    fn resolve_by_hand(&mut self) {
        for id in self.await_incidents(1, "resolving") {
            self.team.owner.client().request_with_retries(&format!("resolve|{id}")).expect("the owner may");
        }
    }
}

/// Starts a cluster that pages for these rooms.
fn start_cluster(rooms: &[&str]) -> Cluster {
    let rooms = Vec::from_iter(rooms.iter().map(|room| format!("#{room}")));
    with_web_ports(&format!("oncall: {{ command: /bin/true, rooms: {rooms:?}, min_seconds: 1 }}"))
}

#[test]
#[ignore = "needs Prometheus, Alertmanager, nginx, curl and Apprise"]
fn every_outage_pages_and_no_recovered_one_stays_open() {
    let _turn = together();
    let mut cluster = start_cluster(&SENDERS.map(|(name, _)| name));
    let mut monitored = SENDERS.map(|(name, start)| {
        let room = Room::create(&cluster, name);
        (start(&cluster, &room), room)
    });
    for is_frozen in [false, true] {
        if is_frozen {
            cluster.pause(FROZEN).expect("it runs");
        }
        thread::scope(|scope| {
            for (sender, room) in &mut monitored {
                let cases = CASES.into_iter().filter(move |case| case.1 == is_frozen);
                scope.spawn(|| cases.for_each(|(case, _, is_down)| run_case(sender, room, case, is_down)));
            }
        });
    }
    // The replica now gets all the requests that have waited for it.
    cluster.resume(FROZEN).expect("it is paused");
    cluster.await_whole().expect("it catches up");
    thread::scope(|scope| {
        for (sender, room) in &mut monitored {
            scope.spawn(|| {
                room.await_incidents(0, "the end of the freeze");
                run_case(sender, room, "an outage after the freeze", true);
                run_case(sender, room, "its recovery after the freeze", false);
            });
        }
    });
}

fn run_case(sender: &Sender, room: &mut Room, case: &str, is_down: bool) {
    let is_reported = sender(is_down);
    if is_down {
        room.await_page(case);
    } else if is_reported {
        room.await_incidents(0, case);
    } else {
        room.resolve_by_hand();
    }
}
