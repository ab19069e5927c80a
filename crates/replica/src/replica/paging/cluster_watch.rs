//! Reports in `oncall.cluster_room` when the cluster has had no margin, or a disk has had little space, for most of a *delay*.
//!
//! Every replica keeps the times, so a change of the leader delays no report.

use std::time::{Duration, Instant};

use chat::pager::{ClusterCondition, ClusterReport, LeaderEntry, LeaderRecord, ReportedIncident, ReportedState};
use chat::{Command, Millis, Text, comma_separated, reads};
use plainsong_consensus::ReplicaId;

use super::trouble::Trouble;
use crate::replica::cluster::foreign::LeftBehind;
use crate::replica::context::Context;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};
use crate::session::{HostSetup, Supervisor};

/// The pause between two looks at the cluster.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// The pause between two comparisons with the state.
const INTERVAL: Duration = Duration::from_secs(1);
/// Nothing is reported for this long after an election, while links come up and silent replicas are noticed.
const SETTLE: Duration = Duration::from_secs(3);
const DELAY_MIN: Duration = Duration::from_secs(60);
/// A replica that is catching up, or taking its turn to forget, counts as lost only after this many delays.
const BUSY_DELAYS: u32 = 12;
const NOTICE_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Debug)]
pub(crate) struct ClusterWatch {
    /// The margin is 0, although the cluster is large enough to have one.
    no_margin: Trouble,
    /// A replica is down, cut off, or has an unfit disk.
    loss: Trouble,
    low_space: Trouble,
    /// When the cluster last had a margin, or was too small for one.
    last_safe: Instant,
    sampled: Instant,
    /// When the next comparison is due.
    due: Instant,
    is_waiting: bool,
}

pub(crate) fn delay(cx: &Context) -> Duration {
    DELAY_MIN.max(Duration::from_secs(5 * cx.settings.quota.paging_min_seconds.unwrap_or_default()))
}

impl ClusterWatch {
    pub fn new(now: Instant) -> Self {
        let [no_margin, loss, low_space] = Default::default();
        Self { no_margin, loss, low_space, last_safe: now, sampled: now, due: now, is_waiting: false }
    }

    fn sample(&mut self, cx: &Context) {
        let (now, delay, readiness) = (cx.now.at, delay(cx), cx.readiness());
        let is_safe = readiness.spare() > 0 || !readiness.can_have_spare();
        self.sampled = now;
        if is_safe {
            self.last_safe = now;
        }
        let is_busy = cx.cluster.is_any_forgetting || readiness.spare_after_catching_up() > 0;
        let is_excused = is_busy && now < self.last_safe + BUSY_DELAYS * delay;
        self.no_margin.record(!is_safe && !is_excused, now, delay);
        self.loss.record(!readiness.out_of_service().is_empty() && !cx.cluster.is_any_forgetting, now, delay);
        self.low_space.record(!cx.cluster.low_on_space().is_empty(), now, delay);
    }

    /// Returns the report that the room lacks, if any.
    fn report(&self, cx: &Context, told: &ReportedState) -> Option<(ClusterCondition, String)> {
        let (now, delay) = (cx.now.at, delay(cx));
        let has_passed = |time: Option<Millis>, wait| {
            time.is_none_or(|time| Duration::from_millis(time.0.abs_diff(cx.agreed_time())) >= wait)
        };
        let is_news = |told: &ReportedIncident, text: &String| {
            told.open.as_ref().map_or(has_passed(told.resolved, delay), |open| open != text)
        };
        let is_safe = self.last_safe == self.sampled;
        let at_risk = || describe_margin(cx, "and the next failure stops the chat");
        if let Some(text) = self.no_margin.is_lasting(delay).then(at_risk).filter(|text| is_news(&told.margin, text)) {
            return Some((ClusterCondition::AtRisk, text));
        }
        if told.margin.open.is_some() && is_safe && self.no_margin.is_over(now) {
            return Some((ClusterCondition::Restored, "enough replicas are back".to_owned()));
        }
        if told.margin.open.is_none()
            && is_safe
            && self.loss.is_lasting(delay)
            && has_passed(told.noticed, NOTICE_INTERVAL)
        {
            return Some((ClusterCondition::Reduced, describe_margin(cx, "but the cluster survives another failure.")));
        }
        let low =
            self.low_space.is_lasting(delay).then(|| describe_space(cx)).filter(|text| is_news(&told.space, text));
        let has_space = told.space.open.is_some() && self.low_space.is_over(now);
        low.map(|text| (ClusterCondition::LowSpace, text))
            .or_else(|| has_space.then(|| (ClusterCondition::EnoughSpace, "the disks have space again".to_owned())))
    }
}

fn host_of(cx: &Context, id: ReplicaId) -> &str {
    let address = cx.cluster.addresses().get(&id);
    address.and_then(|address| address.clients.rsplit_once(':')).map_or("its host", |(host, _)| host)
}

fn describe_margin(cx: &Context, consequence: &str) -> String {
    let (_, unfit) = cx.readiness().margin();
    let title = match unfit[..] {
        [] => "A link between Plainsong's replicas is broken".to_owned(),
        [id] => format!("Plainsong's replica {id} is out of service"),
        _ => format!("Plainsong's replicas {} are out of service", comma_separated(&unfit)),
    };
    let mut lines = vec![format!("{title}, {consequence}")];
    for (id, host) in unfit.iter().map(|id| (id, host_of(cx, *id))) {
        lines.push(if !cx.cluster.is_up(*id) {
            advise_on_down(&cx.settings.host_setup, id.0, host, LeftBehind::of(cx, *id))
        } else if cx.cluster.is_full(*id) {
            format!("The disk of replica {id} is full. Free some space on {host}.")
        } else {
            format!("Replica {id} is too far behind. Check the disk and the network of {host}.")
        });
    }
    for (one, other) in cx.cluster.network.cuts() {
        lines.push(format!("Replicas {one} and {other} cannot reach each other. Check the network and the firewalls."));
    }
    if !cx.settings.is_in_container && !unfit.is_empty() {
        lines.push("If a host is gone for good, run: plainsong host replace OLD_ADDRESS NEW_ADDRESS".to_owned());
    }
    lines.join("\u{2028}")
}

/// Returns the text with which a replica that has lost its majority pages.
pub(crate) fn describe_outage(cx: &Context) -> String {
    let (me, setup) = (cx.id(), &cx.settings.host_setup);
    let others = Vec::from_iter(cx.cluster.addresses().keys().filter(|id| **id != me).map(|id| id.0));
    let place = if setup.uses_apply { "run where you keep the config" } else { "stop this replica, and run" };
    let mut lines = vec![
        format!("Plainsong's chat is down: replica {me} has no majority"),
        format!("Alerts that reach {} still page. Start the other replicas, or repair the network.", host_of(cx, me)),
    ];
    if !setup.recover_command.is_empty() {
        lines.push(format!("If they cannot return soon, {place}: {}", setup.recover(me.0, &others)));
    }
    lines.join("\u{2028}")
}

fn advise_on_down(setup: &HostSetup, id: u16, host: &str, left_behind: Option<LeftBehind>) -> String {
    let start = match setup.start(id) {
        Some(command) => format!("run: {command}"),
        None if setup.supervisor == Supervisor::Container => "start its container again.".to_owned(),
        None => "start it again.".to_owned(),
    };
    let refill = setup.refill(id);
    match left_behind {
        // Other hosts may have the service, although this replica was started in another way.
        None if setup.supervisor == Supervisor::Other => format!(
            "Replica {id} is down or cut off. On {host}, run: systemctl restart plainsong@{id}\u{2028}Without that service, {start}"
        ),
        None => format!("Replica {id} is down or cut off. On {host}, {start}"),
        Some(LeftBehind::Recovery) if setup.uses_apply => {
            format!(
                "Replica {id} has not joined since the recovery. When {host} is back, run where you keep the config: {refill}"
            )
        }
        Some(LeftBehind::Recovery) => format!(
            "Replica {id} has not joined since the recovery. When {host} is back, set its old data aside there with: \
             {refill}\u{2028}Then {start}"
        ),
        Some(LeftBehind::Restore) => format!(
            "Replica {id} is down, and has no vote. If {host} has data from before a restore, move that aside first. Then {start}"
        ),
    }
}

fn describe_space(cx: &Context) -> String {
    let mut lines =
        vec!["Plainsong is running out of disk space, and the chat stops once most disks are full".to_owned()];
    for id in cx.cluster.low_on_space() {
        lines.push(format!(
            "Replica {id} has little space left. Free some on {}, or enlarge its disk.",
            host_of(cx, id)
        ));
    }
    lines.join("\u{2028}")
}

impl LeaderTask for ClusterWatch {
    type Tag = ();

    fn tick(&mut self, cx: &mut TaskContext<'_, ()>) {
        let now = cx.now.at;
        let Some(room) = cx.settings.cluster_room.as_ref().filter(|_| self.sampled + SAMPLE_INTERVAL <= now).cloned()
        else {
            return;
        };
        self.sample(cx);
        if !cx.is_active_leader() {
            self.due = now + SETTLE;
        } else if self.due <= now && !std::mem::replace(&mut self.is_waiting, true) {
            cx.read((), reads::ReadReported { room }, Consistency::Local, User::Replica);
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, ()>, (): (), reply: TaskReply) {
        if let Some(Some(told)) = reply.answer::<reads::ReadReported>()
            && self.due <= cx.now.at
        {
            // The cluster may have changed during the read, and the text describes it as it is now.
            self.sample(cx);
            if let Some((condition, text)) = self.report(cx, &told) {
                let report = ClusterReport { version: told.version, condition, text: Text::from_stored(&text) };
                let entry = LeaderEntry { room: told.room, record: LeaderRecord::Cluster(report) };
                return cx.write((), &Command::Paging(entry));
            }
        }
        self.is_waiting = false;
        self.due = self.due.max(cx.now.at + INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_may_have_old_data_is_never_just_restarted() {
        let service = HostSetup {
            supervisor: Supervisor::Service,
            start_command: "systemctl restart plainsong@{id}".to_owned(),
            refill_command: "plainsong apply --config c".to_owned(),
            uses_apply: true,
            ..HostSetup::default()
        };
        let by_hand = HostSetup {
            start_command: "plainsong server --data d -i {id}".to_owned(),
            refill_command: "plainsong rebuild --data d -i {id}".to_owned(),
            ..HostSetup::default()
        };
        for (setup, left_behind, end) in [
            (&service, None, "On h, run: systemctl restart plainsong@2"),
            (&service, Some(LeftBehind::Recovery), "where you keep the config: plainsong apply --config c"),
            (&service, Some(LeftBehind::Restore), "move that aside first. Then run: systemctl restart plainsong@2"),
            (&by_hand, None, "Without that service, run: plainsong server --data d -i 2"),
            (
                &by_hand,
                Some(LeftBehind::Recovery),
                "rebuild --data d -i 2\u{2028}Then run: plainsong server --data d -i 2",
            ),
        ] {
            let advice = advise_on_down(setup, 2, "h", left_behind);
            assert!(advice.ends_with(end), "{advice}");
        }
    }
}
