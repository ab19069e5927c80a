//! A year of three hosts in a minute, by the commands of docs/hosting for a private network, while a program writes to a room.
//!
//! After each step, what `status --check` promises is compared with the truth: one more replica is killed, and a message is sent.

use std::fs;
use std::io::ErrorKind;
use std::net::TcpStream;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use drill::{LineClient, wait_until};

use crate::PATIENCE;
use crate::debian::archive;
use crate::hosts::{Host, Hosts, address, three};
use crate::manual::{follow, scripts};
use crate::network::enclosed;
use crate::program::{package, static_program};

struct Year {
    hosts: Hosts,
    /// The second number of the hosts' network.
    network: AtomicU32,
    password: Mutex<String>,
    is_over: AtomicBool,
    /// Numbers of the messages that were acknowledged.
    stored: Mutex<Vec<u32>>,
}

impl Year {
    /// Does what the page says there.
    fn does(&self, below: &str) {
        follow(&self.hosts, below);
    }

    /// `plainsong send` from another machine.
    fn sends(&self, key: &str, text: &str, seconds: u32) -> bool {
        let network = self.network.load(Ordering::Relaxed) as u8;
        let servers = [1, 2, 3].map(|id| format!("{}:5001", address(network, id))).join(",");
        let password = self.password.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut send = Command::new(static_program());
        send.args(["send", "--as", "cron", "--key", key, "--wait", &seconds.to_string(), "#ops", text]);
        send.env("PLAINSONG_SERVERS", servers).env("PLAINSONG_PASSWORD", password).current_dir("/");
        send.output().expect("it runs").status.success()
    }

    /// Writes until the year is over. What is not acknowledged is repeated under its key.
    fn writes(&self) {
        for number in 0_u32.. {
            let key = format!("year-{number}");
            while !self.is_over.load(Ordering::Relaxed) {
                if self.sends(&key, &number.to_string(), 2) {
                    self.stored.lock().expect("nobody panics").push(number);
                    break;
                }
            }
            if self.is_over.load(Ordering::Relaxed) {
                return;
            }
        }
    }

    /// The cluster is well again, and survives the failure that it says it survives.
    fn holds(&self, after: &str) {
        let host = self.hosts.get(1);
        let is_well = || host.tries("plainsong status --check").status.success().then_some(());
        wait_until("the cluster is well", PATIENCE, is_well)
            .unwrap_or_else(|why| panic!("{after}: {why}\n{}", self.state()));
        let victim = self.hosts.get(2);
        victim.kill();
        assert!(self.sends(&after.replace(' ', "-"), after, 20), "{after}: {}", self.state());
        victim.run("systemctl start plainsong@2");
        wait_until("all are back", PATIENCE, is_well).unwrap_or_else(|why| panic!("{after}: {why}\n{}", self.state()));
    }

    fn state(&self) -> String {
        let said = |host: &Host| {
            let status = host.tries("plainsong status");
            format!("host {}: {}\n{}\n", host.id, String::from_utf8_lossy(&status.stdout), host.log())
        };
        self.hosts.all().map(said).collect()
    }

    /// The numbers in the room.
    fn shown(&self) -> Vec<u32> {
        let network = self.network.load(Ordering::Relaxed) as u8;
        let mut cron = LineClient::connect((address(network, 1), 5001).into(), PATIENCE).expect("it serves");
        let login = format!("2|cron|{}", self.password.lock().expect("nobody panics"));
        assert!(cron.request(&login).expect("an answer").is_ok());
        let mut shown = Vec::new();
        let mut after = "0".to_owned();
        loop {
            let page = cron.request(&format!("7|#ops|>{after}|1000")).expect("an answer");
            let past: Vec<Vec<&str>> = page.data.iter().map(|line| line.splitn(6, '|').collect()).collect();
            let past: Vec<_> = past.into_iter().filter(|fields| fields[0] == "past").collect();
            let Some(last) = past.last() else { return shown };
            after = last[1].to_owned();
            shown.extend(past.iter().filter_map(|fields| fields[5].parse::<u32>().ok()));
        }
    }
}

/// A certificate for the names on the page.
pub fn certificate(days: u32) -> (String, String) {
    let names = ["chat.example", "host1.chat.example", "host2.chat.example", "host3.chat.example"].map(str::to_owned);
    let key = rcgen::KeyPair::generate().expect("a key");
    let mut params = rcgen::CertificateParams::new(names).expect("good names");
    params.not_after = rcgen::date_time_ymd(2090 + i32::try_from(days).expect("few"), 1, 1);
    (params.self_signed(&key).expect("a certificate").pem(), key.serialize_pem())
}

#[test]
#[ignore = "needs root and mmdebstrap"]
fn a_year_of_operation_by_the_manual_loses_no_message() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // Inside, there is no network to get it from.
    archive();
    let deb = fs::read(package()).expect("the package");
    enclosed(|| {
        let hosts = three(folder.path());
        let renew = |hosts: &Hosts, days| {
            let (cert, key) = certificate(days);
            for host in hosts.all() {
                host.gets("fullchain.pem", cert.as_bytes());
                host.gets("privkey.pem", key.as_bytes());
            }
        };
        for host in hosts.all() {
            host.gets("plainsong_1_amd64.deb", &deb);
        }
        renew(&hosts, 0);
        let year = Year {
            hosts,
            network: AtomicU32::new(0),
            password: Mutex::default(),
            is_over: AtomicBool::new(false),
            stored: Mutex::default(),
        };
        set_names(&year.hosts, 0);
        year.does("**1. Install**");
        year.does("## A private network");
        // The writer is another machine that uses port 5001, before and after the move. No push service can be reached from here.
        year.hosts.get(1).run(
            "sed -i 's/saddr { /&10.0.0.254, /' /etc/plainsong/firewall.nft; echo 'push: { hosts: [] }' >> /etc/plainsong/config.yaml",
        );
        year.does("**4. Set up");
        year.does("**5. Check");
        year.hosts.get(1).run("plainsong account create ann --generate");
        let made = year.hosts.get(1).run("plainsong account create cron --generate --join '#ops' 2> /dev/null");
        *year.password.lock().expect("nobody panics") = made.trim().to_owned();
        thread::scope(|scope| {
            let end = End(&year.is_over);
            scope.spawn(|| year.writes());
            year.holds("the start");
            is_closed_over_ipv6(year.hosts.get(1));
            works_as_root(&year);
            renew(&year.hosts, 1);
            year.does("**To renew the certificate**");
            fills_a_disk(&year);
            year.hosts.get(3).is_lost();
            year.hosts.get(3).run("apt install -y ./plainsong_*.deb");
            year.hosts.get(1).run("plainsong host replace 10.0.0.3");
            year.hosts.get(3).run("nft list table inet plainsong");
            year.holds("a lost host");
            year.does("## Installing a new release");
            year.holds("an upgrade");
            moves(&year);
            year.holds("a move");
            for log in year.hosts.all().map(Host::whole_log) {
                assert!(!log.contains("correct its address in"), "all files are right: {log}");
            }
            reports(&year);
            // It has what was acknowledged before it began.
            let before = year.stored.lock().expect("nobody panics").clone();
            fetches_a_backup(&year);
            // These hosts have no timers. second_day.rs tests the daily backup.
            year.hosts.get(1).run("plainsong backup -i 1 --to /var/backups/plainsong --keep 14");
            year.does("## What a backup contains");
            drop(end);
            loses_all(&year);
            year.holds("the loss of all disks");
            let shown = year.shown();
            let lost: Vec<_> = before.iter().filter(|number| !shown.contains(number)).collect();
            assert!(lost.is_empty() && before.len() > 50, "{lost:?} of {}", before.len());
            assert!(shown.is_sorted_by(|one, next| one < next), "each stands there once, in order: {shown:?}");
            eprintln!("{} messages are there", shown.len());
        });
        year.does("## A person leaves the team");
    });
}

/// Plays DNS: makes the names lead to the hosts' addresses in this network.
pub fn set_names(hosts: &Hosts, network: u8) {
    let lines = [1, 2, 3].map(|id| format!("{} host{id}.chat.example chat.example\n", address(network, id)));
    for host in hosts.all() {
        fs::write(host.at("etc/hosts"), lines.concat()).expect("written");
        fs::write(host.at("etc/host.conf"), "multi on\n").expect("written");
    }
}

/// Ends the writer, also if a step fails.
struct End<'a>(&'a AtomicBool);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Nothing listens there. So a port that the firewall leaves open refuses, and one that it closes is silent.
fn is_closed_over_ipv6(host: &Host) {
    host.run("ip addr add fd00::1/64 dev eth0 nodad");
    crate::run(Command::new("ip").args("addr add fd00::fe/64 dev hub nodad".split(' ')));
    let knock = |port: u16, wait| {
        let at = format!("[fd00::1]:{port}").parse().expect("an address");
        TcpStream::connect_timeout(&at, wait).expect_err("nothing listens").kind()
    };
    assert_eq!(knock(443, PATIENCE), ErrorKind::ConnectionRefused);
    assert_eq!([5001, 7001].map(|port| knock(port, Duration::from_millis(300))), [ErrorKind::TimedOut; 2]);
}

/// The operator is root, and the service is not.
fn works_as_root(year: &Year) {
    let host = year.hosts.get(3);
    for file in ["config.yaml", "secret", "privkey.pem"] {
        let checked = host.tries(&format!("chgrp root /etc/plainsong/{file}; plainsong check-config"));
        let said = String::from_utf8_lossy(&checked.stderr);
        let is_named = said.contains(&format!("{file}: the user plainsong, which owns `data_dir`, cannot read it"));
        assert!(checked.status.code() == Some(78) && is_named, "{said}");
        host.run(&format!("chgrp plainsong /etc/plainsong/{file}; plainsong check-config"));
    }
    host.run("systemctl stop plainsong@3; plainsong rebuild -i 3 --state --yes");
    assert_eq!(host.run("find /var/lib/plainsong ! -user plainsong"), "");
    host.run("systemctl start plainsong@3");
}

fn reports(year: &Year) {
    let [one, two] = [1, 2].map(|id| year.hosts.get(id));
    two.run("echo 'request_timeout_ms: 4000' >> /etc/plainsong/config.yaml");
    year.does("## Reporting a bug");
    let report = one.run("cat /etc/plainsong/ticket.txt");
    assert!(report.contains("== Configs\nrequest_timeout_ms: 3000 on 1, 3; 4000 on 2\n\n"), "{report}");
    assert!(report.contains(" root@host3.chat.example plainsong --version\nplainsong 0."), "{report}");
    assert!(report.contains("== Leaders\nSINCE "), "{report}");
    assert!(!report.contains(one.run("cat /etc/plainsong/secret").trim()));
}

fn fills_a_disk(year: &Year) {
    let host = year.hosts.get(3);
    host.run("! head -c 1G /dev/zero > /var/lib/plainsong/ballast 2> /dev/null");
    let is_full = || {
        let status = host.tries("plainsong status");
        String::from_utf8_lossy(&status.stdout).contains("full").then_some(())
    };
    wait_until("the disk counts as full", PATIENCE, is_full).unwrap_or_else(|why| panic!("{why}\n{}", year.state()));
    assert!(year.sends("on-a-full-disk", "the others store it", 20));
    host.run("rm /var/lib/plainsong/ballast");
    year.holds("a full disk");
}

/// The steps of the page before and after the hosts get their addresses.
fn moves(year: &Year) {
    let steps = scripts("## Changing the addresses of all hosts");
    let [before, after] = steps[..] else { panic!("two steps") };
    for host in year.hosts.all() {
        let _ = host.run(before.1);
    }
    for host in year.hosts.all() {
        host.run(&format!("ip addr del 10.0.0.{0}/24 dev eth0; ip addr add 10.0.1.{0}/24 dev eth0", host.id));
    }
    year.network.store(1, Ordering::Relaxed);
    set_names(&year.hosts, 1);
    year.hosts.get(1).run(&format!("cd /etc/plainsong\n{}", after.1));
}

/// The first host stands for the laptop while its replica is down.
fn fetches_a_backup(year: &Year) {
    let [one, two] = [1, 2].map(|id| year.hosts.get(id));
    one.kill();
    assert!(year.sends("before-the-fetch", "the others store it", 20));
    let fetch = "cd /etc/plainsong; plainsong backup --to /root/fetched/one";
    // The connection breaks, and then it changes some bytes.
    for (filter, why) in
        [("head -c 50000", "does not answer completely"), ("sed s/SQLite/SQLitf/", "damaged on its way")]
    {
        one.run(&format!("cp /etc/plainsong/via via; echo 'ssh \"$@\" | {filter}' > faulty"));
        let printed = one.run(&format!("echo 'sh /root/faulty {{host}}' > /etc/plainsong/via; ! ({fetch}) 2>&1"));
        assert!(printed.contains(why) && one.run("mv via /etc/plainsong; ls fetched").is_empty(), "{printed}");
    }
    assert!(one.run(fetch).contains("of replica 2 on host2.chat.example"));
    assert!(one.run("plainsong verify fetched/one; plainsong log fetched/one").contains("@before-the-fetch|"));
    assert!(!two.run("ls /var/backups/plainsong").contains("scratch"));
    one.run("systemctl start plainsong@1");
    year.holds("a fetched backup");
}

fn loses_all(year: &Year) {
    year.hosts.all().for_each(Host::kill);
    for host in year.hosts.all() {
        let _ = host.run("rm -rf /var/lib/plainsong/*");
    }
    assert!(year.hosts.get(1).run("! plainsong apply 2>&1").contains("no host has its data"));
    let restore = scripts("## Restoring the cluster")[0].1;
    let printed = year.hosts.get(1).run(&format!("{restore} --yes"));
    assert!(
        printed.contains("the backup is host1.chat.example:/var/backups") && printed.contains("APPLIED"),
        "{printed}"
    );
    assert!(printed.contains("restored 2 accounts"), "{printed}");
    eprintln!("{printed}");
}
