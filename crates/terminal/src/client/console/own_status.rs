//! `/mystatus`, and how the status of an account is described.

use std::time::Instant;

use chat::DataLine;
use jiff::tz::TimeZone;
use plainsong_client::{Reply, Verdict};

use super::people::PeopleRequest;
use super::{Console, PendingRequest};
use crate::client::periods::parse_period;
use crate::client::render::{LOG_IN_FIRST, refusal};

const USAGE: &str = "/mystatus TEXT sets one, and /mystatus 2h TEXT or /mystatus 2027-04-20 TEXT one that ends";

impl Console {
    /// Carries out `/mystatus`. Without an argument, it shows the status.
    pub(super) fn run_status_command(&mut self, rest: &str, now: Instant) {
        if rest.is_empty() {
            return self.request_own_status(now);
        }
        let value = status_value(rest, self.formatter.local_time(self.wall_clock).time_zone());
        self.submit_as(format!("profile|status|{value}"), PendingRequest::People(PeopleRequest::StatusChange), now);
    }

    fn request_own_status(&mut self, now: Instant) {
        match &self.account {
            Some(me) => self.ask_about_people(format!("whois|{me}"), PeopleRequest::OwnStatus, now),
            None => self.print_notice(LOG_IN_FIRST),
        }
    }

    pub(super) fn on_status_reply(&mut self, request: &PeopleRequest, reply: &Reply, now: Instant) {
        if reply.final_line.verdict() != Verdict::Ok {
            return self.print_notice(&format!("error: {}", refusal(&reply.final_line)));
        }
        if *request == PeopleRequest::StatusChange {
            // The replica turns a duration into a time.
            return self.request_own_status(now);
        }
        match self.describe_status(reply) {
            Some(status) => self.print_notice(&format!("your status is {status}; /mystatus off removes it")),
            None => self.print_notice(&format!("you have no status; {USAGE}")),
        }
    }

    /// Describes the status in the reply to a `whois` for one account.
    pub(super) fn describe_status(&self, reply: &Reply) -> Option<String> {
        reply.data.iter().find_map(|line| {
            let DataLine::Status { until, text, .. } = DataLine::parse(line)? else { return None };
            let end = until.map(|until| format!(" until {}", self.formatter.day_and_time(until)));
            Some(format!("\"{text}\"{}", end.unwrap_or_default()))
        })
    }
}

/// Converts `off` or `[END] TEXT` into the value for `profile|status`. A date as the end includes that day.
fn status_value(typed: &str, zone: &TimeZone) -> String {
    if typed.eq_ignore_ascii_case("off") {
        return String::new();
    }
    let with_end = typed.split_once(' ').and_then(|(end, text)| Some((parse_period(&[end], zone)?.until, text)));
    let (until, text) = with_end.unwrap_or((String::new(), typed));
    format!("{until}|{text}")
}
