//! The mentions of rooms and of people on call, and the questions that a handoff links.

mod links;
mod shadowed;

use super::script::{OPS, play, resume};
use crate::dispatch::reads;
use crate::limits::{ON_CALL_MENTIONS_MAX, QUESTIONS_MAX, TEAM_MEMBERS_EXAMINED_MAX, TEAM_REACH_MAX, THREAD_WALK_MAX};
use crate::{ActivityRecord, ActivityRequest, Callers, Mentions, MessageExtras, OnCallMention, Text};

use super::*;

const BOB: AccountId = AccountId(2);
const CYD: AccountId = AccountId(3);
const DAN: AccountId = AccountId(4);
const ALL_HANDS: AccountId = AccountId(8);

/// Everybody is in #hq, and bob and cyd are in #ops.
fn company(more: &str) -> World {
    play(&format!("ann join|#hq, bob join|#hq, cyd join|#hq, dan join|#hq, {more}"))
}

fn private_ops() -> World {
    company("bob set|#ops|access|closed")
}

impl World {
    fn principal(&self, name: &str) -> Principal {
        let name = Name::from_stored(name);
        let Ok(id) = self.state.account_id(&name);
        Principal { name, id: id.expect("it exists") }
    }

    /// Writes a message as a session would, while cyd is on call everywhere. Returns its id.
    #[track_caller]
    fn write(&mut self, from: &str, to: &str, replies_to: Option<u64>, text: &str) -> u64 {
        let (principal, to, mentions) = (self.principal(from), Name::from_stored(to), Mentions::of(text));
        let query = reads::FindOnCallRooms { writer: principal.clone(), to: to.clone(), mentions: mentions.clone() };
        let rooms = self.state.read(query).expect("it is never refused");
        let on_call = rooms.into_iter().map(|(name, room)| OnCallMention { name, room, account: CYD }).collect();
        let replies_to = replies_to.map(MessageId);
        let context = MessageExtras { mentions, on_call, replies_to, ..MessageExtras::default() };
        let command = Command::Send { principal, key: None, to, text: Text::from_stored(text), context };
        assert_eq!(self.say(&command.to_string()), format!("ok|sent|{}", self.index));
        self.index
    }

    /// Writes a message, and returns the accounts that it mentions.
    #[track_caller]
    fn reached(&mut self, from: &str, to: &str, text: &str) -> Vec<AccountId> {
        let id = MessageId(self.write(from, to, None, text));
        let Ok(facts) = self.state.facts(id);
        facts.non_reactions().iter().filter_map(Fact::mentioned).collect()
    }

    /// Returns the kind and the value of each event with which `reader` gets a message from the history.
    fn events_for(&self, reader: &str, id: u64) -> Vec<String> {
        let (account, ids) = (self.principal(reader).id, vec![MessageId(id)]);
        let query = reads::PrintMessages { account, mailbox: None, ids, noted: 0, bytes_max: usize::MAX };
        let page = self.state.read(query).expect("it is not refused").expect("it is visible");
        let describe = |line: &str| {
            let fields = Vec::from_iter(line.splitn(6, '|'));
            format!("{} {}", fields[3], fields[5])
        };
        String::from_utf8_lossy(&page.about).lines().map(describe).collect()
    }

    fn unmatched(&self, asker: &str, id: u64) -> String {
        let query = reads::CheckMentions { account: self.principal(asker).id, id: MessageId(id) };
        let found = self.state.read(query).expect("it is visible");
        let describe = |one: &crate::UnmatchedMention| {
            format!("{} {}", one.name, if one.has_account { "outside" } else { "unknown" })
        };
        Vec::from_iter(found.unmatched.iter().map(describe)).join(", ")
    }

    fn reach(&self, writer: &str, room: &str, text: &str) -> Result<Vec<(String, u64)>, ErrCode> {
        let query = reads::CountReach {
            writer: self.principal(writer),
            room: Name::from_stored(room),
            mentions: Mentions::of(text),
        };
        self.state.read(query).map(|rooms| rooms.into_iter().map(|(room, people)| (room.to_string(), people)).collect())
    }

    /// Logs that this account is on call in #ops, and returns the announcement's line about questions.
    fn hand_off_to(&mut self, account: AccountId) -> String {
        let Ok(duty) = self.state.duty(OPS);
        self.say(&format!("|handoff|{OPS}|{}|{account}|command|", duty.handoff_version));
        let line = |effect: &Effect| match effect {
            Effect::MessagePosted { message, .. } => {
                message.text.as_str().split('\u{2028}').find(|line| line.contains("questions")).map(str::to_owned)
            }
            _ => None,
        };
        self.effects.iter().find_map(line).unwrap_or_default()
    }

    /// Adds accounts, each of which joins these rooms.
    fn add_members(&mut self, prefix: &str, count: usize, rooms: &[&str]) {
        for number in 0..count {
            self.say(&format!("|1|{prefix}{number}"));
            let id = self.index;
            for room in rooms {
                self.say(&format!("{prefix}{number}#{id}|14|{room}"));
            }
        }
    }
}

/// Returns a [`company`] in which cyd has been announced as being on call in #ops.
fn shift() -> World {
    let mut world = company("bob set|#ops|rotation|cyd,bob");
    world.hand_off_to(CYD);
    world
}

#[test]
fn a_room_mentions_those_of_its_members_who_can_read_the_message() {
    let mut world = company("ann join|#sales, bob join|#sales");
    assert_eq!(world.reached("ann", "#hq", "@Ops, look"), [BOB, CYD]);
    assert_eq!(world.events_for("cyd", world.index), [format!("mentioned {}", world.index)]);
    assert_eq!(world.events_for("dan", world.index), [""; 0], "readers see no names");
    assert_eq!(world.reached("bob", "#hq", "@ops @ops! @cyd"), [CYD]);
    assert_eq!(world.reached("ann", "#sales", "@ops"), [BOB]);
    assert_eq!([world.reached("ann", "bob", "@ops"), world.reached("ann", "dan", "@ops")], [vec![BOB], vec![]]);
    assert_eq!(world.reached("ann", "#hq", "@ops @all"), [ALL_HANDS]);
}

#[test]
fn a_room_passes_over_suspended_members_and_those_who_block_the_writer_without_showing_the_block() {
    let mut world = company("dan join|#ops, cyd block|ann, ann admin|suspend|dan");
    assert_eq!(world.reached("ann", "#hq", "@ops"), [BOB]);
    assert_eq!(world.reach("ann", "#hq", "@ops"), Ok(vec![("#ops".to_owned(), 2)]));
    assert_eq!(world.reached("ann", "#hq", "@oncall-ops"), []);
    assert_eq!(world.events_for("ann", world.index), [format!("oncall_mention {}|oncall-ops|cyd", world.index)]);
}

#[test]
fn a_private_room_is_like_none_to_anybody_but_its_members() {
    let mut world = private_ops();
    assert_eq!(world.reached("ann", "#hq", "@ops @oncall-ops"), [], "not even an admin knows it");
    assert_eq!(world.events_for("ann", world.index), [""; 0]);
    assert_eq!(world.reach("ann", "#hq", "@ops"), Ok(vec![]));
    assert_eq!(world.reach("ann", "#ops", "@hq"), Err(ErrCode::NotAMember));
    assert_eq!(world.reached("bob", "#hq", "@ops @oncall-ops"), [CYD]);
    assert_eq!(world.unmatched("bob", world.index), "");
    assert_eq!(world.unmatched("ann", world.index), "ops unknown, oncall-ops unknown");
}

#[test]
fn a_caller_can_mention_the_person_on_call_but_not_the_members() {
    let mut world = private_ops();
    let Ok(()) = world.state.set_row(OPS, &(), world.index, &Callers::Anyone);
    assert_eq!(world.reached("dan", "#hq", "@ops @oncall-ops"), [CYD]);
    assert_eq!(world.unmatched("dan", world.index), "ops unknown");
}

#[test]
fn readers_see_who_was_on_call_only_if_that_person_can_read_the_message() {
    let mut world = company("ann join|#sales, ann set|#sales|access|closed");
    let id = world.write("bob", "#ops", None, "@oncall: help");
    let name = format!("oncall_mention {id}|oncall|cyd");
    assert_eq!(world.events_for("cyd", id), [format!("mentioned {id}"), name.clone()]);
    resume(&mut world, &format!("dan join|#ops, bob edit|{id}|@oncall-hq"));
    assert_eq!(world.events_for("dan", id)[0], name, "an edit mentions nobody");

    assert_eq!(world.reached("ann", "#sales", "@oncall-ops @ops"), []);
    assert_eq!(world.events_for("ann", world.index), [""; 0]);
    assert_eq!(world.unmatched("ann", world.index), "oncall-ops outside, ops outside");
    assert_eq!(world.reached("ann", "cyd", "@oncall"), []);
    assert_eq!(world.reached("ann", "cyd", "@oncall-ops"), [CYD]);
    world.say("bob#2|&oncall|5|#ops|@oncall");
    assert_eq!(world.unmatched("bob", world.index), "oncall unknown", "nobody is on call");
}

#[test]
fn a_name_means_all_then_an_active_person_then_the_person_on_call_then_a_room() {
    let mut world =
        company("dan join|#here, dan join|#oncall, dan join|#oncall-ops, dan join|#oncall-db, dan join|#bob");
    for (text, reached) in
        [("@here", ALL_HANDS), ("@bob", BOB), ("@oncall", CYD), ("@oncall-ops", CYD), ("@oncall-db", DAN)]
    {
        assert_eq!(world.reached("ann", "#hq", text), [reached], "{text}");
    }
    assert_eq!(world.reached("ann", "dan", "@here"), []);
    resume(&mut world, "ann admin|suspend|bob");
    assert_eq!(world.reached("ann", "#hq", "@bob"), [DAN]);

    world.say("|1|oncall");
    let account = AccountId(world.index);
    assert_eq!(world.reached("ann", "#hq", "@oncall"), []);
    let Ok(()) = world.state.set_activity_record(account, ActivityRecord::Bot, Some(1));
    assert_eq!(world.reached("ann", "#hq", "@oncall"), [CYD], "an imported bot is no person");
    let Ok(()) = world.state.set_activity_record(account, ActivityRecord::Login, Some(1));
    assert_eq!(world.reached("ann", "#hq", "@oncall"), [], "unless it is in use");
}

#[test]
fn teams_are_not_mentioned_before_a_slash_by_keys_by_triggers_or_before_their_format() {
    let mut world = company("ann#1|53|#hq|create|post|ops|SECRETS");
    assert_eq!(world.reached("ann", "#hq", "@ops"), [BOB, CYD], "a program is no person");
    for text in ["@ops/node", "@oncall/x", "@oncall-ops/", &format!("@ops/{}", "x".repeat(80)), "`@ops`"] {
        assert_eq!(world.reached("ann", "#hq", text), [], "{text}");
    }
    assert_eq!(world.reached("ops", "#hq", "@hq @oncall"), []);
    assert_eq!(world.unmatched("ann", world.index), "hq unknown, oncall unknown");
    resume(&mut world, "ann trigger|#hq|||@hq @oncall");
    let Ok(facts) = world.state.facts(MessageId(world.index));
    assert!(facts.non_reactions().iter().all(|fact| matches!(fact, Fact::Incident { .. })), "{facts:?}");
    assert_eq!(world.unmatched("ann", world.index), "hq unknown, oncall unknown");
    world.state.set_format(Feature::TeamMentions.format() - 1);
    assert_eq!(world.reached("ann", "#hq", "@hq @oncall"), []);
}

#[test]
fn a_message_reaches_at_most_a_hundred_people_and_examines_a_bounded_number() {
    let mut world = company("ann join|#a, ann join|#b, ann join|#c");
    world.add_members("a", 60, &["#hq", "#a", "#c"]);
    world.add_members("b", 60, &["#hq", "#b"]);
    assert_eq!(world.reach("ann", "#hq", "@a @c @b @ops"), Ok(vec![("#a".to_owned(), 60), ("#b".to_owned(), 40)]));
    assert_eq!(world.reached("ann", "#hq", "@a @c @b @ops").len(), TEAM_REACH_MAX);

    let rooms = Vec::from_iter((0..TEAM_MEMBERS_EXAMINED_MAX / 50).map(|number| format!("#r{number}")));
    world.add_members("outsider", 50, &Vec::from_iter(rooms.iter().map(String::as_str)));
    assert_eq!(world.reached("ann", "#hq", &format!("{} @ops", rooms[1..].join(" ").replace('#', "@"))), [BOB, CYD]);
    assert_eq!(world.reached("ann", "#hq", &format!("{} @ops", rooms.join(" ").replace('#', "@"))), []);
}

#[test]
fn the_person_on_call_follows_the_thread_and_the_members_of_a_room_do_not() {
    let mut world = company("dan join|#ops");
    let root = world.write("ann", "#hq", None, "@ops @oncall");
    let named = world.write("ann", "#hq", Some(root), "@ops again");
    let plain = world.write("ann", "#hq", Some(root), "more");
    let items = |account| {
        let wanted = ActivityRequest { range: IdRange::after(MessageId(0)), limit: 9, only_new: false };
        let page = world.state.read(reads::ListActivity { account, room: None, wanted }).expect("it is not refused");
        Vec::from_iter(page.items.iter().map(|item| (item.message.id.0, item.is_mention)))
    };
    assert_eq!(items(DAN), [(named, true), (root, true)]);
    assert_eq!(items(CYD), [(plain, false), (named, true), (root, true)]);
}

#[test]
fn a_handoff_links_the_questions_without_a_reply_or_a_reaction_of_the_person_once() {
    let mut world = shift();
    let [open, reacted, replied, nested, erased] =
        [(); 5].map(|()| world.write("bob", "#ops", None, "@oncall @oncall-ops"));
    let public = world.write("ann", "#hq", None, "@oncall-ops");
    world.write("cyd", "#ops", None, "@oncall is me");
    world.write("cyd", "#ops", Some(replied), "yes");
    let other = world.write("bob", "#ops", Some(nested), "anybody?");
    world.write("cyd", "#ops", Some(other), "yes");
    let follow_up = world.write("bob", "#ops", Some(replied), "@oncall and then?");
    world.write("bob", "#ops", Some(open), "anybody?");
    resume(&mut world, &format!("cyd react|{reacted}|ok, bob react|{open}|ok, bob unsend|{erased}"));
    assert_eq!(
        world.hand_off_to(BOB),
        format!("Unanswered questions: /#ops/{open}, /#hq/{public}, /#ops/{follow_up}.")
    );
    assert_eq!(world.state.count_rows("questions"), 0);
    assert_eq!([world.hand_off_to(CYD), world.hand_off_to(BOB)], ["", ""]);
}

#[test]
fn a_handoff_links_nothing_of_a_private_or_deleted_chat() {
    let mut world = shift();
    resume(&mut world, "ann join|#hr, ann set|#hr|access|closed, ann join|#hr|cyd, ann join|#gone");
    for chat in ["#hr", "#hq", "#gone", "cyd"] {
        world.write("ann", chat, None, "@oncall-ops");
    }
    resume(&mut world, "ann set|#hq|access|closed, ann end|#gone, bob set|#ops|access|closed");
    let own = world.write("bob", "#ops", None, "@oncall");
    assert_eq!(world.hand_off_to(BOB), format!("Unanswered questions: /#ops/{own}."));
}

#[test]
fn a_question_that_comes_before_the_announcement_of_its_shift_waits_for_the_next_one() {
    let mut world = shift();
    world.hand_off_to(BOB);
    let id = world.write("bob", "#ops", None, "@oncall");
    assert_eq!(
        [world.hand_off_to(CYD), world.hand_off_to(BOB)],
        [String::new(), format!("Unanswered questions: /#ops/{id}.")]
    );
}

#[test]
fn a_handoff_links_ten_questions_and_answered_ones_do_not_displace_them() {
    let mut world = shift();
    let open = [(); 2].map(|()| world.write("bob", "#ops", None, "@oncall"));
    for _ in 0..2 * QUESTIONS_MAX {
        let id = world.write("bob", "#ops", None, "@oncall");
        world.say(&format!("cyd#3|24|{id}|ok"));
    }
    let later = [(); 10].map(|()| world.write("bob", "#ops", None, "@oncall"));
    let links = String::from_iter(open.iter().chain(&later[..8]).map(|id| format!("/#ops/{id}, ")));
    assert_eq!(world.hand_off_to(BOB), format!("Unanswered questions: {links}and 2 more."));
}

#[test]
fn a_name_is_unmatched_once_and_only_if_its_person_cannot_read_the_message() {
    let mut world = company("ann join|#sales, bob join|#sales");
    for chat in ["#sales", "bob"] {
        let id = world.write("ann", chat, None, "@ann @bob @dan @dan.");
        assert_eq!(world.unmatched("ann", id), "dan outside", "{chat}");
    }
}

#[test]
fn a_message_asks_for_few_people_on_call_and_for_each_once() {
    let mut world = company("ann join|#sales");
    world.add_members("a", 1, &["#r0", "#r1", "#r2", "#r3", "#r4", "#r5", "#r6", "#r7", "#r8", "#r9"]);
    let names = String::from_iter((0..ON_CALL_MENTIONS_MAX).map(|room| format!("@oncall-r{room} @oncall-r{room}. ")));
    let id = world.write("ann", "#hq", None, &format!("{names} @oncall-ops"));
    let expected =
        Vec::from_iter((0..ON_CALL_MENTIONS_MAX).map(|room| format!("oncall_mention {id}|oncall-r{room}|cyd")));
    assert_eq!(world.events_for("ann", id), expected);
}

#[test]
fn each_person_on_call_is_matched_by_their_own_name() {
    let mut world = company("ann join|#sales, bob join|#sales, ann set|#sales|access|closed");
    let text = Text::from_stored("@oncall-ops @oncall-hq");
    let on_call = [("oncall-ops", OPS, CYD), ("oncall-hq", ALL_HANDS, BOB)]
        .map(|(name, room, account)| OnCallMention { name: Name::from_stored(name), room, account });
    let mentions = Mentions::of(text.as_str());
    let context = MessageExtras { mentions, on_call: on_call.into_iter().collect(), ..MessageExtras::default() };
    let (principal, to) = (world.principal("ann"), Name::from_stored("#sales"));
    world.say(&Command::Send { principal, key: None, to, text, context }.to_string());
    assert_eq!(world.unmatched("ann", world.index), "oncall-ops outside");
}

#[test]
fn a_question_that_was_asked_in_private_is_not_linked_after_its_room_has_become_public() {
    let mut world = shift();
    resume(&mut world, "ann set|#hq|access|closed");
    world.write("ann", "#hq", None, "@oncall-ops");
    resume(&mut world, "ann set|#hq|access|open");
    assert_eq!(world.hand_off_to(BOB), "");
}

#[test]
fn a_room_remembers_a_bounded_number_of_questions() {
    let mut world = shift();
    for _ in 0..QUESTIONS_MAX + 5 {
        world.write("bob", "#ops", None, "@oncall");
    }
    assert!(world.hand_off_to(BOB).ends_with(&format!("and {} more.", QUESTIONS_MAX - 10)));
}

#[test]
fn after_two_huge_threads_only_a_direct_reply_counts_as_an_answer() {
    let mut world = shift();
    let [first, second, reacted, replied] = [(); 4].map(|()| world.write("bob", "#ops", None, "@oncall"));
    for question in [first, second] {
        for _ in 0..THREAD_WALK_MAX {
            world.say("bob#2|5|#ops|x");
            let Ok(()) = world.state.set_fact(MessageId(world.index), &Fact::Replied(MessageId(question)), true);
        }
    }
    world.say(&format!("cyd#3|24|{reacted}|ok"));
    world.write("cyd", "#ops", Some(replied), "yes");
    assert_eq!(
        world.hand_off_to(BOB),
        format!("Unanswered questions: /#ops/{first}, /#ops/{second}, /#ops/{reacted}.")
    );
}

#[test]
fn the_members_of_the_smaller_room_are_searched_page_by_page_until_enough_are_found() {
    let mut world = company("ann join|#sales, cyd join|#sales");
    world.add_members("a", TEAM_REACH_MAX + 1, &["#hq", "#large"]);
    world.add_members("b", TEAM_MEMBERS_EXAMINED_MAX, &["#large"]);
    resume(&mut world, "cyd join|#large");
    assert_eq!(world.reached("ann", "#sales", "@large"), [CYD]);

    let find = |chat: &str, team: &str, wanted| {
        let [chat, team] = [chat, team].map(|name| world.principal(name).id);
        let Ok(Some(team)) = world.state.room(team) else { panic!("it exists") };
        let mut search = crate::core::mentions::MemberSearch::new(AccountId(1), chat);
        search.find(&world.state, &team, wanted, |_| false).map(|found| found.len())
    };
    assert_eq!([1, usize::MAX].map(|wanted| find("#hq", "#large", wanted)), [Ok(1), Ok(TEAM_REACH_MAX + 2)]);
    assert_eq!([0, 1].map(|wanted| find("cyd", "#large", wanted)), [Ok(0), Ok(1)]);
}

#[test]
fn all_means_the_whole_room_although_another_room_has_that_name() {
    assert_eq!(company("dan join|#all").reached("ann", "#hq", "@all"), [ALL_HANDS]);
}
