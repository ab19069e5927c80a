//! Which clients may read `/metrics`: programs on this machine, and those that `web.metrics` adds.
//!
//! A request that came through a proxy is judged by the address that the proxy names, and only if `web.proxies` lists the proxy.

use core::net::IpAddr;

use hyper::header::{FORWARDED, HOST, HeaderMap, HeaderValue};
use plainsong_web::origins::names_machine;

use super::proxies::{FORWARDED_FOR, Network, is_listed};

/// The clients that may read `/metrics`, as set by `web.metrics`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetricsAccess {
    /// This machine, and clients at these addresses.
    Listed(Vec<Network>),
    /// Every client.
    Everybody,
}

/// The addresses and headers of a request, by which access to `/metrics` is decided.
#[derive(Clone, Copy, Debug)]
pub struct WebRequest<'a> {
    /// The address of the other end of the connection.
    pub peer: IpAddr,
    /// Whether the kernel knows `peer` as an address of this machine. It may differ from `here`, because a connection
    /// to one local address can come from another.
    pub is_own: bool,
    /// The local address of the connection.
    pub here: IpAddr,
    /// The `host:port` of this replica's web port in the config.
    pub own: &'a str,
    /// The client's address: `peer`, or the one that a proxy in `web.proxies` has named.
    pub client: IpAddr,
    /// The request's headers.
    pub headers: &'a HeaderMap,
}

impl MetricsAccess {
    /// Checks whether the request may read the metrics. The error is the reason to show to the client.
    pub fn check_access(&self, asked: WebRequest<'_>) -> Result<(), String> {
        let Self::Listed(networks) = self else { return Ok(()) };
        let WebRequest { peer, own, client, .. } = asked;
        if asked.is_forwarded() && client == peer {
            return Err(format!(
                "this came through a proxy at {peer}: add it to `web.proxies`, and its client to `web.metrics`, in config.yaml"
            ));
        }
        if is_listed(networks, client) || asked.is_local_client() && asked.is_under_own_name() {
            return Ok(());
        }
        Err(if asked.is_local_client() {
            format!("programs on this machine read this under the name {own}")
        } else {
            format!("{client} may not read this: add it to `web.metrics` in config.yaml")
        })
    }
}

impl WebRequest<'_> {
    fn is_forwarded(&self) -> bool {
        self.headers.contains_key(FORWARDED) || self.headers.contains_key(FORWARDED_FOR)
    }

    /// Whether the client runs on this machine. The kernel drops packets from outside whose source is one of its own addresses.
    fn is_local_client(&self) -> bool {
        let peer = self.peer.to_canonical();
        !self.is_forwarded() && (self.is_own || peer.is_loopback() || peer == self.here.to_canonical())
    }

    /// Returns whether the `Host` header names this machine. This guards against DNS rebinding: the owner of any domain can point it at
    /// this machine, and then read responses in a browser that runs here.
    fn is_under_own_name(&self) -> bool {
        let host = self.headers.get(HOST).map_or(Ok("localhost"), HeaderValue::to_str);
        host.is_ok_and(|host| names_machine(host, self.here, self.own))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: &str = "10.0.0.2";
    /// Another address of this machine.
    const ALSO_HERE: &str = "10.0.0.20";

    fn listed(networks: &[&str]) -> MetricsAccess {
        MetricsAccess::Listed(networks.iter().map(|text| text.parse().expect("a network")).collect())
    }

    /// What a client is told. `host` is its `HostStats`, `proxied` a further header with the client that it names.
    fn said(readers: &MetricsAccess, peer: &str, host: &str, proxied: Option<(&str, &str)>) -> String {
        let ip = |text: &str| text.parse::<IpAddr>().expect("an address");
        let mut headers = HeaderMap::new();
        if !host.is_empty() {
            headers.insert(HOST, host.parse().expect("a header"));
        }
        let mut client = ip(peer);
        if let Some((header, behind)) = proxied {
            headers.extend([(header.parse().ok(), behind.parse().expect("a header"))]);
            client = ip(behind);
        }
        let (peer, here, is_own) = (ip(peer), ip(HERE), peer == ALSO_HERE);
        let asked = WebRequest { peer, is_own, here, own: "db1.lan:8001", client, headers: &headers };
        readers.check_access(asked).err().unwrap_or_default()
    }

    /// With a LAN address as `host`, no client has a loopback address.
    #[test]
    fn a_local_program_can_read_metrics_at_any_address_of_the_machine() {
        let readers = listed(&[]);
        for peer in [HERE, ALSO_HERE, "::ffff:10.0.0.2", "127.0.0.1", "::1"] {
            for host in ["", "10.0.0.2:8001", "127.0.0.1:8001", "[::1]", "localhost:9", "db1.lan:8001", "DB1.lan:8001"]
            {
                assert_eq!(said(&readers, peer, host, None), "", "{peer} {host}");
            }
            for host in ["evil.example:8001", "db1.lan", "10.0.0.3:8001", "a b"] {
                assert!(said(&readers, peer, host, None).contains("under the name db1.lan:8001"), "{peer} {host}");
            }
        }
        assert!(said(&readers, "10.0.0.3", "localhost", None).starts_with("10.0.0.3 may not read this"));
    }

    #[test]
    fn other_machines_can_read_metrics_from_the_listed_addresses() {
        let readers = listed(&["10.0.0.9", "192.168.0.0/16"]);
        for (peer, may) in [("10.0.0.9", true), ("192.168.7.7", true), ("::ffff:10.0.0.9", true), ("10.0.0.8", false)] {
            assert_eq!(said(&readers, peer, "metrics.lan:8001", None).is_empty(), may, "{peer}");
        }
        assert_eq!(said(&MetricsAccess::Everybody, "10.0.0.8", "any.example", Some(("forwarded", "10.0.0.8"))), "");
    }

    /// The address of a proxy says nothing about its clients.
    #[test]
    fn through_a_proxy_the_address_of_the_client_counts() {
        let readers = listed(&["10.0.0.9", "10.0.0.7"]);
        for header in ["x-forwarded-for", "forwarded"] {
            let through = |peer, client| said(&readers, peer, "10.0.0.2:8001", Some((header, client)));
            assert_eq!(through("10.0.0.7", "10.0.0.9"), "", "web.proxies lists it");
            assert!(through("10.0.0.7", "10.0.0.8").starts_with("10.0.0.8 may not"));
            for unlisted in ["10.0.0.7", "127.0.0.1", HERE] {
                assert!(through(unlisted, unlisted).contains("a proxy at"), "{unlisted}");
            }
            assert!(through("127.0.0.1", HERE).starts_with("10.0.0.2 may not"), "it is this machine's proxy");
        }
    }
}
