//! Who is a stranger while `accounts.signup` is not set, at every port.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};

use drill::{Cluster, ClusterOptions, Host, free_ports, wait_until};
use tungstenite::ClientRequestBuilder;

use crate::messaging::web::{basic, get, post, web};
use crate::paging::relay::enclose;
use crate::support::harness::{Killed, PATIENCE, await_log, binary, said, says, together};
use crate::support::person::Person;

const SETTING: &str = "`accounts.signup`";
const PUBLIC_URL: &str = "web_url: 'https://chat.example'";
/// Addresses that a test adds to its own network, each with whether it is public.
const ADDRESSES: [(&str, bool); 5] =
    [("192.0.2.7", true), ("2001:db8::7", true), ("192.168.0.7", false), ("100.64.0.7", false), ("fd00::7", false)];

/// Starts one replica with the further `ports`, and with `fields` in its line. `cert.pem` and `key.pem` are beside its config.
fn start(ports: &[&str], fields: &str, settings: &str) -> Cluster {
    let options = ClusterOptions { replicas: 1, extra: format!("secret: known-to-the-test\n{settings}") };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(1), |cluster| {
        let names = ADDRESSES.iter().map(|(ip, _)| *ip).chain(["127.0.0.1"]).map(str::to_owned);
        let pair = rcgen::generate_simple_self_signed(Vec::from_iter(names)).expect("a certificate");
        fs::write(cluster.dir().join("cert.pem"), pair.cert.pem()).expect("a file");
        fs::write(cluster.dir().join("key.pem"), pair.signing_key.serialize_pem()).expect("a file");
        ports.iter().try_for_each(|key| cluster.add_ports(key))?;
        let text = fs::read_to_string(cluster.config()).expect("it is there");
        fs::write(cluster.config(), text.replacen(" }", &format!(", {fields} }}"), 1)).expect("a file");
        Ok(())
    });
    cluster.expect("a fresh cluster elects a leader")
}

/// Sends lines of the client protocol or of IRC, and returns all that arrives until the connection ends.
fn converse(at: SocketAddr, lines: &str) -> String {
    let mut stream = TcpStream::connect(at).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    stream.write_all(lines.as_bytes()).expect("it reads");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("it ends the connection");
    text
}

fn ask_by_websocket(at: SocketAddr, header: Option<(&str, &str)>, line: &str) -> String {
    let stream = TcpStream::connect(at).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    let mut request = ClientRequestBuilder::new(format!("ws://{at}/lines").parse().expect("a URL"));
    if let Some((name, value)) = header {
        request = request.with_header(name, value);
    }
    let (mut socket, _) = tungstenite::client(request, stream).expect("it is let in");
    socket.send(line.into()).expect("it reads");
    let mut lines = std::iter::repeat_with(|| socket.read().expect("the connection is there").to_string());
    lines.find(|line| line.starts_with("ok|") || line.starts_with("err|")).expect("it has no end")
}

/// Starts `plainsong irc` on all addresses, and returns its port.
fn start_gateway(cluster: &Cluster) -> (u16, Killed) {
    let port = free_ports(1).expect("a port")[0];
    let mut command = Command::new(binary());
    command.args(["irc", "--listen", &format!("[::]:{port}"), "--config"]).arg(cluster.config());
    let gateway = Killed(command.env_remove("PLAINSONG_SERVERS").stderr(Stdio::null()).spawn().expect("it runs"));
    wait_until("the gateway listens", PATIENCE, || TcpStream::connect(("127.0.0.1", port)).ok()).expect("it does");
    (port, gateway)
}

#[track_caller]
fn assert_outcome(answer: &str, is_refused: bool, success: &str) {
    assert_eq!((answer.contains(SETTING), answer.contains(success)), (is_refused, !is_refused), "{answer}");
}

#[test]
#[ignore = "needs root"]
fn a_public_address_is_a_stranger_at_every_port_and_a_private_one_is_not() {
    enclose(|| {
        let additions = ADDRESSES.map(|(ip, _)| format!("addr add {ip} dev lo nodad"));
        for words in additions.iter().map(String::as_str).chain(["link set lo up"]) {
            let output = Command::new("ip").args(words.split(' ')).output().expect("ip runs");
            assert!(output.status.success(), "{}", said(&output));
        }
        // These sockets see IPv4 addresses mapped to IPv6. A connection to an address of this machine also comes from that address.
        let plain = start(&["web_port", "irc_port"], "bind: '::'", "");
        let secure = start(&["tls_port"], "bind: '::'", "tls: { cert: cert.pem, key: key.pem }");
        let (gateway_port, _gateway) = start_gateway(&plain);
        Person::new(&plain, 1, "eve");
        for (n, (ip, is_public)) in ADDRESSES.into_iter().chain([("127.0.0.1", false)]).enumerate() {
            let at = |port: u16| SocketAddr::new(ip.parse().expect("an address"), port);
            let port = |cluster: &Cluster, key| at(cluster.port(1, key).expect("it was given one").port());
            let by_line = converse(at(plain.address(1).port()), &format!("create|a{n}|secret\nquit\n"));
            assert_outcome(&by_line, is_public, "ok|create|");
            let by_websocket = ask_by_websocket(port(&plain, "web_port"), None, &format!("create|b{n}|secret"));
            assert_outcome(&by_websocket, is_public, "ok|create|");
            assert_outcome(&post(port(&plain, "web_port"), "/users/eve", &basic("eve:"), "hi").2, is_public, "|eve|");
            let by_irc = |at, nick| converse(at, &format!("NICK {nick}{n}\r\nUSER u 0 * :u\r\nQUIT\r\n"));
            assert_outcome(&by_irc(port(&plain, "irc_port"), "c"), is_public, " 001 ");
            // The gateway forwards all but the clients on its own machine.
            assert_outcome(&by_irc(at(gateway_port), "d"), ip != "127.0.0.1", " 001 ");

            let typed = secure.dir().join("typed");
            fs::write(&typed, format!("create|e{n}|secret\n")).expect("a file");
            let mut client = Command::new(binary());
            client.args(["client", "--server", &format!("tls://{}", port(&secure, "tls_port"))]);
            client.env("SSL_CERT_FILE", secure.dir().join("cert.pem")).stdin(fs::File::open(typed).expect("written"));
            assert_outcome(&said(&client.output().expect("it runs")), is_public, "ok|create|");
        }
        Ok(())
    });
}

#[test]
fn behind_a_public_url_nobody_signs_up_but_passwords_tickets_keys_and_invitations_work() {
    let _turn = together();
    let cluster = start(&["web_port"], PUBLIC_URL, "");
    let at = web(&cluster, 1);
    let last_field = |line: String| line.rsplit('|').next().expect("it has one").to_owned();
    let mut eve = Person::new(&cluster, 1, "eve");
    eve.expect("join|#ops", "ok|join|*");
    let ticket = last_field(eve.insists("ticket"));
    let key = last_field(eve.insists("integration|#ops|create|page|monitor"));
    let mut ann = Person::at(&cluster, 1);
    ann.expect("create|ann|correct horse", "ok|create|ann");
    says(&cluster, 0, &["account", "admin", "ann"]);
    let token = last_field(ann.insists("admin|invite|1d|1"));

    assert!(get(at, "/", "").1.contains("plainsong-signup: closed"));
    for line in ["create|mallory|secret", "login|eve", "list"] {
        assert_outcome(&ask_by_websocket(at, None, line), true, "ok|");
    }
    for line in
        ["login|ann|correct horse", &format!("login|eve|{ticket}"), &format!("redeem|{token}|zoe|correct horse")]
    {
        assert_outcome(&ask_by_websocket(at, None, line), false, "ok|");
    }
    for path in ["/rooms/ops", "/rooms/ops/incidents", "/rooms/ops?file=a.txt"] {
        let send = |pair: &str| post(at, path, &basic(pair), "hi").2;
        assert_outcome(&send("eve:"), true, "ok|");
        assert_outcome(&send(&format!("eve:{ticket}")), false, "ok|");
        assert_eq!(send("ann:guess"), send("nobody:guess"), "{path}");
    }
    assert_outcome(&get(at, "/files/1", &basic("eve:")).2, true, "ok|");
    assert_eq!(post(at, &format!("/rooms/ops/incidents?key={key}"), "", "down").0, 200);
}

#[test]
#[ignore = "slow"]
fn forwarding_or_a_public_origin_makes_a_stranger_unless_signup_is_written() {
    let _turn = together();
    for (fields, settings, [direct, forwarded]) in [
        ("web_url: 'http://nas.lan'", "", [false, true]),
        ("web_url: 'http://nas.lan'", "web: { proxies: [127.0.0.1] }", [false, true]),
        ("web_url: 'http://nas.lan'", "web: { origins: ['https://wiki.example'] }", [true, true]),
        (PUBLIC_URL, "accounts: { signup: open }", [false, false]),
    ] {
        let cluster = start(&["web_port"], fields, settings);
        let at = web(&cluster, 1);
        assert_outcome(&ask_by_websocket(at, None, "create|a"), direct, "ok|create|");
        assert_outcome(
            &ask_by_websocket(at, Some(("X-Forwarded-For", "10.0.0.9")), "create|b"),
            forwarded,
            "ok|create|",
        );
        assert_eq!(get(at, "/", "Forwarded: for=10.0.0.9\r\n").1.contains("plainsong-signup: closed"), forwarded);
        let proxied = converse(cluster.address(1), "PROXY TCP4 10.0.0.9 127.0.0.1 4000 5001\r\ncreate|c\nquit\n");
        assert_outcome(&proxied, forwarded, "ok|create|");
        assert_outcome(&converse(cluster.address(1), "create|d\nquit\n"), false, "ok|create|");
        assert_eq!(says(&cluster, 0, &["check-config"]).contains(SETTING), !forwarded, "{settings}");
    }
}

#[test]
#[ignore = "slow"]
fn removing_an_open_signup_counts_as_a_change_of_the_config_and_closes_the_web_port() {
    let _turn = together();
    let written = "accounts: { signup: open }";
    let mut cluster = start(&["web_port"], PUBLIC_URL, written);
    await_log(&cluster, 1, "`accounts.signup`: it is open");
    let is_outdated = |cluster: &Cluster| says(cluster, 0, &["status"]).contains("other settings");
    assert!(!is_outdated(&cluster));
    let text = fs::read_to_string(cluster.config()).expect("it is there");
    fs::write(cluster.config(), text.replace(written, "")).expect("a file");
    assert!(is_outdated(&cluster));
    cluster.terminate(1).expect("it ends");
    cluster.restart(1).and_then(|()| cluster.await_ready()).expect("it starts");
    assert!(!is_outdated(&cluster));
    assert_outcome(&ask_by_websocket(web(&cluster, 1), None, "create|a|secret"), true, "ok|");
}
