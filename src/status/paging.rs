//! Collects what is wrong with paging, and where it is held, from the replicas' answers to `status`.

use std::collections::BTreeSet;

use plainsong_replica::replica::cluster::health::{HOLD_DETAIL, PAGING_DETAIL, PAGING_SETUP_DETAIL};

use super::report::Report;

pub(super) const ADVICE: &str =
    "the replicas' logs have the command's errors, and a successful test page clears a failure";

/// Returns each problem once. Those of rooms come from the best-informed replica, because one that lags can know an outdated result.
pub(super) fn problems(reports: &[Report]) -> Vec<&str> {
    let best = reports.iter().max_by_key(|report| report.rank());
    let of_rooms = best.into_iter().flat_map(|report| report.details(PAGING_DETAIL)).map(|(_, text)| text);
    let of_setups: BTreeSet<&str> =
        reports.iter().flat_map(|report| report.details(PAGING_SETUP_DETAIL)).map(|(_, text)| text).collect();
    of_rooms.chain(of_setups).collect()
}

/// Returns a line for each room's maintenance and paging hours. They never affect the exit code.
pub(super) fn hold_lines(reports: &[Report]) -> impl Iterator<Item = String> {
    let best = reports.iter().max_by_key(|report| report.rank());
    best.into_iter().flat_map(|report| report.details(HOLD_DETAIL)).map(|(_, text)| format!("hold: {text}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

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
