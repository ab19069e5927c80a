//! Which requests and entries about rooms, links and keys are read, and what a session learns from a change without the state.

use super::script::{command, play};
use crate::limits::{LINK_ROOMS_MAX, MESSAGE_ID_MAX, TOPIC_BYTES_MAX};
use crate::{Change, IntegrationAction, IntegrationChange, LinkRequest, Request, requests};

use super::*;

const TOKEN: &str = "link-8fca93d98d5dc850aa8cd66303cb6580";

fn change(step: &str) -> Change {
    let Command::Change { change, .. } = command(&play("format 18"), step) else { panic!("{step}") };
    change
}

fn rooms(count: usize, separator: &str) -> String {
    Vec::from_iter((0..count).map(|n| format!("#r{n}"))).join(separator)
}

#[test]
fn a_request_beyond_a_limit_is_refused() {
    let invite = |count| format!("admin|invite|1d|1|{}", rooms(count, "|"));
    for (valid, invalid) in [
        ("admin|invite|30d|1", "admin|invite|31d|1"),
        (&invite(LINK_ROOMS_MAX), &invite(LINK_ROOMS_MAX + 1)),
        (&format!("link|{TOKEN}|ACCEPT"), &format!("link|{TOKEN}|decline")),
        ("archive|>#ops", "archive|<#ops"),
        // The second name has a Cyrillic letter.
        ("integration|#ops|create|page|grafana", "integration|#ops|create|page|gr\u{430}fana"),
    ] {
        assert_eq!([valid, invalid].map(|line| requests::parse(line, true).request.is_ok()), [true, false], "{valid}");
    }
}

#[test]
fn an_invitation_names_each_room_once() {
    let request = requests::parse("admin|invite|1d|1|#a|#b|#A", true).request;
    let Ok(Request::CreateLink(LinkRequest::Invitation { rooms, .. })) = request else { panic!("{request:?}") };
    assert_eq!(rooms, ["#a", "#b"].map(Name::from_stored));
}

#[test]
fn the_readings_of_keys_are_listed_only_on_request() {
    for (line, expected) in [("integration|#ops", false), ("integration|#ops|readings", true)] {
        let request = requests::parse(line, true).request;
        assert!(
            matches!(request, Ok(Request::Integrations { with_readings, .. }) if with_readings == expected),
            "{line}"
        );
    }
}

#[test]
fn an_entry_with_another_op_or_beyond_a_limit_is_not_read() {
    let secrets = format!("{}|{:064}", PasswordFingerprint::of(None), 0);
    let invite = |count| format!("ann#1|48|invite|1d|1|{}|{secrets}", rooms(count, " "));
    let topic = |bytes| format!("ann#1|20|#ops|topic|{}", "x".repeat(bytes));
    let reading = |id| format!("bot#8|53|#ops|reading|8|alert|{id}");
    let redeem = |hash: &PasswordHash| format!("|50|8|zoe|{}", hash.as_str());
    let hash = PasswordHash::from_stored("$pw");
    for (valid, invalid) in [
        ("ann#1|48|revoke|7", "ann#1|47|revoke|7"),
        ("ann#1|53|#ops|revoke|7", "ann#1|47|#ops|revoke|7"),
        (&format!("ann#1|48|reset|bob|{secrets}"), &format!("ann#1|47|reset|bob|{secrets}")),
        ("ann#1|43|picture|ann|", "ann#1|47|picture|ann|"),
        ("ann#1|69|remove|7", "ann#1|47|remove|7"),
        (&format!("ann#1|77|7|{}", i64::MAX), &format!("ann#1|77|7|{}", 1_u64 << 63)),
        (&invite(LINK_ROOMS_MAX), &invite(LINK_ROOMS_MAX + 1)),
        (&topic(TOPIC_BYTES_MAX), &topic(TOPIC_BYTES_MAX + 1)),
        (&reading(MESSAGE_ID_MAX), &reading(MESSAGE_ID_MAX + 1)),
        (&redeem(&hash), &redeem(&PasswordHash::suspended(Some(&hash)))),
    ] {
        assert_eq!([valid, invalid].map(|line| Command::parse(line).is_some()), [true, false], "{valid}");
    }
}

#[test]
fn the_web_port_can_only_record_a_reading_which_need_not_have_a_message() {
    assert_eq!(IntegrationChange::parse_reading("#ops|revoke|8"), None);
    let action = IntegrationChange::parse_reading("#ops|reading|8|ignored|0").map(|change| change.action);
    assert!(matches!(action, Some(IntegrationAction::RecordReading(.., None))), "{action:?}");
}

#[test]
fn a_change_has_no_final_line_for_an_outcome_that_it_cannot_have() {
    for step in [
        "ann admin|revoke|7",
        "ann archive|#ops",
        "ann integration|#ops|revoke|7",
        "bot#8|53|#ops|reading|8|alert|9",
        "ann unsend|7",
        "ann pin|7",
    ] {
        assert_eq!([Outcome::Noted, Outcome::Deleted].map(|it| change(step).answer(&it).is_some()), [true, false]);
    }
}

#[test]
fn a_change_concerns_the_room_and_the_account_that_it_names() {
    for step in ["ann admin|owner|#ops|bob", "ann join|#ops|bob", "ann#1|53|#ops|create|page|bob|SECRETS"] {
        let concerned = ["#ops", "bob", "cyd"].map(|name| change(step).concerns(&Name::from_stored(name)));
        assert_eq!(concerned, [true, true, false], "{step}");
    }
}

#[test]
fn only_a_lack_of_permission_is_explained_by_the_rooms_rules() {
    assert_eq!(change("ann end|#ops").refusal(ErrCode::NotAMember), crate::Refusal::about(ErrCode::NotAMember, "#ops"));
}
