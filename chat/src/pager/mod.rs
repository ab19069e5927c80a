//! The pager: it turns alerts into incidents, and wakes people until one of them answers.
//!
//! An *alert* comes from a monitor. An *incident* tracks it, and is a message in a room with a state. A *page* tries to wake one person.
//!
//! ```text
//!              trigger, or a missed heartbeat
//!                          v
//!    paged (a step) <- triggered -- acknowledge --> acknowledged
//!                          |     <-- escalate, or the acknowledgement expires
//!                          v
//!                       resolved (from both states)
//! ```
//!
//! # Three rules decide what pages
//!
//! 1. Every outage that still lasts pages, and a recovery ends only what began before it: [`intake::outages`].
//! 2. An answer covers what was firing when it was given, at that severity: [`incidents::coverage`].
//! 3. What is more urgent than a person's last page rings at once: [`incidents::pauses`].
//!
//! Each is a function without a storage. All compare severities by their [`Urgency`]. Older log entries keep the rules in [`frozen`].
//!
//! # The subjects
//!
//! [`intake`] decides what a *notification* does. A monitor sends each one to several hosts and repeats it, and a stalled host passes it on
//! late, so the log has copies, in any order. A *deduplication key* ties the notifications about one alert to one incident. A job that
//! stops reporting opens an incident too.
//!
//! [`incidents`] escalate in *steps*. Each step pages one person, and makes the next one due after the room's `escalate`. An
//! acknowledgement stops that for a while. An alert that *flaps* has one incident after another, so a record outlives each and passes its
//! escalation and its snooze on.
//!
//! [`schedule`] says whom a step pages: the rotation, changed by overrides and absences, and its targets. During a *hold*, which is
//! maintenance or the time outside the paging hours, steps stay due and page nobody.
//!
//! [`phones`] has each person's contacts, and what a page says. A *tap* on the page comes back through ntfy or Pushover, and acknowledges
//! only what that page has shown.
//!
//! [`callers`] page a room of which they are no members, and are told who answers.
//!
//! A replica without a majority pages [`alone`].
//!
//! [`health`] reads whether a room can page, and [`notices`] tell the room when that changes. [`direct_messages`] reach one person.
//!
//! Each folder has the rules and queries of its subject. [`request`] and [`leader_entries`] dispatch to them, and [`queries`]
//! collects what answers a read.
//!
//! # The rules store deadlines, and the leader acts
//!
//! A rule must have the same effect on every replica, so it reads no clock and no time zone database, and sends nothing. It stores a
//! [`Timer`]. The leader reads which timers have run out ([`due_work`]), works out who is on call, pages, and only then logs what it did
//! ([`leader_entries`]). A leader that dies in between leaves the step due, and its successor pages again. So a page can come twice, but
//! is not lost. Each such entry names the *version* of what it ends, and has no effect if a person or another leader was faster. The
//! leader's side is in `crates/replica/src/replica/paging`.
//!
//! # The rest of the chat
//!
//! The pager builds on the core, and on its stored types, which are in the bottom layer. **It must not know a request as it is typed, or
//! any command.** The chat's requests tell it through [`chat_changes`], for example when a member leaves.

pub(crate) mod alone;
mod arguments;
mod callers;
mod calls;
pub(crate) mod chat_changes;
mod conversions;
mod departures;
pub(crate) mod direct_messages;
mod due_work;
mod fields;
mod frozen;
pub(crate) mod health;
pub(crate) mod incidents;
pub(crate) mod intake;
mod leader_entries;
mod notices;
pub(crate) mod phones;
pub(crate) mod queries;
mod recovery;
mod request;
pub(crate) mod schedule;
#[cfg(test)]
mod tests;

pub use crate::storage::pager::*;
pub use crate::types::pager::*;
pub use alone::names::FIRST_DRAFT_INDEX;
pub use arguments::{
    AlertText, DraftRotation, IncidentScope, IncidentSelector, JobAction, LookBack, NamedTargets, PagingSetting,
    Period, ShiftsRequest, Until,
};
pub use callers::{CallableRoom, CallableSearch};
pub use due_work::DueWork;
pub use health::cluster_reports::{ClusterCondition, ClusterReport, ReportedIncident, ReportedState};
pub use health::held_rooms::HeldRooms;
pub use health::problems::PagingProblem;
pub use health::readiness::{PagedPerson, PagedPhone, RoomReadiness, Team};
pub use incidents::answers::IncidentAnswer;
pub use incidents::coverage::{Addition, Coverage, ECHO_WAIT_MILLIS, Firing, FlapSnooze, Observation, Rating};
pub use incidents::look_back::LookBackAnswer;
pub use incidents::pauses::{BundlingPause, SHORT_PAUSE_MILLIS};
pub use incidents::steps::PageReport;
pub use intake::monitors::MonitorRequest;
pub use intake::outages::{Decision, KeyHistory, Latest, Notification, Novelty, Original, Says, SenderKind, Statement};
pub use leader_entries::{LeaderEntry, LeaderRecord};
pub use phones::confirmation::ConfirmedPage;
pub use phones::contact_request::{ContactAction, ContactChange, ContactRequest};
pub use phones::due_notices::DueNotice;
pub use phones::entries::PhoneEntry;
pub use phones::page_summary::{LonePage, PageLine, PageSummary, WaitingIncidents};
pub use phones::queries::{OwnContacts, RingingStatus};
pub use phones::test_requests::{DueTest, TESTED_DAYS, TestRequest};
pub use phones::unreached::{Unreached, UnreachedIncident};
pub use queries::{Due, OnCallDetails};
pub use recovery::last_recovery;
pub use request::PagingRequest;
pub use schedule::absences::ScheduleChange;
pub use schedule::entries::{EntryOrigin, ScheduleEntries};
pub use schedule::handoffs::{Handoff, PagingWay, ScheduleNews};
pub use schedule::held::HoursFor;
pub use schedule::holds::{HoldChange, HoldRequest};
pub use schedule::room_schedule::Schedule;
pub use schedule::targets::{Skip, SkipCause, Target, TargetKind, Targets};
