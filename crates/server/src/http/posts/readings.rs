//! Decides which requests with an integration key are worth recording. The state keeps only a key's first reading and its first recovery.

use std::collections::BTreeSet;

use chat::{IntegrationId, MessageId, Name, Reading};

use super::monitor::MonitorPrefix;

/// The number of entries at which all are forgotten, which only costs a needless log entry for each key.
const RECORDED_MAX: usize = 10_000;

/// The keys for which this process has recorded a reading, each with whether that was a recovery.
#[derive(Debug, Default)]
pub struct RecordedReadings(BTreeSet<(IntegrationId, bool)>);

impl RecordedReadings {
    /// Returns whether the state may lack what this reading shows.
    pub fn is_news(&self, key: IntegrationId, reading: Reading) -> bool {
        !self.0.contains(&(key, true)) && !self.0.contains(&(key, reading.is_recovery()))
    }

    /// Notes that the state has taken a reading.
    pub fn insert(&mut self, key: IntegrationId, reading: Reading) {
        if self.0.len() >= RECORDED_MAX {
            self.0.clear();
        }
        self.0.insert((key, reading.is_recovery()));
    }
}

/// Returns the request that records a reading. A repeat changes nothing, so it needs no idempotency key.
pub fn reading_line(room: &Name, key: IntegrationId, reading: Reading, message: Option<MessageId>) -> String {
    format!("{}|integration|{room}|reading|{key}|{reading}|{}", MonitorPrefix::default(), message.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_reading_and_the_first_recovery_of_a_key_are_news() {
        let mut recorded = RecordedReadings::default();
        let mut is_news = |key, reading| {
            let is_news = recorded.is_news(IntegrationId(key), reading);
            recorded.insert(IntegrationId(key), reading);
            is_news
        };
        let readings = [Reading::Alert, Reading::Message, Reading::Recovery, Reading::Recovery];
        assert_eq!(readings.map(|reading| is_news(1, reading)), [true, false, true, false]);
        assert_eq!([Reading::Report, Reading::Alert].map(|reading| is_news(2, reading)), [true, false]);
    }
}
