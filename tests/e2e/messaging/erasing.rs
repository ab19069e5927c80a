//! An operator erases messages for everyone, and gives a room to another owner.

mod paging;

use std::time::SystemTime;

use chat::Millis;
use drill::{Cluster, wait_until};

use crate::support::harness::{EXIT_UNAVAILABLE, PATIENCE, UNHURRIED, run, said, says, start, three, together};
use crate::support::person::{Person, matches, sent};

/// The exit code for "not finished; repeat the command".
const EXIT_TEMPORARY: i32 = 75;

/// Starts three replicas, and returns them with anna, bob and carol, who are each at another replica. anna and bob are in `#ops`.
fn cluster_with_people() -> (Cluster, [Person; 3]) {
    let cluster = start(3, UNHURRIED);
    let [mut anna, mut bob, carol] =
        [(1, "anna"), (2, "bob"), (3, "carol")].map(|(id, name)| Person::new(&cluster, id, name));
    anna.expect("join|#ops", "ok|join|#ops|1");
    bob.expect("join|#ops", "ok|join|#ops|2");
    (cluster, [anna, bob, carol])
}

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
fn printed(cluster: &Cluster, words: &[&str]) -> String {
    let output = run(cluster, words);
    assert!(output.status.success(), "{words:?}: {}", said(&output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns the ids of the messages that a `history` or `find` request prints.
fn ids(person: &mut Person, request: &str) -> Vec<u64> {
    let reply = person.client().request_with_retries(request).expect("the request is answered");
    let id = |line: &String| line.strip_prefix("past|")?.split('|').next()?.parse().ok();
    reply.data.iter().filter_map(id).collect()
}

fn listed(ids: &[u64]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// Returns the events of `@operator` that the account `name` has received since the last call, without their times.
fn operator_events(person: &mut Person, name: &str) -> Vec<String> {
    // Events keep their place among the messages, so all earlier ones have arrived before this message.
    let (_, marker) = person.sends(name, "marker");
    wait_until("the marker arrives", PATIENCE, || (person.hears().id == marker).then_some(())).expect("it is pushed");
    let without_time = |event: &String| {
        let [_, chat, time, rest] = event.splitn(4, '|').collect::<Vec<_>>()[..] else { panic!("{event}") };
        assert!(Millis::parse_typed(time).is_some(), "{event}");
        format!("{chat}|{rest}")
    };
    person.client().events_so_far().iter().filter(|event| event.contains("|@operator|")).map(without_time).collect()
}

fn verify_all(cluster: &Cluster) {
    for id in cluster.ids() {
        says(cluster, 0, &["verify", "-i", &id.to_string()]);
    }
}

#[test]
#[ignore = "slow"]
fn messages_of_several_chats_are_erased_by_id_all_or_none() {
    let _turn = together();
    let (cluster, [mut anna, mut bob, mut carol]) = cluster_with_people();
    let (_, in_room) = anna.sends("#ops", "secret one");
    let (_, direct) = anna.sends("bob", "secret two");
    let (_, kept) = anna.sends("#ops", "secret three");
    assert_eq!(ids(&mut bob, "find|secret"), [in_room, direct, kept]);

    let refused = says(&cluster, 1, &["message", "erase", &listed(&[in_room, direct, 999_999])]);
    assert!(refused.contains("nothing was erased: there is no message with the id 999999"), "{refused}");
    for id in [0, 1, u64::MAX] {
        says(&cluster, 1, &["message", "erase", &listed(&[in_room, id])]);
    }
    assert_eq!(ids(&mut bob, "find|secret"), [in_room, direct, kept]);
    assert_eq!(operator_events(&mut bob, "bob"), [""; 0]);

    assert_eq!(printed(&cluster, &["message", "erase", &listed(&[in_room, direct])]), "erased 2 messages\n");
    for (person, name, partner) in [(&mut bob, "bob", "anna"), (&mut anna, "anna", "bob")] {
        let events = [format!("#ops|erased|@operator|{in_room}"), format!("{partner}|erased|@operator|{direct}")];
        assert_eq!(operator_events(person, name), events);
        assert_eq!(ids(person, "history|#ops"), [kept]);
        assert_eq!(ids(person, &format!("history|{partner}")), [0; 0]);
        assert_eq!(ids(person, "find|secret"), [kept]);
    }
    assert_eq!(operator_events(&mut carol, "carol"), [""; 0]);
    says(&cluster, 1, &["message", "erase", &in_room.to_string()]);

    // The ids may come in any order, and more than once. Only those who still have a message are told about it.
    let (_, first) = carol.sends("bob", "one");
    let (_, second) = bob.sends("carol", "two");
    carol.expect(&format!("erase|{first}"), "ok|erase|1");
    assert_eq!(printed(&cluster, &["message", "erase", &listed(&[second, first, second])]), "erased 2 messages\n");
    assert_eq!(operator_events(&mut bob, "bob"), [format!("carol|erased|@operator|{first},{second}")]);
    assert_eq!(operator_events(&mut carol, "carol"), [format!("bob|erased|@operator|{second}")]);

    let incident = anna.insists("trigger|#ops|||the disk is full");
    let incident = ids(&mut anna, "history|#ops").pop().filter(|id| *id != kept).expect(&incident);
    printed(&cluster, &["message", "erase", &incident.to_string()]);
    let events = ["resolved", "erased"].map(|what| format!("#ops|{what}|@operator|{incident}"));
    assert_eq!(operator_events(&mut bob, "bob"), events);
    bob.expect("incidents", "ok|incidents|0");
    verify_all(&cluster);
}

#[test]
#[ignore = "slow"]
fn the_messages_of_a_room_are_erased_up_to_a_time() {
    // This is more than one page of the search, and several batches.
    const OLD: usize = 1204;
    let _turn = together();
    let (cluster, [mut anna, mut bob, _]) = cluster_with_people();
    anna.expect("join|#dev", "ok|join|#dev|1");
    let (_, elsewhere) = anna.sends("#dev", "old");
    let replies = anna.client().request_all((0..OLD).map(|n| format!("send|#ops|old {n}"))).expect("all are stored");
    let old: Vec<u64> = replies.iter().map(|reply| sent("#ops", &reply.last).1).collect();
    assert_eq!(ids(&mut bob, "find|old").len(), 50);
    // The next message must have a later time.
    let stored_at = SystemTime::now();
    let has_advanced = || stored_at.elapsed().is_ok_and(|since| since.as_millis() > 1).then_some(());
    wait_until("the clock advances", PATIENCE, has_advanced).expect("time passes");
    let answer = anna.insists("send|#ops|new");
    let (_, new) = sent("#ops", &answer);
    let time = answer.rsplit('|').next().and_then(Millis::parse_typed).expect("the reply ends with the time");
    let erase = |before: &str| printed(&cluster, &["message", "erase", "--room", "#ops", "--before", before]);
    let in_zone = |hours: i64| {
        let local = Millis(time.0.saturating_add_signed(hours * 3_600_000));
        local.to_string().replace('Z', &format!("{hours:+03}:00"))
    };

    let first_day = replies[0].last.rsplit(['|', 'T']).nth(1).expect("the reply ends with the time");
    for before in ["1970-01-01", first_day, &time.to_string().replace('Z', "+02:00")] {
        assert_eq!(erase(before), "erased 0 messages of #ops\n", "{before}");
    }
    assert_eq!(erase(&in_zone(-5)), "erased 1204 messages of #ops\n");
    assert_eq!(erase(&in_zone(2)), "erased 0 messages of #ops\n", "a message of exactly that time stays");
    let events = operator_events(&mut bob, "bob");
    let lists: Vec<_> = events.iter().map(|event| event.strip_prefix("#ops|erased|@operator|").expect(event)).collect();
    assert_eq!(lists.join(","), listed(&old));
    assert_eq!(ids(&mut bob, "history|#ops"), [new]);
    assert_eq!(ids(&mut anna, "find|old"), [elsewhere]);

    assert_eq!(erase("2999-01-01"), "erased 1 message of #ops\n");
    assert_eq!(ids(&mut bob, "history|#ops"), [0; 0]);
    bob.sends("#ops", "the room still works");
    let refused = says(&cluster, 1, &["message", "erase", "--room", "#none", "--before", "2999-01-01"]);
    assert!(refused.contains("there is no room #none"), "{refused}");
    for wrong in
        [&["--room", "#ops"][..], &["--room", "#ops", "--before", "soon"], &["7", "--before", "2999-01-01"], &[]]
    {
        says(&cluster, 2, &[&["message", "erase"], wrong].concat());
    }
    verify_all(&cluster);
}

#[test]
#[ignore = "slow"]
fn closing_an_account_erases_what_it_sent_and_nothing_of_an_earlier_account_of_its_name() {
    let _turn = together();
    let (cluster, [mut anna, mut earlier, mut carol]) = cluster_with_people();
    let (_, earlier_in_room) = earlier.sends("#ops", "spam");
    let (_, earlier_direct) = earlier.sends("anna", "spam");
    earlier.expect("delete", "ok|delete|bob");
    let mut bob = Person::new(&cluster, 2, "bob");
    carol.expect("join|#left", "ok|join|#left|1");
    bob.expect("join|#left", "ok|join|#left|2");
    bob.expect("join|#ops", "ok|join|#ops|2");
    let [in_left, in_room, to_anna, to_carol] = ["#left", "#ops", "anna", "carol"].map(|to| bob.sends(to, "spam").1);
    bob.expect("leave|#left", "ok|leave|#left");
    bob.expect(&format!("erase|{to_carol}"), "ok|erase|1");
    let (_, to_bob) = anna.sends("bob", "stop the spam");
    Person::new(&cluster, 1, "dave").expect("logout", "ok|logout|dave");
    bob.sends("dave", "spam");

    assert_eq!(printed(&cluster, &["account", "close", "bob", "--erase"]), "erased 5 messages of bob\n");
    assert!(bob.client().note().expect("bob is told").starts_with("note|LOGGED_OUT|"));
    bob.expect("create|bob", "err|NAME_TAKEN|*");
    let erased = |chat: &str, id: u64| format!("{chat}|erased|@operator|{id}");
    assert_eq!(operator_events(&mut anna, "anna"), [erased("#ops", in_room), erased("bob", to_anna)]);
    assert_eq!(operator_events(&mut carol, "carol"), [erased("#left", in_left), erased("bob", to_carol)]);
    assert_eq!(ids(&mut anna, "history|#ops"), [earlier_in_room]);
    assert_eq!(ids(&mut anna, "history|bob"), [earlier_direct, to_bob]);
    assert_eq!(ids(&mut anna, "find|spam"), [earlier_in_room, earlier_direct, to_bob]);
    assert_eq!(ids(&mut carol, "history|#left"), [0; 0]);
    assert_eq!(ids(&mut carol, "find|spam"), [0; 0]);
    assert_eq!(Person::back(&cluster, 3, "dave").1, 0, "nothing waits for dave");
    assert_eq!(printed(&cluster, &["account", "close", "bob", "--erase"]), "erased 0 messages of bob\n");
    assert_eq!(ids(&mut anna, "history|#ops"), [earlier_in_room]);

    // A command that was interrupted after it had closed the account can be repeated.
    let (_, last) = carol.sends("anna", "goodbye");
    printed(&cluster, &["account", "close", "carol"]);
    assert_eq!(ids(&mut anna, "history|carol"), [last]);
    assert_eq!(printed(&cluster, &["account", "close", "carol", "--erase"]), "erased 1 message of carol\n");
    assert_eq!(ids(&mut anna, "history|carol"), [0; 0]);
    says(&cluster, 1, &["account", "close", "nobody", "--erase"]);
    says(&cluster, 2, &["account", "suspend", "anna", "--erase"]);
    verify_all(&cluster);
}

#[test]
#[ignore = "slow"]
fn the_room_of_a_suspended_owner_is_given_to_another_member() {
    let _turn = together();
    let (cluster, [_, mut bob, _]) = cluster_with_people();
    printed(&cluster, &["account", "suspend", "anna"]);
    bob.expect("set|#ops|topic|disks", "err|FORBIDDEN|*");
    for (room, owner, why) in [
        ("#none", "bob", "there is no room #none"),
        ("#ops", "nobody", "there is no account nobody"),
        ("#ops", "carol", "carol is not a member of #ops"),
    ] {
        let refused = says(&cluster, 1, &["room", "owner", room, owner]);
        assert!(refused.contains(why), "{refused}");
    }
    assert_eq!(says(&cluster, 0, &["room", "owner", "#ops", "Bob"]), "plainsong: bob now owns #ops\n");
    assert_eq!(operator_events(&mut bob, "bob"), ["#ops|owner|@operator|bob"]);
    bob.expect("set|#ops|topic|disks", "ok|set|#ops");
    assert!(matches("member|bob|owner|*", &bob.reply_to("members|#ops").data[0]));
    verify_all(&cluster);
}

#[test]
#[ignore = "slow"]
fn the_commands_exit_with_75_without_a_majority_and_with_69_without_any_replica() {
    let _turn = together();
    let mut cluster = three();
    let mut anna = Person::new(&cluster, 1, "anna");
    anna.expect("join|#ops", "ok|join|#ops|1");
    let id = anna.sends("#ops", "secret").1.to_string();
    let commands = [
        &["message", "erase", &id][..],
        &["message", "erase", "--room", "#ops", "--before", "2999-01-01"],
        &["account", "close", "anna", "--erase"],
        &["room", "owner", "#ops", "anna"],
    ];
    for (killed, code) in [(&[2, 3][..], EXIT_TEMPORARY), (&[1], EXIT_UNAVAILABLE)] {
        cluster.kill_all(killed).expect("they ran");
        // Each command waits for its timeout, so they run at the same time.
        std::thread::scope(|scope| {
            for words in commands {
                let cluster = &cluster;
                scope.spawn(move || says(cluster, code, words));
            }
        });
    }
}
