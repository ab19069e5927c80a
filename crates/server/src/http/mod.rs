//! What the web port decides: the answer to each HTTP request, which pages may connect, and what a WebSocket message means. No
//! clock, socket or actor: [`crate::actors::web`] does the I/O.
//!
//! The web port translates. All input becomes requests of the line protocol, built from checked fields. So a frame, a path or a user
//! name with a line break in it is one bad request, never two.
//!
//! | file | decides |
//! |---|---|
//! | [`route`] | what a method and a path ask for |
//! | [`proxies`] | where a request comes from, when it comes through a proxy |
//! | [`strangers`] | which connections may come from the internet |
//! | [`metrics_access`] | which clients may read `/metrics` |
//! | [`upgrade`] | how a request becomes a WebSocket |
//! | [`frames`] | how WebSocket frames and lines become each other |
//! | [`ack_tracker`] | how much of the output the client has received, by the kernel's count |
//! | [`query`](posts::query) | the form of a `POST`, and its sender, if its address names them |
//! | [`sender`](posts::sender) | the account that posts, from HTTP Basic |
//! | [`posts`] | what the body of a `POST` says, when its requests are repeated, and with which status it ends |
//! | [`alerts`](posts::alerts) | how a notification of Prometheus' Alertmanager is read by people |
//! | [`slack`](posts::slack) | how a message for a webhook of Slack is read by people |
//! | [`reminders`](posts::reminders) | when the same notification is a new message |
//! | [`rate_limit`](posts::rate_limit) | how often an account may post |
//! | [`submission`](posts::submission) | which requests store a posted text, and trigger or resolve its incident |
//! | [`failover`](posts::failover) | which other replicas are asked to serve a monitor, and when |
//! | [`monitor`](posts::monitor) | how a request tells the state which notification it comes from |
//! | [`readings`](posts::readings) | when a key records how its request was understood |
//! | [`dedup`](posts::dedup) | how a deduplication key is made to fit the line protocol |
//! | [`paging`] | what PagerDuty events and the pings of jobs ask for, and the on-call calendar |
//! | [`hooks`] | what the webhooks of hosted services mean |
//! | [`image`] | where the parts of a picture's file are, and whether it has too many pixels |
//! | [`preview`] | which bytes of a photo are its preview, and whether that belongs to it |
//! | [`metrics`] | the text for Prometheus |
//! | [`challenge`] | the responses at `http_port`: ACME challenges, and redirects to HTTPS |

pub mod ack_tracker;
pub mod bodies;
pub mod challenge;
pub mod frames;
pub mod hooks;
pub mod image;
pub mod metrics;
pub mod metrics_access;
pub mod paging;
pub mod posts;
pub mod preview;
pub mod proxies;
pub mod route;
pub mod strangers;
pub mod upgrade;

use bytes::Bytes;
use hyper::header::{
    CACHE_CONTROL, CONTENT_TYPE, HeaderValue, REFERRER_POLICY, RETRY_AFTER, STRICT_TRANSPORT_SECURITY,
    WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use hyper::{Response, StatusCode};

/// Builds a plain-text response of one line, for a person or a script.
pub fn text(status: StatusCode, line: impl Into<String>) -> Response<Bytes> {
    let mut line = line.into();
    line.push('\n');
    let mut response = Response::new(Bytes::from(line));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}

/// The `Strict-Transport-Security` value: for how long a browser then uses only TLS with this host, at every port. It is three days, so
/// that it outlasts a weekend. It is not a year, because an operator who turns TLS off again locks browsers out for as long.
const HSTS_VALUE: &str = "max-age=259200";

/// Adds the headers that every response has, so that a browser guesses no content type, caches no data and sends no referrer. Also adds
/// `WWW-Authenticate` or `Retry-After` where the status needs it, and HSTS if `is_secure` says that the response goes over TLS.
pub fn complete<B>(response: &mut Response<B>, is_secure: bool) {
    let more = match response.status() {
        StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, "Basic realm=\"plainsong\", charset=\"UTF-8\"")),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => Some((RETRY_AFTER, "1")),
        _ => None,
    };
    let headers = response.headers_mut();
    if let Some((name, value)) = more {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    // Only the files of the web client may be cached, and they say so themselves.
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if is_secure {
        headers.insert(STRICT_TRANSPORT_SECURITY, HeaderValue::from_static(HSTS_VALUE));
    }
}

/// Builds the bytes of a complete HTTP response, for a connection on which no request is read.
pub fn raw_response(status: &str, line: &str) -> Bytes {
    let length = line.len() + 1;
    format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{line}\n"
    )
    .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hsts_is_sent_only_over_tls() {
        for is_secure in [true, false] {
            let mut response = text(StatusCode::OK, "ok");
            complete(&mut response, is_secure);
            assert_eq!(response.headers().contains_key(STRICT_TRANSPORT_SECURITY), is_secure);
        }
    }
}
