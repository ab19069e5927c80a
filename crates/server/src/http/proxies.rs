//! Where a request comes from. A proxy sends the requests of many clients, and names each in `X-Forwarded-For`. Any client can write
//! that header, so it counts only from the proxies in `web.proxies`.

use core::net::IpAddr;
use core::str::FromStr;

use hyper::header::HeaderName;
use ipnet::IpNet;

/// The header in which a proxy names its client.
pub const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// One address, or a network such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(IpNet);

/// The error for a text that is neither an IP address nor a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("write an address, such as 10.0.0.7, or a network, such as 10.0.0.0/8")]
pub struct BadNetwork;

impl FromStr for Network {
    type Err = BadNetwork;

    fn from_str(text: &str) -> Result<Self, BadNetwork> {
        text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from)).map(Self).map_err(|_| BadNetwork)
    }
}

impl Network {
    fn holds(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

/// Whether this address is that of a proxy in `web.proxies`.
pub fn is_listed(proxies: &[Network], address: IpAddr) -> bool {
    proxies.iter().any(|network| network.holds(address))
}

/// Returns the address of the client whose request `peer` has sent. `forwarded` are the values of its `X-Forwarded-For` headers, in order.
///
/// Each proxy appends the address from which it was called. So the last address that is not one of our proxies is the client. Anything
/// before it was written by the client, and is not trusted.
pub fn client<'a>(proxies: &[Network], peer: IpAddr, forwarded: impl DoubleEndedIterator<Item = &'a str>) -> IpAddr {
    let mut client = peer;
    let mut before = forwarded.flat_map(|value| value.split(',')).rev().map(|word| address(word.trim()));
    while is_listed(proxies, client)
        && let Some(Some(address)) = before.next()
    {
        client = address;
    }
    client
}

/// Parses one address of an `X-Forwarded-For` header. Some proxies add the port.
fn address(word: &str) -> Option<IpAddr> {
    let with_port = || word.parse().map(|address: core::net::SocketAddr| address.ip());
    word.trim_matches(['[', ']']).parse().or_else(|_| with_port()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn only_the_header_of_a_listed_proxy_counts() {
        let proxies = ["10.0.0.7", "fd00::/8", "127.0.0.1"].map(|text| text.parse().expect("a network"));
        let from = |peer, headers: &[&str]| client(&proxies, ip(peer), headers.iter().copied()).to_string();
        assert_eq!(from("10.0.0.7", &["1.2.3.4"]), "1.2.3.4");
        assert_eq!(from("::ffff:10.0.0.7", &["1.2.3.4"]), "1.2.3.4");
        assert_eq!(from("10.0.0.8", &["1.2.3.4"]), "10.0.0.8", "no proxy of ours");
        assert_eq!(
            from("127.0.0.1", &["6.6.6.6, 1.2.3.4", "fd00::1, 10.0.0.7"]),
            "1.2.3.4",
            "the client wrote 6.6.6.6"
        );
        assert_eq!(from("127.0.0.1", &["1.2.3.4:5678"]), "1.2.3.4");
        assert_eq!(from("127.0.0.1", &["[2001:db8::1]:5678"]), "2001:db8::1");
        assert_eq!(from("127.0.0.1", &["6.6.6.6, unknown"]), "127.0.0.1", "what stands before is not believed");
        assert_eq!(from("127.0.0.1", &[]), "127.0.0.1");
    }

    #[test]
    fn networks_are_parsed_and_match_their_addresses() {
        let network = |text: &str| text.parse::<Network>();
        assert!(network("0.0.0.0/0").expect("all").holds(ip("9.9.9.9")));
        assert!(network("10.1.0.0/16").expect("one").holds(ip("10.1.255.1")));
        assert!(!network("10.1.0.0/16").expect("one").holds(ip("10.2.0.1")));
        assert!(network("10.1.2.3/16").expect("its host bits are ignored").holds(ip("10.1.0.1")));
        assert!(network("64:FF9B::10.0.0.0/104").expect("one").holds(ip("64:ff9b::a00:1")));
        assert!(!network("::/0").expect("all").holds(ip("10.2.0.1")));
        for text in ["", "proxy", "10.0.0.0/33", "10.0.0.0/x", "10.0.0.0/-1", "10.0.0"] {
            assert_eq!(network(text), Err(BadNetwork), "{text}");
        }
    }
}
