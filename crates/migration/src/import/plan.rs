//! Decides what an import does: its accounts, rooms and messages under their final names, and its report.

use std::collections::HashSet;
use std::fs::File;
use std::io::{Read as _, Write};
use std::sync::Arc;

use chat::limits::{IMPORT_CLEAN_IDS_MAX, TOPIC_BYTES_MAX};
use chat::{FileHash, FileKind, ImportId, ImportSettings, ImportStep, ImportedMessage, Millis, Name, Reaction, Text};
use sha2::{Digest as _, Sha256};

use super::messages::{self, Part};
use super::names::{Assigned, Names};
use super::report::{self, Report};
use super::scratch::{ScratchFile, ScratchWriter, temporary_file};
use super::source::Source;
use super::spool::Spooled;
use super::team::{Attachment, Chat, ChatKind, PersonId, Team};
use crate::OnProgress;
use crate::archive::Archive;
use crate::error::{MigrationError, Result};

/// Everything that an import of a Slack or Mattermost export will do. It is sent to the cluster as numbered records, in
/// this order: the beginning, the accounts, the rooms, the messages with their reactions, the members of each room, and
/// the clean-up of the import's temporary data.
pub struct Plan {
    /// The hash that identifies the import.
    pub id: ImportId,
    /// The limits under which the messages were converted.
    pub settings: ImportSettings,
    /// What is renamed and left out, and the totals.
    pub report: Report,
    /// The accounts, in the order of their records.
    pub accounts: Vec<PlannedAccount>,
    /// The attached files, in the order of their records. A file that several messages have is listed for each.
    pub files: Vec<PlannedFile>,
    pub(super) rooms: Vec<PlannedRoom>,
    /// The printed steps of all messages and reactions, one in each line.
    pub(super) messages: Arc<ScratchFile>,
    pub(super) message_steps: u64,
    pub(super) clean_steps: u64,
    archive: Archive,
}

/// An account that an import creates or merges.
#[derive(Clone, Debug)]
pub struct PlannedAccount {
    /// The account's name here.
    pub name: Name,
    /// The person's name in the export, if it has one.
    pub display_name: Option<chat::DisplayName>,
    /// The mail address from the export, without control characters. It may be empty.
    pub mail: String,
    /// Whether the account is not suspended.
    pub is_active: bool,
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

pub(super) struct PlannedRoom {
    pub name: Name,
    pub topic: Option<Text>,
    pub is_open: bool,
    /// The owner, followed by the other members.
    pub members: Vec<Name>,
}

impl Source {
    /// Prepares the import of this Slack or Mattermost export: chooses the names of accounts and rooms, and converts
    /// all messages, which includes reading the attached files. `on_progress` gets the number of messages done, and
    /// their total.
    pub fn plan(self, settings: ImportSettings, on_progress: OnProgress<'_>) -> Result<Plan> {
        let id = self.id();
        let Self { mut archive, mut team, spool, renames } = self;
        let names = Names::assign(&team, &renames)?;
        let report = Report { left_out: std::mem::take(&mut team.left_out), ..Report::default() };
        let mut planner = Planner {
            members: team.chats.iter().map(|chat| members_of(chat, &team)).collect(),
            needs_account: team.people.iter().map(|person| person.is_listed).collect(),
            has_messages: vec![false; team.chats.len()],
            team: &team,
            names: &names,
            settings,
            archive: &mut archive,
            out: ScratchWriter::new()?,
            steps: 0,
            threads: 0,
            files: Vec::new(),
            report,
        };
        let mut done = 0;
        let count = spool.count;
        spool.visit(|message| {
            done += 1;
            on_progress(done, count);
            planner.add_message(message)
        })?;
        let rooms = planner.rooms();
        let accounts = planner.accounts();
        let Planner { out, steps, threads, mut files, report, .. } = planner;
        let created = (accounts.len() + rooms.len()) as u64;
        for file in &mut files {
            file.record += 1 + created;
        }
        Ok(Plan {
            id,
            settings,
            report,
            accounts,
            files,
            rooms,
            messages: out.finish()?,
            message_steps: steps,
            clean_steps: (created + threads).div_ceil(IMPORT_CLEAN_IDS_MAX as u64),
            archive,
        })
    }
}

impl Plan {
    /// Returns the name of each account and room that an import of chat history creates, with the number of the record
    /// (one of the import's numbered steps) that creates it.
    pub fn names(&self) -> impl Iterator<Item = (u64, &Name)> {
        let accounts = self.accounts.iter().map(|account| &account.name);
        (2..).zip(accounts.chain(self.rooms.iter().map(|room| &room.name)))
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
    team: &'a Team,
    names: &'a Names,
    settings: ImportSettings,
    archive: &'a mut Archive,
    /// The members of each chat.
    members: Vec<Vec<PersonId>>,
    /// For each person, whether a record refers to it.
    needs_account: Vec<bool>,
    /// For each chat, whether one of its messages is imported.
    has_messages: Vec<bool>,
    out: ScratchWriter,
    /// The number of lines in `out`.
    steps: u64,
    /// The number of messages that begin a thread.
    threads: u64,
    files: Vec<PlannedFile>,
    report: Report,
}

impl Planner<'_> {
    fn add_message(&mut self, message: Spooled) -> Result<()> {
        let Spooled { chat, micros, mut thread, replies_to, post } = message;
        let time = Millis(micros / 1_000);
        if !self.can_import(chat) {
            // A room is reported with the number of its messages when the rooms are listed.
            if self.names.chats[chat].is_none() {
                self.leave_out("message-without-recipient", 1);
            }
            return Ok(());
        }
        if time < self.settings.oldest {
            self.leave_out("older-than-retention", 1);
            return Ok(());
        }
        let (files, paths, missing) = self.read_files(&post.files)?;
        let text = messages::text_of(&post.body, self.team, self.names);
        let text_bytes = usize::try_from(self.settings.text_bytes).unwrap_or(usize::MAX);
        let parts = messages::parts(text, files, &missing, text_bytes, post.is_own);
        if parts.is_empty() {
            self.leave_out("empty-message", 1);
            return Ok(());
        }
        self.has_messages[chat] = true;
        self.threads += u64::from(thread.is_some());
        let from = self.account(post.author);
        let to = self.recipient(chat, post.webhook_owner.unwrap_or(post.author));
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
            let part =
                ImportedMessage { from: from.clone(), to: to.clone(), time, thread, replies_to, edited, file, text };
            self.write(&ImportStep::Message(Box::new(part)))?;
            if at == 0 {
                self.add_reactions(&post.reactions, &to)?;
            }
        }
        Ok(())
    }

    fn add_reactions(&mut self, reactions: &[(String, Vec<PersonId>)], to: &Name) -> Result<()> {
        for (reaction, people) in reactions {
            for person in without_repeats(people.iter().copied()) {
                let by = self.account(person);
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
        for Attachment { name, found } in all {
            match found.as_ref().filter(|(_, bytes)| (1..=self.settings.file_bytes).contains(bytes)) {
                Some((path, bytes)) => {
                    let (hash, kind) = copy_file(self.archive, path, &mut std::io::sink())?;
                    files.push(chat::File { hash, bytes: *bytes, kind, name: messages::file_name(name) });
                    paths.push(path.clone());
                }
                None => {
                    self.leave_out("file", 1);
                    missing.push(name.clone());
                }
            }
        }
        Ok((files, paths, missing))
    }

    /// Returns whether anybody could read the chat.
    fn can_import(&self, chat: usize) -> bool {
        self.team.chats[chat].kind == ChatKind::Public || !self.members[chat].is_empty()
    }

    /// Returns the chat's room, or the other party of a direct chat. What a bot posts there goes to the first of the two.
    fn recipient(&mut self, chat: usize, author: PersonId) -> Name {
        match &self.names.chats[chat] {
            Some(room) => room.name.clone(),
            None => {
                let members = &self.members[chat];
                self.account(members.iter().copied().find(|member| *member != author).unwrap_or(members[0]))
            }
        }
    }

    /// Returns a person's account name, and notes that the account is needed.
    fn account(&mut self, person: PersonId) -> Name {
        self.needs_account[person] = true;
        self.names.people[person].as_ref().expect("whoever appears in a message has a name").name.clone()
    }

    fn write(&mut self, step: &ImportStep) -> Result<()> {
        self.steps += 1;
        Ok(writeln!(self.out, "{step}")?)
    }

    fn leave_out(&mut self, what: &str, count: u64) {
        let total = self.report.left_out.entry(what.to_owned()).or_default();
        *total = total.saturating_add(count);
    }

    fn rooms(&mut self) -> Vec<PlannedRoom> {
        let mut rooms = Vec::new();
        for (id, (chat, assigned)) in self.team.chats.iter().zip(&self.names.chats).enumerate() {
            let Some(assigned) = assigned else { continue };
            if !self.can_import(id) {
                self.leave_out(&assigned.original, chat.messages);
            } else if chat.is_listed || self.has_messages[id] {
                let topic = messages::text_of(&chat.topic, self.team, self.names);
                if topic.len() > TOPIC_BYTES_MAX {
                    self.leave_out("end-of-topic", 1);
                }
                let topic = Text::new(&topic[..topic.floor_char_boundary(TOPIC_BYTES_MAX)]).ok();
                let members = with_owner_first(chat, &self.members[id], self.team);
                let members = members.into_iter().map(|member| self.account(member)).collect();
                let is_open = chat.kind == ChatKind::Public;
                rooms.push(PlannedRoom { name: assigned.name.clone(), topic, is_open, members });
                self.report_name(assigned);
            }
        }
        self.report.rooms = rooms.len() as u64;
        rooms
    }

    fn accounts(&mut self) -> Vec<PlannedAccount> {
        let renamed_rooms = std::mem::take(&mut self.report.renamed);
        let mut accounts = Vec::new();
        for id in without_repeats(self.team.listed.iter().copied().chain(0..self.team.people.len())) {
            let Some(assigned) = self.names.people[id].as_ref().filter(|_| self.needs_account[id]) else { continue };
            let person = &self.team.people[id];
            let mail = report::field(&person.mail);
            accounts.push(PlannedAccount {
                name: assigned.name.clone(),
                display_name: person.display_name.clone(),
                mail,
                is_active: person.is_active,
            });
            self.report_name(assigned);
        }
        self.report.renamed.extend(renamed_rooms);
        self.report.accounts = accounts.len() as u64;
        accounts
    }

    fn report_name(&mut self, Assigned { original, name, .. }: &Assigned) {
        if original != name.as_str() {
            self.report.renamed.push((original.clone(), name.to_string()));
        }
    }
}

/// Returns the members of a chat who can have an account, each once.
fn members_of(chat: &Chat, team: &Team) -> Vec<PersonId> {
    without_repeats(chat.members.iter().copied().filter(|member| team.people[*member].is_known()))
}

/// Moves the owner to the front: the creator or an admin who is an active member, or else the first active member, or else the first one.
fn with_owner_first(chat: &Chat, members: &[PersonId], team: &Team) -> Vec<PersonId> {
    let active = chat.admins.iter().chain(members).copied().filter(|person| team.people[*person].is_active);
    let owner = chat.owner.into_iter().chain(active).find(|person| members.contains(person));
    without_repeats(owner.into_iter().chain(members.iter().copied()))
}

fn without_repeats(people: impl Iterator<Item = PersonId>) -> Vec<PersonId> {
    let mut seen = HashSet::new();
    people.filter(|person| seen.insert(*person)).collect()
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
