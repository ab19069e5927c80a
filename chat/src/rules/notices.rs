//! Account activity that replicas observe and record in the log: logins, and runs of the program that notifies an account that is away.

use crate::grammar::code::tokens;
use crate::rules::{ApplyContext, Effect};
use crate::{AccountId, ActivityRecord, MessageId, Storage};

tokens! {
    /// A kind of account activity that a replica records in the log. Such an entry holds the kind, and a list of
    /// accounts with one number each, whose meaning depends on the kind.
    ActivityKind {
        /// The account logged in. The number recorded with it is the time of the login, in Unix milliseconds.
        Login = "login",
        /// The operator's notification program was run because the account is away; see `reads/away.rs`. The number
        /// recorded with the account is the id of the newest message that the program was given.
        Called = "called",
        /// The account has read or written something since the operator's notification program was run for it. The
        /// number recorded with the account is unused.
        Back = "back",
    }
}

impl ActivityKind {
    pub(crate) fn apply<S: Storage>(
        self,
        storage: &mut S,
        accounts: &[(AccountId, u64)],
        entry: &mut ApplyContext<'_>,
    ) -> Result<(), S::Error> {
        for &(account, value) in accounts {
            let Some(name) = storage.name_of(account)? else { continue };
            if name.is_room() || storage.account_id(&name)? != Some(account) {
                continue;
            }
            match self {
                Self::Login => {
                    let known = storage.activity_record(account, ActivityRecord::Login)?.unwrap_or_default();
                    storage.set_activity_record(account, ActivityRecord::Login, Some(value.max(known)))?;
                }
                Self::Called => {
                    storage.set_activity_record(account, ActivityRecord::Called, Some(value))?;
                    storage.set_activity_record(account, ActivityRecord::Away, Some(value))?;
                }
                Self::Back => storage.set_activity_record(account, ActivityRecord::Away, None)?,
            }
        }
        if self != Self::Login {
            let at = MessageId(entry.index);
            let accounts = accounts.iter().map(|(account, _)| *account).collect();
            entry.effects.push(Effect::AccountActivity { at, activity_kind: self, accounts });
        }
        Ok(())
    }
}
