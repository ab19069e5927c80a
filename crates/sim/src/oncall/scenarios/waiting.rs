//! A tap on the newest page also answers what had paged its person before.

use chat::pager::ContactMethod::{Ntfy, Pushover};

use super::phones::start_with_phones;
use super::*;

impl World {
    /// Opens an incident that is less urgent than a person's page, because it has a deduplication key.
    fn trigger_alert(&mut self) {
        self.request("trigger|#ops||disk|disk 3 is filling");
    }
}

#[test]
fn a_tap_on_the_newest_page_covers_an_earlier_one_even_if_that_is_still_on_its_way() {
    for (method, delay) in [(Ntfy, 0), (Ntfy, SECOND), (Pushover, SECOND)] {
        let mut world = start_with_phones(1, &[method], false);
        world.trigger_alert();
        world.await_page(1, LATENESS_MAX);
        world.run_for(delay);
        world.trigger();
        assert_eq!(world.await_results(2, 2 * SECOND), ["anna accepted"; 2], "the earlier one takes no further step");
        let newest = world.services.notifications.iter().rposition(|one| !one.incidents().is_empty());
        world.tap(newest.expect("it has paged"));
        world.await_events("acknowledged", 2, 15 * SECOND);
        world.await_condition(5 * SECOND, |world| !world.is_ringing());
    }
}
