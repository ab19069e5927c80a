//! Host names as people type them. Pure.

use std::net::Ipv6Addr;

use serde::{Deserialize, Deserializer};

/// Whether the text is a host name or an IP address, and nothing else. Some resolvers take names with `_`.
#[must_use]
pub fn is_host(text: &str) -> bool {
    // `fe80::1%eth0` is an address on one network interface.
    let address = text.split_once('%').map_or(text, |(address, _)| address);
    let is_name = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
    address.parse::<Ipv6Addr>().is_ok() || (text.chars().all(is_name) && text.contains(char::is_alphanumeric))
}

/// Strips the brackets from an IPv6 address, which needs them only before a port. Other hosts are returned unchanged.
#[must_use]
pub fn without_brackets(host: &str) -> &str {
    let inner = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    inner.filter(|inner| inner.contains(':')).unwrap_or(host)
}

/// Returns a URL or address for an error message, with everything up to an `@` hidden, because it may be `https://user:password@`.
#[must_use]
pub fn without_password(url: &str) -> String {
    url.rsplit_once('@').map_or_else(|| url.to_owned(), |(_, rest)| format!("…@{rest}"))
}

/// Deserializes a replica's `host`, without the brackets of an IPv6 address.
pub(super) fn read_host<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    String::deserialize(from).map(|host| without_brackets(&host).to_owned())
}

/// Returns what is wrong with the `host` of a replica, and what to write instead. Returns `None` for a valid host.
pub(super) fn fault(host: &str) -> Option<(String, String)> {
    if is_host(host) {
        return None;
    }
    let alone = host.split_once("://").map_or(host, |(_, rest)| rest);
    let alone = alone.split('/').next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    let is_port = |port: &str| port.parse::<u16>().is_ok();
    let alone = alone.rsplit_once(':').filter(|(_, port)| is_port(port)).map_or(alone, |(host, _)| host);
    let alone = without_brackets(alone);
    let advice = if is_host(alone) && alone != host {
        format!("write {alone} alone, without a scheme, port or path; ports have keys of their own")
    } else {
        "write a host name or an IP address".to_owned()
    };
    Some((format!("`host` is {:?}", without_password(host)), advice))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_a_name_or_an_address() {
        for host in ["localhost", "10.0.0.1", "::1", "fe80::1%eth0", "plainsong_1", "chat.example.", "bücher.example"]
        {
            assert_eq!((is_host(host), fault(host)), (true, None), "{host}");
        }
        for host in ["", ".", "a b", "a|b", "a:1", "[::1]", "“a”", "a,b", "*"] {
            assert!(!is_host(host), "{host}");
        }
        assert_eq!([without_brackets("[::1]"), without_brackets("[a]"), without_brackets("a")], ["::1", "[a]", "a"]);
    }

    #[test]
    fn a_host_with_a_scheme_port_or_path_is_refused_with_advice() {
        for (host, alone) in [
            ("http://127.0.0.1", "127.0.0.1"),
            ("https://chat.example:8001/rooms", "chat.example"),
            ("chat.example:5001", "chat.example"),
            ("[::1]:5001", "::1"),
            ("chat.example/", "chat.example"),
        ] {
            let (what, advice) = fault(host).expect(host);
            assert!(what.contains(host) && advice.starts_with(&format!("write {alone} alone")), "{what}: {advice}");
        }
        let (what, advice) = fault("https://bob:secret@a.example").expect("a URL");
        assert!(!what.contains("secret") && advice.starts_with("write a.example alone"), "{what}: {advice}");
        assert_eq!(fault("a b").expect("two words").1, "write a host name or an IP address");
    }
}
