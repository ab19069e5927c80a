//! Stores in SQLite the blocks and notification levels that accounts have chosen.

use chat::{AccountId, Choice, ChoiceStorage, Feature, Level, RoomStorage as _, StorageBase as _};
use rusqlite::Params;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::CHOICES;
use crate::state::tables::rows::damaged;

/// The `choices.kind` of a notification level. The row's `value` is the level.
pub(in crate::state) const LEVEL: u64 = 1;

pub(in crate::state) const BLOCKED: u64 = 2;

const OFFERED: u64 = 3;

const MEMBERS_SET_TOPIC: u64 = 4;
const ARCHIVED: u64 = 5;

const LEVELS: [Level; 3] = [Level::All, Level::Mentioned, Level::Nothing];

/// The choices of an account that has at least this many are always looked up in the database, not in the cache.
const CHOICES_CACHED_MAX: usize = 16;

fn kind_and_value(choice: Choice) -> [u64; 2] {
    match choice {
        Choice::Level(level) => [LEVEL, level as u64],
        Choice::Blocked => [BLOCKED, 0],
        Choice::Archived => [ARCHIVED, 0],
        Choice::Offered => [OFFERED, 0],
        Choice::MembersSetTopic => [MEMBERS_SET_TOPIC, 0],
    }
}

impl ChoiceStorage for StateStore {
    fn choices(&self, account: AccountId) -> Result<Vec<(AccountId, Choice)>, StorageError> {
        let found = self.choices_where("WHERE account = ?1 ORDER BY about, kind", [Num::bound(account.0)])?;
        Ok(found.into_iter().map(|(_, about, choice)| (about, choice)).collect())
    }

    fn choices_about(&self, account: AccountId, about: AccountId) -> Result<Vec<Choice>, StorageError> {
        if account == about
            && let Some(settings) = self.room_cache.borrow().get(about).and_then(|room| room.settings.clone())
        {
            return Ok(settings);
        }
        if let Some(living) = self.accounts.borrow_mut().by_id(&self.conn, account)? {
            if living.chosen_about.is_none() {
                let which = "WHERE account = ?1 ORDER BY about LIMIT ?2";
                let first = self.choices_where(which, [Num(account.0), Num(CHOICES_CACHED_MAX as u64)])?;
                living.chosen_about = Some(first.into_iter().map(|(_, about, _)| about).collect());
            }
            if living.chosen_about.as_ref().is_some_and(|all| all.len() < CHOICES_CACHED_MAX && !all.contains(&about)) {
                return Ok(Vec::new());
            }
        }
        let which = "WHERE account = ?1 AND about = ?2 ORDER BY kind";
        let found = self.choices_where(which, [Num::bound(account.0), Num::bound(about.0)])?;
        let choices = Vec::from_iter(found.into_iter().map(|(.., choice)| choice));
        if account == about && self.room(about)?.is_some() {
            self.room_cache.borrow_mut().reserve(about).settings = Some(choices.clone());
        }
        Ok(choices)
    }

    fn accounts_with_level(&self, room: AccountId) -> Result<Vec<AccountId>, StorageError> {
        let found = self.choices_where("WHERE about = ?1 AND kind = 1 ORDER BY account", [Num::bound(room.0)])?;
        Ok(found.into_iter().map(|(account, ..)| account).collect())
    }

    fn blocks_with(&self, account: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        let which = "WHERE (account = ?1 OR about = ?1) AND kind = 2 LIMIT ?2";
        let found = self.choices_where(which, [account.0, limit as u64].map(Num::bound))?;
        Ok(found.into_iter().map(|(of, about, _)| if of == account { about } else { of }).collect())
    }

    fn set_choice(
        &mut self,
        account: AccountId,
        about: AccountId,
        choice: Choice,
        exists: bool,
    ) -> Result<(), StorageError> {
        self.assert_open();
        self.room_cache.get_mut().forget(account);
        let [kind, value] = kind_and_value(choice);
        if exists {
            if let Some(living) = self.accounts.borrow_mut().by_id(&self.conn, account)? {
                living.chosen_about = None;
            }
            return CHOICES.put(&self.conn, [account.0, about.0, kind, value], []);
        }
        let sql = "DELETE FROM choices WHERE account = ?1 AND about = ?2 AND kind = ?3";
        db::execute(&self.conn, sql, [account.0, about.0, kind].map(Num))
    }
}

impl StateStore {
    /// Returns the choices that the SQL clause `which` selects, each as the choosing account, the account or room concerned, and the
    /// choice.
    fn choices_where(&self, which: &str, of: impl Params) -> Result<Vec<(AccountId, AccountId, Choice)>, StorageError> {
        if !self.has_feature(Feature::Choices) {
            return Ok(Vec::new());
        }
        let read = |[account, about, kind, value]: [u64; 4], []: [&str; 0]| {
            let choice = match kind {
                BLOCKED => Choice::Blocked,
                ARCHIVED => Choice::Archived,
                OFFERED => Choice::Offered,
                MEMBERS_SET_TOPIC => Choice::MembersSetTopic,
                _ => Choice::Level(*LEVELS.get(usize::try_from(value).ok()?)?),
            };
            Some((AccountId(account), AccountId(about), choice))
        };
        let found: Option<Vec<_>> = CHOICES.all(&self.conn, which, of, read)?.into_iter().collect();
        found.ok_or_else(|| damaged("an account has an unknown setting"))
    }
}
