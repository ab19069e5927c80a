//! The `push` section of the config: Web Push to phones and closed tabs.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::Config;
use super::host_names::{is_host, without_brackets, without_password};

/// The push services of Chrome, Chromium and Chrome Beta, Firefox, Safari and Edge.
const SERVICES: [&str; 5] = [
    "fcm.googleapis.com",
    "jmt17.google.com",
    "updates.push.services.mozilla.com",
    "*.push.apple.com",
    "*.notify.windows.com",
];

/// Domains below which no name exists on the internet.
const LOCAL_DOMAINS: [&str; 8] =
    [".localhost", ".localdomain", ".local", ".internal", ".lan", ".home", ".home.arpa", ".invalid"];

/// The settings of Web Push.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct PushConfig {
    /// The push services to which replicas may connect. An empty list disables Web Push.
    pub hosts: Vec<String>,
    /// How many seconds a notification is held back after its recipient's last activity, and after the last notification about its chat.
    pub after_seconds: u32,
    /// How push services reach the operator. If it is empty, the first `web_url` with HTTPS is used.
    pub contact: String,
}

impl Default for PushConfig {
    fn default() -> Self {
        Self { hosts: SERVICES.map(str::to_owned).into(), after_seconds: 30, contact: String::new() }
    }
}

impl Config {
    /// Returns the URL at which push services can contact the operator, which is sent with each push: `push.contact`, or else the first
    /// `web_url` with HTTPS.
    #[must_use]
    pub fn push_contact(&self) -> Option<String> {
        let urls = self.replicas.iter().filter_map(|replica| self.web_url(replica));
        let mut contacts = std::iter::once(self.push.contact.clone()).chain(urls);
        contacts.find(|url| url.starts_with("mailto:") || url.starts_with("https://"))
    }

    /// Returns a warning for the operator if the contact for push services is missing, malformed or local.
    #[must_use]
    pub fn push_contact_warning(&self) -> Option<String> {
        let is_written = !self.push.contact.is_empty();
        if !is_written && self.push.hosts.is_empty() {
            return None;
        }
        let problem = match self.push_contact() {
            None => "it is missing, and no `web_url` has HTTPS".to_owned(),
            Some(contact) if is_written => format!("{contact:?} is {}", contact_fault(&contact)?),
            Some(url) => {
                format!("it is empty, and the `web_url` {} is {}", without_password(&url), contact_fault(&url)?)
            }
        };
        Some(format!(
            "`push.contact`: {problem}, so Apple refuses all pushes to iPhones and Safari. Write `mailto:` and a mail address that \
             can be reached from the internet"
        ))
    }

    /// Returns whether the config is a local test setup that no phone can reach: Web Push is not configured, and all replicas are on
    /// loopback.
    #[must_use]
    pub fn is_trial_without_phones(&self) -> bool {
        let is_hidden = self.replicas.iter().all(|replica| replica.exposed().is_none() && replica.web_url.is_none());
        is_hidden && self.push == PushConfig::default()
    }
}

/// Says why a push service would refuse this contact.
fn contact_fault(contact: &str) -> Option<&'static str> {
    match contact_host(contact) {
        None => Some("malformed"),
        Some(host) => is_local(&host.to_ascii_lowercase()).then_some("local"),
    }
}

/// The host of a `mailto:` or `https://` URL, unless the URL is malformed.
fn contact_host(contact: &str) -> Option<&str> {
    if contact.contains(|letter: char| letter.is_whitespace() || "<>\"".contains(letter)) {
        return None;
    }
    let host = if let Some(address) = contact.strip_prefix("mailto:") {
        let (user, domain) = address.split('?').next()?.split_once('@')?;
        (!user.is_empty() && !user.contains([':', '/'])).then_some(domain)?
    } else {
        let authority = contact.strip_prefix("https://")?.split(['/', '?', '#']).next()?;
        let with_port = authority.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
        with_port.map_or(authority, |(host, _)| host)
    };
    let host = without_brackets(host.strip_suffix('.').unwrap_or(host));
    (is_host(host) && !host.split('.').any(str::is_empty)).then_some(host)
}

fn is_local(host: &str) -> bool {
    match host.parse() {
        Ok(IpAddr::V4(ip)) => ip.is_loopback() || ip.is_private() || ip.is_link_local() || ip.is_unspecified(),
        Ok(IpAddr::V6(ip)) => {
            ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local() || ip.is_unspecified()
        }
        Err(_) => !host.contains('.') || LOCAL_DOMAINS.iter().any(|domain| host.ends_with(domain)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contact_needs_a_host_on_the_internet() {
        let good = "mailto:ops@example.org mailto:a+b@example.org?subject=push https://example.org https://example.org:8443/a@b";
        let local = "mailto:root@localhost mailto:root@db1 mailto:a@nas.LOCAL https://localhost:8001 https://chat.localhost. \
                     https://127.0.0.1:8001 https://192.168.1.5 https://[::1]:8001 https://[fd00::1] https://chat.home.arpa/";
        let malformed = "mailto:ops mailto:@example.org mailto:ops@ mailto:<ops@example.org> mailto://ops@example.org \
                         mailto:a@b@example.org mailto:a@example..org https:///x https://example.org:port";
        for (contacts, fault) in [(good, None), (local, Some("local")), (malformed, Some("malformed"))] {
            for contact in contacts.split(' ') {
                assert_eq!(contact_fault(contact), fault, "{contact}");
            }
        }
    }

    #[test]
    fn the_warning_is_about_the_contact_that_would_be_sent() {
        let warning = |web_url: &str, push: &str| {
            let replica =
                format!("id: 1, host: 127.0.0.1, port: 1, internal_port: 2, web_port: 3, web_url: '{web_url}'");
            let text = format!("secret: long-enough-to-be-one\nreplicas: [{{{replica}}}]\npush: {{{push}}}");
            Config::parse(text.as_bytes()).expect("it is valid").push_contact_warning().unwrap_or_default()
        };
        assert!(warning("http://example.org", "").contains("is missing"));
        assert!(warning("https://chat.lan", "").contains("https://chat.lan is local"));
        assert!(warning("https://example.org", "hosts: [], contact: 'mailto:root@localhost'").contains("is local"));
        assert_eq!(warning("https://example.org", ""), "");
        assert_eq!(warning("https://chat.lan", "contact: 'mailto:ops@example.org'"), "");
        assert_eq!(warning("http://example.org", "hosts: []"), "");
    }

    #[test]
    fn the_default_hosts_include_that_of_chromium() {
        assert!(PushConfig::default().hosts.iter().any(|host| host == "jmt17.google.com"));
    }
}
