//! Decides when this replica subscribes to the cluster's reply topic at ntfy, and which messages there are new taps.
//!
//! A subscription counts as one request however long it lasts, so it leaves the rate limit to pages.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::limits::PHONE_PAGE_MILLIS;
use chat::{Millis, PhonePage};

use super::calls::PhoneAction;
use super::signer::Signer;

/// The shortest time between two subscriptions. It uses half of ntfy's default rate.
const SUBSCRIBE_PAUSE: Duration = Duration::from_secs(10);
/// The number of tokens that are remembered. A forgotten one costs a log entry without effect.
const SEEN_MAX: usize = 1_024;

#[derive(Debug, Default)]
pub(super) struct Replies {
    is_subscribed: bool,
    not_before: Option<Instant>,
    /// Until when a page that this replica has sent can be acknowledged.
    awaited_until: Option<Instant>,
    seen: BTreeSet<(Millis, String)>,
}

impl Replies {
    pub fn on_page_sent(&mut self, now: Instant) {
        self.awaited_until = Some(now + Duration::from_millis(PHONE_PAGE_MILLIS));
    }

    pub fn on_subscription_ended(&mut self) {
        self.is_subscribed = false;
    }

    pub fn advance(&mut self, signer: &Signer, is_leader: bool, now: Instant) -> Option<PhoneAction> {
        if !is_leader && self.awaited_until.is_none_or(|until| until <= now) {
            return std::mem::take(&mut self.is_subscribed).then_some(PhoneAction::Unsubscribe);
        }
        if self.is_subscribed || self.not_before.is_some_and(|time| now < time) {
            return None;
        }
        self.is_subscribed = true;
        self.not_before = Some(now + SUBSCRIBE_PAUSE);
        Some(PhoneAction::Subscribe(signer.reply_topic()))
    }

    /// Returns the page of a token, unless that is forged, expired or known.
    pub fn admit(&mut self, signer: &Signer, token: String, now: Millis) -> Option<PhonePage> {
        let page = signer.verify(&token).filter(|page| now < page.expires)?;
        let is_new = self.seen.insert((page.expires, token));
        if self.seen.len() > SEEN_MAX {
            self.seen.pop_first();
        }
        is_new.then_some(page)
    }
}
