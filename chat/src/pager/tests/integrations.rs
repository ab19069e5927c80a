//! Integration keys, and what their program accounts can and cannot be.
//!
//! Holds: An integration key can neither log in nor read a message.

use super::*;
use crate::grammar::numbers::{INTEGRATION, REPLY};
use crate::limits::{CREATED_PROGRAMS_MAX, KEYS_PER_ACCOUNT_MAX, PROGRAM_KEYS_BATCH, ROOM_KEYS_MAX};
use crate::{HistoryPage, Integration, IntegrationFilter, IntegrationId, KeyReadings, PasswordFingerprint, Reading};

/// Returns the entry with which `by` creates a key. `what` is `purpose|name`.
fn creation(by: &str, room: &str, what: &str) -> String {
    format!("{by}|{INTEGRATION}|{room}|create|{what}|{}|{:064}", PasswordFingerprint::of(None), 0)
}

/// Returns a [`rotation`] in which bot#8 has the key 8.
fn with_key(purpose: &str) -> World {
    let mut world = rotation();
    assert_eq!(world.say(&creation("ann#1", "#ops", &format!("{purpose}|bot"))), "ok|counted|8");
    world
}

fn keys_of_bot(world: &World) -> Vec<Integration> {
    let Ok(keys) = world.state.integrations(IntegrationFilter::Program(AccountId(8)));
    keys
}

#[test]
fn a_program_gets_no_password_membership_or_message() {
    let mut world = with_key("page");
    world.say("operator|@a|1|root|$hash");
    world.say("operator|@b|role|root|admin");
    let fingerprint = PasswordFingerprint::of(crate::PasswordHash::new("$hash").as_ref());
    world.say("operator|import|0000000000000001|1|begin|1000|0|8192|0");
    for (line, code) in [
        ("|1|bot", "NAME_TAKEN"),
        ("operator|@c|1|bot|$hash", "NAME_TAKEN"),
        ("operator|@c|13|bot|$hash", "BAD_NAME"),
        ("operator|@c|role|bot|admin", "BAD_NAME"),
        ("operator|@c|20|#ops|owner|bot", "NOT_A_MEMBER"),
        ("operator|import|0000000000000001|2|account|bot|active|merge|$hash", "NAME_TAKEN"),
        (&format!("root#9|48|reset|bot|{fingerprint}|{:064}", 0), "FORBIDDEN"),
        ("ann#1|14|#ops|bot", "FORBIDDEN"),
        ("ann#1|5|bot|hello", "FORBIDDEN"),
        (&creation("ann#1", "#ops", "post|bob"), "NAME_TAKEN"),
    ] {
        assert_eq!(world.say(line), format!("err|{code}"), "{line}");
    }
    for request in ["set|#ops|rotation|bot", "override|#ops|bot||1h", "trigger|#ops|bot||disk", "set|#ops|owner|bot"] {
        assert_eq!(world.request("ann", request), "err|NOT_A_MEMBER", "{request}");
    }
    let (with, page) = (Some(Name::from_stored("#ops")), HistoryPage::After(crate::HistoryPosition::Id(MessageId(0))));
    let history = reads::ReadHistory { account: AccountId(8), with, page, limit: 9, bytes_max: 999 };
    assert_eq!(world.state.read(history), Err(ErrCode::NotAMember));
}

#[test]
fn a_request_in_progress_needs_a_key_of_its_purpose_when_it_is_applied() {
    for (purpose, expected) in [("page", [true, true]), ("post", [true, false]), ("calendar", [false, false])] {
        let mut world = with_key(purpose);
        let accepted = |world: &mut World| {
            ["bot#8|5|#ops|hello", "bot#8|35|#ops||db1||disk"].map(|line| world.say(line).starts_with("ok|"))
        };
        assert_eq!(accepted(&mut world), expected, "{purpose}");
        world.request("ann", "integration|#ops|revoke|8");
        assert_eq!(accepted(&mut world), [false, false], "{purpose}");
    }
}

#[test]
fn a_post_key_replies_only_in_its_own_room_and_since_format_20() {
    let mut world = with_key("post");
    let mut send = |line: &str| {
        assert!(world.say(line).starts_with("ok|"), "{line}");
        world.index
    };
    send("cy#5|14|#dev");
    let [here, elsewhere] = ["bot#8|5|#ops|release 7", "cy#5|5|#dev|private"].map(&mut send);
    let reply_to = |id| format!("bot#8|{REPLY}|#ops|{id}|built");
    world.state.set_format(Feature::PostedReplies.format() - 1);
    assert_eq!(world.say(&reply_to(here)), "err|NO_SUCH_MESSAGE");
    world.state.set_format(Feature::PostedReplies.format());
    assert!(world.say(&reply_to(here)).starts_with("ok|sent"));
    assert_eq!(world.say(&reply_to(elsewhere)), "err|NO_SUCH_MESSAGE");
}

#[test]
fn a_replaced_password_creates_no_key() {
    let mut world = rotation();
    world.say("operator|@a|13|ann|$hash");
    assert_eq!(world.say(&creation("ann#1", "#ops", "page|bot")), "err|NOT_LOGGED_IN");
}

#[test]
fn a_use_is_recorded_once_an_hour() {
    let mut world = with_key("post");
    assert!(keys_of_bot(&world)[0].should_record_use(time_of(9)));
    world.say(&format!("bot#8|{INTEGRATION}|#ops|used|8"));
    let key = &keys_of_bot(&world)[0];
    assert_eq!([3_599_999, 3_600_000].map(|later| key.should_record_use(time_of(9 + later))), [false, true]);
}

#[test]
fn a_key_keeps_its_first_reading_and_its_first_recovery_until_it_is_revoked() {
    let mut world = with_key("page");
    world.state.set_format(Feature::KeyReadings.format());
    let mut record = |by: &str, reading: &str| world.say(&format!("{by}|{INTEGRATION}|#ops|reading|8|{reading}"));
    assert_eq!(record("ann#1", "message|5"), "err|FORBIDDEN");
    for reading in ["alert|7", "recovery|0", "recovery|0", "unreadable|9"] {
        assert_eq!(record("bot#8", reading), "ok|noted");
    }
    let expected = KeyReadings { first: Reading::Alert, message: Some(MessageId(7)), recovered: Some(time_of(11)) };
    assert_eq!(world.state.key_readings(IntegrationId(8)), Ok(Some(expected)));
    assert!(requests::parse("integration|#ops|reading|8|alert|7", true).request.is_err(), "no client can send it");
    world.request("ann", "integration|#ops|revoke|8");
    assert_eq!(world.state.key_readings(IntegrationId(8)), Ok(None));
}

#[test]
fn another_room_neither_takes_nor_displaces_a_programs_idempotency_keys() {
    let mut world = with_key("post");
    world.say("cy#5|14|#dev");
    world.say(&creation("cy#5", "#dev", "post|bot"));
    let first = world.say("bot#8|@k0|5|#ops|once");
    for number in 0..=KEYS_PER_ACCOUNT_MAX {
        assert!(world.say(&format!("bot#8|@k{number}|5|#dev|flood")).starts_with("ok|sent"));
    }
    assert_eq!(world.say("bot#8|@k0|5|#ops|once"), first);
}

#[test]
fn a_member_creates_a_limited_number_of_names() {
    let mut world = rotation();
    for number in 0..CREATED_PROGRAMS_MAX {
        world.say(&creation("ann#1", "#ops", &format!("post|bot{number}")));
        assert_eq!(world.request("ann", &format!("integration|#ops|revoke|{}", world.index)), "ok|noted");
    }
    assert_eq!(world.say(&creation("ann#1", "#ops", "post|another")), "err|TOO_MANY");
    assert!(world.say(&creation("ann#1", "#ops", "post|bot0")).starts_with("ok|"));
}

#[test]
fn each_room_has_its_own_limit_and_a_deletion_revokes_all_keys_in_batches() {
    let mut world = with_key("post");
    for number in 0..PROGRAM_KEYS_BATCH / ROOM_KEYS_MAX {
        world.say(&format!("cy#5|14|#r{number}"));
        let line = creation("cy#5", &format!("#r{number}"), "post|bot");
        assert_eq!((0..=ROOM_KEYS_MAX).position(|_| world.say(&line) == "err|TOO_MANY"), Some(ROOM_KEYS_MAX));
    }
    assert_eq!([(); 2].map(|()| world.say("operator|@a|4|bot")), ["ok|parting", "ok|deleted"]);
    assert_eq!(keys_of_bot(&world), []);
    assert!(world.notice().ends_with("bot was deleted, so its keys are revoked."));
}
