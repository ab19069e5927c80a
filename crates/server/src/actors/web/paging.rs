//! Serves PagerDuty events, the pings of jobs, and the on-call calendar. [`crate::http::paging`] parses and prints them.
//!
//! The URL of a ping and the body of an event contain a key or a ticket, so neither may ever be logged.

use std::sync::Arc;
use std::time::SystemTime;

use bytes::Bytes;
use chat::{BadName, KeyPurpose, Millis, Name, Reading, Refusal};
use hyper::body::Incoming;
use hyper::http::request::Parts;
use hyper::{Request, Response};
use plainsong_replica::replica::fair_use::user::User;
use tokio::time::timeout;

use super::HttpListener;
use super::body::{BODY_MAX, arrive, discard_body, next_data};
use super::context::PostContext;
use super::memory::BodyMemory;
use super::origin::{RequestOrigin, WebClient};
use super::post::{addressed, random_key};
use crate::http::paging::calendar;
use crate::http::paging::pagerduty::{self, Event};
use crate::http::paging::ping::{self, JobOutput, Ping, Signal};
use crate::http::paging::previews::refuse_preview;
use crate::http::posts::query::PostParameters;
use crate::http::posts::reply::RefusedPost;
use crate::http::posts::submission::text_bytes_max;

/// Answers `POST /v2/enqueue`, which accepts events in the format of PagerDuty's Events API v2.
pub(super) async fn enqueue(
    listener: &HttpListener,
    origin: RequestOrigin,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    match process_event(listener, origin, pagerduty::is_in_order(&head.headers), &mut body).await {
        Ok(event) => event.success(),
        Err(refused) => {
            discard_body(body, &head.headers, refused.status);
            // Unlike a webhook, a sender of events retries after 429.
            pagerduty::refusal(refused.http_status(false), &refused.line)
        }
    }
}

async fn process_event(
    listener: &HttpListener,
    origin: RequestOrigin,
    has_own_key: bool,
    body: &mut Incoming,
) -> Result<Event, RefusedPost> {
    let config = listener.session_factory.limits().session;
    let text_bytes = text_bytes_max(config.line_bytes);
    let state = &listener.posts;
    // The credentials are in the body, so the client's address is charged for its memory and for the first pass over it.
    let address = User::from(origin.client.address);
    let reading = BodyMemory::lend(&state.bodies, address, async |memory| {
        let body = Arc::new(arrive(body, memory, pagerduty::BODY_BYTES_MAX).await?);
        let key = state.parse(address, Arc::clone(&body), pagerduty::routing_key).await?;
        let posting = PostContext::new(listener, origin.client, &config, key.sender);
        let session = posting.log_in_monitor().await?;
        let random = random_key();
        let event = state.parse(posting.user(), body, move |body| Event::parse(body, text_bytes, &random)).await?;
        Ok((posting, session, key.room, event))
    });
    let (mut posting, mut session, room, mut event) = reading.await?;
    event.has_own_key = has_own_key;
    let room = posting.routed_room(room);
    let arrival = posting.arrival(&session, origin).await;
    let request = event.request(&random_key(), &room, arrival);
    let answer = posting.submit(&mut session, &request, true).await?;
    if let Some(reading) = event.reading() {
        posting.record_reading(&mut session, reading, Some(&answer)).await;
    }
    Ok(event)
}

/// Answers a request to `/ping/…`, with which a scheduled job reports that it has run or failed.
pub(super) async fn ping(
    listener: &HttpListener,
    origin: RequestOrigin,
    request: Request<Incoming>,
) -> Response<Bytes> {
    let (head, mut body) = request.into_parts();
    let result = process_ping(listener, origin, &head, &mut body).await;
    discard_body(body, &head.headers, None);
    result.map_or_else(|refused| refused.response(false), |()| ping::success())
}

async fn process_ping(
    listener: &HttpListener,
    origin: RequestOrigin,
    head: &Parts,
    body: &mut Incoming,
) -> Result<(), RefusedPost> {
    refuse_preview(&head.method, &head.headers)?;
    let (ping, key) = Ping::parse(head.uri.path(), head.uri.query())?;
    let config = listener.session_factory.limits().session;
    let mut posting = PostContext::new(listener, origin.client, &config, key.sender);
    let mut session = posting.log_in_monitor().await?;
    let output = match ping.signal {
        Signal::Failure(_) => read_job_output(&posting, body).await?,
        Signal::Success | Signal::Progress => String::new(),
    };
    let room = posting.routed_room(key.room);
    let arrival = posting.arrival(&session, origin).await;
    posting.submit(&mut session, &ping.request(&random_key(), &room, &output, arrival), true).await?;
    let reading = match ping.signal {
        Signal::Success => Reading::Report,
        Signal::Failure(_) => Reading::Alert,
        Signal::Progress => return Ok(()),
    };
    posting.record_reading(&mut session, reading, None).await;
    Ok(())
}

/// Receives the output of a failed job, and returns it as the text of one message.
async fn read_job_output(posting: &PostContext<'_>, body: &mut Incoming) -> Result<String, RefusedPost> {
    let text_bytes = text_bytes_max(posting.config.line_bytes);
    let state = &posting.listener.posts;
    BodyMemory::lend(&state.bodies, posting.user(), async |memory| {
        memory.take(2 * text_bytes)?;
        let mut output = JobOutput::new(text_bytes);
        let arriving = async {
            while let Some(data) = next_data(body, "body").await? {
                output.push(&data);
            }
            Ok::<_, Refusal>(())
        };
        // The URL has already said that the job failed, so a slow body only shortens the text.
        timeout(BODY_MAX, arriving).await.unwrap_or(Ok(()))?;
        let read = move |output: &[u8]| Ok(ping::failure_text(output, text_bytes));
        state.parse(posting.user(), Arc::new(output.into_bytes()), read).await
    })
    .await
}

/// Answers `GET /rooms/ROOM/oncall.ics` and `GET /users/NAME/oncall.ics` in iCalendar format.
pub(super) async fn show_calendar(
    listener: &HttpListener,
    client: WebClient,
    room: Result<Name, BadName>,
    head: &Parts,
) -> Response<Bytes> {
    let config = listener.session_factory.limits().session;
    let reading = async {
        let scope = room.as_ref().ok().map(|room| (KeyPurpose::Calendar, room));
        let (sender, _) = addressed(&head.headers, &PostParameters::parse(head.uri.query()), scope)?;
        let room = room.map_err(Refusal::from)?;
        let posting = PostContext::new(listener, client, &config, sender);
        let mut session = posting.log_in().await?;
        posting.pace().await?;
        posting.ask(&mut session, &calendar::request(&room)).await?;
        let now = Millis::from_system_time(SystemTime::now());
        Ok::<_, RefusedPost>(calendar::response(&room, &session.cluster_id, &session.data_lines, now))
    };
    reading.await.unwrap_or_else(|refused| refused.response(false))
}
