//! The IRC gateway, inside a replica and alone: the stories in `tests/irc`, faults, limits, [`backlogs`], and real [`programs`].

mod backlogs;
mod lounge;
mod memory;
mod outcomes;
mod programs;
mod stories;

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::sync::Arc;

use drill::{Cluster, ClusterOptions, Host, free_ports, wait_until};
use socket2::{Domain, Socket, Type};

use crate::support::harness::{Killed, PATIENCE, binary, together};
use crate::support::person::Person;

/// A cluster in which each replica has an IRC port.
fn cluster(replicas: u16, extra: &str) -> Cluster {
    let options = ClusterOptions { replicas, extra: extra.to_owned() };
    let cluster =
        Cluster::start_on(binary(), &options, &Host::loopback(replicas), |cluster| cluster.add_ports("irc_port"));
    cluster.expect("a fresh cluster elects a leader")
}

fn within(cluster: &Cluster) -> SocketAddr {
    cluster.port(1, "irc_port").expect("it was given one")
}

/// `plainsong irc`, which begins with the first replica.
fn alone(cluster: &Cluster) -> (SocketAddr, Killed) {
    let address = SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a port")[0]));
    let mut command = Command::new(binary());
    command.args(["irc", "--listen", &address.to_string(), "--config"]).arg(cluster.config());
    let gateway = Killed(command.env_remove("PLAINSONG_SERVERS").stderr(Stdio::null()).spawn().expect("it runs"));
    wait_until("the gateway listens", PATIENCE, || TcpStream::connect(address).ok()).expect("it does");
    (address, gateway)
}

/// A connection with lines of either protocol.
struct Raw(BufReader<TcpStream>);

impl Raw {
    /// From the address 127.0.0.`from`.
    fn connect(from: u8, to: SocketAddr) -> Self {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        socket.bind(&SocketAddr::from(([127, 0, 0, from], 0)).into()).expect("loopback has it");
        socket.connect(&to.into()).expect("it listens");
        socket.set_read_timeout(Some(PATIENCE)).expect("a socket");
        Self(BufReader::new(socket.into()))
    }

    /// Has a welcome.
    fn login(to: SocketAddr, nick: &str, caps: &str) -> Self {
        let mut raw = Self::connect(1, to);
        raw.send(&format!("CAP REQ :{caps}\r\nNICK {nick}\r\nUSER u 0 * :u\r\nCAP END"));
        raw.skip_to(" 422 ");
        raw
    }

    fn send(&mut self, line: &str) {
        self.0.get_mut().write_all(format!("{line}\r\n").as_bytes()).expect("the connection is there");
    }

    /// `None` at the end.
    fn line(&mut self) -> Option<String> {
        let mut line = String::new();
        let bytes = self.0.read_line(&mut line).expect("a line comes in time");
        (bytes > 0).then(|| line.trim_end_matches(['\r', '\n']).to_owned())
    }

    #[track_caller]
    fn skip_to(&mut self, part: &str) -> String {
        std::iter::from_fn(|| self.line()).find(|line| line.contains(part)).unwrap_or_else(|| panic!("no {part:?}"))
    }
}

#[test]
#[ignore = "needs Linux, whose loopback has several addresses"]
fn connections_count_for_the_address_of_the_irc_client() {
    let _turn = together();
    let cluster = cluster(1, "limits: { connections_per_address: 1 }\nweb: { proxies: [127.0.0.1] }");
    let (separate, _gateway) = alone(&cluster);
    let mut kept = Vec::new();
    for (from, gateway) in [(2, within(&cluster)), (3, separate), (4, separate)] {
        let mut first = Raw::connect(from, gateway);
        first.send(&format!("NICK n{from}\r\nUSER u 0 * :u"));
        first.skip_to(" 001 ");
        kept.push(first);
        Raw::connect(from, cluster.address(1)).skip_to("bye|TOO_MANY_CONNECTIONS|");
    }
    Raw::connect(3, within(&cluster)).skip_to("ERROR :Closing link: too many connections from your address");
    let mut proxy = Raw::connect(1, cluster.address(1));
    proxy.send("PROXY TCP4 127.0.0.4 127.0.0.1 4000 6667\r\nping");
    assert!(proxy.skip_to("|").starts_with("hello|") && proxy.skip_to("|").starts_with("bye|TOO_MANY_CONNECTIONS|"));
    let mut stranger = Raw::connect(5, cluster.address(1));
    stranger.send("PROXY TCP4 192.0.2.7 127.0.0.1 4000 6667");
    stranger.skip_to("err|BAD_REQUEST|");
}

#[test]
#[ignore = "slow"]
fn a_stopping_replica_says_so_and_a_separate_gateway_continues_without_loss_or_duplicates() {
    let _turn = together();
    let mut cluster = cluster(3, "");
    let (separate, _gateway) = alone(&cluster);
    let mut bob = Person::new(&cluster, 3, "bob");
    bob.expect("@j|join|#ops", "@j|ok|join|#ops|1");
    let mut inside = Raw::login(within(&cluster), "carol", "batch");
    let mut alice = Raw::login(separate, "alice", "echo-message");
    alice.send("JOIN #ops");
    alice.skip_to(" 366 ");
    for n in 0..40 {
        alice.send(&format!("PRIVMSG #ops :line {n}"));
    }
    assert!(alice.skip_to("PRIVMSG").ends_with(":line 0"));
    cluster.terminate(1).expect("it ends");
    inside.skip_to("ERROR :Closing link: ");
    for n in 1..40 {
        assert_eq!(alice.line(), Some(format!(":alice!u@plainsong PRIVMSG #ops :line {n}")));
    }
    for n in 0..40 {
        assert_eq!(bob.hears().text, format!("line {n}"));
    }
    bob.expect("@t|set|#ops|topic|moved", "@t|ok|set|#ops");
    assert!(alice.line().is_some_and(|line| line.ends_with("TOPIC #ops :moved")));
}

#[test]
#[ignore = "slow"]
fn with_a_certificate_the_port_speaks_only_tls() {
    let _turn = together();
    let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let options = ClusterOptions { replicas: 1, extra: "tls: { cert: cert.pem, key: key.pem }".to_owned() };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(1), |cluster| {
        std::fs::write(cluster.dir().join("cert.pem"), pair.cert.pem()).expect("a file");
        std::fs::write(cluster.dir().join("key.pem"), pair.signing_key.serialize_pem()).expect("a file");
        cluster.add_ports("irc_port")
    });
    let cluster = cluster.expect("a fresh cluster elects a leader");
    let mut plain = Raw::connect(1, within(&cluster));
    plain.send("NICK alice");
    plain.skip_to("ERROR :Closing link: this port speaks TLS");
    let mut roots = rustls::RootCertStore::empty();
    roots.add(pair.cert.der().clone()).expect("it is sound");
    let config = rustls::ClientConfig::builder_with_provider(plainsong_server::config::provider());
    let config = config.with_safe_default_protocol_versions().expect("ring has them").with_root_certificates(roots);
    let name = "127.0.0.1".try_into().expect("an address");
    let client = rustls::ClientConnection::new(Arc::new(config.with_no_client_auth()), name).expect("a client");
    let mut secure = rustls::StreamOwned::new(client, Raw::connect(1, within(&cluster)).0.into_inner());
    secure.write_all(b"NICK alice\r\nUSER u 0 * :u\r\n").expect("the handshake succeeds");
    assert!(BufReader::new(secure).lines().next().is_some_and(|line| line.is_ok_and(|line| line.contains(" 001 "))));
}

#[test]
fn lines_from_a_script_that_never_reads_are_still_processed() {
    let _turn = together();
    let cluster = cluster(1, "");
    let mut bob = Person::new(&cluster, 1, "bob");
    Raw::connect(1, within(&cluster)).send("NICK cron\r\nUSER u 0 * :u\r\nJOIN #a,#b\r\nPRIVMSG bob :done\r\nQUIT");
    assert_eq!(bob.hears().text, "done");
}

#[test]
fn lines_are_split_as_the_public_test_vectors_say() {
    #[derive(serde::Deserialize)]
    struct Vectors {
        tests: Vec<Vector>,
    }
    #[derive(serde::Deserialize)]
    struct Vector {
        input: String,
        atoms: Atoms,
    }
    #[derive(serde::Deserialize, Default, Debug, PartialEq)]
    #[serde(default)]
    struct Atoms {
        tags: std::collections::BTreeMap<String, String>,
        source: Option<String>,
        verb: String,
        params: Vec<String>,
    }
    let Vectors { tests } = serde_yaml::from_str(include_str!("../../irc/msg-split.yaml")).expect("the file is sound");
    assert!(tests.len() >= 30);
    for Vector { input, atoms } in tests {
        let plainsong_irc::IrcLine { tags, source, command, params, .. } =
            plainsong_irc::IrcLine::parse(input.as_bytes());
        let read = Atoms { tags: tags.into_iter().collect(), source, verb: command, params };
        assert_eq!(read, Atoms { verb: atoms.verb.to_uppercase(), ..atoms }, "{input}");
    }
}
