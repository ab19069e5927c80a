//! The folder `config` of a backup: the settings without their secrets, and a list of what the operator must keep elsewhere.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{self, Path};

use plainsong_command::settings_diff::{Settings, parse_unchecked};
use plainsong_platform::disk;
use plainsong_server::config::program_files::{self, INSTALLED_FOLDER};
use plainsong_server::config::{BACKUP_FILE, Config, FIREWALL_FILE};
use serde::{Deserialize, Serialize};

const FOLDER: &str = "config";
const CONFIG_FILE: &str = "config.yaml";
const LIST_FILE: &str = "not-included.txt";

/// Adds `config`, which was read from `file`, to a backup.
pub fn save(file: &Path, config: &Config, backup: &Path) -> io::Result<()> {
    let write = |path: &Path, content: &[u8]| {
        let mut created = File::create_new(path)?;
        created.write_all(content)?;
        disk::sync(&created)
    };
    let folder = backup.join(FOLDER);
    DirBuilder::new().mode(0o700).create(&folder)?;
    // The file itself is not copied, because even its comments may contain secrets.
    // Without their folder, the names of the other files also suit the operator's copy.
    let text = config.to_yaml(file)?.replace(&format!(": {INSTALLED_FOLDER}"), ": ");
    write(&folder.join(CONFIG_FILE), text.as_bytes())?;
    let mut left_out = secret_files(file, config)?;
    for name in [FIREWALL_FILE, BACKUP_FILE] {
        match fs::read(file.with_file_name(name)) {
            Ok(content) => write(&folder.join(name), &content)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(_) => left_out += &format!("{}\n", path::absolute(file.with_file_name(name))?.display()),
        }
    }
    write(&backup.join(LIST_FILE), left_out.as_bytes())?;
    disk::sync(&File::open(&folder)?)?;
    disk::sync(&File::open(backup)?)
}

/// Lists the files that a restored cluster needs and that may contain secrets, one on each line.
fn secret_files(file: &Path, config: &Config) -> io::Result<String> {
    let mut files = program_files::find(file, config);
    files.insert(config.secret_file.clone());
    files.extend(config.acme.iter().map(|acme| acme.account_key.clone()));
    files.extend(config.tls.iter().flat_map(|tls| [&tls.cert, &tls.key, &tls.ca]).cloned());
    if !config.secret.is_empty() || config.oncall.has_inline_watchdog_url() {
        files.insert(file.to_owned());
    }
    let named = files.iter().filter(|path| !path.as_os_str().is_empty());
    named.map(|path| Ok(format!("{}\n", path::absolute(path)?.display()))).collect()
}

/// The texts in a backup's folder `config`, by name. Backups of earlier releases have none.
#[derive(Default, Deserialize, Serialize)]
pub(crate) struct SavedSettings(BTreeMap<String, String>);

impl SavedSettings {
    pub fn read(backup: &Path) -> Self {
        let read = |name: &str| Some((name.to_owned(), fs::read_to_string(backup.join(FOLDER).join(name)).ok()?));
        Self([CONFIG_FILE, FIREWALL_FILE, BACKUP_FILE].into_iter().filter_map(read).collect())
    }

    pub fn config(&self) -> Option<Config> {
        parse_unchecked(self.0.get(CONFIG_FILE)?)
    }

    /// Returns a warning that lists how `config`, which was read from `file`, and the files beside it differ from these. `backup` says
    /// where they are.
    pub fn differences(&self, backup: &str, file: &Path, config: &Config) -> Option<String> {
        // Both are compared as a backup has them: without secrets, and with the paths of a host.
        let folder = format!(": {}", path::absolute(file).ok()?.with_file_name("").display());
        let installed = |text: &str| parse_unchecked(&text.replace(&folder, ": "));
        let [then, now] = [installed(self.0.get(CONFIG_FILE)?)?, installed(&config.to_yaml(file).ok()?)?];
        let mut lines = Settings::of(&then).changes(&Settings::of(&now));
        for (name, then) in self.0.iter().filter(|(name, _)| *name != CONFIG_FILE) {
            if fs::read_to_string(file.with_file_name(name)).ok().as_ref() != Some(then) {
                lines.push(format!("{name}: other content"));
            }
        }
        (!lines.is_empty()).then(|| {
            format!(
                "the backup's settings differ from those of {} (backup -> now):\n  {}\n\
                 if this config is the older one, take them from {backup}/{FOLDER} before you start a replica",
                file.display(),
                lines.join("\n  "),
            )
        })
    }
}

/// Returns warnings about what the cluster of a backup had, and what this host and its `config` lack.
pub(super) fn find_losses(backup: &Path, config: &Config) -> Vec<String> {
    const WHERE: &str = "the backup has its settings in config/config.yaml";
    // Backups of earlier releases have no settings.
    let text = fs::read_to_string(backup.join(FOLDER).join(CONFIG_FILE)).unwrap_or_default();
    let saved: Config = serde_yaml::from_str(&text).unwrap_or_default();
    let mut losses = Vec::new();
    for (key, then, now) in [
        ("oncall.command", &saved.oncall.command, &config.oncall.command),
        ("away.command", &saved.away.command, &config.away.command),
    ] {
        if !then.as_os_str().is_empty() && now.as_os_str().is_empty() {
            losses.push(format!("the cluster had `{key}`, and this config has none: {WHERE}"));
        }
    }
    for method in saved.oncall.services().iter().map(|service| service.method) {
        if config.oncall.services().iter().all(|service| service.method != method) {
            losses.push(format!("the cluster had `oncall.{method}`, and this config has none: {WHERE}"));
        }
    }
    if text.contains("`watchdog_url` is a secret") && config.oncall.watchdog_url.is_empty() {
        let next = "set it again, best as `oncall.watchdog_url_file`";
        losses.push(format!("the cluster had `oncall.watchdog_url`, which no backup contains: {next}"));
    }
    let list = fs::read_to_string(backup.join(LIST_FILE)).unwrap_or_default();
    let missing = chat::comma_separated(list.lines().filter(|path| !Path::new(path).exists()));
    if !missing.is_empty() {
        losses
            .push(format!("the cluster had these files, which are neither in the backup nor on this host: {missing}"));
    }
    losses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_has_the_settings_without_secrets_and_a_restore_names_what_is_missing() {
        let [host, backup] = [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder"));
        let [file, script] = ["config.yaml", "page.sh"].map(|name| host.path().join(name));
        let text = "replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]\nsecret: hush-0123456789abcdef # was hush\n\
                    oncall: { command: page.sh, rooms: ['#ops'], watchdog_url: 'https://a.example/hush' }\n";
        fs::write(&file, text).and_then(|()| fs::write(&script, "hush")).expect("written");
        let config = Config::load(&file).expect("it is valid");
        save(&file, &config, backup.path()).expect("saved");
        let read = |name: &str| fs::read_to_string(backup.path().join(name)).expect(name);
        assert!(read("config/config.yaml").contains("#ops") && !read("config/config.yaml").contains("hush"));
        assert_eq!(read(LIST_FILE), format!("{}\n{}\n", file.display(), script.display()));
        assert!(find_losses(backup.path(), &config).is_empty());

        let saved = SavedSettings::read(backup.path());
        assert_eq!(saved.differences("", &file, &config), None);
        fs::write(&file, text.replace("#ops", "#old")).expect("written");
        let warning =
            saved.differences("", &file, &Config::load(&file).expect("it is valid")).expect("a setting differs");
        assert!(
            warning.contains("\n  oncall.rooms: [\"#ops\"] -> [\"#old\"]\nif") && !warning.contains("hush"),
            "{warning}"
        );

        fs::remove_file(script).expect("removed");
        let losses = find_losses(backup.path(), &Config::default());
        let [command, watchdog, files] = &losses[..] else { panic!("{losses:?}") };
        assert!(
            command.contains("`oncall.command`") && watchdog.contains("watchdog_url") && files.ends_with("page.sh")
        );
    }
}
