//! Which connections may come from the internet. While `accounts.signup` is not set, those are strangers', and their sessions have fewer
//! rights.
//!
//! Every sign that is read here only takes rights away, so it counts from any peer.

use core::net::IpAddr;

use hyper::header::HeaderMap;
use plainsong_web::origins::host_of;

use super::proxies::{Network, is_listed};
use crate::config::without_brackets;

/// The domains that are kept for private networks, or are commonly used so, and do not exist on the internet.
const PRIVATE_DOMAINS: [&str; 7] = [".localhost", ".localdomain", ".local", ".internal", ".lan", ".home", ".home.arpa"];
/// The headers, besides `X-Forwarded-*`, that proxies and tunnels add to a request.
const FORWARDING_HEADERS: [&str; 5] = ["forwarded", "via", "x-real-ip", "cf-connecting-ip", "true-client-ip"];

/// Returns whether an address is a loopback, private, shared (100.64.0.0/10) or link-local one.
fn is_private(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => {
            let is_shared = matches!(ip.octets(), [100, 64..128, ..]);
            ip.is_loopback() || ip.is_private() || is_shared || ip.is_link_local()
        }
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// Returns whether a host name or an address may be reachable from the internet. DNS may answer differently there, so it is not asked: a
/// name is public unless it has no dot, or is in a private domain.
pub fn is_public_host(host: &str) -> bool {
    let host = without_brackets(host).trim_end_matches('.').to_ascii_lowercase();
    // `fe80::1%eth0` is an address on one network interface.
    match host.split('%').next().unwrap_or_default().parse() {
        Ok(address) => !is_private(address),
        Err(_) => host.contains('.') && !PRIVATE_DOMAINS.iter().any(|domain| host.ends_with(domain)),
    }
}

/// Returns whether the host of a `web_url`, or of one of `web.origins`, is public.
pub fn is_public_site(url: &str) -> bool {
    host_of(url).is_none_or(|host| is_public_host(&host))
}

/// Returns whether a connection from `peer` comes from outside: its address is public, or that of a proxy on another machine. At a
/// loopback address, a proxy cannot be told from the machine's other programs.
pub fn is_from_outside(proxies: &[Network], peer: IpAddr) -> bool {
    !is_private(peer) || is_listed(proxies, peer) && !peer.to_canonical().is_loopback()
}

/// Returns whether the headers of a request show that it has passed a proxy.
pub fn is_forwarded(headers: &HeaderMap) -> bool {
    headers.keys().any(|name| name.as_str().starts_with("x-forwarded-") || FORWARDING_HEADERS.contains(&name.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_and_private_addresses_that_are_no_proxies_are_inside() {
        let proxies = ["10.0.0.7", "127.0.0.1"].map(|text| text.parse().expect("a network"));
        let is_outside = |peer: &str| is_from_outside(&proxies, peer.parse().expect("an address"));
        let inside = "127.0.0.1 127.9.9.9 10.0.0.8 172.16.0.1 172.31.255.255 192.168.0.1 100.64.0.0 100.127.255.255 \
                      169.254.0.1 ::1 fc00::1 fdff::1 fe80::1 ::ffff:127.0.0.1 ::ffff:192.168.0.1";
        for peer in inside.split(' ') {
            assert!(!is_outside(peer), "{peer}");
        }
        let outside = "192.0.2.1 172.15.255.255 172.32.0.0 100.63.255.255 100.128.0.0 198.18.0.1 2001:db8::1 fec0::1 \
                       ::ffff:192.0.2.1 64:ff9b::10.0.0.8 10.0.0.7 ::ffff:10.0.0.7";
        for peer in outside.split(' ') {
            assert!(is_outside(peer), "{peer}");
        }
    }

    #[test]
    fn a_site_is_public_unless_it_is_evidently_private() {
        for host in "localhost nas 127.0.0.1 10.0.0.1 [::1] [fd00::1] a.localhost Nas.Local. a.b.home.arpa".split(' ') {
            assert!(!is_public_site(&format!("http://{host}:8001/")), "{host}");
        }
        for host in
            "chat.example 192.0.2.1 0.0.0.0 [2001:db8::1] [::ffff:192.0.2.1] localhost.example a.plan".split(' ')
        {
            assert!(is_public_site(&format!("https://{host}")), "{host}");
        }
        assert!(!is_public_host("fe80::1%eth0.7"));
    }

    #[test]
    fn any_header_of_a_proxy_counts_whatever_its_value() {
        let with = |name: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(name, "127.0.0.1".parse().expect("a value"));
            is_forwarded(&headers)
        };
        assert!(["x-forwarded-for", "x-forwarded-proto", "forwarded", "x-real-ip", "via"].into_iter().all(with));
        assert!(!with("host"));
    }
}
