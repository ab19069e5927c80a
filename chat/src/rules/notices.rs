//! What replicas notice about accounts, and tell all others: logins, and which accounts were away when a program was run for them.

use crate::rules::{Application, Effect};
use crate::{AccountId, MessageId, Notice, Storage};

/// What a replica has noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sign {
    /// A login. The number is its time, in Unix milliseconds.
    Login,
    /// A program was run for the account, because it is away: see `reads/away.rs`. The number is the newest message that it was told of.
    Called,
    /// The account has read or written something after that. The number means nothing.
    Back,
}

const WORDS: [(Sign, &str); 3] = [(Sign::Login, "login"), (Sign::Called, "called"), (Sign::Back, "back")];

impl Sign {
    /// The word in the log.
    pub fn as_str(self) -> &'static str {
        WORDS[self as usize].1
    }

    pub(crate) fn from_word(word: &str) -> Option<Self> {
        WORDS.into_iter().find(|(_, known)| *known == word).map(|(sign, _)| sign)
    }

    pub(crate) fn apply<S: Storage>(
        self,
        storage: &mut S,
        accounts: &[(AccountId, u64)],
        entry: &mut Application<'_>,
    ) -> Result<(), S::Error> {
        for &(account, value) in accounts {
            let Some(name) = storage.name_of(account)? else { continue };
            if name.is_room() || storage.account_id(&name)? != Some(account) {
                continue;
            }
            match self {
                Self::Login => {
                    let known = storage.notice(account, Notice::Login)?.unwrap_or_default();
                    storage.set_notice(account, Notice::Login, Some(value.max(known)))?;
                }
                Self::Called => {
                    storage.set_notice(account, Notice::Called, Some(value))?;
                    storage.set_notice(account, Notice::Away, Some(value))?;
                }
                Self::Back => storage.set_notice(account, Notice::Away, None)?,
            }
        }
        if self != Self::Login {
            let (at, accounts) = (MessageId(entry.index), accounts.iter().map(|(account, _)| *account).collect());
            entry.effects.push(Effect::Noticed { at, sign: self, accounts });
        }
        Ok(())
    }
}
