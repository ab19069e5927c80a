//! What the channels read and log, and what they tell a phone of its tap.

use chat::Millis;
use chat::pager::NtfyServer;
use plainsong_consensus::Index;

use super::*;
use crate::replica::Replica;
use crate::replica::paging::context::Tag;
use crate::replica::testkit::{elect, leader_with_ntfy, run_until_idle, voter_with_ntfy};

pub(super) fn test_page(method: ContactMethod) -> PhonePage {
    let (account, expires) = (AccountId(1), Millis(u64::MAX));
    PhonePage { account, method, contact: 1, room: None, as_of: 1, expires, incidents: Vec::new(), record: None }
}

fn ringing(server: Option<NtfyServer>) -> TaskReply {
    TaskReply::Answer(Answer::ReadRinging((None, server, Vec::new())), Index(1))
}

#[test]
fn the_ringing_pages_are_read_before_their_interval_only_after_an_election() {
    let mut channels = Channels::default();
    let mut reads = |replica: &mut Replica| {
        let requests = replica.requests_of(|cx| {
            channels.tick(cx);
            channels.on_reply(cx, PhoneTag::Ringing, TaskReply::Refused);
        });
        requests.iter().any(|tag| matches!(tag, Tag::Phone(PhoneTag::Ringing)))
    };
    let (mut replica, now) = voter_with_ntfy(&[]);
    assert_eq!([reads(&mut replica), reads(&mut replica)], [true, false]);
    let (mut replica, _) = elect((replica, now));
    assert_eq!([reads(&mut replica), reads(&mut replica)], [true, false]);
}

#[test]
fn the_leader_logs_its_ntfy_server_unless_the_log_has_it() {
    let own = NtfyServer::at_both("https://ntfy.example", "");
    for (logged, entries) in [(None, 1), (Some(NtfyServer::at("https://other.example")), 1), (Some(own), 0)] {
        let (mut replica, mut now) = leader_with_ntfy(&[]);
        replica.requests_of(|cx| Channels::default().on_reply(cx, PhoneTag::Ringing, ringing(logged)));
        // Proposals are batched.
        now.at += INTERVAL;
        assert_eq!(run_until_idle(&mut replica, now).0.len(), entries, "{logged:?}");
    }
}

#[test]
fn a_tap_at_ntfy_is_confirmed_as_a_test_or_with_its_incidents() {
    for (room, expected) in
        [(None, Content::Tested), (Some(AccountId(3)), Content::Tapped { acknowledged: 1, paging: 0 })]
    {
        let tap = PhoneTag::Write(PhoneEntry::Acknowledged(PhonePage { room, ..test_page(ContactMethod::Ntfy) }));
        let counted = TaskReply::Outcome(Outcome::Counted(1));
        let requests = leader_with_ntfy(&[]).0.requests_of(|cx| Channels::default().on_reply(cx, tap, counted));
        assert!(
            matches!(&requests[..], [Tag::Phone(PhoneTag::Recipient(content, _))] if *content == expected),
            "{requests:?}"
        );
    }
}

#[test]
fn unaccepted_terms_are_logged_only_in_a_format_that_has_them() {
    let words = [20, 21].map(|format| page_result(ContactMethod::Ntfy, Some(ServiceFailure::Terms), Format(format)));
    assert_eq!(words.map(|result| result.to_string()), ["ntfy:invalid-token", "ntfy:terms"]);
}
