//! Keeps in memory the blocks and notification levels that accounts have chosen.

use std::collections::BTreeSet;
use std::mem::discriminant;

use chat::{AccountId, Choice, ChoiceStorage};

use super::{MapResult, MapStorage};

/// The blocks and notification levels of all accounts, ordered by account, and then by the account or chat that they are about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Choices(BTreeSet<(AccountId, AccountId, Choice)>);

impl Choices {
    fn of(&self, account: AccountId) -> impl Iterator<Item = (AccountId, Choice)> {
        self.0.iter().filter(move |(of, ..)| *of == account).map(|(_, about, choice)| (*about, *choice))
    }

    /// Removes the choices of a deleted account. The choices of others about it stay.
    pub(super) fn forget_account(&mut self, gone: AccountId) {
        self.0.retain(|(of, ..)| *of != gone);
    }

    pub(super) fn forget_room(&mut self, gone: AccountId) {
        self.0.retain(|(_, about, _)| *about != gone);
    }

    /// Accounts that have chosen a level for this room.
    fn accounts_with_level(&self, room: AccountId) -> impl Iterator<Item = AccountId> {
        let levels = self.0.iter().filter(move |(_, about, choice)| *about == room && is_level(choice));
        levels.map(|(of, ..)| *of)
    }

    fn set(&mut self, account: AccountId, about: AccountId, choice: Choice, exists: bool) {
        self.0.retain(|(of, one, other)| (*of, *one, discriminant(other)) != (account, about, discriminant(&choice)));
        if exists {
            self.0.insert((account, about, choice));
        }
    }
}

fn is_level(choice: &Choice) -> bool {
    matches!(choice, Choice::Level(_))
}

impl ChoiceStorage for MapStorage {
    fn choices(&self, account: AccountId) -> MapResult<Vec<(AccountId, Choice)>> {
        Ok(self.choices.of(account).collect())
    }

    fn choices_about(&self, account: AccountId, about: AccountId) -> MapResult<Vec<Choice>> {
        Ok(self.choices.of(account).filter(|(one, _)| *one == about).map(|(_, choice)| choice).collect())
    }

    fn accounts_with_level(&self, room: AccountId) -> MapResult<Vec<AccountId>> {
        Ok(self.choices.accounts_with_level(room).collect())
    }

    fn blocks_with(&self, account: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        let blocks = self
            .choices
            .0
            .iter()
            .filter(|&&(of, about, choice)| choice == Choice::Blocked && [of, about].contains(&account));
        Ok(blocks.map(|&(of, about, _)| if of == account { about } else { of }).take(limit).collect())
    }

    fn set_choice(&mut self, account: AccountId, about: AccountId, choice: Choice, exists: bool) -> MapResult<()> {
        self.choices.set(account, about, choice, exists);
        Ok(())
    }
}
