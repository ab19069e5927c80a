//! The generated passwords of an import, and the file that lists them.
//!
//! The file is complete before the first account is created. So a repeated command finds in it the passwords of all accounts, including
//! those that are still to be created.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use chat::{Name, Password, PasswordHash};
use plainsong_command::{Exit, Failure};
use plainsong_migration::import::{Plan, PlannedAccount};
use plainsong_server::hash_password;

use crate::operator::account::generated;

/// The passwords of the accounts that an import creates.
#[derive(Default)]
pub(super) struct Passwords<'a> {
    file: Option<&'a Path>,
    by_name: BTreeMap<Name, String>,
    /// The lines of the file, if it has yet to be written. There are none if the export has no active accounts.
    unwritten: Option<Vec<String>>,
}

impl<'a> Passwords<'a> {
    /// Prepares the passwords of the accounts that the import creates. Reads them from the `file` that an earlier run has written, or else
    /// generates them for the new, active accounts that are not imported yet. `applied` is the number of the import's last record that the
    /// cluster has applied. The `merged` accounts exist already, and get none.
    pub fn prepare(
        file: Option<&'a Path>,
        plan: &Plan,
        applied: u64,
        merged: &BTreeSet<Name>,
    ) -> Result<Self, Failure> {
        let mut passwords = Self { file, ..Self::default() };
        let Some(file) = file else { return Ok(passwords) };
        let accounts = plan.names().map(|(record, _)| record).zip(&plan.accounts);
        let new: Vec<_> =
            accounts.filter(|(_, account)| account.is_active && !merged.contains(&account.name)).collect();
        let mut pending = new.iter().filter(|(record, _)| *record > applied).map(|(_, account)| *account);
        match fs::symlink_metadata(file) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let mut lines = Vec::new();
                for PlannedAccount { name, mail, .. } in pending {
                    let password = generated::password()?;
                    lines.push(format!("{name}\t{mail}\t{password}"));
                    passwords.by_name.insert(name.clone(), password);
                }
                // An empty file would hide that an earlier run has set passwords.
                passwords.unwritten = Some(lines).filter(|lines| !lines.is_empty() || new.is_empty());
            }
            found => {
                // Somebody else could know the passwords in any other file.
                let is_private = found.is_ok_and(|found| {
                    found.is_file() && found.mode() & 0o077 == 0 && found.uid() == rustix::process::geteuid().as_raw()
                });
                let accounts = new.iter().map(|(_, account)| (account.name.as_str(), *account)).collect();
                // A run that merges all active accounts writes an empty file, and a later run no longer knows which ones it merged.
                let may_be_empty = new.is_empty() || applied > 0;
                let earlier = is_private.then(|| read(file, &accounts)).flatten();
                let earlier = earlier.filter(|earlier| may_be_empty || !earlier.is_empty());
                let earlier = earlier.filter(|earlier| pending.all(|account| earlier.contains_key(&account.name)));
                passwords.by_name = earlier.ok_or_else(|| not_ours(file))?;
            }
        }
        Ok(passwords)
    }

    /// Writes the generated passwords to their file, unless an earlier run has done so.
    pub fn store(&self) -> Result<(), Failure> {
        match self.file.zip(self.unwritten.as_deref()) {
            Some((file, [])) => File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(file)
                .map(drop)
                .map_err(|error| Failure::new(Exit::Io, format!("cannot write {}: {error}", file.display()))),
            Some((file, lines)) => generated::store(&lines.join("\n"), file),
            None => Ok(()),
        }
    }

    /// Returns the hash of the password of the account `name`. If it has no password, returns a hash that no password
    /// matches.
    pub fn hash_for(&self, name: &Name) -> Result<PasswordHash, Failure> {
        let password = self.by_name.get(name).and_then(|password| Password::new(password));
        Ok(password.map_or_else(|| Ok(PasswordHash::unmatchable()), |password| hash_password(&password))?)
    }

    /// Tells the operator how the imported people can log in.
    pub fn advice(&self) -> String {
        match self.file.filter(|_| !self.by_name.is_empty()) {
            Some(file) => format!(
                "the import is complete; give each person the password in {}, and then delete it",
                file.display()
            ),
            None => "the import is complete; to let a new account log in: plainsong account password NAME\n\
                or let an admin hand out welcome links in the web client, under Admin, Newcomers\n\
                `plainsong account list` shows the suspended ones, which also need `plainsong account resume NAME`"
                .to_owned(),
        }
    }
}

/// Reads a file of passwords. Returns `None` if a line is not that of one of `accounts`.
fn read(file: &Path, accounts: &BTreeMap<&str, &PlannedAccount>) -> Option<BTreeMap<Name, String>> {
    let read_line = |line: &str| {
        let [name, mail, password] = line.split('\t').collect::<Vec<_>>()[..] else { return None };
        let account = accounts.get(name).filter(|account| account.mail == mail && !password.is_empty())?;
        Some((account.name.clone(), password.to_owned()))
    };
    fs::read_to_string(file).ok()?.lines().map(read_line).collect()
}

fn not_ours(file: &Path) -> Failure {
    let file = file.display();
    let what = format!("{file} exists, and is not the private passwords file of this import");
    Failure::new(Exit::Failed, format!("nothing was changed: {what}: name a new file, or move this one away"))
}

#[cfg(test)]
mod tests {
    use plainsong_migration::import::Source;

    use super::*;

    #[test]
    fn the_empty_file_of_a_run_that_merged_all_accounts_is_accepted_when_it_is_resumed() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join("users.json"), r#"[{"id":"U1","name":"anna"}]"#).expect("written");
        fs::write(folder.path().join("channels.json"), "[]").expect("written");
        let settings = chat::ImportSettings { oldest: chat::Millis(0), text_bytes: 8192, file_bytes: 0 };
        let source = Source::read(folder.path(), &[], &mut |_, _| {}).expect("an export");
        let plan = source.plan(settings, &mut |_, _| {}).expect("a plan");
        let file = folder.path().join("passwords.tsv");
        let prepare = |applied, merged: &BTreeSet<Name>| Passwords::prepare(Some(&file), &plan, applied, merged);
        let merged = plan.accounts.iter().map(|account| account.name.clone()).collect();
        prepare(0, &merged).and_then(|passwords| passwords.store()).expect("written");
        assert!(prepare(plan.record_count(), &BTreeSet::new()).is_ok());
        assert!(
            prepare(0, &BTreeSet::new()).is_err(),
            "it lacks the password of an account that is still to be created"
        );
    }
}
