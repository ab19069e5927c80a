//! How log and state can change after version 0.2.0.
//!
//! A release may add kinds of entries, and the tables that they need. Each such addition is a numbered *format*: 1 for the first one, and
//! so on ([`Format`]). An entry of a new kind may follow only after the entry `allow|<format>`. The leader writes that entry when every
//! voter has reported that it can read the format (`replica::cluster::formats`). The state creates the tables of a format when it applies
//! that entry. So
//! - before the first use of a format, each replica can return to the previous release: neither log nor state contains anything new;
//! - afterwards, the log says in one place what a build must support.
//!
//! A cluster that is new has no previous release: its founding record allows what all founders read.
//!
//! # To add a kind of entry
//! 1. Add a [`Feature`] with the unreleased format. Its tables belong in `state/tables` of `plainsong-storage`.
//! 2. Return it from the change's `Rule::feature`, or from `required_feature` for another command. Until its format is allowed, such a
//!    request is refused.
//!
//! A feature can also change the rules for requests that exist already: they ask [`chat::StorageBase::has_feature`]. Then `wanted_feature`
//! returns it. Until its format is allowed, such a request has the effect that it had before.
//!
//! The effect of an entry on the state, and the printed form of its outcome, never change: replicas compare digests of it. A released
//! format never changes either.

use std::sync::OnceLock;

use chat::{AccountChange, ActivityKind, Command, Feature, ImportStep, MessageExtras, NEWEST_FORMAT};
use plainsong_consensus::{Format, Founding};

/// The log formats that a build knows beyond version 0.2.0, and which commands depend on them.
#[derive(Clone, Copy, Debug)]
pub struct Formats {
    /// The newest format that the build can read.
    pub newest: Format,
    /// Returns the format that must be allowed before a command may enter the log.
    pub needs: fn(&Command) -> Format,
    /// Returns the format whose newer rules a command should get, although it also works without them.
    pub wants: fn(&Command) -> Format,
}

/// Returns the first format that has `feature`.
#[inline]
pub const fn format_of(feature: Feature) -> Format {
    Format(feature.format())
}

// Consensus does not depend on the chat, so it has its own name for this format.
const _: () = assert!(Founding::WITH_FORMAT.0 == Feature::FoundingFormat.format());

/// Returns the newest feature without which `command` cannot enter the log.
fn required_feature(command: &Command) -> Option<Feature> {
    Some(match command {
        Command::Send { context, .. } if context.is_broadcast => Feature::Followers,
        Command::Send { context, .. } if context.file.is_some() => Feature::Files,
        Command::Send { context, .. } if *context != MessageExtras::default() => Feature::MessageFacts,
        Command::Change { change, .. } => change.feature()?,
        Command::Pushed(_) => Feature::WebPush,
        Command::Forget => Feature::Forget,
        Command::RevokeLinks => Feature::Safeguards,
        Command::FirstAdminLink(_) => Feature::FirstAdmin,
        Command::Import(record) => match &record.step {
            ImportStep::Account { display_name: Some(_), .. } => Feature::Profiles,
            ImportStep::Room { is_archived: true, .. } => Feature::ArchivedRooms,
            ImportStep::Message(message) if message.is_broadcast => Feature::ImportedBroadcasts,
            step if step.needs_traces() => Feature::ImportTraces,
            _ => Feature::Import,
        },
        Command::Company(entry) if entry.label.is_some() => Feature::CompanyLabels,
        Command::Company(_) => Feature::CompanyLogin,
        Command::Redeem(_) => Feature::Links,
        Command::Paging(entry) => entry.feature(),
        Command::Phone(entry) => entry.feature(),
        Command::Operator { change: AccountChange::Admin(_), .. } => Feature::Profiles,
        Command::Operator { change: AccountChange::CloseById(_) | AccountChange::Owner(_), .. }
        | Command::OperatorErase(_) => Feature::Moderation,
        Command::Operator { change: AccountChange::EndRoom, .. } => Feature::OperatorEndsRoom,
        Command::Operator { change: AccountChange::Suspend | AccountChange::Resume, .. } => Feature::Suspension,
        Command::ActivityRecord { activity_kind: ActivityKind::TicketUsed, .. } => Feature::Devices,
        Command::ActivityRecord { .. } => Feature::Activity,
        _ if command.password_fingerprint().is_some() => Feature::PasswordFingerprints,
        _ => return None,
    })
}

/// Returns the newest feature whose rules `command` should get.
fn wanted_feature(command: &Command) -> Option<Feature> {
    Some(match command {
        Command::Change { change, .. } => change.wanted_feature()?,
        Command::Send { to, context, .. } if context.replies_to.is_some() && to.is_room() => Feature::Followers,
        Command::Send { context, .. } if context.mentions.has_alias_of_all() => Feature::AliasesOfAll,
        Command::Create { name, .. } | Command::Operator { name, change: AccountChange::Create(_), .. }
            if name.is_alias_of_all() =>
        {
            Feature::Safeguards
        }
        Command::Delete { .. }
        | Command::Import(_)
        | Command::Operator {
            change:
                AccountChange::Close
                | AccountChange::CloseById(_)
                | AccountChange::Suspend
                | AccountChange::Admin(true)
                | AccountChange::Owner(_),
            ..
        } => Feature::Safeguards,
        _ => return None,
    })
}

/// The formats that a test has set for this process in place of the released ones.
static OVERRIDDEN: OnceLock<Formats> = OnceLock::new();

impl Formats {
    /// The formats of this release.
    pub const RELEASED: Self = Self {
        newest: Format(NEWEST_FORMAT),
        needs: |command| required_feature(command).map_or(Format(0), format_of),
        wants: |command| wanted_feature(command).map_or(Format(0), format_of),
    };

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
