//! The `web` section of the config: who may use the web ports, and how.

use std::fmt;

use plainsong_web::origins::host_of;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{CLUSTER_NAME_BYTES_MAX, Config, ReplicaConfig};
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
    /// Returns the URL of the common name, which leads to all hosts and is where people sign in.
    ///
    /// It is one of `web.origins`. That list can also have foreign sites, which must never get the token in an invitation. So the
    /// replicas must serve HTTPS themselves, and the host must be in `acme.names`, or be the cluster's name as `plainsong init` writes it.
    #[must_use]
    pub fn common_web_url(&self) -> Option<String> {
        if !self.has_tls() || self.replicas.iter().all(|replica| replica.web_port.is_none()) {
            return None;
        }
        let is_common = |host: String| {
            let mut names = self.acme.iter().flat_map(|acme| &acme.names);
            let as_cluster_name = host.get(..CLUSTER_NAME_BYTES_MAX).unwrap_or(&host);
            as_cluster_name.eq_ignore_ascii_case(&self.cluster)
                || names.any(|name| name.trim_end_matches('.').eq_ignore_ascii_case(&host))
        };
        let mut origins = self.web.origins.iter().filter(|origin| origin.starts_with("https://"));
        let origin = origins.find(|origin| host_of(origin).is_some_and(is_common))?;
        Some(origin.trim_end_matches('/').to_owned())
    }

    /// Returns the URL for the links in the pages that `sender` sends, or `None` if no replica has a `web_port`. Without a common
    /// name, the sender's own URL is preferred, because the sender is known to be up.
    #[must_use]
    pub fn paging_web_url(&self, sender: &ReplicaConfig) -> Option<String> {
        let mut replicas = std::iter::once(sender).chain(&self.replicas);
        self.common_web_url().or_else(|| replicas.find_map(|replica| self.web_url(replica)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_origin_that_is_known_to_be_the_cluster_is_the_common_name() {
        let common = |settings: &str| {
            let text = format!(
                "replicas: [{{id: 1, host: one.example, port: 1, internal_port: 2, web_port: 3, http_port: 4}}]\n\
                 secret_file: secret\n\
                 web: {{origins: ['https://wiki.example', 'http://chat.example', 'https://chat.example:3/']}}\n{settings}"
            );
            Config::parse(text.as_bytes()).expect("the config is valid").common_web_url()
        };
        for settings in
            ["acme: {accept_terms: true, names: [Chat.Example]}", "tls: {cert: c, key: k}\ncluster: chat.example"]
        {
            assert_eq!(common(settings).as_deref(), Some("https://chat.example:3"), "{settings}");
        }
        for settings in ["acme: {accept_terms: true}", "tls: {cert: c, key: k}\ncluster: wiki"] {
            assert_eq!(common(settings), None, "{settings}");
        }
    }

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
