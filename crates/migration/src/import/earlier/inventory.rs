//! Reads what a cluster has that matters to an import.

use std::collections::{BTreeMap, BTreeSet};

use chat::{
    AccountId, HolderState, ImportId, ImportOrigin, ImportProgress, ImportSurvey, ImportTrace, MessageId, NameHolder,
    SurveyList, SurveyPage, SurveyRow,
};

use super::stamps::{MessageStamp, Stamps};
use crate::MigrationError;

/// The cluster into which an export is imported.
pub trait Destination {
    /// Why a question was not answered.
    type Error: From<MigrationError>;

    /// Asks how far an import has come.
    fn progress(&self, import: ImportId) -> Result<ImportProgress, Self::Error>;

    /// Asks for one page of a list.
    fn survey(&self, survey: ImportSurvey) -> Result<SurveyPage, Self::Error>;
}

/// The accounts, rooms and imports of a cluster.
pub struct Inventory {
    /// The imports, oldest first.
    pub(in crate::import) imports: Vec<EarlierImport>,
    pub(in crate::import) holders: BTreeMap<AccountId, NameHolder>,
    /// The members of each room that has any. It is empty if there are no imports.
    pub(in crate::import) members: BTreeMap<AccountId, BTreeSet<AccountId>>,
    /// The rooms that a public channel may fill.
    pub(in crate::import) empty_rooms: BTreeSet<AccountId>,
    pub(in crate::import) stamps: Stamps,
}

pub(in crate::import) struct EarlierImport {
    pub id: ImportId,
    pub progress: ImportProgress,
    pub last_message: MessageId,
    /// The index of its first entry, unless it is untraced.
    pub begin: Option<MessageId>,
    pub origins: BTreeMap<ImportOrigin, AccountId>,
    /// Each room with each account that the export listed as its member.
    pub memberships: Vec<(AccountId, AccountId)>,
}

impl EarlierImport {
    pub fn is_finished(&self) -> bool {
        self.progress.applied >= self.progress.records
    }

    pub fn is_traced(&self) -> bool {
        self.begin.is_some()
    }

    fn add(&mut self, row: &SurveyRow, stamps: &Stamps) -> Result<(), MigrationError> {
        let SurveyRow::Trace { at, trace, text, reactions } = *row else { return Ok(()) };
        match trace {
            ImportTrace::Begun => self.begin = Some(at),
            ImportTrace::Identity { origin, id } => {
                self.origins.insert(origin, id);
            }
            ImportTrace::Member { room, account } => self.memberships.push((room, account)),
            ImportTrace::Message { time, from, to } => {
                stamps.add_message(self.id, MessageStamp { id: at, time, from, to, text, reactions })?
            }
        }
        Ok(())
    }
}

impl Inventory {
    /// Returns the inventory of a new cluster.
    pub(in crate::import) fn empty() -> Result<Self, MigrationError> {
        Ok(Self {
            imports: Vec::new(),
            holders: BTreeMap::new(),
            members: BTreeMap::new(),
            empty_rooms: BTreeSet::new(),
            stamps: Stamps::new()?,
        })
    }

    /// Reads the inventory for the export whose [`Source::id`](crate::import::Source::id) is `export`.
    pub fn read<D: Destination>(cluster: &D, export: ImportId) -> Result<Self, D::Error> {
        let mut inventory = Self { imports: list_imports(cluster)?, ..Self::empty()? };
        let has_others = inventory.imports.iter().any(|import| import.id != export);
        if has_others {
            inventory.read_traces(cluster)?;
        } else if let Some(own) = inventory.imports.first_mut() {
            let first_traces = cluster.survey(ImportSurvey { list: SurveyList::Traces(own.id), cursor: 0 })?.rows;
            own.begin = first_traces.iter().find_map(|row| match row {
                SurveyRow::Trace { at, trace: ImportTrace::Begun, .. } => Some(*at),
                _ => None,
            });
        }
        // The names come after the traces, so that they include every id in those.
        visit_rows(cluster, SurveyList::Names, 0, |row| {
            if let SurveyRow::Name(holder) = row {
                inventory.holders.insert(holder.id, holder);
            }
            Ok(())
        })?;
        if inventory.holders.values().any(|holder| holder.name.is_room() && holder.state == HolderState::Open) {
            visit_rows(cluster, SurveyList::EmptyRooms, 0, |row| {
                if let SurveyRow::Name(room) = row {
                    inventory.empty_rooms.insert(room.id);
                }
                Ok(())
            })?;
        }
        for room in inventory.holders.values().filter(|holder| has_others && holder.name.is_room() && !holder.is_gone())
        {
            visit_rows(cluster, SurveyList::Members(room.id), 0, |row| {
                if let SurveyRow::Member(account) = row {
                    inventory.members.entry(room.id).or_default().insert(account);
                }
                Ok(())
            })?;
        }
        Ok(inventory)
    }

    fn read_traces<D: Destination>(&mut self, cluster: &D) -> Result<(), D::Error> {
        self.imports.sort_by_key(|import| import.last_message);
        let mut previous = MessageId(0);
        for import in &mut self.imports {
            visit_rows(cluster, SurveyList::Traces(import.id), 0, |row| Ok(import.add(&row, &self.stamps)?))?;
            if !import.is_traced() {
                // Where it began is not recorded, so this includes the ordinary messages before it.
                let messages = SurveyList::Messages(import.last_message);
                visit_rows(cluster, messages, previous.0, |row| Ok(import.add(&row, &self.stamps)?))?;
                previous = import.last_message;
            }
        }
        self.imports.sort_by_key(|import| import.begin.unwrap_or(import.last_message));
        Ok(())
    }

    /// Returns whether no import other than `own` has begun or advanced since the inventory was read.
    pub fn is_current<D: Destination>(&self, cluster: &D, own: ImportId) -> Result<bool, D::Error> {
        let is_same =
            |now: &EarlierImport| self.imports.iter().any(|then| (then.id, then.progress) == (now.id, now.progress));
        Ok(list_imports(cluster)?.iter().all(|now| now.id == own || is_same(now)))
    }

    pub(in crate::import) fn is_member(&self, room: AccountId, account: AccountId) -> bool {
        self.members.get(&room).is_some_and(|members| members.contains(&account))
    }
}

fn list_imports<D: Destination>(cluster: &D) -> Result<Vec<EarlierImport>, D::Error> {
    let mut imports = Vec::new();
    visit_rows(cluster, SurveyList::Imports, 0, |row| {
        if let SurveyRow::Import(id, last_message) = row {
            let progress = cluster.progress(id)?;
            imports.push(EarlierImport {
                id,
                progress,
                last_message,
                begin: None,
                origins: BTreeMap::new(),
                memberships: Vec::new(),
            });
        }
        Ok(())
    })?;
    Ok(imports)
}

fn visit_rows<D: Destination>(
    cluster: &D,
    list: SurveyList,
    mut cursor: u64,
    mut visit: impl FnMut(SurveyRow) -> Result<(), D::Error>,
) -> Result<(), D::Error> {
    loop {
        let page = cluster.survey(ImportSurvey { list, cursor })?;
        page.rows.into_iter().try_for_each(&mut visit)?;
        if page.next == 0 {
            return Ok(());
        }
        cursor = page.next;
    }
}
