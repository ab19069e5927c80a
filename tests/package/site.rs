//! A cluster on hosts with real systemd, its operator, and a program that writes to it.

use std::io::{Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, TcpListener};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use drill::wait_until;

use crate::authority::curl;
use crate::hosts::HUB;
use crate::machines::{Internet, Machine};
use crate::manual::{scripts, settings};
use crate::{PATIENCE, run, uninterrupted};

/// The addresses in the manual: three hosts, and the replacements of the second and the third. They exist only in this test's network.
pub const ADDRESSES: [Ipv4Addr; 5] = [
    Ipv4Addr::new(192, 0, 2, 1),
    Ipv4Addr::new(198, 51, 100, 2),
    Ipv4Addr::new(203, 0, 113, 3),
    Ipv4Addr::new(198, 51, 100, 9),
    Ipv4Addr::new(203, 0, 113, 9),
];
const LAPTOP: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 77);
const PASSWORD: &str = "correct-horse-battery";
const TWILIO_PORT: u16 = 2586;

pub struct Site<'a> {
    pub internet: &'a Internet,
    /// The hosts of the replicas 1, 2, ….
    pub hosts: Vec<Machine>,
    /// Without one, the operator works as root on the first host.
    laptop: Option<Machine>,
    /// Stands in for Twilio.
    twilio: TcpListener,
    began: Instant,
}

impl<'a> Site<'a> {
    pub fn without_laptop(internet: &'a Internet) -> Self {
        let twilio = TcpListener::bind((HUB, TWILIO_PORT)).expect("all ports are free");
        twilio.set_nonblocking(true).expect("set");
        Self { internet, hosts: Vec::new(), laptop: None, twilio, began: Instant::now() }
    }

    /// The operator is not root on the laptop, and logs in to the hosts as a user with sudo. The first host is behind a NAT.
    pub fn with_laptop(internet: &'a Internet) -> Self {
        let mut laptop = internet.boot(LAPTOP);
        laptop.run(scripts("**1. Install**")[0].1);
        laptop.work_as("admin", "chat");
        Self { laptop: Some(laptop), ..Self::without_laptop(internet) }
    }

    pub fn operator(&self) -> &Machine {
        self.laptop.as_ref().unwrap_or_else(|| &self.hosts[0])
    }

    /// Boots further hosts, installs the package there, and creates their DNS records.
    pub fn rent(&mut self, addresses: &[Ipv4Addr]) {
        for address in addresses {
            let is_first = self.hosts.is_empty();
            let mut host = if is_first && self.laptop.is_some() {
                self.internet.boot_behind_nat(*address)
            } else {
                self.internet.boot(*address)
            };
            host.run(scripts("**1. Install**")[0].1);
            if is_first && self.laptop.is_none() {
                host.work_as("root", "/etc/plainsong");
            }
            self.hosts.push(host);
            self.internet.dns.set(&format!("host{}.chat.example", self.hosts.len()), &[*address]);
        }
        self.internet.dns.set("chat.example", &self.hosts.iter().map(|host| host.address).collect::<Vec<_>>());
    }

    /// Installs the hosts so far, with the account anna and two rooms.
    pub fn install(&self) {
        self.install_with(|| self.follow("**4. Set up") + &self.follow("**5. Check"));
    }

    /// Like [`Self::install`], with `set_up` in place of the manual's steps that start and check the replicas.
    pub fn install_with(&self, set_up: impl FnOnce() -> String) {
        let init = scripts("**2. Write the config")[0].1.to_owned();
        let init =
            ADDRESSES[self.hosts.len()..].iter().fold(init, |init, absent| init.replace(&absent.to_string(), ""));
        self.operator().run(&init);
        self.operator().run("echo 'push: { hosts: [] }' >> config.yaml");
        set_up();
        self.operator().run(&format!("echo {PASSWORD} | plainsong account create anna --join '#ops' --join '#log'"));
    }

    /// Runs the scripts of a section of the manual as they are printed, but from a laptop as the user with sudo.
    pub fn follow(&self, section: &str) -> String {
        let mut printed = String::new();
        assert!(!scripts(section).is_empty(), "{section} has no commands");
        for (place, script) in scripts(section) {
            printed += &self.run_at(place, script);
        }
        self.note(section, &printed);
        printed
    }

    pub fn run_at(&self, place: &str, script: &str) -> String {
        match place {
            "each host" => self.hosts.iter().map(|host| host.run(script)).collect(),
            "the first host" => self.hosts[0].run(script),
            "your laptop" if self.laptop.is_none() => self.operator().run(script),
            "your laptop" => self.operator().run(&with_sudo(script)),
            _ => panic!("where is {place}?"),
        }
    }

    pub fn note(&self, step: &str, printed: &str) {
        eprintln!("{step}, done after {} s:\n{printed}", self.began.elapsed().as_secs());
    }

    pub fn add_paging(&self) {
        self.request("set|#ops|rotation|anna", "ok|set");
        // Two pages to one person are at least a fifth of this apart.
        self.request("set|#ops|escalate|1m", "ok|set");
        self.operator().run(&format!("echo TWILIO_API=http://{HUB}:{TWILIO_PORT} > oncall.env"));
        self.operator().run(&format!("cat >> config.yaml <<'END'\n{}\nEND", settings("## The paging command")));
        let [apply, page] = scripts("## The paging command")[..] else { panic!("two steps") };
        self.note("paging", &self.run_at(apply.0, apply.1));
        thread::scope(|scope| {
            scope.spawn(|| self.receive_page("disk 3 is full"));
            self.run_at(page.0, page.1);
        });
    }

    /// Accepts pages until one has this text, and returns the address of its sender.
    fn receive_page(&self, text: &str) -> IpAddr {
        let receive = || {
            let (mut stream, from) = self.twilio.accept().ok()?;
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
            let is_call = request.starts_with("POST /2010-04-01/Accounts/SID/Calls.json ");
            (is_call && request.contains(&text.replace(' ', "+"))).then(|| from.ip())
        };
        wait_until(text, PATIENCE, receive).expect("the page arrives")
    }

    /// Waits until a command of the operator succeeds, and prints `text`.
    pub fn eventually(&self, script: &str, text: &str) {
        let succeeds =
            || Some(self.operator().tries(script)).filter(|(code, printed)| *code == Some(0) && printed.contains(text));
        if wait_until(script, PATIENCE, succeeds).is_err() {
            self.operator().check(script, 0, text);
        }
    }

    /// Sends a request as anna.
    pub fn request(&self, line: &str, reply: &str) {
        self.eventually(&format!("printf 'login|anna|{PASSWORD}\\n{line}\\n' | plainsong client"), reply);
    }

    /// Each replica in turn leads, and sends a page itself. The third one leads afterwards.
    pub fn check_pages(&self, step: &str) {
        self.eventually(
            "plainsong check-config --online",
            "replica 3 (host3.chat.example): its firewall rules are loaded",
        );
        for (host, id) in self.hosts.iter().zip(1..) {
            // On a busy machine, an election can come between the transfer and the page.
            let is_sent_by_it = |attempt| {
                self.eventually(&format!("plainsong leader --to {id}"), "");
                let text = format!("{step}-{id}-{attempt}");
                let reply = run(post(self.internet, host.address, "ops/incidents", &text).args(["--retry", "5"]));
                let sender = self.receive_page(&text);
                let incident = reply.split('|').nth(2).expect("an id");
                self.request(&format!("resolve|{incident}"), "ok|resolve");
                sender == host.own_address
            };
            assert!((0..3).any(is_sent_by_it), "{step}: replica {id} sends no page");
        }
        self.eventually("plainsong status --check", "");
    }

    /// Every replica has the first `count` messages of the writer, once each and in order.
    pub fn check_messages(&self, count: u32) {
        for (host, id) in self.hosts.iter().zip(1..) {
            let room = host.run(&format!("plainsong export -i {id} --room '#log'"));
            let numbers = room.split_whitespace().filter_map(|word| word.strip_prefix("number")?.parse().ok());
            assert_eq!(numbers.take(count as usize).collect::<Vec<u32>>(), Vec::from_iter(0..count), "replica {id}");
        }
        eprintln!("every replica has all {count} messages");
    }

    pub fn check_backups(&self) {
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
pub fn write(internet: &Internet, acknowledged: &AtomicU32, stop: Receiver<()>) {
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

/// Rewrites a script of the manual for an operator who cannot log in as root.
pub fn with_sudo(script: &str) -> String {
    script
        .replace("root@{host}", "admin@{host} sudo")
        .replace("root@host1.chat.example", "admin@host1.chat.example sudo")
}
