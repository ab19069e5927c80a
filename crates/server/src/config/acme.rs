//! The `acme` section of the config: certificates that replicas order and renew themselves.

use std::net::IpAddr;
use std::path::PathBuf;

use hyper::Uri;
use serde::{Deserialize, Serialize};

use super::check::Violation;
use super::host_names::{without_brackets, without_password};
use super::{Config, ReplicaConfig};

/// The ACME directory of Let's Encrypt.
pub const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
/// Let's Encrypt allows an account one failed validation of a name in this many seconds, after a burst of five.
const LETS_ENCRYPT_RETRY_SECONDS: u32 = 12 * 60;
/// The largest `acme.retry_seconds`.
const RETRY_SECONDS_MAX: u32 = 24 * 60 * 60;

/// The settings of automatic certificates, which replicas order from a certificate authority with ACME (RFC 8555).
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct AcmeConfig {
    /// Whether the operator accepts the authority's terms of service. It must be `true`.
    pub accept_terms: bool,
    /// The DNS names that lead to all hosts. Each replica's certificate has them in addition to the replica's own names.
    pub names: Vec<String>,
    /// The file with the key of the account that all replicas share. [`Config::load`] resolves it against the config file's folder.
    pub account_key: PathBuf,
    /// The URL of the authority's ACME directory.
    pub directory: String,
    /// The average time between two failed validations of the whole cluster, in seconds, at the least.
    pub retry_seconds: u32,
}

impl Default for AcmeConfig {
    fn default() -> Self {
        Self {
            accept_terms: false,
            names: Vec::new(),
            account_key: PathBuf::from("acme-account.key"),
            directory: LETS_ENCRYPT.to_owned(),
            retry_seconds: LETS_ENCRYPT_RETRY_SECONDS,
        }
    }
}

impl AcmeConfig {
    /// Returns the host and port of the certificate authority, or `None` if `directory` is not an HTTPS URL.
    #[must_use]
    pub fn authority(&self) -> Option<(String, u16)> {
        let uri: Uri = self.directory.parse().ok()?;
        let authority = uri.authority().filter(|authority| !authority.as_str().contains('@'))?;
        (uri.scheme_str() == Some("https")).then(|| (authority.host().to_owned(), authority.port_u16().unwrap_or(443)))
    }
}

impl Config {
    /// Returns the DNS names for which a replica orders its certificate: its own, and then those in `acme.names`.
    #[must_use]
    pub fn certificate_names(&self, replica: &ReplicaConfig) -> Vec<String> {
        let shared = self.acme.iter().flat_map(|acme| acme.names.iter().cloned());
        let mut names = Vec::new();
        for name in self.secure_hosts(replica).into_iter().chain(shared) {
            let name = name.trim_end_matches('.').to_ascii_lowercase();
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Returns the folder for automatic certificates and their keys. It is outside of the replicas' folders, so no backup contains it.
    #[must_use]
    pub fn certificates_dir(&self) -> PathBuf {
        self.data_dir.join("certificates")
    }
}

/// Returns whether a certificate authority can validate this name over HTTP: an ASCII DNS name, and neither an IP address nor a wildcard.
#[must_use]
pub fn is_dns_name(name: &str) -> bool {
    let is_label = |label: &str| {
        let has_valid_bytes = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        (1..=63).contains(&label.len()) && has_valid_bytes && !label.starts_with('-') && !label.ends_with('-')
    };
    let name = name.strip_suffix('.').unwrap_or(name);
    let ends_with_number = name.rsplit('.').next().is_some_and(|last| last.bytes().all(|byte| byte.is_ascii_digit()));
    name.len() <= 253 && name.split('.').all(is_label) && !ends_with_number
}

/// Returns the rules that the `acme` section violates.
pub(super) fn violations(config: &Config) -> Vec<Violation> {
    let Some(acme) = &config.acme else { return Vec::new() };
    let mut found = Vec::new();
    if !acme.accept_terms {
        let advice = "read the terms of the certificate authority (for Let's Encrypt: https://letsencrypt.org/repository/), and write \
                      `accept_terms: true` if you agree to them";
        found.push(Violation::new(&["acme.accept_terms", "acme"], "`acme.accept_terms` is not `true`", advice));
    }
    if config.certificate().is_some() {
        let advice = "remove `acme` to use the files, or `tls.cert` and `tls.key` to get certificates automatically";
        found.push(Violation::new(&["acme"], "`acme` and `tls.cert` are both set", advice));
    }
    if acme.account_key.as_os_str().is_empty() {
        let advice = "name the file that `plainsong init` has written";
        found.push(Violation::new(&["acme.account_key"], "`acme.account_key` is empty", advice));
    }
    if acme.authority().is_none() {
        let what = format!("`acme.directory` is {:?}", without_password(&acme.directory));
        found.push(Violation::new(&["acme.directory"], what, format!("write an HTTPS URL, such as {LETS_ENCRYPT}")));
    }
    let retry_min = if acme.directory == LETS_ENCRYPT { LETS_ENCRYPT_RETRY_SECONDS } else { 1 };
    if !(retry_min..=RETRY_SECONDS_MAX).contains(&acme.retry_seconds) {
        let what = format!("`acme.retry_seconds` is {}", acme.retry_seconds);
        let advice = format!("write {retry_min} to {RETRY_SECONDS_MAX}, to stay within the authority's rate limits");
        found.push(Violation::new(&["acme.retry_seconds"], what, advice));
    }
    for (position, name) in acme.names.iter().enumerate().filter(|(_, name)| !is_dns_name(name)) {
        let advice =
            "write a DNS name without scheme, port or wildcard, such as chat.example, and in its ASCII form (xn--…)";
        let what = format!("`acme.names` has {:?}", without_password(name));
        found.push(Violation::new(&[&format!("acme.names.{position}"), "acme.names"], what, advice));
    }
    for (position, replica) in config.replicas.iter().enumerate() {
        found.extend(replica_violations(config, replica, &format!("replicas.{position}")));
    }
    found
}

fn replica_violations(config: &Config, replica: &ReplicaConfig, path: &str) -> Vec<Violation> {
    let id = replica.id;
    let mut found = Vec::new();
    if replica.http_port.is_none() {
        let what = format!("`acme` is set, but replica {id} has no `http_port`");
        found.push(Violation::new(&[path], what, "add `http_port: 80`, at which the authority validates its names"));
    }
    for name in config.secure_hosts(replica).iter().filter(|name| !is_dns_name(name)) {
        let key = if without_brackets(name) == replica.host { "host" } else { "web_url" };
        let is_address = without_brackets(name).parse::<IpAddr>().is_ok();
        let kind = if is_address { "an IP address" } else { "not a valid DNS name" };
        let what = format!("replica {id} needs a certificate for {name}, which is {kind}");
        let advice = format!("automatic certificates are only for DNS names: write one in `{key}`");
        found.push(Violation::new(&[&format!("{path}.{key}"), path], what, advice));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLICA: &str =
        "{ id: 1, host: One.Chat.Example, port: 1, internal_port: 2, tls_port: 3, web_port: 4, http_port: 80 }";

    fn parse(replica: &str, acme: &str) -> Result<Config, String> {
        let text = format!("secret: long-enough-to-be-one\nreplicas: [{replica}]\nacme: {acme}\n");
        Config::parse(text.as_bytes()).map_err(|problems| problems.into_iter().map(|problem| problem.what).collect())
    }

    #[test]
    fn a_replica_orders_its_own_name_and_the_shared_ones_once_each() {
        let config = parse(REPLICA, "{ accept_terms: true, names: [chat.example., one.chat.example] }").expect("valid");
        assert_eq!(config.certificate_names(&config.replicas[0]), ["one.chat.example", "chat.example"]);
        assert_eq!(config.web_url(&config.replicas[0]).as_deref(), Some("https://One.Chat.Example:4"));
        let authority = config.acme.and_then(|acme| acme.authority());
        assert_eq!(authority, Some(("acme-v02.api.letsencrypt.org".to_owned(), 443)));
    }

    #[test]
    fn each_invalid_acme_setting_is_reported() {
        let accepted = "{ accept_terms: true }";
        let with = |settings: &str| format!("{{ accept_terms: true, {settings} }}");
        for (replica, acme, what) in [
            (REPLICA, "{}", "`acme.accept_terms` is not `true`"),
            (REPLICA, &with("names: ['*.chat.example']"), "`acme.names` has \"*.chat.example\""),
            (REPLICA, &with("names: ['https://chat.example']"), "`acme.names` has \"https://chat.example\""),
            (REPLICA, &with("names: [bücher.example]"), "`acme.names` has \"bücher.example\""),
            (REPLICA, &with("directory: 'http://ca.example/dir'"), "`acme.directory` is \"http://ca.example/dir\""),
            (REPLICA, &with("retry_seconds: 60"), "`acme.retry_seconds` is 60"),
            (REPLICA, &format!("{accepted}\ntls: {{ cert: c, key: k }}"), "`acme` and `tls.cert` are both set"),
            (&REPLICA.replace(", http_port: 80", ""), accepted, "`acme` is set, but replica 1 has no `http_port`"),
            (
                &REPLICA.replace("One.Chat.Example", "192.0.2.1"),
                accepted,
                "replica 1 needs a certificate for 192.0.2.1, which is an IP address",
            ),
        ] {
            assert_eq!(parse(replica, acme).expect_err(what), what);
        }
        parse(REPLICA, &with("retry_seconds: 60, directory: 'https://ca.example/dir'")).expect("another authority");
    }
}
