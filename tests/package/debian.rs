//! Tests the Debian package from installation to purge, in a clean root with a mock `systemctl`.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::program::{folder, package};
use crate::run;

const CONFIG: &str = "etc/plainsong/config.yaml";
const SECRET: &str = "etc/plainsong/secret";
const DATA: &str = "var/lib/plainsong";
const LINK: &str = "etc/systemd/system/multi-user.target.wants/plainsong@1.service";

/// Returns the archive of a clean root. Unless `.ci/packages` has created it, this takes a minute and needs the network.
pub fn archive() -> &'static Path {
    static ARCHIVE: OnceLock<PathBuf> = OnceLock::new();
    ARCHIVE.get_or_init(|| {
        let archive = folder().join("../clean-root.tar");
        run(Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/package/prepare.sh")).arg(&archive));
        archive
    })
}

/// A root directory with the essential packages of Debian.
pub struct Root(pub PathBuf);

impl Root {
    /// Unpacks one into this folder.
    pub fn new(at: &Path) -> Self {
        run(Command::new("tar").args(["-x", "-C"]).arg(at).arg("-f").arg(archive()));
        let root = Self(at.to_owned());
        fs::create_dir_all(root.at("run/systemd/system")).expect("as if systemd ran");
        // Otherwise dpkg waits for the disk after each file.
        fs::write(root.at("etc/dpkg/dpkg.cfg.d/fast"), "force-unsafe-io\n").expect("written");
        let systemctl = root.at("usr/bin/systemctl");
        fs::write(&systemctl, "#!/bin/sh\necho \"$@\" >>/systemctl.log\n").expect("written");
        fs::set_permissions(systemctl, fs::Permissions::from_mode(0o755)).expect("set");
        root
    }

    pub fn at(&self, path: &str) -> PathBuf {
        self.0.join(path)
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.at(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    /// Runs a command there.
    #[track_caller]
    fn run(&self, command: &str) -> String {
        run(Command::new("chroot").arg(&self.0).args(command.split(' ')))
    }

    /// What `systemctl` was asked for since the last call.
    fn asked(&self) -> String {
        let asked = self.read("systemctl.log");
        fs::remove_file(self.at("systemctl.log")).expect("it was there");
        asked
    }

    /// Mode, user and group.
    fn owner(&self, path: &str) -> String {
        self.run(&format!("stat -c %a:%U:%G /{path}")).trim().to_owned()
    }
}

/// The same package with another version.
fn next_version(root: &Root) {
    let there = root.at("tmp/next");
    run(Command::new("dpkg-deb").arg("--raw-extract").arg(package()).arg(&there));
    let control = there.join("DEBIAN/control");
    let text = fs::read_to_string(&control).expect("it has one");
    let (before, after) = text.split_once("\nVersion: ").expect("it has a version");
    fs::write(control, format!("{before}\nVersion: 9.{after}")).expect("written");
    run(Command::new("dpkg-deb").args(["-Znone", "--root-owner-group", "--build"]).arg(there).arg(root.at("next.deb")));
}

#[test]
#[ignore = "needs root and mmdebstrap"]
fn an_installation_keeps_its_files_until_it_is_purged() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let root = Root::new(folder.path());
    fs::copy(package(), root.at("first.deb")).expect("copied");
    next_version(&root);

    let said = root.run("dpkg --install /first.deb");
    assert!(said.contains("systemctl enable --now plainsong@1"), "{said}");
    assert_eq!(root.asked(), "daemon-reload\n");
    for (path, owner) in [
        ("etc/plainsong", "750:root:plainsong"),
        (CONFIG, "640:root:plainsong"),
        (SECRET, "640:root:plainsong"),
        (DATA, "700:plainsong:plainsong"),
    ] {
        assert_eq!(root.owner(path), owner, "{path}");
    }
    let secret = root.read(SECRET);
    assert!(secret.len() == 64 && secret.bytes().all(|byte| byte.is_ascii_hexdigit()), "{secret}");
    for path in ["man/man1/plainsong-room-list.1.gz", "doc/plainsong/examples/monitoring/alerts.yml"] {
        assert!(root.at("usr/share").join(path).exists(), "{path}");
    }
    let as_user = "setpriv --reuid plainsong --regid plainsong --clear-groups";
    let said = root.run(&format!("{as_user} plainsong --config /{CONFIG} check-config"));
    assert!(said.contains("/etc/plainsong/config.yaml: good"), "{said}");

    // The operator starts to use it.
    let config = root.read(CONFIG) + "request_timeout_ms: 4000\n";
    fs::write(root.at(CONFIG), &config).expect("written");
    fs::create_dir(root.at(DATA).join("1")).expect("made");
    let lock = File::create(root.at(DATA).join("1/lock")).expect("made");
    fs::create_dir_all(root.at(LINK).parent().expect("a folder")).expect("made");
    symlink("/lib/systemd/system/plainsong@.service", root.at(LINK)).expect("made");
    let keeps = |after: &str| {
        assert_eq!((root.read(CONFIG), root.read(SECRET)), (config.clone(), secret.clone()), "{after}");
        assert!(root.at(DATA).join("1/lock").exists(), "{after}");
    };

    let said = root.run("dpkg --install /next.deb");
    assert!(said.contains("plainsong upgrade"), "{said}");
    assert_eq!(root.asked(), "daemon-reload\n", "an upgrade restarts no replica");
    keeps("upgrade");

    root.run("dpkg --remove plainsong");
    assert_eq!(root.asked(), "stop plainsong@*.service plainsong-backup@*.timer\ndaemon-reload\n");
    keeps("remove");

    // A replica that was not started by the package still runs.
    lock.lock().expect("nobody has it");
    let said = root.run("dpkg --purge plainsong");
    assert!(said.contains("a replica still runs in /var/lib/plainsong/1"), "{said}");
    keeps("purge with a running replica");
    drop(lock);

    root.run("dpkg --install /next.deb");
    keeps("another installation");
    root.run("dpkg --purge plainsong");
    for path in ["etc/plainsong", DATA, LINK, "usr/bin/plainsong"] {
        assert!(root.at(path).symlink_metadata().is_err(), "{path} is left");
    }
}
