//! The dates of a replica's TLS certificate, as `status` reports them.

use std::fmt;

/// The name of the `status` detail that describes the answering replica's certificate. Its value is a [`CertificateStatus`].
pub const CERTIFICATE_DETAIL: &str = "certificate";
/// The detail that says why an automatic certificate that is due has not arrived yet.
pub const ORDER_DETAIL: &str = "certificate_order";

/// The longest notice of the expiry of a certificate that the operator renews.
const NOTICE_SECONDS_MAX: u64 = 14 * 24 * 60 * 60;

/// When the TLS certificate that a replica presents to clients expires, and who renews it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CertificateStatus {
    /// When the certificate expires, in Unix seconds.
    pub expires: u64,
    /// The seconds for which the certificate is valid in all.
    pub lifetime: u64,
    /// Whether the replica renews the certificate itself, with ACME. Otherwise it comes from files.
    pub is_automatic: bool,
}

impl CertificateStatus {
    /// Parses the value of a `certificate` detail in the reply to `status`.
    #[must_use]
    pub fn parse(value: &str) -> Option<Self> {
        let mut words = value.split(' ');
        let expires = words.next()?.parse().ok()?;
        let lifetime = words.next()?.parse().ok()?;
        Some(Self { expires, lifetime, is_automatic: words.next()? == "acme" })
    }

    /// Returns whether the TLS certificate should have been renewed by `now`, in Unix seconds. A replica that renews
    /// its own begins after half of the lifetime, so with a third left it has failed for long. Other programs renew
    /// only then, so their certificates are overdue with a quarter of the lifetime or 14 days left, whichever is
    /// shorter.
    #[must_use]
    pub fn is_overdue(&self, now: u64) -> bool {
        let notice = if self.is_automatic { self.lifetime / 3 } else { NOTICE_SECONDS_MAX.min(self.lifetime / 4) };
        self.expires.saturating_sub(now) <= notice
    }
}

impl fmt::Display for CertificateStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.expires, self.lifetime, if self.is_automatic { "acme" } else { "files" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 24 * 60 * 60;

    #[test]
    fn a_certificate_of_ninety_days_is_overdue_thirty_or_fourteen_days_before_it_expires() {
        for (is_automatic, days) in [(true, 30), (false, 14)] {
            let status = CertificateStatus { expires: 1000 * DAY, lifetime: 90 * DAY, is_automatic };
            assert_eq!(CertificateStatus::parse(&status.to_string()), Some(status));
            let is_overdue = |days_left| status.is_overdue(status.expires - days_left * DAY);
            assert_eq!([days + 1, days, 0].map(is_overdue), [false, true, true]);
            assert!(status.is_overdue(status.expires + 1));
        }
    }
}
