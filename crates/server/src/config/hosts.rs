//! The address to which a replica's host name resolves on this machine, and whether others can reach it.

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};

use plainsong_client::Resolver;

use super::{Config, ReplicaConfig};

impl ReplicaConfig {
    /// Returns the socket address on which the replica listens for `port`. Its IP address is the replica's `bind`
    /// setting, or else one that its `host` setting resolves to. Unless an earlier lookup is remembered, DNS can block
    /// for seconds.
    pub fn listening(&self, port: u16) -> io::Result<SocketAddr> {
        match self.web_bind.filter(|_| self.web_port == Some(port)).or(self.bind) {
            Some(ip) => Ok(SocketAddr::new(ip, port)),
            None => own_address(Resolver::global(), &self.address(port)),
        }
    }
}

/// Resolves this machine's own host name. A remembered address that the machine does not have any more is ignored.
fn own_address(resolver: &Resolver, server: &str) -> io::Result<SocketAddr> {
    let known = resolver.addresses_blocking(server)?;
    let found = if preferred(&known).is_some_and(is_local) { known } else { resolver.look_up_blocking(server)? };
    preferred(&found).ok_or_else(|| io::ErrorKind::NotFound.into())
}

/// Returns whether this machine has the IP address of this socket address.
#[must_use]
pub fn is_local(mut address: SocketAddr) -> bool {
    address.set_port(0);
    UdpSocket::bind(address).is_ok()
}

/// Returns whether `public` may be this machine's address at a NAT: it is a public one, and this machine would reach it from a private one.
#[must_use]
pub fn is_behind_nat(public: IpAddr) -> bool {
    let is_private =
        |ip| matches!(ip, IpAddr::V4(ip) if ip.is_private() || ip.octets()[0] == 100 && ip.octets()[1] & 0xc0 == 64);
    // Connecting a UDP socket only chooses the route, and sends nothing.
    let source = || {
        UdpSocket::bind("0.0.0.0:0").and_then(|socket| socket.connect((public, 9)).and_then(|()| socket.local_addr()))
    };
    !is_private(public) && source().is_ok_and(|source| is_private(source.ip()))
}

/// The first address, but for `localhost` the IPv4 one. On many systems `localhost` is also `::1`, which comes first,
/// and clients that connect to 127.0.0.1 would fail.
fn preferred(found: &[SocketAddr]) -> Option<SocketAddr> {
    let first = *found.first()?;
    let ipv4 = found.iter().copied().find(|at| at.is_ipv4() && at.ip().is_loopback());
    Some(if first.ip().is_loopback() { ipv4.unwrap_or(first) } else { first })
}

impl Config {
    /// Returns whether a replica belongs on this machine: its data is here, or its `host` is an address of this machine. This may block on
    /// DNS.
    #[must_use]
    pub fn runs_here(&self, replica: &ReplicaConfig) -> bool {
        let addresses = || Resolver::global().addresses_blocking(&replica.client_address()).unwrap_or_default();
        self.replica_dir(replica.id).exists() || addresses().into_iter().any(is_local)
    }

    /// Returns a warning for the operator if a replica's host name does not resolve on this machine, or resolves to an address that others
    /// cannot use. This may block on DNS.
    #[must_use]
    pub fn host_warning(&self, replica: &ReplicaConfig) -> Option<String> {
        match Resolver::global().addresses_blocking(&replica.client_address()) {
            Ok(found) => self.resolution_warning(replica, &found.iter().map(SocketAddr::ip).collect::<Vec<_>>()),
            Err(error) => {
                self.resolution_warning(replica, &[]).map(|warning| format!("{warning}, or repair DNS: {error}"))
            }
        }
    }

    fn resolution_warning(&self, replica: &ReplicaConfig, found: &[IpAddr]) -> Option<String> {
        let ReplicaConfig { id, host, bind, .. } = replica;
        let Some(first) = found.first() else {
            return Some(format!("replica {id}: {host:?} has no address on this machine: correct `host`"));
        };
        if first.is_unspecified() {
            return Some(format!(
                "replica {id}: clients and replicas cannot connect to {host} from another machine: write `bind: {host}`, and its name \
                 or address as `host`"
            ));
        }
        let is_elsewhere = |other: &ReplicaConfig| other.host != *host && other.has_public_host();
        let is_hidden = bind.is_none()
            && replica.has_public_host()
            && found.iter().all(IpAddr::is_loopback)
            && self.replicas.iter().any(is_elsewhere);
        is_hidden.then(|| {
            format!(
                "replica {id}: on this machine {host:?} is {first} (see /etc/hosts). If the replica runs here, no other machine \
                 reaches it: add `bind: 0.0.0.0` to its line"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(found: &[&str]) -> Vec<SocketAddr> {
        found.iter().map(|ip| SocketAddr::new(ip.parse().expect("an address"), 5001)).collect()
    }

    #[test]
    fn a_replica_on_localhost_is_found_at_127_0_0_1_also_where_the_name_is_ipv6_first() {
        let listening = |found: &[&str]| preferred(&addresses(found)).map(|at| at.ip().to_string());
        assert_eq!(listening(&["::1", "127.0.0.1"]).as_deref(), Some("127.0.0.1"));
        assert_eq!(listening(&["::1"]).as_deref(), Some("::1"));
        assert_eq!(listening(&["2001:db8::1", "10.0.0.1"]).as_deref(), Some("2001:db8::1"));
        assert_eq!(listening(&["127.0.1.1"]).as_deref(), Some("127.0.1.1"));
        assert_eq!(listening(&[]), None);
    }

    #[test]
    fn a_remembered_address_that_this_machine_no_longer_has_is_looked_up_again() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("addresses");
        std::fs::write(&file, "here.test 127.0.0.1\nmoved.test 192.0.2.1\n").expect("written");
        let resolver = Resolver::with_lookup(|_| Err(io::Error::other("no nameserver")));
        resolver.load(&file);
        assert_eq!(own_address(&resolver, "here.test:5001").expect("remembered").to_string(), "127.0.0.1:5001");
        let error = own_address(&resolver, "moved.test:5001").expect_err("outdated");
        assert!(error.to_string().contains("DNS lookup of moved.test failed"), "{error}");
    }

    /// Debian and Ubuntu write `127.0.1.1 own-name` to /etc/hosts.
    #[test]
    fn a_name_that_is_a_loopback_address_here_hides_the_replica_from_other_machines() {
        let warning_for = |hosts: [&str; 2], more: &str, found: &[&str]| {
            let [own, other] = hosts;
            let text = format!(
                "secret: long-enough-to-be-one\nreplicas:\n- {{id: 1, host: {own}, port: 1, internal_port: 2{more}}}\n\
                 - {{id: 2, host: {other}, port: 3, internal_port: 4}}\n"
            );
            let config = Config::parse(text.as_bytes()).expect("sound");
            let found: Vec<IpAddr> = addresses(found).iter().map(SocketAddr::ip).collect();
            config.resolution_warning(&config.replicas[0], &found).unwrap_or_default()
        };
        let warning = warning_for(["alpha", "beta"], "", &["127.0.1.1"]);
        assert!(warning.contains("\"alpha\" is 127.0.1.1") && warning.contains("bind: 0.0.0.0"), "{warning}");
        assert_eq!(warning_for(["alpha", "beta"], ", bind: 0.0.0.0", &["127.0.1.1"]), "");
        assert_eq!(warning_for(["alpha", "beta"], "", &["10.0.0.1"]), "");
        assert_eq!(warning_for(["alpha", "alpha"], "", &["127.0.1.1"]), "", "all on one machine");
        assert_eq!(warning_for(["localhost", "127.0.0.1"], "", &["::1", "127.0.0.1"]), "");
        assert!(warning_for(["alpha", "beta"], "", &[]).contains("\"alpha\" has no address"));
        assert!(warning_for(["0.0.0.0", "beta"], "", &["0.0.0.0"]).contains("write `bind: 0.0.0.0`"));
    }
}
