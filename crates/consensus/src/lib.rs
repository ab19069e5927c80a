//! The consensus algorithms of Plainsong: how replicas agree on a log that is the same everywhere, whatever crashes. This crate depends on
//! no other crate of Plainsong.
//!
//! # The problem
//!
//! A message that was answered with `ok` must outlive the disk it was first written to. So every change goes into a log of which each
//! replica keeps a copy, and is answered when a majority of the disks holds it. The rest of this crate is about three questions that this
//! raises: who decides the order (elections), what may be called decided (commit), and whose disks count (membership). The answers are
//! those of Raft (Ongaro and Ousterhout, 2014; Ongaro's dissertation for pre-votes, hand-over, reads and membership), except where a
//! sentence below says that they are our own.
//!
//! Everything here is pure. A [`Node`] is told one [`Input`] at a time and hands out [`Output`]s, in the order in which they have to be
//! done; it uses no clock, randomness, disk or network. So a whole cluster runs inside one test, from one seed (`crates/sim`), and every
//! exchange of messages can be written down (`tests/golden`).
//!
//! # How it works
//!
//! **Founding** ([`founding`]; our own). A blank replica cannot know whether it is new or was wiped, so alone it
//! neither votes nor leads. When *every* replica of the configuration is linked and blank, the lowest id writes the
//! founding record, entry 1 of every log; the others copy it. A replica that has seen that all hold it, or that one is
//! sealed, is sealed, too. Only sealed replicas vote.
//!
//! **Elections** (`election`). Time is cut into terms, each with at most one leader. A follower that hears of no
//! leader asks for pre-votes, which change nothing anywhere; with a majority of them it enters the next term, votes
//! for itself, and asks for votes. A voter gives one vote a term, durably before it says so, and only to a log that
//! holds at least what its own does. So a leader holds all that was ever committed: the majority that committed it
//! and the majority that voted share a replica.
//!
//! **Replication** (`followers`, `appends`). A leader only appends. Each append names the entry before it; a follower
//! whose log differs there refuses, with a hint that skips a whole term, and drops what contradicts the leader. So
//! if two logs have an entry of the same index and term, they agree up to it. While the logs are known to meet,
//! appends follow each other without waiting; the leader's own disk writes at the same time as the followers'.
//!
//! **Commit.** An entry is committed once a majority holds it on stable storage and it is of the leader's own term;
//! earlier entries are committed with it, never by being counted (figure 8 of the paper:
//! `tests/golden/figure_8.txt`). So a leader opens its term with an empty entry. A follower learns of a commit from
//! appends and heartbeats, and believes it only as far as *this* leader has verified its log. A replica applies only what is on
//! its own disk.
//!
//! **Tickets** (`ticket`; our own). "Durable" is a claim about a disk that answers late. Every batch carries a ticket, a truncation voids
//! the claims of those that are out, and the frame that acknowledges takes a [`DurableIndex`], which only confirmed tickets create: to
//! acknowledge before the fsync does not compile. Frames that depend on term and vote wait in `deferred` until those are durable.
//!
//! **Snapshots** (`snapshot`). The log may be cut up to its *base*, an entry that the durable state includes. A
//! follower that lacks entries before it is offered a copy of the state. It fetches the copy outside the core, and starts again
//! with a log that begins after it.
//!
//! **Reads.** A linearizable read takes the commit index, waits for a round of heartbeats begun *afterwards* to come
//! back from a majority, and then for the state to have applied that far. A leader of the past gets no such round.
//! No promise rests on a clock.
//!
//! **Wiped disks** (our own). A voter is an id in one incarnation of its disk. A replica that lost its disk comes
//! back as another member, learns, and votes after the leader has committed the removal of the old incarnation and
//! then the addition of the new one: one voter at a time, so that any two majorities in a row intersect. A disk
//! that was put back from a copy has forgotten what it said under its old name; the others remember the highest
//! boot count they have seen of each incarnation, and refuse it.
//!
//! **Members** (`members`, `change`; Ongaro's dissertation, section 4, single-server changes). A replica joins as a
//! learner, and votes by an entry once it has caught up; it is removed by an entry, whether it lives or not. One voter
//! at a time, in force when appended, and only after an entry of the leader's own term is committed and no other change
//! is on its way. From the first such entry on, the log has the addresses of all members. Replicas that do not vote get only
//! what is committed (our own; the reason is at `CommitQuorum::sendable`).
//!
//! **Exactly once** (`replica::requests::write_queue`; our own). What a replica proposes is a numbered stream. The state applies `n` only
//! after `n - 1`, so the whole of what is unresolved is sent again after each change of leader, and nothing
//! doubles.
//!
//! # What always holds
//!
//! | Invariant | Asserted in |
//! |---|---|
//! | one vote a term; terms never fall | `Node::set_hard_state` |
//! | one leader a term | `Node::follow_leader` |
//! | a candidate has voted for itself, durably | `Node::on_own_vote_durable` |
//! | logs have no gaps; terms never fall along them | [`Log::append`] |
//! | what is committed is never truncated | `CommonState::truncate_from` |
//! | no replica commits beyond its own log | `CommonState::commit_to` |
//! | the state applies what it was handed, and no more | `ApplyTracker::applied_to`, `CommonState::new` |
//! | the log begins within what the state has applied | `CommonState::new`, `Node::cut` |
//! | the founding record is never replaced | `Log::truncate_from`, `CommonState::join_as_learner` |
//! | a ticket is confirmed only if it was issued | [`Tickets::confirm_ticket`] |
//!
//! What no single replica can assert (logs agree, nothing acknowledged is lost, reads are current, and in the end
//! all replicas agree again) is checked from outside, by `crates/sim/src/checkers`.
//!
//! # What is left out, and its price
//!
//! - *Serving down to the last replica*: a majority must live. Where crashes are the only faults, [`primary_backup`] does
//!   without one.
//! - *Joint changes of membership*: one voter comes or goes at a time, so that replacing all of five takes ten entries.
//! - *Leases.* Every read costs a round of heartbeats, shared by all reads that wait for one.
//! - *A disk lost while the cluster is being founded*, after the record was written and before any replica was sealed,
//!   leaves a record that can never be sealed: wipe all and found again; nothing was promised yet.
//! - *Old copies are known by their boot count*: one that was made since the last start, or was itself started as
//!   often as the original, is not recognised (unless it lacks what this leader saw acknowledged). Do not restore a
//!   replica's disk from a copy: wipe it.
//! - *A wiped majority.* What is lost from more than half of the disks may be lost; nothing here repairs that, and
//!   nothing goes on by itself. An operator may leave it behind: `refounding`.
//!
//! # How to read it
//!
//! The top level of the crate has what both modes share. `types` and [`Frame`] are the vocabulary, and `contract` is what a node is told,
//! and what it hands out. `common` is what each node owns: its `log`, with the tickets, and its [`founding`]. `followers`, with `progress`
//! and `rounds`, is what each leader does. [`limits`] bounds every loop and queue.
//!
//! The modes differ in which replica leads, and in which must hold an entry. `quorum` is the mode described above: the [`Node`], its roles
//! (`role`), and its handling of messages (`election`, `follower`, `leader`, `reads`, `snapshot`, `members`). [`primary_backup`] is the
//! other one. [`mode`] selects.

mod change;
mod common;
mod contract;
mod followers;
pub mod founding;
mod frame;
pub mod limits;
mod log;
pub mod majority;
pub mod mode;
pub mod primary_backup;
mod progress;
mod quorum;
mod rounds;
mod types;
mod view;

pub use change::{ChangeRefusal, ChangeVerdict, MemberChange};
pub(crate) use common::CommonState;
pub use contract::{Input, NodeRole, NodeStatus, Output, Reader, Settings};
pub(crate) use followers::{CommitQuorum, Followers};
pub use founding::refounding::{NotFounded, refound};
pub use frame::Frame;
pub use log::Log;
pub use log::stored::{Base, Batch, Checkpoint, LogStartup, Recovered, Snapshot, start};
pub use log::ticket::{DurableIndex, Tickets};
pub use quorum::node::Node;
pub(crate) use rounds::Requester;
pub use types::*;
pub use view::{VIEW_NUMBER_MAX, View, ViewFrame, ViewId, Views};
