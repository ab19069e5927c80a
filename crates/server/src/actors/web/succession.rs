//! `POST /cluster/succession`, with which replicas that have no link find out whether one's cluster has replaced the other's.

use bytes::Bytes;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use plainsong_replica::wire::limits::HANDSHAKE_LINE_BYTES;
use tokio::time::timeout;

use super::body::BODY_MAX;
use crate::actors::links::Identity;
use crate::http::text;

/// Answers the request. Its body is smaller than the connection's buffer, so it needs no share of the memory for bodies.
pub(super) async fn answer(identity: &Identity, request: Request<Incoming>) -> Response<Bytes> {
    let body = timeout(BODY_MAX, Limited::new(request.into_body(), HANDSHAKE_LINE_BYTES).collect()).await;
    if let Ok(Ok(body)) = body
        && let Ok(line) = identity.answer_succession(&body.to_bytes())
    {
        return text(StatusCode::OK, line);
    }
    text(StatusCode::FORBIDDEN, "this path is only for the replicas of this cluster")
}
