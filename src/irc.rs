//! `plainsong irc`: runs the IRC gateway as a separate process, so that IRC connections survive the failure of a replica.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use plainsong_client::Resolver;
use plainsong_command::access::Servers;
use plainsong_command::{Exit, Failure, block_on};
use plainsong_server::config::TlsConfig;
use plainsong_server::{Certificates, IrcListener, descriptors};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::LocalSet;

/// The maximum number of IRC connections. It equals a replica's default limit on connections.
const CONNECTIONS_MAX: u64 = 20_000;
/// The file descriptors that one IRC client needs: its own connection, one to a replica, and one that probes that replica. While the
/// replica has no leader, the client also tries to connect to each of the other replicas.
const DESCRIPTORS_EACH: u64 = 3;

pub(super) const HELP: &str = "\
Add this machine's address to `web.proxies` in the replicas' config. Otherwise their per-address limits treat all IRC clients as one. \
To run the gateway inside a replica instead, set `irc_port` in the config.

Examples:
  plainsong irc --listen 127.0.0.1:6667
  plainsong irc --listen 0.0.0.0:6697 --cert fullchain.pem --key privkey.pem";

/// The arguments of `plainsong irc`.
#[derive(Debug, Args)]
pub struct IrcArgs {
    /// The address on which to listen for IRC clients
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:6667", value_parser = plainsong_command::access::irc_address)]
    pub listen: String,
    /// Connect to this replica instead of those in the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
    /// Require TLS from IRC clients, using the certificate in this PEM file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "key")]
    pub cert: Option<PathBuf>,
    /// The PEM file with the private key for --cert
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "cert")]
    pub key: Option<PathBuf>,
}

/// Runs the IRC gateway until the process receives SIGTERM or SIGINT. `file` is the config file.
pub fn run(args: &IrcArgs, file: &Path) -> Result<(), Failure> {
    let servers = Servers::find(&args.servers, file)?;
    let replicas = servers.clone().options();
    let connections_max = (descriptors::spare() / DESCRIPTORS_EACH).clamp(1, CONNECTIONS_MAX) as usize;
    block_on(LocalSet::new().run_until(async {
        let files =
            args.cert.clone().zip(args.key.clone()).map(|(cert, key)| TlsConfig { cert, key, ..TlsConfig::default() });
        let certificates = files.map(|files| Certificates::watch(files, Vec::new())).transpose();
        let certificates = certificates.map_err(|error| Failure::of(Exit::Config, &error))?;
        let unusable = |error| Failure::new(Exit::Unavailable, format!("cannot listen on {}: {error}", args.listen));
        let addresses = Resolver::global().addresses(&args.listen).await.map_err(unusable)?;
        let listener = TcpListener::bind(&addresses[..]).await.map_err(unusable)?;
        let mut term = signal(SignalKind::terminate())?;
        let mut int = signal(SignalKind::interrupt())?;
        let address = listener.local_addr()?;
        if certificates.is_none() && !address.ip().is_loopback() {
            log::warn!("other machines can reach {address}, where passwords are not encrypted: use --cert and --key");
        }
        servers.warn_if_exposed().await;
        log::info!("serving IRC clients on {address}");
        tokio::select! {
            () = IrcListener::new(certificates).serve_alone(listener, replicas, connections_max) => {}
            _ = term.recv() => {}
            _ = int.recv() => {}
        }
        Ok(())
    }))?
}
