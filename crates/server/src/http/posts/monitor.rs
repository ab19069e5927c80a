//! The prefix `monitor|FINGERPRINT|TIME|TIMEOUT|[FLAG|…][severity=WORD|][arrival=WORD|][alerts=BYTES:LIST|]`, which marks a request as a
//! monitor's, and adds what the line protocol cannot say.

use std::fmt;

use chat::Millis;
use chat::pager::{AlertIdentity, AlertList, Arrival, Severity, TimeSpan};
use sha2::{Digest as _, Sha256};

/// A hash below 2^63 by which copies of a notification are recognized. It is stored, so every release must compute the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fingerprint(u64);

impl Fingerprint {
    /// Hashes a sequence of texts.
    pub fn of(parts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut hash = Sha256::new();
        for part in parts {
            hash.update((part.as_ref().len() as u64).to_be_bytes());
            hash.update(part.as_ref());
        }
        Self(u64::from_be_bytes(*hash.finalize().first_chunk().expect("it has 32 bytes")) >> 1)
    }

    /// Combines fingerprints, whatever their order.
    pub fn of_set(members: impl IntoIterator<Item = Self>) -> Self {
        let mut members = Vec::from_iter(members);
        members.sort_unstable();
        Self::of(members.iter().map(Self::to_string))
    }
}

impl From<Fingerprint> for AlertIdentity {
    fn from(labels: Fingerprint) -> Self {
        Self(labels.0)
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The fields of the prefix. It is printed without its last separator.
#[derive(Clone, Debug, Default)]
pub struct MonitorPrefix {
    /// Identifies a notification.
    pub fingerprint: Option<Fingerprint>,
    /// When its newest alert began or ended, by the sender's clock.
    pub time: Option<Millis>,
    /// The timeout that a job's failure gives to its heartbeat.
    pub timeout: Option<TimeSpan>,
    /// Whether the request comes from a hook, so that its time is that of a change of state, and its text mentions nobody.
    pub is_hook: bool,
    /// Whether the sender says that the alert was well just before.
    pub is_new: bool,
    /// Whether the request came with an `Idempotency-Key`.
    pub has_own_key: bool,
    /// Whether the sender only repeats that the alert fires, without saying how bad it is.
    pub is_reminder: bool,
    /// Whether the fingerprint of a trigger without a time differs for each event.
    pub is_numbered: bool,
    /// The severity of a trigger, or of a job's failure.
    pub severity: Option<Severity>,
    /// When the request arrived.
    pub arrival: Option<Arrival>,
    /// The alerts of a trigger.
    pub alerts: Option<AlertList>,
}

impl MonitorPrefix {
    /// The maximum length of a trigger's prefix, whose two numbers have up to 19 digits.
    pub const BYTES_MAX: usize = "monitor||||hook|new|keyed|reminder|numbered|severity=|arrival=|alerts=99999:|".len()
        + chat::limits::ALERT_LIST_BYTES_MAX
        + Arrival::BYTES_MAX
        + 2 * 19
        + chat::limits::SEVERITY_BYTES_MAX;
}

impl fmt::Display for MonitorPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = self.time.map(|time| time.0);
        write!(f, "monitor|{}|{}|{}", or_empty(self.fingerprint), or_empty(time), or_empty(self.timeout.as_ref()))?;
        let Self { is_hook, is_new, has_own_key, is_reminder, is_numbered, .. } = *self;
        for (is_set, flag) in [
            (is_hook, "|hook"),
            (is_new, "|new"),
            (has_own_key, "|keyed"),
            (is_reminder, "|reminder"),
            (is_numbered, "|numbered"),
        ] {
            if is_set {
                f.write_str(flag)?;
            }
        }
        self.severity.iter().try_for_each(|severity| write!(f, "|severity={severity}"))?;
        self.arrival.iter().try_for_each(|arrival| write!(f, "|arrival={arrival}"))?;
        self.alerts.iter().map(ToString::to_string).try_for_each(|list| write!(f, "|alerts={}:{list}", list.len()))
    }
}

fn or_empty(field: Option<impl ToString>) -> String {
    field.map(|field| field.to_string()).unwrap_or_default()
}
