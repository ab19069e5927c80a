//! Receives the body of an HTTP request, within limits on its size and on the time that it takes.

use std::time::Duration;

use bytes::Bytes;
use chat::{ErrCode, Refusal};
use http_body_util::BodyExt;
use hyper::StatusCode;
use hyper::body::{Body, Incoming};
use hyper::header::{EXPECT, HeaderMap};
use tokio::time::timeout;

use super::memory::BodyMemory;
use crate::http::posts::reply::RefusedPost;

/// How long the body may take to arrive.
pub(super) const BODY_MAX: Duration = Duration::from_secs(20);
/// How long the rest of a body is read and discarded after a refusal.
const REST_MAX: Duration = Duration::from_secs(60);

/// Reads and discards the rest of a refused request's body in the background, while the response is sent. A browser
/// reads no response before it has sent the whole body, and a slow client must not have to wait that long for it.
pub(super) fn discard_body(mut body: Incoming, headers: &HeaderMap, status: Option<StatusCode>) {
    // A client that waits for permission has sent nothing, and one that was silent for too long sends nothing more.
    if !body.is_end_stream() && !headers.contains_key(EXPECT) && status != Some(StatusCode::REQUEST_TIMEOUT) {
        actix_rt::spawn(timeout(REST_MAX, async move { while let Some(Ok(_)) = body.frame().await {} }));
    }
}

/// Receives the whole body, of at most `bytes_max`. A body whose declared length is too great is refused without being read.
pub(super) async fn arrive(
    body: &mut Incoming,
    memory: &BodyMemory<'_>,
    bytes_max: usize,
) -> Result<Vec<u8>, RefusedPost> {
    let too_long = || {
        let text = format!("a body has at most {bytes_max} bytes; send less, or several");
        RefusedPost::from(Refusal::new(ErrCode::TooLong, text))
    };
    if body.size_hint().lower() > bytes_max as u64 {
        return Err(too_long());
    }
    let arriving = async {
        let mut bytes = Vec::new();
        while let Some(data) = next_data(body, "body").await? {
            if bytes.len() + data.len() > bytes_max {
                return Err(too_long());
            }
            memory.take(data.len())?;
            bytes.extend_from_slice(&data);
        }
        Ok(bytes)
    };
    timeout(BODY_MAX, arriving).await.map_err(|_| too_slow("body"))?
}

/// Returns the next bytes of a body, or `None` at its end. `what` names the body in an error message.
pub(super) async fn next_data(body: &mut Incoming, what: &str) -> Result<Option<Bytes>, Refusal> {
    let broken = |_| Refusal::new(ErrCode::BadRequest, format!("the {what} ended too early; send it again"));
    // The only frame without data has the trailers.
    Ok(body.frame().await.transpose().map_err(broken)?.map(|frame| frame.into_data().unwrap_or_default()))
}

pub(super) fn too_slow(what: &str) -> RefusedPost {
    let refusal = Refusal::new(ErrCode::BadRequest, format!("the {what} did not arrive in time; send it again"));
    RefusedPost::with_status(refusal, StatusCode::REQUEST_TIMEOUT)
}
