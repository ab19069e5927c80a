//! Says how long acknowledgements last. Neither their events nor their replies have that, so it is looked up, with one request for all
//! that were shown since the last lookup.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::MessageId;
use plainsong_client::Reply;

use super::{Console, PendingRequest};
use crate::client::oncall::describe_expiry;
use crate::client::rooms::list;

/// The maximum number of incidents that wait for a lookup.
const WANTED_MAX: usize = 1000;

/// The maximum number of incidents that one notice names.
const LISTED_MAX: usize = 10;

/// The acknowledgements whose expiry is to be shown.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct WantedExpiries {
    incidents: BTreeSet<MessageId>,
}

impl WantedExpiries {
    pub(super) fn add_incident(&mut self, id: MessageId) {
        if self.incidents.len() < WANTED_MAX {
            self.incidents.insert(id);
        }
    }

    /// Returns a request that covers all of them, or `None` if there are none.
    fn request(&self) -> Option<String> {
        let first = self.incidents.first()?;
        let scope = if self.incidents.len() == 1 { first.to_string() } else { String::new() };
        Some(format!("incidents|{scope}|details"))
    }
}

impl Console {
    /// Starts a lookup once no request is pending, so that it delays at most one of the user's.
    pub(super) fn look_up_wanted_expiries(&mut self, now: Instant) {
        if self.pending_requests.is_empty()
            && self.quit_deadline.is_none()
            && let Some(request) = self.wanted_expiries.request()
        {
            let wanted = std::mem::take(&mut self.wanted_expiries);
            self.submit_as(request, PendingRequest::Expiries(wanted), now);
        }
    }

    /// Prints the result of a lookup.
    pub(super) fn print_expiries(&mut self, wanted: &WantedExpiries, reply: &Reply) {
        let mut by_expiry: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (incident, details) in reply.incidents_with_details() {
            let is_wanted = wanted.incidents.contains(&incident.id);
            if let Some(expiry) = details.ack_expiry.filter(|_| is_wanted) {
                by_expiry.entry(describe_expiry(expiry, &self.formatter)).or_default().push(incident.id.to_string());
            }
        }
        for (until, ids) in by_expiry {
            self.print_notice(&match &ids[..] {
                [id] => format!("incident {id} stays acknowledged {until}"),
                _ => format!("incidents {} stay acknowledged {until}", list(&ids, ", ", LISTED_MAX)),
            });
        }
    }
}
