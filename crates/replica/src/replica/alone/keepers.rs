//! Answers the sessions whose alerts are kept. An answer waits for the disk, but not for one that hangs.

use std::time::{Duration, Instant};

use chat::RetryCode;

use super::journal::Refusal;
use super::messages::KeptId;
use crate::replica::delivery::Clients;
use crate::replica::requests::refusals::retry;
use crate::session::messages::{SessionId, Slot};

const DISK_WAIT_MAX: Duration = Duration::from_millis(500);

/// The sessions that wait for the file of their alert, each with the time at which it stops waiting.
#[derive(Debug, Default)]
pub(crate) struct Keepers(Vec<(KeptId, SessionId, Slot, Instant)>);

impl Keepers {
    pub fn add(
        &mut self,
        clients: &mut Clients,
        (session, slot): (SessionId, Slot),
        kept: Result<Option<KeptId>, Refusal>,
        now: Instant,
    ) {
        let why = match kept {
            Ok(Some(file)) => return self.0.push((file, session, slot, now + DISK_WAIT_MAX)),
            Ok(None) => return answer(clients, session, slot),
            Err(Refusal::NoAlert) => "no majority can store this; nothing was done",
            Err(Refusal::Full) => "this replica keeps too many alerts; nothing was done",
        };
        clients.answer(session, slot, Err(retry(RetryCode::NoQuorum, why)));
    }

    /// Answers those whose file is `written`, or that have waited for long enough.
    pub fn release(&mut self, clients: &mut Clients, written: Option<&KeptId>, now: Instant) {
        for (_, session, slot, _) in self.0.extract_if(.., |(file, .., until)| Some(&*file) == written || *until <= now)
        {
            answer(clients, session, slot);
        }
    }
}

/// Only a majority could say `ok`.
fn answer(clients: &mut Clients, session: SessionId, slot: Slot) {
    clients.answer(session, slot, Err(retry(RetryCode::Unknown, "this replica keeps it")));
}
