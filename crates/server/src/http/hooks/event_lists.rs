//! Reads each event of a body that the sender `json` gets with a list of them.
//!
//! The list is the body itself, or the one into whose first item the pointer of the id leads, as in `/alerts/0/id`. A pointer into that
//! item is applied to every item, and any other is shared by all events.

use serde_json::Value;

use super::notification::Notification;
use super::senders::{CustomFields, read_custom};

/// The most events of one request. Each is a write of its own.
pub const EVENTS_MAX: usize = 1_000;
/// The most bytes of shared fields that the events of one request repeat.
const REPEATED_BYTES_MAX: usize = 2 << 20;

/// What a body says.
pub struct Events {
    /// The events that could be read, in their order. There is at least one.
    pub read: Vec<Notification>,
    /// Why the others could not, and their JSON.
    pub unread: Option<(String, String)>,
}

impl From<Notification> for Events {
    fn from(only: Notification) -> Self {
        Self { read: vec![only], unread: None }
    }
}

/// Reads a body with one event or with a list of them, or says why none can be read.
pub fn read(fields: &CustomFields, body: &Value) -> Result<Events, String> {
    let Some(list) = EventList::find(fields, body) else { return read_custom(fields, body).map(Events::from) };
    let (taken, excess) = list.items.split_at(list.items.len().min(list.count_affordable(fields, body)));
    let mut why = format!("only the first {} of its events were read", taken.len());
    let (mut read, mut unread) = (Vec::new(), Vec::new());
    for (at, item) in taken.iter().enumerate() {
        match read_custom(&list.fields_of_item(fields, at), body) {
            Ok(event) => read.push(event),
            Err(cause) => {
                why = cause;
                unread.push(item);
            }
        }
    }
    if read.is_empty() {
        return Err(why);
    }
    unread.extend(excess);
    let unread = (!unread.is_empty()).then(|| (why, serde_json::to_string(&unread).unwrap_or_default()));
    Ok(Events { read, unread })
}

/// The list of events in a body.
struct EventList<'a> {
    /// Its JSON pointer.
    place: &'a str,
    items: &'a [Value],
    /// Whether the body is the list, and no pointer names an item. They then all begin within one.
    are_pointers_relative: bool,
}

impl<'a> EventList<'a> {
    fn find(fields: &'a CustomFields, body: &'a Value) -> Option<Self> {
        let [id, ..] = &fields.places;
        let place = if body.is_array() { "" } else { id.split_once("/0/")?.0 };
        let items = body.pointer(place)?.as_array().filter(|items| !items.is_empty())?;
        let named = Vec::from_iter(fields.places.iter().filter_map(|pointer| split_at_item(place, pointer)));
        // A pointer to another item shows that the items are the parts of one event.
        named.iter().all(|(at, _)| *at == 0).then_some(Self { place, items, are_pointers_relative: named.is_empty() })
    }

    /// Returns what a pointer selects within each item, or `None` if all events share its field.
    fn within_item<'p>(&self, pointer: &'p str) -> Option<&'p str> {
        if self.are_pointers_relative { Some(pointer) } else { Some(split_at_item(self.place, pointer)?.1) }
    }

    fn fields_of_item(&self, fields: &CustomFields, at: usize) -> CustomFields {
        let places = fields.places.each_ref().map(|pointer| match self.within_item(pointer) {
            Some(rest) => format!("{}/{at}{rest}", self.place),
            None => pointer.clone(),
        });
        CustomFields { places, resolved: fields.resolved.clone() }
    }

    /// Returns how many events may be read, given that each repeats the shared fields.
    fn count_affordable(&self, fields: &CustomFields, body: &Value) -> usize {
        let shared = fields.places.iter().filter(|pointer| self.within_item(pointer).is_none());
        let bytes: usize =
            shared.filter_map(|pointer| body.pointer(pointer)).map(|value| value.to_string().len()).sum();
        EVENTS_MAX.min(1 + REPEATED_BYTES_MAX / bytes.max(1))
    }
}

/// If a pointer leads into an item of the list at `place`, returns that item's position and the rest of the pointer.
fn split_at_item<'p>(place: &str, pointer: &'p str) -> Option<(usize, &'p str)> {
    let below = pointer.strip_prefix(place)?.strip_prefix('/')?;
    let (position, rest) = below.split_at(below.find('/').unwrap_or(below.len()));
    Some((position.parse().ok()?, rest))
}
