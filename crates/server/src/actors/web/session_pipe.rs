//! A session for one HTTP request, over an in-memory pipe.
//!
//! The session is like any other, so an HTTP request is checked, counted and stored like a line. But it does not show the
//! account as online, and gets no pushes ([`SessionConfig::send_only`]).

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use chat::{RetryCode, ServerLine};
use plainsong_replica::session::SessionConfig;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, DuplexStream, ReadHalf, WriteHalf};

use crate::actors::clients::client_listener::SessionFactory;
use crate::actors::clients::kernel::Kernel;
use crate::actors::session::{Peer, Session};
use crate::http::posts::reply::{self, PostReply, RefusedPost};
use crate::http::posts::submission::TRIGGER_EXTRA_BYTES;

/// The capacity of the pipe to the session in bytes, in each direction.
const PIPE_BYTES: usize = 8 * 1024;
/// The lowest line limit of a `POST`'s session, so that a message with a file fits however low `limits.line_bytes` is.
const LINE_BYTES_MIN: usize = 4 * 1024;

/// The web port's end of the pipe to a session.
pub(super) struct SessionPipe {
    reader: BufReader<ReadHalf<DuplexStream>>,
    writer: WriteHalf<DuplexStream>,
    /// The id of the cluster, from the session's greeting.
    pub(super) cluster_id: String,
    /// The data lines of the last reply. The request limits their number.
    pub(super) data_lines: Vec<String>,
}

impl SessionPipe {
    /// Starts a session for a request from `client`.
    pub(super) fn open(session_factory: &SessionFactory, client: IpAddr, config: &SessionConfig) -> Self {
        let (near, far) = tokio::io::duplex(PIPE_BYTES);
        let (reader, writer) = tokio::io::split(far);
        let peer = Peer { session: session_factory.next_session(), address: client, permit: None, proxy: None };
        let config = SessionConfig {
            requests_per_second: None,
            idle: None,
            send_only: true,
            line_bytes: config.line_bytes.max(LINE_BYTES_MIN) + TRIGGER_EXTRA_BYTES,
            ..SessionConfig::clone(config)
        };
        Session::start(peer, reader, writer, Arc::new(config), session_factory.links());
        let (reader, writer) = tokio::io::split(near);
        Self { reader: BufReader::new(reader), writer, cluster_id: String::new(), data_lines: Vec::new() }
    }

    /// Sends a request, and returns its reply. Returns `None` if the session ends without one.
    pub(super) async fn ask(&mut self, line: &str) -> Option<PostReply> {
        // If the session has ended, the read below notices it.
        let _ = self.writer.write_all(format!("{line}\n").as_bytes()).await;
        self.data_lines.clear();
        let mut input = String::new();
        loop {
            input.clear();
            if self.reader.read_line(&mut input).await.unwrap_or(0) == 0 {
                return None;
            }
            match ServerLine::parse(input.trim_end_matches('\n')) {
                ServerLine::Final { reply, .. } => return Some(reply::from_reply(&reply)),
                // A request that is unanswered at a `bye` was not begun.
                ServerLine::Bye { text, .. } => return Some(Err(RefusedPost::retry(RetryCode::Draining, &text))),
                ServerLine::Hello { cluster_id, .. } => self.cluster_id = cluster_id.to_owned(),
                ServerLine::Other(line) => self.data_lines.push(line.to_owned()),
                _ => {}
            }
        }
    }
}

/// Bytes that a session has written into the in-memory pipe count as acknowledged.
impl Kernel for WriteHalf<DuplexStream> {
    fn unacknowledged(&self) -> io::Result<u64> {
        Ok(0)
    }
}
