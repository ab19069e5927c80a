//! `/devices`, which lists the account's logins and phones, and signs one out.

use std::time::Instant;

use chat::{DataLine, OkLine};
use plainsong_client::Reply;
use plainsong_command::escape::escape_for_terminal;

use super::{Console, PendingRequest};
use crate::client::render::{counted, refusal, server_error_text};

const USAGE: &str = "/devices remove ID signs one out, and /devices label TEXT names this one";
/// What the words of a `device` line mean.
const FACTS: [(&str, &str); 3] = [
    ("pages", "gets pages"),
    ("unconfirmed", "shows no text until you confirm it with /phone"),
    ("revoked", "still connected, although its ticket is gone"),
];

impl Console {
    pub(super) fn run_devices_command(&mut self, rest: &str, now: Instant) {
        let line = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [] => "device".to_owned(),
            ["remove", id] => format!("device|remove|{id}"),
            ["remove", id, "anyway"] => format!("device|remove|{id}|anyway"),
            ["label", ref words @ ..] if !words.is_empty() => format!("device|label|{}", words.join(" ")),
            _ => return self.print_notice(&format!("usage: {USAGE}")),
        };
        self.submit_as(line, PendingRequest::Devices, now);
    }

    pub(super) fn on_devices_reply(&mut self, reply: &Reply) {
        for line in reply.data_lines() {
            let DataLine::Device { id, used, words, label } = line else { continue };
            let mut facts = vec![match used.map(|time| self.formatter.day_and_time(time)) {
                _ if words.contains(&"own") => "this device".to_owned(),
                Some(time) if words.contains(&"phone") => format!("acknowledged a page on {time}"),
                Some(time) => format!("last used around {time}"),
                None => "no use recorded yet".to_owned(),
            }];
            facts.extend(FACTS.iter().filter(|(word, _)| words.contains(word)).map(|(_, fact)| (*fact).to_owned()));
            let label = if label.is_empty() { "unnamed login" } else { label };
            self.screen.print(&escape_for_terminal(&format!("  {id}  {label}: {}", facts.join(", "))));
        }
        let last = &reply.final_line;
        let notice = match last.ok_line() {
            Some(OkLine::Devices { count }) => format!("you have {}; {USAGE}", counted(count, "device")),
            Some(OkLine::DeviceRemoved { id }) => format!("device {id} is removed"),
            Some(OkLine::DeviceLabel) => "this device has its new label".to_owned(),
            _ if server_error_text(last).contains("|anyway") => {
                "not removed: none of your other devices gets pages; to remove it, add the word anyway".to_owned()
            }
            _ => format!("error: {}", refusal(last)),
        };
        self.print_notice(&notice);
    }
}
