//! The connection under a link: plain within one machine, encrypted between hosts ([`plainsong_replica::wire::encryption`]
//! decides).
//!
//! It uses TLS 1.3 with raw public keys (RFC 7250): there is no certificate, authority, host name or date that could be
//! wrong. A process generates its key at its start. The key proves nothing, and is not compared. Trust comes from the
//! proofs in the handshake inside ([`plainsong_replica::wire::handshake`]). They cover a value that only the two ends of one TLS
//! session know (RFC 9266). A relay that ends TLS on both sides has two sessions, so its proofs do not match.

use std::io;
use std::os::fd::AsFd as _;
use std::sync::Arc;

use plainsong_client::Resolver;
use plainsong_replica::wire::encryption::is_same_host;
use plainsong_replica::wire::handshake::{Credentials, Transcript};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{ClientConfig, DigitallySignedStruct, ServerConfig, SignatureScheme};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};
use tokio_util::either::Either;

use super::tune;
use crate::config::{Config, ConfigError, PeerTls, provider, without_padding};

/// The first byte of a TLS connection: the type of a handshake record. No plain line between replicas begins with it.
const TLS_RECORD: u8 = 0x16;
/// What precedes the 32 random bytes of an Ed25519 key in PKCS#8 (RFC 8410).
const ED25519_KEY: [u8; 16] =
    [0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20];
/// The exporter label of the channel binding, a value that is unique to one TLS session (RFC 9266).
const SESSION_LABEL: &[u8] = b"EXPORTER-Channel-Binding";

/// The error text for a peer that does not speak TLS. It replaces the library's message, which does not help an operator.
const NOT_TLS: &str =
    "no replica of this release answers there: correct the address in config.yaml, or install the same release on both";

/// What a replica or an operator's command needs in order to connect and authenticate to a replica's internal port.
#[derive(Clone, Debug)]
pub struct PeerAccess {
    pub(crate) credentials: Credentials,
    pub(crate) encryption: Encryption,
    pub(crate) resolver: Resolver,
}

impl PeerAccess {
    pub(crate) fn new(config: &Config, secret: &str) -> Self {
        let credentials = Credentials::new(&config.cluster, without_padding(secret));
        Self { credentials, encryption: Encryption::new(config.peer_tls), resolver: Resolver::global().clone() }
    }

    /// Creates the credentials with which an operator's command connects to replicas, from the secret that the config names.
    pub fn of(config: &Config) -> Result<Self, ConfigError> {
        Ok(Self::new(config, &config.read_secret()?))
    }

    pub(crate) fn transcript(&self, stream: &PeerStream) -> io::Result<Transcript> {
        Ok(Transcript::new(&self.credentials, stream.session()?))
    }
}

/// The TLS configuration for connections between replicas. It is created once per process.
#[derive(Clone, Debug)]
pub struct Encryption {
    always: bool,
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
}

impl Encryption {
    pub fn new(peer_tls: PeerTls) -> Self {
        let provider = provider();
        let client = client(Arc::clone(&provider)).expect("the provider has suites for TLS 1.3");
        let server = server(provider).expect("the provider has suites for TLS 1.3");
        Self { always: peer_tls == PeerTls::Always, client: Arc::new(client), server: Arc::new(server) }
    }

    /// Starts TLS on a new connection, unless both ends are on one machine. With `encrypts`, or if the config demands it, TLS is used even
    /// then.
    pub(crate) async fn connect(&self, stream: TcpStream, encrypts: bool) -> io::Result<PeerStream> {
        tune(&stream)?;
        if !(encrypts || self.always) && is_local_connection(&stream)? {
            return Ok(PeerStream::Plain(stream));
        }
        // With an IP address as the server name, no SNI is sent.
        let name = ServerName::from(stream.peer_addr()?.ip());
        let stream = TlsConnector::from(Arc::clone(&self.client)).connect(name, stream).await;
        let stream = stream.map_err(|error| match error.kind() {
            io::ErrorKind::InvalidData => io::Error::new(error.kind(), NOT_TLS),
            _ => error,
        })?;
        Ok(PeerStream::Encrypted(Box::new(stream.into())))
    }

    /// Accepts a connection with or without TLS, depending on its first byte.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<PeerStream> {
        let mut first = [0];
        if stream.peek(&mut first).await? == 0 || first[0] != TLS_RECORD {
            return Ok(PeerStream::Plain(stream));
        }
        let stream = TlsAcceptor::from(Arc::clone(&self.server)).accept(stream).await?;
        Ok(PeerStream::Encrypted(Box::new(stream.into())))
    }

    /// Returns whether this connection is secure enough for replicas: encrypted, or within one machine if the config allows that.
    pub(crate) fn suffices(&self, stream: &PeerStream) -> io::Result<bool> {
        match stream {
            PeerStream::Plain(stream) => Ok(!self.always && is_local_connection(stream)?),
            PeerStream::Encrypted(_) => Ok(true),
        }
    }
}

fn is_local_connection(stream: &TcpStream) -> io::Result<bool> {
    Ok(is_same_host(stream.local_addr()?.ip(), stream.peer_addr()?.ip()))
}

fn client(provider: Arc<CryptoProvider>) -> Result<ClientConfig, rustls::Error> {
    let verifier = AnyKeyVerifier(provider.signature_verification_algorithms);
    let config = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13])?;
    let mut config = config.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(config)
}

fn server(provider: Arc<CryptoProvider>) -> Result<ServerConfig, rustls::Error> {
    let key = AlwaysResolvesServerRawPublicKeys::new(Arc::new(generate_key(&provider)?));
    let config = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13])?;
    let mut config = config.with_no_client_auth().with_cert_resolver(Arc::new(key));
    config.send_tls13_tickets = 0;
    Ok(config)
}

fn generate_key(provider: &CryptoProvider) -> Result<CertifiedKey, rustls::Error> {
    let mut key = [0; ED25519_KEY.len() + 32];
    let (prefix, seed) = key.split_at_mut(ED25519_KEY.len());
    prefix.copy_from_slice(&ED25519_KEY);
    getrandom::fill(seed).expect("the operating system gives random numbers");
    let key = provider.key_provider.load_private_key(PrivatePkcs8KeyDer::from(key.to_vec()).into())?;
    let public = key.public_key().expect("an Ed25519 key knows its public half");
    Ok(CertifiedKey::new(vec![CertificateDer::from(public.as_ref().to_vec())], key))
}

/// Accepts any key, if the other end has the private one. The proofs in the handshake show who it is.
#[derive(Debug)]
struct AnyKeyVerifier(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyKeyVerifier {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("replicas speak TLS 1.3".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature_with_raw_key(message, &SubjectPublicKeyInfoDer::from(key.as_ref()), signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

#[derive(Debug)]
pub enum PeerStream {
    /// An unencrypted connection, which is allowed only within one machine.
    Plain(TcpStream),
    Encrypted(Box<TlsStream<TcpStream>>),
}

pub type PeerReader = Either<OwnedReadHalf, tokio::io::ReadHalf<TlsStream<TcpStream>>>;
pub type PeerWriter = Either<OwnedWriteHalf, tokio::io::WriteHalf<TlsStream<TcpStream>>>;

impl PeerStream {
    pub fn into_split(self) -> (PeerReader, PeerWriter) {
        match self {
            Self::Plain(stream) => {
                let (read, write) = stream.into_split();
                (Either::Left(read), Either::Left(write))
            }
            Self::Encrypted(stream) => {
                let (read, write) = tokio::io::split(*stream);
                (Either::Right(read), Either::Right(write))
            }
        }
    }

    /// Moves the connection from the reactor of the thread that created it to that of the current thread.
    pub fn move_to_current_thread(&mut self) -> io::Result<()> {
        let stream = match self {
            Self::Plain(stream) => stream,
            Self::Encrypted(stream) => stream.get_mut().0,
        };
        let same = stream.as_fd().try_clone_to_owned()?;
        *stream = TcpStream::from_std(same.into())?;
        Ok(())
    }

    pub fn tcp(&self) -> &TcpStream {
        match self {
            Self::Plain(stream) => stream,
            Self::Encrypted(stream) => stream.get_ref().0,
        }
    }

    pub(crate) fn io(&mut self) -> Either<&mut TcpStream, &mut TlsStream<TcpStream>> {
        match self {
            Self::Plain(stream) => Either::Left(stream),
            Self::Encrypted(stream) => Either::Right(stream),
        }
    }

    pub(crate) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut io = self.io();
        io.write_all(bytes).await?;
        // The TLS session may have a buffer.
        io.flush().await
    }

    /// Reads up to and including the next LF, but at most `max` bytes, and consumes nothing more. A shorter result without an LF means that
    /// the other end has closed the connection.
    pub(crate) async fn take_line(&mut self, max: usize) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        match self {
            Self::Encrypted(stream) => {
                stream.take(max as u64).read_until(b'\n', &mut line).await?;
            }
            Self::Plain(stream) => {
                while line.len() < max && line.last() != Some(&b'\n') {
                    let from = line.len();
                    line.resize(max, 0);
                    let len = stream.peek(&mut line[from..]).await?;
                    let end = line[from..][..len].iter().position(|byte| *byte == b'\n').map_or(len, |at| at + 1);
                    line.truncate(from + end);
                    if len == 0 {
                        break;
                    }
                    stream.read_exact(&mut line[from..]).await?;
                }
            }
        }
        Ok(line)
    }

    /// Returns the channel binding, a value that only the two ends of this TLS session know, or `None` for a plain connection.
    fn session(&self) -> io::Result<Option<[u8; 32]>> {
        let Self::Encrypted(stream) = self else { return Ok(None) };
        let value = match &**stream {
            TlsStream::Client(stream) => stream.get_ref().1.export_keying_material([0; 32], SESSION_LABEL, None),
            TlsStream::Server(stream) => stream.get_ref().1.export_keying_material([0; 32], SESSION_LABEL, None),
        };
        value.map(Some).map_err(io::Error::other)
    }
}
