//! `ACK #room`, which acknowledges only the incidents that the user has been shown.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::limits::INCIDENT_IDS_MAX;
use chat::{ErrCode, MessageId, OkLine};
use plainsong_client::{IncidentDetails, Verdict};

use super::{Dialog, ReplyResult, room_name};

const SHOWN_MAX: usize = 2 * INCIDENT_IDS_MAX;

/// An incident that was shown less than this long ago has probably arrived while the command was being typed.
const TYPING_TIME: Duration = Duration::from_secs(3);

/// The triggered incidents that the user has been shown, each with its room, and since when.
#[derive(Default)]
pub(super) struct ShownIncidents(BTreeMap<MessageId, (Box<str>, Instant)>);

impl ShownIncidents {
    pub(super) fn add(&mut self, id: MessageId, room: &str, now: Instant) {
        self.0.entry(id).or_insert_with(|| (room.into(), now));
        if self.0.len() > SHOWN_MAX
            && let Some((&earliest, _)) = self.0.iter().min_by_key(|(_, (_, since))| *since)
        {
            self.remove(earliest);
        }
    }

    pub(super) fn remove(&mut self, id: MessageId) {
        self.0.remove(&id);
    }

    /// Returns the incidents that a command means. The newest ones count only if it cannot mean any other.
    fn meant(&self, room: &str, is_triggered: impl Fn(MessageId) -> bool, now: Instant) -> Vec<MessageId> {
        let shown_for = |time: Duration| {
            let shown = self.0.iter().filter(|(_, (shown_in, since))| **shown_in == *room && *since + time <= now);
            Vec::from_iter(shown.map(|(id, _)| *id).filter(|id| is_triggered(*id)))
        };
        let settled = shown_for(TYPING_TIME);
        if settled.is_empty() { shown_for(Duration::ZERO) } else { settled }
    }
}

impl Dialog {
    pub(super) async fn try_acknowledge_room(&mut self, typed: &str) -> ReplyResult<()> {
        let room = room_name(typed)?;
        let room = room.as_str();
        let now = self.now();
        let list = self.ask(format!("incidents|{room}")).await?;
        let mut listed = BTreeMap::from_iter(list.incidents().map(|incident| (incident.id, incident)));
        let is_cut =
            matches!(list.final_line.ok_line(), Some(OkLine::Incidents { count }) if count > listed.len() as u64);
        drop(list);
        let is_triggered = |id| listed.get(&id).map_or(is_cut, |incident| !incident.is_acknowledged);
        let ids = self.shown_incidents.meant(room, is_triggered, now);
        for some in ids.chunks(INCIDENT_IDS_MAX) {
            if !self.acknowledge_together(room, some).await? {
                for id in some {
                    self.acknowledge_together(room, &[*id]).await?;
                }
            }
        }
        if let Some(&id) = ids.last() {
            self.show_ack_expiry(id, self.date()).await;
        }
        listed.retain(|id, incident| !incident.is_acknowledged && !ids.contains(id));
        for incident in listed.values() {
            self.show_listed(room, incident, &IncidentDetails::default()).await;
        }
        let text = if !listed.is_empty() {
            format!(
                "{}: the above had not been shown to you, and is not acknowledged; repeat ACK {room} to include it",
                self.me
            )
        } else if is_cut {
            format!("{room} has more incidents than a list can show here; those that you were not shown still page")
        } else if ids.is_empty() {
            format!("no incident in {room} is triggered")
        } else {
            return Ok(());
        };
        self.wait_for_room().await;
        self.send_paging_notice(room, self.date(), &text);
        Ok(())
    }

    /// Returns `false` if the list of ids is too long for the replica's `limits.line_bytes`.
    async fn acknowledge_together(&mut self, room: &str, ids: &[MessageId]) -> ReplyResult<bool> {
        let list = Vec::from_iter(ids.iter().map(ToString::to_string)).join(",");
        let count = match self.change(format!("acknowledge|{list}")).await {
            Ok(reply) => reply.final_line.incidents_matched().ok_or(reply.final_line)?,
            Err(last) => match last.verdict() {
                Verdict::Err(Some(ErrCode::NoSuchMessage)) => 0,
                Verdict::Err(Some(ErrCode::TooLong)) if ids.len() > 1 => return Ok(false),
                _ => return Err(last),
            },
        };
        let has_matched_all = count == ids.len() as u64;
        for &id in ids {
            self.shown_incidents.remove(id);
            self.wait_for_room().await;
            if has_matched_all {
                self.confirm(room, self.date(), "acknowledged", id);
            }
        }
        if !has_matched_all {
            let text = format!("{} acknowledged {count} incident{}", self.me, if count == 1 { "" } else { "s" });
            self.send_paging_notice(room, self.date(), &text);
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incident_that_arrives_while_the_user_types_is_not_meant() {
        let start = Instant::now();
        let now = start + TYPING_TIME;
        let mut shown = ShownIncidents::default();
        shown.add(MessageId(1), "#ops", start);
        shown.add(MessageId(2), "#db", start);
        shown.add(MessageId(3), "#ops", now);
        assert_eq!(shown.meant("#ops", |_| true, now), [MessageId(1)]);
        assert_eq!(shown.meant("#ops", |id| id.0 > 1, now), [MessageId(3)]);
    }
}
