//! What this replica does with the successions that others prove: it remembers those that concern it, and stops if its cluster is
//! succeeded. [`plainsong_replica::wire::succession`] explains them.
//!
//! The handshakes of the internal port carry them anyway. A member to which there is no link is also asked at its web port.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use http_body_util::Full;
use hyper::Request;
use plainsong_consensus::Address;
use plainsong_replica::replica::events::StopReason;
use plainsong_replica::wire::handshake::Side;
use plainsong_replica::wire::succession::{NotProven, Succession, WebExchange};
use tokio::time::{sleep, timeout};

use super::{Identity, random_bits};
use crate::outbound::{AnyError, HttpClient, with_causes};

/// The path at the web port.
const PATH: &str = "/cluster/succession";
/// How long the links get to come up after the start. It is short, because succeeded replicas can elect a leader meanwhile.
const FIRST_PAUSE: Duration = Duration::from_millis(150);
const PAUSE: Duration = Duration::from_secs(2);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

impl Identity {
    /// Returns the succession with which this replica's cluster has begun, if it was recovered.
    pub(super) fn own_succession(&self) -> Option<Succession> {
        let cluster = self.shared.introduction().cluster?;
        self.lineage.borrow().of(cluster).cloned()
    }

    /// Takes note of a succession that a peer has proved. Returns whether it stops this replica.
    pub(super) fn learn(&self, proven: Option<Succession>) -> bool {
        let Some(proven) = proven else { return false };
        let own = self.shared.introduction().cluster;
        let is_succeeded = own.is_some_and(|own| proven.succeeds(own));
        self.lineage.send_if_modified(|lineage| lineage.learn(proven, own));
        if is_succeeded {
            self.shared.shutdown_signal.trigger(StopReason::Removed);
        }
        is_succeeded
    }

    /// Returns the response to another replica's `request` at this one's web port.
    pub(crate) fn answer_succession(&self, request: &[u8]) -> Result<String, NotProven> {
        let mut exchange = WebExchange::new(&self.access.credentials);
        self.learn(exchange.read(Side::Dialer, request)?);
        Ok(exchange.print(Side::Acceptor, random_bits(), self.own_succession().as_ref()))
    }

    async fn ask_succession(&self, client: &HttpClient, web_url: &str) -> Result<(), AnyError> {
        let mut exchange = WebExchange::new(&self.access.credentials);
        let line = exchange.print(Side::Dialer, random_bits(), self.own_succession().as_ref());
        let request = Request::post(format!("{web_url}{PATH}")).body(Full::new(Bytes::from(line)))?;
        let response = timeout(ANSWER_TIMEOUT, client.fetch(request)).await??;
        let proven = exchange.read(Side::Acceptor, response.body());
        self.learn(proven.map_err(|NotProven| format!("status {}, without a proof", response.status()))?);
        Ok(())
    }

    /// Returns the web URLs of the other replicas without a link, by the log and by the `configured` addresses.
    fn unlinked_web_urls(&self, configured: &[Address]) -> BTreeSet<String> {
        let me = self.shared.introduction();
        if me.cluster.is_none() {
            return BTreeSet::new();
        }
        let directory = self.shared.directory.borrow();
        let members = directory.addresses.values().chain(configured.iter().filter(|at| directory.knows(at.id)));
        let unlinked = members.filter(|at| at.id != me.member.id && self.shared.links.get(at.id).data.is_none());
        unlinked.filter_map(|at| at.extra_addresses.web.clone()).collect()
    }
}

/// Exchanges successions with each member to which there is no link, for as long as the replica runs.
pub(crate) async fn ask_at_web_ports(identity: Identity, configured: Vec<Address>, client: HttpClient) {
    sleep(FIRST_PAUSE).await;
    loop {
        let ask = async |url: String| {
            if let Err(error) = identity.ask_succession(&client, &url).await {
                log::debug!("{url}{PATH}: {}", with_causes(&*error));
            }
        };
        join_all(identity.unlinked_web_urls(&configured).into_iter().map(ask)).await;
        sleep(PAUSE).await;
    }
}
