//! Who may send which request about people, pins and links.

use drill::{Cluster, wait_until};

use super::{PASSWORD, create_admin, create_link, create_ticket, log_in};
use crate::access::accounts::{done, operator};
use crate::support::harness::{PATIENCE, UNHURRIED, says, start, together};
use crate::support::person::Person;

const ROLES: [&str; 6] = ["anonymous", "member", "owner", "admin", "suspended", "ticket"];

const OK: &str = "ok";
const ANON: &str = "NOT_LOGGED_IN";
const DENY: &str = "FORBIDDEN";
const NO_ROOM: &str = "NO_SUCH_ROOM";
const OUTSIDE: &str = "NOT_A_MEMBER";
const NO_MSG: &str = "NO_SUCH_MESSAGE";

/// Each request, with its result for each of the [`ROLES`].
///
/// The member, the owner and the admin are in `#ops`, and only the first two are in the closed room `#secret`. The suspended account is an
/// admin whose login has been refused, and the ticket is the admin's. Each name in braces stands for a new message, link or name.
#[rustfmt::skip]
const TABLE: [(&str, [&str; 6]); 33] = [
    ("people",                            [ANON, OK,   OK,   OK,      ANON, OK]),
    ("whois|owner",                       [ANON, OK,   OK,   OK,      ANON, OK]),
    ("profile",                           [ANON, OK,   OK,   OK,      ANON, OK]),
    ("profile|name|Zoë O'Brien",          [ANON, OK,   OK,   OK,      ANON, OK]),
    ("profile|pause|1h",                  [ANON, OK,   OK,   OK,      ANON, OK]),
    ("profile|quiet|22:00-07:00[UTC]",    [ANON, OK,   OK,   OK,      ANON, OK]),
    ("pin|{ops}",                         [ANON, OK,   OK,   OK,      ANON, OK]),
    ("unpin|{ops}",                       [ANON, OK,   OK,   OK,      ANON, OK]),
    ("pins|#ops",                         [ANON, OK,   OK,   OK,      ANON, OK]),
    ("pin|{secret}",                      [ANON, OK,   OK,   NO_MSG,  ANON, NO_MSG]),
    ("pins|#secret",                      [ANON, OK,   OK,   OUTSIDE, ANON, OUTSIDE]),
    ("pin|{direct}",                      [ANON, DENY, DENY, NO_MSG,  ANON, NO_MSG]),
    ("mentions|{ops}",                    [ANON, OK,   OK,   OK,      ANON, OK]),
    ("mentions|{direct}",                 [ANON, OK,   OK,   NO_MSG,  ANON, NO_MSG]),
    ("set|#ops|topic_by|members",         [ANON, DENY, OK,   DENY,    ANON, DENY]),
    ("set|#ops|topic|Deploys",            [ANON, OK,   OK,   OK,      ANON, OK]),
    ("admin|invite|1d|1|#ops",            [ANON, DENY, DENY, OK,      ANON, DENY]),
    ("admin|invite|1d|1|#secret",         [ANON, DENY, DENY, NO_ROOM, ANON, DENY]),
    ("admin|reset|other",                 [ANON, DENY, DENY, OK,      ANON, DENY]),
    ("admin|reset|admin",                 [ANON, DENY, DENY, DENY,    ANON, DENY]),
    ("admin|setup",                       [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|links",                       [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|revoke|{link}",               [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|suspend|other",               [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|resume|other",                [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|resume|suspended",            [ANON, DENY, DENY, DENY,    ANON, DENY]),
    ("admin|erase|{ops}",                 [ANON, DENY, DENY, OK,      ANON, OK]),
    ("admin|erase|{secret}",              [ANON, DENY, DENY, NO_MSG,  ANON, NO_MSG]),
    ("admin|erase|{direct}",              [ANON, DENY, DENY, NO_MSG,  ANON, NO_MSG]),
    ("admin|owner|#secret|member",        [ANON, DENY, DENY, NO_ROOM, ANON, NO_ROOM]),
    ("admin|owner|#ops|member",           [ANON, DENY, DENY, OK,      ANON, OK]),
    ("link|{token}",                      [OK,   OK,   OK,   OK,      OK,   OK]),
    ("redeem|{token}|{name}|a password",  [OK,   OK,   OK,   OK,      OK,   OK]),
];

/// Creates the accounts and rooms, and returns one connection for each of the [`ROLES`].
fn set_up(cluster: &Cluster) -> [Person; 6] {
    drop(Person::new(cluster, 1, "other"));
    let [mut owner, mut member] = ["owner", "member"].map(|name| Person::new(cluster, 1, name));
    for person in [&mut owner, &mut member] {
        person.expect("join|#ops", "ok|join|*");
        person.expect("join|#secret", "ok|join|*");
    }
    owner.expect("set|#secret|access|closed", "ok|set|#secret");
    let mut admin = create_admin(cluster, "admin");
    admin.expect("join|#ops", "ok|join|*");
    let ticket = log_in(cluster, "admin", &create_ticket(&mut admin));

    let mut closed = create_admin(cluster, "suspended");
    done(&operator(cluster, &["suspend", "suspended"], ""));
    assert!(closed.sees_the_end().pop().is_some_and(|line| line.starts_with("bye|FORBIDDEN|")));
    let mut suspended = Person::at(cluster, 1);
    suspended.expect(&format!("login|suspended|{PASSWORD}"), "err|FORBIDDEN|*");
    [Person::at(cluster, 1), member, owner, admin, suspended, ticket]
}

/// Replaces each name in braces with a new message, link or name.
fn fill_in(request: &str, writer: &mut Person, inviter: &mut Person, role: &str) -> String {
    let mut request = request.replace("{name}", &format!("guest-of-{role}"));
    for (blank, chat) in [("{ops}", "#ops"), ("{secret}", "#secret"), ("{direct}", "member")] {
        if request.contains(blank) {
            request = request.replace(blank, &writer.sends(chat, "a step").1.to_string());
        }
    }
    if request.contains("{link}") || request.contains("{token}") {
        let (id, token) = create_link(inviter, "admin|invite|1d|1");
        request = request.replace("{link}", &id).replace("{token}", &token);
    }
    request
}

#[test]
#[ignore = "slow"]
fn each_role_may_send_exactly_the_requests_of_the_table() {
    let _turn = together();
    let cluster = start(1, UNHURRIED);
    let mut people = set_up(&cluster);
    let (mut writer, _) = Person::back(&cluster, 1, "owner");
    let mut inviter = log_in(&cluster, "admin", PASSWORD);
    let mut wrong = Vec::new();
    for (request, results) in TABLE {
        for ((role, person), expected) in ROLES.into_iter().zip(&mut people).zip(results) {
            let answer = person.insists(&fill_in(request, &mut writer, &mut inviter, role));
            let result = if answer.starts_with("ok|") { OK } else { answer.split('|').nth(1).unwrap_or_default() };
            if result != expected {
                wrong.push(format!("{role} sent {request}, and got {answer} instead of {expected}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");

    let log = || says(&cluster, 0, &["log", "-i", "1", "--kind", "admin"]);
    let is_complete = |log: &String| log.contains("|owner|#ops|member");
    let log =
        wait_until("the log has the last action", PATIENCE, || Some(log()).filter(is_complete)).expect("it is applied");
    for action in ["invite|1d|1|#ops", "reset|other", "revoke|", "suspend|other", "resume|other", "erase|"] {
        assert!(log.lines().any(|line| line.contains("admin#") && line.contains(action)), "{action}: {log}");
    }
}
