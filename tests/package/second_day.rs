//! Follows the manual from a laptop, on hosts with real systemd, ssh, sudo, nftables and ufw, while a program writes: one host behind a NAT
//! grows to three, gets paging, survives the operator's mistakes, loses hosts, is restored on empty ones, and moves behind a proxy.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use drill::wait_until;

use crate::hosts::HUB;
use crate::machines::{self, Internet, Machine};
use crate::manual::{nginx_site, scripts};
use crate::network::enclosed;
use crate::site::{ADDRESSES, Site, write};
use crate::{PATIENCE, mistakes};

#[test]
#[ignore = "nightly: it takes a quarter of an hour, and needs root, mmdebstrap and Pebble"]
fn one_host_grows_pages_is_replaced_and_is_restored_by_the_manual() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    machines::prepare(folder.path());
    enclosed(|| {
        let internet = Internet::start(folder.path());
        let mut site = Site::with_laptop(&internet);
        site.rent(&ADDRESSES[..1]);
        site.install();
        works_without_hairpin(&site.hosts[0]);
        keeps_its_firewall(&site);
        site.check_backups();
        site.follow("## A daily backup");
        site.follow("## A backup outside the cluster");
        let acknowledged = AtomicU32::new(0);
        let with_writer = |site: &mut Site<'_>, steps: &dyn Fn(&mut Site<'_>)| {
            thread::scope(|scope| {
                let (_writing, stop) = mpsc::channel();
                scope.spawn(|| write(&internet, &acknowledged, stop));
                steps(site);
                let count = acknowledged.load(Ordering::SeqCst);
                let goes_on = || (acknowledged.load(Ordering::SeqCst) > count + 3).then_some(());
                wait_until("the writer goes on", PATIENCE, goes_on).expect("the cluster serves");
            });
            site.check_messages(acknowledged.load(Ordering::SeqCst));
        };
        with_writer(&mut site, &|site| {
            grow(site);
            site.add_paging();
            site.check_pages("paging");
            mistakes::make_all(site);
            replace_the_leader(site);
            replace_two_hosts(site);
            site.check_pages("replaced");
        });
        assert!(acknowledged.load(Ordering::SeqCst) > 20, "the writer has stored too few messages");
        restore_after_an_empty_start(&site);
        site.check_messages(acknowledged.load(Ordering::SeqCst));
        site.check_pages("started-empty");
        restore_on_empty_hosts(&mut site);
        site.check_messages(acknowledged.load(Ordering::SeqCst));
        with_writer(&mut site, &|site| {
            site.operator().run("cp -r . ../before");
            site.follow("### Changing the secret");
            site.operator().check(
                "cd ../before; plainsong apply --via 'ssh admin@{host} sudo'",
                1,
                "is probably outdated",
            );
            site.check_pages("restored");
            move_behind_a_proxy(site);
            shrink(site);
        });
    });
}

fn works_without_hairpin(host: &Machine) {
    host.run(&format!("! curl --silent --connect-timeout 1 http://{}/", host.address));
    host.check("plainsong status", 0, "replica 1 leads");
    host.check("plainsong account list", 0, "anna");
    host.check("plainsong check-config --online", 0, "its certificate is valid");
    assert!(!host.run("plainsong backup -i 1 --to by-hand").contains("not serving"));
}

fn keeps_its_firewall(site: &Site<'_>) {
    let host = &site.hosts[0];
    for verb in ["start", "reload", "restart", "stop"] {
        host.run(&format!("systemctl {verb} nftables"));
        assert_is_closed(host, 5001);
    }
    host.run("nft flush ruleset");
    site.operator().check("plainsong check-config --online", 1, "its firewall rules are gone");
    host.run("systemctl restart plainsong-firewall");
    let log = host.check("journalctl -u plainsong@1", 0, "serving clients");
    assert!(!log.contains("not encrypted"), "{log}");
}

#[track_caller]
fn assert_is_closed(host: &Machine, port: u16) {
    let knock = TcpStream::connect_timeout(&(host.address, port).into(), Duration::from_millis(500));
    assert_eq!(knock.expect_err("the firewall closes it").kind(), ErrorKind::TimedOut);
}

fn grow(site: &mut Site<'_>) {
    let add = "plainsong host add 198.51.100.2 203.0.113.3";
    site.operator().check(
        &format!("{add} --timeout 1"),
        75,
        "host2.chat.example has no address, and must lead to 198.51.100.2",
    );
    site.rent(&ADDRESSES[1..3]);
    let laptop = site.operator();
    site.hosts[1].run("ufw allow ssh; ufw --force enable");
    let printed = laptop.check(&format!("{add} --dry-run"), 0, "replicas.3.host: (not set) -> \"host3.chat.example\"");
    let allow = scripts("## Hosts with ufw")[0].1;
    assert!(printed.contains(&format!("run `{allow}` there")), "{printed}");
    site.hosts[1].run(allow);
    laptop.check(&format!("{add} --via 'false {{host}}'"), 1, "nothing was changed");
    laptop.run("! grep -e host2 -e 198.51 config.yaml firewall.nft");
    // The connection breaks after the first of the two has joined.
    laptop.run("echo 'case $* in *host3*start*) exit 255; esac; exec ssh \"$@\"' > ../flaky");
    let printed = laptop.check(&format!("{add} --via 'sh ../flaky admin@{{host}} sudo'"), 1, "replica 2 is running");
    assert!(!printed.contains("ufw"), "{printed}");
    site.eventually("plainsong status", "are in force on replica 1:");
    assert_eq!(site.follow("## Adding hosts").matches("restarting replica").count(), 1);
    assert_is_closed(&site.hosts[1], 7001);
    site.check_backups();
}

fn replace_the_leader(site: &mut Site<'_>) {
    site.operator().check("plainsong host replace 203.0.113.3 203.0.113.9", 1, "replica 3 still runs");
    site.eventually("plainsong leader --to 3", "");
    site.hosts.pop();
    assert!(!site.operator().check("plainsong check-config --online", 1, "host3.chat.example").contains("same secret"));
    site.rent(&ADDRESSES[4..]);
    let setup = "plainsong setup -i 3 --via 'ssh -oUserKnownHostsFile=/dev/null admin@{host} sudo'";
    site.operator().check(setup, 1, "a firewall keeps its host from host1.chat.example:7001");
    site.follow("## Replacing a host");
    assert!(!site.follow("## Replacing a host").contains("restarting"), "it can be repeated");
    for host in &site.hosts {
        assert!(!host.check("nft list table inet plainsong", 0, "203.0.113.9").contains("203.0.113.3"));
    }
    site.check_backups();
}

fn replace_two_hosts(site: &mut Site<'_>) {
    // Only the leader is certain to have every acknowledged message.
    site.eventually("plainsong leader --to 1", "");
    site.hosts.truncate(1);
    site.rent(&[ADDRESSES[3], ADDRESSES[2]]);
    site.hosts[0].check("plainsong status", 75, "plainsong recover");
    let second = "plainsong host replace 198.51.100.2 198.51.100.9";
    let advice = site.operator().check(second, 1, "a new host can join only while a majority serves");
    let steps = Vec::from_iter(advice.lines().filter_map(|line| line.strip_prefix("plainsong:   ")));
    site.note("the advice", &site.operator().run(&format!("{} --yes", steps.join("\n"))));
    // The third host was replaced before, and now returns to its first address.
    let script = scripts("### Several lost hosts")[0].1.replace("203.0.113.3 203.0.113.9", "203.0.113.9 203.0.113.3");
    site.operator().check(&script.replace(" --skip 3", ""), 78, "add --skip 3 now, and replace that host next");
    site.note("two lost hosts", &site.operator().run(&script));
    site.check_backups();
}

/// All data is lost, the services start again as after a reboot, and the timer backs up the empty cluster.
fn restore_after_an_empty_start(site: &Site<'_>) {
    let laptop = site.operator();
    let restore = format!("{} --yes", scripts("## Restoring the cluster")[0].1);
    site.request("send|#ops|after the backups", "ok|");
    laptop.check(&restore, 1, "has messages that are newer than the backup");
    laptop.check(&format!("{restore} --via 'false {{host}}'"), 1, "add --skip 1");
    let real = site.hosts[2].run("systemctl start plainsong-backup@3; ls /var/backups/plainsong | tail -n 1");
    let real = real.trim();
    for script in
        ["systemctl stop plainsong@ID; rm -r /var/lib/plainsong/ID", "systemctl start --no-block plainsong@ID"]
    {
        for (host, id) in site.hosts.iter().zip(["1", "2", "3"]) {
            host.run(&script.replace("ID", id));
        }
    }
    site.eventually("plainsong status", &format!("{real} of replica 3"));
    site.hosts[2].run("systemctl start plainsong-backup@3");
    laptop.check("plainsong apply", 0, &format!("{real} of replica 3"));
    let named = format!("host3.chat.example:/var/backups/plainsong/{real}");
    laptop.check(&restore, 1, &named);

    let restore = format!("plainsong apply --restore {named}");
    laptop.check(&restore, 1, "to confirm, use --yes");
    laptop.run("echo 'case $* in *host2*start*) exit 255; esac; exec ssh \"$@\"' > ../flaky");
    let first =
        laptop.check(&format!("{restore} --yes --via 'sh ../flaky admin@{{host}} sudo'"), 1, "restored 1 account");
    let second = laptop.check(&format!("{restore} --yes"), 0, "was interrupted");
    assert!(
        second.contains("APPLIED") && !second.contains("overdue") && !second.contains("another cluster"),
        "{second}"
    );
    site.note("the restore after an empty start", &(first + &second));
    for host in &site.hosts {
        host.run("test -f /var/lib/plainsong/?/set-aside-*-restore/log.db; test ! -e /var/lib/plainsong/?/restoring");
    }
}

fn restore_on_empty_hosts(site: &mut Site<'_>) {
    // The operator's copy of the directory is older than the backup.
    site.follow("## What a backup contains");
    let ntfy = format!("  ntfy: {{ url: \"http://{HUB}:1\" }}");
    site.operator().run(&format!("sed -i '/^oncall:/a\\{ntfy}' config.yaml; plainsong apply --pause 1"));
    site.request("contact|ntfy", "ok|contact|ntfy");
    let first = &site.hosts[0];
    first.run("systemctl start plainsong-backup@1; cp -r $(ls -d /var/backups/plainsong/20* | tail -n 1) backup; tar -cf kept.tar backup");
    first.check("grep -r -F -f /etc/plainsong/secret -e 'anna TOPIC' -e 'PRIVATE KEY' -e hush backup", 1, "");
    assert!(!first.check("cat backup/not-included.txt", 0, "watchdog-url").contains("config.yaml"));
    let kept = fs::read(first.at("root/kept.tar")).expect("it exists");
    let addresses: Vec<_> = site.hosts.drain(..).map(|host| host.address).collect();
    site.rent(&addresses);
    let laptop = site.operator();
    fs::write(laptop.at("var/tmp/kept.tar"), kept).expect("written");
    laptop.run("find . -mindepth 1 -delete; tar -xzf ~/plainsong-config.tar.gz; rm ~/.ssh/known_hosts; tar -xf /var/tmp/kept.tar -C ..");

    laptop.check("plainsong apply --force", 1, "no host has its data");
    let restore = scripts("## Restoring the cluster")[0].1.replace("/var/backups/plainsong", "../backup");
    let difference =
        format!("(backup -> now):\nplainsong:   oncall.ntfy.url: \"http://{HUB}:1\" -> (not set)\nplainsong: if");
    laptop.check(&format!("{restore} --dry-run"), 0, &difference);
    laptop.run("cp ../backup/config/* .");
    // Nothing listens at that ntfy server.
    laptop.check("plainsong check-config", 0, &format!("go to ntfy at http://{HUB}:1"));
    laptop.run("sed -i '/^  ntfy:/,+2d' config.yaml");
    site.note("the restore", &laptop.check(&format!("{restore} --yes"), 0, "phones of anna need a new test"));
    site.request("contact|remove|ntfy", "ok|contact|remove");
    laptop.check("plainsong check-config", 0, "the leader requests the watchdog's URL");
    site.check_backups();
}

fn shrink(site: &mut Site<'_>) {
    let laptop = site.operator();
    site.eventually("plainsong leader --to 1", "");
    // Without replica 3, the frozen one would be needed for a majority.
    site.hosts[1].run("systemctl kill --signal=STOP plainsong@2");
    site.hosts[0].check("plainsong remove -i 3 --yes", 1, "refused");
    site.hosts[1].run("systemctl kill --signal=CONT plainsong@2");
    site.eventually("plainsong status --check", "");
    site.note(
        "the removal",
        &laptop.run(&format!("{} --yes --pause 1", scripts("## Removing a replica")[0].1.trim_end())),
    );
    laptop.run("! grep -F -e host3 -e 203.0.113.3 firewall.nft && ! grep host3 config.yaml");
    site.hosts.remove(2).run("! systemctl is-enabled plainsong@3 plainsong-backup@3.timer");
}

fn move_behind_a_proxy(site: &Site<'_>) {
    let addresses = Vec::from_iter(site.hosts.iter().map(|host| host.address.to_string()));
    let init = scripts("## Plainsong's config")[0].1.replace("10.0.0.7", "--force");
    let with_addresses = |text: String| {
        (1..).zip(&addresses).fold(text, |text, (id, address)| text.replace(&format!("10.0.0.{id}"), address))
    };
    let printed = site.operator().run(&format!("{}\nplainsong apply --pause 1", with_addresses(init)));
    let host = &site.hosts[1];
    fs::write(host.at("etc/nginx/conf.d/chat.conf"), with_addresses(nginx_site().to_owned())).expect("written");
    host.run("for name in fullchain privkey; do cp /var/lib/plainsong/certificates/2.pem /etc/nginx/$name.pem; done; systemctl start nginx");
    assert_is_closed(host, 8001);
    site.note("the proxy", &(printed + &site.operator().run("plainsong check-config --online")));
    site.eventually("plainsong status --check --files", "");
}
