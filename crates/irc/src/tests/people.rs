//! Real names, the mode `t`, and replicas that do not support them.

use std::rc::Rc;
use std::time::Instant;

use plainsong_client::{Event, Remark};

use super::Rig;
use super::replica::FakeReplica;

const MEMBERS: &str = "member|bob|owner|online\nmember|alice|member|online\nok|members|#ops|2|2";
const ROOM: &str = "room|#ops|2|open|\nok|rooms|1|1";

#[test]
fn connections_share_the_real_name_of_a_newcomer_for_a_short_time() {
    let gateway_state = Rc::default();
    let now = Instant::now();
    let mut replica = FakeReplica::with("#ops", [], |_| String::new());
    let mut rigs = ["extended-join"; 2].map(|caps| replica.login(&gateway_state, now, "alice", caps));
    assert_eq!(replica.lookups, 1);
    for rig in &mut rigs {
        assert!(rig.lines().contains(&format!(":alice JOIN #ops alice :{}", FakeReplica::display_name("alice"))));
        rig.pushes("event|#ops|TIME|joined|carol|");
        rig.pushes("msg|11|carol|#ops|TIME|hello");
        replica.serve(rig);
        let join = format!(":carol JOIN #ops carol :{}", FakeReplica::display_name("carol"));
        assert_eq!(rig.lines(), [join.as_str(), ":carol PRIVMSG #ops :hello"]);
    }
    assert_eq!(replica.lookups, 2);
    let [rig, _] = &mut rigs;
    rig.pushes("event|#ops|TIME|left|carol|");
    rig.waits(10);
    rig.pushes("event|#ops|TIME|joined|carol|");
    rig.answers("whois|carol", "person|carol|member|active|-|Carol Renamed\nok|whois|1");
    assert_eq!(rig.lines()[1], ":carol JOIN #ops carol :Carol Renamed");
}

#[test]
fn members_that_joined_while_events_were_lost_are_looked_up_in_batches() {
    let mut replica = FakeReplica::with("#ops", [], |_| String::new());
    let mut rig = replica.alice("extended-join");
    rig.lines();
    replica.lookups = 0;
    replica.members.extend((0..200).map(|n| format!("{n:u>64}")));
    replica.members.sort();
    rig.event(Event::Note(Remark { code: "EVENTS_MISSED".to_owned(), text: String::new() }));
    replica.serve(&mut rig);
    assert_eq!((rig.output.matches(" :UUU").count(), replica.lookups), (200, 3));
}

#[test]
fn a_lookup_that_is_too_long_for_the_replica_is_split() {
    let mut rig = Rig::alice("batch");
    rig.send("WHO #ops %nr");
    let members = "member|bob|owner|online\nmember|alice|member|online\nmember|c|member|online\nmember|d|member|online";
    rig.answers("members|#ops", &format!("{members}\nok|members|#ops|4|4"));
    rig.answers("whois|alice|bob|c|d", "err|TOO_LONG|shorten it");
    rig.answers("whois|alice|bob|c", "ok|whois|0");
    rig.answers("whois|d", "person|d|member|active|-|Dee\nok|whois|1");
    assert_eq!(rig.lines()[2..4], [":chat.irc 354 alice c :c", ":chat.irc 354 alice d :Dee"]);
}

#[test]
fn account_names_are_the_real_names_if_the_replica_refuses_lookups() {
    let refusal = "retry|NO_QUORUM|no majority";
    let mut rig = Rig::alice("batch");
    rig.send("WHO #ops\nWHOIS bob\nCAP REQ extended-join");
    rig.answers("members|#ops", MEMBERS);
    rig.answers("whois|alice|bob", refusal);
    rig.answers("list|^(?:bob)$", "user|bob\nok|list|1|1");
    rig.answers("who|^(?:bob)$", "user|bob\nok|who|1");
    rig.answers("whois|bob", refusal);
    let lines = rig.lines();
    assert_eq!(lines[1], ":chat.irc 352 alice #ops u plainsong chat.irc bob H@ :0 bob");
    assert_eq!(lines[3], ":chat.irc 311 alice bob u plainsong * :bob");
    rig.pushes("event|#ops|TIME|joined|carol|");
    rig.pushes("event|#ops|TIME|joined|dave|");
    rig.answers("whois|carol", refusal);
    assert_eq!(rig.lines(), [":carol JOIN #ops carol :carol", ":dave JOIN #ops dave :dave"]);
}

#[test]
fn every_room_has_mode_t_if_the_replica_refuses_pins() {
    let refusal = "err|NOT_A_MEMBER|not a member";
    let mut rig = Rig::alice("batch");
    rig.send("MODE #ops\nMODE #ops +nt");
    rig.answers("rooms|^(?:#ops)$", ROOM);
    rig.answers("pins|#ops", refusal);
    rig.answers("pins|#ops", refusal);
    assert_eq!(rig.lines(), [":chat.irc 324 alice #ops +nt"]);
}

#[test]
fn a_change_of_mode_t_is_shown_after_its_event_was_lost() {
    let mut rig = Rig::alice("batch");
    rig.pushes("event|#ops|TIME|topic_by|bob|members");
    assert_eq!(rig.lines(), [":bob MODE #ops -t"]);
    rig.event(Event::Note(Remark { code: "EVENTS_MISSED".to_owned(), text: String::new() }));
    rig.answers("chats|1000", "chat|#ops|10|TIME|10|0|\nok|chats|1");
    rig.answers("members|#ops", MEMBERS);
    rig.answers("pins|#ops", "ok|pins|#ops|0|owner");
    assert_eq!(rig.lines(), [":chat.irc MODE #ops +t"]);
}
