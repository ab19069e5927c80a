//! Puts the events of an incident into words, because neither format of an export has incidents.

use chat::pager::{IncidentEvent, PageResult};
use chat::{Fact, Facts, MessageId, Millis, Storage};

/// Returns the facts of a message, except for reactions, with its archived events in their place. For an incident, it also returns lines
/// about its severity, and about events that were not kept.
pub(super) fn with_archive<S: Storage>(
    state: &S,
    id: MessageId,
    facts: &Facts,
) -> Result<(Vec<Fact>, Vec<String>), S::Error> {
    let mut all = facts.non_reactions().to_vec();
    let mut lines = Vec::new();
    if all.iter().any(|fact| matches!(fact, Fact::Incident { .. })) {
        all.extend(state.archived_events(id)?);
        all.sort_unstable();
        let archive = state.incident_archive(id)?;
        lines.extend(archive.severity.map(|severity| format!("severity: {severity}")));
        if archive.omitted > 0 {
            lines.push(format!("events that were not kept: {}", archive.omitted));
        }
    }
    Ok((all, lines))
}

/// Describes an event in one line. `who` is the account that acted or was paged.
pub(super) fn describe_event(what: IncidentEvent, who: &str, time: Millis, result: Option<PageResult>) -> String {
    let action = match what {
        IncidentEvent::Triggered => "triggered by",
        IncidentEvent::Paged | IncidentEvent::PageResult if result.is_none_or(PageResult::is_accepted) => "paged",
        IncidentEvent::Paged | IncidentEvent::PageResult => "could not page",
        IncidentEvent::Acknowledged => "acknowledged by",
        IncidentEvent::Escalated => "escalated by",
        IncidentEvent::Resolved => "resolved by",
        IncidentEvent::Expired => "acknowledgement expired for",
    };
    match result.map(PageResult::reason).filter(|reason| !reason.is_empty()) {
        Some(reason) => format!("{action} {who} at {time}: {reason}"),
        None => format!("{action} {who} at {time}"),
    }
}
