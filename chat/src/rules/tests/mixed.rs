//! Mixes all requests, the operator's commands and imports at random, and checks two properties after each:
//! - a message disappears only through a request that names it, its author or its room, or through retention;
//! - nobody reads a private chat that they were not given.

mod actions;
mod oracle;

use std::collections::BTreeSet;

use fastrand::Rng;

use super::*;
use crate::requests::{self, Request};
use crate::{
    Answer, Feature, IntegrationAction, IntegrationChange, Mentions, MessageExtras, NewIntegration, NewLink,
    PagingAnswer, PagingQuery, PeopleAnswer, PeopleQuery, Query, ShownRanges, TicketHash, answer,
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

    /// Runs a query on behalf of `me`, and checks what its answer reveals.
    fn read(&mut self, me: &Principal, query: &Query) -> Answer {
        let Ok(answer) = answer(&self.world.state, query);
        self.oracle.check_answer(me, query, &answer);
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
                let Answer::Partner(to) = self.read(me, &Query::Partner { account, id, key: None }) else { return };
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
            Request::Change(Change::Unread(_) | Change::Archive(_))
                if !self.world.state.has_feature(Feature::UnreadMarks) =>
            {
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
                let Answer::Read { current_mark, up_to, .. } = self.read(me, &Query::Read { account, chat, up_to })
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
                return self.read_all(me, Query::History { account, with, page, limit: LIMIT, bytes_max: BYTES });
            }
            Request::Find(wanted) => {
                // The search index may offer any candidate.
                let ids = (1..=self.world.index).rev().map(MessageId).collect();
                return self.read_all(me, Query::Among { principal, wanted, ids });
            }
            Request::Chats { after, .. } => return self.read_all(me, Query::Chats { principal, after, limit: LIMIT }),
            Request::Thread { id, page, .. } => {
                return self.read_all(me, Query::Thread { account, id, page, limit: LIMIT });
            }
            Request::TopLevel { room, page, .. } => {
                return self.read_all(me, Query::TopLevel { account, room, page, limit: LIMIT });
            }
            Request::Activity(wanted) => {
                return self.read_all(me, Query::Activity(crate::ActivityQuery { account, room: None, wanted }));
            }
            Request::Skim { room, up_to } => {
                Command::Change { principal, key, change: Change::Seen(crate::SeenChange::Skim(room, up_to)) }
            }
            Request::Pins(room) => return self.read_all(me, Query::People(PeopleQuery::Pins { account, room })),
            Request::Incidents { scope, .. } => {
                return self.read_all(me, Query::Paging(PagingQuery::IncidentIds { account, scope }));
            }
            Request::Cards(ids) => {
                let query = PagingQuery::Cards { account, ids: ids.as_slice().to_vec(), bytes_max: BYTES };
                return self.read_all(me, Query::Paging(query));
            }
            Request::LookBack(wanted) => {
                let query = PagingQuery::LookBack { account, wanted, limit: LIMIT, bytes_max: BYTES };
                return self.read_all(me, Query::Paging(query));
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
            | Request::Help
            | Request::Device(_)
            | Request::Quit => return,
        };
        self.commit(&command);
    }

    /// Runs a query, and then fetches the messages whose ids it returns.
    fn read_all(&mut self, me: &Principal, query: Query) {
        let account = me.id;
        let rest = |mailbox, ids| Query::HistoryRest { account, mailbox, ids, noted: 0, bytes_max: BYTES };
        let next = match self.read(me, &query) {
            Answer::SearchResult { found, .. } => rest(None, found),
            Answer::Thread { mailbox, ids, .. } | Answer::TopLevel { room: mailbox, ids, .. } => {
                rest(Some(mailbox), ids)
            }
            Answer::People(PeopleAnswer::Pins { room, ids, .. }) => rest(Some(room), ids),
            Answer::Paging(PagingAnswer::IncidentIds(ids)) => {
                Query::Paging(PagingQuery::IncidentLines { account, ids, with_details: true, bytes_max: BYTES })
            }
            _ => return,
        };
        self.read(me, &next);
    }

    fn read_missed(&mut self, me: &Principal) {
        let account = me.id;
        let shown = ShownRanges::default();
        self.read(
            me,
            &Query::Undelivered {
                account,
                shown,
                again_after: None,
                counts_left: true,
                limit: LIMIT,
                bytes_max: BYTES,
            },
        );
        self.read(me, &Query::Feed { account, after: MessageId(0), limit: LIMIT, bytes_max: BYTES });
        self.read(me, &Query::UnreadSummary(account));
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
