//! What happens to paging when accounts change, and what the room is told.

use super::*;
use crate::limits::{NOTICE_LINES_MAX, TICKETS_PER_ACCOUNT_MAX};
use crate::{AccountChange, Subscribed};

impl World {
    /// Gives an account the ticket `n` with a subscription, and returns the id of that.
    pub(super) fn add_phone(&mut self, principal: &str, n: usize) -> u64 {
        self.say(&format!("{principal}|22|{n:064}"));
        self.say(&format!("{principal}|31|{n:064}|{}|{}|https://push.example/{n}", "B".repeat(87), "A".repeat(22)));
        self.index
    }

    fn suspend_member(&mut self, name: &str) {
        let key = Key::new(&format!("k{}", self.index)).expect("a key");
        self.apply(true, &Command::Operator { key, name: Name::from_stored(name), change: AccountChange::Suspend });
    }

    /// Creates a member of the room, and returns its principal.
    fn add_member(&mut self, name: &str) -> String {
        self.say(&format!("|1|{name}"));
        let principal = format!("{name}#{}", self.index);
        self.say(&format!("{principal}|14|#ops"));
        principal
    }
}

#[test]
fn every_way_of_losing_the_last_device_is_reported() {
    let mut start = rotation();
    let phone = start.add_phone("cy#5", 1);
    start.add_phone("cy#5", 2);
    start.say(&format!("cy#5|22|end|{:064}", 2));
    assert_eq!(start.notice(), "", "one is left");
    let ticket = format!("{:064}", 1);
    let gone = format!("|pushed|{phone}:{}", crate::Pushed::GONE);
    for loss in [
        "cy#5|13|$new",
        "operator|@k|13|cy|$new",
        &format!("cy#5|22|end|{ticket}"),
        &format!("cy#5|31|{ticket}|end"),
        &gone,
    ] {
        let mut world = start.clone();
        world.say(loss);
        assert!(world.notice().starts_with("cy is in the on-call order, but has no device"), "{loss}");
        assert_eq!(world.notice(), "");
    }
    start.add_phone("ann#1", 1);
    assert!(start.notice().starts_with("cy is in"), "another account has taken over the browser");
}

#[test]
fn a_departure_is_reported_only_for_somebody_in_the_schedule() {
    for departure in ["cy#5|15|#ops", "ann#1|15|#ops|cy", "cy#5|4", "operator|@k|4|cy"] {
        let mut world = rotation();
        let guest = world.add_member("guest");
        world.say(&format!("{guest}|15|#ops"));
        world.say(departure);
        assert_eq!(world.notice(), "cy has left the room, and is skipped in the on-call order.");
    }
}

#[test]
fn the_room_is_told_when_a_monitor_cannot_send_any_more() {
    for sign in ["20|#ops|inherit|no", "40|#ops|backup", "35|#ops||k||down", "monitor||||35|#ops||||down"] {
        let mut world = rotation();
        let monitor = world.add_member("prom");
        world.say(&format!("{monitor}|{sign}"));
        let told = [1, 2].map(|ticket| {
            world.say(&format!("{monitor}|22|{ticket:064}"));
            world.say(&format!("{monitor}|22|end|{ticket:064}"));
            world.notice().starts_with("prom has lost a ticket")
        });
        assert_eq!(told, [true, false], "{sign}");
        world.say("operator|@k|13|prom|$new");
        assert!(world.notice().starts_with("prom has a new password"));
        world.suspend_member("prom");
        assert!(world.notice().starts_with("prom is suspended"));
    }
}

#[test]
fn a_notice_has_a_bounded_length_and_its_sender_is_no_account() {
    let mut world = rotation();
    for job in 0..NOTICE_LINES_MAX + 2 {
        world.request("bob", &format!("heartbeat|#ops|job{job}"));
        world.request("ann", &format!("heartbeat|#ops|job{job}|0"));
    }
    let notice = world.notice();
    assert!(notice.starts_with("ann has removed the heartbeat job0,") && notice.ends_with("And 2 more."), "{notice}");
    assert_eq!((world.state.accounts_count(), world.state.account_id(&Name::pager())), (Ok(3), Ok(None)));
}

#[test]
fn a_ticket_with_a_subscription_is_evicted_last_from_format_16_on() {
    for (mut world, phones) in [(team(), 0), (rotation(), 1)] {
        world.add_phone("ann#1", 0);
        for ticket in 1..=2 * TICKETS_PER_ACCOUNT_MAX {
            world.say(&format!("ann#1|22|{ticket:064}"));
        }
        assert_eq!(world.state.subscriptions(Subscribed::Account(AccountId(1))).map(|all| all.len()), Ok(phones));
        assert_eq!(world.state.tickets(AccountId(1)).map(|all| all.len()), Ok(TICKETS_PER_ACCOUNT_MAX));
    }
}

#[test]
fn an_override_for_a_suspended_member_is_refused_from_format_16_on() {
    for (mut world, is_refused) in [(team(), false), (rotation(), true)] {
        world.suspend_member("bob");
        assert_eq!(world.request("ann", "override|#ops|bob||1h") == "err|FORBIDDEN", is_refused);
        assert!(world.request("ann", "override|#ops|bob").starts_with("ok|"));
    }
}

#[test]
fn all_leaves_out_programs_and_any_number_of_suspended_members() {
    let mut world = rotation();
    world.request("ann", "set|#ops|rotation|");
    for n in 0..250 {
        world.add_member(&format!("a{n}"));
        world.suspend_member(&format!("a{n}"));
    }
    world.say("bob#2|20|#ops|inherit|no");
    world.say("cy#5|20|#ops|inherit|no");
    world.add_phone("cy#5", 1);
    world.open("trigger|#ops|||disk");
    assert_eq!(world.due_at(world.index).everyone, [1, 5].map(AccountId));
}

#[test]
fn an_incident_that_gives_up_says_so() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|||disk");
    for _ in 0..INCIDENT_STEPS_MAX {
        world.log_result(id, "1|accepted||");
    }
    assert!(world.notice().contains("has stopped paging"));
}
