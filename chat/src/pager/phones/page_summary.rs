//! Decides what a page says about its incidents. Each of them is either listed or counted.

use super::waiting;
use crate::pager::incidents::cards::{Card, CardAlerts};
use crate::pager::incidents::details::TimelineDetails;
use crate::storage::Storage;
use crate::types::pager::{AlertList, Incident, Severity, Step, Urgency, shorten};
use crate::types::{AccountId, MessageId, Name};

/// The maximum length of a title in the list.
const LINE_TITLE_BYTES_MAX: usize = 120;
/// What a line takes besides its title and its severity.
const LINE_EXTRA_BYTES: usize = 24;
/// The size of the list. With the counts after it, it fits Pushover's 1,024 characters.
const LIST_BYTES_MAX: usize = 640;
/// The part of that which the [`WaitingIncidents`] may take.
const WAITING_BYTES_MAX: usize = LIST_BYTES_MAX / 2;
/// The number of severities that are counted separately.
const COUNTED_SEVERITIES_MAX: usize = 4;
/// After this much text, the other incidents are counted without being read.
const READ_BYTES_MAX: usize = 1 << 20;

/// The content of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PageSummary {
    /// The incident that comes first.
    pub lead: MessageId,
    /// The alerts of that incident.
    pub alerts: AlertList,
    /// The listed incidents: pages by people, then the most urgent, and then the oldest.
    pub lines: Vec<PageLine>,
    /// How many other incidents have each severity. `None` stands for all further ones.
    pub counted: Vec<(Option<Severity>, usize)>,
    /// What is added if a replica sends the page alone. If that withholds the text, no incident is listed.
    pub alone: Option<LonePage>,
    /// The index of the newest entry that has made an incident due, or brought it a new alert.
    pub as_of: u64,
    /// The urgency of the most urgent incident.
    pub urgency: Urgency,
    /// What follows the page's own incidents.
    pub waiting: WaitingIncidents,
}

/// The person's earlier incidents that a page covers too. They are unanswered and no more urgent, and take no step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WaitingIncidents {
    /// What each of them is waiting for, oldest first.
    pub steps: Vec<Step>,
    /// The listed ones, in the same order as a page's own. The others are only counted.
    pub lines: Vec<PageLine>,
}

/// The incidents of a page that have the same alert name and severity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PageLine {
    /// Their number.
    pub count: usize,
    /// Their severity.
    pub severity: Option<Severity>,
    /// What they have in common.
    pub name: String,
    /// The title of the oldest.
    pub title: String,
    /// The number of its firing alerts.
    pub firing: u64,
    /// Whether the words come from a message, with its markup.
    pub has_markup: bool,
    /// Who has handed them to the paged person.
    pub handed_over_by: Option<Name>,
}

impl PageLine {
    fn new(card: &Card, CardAlerts { list, is_from_text, .. }: &CardAlerts, handed_over_by: Option<Name>) -> Self {
        let alert = &list.alerts[0];
        let title = shorten(&alert.title, LINE_TITLE_BYTES_MAX);
        // A count must not hide a person's words, or the alert that has ended an acknowledgement.
        let stands_alone = card.is_from_person || card.tracking.interrupted.is_some() && card.tracking.is_new(alert);
        let name = if stands_alone { &title } else { &alert.name }.clone();
        Self {
            count: 1,
            severity: card.severity.clone(),
            name,
            title,
            firing: list.firing_count(),
            has_markup: *is_from_text,
            handed_over_by,
        }
    }

    fn bytes(&self) -> usize {
        self.title.len().max(self.name.len())
            + self.severity.as_ref().map_or(0, |severity| severity.as_str().len())
            + self.handed_over_by.as_ref().map_or(0, |name| name.as_str().len() + LINE_EXTRA_BYTES)
            + LINE_EXTRA_BYTES
    }
}

pub(crate) fn read<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    incidents: &[Incident],
) -> Result<PageSummary, S::Error> {
    let overflow = storage.paging_condition(room)?.overflow;
    let mut summary = PageSummary::default();
    let mut cards = Vec::new();
    for incident in incidents {
        let card = Card::of(storage, incident, overflow)?;
        summary.as_of = summary.as_of.max(incident.version).max(card.tracking.grown);
        cards.push(card);
    }
    summary.urgency = cards.iter().map(Card::urgency).max().unwrap_or_default();
    cards.sort_by_key(Card::order);
    let (pages, alerts) = cards.split_at(cards.partition_point(|card| card.is_from_person));
    // A script that passes for a person must leave room for the alerts.
    let mut unlisted =
        summary.list(storage, pages, if alerts.is_empty() { LIST_BYTES_MAX } else { LIST_BYTES_MAX / 2 })?;
    unlisted.splice(..0, summary.list(storage, alerts, LIST_BYTES_MAX)?);
    for card in unlisted {
        summary.count(card.severity.as_ref());
    }
    summary.add_waiting(storage, waiting::find(storage, room, account, incidents, summary.urgency)?)?;
    Ok(summary)
}

/// Returns who has sent an incident, if its next step is that of a hand-over.
fn handed_over_by<S: Storage>(storage: &S, id: MessageId) -> Result<Option<Name>, S::Error> {
    let Some(incident) = storage.incident(id)?.filter(|incident| incident.only.is_some()) else { return Ok(None) };
    let hand_over = TimelineDetails::read(storage, id)?.hand_over_at(incident.version);
    hand_over.map_or(Ok(None), |hand_over| storage.name_of(hand_over.by))
}

impl PageSummary {
    /// Adds cards to the list until that has `bytes_max`, and returns those that it does not cover.
    fn list<'c, S: Storage>(
        &mut self,
        storage: &S,
        cards: &'c [Card],
        bytes_max: usize,
    ) -> Result<Vec<&'c Card>, S::Error> {
        let mut unlisted = Vec::new();
        let mut read_bytes = 0;
        for card in cards {
            if read_bytes > READ_BYTES_MAX {
                unlisted.push(card);
                continue;
            }
            let alerts = card.alerts(storage)?;
            read_bytes += alerts.bytes;
            let line = PageLine::new(card, &alerts, handed_over_by(storage, card.id)?);
            if self.lines.is_empty() {
                self.lead = card.id;
                self.alerts = alerts.list;
            }
            if let Some(same) = self.lines.iter_mut().find(|other| {
                (&other.name, &other.severity, &other.handed_over_by)
                    == (&line.name, &line.severity, &line.handed_over_by)
            }) {
                same.count += 1;
            } else if unlisted.is_empty()
                && self.lines.iter().chain([&line]).map(PageLine::bytes).sum::<usize>() <= bytes_max
            {
                self.lines.push(line);
            } else {
                unlisted.push(card);
            }
        }
        Ok(unlisted)
    }

    /// They get only the space that is left, so that they never hide what is new.
    fn add_waiting<S: Storage>(&mut self, storage: &S, waiting: Vec<(Card, Incident)>) -> Result<(), S::Error> {
        let mut cards = Vec::new();
        for (card, incident) in waiting {
            self.as_of = self.as_of.max(incident.version).max(card.tracking.grown);
            self.waiting.steps.push(incident.step());
            cards.push(card);
        }
        cards.sort_by_key(Card::order);
        let bytes_left = LIST_BYTES_MAX.saturating_sub(self.lines.iter().map(PageLine::bytes).sum());
        let mut listed = Self::default();
        listed.list(storage, &cards, bytes_left.min(WAITING_BYTES_MAX))?;
        self.waiting.lines = listed.lines;
        Ok(())
    }

    fn count(&mut self, severity: Option<&Severity>) {
        let position = |wanted: Option<&Severity>| self.counted.iter().position(|(other, _)| other.as_ref() == wanted);
        let severity = severity.filter(|_| position(severity).is_some() || self.counted.len() < COUNTED_SEVERITIES_MAX);
        match position(severity) {
            Some(at) => self.counted[at].1 += 1,
            None => self.counted.push((severity.cloned(), 1)),
        }
    }
}

/// What a page that is sent alone has in addition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LonePage {
    /// The names of the alerts that its tap covers, in ascending order.
    pub names: Vec<MessageId>,
}

impl LonePage {
    /// What every such page says.
    pub const REMARK: &'static str = "This host cannot reach the others, and pages alone.";
}
