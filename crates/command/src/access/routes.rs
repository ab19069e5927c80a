//! Lets the operator's commands reach ports that this machine cannot reach at the replica's address.
//!
//! - A laptop is kept from the private ports by the hosts' firewalls. It reaches them through a [`Tunnel`].
//! - A host behind a NAT may be unable to reach its own public address. It reaches its replica on loopback.
//!
//! The address itself is always tried first. The routes are those of the whole process, so no command has code for them.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::{Either, select};
use plainsong_client::{Detour, Resolver};
use plainsong_server::config::{Config, ReplicaConfig, is_behind_nat};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::tunnel::Tunnel;
use super::via;
use crate::shell::Shell;
use crate::shell::template::{ReplicaLocation, has_placeholder};

/// How long the address itself is tried alone.
const HEAD_START: Duration = Duration::from_millis(250);
/// How long connections wait for the first login to a host. They do not wait for later attempts beyond their own limit.
pub const LOGIN_MAX: Duration = Duration::from_secs(10);
/// The shortest time between two logins to a host.
const LOGIN_INTERVAL: Duration = Duration::from_secs(10);

/// The routes by `host:port`.
static ROUTES: Mutex<BTreeMap<String, Arc<Route>>> = Mutex::new(BTreeMap::new());

/// The other way to the ports of one replica.
struct Route {
    replica: ReplicaConfig,
    /// The command that starts a relay on the replica's host, or `None` if that is this machine.
    command: Option<String>,
    login: Mutex<Option<Login>>,
    /// Whether this way has been the quicker one, so that the address need not be tried again.
    is_preferred: AtomicBool,
}

#[derive(Clone)]
struct Login {
    tunnel: Arc<Tunnel>,
    began: Instant,
    /// Until when connections wait for the first login.
    deadline: Instant,
}

/// Sets up the routes for the config `file`, with the remembered `--via`. A config that cannot be read is left to the command.
pub fn use_for_file(file: &Path) {
    // A pipe cannot be read twice.
    if file.is_file()
        && let Ok(config) = Config::load(file)
    {
        use_for(&config, via::choose(file, None).as_deref());
    }
}

/// Sets up the routes to the replicas of `config`. Without `via`, there are no tunnels.
pub fn use_for(config: &Config, via: Option<&str>) {
    let here: Vec<_> = config.replicas.iter().filter(|replica| config.replica_dir(replica.id).exists()).collect();
    let is_behind_proxy = !config.has_tls() && !config.web.proxies.is_empty();
    let is_private = |key| ["port", "internal_port"].contains(&key) || key == "web_port" && is_behind_proxy;
    let mut routes = BTreeMap::new();
    for replica in config.replicas.iter().filter(|replica| replica.exposed().is_some()) {
        let command = match (&here[..], via.filter(|via| has_placeholder(via))) {
            ([own], _) if own.id == replica.id && replica.bind.is_some() => None,
            ([], Some(via)) if let Ok(shell) = Shell::remote(&ReplicaLocation::of(replica), via) => {
                Some(shell.line(&format!("plainsong setup -i {} --relay", replica.id)))
            }
            _ => continue,
        };
        let route =
            Arc::new(Route { replica: replica.clone(), command, login: Mutex::default(), is_preferred: false.into() });
        let ports = replica.ports().filter(|(key, _)| route.command.is_none() || is_private(key));
        routes.extend(ports.map(|(_, port)| (replica.address(port), Arc::clone(&route))));
    }
    *ROUTES.lock().unwrap_or_else(PoisonError::into_inner) = routes;
    Resolver::global().use_detours(|server, limit| {
        let (route, server) = (find(server)?, server.to_owned());
        Some(Box::pin(async move { route.connect(&server, limit).await }) as Detour)
    });
}

fn find(server: &str) -> Option<Arc<Route>> {
    ROUTES.lock().unwrap_or_else(PoisonError::into_inner).get(server).cloned()
}

/// Returns whether a connection to `server`, which is `host:port`, may go through a tunnel.
pub fn has_tunnel(server: &str) -> bool {
    find(server).is_some_and(|route| route.command.is_some())
}

/// Returns the address at which this machine reaches `replica` if that runs here, behind a NAT with the address `public`.
pub fn inside_nat(replica: &ReplicaConfig, public: IpAddr) -> Option<IpAddr> {
    find(&replica.client_address()).filter(|route| route.command.is_none() && is_behind_nat(public))?;
    own_address(replica)
}

/// Returns the address at which a replica's own host reaches it, unless that is its `host`.
fn own_address(replica: &ReplicaConfig) -> Option<IpAddr> {
    replica.bind.map(|bind| if bind.is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { bind })
}

impl Route {
    /// Connects to `server` directly or by this route, whichever succeeds first.
    async fn connect(&self, server: &str, limit: Duration) -> io::Result<TcpStream> {
        if self.is_preferred.load(Ordering::Relaxed) {
            return self.take(server, limit).await;
        }
        let direct = pin!(Resolver::global().connect_directly(server, limit));
        let detour = pin!(async {
            sleep(HEAD_START).await;
            self.take(server, limit).await.inspect(|_| self.is_preferred.store(true, Ordering::Relaxed))
        });
        let is_answer = |result: &io::Result<TcpStream>| {
            result.as_ref().err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused)
        };
        let (direct, detour) = match select(direct, detour).await {
            Either::Left((Ok(stream), _)) => return Ok(stream),
            Either::Left((direct, detour)) => (direct, detour.await),
            Either::Right((detour, _)) if is_answer(&detour) => return detour,
            Either::Right((detour, direct)) => (direct.await, detour),
        };
        match (direct, detour) {
            (Err(_), detour) if is_answer(&detour) => detour,
            (Err(error), Err(other)) if self.command.is_some() => {
                Err(io::Error::new(error.kind(), format!("{error}; {other}")))
            }
            (direct, _) => direct,
        }
    }

    async fn take(&self, server: &str, limit: Duration) -> io::Result<TcpStream> {
        let port =
            server.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a route's name ends with a port");
        let address =
            own_address(&self.replica).map_or_else(|| server.to_owned(), |ip| SocketAddr::new(ip, port).to_string());
        let Some(command) = &self.command else {
            if !Resolver::global().addresses(server).await?.iter().any(|public| is_behind_nat(public.ip())) {
                return Err(ErrorKind::NotFound.into());
            }
            return Resolver::global().connect_directly(&address, limit).await;
        };
        let connecting = async {
            let Login { tunnel, deadline, .. } = self.log_in(command)?;
            let silent = |_| io::Error::new(ErrorKind::TimedOut, "the host does not answer");
            timeout_at(deadline.max(Instant::now() + limit), tunnel.wait_until_up()).await.map_err(silent)??;
            timeout(limit, tunnel.connect(&address)).await.map_err(silent)?
        };
        connecting.await.map_err(|error: io::Error| io::Error::new(error.kind(), format!("through --via: {error}")))
    }

    /// Returns the tunnel to the host. It starts one if there is none, or if the last has ended and it is time to try again.
    fn log_in(&self, command: &str) -> io::Result<Login> {
        let mut login = self.login.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(last) =
            login.as_ref().filter(|last| !last.tunnel.has_ended() || last.began.elapsed() < LOGIN_INTERVAL)
        {
            return Ok(last.clone());
        }
        let began = Instant::now();
        let deadline = login.as_ref().map_or(began + LOGIN_MAX, |last| last.deadline);
        Ok(login.insert(Login { tunnel: Tunnel::start(command)?, began, deadline }).clone())
    }
}
