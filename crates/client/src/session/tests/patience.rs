//! Changes that have waited too long for a replica.

use std::time::{Duration, SystemTime};

use super::extras::{alice, hears};
use crate::ClientExtras;
use crate::session::LinkAction;

/// Makes a request, loses the connection, and connects again after this time. Returns the request if it is repeated, or else its reply.
fn outcome(extras: ClientExtras, request: &str, seconds: u64) -> String {
    let start = SystemTime::UNIX_EPOCH + Duration::from_hours(1000);
    let mut session = alice(&extras.fetching_on_demand());
    session.set_wall_clock(start);
    session.request(request.as_bytes());
    session.lost();
    session.set_wall_clock(start + Duration::from_secs(seconds));
    session.connected();
    hears(&mut session, &["hello|1|1|c|0", "ok|ack|0"]);
    session.line("ok|login|alice|0");
    session.line("ok|chats|0");
    let describe = |action| match action {
        LinkAction::Reply(_, reply) => Some(reply.final_line.to_string()),
        LinkAction::Line(line) => String::from_utf8(line).ok().filter(|line| line.ends_with(request)),
        _ => None,
    };
    std::iter::from_fn(|| session.output()).filter_map(describe).collect()
}

fn impatient() -> ClientExtras {
    ClientExtras::default().giving_up_on_late_changes()
}

#[test]
fn a_change_is_given_up_after_the_time_of_its_kind() {
    for (request, seconds) in [
        ("end|#ops", 60),
        ("leave|#ops|bob", 60),
        ("set|#ops|access|open", 60),
        ("edit|5|corrected", 60),
        ("trigger|#ops|||disk full", 900),
        ("set|#ops|topic|disks", 900),
        ("set|#ops|access|closed", 86_400),
        ("send|#ops|hello", 86_400),
    ] {
        assert_eq!(outcome(impatient(), request, seconds), format!("@k.1|{request}"));
        let late = outcome(impatient(), request, seconds + 1);
        assert!(late.starts_with("retry|UNKNOWN|"), "{request}: {late}");
    }
}

#[test]
fn reads_answers_and_the_changes_of_other_programs_wait_for_ever() {
    for (extras, request) in
        [(impatient(), "history|#ops"), (impatient(), "acknowledge|5"), (ClientExtras::default(), "end|#ops")]
    {
        assert!(outcome(extras, request, 1_000_000).ends_with(request), "{request}");
    }
}
