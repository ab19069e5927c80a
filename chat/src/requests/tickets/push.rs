//! The `push` request, by which a login subscribes its browser to Web Push. The subscription belongs to the login's ticket, and is removed
//! with it.
//!
//! ```text
//! bob#12|31|key|<public>|<private>               the cluster's key, if it has none yet
//! bob#12|31|<ticket>|<p256dh>|<auth>|<endpoint>  a subscription; `31|<ticket>|end` ends it
//! |pushed|52:812,60:0                            subscription 52 needs no push up to message 812; 60 has ended
//! ```

use std::fmt::{self, Write};

use super::shown_pushes;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::numbers::PUSH as PUSHES;
use crate::grammar::{ErrCode, OkLine, Refusal, split_field};
use crate::pager::chat_changes;
use crate::requests::arguments::BadArguments;
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::storage::{Storage, Subscribed};
use crate::types::{AccountId, Device, MessageId, Name, Principal, PushKey, Subscription, SubscriptionId, TicketHash};

const KEY: &str = "key";
const END: &str = "end";
const TEST: &str = "test";

pub(in crate::requests) const PUSH: Op = Op {
    name: "push",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Unkeyed,
    help: "push or push|p256dh|auth|endpoint or push|end or push|test: the cluster's key for Web Push; or subscribes this login, which \
           needs a ticket; or unsubscribes it; or sends it a test notification",
    examples: &["push"],
    reply: ReplyShape::FinalLine,
    read: |args| match args.splitn(3, '|').collect::<Vec<_>>()[..] {
        [""] => Ok(Request::Push(PushRequest::Key)),
        [END] => Ok(Request::Push(PushRequest::End)),
        [TEST] => Ok(Request::Push(PushRequest::Test)),
        [p256dh, auth, endpoint] => Ok(Request::Push(PushRequest::Subscribe(Device::new(p256dh, auth, endpoint)?))),
        [_] => Err(BadArguments::Malformed("the only argument is neither 'end' nor 'test'".to_owned())),
        _ => Err(BadArguments::Missing("endpoint")),
    },
};

/// The forms of the `push` request, with which a client manages its Web Push notifications.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PushRequest {
    /// Asks only for the cluster's public Web Push key, which a browser needs to subscribe.
    Key,
    /// Subscribes the browser of this login.
    Subscribe(Device),
    /// Removes the subscription of this login.
    End,
    /// Sends a test notification to the subscription of this login.
    Test,
}

/// The change of the state that a `push` request causes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PushChange {
    /// Stores this as the cluster's key for signing Web Push notifications, unless it already has one.
    Key(PushKey),
    /// Sets the Web Push subscription of the login whose token has this hash, or removes it with `None`.
    Login(TicketHash, Option<Device>),
}

impl Rule for PushChange {
    const KIND: ChangeKind = ChangeKind::Push;

    fn read(op: &str, args: &str) -> Option<Self> {
        Some(match split_field(args).filter(|_| op == PUSHES)? {
            (KEY, key) => Self::Key(PushKey::parse(key)?),
            (ticket, END) => Self::Login(TicketHash::parse(ticket)?, None),
            (ticket, device) => Self::Login(TicketHash::parse(ticket)?, Some(Device::parse(device)?)),
        })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match self {
            Self::Key(key) => write!(out, "{PUSHES}|{KEY}|{}", key.as_str()),
            Self::Login(ticket, None) => write!(out, "{PUSHES}|{ticket}|{END}"),
            Self::Login(ticket, Some(device)) => write!(out, "{PUSHES}|{ticket}|{}", device.as_str()),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        let Self::Login(ticket, Some(_)) = self else { return Ok(()) };
        if storage.has_ticket(me.id, ticket)? { Ok(()) } else { Err(Refused(ErrCode::Forbidden)) }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        self.check(storage, entry.quota, me)?;
        match self {
            Self::Key(key) if storage.push_key()?.is_none() => storage.set_push_key(key)?,
            Self::Key(_) => {}
            Self::Login(ticket, device) => subscribe(storage, (me.id, *ticket), device.as_ref(), entry)?,
        }
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        if code == ErrCode::Forbidden { Refusal::ticket_revoked() } else { Refusal::of(code) }
    }

    /// Returns `None`, because the final line contains the cluster's key, and the session's handler writes it.
    fn answer(&self, _: &Outcome) -> Option<OkLine<'_>> {
        None
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(2 * crate::limits::TICKETS_PER_ACCOUNT_MAX)
    }
}

fn subscribe<S: Storage>(
    storage: &mut S,
    (account, ticket): (AccountId, TicketHash),
    device: Option<&Device>,
    entry: &mut ApplyContext<'_>,
) -> Result<(), S::Error> {
    let before = storage.subscriptions(Subscribed::Login(account, ticket))?.pop();
    // A repeat must not drop what waits for a push.
    if before.as_ref().map(|before| &before.device) == device {
        return Ok(());
    }
    let Some(device) = device.cloned() else {
        return before.map_or(Ok(()), |before| unsubscribe(storage, entry, &before));
    };
    if let Some(before) = &before {
        remove(storage, before)?;
    }
    for other in storage.subscriptions(Subscribed::Endpoint(device.url()))? {
        if other.account == account {
            remove(storage, &other)?;
        } else {
            unsubscribe(storage, entry, &other)?;
        }
    }
    let id = SubscriptionId(entry.index);
    let at = MessageId(entry.index);
    storage.set_subscription(&Subscription { id, account, ticket, device, pushed: at }, true)?;
    let all = storage.subscriptions(Subscribed::Account(account))?.iter().map(|one| one.id).collect();
    entry.effects.push(Effect::Subscribed { at, account, all });
    Ok(())
}

/// Removes the account's subscriptions whose tickets do not exist any more.
pub(crate) fn remove_orphaned_subscriptions<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    storage.subscriptions(Subscribed::Orphans(account))?.iter().try_for_each(|one| unsubscribe(storage, entry, one))
}

fn remove<S: Storage>(storage: &mut S, subscription: &Subscription) -> Result<(), S::Error> {
    shown_pushes::remove(storage, subscription)?;
    storage.set_subscription(subscription, false)
}

/// Removes a subscription that no other one replaces.
fn unsubscribe<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    subscription: &Subscription,
) -> Result<(), S::Error> {
    remove(storage, subscription)?;
    if storage.subscriptions(Subscribed::Account(subscription.account))?.is_empty() {
        chat_changes::after_last_subscription(storage, entry, subscription.account)?;
    }
    Ok(())
}

/// The leader's record of its progress with Web Push: for each subscription, the message up to which it needs no more notifications.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pushed(pub Vec<(SubscriptionId, MessageId)>);

impl Pushed {
    /// A placeholder for the message id that removes the subscription, because the push service has reported it as gone.
    pub const GONE: MessageId = MessageId(0);

    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<Outcome, S::Error> {
        for (id, pushed) in &self.0 {
            for one in storage.subscriptions(Subscribed::Id(*id))? {
                if *pushed == Self::GONE {
                    unsubscribe(storage, entry, &one)?;
                } else {
                    storage.set_subscription(&Subscription { pushed: one.pushed.max(*pushed), ..one }, true)?;
                }
            }
        }
        Ok(Outcome::Noted)
    }
}
