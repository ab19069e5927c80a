//! The phones of the rotation. Each page is tapped within a few seconds, and again until ntfy has taken the tap.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chat::pager::PhonePage;
use drill::pass;
use fastrand::Rng;
use serde_json::Value;

use super::now;
use super::programs::request;
use super::tally::Incident;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a tap takes to reach a replica that is subscribed.
const TAP_MILLIS_MAX: u64 = 3_000;

pub struct Phone {
    ntfy: SocketAddr,
    poll: String,
    rng: Rng,
}

pub struct Page {
    pub arrived: u64,
    pub tapped: Option<u64>,
    named: PhonePage,
    text: String,
    tap_due: u64,
    /// The request and the body of its button.
    button: (String, String),
}

impl Page {
    /// A page that was sent alone has no ids. It covers the incidents of its room that were acknowledged when it was tapped, or when the
    /// majority returned after that.
    pub fn covers(&self, incident: &Incident) -> bool {
        if !self.named.names_alerts() {
            return self.named.incidents.iter().any(|ids| (ids.from..=ids.to).contains(&incident.id));
        }
        let is_its_answer = |(tapped, answer): (u64, u64)| {
            tapped.abs_diff(answer) <= TAP_MILLIS_MAX
                || incident.acknowledged_during.as_ref().is_some_and(|outage| outage.contains(&tapped))
        };
        self.text.contains(&incident.room) && self.tapped.zip(incident.acknowledged).is_some_and(is_its_answer)
    }
}

impl Phone {
    pub fn new(ntfy: SocketAddr, topics: &[String], rng: Rng) -> Self {
        Self { ntfy, poll: format!("GET /{}/json?poll=1&since=1m", topics.join(",")), rng }
    }

    /// Returns the pages in the order of their arrival.
    pub fn run(mut self, is_over: &AtomicBool) -> Vec<Page> {
        let mut seen = BTreeSet::new();
        let mut pages = Vec::new();
        while !is_over.load(Ordering::Relaxed) {
            pass(POLL_INTERVAL);
            let Ok(lines) = request(self.ntfy, &self.poll, "") else { continue };
            pages.extend(
                lines.lines().filter(|line| seen.insert((*line).to_owned())).filter_map(|line| self.parse(line)),
            );
            for page in pages.iter_mut().filter(|page| page.tapped.is_none() && page.tap_due <= now()) {
                page.tapped = request(self.ntfy, &page.button.0, &page.button.1).ok().map(|_| now());
            }
        }
        pages
    }

    fn parse(&mut self, line: &str) -> Option<Page> {
        let message: Value = serde_json::from_str(line).ok()?;
        let action = &message["actions"][0];
        let token = action["body"].as_str()?;
        let (_, topic) = action["url"].as_str()?.rsplit_once('/')?;
        Some(Page {
            arrived: now(),
            tapped: None,
            named: PhonePage::parse(token.split_once('~')?.0)?,
            text: message["message"].as_str()?.to_owned(),
            tap_due: now() + self.rng.u64(..4_000),
            button: (format!("POST /{topic}"), token.to_owned()),
        })
    }
}
