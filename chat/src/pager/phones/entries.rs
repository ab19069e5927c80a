//! The log entries with which replicas record what ntfy and Pushover have told them. `<page>` is a [`PhonePage`].
//!
//! ```text
//! |phone|ringing|<page>|2|<receipt>    replica 2 has sent a page to Pushover; the receipt is empty before the answer
//! |phone|silenced|<page>|2|<receipt>   that page does not ring any more
//! |phone|acknowledged|<page>           the person has tapped the button
//! |phone|covers|7|1799000|52,53,60     a large page in room 7, which expires then, has these incidents
//! |phone|server|<hash>                 the leader's `oncall.ntfy.url` has this hash
//! ```

use std::fmt::{self, Write};

use super::taps;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::features::Feature;
use crate::grammar::{Millis, number};
use crate::limits::{INCIDENTS_MAX, MESSAGE_ID_MAX, RINGING_PAGES_MAX};
use crate::storage::Storage;
use crate::types::pager::{NtfyServer, PageRecord, PhonePage, RingingPage, ServiceId};
use crate::types::{AccountId, MessageId};

/// What a replica records about a page to a phone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PhoneEntry {
    /// The page may be ringing. This replaces its record without a receipt.
    Ringing(RingingPage),
    /// The page has stopped ringing.
    Silenced(RingingPage),
    /// The person has acknowledged the page. The outcome counts the incidents, or is 1 for a test page.
    Acknowledged(PhonePage),
    /// A large page has these incidents.
    Covers(PageRecord),
    /// Pages go to this ntfy server from now on. If it is named by both addresses, the second field has only that of the phones.
    Server(NtfyServer, Option<NtfyServer>),
}

impl PhoneEntry {
    pub(crate) const OP: &'static str = "phone";

    pub(crate) fn read(args: &str) -> Option<Self> {
        let ringing = |page, sender, receipt: &str| {
            Some(RingingPage {
                page: PhonePage::parse(page)?,
                sender: number::parse(sender).filter(|id| *id <= MESSAGE_ID_MAX)?,
                receipt: (!receipt.is_empty()).then_some(ServiceId::parse(receipt)?),
            })
        };
        match args.split('|').collect::<Vec<_>>()[..] {
            ["ringing", page, sender, receipt] => ringing(page, sender, receipt).map(Self::Ringing),
            ["silenced", page, sender, receipt] => ringing(page, sender, receipt).map(Self::Silenced),
            ["acknowledged", page] => PhonePage::parse(page).map(Self::Acknowledged),
            ["covers", room, expires, ids] => {
                let storable = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
                let ids: Vec<_> = ids.split(',').map(|id| storable(id).map(MessageId)).collect::<Option<_>>()?;
                let record = PageRecord::of_incidents(AccountId(storable(room)?), ids, Millis(storable(expires)?));
                record.incidents.is_sorted().then_some(Self::Covers(record))
            }
            ["server", hash] => number::parse(hash).map(|hash| Self::Server(NtfyServer(hash), None)),
            ["server", both, public] => {
                Some(Self::Server(NtfyServer(number::parse(both)?), Some(NtfyServer(number::parse(public)?))))
            }
            _ => None,
        }
    }

    pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
        let (word, RingingPage { page, sender, receipt }) = match self {
            Self::Ringing(ringing) => ("ringing", ringing),
            Self::Silenced(ringing) => ("silenced", ringing),
            Self::Acknowledged(page) => return write!(out, "{}|acknowledged|{page}", Self::OP),
            Self::Covers(PageRecord { room, expires, incidents, .. }) => {
                let ids = Vec::from_iter(incidents.iter().map(ToString::to_string)).join(",");
                return write!(out, "{}|covers|{room}|{}|{ids}", Self::OP, expires.0);
            }
            Self::Server(server, None) => return write!(out, "{}|server|{}", Self::OP, server.0),
            Self::Server(both, Some(public)) => return write!(out, "{}|server|{}|{}", Self::OP, both.0, public.0),
        };
        write!(out, "{}|{word}|{page}|{sender}|{}", Self::OP, receipt.as_ref().map_or("", ServiceId::as_str))
    }

    /// Returns the feature that the log needs for this entry.
    pub fn feature(&self) -> Feature {
        match self {
            Self::Ringing(RingingPage { page, .. })
            | Self::Silenced(RingingPage { page, .. })
            | Self::Acknowledged(page)
                if page.record.is_none() =>
            {
                Feature::Phones
            }
            Self::Server(_, None) => Feature::Verdicts,
            Self::Server(_, Some(_)) => Feature::NtfyAddresses,
            _ => Feature::PageRecords,
        }
    }

    /// Returns an upper bound on the rows that the entry reads or changes.
    pub fn rows(&self) -> usize {
        match self {
            Self::Ringing(_) | Self::Silenced(_) => RINGING_PAGES_MAX,
            Self::Acknowledged(page) if page.is_large() => INCIDENTS_MAX,
            Self::Acknowledged(page) => page.incidents.len() + 1,
            Self::Covers(_) | Self::Server(..) => 1,
        }
    }

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let ringing = match self {
            Self::Ringing(ringing) | Self::Silenced(ringing) => ringing,
            Self::Acknowledged(page) => return taps::apply(storage, entry, page),
            Self::Covers(record) => {
                taps::remember(storage, record.clone(), entry.time)?;
                return Ok(Outcome::Noted);
            }
            Self::Server(server, by_public_url) => {
                if storage.has_feature(self.feature()) {
                    let mut servers = storage.ntfy_servers()?;
                    servers.complete(by_public_url.unwrap_or(*server), *server);
                    servers.change_to(*server, entry.index);
                    storage.set_ntfy_servers(&servers)?;
                }
                return Ok(Outcome::Noted);
            }
        };
        let unanswered = RingingPage { receipt: None, ..ringing.clone() };
        let mut kept = Vec::new();
        for (id, stored) in storage.ringing_pages()? {
            if stored == *ringing || stored == unanswered || stored.page.expires <= entry.time {
                storage.set_ringing_page(id, None)?;
            } else {
                kept.push(id);
            }
        }
        if let Self::Ringing(_) = self {
            if kept.len() >= RINGING_PAGES_MAX {
                storage.set_ringing_page(kept[0], None)?;
            }
            storage.set_ringing_page(entry.index, Some(ringing))?;
        }
        Ok(Outcome::Noted)
    }
}
