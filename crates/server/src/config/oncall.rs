//! The `oncall` section of the config: how people are paged, the watchdog, and the shortest duration that on-call requests may use.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::pager::ContactMethod;
use chat::{BadName, Name};
use hyper::Uri;
use plainsong_replica::wire::paging::PagingSetup;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::check::Violation;
use super::phones::read_token;
use super::{PhoneService, Secret, ServiceConfig};

/// The detail of `status` that says `yes` or `no` for [`OnCallConfig::can_ring`].
pub const RINGS_DETAIL: &str = "rings";
/// The largest `oncall.min_seconds`. It is 366 days, the longest duration that a request may use.
const MIN_SECONDS_MAX: u64 = 366 * 24 * 60 * 60;
const WATCHDOG_SECONDS_DEFAULT: u64 = 60;
const WATCHDOG_SECONDS_MAX: u64 = 24 * 60 * 60;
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
    /// `command` before it was resolved, because the config is not in the same folder on all hosts.
    #[serde(skip)]
    pub(super) command_as_written: PathBuf,
    /// The ntfy server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ntfy: Option<ServiceConfig>,
    /// The operator's Pushover application.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pushover: Option<ServiceConfig>,
    /// The rooms that the command and the services page for, as the file spells them.
    pub rooms: Vec<String>,
    /// The room in which the cluster reports on itself, or an empty text for none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_room: Option<String>,
    /// The shortest duration that an on-call request may specify, in seconds.
    pub min_seconds: u64,
    /// The URL that the leader requests while paging works, or an empty text for none.
    #[serde(skip_serializing)]
    pub watchdog_url: Secret,
    /// The file with that URL, or an empty path for none. [`super::Config::load`] reads it into `watchdog_url`, if it can.
    pub watchdog_url_file: PathBuf,
    /// The time between two of those requests.
    pub watchdog_seconds: u64,
}

/// Parses an `http` or `https` URL without a user name.
pub(super) fn parse_url(text: &str) -> Option<Uri> {
    let url: Uri = text.parse().ok()?;
    let authority = url.authority()?;
    let port = authority.port_u16().map(|port| format!(":{port}")).unwrap_or_default();
    let is_host_and_port = !authority.host().is_empty() && authority.as_str() == format!("{}{port}", authority.host());
    (matches!(url.scheme_str()?, "http" | "https") && is_host_and_port).then_some(url)
}

fn is_unset(path: &Path) -> bool {
    path.as_os_str().is_empty()
}

impl Default for OnCallConfig {
    fn default() -> Self {
        Self {
            command: PathBuf::new(),
            ntfy: None,
            pushover: None,
            rooms: Vec::new(),
            cluster_room: None,
            command_as_written: PathBuf::new(),
            min_seconds: 60,
            watchdog_url: Secret::default(),
            watchdog_url_file: PathBuf::new(),
            watchdog_seconds: WATCHDOG_SECONDS_DEFAULT,
        }
    }
}

impl OnCallConfig {
    /// Returns the room in which the cluster reports its margin and its disk space.
    pub(crate) fn cluster_room_name(&self) -> Option<Name> {
        Name::fold_room(self.cluster_room.as_ref().or(self.rooms.first())?).ok()
    }

    /// Returns how ntfy is reached, if it is set up.
    #[must_use]
    pub fn ntfy(&self) -> Option<PhoneService> {
        self.services().into_iter().find(|service| service.method == ContactMethod::Ntfy)
    }

    /// Returns the program to run for pages, if one is set.
    #[must_use]
    pub fn program(&self) -> Option<&Path> {
        (!self.command.as_os_str().is_empty()).then_some(&self.command)
    }

    /// Returns the normalized names of `rooms`.
    #[must_use]
    pub fn room_names(&self) -> Vec<Name> {
        self.rooms.iter().filter_map(|room| Name::fold_room(room).ok()).collect()
    }

    /// Returns the watchdog's URL and interval, if a valid URL is set.
    #[must_use]
    pub fn watchdog(&self) -> Option<(Uri, Duration)> {
        Some((parse_url(self.watchdog_url.trim())?, Duration::from_secs(self.watchdog_seconds)))
    }

    /// Returns whether the config file itself contains the watchdog's URL, and so is a secret.
    #[must_use]
    pub fn has_inline_watchdog_url(&self) -> bool {
        !self.watchdog_url.is_empty() && is_unset(&self.watchdog_url_file)
    }

    /// Returns why `watchdog_url_file` cannot be used, if it is set. That does not make the config invalid, because a client need not be
    /// able to read the file.
    #[must_use]
    pub fn watchdog_problem(&self) -> Option<String> {
        self.read_watchdog_url().err().filter(|_| !is_unset(&self.watchdog_url_file))
    }

    pub(super) fn load_watchdog_url(&mut self) {
        if let Ok(url) = self.read_watchdog_url() {
            self.watchdog_url = url;
        }
    }

    fn read_watchdog_url(&self) -> Result<Secret, String> {
        let why = match read_token(&self.watchdog_url_file) {
            Ok(url) if parse_url(&url).is_some() => return Ok(url),
            Err(error) if error.kind() != ErrorKind::Other => format!("{error}; correct the file, or its name"),
            _ => "write the whole URL into it, with https:// or http://, and nothing else".to_owned(),
        };
        Err(format!("`oncall.watchdog_url_file` cannot be used: {}: {why}", self.watchdog_url_file.display()))
    }

    /// Returns those of ntfy and Pushover that are set.
    #[must_use]
    pub fn services(&self) -> Vec<PhoneService> {
        let both = [(ContactMethod::Ntfy, &self.ntfy), (ContactMethod::Pushover, &self.pushover)];
        both.into_iter().filter_map(|(method, config)| Some(PhoneService::new(method, config.as_ref()?))).collect()
    }

    /// Returns the files with the tokens of the services, and with the watchdog's URL.
    pub fn token_files(&self) -> impl Iterator<Item = &PathBuf> {
        let files = self.ntfy.iter().chain(&self.pushover).map(|service| &service.token_file);
        files.chain([&self.watchdog_url_file]).filter(|file| !is_unset(file))
    }

    /// Returns whether a page has any way to a phone, apart from a browser's notification.
    #[must_use]
    pub fn can_ring(&self) -> bool {
        self.program().is_some() || self.ntfy.is_some() || self.pushover.is_some()
    }

    /// Returns what this replica tells its peers about these settings.
    pub(crate) fn setup(&self) -> PagingSetup {
        let Self {
            command_as_written,
            min_seconds,
            watchdog_url,
            watchdog_seconds,
            watchdog_url_file: _,
            command: _,
            ntfy: _,
            pushover: _,
            rooms: _,
            cluster_room,
        } = self;
        let mut rooms = self.room_names();
        rooms.sort_unstable();
        rooms.dedup();
        let command = command_as_written.display();
        let mut all = format!(
            "{command}\n{}\n{min_seconds}\n{}\n{watchdog_seconds}",
            chat::comma_separated(&rooms),
            watchdog_url.trim()
        );
        all.extend(cluster_room.iter().map(|room| format!("\ncluster_room {room}")));
        let services = self.services();
        for PhoneService { method, url, public_url, token_file } in &services {
            all += &format!("\n{method} {url} {}", token_file.is_some());
            all.extend((public_url != url).then(|| format!(" {public_url}")));
        }
        PagingSetup {
            digest: xxh3_64(all.as_bytes()),
            has_command: self.program().is_some(),
            command_problem: String::new(),
            services: services.iter().map(|service| service.method).collect(),
            unreadable_tokens: Vec::new(),
            ntfy_url: self.ntfy().map(|ntfy| ntfy.public_url).unwrap_or_default(),
            rooms,
        }
    }

    /// Returns a warning for the operator if several rooms are written as one, or nothing is set to page for them.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        if let Some(room) = self.rooms.iter().find(|room| room.contains(',')) {
            return Some(format!(
                "`oncall.rooms`: {room:?} counts as one room; give each its own quotes, as in [\"#ops\", \"#dev\"]"
            ));
        }
        (self.program().is_none() && self.services().is_empty() && !self.rooms.is_empty()).then(|| {
            "`oncall.rooms`: without `oncall.command`, `oncall.ntfy` or `oncall.pushover`, their pages go out only \
             through Web Push, and count as failed"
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
        for service in self.services() {
            found.extend(service.violations());
            if self.rooms.is_empty() {
                let key = format!("oncall.{}", service.method);
                found.push(Violation::new(
                    &[&key],
                    format!("`{key}` is set, but `oncall.rooms` lists no room"),
                    QUOTE_ROOMS,
                ));
            }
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
        if let Some(room) = self.cluster_room.as_ref().filter(|room| !room.is_empty())
            && self.cluster_room_name().is_none_or(|name| !self.room_names().contains(&name))
        {
            let advice = "name one of `oncall.rooms`, because no other room rings phones, or write \"\" to turn it off";
            found.push(Violation::new(&["oncall.cluster_room"], format!("`oncall.cluster_room` is {room:?}"), advice));
        }
        if !(1..=MIN_SECONDS_MAX).contains(&self.min_seconds) {
            let what = format!("`oncall.min_seconds` is {}", self.min_seconds);
            let advice = format!("write 1 to {MIN_SECONDS_MAX} (366 days), or leave it out for the default");
            found.push(Violation::new(&["oncall.min_seconds"], what, advice));
        }
        if !self.watchdog_url.is_empty() && self.watchdog().is_none() {
            let advice = "write the whole URL, with https:// or http://, and without a user name";
            found.push(Violation::new(&["oncall.watchdog_url"], "`oncall.watchdog_url` cannot be requested", advice));
        }
        if !self.watchdog_url.is_empty() && !is_unset(&self.watchdog_url_file) {
            let what = "both `oncall.watchdog_url` and `oncall.watchdog_url_file` are set";
            found.push(Violation::new(&["oncall.watchdog_url_file"], what, "keep only one of them"));
        }
        if !(1..=WATCHDOG_SECONDS_MAX).contains(&self.watchdog_seconds) {
            let what = format!("`oncall.watchdog_seconds` is {}", self.watchdog_seconds);
            let advice = format!("write 1 to {WATCHDOG_SECONDS_MAX}, or leave it out for the default");
            found.push(Violation::new(&["oncall.watchdog_seconds"], what, advice));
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
    fn rooms_are_normalized_and_need_a_command() {
        let with_command = section("{ command: page.sh, rooms: ['#Ops', '#Größe'] }");
        assert_eq!(with_command.room_names(), ["#ops", "#größe"].map(Name::from_stored));
        assert_eq!(with_command.warning(), None);
        let joined = section("{ command: page.sh, rooms: ['#ops,#dev'] }").warning();
        assert!(joined.is_some_and(|warning| warning.contains("counts as one room")));
        let without_command = section("{ rooms: ['#ops'] }");
        assert!(!without_command.setup().has_command);
        assert!(without_command.warning().is_some_and(|warning| warning.contains("count as failed")));
    }

    #[test]
    fn the_cluster_room_is_the_first_listed_one_unless_another_or_none_is_named() {
        for (more, expected, violations) in [
            ("", Some("#ops"), 0),
            ("cluster_room: '#DB'", Some("#db"), 0),
            ("cluster_room: ''", None, 0),
            ("cluster_room: db", None, 1),
        ] {
            let config: OnCallConfig =
                serde_yaml::from_str(&format!("{{ rooms: ['#ops', '#db'], {more} }}")).expect("it is YAML");
            assert_eq!(
                (config.cluster_room_name(), config.violations().len()),
                (expected.map(Name::from_stored), violations)
            );
        }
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

    #[test]
    fn the_digest_follows_the_meaning_of_the_settings() {
        let digest = |text| section(text).setup().digest;
        assert_eq!(digest("{ rooms: ['#Ops', '#dev'] }"), digest("{ rooms: ['#dev', '#ops'], min_seconds: 60 }"));
        let ntfy = [
            "{ rooms: ['#ops'], ntfy: { url: 'http://localhost:1' } }",
            "{ rooms: ['#ops'], ntfy: { url: 'http://localhost:2' } }",
        ];
        assert_ne!(digest(ntfy[0]), digest(ntfy[1]));
        for other in [
            "{ rooms: ['#ops'] }",
            "{ min_seconds: 1 }",
            "{ watchdog_url: 'http://localhost/a' }",
            "{ watchdog_seconds: 5 }",
        ] {
            assert_ne!(digest(other), digest("{}"), "{other}");
        }
    }

    #[test]
    fn the_watchdog_url_is_read_from_its_file_and_never_printed() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("config.yaml");
        let load = |setting: &str, content: &str| {
            let text =
                format!("replicas: [{{id: 1, host: localhost, port: 1, internal_port: 2}}]\noncall: {{ {setting} }}");
            std::fs::write(&file, text)
                .and_then(|()| std::fs::write(file.with_file_name("url"), content))
                .expect("written");
            Config::load(&file)
        };
        let config = load("watchdog_url_file: url", "\u{feff}https://ping.example/hush\r\n").expect("it is valid");
        assert_eq!(config.oncall.watchdog().expect("it is set").0, "https://ping.example/hush");
        assert!(config.oncall.watchdog_problem().is_none() && !config.oncall.has_inline_watchdog_url());
        assert!(!config.to_yaml(&file).expect("text").contains("hush"));
        for (name, content) in
            [("url", "ping.example/hush"), ("url", ""), ("absent", ""), ("https://a.example/hush", "")]
        {
            let oncall = load(&format!("watchdog_url_file: '{name}'"), content).expect("a client can use it").oncall;
            assert!(oncall.watchdog().is_none() && !oncall.watchdog_problem().expect(name).contains("hush"));
        }
        assert!(load("watchdog_url_file: url, watchdog_url: 'https://a.example/'", "").is_err());
    }

    #[test]
    fn a_watchdog_url_that_cannot_be_requested_is_refused() {
        let violations =
            |url: &str| OnCallConfig { watchdog_url: url.into(), ..OnCallConfig::default() }.violations().len();
        for url in ["", "https://ping.example/5f0c?create=1", "http://[::1]:8000", "https://ping.example/5f0c\n"] {
            assert_eq!(violations(url), 0, "{url}");
        }
        for url in [
            "ping.example/5f0c",
            "ftp://ping.example/",
            "https://me:pw@ping.example/",
            "http://ping.example:99999/",
            "https:///a",
        ] {
            assert_eq!(violations(url), 1, "{url}");
        }
    }
}
