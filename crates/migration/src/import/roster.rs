//! Decides which accounts and rooms an import creates or uses again, and whom it adds to each room. Pure.

use std::collections::HashSet;

use chat::limits::TOPIC_BYTES_MAX;
use chat::{HolderState, ImportStep, Name, NameHolder, Text};

use super::choices::Choices;
use super::conflicts::{Checker, Conflict};
use super::earlier::inventory::{EarlierImport, Inventory};
use super::earlier::known::Known;
use super::messages;
use super::names::{Assigned, Names};
use super::report::{self, Report};
use super::team::{Chat, ChatId, ChatKind, Party, PersonId, Team};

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

#[derive(Clone)]
pub(super) struct PlannedRoom {
    pub name: Name,
    pub is_new: bool,
    /// For a new room, the step that lets an existing empty one stand for it.
    pub filling: Option<ImportStep>,
    pub is_archived: bool,
    pub topic: Option<Text>,
    /// Whether the import opens it.
    pub is_open: bool,
    /// The members to add, beginning with the owner.
    pub members: Vec<Name>,
}

/// The accounts and rooms of a plan.
#[derive(Default)]
pub(super) struct Roster {
    pub accounts: Vec<PlannedAccount>,
    pub rooms: Vec<PlannedRoom>,
    /// An [`ImportStep::Identify`] for each account and room, whether it is new or not.
    pub identities: Vec<ImportStep>,
    pub conflicts: Vec<Conflict>,
}

/// Notes which people and chats the imported messages use, and then makes the roster.
pub(super) struct RosterBuilder<'a> {
    pub team: &'a Team,
    pub names: &'a Names,
    pub known: &'a Known,
    pub inventory: &'a Inventory,
    /// The members of each chat who can have an account, beginning with the owner.
    members: Vec<Vec<PersonId>>,
    used: HashSet<Party>,
}

impl<'a> RosterBuilder<'a> {
    pub fn new(team: &'a Team, names: &'a Names, known: &'a Known, inventory: &'a Inventory) -> Self {
        let members = team.chats.iter().map(|chat| members_of(chat, team, known)).collect();
        Self { team, names, known, inventory, members, used: team.listed.iter().copied().map(Party::Person).collect() }
    }

    /// Returns whether anybody could read the chat.
    pub fn can_import(&self, chat: ChatId) -> bool {
        self.team.chats[chat].kind == ChatKind::Public || !self.members[chat].is_empty()
    }

    /// Returns a party's name, and notes that its account or room is needed.
    pub fn use_name(&mut self, party: Party) -> Name {
        self.used.insert(party);
        self.names.of(party).expect("whatever appears in a message has a name").name.clone()
    }

    /// Makes the roster. If an earlier run has `begun` the import, the names of the records that it has sent are not checked again.
    pub fn finish(mut self, choices: &Choices, begun: Option<&EarlierImport>, report: &mut Report) -> Roster {
        let applied = begun.map_or(0, |import| import.progress.applied);
        let begin = begun.and_then(|import| import.begin);
        let Self { team, names, known, inventory, .. } = self;
        for (id, assigned) in names.chats.iter().enumerate() {
            // A room that nobody could read is reported even if it has no messages.
            if let Some(room) = assigned.as_ref().filter(|_| !self.can_import(id)) {
                report.left_out.entry(room.original.clone()).or_default();
            }
        }
        let is_needed = |id: &ChatId| {
            let chat = Party::Chat(*id);
            (team.chats[*id].is_listed || self.used.contains(&chat)) && self.can_import(*id) && !known.is_gone(chat)
        };
        let chats: Vec<ChatId> = (0..team.chats.len()).filter(is_needed).collect();
        self.used.extend(chats.iter().flat_map(|chat| &self.members[*chat]).copied().map(Party::Person));

        let mut roster = Roster::default();
        let mut checker = Checker::new(inventory, known, choices);
        let mut record = 1;
        for id in without_repeats(team.listed.iter().copied().chain(0..team.people.len())) {
            let party = Party::Person(id);
            let Some(assigned) = names.of(party).filter(|_| !known.is_gone(party)) else { continue };
            let person = &team.people[id];
            if let Some(holder) = known.holders.get(&party) {
                checker.check_known_account(assigned, holder, person.is_active);
            } else if self.used.contains(&party) {
                record += 1;
                if record > applied {
                    checker.check_new_account(assigned, person.is_active);
                }
                roster.accounts.push(PlannedAccount {
                    name: assigned.name.clone(),
                    display_name: person.display_name.clone(),
                    mail: report::field(&person.mail),
                    is_active: person.is_active,
                });
            } else {
                continue;
            }
            roster.identities.push(self.identify(party, assigned, report));
        }
        // A run that resumes has passed this check, and does not see its own merges.
        if applied == 0 {
            checker.check_missing_accounts();
        }
        for id in chats {
            let party = Party::Chat(id);
            let Some(assigned) = names.of(party) else { continue };
            let is_open = team.chats[id].kind == ChatKind::Public;
            let members = self.members[id].iter().map(|member| self.name_of(*member)).collect();
            let mut room = PlannedRoom {
                name: assigned.name.clone(),
                is_new: false,
                filling: None,
                is_archived: team.archived.contains(&id),
                topic: None,
                is_open,
                members,
            };
            if let Some(holder) = known.holders.get(&party) {
                if !is_open && self.used.contains(&party) {
                    checker.check_readers(assigned, holder, &room.members);
                }
                if !known.unfinished.contains(&holder.id) {
                    room.is_open = false;
                    room.members = self.newcomers(id, holder, report);
                }
            } else {
                record += 1;
                let filled = if record > applied {
                    checker.check_new_room(assigned, is_open)
                } else {
                    checker.holder(&assigned.name).filter(|room| begin.is_some_and(|begin| room.0 < begin.0))
                };
                room.filling = filled.map(|id| ImportStep::Identify {
                    name: assigned.name.clone(),
                    origin: team.origin(party),
                    earlier: Some(id),
                    is_bot: false,
                });
                checker.merged.extend(filled.map(|_| assigned.name.clone()));
                room.is_new = true;
                room.topic = self.topic_of(id, report);
                report.rooms += 1;
            }
            roster.rooms.push(room);
            roster.identities.push(self.identify(party, assigned, report));
        }
        report.accounts = roster.accounts.len() as u64;
        report.merged = checker.merged;
        Roster { conflicts: checker.conflicts, ..roster }
    }

    fn name_of(&self, member: PersonId) -> Name {
        self.names.people[member].as_ref().expect("every member has a name").name.clone()
    }

    fn topic_of(&self, chat: ChatId, report: &mut Report) -> Option<Text> {
        let topic = messages::text_of(&self.team.chats[chat].topic, self.team, self.names);
        if topic.len() > TOPIC_BYTES_MAX {
            report.leave_out("end-of-topic");
        }
        Text::new(&topic[..topic.floor_char_boundary(TOPIC_BYTES_MAX)]).ok()
    }

    /// Returns the members that a chat has gained since it was imported as `room`. Whoever has left the room stays out of it.
    fn newcomers(&self, chat: ChatId, room: &NameHolder, report: &mut Report) -> Vec<Name> {
        let Known { holders, memberships, untraced, .. } = self.known;
        // Anybody could join the channel, but the room's owner has made it private.
        let was_closed = self.team.chats[chat].kind == ChatKind::Public && room.state != HolderState::Open;
        let mut newcomers = Vec::new();
        for member in &self.members[chat] {
            let account = holders.get(&Party::Person(*member)).map(|holder| holder.id);
            let may_have_left = account.is_some_and(|account| {
                memberships.contains(&(room.id, account)) || untraced.contains(&room.id) && untraced.contains(&account)
            });
            if !was_closed && !may_have_left {
                newcomers.push(self.name_of(*member));
            } else if account.is_none_or(|account| !self.inventory.is_member(room.id, account)) {
                report.not_added.push((room.name.clone(), self.name_of(*member)));
            }
        }
        newcomers
    }

    fn identify(&self, party: Party, Assigned { original, name, .. }: &Assigned, report: &mut Report) -> ImportStep {
        if original != name.as_str() {
            report.renamed.push((original.clone(), name.to_string()));
        }
        let earlier = self.known.holders.get(&party).map(|holder| holder.id);
        let is_bot = matches!(party, Party::Person(id) if self.team.people[id].is_bot);
        ImportStep::Identify { name: name.clone(), origin: self.team.origin(party), earlier, is_bot }
    }
}

/// Returns the members of a chat who can have an account, each once. The owner comes first: the creator or an admin who is an active
/// member, or else the first active member.
fn members_of(chat: &Chat, team: &Team, known: &Known) -> Vec<PersonId> {
    let has_account = |member: &PersonId| team.people[*member].is_known() && !known.is_gone(Party::Person(*member));
    let members: Vec<PersonId> = chat.members.iter().copied().filter(has_account).collect();
    let active = chat.admins.iter().chain(&members).copied().filter(|person| team.people[*person].is_active);
    let owner = chat.owner.into_iter().chain(active).find(|person| members.contains(person));
    without_repeats(owner.into_iter().chain(members))
}

pub(super) fn without_repeats(people: impl Iterator<Item = PersonId>) -> Vec<PersonId> {
    let mut seen = HashSet::new();
    people.filter(|person| seen.insert(*person)).collect()
}
