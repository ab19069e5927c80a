//! Keeps in memory the profiles of accounts.

use chat::{AccountId, Profile, ProfileStorage};

use super::{MapResult, MapStorage};

impl ProfileStorage for MapStorage {
    fn profile(&self, account: AccountId) -> MapResult<Profile> {
        Ok(self.profiles.get(&account).cloned().unwrap_or_default())
    }

    fn set_profile(&mut self, account: AccountId, profile: &Profile) -> MapResult<()> {
        self.profiles.insert(account, profile.clone());
        Ok(())
    }

    fn admins(&self) -> MapResult<Vec<AccountId>> {
        Ok(self.profiles.iter().filter(|(_, profile)| profile.is_admin).map(|(account, _)| *account).collect())
    }
}
