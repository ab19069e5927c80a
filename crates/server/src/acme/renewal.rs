//! The thread that gets a replica's certificate and renews it. It outlives the restarts of the replica within its process.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime};

use chat::{Millis, comma_separated};
use rustls::pki_types::CertificateDer;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::AccountKey;
use super::order::{OrderError, PlacedOrder};
use super::schedule::{Failures, Schedule, renewal_time};
use super::self_check::check_names;
use super::store::Store;
use super::transport::Transport;
use crate::actors::web::certificates::{CertificateSender, Certificates};
use crate::config::{AcmeConfig, Config, Pem, ReplicaConfig, TlsConfig};
use crate::outbound::HttpsConnector;
use crate::server::ServerError;

/// The longest pause between two looks at the clock, which may jump, and between two checks of the hosts.
const PAUSE_MAX: u64 = 60;
/// The pause between two checks of the hosts while there is no certificate. An operator is probably waiting for it.
const PAUSE_WITHOUT_CERTIFICATE: u64 = 2;
/// The number of characters of a failure's reason that are logged and reported.
const REASON_CHARS_MAX: usize = 600;

/// What the ports of a replica need for automatic certificates.
pub(crate) struct AutomaticCertificate {
    /// The current certificate, which at first is the stored one or none.
    pub certificates: Certificates,
    /// The thumbprint of the account key, with which the replica answers challenges.
    pub thumbprint: String,
    retry: Arc<Notify>,
}

impl AutomaticCertificate {
    /// Ends the wait before the next order, if a certificate is due.
    pub fn retry_now(&self) {
        self.retry.notify_one();
    }
}

/// Starts the thread that keeps a certificate for `replica`. The thread ends after the result is dropped.
pub(crate) fn start(
    config: &Config,
    acme: &AcmeConfig,
    replica: &ReplicaConfig,
) -> Result<AutomaticCertificate, ServerError> {
    let key = AccountKey::read(&acme.account_key).map_err(|error| ServerError::Config(error.to_string()))?;
    let thumbprint = key.thumbprint().to_owned();
    let (sender, certificates) = Certificates::automatic();
    let store = Store::new(config.certificates_dir(), replica.id);
    let authorities = config.own_authorities().map_err(|error| ServerError::Config(error.to_string()))?;
    let retry = Arc::new(Notify::new());
    let mut renewal = Renewal {
        request: CertificateRequest {
            directory: acme.directory.clone(),
            key,
            transport: Transport::new(HttpsConnector::from_env(authorities.clone())),
            authorities,
            names: config.certificate_names(replica),
        },
        host: replica.host.clone(),
        http_port: replica.http_port.expect("a config with `acme` has it"),
        schedule: Schedule { retry_seconds: acme.retry_seconds.into(), replicas: config.replicas.len() as u64 },
        failures: Failures::default(),
        store,
        sender,
        renew_at: 0,
        unsaved: None,
        due: Due::default(),
    };
    renewal.load();
    // A replica with none of the ports that use TLS only answers the challenges of the others.
    if !config.secure_hosts(replica).is_empty() {
        let no_thread = |source| ServerError::System { what: "cannot start a thread", source };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_thread)?;
        let retry = Arc::clone(&retry);
        thread::Builder::new()
            .name("acme".to_owned())
            .spawn(move || runtime.block_on(renewal.run(&retry)))
            .map_err(no_thread)?;
    }
    Ok(AutomaticCertificate { certificates, thumbprint, retry })
}

/// What a replica orders, and from whom.
struct CertificateRequest {
    directory: String,
    key: AccountKey,
    names: Vec<String>,
    /// The authorities in `tls.ca`, which may have signed the certificate of the ACME server.
    authorities: Vec<CertificateDer<'static>>,
    /// The client of the current order. Each has a new one, because it caches addresses and the system's authorities.
    transport: Transport,
}

impl CertificateRequest {
    /// Returns the first line of the certificate file. By it, a replica notices that `acme.directory` has changed.
    fn heading(&self) -> String {
        format!("Ordered from {}\n", self.directory)
    }

    /// Describes what is ordered, and from whom. Stored failures count only while this stays the same.
    fn description(&self) -> String {
        format!("{} from {}", comma_separated(&self.names), self.directory)
    }
}

/// The state of the thread. Times are in Unix seconds.
struct Renewal {
    request: CertificateRequest,
    host: String,
    http_port: u16,
    schedule: Schedule,
    failures: Failures,
    store: Store,
    sender: CertificateSender,
    /// When the next certificate is due. It is 0 if there is none that fits the config.
    renew_at: u64,
    /// The certificate in use, while it cannot be written to the disk.
    unsaved: Option<String>,
    due: Due,
}

/// The progress towards a certificate that is due.
#[derive(Default)]
struct Due {
    /// When this process found that it is due.
    since: Option<u64>,
    /// Why the hosts do not all answer challenges.
    obstacle: Option<String>,
    /// Why the last attempt has failed.
    failure: Option<String>,
    /// An order that an outage has interrupted. Its certificate may be issued already.
    order: Option<PlacedOrder>,
}

impl Renewal {
    /// Puts the stored certificate to use, if there is one, and reads the record of failed orders.
    fn load(&mut self) {
        let stored = self.store.read_certificate().map_err(|error| error.to_string());
        if let Err(why) = stored.and_then(|pem| pem.map_or(Ok(()), |pem| self.install(&pem))) {
            log::warn!(
                "{} cannot be used, so a new certificate is ordered: {why}",
                self.store.certificate_file().display()
            );
        }
        (self.failures, self.due.failure) = self.store.read_failures(&self.request.description());
        self.sender.set_failures(self.failures.count());
        if self.failures.count() > 0 {
            let now = unix_seconds();
            let next = self.schedule.next_order(&self.failures.as_of(now), now, true);
            log::warn!("the last order of a certificate has failed; the next attempt is at {} or later", time(next));
        }
    }

    /// Presents this certificate to new connections, and plans its renewal.
    fn install(&mut self, text: &str) -> Result<(), String> {
        let pem = Pem::combined(text);
        let file = self.store.certificate_file();
        let files = TlsConfig { cert: file.clone(), key: file, ..TlsConfig::default() };
        self.sender.replace(&files, &pem).map_err(|error| error.to_string())?;
        let fits = text.starts_with(&self.request.heading()) && self.request.names.iter().all(|name| pem.is_for(name));
        self.renew_at = pem.validity().filter(|_| fits).map_or(0, renewal_time);
        Ok(())
    }

    async fn run(mut self, retry: &Notify) {
        let mut is_forced = false;
        while !self.sender.is_closed() {
            let pause = self.step(is_forced).await;
            is_forced = timeout(Duration::from_secs(pause.clamp(1, PAUSE_MAX)), retry.notified()).await.is_ok();
        }
    }

    /// Orders a certificate if that is due, and either allowed by the schedule or forced by the operator. Returns the seconds until
    /// there may be something to do again.
    async fn step(&mut self, is_forced: bool) -> u64 {
        self.unsaved.take_if(|pem| self.store.write_certificate(pem).is_ok());
        let now = unix_seconds();
        if now < self.renew_at {
            self.due = Due::default();
            return self.renew_at - now;
        }
        if self.due.since.is_none() {
            self.sender.set_order_status("it is checking whether all hosts answer challenges".to_owned());
        }
        let due_since = now.min(self.due.since.unwrap_or(now));
        self.due.since = Some(due_since);
        self.failures = self.failures.as_of(now);
        let (schedule, failures) = (self.schedule, self.failures);
        let next_order = |hosts_answer| {
            if is_forced { failures.not_before() } else { schedule.next_order(&failures, due_since, hosts_answer) }
        };
        if now < next_order(true) {
            self.report_wait(next_order(true));
            return next_order(true) - now;
        }
        let hosts_answer = self.check_hosts().await;
        if self.due.order.is_none() && unix_seconds() < next_order(hosts_answer) {
            self.report_wait(next_order(hosts_answer));
            return if self.renew_at == 0 { PAUSE_WITHOUT_CERTIFICATE } else { self.schedule.retry_seconds };
        }
        self.sender.set_order_status("it is waiting for the authority".to_owned());
        match self.attempt(hosts_answer).await {
            Ok(()) => {
                let names = comma_separated(&self.request.names);
                log::info!(
                    "new connections get a new certificate for {names}; it will be renewed at {}",
                    time(self.renew_at)
                );
            }
            Err(why) => {
                let next = self.schedule.next_order(&self.failures, due_since, hosts_answer);
                self.report_wait(next);
                let next = time(next);
                log::warn!("no new certificate from {}: {why}; the next attempt is at {next}", self.request.directory);
            }
        }
        self.sender.set_failures(self.failures.count());
        0
    }

    /// Makes `status` say why the next attempt is only at the time `next`.
    fn report_wait(&self, next: u64) {
        let reasons: String =
            self.due.failure.iter().chain(&self.due.obstacle).map(|why| one_line(why) + "; ").collect();
        self.sender.set_order_status(format!("{reasons}the next attempt is at {}", time(next)));
    }

    /// Returns whether all hosts behind the certificate's names answer challenges, and logs it if the reason why not is new.
    async fn check_hosts(&mut self) -> bool {
        let obstacle =
            check_names(&self.request.names, &self.host, self.http_port, self.request.key.thumbprint()).await.err();
        if let Some(why) = obstacle.as_ref().filter(|_| obstacle != self.due.obstacle) {
            log::info!("a certificate is due, but its validation may fail: {why}");
        }
        self.due.obstacle = obstacle;
        self.due.obstacle.is_none()
    }

    /// Makes one attempt to get a certificate. It is recorded as failed before it begins, so that repeated crashes slow the orders down.
    async fn attempt(&mut self, hosts_answer: bool) -> Result<(), String> {
        let before = self.failures;
        self.due.failure = None;
        self.record(before.with_outage(unix_seconds()));
        let Err(error) = self.order().await else {
            self.record(Failures::default());
            return Ok(());
        };
        let now = unix_seconds();
        let failures =
            if error.is_rationed() { before.with_validation(now, hosts_answer) } else { before.with_outage(now) };
        let why = one_line(&error.to_string());
        self.due.failure = Some(why.clone());
        self.record(failures.with_retry_after(now, self.request.transport.retry_after().unwrap_or_default().as_secs()));
        Err(why)
    }

    /// Completes the interrupted order, or a new one.
    async fn order(&mut self) -> Result<(), OrderError> {
        let CertificateRequest { directory, key, names, authorities, transport } = &mut self.request;
        let mut order = match self.due.order.take().filter(|order| !order.is_stale()) {
            Some(order) => order,
            None => {
                *transport = Transport::new(HttpsConnector::from_env(authorities.clone()));
                PlacedOrder::place(transport.clone(), directory, key, names).await?
            }
        };
        let completed = order.complete().await;
        if matches!(completed, Err(OrderError::Unavailable(_))) {
            self.due.order = Some(order);
        }
        self.adopt(self.request.heading() + &completed?).map_err(OrderError::Unusable)
    }

    /// Uses and stores a new certificate. It is an error if that one is already due, because ordering again at once would not help.
    fn adopt(&mut self, pem: String) -> Result<(), String> {
        self.install(&pem)?;
        self.unsaved = None;
        if let Err(error) = self.store.write_certificate(&pem) {
            log::warn!(
                "{} cannot be written yet, and is kept in memory: {error}",
                self.store.certificate_file().display()
            );
            self.unsaved = Some(pem);
        }
        if self.renew_at <= unix_seconds() {
            return Err("it is already due for renewal; check the clock of this machine".to_owned());
        }
        Ok(())
    }

    fn record(&mut self, failures: Failures) {
        self.failures = failures;
        // On a full disk, the limits still hold for as long as this process runs.
        if let Err(error) = self.store.write_failures(self.request.description(), failures, self.due.failure.clone()) {
            log::debug!("the failed orders of certificates cannot be recorded: {error}");
        }
    }
}

/// Makes a text from the authority fit for a line of the log, and for a field of the protocol.
fn one_line(text: &str) -> String {
    text.chars().take(REASON_CHARS_MAX).map(|char| if char.is_control() || char == '|' { ' ' } else { char }).collect()
}

fn unix_seconds() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
}

fn time(unix_seconds: u64) -> Millis {
    Millis(unix_seconds.saturating_mul(1000))
}
