//! The push services that an operator allows. An account chooses the URL of its subscription, so the server must refuse all other hosts.

use std::sync::Arc;

use super::Endpoint;
use super::subscription::host_and_port;
use crate::grammar::{ErrCode, Refusal};

/// The allowed hosts and ports of push services (`push.hosts`). An entry `*.name` is stored as `.name`, and matches all subdomains.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PushHosts(Arc<[(String, u16)]>);

impl PushHosts {
    /// Parses the configured entries. Each is `name` or `*.name`, with or without a port. The error is the index of the first invalid
    /// entry.
    pub fn new(entries: &[String]) -> Result<Self, usize> {
        let read = |entry: &str| match entry.strip_prefix("*.") {
            Some(name) => host_and_port(name).map(|(name, port)| (format!(".{name}"), port)),
            None => host_and_port(entry),
        };
        entries.iter().enumerate().map(|(at, entry)| read(entry).ok_or(at)).collect::<Result<_, _>>().map(Self)
    }

    /// Checks that the endpoint's host and port are allowed, and refuses it otherwise.
    pub fn allow(&self, endpoint: &Endpoint<'_>) -> Result<(), Refusal> {
        let host = &endpoint.host;
        // Resolvers also read `127.1` and `0x7f.0.0.0x1` as addresses. No top-level domain begins with a digit.
        let last = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
        let is_name = last.starts_with(|first: char| first.is_ascii_alphabetic());
        let fits = |name: &String| host == name || is_name && name.starts_with('.') && host.ends_with(name);
        if self.0.iter().any(|(name, port)| *port == endpoint.port && fits(name)) {
            return Ok(());
        }
        let text =
            format!("this cluster does not push to {}; its operator can add it to push.hosts", endpoint.authority());
        Err(Refusal::new(ErrCode::Forbidden, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(entries: &str) -> Result<PushHosts, usize> {
        PushHosts::new(&entries.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn a_host_is_allowed_by_its_name_or_a_wildcard_and_an_address_only_exactly() {
        let hosts = hosts("Push.example *.wide.example *.high.example:8443 127.0.0.1:27443 *.0.1 *.0x1").expect("good");
        let allows = |authority: &str| {
            let (host, port) = host_and_port(authority).expect("a host");
            hosts.allow(&Endpoint { host, port, path: "/" }).is_ok()
        };
        for good in ["push.example", "PUSH.example:443", "a.b.wide.example", "a.high.example:8443", "127.0.0.1:27443"] {
            assert!(allows(good), "{good}");
        }
        let others = "a.push.example apush.example push.example:80 push.example.evil wide.example awide.example a.high.example \
                      127.0.0.1 10.0.0.1 127.0x1 [::1]";
        for other in others.split(' ') {
            assert!(!allows(other), "{other}");
        }
    }

    #[test]
    fn malformed_wildcards_and_hosts_are_rejected() {
        for bad in ["*", "*:443", "*.", "*.*", "a*.b", "a.*", "https://a", "a/", "a:b", ""] {
            assert_eq!(hosts(&format!("a {bad}")), Err(1), "{bad}");
        }
    }
}
