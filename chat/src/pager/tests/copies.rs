//! Which alerts open an incident: copies of notifications, late resolves, and full rooms.

use super::*;
use crate::pager::IncidentScope;

const FIRING: &str = "monitor|11|100||trigger|#ops||k|down";
const RESOLVED: &str = "monitor|12|200||resolve|#ops|k";

#[test]
fn a_copy_gets_the_first_reply_until_the_sender_resolves() {
    let mut world = rotation();
    let id = world.open(FIRING);
    world.request("bob", "monitor|13|150||trigger|#ops||k|two are down");
    assert_eq!(world.request("bob", FIRING), format!("ok|triggered|{id}|new"));
    assert_eq!(world.effects, []);
    assert_eq!(world.request("bob", RESOLVED), "ok|counted|1");
    world.open(FIRING);
}

#[test]
fn a_persons_resolve_silences_copies_for_two_minutes_or_until_the_senders_resolve() {
    let mut world = rotation();
    let id = world.open(FIRING);
    world.request("ann", &format!("resolve|{id}"));
    world.wait(119);
    world.request("bob", FIRING);
    assert_eq!(world.unresolved(), 0);
    world.wait(1);
    let id = world.open(FIRING);
    world.request("ann", &format!("resolve|{id}"));
    world.request("bob", RESOLVED);
    world.open(FIRING);
}

#[test]
fn a_repeated_or_late_resolve_closes_no_newer_incident() {
    let mut world = rotation();
    world.open(FIRING);
    world.request("bob", RESOLVED);
    world.wait(7_200);
    world.open(FIRING);
    assert_eq!(world.request("bob", RESOLVED), "ok|counted|0");
    world.request("bob", "monitor|14|300||trigger|#ops||k|down");
    assert_eq!(world.request("bob", "monitor|15|299||resolve|#ops|k"), "ok|counted|0");
    assert_eq!(world.request("bob", "monitor|16|300||resolve|#ops|k"), "ok|counted|1");
}

#[test]
fn a_monitors_key_stays_valid_while_format_16_is_enabled() {
    let command = Command::parse("bob#2|@k|monitor|1|2|3h|35|#ops||k||down").expect("a command");
    let plain = Command::parse("bob#2|@k|35|#ops||k||down").expect("a command");
    assert_eq!((command.request_digest(), command.name()), (plain.request_digest(), "trigger"));
}

#[test]
fn alerts_beyond_the_limit_join_one_incident_that_is_listed_and_pages_again() {
    let mut world = rotation();
    for key in 0..INCIDENTS_MAX {
        world.open(&format!("trigger|#ops||{key}|pod restarts"));
    }
    let id = world.open("trigger|#ops||db|the database is down");
    assert_eq!(world.request("bob", "resolve|#ops|db"), "ok|counted|0", "it stands for other alerts too");
    for request in ["trigger|#ops||other|the database is down", "heartbeat|#ops|backup|fail"] {
        world.log_result(id, "1|accepted||");
        world.request("ann", "acknowledge|#ops");
        world.request("bob", request);
        let incident = world.incident(id);
        assert_eq!((incident.acknowledged_by, incident.timer.map(Timer::due)), (None, Some(Millis(0))));
        assert_eq!(incident.round, []);
    }
    assert_eq!(world.unresolved(), INCIDENTS_MAX as u64 + 1);
    let account = AccountId(1);
    let listed = world.read(reads::SelectIncidents { account, scope: IncidentScope::All });
    assert!(listed.contains(&MessageId(id)));
    let page = world.read(reads::ConfirmPage {
        room: ROOM,
        account,
        steps: vec![world.incident(id).step()],
        may_be_logged: false,
    });
    assert!(matches!(page, Some(page) if page.text.ends_with("heartbeat backup failed")));
}
