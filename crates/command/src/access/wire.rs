//! A minimal client for the command line's requests: one connection, one request at a time, and a deadline for each step.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use chat::{OkLine, ServerLine};
use plainsong_client::{LineStream, Tls};
use tokio::time::timeout;

/// The time limit for each step of talking to a replica after the DNS lookup: TCP, TLS, the greeting, and each answer.
/// A step takes one round trip, because a replica answers from memory. A replica that is paused or unreachable costs
/// this time once.
pub const ANSWER_WAIT_MAX: Duration = Duration::from_secs(2);

/// The maximum number of lines in one answer. `status` has one for each replica.
const ANSWER_LINES_MAX: usize = 2048;

/// A connection to a replica whose greeting has been received.
pub struct ReplicaConnection {
    /// The connection, after its greeting.
    pub stream: LineStream,
    /// The id of the replica that sent the greeting.
    pub replica: u16,
    /// The id of the replica's cluster, or an empty string if it has none yet.
    pub cluster_id: String,
}

impl ReplicaConnection {
    /// Connects, and waits for the greeting.
    pub async fn open(address: &str, tls: Option<Arc<dyn Tls>>) -> io::Result<Self> {
        let stream = LineStream::dial(address.to_owned(), tls, ANSWER_WAIT_MAX, ANSWER_WAIT_MAX).await?;
        let mut greeted = Self { stream, replica: 0, cluster_id: String::new() };
        let greeting = with_timeout(greeted.line()).await?;
        (greeted.replica, greeted.cluster_id) =
            parse_greeting(&greeting).ok_or_else(|| unexpected_greeting(&greeting))?;
        Ok(greeted)
    }

    /// Sends a request and returns the lines of its reply: the data lines, then the final line. Lines that the server
    /// pushes meanwhile are ignored.
    pub async fn ask(&mut self, request: &str) -> io::Result<Vec<String>> {
        with_timeout(async {
            self.stream.output.extend_from_slice(format!("{request}\n").as_bytes());
            let mut answer = Vec::new();
            while answer.len() < ANSWER_LINES_MAX {
                let line = self.line().await?;
                match ServerLine::parse(&line) {
                    ServerLine::Note { .. } | ServerLine::Msg { .. } | ServerLine::Event { .. } => {}
                    ServerLine::Bye { .. } => return Err(io::Error::other(line)),
                    ServerLine::Final { .. } => {
                        answer.push(line);
                        return Ok(answer);
                    }
                    _ => answer.push(line),
                }
            }
            Err(io::Error::other(format!("the answer has more than {ANSWER_LINES_MAX} lines")))
        })
        .await
    }

    /// Connects in plain text, and returns the connection only if the replica serves a read. Such a replica has just consulted a majority,
    /// and has applied everything that was acknowledged before.
    pub async fn serving(address: &str) -> Option<Self> {
        let mut greeted = Self::open(address, None).await.ok()?;
        let last = greeted.try_read().await?;
        OkLine::parse(&last).is_some().then_some(greeted)
    }

    /// Sends a trivial read that the replica can answer only with a majority. Returns the final line of the reply, or
    /// `None` if it does not arrive in time.
    pub(crate) async fn try_read(&mut self) -> Option<String> {
        // This pattern matches no name, so the reply is short.
        self.ask("list|^$").await.ok()?.pop()
    }

    async fn line(&mut self) -> io::Result<String> {
        loop {
            if let Some(line) = self.stream.take_line() {
                return Ok(String::from_utf8_lossy(&line).into_owned());
            }
            self.stream.advance(true).await?;
        }
    }
}

/// Returns the ids of the replica and the cluster in a greeting, or `None` if the line is not a replica's greeting.
fn parse_greeting(line: &str) -> Option<(u16, String)> {
    let ServerLine::Hello { version: 1, replica, cluster_id, .. } = ServerLine::parse(line) else { return None };
    Some((replica.try_into().ok()?, cluster_id.to_owned()))
}

/// Returns the error for an unexpected greeting. A `bye`, from a replica that currently accepts no connections, becomes
/// [`io::ErrorKind::ResourceBusy`].
fn unexpected_greeting(line: &str) -> io::Error {
    if matches!(ServerLine::parse(line), ServerLine::Bye { .. }) {
        return io::Error::new(io::ErrorKind::ResourceBusy, line.to_owned());
    }
    let start: String = line.chars().take(60).collect();
    io::Error::other(format!("this is not a Plainsong replica; it sent {start:?}"))
}

async fn with_timeout<T>(step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let late = || io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {} s", ANSWER_WAIT_MAX.as_secs()));
    timeout(ANSWER_WAIT_MAX, step).await.unwrap_or_else(|_elapsed| Err(late()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::TcpListener;
    use std::thread;

    /// Starts a listener that sends `script` to the first client, regardless of its requests. Returns the listener's address.
    fn says(script: &'static str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a connection");
            stream.write_all(script.as_bytes()).expect("written");
            // Wait for the client to close first. Closing with unread input would reset the connection.
            let _ = io::copy(&mut stream, &mut io::sink());
        });
        address
    }

    fn block_on<T>(future: impl Future<Output = T>) -> T {
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(future)
    }

    #[test]
    fn an_answer_ends_at_its_final_line_and_omits_pushes() {
        let address = says("hello|1|3|plainsong|00ff\nnote|NO_QUORUM|x\nreplica|1|a\nok|status|3|0|7|0\nok|other\n");
        let (replica, answer) = block_on(async {
            let mut connection = ReplicaConnection::open(&address, None).await.expect("greeted");
            (connection.replica, connection.ask("status|").await.expect("answered"))
        });
        assert_eq!(replica, 3);
        assert_eq!(answer, ["replica|1|a", "ok|status|3|0|7|0"]);
    }

    #[test]
    fn a_server_that_is_not_a_replica_is_reported_as_such() {
        let address = says("SSH-2.0-OpenSSH\n");
        let error = block_on(ReplicaConnection::open(&address, None)).map(|_| ()).expect_err("no greeting");
        assert!(error.to_string().contains("SSH-2.0"), "{error}");
    }

    #[test]
    fn a_bye_is_an_error_with_its_reason() {
        let address = says("hello|1|3|plainsong|00ff\nbye|DRAINING|ends\n");
        let error =
            block_on(async { ReplicaConnection::open(&address, None).await.expect("greeted").ask("status|").await });
        assert!(error.expect_err("a bye").to_string().contains("DRAINING"));
    }
}
