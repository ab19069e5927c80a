//! Looks for a replica that has a leader, while the client stays connected to one that has none.
//!
//! The client moves only when there is a better place. So an election, or a cluster without a majority, costs no login. The scout keeps
//! one connection to each other replica, and asks for its `status`, which needs neither an account nor a majority.

use std::io;
use std::time::Duration;

use chat::{NoteCode, OkLine, Reply, ServerLine};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::dialer::DialTarget;
use super::options::back_off;
use super::wire::LineStream;

/// The pause between `status` requests while an election may be under way.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The number of `status` requests that a scout sends to a replica before it slows down to [`SLOW_POLL_INTERVAL`].
const FAST_POLLS: u32 = 12;

/// The pause between later `status` requests. A replica that has reported an outage also announces when it serves again.
const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(2);

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// A replica that has recently failed this client is asked this much later than the others.
const FAILED_DELAY: Duration = Duration::from_secs(1);

/// The first pause after a failed connection, as an argument of [`back_off`]: up to 400 ms.
const FIRST_BACK_OFF: u32 = 3;

/// A connection to a replica that has a leader.
pub(crate) struct ServingReplica {
    pub(crate) server: usize,
    pub(crate) stream: LineStream,
    /// The `hello` line of the replica, which the scout has already read from the stream.
    pub(crate) hello: String,
}

/// A background search for a replica that has a leader. Dropping it closes all its connections.
pub(crate) struct LeaderScout(JoinSet<ServingReplica>);

impl LeaderScout {
    /// Starts to watch replicas of the cluster `cluster_id`. Each target is paired with whether it has recently failed.
    pub(crate) fn start(targets: impl Iterator<Item = (DialTarget, bool)>, cluster_id: &str) -> LeaderScout {
        let mut watches = JoinSet::new();
        for (target, has_failed) in targets {
            let start_at = Instant::now() + if has_failed { FAILED_DELAY } else { Duration::ZERO };
            watches.spawn(watch(target, cluster_id.to_owned(), start_at));
        }
        LeaderScout(watches)
    }

    /// Waits until a replica has a leader. Cancel-safe.
    pub(crate) async fn found(&mut self) -> ServingReplica {
        match self.0.join_next().await {
            Some(Ok(found)) => found,
            _ => std::future::pending().await,
        }
    }
}

async fn watch(target: DialTarget, cluster_id: String, mut start_at: Instant) -> ServingReplica {
    let mut failures = FIRST_BACK_OFF;
    loop {
        sleep_until(start_at).await;
        if let Ok(found) = watch_connection(&target, &cluster_id).await {
            return found;
        }
        start_at = Instant::now() + back_off(failures);
        failures = failures.saturating_add(1);
    }
}

async fn watch_connection(target: &DialTarget, cluster_id: &str) -> io::Result<ServingReplica> {
    let mut stream = target.dial().await?;
    let hello = next_line(&mut stream).await?;
    if !matches!(ServerLine::parse(&hello), ServerLine::Hello { cluster_id: theirs, .. } if theirs == cluster_id) {
        return Err(io::Error::other("it is not a replica of this cluster"));
    }
    let mut watched = WatchedReplica { stream, has_outage: false };
    let mut polls = 0_u32;
    while !timeout(ANSWER_TIMEOUT, watched.check_leader()).await?? {
        polls = polls.saturating_add(1);
        if watched.has_outage || polls > FAST_POLLS {
            let deadline = Instant::now() + SLOW_POLL_INTERVAL;
            if let Ok(note) = timeout_at(deadline, watched.read(|_| Some(()))).await {
                note?;
            }
        }
        // When a whole cluster recovers, this also gives the client's own replica the time to say so.
        sleep_until(Instant::now() + POLL_INTERVAL).await;
    }
    Ok(ServingReplica { server: target.server, stream: watched.stream, hello })
}

struct WatchedReplica {
    stream: LineStream,
    /// Whether the replica's last `note` line said that it cannot serve.
    has_outage: bool,
}

impl WatchedReplica {
    async fn check_leader(&mut self) -> io::Result<bool> {
        self.stream.output.extend_from_slice(b"status|\n");
        // An `err` answers a `PROXY` line that is not accepted.
        let answer = |line: &ServerLine<'_>| match line {
            ServerLine::Final { reply: Reply::Ok(OkLine::Status { leader, .. }), .. } => Some(leader.is_some()),
            ServerLine::Final { reply: Reply::Retry { .. }, .. } => Some(false),
            _ => None,
        };
        Ok(self.read(answer).await? && !self.has_outage)
    }

    /// Reads lines until `pick` returns a value for one. Cancel-safe.
    async fn read<T>(&mut self, pick: impl Fn(&ServerLine<'_>) -> Option<T>) -> io::Result<T> {
        loop {
            let line = next_line(&mut self.stream).await?;
            let line = ServerLine::parse(&line);
            if let ServerLine::Note { code, .. } = &line {
                self.has_outage = outage_after(code.as_str()).unwrap_or(self.has_outage);
            }
            if let Some(picked) = pick(&line) {
                return Ok(picked);
            }
        }
    }
}

/// Returns whether a `note` line with this code means that the replica cannot serve (`true`) or can serve again
/// (`false`). Returns `None` if the note is about something else.
pub(crate) fn outage_after(code: &str) -> Option<bool> {
    if code == NoteCode::NoLeader.as_str() || code == NoteCode::NoQuorum.as_str() {
        return Some(true);
    }
    (code == NoteCode::QuorumBack.as_str()).then_some(false)
}

async fn next_line(stream: &mut LineStream) -> io::Result<String> {
    stream.wait_for_line().await?;
    Ok(String::from_utf8_lossy(&stream.take_line().unwrap_or_default()).into_owned())
}
