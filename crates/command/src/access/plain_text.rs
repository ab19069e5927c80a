//! Warns before a password crosses the internet unencrypted.

use std::net::IpAddr;
use std::sync::Once;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use plainsong_client::Resolver;
use tokio::time::timeout;

use super::Servers;
use crate::output;

/// How long a command waits for DNS, so that the warning comes before its other output. The connection needs the same lookup.
const LOOKUP_WAIT_MAX: Duration = Duration::from_secs(2);

/// Returns whether an address is reached over the internet: it is not one of this machine, of a private network, or of a carrier or VPN
/// (100.64.0.0/10).
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => {
            let is_shared = ip.octets()[0] == 100 && (64..128).contains(&ip.octets()[1]);
            !(ip.is_loopback() || ip.is_unspecified() || ip.is_private() || ip.is_link_local() || is_shared)
        }
        IpAddr::V6(ip) => {
            !(ip.is_loopback() || ip.is_unspecified() || ip.is_unique_local() || ip.is_unicast_link_local())
        }
    }
}

/// Prints a warning if `server` has a public address. Call it before a password is sent there in plain text. It warns once in a process.
pub(super) fn warn_if_public(server: &str, address: IpAddr) {
    static WARNED: Once = Once::new();
    if is_public(address) {
        WARNED.call_once(|| {
            output::print_stderr(&format!(
                "warning: the connection to {server} is not encrypted, and its address is public, so others can read passwords and \
                 messages: give the replicas a certificate and a `tls_port`, and connect to tls://HOST:PORT"
            ));
        });
    }
}

impl Servers {
    /// Prints a warning if connections to these replicas are in plain text, and one of them has a public address.
    pub async fn warn_if_exposed(&self) {
        if self.tls.is_some() {
            return;
        }
        let check = |server: &String| {
            let server = server.clone();
            tokio::spawn(async move {
                let addresses = Resolver::global().addresses(&server).await.unwrap_or_default();
                addresses.iter().for_each(|address| warn_if_public(&server, address.ip()));
            })
        };
        // The other tasks go on. Each ends with its lookup, and so before a connection to that replica can be open.
        let _ = timeout(LOOKUP_WAIT_MAX, FuturesUnordered::from_iter(self.addresses.iter().map(check)).next()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_on_the_internet_are_public() {
        let is_public = |address: &str| is_public(address.parse().expect("an address"));
        for public in ["192.0.2.1", "100.128.0.1", "172.32.0.1", "2001:db8::1", "::ffff:198.51.100.2"] {
            assert!(is_public(public), "{public}");
        }
        for private in
            ["127.0.0.1", "10.1.2.3", "172.31.0.1", "192.168.0.1", "100.100.1.1", "::1", "fd00::1", "::ffff:10.0.0.1"]
        {
            assert!(!is_public(private), "{private}");
        }
    }
}
