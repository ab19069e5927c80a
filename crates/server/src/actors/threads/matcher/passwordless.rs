//! Warns of accounts without a password, in a cluster that requires one. They are counted in batches, while no search waits.

use plainsong_storage::NamesReader;

/// Counts the accounts without a password.
#[derive(Default)]
pub(super) struct PasswordlessCounter {
    last_id: u64,
    found: u64,
}

impl PasswordlessCounter {
    /// Counts the next batch of accounts, and returns the counter to continue with. Returns `None` when counting has
    /// finished or failed, after logging any warning.
    pub(super) fn count_batch(self, names: &NamesReader) -> Option<Self> {
        match names.without_password(self.last_id) {
            Ok(Some((last_id, more))) => return Some(Self { last_id, found: self.found + more }),
            Ok(None) if self.found > 0 => log::warn!(
                "accounts without a password: {}. `accounts.require_password` refuses their logins: set one with `plainsong account \
                 password NAME`",
                self.found
            ),
            Ok(None) => {}
            Err(error) => log::warn!("the accounts without a password cannot be counted: {error}"),
        }
        None
    }
}
