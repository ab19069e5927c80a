//! The earlier incidents that a page lists besides its own, and that its tap covers.

use super::*;

const ANN: u64 = 1;
const BOB: u64 = 2;
const CY: u64 = 5;

fn start() -> World {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    world
}

impl World {
    fn alert(&mut self, severity: &str) -> u64 {
        self.fire(&format!("Alert{}", self.index), severity, &format!("k{}", self.index), &[1])
    }

    fn page_all(&mut self, id: u64, accounts: &[u64]) {
        for account in accounts {
            self.log_result(id, &format!("{account}|accepted|listed|"));
        }
    }

    fn confirm(&self, id: u64, account: u64) -> ConfirmedPage {
        let steps = vec![self.incident(id).step()];
        let query = reads::ConfirmPage { room: ROOM, account: AccountId(account), steps, may_be_logged: false };
        *self.read(query).expect("it is needed")
    }

    fn waiting_on_page(&self, id: u64, account: u64) -> Vec<u64> {
        self.confirm(id, account).summary.waiting.steps.iter().map(|step| step.incident.0).collect()
    }
}

#[test]
fn a_tap_covers_the_earlier_incidents_that_are_no_more_urgent() {
    let mut world = start();
    world.change_phone("add");
    let earlier = ["warning", "error", "critical"].map(|severity| world.alert(severity));
    for id in earlier {
        world.page_all(id, &[CY]);
    }
    let id = world.alert("error");
    let page = world.confirm(id, CY);
    assert_eq!((page.incident.0, page.count, page.summary.lead.0), (id, 1, id));
    assert_eq!(page.incidents, [earlier[0], earlier[1], id].map(MessageId));
    let severities = page.summary.waiting.lines.iter().filter_map(|line| line.severity.as_ref().map(Severity::as_str));
    assert_eq!(Vec::from_iter(severities), ["error", "warning"]);
    let tapped = PhonePage::new(AccountId(CY), &page.phones[0], ROOM, &page.covered_steps(), time_of(world.index));
    world.tap(&PhonePage { as_of: page.summary.as_of, ..tapped });
    assert_eq!([earlier[0], earlier[1], earlier[2], id].map(|id| world.is_acknowledged(id)), [true, true, false, true]);
}

#[test]
fn an_incident_waits_for_those_whom_it_has_paged_in_any_round() {
    for (paged, expected) in [
        (&[ANN][..], [true, false, false]),
        (&[ANN, BOB], [true, true, false]),
        (&[ANN, BOB, CY, ANN], [true; 3]),
        (&[ROOM.0], [true; 3]),
    ] {
        let mut world = start();
        let earlier = world.alert("warning");
        world.page_all(earlier, paged);
        let id = world.alert("critical");
        assert_eq!(
            [ANN, BOB, CY].map(|account| world.waiting_on_page(id, account) == [earlier]),
            expected,
            "{paged:?}"
        );
    }
}

#[test]
fn an_incident_whose_page_is_on_its_way_waits_too_but_a_later_one_does_not() {
    let mut world = start();
    let [earlier, id, _] = ["warning", "critical", "warning"].map(|severity| world.alert(severity));
    assert_eq!(world.waiting_on_page(id, ANN), [earlier]);
    let named = world.open("trigger|#ops|cy||help");
    assert_eq!(world.waiting_on_page(named, CY), [0; 0]);
}

#[test]
fn what_is_answered_passed_on_or_held_does_not_wait() {
    for change in ["acknowledge|ID", "escalate|ID", "escalate|ID|bob", "hold"] {
        let mut world = start();
        let earlier = world.alert("warning");
        world.page_all(earlier, &[ANN]);
        let id = world.open("trigger|#ops|ann||help");
        assert_eq!(world.waiting_on_page(id, ANN), [earlier]);
        match change {
            "hold" => world.hold(),
            _ => _ = world.request("ann", &change.replace("ID", &earlier.to_string())),
        }
        assert_eq!(world.waiting_on_page(id, ANN), [0; 0], "{change}");
    }
}

#[test]
fn many_waiting_incidents_are_counted_and_do_not_hide_the_new_one() {
    let mut world = start();
    for _ in 0..40 {
        let earlier = world.alert("critical");
        world.page_all(earlier, &[ANN]);
    }
    let id = world.alert("critical");
    let PageSummary { lead, lines, waiting, .. } = world.confirm(id, ANN).summary;
    assert_eq!((lead.0, lines.len(), waiting.steps.len()), (id, 1, 40));
    assert!((1..10).contains(&waiting.lines.len()), "{waiting:?}");
}
