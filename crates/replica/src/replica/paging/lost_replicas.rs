//! Reports the cluster's own lost replicas in `oncall.cluster_room`. A replica is *lost* while it is down, cut off or full.
//!
//! Every replica times the losses, so a change of the leader delays no report.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{
    Answer, ClusterReport, Command, Feature, LeaderEntry, LeaderRecord, Millis, PagingAnswer, PagingQuery, Query,
    Redundancy, ReportedState, Text, comma_separated,
};
use plainsong_consensus::{Mode, ReplicaId};

use crate::replica::context::Context;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};

/// The pause between two comparisons with the state.
const INTERVAL: Duration = Duration::from_secs(1);
/// Nothing is reported for this long after an election or a new loss, while links come up and silent replicas are noticed.
const SETTLE: Duration = Duration::from_secs(3);
/// A shorter return does not end a loss, or a replica that crashes after each start would never be reported.
const RETURN_MIN: Duration = Duration::from_secs(5);
const DELAY_MIN: Duration = Duration::from_secs(60);
const NOTICE_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Debug)]
struct Loss {
    since: Instant,
    /// When the replica was last found missing.
    latest: Instant,
}

#[derive(Debug)]
pub(crate) struct LostReplicas {
    lost: BTreeMap<ReplicaId, Loss>,
    /// When the next comparison is due.
    due: Instant,
    is_waiting: bool,
}

/// Returns the replicas that should serve, and how many of them must. In `primary-backup` mode, a dead one ceases to vote.
fn members(cx: &Context) -> (Vec<ReplicaId>, usize) {
    let voters = &cx.cluster.voters;
    match cx.node.mode() {
        Mode::Quorum => (voters.iter().map(|voter| voter.id).collect(), cx.cluster.quorum_size(voters.len())),
        Mode::PrimaryBackup => (cx.cluster.addresses().keys().copied().collect(), 1),
    }
}

impl LostReplicas {
    pub fn new(now: Instant) -> Self {
        Self { lost: BTreeMap::new(), due: now, is_waiting: false }
    }

    /// Returns the report that the room lacks, if any. Only a lasting loss counts towards an incident, so a restart pages nobody.
    fn report(&self, cx: &Context, told: &ReportedState) -> Option<ClusterReport> {
        let delay = DELAY_MIN.max(Duration::from_secs(5 * cx.settings.quota.paging_min_seconds.unwrap_or_default()));
        let has_passed = |time: Option<Millis>, wait| {
            time.is_none_or(|time| Duration::from_millis(time.0.abs_diff(cx.agreed_time())) >= wait)
        };
        let lasting =
            Vec::from_iter(self.lost.iter().filter(|(_, loss)| loss.since + delay <= cx.now.at).map(|(id, _)| *id));
        let (members, needed) = members(cx);
        let (spare, unfit) = cx.readiness().margin();
        let (redundancy, text, is_news) = if !lasting.is_empty() && members.len() <= needed + lasting.len() {
            let text = describe(cx, &lasting, "and the next failure stops chat and paging");
            let is_news = told.open.as_ref().map_or(has_passed(told.resolved, delay), |open| *open != text);
            (Redundancy::AtRisk, text, is_news)
        } else if told.open.is_some() {
            (Redundancy::Restored, "enough replicas are back".to_owned(), spare > 0 || unfit.is_empty())
        } else {
            let text = describe(cx, &lasting, "but the cluster survives another failure.");
            (Redundancy::Reduced, text, !lasting.is_empty() && spare > 0 && has_passed(told.noticed, NOTICE_INTERVAL))
        };
        is_news.then(|| ClusterReport { version: told.version, redundancy, text: Text::from_stored(&text) })
    }
}

fn describe(cx: &Context, lost: &[ReplicaId], consequence: &str) -> String {
    let (noun, verb) = if lost.len() == 1 { ("replica", "is") } else { ("replicas", "are") };
    let mut lines =
        vec![format!("Plainsong's {noun} {} {verb} out of service, {consequence}", comma_separated(lost.iter()))];
    for id in lost {
        let host = cx
            .cluster
            .addresses()
            .get(id)
            .and_then(|address| address.clients.rsplit_once(':'))
            .map_or("its host", |(host, _)| host);
        lines.push(if cx.cluster.is_up(*id) && cx.cluster.is_full(*id) {
            format!("The disk of replica {id} is full. Free some space on {host}.")
        } else if cx.settings.is_in_container {
            format!("Replica {id} is down or cut off. Restart its container at {host}.")
        } else {
            format!("Replica {id} is down or cut off. On {host}, run: systemctl restart plainsong@{id}")
        });
    }
    if !cx.settings.is_in_container {
        lines.push("If a host is gone for good, run: plainsong host replace OLD_ADDRESS NEW_ADDRESS".to_owned());
    }
    lines.join("\u{2028}")
}

impl LeaderTask for LostReplicas {
    type Tag = ();

    fn tick(&mut self, cx: &mut TaskContext<'_, ()>) {
        let Some(room) = cx.settings.cluster_room.clone() else { return };
        let now = cx.now.at;
        let (storing, _) = cx.cluster.storing_voters(now);
        let known = self.lost.len();
        for id in members(cx).0.into_iter().filter(|id| !storing.contains(id)) {
            self.lost.entry(id).or_insert(Loss { since: now, latest: now }).latest = now;
        }
        if self.lost.len() > known || !cx.is_active_leader() {
            self.due = now + SETTLE;
        }
        self.lost.retain(|_, loss| now < loss.latest + RETURN_MIN);
        let has_just_returned = self.lost.values().any(|loss| loss.latest < now);
        if self.due <= now && !has_just_returned && !std::mem::replace(&mut self.is_waiting, true) {
            cx.read((), Query::Paging(PagingQuery::Reported(room)), Consistency::Local, User::Replica);
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, ()>, (): (), reply: TaskReply) {
        if let TaskReply::Answer(Answer::Paging(PagingAnswer::Reported(Some(told))), _) = reply
            && self.due <= cx.now.at
            && cx.require_feature(Feature::ThreeRules)
            && let Some(report) = self.report(cx, &told)
        {
            return cx
                .write((), &Command::Paging(LeaderEntry { room: told.room, record: LeaderRecord::Cluster(report) }));
        }
        self.is_waiting = false;
        self.due = self.due.max(cx.now.at + INTERVAL);
    }
}
