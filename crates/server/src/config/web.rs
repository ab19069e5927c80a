//! The `web` section of the config: who may use the web ports, and how.

use std::fmt;

use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Config, ReplicaConfig};
use crate::http::metrics_access::MetricsAccess;
use crate::http::proxies::Network;

/// The `web` section of the config: the allowed origins, the trusted proxies, and who may read the metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct WebConfig {
    /// The origins of other web pages that may connect to the replicas, besides the cluster's own.
    pub origins: Vec<String>,
    /// The proxies whose `X-Forwarded-For` header is trusted: addresses, or networks such as `10.0.0.0/8`.
    pub proxies: Vec<String>,
    /// Who may read `/metrics`.
    pub metrics: MetricsFor,
}

/// Who may read `/metrics`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetricsFor {
    /// Everybody who reaches the port.
    Everybody,
    /// Programs on the same machine, and clients at these addresses and networks.
    Listed(Vec<String>),
}

impl Default for MetricsFor {
    fn default() -> Self {
        Self::Listed(Vec::new())
    }
}

impl<'de> Deserialize<'de> for MetricsFor {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(WordOrList)
    }
}

impl Serialize for MetricsFor {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Everybody => to.serialize_str("everybody"),
            Self::Listed(addresses) if addresses.is_empty() => to.serialize_str("loopback"),
            Self::Listed(addresses) => addresses.serialize(to),
        }
    }
}

/// Reads `loopback`, `everybody` or a list. Another word counts as the only address of a list, which [`super::check`] judges.
struct WordOrList;

impl<'de> Visitor<'de> for WordOrList {
    type Value = MetricsFor;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("`loopback`, `everybody` or a list of addresses")
    }

    fn visit_str<E>(self, word: &str) -> Result<MetricsFor, E> {
        Ok(match word {
            "loopback" => MetricsFor::default(),
            "everybody" => MetricsFor::Everybody,
            address => MetricsFor::Listed(vec![address.to_owned()]),
        })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<MetricsFor, A::Error> {
        Deserialize::deserialize(SeqAccessDeserializer::new(list)).map(MetricsFor::Listed)
    }
}

impl WebConfig {
    /// Returns the trusted proxies as parsed networks.
    #[must_use]
    pub fn networks(&self) -> Vec<Network> {
        read(&self.proxies)
    }

    /// Who may read `/metrics`.
    #[must_use]
    pub fn readers(&self) -> MetricsAccess {
        match &self.metrics {
            MetricsFor::Everybody => MetricsAccess::Everybody,
            MetricsFor::Listed(addresses) => MetricsAccess::Listed(read(addresses)),
        }
    }
}

/// Parses addresses and networks. In a checked config, all are valid.
fn read(networks: &[String]) -> Vec<Network> {
    networks.iter().filter_map(|network| network.parse().ok()).collect()
}

impl Config {
    /// Returns the URL of the web client for the links in the on-call pages that `leader` sends, or `None` if no
    /// replica has a `web_port`. The leader's own URL is preferred, because the leader is known to be up.
    #[must_use]
    pub fn paging_web_url(&self, leader: &ReplicaConfig) -> Option<String> {
        std::iter::once(leader).chain(&self.replicas).find_map(|replica| self.web_url(replica))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_lead_to_the_leader_or_else_to_any_web_port() {
        let text = "replicas:\n\
                    - {id: 1, host: localhost, port: 1, internal_port: 2}\n\
                    - {id: 2, host: localhost, port: 3, internal_port: 4, web_port: 5, web_url: 'https://chat.example/'}\n\
                    - {id: 3, host: localhost, port: 6, internal_port: 7, web_port: 8}\n";
        let mut config = Config::parse(text.as_bytes()).expect("the config is valid");
        let urls: Vec<_> = config.replicas.iter().filter_map(|leader| config.paging_web_url(leader)).collect();
        assert_eq!(urls, ["https://chat.example", "https://chat.example", "http://localhost:8"]);
        config.replicas.truncate(1);
        assert_eq!(config.paging_web_url(&config.replicas[0]), None);
    }
}
