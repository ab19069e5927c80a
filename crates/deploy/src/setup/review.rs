//! Shows what an apply changes, and refuses to undo what this copy of the config has never seen. [`super::record`] has the rules.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::path::Path;

use chat::comma_separated;
use plainsong_command::output::{self, confirm};
use plainsong_command::report::Report;
use plainsong_command::settings_diff::parse_unchecked;
use plainsong_command::{Exit, Failure};
use plainsong_server::config::{BACKUP_FILE, Config, FIREWALL_FILE};

use super::bundle::{Bundle, CONFIG_FILE};
use super::record::{self, Items, Knowledge, Record};
use super::target::Target;

/// What one copy of the config knows of the hosts.
pub(super) struct Review<'a> {
    file: &'a Path,
    pub knowledge: Knowledge,
    /// The items of this copy.
    pub items: Items,
}

impl<'a> Review<'a> {
    /// Compares the config `file` with hosts that are inspected.
    pub fn new(file: &'a Path, targets: &[Target<'_>]) -> Self {
        let of_hosts = targets.iter().filter_map(|target| target.found.record.clone()).collect();
        let knowledge = Knowledge { own: Record::read(file), place: record::place_of(file), of_hosts };
        Self { file, knowledge, items: targets.iter().flat_map(|target| record::items(&target.bundle)).collect() }
    }

    /// Takes the certificate out of the files of each host that has renewed its own, unless this copy has a new one too.
    pub fn spare_renewed_certificates(&self, targets: &mut [Target<'_>]) {
        for target in targets {
            let keys = Vec::from_iter(target.bundle.certificate_files().iter().map(|name| record::file_key(name)));
            let is_unchanged = keys.iter().all(|key| self.knowledge.had(key, self.items.get(key)));
            if is_unchanged && self.all_unseen(target).iter().any(|key| keys.contains(key)) {
                output::print_stderr(&format!(
                    "{} keeps its certificate, which was replaced there",
                    target.replica.host
                ));
                target.bundle = target.bundle.without_certificate();
            }
        }
    }

    fn all_unseen(&self, target: &Target<'_>) -> BTreeSet<String> {
        // A host without data is not part of a cluster yet, and one without a record cannot tell what is news.
        let Some(record) = target.found.record.as_ref().filter(|_| target.found.has_data && !target.is_source) else {
            return BTreeSet::new();
        };
        self.knowledge.unseen(record, &record::items(&target.found.files), &record::items(&target.bundle))
    }

    /// Returns the keys of the items that a host would lose, and that this copy has never seen.
    pub fn unseen(&self, target: &Target<'_>) -> BTreeSet<String> {
        let mut keys = self.all_unseen(target);
        // Programs renew certificates on the hosts, which must not stop a script that brings a new one.
        if target.found.record.as_ref().is_some_and(|record| self.knowledge.knows(record)) {
            for name in target.bundle.certificate_files() {
                keys.remove(&record::file_key(&name));
            }
        }
        keys
    }

    /// Fails if a host has a change that this copy has never seen.
    pub fn refuse_to_undo(&self, targets: &[Target<'_>]) -> Result<(), Failure> {
        let lists = group(targets, |target| {
            Vec::from_iter(
                self.unseen(target).iter().flat_map(|key| describe(&target.found.files, &target.bundle, key)),
            )
        });
        if lists.is_empty() {
            return Ok(());
        }
        let mut why = format!("the hosts have changes that {} has never seen", self.file.display());
        let unknown = self.knowledge.of_hosts.iter().filter(|record| !self.knowledge.knows(record));
        match unknown.max_by_key(|record| &record.time) {
            Some(Record { place, time, .. }) => {
                why += &output::column(&format!(": they were last applied from {place} at {time}"))
            }
            None => why += ": their files were edited there",
        }
        for (hosts, lines) in lists {
            why += &format!("\nthis would undo them on {hosts}:\n  {}", lines.join("\n  "));
        }
        why += "\n`plainsong apply --fetch` brings them into this copy, and keeps your other edits; to undo them, add --force";
        Err(Failure::new(Exit::Config, why))
    }

    /// Asks before settings are removed from hosts that have no record yet. A script is not asked.
    pub fn confirm_removals(&self, targets: &[Target<'_>]) -> Result<(), Failure> {
        let has_records = self.knowledge.own.is_some() || !self.knowledge.of_hosts.is_empty();
        let loses_a_setting = |target: &Target<'_>| {
            let lost = record::overwritten(&record::items(&target.found.files), &self.items);
            target.found.has_data && lost.iter().any(|key| !self.items.contains_key(key))
        };
        if has_records || !io::stdin().is_terminal() || !targets.iter().any(loses_a_setting) {
            return Ok(());
        }
        output::print_stderr(
            "this removes settings, and the hosts have no record yet that would show whether this copy is outdated\n\
             if it is, `plainsong apply --fetch` brings their settings here",
        );
        confirm("yes", false)
    }

    /// Notes a new revision beside the config, so that an interrupted apply can be repeated. Returns the record for the hosts.
    pub fn begin(&self, targets: &[Target<'_>]) -> Result<Record, Failure> {
        let mut own = self.knowledge.own.clone().unwrap_or_default();
        let is_current = |target: &Target<'_>| {
            let is_own = |record: &Record| record.revisions.last() == own.revisions.last();
            target
                .found
                .record
                .as_ref()
                .is_some_and(|record| is_own(record) && record.items == record::items(&target.bundle))
        };
        if targets.iter().all(is_current) {
            return Ok(own);
        }
        let new = Record::new_revision(self.file);
        let mut for_hosts = Record { revisions: Vec::new(), ..new.clone() };
        for record in [&own].into_iter().chain(&self.knowledge.of_hosts).chain([&new]) {
            for_hosts.learn(record);
        }
        if self.knowledge.own.is_none() {
            // From now on this copy is known by its revisions, and no longer by its place.
            self.knowledge
                .of_hosts
                .iter()
                .filter(|record| self.knowledge.knows(record))
                .for_each(|record| own.learn(record));
        }
        own.learn(&new);
        self.save(&own);
        Ok(for_hosts)
    }

    /// Notes that the hosts have the files of this copy, as those of the `revision`.
    pub fn finish(&self, revision: &Record, has_started: bool) {
        let is_unstarted = !has_started && !self.knowledge.has_served();
        let record = Record { is_unstarted, items: self.items.clone(), ..revision.clone() };
        if Record::read(self.file).as_ref() != Some(&record) {
            self.save(&record);
        }
    }

    /// A script may apply from a folder that it cannot write.
    fn save(&self, record: &Record) {
        if let Err(failure) = record.write(self.file) {
            output::print_stderr(&format!("warning: this copy cannot note what it has applied: {failure}"));
        }
    }
}

/// Asks before a change of the company login with which the linked accounts may no longer be recognised.
pub(super) fn confirm_login_change(targets: &[Target<'_>], reports: &[Report], config: &Config) -> Result<(), Failure> {
    let registration = |config: &Config| config.login.clone().map(|login| (login.issuer, login.client_id));
    let in_force =
        |target| registration(&parse_unchecked(files_in_force(target, targets, reports)?.get(CONFIG_FILE)?)?);
    if targets.iter().filter_map(in_force).all(|before| Some(before) == registration(config)) {
        return Ok(());
    }
    output::print_stderr(
        "this removes or replaces the company login: linked people may need a reset link to sign in again",
    );
    confirm("yes", false)
}

/// Returns the files with which a host's replica has last run, or `None` if it has not run, or they are unknown.
pub(super) fn files_in_force(target: &Target<'_>, all: &[Target<'_>], reports: &[Report]) -> Option<Bundle> {
    let report = |target: &Target<'_>| reports.iter().find(|report| report.answered_by == target.id());
    let digest = |target: &Target<'_>| report(target)?.settings();
    let found = &target.found;
    let runs_others = report(target)
        .zip(found.digest.as_deref())
        .is_some_and(|(report, installed)| report.runs_with(installed) == Some(false));
    let mut files = found.files.clone();
    // A replica that is down may have failed with the files of an apply that was interrupted.
    if let Some(snapshot) =
        found.snapshot.as_ref().filter(|_| target.is_source || runs_others || digest(target).is_none())
    {
        files.overlay(snapshot);
    } else if target.is_source && (runs_others || digest(target).is_none()) {
        // The operator's edits have replaced the files here, so they are taken from a host that runs with the same settings.
        let is_alike = |other: &&Target<'_>| {
            !other.is_source && digest(other).is_some() && digest(target).is_none_or(|own| digest(other) == Some(own))
        };
        files.overlay(&files_in_force(all.iter().find(is_alike)?, &[], reports)?.without_certificate());
    }
    (found.has_data && files.get(CONFIG_FILE).is_some()).then_some(files)
}

/// Prints what changes on each host.
pub(super) fn show(targets: &[Target<'_>], reports: &[Report]) -> io::Result<()> {
    let lists = group(targets, |target| match files_in_force(target, targets, reports) {
        Some(before) => {
            let secret = target.found.lacks_secret.then(|| "the cluster's secret: a new file".to_owned());
            changes(&before, &target.bundle).into_iter().chain(secret).collect()
        }
        None if target.found.has_data => vec!["(what its replica has run with is not known)".to_owned()],
        None => vec![format!("a new replica, with {}", comma_separated(target.bundle.names()))],
    });
    if lists.is_empty() {
        return output::print("no setting or file changes\n");
    }
    lists
        .iter()
        .try_for_each(|(hosts, lines)| output::print(&format!("changes on {hosts}:\n  {}\n", lines.join("\n  "))))
}

/// Returns the lines for each host that has some. Hosts with the same lines share an entry.
fn group(targets: &[Target<'_>], lines_of: impl Fn(&Target<'_>) -> Vec<String>) -> Vec<(String, Vec<String>)> {
    let mut lists: Vec<(String, Vec<String>)> = Vec::new();
    for target in targets {
        let lines = lines_of(target);
        match lists.iter_mut().find(|(_, other)| *other == lines) {
            Some((hosts, _)) => *hosts += &format!(", {}", target.replica.host),
            None if lines.is_empty() => {}
            None => lists.push((target.replica.host.clone(), lines)),
        }
    }
    lists
}

/// Describes all that changes if `new` is written over `old`.
pub(super) fn changes(old: &Bundle, new: &Bundle) -> Vec<String> {
    let mut lines = old.settings().unwrap_or_default().changes(&new.settings().unwrap_or_default());
    if lines.is_empty() && old.get(CONFIG_FILE) != new.get(CONFIG_FILE) {
        lines.push(format!("{CONFIG_FILE}: only comments or layout"));
    }
    lines.extend(new.other_files().flat_map(|(name, _)| describe(old, new, &record::file_key(name))));
    lines
}

/// Describes how one item changes. Only the files that a backup has too are quoted.
fn describe(old: &Bundle, new: &Bundle, key: &str) -> Vec<String> {
    let Some(name) = record::file_name(key) else {
        return Vec::from_iter(old.settings().unwrap_or_default().change(&new.settings().unwrap_or_default(), key));
    };
    let [before, after] = [old, new].map(|bundle| bundle.get(name));
    if before == after {
        return Vec::new();
    }
    let mut lines = Vec::new();
    if [FIREWALL_FILE, BACKUP_FILE].contains(&name) {
        for (sign, one, other) in [('-', before, after), ('+', after, before)] {
            let only = one
                .unwrap_or_default()
                .lines()
                .filter(|line| !other.unwrap_or_default().lines().any(|same| same == *line));
            lines.extend(only.map(|line| format!("{name}: {sign} {}", output::column(line.trim()))));
        }
    }
    if lines.is_empty() {
        lines.push(format!("{name}: {}", if before.is_some() { "other content" } else { "a new file" }));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_shown_without_the_content_of_secret_files() {
        let bundle = |files: &[(&str, &str)]| {
            let mut bundle = Bundle::default();
            files.iter().for_each(|(name, text)| bundle.insert(name, (*text).to_owned()));
            bundle
        };
        let old = bundle(&[
            (CONFIG_FILE, "secret_file: s\noncall: { rooms: ['#ops'] }"),
            ("token", "hush"),
            (BACKUP_FILE, "KEEP=3\nA=b"),
        ]);
        let new = bundle(&[
            (CONFIG_FILE, "secret_file: s"),
            ("s", "hush"),
            ("token", "shush"),
            ("topics", "hush"),
            (BACKUP_FILE, "A=b\nKEEP=7"),
        ]);
        assert_eq!(
            changes(&old, &new),
            [
                "oncall.rooms: [\"#ops\"] -> (not set)",
                "backup.env: - KEEP=3",
                "backup.env: + KEEP=7",
                "token: other content",
                "topics: a new file"
            ]
        );
        assert!(changes(&new, &new).is_empty());
    }
}
