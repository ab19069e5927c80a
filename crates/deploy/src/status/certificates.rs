//! Finds the replicas whose certificates are missing, refused or about to expire, in their answers to `status`.

use chat::Millis;
use plainsong_command::report::Report;
use plainsong_replica::replica::cluster::certificate::{CERTIFICATE_DETAIL, CertificateStatus};

/// Something that the operator should know about one replica's certificate.
pub(super) struct CertificateWarning {
    pub text: String,
    /// Whether the replica gets the certificate itself. Only then does `status --check` fail, because scripts from before automatic
    /// certificates rely on its exit code.
    pub is_automatic: bool,
}

/// Returns a warning for each replica whose certificate needs attention at the time `now`.
pub(super) fn warnings(reports: &[Report], now: Millis) -> Vec<CertificateWarning> {
    reports.iter().filter_map(|report| warning(report, now)).collect()
}

fn warning(report: &Report, now: Millis) -> Option<CertificateWarning> {
    let id = report.answered_by;
    if let Some(why) = &report.tls_failure {
        return Some(CertificateWarning {
            text: format!("clients cannot connect to replica {id}: {why}"),
            is_automatic: true,
        });
    }
    let dates = CertificateStatus::parse(report.detail(id, CERTIFICATE_DETAIL)?)?;
    let advice = if dates.is_automatic {
        format!("its renewal fails; `plainsong check-config --online` and `journalctl -u plainsong@{id}` say why")
    } else {
        "replace the files that `tls` names".to_owned()
    };
    let expires = Millis(dates.expires.saturating_mul(1000));
    let text = format!("the certificate of replica {id} is valid only until {expires}: {advice}");
    dates.is_overdue(now.0 / 1000).then_some(CertificateWarning { text, is_automatic: dates.is_automatic })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_named_when_its_renewal_is_overdue() {
        let report = |id: u64, dates: &str| {
            Report::parse("00ff", &[format!("detail|{id}|certificate|{dates}"), format!("ok|status|{id}|1|7|1")])
                .expect("well-formed")
        };
        let reports = [report(1, "1000 900 acme"), report(2, "1100 900 acme"), report(3, "900 900 files")];
        let found = warnings(&reports, Millis(750_000));
        assert_eq!(found.iter().map(|warning| warning.is_automatic).collect::<Vec<_>>(), [true, false]);
        assert!(found[0].text.starts_with("the certificate of replica 1 is valid only until 1970-01-01T00:16:40"));
        assert!(found[1].text.contains("replica 3") && found[1].text.ends_with("replace the files that `tls` names"));
    }
}
