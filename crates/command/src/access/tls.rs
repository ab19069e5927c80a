//! TLS for the commands that connect as a client, including which certificates they trust.
//!
//! The commands trust the system's certificate authorities, or, like other programs, those that `SSL_CERT_FILE` and `SSL_CERT_DIR` name
//! instead. The config adds two files: `tls.ca` with further authorities, and `tls.cert`. So on a replica's host, a self-signed certificate
//! needs no setting.

use std::path::Path;
use std::sync::Arc;
use std::{env, fs, io};

use chat::Millis;
use plainsong_client::{Connection, Handshake, Tls};
use plainsong_server::config::{self, ConfigError, provider};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::variable;
use crate::{Exit, Failure};

/// The environment variable that names a file of certificate authorities, which replace the system's.
const FILE_VARIABLE: &str = "SSL_CERT_FILE";
/// The environment variable that names folders of such authority files, separated by colons.
const FOLDERS_VARIABLE: &str = "SSL_CERT_DIR";

/// The TLS connector with which commands connect to replicas as clients.
#[derive(Debug)]
pub struct ClientTls(Arc<ClientConfig>);

impl ClientTls {
    /// Creates a connector that trusts the system's authorities and the files `cert` and `ca` from the config. The file `cert` may be
    /// missing, because the config may be a copy of a replica's.
    pub fn trusting(cert: Option<&Path>, ca: Option<&Path>) -> Result<Arc<dyn Tls>, Failure> {
        let mut trusted = system_authorities()?;
        trusted.extend(ca.map(config::authorities).transpose().map_err(ConfigError::from)?.into_iter().flatten());
        trusted.extend(cert.and_then(|path| certificates(path).ok()).into_iter().flatten());
        let config = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let config = config.expect("the provider has suites for both versions").dangerous();
        let config = config.with_custom_certificate_verifier(Arc::new(CertVerifier::new(trusted)));
        Ok(Arc::new(Self(Arc::new(config.with_no_client_auth()))))
    }
}

impl Tls for ClientTls {
    fn shake_hands(&self, server: &str, stream: TcpStream) -> Handshake {
        let connector = TlsConnector::from(Arc::clone(&self.0));
        let host = server.rsplit_once(':').map_or(server, |(host, _)| host).trim_matches(['[', ']']).to_owned();
        Box::pin(async move {
            let Ok(name) = ServerName::try_from(host.clone()) else {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("{host:?} is not a valid host name for TLS"),
                ));
            };
            match connector.connect(name, stream).await {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn Connection>),
                Err(error) => Err(explain_handshake_error(error, &host)),
            }
        })
    }
}

/// Loads the system's certificate authorities, or those that `SSL_CERT_FILE` and `SSL_CERT_DIR` name instead.
fn system_authorities() -> Result<Vec<CertificateDer<'static>>, Failure> {
    let file = variable(FILE_VARIABLE);
    let folders = variable(FOLDERS_VARIABLE);
    if file.is_none() && folders.is_none() {
        return Ok(config::system_authorities());
    }
    let unusable = |path: &Path, why: io::Error| {
        let next = "correct SSL_CERT_FILE or SSL_CERT_DIR, or unset both to trust the system's authorities";
        Failure::new(Exit::NoInput, format!("{}: cannot read certificate authorities ({why}): {next}", path.display()))
    };
    let mut found = Vec::new();
    if let Some(path) = file.as_ref().map(Path::new) {
        found = certificates(path).map_err(|why| unusable(path, why))?;
    }
    for folder in folders.iter().flat_map(env::split_paths) {
        let files = fs::read_dir(&folder).map_err(|why| unusable(&folder, why))?;
        // The directory may also contain files that are not certificates.
        found.extend(files.flatten().filter_map(|file| certificates(&file.path()).ok()).flatten());
    }
    Ok(found)
}

/// Reads the certificates in a PEM file. Fails if there is none.
fn certificates(path: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let pem = config::read_pem(path)?;
    // An unreadable certificate is skipped.
    let found: Vec<_> = CertificateDer::pem_slice_iter(&pem).flatten().collect();
    if found.is_empty() {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it contains no PEM certificate"));
    }
    Ok(found)
}

/// Verifies the certificates of replicas. It also accepts a certificate that is itself in the trusted list.
#[derive(Debug)]
struct CertVerifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl CertVerifier {
    fn new(trusted: Vec<CertificateDer<'static>>) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        Self { trusted, roots, algorithms: provider().signature_verification_algorithms }
    }
}

impl ServerCertVerifier for CertVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let cert = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.algorithms.all;
        match verify_server_cert_signed_by_trust_anchor(&cert, &self.roots, intermediates, now, algorithms) {
            // The certificate itself is trusted. `openssl req -x509` creates such certificates: they claim to be authorities, which a
            // server's must not. Its dates have already been checked when this error occurs.
            Err(Error::InvalidCertificate(
                CertificateError::UnknownIssuer | CertificateError::BadSignature | CertificateError::Other(_),
            )) if self.trusted.iter().any(|trusted| trusted == end_entity) => {}
            judged => judged?,
        }
        verify_server_name(&cert, server_name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Rewrites the error of a TLS handshake so that it says what to do.
fn explain_handshake_error(error: io::Error, host: &str) -> io::Error {
    let text = match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(why)) => refusal(why, host),
        Some(Error::InvalidMessage(_)) => "this port does not use TLS; `tls://` is for a `tls_port`".to_owned(),
        _ if error.kind() == io::ErrorKind::UnexpectedEof => "the replica closed the connection".to_owned(),
        _ => return error,
    };
    io::Error::new(error.kind(), text)
}

fn refusal(why: &CertificateError, host: &str) -> String {
    let date = |time: &UnixTime| Millis(time.as_secs().saturating_mul(1000));
    // `openssl req -x509` creates certificates that claim to be authorities. The error for these has no variant of its own.
    let has_no_variant = why.to_string().contains("CaUsedAsEndEntity");
    let flaw = match why {
        _ if has_no_variant || matches!(why, CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            format!(
                "is not trusted; to trust it, set `tls.ca` in the config or {FILE_VARIABLE} to a file with this certificate or with the \
                 authority that signed it"
            )
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("has expired (at {}); renew it on that host", date(not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("is not valid before {}; check the clock of this machine", date(not_before))
        }
        CertificateError::NotValidForNameContext { presented, .. } if presented.is_empty() => {
            format!("has no `subjectAltName`, which must name {host}")
        }
        CertificateError::NotValidForNameContext { presented, .. } => {
            // The names are formatted like `DnsName("chat.example")` or `IpAddress(10.0.0.1)`.
            let name =
                |of: &String| of.split(['(', ')']).nth(1).unwrap_or(of).trim_matches('"').escape_debug().to_string();
            let names: Vec<_> = presented.iter().map(name).collect();
            format!("is for {}, and not for {host}; connect with one of its names", names.join(", "))
        }
        other => format!("was rejected: {other}"),
    };
    format!("its certificate {flaw}")
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair, date_time_ymd};

    use super::*;

    fn made(change: impl FnOnce(&mut CertificateParams)) -> CertificateDer<'static> {
        let names = ["chat.example".to_owned(), "10.0.0.1".to_owned()];
        let mut params = CertificateParams::new(names).expect("names");
        change(&mut params);
        let key = KeyPair::generate().expect("a key");
        params.self_signed(&key).expect("a certificate").der().clone()
    }

    /// Verifies this certificate with itself as the only trusted one.
    fn judged(cert: &CertificateDer<'_>, trusted: &CertificateDer<'static>, host: &str) -> String {
        let trust = CertVerifier::new(vec![trusted.clone()]);
        let name = ServerName::try_from(host).expect("a name");
        match trust.verify_server_cert(cert, &[], &name, &[], UnixTime::now()) {
            Ok(_) => "trusted".to_owned(),
            Err(Error::InvalidCertificate(why)) => refusal(&why, host),
            Err(other) => panic!("{other}"),
        }
    }

    #[test]
    fn a_certificate_without_an_authority_is_trusted_if_it_is_named() {
        let plain = made(|_| {});
        // `openssl req -x509` creates certificates like this one.
        let claims_to_be_an_authority = made(|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained));
        for cert in [&plain, &claims_to_be_an_authority] {
            assert_eq!(judged(cert, cert, "chat.example"), "trusted");
            assert_eq!(judged(cert, cert, "10.0.0.1"), "trusted");
        }
        for (cert, other) in [(&plain, &claims_to_be_an_authority), (&claims_to_be_an_authority, &plain)] {
            let response = judged(cert, other, "chat.example");
            assert!(response.contains("is not trusted") && response.contains("SSL_CERT_FILE"), "{response}");
        }
    }

    #[test]
    fn a_refusal_says_what_to_do() {
        for is_ca in [IsCa::NoCa, IsCa::Ca(BasicConstraints::Unconstrained)] {
            let cert = made(|params| params.is_ca = is_ca);
            let response = judged(&cert, &cert, "other.example");
            assert!(response.contains("is for chat.example, 10.0.0.1, and not for other.example;"), "{response}");
            let old = made(|params| (params.is_ca, params.not_after) = (is_ca, date_time_ymd(2026, 1, 2)));
            let response = judged(&old, &old, "chat.example");
            assert!(response.contains("has expired (at 2026-01-02T"), "{response}");
            let early = made(|params| (params.is_ca, params.not_before) = (is_ca, date_time_ymd(4000, 1, 1)));
            let response = judged(&early, &early, "chat.example");
            assert!(response.contains("before 4000-01-01T") && response.contains("clock"), "{response}");
        }
    }
}
