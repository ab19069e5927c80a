//! Chooses the replicas to try, and connects to the first of them that greets.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::options::{ClientOptions, back_off};
use super::resolver::NEXT_ADDRESS_AFTER;
use super::wire::{LineStream, Tls};

/// The time limit for the TLS handshake, and then for the greeting. Each takes one round trip.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);

/// What is needed to open a connection to one replica.
#[derive(Clone)]
pub(crate) struct DialTarget {
    /// The position of this replica in `ClientOptions::servers`.
    pub(crate) server: usize,
    address: String,
    tls: Option<Arc<dyn Tls>>,
    connect_timeout: Duration,
    proxy_line: Option<String>,
}

impl DialTarget {
    pub(crate) fn new(options: &ClientOptions, proxy_line: Option<&str>, server: usize) -> DialTarget {
        DialTarget {
            server,
            address: options.servers[server].clone(),
            tls: options.tls.clone(),
            connect_timeout: options.connect_timeout,
            proxy_line: proxy_line.map(str::to_owned),
        }
    }

    /// Connects to the replica, and waits until its first line has arrived. A TCP connection alone proves nothing,
    /// because the kernel also accepts connections for a process that hangs.
    pub(crate) async fn dial(&self) -> io::Result<LineStream> {
        let mut stream =
            LineStream::dial(self.address.clone(), self.tls.clone(), self.connect_timeout, HELLO_TIMEOUT).await?;
        stream.output.extend_from_slice(self.proxy_line.as_deref().unwrap_or_default().as_bytes());
        let late = |_| io::Error::new(io::ErrorKind::TimedOut, "it sent no greeting; the port may require TLS");
        timeout(HELLO_TIMEOUT, stream.wait_for_line()).await.map_err(late)??;
        stream.greeted_in = Some(stream.since.elapsed());
        Ok(stream)
    }
}

/// Connects to several replicas in the manner of RFC 8305: the next one is tried when one fails or is silent for 250 ms. Dropping it ends
/// all attempts.
pub(crate) struct Dialer {
    waiting: VecDeque<DialTarget>,
    next_at: Instant,
    attempts: JoinSet<(usize, io::Result<LineStream>)>,
}

impl Dialer {
    pub(crate) fn new(targets: impl IntoIterator<Item = DialTarget>, start_at: Instant) -> Dialer {
        Dialer { waiting: targets.into_iter().collect(), next_at: start_at, attempts: JoinSet::new() }
    }

    /// Whether all attempts have ended.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.waiting.is_empty() && self.attempts.is_empty()
    }

    /// Waits until a connection attempt has ended. Returns its replica's position in the list of servers, and its
    /// result. Cancel-safe.
    pub(crate) async fn next(&mut self) -> (usize, io::Result<LineStream>) {
        loop {
            tokio::select! {
                biased;
                Some(Ok(ended)) = self.attempts.join_next() => {
                    self.next_at = Instant::now();
                    return ended;
                }
                () = sleep_until(self.next_at), if !self.waiting.is_empty() => {
                    if let Some(target) = self.waiting.pop_front() {
                        self.attempts.spawn(async move { (target.server, target.dial().await) });
                    }
                    self.next_at = Instant::now() + NEXT_ADDRESS_AFTER;
                }
                else => std::future::pending().await,
            }
        }
    }
}

/// The state of the client's connection to the cluster: attempts to connect, or an open connection.
pub(crate) enum LinkState {
    Dialing(Dialer),
    Open(LineStream),
}

/// The result of waiting for network activity with `LinkState::next`.
pub(crate) enum WireEvent {
    /// An attempt to connect to this replica has ended.
    Dialed(usize, io::Result<LineStream>),
    /// The open connection has read or written, or has failed.
    Advanced(io::Result<()>),
}

impl LinkState {
    /// Waits until a connection attempt has ended, or the open connection has read, written or failed. It reads only if
    /// `may_read` is set. Cancel-safe.
    pub(crate) async fn next(&mut self, may_read: bool) -> WireEvent {
        match self {
            LinkState::Dialing(dialer) => {
                let (server, result) = dialer.next().await;
                WireEvent::Dialed(server, result)
            }
            LinkState::Open(open) => WireEvent::Advanced(open.advance(may_read).await),
        }
    }
}

/// Gives each replica one try in each round of connection attempts. Without rounds, a nearby replica that cannot serve would win every
/// race.
#[derive(Debug, Default)]
pub(crate) struct DialRounds {
    /// The replicas that have failed or were left in this round.
    failed: BTreeSet<usize>,
    /// The number of consecutive rounds in which all replicas have failed.
    completed: u32,
}

impl DialRounds {
    pub(crate) fn mark_failed(&mut self, server: usize) {
        self.failed.insert(server);
    }

    pub(crate) fn has_failed(&self, server: usize) -> bool {
        self.failed.contains(&server)
    }

    /// Whether every replica has failed in this round. `count` is the number of replicas.
    pub(crate) fn is_complete(&self, count: usize) -> bool {
        self.failed.len() >= count
    }

    /// Returns the replicas to try after `last`, in order, as positions in a list of `count` servers, and the pause
    /// before trying them. Each new round of attempts begins with a longer pause.
    pub(crate) fn plan(&mut self, last: usize, count: usize) -> (Vec<usize>, Duration) {
        let mut pause = Duration::ZERO;
        if self.is_complete(count) {
            self.failed.clear();
            pause = back_off(self.completed);
            self.completed = self.completed.saturating_add(1);
        }
        let order = (1..=count).map(|step| (last + step) % count);
        (order.filter(|server| !self.has_failed(*server)).collect(), pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_has_failed_is_tried_again_only_after_all_others_and_a_pause() {
        let mut rounds = DialRounds::default();
        rounds.mark_failed(1);
        assert_eq!(rounds.plan(1, 3), (vec![2, 0], Duration::ZERO));
        rounds.mark_failed(0);
        assert_eq!(rounds.plan(0, 3), (vec![2], Duration::ZERO));
        rounds.mark_failed(2);
        let (order, pause) = rounds.plan(2, 3);
        assert!(order == [0, 1, 2] && pause > Duration::ZERO, "{order:?} after {pause:?}");
    }
}
