//! The request to test a phone before a shift, and the warnings if no test follows.

use chat::pager::ContactMethod::Ntfy;

use super::phones::start_with_phones;
use super::*;

const OVERDUE: &str = "#ops: the phone of anna has had no tap for 30 days";

impl World {
    fn test_requests(&self) -> usize {
        self.checkers.model.later.sent.values().filter(|(_, text)| text.contains("Please test it")).count()
    }

    fn is_test_overdue(&mut self) -> bool {
        self.run_for(1_500 * MS);
        self.paging_findings(self.current_leader(), Some("#ops")).iter().any(|one| one.cause.starts_with(OVERDUE))
    }
}

#[test]
fn a_person_is_asked_once_and_the_handoff_and_the_verdict_warn_until_they_tap() {
    let mut world = start_with_phones(1, &[Ntfy], false);
    world.request("set|#ops|rotation|bob,anna|1d|1970-01-01T00:00[UTC]");
    assert_eq!((world.is_test_overdue(), world.test_requests()), (false, 0), "it is night");
    world.set_all_clocks(8 * HOUR_MS);
    world.await_condition(10 * SECOND, |world| world.test_requests() == 1);
    world.replace_leader();
    assert_eq!((world.is_test_overdue(), world.test_requests()), (true, 1));

    world.set_all_clocks(24 * HOUR_MS);
    world.await_notice(&format!("Warning: {OVERDUE} (never tested); they can test it"), 10 * SECOND);
    world.request("contact|test|ntfy");
    let test = world.services.notifications.iter().rposition(|one| one.button.is_some());
    world.tap(test.expect("it was sent"));
    assert!(!world.is_test_overdue());

    // This is in another of her shifts.
    world.set_all_clocks((31 * 24 + 8) * HOUR_MS);
    world.await_condition(10 * SECOND, |world| world.test_requests() == 2);
    assert!(world.is_test_overdue());
}
