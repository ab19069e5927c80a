//! Account activity that replicas observe and record in the log: logins, uses of tickets, and runs of the program that
//! notifies an account that is away.

use super::tickets;
use crate::core::context::ApplyContext;
use crate::core::effect::{ActivityKind, Effect};
use crate::storage::{ActivityRecord, Storage};
use crate::types::{AccountId, LinkPurpose, MessageId, TicketId};

impl ActivityKind {
    pub(crate) fn apply<S: Storage>(
        self,
        storage: &mut S,
        accounts: &[(AccountId, u64)],
        entry: &mut ApplyContext<'_>,
    ) -> Result<(), S::Error> {
        let mut first_logins = Vec::new();
        for &(account, value) in accounts {
            let Some(name) = storage.name_of(account)? else { continue };
            if name.is_room() || storage.account_id(&name)? != Some(account) {
                continue;
            }
            match self {
                Self::Login => {
                    let known = storage.activity_record(account, ActivityRecord::Login)?.unwrap_or_default();
                    if known == 0 {
                        first_logins.push(LinkPurpose::Welcome(account));
                    }
                    storage.set_activity_record(account, ActivityRecord::Login, Some(value.max(known)))?;
                }
                Self::Called => {
                    storage.set_activity_record(account, ActivityRecord::Called, Some(value))?;
                    storage.set_activity_record(account, ActivityRecord::Away, Some(value))?;
                }
                Self::Back => storage.set_activity_record(account, ActivityRecord::Away, None)?,
                Self::TicketUsed => tickets::record_use(storage, entry, account, TicketId(value))?,
            }
        }
        if !first_logins.is_empty() {
            entry.revoke_links(storage, |link| first_logins.contains(&link.purpose))?;
        }
        if matches!(self, Self::Called | Self::Back) {
            let at = MessageId(entry.index);
            let accounts = accounts.iter().map(|(account, _)| *account).collect();
            entry.effects.push(Effect::AccountActivity { at, activity_kind: self, accounts });
        }
        Ok(())
    }
}
