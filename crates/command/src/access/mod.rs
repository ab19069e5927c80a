//! What a client needs in order to connect: the replicas' addresses, whether to use TLS, and the account's password.
//!
//! A client needs no secret, and reads only `replicas`, `tls.cert` and `tls.ca` from the config.

pub mod known_addresses;
mod password;
mod plain_text;
pub mod routes;
pub mod tls;
pub mod tunnel;
pub mod via;
pub mod web;
pub mod wire;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, io};

use crate::{Exit, Failure, output};
pub use password::{PASSWORD_VARIABLE, PasswordArg, first_line};
pub use plain_text::is_public;
use plainsong_client::{ClientOptions, ConnectError, Tls};
use plainsong_server::config::{
    ClientAddresses, Config, Replication, is_built_in, is_host, without_brackets, without_password,
};
use tls::ClientTls;
use wire::ReplicaConnection;

/// The environment variable with the replicas' addresses, separated by commas. It replaces the config.
const SERVERS_VARIABLE: &str = "PLAINSONG_SERVERS";

const BUILT_IN: &str = "no config.yaml here: using the built-in config, for a cluster on this machine; \
                        set PLAINSONG_SERVERS=host:port,host:port to use another one";

/// The prefix that marks an address as that of a `tls_port`.
const TLS_SCHEME: &str = "tls://";

/// The replicas to which a client can connect, and how.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    /// Their addresses for clients.
    pub addresses: Vec<String>,
    /// Whether `addresses` lists all replicas, rather than a few from which the client learns the others.
    pub is_complete: bool,
    /// The mode of replication, if the config says it.
    pub replication: Replication,
    /// The TLS connector for all replicas, or `None` for plain text.
    pub tls: Option<Arc<dyn Tls>>,
    /// The `port` that belongs to each of `addresses`, if the config names them.
    plain: Vec<String>,
    /// The files `tls.cert` and `tls.ca`. Web ports need them even without a `tls_port`.
    trusted: [Option<PathBuf>; 2],
    /// Whether the replicas get their certificates automatically.
    has_acme: bool,
}

impl Servers {
    /// Finds the replicas' addresses: those on the command line, else those in `PLAINSONG_SERVERS`, else those in the config `file`.
    pub fn find(named: &[String], file: &Path) -> Result<Servers, Failure> {
        match variable(SERVERS_VARIABLE) {
            _ if !named.is_empty() => Self::named(&named.join(",")),
            Some(list) => Self::named(&list).map_err(|failure| failure.within(SERVERS_VARIABLE)),
            None => Self::of_config(file),
        }
    }

    /// Returns the replicas in the config `file`, whatever the environment says.
    pub fn of_config(file: &Path) -> Result<Servers, Failure> {
        if is_built_in(file) {
            output::print_note(BUILT_IN);
        }
        let unknown =
            format!("no replica is configured; set {SERVERS_VARIABLE}=host:port,host:port, or correct the config");
        let found = Config::client_addresses(file).map_err(|error| Failure::from(error).within(&unknown))?;
        let ClientAddresses { servers, plain, are_secure, cert, ca, has_acme, replication } = found;
        if servers.iter().any(|server| server.parse::<SocketAddr>().is_err()) {
            known_addresses::load_by_config_file(file);
        }
        let trusted = || ClientTls::trusting(cert.as_deref(), ca.as_deref());
        let tls = are_secure.then(trusted).transpose()?;
        Ok(Servers { addresses: servers, is_complete: true, replication, tls, plain, trusted: [cert, ca], has_acme })
    }

    /// Parses a comma-separated list of addresses. Either all or none of them must begin with `tls://`.
    fn named(list: &str) -> Result<Servers, Failure> {
        let mut addresses = Vec::new();
        let mut secure_ones = 0;
        for named in list.split(',').map(str::trim).filter(|named| !named.is_empty()) {
            let bare = named.strip_prefix(TLS_SCHEME);
            secure_ones += usize::from(bare.is_some());
            addresses.push(address(bare.unwrap_or(named)).map_err(|why| Failure::new(Exit::Usage, why))?);
        }
        let tls = match secure_ones {
            _ if addresses.is_empty() => return Err(ConnectError::NoServers.into()),
            0 => None,
            all if all == addresses.len() => Some(ClientTls::trusting(None, None)?),
            _ => {
                let why = "some addresses begin with tls:// and others do not: use tls:// for all of them, or for none";
                return Err(Failure::new(Exit::Usage, why));
            }
        };
        Ok(Servers { addresses, tls, ..Servers::default() })
    }

    /// Connects to the replica at `address`, and waits for its greeting.
    pub async fn open(&self, address: &str) -> io::Result<ReplicaConnection> {
        ReplicaConnection::open(address, self.tls.clone()).await
    }

    /// Connects like `open`, but falls back to the plain `port` if the `tls_port` refuses, as a new one does until its replica restarts, or
    /// if an automatic certificate is missing or refused. After a fallback, it also returns the error of the `tls_port`. Use it only for
    /// `status`, which sends no password.
    pub async fn open_for_status(&self, address: &str) -> io::Result<(ReplicaConnection, Option<io::Error>)> {
        let may_fall_back =
            |kind| kind == io::ErrorKind::ConnectionRefused || self.has_acme && kind == io::ErrorKind::InvalidData;
        let refused = match self.open(address).await {
            Err(error) if self.tls.is_some() && may_fall_back(error.kind()) => error,
            opened => return Ok((opened?, None)),
        };
        let Some((_, plain)) = self.addresses.iter().zip(&self.plain).find(|(known, _)| *known == address) else {
            return Err(refused);
        };
        match ReplicaConnection::open(plain, None).await {
            Ok(connection) => Ok((connection, Some(refused))),
            Err(_) => Err(refused),
        }
    }

    /// Returns the TLS connector for a web port.
    fn web_tls(&self) -> Result<Arc<dyn Tls>, Failure> {
        let [cert, ca] = &self.trusted;
        self.tls.clone().map_or_else(|| ClientTls::trusting(cert.as_deref(), ca.as_deref()), Ok)
    }

    /// Returns advice for when no replica answers. It suggests `plainsong cluster` only for replicas on this machine that no service runs,
    /// because the service could not open the files that this command creates as root.
    pub fn start_advice(&self, file: &Path) -> &'static str {
        let is_here = |address: &String| address.starts_with("127.") || address.starts_with("localhost:");
        if !self.is_complete {
            "start them, or name another replica with --server"
        } else if plainsong_server::config::is_in_image() {
            "start their containers, and run this in one of them"
        } else if !file.starts_with("/etc") && self.addresses.iter().all(is_here) {
            "start the cluster with `plainsong cluster`, or name a replica with --server"
        } else {
            "start the replicas on their hosts, with `systemctl start plainsong@ID`"
        }
    }

    /// Returns the options for a client of these replicas.
    pub fn options(self) -> ClientOptions {
        let mut options = ClientOptions::new(self.addresses);
        options.learn_servers = !self.is_complete;
        options.tls = self.tls;
        options
    }
}

/// Returns the value of an environment variable, or `None` if it is unset or empty.
pub fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Validates the `HOST:PORT` of a replica's port for clients.
fn address(text: &str) -> Result<String, String> {
    with_port(text, 5001)
}

/// Validates the `HOST:PORT` of a replica's internal port.
pub fn internal_address(text: &str) -> Result<String, String> {
    with_port(text, 7001)
}

/// Validates the `HOST:PORT` at which the gateway listens for IRC clients.
pub fn irc_address(text: &str) -> Result<String, String> {
    with_port(text, 6667)
}

/// Validates a `HOST:PORT`, because a malformed one would look like a replica that is down. `usual` is the example port in the error.
fn with_port(text: &str, usual: u16) -> Result<String, String> {
    let is_port = |port: &str| port.parse().is_ok_and(|port: u16| port > 0);
    let why = match text.rsplit_once(':') {
        Some((host, port)) if is_host(without_brackets(host)) && is_port(port) => return Ok(text.to_owned()),
        _ if text.contains("://") => "is a URL",
        _ if text.contains([' ', ';']) => "has no comma between two addresses",
        _ if is_host(without_brackets(text)) => "has no port",
        _ => "is not an address",
    };
    let named = without_password(text);
    Err(format!("{named:?} {why}: write HOST:PORT, as in chat.example:{usual} or [::1]:{usual}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_type_them() {
        for (list, addresses) in [
            ("a:1, b:2,,", &["a:1", "b:2"][..]),
            ("[::1]:5001", &["[::1]:5001"]),
            ("::1:5001", &["::1:5001"]),
            ("my_host.example.:65535", &["my_host.example.:65535"]),
        ] {
            assert_eq!(Servers::named(list).expect(list).addresses, addresses);
        }
    }

    #[test]
    fn a_mistyped_address_is_a_usage_error_and_not_an_outage() {
        for (list, why) in [
            ("http://127.0.0.1:8001", "\"http://127.0.0.1:8001\" is a URL: write HOST:PORT"),
            ("https://cron:secret@a.example/rooms", "\"…@a.example/rooms\" is a URL"),
            ("TLS://a:1", "is a URL"),
            ("a:1,chat.example", "\"chat.example\" has no port"),
            ("127.0.0.1", "has no port"),
            ("2001:db8::5", "has no port"),
            ("[::1]", "has no port"),
            ("tls://a", "\"a\" has no port"),
            ("a:1 b:2", "has no comma"),
            ("a:1;b:2", "has no comma"),
            ("a:1b:2", "is not an address"),
            ("a:0", "is not an address"),
            ("a:65536", "is not an address"),
            ("a:5001/", "is not an address"),
            (":5001", "is not an address"),
            (",", "no replica address was given"),
        ] {
            let refused = Servers::named(list).expect_err(list);
            assert!(refused.exit() == Exit::Usage && refused.to_string().contains(why), "{list}: {refused}");
        }
    }

    #[test]
    fn addresses_on_the_command_line_need_no_config() {
        let named = ["a:1".to_owned()];
        let servers = Servers::find(&named, Path::new("/no/such/file")).expect("named");
        assert_eq!(servers.addresses, named);
        assert!(servers.options().learn_servers, "it may be one of many");
    }

    #[test]
    fn the_cluster_command_is_suggested_only_for_a_local_trial() {
        let says = |addresses: &[&str], is_complete, file: &str| {
            let addresses = addresses.iter().map(|&address| address.to_owned()).collect();
            let servers = Servers { addresses, is_complete, ..Servers::default() };
            servers.start_advice(Path::new(file)).split('`').nth(1).unwrap_or_default()
        };
        let here = ["127.0.0.1:5001", "localhost:5002"];
        assert_eq!(says(&here, true, ""), "plainsong cluster");
        assert_eq!(says(&here, true, "config.yaml"), "plainsong cluster");
        let service = "systemctl start plainsong@ID";
        assert_eq!(says(&here, true, "/etc/plainsong/config.yaml"), service);
        assert_eq!(says(&["127.0.0.1:5001", "10.0.0.2:5001"], true, "config.yaml"), service);
        assert_eq!(says(&here, false, "config.yaml"), "", "they are not those of the config");
    }

    #[test]
    fn a_client_speaks_tls_with_all_replicas_or_with_none() {
        let find = |named: &[&str]| {
            Servers::find(
                &named.iter().map(|&address| address.to_owned()).collect::<Vec<_>>(),
                Path::new("/no/such/file"),
            )
        };
        let servers = find(&["tls://a:1", "tls://b:2"]).expect("named");
        assert_eq!((servers.addresses.join(","), servers.tls.is_some()), ("a:1,b:2".to_owned(), true));
        assert!(find(&["a:1", "b:2"]).expect("named").tls.is_none());
        assert!(find(&["tls://a:1", "b:2"]).is_err_and(|failure| failure.exit() == Exit::Usage));
    }
}
