//! Accepts TLS connections, and replaces the certificate when its files change or [`crate::acme`] has renewed it. That closes no connection.
//! New files apply to new connections within ten seconds. If they are not a certificate and its key, the old ones stay in use.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use plainsong_replica::replica::cluster::certificate::{CERTIFICATE_DETAIL, CertificateStatus, ORDER_DETAIL};
use rustls::ServerConfig;
use rustls::server::ResolvesServerCertUsingSni;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_rustls::TlsAcceptor;

use super::channel::{Channel, Socket};
use crate::actors::session::turns;
use crate::config::{Pem, TlsConfig, TlsError, Validity, provider};

/// How often the certificate and key files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often the operator is reminded of what is wrong with a certificate.
const REMIND_EVERY: Duration = Duration::from_secs(24 * 60 * 60);
/// The time limit for a client's first byte, and again for its TLS handshake.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// The first byte of a TLS connection: the type of a handshake record.
const HANDSHAKE: u8 = 22;

/// The current TLS certificate of the client ports. All clones see each reload.
#[derive(Clone)]
pub struct Certificates(watch::Receiver<LoadedCertificate>);

/// A certificate that is ready to be presented to clients.
#[derive(Clone)]
struct LoadedCertificate {
    config: Arc<ServerConfig>,
    /// The certificate's dates, or `None` if there is no certificate yet or they cannot be read.
    validity: Option<Validity>,
    /// The failed attempts to renew an automatic certificate since the last success. It is `None` for a certificate from files.
    renewal_failures: Option<u32>,
    /// Why an automatic certificate that is due has not arrived yet.
    order_status: Option<String>,
}

impl LoadedCertificate {
    fn new(files: &TlsConfig, pem: &Pem) -> Result<Self, TlsError> {
        Ok(Self {
            config: files.server_config(pem)?,
            validity: pem.validity(),
            renewal_failures: None,
            order_status: None,
        })
    }
}

/// Replaces the automatic certificate that [`Certificates`] presents.
pub(crate) struct CertificateSender(watch::Sender<LoadedCertificate>);

impl CertificateSender {
    /// Presents the certificate in `pem` to new connections. `files` names its file in an error.
    pub(crate) fn replace(&self, files: &TlsConfig, pem: &Pem) -> Result<(), TlsError> {
        let loaded = LoadedCertificate::new(files, pem)?;
        self.0.send_modify(|current| {
            *current = LoadedCertificate { renewal_failures: current.renewal_failures, ..loaded }
        });
        Ok(())
    }

    /// Sets the number of failed attempts to renew the certificate, for the metrics.
    pub(crate) fn set_failures(&self, count: u32) {
        self.0.send_modify(|current| current.renewal_failures = Some(count));
    }

    /// Sets what `status` says about the certificate that is due. The next certificate clears it.
    pub(crate) fn set_order_status(&self, text: String) {
        self.0.send_modify(|current| current.order_status = Some(text));
    }

    /// Returns whether no port uses the certificate any more.
    pub(crate) fn is_closed(&self) -> bool {
        self.0.is_closed()
    }
}

/// The outcome of accepting a connection at a TLS port.
pub enum TlsAccept {
    /// The handshake succeeded.
    Secure(Channel),
    /// The client sent something other than TLS, or nothing in time.
    NotTls(TcpStream),
    /// The connection broke, or the handshake failed or timed out, for example for lack of a common cipher.
    Failed,
}

impl Certificates {
    /// Loads the certificate, and keeps checking its files for changes on the current thread, which must run a local set. Warns if clients
    /// will refuse the certificate of a replica with these `hosts`.
    ///
    /// # Errors
    /// The files cannot be read, or are not a certificate and its key.
    pub fn watch(files: TlsConfig, hosts: Vec<String>) -> Result<Self, TlsError> {
        let pem = files.read()?;
        let (sender, receiver) = watch::channel(LoadedCertificate::new(&files, &pem)?);
        tokio::task::spawn_local(reload_periodically(files, hosts, pem, sender));
        Ok(Self(receiver))
    }

    /// Returns the certificate's remaining and total lifetime in days, or `None` if its dates cannot be read.
    pub(crate) fn days_left(&self) -> Option<(f64, f64)> {
        const SECONDS_A_DAY: f64 = 86_400.0;
        let Validity { end, lifetime } = self.0.borrow().validity?;
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        Some(((end as f64 - now) / SECONDS_A_DAY, lifetime as f64 / SECONDS_A_DAY))
    }

    /// Returns the failed attempts to renew an automatic certificate since the last success, or `None` for a certificate from files.
    pub(crate) fn renewal_failures(&self) -> Option<u32> {
        self.0.borrow().renewal_failures
    }

    /// Creates the holder of an automatic certificate. It is empty until the sender supplies one.
    pub(crate) fn automatic() -> (CertificateSender, Self) {
        let builder = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let builder = builder.expect("the provider has suites for both versions").with_no_client_auth();
        let config = Arc::new(builder.with_cert_resolver(Arc::new(ResolvesServerCertUsingSni::new())));
        let (sender, receiver) =
            watch::channel(LoadedCertificate { config, validity: None, renewal_failures: Some(0), order_status: None });
        (CertificateSender(sender), Self(receiver))
    }

    /// Returns whether the first automatic certificate has yet to arrive.
    pub(crate) fn is_missing(&self) -> bool {
        let current = self.0.borrow();
        current.renewal_failures.is_some() && current.validity.is_none()
    }

    /// Waits until there is a certificate.
    pub(crate) async fn wait_for_first(mut self) {
        while self.is_missing() && self.0.changed().await.is_ok() {}
    }

    /// Calls `report` with each detail of `status` about the certificate, now and after each change.
    pub(crate) async fn report_details(mut self, report: impl Fn(&'static str, Option<String>)) {
        loop {
            let LoadedCertificate { validity, renewal_failures, order_status, .. } = self.0.borrow_and_update().clone();
            let is_automatic = renewal_failures.is_some();
            let dates =
                validity.map(|Validity { end, lifetime }| CertificateStatus { expires: end, lifetime, is_automatic });
            report(CERTIFICATE_DETAIL, dates.map(|dates| dates.to_string()));
            report(ORDER_DETAIL, order_status);
            if self.0.changed().await.is_err() {
                return;
            }
        }
    }

    /// Performs the server's side of the TLS handshake on a new connection.
    pub(crate) async fn accept(&self, stream: TcpStream) -> TlsAccept {
        let mut first = [0];
        match timeout(HANDSHAKE_MAX, stream.peek(&mut first)).await {
            Ok(Ok(1)) if first == [HANDSHAKE] => {}
            Ok(Ok(0) | Err(_)) => return TlsAccept::Failed,
            Ok(Ok(_)) | Err(_) => return TlsAccept::NotTls(stream),
        }
        let socket = Socket::from(stream);
        let user = socket.user;
        let acceptor = TlsAcceptor::from(Arc::clone(&self.0.borrow().config));
        // The signature alone takes up to a millisecond.
        match timeout(HANDSHAKE_MAX, turns::in_passes(|| user, "a TLS handshake", acceptor.accept(socket))).await {
            Ok(Ok(stream)) => TlsAccept::Secure(Channel::Right(Box::new(stream))),
            Ok(Err(error)) => {
                log::debug!("a client's TLS handshake failed: {error}");
                TlsAccept::Failed
            }
            Err(_) => TlsAccept::Failed,
        }
    }
}

async fn reload_periodically(
    files: TlsConfig,
    hosts: Vec<String>,
    first: Pem,
    sender: watch::Sender<LoadedCertificate>,
) {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut seen = Ok(first);
    let mut reminded: Option<Instant> = None;
    while !sender.is_closed() {
        ticks.tick().await;
        let reader = files.clone();
        let hosts = hosts.clone();
        let before = seen.clone();
        let is_due = reminded.is_none_or(|at| at.elapsed() >= REMIND_EVERY);
        // A disk may hang.
        let reading = tokio::task::spawn_blocking(move || {
            let read = reader.read().map_err(|error| error.to_string());
            let warnings =
                read.as_ref().ok().filter(|_| is_due || read != before).map(|pem| reader.warnings(pem, &hosts));
            for warning in warnings.iter().flatten() {
                log::warn!("{warning}");
            }
            (read, warnings.is_some())
        });
        let Ok((read, is_reminded)) = reading.await else { return };
        if is_reminded {
            reminded = Some(Instant::now());
        }
        if read == seen {
            continue;
        }
        let config = read.as_ref().map_err(Clone::clone);
        match config.and_then(|pem| LoadedCertificate::new(&files, pem).map_err(|error| error.to_string())) {
            Ok(shown) => {
                log::info!("new connections get the new certificate in {}", files.cert.display());
                sender.send_replace(shown);
            }
            Err(error) => log::warn!("the old certificate stays in use: {error}"),
        }
        seen = read;
    }
}
