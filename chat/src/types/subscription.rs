//! Web Push subscriptions: the endpoint at which a push service accepts a browser's notifications, and the keys. `Debug` prints neither.

use std::fmt;
use std::sync::Arc;

use super::{AccountId, MessageId, TicketHash};
use crate::grammar::{Refusal, number, split_field};

const ENDPOINT_BYTES_MAX: usize = 1024;
const SCHEME: &str = "https://";
const NO_ENDPOINT: &str =
    "the endpoint must be https://HOST[:PORT]/… in at most 1024 visible ASCII bytes, without @ \\ #";
/// The port of an endpoint whose URL has none.
const HTTPS_PORT: u16 = 443;
/// The length of an uncompressed P-256 point in base64url.
const POINT_LETTERS: usize = 87;
/// The length of a browser's 16-byte `auth` secret in base64url.
const AUTH_LETTERS: usize = 22;

/// Identifies a Web Push subscription: the index of the log entry that created it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SubscriptionId(pub u64);

/// A Web Push subscription, by which the browser of one login gets notifications.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// The subscription's id, which is a log index. Messages that are older than the subscription are not pushed.
    pub id: SubscriptionId,
    /// The account that gets the notifications.
    pub account: AccountId,
    /// The hash of the ticket to which the subscription belongs. The subscription is removed with that ticket.
    pub ticket: TicketHash,
    /// The browser's endpoint and keys.
    pub device: Device,
    /// The id up to which no message needs a notification any more.
    pub pushed: MessageId,
}

/// The fields of a browser's `PushSubscription`, as `p256dh|auth|endpoint`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device(Redacted);

impl Device {
    /// Wraps the keys and the endpoint of a browser's Web Push subscription, after checking their form. It does not check that `p256dh` is
    /// a point on the P-256 curve, which needs cryptographic code.
    pub fn new(p256dh: &str, auth: &str, endpoint: &str) -> Result<Self, Refusal> {
        let [p256dh, auth] = [p256dh, auth].map(|key| key.trim_end_matches('='));
        if p256dh.len() != POINT_LETTERS || !is_base64url(p256dh) {
            return Err(Self::invalid_public_key());
        }
        // The last letter has two bits of the 16 bytes, and four zeros.
        if auth.len() != AUTH_LETTERS || !is_base64url(auth) || !auth.ends_with(['A', 'Q', 'g', 'w']) {
            return Err(Refusal::bad_request("auth must be 16 bytes in base64url"));
        }
        Endpoint::parse(endpoint).ok_or(Refusal::bad_request(NO_ENDPOINT))?;
        Ok(Self(Redacted(format!("{p256dh}|{auth}|{endpoint}").into())))
    }

    /// Returns the refusal for an invalid `p256dh` key.
    pub fn invalid_public_key() -> Refusal {
        Refusal::bad_request("p256dh must be an uncompressed point of P-256 in base64url")
    }

    /// Parses the form `p256dh|auth|endpoint` that [`Device::as_str`] returns. Returns `None` if it is malformed.
    pub fn parse(printed: &str) -> Option<Self> {
        let (p256dh, (auth, endpoint)) =
            split_field(printed).and_then(|(key, rest)| Some((key, split_field(rest)?)))?;
        Self::new(p256dh, auth, endpoint).ok().filter(|device| device.as_str() == printed)
    }

    /// Returns the fields as `p256dh|auth|endpoint`.
    pub fn as_str(&self) -> &str {
        &self.0.0
    }

    /// Returns the browser's public key `p256dh`, and the secret `auth` that it shares with the cluster.
    pub fn keys(&self) -> [&str; 2] {
        [&self.0.0[..POINT_LETTERS], &self.0.0[POINT_LETTERS + 1..][..AUTH_LETTERS]]
    }

    /// Returns the endpoint's URL, as the browser wrote it.
    pub fn url(&self) -> &str {
        &self.0.0[POINT_LETTERS + AUTH_LETTERS + 2..]
    }

    /// Returns the host, port and path of the endpoint's URL.
    pub fn endpoint(&self) -> Endpoint<'_> {
        Endpoint::parse(self.url()).expect("it was checked")
    }
}

/// The parts of the URL of a subscription.
#[derive(Clone, PartialEq, Eq)]
pub struct Endpoint<'a> {
    /// The host name or address in lower case. An IPv6 address includes its brackets.
    pub host: String,
    /// The port, which is 443 if the URL has none.
    pub port: u16,
    /// The path, including its leading `/` and the query.
    pub path: &'a str,
}

impl<'a> Endpoint<'a> {
    fn parse(url: &'a str) -> Option<Self> {
        let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && !b"@\\#".contains(&byte));
        let rest = url.strip_prefix(SCHEME).filter(|_| is_plain && url.len() <= ENDPOINT_BYTES_MAX)?;
        let (authority, path) = rest.split_at(rest.find('/')?);
        let (host, port) = host_and_port(authority)?;
        Some(Self { host, port, path })
    }

    /// Returns `host`, or `host:port` if the port is not 443.
    pub fn authority(&self) -> String {
        let Self { host, port, .. } = self;
        if *port == HTTPS_PORT { host.clone() } else { format!("{host}:{port}") }
    }
}

/// Parses `HOST[:PORT]`. Returns `None` if it is malformed.
pub(super) fn host_and_port(authority: &str) -> Option<(String, u16)> {
    let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
        Some((host, port)) => (host, u16::try_from(number::parse(port)?).ok().filter(|port| *port > 0)?),
        None => (authority, HTTPS_PORT),
    };
    let is_label = |label: &str| !label.is_empty() && is_base64url(label);
    let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<core::net::Ipv6Addr>().is_ok(),
        None => host.strip_suffix('.').unwrap_or(host).split('.').all(is_label),
    };
    is_host.then(|| (host.to_ascii_lowercase(), port))
}

fn is_base64url(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
}

/// The key with which a cluster signs its Web Push notifications, as `public|private`. Browsers accept them only from the key that they
/// subscribed with. It is stored in the log, because a key derived from the cluster's secret would end all subscriptions when that changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushKey(Redacted);

impl PushKey {
    /// Parses the form `public|private` that [`PushKey::as_str`] returns. Returns `None` if it is malformed.
    pub fn parse(printed: &str) -> Option<Self> {
        let (public, private) = split_field(printed)?;
        let is_key = public.len() == POINT_LETTERS && is_base64url(public) && is_base64url(private);
        is_key.then(|| Self(Redacted(printed.into())))
    }

    /// Returns the key pair as `public|private`.
    pub fn as_str(&self) -> &str {
        &self.0.0
    }

    /// Returns the public key: an uncompressed P-256 point in base64url.
    pub fn public(&self) -> &str {
        &self.0.0[..POINT_LETTERS]
    }

    /// Returns the private key: PKCS #8 in base64url.
    pub fn private(&self) -> &str {
        &self.0.0[POINT_LETTERS + 1..]
    }
}

/// A text that `Debug` does not print.
#[derive(Clone, PartialEq, Eq)]
struct Redacted(Arc<str>);

impl fmt::Debug for Redacted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("…")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn device(endpoint: &str) -> Result<Device, Refusal> {
        Device::new(&"B".repeat(POINT_LETTERS), &"A".repeat(AUTH_LETTERS), endpoint)
    }

    #[test]
    fn an_endpoint_must_have_an_unambiguous_host() {
        for (url, authority, path) in [
            ("https://FCM.googleapis.com/wp/a:b|c?d=e", "fcm.googleapis.com", "/wp/a:b|c?d=e"),
            ("https://push.example:443/", "push.example", "/"),
            ("https://127.0.0.1:27443//x", "127.0.0.1:27443", "//x"),
            ("https://[::1]/x", "[::1]", "/x"),
            ("https://[::1]:8/x", "[::1]:8", "/x"),
        ] {
            let device = device(url).expect(url);
            assert_eq!((device.endpoint().authority().as_str(), device.endpoint().path), (authority, path));
            assert_eq!(Device::parse(device.as_str()), Some(device));
        }
        let hosts =
            ["", "a@b", "a\\b", "a#b", "a b", "ä", "a..b", ".a", "a?b", "a%2eb", "::1", "[a]", "a:", "a:0", "a:65536"];
        let urls = hosts.map(|host| format!("https://{host}/x")).into_iter();
        let long = format!("https://a/{}", "x".repeat(ENDPOINT_BYTES_MAX));
        for url in urls.chain(["http://a/x", "https://a", "https://a/\r", &long[..1025]].map(str::to_owned)) {
            assert!(device(&url).is_err(), "{url}");
        }
        assert!(device(&long[..1024]).is_ok());
    }

    #[test]
    fn keys_have_their_lengths_and_may_be_padded() {
        let point = "B".repeat(POINT_LETTERS);
        let auth = "A".repeat(AUTH_LETTERS);
        let new = |point: &str, auth: &str| Device::new(point, auth, "https://a/").ok();
        assert_eq!(new(&format!("{point}="), &format!("{auth}==")), device("https://a/").ok());
        for (point, auth) in [(&point[1..], &*auth), (&point, &auth[1..]), (&point, &"B".repeat(AUTH_LETTERS))] {
            assert_eq!(new(point, auth), None);
        }
    }

    proptest! {
        #[test]
        fn reading_never_panics(rest in "[a1:./\\[\\]|é]{0,12}") {
            if let Ok(device) = device(&format!("{SCHEME}{rest}")) {
                prop_assert!(device.url().ends_with(device.endpoint().path));
            }
        }
    }
}
