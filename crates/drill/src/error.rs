//! The errors that keep a drill from reaching a verdict.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

/// Why a drill, or a step of one, could not be carried out.
#[derive(Debug, thiserror::Error)]
pub enum DrillError {
    /// The operating system refused something.
    #[error("{what}: {source}")]
    Io {
        /// The operation that failed.
        what: String,
        /// The operating system's error.
        source: io::Error,
    },
    /// A condition did not come true within its deadline.
    #[error("timed out after {waited:?} while waiting for: {what}")]
    Timeout {
        /// The condition that the drill waited for.
        what: String,
        /// How long the test waited for the condition.
        waited: Duration,
    },
    /// The server closed the connection without first sending a `bye` line with the reason.
    #[error("the server closed the connection")]
    Closed,
    /// The server sent this `bye` line, after which it closes the connection.
    #[error("the server closed the connection with {0:?}")]
    Bye(String),
    /// The server sent a line that the protocol does not allow at that point.
    #[error("protocol violation ({what}): {line:?}")]
    Protocol {
        /// What was expected, or which rule the line breaks.
        what: &'static str,
        /// The offending line.
        line: String,
    },
    /// A request did not get the answer that the drill needs to continue.
    #[error("{request:?} was answered {answer:?}")]
    Refused {
        /// The request that was sent.
        request: String,
        /// The `ok`, `err` or `retry` line that ended the server's reply.
        answer: String,
    },
    /// A replica's process ended by itself.
    #[error("replica {id} exited unexpectedly ({status}); its last log lines are above")]
    Ended {
        /// The replica's id.
        id: u16,
        /// The exit status of its process.
        status: ExitStatus,
    },
    /// A replica is not in the state that an operation needs: for example, it is not running.
    #[error("replica {id} is {state}")]
    WrongState {
        /// The replica's id.
        id: u16,
        /// The state that the replica is in.
        state: &'static str,
    },
    /// This machine lacks something that the drill needs, so nothing was tested. The text says what.
    #[error("{0}")]
    Skip(String),
    /// There are too few free ports below the ephemeral range. Free some, or widen the range.
    #[error("found only {found} of {wanted} free ports on 127.0.0.1")]
    Ports {
        /// How many free ports were found.
        found: usize,
        /// How many ports are needed.
        wanted: usize,
    },
}

impl DrillError {
    /// Returns a function that wraps an I/O error with what was tried: `.map_err(DrillError::io("read the log"))`.
    pub fn io(what: impl Into<String>) -> impl FnOnce(io::Error) -> DrillError {
        let what = what.into();
        move |source| DrillError::Io { what, source }
    }
}
