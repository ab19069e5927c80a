//! Shows each incident in a room as one line, and a failed page once. `/incidents ID` and `/history` have the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::limits::INCIDENT_IDS_MAX;
use chat::pager::Urgency;
use chat::{EventDetail, MessageEvent, MessageId, Millis, Name};
use plainsong_client::{ChatEvent, Message, PageResult, Reply};
use plainsong_server::text::LINE_SEPARATOR;

use super::{Console, PendingRequest};
use crate::client::cards::{describe_state, remedy, severity_label, summarize_notification, title_of_text};
use crate::client::oncall::{describe_event, is_page_for, urgency_of};
use crate::client::render::INDENT;

/// The maximum number of incidents that are remembered. The oldest are forgotten first.
const KNOWN_MAX: usize = 1000;
/// The number of incidents of one combined page that get a line each, for each urgency. They come oldest first, so a
/// common limit could hide the critical one.
const PAGED_LINES_MAX: usize = 10;

/// What has been learned about recent incidents.
#[derive(Debug, Default)]
pub(super) struct KnownIncidents {
    incidents: BTreeMap<MessageId, KnownIncident>,
    /// The rooms and the accounts that have triggered incidents in them.
    senders: BTreeSet<(String, String)>,
    /// The last result that was shown, without its incident, and its time. A combined page has an event for each incident.
    last_result: Option<(Millis, String)>,
    /// The time of the last page for this account, and the urgencies of its incidents so far.
    last_page: (Millis, BTreeMap<Urgency, usize>),
}

#[derive(Debug, Default)]
struct KnownIncident {
    severity: String,
    /// With the severity. It is empty until the message has arrived.
    title: String,
    state: String,
    is_failure_shown: bool,
}

impl KnownIncidents {
    fn entry(&mut self, id: MessageId) -> &mut KnownIncident {
        if self.incidents.len() >= KNOWN_MAX && !self.incidents.contains_key(&id) {
            self.incidents.pop_first();
        }
        self.incidents.entry(id).or_default()
    }

    /// Counts an incident of the page at `time`, and returns how many before it were at least as urgent.
    fn count_paged(&mut self, time: Millis, id: MessageId) -> usize {
        let urgency = urgency_of(&self.entry(id).severity);
        if self.last_page.0 != time {
            self.last_page = (time, BTreeMap::new());
        }
        let counts = &mut self.last_page.1;
        let earlier = counts.range(urgency..).map(|(_, count)| count).sum();
        *counts.entry(urgency).or_default() += 1;
        earlier
    }

    /// Remembers the title of a message if it is an incident.
    pub(super) fn on_message(&mut self, message: &Message) {
        if let Some(known) = self.incidents.get_mut(&message.id) {
            known.title = severity_label(&known.severity) + &title_of_text(&message.text);
            if self.senders.len() < KNOWN_MAX {
                self.senders.insert((message.to.clone(), message.from.clone()));
            }
        }
    }

    pub(super) fn add(&mut self, message: &Message) {
        self.entry(message.id);
        self.on_message(message);
    }

    /// Returns the message as a room shows it, or `None` if it only repeats a failure.
    pub(super) fn abridge(&self, message: &Message) -> Option<Message> {
        let Message { id, from, to, text, .. } = message;
        let text = match self.incidents.get(id) {
            Some(KnownIncident { title, state, .. }) if state.is_empty() => {
                format!("/me triggered incident {id}: {title}")
            }
            Some(KnownIncident { title, state, .. }) => format!("/me triggered incident {id}: {title}; {state}"),
            None if from == Name::pager().as_str() && self.is_failure_shown(text) == Some(true) => return None,
            None => summarize_notification(text)
                .filter(|_| self.senders.contains(&(to.clone(), from.clone())))
                .unwrap_or_else(|| text.clone()),
        };
        Some(Message { text, ..message.clone() })
    }

    fn is_failure_shown(&self, notice: &str) -> Option<bool> {
        let (_, rest) = notice
            .strip_prefix("The page to ")
            .filter(|rest| !rest.contains(LINE_SEPARATOR))?
            .split_once(" for incident ")?;
        Some(self.incidents.get(&MessageId(rest.split_once(" failed: ")?.0.parse().ok()?))?.is_failure_shown)
    }
}

impl Console {
    /// Shows the history of a chat that is being opened, once the titles of its incidents are known.
    pub(super) fn request_titles(&mut self, chat: String, history: &Reply, now: Instant) {
        let ids = BTreeSet::from_iter(history.known().filter_map(|event| event.incident()));
        if ids.is_empty() {
            return self.on_history_page(&chat, history, &BTreeMap::new(), now);
        }
        let ids = Vec::from_iter(ids.iter().rev().take(INCIDENT_IDS_MAX).map(ToString::to_string)).join(",");
        self.submit_as(format!("incidents|{ids}|cards"), PendingRequest::Titles(chat, Box::new(history.clone())), now);
    }

    /// Learns from the events in a history whether a message is an incident, and what its state is.
    pub(super) fn learn_old_incident(&mut self, events: &[ChatEvent], message: &Message, title: Option<&String>) {
        let own = Vec::from_iter(events.iter().filter(|event| event.related_incident() == Some(message.id)));
        let Some(last_step) = own.iter().rfind(|event| event.incident().is_some()) else { return };
        if last_step.what == "acknowledged" {
            self.wanted_expiries.add_incident(message.id);
        }
        self.shown_incidents.add(message.id);
        self.known_incidents.add(message);
        let known = self.known_incidents.entry(message.id);
        known.state = describe_state(&own, self.account.as_deref().unwrap_or_default());
        known.is_failure_shown =
            own.last().and_then(|event| event.page_result()).is_some_and(|result| result.is_failure());
        if let Some(title) = title {
            known.title.clone_from(title);
        }
    }

    /// Returns the lines for those of `events` that belong to the incident `message`, for `/history`. They never ring the bell.
    pub(super) fn old_incident_events(&mut self, events: &[ChatEvent], message: &Message) -> Vec<String> {
        self.learn_old_incident(events, message, None);
        let me = self.account.as_deref().unwrap_or_default();
        let day = self.formatter.local(message.time).date();
        let describe = |event: &ChatEvent| {
            let time = self.formatter.local(event.time);
            let format = if time.date() == day { "%H:%M" } else { "%Y-%m-%d %H:%M" };
            format!("{INDENT}{} {}", time.strftime(format), describe_event(event, me))
        };
        events.iter().filter(|event| event.related_incident() == Some(message.id)).map(describe).collect()
    }

    /// Shows a live event of an incident, or a change of a schedule, whichever chat is open. A page for this account rings the bell.
    pub(super) fn on_paging_event(&mut self, event: &ChatEvent) {
        let me = self.account.clone().unwrap_or_default();
        let time = self.formatter.local(event.time).strftime("%H:%M").to_string();
        let room = if self.to.as_ref() == Some(&event.chat) { String::new() } else { format!("{}: ", event.chat) };
        let line = format!("{time} {room}{}", describe_event(event, &me));
        if let Some(result) = event.page_result() {
            return self.print_page_result(&line, event.time, &result, &me);
        }
        if let Some(MessageEvent { id, detail: EventDetail::Severity { word, .. } }) = event.about_message() {
            let is_change = self.shown_incidents.set_severity(id, word);
            let known = self.known_incidents.entry(id);
            word.clone_into(&mut known.severity);
            if known.title.is_empty() && !is_change {
                return;
            }
        }
        match (event.what.as_str(), event.incident()) {
            ("paged", Some(id)) if is_page_for(&event.by, &me) => {
                let earlier = self.known_incidents.count_paged(event.time, id);
                if earlier == PAGED_LINES_MAX {
                    self.print_alert(&format!("{time} {room}more incidents paged you; /incidents severity lists them"));
                }
                if earlier >= PAGED_LINES_MAX {
                    return;
                }
                self.shown_incidents.add(id);
                let title = &self.known_incidents.entry(id).title;
                let title = if title.is_empty() { String::new() } else { format!(": {title}") };
                self.screen.ring();
                return self.print_alert(&format!("{line}{title}; /ack {id} acknowledges it"));
            }
            ("acknowledged", Some(id)) => self.wanted_expiries.add_incident(id),
            ("triggered", Some(id)) => {
                self.shown_incidents.set_severity(id, &self.known_incidents.entry(id).severity);
                // In the open room, the line of its message follows.
                if room.is_empty() {
                    return self.shown_incidents.add(id);
                }
            }
            _ => {}
        }
        self.print_notice(&line);
    }

    fn print_page_result(&mut self, line: &str, time: Millis, result: &PageResult, me: &str) {
        self.known_incidents.entry(result.incident).is_failure_shown |= result.is_failure();
        let page = (time, result.describe(me));
        if self.known_incidents.last_result.replace(page.clone()) == Some(page) {
            return;
        }
        if result.is_failure() {
            self.print_alert(&format!("{line}; {}", remedy(result, me)))
        } else {
            self.print_notice(line)
        }
    }
}
