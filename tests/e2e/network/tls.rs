//! TLS for clients: failover, trust, and renewed certificates.
//!
//! Holds: A client with TLS never falls back to plain text.

use std::fs;
use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, mpsc};
use std::thread;

use drill::{Cluster, ClusterOptions, Host, wait_until};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, CertifiedKey, IsCa, KeyPair};
use rustix::process::{Signal, kill_process};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::support::harness::{EXIT_CONFIG, EXIT_UNAVAILABLE, Killed, PATIENCE, await_log, binary, said, together};
use crate::support::person::Person;

type Pair = CertifiedKey<KeyPair>;

fn pair() -> Pair {
    rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate")
}

fn write(cluster: &Cluster, cert: &Pair, key: &Pair) {
    fs::write(cluster.dir().join("cert.pem"), cert.cert.pem()).expect("a file");
    fs::write(cluster.dir().join("key.pem"), key.signing_key.serialize_pem()).expect("a file");
}

/// Three replicas with TLS.
fn start(pair: &Pair) -> Cluster {
    let options = ClusterOptions { replicas: 3, extra: "tls: { cert: cert.pem, key: key.pem }".to_owned() };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(3), |cluster| {
        write(cluster, pair, pair);
        cluster.add_ports("tls_port")?;
        cluster.add_ports("web_port")
    });
    cluster.expect("a fresh cluster elects a leader")
}

/// A command as a client would type it on a machine that knows nothing of the cluster.
fn command(words: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.args(words).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    for variable in ["PLAINSONG_SERVERS", "SSL_CERT_FILE", "SSL_CERT_DIR", "RUST_LOG"] {
        command.env_remove(variable);
    }
    command
}

fn lines(from: impl Read + Send + 'static) -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        let mut read = BufReader::new(from).lines().map_while(Result::ok);
        while read.next().is_some_and(|line| sender.send(line).is_ok()) {}
    });
    lines
}

#[test]
#[ignore = "slow"]
fn a_chat_over_tls_survives_replicas_that_hang_and_die() {
    let _turn = together();
    let pair = pair();
    let mut cluster = start(&pair);
    // One address is known. The others are learned, and all are for TLS.
    let ports: Vec<_> = (1..=3).map(|id| cluster.port(id, "tls_port").expect("it was given one")).collect();
    let mut client = command(&["client", "--server", &format!("tls://{}", ports[0])]);
    client.env("SSL_CERT_FILE", cluster.dir().join("cert.pem")).stdin(Stdio::piped());
    let mut client = Killed(client.spawn().expect("the binary runs"));
    let mut typed = client.0.stdin.take().expect("it is piped");
    let shown = lines(client.0.stdout.take().expect("piped"));
    let told = lines(client.0.stderr.take().expect("piped"));
    let mut says = |line: &str, answer: &str| {
        writeln!(typed, "{line}").expect("it reads");
        let line = shown.recv_timeout(PATIENCE).expect("an answer");
        assert!(line.starts_with(answer), "{line}");
    };
    let moved = || loop {
        let line = told.recv_timeout(PATIENCE).expect("it goes to another replica");
        if let Some((_, to)) = line.split_once("now on replica ") {
            let (id, at) = to.split_once(' ').expect("its id and its address");
            let id: u16 = id.parse().expect("an id");
            assert_eq!(at, format!("({})", ports[usize::from(id) - 1]));
            break id;
        }
    };
    says("create|bob", "ok|create|bob");
    says("create|ann", "ok|create|ann");

    cluster.pause(1).expect("it runs");
    says("send|bob|is anybody there?", "ok|");
    let next = moved();
    // A command that begins at the replica that hangs does not wait for it.
    let config = cluster.config();
    let config = config.to_str().expect("UTF-8");
    let sent = command(&["send", "--as", "bob", "ann", "hi", "--config", config]).output().expect("the binary runs");
    assert!(sent.status.success(), "{sent:?}");
    assert!(shown.recv_timeout(PATIENCE).expect("a message").ends_with("|hi"));
    cluster.resume(1).expect("it is paused");
    cluster.await_whole().expect("all three serve");

    cluster.kill(next).expect("it runs");
    says("send|bob|and now?", "ok|");
    assert_ne!(moved(), next);
    drop(typed);
    assert_eq!(client.code(), Some(0), "its input has ended");
    let status = command(&["status", "--config", config]).output().expect("the binary runs");
    assert!(status.status.success(), "{status:?}");
}

#[test]
fn a_client_that_cannot_trust_a_replica_says_what_to_do() {
    let _turn = together();
    let cluster = start(&pair());
    Person::new(&cluster, 1, "bob").expect("quit", "ok|quit");
    let send = |servers: &str, trusted: Option<&str>| {
        let mut command = command(&["send", "--as", "bob", "bob", "a note"]);
        command.env("PLAINSONG_SERVERS", servers);
        command.envs(trusted.map(|file| ("SSL_CERT_FILE", cluster.dir().join(file))));
        command.output().expect("the binary runs")
    };
    let all = (1..=3).map(|id| format!("tls://{}", cluster.port(id, "tls_port").expect("it has one")));
    let all = all.collect::<Vec<_>>().join(",");
    let refused = |output: Output, why: &str| {
        assert!(output.status.code() == Some(EXIT_UNAVAILABLE) && said(&output).contains(why), "{output:?}");
    };
    refused(send(&all, None), "not trusted");
    fs::write(cluster.dir().join("other.pem"), pair().cert.pem()).expect("a file");
    refused(send(&all, Some("other.pem")), "SSL_CERT_FILE");
    refused(send(&format!("tls://{}", cluster.address(1)), Some("cert.pem")), "this port does not use TLS");
    let sent = send(&all, Some("cert.pem"));
    assert!(sent.status.success() && sent.stderr.is_empty(), "{sent:?}");
}

/// Each host has its own certificate from one authority. `status --check` must trust them all, or it would report an outage whenever the
/// local replica is down.
#[test]
#[ignore = "slow"]
fn a_command_trusts_every_replica_of_the_authority_in_the_config() {
    let _turn = together();
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().expect("a key")).expect("an authority");
    let pair = || {
        let params = CertificateParams::new(["127.0.0.1".to_owned()]);
        let signing_key = KeyPair::generate().expect("a key");
        let cert = params.expect("a name").signed_by(&signing_key, &authority).expect("a certificate");
        CertifiedKey { cert, signing_key }
    };
    let cluster = start(&pair());
    fs::write(cluster.dir().join("ca.pem"), authority.pem()).expect("a file");
    fs::write(cluster.dir().join("mine.pem"), pair().cert.pem()).expect("a file");
    let text = fs::read_to_string(cluster.config()).expect("it is there");
    let file = cluster.dir().join("elsewhere.yaml");
    let config = file.to_str().expect("UTF-8");
    let check = |tls: &str| {
        let text = text.replace("tls: { cert: cert.pem, key: key.pem }", tls);
        fs::write(&file, text).expect("a file");
        command(&["status", "--check", "--config", config]).output().expect("the binary runs")
    };
    let alone = check("tls: { cert: mine.pem, key: key.pem }");
    assert!(alone.status.code() == Some(2) && said(&alone).contains("`tls.ca`"), "{alone:?}");
    for tls in ["tls: { cert: mine.pem, key: key.pem, ca: ca.pem }", "tls: { ca: ca.pem }"] {
        let output = check(tls);
        assert!(output.status.success(), "{tls}: {output:?}");
    }
    let missing = check("tls: { ca: none.pem }");
    assert!(
        missing.status.code() == Some(EXIT_CONFIG) && said(&missing).contains("none.pem: cannot be read"),
        "{missing:?}"
    );
    Person::new(&cluster, 1, "bob").expect("quit", "ok|quit");
    check("tls: { ca: ca.pem }");
    for words in
        [&["send", "--as", "bob", "bob", "a note"][..], &["bench", "-n", "1", "--duration", "0.1"], &["client"]]
    {
        let output = command(words).args(["--config", config]).output().expect("the binary runs");
        assert!(output.status.success(), "{words:?}: {output:?}");
    }
}

#[test]
#[ignore = "slow"]
fn files_go_to_web_ports_with_the_authorities_of_the_config_also_without_a_tls_port() {
    let _turn = together();
    let pair = pair();
    let tls = "tls: { cert: cert.pem, key: key.pem }";
    let options = ClusterOptions { replicas: 3, extra: tls.to_owned() };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(3), |cluster| {
        write(cluster, &pair, &pair);
        cluster.add_ports("web_port")
    });
    let cluster = cluster.expect("a fresh cluster elects a leader");
    Person::new(&cluster, 1, "bob").expect("quit", "ok|quit");
    let text = fs::read_to_string(cluster.config()).expect("it is there");
    let send = |trusted: &str| {
        fs::write(cluster.dir().join("client.yaml"), text.replace(tls, trusted)).expect("a file");
        let mut send = command(&["send", "--as", "bob", "bob", "--file", "cert.pem", "--config", "client.yaml"]);
        send.current_dir(cluster.dir()).output().expect("the binary runs")
    };
    let sent = send("tls: { ca: cert.pem }");
    assert!(sent.status.success(), "{sent:?}");
    let refused = send("");
    assert!(refused.status.code() == Some(EXIT_UNAVAILABLE) && said(&refused).contains("`tls.ca`"), "{refused:?}");
}

/// A connection that trusts this certificate alone. `None`: the port shows another one.
fn connect(at: SocketAddr, pair: &Pair) -> Option<BufReader<StreamOwned<ClientConnection, TcpStream>>> {
    let mut roots = RootCertStore::empty();
    roots.add(pair.cert.der().clone()).expect("a certificate");
    let config = ClientConfig::builder_with_provider(plainsong_server::config::provider());
    let config = config.with_safe_default_protocol_versions().expect("versions").with_root_certificates(roots);
    let session = ClientConnection::new(Arc::new(config.with_no_client_auth()), ServerName::from(at.ip()));
    let mut session = session.expect("a session");
    let mut stream = TcpStream::connect(at).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    session.complete_io(&mut stream).ok()?;
    Some(BufReader::new(StreamOwned::new(session, stream)))
}

#[test]
#[ignore = "slow"]
fn a_renewed_certificate_is_loaded_without_a_restart_unless_it_lacks_its_key() {
    let _turn = together();
    let old = pair();
    let new = pair();
    let cluster = start(&old);
    let ports = ["tls_port", "web_port"].map(|key| cluster.port(1, key).expect("it was given one"));
    let shown = |pair: &Pair| ports.map(|at| connect(at, pair).is_some());
    let mut open = connect(ports[0], &old).expect("it shows the first one");

    write(&cluster, &new, &old);
    await_log(&cluster, 1, "the old certificate stays in use: ");
    let key = new.signing_key.serialize_pem();
    fs::write(cluster.dir().join("key.pem"), key.replace('\n', " ")).expect("a file");
    await_log(&cluster, 1, "key.pem: the private key has lost its line breaks");
    let log = fs::read_to_string(cluster.log_file(1)).expect("it is there");
    assert!(!log.contains("PRIVATE KEY") && !log.contains("45, 45"), "the key is in the log");
    assert_eq!((shown(&old), shown(&new)), ([true; 2], [false; 2]));

    write(&cluster, &new, &new);
    await_log(&cluster, 1, "new connections get the new certificate");
    assert_eq!((shown(&old), shown(&new)), ([false; 2], [true; 2]));

    open.get_mut().write_all(b"ping|still here\n").expect("it is open");
    let mut hello = String::new();
    let mut answer = String::new();
    open.read_line(&mut hello).and_then(|_| open.read_line(&mut answer)).expect("it is open");
    assert_eq!(answer, "ok|ping|still here\n", "after {hello}");

    let other = rcgen::generate_simple_self_signed(["elsewhere.example".to_owned()]).expect("a certificate");
    write(&cluster, &other, &other);
    await_log(&cluster, 1, "cert.pem: it does not name 127.0.0.1, so clients refuse that replica");
}

/// Without HSTS, a returning browser would follow a link to `http://`, which anyone on the path can answer.
#[test]
#[ignore = "slow"]
fn the_tls_web_port_sends_hsts_and_answers_load_balancers_even_when_full() {
    let _turn = together();
    let pair = pair();
    let cluster = start(&pair);
    let at = cluster.port(1, "web_port").expect("it was given one");
    let health = || {
        let mut session = connect(at, &pair)?;
        session
            .get_mut()
            .write_all(crate::messaging::web::http::head(at, "GET /health", "Host: a\r\n", 0).as_bytes())
            .ok()?;
        let mut answer = String::new();
        // The end may come without a word of TLS.
        let _ = session.read_to_string(&mut answer);
        answer.starts_with("HTTP/1.1 200").then(|| answer.to_lowercase())
    };
    let head = wait_until("it is well", PATIENCE, health).expect("it serves");
    assert!(head.contains("\r\nstrict-transport-security: max-age=259200\r\n"), "{head}");

    let text = fs::read_to_string(cluster.config()).expect("a config");
    fs::write(cluster.config(), format!("{text}\nlimits: {{ connections: 1 }}\n")).expect("written");
    kill_process(cluster.pid(1).expect("it runs"), Signal::HUP).expect("our own child");
    await_log(&cluster, 1, "limits.connections: 1");
    let _inside = wait_until("the only place is free", PATIENCE, || cluster.connect(1, PATIENCE).ok()).expect("it is");
    wait_until("it is well", PATIENCE, health).expect("it serves its client");
}
