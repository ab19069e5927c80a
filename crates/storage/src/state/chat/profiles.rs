//! Stores in SQLite the profiles of accounts.

use chat::{
    AccountId, DisplayName, Feature, Millis, PasswordReset, Pause, Profile, ProfileStorage, QuietHours,
    StorageBase as _,
};

use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::PROFILES;
use crate::state::tables::rows::damaged;

/// Converts a row into a profile. A missing value is stored as 0 or as an empty text, and `resets` has a word `by:time` for each reset.
fn profile([_, admin, paused_until]: [u64; 3], [display_name, quiet_hours, resets]: [&str; 3]) -> Option<Profile> {
    let display_name = if display_name.is_empty() { None } else { Some(DisplayName::parse(display_name)?) };
    let quiet_hours = if quiet_hours.is_empty() { None } else { Some(QuietHours::parse(quiet_hours)?) };
    let reset = |word: &str| {
        let (by, time) = word.split_once(':')?;
        Some(PasswordReset { by: AccountId(by.parse().ok()?), time: Millis(time.parse().ok()?) })
    };
    Some(Profile {
        display_name,
        is_admin: admin == 1,
        pause: Pause { until: (paused_until > 0).then_some(Millis(paused_until)), quiet_hours },
        resets: resets.split_whitespace().map(reset).collect::<Option<_>>()?,
    })
}

impl ProfileStorage for StateStore {
    fn profile(&self, account: AccountId) -> Result<Profile, StorageError> {
        if !self.has_feature(Feature::Profiles) {
            return Ok(Profile::default());
        }
        match PROFILES.all(&self.conn, "WHERE account = ?1", [Num::bound(account.0)], profile)?.pop() {
            Some(read) => read.ok_or_else(|| damaged(format!("the profile of account {account} cannot be read"))),
            None => Ok(Profile::default()),
        }
    }

    fn set_profile(&mut self, account: AccountId, profile: &Profile) -> Result<(), StorageError> {
        let Profile { display_name, is_admin, pause, resets } = profile;
        let numbers = [account.0, u64::from(*is_admin), pause.until.map_or(0, |until| until.0)];
        let display_name = display_name.as_ref().map_or("", DisplayName::as_str);
        let quiet_hours = pause.quiet_hours.as_ref().map(QuietHours::to_string).unwrap_or_default();
        let resets: Vec<String> = resets.iter().map(|reset| format!("{}:{}", reset.by, reset.time.0)).collect();
        PROFILES.put(self.writer(), numbers, [display_name, &quiet_hours, &resets.join(" ")])
    }

    fn admins(&self) -> Result<Vec<AccountId>, StorageError> {
        if !self.has_feature(Feature::Profiles) {
            return Ok(Vec::new());
        }
        PROFILES.all(&self.conn, "INDEXED BY admins WHERE admin = 1 ORDER BY account", [], |[account, ..], _| {
            AccountId(account)
        })
    }
}
