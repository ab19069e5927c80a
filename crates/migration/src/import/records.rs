//! Produces the numbered records of a plan.

use std::io::{self, BufRead as _, BufReader};

use chat::{ImportId, ImportRecord, ImportStep, PasswordHash};

use super::plan::Plan;
use super::roster::PlannedRoom;
use crate::error::{MigrationError, Result};

/// An iterator over the records of an import of chat history: the numbered steps to send to the cluster, in order. A
/// step that creates an account sets a password that nobody knows.
pub struct Records {
    import: ImportId,
    /// The number of the last record that was produced or skipped.
    number: u64,
    steps: Box<dyn Iterator<Item = io::Result<ImportStep>>>,
}

impl Plan {
    /// Returns the number of the import's records.
    pub fn record_count(&self) -> u64 {
        let members: usize = self.rooms.iter().map(|room| room.members.len() + usize::from(room.is_open)).sum();
        1 + (self.names().count() + self.identities.len() + members) as u64 + self.message_steps + self.clean_steps
    }

    /// Returns the records after the number `applied`, so that an interrupted import can continue. With 0, it returns all of them.
    pub fn records_after(&self, applied: u64) -> Records {
        let mut head = vec![ImportStep::BeginTraced { records: self.record_count(), settings: self.settings }];
        head.extend(self.accounts.iter().map(|account| ImportStep::Account {
            name: account.name.clone(),
            is_suspended: !account.is_active,
            may_merge: self.report.merged.contains(&account.name),
            display_name: account.display_name.clone(),
            password: PasswordHash::unmatchable(),
        }));
        // A room that is filled repeats that step in place of its creation and its opening, so the records keep their numbers.
        head.extend(self.rooms.iter().filter(|room| room.is_new).map(|room| {
            let PlannedRoom { name, topic, is_archived, filling, .. } = room.clone();
            filling.unwrap_or(ImportStep::Room { name, topic, is_archived })
        }));
        head.extend(self.identities.iter().cloned());

        let parse = |line: io::Result<String>| {
            ImportStep::parse(&line?).ok_or_else(|| io::Error::other("the temporary file of the messages is damaged"))
        };
        let messages = BufReader::new(self.messages.reader(0)).lines().map(parse);

        let members =
            self.rooms.clone().into_iter().flat_map(|PlannedRoom { name, members, is_open, filling, .. }| {
                let open = is_open.then(|| filling.unwrap_or_else(|| ImportStep::Open(name.clone())));
                members.into_iter().map(move |account| ImportStep::Member { room: name.clone(), account }).chain(open)
            });
        let tail = members.chain((0..self.clean_steps).map(|_| ImportStep::Clean));

        let steps = head.into_iter().map(Ok).chain(messages).chain(tail.map(Ok));
        let steps = Box::new(steps.skip(usize::try_from(applied).unwrap_or(usize::MAX)));
        Records { import: self.id, number: applied, steps }
    }
}

impl Iterator for Records {
    type Item = Result<ImportRecord>;

    fn next(&mut self) -> Option<Self::Item> {
        let step = self.steps.next()?;
        self.number += 1;
        Some(
            step.map(|step| ImportRecord { import: self.import, number: self.number, step })
                .map_err(MigrationError::from),
        )
    }
}
