//! Compares the alerts with their incidents and pages.
//!
//! | count | an alert |
//! |---|---|
//! | `lost` | that no page covered |
//! | `late` | whose page did not come within 15 s plus the bundling pause, while a majority and ntfy were there |
//! | `revived` | that has an echo which rang, unless an outage delayed its end, or an incident that is unresolved at the end |
//! | `false_resolves` | whose incident was resolved while it fired |
//! | `lost_taps` | whose tap did not count within 15 s, while a majority and ntfy were there |
//! | `lost_once` | of the script that got any status, and lacks a page or has not exactly one incident |
//! | `late_once` | of the script whose page came over 45 s later than `late` allows, while ntfy was there |
//!
//! An *echo* is a further incident of an alert, which a late peer has caused. If the rule fires again meanwhile, Alertmanager takes the echo
//! for its notification, and the page may come a minute later. The number of echoes is printed too, and is no failure.
//! Neither is an echo that a replica has kept during an outage.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use chat::{MessageId, Millis};
use drill::{Cluster, LineClient};

use super::monitor::{Alert, number_in};
use super::phone::Page;
use super::script::Sent;
use super::{ANSWER_WAIT, ESCALATE, ROTATION};
use crate::times::Times;

const RECOVERY_MAX: Duration = Duration::from_secs(15);
const ALONE_MAX: Duration = Duration::from_secs(45);
/// How long after the majority's return a kept alert is in the log.
const LOGGED_MAX: Duration = Duration::from_secs(5);
const ECHO_WAIT: Duration = Duration::from_secs(60);
const NAMES: [&str; 7] = ["lost", "late", "revived", "false_resolves", "lost_taps", "lost_once", "late_once"];

#[derive(Debug)]
pub struct Incident {
    pub id: MessageId,
    pub room: String,
    alert: usize,
    triggered: Option<u64>,
    pub acknowledged: Option<u64>,
    resolved: Option<u64>,
    /// Whether it was logged at the end of an outage.
    is_kept: bool,
    /// The outage at whose end its acknowledgement was logged.
    pub acknowledged_during: Option<Range<u64>>,
}

impl Incident {
    /// Returns whether an echo had to ring, because it was still open after a wait in which an outage may have refused its recovery.
    fn has_outlasted_outage(&self, outages: &[Range<u64>]) -> bool {
        let began = self.triggered.unwrap_or_default();
        let due = began + chat::pager::ECHO_WAIT_MILLIS;
        self.resolved > Some(due) && outages.iter().any(|outage| outage.start < due && began < outage.end)
    }

    fn overlaps(&self, alert: &Alert) -> bool {
        self.triggered <= alert.ended && self.resolved.is_none_or(|time| time > alert.fired)
    }
}

pub struct Tally {
    /// In the order of [`NAMES`].
    counts: [usize; NAMES.len()],
    /// How long each alert has waited for its page, as `late` measures it.
    waits: Times,
    echoes: usize,
    /// The alerts of the script, and those among them that got a failure.
    sent_once: (usize, usize),
}

impl Tally {
    /// Counts the failures among the alerts of the script, and prints each.
    pub fn add_script(&mut self, sent: &[Sent], incidents: &[Incident], pages: &[Page], outages: &[Range<u64>]) {
        self.sent_once = (sent.len(), sent.iter().filter(|alert| alert.status != 200).count());
        for Sent { number, answered, status } in sent {
            let own = Vec::from_iter(incidents.iter().filter(|incident| incident.alert == *number));
            let page = pages.iter().find(|page| own.len() == 1 && page.covers(own[0]));
            let wait = page.map(|page| longest_without(outages, *answered..page.arrived));
            let kind = match wait {
                None => "lost_once",
                Some(wait) if wait > ALONE_MAX + RECOVERY_MAX + ESCALATE / 5 => "late_once",
                Some(_) => continue,
            };
            self.counts[NAMES.iter().position(|name| *name == kind).expect("it is listed")] += 1;
            println!(
                "{kind}: alert {number}, which got {status} at {} and waited {wait:?}: {own:?}",
                Millis(*answered)
            );
        }
    }

    pub fn is_clean(&self) -> bool {
        self.counts.iter().all(|count| *count == 0)
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, count) in NAMES.iter().zip(self.counts) {
            write!(f, "{name}={count}|")?;
        }
        write!(f, "echoes={}|sent_once={}|refused={}|{}", self.echoes, self.sent_once.0, self.sent_once.1, self.waits)
    }
}

/// Returns all incidents of these rooms, oldest first.
pub fn read_incidents(cluster: &Cluster, rooms: &[&str], outages: &[Range<u64>]) -> anyhow::Result<Vec<Incident>> {
    let mut client = LineClient::visit(cluster.address(cluster.await_leader()?), ROTATION[0], ANSWER_WAIT)?;
    let mut lines = Vec::new();
    for room in rooms {
        let reply = client.request_ok(&format!("incidents|#{room}|resolved|2000-01-01|2200-01-01"))?;
        ensure!(reply.last.ends_with('|'), "#{room} has more incidents than one reply lists");
        lines.extend(reply.data);
        for line in client.request_ok(&format!("incidents|#{room}"))?.data {
            let id = line.split('|').nth(1).context("an incident has an id")?;
            lines.push(client.request_ok(&format!("incidents|{id}|timeline"))?.data.swap_remove(0));
        }
    }
    let mut incidents = Vec::new();
    for line in lines {
        let fields = Vec::from_iter(line.split('|'));
        let [triggered, acknowledged, resolved] = [5, 6, 8].map(|at| Millis::parse(fields[at]).map(|time| time.0));
        let alert = number_in(&line).with_context(|| format!("no alert has caused {line}"))?;
        let ended_at =
            |time: u64| outages.iter().find(|outage| Duration::from_millis(time.abs_diff(outage.end)) < LOGGED_MAX);
        incidents.push(Incident {
            id: MessageId(fields[1].parse()?),
            room: fields[2].to_owned(),
            alert,
            triggered,
            acknowledged,
            resolved,
            is_kept: triggered.and_then(ended_at).is_some(),
            acknowledged_during: acknowledged.and_then(ended_at).cloned(),
        });
    }
    incidents.sort_by_key(|incident| incident.id);
    Ok(incidents)
}

/// Counts the failures, and prints each.
pub fn count(alerts: &[Alert], incidents: &[Incident], pages: &[Page], outages: &[Range<u64>]) -> Tally {
    let mut tally = Tally { counts: Default::default(), waits: Times(Vec::new()), echoes: 0, sent_once: (0, 0) };
    for (number, alert) in alerts.iter().enumerate() {
        let of_rule = || incidents.iter().filter(|incident| alerts[incident.alert].rule == alert.rule);
        let (own, echoes): (Vec<_>, Vec<_>) = of_rule()
            .filter(|incident| incident.alert == number || incident.overlaps(alert))
            .partition(|incident| incident.overlaps(alert));
        tally.echoes += echoes.len();
        // Alertmanager sends no recovery for a notification that it has failed to deliver.
        let echoes = Vec::from_iter(echoes.into_iter().filter(|echo| !echo.is_kept));
        let rang_in_vain = |echo: &&Incident| {
            pages.iter().any(|page| page.covers(echo))
                && !echo.has_outlasted_outage(outages)
                && !alerts.iter().any(|other| other.rule == alert.rule && echo.overlaps(other))
        };
        let echo_wait = if own.iter().any(|incident| incident.alert != number) { ECHO_WAIT } else { Duration::ZERO };
        let last = own.last();
        let pages = || pages.iter().filter(|page| last.is_some_and(|incident| page.covers(incident)));
        let wait = pages().next().map(|page| longest_without(outages, alert.fired..page.arrived));
        let acknowledged = last.and_then(|incident| incident.acknowledged);
        let is_tap_lost =
            |tapped| acknowledged.is_none_or(|time| longest_without(outages, tapped..time) > RECOVERY_MAX);
        let failures = [
            wait.is_none(),
            wait.is_some_and(|wait| wait > RECOVERY_MAX + ESCALATE / 5 + echo_wait),
            echoes.iter().any(rang_in_vain) || own.iter().chain(&echoes).any(|incident| incident.resolved.is_none()),
            own.iter().any(|incident| {
                incident.alert == number && incident.resolved.is_some() && incident.resolved < alert.ended
            }),
            pages().filter_map(|page| page.tapped).min().is_some_and(is_tap_lost),
        ];
        for kind in (0..failures.len()).filter(|kind| failures[*kind]) {
            tally.counts[kind] += 1;
            println!(
                "{}: alert {number}, which fired at {} and waited {wait:?}: {own:?}, {echoes:?}",
                NAMES[kind],
                Millis(alert.fired)
            );
        }
        tally.waits.0.extend(wait);
    }
    tally
}

/// Returns the longest part of `period` that lies between the outages.
fn longest_without(outages: &[Range<u64>], period: Range<u64>) -> Duration {
    let mut from = period.start;
    let mut longest = 0;
    for outage in outages.iter().filter(|outage| outage.start < period.end) {
        longest = longest.max(outage.start.saturating_sub(from));
        from = from.max(outage.end);
    }
    Duration::from_millis(longest.max(period.end.saturating_sub(from)))
}
