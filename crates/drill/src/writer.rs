//! A writer that retries each message under its idempotency key, at any replica, until it gets `ok`, and a function that reads a mailbox
//! without changing it.

use std::net::SocketAddr;
use std::time::Duration;

use super::{DrillError, LineClient, Msg, wait_until};

/// The time limit for a reply. It exceeds the default `request_timeout_ms`, within which every request is answered.
const REPLY_WAIT: Duration = Duration::from_secs(5);
/// The time limit for each line while a whole mailbox is read.
const READ_WAIT: Duration = Duration::from_secs(30);

/// The name of an account that does not exist. For a message to it, the test's sender treats the `NO_SUCH_USER` error as success.
pub const NOBODY: &str = "nobody";

/// Sends messages from one account, and retries each under its idempotency key until it is acknowledged.
#[derive(Debug)]
pub struct KeyedWriter {
    account: String,
    /// The recipients, in turn.
    to: Vec<String>,
    sent: usize,
    has_keys: bool,
    addresses: Vec<SocketAddr>,
    turn: usize,
    client: Option<LineClient>,
    refusals: usize,
}

impl KeyedWriter {
    /// Creates a client that sends from the existing `account` to `to`. It uses the first of `addresses`, and moves to the next when one
    /// fails.
    pub fn new(account: &str, to: &str, addresses: Vec<SocketAddr>) -> Self {
        let account = account.to_owned();
        let to = vec![to.to_owned()];
        Self { account, to, sent: 0, has_keys: true, addresses, turn: 0, client: None, refusals: 0 }
    }

    /// Makes successive messages go to these accounts, round-robin.
    #[must_use]
    pub fn to_each(self, to: Vec<String>) -> Self {
        Self { to, ..self }
    }

    /// Sends no idempotency keys, like a person who uses `nc`: a refused message goes to the next replica as a new one. It is an error if
    /// the client cannot tell whether a message was stored.
    #[must_use]
    pub fn without_keys(self) -> Self {
        Self { has_keys: false, ..self }
    }

    /// Switches to these replicas. The current connection is kept if it leads to one of them.
    pub fn redirect(&mut self, addresses: Vec<SocketAddr>) {
        let current = self.addresses[self.turn];
        let kept = addresses.iter().position(|&address| address == current);
        if kept.is_none() {
            self.client = None;
        }
        self.turn = kept.unwrap_or_default();
        self.addresses = addresses;
    }

    /// Moves to the next replica, as a client does whose replica is gone.
    fn move_on(&mut self) {
        self.client = None;
        self.turn = (self.turn + 1) % self.addresses.len();
    }

    /// Returns how often this client got a `retry` reply, or lost its connection.
    pub fn refusals(&self) -> usize {
        self.refusals
    }

    /// Sends `text` with the idempotency key `key` until it is acknowledged. Returns the message's id, or 0 if the recipient is [`NOBODY`].
    ///
    /// # Errors
    /// [`DrillError::Timeout`] when no replica says `ok` in time; [`DrillError::Refused`] for an `err|`;
    /// [`DrillError::Protocol`].
    pub fn send(&mut self, key: &str, text: &str, timeout: Duration) -> Result<u64, DrillError> {
        let to = &self.to[self.sent % self.to.len()];
        let is_to_nobody = to == NOBODY;
        let request = if self.has_keys { format!("@{key}|5|{to}|{text}") } else { format!("5|{to}|{text}") };
        self.sent += 1;
        wait_until(&format!("{request:?} is acknowledged"), timeout, || match self.attempt(&request) {
            Ok(answer) if is_to_nobody && answer.starts_with("err|NO_SUCH_USER|") => Some(Ok(0)),
            Ok(answer) if answer.starts_with("retry|") && (self.has_keys || !answer.starts_with("retry|UNKNOWN|")) => {
                self.refusals += 1;
                // The cause may persist at this replica, so another one is tried.
                if self.addresses.len() > 1 {
                    self.move_on();
                }
                None
            }
            Ok(answer) => Some(id_of_sent(&request, &answer)),
            Err(error @ DrillError::Protocol { .. }) => Some(Err(error)),
            Err(error @ (DrillError::Closed | DrillError::Timeout { .. })) if !self.has_keys => Some(Err(error)),
            // Whatever broke, the key makes it safe to ask elsewhere.
            Err(_) => {
                self.refusals += 1;
                self.move_on();
                None
            }
        })?
    }

    fn attempt(&mut self, request: &str) -> Result<String, DrillError> {
        let client = match &mut self.client {
            Some(client) => client,
            None => {
                let client = LineClient::visit(self.addresses[self.turn], &self.account, REPLY_WAIT)?;
                self.client.insert(client)
            }
        };
        let answer = client.request(request)?.last;
        client.pushes_so_far();
        Ok(answer)
    }
}

fn id_of_sent(request: &str, answer: &str) -> Result<u64, DrillError> {
    let fields: Vec<&str> = answer.split('|').collect();
    let id = match fields.as_slice() {
        ["ok", "sent" | "queued", _, id, _time] => id.parse().ok(),
        _ => None,
    };
    id.ok_or_else(|| DrillError::Refused { request: request.to_owned(), answer: answer.to_owned() })
}

/// Returns all undelivered messages of an account, oldest first. Reads in manual mode, so that they stay undelivered.
pub fn read_mailbox(address: SocketAddr, account: &str) -> Result<Vec<Msg>, DrillError> {
    LineClient::visit(address, account, READ_WAIT)?.request_ok("6|")?.messages()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledgement_names_the_id() {
        assert_eq!(id_of_sent("r", "ok|queued|bob|71|2026-11-21T14:40:00.000Z").expect("well-formed"), 71);
        for answer in ["ok|sent|bob|7", "ok|sent|bob|x|y", "err|NO_SUCH_USER|x", "ok|ping|1|2"] {
            assert!(id_of_sent("r", answer).is_err(), "{answer}");
        }
    }
}
