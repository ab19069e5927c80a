//! Mixes all requests, the operator's commands and imports at random, and checks two properties after each:
//! - a message disappears only through a request that names it, its author or its room, or through retention;
//! - nobody reads a private chat that they were not given.

mod actions;
mod oracle;

use std::collections::BTreeSet;
use std::fmt::Debug;

use fastrand::Rng;

use super::*;
use crate::dispatch::reads;
use crate::{
    Feature, IntegrationAction, IntegrationChange, Mentions, MessageExtras, NewIntegration, NewLink, Read,
    ReadPosition, Request, ShownRanges, TicketHash, requests,
};
use oracle::Oracle;

const SEEDS: u64 = 100;
const STEPS: usize = 600;
const LIMIT: usize = 1_000;
const BYTES: usize = 1 << 20;

struct Run {
    world: World,
    rng: Rng,
    quota: Quota,
    oracle: Oracle,
    /// The id of the current import, and the number of its last applied record.
    import: (u64, u64),
    /// The names of the requests that were well-formed.
    requested: BTreeSet<String>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut world = World::default();
        world.state.set_format(crate::NEWEST_FORMAT);
        let quota = Quota { retention: seed.is_multiple_of(4).then_some(60), ..Quota::NONE };
        Self {
            world,
            rng: Rng::with_seed(seed),
            quota,
            oracle: Oracle::new(seed),
            import: (1, 0),
            requested: BTreeSet::new(),
        }
    }

    fn now(&self) -> Millis {
        time_of(self.world.index * 1_000)
    }

    fn commit(&mut self, command: &Command) -> Outcome {
        self.world.index += 1;
        let now = self.now();
        let quota = self.quota.for_command(&command.to_string());
        let World { state, index, .. } = &mut self.world;
        let Ok(outcome) = apply(state, *index, now, true, &quota, command, &mut Vec::new());
        self.oracle.check_entry(state, *index, command, &outcome, &quota);
        outcome
    }

    /// Runs a read on behalf of `me`, and checks what its answer reveals.
    fn read<R: Read<Answer: Debug> + Clone>(&mut self, me: &Principal, read: R) -> Option<R::Answer> {
        let answer = self.world.state.read(read.clone()).ok();
        self.oracle.check_answer(me, &read.into(), &answer);
        answer
    }

    /// Carries out a client's request as a session would. The match is exhaustive, so that a new request must be added here.
    fn request(&mut self, me: &Principal, line: &str) {
        let parsed = requests::parse(line, true);
        let request = parsed.request.unwrap_or_else(|refusal| panic!("{line}: {refusal:?}"));
        self.requested.insert(parsed.op.to_string());
        let principal = me.clone();
        let account = me.id;
        let password = PasswordHash::from_stored("$hash");
        let key = None;
        let command = match request {
            Request::Create { name, .. } => Command::Create { name, password: Some(password) },
            Request::Delete => Command::Delete { principal, password_fingerprint: None },
            Request::Passwd { .. } => Command::Passwd { principal, password_fingerprint: None, password },
            Request::Ticket { ends } => {
                Command::Ticket { principal, password_fingerprint: None, ticket: TicketHash([1; 32]), ends }
            }
            Request::Send { to, text } => {
                let context = MessageExtras { mentions: Mentions::of(text.as_str()), ..MessageExtras::default() };
                Command::Send { principal, key, to, text, context }
            }
            Request::Reply { id, text, is_broadcast } => {
                let Some(to) = self.read(me, reads::FindPartner { account, id, key: None }) else { return };
                Command::Send {
                    principal,
                    key,
                    to,
                    text,
                    context: MessageExtras { replies_to: Some(id), is_broadcast, ..MessageExtras::default() },
                }
            }
            Request::Erase { ids } => Command::Erase { principal, key, ids },
            Request::Ack { id } => Command::Ack { principal, key, id, ranges: vec![IdRange::new(MessageId(0), id)] },
            // A replica refuses these before their format.
            Request::Change(
                Change::Unread(_)
                | Change::Archive(_)
                | Change::Star(_)
                | Change::Later(_)
                | Change::Profile(crate::ProfileChange::Status(_)),
            ) if !self.world.state.has_feature(Feature::UnreadMarks) => {
                return;
            }
            Request::Change(change) => Command::Change { principal, key, change },
            Request::CreateLink(request) => {
                let password_fingerprint = PasswordFingerprint::of(Some(&password));
                let link = NewLink { request, password_fingerprint, hash: TicketHash([self.rng.u8(..); 32]) };
                Command::Change { principal, key, change: Change::NewLink(Box::new(link)) }
            }
            Request::CreateIntegration { room, purpose, name } => {
                let password_fingerprint = PasswordFingerprint::of(Some(&password));
                let hash = TicketHash([self.rng.u8(..); 32]);
                let action = IntegrationAction::Create(NewIntegration { purpose, name, password_fingerprint, hash });
                Command::Change {
                    principal,
                    key,
                    change: Change::Integration(Box::new(IntegrationChange { room, action })),
                }
            }
            Request::Redeem { name, .. } => {
                let Ok(links) = self.world.state.links();
                let Some(link) = self.rng.choice(links) else { return };
                Command::Redeem(crate::Redemption { link: link.id, name, password })
            }
            Request::Read { chat, up_to } => {
                let Some(ReadPosition { current_mark, up_to, .. }) =
                    self.read(me, reads::FindReadPosition { account, chat, up_to })
                else {
                    return;
                };
                Command::Mark { marks: Vec::new(), reads: vec![ReadMark { up_to, ..current_mark }] }
            }
            Request::Accept(_) => {
                let Ok(links) = self.world.state.links();
                let Some(link) = self.rng.choice(links) else { return };
                Command::Change { principal, key, change: Change::Acceptance(crate::Acceptance(link.id)) }
            }
            Request::Deliver { .. } | Request::Login { .. } => return self.read_missed(me),
            Request::History { with, page, .. } => {
                return drop(self.read(me, reads::ReadHistory { account, with, page, limit: LIMIT, bytes_max: BYTES }));
            }
            Request::Find(wanted) => {
                // The search index may offer any candidate.
                let ids = (1..=self.world.index).rev().map(MessageId).collect();
                return self.print(me, reads::CheckCandidates { principal, wanted, ids }, |(found, _)| (None, found));
            }
            Request::Chats { after, .. } => {
                return drop(self.read(me, reads::ListChats { principal, after, limit: LIMIT }));
            }
            Request::Thread { id, page, .. } => {
                return self.print(me, reads::SelectThread { account, id, page, limit: LIMIT }, |page| {
                    (Some(page.mailbox), page.ids)
                });
            }
            Request::TopLevel { room, page, .. } => {
                return self.print(
                    me,
                    reads::SelectTopLevel { account, room, page, limit: LIMIT },
                    |(room, ids, _)| (Some(room), ids),
                );
            }
            Request::Activity(wanted) => {
                return drop(self.read(me, reads::ListActivity { account, room: None, wanted }));
            }
            Request::Skim { room, up_to } => {
                Command::Change { principal, key, change: Change::Seen(crate::SeenChange::Skim(room, up_to)) }
            }
            Request::Saved => {
                let ids = |items: Vec<(crate::SavedItem, Name)>| items.iter().map(|(item, _)| item.id).collect();
                return self.print(me, reads::ListSaved { account, after: 0 }, |(items, _)| (None, ids(items)));
            }
            Request::Pins(room) => {
                return self.print(me, reads::SelectPins { account, room }, |pins| (Some(pins.room), pins.ids));
            }
            Request::Incidents { scope, .. } => {
                let Some(ids) = self.read(me, reads::SelectIncidents { account, scope }) else { return };
                return drop(
                    self.read(me, reads::PrintIncidents { account, ids, with_details: true, bytes_max: BYTES }),
                );
            }
            Request::Cards(ids) => {
                return drop(
                    self.read(me, reads::PrintCards { account, ids: ids.as_slice().to_vec(), bytes_max: BYTES }),
                );
            }
            Request::LookBack(wanted) => {
                return drop(self.read(me, reads::PrintLookBack { account, wanted, limit: LIMIT, bytes_max: BYTES }));
            }
            // These neither change a chat nor show a message.
            Request::List { .. }
            | Request::Logout
            | Request::Manual
            | Request::Who { .. }
            | Request::Status
            | Request::Ping { .. }
            | Request::Levels
            | Request::RoomLevels(_)
            | Request::Blocked
            | Request::Rooms { .. }
            | Request::Members { .. }
            | Request::Revoke { .. }
            | Request::Push(_)
            | Request::Contact(_)
            | Request::OnCall { .. }
            | Request::Shifts(_)
            | Request::Schedule(_)
            | Request::JobHeartbeats(_)
            | Request::People { .. }
            | Request::Whois(_)
            | Request::Profile
            | Request::Mentions(_)
            | Request::MentionReach { .. }
            | Request::Threads { .. }
            | Request::Integrations { .. }
            | Request::Groups
            | Request::Traits(_)
            | Request::Newcomers { .. }
            | Request::Links
            | Request::HostSetup
            | Request::Link(_)
            | Request::Codes
            | Request::Company(_)
            | Request::WatchTyping(_)
            | Request::Typing { .. }
            | Request::ArchivedRooms { .. }
            | Request::UnreadMarks
            | Request::Stars
            | Request::Versions(_)
            | Request::Help
            | Request::Device(_)
            | Request::Quit => return,
        };
        self.commit(&command);
    }

    /// Runs a read, and then fetches the messages that it has selected. `selected` returns their mailbox and their ids.
    fn print<R: Read<Answer: Debug> + Clone>(
        &mut self,
        me: &Principal,
        read: R,
        selected: impl FnOnce(R::Answer) -> (Option<AccountId>, Vec<MessageId>),
    ) {
        let Some((mailbox, ids)) = self.read(me, read).map(selected) else { return };
        self.read(me, reads::PrintMessages { account: me.id, mailbox, ids, noted: 0, bytes_max: BYTES });
    }

    fn read_missed(&mut self, me: &Principal) {
        let account = me.id;
        let shown = ShownRanges::default();
        self.read(
            me,
            reads::ReadUndelivered {
                account,
                shown,
                again_after: None,
                counts_left: true,
                limit: LIMIT,
                bytes_max: BYTES,
            },
        );
        self.read(me, reads::ReadFeed { account, after: MessageId(0), limit: LIMIT, bytes_max: BYTES });
        self.read(me, reads::SummarizeUnread { account });
    }
}

#[test]
fn no_mix_of_requests_loses_a_message_or_reveals_a_private_chat() {
    let mut requested = BTreeSet::new();
    let mut observed = BTreeSet::new();
    for seed in 0..SEEDS {
        let mut run = Run::new(seed);
        for _ in 0..STEPS {
            run.act();
        }
        requested.append(&mut run.requested);
        observed.append(&mut run.oracle.observed);
    }
    for line in requests::help_lines() {
        let name = line.split('|').nth(1).expect("the name follows the number");
        assert!(requested.contains(name), "{name} is never requested");
    }
    assert_eq!(observed, oracle::OBSERVATIONS.into(), "the runs must reach every case");
}

#[test]
#[should_panic(expected = "is gone from")]
fn the_search_finds_the_lost_rooms_of_format_15() {
    for seed in 0..SEEDS {
        let mut run = Run::new(seed);
        run.world.state.set_format(Feature::Safeguards.format() - 1);
        for _ in 0..STEPS {
            run.act();
        }
    }
}
