//! The diagnostic log contains no content of messages, even at the level `trace`, because nothing can erase it from there. It does
//! say when a hosted replica is not optimised.

use std::fs;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;

use drill::network::Network;
use drill::{Cluster, ClusterOptions, Host, wait_until};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::messaging::web::{Page, basic, get, post, web};
use crate::paging::relay::enclose;
use crate::support::harness::{PATIENCE, binary, start, together};
use crate::support::person::Person;

/// Every text, search word, file name and file has this word in it.
const MARK: &str = "zqxmarkzqx";

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    stream
}

/// Sends `lines`, and reads until a line contains `end`.
fn converse(mut stream: impl Read + Write, lines: &str, end: &str) {
    stream.write_all(lines.as_bytes()).expect("it reads");
    let mut answers = BufReader::new(stream).lines().map_while(Result::ok);
    assert!(answers.any(|line| line.contains(end)), "no {end:?} after {lines:?}");
}

fn log_of(cluster: &Cluster, id: u16) -> String {
    String::from_utf8_lossy(&fs::read(cluster.log_file(id)).expect("it has a log")).into_owned()
}

/// Starts three replicas that log at the level `trace`, with these further ports. `prepare` may add files to the cluster's directory.
fn start_tracing(extra: String, ports: [&str; 2], prepare: impl Fn(&Cluster)) -> Cluster {
    let mut hosts = Host::loopback(3);
    for host in &mut hosts {
        host.enter = ["env", "RUST_LOG=trace,tungstenite::protocol=trace"].map(str::to_owned).into();
    }
    let cluster = Cluster::start_on(binary(), &ClusterOptions { replicas: 3, extra }, &hosts, |cluster| {
        prepare(cluster);
        ports.into_iter().try_for_each(|port| cluster.add_ports(port))
    });
    cluster.expect("a fresh cluster elects a leader")
}

fn port(cluster: &Cluster, name: &str) -> SocketAddr {
    cluster.port(2, name).expect("it was given one")
}

fn send_over_irc(stream: impl Read + Write) {
    let login = "NICK dan\r\nUSER u 0 * :u\r\n";
    converse(stream, &format!("{login}PRIVMSG bob :{MARK} over IRC\r\n{MARK} :{MARK}\r\nPING :done\r\n"), "done");
}

/// Sends a message in plain text to a port that expects something else.
fn send_to_wrong_port(address: SocketAddr) {
    let mut stream = connect(address);
    stream.write_all(format!("{MARK} send|bob|{MARK}\n\n").as_bytes()).expect("it reads");
    // The replica may reset the connection.
    let _ = stream.read_to_end(&mut Vec::new());
}

/// Stops the replicas, and searches their logs for the mark as text, in hexadecimal, and as a list of bytes.
fn assert_logs_lack_mark(mut cluster: Cluster) {
    assert!(log_of(&cluster, 2).contains(" DEBUG "), "RUST_LOG is in force");
    let hex = chat::Hex(MARK.as_bytes()).to_string();
    let decimal = format!("{:?}", MARK.as_bytes());
    for id in cluster.ids() {
        cluster.terminate(id).expect("it ran");
        for line in log_of(&cluster, id).to_lowercase().lines() {
            let has_mark = [MARK, &hex, decimal.trim_matches(['[', ']'])].iter().any(|form| line.contains(form));
            assert!(!has_mark, "replica {id}: {line}");
        }
    }
}

fn send_over_the_web(at: SocketAddr) {
    let mut page = Page::open(at, None).expect("it is upgraded");
    for request in ["create|cyd".to_owned(), format!("send|bob|{MARK} over a WebSocket"), format!("find|{MARK}")] {
        let mut line = page.asks(request);
        // The greeting, notes and search results come before the final line.
        while !["ok|", "err|", "retry|"].iter().any(|start| line.starts_with(start)) {
            line = page.line();
        }
        assert!(line.starts_with("ok|"), "{line}");
    }
    page.close(MARK);
}

fn send_over_http(at: SocketAddr) {
    let login = basic("ann:");
    let json = format!("{login}Content-Type: application/json\r\n");
    let alert = format!(
        r#"{{"version":"4","status":"firing","alerts":[{{"status":"firing","labels":{{"alertname":"{MARK}"}},"annotations":{{}}}}]}}"#
    );
    for (path, headers, body, is_accepted) in [
        ("/rooms/ops", &login, MARK, true),
        (&format!("/users/bob?file={MARK}.txt&text={MARK}"), &login, MARK, true),
        ("/rooms/ops?slack", &json, &format!(r#"{{"text":"{MARK}"}}"#), true),
        ("/rooms/ops", &json, &alert, true),
        ("/rooms/ops?slack", &json, &format!(r#"{{"text":["{MARK}"#), false),
        (&format!("/rooms/ops?file=..%2F{MARK}"), &login, MARK, false),
        (&format!("/rooms/none?file={MARK}"), &login, MARK, false),
        (&format!("/{MARK}?text={MARK}"), &String::new(), MARK, false),
    ] {
        let answer = wait_until("it serves", PATIENCE, || Some(post(at, path, headers, body)).filter(|it| it.0 != 503));
        let (status, _, line) = answer.expect("it answers");
        assert_eq!(status == 200, is_accepted, "{path}: {status} {line}");
        if is_accepted && path.contains("file=") {
            let id = line.split('|').nth(3).expect("an id");
            assert_eq!(get(at, &format!("/files/{id}"), &login).2, MARK);
        }
    }
}

#[test]
#[ignore = "slow"]
fn no_text_search_word_or_file_reaches_the_log() {
    let _turn = together();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let program = folder.path().join("fail.sh");
    fs::write(&program, "#!/bin/sh\necho \"refused: $* {\\\"text\\\":\\\"$(cat)\\\"}\" >&2\nexit 3\n")
        .expect("written");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is ours");
    let extra = format!("oncall: {{ command: {}, rooms: ['#ops'] }}", program.display());
    let mut cluster = start_tracing(extra, ["web_port", "irc_port"], |_| {});

    drop(Person::new(&cluster, 1, "bob"));
    let mut ann = Person::new(&cluster, 2, "ann");
    ann.expect("join|#ops", "ok|join|*");
    let (_, id) = ann.sends("bob", &format!("{MARK} over the plain port"));
    ann.expect(&format!("edit|{id}|{MARK} edited"), "ok|*");
    ann.expect(&format!("find|{MARK}"), "ok|find|1");
    ann.expect(&format!("trigger|#ops|||{MARK} is down"), "ok|trigger|*");
    for refused in [format!("send|nobody|{MARK}"), format!("send|bob|{MARK}\u{1b}"), MARK.to_owned()] {
        ann.expect(&refused, "err|*");
    }
    send_over_the_web(web(&cluster, 2));
    send_over_http(web(&cluster, 2));
    send_over_irc(connect(port(&cluster, "irc_port")));
    send_to_wrong_port(web(&cluster, 2));
    send_to_wrong_port(cluster.internal_address(2));

    let has_paged = || (1..=3).any(|id| log_of(&cluster, id).contains("(paging ")).then_some(());
    wait_until("the command has failed", PATIENCE, has_paged).expect("it is logged");
    // A blank replica gets all entries and files from the others.
    cluster.kill(3).expect("it ran");
    cluster.empty(3).expect("it is stopped");
    cluster.restart(3).expect("it starts");
    cluster.await_whole().expect("it has caught up");
    assert_logs_lack_mark(cluster);
}

#[test]
#[ignore = "slow"]
fn no_text_that_is_sent_over_tls_reaches_the_log() {
    let _turn = together();
    let certificate = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let extra = "tls: { cert: cert.pem, key: key.pem }".to_owned();
    let cluster = start_tracing(extra, ["tls_port", "irc_port"], |cluster| {
        fs::write(cluster.dir().join("cert.pem"), certificate.cert.pem()).expect("written");
        fs::write(cluster.dir().join("key.pem"), certificate.signing_key.serialize_pem()).expect("written");
    });
    let mut roots = RootCertStore::empty();
    roots.add(certificate.cert.der().clone()).expect("it is valid");
    let builder = ClientConfig::builder_with_provider(plainsong_server::config::provider());
    let builder = builder.with_safe_default_protocol_versions().expect("the provider has them");
    let config = Arc::new(builder.with_root_certificates(roots).with_no_client_auth());
    let over_tls = |name| {
        let host = ServerName::try_from("127.0.0.1").expect("an address");
        StreamOwned::new(ClientConnection::new(config.clone(), host).expect("a client"), connect(port(&cluster, name)))
    };
    drop(Person::new(&cluster, 2, "bob"));
    converse(over_tls("tls_port"), &format!("login|bob\nsend|bob|{MARK} over TLS\n"), "ok|sent|");
    send_over_irc(over_tls("irc_port"));
    send_to_wrong_port(port(&cluster, "tls_port"));
    assert_logs_lack_mark(cluster);
}

#[test]
#[ignore = "needs root"]
fn a_replica_that_other_machines_can_reach_says_that_it_is_not_optimised() {
    enclose(|| {
        let network = Network::make(3)?;
        let options = ClusterOptions { replicas: 3, extra: "secret: known-to-the-test".to_owned() };
        let hosted = Cluster::start_on(binary(), &options, &network.hosts(), |_| Ok(()))?;
        assert_eq!(log_of(&hosted, 1).contains("not optimised"), cfg!(debug_assertions));
        Ok(())
    });
}

#[test]
fn a_local_replica_does_not_say_that_it_is_not_optimised() {
    let _turn = together();
    assert!(!log_of(&start(1, ""), 1).contains("not optimised"));
}
