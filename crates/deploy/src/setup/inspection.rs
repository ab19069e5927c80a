//! What a host has before `plainsong apply` changes it.

use std::path::Path;

use plainsong_command::Failure;
use plainsong_server::config::program_files::{mentioned_names, sibling_name};
use plainsong_server::config::{BACKUP_FILE, FIREWALL_FILE, PACKAGED_FILE};
use serde::{Deserialize, Serialize};

use super::bundle::{Bundle, CONFIG_FILE, RECORD_FILE, SNAPSHOT_FILE};
use super::record::Record;

/// The maximum number of files that are looked for on a host.
const FILES_MAX: usize = 256;

/// It contains secrets, so it has no `Debug` output.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Inspection {
    /// The installed config, and the files beside it that it needs, except the cluster's secret.
    pub files: Bundle,
    pub record: Option<Record>,
    /// The files of the last apply that has succeeded there.
    pub snapshot: Option<Bundle>,
    pub has_data: bool,
    /// Whether the data directory exists, but has no log.
    pub is_emptied: bool,
    /// Whether its data comes from an `apply --restore` that has not ended yet.
    pub is_restoring: bool,
    /// Whether its replica has learned that any cluster was recovered.
    pub knows_of_recovery: bool,
    pub has_backups: bool,
    /// Whether the file with the cluster's secret is missing, as while that is being changed.
    pub lacks_secret: bool,
    /// The digest that a replica reports once it runs with `files`.
    pub digest: Option<String>,
    pub has_failed_backup: bool,
}

impl Inspection {
    pub fn is_empty(&self) -> bool {
        !self.has_data || self.is_emptied
    }

    /// Collects the files. `read` returns the text of one in the host's config folder.
    pub fn of_files(read: impl Fn(&str) -> Result<Option<String>, Failure>) -> Result<Self, Failure> {
        let mut files = Bundle::default();
        let Some(text) = read(CONFIG_FILE)? else { return Ok(Self::default()) };
        files.insert(CONFIG_FILE, text);
        let mut config = files.config().unwrap_or_default();
        let file = Path::new(PACKAGED_FILE);
        let name_of = |path: &Path| sibling_name(file, &file.with_file_name("").join(path)).map(str::to_owned);
        let secret = name_of(&config.secret_file).filter(|_| !config.secret_file.as_os_str().is_empty());
        let named = config.paths_mut().filter(|(key, _)| !["data_dir", "log.archive"].contains(key));
        let mut names = Vec::from_iter(named.filter_map(|(_, path)| name_of(path)));
        names.extend([FIREWALL_FILE, BACKUP_FILE].map(str::to_owned));
        for position in 0..FILES_MAX {
            let Some(name) = names.get(position).cloned() else { break };
            if name.is_empty()
                || names[..position].contains(&name)
                || Some(&name) == secret.as_ref()
                || name == CONFIG_FILE
            {
                continue;
            }
            if let Some(text) = read(&name)? {
                names.extend(mentioned_names(&text).map(str::to_owned));
                files.insert(&name, text);
            }
        }
        let record = read(RECORD_FILE)?.and_then(|text| Record::parse(&text));
        let snapshot = read(SNAPSHOT_FILE)?.and_then(|text| Bundle::from_json(text.as_bytes()).ok());
        Ok(Self { files, record, snapshot, ..Self::default() })
    }
}

/// Returns whether starting these hosts would found an empty cluster in the place of one that has run. The operator's copy of the config
/// may know that one `has_served`.
pub(super) fn have_lost_all_data(hosts: &[&Inspection], has_served: bool) -> bool {
    let has_traces = has_served || hosts.iter().any(|host| host.has_backups || host.snapshot.is_some());
    has_traces && hosts.iter().all(|host| host.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_that_the_config_needs_are_read_and_the_secret_is_not() {
        let read = |name: &str| {
            Ok(Some(
                match name {
                    CONFIG_FILE => {
                        "secret_file: /etc/plainsong/key\noncall: { command: page.sh }\naway: { command: /opt/away }"
                    }
                    "page.sh" => "cat /etc/plainsong/topics /etc/plainsong/key /etc/plainsong/page.sh",
                    "topics" | "key" | "away" | "unused" => "",
                    _ => return Ok(None),
                }
                .to_owned(),
            ))
        };
        let found = Inspection::of_files(read).expect("read");
        assert_eq!(Vec::from_iter(found.files.other_files().map(|(name, _)| name)), ["page.sh", "topics"]);
    }

    #[test]
    fn only_a_first_installation_starts_without_any_data() {
        let new = Inspection::default();
        let restored = Inspection { has_data: true, ..Inspection::default() };
        let emptied = Inspection { has_data: true, is_emptied: true, has_backups: true, ..Inspection::default() };
        assert!(have_lost_all_data(&[&new, &new], true) && have_lost_all_data(&[&new, &emptied], false));
        assert!(!have_lost_all_data(&[&new, &new], false) && !have_lost_all_data(&[&restored, &emptied], true));
    }
}
