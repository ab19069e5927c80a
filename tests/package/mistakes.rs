//! Everyday mistakes of an operator, on the three hosts of `second_day.rs`. None may do harm, and each must say what to do.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::thread;

use crate::hosts::HUB;
use crate::manual::{scripts, settings};
use crate::site::{Site, with_sudo};

const APPLY: &str = "plainsong apply --pause 1";
const WATCHDOG_PORT: u16 = 2587;
/// Gives every replica an `irc_port`.
const ADD_IRC: &str = "sed -i 's/tls_port: 6001/&, irc_port: 6697/' config.yaml";

pub fn make_all(site: &Site<'_>) {
    apply_from_an_older_copy(site);
    apply_to_hosts_without_a_record(site);
    skip_a_host(site);
    apply_twice_at_once(site);
    take_a_port(site);
    break_the_backups(site);
}

/// Returns a fingerprint of the files on each host.
fn files(site: &Site<'_>) -> Vec<String> {
    site.hosts
        .iter()
        .map(|host| host.run("cd /etc/plainsong; sha256sum config.yaml firewall.nft phones backup.env"))
        .collect()
}

fn apply_from_an_older_copy(site: &Site<'_>) {
    let laptop = site.operator();
    let copy = with_sudo(scripts("## Several copies of the config")[0].1);
    laptop.check(&format!("mkdir ../older; cd ../older\n{copy}"), 0, "the hosts have no change that this copy lacks");

    let watchdog = TcpListener::bind((HUB, WATCHDOG_PORT)).expect("all ports are free");
    thread::spawn(move || {
        for mut stream in watchdog.incoming().flatten() {
            let _ = stream.read(&mut [0; 4096]);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nOK");
        }
    });
    let setting = settings("**The watchdog** is");
    laptop.run(&format!(
        "echo http://{HUB}:{WATCHDOG_PORT}/hush > watchdog-url; sed -i '/^oncall:/a\\{setting}' config.yaml"
    ));
    laptop.run("echo 'bob hush' >> phones");
    let before = files(site);
    let dry_run = laptop.check("plainsong apply --dry-run", 0, "these replicas need a restart: 1, 2, 3");
    assert!(
        dry_run.contains("phones: other content") && !dry_run.contains("hush") && files(site) == before,
        "{dry_run}"
    );
    assert!(!laptop.run(APPLY).contains("hush"));

    let misspelt = laptop.check(&format!("sed -i 's/#ops/#opps/' config.yaml; {APPLY}"), 1, "#opps cannot page");
    assert!(!misspelt.contains("done: these"), "{misspelt}");
    laptop.check(&format!("sed -i 's/#opps/#ops/' config.yaml; {APPLY}"), 0, "done: these");

    let applied = files(site);
    laptop.run("cd ../older; sed -i 's/connections_per_address: 2000/connections_per_address: 3000/' config.yaml");
    for command in ["apply", "apply --dry-run", "setup -i 2", "host add 203.0.113.3", "host replace 203.0.113.3"] {
        let refusal = laptop.check(
            &format!("cd ../older; plainsong {command}"),
            78,
            "oncall.watchdog_url_file: (hidden) -> (not set)",
        );
        assert!(["apply --fetch", "--force", "phones"].iter().all(|word| refusal.contains(word)), "{refusal}");
        assert!(!refusal.contains("hush") && !refusal.contains("connections_per_address"), "{refusal}");
    }
    laptop.check("cd ../older; plainsong apply --force --dry-run", 0, "oncall.watchdog_url_file");
    assert_eq!(files(site), applied);
    let fetched = laptop
        .run("cd ../older; plainsong apply --fetch; cmp watchdog-url ../chat/watchdog-url; cmp phones ../chat/phones");
    let merged = laptop.check(
        "cd ../older; plainsong apply --dry-run",
        0,
        ":\n  limits.connections_per_address: 2000 -> 3000\nthese",
    );

    site.hosts[1].run("echo 'cyd hush' >> /etc/plainsong/phones");
    laptop.check(APPLY, 78, "their files were edited there");
    laptop.check(&format!("{APPLY} --force"), 0, "changes on host2.chat.example:\n  phones: other content");
    assert_eq!(files(site), applied);
    site.note("an older copy", &(dry_run + &fetched + &merged));
}

/// The hosts are as release 0.6.0 leaves them, and the third also claims to have that release.
fn apply_to_hosts_without_a_record(site: &Site<'_>) {
    for host in &site.hosts {
        host.run("rm /etc/plainsong/config.yaml.applied /etc/plainsong/.last-good.json");
    }
    let laptop = site.operator();
    laptop.run("echo 'case $* in *host3*--version) echo plainsong 0.6.0 ;; *) exec ssh \"$@\"; esac' > ../earlier");
    let script = |line: &str| {
        let fresh = "rm -rf ../script; cp -r . ../script; cd ../script; rm config.yaml.applied";
        laptop.check(
            &format!("{fresh}; echo {line} >> phones; {APPLY} --via 'sh ../earlier admin@{{host}} sudo'"),
            0,
            "host3.chat.example:\n  phones",
        )
    };
    let printed = script("dan") + &script("eve");
    laptop.check(APPLY, 78, "last applied from");
    laptop.run(&format!("plainsong apply --fetch; grep eve phones; {APPLY}"));
    site.note("hosts without a record", &printed);
}

fn skip_a_host(site: &Site<'_>) {
    let laptop = site.operator();
    laptop.check("echo 'fay hush' >> phones; plainsong apply --skip 3", 0, "replica 3 keeps its old files");
    let status = laptop.check("plainsong status --check", 0, "replica 3 has other files than this copy (phones)");
    laptop.check("plainsong check-config --online", 0, "warning: files: replica 3");
    // A monitor has no secret.
    let monitor = "mkdir -p ../monitor; cp config.yaml ../monitor; cd ../monitor; plainsong status --check --files";
    assert!(!laptop.check(monitor, 1, "differ between replica 1, 2 and replica 3").contains("phones"));
    site.hosts[2].check("plainsong apply --dry-run", 78, "has never seen");
    laptop.run(&format!("{APPLY}; plainsong status --check --files"));
    site.note("a skipped host", &status);
}

fn take_a_port(site: &Site<'_>) {
    let laptop = site.operator();
    let before = files(site);
    // The leader is restarted last, so the hosts before it must go back too.
    site.eventually("plainsong leader --to 1", "");
    site.hosts[2].run("systemd-run --unit=squatter --socket-property=ListenStream=0.0.0.0:6697 /bin/true");
    laptop.run(&format!("cp config.yaml ../good.yaml; {ADD_IRC}"));
    laptop.check("plainsong apply --skip 2", 1, "`irc_port` 6697 is in use");
    let printed = laptop.check(APPLY, 1, "6697 is in use: find the process");
    assert!(printed.contains("replica 3 runs again") && files(site) == before, "{printed}");
    laptop.run("cp ../good.yaml config.yaml");
    site.eventually("plainsong status --check --files", "");

    // A hangup has left the replica down with the new files.
    laptop.run(&format!("{ADD_IRC}; plainsong setup -i 3 --no-start"));
    site.hosts[2].run("! systemctl restart plainsong@3");
    laptop.check(APPLY, 1, "replica 3 runs again");
    assert_eq!(files(site), before);
    laptop.run(&format!("cp ../good.yaml config.yaml; {APPLY}"));

    // On a host, the operator's edit is itself the installed config.
    let on_host = site.hosts[1].check(&format!("cd /etc/plainsong; {ADD_IRC}; {APPLY}"), 1, "config.yaml.rejected");
    assert_eq!(files(site), before, "{on_host}");
    site.hosts[1].run("grep -q irc_port /etc/plainsong/config.yaml.rejected; systemctl restart plainsong@2");
    site.eventually("plainsong status --check --files", "");
    site.note("a port that is taken", &(printed + &on_host));
}

fn break_the_backups(site: &Site<'_>) {
    let laptop = site.operator();
    site.hosts[1].run("mkdir -p /srv/backups");
    let move_them = format!("echo FOLDER=/srv/backups >> backup.env; {APPLY}");
    laptop.check(&move_them, 1, "host2.chat.example: backups cannot be written to /srv/backups");
    // This one can be written, but has no room.
    site.hosts[1].run("mount -t tmpfs -o size=4k,uid=plainsong small /srv/backups");
    for _ in 0..2 {
        laptop.check(APPLY, 1, "no backup was taken");
    }
    laptop.run(&format!("sed -i /FOLDER/d backup.env; {APPLY}; plainsong status --check --backups"));

    site.hosts[2].run("touch -d '3 days ago' /var/lib/plainsong/3/backed-up");
    site.eventually("plainsong status --check", "warning: the daily backup of replica 3 is overdue");
    let printed = laptop.check("plainsong status --check --backups", 1, "3 days ago on replica 3");
    laptop.check(APPLY, 0, "waiting for a backup on host3.chat.example");
    site.eventually("plainsong status --check --backups", "");
    site.note("broken backups", &printed);
}

/// A second apply runs between the inspection and the first copy of another.
fn apply_twice_at_once(site: &Site<'_>) {
    let laptop = site.operator();
    laptop
        .run("cp -r . ../rival; echo 'dan first' >> ../rival/phones; cp phones ../phones; echo 'eve second' >> phones");
    laptop.run("echo 'case $* in *host1*copy*) (cd ../rival; plainsong apply --via \"ssh admin@{host} sudo\" </dev/null >&2); esac; exec ssh \"$@\"' > ../racing");
    laptop.check("plainsong apply --via 'sh ../racing admin@{host} sudo'", 1, "another apply has changed this host");
    for host in &site.hosts {
        host.check("tail -n 1 /etc/plainsong/phones", 0, "dan first");
    }
    laptop.run("cp ../phones phones; plainsong apply --force");
}
