//! Changes the hosts one at a time, and puts the old files back if a replica does not start with the new ones.
//!
//! A replica that must restart gets its files just before that restart. So at most one host has settings that are not known to work, and
//! no other replica meets them in a restart of its own.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::{Config, FIREWALL_FILE};

use super::bundle::{Bundle, CONFIG_FILE, RECORD_FILE, write_private};
use super::local::Step;
use super::options::RolloutArgs;
use super::record::Record;
use super::review::files_in_force;
use super::rollout;
use super::target::Target;
use super::watch::{query, wait_for};
use crate::upgrade::{self, Purpose, Restart, UpgradeArgs};

/// How long a replica whose restart was not confirmed may take to show that it works.
const RECOVERY_MAX: Duration = Duration::from_secs(3);

/// One run of `plainsong apply`, after its checks.
pub(super) struct Deployment<'a> {
    pub args: &'a RolloutArgs,
    pub file: &'a Path,
    pub config: &'a Config,
    pub targets: &'a [Target<'a>],
    /// The replicas' answers from before any change.
    pub reports: &'a [Report],
    pub revision: &'a Record,
    /// The replicas whose hosts have got the new files.
    pub changed: RefCell<BTreeSet<u64>>,
}

impl Deployment<'_> {
    /// Returns when all hosts have the files, and their replicas vote. Also returns those that need a restart which is not safe now.
    pub fn run(&self) -> Result<Vec<u64>, Failure> {
        let digest = self.config.digest(self.file);
        let ids = Vec::from_iter(self.targets.iter().map(Target::id));
        let deferred = rollout::deferred(self.reports, &digest, &self.args.skip);
        let do_all_vote = rollout::obstacle(&ids, self.reports).is_none();
        for target in self.targets {
            if target.is_source || !deferred.contains(&target.id()) {
                self.copy(target)?;
            } else if !do_all_vote {
                // All firewalls must admit a new host before its replica starts.
                self.copy_firewall(target)?;
            }
        }
        for target in self.targets {
            let began = Instant::now();
            target.take(Step::Start).map_err(|failure| match failure.exit() {
                Exit::Failed if self.reports.iter().all(|report| report.answered_by != target.id()) => {
                    self.go_back(target, began, &failure)
                }
                _ => failure,
            })?;
        }
        let isolated = rollout::isolated(&query(self.file)?, &digest);
        for target in self.targets.iter().filter(|target| isolated.contains(&target.id())) {
            let id = target.id();
            output::print_stderr(&format!(
                "restarting replica {id}, which has other settings and no contact with the leader"
            ));
            self.copy(target)?;
            let began = Instant::now();
            if !target.systemctl("restart", &target.unit())? {
                return Err(self.go_back(
                    target,
                    began,
                    &Failure::new(Exit::Failed, format!("replica {id} does not start")),
                ));
            }
        }
        let mut reports = Vec::new();
        wait_for(
            "all replicas to vote",
            self.args.timeout,
            "`plainsong check-config --online` looks for the cause",
            || {
                reports = query(self.file)?;
                Ok(rollout::obstacle(&ids, &reports))
            },
        )?;
        let outdated = rollout::to_restart(&reports, &digest);
        if !self.args.skip.is_empty() {
            return Ok(outdated);
        }
        if !outdated.is_empty() {
            self.restart(outdated, &digest)?;
        }
        self.targets.iter().try_for_each(|target| self.copy(target))?;
        Ok(Vec::new())
    }

    fn copy(&self, target: &Target<'_>) -> Result<(), Failure> {
        if self.changed.borrow_mut().insert(target.id()) {
            target.install_as(&target.bundle, self.revision, Some(Step::Copy))?;
        }
        Ok(())
    }

    fn copy_firewall(&self, target: &Target<'_>) -> Result<(), Failure> {
        let Some(rules) = target.bundle.get(FIREWALL_FILE) else { return Ok(()) };
        // The new settings may be what repairs a config that is no longer valid.
        if target.found.files.get(CONFIG_FILE).is_none_or(|text| Config::parse(text.as_bytes()).is_err()) {
            return self.copy(target);
        }
        let mut files = target.found.files.clone();
        files.insert(FIREWALL_FILE, rules.to_owned());
        target.install_as(&files, self.revision, Some(Step::Copy))
    }

    fn restart(&self, ids: Vec<u64>, digest: &str) -> Result<(), Failure> {
        output::print_stderr(&format!("these replicas need a restart: {}", comma_separated(&ids)));
        let last = Cell::new(None);
        let prepare = |id| {
            let target = self.targets.iter().find(|target| target.id() == id).expect("no host is skipped");
            last.set(Some((target, Instant::now())));
            self.copy(target)
        };
        if let Err(failure) = self.restart_in_turn(ids, &prepare) {
            let failure = failure.within("restart");
            let Some((target, began)) = last.get() else { return Err(failure) };
            let votes = wait_for(&format!("replica {} to vote", target.id()), RECOVERY_MAX, "", || {
                Ok(rollout::obstacle(&[target.id()], &query(self.file)?))
            });
            return Err(if votes.is_ok() {
                self.withdraw_untried(target, digest, failure)
            } else {
                self.go_back(target, began, &failure)
            });
        }
        let differs = |report: &Report| report.runs_with(digest) == Some(false);
        if let Some(id) = query(self.file)?.into_iter().find(differs).map(|report| report.answered_by) {
            let next = format!("`systemctl cat plainsong@{id}` on its host shows which config it reads");
            return Err(Failure::new(Exit::Failed, format!("replica {id} still runs with other settings: {next}")));
        }
        Ok(())
    }

    fn restart_in_turn(&self, only: Vec<u64>, prepare: &dyn Fn(u64) -> Result<(), Failure>) -> Result<(), Failure> {
        let RolloutArgs { timeout, pause, yes, .. } = *self.args;
        let args =
            UpgradeArgs { run: None, via: self.args.via.clone(), only, timeout, pause, yes, servers: Vec::new() };
        let restart = Restart { purpose: Purpose::Config, begin: &|_, _| Ok(()), prepare };
        upgrade::restart_services(&args, self.config, self.file, restart)
    }

    /// Takes the new files from a host whose replica has not been restarted with them after all.
    fn withdraw_untried(&self, target: &Target<'_>, digest: &str, failure: Failure) -> Failure {
        let is_untried =
            query(self.file).is_ok_and(|reports| rollout::to_restart(&reports, digest).contains(&target.id()));
        match self.old_files(target).filter(|_| is_untried && !target.is_source).map(|old| self.put_back(target, old)) {
            Some(Err(other)) => {
                let host = &target.replica.host;
                Failure::new(
                    failure.exit(),
                    format!("{failure}\n{host} may have the new files, which are not tried yet: {other}"),
                )
            }
            _ => failure,
        }
    }

    /// Handles a replica that has failed to start after `began`. Returns the failure to report.
    fn go_back(&self, failed: &Target<'_>, began: Instant, cause: &Failure) -> Failure {
        let quote = failed.quote_error(&failed.unit(), began);
        let Some(old) = self.old_files(failed) else { return Failure::new(cause.exit(), format!("{cause}\n{quote}")) };
        let first = cause.to_string().lines().next().unwrap_or_default().to_owned();
        output::print_stderr(&format!("{first}\nputting the old files back"));
        let mut lines = vec![format!("replica {} does not work with the new files", failed.id()), quote];
        match self.restore(failed, old, &mut lines) {
            Ok(()) => lines.push("correct the cause, and repeat the command".to_owned()),
            Err(failure) => lines.push(format!(
                "going back has failed too: {failure}\nrestart no other replica; `plainsong status` shows what is left"
            )),
        }
        Failure::new(Exit::Failed, lines.join("\n"))
    }

    /// Gives the failed host, and then the others that have changed, their old files. Adds what it has done to `lines`.
    fn restore(&self, failed: &Target<'_>, old: Bundle, lines: &mut Vec<String>) -> Result<(), Failure> {
        lines.extend(self.put_back(failed, old)?);
        let mut hosts = vec![&failed.replica.host];
        let mut ids = Vec::new();
        // The old files would shut out a host that has just joined.
        let has_changed =
            |other: &&Target<'_>| other.id() != failed.id() && self.changed.borrow().contains(&other.id());
        let began = Instant::now();
        let is_up = failed.systemctl("restart", &failed.unit())?;
        for other in self.targets.iter().filter(has_changed).filter(|_| !self.has_new_host()) {
            let Some(old) = self.old_files(other) else { continue };
            lines.extend(self.put_back(other, old)?);
            hosts.push(&other.replica.host);
            ids.push(other.id());
        }
        lines.push(format!("the old files are back on {}", comma_separated(hosts)));
        if !is_up {
            let quote = failed.quote_error(&failed.unit(), began);
            return Err(Failure::new(
                Exit::Failed,
                format!("replica {} does not start with them either\n{quote}", failed.id()),
            ));
        }
        let ids = rollout::restarted_since(self.reports, &query(self.file)?, &ids);
        if !ids.is_empty() {
            self.restart_in_turn(ids, &|_| Ok(()))?;
        }
        lines.push(format!("replica {} runs again", failed.id()));
        Ok(())
    }

    fn has_new_host(&self) -> bool {
        self.targets.iter().any(|target| !target.found.has_data)
    }

    /// Returns the files to which a host can go back, unless they are unknown or are the new ones.
    fn old_files(&self, target: &Target<'_>) -> Option<Bundle> {
        let mut old = files_in_force(target, self.targets, self.reports)?;
        if let Some(rules) = target.bundle.get(FIREWALL_FILE).filter(|_| self.has_new_host()) {
            old.insert(FIREWALL_FILE, rules.to_owned());
        }
        target.bundle.differing_from(&old).next().is_some().then_some(old.clone())
    }

    /// Gives a host its `old` files. Where they replace the operator's edits, it keeps those, and returns a line that says where.
    fn put_back(&self, target: &Target<'_>, mut old: Bundle) -> Result<Option<String>, Failure> {
        let mut kept = Vec::new();
        for (name, text) in target.bundle.differing_from(&old).filter(|_| target.is_source) {
            let path = self.file.with_file_name(format!("{name}.rejected"));
            write_private(&path, text.as_bytes())?;
            kept.push(path.display().to_string());
        }
        match &target.found.record {
            Some(record) => {
                old.insert(RECORD_FILE, record.clone().guarded(Some(record), self.revision).to_json());
                target.install(&old, Some(Step::Copy))?;
            }
            None => target.install_as(&old, self.revision, Some(Step::Copy))?,
        }
        Ok((!kept.is_empty())
            .then(|| format!("your edits are now in {}: move them back to try again", comma_separated(kept))))
    }
}
