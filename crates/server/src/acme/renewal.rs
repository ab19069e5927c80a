//! The thread that gets a replica's certificate and renews it. It outlives the restarts of the replica within its process.

use std::thread;
use std::time::{Duration, SystemTime};

use chat::{Millis, comma_separated};
use rustls::pki_types::CertificateDer;

use super::AccountKey;
use super::order::PlacedOrder;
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

/// What the ports of a replica need for automatic certificates.
pub(crate) struct AutomaticCertificate {
    /// The current certificate, which at first is the stored one or none.
    pub certificates: Certificates,
    /// The thumbprint of the account key, with which the replica answers challenges.
    pub thumbprint: String,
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
    let mut renewal = Renewal {
        request: CertificateRequest {
            directory: acme.directory.clone(),
            key,
            names: config.certificate_names(replica),
            authorities: config.own_authorities().map_err(|error| ServerError::Config(error.to_string()))?,
        },
        http_port: replica.http_port.expect("a config with `acme` has it"),
        schedule: Schedule { retry_seconds: acme.retry_seconds.into(), replicas: config.replicas.len() as u64 },
        failures: Failures::default(),
        store,
        sender,
        renew_at: 0,
        unsaved: None,
        due_since: None,
        logged_obstacle: None,
    };
    renewal.load();
    // A replica with none of the ports that use TLS only answers the challenges of the others.
    if !config.secure_hosts(replica).is_empty() {
        let no_thread = |source| ServerError::System { what: "cannot start a thread", source };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_thread)?;
        thread::Builder::new()
            .name("acme".to_owned())
            .spawn(move || runtime.block_on(renewal.run()))
            .map_err(no_thread)?;
    }
    Ok(AutomaticCertificate { certificates, thumbprint })
}

/// What a replica orders, and from whom.
struct CertificateRequest {
    directory: String,
    key: AccountKey,
    names: Vec<String>,
    /// The authorities in `tls.ca`, which may have signed the certificate of the ACME server.
    authorities: Vec<CertificateDer<'static>>,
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
    http_port: u16,
    schedule: Schedule,
    failures: Failures,
    store: Store,
    sender: CertificateSender,
    /// When the next certificate is due. It is 0 if there is none that fits the config.
    renew_at: u64,
    /// The certificate in use, while it cannot be written to the disk.
    unsaved: Option<String>,
    /// When this process found that a certificate is due.
    due_since: Option<u64>,
    /// Why the hosts do not all answer challenges, as it was logged last.
    logged_obstacle: Option<String>,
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
        self.failures = self.store.read_failures(&self.request.description());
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

    async fn run(mut self) {
        while !self.sender.is_closed() {
            let pause = self.step().await;
            tokio::time::sleep(Duration::from_secs(pause.clamp(1, PAUSE_MAX))).await;
        }
    }

    /// Orders a certificate if that is due and allowed. Returns the seconds until there may be something to do again.
    async fn step(&mut self) -> u64 {
        self.unsaved.take_if(|pem| self.store.write_certificate(pem).is_ok());
        let now = unix_seconds();
        if now < self.renew_at {
            self.due_since = None;
            return self.renew_at - now;
        }
        let due_since = now.min(self.due_since.unwrap_or(now));
        self.due_since = Some(due_since);
        self.failures = self.failures.as_of(now);
        let earliest = self.schedule.next_order(&self.failures, due_since, true);
        if now < earliest {
            return earliest - now;
        }
        let hosts_answer = self.check_hosts().await;
        if unix_seconds() < self.schedule.next_order(&self.failures, due_since, hosts_answer) {
            return if self.renew_at == 0 { PAUSE_WITHOUT_CERTIFICATE } else { self.schedule.retry_seconds };
        }
        match self.order(hosts_answer).await {
            Ok(()) => {
                let names = comma_separated(&self.request.names);
                log::info!(
                    "new connections get a new certificate for {names}; it will be renewed at {}",
                    time(self.renew_at)
                );
            }
            Err(why) => {
                let next = time(self.schedule.next_order(&self.failures, due_since, hosts_answer));
                log::warn!("no new certificate from {}: {why}; the next attempt is at {next}", self.request.directory);
            }
        }
        self.sender.set_failures(self.failures.count());
        0
    }

    /// Returns whether all hosts behind the certificate's names answer challenges, and logs it if the reason why not is new.
    async fn check_hosts(&mut self) -> bool {
        let obstacle = check_names(&self.request.names, self.http_port, self.request.key.thumbprint()).await.err();
        if let Some(why) = obstacle.as_ref().filter(|_| obstacle != self.logged_obstacle) {
            log::info!("a certificate is due, but its validation may fail: {why}");
        }
        self.logged_obstacle = obstacle;
        self.logged_obstacle.is_none()
    }

    /// Makes one attempt to get a certificate. Each half is recorded as failed before it begins, so that a crash counts as a failure.
    async fn order(&mut self, hosts_answer: bool) -> Result<(), String> {
        let before = self.failures;
        let transport = Transport::new(HttpsConnector::from_env(self.request.authorities.clone()));
        let failed = |failures: Failures| match transport.retry_after() {
            Some(wait) => failures.with_retry_after(unix_seconds(), wait.as_secs()),
            None => failures,
        };
        self.record(before.with_outage(unix_seconds()));
        let CertificateRequest { directory, key, names, .. } = &self.request;
        let placed = PlacedOrder::place(transport.clone(), directory, key, names).await;
        let placed = placed.inspect_err(|_| self.record(failed(before.with_outage(unix_seconds()))))?;

        self.record(before.with_validation(unix_seconds(), hosts_answer));
        let accepted = placed.complete().await.and_then(|pem| self.adopt(self.request.heading() + &pem));
        accepted.inspect_err(|_| self.record(failed(before.with_validation(unix_seconds(), hosts_answer))))?;
        self.record(Failures::default());
        Ok(())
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
            return Err(
                "the one that it has issued is already due for renewal; check the clock of this machine".to_owned()
            );
        }
        Ok(())
    }

    fn record(&mut self, failures: Failures) {
        self.failures = failures;
        // On a full disk, the limits still hold for as long as this process runs.
        if let Err(error) = self.store.write_failures(self.request.description(), failures) {
            log::debug!("the failed orders of certificates cannot be recorded: {error}");
        }
    }
}

fn unix_seconds() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
}

fn time(unix_seconds: u64) -> Millis {
    Millis(unix_seconds.saturating_mul(1000))
}
