//! Who may do what to rooms, accounts, links, keys and messages. [`super::script`] explains the steps.

use super::script::{command, play, resume};
use crate::ActivityRecord;
use crate::core::visible::visible_message;
use crate::limits::{CREATED_PROGRAMS_MAX, PINS_MAX, REACTIONS_MAX};

use super::*;

#[track_caller]
fn play_all(scripts: &[&str]) {
    for script in scripts {
        play(script);
    }
}

#[test]
fn only_an_admin_moderates_and_only_in_rooms_that_the_admin_can_see() {
    for (request, hidden) in [
        ("archive|#ops", "NO_SUCH_ROOM"),
        ("unarchive|#ops", "NO_SUCH_ROOM"),
        ("admin|owner|#ops|cyd", "NO_SUCH_ROOM"),
        ("admin|erase|8", "NO_SUCH_MESSAGE"),
    ] {
        let closed = "bob#2|5|#ops|x, bob set|#ops|access|closed";
        play(&format!("bob#2|5|#ops|x, cyd {request} -> err|FORBIDDEN, ann {request}"));
        play(&format!("{closed}, ann {request} -> err|{hidden}, bob join|#ops|ann, ann {request}"));
    }
    play("bob#2|5|#ops|x, cyd#3|26|#ops|8|y, ann admin|erase|8, ann admin|erase|8 -> err|NO_SUCH_MESSAGE");
}

#[test]
fn only_an_account_with_a_password_becomes_an_admin() {
    play("|1|eve, operator|@a|role|eve|admin -> err|FORBIDDEN, operator|@b|role|eve|member");
}

#[test]
fn granting_the_role_again_revokes_no_link() {
    play("ann#1|48|invite|1d|1||SECRETS, operator|@a|role|ann|admin, |50|8|zoe|$pw");
}

#[test]
fn a_reset_needs_an_active_person_and_a_welcome_one_who_has_never_logged_in() {
    play_all(&[
        "ann admin|suspend|dan, ann#1|48|reset|dan|SECRETS -> err|FORBIDDEN",
        "bob#2|53|#ops|create|page|bot|SECRETS, ann#1|48|welcome|bot|SECRETS -> err|FORBIDDEN",
        &format!("dan#4|22|{:064}, ann#1|48|welcome|dan|SECRETS -> err|FORBIDDEN", 0),
    ]);
    let mut world = play("ann#1|48|welcome|dan|SECRETS");
    let Ok(()) = world.state.set_activity_record(AccountId(4), ActivityRecord::Bot, Some(1));
    resume(&mut world, "ann#1|48|welcome|dan|SECRETS -> err|FORBIDDEN");
}

#[test]
fn an_invitation_overrides_a_closed_sign_up_but_no_limit() {
    for script in [
        "accounts 0, |50|8|zoe|$pw, zoe#9|5|#ops|x, |50|8|yan|$pw -> err|FORBIDDEN",
        "accounts 4, |50|8|zoe|$pw -> err|FORBIDDEN",
        "room_members 3, |50|8|zoe|$pw, zoe#9|5|#ops|x",
        "room_members 2, |50|8|zoe|$pw, zoe#9|5|#ops|x -> err|NOT_A_MEMBER",
        "room_members 2, dan#4|49|8 -> ok|link|accept|0",
    ] {
        play(&format!("ann#1|48|invite|1d|1|#ops|SECRETS, {script}"));
    }
    let mut world = play("ann join|#dev, ann#1|48|invite|1d|1|#ops #dev|SECRETS, account_rooms 1, |50|9|zoe|$pw");
    resume(&mut world, "zoe#10|5|#ops|x, zoe#10|5|#dev|x -> err|NOT_A_MEMBER");
}

#[test]
fn an_invitation_enters_each_room_once_and_only_while_the_admin_can_see_it() {
    for script in [
        "|50|8|zoe|$pw, zoe join|#ops -> ok|join|#ops|3",
        "dan#4|49|8 -> ok|link|accept|1",
        "bob set|#ops|access|closed, dan#4|49|8 -> ok|link|accept|0",
        // Only a private room keeps out someone who was removed.
        "bob leave|#ops|cyd, cyd#3|49|8 -> ok|link|accept|1",
    ] {
        play(&format!("ann#1|48|invite|1d|1|#ops #ops|SECRETS, {script}"));
    }
}

#[test]
fn only_paging_keeps_a_room_from_being_archived() {
    play_all(&[
        "bob#2|53|#ops|create|page|bot|SECRETS, bob archive|#ops -> err|BAD_REQUEST, bob unarchive|#ops",
        "bob#2|53|#ops|create|post|bot|SECRETS, bob archive|#ops",
        "bob set|#ops|escalate|1m, bob archive|#ops",
    ]);
}

#[test]
fn the_members_hear_of_archiving_only_if_it_changes_something() {
    for (script, expected) in [
        ("bob archive|#ops -> ok|archive|#ops", &["archived"][..]),
        ("bob archive|#ops, bob archive|#ops", &[]),
        ("bob archive|#ops, bob unarchive|#ops -> ok|unarchive|#ops", &["unarchived"]),
    ] {
        let kind = |effect| if let Effect::Event(event) = effect { Some(event.what.to_string()) } else { None };
        assert_eq!(Vec::from_iter(play(script).effects.into_iter().filter_map(kind)), expected, "{script}");
    }
}

#[test]
fn members_set_the_topic_only_if_the_owner_allows_it() {
    play("cyd set|#ops|topic|x -> err|FORBIDDEN, bob set|#ops|topic_by|members, cyd set|#ops|topic|x");
}

#[test]
fn only_the_owner_or_an_admin_in_the_room_manages_its_keys() {
    for request in ["create|page|other|SECRETS", "revoke|8"] {
        let mut world = play("bob#2|53|#ops|create|page|bot|SECRETS");
        resume(&mut world, &format!("cyd#3|53|#ops|{request} -> err|FORBIDDEN"));
        resume(&mut world, &format!("ann#1|53|#ops|{request} -> err|NOT_A_MEMBER"));
        resume(&mut world, &format!("ann join|#ops, ann#1|53|#ops|{request}"));
    }
}

#[test]
fn a_key_serves_only_its_own_program_account() {
    for script in [
        "dan#4|5|#ops|x -> err|NOT_A_MEMBER",
        "bob integration|#ops|revoke|7 -> err|BAD_REQUEST",
        "bot trigger|#ops||k|disk, bot trigger|#ops||k|worse -> ok|trigger|9|changed",
        "ann admin|suspend|bot, bob#2|53|#ops|create|post|bot|SECRETS -> err|NAME_TAKEN",
        "bot#8|@k|5|bob|x, bob#2|@k|5|cyd|x",
        "bob#2|5|#ops|x, bob leave|#ops, cyd leave|#ops, operator|@a|20|#ops|owner|bot -> err|FORBIDDEN",
    ] {
        play(&format!("bob#2|53|#ops|create|page|bot|SECRETS, {script}"));
    }
}

#[test]
fn program_accounts_count_towards_the_limits_of_the_cluster_and_of_their_creator() {
    play("accounts 0, bob#2|53|#ops|create|page|bot|SECRETS");
    play("accounts 4, bob#2|53|#ops|create|page|bot|SECRETS -> err|TOO_MANY");
    for (creator, id, last) in [("bob#2", 2, "err|TOO_MANY"), ("ann#1", 1, "ok|")] {
        let mut world = play("ann join|#ops");
        let created = Some(CREATED_PROGRAMS_MAX - 2);
        let Ok(()) = world.state.set_activity_record(AccountId(id), ActivityRecord::CreatedPrograms, created);
        for (name, reply) in [("one", "ok|"), ("one", "ok|"), ("two", "ok|"), ("three", last)] {
            resume(&mut world, &format!("{creator}|53|#ops|create|page|{name}|SECRETS -> {reply}"));
        }
    }
}

#[test]
fn only_the_sender_changes_a_message_and_only_while_it_is_visible() {
    play_all(&[
        "bob#2|5|#ops|x, cyd unsend|8 -> err|FORBIDDEN|another account sent this message; `erase`",
        "bob#2|5|#ops|x, bob unsend|8, cyd react|8|yes -> err|NO_SUCH_MESSAGE",
        "bob#2|5|#ops|x, bob leave|#ops, bob unsend|8 -> err|NO_SUCH_MESSAGE",
        // The incident ends with its message, so the room can be archived.
        "bob trigger|#ops|||disk, bob unsend|8, bob archive|#ops",
        "bob#2|5|dan|x, dan#4|8|8, bob unsend|8",
        "bob#2|5|dan|x, dan#4|4, bob unsend|8",
        "bob#2|5|dan|x, bob#2|8|8, dan#4|4, bob unsend|8 -> err|NO_SUCH_MESSAGE",
    ]);
}

#[test]
fn a_full_mailbox_refuses_only_an_edit_that_adds_to_it() {
    play("bob#2|5|dan|four, mailbox_bytes 1, bob edit|8|longer -> err|MAILBOX_FULL, bob edit|8|same, bob edit|8|two");
    play("bob#2|5|dan|four, |mark|4:8-8, mailbox_bytes 1, bob edit|8|longer");
}

#[test]
fn a_block_stops_edits_and_reactions_only_in_direct_messages() {
    let world = play("bob#2|5|cyd|x, cyd#3|5|#ops|x, cyd block|bob, bob react|9|yes");
    for (step, why) in [("bob edit|8|y", "another account sent this message, or"), ("bob react|8|yes", "this account")]
    {
        let command = command(&world, step);
        assert_eq!(
            predict_outcome(&world.state, &Quota::NONE, &command),
            Ok(Some(Outcome::refused(ErrCode::Forbidden)))
        );
        let Command::Change { change, .. } = command else { panic!("{step}") };
        let reply = crate::Reply::from(change.refusal(ErrCode::Forbidden)).to_string();
        assert!(reply.starts_with(&format!("err|FORBIDDEN|{why}")), "{reply}");
    }
}

#[test]
fn a_change_to_a_note_to_oneself_is_announced_once() {
    assert_eq!(play("bob#2|5|bob|x, bob edit|8|y").effects.len(), 1);
}

#[test]
fn a_reply_goes_to_the_other_side_and_never_to_its_namesake() {
    for (script, chat) in [("bob#2|5|dan|x", Some("dan")), ("dan#4|5|bob|x, dan#4|4, |1|dan", None)] {
        let (state, bob) = (play(script).state, AccountId(2));
        let found = visible_message(&state, bob, MessageId(8)).and_then(|message| message.chat_of(&state, bob));
        assert_eq!(found.ok().map(|(_, name)| name), chat.map(Name::from_stored), "{script}");
    }
}

#[test]
fn only_the_messages_of_a_room_can_be_pinned() {
    play(
        "bob#2|5|cyd|x, cyd pin|8 -> err|FORBIDDEN, bob#2|5|#ops|x, cyd pin|10 -> ok|pin|10, bob unpin|10 -> ok|unpin|10",
    );
}

#[test]
fn a_limit_does_not_refuse_taking_back_what_is_not_there() {
    let mut world = play("bob#2|5|#ops|x");
    for n in 0..PINS_MAX {
        let id = world.index + 1;
        resume(&mut world, &format!("bob#2|5|#ops|x, bob pin|{id}, bob react|8|r{}", n % REACTIONS_MAX));
    }
    resume(&mut world, "bob pin|8 -> err|TOO_MANY, bob unpin|8, bob react|8|new -> err|TOO_MANY, bob unreact|8|new");
}

#[test]
fn nobody_subscribes_or_signs_out_the_ticket_of_another_account() {
    let [bobs, cyds] = [1, 2].map(|n| format!("{n:064}"));
    let device = format!("{}|{}|https://push.example/1", "B".repeat(87), "A".repeat(22));
    let mut world = play(&format!("bob#2|22|{bobs}, cyd#3|22|{cyds}, bob#2|31|{bobs}|{device}"));
    resume(&mut world, &format!("cyd#3|31|{bobs}|{device} -> err|FORBIDDEN, cyd#3|22|end|{bobs}"));
    assert_eq!(world.effects, []);
}
