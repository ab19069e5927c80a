//! An export that has been read completely, and the hash that identifies its import.

use std::path::Path;

use chat::ImportId;
use sha2::Digest as _;

use super::names::Rename;
use super::spool::Spool;
use super::team::Team;
use super::{mattermost, slack};
use crate::OnProgress;
use crate::archive::{Archive, Product};
use crate::error::Result;

/// A Slack or Mattermost export to import, whose users, channels and messages have all been read and checked.
pub struct Source {
    pub(super) archive: Archive,
    pub(super) team: Team,
    pub(super) spool: Spool,
    pub(super) renames: Vec<Rename>,
}

impl Source {
    /// Reads the export at `path`: a ZIP, a directory or a JSONL file. Progress is reported in bytes.
    pub fn read(path: &Path, renames: &[Rename], on_progress: OnProgress<'_>) -> Result<Self> {
        let (mut archive, product) = Archive::open(path)?;
        let mut team = Team::default();
        let mut spool = Spool::new()?;
        match product {
            Product::Slack => slack::read(&mut archive, &mut team, &mut spool, on_progress)?,
            Product::Mattermost(file) => mattermost::read(&mut archive, &file, &mut team, &mut spool, on_progress)?,
        }
        if archive.index.links > 0 {
            team.leave_out("symbolic-link", archive.index.links);
        }
        let mut renames = renames.to_vec();
        renames.sort();
        renames.dedup();
        Ok(Self { archive, team, spool, renames })
    }

    /// Returns the id of this import of chat history: a hash of the contents of the Slack or Mattermost export, and of
    /// the names that the operator has chosen to change. It does not depend on how the export was packed.
    pub fn id(&self) -> ImportId {
        let mut hasher = self.spool.hasher.clone();
        hasher.update(serde_json::to_vec(&self.team).expect("a team has only texts and numbers"));
        for rename in &self.renames {
            hasher.update(format!("\n{rename}"));
        }
        ImportId(u64::from_be_bytes(*hasher.finalize().first_chunk().expect("SHA-256 has 32 bytes")))
    }
}
