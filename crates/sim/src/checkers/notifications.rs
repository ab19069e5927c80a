//! Checks that applying an entry announces its pins, its changes of a profile and the operator's erasures, and no imported message.

use std::ops::RangeInclusive;

use chat::Effect;

use super::model::OPERATOR;
use super::{Model, ensure};

/// Compares the effects of the entries with these ids with the model.
pub fn check_notifications(model: &Model, ids: RangeInclusive<u64>, effects: &[Effect]) {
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
