//! Alerts that come with an integration key.

use super::*;

impl World {
    /// Returns the id and the secret of a new key.
    pub(super) fn create_key(&mut self, purpose: &str) -> [String; 2] {
        let answer = self.request(&format!("integration|#ops|create|{purpose}|uptime"));
        [2, 3].map(|at| answer.split('|').nth(at).expect("an id and a key").to_owned())
    }

    #[track_caller]
    fn assert_with_key(&mut self, purpose: &str, key: &str, request: &str, start: &str) {
        let answer = self.ask_with_key(self.follower(), purpose, key, request);
        assert!(answer.starts_with(start), "{request} is answered with {answer:?}");
    }
}

#[test]
fn a_key_serves_one_room_and_purpose_and_its_incident_outlasts_it_and_the_leader() {
    let mut world = start_team(1, scenario());
    world.request("join|#dev");
    let [[id, page], [_, post], [_, calendar]] = ["page", "post", "calendar"].map(|purpose| world.create_key(purpose));
    let alert = "monitor|1|1||severity=critical|trigger|#ops||shop|the shop is down";
    world.assert_with_key("page", &post, alert, "err|FORBIDDEN|");
    world.assert_with_key("page", &page, "trigger|#dev|||another room", "err|NOT_A_MEMBER|");
    world.assert_with_key("page", &page, alert, "ok|trigger|");
    let reading = format!("monitor||||integration|#ops|reading|{id}|recovery|0");
    world.assert_with_key("page", &page, &reading, "ok|integration|reading");
    assert_eq!(world.request("integration|#ops|readings"), "ok|integration|#ops|3");
    world.assert_with_key("post", &post, "send|#ops|deployed", "ok|sent|");
    world.assert_with_key("calendar", &calendar, "calendar|#ops", "ok|calendar|");
    world.request(&format!("integration|#ops|revoke|{id}"));
    world.replace_leader();
    world.assert_with_key("page", &page, alert, "err|WRONG_PASSWORD|");

    let [_, page] = world.create_key("page");
    world.assert_with_key("page", &page, "resolve|#ops|shop", "ok|resolve|1");
    world.assert_with_key("page", &page, "heartbeat|#ops|backup|1s", "ok|heartbeat|");
    world.await_events("triggered", 2, 2 * SECOND);
    assert_eq!(world.names_in_events("triggered"), ["uptime"; 2]);
    assert_eq!(world.request("integration|#ops"), "ok|integration|#ops|3");
    assert_eq!(world.request("incidents|#ops|resolved|1970-01-01|1970-01-02"), "ok|incidents|resolved|1|");
}
