//! Carries the requests of the ACME library over HTTPS, with limits on time and size, and through a proxy if there is one.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Full};
use hyper::header::{HOST, HeaderValue, RETRY_AFTER};
use hyper::http::uri::PathAndQuery;
use hyper::{Request, Response};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use tokio::time::timeout;

use crate::outbound::{AnyError, HostResolver, HttpsConnector, exchange, with_causes};

/// The time limit for one request, from the DNS lookup to the end of the response.
const REQUEST_MAX: Duration = Duration::from_secs(30);

/// The HTTP client of one order. Each request has a connection of its own.
#[derive(Clone)]
pub(super) struct Transport {
    connector: Arc<HttpsConnector>,
    resolver: HostResolver,
    /// The `Retry-After` of the answer to the last request. The library does not pass it on.
    retry_after: Arc<Mutex<Option<Duration>>>,
}

impl Transport {
    pub fn new(connector: HttpsConnector) -> Self {
        Self { connector: Arc::new(connector), resolver: HostResolver::default(), retry_after: Arc::default() }
    }

    /// Returns how long the authority has asked this client to wait, if it has.
    pub fn retry_after(&self) -> Option<Duration> {
        *self.retry_after.lock().expect("a panic aborts the process")
    }

    fn set_retry_after(&self, wait: Option<Duration>) {
        *self.retry_after.lock().expect("a panic aborts the process") = wait;
    }

    async fn send(&self, request: Request<BodyWrapper<Bytes>>) -> Result<Response<Bytes>, AnyError> {
        self.set_retry_after(None);
        let (mut head, body) = request.into_parts();
        let authority = head.uri.authority().filter(|_| head.uri.scheme_str() == Some("https")).cloned();
        let authority = authority.ok_or("the authority has named a URL without HTTPS")?;
        head.headers.insert(HOST, HeaderValue::from_str(authority.as_str())?);
        head.uri = head.uri.path_and_query().cloned().unwrap_or(PathAndQuery::from_static("/")).into();
        let request = Request::from_parts(head, Full::new(body.collect().await?.to_bytes()));
        let port = authority.port_u16().unwrap_or(443);
        let stream = self.connector.connect(self.resolver.clone(), authority.host(), port).await?;
        let response = exchange(stream, request).await?;
        let status = response.status();
        self.set_retry_after(
            response.headers().get(RETRY_AFTER).and_then(|value| parse_wait(value, SystemTime::now())),
        );
        // The library would report the error page of a gateway as broken JSON.
        if !status.is_success() && !response.body().trim_ascii_start().starts_with(b"{") {
            return Err(format!("the authority answers {status}").into());
        }
        Ok(response)
    }
}

impl HttpClient for Transport {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let transport = self.clone();
        Box::pin(async move {
            match timeout(REQUEST_MAX, transport.send(request)).await {
                Ok(Ok(response)) => Ok(response.map(Full::new).into()),
                Ok(Err(error)) => Err(Error::Other(with_causes(&*error).into())),
                Err(_) => Err(Error::Other(format!("no answer within {REQUEST_MAX:?}").into())),
            }
        })
    }
}

/// Parses a `Retry-After` header, which has a number of seconds or a date.
fn parse_wait(value: &HeaderValue, now: SystemTime) -> Option<Duration> {
    let text = value.to_str().ok()?.trim();
    match text.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(now).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_read_as_seconds_or_as_a_date() {
        let now = httpdate::parse_http_date("Tue, 01 Jan 2030 00:00:00 GMT").expect("a date");
        let wait = |text| parse_wait(&HeaderValue::from_static(text), now).map(|wait| wait.as_secs());
        assert_eq!(["90", "Tue, 01 Jan 2030 01:00:00 GMT", "soon"].map(wait), [Some(90), Some(3600), None]);
    }
}
