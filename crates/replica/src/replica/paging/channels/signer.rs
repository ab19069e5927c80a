//! Derives the reply topic, the tokens of buttons and the tags of Pushover messages from the cluster's key for phones.

use chat::Millis;
use chat::pager::{PhoneKey, PhonePage, ServiceId};
use hmac::{Hmac, KeyInit, Mac};
use plainsong_consensus::ClusterId;
use sha2::Sha256;
use subtle::ConstantTimeEq as _;

#[derive(Clone, Copy, Debug)]
pub(super) struct Signer {
    pub key: PhoneKey,
    /// A restored cluster has the same key and may reuse the ids of incidents, but has a new id itself.
    pub cluster: Option<ClusterId>,
}

impl Signer {
    /// Its prefix lets an operator open just this topic for writing.
    pub fn reply_topic(&self) -> ServiceId {
        ServiceId::parse(&format!("plainsong-replies-{:032x}", self.sign("replies"))).expect("it is short and plain")
    }

    /// Returns a tag that is the same whenever, and by whichever replica, these steps are sent.
    pub fn tag(&self, page: &PhonePage) -> ServiceId {
        ServiceId::from_bits(self.sign(&format!("tag {}", PhonePage { expires: Millis(0), ..page.clone() })))
    }

    pub fn token(&self, page: &PhonePage) -> String {
        format!("{page}~{:032x}", self.sign(&format!("token {page}")))
    }

    /// Returns the page of a token that this cluster has signed.
    pub fn verify(&self, token: &str) -> Option<PhonePage> {
        let page = PhonePage::parse(token.split_once('~')?.0)?;
        bool::from(self.token(&page).as_bytes().ct_eq(token.as_bytes())).then_some(page)
    }

    fn sign(&self, text: &str) -> u128 {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.key.0).expect("HMAC takes a key of any length");
        mac.update(format!("{} {text}", self.cluster.map_or(0, |id| id.0)).as_bytes());
        u128::from_be_bytes(*mac.finalize().into_bytes().first_chunk().expect("SHA-256 has 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIGNER: Signer = Signer { key: PhoneKey([1; 16]), cluster: Some(ClusterId(1)) };

    fn page(word: &str) -> PhonePage {
        PhonePage::parse(word).expect("it is valid")
    }

    #[test]
    fn a_token_counts_only_unchanged_and_in_its_own_cluster() {
        let page = page("12.ntfy.20.7.60.1000.52.60");
        let token = SIGNER.token(&page);
        assert_eq!(SIGNER.verify(&token), Some(page));
        for at in 0..token.len() {
            let mut forged = token.clone();
            forged.replace_range(at..=at, if token[at..].starts_with('1') { "2" } else { "1" });
            assert_eq!([SIGNER.verify(&forged), SIGNER.verify(&token[..at])], [None, None], "{forged}");
        }
        assert_eq!(Signer { key: PhoneKey([2; 16]), ..SIGNER }.verify(&token), None);
        assert_eq!(Signer { cluster: Some(ClusterId(2)), ..SIGNER }.verify(&token), None);
    }

    #[test]
    fn a_tag_depends_on_the_step_but_not_on_the_time() {
        let tag = |word| SIGNER.tag(&page(word));
        assert_eq!(tag("12.pushover.20.7.52.1000.52"), tag("12.pushover.20.7.52.2000.52"));
        assert_ne!(tag("12.pushover.20.7.52.1000.52"), tag("12.pushover.20.7.53.1000.52"));
    }
}
