//! Judges a world that loses its majority, by what has reached the web ports, the phones and the log. It knows no rule of the pager.
//!
//! All times count from the beginning of the world's plan.

use std::collections::{BTreeMap, BTreeSet};

use chat::{DraftChange, DraftEntry, Outcome};
use plainsong_consensus::{Body, Entry};
use plainsong_replica::machine::Applied;
use plainsong_replica::session::Recoveries;

use super::ensure;
use crate::alone::plan::{ALERT_ROOM, CLUSTER_ROOM, Loss, Plan, SPREAD_MAX, TEAM};
use crate::world::{MS, SECOND, Time};

/// How much later than under a leader an alert may ring.
const LATENESS_MAX: Time = 45 * SECOND;
/// How long a process that has just started may take for an alert on its disk.
const START_MAX: Time = 15 * SECOND;
/// How long the cluster must have failed before anybody is paged alone.
const ALONE_AFTER: Time = 30 * SECOND;
const ROUNDS: usize = 3;
/// How long a replica lacks a majority before it pages about that.
const REPORT_AFTER: Time = 60 * SECOND;
/// The time within which a tap reaches a replica. Pushover is polled every five seconds.
const TAP_MAX: Time = 10 * SECOND;
/// The time within which the replicas have found each other after the last repair.
const REJOIN_MAX: Time = 5 * SECOND;
/// The time within which a replica reaches a host whose network has returned.
const DIAL_MAX: Time = SECOND;
/// The time within which a page that was on its way arrives.
const IN_FLIGHT_MAX: Time = 500 * MS;
/// A step can be repeated once when its sender loses the cluster, and once when that is back.
const REPEATS_MAX: usize = 2;

/// A host, and the `life` of a process on it.
type Process = (usize, u64);

/// What a monitor says about its alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum News {
    Firing,
    Critical,
    Recovered,
}

/// What the web port has learned about a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// This process has answered `ok`.
    Stored {
        host: usize,
        life: u64,
    },
    Kept,
    Failed,
}

/// A request that has reached a running replica.
#[derive(Debug)]
struct Request {
    alert: usize,
    news: News,
    arrived: Time,
    /// The process that has stored it, or else the one that it has reached.
    holder: Process,
    fate: Fate,
    ended: Time,
}

/// A page that has reached a phone.
#[derive(Debug)]
pub struct Ring {
    pub at: Time,
    pub sender: Process,
    pub room: String,
    pub account: String,
    /// The monitors whose alerts it covers.
    pub alerts: Vec<usize>,
    pub is_alone: bool,
    pub is_retry: bool,
    pub is_critical: bool,
    pub is_about_majority: bool,
    pub is_ntfy: bool,
    pub tapped: Option<Time>,
}

/// What has been observed.
#[derive(Default)]
pub struct Alone {
    requests: Vec<Request>,
    pub rings: Vec<Ring>,
    /// When each process was first and last seen running.
    lives: BTreeMap<Process, (Time, Time)>,
    ended: Time,
    /// The alert in each entry of a draft, by the entry's index.
    pub drafted: BTreeMap<(Process, u64), usize>,
    /// The incidents that the log has for each alert.
    pub incidents: BTreeMap<usize, BTreeSet<u64>>,
    /// Whether the log has told of a gap.
    has_gap: bool,
    /// How many kept entries the replicas have applied from the log.
    pub kept_entries: usize,
}

/// Returns the word by which the alert of a monitor is recognised in any request.
pub fn alert_name(monitor: usize) -> String {
    format!("alert-{monitor}")
}

fn alert_in(text: &str) -> Option<usize> {
    text.split_once("alert-")?.1.get(..1)?.parse().ok()
}

fn text_of(entry: &Entry) -> &str {
    if let Body::Command(bytes) = &entry.body { str::from_utf8(bytes).expect("it is text") } else { "" }
}

pub fn alert_in_entry(entry: &Entry) -> Option<usize> {
    alert_in(text_of(entry))
}

impl Alone {
    pub fn record_running(&mut self, now: Time, process: Process) {
        self.lives.entry(process).or_insert((now, now)).1 = now;
        self.ended = now;
    }

    /// Returns the position with which [`Self::record_fate`] refers to the request.
    pub fn record_arrival(&mut self, now: Time, holder: Process, alert: usize, news: News) -> usize {
        self.requests.push(Request { alert, news, arrived: now, holder, fate: Fate::Failed, ended: now });
        self.requests.len() - 1
    }

    pub fn record_fate(&mut self, position: usize, now: Time, fate: Fate) {
        let request = &mut self.requests[position];
        (request.fate, request.ended) = (fate, now);
        if let Fate::Stored { host, life } = fate {
            request.holder = (host, life);
        }
    }

    pub fn record_drafted(&mut self, process: Process, entry: &DraftEntry) {
        if let DraftChange::Kept(kept) = &entry.change {
            self.drafted.extend(alert_in(&kept.to_string()).map(|alert| ((process, entry.index), alert)));
        }
    }

    pub fn record_applied(&mut self, entry: &Entry, applied: &Applied) {
        let Applied::Done { outcome, .. } = applied else { return };
        self.kept_entries += usize::from(text_of(entry).contains("|kept|"));
        self.has_gap |= text_of(entry).contains("|gap|");
        if let (Outcome::Triggered { id, .. }, Some(alert)) = (outcome, alert_in_entry(entry)) {
            self.incidents.entry(alert).or_default().insert(id.0);
        }
    }

    /// Makes all checks at the end of a world, and returns the cases that they have met. `is_open` says whether an incident is unresolved.
    pub fn check(&self, plan: &Plan, is_open: impl Fn(u64) -> bool) -> Vec<&'static str> {
        let mut cases = Vec::new();
        for request in &self.requests {
            cases.extend(self.check_rings_in_time(plan, request));
            cases.extend(self.check_logged(plan, request, &is_open));
        }
        for ring in &self.rings {
            cases.extend(self.check_ring(plan, ring));
            for alert in &ring.alerts {
                cases.extend(self.check_tap(plan, ring, *alert));
            }
        }
        for alert in (0..plan.monitors.len()).filter(|alert| plan.monitors[*alert].has_one_incident()) {
            let incidents = self.incidents.get(&alert).map_or(0, BTreeSet::len);
            ensure!(Kept, incidents <= 1, "alert {alert} has the incidents {:?}", self.incidents[&alert]);
            for host in 0..plan.hosts {
                cases.extend(self.check_extra_pages(plan, alert, host));
            }
        }
        cases.extend(self.check_reports(plan));
        cases
    }

    fn rings_of(&self, alert: usize) -> impl Iterator<Item = &Ring> {
        self.rings.iter().filter(move |ring| ring.alerts.contains(&alert))
    }

    /// Returns the processes of a host, each with when it began and ended.
    fn lives_of(&self, host: usize) -> impl Iterator<Item = (Process, Time, Time)> {
        let lives = self.lives.range((host, 0)..(host + 1, 0));
        lives.map(|(process, (from, until))| (*process, *from, if *until == self.ended { Time::MAX } else { *until }))
    }

    /// Returns whether what a process keeps outlasts the outage, because the process does or its disk works.
    fn is_reliable(&self, plan: &Plan, process: Process) -> bool {
        self.lives[&process].1 == self.ended || !plan.fails_disk(process.0)
    }

    /// An alert rings in time if the process that has it runs for long enough, or the next one finds it on the disk.
    fn check_rings_in_time(&self, plan: &Plan, request: &Request) -> Option<&'static str> {
        let Request { alert, news, holder, .. } = *request;
        let mut due = request.arrived.max(plan.held_until(ALERT_ROOM));
        if let Some(broken) = plan.service_outage.as_ref().filter(|broken| broken.start < due + LATENESS_MAX) {
            due = due.max(broken.end);
        }
        // A leader too would pause after an earlier page.
        let pause = plan.escalate / 5;
        let is_earlier = |ring: &Ring| {
            ring.room == ALERT_ROOM
                && !ring.alerts.contains(&alert)
                && (due..due + LATENESS_MAX + pause).contains(&(ring.at + pause))
        };
        let pause = if self.rings.iter().any(is_earlier) { pause } else { 0 };
        let is_on_disk = request.fate == Fate::Kept && !plan.fails_disk(holder.0);
        let deadline = self.lives_of(holder.0).find_map(|(process, from, until)| {
            let deadline = (due + LATENESS_MAX).max(from + START_MAX) + pause;
            ((process == holder || is_on_disk && process > holder) && deadline <= until).then_some(deadline)
        })?;
        let ends_it =
            |other: &Request| other.alert == alert && other.news == News::Recovered && other.arrived <= deadline;
        if self.requests.iter().any(ends_it) || news == News::Recovered {
            return None;
        }
        let first = self.rings_of(alert).find(|ring| ring.is_critical || news != News::Critical);
        let is_in_time = first.is_some_and(|ring| ring.at <= deadline);
        ensure!(RingsAlone, is_in_time, "{request:?} must ring by {deadline}; the first page is {first:?}");
        Some(match (first?.is_alone, news) {
            (false, _) => "alone_checked_pages_of_leaders",
            (true, News::Critical) => "alone_checked_worse_alerts",
            (true, _) if first?.sender != holder && first?.sender.0 == holder.0 => "alone_checked_after_a_restart",
            (true, _) if matches!(request.fate, Fate::Stored { .. }) => "alone_checked_open_incidents",
            (true, _) => "alone_checked_kept_alerts",
        })
    }

    /// What was stored or kept takes effect. A recovery then ends the pages, except for one about an outage that has had none.
    fn check_logged(&self, plan: &Plan, request: &Request, is_open: impl Fn(u64) -> bool) -> Option<&'static str> {
        let survives = self.lives[&request.holder].1 == self.ended;
        ensure!(Kept, request.fate != Fate::Failed || !survives, "{request:?} is neither stored nor kept");
        if request.fate == Fate::Failed || request.fate == Fate::Kept && !self.is_reliable(plan, request.holder) {
            return None;
        }
        let incidents = self.incidents.get(&request.alert);
        if request.news != News::Recovered {
            ensure!(Kept, incidents.is_some(), "{request:?} has no incident");
            return (request.fate == Fate::Kept).then_some("alone_logged_alerts");
        }
        ensure!(Kept, !incidents.into_iter().flatten().any(|id| is_open(*id)), "{request:?} has resolved nothing");
        // An incident that stays open is listed in the pages for others, and the end of a hold or another host's kept page restarts its timer.
        let stays_open =
            request.fate == Fate::Kept && plan.monitors[request.alert].recoveries() == Recoveries::Revocable;
        let may_restart = plan.held_until(ALERT_ROOM) > 0
            || self.rings_of(request.alert).any(|ring| ring.is_alone && ring.sender.0 != request.holder.0);
        let knows = |ring: &Ring| {
            if stays_open && (ring.alerts.len() > 1 || may_restart) {
                return false;
            }
            let is_holder = ring.sender.0 == request.holder.0 && request.fate == Fate::Kept;
            ring.at > request.ended + IN_FLIGHT_MAX && (is_holder || ring.at > plan.outage.end + REJOIN_MAX)
        };
        let late = self.rings_of(request.alert).skip(1).find(|ring| knows(ring));
        ensure!(ExtraPages, late.is_none(), "{late:?} follows {request:?}");
        (request.fate == Fate::Kept).then_some("alone_logged_recoveries")
    }

    /// Nobody is paged alone unless the cluster has failed for long enough, and only a restart overrides a hold.
    fn check_ring(&self, plan: &Plan, ring: &Ring) -> Option<&'static str> {
        let has_restarted = self.lives[&ring.sender].0 > 0;
        let is_held = ring.at + IN_FLIGHT_MAX < plan.held_until(&ring.room);
        ensure!(Holds, !is_held || ring.is_alone && has_restarted, "{ring:?} is sent during maintenance");
        if !ring.is_alone {
            return None;
        }
        // An alert that arrives just before the outage can be kept as soon as that begins.
        let allowed = plan.outage.start + ALONE_AFTER - IN_FLIGHT_MAX..plan.outage.end + REJOIN_MAX;
        ensure!(ExtraPages, !plan.is_harmless() && allowed.contains(&ring.at), "{ring:?} is sent alone");
        let is_told = self.has_gap
            || !self.is_reliable(plan, ring.sender)
            || ring.at + IN_FLIGHT_MAX > plan.outage.end - SPREAD_MAX;
        ensure!(Kept, is_told || self.lives[&ring.sender].1 < ring.at + IN_FLIGHT_MAX, "nobody is told of {ring:?}");
        Some(if ring.is_retry { "alone_retries" } else { "alone_pages" })
    }

    /// A tap stops the page's sender, the others that read it at ntfy, and the cluster once that is back.
    fn check_tap(&self, plan: &Plan, tapped: &Ring, alert: usize) -> Option<&'static str> {
        let monitor = &plan.monitors[alert];
        let covers_all = monitor.worsens.is_none() || tapped.is_critical && tapped.alerts.len() == 1;
        let survives = self.lives[&tapped.sender].1 == self.ended;
        if !covers_all || !monitor.has_one_incident() || plan.service_outage.is_some() {
            return None;
        }
        let read_by = tapped.tapped? + TAP_MAX;
        // An acknowledgement uses up the taps on all earlier pages. If its own page was less urgent, the alert rings again, with a new one.
        let overtakes = |older: &Ring| {
            !older.is_critical && older.tapped.is_some_and(|at| tapped.at < at + TAP_MAX && at < read_by)
        };
        if tapped.is_critical && self.rings_of(alert).any(overtakes) {
            return None;
        }
        let has_kept = |process: Process| {
            let is_earlier = |one: &&Request| one.alert == alert && one.ended + IN_FLIGHT_MAX < tapped.at;
            let last = self.requests.iter().rfind(|one| one.alert == alert && one.holder == process);
            last.filter(is_earlier)
                .is_some_and(|one| one.fate == Fate::Kept && (one.news == News::Critical) == tapped.is_critical)
        };
        // While a part of the cluster serves, its leader pages until it hears from the others.
        let back = plan.outage.end
            + match plan.loss {
                // Two hosts can elect a leader while the third still dials one of them.
                Loss::PowerOff | Loss::Split if plan.loses_majority() => DIAL_MAX,
                _ if plan.loses_majority() => 0,
                _ => REJOIN_MAX,
            };
        // Pushover is polled for a leader or a draft, and a short outage has neither.
        let is_short = plan.outage.end - plan.outage.start < ALONE_AFTER + TAP_MAX;
        let is_unpolled = !tapped.is_ntfy && !tapped.is_alone && is_short && read_by > plan.outage.start;
        let read_by = if is_unpolled { read_by.max(plan.outage.end + REJOIN_MAX + TAP_MAX) } else { read_by };
        let knows = |ring: &&Ring| {
            ring.sender == tapped.sender
                || tapped.is_alone && tapped.is_ntfy && ring.is_alone && has_kept(ring.sender)
                || survives && ring.at > back
        };
        // While the disks take no tap, a leader's first page for another alert still lists this one.
        let is_listed = |ring: &Ring| !ring.is_alone && ring.alerts.len() > 1 && plan.outage.contains(&ring.at);
        let late = self.rings_of(alert).filter(|ring| ring.at > read_by && !is_listed(ring)).find(knows);
        ensure!(ExtraPages, late.is_none(), "{late:?} follows the tap on {tapped:?}");
        let case = if tapped.is_ntfy { "alone_checked_ntfy_taps" } else { "alone_checked_pushover_taps" };
        tapped.is_alone.then_some(case)
    }

    /// A page is *extra* if it comes sooner than the next step would under a leader. A host also makes only so many rounds.
    fn check_extra_pages(&self, plan: &Plan, alert: usize, host: usize) -> Vec<&'static str> {
        // The page for another alert also lists those for which its person has been paged before.
        let may_be_listed = |ring: &Ring| {
            ring.alerts.len() > 1 && self.rings_of(alert).any(|old| old.at < ring.at && old.account == ring.account)
        };
        let is_step = |ring: &&Ring| ring.sender.0 == host && !ring.is_retry && !may_be_listed(ring);
        let rings = Vec::from_iter(self.rings_of(alert).filter(is_step));
        let restarts = self.lives_of(host).count() - 1;
        let worsens = usize::from(plan.monitors[alert].worsens.is_some());
        let is_extra = |[one, next]: &&[&Ring; 2]| next.at + IN_FLIGHT_MAX < one.at + plan.escalate;
        let extra = rings.array_windows().filter(is_extra).count().saturating_sub(worsens);
        // A step that has failed is followed by the next one at once.
        let is_bounded = extra <= REPEATS_MAX + restarts || plan.service_outage.is_some();
        ensure!(ExtraPages, is_bounded, "alert {alert} has {extra} extra pages: {rings:?}");
        let lone = rings.iter().filter(|ring| ring.is_alone).count();
        let beginnings = (1 + worsens) * if plan.fails_disk(host) { 1 + restarts } else { 1 };
        let lone_max = beginnings * ROUNDS * TEAM.len();
        ensure!(
            ExtraPages,
            lone <= lone_max + restarts,
            "alert {alert} has {lone} pages from a replica alone: {rings:?}"
        );
        let mut cases = vec!["alone_extra_pages"; if plan.service_outage.is_none() { extra } else { 0 }];
        cases.extend((lone >= lone_max).then_some("alone_last_rounds"));
        cases
    }

    /// Each process that has served pages the first person once about the lost majority.
    fn check_reports(&self, plan: &Plan) -> Vec<&'static str> {
        let mut cases = Vec::new();
        for (process, (from, until)) in &self.lives {
            let reports =
                Vec::from_iter(self.rings.iter().filter(|ring| ring.is_about_majority && ring.sender == *process));
            let is_right = |ring: &&Ring| {
                let is_first = ring.account == TEAM[0] || plan.service_outage.is_some();
                ring.room == CLUSTER_ROOM && is_first && ring.at + IN_FLIGHT_MAX >= plan.outage.start + REPORT_AFTER
            };
            let most = if plan.service_outage.is_some() { TEAM.len() } else { 1 };
            ensure!(ExtraPages, reports.len() <= most && reports.iter().all(is_right), "{process:?} sends {reports:?}");
            let deadline = plan.outage.start + SPREAD_MAX + REPORT_AFTER + REJOIN_MAX;
            let is_cut_off = plan.loses_majority() || plan.loss == Loss::Isolate && plan.minority.contains(&process.0);
            let is_due = is_cut_off && *from == 0 && deadline < (plan.outage.end - SPREAD_MAX).min(*until);
            if is_due && plan.held_until(CLUSTER_ROOM) == 0 && plan.service_outage.is_none() {
                ensure!(RingsAlone, !reports.is_empty(), "{process:?} does not page about its lost majority");
                cases.push("alone_checked_reports");
            }
        }
        cases
    }
}
