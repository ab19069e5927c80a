//! How `backup` and `verify` wait for attached files, and how they list those that are missing.

use std::time::Duration;

use chat::Message;
use plainsong_command::output;
use plainsong_storage::MissingAttachment;

/// The time within which a running replica notices that it lacks an attached file and fetches it, if another replica
/// has it.
pub const FETCHED_WITHIN: Duration = Duration::from_secs(6);
/// The maximum number of messages with missing files that are listed.
const NAMED_MAX: usize = 1_000;

/// Formats one indented line for each message whose file is missing.
pub fn list(missing: &[MissingAttachment]) -> String {
    let mut lines = Vec::new();
    for (hash, messages) in missing {
        if messages.is_empty() {
            lines.push(format!("  a message that is still being sent: files/{hash}"));
        }
        lines.extend(messages.iter().map(|(Message { id, from, to, .. }, name)| {
            format!("  message {id} in {to}, from {from}: {} (files/{hash})", output::column(name.as_str()))
        }));
    }
    let more = lines.drain(NAMED_MAX.min(lines.len())..).count();
    if more > 0 {
        lines.push(format!("  and {more} more"));
    }
    lines.join("\n")
}
