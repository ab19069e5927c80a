//! A lost device: its revocation at every replica and port, and the list in which its owner finds it.

use chat::TicketHash;
use chat::limits::TICKETS_PER_ACCOUNT_MAX;
use drill::wait_until;
use sha2::{Digest as _, Sha256};

use crate::access::accounts::ticket;
use crate::messaging::web::{Page, basic, post, web};
use crate::support::harness::{PATIENCE, together, with_web_ports};
use crate::support::person::Person;

/// Returns the id and the last use of each device.
fn devices(owner: &mut Person) -> Vec<(String, String)> {
    let lines = owner.reply_to("device").data;
    let fields = lines.iter().map(|line| Vec::from_iter(line.split('|')));
    fields.map(|fields| (fields[1].to_owned(), fields[2].to_owned())).collect()
}

#[test]
#[ignore = "slow"]
fn a_revoked_ticket_is_logged_out_at_every_replica() {
    let _turn = together();
    let cluster = with_web_ports("");
    let mut owner = Person::at(&cluster, 1);
    owner.expect("create|bob|right", "ok|create|bob");
    let lost = ticket(&mut owner);
    let kept = ticket(&mut owner);
    let logged_in = |replica, ticket: &str| {
        let mut person = Person::at(&cluster, replica);
        person.expect(&format!("login|bob|{ticket}"), "ok|login|bob|*");
        person
    };
    let mut laptops = [1, 2, 3].map(|replica| logged_in(replica, &lost));
    let mut phone = logged_in(2, &kept);
    let mut tab = Page::open(web(&cluster, 3), None).expect("it is accepted");
    tab.line();
    assert!(tab.asks(format!("login|bob|{lost}")).starts_with("ok|login|"));

    let hash = TicketHash(Sha256::digest(&lost).into());
    Person::at(&cluster, 2).expect(&format!("ticket|end|bob|{hash}"), "ok|ticket|");
    Person::new(&cluster, 1, "ann").sends("bob", "a secret");

    assert_eq!(phone.hears().text, "a secret");
    assert!(tab.line().starts_with("note|LOGGED_OUT|the ticket of this device was revoked"));
    for laptop in &mut laptops {
        assert!(laptop.client().note().expect("a note").contains("LOGGED_OUT"));
        laptop.expect("send|ann|from a thief", "err|NOT_LOGGED_IN|*");
        laptop.has_heard_nothing();
    }

    // The connection that revokes its own ticket stays logged in, and so does the one that has only created it.
    let mut other_tab = logged_in(3, &kept);
    phone.expect("ticket|end", "ok|ticket|");
    assert!(other_tab.client().note().expect("a note").contains("LOGGED_OUT"));
    for person in [&mut phone, &mut owner] {
        person.sends("ann", "still here");
    }
}

#[test]
#[ignore = "slow"]
fn a_post_counts_as_a_use_of_its_ticket() {
    let _turn = together();
    let cluster = with_web_ports("");
    let mut owner = Person::at(&cluster, 1);
    owner.expect("create|bob|right", "ok|create|bob");
    let monitor = ticket(&mut owner);
    ticket(&mut owner);
    let created = devices(&mut owner);
    let send = || post(web(&cluster, 2), "/users/bob", &basic(&format!("bob:{monitor}")), "hi").0;
    assert_eq!(send(), 200);
    let used = wait_until("the use is recorded", PATIENCE, || Some(devices(&mut owner)).filter(|now| *now != created));
    let used = used.expect("it is");
    assert!(used[0].1 > created[1].1 && used[1] == created[1], "{created:?} became {used:?}");

    let id = &used[0].0;
    owner.expect(&format!("device|remove|{id}"), &format!("ok|device|remove|{id}"));
    assert_eq!(send(), 401);
}

#[test]
#[ignore = "slow"]
fn a_connection_that_outlives_its_ticket_is_listed_until_it_ends() {
    let _turn = together();
    let mut cluster = with_web_ports("");
    let mut owner = Person::at(&cluster, 1);
    owner.expect("create|bob|right", "ok|create|bob");
    let [mut hider, quitter, mut evicted] = ["hider", "quitter", "evicted"].map(|label| {
        let mut person = Person::at(&cluster, 2);
        person.expect(&format!("login|bob|{}", ticket(&mut owner)), "ok|login|bob|*");
        person.expect(&format!("device|label|{label}"), "ok|device|label");
        if label != "evicted" {
            person.expect("ticket|end", "ok|ticket|");
        }
        person
    });
    // Returns the ids, once the connections without a ticket have these words and labels.
    let await_lingering = |reader: &mut Person, expected: &[&str]| {
        let ids = wait_until("the list changes", PATIENCE, || {
            let lines = reader.reply_to("device").data;
            let fields =
                lines.iter().filter(|line| line.contains("revoked")).map(|line| Vec::from_iter(line.splitn(4, '|')));
            let (ids, rests): (Vec<_>, Vec<_>) = fields.map(|fields| (fields[1].to_owned(), fields[3])).unzip();
            (rests == expected).then_some(ids)
        });
        ids.expect("it does")
    };
    let ids = await_lingering(&mut owner, &["revoked|hider", "revoked|quitter"]);
    await_lingering(&mut hider, &["own revoked|hider", "revoked|quitter"]);
    hider.expect(&format!("device|remove|{}", ids[1]), "err|FORBIDDEN|*");
    drop(quitter);
    await_lingering(&mut owner, &["revoked|hider"]);

    for _ in 0..TICKETS_PER_ACCOUNT_MAX {
        ticket(&mut owner);
    }
    // A replica learns of them when its link comes up.
    cluster.kill(3).expect("it runs");
    cluster.restart(3).expect("it starts");
    let mut elsewhere = Person::at(&cluster, 3);
    elsewhere.insists("login|bob|right");
    for id in await_lingering(&mut elsewhere, &["revoked|hider", "revoked|evicted"]) {
        assert_eq!(elsewhere.insists(&format!("device|remove|{id}")), format!("ok|device|remove|{id}"));
    }
    for person in [&mut hider, &mut evicted] {
        assert!(person.client().note().expect("a note").contains("LOGGED_OUT"));
    }
    await_lingering(&mut owner, &[]);
}
