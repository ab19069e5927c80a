//! `/phone`, which lists, adds, tests and removes the account's phones, and the lines of `/oncall` about tested methods and the verdict.

use std::time::Instant;

use chat::pager::ContactState;
use chat::{DataLine, OkLine};
use plainsong_client::Reply;

use super::{Console, OpenPrompt, PendingRequest};
use crate::client::oncall::is_for_caller;
use crate::client::render::refusal;

const USAGE: &str =
    "/phone ntfy or /phone pushover KEY adds a phone; then use /phone test|confirm|remove ntfy|pushover";

impl Console {
    pub(super) fn run_phone_command(&mut self, rest: &str, now: Instant) {
        let line = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [] => "contact".to_owned(),
            ["ntfy"] => return self.submit_as("contact".to_owned(), PendingRequest::NewTopic, now),
            ["pushover", key] => format!("contact|pushover|{key}"),
            [action @ ("test" | "confirm" | "remove"), method @ ("ntfy" | "pushover")] => {
                format!("contact|{action}|{method}")
            }
            _ => return self.print_notice(&format!("usage: {USAGE}")),
        };
        self.submit_as(line, PendingRequest::Phone, now);
    }

    /// Creates a topic, but asks first if the `listed` phones have a tested one.
    pub(super) fn confirm_new_topic(&mut self, listed: &Reply, now: Instant) {
        if listed.final_line.ok_line().is_none() {
            self.on_phone_reply(listed);
        } else if !listed
            .data_lines()
            .any(|line| matches!(line, DataLine::Contact { method: "ntfy", tested: Some(_), .. }))
        {
            self.request_topic(now);
        } else if self.question.is_none() {
            self.question = Some(OpenPrompt::ReplaceTopic);
        } else {
            self.print_notice("you have a tested topic; repeat /phone ntfy to replace it");
        }
    }

    pub(super) fn request_topic(&mut self, now: Instant) {
        self.submit_as("contact|ntfy".to_owned(), PendingRequest::Phone, now);
    }

    pub(super) fn on_phone_reply(&mut self, reply: &Reply) {
        for line in reply.data_lines() {
            let notice = match line {
                DataLine::Service { method, url: "" } => format!("this server pages through {method}"),
                DataLine::Service { method, url } => format!("this server pages through {method} at {url}"),
                DataLine::Contact { method, state, tested, address } => {
                    let state = match (ContactState::from_token(state), tested) {
                        (Some(ContactState::Disabled), _) => {
                            "disabled by a reset of your password; add it again".to_owned()
                        }
                        (Some(ContactState::Unconfirmed), _) => {
                            format!("rings, but shows no text and cannot acknowledge until /phone confirm {method}")
                        }
                        (_, Some(time)) => format!("tested on {}", self.formatter.day_and_time(time)),
                        (_, None) => "not tested".to_owned(),
                    };
                    format!("{}: {state}", format!("{method} {address}").trim_end())
                }
                _ => continue,
            };
            self.print_notice(&notice);
        }
        let notice = match reply.final_line.ok_line() {
            Some(OkLine::Contacts { count: 0 }) => format!("you have no phone; {USAGE}"),
            Some(OkLine::Contacts { .. }) => USAGE.to_owned(),
            Some(OkLine::ContactNtfy { topic }) => {
                format!(
                    "subscribe to the secret topic {topic} at the server that /phone shows, and then use /phone test ntfy"
                )
            }
            Some(OkLine::ContactPushover) => "your key is saved; now use /phone test pushover".to_owned(),
            Some(OkLine::ContactRemove { method }) => format!("you get no more pages through {method}"),
            Some(OkLine::ContactConfirm { method }) => format!("you can acknowledge through {method} again"),
            Some(OkLine::ContactTest { page, .. }) if page.outcome == "accepted" => {
                "a test page was sent; acknowledge it on your phone, and check the result with /phone".to_owned()
            }
            Some(OkLine::ContactTest { page, .. }) => format!("the test page failed: {}", page.reason),
            _ => format!("error: {}", refusal(&reply.final_line)),
        };
        self.print_notice(&notice);
    }

    /// If `reply` is a schedule with people in it, asks how they can be reached.
    pub(super) fn request_reach(&mut self, reply: &Reply, now: Instant) {
        if let Some(OkLine::OnCall { room, .. }) = reply.final_line.ok_line()
            && reply.data_lines().any(|line| matches!(line, DataLine::OnCall { .. }))
            && !is_for_caller(reply)
            && self.quit_deadline.is_none()
        {
            self.submit_as(format!("contact|{room}"), PendingRequest::Reach, now);
        }
    }

    /// Shows how people can be reached, or the verdict that follows.
    pub(super) fn on_reach_reply(&mut self, reply: &Reply, now: Instant) {
        for line in reply.data_lines() {
            if let DataLine::Finding { level, cause, remedy } = line {
                self.print_notice(&format!("{level}: {cause}; {remedy}"));
            }
        }
        let Some(OkLine::Reach { room, is_listed, .. }) = reply.final_line.ok_line() else { return };
        let tested = chat::comma_separated(reply.data_lines().filter_map(|line| match line {
            DataLine::ReachTested { name, method, time } => {
                Some(format!("{name} ({method} on {})", self.formatter.local(time).strftime("%Y-%m-%d")))
            }
            _ => None,
        }));
        if !tested.is_empty() {
            self.print_notice(&format!("tested: {tested}"));
        }
        let untested = chat::comma_separated(reply.data_lines().filter_map(|line| match line {
            DataLine::Reach { name, tested, .. } if tested.is_empty() => Some(name),
            _ => None,
        }));
        if !untested.is_empty() {
            self.print_notice(&format!("no tested method: {untested}; /phone sets up yours"));
        }
        if !is_listed {
            self.print_notice(&format!(
                "{room} pages only by Web Push, because the operator has not added it to oncall.rooms"
            ));
        } else if self.quit_deadline.is_none() {
            self.submit_as(format!("contact|{room}|verdict"), PendingRequest::Reach, now);
        }
    }
}
