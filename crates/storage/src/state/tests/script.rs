//! Entries at random, for two states that must not differ.

use chat::{ActivityKind, DisplayName, Feature, LabelChange, TicketId};

use super::*;

/// Entries at random, most of which make sense to the state that `model` holds.
pub(super) struct Script {
    pub(super) rng: Rng,
    pub(super) streams: [u64; 2],
    pub(super) mode: Mode,
}

impl Script {
    /// Every other seed is of a log whose ids leap with each view.
    pub(super) fn new(seed: u64) -> Self {
        let mode = if seed.is_multiple_of(2) { Mode::Quorum } else { Mode::PrimaryBackup };
        Self { rng: Rng::with_seed(seed), streams: [0; 2], mode }
    }

    pub(super) fn entry(&mut self, model: &MapMachine) -> Entry {
        let index = model.applied().next();
        let body = match self.rng.u8(..50) {
            _ if index == Index(1) => Body::Founding(Founding {
                cluster: ClusterId(7),
                mode: self.mode,
                members: vec![ME],
                format: Format(0),
            }),
            0 => Body::Noop,
            1 => Body::Command(Bytes::from_static(b"\xffno payload")),
            // The retention of earlier formats leaves dates and deliveries for the upgrade.
            2 if index < Index(250) => Body::Allow(Format(Feature::ExactRetention.format() - 1)),
            2 => Body::Allow(Formats::RELEASED.newest),
            _ => Body::Command(self.payload(model)),
        };
        Entry { index, term: term_at(index), time: time_at(index).0, body }
    }

    pub(super) fn payload(&mut self, model: &MapMachine) -> Bytes {
        let stream = self.rng.usize(..2);
        let n = self.streams[stream] + 1;
        let skewed = self.rng.u8(..20) == 0;
        let n = if skewed { self.rng.u64(..n + 3) } else { n };
        if n == self.streams[stream] + 1 {
            self.streams[stream] = n;
        }
        let member = Member { id: ReplicaId(stream as u16), incarnation: Incarnation(u64::MAX - 1) };
        let command = self.command(model).to_string();
        let payload = payload::encode(Origin { member, boot: Boot(1), n }, &command);
        // Few are limited: mailboxes must be filed as well.
        let limit = |max: u64, rng: &mut fastrand::Rng| (rng.u8(..8) == 0).then(|| rng.u64(..max));
        let quota = chat::Quota {
            paging_min_seconds: Some(2),
            invited_accounts: None,
            mailbox_messages: limit(60, &mut self.rng),
            mailbox_bytes: limit(4_000, &mut self.rng),
            accounts: limit(40, &mut self.rng),
            retention: (self.rng.u8(..5) > 0).then(|| self.rng.u64(..3)),
            account_rooms: limit(4, &mut self.rng),
            room_members: limit(6, &mut self.rng),
            rooms: limit(5, &mut self.rng),
        };
        let online = self.rng.bool();
        payload::stamp(&payload, quota, |_| online)
    }

    pub(super) fn command(&mut self, model: &MapMachine) -> Command {
        let principal = self.principal(model);
        let key = (self.rng.u8(..3) == 0).then(|| Key::new(&format!("k{}", self.rng.u8(..30))).expect("a key"));
        let newest = model.applied();
        match self.rng.u8(..100) {
            0..12 => {
                let hash = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA";
                let password = self.rng.bool().then(|| PasswordHash::new(hash).expect("a hash"));
                Command::Create { name: self.name(), password }
            }
            12..15 => Command::Delete { password_fingerprint: self.password_fingerprint(model, &principal), principal },
            15 if model.chat().has_feature(Feature::Devices) && self.rng.u8(..3) == 0 => {
                let Ok(tickets) = model.chat().tickets(principal.id);
                let ticket = self.rng.choice(tickets).map_or(TicketId(1), |(id, _)| id);
                if self.rng.bool() {
                    let label = DisplayName::parse("laptop|é").expect("a label");
                    Command::Change { principal, key: None, change: Change::Label(LabelChange { ticket, label }) }
                } else {
                    let accounts = vec![(principal.id, ticket.0)];
                    Command::ActivityRecord { activity_kind: ActivityKind::TicketUsed, accounts }
                }
            }
            15 if self.rng.bool() => {
                let ticket = TicketHash([self.rng.u8(..3); 32]);
                Command::Ticket {
                    password_fingerprint: self.password_fingerprint(model, &principal),
                    principal,
                    ticket,
                    ends: self.rng.u8(..4) == 0,
                }
            }
            15 => {
                let hash = PasswordHash::new(&format!("$x{}", self.rng.u8(..3))).expect("a hash");
                let (name, change) = match self.rng.u8(..8) {
                    0..3 => (self.name(), AccountChange::Create(hash)),
                    3 => (self.name(), AccountChange::Password(hash)),
                    4..7 => (self.name(), AccountChange::Close),
                    _ => (self.room(), AccountChange::EndRoom),
                };
                let key = Key::new(&format!("o{}", self.rng.u8(..90))).expect("a key");
                Command::Operator { key, name, change }
            }
            16 => {
                let hash = format!("$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ${}", self.rng.u16(..));
                let password = PasswordHash::new(&hash).expect("a hash");
                Command::Passwd {
                    password_fingerprint: self.password_fingerprint(model, &principal),
                    principal,
                    password,
                }
            }
            17..20 if model.chat().has_feature(Feature::Moderation) => self.moderation(model, principal),
            17..30 => Command::Erase { ids: self.ids(model, &principal), principal, key },
            30..72 => {
                let text = Text::new(&format!("text {}|é", self.rng.u16(..))).expect("a text");
                let to = if self.rng.u8(..4) == 0 { self.room() } else { self.name() };
                let newest = MessageId(newest.0.saturating_sub(self.rng.u64(..9)));
                let replies_to = (self.rng.u8(..9) == 0).then_some(newest);
                let mentioning = if self.rng.u8(..5) == 0 { "@user1 @all" } else { "" };
                let file = newest.0.is_multiple_of(5).then(|| Box::new(file(newest.0)));
                let is_broadcast = replies_to.is_some() && newest.0.is_multiple_of(3);
                let mentions = Mentions::of(mentioning);
                let context = MessageExtras { is_broadcast, mentions, replies_to, file, ..MessageExtras::default() };
                Command::Send { principal, key, to, text, context }
            }
            72 if model.chat().has_feature(Feature::Later) => {
                let id = self.ids(model, &principal).as_slice()[0];
                Command::parse(&format!("{principal}|77|{id}|1")).expect("a command")
            }
            73 => {
                let Ok(due) = model.chat().accounts_with_activity(chat::ActivityRecord::PagerMessageDue);
                Command::Tell(self.rng.choice(due).unwrap_or(principal.id))
            }
            72..80 => Command::Change { principal, key, change: self.change(model, newest) },
            // Some say what was true a while ago.
            80..82 => {
                let ago = self.rng.u64(..3) * self.rng.u64(..40).min(newest.0);
                let then = Index(newest.0.saturating_sub(ago));
                let date = AgreedTime { time: time_at(then), upto: id_of(self.mode, then).0 };
                Command::Expire(date)
            }
            82..91 => Command::Ack { principal, key, id: self.id(newest), ranges: self.ranges(newest) },
            _ => {
                let marks = (0..self.rng.usize(..4)).map(|_| (self.principal(model).id, self.ranges(newest)));
                let mut marks: Vec<_> = marks.collect();
                marks.push((AccountId(u64::MAX), vec![IdRange::new(MessageId(0), MessageId(u64::MAX))]));
                let reads = (0..self.rng.usize(..4)).map(|_| ReadMark {
                    account: self.principal(model).id,
                    chat: self.chat(model),
                    up_to: self.id(newest),
                });
                Command::Mark { marks, reads: reads.collect() }
            }
        }
    }

    /// Returns an operator's command of format 12 that concerns this account, or a room.
    fn moderation(&mut self, model: &MapMachine, principal: Principal) -> Command {
        let key = Key::new(&format!("o{}", self.rng.u8(..90))).expect("a key");
        let room = self.room();
        let room_id = model.chat().account_id(&room).expect("a map does not fail");
        let mailbox = match room_id {
            Some(id) if self.rng.bool() => Principal { name: room.clone(), id },
            _ => principal.clone(),
        };
        match self.rng.u8(..10) {
            0..4 => Command::OperatorErase(Erasure::Listed { key, ids: self.ids(model, &mailbox) }),
            4..7 => Command::OperatorErase(Erasure::Batch { ids: self.ids(model, &mailbox), of: mailbox.name }),
            7 => Command::Operator { key, name: principal.name, change: AccountChange::CloseById(principal.id) },
            _ => Command::Operator { key, name: room, change: AccountChange::Owner(principal.name) },
        }
    }

    /// Mostly the password that the account has, if the connection says it.
    fn password_fingerprint(&mut self, model: &MapMachine, principal: &Principal) -> Option<PasswordFingerprint> {
        let account = model.chat().account(&principal.name).expect("a map does not fail");
        let password = account.and_then(|account| account.password).filter(|_| self.rng.u8(..9) > 0);
        self.rng.bool().then(|| PasswordFingerprint::of(password.as_ref()))
    }

    fn room(&mut self) -> Name {
        name(ROOMS[self.rng.usize(..ROOMS.len())])
    }

    /// Of a message, a choice, or a room. The first two are in no log before an entry allows them.
    fn change(&mut self, model: &MapMachine, newest: Index) -> Change {
        let reaction = Reaction::new(["a", "b", "é"][self.rng.usize(..3)]).expect("a reaction");
        let id = MessageId(id_of(self.mode, newest).0.saturating_sub(self.rng.u64(..30)));
        let about = if self.rng.bool() { self.room() } else { self.name() };
        let first = if model.chat().format_version() < 2 { 7 } else { 0 };
        match self.rng.u8(first..20) {
            0..4 => {
                let change = match self.rng.u8(..5) {
                    4 if model.chat().has_feature(Feature::RoomOffers) => MessageChange::Unsend,
                    0 => MessageChange::Edit(Text::new(&"x".repeat(self.rng.usize(1..40))).expect("a text")),
                    1 | 2 => MessageChange::React(reaction),
                    _ => MessageChange::Unreact(reaction),
                };
                return Change::Message(MessageRequest { id, change });
            }
            4 => {
                return Change::Choice(ChoiceRequest {
                    about: self.name(),
                    action: ChoiceAction::Block(self.rng.bool()),
                });
            }
            5 | 6 => {
                let level = [None, Some(Level::All), Some(Level::Nothing)][self.rng.usize(..3)];
                return Change::Choice(ChoiceRequest { about, action: ChoiceAction::Level(level) });
            }
            _ => {}
        }
        let room = self.room();
        let other = (self.rng.u8(..3) == 0).then(|| self.name());
        let change = match self.rng.u8(..20) {
            10 if model.chat().has_feature(Feature::RoomOffers) => RoomChange::Offer,
            9 if model.chat().has_feature(Feature::MemberRecords) => {
                other.map_or(RoomChange::Inherit(self.rng.bool()), RoomChange::Readd)
            }
            0..11 => RoomChange::Join(other),
            11..14 => RoomChange::Leave(other),
            14 => RoomChange::Topic(self.rng.bool().then(|| Text::new("a|b").expect("a text"))),
            15..17 => RoomChange::Open(self.rng.bool()),
            17 => RoomChange::Owner(self.name()),
            18 => RoomChange::Notify(Level::All),
            _ => RoomChange::End,
        };
        Change::Room(RoomRequest { room, change })
    }

    /// A room or a name, by its number.
    fn chat(&mut self, model: &MapMachine) -> AccountId {
        let chat = model.chat();
        let is_room = self.rng.bool();
        let name = if is_room { self.room() } else { self.name() };
        let found = if is_room { chat.account_id(&name) } else { chat.first_account_named(&name) };
        found.expect("a map does not fail").unwrap_or(AccountId(self.rng.u64(..9)))
    }

    pub(super) fn name(&mut self) -> Name {
        name(NAMES[self.rng.usize(..NAMES.len())])
    }

    pub(super) fn principal(&mut self, model: &MapMachine) -> Principal {
        let name = self.name();
        let living = model.chat().account(&name).expect("a map does not fail");
        let id = living.map_or(AccountId(self.rng.u64(1..9)), |account| account.id);
        Principal { name, id }
    }

    /// Some of the speaker's messages, mostly new ones, and now and then one of another.
    pub(super) fn ids(&mut self, model: &MapMachine, principal: &Principal) -> MessageIds {
        let newest = model.applied();
        let recent = Index(newest.0 - self.rng.u64(..=newest.0.min(80)));
        let page = HistoryPage::Before(id_of(self.mode, recent));
        let mut ids =
            model.chat().history(principal.id, None, page, self.rng.usize(1..4)).expect("a map does not fail");
        if ids.is_empty() || self.rng.u8(..10) == 0 {
            ids.push(self.id(newest));
        }
        MessageIds::new(ids).expect("at least one")
    }

    /// What some entry up to the newest gave to what it created, if it did.
    pub(super) fn id(&mut self, newest: Index) -> MessageId {
        id_of(self.mode, Index(self.rng.u64(..=newest.0)))
    }

    pub(super) fn ranges(&mut self, newest: Index) -> Vec<IdRange> {
        (0..self.rng.usize(..3))
            .map(|_| {
                let from = self.rng.u64(..=newest.0);
                let to = from + self.rng.u64(..20);
                IdRange::new(id_of(self.mode, Index(from)), id_of(self.mode, Index(to)))
            })
            .collect()
    }
}

pub(super) fn time_at(index: Index) -> Millis {
    Millis(1_700_000_000_000 + index.0 * 50)
}

/// A term, or a view, for each hundred entries.
pub(super) fn term_at(index: Index) -> Term {
    Term(1 + index.0 / 100)
}

pub(super) fn id_of(mode: Mode, index: Index) -> MessageId {
    MessageId(mode.id(term_at(index), index))
}

/// A few, so that messages share them.
fn file(n: u64) -> File {
    let hash = FileHash([(n % 9) as u8; 32]);
    let name = format!("graph {}|.png", n % 3);
    File { hash, bytes: 66, kind: FileKind::Png, name: FileName::new(&name).expect("a name") }
}
