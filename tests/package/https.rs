//! The installation of docs/hosting/install.md on three hosts with public addresses, against a real ACME server. Its certificates last for a
//! minute, so the test also sees their renewal: while a host is down, and while the authority is.
//!
//! Holds: The keys of automatic certificates and of their account appear in no replay log, backup, report or diagnostic output.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Command, Stdio};

use drill::wait_until;

use crate::authority::{Authority, Dns, Process, curl};
use crate::debian::archive;
use crate::hosts::{Host, Hosts, three};
use crate::manual::follow;
use crate::network::enclosed;
use crate::program::package;
use crate::{PATIENCE, run};

/// The addresses on the page. They exist only in this test's network.
const ADDRESSES: [Ipv4Addr; 3] =
    [Ipv4Addr::new(192, 0, 2, 1), Ipv4Addr::new(198, 51, 100, 2), Ipv4Addr::new(203, 0, 113, 3)];
/// The seconds for which a certificate is valid. It is renewed after half of them.
const LIFETIME: u64 = 72;
const RENEWED: &str = "new connections get a new certificate";

#[test]
#[ignore = "needs root, mmdebstrap, Pebble and Chromium"]
fn three_hosts_get_and_renew_certificates_with_the_commands_of_the_manual() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // Inside, there is no network to get it from.
    archive();
    let deb = fs::read(package()).expect("the package");
    enclosed(|| {
        let hosts = three(folder.path());
        let dns = Dns::start(folder.path());
        let authority = Authority::start(folder.path(), LIFETIME);
        let trusted = authority.trusted.clone();
        run(Command::new("ip").args("route add default dev hub".split(' ')));
        for (host, address) in hosts.all().zip(ADDRESSES) {
            host.run(&format!("ip addr add {address}/32 dev eth0; ip route add default dev eth0 src {address}"));
            host.gets("plainsong_1_amd64.deb", &deb);
            fs::create_dir_all(host.at("etc/ssl/certs")).expect("created");
            fs::copy(&trusted, host.at("etc/ssl/certs/ca-certificates.crt")).expect("copied");
        }
        let password = install(&hosts, &dns);
        reaches_the_chat_in_a_browser(&trusted, &password);
        redirects_to_https(&trusted);
        warns_of_plain_text(hosts.get(1), &password);
        finds_mistakes(&hosts, &dns);
        renews_while_a_host_is_down(&hosts, &dns, &trusted, &password);
        drop(authority);
        warns_while_the_authority_is_down(&hosts, &trusted);
        keeps_its_keys_to_itself(&hosts);
    });
}

/// Follows the page, and creates the DNS records that `plainsong init` prints. Returns ann's password.
fn install(hosts: &Hosts, dns: &Dns) -> String {
    follow(hosts, "**1. Install**");
    let steps = follow(hosts, "**2. Write the config");
    let records: Vec<Vec<&str>> = steps.lines().map(|line| line.split_whitespace().collect()).collect();
    let records: Vec<_> = records.into_iter().filter(|words| words.len() == 3 && words[1] == "A").collect();
    assert_eq!(records.len(), 6, "{steps}");
    for record in &records {
        let addresses = records.iter().filter(|other| other[0] == record[0]);
        dns.set(record[0], &addresses.map(|other| other[2].parse().expect("an address")).collect::<Vec<_>>());
    }
    let printed = follow(hosts, "**4. Set up");
    assert!(printed.contains("account first-admin") && !printed.contains("#link="), "this is no terminal: {printed}");
    let printed = follow(hosts, "**5. Check");
    for id in 1..=3 {
        let valid = format!(
            "ok: replica {id} (host{id}.chat.example): its certificate is valid for host{id}.chat.example, chat.example"
        );
        assert!(printed.contains(&valid), "{printed}");
        let log = hosts.get(id).whole_log();
        assert!(!log.contains("cannot validate"), "no host orders before all can answer: {log}");
    }
    assert!(printed.contains("warning: the push service fcm.googleapis.com cannot be reached"), "{printed}");
    let token = printed.lines().find_map(|line| line.strip_prefix("https://chat.example/#link="));
    let token = token.unwrap_or_else(|| panic!("no link: {printed}"));
    let password = "correct-horse";
    let request = format!("redeem|{token}|ann|{password}\\nquit\\n");
    let script = format!("bash -c 'exec 3<>/dev/tcp/host1.chat.example/5001; printf \"{request}\" >&3; cat <&3'");
    assert!(hosts.get(1).run(&script).contains("ok|create|ann"));
    password.to_owned()
}

fn reaches_the_chat_in_a_browser(trusted: &Path, password: &str) {
    let folder = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser"));
    let mut node = Command::new("node");
    node.arg("connection/https.mjs").arg(trusted).args(ADDRESSES.map(|address| address.to_string()));
    run(node.current_dir(folder).env("PLAINSONG_PASSWORD", password));
}

/// Returns a `curl` for which `name` is the host with this index.
fn curl_at(trusted: &Path, name: &str, index: usize) -> Command {
    let mut curl = curl();
    curl.arg("--cacert").arg(trusted);
    for port in [80, 443] {
        curl.args(["--resolve", &format!("{name}:{port}:{}", ADDRESSES[index])]);
    }
    curl
}

fn redirects_to_https(trusted: &Path) {
    for index in 0..3 {
        let mut curl = curl_at(trusted, "chat.example", index);
        let printed = run(curl.args(["--location", "--write-out", "%{url_effective}", "http://chat.example/health"]));
        assert_eq!(printed, "ok\nhttps://chat.example/health");
    }
}

fn warns_of_plain_text(host: &Host, password: &str) {
    let send =
        |servers: &str| host.run(&format!("PLAINSONG_PASSWORD={password} {servers} plainsong send --as ann ann hello"));
    let warning = "warning: the connection to host2.chat.example:5001 is not encrypted";
    assert!(send("PLAINSONG_SERVERS=host2.chat.example:5001").contains(warning));
    assert!(host.run("plainsong client --server host2.chat.example:5001").contains(warning));
    for servers in ["", "PLAINSONG_SERVERS=tls://host2.chat.example:6001", "PLAINSONG_SERVERS=10.0.0.1:5001"] {
        assert_eq!(send(servers), "", "{servers}");
    }
}

fn finds_mistakes(hosts: &Hosts, dns: &Dns) {
    let wrong_host = hosts.get(1).tries("plainsong setup -i 2");
    assert!(
        String::from_utf8_lossy(&wrong_host.stderr).contains("this machine is host1.chat.example"),
        "{wrong_host:?}"
    );

    dns.set("chat.example", &[&ADDRESSES[..], &[Ipv4Addr::new(192, 0, 2, 99)]].concat());
    hosts.get(3).run("nft insert rule inet plainsong input tcp dport 6001 drop");
    let checked = hosts.get(1).tries("plainsong check-config --online");
    let printed = String::from_utf8_lossy(&checked.stdout);
    let problems: Vec<_> = printed.lines().filter(|line| line.starts_with("problem: ")).collect();
    let [name, port] = problems[..] else { panic!("{printed}") };
    assert!(name.contains("chat.example leads to 192.0.2.99, which no host has"), "{name}");
    assert!(port.contains("replica 3 (host3.chat.example): `tls_port` 6001 at 203.0.113.3 is blocked"), "{port}");
    assert_eq!(checked.status.code(), Some(1));
    dns.set("chat.example", &ADDRESSES);
    hosts.get(3).run("systemctl restart plainsong-firewall");
}

/// Waits until the log of a host has this text after the offset `since`.
fn await_log(host: &Host, since: usize, text: &str) {
    let found = wait_until(text, 2 * PATIENCE, || host.whole_log()[since..].contains(text).then_some(()));
    found.unwrap_or_else(|why| panic!("host {}: {why}\n{}", host.id, host.log()));
}

fn renews_while_a_host_is_down(hosts: &Hosts, dns: &Dns, trusted: &Path, password: &str) {
    // Retries in seconds, in place of the 36 minutes that Let's Encrypt needs.
    hosts.get(1).run("sed -i 's/^acme:/&\\n  retry_seconds: 1/' /etc/plainsong/config.yaml");
    let copied =
        hosts.get(1).run("plainsong setup -i 1; for id in 2 3; do plainsong setup -i $id --via 'ssh {host}'; done");
    assert!(copied.contains("replica 2 keeps running, and uses the new config after its restart"), "{copied}");
    for host in hosts.all() {
        host.run("systemctl restart plainsong@$ID");
    }

    let mut client = Command::new("openssl");
    client.args(["s_client", "-quiet", "-verify_return_error", "-verify_hostname", "host1.chat.example", "-CAfile"]);
    client.arg(trusted).args(["-connect", &format!("{}:6001", ADDRESSES[0])]);
    let mut client =
        Process(client.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts"));
    let mut lines = BufReader::new(client.0.stdout.take().expect("piped")).lines().map(|line| line.expect("text"));
    let mut ask = |request: &str| {
        writeln!(client.0.stdin.as_ref().expect("piped"), "{request}").expect("the connection is open");
        let last = lines.find(|line| ["ok|", "err|", "retry|", "bye|"].iter().any(|begin| line.starts_with(begin)));
        last.expect("the connection is open")
    };
    let mut succeeds = |request: &str| {
        wait_until(request, PATIENCE, || ask(request).starts_with("ok|").then_some(())).expect("the cluster serves");
    };
    succeeds(&format!("login|ann|{password}"));

    dns.set("chat.example", &[ADDRESSES[2], ADDRESSES[0], ADDRESSES[1]]);
    hosts.get(3).kill();
    let since = [1, 2, 3].map(|id| hosts.get(id).whole_log().len());
    for (host, since) in hosts.all().zip(since).take(2) {
        await_log(host, since, "the authority cannot validate chat.example");
    }
    // By chance, the authority now goes to a host that is up. That host answers the challenges of both.
    let since = [1, 2, 3].map(|id| hosts.get(id).whole_log().len());
    dns.set("chat.example", &[ADDRESSES[1], ADDRESSES[2], ADDRESSES[0]]);
    for (host, since) in hosts.all().zip(since).take(2) {
        await_log(host, since, RENEWED);
    }
    hosts.get(3).run("systemctl start plainsong@3");
    await_log(hosts.get(3), since[2], RENEWED);
    succeeds("send|ann|still connected");
}

fn warns_while_the_authority_is_down(hosts: &Hosts, trusted: &Path) {
    let host = hosts.get(3);
    let since = host.whole_log().len();
    let warns = || {
        let checked = host.tries("plainsong status --check");
        let is_named =
            String::from_utf8_lossy(&checked.stdout).contains("the certificate of replica 3 is valid only until");
        is_named.then(|| checked.status.code())
    };
    assert_eq!(
        wait_until("`status` warns", 2 * PATIENCE, warns).unwrap_or_else(|why| panic!("{why}\n{}", host.log())),
        Some(1)
    );
    assert_eq!(
        run(curl_at(trusted, "chat.example", 2).arg("https://chat.example/health")),
        "ok\n",
        "the old one is in use"
    );
    await_log(host, since, "no new certificate from");
    let metrics = host.run(
        "curl -sSf --cacert /etc/ssl/certs/ca-certificates.crt --resolve host3.chat.example:443:127.0.0.1 \
                            https://host3.chat.example/metrics",
    );
    let value = |name: &str| -> f64 {
        let line = metrics.lines().find_map(|line| line.strip_prefix(&format!("plainsong_certificate_{name} ")));
        line.unwrap_or_else(|| panic!("{name}: {metrics}")).parse().expect("a number")
    };
    assert!(
        value("renewal_failures") > 0.0 && value("days_left") <= value("lifetime_days") / 3.0,
        "the alert fires: {metrics}"
    );
}

fn keeps_its_keys_to_itself(hosts: &Hosts) {
    let keys: String = hosts
        .all()
        .map(|host| host.run("cat /etc/plainsong/acme-account.key /var/lib/plainsong/certificates/*.pem"))
        .collect();
    // The second line of a P-256 key in PKCS #8 has most of the private number.
    let secrets: Vec<_> =
        keys.split("-----BEGIN PRIVATE KEY-----").skip(1).filter_map(|key| key.lines().nth(2)).collect();
    assert_eq!(secrets.len(), 6, "{}", secrets.len());
    for host in hosts.all() {
        assert_eq!(
            host.run("stat -c %a /etc/plainsong/acme-account.key /var/lib/plainsong/certificates/*.pem"),
            "640\n600\n"
        );
        host.gets("secrets", secrets.join("\n").as_bytes());
        host.run("mkdir out; plainsong backup -i $ID --to out/backup; plainsong log -i $ID > out/log; plainsong report > out/report");
        host.run("plainsong check-config --print > out/config; cp /run/replica.log out; grep -q acme out/report");
        let found = host.tries("grep -r -F -l -f secrets -e 'PRIVATE KEY' out /var/lib/plainsong/$ID");
        assert_eq!((found.status.code(), &*String::from_utf8_lossy(&found.stdout)), (Some(1), ""));
    }
}
