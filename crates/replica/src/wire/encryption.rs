//! Decides which connections between replicas must be encrypted.
//!
//! Each end decides by the two addresses of its connection, and by nothing that the other end says. So no relay can prevent encryption:
//!
//! - A dialer that sees two machines speaks only TLS.
//! - An acceptor refuses a plain greeting, unless it sees one machine.
//! - If a plain greeting is refused for this reason, the dialer tries again with TLS. This happens if the two ends see different addresses,
//!   as with a forwarded port. A false refusal does no harm, because it only leads to encryption.
//!
//! Host names are not used, because they can change, and a host can have several addresses. A tunnel therefore looks like one machine, and
//! needs `peer_tls: always`.

use core::net::IpAddr;

/// Whether a connection between these two addresses certainly stays within one machine.
pub fn is_same_host(here: IpAddr, there: IpAddr) -> bool {
    let here = here.to_canonical();
    let there = there.to_canonical();
    // Kernels drop packets from outside whose source is the receiver's own address.
    here == there || here.is_loopback() && there.is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_or_equal_addresses_count_as_the_same_host() {
        let one = |here: &str, there: &str| {
            let [here, there]: [IpAddr; 2] = [here, there].map(|text| text.parse().expect("an address"));
            assert_eq!(is_same_host(here, there), is_same_host(there, here), "both ends see the same");
            is_same_host(here, there)
        };
        for (here, there) in [
            ("127.0.0.1", "127.0.0.1"),
            ("127.0.0.1", "127.0.1.1"),
            ("::1", "::1"),
            ("::ffff:127.0.0.1", "127.0.0.1"),
            ("10.0.0.1", "10.0.0.1"),
            ("::ffff:10.0.0.1", "10.0.0.1"),
            ("2001:db8::1", "2001:db8::1"),
        ] {
            assert!(one(here, there), "{here} {there}");
        }
        for (here, there) in [
            ("10.0.0.1", "10.0.0.2"),
            ("10.0.0.1", "127.0.0.1"),
            ("2001:db8::1", "2001:db8::2"),
            ("fe80::1", "fe80::2"),
            ("0.0.0.0", "127.0.0.1"),
            ("192.0.2.1", "::1"),
        ] {
            assert!(!one(here, there), "{here} {there}");
        }
    }
}
