//! `/integration`, which lists, creates and revokes the integration keys of a room.

use std::time::Instant;

use chat::{DataLine, ErrCode, KeyPurpose, OkLine};
use plainsong_client::{Reply, Verdict};
use plainsong_command::escape::escape_for_terminal;

use super::{Console, PendingRequest};
use crate::client::render::{counted, refusal, server_error_text};

const USAGE: &str = "/integration create page|post|calendar NAME creates a key, and /integration revoke ID revokes one";

impl Console {
    pub(super) fn run_integration_command(&mut self, room: &str, rest: &str, now: Instant) {
        let line = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [] => format!("integration|{room}"),
            ["create", purpose, name] if KeyPurpose::from_token(purpose).is_some() => {
                format!("integration|{room}|create|{purpose}|{name}")
            }
            ["revoke", id] => format!("integration|{room}|revoke|{id}"),
            _ => return self.print_notice(&format!("usage: {USAGE}")),
        };
        self.submit_as(line, PendingRequest::Integration, now);
    }

    pub(super) fn on_integration_reply(&mut self, reply: &Reply) {
        for line in reply.data_lines() {
            if let DataLine::Integration { id, purpose, name, creator, used, .. } = line {
                let used = used.map_or_else(
                    || "never used".to_owned(),
                    |time| format!("last used around {}", self.formatter.day_and_time(time)),
                );
                self.screen.print(&escape_for_terminal(&format!("  {id}  {name}: {purpose} key by {creator}, {used}")));
            }
        }
        let last = &reply.final_line;
        let notice = match last.ok_line() {
            Some(OkLine::Integrations { room, count }) => format!("{room} has {}; {USAGE}", counted(count, "key")),
            Some(OkLine::IntegrationCreated { id, key }) => format!("key {id} is shown only now: {}", key.as_str()),
            Some(OkLine::IntegrationRevoked { id }) => format!("key {id} is revoked"),
            // The usual advice, to log in under that name, does not fit.
            _ if last.verdict() == Verdict::Err(Some(ErrCode::NameTaken)) => {
                format!("error: {}", server_error_text(last))
            }
            _ => format!("error: {}", refusal(last)),
        };
        self.print_notice(&notice);
    }
}
