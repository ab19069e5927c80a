//! The request with which a replica offers its kept entries at a peer's web port, and the response.
//!
//! ```text
//! header of the request:  offer|<cluster>|<nonce>|<SHA-256 of the body>|<proof>
//! body:                   one entry on each line
//! response:               ok|<proof>, or no|<proof>
//! ```
//!
//! The header comes first, so a replica reads no body from a caller that lacks the cluster's secret. The response is proved together with
//! the header, so it counts for no other request.

use chat::KeptEntry;
use plainsong_consensus::ClusterId;
use sha2::{Digest as _, Sha256};

use super::handshake::{Credentials, Side, Transcript};

/// One side of an offer, once its header is known.
#[derive(Clone)]
pub struct Offer {
    transcript: Transcript,
    digest: String,
}

fn digest(body: &[u8]) -> String {
    chat::TicketHash(Sha256::digest(body).into()).to_string()
}

impl Offer {
    /// Begins an offer. Returns it with the header and the body of its request.
    pub fn new(
        credentials: &Credentials,
        cluster: ClusterId,
        nonce: u128,
        entries: &[KeptEntry],
    ) -> (Self, String, String) {
        let body: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
        let mut offer = Self { transcript: Transcript::new(credentials, None), digest: digest(body.as_bytes()) };
        let header = offer.transcript.prove(Side::Dialer, &format!("offer|{cluster}|{nonce:x}|{}", offer.digest));
        (offer, header, body)
    }

    /// Returns whether a response is a proven `ok`.
    pub fn is_taken(mut self, response: &[u8]) -> bool {
        str::from_utf8(response).is_ok_and(|line| self.transcript.check(Side::Acceptor, line.trim_end()) == Ok("ok"))
    }

    /// Returns the offer that a header begins, if it is proved and comes from this `cluster`.
    pub fn accept(credentials: &Credentials, cluster: ClusterId, header: &str) -> Option<Self> {
        let mut transcript = Transcript::new(credentials, None);
        let fields = transcript.check(Side::Dialer, header).ok()?.strip_prefix(&format!("offer|{cluster}|"))?;
        Some(Self { transcript, digest: fields.split_once('|')?.1.to_owned() })
    }

    /// Returns the entries of the body, unless that is not the one which the header proves.
    pub fn read(&self, body: &[u8]) -> Option<Vec<KeptEntry>> {
        let text = str::from_utf8(body).ok().filter(|_| digest(body) == self.digest)?;
        text.split_terminator('\n').map(KeptEntry::parse).collect()
    }

    /// Returns the body of the response.
    pub fn answer(mut self, is_taken: bool) -> String {
        self.transcript.prove(Side::Acceptor, if is_taken { "ok" } else { "no" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_ok_for_this_request_from_the_same_cluster_counts() {
        let [ours, theirs] = ["one secret", "another"].map(|secret| Credentials::new("choir", secret));
        let entries = [KeptEntry::parse("5|bot#9|@k|monitor||||35|#ops||db1||down").expect("an entry")];
        let begin = |nonce| Offer::new(&ours, ClusterId(7), nonce, &entries);
        let (offer, header, body) = begin(1);
        assert!(Offer::accept(&theirs, ClusterId(7), &header).is_none());
        assert!(Offer::accept(&ours, ClusterId(8), &header).is_none());

        let accept = || Offer::accept(&ours, ClusterId(7), &header).expect("it is proved");
        assert_eq!(accept().read(body.as_bytes()).as_deref(), Some(&entries[..]));
        assert_eq!(accept().read(body.replace("down", "gone").as_bytes()), None);
        let ok = accept().answer(true);
        assert!(offer.is_taken(ok.as_bytes()));
        for (nonce, response) in [(1, accept().answer(false)), (1, "ok".to_owned()), (1, header.clone()), (2, ok)] {
            assert!(!begin(nonce).0.is_taken(response.as_bytes()), "{response}");
        }
    }
}
