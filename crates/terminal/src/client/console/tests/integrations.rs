//! The command for integration keys.

use super::*;

#[test]
fn a_key_is_created_listed_and_revoked() {
    let key = "ab".repeat(16);
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    assert_eq!(alice.types("/integration create grafana\r"), [""; 0]);
    assert_eq!(alice.types("/integration create page grafana\r"), ["integration|#ops|create|page|grafana"]);
    let shown = alice.is_answered(OkLine::Later(&format!("integration|57|{key}")));
    assert!(shown.contains(&format!("key 57 is shown only now: {key}")), "{shown}");

    assert_eq!(alice.types("/integrations #db\r"), ["integration|#db"]);
    let shown = alice
        .receives_reply(&["integration|9|post|ci|bob|2026-11-21T15:01:00.000Z|-"], OkLine::Later("integration|#db|1"));
    assert!(shown.contains("9  ci: post key by bob, never used") && shown.contains("#db has 1 key;"), "{shown}");

    assert_eq!(alice.types("/integration revoke 57\r"), ["integration|#ops|revoke|57"]);
    assert!(alice.is_answered(OkLine::Later("integration|revoke|57")).contains("key 57 is revoked"));
}
