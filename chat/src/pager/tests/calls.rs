//! The pages of people who are no members, and what `@pager` tells them.

use super::targets::company;
use crate::limits::{CALLS_PER_HOUR_MAX, WAITING_CALLS_MAX};

use super::*;

const CALL: &str = "trigger|#ops|||@bob the shop is down";
const UNREACHED: &str = "nobody was reached yet. You get a message when somebody answers.";

/// Returns a state in which max can page the private room `#ops`.
fn callable() -> World {
    let mut world = company();
    world.succeed("ann", "set|#ops|access|closed");
    world.succeed("ann", "set|#ops|callers|anyone");
    world
}

impl World {
    #[track_caller]
    fn call(&mut self) -> u64 {
        assert_eq!(self.request("max", CALL), format!("ok|triggered|{}|new", self.index));
        self.index
    }

    /// Sends what `@pager` has for max about an incident, and returns it without its common beginning.
    fn news_for_caller(&mut self, id: u64) -> Vec<String> {
        let max = self.id_of("max");
        let next = || {
            self.say(&format!("|tell|{max}"));
            let Ok(message) = self.state.message_in_mailbox(max, MessageId(self.index));
            Some(message?.text.as_str().replace(&format!("Your page {id} to #ops: "), ""))
        };
        std::iter::from_fn(next).collect()
    }
}

#[test]
fn a_caller_can_only_open_a_plain_incident_and_only_while_the_room_allows_it() {
    let mut world = callable();
    let id = world.call();
    assert!(
        world
            .state
            .facts(MessageId(id))
            .is_ok_and(|facts| !facts.non_reactions().iter().any(|fact| matches!(fact, Fact::Mentioned(_))))
    );
    for line in [
        "trigger|#ops|bob||x".to_owned(),
        "trigger|#ops||key|x".to_owned(),
        "monitor||||trigger|#ops|||x".to_owned(),
        "heartbeat|#ops|job|fail".to_owned(),
        "maintenance|#ops|1h".to_owned(),
        "acknowledge|#ops".to_owned(),
        format!("acknowledge|{id}"),
        format!("escalate|{id}"),
        format!("resolve|{id}"),
    ] {
        assert_eq!(world.request("max", &line), "err|NOT_A_MEMBER", "{line}");
    }
    world.succeed("ann", "set|#ops|callers|members");
    assert_eq!(world.request("max", CALL), "err|NOT_A_MEMBER");
}

#[test]
fn only_rooms_that_take_callers_are_found() {
    let mut world = callable();
    let (found, next) = world.read(reads::FindCallable { after: AccountId(0) });
    assert_eq!((found.map(|room| room.name.to_string()), next), (Some("#ops".to_owned()), Some(ROOM)));
    assert_eq!(world.read(reads::FindCallable { after: ROOM }), (None, None));
    assert!(world.state.read(reads::ReadCallable { room: Name::from_stored("#ops") }).is_ok());
    world.succeed("ann", "set|#ops|callers|members");
    assert_eq!(world.state.read(reads::ReadCallable { room: Name::from_stored("#ops") }), Err(ErrCode::NotAMember));
    for room in 0..200 {
        world.succeed("ann", &format!("join|#r{room}"));
        world.succeed("ann", &format!("set|#r{room}|{}", if room == 199 { "callers|anyone" } else { "escalate|1m" }));
    }
    let (None, Some(after)) = world.read(reads::FindCallable { after: AccountId(0) }) else { panic!("it goes on") };
    assert!(world.read(reads::FindCallable { after }).0.is_some());
}

#[test]
fn a_caller_is_told_of_the_first_answer_only() {
    for (answer, news) in [("36", "bob has acknowledged it."), ("38", "bob has resolved it."), ("8", "it was removed.")]
    {
        let mut world = callable();
        let id = world.call();
        world.succeed("ann", "set|#ops|owner|bob");
        world.say(&format!("bob#2|{answer}|{id}"));
        world.request("ann", &format!("resolve|{id}"));
        assert_eq!(world.news_for_caller(id), [news]);
    }
}

#[test]
fn a_caller_is_told_once_if_nobody_answers_in_time() {
    let mut world = callable();
    let (other, id) = (world.open("trigger|#ops|||disk"), world.call());
    world.log_result(id, "1|accepted||");
    world.wait(300);
    world.log_result(other, "1|accepted||");
    assert_eq!(world.news_for_caller(id), [""; 0]);
    for account in [2, 5] {
        world.log_result(id, &format!("{account}|accepted||"));
    }
    world.succeed("cy", &format!("acknowledge|{id}"));
    assert_eq!(world.news_for_caller(id), [UNREACHED, "cy has acknowledged it."]);
}

#[test]
fn a_caller_is_told_at_once_if_all_pages_fail() {
    let mut world = callable();
    let id = world.call();
    let counts = [1, 2, 5].map(|account| {
        world.log_result(id, &format!("{account}|timed-out|listed|"));
        world.news_for_caller(id).len()
    });
    assert_eq!(counts, [0, 0, 1]);
}

#[test]
fn a_caller_whose_page_is_held_is_told_but_not_why() {
    let mut world = callable();
    let earlier = world.call();
    world.succeed("bob", "maintenance|#ops|1h");
    assert_eq!(world.news_for_caller(earlier), [UNREACHED]);
    let later = world.call();
    assert_eq!(world.news_for_caller(later), [UNREACHED]);
}

#[test]
fn a_caller_has_few_pages_in_an_hour_and_a_room_few_that_wait() {
    let mut world = callable();
    let mut last = 0;
    for _ in 0..WAITING_CALLS_MAX / CALLS_PER_HOUR_MAX {
        for _ in 0..CALLS_PER_HOUR_MAX {
            last = world.call();
        }
        world.wait(3_590);
        assert_eq!(world.request("max", CALL), "err|TOO_MANY");
        world.wait(10);
    }
    assert_eq!(world.request("lea", CALL), "err|TOO_MANY");
    world.open(CALL);
    world.succeed("bob", &format!("acknowledge|{last}"));
    world.call();
}

#[test]
fn a_call_to_a_full_room_has_its_own_incident() {
    let mut world = callable();
    for _ in 0..=INCIDENTS_MAX {
        world.open("trigger|#ops|||disk");
    }
    let id = world.call();
    assert_eq!(world.incident(id).sender, world.id_of("max"));
}

#[test]
fn the_key_of_another_room_is_no_caller() {
    let mut world = callable();
    let password = PasswordFingerprint::of(None);
    world.succeed("ann", "join|#own");
    world.say(&format!("ann#1|53|#own|create|page|monitor|{password}|{:064}", 1));
    world.succeed("monitor", "trigger|#own|||disk");
    assert_eq!(world.request("monitor", CALL), "err|NOT_A_MEMBER");
}

#[test]
fn the_answer_to_one_call_leaves_the_others_waiting() {
    let mut world = callable();
    for id in [world.call(), world.call()] {
        world.succeed("bob", &format!("resolve|{id}"));
        assert_eq!(world.news_for_caller(id), ["bob has resolved it."]);
    }
}

#[test]
fn the_last_answered_call_leaves_no_row() {
    let mut world = callable();
    let left = [world.call(), world.call()].map(|id| {
        world.succeed("ann", &format!("acknowledge|{id}"));
        world.state.count_rows("waiting_calls")
    });
    assert_eq!(left, [1, 0]);
}
