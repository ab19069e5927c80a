//! What a replica keeps, when it offers that, and when it pages alone. The simulator covers whole outages.

use std::assert_matches;

use super::draft::DraftJob;
use super::*;
use crate::replica::events::{Event, StateJob};
use crate::replica::testkit::{member, run_until_idle, voter};
use crate::replica::{Now, Replica};
use crate::{machine::Formats, wire::paging::PagingSetup};

/// Returns a request of the account `sender`. `details` precede the op.
fn alert(sender: u64, key: &str, details: &str, request: &str) -> KeptEntry {
    KeptEntry::parse(&format!("1800000000000|bot#{sender}|@{key}|monitor||||{details}{request}")).expect("an entry")
}

fn trigger(sender: u64, number: usize, severity: &str) -> KeptEntry {
    alert(sender, &format!("k{number}"), &format!("severity={severity}|"), &format!("35|#ops||||alert {number}"))
}

fn admit(journal: &mut Journal, entry: KeptEntry) -> Result<bool, Refusal> {
    journal.admit(entry, member(1), Instant::now()).map(|admitted| admitted.is_new)
}

#[test]
fn only_consecutive_equal_notifications_of_one_key_count_once() {
    let mut journal = Journal::default();
    for (key, details, request, is_new) in [
        ("a", "", "35|#ops||db||down", true),
        ("b", "", "35|#ops||web||down", true),
        ("c", "arrival=7.9.5.5.1.0|", "35|#ops||db||down", false),
        ("d", "", "38|#ops|db", true),
        ("e", "", "35|#ops||db||down", true),
        ("f", "severity=critical|", "35|#ops||db||down", true),
        ("g", "", "35|#ops||||no key", true),
        ("h", "", "35|#ops||||no key", true),
        ("g", "", "35|#ops||||no key", false),
    ] {
        assert_eq!(admit(&mut journal, alert(9, key, details, request)), Ok(is_new), "{key}");
    }
    let first = journal.entries().next().expect("it is kept").1.to_string();
    assert!(first.contains("arrival=7.9"), "the newer arrival counts: {first}");
}

#[test]
fn each_repeat_of_a_revocable_recovery_reaches_the_draft_and_takes_no_more_room() {
    let mut journal = Journal::default();
    for key in ["a", "b"] {
        assert_eq!(admit(&mut journal, alert(9, key, "", "38|#ops|db").revocable()), Ok(true));
    }
    assert_eq!(journal.entries().count(), 1);
    assert!(!trigger(9, 1, "error").revocable().is_revocable());
}

#[test]
fn a_sender_has_a_share_and_a_critical_alert_always_gets_in() {
    let mut journal = Journal::default();
    let mut fill = |sender, severity| {
        (0..300).filter(|number| admit(&mut journal, trigger(sender, *number, severity)).is_ok()).count()
    };
    assert_eq!([1, 2, 3, 4, 5].map(|sender| fill(sender, "warning")), [250, 250, 250, 250, 0]);
    assert_eq!([fill(6, "error"), fill(7, "critical")], [250, 300]);
    assert_eq!(journal.entries().count(), 1_000);
    assert!(journal.entries().last().is_some_and(|(_, entry)| *entry == trigger(7, 299, "critical")));

    let mut journal = Journal::default();
    let long = |number: usize| alert(1, &format!("k{number}"), "", &format!("35|#ops||||{}", "x".repeat(60_000)));
    assert_eq!((0..30).filter(|number| admit(&mut journal, long(*number)).is_ok()).count(), 17);
}

/// Replica 1 of three, which has started without the others.
struct Survivor {
    replica: Replica,
    now: Now,
}

impl Survivor {
    fn new(files: Vec<(KeptId, String)>, hours_since_entry: u64) -> Self {
        let (mut replica, now) = voter(3, Formats::RELEASED);
        let setup = PagingSetup { rooms: vec![chat::Name::from_stored("#ops")], ..PagingSetup::default() };
        replica.cx.paging_setups.record(ReplicaId(1), setup, now.at);
        let address = |id| plainsong_consensus::Address {
            id: ReplicaId(id),
            clients: String::new(),
            replicas: String::new(),
            extra_addresses: Default::default(),
        };
        replica.cx.cluster.set_addresses([1, 2, 3].map(|id| (ReplicaId(id), address(id))).into());
        let last_entry = Millis(now.wall - hours_since_entry * 3_600_000);
        replica.handle(now, Event::Kept(KeptEvent::Loaded { files, last_entry }));
        Self { replica, now }
    }

    fn keep(&mut self, entry: &KeptEntry) -> Result<Option<KeptId>, Refusal> {
        let Replica { cx, requests, clients, tasks, .. } = &mut self.replica;
        let command = entry.command().expect("it has one").clone();
        tasks.alone.run(cx, requests, &clients.online, |alone, cx| alone.keep_alert(cx, command, Recoveries::Final))
    }

    /// Lets `seconds` pass, and returns the actions of that time.
    fn wait(&mut self, seconds: u64) -> Vec<Action> {
        self.now = Now { at: self.now.at + Duration::from_secs(seconds), wall: self.now.wall + 1_000 * seconds };
        run_until_idle(&mut self.replica, self.now).1
    }

    fn end_offer(&mut self, is_taken: bool) -> Vec<KeptAction> {
        self.replica.handle(self.now, Event::Kept(KeptEvent::OfferEnded(is_taken)));
        kept_actions(self.wait(0))
    }

    /// Returns the scope of the pager's first query to a draft that may page, in that time.
    fn scope_within(&mut self, seconds: u64) -> Option<DraftScope> {
        self.wait(seconds).into_iter().find_map(|action| match action {
            Action::State(StateJob::Draft(DraftJob::Query(.., scope))) if scope.pages_open || scope.pages_kept => {
                Some(scope)
            }
            _ => None,
        })
    }
}

fn kept_actions(actions: Vec<Action>) -> Vec<KeptAction> {
    actions.into_iter().filter_map(|action| if let Action::Kept(kept) = action { Some(*kept) } else { None }).collect()
}

#[test]
fn a_kept_alert_is_offered_to_one_peer_after_the_other_until_one_takes_it() {
    let mut survivor = Survivor::new(Vec::new(), 0);
    assert_eq!(survivor.keep(&alert(9, "a", "", "35|#unlisted||||down")), Err(Refusal::NoAlert));
    let file = survivor.keep(&trigger(9, 1, "error")).expect("it is kept").expect("it is written");
    assert_matches!(&kept_actions(survivor.wait(0))[..], [KeptAction::Offer(ReplicaId(2), _), KeptAction::Write(..)]);
    assert_matches!(&survivor.end_offer(false)[..], [KeptAction::Offer(ReplicaId(3), entries)] if entries.len() == 1);
    assert_matches!(&survivor.end_offer(false)[..], []);
    assert_matches!(&kept_actions(survivor.wait(2))[..], [KeptAction::Offer(ReplicaId(2), _)]);
    assert_matches!(&survivor.end_offer(true)[..], [KeptAction::Delete(files)] if *files == [file]);
    assert_eq!(survivor.scope_within(60), None);
}

#[test]
fn it_pages_alone_after_30_seconds_and_without_text_after_a_day() {
    for (hours, is_outdated) in [(23, false), (24, true)] {
        let mut survivor = Survivor::new(Vec::new(), hours);
        assert_eq!(survivor.scope_within(100), None, "it has never served");
        survivor.keep(&trigger(9, 1, "error")).expect("it is kept");
        assert_eq!(survivor.scope_within(29), None);
        let expected = DraftScope { pages_open: false, pages_kept: true, has_restarted: true, is_outdated };
        assert_eq!(survivor.scope_within(1), Some(expected));
    }
}

#[test]
fn after_a_start_old_alerts_wait_for_the_peers_and_damaged_or_expired_ones_are_deleted() {
    let file = |name: &str, age_seconds: u64| {
        let entry = trigger(9, 1, "error").at(Millis(1_800_000_000_000 - 1_000 * age_seconds));
        (KeptId(name.to_owned()), entry.to_string())
    };
    let damaged = (KeptId("damaged".to_owned()), "18000".to_owned());
    let mut survivor = Survivor::new(vec![file("old", 600), file("expired", 8 * 24 * 3_600), damaged], 0);
    let deleted = kept_actions(survivor.wait(0)).into_iter().flat_map(|action| match action {
        KeptAction::Delete(files) => files,
        _ => Vec::new(),
    });
    assert_eq!(Vec::from_iter(deleted.map(|file| file.0)), ["damaged", "expired"]);
    assert_eq!(survivor.scope_within(9), None);
    assert_matches!(survivor.scope_within(1), Some(DraftScope { pages_kept: true, .. }));
}

#[test]
fn a_replica_that_has_served_goes_on_unless_a_peer_proves_that_it_serves() {
    let mut survivor = Survivor::new(Vec::new(), 0);
    survivor.replica.cx.cluster.was_in_contact = true;
    for _ in 0..2 {
        survivor.wait(1);
    }
    assert_matches!(&kept_actions(survivor.wait(20))[..], [KeptAction::Offer(_, entries)] if entries.is_empty());
    survivor.end_offer(true);
    assert_eq!(survivor.scope_within(29), None);
    assert_eq!(survivor.scope_within(1), Some(DraftScope { pages_open: true, ..DraftScope::default() }));
    survivor.end_offer(true);
    assert!(!survivor.replica.cx.draft.is_open());
}

#[test]
fn a_replica_without_a_leader_takes_no_offer() {
    let mut survivor = Survivor::new(Vec::new(), 0);
    survivor.replica.handle(survivor.now, Event::Kept(KeptEvent::Offered(4, Vec::new())));
    assert_matches!(&kept_actions(survivor.wait(0))[..], [KeptAction::Answer(4, false)]);
}

#[test]
fn an_offer_that_its_sender_has_given_up_tells_of_no_gap() {
    let gap = KeptEntry::parse("1800000000000|gap|3|1799999000000|#ops|").expect("a gap");
    for (age, left) in [(4_020, 2), (4_021, 1)] {
        let mut entries = vec![trigger(9, 1, "error"), gap.clone()];
        offers::drop_outdated_gap(&mut entries, Millis(gap.time().0 + age));
        assert!(entries.len() == left && entries[0].alert().is_some(), "{entries:?}");
    }
}
