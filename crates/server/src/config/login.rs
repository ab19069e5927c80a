//! The `login` section of the config: the OpenID Connect provider through which people sign in.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::check::Violation;
use super::oncall::parse_url;
use super::phones::read_token;
use super::{Config, Secret};

const NAME_BYTES_MAX: usize = 64;
const CLIENT_ID_BYTES_MAX: usize = 255;

/// The settings of the company login.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct LoginConfig {
    /// What follows "Sign in with" on the button.
    pub name: String,
    /// The provider's URL, exactly as its discovery document has it.
    pub issuer: String,
    /// The id under which this cluster is registered there.
    pub client_id: String,
    /// The file with the secret of that registration.
    pub client_secret_file: PathBuf,
}

impl LoginConfig {
    /// Reads the client's secret. The error names the setting, and not its value, which may be the pasted secret.
    pub fn read_secret(&self) -> Result<Secret, String> {
        read_token(&self.client_secret_file)
            .map_err(|error| format!("`login.client_secret_file` cannot be used: {error}"))
    }
}

/// Returns whether a text is an HTTPS URL that fits into a field of the protocol.
pub(crate) fn is_https_url(text: &str) -> bool {
    text.starts_with("https://") && parse_url(text).is_some() && !text.contains(['|', '#'])
}

impl Config {
    /// Returns the addresses to register at the provider, as browsers write them. Other sites in `web.origins` must never get a code.
    #[must_use]
    pub fn redirect_uris(&self) -> Vec<String> {
        let of_hosts = self.replicas.iter().filter_map(|replica| self.web_url(replica));
        let mut uris = Vec::new();
        for url in self.common_web_url().into_iter().chain(of_hosts).filter(|_| self.login.is_some()) {
            let url = url.to_ascii_lowercase();
            let uri = format!("{}/", url.trim_end_matches(if url.starts_with("https:") { ":443" } else { ":80" }));
            if !uris.contains(&uri) {
                uris.push(uri);
            }
        }
        uris
    }

    /// Returns the files with the secrets of other services.
    pub fn token_files(&self) -> impl Iterator<Item = &PathBuf> {
        self.oncall.token_files().chain(self.login.iter().map(|login| &login.client_secret_file))
    }
}

pub(super) fn violations(config: &Config) -> Vec<Violation> {
    let Some(LoginConfig { name, issuer, client_id, client_secret_file }) = &config.login else { return Vec::new() };
    let fits =
        |text: &str, bytes_max| !text.trim().is_empty() && text.len() <= bytes_max && !text.contains(char::is_control);
    let checks = [
        ("login.name", fits(name, NAME_BYTES_MAX), "write a short name for the button, such as Google"),
        (
            "login.issuer",
            is_https_url(issuer) && !issuer.contains('?') && !issuer.contains("/.well-known/"),
            "write the provider's address with https://, and without /.well-known/openid-configuration",
        ),
        ("login.client_id", fits(client_id, CLIENT_ID_BYTES_MAX), "copy it from the provider"),
        (
            "login.client_secret_file",
            !client_secret_file.as_os_str().is_empty(),
            "name a file that contains the client's secret",
        ),
    ];
    let mut found = Vec::new();
    for (key, _, advice) in checks.into_iter().filter(|(_, is_good, _)| !is_good) {
        found.push(Violation::new(&[key, "login"], format!("`{key}` is missing or invalid"), advice));
    }
    if config.redirect_uris().is_empty() {
        found.push(Violation::new(
            &["login"],
            "`login` needs the web client".to_owned(),
            "give the replicas a `web_port`",
        ));
    }
    found
}
