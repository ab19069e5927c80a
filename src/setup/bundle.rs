//! The files that every host of a cluster needs in its config folder, and how they are read, passed to another host, and written.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{self, Path};

use plainsong_server::config::{Config, ReplicaConfig, utf8};

use super::FIREWALL_FILE;
use crate::{Exit, Failure};

/// The name of the config in a bundle.
pub(super) const CONFIG_FILE: &str = "config.yaml";
/// The maximum size of a bundle that is read from standard input.
const BYTES_MAX: u64 = 4 << 20;

/// The texts of a config and of the files next to it, by file name. It contains secrets, so it has no `Debug` output.
#[derive(Default)]
pub(super) struct Bundle(BTreeMap<String, String>);

impl Bundle {
    /// For `plainsong setup`, reads the files to install on the host of `replica`: the config `file`, and the files of
    /// the cluster's secret, keys, certificates and firewall rules that are in the same folder. A certificate for
    /// another host is left out.
    pub fn collect(file: &Path, config: &Config, replica: &ReplicaConfig) -> Result<Self, Failure> {
        let mut bundle = Self::default();
        bundle.insert(CONFIG_FILE, read(file)?);
        let firewall = file.with_file_name(FIREWALL_FILE);
        let mut needed = vec![&config.secret_file];
        needed.extend(Some(&firewall).filter(|rules| rules.exists()));
        needed.extend(config.acme.iter().map(|acme| &acme.account_key));
        needed.extend(config.tls.iter().map(|tls| &tls.ca));
        if let Some(tls) = config.certificate()
            && tls.read().is_ok_and(|pem| config.secure_hosts(replica).iter().all(|host| pem.is_for(host)))
        {
            needed.extend([&tls.cert, &tls.key]);
        }
        let folder_of = |file: &Path| path::absolute(file).ok()?.parent().map(Path::to_owned);
        for path in needed.into_iter().filter(|path| folder_of(path) == folder_of(file)) {
            if let Some(name) = path.file_name() {
                bundle.insert(&name.to_string_lossy(), read(path)?);
            }
        }
        Ok(bundle)
    }

    /// Reads the config and the other files to install on this host, which `plainsong setup --via` on another host has
    /// encoded with [`Bundle::to_json`].
    pub fn from_json(input: impl Read) -> Result<Self, Failure> {
        let invalid =
            || Failure::new(Exit::Data, "standard input is not from `plainsong setup --via`, or it is incomplete");
        // The parser's error is dropped, because it could quote a secret.
        let files: BTreeMap<String, String> = serde_json::from_reader(input.take(BYTES_MAX)).map_err(|_| invalid())?;
        let is_plain = |name: &String| Path::new(name).file_name().is_some_and(|plain| plain == name.as_str());
        if files.keys().all(is_plain) && files.contains_key(CONFIG_FILE) { Ok(Self(files)) } else { Err(invalid()) }
    }

    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(&self.0).expect("a map of strings is valid JSON")
    }

    pub fn insert(&mut self, name: &str, text: String) {
        self.0.insert(name.to_owned(), text);
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Writes the config to `file`, and the other files next to it. Returns the names of the files that have changed.
    ///
    /// The config comes last, so that it never names a file that is missing. An earlier config and earlier firewall rules
    /// are kept with the suffix `.old`.
    pub fn write(&self, file: &Path) -> Result<Vec<String>, Failure> {
        let others = self.0.iter().filter(|(name, _)| *name != CONFIG_FILE);
        let others = others.map(|(name, text)| (file.with_file_name(name), text.as_str()));
        let mut changed = Vec::new();
        for (path, text) in others.chain(self.get(CONFIG_FILE).map(|text| (file.to_owned(), text))) {
            let before = fs::read(&path).ok();
            if before.as_deref() == Some(text.as_bytes()) {
                continue;
            }
            let is_edited_by_hand = path == file || path.ends_with(FIREWALL_FILE);
            if let Some(before) = before.filter(|before| is_edited_by_hand && !is_packaged_default(before)) {
                write_private(&path.with_added_extension("old"), &before)?;
            }
            write_private(&path, text.as_bytes())?;
            changed.extend(path.file_name().map(|name| name.to_string_lossy().into_owned()));
        }
        Ok(changed)
    }
}

/// Returns whether a config is the one that the Debian package has installed, so that nothing is lost if it is replaced.
pub(super) fn is_packaged_default(config: &[u8]) -> bool {
    fs::read("/usr/share/plainsong/config.yaml").is_ok_and(|packaged| packaged == config)
}

/// Reads a text file, in whichever Unicode encoding it was saved.
pub(super) fn read(path: &Path) -> Result<String, Failure> {
    let text =
        fs::read(path).and_then(|bytes| String::from_utf8(utf8(bytes)).map_err(|_| io::ErrorKind::InvalidData.into()));
    text.map_err(|error| Failure::new(Exit::NoInput, format!("cannot read {}: {error}", path.display())))
}

/// Replaces a file atomically and durably. Only its owner can read it, and the group of the folder if root has given that to the service.
fn write_private(path: &Path, content: &[u8]) -> Result<(), Failure> {
    let write = || {
        let path = path::absolute(path)?;
        let folder = path.parent().unwrap_or(&path);
        fs::create_dir_all(folder)?;
        // `tempfile` creates the file with mode 0600.
        let mut file = tempfile::Builder::new().prefix(".plainsong-").tempfile_in(folder)?;
        let owner = fs::metadata(folder)?;
        if rustix::process::geteuid().is_root() && owner.uid() == 0 && owner.gid() != 0 {
            fchown(file.as_file(), None, Some(owner.gid()))?;
            file.as_file().set_permissions(Permissions::from_mode(0o640))?;
        }
        file.write_all(content)?;
        file.as_file().sync_all()?;
        file.persist(&path).map_err(|failed| failed.error)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(|error: io::Error| {
        let advice = if error.kind() == io::ErrorKind::PermissionDenied { "; run this as root" } else { "" };
        Failure::new(Exit::Io, format!("cannot write {}: {error}{advice}", path.display()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bundle_can_name_no_file_outside_of_the_config_folder() {
        let is_accepted =
            |name: &str| Bundle::from_json(format!(r#"{{"config.yaml":"","{name}":""}}"#).as_bytes()).is_ok();
        assert_eq!(
            ["secret", "../secret", "/etc/passwd", "a/b", "..", ""].map(is_accepted),
            [true, false, false, false, false, false]
        );
        let error = Bundle::from_json(&br#""the secret""#[..]).err().expect("it is not a bundle").to_string();
        assert!(!error.contains("the secret"), "{error}");
    }

    #[test]
    fn writing_keeps_the_earlier_config_and_skips_what_is_equal() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("new/team.yaml");
        let mut bundle = Bundle::default();
        bundle.insert("secret", "s".to_owned());
        bundle.insert(CONFIG_FILE, "first".to_owned());
        assert_eq!(bundle.write(&file).expect("written"), ["secret", "team.yaml"]);
        assert_eq!(fs::metadata(file.with_file_name("secret")).expect("it exists").mode() & 0o777, 0o600);
        bundle.insert(CONFIG_FILE, "second".to_owned());
        assert_eq!(bundle.write(&file).expect("written"), ["team.yaml"]);
        assert_eq!(read(&file.with_file_name("team.yaml.old")).expect("it was kept"), "first");
    }
}
