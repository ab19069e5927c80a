//! Plays the monitored services: their metrics make alerts fire in Prometheus, and end them once they are acknowledged.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use drill::{LineClient, pass};
use fastrand::Rng;

use super::exporter::Exporter;
use super::{REQUEST_MAX, ROOMS, ROTATION, now};

const INTERVAL: Duration = Duration::from_millis(500);
/// An alert that is not acknowledged ends after this many milliseconds.
const FIRING_MILLIS_MAX: u64 = 180_000;
/// The milliseconds after the last end in which Alertmanager delivers what is left.
const SETTLE_MILLIS: u64 = 90_000;

/// The shortest time for which a rule fires again at the peers. Otherwise a late peer's recovery of the earlier alert can be the last
/// thing that Alertmanager sends about it, a limit that the guarantees name.
const REFIRING_MILLIS_MIN: u64 = 80_000;

/// One time that a rule fires. Its number is its position among all, and is in its summary.
pub struct Alert {
    pub rule: usize,
    pub fired: u64,
    pub ended: Option<u64>,
    end_due: Option<u64>,
    is_resolved: bool,
}

pub struct Monitor {
    /// The exporters for the even and for the odd rules.
    exporters: [Exporter; 2],
    /// The first has answered last.
    replicas: Vec<SocketAddr>,
    rng: Rng,
    alerts: Vec<Alert>,
    /// The rules whose incidents are resolved, with the latest last.
    quiet_rules: Vec<usize>,
}

/// Returns the number of the alert in an incident's text.
pub fn number_in(text: &str) -> Option<usize> {
    text.split_once("soak-")?.1.split_once('-')?.0.parse().ok()
}

impl Monitor {
    pub fn new(exporters: [Exporter; 2], replicas: Vec<SocketAddr>, rng: Rng) -> Self {
        Self { exporters, replicas, rng, alerts: Vec::new(), quiet_rules: Vec::new() }
    }

    /// Fires `count` alerts evenly over `length`, and returns when all have ended.
    pub fn run(mut self, count: u32, length: Duration) -> Vec<Alert> {
        let start = now();
        let mut due = (0..count).map(|number| start + (length * number / count).as_millis() as u64).peekable();
        while due.peek().is_some()
            || self.alerts.iter().any(|alert| alert.ended.is_none_or(|end| now() < end + SETTLE_MILLIS))
        {
            while due.next_if(|time| *time <= now()).is_some() {
                let number = self.alerts.len();
                let rule = self.quiet_rules.pop_if(|_| self.rng.bool()).unwrap_or(number);
                self.alerts.push(Alert { rule, fired: now(), ended: None, end_due: None, is_resolved: false });
            }
            self.follow_incidents();
            for alert in &mut self.alerts {
                if alert.ended.is_none() && alert.end_due.unwrap_or(alert.fired + FIRING_MILLIS_MAX) <= now() {
                    alert.ended = Some(now());
                }
            }
            self.export();
            pass(INTERVAL);
        }
        self.alerts
    }

    fn follow_incidents(&mut self) {
        let listed = LineClient::visit(self.replicas[0], ROTATION[0], REQUEST_MAX)
            .and_then(|mut client| client.request_ok("incidents"));
        let Ok(listed) = listed else { return self.replicas.rotate_left(1) };
        let states =
            listed.data.iter().filter_map(|line| Some((self.alerts[number_in(line)?].rule, line.split('|').nth(3)?)));
        let states = BTreeMap::from_iter(states);
        for (number, alert) in self.alerts.iter_mut().enumerate() {
            match states.get(&alert.rule) {
                Some(&"acknowledged") if alert.end_due.is_none() => {
                    let shortest = if alert.rule != number && alert.rule % 2 == 0 { REFIRING_MILLIS_MIN } else { 0 };
                    alert.end_due = Some(now().max(alert.fired + shortest) + self.rng.u64(..20_000));
                }
                None if alert.ended.is_some() && !alert.is_resolved => {
                    alert.is_resolved = true;
                    self.quiet_rules.push(alert.rule);
                }
                _ => {}
            }
        }
    }

    /// Gives each rule a series, whose value is the number of its alert while that fires, and otherwise -1.
    fn export(&self) {
        let latest = BTreeMap::from_iter(self.alerts.iter().enumerate().map(|(number, alert)| (alert.rule, number)));
        let sample = |(&rule, &number): (&usize, &usize)| {
            let value = if self.alerts[number].ended.is_some() { "-1".to_owned() } else { number.to_string() };
            format!("soak{{instance=\"rule{rule}\",room=\"{}\"}} {value}\n", ROOMS[rule % ROOMS.len()])
        };
        for (parity, exporter) in self.exporters.iter().enumerate() {
            exporter.set(latest.iter().filter(|(rule, _)| *rule % 2 == parity).map(sample).collect());
        }
    }
}
