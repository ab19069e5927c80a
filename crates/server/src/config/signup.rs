//! Who can sign up, by `accounts.signup` and by the addresses in the config. Pure.

use super::environment::is_elsewhere;
use super::{Config, ReplicaConfig, Signup};
use crate::http::strangers::{is_public_host, is_public_site};

impl Config {
    /// Returns whether nobody can sign up, from any address. [`super::URL_VARIABLE`] can close sign-up too.
    #[must_use]
    pub fn is_signup_closed(&self) -> bool {
        let is_published = |replica: &ReplicaConfig| {
            replica.web_bind.is_some() && replica.web_url.as_deref().is_some_and(is_elsewhere)
        };
        self.accounts.signup == Some(Signup::Closed) || self.replicas.iter().any(is_published)
    }

    /// Returns a public URL that leads to a replica's web port, with its key. Whatever forwards that URL may hide its clients' addresses.
    #[must_use]
    pub fn public_site<'a>(&'a self, replica: &'a ReplicaConfig) -> Option<(&'static str, &'a str)> {
        replica.web_port?;
        let own = replica.web_url.iter().map(|url| ("web_url", url.as_str()));
        own.chain(self.web.origins.iter().map(|url| ("web.origins", url.as_str()))).find(|(_, url)| is_public_site(url))
    }

    /// Returns a warning for the operator if `accounts.signup` is `open` beside a public address.
    #[must_use]
    pub fn signup_warning(&self) -> Option<String> {
        if self.accounts.signup != Some(Signup::Open) || self.is_signup_closed() {
            return None;
        }
        self.replicas.iter().find_map(|replica| {
            let site = self.public_site(replica).map(|(key, url)| (key, url.to_owned()));
            let listening = [Some(("host", replica.host.clone())), replica.bind.map(|ip| ("bind", ip.to_string()))];
            let (key, address) = site.or_else(|| listening.into_iter().flatten().find(|(_, host)| is_public_host(host)))?;
            Some(format!(
                "`accounts.signup`: it is open, and replica {} has a public address (`{key}`: {address}): anybody who reaches it can \
                 create an account, and read all public rooms. Remove the setting to allow that only on private networks, or write \
                 `signup: closed`",
                replica.id
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_written_open_beside_a_public_address_causes_a_warning() {
        let warning = |replica: &str, more: &str| {
            let text = format!(
                "secret: long-enough-to-be-one\nreplicas: [{{id: 1, port: 1, internal_port: 2, web_port: 3, {replica}}}]\n{more}"
            );
            Config::parse(text.as_bytes()).expect("sound").signup_warning()
        };
        for (replica, web, key) in [
            ("host: 192.0.2.1", "", "`host`: 192.0.2.1"),
            ("host: chat.example", "", "`host`: chat.example"),
            ("host: alpha, bind: 0.0.0.0", "", "`bind`: 0.0.0.0"),
            ("host: localhost, web_url: 'https://chat.example'", "", "`web_url`: https://chat.example"),
            (
                "host: localhost",
                "web: {origins: ['http://nas', 'https://a.example']}",
                "`web.origins`: https://a.example",
            ),
        ] {
            let with = |accounts| warning(replica, &format!("{web}\naccounts: {{{accounts}}}"));
            let text = with("signup: open").expect(key);
            assert!(text.contains(key) && text.contains("`accounts.signup`"), "{text}");
            assert_eq!((with(""), with("signup: closed")), (None, None), "{key}");
        }
        for replica in ["host: localhost", "host: 10.0.0.1", "host: alpha, web_url: 'http://alpha.lan'"] {
            assert_eq!(warning(replica, "accounts: {signup: open}"), None, "{replica}");
        }
    }
}
