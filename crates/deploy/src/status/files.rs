//! Finds the replicas that have other settings or other copied files, from their answers to `status`. A replica whose release does not
//! tell is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_replica::replica::cluster::health::{CONFIG_DETAIL, SIGNUP_DETAIL};
use plainsong_server::config::{COPIED_DETAIL, Config, CopiedFiles, is_in_image};

const ADVICE: &str = "`plainsong apply --dry-run` shows the difference, and `plainsong apply` removes it";

/// The digests of the files beside this machine's config, by name.
pub(crate) struct OwnFiles(BTreeMap<String, String>);

impl OwnFiles {
    /// Returns `None` without the cluster's secret, with which the digests are keyed.
    pub fn read(file: &Path, config: &Config) -> Option<Self> {
        config.read_secret().ok()?;
        CopiedFiles::new(config).digests(file).map(Self)
    }

    /// Returns the names of the files that the answering replica lacks, or has with another content.
    pub fn missing_on(&self, report: &Report) -> Vec<&str> {
        let Some(theirs) = report.own_detail(COPIED_DETAIL) else { return Vec::new() };
        self.0.iter().filter(|(_, digest)| !theirs.contains(*digest)).map(|(name, _)| name.as_str()).collect()
    }
}

/// Returns the lines that name replicas with other settings or files. `own` is this machine's config with its path, if it is that of the
/// operator or of a host. Otherwise the replicas are only compared with each other.
pub(crate) fn differences(reports: &[Report], own: Option<(&Path, &Config)>) -> Vec<String> {
    let settings = match own {
        Some((file, config)) => outdated_config(reports, &config.digest(file), file),
        None => disagreement(reports, CONFIG_DETAIL)
            .or_else(|| disagreement(reports, SIGNUP_DETAIL))
            .map(|groups| format!("config: the settings differ between {groups}: {}", advice(ADVICE))),
    };
    let files = own.and_then(|(file, config)| OwnFiles::read(file, config));
    settings.into_iter().chain(other_files(reports, files.as_ref())).collect()
}

/// Returns a line that names the replicas whose settings are not those of `file`, which have this `digest`.
fn outdated_config(reports: &[Report], digest: &str, file: &Path) -> Option<String> {
    let outdated = reports.iter().filter(|report| report.runs_with(digest) == Some(false));
    let ids = comma_separated(outdated.map(|report| report.answered_by));
    let next = advice("if that file is the newest, restart with it; on installed hosts, `plainsong apply` does that");
    (!ids.is_empty()).then(|| {
        format!("config: other settings than those of {} are in force on replica {ids}: {next}", file.display())
    })
}

fn other_files(reports: &[Report], own: Option<&OwnFiles>) -> Vec<String> {
    let mut ids_by_names = BTreeMap::<Vec<&str>, Vec<u64>>::new();
    for report in reports {
        if let Some(names) = own.map(|own| own.missing_on(report)).filter(|names| !names.is_empty()) {
            ids_by_names.entry(names).or_default().push(report.answered_by);
        }
    }
    if ids_by_names.is_empty() {
        let groups = disagreement(reports, COPIED_DETAIL);
        return Vec::from_iter(
            groups.map(|groups| {
                format!("files: the files beside the config differ between {groups}: {}", advice(ADVICE))
            }),
        );
    }
    let line = |(names, ids)| {
        format!(
            "files: replica {} has other files than this copy ({}): {}",
            comma_separated(ids),
            comma_separated(names),
            advice(ADVICE)
        )
    };
    ids_by_names.into_iter().map(line).collect()
}

/// Names the groups of replicas that have the same value of a detail, if there are several.
fn disagreement(reports: &[Report], detail: &'static str) -> Option<String> {
    let mut groups = BTreeMap::<&str, Vec<u64>>::new();
    for report in reports {
        if let Some(value) = report.own_detail(detail) {
            groups.entry(value).or_default().push(report.answered_by);
        }
    }
    let groups = BTreeSet::from_iter(groups.into_values());
    let named = Vec::from_iter(groups.iter().map(|ids| format!("replica {}", comma_separated(ids))));
    (named.len() > 1).then(|| named.join(" and "))
}

fn advice(for_hosts: &str) -> &str {
    if is_in_image() {
        "give all containers the same files, run `plainsong check-config`, and restart one at a time"
    } else {
        for_hosts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reports(details: &[&str]) -> Vec<Report> {
        let report =
            |(detail, id)| Report::parse("00ff", &[format!("detail|{id}|{detail}"), format!("ok|status|{id}|1|7|1")]);
        details.iter().zip(1..).map(report).collect::<Option<_>>().expect("well-formed")
    }

    #[test]
    fn outdated_settings_are_shown_with_their_replicas() {
        let reports = reports(&["config|a", "config|b"]);
        let line = outdated_config(&reports, "a", Path::new("c.yaml")).expect("one differs");
        assert!(line.starts_with("config: other settings than those of c.yaml are in force on replica 2:"), "{line}");
        assert_eq!(outdated_config(&reports[1..], "b", Path::new("c.yaml")), None);
    }

    #[test]
    fn signup_is_compared_where_a_replica_reports_it() {
        let mut reports = reports(&["config|a", "config|a", "config|a"]);
        reports[0].lines.push("detail|1|signup|open".to_owned());
        assert!(differences(&reports, None).is_empty());
        reports[1].lines.push("detail|2|signup|unset".to_owned());
        assert!(differences(&reports, None)[0].contains("between replica 1 and replica 2:"));
        for (digest, ids) in [("a", "on replica 1:"), ("a+open", "on replica 2:")] {
            assert!(outdated_config(&reports, digest, Path::new("c.yaml")).expect("one differs").contains(ids));
        }
    }

    #[test]
    fn a_file_is_named_with_the_secret_and_its_host_also_without() {
        let reports = reports(&["copied|aa bb", "copied|aa bb", "copied|aa cc"]);
        let own = OwnFiles(
            [("page.sh", "aa"), ("topics", "bb")].map(|(name, digest)| (name.to_owned(), digest.to_owned())).into(),
        );
        assert_eq!(
            other_files(&reports, Some(&own)),
            [format!("files: replica 3 has other files than this copy (topics): {ADVICE}")]
        );
        assert!(other_files(&reports, None)[0].contains("differ between replica 1, 2 and replica 3:"));
        assert!(other_files(&reports[..2], Some(&own)).is_empty());
    }
}
