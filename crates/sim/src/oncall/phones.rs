//! The notifications on people's phones, the taps on them, and a stranger who forges and repeats taps.

use std::collections::BTreeMap;

use chat::pager::ServiceId;
use plainsong_replica::replica::paging::channels::{Button, Content};

use super::services::CALL_TIMEOUT;
use crate::checkers::ensure;
use crate::world::{Event, MS, SECOND, Time, World};

/// How long Pushover repeats a page: fifty times, every thirty seconds.
const RINGING_MAX: Time = 50 * 30 * SECOND;
/// The longest time between two of the leader's polls for taps.
const POLL_PAUSE_MAX: Time = 30 * SECOND;

#[derive(Debug)]
pub struct Notification {
    pub address: ServiceId,
    pub content: Content,
    pub button: Option<Button>,
    /// The tag of a Pushover message that rings.
    pub tag: Option<ServiceId>,
    /// The host and the process that sent it.
    pub sender: (usize, u64),
    sent_at: Time,
    /// When each host last polled its receipt.
    pub polls: BTreeMap<usize, Time>,
    pub is_tapped: bool,
    pub is_cancelled: bool,
    /// Whether Pushover has refused a poll or a cancellation, which must not be repeated.
    pub was_refused: bool,
}

impl Notification {
    pub fn is_ringing(&self, now: Time) -> bool {
        self.tag.is_some() && !self.is_tapped && !self.is_cancelled && now < self.sent_at + RINGING_MAX
    }

    pub fn incidents(&self) -> Vec<u64> {
        let Content::Page { page, .. } = &self.content else { return Vec::new() };
        page.incidents.iter().map(|id| id.0).collect()
    }
}

impl World {
    pub(super) fn notify_phone(
        &mut self,
        host: usize,
        address: &ServiceId,
        content: &Content,
        button: Option<Button>,
        tag: Option<ServiceId>,
    ) {
        if self.clients_enabled && (*content == Content::Test || self.rng.u8(..3) == 0) {
            let delay = self.rng.u64(MS..2 * SECOND);
            self.after(delay, Event::Tap(self.services.notifications.len()));
        }
        self.services.notifications.push(Notification {
            address: address.clone(),
            content: content.clone(),
            button,
            tag,
            sender: (host, self.hosts[host].life),
            sent_at: self.now,
            polls: BTreeMap::new(),
            is_tapped: false,
            is_cancelled: false,
            was_refused: false,
        });
    }

    /// Returns the accounts that have had this phone, or `None` if it was added after the model has stopped.
    pub(super) fn owners_of(&self, address: &ServiceId) -> Option<Vec<u64>> {
        let owners = self.checkers.model.contacts.owners.get(address.as_str());
        ensure!(NoSkips, owners.is_some() || !self.checkers.has_model(), "nobody has the phone {address:?}");
        owners.map(|owners| owners.iter().copied().collect())
    }

    /// Acknowledges a notification on its phone, if it offers that. At ntfy, a second tap publishes the token again.
    pub fn tap(&mut self, at: usize) {
        self.note(|| format!("notification {at} is tapped"));
        let notification = &mut self.services.notifications[at];
        if notification.is_ringing(self.now) || notification.button.is_some() && !notification.is_tapped {
            notification.is_tapped = true;
            let notification = &self.services.notifications[at];
            for owner in self.owners_of(&notification.address).unwrap_or_default() {
                let model = &self.checkers.model;
                let is_for_another = matches!(&notification.content, Content::Page { page, .. } if page.account.as_str() != model.name_of(owner));
                if !is_for_another {
                    self.checkers.paging.record_tap(owner, &notification.incidents());
                }
            }
        }
        if let Some(Button { topic, token }) = self.services.notifications[at].button.clone() {
            self.publish(&topic, &token);
        }
    }

    /// Publishes a notification's token without its signature, with another one, and for one more incident.
    pub(super) fn forge_taps(&mut self, at: usize, incident: u64) {
        let Some(Button { topic, token }) = self.services.notifications[at].button.clone() else { return };
        let (page, signature) = token.split_once('~').expect("a page and a signature");
        for forged in [
            page.to_owned(),
            format!("{page}~"),
            format!("{page}~{:032x}", self.rng.u128(..)),
            format!("{page}.{incident}~{signature}"),
        ] {
            self.publish(&topic, &forged);
        }
        self.checkers.paging.count("forged_taps");
    }

    /// Runs until each tap has been logged or has become needless, and no answered page rings.
    pub(super) fn await_phones(&mut self) {
        let deadline = self.now + CALL_TIMEOUT + POLL_PAUSE_MAX + self.lateness_max();
        let all = 0..self.services.notifications.len();
        let mut taps = Vec::from_iter(all.clone().filter(|at| self.is_tap_pending(*at)));
        let mut ringing = Vec::from_iter(all.filter(|at| self.must_stop_ringing(*at)));
        while let Some(at) = taps.first().or(ringing.first()) {
            let notification = &self.services.notifications[*at];
            ensure!(Taps, taps.is_empty() || self.now < deadline, "the tap on {at} is lost: {notification:?}");
            ensure!(Ringing, self.now < deadline, "{at} rings on: {notification:?}");
            self.run_for(250 * MS);
            taps.retain(|at| self.is_tap_pending(*at));
            ringing.retain(|at| self.must_stop_ringing(*at));
        }
    }

    /// A tap can be fetched with a logged receipt, or by a leader that has the settings for ntfy.
    fn is_tap_pending(&self, at: usize) -> bool {
        let model = &self.checkers.model;
        let one = &self.services.notifications[at];
        let page = match &one.button {
            _ if !one.is_tapped || one.is_cancelled || one.was_refused => None,
            Some(_) if self.leader().is_some_and(|leader| !self.is_configured(leader)) => None,
            Some(button) => button.token.split('~').next().map(|word| model.contacts.parse_page(word)),
            None => model
                .contacts
                .ringing
                .iter()
                .find(|(.., receipt)| receipt.parse() == Ok(at))
                .map(|(page, _)| page.clone()),
        };
        page.is_some_and(|page| {
            !model.contacts.taps.contains(&page) && model.awaiting_tap(&page).is_some_and(|ids| !ids.is_empty())
        })
    }

    /// The others may know nothing of a page whose sender has died before it could log the receipt. Wrong clocks can expire a page early.
    fn must_stop_ringing(&self, at: usize) -> bool {
        let model = &self.checkers.model;
        let one = &self.services.notifications[at];
        if !one.is_ringing(self.now) || one.was_refused || one.content == Content::Test {
            return false;
        }
        let incidents = one.incidents();
        let sent = self.checkers.paging.committed_before(one.sent_at);
        let is_logged = model.contacts.ringing.iter().any(|(.., receipt)| receipt.parse() == Ok(at));
        let has_expired = model.contacts.expired.iter().any(|(page, _)| page.incidents == incidents);
        (is_logged || !has_expired && self.hosts[one.sender.0].life == one.sender.1)
            && incidents.iter().all(|id| model.was_answered_since(*id, sent))
    }
}
