//! A page that was sent to a phone, as its acknowledgement names it.

use std::fmt::{self, Write as _};

use super::{Contact, ContactMethod, ServiceId, Step};
use crate::fnv::Fnv1a;
use crate::grammar::{Millis, number};
use crate::limits::{MESSAGE_ID_MAX, PHONE_PAGE_MILLIS};
use crate::types::{AccountId, IdRange, MessageId};

/// The ids of a *large* page, which has more incidents, would not fit into a notification. It names their range and a [`PageRecord`].
const NAMED_INCIDENTS_MAX: usize = 32;

/// What one tap on a phone acknowledges. It contains no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhonePage {
    /// The account that was paged.
    pub account: AccountId,
    /// The method of the contact.
    pub method: ContactMethod,
    /// The [`Contact::version`] at that time.
    pub contact: u64,
    /// The room of the incidents, or `None` for a test page.
    pub room: Option<AccountId>,
    /// The index of the newest entry that called for the page, or brought it an alert. Any later acknowledgement outdates it.
    pub as_of: u64,
    /// From this time on, the page cannot be acknowledged.
    pub expires: Millis,
    /// The ids of the incidents.
    pub incidents: Vec<IdRange>,
    /// The digest of the record that has the incidents of a large page. There is none before [`crate::Feature::PageRecords`].
    pub record: Option<u64>,
}

/// What a room remembers until a page expires: the incidents of a large page, or that the tap on a page is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageRecord {
    /// The room of the page.
    pub room: AccountId,
    /// A hash below 2^63: of the incidents or, for a tap, of the whole page.
    pub digest: u64,
    /// When the record is not needed any more.
    pub expires: Millis,
    /// The incidents in ascending order. A tap has none.
    pub incidents: Vec<MessageId>,
}

impl PageRecord {
    /// Returns the record that all large pages with these incidents share.
    pub fn of_incidents(room: AccountId, incidents: Vec<MessageId>, expires: Millis) -> Self {
        Self { room, digest: digest(&incidents), expires, incidents }
    }

    pub(crate) fn of_tap(room: AccountId, page: &PhonePage) -> Self {
        Self { room, digest: digest(&[page]), expires: page.expires.min(Millis(MESSAGE_ID_MAX)), incidents: Vec::new() }
    }
}

fn digest(parts: &[impl fmt::Display]) -> u64 {
    let mut hash = Fnv1a::new();
    parts.iter().try_for_each(|part| write!(hash, "{part},")).expect("writing to a digest cannot fail");
    hash.0 >> 1
}

impl PhonePage {
    /// Describes the test page that the entry `index` has allowed.
    pub fn test(account: AccountId, contact: &Contact, index: u64, now: Millis) -> Self {
        Self {
            account,
            method: contact.method,
            contact: contact.version,
            room: None,
            as_of: index,
            expires: Millis(now.0.saturating_add(PHONE_PAGE_MILLIS)),
            incidents: Vec::new(),
            record: None,
        }
    }

    /// Describes the page for these steps.
    pub fn new(account: AccountId, contact: &Contact, room: AccountId, steps: &[Step], now: Millis) -> Self {
        let mut ids: Vec<MessageId> = steps.iter().map(|step| step.incident).collect();
        ids.sort_unstable();
        let incidents = match ids[..] {
            [from, .., to] if ids.len() > NAMED_INCIDENTS_MAX => vec![IdRange { from, to }],
            _ => ids.iter().map(|id| IdRange { from: *id, to: *id }).collect(),
        };
        let as_of = steps.iter().map(|step| step.version).max().unwrap_or_default();
        Self { room: Some(room), incidents, ..Self::test(account, contact, as_of, now) }
    }

    /// Returns whether the page names only the range of its incidents.
    pub fn is_large(&self) -> bool {
        self.incidents.iter().any(|ids| ids.from != ids.to)
    }

    /// Parses the word that `Display` prints.
    pub fn parse(word: &str) -> Option<Self> {
        let number = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let (word, record) = match word.split_once('=') {
            Some((word, digest)) => (word, Some(number(digest)?)),
            None => (word, None),
        };
        let fields: Vec<&str> = word.split('.').collect();
        let [account, method, contact, room, as_of, expires, ref ranges @ ..] = fields[..] else { return None };
        let mut incidents = Vec::new();
        for range in ranges {
            let (from, to) = range.split_once('-').unwrap_or((range, range));
            incidents.push(IdRange { from: MessageId(number(from)?), to: MessageId(number(to)?) });
        }
        (incidents.len() <= NAMED_INCIDENTS_MAX).then_some(Self {
            account: AccountId(number(account)?),
            method: ContactMethod::from_token(method)?,
            contact: number(contact)?,
            room: Some(AccountId(number(room)?)).filter(|room| room.0 > 0),
            as_of: number(as_of)?,
            expires: Millis(number::parse(expires)?),
            incidents,
            record,
        })
    }
}

impl fmt::Display for PhonePage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { account, method, contact, room, as_of, expires, incidents, record } = self;
        write!(f, "{account}.{method}.{contact}.{}.{as_of}.{}", room.map_or(0, |room| room.0), expires.0)?;
        for IdRange { from, to } in incidents {
            write!(f, ".{from}")?;
            if from != to {
                write!(f, "-{to}")?;
            }
        }
        record.map_or(Ok(()), |digest| write!(f, "={digest}"))
    }
}

/// A page that Pushover may be repeating.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingingPage {
    /// The page.
    pub page: PhonePage,
    /// The id of the replica that sent it.
    pub sender: u64,
    /// Pushover's receipt, or `None` if it has not answered.
    pub receipt: Option<ServiceId>,
}
