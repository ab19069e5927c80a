//! Which tickets count as the client's own.

use super::extras::{alice, hears};
use crate::ClientExtras;

#[test]
fn a_supplied_ticket_is_never_adopted() {
    let mut session = alice(&ClientExtras::default());
    session.request(b"login|bob|ticket-1");
    assert_eq!(
        hears(&mut session, &["ok|login|bob|0", "ok|chats|0"]),
        ["login|bob|ticket-1", "known: []", "chats|1000"]
    );
    session.adopt_ticket("ticket-1".to_owned());
    session.end_tickets();
    assert_eq!(hears(&mut session, &[]), [""; 0]);
}

#[test]
fn the_login_ticket_stays_valid_once_the_program_has_been_given_it() {
    let mut session = alice(&ClientExtras::default());
    session.request(b"login|bob|secret");
    hears(&mut session, &["ok|login|bob|0", "ok|ticket|ticket-1", "ok|chats|0"]);
    session.lost();
    session.connected();
    hears(&mut session, &["hello|1|2|c|0", "ok|ack|0", "ok|login|bob|0", "ok|chats|0"]);
    session.request(b"ticket");
    assert_eq!(hears(&mut session, &["ok|ticket|ticket-1"]), ["ticket", "known: []"]);
    session.end_tickets();
    assert_eq!(hears(&mut session, &[]), [""; 0]);
}
