//! The `oncall` section of the config: the command that pages people, and the shortest duration that on-call requests may use.

use std::path::{Path, PathBuf};

use chat::{BadName, Name};
use serde::{Deserialize, Serialize};

use super::check::Violation;

/// The largest `oncall.min_seconds`. It is 366 days, the longest duration that a request may use.
const MIN_SECONDS_MAX: u64 = 366 * 24 * 60 * 60;
/// The advice for a room that is missing from `oncall.rooms`. The likely cause is a name without quotes, whose `#`
/// begins a YAML comment.
pub(super) const QUOTE_ROOMS: &str =
    "write each room in quotes, as in `rooms: [\"#ops\"]`, because YAML reads an unquoted # as the start of a comment";

/// The settings of on-call paging.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct OnCallConfig {
    /// The program that the leader runs for each page, or an empty path for none. [`super::Config::load`] resolves it against the config file's
    /// folder.
    pub command: PathBuf,
    /// The rooms whose on-call pages run `command`, spelled as in the config file.
    pub rooms: Vec<String>,
    /// The shortest duration that an on-call request may specify, in seconds.
    pub min_seconds: u64,
}

impl Default for OnCallConfig {
    fn default() -> Self {
        Self { command: PathBuf::new(), rooms: Vec::new(), min_seconds: 60 }
    }
}

impl OnCallConfig {
    /// Returns the external program that the leader runs to send an on-call page (the setting `oncall.command`), or
    /// `None` if none is set.
    #[must_use]
    pub fn program(&self) -> Option<&Path> {
        (!self.command.as_os_str().is_empty()).then_some(&self.command)
    }

    /// For on-call paging, returns the normalized names of the rooms whose pages are sent by running the external
    /// program in the setting `oncall.command`. There are none if no program is set.
    #[must_use]
    pub fn command_rooms(&self) -> Vec<Name> {
        if self.program().is_none() {
            return Vec::new();
        }
        self.rooms.iter().filter_map(|room| Name::fold_room(room).ok()).collect()
    }

    /// Returns a warning for the operator if `oncall.rooms` lists rooms whose on-call pages should be sent by an
    /// external program, but `oncall.command` names no such program.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        (self.program().is_none() && !self.rooms.is_empty()).then(|| {
            "`oncall.rooms`: it has no effect without `oncall.command`, so pages go out only through Web Push"
                .to_owned()
        })
    }

    /// Returns the rules that this section violates.
    pub(super) fn violations(&self) -> Vec<Violation> {
        let mut found = Vec::new();
        if self.program().is_some() && self.rooms.is_empty() {
            let what = "`oncall.command` is set, but `oncall.rooms` lists no room for which it runs";
            found.push(Violation::new(&["oncall.command"], what, QUOTE_ROOMS));
        }
        for (position, room) in self.rooms.iter().enumerate() {
            let advice = match Name::fold_room(room) {
                Ok(_) => continue,
                Err(_) if room.is_empty() => QUOTE_ROOMS.to_owned(),
                Err(BadName::NoRoom) => format!("the name of a room begins with #; {QUOTE_ROOMS}"),
                Err(bad) => bad.to_string(),
            };
            let paths = [&format!("oncall.rooms.{position}"), "oncall.rooms"];
            found.push(Violation::new(&paths, format!("`oncall.rooms` has {room:?}"), advice));
        }
        if !(1..=MIN_SECONDS_MAX).contains(&self.min_seconds) {
            let what = format!("`oncall.min_seconds` is {}", self.min_seconds);
            let advice = format!("write 1 to {MIN_SECONDS_MAX} (366 days), or leave it out for the default");
            found.push(Violation::new(&["oncall.min_seconds"], what, advice));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    fn section(text: &str) -> OnCallConfig {
        let text = format!("replicas: [{{id: 1, host: localhost, port: 1, internal_port: 2}}]\noncall: {text}");
        Config::parse(text.as_bytes()).expect("the config is valid").oncall
    }

    #[test]
    fn rooms_are_normalized_and_count_only_with_a_command() {
        let with_command = section("{ command: page.sh, rooms: ['#Ops', '#Größe'] }");
        assert_eq!(with_command.command_rooms(), ["#ops", "#größe"].map(Name::from_stored));
        assert_eq!(with_command.warning(), None);
        let without_command = section("{ rooms: ['#ops'] }");
        assert_eq!(without_command.command_rooms(), []);
        assert!(without_command.warning().is_some_and(|warning| warning.contains("no effect")));
    }

    #[test]
    fn an_empty_section_has_the_defaults_and_the_limits_of_min_seconds_are_valid() {
        for text in ["", "{}", "{ command: '', rooms: [], min_seconds: 60 }"] {
            assert_eq!(section(text), OnCallConfig::default(), "{text}");
        }
        for seconds in [1, MIN_SECONDS_MAX] {
            assert_eq!(section(&format!("{{ min_seconds: {seconds} }}")).min_seconds, seconds);
        }
    }
}
