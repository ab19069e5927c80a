//! Follows docs/hosting/outage.md: a provider takes the majority away, and later brings it back.

use std::fs;

use drill::wait_until;

use crate::PATIENCE;
use crate::debian::archive;
use crate::hosts::{Host, Hosts, three};
use crate::manual::{follow, scripts};
use crate::network::enclosed;
use crate::program::package;
use crate::year::{certificate, set_names};

/// Runs a command of the operator, who works on the first host.
#[track_caller]
fn succeeds(hosts: &Hosts, script: &str) -> String {
    let printed = hosts.get(1).run(&format!("cd /etc/plainsong\n{script}"));
    eprintln!("$ {script}\n{printed}");
    printed
}

#[track_caller]
fn refuses(hosts: &Hosts, script: &str, why: &str) -> String {
    let printed = succeeds(hosts, &format!("! {script} 2>&1"));
    assert!(printed.contains(why), "{printed}");
    printed
}

fn send(host: &Host, text: &str) {
    let script = format!("plainsong send --as ann --password-file password --wait 30 '#ops' {text}");
    host.run(&format!("PLAINSONG_SERVERS=127.0.0.1:5001 {script}"));
}

/// Makes the first host unable to log in to these.
fn cut_off(hosts: &Hosts, ids: &str) {
    let script = format!("case $1 in host[{ids}].*) exit 255; esac; exec ssh \"$@\"");
    hosts.get(1).gets("via", script.as_bytes());
}

fn install(hosts: &Hosts, deb: &[u8]) {
    let (cert, key) = certificate(0);
    for host in hosts.all() {
        host.gets("plainsong_1_amd64.deb", deb);
        host.gets("fullchain.pem", cert.as_bytes());
        host.gets("privkey.pem", key.as_bytes());
        host.gets("password", b"correct-horse-battery\n");
    }
    set_names(hosts, 0);
    follow(hosts, "**1. Install**");
    follow(hosts, "## A private network");
    cut_off(hosts, "0");
    succeeds(hosts, "echo 'push: { hosts: [] }' >> config.yaml; plainsong apply --via 'sh /root/via {host}'");
    succeeds(hosts, "plainsong account create ann --join '#ops' < /root/password");
}

#[test]
#[ignore = "needs root and mmdebstrap"]
fn the_best_survivor_is_recovered_and_the_hosts_that_return_are_refilled() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // Inside, there is no network to get it from.
    archive();
    let deb = fs::read(package()).expect("the package");
    enclosed(|| {
        let hosts = three(folder.path());
        let [first, second, third] = [1, 2, 3].map(|id| hosts.get(id));
        install(&hosts, &deb);
        let recover = scripts("## When to recover")[0].1;
        refuses(&hosts, &format!("{recover} --yes"), "a majority serves");

        succeeds(&hosts, "plainsong leader --to 2");
        first.run("systemctl stop plainsong@1");
        send(second, "only-there");
        third.kill();
        second.kill();
        refuses(&hosts, &format!("{recover} --yes"), "can serve without a recovery");
        first.run("systemctl start plainsong@1");
        cut_off(&hosts, "23");
        assert!(succeeds(&hosts, &format!("{recover} --dry-run")).contains("replica 1 will continue"));
        refuses(&hosts, recover, "to confirm, use --yes");
        succeeds(&hosts, &format!("{recover} --yes"));
        send(first, "after-the-recovery");

        // The provider is back. The third replica starts by itself, and the second does not.
        cut_off(&hosts, "0");
        third.tries("systemctl start plainsong@3");
        let has_stopped = || third.whole_log().contains("a recovery has replaced its cluster").then_some(());
        wait_until("the old replica stops", PATIENCE, has_stopped).expect("it is told");
        let apply = scripts("## When the hosts return")[0].1;
        assert!(succeeds(&hosts, &format!("{apply} --dry-run")).contains("new or edited messages: 1 (ann)"));
        assert!(refuses(&hosts, apply, "to confirm, use --yes").contains("new or edited messages: 1 (ann)"));

        // The operator prefers the old data. The second replica has led, so it is taken, but it has not heard of the recovery.
        third.run("cd /var/lib/plainsong/3; mkdir -p kept; echo alert > kept/for-the-test; chown -R plainsong kept");
        first.run("systemctl stop plainsong@1");
        let printed = succeeds(&hosts, &format!("{recover} --skip 1 --yes"));
        assert!(printed.contains("this reverses") && printed.contains("replica 2 is recovered"), "{printed}");
        assert!(printed.contains("moved the alerts that replica 3 has kept to replica 2"), "{printed}");
        third.run("cd /var/lib/plainsong/3; test ! -e kept/for-the-test; test -f set-aside-*-succeeded/log.db");

        let printed = succeeds(&hosts, &format!("{apply} --yes"));
        assert!(
            printed.contains("new or edited messages: 1 (ann)") && printed.contains("these replicas vote"),
            "{printed}"
        );
        let room = first.run("plainsong export -i 1 --room '#ops'");
        assert!(room.contains("only-there") && !room.contains("after-the-recovery"), "{room}");
        let aside = first.run("plainsong export /var/lib/plainsong/1/set-aside-*-succeeded --room '#ops'");
        assert!(aside.contains("after-the-recovery"), "{aside}");
        for host in hosts.all() {
            assert_eq!(host.run("find /var/lib/plainsong ! -user plainsong"), "");
        }
        assert!(!succeeds(&hosts, apply).contains("recovery"));
    });
}
