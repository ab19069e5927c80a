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
/// The `web_port` behind a reverse proxy.
const PROXIED_PORT: u16 = 8001;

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
    /// A reverse proxy at these addresses or networks has the certificate.
    Proxy(Vec<String>),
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
        let replicas: String = self.hosts.iter().zip(1..).map(|(host, id)| self.replica(host, id)).collect();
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
            CertificateSource::Proxy(_) => "# A reverse proxy serves HTTPS, and forwards to `web_port`.\n".to_owned(),
        };
        let (open, proxies) = match self.proxies() {
            [] => (
                "`web_port`, `http_port` and `tls_port` are open to everyone. The firewall lets only the hosts reach \
                 `port` and `internal_port`.",
                String::new(),
            ),
            proxies => (
                "The firewall lets only the hosts and the proxies reach these ports.",
                format!("  proxies: {}\n", serde_json::Value::from(proxies)),
            ),
        };
        format!(
            "# The config of {name}. All hosts have the same one: after a change, run `plainsong apply`.
# /usr/share/doc/plainsong/config.yaml explains every setting.
cluster: {cluster}
secret_file: {SECRET_FILE}
data_dir: {DATA_DIR}

# {open}
replicas:
{replicas}
{certificates}
web:
  origins: [https://{name}]
{proxies}
# Only the operator creates accounts, each has a password, and strangers see no names.
accounts: {{ signup: closed, require_password: true, names: members }}

# One address cannot take all connections. Raise this if more than a few hundred people share an address.
limits: {{ connections_per_address: 2000 }}
"
        )
    }

    /// Returns the nftables rules that let only the cluster's hosts reach the unencrypted client port and the internal port.
    pub fn firewall(&self, config: &Config) -> String {
        let private = self.ports(config, true);
        let mut allowed = String::new();
        for (family, is_ipv4) in [("ip", true), ("ip6", false)] {
            let addresses = comma_separated(self.addresses().filter(|address| address.is_ipv4() == is_ipv4));
            if !addresses.is_empty() {
                allowed += &format!("    {family} saddr {{ {addresses} }} accept\n");
            }
        }
        for proxy in self.other_proxies() {
            allowed += &format!(
                "    {} saddr {{ {proxy} }} accept # a proxy\n",
                if proxy.contains(':') { "ip6" } else { "ip" }
            );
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
        // The name of a proxy on another machine is that machine's matter.
        let shared = self.addresses().filter(|_| self.other_proxies().next().is_none()).map(|address| (name, address));
        let own = self.hosts.iter().filter(|host| host.name != *name);
        let own = own.flat_map(|host| host.addresses.iter().map(|address| (&host.name, *address)));
        let width = self.hosts.iter().map(|host| host.name.len()).fold(name.len(), usize::max) + 1;
        let record = |(name, address): (&String, IpAddr)| {
            let kind = if address.is_ipv4() { "A" } else { "AAAA" };
            format!("  {:width$}  {kind:4}  {address}\n", format!("{name}."))
        };
        let records: String = shared.chain(own).map(record).collect();
        let hosts =
            comma_separated(self.addresses().map(|address| address.to_string()).chain(self.other_proxies().cloned()));
        let [public, private] = [false, true].map(|is_private| self.ports(config, is_private));
        let open = if public.is_empty() { String::new() } else { format!("  {public:16}  to everyone\n") };
        let all = [&*public, &private]
            .join(" ")
            .split([',', ' '])
            .filter(|port| !port.is_empty())
            .collect::<Vec<_>>()
            .join(",");
        let rules: String = self.firewall(config).lines().map(|line| format!("  {line}\n")).collect();
        let first_admin = if is_new { "  plainsong account first-admin\n" } else { "" };
        let last = match self.proxies() {
            [] => format!("The chat is then at https://{name}"),
            _ => format!(
                "4. Let the proxy forward https://{name} to port {PROXIED_PORT} of the hosts, as docs/hosting/proxy.md shows."
            ),
        };
        if plainsong_server::config::is_in_image() {
            return format!(
                "\nCreate these DNS records:\n\n{records}\nOpen these TCP ports:\n\n{open}  {private:16}  only to {hosts}\n\n\
                 Then copy the files and start the containers, as docs/hosting/containers.md shows.\n"
            );
        }
        format!(
            "
1. Create these DNS records:

{records}
2. If a provider has a firewall of its own, open these TCP ports in it:

{open}  {private:16}  only to {hosts}

   On a host with ufw, run `ufw allow {all}/tcp`. The next step loads these rules on each host, which apply too:

{rules}
3. When the names resolve, and the hosts have the package, run these commands here. The first logs in to the hosts with ssh; unless
   that makes you root, add --via 'ssh USER@{{host}} sudo' to it.

  plainsong apply
  plainsong check-config --online
{first_admin}
{last}
"
        )
    }

    /// Returns the addresses and networks of the reverse proxies.
    pub fn proxies(&self) -> &[String] {
        match &self.certificates {
            CertificateSource::Proxy(proxies) => proxies,
            CertificateSource::Acme(_) | CertificateSource::Files => &[],
        }
    }

    /// Returns the proxies that are none of the hosts.
    fn other_proxies(&self) -> impl Iterator<Item = &String> {
        let is_host = |proxy: IpAddr| proxy.is_loopback() || self.addresses().any(|address| address == proxy);
        self.proxies().iter().filter(move |proxy| !proxy.parse().is_ok_and(is_host))
    }

    /// Returns the addresses of all hosts.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.hosts.iter().flat_map(|host| host.addresses.iter().copied())
    }

    /// Lists the ports that only the hosts and the proxies may reach, or the others.
    fn ports(&self, config: &Config, is_private: bool) -> String {
        let all = config.replicas.iter().flat_map(|replica| replica.ports());
        // Behind a proxy, no port has TLS.
        let chosen = all
            .filter(|(key, _)| (["port", "internal_port"].contains(key) || !self.proxies().is_empty()) == is_private);
        comma_separated(chosen.map(|(_, port)| port).collect::<BTreeSet<_>>())
    }

    /// Formats a replica for the config. It listens on all addresses, because behind a provider's NAT the public one is not the host's own.
    fn replica(&self, host: &Host, id: u16) -> String {
        let name = &host.name;
        let bind = if host.addresses.iter().any(IpAddr::is_ipv6) { "'::'" } else { "0.0.0.0" };
        let (tls, web) = match self.proxies() {
            [] => (
                format!(" tls_port: {TLS_PORT},"),
                format!("web_port: {WEB_PORT}, http_port: {HTTP_PORT}, web_url: https://{name}"),
            ),
            _ => (String::new(), format!("web_port: {PROXIED_PORT}, web_url: https://{}", self.common_name)),
        };
        format!(
            "  - {{ id: {id}, host: {name}, bind: {bind}, port: {PORT},{tls} internal_port: {INTERNAL_PORT},\n      {web} }}\n"
        )
    }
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
            assert!(config.accounts.signup == Some(Signup::Closed) && config.accounts.require_password);
            assert_eq!(config.push_contact_warning(), None);
            let bound: Vec<_> = config.replicas.iter().filter_map(|replica| replica.bind).collect();
            assert_eq!(comma_separated(bound), "0.0.0.0, ::, 0.0.0.0");
        }
    }

    #[test]
    fn behind_a_proxy_no_port_is_public_and_hosts_can_be_added() {
        let plan = plan(CertificateSource::Proxy(["192.0.2.1", "10.0.0.0/24", "::1"].map(str::to_owned).into()));
        let config = Config::parse(plan.config().as_bytes()).expect("it is valid");
        assert!(!config.has_tls() && config.web.proxies.len() == 3 && config.push_contact_warning().is_none());
        assert_eq!(config.paging_web_url(&config.replicas[1]).as_deref(), Some("https://chat.example"));
        let rules = plan.firewall(&config);
        assert!(
            rules.contains("{ 10.0.0.0/24 } accept # a proxy\n    tcp dport { 5001, 7001, 8001 } iif != lo drop"),
            "{rules}"
        );
        let grown = super::super::changes::add(&config, &["192.0.2.4".to_owned()], &|_| Ok(Vec::new()))
            .expect("added")
            .replicas;
        assert_eq!(
            (&*grown[3].host, grown[3].web_url.as_deref()),
            ("host4.chat.example", Some("https://chat.example"))
        );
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
            "plainsong apply",
        ] {
            assert!(lines.iter().any(|line| line == expected), "{expected}\n{steps}");
        }
    }
}
