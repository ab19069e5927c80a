//! The files that every host of a cluster needs in its config folder, and how they are read, passed to another host, and written.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{self, Path};

use plainsong_command::settings_diff::{Settings, parse_unchecked};
use plainsong_command::{Exit, Failure};
use plainsong_platform::disk;
use plainsong_server::config::program_files::{self, sibling_name};
use plainsong_server::config::{BACKUP_FILE, BackupPlan, Config, FIREWALL_FILE, ReplicaConfig, utf8};
use serde::{Deserialize, Serialize};

/// The name of the config in a bundle.
pub(super) const CONFIG_FILE: &str = "config.yaml";
/// The name of a host's record of the last apply.
pub(super) const RECORD_FILE: &str = "config.yaml.applied";
/// The file in which a host keeps the files of the last apply that has succeeded, to go back to them.
pub(super) const SNAPSHOT_FILE: &str = ".last-good.json";
/// The maximum size of a bundle that is read from standard input.
const BYTES_MAX: u64 = 4 << 20;

/// The texts of a config and of the files next to it, by file name. It contains secrets, so it has no `Debug` output.
#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct Bundle(BTreeMap<String, String>);

impl Bundle {
    /// Reads the files to install on the host of `replica`: the config `file`, and the secret, keys, certificates, firewall rules and
    /// scripts that are in the same folder. A certificate for another host is left out.
    pub fn collect(file: &Path, config: &Config, replica: &ReplicaConfig) -> Result<Self, Failure> {
        let mut bundle = Self::default();
        bundle.insert(CONFIG_FILE, read(file)?);
        let optional = [FIREWALL_FILE, BACKUP_FILE].map(|name| file.with_file_name(name));
        let mut needed = vec![&config.secret_file];
        needed.extend(optional.iter().filter(|path| path.exists()));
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
        let is_certificate = |path: &Path| config.certificate().is_some_and(|tls| tls.cert == path || tls.key == path);
        for path in program_files::find(file, config) {
            // A compiled program may not suit the other host, and is installed there by the operator.
            let is_binary = fs::read(&path).is_ok_and(|bytes| str::from_utf8(&utf8(bytes)).is_err());
            if let Some(name) = sibling_name(file, &path).filter(|name| bundle.get(name).is_none())
                && !is_binary
                && !is_certificate(&path)
            {
                bundle.insert(name, read(&path)?);
            }
        }
        Ok(bundle)
    }

    /// Reads a bundle that [`Bundle::to_json`] has encoded on another host, for `plainsong setup --via`.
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

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns the config as it is written, which need not be valid.
    pub fn config(&self) -> Option<Config> {
        parse_unchecked(self.get(CONFIG_FILE)?)
    }

    pub fn settings(&self) -> Option<Settings> {
        self.config().as_ref().map(Settings::of)
    }

    /// Returns the names and texts of the files, except for the config, the record and the cluster's secret, which no apply changes.
    pub fn other_files(&self) -> impl Iterator<Item = (&str, &str)> {
        let secret = self.config().unwrap_or_default().secret_file;
        let is_other =
            move |name: &str| ![CONFIG_FILE, RECORD_FILE].contains(&name) && secret.file_name() != Some(name.as_ref());
        self.0.iter().map(|(name, text)| (name.as_str(), text.as_str())).filter(move |(name, _)| is_other(name))
    }

    /// Returns the files that `other` has with another text.
    pub fn differing_from<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let files = self.0.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        files.filter(|(name, text)| other.get(name).is_some_and(|other| other != *text))
    }

    /// Returns the names of the certificate and its key, if the config has them in files.
    pub fn certificate_files(&self) -> Vec<String> {
        let config = self.config().unwrap_or_default();
        let paths = config.certificate().into_iter().flat_map(|tls| [&tls.cert, &tls.key]);
        paths.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())).collect()
    }

    pub fn without_certificate(&self) -> Self {
        let certificate = self.certificate_files();
        let mut rest = self.clone();
        rest.0.retain(|name, _| !certificate.contains(name));
        rest
    }

    /// Returns the files to keep for going back. A certificate is not among them, because it may have expired by then.
    pub fn snapshot(&self) -> Self {
        let files = self.other_files().chain(self.get(CONFIG_FILE).map(|text| (CONFIG_FILE, text)));
        Self(files.map(|(name, text)| (name.to_owned(), text.to_owned())).collect()).without_certificate()
    }

    /// Adds the files of `other`, in place of those with the same names.
    pub fn overlay(&mut self, other: &Self) {
        self.0.extend(other.0.clone());
    }

    /// Sets how many daily backups each host keeps. Other settings in that file, which is next to the config `file`, stay.
    pub fn set_backups(&mut self, file: &Path, count: u16) -> Result<(), Failure> {
        let path = file.with_file_name(BACKUP_FILE);
        let before = if path.exists() { read(&path)? } else { String::new() };
        let others: String = before
            .lines()
            .filter(|line| BackupPlan::value(line, "KEEP").is_none())
            .flat_map(|line| [line, "\n"])
            .collect();
        self.insert(BACKUP_FILE, format!("{others}KEEP={count}\n"));
        Ok(())
    }

    /// Returns whether daily backups are on, or `None` if the operator has not said.
    pub fn has_backups(&self) -> Option<bool> {
        Some(self.backup_plan()?.is_daily)
    }

    pub fn backup_plan(&self) -> Option<BackupPlan> {
        self.get(BACKUP_FILE).map(BackupPlan::parse)
    }

    /// Writes the config to `file`, and the other files next to it. Returns the names of the files that have changed.
    ///
    /// The config comes last, so that it never names a file that is missing. Earlier versions are kept with the suffix
    /// `.old`, except those of keys, tokens and the secret.
    pub fn write(&self, file: &Path) -> Result<Vec<String>, Failure> {
        let others = self.0.iter().filter(|(name, _)| *name != CONFIG_FILE);
        let others = others.map(|(name, text)| (file.with_file_name(name), text.as_str()));
        let mut changed = Vec::new();
        let secret_file =
            Config::load(file).map_or_else(|_| file.with_file_name("secret"), |config| config.secret_file);
        let installed = Config::load(file).unwrap_or_default();
        for (path, text) in others.chain(self.get(CONFIG_FILE).map(|text| (file.to_owned(), text))) {
            let before = fs::read(&path).ok();
            if before.as_deref() == Some(text.as_bytes()) {
                if lacks_permissions(&path, text.as_bytes()) {
                    write_private(&path, text.as_bytes())?;
                }
                continue;
            }
            if path.ends_with(RECORD_FILE) {
                write_private(&path, text.as_bytes())?;
                continue;
            }
            let is_edited_by_hand = path != secret_file
                && installed.token_files().all(|token| *token != path)
                && !text.contains("-----BEGIN ");
            if let Some(before) = before.filter(|before| is_edited_by_hand && !is_packaged_default(before)) {
                write_private(&path.with_added_extension("old"), &before)?;
            }
            write_private(&path, text.as_bytes())?;
            changed.extend(path.file_name().map(|name| name.to_string_lossy().into_owned()));
        }
        Ok(changed)
    }
}

fn is_script(content: &[u8]) -> bool {
    content.starts_with(b"#!")
}

/// Returns the group of a folder that root has given to the service, if this process is root.
fn service_group(folder: &Path) -> Option<u32> {
    let owner = fs::metadata(folder).ok()?;
    (rustix::process::geteuid().is_root() && owner.uid() == 0 && owner.gid() != 0).then(|| owner.gid())
}

/// Returns whether the service cannot use a file, for example one that root has copied back from a backup.
fn lacks_permissions(path: &Path, content: &[u8]) -> bool {
    let (Some(group), Ok(found)) = (path.parent().and_then(service_group), fs::symlink_metadata(path)) else {
        return false;
    };
    let granted = if found.gid() == group { found.mode() >> 3 } else { found.mode() };
    let needed = if is_script(content) { 0o5 } else { 0o4 };
    found.is_file() && granted & needed != needed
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
pub(super) fn write_private(path: &Path, content: &[u8]) -> Result<(), Failure> {
    let write = || {
        let path = path::absolute(path)?;
        let folder = path.parent().unwrap_or(&path);
        fs::create_dir_all(folder)?;
        // `tempfile` creates the file with mode 0600.
        let mut file = tempfile::Builder::new().prefix(".plainsong-").tempfile_in(folder)?;
        let mut mode = if is_script(content) { 0o750 } else { 0o640 };
        match service_group(folder) {
            Some(group) => fchown(file.as_file(), None, Some(group))?,
            None => mode &= 0o700,
        }
        file.as_file().set_permissions(Permissions::from_mode(mode))?;
        file.write_all(content)?;
        disk::sync(file.as_file())?;
        file.persist(&path).map_err(|failed| failed.error)?;
        disk::sync(&File::open(folder)?)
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
    fn the_number_of_backups_changes_and_their_folder_stays() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join(BACKUP_FILE), "KEEP=3\r\nFOLDER=/srv").expect("written");
        let mut bundle = Bundle::default();
        assert_eq!(bundle.has_backups(), None);
        for count in [14, 0] {
            bundle.set_backups(&folder.path().join(CONFIG_FILE), count).expect("read");
            assert_eq!(bundle.get(BACKUP_FILE), Some(&*format!("FOLDER=/srv\nKEEP={count}\n")));
            assert_eq!(bundle.has_backups(), Some(count > 0));
        }
    }

    #[test]
    fn writing_keeps_the_earlier_config_and_skips_unchanged_files() {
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

    #[test]
    fn token_files_are_copied_and_their_earlier_versions_are_not_kept() {
        let [here, there] = [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder"));
        let file = here.path().join(CONFIG_FILE);
        let text = "replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]\n\
                    oncall: { rooms: ['#ops'], pushover: { url: 'http://127.0.0.1:1', token_file: token } }";
        for token in ["first", "second"] {
            fs::write(&file, text).and_then(|()| fs::write(here.path().join("token"), token)).expect("written");
            let config = Config::load(&file).expect("it is valid");
            let bundle = Bundle::collect(&file, &config, &config.replicas[0]).expect("read");
            bundle.write(&there.path().join(CONFIG_FILE)).expect("written");
            assert_eq!(read(&there.path().join("token")).expect("it was copied"), token);
        }
        assert!(!there.path().join("token.old").exists());
    }
}
