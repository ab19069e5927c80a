//! Conformance checks for tickets, subscriptions, and the idempotency keys of operators.

use chat::prelude::*;
use chat::{
    AccountId, Device, DisplayName, MessageId, Millis, OPERATOR, PasswordHash, PushKey, Storage, Subscribed,
    Subscription, SubscriptionId, TicketDetails, TicketHash, TicketId,
};

use super::{Check, XorShift, enter, key, ok, record};
use crate::MapStorage;

pub(super) fn checks<S: Storage>() -> Vec<(&'static str, Check<S>)> {
    vec![
        ("a ticket belongs to one account, until it is taken away", a_ticket_belongs_to_one_account),
        ("the oldest tickets are taken away", the_oldest_tickets_are_taken_away),
        ("the details of a ticket are kept as long as the ticket", details_end_with_their_ticket),
        ("a random walk with tickets agrees with the map", a_walk_with_tickets_agrees_with_the_map),
        ("subscriptions are found in each way, and go with their account", subscriptions_are_found),
        ("the keys of operators belong to no account", operators_have_keys),
    ]
}

fn ticket(n: u8) -> TicketHash {
    TicketHash([n; 32])
}

fn a_ticket_belongs_to_one_account<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    ok(storage.insert_ticket(ann.id, &ticket(7), 3, 9));
    ok(storage.insert_ticket(ann.id, &ticket(8), 4, 9));
    ok(storage.insert_ticket(bob.id, &ticket(9), 5, 9));
    let has = |storage: &S| {
        let one = |account, n| ok(storage.has_ticket(account, &ticket(n)));
        [one(ann.id, 7), one(ann.id, 8), one(ann.id, 9), one(bob.id, 7), one(bob.id, 9), one(AccountId(u64::MAX), 7)]
    };
    assert_eq!(has(storage), [true, true, false, false, true, false]);
    ok(storage.remove_tickets(ann.id, Some(&ticket(7))));
    ok(storage.remove_tickets(ann.id, Some(&ticket(9))));
    assert_eq!(has(storage), [false, true, false, false, true, false], "one alone, and none of another's");
    ok(storage.set_password(ann.id, Some(&PasswordHash::from_stored("$x"))));
    assert_eq!(has(storage), [false, true, false, false, true, false], "the rules end them with the password");
    ok(storage.remove_tickets(ann.id, None));
    assert_eq!(has(storage), [false, false, false, false, true, false]);
    ok(storage.remove_account(&bob));
    assert_eq!(has(storage), [false; 6], "an account that is gone has none");
    let second = enter(storage, 6, "bob");
    assert!(!ok(storage.has_ticket(second.id, &ticket(9))), "nor has its successor");
}

fn the_oldest_tickets_are_taken_away<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    ok(storage.insert_ticket(bob.id, &ticket(0), 3, 2));
    // In an order that is not that of their bytes, with indexes whose decimal order is not their order.
    for (at, n) in [(9, 3), (10, 1), (100, 2)] {
        ok(storage.insert_ticket(ann.id, &ticket(n), at, 2));
    }
    let left = [3, 1, 2].map(|n| ok(storage.has_ticket(ann.id, &ticket(n))));
    assert_eq!(left, [false, true, true]);
    assert!(ok(storage.has_ticket(bob.id, &ticket(0))), "of that account only");
}

fn details_end_with_their_ticket<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann").id;
    let bob = enter(storage, 2, "bob").id;
    let details = TicketDetails { label: DisplayName::parse("a|b"), used: Some(Millis(7)) };
    for n in [3, 4] {
        ok(storage.insert_ticket(ann, &ticket(n), n.into(), 2));
        assert_eq!(ok(storage.ticket_details(ann, TicketId(n.into()))), Some(TicketDetails::default()));
        ok(storage.set_ticket_details(ann, TicketId(n.into()), &details));
    }
    assert_eq!(ok(storage.tickets(ann)), [(TicketId(3), ticket(3)), (TicketId(4), ticket(4))]);
    assert_eq!(ok(storage.ticket_details(bob, TicketId(3))), None);
    ok(storage.insert_ticket(ann, &ticket(5), 5, 2));
    assert_eq!([3, 4, u64::MAX].map(|id| ok(storage.ticket_details(ann, TicketId(id)))), [None, Some(details), None]);
    ok(storage.remove_tickets(ann, Some(&ticket(4))));
    ok(storage.insert_ticket(ann, &ticket(4), 4, 2));
    assert_eq!(ok(storage.ticket_details(ann, TicketId(4))), Some(TicketDetails::default()), "no row is left behind");
}

fn a_walk_with_tickets_agrees_with_the_map<S: Storage>(storage: &mut S) {
    let mut map = MapStorage::new();
    let mut random = XorShift(7);
    let accounts = ["ann", "bob"].map(|word| {
        let id = word.len() as u64 + u64::from(word.as_bytes()[0]);
        enter(&mut map, id, word);
        enter(storage, id, word)
    });
    for index in 1_000..1_400 {
        let account = accounts[random.below(2)].id;
        let one = ticket(random.below(9) as u8);
        match random.below(9) {
            0 => {
                ok(map.remove_tickets(account, None));
                ok(storage.remove_tickets(account, None));
            }
            1 | 2 => {
                ok(map.remove_tickets(account, Some(&one)));
                ok(storage.remove_tickets(account, Some(&one)));
            }
            _ if ok(map.has_ticket(account, &one)) => {}
            _ => {
                ok(map.insert_ticket(account, &one, index, 4));
                ok(storage.insert_ticket(account, &one, index, 4));
            }
        }
        for (account, n) in accounts.iter().flat_map(|account| (0..9).map(move |n| (account.id, n))) {
            let should = ok(map.has_ticket(account, &ticket(n)));
            assert_eq!(ok(storage.has_ticket(account, &ticket(n))), should, "{n} of {account} at step {index}");
        }
    }
}

fn subscriptions_are_found<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let bob = enter(storage, 2, "bob");
    let point = "B".repeat(87);
    let [mut first, second, third] = [(9, ann.id), (10, bob.id), (100, ann.id)].map(|(id, account)| {
        let device = Device::new(&point, &"A".repeat(22), &format!("https://a/{id}")).expect("a device");
        let one = Subscription { id: SubscriptionId(id), account, ticket: ticket(7), device, pushed: MessageId(id) };
        ok(storage.set_subscription(&one, true));
        one
    });
    first.pushed = MessageId(500);
    ok(storage.set_subscription(&first, true));
    assert_eq!(ok(storage.subscriptions(Subscribed::Account(ann.id))), [first, third.clone()]);
    for which in [
        Subscribed::Id(second.id),
        Subscribed::Login(bob.id, ticket(7)),
        Subscribed::Orphans(bob.id),
        Subscribed::Endpoint("https://a/10"),
        Subscribed::After(SubscriptionId(9), 1),
    ] {
        assert_eq!(ok(storage.subscriptions(which)), std::slice::from_ref(&second), "{which:?}");
    }
    ok(storage.insert_ticket(ann.id, &ticket(7), 3, 9));
    for which in [Subscribed::Login(ann.id, ticket(8)), Subscribed::Orphans(ann.id)] {
        assert_eq!(ok(storage.subscriptions(which)), [], "{which:?}");
    }
    ok(storage.remove_account(&bob));
    ok(storage.set_subscription(&third, false));
    assert_eq!(ok(storage.subscriptions(Subscribed::After(SubscriptionId(9), usize::MAX))), []);
    assert_eq!(ok(storage.push_key()), None);
    let key = PushKey::parse(&format!("{point}|private")).expect("a key");
    ok(storage.set_push_key(&key));
    assert_eq!(ok(storage.push_key()), Some(key));
}

fn operators_have_keys<S: Storage>(storage: &mut S) {
    assert_eq!(ok(storage.key(OPERATOR, &key("a"))), None);
    let ann = enter(storage, 1, "ann");
    for (at, word) in [(9, "z"), (10, "a"), (100, "m")] {
        ok(storage.insert_key(OPERATOR, &key(word), at, &record(at, "ok|deleted"), 2));
    }
    let remembered = ["z", "a", "m"].map(|word| ok(storage.key(OPERATOR, &key(word))).map(|record| record.request));
    assert_eq!(remembered, [None, Some(10), Some(100)], "the oldest are forgotten");
    assert_eq!(ok(storage.key(ann.id, &key("m"))), None);
}
