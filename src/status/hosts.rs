//! Describes the replicas' backups and settings, from their answers to `status`. Release 0.5 reports neither, and is left out. Pure.

use std::path::Path;

use chat::comma_separated;
use plainsong_replica::replica::cluster::health::{BACKUP_DETAIL, CONFIG_DETAIL};

use super::report::Report;

/// Returns a line with the age of each replica's newest backup. If there is none, it says so only if backups `are_expected`.
pub(super) fn backups(reports: &[Report], are_expected: bool) -> Option<String> {
    let telling = reports.iter().filter(|report| report.own_detail(CONFIG_DETAIL).is_some());
    let ages: Vec<(u64, Option<u64>)> = telling
        .map(|report| (report.answered_by, report.own_detail(BACKUP_DETAIL).and_then(|age| age.parse().ok())))
        .collect();
    if ages.iter().all(|(_, age)| age.is_none()) {
        let line = "last backup: none; `plainsong apply --backups 14` turns on daily backups";
        return (are_expected && ages.len() == reports.len()).then(|| line.to_owned());
    }
    let each = ages.iter().map(|(id, age)| format!("{} on replica {id}", age.map_or_else(|| "none".to_owned(), ago)));
    Some(format!("last backup: {}", comma_separated(each)))
}

fn ago(seconds: u64) -> String {
    match seconds / 3600 {
        0 => format!("{} min ago", seconds / 60),
        hours @ 1..48 => format!("{hours} h ago"),
        hours => format!("{} days ago", hours / 24),
    }
}

/// Returns a line that names the replicas whose settings are not those of `file`, which have this `digest`.
pub(crate) fn outdated_config(reports: &[Report], digest: &str, file: &Path) -> Option<String> {
    let outdated = reports.iter().filter(|report| report.own_detail(CONFIG_DETAIL).is_some_and(|own| own != digest));
    let ids = comma_separated(outdated.map(|report| report.answered_by));
    let next = "if that file is the newest, restart with it; on installed hosts, `plainsong apply` does that";
    (!ids.is_empty()).then(|| {
        format!("config: other settings than those of {} are in force on replica {ids}: {next}", file.display())
    })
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
    fn backups_and_outdated_settings_are_shown_for_the_replicas_that_tell() {
        let reports = [report(1, &["config|a", "backup|7300"]), report(2, &["config|b"]), report(3, &[])];
        assert_eq!(backups(&reports, false).as_deref(), Some("last backup: 2 h ago on replica 1, none on replica 2"));
        assert!(backups(&reports[1..2], true).is_some_and(|line| line.starts_with("last backup: none;")));
        assert_eq!([backups(&reports[1..2], false), backups(&reports[1..], true)], [None, None]);
        assert_eq!([3599, 48 * 3600].map(ago), ["59 min ago", "2 days ago"]);
        let line = outdated_config(&reports, "a", Path::new("c.yaml")).expect("one differs");
        assert!(line.starts_with("config: other settings than those of c.yaml are in force on replica 2:"), "{line}");
        assert_eq!(outdated_config(&reports[1..], "b", Path::new("c.yaml")), None);
    }
}
