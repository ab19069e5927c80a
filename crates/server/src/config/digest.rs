//! A digest of the settings, by which commands tell whether a replica runs with a given config.

use std::path::{self, Path, PathBuf};

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{Config, PACKAGED_FILE, Signup, read_pem};

/// Follows the hash in the digest of a config with `signup: open`. The hash is the same as without the setting, because all releases must
/// agree on it, and `open` used to be the default.
const OPEN_SUFFIX: &str = "+open";

/// Splits a digest into its hash, and whether its config has `signup: open`. `status` has a detail for each.
#[must_use]
pub fn split_digest(digest: &str) -> (&str, bool) {
    digest.strip_suffix(OPEN_SUFFIX).map_or((digest, false), |hash| (hash, true))
}

impl Config {
    /// Returns a digest of this config, which was loaded from `file`, and of its ACME account key. It does not depend on comments, on
    /// the config's folder, or on settings that have their defaults, so hosts and releases agree on it. It leaves out `data_dir`,
    /// which `--data` replaces, and the secret, because anybody may see the digest.
    #[must_use]
    pub fn digest(&self, file: &Path) -> String {
        let absolute = |path: &Path| path::absolute(path).unwrap_or_default();
        let folders = [absolute(file), PACKAGED_FILE.into()].map(|file| file.with_file_name(""));
        let mut portable = Self { data_dir: PathBuf::new(), ..self.clone() };
        let open = portable.accounts.signup.take_if(|signup| *signup == Signup::Open);
        for (_, path) in portable.paths_mut() {
            let whole = absolute(path);
            let relative = folders.iter().find_map(|folder| whole.strip_prefix(folder).ok()).unwrap_or(&whole);
            *path = relative.to_string_lossy().into_owned().into();
        }
        let [mut settings, defaults] =
            [portable, Self::default()].map(|config| serde_json::to_value(config).expect("its paths are UTF-8"));
        remove_defaults(&mut settings, &defaults);
        let account_key = self.acme.as_ref().and_then(|acme| read_pem(&acme.account_key).ok()).unwrap_or_default();
        let hash = Sha256::new()
            .chain_update(settings.to_string())
            .chain_update(self.oncall.watchdog_url.trim())
            .chain_update(account_key)
            .finalize();
        let hash = u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]);
        format!("{hash:08x}{}", open.map_or("", |_| OPEN_SUFFIX))
    }
}

fn remove_defaults(settings: &mut Value, defaults: &Value) {
    let Value::Object(settings) = settings else { return };
    settings.retain(|key, value| *value != defaults[key]);
    for (key, value) in settings {
        remove_defaults(value, &defaults[key]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(settings: &str) -> String {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("config.yaml");
        let replicas = "replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]";
        std::fs::write(&file, format!("{replicas}\n{settings}\n")).expect("written");
        Config::load(&file).expect("it is valid").digest(&file)
    }

    #[test]
    fn open_signup_changes_the_digest_but_not_its_hash() {
        let [unset, open, closed] =
            ["", "signup: open", "signup: closed"].map(|it| digest(&format!("accounts: {{{it}}}")));
        assert_eq!([split_digest(&unset), split_digest(&open)], [(&*unset, false), (&*unset, true)]);
        assert_ne!(closed, unset);
    }

    #[test]
    fn the_digest_changes_only_with_the_settings() {
        for same in ["# a comment", "limits: { list: 1000 }", "data_dir: /srv", "secret: long-enough-to-be-one"] {
            assert_eq!(digest(same), digest(""), "{same}");
        }
        for other in ["limits: { list: 7 }", "away: { command: a }", "oncall: { watchdog_url: 'https://a.example/b' }"]
        {
            assert_ne!(digest(other), digest(""), "{other}");
        }
        assert_eq!(digest("away: { command: a }"), digest("away: { command: /etc/plainsong/a }"));
        assert_ne!(digest("away: { command: a }"), digest("away: { command: /opt/a }"));
    }
}
