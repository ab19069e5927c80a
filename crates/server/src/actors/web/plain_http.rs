//! Serves `http_port`. [`crate::http::challenge`] decides the responses. A connection gets one, and is then closed.

use std::convert::Infallible;
use std::future::ready;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use http_body_util::Full;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::bounded::{BoundedStream, HttpBudget};
use super::channel::Socket;
use crate::actors::clients::client_listener::REFUSED_LINGER;
use crate::actors::clients::refusal::refuse_connection;
use crate::actors::session::turns;
use crate::http::challenge::PlainHttp;
use crate::http::complete;

/// The time limit for the request and its response together.
const CONNECTION_MAX: Duration = Duration::from_secs(10);
/// The size of a connection's input buffer, and so the maximum length of a request's head. hyper accepts no smaller one.
const BUFFER_BYTES: usize = 8 * 1024;

/// Answers one request from the client at `address`.
pub async fn serve(stream: TcpStream, address: IpAddr, port: &PlainHttp) {
    let service = service_fn(|request| {
        let mut response = port.respond(&request);
        complete(&mut response, false);
        ready(Ok::<_, Infallible>(response.map(Full::new)))
    });
    let budget = HttpBudget::default();
    let connection = http1::Builder::new()
        .max_buf_size(BUFFER_BYTES)
        .half_close(true)
        .keep_alive(false)
        .serve_connection(TokioIo::new(BoundedStream::new(Socket::from(stream), &budget)), service);
    let serving = async {
        let parts = budget.run(connection.without_shutdown()).await.map_err(io::Error::other)?;
        parts.io.into_inner().finish().await
    };
    match timeout(CONNECTION_MAX, turns::in_passes(|| address.into(), "an HTTP request", Box::pin(serving))).await {
        // Closing a socket with unread input resets the connection, and the response would be lost.
        Ok(Ok(mut socket)) => drop(timeout(REFUSED_LINGER, refuse_connection(&mut socket, b"")).await),
        Ok(Err(error)) => log::debug!("a connection from {address} to `http_port` ends: {error}"),
        Err(_) => log::debug!("a connection from {address} to `http_port` is too slow"),
    }
}
