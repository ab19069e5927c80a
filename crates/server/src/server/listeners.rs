//! Opens the ports for clients: `port`, `tls_port`, `web_port`, `irc_port` and `http_port`.
//!
//! The ports with TLS do not listen before the first automatic certificate. A browser tries the next address of a name if a connection is
//! refused, but not if a handshake fails. A self-signed certificate would teach people to click through a warning. The replica starts all
//! the same, because its peers need its vote and its `http_port` to get their certificates.

use std::net::TcpListener;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use actix::Addr;
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::events::Event;
use plainsong_replica::session::{CompanyLogin, ListingPool, SessionConfig, Standing};
use tokio::sync::watch;

use super::{OpenReplica, ServerError, from_config};
use crate::actors::clients::client_listener::{ClientPorts, ConnectionSettings, PortProtocol, SessionFactory};
use crate::actors::clients::irc::IrcListener;
use crate::actors::envelope::ActorSender;
use crate::actors::links::Identity;
use crate::actors::replicator::Replicator;
use crate::actors::session::SessionRecipients;
use crate::actors::threads::files::FileThreads;
use crate::actors::threads::hasher::Hasher;
use crate::actors::threads::matcher::Matcher;
use crate::actors::threads::sign_ins;
use crate::actors::web::HttpListener;
use crate::actors::web::certificates::Certificates;
use crate::actors::web::relay::Relay;
use crate::company_login::Provider;
use crate::config::{Audience, FIREWALL_FILE, ReplicaConfig, TlsConfig};

/// Connections that wait in the kernel to be accepted.
const BACKLOG: i32 = 1024;
/// The pause between two attempts to listen at a port that another program has taken meanwhile.
const LISTEN_PAUSE: Duration = Duration::from_secs(10);
/// The runtime directory of `plainsong-firewall.service`, which exists once the rules are loaded. A replica may not ask nftables itself.
const FIREWALL_MARK: &str = "/run/plainsong-firewall";

pub(super) struct Listeners {
    lines: TcpListener,
    secure_lines: Option<TcpListener>,
    web: Option<TcpListener>,
    irc: Option<TcpListener>,
    http: Option<TcpListener>,
    /// Whether the ports with TLS are bound, but do not listen yet.
    lacks_certificate: bool,
}

impl Listeners {
    pub(super) fn bind(replica: &ReplicaConfig, lacks_certificate: bool) -> Result<Self, ServerError> {
        let secure = |port: Option<u16>| port.map(|port| open_socket(replica, port, !lacks_certificate)).transpose();
        Ok(Self {
            lacks_certificate,
            lines: bind(replica, replica.port)?,
            secure_lines: secure(replica.tls_port)?,
            web: secure(replica.web_port)?,
            irc: secure(replica.irc_port)?,
            http: replica.http_port.map(|port| bind(replica, port)).transpose()?,
        })
    }
}

/// Opens one of the replica's ports.
pub(super) fn bind(replica: &ReplicaConfig, port: u16) -> Result<TcpListener, ServerError> {
    open_socket(replica, port, true)
}

fn open_socket(replica: &ReplicaConfig, port: u16, listens: bool) -> Result<TcpListener, ServerError> {
    let address = replica.listening(port).map_err(|error| {
        ServerError::Config(format!("host {:?} has no address: {error}; correct it, or set `bind`", replica.host))
    })?;
    let listening = || -> io::Result<TcpListener> {
        let domain = if address.is_ipv4() { socket2::Domain::IPV4 } else { socket2::Domain::IPV6 };
        let socket = socket2::Socket::new(domain, socket2::Type::STREAM, None)?;
        // A restarted replica can use its port again at once.
        socket.set_reuse_address(true)?;
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        if listens {
            socket.listen(BACKLOG)?;
        }
        Ok(socket.into())
    };
    listening().map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => ServerError::PortTaken(address.to_string()),
        io::ErrorKind::AddrNotAvailable => ServerError::Config(format!(
            "{address} is not an address of this machine: correct `host`, or set `bind` to one that is"
        )),
        io::ErrorKind::PermissionDenied => ServerError::PortClosed(address.to_string()),
        _ => ServerError::System { what: "cannot listen", source },
    })
}

/// Begins to listen at a bound socket when the first certificate has arrived.
async fn listen_with_certificate(
    socket: TcpListener,
    certificates: Certificates,
    address: String,
) -> tokio::net::TcpListener {
    log::info!("{address} stays closed until this replica has a certificate");
    certificates.wait_for_first().await;
    loop {
        let listening = socket2::SockRef::from(&socket).listen(BACKLOG).and_then(|()| socket.try_clone());
        match listening.and_then(tokio::net::TcpListener::from_std) {
            Ok(listener) => {
                log::info!("serving clients on {address}");
                return listener;
            }
            Err(error) => log::error!("cannot listen on {address}: {error}; trying again in {LISTEN_PAUSE:?}"),
        }
        tokio::time::sleep(LISTEN_PAUSE).await;
    }
}

/// Returns whether the firewall rules next to the config `file` are loaded, and close `port`.
fn is_behind_firewall(file: &Path, port: u16) -> bool {
    let closes = |rule: &str| rule.ends_with(" drop") && rule.split([' ', ',']).any(|word| word.parse() == Ok(port));
    let rules = fs::read_to_string(file.with_file_name(FIREWALL_FILE)).unwrap_or_default();
    Path::new(FIREWALL_MARK).exists()
        && rules.lines().filter_map(|line| line.split('#').next()).map(str::trim).any(closes)
}

impl OpenReplica<'_> {
    /// Starts accepting clients at all of the replica's client ports.
    pub(super) fn open_listeners(
        &self,
        replicator: &Addr<Replicator>,
        matcher: Matcher,
        files: FileThreads,
        identity: &Identity,
    ) -> Result<(ClientPorts, watch::Sender<ConnectionSettings>, Rc<Relay>), ServerError> {
        let shared = &identity.shared;
        let config = self.config;
        let me = self.replica;
        let system = |what| move |source| ServerError::System { what, source };
        let start_sign_ins = |login| {
            let authorities = config.own_authorities().map_err(|error| ServerError::Config(error.to_string()))?;
            sign_ins::start(Provider::new(login, authorities)).map_err(system("cannot start a thread"))
        };
        let links = SessionRecipients {
            sign_ins: config.login.clone().map(start_sign_ins).transpose()?,
            opened: replicator.clone().recipient(),
            replicator: ActorSender::to(replicator),
            hasher: Hasher::open().map_err(system("cannot start a thread"))?,
            matcher,
        };
        let session = SessionConfig {
            replica: me.id,
            cluster: config.cluster.clone(),
            cluster_id: Arc::clone(&shared.cluster),
            line_bytes: config.limits.line_bytes as usize,
            list: config.limits.list as usize,
            require_password: config.accounts.require_password,
            hides_names: config.accounts.names == Audience::Members,
            standing: if config.accounts.signup.is_some() { Standing::Unjudged } else { Standing::Local },
            company_login: Arc::new(CompanyLogin {
                redirect_uris: config.redirect_uris(),
                issuer: config.login.as_ref().map(|login| login.issuer.clone()).unwrap_or_default(),
                key: identity.access.credentials.key_for("vouchers"),
            }),
            requests_per_second: None,
            quota: from_config::quota(config),
            push_hosts: from_config::push_hosts(config),
            host_setup: Arc::clone(&self.file.host_setup),
            listings: ListingPool::default(),
            idle: None,
            send_only: false,
            keeps_alerts: None,
        };
        let (connection_settings, limits) = watch::channel(self.file.connection_settings(session));
        let session_factory = Rc::new(SessionFactory::new(limits, links, config.web.networks()));
        let relay = Rc::new(Relay::new(identity.clone(), Rc::clone(&session_factory), replicator.clone().recipient()));
        let watch = |files: &TlsConfig| Certificates::watch(files.clone(), config.secure_hosts(me));
        let certificates = config.certificate().map(watch).transpose();
        let certificates = certificates.map_err(|error| ServerError::Config(error.to_string()))?;
        let certificates = certificates.or_else(|| self.acme.map(|acme| acme.certificates.clone()));
        if let Some(certificates) = certificates.clone() {
            let events = ActorSender::to(replicator);
            actix_rt::spawn(
                certificates.report_details(move |what, value| events.do_send(Event::HostDetail(what, value))),
            );
        }
        let mut client_ports = ClientPorts::new(Rc::clone(&session_factory));
        let awaited = certificates.clone().filter(|_| self.clients.lacks_certificate);
        let mut open = |listener: &TcpListener, port: PortProtocol, address: &str| {
            if let Some(awaited) = &awaited
                && !matches!(port, PortProtocol::Lines | PortProtocol::PlainHttp(_))
            {
                let socket = listener.try_clone().map_err(system("cannot listen"))?;
                client_ports.open_later(listen_with_certificate(socket, awaited.clone(), address.to_owned()), port);
                return Ok(());
            }
            let listener = listener.try_clone().and_then(tokio::net::TcpListener::from_std);
            client_ports.open(listener.map_err(system("cannot listen"))?, port);
            log::info!("serving clients on {address}");
            Ok::<_, ServerError>(())
        };
        open(&self.clients.lines, PortProtocol::Lines, &me.client_address())?;
        if let (Some(listener), Some(certificates)) = (&self.clients.secure_lines, &certificates) {
            open(listener, PortProtocol::SecureLines(certificates.clone()), &me.tls_address().unwrap_or_default())?;
        }
        if let Some(listener) = &self.clients.irc {
            open(
                listener,
                PortProtocol::Irc(IrcListener::new(certificates.clone())),
                &config.irc_url(me).unwrap_or_default(),
            )?;
        }
        if let Some(listener) = &self.clients.web {
            let settings = from_config::web_settings(config, ReplicaId(me.id));
            let web = HttpListener::new(
                settings,
                session_factory,
                replicator.clone().recipient(),
                identity.clone(),
                certificates,
                files,
                Rc::clone(&relay),
            );
            open(listener, PortProtocol::Web(Rc::new(web)), &config.web_url(me).unwrap_or_default())?;
            if let Some((key, url)) = config.public_site(me).filter(|_| config.accounts.signup.is_none()) {
                log::info!(
                    "{url} (`{key}`) is public and `accounts.signup` is not set, so the web port allows no sign-up, and no login \
                     without a password"
                );
            }
        }
        if let (Some(listener), Some(port)) = (&self.clients.http, me.http_port) {
            let plain_http = from_config::plain_http(config, me, self.acme.map(|acme| acme.thumbprint.clone()));
            open(listener, PortProtocol::PlainHttp(Rc::new(plain_http)), &format!("http://{}", me.address(port)))?;
        }
        if let Some((key, address)) = me.exposed()
            && !is_behind_firewall(self.file.path, me.port)
        {
            let advice = if me.tls_port.is_some() { "close it in the firewall" } else { "use `tls_port`" };
            log::warn!(
                "other machines can reach {}, which is not encrypted (`{key}` is {address}): on a network that you do not trust, \
                 {advice}",
                me.client_address()
            );
        }
        Ok((client_ports, connection_settings, relay))
    }
}
