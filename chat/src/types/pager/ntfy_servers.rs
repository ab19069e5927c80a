//! Which ntfy server the cluster has used when. A phone listens at the server with which it was set up, and hears nothing of another.

use std::fmt::Write as _;

use super::{Contact, ContactMethod};
use crate::fnv::Fnv1a;

/// The number of changes that are remembered. Phones from before them must be tested again.
const CHANGES_MAX: usize = 64;

/// A hash of the addresses in `oncall.ntfy`, below 2^63.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NtfyServer(pub u64);

impl NtfyServer {
    /// Hashes the address that phones use, and the one that replicas use. A phone's test proves only that these two lead to one server.
    pub fn at_both(public_url: &str, url: &str) -> Self {
        Self::at(&format!("{public_url} {url}"))
    }

    /// Hashes one URL. Before format 19, that of the phones stands for the server. The result is stored, so it must never change.
    pub fn at(url: &str) -> Self {
        let mut hash = Fnv1a::new();
        hash.write_str(&url.to_ascii_lowercase()).expect("writing to a digest cannot fail");
        Self(hash.0 >> 1)
    }
}

/// Each server with the index since which it has been in use, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NtfyServers(pub Vec<(u64, NtfyServer)>);

impl NtfyServers {
    pub(crate) fn current(&self) -> Option<NtfyServer> {
        self.0.last().map(|(_, server)| *server)
    }

    /// The first server counts for all earlier phones too, so an upgrade resets no test.
    pub(crate) fn change_to(&mut self, server: NtfyServer, index: u64) {
        if self.current() != Some(server) {
            self.0.push((if self.0.is_empty() { 0 } else { index }, server));
        }
        if self.0.len() > CHANGES_MAX {
            self.0.remove(0);
        }
    }

    /// Takes the records that have only the address of the phones for those of `server`, so that the upgrade resets no test.
    pub(crate) fn complete(&mut self, by_public_url: NtfyServer, server: NtfyServer) {
        for (_, recorded) in self.0.iter_mut().filter(|(_, recorded)| *recorded == by_public_url) {
            *recorded = server;
        }
    }

    /// Returns whether a phone was set up, and last tested, with another server than the present one.
    pub(crate) fn has_left_behind(&self, phone: &Contact) -> bool {
        let then = self.0.iter().rfind(|(since, _)| *since <= phone.proven_at()).map(|(_, server)| *server);
        phone.method == ContactMethod::Ntfy && then != self.current()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_upgrade_keeps_the_tests_of_phones_and_a_change_of_either_address_does_not() {
        let phone = Contact {
            method: ContactMethod::Ntfy,
            version: 5,
            state: crate::pager::ContactState::Active,
            tested: None,
            address: crate::pager::ServiceId::default(),
        };
        let mut servers = NtfyServers(vec![(0, NtfyServer::at("https://a"))]);
        let configs = [
            ("https://a", "https://a"),
            ("https://a", "http://wrong"),
            ("https://b", "https://a"),
            ("https://a", "https://a"),
        ];
        let mut index = 10;
        let left_behind = configs.map(|(public_url, url)| {
            let server = NtfyServer::at_both(public_url, url);
            servers.complete(NtfyServer::at(public_url), server);
            servers.change_to(server, index);
            index += 1;
            servers.has_left_behind(&phone)
        });
        assert_eq!(left_behind, [false, true, true, false]);
    }
}
