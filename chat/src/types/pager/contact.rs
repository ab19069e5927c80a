//! Contacts: the ways in which a person has asked to be paged. A *phone* is a contact at ntfy or Pushover.

use std::fmt;

use crate::grammar::code::tokens;
use crate::grammar::{Millis, hex, number};

const PUSHOVER_KEY_CHARS: usize = 30;
const ADDRESS_BYTES_MAX: usize = 64;

tokens! {
    /// The service through which a contact is reached.
    ContactMethod {
        /// A topic at the operator's ntfy server.
        Ntfy = "ntfy",
        /// A Pushover user.
        Pushover = "pushover",
        /// Web Push. Such a contact only records which subscription was tested.
        Push = "push",
    }
}

impl ContactMethod {
    /// Returns the name of the service, for people.
    pub fn title(self) -> &'static str {
        match self {
            Self::Ntfy => "ntfy",
            Self::Pushover => "Pushover",
            Self::Push => "Web Push",
        }
    }
}

tokens! {
    /// What a contact may do.
    ContactState {
        /// It rings, and can acknowledge.
        Active = "active",
        /// It was added under an earlier password. It rings, but shows no text, and cannot acknowledge.
        Unconfirmed = "unconfirmed",
        /// Somebody else has reset the password. Its address is erased.
        Disabled = "disabled",
    }
}

/// A topic, a user key or a receipt. It is safe in a URL and in a log entry, and `Debug` hides it.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceId(String);

impl ServiceId {
    /// Accepts up to 64 ASCII letters, digits, `-` and `_`.
    pub fn parse(text: &str) -> Option<Self> {
        let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        (is_plain && text.len() <= ADDRESS_BYTES_MAX).then(|| Self(text.to_owned()))
    }

    /// Accepts one Pushover key, and no list of them.
    pub fn pushover_key(text: &str) -> Option<Self> {
        Self::parse(text).filter(|_| text.len() == PUSHOVER_KEY_CHARS && !text.contains(['-', '_']))
    }

    /// Makes a name that cannot be guessed.
    pub fn from_bits(bits: u128) -> Self {
        Self(format!("plainsong-{bits:032x}"))
    }

    /// Returns the secret text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for ServiceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServiceId(…)")
    }
}

/// One way to reach a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The service.
    pub method: ContactMethod,
    /// For a phone, the index of the entry since which its pages can be acknowledged. For Web Push, the id of the subscription.
    pub version: u64,
    /// What it may do.
    pub state: ContactState,
    /// The index and the time of the entry that acknowledged its last test page.
    pub tested: Option<(u64, Millis)>,
    /// The topic or the user key.
    pub address: ServiceId,
}

impl Contact {
    /// Returns whether this is a phone that gets pages.
    pub fn rings(&self) -> bool {
        self.method != ContactMethod::Push && self.state != ContactState::Disabled
    }

    /// Returns the index of the entry that last showed this phone to work: its test, or else its setup. No two phones of one method
    /// have the same.
    pub fn proven_at(&self) -> u64 {
        self.tested.map_or(self.version, |(index, _)| index)
    }

    /// Returns the word that the state stores, which includes the address.
    pub fn to_stored(&self) -> String {
        let (index, time) = self.tested.unwrap_or((0, Millis(0)));
        format!("{}:{}:{}:{index}:{}:{}", self.method, self.version, self.state, time.0, self.address.as_str())
    }

    /// Parses the result of [`Contact::to_stored`].
    pub fn from_stored(word: &str) -> Option<Self> {
        let [method, version, state, index, time, address] = word.split(':').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self {
            method: ContactMethod::from_token(method)?,
            version: number::parse(version)?,
            state: ContactState::from_token(state)?,
            tested: Some((number::parse(index)?, Millis(number::parse(time)?))).filter(|(index, _)| *index > 0),
            address: ServiceId::parse(address)?,
        })
    }
}

/// The contacts of one account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contacts {
    /// At most one contact for each method, in the order of the methods.
    pub list: Vec<Contact>,
    /// The account's recent test pages. They outlast their contacts, so that a new contact brings no new allowance.
    pub tests: Vec<(ContactMethod, Millis)>,
}

impl Contacts {
    /// Returns the contact for a method.
    pub fn get(&self, method: ContactMethod) -> Option<&Contact> {
        self.list.iter().find(|contact| contact.method == method)
    }

    /// Returns the phones that get pages.
    pub fn phones(&self) -> impl Iterator<Item = &Contact> {
        self.list.iter().filter(|contact| contact.rings())
    }

    pub(crate) fn has_phone(&self) -> bool {
        self.phones().next().is_some()
    }

    pub(crate) fn set(&mut self, contact: Contact) {
        self.list.retain(|other| other.method != contact.method);
        self.list.push(contact);
        self.list.sort_by_key(|contact| contact.method);
    }
}

/// The cluster's random key, which signs the buttons of pages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PhoneKey(pub [u8; 16]);

impl PhoneKey {
    /// Parses 32 hexadecimal digits.
    pub fn parse(digits: &str) -> Option<Self> {
        hex::parse(digits).map(Self)
    }
}

impl fmt::Debug for PhoneKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PhoneKey(…)")
    }
}

/// What the cluster stores once, from its first phone on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PhoneLedger {
    /// The key.
    pub key: PhoneKey,
    /// The day since 1970 whose test pages are counted.
    pub day: u64,
    /// That day's test pages to members of the rooms in `oncall.rooms`.
    pub member_tests: u64,
    /// That day's test pages to other accounts.
    pub other_tests: u64,
}
