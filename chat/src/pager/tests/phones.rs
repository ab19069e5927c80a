//! Contacts, test pages, and what a tap on a phone can acknowledge.

use std::collections::BTreeMap;

use super::*;
use crate::limits::{ACCOUNT_TEST_PAGES_MAX, INCIDENT_EVENTS_MAX, OTHER_TEST_PAGES_MAX, RINGING_PAGES_MAX};
use crate::pager::phones::taps::waiting_incidents;
use crate::pager::{Contact, ContactState, Contacts, PhonePage};

const CY: AccountId = AccountId(5);

impl World {
    /// Applies `add`, `confirm` or `remove` to cy's phone, with the present password.
    pub(super) fn change_phone(&mut self, action: &str) -> String {
        let Ok(account) = self.state.account(&Name::from_stored("cy"));
        let password = PasswordFingerprint::of(account.expect("it exists").password.as_ref());
        let secrets = if action == "add" { format!("|{:032}:topic{}", 1, self.index) } else { String::new() };
        self.say(&format!("cy#5|54|{action}|ntfy|{password}{secrets}"))
    }

    fn phone(&self) -> Contact {
        let Ok(contacts) = self.state.contacts(CY);
        contacts.list[0].clone()
    }

    pub(super) fn phone_page(&self, ids: &[u64]) -> PhonePage {
        let steps = Vec::from_iter(ids.iter().map(|id| self.incident(*id).step()));
        PhonePage::new(CY, &self.phone(), ROOM, &steps, time_of(self.index))
    }

    pub(super) fn tap(&mut self, page: &PhonePage) -> String {
        self.say(&format!("|phone|acknowledged|{page}"))
    }
}

/// Returns a state in which an incident has paged cy's phone.
fn paged() -> (World, u64, PhonePage) {
    let mut world = rotation();
    world.change_phone("add");
    world.notice();
    let id = world.open("trigger|#ops|||disk");
    let page = world.phone_page(&[id]);
    (world, id, page)
}

#[test]
fn a_tap_counts_after_further_steps_but_never_undoes_an_escalation() {
    let (mut world, id, page) = paged();
    world.log_result(id, "5|accepted|listed|");
    world.log_result(id, "1|accepted|listed|");
    assert_eq!(world.tap(&page), "ok|counted|1");
    assert_eq!(world.room_events(), ["acknowledged cy"]);
    for _ in 0..=INCIDENT_EVENTS_MAX + 1 {
        world.request("bob", &format!("escalate|{id}"));
        assert_eq!(world.tap(&page), "ok|counted|0");
    }
}

#[test]
fn the_first_use_of_a_tap_says_what_it_has_silenced_and_what_still_pages() {
    for (before, meanwhile, expected) in [
        ("fire A warning", "wait 0", "1|0"),
        ("fire A warning", "fire A critical", "0|1"),
        ("fire A warning", "ok", "0|0"),
        ("fire A warning", "ack", "0|0"),
        ("fire A warning", "ack, ann#1|37|ID", "0|1"),
        // The new alert ends the acknowledgement only after `escalate`.
        ("fire A, ack, fire A B", "fire A B C", "0|1"),
    ] {
        let mut story = super::story::Story::after(SenderKind::Group, "wait 0");
        story.world.change_phone("add");
        story.play(before);
        let page = story.world.phone_page(&[story.newest]);
        story.play(meanwhile);
        assert_eq!(story.world.tap(&page), format!("ok|tapped|{expected}"), "{meanwhile}");
        assert_eq!(story.world.tap(&page), "ok|counted|0", "a new leader reads it again");
    }
}

#[test]
fn a_tap_on_a_real_page_counts_as_a_test_from_format_17_on() {
    for (feature, is_tested) in [(Feature::Phones, false), (Feature::Schedules, true)] {
        let (mut world, _, page) = paged();
        world.state.set_format(feature.format());
        assert_eq!(world.tap(&page), "ok|counted|1");
        assert_eq!(world.phone().tested.is_some(), is_tested);
    }
}

#[test]
fn a_tap_on_a_real_page_proves_the_phone_as_of_that_page() {
    let (mut world, first, early) = paged();
    world.state.set_format(Feature::Schedules.format());
    let second = world.open("trigger|#ops|||load");
    let late = world.phone_page(&[second]);
    for (page, proven_at) in [(&early, first), (&late, second), (&early, second)] {
        world.tap(page);
        assert_eq!(world.phone().proven_at(), proven_at);
    }
}

#[test]
fn a_tap_on_an_earlier_real_page_does_not_answer_a_test_page() {
    let (mut world, _, page) = paged();
    world.state.set_format(Feature::Schedules.format());
    world.say("cy#5|54|test|ntfy|member");
    let test = PhonePage::test(CY, &world.phone(), world.index, time_of(world.index));
    assert_eq!([world.tap(&page), world.tap(&test)], ["ok|counted|1", "ok|counted|1"]);
}

#[test]
fn the_incidents_of_a_page_are_recorded_from_format_17_on_and_only_for_a_room_that_exists() {
    for (feature, room, is_recorded) in [
        (Feature::PageRecords, ROOM, true),
        (Feature::Phones, ROOM, false),
        (Feature::PageRecords, AccountId(99), false),
    ] {
        let (mut world, id, page) = paged();
        world.state.set_format(feature.format());
        world.say(&format!("|phone|covers|{room}|{}|{id}", page.expires.0));
        let record = PageRecord::of_incidents(room, vec![MessageId(id)], page.expires);
        assert_eq!(
            world.state.page_record(room, record.digest),
            Ok(is_recorded.then_some(record)),
            "{feature:?}, {room}"
        );
    }
}

#[test]
fn a_page_stops_ringing_during_maintenance_and_once_its_phone_is_disabled() {
    let causes: [fn(&mut World); 2] = [World::hold, |world| _ = world.say("operator|@k|13|cy|$new")];
    for (at, cause) in causes.iter().enumerate() {
        let (mut world, _, page) = paged();
        world.say(&format!("|phone|ringing|{page}|1|receipt"));
        let rings = |world: &World| world.read(reads::ReadRinging { displaced: Vec::new() }).2[0].awaited.is_some();
        assert!(rings(&world));
        cause(&mut world);
        assert!(!rings(&world), "cause {at}");
    }
}

#[test]
fn a_search_for_waiting_incidents_ends_at_its_limit_and_reads_the_whole_room_only_for_a_large_page() {
    for (count, cached_rooms) in [(2, 0), (40, 1)] {
        let (mut world, ..) = paged();
        let ids = Vec::from_iter((0..count).map(|_| world.open("trigger|#ops|||more")));
        let mut rooms = BTreeMap::new();
        let waiting = waiting_incidents(&world.state, &world.phone_page(&ids), &mut rooms, |_| true, 1);
        assert_eq!((waiting, rooms.len()), (Ok(vec![MessageId(ids[0])]), cached_rooms), "{count} incidents");
    }
}

#[test]
fn a_tap_expires_after_an_hour() {
    for (seconds, outcome) in [(3_599, "ok|counted|1"), (3_600, "err|FORBIDDEN")] {
        let (mut world, _, page) = paged();
        world.wait(seconds);
        assert_eq!(world.tap(&page), outcome);
    }
}

#[test]
fn a_tap_is_refused_after_any_loss_of_access() {
    let losses: [fn(&mut World) -> String; 9] = [
        |world| world.change_phone("remove"),
        |world| world.change_phone("add"),
        |world| world.say("cy#5|15|#ops"),
        |world| world.say("cy#5|4"),
        |world| world.say("cy#5|13|$new"),
        |world| world.say("cy#5|13|$new") + &world.change_phone("confirm"),
        |world| world.say("operator|@k|13|cy|$new"),
        |world| world.say("operator|@k|suspend|cy"),
        |world| world.say("operator|@k|suspend|cy") + &world.say("operator|@l|resume|cy"),
    ];
    for (at, lose) in losses.iter().enumerate() {
        let (mut world, id, page) = paged();
        assert!(!lose(&mut world).contains("err"), "loss {at}");
        assert_eq!(
            (world.tap(&page).as_str(), world.incident(id).acknowledged_by),
            ("err|FORBIDDEN", None),
            "loss {at}"
        );
    }
}

#[test]
fn a_large_bundle_leaves_out_earlier_and_later_incidents_and_those_for_others() {
    let (mut world, earlier, _) = paged();
    let mut ids = vec![world.open("trigger|#ops|||first")];
    let named = world.open("trigger|#ops|ann||for ann");
    ids.extend((1..40).map(|_| world.open("trigger|#ops|||more")));
    let page = world.phone_page(&ids);
    let later = world.open("trigger|#ops|||later");
    assert_eq!(world.tap(&page), "ok|counted|40");
    assert_eq!([earlier, named, later].map(|id| world.incident(id).acknowledged_by), [None; 3]);
}

#[test]
fn a_reset_disables_the_phones_and_tells_the_room() {
    for by_admin in [false, true] {
        let (mut world, ..) = paged();
        if by_admin {
            world.say("ann#1|13|$ann");
            world.say("operator|@k|role|ann|admin");
            let password = PasswordFingerprint::of(Some(&PasswordHash::from_stored("$ann")));
            world.say(&format!("ann#1|48|reset|cy|{password}|{:064}", 1));
            world.say(&format!("|50|{}|cy|$new", world.index));
        } else {
            world.say("operator|@k|13|cy|$new");
        }
        assert_eq!((world.phone().state, world.phone().address.as_str()), (ContactState::Disabled, ""));
        assert_eq!(
            world.notice(),
            "cy had their password reset, so their phones are disabled until they add them again."
        );
        assert_eq!(world.change_phone("confirm"), "err|FORBIDDEN");
        assert_eq!(
            world.say(&format!("cy#5|54|add|ntfy|{}|{:032}:a", PasswordFingerprint::of(None), 1)),
            "err|NOT_LOGGED_IN"
        );
        world.say("cy#5|4");
        assert_eq!(world.state.contacts(CY), Ok(Contacts::default()));
    }
}

#[test]
fn only_the_acknowledgement_of_a_test_page_makes_a_phone_tested() {
    let (mut world, _, page) = paged();
    world.tap(&page);
    world.say("cy#5|54|test|ntfy|member");
    assert_eq!(world.phone().tested, None);
    let test = PhonePage::test(CY, &world.phone(), world.index, time_of(world.index));
    assert_eq!([world.tap(&test), world.tap(&test)], ["ok|counted|1", "ok|counted|0"]);
    assert!(world.phone().tested.is_some());
    world.change_phone("add");
    assert_eq!(world.phone().tested, None);
}

#[test]
fn test_pages_are_limited_for_the_account_and_strangers_leave_some_to_members() {
    let (mut world, ..) = paged();
    let mut sent_in_an_hour = |who: &str| {
        world.wait(3_600);
        let mut test = || world.change_phone("add") + &world.say(&format!("cy#5|54|test|ntfy|{who}"));
        (0..10).filter(|_| !test().ends_with("err|TOO_MANY")).count()
    };
    assert_eq!((0..5).map(|_| sent_in_an_hour("other")).sum::<usize>() as u64, OTHER_TEST_PAGES_MAX);
    assert_eq!(sent_in_an_hour("member"), ACCOUNT_TEST_PAGES_MAX);
}

#[test]
fn ringing_pages_are_bounded_and_expire() {
    let (mut world, _, page) = paged();
    for receipt in 0..=RINGING_PAGES_MAX {
        world.say(&format!("|phone|ringing|{page}|1|{receipt}"));
    }
    assert_eq!(world.state.ringing_pages().map(|pages| pages.len()), Ok(RINGING_PAGES_MAX));
    world.wait(3_600);
    world.say(&format!("|phone|silenced|{page}|1|"));
    assert_eq!(world.state.ringing_pages(), Ok(Vec::new()));
}
