//! What a session refuses to a *stranger*: a connection that may come from the internet, while `accounts.signup` is not set.
//!
//! A stranger creates no account, needs a password or a ticket to log in, and sees no names before that. The server tells by the address,
//! the port and the HTTP headers who is one. A session adds those whom a `PROXY` line announces.

use std::sync::Arc;

use chat::{Refusal, Request};

use super::core::SessionCore;
use super::{SessionConfig, Standing};

impl SessionConfig {
    /// Returns the settings for a connection from outside, or `None` if they are the same as these.
    pub fn for_stranger(&self) -> Option<Self> {
        (self.standing == Standing::Local).then(|| Self {
            standing: Standing::Stranger,
            hides_names: true,
            ..self.clone()
        })
    }
}

impl SessionCore {
    /// Treats the connection as a stranger's if `line` says that it is forwarded. This only takes rights away, so the sender need not be in
    /// `web.proxies`.
    pub(super) fn notice_forwarding(&mut self, line: &str) {
        let Some(header) = line.strip_prefix("PROXY ") else { return };
        // `plainsong irc` also announces the clients on its own machine.
        let client = header.split(' ').nth(1).and_then(|source| source.parse::<core::net::IpAddr>().ok());
        let is_on_gateway = header.starts_with("TCP") && client.is_some_and(|ip| ip.to_canonical().is_loopback());
        if !is_on_gateway && let Some(config) = self.config.for_stranger() {
            self.config = Arc::new(config);
        }
    }

    /// Refuses what a stranger may not send. No refusal depends on the state, so none reveals which accounts exist.
    pub(super) fn check_standing(&self, request: &Request) -> Result<(), Refusal> {
        match request {
            _ if self.config.standing != Standing::Stranger => Ok(()),
            Request::Create { .. } => Err(Refusal::stranger_signup()),
            Request::Login { password: None, .. } => Err(Refusal::stranger_without_password()),
            Request::List { .. } | Request::Who { .. } if self.principal.is_none() => Err(Refusal::stranger_listing()),
            _ => Ok(()),
        }
    }
}
