//! The actors. Apart from `server`, this is the only code that uses actix. Each passes its messages to pure code, and carries out the
//! actions that this requests.
//!
//! | actor | owns | arbiter |
//! |---|---|---|
//! | [`replicator::Replicator`] | the one [`plainsong_replica::replica::Replica`]; the data links | serving |
//! | [`session`] | one client connection | serving |
//! | [`heartbeat::Heartbeat`] | the heartbeat links: which replicas are alive | heartbeat |
//! | [`election::Election`] | when to campaign | heartbeat |
//! | [`web`] | HTTP connections, until they end or become sessions | serving |
//! | [`store`](threads::store) | the one writer of `log.db`, and the one of `state.db` | their own threads |
//! | [`prefetching`](threads::prefetching) | reads ahead what queries need from the disk | its own threads |
//! | [`checkpoint`](threads::checkpoint) | copies `state.db`'s write-ahead log into the file, and syncs it | its own thread |
//! | [`disk_space`](threads::disk_space) | the reserve for a full disk | its own thread |
//! | [`files`](threads::files) | the files that are attached to messages | two threads |
//! | [`away_command`](threads::away_command) | the programs for accounts that are away | its own thread |
//! | [`paging_command`](threads::paging_command) | the programs that page people | its own thread |
//! | [`kept`](threads::kept) | the files of kept alerts; their offers to peers | two threads |
//! | [`watchdog`](threads::watchdog) | the requests to `oncall.watchdog_url` | its own thread |
//! | [`phones`] | connections to ntfy and Pushover | its own thread |
//! | [`push`] | connections to push services | its own thread |
//! | [`transfer`](threads::transfer) | snapshots that are created or fetched | its own thread |
//! | [`compaction`](threads::compaction) | the archive, and the base state | its own thread |
//! | [`hasher`](threads::hasher) | the queue of passwords; Argon2id | serving; its own threads |
//! | [`bodies`](threads::bodies) | converts long bodies of `POST` to texts | its own thread |
//! | [`matcher`](threads::matcher) | searches for `list`, `who` and `find`; the search index | its own thread |
//!
//! Every queue has a bound, and a rule for when it is full:
//!
//! | from → to | carries | bound | when full |
//! |---|---|---|---|
//! | every port → its client | output, in an [`OutputBuffer`](plainsong_bounds::OutputBuffer) | 32 KiB, or one line more | no more output is produced |
//! | Session → Replicator | requests, as [`Event`](plainsong_replica::replica::events::Event)s | the session's window of unanswered requests | the session stops reading its socket |
//! | Replicator → Session | [`messages::SessionUpdates`] | one per turn; answers: the window; pushes: one batch applied | the session falls behind and reads its mailbox |
//! | web port → Replicator | [`messages::ConditionRequest`] | one per connection | the client waits |
//! | web port → another replica | a monitor's request | [`links::relay::CALLS_MAX`] for each replica | it waits, and the next replica is asked |
//! | web port → bodies | a long body | [`BYTES_MAX`](crate::http::bodies::BYTES_MAX) | a body of the user that holds the most is cut off |
//! | Session → Hasher | [`threads::hasher::HashJob`] | one per connection, [`JOBS_MAX`](plainsong_replica::replica::fair_use::hash_queue::JOBS_MAX) in all | a job of the share with the most jobs is refused |
//! | Session → Matcher, and back | a search; [`messages::JobEnded`] | 256 jobs | `retry\|BUSY` for the newest job of the user with the most jobs |
//! | Replicator → Store (log) | [`LogJob`](plainsong_replica::replica::events::LogJob) | batches: the in-flight windows of followers and the origins' windows | proposals are held, then refused |
//! | Replicator → Store (state) | [`StateJob`](plainsong_replica::replica::events::StateJob) | `APPLYING_BYTES_MAX`; queries: `QUERIES_IN_FLIGHT_MAX` | the core hands over no more |
//! | Replicator → state, no message | [`threads::store::StateAccess::apply`] | 32 entries that touch 64 messages, if all earlier jobs are answered | they are sent as a job |
//! | Replicator → prefetching threads | a query, before the state gets it | `PREFETCHES_MAX` | users share the threads |
//! | Replicator → Transfer | [`TransferJob`](plainsong_replica::replica::events::TransferJob) | chunks that were asked for: `CHUNKS_REQUESTED_MAX` per follower | its fetcher asks for no more |
//! | Replicator → file threads | [`FileJob`](plainsong_replica::replica::events::FileJob) | two files per replica; one part of each on a LAN, up to 64 from a distant replica | its fetcher asks for no more |
//! | Replicator → away command | an account that is away | `RUNNING_COMMANDS_MAX` | the next one waits |
//! | Replicator → push | a push | [`ATTEMPTS_MAX`](plainsong_replica::replica::notifications::pushes::ATTEMPTS_MAX) | the next one waits |
//! | Replicator → push | a test notification | [`OPEN_TESTS_MAX`](plainsong_replica::replica::notifications::test_notifications::OPEN_TESTS_MAX) | `BUSY` |
//! | Replicator → kept | a file to write; an offer | [`KEPT_BYTES_MAX`](plainsong_replica::replica::alone::KEPT_BYTES_MAX); one offer | the entry stays only in memory |
//! | Replicator → paging command | a page | [`COMMANDS_MAX`](plainsong_replica::replica::paging::COMMANDS_MAX) | the next one waits |
//! | Replicator → push | the pushes of a page | those of [`PAGES_MAX`](plainsong_replica::replica::paging::PAGES_MAX) pages; [`push::PAGE_PUSHES_MAX`] are sent at once | the next one waits, and fails after 15 s |
//! | web port → file threads | a part of a file | one per connection | the client waits |
//! | Replicator → compaction thread | the entries that may be compacted | 1 | the next one waits |
//! | Store (state) → checkpoint thread | there was a commit; up to where to sync | one per commit | — |
//! | all threads → Replicator | [`Event`](plainsong_replica::replica::events::Event) | one for each job | — |
//! | Replicator → a link | lines that its socket does not take, in its [`links::open_link::Outbox`] | the follower's in-flight window, the origin's window | `LINK_OUT_BYTES_MAX`: the link is cut |
//! | the link's reader → Replicator | [`links::open_link::LinkMessage`] | one chunk of the socket (`send().await`) | the socket is not read |
//! | listener → Replicator | [`links::operator::OperatorCall`] | [`links::peer_listener::ADMINS_MAX`] conversations, each with at most two calls | the caller must ask again |
//! | Replicator → dialers, links | [`directory::MemberDirectory`] | a watch: the newest | — |
//! | Heartbeat ⇄ Replicator | heartbeats and their answers; which runs to watch, proven deaths | one tick | the next round replaces a heartbeat that does not fit |
//! | Heartbeat → Election | which replicas are alive, evidence | one per change | — |
//! | Replicator → Election | a sign of the leader, status | one per turn, at most one each few ms | — |
//! | Election → Replicator | campaign, leader lost, check the quorum | one for each timer | — |
//!
//! No handler waits. A request that must wait until its entry is applied is a row in a table.

pub mod clients;
pub mod directory;
pub mod election;
pub mod envelope;
pub mod heartbeat;
pub mod links;
pub mod messages;
mod page_text;
pub mod phones;
pub mod push;
pub mod replicator;
#[cfg(test)]
mod replicator_tests;
pub mod session;
mod stopwatch;
#[cfg(test)]
mod testkit;
pub mod threads;
mod timer;
pub mod web;
