//! The settings of a client, its errors, and its back-off.

use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;

use super::wire::Tls;

const BACK_OFF_MIN: Duration = Duration::from_millis(50);

const BACK_OFF_MAX: Duration = Duration::from_secs(2);

/// Which undelivered messages a client fetches without being asked to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fetch {
    /// Fetches nothing, for a client that only sends.
    Nothing,
    /// Fetches after a reconnect. It gets all undelivered messages, because those that arrived meanwhile cannot be told from older ones.
    #[default]
    Missed,
    /// Fetches all undelivered messages after every login.
    Waiting,
}

/// What a client stores after a login with a password, so that it can log in again after a lost connection. A ticket is
/// a login token that the server issues. Using one spares the replica a password check, which takes 25 ms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Remember {
    /// Keeps only the password. This suits a short-lived client, because an account has at most 20 tickets.
    Password,
    /// Keeps a ticket, and the password in case the ticket is revoked.
    #[default]
    Both,
    /// Keeps only a ticket, and drops the password as soon as there is one.
    Ticket,
}

/// The settings of a [`Client`](super::Client).
#[derive(Clone, Debug)]
pub struct ClientOptions {
    /// `host:port` of each replica, in the order in which they are tried. The next one is tried, too, if one has not sent its greeting
    /// after 250 ms.
    pub servers: Vec<String>,
    /// The TLS implementation for all connections, in which case `servers` must name TLS ports. `None` means plain text.
    pub tls: Option<Arc<dyn Tls>>,
    /// The time limit for connecting to one replica, without the lookup of its name.
    pub connect_timeout: Duration,
    /// How long a replica may be silent while a request is unanswered before the client leaves it, even if it still
    /// greets new connections. This must be longer than the replicas' `request_timeout_ms`, which is how long they hold
    /// a request while the cluster has no leader.
    pub answer_timeout: Duration,
    /// After the replica has been silent for this long, the client opens a second connection as a probe. If the replica does not send its
    /// greeting there in time, the client switches to another one.
    pub probe_after: Duration,
    /// How long the replica may be silent, while no request is unanswered, before the client sends it a `ping`.
    pub ping_after: Duration,
    /// The time limit for the first connection. It begins when the address of a replica is known, or all lookups have failed.
    pub connect_give_up: Duration,
    /// How long requests are retried while the cluster answers none, once a first connection was made. [`Duration::MAX`] means for ever.
    pub give_up: Duration,
    /// Whether to ask each replica for its `status`, and add the replicas that it lists to `servers`.
    pub learn_servers: bool,
    /// Which undelivered messages are fetched.
    pub fetch: Fetch,
    /// Which credentials the client keeps in order to log in again after a lost connection.
    pub remember: Remember,
    /// The maximum number of unanswered requests, up to 512. With 1, requests take effect in their order under every failure; see
    /// [`crate`].
    pub in_flight_max: usize,
}

impl ClientOptions {
    /// Creates the default options for the replicas at these `host:port` addresses.
    pub fn new(servers: Vec<String>) -> ClientOptions {
        ClientOptions {
            servers,
            tls: None,
            connect_timeout: Duration::from_secs(2),
            answer_timeout: Duration::from_secs(20),
            probe_after: Duration::from_secs(2),
            ping_after: Duration::from_secs(5),
            connect_give_up: Duration::from_secs(5),
            give_up: Duration::from_secs(30),
            learn_servers: false,
            fetch: Fetch::default(),
            remember: Remember::default(),
            in_flight_max: 64,
        }
    }
}

/// Why a client could not connect to any replica.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ConnectError {
    /// `servers` is empty.
    #[error("no replica address was given: give at least one host:port")]
    NoServers,
    /// No replica answered.
    #[error("no replica answers at {servers} (the last one: {why}): start the cluster, or name other replicas")]
    NoReplica {
        /// The addresses that were tried.
        servers: String,
        /// The last error.
        why: String,
    },
    /// Every replica's certificate was refused, or none speaks TLS. The text names the last replica and its error.
    #[error("no safe connection to {0}")]
    Untrusted(String),
}

/// Why a request got no reply. After `Ended`, it is unknown whether the request took effect.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RequestError {
    /// The request was an empty line, which a replica would not answer.
    #[error("an empty line is not a request, and was not sent")]
    Empty,
    /// The line contains a line feed.
    #[error("a request is one line, without a line feed, and was not sent")]
    LineFeed,
    /// The client has ended.
    #[error("the client has ended: connect a new one")]
    Ended,
}

/// Returns the pause before retry number `attempt`, counted from 0. It doubles up to a limit, and has random jitter, so that the clients of
/// a dead replica do not all connect to the next one at the same moment.
pub(crate) fn back_off(attempt: u32) -> Duration {
    let full = BACK_OFF_MIN.saturating_mul(2_u32.saturating_pow(attempt)).min(BACK_OFF_MAX);
    full.mul_f64(0.5 + fastrand::f64() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn back_off_grows_to_its_bound() {
        for (attempt, full) in [(0, BACK_OFF_MIN), (1, BACK_OFF_MIN * 2), (40, BACK_OFF_MAX), (u32::MAX, BACK_OFF_MAX)]
        {
            let wait = back_off(attempt);
            assert!(wait >= full / 2 && wait <= full, "{attempt}: {wait:?}");
        }
    }
}
