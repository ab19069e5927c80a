//! The channel of Web Push. Each browser is tried once, from the leader. The thread that sends the pushes limits their number.

use std::collections::BTreeSet;
use std::sync::Arc;

use chat::pager::{ConfirmedPage, PageResult};
use chat::{Command, Pushed, SubscriptionId};

use crate::replica::events::Action;
use crate::replica::notifications::pushes::PushEnd;
use crate::replica::paging::context::Cx;
use crate::replica::paging::page::{Page, PagePush};

/// Sends a page to all browsers of its account, and returns their subscriptions.
pub(crate) fn send(cx: &mut Cx<'_>, page: &Arc<Page>, confirmed: &ConfirmedPage) -> BTreeSet<SubscriptionId> {
    let Some(key) = confirmed.key.as_ref().filter(|_| cx.settings.push.is_some()) else { return BTreeSet::new() };
    for subscription in confirmed.subscriptions.iter().cloned() {
        cx.act(Action::PushPage(Box::new(PagePush { page: page.clone(), subscription, key: key.clone() })));
    }
    confirmed.subscriptions.iter().map(|subscription| subscription.id).collect()
}

/// Returns the result of a push, and removes a subscription that the push service has ended.
pub(crate) fn end(cx: &mut Cx<'_>, subscription: SubscriptionId, end: PushEnd) -> PageResult {
    if end == PushEnd::Gone {
        cx.write_unawaited(&Command::Pushed(Pushed(vec![(subscription, Pushed::GONE)])));
    }
    if end == PushEnd::Done { PageResult::Accepted } else { PageResult::PushFailed }
}
