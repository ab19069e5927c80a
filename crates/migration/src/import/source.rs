//! An export that has been read completely, and the hash that identifies its import.

use std::path::Path;

use chat::{Fingerprint, ImportId, Millis};
use sha2::Digest as _;

use super::choices::Choices;
use super::earlier::inventory::Inventory;
use super::earlier::known::Known;
use super::earlier::stamps::PostStamp;
use super::names::{Names, Rename};
use super::spool::{IrregularThreads, Spool};
use super::team::Team;
use super::{mattermost, messages, slack};
use crate::OnProgress;
use crate::archive::{Archive, Product};
use crate::error::Result;

/// An export whose users, channels and messages have all been read and checked.
pub struct Source {
    pub(super) archive: Archive,
    pub(super) team: Team,
    pub(super) spool: Spool,
    pub(super) threads: IrregularThreads,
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
        let threads = spool.irregular_threads()?;
        Ok(Self { archive, team, spool, threads, renames })
    }

    /// Returns the id of a first import of this export: a hash of the contents of the Slack or Mattermost export, and of
    /// the names that the operator has chosen to change. It does not depend on how the export was packed.
    pub fn id(&self) -> ImportId {
        self.id_with(!self.threads.with_early_reply.is_empty())
    }

    /// Releases up to 0.6.0 left an early reply before its root. Records with other numbers need another id.
    pub(super) fn id_with(&self, moves_replies: bool) -> ImportId {
        let mut hasher = self.spool.hasher.clone();
        hasher.update(serde_json::to_vec(&self.team).expect("a team has only texts and numbers"));
        for rename in &self.renames {
            hasher.update(format!("\n{rename}"));
        }
        if moves_replies {
            hasher.update("\nroots first");
        }
        ImportId(u64::from_be_bytes(*hasher.finalize().first_chunk().expect("SHA-256 has 32 bytes")))
    }

    /// Finds what the cluster has of this export, and the id of the import that adds the rest.
    pub(super) fn compare(
        &mut self,
        names: &Names,
        inventory: &Inventory,
        choices: &Choices,
    ) -> Result<(ImportId, Known)> {
        let imports = &inventory.imports;
        // An import that an earlier release has begun is continued in that release's order.
        let unmoved = self.id_with(false);
        if imports.iter().any(|import| import.id == unmoved && !import.is_finished()) {
            self.threads.with_early_reply.clear();
        }
        let export = self.id();
        if imports.iter().all(|import| import.id == export) {
            return Ok((export, Known::default()));
        }
        self.stamp_posts(names, inventory)?;
        let without = |ignored| Known::find(&self.team, &self.threads, names, inventory, choices, ignored);
        for interrupted in imports.iter().filter(|import| import.is_traced() && !import.is_finished()) {
            let mut known = without(Some(interrupted.id))?;
            // An import continues as it has begun, with or without `--allow-out-of-order`.
            for adds_skipped in [false, true] {
                known.adds_skipped = adds_skipped;
                if known.import_id(export, inventory)? == interrupted.id {
                    return Ok((interrupted.id, known));
                }
            }
        }
        let known = without(None)?;
        Ok((known.import_id(export, inventory)?, known))
    }

    fn stamp_posts(&mut self, names: &Names, inventory: &Inventory) -> Result<()> {
        let mut without_root = self.threads.with_deleted_root(&self.team);
        self.spool.visit(|spooled| {
            let post = &spooled.post;
            let text = messages::text_of(&post.body, &self.team, names);
            if text.is_empty() && post.files.is_empty() {
                return Ok(());
            }
            inventory.stamps.add_post(PostStamp {
                number: spooled.position,
                time: Millis(spooled.micros / 1_000),
                chat: spooled.chat,
                author: post.author,
                user: post.webhook_owner.unwrap_or(post.author),
                text: Fingerprint::of(&text),
                thread: spooled.thread.or_else(|| without_root.take(&spooled.replies_to?)).unwrap_or(0),
                reactions: post.reactions.iter().map(|(_, by)| by.len() as u64).sum(),
                was_skipped: post.was_skipped(&text),
            })
        })
    }
}
