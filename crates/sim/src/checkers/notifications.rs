//! Checks that applying an entry announces its pins, its changes of a profile and the operator's erasures, and no imported message.
//! It must also push exactly those direct messages from `@pager` that it has made due.

use std::ops::RangeInclusive;

use chat::Effect;

use super::model::{OPERATOR, PAGER};
use super::{Model, ensure};

/// Compares the effects of the entries with these ids with the model.
pub fn check_notifications(model: &Model, ids: RangeInclusive<u64>, effects: &[Effect]) {
    check_pager_messages(model, ids.clone(), effects);
    let mut actual = Vec::new();
    for effect in effects {
        ensure!(Notifications, !model.is_imported(effect.at().0), "an imported message causes {effect:?}");
        let (Effect::Event(event) | Effect::NotifyAccount { event, .. }) = effect else { continue };
        if let ("pinned" | "unpinned" | "profile", _) | ("erased", OPERATOR) = (event.what.as_str(), event.by.as_str())
        {
            for value in event.value.split(',') {
                actual.push(format!("{}|{}|{}|{value}", event.chat, event.what, event.by));
            }
        }
    }
    let mut expected: Vec<&str> =
        model.notifications.range(ids.clone()).flat_map(|(_, all)| all).map(String::as_str).collect();
    actual.sort_unstable();
    expected.sort_unstable();
    ensure!(Notifications, actual == expected, "the entries {ids:?} announce {actual:?} instead of {expected:?}");
}

fn check_pager_messages(model: &Model, ids: RangeInclusive<u64>, effects: &[Effect]) {
    let actual = Vec::from_iter(effects.iter().filter_map(|effect| match effect {
        Effect::Push { to, message, .. } if message.from.as_str() == PAGER => {
            Some((message.id.0, to.0, message.text.as_str()))
        }
        _ => None,
    }));
    let expected =
        Vec::from_iter(model.later.sent.range(ids.clone()).map(|(id, (to, text))| (*id, *to, text.as_str())));
    ensure!(Reminders, actual == expected, "the entries {ids:?} send {actual:?} instead of {expected:?}");
}
