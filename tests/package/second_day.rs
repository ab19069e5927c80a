//! Follows the manual on hosts with real systemd, ssh and nftables, while a program writes: one host grows to three, gets paging, loses
//! its leader's host, and is restored on empty hosts.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{fs, thread};

use drill::wait_until;

use crate::authority::curl;
use crate::hosts::HUB;
use crate::machines::{self, Internet, Machine};
use crate::manual::scripts;
use crate::network::enclosed;
use crate::released_programs::released_program;
use crate::{PATIENCE, run, uninterrupted};

/// The addresses in the manual: three hosts, and the replacement of the third. They exist only in this test's network.
const ADDRESSES: [Ipv4Addr; 4] = [
    Ipv4Addr::new(192, 0, 2, 1),
    Ipv4Addr::new(198, 51, 100, 2),
    Ipv4Addr::new(203, 0, 113, 3),
    Ipv4Addr::new(203, 0, 113, 9),
];
const PASSWORD: &str = "correct-horse-battery";
const NTFY_PORT: u16 = 2586;
const ONLINE: &str = "plainsong check-config --online --via 'ssh {host}'";

struct Site<'a> {
    internet: &'a Internet,
    /// The hosts of the replicas 1, 2, ….
    hosts: Vec<Machine>,
    /// Stands in for the ntfy server.
    ntfy: TcpListener,
    began: Instant,
}

impl<'a> Site<'a> {
    fn new(internet: &'a Internet) -> Self {
        let ntfy = TcpListener::bind((HUB, NTFY_PORT)).expect("all ports are free");
        ntfy.set_nonblocking(true).expect("set");
        Self { internet, hosts: Vec::new(), ntfy, began: Instant::now() }
    }

    /// Boots further hosts, installs the package there, and creates their DNS records.
    fn rent(&mut self, addresses: &[Ipv4Addr]) {
        for address in addresses {
            let host = self.internet.boot(*address);
            host.run(scripts("**1. Install**")[0].1);
            self.hosts.push(host);
            self.internet.dns.set(&format!("host{}.chat.example", self.hosts.len()), &[*address]);
        }
        self.internet.dns.set("chat.example", &self.hosts.iter().map(|host| host.address).collect::<Vec<_>>());
    }

    /// Installs the hosts so far, with the account anna and two rooms.
    fn install(&self) {
        let init = scripts("**2. Write the config")[0].1.to_owned();
        let init =
            ADDRESSES[self.hosts.len()..].iter().fold(init, |init, absent| init.replace(&absent.to_string(), ""));
        let first = &self.hosts[0];
        first.run(&init);
        first.run("echo 'push: { hosts: [] }' >> /etc/plainsong/config.yaml");
        for line in scripts("**4. Set up")[0].1.lines().take(self.hosts.len()) {
            first.run(line);
        }
        self.follow("**5. Check");
        first.run(&format!("echo {PASSWORD} | plainsong account create anna --join '#ops' --join '#log'"));
    }

    /// Runs the scripts of a section of the manual as they are printed.
    fn follow(&self, section: &str) -> String {
        let mut printed = String::new();
        assert!(!scripts(section).is_empty(), "{section} has no commands");
        for (place, script) in scripts(section) {
            let count = if place == "each host" { self.hosts.len() } else { 1 };
            printed.extend(self.hosts[..count].iter().map(|host| host.run(script)));
        }
        eprintln!("{section}, done after {} s:\n{printed}", self.began.elapsed().as_secs());
        printed
    }

    fn add_paging(&self) {
        self.request("set|#ops|rotation|anna", "ok|set");
        // Two pages to one person are at least a fifth of this apart.
        self.request("set|#ops|escalate|1m", "ok|set");
        self.hosts[0].run(&format!("echo NTFY=http://{HUB}:{NTFY_PORT} > /etc/plainsong/oncall.env"));
        thread::scope(|scope| {
            scope.spawn(|| self.receive_page("disk 3 is full"));
            self.follow("## The paging command");
        });
    }

    /// Accepts pages until one has this text, and returns the address of its sender.
    fn receive_page(&self, text: &str) -> IpAddr {
        let receive = || {
            let (mut stream, from) = self.ntfy.accept().ok()?;
            stream.set_read_timeout(Some(PATIENCE)).expect("not zero");
            let mut request = String::new();
            let is_whole =
                |(head, body): (&str, &str)| head.lines().any(|line| line == format!("Content-Length: {}", body.len()));
            while !request.split_once("\r\n\r\n").is_some_and(is_whole) {
                let mut part = [0; 4096];
                let count = uninterrupted(|| stream.read(&mut part)).ok().filter(|count| *count > 0)?;
                request += &String::from_utf8_lossy(&part[..count]);
            }
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").ok()?;
            (request.starts_with("POST /TOPIC ") && request.ends_with(text)).then(|| from.ip())
        };
        wait_until(text, PATIENCE, receive).expect("the page arrives")
    }

    /// Waits until a command on the first host succeeds, and prints `text`.
    fn eventually(&self, script: &str, text: &str) {
        let succeeds =
            || Some(self.hosts[0].tries(script)).filter(|(code, printed)| *code == Some(0) && printed.contains(text));
        if wait_until(script, PATIENCE, succeeds).is_err() {
            self.hosts[0].check(script, 0, text);
        }
    }

    /// Sends a request as anna.
    fn request(&self, line: &str, reply: &str) {
        self.eventually(&format!("printf 'login|anna|{PASSWORD}\\n{line}\\n' | plainsong client"), reply);
    }

    /// Each replica in turn leads, and sends a page itself. The third one leads afterwards.
    fn check_pages(&self, step: &str) {
        self.eventually(ONLINE, "replica 3 (host3.chat.example): its firewall rules are loaded");
        for (host, id) in self.hosts.iter().zip(1..) {
            // On a busy machine, an election can come between the transfer and the page.
            let is_sent_by_it = |attempt| {
                self.eventually(&format!("plainsong leader --to {id}"), "");
                let text = format!("{step}-{id}-{attempt}");
                let reply = run(post(self.internet, host.address, "ops/incidents", &text).args(["--retry", "5"]));
                let sender = self.receive_page(&text);
                let incident = reply.split('|').nth(2).expect("an id");
                self.request(&format!("resolve|{incident}"), "ok|resolve");
                sender == host.address
            };
            assert!((0..3).any(is_sent_by_it), "{step}: replica {id} sends no page");
        }
        self.eventually("plainsong status --check", "");
    }

    /// Every replica has the first `count` messages of the writer, once each and in order.
    fn check_messages(&self, count: u32) {
        for (host, id) in self.hosts.iter().zip(1..) {
            let room = host.run(&format!("plainsong export -i {id} --room '#log'"));
            let numbers = room.split_whitespace().filter_map(|word| word.strip_prefix("number")?.parse().ok());
            assert_eq!(numbers.take(count as usize).collect::<Vec<u32>>(), Vec::from_iter(0..count), "replica {id}");
        }
        eprintln!("every replica has all {count} messages");
    }

    fn check_backups(&self) {
        for (host, id) in self.hosts.iter().zip(1..) {
            host.run(&format!(
                "systemctl is-active plainsong-backup@{id}.timer; systemctl is-enabled plainsong-backup@{id}.timer"
            ));
            self.eventually("plainsong status", &format!("min ago on replica {id}"));
        }
    }
}

/// Prepares a request of anna to the host at `address`. The text is also its idempotency key.
fn post(internet: &Internet, address: Ipv4Addr, path: &str, text: &str) -> Command {
    let mut curl = curl();
    curl.arg("--cacert").arg(&internet.authority.trusted).args(["--resolve", &format!("chat.example:443:{address}")]);
    curl.args(["--connect-timeout", "3", "--user", &format!("anna:{PASSWORD}"), "--data", text]);
    curl.args(["--header", &format!("Idempotency-Key: {text}"), &format!("https://chat.example/rooms/{path}")]);
    curl
}

/// Sends numbered messages until `stop` is closed, and counts those that are acknowledged.
fn write(internet: &Internet, acknowledged: &AtomicU32, stop: Receiver<()>) {
    let mut host = 0;
    while stop.recv_timeout(Duration::from_millis(500)) == Err(RecvTimeoutError::Timeout) {
        let text = format!("number{}", acknowledged.load(Ordering::SeqCst));
        if post(internet, ADDRESSES[host], "log", &text).output().expect("curl runs").status.success() {
            acknowledged.fetch_add(1, Ordering::SeqCst);
        } else {
            host = (host + 1) % ADDRESSES.len();
        }
    }
}

#[test]
#[ignore = "nightly: it takes several minutes, and needs root, mmdebstrap and Pebble"]
fn one_host_grows_pages_is_replaced_and_is_restored_by_the_manual() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    machines::prepare(folder.path());
    enclosed(|| {
        let internet = Internet::start(folder.path());
        let mut site = Site::new(&internet);
        site.rent(&ADDRESSES[..1]);
        site.install();
        keeps_its_firewall(&site.hosts[0]);
        site.follow("## A daily backup");
        let acknowledged = AtomicU32::new(0);
        let backed_up = thread::scope(|scope| {
            let (_writing, stop) = mpsc::channel();
            scope.spawn(|| write(&internet, &acknowledged, stop));
            grow(&mut site);
            site.add_paging();
            site.check_pages("paging");
            replace_the_leader(&mut site);
            site.check_pages("replaced");
            let count = acknowledged.load(Ordering::SeqCst);
            assert!(count > 20, "the writer has stored only {count} messages");
            site.check_messages(count);
            site.hosts[0].run("systemctl start plainsong-backup@1");
            count
        });
        restore_on_empty_hosts(&mut site);
        site.check_pages("restored");
        site.check_messages(backed_up);
        site.follow("### Changing the secret");
        site.check_pages("secret");
    });
}

fn keeps_its_firewall(host: &Machine) {
    for verb in ["start", "reload", "restart", "stop"] {
        host.run(&format!("systemctl {verb} nftables"));
        let knock = TcpStream::connect_timeout(&(host.address, 5001).into(), Duration::from_millis(500));
        assert_eq!(knock.expect_err(verb).kind(), ErrorKind::TimedOut);
    }
    host.check("nft flush ruleset; plainsong check-config --online", 1, "its firewall rules are gone");
    host.run("systemctl restart plainsong-firewall");
    let log = host.check("journalctl -u plainsong@1", 0, "serving clients");
    assert!(!log.contains("not encrypted"), "{log}");
}

fn grow(site: &mut Site<'_>) {
    let add = "plainsong host add 198.51.100.2 203.0.113.3";
    site.hosts[0].check(
        &format!("{add} --timeout 1"),
        75,
        "host2.chat.example has no address, and must lead to 198.51.100.2",
    );
    site.rent(&ADDRESSES[1..3]);
    let first = &site.hosts[0];
    first.check(&format!("{add} --via 'false {{host}}'"), 1, "nothing was changed");
    first.run("! grep -e host2 -e 198.51 /etc/plainsong/config.yaml /etc/plainsong/firewall.nft");
    // The connection breaks after the first of the two has joined.
    fs::write(first.at("root/flaky"), "case $* in host3*start*) exit 255; esac; exec ssh \"$@\"").expect("written");
    first.check(&format!("{add} --via 'sh flaky {{host}}'"), 1, "replica 2 is running");
    site.eventually("plainsong status", "are in force on replica 1:");
    assert_eq!(site.follow("## Adding hosts").matches("restarting replica").count(), 1);
    site.check_backups();
}

fn replace_the_leader(site: &mut Site<'_>) {
    site.hosts[0].check("plainsong host replace 203.0.113.3 203.0.113.9", 1, "replica 3 still runs");
    site.eventually("plainsong leader --to 3", "");
    site.hosts.pop();
    assert!(!site.hosts[0].check("plainsong check-config --online", 1, "the host is down").contains("same secret"));
    site.rent(&ADDRESSES[3..]);
    let setup = "plainsong setup -i 3 --via 'ssh -oUserKnownHostsFile=/dev/null {host}'";
    site.hosts[0].check(setup, 1, "a firewall keeps its host from host1.chat.example:7001");
    site.follow("## Replacing a host");
    assert!(!site.follow("## Replacing a host").contains("restarting"), "it can be repeated");
    for host in &site.hosts {
        assert!(!host.check("nft list ruleset", 0, "203.0.113.9").contains("203.0.113.3"));
    }
    site.check_backups();
}

fn restore_on_empty_hosts(site: &mut Site<'_>) {
    site.follow("## What a backup contains");
    site.hosts[0].run(
        "cp -r $(ls -d /var/backups/plainsong/20* | tail -n 1) backup; tar -cf kept.tar backup plainsong-secrets.tar",
    );
    site.hosts[0].check("grep -r -F -f /etc/plainsong/secret -e 'anna TOPIC' -e 'PRIVATE KEY' backup", 1, "");
    let kept = fs::read(site.hosts[0].at("root/kept.tar")).expect("it exists");
    let addresses: Vec<_> = site.hosts.drain(..).map(|host| host.address).collect();
    site.rent(&addresses);
    fs::write(site.hosts[0].at("root/kept.tar"), kept).expect("written");
    site.hosts[0].run("tar -xf kept.tar");
    site.follow("## Restoring the cluster");
    site.check_backups();
}

#[test]
#[ignore = "nightly: it builds release 0.5.0, and needs root, mmdebstrap and Pebble"]
fn a_config_is_applied_to_hosts_that_still_have_release_0_5() {
    let released = released_program("0.5.0");
    let folder = tempfile::tempdir().expect("a temporary folder");
    machines::prepare(folder.path());
    enclosed(|| {
        let internet = Internet::start(folder.path());
        let mut site = Site::new(&internet);
        site.rent(&ADDRESSES[..2]);
        fs::copy(&released, site.hosts[1].at("usr/bin/plainsong")).expect("copied");
        site.install();
        site.rent(&ADDRESSES[2..3]);
        site.follow("## Adding hosts");
        site.add_paging();
        site.check_pages("mixed");
        site.hosts[1].check("plainsong status --check", 0, "0.5.0");
    });
}
