//! What the admin, the operator and a room are told when an account is suspended or closed.

use drill::wait_until;

use super::{PASSWORD, create_admin, create_link};
use crate::support::harness::{PATIENCE, says, together, with_web_ports};
use crate::support::person::Person;

#[test]
#[ignore = "slow"]
fn a_leavers_invitation_and_keys_are_named_to_the_admin_the_operator_and_the_room() {
    let _turn = together();
    let cluster = with_web_ports("");
    let mut ann = create_admin(&cluster, "ann");
    ann.expect("join|#ops", "ok|*");
    let (link, token) = create_link(&mut ann, "admin|invite|1d|10|#ops");
    let mut dan = Person::at(&cluster, 2);
    dan.expect(&format!("redeem|{token}|dan|{PASSWORD}"), "ok|*");
    dan.expect("join|#dans", "ok|*");
    dan.expect("set|#dans|access|closed", "ok|*");
    dan.expect("join|#dans|ann", "ok|*");
    let [page, calendar] = ["page|grafana", "calendar|shifts"]
        .map(|key| dan.asks(&format!("integration|#dans|create|{key}")).split('|').nth(2).expect("an id").to_owned());

    let report = [
        format!("access|invite|{link}|revoked|ann|#ops"),
        format!("access|page|{page}|works|grafana|#dans"),
        format!("access|calendar|{calendar}|stopped|shifts|#dans"),
    ];
    assert_eq!(ann.reply_to("admin|suspend|dan").data, report);
    Person::at(&cluster, 3).expect(&format!("redeem|{token}|dan2|{PASSWORD}"), "err|FORBIDDEN|*");
    let is_told = || {
        let history = ann.reply_to("history|#dans");
        format!("{history:?}").contains(&format!("dan is suspended, and has created the page key {page}")).then_some(())
    };
    wait_until("the room is told", PATIENCE, is_told).expect("it is");

    for action in [&["suspend", "dan"][..], &["close", "dan", "--yes"]] {
        let printed = says(&cluster, 0, &[&["account"], action].concat());
        for line in [
            format!("revoked invitation {link} of ann for #ops"),
            format!("the page key {page} of grafana for #dans keeps working"),
            format!("stopped the calendar key {calendar} of shifts for #dans"),
        ] {
            assert!(printed.contains(&line), "{printed}");
        }
    }
}
