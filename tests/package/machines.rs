//! Hosts with real systemd, ssh and nftables: containers on overlays of one Debian root, connected only to the test's own network.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use drill::wait_until;

use crate::authority::{Authority, DIRECTORY, Dns};
use crate::hosts::HUB;
use crate::{PATIENCE, program, run};

/// The private addresses of the NAT, and of the one machine behind it.
const NAT: Ipv4Addr = Ipv4Addr::new(10, 9, 0, 1);
const BEHIND_NAT: Ipv4Addr = Ipv4Addr::new(10, 9, 0, 2);
const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/package");

/// Unpacks the root of all machines into `folder`, with the package, a key for ssh, and the user admin, who may use sudo. The
/// first time, this needs the network.
pub fn prepare(folder: &Path) {
    let archive = program::folder().join("../systemd-root.tar");
    run(Command::new(format!("{SCRIPTS}/prepare.sh")).arg(&archive).arg("systemd"));
    let base = folder.join("base");
    fs::create_dir(&base).expect("created");
    run(Command::new("tar").arg("-xf").arg(archive).arg("-C").arg(&base));
    fs::copy(program::package(), base.join("root/plainsong_1_amd64.deb")).expect("copied");
    // `accept-new` stands for the operator's answer to the question about a new host key.
    let script = format!(
        "mkdir -p /root/.ssh /etc/ssl/certs; cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys
         printf 'StrictHostKeyChecking accept-new\\nKexAlgorithms curve25519-sha256\\n' > config
         useradd --create-home admin; cp -r /root/.ssh /home/admin; chown -R admin: /home/admin
         echo 'admin ALL=NOPASSWD: ALL' > /etc/sudoers.d/admin
         rm /etc/systemd/system/multi-user.target.wants/nginx.service
         echo nameserver {HUB} > /etc/resolv.conf; rm /etc/systemd/system/timers.target.wants/*"
    );
    run(Command::new("chroot").arg(base).args(["sh", "-ec", &script]));
}

/// The network between the machines, with its DNS server and its certificate authority.
pub struct Internet {
    folder: PathBuf,
    pub dns: Dns,
    pub authority: Authority,
}

fn ip(words: &str) {
    run(Command::new("ip").args(words.split(' ')));
}

impl Internet {
    /// Call this only in a network namespace of the test, and after [`prepare`].
    pub fn start(folder: &Path) -> Self {
        // Without an address of its own, a bridge takes that of a port, which changes when a machine is lost.
        ip("link add hub address 02:00:00:00:00:fe type bridge");
        ip("link set hub up");
        ip(&format!("addr add {HUB}/24 dev hub"));
        ip(&format!("route add default dev hub src {HUB}"));
        let dns = Dns::start(folder);
        let authority = Authority::start(folder, 90 * 24 * 60 * 60);
        fs::copy(&authority.trusted, folder.join("base/etc/ssl/certs/ca-certificates.crt")).expect("copied");
        Self { folder: folder.to_owned(), dns, authority }
    }

    /// Boots an empty machine with a new host key.
    pub fn boot(&self, address: Ipv4Addr) -> Machine {
        let machine = self.power_on(address, address);
        ip(&format!("link set to{} master hub up", machine.init));
        machine.run(&format!("ip addr add {address}/32 dev eth0; ip link set eth0 up; ip route add default dev eth0"));
        machine
    }

    /// Boots a machine that has only a private address. The hub forwards `address` to it, but not for the machine itself.
    pub fn boot_behind_nat(&self, address: Ipv4Addr) -> Machine {
        let machine = self.power_on(address, BEHIND_NAT);
        ip(&format!("addr add {NAT}/24 dev to{}", machine.init));
        ip(&format!("link set to{} up", machine.init));
        ip(&format!("addr replace {address}/32 dev hub"));
        fs::write("/proc/sys/net/ipv4/ip_forward", "1").expect("the network is ours");
        let rules = format!(
            "table ip nat; delete table ip nat; table ip nat {{
               chain hairpin {{ type filter hook prerouting priority -300; ip saddr {BEHIND_NAT} ip daddr {address} drop; }}
               chain inbound {{ type nat hook prerouting priority -100; ip daddr {address} dnat to {BEHIND_NAT}; }}
               chain own {{ type nat hook output priority -100; ip daddr {address} dnat to {BEHIND_NAT}; }}
               chain outbound {{ type nat hook postrouting priority 100; ip saddr {BEHIND_NAT} snat to {address};
                                ip saddr {address} snat to {HUB}; }}
             }}"
        );
        run(Command::new("chroot").arg(self.folder.join("base")).args(["/usr/sbin/nft", &rules]));
        machine
            .run(&format!("ip addr add {BEHIND_NAT}/24 dev eth0; ip link set eth0 up; ip route add default via {NAT}"));
        machine
    }

    fn power_on(&self, address: Ipv4Addr, own_address: Ipv4Addr) -> Machine {
        let own = tempfile::tempdir_in(&self.folder).expect("a folder").keep();
        let console = own.with_extension("log");
        let mut boot = Command::new("unshare");
        boot.args(["--net", "--mount", &format!("{SCRIPTS}/boot.sh")]).arg(self.folder.join("base")).arg(own);
        boot.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&console).expect("created"));
        let mut holder = boot.spawn().expect("unshare runs");
        let mut line = String::new();
        BufReader::new(holder.stdout.take().expect("piped")).read_line(&mut line).expect("the pipe can be read");
        let init =
            line.trim().parse().unwrap_or_else(|_| panic!("it does not boot: {:?}", fs::read_to_string(console)));
        let machine = Machine { address, own_address, init, holder, user: "root", folder: "." };
        // A replacement keeps the MAC address, because the other machines cache it for longer than ssh waits.
        let mac = address.octets().map(|octet| format!("{octet:02x}")).join(":");
        ip(&format!("link add to{init} type veth peer name eth0 address 02:00:{mac} netns {init}"));
        wait_until("ssh runs", PATIENCE, || (machine.tries("systemctl is-active ssh").0 == Some(0)).then_some(()))
            .expect("it boots");
        machine.run(
            "rm /etc/ssh/ssh_host_*; ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key; systemctl restart ssh
             echo 127.0.1.1 $(cat /proc/sys/kernel/hostname) >> /etc/hosts",
        );
        machine
    }
}

/// A running host. Dropping it pulls its plug, and loses its disk.
pub struct Machine {
    pub address: Ipv4Addr,
    /// It differs from `address` behind a NAT.
    pub own_address: Ipv4Addr,
    /// Who runs scripts, and in which folder.
    user: &'static str,
    folder: &'static str,
    /// The process id of its systemd.
    init: u32,
    holder: Child,
}

impl Machine {
    /// Makes `user` run all further scripts, in this folder of their home.
    pub fn work_as(&mut self, user: &'static str, folder: &'static str) {
        self.user = user;
        self.run(&format!("mkdir -p {folder}"));
        self.folder = folder;
    }

    /// Runs a script, at first as root in root's home. Returns its exit code, and both of its outputs.
    pub fn tries(&self, script: &str) -> (Option<i32>, String) {
        let mut command = Command::new("nsenter");
        command.args(["--all", "--target", &self.init.to_string(), "timeout", "600"]);
        command.args(["setpriv", "--reuid", self.user, "--regid", self.user, "--init-groups", "sh", "-ec"]);
        let home = if self.user == "root" { "/root".to_owned() } else { format!("/home/{}", self.user) };
        command.arg(format!("exec 2>&1; cd; cd {}\n{script}", self.folder)).env_clear().stdin(Stdio::null());
        command.envs([("PATH", "/usr/sbin:/usr/bin"), ("HOME", &home), ("PLAINSONG_ACME_DIRECTORY", DIRECTORY)]);
        let output = command.output().expect("nsenter runs");
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        self.check(script, 0, "")
    }

    /// Runs a script that must end with `code`, and print `text`.
    #[track_caller]
    pub fn check(&self, script: &str, code: i32, text: &str) -> String {
        let (found, printed) = self.tries(script);
        assert!(
            found == Some(code) && printed.contains(text),
            "on {}: {script}\nexit code {found:?}:\n{printed}",
            self.address
        );
        printed
    }

    /// Returns where a file of this machine can be reached from outside.
    pub fn at(&self, path: &str) -> PathBuf {
        format!("/proc/{}/root/{path}", self.init).into()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("== {}\n{}", self.address, self.tries("journalctl -u 'plainsong*' -n 30 -o cat").1);
        }
        let _ = Command::new("ip").args(["link", "del", &format!("to{}", self.init)]).status();
        drop(self.holder.stdin.take());
        let _ = self.holder.wait();
    }
}
