//! Puts the events of an incident into words, because neither format of an export has incidents.

use chat::{IncidentEvent, Millis, PageResult};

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
