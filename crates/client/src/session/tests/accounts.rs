//! Tests of a session after a password change or an unknown event.

use super::*;
use crate::options::Remember;

/// A session, and what came out of it since the last look.
struct Client {
    session: ClientSession,
    sent: Vec<String>,
    told: Vec<Event>,
    replies: Vec<String>,
}

impl Client {
    /// Alice, logged in with her password at a replica.
    fn alice(remember: Remember) -> Client {
        let options = ClientOptions { remember, ..ClientOptions::new(Vec::new()) };
        let session = ClientSession::new("k".to_owned(), &options);
        let mut alice = Client { session, sent: Vec::new(), told: Vec::new(), replies: Vec::new() };
        alice.connects();
        alice.asks("login|alice|old");
        alice.hears(&["ok|login|alice|0"]);
        if remember != Remember::Password {
            alice.hears(&["ok|ticket|ticket-1"]);
        }
        alice.hears(&["ok|chats|0"]);
        alice
    }

    fn connects(&mut self) {
        self.session.connected();
        self.hears(&["hello|1|1|test|c0ffee", "ok|ack|0"]);
    }

    fn asks(&mut self, line: &str) {
        self.session.request(line.as_bytes());
        self.look();
    }

    fn hears(&mut self, lines: &[&str]) {
        self.sent = Vec::new();
        self.told = Vec::new();
        self.replies = Vec::new();
        for line in lines.iter() {
            self.session.line(line);
        }
        self.look();
    }

    fn look(&mut self) {
        while let Some(output) = self.session.output() {
            match output {
                LinkAction::Line(line) => self.sent.push(String::from_utf8(line).expect("UTF-8")),
                LinkAction::Emit(event) => self.told.push(event),
                LinkAction::Reply(_, reply) => self.replies.push(reply.final_line.to_string()),
                _ => {}
            }
        }
    }
}

#[test]
fn after_a_new_password_elsewhere_the_old_one_is_not_tried_again() {
    for remember in [Remember::Password, Remember::Ticket] {
        let mut alice = Client::alice(remember);
        alice.hears(&["note|LOGGED_OUT|the password was changed"]);
        assert!(matches!(&alice.told[..], [Event::Note(note)] if note.code == "LOGGED_OUT"), "{:?}", alice.told);
        assert_eq!(alice.sent, [""; 0]);
        alice.session.lost();
        alice.connects();
        assert_eq!(alice.sent, ["ack|0"], "no login");
        alice.asks("send|#ops|hello");
        alice.hears(&["@k.1|err|NOT_LOGGED_IN|log in first"]);
        assert_eq!((alice.replies.len(), alice.sent.len()), (1, 0), "it is refused once");
    }
}

#[test]
fn a_password_that_was_changed_during_an_outage_is_tried_once() {
    let mut alice = Client::alice(Remember::Password);
    alice.session.lost();
    alice.connects();
    assert_eq!(alice.sent, ["ack|0", "login|alice|old"]);
    alice.hears(&["err|WRONG_PASSWORD|no"]);
    assert!(matches!(&alice.told[..], [Event::LoginLost(_)]), "{:?}", alice.told);
    assert_eq!(alice.sent, [""; 0]);
    alice.session.lost();
    alice.connects();
    assert_eq!(alice.sent, ["ack|0"]);
}

#[test]
fn a_client_logs_in_again_after_its_own_password_change_logs_it_out() {
    let mut alice = Client::alice(Remember::Password);
    alice.asks("passwd|new");
    alice.session.lost();
    alice.connects();
    alice.hears(&["ok|login|alice|0"]);
    assert_eq!(alice.sent, ["chats|1000", "login|alice|new"], "it finds out whether that was done");
    // It takes effect only now.
    alice.hears(&["note|LOGGED_OUT|the password was changed", "err|NOT_LOGGED_IN|log in first", "ok|login|alice|0"]);
    assert_eq!((alice.told.len(), &alice.replies[..]), (0, &["ok|passwd|alice".to_owned()][..]));
    alice.session.lost();
    alice.connects();
    assert_eq!(alice.sent, ["ack|0", "login|alice|new"]);
}

#[test]
fn an_unknown_event_is_reported_and_does_not_disturb_the_history() {
    let mut alice = Client::alice(Remember::Password);
    alice.asks("history|bob");
    alice.hears(&[
        "event|bob|2026-11-21T14:40:00.000Z|created|bob|8",
        "past|9|bob|alice|2026-11-21T14:40:00.000Z|hi",
        "ok|history|1",
    ]);
    assert!(matches!(&alice.told[..], [Event::Happened(event)] if event.what == "created" && event.value == "8"));
    assert_eq!(alice.replies, ["ok|history|1"]);
    alice.hears(&["event|bob|2026-11-21T14:40:00.000Z|created|bob|10", "msg|11|bob|alice|2026-11-21T14:40:00.000Z|hi"]);
    assert!(matches!(&alice.told[..], [Event::Happened(_), Event::Message(message)] if message.id.0 == 11));
}
