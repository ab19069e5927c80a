//! Writes the settings in force as the text of a config file.
//!
//! Each key has the first sentence of its comment in the shipped file. The secret is left out.

use std::collections::HashMap;
use std::path::Path;
use std::{io, mem, path};

use super::{Config, OnCallConfig, built_in, is_built_in};

/// The key before which a comment is printed in place of the secret.
const AFTER_SECRET: &str = "secret_file";
/// The key of the section that the manual and the admin's checklist tell people to append. While it has its defaults, it is printed as a
/// comment, because a key must not appear twice.
const ONCALL: &str = "oncall";

impl Config {
    /// Renders the settings as a config file, with absolute paths, so that it means the same in any folder. `file` is where this config was
    /// read from. The secret is left out, and a comment points to that file for it.
    ///
    /// # Errors
    /// A path is not UTF-8, or the present folder is gone.
    pub fn to_yaml(&self, file: &Path) -> io::Result<String> {
        let mut whole = self.clone();
        for (_, named) in whole.paths_mut() {
            *named = path::absolute(&*named)?;
        }
        let source = if is_built_in(file) {
            "the config that is built into plainsong".to_owned()
        } else {
            path::absolute(file)?.display().to_string()
        };
        let comments = comments();
        let mut text = format!("# All settings of {source}. Check changes with `plainsong check-config`.\n");
        let mut is_commented_out = false;
        for line in serde_yaml::to_string(&whole).map_err(io::Error::other)?.lines() {
            let key = line.split_once(':').map_or(line, |(key, _)| key);
            if !key.starts_with([' ', '-']) {
                text.push('\n');
                is_commented_out = key == ONCALL && self.oncall == OnCallConfig::default();
            }
            if key == ONCALL {
                text += "# On-call paging.\n";
                if self.oncall.has_inline_watchdog_url() {
                    text += &format!("# `watchdog_url` is a secret, and is left out here. Copy it from {source}.\n");
                }
            }
            if is_commented_out {
                text += &format!("# {line}\n");
                continue;
            }
            if key == AFTER_SECRET && !self.secret.is_empty() {
                text += &format!(
                    "# `secret` is left out here. It is in {source}: copy it from there, or write it to a file.\n"
                );
            }
            if let Some(comment) = comments.get(key) {
                let indentation = &key[..key.len() - key.trim_start().len()];
                text += &format!("{indentation}# {comment}\n");
            }
            text += line;
            text.push('\n');
        }
        Ok(text)
    }
}

/// Returns the first sentence of the comment before each key of the shipped config file. The map's keys include their indentation.
fn comments() -> HashMap<&'static str, String> {
    let mut comments = HashMap::new();
    let mut above = Vec::new();
    for line in built_in::TEXT.lines() {
        if let Some(comment) = line.trim_start().strip_prefix("# ") {
            above.push(comment);
            continue;
        }
        let comment = mem::take(&mut above).join(" ");
        if let Some((key, _)) = line.split_once(':').filter(|_| !comment.is_empty()) {
            let end = comment.find(". ").map_or(comment.len(), |at| at + 1);
            comments.insert(key, comment[..end].to_owned());
        }
    }
    comments
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Has another value than the default at each key, and texts that YAML must quote.
    const ALL_KEYS: &str = "\
cluster: 'yes'
replication: primary-backup
secret_file: /etc/plainsong/'secret' # 1
peer_tls: always
replicas:
- { id: 7, host: '::1', port: 1, internal_port: 2, bind: '::', web_port: 3, web_url: 'https://[::1]:9', tls_port: 4, irc_port: 5 }
- { id: 8, host: chat.example, port: 1, internal_port: 2 }
avoid_as_leader: [8]
heartbeat_interval_ms: 51
max_missed_heartbeats: 6
election_timeout_min_ms: 251
election_timeout_max_ms: 501
request_timeout_ms: 3001
data_dir: /a b/null
limits: { line_bytes: 8193, list: 1001, connections: 20001, connections_per_address: 1, requests_per_second: 1, idle_seconds: 601,
  mailbox_messages: 1, mailbox_bytes: 8193, accounts: 1, retention_days: 1, rooms_per_account: 1001, room_members: 10001, rooms: 1,
  file_bytes: 1, files_total: 1 }
accounts: { signup: closed, require_password: true, names: members }
tls: { cert: /c, key: /k, ca: /ca }
web: { origins: ['https://a.example'], proxies: [10.0.0.7], metrics: [10.0.0.9] }
oncall: { command: /page.sh, rooms: ['#ops', '#db'], min_seconds: 61 }
";

    fn parse(text: &str) -> Config {
        Config::parse(text.as_bytes()).unwrap_or_else(|problems| panic!("{text}\n{problems:?}"))
    }

    #[test]
    fn a_printed_config_round_trips() {
        let keeps = ALL_KEYS.replace(
            "replication: primary-backup",
            "log: { keep_entries: 1001, keep_days: 1, forget_days: 2, archive: /old }",
        );
        for text in [built_in::TEXT, ALL_KEYS, &keeps, &ALL_KEYS.replace("[10.0.0.9]", "everybody")] {
            let mut config = parse(text);
            let printed = config.to_yaml(Path::new("")).expect("text");
            config.data_dir = path::absolute(&config.data_dir).expect("a path");
            assert_eq!(parse(&printed), config, "{printed}");
        }
    }

    #[test]
    fn the_location_of_a_secret_is_printed_but_not_its_value() {
        let config = parse(&ALL_KEYS.replace("secret_file: /etc/plainsong/'secret' # 1", "secret: 0123456789abcdef"));
        let printed = config.to_yaml(Path::new("/etc/plainsong.yaml")).expect("text");
        assert!(!printed.contains("0123456789abcdef"), "{printed}");
        assert!(printed.contains("# `secret` is left out here. It is in /etc/plainsong.yaml"), "{printed}");
    }

    #[test]
    fn an_unused_oncall_section_is_a_comment_so_that_one_can_be_appended() {
        let printed = parse(built_in::TEXT).to_yaml(Path::new("")).expect("text");
        for text in [built_in::TEXT, &printed] {
            let keys: serde_yaml::Mapping = serde_yaml::from_str(text).expect("it is YAML");
            assert!(!keys.contains_key(ONCALL), "{text}");
            let (before, section) = text.split_once("\n# oncall:\n").expect("the section is shown");
            let enabled = format!("{before}\noncall:\n{}", section.replace("#   ", "  "));
            assert!(enabled.contains("\n  min_seconds: 60\n"), "{enabled}");
            assert_eq!(parse(&enabled).oncall, OnCallConfig::default());
        }
    }

    #[test]
    fn keys_are_explained_in_one_sentence() {
        let printed = parse(built_in::TEXT).to_yaml(Path::new("")).expect("text");
        for explained in [
            "\n# The name of the cluster.\ncluster: plainsong\n",
            "\n  # Members of one room.\n  room_members: 10000\n",
        ] {
            assert!(printed.contains(explained), "{printed}");
        }
    }
}
