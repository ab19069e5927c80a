//! The texts that `plainsong init` writes and prints for a new cluster: its config, firewall rules and DNS records. Pure.

use std::collections::BTreeSet;
use std::net::IpAddr;

use chat::comma_separated;
use plainsong_server::config::{CLUSTER_NAME_BYTES_MAX, Config, LETS_ENCRYPT};

use super::hosts::Host;

const PORT: u16 = 5001;
const TLS_PORT: u16 = 6001;
const INTERNAL_PORT: u16 = 7001;
const WEB_PORT: u16 = 443;
const HTTP_PORT: u16 = 80;

/// The names of the files next to the config.
pub(super) const SECRET_FILE: &str = "secret";
const ACCOUNT_KEY_FILE: &str = "acme-account.key";
pub(super) const CERT_FILE: &str = "fullchain.pem";
pub(super) const KEY_FILE: &str = "privkey.pem";
/// The data directory of the package's service.
pub(super) const DATA_DIR: &str = "/var/lib/plainsong";

/// Where the certificates of a new cluster come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CertificateSource {
    /// The replicas order them at this ACME directory.
    Acme(String),
    /// The operator supplies one certificate for all names.
    Files,
}

/// A new cluster. Its replicas have the ids 1, 2, … in the order of the hosts.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// The DNS name that leads to all hosts.
    pub common_name: String,
    pub hosts: Vec<Host>,
    pub certificates: CertificateSource,
}

impl Plan {
    /// Returns the text of the config file.
    pub fn config(&self) -> String {
        let name = &self.common_name;
        let cluster = &name[..name.len().min(CLUSTER_NAME_BYTES_MAX)];
        let replicas: String = self.hosts.iter().zip(1..).map(|(host, id)| replica(host, id)).collect();
        let certificates = match &self.certificates {
            CertificateSource::Acme(directory) => {
                let mut section = format!(
                    "# Each replica orders and renews its own certificate, for its `host` and for these names.\nacme:\n  accept_terms: \
                     true\n  names: [{name}]\n  account_key: {ACCOUNT_KEY_FILE}\n"
                );
                if directory != LETS_ENCRYPT {
                    // A JSON string is also a YAML string.
                    section += &format!("  directory: {}\n", serde_json::Value::from(directory.as_str()));
                }
                section
            }
            CertificateSource::Files => {
                format!(
                    "# Replicas load renewed files within ten seconds.\ntls: {{ cert: {CERT_FILE}, key: {KEY_FILE} }}\n"
                )
            }
        };
        format!(
            "# The config of {name}. All hosts have the same one: after a change, run `plainsong apply`.
# /usr/share/doc/plainsong/config.yaml explains every setting.
cluster: {cluster}
secret_file: {SECRET_FILE}
data_dir: {DATA_DIR}

# `web_port`, `http_port` and `tls_port` are open to everyone. The firewall lets only the hosts reach `port` and `internal_port`.
replicas:
{replicas}
{certificates}
web:
  origins: [https://{name}]

# Only the operator creates accounts, each has a password, and strangers see no names.
accounts: {{ signup: closed, require_password: true, names: members }}

# One address cannot take all connections. Raise this if more than a few hundred people share an address.
limits: {{ connections_per_address: 2000 }}
"
        )
    }

    /// Returns the nftables rules that let only the cluster's hosts reach the unencrypted client port and the internal port.
    pub fn firewall(&self, config: &Config) -> String {
        let private = ports(config, true);
        let mut allowed = String::new();
        for (family, is_ipv4) in [("ip", true), ("ip6", false)] {
            let addresses = comma_separated(self.addresses().filter(|address| address.is_ipv4() == is_ipv4));
            if !addresses.is_empty() {
                allowed += &format!("    {family} saddr {{ {addresses} }} accept\n");
            }
        }
        // The first two lines make it safe to load the file again.
        format!(
            "table inet plainsong
delete table inet plainsong
table inet plainsong {{
  chain input {{
    type filter hook input priority 0;
{allowed}    tcp dport {{ {private} }} iif != lo drop
  }}
}}
"
        )
    }

    /// Returns the operator's next steps: the DNS records to create, the firewall rules, and the commands to run. `is_new` is false if an existing config was changed.
    pub fn next_steps(&self, config: &Config, is_new: bool) -> String {
        let name = &self.common_name;
        let shared = self.addresses().map(|address| (name, address));
        let own = self.hosts.iter().filter(|host| host.name != *name);
        let own = own.flat_map(|host| host.addresses.iter().map(|address| (&host.name, *address)));
        let width = self.hosts.iter().map(|host| host.name.len()).fold(name.len(), usize::max) + 1;
        let record = |(name, address): (&String, IpAddr)| {
            let kind = if address.is_ipv4() { "A" } else { "AAAA" };
            format!("  {:width$}  {kind:4}  {address}\n", format!("{name}."))
        };
        let records: String = shared.chain(own).map(record).collect();
        let hosts = comma_separated(self.addresses());
        let rules: String = self.firewall(config).lines().map(|line| format!("  {line}\n")).collect();
        let further: String =
            (2..=self.hosts.len()).map(|id| format!("  plainsong setup -i {id} --via 'ssh {{host}}'\n")).collect();
        let check = "  plainsong check-config --online";
        let commands = if is_new {
            format!("  plainsong setup -i 1\n{further}{check}\n  plainsong account first-admin")
        } else {
            format!("  plainsong apply\n{check}")
        };
        let [public, private] = [false, true].map(|is_private| ports(config, is_private));
        let first = &self.hosts[0].name;
        format!(
            "
1. Create these DNS records:

{records}
2. If a provider has a firewall of its own, open these TCP ports in it:

  {public:13}  to everyone
  {private:13}  only to {hosts}

   On each host, the next step loads these rules into nftables:

{rules}
3. When the names resolve, run these commands as root on {first}:

{commands}

The chat is then at https://{name}
"
        )
    }

    /// Returns the addresses of all hosts.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.hosts.iter().flat_map(|host| host.addresses.iter().copied())
    }
}

/// Lists the ports that only the hosts may reach, or the others.
fn ports(config: &Config, is_private: bool) -> String {
    let all = config.replicas.iter().flat_map(|replica| replica.ports());
    let chosen = all.filter(|(key, _)| ["port", "internal_port"].contains(key) == is_private);
    comma_separated(chosen.map(|(_, port)| port).collect::<BTreeSet<_>>())
}

/// Formats a replica for the config. It listens on all addresses, because behind a provider's NAT the public one is not the host's own.
fn replica(host: &Host, id: u16) -> String {
    let name = &host.name;
    let bind = if host.addresses.iter().any(IpAddr::is_ipv6) { "'::'" } else { "0.0.0.0" };
    format!(
        "  - {{ id: {id}, host: {name}, bind: {bind}, port: {PORT}, tls_port: {TLS_PORT}, internal_port: {INTERNAL_PORT},\n      \
         web_port: {WEB_PORT}, http_port: {HTTP_PORT}, web_url: https://{name} }}\n"
    )
}

#[cfg(test)]
mod tests {
    use plainsong_server::config::Signup;

    use super::super::hosts::parse_hosts;
    use super::*;

    fn plan(certificates: CertificateSource) -> Plan {
        let arguments = ["192.0.2.1", "198.51.100.2,2001:db8::2", "c.example=203.0.113.3"].map(str::to_owned);
        let hosts = parse_hosts("chat.example", &arguments, |_| Ok(Vec::new())).expect("valid hosts");
        Plan { common_name: "chat.example".to_owned(), hosts, certificates }
    }

    #[test]
    fn the_config_is_valid_and_safe_across_the_internet() {
        for directory in [Some(LETS_ENCRYPT), Some("https://ca.example/a #b"), None] {
            let source =
                directory.map_or(CertificateSource::Files, |url| CertificateSource::Acme(url.replace(' ', "")));
            let config = Config::parse(plan(source).config().as_bytes()).expect("it is valid");
            assert_eq!(
                config.acme.as_ref().map(|acme| acme.directory.clone()),
                directory.map(|url| url.replace(' ', ""))
            );
            assert!(config.has_tls() && config.replicas.iter().all(|replica| replica.tls_port.is_some()));
            assert!(config.accounts.signup == Signup::Closed && config.accounts.require_password);
            assert_eq!(config.push_contact_warning(), None);
            let bound: Vec<_> = config.replicas.iter().filter_map(|replica| replica.bind).collect();
            assert_eq!(comma_separated(bound), "0.0.0.0, ::, 0.0.0.0");
        }
    }

    #[test]
    fn pages_link_to_the_common_name() {
        for name in ["chat.example".to_owned(), format!("chat.{}.example", "a".repeat(60))] {
            for source in [CertificateSource::Files, CertificateSource::Acme(LETS_ENCRYPT.to_owned())] {
                let plan = Plan { common_name: name.clone(), ..plan(source) };
                let config = Config::parse(plan.config().as_bytes()).expect("it is valid");
                assert_eq!(config.paging_web_url(&config.replicas[1]), Some(format!("https://{name}")));
            }
        }
    }

    #[test]
    fn the_steps_have_every_record_and_rule() {
        let plan = plan(CertificateSource::Files);
        let steps = plan.next_steps(&Config::parse(plan.config().as_bytes()).expect("it is valid"), true);
        let lines: Vec<String> =
            steps.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        for expected in [
            "chat.example. A 192.0.2.1",
            "chat.example. AAAA 2001:db8::2",
            "host2.chat.example. A 198.51.100.2",
            "c.example. A 203.0.113.3",
            "ip saddr { 192.0.2.1, 198.51.100.2, 203.0.113.3 } accept",
            "ip6 saddr { 2001:db8::2 } accept",
            "plainsong setup -i 3 --via 'ssh {host}'",
        ] {
            assert!(lines.iter().any(|line| line == expected), "{expected}\n{steps}");
        }
    }
}
