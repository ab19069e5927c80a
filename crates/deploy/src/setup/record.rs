//! The record of what was applied, by which `plainsong apply` tells an edit from an outdated copy of the config.
//!
//! Each apply that changes something is a *revision*. A copy of the config has a record beside it, with the revisions that it has made or
//! fetched, and each host has the record of the last apply that reached it. The record moves with the folder, so a copy of the folder knows
//! exactly what the original knew at that time. It has only fingerprints, and no content.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{self, Path, PathBuf};
use std::time::SystemTime;

use chat::{Hex, Millis};
use plainsong_command::Failure;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::bundle::{Bundle, CONFIG_FILE, write_private};

/// The number of revisions that are remembered. A host that has missed more counts as changed from elsewhere.
const REVISIONS_MAX: usize = 1000;
/// What precedes a file's name where it is the key of an item.
const FILE_PREFIX: &str = "file:";

/// The fingerprints of *items*, which are the settings that do not have their defaults, and the files beside the config.
pub(super) type Items = BTreeMap<String, String>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Record {
    /// The machine and the config from which the last revision was applied.
    pub place: String,
    pub time: String,
    /// Random ids, the newest last.
    pub revisions: Vec<String>,
    pub items: Items,
    /// Whether this copy has only ever been installed with `--no-start`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unstarted: bool,
    /// On its way to a host: the last revisions that the host may have, with an empty one for none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replaces: Vec<String>,
}

/// Returns the path of the record of the config `file`.
fn path_of(file: &Path) -> PathBuf {
    file.with_added_extension("applied")
}

/// Names this machine and the config `file`.
pub(super) fn place_of(file: &Path) -> String {
    format!("{}:{}", plainsong_platform::host_name(), path::absolute(file).unwrap_or_default().display())
}

/// Returns the machine and the path from which the installed config `file` was last applied, unless that was this file itself.
pub(crate) fn origin(file: &Path) -> Option<(String, String)> {
    let place = Record::read(file)?.place;
    let (machine, path) = place.split_once(':').filter(|(_, path)| Path::new(path) != file)?;
    Some((machine.to_owned(), path.to_owned()))
}

/// Returns whether `plainsong apply` has ever applied or installed the config `file`.
pub(crate) fn is_applied(file: &Path) -> bool {
    Record::read(file).is_some()
}

pub(super) fn file_key(name: &str) -> String {
    format!("{FILE_PREFIX}{name}")
}

/// Returns the name of the file, if `key` is not that of a setting.
pub(super) fn file_name(key: &str) -> Option<&str> {
    key.strip_prefix(FILE_PREFIX)
}

/// Returns the items of a bundle. A config that cannot be parsed counts as one file.
pub(super) fn items(bundle: &Bundle) -> Items {
    let fingerprint = |value: &str| Hex(&Sha256::digest(value)[..12]).to_string();
    let mut items: Items = bundle.other_files().map(|(name, text)| (file_key(name), fingerprint(text))).collect();
    match bundle.settings() {
        Some(settings) => items.extend(settings.0.into_iter().map(|(key, value)| (key, fingerprint(&value)))),
        None => items.extend(bundle.get(CONFIG_FILE).map(|text| (file_key(CONFIG_FILE), fingerprint(text)))),
    }
    items
}

/// Returns the keys of the items that a host with `theirs` loses if it gets `ours`. It keeps a file that `ours` lacks.
pub(super) fn overwritten(theirs: &Items, ours: &Items) -> BTreeSet<String> {
    let is_lost = |key: &&String| {
        let (before, after) = (theirs.get(*key), ours.get(*key));
        before != after && (file_name(key).is_none_or(|name| name == CONFIG_FILE) || before.and(after).is_some())
    };
    theirs.keys().chain(ours.keys()).filter(is_lost).cloned().collect()
}

fn last_revision(record: Option<&Record>) -> String {
    record.and_then(|record| record.revisions.last().cloned()).unwrap_or_default()
}

impl Record {
    /// Reads the record of the config `file`. A damaged one counts as none, which knows nothing.
    pub fn read(file: &Path) -> Option<Self> {
        Self::parse(&fs::read_to_string(path_of(file)).ok()?)
    }

    pub fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("strings are valid JSON") + "\n"
    }

    pub fn write(&self, file: &Path) -> Result<(), Failure> {
        write_private(&path_of(file), self.to_json().as_bytes())
    }

    /// Returns this record for a host that has had the record `inspected`, and may have got this apply's `revision` since.
    pub fn guarded(self, inspected: Option<&Self>, revision: &Self) -> Self {
        Self { replaces: [inspected, Some(revision)].map(last_revision).into(), ..self }
    }

    /// Returns whether no other apply has reached the host that has the record `current`.
    pub fn may_replace(&self, current: Option<&Self>) -> bool {
        self.replaces.is_empty() || self.replaces.contains(&last_revision(current))
    }

    /// Adds the revisions of `other` that this record lacks.
    pub fn learn(&mut self, other: &Self) {
        let new: Vec<_> = other.revisions.iter().filter(|id| !self.revisions.contains(id)).cloned().collect();
        self.revisions.extend(new);
        self.revisions.drain(..self.revisions.len().saturating_sub(REVISIONS_MAX));
    }

    /// Returns a record with only a new revision, which is applied from the config `file`.
    pub fn new_revision(file: &Path) -> Self {
        let time = Millis::from_system_time(SystemTime::now()).to_string();
        Self { place: place_of(file), time, revisions: vec![format!("{:016x}", fastrand::u64(..))], ..Self::default() }
    }
}

/// What one copy of the config knows. Pure.
pub(super) struct Knowledge {
    pub own: Option<Record>,
    /// The result of [`place_of`] for this copy.
    pub place: String,
    /// The records of all hosts.
    pub of_hosts: Vec<Record>,
}

impl Knowledge {
    /// Returns whether another host has a later revision, as after `--skip`. What counts is then on that host.
    pub fn is_superseded(&self, theirs: &Record) -> bool {
        let Some(last) = theirs.revisions.last() else { return false };
        self.of_hosts.iter().any(|other| other.revisions.last() != Some(last) && other.revisions.contains(last))
    }

    /// Returns whether nothing in a host's last revision can be news to this copy.
    pub fn knows(&self, theirs: &Record) -> bool {
        let has_made_it = match &self.own {
            Some(own) => theirs.revisions.last().is_some_and(|last| own.revisions.contains(last)),
            // A script may write its folder afresh for each run.
            None => theirs.place == self.place,
        };
        has_made_it || self.is_superseded(theirs)
    }

    /// Returns whether a cluster has run with this copy.
    pub fn has_served(&self) -> bool {
        self.own.as_ref().is_some_and(|own| !own.items.is_empty() && !own.is_unstarted)
    }

    /// Returns whether this copy had the `value` for an item when it last applied or fetched.
    pub fn had(&self, key: &str, value: Option<&String>) -> bool {
        self.own.as_ref().is_some_and(|own| own.items.get(key) == value)
    }

    /// Returns the keys of the items that `ours` would overwrite on a host, and whose values there this copy has never seen. The host has
    /// the items `theirs`, and the `record`.
    pub fn unseen(&self, record: &Record, theirs: &Items, ours: &Items) -> BTreeSet<String> {
        let mut keys = overwritten(theirs, ours);
        let is_known = self.knows(record);
        // Where a host differs from its own record, somebody has edited its files.
        let is_seen =
            |key: &str| self.had(key, theirs.get(key)) || is_known && record.items.get(key) == theirs.get(key);
        keys.retain(|key| !is_seen(key));
        keys
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn items(list: &str) -> Items {
        let pairs = list.split_whitespace().filter_map(|item| item.split_once('='));
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// Each letter of `revisions` is one.
    fn record(revisions: &str, list: &str) -> Record {
        let revisions = revisions.chars().map(String::from).collect();
        Record { place: "there".to_owned(), revisions, items: items(list), ..Record::default() }
    }

    fn unseen(own: Option<Record>, host: &Record, theirs: &str, ours: &str) -> String {
        let knowledge = Knowledge { own, place: "here".to_owned(), of_hosts: vec![host.clone()] };
        chat::comma_separated(knowledge.unseen(host, &items(theirs), &items(ours)))
    }

    #[test]
    fn an_edit_passes_and_an_older_copy_is_found() {
        let host = record("ab", "list=1 ntfy=1");
        let from = |own, ours| unseen(own, &host, "list=1 ntfy=1", ours);
        assert_eq!(from(Some(host.clone()), "list=2"), "", "it removes what it has seen");
        assert_eq!(from(Some(record("a", "list=1")), "list=2"), "ntfy");
        assert_eq!(from(Some(record("a", "list=1")), "list=2 ntfy=1"), "", "it has made the same change");
        assert_eq!(from(None, "list=2"), "list, ntfy");
    }

    #[test]
    fn a_removal_and_a_return_to_an_earlier_value_are_changes_too() {
        assert_eq!(unseen(Some(record("a", "ntfy=1")), &record("ab", ""), "", "ntfy=1"), "ntfy");
        assert_eq!(unseen(Some(record("ab", "list=2")), &record("abc", "list=1"), "list=1", "list=2"), "list");
    }

    #[test]
    fn a_skipped_host_passes_and_an_edit_on_a_host_is_found() {
        let own = || Some(record("abc", "file:token=3"));
        let host = record("a", "file:token=1");
        assert_eq!(unseen(own(), &host, "file:token=1", "file:token=3"), "");
        assert_eq!(unseen(own(), &host, "file:token=9", "file:token=3"), "file:token");
        assert_eq!(unseen(own(), &host, "file:other=9", "file:token=3"), "", "no file is overwritten");
    }

    #[test]
    fn a_script_that_keeps_no_record_is_known_by_its_place() {
        let host = Record { place: "here".to_owned(), ..record("ab", "list=1") };
        assert_eq!(unseen(None, &host, "list=1", "list=2"), "");
        assert_eq!(unseen(Some(record("a", "")), &host, "list=1", ""), "list", "an older folder was put in its place");
    }

    #[test]
    fn a_host_that_has_missed_the_last_revision_is_no_news() {
        let [behind, ahead] = [record("ab", "list=2"), record("abc", "list=1")];
        let knowledge =
            Knowledge { own: Some(record("a", "list=1")), place: String::new(), of_hosts: vec![behind.clone(), ahead] };
        assert!(knowledge.unseen(&behind, &behind.items, &items("list=1")).is_empty());
    }

    #[test]
    fn a_host_refuses_files_after_another_apply_has_reached_it() {
        let [inspected, ours, theirs] = [(); 3].map(|()| Record::new_revision(Path::new("config.yaml")));
        let sent = ours.clone().guarded(Some(&inspected), &ours);
        assert_eq!([&inspected, &ours, &theirs].map(|current| sent.may_replace(Some(current))), [true, true, false]);
        let first = ours.clone().guarded(None, &ours);
        assert!(first.may_replace(None) && !first.may_replace(Some(&theirs)));
    }
}
