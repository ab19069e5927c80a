//! Directed tests of what a connection receives.

use super::TERMINALS;
use crate::checkers::sha256;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::world::{MS, SECOND, World};

impl World {
    /// Sends a request on a new session of the web port. Returns its final line, or the refusal of the key.
    pub fn ask_with_key(&mut self, host: usize, purpose: &str, key: &str, request: &str) -> String {
        let terminal = TERMINALS - 1;
        self.reset_connection(terminal);
        self.open_session(terminal, host, true);
        let answer = self.ask(terminal, &format!("key|{purpose}||{key}"));
        if answer.starts_with("ok|") { self.ask(terminal, request) } else { answer }
    }
}

/// A replica that was stopping refused a `login`, and went on to show the messages of the previous account.
#[test]
fn a_login_that_a_stopping_replica_refuses_ends_the_previous_login() {
    let mut world = World::new(7, Some(Scenario::plain(SECOND)), Trace::off());
    world.clients_enabled = false;
    world.run_for(3 * SECOND);
    let leader = world.leader().expect("there is a leader");
    let follower = (leader + 1) % 3;
    for (terminal, host, name) in [(0, follower, "pat"), (1, leader, "pim")] {
        world.log_terminal_in(terminal, host, name);
        assert!(world.ask(terminal, "join|#ops").starts_with("ok|"));
    }

    // The replica begins to stop while the first request waits for its disk. The refusals of the others fill the output, which keeps the
    // session open.
    world.hosts[follower].hung_disk_until = world.now + 200 * MS;
    let connection = world.terminals[0].connection.as_mut().expect("it is connected");
    connection.send_buffer_bytes = 16 << 10;
    connection.not_reading_until = world.now + SECOND;
    let lines = ["passwd|pw", "login|pim|pw"].into_iter().chain(["ping"; 1_500]);
    world.type_lines(0, lines.map(str::to_owned).collect());
    world.run_for(MS / 2);
    world.stop(follower, chat::ByeCode::Draining);
    world.run_for(400 * MS);
    assert!(world.ask(1, "send|#ops|x1").starts_with("ok|sent|"));
    world.run_for(10 * MS);
    let connection = world.terminals[0].connection.as_ref().expect("it is still connected");
    assert!(
        !connection.ended && String::from_utf8_lossy(&connection.output).contains("ok|passwd|pat\nretry|DRAINING|")
    );

    world.resume_reading();
    world.run_for(SECOND);
    assert!(!world.terminals[0].is_connected());
    assert_eq!(world.checkers.deliveries.shown, 0);
}

/// Each kind of connection is at another replica than the one that revokes, and its replica applies the revocation late.
#[test]
fn a_revocation_logs_out_the_connections_of_its_ticket() {
    // The request, and whether it logs out the connection that has only created the ticket.
    for (request, ends_creator) in [("ticket|end|pat|HASH", false), ("device|remove|ID", true)] {
        let mut world = World::new(7, Some(Scenario::plain(SECOND)), Trace::off());
        world.clients_enabled = false;
        world.run_for(3 * SECOND);
        let leader = world.leader().expect("there is a leader");
        let follower = (leader + 1) % 3;
        for (terminal, host) in [(0, leader), (1, follower), (2, follower), (3, follower)] {
            world.log_terminal_in(terminal, host, "pat");
        }
        let ticket = world.ask(1, "ticket").replace("ok|ticket|", "");
        assert!(world.ask(2, &format!("login|pat|{ticket}")).starts_with("ok|"));
        let (_, account) = world.terminal_accounts()[0];
        let id = world.checkers.model.tickets.ids_at(account, u64::MAX - 1)[0];

        world.hosts[follower].hung_disk_until = world.now + 200 * MS;
        let request = request.replace("HASH", &sha256(&ticket)).replace("ID", &id.to_string());
        assert!(world.ask(0, &request).starts_with("ok|"));
        assert!(world.ask(0, "send|pat|x1").starts_with("ok|"));
        let answers = [1, 2, 3].map(|terminal| world.ask(terminal, "history"));
        let is_out = answers.each_ref().map(|answer| answer.starts_with("err|NOT_LOGGED_IN|"));
        assert_eq!(is_out, [ends_creator, true, false], "{request}: {answers:?}");
    }
}

#[test]
fn the_eviction_of_a_ticket_logs_nobody_out_and_leaves_its_connection_listed() {
    let mut world = World::new(7, Some(Scenario::plain(SECOND)), Trace::off());
    world.clients_enabled = false;
    world.run_for(3 * SECOND);
    for terminal in [0, 1] {
        world.log_terminal_in(terminal, terminal, "pat");
    }
    let login = world.ask(0, "ticket").replace("ok|ticket|", "login|pat|");
    assert!(world.ask(1, &login).starts_with("ok|"));
    world.ask_all(0, vec!["ticket".to_owned(); 20]);
    assert!(world.ask(1, "history").starts_with("ok|"));
    assert_eq!(world.ask(0, "device"), "ok|device|21");
    let (_, account) = world.terminal_accounts()[0];
    let id = world.checkers.model.tickets.former_ids(account)[0];
    assert!(world.ask(0, &format!("device|remove|{id}")).starts_with("ok|"));
    assert!(world.ask(1, "history").starts_with("err|NOT_LOGGED_IN|"));
    assert_eq!(world.ask(0, "device"), "ok|device|20");
    assert!(world.ask(1, &login).starts_with("err|WRONG_PASSWORD|"));
}
