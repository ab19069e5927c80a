//! Names an incident by its alert, so that the name means the same in every draft and in the log.

use crate::grammar::Millis;
use crate::pager::incidents::interruptions::read_coverage;
use crate::pager::incidents::records::hash_text;
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row, Storage};
use crate::types::pager::{Incident, PhonePage};
use crate::types::{AccountId, Fact, MessageId};

/// The index of a draft's first entry. No log gets this far.
pub const FIRST_DRAFT_INDEX: u64 = 1 << 61;
/// Names take the place of ids in pages and steps, and no id gets this far either.
const FIRST_NAME: u64 = 1 << 62;
const MARK_BITS: u32 = 20;

/// The name of an alert. Its *subject* is a hash of the sender, and of the deduplication key, the job or else the text. Its *mark* is a hash
/// of what is firing, because an answer covers no more than that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AlertName {
    pub subject: u64,
    pub mark: u64,
}

impl AlertName {
    /// A name that stands in for incidents which have ended.
    pub const NONE: Self = Self { subject: 0, mark: 0 };

    pub fn of<S: Storage>(storage: &S, incident: &Incident) -> Result<Self, S::Error> {
        let text_of = |id| {
            let message = storage.message_in_mailbox(incident.room, id)?;
            Ok(message.map_or_default(|message| message.text.to_string()))
        };
        let firing = || Ok(read_coverage(storage, incident.room, incident.id)?.firing.to_stored());
        let (subject, mark) = match (&incident.job, &incident.dedup) {
            (Some(job), _) => (format!("job {}", job.as_str()), firing()?),
            (None, Some(dedup)) => (format!("{} key {dedup}", incident.sender), firing()?),
            // Only the overflow incident has a later text.
            (None, None) => {
                (format!("{} text {}", incident.sender, text_of(incident.id)?), text_of(incident.last_message)?)
            }
        };
        Ok(Self { subject: hash_text(&subject) % (FIRST_NAME >> MARK_BITS), mark: hash_text(&mark) % (1 << MARK_BITS) })
    }

    pub fn from_id(id: MessageId) -> Self {
        Self { subject: (id.0 % FIRST_NAME) >> MARK_BITS, mark: id.0 % (1 << MARK_BITS) }
    }

    pub fn to_id(self) -> MessageId {
        MessageId(FIRST_NAME + (self.subject << MARK_BITS) + self.mark)
    }
}

impl PhonePage {
    /// Returns whether a replica has sent it alone, so that it has the names of alerts in place of ids.
    pub fn names_alerts(&self) -> bool {
        self.incidents.first().is_some_and(|ids| ids.from.0 >= FIRST_NAME)
    }
}

/// What kept entries have done to an incident.
#[derive(Debug, Default)]
pub(crate) struct KeptTraces {
    /// When its first alert was kept. That can be long before the incident was logged.
    pub began: Option<Millis>,
    /// The index of the entry with its last kept alert, or 0.
    pub alerted: u64,
    pub last_page: Option<KeptPage>,
    /// When the newest page was sent whose tap has been used.
    pub answered: Millis,
}

/// A page that a replica has sent alone.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeptPage {
    /// The index of its entry.
    pub index: u64,
    /// When it ended.
    pub time: Millis,
    /// The mark of the alert at that time.
    pub mark: u64,
    /// The steps that the draft had taken with it, since the incident was last answered or grew.
    pub steps: u64,
}

impl KeptTraces {
    pub fn read<S: Storage>(storage: &S, id: MessageId) -> Result<Self, S::Error> {
        Ok(storage.row(id, &())?.unwrap_or_default())
    }
}

/// An unresolved incident that a name refers to.
pub(super) struct Named {
    pub incident: Incident,
    pub traces: KeptTraces,
    /// The mark in the name.
    pub named_mark: u64,
    /// The mark that the alert has now.
    pub mark: u64,
}

/// Returns the incidents that a page with these `names` was for. One that began after `time` is another outage.
pub(super) fn find<S: Storage>(
    storage: &S,
    room: AccountId,
    names: &[MessageId],
    time: Millis,
) -> Result<Vec<Named>, S::Error> {
    let names = Vec::from_iter(names.iter().copied().map(AlertName::from_id));
    let mut found = Vec::new();
    for incident in storage.incidents(room)? {
        let own = AlertName::of(storage, &incident)?;
        let candidates = names.iter().filter(|name| name.subject == own.subject);
        let Some(name) = candidates.max_by_key(|name| name.mark == own.mark) else { continue };
        let traces = KeptTraces::read(storage, incident.id)?;
        let facts = storage.facts(incident.id)?;
        let was_logged = matches!(facts.incident_events().next(), Some(Fact::Incident { time: at, .. }) if *at <= time);
        if was_logged || traces.began.is_some_and(|began| began <= time) {
            found.push(Named { incident, traces, named_mark: name.mark, mark: own.mark });
        }
    }
    Ok(found)
}

impl Row for KeptTraces {
    const TABLE: &'static str = "kept";
    type Owner = MessageId;
    type Key = ();
}

encode_fields! {
    KeptTraces { began, alerted, last_page, answered }
    KeptPage { index, time, mark, steps }
}
