//! Sends pushes to the push services of browsers (RFC 8030), in a thread of its own. The replica decides which, and bounds how many
//! are under way: [`crate::replica::people::pushes`].
//!
//! An account chooses the URL. So the host must be in `push.hosts`, its certificate must be valid for that name, no redirect is
//! followed, and no part of an answer reaches a client.

mod answer;
pub mod keys;
mod request;

use std::cell::{OnceCell, RefCell};
use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use actix::Recipient;
use chat::{Endpoint, PushHosts, Unpushed};
use log::Level;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::threads::worker::start_tasks;
use crate::config::{provider, system_authorities};
use crate::replica::events::Event;
use crate::replica::people::pushes::PushEnd;
use keys::Tokens;

/// From the question for the host's address to the answer.
const ATTEMPT_MAX: Duration = Duration::from_secs(10);
/// Then the next address of a host is tried: many networks drop IPv6 silently.
const CONNECT_MAX: Duration = Duration::from_secs(3);
/// The log names the trouble with a host again after this time.
const LOGGED_FOR: Duration = Duration::from_secs(3600);
/// It names no more hosts in that time: `*.name` allows any number.
const LOGGED_MAX: usize = 64;

/// The queue of the thread, which ends when this is dropped.
#[derive(Debug)]
pub struct Pusher(UnboundedSender<Box<Unpushed>>);

/// What the attempts share.
#[derive(Default)]
struct Courier {
    hosts: PushHosts,
    contact: String,
    /// Made for the first push: it reads all authorities of the system.
    tls: OnceCell<TlsConnector>,
    tokens: RefCell<Tokens>,
    troubles: RefCell<Troubles>,
}

impl Pusher {
    /// `contact`: how push services reach the operator; empty: not at all.
    pub fn start(hosts: PushHosts, contact: String, to: Recipient<Event>) -> io::Result<Self> {
        let courier = || (Courier { hosts, contact, ..Courier::default() }, to);
        let pushes = start_tasks("push", courier, async |shared, push: Box<Unpushed>| {
            let ((courier, to), endpoint) = (&*shared, push.subscription.device.endpoint());
            let (end, trouble) = courier.attempt(&push, &endpoint).await;
            let news = courier.troubles.borrow_mut().news(endpoint.authority(), trouble, Instant::now());
            news.inspect(|(level, news)| log::log!(*level, "Web Push: {news}"));
            to.do_send(Event::PushEnded((push.subscription.account, push.subscription.id), end));
        });
        pushes.map(Self)
    }

    /// An [`Event::PushEnded`] follows.
    pub fn begin(&self, push: Box<Unpushed>) {
        self.0.send(push).expect("a panic aborts the process");
    }
}

fn connector() -> TlsConnector {
    let mut roots = RootCertStore::empty();
    if roots.add_parsable_certificates(system_authorities()).0 == 0 {
        log::warn!("Web Push: this system has no CA certificates; install `ca-certificates`, and restart this replica");
    }
    let config = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let config = config.expect("the provider has suites for both versions").with_root_certificates(roots);
    TlsConnector::from(Arc::new(config.with_no_client_auth()))
}

impl Courier {
    /// Also returns what is wrong with the host, for the operator.
    async fn attempt(&self, push: &Unpushed, endpoint: &Endpoint<'_>) -> (PushEnd, Option<String>) {
        if self.hosts.allow(endpoint).is_err() {
            return (PushEnd::Refused, Some("is not in `push.hosts`, so its subscriptions get nothing".to_owned()));
        }
        let token = self.tokens.borrow_mut().get(&push.key, &endpoint.authority(), &self.contact, SystemTime::now());
        let Some(request) = token.and_then(|token| request::bytes(push, endpoint, &token)) else {
            return (PushEnd::Refused, Some("gets nothing, because a stored key is not valid".to_owned()));
        };
        let late = || io::Error::other(format!("nothing within {ATTEMPT_MAX:?}"));
        match timeout(ATTEMPT_MAX, self.exchange(endpoint, &request)).await.unwrap_or_else(|_| Err(late())) {
            Ok((_, end @ (PushEnd::Done | PushEnd::Gone))) => (end, None),
            Ok((status, end)) => (end, Some(format!("answers with status {status}"))),
            Err(why) => (PushEnd::Failed(None), Some(format!("does not answer: {why}; pushes are tried again"))),
        }
    }

    async fn exchange(&self, endpoint: &Endpoint<'_>, request: &[u8]) -> io::Result<(u16, PushEnd)> {
        let host = endpoint.host.trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut stream = self.tls.get_or_init(connector).connect(name, connect(host, endpoint.port).await?).await?;
        stream.write_all(request).await?;
        stream.flush().await?;
        let (mut stream, mut bytes) = (stream.take(answer::HEAD_BYTES_MAX), Vec::new());
        loop {
            let has_ended = !matches!(stream.read_buf(&mut bytes).await, Ok(1..));
            match answer::parse(&bytes, has_ended, SystemTime::now()) {
                None if !has_ended => {}
                found => return found.ok_or_else(|| io::Error::other("it sent no HTTP status")),
            }
        }
    }
}

async fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    let addresses: Vec<_> = lookup_host((host, port)).await?.collect();
    let (last, others) = addresses.split_last().ok_or_else(|| io::Error::other("it has no address"))?;
    for address in others {
        if let Ok(Ok(stream)) = timeout(CONNECT_MAX, TcpStream::connect(address)).await {
            return Ok(stream);
        }
    }
    TcpStream::connect(last).await
}

/// When the log last named the trouble with each host, and whether it has said since that it is over.
#[derive(Debug, Default)]
struct Troubles(HashMap<String, (Instant, bool)>);

impl Troubles {
    /// What the log does not say yet.
    fn news(&mut self, host: String, trouble: Option<String>, now: Instant) -> Option<(Level, String)> {
        let Some(trouble) = trouble else {
            let (_, is_over) = self.0.get_mut(&host)?;
            return (!std::mem::replace(is_over, true)).then(|| (Level::Info, format!("{host} answers again")));
        };
        self.0.retain(|_, (at, _)| now < *at + LOGGED_FOR);
        let is_new = self.0.len() < LOGGED_MAX && !self.0.contains_key(&host);
        self.0.extend(is_new.then(|| (host.clone(), (now, false))));
        is_new.then(|| (Level::Warn, format!("{host} {trouble}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_trouble_with_a_host_is_named_once_an_hour_and_its_end_once() {
        let (mut troubles, now) = (Troubles::default(), Instant::now());
        let mut news = |host: &str, trouble: Option<&str>, at| {
            troubles.news(host.to_owned(), trouble.map(str::to_owned), at).map(|(_, text)| text).unwrap_or_default()
        };
        assert_eq!(news("a", None, now), "");
        assert_eq!(news("a", Some("hangs"), now), "a hangs");
        assert_eq!(news("b", Some("hangs"), now), "b hangs");
        assert_eq!(news("a", Some("refuses"), now + LOGGED_FOR / 2), "");
        assert_eq!(news("a", Some("refuses"), now + LOGGED_FOR), "a refuses");
        assert_eq!(news("a", None, now + LOGGED_FOR), "a answers again");
        assert_eq!(news("a", Some("refuses"), now + LOGGED_FOR), "", "one account must not fill the log");
        assert_eq!(news("a", None, now + LOGGED_FOR), "");
    }
}
