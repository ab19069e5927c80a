//! Stores in SQLite the records of incidents, and the condition of each room's paging.

use chat::pager::{
    AlertArrivals, AlertId, Arrival, Duty, Flapping, HookHistory, IncidentRecord, PageRecord, PageResult,
    PagingCondition, PagingRecordStorage, PendingNotice, ResolveCopy, SeenNotifications, TriggerResult,
};
use chat::{AccountId, Feature, MessageId, Millis, StorageBase as _};
use rusqlite::Params;

use super::duties;
use super::paging::{ROOM_EXISTS, account, join, optional, split};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{
    ALERT_ARRIVALS, DUTIES, DUTY_PLANS, INCIDENT_RECORDS, PAGE_RECORDS, PAGING_CONDITIONS,
};

/// A result is stored as its position in this list.
const TRIGGER_RESULTS: [TriggerResult; 3] = [TriggerResult::New, TriggerResult::Changed, TriggerResult::Same];

fn incident_record(numbers: [u64; 12], [turn, round, triggers, resolves]: [&str; 4]) -> Option<IncidentRecord> {
    let [id, room, owner, hash, is_resolved, resolved, named, last_step, failures, failed_round, unanswered, newest] =
        numbers;
    let trigger = |[fingerprint, time, result]: [u64; 3]| {
        Some((fingerprint, Millis(time), *TRIGGER_RESULTS.get(result as usize)?))
    };
    Some(IncidentRecord {
        id: MessageId(id),
        room: AccountId(room),
        alert: account(owner).map(|owner| AlertId { owner, hash }),
        resolved: (is_resolved == 1).then_some(Millis(resolved)),
        is_named: named == 1,
        last_step,
        failures,
        has_failed_round: failed_round == 1,
        flapping: Flapping {
            unanswered,
            turn: split(turn, |[account, since]| (AccountId(account), Millis(since)))?.pop(),
            round: split(round, |[id]| AccountId(id))?,
        },
        seen: SeenNotifications {
            triggers: split(triggers, trigger)?.into_iter().collect::<Option<_>>()?,
            resolves: split(resolves, |[fingerprint, time]| (fingerprint, Millis(time)))?,
            newest: Millis(newest),
        },
    })
}

fn alert_arrivals(numbers: [u64; 9], texts: [&str; 6]) -> Option<AlertArrivals> {
    let [room, owner, hash, version, text_hash, firing, ends_after_page, hook_logged, lacks_trigger] = numbers;
    let [trigger, resolve, ended, hook_began, hook_ended, hook_resolves] = texts;
    let time = |text| Some(split(text, |[time]| Millis(time))?.pop());
    let copy =
        |[fingerprint, receiver, logged]: [u64; 3]| ResolveCopy { fingerprint, receiver, logged: Millis(logged) };
    Some(AlertArrivals {
        room: AccountId(room),
        alert: AlertId { owner: AccountId(owner), hash },
        version,
        trigger: optional(trigger, Arrival::parse)?,
        text_hash,
        resolve: optional(resolve, Arrival::parse)?,
        ended: time(ended)?,
        is_firing: firing == 1,
        ends_after_page: (ends_after_page != 0).then_some(MessageId(ends_after_page)),
        hook: HookHistory {
            began: time(hook_began)?,
            ended: time(hook_ended)?,
            logged: Millis(hook_logged),
            lacks_trigger: lacks_trigger == 1,
            resolves: split(hook_resolves, copy)?,
        },
    })
}

fn page_record([room, digest, expires]: [u64; 3], [incidents]: [&str; 1]) -> Option<PageRecord> {
    Some(PageRecord {
        room: AccountId(room),
        digest,
        expires: Millis(expires),
        incidents: split(incidents, |[id]| MessageId(id))?,
    })
}

fn paging_condition(
    [_, failed_at, overflow, omitted]: [u64; 4],
    [failure, monitors, lines, mentions]: [&str; 4],
) -> Option<PagingCondition> {
    Some(PagingCondition {
        failure: optional(failure, PageResult::parse)?.map(|result| (result, Millis(failed_at))),
        overflow: (overflow != 0).then_some(MessageId(overflow)),
        monitors: split(monitors, |[account, told]| (AccountId(account), Millis(told)))?,
        notice: PendingNotice {
            lines: lines.lines().map(str::to_owned).collect(),
            omitted,
            mentions: split(mentions, |[id]| AccountId(id))?,
        },
    })
}

impl StateStore {
    fn find_incident_record(&self, which: &str, params: impl Params) -> Result<Option<IncidentRecord>, StorageError> {
        if !self.has_feature(Feature::IncidentRecords) {
            return Ok(None);
        }
        Ok(self.paging_rows(&INCIDENT_RECORDS, which, params, incident_record)?.pop())
    }
}

impl PagingRecordStorage for StateStore {
    fn incident_record(&self, id: MessageId) -> Result<Option<IncidentRecord>, StorageError> {
        self.find_incident_record(&format!("WHERE id = ?1 AND {ROOM_EXISTS}"), [Num::bound(id.0)])
    }

    fn latest_incident_record(&self, room: AccountId, alert: AlertId) -> Result<Option<IncidentRecord>, StorageError> {
        let which = "INDEXED BY alert_records WHERE room = ?1 AND owner = ?2 AND hash = ?3 ORDER BY id DESC LIMIT 1";
        self.find_incident_record(which, [room.0, alert.owner.0, alert.hash].map(Num::bound))
    }

    fn incident_with_failed_round(&self, room: AccountId) -> Result<Option<MessageId>, StorageError> {
        let which = "INDEXED BY failed_rounds WHERE room = ?1 AND failed_round = 1 ORDER BY id LIMIT 1";
        Ok(self.find_incident_record(which, [Num::bound(room.0)])?.map(|record| record.id))
    }

    fn failed_incidents(&self, room: AccountId, limit: usize) -> Result<Vec<IncidentRecord>, StorageError> {
        if !self.has_feature(Feature::PageRetries) {
            return Ok(Vec::new());
        }
        let which =
            "INDEXED BY failed_incidents WHERE room = ?1 AND failures > 0 AND is_resolved = 0 ORDER BY id LIMIT ?2";
        self.paging_rows(&INCIDENT_RECORDS, which, [room.0, limit as u64].map(Num::bound), incident_record)
    }

    fn set_incident_record(&mut self, record: &IncidentRecord) -> Result<(), StorageError> {
        let IncidentRecord { flapping, seen, .. } = record;
        let numbers = [
            record.id.0,
            record.room.0,
            record.alert.map_or(0, |alert| alert.owner.0),
            record.alert.map_or(0, |alert| alert.hash),
            u64::from(record.resolved.is_some()),
            record.resolved.unwrap_or_default().0,
            u64::from(record.is_named),
            record.last_step,
            record.failures,
            u64::from(record.has_failed_round),
            flapping.unanswered,
            seen.newest.0,
        ];
        let position =
            |result| TRIGGER_RESULTS.iter().position(|one| one == result).expect("all results are listed") as u64;
        let texts: [&str; _] = [
            &join(flapping.turn.iter().map(|(account, since)| [account.0, since.0])),
            &join(flapping.round.iter().map(|account| [account.0])),
            &join(seen.triggers.iter().map(|(fingerprint, time, result)| [*fingerprint, time.0, position(result)])),
            &join(seen.resolves.iter().map(|(fingerprint, time)| [*fingerprint, time.0])),
        ];
        INCIDENT_RECORDS.put(self.writer(), numbers, texts)
    }

    fn trim_incident_records(&mut self, room: AccountId, keep: usize) -> Result<(), StorageError> {
        let sql =
            "DELETE FROM incident_records WHERE id IN (SELECT id FROM incident_records INDEXED BY resolved_records
                   WHERE room = ?1 AND is_resolved = 1 ORDER BY resolved DESC, id DESC LIMIT -1 OFFSET ?2)";
        db::execute(self.writer(), sql, [room.0, keep as u64].map(Num::bound))
    }

    fn alert_arrivals(&self, room: AccountId, alert: AlertId) -> Result<Option<AlertArrivals>, StorageError> {
        if !self.has_feature(Feature::ArrivalOrder) {
            return Ok(None);
        }
        let key = [room.0, alert.owner.0, alert.hash].map(Num::bound);
        Ok(self
            .paging_rows(&ALERT_ARRIVALS, "WHERE room = ?1 AND owner = ?2 AND hash = ?3", key, alert_arrivals)?
            .pop())
    }

    fn set_alert_arrivals(&mut self, arrivals: &AlertArrivals) -> Result<(), StorageError> {
        let AlertArrivals {
            room,
            alert,
            version,
            trigger,
            text_hash,
            resolve,
            ended,
            is_firing,
            ends_after_page,
            ref hook,
        } = *arrivals;
        let numbers = [
            room.0,
            alert.owner.0,
            alert.hash,
            version,
            text_hash,
            is_firing.into(),
            ends_after_page.unwrap_or_default().0,
            hook.logged.0,
            hook.lacks_trigger.into(),
        ];
        let [trigger, resolve] = [trigger, resolve].map(|one| one.map(|one| one.to_string()).unwrap_or_default());
        let [ended, hook_began, hook_ended] =
            [ended, hook.began, hook.ended].map(|time| join(time.iter().map(|time| [time.0])));
        let resolves = join(hook.resolves.iter().map(|copy| [copy.fingerprint, copy.receiver, copy.logged.0]));
        ALERT_ARRIVALS.put(self.writer(), numbers, [&trigger, &resolve, &ended, &hook_began, &hook_ended, &resolves])
    }

    fn trim_alert_arrivals(&mut self, room: AccountId, keep: usize) -> Result<(), StorageError> {
        let sql = "DELETE FROM alert_arrivals INDEXED BY recent_arrivals WHERE room = ?1 AND version <=
                   (SELECT version FROM alert_arrivals WHERE room = ?1 ORDER BY version DESC LIMIT 1 OFFSET ?2)";
        db::execute(self.writer(), sql, [room.0, keep as u64].map(Num::bound))
    }

    fn page_record(&self, room: AccountId, digest: u64) -> Result<Option<PageRecord>, StorageError> {
        if !self.has_feature(Feature::PageRecords) {
            return Ok(None);
        }
        Ok(self
            .paging_rows(
                &PAGE_RECORDS,
                "WHERE room = ?1 AND digest = ?2",
                [room.0, digest].map(Num::bound),
                page_record,
            )?
            .pop())
    }

    fn set_page_record(&mut self, record: &PageRecord) -> Result<(), StorageError> {
        let incidents = join(record.incidents.iter().map(|id| [id.0]));
        PAGE_RECORDS.put(self.writer(), [record.room.0, record.digest, record.expires.0], [&incidents])
    }

    fn trim_page_records(&mut self, room: AccountId, now: Millis, keep: usize) -> Result<(), StorageError> {
        let expired = "DELETE FROM page_records INDEXED BY expiring_pages WHERE room = ?1 AND expires <= ?2";
        db::execute(self.writer(), expired, [room.0, now.0].map(Num::bound))?;
        let excess = "DELETE FROM page_records WHERE room = ?1 AND digest IN
            (SELECT digest FROM page_records WHERE room = ?1 ORDER BY expires DESC, digest DESC LIMIT -1 OFFSET ?2)";
        db::execute(self.writer(), excess, [room.0, keep as u64].map(Num::bound))
    }

    fn duty(&self, room: AccountId) -> Result<Duty, StorageError> {
        if !self.has_feature(Feature::Duties) {
            return Ok(Duty::default());
        }
        let params = [Num::bound(room.0)];
        let mut duty = self.paging_rows(&DUTIES, "WHERE room = ?1", params, duties::decode)?.pop().unwrap_or_default();
        if self.has_feature(Feature::Schedules) {
            let params = [Num::bound(room.0)];
            (duty.announced, duty.planned) = self
                .paging_rows(&DUTY_PLANS, "WHERE room = ?1", params, duties::decode_plans)?
                .pop()
                .unwrap_or_default();
        }
        Ok(duty)
    }

    fn held_rooms(&self, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        if !self.has_feature(Feature::Duties) {
            return Ok(Vec::new());
        }
        let which = format!("WHERE hold != '' AND {ROOM_EXISTS} ORDER BY room LIMIT ?1");
        self.paging_rows(&DUTIES, &which, [Num::bound(limit as u64)], |[room, ..], _| Some(AccountId(room)))
    }

    fn set_duty(&mut self, room: AccountId, duty: &Duty) -> Result<(), StorageError> {
        if self.has_feature(Feature::Schedules) {
            let (numbers, texts) = duties::encode_plans(room, duty);
            DUTY_PLANS.put(self.writer(), numbers, texts.each_ref().map(String::as_str))?;
        }
        let (numbers, texts) = duties::encode(room, duty);
        DUTIES.put(self.writer(), numbers, texts.each_ref().map(String::as_str))
    }

    fn paging_condition(&self, room: AccountId) -> Result<PagingCondition, StorageError> {
        if !self.has_feature(Feature::PagerNotices) {
            return Ok(PagingCondition::default());
        }
        let mut rows =
            self.paging_rows(&PAGING_CONDITIONS, "WHERE room = ?1", [Num::bound(room.0)], paging_condition)?;
        Ok(rows.pop().unwrap_or_default())
    }

    fn set_paging_condition(&mut self, room: AccountId, condition: &PagingCondition) -> Result<(), StorageError> {
        let PagingCondition { failure, overflow, monitors, notice } = condition;
        let numbers = [room.0, failure.map_or(0, |(_, time)| time.0), overflow.unwrap_or_default().0, notice.omitted];
        let texts: [&str; _] = [
            &failure.map(|(result, _)| result.to_string()).unwrap_or_default(),
            &join(monitors.iter().map(|(account, told)| [account.0, told.0])),
            &notice.lines.join("\n"),
            &join(notice.mentions.iter().map(|account| [account.0])),
        ];
        PAGING_CONDITIONS.put(self.writer(), numbers, texts)
    }
}
