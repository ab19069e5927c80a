//! Says of each table, and of each [`chat::Row`], whether a restore must ask before it undoes a change there.

use chat::pager::{Contact, ContactMethod, IncidentEvent, RoomPaging, TimeSpan};
use chat::{Encoding as _, Fact, SavedItem};

use super::cells::Cells;
use super::{Item, ItemKind};
use crate::state::chat::{choices, duties, facts, links};
use Class::{Apart, Automatic, Counts, Derived, Harmless};

/// What a change to a table means to a restore.
#[derive(Clone, Copy)]
pub(super) enum Class {
    /// It counts. The function returns the items of a row.
    Counts(fn(&Cells<'_>) -> Vec<Item>),
    /// It counts, and the restore reads the table through the storage's own methods.
    Apart,
    /// It comes only with a change that counts.
    Derived,
    /// The cluster makes it by itself.
    Automatic,
    /// Reading or logging in causes it, and nobody misses it.
    Harmless,
}

pub(super) const TABLES: &[(&str, Class)] = &[
    ("accounts", Apart),
    ("messages", Apart),
    // Whether a room is private is compared apart, and the rest follows from its members and messages.
    ("rooms", Counts(|row| setting(row, ItemKind::RoomSetting, "id", &["open", "members", "newest", "oldest"]))),
    ("members", Counts(membership)),
    ("departures", Counts(|row| vec![of_member(row, row.item(ItemKind::MemberRecord, &[]))])),
    ("member_records", Counts(member_record)),
    ("tickets", Counts(|row| vec![Item { since: row.number("at"), ..whole(row, ItemKind::Ticket, "account") }])),
    ("notes", Counts(fact)),
    ("archived_events", Counts(fact)),
    ("choices", Counts(choice)),
    ("subscriptions", Counts(subscription)),
    ("profiles", Counts(profile)),
    ("links", Counts(link)),
    ("integrations", Counts(key)),
    ("contacts", Counts(phones)),
    ("feed_keys", Counts(|row| setting(row, ItemKind::FeedKey, "account", &["password_fingerprint"]))),
    ("job_heartbeats", Counts(heartbeat)),
    ("paging_rooms", Counts(paging_room)),
    ("duties", Counts(duty)),
    ("duty_plans", Counts(duty_plan)),
    ("absences", Counts(|row| setting(row, ItemKind::Schedule, "account", &[]))),
    ("threads", Counts(thread)),
    ("imports", Counts(|row| vec![row.item(ItemKind::Import, &[])])),
    ("account_rows", Counts(typed_row)),
    ("incident_rows", Counts(typed_row)),
    // The indexes of messages.
    ("pages", Derived),
    ("conversations", Derived),
    ("falls", Derived),
    ("changes", Derived),
    ("purges", Derived),
    // The idempotency keys.
    ("keys", Derived),
    ("imported_ids", Derived),
    ("import_traces", Derived),
    ("backdated", Derived),
    ("quiet_ranges", Derived),
    // What monitors have said about an incident, beside its messages and its answers.
    ("alerts", Derived),
    ("known_alerts", Derived),
    ("alert_arrivals", Derived),
    ("resolved_incidents", Derived),
    // The pager's progress.
    ("incidents", Automatic),
    ("incident_records", Automatic),
    ("incident_archives", Automatic),
    ("alert_tracking", Automatic),
    ("page_records", Automatic),
    ("ringing_pages", Automatic),
    ("paging_conditions", Automatic),
    ("announced_rosters", Automatic),
    ("duty_records", Automatic),
    ("ntfy_servers", Automatic),
    // The cluster's own keys matter only to the phones and the subscriptions, which count.
    ("phone_ledger", Automatic),
    ("push_key", Automatic),
    // Retention.
    ("deliveries", Automatic),
    ("dates", Automatic),
    ("protected_ranges", Automatic),
    ("meta", Automatic),
    ("streams", Automatic),
    // Delivery and read marks.
    ("inbox", Harmless),
    ("reads", Harmless),
    ("seen_marks", Harmless),
    ("activity_items", Harmless),
    // Last uses, and the labels that clients give their tickets.
    ("notices", Harmless),
    ("key_readings", Harmless),
    ("ticket_details", Harmless),
];

/// By [`chat::Row::TABLE`].
pub(super) const ROWS: &[(&str, Class)] = &[
    ("callers", Counts(|row| typed_setting(row, ItemKind::Schedule))),
    ("hours_for", Counts(|row| typed_setting(row, ItemKind::Schedule))),
    ("targets", Counts(|row| typed_setting(row, ItemKind::Schedule))),
    ("statuses", Counts(|row| typed_setting(row, ItemKind::Profile))),
    ("pictures", Counts(|row| typed_setting(row, ItemKind::Profile))),
    ("stars", Counts(|row| typed_setting(row, ItemKind::Bookmark))),
    ("saved", Counts(saved)),
    ("company_links", Counts(company_link)),
    ("picture_parts", Derived),
    ("linked_accounts", Derived),
    ("targeted_by", Derived),
    ("entry_origins", Derived),
    ("departed", Derived),
    ("used_invitations", Derived),
    ("first_recorded_link", Derived),
    ("questions", Derived),
    ("waiting_calls", Derived),
    ("recent_calls", Derived),
    ("key", Derived),
    ("coverage", Derived),
    ("room_acknowledgements", Derived),
    ("room_acknowledgement_ranges", Derived),
    ("timeline", Automatic),
    ("pauses", Automatic),
    ("paged_for", Automatic),
    ("kept", Automatic),
    ("expired", Automatic),
    ("cluster", Automatic),
    ("listed", Automatic),
    ("recovery", Automatic),
    ("pager_messages", Automatic),
    ("absence_backlog", Automatic),
    ("unannounced_changes", Automatic),
    ("told_skips", Automatic),
    ("test_requests", Automatic),
    ("shown_pushes", Automatic),
    ("chat_versions", Automatic),
    ("unread_marks", Harmless),
    // Each login renews it.
    ("company_labels", Harmless),
];

/// Returns the class of a table of the catalog.
pub(super) fn of_table(name: &str) -> Class {
    find(TABLES, name)
}

fn find(classes: &[(&str, Class)], name: &str) -> Class {
    let unclassed = Counts(|row| vec![row.item(ItemKind::Other, &[])]);
    classes.iter().find(|(classed, _)| *classed == name).map_or(unclassed, |(_, class)| *class)
}

fn typed_row(row: &Cells<'_>) -> Vec<Item> {
    match find(ROWS, row.text("kind")) {
        Counts(items_of) => items_of(row),
        Apart | Derived | Automatic | Harmless => Vec::new(),
    }
}

fn whole(row: &Cells<'_>, kind: ItemKind, owner: &str) -> Item {
    Item { owner: row.number(owner), ..row.item(kind, &[]) }
}

/// For a row that may be written with its defaults, or for the sake of its `ignored` columns.
fn setting(row: &Cells<'_>, kind: ItemKind, owner: &str, ignored: &[&str]) -> Vec<Item> {
    Vec::from_iter(row.item_unless_blank(kind, ignored).map(|item| Item { owner: row.number(owner), ..item }))
}

fn typed_setting(row: &Cells<'_>, kind: ItemKind) -> Vec<Item> {
    vec![Item { owner: row.number("account"), ..row.item(kind, &["version"]) }]
}

fn of_member(row: &Cells<'_>, item: Item) -> Item {
    Item { owner: row.number("account"), room: row.number("room"), ..item }
}

fn membership(row: &Cells<'_>) -> Vec<Item> {
    vec![Item { since: row.number("joined"), ..of_member(row, row.item(ItemKind::Membership, &["read"])) }]
}

fn member_record(row: &Cells<'_>) -> Vec<Item> {
    Vec::from_iter(row.item_unless_blank(ItemKind::MemberRecord, &[]).map(|item| of_member(row, item)))
}

/// An event of an incident is the same item after it has moved to the archive, and may also be dropped on the way.
fn fact(row: &Cells<'_>) -> Vec<Item> {
    let numbers = ["message", "kind", "account", "number"].map(|column| row.number(column));
    let [message, kind, account, _] = numbers;
    let word = row.text("word");
    let item = |item_kind| Item { message, ..Item::new(item_kind, &format!("{message} {kind} {account} {word}"), "") };
    Vec::from_iter(match facts::fact(numbers, [word]) {
        Some(Fact::Reacted { at, by, .. }) => Some(Item { owner: by.0, since: at.0, ..item(ItemKind::Reaction) }),
        Some(Fact::Pinned { room, .. }) => Some(Item { owner: room.0, ..item(ItemKind::Pin) }),
        Some(Fact::Incident { at, what, by, .. }) => match what {
            IncidentEvent::Acknowledged | IncidentEvent::Escalated | IncidentEvent::Resolved => {
                Some(Item { owner: by.0, since: at.0, lapses: Some(0), ..item(ItemKind::Answer) })
            }
            IncidentEvent::Triggered | IncidentEvent::Paged | IncidentEvent::PageResult | IncidentEvent::Expired => {
                None
            }
        },
        // These come with the message, or with its text.
        Some(
            Fact::Replied(_)
            | Fact::Broadcast
            | Fact::Mentioned(_)
            | Fact::MentionedAsMember(_)
            | Fact::OnCall { .. }
            | Fact::File(_)
            | Fact::Edited(_),
        ) => None,
        None => Some(item(ItemKind::Other)),
    })
}

fn choice(row: &Cells<'_>) -> Vec<Item> {
    let kind = match row.number("kind") {
        choices::BLOCKED => ItemKind::Block,
        choices::LEVEL => ItemKind::Level,
        _ => ItemKind::RoomSetting,
    };
    vec![whole(row, kind, "account")]
}

/// A browser that subscribes again gets a new id, and may have a new ticket.
fn subscription(row: &Cells<'_>) -> Vec<Item> {
    let owner = row.number("account");
    let key = super::fingerprint(&format!("{owner} {}", row.text("endpoint")));
    vec![Item { key, owner, since: row.number("id"), ..row.item(ItemKind::Subscription, &["pushed", "ticket"]) }]
}

fn profile(row: &Cells<'_>) -> Vec<Item> {
    let owner = row.number("account");
    // A reset comes with a new password.
    let mut items = setting(row, ItemKind::Profile, "account", &["admin", "resets"]);
    if row.number("admin") != 0 {
        items.push(Item { owner, ..Item::new(ItemKind::Role, &owner.to_string(), "") });
    }
    items
}

/// A restore revokes all links, so only a new one is a change. A cluster without an admin offers the link for the first by itself.
fn link(row: &Cells<'_>) -> Vec<Item> {
    if row.text("rooms") == links::FIRST_ADMIN {
        return Vec::new();
    }
    let item = row.item(ItemKind::Link, &["uses_left", "revoked", "rooms"]);
    vec![Item { owner: row.number("creator"), since: row.number("id"), lapses: Some(0), ..item }]
}

fn key(row: &Cells<'_>) -> Vec<Item> {
    let item = row.item(ItemKind::Key, &["is_used", "used"]);
    vec![Item { owner: row.number("program"), room: row.number("room"), since: row.number("id"), ..item }]
}

fn heartbeat(row: &Cells<'_>) -> Vec<Item> {
    let item = row.item(ItemKind::Heartbeat, &["version", "reporter", "reported", "since", "incident"]);
    vec![Item { room: row.number("room"), name: Some(row.text("name").into()), ..item }]
}

/// Tests and taps are last uses. The contact for Web Push records nothing else.
fn phones(row: &Cells<'_>) -> Vec<Item> {
    let owner = row.number("account");
    let phone = |word| match Contact::from_stored(word) {
        Some(Contact { method: ContactMethod::Push, .. }) => None,
        Some(Contact { method, version, state, address, tested: _ }) => {
            let value = format!("{state} {}", address.as_str());
            Some(Item { owner, since: version, ..Item::new(ItemKind::Phone, &format!("{owner} {method}"), &value) })
        }
        None => Some(whole(row, ItemKind::Other, "account")),
    };
    let mut items = Vec::from_iter(row.text("list").split_whitespace().filter_map(phone));
    items.extend(setting(row, ItemKind::Other, "account", &["list", "tests"]));
    items
}

/// The pager gives a room the default settings when it first has something to do there.
fn paging_room(row: &Cells<'_>) -> Vec<Item> {
    let RoomPaging { escalate, ack_timeout, .. } = RoomPaging::default();
    let is_default = row.text("escalate") == escalate.as_str()
        && row.text("ack_timeout") == ack_timeout.as_ref().map_or("", TimeSpan::as_str)
        && row.item_unless_blank(ItemKind::Schedule, &["recent_pages", "escalate", "ack_timeout"]).is_none();
    if is_default { Vec::new() } else { setting(row, ItemKind::Schedule, "room", &["recent_pages"]) }
}

fn duty(row: &Cells<'_>) -> Vec<Item> {
    const BY_THE_PAGER: [&str; 10] = [
        "on_call",
        "handoff_version",
        "notice",
        "forwarded",
        "hold",
        "held_until",
        "hold_version",
        "spent",
        "spent_until",
        "changed",
    ];
    let ignored = [&BY_THE_PAGER[..], &["maintenance"]].concat();
    [setting(row, ItemKind::Schedule, "room", &ignored), maintenance(row, "maintenance")].concat()
}

fn duty_plan(row: &Cells<'_>) -> Vec<Item> {
    let ignored = ["announced_version", "backup", "notices", "planned"];
    [setting(row, ItemKind::Schedule, "room", &ignored), maintenance(row, "planned")].concat()
}

/// Planned maintenance is the same item once it has begun. A restore ends all that has.
fn maintenance(row: &Cells<'_>, column: &str) -> Vec<Item> {
    let owner = row.number("room");
    let Some(all) = duties::read_maintenance(row.text(column)) else {
        return vec![whole(row, ItemKind::Other, "room")];
    };
    let item = |one: &chat::pager::Maintenance| {
        let key = format!("maintenance {owner} {} {}", one.by, one.until.0);
        Item { owner, lapses: Some(one.since.0), ..Item::new(ItemKind::Schedule, &key, "") }
    };
    all.iter().map(item).collect()
}

fn thread(row: &Cells<'_>) -> Vec<Item> {
    vec![Item { owner: row.number("room"), message: row.number("root"), ..row.item(ItemKind::Followers, &["replies"]) }]
}

/// A reminder is an item of its own, because the cluster removes it when it is due.
fn saved(row: &Cells<'_>) -> Vec<Item> {
    let owner = row.number("account");
    let Some(saved) = Vec::<SavedItem>::parse_stored(row.text("value")) else {
        return typed_setting(row, ItemKind::Bookmark);
    };
    let mut items = Vec::new();
    for SavedItem { id, due, .. } in saved {
        items.push(Item { owner, ..Item::new(ItemKind::Bookmark, &format!("saved {owner} {id}"), "") });
        if let Some(due) = due {
            let reminder = Item::new(ItemKind::Bookmark, &format!("reminder {owner} {id}"), &due.0.to_string());
            items.push(Item { owner, lapses: Some(due.0), ..reminder });
        }
    }
    items
}

/// The value begins with the identity. The pass that follows it is renewed by each login.
fn company_link(row: &Cells<'_>) -> Vec<Item> {
    let owner = row.number("account");
    let identity = row.text("value").split(' ').next().unwrap_or_default();
    vec![Item { owner, ..Item::new(ItemKind::CompanyLink, &owner.to_string(), identity) }]
}
