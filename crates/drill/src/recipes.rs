//! The recipes of docs/integrations, for the drills, tests and measurements that run them. They are read from the manual itself.

const README: &str = include_str!("../../../docs/integrations/README.md");
const ALERTMANAGER_PAGE: &str = include_str!("../../../docs/integrations/alertmanager.md");
const HOSTED_MONITORS: &str = include_str!("../../../docs/integrations/hosted-monitors.md");
const JOBS: &str = include_str!("../../../docs/integrations/jobs.md");
const SCRIPTS: &str = include_str!("../../../docs/integrations/scripts.md");
const SLACK_WEBHOOKS: &str = include_str!("../../../docs/integrations/slack-webhooks.md");

/// The first code block of a page that contains a text.
#[derive(Clone, Copy)]
pub struct Recipe(pub &'static str, pub &'static str);

impl Recipe {
    /// Returns the lines of the block.
    ///
    /// # Panics
    /// If the page has no such block.
    pub fn text(self) -> &'static str {
        let Self(page, part) = self;
        let mut blocks = page.split("```").skip(1).step_by(2).filter_map(|block| Some(block.split_once('\n')?.1));
        blocks.find(|block| block.contains(part)).unwrap_or_else(|| panic!("no recipe contains {part}"))
    }

    /// Returns the command of a crontab entry.
    pub fn command(self) -> &'static str {
        self.text().splitn(6, ' ').last().unwrap_or_default()
    }

    /// Returns the first URL in the block.
    pub fn url(self) -> &'static str {
        self.text().split_whitespace().find(|word| word.contains("://")).unwrap_or_default()
    }
}

/// The config of an Alertmanager that pages.
pub const ALERTMANAGER: Recipe = Recipe(ALERTMANAGER_PAGE, "incidents?alertmanager");
/// The config of one that posts messages.
pub const ALERTMANAGER_MESSAGES: Recipe = Recipe(ALERTMANAGER_PAGE, "POST_KEY");
/// The config of nginx for programs that try one URL once.
pub const FAILOVER_PROXY: Recipe = Recipe(README, "listen 127.0.0.1:8480");
/// A crontab entry that reports the exit status of `backup.sh`.
pub const CRON_JOB: Recipe = Recipe(JOBS, "0 3 * * *");
/// A script that also reports its output.
pub const JOB_WITH_OUTPUT: Recipe = Recipe(JOBS, "output=");
/// The config of borgmatic, which appends `/fail` to its URL after an error.
pub const BORGMATIC: Recipe = Recipe(JOBS, "ping_url");
/// A script that triggers an incident.
pub const SCRIPT_TRIGGER: Recipe = Recipe(SCRIPTS, "/incidents");
/// A script that resolves it.
pub const SCRIPT_RESOLVE: Recipe = Recipe(SCRIPTS, "/v2/enqueue");
/// A script that posts a message.
pub const SCRIPT_MESSAGE: Recipe = Recipe(SCRIPTS, "POST_KEY");
/// The URL of a Slack webhook through the failover proxy.
pub const SLACK_WEBHOOK: Recipe = Recipe(SLACK_WEBHOOKS, "?slack");
/// The command with which Apprise pages.
pub const APPRISE: Recipe = Recipe(HOSTED_MONITORS, "apprise ");
/// The config of Gatus.
pub const GATUS: Recipe = Recipe(HOSTED_MONITORS, "alerting:");
/// The body of a firing alert for the hook `json`.
pub const JSON_ALERT: Recipe = Recipe(HOSTED_MONITORS, r#""state": "alerting""#);

/// Returns the URL of PagerDuty's API through the failover proxy.
pub fn pagerduty_url() -> &'static str {
    README.split('`').find(|code| code.ends_with("/v2/enqueue")).unwrap_or_default()
}

/// Returns the config of an Alertmanager that pages through PagerDuty's API.
pub fn alertmanager_as_pagerduty() -> String {
    let config = ALERTMANAGER.text();
    let before_receiver = &config[..config.find("  - name: oncall").unwrap_or_default()];
    [before_receiver, Recipe(ALERTMANAGER_PAGE, "pagerduty_configs").text()].concat()
}

/// Returns the config of an Alertmanager that pages, and turns the alert `Watchdog` into a heartbeat.
pub fn alertmanager_with_watchdog() -> String {
    alertmanager_with("alertname = Watchdog", Recipe(ALERTMANAGER_PAGE, "name: watchdog").text())
}

/// Returns the config of an Alertmanager that pages, but posts warnings as messages.
pub fn alertmanager_with_warnings_as_messages() -> String {
    alertmanager_with("severity =~", ALERTMANAGER_MESSAGES.text().split("receivers:\n").last().unwrap_or_default())
}

/// Adds a receiver to the config that pages, and puts the route that has `matcher` first.
fn alertmanager_with(matcher: &'static str, receiver: &str) -> String {
    let route = Recipe(ALERTMANAGER_PAGE, matcher).text();
    ALERTMANAGER.text().replace("  routes:\n", &format!("  routes:\n{route}")) + receiver
}
