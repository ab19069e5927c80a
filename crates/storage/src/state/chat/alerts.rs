//! Stores in SQLite the alerts beside messages.

use chat::pager::{AlertIdentity, AlertList, AlertStorage, AlertTracking, Snooze};
use chat::{Feature, MessageId, Millis, StorageBase as _};

use super::paging::{account, join, split};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{ALERT_TRACKING, ALERTS, KNOWN_ALERTS, Table};

fn read_identities(list: &str) -> Option<Vec<AlertIdentity>> {
    split(list, |[hash]| AlertIdentity(hash))
}

fn print_identities(identities: &[AlertIdentity]) -> String {
    join(identities.iter().map(|identity| [identity.0]))
}

fn tracking(
    [_, latest, grown, unlisted, pending, by, until]: [u64; 7],
    [interrupted, news]: [&str; 2],
) -> Option<AlertTracking> {
    Some(AlertTracking {
        latest: (latest != 0).then_some(MessageId(latest)),
        news: read_identities(news)?,
        grown,
        unlisted,
        interrupted: split(interrupted, |[time]| Millis(time))?.pop(),
        is_pending: pending == 1,
        snooze: account(by).map(|by| Snooze { by, until: Millis(until) }),
    })
}

impl StateStore {
    fn alert_row<const N: usize, const T: usize, Row: Default>(
        &self,
        table: &Table<N, T>,
        message: MessageId,
        decode: fn([u64; N], [&str; T]) -> Option<Row>,
    ) -> Result<Row, StorageError> {
        if !self.has_feature(Feature::Alerts) {
            return Ok(Row::default());
        }
        Ok(self.paging_rows(table, "WHERE message = ?1", [Num::bound(message.0)], decode)?.pop().unwrap_or_default())
    }
}

impl AlertStorage for StateStore {
    fn alerts(&self, message: MessageId) -> Result<AlertList, StorageError> {
        self.alert_row(&ALERTS, message, |_, [list]| AlertList::parse(list))
    }

    fn set_alerts(&mut self, message: MessageId, alerts: &AlertList) -> Result<(), StorageError> {
        if alerts.alerts.is_empty() {
            return db::execute(self.writer(), "DELETE FROM alerts WHERE message = ?1", [Num(message.0)]);
        }
        ALERTS.put(self.writer(), [message.0], [&alerts.to_string()])
    }

    fn alert_tracking(&self, incident: MessageId) -> Result<AlertTracking, StorageError> {
        self.alert_row(&ALERT_TRACKING, incident, tracking)
    }

    fn set_alert_tracking(&mut self, incident: MessageId, tracking: &AlertTracking) -> Result<(), StorageError> {
        let AlertTracking { latest, ref news, grown, unlisted, interrupted, is_pending, snooze } = *tracking;
        let (by, until) = snooze.map_or((0, 0), |snooze| (snooze.by.0, snooze.until.0));
        let numbers = [incident.0, latest.unwrap_or_default().0, grown, unlisted, is_pending.into(), by, until];
        ALERT_TRACKING.put(
            self.writer(),
            numbers,
            [&join(interrupted.iter().map(|time| [time.0])), &print_identities(news)],
        )
    }

    fn known_alerts(&self, incident: MessageId) -> Result<Vec<AlertIdentity>, StorageError> {
        self.alert_row(&KNOWN_ALERTS, incident, |_, [list]| read_identities(list))
    }

    fn set_known_alerts(&mut self, incident: MessageId, known: &[AlertIdentity]) -> Result<(), StorageError> {
        KNOWN_ALERTS.put(self.writer(), [incident.0], [&print_identities(known)])
    }
}
