//! What the cards and the lists of incidents show. [`super::story`] explains the steps.

use super::story::Story;
use crate::limits::QUERY_FACTS_MAX;
use crate::pager::SenderKind::{Group, Hook, Plain};
use crate::pager::incidents::{cards, listing, look_back};

use super::*;

const ANN: AccountId = AccountId(1);

impl Story {
    /// Returns one field of each line of this kind on the card of the newest incident.
    fn shown(&self, kind: &str, field: usize) -> Vec<String> {
        let card = self.world.card(1, self.newest);
        let lines = card.lines().map(|line| Vec::from_iter(line.split('|')));
        lines.filter(|fields| fields[0] == kind).map(|fields| fields[field].to_owned()).collect()
    }
}

#[test]
fn only_a_members_text_without_a_key_or_alerts_is_a_page_by_a_person() {
    for (before, request, traits) in [
        ("yes", "trigger|#ops|||x", "person text"),
        ("no", "trigger|#ops|||x", "text"),
        ("yes", "heartbeat|#ops|backup|fail", "text recurs"),
        ("yes", "monitor||||alerts=16:firing=\ttitle=x\t|trigger|#ops|||x", ""),
    ] {
        let mut story = Story::after(Plain, &format!("bob#2|20|#ops|inherit|{before}"));
        story.world.request("bob", request);
        story.newest = story.world.index;
        assert_eq!(story.shown("card", 8), [traits], "{request}");
    }
}

#[test]
fn a_card_is_due_only_while_it_waits_for_nothing_but_its_page() {
    for (steps, is_due) in [("fire", true), ("fire, paged 1", false), ("fire, ack", false), ("hold, fire", false)] {
        assert_eq!(Story::after(Plain, steps).shown("card_due", 1).len(), usize::from(is_due), "{steps}");
    }
    // The leader has yet to log the snooze.
    let mut snoozed = Story::after(Plain, "fire, flaps, ok");
    snoozed.notify("fire", None);
    assert!(snoozed.shown("card_due", 1).is_empty());
    // The leader logs a snooze only in place of the first page.
    snoozed.play("failed 1, pages");
    assert_eq!(snoozed.shown("card_due", 2), ["ann"]);
}

#[test]
fn a_new_incident_does_not_show_a_snooze_that_has_run_out() {
    assert!(Story::after(Plain, "fire, flaps, ok, wait 14400, fire").shown("card_snooze", 1).is_empty());
}

#[test]
fn a_card_marks_the_alerts_that_have_joined_and_leads_with_one_that_has_interrupted() {
    for (steps, expected) in [
        ("fire A", &["firing A"][..]),
        ("fire A, fire A B", &["firing A", "new B"]),
        ("fire A, ack, fire A B", &["new B", "firing A"]),
        ("fire A, flaps, ok, fire A B", &["new B", "firing A"]),
        ("fire A, fire A B C, fire A -B C", &["firing A", "new C", "resolved -B"]),
        // A resolved alert comes last, even if it shares its identity with a new one.
        ("fire A, ack, fire A B -B", &["new B", "firing A", "resolved -B"]),
        // A new alert stays on the card until it has paged or recovered.
        ("fire A, fire A B, fire A -B, fire A v2", &["firing A"]),
        ("fire A, ack, fire A B, ack, fire A B C, fire A v2", &["new C", "firing A", "firing B"]),
        ("fire A, fire A B, paged 1, fire A v2", &["firing A"]),
        ("fire A B @0, ack, fire A @0, fire A B @0, fire A @0 v2, fire A @0 v3", &["firing A"]),
    ] {
        let story = Story::after(Group, steps);
        let alerts = story.shown("alert", 1).into_iter().zip(story.shown("alert", 4));
        assert_eq!(Vec::from_iter(alerts.map(|(state, title)| format!("{state} {title}"))), expected, "{steps}");
    }
}

#[test]
fn a_reminder_and_an_outdated_copy_leave_the_severity() {
    for (sender, steps, severity) in [
        (Hook, "fire warning, fire reminder v2", "warning"),
        (Group, "fire A warning, fire A critical, fire A warning h2", "critical"),
        (Group, "fire A -B warning, fire A B critical, fire A -B warning h2", "warning"),
    ] {
        assert_eq!(Story::after(sender, steps).shown("card", 5), [severity], "{steps}");
    }
}

#[test]
fn a_card_has_only_alerts_with_a_title_and_after_4_kib_only_their_titles() {
    let detailed = format!("firing=\ttitle=x\ttext={}\t", "x".repeat(1_000));
    let list = format!("firing=1\t{}", detailed.repeat(8));
    let mut story = Story::after(Plain, &format!("bob#2|monitor||||alerts={}:{list}|35|#ops||||x", list.len()));
    story.newest = story.world.index;
    assert_eq!([story.shown("alert", 1).len(), story.shown("alert_description", 1).len()], [8, 5]);
}

#[test]
fn a_list_has_at_least_one_incident_and_ends_at_its_byte_limit() {
    let mut world = rotation();
    let ids = [(); 2].map(|()| MessageId(world.open("trigger|#ops|||disk")));
    for (bytes_max, count) in [(0, 1), (usize::MAX, 2)] {
        assert_eq!(cards::lines(&world.state, ANN, &ids, bytes_max).map(|page| page.1), Ok(count));
        assert_eq!(listing::lines(&world.state, ANN, &ids, false, bytes_max).map(|page| page.1), Ok(count));
    }
}

#[test]
fn only_members_see_an_incident_and_only_on_request_its_details() {
    let mut world = rotation();
    let id = MessageId(world.open("trigger|#ops|||disk"));
    world.say("bob#2|15|#ops");
    for (account, with_details, count) in [(1, false, 1), (1, true, 2), (2, true, 0)] {
        let Ok((lines, ..)) = listing::lines(&world.state, AccountId(account), &[id], with_details, usize::MAX);
        assert_eq!(String::from_utf8_lossy(&lines).lines().count(), count);
    }
}

#[test]
fn a_list_says_who_has_acknowledged_or_else_who_was_paged() {
    for (steps, expected) in [("fire, paged 1", "|triggered|ann|"), ("fire, paged 1, ack", "|acknowledged|cy|")] {
        let story = Story::after(Plain, steps);
        let Ok((line, ..)) = listing::lines(&story.world.state, ANN, &[MessageId(story.newest)], false, 1);
        assert!(String::from_utf8_lossy(&line).contains(expected), "{line:?}");
    }
}

#[test]
fn a_look_back_ends_early_after_many_bytes_or_facts_and_then_says_where_to_go_on() {
    for (bytes_max, facts, expected) in
        [(usize::MAX, 0, (2, false)), (1, 0, (1, true)), (usize::MAX, QUERY_FACTS_MAX, (1, true))]
    {
        let mut story = Story::after(Plain, "fire, ok, fire, ok");
        for account in 0..facts as u64 {
            let Ok(()) =
                story.world.state.set_fact(MessageId(story.newest), &Fact::Mentioned(AccountId(account)), true);
        }
        let before = IncidentPosition { time: time_of(1_000), id: MessageId(0) };
        let wanted = LookBack::Resolved { room: Name::from_stored("#ops"), from: Millis(0), before };
        let found = look_back::answer(&story.world.state, ANN, &wanted, 9, bytes_max).ok();
        let Some(LookBackAnswer::Resolved { count, next, .. }) = found else { panic!("{found:?}") };
        assert_eq!((count, next.is_some()), expected);
    }
}
