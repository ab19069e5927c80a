//! The settings of the company login, and its vouchers.
//!
//! A provider's code works once, but a person must see whom it names before anything is linked. So `company|identify` exchanges the code
//! for a *voucher*: the provider's answer, signed with a key that all replicas have. It stores nothing, and any replica can check it.

use base64ct::{Base64UrlUnpadded, Encoding as _};
use chat::{CompanyIdentity, CompanyLabel, Hex, Millis, Password, TicketHash};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use subtle::ConstantTimeEq as _;

use super::jobs::CompanyAccount;

/// Like a pass, it begins as a ticket does, so that clients keep it as secret.
const VOUCHER_PREFIX: &str = "ticket-voucher-";
const VOUCHER_MILLIS: u64 = 10 * 60 * 1_000;

/// The settings of the company login. The default stands for a cluster without one.
#[derive(Clone, Default)]
pub struct CompanyLogin {
    /// The addresses to which the provider may send a browser.
    pub redirect_uris: Vec<String>,
    /// The provider's URL.
    pub issuer: String,
    /// Signs vouchers. It is derived from the cluster's secret.
    pub key: [u8; 32],
}

/// Returns whether a client has sent a voucher in place of a code.
pub(super) fn is_voucher(code: &Password) -> bool {
    code.as_str().starts_with(VOUCHER_PREFIX)
}

impl CompanyLogin {
    /// Returns a voucher that is valid only together with the browser's `verifier`.
    pub(super) fn voucher(&self, account: &CompanyAccount, verifier: &Password, now: Millis) -> String {
        let content = format!("{}|{}|{}", now.0 + VOUCHER_MILLIS, account.identity.0, account.label);
        self.signed(content.as_bytes(), verifier)
    }

    /// Returns the account of a voucher that is valid at the time `now`.
    pub(super) fn check_voucher(&self, voucher: &str, verifier: &Password, now: Millis) -> Option<CompanyAccount> {
        let content = Base64UrlUnpadded::decode_vec(voucher.strip_prefix(VOUCHER_PREFIX)?.split_once('.')?.0).ok()?;
        if !bool::from(self.signed(&content, verifier).as_bytes().ct_eq(voucher.as_bytes())) {
            return None;
        }
        let [expires, identity, label] = str::from_utf8(&content).ok()?.split('|').collect::<Vec<_>>()[..] else {
            return None;
        };
        let identity = CompanyIdentity(TicketHash::parse(identity)?);
        let label = CompanyLabel::parse(label).filter(|label| label.is_from(&self.issuer))?;
        (now < Millis(expires.parse().ok()?)).then_some(CompanyAccount { identity, label })
    }

    fn signed(&self, content: &[u8], verifier: &Password) -> String {
        let content = Base64UrlUnpadded::encode_string(content);
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.key).expect("HMAC takes a key of any length");
        mac.update(format!("{content}|{}", verifier.as_str()).as_bytes());
        format!("{VOUCHER_PREFIX}{content}.{}", Hex(&mac.finalize().into_bytes()))
    }
}

impl std::fmt::Debug for CompanyLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CompanyLogin").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voucher_counts_only_unchanged_in_time_and_for_its_cluster_provider_and_browser() {
        let login = CompanyLogin { issuer: "https://id.example".to_owned(), key: [1; 32], ..CompanyLogin::default() };
        let label = CompanyLabel::new(&login.issuer, "Zoë Day");
        let account = CompanyAccount { identity: CompanyIdentity(TicketHash([7; 32])), label };
        let [verifier, other] = ["v", "w"].map(|text| Password::new(text).expect("it is not empty"));
        let voucher = login.voucher(&account, &verifier, Millis(0));
        assert_eq!(login.check_voucher(&voucher, &verifier, Millis(VOUCHER_MILLIS - 1)), Some(account));
        assert_eq!(login.check_voucher(&voucher, &verifier, Millis(VOUCHER_MILLIS)), None);
        assert_eq!(login.check_voucher(&voucher, &other, Millis(0)), None);
        for elsewhere in
            [CompanyLogin { key: [2; 32], ..login.clone() }, CompanyLogin { issuer: "x".to_owned(), ..login.clone() }]
        {
            assert_eq!(elsewhere.check_voucher(&voucher, &verifier, Millis(0)), None);
        }
        for at in 0..voucher.len() {
            let mut forged = voucher.clone();
            forged.replace_range(at..=at, if &voucher[at..=at] == "0" { "1" } else { "0" });
            assert_eq!(login.check_voucher(&forged, &verifier, Millis(0)), None, "{forged}");
        }
    }
}
