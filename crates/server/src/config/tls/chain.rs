//! Finds problems with a certificate chain that an operator should know of before clients notice. Pure.

use std::time::Duration;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use webpki::EndEntityCert;

use super::provider;

/// How long before a certificate expires the operator is warned.
const SOON: Duration = Duration::from_secs(14 * 24 * 60 * 60);
/// The warning of expiry comes only in the last of this many parts of a certificate's lifetime. Programs renew a certificate of six days
/// after three or four.
const LIFETIME_PARTS: u64 = 4;

/// Returns warnings about a certificate chain that begins with the replica's own certificate: about its dates, its issuers, and `hosts`
/// that it does not name. `authorities` are those that this machine knows.
pub(crate) fn warnings(
    chain: &[CertificateDer<'_>],
    hosts: &[String],
    authorities: &[CertificateDer<'_>],
    now: UnixTime,
) -> Vec<String> {
    let unnamed = hosts.iter().filter(|host| !is_for(chain, host));
    let unnamed = unnamed.map(|host| format!("it does not name {host}, so clients refuse that replica"));
    let dates = chain.iter().filter_map(|cert| expiry_warning(cert, now));
    dates.chain(issuer_warning(chain, authorities).map(str::to_owned)).chain(unnamed).collect()
}

fn expiry_warning(cert: &CertificateDer<'_>, now: UnixTime) -> Option<String> {
    let notice = validity(cert).map_or(SOON, |valid| SOON.min(Duration::from_secs(valid.lifetime / LIFETIME_PARTS)));
    let soon = UnixTime::since_unix_epoch(Duration::from_secs(now.as_secs()) + notice);
    match bad_dates(cert, now).or_else(|| bad_dates(cert, soon))? {
        CertificateError::ExpiredContext { not_after, .. } if not_after < now => {
            Some(format!("a certificate in it has expired on {}, so clients refuse it: renew it", date(not_after)))
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            Some(format!("a certificate in it expires on {}: renew it before then", date(not_after)))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            let begin = date(not_before);
            let next = "check the clock of this machine, or wait";
            Some(format!("a certificate in it is valid only from {begin} on, so clients refuse it: {next}"))
        }
        _ => None,
    }
}

/// Returns the error, which contains the date, if a certificate is expired or not yet valid at the time `at`.
fn bad_dates(cert: &CertificateDer<'_>, at: UnixTime) -> Option<CertificateError> {
    let cert = ParsedCertificate::try_from(cert).ok()?;
    let nobody = RootCertStore::empty();
    let algorithms = provider().signature_verification_algorithms.all;
    let judged = verify_server_cert_signed_by_trust_anchor(&cert, &nobody, &[], at, algorithms);
    // Without a trusted authority it is always refused, but for its dates first.
    let Err(Error::InvalidCertificate(why)) = judged else { return None };
    matches!(why, CertificateError::ExpiredContext { .. } | CertificateError::NotValidYetContext { .. }).then_some(why)
}

/// The expiry time and the lifetime of a certificate, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// When the certificate expires, in Unix seconds.
    pub end: u64,
    /// The seconds for which the certificate is valid in all.
    pub lifetime: u64,
}

fn validity(cert: &CertificateDer<'_>) -> Option<Validity> {
    let refusal = |seconds| bad_dates(cert, UnixTime::since_unix_epoch(Duration::from_secs(seconds)));
    // No certificate is valid for ever.
    let CertificateError::ExpiredContext { not_after, .. } = refusal(u64::from(u32::MAX) * 60)? else { return None };
    let begin = match refusal(0) {
        Some(CertificateError::NotValidYetContext { not_before, .. }) => not_before.as_secs(),
        _ => 0,
    };
    Some(Validity { end: not_after.as_secs(), lifetime: not_after.as_secs().saturating_sub(begin) })
}

/// Returns the validity period of the certificate in `chain` that expires first, or `None` if none can be read.
pub(crate) fn first_to_expire(chain: &[CertificateDer<'_>]) -> Option<Validity> {
    chain.iter().filter_map(validity).min_by_key(|valid| valid.end)
}

fn date(time: UnixTime) -> String {
    let time = i64::try_from(time.as_secs()).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    time.map_or_else(|| "an unknown day".to_owned(), |time| time.strftime("%Y-%m-%d").to_string())
}

/// The subject and issuer names of a certificate, in their encoded form.
struct SubjectNames {
    subject: Vec<u8>,
    issuer: Vec<u8>,
}

fn names(certs: &[CertificateDer<'_>]) -> Vec<SubjectNames> {
    let parsed = certs.iter().filter_map(|cert| EndEntityCert::try_from(cert).ok());
    parsed.map(|cert| SubjectNames { subject: cert.subject().to_vec(), issuer: cert.issuer().to_vec() }).collect()
}

/// Returns whether the issuer of the first certificate in `chain` is neither in the chain nor among `authorities`.
pub(crate) fn lacks_issuer(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>]) -> bool {
    let chain = names(chain);
    let authorities = names(authorities);
    let has_no_issuer = |first: &SubjectNames| !has_issuer(&chain, first) && !has_issuer(&authorities, first);
    chain.first().is_some_and(has_no_issuer)
}

fn has_issuer(certs: &[SubjectNames], of: &SubjectNames) -> bool {
    certs.iter().any(|cert| cert.subject == of.issuer)
}

fn issuer_warning(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>]) -> Option<&'static str> {
    if lacks_issuer(chain, authorities) {
        return Some(
            "the certificate that signed it is missing, so clients may refuse it: add the intermediate certificates after it, as \
             in a `fullchain.pem`, or name its authority in `tls.ca`",
        );
    }
    let chain = names(chain);
    let signed = |cert: &SubjectNames| cert.subject != cert.issuer;
    let is_before_issuer = |at: usize| has_issuer(chain.get(at + 1..=at + 1).unwrap_or_default(), &chain[at]);
    let is_misplaced = |at: usize| signed(&chain[at]) && has_issuer(&chain, &chain[at]) && !is_before_issuer(at);
    (0..chain.len()).any(is_misplaced).then_some(
        "its certificates are in the wrong order, so clients may refuse it: put after each certificate the one that signed it",
    )
}

/// Whether the first certificate names the host.
pub(super) fn is_for(chain: &[CertificateDer<'_>], host: &str) -> bool {
    let cert = chain.first().and_then(|cert| ParsedCertificate::try_from(cert).ok());
    let name = ServerName::try_from(host.trim_matches(['[', ']']));
    cert.zip(name.ok()).is_some_and(|(cert, name)| verify_server_name(&cert, &name).is_ok())
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};

    use super::*;

    type Authority = CertifiedIssuer<'static, KeyPair>;

    fn params(name: &str) -> CertificateParams {
        let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        params
    }

    fn of_authority(name: &str) -> CertificateParams {
        let mut params = params(name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params
    }

    fn key() -> KeyPair {
        KeyPair::generate().expect("a key")
    }

    /// A root, an intermediate authority, and a certificate for `chat.example`.
    fn certificates() -> [CertificateDer<'static>; 3] {
        let root = Authority::self_signed(of_authority("root"), key()).expect("a root");
        let middle = Authority::signed_by(of_authority("middle"), key(), &root).expect("an intermediate");
        let leaf = params("chat.example").signed_by(&key(), &middle).expect("a certificate");
        [root.der().clone(), middle.der().clone(), leaf.der().clone()]
    }

    fn said(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>], hosts: &[&str], now: UnixTime) -> String {
        let hosts: Vec<String> = hosts.iter().map(|&host| host.to_owned()).collect();
        warnings(chain, &hosts, authorities, now).join("\n")
    }

    #[test]
    fn a_chain_with_a_gap_or_in_the_wrong_order_is_noticed() {
        let [root, middle, leaf] = certificates();
        let of = |chain: &[&CertificateDer<'static>], authorities: &[&CertificateDer<'static>]| {
            let all = |certs: &[&CertificateDer<'static>]| certs.iter().map(|&cert| cert.clone()).collect::<Vec<_>>();
            said(&all(chain), &all(authorities), &["chat.example"], UnixTime::now())
        };
        for good in [&[&leaf, &middle][..], &[&leaf, &middle, &root], &[&root]] {
            assert_eq!(
                of(good, &[&root]).replace("it does not name chat.example, so clients refuse that replica", ""),
                ""
            );
        }
        assert_eq!(of(&[&leaf], &[&middle]), "", "an authority of its own signed it");
        for gap in [&[&leaf][..], &[&leaf, &root]] {
            assert!(
                of(gap, &[&root]).starts_with("the certificate that signed it is missing"),
                "{}",
                of(gap, &[&root])
            );
        }
        let order = of(&[&leaf, &root, &middle], &[&root]);
        assert!(order.starts_with("its certificates are in the wrong order"), "{order}");
    }

    #[test]
    fn the_expiry_of_a_certificate_is_noticed_two_weeks_ahead() {
        const DAY: u64 = 24 * 60 * 60;
        let mut params = params("chat.example");
        params.not_before = date_time_ymd(2030, 1, 1);
        params.not_after = date_time_ymd(2030, 3, 1);
        let cert = params.self_signed(&key()).expect("a certificate").der().clone();
        let end = u64::try_from(date_time_ymd(2030, 3, 1).unix_timestamp()).expect("after 1970");
        let at = |seconds| {
            let now = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
            said(std::slice::from_ref(&cert), &[], &["chat.example"], now)
        };
        assert_eq!(at(end - 15 * DAY), "");
        assert_eq!(at(end - 13 * DAY), "a certificate in it expires on 2030-03-01: renew it before then");
        assert!(at(end + 1).starts_with("a certificate in it has expired on 2030-03-01"), "{}", at(end + 1));
        let early = at(end - 90 * DAY);
        assert!(early.starts_with("a certificate in it is valid only from 2030-01-01 on"), "{early}");
    }

    #[test]
    fn a_certificate_of_six_days_is_not_due_before_programs_renew_it() {
        let mut params = params("chat.example");
        params.not_before = date_time_ymd(2030, 1, 1);
        params.not_after = date_time_ymd(2030, 1, 7);
        let cert = params.self_signed(&key()).expect("a certificate").der().clone();
        let is_due = |day| {
            let now = u64::try_from(date_time_ymd(2030, 1, day).unix_timestamp()).expect("after 1970");
            said(std::slice::from_ref(&cert), &[], &[], UnixTime::since_unix_epoch(Duration::from_secs(now)))
                .contains("renew")
        };
        assert_eq!([1, 5, 6].map(is_due), [false, false, true]);
    }

    #[test]
    fn a_host_missing_from_the_certificate_is_reported() {
        let [_, middle, leaf] = certificates();
        let said = said(&[leaf, middle.clone()], &[middle], &["chat.example", "10.0.0.1", "[::1]"], UnixTime::now());
        let refused = |host: &str| format!("it does not name {host}, so clients refuse that replica");
        assert_eq!(said, [refused("10.0.0.1"), refused("[::1]")].join("\n"));
    }
}
