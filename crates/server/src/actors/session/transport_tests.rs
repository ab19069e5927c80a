//! Tests of sessions over TLS, WebSockets and both. *Delivered* means the same as over plain TCP, and their input takes turns with that of
//! other connections.
//!
//! Holds: A message counts as delivered only after the recipient's kernel has acknowledged it.

use std::cell::Cell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::limits::READ_BYTES_MAX;
use plainsong_testkit::session::config;
use rustls::crypto::ring;
use rustls::pki_types::{PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use socket2::{Domain, Socket, Type};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::Session;
use super::testkit::{Bench, run};
use super::turns;
use crate::actors::stopwatch::tests::works;
use crate::actors::web::channel::Channel;
use crate::actors::web::transport;
use crate::tier::time_limit;

/// What the kernel of a client with the smallest buffer can have acknowledged, generously.
const SWALLOWED_MAX: u64 = 8;
const MESSAGES: u64 = 60;
const TEXT_BYTES: usize = 8000;

trait Stream: AsyncRead + AsyncWrite + Unpin {}
impl<S: AsyncRead + AsyncWrite + Unpin> Stream for S {}

/// A client that reads only when it is told to, so its kernel takes next to nothing.
struct Client {
    stream: BufReader<Box<dyn Stream>>,
    has_frames: bool,
}

impl Client {
    async fn open(bench: &Bench, has_tls: bool, has_frames: bool) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let near = connect(listener.local_addr().expect("bound"));
        let (far, _) = listener.accept().await.expect("it waits");
        let (near, channel): (Box<dyn Stream>, _) = if has_tls {
            let (connector, acceptor) = tls();
            let name = ServerName::try_from("localhost").expect("a name");
            let (near, far) = tokio::join!(connector.connect(name, near), acceptor.accept(far.into()));
            (Box::new(near.expect("it trusts it")), Channel::Right(Box::new(far.expect("they agree"))))
        } else {
            (Box::new(near), Channel::Left(far.into()))
        };
        let config = Arc::new(config());
        let links = bench.links.clone();
        let (reader, writer) =
            if has_frames { transport::web_socket(channel, b"", config.line_bytes) } else { transport::lines(channel) };
        Session::start(bench.peer(), reader, writer, config, links);
        Self { stream: BufReader::new(near), has_frames }
    }

    async fn say(&mut self, line: &str) {
        let mut wire = Vec::new();
        if self.has_frames {
            // Masked with nothing.
            wire.extend([0x81, 0x80 | u8::try_from(line.len()).expect("short"), 0, 0, 0, 0]);
        }
        wire.extend(line.as_bytes());
        if !self.has_frames {
            wire.push(b'\n');
        }
        self.stream.get_mut().write_all(&wire).await.expect("open");
        self.stream.get_mut().flush().await.expect("open");
    }

    async fn line(&mut self) -> String {
        timeout(Duration::from_secs(20), self.next()).await.expect("in time")
    }

    async fn next(&mut self) -> String {
        let mut line = Vec::new();
        if self.has_frames {
            assert_eq!(self.stream.read_u8().await.expect("open"), 0x81, "one whole text message");
            let length = match self.stream.read_u8().await.expect("open") {
                126 => self.stream.read_u16().await.expect("open"),
                length => length.into(),
            };
            line.resize(length.into(), 0);
            self.stream.read_exact(&mut line).await.expect("open");
        } else {
            loop {
                match self.stream.read_u8().await.expect("open") {
                    b'\n' => break,
                    byte => line.push(byte),
                }
            }
        }
        String::from_utf8(line).expect("UTF-8")
    }
}

fn connect(address: SocketAddr) -> TcpStream {
    assert_eq!(address.ip(), Ipv4Addr::LOCALHOST);
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    // Before connecting: the window is agreed on then.
    socket.set_recv_buffer_size(4096).expect("a socket option");
    socket.connect(&address.into()).expect("it listens");
    socket.set_nonblocking(true).expect("a socket option");
    TcpStream::from_std(socket.into()).expect("a runtime")
}

fn tls() -> (TlsConnector, TlsAcceptor) {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let cert = made.cert.der().clone();
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let mut roots = RootCertStore::empty();
    roots.add(cert.clone()).expect("a root");
    #[expect(deprecated, reason = "as the server")]
    let provider = Arc::new(ring::default_provider());
    let client = ClientConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions();
    let client = client.expect("versions").with_root_certificates(roots).with_no_client_auth();
    let server = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let server = server.expect("versions").with_no_client_auth().with_single_cert(vec![cert], key).expect("a pair");
    (Arc::new(client).into(), Arc::new(server).into())
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn delivered_means_the_same_on_every_transport() {
    run(async {
        for (has_tls, has_frames) in [(true, false), (false, true), (true, true)] {
            let bench = Bench::new();
            let mut eve = bench.client("eve").await;
            let mut bob = Client::open(&bench, has_tls, has_frames).await;
            assert!(bob.line().await.starts_with("hello|"));
            bob.say("1|bob").await;
            assert_eq!(bob.line().await, "ok|create|bob");

            eve.ask("5|bob|hi").await;
            let took = bench.until_undelivered("bob", 0).await;
            assert!(took < time_limit(Duration::from_secs(1)), "his kernel has it, though he reads nothing: {took:?}");
            assert!(bob.line().await.ends_with("|hi"));

            let text = "x".repeat(TEXT_BYTES);
            for n in 0..MESSAGES {
                eve.ask(&format!("5|bob|{n} {text}")).await;
            }
            // Long enough for everything to be marked that ever will be.
            tokio::time::sleep(Duration::from_millis(300)).await;
            let undelivered = bench.undelivered("bob").await;
            assert!(undelivered >= MESSAGES - SWALLOWED_MAX, "TLS {has_tls}, frames {has_frames}: {undelivered}");
            for n in 0..MESSAGES {
                let line = bob.line().await;
                assert!(line.ends_with(&format!("|{n} {text}")), "in order, each once: {}", &line[..60]);
            }
            bench.until_undelivered("bob", 0).await;
        }
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn messages_that_an_unresponsive_client_never_received_stay_undelivered() {
    run(async {
        for (has_tls, has_frames) in [(true, false), (false, true), (true, true)] {
            let bench = Bench::new();
            let mut eve = bench.client("eve").await;
            let mut bob = Client::open(&bench, has_tls, has_frames).await;
            bob.line().await;
            bob.say("1|bob").await;
            bob.line().await;
            for n in 0..MESSAGES {
                eve.ask(&format!("5|bob|{n} {}", "x".repeat(TEXT_BYTES))).await;
            }
            drop(bob);
            bench.until_closed(1).await;
            let undelivered = bench.undelivered("bob").await;
            assert!(undelivered >= MESSAGES - SWALLOWED_MAX, "TLS {has_tls}, frames {has_frames}: {undelivered}");
        }
    });
}

/// WebSockets that send only pings must not stall other connections.
#[test]
fn a_flood_of_pings_takes_turns_with_other_clients() {
    run(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let mut near = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("it listens");
        let (far, _) = listener.accept().await.expect("it waits");
        let pings = [0x89, 0x80, 0, 0, 0, 0].repeat(10_000);
        near.write_all(&pings).await.expect("room");
        far.readable().await.expect("open");
        let mut channel = Channel::Left(far.into());
        let mut heard = 0;
        while let Some(bytes) = channel.read(&mut [0; READ_BYTES_MAX]).now_or_never() {
            heard += bytes.expect("open");
        }
        assert!(heard > 0 && heard < pings.len(), "{heard} bytes in one round");
        let mut rest = vec![0; pings.len() - heard];
        timeout(Duration::from_secs(20), channel.read_exact(&mut rest)).await.expect("later rounds").expect("open");
    });
}

/// The flooding connections request the web client's page continuously.
#[test]
fn a_flood_of_http_requests_delays_no_other_client() {
    const FLOOD: u32 = 1000;
    run(async {
        let [eve, ann] = [1, 2].map(|host| User::from(IpAddr::from([10, 0, 0, host])));
        let served = Rc::<Cell<u32>>::default();
        let ask = |served: Rc<Cell<u32>>| {
            turns::in_passes(move || eve, "a page", async move {
                works(Duration::from_micros(200));
                served.set(served.get() + 1);
            })
        };
        let flood: Vec<_> = (0..FLOOD).map(|_| tokio::task::spawn_local(ask(Rc::clone(&served)))).collect();
        tokio::task::spawn_local(turns::in_passes(move || ann, "a page", async {})).await.expect("it is served");
        assert!(served.get() < 10, "{} before her", served.get());
        for asked in flood {
            asked.await.expect("it is served");
        }
        assert_eq!(served.get(), FLOOD);
    });
}

#[test]
fn a_crowd_that_hangs_up_delays_no_other_client() {
    const CROWD: usize = 1000;
    run(async {
        let bench = Bench::new();
        let mut crowd: Vec<_> = (0..CROWD).map(|_| bench.pipe(1024)).collect();
        for client in &mut crowd {
            assert!(client.line().await.starts_with("hello|"));
        }
        drop(crowd);
        let ann = User::from(IpAddr::from([10, 0, 0, 2]));
        tokio::task::spawn_local(turns::in_passes(move || ann, "a page", async {})).await.expect("it is served");
        let closed = bench.on_replica(|replicator| replicator.closed.borrow().len()).await;
        assert!(closed < CROWD / 10, "{closed} before her");
        bench.until_closed(CROWD).await;
    });
}
