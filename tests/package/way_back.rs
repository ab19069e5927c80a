//! Upgrades the real previous release by the manual, from a laptop and on hosts with real systemd, and takes the manual's way back.

use std::fs;
use std::process::Command;

use chat::OLDEST_PEER_RELEASE as PREVIOUS;

use crate::machines::{self, Internet, Machine};
use crate::manual::scripts;
use crate::network::enclosed;
use crate::released_programs::released_program;
use crate::run;
use crate::site::{ADDRESSES, Site};

fn install(site: &Site<'_>, script: &str) {
    site.operator().run(&format!("sudo sh -ec 'cd /root; {script}'"));
    site.run_at("each host", script);
}

fn has_text(machine: &Machine, source: &str, text: &str) -> bool {
    machine.run(&format!("plainsong export {source} --room '#log'")).contains(text)
}

#[test]
#[ignore = "nightly: it builds the previous release, and needs root, mmdebstrap and Pebble"]
fn an_upgrade_takes_a_backup_that_the_previous_release_restores() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    machines::prepare(folder.path());
    // The package is today's, with the program of that release.
    fs::create_dir(folder.path().join("base/root/previous")).expect("created");
    let mut package = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/package.sh"));
    package.args(["--fast", "--output"]).arg(folder.path().join("base/root/previous/plainsong_amd64.deb"));
    run(package.env("PLAINSONG", released_program(PREVIOUS)));
    enclosed(|| {
        let internet = Internet::start(folder.path());
        let mut site = Site::with_laptop(&internet);
        site.rent(&ADDRESSES[..3]);
        install(&site, "dpkg --install previous/*.deb");
        site.install();
        let laptop = site.operator();
        laptop.run("plainsong forget");
        site.request("send|#log|before the upgrade", "ok|");
        laptop.run("printf 'RemoteCommand tmux attach\nRequestTTY force\n' >> ~/.ssh/config");

        install(&site, "dpkg --install plainsong_*.deb");
        for host in &site.hosts {
            host.run("mkdir -p /var/backups/plainsong; mount -t tmpfs -o size=4k small /var/backups/plainsong");
        }
        laptop.run("cp config.yaml ../config.yaml; sed -i 's/connections_per_address: 2000/connections_per_address: 3000/' config.yaml");
        for command in ["plainsong apply", "cp ../config.yaml .; plainsong upgrade"] {
            let refused = laptop.check(command, 1, "to confirm, use --yes");
            assert!(refused.contains("could fill the disk") && !refused.contains("restarting"), "{refused}");
        }
        site.run_at("each host", "umount /var/backups/plainsong");
        let first = laptop.check("plainsong upgrade --pause 1 --only 2", 0, "the only way back");
        site.request("send|#log|between its parts", "ok|");
        let second = laptop.check("plainsong upgrade --pause 1 --only 1,3", 0, "the only way back");
        let place = second.split_once("before the upgrade is ").and_then(|(_, rest)| rest.split(';').next());
        let place = place.unwrap_or_else(|| panic!("{second}"));
        site.note("the upgrade", &(first + &second));
        site.request("send|#log|after the upgrade", "ok|");

        let steps = ["**1. Fetch a backup", "**2. Install the previous", "**3. Restore the backup from"];
        let [fetch, downgrade, restore] = steps.map(|step| scripts(step)[0]);
        site.note("the fetch", &site.run_at(fetch.0, fetch.1));
        assert!(has_text(laptop, "~/after-the-upgrade", "after the upgrade"));
        // The previous release cannot use such a config.
        laptop.run("sed -i '/^RemoteCommand/d; /^RequestTTY/d' ~/.ssh/config");
        install(&site, &downgrade.1.replace("./FILE.deb", "--reinstall ./previous/*.deb"));
        let restore = restore.1.replace("HOST:BACKUP", place);
        site.note("the way back", &laptop.run(&format!("{restore} --yes")));
        site.request("send|#log|back again", "ok|");
        for (host, id) in site.hosts.iter().zip(1..) {
            host.check("plainsong --version", 0, PREVIOUS);
            let has = |text| has_text(host, &format!("-i {id}"), text);
            assert!(
                has("before the upgrade") && has("between its parts") && has("back again") && !has("after the upgrade")
            );
        }
    });
}
