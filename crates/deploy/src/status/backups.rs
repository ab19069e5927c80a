//! Describes the replicas' backups, from their answers to `status`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_replica::replica::cluster::health::BACKUP_DETAIL;
use plainsong_server::config::{BACKUP_PLAN_DETAIL, Config, is_in_image};
use plainsong_server::other_backups::{OTHER_BACKUPS_DETAIL, OtherBackups};

/// The age from which a daily backup has been missed, with time to spare for a slow one.
const OVERDUE_AFTER: Duration = Duration::from_hours(36);

fn how_to_start() -> &'static str {
    if is_in_image() {
        "mount a folder at /backups, and run `plainsong backup -i ID --to /backups --keep 14` daily"
    } else {
        "`plainsong apply --backups 14` turns on daily backups"
    }
}

/// Returns the age of the answering replica's newest backup.
fn age(report: &Report) -> Option<Duration> {
    report.own_detail(BACKUP_DETAIL)?.parse().ok().map(Duration::from_secs)
}

/// Returns a line with the age of each replica's newest backup. If there is none, it says so only if backups `are_expected`.
pub(super) fn ages(reports: &[Report], are_expected: bool) -> Option<String> {
    if reports.iter().all(|report| age(report).is_none() && !is_daily(report)) {
        return are_expected.then(|| format!("last backup: none; {}", how_to_start()));
    }
    let each = reports.iter().map(|report| {
        format!("{} on replica {}", age(report).map_or_else(|| "none".to_owned(), ago), report.answered_by)
    });
    Some(format!("last backup: {}", comma_separated(each)))
}

pub(crate) fn is_recent(report: &Report) -> bool {
    age(report).is_some_and(|age| age <= OVERDUE_AFTER)
}

fn is_daily(report: &Report) -> bool {
    report.own_detail(BACKUP_PLAN_DETAIL) == Some("daily")
}

/// Says which backups are overdue. Each replica with a daily timer must have a recent one. Without timers, any replica's backup counts,
/// and it is no fault to have none, or to have turned them off, unless they `are_required`.
pub(crate) fn overdue(reports: &[Report], are_required: bool) -> Option<String> {
    if reports.iter().any(is_daily) {
        let late = comma_separated(
            reports.iter().filter(|report| is_daily(report) && !is_recent(report)).map(|report| report.answered_by),
        );
        let next = "`journalctl -u 'plainsong-backup@*'` on its host says why, and `plainsong apply` tries again";
        return (!late.is_empty()).then(|| format!("the daily backup of replica {late} is overdue: {next}"));
    }
    let is_taken_by_script = |report: &Report| age(report).is_some() && report.own_detail(BACKUP_PLAN_DETAIL).is_none();
    let is_overdue = !reports.iter().any(is_recent) && (are_required || reports.iter().any(is_taken_by_script));
    is_overdue.then(|| {
        format!(
            "a backup is overdue, because none is from the last {} hours: {}",
            OVERDUE_AFTER.as_secs() / 3600,
            how_to_start()
        )
    })
}

/// Returns a warning if the replicas have backups of another cluster. Those of this machine are also looked for directly, with
/// its config, because in a container only root can read them.
pub(super) fn other_clusters(reports: &[Report], own: Option<(&Path, &Config)>) -> Option<String> {
    let mut holders = BTreeMap::<String, BTreeSet<u64>>::new();
    for report in reports {
        let id = report.answered_by;
        let mut here = OtherBackups::default();
        let seen = own.and_then(|(file, config)| here.find(file, &config.replica_dir(id.try_into().ok()?)));
        let told = report.own_detail(OTHER_BACKUPS_DETAIL).unwrap_or_default().split_whitespace();
        for name in told.chain(seen.unwrap_or_default().iter().map(String::as_str)) {
            holders.entry(name.to_owned()).or_default().insert(id);
        }
    }
    let each = holders.iter().map(|(name, ids)| format!("{name} of replica {}", comma_separated(ids)));
    (!holders.is_empty()).then(|| of_another_cluster(&each.collect::<Vec<_>>().join("; ")))
}

/// Returns the warning about these `backups`, which are the newest of other clusters in their series.
pub(crate) fn of_another_cluster(backups: &str) -> String {
    let command = if is_in_image() { "plainsong restore --whole-cluster" } else { "plainsong apply --restore" };
    format!(
        "warning: among the backups are those of another cluster; its newest: {backups}\n\
         if all data was lost, and this cluster has started empty, restore that backup with `{command}`; otherwise move the other \
         cluster's backups away\n"
    )
}

pub(crate) fn ago(age: Duration) -> String {
    match age.as_secs() / 3600 {
        0 => format!("{} min ago", age.as_secs() / 60),
        hours @ 1..48 => format!("{hours} h ago"),
        hours => format!("{} days ago", hours / 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(id: u64, details: &[&str]) -> Report {
        let lines =
            details.iter().map(|detail| format!("detail|{id}|{detail}")).chain([format!("ok|status|{id}|1|7|1")]);
        Report::parse("00ff", &lines.collect::<Vec<_>>()).expect("well-formed")
    }

    #[test]
    fn backups_are_shown_for_each_replica() {
        let reports = [report(1, &["backup|7300"]), report(2, &[])];
        assert_eq!(ages(&reports, false).as_deref(), Some("last backup: 2 h ago on replica 1, none on replica 2"));
        assert!(ages(&reports[1..2], true).is_some_and(|line| line.starts_with("last backup: none;")));
        assert_eq!(ages(&reports[1..2], false), None);
        assert_eq!([3599, 48 * 3600].map(Duration::from_secs).map(ago), ["59 min ago", "2 days ago"]);
    }

    #[test]
    fn each_daily_backup_must_be_recent_and_otherwise_the_newest() {
        let [daily, off, recent, old] = ["backup_plan|daily", "backup_plan|off", "backup|90000", "backup|200000"];
        let timers = [report(1, &[daily, recent]), report(2, &[daily, old]), report(3, &[daily])];
        assert!(
            overdue(&timers, false).is_some_and(|why| why.starts_with("the daily backup of replica 2, 3 is overdue"))
        );
        assert_eq!(overdue(&[report(1, &[recent]), report(2, &[old])], true), None);
        for (details, expected) in [(&[old][..], [true, true]), (&[off, old], [false, true]), (&[], [false, true])] {
            assert_eq!(
                [false, true].map(|are_required| overdue(&[report(1, details)], are_required).is_some()),
                expected
            );
        }
    }
}
