//! Lets a test decide what a terminal types. The checkers still see every line.

use super::{Connection, PASSWORD};
use crate::checkers::ensure;
use crate::world::{MS, SECOND, Time, World};

/// The time within which a scripted request must be answered, including its retries.
const ANSWERED_MAX: Time = 60 * SECOND;

impl World {
    /// Connects a terminal to a host and logs it in. The account is created if it does not exist.
    pub fn log_terminal_in(&mut self, terminal: usize, host: usize, name: &str) {
        let deadline = self.now + ANSWERED_MAX;
        loop {
            self.reset_connection(terminal);
            self.connect_terminal(terminal, host);
            // A small buffer would delay the answers, and tests measure times from them.
            if let Some(connection) = &mut self.terminals[terminal].connection {
                connection.send_buffer_bytes = 1 << 20;
            }
            let exists = self.checkers.model.living().any(|(living, _)| living == name);
            let request = if exists { "login" } else { "create" };
            let answer = self.ask(terminal, &format!("{request}|{name}|{PASSWORD}"));
            if answer.starts_with("ok|") {
                return;
            }
            ensure!(Serves, self.now < deadline, "{name} cannot log in: {answer:?}");
            self.run_until(self.now + 100 * MS);
        }
    }

    /// Runs until the sessions have answered all that was typed. A test page can hold up the requests behind it for many seconds.
    pub fn await_typed_requests(&mut self) {
        let deadline = self.now + ANSWERED_MAX;
        let is_waiting =
            |one: &Connection| one.core.is_some() && !one.dead && !one.ended && one.conversation.pending_count() > 0;
        while let Some(terminal) = self.terminals.iter().position(|one| one.connection.as_ref().is_some_and(is_waiting))
        {
            ensure!(Serves, self.now < deadline, "terminal {terminal} gets no answer");
            self.run_until(self.now + 20 * MS);
        }
    }

    /// Types a request, and returns its final line. That is empty if the connection ends first.
    pub fn ask(&mut self, terminal: usize, line: &str) -> String {
        self.ask_all(terminal, vec![line.to_owned()]).pop().unwrap_or_default()
    }

    /// Types requests without waiting in between, and returns their final lines. Together they must fit the session's input buffer.
    pub fn ask_all(&mut self, terminal: usize, lines: Vec<String>) -> Vec<String> {
        let Some(from) = self.terminals[terminal].connection.as_ref().map(|connection| connection.checked) else {
            return Vec::new();
        };
        self.type_lines(terminal, lines);
        let deadline = self.now + ANSWERED_MAX;
        while let Some(connection) = &self.terminals[terminal].connection {
            if connection.conversation.pending_count() == 0 {
                let output = String::from_utf8_lossy(&connection.output[from..connection.checked]);
                let is_final = |line: &&str| ["ok|", "err|", "retry|"].iter().any(|start| line.starts_with(start));
                return output.lines().filter(is_final).map(str::to_owned).collect();
            }
            ensure!(Serves, self.now < deadline, "terminal {terminal} gets no answer");
            self.run_until(self.now + MS);
        }
        Vec::new()
    }
}
