//! Reads the notices that the leader has yet to send to phones.

use crate::pager::incidents::cards;
use crate::pager::schedule::handoffs::OPEN_INCIDENTS;
use crate::pager::schedule::rosters::is_available;
use crate::storage::Storage;
use crate::types::pager::{Duty, shorten};
use crate::types::{AccountId, MessageId, Text};

const TITLE_BYTES_MAX: usize = 80;

/// A notice for people other than the one on call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueNotice {
    /// The id of its message.
    pub id: MessageId,
    /// Its text for a phone, unless it was erased.
    pub text: Option<Text>,
    /// Those of its people who can still be told.
    pub accounts: Vec<AccountId>,
}

/// Returns the oldest of a room's personal notices that has not been forwarded.
pub(crate) fn oldest<S: Storage>(storage: &S, room: AccountId, duty: &Duty) -> Result<Option<DueNotice>, S::Error> {
    let due = || duty.announced.notices.iter().filter(|notice| !notice.is_forwarded);
    let Some(id) = due().next().map(|notice| notice.id) else { return Ok(None) };
    let mut accounts = Vec::new();
    for notice in due().filter(|notice| notice.id == id) {
        if is_available(storage, room, notice.account)? {
            accounts.push(notice.account);
        }
    }
    Ok(Some(DueNotice { id, text: text_for_phone(storage, room, id)?, accounts }))
}

/// Returns the text of a notice with the titles of the open incidents. The message has only their ids, because it outlives an erasure.
pub(crate) fn text_for_phone<S: Storage>(
    storage: &S,
    room: AccountId,
    id: MessageId,
) -> Result<Option<Text>, S::Error> {
    let Some(message) = storage.message_in_mailbox(room, id)? else { return Ok(None) };
    let mut lines = Vec::new();
    for line in message.text.as_str().split('\u{2028}') {
        if line.starts_with(OPEN_INCIDENTS) {
            lines.extend(list_titles(storage, room)?);
        } else {
            lines.push(line.to_owned());
        }
    }
    Ok(Some(Text::from_stored(&lines.join("\u{2028}"))))
}

fn list_titles<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<String>, S::Error> {
    let mut lines = Vec::new();
    for (card, incident) in cards::for_handoff(storage, room)? {
        let alerts = card.alerts(storage)?;
        let state = if incident.acknowledged_by.is_some() { "Acknowledged" } else { "Triggered" };
        lines.push(format!("{state}: {}", shorten(&alerts.list.alerts[0].title, TITLE_BYTES_MAX)));
    }
    let more = storage.incidents_count(room)?.saturating_sub(lines.len() as u64);
    lines.extend((more > 0).then(|| format!("Further open incidents: {more}.")));
    Ok(lines)
}
