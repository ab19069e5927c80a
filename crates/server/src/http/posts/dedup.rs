//! Converts the deduplication key that a monitoring system sends over HTTP into one that fits the line protocol.

use chat::Hex;
use chat::pager::Dedup;
use sha2::{Digest as _, Sha256};

/// Returns the key itself if it fits the line protocol, and otherwise its hash. Returns `None` for an empty key.
///
/// The hash is stored with incidents, so it must stay the same in every release.
pub fn fit_dedup(given: &str) -> Option<Dedup> {
    if given.is_empty() {
        return None;
    }
    let hashed = || {
        let hex = Hex(&Sha256::digest(given)).to_string();
        Dedup::new(&format!("sha256:{hex}")).expect("a hash is short, and has no separator")
    };
    Some(Dedup::new(given).unwrap_or_else(|_| hashed()))
}

#[cfg(test)]
mod tests {
    use chat::limits::DEDUP_BYTES_MAX;

    use super::*;

    fn fit(given: &str) -> String {
        fit_dedup(given).expect("it is not empty").to_string()
    }

    #[test]
    fn a_key_that_fits_is_kept() {
        for given in ["db1/disk", "Uptime Kuma/7", r#"{}:{alertname="Köln"}"#, &"k".repeat(DEDUP_BYTES_MAX)] {
            assert_eq!(fit(given), given);
        }
        assert!(fit_dedup("").is_none());
    }

    #[test]
    fn a_key_that_does_not_fit_is_hashed() {
        // printf 'a|b' | sha256sum
        assert_eq!(fit("a|b"), "sha256:0eab8a0a3380abf4c7d1fb0b43b66aafbb64a4b953e4eb2dccca579461912d0c");
        let long = "k".repeat(DEDUP_BYTES_MAX);
        let keys = ["a\nb", "a\rb", "a\0b", &format!("{long}1"), &format!("{long}2")].map(fit);
        assert!(keys.iter().all(|key| key.starts_with("sha256:")), "{keys:?}");
        assert_eq!(std::collections::BTreeSet::from(keys).len(), 5);
    }
}
