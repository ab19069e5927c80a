//! Keeps an apply from breaking paging unnoticed, by comparing the pager's verdict before and after.

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::time::{Duration, Instant};

use plainsong_command::output::{self, confirm};
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, block_on};
use plainsong_replica::on_call::finding::Finding;
use plainsong_server::config::Config;

use super::record;
use super::target::Target;
use super::watch::{query, wait_for};
use crate::status;

/// The time in which replicas that have just started probe their services, and judge the rooms.
const FIRST_VERDICT: Duration = Duration::from_secs(3);
/// The time in which the lasting failure of a service becomes a problem.
const SETTLED_WITHIN: Duration = Duration::from_secs(70);

/// The verdict before an apply.
pub(super) struct VerdictBefore {
    findings: Vec<Finding>,
    has_changes: bool,
}

fn has_paging(targets: &[Target<'_>]) -> bool {
    let mut settings =
        targets.iter().filter(|target| target.found.has_data).filter_map(|target| target.found.files.settings());
    settings
        .any(|settings| settings.0.iter().any(|(key, value)| key.starts_with("oncall.rooms") && value.contains('#')))
}

/// At a terminal, asks before `config` turns paging off.
pub(super) fn confirm_removal(targets: &[Target<'_>], config: &Config) -> Result<(), Failure> {
    if config.oncall.can_ring() || !has_paging(targets) || !io::stdin().is_terminal() {
        return Ok(());
    }
    output::print_stderr("this removes paging: with this config, no alert rings a phone");
    confirm("yes", false)
}

impl VerdictBefore {
    /// Returns `None` if there is no paging to break. Its first setup always has problems, because phones are added afterwards.
    pub fn read(targets: &[Target<'_>], reports: &[Report], config: &Config) -> Result<Option<Self>, Failure> {
        if reports.is_empty() || !has_paging(targets) {
            return Ok(None);
        }
        let has_changes =
            targets.iter().any(|target| record::items(&target.found.files) != record::items(&target.bundle));
        Ok(Some(Self { findings: block_on(status::paging::findings(reports, Some(config)))?, has_changes }))
    }

    /// Prints the new warnings, and fails if there is a new problem.
    pub fn compare(&self, file: &Path, config: &Config) -> Result<(), Failure> {
        let began = Instant::now();
        let mut news = Vec::new();
        wait_for("the pager's verdict", 2 * SETTLED_WITHIN, "`plainsong status` shows it", || {
            news = self.news(block_on(status::paging::findings(&query(file)?, Some(config)))?);
            // Beside a command, a failing service stays a warning.
            let doubt = news.iter().find(|finding| finding.is_failed_probe && config.oncall.program().is_none());
            Ok(match began.elapsed() {
                waited if self.has_changes && waited < FIRST_VERDICT => {
                    Some("the replicas probe their services".to_owned())
                }
                waited if waited >= SETTLED_WITHIN || news.iter().any(Finding::is_problem) => None,
                _ => doubt.map(|finding| finding.cause.clone()),
            })
        })?;
        output::print(&String::from_iter(news.iter().map(status::paging::line)))?;
        if news.iter().any(Finding::is_problem) {
            return Err(Failure::new(
                Exit::Failed,
                "the hosts keep the new files, but paging has a new problem: repair it, or apply the earlier config",
            ));
        }
        Ok(())
    }

    /// Numbers are not compared, because times and rounds advance within one finding. The room that it begins with is.
    fn news(&self, mut after: Vec<Finding>) -> Vec<Finding> {
        let identity = |finding: &Finding| {
            let (subject, rest) = finding.cause.split_once(' ').unwrap_or_default();
            (finding.level, subject.to_owned(), rest.replace(char::is_numeric, ""))
        };
        after.retain(|new| self.findings.iter().all(|old| identity(old) != identity(new)));
        after
    }
}
