//! `push`: Web Push to phones and closed tabs.

use serde::{Deserialize, Serialize};

/// Those of Chrome, Firefox, Safari and Edge.
const SERVICES: [&str; 4] =
    ["fcm.googleapis.com", "updates.push.services.mozilla.com", "*.push.apple.com", "*.notify.windows.com"];

/// The settings of Web Push.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct PushConfig {
    /// The push services to which the leader may connect; empty: no push.
    pub hosts: Vec<String>,
    /// How long a push waits after its reader did something, and after the last push about its chat.
    pub after_seconds: u32,
    /// How push services reach the operator; empty: by the first `web_url` with HTTPS.
    pub contact: String,
}

impl Default for PushConfig {
    fn default() -> Self {
        Self { hosts: SERVICES.map(str::to_owned).into(), after_seconds: 30, contact: String::new() }
    }
}
