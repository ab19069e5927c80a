//! Parses how pages ended, and how long acknowledgements last.

use chat::{Acknowledgement, DataLine, EventDetail, MessageEvent, MessageId, Millis, PageFields};

use crate::{ChatEvent, Incident, Reply};

/// How a page ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PageOutcome {
    /// A service that can wake the person has accepted the page. That does not prove that a phone rang.
    Accepted,
    /// The page could not be sent, or ended in a way that this version does not know.
    Failed,
    /// There is no way to reach the person.
    Unreachable,
}

/// The result of one page.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PageResult {
    /// The incident for which the page was sent.
    pub incident: MessageId,
    /// The account that was paged, or `@all`.
    pub account: String,
    /// How the page ended.
    pub outcome: PageOutcome,
    /// An explanation for people, which may be empty. Escape it before you print it.
    pub reason: String,
}

/// When an acknowledgement expires, so that its incident pages again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AckExpiry {
    /// It expires at this time.
    At(Millis),
    /// It lasts until the incident is escalated or resolved.
    Never,
}

/// What [`Client::incidents_with_details`](crate::Client::incidents_with_details) adds to an [`Incident`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct IncidentDetails {
    /// When the acknowledgement expires, or `None` if the incident is triggered.
    pub ack_expiry: Option<AckExpiry>,
    /// The newest result of a page, if one is recorded.
    pub last_page: Option<PageResult>,
    /// The sender's word for how serious the incident is, or an empty string. Escape it before you print it.
    pub severity: String,
    /// A number for sorting by severity, from 4 for the most serious down to 0 for none.
    pub severity_rank: u64,
}

impl PageResult {
    /// Returns `None` if the fields are empty, because there was no page.
    fn from_fields(incident: MessageId, account: &str, page: PageFields<'_>) -> Option<PageResult> {
        let outcome = match page.outcome {
            "" => return None,
            "accepted" => PageOutcome::Accepted,
            "unreachable" => PageOutcome::Unreachable,
            _ => PageOutcome::Failed,
        };
        Some(PageResult { incident, account: account.to_owned(), outcome, reason: page.reason.to_owned() })
    }

    /// Returns whether the page has reached no service that can wake the person.
    pub fn is_failure(&self) -> bool {
        self.outcome != PageOutcome::Accepted
    }

    /// Describes the result in English, for a reader whose account is `me`. Escape it before you print it.
    pub fn describe(&self, me: &str) -> String {
        let who = if self.account == me { "you" } else { &self.account };
        let outcome = match self.outcome {
            PageOutcome::Accepted => format!("the page to {who} was accepted for delivery"),
            PageOutcome::Failed => format!("the page to {who} failed"),
            PageOutcome::Unreachable => format!("there is no way to reach {who}"),
        };
        if self.reason.is_empty() { outcome } else { format!("{outcome}: {}", self.reason) }
    }
}

impl IncidentDetails {
    /// Parses the `incident_details` line of the incident `id`.
    fn parse(line: &str, id: MessageId) -> Option<IncidentDetails> {
        let DataLine::IncidentDetails { id: of, acknowledged, paged, page } = DataLine::parse(line)? else {
            return None;
        };
        let ack_expiry = match acknowledged {
            Acknowledgement::No => None,
            Acknowledgement::Until(time) => Some(AckExpiry::At(time)),
            Acknowledgement::Forever => Some(AckExpiry::Never),
        };
        (of == id).then(|| IncidentDetails {
            ack_expiry,
            last_page: PageResult::from_fields(id, paged, page),
            ..Self::default()
        })
    }
}

impl ChatEvent {
    /// Parses a `page_result` event. It never changes the state of its incident, so [`ChatEvent::incident`] leaves it out.
    pub fn page_result(&self) -> Option<PageResult> {
        let MessageEvent { id, detail: EventDetail::PageResult(page) } = self.about_message()? else { return None };
        PageResult::from_fields(id, &self.by, page)
    }

    /// Returns the id of the incident like [`ChatEvent::incident`], but also for a `page_result`.
    pub fn related_incident(&self) -> Option<MessageId> {
        self.incident().or_else(|| Some(self.page_result()?.incident))
    }
}

impl Reply {
    /// Returns the incidents in the reply to `incidents` with their details, which are empty if the reply has none.
    pub fn incidents_with_details(&self) -> impl Iterator<Item = (Incident, IncidentDetails)> {
        self.data.iter().enumerate().filter_map(|(at, line)| {
            let incident = Incident::parse(line)?;
            let details = self.data.get(at + 1).and_then(|next| IncidentDetails::parse(next, incident.id));
            let mut details = details.unwrap_or_default();
            if let Some(DataLine::IncidentSeverity { id, word, rank }) =
                self.data.get(at + 2).and_then(|line| DataLine::parse(line))
                && id == incident.id
            {
                details.severity = word.to_owned();
                details.severity_rank = rank;
            }
            Some((incident, details))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_outcome_but_accepted_is_a_failure() {
        for (fields, is_failure, words) in [
            ("anna|52|accepted|", false, "the page to anna was accepted for delivery"),
            ("@all|52|accepted|3 of 5 members", false, "the page to @all was accepted for delivery: 3 of 5 members"),
            ("bob|52|failed|a|b", true, "the page to you failed: a|b"),
            ("anna|52|unreachable|no device", true, "there is no way to reach anna: no device"),
            ("anna|52|postponed", true, "the page to anna failed"),
        ] {
            let event = ChatEvent::parse(&format!("event|#ops|2027-01-05T03:10:00.125Z|page_result|{fields}"))
                .expect("an event");
            let result = event.page_result().expect("a result");
            assert_eq!((result.is_failure(), result.describe("bob").as_str()), (is_failure, words));
            assert_eq!((event.incident(), event.related_incident()), (None, Some(MessageId(52))));
        }
    }
}
