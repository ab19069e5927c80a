//! The entries of the company login. A session has checked each before, so most refusals here mean that another entry came in between.

use super::followers::say_all;
use super::people::{create_link, world_with_admin};
use crate::limits::{COMPANY_TEXT_BYTES_MAX, PASS_MILLIS};
use crate::pager::FeedKey;
use crate::requests::company::links::{account_of, check_pass, is_linked, label_of};
use crate::{CompanyIdentity, CompanyLabel, NEWEST_FORMAT, PasswordFingerprint, TicketHash};

use super::*;

const BOB: AccountId = AccountId(2);

fn hash(byte: u8) -> TicketHash {
    TicketHash([byte; 32])
}

fn sign_in(identity: u8, pass: u8) -> String {
    format!("{}:{}", hash(identity), hash(pass))
}

fn fingerprint(world: &World, name: &str) -> PasswordFingerprint {
    let Ok(account) = world.state.account(&Name::from_stored(name));
    PasswordFingerprint::of(account.expect("it exists").password.as_ref())
}

fn unlinked() -> World {
    let mut world = two();
    world.state.set_format(NEWEST_FORMAT);
    world
}

/// Links bob to the identity 1, with the pass 10.
fn link_bob(mut world: World) -> World {
    let link = format!("|75|bob|link|2|{}|{}", fingerprint(&world, "bob"), sign_in(1, 10));
    say_all(&mut world, &[&link]);
    world
}

fn accepts(world: &World, pass: u8, millis_later: u64) -> bool {
    let now = time_of(world.index + millis_later);
    check_pass(&world.state, &Name::from_stored("bob"), &hash(pass), now).is_ok()
}

#[test]
fn each_entry_is_read_back_as_it_was_printed() {
    let (password, hashes) = (fingerprint(&two(), "bob"), sign_in(1, 10));
    for action in [
        format!("login|{hashes}"),
        format!("link|2|{password}|{hashes}"),
        format!("redeem|90|{hashes}"),
        format!("redeem|90|{hashes} https://id.example Bob: the builder"),
        format!("signout|2|{password}"),
    ] {
        let line = format!("|75|bob|{action}");
        assert_eq!(Command::parse(&line).map(|command| command.to_string()), Some(line));
    }
}

#[test]
fn only_the_newest_pass_counts_and_only_for_ten_minutes() {
    let mut world = link_bob(unlinked());
    assert_eq!([accepts(&world, 10, PASS_MILLIS - 1), accepts(&world, 10, PASS_MILLIS)], [true, false]);
    say_all(&mut world, &[&format!("|75|bob|login|{}", sign_in(1, 11))]);
    assert_eq!([accepts(&world, 10, 0), accepts(&world, 11, 0)], [false, true]);
    say_all(&mut world, &["operator|@a|suspend|bob"]);
    assert_eq!(world.say(&format!("|75|bob|login|{}", sign_in(1, 12))), "err|FORBIDDEN");
    say_all(&mut world, &["operator|@b|resume|bob"]);
    assert!(!accepts(&world, 11, 0));
}

#[test]
fn an_entry_that_another_has_overtaken_changes_nothing() {
    let outdated = fingerprint(&unlinked(), "bob");
    let mut world = link_bob(unlinked());
    let [ann, bob] = ["ann", "bob"].map(|name| fingerprint(&world, name));
    let before = world.state.clone();
    for (entry, refusal) in [
        (format!("ann|login|{}", sign_in(1, 11)), "err|NO_SUCH_USER"),
        (format!("ann|link|1|{ann}|{}", sign_in(1, 11)), "err|FORBIDDEN"),
        (format!("ann|link|7|{ann}|{}", sign_in(2, 11)), "err|NOT_LOGGED_IN"),
        (format!("ann|signout|1|{ann}"), "err|FORBIDDEN"),
        (format!("bob|link|2|{bob}|{}", sign_in(2, 11)), "err|FORBIDDEN"),
        (format!("bob|link|2|{outdated}|{}", sign_in(2, 11)), "err|NOT_LOGGED_IN"),
        (format!("bob|signout|2|{outdated}"), "err|NOT_LOGGED_IN"),
    ] {
        assert_eq!(world.say(&format!("|75|{entry}")), refusal, "{entry}");
        assert_eq!(world.state, before, "{entry}");
    }
}

#[test]
fn an_invitation_or_a_welcome_link_does_not_link_an_identity_a_second_time() {
    for (request, name) in [("invite|1d|1|", "zoe"), ("welcome|here", "here")] {
        let mut world = world_with_admin();
        world.state.set_format(NEWEST_FORMAT);
        let mut world = link_bob(world);
        let link = create_link(&mut world, request);
        let before = world.state.clone();
        assert_eq!(world.say(&format!("|75|{name}|redeem|{link}|{}", sign_in(1, 11))), "err|FORBIDDEN", "{request}");
        assert_eq!(world.state, before, "{request}");
        say_all(&mut world, &[&format!("|75|{name}|redeem|{link}|{}", sign_in(2, 11))]);
    }
}

#[test]
fn a_label_has_only_what_fits_into_a_field() {
    let label = CompanyLabel::new("https://id.example", "a\u{7}b");
    assert_eq!((label.issuer(), label.name()), ("https://id.example", "a b"));
    let [longest, too_long] = [0, 1].map(|more| "x".repeat(COMPANY_TEXT_BYTES_MAX + more));
    for (name, is_read) in [("a\u{7}b", false), ("a|b", false), (&longest, true), (&too_long, false)] {
        assert_eq!(CompanyLabel::parse(&format!("https://id.example {name}")).is_some(), is_read, "{name}");
    }
}

#[test]
fn linking_keeps_a_calendars_key_only_if_it_was_valid() {
    for (owner, is_kept) in [("bob", true), ("ann", false)] {
        let mut world = unlinked();
        let key = FeedKey { hash: hash(7), password_fingerprint: fingerprint(&world, owner) };
        let Ok(()) = world.state.set_feed_key(BOB, Some(key));
        let world = link_bob(world);
        let Ok(key) = world.state.feed_key(BOB);
        assert_eq!(key.is_some_and(|key| key.password_fingerprint == fingerprint(&world, "bob")), is_kept);
    }
}

#[test]
fn signing_out_keeps_the_link_and_a_reset_ends_it() {
    let mut world = link_bob(unlinked());
    let links = |world: &World| {
        let Ok(owner) = account_of(&world.state, &CompanyIdentity(hash(1)));
        (owner.map(|account| account.id), is_linked(&world.state, BOB))
    };
    let before = fingerprint(&world, "bob");
    say_all(&mut world, &[&format!("|75|bob|signout|2|{before}")]);
    assert_ne!(fingerprint(&world, "bob"), before);
    assert_eq!(links(&world), (Some(BOB), Ok(true)));
    say_all(&mut world, &["operator|@k|13|bob|$new"]);
    assert_eq!(links(&world), (None, Ok(false)));
}

#[test]
fn a_link_gets_its_label_at_a_sign_in_and_loses_it_with_the_link() {
    let name = |world: &World| {
        let Ok(label) = label_of(&world.state, BOB);
        label.map(|label| label.name().to_owned())
    };
    for ending in ["operator|@k|13|bob|$new", "operator|@k|4|bob"] {
        let mut world = link_bob(unlinked());
        assert_eq!(name(&world), None);
        let login = format!("|75|bob|login|{}", sign_in(1, 11));
        let labelled = format!("{login} https://id.example bob@example.org");
        let sign_out = format!("|75|bob|signout|2|{}", fingerprint(&world, "bob"));
        say_all(&mut world, &[&labelled, &login, &sign_out]);
        assert_eq!(name(&world).as_deref(), Some("bob@example.org"));
        say_all(&mut world, &[ending]);
        assert_eq!(name(&world), None);
    }
}
