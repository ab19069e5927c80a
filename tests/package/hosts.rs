//! Three hosts of an operator on this machine. Each has a network of its own, a clean root with a shell, and a small disk for Plainsong.
//! This process plays what a root without a system lacks: `systemctl`, `apt` and `ssh`.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::Ipv4Addr;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use drill::wait_until;
use rustix::process::{Pid, Signal, kill_process};

use crate::PATIENCE;
use crate::debian::Root;

/// The disk of each host.
const DISK: &str = "size=160m";
const PROGRAMS: [&str; 3] = ["apt", "ssh", "systemctl"];
const FIREWALL_UNIT: &str = "usr/lib/systemd/system/plainsong-firewall.service";
/// What `plainsong-backup@.service` does.
const BACKUP_SERVICE: &str =
    ". /etc/plainsong/backup.env; install -d -m 700 -o plainsong -g plainsong /var/backups/plainsong
    setpriv --reuid plainsong --regid plainsong --init-groups \
    plainsong --config /etc/plainsong/config.yaml backup -i $ID --to /var/backups/plainsong --keep $KEEP";
/// How often to look whether a replica that is not ready has ended.
const LOOK: Duration = Duration::from_millis(200);
/// The address of the test itself, which is the switch between the hosts and may run their DNS server.
pub const HUB: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 254);
/// What ends the thread that answers a host.
const END: &str = "end";

pub struct Host {
    pub id: u8,
    root: Root,
    /// The process that keeps the host's namespaces alive.
    holder: Child,
    replica: Mutex<Option<Child>>,
}

/// A group of hosts, which are shut down when this value is dropped.
pub struct Hosts(Vec<Arc<Host>>);

/// Only in a network of its own, which becomes the switch between them.
pub fn three(folder: &Path) -> Hosts {
    ip("link add hub type bridge");
    ip("link set hub up");
    for network in [0, 1] {
        ip(&format!("addr add 10.0.{network}.254/24 dev hub"));
    }
    let hosts = Hosts((1..=3).map(|id| Arc::new(Host::new(id, &folder.join(id.to_string())))).collect());
    for host in &hosts.0 {
        let all = hosts.0.clone();
        let host = Arc::clone(host);
        thread::spawn(move || host.listen(&all));
    }
    hosts
}

#[track_caller]
fn ip(words: &str) {
    crate::run(Command::new("ip").args(words.split(' ')));
}

pub fn address(network: u8, id: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, network, id)
}

impl Hosts {
    pub fn all(&self) -> impl Iterator<Item = &Host> {
        self.0.iter().map(AsRef::as_ref)
    }

    pub fn get(&self, id: u8) -> &Host {
        &self.0[usize::from(id) - 1]
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        for host in self.all() {
            host.kill();
            // Its thread reads this, or has ended.
            let _ = fs::write(host.root.at("run/ask"), format!("{END}\n"));
        }
    }
}

impl Host {
    fn new(id: u8, root: &Path) -> Self {
        fs::create_dir_all(root).expect("the folder is ours");
        let root = Root::new(root);
        crate::run(Command::new("mkfifo").arg(root.at("run/ask")));
        for program in PROGRAMS {
            let at = root.at("usr/local/bin").join(program);
            fs::write(&at, include_str!("play.sh")).expect("written");
            fs::set_permissions(at, fs::Permissions::from_mode(0o755)).expect("set");
        }
        let _ = fs::remove_file(root.at("usr/bin/systemctl"));
        fs::write(root.at("etc/resolv.conf"), format!("nameserver {HUB}\n")).expect("written");
        // Mounts end with the holder.
        let disk = root.at("var/lib/plainsong");
        fs::create_dir_all(&disk).expect("made");
        let begin =
            "mount -t tmpfs -o $1 plainsong $0 && mount -t proc proc $2 && ip link set lo up && echo up && exec cat";
        let mut holder = Command::new("unshare")
            .args(["--net", "--mount", "sh", "-c", begin])
            .arg(&disk)
            .arg(DISK)
            .arg(root.at("proc"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("unshare runs");
        let mut line = String::new();
        BufReader::new(holder.stdout.take().expect("piped")).read_line(&mut line).expect("it says something");
        assert_eq!(line, "up\n", "a host needs namespaces");
        ip(&format!("link add to{id} type veth peer name eth0 netns {}", holder.id()));
        ip(&format!("link set to{id} master hub up"));
        let host = Self { id, root, holder, replica: Mutex::new(None) };
        host.run(&format!("ip addr add {}/24 dev eth0; ip link set eth0 up", address(0, id)));
        host
    }

    /// A command in its namespaces and its root.
    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--mount", "--target"]).arg(self.holder.id().to_string());
        command.arg("chroot").arg(self.root.path()).args(words);
        command.env_clear().env("PATH", "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin").env("ID", self.id.to_string());
        command.env("HOME", "/root").env("PLAINSONG_ACME_DIRECTORY", crate::authority::DIRECTORY);
        command
    }

    /// Runs a script as root, in root's home.
    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        let output = self.tries(script);
        let said = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success(), "on host {}: {}\n{script}\n{said}\n{}", self.id, output.status, self.log());
        said
    }

    /// The same, and it may fail.
    pub fn tries(&self, script: &str) -> Output {
        let script = format!("cd /root\n{script}");
        self.command(&["sh", "-ec", &script]).stdin(Stdio::null()).output().expect("nsenter runs")
    }

    /// Puts a file into root's home.
    pub fn gets(&self, name: &str, content: &[u8]) {
        fs::write(self.root.at("root").join(name), content).expect("written");
    }

    /// Returns where a file of this host is on this machine. It does not work for the host's own disk, /var/lib/plainsong.
    pub fn at(&self, path: &str) -> PathBuf {
        self.root.at(path)
    }

    /// What its replica has logged.
    pub fn whole_log(&self) -> String {
        fs::read_to_string(self.root.at("run/replica.log")).unwrap_or_default()
    }

    /// The end of that.
    pub fn log(&self) -> String {
        let log = self.whole_log();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(30)..].join("\n")
    }

    // --- what is played ----------------------------------------------------------------------------------------

    /// Each question has a thread, because an installation asks for more.
    fn listen(self: &Arc<Self>, all: &[Arc<Host>]) {
        // Also for writing, so that it stays open between two questions.
        let questions = fs::File::options().read(true).write(true).open(self.root.at("run/ask")).expect("it was made");
        for asked in BufReader::new(questions).lines().map_while(Result::ok).take_while(|asked| asked != END) {
            let host = Arc::clone(self);
            let all = all.to_vec();
            thread::spawn(move || host.answer(&asked, &all));
        }
    }

    fn answer(&self, asked: &str, all: &[Arc<Host>]) {
        let lines: Vec<&str> = asked.split('|').collect();
        let [answer, program, folder, words @ ..] = &lines[..] else { panic!("{asked}") };
        let words = if *program == "ssh" {
            &words[words.iter().take_while(|word| word.starts_with("-o")).count()..]
        } else {
            words
        };
        let is_done = match *program {
            "apt" => self.installs(folder, words.last().expect("a package")),
            "ssh" => find(all, words[0]).is_some_and(|host| {
                let input = fs::read(self.root.at(&format!("{}.in", &answer[1..]))).unwrap_or_default();
                let file = format!("run/input.{}.{}", self.id, answer.rsplit('.').next().expect("a process id"));
                fs::write(host.root.at(&file), input).expect("written");
                let output = host.tries(&format!("exec < /{file}; rm /{file}; {}", words[1..].join(" ")));
                for (suffix, printed) in [("out", output.stdout), ("err", output.stderr)] {
                    fs::write(self.root.at(&format!("{}.{suffix}", &answer[1..])), printed).expect("written");
                }
                output.status.success()
            }),
            _ => self.manages(words),
        };
        fs::write(self.root.at(answer.trim_start_matches('/')), if is_done { "0\n" } else { "1\n" })
            .expect("it is read");
    }

    fn installs(&self, folder: &str, package: &str) -> bool {
        self.tries(&format!("cd {folder} && dpkg --install {package}")).status.success()
    }

    /// As `systemctl` does it: a start ends when the replica is ready.
    fn manages(&self, words: &[&str]) -> bool {
        let has_unit = words.last().is_some_and(|unit| *unit == format!("plainsong@{}", self.id));
        let backups = format!("plainsong-backup@{}", self.id);
        match words {
            // Nothing plays the timer.
            ["enable", "--now", unit] if *unit == format!("{backups}.timer") => true,
            ["start", unit] if *unit == backups => self.tries(BACKUP_SERVICE).status.success(),
            ["daemon-reload"] => true,
            ["enable", "plainsong-firewall"] => self.root.at(FIREWALL_UNIT).exists(),
            ["restart", "plainsong-firewall"] => {
                let unit = fs::read_to_string(self.root.at(FIREWALL_UNIT)).expect("it is installed");
                self.tries(&crate::unit::start_command(&unit, self.id)).status.success()
            }
            ["reload", _] if has_unit => {
                let replica = self.replica.lock().expect("nobody panics");
                replica.as_ref().is_some_and(|replica| kill_process(Pid::from_child(replica), Signal::HUP).is_ok())
            }
            ["is-active", "--quiet", _] => has_unit && self.is_running(),
            ["start", _] | ["enable", "--now", _] if has_unit => self.is_running() || self.start(),
            ["stop", ..] => self.stop(),
            ["restart", _] if has_unit => self.stop() && self.start(),
            _ => false,
        }
    }

    fn is_running(&self) -> bool {
        let mut replica = self.replica.lock().expect("nobody panics");
        replica.as_mut().is_some_and(|replica| replica.try_wait().expect("our own child").is_none())
    }

    fn start(&self) -> bool {
        let unit =
            fs::read_to_string(self.root.at("usr/lib/systemd/system/plainsong@.service")).expect("it is installed");
        let start = crate::unit::start_command(&unit, self.id);
        // `StateDirectory=`
        self.run("install -d -m 700 -o plainsong -g plainsong /var/lib/plainsong");
        let socket = self.root.at("run/notify");
        let _ = fs::remove_file(&socket);
        let manager = UnixDatagram::bind(&socket).expect("a socket");
        fs::set_permissions(&socket, fs::Permissions::from_mode(0o777)).expect("set");
        manager.set_read_timeout(Some(LOOK)).expect("not zero");
        let user = "setpriv --reuid plainsong --regid plainsong --init-groups --inh-caps +net_bind_service --ambient-caps +net_bind_service";
        let log = fs::File::options().create(true).append(true).open(self.root.at("run/replica.log")).expect("made");
        let mut words: Vec<&str> = user.split(' ').collect();
        words.extend(["sh", "-c", &start]);
        let replica = self.command(&words).env("NOTIFY_SOCKET", "/run/notify").stderr(log).stdin(Stdio::null()).spawn();
        let mut replica = replica.expect("nsenter runs");
        let mut packet = [0; 1024];
        let is_ready = loop {
            match manager.recv(&mut packet) {
                Ok(length) if packet[..length].starts_with(b"READY=1") => break true,
                Err(_) if replica.try_wait().expect("our own child").is_some() => break false,
                _ => {}
            }
        };
        *self.replica.lock().expect("nobody panics") = Some(replica);
        is_ready
    }

    fn stop(&self) -> bool {
        self.end(Signal::TERM);
        true
    }

    /// Ends its replica at once, if it runs.
    pub fn kill(&self) {
        self.end(Signal::KILL);
    }

    fn end(&self, signal: Signal) {
        // Neither nsenter nor chroot nor setpriv stay: they become the next program.
        if let Some(mut replica) = self.replica.lock().expect("nobody panics").take()
            && replica.try_wait().expect("our own child").is_none()
        {
            kill_process(Pid::from_child(&replica), signal).expect("it is our child");
            let ended = wait_until("a replica ends", PATIENCE, || replica.try_wait().expect("it is our child"));
            ended.expect("it ends in time");
        }
    }

    /// The host burns down: what comes in its place has an empty disk, and nothing is installed.
    pub fn is_lost(&self) {
        self.kill();
        self.run("rm -rf /var/lib/plainsong/* /etc/plainsong /var/backups; dpkg --purge plainsong; nft flush ruleset");
    }
}

fn find<'a>(all: &'a [Arc<Host>], name: &str) -> Option<&'a Host> {
    let id: u8 = name.trim_start_matches("root@").strip_prefix("host")?.strip_suffix(".chat.example")?.parse().ok()?;
    all.iter().find(|host| host.id == id).map(AsRef::as_ref)
}

impl Drop for Host {
    fn drop(&mut self) {
        drop(self.holder.stdin.take());
        let _ = self.holder.wait();
    }
}

/// So that a test can name files in it.
impl Root {
    pub fn path(&self) -> &Path {
        &self.0
    }
}
