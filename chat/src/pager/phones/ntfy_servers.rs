//! Which ntfy server the cluster has used when. A phone listens at the server with which it was set up, and hears nothing of another.

use std::fmt::Write as _;

use crate::fnv::Fnv1a;
use crate::{Contact, ContactMethod};

/// The number of changes that are remembered. Phones from before them must be tested again.
const CHANGES_MAX: usize = 64;

/// A hash of `oncall.ntfy.url`, below 2^63.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NtfyServer(pub u64);

impl NtfyServer {
    /// Hashes a URL. The result is stored, so every release must compute the same.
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

    /// Returns whether a phone was set up, and last tested, with another server than the present one.
    pub(crate) fn has_left_behind(&self, phone: &Contact) -> bool {
        let then = self.0.iter().rfind(|(since, _)| *since <= phone.proven_at()).map(|(_, server)| *server);
        phone.method == ContactMethod::Ntfy && then != self.current()
    }
}
