//! Decides what an import does: its accounts, rooms and messages under their final names, and its report.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Read as _, Write};
use std::sync::Arc;

use chat::limits::IMPORT_CLEAN_IDS_MAX;
use chat::{
    FileHash, FileKind, ImportId, ImportProgress, ImportSettings, ImportStep, ImportedMessage, MessageId, Millis, Name,
    Reaction,
};
use sha2::{Digest as _, Sha256};

use super::choices::Choices;
use super::conflicts::Conflict;
use super::earlier::inventory::Inventory;
use super::earlier::newest::NewestImported;
use super::early_replies::visit_roots_first;
use super::messages::{self, Part};
use super::names::Names;
use super::report::Report;
use super::roster::{PlannedAccount, PlannedRoom, Roster, RosterBuilder, without_repeats};
use super::source::Source;
use super::spool::{MissingRoot, Spooled};
use super::team::{Attachment, Party, PersonId};
use crate::OnProgress;
use crate::archive::Archive;
use crate::error::{MigrationError, Result};
use crate::scratch::{Freeing, ScratchFile, ScratchWriter, temporary_file};

/// Everything that an import of a Slack or Mattermost export will do. It is sent to the cluster as numbered records, in
/// this order: the beginning, the accounts, the rooms, their origins, the messages with their reactions, the members of each room, and
/// the clean-up of the import's temporary data.
pub struct Plan {
    /// The hash that identifies the import.
    pub id: ImportId,
    /// How far an earlier run has come with it.
    pub progress: ImportProgress,
    /// Whether the workspace was imported before.
    pub is_later: bool,
    /// What the operator must resolve before any record is sent.
    pub conflicts: Vec<Conflict>,
    /// The limits under which the messages were converted.
    pub settings: ImportSettings,
    /// What is renamed and left out, and the totals.
    pub report: Report,
    /// The accounts, in the order of their records.
    pub accounts: Vec<PlannedAccount>,
    /// The attached files, in the order of their records. A file that several messages have is listed for each.
    pub files: Vec<PlannedFile>,
    pub(super) rooms: Vec<PlannedRoom>,
    pub(super) identities: Vec<ImportStep>,
    /// The printed steps of all messages and reactions, one in each line.
    pub(super) messages: Arc<ScratchFile>,
    pub(super) message_steps: u64,
    pub(super) clean_steps: u64,
    archive: Archive,
    _spool: Freeing,
}

/// A file that an import attaches to a message.
#[derive(Clone, Debug)]
pub struct PlannedFile {
    /// The number of the record with the message.
    pub record: u64,
    /// The SHA-256 of the file.
    pub hash: FileHash,
    /// The length of the file.
    pub bytes: u64,
    path: String,
}

impl Source {
    /// Prepares the import into a cluster that has no accounts or rooms.
    pub fn plan(self, settings: ImportSettings, on_progress: OnProgress<'_>) -> Result<Plan> {
        self.plan_for(&Inventory::empty()?, &Choices::default(), settings, on_progress)
    }

    /// Prepares the import of what the cluster lacks, which includes reading the attached files. An inventory serves for one plan, and an
    /// import that has begun keeps its own `settings`. `on_progress` gets the number of messages done, and their total.
    pub fn plan_for(
        mut self,
        inventory: &Inventory,
        choices: &Choices,
        settings: ImportSettings,
        on_progress: OnProgress<'_>,
    ) -> Result<Plan> {
        let mut names = Names::assign(&self.team, &self.renames)?;
        let (id, known) = self.compare(&names, inventory, choices)?;
        names.keep(&known.names())?;
        let begun = inventory.imports.iter().find(|import| import.id == id);
        let progress = begun.map_or(ImportProgress { settings, ..ImportProgress::default() }, |import| import.progress);
        let Self { mut archive, mut team, mut spool, threads, .. } = self;
        let report = Report { left_out: std::mem::take(&mut team.left_out), ..Report::default() };
        let mut planner = Planner {
            roster: RosterBuilder::new(&team, &names, &known, inventory),
            settings: progress.settings,
            archive: &mut archive,
            missing_roots: &threads.without_root,
            deleted_roots: threads.with_deleted_root(&team),
            replaced_roots: BTreeSet::new(),
            newest_imported: NewestImported::find(inventory, id)?,
            reached: Millis(0),
            out: ScratchWriter::new()?,
            steps: 0,
            threads: 0,
            files: Vec::new(),
            report,
        };
        let count = spool.count;
        let mut done = 0;
        visit_roots_first(&mut spool, threads.with_early_reply, |message| {
            done += 1;
            on_progress(done, count);
            planner.add_message(message)
        })?;
        let Planner { roster, mut out, steps, threads, mut files, mut report, .. } = planner;
        let Roster { accounts, rooms, identities, conflicts } = roster.finish(choices, begun, &mut report);
        let identified = identities.len() as u64;
        for file in &mut files {
            file.record += 1 + report.accounts + report.rooms + identified;
        }
        Ok(Plan {
            id,
            progress,
            is_later: known.is_later,
            conflicts,
            settings: progress.settings,
            report,
            accounts,
            files,
            rooms,
            identities,
            messages: out.share()?,
            message_steps: steps,
            // The first record also stores an id.
            clean_steps: (1 + identified + threads).div_ceil(IMPORT_CLEAN_IDS_MAX as u64),
            archive,
            _spool: Freeing::start(spool),
        })
    }
}

impl Plan {
    /// Returns whether the cluster has everything already.
    pub fn adds_nothing(&self) -> bool {
        let changes_rooms = self.rooms.iter().any(|room| room.is_new || room.is_open || !room.members.is_empty());
        let is_finished = self.progress.applied > 0 && self.progress.applied == self.progress.records;
        is_finished || self.accounts.is_empty() && !changes_rooms && self.message_steps == 0
    }

    /// Returns the name of each account and room that the import creates, with the number of its record.
    pub fn names(&self) -> impl Iterator<Item = (u64, &Name)> {
        let accounts = self.accounts.iter().map(|account| &account.name);
        (2..).zip(accounts.chain(self.rooms.iter().filter(|room| room.is_new).map(|room| &room.name)))
    }

    /// Copies an attached file from the export to a temporary file.
    pub fn extract(&mut self, file: &PlannedFile) -> Result<File> {
        let mut copy = temporary_file()?;
        if copy_file(&mut self.archive, &file.path, &mut copy)?.0 != file.hash {
            return Err(MigrationError::in_file(&file.path, "the file has changed during the import"));
        }
        Ok(copy)
    }
}

struct Planner<'a> {
    roster: RosterBuilder<'a>,
    settings: ImportSettings,
    archive: &'a mut Archive,
    missing_roots: &'a BTreeMap<u64, MissingRoot>,
    /// The threads whose roots were deleted, and those of them in which a reply has taken that place.
    deleted_roots: BTreeSet<u64>,
    replaced_roots: BTreeSet<u64>,
    newest_imported: NewestImported<'a>,
    /// The latest time of a message so far. It is that of the current one, or of its root if it is an early reply.
    reached: Millis,
    out: ScratchWriter,
    /// The number of lines in `out`.
    steps: u64,
    /// The number of steps that remember the first message of a thread.
    threads: u64,
    files: Vec<PlannedFile>,
    report: Report,
}

impl<'a> Planner<'a> {
    fn reason_to_leave_out(&self, Spooled { position, chat, micros, post, .. }: &Spooled) -> Result<Option<&'a str>> {
        let RosterBuilder { team, names, known, inventory, .. } = self.roster;
        let to = team.recipient(*chat, post.webhook_owner.unwrap_or(post.author));
        Ok(
            if known.is_later
                && let Some(reason) = inventory.stamps.why_old(*position)?
            {
                Some(reason)
            } else if known.is_gone(Party::Chat(*chat)) {
                Some("message-of-deleted-room")
            } else if known.is_gone(Party::Person(post.author)) || known.is_gone(to) {
                Some("message-of-deleted-account")
            } else if !self.roster.can_import(*chat) {
                Some(names.chats[*chat].as_ref().map_or("message-without-recipient", |room| &room.original))
            } else {
                (Millis(micros / 1_000) < self.settings.oldest).then_some("older-than-retention")
            },
        )
    }

    /// Returns whether a post that earlier releases skipped is left out again, because it would stand after newer messages. To refuse the
    /// import instead would stop every later export of its workspace.
    fn stays_skipped(&self, Spooled { chat, post, .. }: &Spooled) -> bool {
        let RosterBuilder { team, names, known, .. } = self.roster;
        let parties = [Party::Person(post.author), team.recipient(*chat, post.webhook_owner.unwrap_or(post.author))];
        let [Some(from), Some(to)] = parties.map(|party| names.of(party)) else { return false };
        let is_late = self.newest_imported.in_chat(&from.name, &to.name).is_some_and(|newest| self.reached < newest);
        is_late && known.is_later && !known.adds_skipped
    }

    fn add_message(&mut self, message: Spooled) -> Result<()> {
        let time = Millis(message.micros / 1_000);
        self.reached = self.reached.max(time);
        if let Some(reason) = self.reason_to_leave_out(&message)? {
            self.report.leave_out(reason);
            return Ok(());
        }
        let RosterBuilder { team, names, .. } = self.roster;
        let text = messages::text_of(&message.post.body, team, names);
        if !message.post.files.is_empty() && message.post.was_skipped(&text) && self.stays_skipped(&message) {
            self.report.leave_out(Report::SKIPPED_BEFORE);
            return Ok(());
        }
        let Spooled { chat, micros, mut thread, mut replies_to, post, .. } = message;
        let (files, paths, missing) = self.read_files(&post.files)?;
        let text_bytes = usize::try_from(self.settings.text_bytes).unwrap_or(usize::MAX);
        let parts = messages::parts(text, files, &missing, text_bytes, post.is_own);
        if parts.is_empty() {
            self.report.leave_out("empty-message");
            return Ok(());
        }
        let from = self.roster.use_name(Party::Person(post.author));
        let to = self.roster.use_name(team.recipient(chat, post.webhook_owner.unwrap_or(post.author)));
        if let Some(number) = replies_to.filter(|number| !self.replaced_roots.contains(number)) {
            if let Some(message) = self.earlier_root(number)? {
                self.threads += 1;
                self.write(&ImportStep::Thread { thread: number, to: to.clone(), message })?;
            } else if self.deleted_roots.contains(&number) && thread.is_none() {
                self.replaced_roots.insert(number);
                thread = replies_to.take();
            } else {
                self.report.replies_without_root += u64::from(self.missing_roots.contains_key(&number));
            }
        }
        self.threads += u64::from(thread.is_some());
        if let Some(newest) = self.newest_imported.in_chat(&from, &to).filter(|newest| self.reached < *newest) {
            self.report.add_out_of_order(&from, &to, time, newest);
        }
        let is_broadcast = replies_to.is_some() && to.is_room() && team.broadcasts.contains(&(chat, micros));
        let mut paths = paths.into_iter();
        for (at, Part { text, file, has_original_text }) in parts.into_iter().enumerate() {
            self.report.messages += 1;
            if let Some(file) = &file {
                let path = paths.next().expect("each file has its path");
                self.files.push(PlannedFile { record: self.steps + 1, hash: file.hash, bytes: file.bytes, path });
                self.report.files += 1;
            }
            let edited = post.edited.map(Millis).filter(|_| has_original_text || at == 0);
            let thread = thread.take();
            let part = ImportedMessage {
                from: from.clone(),
                to: to.clone(),
                time,
                thread,
                replies_to,
                is_broadcast,
                edited,
                file,
                text,
            };
            self.write(&ImportStep::Message(Box::new(part)))?;
            if at == 0 {
                self.add_reactions(&post.reactions, &to)?;
            }
        }
        Ok(())
    }

    /// Returns the root of a thread, if an earlier import has stored it, or the reply that has taken its place.
    fn earlier_root(&self, thread: u64) -> Result<Option<MessageId>> {
        let RosterBuilder { known, inventory, .. } = self.roster;
        let has_root = !self.missing_roots.contains_key(&thread) || self.deleted_roots.contains(&thread);
        match known.roots.get(&thread) {
            None if known.is_later && has_root => inventory.stamps.start_of(thread),
            root => Ok(root.copied()),
        }
    }

    fn add_reactions(&mut self, reactions: &[(String, Vec<PersonId>)], to: &Name) -> Result<()> {
        for (reaction, people) in reactions {
            for person in without_repeats(people.iter().copied()) {
                if self.roster.known.is_gone(Party::Person(person)) {
                    self.report.leave_out("reaction");
                    continue;
                }
                let by = self.roster.use_name(Party::Person(person));
                self.write(&ImportStep::React { by, to: to.clone(), reaction: Reaction::from_stored(reaction) })?;
            }
        }
        Ok(())
    }

    /// Reads a message's files. Returns those that are imported, their paths, and the names of the others.
    fn read_files(&mut self, all: &[Attachment]) -> Result<(Vec<chat::File>, Vec<String>, Vec<String>)> {
        let mut files = Vec::new();
        let mut paths = Vec::new();
        let mut missing = Vec::new();
        for Attachment { name, found, .. } in all {
            match found.as_ref().filter(|(_, bytes)| (1..=self.settings.file_bytes).contains(bytes)) {
                Some((path, bytes)) => {
                    let (hash, kind) = copy_file(self.archive, path, &mut std::io::sink())?;
                    files.push(chat::File { hash, bytes: *bytes, kind, name: messages::file_name(name) });
                    paths.push(path.clone());
                }
                None => {
                    self.report.leave_out("file");
                    missing.push(name.clone());
                }
            }
        }
        Ok((files, paths, missing))
    }

    fn write(&mut self, step: &ImportStep) -> Result<()> {
        self.steps += 1;
        Ok(writeln!(self.out, "{step}")?)
    }
}

/// Copies a file of the export to `out`, and returns its hash and its kind.
fn copy_file(archive: &mut Archive, path: &str, out: &mut dyn Write) -> Result<(FileHash, FileKind)> {
    let entry = archive.index.get(path).expect("the path comes from the index");
    let mut input = archive.reader.open(path, entry)?;
    let mut hasher = Sha256::new();
    let mut kind = None;
    let mut bytes = 0;
    let mut step = Vec::new();
    loop {
        step.clear();
        input.by_ref().take(64 << 10).read_to_end(&mut step).map_err(|error| MigrationError::in_file(path, error))?;
        if step.is_empty() {
            break;
        }
        kind.get_or_insert_with(|| FileKind::of(&step));
        hasher.update(&step);
        out.write_all(&step)?;
        bytes += step.len() as u64;
    }
    match kind {
        Some(kind) if bytes == entry.bytes => Ok((FileHash(hasher.finalize().into()), kind)),
        _ => Err(MigrationError::in_file(path, "the file has changed during the import")),
    }
}
