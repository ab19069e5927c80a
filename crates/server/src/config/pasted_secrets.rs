//! Keeps a secret out of all output if it was pasted into a setting that expects the name of its file.

use std::io::ErrorKind;
use std::path::Path;

use super::{Config, SECRET_BYTES_MIN, Secret};

/// The settings that name a file with a secret or a private key.
pub const SETTINGS: [&str; 7] = [
    "login.client_secret_file",
    "secret_file",
    "tls.key",
    "acme.account_key",
    "oncall.ntfy.token_file",
    "oncall.pushover.token_file",
    "oncall.watchdog_url_file",
];
/// The file name that replaces a value that may be a secret. Errors and `check-config --print` show it as the path.
pub(super) const PLACEHOLDER: &str = "(hidden: this setting takes the name of a file, not its content)";

impl Config {
    /// Returns the values in the config file `path` that [`Config::load`] hides, because they look like a secret in place of a file name.
    #[must_use]
    pub fn pasted_secrets(path: &Path) -> Vec<Secret> {
        let Some(mut config) = super::read(path).ok().and_then(|bytes| Self::parse(&bytes).ok()) else {
            return Vec::new();
        };
        let folder = path.parent().unwrap_or(Path::new(""));
        let pasted = config.paths_mut().filter(|(key, value)| SETTINGS.contains(key) && may_be_secret(folder, value));
        pasted.map(|(_, value)| value.to_string_lossy().as_ref().into()).collect()
    }
}

/// Returns whether the value of one of [`SETTINGS`] may be the secret itself: no such file exists in `folder`, and the value does not look
/// like a path.
pub(super) fn may_be_secret(folder: &Path, value: &Path) -> bool {
    let path = super::resolve(folder, value).unwrap_or_else(|_| folder.join(value));
    let is_missing = path.symlink_metadata().is_err_and(|error| error.kind() != ErrorKind::PermissionDenied);
    let has_folder =
        value.parent().is_some_and(|parent| parent.file_name().is_some()) && path.parent().is_some_and(Path::is_dir);
    let text = value.to_string_lossy();
    is_missing && (text.contains("://") || !has_folder && !looks_like_path(&text))
}

fn looks_like_path(value: &str) -> bool {
    let name = value.rsplit('/').next().unwrap_or(value);
    let is_extension = |text: &str| ["key", "pem", "secret", "txt"].contains(&text);
    let has_extension = name.rsplit_once('.').is_some_and(|(_, extension)| is_extension(extension));
    // Base64 can begin with a slash, but it has long runs between slashes, or ends with padding.
    let is_short = |part: &str| part.len() < SECRET_BYTES_MIN;
    let is_rooted = ["/", "./", "../", "~/", "$HOME/"].iter().any(|root| value.starts_with(root));
    let is_plain_path = is_rooted && value.split('/').all(is_short) && !value.ends_with('=');
    let is_system_path =
        ["/etc/", "/run/", "/var/", "/srv/", "/opt/", "/home/"].iter().any(|root| value.starts_with(root));
    is_short(value) || is_system_path || has_extension || name == "secret" || is_plain_path
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn secrets_are_distinguished_from_the_names_of_missing_files() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let is_hidden = |value: &str| may_be_secret(folder.path(), Path::new(value));
        let pem = format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n", "MIGH".repeat(400));
        for secret in [
            "5f1c9be2a7d04c38b6e1f0a9d2c47e835f1c9be2a7d04c38b6e1f0a9d2c47e83",
            "q3Zx/8PbV0m/+Tn4kLr7s/Yc1Wd9HfA2eU/6oJiG5tM=",
            "/3Zx/8PbV0m/+Tn4kLr7s/Yc1Wd9HfA2eU/6oJiG5tM=",
            "$ecret with spaces. and a dot",
            "https://ping.example/5f0c.txt",
            &pem,
        ] {
            assert!(is_hidden(secret), "{secret}");
        }
        for path in ["secret", "/no/such/folder/secret", "acme-account.key", "/run/secrets/plainsong", "~/keys/cluster"]
        {
            assert!(!is_hidden(path), "{path}");
        }
        assert!(!is_hidden("/run/credentials/plainsong@1.service/cluster"));
        fs::create_dir(folder.path().join("secrets")).expect("created");
        assert!(!is_hidden("secrets/production"), "its folder exists");
        fs::write(folder.path().join("the-secret-of-our-cluster"), "").expect("written");
        assert!(!is_hidden("the-secret-of-our-cluster"), "the file exists");
    }
}
