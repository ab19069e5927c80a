//! The rules of incidents, overrides and job heartbeats, and of the entries with which the leader ends their timers.

mod alerts;
mod alone;
mod answers;
mod arrival_order;
mod calls;
mod cards;
mod copies;
mod decisions;
mod duty;
mod flaps;
mod forms;
mod full_rooms;
mod growth;
mod heartbeats;
mod histories;
mod hooks;
mod integrations;
mod interruptions;
mod look_back;
mod notices;
mod phones;
mod results;
mod schedules;
mod short_steps;
mod steps;
mod story;
mod targets;
mod test_requests;
mod three_rules;
mod urgency;
mod waiting;

use super::{Due, DueWork};
use crate::Read;
use crate::dispatch::reads;
use crate::dispatch::tests::{World, time_of, two};
use crate::limits::{INCIDENT_STEPS_MAX, INCIDENTS_MAX, OVERRIDES_MAX};

use proptest::prelude::*;

use crate::pager::*;
use crate::*;

const ROOM: AccountId = AccountId(3);

/// Returns a state in which ann#1 owns the room #ops, and bob#2 is a member.
fn team() -> World {
    let mut world = two();
    world.state.set_format(Feature::Paging.format());
    world.say("ann#1|14|#ops");
    world.say("bob#2|14|#ops");
    world
}

/// Returns a [`team`] with format 16, in which ann, bob and cy#5 take turns.
fn rotation() -> World {
    let mut world = team();
    world.state.set_format(Feature::PageResults.format());
    world.say("|1|cy");
    world.say("cy#5|14|#ops");
    world.request("ann", "set|#ops|rotation|ann,bob,cy");
    // This drops the notice of the rotation.
    let Ok(()) = world.state.set_paging_condition(ROOM, &super::PagingCondition::default());
    world
}

impl World {
    /// Lets time pass. Each index stands for a millisecond.
    fn wait(&mut self, seconds: u64) {
        self.index += seconds * 1_000;
    }

    /// Applies a request of bob that must open an incident, and returns its id.
    #[track_caller]
    fn open(&mut self, line: &str) -> u64 {
        assert_eq!(self.request("bob", line), format!("ok|triggered|{}|new", self.index));
        self.index
    }

    /// Logs the result of the incident's current step in the [`rotation`]. `report` is `account|result|listed|online`.
    fn log_result(&mut self, id: u64, report: &str) {
        self.say(&format!("|page-result|3|{report}|1,2,5|{id}:{}", self.incident(id).version));
    }

    /// Posts the pending notice, and returns its text. It is empty if there is none.
    fn notice(&mut self) -> String {
        self.say("|notice|3");
        match &self.effects[..] {
            [Effect::MessagePosted { message, .. }] if message.from.as_str() == "@pager" => message.text.to_string(),
            [] => String::new(),
            other => panic!("{other:?}"),
        }
    }

    fn read<R: Read>(&self, read: R) -> R::Answer {
        self.state.read(read).expect("the read is not refused")
    }

    /// Returns the room's timers that are due at the time of the entry `index`.
    fn due_at(&self, index: u64) -> DueWork {
        let Due::Work(work) = self.read(reads::FindDueWork { room: ROOM, now: time_of(index) }) else {
            panic!("there is no room")
        };
        *work
    }

    /// Returns the id of an account or a room.
    fn id_of(&self, name: &str) -> AccountId {
        self.state.account_id(&Name::from_stored(name)).ok().flatten().unwrap_or(AccountId(2))
    }

    /// Applies a request as an account would type it, and returns the outcome.
    fn request(&mut self, name: &str, line: &str) -> String {
        let change =
            match requests::parse_from_monitor(line, true).unwrap_or_else(|| requests::parse(line, true)).request {
                Ok(Request::Change(change)) => change,
                other => panic!("{line}: {other:?}"),
            };
        let principal = Principal { name: Name::from_stored(name), id: self.id_of(name) };
        self.say(&Command::Change { principal, key: None, change }.to_string())
    }

    fn incident(&self, id: u64) -> Incident {
        let Ok(incident) = self.state.incident(MessageId(id));
        incident.expect("it is unresolved")
    }

    /// Logs that the incident's current step has paged this account.
    fn page(&mut self, id: u64, account: u64) {
        self.say(&format!("|paged|3|{account}|{id}:{}", self.incident(id).version));
    }

    /// Returns the kind and the account of each event that the last entry caused.
    fn room_events(&self) -> Vec<String> {
        let event = |effect: &Effect| match effect {
            Effect::Event(event) => Some(format!("{} {}", event.what, event.by)),
            _ => None,
        };
        self.effects.iter().filter_map(event).collect()
    }

    fn unresolved(&self) -> u64 {
        let Ok(count) = self.state.incidents_count(ROOM);
        count
    }
}

#[test]
fn a_step_that_is_logged_twice_counts_once() {
    let mut world = team();
    assert_eq!(world.request("ann", "trigger|#ops|||disk"), "ok|triggered|5|new");
    world.say("|paged|3|2|5:5");
    assert_eq!(world.room_events(), ["paged bob"]);
    let after_first = world.incident(5);
    assert_eq!(after_first.timer, Some(Timer { since: time_of(6), millis: 300_000 }));
    world.say("|paged|3|2|5:5");
    assert!(world.room_events().is_empty());
    assert_eq!(world.incident(5), after_first);
}

#[test]
fn a_page_that_an_acknowledgement_overtakes_is_not_logged_but_counts_for_bundling() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    world.request("bob", "acknowledge|5");
    world.say("|paged|3|2|5:5");
    assert!(world.room_events().is_empty());
    let Ok(paging) = world.state.room_paging(ROOM);
    assert_eq!(paging.expect("the room has paged").recent_pages, [(AccountId(2), time_of(7))]);
}

#[test]
fn a_room_remembers_only_the_newest_page_of_each_account_for_bundling() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    for account in [1, 2, 1] {
        world.page(5, account);
    }
    let Ok(paging) = world.state.room_paging(ROOM);
    let newest = [(AccountId(2), time_of(7)), (AccountId(1), time_of(8))];
    assert_eq!(paging.expect("the room has paged").recent_pages, newest);
}

#[test]
fn a_request_that_retimes_all_incidents_is_charged_for_all_of_them() {
    let Ok(Request::Change(change)) = requests::parse("set|#ops|escalate|1m", true).request else { panic!("a change") };
    assert!(change.cost().rows() >= INCIDENTS_MAX);
}

#[test]
fn an_escalation_while_a_page_is_on_its_way_is_not_lost() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    world.request("bob", "escalate|5");
    world.say("|paged|3|1|5:5");
    let incident = world.incident(5);
    assert_eq!((incident.round, incident.timer.map(Timer::due)), (vec![AccountId(1)], Some(Millis(0))));
    world.page(5, 2);
    assert_eq!(world.incident(5).timer.map(|timer| timer.millis), Some(300_000));
}

#[test]
fn only_the_newest_acknowledgement_expires_and_then_a_new_round_begins() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    world.page(5, 1);
    world.request("ann", "acknowledge|5|2m");
    world.request("bob", "acknowledge|5");
    world.say("|ack-expired|3|5:7");
    assert_eq!(world.incident(5).acknowledged_by, Some(AccountId(2)));
    world.say("|ack-expired|3|5:8");
    assert_eq!(world.room_events(), ["expired bob"]);
    let incident = world.incident(5);
    assert_eq!((incident.acknowledged_by, incident.round, incident.steps), (None, Vec::new(), 0));
}

#[test]
fn an_incident_stops_after_300_steps_and_keeps_its_first_and_newest_20_events() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    for step in 0..INCIDENT_STEPS_MAX {
        assert!(world.incident(5).timer.is_some(), "step {step}");
        world.page(5, 1 + step % 2);
    }
    assert_eq!(world.incident(5).timer, None);
    let Ok(facts) = world.state.facts(MessageId(5));
    let at = |fact: &Fact| if let Fact::Incident { at, .. } = fact { at.0 } else { 0 };
    assert_eq!(facts.incident_events().map(at).collect::<Vec<_>>(), Vec::from_iter([5].into_iter().chain(286..=305)));
    world.request("bob", "escalate|5");
    world.page(5, 1);
    assert!(world.incident(5).timer.is_some(), "the count has restarted");
}

#[test]
fn a_new_escalate_setting_retimes_steps_but_not_acknowledgements() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||one");
    world.request("ann", "trigger|#ops|||two");
    world.request("ann", "trigger|#ops|||three");
    world.page(5, 1);
    world.request("ann", "acknowledge|6");
    world.request("ann", "set|#ops|escalate|1m");
    assert_eq!(
        [5, 6, 7].map(|id| world.incident(id).timer.map(|timer| timer.millis)),
        [60_000, 3_600_000, 0].map(Some)
    );
}

#[test]
fn a_miss_counts_once_and_not_after_a_report() {
    let mut world = team();
    world.request("bob", "heartbeat|#ops|backup|2h");
    world.request("bob", "heartbeat|#ops|backup");
    world.say("|missed|3|backup|5");
    assert_eq!(world.unresolved(), 0, "the job has reported since");
    world.say("|missed|3|backup|6");
    world.say("|missed|3|backup|6");
    assert_eq!((world.unresolved(), world.incident(8).sender), (1, AccountId(2)));
    world.request("ann", "resolve|8");
    world.say("|missed|3|backup|6");
    assert_eq!(world.unresolved(), 0, "the timeout has restarted");
    world.say("bob#2|15|#ops");
    world.say("|missed|3|backup|10");
    assert_eq!(world.incident(13).sender, AccountId(1), "the owner stands in for an account that has left");
}

#[test]
fn a_miss_opens_an_incident_even_in_a_full_room() {
    let mut world = team();
    world.request("bob", "heartbeat|#ops|backup");
    for _ in 0..INCIDENTS_MAX {
        world.request("ann", "trigger|#ops|||disk");
    }
    assert_eq!(world.request("ann", "trigger|#ops|||disk"), "err|TOO_MANY");
    assert_eq!(world.request("ann", "heartbeat|#ops|backup|fail"), "err|TOO_MANY");
    world.say("|missed|3|backup|5");
    assert_eq!(world.unresolved(), INCIDENTS_MAX as u64 + 1);
}

#[test]
fn the_oldest_thousand_incidents_of_all_rooms_are_listed() {
    let mut world = team();
    world.say("ann#1|14|#dev");
    let mut ids = Vec::new();
    for n in 0..1_100 {
        world.request("ann", if n % 4 == 0 { "trigger|#dev|||cpu" } else { "trigger|#ops|||disk" });
        ids.push(MessageId(world.index));
    }
    assert_eq!(
        world.read(reads::SelectIncidents { account: AccountId(1), scope: super::IncidentScope::All }),
        ids[..INCIDENTS_MAX]
    );
}

#[test]
fn the_overrides_of_an_account_that_has_left_give_way_to_new_ones() {
    let mut world = team();
    for _ in 0..OVERRIDES_MAX {
        assert_eq!(world.request("bob", "override|#ops|bob||9999-01-01"), "ok|set");
    }
    assert_eq!(world.request("ann", "override|#ops|ann||8h"), "err|TOO_MANY");
    world.say("bob#2|15|#ops");
    assert_eq!(world.request("ann", "override|#ops|ann||8h"), "ok|set");
}

#[test]
fn timers_that_start_in_the_future_are_restarted() {
    let mut world = team();
    world.request("ann", "trigger|#ops|||disk");
    world.page(5, 1);
    world.request("bob", "heartbeat|#ops|backup");
    let earlier = Millis(1_000);
    let command = Command::parse("|restart-timers|3").expect("it is a command");
    let Ok(_) = apply(&mut world.state, 8, earlier, false, &Quota::NONE, &command, &mut Vec::new());
    let Ok(heartbeats) = world.state.job_heartbeats(ROOM);
    assert_eq!(world.incident(5).timer, Some(Timer { since: earlier, millis: 300_000 }));
    assert_eq!((heartbeats[0].since, heartbeats[0].reported), (earlier, time_of(7)));
}

#[test]
fn the_retention_keeps_an_incident_until_it_is_resolved() {
    let mut world = team();
    world.state.set_format(Feature::ThreeRules.format());
    let quota = Quota { retention: Some(60), ..Quota::NONE };
    let [trigger, resolve] = ["ann#1|35|#ops||||disk", "ann#1|38|5"].map(|line| Command::parse(line).expect(line));
    let expire = |upto: u64| Command::Expire(AgreedTime { time: Millis(upto * 60_000), upto });
    for (index, command) in (5..).zip([trigger, expire(5), expire(6), resolve, expire(6)]) {
        let Ok(_) = apply(&mut world.state, index, time_of(index), false, &quota, &command, &mut Vec::new());
        let Ok(message) = world.state.message_in_mailbox(ROOM, MessageId(5));
        assert_eq!((world.unresolved(), message.is_some()), ((index < 8).into(), index < 9));
    }
}

#[test]
fn before_format_18_the_retention_resolves_an_incident_whose_message_it_removes() {
    let mut world = team();
    let quota = Quota { retention: Some(60), ..Quota::NONE };
    let mut effects = Vec::new();
    let fail = Command::parse("ann#1|40|#ops|backup|fail||heartbeat backup failed").expect("it is a command");
    let expire = |upto: u64| Command::Expire(AgreedTime { time: Millis(upto * 60_000), upto });
    for (index, command) in (5..).zip([fail, expire(5), expire(6)]) {
        let Ok(_) = apply(&mut world.state, index, time_of(index), false, &quota, &command, &mut effects);
    }
    let Ok(heartbeats) = world.state.job_heartbeats(ROOM);
    assert_eq!((world.unresolved(), heartbeats[0].incident), (0, None));
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Event(event) if event.what == EventKind::Resolved)));
}

#[test]
fn a_repeat_with_the_same_key_gets_the_first_answer_even_if_another_build_finds_other_mentions() {
    let mut world = team();
    assert_eq!(world.say("ann#1|@k|35|#ops|||bob|@bob disk"), "ok|triggered|5|new");
    assert_eq!(world.say("ann#1|@k|35|#ops||||@bob disk"), "ok|triggered|5|new");
    assert_eq!(world.say("ann#1|@k|35|#ops||||@bob cpu"), "err|KEY_REUSED");
}

proptest! {
    /// Whatever is accepted from a client is read back from the log as the same command.
    #[test]
    fn accepted_requests_round_trip_through_the_log(
        line in "(3[4-8]|40|20\\|#a\\|(rotation|escalate|ack_timeout))(\\|(|#a|7|0|5m|fail|bob|a,é|a，b|@bob x|2027-01-04|2027-01-04T09:00\\[UTC\\])){1,4}",
    ) {
        if let Ok(Request::Change(change)) = requests::parse(&line, true).request {
            let principal = Principal { name: Name::from_stored("ann"), id: AccountId(1) };
            let command = Command::Change { principal, key: None, change };
            prop_assert_eq!(Command::parse(&command.to_string()), Some(command));
        }
    }
}
