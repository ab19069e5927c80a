//! Compares two configs setting by setting, and describes the differences without any secret. Pure.

use std::collections::{BTreeMap, BTreeSet};

use plainsong_server::config::program_files::INSTALLED_FOLDER;
use plainsong_server::config::{Config, SECRET_FILE_SETTINGS};
use plainsong_server::text::without_mark;
use serde_json::Value;

use crate::output;

const SECRET_SETTINGS: [&str; 2] = ["secret", "oncall.watchdog_url"];

/// The settings of a config that do not have their defaults, by keys such as `limits.list`, or `replicas.3.port` for replica 3. It
/// contains secrets, so it has no `Debug` output.
#[derive(Default)]
pub struct Settings(pub BTreeMap<String, String>);

/// Returns a config as its text has it, or `None` if that has an unknown key or a malformed value. It need not be valid.
pub fn parse_unchecked(text: &str) -> Option<Config> {
    serde_yaml::from_str(without_mark(text)).ok()
}

impl Settings {
    /// Flattens a config whose paths are not resolved yet. A file beside an installed config counts by its name.
    pub fn of(config: &Config) -> Self {
        let mut config = config.clone();
        for (_, path) in config.paths_mut() {
            *path = path.strip_prefix(INSTALLED_FOLDER).or_else(|_| path.strip_prefix(".")).unwrap_or(path).to_owned();
        }
        let [mut settings, defaults] = [&config, &Config::default()].map(|config| {
            let mut flat = BTreeMap::new();
            flatten("", &serde_json::to_value(config).unwrap_or_default(), &mut flat);
            flat
        });
        settings.retain(|key, value| defaults.get(key) != Some(value) && value != "\"\"");
        for (key, secret) in SECRET_SETTINGS.into_iter().zip([&config.secret, &config.oncall.watchdog_url]) {
            settings.extend((!secret.is_empty()).then(|| (key.to_owned(), secret.trim().to_owned())));
        }
        Self(settings)
    }

    /// Returns a line for each setting that is different in `new`.
    pub fn changes(&self, new: &Self) -> Vec<String> {
        let keys: BTreeSet<&String> = self.0.keys().chain(new.0.keys()).collect();
        keys.into_iter().filter_map(|key| self.change(new, key)).collect()
    }

    /// Describes how one setting changes, if it does.
    pub fn change(&self, new: &Self, key: &str) -> Option<String> {
        if let Some((replica, setting)) = key.rsplit_once('.').filter(|_| key.starts_with("replicas.")) {
            // One line is enough for a replica that is added or removed.
            let id = format!("{replica}.id");
            if setting != "host" && self.0.contains_key(&id) != new.0.contains_key(&id) {
                return None;
            }
        }
        // A secret may have been pasted in place of the name of its file.
        let is_hidden = SECRET_SETTINGS.contains(&key) || SECRET_FILE_SETTINGS.contains(&key);
        let show = |value: Option<&String>| match value {
            None => "(not set)".to_owned(),
            Some(_) if is_hidden => "(hidden)".to_owned(),
            Some(value) => output::column(value),
        };
        let [before, after] = [self, new].map(|settings| settings.0.get(key));
        (before != after).then(|| format!("{key}: {} -> {}", show(before), show(after)))
    }
}

/// Adds the values below `path` to `flat`, each as JSON.
pub fn flatten(path: &str, value: &Value, flat: &mut BTreeMap<String, String>) {
    let mut below = |key: &str, value| flatten(format!("{path}.{key}").trim_start_matches('.'), value, flat);
    match value {
        Value::Object(all) => all.iter().for_each(|(key, value)| below(key, value)),
        Value::Array(all) if path == "replicas" => all.iter().for_each(|one| below(&one["id"].to_string(), one)),
        _ => drop(flat.insert(path.to_owned(), value.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(old: &str, new: &str) -> Vec<String> {
        let [old, new] = [old, new].map(|text| Settings::of(&parse_unchecked(text).expect("a config")));
        old.changes(&new)
    }

    #[test]
    fn only_the_meaning_of_the_settings_counts() {
        let printed = "\u{feff}away: { command: /etc/plainsong/a.sh }\r\nlimits: { list: 1000 } # the default\r\n";
        assert_eq!(changes(printed, "away: { command: ./a.sh }"), [""; 0]);
        let replica = |more| format!("replicas: [{{ id: 3, host: h, port: 1, internal_port: 2{more} }}]");
        assert_eq!(changes(&replica(""), &replica(", irc_port: 6697")), ["replicas.3.irc_port: (not set) -> 6697"]);
        assert_eq!(changes(&replica(""), "{}"), ["replicas.3.host: \"h\" -> (not set)"]);
    }

    #[test]
    fn a_secret_is_named_but_not_shown() {
        let config = |secret| {
            format!("secret: {secret}\noncall: {{ watchdog_url: {secret}, pushover: {{ token_file: {secret} }} }}")
        };
        assert_eq!(
            changes(&config("hush"), &config("shush")),
            ["oncall.pushover.token_file", "oncall.watchdog_url", "secret"]
                .map(|key| format!("{key}: (hidden) -> (hidden)"))
        );
    }
}
