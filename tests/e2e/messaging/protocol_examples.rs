//! Every example of `docs/reference/protocol.md` and its further pages, played against real replicas from the first line to the last.

use std::collections::BTreeMap;

use drill::{Cluster, LineClient, STATUS_WAIT, wait_until};

use crate::support::harness::{PATIENCE, alone, five};
use crate::support::transcript::{Names, Step, steps};

/// Each page with its name. The examples of one continue those of the page before it.
const PAGES: [(&str, &str); 4] = [
    ("protocol.md", include_str!("../../../docs/reference/protocol.md")),
    ("protocol-rooms.md", include_str!("../../../docs/reference/protocol-rooms.md")),
    ("protocol-paging.md", include_str!("../../../docs/reference/protocol-paging.md")),
    ("protocol-people.md", include_str!("../../../docs/reference/protocol-people.md")),
];

/// The page at work: its terminals, and what was done to its cluster.
struct Stage {
    cluster: Cluster,
    names: Names,
    terminals: BTreeMap<String, (u16, LineClient)>,
    /// Whose terminal is looked at.
    person: String,
    /// Whether the person typed `quit`, so that the connection must end after the answer.
    quits: bool,
    /// The replicas that were killed or paused, and are to continue.
    away: Vec<u16>,
    /// A refusal that came before the note about its outage.
    early_refusal: Option<String>,
}

impl Stage {
    fn play(&mut self, step: Step) {
        match step {
            Step::Terminal(person) => self.person = person,
            Step::Connect(replica) => self.connect(replica),
            Step::Typed(line) => {
                self.quits = line == "quit";
                let line = self.names.typed(&line);
                self.terminal().send(&line).expect("the connection is there");
            }
            Step::Heard(line) => self.hears(&line),
            Step::Event(event) => self.happens(&event),
        }
    }

    fn terminal(&mut self) -> &mut LineClient {
        let found = self.terminals.get_mut(&self.person);
        &mut found.unwrap_or_else(|| panic!("{} has no connection", self.person)).1
    }

    /// The greeting is the first line to be heard. The replica does not lead, so that the leader can be killed later.
    fn connect(&mut self, replica: u16) {
        if self.cluster.await_leader().expect("a leader") == replica {
            self.cluster.terminate(replica).expect("it hands over and ends");
            self.cluster.restart(replica).expect("it starts again");
            self.cluster.await_whole().expect("it is back");
        }
        let client = self.cluster.connect(replica, PATIENCE).expect("it greets");
        let before = self.terminals.insert(self.person.clone(), (replica, client));
        assert!(before.is_none(), "{} is connected already", self.person);
    }

    fn hears(&mut self, page: &str) {
        let line = if page.starts_with("hello|") { self.terminal().hello().to_owned() } else { self.line(page) };
        self.names.heard(page, &line).unwrap_or_else(|why| panic!("instead of {page:?} came {line:?}: {why}"));
        if std::mem::take(&mut self.quits) {
            self.ends();
        }
    }

    /// The next line. What took effect after `retry|UNKNOWN` is pushed to the account's connections, and whether it did is chance.
    fn line(&mut self, page: &str) -> String {
        if let Some(refusal) = self.early_refusal.take() {
            return refusal;
        }
        loop {
            let line = self.terminal().line().unwrap_or_else(|error| panic!("instead of {page:?}: {error}"));
            // The note and the request have separate timers, so on a busy machine either can be first.
            if page.starts_with("note|NO_QUORUM|") && line.contains("retry|") && self.early_refusal.is_none() {
                self.early_refusal = Some(line);
                continue;
            }
            // Replicas fail one after another, so for a moment the last report of one of them may still name the leader.
            if page.starts_with("note|NO_QUORUM|") && line.starts_with("note|NO_LEADER|") {
                continue;
            }
            let from = line.strip_prefix("msg|").and_then(|rest| rest.split('|').nth(1));
            if from != Some(self.person.as_str()) || page.starts_with("msg|") {
                return line;
            }
        }
    }

    /// The connection closes without more lines, and soon all replicas show the account as offline, as the page says elsewhere.
    fn ends(&mut self) {
        let (_, mut client) = self.terminals.remove(&self.person).expect("it was just heard");
        assert_eq!(client.drain().expect("it closes"), [""; 0], "{} hears more than the page says", self.person);
        let who = format!("10|^{}$", self.person);
        wait_until("the person counts as offline", PATIENCE, || {
            let knows = |id| self.cluster.connect(id, PATIENCE).ok()?.request(&who).ok();
            let all: Option<Vec<_>> = self.cluster.running().into_iter().map(knows).collect();
            all?.iter().all(|reply| reply.last == "ok|who|0").then_some(())
        })
        .expect("presence goes with the connection");
    }

    fn happens(&mut self, event: &str) {
        match event {
            "the leader is killed" => {
                let leader = self.cluster.await_leader().expect("a leader");
                self.kill(&[leader]);
            }
            "three of the five replicas are killed" => {
                let three = self.three();
                self.kill(&three);
                // A leader that is left without a majority learns of it a moment later.
                wait_until("nobody leads", STATUS_WAIT, || {
                    let leads = |id| self.cluster.status(id).map_or(true, |status| status.leader.is_some());
                    (!self.cluster.running().into_iter().any(leads)).then_some(())
                })
                .expect("two of five do not lead");
            }
            "three of the five replicas hang" => {
                self.away = self.three();
                for id in self.away.clone() {
                    self.cluster.pause(id).expect("it runs");
                }
            }
            "they go on" => {
                for id in std::mem::take(&mut self.away) {
                    self.cluster.resume(id).expect("it is paused");
                }
                self.cluster.await_whole().expect("all are back");
            }
            "it is started again" | "they are started again" => {
                for id in std::mem::take(&mut self.away) {
                    self.cluster.restart(id).expect("it starts");
                }
                self.cluster.await_whole().expect("all are back");
            }
            _ => panic!("nobody knows how to bring about {event:?}"),
        }
    }

    fn kill(&mut self, ids: &[u16]) {
        self.cluster.kill_all(ids).expect("they run");
        self.away = ids.to_vec();
    }

    /// Three at which no terminal is.
    fn three(&self) -> Vec<u16> {
        let open: Vec<u16> = self.terminals.values().map(|(replica, _)| *replica).collect();
        let three: Vec<u16> = self.cluster.ids().into_iter().filter(|id| !open.contains(id)).take(3).collect();
        assert_eq!(three.len(), 3, "too many terminals are open");
        three
    }
}

#[test]
#[ignore = "slow"]
fn every_example_of_the_protocol_page_is_true() {
    // A busy disk delays elections, which changes the notes that an outage causes.
    let _turn = alone();
    let mut stage = Stage {
        cluster: five(),
        names: Names::default(),
        terminals: BTreeMap::new(),
        person: String::new(),
        quits: false,
        away: Vec::new(),
        early_refusal: None,
    };
    for (name, page) in PAGES {
        let steps = steps(page).unwrap_or_else(|why| panic!("{name}: {why}"));
        let heard = steps.iter().filter(|(_, step)| matches!(step, Step::Heard(_))).count();
        assert!(heard > 10, "{name} has lost its examples");
        for (number, step) in steps {
            println!("{name}:{number}: {step:?}");
            stage.play(step);
        }
        assert!(stage.away.is_empty() && stage.terminals.is_empty(), "{name} leaves something open");
    }
}
