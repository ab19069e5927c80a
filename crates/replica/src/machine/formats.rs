//! How log and state change between releases.
//!
//! A release may add kinds of entries, rules, and the tables that they need. Its additions are a numbered *format* ([`Format`]), which
//! applies from the entry `allow|<format>` on. The state creates the tables of a format when it applies that entry. So the log says in one
//! place what a build must support. `replica::cluster::formats` decides when that entry is written.
//!
//! A cluster that is new has no previous release: its founding record allows what all founders read.
//!
//! # To add a kind of entry
//! 1. Add a [`Feature`] with the unreleased format. Its tables belong in `state/tables` of `plainsong-storage`.
//! 2. Return it from the change's `Rule::feature`, or from `required_feature` for another command. Until its format is allowed, such a
//!    request is refused.
//!
//! A feature can also change the rules for requests that exist already: they ask [`chat::StorageBase::has_feature`]. Such a request is never
//! refused. Until the format is allowed, it has the effect that it had before.
//!
//! The effect of an entry on the state, and the printed form of its outcome, never change: replicas compare digests of it. A released
//! format never changes either.

use std::sync::OnceLock;

use chat::pager::{LeaderEntry, LeaderRecord};
use chat::{AccountChange, Command, FLOOR_FORMAT, Feature, NEWEST_FORMAT};
use plainsong_consensus::Format;

/// The oldest format at which a cluster serves. Every replica that passes the handshake reads it.
pub const FLOOR: Format = Format(FLOOR_FORMAT);

/// The log formats that a build knows, and which commands depend on them.
#[derive(Clone, Copy, Debug)]
pub struct Formats {
    /// The newest format that the build can read.
    pub newest: Format,
    /// Returns the format that must be allowed before a command may enter the log.
    pub needs: fn(&Command) -> Format,
}

/// Returns the first format that has `feature`.
#[inline]
pub const fn format_of(feature: Feature) -> Format {
    Format(feature.format())
}

/// Returns the feature after [`FLOOR`] without which `command` cannot enter the log.
fn required_feature(command: &Command) -> Option<Feature> {
    match command {
        Command::Change { change, .. } => change.feature(),
        Command::Operator { change: AccountChange::MakePrivate, .. } => Some(Feature::RestoredPrivacy),
        Command::Kept(_) => Some(Feature::PagingAlone),
        Command::Paging(LeaderEntry { record: LeaderRecord::AskForTest(_), .. }) => Some(Feature::TestRequests),
        _ => None,
    }
}

/// The formats that a test has set for this process in place of the released ones.
static OVERRIDDEN: OnceLock<Formats> = OnceLock::new();

impl Formats {
    /// The formats of this release.
    pub const RELEASED: Self =
        Self { newest: Format(NEWEST_FORMAT), needs: |command| required_feature(command).map_or(FLOOR, format_of) };

    /// Returns the formats that this process knows: the released ones, unless a test has replaced them.
    pub fn for_this_process() -> Self {
        *OVERRIDDEN.get().unwrap_or(&Self::RELEASED)
    }

    /// Makes this process use these formats, as a later release might, for tests of an upgrade. Call it before anything else; only the
    /// first call has an effect.
    pub fn override_for_test(self) {
        // A second call changes nothing, as promised.
        let _ = OVERRIDDEN.set(self);
    }
}
