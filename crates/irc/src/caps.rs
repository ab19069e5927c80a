//! The capabilities of IRCv3 that a client can enable.

/// A set of IRCv3 capabilities.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Caps(u32);

/// The name and value of each capability that the gateway offers. Its position in this list is its bit in `Caps`.
const OFFERED: [(&str, &str); 18] = [
    ("sasl", "=PLAIN"),
    ("message-tags", ""),
    ("server-time", ""),
    ("batch", ""),
    ("labeled-response", ""),
    ("echo-message", ""),
    ("standard-replies", ""),
    ("draft/chathistory", ""),
    ("draft/read-marker", ""),
    ("draft/message-redaction", ""),
    ("draft/account-registration", "=before-connect"),
    ("account-tag", ""),
    ("extended-join", ""),
    ("away-notify", ""),
    ("multi-prefix", ""),
    ("userhost-in-names", ""),
    ("no-implicit-names", ""),
    ("znc.in/self-message", ""),
];

impl Caps {
    pub(crate) const TAGS: Self = Self::known("message-tags");
    pub(crate) const TIME: Self = Self::known("server-time");
    pub(crate) const BATCH: Self = Self::known("batch");
    pub(crate) const LABELS: Self = Self::known("labeled-response");
    pub(crate) const ECHO: Self = Self::known("echo-message");
    pub(crate) const HISTORY: Self = Self::known("draft/chathistory");
    pub(crate) const READ_MARKER: Self = Self::known("draft/read-marker");
    pub(crate) const REDACTION: Self = Self::known("draft/message-redaction");
    pub(crate) const ACCOUNT: Self = Self::known("account-tag");
    pub(crate) const EXTENDED_JOIN: Self = Self::known("extended-join");
    pub(crate) const AWAY: Self = Self::known("away-notify");
    pub(crate) const HOSTS: Self = Self::known("userhost-in-names");
    pub(crate) const NO_NAMES: Self = Self::known("no-implicit-names");
    /// The capabilities, either of which lets a client display a message that its own account sent to another person.
    pub(crate) const OWN_LINES: Self = Self(Self::ECHO.0 | Self::known("znc.in/self-message").0);

    const fn named(name: &str) -> Option<Self> {
        let mut bit = 0;
        while bit < OFFERED.len() {
            if OFFERED[bit].0.eq_ignore_ascii_case(name) {
                return Some(Self(1 << bit));
            }
            bit += 1;
        }
        None
    }

    const fn known(name: &str) -> Self {
        Self::named(name).expect("it is offered")
    }

    /// Returns the list of offered capabilities for `CAP LS`. `with_values` adds the `=value` of those that have one.
    pub(crate) fn offered(with_values: bool) -> String {
        OFFERED.map(|(name, value)| format!("{name}{}", if with_values { value } else { "" })).join(" ")
    }

    /// Returns whether at least one capability of `any` is enabled.
    pub(crate) fn has(self, any: Self) -> bool {
        self.0 & any.0 != 0
    }

    /// Returns a number below 8 that encodes the capabilities which decide the tags of a message. Clients with equal numbers get equal
    /// lines.
    pub(crate) fn tag_style(self) -> u64 {
        [Self::TIME, Self::ACCOUNT, Self::TAGS].into_iter().fold(0, |style, cap| 2 * style + u64::from(self.has(cap)))
    }

    /// Returns the list of enabled capabilities for `CAP LIST`.
    pub(crate) fn listed(self) -> String {
        let names = OFFERED.iter().map(|(name, _)| *name).filter(|name| self.has(Self::known(name)));
        names.collect::<Vec<_>>().join(" ")
    }

    /// Returns the set after applying a `CAP REQ`, or `None` if the request names a capability that is not offered.
    pub(crate) fn requested(self, list: &str) -> Option<Self> {
        list.split_ascii_whitespace().try_fold(self, |caps, word| match word.strip_prefix('-') {
            Some(name) => Some(Self(caps.0 & !Self::named(name)?.0)),
            None => Some(Self(caps.0 | Self::named(word)?.0)),
        })
    }
}
