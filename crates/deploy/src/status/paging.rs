//! Collects what is wrong with paging, and where it is held, from the replicas' answers to `status`.

use std::collections::BTreeSet;
use std::time::Duration;

use plainsong_command::access::routes;
use plainsong_command::output;
use plainsong_command::report::Report;
use plainsong_replica::on_call::finding::{Finding, Level};
use plainsong_replica::replica::cluster::health::{
    HOLD_DETAIL, PAGING_DETAIL, PAGING_SETUP_DETAIL, PAGING_WARNINGS_DETAIL,
};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::{Config, RINGS_DETAIL};
use plainsong_server::{PeerAccess, operator};
use tokio::time::timeout;

/// The remedy where the real one is not known.
const ADVICE: &str = "the on-call view says more, and so does `plainsong status` on one of the hosts";
/// A firewall may drop connections to the internal port.
const ASK_MAX: Duration = Duration::from_secs(3);

/// Returns the findings, with the problems first. They have their causes and remedies if `config` leads to the cluster's secret.
pub(crate) async fn findings(reports: &[Report], config: Option<&Config>) -> Vec<Finding> {
    let Some(best) = reports.iter().max_by_key(|report| report.rank()) else { return Vec::new() };
    let public = |cause: &str| Finding::new(Level::Problem, cause, ADVICE);
    let mut findings = Vec::from_iter(problems(reports).into_iter().map(public));
    if let Some(count) = best.own_detail(PAGING_WARNINGS_DETAIL) {
        let noun = if count == "1" { "fault that stops" } else { "faults that stop" };
        findings.push(Finding::new(
            Level::Warning,
            format!("the pager has {count} {noun} no room from paging"),
            ADVICE,
        ));
    }
    if let Some(config) = config.filter(|_| !findings.is_empty())
        && let Some(OperatorReply::PagingVerdict(explained)) = ask(config, best, &OperatorRequest::PagingVerdict).await
    {
        // Another replica can know of a setup that this one does not.
        let is_new = |cause: &&str| explained.iter().all(|finding| finding.cause != *cause);
        findings = setup_problems(reports).into_iter().filter(is_new).map(public).collect();
        findings.extend(explained);
    }
    findings
}

/// Asks the replica that has given `report`, with the cluster's secret.
async fn ask(config: &Config, report: &Report, request: &OperatorRequest) -> Option<OperatorReply> {
    let address =
        config.replicas.iter().find(|replica| u64::from(replica.id) == report.answered_by)?.internal_address();
    let access = PeerAccess::of(config).ok()?;
    let limit = if routes::has_tunnel(&address) { ASK_MAX + routes::LOGIN_MAX } else { ASK_MAX };
    let answer = timeout(limit, operator::ask(&address, &access, request)).await.ok()?.ok()?;
    // With `--server`, the report may be that of another cluster.
    let is_same_cluster = answer.members.cluster?.to_string() == report.cluster;
    answer.reply.filter(|_| is_same_cluster)
}

pub(crate) fn line(finding: &Finding) -> String {
    format!("{}: {}\n", if finding.is_problem() { "paging" } else { "warning" }, output::column(&finding.to_string()))
}

fn setup_problems(reports: &[Report]) -> BTreeSet<&str> {
    reports.iter().flat_map(|report| report.details(PAGING_SETUP_DETAIL)).map(|(_, text)| text).collect()
}

/// Returns each problem once. Those of rooms come from the best-informed replica, because one that lags can know an outdated result.
fn problems(reports: &[Report]) -> Vec<&str> {
    let best = reports.iter().max_by_key(|report| report.rank());
    let of_rooms = best.into_iter().flat_map(|report| report.details(PAGING_DETAIL)).map(|(_, text)| text);
    of_rooms.chain(setup_problems(reports)).collect()
}

/// Returns a warning if `config` rings no phone, and a replica runs with one that does. `scripts/compose_restart.sh` looks for the words
/// "removes paging".
pub(super) fn removal(reports: &[Report], config: &Config) -> Option<String> {
    let rings = reports.iter().any(|report| report.own_detail(RINGS_DETAIL) == Some("yes"));
    (rings && !config.oncall.can_ring())
        .then(|| "warning: this config removes paging: with it, no alert rings a phone".to_owned())
}

/// Returns a line for each room's maintenance and paging hours, or only their numbers unless `config` leads to the cluster's secret. They
/// never affect the exit code.
pub(super) async fn hold_lines(reports: &[Report], config: Option<&Config>) -> String {
    let Some(best) = reports.iter().max_by_key(|report| report.rank()) else { return String::new() };
    let mut holds = Vec::from_iter(best.details(HOLD_DETAIL).map(|(_, text)| text.to_owned()));
    if let Some(config) = config.filter(|_| !holds.is_empty())
        && let Some(OperatorReply::Holds(named)) = ask(config, best, &OperatorRequest::Holds).await
    {
        holds = named;
    }
    holds.iter().map(|text| format!("hold: {text}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_config_removes_paging_if_it_rings_no_phone_and_a_replica_does() {
        let removes = |(rings, config): (&str, &str)| {
            let lines = [format!("detail|1|rings|{rings}"), "ok|status|1|1|7|1".to_owned()];
            let report = Report::parse("00ff", &lines).expect("well-formed");
            removal(&[report], &serde_yaml::from_str(config).expect("a config")).is_some()
        };
        assert_eq!(
            [("yes", "{}"), ("yes", "oncall: { command: page }"), ("no", "{}")].map(removes),
            [true, false, false]
        );
    }

    #[test]
    fn room_problems_come_from_the_leader_and_setup_problems_from_any_replica() {
        let report = |lines: &[&str]| {
            Report::parse("00ff", &Vec::from_iter(lines.iter().map(ToString::to_string))).expect("well-formed")
        };
        let reports = [
            report(&["detail|1|paging|current", "detail|1|paging_setup|command", "ok|status|1|1|7|1"]),
            report(&[
                "detail|2|paging|outdated",
                "detail|2|paging_setup|command",
                "detail|2|paging_setup|settings",
                "ok|status|2|1|7|1",
            ]),
        ];
        assert_eq!(problems(&reports), ["current", "command", "settings"]);
    }
}
