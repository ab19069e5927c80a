//! Delivers the copies of each sender's notifications to the rules of the state, in every order, while one of three hosts is frozen.
//!
//! Holds: The copies of a hosted monitor's alert make one incident, and its newest state wins.

use chat::pager::{Arrival, PagingStorage as _, TriggerResult};
use chat::{AccountId, Command, Millis, NEWEST_FORMAT, Outcome, Principal, Quota, Request, requests};
use plainsong_testkit::MapStorage;
use proptest::prelude::*;

use super::*;
use crate::http::hooks::notification::IncidentChange;

const HOSTS: [u64; 3] = [1, 2, FROZEN];
const FROZEN: u64 = 3;
const ROOM: AccountId = AccountId(2);

/// A notification's position among those that were sent, and the host that gets this copy of it.
type Delivery = (usize, u64);

/// What a sender says about an alert that fires, recovers, fires again, and so on.
struct Story {
    name: String,
    changes: Vec<IncidentChange>,
    has_times: bool,
}

impl Story {
    fn new(sample: &Sample, length: usize) -> Self {
        let next_day =
            |body: &String| body.replace("-15T", "-16T").replace("1800000", "1800086").replace("outage1", "outage2");
        let bodies = sample.bodies.iter().cloned().chain(sample.bodies.iter().map(next_day));
        let notifications = Vec::from_iter(bodies.take(length).map(|body| read(sample.sender(), &body)));
        let change = |one: &Notification| one.change(KeyPurpose::Page, &room(), 1_000).expect("it pages");
        Self {
            name: sample.name.clone(),
            changes: notifications.iter().map(change).collect(),
            has_times: notifications.iter().all(|one| one.time.is_some()),
        }
    }

    fn deliveries(&self) -> Vec<Delivery> {
        (0..self.changes.len()).flat_map(|at| HOSTS.map(|host| (at, host))).collect()
    }
}

#[derive(Clone)]
struct Run<'a> {
    story: &'a Story,
    state: MapStorage,
    index: u64,
    /// When each notification reached the kernel of the frozen host.
    sent: Vec<Millis>,
    delivered: Vec<Delivery>,
    opened: usize,
}

impl<'a> Run<'a> {
    fn new(story: &'a Story) -> Self {
        let mut state = MapStorage::new();
        state.set_format(NEWEST_FORMAT);
        let mut run = Self { story, state, index: 0, sent: Vec::new(), delivered: Vec::new(), opened: 0 };
        for line in ["|1|monitor", "monitor#1|14|#ops"] {
            run.apply(&Command::parse(line).expect("a command"));
        }
        run
    }

    /// Each index stands for a second. No sample lies in the future.
    fn now(&self) -> Millis {
        Millis(1_800_200_000_000 + 1_000 * self.index)
    }

    fn apply(&mut self, command: &Command) -> Outcome {
        self.index += 1;
        let now = self.now();
        let Ok(outcome) = chat::apply(&mut self.state, self.index, now, false, &Quota::NONE, command, &mut Vec::new());
        outcome
    }

    /// Without times, nothing can show the order of two notifications unless some copy of the first has arrived first.
    fn may_deliver(&self, (at, _): Delivery) -> bool {
        self.story.has_times || at <= self.sent.len()
    }

    fn deliver(&mut self, delivery @ (at, host): Delivery) {
        while self.sent.len() <= at {
            self.index += 1;
            self.sent.push(self.now());
        }
        let is_late = host == FROZEN;
        let time = if is_late { self.sent[at] } else { self.now() };
        let arrival =
            Arrival { receiver: host, position: time.0, earliest: time, latest: time, is_late, is_abandoned: is_late };
        let line = self.story.changes[at].line(&Key::new("k").expect("a key"), false, Some(arrival));
        let Some(Ok(Request::Change(change))) = requests::parse_from_monitor(&line, true).map(|parsed| parsed.request)
        else {
            panic!("{line}")
        };
        let principal = Principal { name: Name::from_stored("monitor"), id: AccountId(1) };
        let outcome = self.apply(&Command::Change { principal, key: None, change });
        assert!(!matches!(outcome, Outcome::Refused(_)), "{line}");
        self.opened += usize::from(
            matches!(outcome, Outcome::Triggered { id, result: TriggerResult::New, .. } if id.0 == self.index),
        );
        self.delivered.push(delivery);
    }

    /// Returns whether, without times, each running host has got the second trigger before the resolve. To them, that is one outage with a
    /// reminder, which has ended.
    fn hides_second_outage(&self) -> bool {
        let position = |delivery| self.delivered.iter().position(|other| *other == delivery);
        let is_reversed = |host| position((2, host)).is_some_and(|trigger| Some(trigger) < position((1, host)));
        !self.story.has_times && HOSTS.into_iter().filter(|host| *host != FROZEN).all(is_reversed)
    }

    fn check(&self) {
        let Story { name, changes, has_times } = self.story;
        let Ok(unresolved) = self.state.incidents_count(ROOM);
        let is_firing = changes.len() % 2 == 1;
        if is_firing || *has_times {
            assert_eq!(unresolved, u64::from(is_firing), "{name}: {:?}", self.delivered);
        }
        if *has_times {
            assert!((1..=changes.len().div_ceil(2)).contains(&self.opened), "{name}: {:?}", self.delivered);
        }
    }

    /// Tries every order of the `waiting` copies in which the frozen host comes last. Returns their number.
    fn explore(&self, waiting: &[Delivery]) -> usize {
        if waiting.is_empty() {
            self.check();
            return 1;
        }
        let has_thawed = waiting.iter().all(|(_, host)| *host == FROZEN);
        let possible = waiting.iter().filter(|next| (has_thawed || next.1 != FROZEN) && self.may_deliver(**next));
        let branch = |next: &Delivery| {
            let mut run = self.clone();
            run.deliver(*next);
            run.explore(&Vec::from_iter(waiting.iter().copied().filter(|other| other != next)))
        };
        possible.map(branch).sum()
    }
}

fn explore_all(length: usize) {
    for sample in Sample::all() {
        let story = Story::new(&sample, length);
        let is_untimed =
            sample.sender() == "slack" || ["sentry-", "json-"].iter().any(|kind| sample.name.starts_with(kind));
        assert_eq!(story.has_times, !is_untimed, "{}", sample.name);
        assert!(Run::new(&story).explore(&story.deliveries()) > length);
    }
}

#[test]
fn each_outage_has_one_incident_that_names_its_subject_and_no_recovery_pages() {
    for sample in Sample::all() {
        let story = Story::new(&sample, 2);
        let mut run = Run::new(&story);
        for delivery @ (at, _) in story.deliveries() {
            run.deliver(delivery);
            assert_eq!((run.opened, run.state.incidents_count(ROOM)), (1, Ok(u64::from(at == 0))), "{}", sample.name);
        }
        let [Notification { alert, .. }, _] = sample.read();
        let page = format!("{} {:?}", alert.title, alert.labels.first());
        assert!(page.contains("4711") && !(page + &alert.description).contains('{'), "{}: {alert:?}", sample.name);
    }
}

#[test]
fn an_outage_ends_in_every_order_of_its_copies() {
    explore_all(1);
    explore_all(2);
}

#[test]
#[ignore = "slow"]
fn a_second_outage_stays_open_in_every_order_of_the_copies() {
    explore_all(3);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_frozen_host_may_thaw_at_any_time(length in 2..=4_usize, ranks in prop::array::uniform12(any::<u8>())) {
        for sample in Sample::all() {
            let story = Story::new(&sample, length);
            let mut waiting = story.deliveries();
            waiting.sort_by_key(|(at, host)| ranks[3 * at + *host as usize - 1]);
            let mut run = Run::new(&story);
            while let Some(next) = waiting.iter().position(|next| run.may_deliver(*next)) {
                run.deliver(waiting.remove(next));
            }
            prop_assert!(waiting.is_empty());
            if run.hides_second_outage() {
                prop_assert!(run.opened > 0, "the first outage has an incident");
            } else {
                run.check();
            }
        }
    }
}
