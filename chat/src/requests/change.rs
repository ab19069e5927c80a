//! State changes that an account requests, and that an idempotency key makes safe to repeat. To add one, implement [`Rule`] for a new type,
//! and add a row to `changes!`.

use std::fmt::{self, Write};

use super::activity::SeenChange;
use super::admin::acceptance::Acceptance;
use super::admin::actions::AdminAction;
use super::admin::links::NewLink;
use super::choices::ChoiceRequest;
use super::integrations::changes::IntegrationChange;
use super::later::LaterRequest;
use super::message_changes::MessageRequest;
use super::pictures::PictureChange;
use super::pins::PinRequest;
use super::profiles::ProfileChange;
use super::pruning::PruneBlocks;
use super::rooms::archive::ArchiveRequest;
use super::rooms::changes::RoomRequest;
use super::stars::StarRequest;
use super::threads::followers::FollowRequest;
use super::tickets::devices::LabelChange;
use super::tickets::lingering::LingeringSignOut;
use super::tickets::push::PushChange;
use super::unread_marks::UnreadRequest;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::{ErrCode, OkLine, Refusal};
use crate::pager::{ContactChange, HoldRequest, IncidentAnswer, MonitorRequest, PagingRequest, ScheduleChange};
use crate::storage::Storage;
use crate::types::{Name, Principal, RoomChange};

macro_rules! changes {
    ($($(#[$doc:meta])* $variant:ident($type:ty),)*) => {
        /// A change to a room, a message, or an account's settings, which that account requests.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Change {
            $($(#[$doc])* $variant($type),)*
        }

        impl Change {
            pub(crate) fn read(op: &str, args: &str) -> Option<Self> {
                None$(.or_else(|| <$type>::read(op, args).map(Self::$variant)))*
            }

            pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
                match self { $(Self::$variant(change) => change.write(out),)* }
            }

            pub(crate) fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
                match self { $(Self::$variant(change) => change.check(storage, quota, me),)* }
            }

            pub(crate) fn apply<S: Storage>(
                &self,
                storage: &mut S,
                me: &Principal,
                entry: &mut ApplyContext<'_>,
            ) -> OrRefused<Outcome, S> {
                match self { $(Self::$variant(change) => change.apply(storage, me, entry),)* }
            }

            /// Builds the refusal for `code`, with an error text that fits this change.
            pub fn refusal(&self, code: ErrCode) -> Refusal {
                match self { $(Self::$variant(change) => change.refusal(code),)* }
            }

            /// Returns the final line for this `outcome`, or `None` if the change cannot have it, or if its handler builds the line.
            pub fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
                match self { $(Self::$variant(change) => change.answer(outcome),)* }
            }

            /// Returns whether the change affects the account or room `name`.
            pub fn concerns(&self, name: &Name) -> bool {
                match self { $(Self::$variant(change) => change.concerns(name),)* }
            }

            /// Returns what the change is about.
            pub fn kind(&self) -> ChangeKind {
                match self { $(Self::$variant(_) => <$type>::KIND,)* }
            }

            /// Returns the feature without which the change cannot enter the log, if it is newer than [`crate::FLOOR_FORMAT`].
            pub fn feature(&self) -> Option<Feature> {
                match self { $(Self::$variant(change) => change.feature(),)* }
            }

            /// Returns what it can cost to apply the change.
            pub fn cost(&self) -> Cost {
                match self { $(Self::$variant(change) => change.cost(),)* }
            }
        }
    };
}

changes! {
    /// A change to a room or its members.
    Room(RoomRequest),
    /// An edit, a reaction, or the removal of a message.
    Message(MessageRequest),
    /// A change to an account's notification levels or blocks.
    Choice(ChoiceRequest),
    /// A change to notification levels or blocks that first removes blocks of deleted accounts.
    PruneBlocks(PruneBlocks),
    /// A change to a Web Push subscription, or the creation of the cluster's push key.
    Push(PushChange),
    /// A change to a room's on-call settings, incidents or job heartbeats.
    Paging(Box<PagingRequest>),
    /// A snooze across flaps, the answer to a page, or the handing of an incident to a member.
    Answer(Box<IncidentAnswer>),
    /// A change to a room's maintenance or paging hours.
    Hold(Box<HoldRequest>),
    /// A swap of two shifts, or a change to an account's absences or to the key of its calendar.
    Schedule(Box<ScheduleChange>),
    /// An alert, a resolve or a report that a monitor has sent to the web port.
    Monitor(Box<MonitorRequest>),
    /// A change to an account's display name or status, or to the times at which its notifications are paused.
    Profile(ProfileChange),
    /// A new picture for an account, or the removal of its picture.
    Picture(PictureChange),
    /// The pinning of a message, or the removal of its pin.
    Pin(PinRequest),
    /// A change to the chats that the account has marked as unread.
    Unread(UnreadRequest),
    /// A change to the chats that the account has starred.
    Star(StarRequest),
    /// A change to the messages that the account has saved for later.
    Later(LaterRequest),
    /// The archiving or reopening of a room.
    Archive(ArchiveRequest),
    /// A change to whether the account follows a thread.
    Follow(FollowRequest),
    /// A change to what the account has seen.
    Seen(SeenChange),
    /// A change to a room's integration keys.
    Integration(Box<IntegrationChange>),
    /// An action that only an admin may take.
    Admin(AdminAction),
    /// An admin's creation of a link.
    NewLink(Box<NewLink>),
    /// The use of an invitation by an existing account.
    Acceptance(Acceptance),
    /// A change to a way in which the account is paged.
    Contact(ContactChange),
    /// A new label for one of the account's tickets.
    Label(LabelChange),
    /// The end of the connections that have outlived one of the account's tickets.
    SignOut(LingeringSignOut),
}

impl Change {
    /// Returns a variant of this request, added by a later log format, to try after a refusal with `code`. For example, a `block` that
    /// exceeds the limit is retried in a form that first drops the blocks of deleted accounts.
    ///
    /// The variant is also returned for `KEY_REUSED`, because a key is stored with the form that was applied.
    pub fn fallback_for(&self, code: ErrCode) -> Option<Self> {
        let (cured, other) = match self {
            Self::Choice(request) => {
                (PruneBlocks::fixable_code(request), Self::PruneBlocks(PruneBlocks(request.clone())))
            }
            Self::Room(RoomRequest { room, change: RoomChange::Join(Some(name)) }) => {
                let request = RoomRequest { room: room.clone(), change: RoomChange::Readd(name.clone()) };
                (ErrCode::Forbidden, Self::Room(request))
            }
            _ => return None,
        };
        (code == cured || code == ErrCode::KeyReused).then_some(other)
    }
}
