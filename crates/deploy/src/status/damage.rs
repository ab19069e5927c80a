//! Describes the damage that replicas have found in their logs, from their answers to `status`.

use plainsong_command::report::Report;
use plainsong_server::server::host_files::LOG_DAMAGE_DETAIL;

/// Returns a warning with the remedy for each replica whose log is damaged.
pub(super) fn of_logs(reports: &[Report]) -> impl Iterator<Item = String> {
    reports.iter().filter_map(|report| {
        let (id, entry) = (report.answered_by, report.own_detail(LOG_DAMAGE_DETAIL)?.parse::<u64>().ok()?);
        let is_sound_peer = |other: &Report| other.own_detail(LOG_DAMAGE_DETAIL).is_none();
        let next = if reports.iter().any(is_sound_peer) {
            format!("stop it, run `plainsong rebuild --from-others -i {id}` on its host, and start it")
        } else {
            "no other log is known to be sound, so take a backup with `plainsong backup`, which cuts the damage off, and restore it"
                .to_owned()
        };
        Some(format!("the log of replica {id} is damaged, at entry {entry} or later\nnext: check its disk; {next}\n"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_rebuilt_from_the_others_only_if_one_of_them_has_a_sound_log() {
        let report = |id, detail| {
            Report::parse("00ff", &[format!("detail|{id}|{detail}"), format!("ok|status|{id}|1|7|1")])
                .expect("well-formed")
        };
        let reports = [report(1, "log_damage|40"), report(2, "log_damage|7"), report(3, "rings|no")];
        let warnings = |reports| Vec::from_iter(of_logs(reports));
        assert!(warnings(&reports)[1].contains("entry 7") && warnings(&reports)[1].contains("--from-others -i 2`"));
        assert!(warnings(&reports[..2]).iter().all(|warning| warning.contains("restore it")));
        assert_eq!(warnings(&reports[2..]), [""; 0]);
    }
}
