//! The certificate that replicas show to clients, and the authorities that clients trust: read from their files, and checked before
//! they are used.

pub(super) mod chain;
pub(super) mod pem;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use plainsong_web::origins::host_of;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, Error, RootCertStore, ServerConfig};
use serde::{Deserialize, Serialize};

use super::error::read_error_advice;
use super::{Config, ConfigError, ReplicaConfig, text};
use pem::{BadPem, Item};

/// The `tls` section of the config: paths of PEM files, where an empty path means none. [`super::Config::load`] resolves them against the
/// config file's folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct TlsConfig {
    /// The certificate of the replicas on this host, with its intermediate certificates.
    pub cert: PathBuf,
    /// The private key of `cert`. It is required if there is a `cert`.
    pub key: PathBuf,
    /// The authorities that clients trust besides those of the system.
    pub ca: PathBuf,
}

/// Why the TLS files cannot be used. No error quotes the content of a file: see [`pem`].
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("{}: cannot be read ({cause}): `tls` in the config names it: {}", path.display(), read_error_advice(cause, "correct it there"))]
    Unreadable {
        /// The path of the file that cannot be read.
        path: PathBuf,
        /// The system's error. It is not the `source` of this error, because it would be printed twice.
        cause: io::Error,
    },
    /// A file does not contain what it should.
    #[error("{}: {what}", path.display())]
    BadFile {
        /// The path of the file with the wrong content.
        path: PathBuf,
        /// What is wrong with the file's content.
        what: BadPem,
    },
    /// TLS cannot use the key.
    #[error("{}: TLS cannot use this private key: generate an RSA, ECDSA or Ed25519 key", .0.display())]
    BadKey(PathBuf),
    /// The private key does not belong to the certificate.
    #[error("{}: this private key does not belong to the certificate in {}: replace both files", key.display(), cert.display())]
    NoPair {
        /// The path of the certificate file.
        cert: PathBuf,
        /// The path of the key file.
        key: PathBuf,
    },
    /// The key belongs to a certificate that is not the first in its file.
    #[error("{}: its certificates are in the wrong order: put the one for the private key first, and after each certificate the one that signed it", .0.display())]
    Order(PathBuf),
}

/// The contents of the certificate file and the key file.
#[derive(Clone, PartialEq, Eq)]
pub struct Pem {
    cert: Vec<u8>,
    key: Vec<u8>,
}

impl Pem {
    /// Wraps the text of one file that has both the private key and the certificates.
    #[must_use]
    pub fn combined(text: &str) -> Self {
        Self { cert: text.into(), key: text.into() }
    }

    /// Returns the dates of the certificate in the chain that expires first, or `None` if no certificate can be read.
    #[must_use]
    pub fn validity(&self) -> Option<chain::Validity> {
        chain::first_to_expire(&pem::certificates(&self.cert).ok()?)
    }

    /// Returns whether the certificate is valid for this host name or address.
    #[must_use]
    pub fn is_for(&self, host: &str) -> bool {
        pem::certificates(&self.cert).is_ok_and(|chain| chain::is_for(&chain, host))
    }
}

impl TlsConfig {
    /// Reads the certificate file and the key file.
    pub fn read(&self) -> Result<Pem, TlsError> {
        Ok(Pem { cert: read(&self.cert)?, key: read(&self.key)? })
    }

    /// Builds the TLS configuration for accepting connections from the certificate and key in `pem`.
    pub fn server_config(&self, pem: &Pem) -> Result<Arc<ServerConfig>, TlsError> {
        let chain = pem::certificates(&pem.cert).map_err(|what| bad(&self.cert, what))?;
        let key = pem::key(&pem.key).map_err(|what| bad(&self.key, what))?;
        let is_for = |key: &PrivateKeyDer<'_>, cert: &CertificateDer<'static>| {
            CertifiedKey::from_der(vec![cert.clone()], key.clone_key(), &provider()).is_ok()
        };
        let config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain.clone(), key.clone_key()));
        config.map(Arc::new).map_err(|error| match error {
            Error::InvalidCertificate(_) => bad(&self.cert, BadPem::Damaged(Item::Certificate)),
            Error::InconsistentKeys(_) if chain.iter().any(|cert| is_for(&key, cert)) => {
                TlsError::Order(self.cert.clone())
            }
            Error::InconsistentKeys(_) => TlsError::NoPair { cert: self.cert.clone(), key: self.key.clone() },
            _ => TlsError::BadKey(self.key.clone()),
        })
    }

    /// Returns warnings for the operator about the certificate of replicas with these hosts. Reads the files of the certificate
    /// authorities.
    #[must_use]
    pub fn warnings(&self, pem: &Pem, hosts: &[String]) -> Vec<String> {
        let chain = pem::certificates(&pem.cert).unwrap_or_default();
        let warnings = chain::warnings(&chain, hosts, &self.known_authorities(), UnixTime::now());
        warnings.into_iter().map(|warning| format!("{}: {warning}", self.cert.display())).collect()
    }

    /// Returns the certificate authorities of the system, and those in `ca`.
    fn known_authorities(&self) -> Vec<CertificateDer<'static>> {
        let mut known = system_authorities();
        known.extend(authorities(&self.ca).unwrap_or_default());
        known
    }
}

impl Config {
    /// Returns the `tls` section if it names a certificate for the replicas on this host to present.
    #[must_use]
    pub fn certificate(&self) -> Option<&TlsConfig> {
        self.tls.as_ref().filter(|tls| !tls.cert.as_os_str().is_empty())
    }

    /// Returns whether the replicas have a certificate, from files or from `acme`, and so use TLS at all ports that can.
    #[must_use]
    pub fn has_tls(&self) -> bool {
        self.certificate().is_some() || self.acme.is_some()
    }

    /// Reads the certificate authorities in `tls.ca`. Returns none if that is not set.
    pub fn own_authorities(&self) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        let ca = self.tls.as_ref().map(|tls| &tls.ca).filter(|ca| !ca.as_os_str().is_empty());
        ca.map_or(Ok(Vec::new()), |ca| authorities(ca))
    }

    /// Returns the host names that this machine's certificate must have: those of the replicas that run here. If that cannot be told, as
    /// behind a NAT before the first start, a certificate for any one replica is enough.
    fn required_hosts(&self, pem: &Pem) -> Vec<String> {
        let here: Vec<_> = self.replicas.iter().filter(|replica| self.runs_here(replica)).collect();
        let is_named = |replica: &ReplicaConfig| {
            let hosts = self.secure_hosts(replica);
            !hosts.is_empty() && hosts.iter().all(|host| pem.is_for(host))
        };
        let replicas = match here[..] {
            [] if self.replicas.iter().any(is_named) => Vec::new(),
            [] => self.replicas.iter().collect(),
            _ => here,
        };
        let mut hosts: Vec<String> = replicas.into_iter().flat_map(|replica| self.secure_hosts(replica)).collect();
        hosts.sort_unstable();
        hosts.dedup();
        hosts
    }

    /// Reads and checks the files of `tls`, and returns warnings for the operator about the certificate. They matter because a browser that
    /// refuses a certificate for a WebSocket fails without a message.
    pub fn certificate_warnings(&self) -> Result<Vec<String>, ConfigError> {
        let ca = self.tls.as_ref().map(|tls| &tls.ca).filter(|ca| !ca.as_os_str().is_empty());
        let trusted = ca.map(|ca| authorities(ca)).transpose()?;
        let Some(tls) = self.certificate() else { return Ok(Vec::new()) };
        let pem = tls.read()?;
        tls.server_config(&pem)?;
        let mut warnings = tls.warnings(&pem, &self.required_hosts(&pem));
        let chain = pem::certificates(&pem.cert).unwrap_or_default();
        let is_foreign =
            |trusted: &Vec<_>| !is_signed(&chain, trusted) && !chain::lacks_issuer(&chain, &tls.known_authorities());
        if let Some((ca, _)) = ca.zip(trusted).filter(|(_, trusted)| is_foreign(trusted)) {
            let why = "so other hosts trust this replica only if their systems know its authority";
            warnings.push(format!("{}: no authority in {} has signed it, {why}", tls.cert.display(), ca.display()));
        }
        Ok(warnings)
    }

    /// Returns the URL at which IRC clients reach a replica: `ircs://host:port` with TLS, and `irc://host:port`
    /// without. Returns `None` if the replica has no `irc_port` setting.
    #[must_use]
    pub fn irc_url(&self, replica: &ReplicaConfig) -> Option<String> {
        let scheme = if self.has_tls() { "ircs" } else { "irc" };
        replica.irc_port.map(|port| format!("{scheme}://{}", replica.address(port)))
    }

    /// Returns the host names at which browsers and other clients reach a replica with TLS.
    #[must_use]
    pub fn secure_hosts(&self, replica: &ReplicaConfig) -> Vec<String> {
        let web = self.web_url(replica).and_then(|url| host_of(&url));
        let mut hosts: Vec<String> =
            web.into_iter().chain(replica.tls_port.or(replica.irc_port).map(|_| replica.host.clone())).collect();
        hosts.dedup();
        hosts
    }
}

/// Returns the certificate authorities that this system trusts, which may be none. One that cannot be read is skipped.
#[must_use]
pub fn system_authorities() -> Vec<CertificateDer<'static>> {
    rustls_native_certs::load_native_certs().certs
}

/// Reads and checks the certificate authorities in a PEM file, such as the one in `tls.ca`.
pub fn authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let found = pem::certificates(&read(path)?).map_err(|what| bad(path, what))?;
    let mut roots = RootCertStore::empty();
    let is_valid = found.iter().all(|cert| roots.add(cert.clone()).is_ok());
    if is_valid { Ok(found) } else { Err(bad(path, BadPem::Damaged(Item::Certificate))) }
}

/// Reads a PEM file as UTF-8, without byte order marks.
pub fn read_pem(path: &Path) -> io::Result<Vec<u8>> {
    fs::read(path).map(text::pem)
}

fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    read_pem(path).map_err(|cause| TlsError::Unreadable { path: path.to_owned(), cause })
}

fn bad(path: &Path, what: BadPem) -> TlsError {
    TlsError::BadFile { path: path.to_owned(), what }
}

/// Whether the first certificate is from one of these authorities, or is one of them. It may have expired.
fn is_signed(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'static>]) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities.iter().cloned());
    let algorithms = provider().signature_verification_algorithms.all;
    let Some((cert, others)) = chain.split_first() else { return false };
    let judged = ParsedCertificate::try_from(cert)
        .and_then(|cert| verify_server_cert_signed_by_trust_anchor(&cert, &roots, others, UnixTime::now(), algorithms));
    let unknown = [CertificateError::UnknownIssuer, CertificateError::BadSignature].map(Error::InvalidCertificate);
    authorities.contains(cert) || !judged.is_err_and(|error| unknown.contains(&error))
}

/// Returns the cryptography provider for the TLS of client connections, on both the client's and the server's side.
#[must_use]
pub fn provider() -> Arc<CryptoProvider> {
    #[cfg(feature = "post-quantum")]
    let provider = rustls::crypto::aws_lc_rs::default_provider();
    #[cfg(not(feature = "post-quantum"))]
    #[expect(deprecated, reason = "the other one takes a minute to build")]
    let provider = rustls::crypto::ring::default_provider();
    Arc::new(provider)
}

#[cfg(test)]
mod tests {
    use rcgen::generate_simple_self_signed;
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, CertifiedKey, IsCa, KeyPair};

    use super::*;

    #[test]
    fn an_authority_that_did_not_sign_the_certificate_is_noticed() {
        let authority = || {
            let mut params = CertificateParams::default();
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority")
        };
        let ours = authority();
        let other = authority();
        let params = CertificateParams::new(["a".to_owned()]).expect("a name");
        let signed = params.signed_by(&KeyPair::generate().expect("a key"), &ours).expect("a certificate");
        let of = |authority: &CertifiedIssuer<'_, KeyPair>| authority.der().clone();
        assert!(is_signed(&[signed.der().clone()], &[of(&other), of(&ours)]));
        assert!(!is_signed(&[signed.der().clone()], &[of(&other)]));
        assert!(is_signed(&[of(&ours)], &[of(&ours)]), "a certificate without an authority names itself");
    }

    #[test]
    fn each_fault_has_its_own_error_that_names_the_file() {
        let pair = || {
            let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["a".to_owned()]).expect("a pair");
            (cert.pem(), signing_key.serialize_pem())
        };
        let (cert, key) = pair();
        let (_, other) = pair();
        let files = TlsConfig { cert: "cert.pem".into(), key: "key.pem".into(), ca: PathBuf::new() };
        let cause = |cert: &str, key: &str| {
            let pem = Pem { cert: cert.into(), key: key.into() };
            files.server_config(&pem).map_or_else(|error| error.to_string(), |_| "good".to_owned())
        };
        assert_eq!(cause(&cert, &key), "good");
        let no_key = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
        let no_cert = no_key.replace("PRIVATE KEY", "CERTIFICATE");
        for (cert, key, words) in [
            (&*cert, &*key.replace('\n', " "), "key.pem: the private key has lost its line breaks"),
            (&cert, &cert, "key.pem: it contains no private key"),
            (&cert, no_key, "key.pem: TLS cannot use this private key"),
            (&cert, &other, "key.pem: this private key does not belong to the certificate in cert.pem"),
            (&key, &key, "cert.pem: it contains no certificate"),
            (&no_cert, &key, "cert.pem: the certificate is damaged"),
            (&(pair().0 + &cert), &key, "cert.pem: its certificates are in the wrong order"),
        ] {
            let cause = cause(cert, key);
            assert!(cause.starts_with(words), "{cause}");
        }
    }
}
