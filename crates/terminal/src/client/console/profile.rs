//! The account's own settings: `/name`, `/pause`, `/resume` and `/quiet`, the bell that they hold back, and the notice about a reset of
//! the password.

use std::time::Instant;

use chat::Millis;
use plainsong_client::{Profile, Reply, Verdict};

use super::{Console, PendingRequest};
use crate::client::people::label;
use crate::client::quiet_hours::{is_within, pause_value, quiet_value};
use crate::client::render::refusal;

/// For how many days after a reset of the password each login reports it.
const RESET_REPORTED_DAYS: u64 = 30;

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// A setting of `profile`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    Name,
    Pause,
    Quiet,
}

/// A `profile` request that is waiting for its reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ProfileRequest {
    /// Fetches the settings without printing them.
    Refresh,
    /// Fetches the settings, and prints this one.
    Show(Setting),
    Change(Setting),
}

/// What the client knows about the settings of the logged-in account.
#[derive(Debug, Default)]
pub(super) struct OwnProfile {
    /// The settings, or `None` until a replica has reported them.
    settings: Option<Profile>,
    /// Whether the account has logged in, and the first request for its settings is not answered yet.
    pub(super) is_awaited: bool,
    /// Whether a message has arrived meanwhile that rings the bell unless notifications turn out to be paused.
    is_bell_due: bool,
    /// The time of the newest reset of the password that the user has been told about.
    reported_reset: Option<Millis>,
}

impl OwnProfile {
    /// Returns whether a replica has reported the settings.
    pub(super) fn is_known(&self) -> bool {
        self.settings.is_some()
    }
}

impl Console {
    /// Carries out `/name`, `/pause`, `/resume` or `/quiet`. Without an argument, each but `/resume` shows its setting.
    pub(super) fn run_profile_command(&mut self, command: &str, rest: &str, now: Instant) {
        let local = self.formatter.local_time(self.wall_clock);
        let (setting, what, value) = match command {
            "/name" => (Setting::Name, "name", Ok(if rest == "off" { String::new() } else { rest.to_owned() })),
            "/quiet" => (Setting::Quiet, "quiet", quiet_value(rest, local.time_zone())),
            "/resume" if rest.is_empty() => (Setting::Pause, "pause", Ok(String::new())),
            "/resume" => (Setting::Pause, "pause", Err("/resume alone ends the pause of your notifications")),
            _ => (Setting::Pause, "pause", pause_value(rest, &local)),
        };
        match value {
            _ if rest.is_empty() && command != "/resume" => self.request_profile(ProfileRequest::Show(setting), now),
            Ok(value) => {
                let request = PendingRequest::Profile(ProfileRequest::Change(setting));
                self.submit_as(format!("profile|{what}|{value}"), request, now);
            }
            Err(notice) => self.print_notice(notice),
        }
    }

    /// Requests the account's settings again, because they may have changed.
    pub(super) fn refresh_profile(&mut self, now: Instant) {
        let refresh = PendingRequest::Profile(ProfileRequest::Refresh);
        // The oldest pending request may have been answered before the change. The others have not been sent yet.
        if !self.pending_requests.iter().skip(1).any(|(request, _)| *request == refresh) {
            self.request_profile(ProfileRequest::Refresh, now);
        }
    }

    fn request_profile(&mut self, request: ProfileRequest, now: Instant) {
        if self.quit_deadline.is_none() {
            self.submit_as("profile".to_owned(), PendingRequest::Profile(request), now);
        }
    }

    pub(super) fn on_profile_reply(&mut self, request: &ProfileRequest, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        if let Some(settings) = reply.profile() {
            self.store_profile(settings, now);
        }
        match *request {
            ProfileRequest::Refresh => {
                self.profile.is_awaited = false;
                if std::mem::take(&mut self.profile.is_bell_due) {
                    self.ring_unless_paused();
                }
            }
            _ if last.verdict() != Verdict::Ok => self.print_notice(&format!("error: {}", refusal(last))),
            // The replica normalizes a name, and turns a duration into a time.
            ProfileRequest::Change(setting) => self.request_profile(ProfileRequest::Show(setting), now),
            ProfileRequest::Show(setting) => self.print_notice(&self.describe_setting(setting)),
        }
    }

    fn store_profile(&mut self, settings: Profile, now: Instant) {
        for reset in &settings.resets {
            let is_recent = self.wall_millis().0 < reset.time.0.saturating_add(RESET_REPORTED_DAYS * DAY_MILLIS);
            if is_recent && Some(reset.time) > self.profile.reported_reset {
                let by =
                    if reset.by == "@operator" { "the operator".to_owned() } else { format!("the admin {}", reset.by) };
                let time = self.formatter.day_and_time(reset.time);
                self.print_alert(&format!(
                    "your password was reset on {time} by {by}; if you did not ask for that, tell the operator and use /passwd"
                ));
            }
        }
        self.profile.reported_reset = self.profile.reported_reset.max(settings.resets.last().map(|reset| reset.time));
        if let Some(me) = &self.account {
            self.directory.set(me, Some(settings.display_name.clone()).filter(|name| !name.is_empty()), now);
        }
        if self.profile.settings.replace(settings).is_none() {
            self.load_directory(now);
        }
    }

    fn describe_setting(&self, setting: Setting) -> String {
        let Profile { display_name, paused_until, quiet_hours, .. } = self.profile.settings.clone().unwrap_or_default();
        match (setting, paused_until) {
            (Setting::Name, _) if display_name.is_empty() => "you have no display name; /name TEXT sets one".to_owned(),
            (Setting::Name, _) => {
                let me = label(self.account.as_deref().unwrap_or_default(), Some(&display_name));
                format!("others see you as {me}; /name off removes the display name")
            }
            (Setting::Pause, Some(until)) => {
                let until = self.formatter.day_and_time(until);
                format!("notifications are paused until {until}, except on-call pages; /resume ends the pause")
            }
            (Setting::Pause, None) if is_within(&quiet_hours, self.wall_clock) => {
                "no pause is set, but your quiet hours hold notifications back now; /quiet shows them".to_owned()
            }
            (Setting::Pause, None) => "notifications are on; /pause 1h or /pause tomorrow pauses them".to_owned(),
            (Setting::Quiet, _) if quiet_hours.is_empty() => {
                "you have no quiet hours; /quiet 22:00-07:00 sets them".to_owned()
            }
            (Setting::Quiet, _) => {
                let hours = quiet_hours.replace('[', " (").replace(']', ")");
                format!("your quiet hours are {hours} every day, except for on-call pages; /quiet off removes them")
            }
        }
    }

    /// Rings the bell for a message, unless notifications are paused. Pages do not use this, because they always ring.
    pub(super) fn ring_unless_paused(&mut self) {
        let is_paused = self.profile.settings.as_ref().is_some_and(|settings| {
            settings.paused_until > Some(self.wall_millis()) || is_within(&settings.quiet_hours, self.wall_clock)
        });
        if self.profile.is_awaited {
            self.profile.is_bell_due = true;
        } else if !is_paused {
            self.screen.ring();
        }
    }

    fn wall_millis(&self) -> Millis {
        Millis(u64::try_from(self.wall_clock.as_millisecond()).unwrap_or(0))
    }
}
