//! Reads the client addresses from a config, for clients, which need nothing else of it.
//!
//! Every key except `replicas` may be missing, unknown or wrong, so a file without a secret is enough for a client. The
//! replication mode is read if possible, because `status` needs it to say which failures the cluster survives.
//!
//! If a replica has a `tls_port`, clients use TLS, wherever they run, and ignore replicas without one. A host name does not
//! show whether the network is safe, and a client that guesses would sooner or later send a password in plain text.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::check::Violation;
use super::error::{self, Problem};
use super::{Config, ConfigError, Replication, host_names, host_port, read, resolve};

/// The part of a config that a client needs: the replicas' addresses, and how to connect to them.
#[derive(Debug, PartialEq, Eq)]
pub struct ClientAddresses {
    /// The `host:port` of each replica, in the file's order.
    pub servers: Vec<String>,
    /// The `host:port` of the plain-text port of each replica in `servers`.
    pub plain: Vec<String>,
    /// Whether the addresses in `servers` are TLS ports.
    pub are_secure: bool,
    /// The certificate that `tls` names. The file may be missing where no replica runs.
    pub cert: Option<PathBuf>,
    /// The file of certificate authorities that `tls.ca` names.
    pub ca: Option<PathBuf>,
    /// Whether the replicas get their certificates automatically.
    pub has_acme: bool,
    /// The cluster's replication mode.
    pub replication: Replication,
}

#[derive(Deserialize)]
struct ClientConfig {
    #[serde(default)]
    replicas: Vec<ClientPort>,
    #[serde(default)]
    replication: serde_yaml::Value,
    #[serde(default)]
    tls: serde_yaml::Value,
    #[serde(default)]
    acme: serde_yaml::Value,
}

#[derive(Deserialize)]
struct ClientPort {
    #[serde(deserialize_with = "host_names::read_host")]
    host: String,
    port: u16,
    tls_port: Option<u16>,
}

impl Config {
    /// Reads from a config file only what a client needs.
    pub fn client_addresses(path: &Path) -> Result<ClientAddresses, ConfigError> {
        let bytes = read(path)?;
        let bad = |problem| ConfigError::bad(path, vec![problem]);
        let text = error::text(&bytes).map_err(bad)?;
        let config: ClientConfig = serde_yaml::from_str(text).map_err(|error| bad(error::from_yaml(text, &error)))?;
        if config.replicas.is_empty() {
            let what = "`replicas` names no replica";
            let advice = "add `- { host: NAME, port: NUMBER }` below it";
            let problem = Problem { line: 1, column: 1, what: what.to_owned(), advice: advice.to_owned() };
            return Err(bad(problem));
        }
        let fault = |(position, replica): (usize, &ClientPort)| {
            let (what, advice) = host_names::fault(&replica.host)?;
            Some(Violation::new(&[&format!("replicas.{position}.host")], what, advice))
        };
        let violations: Vec<_> = config.replicas.iter().enumerate().filter_map(fault).collect();
        if !violations.is_empty() {
            return Err(ConfigError::bad(path, error::located(text, violations)));
        }
        let are_secure = config.replicas.iter().any(|replica| replica.tls_port.is_some());
        let address = |ClientPort { host, port, tls_port }: &ClientPort| {
            let used = if are_secure { *tls_port } else { Some(*port) };
            Some((host_port(host, used?), host_port(host, *port)))
        };
        let (servers, plain) = config.replicas.iter().filter_map(address).unzip();
        let folder = path.parent().unwrap_or(Path::new(""));
        let file = |key: &str| {
            let named = config.tls.get(key)?.as_str().filter(|file| !file.is_empty())?;
            Some(resolve(folder, Path::new(named)).unwrap_or_else(|_| folder.join(named)))
        };
        let cert = file("cert");
        let ca = file("ca");
        let replication = serde_yaml::from_value(config.replication).unwrap_or_default();
        let has_acme = !config.acme.is_null();
        Ok(ClientAddresses { servers, plain, are_secure, cert, ca, has_acme, replication })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_needs_only_the_replicas_setting() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("c.yaml");
        let text = "replicas: [{host: chat.example, port: 5001}, {id: 9, host: '::1', port: 5002, later: x}]\n\
                    secret: short\nnew: 1\nreplication: ";
        let addresses = ["chat.example:5001", "[::1]:5002"];
        for (value, replication) in
            [("primary-backup", Replication::PrimaryBackup), ("later", Replication::Quorum), ("", Replication::Quorum)]
        {
            std::fs::write(&file, format!("{text}{value}\n")).expect("written");
            assert!(Config::load(&file).is_err(), "a replica needs more");
            let read = Config::client_addresses(&file).expect("enough");
            assert_eq!(read.servers, addresses);
            assert_eq!(read.replication, replication, "{value}");
        }
        for text in ["replicas: [{host: a}]", "replicas: []", "port: 5001"] {
            std::fs::write(&file, text).expect("written");
            assert!(matches!(Config::client_addresses(&file), Err(ConfigError::Bad { .. })), "{text}");
        }
    }

    #[test]
    fn clients_use_only_the_tls_port_of_a_replica_that_has_one() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("c.yaml");
        let text = "replicas: [{host: a, port: 1}, {host: b, port: 2, tls_port: 3}]\n";
        let at = |name: &str| Some(folder.path().join(name));
        for (tls, cert, ca) in [
            ("tls: {cert: c.pem}", at("c.pem"), None),
            ("tls: {ca: a.pem}", None, at("a.pem")),
            ("tls: {cert: c.pem, key: k.pem, ca: a.pem}", at("c.pem"), at("a.pem")),
            ("tls: {cert: [], ca: a.pem}", None, at("a.pem")),
            ("tls: later", None, None),
            ("", None, None),
        ] {
            std::fs::write(&file, format!("{text}{tls}\n")).expect("written");
            let servers = vec!["b:3".to_owned()];
            let replication = Replication::Quorum;
            let expected = ClientAddresses {
                servers,
                plain: vec!["b:2".to_owned()],
                are_secure: true,
                cert,
                ca,
                has_acme: false,
                replication,
            };
            assert_eq!(Config::client_addresses(&file).expect("enough"), expected, "{tls}");
        }
    }
}
